// Keeps the cards of the nodes in their places from step to step.

/** With more nodes than this, only those that the step involves are open. */
const tvFewNodes = 8;

/** The layout of the cards. It lasts over the steps, until the size of the panel changes. */
class TvCardLayout {
  constructor() {
    /** @type {Map<NodeIndex, number>} The greatest height that each open card has had. */
    this.heights = new Map();
    /** Whether the open cards did not fit in some step. */
    this.isCrowded = false;
    this.scrollTop = 0;
  }

  /**
   * Fills a section with cards, and scrolls as little as possible to show the step's own card.
   * @param {TvInspector} inspector
   */
  fill(inspector) {
    const { nodes: section, run } = inspector;
    this.isCrowded ||= run.trace.nodes.length > tvFewNodes;
    if (!this.isCrowded) {
      const cards = inspector.cards(true);
      inspector.replace(section, cards);
      this.keepHeights(cards);
      this.isCrowded = section.scrollHeight > section.clientHeight;
    }
    if (this.isCrowded) inspector.replace(section, inspector.cards(false));
    section.scrollTop = this.scrollTop;
    const card = section.querySelector(".tv-acting") ?? section.querySelector(".tv-involved");
    if (card) {
      const [inner, outer] = [card.getBoundingClientRect(), section.getBoundingClientRect()];
      section.scrollTop += Math.min(
        inner.top - outer.top,
        Math.max(0, inner.bottom - outer.bottom),
      );
    }
    this.scrollTop = section.scrollTop;
    section.onscroll = () => {
      this.scrollTop = section.scrollTop;
    };
  }

  /**
   * An open card never shrinks unless the user folds a part, so the cards below it stay put.
   * @param {HTMLDetailsElement[]} cards
   */
  keepHeights(cards) {
    for (const card of cards.filter((it) => it.open)) {
      const node = Number(card.dataset.node);
      const height = Math.max(card.getBoundingClientRect().height, this.heights.get(node) ?? 0);
      this.heights.set(node, height);
      card.style.minHeight = `${height}px`;
      card.addEventListener("click", ({ target }) => {
        if (!(target instanceof Element && target.closest("summary"))) return;
        this.heights.delete(node);
        card.style.minHeight = "";
      });
    }
  }
}
