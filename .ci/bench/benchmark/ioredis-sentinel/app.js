// Increments a counter through Sentinel. Port 8000 reports whether it did in the last second.
const http = require("node:http");
const Redis = require("ioredis");

const sentinels = [1, 2, 3].map((index) => ({ host: `sentinel-${index}`, port: 26379 }));
const redis = new Redis({ name: "main", sentinels, failoverDetector: true });
redis.on("error", (error) => console.log("error:", error.message));

let lastSuccess = -Infinity;
const increment = () => redis.incr("hits").then(() => (lastSuccess = performance.now()), () => {});
setInterval(increment, 500);

const status = () => (performance.now() - lastSuccess < 1000 ? 200 : 503);
http.createServer((_, response) => response.writeHead(status()).end()).listen(8000);
