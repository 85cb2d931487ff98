// The words beside the lanes: the sentence of each step, and the notes below it.

/** @typedef {{ kind: string, text: string }} TvNote */

/** A row lists at most this many links or messages. The panel of the step lists all. */
const tvMostListed = 6;
/** A row shows at most this many characters of a sentence or a note. The panel shows all. */
const tvLongestSentence = 240;
/** The same for a remark. */
const tvLongestRemark = 120;

/**
 * Leaves out the middle of a long text. Its end often names a node or a fault.
 * @param {string} text
 * @param {number} most
 */
function tvWithoutMiddle(text, most) {
  if (text.length <= most) return text;
  const letters = [...text];
  if (letters.length <= most) return text;
  return `${letters.slice(0, most / 2).join("")} … ${letters.slice(3 - most / 2).join("")}`;
}

/**
 * One line for each file operation of a step or effect of a boot, and one for a crash between them.
 * @param {Step} step
 */
function tvFileRows({ files = [] }, most = Infinity) {
  return files.map(({ text, kind }) =>
    tvHtml("div", `file file-${kind}`, [tvWithoutMiddle(text, most)]),
  );
}

/**
 * Says who is cut from whom.
 * @param {TvRun} run
 * @param {Partition} partition
 * @param {number} most
 */
function tvPartitionText(run, partition, most) {
  const { sides, cuts } = run.shape(partition);
  if (sides) {
    const names = sides.map((side) => side.map((node) => run.name(node)).join(", "));
    return names.map((it, side) => `side ${tvSideName(side)}: ${it}`).join("; ");
  }
  const links = cuts
    .slice(0, most)
    .map(({ from, to, both }) => `${run.name(from)} ${both ? "↔" : "→"} ${run.name(to)}`);
  const rest = cuts.length > most ? `, and ${cuts.length - most} more` : "";
  return `blocks ${links.join(", ")}${rest}`;
}

/** @param {number} side */
function tvSideName(side) {
  return String.fromCharCode("A".charCodeAt(0) + side);
}

/** @param {Call} call */
function tvOutcomeText({ ended, outcome, result }) {
  if (ended === null) return "is pending";
  if (outcome === "ok" || !outcome) return `returns ${result}`;
  const verb = outcome === "failed" ? "fails" : "ends with an unknown outcome";
  return result === null ? verb : `${verb}: ${result}`;
}

/** @param {Call} call */
function tvResultText(call) {
  return `${call.id} ${call.op} ${tvOutcomeText(call)}`;
}

/**
 * What a step does besides what its sentence says.
 * @param {TvRun} run
 * @param {StepIndex} index
 */
function tvNotes(run, index, most = tvMostListed) {
  const { steps, cycle } = run.trace;
  const step = steps[index];
  /** @type {TvNote[]} */
  const notes = [];
  /** @type {(kind: string, text: string) => void} */
  const add = (kind, text) => notes.push({ kind, text });
  /** @type {(call: Call, text: string) => void} */
  const addCall = (call, text) =>
    call.contradicts ? add("bad", `${text} (contradicting call)`) : add("call", text);
  if (index === cycle) add("cycle", "the cycle begins with this step");
  if (step.torn) add("fault", "torn step");
  for (const it of run.partitionsAt[index]) add("fault", tvPartitionText(run, it, most));
  for (const call of run.returnedAt[index]) addCall(call, tvResultText(call));
  for (const call of run.invokedAt[index]) {
    const sentence = `${call.id} calls ${call.op} at ${run.name(call.node)}`;
    if (!step.text.startsWith(sentence)) addCall(call, sentence);
  }
  for (const mark of step.marks ?? []) add("mark", mark);
  if (step.decisive) add("bad", "the property reads this");
  if (index === run.noReturn) add("bad", "point of no return");
  return notes;
}

/**
 * The remarks of a step. Those on one broadcast become one, as in `lost: Ping from a to b, c`.
 * @param {TvRun} run
 * @param {StepIndex} index
 */
function tvRemarks(run, index) {
  /** @type {string[]} */
  const remarks = [];
  let previous = "";
  for (const remark of run.trace.steps[index].remarks ?? []) {
    const receiver = run.trace.nodes.find(({ name }) => remark.endsWith(` to ${name}`))?.name;
    const rest = receiver ? remark.slice(0, -receiver.length) : "";
    remarks.push(rest && rest === previous ? `${remarks.pop()}, ${receiver}` : remark);
    previous = rest;
  }
  return remarks;
}

/** @param {TvNote[]} notes */
function tvNoteList(notes) {
  const items = notes.map(({ kind, text }) => tvHtml("span", `note note-${kind}`, [text]));
  return items.length > 0 && tvHtml("div", "notes", items);
}

/**
 * The sentence of a step. The name of its message, operation or timer is bold, for skimming.
 * @param {TvRun} run
 * @param {StepIndex} index
 */
function tvSentence(run, index, most = Infinity) {
  const { text: whole, node, kind } = run.trace.steps[index];
  const text = tvWithoutMiddle(whole, most);
  const timers = node !== null && index > 0 ? run.nodeAfter(node, index - 1).timers : [];
  const subjects = [
    ...run.endedAt[index].filter((it) => it.sent < index).map((it) => it.text),
    ...run.invokedAt[index].map((call) => call.op),
    ...timers.map((timer) => timer.text),
  ];
  const subject = subjects.find((it) => whole.includes(` ${it}`)) ?? "";
  const name = subject.split(/ ?[({[]/)[0];
  const sentence = tvHtml("div", `sentence kind-${kind}`);
  const at = whole.indexOf(` ${subject}`) + 1;
  if (name && text.startsWith(name, at)) {
    sentence.append(text.slice(0, at), tvHtml("strong", "", [name]), text.slice(at + name.length));
  } else {
    sentence.append(text);
  }
  return sentence;
}

/**
 * The contents of the text column of a row.
 * @param {TvView} view
 * @param {TvRow} row
 * @returns {TvChild[]}
 */
function tvRowLabel(view, { first, last, count }) {
  const { run } = view;
  if (count > 1) {
    const why = view.causes?.foldsRest ? "are not causes" : "don't matter";
    const range = `${run.number(first)} to ${run.number(last)}`;
    const text = `Unfold ${tvCount(count, "step")} that ${why} (${range})`;
    return [tvHtml("div", "sentence", [text])];
  }
  const { kind, time } = run.trace.steps[first];
  const remarks = tvRemarks(run, first);
  const sentence = tvSentence(run, first, tvLongestSentence);
  if (kind === "time") sentence.append(` (time ${run.time(time)})`);
  const listed = remarks.slice(0, 2).map((remark) => tvWithoutMiddle(remark, tvLongestRemark));
  if (remarks.length > listed.length) {
    listed.push(`and ${tvCount(remarks.length - listed.length, "more remark")}`);
  }
  const lines = listed.map((remark) => tvHtml("div", "remark", [remark]));
  const notes = tvNotes(run, first);
  for (const note of notes) note.text = tvWithoutMiddle(note.text, tvLongestSentence);
  const files = tvFileRows(run.trace.steps[first], tvLongestRemark);
  return [sentence, ...files, ...lines, tvNoteList(notes)];
}

/**
 * What stands below the last row.
 * @param {TvRun} run
 */
function tvEnding(run) {
  const { violation, cycle } = run.trace;
  const repeats =
    cycle !== null && `Steps ${run.number(cycle)} to ${run.number(run.last)} repeat for ever.`;
  const verdict = violation
    ? (violation.headline ?? `Violated: ${violation.property}`)
    : "The run ends here.";
  return tvHtml("div", violation ? "ending ending-violated" : "ending", [
    tvHtml("strong", "", [verdict]),
    repeats && tvHtml("div", "", [repeats]),
  ]);
}
