// The viewer of a run. It connects the parts, and handles the keyboard.

/** @typedef {"steps" | "calls"} TvMode */
/**
 * @typedef {object} TvOptions
 * @property {number} [step] The number of the step to show first; by default the last one.
 * @property {(number: number, mode: TvMode) => void} [onStep] Is called when the user goes to
 *   another step or view.
 * @property {TvMode} [mode] The view to show first; by default the steps.
 */

/** @type {Record<string, number | undefined>} The number of rows by which each key moves. */
const tvKeyDistances = {
  ArrowLeft: -1,
  ArrowUp: -1,
  ArrowRight: 1,
  ArrowDown: 1,
  PageUp: -10,
  PageDown: 10,
  Home: -Infinity,
  End: Infinity,
};

class TvViewer {
  /**
   * @param {HTMLElement} parent
   * @param {Trace} trace
   * @param {TvOptions} options
   */
  constructor(parent, trace, options) {
    this.onStep = options.onStep;
    this.run = new TvRun(trace);
    this.view = new TvView(this.run);
    /** @type {TvMode} */
    this.mode = "steps";
    this.calls = new TvCalls(this);
    this.heading = new TvHeading(this.run, (number) => this.jumpTo(number));
    this.controls = new TvControls(this);
    this.diagram = new TvDiagram(this.view, (step) => this.activate(step));
    this.inspector = new TvInspector(this.view);
    const left = tvHtml("div", "left", [this.diagram.element, this.controls.statusLine]);
    const parts = [
      this.heading.element,
      this.controls.toolbar,
      left,
      this.inspector.element,
      this.calls.element,
    ];
    // A click anywhere in the viewer keeps the focus in it, and so the keys keep working.
    this.root = tvHtml("div", "", [tvHtml("div", "frame", parts)], { class: "tv", tabindex: -1 });
    this.root.addEventListener("keydown", (event) => {
      if (event.ctrlKey || event.altKey || event.metaKey || !this.handleKey(event)) return;
      event.preventDefault();
      event.stopPropagation();
    });
    if (options.step !== undefined) this.view.step = this.run.stepNumbered(options.step);
    this.view.arrange();
    this.unfoldAround(this.view.step);
    this.setMode(options.mode ?? "steps");
    parent.replaceChildren(this.root);
    this.size = "";
    this.resized();
    this.observer = new ResizeObserver(() => this.resized());
    this.observer.observe(this.diagram.element, { box: "border-box" });
    this.observer.observe(this.calls.element);
  }

  resized() {
    this.heading.resized();
    const { offsetWidth, offsetHeight } = this.shownPart().element;
    const size = `${this.mode} ${offsetWidth} ${offsetHeight}`;
    if (size !== this.size) {
      this.shownPart().rebuild();
      this.inspector.layout = new TvCardLayout();
      this.showStep();
    }
    this.size = size;
    this.controls.show();
  }

  shownPart() {
    return this.mode === "calls" ? this.calls : this.diagram;
  }

  focus() {
    const element = this.mode === "calls" ? this.calls.chart : this.diagram.element;
    element.focus({ preventScroll: true });
  }

  /** @param {TvMode} mode */
  setMode(mode) {
    this.mode = this.run.trace.calls.length > 0 ? mode : "steps";
    this.root.dataset.mode = this.mode;
    this.controls.showMode();
  }

  /** @param {TvMode} mode */
  switchTo(mode) {
    if (mode !== this.mode) {
      this.setMode(mode);
      if (this.mode === "steps") this.unfoldAround(this.view.step);
      this.resized();
      this.onStep?.(this.run.number(this.view.step), this.mode);
    }
    this.focus();
  }

  /** @param {StepIndex} step */
  showInSteps(step) {
    this.view.query = "";
    this.view.arrange();
    this.goTo(step);
    this.switchTo("steps");
  }

  /** @param {Call} call */
  showInCalls(call) {
    this.calls.query = "";
    this.calls.selected = call;
    this.switchTo("calls");
  }

  showStep() {
    this.root.dataset.step = String(this.run.number(this.view.step));
    this.controls.show();
    this.inspector.show((call) => this.showInCalls(call));
  }

  /** Applies a change of the filters or the folds. */
  rearrange() {
    this.view.arrange();
    this.shownPart().rebuild();
    this.showStep();
  }

  /** @param {StepIndex} step */
  goTo(step) {
    const { view } = this;
    if (step !== view.step) {
      const changesRows = view.isFoldedTick(step) || view.isFoldedTick(view.step);
      view.step = step;
      if (changesRows) {
        view.arrange();
        this.diagram.rebuild();
      }
      this.showStep();
      this.onStep?.(this.run.number(step), this.mode);
    }
    if (this.mode === "calls") {
      this.calls.show();
      this.controls.show();
    } else {
      this.diagram.reveal();
    }
  }

  /** @param {number} distance The number of rows or calls. */
  move(distance) {
    if (this.mode === "calls") this.calls.select(this.calls.callAtDistance(distance));
    else this.goTo(this.view.stepAtDistance(distance));
  }

  /** @param {number} distance */
  canMove(distance) {
    if (this.mode === "calls") return this.calls.callAtDistance(distance) !== this.calls.selected;
    return this.view.stepAtDistance(distance) !== this.view.step;
  }

  /**
   * Goes to a step that a link or an address names, even if it is folded.
   * @param {number} number
   */
  jumpTo(number) {
    const step = this.run.stepNumbered(number);
    if (this.unfoldAround(step)) this.rearrange();
    this.goTo(step);
  }

  /**
   * Returns whether the step was folded.
   * @param {StepIndex} step
   */
  unfoldAround(step) {
    const row = this.view.rowOf(step);
    if (!row || row.count === 1) return false;
    this.view.unfold(row);
    return true;
  }

  /**
   * What a click or Enter does: it opens a fold, or it turns the highlight of the causes on or off.
   * @param {StepIndex} step
   */
  activate(step) {
    this.goTo(step);
    if (this.unfoldAround(step)) this.rearrange();
    else this.highlight(this.view.causes?.of === step ? null : step);
  }

  /** @param {StepIndex | null} step */
  highlight(step) {
    const { view } = this;
    const foldsRest = view.causes?.foldsRest ?? false;
    view.causes = step === null ? null : { of: step, past: this.run.causalPast(step), foldsRest };
    if (foldsRest) this.rearrange();
    this.controls.show();
    this.diagram.paint();
  }

  /** Folds or unfolds the steps that are not highlighted. */
  toggleRest() {
    const { causes, unfolded } = this.view;
    if (!causes) return;
    causes.foldsRest = !causes.foldsRest;
    unfolded.clear();
    this.rearrange();
  }

  /**
   * Returns whether the key was used. The page around the viewer gets the others.
   * @param {KeyboardEvent} event
   */
  handleKey({ key, target }) {
    const { calls, controls, view } = this;
    if (key === "Escape") return this.escape(target);
    if (target === controls.query) {
      if (key === "Enter") this.focus();
      return key === "Enter";
    }
    if (key === "/") {
      controls.query.focus();
      return true;
    }
    if (key.toLowerCase() === "c") {
      this.switchTo(this.mode === "calls" ? "steps" : "calls");
      return true;
    }
    if (key === "Enter" || key === " ") {
      if (![this.diagram.element, calls.chart, this.root].some((it) => it === target)) return false;
      if (this.mode === "steps") this.activate(view.step);
      else if (calls.selected) this.showInSteps(calls.selected.invoked);
      return true;
    }
    const distance = tvKeyDistances[key];
    // The slider has its own keys, and the other parts that scroll need the vertical ones.
    const scrolls = target instanceof Element && target.closest(".tv-inspector, .tv-popup");
    const isHorizontal = key === "ArrowLeft" || key === "ArrowRight";
    if (!distance || target === controls.slider || (scrolls && !isHorizontal)) return false;
    const changesTrack = this.mode === "calls" && (key === "ArrowUp" || key === "ArrowDown");
    if (changesTrack) calls.select(calls.callOnNextTrack(distance));
    else this.move(distance);
    return true;
  }

  /** @param {EventTarget | null} target */
  escape(target) {
    const { controls, view } = this;
    if (controls.closeMenu()) return true;
    if (target === controls.query) controls.filter("");
    else if (view.causes && this.mode === "steps") this.highlight(null);
    else return false;
    this.focus();
    return true;
  }
}

/**
 * Fills an element, which must have a height, with the viewer of a run.
 * @param {HTMLElement} element
 * @param {Trace} trace
 * @param {TvOptions} options
 * @returns {{ show(number?: number): void, switchTo(mode: TvMode): void, focus(): void,
 *   destroy(): void }} `show` goes to a step, by default to the last one, and `focus` gives the
 *   keyboard to the diagram.
 */
function mountViewer(element, trace, options = {}) {
  const viewer = new TvViewer(element, trace, options);
  return {
    show: (number = Infinity) => viewer.jumpTo(number),
    switchTo: (mode) => viewer.switchTo(mode),
    focus: () => viewer.focus(),
    destroy() {
      viewer.observer.disconnect();
      viewer.root.remove();
    },
  };
}
