"use strict";
// The requests of programs, their connections, and the labels of their packets. `scenarios/crates/programs/src/decoders` decodes them.

/** The outcomes of requests that got a response, or need none. */
const ANSWERED = new Set(["ok", "error", "push", "streaming", "unknown"]);
const REQUEST_OPTIONS = { unanswered: "Without a response", errors: "Errors", slow: "Slower than 250 ms" };
const SLOW_REQUEST = 250e6;

/** @param {Trace[]} traces */
const hasRequests = (traces) => traces.some(({ traffic }) => traffic.connections.length > 0);

class Traffic {
  /** @type {Connection[]} */
  connections = [];
  /** In the order in which they began. @type {Exchange[]} */
  exchanges = [];
  /** By event. @type {Map<number, string>} */
  captions = new Map();
  /** The connections whose packets an event sends or receives. @type {Map<number, number[]>} */
  packets = new Map();
  omitted = 0;

  /** @param {TrafficHeader} header @param {Record<string, Float64Array>} read @param {Float64Array} time of each event */
  static read({ connections, texts, outcomes, omitted }, read, time) {
    const traffic = new Traffic();
    traffic.omitted = omitted;
    traffic.connections = connections.map(([client, from, server, to, protocol]) =>
      ({ client, server, protocol, route: `${client} → ${server}:${to}`, name: `${client}:${from} → ${server}:${to}` }));
    summed(read.caption_event).forEach((event, i) => traffic.captions.set(event, texts[read.caption_text[i]]));
    summed(read.packet_event).forEach((event, i) => traffic.packets.set(event, [...traffic.connectionsOf(event), read.packet_connection[i]]));
    traffic.exchanges = Array.from(summed(read.start), (start, index) => {
      const [received, responded, answered, ended] = [read.received, read.responded, read.answered, read.ended].map((after) => (after[index] === 0 ? -1 : start + after[index] - 1));
      const [request, response] = [read.request, read.response].map((numbers) => texts[numbers[index] - 1] ?? null);
      if (Math.max(start, received, responded, answered, ended) >= time.length || read.connection[index] >= connections.length) throw new Error("The requests do not match the events.");
      const latency = request !== null && answered >= 0 ? time[answered] - time[start] : null;
      return { index, connection: read.connection[index], request, response, outcome: outcomes[read.outcome[index]], start, received, responded, answered, ended, latency };
    });
    return traffic;
  }

  /** @param {number} event */
  connectionsOf(event) {
    return this.packets.get(event) ?? [];
  }

  /** Whether each connection passes a filter, which is the name of a connection or of a route, or empty. @param {string} filter */
  passing(filter) {
    return this.connections.map(({ name, route }) => filter === "" || filter === name || filter === route);
  }

  /** The exchanges that an event sends, delivers or cuts short. @param {number} event */
  exchangesAt(event) {
    return this.exchanges.filter(({ start, received, responded, answered, ended }) => [start, received, responded, answered].includes(event) || (ended === event && answered < 0));
  }

  /** The requests of a client or server that are unfinished after an event. @param {string} node @param {number} event */
  openAt(node, event) {
    return this.exchanges.filter(({ connection, request, start, answered, ended }) => {
      const { client, server } = this.connections[connection];
      return request !== null && start <= event && [answered, ended].every((end) => end < 0 || end > event) && (client === node || server === node);
    });
  }

  /** The exchanges that pass the filters. Several options show the exchanges of each. @param {Pick<ViewState, "connection" | "requestOptions" | "query">} view */
  select({ connection, requestOptions, query }) {
    const [passes, pattern] = [this.passing(connection), patternOf(query)];
    const tests = Object.entries(REQUEST_TESTS).filter(([option]) => requestOptions.includes(option)).map(([, test]) => test);
    return this.exchanges.filter((exchange) => passes[exchange.connection] && (tests.length === 0 || tests.some((test) => test(exchange)))
      && (!pattern || pattern.test([exchange.request, exchange.response, exchange.outcome, this.connections[exchange.connection].name].join("\n"))));
  }
}

/** @type {Record<keyof typeof REQUEST_OPTIONS, (exchange: Exchange) => boolean>} */
const REQUEST_TESTS = {
  unanswered: ({ outcome }) => !ANSWERED.has(outcome),
  errors: ({ outcome }) => outcome === "error",
  slow: ({ latency }) => (latency ?? 0) > SLOW_REQUEST,
};
