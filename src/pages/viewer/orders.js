// Draws the longest linearizable orders over the bars of the calls, as Porcupine does.

/** The usual distance of a linearization point from the previous one and from the ends of a bar. */
const tvPointGap = 6;

/**
 * The position of each call's linearization point: within its bar, and as early as the order
 * allows. A call with an unknown outcome may take effect after the end of its bar.
 * @param {TvBar[]} bars In the order in which their calls take effect.
 */
function tvLinearizationPoints(bars) {
  let previous = -Infinity;
  const points = bars.map(({ left }) => {
    previous = Math.max(previous, left) + tvPointGap;
    return previous;
  });
  // Where the bars are short, the points move closer together.
  let next = Infinity;
  for (let index = bars.length - 1; index >= 0; index--) {
    const { call, left, right } = bars[index];
    const end = call.outcome === "unknown" ? Infinity : right - 2;
    next = Math.min(next, Math.max(left, Math.min(points[index], end, next - 1)));
    points[index] = next;
  }
  return points;
}

/**
 * A line through the linearization points of an order, and a dashed one to each illegal next call.
 * @param {TvBar[]} ordered
 * @param {TvBar[]} illegal
 * @param {(bar: TvBar) => number} yOf
 */
function tvOrderShapes(ordered, illegal, yOf) {
  const points = tvLinearizationPoints(ordered).map((x, index) => ({ x, y: yOf(ordered[index]) }));
  /** @type {(classes: string, corners: TvPoint[]) => SVGElement} */
  const line = (classes, corners) =>
    tvSvg("polyline", classes, { points: corners.map(({ x, y }) => `${x},${y}`).join(" ") });
  const last = points.slice(-1);
  const refused = illegal.flatMap((bar) => {
    const x = Math.min(Math.max(last.at(0)?.x ?? 0, bar.left) + 2 * tvPointGap, bar.right - 2);
    const at = { x, y: yOf(bar) };
    return [line("illegal", [...last, at]), tvGlyph("cross", at, "illegal")];
  });
  return [line("order", points), ...points.map((at) => tvGlyph("dot", at, "point")), ...refused];
}

/**
 * The drawing of a run's orders. It leaves out the calls that have no bar.
 * @param {Trace} trace
 * @param {TvBar[]} bars
 * @param {(bar: TvBar) => number} yOf
 */
function tvOrders({ calls, orders = [] }, bars, yOf) {
  const barOf = new Map(bars.map((bar) => [bar.call, bar]));
  /** @param {CallIndex[]} indices */
  const barsOf = (indices) => indices.flatMap((index) => barOf.get(calls[index]) ?? []);
  const shapes = orders.flatMap((it) => tvOrderShapes(barsOf(it.calls), barsOf(it.illegal), yOf));
  return tvSvg("svg", "orders", { "aria-hidden": true }, shapes);
}

/**
 * Says what the lines of the orders mean, if there are any.
 * @param {Trace} trace
 */
function tvOrdersText({ orders = [] }) {
  if (orders.length === 0) return "";
  const subject = orders.length === 1 ? "The line is" : "The line of each key is";
  if (orders.every((order) => order.illegal.length === 0)) return `${subject} a linearization.`;
  return `${subject} the longest linearizable order, and ✕ marks a call that can't come next.`;
}

/**
 * The place of a call in its order, in words.
 * @param {Trace} trace
 * @param {Call} call
 */
function tvPlaceInOrder({ calls, orders = [] }, call) {
  const index = calls.indexOf(call);
  for (const { calls: ordered, illegal } of orders) {
    if (ordered.includes(index)) return `${ordered.indexOf(index) + 1} of ${ordered.length}`;
    if (illegal.includes(index)) return `illegal after ${tvCount(ordered.length, "call")}`;
  }
  return "not in the order";
}
