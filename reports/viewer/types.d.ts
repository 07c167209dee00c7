// The data that the page carries, as its header says it. Times are nanoseconds of simulated time.

// The access to the source text of JSON, which the type library lacks.
interface JSON {
  parse(text: string, reviver: (key: string, value: unknown, context: { source: string }) => unknown): unknown;
  rawJSON(text: string): unknown;
}

type Theme = "auto" | "light" | "dark";
type MainTab = "cause" | "cluster" | "lanes" | "table" | "requests" | "log" | "plots";
type SideTab = "story" | "event" | "state" | "filters";
type Ref = [run: number, index: number];

interface LaneHeader { name: string; kind: "node" | "client" | "world"; /** Such as `storage`. */ job?: string }
interface Violation {
  property: string; message: string; event: number | null; t: number; lane: number | null; story: string[];
  /** Events before it that it does not go together with. */
  against: number[];
  /**
   * Of a missed bound or an overload: which it is, whether the plots explain it, its limit on
   * latency, and the line of `story` that names a saturated link or processor, or else 0.
   */
  performance?: { missesBound: boolean; isPlotted: boolean; latencyLimit: number | null } | null;
}
// Where the data says null for "to the end of the run", reading it fills in the end.
/** `links` lists the sender and the receiver of each cut link. */
interface Fault { kind: string; what: string; from: number; to: number; lanes: number[]; event: number; links?: number[] | null; isFinal?: boolean }
interface Down { lane: number; from: number; to: number; why: "crash" | "pause"; isFinal?: boolean }
interface Operation {
  lane: number; asked: string; answer: string | null; outcome: "ok" | "failed" | "unknown";
  /** Events. */
  from: number; to: number | null; part: "culprit" | "story" | null; order: number | null;
  /** The answered attempt, or else the last one that a node took. Its event counts from `from`. */
  received?: [event: number, attempt: number] | null;
  /** Times, which reading it fills in. */
  start: number; end: number;
}
interface Property { name: string; doc: string; checked: boolean; broken: number | null }
/** An event of the causal slice. A decisive one has a `step` and a `why`. */
interface CauseRow {
  event: number; time: string; mark: "event" | "start" | "dropped" | "held" | "crash" | "fault" | "recovery";
  from: number | null; on: number[]; label: string; text: string; effects: string[]; step: number | null; why: string | null;
  /** Of a decisive one: the node's fields that it changed, and the line of source code of each effect. */
  fields?: string[]; sources?: [line: string, effect: string][];
  /** One for each lane of the slice. */
  lifelines: ("up" | "leader" | "paused" | "down")[];
}
/** A request that may explain the violation. `index` is that of its exchange. */
interface SuspectRequest { index: number; title: string; route: string; time: string; text: string; why: string }
type NewSurface = (width: number, height: number) => Surface;
/** A part of a picture that stands for an event or a key. */
type Area = { box: number[]; text: string } & ({ event: number } | { key: string });
interface Picture { width: number; height: number; title: string; areas?: Area[] }

interface FigureCell { text: string; colour: number | null; isCommitted: boolean; isUnsynced: boolean; isChanged: boolean }
interface FigureRow { cells: (FigureCell | null)[]; epoch: string; status: string }
interface Figure {
  /** Whether restarted copies of the nodes have shown which cells are synced. */
  isInspected: boolean;
  title: string; axis: string; columns: { text: string; isSubject: boolean }[]; epochName: string | null; nodes: string[]; omittedNodes: number;
  frames: { event: number; time: string; sentence: string; rows: FigureRow[] }[];
  legend: [symbol: string, meaning: string][];
}

/** The fourth block of a page. A word is null if it was omitted, and so are the tokens of a ring. */
interface DataHeader {
  words: (string | null)[]; columns: RunHeader["columns"];
  /** The cells that a power loss after an event would take from a node, or null if they are unknown. */
  disks?: [event: number, lane: number, lost: [name: number, position: number][] | null][];
  rings: { version: string; members: string; tokens: [position: number, node: string][] | null; keys: [key: number, position: number, replicas: string][] }[];
}
/** `version` and `value` are words, or -1. `since` is the event that stored them. */
interface NodeCell { epoch: number; version: number; value: number; isDecided: boolean; isProposed: boolean; since: number }
interface NodeShape { first: number; last: number; commit: number; cells: Map<number, NodeCell> }
interface NodeData { shapes: Map<number, NodeShape>; ring: number; synced: number }

interface Cause {
  figure?: Figure | null; shrink?: string | null;
  requests?: SuspectRequest[];
  /** For a lack of progress: the faults that are still active, and the events that the counts of the steps include. */
  remainingFaults?: string[]; scope?: string | null;
  anomaly: string; expected: string | null; actual: string | null; faults: string[]; otherFaults: number; advice?: string | null; hasMinimalFaults?: boolean;
  operations: { id: string; asked: string; result: string; start: string; end: string | null; culprit: boolean }[];
  notation: [example: string, meaning: string][]; lanes: number[]; rows: CauseRow[];
}
interface RunHeader {
  /** Older data has none of these. `events` counts simulated events, including unrecorded ones. */
  epochName?: string; cause?: Cause | null; events?: number | null; bugDoc?: string | null; summary?: [label: string, lines: string[]][];
  timeline?: { event: number | null; text: string }[];
  name: string; scenario: string; protocol: string; bug: string | null; seed: string; digest: string;
  reproduce: string; end: number; verdict: "violation" | "pass" | "inconclusive"; violation: Violation | null;
  lanes: LaneHeader[]; kinds: string[]; labels: string[]; details: string[]; fields: string[]; values: string[];
  faults: Fault[]; down: Down[]; operations: Operation[]; properties: Property[]; truncated: number;
  columns: Record<string, [offset: number, length: number, count: number]>;
}
interface Divergence { why: string[]; at: [number, number] }
interface PageHeader {
  page: number; tool: string; title: string; runs: RunHeader[]; diverges: Divergence | null;
}

/** The header of the second block is a list of these, one for each run. */
interface Log {
  /** The event of each line. The data has the differences, and reading it adds them up. */
  events: number[]; lines: string[];
  omittedBefore: number; omittedAfter: number;
  /** Whether an unknown number of lines may be missing. */
  hasGaps: boolean;
}
/**
 * The header of the third block is a list of these, one for each run. Its columns are:
 * - `caption_event` (differences) and `caption_text`: the labels of events;
 * - `packet_event` (differences) and `packet_connection`: the connections of events;
 * - for each exchange: `start` (differences of events), `connection`, `outcome`; `request` and `response`, which count texts from 1;
 *   `received`, `responded`, `answered` and `ended`, which count events from 1 at `start`. In these, 0 is none.
 */
interface TrafficHeader {
  connections: [client: string, clientPort: number, server: string, serverPort: number, protocol: string][];
  texts: string[]; outcomes: string[]; omitted: number; columns: RunHeader["columns"];
}
/** `name` has both ports, and `route` only the server's. */
interface Connection { client: string; server: string; protocol: string; name: string; route: string }
/** A request with its response. A message that a server sent on its own has no request. */
interface Exchange {
  index: number; connection: number; request: string | null; response: string | null; outcome: string; latency: number | null;
  /** The events that sent and delivered the request and the response, and the one that cut them short. -1 is none. */
  start: number; received: number; responded: number; answered: number; ended: number;
}
interface LogEntry { type: "line" | "fault" | "recovery" | "violation"; time: number; event: number; text: string }
interface Sample { operation: Operation; type: string; outcome: Operation["outcome"] | "pending"; latency: number }
type Wait = [resource: string, span: number];
/** `completions` and `messages` hold sorted times, by series. */
interface PlotData { run: RunHeader; samples: Sample[]; completions: Record<string, number[]>; messages: Record<string, number[]>; delays: Delays }
/** The messages that were delivered, in order: when, and how long after they were sent. */
interface Delays { times: number[]; spans: number[] }
type FilterKey = "hiddenKinds" | "hiddenLabels" | "hiddenLanes" | "hiddenLogs" | "hiddenOperations";

/** What is looked at, and how: all of it is in the address, after `#`. */
interface ViewState {
  /** Which runs are drawn: one of two, or both. */
  runs: "0" | "1" | "both";
  /** The window, on the axis of the first run. */
  from: number; to: number;
  cursor: number;
  selected: Ref | null;
  /** The lane whose state is shown. */
  lane: Ref | null;
  hiddenKinds: string[]; hiddenLabels: string[]; hiddenLanes: string[];
  routine: boolean;
  theme: Theme; main: MainTab; side: SideTab;
  /** How far the causal slice reaches; null: as far as stays readable. */
  hops: number | null;
  pins: string[];
  /** The keys that the Cluster tab always shows. */
  followed: string[];
  query: string;
  /** The log: lanes whose lines are hidden, keys of `LOG_OPTIONS`, text that hides a line, and the index of the selected entry. */
  hiddenLogs: string[]; logOptions: string[]; logExclude: string; logLine: number | null;
  /** The only connection or route that is shown, keys of `REQUEST_OPTIONS`, and the index of the selected exchange. */
  connection: string; requestOptions: string[]; request: number | null;
  /** The plots: hidden operation types, and the time range. Null is the start or the end of the run. */
  hiddenOperations: string[]; plotFrom: number | null; plotTo: number | null;
}

interface Stroke { stroke?: string; fill?: string; width?: number; dash?: number[]; alpha?: number }
interface Lettering { fill: string; size?: number; bold?: boolean; align?: "left" | "center" | "right"; alpha?: number }
type Shape = "disc" | "ring" | "square" | "box" | "diamond" | "down" | "up" | "cross" | "flag";

/** A lane as it is drawn, or the heading of a run. */
interface Row {
  run: number; lane: number; name: string; kind: "node" | "client" | "world" | "heading"; y: number; height: number;
}
interface Frame {
  left: number; width: number; height: number; from: number; to: number; rows: Row[];
}

/** A run as it is drawn. */
interface Panel {
  run: number; trace: Trace; states: States; shown: Shown;
  /** What is added to its times on the common axis, so that two runs stand side by side where they diverge. */
  shift: number;
  /** The window in the run's own time. */
  from: number; to: number;
  slice: Map<number, number> | null;
  hits: number[];
  /** The rows of its lanes; none for a hidden lane. */
  rows: (Row | undefined)[];
  /** Where a time of the run is drawn. */
  x(time: number): number;
  /** Where a span of the run's time is drawn, hardly beyond the window; null if outside. */
  span(from: number, to: number): [number, number] | null;
}
type Ink = Record<string, string>;
type Bar = Pick<Partial<Operation>, "part"> & Pick<Operation, "outcome"> & { box: number[] };
type MessageStyle = keyof ReturnType<typeof messageStyles>;
type Key = keyof ViewState;
/** How one part of the state is written; reading gives undefined for what makes no sense. */
interface Codec { write(value: any): string; read(text: string, traces: Trace[]): any }
interface Scene {
  view: ViewState; frame: Frame; panels: Panel[]; palette: Palette; ink: Ink; diverges: Divergence | null;
}
/** What of a canvas the pen needs. */
interface Surface {
  globalAlpha: number; lineWidth: number; font: string; fillStyle: CanvasFillStrokeStyles["fillStyle"]; strokeStyle: CanvasFillStrokeStyles["fillStyle"];
  textBaseline: CanvasTextBaseline; textAlign: CanvasTextAlign;
  setLineDash(lengths: number[]): void; beginPath(): void; save(): void; restore(): void; fill(): void; stroke(): void; clip(): void;
  moveTo(x: number, y: number): void; lineTo(x: number, y: number): void;
  arc(x: number, y: number, radius: number, from: number, to: number): void;
  rect(x: number, y: number, width: number, height: number): void;
  fillText(words: string, x: number, y: number): void;
  measureText(words: string): { width: number };
}
type Paint = (pen: Pen, scene: Scene, panel: Panel) => void;
