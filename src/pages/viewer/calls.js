// The view of the calls: a track for each client, a bar for each call, and the faults above them.

/** The width of the column with the clients, in pixels. */
const tvClientColumn = 60;
/** A label that needs more pixels is cut. The table below the bars has all of it. */
const tvWidestLabel = 300;
/** A narrower bar has no label. */
const tvNarrowestLabel = 36;

/**
 * The two lines of a call's bar.
 * @param {Call} call
 */
function tvBarLabel(call) {
  return [`${call.contradicts ? "⚠ " : ""}${call.id} ${call.op}`, tvOutcomeText(call)];
}

class TvCalls {
  static count = 0;

  /** @param {TvViewer} viewer */
  constructor(viewer) {
    this.viewer = viewer;
    this.run = viewer.run;
    this.idPrefix = `tv-${TvCalls.count++}-call-`;
    this.query = "";
    this.timeline = new TvTimeline([], [], () => 0);
    this.faults = tvFaults(this.run);
    /** @type {Call | undefined} */
    this.selected = undefined;
    /** @type {Map<Call, HTMLElement>} */
    this.elements = new Map();
    this.cursor = tvHtml("div", "cursor");
    this.chart = tvHtml("div", "chart", [], {
      role: "listbox",
      tabindex: 0,
      "aria-label": "Calls. The arrow keys move, and Enter shows the steps of a call.",
    });
    this.table = tvHtml("div", "call-table");
    this.message = tvHtml("span", "", [], { role: "status" });
    this.fits = tvCheckbox("Fit the contradicting calls", true, () => this.rebuild());
    const status = tvHtml("div", "status-line", [this.message, this.fits.label]);
    this.element = tvHtml("div", "calls", [this.chart, this.table, status]);
  }

  /** The width of the visible part of the axis. */
  room() {
    return this.chart.clientWidth - tvClientColumn;
  }

  /** The timeline of the calls that pass the filter. */
  filtered() {
    const phrases = tvPhrases(this.query);
    const calls = this.run.trace.calls.filter((call) => {
      const text = `${tvResultText(call)} ${this.run.name(call.node)}`.toLowerCase();
      return phrases.every((phrase) => text.includes(phrase));
    });
    const context = document.createElement("canvas").getContext("2d");
    if (context) context.font = `12px ${getComputedStyle(this.chart).fontFamily}`;
    return new TvTimeline(calls, this.faults, (label) => {
      const widths = label.map((line) => context?.measureText(line).width ?? Infinity);
      return Math.min(Math.max(...widths) + 18, tvWidestLabel);
    });
  }

  /** Starts anew after a change of the filter or the size, at the contradicting calls. */
  rebuild() {
    if (this.chart.clientWidth === 0) return;
    const timeline = this.filtered();
    const room = this.room() - 80;
    this.timeline = timeline;
    this.fits.label.hidden = timeline.markedSpan().width <= room;
    if (this.fits.box.checked) timeline.fit(room);
    this.elements.clear();
    const tracks = timeline.tracks().map(({ client, bars }) =>
      this.track(
        "track",
        String(client),
        bars.map((bar) => this.bar(bar)),
      ),
    );
    const faults = timeline.faultTracks().map((bars, place) =>
      this.track(
        "fault-track",
        place === 0 ? "Faults" : "",
        bars.map((bar) => tvFaultBar(this.viewer, bar)),
      ),
    );
    const sheet = tvHtml("div", "sheet", [this.axis(), ...faults, ...tracks, this.cursor]);
    sheet.style.width = `${tvClientColumn + timeline.width}px`;
    this.chart.style.setProperty("--tv-clients", `${tvClientColumn}px`);
    this.chart.replaceChildren(sheet);
    const { top } = sheet.getBoundingClientRect();
    // The points lie on the lower edges of the bars, where they hide no label.
    /** @param {TvBar} bar */
    const yOf = ({ call }) => (this.elements.get(call)?.getBoundingClientRect().bottom ?? 0) - top;
    sheet.append(tvOrders(this.run.trace, timeline.bars, yOf));
    this.message.textContent = this.status();
    const { left, width } = timeline.markedSpan();
    this.chart.scrollLeft = left - (this.room() - width) / 2;
    this.show();
  }

  status() {
    const [shown, all] = [this.timeline.bars.length, this.run.trace.calls.length];
    if (shown === 0) return "No call matches the filter.";
    const count = `${shown < all ? `${shown} of ` : ""}${tvCount(all, "call")}`;
    const orders = tvOrdersText(this.run.trace);
    return `${count}. The axis has step numbers, and is not to scale. ${orders}`;
  }

  /**
   * @param {string} classes
   * @param {string} name
   * @param {TvChild[]} children
   */
  track(classes, name, children) {
    const client = tvHtml("div", "client", [name], { "aria-hidden": true });
    return tvHtml("div", classes, [client, tvHtml("div", "track-body", children)]);
  }

  /** The step numbers of as many events as have room. */
  axis() {
    const numbers = [];
    let previous = { x: -Infinity, step: -1 };
    for (const event of this.timeline.events) {
      if (event.x < previous.x + 48 || event.step === previous.step) continue;
      const style = `left: ${event.x}px`;
      const number = String(this.run.number(event.step));
      numbers.push(tvHtml("span", "", [number], { style, "aria-hidden": true }));
      previous = event;
    }
    return this.track("axis", "Client", numbers);
  }

  /** @param {TvBar} bar */
  bar({ call, left, right }) {
    const outcome = call.ended === null ? "pending" : (call.outcome ?? "ok");
    const classes = `call call-${outcome} ${call.contradicts ? "contradicts" : ""}`;
    const label =
      right - left >= tvNarrowestLabel &&
      tvHtml(
        "div",
        "call-label",
        tvBarLabel(call).map((line) => tvHtml("div", "", [line])),
      );
    const element = tvHtml("div", classes, [label], {
      id: this.idPrefix + this.elements.size,
      role: "option",
      title: tvResultText(call) + (call.contradicts ? " (contradicting call)" : ""),
      style: `left: ${left}px; width: ${right - left}px`,
    });
    element.addEventListener("click", () => this.select(call));
    element.addEventListener("dblclick", () => this.viewer.showInSteps(call.invoked));
    this.elements.set(call, element);
    return element;
  }

  /** @param {Call | undefined} call */
  select(call) {
    if (!call) return;
    this.selected = call;
    this.viewer.goTo(call.ended ?? call.invoked);
  }

  /** The call that stands for the current step. At the violation it is a contradicting one. */
  barOfStep() {
    const { step } = this.viewer.view;
    const { bars, marked, events } = this.timeline;
    const chosen = bars.find(({ call }) => call === this.selected);
    if (chosen && [chosen.call.invoked, chosen.call.ended].includes(step)) return chosen;
    if (step === this.run.last && marked.length > 0) return marked.at(-1);
    const latest = events.findLast((event) => event.bar.call && event.step <= step)?.bar;
    return latest?.call ? latest : bars.at(0);
  }

  /**
   * The call that is invoked some calls after the selected one, or before it.
   * @param {number} distance
   */
  callAtDistance(distance) {
    const { bars } = this.timeline;
    const index = bars.findIndex(({ call }) => call === this.selected);
    return bars.at(tvClamp(index + distance, 0, bars.length - 1))?.call;
  }

  /**
   * The nearest call on the track below the selected one, or above it.
   * @param {number} direction
   */
  callOnNextTrack(direction) {
    const from = this.barOfStep();
    if (!from) return undefined;
    const tracks = this.timeline.tracks();
    const track = tracks[tracks.findIndex(({ bars }) => bars.includes(from)) + direction];
    const middle = (from.left + from.right) / 2;
    /** @param {TvBar} bar */
    const gap = ({ left, right }) => Math.abs(middle - tvClamp(middle, left, right));
    return track?.bars.reduce((best, bar) => (gap(bar) < gap(best) ? bar : best)).call;
  }

  /** Shows the current step, and selects its call. */
  show() {
    const bar = this.barOfStep();
    const element = bar && this.elements.get(bar.call);
    this.selected = bar?.call;
    this.cursor.style.left = `${tvClientColumn + this.timeline.x(this.viewer.view.step)}px`;
    this.chart.querySelector("[aria-selected]")?.removeAttribute("aria-selected");
    this.chart.setAttribute("aria-activedescendant", element?.id ?? "");
    this.fillTable();
    if (!bar || !element) return;
    element.setAttribute("aria-selected", "true");
    this.reveal(bar, element);
  }

  /**
   * Scrolls as little as possible to show the label of a bar.
   * @param {TvBar} bar
   * @param {HTMLElement} element
   */
  reveal({ left, right, wanted }, element) {
    const { chart } = this;
    const needed = Math.min(wanted, right - left) + tvEventGap;
    chart.scrollLeft = tvClamp(chart.scrollLeft, left + needed - this.room(), right - needed);
    const top = element.getBoundingClientRect().top - chart.getBoundingClientRect().top;
    chart.scrollTop += top - tvClamp(top, 34, chart.clientHeight - element.offsetHeight - 6);
  }

  /** Lists the selected and the contradicting calls in full, with links to their steps. */
  fillTable() {
    const calls = this.timeline.marked.map((bar) => bar.call);
    if (this.selected && !this.selected.contradicts) calls.unshift(this.selected);
    const heads = ["Call", "Operation", "Outcome", "Node", "Invoked", "Ended"];
    if (this.run.trace.orders?.length) heads.push("Order");
    const head = tvHtml(
      "tr",
      "",
      heads.map((text) => tvHtml("th", "", [text])),
    );
    // The keys would stop working if the focus went away with its element.
    if (this.table.contains(document.activeElement)) this.viewer.focus();
    this.table.replaceChildren(tvHtml("table", "", [head, ...calls.map((it) => this.row(it))]));
  }

  /** @param {Call} call */
  row(call) {
    /** @type {(classes: string, step: StepIndex) => HTMLElement} */
    const link = (classes, step) => {
      const text = `step ${this.run.numberAndTime(step)}`;
      return tvButton(`link ${classes}`, text, () => this.viewer.showInSteps(step));
    };
    const mark = call.contradicts && tvHtml("span", "note note-bad", ["contradicting"]);
    const cells = [
      [tvButton("link", call.id, () => this.select(call)), " ", mark],
      [call.op],
      [tvOutcomeText(call), call.outcome === "unknown" && "; it may still take effect"],
      [this.run.name(call.node)],
      [link("invoked", call.invoked)],
      [call.ended !== null && link("ended", call.ended)],
    ].map((children) => tvHtml("td", "", children));
    const { trace } = this.run;
    if (trace.orders?.length) cells.push(tvHtml("td", "", [tvPlaceInOrder(trace, call)]));
    return tvHtml("tr", call === this.selected ? "current" : "", cells);
  }
}
