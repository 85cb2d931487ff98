// The top of the viewer: the scenario, and the verdict with its reason.

class TvHeading {
  /**
   * @param {TvRun} run
   * @param {(number: number) => void} onLink
   */
  constructor(run, onLink) {
    const { scenario, about, settings, origin, violation, notes } = run.trace;
    this.run = run;
    this.onLink = onLink;
    const end = run.trace.steps[run.last].time;
    const duration = run.trace.timed && `time in units, up to ${run.time(end)}`;
    const facts = [origin, tvCount(run.number(run.last), "step"), duration, settings].filter(
      Boolean,
    );
    const lines = [...notes, ...(violation?.details ?? [])];
    const reason = violation && tvHtml("p", "reason", this.linked(violation.reason));
    this.explanation = tvHtml("div", "explanation", [
      reason,
      ...lines.map((line) => tvHtml("p", "detail", this.linked(line))),
    ]);
    this.more = tvButton("link more", "", () => this.expand(!this.isExpanded));
    this.isExpanded = false;
    // A link that is clipped must not have the focus unseen.
    this.explanation.addEventListener("scroll", () => {
      if (!this.isExpanded && this.explanation.scrollTop > 0) this.expand(true);
    });
    const verdict = tvHtml("h2", "", this.verdict(violation));
    this.element = tvHtml("header", "heading", [
      tvHtml("div", "title", [tvHtml("h1", "", [scenario]), tvHtml("p", "about", [about])]),
      tvHtml("p", "facts", [facts.join(" · ")]),
      tvHtml("div", violation ? "verdict violated" : "verdict", [
        verdict,
        this.explanation,
        this.more,
      ]),
    ]);
    this.expand(false);
  }

  /**
   * @param {Violation | null} violation
   * @returns {TvChild[]}
   */
  verdict(violation) {
    /** @param {string} text */
    const outcome = (text) => tvHtml("span", "outcome", [text]);
    if (!violation) return [outcome("No violation in this run")];
    const { headline, property } = violation;
    if (!headline) return [outcome("Violated: "), property];
    return [outcome(headline), " ", tvHtml("span", "violates", [`(violates "${property}")`])];
  }

  /**
   * Makes a link of each mention of a step.
   * @param {string} text
   */
  linked(text) {
    return text.split(/\b(step \d+)\b/).map((part, place) => {
      const number = Number(part.slice("step ".length));
      if (place % 2 === 0 || number > this.run.number(this.run.last)) return part;
      return tvButton("link", part, () => this.onLink(number));
    });
  }

  /** @param {boolean} isExpanded */
  expand(isExpanded) {
    this.isExpanded = isExpanded;
    this.explanation.classList.toggle("tv-expanded", isExpanded);
    if (!isExpanded) this.explanation.scrollTop = 0;
    this.more.textContent = isExpanded ? "Show less" : "Show all details";
    this.more.setAttribute("aria-expanded", String(isExpanded));
  }

  /** Offers the rest of the explanation only if some of it is clipped. */
  resized() {
    const { scrollHeight, clientHeight } = this.explanation;
    this.more.hidden = !this.isExpanded && scrollHeight <= clientHeight + 1;
  }
}
