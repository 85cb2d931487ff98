// Shows the path to the selected step with the trace viewer's diagram and state trees.

/**
 * The diagram on the page.
 * @type {TvDiagram | null}
 */
let shownDiagram = null;

/**
 * The parts of the state that the user has opened or closed. They last over the steps.
 * @type {Map<string, boolean>}
 */
const toggledParts = new Map();

/** The places of the nodes' cards. They last over the steps, too. */
let cardLayout = new TvCardLayout();
addEventListener("resize", () => {
  cardLayout = new TvCardLayout();
});

/**
 * Fetches the path to a step. Nothing is folded, so the diagram has the steps of the listed path.
 * @param {ExplorerStep} step
 * @param {"" | "?no-return"} query whether the server is to search for the point of no return
 */
async function loadRun(step, query) {
  /** @type {RunAnswer} */
  const { trace, positions } = await (await ask(`/.run${step.path}${query}`)).json();
  return { view: new TvView(new TvRun(trace), false), positions };
}

/** @param {{ view: TvView, positions: number[] }} run */
function showPicture({ view, positions }) {
  const pane = pagePart(".picture");
  const hadFocus = pane.contains(document.activeElement);
  // The listed path has an entry before the start.
  shownDiagram = new TvDiagram(view, (row) => goToEntry(positions[row] + 1));
  shownDiagram.element.ariaLabel = "Space-time diagram. The up and down arrows select a step.";
  shownDiagram.ending.hidden = view.run.trace.violation === null;
  pane.replaceChildren(shownDiagram.element);
  shownDiagram.rebuild();
  if (hadFocus) shownDiagram.element.focus({ preventScroll: true });
}

/**
 * Shows the state after the last step.
 * @param {TvView} view
 */
function showState(view) {
  const inspector = new TvInspector(view, toggledParts, cardLayout);
  const { element, nodes, flights } = inspector;
  const pane = pagePart(".state");
  const hadFocus = pane.contains(document.activeElement);
  const partition = tvNoteList(inspector.partitionNotes());
  element.replaceChildren(nodes, partition || "", flights);
  pane.replaceChildren(element);
  inspector.showFlights(tvMostInFlight);
  cardLayout.fill(inspector);
  if (hadFocus) nodes.focus({ preventScroll: true });
}
