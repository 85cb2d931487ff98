// Helpers for the viewer's scripts. A page's scripts share one scope, so every name of the viewer
// except `mountViewer` begins with `tv`.

/** @typedef {Record<string, string | number | boolean>} TvAttributes */
/** @typedef {Node | string | null | undefined | false} TvChild */

/**
 * Strings become text nodes, so the texts of a run are never parsed as markup.
 * @template {Element} E
 * @param {E} element
 * @param {string} classes Names without their prefix `tv-`.
 * @param {TvChild[]} children
 * @param {TvAttributes} attributes
 */
function tvFill(element, classes, children, attributes) {
  for (const name of classes.split(" ")) {
    if (name) element.classList.add(`tv-${name}`);
  }
  for (const [name, value] of Object.entries(attributes)) {
    element.setAttribute(name, String(value));
  }
  for (const child of children) {
    if (child) element.append(child);
  }
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {TvChild[]} children
 * @param {TvAttributes} attributes
 */
function tvHtml(tag, classes = "", children = [], attributes = {}) {
  return tvFill(document.createElement(tag), classes, children, attributes);
}

/**
 * @param {keyof SVGElementTagNameMap} tag
 * @param {TvAttributes} attributes
 * @param {TvChild[]} children
 */
function tvSvg(tag, classes = "", attributes = {}, children = []) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  return tvFill(element, classes, children, attributes);
}

/**
 * @param {string} classes
 * @param {TvChild} content
 * @param {() => void} onClick
 * @param {TvAttributes} attributes
 */
function tvButton(classes, content, onClick, attributes = {}) {
  const button = tvHtml("button", classes, [content], { type: "button", ...attributes });
  button.addEventListener("click", onClick);
  return button;
}

/**
 * @param {string} label
 * @param {boolean} isChecked
 * @param {(isChecked: boolean) => void} onChange
 */
function tvCheckbox(label, isChecked, onChange) {
  const box = tvHtml("input", "", [], { type: "checkbox" });
  box.checked = isChecked;
  box.addEventListener("change", () => onChange(box.checked));
  return { box, label: tvHtml("label", "choice", [box, label]) };
}

/**
 * As in `1 step` and `10,000 steps`.
 * @param {number} count
 * @param {string} noun
 */
function tvCount(count, noun) {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}

/**
 * The first index below `length` that passes a test, or `length`. All later indices must pass, too.
 * @param {number} length
 * @param {(index: number) => boolean} passes
 */
function tvSearch(length, passes) {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (passes(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/**
 * @param {number} value
 * @param {number} least
 * @param {number} most
 */
function tvClamp(value, least, most) {
  return Math.max(least, Math.min(value, most));
}
