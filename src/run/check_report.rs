//! The result of model-checking a scenario, as a Rust value, text and JSON.

use std::collections::BTreeSet;

use seedbed_support::plural::{counted, counted_as};
use serde::Serialize;

use crate::check::reduce::Reduction;
use crate::check::{CountedCopies, Verdict};
use crate::trace::TraceFile;
use crate::trace::feasible::Feasibility;
use crate::world::{Expect, Params};

use super::agreement::Agreement;

/// Begins the note with the settings of a schedule. A report has no field for them.
const SCHEDULE: &str = "schedule: ";

/// The note on these settings of a schedule, if there are any.
pub(super) fn schedule_note(settings: impl Iterator<Item = String>) -> Option<String> {
    let settings = Vec::from_iter(settings);
    (!settings.is_empty()).then(|| format!("{SCHEDULE}{}", settings.join(" ")))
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
        let schedule = self.notes.iter().filter_map(|note| note.strip_prefix(SCHEDULE));
        let file = file.with_schedule(schedule.flat_map(|settings| settings.split(' ')));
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
