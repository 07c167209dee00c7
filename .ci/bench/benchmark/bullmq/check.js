// A new job must complete within a minute.
const { setTimeout: sleep } = require("node:timers/promises");
const { Queue } = require("bullmq");

async function check() {
  const queue = new Queue("mail", { connection: { host: "redis" } });
  queue.on("error", (error) => console.log("error:", error.message));
  await sleep(5000);
  const job = await queue.add("mail", { to: "ann" });
  for (let second = 0; second < 60; second++) {
    if (await job.isCompleted()) return 0;
    await sleep(1000);
  }
  console.log("the job is still", await job.getState());
  return 1;
}

check().then(process.exit);
