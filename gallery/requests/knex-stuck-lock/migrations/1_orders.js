// This migration can be repeated safely. It uses a transaction only with CONTROL=1.
exports.config = { transaction: process.env.CONTROL === "1" };
exports.up = (knex) => knex.raw("CREATE TABLE IF NOT EXISTS orders (id int)");
exports.down = (knex) => knex.schema.dropTable("orders");
