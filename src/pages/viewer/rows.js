// Decides which steps get a row of the diagram: it applies the filters, and makes the folds.

/**
 * @typedef {object} TvRow One step, or a fold of several.
 * @property {StepIndex} first
 * @property {StepIndex} last
 * @property {number} count The steps in the row. Filtered steps between them don't count.
 */

/** Runs with more steps than this open with their folds closed. */
const tvLongRun = 40;
/** A fold of fewer steps would save no room. */
const tvShortestFold = 3;

/**
 * The phrases of a filter. A number stays with the word before it, so that `server 2` doesn't find
 * `server 1 ... term: 2`.
 * @param {string} query
 */
function tvPhrases(query) {
  /** @type {string[]} */
  const phrases = [];
  for (const word of query.toLowerCase().split(/\s+/).filter(Boolean)) {
    const continues = phrases.length > 0 && /^\d+$/.test(word);
    phrases.push(continues ? `${phrases.pop()} ${word}` : word);
  }
  return phrases;
}

/** What the user has chosen to see. */
class TvView {
  /** @param {TvRun} run */
  constructor(run, folds = true) {
    this.run = run;
    /** @type {StepIndex} */
    this.step = run.last;
    /** @type {Set<NodeIndex>} */
    this.hiddenLanes = new Set();
    this.query = "";
    this.foldsIrrelevant = folds && run.last > tvLongRun;
    this.foldsTicks = folds;
    /** @type {Set<StepIndex>} */
    this.unfolded = new Set();
    /** @type {{ of: StepIndex, past: Uint8Array, foldsRest: boolean } | null} */
    this.causes = null;
    /** @type {TvRow[]} */
    this.rows = [];
    /** The steps that pass the filters. */
    this.passing = 0;
    /** @type {string[]} */
    this.searchTexts = [];
    this.arrange();
  }

  /** Makes the rows anew, after a change of the filters or the folds. */
  arrange() {
    const phrases = tvPhrases(this.query);
    const passing = [...this.run.trace.steps.keys()].filter(
      (step) => this.isOnShownLane(step) && phrases.every((it) => this.mentions(step, it)),
    );
    this.passing = passing.length;
    this.rows = [];
    /** @type {StepIndex[]} */
    let foldable = [];
    for (const step of passing) {
      // A search shows all that it finds.
      if (phrases.length === 0 && this.isFoldable(step)) {
        foldable.push(step);
        continue;
      }
      this.addFold(foldable);
      foldable = [];
      this.rows.push({ first: step, last: step, count: 1 });
    }
    this.addFold(foldable);
    if (phrases.length > 0) return;
    this.rows = this.rows.filter(
      ({ first, count }) => count > 1 || first === this.step || !this.isFoldedTick(first),
    );
  }

  /**
   * Whether a step is a tick that has a row only while it is the current step.
   * @param {StepIndex} index
   */
  isFoldedTick(index) {
    const { kind, decisive } = this.run.trace.steps[index];
    return this.foldsTicks && kind === "time" && !decisive && !this.isLandmark(index);
  }

  /** @param {StepIndex} index */
  isLandmark(index) {
    return [this.run.noReturn, this.run.trace.cycle, this.run.last].includes(index);
  }

  /**
   * The time of a row, if ticks without a row of their own have passed since the row before it.
   * @param {number} index
   */
  timeAfterFoldedTicks(index) {
    const { steps, timed } = this.run.trace;
    if (!timed || !this.foldsTicks || index === 0) return null;
    const { kind, time } = steps[this.rows[index].first];
    return kind !== "time" && time > steps[this.rows[index - 1].first].time ? time : null;
  }

  /** @param {StepIndex[]} steps */
  addFold(steps) {
    if (steps.length >= tvShortestFold) {
      this.rows.push({ first: steps[0], last: steps[steps.length - 1], count: steps.length });
    } else {
      for (const step of steps) this.rows.push({ first: step, last: step, count: 1 });
    }
  }

  /** @param {StepIndex} index */
  isOnShownLane(index) {
    const { node } = this.run.trace.steps[index];
    return node === null || !this.hiddenLanes.has(node);
  }

  /**
   * @param {StepIndex} index
   * @param {string} phrase
   */
  mentions(index, phrase) {
    if (this.searchTexts[index] === undefined) {
      const notes = tvNotes(this.run, index).map((note) => note.text);
      const { text, remarks = [], files = [] } = this.run.trace.steps[index];
      const texts = [text, ...remarks, ...files.map((it) => it.text), ...notes];
      this.searchTexts[index] = texts.join("\n").toLowerCase();
    }
    return this.searchTexts[index].includes(phrase);
  }

  /** @param {StepIndex} index */
  isFoldable(index) {
    const { steps } = this.run.trace;
    if (index === 0 || this.unfolded.has(index)) return false;
    if (this.causes?.foldsRest) return !this.causes.past[index];
    if (!this.foldsIrrelevant || this.isLandmark(index)) return false;
    // Every tick matters, but one that follows an irrelevant step would only split a fold.
    return !steps[steps[index].kind === "time" ? index - 1 : index].matters;
  }

  /** @param {TvRow} row */
  unfold(row) {
    for (let step = row.first; step <= row.last; step++) this.unfolded.add(step);
    this.arrange();
  }

  /**
   * The index of the first row that is not before a step.
   * @param {StepIndex} step
   */
  rowFrom(step) {
    return tvSearch(this.rows.length, (index) => this.rows[index].last >= step);
  }

  /**
   * The row that contains a step, unless the step is filtered out.
   * @param {StepIndex} step
   */
  rowOf(step) {
    const row = this.rows.at(this.rowFrom(step));
    return row && row.first <= step ? row : null;
  }

  /**
   * The step that is some rows after the current one, or before it if `distance` is negative.
   * @param {number} distance
   */
  stepAtDistance(distance) {
    const isBetweenRows = this.rowOf(this.step) === null;
    const from = this.rowFrom(this.step) - (isBetweenRows && distance > 0 ? 1 : 0);
    const step = this.rows.at(tvClamp(from + distance, 0, this.rows.length - 1))?.last ?? this.step;
    return distance > 0 ? Math.max(step, this.step) : Math.min(step, this.step);
  }

  /** @param {StepIndex} step */
  isDimmed(step) {
    return this.causes !== null && !this.causes.past[step];
  }
}
