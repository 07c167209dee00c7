"use strict";
// Reads what the page carries: base64 of gzip of a header and of columns of LEB128 numbers.

const FORMAT = 1;

/** @param {string} base64 */
function bytesOfBase64(base64) {
  const text = atob(base64.trim());
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/** @param {Uint8Array<ArrayBuffer>} bytes */
async function gunzip(bytes) {
  if (typeof DecompressionStream === "undefined") throw new Error("This browser is too old: it cannot decompress gzip.");
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

/**
 * Decodes `count` unsigned numbers. They may be as large as 2^53, so that shifts, which are of 32 bits, do not do.
 * @param {Uint8Array} bytes @param {number} offset @param {number} length @param {number} count
 * @param {string} name for messages
 */
function varints(bytes, offset, length, count, name) {
  const end = offset + length;
  if (end > bytes.length) throw new Error(`Column ${name} extends past the end of the data.`);
  const numbers = new Float64Array(count);
  let at = offset;
  for (let i = 0; i < count; i++) {
    let byte = at < end ? bytes[at++] : 128;
    let value = byte & 127;
    for (let weight = 128; byte >= 128; weight *= 128) {
      if (at >= end) throw new Error(`Column ${name} ends after ${i} of ${count} numbers.`);
      byte = bytes[at++];
      value += (byte & 127) * weight;
    }
    if (value > Number.MAX_SAFE_INTEGER) throw new Error(`Column ${name} has a number that is too large.`);
    numbers[i] = value;
  }
  if (at !== end) throw new Error(`Column ${name} has ${end - at} extra bytes.`);
  return numbers;
}

/** Unpacks a JSON header and the columns that follow it. @param {string} base64 */
async function readBlock(base64) {
  let bytes;
  try {
    bytes = await gunzip(bytesOfBase64(base64));
  } catch (error) {
    throw new Error(`The data cannot be decompressed (${error instanceof Error ? error.message : error}).`, { cause: error });
  }
  const length = bytes.length < 4 ? Infinity : new DataView(bytes.buffer).getUint32(0, true);
  if (4 + length > bytes.length) throw new Error("The data is truncated in its header.");
  return { header: JSON.parse(new TextDecoder().decode(bytes.subarray(4, 4 + length))), columns: bytes.subarray(4 + length) };
}

/** @param {string} data the block of the runs; then, after commas, those of their logs, their traffic and their nodes' data, if they have any */
async function readPage(data) {
  const blocks = await Promise.all(data.split(",").map(readBlock));
  /** @type {{header: PageHeader, columns: Uint8Array}} */
  const { header, columns } = blocks[0];
  if (header.page !== FORMAT) throw new Error(`The data has format ${header.page}; this page reads format ${FORMAT}.`);
  const traces = header.runs.map((run, i) => {
    const trace = new Trace(run, readColumns(run.columns, columns), blocks[1]?.header[i]);
    /** @type {TrafficHeader | undefined} */
    const traffic = blocks[2]?.header[i];
    if (traffic) trace.traffic = Traffic.read(traffic, readColumns(traffic.columns, blocks[2].columns), trace.time);
    /** @type {DataHeader | undefined} */
    const shown = blocks[3]?.header[i];
    if (shown?.columns.event[2]) trace.cluster = new ClusterData(shown, readColumns(shown.columns, blocks[3].columns), trace);
    return trace;
  });
  return { header, traces };
}

/** @param {RunHeader["columns"]} places @param {Uint8Array} bytes @returns {Record<string, Float64Array>} */
function readColumns(places, bytes) {
  return Object.fromEntries(Object.entries(places).map(([name, [offset, size, count]]) => [name, varints(bytes, offset, size, count, name)]));
}

/**
 * The first place in `sorted[from..to]` whose value is at least `value`.
 * @param {ArrayLike<number>} sorted @param {number} value @param {number} from @param {number} to
 */
function lowerBound(sorted, value, from = 0, to = sorted.length) {
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (sorted[middle] < value) from = middle + 1;
    else to = middle;
  }
  return from;
}

/** Increases to values, in place. @template {Float64Array | number[]} T @param {T} numbers */
function summed(numbers) {
  for (let i = 1; i < numbers.length; i++) numbers[i] += numbers[i - 1];
  return numbers;
}

/** The place of what is next after a value, or before it. @param {number[]} sorted @param {number} value @param {number} step */
function beside(sorted, value, step) {
  return step > 0 ? lowerBound(sorted, value + 1) : lowerBound(sorted, value) - 1;
}

const ROUTINE = 1;
const DUPLICATE = 2;
const HELD = 4;

/** @param {number} n where 0 says none, and 1 the first */
const optional = (n) => n - 1;

/** Traces, filters and links use the keys. */
const KIND_NAMES = new Map([["ask", "invoke"], ["answer", "return"]]);

/** The displayed name of an event type. @param {string} kind */
const kindName = (kind) => KIND_NAMES.get(kind) ?? kind;

/** The displayed name of a field of a node's state. @param {RunHeader} run @param {string} field */
const fieldName = (run, field) => (field === "epoch" ? (run.epochName ?? field) : field);

/** Parses JSON. An integer that a number would round keeps its text. @param {string} json @returns {unknown} */
function parseExactly(json) {
  // A reviver makes parsing several times slower.
  if (!/\d{16}/.test(json)) return JSON.parse(json);
  return JSON.parse(json, (_, value, context) => (Number.isInteger(value) && !Number.isSafeInteger(value) ? JSON.rawJSON(context.source) : value));
}

/** Whether a parsed value is an array or an object. @param {unknown} value @returns {value is object} */
const isNested = (value) => value instanceof Object;

/** A JSON value without its quotes and braces. @param {unknown} value @param {boolean} [isOutermost] @returns {string} */
function plainText(value, isOutermost = false) {
  if (Array.isArray(value)) return `[${value.map((item) => plainText(item)).join(", ")}]`;
  if (!isNested(value)) return typeof value === "string" ? value : JSON.stringify(value ?? undefined) ?? "none";
  const fields = Object.entries(value).map(([key, field]) => `${key} ${plainText(field)}`);
  return isOutermost || fields.length === 1 ? fields.join(", ") : `(${fields.join(", ")})`;
}

/** @param {Trace[]} traces */
const hasLog = (traces) => traces.some(({ log }) => log.lines.length + log.omittedBefore + log.omittedAfter > 0);

class Trace {
  /** @type {ClusterData | null} */
  cluster = null;
  /** It is made when it is first needed. @type {Waits | null} */
  waits = null;

  /** @param {RunHeader} run @param {Record<string, Float64Array>} read @param {Log} log */
  constructor(run, read, log = { events: [], lines: [], omittedBefore: 0, omittedAfter: 0, hasGaps: false }) {
    /** @param {string} name @param {number} length */
    const column = (name, length) => {
      const numbers = read[name];
      if (!numbers) throw new Error(`Column ${name} is missing.`);
      if (numbers.length !== length) throw new Error(`Column ${name} has ${numbers.length} entries, not ${length}.`);
      return numbers;
    };
    /** Whole numbers below a bound; -1 is none. @param {string} name @param {number} length @param {number} below @param {(n: number, i: number) => number} of */
    const indices = (name, length, below, of = (n) => n) => {
      const numbers = column(name, length);
      const found = new Int32Array(length);
      for (let i = 0; i < length; i++) {
        found[i] = of(numbers[i], i);
        if (found[i] < -1 || found[i] >= below) throw new Error(`Column ${name} points to ${found[i]}; the limit is ${below}.`);
      }
      return found;
    };
    const [count, changes, lost] = ["time", "change_event", "lost_event"].map((name) => (read[name] ? summed(read[name]).length : 0));
    this.run = run;
    this.count = count;
    this.time = column("time", count);
    this.id = summed(column("id", count));
    this.kind = indices("kind", count, run.kinds.length);
    this.lane = indices("lane", count, run.lanes.length);
    this.label = indices("label", count, run.labels.length, optional);
    this.detail = indices("detail", count, run.details.length, optional);
    this.flags = new Uint8Array(column("flags", count));
    this.cause = indices("cause", count, count, (n, i) => (n === 0 ? -1 : n > i ? -2 : i - n));
    this.changeEvent = indices("change_event", changes, count);
    this.changeField = indices("change_field", changes, run.fields.length);
    this.changeValue = indices("change_value", changes, run.values.length);
    this.lostEvent = indices("lost_event", lost, count);
    this.lostTo = indices("lost_to", lost, run.lanes.length);
    this.lostLabel = indices("lost_label", lost, run.labels.length, optional);
    this.lostWhy = indices("lost_why", lost, run.labels.length, optional);
    for (const span of [...run.faults, ...run.down]) span.isFinal ??= span.to === null;
    for (const span of [...run.faults, ...run.down]) span.to ??= run.end;
    for (const operation of run.operations) {
      operation.start = this.time[operation.from];
      operation.end = operation.to === null ? run.end : this.time[operation.to];
    }
    /** @type {number[][]} by cause; sparse */
    this.effects = [];
    /** The results of `detailText`; sparse. @type {string[]} */
    this.detailTexts = [];
    /** @type {number[][]} */
    this.laneEvents = run.lanes.map(() => []);
    for (let i = 0; i < count; i++) {
      this.laneEvents[this.lane[i]].push(i);
      if (this.cause[i] >= 0) (this.effects[this.cause[i]] ??= []).push(i);
    }
    this.log = { ...log, events: summed(log.events) };
    if (log.events.length !== log.lines.length || log.events.some((event) => event >= count)) throw new Error("The log does not match the events.");
    this.isProgram = run.protocol === "program";
    this.traffic = new Traffic();
    /** The results of `captionOf`; sparse. @type {string[]} */
    this.captions = [];
    if (this.isProgram) adaptToPrograms(this);
  }

  /** @param {number} event */
  effectsOf(event) {
    return this.effects[event] ?? [];
  }

  /** One of the run's details as the Table tab shows it: `term 17, prev (term 1, index 3)`. @param {number} index */
  detailText(index) {
    const json = this.run.details[index] ?? "";
    try {
      return (this.detailTexts[index] ??= plainText(parseExactly(json), true));
    } catch {
      return json;
    }
  }

  /** The lines that were logged during an event. @param {number} event */
  logOf(event) {
    const { events, lines } = this.log;
    return lines.slice(lowerBound(events, event), lowerBound(events, event + 1));
  }

  /** The details of an event: undefined if it has none, and text if they are not JSON. @param {number} event @returns {unknown} */
  parsedDetail(event) {
    const text = this.run.details[this.detail[event]];
    try {
      return text && parseExactly(text);
    } catch {
      return text;
    }
  }

  /** The displayed label. Filters use `labelOf`. @param {number} event @returns {string} */
  captionOf(event) {
    return this.isProgram ? (this.captions[event] ??= programLabel(this, event) || this.labelOf(event)) : this.labelOf(event);
  }

  /** @param {number} event */
  kindOf(event) {
    return this.run.kinds[this.kind[event]];
  }

  /** @param {number} event */
  labelOf(event) {
    return this.label[event] < 0 ? "" : this.run.labels[this.label[event]];
  }

  /** @param {number} event */
  words(event) {
    return [kindName(this.kindOf(event)), this.captionOf(event)].filter(Boolean).join(" ");
  }

  /** @param {number} event */
  laneName(event) {
    return this.run.lanes[this.lane[event]].name;
  }

  /** The last event at `time` or before it; -1 if there is none. @param {number} time */
  indexAt(time) {
    return lowerBound(this.time, time + 1) - 1;
  }

  /** Whether the event came by a line from another lane. @param {number} event */
  hasLine(event) {
    const cause = this.cause[event];
    return cause >= 0 && this.lane[cause] !== this.lane[event];
  }
}
