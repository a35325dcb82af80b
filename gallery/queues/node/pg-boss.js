// A producer or a worker of pg-boss. A job writes its effect in the worker's transaction.
import { PgBoss } from "pg-boss";
import { isProducer, log, produce, setting } from "./common.js";

const boss = new PgBoss({
  connectionString: process.env.DATABASE_URL,
  idleTimeoutMillis: 0,
  flowIntervalSeconds: 3600,
  registerInstance: false,
  schedule: false,
  supervise: !isProducer,
  superviseIntervalSeconds: 10,
  monitorIntervalSeconds: 5,
});
await boss.on("error", log).start();

if (isProducer) {
  await boss.createQueue("jobs", { expireInSeconds: 10 });
  produce((job) => boss.send("jobs", { job }));
} else {
  const transactional = !setting("no-transaction");
  await boss.work("jobs", { pollingIntervalSeconds: 5, transactional }, async ([{ data }], transaction) => {
    await (transactional ? transaction : boss.getDb()).executeSql("INSERT INTO effects VALUES ($1)", [data.job]);
  });
  console.log("started");
}
