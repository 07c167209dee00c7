// The Node.js counterpart of docs/examples/programs/java-service: `serve DIRECTORY`, or `test URL`.
"use strict";
const fs = require("node:fs/promises");
const http = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");

/**
 * Issues increasing numbers. Each is durable before its response.
 * @param {string} directory
 */
async function serve(directory) {
  const file = await fs.open(`${directory}/numbers`, "a");
  let last = (await file.stat()).size;
  const server = http.createServer(async (_, response) => {
    const number = ++last;
    await file.write("x");
    await file.sync();
    response.end(String(number));
  });
  server.listen(8080, () => console.log("listening"));
}

/**
 * Takes 30 numbers, and fails unless they increase.
 * @param {string} url
 */
async function test(url) {
  let last = 0;
  for (let taken = 0; taken < 30; await sleep(200)) {
    const number = await take(url);
    if (number === null) continue;
    if (number <= last) throw new Error(`invoice ${number} was issued after ${last}`);
    last = number;
    taken++;
  }
}

/**
 * @param {string} url
 * @returns {Promise<number | null>} `null` after a connection error
 */
function take(url) {
  return new Promise((resolve) => {
    const request = http.request(url, { method: "POST", signal: AbortSignal.timeout(1000) }, (response) => {
      response.on("data", (body) => resolve(Number(body))).on("error", () => resolve(null));
    });
    request.on("error", () => resolve(null)).end();
  });
}

(process.argv[2] === "serve" ? serve : test)(process.argv[3]);
