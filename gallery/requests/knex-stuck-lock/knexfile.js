module.exports = { client: "pg", connection: "postgres://postgres@db/postgres" };
