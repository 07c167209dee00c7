"use strict";
// The Cluster tab: all nodes at the cursor, with their roles, cut links, logs, keys and ring.

const NO_SHAPE = -1;
const MAX_SHAPES = 6;
const MAX_ARCS = 12;
const RING_SIZE = 266;
const ARCS_WIDTH = 26;
/** The number of places around the ring for the names of keys. */
const LABEL_SLOTS = 16;
/** The height of a line of a cell's value. */
const VALUE_HEIGHT = 11;

class ClusterView extends Pane {
  start() {
    one("#tab-cluster").hidden = !hasCluster(this.app.traces);
    one("#follow-hint").hidden = !this.app.traces.some(({ cluster }) => cluster?.keys.size);
    new ResizeObserver(() => requestAnimationFrame(() => this.paint())).observe(this.place);
    return this;
  }

  update() {
    this.place.hidden = this.app.view.main !== "cluster";
    const { app } = this;
    const stop = (/** @type {string} */ key) => h("button", { type: "button", class: "chip", title: "Stop following this key", onclick: () => app.change({ followed: toggled(app.view.followed, key) }, true) }, `${key} ✕`);
    if (app.touched("followed")) one("#followed").replaceChildren(...app.view.followed.map(stop));
    if (app.touched("main", "cursor", "selected", "runs", "theme", "followed", "query")) this.paint();
  }

  /** The query, if this tab is open and has such a key. */
  get soughtKey() {
    const { view, traces, active } = this.app;
    return view.main === "cluster" && traces[active].cluster?.keysNamed([view.query.trim()]).length ? view.query.trim() : undefined;
  }

  /** Follows the key that the query names, and selects its next change. @param {number} step */
  hit(step) {
    this.app.change({ followed: [...new Set([...this.app.view.followed, this.app.view.query.trim()])] });
    this.step(step);
  }

  paint() {
    const { app, place } = this;
    if (place.hidden) return;
    const pictures = app.runs.filter((run) => app.traces[run].cluster).map((run) => pictureElement(app, run, (surface) => this.draw(run, surface)));
    one(".pictures", place).replaceChildren(...pictures);
  }

  /** @param {number} run @param {NewSurface} surface */
  draw(run, surface) {
    return drawCluster(new ClusterMoment(this.app, run), Math.max(600, this.place.clientWidth - 18), surface);
  }

  /** Selects the next or the previous event that changes the followed keys, or else the cluster. @param {number} step */
  step(step) {
    const { app } = this;
    const { cluster } = app.traces[app.active];
    const changes = cluster?.changesOf(cluster.keysNamed(app.view.followed)) ?? [];
    const event = changes[beside(changes, app.now(app.active), step)];
    if (event === undefined) announce("No more changes.");
    else app.select([app.active, event], { main: "cluster" });
  }
}

/** The cluster of a run at the cursor. */
class ClusterMoment {
  /** @param {App} app @param {number} run */
  constructor(app, run) {
    const trace = app.traces[run];
    this.trace = trace;
    this.palette = app.palette;
    this.states = app.states[run];
    this.event = app.now(run);
    this.name = app.traces.length > 1 ? trace.run.name : "The cluster";
    this.data = /** @type {ClusterData} */ (trace.cluster).moveTo(this.event);
    this.time = app.view.cursor - app.shifts[run];
    this.lanes = trace.run.lanes.flatMap(({ kind }, lane) => (kind === "node" ? [lane] : []));
    this.disks = new Map(this.lanes.map((lane) => [lane, this.data.durability(lane, this.event)]));
    this.faults = trace.run.faults.filter(({ event, to, isFinal }) => event <= this.event && (to > this.time || isFinal));
    this.followed = [...new Set([...app.view.followed, app.view.query.trim()])];
    /** For each lane, those that its messages do not reach. @type {Set<number>[]} */
    this.cuts = trace.run.lanes.map(() => new Set());
    for (const { links } of this.faults) links?.forEach((from, i) => i % 2 === 0 && this.cuts[from].add(links[i + 1]));
    this.ring = this.data.rings[Math.max(-1, ...this.lanes.map((lane) => this.data.nodes[lane]?.ring ?? -1))];
  }

  /** @param {number} lane */
  status(lane) {
    return stoppedAt(this.trace.run, lane, this.time) ?? this.states.value(lane, "role", this.event);
  }

  /** The nodes that a node cannot reach, in words. @param {number} lane */
  cutText(lane) {
    const names = [...this.cuts[lane]].sort((a, b) => a - b).map((to) => this.trace.run.lanes[to].name);
    return names.length > 4 ? `${names.length} nodes` : names.join(" ");
  }

  /** The indexes or keys that fit, around the latest change. Followed keys come first. @param {number} name @param {number} count */
  positions(name, count) {
    const { isLog, recent } = this.data.shapes.get(name) ?? { isLog: false, recent: new Set() };
    if (!isLog) {
      const byName = (/** @type {number} */ a, /** @type {number} */ b) => this.data.word(a).localeCompare(this.data.word(b), "en", { numeric: true });
      const followed = this.data.keysNamed(this.followed, name).slice(-count);
      const others = [...recent].reverse().filter((key) => !followed.includes(key)).slice(0, count - followed.length);
      return { shown: [...followed, ...others.sort(byName)], total: new Set([...recent, ...followed]).size, followed: followed.length };
    }
    const total = Math.max(0, ...this.lanes.map((lane) => this.data.nodes[lane]?.shapes.get(name)?.last ?? 0));
    const last = Math.min(total, Math.max(count, ([...recent][0] ?? total) + Math.floor(count / 2)));
    return { shown: Array.from({ length: Math.min(count, last) }, (_, i) => Math.max(1, last - count + 1) + i), total, followed: 0 };
  }
}

/** Returns `down` or `paused` if a node does not run. @param {RunHeader} run @param {number} lane @param {number} time */
function stoppedAt(run, lane, time) {
  const stop = run.down.findLast((down) => down.lane === lane && down.from <= time && (down.to > time || down.isFinal));
  return stop && (stop.why === "crash" ? "down" : "paused");
}

/** The columns before the cells. One without values is left out. @param {ClusterMoment} moment @param {number} name */
function nodeColumns(moment, name) {
  const { data, trace, states, event, lanes, palette: { ink } } = moment;
  const bound = (/** @type {"commit" | "last"} */ key) => (/** @type {number} */ lane) => String(data.nodes[lane]?.shapes.get(name)?.[key] ?? "");
  const ringOf = (/** @type {number} */ lane) => data.rings[data.nodes[lane]?.ring ?? -1];
  const isLog = data.shapes.get(name)?.isLog;
  // With several logs, a node reports the role and the epoch of only one.
  const isSingle = [...data.shapes.values()].filter((shape) => shape.isLog).length <= 1;
  const status = (/** @type {number} */ lane) => (isSingle ? moment.status(lane) : (stoppedAt(trace.run, lane, moment.time) ?? ""));
  /** @type {[heading: string, text: (lane: number) => string, fill?: (lane: number) => string][]} */
  const columns = [
    ["node", (lane) => trace.run.lanes[lane].name, (lane) => (moment.ring ? moment.palette.lanes[lane % LANE_COLOURS] : ink.text)],
    ["role", status, (lane) => statusInk(moment.palette, status(lane))],
    [trace.run.epochName ?? "epoch", (lane) => (moment.ring || !isSingle ? "" : states.value(lane, "epoch", event))],
    ["ring", (lane) => ringOf(lane)?.version ?? "", (lane) => (ringOf(lane) === moment.ring ? ink.text : ink.danger)],
    ["cut to", (lane) => moment.cutText(lane), () => ink.danger],
    ["commit", isLog ? bound("commit") : () => ""],
    ["last", isLog ? bound("last") : () => ""],
  ];
  return columns.map(([heading, text, fill = () => ink.text]) => ({ heading, texts: lanes.map(text), fills: lanes.map(fill) }))
    .filter(({ texts }) => texts.some((text) => text !== ""))
    .map((column) => ({ ...column, width: Math.max(column.heading === "role" ? 56 : 0, ...[column.heading, ...column.texts].map((text) => textWidth(text))) + 10 }));
}

/** @param {ClusterMoment} moment @param {number} name @param {number} width */
function layOutShape(moment, name, width) {
  const { data, lanes } = moment;
  const columns = nodeColumns(moment, name);
  const left = PADDING + ARCS_WIDTH + columns.reduce((sum, column) => sum + column.width, 0);
  const cellAt = (/** @type {number} */ lane, /** @type {number} */ position) => data.nodes[lane]?.shapes.get(name)?.cells.get(position);
  const isLog = data.shapes.get(name)?.isLog ?? false;
  const sample = moment.positions(name, 8).shown;
  const hasVersions = !isLog || sample.some((position) => lanes.some((lane) => (cellAt(lane, position)?.version ?? -1) >= 0));
  const cellWidth = hasVersions ? (isLog ? 96 : 76) : Math.max(26, textWidth(String(sample.at(-1) ?? 0), 10) + 6);
  // The entries of a log are whole commands.
  const valueLines = hasVersions ? (isLog ? 2 : 1) : 0;
  const rowHeight = ROW_HEIGHT + valueLines * VALUE_HEIGHT + Math.sign(valueLines);
  const { shown, total, followed } = moment.positions(name, Math.max(1, Math.floor((width - left - PADDING) / (cellWidth + 2))));
  return { name, isLog, columns, left, cellWidth, rowHeight, valueLines, shown, total, followed, height: 2 * LINE_HEIGHT + 4 + lanes.length * rowHeight + PADDING };
}

/** @param {Pen} pen @param {ClusterMoment} moment @param {ReturnType<typeof layOutShape>} layout @param {number} top @returns {Area[]} */
function drawShape(pen, moment, { name, isLog, columns, left, cellWidth, rowHeight, valueLines, shown, total, followed }, top) {
  const { data, lanes, palette } = moment;
  const { ink } = palette;
  const [heads, first] = [top + 1.5 * LINE_HEIGHT, top + 2 * LINE_HEIGHT + 4];
  const middle = (/** @type {number} */ row) => first + row * rowHeight + (rowHeight - 3) / 2;
  const part = isLog ? `${grouped(shown[0])} to ${grouped(shown[shown.length - 1])} of ${grouped(total)}`
    : `${followed > 0 ? `${followed} followed, and ` : ""}the ${shown.length - followed} of ${grouped(total)} that changed last`;
  if (name !== NO_SHAPE) pen.text(left, top + LINE_HEIGHT / 2, data.word(name) + (shown.length < total ? `: ${part}` : ""), { fill: ink.muted });
  columns.reduce((x, { heading, texts, fills, width }) => {
    pen.text(x, heads, heading, { fill: ink.muted });
    texts.forEach((text, row) => pen.text(x, middle(row), text, { fill: fills[row], bold: heading === "node" || text === "leader" }));
    return x + width;
  }, PADDING + ARCS_WIDTH);
  drawCutLinks(pen, moment, middle);
  /** @type {Area[]} */
  const areas = [];
  shown.forEach((position, column) => {
    const x = left + column * (cellWidth + 2);
    pen.text(x + cellWidth / 2, heads, isLog ? String(position) : shortened(data.word(position), 12), { fill: column < followed ? ink.accent : ink.muted, bold: column < followed, size: 10, align: "center" });
    if (!isLog) areas.push({ box: [x, heads - LINE_HEIGHT / 2, cellWidth, LINE_HEIGHT], key: data.word(position), text: column < followed ? "Stop following this key" : "Follow this key" });
    lanes.forEach((lane, row) => {
      const [node, box] = [data.nodes[lane], [x, first + row * rowHeight, cellWidth, rowHeight - 3]];
      const shape = node?.shapes.get(name);
      const cell = shape?.cells.get(position);
      if (isLog && shape && position < shape.first) drawCell(pen, palette, box, { text: "▪", colour: null, isCommitted: false, isUnsynced: false, isChanged: false });
      if (!isLog && isReplica(moment, lane, position)) pen.marks("disc", [x + 6, box[1] + box[3] - 6], 2.5, { fill: ink.text });
      if (!cell || !shape) return;
      const [label, value, letters] = [cell.version < 0 ? String(cell.epoch) : data.word(cell.version), data.word(cell.value), Math.floor(cellWidth / 6.2)];
      const isCommitted = cell.isDecided || (isLog && position <= shape.commit);
      const isUnsynced = moment.disks.get(lane)?.isUnsynced(name, position, cell) ?? false;
      drawCell(pen, palette, box, { text: shortened(label, letters) + (cell.isProposed ? "?" : ""), colour: cell.epoch, isCommitted, isUnsynced, isChanged: cell.since === moment.event });
      valueText(value, letters, valueLines).forEach((line, i) => pen.text(x + cellWidth / 2, box[1] + CELL_HEIGHT + 3 + i * VALUE_HEIGHT, line, { fill: ink.text, size: 9, align: "center" }));
      areas.push({ box, event: cell.since, text: `${label}: ${value}${cell.isProposed ? " (proposed)" : ""}` });
    });
  });
  return areas;
}

/** A value on at most two lines, broken between words. @param {string} value @param {number} letters for each line @param {number} lines */
function valueText(value, letters, lines) {
  const gap = lines > 1 && value.length > letters ? value.lastIndexOf(" ", letters) : -1;
  return (gap > 0 ? [value.slice(0, gap), value.slice(gap + 1)] : [value]).slice(0, lines).map((line) => shortened(line, letters));
}

/** Whether a node's own ring assigns a key to it. @param {ClusterMoment} moment @param {number} lane @param {number} key */
function isReplica({ data, trace }, lane, key) {
  const placement = data.rings[data.nodes[lane]?.ring ?? -1]?.keys.find(([placed]) => placed === key);
  return placement?.[2].split(" ").includes(trace.run.lanes[lane].name) ?? false;
}

/** Joins the rows of nodes whose link is cut. @param {Pen} pen @param {ClusterMoment} moment @param {(row: number) => number} middle */
function drawCutLinks(pen, { lanes, cuts, palette }, middle) {
  const pairs = lanes.flatMap((a, i) => lanes.flatMap((b, k) => (i < k && (cuts[a].has(b) || cuts[b].has(a)) ? [[i, k]] : [])));
  for (const [i, k] of pairs.length > MAX_ARCS ? [] : pairs) {
    const [edge, reach] = [PADDING + ARCS_WIDTH - 4, Math.min(ARCS_WIDTH, 4 + 6 * (k - i))];
    const [x, y] = [edge - reach, (middle(i) + middle(k)) / 2];
    pen.polyline([edge, middle(i), x, y, edge, middle(k)], { stroke: palette.ink.danger, dash: [3, 2] });
    pen.marks("cross", [x, y], 2.5, { stroke: palette.ink.danger, width: 1.4 });
  }
}

/** Draws the latest ring: each arc in the colour of the node that owns it, and the keys. @param {Pen} pen @param {ClusterMoment} moment @param {number[]} keys @param {number} left @param {number} top */
function drawRing(pen, { ring, data, trace, palette, followed }, keys, left, top) {
  const [radius, centre] = [RING_SIZE / 2 - 50, [left + RING_SIZE / 2, top + RING_SIZE / 2]];
  /** @param {number} position @param {number} distance */
  const point = (position, distance = radius) => [centre[0] + distance * Math.sin((position / 32768) * Math.PI), centre[1] - distance * Math.cos((position / 32768) * Math.PI)];
  pen.marks("ring", centre, radius, { stroke: palette.ink.line });
  const tokens = ring.tokens ?? [];
  tokens.forEach(([position, name], i) => {
    const from = i === 0 ? tokens[tokens.length - 1][0] - 65536 : tokens[i - 1][0];
    const steps = Math.ceil((position - from) / 600);
    const arc = Array.from({ length: steps + 1 }, (_, k) => point(from + ((position - from) * k) / steps));
    const stroke = palette.lanes[trace.run.lanes.findIndex((lane) => lane.name === name) % LANE_COLOURS] ?? palette.ink.muted;
    if (steps > 0) pen.polyline(arc.flat(), { stroke, width: 9 });
    const [x, y] = point(position, radius - 18);
    if (tokens.length <= 16) pen.text(x, y, name, { fill: stroke, size: 10, align: "center" });
  });
  // Each name takes the nearest free place around the ring, in the order of the columns.
  const free = new Set(Array.from({ length: LABEL_SLOTS }, (_, slot) => (slot * 65536) / LABEL_SLOTS));
  for (const [key, position] of keys.flatMap((shown) => ring.keys.filter(([placed]) => placed === shown)).slice(0, LABEL_SLOTS)) {
    const distance = (/** @type {number} */ slot) => Math.min(Math.abs(slot - position), 65536 - Math.abs(slot - position));
    const slot = [...free].reduce((best, other) => (distance(other) < distance(best) ? other : best));
    free.delete(slot);
    const [[x, y], fill] = [point(slot, radius + 30), followed.includes(data.word(key)) ? palette.ink.accent : palette.ink.text];
    pen.segments([...point(position, radius + 9), ...point(slot, radius + 20)], { stroke: palette.ink.hatch });
    pen.marks("diamond", point(position, radius + 9), 3.5, { fill });
    pen.text(x, y, shortened(data.word(key), 6), { fill, size: 10, bold: fill === palette.ink.accent, align: "center" });
  }
  const lines = [`ring ${ring.version}`, ...wrappedText(shortened(ring.members, 60), 1.2 * radius, 10), ...(ring.tokens ? [] : ["(tokens omitted)"])];
  lines.forEach((line, i) => pen.text(centre[0], centre[1] + (i - (lines.length - 1) / 2) * 13, line, { fill: palette.ink.text, size: i === 0 ? 12 : 10, bold: i === 0, align: "center" }));
}

/** @param {ClusterMoment} moment @param {number} width @param {NewSurface} surface @returns {Picture} */
function drawCluster(moment, width, surface) {
  const { data, trace, palette, ring, faults } = moment;
  const names = [...data.shapes.keys()].sort((a, b) => a - b);
  // Before the first edit, the nodes and their roles are still worth showing.
  const layouts = (names.length === 0 ? [NO_SHAPE] : names.slice(0, MAX_SHAPES)).map((name) => layOutShape(moment, name, width - (ring ? RING_SIZE : 0)));
  const title = `${moment.name} at ${clock(moment.time)}`;
  const unplaced = ring ? data.keysNamed(moment.followed).filter((key) => !ring.keys.some(([placed]) => placed === key)).map((key) => data.word(key)) : [];
  const notes = [
    faults.length > 0 ? `Faults: ${faults.slice(0, 6).map(({ what }) => what).join("; ")}${faults.length > 6 ? ` and ${faults.length - 6} more` : ""}.` : "",
    names.length > MAX_SHAPES ? `${names.length - MAX_SHAPES} more logs or tables are omitted.` : "",
    ring ? "A dot marks the replicas of a key in the node's own ring." : "",
    unplaced.length > 0 ? `The trace has no replicas of ${unplaced.join(", ")} in ring ${ring.version}, because ${unplaced.length > 1 ? "they were" : "it was"} not in use.` : "",
    data.words.includes(null) ? "Values far from the end or the violation are omitted (…)." : "",
  ].filter((note) => note !== "").flatMap((note) => wrappedText(note, width - 2 * PADDING));
  const top = PADDING + LINE_HEIGHT;
  const bottom = top + Math.max(ring ? RING_SIZE : 0, layouts.reduce((sum, layout) => sum + layout.height, 0));
  const height = bottom + (notes.length + 1) * LINE_HEIGHT + PADDING;
  const pen = new Pen(surface(width, height), width, height);
  pen.rects([0, 0, width, height], { fill: palette.ink.back });
  pen.text(PADDING, PADDING + 4, title, { fill: palette.ink.text, size: 12, bold: true });
  let y = top;
  const areas = layouts.flatMap((layout) => drawShape(pen, moment, layout, (y += layout.height) - layout.height));
  if (ring) drawRing(pen, moment, layouts.flatMap(({ isLog, shown }) => (isLog ? [] : shown)), width - RING_SIZE, top);
  drawCellKey(pen, palette, PADDING, bottom + 4, [...moment.disks].every(([lane, { isKnown }]) => isKnown || !moment.data.nodes[lane]));
  notes.forEach((line, i) => pen.text(PADDING, bottom + 8 + (i + 1) * LINE_HEIGHT, line, { fill: palette.ink.muted }));
  const roles = moment.lanes.map((lane) => `${trace.run.lanes[lane].name} ${moment.status(lane)}`).join(", ");
  return { width, height, title: `${title}: ${roles}`, areas };
}
