// The requests of programs: their tab, the connection filter, and the summary of a violation.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Browser, address, barriers, press, settle } from "./browser.mjs";
import { layoutDefects } from "./layout.mjs";
import { WORLD, programRun, withTraffic } from "./synthetic.mjs";

const MARKUP = "<img src=x onerror=alert(1)>";
const STORY = Array.from({ length: 20 }, (_, i) => (i === 15 ? "blocked calls:" : `  line ${i}`));
const EVENTS = [
  [1, "timer", 0], [2, "message", 1, { cause: 0 }], [4, "message", 0, { cause: 1 }],
  [5, "timer", 0], [6, "message", 2, { cause: 3 }], [7, "fault", WORLD],
  [8, "timer", 0], [9, "message", 1, { cause: 6 }], [600, "message", 0, { cause: 7, log: ["failed"] }],
];
const SUSPECT = { index: 1, title: "no response", route: "n1 → n3", time: "5ms", text: "BRPOP jobs 0", why: "The connection was reset." };
const run = programRun(EVENTS, {
  verdict: "violation", violation: { property: "command/after", message: "it failed", event: 8, t: 600e6, lane: 0, story: [STORY.slice(0, 2).join("\n"), ...STORY.slice(2)], against: [] },
  cause: { anomaly: "Test command failed", expected: null, actual: null, faults: ["pause n3 at 4ms"], otherFaults: 0, hasMinimalFaults: true, advice: "set the key", operations: [], notation: [], lanes: [0], rows: [], requests: [SUSPECT] },
});
const DATA = withTraffic(run, {
  connections: [["n1", 40000, "n2", 80, "HTTP/1"], ["n1", 40002, "n3", 6379, "Redis"], ["n1", 40004, "n2", 80, "HTTP/1"]],
  captions: [[1, "GET /orders/7"], [2, "200 OK"], [4, "BRPOP jobs 0"], [7, `GET /${MARKUP}`], [8, "503 Busy"]],
  packets: [0, 0, 0, 1, 1, -1, 2, 2, 2].map((connection, event) => [event, connection]).filter(([, connection]) => connection >= 0),
  exchanges: [
    { start: 0, connection: 0, request: "GET /orders/7", response: "200 OK", outcome: "ok", received: 1, responded: 1, answered: 2 },
    { start: 3, connection: 1, request: "BRPOP jobs 0", outcome: "reset", received: 4, ended: 5 },
    { start: 6, connection: 2, request: `GET /${MARKUP}`, response: "503 Busy", outcome: "error", received: 7, responded: 7, answered: 8 },
  ],
});

/** @type {Browser} */
let browser;
let url = "";
before(async () => {
  browser = await Browser.launch();
  ({ url } = browser.file("requests", DATA));
});
after(() => browser.close());

const column = (page, name, tab = "requests") => page.locator(`#${tab} .rows [data-column=${name}]`).allTextContents();

async function click(page, selector) {
  await page.click(selector);
  await settle(page);
}

test("the tab lists requests as text, and filters them", async () => {
  const page = await browser.open(url);
  await press(page, "q");
  assert.deepEqual(await page.locator("#request-row-0 .td").allTextContents(), ["0.001000 s", "n1 → n2", "GET /orders/7", "200 OK", "3.00 ms", "ok"]);
  assert.deepEqual(await column(page, "request"), ["GET /orders/7", "BRPOP jobs 0", `GET /${MARKUP}`]);
  for (const [option, outcomes] of [["Without a response", ["reset"]], ["Errors", ["reset", "error"]]]) {
    await click(page, `[data-key="requestOptions-${option}"]`);
    assert.deepEqual(await column(page, "outcome"), outcomes);
  }
  await press(page, "a");
  await page.fill("#search", "orders");
  await press(page, "Enter");
  assert.deepEqual([await column(page, "outcome"), (await address(page)).get("request")], [["ok"], "0"]);
  assert.deepEqual([await page.locator("img").count(), page.complaints], [0, []]);
});

test("a connection filters the requests and the events, but not the faults", async () => {
  const page = await browser.open(url, { hash: "#main=requests" });
  await page.selectOption("#requests select", "n1 → n2:80");
  await settle(page);
  assert.deepEqual(await column(page, "outcome"), ["ok", "error"]);
  await click(page, "#request-row-0");
  assert.deepEqual(await page.locator(".exchange .link").allTextContents(),
    ["n1:40000 → n2:80 (HTTP/1)", "0.001000 s request sent", "0.002000 s request delivered", "0.002000 s response sent", "0.004000 s response delivered"]);
  await click(page, '[data-key="connection-of-0"]');
  await press(page, "t");
  assert.deepEqual([await column(page, "id", "table"), (await address(page)).get("connection")], [["1", "2", "3", "6"], "n1:40000 → n2:80"]);
  await click(page, "#connection-filter");
  assert.equal((await column(page, "id", "table")).length, EVENTS.length);
});

test("the first screen names the suspect request, and collapses the middle of each long detail", async () => {
  const page = await browser.open(url);
  assert.deepEqual(await page.locator(".suspects li > *").allTextContents(), ["no response n1 → n3 at 5ms", SUSPECT.text, SUSPECT.why]);
  assert.deepEqual(await page.locator(".detail:visible").allTextContents(), [[0, 4], [12, 15], [15, 20]].map((range) => STORY.slice(...range).join("\n")));
  assert.match(await page.textContent(".brief") ?? "", /Necessary faults.*pause n3.*Advice.*set the key/);
  await click(page, '[data-key="more-details-0"]');
  assert.equal((await page.locator(".detail:visible").allTextContents()).join("\n"), STORY.join("\n"));
  await click(page, '[data-key="suspect-1"]');
  assert.equal(await page.textContent('#requests .suspect[aria-selected="true"] [data-column=request]'), SUSPECT.text);
});

test("the state of a program is its requests in progress", async () => {
  const page = await browser.open(url, { hash: "#side=state&lane=0.0&c=6500000" });
  assert.deepEqual(await page.locator("#side-panel li > *").allTextContents(), ["to n3, for 1.50 ms", "BRPOP jobs 0"]);
});

test("the tabs with requests are accessible and readable at every size", async () => {
  for (const [width, height, hash] of [[1440, 900, ""], [1000, 640, "#main=requests&s=0.3&side=event&request=1"], [400, 850, "#main=requests&side=filters&theme=dark"]]) {
    const page = await browser.open(url, { width, height, hash });
    await browser.shot(page, `requests-${width}`);
    assert.deepEqual([...(await page.evaluate(layoutDefects)), ...(await barriers(page)), ...page.complaints], []);
  }
});
