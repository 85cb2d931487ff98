// Draws a partition: a band with the sides of a split, or else with the links that are blocked.

/** The vertical distance between the links that are drawn for a partition, in pixels. */
const tvCutPitch = 9;
/** A taller band repeats its sides or links at its end, where its beginning may be out of view. */
const tvTallBand = 300;

/**
 * The blocked links on each line of the drawing. Of many links, those of one node share a line.
 * @param {TvCut[]} cuts
 */
function tvCutLines(cuts) {
  if (cuts.length <= tvMostListed) return cuts.map((cut) => [cut]);
  if (cuts.every((cut) => !cut.both && cut.to === cuts[0].to)) return [cuts];
  const senders = new Set(cuts.map((cut) => cut.from));
  return [...senders].map((from) => cuts.filter((cut) => cut.from === from));
}

/**
 * The height of the names of the sides, or of the blocked links.
 * @param {TvPartitionShape} shape
 */
function tvPartitionHeight({ sides, cuts }) {
  return (sides ? 1 : tvCutLines(cuts).length) * tvCutPitch;
}

class TvPartitionDrawing {
  /**
   * @param {TvLanes} lanes
   * @param {Partition} partition
   */
  constructor(lanes, partition) {
    this.lanes = lanes;
    this.partition = partition;
    this.shape = lanes.run.shape(partition);
  }

  /**
   * @param {TvWindow} window
   * @param {{ y: number, height: number }} span The part of the band that is in the window.
   * @param {boolean} hasRow Whether its first step has a row, which leaves room for the links.
   */
  draw(window, span, hasRow) {
    const { margin, width } = this.lanes;
    const { text, begins, heals } = this.partition;
    const top = window.y(begins);
    const end = heals === null ? window.end : window.y(heals);
    const repeated = end - tvPartitionHeight(this.shape) - 6;
    return tvSvg("g", "partition", {}, [
      tvSvg("title", "", {}, [`partition: ${text}`]),
      tvSvg("rect", "band", { ...span, x: margin, width: width - margin - 4, rx: 4 }),
      ...this.walls(span),
      (hasRow || this.shape.sides !== null) && tvSvg("g", "band-top", {}, this.key(top)),
      repeated - top > tvTallBand && tvSvg("g", "band-end", {}, this.key(repeated)),
    ]);
  }

  /** @param {NodeIndex} node */
  sideOf(node) {
    return this.shape.sides?.findIndex((side) => side.includes(node)) ?? 0;
  }

  /**
   * A wall between neighbours on different sides.
   * @param {{ y: number, height: number }} span
   */
  walls({ y, height }) {
    const { shown, pitch, x } = this.lanes;
    return shown
      .filter((node, place) => place > 0 && this.sideOf(node) !== this.sideOf(shown[place - 1]))
      .map((node) => tvSvg("path", "wall", { d: `M${(x[node] ?? 0) - pitch / 2} ${y}v${height}` }));
  }

  /**
   * The name of each lane's side, or the blocked links.
   * @param {number} top
   */
  key(top) {
    const { shown, x } = this.lanes;
    if (this.shape.sides) {
      return shown.map((node) =>
        tvSvg("text", "side", { x: x[node] ?? 0, y: top + 13 }, [tvSideName(this.sideOf(node))]),
      );
    }
    return tvCutLines(this.shape.cuts).flatMap((cuts, line) =>
      cuts.flatMap((cut) => this.cut(cut, top + (line + 1) * tvCutPitch, cuts.length > 1)),
    );
  }

  /**
   * @param {TvCut} cut
   * @param {number} y
   * @param {boolean} sharesLine If so, a dot tells the sender from the other ends.
   */
  cut({ from, to, both }, y, sharesLine) {
    const [start, end] = [this.lanes.x[from], this.lanes.x[to]];
    if (start === null || end === null) return [];
    const degrees = end > start ? 0 : 180;
    return [
      tvSvg("path", "cut", { d: `M${start} ${y}H${end}` }),
      both ? tvGlyph("stop", { x: end, y }) : tvGlyph("head", { x: end, y }, "", degrees),
      tvGlyph(sharesLine ? "dot" : "stop", { x: start, y }),
    ];
  }
}
