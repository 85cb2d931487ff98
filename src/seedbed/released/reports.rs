//! The released reports. They have no field for the optional settings, so a note lists those.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Serialize;

use crate::check::reduce::Reduce;
use crate::check::reduce::Reduction;
use crate::check::{CountedCopies, Search, Verdict};
use crate::run::{
    Agreement, Log, Report, Runner, SeedFailure, SimulationReport, agreement_of_check,
    agreement_of_seeds,
};
use crate::trace::TraceFile;
use crate::trace::feasible::Feasibility;
use crate::world::verify::Violation;
use crate::world::{Expect, Finding, Group, Params, Settings};

/// Begins the note with the optional settings.
const SCHEDULE: &str = "schedule: ";

fn with_schedule(mut notes: Vec<String>, stated: &[String]) -> Vec<String> {
    notes.extend((!stated.is_empty()).then(|| format!("{SCHEDULE}{}", stated.join(" "))));
    notes
}

/// The result of model-checking one scenario. [`Report`] is the current form.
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

impl From<Report> for CheckReport {
    #[inline]
    fn from(report: Report) -> Self {
        let stated = report.settings.assignments(|group| {
            group.is_none_or(|group| group.is_optional() && group != Group::Timing)
        });
        CheckReport {
            scenario: report.scenario,
            engine: report.engine.name(),
            verdict: report.verdict.into(),
            exhausted: report.exhausted,
            states: report.states,
            transitions: report.transitions,
            reduction: report.reduction.map(Reduction::from),
            depth: report.depth,
            histories: report.histories,
            has_standing: report.has_standing,
            liveness: report.liveness,
            drops_resends: report.drops_resends,
            marks: report.marks,
            missing_marks: report.missing_marks,
            agreement: report.agreement,
            params: Params::from(&report.settings),
            seconds: report.seconds,
            peak_bytes: report.peak_bytes,
            trace: report.trace,
            cycle: report.cycle,
            in_time: report.in_time,
            notes: with_schedule(report.notes, &stated),
        }
    }
}

impl CheckReport {
    /// The current form, without the optional settings.
    #[inline]
    pub(super) fn current(self) -> Report {
        let mut engines = [Search::StaterightBfs, Search::StaterightDfs].into_iter();
        Report {
            scenario: self.scenario,
            engine: engines.find(|it| it.name() == self.engine).unwrap_or_default(),
            verdict: self.verdict.into(),
            exhausted: self.exhausted,
            states: self.states,
            transitions: self.transitions,
            reduction: self.reduction.map(Into::into),
            depth: self.depth,
            histories: self.histories,
            has_standing: self.has_standing,
            liveness: self.liveness,
            drops_resends: self.drops_resends,
            marks: self.marks,
            missing_marks: self.missing_marks,
            agreement: self.agreement,
            settings: Settings::from(&self.params),
            evidence: Vec::new(),
            skipping_run: None,
            may_livelock: false,
            novelty: None,
            walk_seed: None,
            symbolic: None,
            suspected_livelock: None,
            bound: None,
            properties: Vec::new(),
            only_property: None,
            seconds: self.seconds,
            peak_bytes: self.peak_bytes,
            trace: self.trace,
            cycle: self.cycle,
            in_time: self.in_time,
            notes: self.notes,
        }
    }

    /// The trace file of the violation, if there is one.
    #[deprecated = "it reads settings from `notes`: use `model_check` and `Report::counterexample`"]
    #[inline]
    pub fn file(&self) -> Option<TraceFile> {
        let mut trace = self.clone().current().counterexample()?;
        let stated = self.notes.iter().filter_map(|note| note.strip_prefix(SCHEDULE));
        for (name, value) in stated.flat_map(|it| it.split(' ')).filter_map(|it| it.split_once('='))
        {
            // A note that is no setting is only a note.
            let _ = trace.settings.assign(name, value);
        }
        Some(trace.into())
    }

    /// Describes how this report differs from another engine's result in the same world, if both
    /// searches ended.
    #[inline]
    pub fn difference(&self, other: &CheckReport) -> Option<String> {
        // This type can't say whether its search has merged histories.
        let [ours, theirs] = [self, other].map(|report| {
            let mut report = report.clone().current();
            if let Some(reduction) = &mut report.reduction {
                reduction.merges_histories = reduction.reduce != Reduce::None;
            }
            report
        });
        ours.difference(&theirs)
    }
}

impl fmt::Display for CheckReport {
    #[inline]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.clone().current().fmt(f)
    }
}

/// Compares a check's result with the expected one.
#[inline]
pub fn check_agrees(expect: Expect, verdict: &Verdict) -> Agreement {
    agreement_of_check(expect, &verdict.clone().into())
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

impl From<SeedFailure> for FailedSeed {
    #[inline]
    fn from(failure: SeedFailure) -> Self {
        FailedSeed {
            seed: failure.seed,
            violation: failure.violation.into(),
            params: Params::from(&failure.settings),
            log: failure.log,
        }
    }
}

impl FailedSeed {
    #[inline]
    fn current(self) -> SeedFailure {
        SeedFailure {
            seed: self.seed,
            violation: Finding::from(&self.violation),
            settings: Settings::from(&self.params).with(|it| it.overlay(self.log.world.settings())),
            log: self.log,
        }
    }

    /// The trace file of this run of a scenario.
    #[inline]
    pub fn file(&self, scenario: &str) -> TraceFile {
        self.clone().current().counterexample(scenario).into()
    }
}

/// The result of simulating seeds of one scenario. [`SimulationReport`] is the current form.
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
    /// The number of runs in which the faults changed how some call ended. From seed 100 on, it is
    /// estimated from every tenth seed; zero is exact.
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

impl From<SimulationReport> for SimulateReport {
    #[inline]
    fn from(report: SimulationReport) -> Self {
        SimulateReport {
            scenario: report.scenario,
            runner: report.runner.name(),
            seeds: format!("{:?}", report.seeds),
            runs: report.runs,
            events: report.events,
            messages: report.messages,
            violations: report.violations.into_iter().map(FailedSeed::from).collect(),
            undecided: report.undecided,
            liveness: report.liveness,
            refined: report.refined,
            unrefined: report.unrefined,
            digest: report.digest,
            faulty: report.faulty,
            changed_by_faults: report.changed_by_faults,
            faults: report.faults,
            marks: report.marks,
            nondeterministic: report.nondeterministic,
            cut_short: report.cut_short,
            vacuous: report.vacuous,
            not_shown: report.not_shown,
            events_afterwards: report.events_afterwards,
            notes: with_schedule(report.notes, &report.settings.stated()),
            agreement: report.agreement,
            params: Params::from(&report.settings),
            seconds: report.seconds,
        }
    }
}

impl SimulateReport {
    /// The current form, without the optional settings.
    #[inline]
    pub(crate) fn current(self) -> SimulationReport {
        let end = self.next_seed();
        SimulationReport {
            skipped: Vec::new(),
            properties: Vec::new(),
            named_faults: Vec::new(),
            scenario: self.scenario,
            runner: if self.runner == Runner::Fast.name() { Runner::Fast } else { Runner::Madsim },
            seeds: end.saturating_sub(self.runs)..end,
            runs: self.runs,
            events: self.events,
            messages: self.messages,
            violations: self.violations.into_iter().map(FailedSeed::current).collect(),
            undecided: self.undecided,
            liveness: self.liveness,
            refined: self.refined,
            unrefined: self.unrefined,
            digest: self.digest,
            faulty: self.faulty,
            changed_by_faults: self.changed_by_faults,
            faults: self.faults,
            marks: self.marks,
            nondeterministic: self.nondeterministic,
            cut_short: self.cut_short,
            vacuous: self.vacuous,
            not_shown: self.not_shown,
            events_afterwards: self.events_afterwards,
            notes: self.notes,
            agreement: self.agreement,
            settings: Settings::from(&self.params),
            seconds: self.seconds,
        }
    }

    /// The shortest run that violates the same property as the first failing seed.
    #[inline]
    pub fn smallest_failure(&self) -> Option<&FailedSeed> {
        let property = &self.violations.first()?.violation.property;
        let equal = self.violations.iter().filter(|it| it.violation.property == *property);
        equal.min_by_key(|it| it.log.actions.len())
    }

    /// The seed after the last one that was run.
    #[inline]
    pub fn next_seed(&self) -> u64 {
        self.seeds.rsplit("..").next().and_then(|end| end.parse().ok()).unwrap_or(0)
    }
}

impl fmt::Display for SimulateReport {
    #[inline]
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.clone().current().fmt(f)
    }
}

/// Compares a simulation's result with the expected one.
#[inline]
pub fn simulate_agrees(expect: Expect, report: &SimulateReport) -> Agreement {
    agreement_of_seeds(expect, &report.clone().current())
}
