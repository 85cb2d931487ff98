// Shows a value as a tree, with what has changed since an older value.

/**
 * @typedef {object} TvField A part of a value. It has no `old` if it was added, and no `now` if it
 *   was removed.
 * @property {string} label
 * @property {ValueIndex | null} old
 * @property {ValueIndex | null} now
 */
/** @typedef {Exclude<Value, string>} TvBranch */

/** A value of at most this many characters stands on one line, and has no subtree. */
const tvShortValue = 40;
/** A closed subtree shows at most this many characters. */
const tvPreviewLength = 160;
/** A subtree shows this many changed and this many unchanged parts until the user asks for all. */
const tvMostParts = 24;

class TvTrees {
  /**
   * @param {Value[]} values
   * @param {Map<string, boolean>} toggled What the user has opened or closed, in any step.
   */
  constructor(values, toggled) {
    this.values = values;
    this.toggled = toggled;
  }

  /**
   * The text of a value. It may be incomplete if it is longer than `room`.
   * @param {ValueIndex} index
   * @param {number} room
   * @returns {string}
   */
  text(index, room) {
    const value = this.values[index];
    if (typeof value === "string") return value;
    const space = value.open.endsWith(" {") ? " " : "";
    let text = value.open + space;
    for (const [place, part] of value.parts.entries()) {
      if (place > 0) text += ", ";
      if (text.length > room) return `${text}…`;
      if (value.labels) text += `${value.labels[place]}: `;
      text += this.text(part, room - text.length);
    }
    return text + space + value.close;
  }

  /**
   * The value of a field as a branch, unless it fits on a line.
   * @param {TvField} field
   */
  longBranch(field) {
    const { old, now } = field;
    const value = now === null ? "" : this.values[now];
    if (now === null || typeof value === "string") return null;
    // In a changed struct, a subtree shows which field differs.
    const compared = old !== null && old !== now && this.comparable(field, value)?.labels;
    const line = this.text(now, tvShortValue) + (compared ? this.text(old, tvShortValue) : "");
    return line.length > tvShortValue ? value : null;
  }

  /**
   * Pairs the parts of two values: by label, by identity in a set, and otherwise by position.
   * @param {TvBranch} old
   * @param {TvBranch} now
   * @returns {TvField[]}
   */
  fields(old, now) {
    if (old.labels || now.labels || now.open === "{") {
      /** @type {(branch: TvBranch, place: number) => string | number} */
      const key = (branch, place) => branch.labels?.[place] ?? branch.parts[place];
      const unpaired = new Map(old.parts.map((_, place) => [key(old, place), place]));
      /** @type {TvField[]} */
      const fields = now.parts.map((part, place) => {
        const partner = unpaired.get(key(now, place));
        unpaired.delete(key(now, place));
        const label = now.labels?.[place] ?? "";
        return { label, old: partner === undefined ? null : old.parts[partner], now: part };
      });
      for (const place of unpaired.values()) {
        fields.push({ label: old.labels?.[place] ?? "", old: old.parts[place], now: null });
      }
      return fields;
    }
    // A common end is paired first, so that a queue that loses its head changes in one place.
    const shorter = Math.min(old.parts.length, now.parts.length);
    let start = 0;
    while (start < shorter && old.parts[start] === now.parts[start]) start++;
    let end = 0;
    while (start + end < shorter && old.parts.at(-1 - end) === now.parts.at(-1 - end)) end++;
    const before = old.parts.slice(0, old.parts.length - end);
    const after = now.parts.slice(0, now.parts.length - end);
    const paired = Array.from({ length: Math.max(before.length, after.length) }, (_, place) => ({
      label: "",
      old: before.at(place) ?? null,
      now: after.at(place) ?? null,
    }));
    const common = now.parts.slice(after.length);
    return [...paired, ...common.map((part) => ({ label: "", old: part, now: part }))];
  }

  /**
   * The older value of a field, if it has the same form, so that their parts can be compared.
   * @param {TvField} field
   * @param {TvBranch} branch
   */
  comparable({ old }, branch) {
    const value = old === null ? "" : this.values[old];
    return typeof value !== "string" && value.open === branch.open ? value : null;
  }

  /**
   * A node's state. The fields of a struct are always listed, also if they would fit on a line.
   * @param {string} path
   * @param {ValueIndex | null} old
   * @param {ValueIndex} now
   */
  state(path, old, now) {
    const field = { label: "state", old, now };
    const value = this.values[now];
    if (typeof value === "string" || !value.labels) return [this.field(path, field)];
    const older = this.comparable(field, value);
    if (!older) return [this.field(path, field)];
    return this.parts(path, older, value);
  }

  /**
   * @param {string} path
   * @param {TvBranch} old
   * @param {TvBranch} now
   * @returns {HTMLElement[]}
   */
  parts(path, old, now, most = tvMostParts) {
    const fields = this.fields(old, now);
    const counts = { changed: 0, same: 0 };
    const parts = fields.flatMap((field, place) => {
      const count = field.old === field.now ? counts.same++ : counts.changed++;
      return count < most ? [this.field(`${path}/${field.label || place}`, field)] : [];
    });
    if (parts.length === fields.length) return parts;
    const all = tvHtml("div", "", parts, { tabindex: -1 });
    const more = tvButton("link", `Show ${fields.length - parts.length} more`, () => {
      all.replaceChildren(...this.parts(path, old, now, Infinity));
      all.focus({ preventScroll: true });
    });
    all.append(more);
    return [all];
  }

  /**
   * @param {string} path
   * @param {TvField} field
   * @returns {HTMLElement}
   */
  field(path, field) {
    const { label, old, now } = field;
    const name = label && tvHtml("span", "key", [`${label}: `]);
    const branch = this.longBranch(field);
    const changed = old !== now;
    if (now === null || !branch) {
      const before = changed && old !== null ? this.text(old, Infinity) : null;
      return tvChange(name, before, now === null ? null : this.text(now, Infinity), changed);
    }
    const older = this.comparable(field, branch);
    const type = branch.open.replace(/ ?[({[]$/, "");
    const isReplaced = changed && !older;
    const summary = tvHtml("summary", isReplaced ? "changed" : changed ? "changed-within" : "", [
      name,
      tvHtml("span", "preview", [this.text(now, tvPreviewLength)]),
      tvHtml("span", "opening", [type || tvCount(branch.parts.length, "item")]),
    ]);
    const details = this.disclosure(path, summary, changed, () => [
      isReplaced && old !== null && tvChange(null, this.text(old, Infinity), null, true),
      tvHtml("div", isReplaced ? "changed" : "", this.parts(path, older ?? branch, branch)),
    ]);
    details.classList.add("tv-branch");
    return details;
  }

  /**
   * A disclosure whose contents are made when it first opens. A change always opens it.
   * @param {string} path
   * @param {HTMLElement} summary
   * @param {boolean} hasChanged
   * @param {() => TvChild[]} contents
   */
  disclosure(path, summary, hasChanged, contents, isOpenAtFirst = false) {
    const details = tvHtml("details", "", [summary]);
    const fill = () => {
      if (details.childElementCount === 1) details.append(tvHtml("div", "parts", contents()));
    };
    details.open = hasChanged || (this.toggled.get(path) ?? isOpenAtFirst);
    if (details.open) fill();
    summary.addEventListener("click", () => {
      this.toggled.set(path, !details.open);
      fill();
    });
    return details;
  }
}

/**
 * A line of a tree, as in `term: 1 → 2`.
 * @param {TvChild} name
 * @param {string | null} old
 * @param {string | null} now
 * @param {boolean} changed
 */
function tvChange(name, old, now, changed) {
  if (!changed) return tvHtml("div", "field", [name, now]);
  return tvHtml("div", "field changed", [
    name,
    old !== null && tvHtml("del", "", [old]),
    old !== null && now !== null && " → ",
    now !== null && tvHtml("ins", "", [now]),
  ]);
}
