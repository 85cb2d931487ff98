// Arranges stateright's page so that one screen has the scenario's name, the path, the picture and
// the state. stateright's own script still loads the steps, lists them and handles the keys.

/** How often the status is refreshed during a search, in milliseconds. */
const REFRESH_INTERVAL = 500;

/** The number and words of a step in which time passes. */
const TICK = /^ *\d+ {2}tick \d+$/;

/** @param {string} selector */
function pagePart(selector) {
  const part = document.querySelector(selector);
  if (!(part instanceof HTMLElement)) throw new Error(`the page has no ${selector}`);
  return part;
}

/**
 * @param {string} tag
 * @param {string} className
 * @param {(Node | string)[]} children
 */
function newElement(tag, className, ...children) {
  const element = document.createElement(tag);
  element.className = className;
  element.append(...children);
  return element;
}

/**
 * A pane that scrolls, also by keyboard.
 * @param {string} className
 * @param {string} label
 */
function newPane(className, label) {
  const pane = newElement("section", className);
  pane.tabIndex = 0;
  pane.ariaLabel = label;
  return pane;
}

function showScenario() {
  /** @type {{ name: string, settings: string }} */
  const { name, settings } = JSON.parse(pagePart("#scenario").textContent ?? "");
  document.title = `${name} · ${document.title}`;
  const shownSettings = newElement("span", "settings", settings);
  shownSettings.title = settings;
  pagePart("header").prepend(newElement("h1", "scenario", name), shownSettings);
}

/**
 * Shows a text with an element for each line, so that a line that wraps can be indented.
 * @param {HTMLElement} pane
 * @param {string} text
 */
function showLines(pane, text) {
  const lines = text.trimEnd().split("\n");
  const isViolation = (/** @type {string} */ line) => line.startsWith('violates "');
  pane.replaceChildren(
    ...lines.map((line) => newElement("div", isViolation(line) ? "violation" : "", line)),
  );
  pane.scrollTop = 0;
}

/**
 * Shows the diagram of the path to a step, unless another step is selected in the meantime.
 * @param {HTMLElement} pane
 * @param {ExplorerStep} step
 */
async function showPicture(pane, step) {
  pane.ariaBusy = "true";
  // stateright selects the end of the path, and then each step back to the one in the address.
  await Promise.resolve();
  if (step !== app.selectedStep()) return;
  const pictures = step.path === "" ? [] : [await fetchPicture(step)];
  if (step !== app.selectedStep()) return;
  pane.replaceChildren(...pictures);
  scrollToLastStep(pane);
  keepHeadsInView(pane);
  pane.ariaBusy = "false";
}

/** @param {ExplorerStep} step */
async function fetchPicture(step) {
  const answer = await fetch(`/.picture${step.path}`);
  return new DOMParser().parseFromString(await answer.text(), "image/svg+xml").documentElement;
}

/** @param {HTMLElement} pane */
function scrollToLastStep(pane) {
  const last = [...pane.querySelectorAll("[data-step]")].at(-1);
  if (!last) return;
  pane.scrollTop = pane.scrollHeight;
  // A long violation below the step must not push the step out of view.
  const above = last.getBoundingClientRect().top - pane.getBoundingClientRect().top;
  pane.scrollTop += Math.min(0, above - pane.clientHeight / 3);
}

/** @param {HTMLElement} pane */
function keepHeadsInView(pane) {
  const svg = pane.querySelector("svg");
  if (!svg) return;
  const scale = svg.viewBox.baseVal.height / svg.getBoundingClientRect().height;
  const offset = Math.floor(pane.scrollTop * scale);
  svg.querySelector(".heads")?.setAttribute("transform", `translate(0 ${offset})`);
}

/** Hides the entries of the path that `replay` does not list, and scrolls to the selected one. */
function tidyPath() {
  const steps = app.farthestStep().pathSteps();
  const entries = pagePart(".path-list").querySelectorAll("li");
  entries.forEach((entry, index) => {
    const [step, next] = [steps[index], steps[index + 1]];
    const isOnlyStart = step.path === "" && step.nextSteps().length === 1;
    // The words of a tick count the ticks before it.
    const isCounted = TICK.test(step.action) && next !== undefined && TICK.test(next.action);
    const isSelected = step === app.selectedStep();
    entry.hidden = (isOnlyStart || isCounted) && !isSelected;
  });
  const selected = entries[steps.indexOf(app.selectedStep())];
  // On a narrow screen the whole page scrolls, and it must stay where it is.
  const { scrollX, scrollY } = window;
  selected?.scrollIntoView({ block: "nearest" });
  window.scrollTo(scrollX, scrollY);
}

/** Refreshes the status until the search ends. stateright does so only every five seconds. */
async function followSearch() {
  for (let isDone = false; !isDone; ) {
    await new Promise((resolve) => setTimeout(resolve, REFRESH_INTERVAL));
    const status = await (await fetch("/.status")).json();
    app.status(new Status(status));
    isDone = status.done;
  }
}

function arrangePage() {
  showScenario();
  const picture = newPane("picture", "Space-time diagram");
  const outcome = newPane("outcome", "Step");
  const state = newPane("state", "State");
  pagePart(".main-flex-right").replaceChildren(
    picture,
    newElement("div", "titled", newElement("h2", "", "Step"), outcome),
    newElement("div", "titled", newElement("h2", "", "State"), state),
  );
  const show = (/** @type {ExplorerStep} */ step) => {
    showLines(outcome, step.outcome ?? "Choose a start.");
    showLines(state, step.state);
    showPicture(picture, step);
    // By then, stateright has listed the whole path.
    queueMicrotask(tidyPath);
  };
  app.selectedStep.subscribe(show);
  show(app.selectedStep());
  picture.addEventListener("scroll", () => keepHeadsInView(picture));
  pagePart("button[type=submit]").addEventListener("click", followSearch, { once: true });
}

// stateright would open before the start, where there is no state to show.
if (location.hash === "") history.replaceState(null, "", "#/steps/0");
document.addEventListener("DOMContentLoaded", arrangePage);
