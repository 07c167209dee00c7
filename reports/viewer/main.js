"use strict";
// Puts the page together, and saves pictures of it.

const NAMES_WIDTH = 90;
const TITLE_HEIGHT = 22;
const FIGURE_WIDTH = 900;

/** @param {App} app @param {Blob} blob @param {string} ending */
function offer(app, blob, ending) {
  const { protocol, seed, digest } = app.traces[app.active].run;
  const href = URL.createObjectURL(blob);
  h("a", { href, download: `shaketable-${protocol}-seed-${seed}-${digest?.slice(0, 8) ?? "unfinished"}`.replace(/[^\w.-]+/g, "-") + ending }).click();
  setTimeout(() => URL.revokeObjectURL(href), 10_000);
  announce("The file was saved.");
}

/**
 * Draws the window as a picture of its own: as wide as on the screen, with names and a title.
 * @param {App} app @param {(width: number, height: number) => Pen["context"]} surface
 */
function drawPicture(app, surface) {
  const width = Math.max(600, one("#overview").clientWidth + NAMES_WIDTH);
  const scene = compose(app, layRows(app, 0), NAMES_WIDTH, width);
  const height = scene.frame.height + TITLE_HEIGHT;
  const pen = new Pen(surface(width, height), width, height);
  const { scenario, seed } = app.traces[app.active].run;
  const title = `${scenario}, seed ${seed}: ${windowWords(app.view)}`;
  drawScene(pen, scene);
  pen.text(8, height - TITLE_HEIGHT / 2, title, { fill: scene.ink.muted });
  return { width, height, title };
}

/** @param {Plots} plots @param {(width: number, height: number) => Pen["context"]} surface */
function drawPlotsPicture(plots, surface) {
  const { app, size: [width, plotted], range: [from, to] } = plots;
  const height = plotted + TITLE_HEIGHT;
  const pen = new Pen(surface(width, height), width, height);
  const { scenario, seed } = app.traces[app.active].run;
  const title = `${scenario}, seed ${seed}: ${windowWords({ from, to })}`;
  plots.draw(pen, plotted);
  pen.text(8, height - TITLE_HEIGHT / 2, title, { fill: app.palette.ink.muted });
  return { width, height, title };
}

/** The picture of the open tab, or else the timeline. @param {App} app @param {Plots} plots @param {ClusterView} cluster @returns {(surface: NewSurface) => Picture} */
function openPicture(app, plots, cluster) {
  const { main } = app.view;
  const cause = app.traces[explainedRun(app)]?.run.cause;
  if (main === "cause" && cause?.figure) return (surface) => drawFigure(app.palette, cause, FIGURE_WIDTH, surface);
  if (main === "cluster" && app.traces[app.active].cluster) return (surface) => cluster.draw(app.active, surface);
  return (surface) => (main === "plots" ? drawPlotsPicture(plots, surface) : drawPicture(app, surface));
}

/** @param {App} app @param {(surface: NewSurface) => Picture} draw */
function exportSvg(app, draw) {
  const svg = svgSurface();
  const { width, height, title } = draw(() => svg);
  const head = `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">`;
  offer(app, new Blob([`${head}<title>${escapeXml(title)}</title>\n${svg.parts.join("\n")}\n</svg>\n`], { type: "image/svg+xml" }), ".svg");
}

/** @param {App} app @param {(surface: NewSurface) => Picture} draw */
function exportPng(app, draw) {
  const canvas = h("canvas");
  draw((width, height) => contextOf(canvas, width, height, 2));
  canvas.toBlob((blob) => blob && offer(app, blob, ".png"), "image/png");
}

/** @param {App} app */
function assemble(app) {
  one("#page").hidden = false;
  const header = new Header(app, one("#top")).start();
  const log = new LogView(app, one("#log")).start();
  const requests = new RequestsView(app, one("#requests")).start();
  const searcher = () => (app.view.main === "log" ? log : app.view.main === "requests" ? requests : cluster.soughtKey === undefined ? matches : cluster);
  const toolbar = new Toolbar(app, one("#toolbar"), searcher).start();
  new Overview(app, one("#overview")).start();
  new CauseView(app, one("#cause")).start();
  const cluster = new ClusterView(app, one("#cluster")).start();
  new Stage(app, one("#stage")).start();
  new EventTable(app, one("#table")).start();
  const plots = new Plots(app, one("#plots")).start();
  new Scrubber(app, one("#scrub")).start();
  new Legend(app, one("#legend"));
  new Side(app, one("#side"));
  // It reads what the other panes have drawn.
  const matches = new Matches(app, one("#page")).start();
  listenToKeys(keyActs(app, toolbar, header, plots, log, cluster));
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => app.refresh());
  app.refresh();
}

async function start() {
  const [waiting, failure] = [one("#waiting"), one("#failure")];
  waiting.hidden = false;
  try {
    const { header, traces } = await readPage(one("#data").textContent ?? "");
    assemble(new App(header, traces));
    performance.mark("drawn");
  } catch (error) {
    one("#page").hidden = true;
    failure.hidden = false;
    failure.textContent = `This run cannot be displayed. ${error instanceof Error ? error.message : error}`;
  }
  waiting.hidden = true;
}

void start();
