// Indexes a trace, so that a question about one step needs no replay of the steps before it.

/** @typedef {Required<Update> & { since: StepIndex }} TvSnapshot A node, from a step on. */
/**
 * @typedef {object} TvOutage The steps in which a node takes no inputs.
 * @property {NodeIndex} node
 * @property {TvSnapshot["status"]} status
 * @property {StepIndex} begins
 * @property {StepIndex | null} ends
 */
/**
 * @typedef {object} TvCut A link that a partition blocks.
 * @property {NodeIndex} from
 * @property {NodeIndex} to
 * @property {boolean} both Whether the opposite direction is blocked, too.
 */
/**
 * @typedef {object} TvPartitionShape
 * @property {NodeIndex[][] | null} sides The sides, if the partition is a complete split.
 * @property {TvCut[]} cuts
 */

class TvRun {
  /** @param {Trace} trace */
  constructor(trace) {
    this.trace = trace;
    this.last = trace.steps.length - 1;
    /** At the start or at the last step, the point of no return would tell nothing. */
    this.noReturn = trace.no_return === 0 || trace.no_return === this.last ? null : trace.no_return;
    /** @type {TvSnapshot[][]} */
    this.snapshots = trace.nodes.map(() => []);
    /** @type {TvOutage[]} */
    this.outages = [];
    this.indexUpdates();
    this.sentAt = this.byStep(trace.messages, (message) => message.sent);
    this.endedAt = this.byStep(trace.messages, (message) => message.end);
    this.invokedAt = this.byStep(trace.calls, (call) => call.invoked);
    this.returnedAt = this.byStep(trace.calls, (call) => call.ended);
    this.partitionsAt = this.byStep(trace.partitions, (partition) => partition.begins);
    /** @type {Map<Partition, TvPartitionShape>} */
    this.shapes = new Map();
  }

  /**
   * @template Item
   * @param {Item[]} items
   * @param {(item: Item) => StepIndex | null} stepOf
   */
  byStep(items, stepOf) {
    /** @type {Item[][]} */
    const groups = this.trace.steps.map(() => []);
    for (const item of items) {
      const step = stepOf(item);
      if (step !== null) groups[step].push(item);
    }
    return groups;
  }

  indexUpdates() {
    /** @type {Omit<TvSnapshot, "node" | "since">} */
    const blank = {
      status: "up",
      state: null,
      disk: null,
      unsynced: null,
      timers: [],
      fields: null,
    };
    /** @type {Map<NodeIndex, TvOutage>} */
    const open = new Map();
    for (const [index, step] of this.trace.steps.entries()) {
      for (const update of step.updates ?? []) {
        const { node, status } = update;
        const snapshots = this.snapshots[node];
        snapshots.push({ ...(snapshots.at(-1) ?? blank), ...update, since: index });
        if (!status) continue;
        const ended = open.get(node);
        if (ended) ended.ends = index;
        open.delete(node);
        if (status === "up") continue;
        const outage = { node, status, begins: index, ends: null };
        open.set(node, outage);
        this.outages.push(outage);
      }
    }
  }

  /** @param {NodeIndex} node */
  name(node) {
    return this.trace.nodes[node].name;
  }

  /** @param {StepIndex} step */
  number(step) {
    return this.trace.steps[step].number;
  }

  /**
   * A time in units, with the digits that a listing gives it.
   * @param {number} ticks
   */
  time(ticks) {
    const { scale = 1 } = this.trace;
    const decimals = scale === 1 ? 0 : String(scale - 1).length;
    return (Math.floor((ticks * 10 ** decimals) / scale) / 10 ** decimals).toFixed(decimals);
  }

  /**
   * The number of a step, and its time if time passes.
   * @param {StepIndex} step
   */
  numberAndTime(step) {
    const { number, time } = this.trace.steps[step];
    return this.trace.timed ? `${number}, time ${this.time(time)}` : String(number);
  }

  /**
   * The step that contains a number. Consecutive ticks are one step, with the number of the last.
   * @param {number} number
   */
  stepNumbered(number) {
    return tvSearch(this.last, (step) => this.number(step) >= number);
  }

  /**
   * @param {NodeIndex} node
   * @param {StepIndex} step
   */
  nodeAfter(node, step) {
    const snapshots = this.snapshots[node];
    return snapshots[tvSearch(snapshots.length, (index) => snapshots[index].since > step) - 1];
  }

  /**
   * The fields of a program or a service, each with the step that last set it.
   * @param {NodeIndex} node
   * @param {StepIndex} step
   */
  fieldsAfter(node, step) {
    /** @type {Map<string, { text: string, since: StepIndex }>} */
    const all = new Map();
    for (const { fields, since } of this.snapshots[node]) {
      if (since > step) break;
      for (const [name, text] of fields ?? []) all.set(name, { text, since });
    }
    return all;
  }

  /** @param {StepIndex} step */
  inFlightAfter(step) {
    return this.trace.messages.filter(({ sent, end }) => sent <= step && (end ?? Infinity) > step);
  }

  /** @param {StepIndex} step */
  partitionAfter(step) {
    return this.trace.partitions.find((it) => it.begins <= step && (it.heals ?? Infinity) > step);
  }

  /**
   * Marks a step and its transitive causes with 1.
   * @param {StepIndex} step
   */
  causalPast(step) {
    const past = new Uint8Array(this.last + 1);
    past[step] = 1;
    // Causes are earlier steps, so one pass backwards finds all of them.
    for (let index = step; index > 0; index--) {
      if (!past[index]) continue;
      for (const cause of this.trace.steps[index].causes) past[cause] = 1;
    }
    return past;
  }

  /** @param {Partition} partition */
  shape(partition) {
    const known = this.shapes.get(partition);
    if (known) return known;
    const nodes = [...this.trace.nodes.keys()];
    const blocked = nodes.map(() => nodes.map(() => false));
    for (const [from, to] of partition.blocked) blocked[from][to] = true;
    const cuts = partition.blocked
      .map(([from, to]) => ({ from, to, both: blocked[to][from] }))
      .filter(({ from, to, both }) => !both || from < to);
    // In a split, the first node that a node reaches stands for its side.
    const firsts = nodes.map((node) => blocked[node].indexOf(false));
    const isSplit = nodes.every((from) =>
      nodes.every((to) => blocked[from][to] === (firsts[from] !== firsts[to])),
    );
    const sides = [...new Set(firsts)].map((first) => nodes.filter((it) => firsts[it] === first));
    const shape = { sides: isSplit ? sides : null, cuts };
    this.shapes.set(partition, shape);
    return shape;
  }
}
