//! The result of model-checking a scenario, as a Rust value, text and JSON.

use std::collections::BTreeSet;

use seedbed_support::plural::{counted, counted_as};
use serde::Serialize;

use crate::check::reduce::ReductionSummary;
use crate::check::{CheckOutcome, CountedCopies, Search, SymbolicSummary};
use crate::trace::Trace;
use crate::trace::feasible::Feasibility;
use crate::world::{Expect, FINAL_CALLS, Finding, PropertyEvidence, Settings, Unit};

use super::agreement::Agreement;
use super::bound::BoundSummary;
use super::checked_properties::quoted;
use super::novelty_summary::NoveltySummary;
use super::suspicion::SuspectedLivelock;

/// The result of model-checking one scenario. `Display` gives the text of `seedbed check`, but
/// spells the steps as a trace file does.
#[doc(alias = "model checking result")]
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Report {
    /// The name of the scenario.
    pub scenario: String,
    /// The search engine.
    pub engine: Search,
    /// The verdict.
    #[serde(flatten, serialize_with = "CheckOutcome::serialize_as_verdict")]
    pub verdict: CheckOutcome,
    /// Whether the search visited every state that is reachable within the declared bound.
    pub exhausted: bool,
    /// What the declared bound has cut off, if there is one and the search is exhausted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bound: Option<BoundSummary>,
    /// The number of distinct states.
    pub states: usize,
    /// The number of transitions. The initial state counts as one.
    pub transitions: usize,
    /// What the reduction saved, if one was requested or left something out.
    pub reduction: Option<ReductionSummary>,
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
    /// How often each property was evaluated and skipped, if no state violates one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<PropertyEvidence>,
    /// If a final call blocks or fails in some runs of a pass: the steps of a shortest such run.
    /// They are empty if the search has found it only in an abstraction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub skipping_run: Option<Vec<String>>,
    /// Whether a pass has left out the search for a livelock, as stateright's searches and those on
    /// disk or in several processes do.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_livelock: bool,
    /// Whether the result is the one that the scenario expects.
    pub agreement: Agreement,
    /// The settings. JSON also has the released key `params`.
    #[serde(flatten, serialize_with = "Settings::serialize_with_params")]
    pub settings: Settings,
    /// The properties that were checked: those of the scenario, or else the built-in ones.
    pub properties: Vec<&'static str>,
    /// The only property that was checked, if one was selected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only_property: Option<&'static str>,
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
    /// What the search by novelty has done, if there was one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub novelty: Option<NoveltySummary>,
    /// The seed of the random walk that has found the violation, if one has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub walk_seed: Option<u64>,
    /// What only a symbolic search has, if this is its report. `transitions` and `depth` then mean
    /// nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub symbolic: Option<SymbolicSummary>,
    /// A run that seems to violate a liveness property, if an incomplete check has found one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suspected_livelock: Option<SuspectedLivelock>,
    /// Remarks on the result, such as settings that were ignored.
    /// They are for people: no result depends on them.
    pub notes: Vec<String>,
}

impl Report {
    /// The trace file of the violation, if there is one.
    pub fn counterexample(&self) -> Option<Trace> {
        let violation = Some(self.verdict.violation()?.clone());
        let file = Trace::new(&self.scenario, "check", &self.settings, self.trace.clone());
        let property = self.only_property.map(str::to_owned);
        Some(file.with(|it| {
            it.violation = violation;
            it.property = property;
            it.cycle = self.cycle;
        }))
    }

    /// The trace file of the [`skipping_run`](Self::skipping_run), if there is one.
    pub fn skipping_trace(&self) -> Option<Trace> {
        let steps = self.skipping_run.clone().filter(|steps| !steps.is_empty())?;
        let file = Trace::new(&self.scenario, "check", &self.settings, steps);
        Some(file.with(|it| it.property = self.only_property.map(str::to_owned)))
    }

    /// Whether a declared bound has cut off some state, so that a pass covers only a part of the
    /// runs.
    pub fn is_bounded(&self) -> bool {
        self.bound.as_ref().is_some_and(|bound| bound.cut_off > 0)
    }

    /// The counts of the properties that were skipped somewhere. Those with equal counts share one.
    fn partly_evaluated(&self) -> Vec<String> {
        let mut groups: Vec<(Vec<String>, String)> = Vec::new();
        for PropertyEvidence { property, unit, counts, .. } in &self.evidence {
            let (evaluated, total) = (counts.evaluated, counts.total());
            let share = match unit {
                _ if evaluated == total => continue,
                Unit::Histories => {
                    format!("on {evaluated} of {}", counted_as(total, "history", "histories"))
                }
                _ => format!("in {evaluated} of {}", counted(total, "state")),
            };
            let name = format!("\"{property}\"");
            match groups.iter_mut().find(|(_, other)| *other == share) {
                Some((names, _)) => names.push(name),
                None => groups.push((vec![name], share)),
            }
        }
        Vec::from_iter(groups.iter().map(|(names, share)| format!("{} {share}", names.join(", "))))
    }

    /// Notes why the search has gone without subsumption, if its settings ask for that.
    pub(super) fn note_refused_subsumption(&mut self, obstacle: Option<&str>) {
        let obstacle = match self.symbolic {
            Some(_) => Some("the search is symbolic"),
            None => obstacle,
        };
        if let Some(why) = obstacle
            && self.settings.subsumption == Some(true)
        {
            self.notes.push(format!("subsumption is refused: {why}"));
        }
    }

    /// Describes how this report differs from another engine's result in the same world, if both
    /// searches ended.
    pub fn difference(&self, other: &Report) -> Option<String> {
        // After a violation the counts may differ: engines stop at different points. Only one
        // engine checks liveness properties, after it has visited every state.
        let mut reductions = self.reduction.iter().chain(&other.reduction);
        let counts_less =
            reductions.any(|it| it.reduce.dead()) || self.settings.subsumption == Some(true);
        let merges_histories = [self, other]
            .iter()
            .any(|report| report.reduction.as_ref().is_some_and(|it| it.merges_histories));
        let is_symbolic = self.symbolic.is_some() || other.symbolic.is_some();
        let has_evidence = !self.evidence.is_empty() && !other.evidence.is_empty();
        let is_unreduced = self.reduction.is_none() && other.reduction.is_none();
        let found = |report: &Report| {
            let Report { states, transitions, depth, marks, .. } = report;
            if report.exhausted && (merges_histories || is_symbolic) {
                return format!("{marks:?}");
            }
            if report.exhausted && counts_less {
                return format!("{} histories, {marks:?}", report.histories);
            }
            if report.exhausted {
                let evaluated = (has_evidence && is_unreduced).then(|| report.partly_evaluated());
                let evaluated = evaluated.into_iter().flatten().map(|it| format!(", {it}"));
                let cut_off = report.bound.iter().map(|it| format!(", {} cut off", it.cut_off));
                let evaluated =
                    String::from_iter(evaluated.chain(cut_off.filter(|_| is_unreduced)));
                return format!("{states} states, {transitions}, {depth}, {marks:?}{evaluated}");
            }
            let property = report.verdict.violation().map(|violation| &violation.property);
            format!("{} {property:?}, {} actions", report.verdict.word(), report.trace.len())
        };
        let (ours, theirs) = (found(self), found(other));
        let ended = |report: &Report| {
            report.exhausted || !matches!(report.verdict, CheckOutcome::Incomplete { .. })
        };
        let both = ended(self) && ended(other);
        (both && ours != theirs).then(|| {
            format!(
                "{} found {ours}, and {} found {theirs}",
                self.engine.name(),
                other.engine.name()
            )
        })
    }
}

/// Compares a check's result with the expected one.
pub(crate) fn agreement_of_check(expect: Expect, verdict: &CheckOutcome) -> Agreement {
    match (verdict, expect.violated()) {
        (CheckOutcome::Incomplete { .. }, _) => Agreement::Undecided,
        (CheckOutcome::Vacuous { .. }, _) => Agreement::Undecided,
        (CheckOutcome::Holds, None) => Agreement::AsExpected,
        (CheckOutcome::Violated(found), Some(expected)) if found.property == expected => {
            Agreement::AsExpected
        }
        _ => Agreement::Otherwise,
    }
}

impl std::fmt::Display for Report {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.write(f, &self.stored_steps())
    }
}

impl Report {
    /// The numbered steps of the counterexample or the skipping run, as a trace file spells them.
    fn stored_steps(&self) -> String {
        let mut text = String::new();
        for (n, action) in
            self.skipping_run.as_ref().unwrap_or(&self.trace).iter().enumerate().skip(1)
        {
            if self.cycle.is_some_and(|cycle| n == cycle + 1) {
                text += "        the cycle begins here:\n";
            }
            text += &format!("  {n:>3}  {action}\n");
        }
        text
    }

    /// Writes the report, with these lines for the steps of its run.
    pub(super) fn write(&self, f: &mut std::fmt::Formatter<'_>, steps: &str) -> std::fmt::Result {
        let (verdict, agreement) = (self.verdict.word(), self.agreement);
        let skips =
            self.skipping_run.as_ref().map(|_| format!(", some runs skip \"{FINAL_CALLS}\""));
        let livelocks = if self.may_livelock { "; not checked for livelocks" } else { "" };
        let skips = skips.unwrap_or_default();
        let is_bounded = self.verdict == CheckOutcome::Holds && self.is_bounded();
        let bound = if is_bounded { " within a bound" } else { "" };
        writeln!(
            f,
            "{}: {verdict}{bound}{skips}{agreement}{livelocks} ({})",
            self.scenario, self.settings
        )?;
        if self.verdict == CheckOutcome::Holds && !self.properties.is_empty() {
            writeln!(f, "  what holds: {}", quoted(&self.properties))?;
        }
        let violation = self.verdict.violation().map(Finding::to_string);
        if let Some(reason) = violation.or_else(|| self.verdict.reason()) {
            writeln!(f, "  {reason}")?;
        }
        f.write_str(steps)?;
        self.suspected_livelock.iter().try_for_each(|run| writeln!(f, "  {run}"))?;
        if self.verdict == CheckOutcome::Holds {
            self.partly_evaluated().iter().try_for_each(|it| writeln!(f, "  evaluated: {it}"))?;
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
            let drift = self.settings.drift;
            writeln!(f, "  with a clock drift of at most {drift}: {in_time}")?;
        }
        self.notes.iter().try_for_each(|note| writeln!(f, "  {note}"))?;
        self.novelty.iter().try_for_each(|summary| writeln!(f, "  {summary}"))?;
        let mut size = counted(self.states, "state");
        let mut engine = self.engine.name();
        if let Some(summary) = &self.symbolic {
            engine = "symbolic";
            if self.states == usize::MAX {
                size.insert_str(0, "at least ");
            }
            if self.verdict.stop().is_some() && !summary.proved.is_empty() {
                writeln!(f, "  what is proved: {}", quoted(&summary.proved))?;
            }
            if summary.merges_histories {
                writeln!(f, "  equivalent histories are omitted; `--reduce none` keeps them")?;
            }
        } else {
            size += &format!(", {}, depth {}", counted(self.transitions, "transition"), self.depth);
        }
        let histories = counted_as(self.histories, "history", "histories");
        let megabytes = self.peak_bytes >> 20;
        write!(f, "  {size}, {histories}, {:.2} s, {megabytes} MB, {engine}", self.seconds)
    }
}
