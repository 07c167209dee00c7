"use strict";
// The logs, keys and rings of all nodes after any event. `reports/src/page/data.rs` writes the edits.
//
// | kind   | name  | a           | b     | c           | d                                        |
// | bounds | log   | first index | last  | commit      |                                          |
// | entry  | log   | index       | epoch | version + 1 | 4 × (value + 1) + 2 × proposed + decided |
// | key    | table | key         | epoch | version + 1 | the same                                 |
// | ring   |       | ring        |       |             |                                          |
// | synced |       | events ago  |       |             |                                          |

const [BOUNDS_EDIT, ENTRY_EDIT, KEY_EDIT, RING_EDIT] = [0, 1, 2, 3];

class ClusterData {
  /** @type {NodeData[]} by lane */
  nodes = [];
  /** The number of edits that `nodes` reflects. */
  applied = 0;
  /** For each log and table, the positions that have changed, the latest last. @type {Map<number, {isLog: boolean, recent: Set<number>}>} */
  shapes = new Map();

  /** @param {DataHeader} header @param {Record<string, Float64Array>} columns @param {Trace} trace */
  constructor({ words, rings, disks = [] }, columns, trace) {
    this.words = words;
    this.rings = rings;
    this.disks = disks;
    this.trace = trace;
    this.event = summed(columns.event);
    this.kind = columns.kind;
    this.name = columns.name;
    this.numbers = [columns.a, columns.b, columns.c, columns.d];
    for (const column of this.numbers) {
      const last = [0, 0, 0, 0, 0];
      column.forEach((zigzag, i) => (column[i] = last[this.kind[i]] += zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2));
    }
    const isShown = trace.run.fields.map((field) => field === "role" || field === "epoch");
    const states = trace.changeEvent.filter((_, i) => isShown[trace.changeField[i]]);
    const all = Float64Array.from([...this.event, ...states, ...trace.run.faults.map((fault) => fault.event)]).sort();
    /** For each table, all keys that it ever has. @type {Map<number, Set<number>>} */
    this.keys = new Map();
    this.kind.forEach((kind, i) => kind === KEY_EDIT && this.keys.set(this.name[i], (this.keys.get(this.name[i]) ?? new Set()).add(this.numbers[0][i])));
    /** The events that change the view of the cluster. */
    this.changes = [...all.filter((event, i) => i === 0 || event !== all[i - 1])];
  }

  /** The keys with these names that a table, or any table, ever has. @param {string[]} names @param {number} [table] */
  keysNamed(names, table) {
    const tables = table === undefined ? [...this.keys.values()] : [this.keys.get(table)];
    return names.map((name) => this.words.indexOf(name)).filter((key) => tables.some((keys) => keys?.has(key)));
  }

  /** The events that change these keys or a ring, and the faults. Without keys, all that change the view. @param {number[]} keys */
  changesOf(keys) {
    if (keys.length === 0) return this.changes;
    const own = this.event.filter((_, i) => this.kind[i] === RING_EDIT || (this.kind[i] === KEY_EDIT && keys.includes(this.numbers[0][i])));
    const events = new Set([...own, ...this.trace.run.faults.map((fault) => fault.event)]);
    return this.changes.filter((event) => events.has(event));
  }

  /** Brings `nodes` and `shapes` to their state after an event. @param {number} event */
  moveTo(event) {
    const end = lowerBound(this.event, event + 1);
    if (end < this.applied) [this.nodes, this.shapes, this.applied] = [[], new Map(), 0];
    for (; this.applied < end; this.applied++) this.apply(this.applied);
    return this;
  }

  /** @param {number} i */
  apply(i) {
    const { event: { [i]: event }, kind: { [i]: kind }, name: { [i]: name }, numbers } = this;
    const [a, b, c, d] = [numbers[0][i], numbers[1][i], numbers[2][i], numbers[3][i]];
    const node = (this.nodes[this.trace.lane[event]] ??= { shapes: new Map(), ring: -1, synced: -1 });
    if (kind === RING_EDIT) node.ring = a;
    else if (kind > RING_EDIT) node.synced = event - a;
    if (kind >= RING_EDIT) return;
    if (!node.shapes.has(name)) node.shapes.set(name, { first: 1, last: 0, commit: 0, cells: new Map() });
    if (!this.shapes.has(name)) this.shapes.set(name, { isLog: kind !== KEY_EDIT, recent: new Set() });
    const shape = /** @type {NodeShape} */ (node.shapes.get(name));
    if (kind === BOUNDS_EDIT) {
      if (b < shape.last || a > shape.first) for (const index of shape.cells.keys()) if (index < a || index > b) shape.cells.delete(index);
      Object.assign(shape, { first: a, last: b, commit: c });
      return;
    }
    const { recent } = /** @type {{recent: Set<number>}} */ (this.shapes.get(name));
    if (kind === ENTRY_EDIT) recent.clear();
    recent.delete(a);
    recent.add(a);
    const [old, value, isProposed] = [shape.cells.get(a), Math.floor(d / 4) - 1, d % 4 >= 2];
    // A decision changes no stored value.
    const since = old?.epoch === b && old.version === c - 1 && old.value === value && old.isProposed === isProposed ? old.since : event;
    if (d === 0) shape.cells.delete(a);
    else shape.cells.set(a, { epoch: b, version: c - 1, value, isDecided: d % 2 === 1, isProposed, since });
  }

  /**
   * Says of a node's cell after an event whether a power loss would take it. `isKnown` is false if no restarted copy of the node has shown that.
   * @param {number} lane @param {number} event
   */
  durability(lane, event) {
    const [inspected = -1, , lost] = this.disks.findLast((disk) => disk[1] === lane && disk[0] <= event) ?? [];
    const [until, positions] = [lost ? inspected : (this.nodes[lane]?.synced ?? -1), new Set(lost?.map(String))];
    const isUnsynced = (/** @type {number} */ name, /** @type {number} */ position, /** @type {NodeCell} */ cell) => cell.since > until || positions.has(`${name},${position}`);
    return { isKnown: Boolean(lost), isUnsynced };
  }

  /** @param {number} name */
  word(name) {
    return this.words[name] ?? "…";
  }
}

/** @param {Trace[]} traces */
const hasCluster = (traces) => traces.some((trace) => trace.cluster !== null);
