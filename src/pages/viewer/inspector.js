// The panel beside the diagram: the world after the current step.

/** This many messages in flight are listed until the user asks for all. */
const tvMostInFlight = 30;
/** A changed field of a program or a service shows its old text up to this length. */
const tvShortField = 20;

class TvInspector {
  /**
   * @param {TvView} view
   * @param {Map<string, boolean>} toggled
   * @param {TvCardLayout} layout
   */
  constructor(view, toggled = new Map(), layout = new TvCardLayout()) {
    this.view = view;
    this.run = view.run;
    this.trees = new TvTrees(view.run.trace.values, toggled);
    this.layout = layout;
    this.step = this.section("step", "The step");
    this.nodes = this.section("nodes", "The nodes after the step");
    this.flights = this.section("flights", "Messages in flight");
    this.properties = this.section("properties", "Properties");
    this.element = tvHtml("div", "inspector", [
      this.step,
      this.nodes,
      this.flights,
      this.properties,
    ]);
  }

  /**
   * @param {string} name
   * @param {string} label
   */
  section(name, label) {
    return tvHtml("section", name, [], { tabindex: 0, "aria-label": label });
  }

  /**
   * @param {HTMLElement} section
   * @param {TvChild[]} children
   */
  replace(section, children) {
    // The keys would stop working if the focus went away with its element.
    if (section.contains(document.activeElement)) section.focus({ preventScroll: true });
    section.replaceChildren();
    tvFill(section, "", children, {});
    section.scrollTop = 0;
  }

  /** @param {(call: Call) => void} onCall Follows a link to the bar of a call. */
  show(onCall) {
    this.replace(this.step, [this.summary(onCall)]);
    this.showFlights(tvMostInFlight);
    this.showProperties();
    this.layout.fill(this);
  }

  /**
   * A card for each node, in the order of the lanes. Those that the step involves are open. If
   * their lanes are hidden they come last, so that they displace no other card.
   * @param {boolean} areOthersOpen
   */
  cards(areOthersOpen) {
    const { step, hiddenLanes } = this.view;
    const { node: acting, updates = [] } = this.run.trace.steps[step];
    const changed = step === 0 ? [] : updates.map((update) => update.node);
    const involved = new Set(acting === null ? changed : [acting, ...changed]);
    const shown = [...this.run.trace.nodes.keys()].filter((node) => !hiddenLanes.has(node));
    return [...new Set([...shown, ...involved])].map((node) =>
      this.card(node, involved.has(node), areOthersOpen),
    );
  }

  /** @returns {TvNote[]} */
  partitionNotes() {
    const partition = this.run.partitionAfter(this.view.step);
    if (!partition) return [];
    const text = `partition: ${tvPartitionText(this.run, partition, tvMostListed)}`;
    return [{ kind: "fault", text }];
  }

  /** @param {(call: Call) => void} onCall */
  summary(onCall) {
    const { run } = this;
    const { step } = this.view;
    const notes = tvNotes(run, step, Infinity);
    if (run.partitionsAt[step].length === 0) notes.push(...this.partitionNotes());
    const links = [...new Set([...run.returnedAt[step], ...run.invokedAt[step]])].map((call) =>
      tvButton("link to-call", `Show the call ${call.id}`, () => onCall(call)),
    );
    const lines = tvRemarks(run, step).map((remark) => tvHtml("div", "remark", [remark]));
    const all = tvHtml("summary", "remark", [tvCount(lines.length, "remark")]);
    return tvHtml("div", "summary", [
      tvHtml("div", "step-title", [
        tvHtml("h2", "", [`Step ${run.numberAndTime(step)}`]),
        ...links,
      ]),
      tvSentence(run, step),
      ...tvFileRows(run.trace.steps[step]),
      ...(lines.length > 3 ? [this.trees.disclosure("remarks", all, false, () => lines)] : lines),
      tvNoteList(notes),
    ]);
  }

  /**
   * @param {NodeIndex} node
   * @param {boolean} isInvolved
   * @param {boolean} isOpen
   */
  card(node, isInvolved, isOpen) {
    const { run, trees } = this;
    const { step } = this.view;
    const now = run.nodeAfter(node, step);
    const old = run.nodeAfter(node, Math.max(0, step - 1));
    const status = old.status === now.status ? now.status : `${old.status} → ${now.status}`;
    const state = now.state === null ? null : trees.values[now.state];
    const type = typeof state === "object" && state?.labels && state.open.replace(/ ?\{$/, "");
    const summary = tvHtml("summary", "", [
      tvHtml("h3", "", [run.name(node)]),
      now.state !== null && tvHtml("span", "preview", [trees.text(now.state, tvPreviewLength)]),
      tvHtml("span", "opening", [type]),
      tvHtml("span", `status ${now.status}`, [status]),
    ]);
    const contents = () => [...this.memory(old, now), this.surroundings(old, now)];
    const card = trees.disclosure(`${node}`, summary, isInvolved, contents, isOpen);
    const isActing = node === run.trace.steps[step].node;
    const classes = `card ${isActing ? "acting" : ""} ${isInvolved ? "involved" : ""}`;
    return tvFill(card, classes, [], { "data-node": node });
  }

  /**
   * @param {TvSnapshot} old
   * @param {TvSnapshot} now
   */
  memory(old, now) {
    if (now.fields) return this.fields(now.node);
    if (now.state !== null) return this.trees.state(`${now.node}/state`, old.state, now.state);
    if (old.state === null) return [tvHtml("div", "field remark", ["no state in memory"])];
    return [this.trees.field("", { label: "state", old: old.state, now: null })];
  }

  /**
   * The fields of a program or a service. Of many, those that were set long ago are folded.
   * @param {NodeIndex} node
   */
  fields(node) {
    const { step } = this.view;
    const before = this.run.fieldsAfter(node, step - 1);
    const all = [...this.run.fieldsAfter(node, step)];
    if (all.length === 0) return [tvHtml("div", "field remark", ["nothing yet"])];
    const lines = all.map(([name, { text, since }]) => {
      const key = tvHtml("span", "key", [`${name}: `]);
      const old = before.get(name)?.text ?? null;
      return tvChange(key, old && old.length <= tvShortField ? old : null, text, since === step);
    });
    const steps = all.map(([, { since }]) => since).sort((one, other) => other - one);
    const oldest = steps.at(tvMostParts - 1) ?? 0;
    const recent = lines.filter((_, place) => all[place][1].since >= oldest);
    const older = lines.filter((_, place) => all[place][1].since < oldest);
    if (older.length === 0) return recent;
    const summary = tvHtml("summary", "remark", [tvCount(older.length, "older key")]);
    return [...recent, this.trees.disclosure(`${node}/older`, summary, false, () => older)];
  }

  /**
   * The disk, the timers and the pending calls of a node.
   * @param {TvSnapshot} old
   * @param {TvSnapshot} now
   */
  surroundings(old, now) {
    const { step } = this.view;
    const saves = [
      { label: "disk", old: old.disk, now: now.disk },
      { label: "unsynced", old: old.unsynced, now: now.unsynced },
    ].filter((field) => field.old !== null || field.now !== null);
    const before = old.timers.map((timer) => this.timerText(timer));
    const after = now.timers.map((timer) => this.timerText(timer));
    const pending = this.run.trace.calls.filter(
      (call) => call.node === now.node && call.invoked <= step && (call.ended ?? Infinity) > step,
    );
    /** @param {string} name */
    const key = (name) => tvHtml("span", "key", [`${name}: `]);
    const lines = [
      ...saves.map((field) => this.trees.field(`${now.node}/${field.label}`, field)),
      ...before.flatMap((it) => (after.includes(it) ? [] : tvChange(key("timer"), it, null, true))),
      ...after.map((it) => tvChange(key("timer"), null, it, !before.includes(it))),
      ...pending.map((it) => tvChange(key("call"), null, `${it.id} ${it.op}`, it.invoked === step)),
    ];
    return lines.length > 0 && tvHtml("div", "surroundings", lines);
  }

  /** @param {Timer} timer */
  timerText({ text, earliest, latest }) {
    if (earliest === undefined) return text;
    const due = `${text}, due at time ${this.run.time(earliest)}`;
    if (latest === undefined) return `${due} or later`;
    return latest > earliest ? `${due} to ${this.run.time(latest)}` : due;
  }

  /** @param {number} most */
  showFlights(most) {
    const { run } = this;
    const { step } = this.view;
    const flights = run.inFlightAfter(step).sort((one, other) => other.sent - one.sent);
    const items = flights.slice(0, most).map(({ from, to, text, sent, duplicate }) => {
      const route = `${run.name(from)} → ${run.name(to)}${duplicate ? " (duplicate)" : ""}:`;
      const key = tvHtml("span", sent === step ? "key changed" : "key", [route]);
      return tvHtml("li", "field", [key, ` ${text}`]);
    });
    const rest = flights.length - items.length;
    this.replace(this.flights, [
      tvHtml("h2", "", [`Messages in flight (${flights.length})`]),
      tvHtml("ul", "", items),
      rest > 0 && tvButton("link", `Show ${rest} more`, () => this.showFlights(Infinity)),
    ]);
  }

  showProperties() {
    const { step } = this.view;
    const properties = this.run.trace.properties.map(({ name, kind, statuses }) => {
      const since = tvSearch(statuses.length, (index) => statuses[index][0] > step) - 1;
      return { name, kind, status: statuses[since][1] };
    });
    const violated = properties.filter((it) => it.status === "violated");
    const others = properties.filter((it) => it.status !== "violated");
    const items = [...violated, ...others].map(({ name, kind, status }) =>
      tvHtml("li", "property", [
        tvHtml("span", `status ${status}`, [status]),
        tvHtml("span", "", [name]),
        tvHtml("span", "remark", [kind]),
      ]),
    );
    const title = tvHtml("h2", "", [`Properties (${items.length})`]);
    this.replace(this.properties, [title, tvHtml("ul", "", items)]);
  }
}
