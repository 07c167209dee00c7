"use strict";
// The Requests tab, and the parts of the side panel that show requests.

const REQUEST_COLUMNS = ["time", "connection", "request", "response", "latency", "outcome"];
/** The list of connections has at most this many for each route. The Event tab can select any. */
const MOST_CONNECTIONS = 100;
const MOST_REQUESTS = 12;

class RequestsView extends VirtualGrid {
  rowId = "request-row";
  /** @type {Exchange[]} */
  rows = [];
  /** The indexes of the requests that the Cause tab names. @type {number[]} */
  suspects = [];

  start() {
    this.listen(REQUEST_COLUMNS);
    one("#tab-requests").hidden = !hasRequests(this.app.traces);
    return this;
  }

  get length() {
    return this.rows.length;
  }

  get trace() {
    return this.app.traces[this.app.active];
  }

  update() {
    const { app, place } = this;
    place.hidden = app.view.main !== "requests";
    if (place.hidden) return;
    const refilters = app.touched("main", "runs", "lane", "query", "connection", "requestOptions");
    if (refilters) this.filter();
    if (!refilters && !app.touched("cursor", "request")) this.fill();
    else {
      const chosen = this.rows.findIndex(({ index }) => index === app.view.request);
      this.go(chosen >= 0 ? chosen : lowerBound(this.rows.map(({ start }) => start), app.now(app.active) + 1) - 1);
    }
  }

  filter() {
    const { app, place, trace: { traffic, run } } = this;
    this.rows = traffic.select(app.view);
    this.suspects = run.cause?.requests?.map(({ index }) => index) ?? [];
    this.resize();
    const longest = traffic.connections.reduce((most, { client, server }) => Math.max(most, client.length + server.length), 0);
    this.grid.style.setProperty("--route", `${8 * Math.max(8, Math.min(longest, 40)) + 44}px`);
    const all = traffic.select({ ...app.view, requestOptions: [] });
    const options = Object.entries(REQUEST_OPTIONS).map(([option, name]) =>
      chip(name, all.filter(REQUEST_TESTS[/** @type {keyof typeof REQUEST_OPTIONS} */ (option)]).length, app.view.requestOptions.includes(option),
        () => app.change({ requestOptions: toggled(app.view.requestOptions, option) }), "requestOptions"));
    replaceKeepingFocus(one(".choices", place), connectionChooser(app), h("div", { class: "chips", role: "group", "aria-label": "Show only" }, ...options));
    one(".count", place).textContent = `${grouped(this.rows.length)} of ${grouped(traffic.exchanges.length)}${ofRun(app)}`;
    one(".problem", place).textContent = traffic.omitted > 0 ? `The first ${grouped(traffic.omitted)} requests were omitted.`
      : traffic.exchanges.length === 0 ? "No request was decoded. The Table tab has a preview of each packet." : "";
  }

  /** @param {number} at */
  row(at) {
    const { trace } = this;
    const { index, connection, request, response, outcome, start, latency } = this.rows[at];
    const { client, server, name, protocol } = trace.traffic.connections[connection];
    const cells = [seconds(trace.time[start]), `${client} → ${server}`, request ?? "", response ?? "", latency === null ? "" : duration(latency), outcome];
    const titles = [null, `${name}, ${protocol}`, request, response];
    return h("div", { "aria-selected": String(index === this.app.view.request), class: this.suspects.includes(index) ? "suspect" : null, "data-outcome": ANSWERED.has(outcome) ? outcome : "unanswered" },
      ...cells.map((words, i) => h("div", { role: "gridcell", class: "td", "data-column": REQUEST_COLUMNS[i], title: titles[i] }, words)));
  }

  /** @param {number} at */
  choose(at) {
    selectRequest(this.app, this.app.active, this.rows[at]);
  }

  /** Selects the next or the previous row, which all match the search. @param {number} step */
  hit(step) {
    // The query may have changed since the last frame.
    this.app.draw();
    if (this.length === 0) announce("No matches.");
    else this.choose((this.at + step + this.length) % this.length);
  }
}

/** @param {App} app @param {number} run @param {Exchange} exchange @param {Partial<ViewState>} more */
function selectRequest(app, run, { start, index }, more = {}) {
  app.select([run, start], { request: index, ...more });
}

/** The filter of the Requests, Timeline and Table tabs: all connections, those of a route, or one. @param {App} app */
function connectionChooser(app) {
  const chosen = app.view.connection;
  /** @type {Map<string, {names: Set<string>, protocols: Set<string>}>} */
  const routes = new Map();
  for (const { route, name, protocol } of app.runs.flatMap((run) => app.traces[run].traffic.connections)) {
    const group = routes.get(route) ?? { names: new Set(), protocols: new Set() };
    routes.set(route, group);
    group.protocols.add(protocol);
    if (group.names.size < MOST_CONNECTIONS || name === chosen) group.names.add(name);
  }
  const option = (/** @type {string} */ value, words = value) => h("option", { value, selected: value === chosen }, words);
  const groups = [...routes].map(([route, { names, protocols }]) =>
    h("optgroup", { label: `${route} (${[...protocols].filter((protocol) => protocol !== "TCP").join(", ") || "TCP"})` }, option(route, `all of ${route}`), ...[...names].map((name) => option(name))));
  const select = h("select", { class: "connections", "aria-label": "Connection", "data-key": "connection", onchange: () => app.change({ connection: select.value }) }, option("", "All connections"), ...groups);
  return select;
}

/** The requests of the selected event, each with links to its stages. @param {App} app @param {Ref} selected */
function drawRequestsAt(app, [run, event]) {
  const { traffic, time } = app.traces[run];
  const chosen = (/** @type {Exchange} */ { index }) => Number(index === app.view.request);
  const exchanges = traffic.exchangesAt(event).sort((a, b) => chosen(b) - chosen(a));
  const filter = (/** @type {number} */ connection, /** @type {string} */ key) => {
    const { name, protocol } = traffic.connections[connection];
    return h("button", { type: "button", class: "link", "data-key": key, title: "Show only this connection", onclick: () => app.change({ connection: name }, true) }, `${name} (${protocol})`);
  };
  const draw = (/** @type {Exchange} */ { index, connection, request, response, outcome, start, received, responded, answered, ended, latency }) => {
    const stages = /** @type {[string, number][]} */ ([["request sent", request === null ? -1 : start], ["request delivered", received], ["response sent", responded], ["response delivered", answered], ["cut short", answered < 0 ? ended : -1]]);
    return h("dl", { class: "facts tall exchange" },
      request === null ? null : fact("request", h("code", {}, request)), response === null ? null : fact("response", h("code", {}, response)),
      fact("outcome", outcome + (latency === null ? "" : ` after ${duration(latency)}`)), fact("route", filter(connection, `connection-of-${index}`)),
      fact("stages", ...stages.filter(([, at]) => at >= 0).sort((a, b) => a[1] - b[1]).map(([name, at]) => eventLink(app, [run, at], `${name}-${index}`, `${seconds(time[at])} ${name}`))));
  };
  if (exchanges.length > 0) return section("Requests", ...exchanges.slice(0, MOST_REQUESTS).map(draw), exchanges.length > MOST_REQUESTS ? aside("The Requests tab has the others.") : null);
  const connections = [...new Set(traffic.connectionsOf(event))];
  return connections.length === 0 ? null : section("Connections", ...connections.map((connection) => h("p", {}, filter(connection, `connection-${connection}`))));
}

/** The requests that a program waits for, or is serving, at the cursor. @param {App} app @param {number} run @param {number} lane */
function drawOpenRequests(app, run, lane) {
  const { traffic, time, run: { lanes, down } } = app.traces[run];
  const [name, now] = [lanes[lane].name, app.view.cursor - app.shifts[run]];
  const stop = down.findLast((span) => span.lane === lane && span.from <= now && now < span.to);
  const open = traffic.openAt(name, app.now(run));
  const item = (/** @type {Exchange} */ exchange) => {
    const { client, server } = traffic.connections[exchange.connection];
    return h("li", {}, h("span", { class: "stamp" }, `${client === name ? `to ${server}` : `from ${client}`}, for ${duration(now - time[exchange.start])}`),
      h("button", { type: "button", class: "link", "data-key": `open-${exchange.index}`, onclick: () => selectRequest(app, run, exchange, { side: "event" }) }, exchange.request));
  };
  return section("Requests in progress", stop ? h("p", {}, `${name} is ${stop.why === "crash" ? "down" : "paused"} since ${seconds(stop.from)}.`) : null,
    open.length === 0 ? aside(`${name} waits for no response, and owes none.`) : h("ol", { class: "slice log" }, ...open.slice(0, MOST_REQUESTS).map(item)),
    open.length > MOST_REQUESTS ? aside(`${grouped(open.length - MOST_REQUESTS)} more are in the Requests tab.`) : null);
}

/** The requests that most likely explain the violation. Each links to its row in the Requests tab. @param {App} app @param {SuspectRequest[]} suspects */
function drawSuspects(app, suspects) {
  const run = app.active;
  const show = (/** @type {number} */ index) => selectRequest(app, run, app.traces[run].traffic.exchanges[index], { main: "requests", connection: "", requestOptions: [], query: "" });
  const item = (/** @type {SuspectRequest} */ { index, title, route, time, text, why }) => h("li", {},
    h("p", {}, h("b", {}, title), ` ${route} at ${time}`),
    h("button", { type: "button", class: "link", "data-key": `suspect-${index}`, title: text, onclick: () => show(index) }, text), h("p", {}, why));
  return suspects.length === 0 ? null : section("Suspect requests", h("ol", { class: "suspects" }, ...suspects.map(item)));
}
