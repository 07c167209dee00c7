"use strict";
// The figure of a violation: frames of the disputed data. `reports/text/src/cause/figure.rs` decides its contents.

const CELL_HEIGHT = 20;
const ROW_HEIGHT = 23;
const LINE_HEIGHT = 15;
const PADDING = 12;
const MIN_FRAME_WIDTH = 190;

/** The width of a text, estimated alike for the page and for a saved file. @param {string} text @param {number} size */
const textWidth = (text, size = 11) => text.length * size * 0.62;

/** @param {string} text @param {number} length */
const shortened = (text, length) => (text.length > length ? `${text.slice(0, length - 1)}…` : text);

/** @param {string} text @param {number} width @param {number} size @returns {string[]} */
function wrappedText(text, width, size = 11) {
  const room = Math.max(8, Math.floor(width / (size * 0.53)));
  const lines = [""];
  for (const word of text.split(/\s+/).map((long) => shortened(long, room))) {
    const last = lines.length - 1;
    if (lines[last] === "") lines[last] = word;
    else if (lines[last].length + 1 + word.length <= room) lines[last] += ` ${word}`;
    else lines.push(word);
  }
  return lines;
}

/** Borders repeat what the colours and the fill say. @param {Pen} pen @param {Palette} palette @param {number[]} box @param {FigureCell} cell */
function drawCell(pen, { ink, lanes }, box, { text, colour, isCommitted, isUnsynced, isChanged }) {
  const [x, y, width, height] = box;
  const tint = colour === null ? ink.muted : lanes[colour % lanes.length];
  if (!isUnsynced) pen.rects(box, { fill: tint, alpha: 0.24 });
  pen.rects(box, { stroke: isCommitted ? ink.text : tint, width: isCommitted ? 2 : 1, dash: isUnsynced ? [3, 2] : [] });
  pen.text(x + width / 2, y + Math.min(height, CELL_HEIGHT) / 2, text, { fill: ink.text, bold: isChanged, align: "center" });
}

/** Explains the borders of cells. @param {Pen} pen @param {Palette} palette @param {number} x @param {number} y @param {boolean} isInspected */
function drawCellKey(pen, palette, x, y, isInspected) {
  const doubt = isInspected ? "" : "perhaps ";
  const plain = { text: "", colour: 7, isCommitted: false, isUnsynced: false, isChanged: false };
  /** @type {[string, FigureCell][]} */
  const samples = [[`${doubt}synced`, plain], [`${doubt}unsynced`, { ...plain, isUnsynced: true }], ["committed", { ...plain, isCommitted: true }], ["in a snapshot", { ...plain, text: "▪", colour: null }]];
  for (const [words, cell] of samples) {
    drawCell(pen, palette, [x, y - 6, 16, 12], cell);
    pen.text(x + 21, y, words, { fill: palette.ink.muted });
    x += textWidth(words) + 36;
  }
}

/** @param {Palette} palette @param {string} status */
function statusInk({ ink, roles }, status) {
  return status === "down" || status === "faulty" ? ink.danger : (roles.get(status)?.stroke ?? ink.muted);
}

/** @param {Figure} figure @param {number} width */
function layOutFigure(figure, width) {
  const rows = figure.frames.flatMap((frame) => frame.rows);
  const widest = (/** @type {string[]} */ texts) => Math.max(...texts.map((text) => textWidth(text)));
  const names = widest([figure.axis, ...figure.nodes]) + 10;
  const columns = figure.columns.map(({ text }, i) => Math.max(26, widest([text, ...rows.map((row) => row.cells[i]?.text ?? "")]) + 12));
  const states = widest([figure.epochName ?? "", ...rows.map((row) => stateText(figure, row))]) + 8;
  const needed = Math.max(MIN_FRAME_WIDTH, names + columns.reduce((sum, column) => sum + column + 2, 0) + states + PADDING);
  const bands = Math.ceil(figure.frames.length / Math.max(1, Math.floor((width - PADDING) / needed)));
  const perBand = Math.ceil(figure.frames.length / bands);
  const frameWidth = Math.max(needed, Math.min(2 * needed, (width - PADDING) / perBand));
  const sentences = figure.frames.map((frame) => wrappedText(frame.sentence, frameWidth - 2 * PADDING));
  const grid = 2 * LINE_HEIGHT + 6 + figure.nodes.length * ROW_HEIGHT;
  const frameHeight = grid + Math.max(...sentences.map((lines) => lines.length)) * LINE_HEIGHT + PADDING;
  const whole = Math.max(width, perBand * frameWidth + PADDING);
  const entries = figure.legend.map(([symbol, meaning]) => `${symbol} = ${meaning}`);
  if (figure.omittedNodes > 0) entries.push(`${grouped(figure.omittedNodes)} more nodes are in the Cluster tab`);
  const [title, legend] = [figure.title, entries.join("  ·  ")].map((text) => (text === "" ? [] : wrappedText(text, whole - 2 * PADDING, 12)));
  const top = PADDING + title.length * LINE_HEIGHT + (title.length > 0 ? 6 : 0);
  const boxes = figure.frames.map((_, i) => [PADDING + (i % perBand) * frameWidth, top + Math.floor(i / perBand) * frameHeight, frameWidth, frameHeight]);
  const bottom = top + bands * frameHeight;
  return { names, columns, sentences, grid, title, legend, boxes, bottom, width: Math.floor(whole), height: bottom + (legend.length + 1) * LINE_HEIGHT + 6 };
}

/** @param {Figure} figure @param {FigureRow} row */
function stateText({ epochName }, { epoch, status }) {
  return `${epochName === null ? "" : epoch} ${status}`.trim();
}

/**
 * A frame can end with an event that has no row, such as a further copy. The last row before it
 * then stands for it.
 * @param {Cause} cause @param {number} event
 */
function rowOfFrame({ rows }, event) {
  return (rows.findLast((row) => row.event === event || (row.event < event && row.step !== null)) ?? rows[0])?.event ?? event;
}

/**
 * @param {Palette} palette
 * @param {Cause} cause one with a figure
 * @param {number} width
 * @param {NewSurface} surface
 * @returns {Picture}
 */
function drawFigure(palette, cause, width, surface) {
  const figure = /** @type {Figure} */ (cause.figure);
  const layout = layOutFigure(figure, width);
  const pen = new Pen(surface(layout.width, layout.height), layout.width, layout.height);
  const { ink } = palette;
  pen.rects([0, 0, layout.width, layout.height], { fill: ink.back });
  layout.title.forEach((line, i) => pen.text(PADDING, PADDING + (i + 0.5) * LINE_HEIGHT, line, { fill: ink.text, size: 12, bold: true }));
  figure.frames.forEach((frame, index) => {
    const [left, top] = layout.boxes[index];
    const [heads, first] = [top + 1.5 * LINE_HEIGHT + 2, top + 2 * LINE_HEIGHT + 4];
    const middle = (/** @type {number} */ row) => first + row * ROW_HEIGHT + CELL_HEIGHT / 2;
    pen.text(left, top + LINE_HEIGHT / 2, `at ${frame.time}`, { fill: index === figure.frames.length - 1 ? ink.danger : ink.text, bold: true });
    pen.text(left, heads, figure.axis, { fill: ink.muted });
    figure.nodes.forEach((name, row) => pen.text(left, middle(row), name, { fill: frame.rows[row].status === "down" ? ink.muted : ink.text }));
    let x = left + layout.names;
    figure.columns.forEach(({ text, isSubject }, column) => {
      const cellWidth = layout.columns[column];
      pen.text(x + cellWidth / 2, heads, text, { fill: isSubject ? ink.danger : ink.muted, bold: isSubject, align: "center" });
      frame.rows.forEach(({ cells: { [column]: cell } }, row) => cell && drawCell(pen, palette, [x, first + row * ROW_HEIGHT, cellWidth, CELL_HEIGHT], cell));
      x += cellWidth + 2;
    });
    pen.text(x + 6, heads, figure.epochName ?? "", { fill: ink.muted });
    frame.rows.forEach((row, i) => pen.text(x + 6, middle(i), stateText(figure, row), { fill: statusInk(palette, row.status), bold: row.status === "leader" }));
    layout.sentences[index].forEach((line, i) => pen.text(left, top + layout.grid + (i + 0.5) * LINE_HEIGHT, line, { fill: ink.text }));
  });
  layout.legend.forEach((line, i) => pen.text(PADDING, layout.bottom + i * LINE_HEIGHT, line, { fill: ink.text }));
  drawCellKey(pen, palette, PADDING, layout.bottom + layout.legend.length * LINE_HEIGHT + 4, figure.isInspected);
  const title = [figure.title, ...figure.frames.map((frame) => frame.sentence)].join(" ").trim();
  return { width: layout.width, height: layout.height, title, areas: layout.boxes.map((box, i) => ({ box, event: rowOfFrame(cause, figure.frames[i].event), text: "Select this step" })) };
}

/** Returns a picture as an element. A click on one of its areas selects the area's event, or follows its key. @param {App} app @param {number} run @param {(surface: NewSurface) => Picture} draw */
function pictureElement(app, run, draw) {
  const svg = svgSurface();
  const { width, height, title, areas = [] } = draw(() => svg);
  const element = h("div", { class: "picture", role: "img", "aria-label": title });
  element.innerHTML = `<svg width="${width}" height="${height}" aria-hidden="true">${svg.parts.join("")}</svg>`;
  /** @param {MouseEvent} mouse */
  const areaAt = ({ clientX, clientY }) => {
    const { left, top } = one("svg", element).getBoundingClientRect();
    return areas.find(({ box: [x, y, w, height] }) => clientX - left >= x && clientX - left < x + w && clientY - top >= y && clientY - top < y + height);
  };
  element.onmousemove = (mouse) => {
    element.title = areaAt(mouse)?.text ?? "";
    element.style.cursor = element.title === "" ? "" : "pointer";
  };
  element.onclick = (mouse) => {
    const area = areaAt(mouse);
    if (area && "key" in area) app.change({ followed: toggled(app.view.followed, area.key) }, true);
    else if (area) app.select([run, area.event]);
  };
  return element;
}
