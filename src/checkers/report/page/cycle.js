// Draws a cycle of transactions over the timeline: a label for each transaction with the steps that
// the cycle is about, and arrows between these steps. A label is never cut to the width of its bar.

/** The room around each cell of a label, and the size of an arrowhead, in CSS pixels. */
const CELL_PADDING = 3;
const ARROWHEAD = 8;

/** @param {Drawing} drawing */
function drawCycle(drawing) {
  const { cycle } = drawing.timeline.history;
  const labels = placeLabels(drawing);
  for (const [member, label] of labels) {
    drawLabel(drawing, member.cells, label);
  }
  for (const [index, member] of cycle.entries()) {
    const next = cycle[(index + 1) % cycle.length];
    const from = labels.get(member);
    const to = labels.get(next);
    if (from && to) {
      drawArrow(drawing, index + 1, cellMiddle(from, member.from), cellMiddle(to, member.to));
    }
  }
}

/**
 * Places the labels of the transactions in view: as near to the beginnings of their bars as the
 * edges of the view and the other labels of their lanes allow.
 * @param {Drawing} drawing
 */
function placeLabels(drawing) {
  const { context, timeline } = drawing;
  const inView = new Set(timeline.callsInView().filter((call) => call.isCore));
  /** @type {Map<CycleMember, CycleLabel>} */
  const labels = new Map();
  for (const member of timeline.history.cycle.toSorted((a, b) => a.call - b.call)) {
    const call = timeline.history.calls[member.call];
    if (inView.has(call)) {
      const widths = member.cells.map((cell) => context.measureText(cell).width + 2 * CELL_PADDING);
      const { left, y } = drawing.bar(call);
      labels.set(member, { left: left + CELL_PADDING, y, widths });
    }
  }
  const all = [...labels.values()];
  for (const y of new Set(all.map((label) => label.y))) {
    const lane = all.filter((label) => label.y === y);
    let edge = timeline.width;
    for (const label of lane.toReversed()) {
      label.left = Math.min(label.left, edge - sum(label.widths) - CELL_PADDING);
      edge = label.left;
    }
    edge = timeline.namesWidth;
    for (const label of lane) {
      label.left = Math.max(label.left, edge);
      edge = label.left + sum(label.widths);
    }
  }
  return labels;
}

/** @param {number[]} numbers */
function sum(numbers) {
  return numbers.reduce((total, number) => total + number, 0);
}

/**
 * @param {CycleLabel} label
 * @param {number} cell
 */
function cellMiddle({ left, y, widths }, cell) {
  return new DOMPoint(left + sum(widths.slice(0, cell)) + widths[cell] / 2, y);
}

/**
 * @param {Drawing} drawing
 * @param {string[]} cells
 * @param {CycleLabel} label
 */
function drawLabel({ context, theme }, cells, { left, y, widths }) {
  context.fillStyle = theme.paper;
  context.fillRect(left, y - BAR_HEIGHT / 2 + 3, sum(widths), BAR_HEIGHT - 6);
  context.fillStyle = theme.bad;
  for (const [index, cell] of cells.entries()) {
    context.fillText(cell, left + sum(widths.slice(0, index)) + CELL_PADDING, y + 0.5);
  }
}

/**
 * An arrow bends to its left, so that arrows in opposite directions don't cover each other.
 * @param {Drawing} drawing
 * @param {number} number
 * @param {DOMPoint} from
 * @param {DOMPoint} to
 */
function drawArrow({ context, theme }, number, from, to) {
  const side = (Math.sign(to.y - from.y) || Math.sign(from.x - to.x)) * (BAR_HEIGHT / 2 - 2);
  const start = from.y + side;
  const end = from.y === to.y ? start : to.y - side;
  const bendX = (from.x + to.x) / 2 + side;
  const bendY = from.y === to.y ? start + 3 * side : (start + end) / 2;
  context.strokeStyle = theme.bad;
  context.lineWidth = 1.5;
  context.beginPath();
  context.moveTo(from.x, start);
  context.quadraticCurveTo(bendX, bendY, to.x, end);
  const backwards = Math.atan2(bendY - end, bendX - to.x);
  for (const angle of [backwards - 0.45, backwards + 0.45]) {
    context.moveTo(to.x, end);
    context.lineTo(to.x + ARROWHEAD * Math.cos(angle), end + ARROWHEAD * Math.sin(angle));
  }
  context.stroke();
  // The number stands at a third of the curve, because two arrows often cross in the middle.
  const x = (4 * from.x + 4 * bendX + to.x) / 9 - CELL_PADDING;
  const y = (4 * start + 4 * bendY + end) / 9;
  context.strokeStyle = theme.paper;
  context.lineWidth = 4;
  context.strokeText(String(number), x, y);
  context.fillText(String(number), x, y);
}
