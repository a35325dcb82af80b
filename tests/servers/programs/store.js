// The store of orders in JavaScript, for Node.
const fs = require("node:fs/promises");
const { buffer } = require("node:stream/consumers");

let count = 0;

async function save(name, order) {
  const temporary = `new-${count++}`;
  await fs.writeFile(temporary, order);
  await sync(temporary);
  await fs.rename(temporary, name);
  await sync(".");
  return "";
}

async function sync(path) {
  const file = await fs.open(path);
  await file.sync();
  await file.close();
}

async function serve(request, response) {
  const name = request.url.slice(1);
  try {
    const answer = await (request.method === "PUT" ? save(name, await buffer(request)) : fs.readFile(name));
    response.writeHead(200, { "Content-Length": answer.length }).end(answer);
  } catch (error) {
    response.writeHead(error.code === "ENOENT" ? 404 : 503, { "Content-Length": 0 }).end();
  }
}

require("node:http").createServer(serve).listen(8080);
