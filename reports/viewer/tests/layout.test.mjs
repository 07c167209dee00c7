// Every tab is readable at every window size: no text or row overlaps another, or is clipped.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Browser, settle } from "./browser.mjs";
import { layoutDefects } from "./layout.mjs";
import { failure, oneRun, twoRuns } from "./synthetic.mjs";

const SIZES = [[1440, 900], [1000, 640], [400, 850]];

// The run has a long label, and two simultaneous faults whose labels fit their bars.
const { cluster } = oneRun();
const end = cluster.events.at(-1).time;
cluster.events[cluster.violation.event - 1].label = "InstallSnapshotResponse/12";
cluster.faults.unshift(...["loss", "delay"].map((what) => ({ ...cluster.faults[0], what, from: 0, to: end })));

/** @type {Browser} */
let browser;
/** @type {Record<string, string>} */
let urls = {};
before(async () => {
  browser = await Browser.launch();
  urls = { one: browser.file("one", failure(cluster)).url, two: browser.file("two", twoRuns().base64).url };
});
after(() => browser.close());

/** Returns whether the labels of the two faults are drawn, and whether they overlap. A canvas has no elements, so this records a repaint. @param {import("playwright-core").Page} page */
async function faultLabels(page) {
  await page.evaluate(() => {
    const { prototype } = CanvasRenderingContext2D;
    const { fillText } = prototype;
    globalThis.labels = {};
    prototype.fillText = function (text, x, y) {
      globalThis.labels[text] = { y, size: Number(this.font.match(/(\d+)px/)[1]) };
      fillText.call(this, text, x, y);
    };
  });
  await page.keyboard.press("f");
  await settle(page);
  const { loss, delay } = await page.evaluate(() => globalThis.labels);
  return { areDrawn: Boolean(loss && delay), overlap: Boolean(loss && delay) && Math.abs(loss.y - delay.y) < loss.size };
}

for (const [width, height] of SIZES) {
  for (const run of ["one", "two"]) {
    test(`every tab of ${run === "one" ? "a failure" : "a comparison"} at ${width} × ${height}`, async () => {
      const page = await browser.open(urls[run], { width, height, hash: `#s=0.${cluster.violation.event - 1}&lane=0.1` });
      const defects = [];
      const tabs = await page.locator("[role=tab]:visible").all();
      assert.ok(tabs.length >= 7);
      for (const tab of tabs) {
        await tab.click();
        await page.evaluate(() => document.querySelectorAll("details").forEach((details) => (details.open = true)));
        const name = await tab.getAttribute("data-tab");
        await browser.shot(page, `layout-${run}-${width}-${name}`);
        defects.push(...(await page.evaluate(layoutDefects)).slice(0, 3).map((defect) => `${name}: ${defect}`));
      }
      assert.deepEqual([...defects, ...page.complaints], []);
    });
  }

  test(`the labels of simultaneous faults at ${width} × ${height}`, async () => {
    const { areDrawn, overlap } = await faultLabels(await browser.open(urls.one, { width, height, hash: "#main=lanes" }));
    assert.equal(overlap, false);
    assert.ok(areDrawn || height < 900, "a large window has room for the labels");
  });
}

test("the text of the causal slice needs no horizontal scrolling in a small window", async () => {
  const page = await browser.open(urls.one, { width: 900, height: 640 });
  assert.equal(await page.locator("#cause").evaluate((view) => view.scrollWidth - view.clientWidth), 0);
});

test("each kind of defect is detected", async () => {
  for (const [css, expected] of [
    [".td:nth-child(6) { min-height: 160px; }", "outside its row"],
    [".rows .tr { height: 40px; }", "overlapping rows"],
    [".td { height: 8px; }", "clipped"],
    [".td { width: 20px; }", "clipped"],
    [".td:nth-child(2) { margin-left: -90px; text-align: left !important; }", "overlapping:"],
  ]) {
    const page = await browser.open(urls.one, { hash: "#main=table" });
    await page.addStyleTag({ content: css });
    assert.ok((await page.evaluate(layoutDefects)).some((defect) => defect.startsWith(expected)), css);
  }
});
