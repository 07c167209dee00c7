"use strict";
// Draws latency, throughput and message rates on one time axis, with the faults shaded.

/** The margins around each plot, in pixels. */
const PLOT_MARGIN = { left: 58, right: 14, top: 26, bottom: 22 };
/** Below this width, a legend gets its own line. */
const NARROW_CHART = 620;
const LEGEND_HEIGHT = 16;
/** The minimum width of an interval of a rate, in pixels. */
const RATE_WIDTH = 14;
/** From this delay on, a message is marked: a flooded link may deliver only a few. */
const LONG_DELAY = 1e9;

/** Shapes and dashes distinguish the series without colour. @type {Record<string, {ink: string, shape: Shape, dash: number[]}>} */
const SERIES = {
  ok: { ink: "accent", shape: "square", dash: [] },
  failed: { ink: "danger", shape: "cross", dash: [6, 3] },
  unknown: { ink: "warn", shape: "ring", dash: [2, 2] },
  invoked: { ink: "muted", shape: "up", dash: [] },
  pending: { ink: "muted", shape: "up", dash: [] },
  delivered: { ink: "client", shape: "square", dash: [] },
  "1 s or more": { ink: "danger", shape: "diamond", dash: [] },
  lost: { ink: "danger", shape: "cross", dash: [6, 3] },
};

class Chart {
  /** The operations that were drawn. @type {{x: number, y: number, sample: Sample}[]} */
  points = [];
  /** The vertical extent of the plot that is being drawn. */
  top = 0;
  bottom = 0;

  /** @param {Pen} pen @param {Palette} palette @param {PlotData} data @param {number[]} range */
  constructor(pen, palette, data, range) {
    this.pen = pen;
    this.palette = palette;
    this.ink = palette.ink;
    this.data = data;
    this.range = range;
    this.left = PLOT_MARGIN.left;
    this.right = pen.width - PLOT_MARGIN.right;
    this.isNarrow = pen.width < NARROW_CHART;
    this.bands = data.run.faults.filter(({ from, to }) => to >= range[0] && from <= range[1]).map((fault) => {
      const x = Math.max(this.left, this.x(fault.from));
      return { fault, x, width: Math.max(2, Math.min(this.right, this.x(fault.to)) - x) };
    });
  }

  /** @param {number} time */
  x(time) {
    const [from, to] = this.range;
    return this.left + ((time - from) / (to - from)) * (this.right - this.left);
  }

  /** @param {number} x */
  timeAt(x) {
    const [from, to] = this.range;
    return from + Math.max(0, Math.min(1, (x - this.left) / (this.right - this.left))) * (to - from);
  }

  /** @param {number} height @param {number | undefined} selected an event @param {number} cursor */
  draw(height, selected, cursor) {
    const { pen, data } = this;
    pen.rects([0, 0, pen.width, pen.height], { fill: this.ink.back });
    let y = this.drawFaultBars();
    const room = height - y;
    const advance = (/** @type {number} */ share) => {
      this.top = Math.round(y) + PLOT_MARGIN.top + (this.isNarrow ? LEGEND_HEIGHT : 0);
      y += room * share;
      this.bottom = Math.round(y) - PLOT_MARGIN.bottom;
      if (cursor >= this.range[0] && cursor <= this.range[1]) pen.segments([this.x(cursor), this.top, this.x(cursor), this.bottom], { stroke: this.ink.text, alpha: 0.6 });
    };
    // A single operation, such as one long test command, would leave two plots empty.
    const hasOperations = data.run.operations.length > 1;
    /**
     * The share of the height, whether the plot is drawn, and how.
     * @type {[number, boolean, () => void][]}
     */
    const plots = [
      [0.44, hasOperations, () => this.drawLatency(selected)],
      [0.3, hasOperations, () => this.drawRates("Throughput: operations per second", data.completions)],
      [0.26, true, () => this.drawRates("Network: messages per second", data.messages)],
      // A queue can grow without bound on a link that no client needs.
      [0.26, Boolean(data.run.violation?.performance) && data.delays.times.length > 0, () => this.drawDelays()],
    ];
    const drawn = plots.filter(([, isDrawn]) => isDrawn);
    for (const [share, , draw] of drawn) {
      advance(share / drawn.reduce((sum, [other]) => sum + other, 0));
      draw();
    }
    return this;
  }

  /** Names the faults above the plots. Returns the height that this takes. */
  drawFaultBars() {
    const { pen, ink, bands } = this;
    if (bands.length === 0) return 0;
    const free = Array.from({ length: FAULT_LINES }, () => -Infinity);
    pen.text(this.left - 6, 4 + FAULT_HEIGHT / 2, "faults", { fill: ink.muted, align: "right" });
    // The last line has no labels: it takes the faults that fit nowhere else.
    for (const { fault, x, width } of bands) {
      const line = free.findIndex((until, i) => until <= x || i === FAULT_LINES - 1);
      const room = line === FAULT_LINES - 1 ? 0 : Math.min(pen.width - x - 4, Math.max(width, 110));
      const label = [fault.what, fault.what.split(" (")[0], fault.kind].find((text) => pen.measure(text, FAULT_FONT) < room) ?? "";
      const y = 4 + line * FAULT_HEIGHT;
      pen.rects([x, y, width, FAULT_HEIGHT - 2], { fill: this.palette.fault(fault.kind), alpha: 0.4 });
      if (label) pen.text(x + 4, y + FAULT_HEIGHT / 2 - 1, label, { fill: ink.text, size: FAULT_FONT });
      free[line] = x + Math.max(width, pen.measure(label, FAULT_FONT) + 8);
    }
    return 4 + free.filter(Number.isFinite).length * FAULT_HEIGHT;
  }

  /** Draws a plot's title, shading, axes and violation. @param {string} title @param {[y: number, label: string][]} ticks */
  drawFrame(title, ticks) {
    const { pen, ink, left, right, top, bottom, range: [from, to] } = this;
    pen.text(left, top - 12 - (this.isNarrow ? LEGEND_HEIGHT : 0), title, { fill: ink.text, bold: true });
    /** One path for each colour, so that many overlapping faults do not hide the data. @type {Bundles<string>} */
    const shades = new Bundles();
    for (const { fault, x, width } of this.bands) shades.add(this.palette.fault(fault.kind), x, top, width, bottom - top);
    for (const [fill, boxes] of shades) pen.rects(boxes, { fill, alpha: 0.15 });
    for (const [y, label] of ticks) {
      pen.segments([left, Math.round(y) + 0.5, right, Math.round(y) + 0.5], { stroke: ink.line });
      pen.text(left - 6, y, label, { fill: ink.muted, align: "right" });
    }
    const step = roundStep((to - from) / Math.max(2, (right - left) / 90));
    for (let time = Math.ceil(from / step) * step; time <= to; time += step) {
      const [x, label] = [Math.round(this.x(time)) + 0.5, clock(time, step)];
      pen.segments([x, top, x, bottom + 4], { stroke: ink.line, alpha: 0.6 });
      pen.text(Math.min(x, pen.width - pen.measure(label, 11) / 2 - 2), bottom + 12, label, { fill: ink.muted, align: "center" });
    }
    // A bound is missed by the whole run, and not at one time.
    const { violation } = this.data.run;
    const violated = violation && !violation.performance?.missesBound ? violation.t : -1;
    if (violated < from || violated > to) return;
    const x = this.x(violated);
    pen.segments([x, top, x, bottom], { stroke: ink.danger, width: 1.5 });
    // Only the first plot has the label.
    if (top > pen.height / 3) return;
    const fits = x + 60 < right;
    pen.text(fits ? x + 5 : x - 5, top + 8, "violation", { fill: ink.danger, size: 10, align: fits ? "left" : "right" });
  }

  /** @param {readonly string[]} names @param {(name: string, x: number, y: number) => void} drawSample */
  drawLegend(names, drawSample) {
    const { pen } = this;
    const widths = names.map((name) => pen.measure(name, 11) + 32);
    let x = this.isNarrow ? this.left : widths.reduce((rest, width) => rest - width, this.right + 10);
    names.forEach((name, i) => {
      drawSample(name, x + 9, this.top - 12);
      pen.text(x + 22, this.top - 12, name, { fill: this.ink.muted });
      x += widths[i];
    });
  }

  /**
   * Draws the frame of a plot of durations, and returns where a duration lies in it.
   * The scale covers all of them, so panning does not change it. Zero is drawn on the axis.
   * @param {string} title @param {number[]} spans
   */
  drawLogFrame(title, spans) {
    const { top, bottom } = this;
    const powers = spans.filter((span) => span > 0).map(Math.log10);
    const low = Math.floor(powers.reduce((a, b) => Math.min(a, b), powers[0] ?? 6));
    const high = Math.floor(powers.reduce((a, b) => Math.max(a, b), low)) + 1;
    const yOf = (/** @type {number} */ power) => bottom - (Math.max(0, power - low) / (high - low)) * (bottom - top);
    const stride = Math.ceil((14 * (high - low)) / (bottom - top));
    const ticks = Array.from({ length: high - low + 1 }, (_, i) => low + i).filter((_, i) => i % stride === 0);
    this.drawFrame(title, ticks.map((power) => [yOf(power), clock(10 ** power, 10 ** power)]));
    return (/** @type {number} */ span) => Math.round(yOf(Math.log10(span)));
  }

  drawDelays() {
    const { range: [from, to], data: { delays: { times, spans } } } = this;
    const yOf = this.drawLogFrame("Delay of messages, by time of delivery", spans);
    const points = times.flatMap((time, i) => (time >= from && time <= to ? [{ x: Math.round(this.x(time)), y: yOf(spans[i]), isLong: spans[i] >= LONG_DELAY }] : []));
    this.drawPoints("delivered", this.thinned(points.filter(({ isLong }) => !isLong)));
    const long = points.filter(({ isLong }) => isLong);
    if (long.length === 0) return;
    this.drawPoints("1 s or more", this.thinned(long));
    this.drawLegend(["1 s or more"], (name, x, y) => this.drawPoints(name, [x, y]));
  }

  /** One mark is enough for each square of two pixels. @param {{x: number, y: number}[]} points */
  thinned(points) {
    return [...new Map(points.map(({ x, y }) => [(y >> 1) * this.pen.width + (x >> 1), [x, y]])).values()].flat();
  }

  /** @param {number | undefined} selected */
  drawLatency(selected) {
    const { pen, ink, left, right, range: [from, to] } = this;
    const { samples, run } = this.data;
    const limit = run.violation?.performance?.latencyLimit ?? 0;
    const yOf = this.drawLogFrame("Latency, by time of invocation", [limit, ...samples.map(({ latency }) => latency)]);
    this.points = samples.filter(({ operation }) => operation.start >= from && operation.start <= to)
      .map((sample) => ({ sample, x: Math.round(this.x(sample.operation.start)), y: yOf(sample.latency) }));
    for (const outcome of OUTCOMES) this.drawPoints(outcome, this.thinned(this.points.filter(({ sample }) => sample.outcome === outcome)));
    if (limit > 0) {
      pen.segments([left, yOf(limit) + 0.5, right, yOf(limit) + 0.5], { stroke: ink.danger, width: 1.5, dash: [6, 3] });
      pen.text(left + 4, yOf(limit) - 8, `bound: ${duration(limit)}`, { fill: ink.danger, size: 10, bold: true });
    }
    for (const { x, y, sample: { operation } } of this.points) {
      if (operation.part === "culprit") pen.marks("ring", [x, y], 6, { stroke: ink.danger, width: 2 });
      if (operation.from === selected || operation.to === selected) pen.marks("ring", [x, y], 9, { stroke: ink.text, width: 2 });
    }
    this.drawLegend(OUTCOMES, (name, x, y) => this.drawPoints(name, [x, y]));
  }

  /** @param {string} name of a series @param {number[]} points */
  drawPoints(name, points) {
    const { shape, ink } = SERIES[name];
    this.pen.marks(shape, points, name === "ok" ? 2 : name === "delivered" ? 1 : 3.2, HOLLOW.has(shape) ? { stroke: this.ink[ink], width: 1.4 } : { fill: this.ink[ink] });
  }

  /** @param {string} title @param {Record<string, number[]>} series sorted times */
  drawRates(title, series) {
    const { pen, left, right, top, bottom, range } = this;
    const step = roundStep(((range[1] - range[0]) * RATE_WIDTH) / (right - left));
    const names = Object.keys(series).filter((name) => series[name].length > 0);
    const rates = names.map((name) => ratesOf(series[name], range, step, Math.max(1, this.data.run.end)));
    const most = Math.max(0, ...rates.flat().map(({ rate }) => rate)) || 1;
    const unit = roundStep(most / Math.max(2, Math.floor((bottom - top) / 22)));
    const units = Math.ceil(most / unit);
    const yOf = (/** @type {number} */ rate) => bottom - (rate / (units * unit)) * (bottom - top);
    this.drawFrame(`${title} (${clock(step, step)} bins)`, Array.from({ length: units + 1 }, (_, i) => [yOf(i * unit), compact(i * unit)]));
    const style = (/** @type {string} */ name) => ({ stroke: this.ink[SERIES[name].ink], dash: SERIES[name].dash, width: 1.6 });
    names.forEach((name, i) => {
      pen.polyline(rates[i].flatMap(({ start, stop, rate }) => [Math.max(left, this.x(start)), yOf(rate), Math.min(right, this.x(stop)), yOf(rate)]), style(name));
    });
    this.drawLegend(names, (name, x, y) => pen.segments([x - 9, y, x + 9, y], style(name)));
  }

  /** The operation nearest to a position, and the faults at its time. @param {number} x @param {number} y */
  pick(x, y) {
    let nearest = PICK_REACH;
    let sample;
    for (const point of this.points) {
      const distance = Math.hypot(point.x - x, point.y - y);
      if (distance < nearest) [nearest, sample] = [distance, point.sample];
    }
    return { sample, faults: this.bands.filter((band) => x >= band.x - 1 && x <= band.x + band.width + 1).map(({ fault }) => fault) };
  }
}

const { format: compact } = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
