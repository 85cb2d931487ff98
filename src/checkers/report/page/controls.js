// Connects the filters, the buttons, the pointer and the keyboard to the timeline.

/** How much one key or button pans, in pixels, and zooms. */
const PAN_STEP = 60;
const ZOOM_STEP = 1.5;

/**
 * An element of `page.html`.
 * @template {HTMLElement} Type
 * @param {string} id
 * @param {new () => Type} type
 */
function pageElement(id, type) {
  const element = document.getElementById(id);
  if (!(element instanceof type)) {
    throw new Error(`the page has no ${type.name} #${id}`);
  }
  return element;
}

const recorded = unpackHistory(JSON.parse(pageElement("data", HTMLScriptElement).text));
const timeline = new Timeline(recorded, pageElement("timeline", HTMLCanvasElement));
const drawing = new Drawing(timeline);

/** Draws the timeline, and describes the selected call below it. */
function refresh() {
  drawing.draw();
  const call = timeline.selected;
  const rank = call?.linearized ? `, number ${call.linearized.rank} in the order` : "";
  const details = call ? `${laneName(call.process)}: ${call.text}${rank}` : "";
  pageElement("details", HTMLElement).textContent = details;
}

function connectFilters() {
  const key = pageElement("key", HTMLSelectElement);
  const processes = pageElement("processes", HTMLInputElement);
  const onlyCore = pageElement("only-core", HTMLInputElement);
  const coreProcesses = new Set(recorded.core.map((call) => call.process));
  for (const [index, name] of recorded.keys.entries()) {
    key.add(new Option(name, String(index + 1)));
  }
  key.closest("label")?.toggleAttribute("hidden", recorded.keys.length === 0);
  onlyCore.closest("label")?.toggleAttribute("hidden", recorded.core.length === 0);

  const choose = () => {
    const chosenKey = Number(key.value);
    const named = new Set(processes.value.match(/\d+/g)?.map(Number));
    const isOnlyCore = onlyCore.checked;
    timeline.choose(
      (call) =>
        (chosenKey === 0 || call.key === chosenKey) &&
        (named.size === 0 || named.has(call.process)) &&
        (!isOnlyCore || coreProcesses.has(call.process)),
    );
  };
  for (const filter of [key, processes, onlyCore]) {
    filter.addEventListener("input", () => {
      choose();
      refresh();
    });
  }

  // The page opens with the violation's key, and with only its processes if not all lanes fit.
  const coreKeys = new Set(recorded.core.map((call) => call.key));
  if (coreKeys.size === 1) {
    key.value = String(recorded.core[0].key);
  }
  choose();
  onlyCore.checked = recorded.core.length > 0 && timeline.fullHeight() - MARGIN > timeline.height;
  choose();
}

function connectButtons() {
  const actions = {
    "show-violation": () => timeline.showViolation(),
    "show-all": () => timeline.showAll(),
    "zoom-out": () => timeline.zoom(1 / ZOOM_STEP),
    "zoom-in": () => timeline.zoom(ZOOM_STEP),
  };
  for (const [id, action] of Object.entries(actions)) {
    pageElement(id, HTMLButtonElement).addEventListener("click", () => {
      action();
      refresh();
    });
  }
  pageElement("show-violation", HTMLButtonElement).hidden = recorded.core.length === 0;
}

function connectKeys() {
  /** @type {Record<string, (() => void) | undefined>} */
  const actions = {
    arrowleft: () => timeline.pan(-PAN_STEP, 0),
    arrowright: () => timeline.pan(PAN_STEP, 0),
    arrowup: () => timeline.pan(0, -PAN_STEP),
    arrowdown: () => timeline.pan(0, PAN_STEP),
    "+": () => timeline.zoom(ZOOM_STEP),
    "=": () => timeline.zoom(ZOOM_STEP),
    "-": () => timeline.zoom(1 / ZOOM_STEP),
    n: () => timeline.selectNeighbour(1),
    p: () => timeline.selectNeighbour(-1),
  };
  addEventListener("keydown", (event) => {
    const action = actions[event.key.toLowerCase()];
    const isInField = event.target instanceof Element && event.target.matches("input, select");
    if (action && !isInField && !event.altKey && !event.ctrlKey && !event.metaKey) {
      event.preventDefault();
      action();
      refresh();
    }
  });
}

function connectPointer() {
  const { canvas } = timeline;
  const select = (/** @type {PointerEvent} */ event) => {
    const call = timeline.callAt(event.offsetX, event.offsetY);
    if (call !== timeline.selected) {
      timeline.selected = call;
      refresh();
    }
  };
  canvas.addEventListener("pointerdown", (event) => {
    canvas.setPointerCapture(event.pointerId);
    // A finger can't hover.
    select(event);
  });
  canvas.addEventListener("pointermove", (event) => {
    if (event.buttons === 0) {
      select(event);
    } else {
      timeline.pan(-event.movementX, -event.movementY);
      refresh();
    }
  });
  canvas.addEventListener("wheel", (event) => {
    event.preventDefault();
    timeline.zoom(Math.exp(-event.deltaY / 400), event.offsetX);
    refresh();
  });
  canvas.addEventListener("dblclick", () => {
    if (timeline.begin === 0 && timeline.span === recorded.end) {
      timeline.showViolation();
    } else {
      timeline.showAll();
    }
    refresh();
  });
}

pageElement("result", HTMLElement).classList.toggle("violated", recorded.core.length > 0);
pageElement("core-legend", HTMLElement).hidden = recorded.core.length === 0;
connectButtons();
connectFilters();
connectKeys();
connectPointer();
new ResizeObserver(() => {
  timeline.measure();
  refresh();
}).observe(timeline.canvas);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", refresh);
timeline.showViolation();
refresh();
