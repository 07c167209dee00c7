// The rows and the statements of a race.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Browser, barriers } from "./browser.mjs";
import { failure, oneRun } from "./synthetic.mjs";

const QUERY = `SELECT ${"a_long_column, ".repeat(40)}'<img src=x>' FROM wallets`;
const STORY = [
  "the second ran before the first one's `UPDATE wallets`",
  "",
  "rows, compared with the closest serial order:",
  "  -1 wallets: balance = 4 │ id = 1",
  "  +2 wallets: balance = 7",
  "  … and 3 more",
  "statements of each request, in the order in which they were sent (3 of 3):",
  `  first  │ [stale read] ${QUERY}`,
  "         │   → SELECT 1: balance = 10",
  "  second │ COMMIT",
  "  first  │ [held, conflicting write] UPDATE wallets SET balance = 7",
  "statements of an older trace:",
  "  BEGIN    | BEGIN",
];

test("a race has two columns of whole statements, and marks the decisive ones", async (t) => {
  const browser = await Browser.launch();
  t.after(() => browser.close());
  const page = await browser.open(browser.file("race", failure(oneRun().cluster, undefined, { property: "race/state", story: STORY })).url);
  const texts = (selector) => page.locator(`.race ${selector}`).allTextContents();
  assert.deepEqual(await texts(".statements td:first-child code"), [QUERY, "→ SELECT 1: balance = 10", "UPDATE wallets SET balance = 7"]);
  assert.deepEqual(await texts(".statements td:last-child"), ["", "COMMIT", ""]);
  assert.deepEqual(await texts("b"), ["stale read", "held", "conflicting write"]);
  assert.deepEqual([await texts("tbody th"), await texts("mark")], [["missing", "2 × unexpected"], ["balance = 4", "balance = 7"]]);
  assert.deepEqual(await texts("pre"), STORY.slice(-1));
  assert.ok(await page.locator(".race").evaluate((race) => race.scrollWidth <= race.clientWidth));
  assert.deepEqual([await barriers(page), page.complaints], [[], []]);
});
