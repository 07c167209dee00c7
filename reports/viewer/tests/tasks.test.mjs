// What users do with the pages that the program writes: each control is used, and its result is read from the screen.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Browser, barriers, isInView, press, search, settle, texts } from "./browser.mjs";
import { ROOT, misplaced, openRun, replay } from "./pictures.mjs";

const RUNS = {
  figure8: "scenarios/negative/directed/raft-commits-old-term.toml",
  paxos: "scenarios/negative/paxos-acks-before-sync.toml",
  stale: "scenarios/negative/directed/ring-stale-ring.toml",
  join: "scenarios/ring/join.toml",
  failover: "scenarios/raft/failover.toml",
};

/** @type {Browser} */
let browser;
before(async () => {
  browser = await Browser.launch();
});
after(() => browser.close());

const open = (name, options) => openRun(browser, name, [RUNS[name]], options);

test("an integer above 2^53 keeps all its digits", async () => {
  const large = [...String(replay(RUNS.stale, "--trace=-").stdout).matchAll(/"call":(\d{17,})/g)].map(([, digits]) => digits);
  const rounded = large.find((digits) => String(Number(digits)) !== digits);
  const page = await open("stale", { hash: "#main=table" });
  assert.match(await search(page, `call ${rounded}`), /^[1-9]\d* found/);
  await page.press("#search", "Enter");
  await settle(page);
  assert.ok((await page.locator("#side-panel .json").textContent()).includes(rounded));
});

test("a filter on lanes applies to the table", async () => {
  const page = await open("failover", { hash: "#main=table&side=filters" });
  await page.getByLabel("Lanes to show").selectOption("n2");
  await settle(page);
  assert.deepEqual([...new Set(await texts(page, '#table .rows [data-column="lane"]'))], ["n2"]);
});

test("a step scrolls into view when the summary or a link selects it", async () => {
  const page = await open("paxos", { height: 480 });
  assert.ok(!await isInView(page, "#cause .violating"));
  await page.locator(".decisive-list .link").last().click();
  assert.ok(await isInView(page, '#cause [aria-current="true"]'));
  const linked = await open("paxos", { height: 480, hash: new URL(page.url()).hash });
  assert.ok(await isInView(linked, '#cause [aria-current="true"]'));
});

test("a selected row grows to its text", async () => {
  const page = await open("paxos", { width: 1100 });
  for (const row of await page.locator("#cause .decisive").all()) {
    await row.click();
    await settle(page);
    const hidden = await row.evaluate((button) => button.querySelector(".words").scrollHeight - button.parentElement.clientHeight);
    assert.ok(hidden <= 0, `${hidden} pixels of ${await row.textContent()}`);
  }
  await browser.shot(page, "task-grown-row");
});

test("a step names a line of source code that has its effect", async () => {
  const page = await open("figure8");
  await page.locator(".decisive-list li:has(.source) .link").first().click();
  await settle(page);
  await browser.shot(page, "task-code");
  const [file, line] = (await page.locator(".origin .source").first().textContent()).split(":");
  assert.match(readFileSync(join(ROOT, file), "utf8").split("\n")[Number(line) - 1], /ctx|write|send|reply/);
});

test("every fault before a violation can be listed and selected", async () => {
  const page = await open("figure8");
  await page.click('[data-key="all-faults"]');
  await browser.shot(page, "task-all-faults");
  await page.locator(".faults .link", { hasText: "crash n5" }).click();
  await press(page, "3");
  assert.equal(await page.locator("#lane option:checked").textContent(), "n5");
});

test("an event does not say that it has no effects beside its effects", async () => {
  const page = await open("figure8");
  await page.click("#cause .violating");
  await settle(page);
  assert.equal((await page.locator("#side-panel").innerText()).match(/^effects/gm).length, 1);
});

test("the cluster names a crash only while a node is down, and shows whole values", async () => {
  const page = await open("paxos", { hash: "#main=cluster" });
  const picture = page.locator("#cluster .picture");
  assert.equal((await picture.textContent()).includes("crash"), (await picture.getAttribute("aria-label")).includes("down"));
  assert.deepEqual((await texts(page, "#cluster text")).filter((text) => /^c\d.*…$/.test(text)), []);
  await browser.shot(page, "task-paxos-cluster");
  assert.deepEqual(await misplaced(page), []);
});

test("a key is followed through a join", async () => {
  const page = await open("join", { hash: "#main=cluster" });
  const shown = async () => (await texts(page, "#cluster text")).filter((text) => /^k\d+$/.test(text));
  const [key] = await shown();
  await page.locator("#cluster text", { hasText: new RegExp(`^${key}$`) }).first().click();
  const rings = new Set();
  for (let step = 0; step < 40; step++) {
    await press(page, "j");
    assert.equal((await shown())[0], key);
    assert.deepEqual(await misplaced(page), []);
    rings.add((await texts(page, "#cluster text")).find((text) => /^ring \S+$/.test(text)));
  }
  assert.ok(rings.size > 1, "the steps reach the next ring");
  await browser.shot(page, "task-followed-key");
  assert.deepEqual([...await barriers(page), ...page.complaints], []);
  await page.click("#followed button");
  await search(page, "k82");
  await page.press("#search", "Enter");
  await search(page, "");
  assert.deepEqual([await texts(page, "#followed button"), (await shown())[0]], [["k82 ✕"], "k82"]);
});

test("the cluster of a passing run opens at its first fault, and the timeline has links", async () => {
  const page = await open("failover", { hash: "#main=cluster" });
  const label = () => page.locator("#cluster .picture").getAttribute("aria-label");
  assert.match(await label(), /at 3\.0+ s.* down/);
  const link = page.locator(".figures .link", { hasText: "becomes leader" }).nth(1);
  const [leader] = /n\d/.exec(await link.textContent());
  await link.click();
  await settle(page);
  assert.ok((await label()).includes(`${leader} leader`));
});

test("search finds each text on the screen", async () => {
  const kinds = [
    ["failover", "#main=table", ".figures .link, .light summary, #table .rows .here .td"],
    ["figure8", "", "#cause .decisive .when, #cause .picture text, .decisive-list .link, .anomaly"],
  ];
  for (const [name, hash, selector] of kinds) {
    const page = await open(name, { hash });
    const visible = [...new Set(await texts(page, selector))].filter((text) => text.trim() !== "");
    for (const text of visible.filter((_, i) => i % Math.ceil(visible.length / 20) === 0)) assert.match(await search(page, text), /^[1-9]/, text);
    assert.equal(await search(page, "no such words"), "0 found");
  }
});

test("search selects the event of a fault, an election and a time", async () => {
  const page = await open("failover");
  const [crash] = /crash n\d/.exec(await page.locator(".figures").textContent());
  for (const [query, expected] of [[crash, /time\s+3,000\.0+ ms/], ["becomes leader", /role\s+candidate\s+leader/], ["3000ms", /time\s+(2,999|3,000)\./]]) {
    await search(page, query);
    await page.press("#search", "Enter");
    await page.click("#tab-event");
    await settle(page);
    assert.match(await page.locator("#side-panel").innerText(), expected, query);
  }
});

test("in a narrow window, the details of a selected event are in view", async () => {
  const page = await open("figure8", { width: 800 });
  await page.locator("#cause .decisive").first().click();
  assert.ok(await isInView(page, "#side-panel .facts") && await isInView(page, '#cause [aria-current="true"]'));
  await browser.shot(page, "task-narrow");
});

test("the figures of two runs of one protocol and seed are saved under different names", async () => {
  const names = new Set();
  for (const name of ["figure8", "failover"]) {
    const page = await open(name);
    const [download] = await Promise.all([page.waitForEvent("download"), page.click('[data-act="s"]')]);
    names.add(download.suggestedFilename());
  }
  assert.equal(names.size, 2);
});
