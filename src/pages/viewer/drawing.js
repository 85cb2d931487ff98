// Draws the lanes, faults, calls, messages and events of the rows that are in the document.

/** @typedef {{ x: number, y: number }} TvPoint */
/**
 * @typedef {object} TvWindow The part of the diagram that is drawn.
 * @property {TvRow[]} rows
 * @property {number} top
 * @property {number} bottom
 * @property {number} end Where the last row of the whole diagram ends.
 * @property {(step: StepIndex) => number} y
 */

/** Messages with neither end in the window are drawn only if there are at most this many. */
const tvMostPassingMessages = 24;
/** Taller arrows are faint, because they would look like lanes. */
const tvLongArrow = 600;
/** With more lanes than this, a line leads from each event to its label. */
const tvFewLanes = 7;

/** Paths around the origin. */
const tvGlyphs = {
  dot: "M-4 0a4 4 0 1 0 8 0a4 4 0 1 0-8 0",
  clock: "M-5.5 0a5.5 5.5 0 1 0 11 0a5.5 5.5 0 1 0-11 0M0-3V0H2.5",
  diamond: "M0-5.5L5.5 0L0 5.5L-5.5 0z",
  cross: "M-4-4L4 4M4-4L-4 4",
  pause: "M-2.5-4.5V4.5M2.5-4.5V4.5",
  play: "M-4-5L5 0L-4 5z",
  bolt: "M3-8L-5 1.5H-0.5L-3 8L5-1.5H0.5z",
  copy: "M-5-2h7v7h-7zM-2-2v-3h7v7h-3",
  stop: "M-2.5-2.5h5v5h-5z",
  head: "M0 0L-7.5-3.2V3.2z",
};

/**
 * @param {keyof typeof tvGlyphs} shape
 * @param {TvPoint} at
 */
function tvGlyph(shape, { x, y }, classes = "", degrees = 0) {
  const transform = `translate(${x} ${y}) rotate(${degrees})`;
  return tvSvg("path", `glyph ${shape} ${classes}`, { d: tvGlyphs[shape], transform });
}

class TvDrawing {
  /**
   * @param {TvView} view
   * @param {TvLanes} lanes
   * @param {TvWindow} window
   */
  constructor(view, lanes, window) {
    this.view = view;
    this.run = view.run;
    this.lanes = lanes;
    this.window = window;
  }

  /** The shapes, from the back to the front. */
  shapes() {
    const { partitions, calls } = this.run.trace;
    const { top, bottom, end, rows } = this.window;
    const d = this.lanes.shown.map((it) => `M${this.lanes.x[it]} ${top}V${Math.min(bottom, end)}`);
    return [
      ...partitions.map((partition) => this.partition(partition)),
      this.guides(),
      tvSvg("path", "lane", { d: d.join("") }),
      ...this.run.outages.map((outage) => this.outage(outage)),
      ...calls.map((call) => this.call(call)),
      ...this.messages().map((message) => this.message(message)),
      ...rows.map((row) => (row.count === 1 ? this.event(row.first) : null)),
      this.cycle(),
    ].filter((shape) => shape !== null);
  }

  guides() {
    const { lanes, window } = this;
    if (lanes.shown.length <= tvFewLanes) return null;
    const lines = window.rows.map(({ first, count }) => {
      const { node } = this.run.trace.steps[first];
      const x = node === null || count > 1 ? null : lanes.x[node];
      return x === null ? "" : `M${x} ${window.y(first)}H${lanes.width}`;
    });
    return tvSvg("path", "guide", { d: lines.join("") });
  }

  /**
   * The part of the window between two steps, if there is one.
   * @param {StepIndex} begins
   * @param {StepIndex | null} ends
   */
  span(begins, ends) {
    const { rows, top, bottom, end, y } = this.window;
    if (begins > rows[rows.length - 1].last || (ends ?? Infinity) < rows[0].first) return null;
    const from = Math.max(y(begins), top - 8);
    const to = Math.min(ends === null ? end : y(ends), bottom + 8);
    return { y: from, height: Math.max(0, to - from) };
  }

  /** @param {Partition} partition */
  partition(partition) {
    const span = this.span(partition.begins, partition.heals);
    if (!span) return null;
    const drawing = new TvPartitionDrawing(this.lanes, partition);
    return drawing.draw(this.window, span, this.hasRow(partition.begins));
  }

  /** @param {TvOutage} outage */
  outage({ node, status, begins, ends }) {
    const x = this.lanes.x[node];
    const span = this.span(begins, ends);
    if (x === null || !span) return null;
    const title = tvSvg("title", "", {}, [`${this.run.name(node)} is ${status}`]);
    return tvSvg("rect", `outage ${status}`, { ...span, x: x - 4, width: 8, rx: 2 }, [title]);
  }

  /** @param {Call} call */
  call(call) {
    const lane = this.lanes.x[call.node];
    const span = this.span(call.invoked, call.ended);
    if (lane === null || !span) return null;
    // One fold may contain thousands of calls.
    if (span.height === 0 && !this.hasRow(call.invoked)) return null;
    const classes = [
      "bar",
      call.contradicts ? "contradicts" : "",
      call.ended === null ? "open" : "",
      this.view.isDimmed(call.invoked) ? "dimmed" : "",
    ];
    const x = lane + 6 + (this.lanes.slots.get(call) ?? 0) * tvBarPitch;
    const box = { x, y: span.y - 4, width: 3, height: span.height + 8, rx: 1.5 };
    const text = tvResultText(call);
    const attributes = { ...box, "data-index": call.ended ?? call.invoked };
    return tvSvg("rect", classes.join(" "), attributes, [tvSvg("title", "", {}, [text])]);
  }

  /** @param {StepIndex} step */
  hasRow(step) {
    return this.view.rowOf(step)?.count === 1;
  }

  messages() {
    const { rows } = this.window;
    const steps = rows.filter((row) => row.count === 1).map((row) => row.first);
    const touching = steps.flatMap((step) => [...this.run.sentAt[step], ...this.run.endedAt[step]]);
    const passing = this.run.trace.messages.filter(
      ({ sent, end }) => sent < rows[0].first && (end ?? 0) > rows[rows.length - 1].last,
    );
    const drawn = passing.length <= tvMostPassingMessages ? passing : [];
    const hasEnd = drawn.filter(({ sent, end }) => this.hasRow(sent) || this.hasRow(end ?? sent));
    return [...new Set([...hasEnd, ...touching])];
  }

  /**
   * Where a message's arrow begins and ends. Only a delivered message reaches the receiver's lane.
   * @param {Message} message
   * @returns {[TvPoint, TvPoint] | null}
   */
  ends({ from, to, sent, end, fate }) {
    const [sender, receiver] = [this.lanes.x[from], this.lanes.x[to]];
    const { y } = this.window;
    const direction = to > from ? 1 : -1;
    const stub = Math.min(22, this.lanes.pitch / 2) * direction;
    if (sender === null) {
      if (receiver === null || end === null || fate !== "delivered") return null;
      return [
        { x: receiver - stub, y: y(end) - 10 },
        { x: receiver, y: y(end) },
      ];
    }
    const start = { x: sender, y: y(sent) };
    if (receiver === null) return [start, { x: sender + stub, y: start.y + 10 }];
    const x = fate === "delivered" ? receiver : receiver - stub * (from === to ? -1 : 0.8);
    return [start, { x, y: end === null || end === sent ? start.y + 13 : y(end) }];
  }

  /** @param {Message} message */
  message(message) {
    const ends = this.ends(message);
    if (!ends) return null;
    const { from, to, sent, end, fate, duplicate, text } = message;
    const [start, stop] = ends;
    // A message of a node to itself bends, because it would lie on the lane.
    const bend = start.x === stop.x && { x: start.x - 26, y: stop.y - 14 };
    const source = bend || start;
    const angle = Math.atan2(stop.y - source.y, stop.x - source.x);
    const gap = fate === "delivered" ? 5 : 0;
    const tip = { x: stop.x - gap * Math.cos(angle), y: stop.y - gap * Math.sin(angle) };
    const curve = bend ? `C${bend.x} ${start.y + 14} ${bend.x} ${bend.y}` : "L";
    const isWhole = this.hasRow(sent) && this.hasRow(end ?? sent);
    const isSlow = stop.y - start.y > tvLongArrow;
    const classes = [
      `message ${fate.replace(" ", "-")}`,
      duplicate ? "duplicate" : "",
      [sent, end].includes(this.view.step) ? "current" : "",
      isWhole && !isSlow ? "" : "faint",
      this.view.isDimmed(end ?? sent) || (end === null && this.view.causes) ? "dimmed" : "",
    ];
    const route = `from ${this.run.name(from)} to ${this.run.name(to)}`;
    return tvSvg("g", classes.join(" "), { "data-index": end ?? sent }, [
      tvSvg("title", "", {}, [`${text} ${route} (${duplicate ? "duplicate, " : ""}${fate})`]),
      tvSvg("path", "shaft", { d: `M${start.x} ${start.y}${curve} ${tip.x} ${tip.y}` }),
      fate === "lost" ? tvGlyph("cross", tip) : tvGlyph("head", tip, "", (angle * 180) / Math.PI),
    ]);
  }

  /**
   * @param {StepIndex} index
   * @returns {keyof typeof tvGlyphs}
   */
  shapeOf(index) {
    const { kind, torn, node, updates } = this.run.trace.steps[index];
    const status = updates?.find((update) => update.node === node)?.status;
    if (torn) return "bolt";
    if (status) return status === "up" ? "play" : status === "paused" ? "pause" : "cross";
    if (node === null) return "copy";
    if (kind === "call") return "diamond";
    // A rare timer counts as a fault.
    return kind === "timer" || kind === "fault" ? "clock" : "dot";
  }

  /** @param {StepIndex} index */
  event(index) {
    const { kind, node, decisive } = this.run.trace.steps[index];
    const y = this.window.y(index);
    const dimmed = this.view.isDimmed(index) ? "dimmed" : "";
    if (kind === "time") {
      return tvSvg("path", "tick", { d: `M${this.lanes.margin} ${y}H${this.lanes.width - 4}` });
    }
    const lane = node ?? this.run.sentAt[index].find((message) => message.duplicate)?.from;
    const x = lane === undefined ? null : this.lanes.x[lane];
    if (x === null) return null;
    const { violation, cycle } = this.run.trace;
    const violates = violation && cycle === null && index === this.run.last;
    const ring = decisive || violates ? "ring decisive" : index === this.view.step && "ring";
    return tvSvg("g", `event kind-${kind} ${dimmed}`, { "data-index": index }, [
      ring && tvSvg("circle", ring, { cx: x, cy: y, r: 9 }),
      tvGlyph(this.shapeOf(index), { x, y }),
    ]);
  }

  /** A bracket from the last step of a lasso back to the first step of its cycle. */
  cycle() {
    const { cycle } = this.run.trace;
    const span = cycle === null ? null : this.span(cycle, this.run.last);
    if (!span) return null;
    const d = `M16 ${span.y + span.height}h-7q-5 0-5-5V${span.y + 5}q0-5 5-5h3`;
    const head = tvGlyph("head", { x: 18, y: span.y });
    return tvSvg("g", "cycle", {}, [tvSvg("path", "shaft", { d }), head]);
  }
}
