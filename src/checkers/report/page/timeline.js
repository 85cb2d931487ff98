// The geometry of the timeline: which calls have a lane, and which part of it is in view.

/** Sizes in CSS pixels. */
const LANE_HEIGHT = 30;
const BAR_HEIGHT = 20;
/** The room above the first lane, for the names of faults, and below the last one. */
const MARGIN = 22;

/** The shortest interval of time that can fill the view. */
const SPAN_MIN = 4;

class Timeline {
  /**
   * @param {RecordedHistory} history
   * @param {HTMLCanvasElement} canvas
   */
  constructor(history, canvas) {
    this.history = history;
    this.canvas = canvas;
    /** The arrows of a cycle need room between the lanes. */
    this.laneHeight = history.cycle.length > 0 ? 2 * LANE_HEIGHT : LANE_HEIGHT;
    /** @type {(call: HistoryCall) => boolean} */
    this.isChosen = () => true;
    /**
     * The lane of each process that has a chosen call.
     * @type {Map<number, number>}
     */
    this.lanes = new Map();
    /** The width of the names of the lanes. */
    this.namesWidth = 0;
    this.width = 0;
    this.height = 0;
    /** The time at the left edge, and the interval of time that is in view. */
    this.begin = 0;
    this.span = history.end;
    /** The height of the lanes that are scrolled out at the top. */
    this.scrolled = 0;
    /** @type {HistoryCall | null} */
    this.selected = null;
  }

  /**
   * Shows only these calls, and only the lanes of their processes.
   * @param {(call: HistoryCall) => boolean} isChosen
   */
  choose(isChosen) {
    const processes = new Set(this.history.calls.filter(isChosen).map((call) => call.process));
    const sorted = [...processes].sort((a, b) => a - b);
    this.isChosen = isChosen;
    this.lanes = new Map(sorted.map((process, lane) => [process, lane]));
    this.selected = null;
    this.canvas.style.height = `${this.fullHeight()}px`;
    this.measure();
  }

  /** Reads the size of the canvas, which the style sheet limits. */
  measure() {
    this.width = this.canvas.clientWidth;
    this.height = this.canvas.clientHeight;
    this.pan(0, 0);
  }

  fullHeight() {
    return this.lanes.size * this.laneHeight + 2 * MARGIN;
  }

  /** @param {number} time */
  x(time) {
    return this.namesWidth + ((time - this.begin) / this.span) * (this.width - this.namesWidth);
  }

  /** @param {number} x */
  timeAt(x) {
    return this.begin + ((x - this.namesWidth) / (this.width - this.namesWidth)) * this.span;
  }

  /**
   * The middle of the lane of a process that has one.
   * @param {number} process
   */
  y(process) {
    return MARGIN + ((this.lanes.get(process) ?? 0) + 0.5) * this.laneHeight - this.scrolled;
  }

  /** The chosen calls in the interval of time that is in view. */
  callsInView() {
    return callsBetween(this.history, this.begin, this.begin + this.span).filter(this.isChosen);
  }

  /**
   * @param {number} x
   * @param {number} y
   */
  callAt(x, y) {
    // A call that is narrower than a pixel is drawn one pixel wide.
    const calls = callsBetween(this.history, this.timeAt(x - 1), this.timeAt(x));
    const isInLane = (/** @type {HistoryCall} */ call) =>
      Math.abs(this.y(call.process) - y) <= this.laneHeight / 2;
    return calls.filter(this.isChosen).findLast(isInLane) ?? null;
  }

  /**
   * Moves the view by a number of pixels.
   * @param {number} right
   * @param {number} down
   */
  pan(right, down) {
    this.begin = this.timeAt(this.namesWidth + right);
    this.scrolled = Math.max(0, Math.min(this.scrolled + down, this.fullHeight() - this.height));
  }

  /**
   * Magnifies the view. The time at `x` stays where it is.
   * @param {number} factor
   * @param {number} x
   */
  zoom(factor, x = (this.namesWidth + this.width) / 2) {
    const fixed = this.timeAt(x);
    const longest = Math.max(this.history.end, this.span);
    this.span = Math.min(longest, Math.max(SPAN_MIN, this.span / factor));
    this.begin += fixed - this.timeAt(x);
  }

  showAll() {
    this.begin = 0;
    this.span = this.history.end;
    this.scrolled = 0;
  }

  /** Shows the chosen calls of the violation, or everything if there are none. */
  showViolation() {
    const core = this.history.core.filter(this.isChosen);
    if (core.length === 0) {
      this.showAll();
      return;
    }
    const from = core[0].invoked;
    const to = core.reduce((to, call) => Math.max(to, call.returned ?? call.invoked), from);
    this.span = Math.max(SPAN_MIN, 1.3 * (to - from));
    this.begin = (from + to - this.span) / 2;
    const top = core.reduce((top, call) => Math.min(top, this.y(call.process)), Infinity);
    this.pan(0, top - MARGIN - this.laneHeight);
  }

  /**
   * Selects the next or the previous chosen call, or else the first in view, and scrolls to it.
   * @param {1 | -1} direction
   */
  selectNeighbour(direction) {
    const chosen = this.history.calls.filter(this.isChosen);
    const call = this.selected
      ? chosen[chosen.indexOf(this.selected) + direction]
      : (this.callsInView()[0] ?? chosen[0]);
    if (!call) {
      return;
    }
    this.selected = call;
    const end = call.returned ?? this.history.end;
    if (end < this.begin || call.invoked > this.begin + this.span) {
      this.begin = call.invoked - this.span / 2;
    }
    const y = this.y(call.process);
    if (y < MARGIN || y > this.height - MARGIN) {
      this.pan(0, y - this.height / 2);
    }
  }
}
