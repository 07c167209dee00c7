"use strict";
// Where an operation waited. The cause of an event is the last thing that it waited for, so the
// chain of causes from a response back to its invocation is the operation's critical path.

/** The events that come from elsewhere, unless a busy node takes them from its inbox. */
const ARRIVALS = new Set(["message", "request"]);

class Waits {
  /** @param {Trace} trace */
  constructor(trace) {
    this.trace = trace;
    /** For each lane, the longest time that its processor is known to have needed for an event. */
    this.longestWork = trace.laneEvents.map((events) => events.reduce((longest, event) => {
      const cause = trace.cause[event];
      const isQueued = cause >= 0 && !trace.hasLine(event) && ARRIVALS.has(trace.kindOf(event));
      return isQueued ? Math.max(longest, trace.time[event] - trace.time[cause]) : longest;
    }, 0));
  }

  /** The event before another on its lane, or -1. @param {number} event */
  previous(event) {
    const events = this.trace.laneEvents[this.trace.lane[event]];
    return events[lowerBound(events, event) - 1] ?? -1;
  }

  /**
   * Names what an event has waited for since its cause.
   * @param {number} event @param {number} cause
   */
  resource(event, cause) {
    const { trace } = this;
    const [kind, node] = [trace.kindOf(event), trace.laneName(event)];
    if (trace.run.lanes[trace.lane[cause]].kind === "world") return kind === "boot" ? `restart of ${node}` : `fault at ${node}`;
    if (trace.lane[cause] !== trace.lane[event]) return "network";
    // A timer or a sync can wait in the inbox, too. It then follows the previous event closely.
    const isQueued = cause === this.previous(event) && trace.time[event] - trace.time[cause] <= this.longestWork[trace.lane[event]];
    if (isQueued || kind === "own") return `processor of ${node}`;
    return kind === "synced" ? `disk of ${node}` : kind === "timer" ? `timer ${trace.labelOf(event)} of ${node}` : node;
  }

  /**
   * The critical path to an event, back to a time. The rest of a broken chain goes to its last
   * lane.
   * @param {number} event @param {number} since @returns {Generator<Wait>}
   */
  *path(event, since) {
    const { trace } = this;
    while (trace.time[event] > since) {
      const cause = trace.cause[event];
      if (cause < 0) return yield [trace.laneName(event), trace.time[event] - since];
      const resource = this.resource(event, cause);
      // A fault has no earlier cause that the operation would have waited for.
      const isFault = trace.run.lanes[trace.lane[cause]].kind === "world";
      yield [resource, trace.time[event] - (isFault ? since : Math.max(since, trace.time[cause]))];
      if (isFault) return;
      event = cause;
    }
  }

  /**
   * Divides the latency of an operation among its waits, the longest first.
   * @param {Operation} operation @returns {Wait[]}
   */
  of({ from, to, start, end, outcome, received }) {
    const { trace } = this;
    if (!received) return outcome === "ok" && to !== null ? totals(this.path(to, start)) : [["no node took the request", end - start]];
    const [request, attempts] = [from + received[0], received[1]];
    const taken = trace.time[request];
    /** @type {Iterable<Wait>} */
    const before = attempts > 1 ? [[`before attempt ${attempts}`, taken - start]] : this.path(request, start);
    /** @type {Iterable<Wait>} */
    const after = outcome === "ok" && to !== null ? this.path(to, taken) : [[`no result from ${trace.laneName(request)}`, end - taken]];
    return totals([...before, ...after]);
  }
}

/**
 * Adds up the waits for each resource, and puts the longest first.
 * @param {Iterable<Wait>} waits @returns {Wait[]}
 */
function totals(waits) {
  /** @type {Map<string, number>} */
  const sums = new Map();
  for (const [resource, span] of waits) sums.set(resource, (sums.get(resource) ?? 0) + span);
  return [...sums].filter(([, span]) => span > 0).sort((a, b) => b[1] - a[1]);
}
