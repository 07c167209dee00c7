// One task of a user on each other kind of page that the program writes. `tasks.test.mjs` has those of a protocol's run.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { Browser, barriers, press, settle } from "./browser.mjs";
import { PROGRAM, ROOT } from "./pictures.mjs";

const DOCUMENT = { ready: "main" };

/** @type {Browser} */
let browser;
before(async () => (browser = await Browser.launch()));
after(() => browser.close());

/** Runs a command whose last option names a page, and opens that page. */
function written(name, line, options = {}) {
  const path = join(browser.folder, `${name}.html`);
  const { stdout, stderr } = spawnSync(PROGRAM[0], [...PROGRAM.slice(1), ...line, path], { cwd: ROOT, maxBuffer: 1e9 });
  assert.ok(existsSync(path), `${stdout}${stderr}`);
  return browser.open(pathToFileURL(path).href, options);
}

function scenario(name, text) {
  const path = join(browser.folder, `${name}.toml`);
  writeFileSync(path, text);
  return path;
}

async function inspect(page, name) {
  await browser.shot(page, `kind-${name}`);
  assert.deepEqual([...await barriers(page), ...page.complaints], []);
}

const out = (name) => `--out=${join(browser.folder, name)}`;
const unexpected = (bug) => scenario(bug, readFileSync(join(ROOT, `scenarios/negative/directed/${bug}.toml`), "utf8").split("[expect]")[0]);

for (const [command, limit] of [["run", "--seeds=0..1"], ["hunt", "--runs=20"], ["ci", "--for=5s"]]) {
  test(`the report of ${command} leads to the steps of its failure`, async () => {
    const page = await written(command, [command, unexpected("raft-votes-twice"), limit, "--jobs=1", out(command), "--report"], DOCUMENT);
    await inspect(page, command);
    await page.locator('main a[href$=".html"]:visible').first().click();
    await page.waitForSelector("#page:not([hidden])");
    await page.locator(".decisive-list .link").last().click();
    await settle(page);
    assert.match(await page.locator('#cause [aria-current="true"]').textContent(), /n\d/);
  });
}

test("the report of histories names the invalid one, and opens its counterexample", async () => {
  const page = await written("check", ["check", "scenarios/tests/histories/append-ok.edn", "scenarios/tests/histories/append-bad.edn", "--report"], DOCUMENT);
  await inspect(page, "check");
  const details = page.locator("details", { hasText: "append-bad.edn" }).first();
  if (await details.getAttribute("open") === null) await details.locator("summary").click();
  assert.match(await details.innerText(), /append[^]*\n.*\d/);
  assert.equal(await page.locator("details", { hasText: "append-ok.edn" }).count(), 0);
});

test("a comparison plots each variant at each rate of its table", async () => {
  const load = scenario("load", 'protocol = "raft"\nnodes = 3\nduration = "1s"\nseeds = "0..2"\n');
  const page = await written("plot", ["run", load, "--set=nodes=3,5", "--set=clients.rate=100..300:100", "--jobs=1", out("plot"), "--report"], DOCUMENT);
  await inspect(page, "plot");
  const plot = page.locator(".plot").first();
  await plot.scrollIntoViewIfNeeded();
  await browser.shot(page, "kind-plot-scrolled");
  assert.equal(await plot.locator("circle").count(), 6);
  const rates = await page.locator("table").first().textContent();
  for (const rate of ["100", "200", "300"]) assert.ok(rates.includes(rate) && (await plot.textContent()).includes(rate), rate);
});

test("the page of two runs opens where they diverge, and each has its cluster", async () => {
  const page = await written("diff", ["diff", "scenarios/negative/directed/raft-votes-twice.toml", "--seed=0", "--page"]);
  await inspect(page, "diff");
  assert.match(await page.locator("#side-panel").innerText(), /RequestVote/);
  await page.click("#tab-cluster");
  await settle(page);
  assert.equal(await page.locator("#cluster .picture").count(), 2);
  assert.doesNotMatch(await page.locator("#cluster").textContent(), /omitted/);
  await inspect(page, "diff-cluster");
});

test("the page of a program finds a line of its log, and selects its event", async () => {
  const program = scenario("program", `protocol = "program"\nnodes = 2\nduration = "3s"\n[program]\ncommand = "/bin/sh -c 'echo ready; sleep 1; echo out of disk space; exit 1'"\n`);
  const page = await written("program", ["replay", program, "--seed=0", "--page"]);
  await inspect(page, "program");
  await page.click("#tab-log");
  await page.fill("#search", "disk space");
  await page.press("#search", "Enter");
  await press(page, "Escape");
  assert.match(await page.locator("#log").innerText(), /out of disk space/);
  await inspect(page, "program-log");
});

/** The number of dashed cells in the Cluster tab, without the one of its legend, and that legend. */
async function unsynced(page) {
  await settle(page);
  return [await page.locator("#cluster .picture [stroke-dasharray]").count() - 1, await page.locator("#cluster text", { hasText: "unsynced" }).textContent()];
}

test("the cluster calls a cell synced only if a power loss would leave it", async () => {
  // The nodes never write their votes, but sync other records later. A mere trace cannot show the difference.
  const line = ["scenarios/negative/synod-vote-not-durable.toml", "--seed=0"];
  const page = await written("volatile", ["replay", ...line, "--page"], { hash: "#main=cluster" });
  const [count, legend] = await unsynced(page);
  await browser.shot(page, "kind-volatile");
  const [guessed, doubt] = await unsynced(await written("traced", ["trace", ...line, "--as=page", "--out"], { hash: "#main=cluster" }));
  assert.deepEqual([legend, doubt], ["unsynced", "perhaps unsynced"]);
  assert.ok(count > guessed, `${count} and ${guessed}`);
});
