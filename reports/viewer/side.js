"use strict";
// Story, properties and filters beside the lanes.

/** What each tab is drawn from. @type {Record<SideTab, Key[]>} */
const SOURCES = {
  story: ["runs", "cursor", "selected", "main"],
  event: ["runs", "selected", "hops", "request"],
  state: ["runs", "selected", "cursor", "lane", "pins"],
  filters: ["runs", "hiddenKinds", "hiddenLabels", "hiddenLanes", "routine", "connection"],
};

class Side extends Pane {
  showTab = bindTabs(this.app, "side");
  panel = one("#side-panel");
  /** The tab that the panel shows. @type {SideTab} */
  drawn = "story";
  /**
   * What each tab looked like when it was last shown. Elements are named by their `data-key`.
   * @type {Map<SideTab, {top: number, open: Set<unknown>, focused: unknown}>}
   */
  memory = new Map();

  update() {
    const { app, panel } = this;
    const { side, selected } = app.view;
    const draw = { story: drawStory, event: drawEvent, state: drawState, filters: drawFilters }[side];
    if (!app.touched("side", ...SOURCES[side])) return;
    this.showTab();
    panel.setAttribute("aria-labelledby", `tab-${side}`);
    const hasFocus = panel.contains(document.activeElement);
    this.memory.set(this.drawn, {
      top: panel.scrollTop, open: new Set([...every("details[open] > [data-key]", panel)].map((summary) => summary.dataset.key)),
      focused: hasFocus ? document.activeElement?.getAttribute("data-key") : null,
    });
    this.drawn = side;
    panel.replaceChildren(...draw(app).filter((node) => node !== null));
    const { top = 0, open, focused } = this.memory.get(side) ?? {};
    const named = [...every("[data-key]", panel)];
    for (const element of named) if (open?.has(element.dataset.key)) element.parentElement?.setAttribute("open", "");
    if (hasFocus) (named.find((element) => element.dataset.key === focused) ?? panel).focus({ preventScroll: true });
    panel.scrollTop = side !== "story" && app.touched("side", "selected") ? 0 : top;
    if (side !== "story") return;
    const links = every(`[data-link="${selected?.join(".")}"]`, panel);
    for (const link of links) link.ariaCurrent = "true";
    if (app.touched("selected")) [...links].find((link) => link.checkVisibility())?.scrollIntoView({ block: "nearest" });
  }
}

/** @param {App} app @returns {(Node | null)[]} */
function drawStory(app) {
  const { run, count } = app.traces[app.active];
  const { violation } = run;
  const { diverges, tool } = app.header;
  const events = run.events && run.events > count ? `${grouped(run.events)} events (${grouped(count)} recorded; the others had no effect)` : `${grouped(count)} events`;
  return [
    diverges ? section("Divergence", h("div", { class: "why" }, ...diverges.why.map((line) => h("p", {}, line)),
      act("Go to the first difference", "d"))) : null,
    ...(violation
      ? drawFailure(app, violation)
      : [section("Result", h("p", {}, run.verdict === "pass" ? "No checked property was violated." : "No violation was found, but the check was inconclusive."))]),
    run.summary?.length || run.timeline?.length ? (violation && !violation.performance ? folded : section)("This run", drawSummary(app, run)) : null,
    run.bugDoc ? folded("Planted bug", h("p", {}, run.bugDoc)) : null,
    drawProperties(run.properties, app.view.main === "cause" ? Infinity : app.view.cursor - app.shifts[app.active]),
    section("Trace",
      aside(`${events} in ${clock(run.end, run.end / 1000)} of simulated time. Digest `, h("code", {}, run.digest), `, written by Shaketable ${tool}.`),
      run.truncated > 0 ? aside(`To keep this file small, the details of ${grouped(run.truncated)} events were omitted. Replay the run to see them.`) : null),
  ];
}

/**
 * The measurements of a missed bound or an overload, or else the causal slice, if there is one.
 * @param {App} app @param {Violation} violation
 */
function drawFailure(app, violation) {
  const trace = app.traces[app.active];
  const { cause } = trace.run;
  const { performance, property, message, story } = violation;
  if (performance && !(cause && app.view.main === "cause")) {
    return [
      h("section", { class: "summary" }, h("h2", { class: "anomaly" }, performance.missesBound ? "Missed bound" : "Overload"), h("p", { class: "message" }, message),
        h("ul", { class: "findings" }, ...[...story, ...(cause?.advice ? [cause.advice] : [])].map((line) => h("li", {}, line)))),
      performance.isPlotted ? drawSlowest(app, samplesOf(trace)) : null,
    ];
  }
  const isRepeated = cause && (trace.isProgram || /^(invariant|linearizability)\//.test(property));
  return [...(cause ? drawCause(app, cause, violation) : []), (isRepeated ? folded : section)("Counterexample", ...drawViolation(app, violation))];
}

/** The figures precede the timeline, which can be long. @param {App} app @param {RunHeader} run */
function drawSummary(app, { summary = [], timeline = [] }) {
  const entries = timeline.map(({ event, text }, i) => (event === null ? h("span", {}, text) : eventLink(app, [app.active, event], `timeline-${i}`, text)));
  return h("dl", { class: "facts tall figures" }, ...summary.map(([label, lines]) => fact(label, ...lines.map((line) => h("span", {}, line)))),
    entries.length > 0 ? fact("timeline", ...entries) : null);
}

/** A section that is collapsed at first. @param {string} title @param {(Node | string | null)[]} children */
function folded(title, ...children) {
  return h("details", { class: "folded" }, h("summary", { "data-key": `folded-${title}` }, title), ...children);
}

/** The checker's own report. @param {App} app @param {Violation} violation */
function drawViolation(app, { property, message, story, against }) {
  // The story of a program's property is its output, whose layout matters.
  const isOutput = app.traces[app.active].isProgram || ["assertion", "log", "command"].includes(property.split("/")[0]);
  return [
    h("p", { class: "message" }, message), h("ol", { class: isOutput ? "story output" : "story" }, ...story.map((line) => h("li", {}, line))),
    against.length > 0 ? h("p", {}, "Conflicts with: ", ...against.flatMap((event, i) => [i > 0 ? " and " : "", eventLink(app, [app.active, event], `against-${i}`)])) : null,
    act("Go to the violation", "v", "bad"),
  ];
}

/** If a property is violated, the others are collapsed. @param {Property[]} properties @param {number} time */
function drawProperties(properties, time) {
  if (properties.length === 0) return null;
  const list = (/** @type {Property[]} */ some) => h("ul", { class: "lights" }, ...some.map((property) => light(property, time)));
  const [violated, others] = [true, false].map((wanted) => properties.filter(({ broken }) => (broken !== null) === wanted));
  const title = time === Infinity ? "Properties" : "Properties at the cursor";
  if (violated.length === 0 || others.length === 0) return section(title, list(properties));
  const held = others.filter(({ checked }) => checked).length;
  return section(title, list(violated), folded(`Other properties: ${held} passed, ${others.length - held} not tested`, list(others)));
}

/** @param {Property} property @param {number} time */
function light({ name, doc, checked, broken }, time) {
  // What is broken has been looked at, whatever else was not.
  const state = broken !== null ? (time >= broken ? "violated" : "holds so far") : checked ? "holds" : "not tested";
  return h("li", {}, h("details", { class: "light", "data-state": state, title: doc },
    h("summary", { "data-key": `property-${name}` }, h("span", { class: "lamp", "aria-hidden": "true" }, state === "not tested" ? "–" : state === "violated" ? "✗" : "✓"), name, h("span", { class: "light-state" }, state)),
    h("p", {}, doc, broken === null ? "" : ` Violated at ${exactly(broken)}.`)));
}

const MOST_CHIPS = 60;

/** @param {App} app @returns {(Node | null)[]} */
function drawFilters(app) {
  const { hiddenKinds, hiddenLabels, hiddenLanes, routine } = app.view;
  const traces = app.runs.map((run) => app.traces[run]);
  /** How often each is used, the most frequent first. @param {"kind" | "label"} column @param {"kinds" | "labels"} names @returns {[string, number][]} */
  const counted = (column, names) => {
    /** @type {Record<string, number>} */
    const counts = {};
    for (const trace of traces) {
      const uses = new Uint32Array(trace.run[names].length);
      for (const index of trace[column]) if (index >= 0) uses[index]++;
      uses.forEach((n, i) => (counts[trace.run[names][i]] = (counts[trace.run[names][i]] ?? 0) + n));
    }
    return Object.entries(counts).filter(([, n]) => n > 0).sort((a, b) => b[1] - a[1]).slice(0, MOST_CHIPS);
  };
  const heartbeats = traces.reduce((sum, trace) => sum + trace.flags.reduce((n, flags) => n + (flags & ROUTINE), 0), 0);
  const lanes = new Set(traces.flatMap((trace) => trace.run.lanes.map((lane) => lane.name)));
  return [
    section("Routine", chip(traces[0].isProgram ? "Idle wake-ups and empty ACKs" : "Heartbeats and other routine events", heartbeats, routine, () => app.change({ routine: !routine }))),
    hasRequests(traces) ? section("Connection", connectionChooser(app)) : null,
    chips(app, "Event types", "hiddenKinds", counted("kind", "kinds")),
    chips(app, "Labels", "hiddenLabels", counted("label", "labels")),
    chips(app, "Lanes", "hiddenLanes", [...lanes].map((name) => [name, null])),
    hiddenKinds.length + hiddenLabels.length + hiddenLanes.length + app.view.connection.length > 0 ? h("p", { class: "spaced" }, act("Show all", "a")) : null,
    aside("Messages to a hidden lane are drawn as dashed stubs."),
  ];
}

/** @param {App} app @param {string} title @param {FilterKey} key @param {[string, number | null][]} names */
function chips(app, title, key, names) {
  return section(title, chipGroup(app, title, key, names));
}

/** Adds a name to a list, or removes it. @param {string[]} names @param {string} name */
function toggled(names, name) {
  return names.includes(name) ? names.filter((other) => other !== name) : [...names, name];
}

/** @param {App} app @param {string} title @param {FilterKey} key @param {[string, number | null][]} names */
function chipGroup(app, title, key, names) {
  const hidden = app.view[key];
  const all = names.map(([name]) => name);
  const shown = all.filter((name) => !hidden.includes(name));
  const option = (/** @type {string} */ name) => h("option", { value: name, selected: shown.length === 1 && shown[0] === name }, `Only ${key === "hiddenKinds" ? kindName(name) : name}`);
  const choose = h("select", {
    "aria-label": `${title} to show`, "data-key": `only-${key}`,
    onchange: () => app.change({ [key]: choose.value === "" ? [] : all.filter((name) => name !== choose.value) }),
  }, shown.length === all.length || shown.length === 1 ? null : h("option", { disabled: true, selected: true }, `${shown.length} of ${all.length}`), h("option", { value: "" }, "All"), ...all.map(option));
  // Of two names, one click leaves the other.
  return h("div", { class: "chips", role: "group", "aria-label": title }, all.length > 2 ? choose : null,
    ...names.map(([name, count]) => chip(name, count, !hidden.includes(name), () => app.change({ [key]: toggled(hidden, name) }), key)));
}

/**
 * @param {string} name
 * @param {number | null} count
 * @param {boolean} on
 * @param {() => void} toggle
 * @param {string} group
 */
function chip(name, count, on, toggle, group = "routine") {
  return h("button", { type: "button", class: "chip", "aria-pressed": String(on), "data-key": `${group}-${name}`, onclick: toggle },
    h("span", { "aria-hidden": "true", class: "tick" }, on ? "✓" : ""), group === "hiddenKinds" ? kindName(name) : name, count === null ? null : h("span", { class: "number" }, grouped(count)));
}
