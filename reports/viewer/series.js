"use strict";
// The numbers behind the plots: latencies, percentiles and rates.

/** `pending` operations had not ended when the run did. */
const OUTCOMES = /** @type {const} */ (["ok", "failed", "unknown", "pending"]);

/** The operations in the order of their invocation. A test command is named after its file. @param {Trace} trace @returns {Sample[]} */
function samplesOf({ run }) {
  return run.operations.map((operation) => ({
    operation,
    type: /^(run )?[^ ({]*/.exec(operation.asked)?.[0] || "operation",
    outcome: operation.to === null ? "pending" : operation.outcome,
    latency: operation.end - operation.start,
  }));
}

/**
 * Omits the operations of the start-up, as the figures of a run do. It ends with the first success,
 * or an earlier fault.
 * @param {RunHeader} run @param {Sample[]} samples
 */
function afterStartup({ operations, faults }, samples) {
  const fault = faults.find(({ from }) => from > 0)?.from ?? Infinity;
  const success = operations.reduce((first, { outcome, end }) => (outcome === "ok" ? Math.min(first, end) : first), Infinity);
  return samples.filter(({ operation: { start, end } }) => (success < fault ? start >= success : end > fault || fault === Infinity));
}

/** Groups samples by type, the most frequent first. @param {Sample[]} samples */
function samplesByType(samples) {
  /** @type {Map<string, Sample[]>} */
  const groups = new Map(samples.map(({ type }) => [type, []]));
  for (const sample of samples) groups.get(sample.type)?.push(sample);
  return [...groups].sort((a, b) => b[1].length - a[1].length);
}

/** The successful operations at some percentiles of latency, by nearest rank. @param {Sample[]} samples @param {number[]} percents @returns {(Sample | undefined)[]} */
function percentiles(samples, percents) {
  const sorted = samples.filter(({ outcome }) => outcome === "ok").sort((a, b) => a.latency - b.latency);
  return percents.map((percent) => sorted[Math.ceil((percent * sorted.length) / 100) - 1]);
}

/** Rounds up to 1, 2 or 5 times a power of ten. @param {number} value */
function roundStep(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 5].find((factor) => factor * power >= value) ?? 10);
}

/**
 * Occurrences per second in intervals of `step` that cover a range. The last interval of a run absorbs the remainder, which
 * on its own would be a spike or a dip.
 * @param {number[]} times sorted @param {number[]} range @param {number} step @param {number} end of the run
 */
function ratesOf(times, [from, to], step, end) {
  const last = Math.max(0, Math.floor(end / step) - 1);
  const rates = [];
  for (let i = Math.min(last, Math.floor(from / step)); i <= last && i * step < to; i++) {
    const [start, stop] = [i * step, i === last ? end : (i + 1) * step];
    const count = lowerBound(times, i === last ? Infinity : stop) - lowerBound(times, start);
    rates.push({ start, stop, rate: (count * 1e9) / (stop - start) });
  }
  return rates;
}

/** The sorted times at which operations began, and at which they ended, by outcome. @param {Sample[]} samples */
function completionTimes(samples) {
  const times = (/** @type {string} */ wanted) => samples.filter(({ outcome }) => outcome === wanted).map(({ operation }) => operation.end).sort((a, b) => a - b);
  return { invoked: samples.map(({ operation }) => operation.start), ok: times("ok"), failed: times("failed"), unknown: times("unknown") };
}

/** The sorted times at which messages were delivered or lost. @param {Trace} trace */
function messageTimes(trace) {
  const delivered = [];
  const lost = Array.from(trace.lostEvent, (event) => trace.time[event]);
  for (let event = 0; event < trace.count; event++) {
    const kind = trace.kindOf(event);
    if (kind === "dropped") lost.push(trace.time[event]);
    else if (kind === "message" || kind === "request" || (kind === "answer" && trace.hasLine(event))) delivered.push(trace.time[event]);
  }
  return { delivered, lost: lost.sort((a, b) => a - b) };
}

/**
 * The delays of messages, as far as their causes are their senders.
 * @param {Trace} trace @returns {Delays}
 */
function messageDelays(trace) {
  const { time, cause, flags } = trace;
  const events = [...time.keys()].filter((event) => trace.kindOf(event) === "message" && trace.hasLine(event) && !(flags[event] & HELD));
  return { times: events.map((event) => time[event]), spans: events.map((event) => time[event] - time[cause[event]]) };
}
