exports.up = (pgm) => pgm.createTable("orders", { id: "id" });
