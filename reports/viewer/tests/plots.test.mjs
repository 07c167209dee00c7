// The latency and throughput plots.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Browser, address, barriers, press, saved, settle } from "./browser.mjs";
import { load } from "./load.mjs";
import { WORLD, pack, programRun } from "./synthetic.mjs";

// In 20 s: gets that take 1 to 100 ms, then a fault with three puts that do not succeed.
const [events, operations] = [[], []];
function invoke(asked, start, latency, outcome) {
  const from = events.push([start, "ask", WORLD - 1]) - 1;
  const to = latency === null ? null : events.push([start + latency, "answer", WORLD - 1]) - 1;
  operations.push({ lane: WORLD - 1, asked, answer: null, outcome, from, to, part: null, order: null });
}
for (let i = 0; i < 100; i++) invoke("get k", i * 100, i + 1, "ok");
const faults = [{ kind: "isolate", what: "isolate <n1>", from: 12e9, to: 16e9, lanes: [0], event: events.push([12_000, "fault", WORLD]) - 1 }];
invoke("put k 1", 12_500, 0, "failed");
invoke("put k 2", 13_000, 1000, "unknown");
invoke("put k 3", 15_000, null, "unknown");

/** @type {Browser} */
let browser;
let url = "";
before(async () => {
  browser = await Browser.launch();
  url = browser.file("plots", pack([programRun(events, { operations, faults, end: 20e9 })])).url;
});
after(() => browser.close());

async function table(page) {
  await settle(page);
  return page.locator("#plots tbody tr").evaluateAll((rows) => rows.map((row) => [...row.cells].map((cell) => cell.textContent).join("|")));
}
const GETS = "get|100|0|0|0|50.0 ms|95.0 ms|99.0 ms|100 ms";
const PUTS = "put|0|1|1|1|–|–|–|–";

test("rates count each occurrence once, and the last interval takes the remainder", () => {
  const { ratesOf } = load();
  const rates = (range) => ratesOf([0, 0.5e9, 1e9, 2e9, 3.1e9, 3.5e9], range, 1e9, 3.5e9).map(({ rate }) => rate);
  assert.deepEqual([rates([0, 3.5e9]), rates([1.2e9, 1.4e9]), rates([3.2e9, 3.5e9])], [[2, 1, 2], [1], [2]]);
});

test("points and faults are drawn where the axes say, and respond to the pointer", async () => {
  const page = await browser.open(url, { hash: "#main=plots" });
  const svg = await saved(page, '[data-act="s"]');
  assert.ok(svg.includes("isolate &lt;n1&gt;") && svg.includes("operations per second (500 ms bins)"));
  const label = (text, anchor) => new RegExp(`x="([\\d.]+)" y="([\\d.]+)"[^>]*"${anchor}"[^>]*>${text}<`).exec(svg).slice(1).map(Number);
  const [[zero], [ten], [, y]] = [label("0 s", "middle"), label("10 s", "middle"), label("1 s", "end")];
  const x = (second) => zero + ((ten - zero) * second) / 10;
  const canvas = page.locator("#plots canvas");
  const image = await canvas.evaluateHandle((element) => element.getContext("2d").getImageData(0, 0, element.width, element.height));
  const pixel = (second, top) => image.evaluate(({ data, width }, [column, row]) => data[4 * (row * width + column)], [x(second), top].map(Math.floor));
  for (const [second, isShaded] of [[11.8, false], [12.2, true], [15.8, true], [16.2, false]]) assert.equal(await pixel(second, y + 12) < 255, isShaded, `${second} s`);
  assert.ok(await pixel(3.2, label("10", "end")[1]) < 128, "the line of 10 operations per second");
  await canvas.hover({ position: { x: x(13), y } });
  assert.equal(await page.textContent("#tip"), "put k 2 → unknown after 1.00 s\nisolate <n1> at 12.000 s for 4.00 s");
  await canvas.click({ position: { x: x(13), y } });
  assert.equal((await address(page)).get("s"), `0.${operations[101].from}`);
  await canvas.dragTo(canvas, { sourcePosition: { x: x(18), y }, targetPosition: { x: x(11), y } });
  assert.deepEqual(await table(await browser.open(url, { hash: `#${await address(page)}` })), [PUTS]);
  assert.deepEqual(page.complaints, []);
});

test("the keyboard zooms, filters and selects without moving the timeline", async () => {
  const page = await browser.open(url);
  await press(page, "o");
  assert.deepEqual(await table(page), [GETS, PUTS]);
  await press(page, "+", "+", "PageDown");
  assert.deepEqual(await table(page), [PUTS]);
  await press(page, "f");
  assert.equal(String(await address(page)), "main=plots");
  await page.locator('[data-key="hiddenOperations-put"]').press("Space");
  assert.deepEqual(await table(page), [GETS]);
  await page.getByRole("button", { name: "95.0 ms", exact: true }).press("Enter");
  await press(page, "n");
  assert.equal(await page.textContent("#live"), "get k → ok after 96.0 ms");
  await page.locator('[data-key="hiddenOperations-get"]').press("Space");
  assert.deepEqual([await table(page), page.complaints], [[], []]);
});

test("a run without operations and a link with an impossible range are plotted", async () => {
  const page = await browser.open(browser.file("idle", pack([programRun([[0, "message", 0]])])).url, { hash: "#main=plots&plot-from=99999999&plot-to=-5" });
  const svg = await saved(page, '[data-act="s"]');
  assert.match(svg, /messages per second/);
  assert.doesNotMatch(svg, /NaN|Infinity|Latency/);
  assert.deepEqual(page.complaints, []);
});

for (const [colorScheme, width] of [["light", 1280], ["dark", 400]]) {
  test(`the plots are accessible in the ${colorScheme} theme at ${width} pixels`, async () => {
    const page = await browser.open(url, { colorScheme, width, hash: "#main=plots" });
    await browser.shot(page, `plots-${colorScheme}`);
    assert.deepEqual([...await barriers(page), ...page.complaints], []);
    const back = await page.locator("#plots canvas").evaluate((canvas) => canvas.getContext("2d").getImageData(1, 1, 1, 1).data[0]);
    assert.equal(back < 100, colorScheme === "dark");
  });
}
