"use strict";
// Search: the events that a text describes, and the places where the screen shows it.

/** @type {Record<string, number>} */
const TIME_UNITS = { ns: 1, us: 1e3, µs: 1e3, ms: 1e6, s: 1e9 };

/** The times that are displayed as this text, such as `302ms` or `3,193.25 ms`. @param {string} query @returns {[from: number, to: number] | null} */
function timesShownAs(query) {
  const [, whole, fraction = "", unit] = /^([\d,]+)(?:\.(\d+))? ?([nuµm]?s)$/.exec(query) ?? [];
  if (!unit) return null;
  const digit = TIME_UNITS[unit] / 10 ** fraction.length;
  const time = Number(whole.replaceAll(",", "") + fraction) * digit;
  return [time - digit / 2, time + digit];
}

/** @param {number} event @param {...string} texts @returns {[event: number, text: string]} */
const told = (event, ...texts) => [event, texts.join("\n")];

/** The texts that the Cause tab and the Summary attach to events. @param {RunHeader} run */
function narration({ cause, faults, timeline = [] }) {
  return [
    ...faults.map(({ event, what }) => told(event, what)),
    ...timeline.flatMap(({ event, text }) => (event === null ? [] : [told(event, text)])),
    ...(cause?.rows ?? []).map(({ event, time, label, text, why, effects, fields = [], sources = [] }) => told(event, time, label, text, why ?? "", ...effects, ...fields, ...sources.flat())),
    ...(cause?.figure?.frames ?? []).map(({ event, time, sentence }) => told(rowOfFrame(/** @type {Cause} */ (cause), event), time, sentence)),
  ];
}

/**
 * The labels that the timeline and the overview draw, apart from those of faults and packets.
 * @param {States} states
 */
function drawnLabels(states) {
  const { trace } = states;
  const { violation, down } = trace.run;
  const blamed = violation?.event ?? null;
  return [
    ...states.leaders().map((leader) => told(leader.event, ...leaderLabels(trace.run, leader).slice(0, 2))),
    ...down.map(({ from, why }) => told(Math.max(0, trace.indexAt(from)), STOP_LABELS[why])),
    ...(violation && blamed !== null ? [told(blamed, violationLabel(violation))] : []),
    ...(violation?.against ?? []).map((event) => told(event, CONFLICT_LABEL)),
  ];
}

/**
 * The events that contain the query in a cell of the Table tab, a change of state, an operation or
 * a log line. Of these, only the listed ones count.
 * A narrated event counts in any case, because no filter hides its text.
 * @param {States} states @param {number[]} listed @param {string} query
 */
function matchingEvents(states, listed, query) {
  const [{ trace }, pattern] = [states, patternOf(query)];
  if (!pattern) return [];
  const { run, time, id, kind, lane, label, detail, log, isProgram } = trace;
  const names = run.kinds.map((key) => `${key}\n${kindName(key)}`);
  const [kinds, labels, lanes] = [names, run.labels, run.lanes.map(({ name }) => name)].map((texts) => texts.map((text) => pattern.test(text)));
  const details = run.details.map((text, index) => pattern.test(text) || pattern.test(trace.detailText(index)));
  const matching = new Set(log.events.filter((_, line) => pattern.test(log.lines[line])));
  trace.changeEvent.forEach((event, c) => pattern.test(`${fieldName(run, run.fields[trace.changeField[c]])} ${run.values[trace.changeValue[c]]}`) && matching.add(event));
  for (const operation of run.operations) if (pattern.test(operationLabel(operation))) matching.add(operation.from);
  const [from, to] = timesShownAs(query.trim()) ?? [0, 0];
  const number = Number(/^(?:(?:\S+ )?#)?(\d+)$/.exec(query.trim())?.[1]);
  const isNumbered = (/** @type {number} */ event) => id[event] === number && pattern.test(`${trace.laneName(event)} #${number}`);
  const found = listed.filter((event) => kinds[kind[event]] || lanes[lane[event]] || labels[label[event]] || details[detail[event]] || matching.has(event)
    || (time[event] >= from && time[event] < to) || isNumbered(event) || (isProgram && pattern.test(trace.captionOf(event))));
  const narrated = [...narration(run), ...drawnLabels(states)].filter(([, text]) => pattern.test(text)).map(([event]) => event);
  return narrated.length === 0 ? found : [...new Set([...found, ...narrated])].sort((a, b) => a - b);
}

/** Where the displayed text of an element contains the query. Spaces are ignored, because a sentence may span lines and elements. @param {HTMLElement} root @param {string} query */
function matchingRanges(root, query) {
  const pattern = patternOf(query.replace(/\s/g, ""));
  if (!pattern) return [];
  /** The node and the offset of each character of `text`. @type {[Node, number][]} */
  const places = [];
  let text = "";
  const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  for (let node = walker.nextNode(); node; node = walker.nextNode()) {
    if (!node.parentElement?.checkVisibility() || node.parentElement.closest("#hits, #live")) continue;
    for (const { 0: character, index } of (node.nodeValue ?? "").matchAll(/\S/g)) {
      places.push([node, index]);
      text += character;
    }
  }
  return [...text.matchAll(new RegExp(pattern, "gi"))].map(({ 0: { length }, index }) => {
    const [range, [last, offset]] = [new Range(), places[index + length - 1]];
    range.setStart(...places[index]);
    range.setEnd(last, offset + 1);
    return range;
  });
}

/** Marks the query wherever the screen shows it, and counts the matches. The Log and Requests tabs have their own search. */
class Matches extends Pane {
  /** @type {Range[]} */
  ranges = [];
  /** The index of the range that was last scrolled to, or -1. */
  at = -1;

  start() {
    // Scrolling replaces the rows of a grid, and unfolding shows more text.
    for (const type of ["scroll", "toggle"]) this.place.addEventListener(type, () => requestAnimationFrame(() => this.mark()), true);
    return this;
  }

  update() {
    if (this.app.touched("query", "main")) this.at = -1;
    this.mark();
  }

  mark() {
    const { view, runs, hits } = this.app;
    const isOwn = view.main === "log" || view.main === "requests";
    this.ranges = isOwn ? [] : matchingRanges(this.place, view.query);
    CSS.highlights.set("match", new Highlight(...this.ranges));
    if (view.main === "log") return;
    const [run, event] = view.selected ?? [0, -1];
    const events = runs.reduce((sum, other) => sum + hits[other].length, 0);
    const count = events > 0 ? matchCount(this.ordered(run).indexOf(event), events) : matchCount(this.at, this.ranges.length);
    one("#hits").textContent = isOwn || view.query.trim() === "" ? "" : count;
  }

  /** The events that have a row, if the Cause tab is open. @param {number} run */
  rows(run) {
    const { view, traces } = this.app;
    return view.main === "cause" ? new Set(traces[run].run.cause?.rows.map(({ event }) => event)) : null;
  }

  /**
   * The matching events in the order in which they are visited: those with a row come first.
   * @param {number} run
   */
  ordered(run) {
    const [hits, rows] = [this.app.hits[run], this.rows(run)];
    return rows ? [...hits.filter((event) => rows.has(event)), ...hits.filter((event) => !rows.has(event))] : hits;
  }

  /**
   * The match that follows the selection or the cursor, or precedes it.
   * @param {number} run @param {number} step
   */
  next(run, step) {
    const { app } = this;
    const [hits, selected] = [this.ordered(run), app.view.selected?.[0] === run ? app.view.selected[1] : -1];
    const at = hits.indexOf(selected);
    const index = at >= 0 ? at + step : this.rows(run) ? Math.min(step, 0) : beside(hits, selected >= 0 ? selected : app.now(run), step);
    return hits[(index + hits.length) % hits.length];
  }

  /**
   * Selects the next matching event where it can be seen. If none matches, it scrolls to the next
   * matching text.
   * @param {number} step
   */
  hit(step) {
    const { app, ranges } = this;
    const run = [app.active, ...app.runs].find((other) => app.hits[other].length > 0);
    if (run !== undefined) {
      const event = this.next(run, step);
      const isInSummary = app.view.side === "story" && ranges.some(({ startContainer }) => startContainer.parentElement?.closest(`#side [data-link="${run}.${event}"]`));
      const lacksRow = this.rows(run)?.has(event) === false;
      app.select([run, event], isInSummary ? { side: "story" } : lacksRow ? { main: "table" } : {});
    } else if (ranges.length > 0) {
      this.at = (Math.max(this.at, -step) + step + ranges.length) % ranges.length;
      ranges[this.at].startContainer.parentElement?.scrollIntoView({ block: "nearest" });
      this.mark();
    } else announce("No matches.");
  }
}
