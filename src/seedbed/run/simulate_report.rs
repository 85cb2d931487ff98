//! The result of simulating seeds of a scenario, as a Rust value, text and JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use seedbed_support::plural::counted;
use serde::{Serialize, Serializer};

use crate::check::{CheckOutcome, Stop};
use crate::protocol::NamedFault;
use crate::simulate::run::SEEDS_IN_FULL;
use crate::simulate::{FailedRun, Scheduler, Skipped};
use crate::trace::Trace;
use crate::world::{Budget, Expect, Finding, Instance, Settings, Transition, refine};

use super::agreement::Agreement;
use super::checked_properties::quoted;
use super::runner::Runner;

/// The most seeds with each kind of result that the text of a report lists.
pub(super) const SEEDS_LISTED: usize = 5;

/// A seed whose run violated a property.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct SeedFailure {
    /// The seed.
    pub seed: u64,
    /// The violation.
    #[serde(flatten)]
    pub violation: Finding,
    /// The settings of the run's world. JSON also has the released key `params`.
    #[serde(flatten, serialize_with = "Settings::serialize_with_params")]
    pub settings: Settings,
    /// The steps of the run.
    #[serde(rename = "trace")]
    pub log: Log,
}

impl SeedFailure {
    /// The seed of a failure under the scheduler `latency`.
    pub(super) fn of(failure: FailedRun) -> SeedFailure {
        SeedFailure {
            seed: failure.seed,
            settings: failure.world.settings().clone(),
            log: Log::new(failure.world, failure.trace),
            violation: failure.violation,
        }
    }

    /// The trace file of this run of a scenario.
    ///
    /// A seed of madsim is run again to record its times, pauses and partitions.
    pub fn counterexample(&self, scenario: &str) -> Trace {
        #[cfg(all(madsim, feature = "runtime"))]
        if let Some(instance) = &self.log.on_madsim {
            return Log::trace_on_madsim(instance, (scenario, self.log.property), self.seed);
        }
        let (violation, settings) = (Some(self.violation.clone()), self.settings.clone());
        self.log.file(scenario, self.seed).with(|it| {
            it.violation = violation;
            it.settings = settings;
        })
    }
}

/// The steps of a simulated run. They are replayed and formatted only on demand, because few logs
/// are ever read.
#[derive(Clone, Debug)]
pub struct Log {
    pub(crate) world: Arc<Instance>,
    pub(crate) actions: Vec<Transition>,
    pub(super) scheduler: Scheduler,
    /// The only property that was checked, if one was selected.
    pub(super) property: Option<&'static str>,
    /// The scenario's own world, if madsim has run it. `world` is then the asynchronous one.
    #[cfg_attr(not(all(madsim, feature = "runtime")), allow(dead_code))]
    pub(super) on_madsim: Option<Arc<Instance>>,
}

impl Log {
    /// The log of a run in this world.
    pub(crate) fn new(world: Arc<Instance>, actions: Vec<Transition>) -> Log {
        Log { world, actions, scheduler: Scheduler::Latency, property: None, on_madsim: None }
    }

    /// Runs one seed on madsim, and returns its trace file. `property` is the selected one, if any.
    #[cfg(all(madsim, feature = "runtime"))]
    pub(super) fn trace_on_madsim(
        instance: &Arc<Instance>,
        (scenario, property): (&str, Option<&'static str>),
        seed: u64,
    ) -> Trace {
        let crate::runtime::RecordedRun { world, actions, violation } =
            crate::runtime::record(instance, seed);
        let own = instance.settings();
        let is_own = !instance.eager && world.settings() == own;
        let file = Log { property, ..Log::new(world, actions) }.file(scenario, seed);
        let from = format!("{}, runner madsim", file.from);
        file.with(|it| {
            it.from = from;
            it.violation = violation;
            it.hosted = (!is_own).then(|| own.clone());
        })
    }

    /// The trace file of this log, without its violation.
    pub(super) fn file(&self, scenario: &str, seed: u64) -> Trace {
        let from = match self.scheduler {
            Scheduler::Latency => format!("simulate, seed {seed}"),
            scheduler => format!("simulate, seed {seed}, scheduler {scheduler}"),
        };
        let file = Trace::new(scenario, &from, self.world.settings(), self.trace());
        file.with(|it| {
            it.seed = Some(seed);
            it.property = self.property.map(str::to_owned);
        })
    }

    /// The steps as text, converted to a path of the model checker if the run refines one, or else
    /// as they were simulated. The trace continues after the last reply, so it includes the steps
    /// that decide the final state. A long run takes up to a second.
    pub fn trace(&self) -> Vec<String> {
        let Log { world, actions, .. } = self;
        let refined =
            world.machine.keeps_states().then(|| refine::refined_path(world, actions).ok());
        world.stored_steps(refined.flatten().as_ref().map_or(actions, |refined| &refined.path))
    }
}

impl Serialize for Log {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.trace().serialize(serializer)
    }
}

/// The result of simulating seeds of one scenario. `Display` gives the text that
/// `seedbed simulate --verbose` prints.
#[doc(alias = "simulation result")]
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct SimulationReport {
    /// The name of the scenario.
    pub scenario: String,
    /// The runner.
    pub runner: Runner,
    /// The seeds. JSON has them as the text `first..end`.
    #[serde(serialize_with = "range_as_text")]
    pub seeds: Range<u64>,
    /// The number of runs.
    pub runs: u64,
    /// The number of events in all runs.
    pub events: u64,
    /// The number of messages that were delivered in all runs.
    pub messages: u64,
    /// The seeds that failed.
    pub violations: Vec<SeedFailure>,
    /// Seeds without a violation whose run was not checked in full: seed and reason.
    pub undecided: Vec<(u64, String)>,
    /// The properties that were skipped in some of the runs without a violation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub skipped: Vec<Skipped>,
    /// The properties that were checked: those of the scenario, or else the built-in ones.
    pub properties: Vec<&'static str>,
    /// The liveness properties that the simulator can refute only in some runs, or in none. Those
    /// of `eventually_always`, which it tests after each run, are in `properties` instead.
    pub liveness: Vec<&'static str>,
    /// The number of runs that were tested and found to be paths of the model checker. Its key in
    /// JSON is `lifted`.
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
    /// The named faults that had a budget.
    #[serde(skip)]
    pub(crate) named_faults: Vec<NamedFault>,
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
    /// They are for people: no result depends on them.
    pub notes: Vec<String>,
    /// Whether the result is the one that the scenario expects.
    pub agreement: Agreement,
    /// The settings. JSON also has the released key `params`.
    #[serde(flatten, serialize_with = "Settings::serialize_with_params")]
    pub settings: Settings,
    /// The run time in seconds.
    pub seconds: f64,
}

impl SimulationReport {
    /// The shortest run that violates the same property as the first failing seed.
    pub fn smallest_failure(&self) -> Option<&SeedFailure> {
        let property = &self.violations.first()?.violation.property;
        let equal = self.violations.iter().filter(|it| it.violation.property == *property);
        equal.min_by_key(|it| it.log.actions.len())
    }

    /// The first seed that was undecided, or else one that skipped a property, if none has failed.
    #[cfg(feature = "cli")]
    pub(crate) fn seed_without_evidence(&self) -> Option<u64> {
        let undecided = self.undecided.first().map(|(seed, _)| *seed);
        let skipping = self.skipped.first().map(|skipped| skipped.first_seed);
        undecided.or(skipping).filter(|_| self.violations.is_empty())
    }

    /// The word before `changed_by_faults`, if that is an estimate.
    fn about(&self) -> &'static str {
        let is_estimate = self.seeds.end > SEEDS_IN_FULL && self.changed_by_faults > 0;
        if is_estimate { "about " } else { "" }
    }

    /// How often each kind of fault happened, as in `1 crash, 20 losses`.
    fn counted_faults(&self) -> String {
        let once = |kind: &str| {
            let budget = Budget::ALL.into_iter().find(|budget| budget.words() == kind);
            let named = self.named_faults.iter().find(|fault| fault.name == kind);
            let named = named.map(|fault| fault.description.to_owned());
            budget.map(|budget| format!("1 {}", singular(budget))).or(named)
        };
        let counts = self.faults.iter().map(|(kind, count)| {
            once(kind).filter(|_| *count == 1).unwrap_or_else(|| format!("{count} {kind}"))
        });
        if self.faults.is_empty() { "none".to_owned() } else { Vec::from_iter(counts).join(", ") }
    }

    /// Writes the first few seeds that have failed, or have no verdict.
    fn write_seeds(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let failed = self.violations.len();
        for failure in self.violations.iter().take(SEEDS_LISTED) {
            writeln!(f, "  seed {}: {}", failure.seed, failure.violation)?;
        }
        if failed > SEEDS_LISTED {
            writeln!(f, "  and {} more", failed - SEEDS_LISTED)?;
        }
        for (place, (seed, reason)) in self.undecided.iter().take(SEEDS_LISTED).enumerate() {
            // The further lines list a run, and one of these is enough.
            let reason =
                if place == 0 { reason } else { reason.lines().next().unwrap_or_default() };
            writeln!(f, "  seed {seed} is undecided: {reason}")?;
        }
        for (seed, reason) in self.unrefined.iter().take(SEEDS_LISTED) {
            writeln!(f, "  seed {seed} does not refine the model: {reason}")?;
        }
        for (seed, event) in self.nondeterministic.iter().take(SEEDS_LISTED) {
            writeln!(f, "  seed {seed} is not deterministic: {event}")?;
        }
        Ok(())
    }

    /// The verdict about these seeds. A violation is that of the first seed that failed.
    pub(crate) fn verdict(&self, expect: Expect) -> CheckOutcome {
        if let Some((seed, event)) = self.nondeterministic.first() {
            let reason = format!("seed {seed} is not deterministic: {event}");
            return CheckOutcome::Incomplete { reason: Stop::Undecided(reason) };
        }
        let undecided = self.undecided.first().map(|(seed, why)| format!("seed {seed}: {why}"));
        let vacuous = self.vacuous.clone().filter(|_| expect == Expect::Holds);
        match (self.violations.first(), self.cut_short.clone().or(undecided), vacuous) {
            (Some(failure), ..) => CheckOutcome::Violated(failure.violation.clone()),
            (_, Some(reason), _) => CheckOutcome::Incomplete { reason: Stop::Undecided(reason) },
            (.., Some(reason)) => CheckOutcome::Vacuous { reason },
            _ => CheckOutcome::Holds,
        }
    }
}

/// One of the faults that a budget pays for.
fn singular(budget: Budget) -> &'static str {
    match budget {
        Budget::Losses => "loss",
        Budget::Duplicates => "duplicate",
        Budget::Partitions => "partition",
        Budget::Crashes => "crash",
        Budget::Torn => "torn step",
        Budget::LostSaves => "lost save",
        Budget::Pauses => "pause",
        Budget::Jumps => "jump",
        Budget::Cancels => "cancelled call",
        Budget::Joins => "join",
        Budget::RareTimers => "rare timer",
    }
}

/// Compares a simulation's result with the expected one.
pub(crate) fn agreement_of_seeds(expect: Expect, report: &SimulationReport) -> Agreement {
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

impl std::fmt::Display for SimulationReport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.text(&format!(" ({})", self.settings)))
    }
}

impl SimulationReport {
    /// The text of the report. Its headline ends with `settings`.
    pub(crate) fn text(&self, settings: &str) -> String {
        std::fmt::from_fn(|f| self.write(f, settings)).to_string()
    }

    fn write(&self, f: &mut std::fmt::Formatter<'_>, settings: &str) -> std::fmt::Result {
        let failed = self.violations.len();
        let SimulationReport { scenario, runs, agreement, .. } = self;
        let runs = counted(runs, "run");
        let undecided = match self.undecided.len() {
            0 => String::new(),
            count => format!(", {count} undecided"),
        };
        let mut skipping: BTreeMap<&str, u64> = BTreeMap::new();
        for skipped in self.skipped.iter().filter(|_| failed == 0) {
            *skipping.entry(&skipped.property).or_default() += skipped.runs;
        }
        let skipped = skipping.iter().map(|(name, runs)| format!(", {runs} skipped \"{name}\""));
        let vacuous = if self.vacuous.is_some() { ", vacuous" } else { "" };
        let others = undecided + &String::from_iter(skipped) + vacuous;
        writeln!(f, "{scenario}: {failed} of {runs} failed{others}{agreement}{settings}")?;
        if failed == 0 && *agreement == Agreement::AsExpected && !self.properties.is_empty() {
            writeln!(f, "  what holds in these runs: {}", quoted(&self.properties))?;
        }
        self.write_seeds(f)?;
        // On madsim a run without the faults would be an unrelated run.
        let mattered = match self.runner {
            Runner::Fast => {
                format!(" and changed an outcome in {}{}", self.about(), self.changed_by_faults)
            }
            Runner::Madsim => String::new(),
        };
        let faulty = counted(self.faulty, "run");
        writeln!(f, "  faults happened in {faulty}{mattered}: {}", self.counted_faults())?;
        let verb = if self.runner == Runner::Madsim { "checked" } else { "proved" };
        for liveness in &self.liveness {
            writeln!(f, "  not {verb}, since the runs are finite: {liveness}")?;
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
        let most = counted(self.events_afterwards, "event");
        writeln!(f, "  a run ends when nothing is pending, or {most} after the last reply")?;
        let rate = self.messages as f64 / self.seconds.max(1e-9);
        let [rate, time] = [format!(" ({rate:.0}/s)"), format!(" {:.2} s,", self.seconds)]
            .map(|it| if self.seconds > 0.0 { it } else { String::new() });
        let was_tested = self.refined > 0 || !self.unrefined.is_empty();
        let refined =
            if was_tested { format!(" {} refined,", self.refined) } else { String::new() };
        write!(
            f,
            "  seeds {:?}, {}, {}{rate},{refined} digest {},{time} {}",
            self.seeds,
            counted(self.events, "event"),
            counted(self.messages, "message"),
            self.digest,
            self.runner.name()
        )
    }
}

fn range_as_text<S: Serializer>(seeds: &Range<u64>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&format_args!("{seeds:?}"))
}
