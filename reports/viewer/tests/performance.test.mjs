// The pages of missed bounds and of overloads, and where operations waited.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Browser, barriers, isInView, press, saved, settle, texts } from "./browser.mjs";
import { layoutDefects } from "./layout.mjs";
import { load } from "./load.mjs";
import { openRun } from "./pictures.mjs";
import { WORLD, pack, programRun } from "./synthetic.mjs";

const { Waits, readPage } = load();

const SLOW_PROCESSOR = 'clients.rate = 1500\n[[fault]]\nslow-processor = { node = "all", event = "250us", at = "0s" }';
const SLOW_DISK = 'disk.sync = "30ms"';
const CRASH = '[[fault]]\ncrash = { node = "leader", at = "400ms", for = "1s" }';

/** @type {Browser} */
let browser;
before(async () => {
  browser = await Browser.launch();
});
after(() => browser.close());

function open(name, expect, rest, options) {
  const file = join(browser.folder, `${name}.toml`);
  writeFileSync(file, `protocol = "raft"\nduration = "600ms"\nnetwork.delay = "500us"\nexpect.${expect}\n${rest}`);
  return openRun(browser, name, [file], options);
}

const tab = (page) => page.locator('#main-tabs [aria-selected="true"]').textContent();

test("the waits of an operation follow its critical path, and add up to its latency", async () => {
  const client = WORLD - 1;
  const events = [
    [0, "ask", client], [1, "request", 0, { cause: 0 }], [2, "message", 1, { cause: 1 }], [12, "synced", 1, { cause: 2 }],
    // The node is busy with one message, while another and then a timer wait.
    [13, "message", 0, { cause: 3 }], [15, "message", 0, { cause: 4 }], [17, "timer", 0, { cause: 5 }], [18, "answer", client, { cause: 6 }],
    [20, "ask", client], [520, "request", 1], [560, "timer", 1, { cause: 9, label: "Flush" }], [561, "answer", client, { cause: 10 }],
    [600, "ask", client], [601, "request", 0, { cause: 12 }], [700, "ask", client],
  ];
  const operations = [[0, 7, [1, 1]], [8, 11, [1, 2]], [12, null, [1, 1]], [14, null, null]]
    .map(([from, to, received]) => ({ lane: client, asked: "get", answer: null, outcome: to ? "ok" : "unknown", from, to, part: null, order: null, received }));
  const { traces: [trace] } = await readPage(pack([programRun(events, { protocol: "toy", operations, end: 1e9 })]));
  const waits = trace.run.operations.map((operation) => new Waits(trace).of(operation).map(([resource, span]) => `${span / 1e6} ${resource}`).join(", "));
  assert.deepEqual(waits, [
    "10 disk of n2, 4 network, 4 processor of n1",
    "500 before attempt 2, 40 timer Flush of n2, 1 network",
    "399 no result from n1, 1 network",
    "300 no node took the request",
  ]);
});

for (const [name, expect, rest, limit, wait] of [
  ["processor", 'bounds = ["p99 <= 4ms"]', SLOW_PROCESSOR, "4.00 ms", /^[\d.]+ ms processor of n\d/],
  ["disk", 'max-latency.p50 = "10ms"', SLOW_DISK, "10.0 ms", /^[\d.]+ ms disk of n\d/],
  ["outage", 'max-outage = "50ms"', CRASH, undefined, /^[\d.]+ ms before attempt \d/],
]) {
  test(`the page of a missed bound opens on the slow operations: ${name}`, async () => {
    const page = await open(name, expect, rest);
    await browser.shot(page, `performance-${name}`);
    assert.deepEqual([await tab(page), await page.locator("#tab-cause").isVisible()], ["Plots", false]);
    assert.ok(await isInView(page, "#side .slowest"));
    assert.match((await texts(page, "#side .slowest p"))[0], wait);
    assert.deepEqual([...await barriers(page), ...await page.evaluate(layoutDefects), ...page.complaints], []);
    const picture = await saved(page, '[data-act="s"]');
    assert.equal(/>bound: ([^<]*)</.exec(picture)?.[1], limit);
    assert.equal(await page.textContent("#verdict"), "✗ Missed bound");
    assert.ok(!picture.includes(">violation<") && await page.locator("#to-violation").isHidden());
    await page.locator("#side .slowest .link").first().click();
    await settle(page);
    assert.match(await page.locator("#side h2").first().textContent(), /^invoke /);
  });
}

test("a bound on a figure of the nodes opens on the timeline, without a stall", async () => {
  const page = await open("elections", 'bounds = ["elections <= 0"]', "");
  assert.deepEqual([await tab(page), await page.textContent(".anomaly"), await page.locator("#side .slowest, .decisive-list").count()], ["Timeline", "Missed bound", 0]);
});

test("a collapse opens on the offered and the useful work, and names its queue", async () => {
  const page = await openRun(browser, "collapse", ["scenarios/negative/directed/paxos-ignores-backlog.toml"]);
  await browser.shot(page, "performance-collapse");
  assert.equal(await tab(page), "Plots");
  assert.match((await texts(page, "#side .findings li"))[0], /is saturated/);
  const picture = await saved(page, '[data-act="s"]');
  for (const words of [">invoked<", ">ok<", "Delay of messages", ">1 s or more<"]) assert.ok(picture.includes(words), words);
  await page.locator("#plots canvas").focus();
  await press(page, "c");
  assert.ok(await page.locator(".decisive-list").isVisible());
});
