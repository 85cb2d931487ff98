// The data of the page, as `page.rs` writes it. All texts are plain text, never markup.

/** A list of numbers, as variable-length integers in Base64. */
type PackedNumbers = string;

interface PackedHistory {
  /** The numbers of the processes, in ascending order. */
  processes: number[];
  /**
   * For each call: the index of its process, the time since the previous invocation, and its
   * duration plus one, or 0 if it never returned.
   */
  columns: PackedNumbers;
  /** A line for each call. */
  texts: string;
  /** The names of the keys. It is empty if the object has none. */
  keys: string[];
  /** For each call: the number of its key from 1, or 0. */
  of: PackedNumbers;
  /** A legal order, as the distances from each call to the next: even forwards, odd backwards. */
  order: PackedNumbers;
  /** The indices of the calls that contradict each other. */
  core: number[];
  cycle: CycleMember[];
  marks: [time: number, text: string, node: number | null][];
}

/** A transaction of a cycle. An arrow leads to the next one, and from the last to the first. */
interface CycleMember {
  /** The index of its call, which is out of range if the page does not have that call. */
  call: number;
  /** Its name, the steps that the cycle is about, and marks for the other steps. */
  cells: string[];
  /** The cell at which its arrow begins, and the cell of the next member at which it ends. */
  from: number;
  to: number;
}

/** Where the cells of a member are drawn. */
interface CycleLabel {
  left: number;
  y: number;
  widths: number[];
}

interface HistoryCall {
  process: number;
  /** The number of its key from 1, or 0. */
  key: number;
  text: string;
  invoked: number;
  returned: number | null;
  isCore: boolean;
  isInCycle: boolean;
  /** Its number in the legal order from 1, and the time of its linearization point. */
  linearized: { rank: number; time: number } | null;
}

interface RecordedHistory {
  /** In the order of their invocations. */
  calls: HistoryCall[];
  core: HistoryCall[];
  cycle: CycleMember[];
  keys: string[];
  marks: { time: number; text: string }[];
  /** A time after all invocations and responses. */
  end: number;
  /** For each call: the latest time at which it or an earlier call is still running. */
  reach: number[];
}
