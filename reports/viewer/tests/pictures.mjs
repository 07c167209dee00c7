// What the tests of real pages share: the program that writes them, and a check of their pictures.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

export const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
export const PROGRAM = process.env.SHAKETABLE_TESTED ? [process.env.SHAKETABLE_TESTED] : ["cargo", "run", "--quiet", "-p", "shaketable", "--"];

export const replay = (...words) => spawnSync(PROGRAM[0], [...PROGRAM.slice(1), "replay", "--seed=0", ...words], { cwd: ROOT, maxBuffer: 1e9 });

/**
 * Opens the page of a run, which the program writes when it is first needed. `words` are the
 * arguments of `replay`.
 */
export function openRun(browser, name, words, options = {}) {
  const page = join(browser.folder, `${name}.html`);
  const errors = existsSync(page) ? "" : replay(...words, `--page=${page}`).stderr;
  assert.ok(existsSync(page), String(errors));
  return browser.open(pathToFileURL(page).href, { height: 720, ...options });
}

/** The texts that leave their picture, or that overlap another. @param {import("playwright-core").Page} page */
export function misplaced(page) {
  return page.evaluate(() => {
    const texts = [...document.querySelectorAll(".picture text")].map((text) => ({ text, box: text.getBoundingClientRect() })).filter(({ box }) => box.width > 0);
    const overlaps = (/** @type {DOMRect} */ a, /** @type {DOMRect} */ b) => a !== b && a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 4 && b.top < a.bottom - 4;
    return texts.filter(({ text, box }) => {
      const picture = text.ownerSVGElement.getBoundingClientRect();
      return box.left < picture.left || box.right > picture.right || box.bottom > picture.bottom || texts.some((other) => overlaps(box, other.box));
    }).map(({ text }) => text.textContent);
  });
}
