//! Tests one kind of fault at a time: all other fault budgets are zero, clocks agree and links are
//! FIFO, unless that is the fault itself.

use std::ops::RangeInclusive;
use std::sync::Arc;

use seedbed_support::sorting::CompactSort;
use serde::{Deserialize, Serialize};

use crate::check::{self, CheckOptions, CheckOutcome};
use crate::process;
use crate::protocol::NodeId;
use crate::protocol::named_fault::is_valid_name;
use crate::run::fine_grained;
use crate::scenario::AnyScenario;
use crate::simulate::{self, Run};
use crate::trace::ending::words_with_ending;
use crate::trace::shrink::{self, ShrinkOptions};
use crate::trace::{Trace, TraceFile};
use crate::world::refine::refined_path;
use crate::world::verify::Violation;
use crate::world::{
    Clocks, Faults, Finding, Instance, Links, Params, Partition, PartitionKind, Settings,
};

/// The kinds of fault: the columns of the matrix.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// No faults, and FIFO links.
    None,
    /// Messages are lost.
    Loss,
    /// Messages are duplicated.
    Duplication,
    /// Messages overtake each other.
    Reordering,
    /// A partition into two sides.
    Split,
    /// A partition that isolates one node.
    Isolate,
    /// A partition in which one node can't send, or can't receive.
    OneWay,
    /// A partition into two sides with one node in common.
    Bridge,
    /// A partition in which every node hears a different majority.
    Ring,
    /// Nodes pause.
    Pause,
    /// Nodes crash between steps.
    Crash,
    /// Nodes crash within a step.
    Torn,
    /// Crashes lose what was not synced.
    LostSaves,
    /// Node clocks differ from the start.
    Skew,
    /// Timers fire early or late.
    Drift,
    /// Node clocks jump.
    Jump,
}

impl Fault {
    /// All kinds of fault, in the order of the columns.
    pub const ALL: [Fault; 16] = [
        Fault::None,
        Fault::Loss,
        Fault::Duplication,
        Fault::Reordering,
        Fault::Split,
        Fault::Isolate,
        Fault::OneWay,
        Fault::Bridge,
        Fault::Ring,
        Fault::Pause,
        Fault::Crash,
        Fault::Torn,
        Fault::LostSaves,
        Fault::Skew,
        Fault::Drift,
        Fault::Jump,
    ];

    /// The name in the column's head.
    pub fn name(self) -> &'static str {
        match self {
            Fault::None => "none",
            Fault::Loss => "loss",
            Fault::Duplication => "duplication",
            Fault::Reordering => "reordering",
            Fault::Split => "split",
            Fault::Isolate => "isolate",
            Fault::OneWay => "one-way",
            Fault::Bridge => "bridge",
            Fault::Ring => "ring",
            Fault::Pause => "pause",
            Fault::Crash => "crash",
            Fault::Torn => "torn step",
            Fault::LostSaves => "lost saves",
            Fault::Skew => "skew",
            Fault::Drift => "drift",
            Fault::Jump => "jump",
        }
    }

    /// The parameters with this kind of fault alone; `None` if the scenario has no budget for it.
    pub fn alone(self, params: &Params) -> Option<Params> {
        let Faults { losses, duplicates, partitions, crashes, .. } = params.faults;
        let Faults { torn, lost_saves, pauses, jumps, joins, rare_timers, .. } = params.faults;
        // Late joins and rare timers stay: they are part of the scenario.
        let mut faults = Faults { joins, rare_timers, ..Faults::default() };
        let (mut partition_kinds, mut skew, mut drift) = (Vec::new(), 0, 0);
        let budget = match self {
            Fault::None => 1,
            Fault::Reordering => u32::from(params.links != Links::Fifo),
            Fault::Loss => set(&mut faults.losses, losses),
            Fault::Duplication => set(&mut faults.duplicates, duplicates),
            Fault::Split | Fault::Isolate | Fault::OneWay | Fault::Bridge | Fault::Ring => {
                partition_kinds.extend(self.partition());
                // A scenario says which permanent partitions it tolerates.
                let is_known = |kind: &PartitionKind| params.partition_kinds.contains(kind);
                let claims = !params.lasting || partition_kinds.iter().all(is_known);
                // With few nodes or few links, some kinds of partition cut no link.
                let cuts =
                    Partition::effective(&partition_kinds, nodes_of(params), params.topology);
                let some = claims && !cuts.is_empty();
                set(&mut faults.partitions, if some { partitions } else { 0 })
            }
            Fault::Pause => set(&mut faults.pauses, pauses),
            Fault::Crash => set(&mut faults.crashes, crashes),
            Fault::Torn => {
                set(&mut faults.crashes, torn.min(crashes));
                set(&mut faults.torn, torn.min(crashes))
            }
            Fault::LostSaves => {
                set(&mut faults.crashes, lost_saves.min(crashes));
                set(&mut faults.lost_saves, lost_saves.min(crashes))
            }
            Fault::Skew => set(&mut skew, params.skew),
            Fault::Drift if params.clocks == Clocks::Bounded => set(&mut drift, params.drift),
            Fault::Drift => 0,
            Fault::Jump => set(&mut faults.jumps, if params.jump > 0 { jumps } else { 0 }),
        };
        let links = if self == Fault::Reordering { params.links } else { Links::Fifo };
        // A cell is about every interleaving.
        let prompt = false;
        let alone =
            Params { faults, partition_kinds, skew, drift, links, prompt, ..params.clone() };
        (budget > 0).then_some(alone)
    }

    /// The small world with this kind of fault alone. If only the large world has a budget for the
    /// fault, the small one gets a budget of one, where that is possible.
    pub fn alone_in_small(self, small: &Params, large: &Params) -> Option<Params> {
        self.alone(small).or_else(|| {
            self.alone(large)?;
            let one = |own: u32, theirs: u32| own.max(theirs.min(1));
            let (own, theirs) = (&small.faults, &large.faults);
            let faults = Faults {
                losses: one(own.losses, theirs.losses),
                duplicates: one(own.duplicates, theirs.duplicates),
                partitions: one(own.partitions, theirs.partitions),
                crashes: one(own.crashes, theirs.crashes),
                torn: one(own.torn, theirs.torn),
                lost_saves: one(own.lost_saves, theirs.lost_saves),
                pauses: one(own.pauses, theirs.pauses),
                ..own.clone()
            };
            self.alone(&Params { faults, ..small.clone() })
        })
    }

    /// Whether the world with this kind of fault alone is part of the one with all budgets. The
    /// scenario's own partitions need not include every kind, but each kind has its column.
    pub fn is_part_of(self, params: &Params) -> bool {
        if params.prompt {
            return false;
        }
        let partition_kinds = self.partition().into_iter().collect();
        let (ours, together) = (cuts(&Params { partition_kinds, ..params.clone() }), cuts(params));
        ours.iter().all(|cut| together.contains(cut))
    }

    /// The simpler kind of fault that this one adds something to: a step is torn by a crash, and a
    /// crash loses what was not synced.
    pub fn base(self) -> Option<Fault> {
        matches!(self, Fault::Torn | Fault::LostSaves).then_some(Fault::Crash)
    }

    fn partition(self) -> Option<PartitionKind> {
        match self {
            Fault::Split => Some(PartitionKind::Split),
            Fault::Isolate => Some(PartitionKind::Isolate),
            Fault::OneWay => Some(PartitionKind::OneWay),
            Fault::Bridge => Some(PartitionKind::Bridge),
            Fault::Ring => Some(PartitionKind::Ring),
            _ => None,
        }
    }
}

/// What each partition of a world blocks, from every node to every node, in order. With few nodes,
/// different kinds of partition are the same.
pub(super) fn cuts(params: &Params) -> Vec<Vec<bool>> {
    let nodes = nodes_of(params);
    let blocked = |partition: &Partition| {
        let pairs = NodeId::all(nodes).flat_map(|a| NodeId::all(nodes).map(move |b| (a, b)));
        pairs.map(|(from, to)| partition.blocks(nodes, from, to)).collect()
    };
    let mut cuts: Vec<_> =
        Partition::all(&params.partition_kinds, nodes).iter().map(blocked).collect();
    cuts.compact_sort();
    cuts
}

fn set(field: &mut u32, to: u32) -> u32 {
    *field = to;
    to
}

fn nodes_of(params: &Params) -> u8 {
    u8::try_from(params.nodes).expect("parameters are validated")
}

/// The budgets for a column.
#[derive(Clone, Copy, Debug)]
pub struct FaultMatrixOptions {
    /// The number of seeds.
    pub seeds: u64,
    /// The maximum number of states that the checker generates.
    pub states_max: usize,
}

/// The checker's result for a column.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Exhausted {
    /// The small world can't have the fault, or the scenario does not claim to tolerate it.
    Not,
    /// The state space is too large; the value is the number of states after which the search
    /// ended.
    CutShort(usize),
    /// Every property holds; the value is the number of states.
    Holds(usize),
    /// A property is violated.
    Breaks(Box<BrokenCell>),
}

/// What stands between a scenario and a named fault in the name of a row.
pub(super) const WITH: &str = " + ";

/// The scenario of a row, and the named fault that it has in every column, if there is one.
pub(super) fn parts_of(row: &str) -> (&str, Option<&str>) {
    match row.rsplit_once(WITH) {
        Some((scenario, fault)) if is_valid_name(fault) => (scenario, Some(fault)),
        _ => (row, None),
    }
}

/// The evidence for a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokenCell {
    /// The property.
    pub property: String,
    /// How the property is violated.
    pub reason: String,
    /// The shortest known trace.
    pub trace: Vec<String>,
    /// The parameters of the trace's world.
    pub params: Params,
    /// The first seed that failed, if the trace comes from one.
    pub seed: Option<u64>,
    /// The number of steps before the cycle, if the trace is a lasso.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cycle: Option<usize>,
}

impl BrokenCell {
    /// The number of steps of the trace, without its start.
    pub fn steps(&self) -> usize {
        self.trace.len().saturating_sub(1)
    }

    /// The cell's trace as a trace file, for a replay. `scenario` may be the name of the cell's
    /// row.
    pub fn file(&self, scenario: &str) -> TraceFile {
        self.counterexample(scenario).into()
    }

    pub(super) fn counterexample(&self, scenario: &str) -> Trace {
        let (scenario, _) = parts_of(scenario);
        let (property, reason) = (self.property.clone(), self.reason.clone());
        let file = Trace::new(
            scenario,
            "the guarantee matrix",
            &(&self.params).into(),
            self.trace.clone(),
        );
        file.with(|it| {
            it.violation = Some(Finding::from(&Violation { property, reason }));
            it.cycle = self.cycle;
        })
    }
}

/// The simulator's result for a column.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Sampled {
    /// The number of runs.
    pub runs: u64,
    /// Runs in which the fault changed the outcome of a call.
    pub mattered: u64,
    /// Runs without a violation that were not checked in full.
    pub undecided: u64,
    /// What was not checked in the first undecided run.
    pub open: Option<String>,
    /// The first run with a violation.
    pub broken: Option<BrokenCell>,
}

impl AnyScenario {
    /// Checks the small world with this kind of fault alone; `Not` if it can't be checked.
    #[doc(hidden)]
    pub fn exhaust(&self, fault: Fault, options: FaultMatrixOptions) -> Exhausted {
        if !self.checkable() {
            return Exhausted::Not;
        }
        exhaust(&|params| self.instance(params), (&self.small, &self.large), fault, options)
    }

    /// Simulates the large world with this kind of fault alone, up to the first seed that fails;
    /// `None` if the scenario has no budget for it.
    #[doc(hidden)]
    pub fn sample(&self, fault: Fault, options: FaultMatrixOptions) -> Option<Sampled> {
        self.sample_until(fault, options.seeds..=longer(options.seeds))
    }

    /// Samples like `sample`, with a number of seeds in this range. Within the range, it stops as
    /// soon as the fault has changed an outcome.
    pub(crate) fn sample_until(&self, fault: Fault, seeds: RangeInclusive<u64>) -> Option<Sampled> {
        let build = |params: &Params| self.instance(params);
        let large = Params::from(&fine_grained(&self.large_settings()));
        let (mut sampled, failed) = sample_until(&build, &large, fault, seeds)?;
        let nodes_min = self.small.nodes.min(large.nodes);
        sampled.broken = failed.and_then(|run| evidence(&build, nodes_min, run));
        Some(sampled)
    }

    /// Replays a counterexample with other parameters, and returns it if it still violates its
    /// property.
    pub(crate) fn violated_in(&self, params: &Params, run: &BrokenCell) -> Option<BrokenCell> {
        let instance = self.searchable(self.instance(params)).ok()?;
        instance.fits().ok()?;
        let replayed =
            seedbed_traces::replay_trace(&instance, &run.counterexample(&self.name)).ok()?;
        let violation = replayed.violation.filter(|found| found.property == run.property)?;
        let (reason, params) = (violation.reason, instance.params.clone());
        Some(BrokenCell { reason, params, ..run.clone() })
    }
}

/// Checks the small world with this fault alone.
pub fn exhaust(
    build: &dyn Fn(&Params) -> Arc<Instance>,
    (small, large): (&Params, &Params),
    fault: Fault,
    options: FaultMatrixOptions,
) -> Exhausted {
    let params = fault.alone_in_small(small, large);
    let Some(instance) = params.map(|params| build(&params)).filter(|it| it.fits().is_ok()) else {
        return Exhausted::Not;
    };
    let states_max = Some(options.states_max);
    let instance = Instance::entered(&instance);
    let found =
        check::model_check(&instance, CheckOptions { states_max, ..CheckOptions::default() });
    match found.verdict {
        CheckOutcome::Holds | CheckOutcome::Vacuous { .. } if found.evidence.cut_off.states > 0 => {
            Exhausted::CutShort(found.states)
        }
        // A property may be asked for only under other faults.
        CheckOutcome::Holds | CheckOutcome::Vacuous { .. } => Exhausted::Holds(found.states),

        CheckOutcome::Violated(violation) => {
            // A lasso has its ending.
            let unfinished = found.cycle.is_none().then_some(&violation);
            let (trace, cycle) = words_with_ending(&instance, &found.trace, unfinished);
            let Finding { property, reason, .. } = violation;
            let (params, cycle) = (instance.params.clone(), found.cycle.or(cycle));
            let cell = BrokenCell { property, reason, trace, params, seed: None, cycle };
            Exhausted::Breaks(Box::new(cell))
        }
        _ => Exhausted::CutShort(found.states),
    }
}

/// The first seed that failed, and its run.
pub type FirstFailure = Option<(u64, Run)>;

/// The factor by which the seeds are extended while a fault has changed no outcome.
const LONGER: u64 = 5;

/// Runs seeds of the large world with this fault alone, up to the first that fails.
pub fn sample(
    build: &dyn Fn(&Params) -> Arc<Instance>,
    large: &Params,
    fault: Fault,
    options: FaultMatrixOptions,
) -> Option<(Sampled, FirstFailure)> {
    sample_until(build, large, fault, options.seeds..=longer(options.seeds))
}

/// The maximum number of seeds to try until the fault changes an outcome, which may be rare.
pub(super) fn longer(seeds: u64) -> u64 {
    LONGER * seeds
}

/// Runs seeds of the large world with this fault alone, up to the first that fails. The number of
/// seeds is in this range, and they end there as soon as the fault has changed an outcome.
pub(super) fn sample_until(
    build: &dyn Fn(&Params) -> Arc<Instance>,
    large: &Params,
    fault: Fault,
    seeds: RangeInclusive<u64>,
) -> Option<(Sampled, FirstFailure)> {
    let params = fault.alone(large)?;
    let instance = build(&params);
    let calm = Fault::None.alone(large).expect("there is always a world without faults");
    let calm = build(&calm);
    // These faults are no events, and rare timers belong to every column. A comparison with the run
    // without the fault shows its effect.
    let ambient = matches!(fault, Fault::Reordering | Fault::Skew | Fault::Drift)
        || instance.params.faults.rare_timers > 0;
    let mut sampled = Sampled::default();
    for seed in 0..*seeds.end() {
        let is_enough = seed >= *seeds.start() && (sampled.mattered > 0 || fault == Fault::None);
        if is_enough || process::interrupted() {
            break;
        }
        let run = simulate::run(&instance, seed);
        sampled.runs += 1;
        if run.violation.is_some() {
            return Some((sampled, Some((seed, run))));
        }
        let changed = if ambient {
            simulate::run(&calm, seed).outcomes != run.outcomes
        } else {
            run.changed_by_faults()
        };
        sampled.mattered += u64::from(changed);
        sampled.undecided += u64::from(run.undecided.is_some());
        sampled.open = sampled.open.or(run.undecided);
    }
    Some((sampled, None))
}

/// The evidence from a failed run. It is shrunk if the protocol's states can be compared.
pub fn evidence(
    build: &dyn Fn(&Params) -> Arc<Instance>,
    nodes_min: u32,
    (seed, run): (u64, Run),
) -> Option<BrokenCell> {
    let violation = run.violation.clone()?;
    let params = run.world.params.clone();
    let cell = |violation: Violation, trace: Vec<String>, params: Params| {
        let Violation { property, reason } = violation;
        BrokenCell { property, reason, trace, params, seed: Some(seed), cycle: None }
    };
    let log = run.transitions();
    if !run.world.machine.keeps_states() {
        return Some(cell(violation, run.world.stored_steps(&log), params));
    }
    let path = refined_path(&run.world, &log).ok()?.path;
    let options = ShrinkOptions { steps_max: 100_000, states_max: 0 };
    let build = &|settings: &Settings| Instance::entered(&build(&settings.into()));
    match shrink::shrink_steps(&run.world, build, &path, nodes_min, options) {
        Ok(shrink::ShrunkRun { smallest, .. })
            if smallest.violation.property == violation.property =>
        {
            let (trace, cycle) = smallest.words(&run.world, &build(&smallest.settings));
            Some(BrokenCell {
                cycle,
                ..cell(smallest.violation.into(), trace, (&smallest.settings).into())
            })
        }
        _ => Some(cell(violation, run.world.stored_steps(&path), params)),
    }
}
