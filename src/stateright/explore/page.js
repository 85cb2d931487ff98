// Arranges stateright's page so that one screen has the scenario's name, the path, the picture and
// the state. stateright's own script still lists the properties and the next steps, and handles the
// keys. This one loads and lists the path, for which stateright's would take cubic time.

/** How many steps before and after the selected one are listed. A browser lays out each of them. */
const LISTED_AROUND = 400;

/**
 * The path that is listed: the request that loaded it, and its steps with their entries.
 * @type {{ request: string, steps: ExplorerStep[], entries: HTMLElement[] }}
 */
let listedPath = { request: "", steps: [], entries: [] };

/** Whether the page is loading what its address names. */
let isLoading = false;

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

/** @param {string} request */
async function ask(request) {
  const answer = await fetch(request);
  if (!answer.ok) throw new Error("the scenario has no such path");
  return answer;
}

function showScenario() {
  /** @type {{ name: string, settings: string, summary: string, isViolated: boolean }} */
  const { name, settings, summary, isViolated } = JSON.parse(
    pagePart("#scenario").textContent ?? "",
  );
  document.title = `${name} · ${document.title}`;
  const shownSettings = newElement("span", "settings", settings);
  shownSettings.title = settings;
  pagePart("header").prepend(newElement("h1", "scenario", name), shownSettings);
  if (summary === "") return;
  pagePart("header").after(
    newElement("p", isViolated ? "summary is-violated" : "summary", summary),
  );
}

/**
 * Gives a step the verdicts of its state.
 * @param {ExplorerStep} step
 * @param {number[]} violated the indices of the properties that the state violates
 */
function judge(step, violated) {
  /** @type {PropertyAnswer[]} */
  const checked = latestStatus.properties.map(([expectation, name, discovery], index) => [
    expectation,
    name,
    violated.includes(index) ? step.path.slice(1) : discovery,
  ]);
  const mark = { icon: "❔", summary: "Not checked here: " };
  step.properties = describeProperties(checked, (it) => getPropertyForState(it, step.path), mark);
  step.icons = step.properties.map((property) => property.icon).join(" ");
}

/**
 * @param {StepEntry} entry
 * @param {ExplorerStep} prevStep
 */
function newStep({ action, actionIndex, fingerprint, violated }, prevStep) {
  // stateright only compares this text with that of other steps.
  const step = new Step({ action, actionIndex, state: fingerprint, properties: [], prevStep });
  if (violated) judge(step, violated);
  return step;
}

/**
 * Loads a path and lists it.
 * @param {string} request
 * @param {boolean} isEmpty whether the path ends before the starts
 */
async function listPath(request, isEmpty) {
  /** @type {StepEntry[]} */
  const answer = isEmpty ? [] : await (await ask(request)).json();
  const steps = [Step.PRE_INIT];
  for (const entry of answer) steps.push(newStep(entry, steps[steps.length - 1]));
  const farthest = steps[steps.length - 1];
  farthest.pathSteps = () => steps;
  const list = document.createDocumentFragment();
  const entries = steps.map((step, index) => {
    const icons = app.showPerStateProperties() ? `${step.icons} ` : "";
    const link = newElement("a", "font-code", icons + step.action);
    // The addresses of all entries together would grow with the square of the path's length.
    link.setAttribute("href", "#");
    link.addEventListener("click", (event) => {
      event.preventDefault();
      goToEntry(index);
    });
    const entry = newElement("li", answer[index - 1]?.repeats ? "repeats" : "", link);
    // `replay` lists neither consecutive ticks one by one, nor a choice among one start.
    const isUnlisted = index === 0 ? step.nextSteps().length === 1 : answer[index - 1].isCounted;
    entry.classList.toggle("is-unlisted", isUnlisted);
    return list.appendChild(entry);
  });
  pagePart(".path-list").replaceChildren(list);
  listedPath = { request, steps, entries };
  app.farthestStep(farthest);
}

/** @param {number} index the place of an entry in the listed path */
function goToEntry(index) {
  location.hash = app.farthestStep().computeUriWithOffset(listedPath.steps.length - 1 - index);
}

/**
 * Selects a step of the listed path, and scrolls to it.
 * @param {number} offset how many steps it is before the end
 */
function selectStep(offset) {
  const { steps, entries } = listedPath;
  const index = Math.max(steps.length - 1 - offset, 0);
  const selected = steps[index];
  entries.forEach((entry, other) => {
    const isSame = other !== index && steps[other].state === selected.state;
    const isFar = Math.abs(other - index) > LISTED_AROUND;
    entry.hidden = isFar || (other !== index && entry.classList.contains("is-unlisted"));
    entry.firstElementChild?.classList.toggle("is-selected-state", other === index);
    entry.firstElementChild?.classList.toggle("is-same-state", isSame);
  });
  pagePart(".path-list").classList.toggle("has-earlier", index > LISTED_AROUND);
  pagePart(".path-list").classList.toggle("has-later", offset > LISTED_AROUND);
  app.selectedStep(selected);
  // On a narrow screen the whole page scrolls, and it must stay where it is.
  const { scrollX, scrollY } = window;
  entries[index].scrollIntoView({ block: "nearest" });
  window.scrollTo(scrollX, scrollY);
  return selected;
}

/**
 * Shows a text with an element for each line, so that a line that wraps can be indented.
 * @param {HTMLElement} pane
 * @param {string} text
 */
function showLines(pane, text) {
  const lines = text.trimEnd().split("\n");
  pane.replaceChildren(...lines.map((line) => newElement("div", "", line)));
  pane.scrollTop = 0;
}

/**
 * Shows what a step did. Returns whether a property is violated there.
 * @param {ExplorerStep} step
 */
async function showStep(step) {
  /** @type {{ outcome: string, isViolated: boolean, violated: number[] }} */
  const { outcome, isViolated, violated } = await (await ask(`/.step${step.path}`)).json();
  showLines(pagePart(".outcome"), outcome);
  if (isViolated) pagePart(".outcome div").className = "violation";
  judge(step, violated);
  app.selectedStep.valueHasMutated();
  return isViolated;
}

/** The query for a list of steps. To judge each state takes time, so it is done only on demand. */
function listQuery() {
  return app.showPerStateProperties() ? "?violated" : "";
}

/** @param {ExplorerStep} step */
async function loadNextSteps(step) {
  /** @type {StepEntry[]} */
  const answer = await (await ask(`/.next${step.path}${listQuery()}`)).json();
  step.nextSteps(answer.map((entry) => newStep(entry, step)));
}

/** @param {string} text */
function showNoStep(text) {
  showLines(pagePart(".outcome"), text);
  pagePart(".state").replaceChildren();
  pagePart(".picture").replaceChildren();
}

/** The path and the selected step in the page's address, such as `#/steps/0/2/1?offset=1`. */
function wantedStep() {
  const [address, query] = location.hash.replace(/^#(\/steps)?/, "").split("?");
  const path = address.replace(/\/$/, "");
  const offset = Number(new URLSearchParams(query).get("offset")?.match(/^\d+$/) ?? 0);
  return { request: `/.path${path}${listQuery()}`, isEmpty: path === "", offset };
}

/** Shows the step in the page's address, and returns it if it violates a property. */
async function showWantedStep() {
  const { request, isEmpty, offset } = wantedStep();
  if (request !== listedPath.request) {
    await Promise.all([refreshStatus(), loadNextSteps(Step.PRE_INIT)]);
    await listPath(request, isEmpty);
    if (request !== wantedStep().request) return null;
  }
  const step = selectStep(offset);
  if (step === Step.PRE_INIT) {
    showNoStep("Choose a start.");
    return null;
  }
  const [isViolated] = await Promise.all([
    showStep(step),
    loadRun(step, "").then((run) => {
      showPicture(run);
      showState(run.view);
    }),
    loadNextSteps(step),
  ]);
  return isViolated ? step : null;
}

/** Shows the step in the page's address. Steps that the user passes meanwhile are not loaded. */
async function followAddress() {
  const { request, offset } = wantedStep();
  if (request === listedPath.request) selectStep(offset);
  if (isLoading) return;
  isLoading = true;
  pagePart(".picture").ariaBusy = "true";
  let shown = "";
  let violating = null;
  while (shown !== JSON.stringify(wantedStep())) {
    shown = JSON.stringify(wantedStep());
    violating = await showWantedStep().catch((error) => {
      showNoStep(`The step can't be shown: ${error.message}`);
      return null;
    });
  }
  isLoading = false;
  // The search for the point of no return may take seconds, and the user may go on meanwhile.
  const picture = violating && (await loadRun(violating, "?no-return").catch(() => null));
  if (isLoading || shown !== JSON.stringify(wantedStep())) return;
  if (picture) showPicture(picture);
  pagePart(".picture").ariaBusy = "false";
}

function arrangePage() {
  showScenario();
  extendStatus();
  const picture = newElement("section", "picture");
  pagePart(".main-flex-right").classList.add("tv");
  pagePart(".main-flex-right").replaceChildren(
    picture,
    newElement("div", "titled", newElement("h2", "", "Step"), newPane("outcome", "Step")),
    newElement("div", "titled", newElement("h2", "", "State"), newElement("div", "state")),
  );
  ko.cleanNode(pagePart(".path-list"));
  new ResizeObserver(() => shownDiagram?.rebuild()).observe(picture);
  window.addEventListener("hashchange", followAddress);
  app.showPerStateProperties.subscribe(followAddress);
  followAddress();
}

// stateright installs and calls its own loader of paths under this name.
Object.defineProperty(window, "onhashchange", { get: () => () => {}, set: () => {} });
// stateright would open before the start, where there is no state to show.
if (location.hash === "") history.replaceState(null, "", "#/steps/0");
document.addEventListener("DOMContentLoaded", arrangePage);
