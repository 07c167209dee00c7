// Makes one file of the page: its style and scripts put in place, and the data. The tests use it.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const here = (/** @type {string} */ name) => fileURLToPath(new URL(name, import.meta.url));

/** The names of the page's scripts, in order. */
export function scripts() {
  return [...readFileSync(here("page.html"), "utf8").matchAll(/<script src="([^"]+)"><\/script>/g)].map((match) => match[1]);
}

/** A string, or a character that needs no spaces around it. */
const PUNCTUATION = new Map([["js", /("[^"]*")| ?([=,;:?{}()[\]<>&|*]) ?/g], ["css", /("[^"]*")| ?([,;{}>]) ?|(?<=:) /g]]);

/** Reads a file without comment lines and needless whitespace, as the page writer does. @param {string} name */
function compact(name) {
  const text = readFileSync(here(name), "utf8").replace(/^ *(\/\/.*|\/\*((?!\*\/)[^])*\*\/)$/gm, "").replace(/^\s+|\/\*\* @type .*?\*\/ */gm, "");
  const punctuation = PUNCTUATION.get(name.split(".")[1]);
  if (!punctuation) return text.replace(/^(?!.*\/\/)(.*[;{])\n/gm, "$1");
  return text.replace(/^([^"'`/\n]|"[^"\\\n]*")+/gm, (code) => code.replace(punctuation, "$1$2")).replace(/^(?!.*\/\/)(.*[;{},])\n/gm, "$1");
}

/** @param {string} base64 the data */
export function inline(base64) {
  return compact("page.html")
    .replace(/<link rel="stylesheet" href="([^"]+)">/, (_, name) => `<style>\n${compact(name)}</style>`)
    .replace(/<script src="([^"]+)"><\/script>/g, (_, name) => `<script>\n${compact(name)}</script>`)
    .replace(/(<script type="application\/octet-stream;base64" id="data">)(<\/script>)/, (_, open, close) => open + base64 + close);
}
