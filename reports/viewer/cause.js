"use strict";
// The causal slice of a violation: a sequence diagram with one row per event, and its summary.
// The page's data holds the rows and their texts; the terminal prints the same ones.

/** @type {Record<CauseRow["mark"], string>} */
const ROW_MARKS = { event: "●", start: "▲", dropped: "✗", held: "◌", crash: "✗", fault: "⚡︎", recovery: "○" };

/** Width of the lanes together, and the bounds for one, in pixels. */
const LANES_WIDTH = 400;
const LANE_WIDTHS = [54, 110];
/** Longer names get a smaller font, to fit the narrowest lane. */
const SHORT_NAME = 5;
/** The lines at the beginning and the end of each part of the details that are never collapsed. An error often comes last. */
const DETAIL_TAIL = 3;

/** The run whose slice is shown: the active one, or else the other. -1 if none has a slice. @param {App} app */
function explainedRun(app) {
  return [app.active, ...app.runs].find((run) => app.traces[run].run.cause) ?? -1;
}

/** An empty line ends the decisive facts, of which there are at most 12. @param {string[]} story */
function splitStory(story) {
  const gap = story.slice(0, 13).indexOf("");
  return { lead: story.slice(0, Math.max(gap, 0)), details: story.slice(gap + 1) };
}

class CauseView extends Pane {
  drawn = NaN;
  figure = h("div", { class: "figure" });

  start() {
    new ResizeObserver(() => requestAnimationFrame(() => this.paint())).observe(this.place);
    return this;
  }

  paint() {
    const { app, place, drawn } = this;
    const cause = app.traces[drawn]?.run.cause;
    if (place.hidden) return;
    this.figure.hidden = !cause?.figure;
    if (cause?.figure) this.figure.replaceChildren(pictureElement(app, drawn, (surface) => drawFigure(app.palette, cause, place.clientWidth, surface)));
  }

  update() {
    const { app, place } = this;
    place.hidden = app.view.main !== "cause";
    if (place.hidden) return;
    const run = explainedRun(app);
    const isNew = run !== this.drawn;
    if (isNew) place.replaceChildren(this.figure, ...drawSequence(app, run));
    this.drawn = run;
    if (isNew || app.touched("theme", "main")) this.paint();
    const { selected } = app.view;
    for (const row of every("[data-event]", place)) row.ariaCurrent = String(selected?.[0] === run && selected[1] === Number(row.dataset.event));
    if (isNew || app.touched("selected", "main")) place.querySelector('[aria-current="true"]')?.scrollIntoView({ block: "nearest" });
  }
}

/** @param {App} app @param {number} run */
function drawSequence(app, run) {
  const header = app.traces[run]?.run;
  if (!header?.cause) return [aside("This run has no violation.")];
  const { lanes, rows } = header.cause;
  const width = Math.round(Math.min(LANE_WIDTHS[1], Math.max(LANE_WIDTHS[0], LANES_WIDTH / Math.max(1, lanes.length))));
  const head = (/** @type {number} */ lane) => h("span", { class: "actor" }, h("b", { class: header.lanes[lane].name.length > SHORT_NAME ? "long" : null }, header.lanes[lane].name), h("span", {}, header.lanes[lane].job ?? ""));
  const row = (/** @type {CauseRow} */ of) => h("li", {}, h("button", {
    type: "button", class: `event${of.step === null ? "" : " decisive"}${of.event === header.violation?.event ? " violating" : ""}`,
    "data-event": of.event, "data-mark": of.mark, title: [of.text, ...of.effects].join("\n"), onclick: () => app.select([run, of.event]),
  }, h("span", { class: "slot" }, of.step === null ? null : h("span", { class: "badge" }, String(of.step))), h("span", { class: "when" }, of.time), drawActors(of, lanes), drawWords(of)));
  // The statements of a race are side by side, which needs more width than the summary has.
  const race = header.violation && isRace(header.violation) ? [drawRace(splitStory(header.violation.story).details)] : [];
  return [...race, h("div", { class: "sequence", style: `--min-lane:${LANE_WIDTHS[0]}px;--max-lane:${width}px;--lanes:${lanes.length};--rows:${rows.length}` },
    h("div", { class: "actors" }, h("span"), h("span"), h("span", { class: "names-row" }, ...lanes.map(head)),
      h("span", { class: "key" }, "Time runs down. Numbered events are decisive; ⇒ lists the effects on the receiver. Lifeline: thick = leader, dotted = paused, gap = crashed. Select a row to read all of it.")),
    h("ol", { "aria-label": "Events that led to the violation" }, ...rows.map(row)))];
}

/** The lifelines of a row, with its arrow or marks. The text beside them says the same. @param {CauseRow} row @param {number[]} lanes */
function drawActors({ from, on, label, mark, lifelines }, lanes) {
  const at = (/** @type {number} */ column) => `left:calc(var(--lane) * ${column + 0.5})`;
  const parts = lifelines.map((state, column) => h("span", { class: `lifeline ${state}`, style: at(column) }));
  const columns = on.map((lane) => lanes.indexOf(lane));
  if (from !== null && columns.length > 0) {
    const [sender, receiver] = [lanes.indexOf(from), columns[0]];
    const style = `${at(Math.min(sender, receiver))};width:calc(var(--lane) * ${Math.abs(sender - receiver)})`;
    parts.push(h("span", { class: `arrow ${receiver > sender ? "right" : "left"}`, style }, h("span", { class: "tag" }, label)));
  }
  if (from === null || mark !== "event") parts.push(...columns.map((column) => h("span", { class: "glyph", style: at(column) }, ROW_MARKS[mark])));
  if (from === null && columns.length > 0) {
    const last = Math.max(...columns);
    const flipped = last === lanes.length - 1 && last > 0;
    parts.push(h("span", { class: `tag beside${flipped ? " flipped" : ""}`, style: `${at(last)};--room:${(flipped ? last : lanes.length - 1 - last) + 0.5}` }, label));
  }
  return h("span", { class: "drawing", "aria-hidden": "true" }, ...parts);
}

/** @param {CauseRow} row */
function drawWords({ text, effects }) {
  return h("span", { class: "words" }, h("span", { class: "happened" }, text), effects.length === 0 ? null : h("span", { class: "effects" }, ` ⇒ ${effects.join("; ")}`));
}

/** The summary of a violation, and its decisive events as a numbered list. @param {App} app @param {Cause} cause @param {Violation} violation */
function drawCause(app, cause, violation) {
  const { anomaly, expected, actual, operations, faults, otherFaults, notation, rows } = cause;
  const { run, isProgram } = app.traces[app.active];
  const broken = run.properties.find((property) => property.broken !== null);
  const { lead, details } = splitStory(isProgram ? violation.story : []);
  const step = (/** @type {CauseRow} */ { event, step: number, why, sources = [] }) => h("li", { class: event === violation.event ? "violating" : null },
    h("span", { class: "badge" }, String(number)),
    h("div", {}, eventLink(app, [app.active, event], `step-${number}`, why ?? ""), sources.length > 0 ? h("code", { class: "source" }, sources[0][0]) : null));
  return [
    h("section", { class: "summary" }, h("h2", { class: "anomaly" }, anomaly),
      expected !== null && actual !== null
        ? h("p", { class: "message" }, "Expected ", h("b", {}, expected), ", got ", h("b", {}, actual), ".")
        : h("p", { class: "message" }, violation.message),
      lead.length > 0 ? h("pre", { class: "detail" }, lead.join("\n")) : null,
      operations.length > 0 ? operationTable(operations) : null,
      h("dl", { class: "brief" },
        cause.remainingFaults?.length ? fact("Still active", cause.remainingFaults.join("; ")) : null,
        actual === null && broken?.doc ? h("div", { class: "property" }, h("dt", {}, "Property"), h("dd", {}, broken.doc)) : null,
        fact(cause.hasMinimalFaults ? "Necessary faults" : "Faults", faults.length === 0 ? "none" : faults.join("; "), otherFaults > 0 ? drawAllFaults(app, otherFaults) : ""),
        cause.advice ? fact("Advice", cause.advice) : null,
        cause.shrink ? fact("Shorter run", h("code", {}, cause.shrink)) : null,
        notation.length > 0 ? fact("Notation", ...notation.flatMap(([example, meaning], i) => [i > 0 ? "; " : "", h("code", {}, example), ` ${meaning}`])) : null)),
    drawSuspects(app, cause.requests ?? []),
    drawDetails(isRace(violation) ? [] : details),
    section("Decisive events", cause.scope ? aside(cause.scope) : null, h("ol", { class: "decisive-list" }, ...rows.filter((row) => row.step !== null).map(step))),
  ];
}

/** The faults before the violation, collapsed. @param {App} app @param {number} unnamed how many of them the summary omits */
function drawAllFaults(app, unnamed) {
  const { faults, violation } = app.traces[app.active].run;
  const link = (/** @type {Fault} */ { event, what, from }, /** @type {number} */ i) => h("li", {}, eventLink(app, [app.active, event], `fault-${i}`, `${what} at ${clock(from, 1e6)}`));
  return h("details", { class: "more faults" }, h("summary", { "data-key": "all-faults" }, `and ${grouped(unnamed)} more`),
    h("ol", { "aria-label": "All faults" }, ...faults.filter(({ from }) => from <= (violation?.t ?? 0)).map(link)));
}

/** The lines of a program's violation after the first: its output, stacks and blocked calls. @param {string[]} story */
function drawDetails(story) {
  // An indented line belongs to the heading above it.
  return story.length === 0 ? null : section("Details", ...story.join("\n").split(/\n(?=\S)/).flatMap((part, i) => drawDetailPart(part.split("\n"), i)));
}

/** @param {string[]} lines @param {number} index */
function drawDetailPart(lines, index) {
  const block = (/** @type {string[]} */ some) => h("pre", { class: "detail" }, some.join("\n"));
  // The output comes first, and ends with its point. Stacks and blocked calls begin with theirs.
  const head = index === 0 ? 4 : 6;
  // Collapsing one or two lines would save no room.
  if (lines.length <= head + DETAIL_TAIL + 2) return [block(lines)];
  const middle = lines.slice(head, -DETAIL_TAIL);
  const summary = h("summary", { "data-key": `more-details-${index}` }, `${grouped(middle.length)} more lines`);
  return [block(lines.slice(0, head)), h("details", { class: "more" }, summary, block(middle)), block(lines.slice(-DETAIL_TAIL))];
}

/** @param {Cause["operations"]} operations */
function operationTable(operations) {
  const row = (/** @type {Cause["operations"][0]} */ { id, asked, result, start, end, culprit }) =>
    h("tr", { class: culprit ? "culprit" : null }, h("th", { scope: "row" }, id), ...[asked, culprit ? `${result} ✗` : result, start, end ?? "–"].map((words) => h("td", {}, words)));
  const table = stateTable(["id", "operation", "result", "start", "end"], operations.map(row));
  table.classList.add("operations");
  return table;
}
