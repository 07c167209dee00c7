"use strict";
// The Plots tab. It has its own time range, which is the whole run at first.

/** The bounds for the height of the chart, and the room that is left for the table below it, in pixels. */
const CHART_HEIGHTS = [470, 720];
const TABLE_ROOM = 190;
const PERCENTILES = { p50: 50, p95: 95, p99: 99, max: 100 };
/** The number of slow operations that are listed, and of the waits of each. */
const SLOWEST = 8;
const LONGEST_WAITS = 3;

class Plots extends Pane {
  /** @type {HTMLCanvasElement} */
  canvas = one("canvas", this.place);
  band = one(".range", this.place);
  /** @type {PlotData | null} */
  data = null;
  /** @type {Chart | null} */
  chart = null;
  /** Where a drag began. @type {number | null} */
  anchor = null;

  start() {
    const { canvas } = this;
    new ResizeObserver(() => this.paint()).observe(this.place, { box: "border-box" });
    canvas.onpointerdown = (down) => {
      if (down.button !== 0) return;
      this.anchor = down.offsetX;
      canvas.setPointerCapture(down.pointerId);
    };
    canvas.onpointermove = (move) => this.move(move);
    canvas.onpointerup = (up) => this.up(up);
    canvas.onpointercancel = () => this.endDrag();
    canvas.onpointerleave = hideTip;
    return this;
  }

  get end() {
    return Math.max(SHORTEST_WINDOW, this.app.traces[this.app.active].run.end);
  }

  get range() {
    const { plotFrom, plotTo } = this.app.view;
    return this.clamped(plotFrom ?? 0, plotTo ?? this.end);
  }

  /** Moves a range into the run. @param {number} from @param {number} to */
  clamped(from, to) {
    const span = Math.round(Math.min(this.end, Math.max(SHORTEST_WINDOW, to - from)));
    const start = Math.round(Math.max(0, Math.min(from, this.end - span)));
    return [start, start + span];
  }

  /** @param {number} from @param {number} to */
  show(from, to) {
    const [start, stop] = this.clamped(from, to);
    this.app.change({ plotFrom: start === 0 ? null : start, plotTo: stop === this.end ? null : stop });
  }

  fit() {
    this.show(0, this.end);
  }

  /** Zooms around the cursor if it is in view, or else around the middle. @param {number} factor */
  zoom(factor) {
    const { app, range: [from, to] } = this;
    const cursor = app.view.cursor - app.shifts[app.active];
    const fixed = cursor > from && cursor < to ? cursor : (from + to) / 2;
    this.show(fixed - (fixed - from) * factor, fixed + (to - fixed) * factor);
  }

  /** @param {number} share of the range */
  pan(share) {
    const [from, to] = this.range;
    this.show(from + (to - from) * share, to + (to - from) * share);
  }

  /** Brings the cursor into view. */
  reveal() {
    const { app, range: [from, to] } = this;
    const cursor = app.view.cursor - app.shifts[app.active];
    if (!this.place.hidden && (cursor < from || cursor > to)) this.pan((cursor - from) / (to - from) - 0.5);
  }

  /** Selects the next or the previous operation. @param {number} step */
  step(step) {
    const { app } = this;
    const samples = this.data?.samples ?? [];
    const sample = samples[beside(samples.map(({ operation }) => operation.from), app.now(app.active), step)];
    if (sample) app.select([app.active, sample.operation.from]);
    this.reveal();
    announce(sample ? describeSample(sample) : "No more operations.");
  }

  update() {
    const { app, place } = this;
    place.hidden = app.view.main !== "plots";
    if (app.touched("main")) hideTip();
    if (place.hidden) return;
    const isStale = this.data?.run !== app.traces[app.active].run || app.touched("main", "hiddenOperations");
    const data = isStale || !this.data ? this.load() : this.data;
    if (isStale || app.touched("plotFrom", "plotTo")) {
      const [from, to] = this.range;
      const samples = data.samples.filter(({ operation }) => operation.start >= from && operation.start <= to);
      const sections = [latencyTable(app, data.run, samples, this.range), drawSlowest(app, samples), faultList(app, data, this.range)];
      replaceKeepingFocus(one(".numbers", place), ...sections.filter((part) => part !== null));
    }
    this.paint();
  }

  load() {
    const { app } = this;
    const trace = app.traces[app.active];
    const all = samplesOf(trace);
    const samples = all.filter(({ type }) => !app.view.hiddenOperations.includes(type));
    replaceKeepingFocus(one(".choices", this.place), chipGroup(app, "Operation types", "hiddenOperations", samplesByType(all).slice(0, MOST_CHIPS).map(([type, group]) => [type, group.length])));
    one(".count", this.place).textContent = `${grouped(samples.length)} of ${grouped(all.length)} operations${ofRun(app)}`;
    this.data = { run: trace.run, samples, completions: completionTimes(samples), messages: messageTimes(trace), delays: messageDelays(trace) };
    return this.data;
  }

  get size() {
    const { clientWidth, clientHeight } = this.place;
    // The summary of a missed bound or an overload has the numbers, so its plots take the room of
    // the table.
    const below = this.data?.run.violation?.performance ? one(".controls", this.place).offsetHeight : TABLE_ROOM;
    return [Math.max(240, clientWidth), Math.max(CHART_HEIGHTS[0], Math.min(CHART_HEIGHTS[1], clientWidth < NARROW_CHART ? 540 : clientHeight - below))];
  }

  paint() {
    if (this.place.hidden) return;
    const [width, height] = this.size;
    this.chart = this.draw(new Pen(contextOf(this.canvas, width, height), width, height), height);
  }

  /** @param {Pen} pen @param {number} height */
  draw(pen, height) {
    const { app, data } = this;
    const { selected, cursor } = app.view;
    return data && new Chart(pen, app.palette, data, this.range).draw(height, selected?.[0] === app.active ? selected[1] : undefined, cursor - app.shifts[app.active]);
  }

  /** @param {PointerEvent} move */
  move(move) {
    const { anchor, band, chart } = this;
    hideTip();
    if (!chart) return;
    if (anchor !== null) {
      band.hidden = false;
      band.style.left = `${Math.min(anchor, move.offsetX)}px`;
      band.style.width = `${Math.abs(anchor - move.offsetX)}px`;
      return;
    }
    const { sample, faults } = chart.pick(move.offsetX, move.offsetY);
    this.canvas.style.cursor = sample ? "pointer" : "";
    const lines = [...(sample ? [describeSample(sample)] : []), ...faults.map(describeFault)];
    if (lines.length > 0) showTip(lines, move);
  }

  /** @param {PointerEvent} up */
  up({ offsetX: x, offsetY: y }) {
    const { app, anchor, chart } = this;
    this.endDrag();
    if (anchor === null || !chart) return;
    const { sample } = chart.pick(x, y);
    const [from, to] = [chart.timeAt(Math.min(anchor, x)), chart.timeAt(Math.max(anchor, x))];
    const cursor = Math.round(to) + app.shifts[app.active];
    if (Math.abs(x - anchor) > 4 && from < to) this.show(from, to);
    else if (sample) app.select([app.active, sample.operation.from]);
    else app.select(null, { cursor, ...app.windowOver(cursor) });
  }

  endDrag() {
    this.anchor = null;
    this.band.hidden = true;
  }
}

/** A duration with three significant digits. @param {number} span */
function duration(span) {
  return clock(span, Math.max(1, 10 ** (Math.floor(Math.log10(span)) - 2)));
}

/** @param {Sample} sample */
function describeSample({ operation, outcome, latency }) {
  return `${operation.asked} → ${operation.answer ?? outcome} after ${duration(latency)}`;
}

/** @param {Fault} fault */
function describeFault({ what, from, to }) {
  return `${what} at ${clock(from, 1e6)}${to > from ? ` for ${duration(to - from)}` : ""}`;
}

/**
 * The outcomes and percentiles of the operations in a range. Each percentile links to its
 * operation.
 * @param {App} app @param {RunHeader} run @param {Sample[]} samples @param {number[]} range
 */
function latencyTable(app, run, samples, [from, to]) {
  if (run.operations.length === 0) return aside("This run has no client operations, so only its messages are plotted.");
  const groups = samplesByType(samples);
  const rows = groups.slice(0, MOST_CHIPS).map(([type, group]) => h("tr", {}, h("th", { scope: "row" }, type),
    ...OUTCOMES.map((wanted) => h("td", {}, grouped(group.filter(({ outcome }) => outcome === wanted).length))),
    ...percentiles(group, Object.values(PERCENTILES)).map((sample, i) =>
      h("td", {}, sample ? eventLink(app, [app.active, sample.operation.from], `percentile-${i}-${type}`, duration(sample.latency)) : "–"))));
  return section(`Operations invoked from ${windowWords({ from, to })}`, rows.length === 0 ? aside("None.")
    : h("div", { class: "wide", tabindex: "0", role: "group", "aria-label": "Outcomes and latency percentiles" }, stateTable(["operation", ...OUTCOMES, ...Object.keys(PERCENTILES)], rows)),
  aside(run.operations.length === 1 ? "This run has a single operation, so only its messages are plotted." : "Percentiles cover successful operations. All times are simulated."));
}

/**
 * The slowest of some operations, each with its longest waits.
 * @param {App} app @param {Sample[]} samples
 */
function drawSlowest(app, samples) {
  const trace = app.traces[app.active];
  const slowest = afterStartup(trace.run, samples).sort((a, b) => b.latency - a.latency).slice(0, SLOWEST);
  if (slowest.length < 2) return null;
  // The events of a program do not say which request they serve.
  const waits = trace.isProgram ? null : (trace.waits ??= new Waits(trace));
  const item = (/** @type {Sample} */ { operation, outcome, latency }) => {
    const parts = waits?.of(operation) ?? [];
    const rest = parts.slice(LONGEST_WAITS).reduce((sum, [, span]) => sum + span, 0);
    const words = [...parts.slice(0, LONGEST_WAITS).map(([resource, span]) => `${duration(span)} ${resource}`), ...(rest > 0 ? [`${duration(rest)} elsewhere`] : [])];
    const title = `${duration(latency)}: ${shortened(operation.asked, 40)} at ${clock(operation.start, 1e6)}${outcome === "ok" ? "" : `, ${outcome}`}`;
    return h("li", {}, eventLink(app, [app.active, operation.from], `slow-${operation.from}`, title), h("p", {}, words.join(" · ")));
  };
  return section("Slowest operations", h("ol", { class: "slowest" }, ...slowest.map(item)),
    aside(waits ? "The waits are those on the critical path. " : "", "The start-up is left out."));
}

/** @param {App} app @param {PlotData} data @param {number[]} range */
function faultList(app, { run }, [from, to]) {
  const faults = run.faults.filter((fault) => fault.to >= from && fault.from <= to);
  const items = faults.slice(0, MOST_LISTED).map((fault) => h("li", {}, eventLink(app, [app.active, fault.event], `fault-${fault.event}`, describeFault(fault))));
  return section("Faults", items.length === 0 ? aside("None.") : h("ol", { class: "story" }, ...items),
    faults.length > items.length ? aside(`Zoom in to list the other ${grouped(faults.length - items.length)}.`) : null);
}
