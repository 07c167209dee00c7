// A subscriber with the default settings.
const { createClient } = require("redis");

const client = createClient({ url: "redis://redis:6379" });
client.on("error", (error) => console.log("error:", error.message));
client.connect().then(() => client.subscribe("prices", (text) => console.log("received", text)));
