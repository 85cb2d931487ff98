// The faults of a run, as the view of the calls shows them.

/**
 * @typedef {object} TvFault
 * @property {"partition" | "down" | "paused" | "instant"} kind An instant fault has only one step.
 * @property {string} text
 * @property {StepIndex} begins
 * @property {StepIndex | null} ends `null` if it lasts to the end of the run.
 */

/**
 * The partitions, outages and other faults, in the order in which they begin.
 * @param {TvRun} run
 */
function tvFaults(run) {
  /** @type {TvFault[]} */
  const faults = run.trace.partitions.map(({ text, begins, heals }) => ({
    kind: "partition",
    text: `partition: ${text}`,
    begins,
    ends: heals,
  }));
  for (const { node, status, begins, ends } of run.outages) {
    if (status !== "down" && status !== "paused") continue;
    faults.push({ kind: status, text: `${run.name(node)} is ${status}`, begins, ends });
  }
  const beginnings = new Set(faults.map((fault) => fault.begins));
  for (const [index, { kind, text }] of run.trace.steps.entries()) {
    if (kind !== "fault" || beginnings.has(index)) continue;
    faults.push({ kind: "instant", text, begins: index, ends: index });
  }
  return faults.sort((one, other) => one.begins - other.begins);
}

/**
 * The bar of a fault, or the mark of an instant one. A click goes to its step.
 * @param {TvViewer} viewer
 * @param {TvFaultBar} bar
 */
function tvFaultBar(viewer, { fault, left, right }) {
  const { kind, text, begins, ends } = fault;
  const title = `step ${viewer.run.numberAndTime(begins)}: ${text}`;
  const isInstant = kind === "instant";
  const content = isInstant
    ? tvSvg("svg", "", { viewBox: "-6 -9 12 18" }, [tvGlyph("bolt", { x: 0, y: 0 })])
    : tvHtml("div", "call-label", [tvHtml("div", "", [text])]);
  const style = `left: ${left}px; ${isInstant ? "" : `width: ${right - left}px`}`;
  const classes = `fault fault-${kind} ${ends === null ? "lasting" : ""}`;
  const element = tvHtml("div", classes, [content], { title, style });
  element.addEventListener("click", () => viewer.showInSteps(begins));
  return element;
}
