// Explains the symbols of the diagram and the keys.

function tvLegend() {
  const middle = { x: 18, y: 9 };
  const tip = { x: 32, y: 9 };
  /** @type {(classes: string, shape: keyof typeof tvGlyphs) => SVGElement} */
  const event = (classes, shape) => tvSvg("g", `event ${classes}`, {}, [tvGlyph(shape, middle)]);
  /** @type {(classes: string, end: keyof typeof tvGlyphs) => SVGElement} */
  const arrow = (classes, end) =>
    tvSvg("g", classes, {}, [tvSvg("path", "shaft", { d: "M2 9H32" }), tvGlyph(end, tip)]);
  /** @type {(classes: string, width: number) => SVGElement} */
  const bar = (classes, width) =>
    tvSvg("rect", classes, { x: middle.x - width / 2, y: 1, width, height: 16, rx: 2 });
  /** @type {[SVGElement, string][]} */
  const symbols = [
    [arrow("message", "head"), "message"],
    [arrow("message lost", "cross"), "lost message"],
    [arrow("message in-flight", "head"), "in flight at the end"],
    [arrow("message duplicate", "head"), "duplicate"],
    [event("kind-timer", "clock"), "timer"],
    [event("kind-fault", "clock"), "rare timer"],
    [event("kind-call", "diamond"), "invocation"],
    [bar("bar", 4), "call"],
    [bar("bar open", 4), "call pending at the end"],
    [bar("bar contradicts", 4), "contradicting call"],
    [event("kind-fault", "cross"), "crash"],
    [event("kind-fault", "bolt"), "torn step"],
    [event("kind-fault", "pause"), "pause"],
    [event("kind-recovery", "play"), "restart, resumption"],
    [bar("outage down", 8), "node is down"],
    [bar("outage paused", 8), "node is paused"],
    [bar("band", 32), "partition"],
    [tvSvg("circle", "ring decisive", { cx: 18, cy: 9, r: 8 }), "the property reads this"],
  ];
  const keys = [
    ["← ↑ → ↓", "previous or next row"],
    ["Page Up, Page Down", "ten rows"],
    ["Home, End", "first or last step"],
    ["Enter", "highlight the causes, or unfold"],
    ["Escape", "clear the highlight"],
    ["/", "filter the steps or the calls"],
    ["C", "switch between steps and calls"],
    ["← →, ↑ ↓ in Calls", "another call, another client"],
    ["Enter in Calls", "go to the invocation"],
  ];
  const items = symbols.map(([symbol, meaning]) => {
    const picture = tvSvg("svg", "", { width: 38, height: 18, "aria-hidden": true }, [symbol]);
    return tvHtml("li", "", [picture, meaning]);
  });
  const terms = keys.flatMap(([key, meaning]) => [
    tvHtml("dt", "", [tvHtml("kbd", "", [key])]),
    tvHtml("dd", "", [meaning]),
  ]);
  const noReturn =
    "After the point of no return, only another fault could have prevented the violation.";
  return [
    tvHtml("ul", "symbols", items),
    tvHtml("p", "remark", [noReturn]),
    tvHtml("dl", "keys", terms),
  ];
}
