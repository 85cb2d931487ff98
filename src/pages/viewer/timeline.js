// The layout of the view of the calls. As in Porcupine, the axis has the order of the invocations,
// responses and faults, and is stretched until the labels fit. Bars overlap only if their calls do.

/**
 * @typedef {object} TvBar
 * @property {Call} call
 * @property {number} wanted The width that its label needs.
 * @property {number} left
 * @property {number} right
 */
/** @typedef {Omit<TvBar, "call"> & { fault: TvFault, call?: undefined }} TvFaultBar */
/** @typedef {{ bar: TvBar | TvFaultBar, step: StepIndex, isEnd: boolean, x: number }} TvEvent */

/** The distance between consecutive events, in pixels. */
const tvEventGap = 14;
/** A contradicting call is compressed to no less than this width. */
const tvNarrowestMarked = 40;

class TvTimeline {
  /**
   * @param {Call[]} calls In the order of their invocations.
   * @param {TvFault[]} faults In the order in which they begin.
   * @param {(label: string[]) => number} widthOf
   */
  constructor(calls, faults, widthOf) {
    /** @type {TvBar[]} */
    this.bars = calls.map((call) => ({
      call,
      wanted: widthOf(tvBarLabel(call)),
      left: 0,
      right: 0,
    }));
    /** @type {TvFaultBar[]} */
    this.faults = faults.map((fault) => ({
      fault,
      wanted: widthOf([fault.text]),
      left: 0,
      right: 0,
    }));
    this.marked = this.bars.filter((bar) => bar.call.contradicts);
    /** @type {TvEvent[]} */
    this.events = [];
    // The sort is stable, so in one step a fault precedes the calls that it ends, and a call ends
    // before the next one begins.
    for (const bar of this.faults) {
      const { kind, begins, ends } = bar.fault;
      this.events.push({ bar, step: begins, isEnd: false, x: 0 });
      if (ends !== null && kind !== "instant")
        this.events.push({ bar, step: ends, isEnd: true, x: 0 });
    }
    for (const bar of this.bars) {
      const { invoked, ended } = bar.call;
      this.events.push({ bar, step: invoked, isEnd: false, x: 0 });
      if (ended !== null) this.events.push({ bar, step: ended, isEnd: true, x: 0 });
    }
    this.events.sort((one, other) => one.step - other.step);
    this.width = 0;
    this.place(1, Infinity);
  }

  /** The bars of each client. One with concurrent calls has several tracks. */
  tracks() {
    /** @type {{ client: number, bars: TvBar[], until: StepIndex }[]} */
    const tracks = [];
    for (const bar of this.bars) {
      const { client, invoked, ended } = bar.call;
      const free = tracks.find((it) => it.client === client && it.until <= invoked);
      const track = free ?? { client, bars: [], until: 0 };
      if (!free) tracks.push(track);
      track.bars.push(bar);
      track.until = ended ?? Infinity;
    }
    return tracks.sort((one, other) => one.client - other.client);
  }

  /** The bars of the faults, on as few tracks as possible. Instant faults have their own. */
  faultTracks() {
    /** @type {TvFaultBar[][]} */
    const tracks = [];
    for (const bar of this.faults.filter(({ fault }) => fault.kind !== "instant")) {
      const free = tracks.find((bars) => bars[bars.length - 1].right <= bar.left);
      if (free) free.push(bar);
      else tracks.push([bar]);
    }
    const instant = this.faults.filter(({ fault }) => fault.kind === "instant");
    return instant.length > 0 ? [...tracks, instant] : tracks;
  }

  /**
   * @param {number} scale The factor for the distances between the contradicting calls.
   * @param {number} kept The width below which it does not compress a contradicting call.
   */
  place(scale, kept) {
    const first = this.events.findIndex((event) => event.bar.call?.contradicts);
    const last = this.events.findLastIndex((event) => event.bar.call?.contradicts);
    let x = 0;
    for (const [index, event] of this.events.entries()) {
      const { bar, isEnd } = event;
      const factor = index > first && index <= last ? scale : 1;
      const least = bar.call?.contradicts ? Math.min(bar.wanted, kept) : 0;
      x += tvEventGap * factor;
      if (isEnd) x = Math.max(x, bar.left + least, bar.left + bar.wanted * factor);
      bar[isEnd ? "right" : "left"] = x;
      event.x = x;
    }
    const pending = [
      ...this.bars.filter((bar) => bar.call.ended === null),
      ...this.faults.filter((bar) => bar.fault.ends === null),
    ];
    this.width = pending.reduce((end, bar) => Math.max(end, bar.left + bar.wanted), x + 32);
    for (const bar of pending) bar.right = this.width;
  }

  /** The part of the axis with the contradicting calls. Of a pending one, the label is enough. */
  markedSpan() {
    const left = this.marked.at(0)?.left ?? 0;
    const ends = this.marked.map((it) => (it.call.ended === null ? it.left + it.wanted : it.right));
    return { left, width: ends.reduce((most, end) => Math.max(most, end), left) - left };
  }

  /**
   * Compresses the axis between the contradicting calls, until all of them fit into a width.
   * @param {number} room
   */
  fit(room) {
    const kept = Math.max(tvNarrowestMarked, (0.7 * room) / this.marked.length);
    /** @param {number} level */
    const fits = (level) => {
      this.place(0.95 ** level, kept);
      return this.markedSpan().width <= room;
    };
    const levels = 200;
    // If they can't fit, a compression would only hide labels.
    fits(fits(levels) ? tvSearch(levels, fits) : 0);
  }

  /**
   * The position of a step: at its last event, or between the events around it.
   * @param {StepIndex} step
   */
  x(step) {
    const next = tvSearch(this.events.length, (index) => this.events[index].step > step);
    const before = this.events[next - 1] ?? { step: 0, x: 0 };
    const after = this.events.at(next) ?? { step: step + 1, x: this.width };
    return before.x + ((after.x - before.x) * (step - before.step)) / (after.step - before.step);
  }
}
