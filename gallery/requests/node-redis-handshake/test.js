// The client reconnects by itself, so one of five attempts succeeds.
const assert = require("assert");
const { setTimeout: sleep } = require("timers/promises");
const { createClient } = require("redis");

async function main() {
  const client = createClient({ url: process.env.REDIS_URL, database: 1 }).on("error", () => {});
  client.connect().catch(() => {});
  for (let attempt = 0; attempt < 5; attempt++) {
    const reply = client.set("greeting", "hello").catch(() => sleep(1000));
    if ((await Promise.race([reply, sleep(30000)])) === "OK") process.exit(0);
  }
  assert.fail("commands never succeed again");
}

main();
