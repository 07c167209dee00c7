// Where a page opens, and where its links, its search and its keys lead.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Browser, address, barriers, isInView, press, search, settle, texts } from "./browser.mjs";
import { openRun } from "./pictures.mjs";

const RUNS = {
  figure8: "scenarios/sequences/figure-8.toml",
  change: "scenarios/sequences/single-server-change.toml",
  inversion: "scenarios/sequences/read-inversion.toml",
  failover: "scenarios/raft/failover.toml",
  oldTerm: "scenarios/negative/directed/raft-commits-old-term.toml",
  paxos: "scenarios/negative/paxos-acks-before-sync.toml",
  stale: "scenarios/negative/directed/ring-stale-ring.toml",
};

/** @type {Browser} */
let browser;
before(async () => {
  browser = await Browser.launch();
});
after(() => browser.close());

const open = (name, options) => openRun(browser, name, [RUNS[name]], options);
const tab = (page, list) => page.locator(`#${list}-tabs [aria-selected="true"]`).textContent();
const focused = (page) => page.evaluate(() => document.activeElement.dataset.key ?? document.activeElement.id);

/** The visible range, in seconds. */
async function range(page) {
  await settle(page);
  const words = await page.locator(".brush").getAttribute("aria-valuetext");
  return [...words.matchAll(/(-?[\d.]+) (\S*s)/g)].map(([, number, unit]) => number * { s: 1, ms: 1e-3, µs: 1e-6, ns: 1e-9 }[unit]);
}

async function enter(page) {
  await page.press("#search", "Enter");
  await settle(page);
}

test("a passing run opens without its idle tail, and a busy one in full", async () => {
  for (const [name, least, most] of [["figure8", 1.07, 1.5], ["change", 1.23, 1.6], ["failover", 8, 9]]) {
    const [from, to] = await range(await open(name));
    assert.ok(from === 0 && to > least && to < most, `${name}: ${from} to ${to}`);
  }
});

test("a link in the summary zooms in on its event", async () => {
  const page = await open("failover");
  const link = page.locator(".figures .link", { hasText: "becomes leader" }).last();
  const time = parseFloat(await link.textContent());
  await link.click();
  const [from, to] = await range(page);
  assert.ok(from < time && time < to && to - from < 0.3, `${from} to ${to}`);
  await browser.shot(page, "navigation-election");
});

test("a drag in the overview selects a range of the whole run, and then moves it", async () => {
  const page = await open("failover");
  const { x, y, width } = await page.locator("#overview").boundingBox();
  const drag = async (from, to) => {
    await page.mouse.move(x + width * from, y + 25);
    await page.mouse.down();
    await page.mouse.move(x + width * to, y + 25, { steps: 3 });
    await page.mouse.up();
    return (await range(page)).map(Math.round);
  };
  assert.deepEqual([await drag(0.25, 0.5), await drag(0.375, 0.625)], [[2, 4], [4, 6]]);
});

test("search visits the rows of the cause first, and shows the other events in the table", async () => {
  const page = await open("paxos");
  const rows = await page.locator("#cause .event", { hasText: "Accepted" }).count();
  await search(page, "Accepted");
  let visited = 0;
  for (await enter(page); await tab(page, "main") === "Cause"; await enter(page)) {
    assert.ok(await page.locator('#cause [aria-current="true"]').count() === 1 && await isInView(page, '#cause [aria-current="true"]'));
    assert.match(await page.textContent("#hits"), new RegExp(`^${++visited} of`));
  }
  assert.ok(rows > 1 && visited >= rows, `${visited} of ${rows} rows`);
  assert.ok(await isInView(page, '#table [aria-selected="true"]'));
});

test("a match in the summary is marked there", async () => {
  const page = await open("figure8");
  await search(page, "n5 becomes leader");
  for (let match = 0; match < 2; match++) {
    await enter(page);
    assert.equal(await tab(page, "side"), "Summary");
    assert.match(await page.textContent('#side [aria-current="true"]'), /n5 becomes leader/);
    assert.ok(await isInView(page, '#side [aria-current="true"]'));
  }
});

test("search finds the labels that the timeline draws", async () => {
  for (const [name, queries] of [["figure8", ["n5 leads", "n5 leads, term 4", "crashed", "put k1 1 → unknown"]], ["paxos", ["invariant/stability violated"]]]) {
    const page = await open(name, { hash: "#main=lanes" });
    for (const query of queries) {
      await search(page, query);
      await enter(page);
      assert.match(await page.textContent("#hits"), /^[1-9]\d* of/, query);
      assert.ok((await address(page)).has("s"), query);
    }
  }
});

test("Escape ends a search", async () => {
  const page = await open("figure8");
  await search(page, "Vote");
  await press(page, "Escape", "+");
  assert.deepEqual([await page.inputValue("#search"), await page.textContent("#hits")], ["", ""]);
});

test("Enter on a step keeps the focus in the panel, and Escape returns to the step", async () => {
  const page = await open("oldTerm");
  await page.locator('[data-key="step-3"]').focus();
  await press(page, "Enter");
  assert.deepEqual([await tab(page, "side"), await focused(page)], ["Event", "side-panel"]);
  await press(page, "Escape");
  assert.deepEqual([await tab(page, "side"), await focused(page)], ["Summary", "step-3"]);
});

test("a click beside all events closes the Event tab", async () => {
  const page = await open("change", { hash: "#s=0.20&side=event&from=5000000000&to=6000000000" });
  await page.click("#lanes", { position: { x: 300, y: 40 } });
  await settle(page);
  assert.equal(await tab(page, "side"), "Summary");
});

test("one lane is chosen from a list, and all return", async () => {
  const page = await open("figure8", { hash: "#side=filters" });
  const names = async (option) => {
    await page.getByLabel("Lanes to show").selectOption({ label: option });
    await settle(page);
    return texts(page, ".name > :first-child");
  };
  assert.deepEqual([await names("Only n2"), (await names("All")).length], [["n2"], 9]);
  assert.deepEqual([...await barriers(page), ...page.complaints], []);
});

test("each frame is named by its time, and selects a row", async () => {
  for (const name of ["stale", "oldTerm"]) {
    const page = await open(name);
    const titles = await page.locator("#cause .picture text", { hasText: /^(\(.\)|at) [\d.]+m?s$/ }).all();
    assert.ok(titles.length > 1);
    for (const title of titles) {
      await title.click();
      await settle(page);
      assert.equal(await page.locator('#cause [aria-current="true"]').count(), 1, `${name}: ${await title.textContent()}`);
    }
    assert.match(await titles[0].textContent(), /^at /);
  }
});

test("in a narrow window, a selected event leaves room for the cluster and the names of lanes", async () => {
  const page = await open("inversion", { width: 800, hash: "#main=cluster" });
  await press(page, "k");
  await browser.shot(page, "navigation-narrow-cluster");
  const { height } = await page.locator("#cluster .pictures").boundingBox();
  assert.ok(height > 300, `${height} pixels`);
  const lanes = await open("figure8", { width: 800, height: 560, hash: "#s=0.20&side=event" });
  await browser.shot(lanes, "navigation-narrow-lanes");
  assert.deepEqual(await lanes.locator(".name > :first-child").evaluateAll((names) => names.filter((name) => name.offsetHeight > 20).map((name) => name.textContent)), []);
});
