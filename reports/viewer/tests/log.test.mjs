// The merged log, and the log lines in the inspector.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Browser, address, barriers, press, saved, settle } from "./browser.mjs";
import { layoutDefects } from "./layout.mjs";
import { load } from "./load.mjs";
import { WORLD, pack, programRun } from "./synthetic.mjs";

const MARKUP = "<b>elected</b> & ready";
const LONG = `ERROR ${"long ".repeat(300)}end`;
const run = programRun([
  [0, "boot", 0, { log: ["listening", "term 1"] }],
  [5, "timer", 1, { log: ["WARN slow (term 1)"] }],
  [10, "fault", WORLD],
  [10, "timer", 0, { log: [MARKUP] }],
  [20, "fault ends", WORLD, { cause: 2 }],
  [20, "boot", 1, { log: ["Term 2"] }],
  [30, "message", 0, { log: [LONG], flags: 1 }],
], {
  faults: [{ kind: "crash", what: "crash n2", from: 10e6, to: 20e6, lanes: [1], event: 2 }],
  down: [{ lane: 1, from: 10e6, to: 20e6, why: "crash" }, { lane: 0, from: 30e6, to: null, why: "crash" }],
  verdict: "violation", violation: { property: "log/long", message: "", event: 6, t: 30e6, lane: 0, story: [], against: [] },
});

/** @type {Browser} */
let browser;
let url = "";
before(async () => {
  browser = await Browser.launch();
  url = browser.file("log", pack([run])).url;
});
after(() => browser.close());

/** The beginnings of the cells of a column. */
async function cells(page, rows = "[data-type=line]", column = "line") {
  await settle(page);
  return (await page.locator(`#log .rows ${rows} [data-column=${column}]`).allTextContents()).map((text) => text.slice(0, 25));
}
const toggle = (page, name) => page.locator("#log").getByRole("button", { name }).click();
const CUT = LONG.slice(0, 25);

test("the lines of all nodes are merged with the faults, as text", async () => {
  const page = await browser.open(url);
  await press(page, "l");
  assert.deepEqual(await cells(page, ""), [
    "listening", "term 1", "WARN slow (term 1)", "Fault: crash n2", MARKUP, "Fault ends: crash n2", "n2 boots", "Term 2", CUT, "n1 crashes", "Violation: log/long",
  ]);
  assert.deepEqual(await cells(page, "[data-type=line]", "node"), ["n1", "n1", "n2", "n1", "n2", "n1"]);
  assert.deepEqual(await cells(page, ".here", "time"), ["0.030000 s"]);
  await page.focus("#log .grid");
  await press(page, "ArrowUp", "ArrowUp");
  assert.equal(await page.textContent("#log-line"), LONG);
  await page.click("#log-row-4", { position: { x: 20, y: 8 } });
  await settle(page);
  assert.deepEqual(await page.locator(".log li").allTextContents(), ["0.000000 slistening", "0.000000 sterm 1", `0.010000 s${MARKUP}`]);
  assert.equal(await page.locator(".log li.own").count(), 1);
  assert.equal(await page.locator(".log b, #log b").count(), 0);
  await press(page, "v", "Home", "v");
  assert.deepEqual(await cells(page, ".here"), ["Violation: log/long"]);
  assert.deepEqual(page.complaints, []);
});

test("search and filters combine, and a link restores them", async () => {
  const page = await browser.open(url, { hash: "#main=log" });
  await page.fill("#search", "(TERM");
  assert.deepEqual(await cells(page), ["WARN slow (term 1)"]);
  assert.deepEqual(await page.locator("#log .rows mark").allTextContents(), ["(term"]);
  await toggle(page, "Regex");
  assert.equal((await cells(page)).length, 6);
  assert.match(await page.textContent("#log .problem"), /^Invalid regular expression/);
  assert.equal(await page.textContent(":focus"), "✓Regex");
  await page.fill("#search", "^term \\d|listen");
  assert.deepEqual(await cells(page), ["listening", "term 1", "Term 2"]);
  await press(page, "Enter", "Enter", "Shift+Enter");
  assert.equal(await page.textContent("#hits"), "1 of 3");
  await toggle(page, "n2");
  await toggle(page, "Hide faults");
  await page.fill("#log-exclude", "1$");
  assert.equal(await saved(page, "#log-save"), "0.000000 s\tn1\tlistening\n0.030000 s\t--\tViolation: log/long\n");
  await toggle(page, "Keep non-matching");
  const again = await browser.open(url, { hash: `#${await address(page)}` });
  assert.deepEqual(await cells(again, ""), ["listening", MARKUP, CUT, "Violation: log/long"]);
  assert.deepEqual(await cells(again, "[aria-selected=true]"), ["listening"]);
  await toggle(page, "Warnings");
  await press(page, "a");
  assert.deepEqual(await cells(page), ["WARN slow (term 1)", CUT]);
  assert.deepEqual([...page.complaints, ...again.complaints], []);
});

test("each run of a comparison has its log, and reports omitted lines", async () => {
  const cut = { ...run, log: { ...run.log, omittedBefore: 1200, omittedAfter: 30 } };
  const page = await browser.open(browser.file("two", pack([cut, programRun([[0, "boot", 0]])])).url, { hash: "#main=log" });
  const notice = /The first 1,200 lines were omitted. The last 30 lines were omitted/;
  assert.match(await page.textContent("#log .problem"), notice);
  assert.match(await saved(page, "#log-save"), notice);
  await page.click('[data-tab="1"]');
  await page.focus("#log .grid");
  await press(page, "End", "Enter", "g");
  assert.deepEqual([await cells(page, ""), await page.textContent("#log .problem"), page.complaints], [[], "", []]);
});

test("a run without a log has no Log tab", async () => {
  const page = await browser.open(browser.file("silent", pack([programRun([[0, "boot", 0]])])).url, { hash: "#main=log" });
  await press(page, "l");
  assert.deepEqual([await page.isVisible("#tab-log"), await page.isVisible("#lanes")], [false, true]);
});

test("the severity of a line is the first level that it names", () => {
  const { severityOf } = load();
  for (const [expected, ...lines] of [
    ["warning", '{"level":"warn","error":"x"}', "00:00:01.5 W | rafthttp: lost", "W0101 00:00:01 a.go:1] x", "1:M 01 Jan 2025 00:00:00.1 # slow"],
    ["error", "00:00:01 UTC [7] FATAL:  shutting down", "level=error msg=x", "[1] [ERR] x", "panic: x", '{"s":"E"}'],
    [null, "INFO retrying after ERROR", "0 errors", "level=info WARN", "level=committed", ""],
  ]) for (const line of lines) assert.equal(severityOf(line), expected, line);
});

for (const [colorScheme, width, height] of [["light", 1000, 640], ["dark", 400, 850]]) {
  test(`the log is accessible and readable in the ${colorScheme} theme at ${width} × ${height}`, async () => {
    const page = await browser.open(url, { colorScheme, width, height, hash: "#main=log&q=term&log=context&s=0.1&side=event" });
    await browser.shot(page, `log-${colorScheme}`);
    assert.deepEqual([...await barriers(page), ...await page.evaluate(layoutDefects), ...page.complaints], []);
  });
}

test("a hundred thousand lines", async (t) => {
  const line = (i) => `request ${i} ${i % 1000 === 7 ? "timed out" : "succeeded"} on a connection from 10.0.0.${i % 250} to the storage service, with a body of ${i % 977} bytes`;
  const events = Array.from({ length: 50_000 }, (_, i) => [i, "timer", i % 3, { log: [line(2 * i), line(2 * i + 1)] }]);
  const page = await browser.open(browser.file("long", pack([programRun(events)])).url);
  const session = await page.context().newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  const busy = async () => (await session.send("Performance.getMetrics")).metrics.find(({ name }) => name === "TaskDuration").value * 1000;
  const measure = async (name, action) => {
    const start = await busy();
    await action();
    await settle(page);
    t.diagnostic(`${name}: ${(await busy() - start).toFixed(0)} ms of CPU time`);
  };
  await measure("opening the tab", () => press(page, "l"));
  assert.equal(await page.textContent("#log .count"), "100,000 of 100,000 lines");
  assert.equal(await page.textContent("#log .here [data-column=line]"), line(99_999));
  await measure("scrolling", () => page.locator("#log .grid").evaluate((grid) => (grid.scrollTop = grid.scrollHeight / 2)));
  const rows = await cells(page);
  assert.ok(rows.length < 80 && rows.includes(line(50_010).slice(0, 25)));
  await measure("searching", () => page.fill("#search", "timed out"));
  assert.equal(await page.textContent("#log .count"), "100 of 100,000 lines");
  await press(page, "Enter", "Enter");
  await measure("clearing the search", () => page.fill("#search", ""));
  assert.equal(await page.textContent("#log .here [data-column=line]"), line(1007));
  await measure("filtering by level", () => toggle(page, "Warnings"));
  assert.deepEqual([await cells(page), page.complaints], [[], []]);
});
