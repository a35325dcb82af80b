// A producer or a worker of BullMQ.
import { randomUUID } from "node:crypto";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { isProducer, log, produce, setting } from "./common.js";

const connection = new Redis(process.env.REDIS_URL, { maxRetriesPerRequest: null }).on("error", log);

if (isProducer) {
  const queue = new Queue("jobs", { connection }).on("error", log);
  produce((job) => queue.add("record", { job }, { attempts: 3 }));
} else {
  // The set has a member for each execution, so a command that the client resends counts once.
  const record = ({ data }) => connection.sadd(`effects:${data.job}`, setting("idempotent") ? "done" : randomUUID());
  await new Worker("jobs", record, { connection, lockDuration: 10_000, stalledInterval: 5000 }).on("error", log).waitUntilReady();
  console.log("started");
}
