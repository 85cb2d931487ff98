// The data of a run, as `data.rs` writes it. All texts are plain text, never markup.

/** An index into `Trace.steps`. */
type StepIndex = number;
/** An index into `Trace.nodes`. */
type NodeIndex = number;
/** An index into `Trace.calls`. */
type CallIndex = number;
/** An index into `Trace.values`. Equal values have equal indices. */
type ValueIndex = number;

interface Trace {
  scenario: string;
  about: string;
  settings: string;
  /** Where the run comes from, such as `check` or `simulate, seed 5`. */
  origin: string;
  /** Whether time passes in this world. */
  timed: boolean;
  /** The number of ticks in a unit of time; by default 1. The page shows times in units. */
  scale?: number;
  violation: Violation | null;
  /** Remarks on the whole run, for example that a saved trace was adapted. */
  notes: string[];
  nodes: { name: string; id: string }[];
  /** The first step is the start. Consecutive ticks are one step. */
  steps: Step[];
  /** In the order in which they were sent. */
  messages: Message[];
  calls: Call[];
  /** If the calls must be linearizable: an order for each independent part of the object. */
  orders?: Order[];
  partitions: Partition[];
  /** If the run is a lasso, the steps from this one to the last repeat for ever. */
  cycle: StepIndex | null;
  /** After this step, only another fault could have prevented the violation. */
  no_return: StepIndex | null;
  properties: Property[];
  values: Value[];
}

interface Violation {
  property: string;
  /** What went wrong, in words, if the name of the property does not say it. */
  headline: string | null;
  reason: string;
  /** The compared values, the deciding steps, and other properties that fail. Spaces matter. */
  details: string[];
}

interface Step {
  /** The number that listings and trace files give the step. */
  number: number;
  /** The ticks that have passed. */
  time: number;
  kind: "start" | "delivery" | "timer" | "call" | "recovery" | "fault" | "time";
  node: NodeIndex | null;
  /** The whole sentence, as in `server gets Acquire { call: p0#0 } from client 1`. */
  text: string;
  /** Whether the node crashes in the middle of the step. */
  torn?: true;
  marks?: string[];
  /** What no state shows, such as `never saved: 1`. */
  remarks?: string[];
  /** The file operations and the crash between them. The start has all effects of each boot. */
  files?: { text: string; kind: "done" | "failed" | "crash" | "not-reached" }[];
  /** The earlier steps on which this one depends directly. */
  causes: StepIndex[];
  /** The run without all the steps for which this is false still violates the property. */
  matters: boolean;
  /** Whether the step produced a state, a call or a mark that decides the violation. */
  decisive?: true;
  /** The start has every field of every node, and a later step only what it changes. */
  updates?: Update[];
}

interface Update {
  node: NodeIndex;
  status?: "up" | "paused" | "down" | "absent";
  state?: ValueIndex | null;
  /** What survives a crash; `null` if the protocol has no disk. */
  disk?: ValueIndex | null;
  /** The last save, if it is not durable yet. */
  unsynced?: ValueIndex | null;
  timers?: Timer[];
  /** In place of a state, in a run of programs: the fields of the card that the step sets. */
  fields?: [name: string, text: string][] | null;
}

interface Timer {
  text: string;
  /** In a timed world: the first and the last tick at which it can fire. */
  earliest?: number;
  latest?: number;
}

interface Message {
  from: NodeIndex;
  to: NodeIndex;
  text: string;
  sent: StepIndex;
  fate: "delivered" | "lost" | "in flight";
  /** The step that delivers or loses it. A message that is lost at once ends where it is sent. */
  end: StepIndex | null;
  /** Whether the network made it as a copy of another message. */
  duplicate?: true;
}

interface Call {
  /** As in `p0#1`. */
  id: string;
  client: number;
  node: NodeIndex;
  op: string;
  invoked: StepIndex;
  ended: StepIndex | null;
  /** The return value, or the error of a program. */
  result: string | null;
  /** `null` if the call is pending, or if the run records only its result. */
  outcome: "ok" | "failed" | "unknown" | null;
  /** Whether it is one of the calls that contradict each other. */
  contradicts?: true;
}

/** The longest legal order of some calls that respects real time. */
interface Order {
  calls: CallIndex[];
  /** The calls that real time allows next, but whose results are illegal there. */
  illegal: CallIndex[];
}

interface Partition {
  text: string;
  begins: StepIndex;
  heals: StepIndex | null;
  /** The directed links that it blocks. */
  blocked: [from: NodeIndex, to: NodeIndex][];
}

interface Property {
  name: string;
  kind: "invariant" | "history" | "monitor" | "quiescence" | "liveness" | "built-in";
  /** The status from each of these steps on. It is `pending` while nothing is decided. */
  statuses: [from: StepIndex, status: "holds" | "violated" | "pending"][];
}

/**
 * A leaf, or a value with parts. Its text is `open`, the parts with commas between them, and
 * `close`, as in `Server {`, `term: 1`, `}`. The parts of lists, sets and tuples have no labels.
 */
type Value = string | { open: string; close: string; labels?: string[]; parts: ValueIndex[] };
