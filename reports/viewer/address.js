"use strict";
// What is looked at, as the address after `#`: a link restores it, and going back undoes a selection.

/**
 * What a page shows at first: the violation with what led to it, or else the eventful part of the
 * run.
 * @param {Trace[]} traces @param {number[]} shifts
 * @returns {ViewState}
 */
function initialState(traces, shifts) {
  const violated = Math.max(0, traces.findIndex((trace) => trace.run.violation));
  const [from, to, cursor] = openingWindow(traces[violated]).map((time) => time + shifts[violated]);
  return {
    runs: traces.length > 1 ? "both" : "0", from, to, cursor, selected: null, lane: null,
    hiddenKinds: [], hiddenLabels: [], hiddenLanes: bystanders(traces[violated].run), routine: false,
    theme: "auto", main: traces.length === 1 ? openingTab(traces[0].run) : "lanes", side: "story", hops: null, pins: [], followed: [], query: "",
    hiddenLogs: [], logOptions: [], logExclude: "", logLine: null, hiddenOperations: [], plotFrom: null, plotTo: null,
    connection: "", requestOptions: [], request: null,
  };
}

/** @param {RunHeader} run @returns {MainTab} */
function openingTab({ violation, cause }) {
  return violation?.performance?.isPlotted ? "plots" : cause ? "cause" : "lanes";
}

/** How many clients may be shown that have nothing to do with the violation. */
const BYSTANDERS = 3;

/**
 * The clients that the violation is not about, if it is about some: many of them would cover what happens between the nodes.
 * @param {RunHeader} run @returns {string[]}
 */
function bystanders({ lanes, operations }) {
  const told = new Set(operations.filter(({ part }) => part !== null).map(({ lane }) => lane));
  const others = lanes.filter(({ kind }, lane) => kind === "client" && !told.has(lane)).map(({ name }) => name);
  return told.size > 0 && others.length > BYSTANDERS ? others : [];
}

/**
 * The end of a run, or a little after its last fault, election or operation if most of it only
 * checks the recovery.
 * @param {Trace} trace
 */
function eventfulEnd(trace) {
  const { end, operations, faults, timeline = [] } = trace.run;
  const heal = trace.kind.lastIndexOf(trace.run.kinds.indexOf("heal"));
  if (heal < 0) return end;
  const times = [
    ...faults.map(({ from }) => from),
    ...timeline.flatMap(({ event }) => (event === null || event === heal ? [] : [trace.time[event]])),
    ...operations.filter(({ from }) => from < heal).map((operation) => (operation.outcome === "ok" ? operation.end : operation.start)),
  ];
  const last = times.reduce((a, b) => Math.max(a, b), 0);
  return operations.length > 0 && last > 0 && last < end / 2 ? Math.ceil(last * 1.2) : end;
}

const OPENING_EVENTS = 1200;

/** How many events are shown of a story that names no operations. */
const TELLING_EVENTS = 200;

/** @param {Trace} trace @returns {number[]} the window, and the cursor */
function openingWindow(trace) {
  const { violation, end, faults } = trace.run;
  // A measurement describes the whole run, so its last events are no more to blame than others.
  if (violation && !violation.performance) return [...violationWindow(trace), violation.t];
  const to = Math.max(1, violation ? end : eventfulEnd(trace));
  return [0, to, faults.find(({ from }) => from > 0)?.from ?? to];
}

/**
 * From the first operation of the story, or what the violation goes against, to a little after the violation, but no more than so many events.
 * @param {Trace} trace @returns {[from: number, to: number]}
 */
function violationWindow(trace) {
  const { operations } = trace.run;
  const violation = /** @type {Violation} */ (trace.run.violation);
  const last = trace.indexAt(violation.t);
  const first = trace.time[Math.max(0, last - OPENING_EVENTS)] ?? 0;
  const told = [...operations.filter(({ part }) => part !== null).map(({ start }) => start), ...violation.against.map((event) => trace.time[event])];
  let from = Math.max(first, told.length > 0 ? Math.min(...told) : (trace.time[Math.max(0, last - TELLING_EVENTS)] ?? 0));
  // A story of a moment still wants some surroundings.
  from = Math.min(from, trace.time[Math.max(0, last - 80)] ?? 0);
  const span = Math.max(violation.t - from, 1000);
  return [Math.max(0, Math.floor(from - span * 0.08)), Math.ceil(violation.t + span * 0.12)];
}

const [TEXT, NUMBER, FLAG, LIST] = /** @type {Codec[]} */ ([
  { write: String, read: (text) => text },
  { write: (value) => (value === null ? "" : String(value)), read: (text) => (/^-?\d{1,16}$/.test(text) ? Number(text) : undefined) },
  { write: (value) => (value ? "1" : ""), read: (text) => text === "1" },
  {
    write: (value) => value.map(encodeURIComponent).join(","),
    read(text) {
      try {
        return text === "" ? [] : text.split(",").map(decodeURIComponent);
      } catch {
        // Somebody spoilt the address.
        return undefined;
      }
    },
  },
]);

/** @param {...string} known @returns {Codec} */
const oneOf = (...known) => ({ write: String, read: (text) => known.find((word) => word === text) });

/** @param {(trace: Trace) => number} size @returns {Codec} */
const refTo = (size) => ({
  write: (value) => value?.join(".") ?? "",
  read(text, traces) {
    const [, run, index] = (/^([01])\.(\d+)$/.exec(text) ?? []).map(Number);
    return run < traces.length && index < size(traces[run]) ? [run, index] : undefined;
  },
});

/** @type {[name: string, key: keyof ViewState, codec: Codec][]} */
const ADDRESS = [
  ["runs", "runs", oneOf("0", "1", "both")], ["from", "from", NUMBER], ["to", "to", NUMBER], ["c", "cursor", NUMBER],
  ["s", "selected", refTo((trace) => trace.count)], ["lane", "lane", refTo((trace) => trace.run.lanes.length)],
  ["kinds", "hiddenKinds", LIST], ["labels", "hiddenLabels", LIST], ["lanes", "hiddenLanes", LIST], ["routine", "routine", FLAG],
  ["theme", "theme", oneOf("auto", "light", "dark")], ["main", "main", oneOf("cause", "cluster", "lanes", "table", "requests", "log", "plots")],
  ["side", "side", oneOf("story", "event", "state", "filters")], ["k", "hops", NUMBER], ["pins", "pins", LIST], ["keys", "followed", LIST], ["q", "query", TEXT],
  ["logs", "hiddenLogs", LIST], ["log", "logOptions", LIST], ["exclude", "logExclude", TEXT], ["line", "logLine", NUMBER],
  ["operations", "hiddenOperations", LIST], ["plot-from", "plotFrom", NUMBER], ["plot-to", "plotTo", NUMBER],
  ["connection", "connection", TEXT], ["requests", "requestOptions", LIST], ["request", "request", NUMBER],
];

/** Only what differs from the initial state is written, so that links stay short. @param {ViewState} state @param {ViewState} initial */
function writeAddress(state, initial) {
  const params = new URLSearchParams();
  for (const [name, key, { write }] of ADDRESS) if (write(state[key]) !== write(initial[key])) params.set(name, write(state[key]));
  return params.toString();
}

/**
 * Reads an address, which may have been written by anyone: what makes no sense for these runs is left as it was at first.
 * @param {string} hash @param {ViewState} initial @param {Trace[]} traces
 * @returns {ViewState}
 */
function readAddress(hash, initial, traces) {
  const params = new URLSearchParams(hash.replace(/^#/, ""));
  /** @type {any} */
  const state = { ...initial };
  for (const [name, key, { read }] of ADDRESS) {
    const text = params.get(name);
    if (text !== null) state[key] = read(text, traces) ?? initial[key];
  }
  if (state.from >= state.to) [state.from, state.to] = [initial.from, initial.to];
  if (traces.length < 2) state.runs = "0";
  if (state.main === "cause" && !traces.some((trace) => trace.run.cause)) state.main = "lanes";
  if (state.main === "cluster" && !hasCluster(traces)) state.main = "lanes";
  if (state.main === "log" && !hasLog(traces)) state.main = "lanes";
  if (state.main === "requests" && !hasRequests(traces)) state.main = "lanes";
  if (!traces.some(({ traffic }) => traffic.passing(state.connection).includes(true))) state.connection = "";
  if (state.hops !== null) state.hops = Math.min(SLICE_HOPS, Math.max(1, state.hops));
  return state;
}
