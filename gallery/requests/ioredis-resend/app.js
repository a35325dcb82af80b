// Stores notes in database 1 of Redis.
const http = require("http");
const Redis = require("ioredis");

const redis = new Redis({ host: "db", db: 1 });
redis.on("error", (error) => console.error(error.message));

http
  .createServer(async (request, response) => {
    try {
      response.end(await (request.method === "POST" ? redis.set(request.url, "stored") : redis.get(request.url)));
    } catch (error) {
      response.writeHead(500).end(error.message);
    }
  })
  .listen(8000, "0.0.0.0");
