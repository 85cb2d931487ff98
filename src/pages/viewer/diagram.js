// The scrolling diagram. Only the rows near the visible part are in the document. Labels wrap, so
// a row's height is estimated until the row has been in the document.

/** The height of a row with one line, in pixels. */
const tvRowHeight = 28;
/** Rows this far outside the visible part are in the document, too. */
const tvOverscan = 240;
/** Up to this many rows are all in the document, so that the browser's own search finds them. */
const tvFewRows = 120;

class TvDiagram {
  static count = 0;

  /**
   * @param {TvView} view
   * @param {(step: StepIndex) => void} onClick
   */
  constructor(view, onClick) {
    this.view = view;
    this.idPrefix = `tv-${TvDiagram.count++}-step-`;
    this.lanes = new TvLanes(view.run);
    /** @type {number[]} */
    this.heights = [];
    /** @type {number[]} The top of each row, and then the end of the last. */
    this.tops = [0];
    /** @type {Map<number, HTMLElement>} The rows in the document, by their index. */
    this.mounted = new Map();
    this.drawnScrollTop = 0;
    this.list = tvHtml("div", "rows");
    this.svg = tvSvg("svg", "drawing", { "aria-hidden": true });
    this.canvas = tvHtml("div", "canvas", [this.list, this.svg]);
    const ending = tvEnding(view.run);
    // The heading already tells the verdict, and a list box may contain only options.
    ending.setAttribute("aria-hidden", "true");
    this.ending = ending;
    this.element = tvHtml("div", "diagram", [this.lanes.header, this.canvas, ending], {
      role: "listbox",
      tabindex: 0,
      "aria-label": "Steps. The arrow keys move, and Enter highlights the causes of a step.",
    });
    this.element.addEventListener("scroll", () => this.scrolled());
    this.element.addEventListener("click", ({ target }) => {
      const clicked = target instanceof Element && target.closest("[data-index]");
      // A drag that selects text ends with a click, too.
      if (clicked && getSelection()?.type !== "Range")
        onClick(Number(clicked.getAttribute("data-index")));
    });
  }

  /** The height of the visible part below the header. */
  room() {
    return this.element.clientHeight - this.lanes.header.offsetHeight;
  }

  /** @param {number} y */
  rowAt(y) {
    return tvSearch(this.heights.length - 1, (index) => this.tops[index + 1] > y);
  }

  /**
   * Starts anew after a change of the rows, the lanes or the size. The current step stays in place.
   */
  rebuild() {
    const { view, lanes, element } = this;
    if (element.clientWidth === 0) return;
    const current = this.list.querySelector(".tv-current");
    const offset = current instanceof HTMLElement ? current.offsetTop - element.scrollTop : null;
    lanes.layOut(element.clientWidth, view.hiddenLanes);
    element.style.setProperty("--tv-number", `${lanes.numberWidth}px`);
    element.style.setProperty("--tv-lanes", `${lanes.width}px`);
    element.style.setProperty("--tv-text", `${lanes.textWidth}px`);
    const perLine = lanes.textWidth / 7.5;
    this.heights = view.rows.map(({ first }) => {
      const extraLines = Math.floor(view.run.trace.steps[first].text.length / perLine);
      return tvRowHeight + 18 * extraLines;
    });
    this.sumHeights();
    this.mounted.clear();
    this.list.replaceChildren();
    this.place(view.rowFrom(view.step), offset ?? this.room() / 2);
    this.reveal();
  }

  sumHeights() {
    this.tops = [0];
    for (const [index, height] of this.heights.entries()) this.tops.push(this.tops[index] + height);
    this.canvas.style.height = `${this.tops[this.heights.length]}px`;
  }

  scrolled() {
    const { scrollTop } = this.element;
    if (this.element.clientWidth === 0 || this.heights.length <= tvFewRows) return;
    if (Math.abs(scrollTop - this.drawnScrollTop) < tvOverscan / 3) return;
    const anchor = this.rowAt(scrollTop);
    this.place(anchor, this.tops[anchor] - scrollTop);
    this.paint();
  }

  /** Scrolls the current step into view, and paints. */
  reveal() {
    const { view, element } = this;
    if (element.clientWidth === 0 || this.heights.length !== view.rows.length) return;
    const index = Math.min(view.rowFrom(view.step), view.rows.length - 1);
    // The first pass measures the row, and the second uses its real height.
    for (let pass = 0; pass < 2 && index >= 0; pass++) {
      const room = this.room();
      const margin = Math.min(2 * tvRowHeight, room / 5);
      const below = index === view.rows.length - 1 ? this.ending.offsetHeight + 24 : margin;
      const lowest = room - this.heights[index] - below;
      const offset = this.tops[index] - element.scrollTop;
      this.place(index, Math.max(Math.min(offset, lowest), tvClamp(lowest, 0, margin)));
    }
    this.revealLane();
    this.paint();
  }

  revealLane() {
    const { view, lanes, element } = this;
    const { node } = view.run.trace.steps[view.step];
    const x = node === null ? null : lanes.x[node];
    if (x === null) return;
    const visible = element.clientWidth - lanes.numberWidth - lanes.textWidth;
    element.scrollLeft = tvClamp(element.scrollLeft, x + 30 - visible, x - 30);
  }

  /**
   * Scrolls a row to an offset from the header, and puts the rows around it into the document.
   * @param {number} anchor
   * @param {number} offset
   */
  place(anchor, offset) {
    const count = this.heights.length;
    const room = this.room();
    // Measured heights move the rows, so that others may come into view.
    for (let pass = 0; pass < 4; pass++) {
      const top = tvClamp(this.tops[anchor] - offset, 0, this.tops[count] - room);
      if (count <= tvFewRows) this.mount(0, count - 1);
      else this.mount(this.rowAt(top - tvOverscan), this.rowAt(top + room + tvOverscan));
      if (!this.measure()) break;
    }
    this.list.style.paddingTop = `${this.tops[this.mountedRange().first]}px`;
    const scrollTop = this.tops[anchor] - offset;
    // Setting the position would stop a smooth scroll.
    if (Math.abs(scrollTop - this.element.scrollTop) >= 1) this.element.scrollTop = scrollTop;
    this.drawnScrollTop = this.element.scrollTop;
  }

  mountedRange() {
    const first = Math.min(this.heights.length, ...this.mounted.keys());
    return { first, end: first + this.mounted.size };
  }

  /**
   * @param {number} first
   * @param {number} last
   */
  mount(first, last) {
    for (const [index, row] of this.mounted) {
      if (index >= first && index <= last) continue;
      row.remove();
      this.mounted.delete(index);
    }
    /** @type {HTMLElement | null} */
    let next = null;
    for (let index = last; index >= first; index--) {
      /** @type {HTMLElement} */
      const row = this.mounted.get(index) ?? this.list.insertBefore(this.makeRow(index), next);
      this.mounted.set(index, row);
      next = row;
    }
  }

  /** Returns whether a height has changed. */
  measure() {
    let changed = false;
    for (const [index, { offsetHeight }] of this.mounted) {
      changed ||= offsetHeight !== this.heights[index];
      this.heights[index] = offsetHeight;
    }
    if (changed) this.sumHeights();
    return changed;
  }

  /** @param {number} index */
  makeRow(index) {
    const { run, rows } = this.view;
    const row = rows[index];
    const isFold = row.count > 1;
    const classes = [
      isFold ? "row fold" : "row",
      row.last === run.noReturn ? "no-return" : "",
      run.trace.steps[row.first].matters ? "" : "irrelevant",
    ];
    const number = tvHtml("div", "number", [isFold ? "⋮" : String(run.number(row.first))]);
    const time = this.view.timeAfterFoldedTicks(index);
    const clock = time !== null && tvHtml("span", "time", [`time ${run.time(time)}`]);
    if (clock) classes.push("after-ticks");
    const label = tvHtml("div", "label", [clock, ...tvRowLabel(this.view, row)]);
    const element = tvHtml("div", classes.join(" "), [number, label], {
      id: this.idPrefix + row.first,
      role: "option",
      "aria-posinset": index + 1,
      "aria-setsize": rows.length,
      "data-index": row.first,
    });
    for (const partition of isFold ? [] : run.partitionsAt[row.first]) {
      element.style.minHeight = `${tvRowHeight + tvPartitionHeight(run.shape(partition))}px`;
    }
    return element;
  }

  /**
   * Where the event of a step is. A step that is filtered out lies between two rows.
   * @param {StepIndex} step
   */
  y(step) {
    const index = this.view.rowFrom(step);
    const isInRow = index < this.view.rows.length && this.view.rows[index].first <= step;
    return this.tops[index] + (isInRow ? tvRowHeight / 2 : 0);
  }

  /** Shows the current step and the causes in the rows, and draws beside them. */
  paint() {
    const { view, lanes, element, tops } = this;
    const current = view.rowOf(view.step);
    element.removeAttribute("aria-activedescendant");
    for (const [index, mounted] of this.mounted) {
      const row = view.rows[index];
      const isCause = view.causes?.past.subarray(row.first, row.last + 1).includes(1);
      mounted.classList.toggle("tv-current", row === current);
      mounted.classList.toggle("tv-cause", isCause === true);
      mounted.classList.toggle("tv-dimmed", isCause === false);
      mounted.setAttribute("aria-selected", String(row === current));
      if (isCause) mounted.setAttribute("aria-description", "highlighted as a cause");
      else mounted.removeAttribute("aria-description");
      if (row === current) element.setAttribute("aria-activedescendant", mounted.id);
    }
    lanes.emphasize(view.run.trace.steps[view.step].node);
    const { first, end } = this.mountedRange();
    const rows = view.rows.slice(first, end);
    const [top, bottom] = [tops[first], tops[end]];
    // The arrows of the last row reach below it.
    const height = bottom - top + 8;
    this.svg.setAttribute("viewBox", `0 ${top} ${lanes.width} ${height}`);
    this.svg.setAttribute("style", `top: ${top}px; height: ${height}px`);
    const window = { rows, top, bottom, end: tops[view.rows.length], y: this.y.bind(this) };
    const shapes = rows.length > 0 ? new TvDrawing(view, lanes, window).shapes() : [];
    this.svg.replaceChildren(...shapes);
  }
}
