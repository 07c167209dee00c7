"use strict";
// The wrong rows of a race, and the statements of its two requests side by side.
// `scenarios/crates/programs/src/explain/races/story.rs` writes the lines. Any other line stays text, as do those of older traces.

const RACE_ROW = /^ {2}([+-])(\d+) (.+?): (.*?)(?: │ (.*))?$/;
const RACE_STATEMENT = /^ {2}(first|second|one|other) +│ (?:\[([a-z, ]+)\] )?(.*)$/;
const RACE_RESULT = /^ +│ {3}(→ .*)$/;

/** @param {Violation} violation */
function isRace({ property }) {
  return property.startsWith("race/");
}

/** @param {string[]} details */
function drawRace(details) {
  // An indented line belongs to the heading above it.
  const parts = details.join("\n").split(/\n(?=\S)/).map((part) => {
    const [heading, ...lines] = part.split("\n");
    const title = heading.charAt(0).toUpperCase() + heading.slice(1).replace(/:$/, "");
    if (lines.length === 0) return aside(title);
    if (RACE_ROW.test(lines[0])) return section(title, drawWrongRows(lines));
    return section(title, RACE_STATEMENT.test(lines[0]) ? drawStatements(lines) : h("pre", {}, lines.join("\n")));
  });
  return h("div", { class: "race" }, ...parts);
}

/** @param {string} kind @param {string[]} headings @param {HTMLElement[]} rows */
function raceTable(kind, headings, rows) {
  return h("table", { class: kind }, h("thead", {}, h("tr", {}, ...headings.map((name) => h("th", { scope: "col" }, name)))), h("tbody", {}, ...rows));
}

/** @param {string[]} lines */
function drawWrongRows(lines) {
  return raceTable("wrong-rows", ["Row", "Table", "Values"], lines.map((line) => {
    const [, sign, count, table, differing, rest] = RACE_ROW.exec(line) ?? [];
    if (!sign) return h("tr", {}, h("td", { colspan: 3 }, line));
    const kind = sign === "+" ? "unexpected" : "missing";
    return h("tr", { class: kind }, h("th", { scope: "row" }, count === "1" ? kind : `${count} × ${kind}`), h("td", {}, h("code", {}, table)),
      h("td", {}, h("code", {}, h("mark", {}, differing), rest ? `, ${rest}` : null)));
  }));
}

/** @param {string[]} lines */
function drawStatements(lines) {
  /** @type {HTMLElement[]} */
  const rows = [];
  let [cell, isByConnection] = [h("td"), false];
  for (const line of lines) {
    const [, sender, list, text] = RACE_STATEMENT.exec(line) ?? [];
    if (!sender) {
      cell.append(h("code", { class: "result" }, RACE_RESULT.exec(line)?.[1] ?? line));
      continue;
    }
    isByConnection = ["one", "other"].includes(sender);
    const labels = list ? list.split(", ") : [];
    cell = h("td", { "data-labels": list }, ...labels.map((label) => h("b", {}, label)), h("code", {}, text));
    rows.push(h("tr", {}, ...(["first", "one"].includes(sender) ? [cell, h("td")] : [h("td"), cell])));
  }
  return raceTable("statements", isByConnection ? ["One connection", "Other connection"] : ["First request", "Second request"], rows);
}
