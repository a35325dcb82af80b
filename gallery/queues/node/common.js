// The parts that the two Node programs share: their settings and the producer's server.
import { createServer } from "node:net";
import { createInterface } from "node:readline";

export const isProducer = process.argv[2] === "producer";
export const setting = (name) => (process.env.SETTINGS ?? "").split(" ").includes(name);
export const log = (error) => console.error(error.message);

// Reads a job number from each connection, and replies `ok` once `enqueue` has succeeded.
export function produce(enqueue) {
  createServer((socket) => {
    const submit = (line) => enqueue(Number(line)).then(() => socket.end("ok\n"), () => socket.end());
    createInterface(socket.on("error", log)).on("error", log).once("line", submit);
  }).listen(8000, process.env.HOST ?? "127.0.0.1", () => console.log("started"));
}
