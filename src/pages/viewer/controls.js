// The toolbar above the diagram, and the status line below it.

class TvControls {
  /** @param {TvViewer} viewer */
  constructor(viewer) {
    const { view } = viewer;
    this.viewer = viewer;
    this.view = view;
    this.previous = this.arrow("previous", "Previous", "M10 3L5 8L10 13", -1);
    this.next = this.arrow("next", "Next", "M6 3L11 8L6 13", 1);
    const range = { type: "range", min: 0, max: view.run.last, "aria-label": "Step" };
    this.slider = tvHtml("input", "slider", [], range);
    this.slider.addEventListener("input", () => viewer.goTo(this.slider.valueAsNumber));
    this.position = tvHtml("span", "position");
    // The slider must not change its length while it is dragged.
    this.position.style.minWidth = `${8 + 2 * String(view.run.number(view.run.last)).length}ch`;
    this.query = tvHtml("input", "query", [], { type: "search" });
    this.query.addEventListener("input", () => this.filter(this.query.value));
    this.menus = [
      this.menu("lane-menu of-steps", "Lanes", () => this.laneChoices()),
      this.menu("legend", "Legend", tvLegend),
    ];
    this.toSteps = tvButton("to-steps", "Steps", () => viewer.switchTo("steps"));
    this.toCalls = tvButton("to-calls", "Calls", () => viewer.switchTo("calls"));
    const group = { role: "group", "aria-label": "View" };
    this.toolbar = tvHtml("div", "toolbar", [
      view.run.trace.calls.length > 0 &&
        tvHtml("div", "modes", [this.toSteps, this.toCalls], group),
      tvHtml("div", "stepper", [this.previous, this.next, this.slider, this.position]),
      tvHtml("div", "filters", [this.query, this.foldSwitch(), this.tickSwitch(), ...this.menus]),
    ]);
    this.message = tvHtml("span", "", [], { role: "status" });
    this.foldRest = tvButton("link fold-rest", "", () => viewer.toggleRest());
    this.clear = tvButton("link clear", "Clear", () => {
      viewer.highlight(null);
      viewer.focus();
    });
    this.statusLine = tvHtml("div", "status-line", [this.message, this.foldRest, this.clear]);
  }

  /** Each of the two views has its own filter. */
  filtered() {
    return this.viewer.mode === "calls" ? this.viewer.calls : this.view;
  }

  showMode() {
    const { mode } = this.viewer;
    this.toSteps.ariaPressed = String(mode === "steps");
    this.toCalls.ariaPressed = String(mode === "calls");
    this.query.value = this.filtered().query;
    this.query.placeholder = `Filter ${mode}`;
    this.query.ariaLabel = this.query.placeholder;
  }

  /** @param {string} query */
  filter(query) {
    this.query.value = query;
    this.filtered().query = query;
    this.viewer.rearrange();
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {string} d
   * @param {number} distance
   */
  arrow(name, label, d, distance) {
    const size = { width: 16, height: 16, "aria-hidden": true };
    const icon = tvSvg("svg", "", size, [tvSvg("path", "", { d })]);
    const move = () => this.viewer.move(distance);
    return tvButton(`arrow ${name}`, icon, move, { "aria-label": label, title: label });
  }

  tickSwitch() {
    const { view } = this;
    if (!view.run.trace.steps.some((_, step) => view.isFoldedTick(step))) return null;
    const { label } = tvCheckbox("Fold ticks", view.foldsTicks, (isChecked) => {
      view.foldsTicks = isChecked;
      this.viewer.rearrange();
    });
    return tvFill(label, "ticks of-steps", [], { title: "Show the time beside the next step" });
  }

  foldSwitch() {
    const { view } = this;
    if (view.run.trace.steps.every((step) => step.matters)) return null;
    const { label } = tvCheckbox("Fold", view.foldsIrrelevant, (isChecked) => {
      view.foldsIrrelevant = isChecked;
      view.unfolded.clear();
      this.viewer.rearrange();
    });
    return tvFill(label, "folds of-steps", [], {
      title: "Fold the steps that don't lead to the violation",
    });
  }

  /**
   * @param {string} name
   * @param {string} label
   * @param {() => TvChild[]} contents
   */
  menu(name, label, contents) {
    const summary = tvHtml("summary", "", [label]);
    const menu = tvHtml("details", `menu ${name}`, [summary]);
    const fill = () => menu.append(tvHtml("div", "popup", contents(), { tabindex: -1 }));
    summary.addEventListener("click", fill, { once: true });
    menu.addEventListener("focusout", ({ relatedTarget }) => {
      if (relatedTarget instanceof Node && !menu.contains(relatedTarget)) menu.open = false;
    });
    return menu;
  }

  /** Returns whether a menu was open. */
  closeMenu() {
    const menu = this.menus.find((it) => it.open);
    if (!menu) return false;
    menu.open = false;
    menu.querySelector("summary")?.focus();
    return true;
  }

  laneChoices() {
    const { hiddenLanes, run } = this.view;
    const nodes = [...run.trace.nodes.keys()];
    /** @type {(changed: NodeIndex[], isShown: boolean) => void} */
    const show = (changed, isShown) => {
      for (const node of changed) {
        choices[node].box.checked = isShown;
        if (isShown) hiddenLanes.delete(node);
        else hiddenLanes.add(node);
      }
      this.viewer.rearrange();
    };
    const choices = nodes.map((node) =>
      tvCheckbox(run.name(node), true, (isShown) => show([node], isShown)),
    );
    const all = tvButton("link", "Show all", () => show(nodes, true));
    const none = tvButton("link", "Hide all", () => show(nodes, false));
    return [tvHtml("div", "choice", [all, none]), ...choices.map((choice) => choice.label)];
  }

  show() {
    const { view } = this;
    const { run, step, causes } = view;
    const position = `Step ${run.number(step)} of ${run.number(run.last)}`;
    this.slider.valueAsNumber = step;
    this.slider.setAttribute("aria-valuetext", `${position}: ${run.trace.steps[step].text}`);
    this.position.textContent = position;
    // A button with the attribute `disabled` would lose the focus.
    this.previous.setAttribute("aria-disabled", String(!this.viewer.canMove(-1)));
    this.next.setAttribute("aria-disabled", String(!this.viewer.canMove(1)));
    const message = this.status();
    if (this.message.textContent !== message) this.message.textContent = message;
    this.foldRest.textContent = causes?.foldsRest ? "Unfold the rest" : "Fold the rest";
    this.foldRest.hidden = !causes;
    this.clear.hidden = !causes;
  }

  status() {
    const { run, causes, passing, hiddenLanes } = this.view;
    const sentences = [];
    if (hiddenLanes.size > 0) sentences.push(`${tvCount(hiddenLanes.size, "lane")} hidden.`);
    if (passing === 0) sentences.push("No step matches the filter.");
    else if (passing <= run.last) sentences.push(`${tvCount(passing, "step")} shown.`);
    if (causes) {
      const count = causes.past.reduce((sum, isCause) => sum + isCause, -1);
      sentences.push(`Step ${run.number(causes.of)} has ${tvCount(count, "cause")}.`);
    }
    return sentences.join(" ") || "Click a step to highlight its causes.";
  }
}
