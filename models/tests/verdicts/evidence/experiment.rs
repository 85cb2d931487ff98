//! Runs a scenario with and without a bug, and with and without a fault.

use std::sync::Arc;

use seedbed::check::{CheckOptions, CheckOutcome, model_check};
use seedbed::report::fault_matrix::Fault;
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, Instance, Links, Params};

use super::claim::{ClaimedFault, Method};
use crate::common::until_failure;

/// The number of seeds of a sampled world.
pub const SEEDS: u64 = 200;

/// A limit of transitions that leaves room for the proofs of the catalogue.
pub const TRANSITIONS_MAX: usize = 10_000_000;

#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    /// Nothing is violated. A proof has a number of states.
    Passes {
        states: Option<usize>,
    },
    Violates {
        property: String,
    },
    /// The world is refused, or the result is incomplete or vacuous.
    Undecided,
}

impl Outcome {
    pub fn is_pass(&self) -> bool {
        matches!(self, Outcome::Passes { .. })
    }
}

/// A world, and the engine that runs it.
#[derive(Clone, PartialEq)]
pub struct World {
    params: Params,
    /// Settings for the budgets of named faults.
    budgets: Vec<String>,
    is_sampled: bool,
}

/// Two worlds of one size, which differ in one fault.
pub struct Experiment {
    pub faulty: World,
    pub control: World,
}

impl Experiment {
    /// The experiment for a claim; `None` if the method's world can't have the fault.
    pub fn new(scenario: &AnyScenario, fault: ClaimedFault, method: Method) -> Option<Experiment> {
        let AnyScenario { small, large, .. } = scenario;
        let column = if let ClaimedFault::Column(column) = fault { column } else { Fault::None };
        let params = match method {
            Method::Proved => column.alone_in_small(small, large)?,
            Method::Sampled => column.alone(large)?,
            // These worlds would not show every interleaving, or not one kind of partition.
            _ if scenario.is_guided() || small.prompt || fault.is_partition() => return None,
            Method::ProvedTogether => column.alone(small).map(|_| small.clone())?,
        };
        let budgets = |own: u32| {
            let budgets = scenario.named_faults().into_iter().filter_map(|named| {
                if fault == ClaimedFault::Named(named) {
                    return Some(format!("{}={own}", named.name));
                }
                (method != Method::ProvedTogether).then(|| format!("{}=0", named.name))
            });
            budgets.collect()
        };
        let is_sampled = method == Method::Sampled;
        let control = World { params: without(column, &params), budgets: budgets(0), is_sampled };
        Some(Experiment { faulty: World { params, budgets: budgets(1), is_sampled }, control })
    }
}

/// A world without one kind of fault. Without torn steps or lost saves, it keeps its crashes.
pub fn without(fault: Fault, world: &Params) -> Params {
    let world = world.clone();
    match fault {
        Fault::None => world,
        Fault::Loss => world.losses(0),
        Fault::Duplication => world.duplicates(0),
        Fault::Reordering => world.links(Links::Fifo),
        Fault::Split | Fault::Isolate | Fault::OneWay | Fault::Bridge | Fault::Ring => {
            Params { partition_kinds: Vec::new(), ..world.partitions(0) }
        }
        Fault::Pause => world.pauses(0),
        Fault::Crash => world.crashes(0).torn(0).power_losses(0),
        Fault::Torn => world.torn(0),
        Fault::LostSaves => world.power_losses(0),
        Fault::Skew => Params { skew: 0, ..world },
        Fault::Drift => Params { drift: 0, ..world },
        Fault::Jump => world.jumps(0),
    }
}

impl World {
    pub fn run(&self, scenario: &AnyScenario, transitions_max: usize) -> Outcome {
        let scenario = scenario.with_schedule(&self.budgets).expect("it has these faults");
        if self.is_sampled {
            sample(&scenario, &self.params)
        } else {
            check(&scenario, &self.params, transitions_max)
        }
    }
}

/// Model-checks a scenario from its initial state. Its coverage points are left out, because they
/// are declared for its own faults.
pub fn check(scenario: &AnyScenario, world: &Params, transitions_max: usize) -> Outcome {
    let instance = Instance { covers: Vec::new(), ..Instance::clone(&scenario.instance(world)) };
    if instance.fits().is_err() {
        return Outcome::Undecided;
    }
    let options = CheckOptions { states_max: Some(transitions_max), ..CheckOptions::default() };
    let found = model_check(&Instance::entered(&Arc::new(instance)), options);
    match found.verdict {
        CheckOutcome::Holds => Outcome::Passes { states: Some(found.states) },
        CheckOutcome::Violated(finding) => Outcome::Violates { property: finding.property },
        _ => Outcome::Undecided,
    }
}

fn sample(scenario: &AnyScenario, world: &Params) -> Outcome {
    let Ok(found) = scenario.run_seeds(&world.into(), Runner::Fast, &until_failure(0..SEEDS))
    else {
        return Outcome::Undecided;
    };
    match found.violations.first() {
        Some(failure) => Outcome::Violates { property: failure.violation.property.clone() },
        None if found.undecided.is_empty() && found.runs == SEEDS => {
            Outcome::Passes { states: None }
        }
        None => Outcome::Undecided,
    }
}

/// The mistake of a broken variant, which other scenarios can be given.
pub struct Mistake {
    pub variant: AnyScenario,
    /// The names of the variant's seeded bugs. Without any, the mistake is in its configuration.
    pub bugs: Vec<String>,
}

impl Mistake {
    /// The variant must not have run yet, because only its unread bugs have names.
    pub fn of(variant: &AnyScenario) -> Mistake {
        let bugs = variant.unread_bugs().into_iter().map(str::to_owned).collect();
        Mistake { variant: variant.clone(), bugs }
    }

    /// The scenario with this mistake, and with its own worlds, workload and properties.
    pub fn planted_in(&self, scenario: &AnyScenario) -> AnyScenario {
        if self.bugs.is_empty() {
            scenario.with_config_of(&self.variant).expect("they have the same protocol")
        } else {
            scenario.with_bugs_of(&self.variant)
        }
    }
}
