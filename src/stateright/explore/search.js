// Starts and stops stateright's search, and shows its status and its verdicts.

/** How often the status is refreshed during a search, in milliseconds. */
const REFRESH_INTERVAL = 500;

/** For each phase of an unfinished search: the button, and the words for an undecided property. */
const PHASES = {
  notStarted: { button: "Run to completion", undecided: "❔ Not searched yet: " },
  running: { button: "Stop", undecided: "🔎 Searching: " },
  stopped: { button: "Resume", undecided: "❔ Incomplete, stopped: " },
};

/** The timer of the next refresh of the status. */
let refreshTimer = 0;

/**
 * The latest status, which has the properties.
 * @type {Pick<StatusAnswer, "properties" | "unchecked">}
 */
let latestStatus = { properties: [], unchecked: [] };

/**
 * Describes all properties: those that stateright's search does not decide, and then the others.
 * @param {PropertyAnswer[]} checked
 * @param {(property: PropertyAnswer) => ShownProperty} describe
 * @param {{ icon: string, summary: string }} mark what stands before an unchecked property
 * @returns {ShownProperty[]}
 */
function describeProperties(checked, describe, mark) {
  const { unchecked } = latestStatus;
  const isUnchecked = (/** @type {string} */ name) => unchecked.some((it) => it.name === name);
  const decided = checked.filter(([, name, discovery]) => discovery || !isUnchecked(name));
  const others = unchecked.filter(({ name }) => decided.every(([, other]) => other !== name));
  return others
    .map(({ name, reason, discovery }) => ({
      ...(discovery
        ? describe(["Always", name, discovery])
        : { ...mark, name: `${name} (${reason})` }),
      expectation: "",
    }))
    .concat(decided.map(describe));
}

/**
 * @param {PropertyAnswer} property
 * @param {StatusAnswer} answer
 */
function describeSearched(property, { done, phase }) {
  const shown = getProperty(property, done);
  return done || shown.discoveryPath ? shown : { ...shown, summary: PHASES[phase].undecided };
}

/** Makes stateright's status list all properties, the violated ones first. */
function extendStatus() {
  class FullStatus extends Status {
    /** @param {StatusAnswer} answer */
    constructor(answer) {
      super(answer);
      latestStatus = answer;
      followSearch(answer);
      if (!answer.done && answer.phase === "stopped") this.progress = "stopped before the end";
      const mark = { icon: "", summary: "❔ Not checked here: " };
      this.properties = describeProperties(
        answer.properties,
        (property) => describeSearched(property, answer),
        mark,
      ).sort((one, other) => Number(!one.discoveryPath) - Number(!other.discoveryPath));
    }
  }
  Object.assign(window, { Status: FullStatus });
}

/**
 * Makes the button start or stop the search, and follows a running search. stateright refreshes
 * the status only every five seconds.
 * @param {StatusAnswer} answer
 */
function followSearch({ done, phase }) {
  const button = pagePart("button[type=submit]");
  button.textContent = done ? "Search finished" : PHASES[phase].button;
  button.toggleAttribute("disabled", done);
  button.onclick = async () => {
    await fetch(phase === "running" ? "/.stop" : "/.runtocompletion", { method: "POST" });
    await refreshStatus();
  };
  clearTimeout(refreshTimer);
  if (!done && phase === "running") refreshTimer = setTimeout(refreshStatus, REFRESH_INTERVAL);
}

async function refreshStatus() {
  app.status(new Status(await (await ask("/.status")).json()));
}
