// Stores each order in a transaction. With CONTROL=1, the application borrows and releases the connection itself.
const http = require("http");
const { sql } = require("drizzle-orm");
const { drizzle } = require("drizzle-orm/node-postgres");
const { Pool } = require("pg");

const log = (error) => console.error(error.message);
const pool = new Pool({ host: "db", user: "postgres", max: 1, connectionTimeoutMillis: 900 });
pool.on("error", log).on("connect", (client) => client.on("error", log));

async function store(order) {
  const client = process.env.CONTROL === "1" ? await pool.connect() : null;
  try {
    await drizzle(client ?? pool).transaction((tx) => tx.execute(sql`INSERT INTO orders VALUES (${order})`));
  } finally {
    client?.release();
  }
}

http
  .createServer((request, response) =>
    store(request.url.split("/").pop()).then(
      () => response.end("stored"),
      (error) => response.writeHead(500).end(error.message),
    ),
  )
  .listen(8000, "0.0.0.0");
