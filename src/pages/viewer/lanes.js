// The horizontal layout of the diagram: the step numbers, the lanes, and the text column.

/** The distance between the bars of concurrent calls, in pixels. */
const tvBarPitch = 6;
const tvNarrowestLane = 18;
const tvWidestLane = 104;

class TvLanes {
  /** @param {TvRun} run */
  constructor(run) {
    this.run = run;
    /** @type {Map<Call, number>} The place of each call's bar beside its lane. */
    this.slots = new Map();
    /** @type {number[]} The most concurrent calls at each node. */
    this.slotCounts = this.assignSlots();
    /** @type {(number | null)[]} The position of each lane, or `null` if it is hidden. */
    this.x = [];
    /** @type {NodeIndex[]} */
    this.shown = [];
    this.pitch = 0;
    this.width = 0;
    this.textWidth = 0;
    this.numberWidth = 26 + 8 * Math.max(2, String(run.number(run.last)).length);
    /** The room on the left of the lanes, where a lasso has its bracket. */
    this.margin = run.trace.cycle === null ? 2 : 18;
    this.header = tvHtml("div", "lanes", [], { "aria-hidden": true });
    /** @type {Map<NodeIndex, HTMLElement>} */
    this.names = new Map();
  }

  assignSlots() {
    /** @type {number[][]} For each node and slot, the step up to which the slot is taken. */
    const taken = this.run.trace.nodes.map(() => []);
    for (const call of this.run.trace.calls) {
      const slots = taken[call.node];
      const free = slots.findIndex((until) => until < call.invoked);
      const slot = free < 0 ? slots.length : free;
      slots[slot] = call.ended ?? Infinity;
      this.slots.set(call, slot);
    }
    return taken.map((slots) => slots.length);
  }

  /**
   * Shares a width between the lanes and the text. If it is too small, the lanes scroll sideways.
   * @param {number} total
   * @param {Set<NodeIndex>} hidden
   */
  layOut(total, hidden) {
    const nodes = [...this.run.trace.nodes.keys()];
    this.shown = nodes.filter((node) => !hidden.has(node));
    const bars = this.slotCounts.map((count) => Math.max(0, count - 1) * tvBarPitch);
    const fixed = this.shown.reduce((sum, node) => sum + bars[node], this.margin + 8);
    const available = total - this.numberWidth;
    const leastText = tvClamp(available * 0.42, 190, 320);
    /** @param {number} width */
    const pitchIn = (width) => Math.floor((width - fixed) / Math.max(1, this.shown.length));
    const needed = this.widestWord() + 14;
    const isUpright = needed <= Math.min(pitchIn(available - leastText), 2 * tvWidestLane);
    const preferred = tvClamp(pitchIn(available * 0.42), tvNarrowestLane, tvWidestLane);
    this.pitch = isUpright ? Math.max(preferred, needed) : preferred;
    this.x = nodes.map(() => null);
    let left = this.margin;
    for (const node of this.shown) {
      this.x[node] = Math.round(left + this.pitch / 2);
      left += this.pitch + bars[node];
    }
    this.width = left + 8;
    this.textWidth = Math.floor(Math.max(leastText, available - this.width));
    this.fillHeader(bars, isUpright);
  }

  /** Names wrap between words, so the widest word decides whether they can stand upright. */
  widestWord() {
    const context = document.createElement("canvas").getContext("2d");
    if (!context) return tvWidestLane;
    context.font = `600 12px ${getComputedStyle(this.header).fontFamily}`;
    // A number stays with its role, as in `server 1`.
    const words = this.shown.flatMap((node) => this.run.name(node).split(/ (?!\d)/));
    return Math.ceil(Math.max(0, ...words.map((word) => context.measureText(word).width)));
  }

  /**
   * @param {number[]} bars
   * @param {boolean} isUpright
   */
  fillHeader(bars, isUpright) {
    this.names.clear();
    for (const node of this.shown) {
      const { name, id } = this.run.trace.nodes[node];
      const title = name === id ? name : `${name} (${id})`;
      const cell = tvHtml("div", "lane-name", [tvHtml("span", "", [name])], { title });
      cell.style.width = `${this.pitch}px`;
      cell.style.marginRight = `${bars[node]}px`;
      this.names.set(node, cell);
    }
    const names = tvHtml("div", isUpright ? "names" : "names turned", [...this.names.values()]);
    names.style.paddingLeft = `${this.margin}px`;
    const event = tvHtml("div", "label", ["Event"]);
    this.header.replaceChildren(tvHtml("div", "number", ["Step"]), names, event);
  }

  /** @param {NodeIndex | null} acting */
  emphasize(acting) {
    for (const [node, name] of this.names) name.classList.toggle("tv-acting", node === acting);
  }
}
