// A worker with the default settings.
const { Worker } = require("bullmq");

const send = async (job) => console.log("sent to", job.data.to);
const worker = new Worker("mail", send, { connection: { host: "redis" } });
worker.on("error", (error) => console.log("error:", error.message));
