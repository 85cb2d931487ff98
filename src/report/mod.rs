//! The results of model checking and simulation, as Rust values, text and JSON.
//!
//! [`CheckReport`] and [`SimulateReport`] hold the results of one scenario, and [`Agreement`] says
//! whether a result is the expected one. The module [`regressions`] replays saved counterexamples.

/// The earlier paths of some types of [`run`](crate::run).
pub mod case {
    pub use crate::run::{Description, Runner, Shrinking, Unsupported};
}
pub mod known_bugs;
pub mod regressions;

// These modules produce the files of `seedbed run`, `models`, `cover` and `reduce`.
#[doc(hidden)]
pub mod costs;
#[doc(hidden)]
pub mod coverage;
#[doc(hidden)]
pub mod fault_matrix;
#[doc(hidden)]
pub mod guarantees;
#[doc(hidden)]
pub mod known;
#[doc(hidden)]
pub mod matrix;
#[doc(hidden)]
pub mod models;
#[doc(hidden)]
pub mod on_madsim;
#[doc(hidden)]
pub mod page;
#[doc(hidden)]
pub mod reduction;

#[doc(hidden)]
pub use crate::trace::listing::counted;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

use crate::check::reduce::Reduction;
use crate::check::{CountedCopies, Verdict};
use crate::judge::plural::{self, counted_as};
use crate::trace::TraceFile;
use crate::trace::feasible::Feasibility;
use crate::world::verify::Violation;
use crate::world::{Action, Expect, Instance, Params, refine};

/// Whether a result agrees with what the scenario expects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Agreement {
    /// The verdict is the expected one.
    AsExpected,
    /// A broken variant holds, but under other settings than its own or after a given trace.
    Elsewhere,
    /// There is no verdict: a budget ran out, or the pass is vacuous.
    Undecided,
    /// The verdict differs from the expected one.
    Otherwise,
}

/// Formats the clause that follows the verdict in the first line of a report.
impl std::fmt::Display for Agreement {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Agreement::AsExpected => ", as expected",
            Agreement::Elsewhere => ", unlike with its own settings",
            Agreement::Undecided => "",
            Agreement::Otherwise => ", which is not expected",
        })
    }
}

impl Agreement {
    /// The exit status of a command with this result.
    pub fn status(self) -> u8 {
        match self {
            Agreement::AsExpected | Agreement::Elsewhere => 0,
            Agreement::Otherwise => 1,
            Agreement::Undecided => 3,
        }
    }
}

/// The result of model-checking one scenario. `Display` gives the text that `seedbed check` prints.
#[doc(alias = "model checking result")]
#[derive(Clone, Debug, Serialize)]
pub struct CheckReport {
    /// The name of the scenario.
    pub scenario: String,
    /// The search engine: `compact`, `stateright-bfs` or `stateright-dfs`.
    pub engine: &'static str,
    /// The verdict.
    #[serde(flatten)]
    pub verdict: Verdict,
    /// Whether the search visited every reachable state.
    pub exhausted: bool,
    /// The number of distinct states.
    pub states: usize,
    /// The number of transitions. The initial state counts as one.
    pub transitions: usize,
    /// What the reduction saved, if one was requested or left something out.
    pub reduction: Option<Reduction>,
    /// The greatest depth that the search reached. The initial state has depth 1.
    pub depth: usize,
    /// The number of distinct histories that were checked.
    pub histories: usize,
    /// Whether some message is repeatable: its sender can retransmit it without changing state. Any
    /// number of its copies may be delivered, except in the search for liveness violations.
    #[doc(alias = "repeatable")]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_standing: bool,
    /// The second search, if there was one. It checks the liveness properties with a bounded number
    /// of copies of each repeatable message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub liveness: Option<CountedCopies>,
    /// Whether the liveness search dropped retransmissions to keep at most `resends` in flight.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub drops_resends: bool,
    /// The marks (coverage points) that were reached.
    pub marks: BTreeSet<&'static str>,
    /// The marks that the scenario must cover, but that no run reached. They make a pass vacuous.
    pub missing_marks: Vec<&'static str>,
    /// Whether the result is the one that the scenario expects.
    pub agreement: Agreement,
    /// The scenario's parameters.
    pub params: Params,
    /// The run time in seconds.
    pub seconds: f64,
    /// The process's peak memory use, in bytes.
    pub peak_bytes: u64,
    /// The counterexample, one entry for the initial state and each step; empty without a
    /// violation.
    #[doc(alias = "counterexample")]
    pub trace: Vec<String>,
    /// The number of steps before the cycle, if the trace is a lasso.
    pub cycle: Option<usize>,
    /// Whether the violation is possible with clocks within the scenario's drift. Only for worlds
    /// in which timers may fire at any time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_time: Option<Feasibility>,
    /// Remarks on the result, such as settings that were ignored.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

impl CheckReport {
    /// The trace file of the violation, if there is one.
    pub fn file(&self) -> Option<TraceFile> {
        let violation = Some(self.verdict.violation()?.clone());
        let file = TraceFile::new(&self.scenario, "check", &self.params, self.trace.clone());
        Some(TraceFile { violation, cycle: self.cycle, ..file })
    }

    /// Describes how this report differs from another engine's result in the same world, if both
    /// searches ended.
    pub fn difference(&self, other: &CheckReport) -> Option<String> {
        // After a violation the counts may differ: engines stop at different points. Only one
        // engine checks liveness properties, after it has visited every state.
        let mut reductions = self.reduction.iter().chain(&other.reduction);
        let counts_less = reductions.any(|it| it.reduce.dead());
        let found = |report: &CheckReport| {
            let CheckReport { states, transitions, depth, marks, .. } = report;
            if report.exhausted && counts_less {
                return format!("{} histories, {marks:?}", report.histories);
            }
            if report.exhausted {
                return format!("{states} states, {transitions}, {depth}, {marks:?}");
            }
            let property = report.verdict.violation().map(|violation| &violation.property);
            format!("{} {property:?}, {} actions", report.verdict.word(), report.trace.len())
        };
        let (ours, theirs) = (found(self), found(other));
        let ended = |report: &CheckReport| {
            report.exhausted || !matches!(report.verdict, Verdict::Incomplete { .. })
        };
        let both = ended(self) && ended(other);
        (both && ours != theirs)
            .then(|| format!("{} found {ours}, and {} found {theirs}", self.engine, other.engine))
    }
}

/// A seed whose run violated a property.
#[derive(Clone, Debug, Serialize)]
pub struct FailedSeed {
    /// The seed.
    pub seed: u64,
    /// The violation.
    #[serde(flatten)]
    pub violation: Violation,
    /// The parameters with which the trace can be replayed.
    pub params: Params,
    /// The steps of the run.
    #[serde(rename = "trace")]
    pub log: Log,
}

impl FailedSeed {
    /// The trace file of this run of a scenario.
    pub fn file(&self, scenario: &str) -> TraceFile {
        let from = format!("simulate, seed {}", self.seed);
        let file = TraceFile::new(scenario, &from, &self.params, self.log.trace());
        TraceFile { violation: Some(self.violation.clone()), ..file }
    }
}

/// The steps of a simulated run. They are replayed and formatted only on demand, because few logs
/// are ever read.
#[derive(Clone, Debug)]
pub struct Log {
    world: Arc<Instance>,
    actions: Vec<Action>,
}

impl Log {
    /// The log of a run in this world.
    pub(crate) fn new(world: Arc<Instance>, actions: Vec<Action>) -> Log {
        Log { world, actions }
    }

    /// The steps as text, converted to a path of the model checker if the run refines one, or else
    /// as they were simulated. The trace continues after the last reply, so it includes the steps
    /// that decide the final state. A long run takes up to a second.
    pub fn trace(&self) -> Vec<String> {
        let Log { world, actions } = self;
        let refined = world.machine.keeps_states().then(|| refine::refine(world, actions).ok());
        world.trace(refined.flatten().as_ref().map_or(actions, |refined| &refined.path))
    }
}

impl Serialize for Log {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.trace().serialize(serializer)
    }
}

/// The result of simulating seeds of one scenario. `Display` gives the text that `seedbed simulate`
/// prints.
#[doc(alias = "simulation result")]
#[derive(Clone, Debug, Serialize)]
pub struct SimulateReport {
    /// The name of the scenario.
    pub scenario: String,
    /// The runner: `fast` or `madsim`.
    pub runner: &'static str,
    /// The seeds, as `first..end`.
    pub seeds: String,
    /// The number of runs.
    pub runs: u64,
    /// The number of events in all runs.
    pub events: u64,
    /// The number of messages that were delivered in all runs.
    pub messages: u64,
    /// The seeds that failed.
    pub violations: Vec<FailedSeed>,
    /// Seeds without a violation whose run was not checked in full: seed and reason.
    pub undecided: Vec<(u64, String)>,
    /// The scenario's liveness properties. A finite run can't violate them, so the simulator does
    /// not check them.
    pub liveness: Vec<&'static str>,
    /// The number of runs that were tested and found to be paths of the model checker.
    #[serde(rename = "lifted")]
    pub refined: u64,
    /// The runs that are not paths of the model checker: the seed, and the first impossible step.
    pub unrefined: Vec<(u64, String)>,
    /// A digest over all logs.
    pub digest: String,
    /// The number of runs in which a fault happened.
    pub faulty: u64,
    /// The number of runs in which the faults changed how some call ended.
    pub changed_by_faults: u64,
    /// How often each kind of fault happened.
    pub faults: BTreeMap<&'static str, u64>,
    /// The marks (coverage points) that were reached.
    pub marks: BTreeSet<&'static str>,
    /// Seeds whose second run differed, and where.
    pub nondeterministic: Vec<(u64, String)>,
    /// Why the simulation stopped before its last seed, if it did.
    pub cut_short: Option<String>,
    /// Why the pass is vacuous, if it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vacuous: Option<String>,
    /// The property that the scenario is expected to violate, if no seed violated any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_shown: Option<&'static str>,
    /// The maximum number of events after the last reply of a run.
    pub events_afterwards: u64,
    /// Remarks on the result, such as settings that were ignored.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Whether the result is the one that the scenario expects.
    pub agreement: Agreement,
    /// The scenario's parameters.
    pub params: Params,
    /// The run time in seconds.
    pub seconds: f64,
}

impl SimulateReport {
    /// The shortest run that violates the same property as the first failing seed.
    pub fn smallest_failure(&self) -> Option<&FailedSeed> {
        let property = &self.violations.first()?.violation.property;
        let equal = self.violations.iter().filter(|it| it.violation.property == *property);
        equal.min_by_key(|it| it.log.actions.len())
    }

    /// The verdict about these seeds. A violation is that of the first seed that failed.
    pub(crate) fn verdict(&self, expect: Expect) -> Verdict {
        if let Some((seed, event)) = self.nondeterministic.first() {
            let reason = format!("seed {seed} is not deterministic: {event}");
            return Verdict::Incomplete { reason };
        }
        let undecided = self.undecided.first().map(|(seed, why)| format!("{seed}: {why}"));
        let vacuous = self.vacuous.clone().filter(|_| expect == Expect::Holds);
        match (self.violations.first(), self.cut_short.clone().or(undecided), vacuous) {
            (Some(failure), ..) => Verdict::Violated(failure.violation.clone()),
            (_, Some(reason), _) => Verdict::Incomplete { reason },
            (.., Some(reason)) => Verdict::Vacuous { reason },
            _ => Verdict::Holds,
        }
    }
}

/// Compares a check's result with the expected one.
pub fn check_agrees(expect: Expect, verdict: &Verdict) -> Agreement {
    match (verdict, expect.violated()) {
        (Verdict::Incomplete { .. }, _) => Agreement::Undecided,
        (Verdict::Vacuous { .. }, _) => Agreement::Undecided,
        (Verdict::Holds, None) => Agreement::AsExpected,
        (Verdict::Violated(found), Some(expected)) if found.property == expected => {
            Agreement::AsExpected
        }
        _ => Agreement::Otherwise,
    }
}

/// Compares a simulation's result with the expected one.
pub fn simulate_agrees(expect: Expect, report: &SimulateReport) -> Agreement {
    let broken =
        |property: &str| report.violations.iter().any(|v| v.violation.property == property);
    let sound = report.unrefined.is_empty() && report.nondeterministic.is_empty();
    let none = report.violations.is_empty();
    match expect.violated() {
        _ if !sound => Agreement::Otherwise,
        Some(property) if broken(property) => Agreement::AsExpected,
        // The seeds ran out before one violated the property.
        Some(_) if none => Agreement::Undecided,
        None if none => {
            let decided = report.cut_short.is_none() && report.undecided.is_empty();
            let means_something = report.vacuous.is_none();
            if decided && means_something { Agreement::AsExpected } else { Agreement::Undecided }
        }
        _ => Agreement::Otherwise,
    }
}

impl std::fmt::Display for CheckReport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (verdict, agreement) = (self.verdict.word(), self.agreement);
        writeln!(f, "{}: {verdict}{agreement} ({})", self.scenario, self.params)?;
        match &self.verdict {
            Verdict::Holds => {}
            Verdict::Violated(violation) => writeln!(f, "  {violation}")?,
            Verdict::Incomplete { reason } | Verdict::Vacuous { reason } => {
                writeln!(f, "  {reason}")?;
            }
        }
        for (n, action) in self.trace.iter().enumerate().skip(1) {
            if self.cycle.is_some_and(|cycle| n == cycle + 1) {
                writeln!(f, "        the cycle begins here:")?;
            }
            writeln!(f, "  {n:>3}  {action}")?;
        }
        for mark in &self.missing_marks {
            writeln!(f, "  never reached: {mark}")?;
        }
        if self.has_standing {
            writeln!(f, "  retransmitted messages may be delivered any number of times")?;
        }
        if let Some(CountedCopies { resends, states, transitions }) = self.liveness {
            let states = counted(states, "state");
            let transitions = counted(transitions, "transition");
            writeln!(
                f,
                "  liveness: checked in a second search that bounds the retransmissions in flight: \
                 resends={resends}; {states}, {transitions}"
            )?;
        }
        if let Some(reduction) = &self.reduction {
            writeln!(f, "{reduction}")?;
        }
        if let Some(in_time) = &self.in_time {
            let drift = self.params.drift;
            writeln!(f, "  with a clock drift of at most {drift}: {in_time}")?;
        }
        self.notes.iter().try_for_each(|note| writeln!(f, "  {note}"))?;
        let (states, depth) = (counted(self.states, "state"), self.depth);
        let transitions = counted(self.transitions, "transition");
        write!(
            f,
            "  {states}, {transitions}, depth {depth}, {}, {:.2} s, {} MB, {}",
            counted_as(self.histories, "history", "histories"),
            self.seconds,
            self.peak_bytes >> 20,
            self.engine
        )
    }
}

impl std::fmt::Display for SimulateReport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let failed = self.violations.len();
        let SimulateReport { scenario, runs, agreement, params, .. } = self;
        let runs = plural::counted(runs, "run");
        writeln!(f, "{scenario}: {failed} of {runs} failed{agreement} ({params})")?;
        for failure in self.violations.iter().take(5) {
            writeln!(f, "  seed {}: {}", failure.seed, failure.violation)?;
        }
        if failed > 5 {
            writeln!(f, "  and {} more", failed - 5)?;
        }
        for (seed, reason) in self.undecided.iter().take(5) {
            writeln!(f, "  seed {seed} is undecided: {reason}")?;
        }
        for (seed, reason) in self.unrefined.iter().take(5) {
            writeln!(f, "  seed {seed} does not refine the model: {reason}")?;
        }
        for (seed, event) in self.nondeterministic.iter().take(5) {
            writeln!(f, "  seed {seed} is not deterministic: {event}")?;
        }
        let faults = self.faults.iter().map(|(kind, count)| format!("{count} {kind}"));
        let faults = faults.collect::<Vec<_>>().join(", ");
        let faults = if faults.is_empty() { "none" } else { &faults };
        // On madsim a run without the faults would be an unrelated run.
        let mattered = match self.runner {
            "fast" => format!(" and changed an outcome in {}", self.changed_by_faults),
            _ => String::new(),
        };
        let faulty = plural::counted(self.faulty, "run");
        writeln!(f, "  faults happened in {faulty}{mattered}: {faults}")?;
        for liveness in &self.liveness {
            writeln!(f, "  not checked, since the runs are finite: {liveness}")?;
        }
        if let Some(reason) = &self.cut_short {
            writeln!(f, "  incomplete: {reason}")?;
        }
        if let Some(reason) = &self.vacuous {
            writeln!(f, "  vacuous: {reason}")?;
        }
        if let Some(property) = self.not_shown {
            writeln!(f, "  undecided: no seed violates \"{property}\", although it is expected")?;
        }
        self.notes.iter().try_for_each(|note| writeln!(f, "  {note}"))?;
        let most = plural::counted(self.events_afterwards, "event");
        writeln!(f, "  a run ends when nothing is pending, or {most} after the last reply")?;
        let rate = self.messages as f64 / self.seconds.max(1e-9);
        let [rate, time] = [format!(" ({rate:.0}/s)"), format!(" {:.2} s,", self.seconds)]
            .map(|it| if self.seconds > 0.0 { it } else { String::new() });
        write!(
            f,
            "  seeds {}, {}, {}{rate}, {} refined, digest {},{time} {}",
            self.seeds,
            plural::counted(self.events, "event"),
            plural::counted(self.messages, "message"),
            self.refined,
            self.digest,
            self.runner
        )
    }
}

/// Serializes a report as indented JSON. Keys are sorted, so equal reports have equal texts.
pub fn json(report: &impl Serialize) -> String {
    let value = serde_json::to_value(report).expect("a report is plain data");
    serde_json::to_string_pretty(&value).expect("a report is plain data") + "\n"
}

/// A part in percent, rounded down: only the whole is 100.
fn share(part: usize, whole: usize) -> String {
    if part == whole {
        return "100".to_owned();
    }
    let thousandths = part * 1000 / whole.max(1);
    format!("{}.{}", thousandths / 10, thousandths % 10)
}
