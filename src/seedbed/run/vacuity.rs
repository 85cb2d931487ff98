//! Detects vacuous passes: no property is violated, but only because nothing relevant happened.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use seedbed_support::plural::counted;

use crate::check::SearchEvidence;
use crate::protocol::files::POWER_LOSS;
use crate::simulate::{self, Simulation};
use crate::world::{
    Budget, Budgets, CALLS_RETURN, ClockUse, Exclusion, FINAL_CALLS, Instance, Kind, Liveness,
    Partition, PartitionKind, Property, Settings, Skip, World, refine,
};

use super::caveats::has_calls;
use super::checked_properties::quoted;
use super::runner::Runner;

/// With fewer events on average, a run has only its start and one step.
const EVENTS_EXPECTED: u64 = 3;

/// The reason for a vacuous pass in which no run reached a mark.
pub(super) fn uncovered(mark: &str) -> String {
    format!("no run covers \"{mark}\"")
}

/// The reason for a vacuous pass in which a property was always skipped.
fn never_evaluated(property: &str, skip: Skip) -> String {
    match skip {
        Skip::NoFinalResult => skip.to_string(),
        _ => format!("\"{property}\" is never evaluated, because {skip}"),
    }
}

/// The reason for a vacuous pass of a search that always skipped a property. Another part of the
/// search finds a leads-to property that is never triggered.
pub(super) fn always_skipped(evidence: &SearchEvidence) -> Option<String> {
    let properties = evidence.properties.iter();
    let skipped = properties.filter_map(|it| Some((it.property, it.counts.always_skipped()?)));
    let mut skipped = skipped.chain(evidence.final_calls.map(|skip| (FINAL_CALLS, skip)));
    let (property, skip) =
        skipped.find(|(_, skip)| !matches!(skip, Skip::NotTriggered | Skip::MissingFinalResult))?;
    Some(never_evaluated(property, skip))
}

/// The reason for a vacuous pass of a simulation in which all seeds skipped one property. They may
/// have skipped it for several reasons.
fn skipped_by_all(found: &Simulation) -> Option<String> {
    let is_partial = |skip: Skip| matches!(skip, Skip::MissingFinalResult | Skip::NoCycle);
    let wholly = || found.skipped.iter().filter(|it| !is_partial(it.reason));
    wholly().find_map(|first| {
        let same = || wholly().filter(|other| other.property == first.property);
        let is_all = same().map(|it| it.runs).sum::<u64>() >= found.seeds.end - found.seeds.start;
        let reason = same().map(|it| it.reason).max().filter(|_| is_all)?;
        Some(never_evaluated(&first.property, reason))
    })
}

/// The reason for a vacuous pass in which a run need not do anything to reach its goal.
pub(super) fn goal_at_the_start(instance: &Arc<Instance>) -> Option<String> {
    let mut goals = instance.liveness().filter(|it| it.2 == Liveness::Eventually);
    let (_, name, _) = goals.find(|(goal, ..)| {
        let mut starts = World::initial_states(instance).filter(|(_, start)| !start.is_fault());
        starts.all(|(world, _)| instance.machine.holds(*goal, &world.system))
    })?;
    Some(format!(
        "the goal of \"{name}\" holds at the start, so every run has reached it; to require it \
         later, use `in_the_end`, `eventually_always` or `leads_to`"
    ))
}

/// The reason for a vacuous pass in which no state has to reach a mark, since no client has a call.
pub(super) fn reachable_without_calls(instance: &Instance) -> Option<String> {
    let mut properties = instance.liveness();
    let (_, name, _) = properties.find(|it| matches!(it.2, Liveness::AlwaysReachable(_)))?;
    (!has_calls(instance))
        .then(|| format!("\"{name}\" applies until the clients are done, and none makes a call"))
}

/// A note for each property that the settings disable.
pub(super) fn disabled(instance: &Instance) -> impl Iterator<Item = String> {
    instance.properties.iter().filter_map(|property| {
        let setting = instance.disables(property.kind)?;
        Some(format!("\"{}\" is not evaluated with {setting}", property.name))
    })
}

/// The reason for a vacuous pass in which the settings disable all properties.
pub(super) fn all_disabled(instance: &Instance) -> Option<String> {
    disabled(instance).next().filter(|_| instance.enabled_properties().next().is_none())
}

/// The reason for a vacuous pass in which none of the scenario's properties is left after a fault.
pub(super) fn only_conditional(instance: &Instance) -> Option<String> {
    let (_, Exclusion { property, assumption, .. }) = instance.conditional().next()?;
    instance.enabled_properties().next().is_none().then(|| {
        format!(
            "no property is left after an excluded fault, since \"{property}\" assumes \
             {assumption}: add one that holds with such faults, or leave them out"
        )
    })
}

/// Whether seeds on a runner can violate a property. madsim tests no liveness except that calls
/// return unless they may block, and no finite run violates a property that asks for a mark.
fn is_tested_by(runner: Runner, instance: &Instance, property: &Property) -> bool {
    // The monitor of `mark_leads_to` only serves the liveness property with its name.
    let served = || instance.liveness().find(|(_, name, _)| *name == property.name);
    let liveness = match property.kind {
        Kind::Liveness(liveness) => liveness,
        Kind::Events if let Some((.., liveness)) = served() => liveness,
        _ => return true,
    };
    match runner {
        _ if property.name == CALLS_RETURN && !has_calls(instance) => false,
        Runner::Fast => liveness.mark().is_none(),
        Runner::Madsim => property.name == CALLS_RETURN && !instance.may_block,
    }
}

/// The names of the properties that seeds on a runner do test, and of those that they don't.
fn tested_and_untested(instance: &Instance, runner: Runner) -> [Vec<&'static str>; 2] {
    let conditional = instance.conditional().map(|(conditional, _)| &**conditional);
    let mut tested = Vec::new();
    let mut untested = Vec::new();
    for instance in [instance].into_iter().chain(conditional) {
        for (_, property) in instance.enabled_properties() {
            let is_tested = is_tested_by(runner, instance, property);
            let names = if is_tested { &mut tested } else { &mut untested };
            if !names.contains(&property.name) {
                names.push(property.name);
            }
        }
    }
    [tested, untested]
}

/// The reason for a vacuous pass of seeds that can violate none of the scenario's properties.
pub(super) fn nothing_tested(instance: &Instance, runner: Runner) -> Option<String> {
    let [tested, untested] = tested_and_untested(instance, runner);
    let cause = match runner {
        _ if untested == [CALLS_RETURN] && !has_calls(instance) => "no client makes a call",
        Runner::Fast => "the runs are finite",
        Runner::Madsim => "madsim tests no liveness",
    };
    (tested.is_empty() && !untested.is_empty()).then(|| {
        format!("no property is tested, because {cause}; use `check` for {}", quoted(&untested))
    })
}

/// A note for each property that seeds on a runner don't test.
pub(crate) fn untested_properties(instance: &Instance, runner: Runner) -> Vec<String> {
    let [_, untested] = tested_and_untested(instance, runner);
    let place = match runner {
        Runner::Fast => "by seeds",
        Runner::Madsim => "on madsim",
    };
    let declared = untested.into_iter().filter(|name| *name != CALLS_RETURN || has_calls(instance));
    declared.map(|name| format!("\"{name}\" is not checked {place}")).collect()
}

/// Names the kinds of partition of a world that cut none of its links, if it has such kinds.
pub(super) fn idle_partitions(instance: &Instance) -> Option<String> {
    let Settings { partition_kinds, topology, faults, .. } = instance.settings();
    let is_idle = |kind: &&PartitionKind| {
        faults.partitions > 0
            && Partition::effective(&[**kind], instance.nodes(), *topology).is_empty()
    };
    let idle: Vec<_> = partition_kinds.iter().filter(is_idle).collect();
    let kinds = serde_json::json!(idle).to_string().replace('"', "");
    (!idle.is_empty()).then(|| format!("partitions of the kinds {kinds} cut no link in this world"))
}

/// What a pass with these marks says nothing about: a power loss although there are files, faults
/// within eager calls, and the named faults that have a budget and never happened.
pub(super) fn missing_faults(instance: &Instance, marks: &BTreeSet<&'static str>) -> Vec<String> {
    let (layers, mut notes) = (instance.layers(), Vec::new());
    if layers.files.is_some() && !marks.contains(POWER_LOSS.name) {
        let reason = match &instance.settings().faults {
            Budgets { lost_saves: 0, .. } => {
                "so a missing fsync would not show: set `crashes` and `power_losses`"
            }
            Budgets { torn: 0, .. } => {
                "because no crash found anything unsynced: set `torn` for one in the middle of \
                 a step"
            }
            _ => "because no crash found anything unsynced",
        };
        notes.push(format!("no run had a power loss, {reason}"));
    }
    let has_faults_in_steps =
        instance.settings().faults.torn > 0 || layers.possible_faults().next().is_some();
    if instance.eager && has_faults_in_steps {
        notes.push("no fault happens within a call's first step, because calls are eager".into());
    }
    let missing = layers.possible_faults().filter(|fault| !marks.contains(fault.name));
    notes.extend(missing.map(|fault| {
        format!("no run had {}, although the budget `{}` allows it", fault.description, fault.name)
    }));
    notes
}

/// The reason for a vacuous pass in which a node has asked for a timer's remaining time in vain.
pub(super) fn missing_stopwatches(instance: &Instance) -> Option<String> {
    instance.lacks_stopwatches().then(|| {
        "a node calls `ctx.left`, which is always `None` unless the scenario has `.stopwatches()`"
            .to_owned()
    })
}

/// Why a pass is vacuous because of clocks: nodes depend on stopwatches that they lack, or on
/// clocks that never advance, or clock faults are set and no node reads a clock.
pub(super) fn clocks_in_vain(instance: &Instance) -> Option<String> {
    if let Some(reason) = missing_stopwatches(instance) {
        return Some(reason);
    }
    let Settings { skew, faults, .. } = instance.settings();
    let unread = |name: &str| format!("{name} means nothing: no node reads its clock");
    match instance.machine.clock_use() {
        ClockUse::Decides => {
            let lacks = if instance.timed() { "" } else { "`clocks=perfect` and " };
            Some(format!("nodes act by their clocks, which stand still without {lacks}`horizon`"))
        }
        ClockUse::Unread if instance.timed() => None,
        ClockUse::Unread if *skew > 0 => Some(unread("skew")),
        ClockUse::Unread if faults.jumps > 0 => Some(unread("jumps")),
        _ => None,
    }
}

/// Applies [`clocks_in_vain`] to a simulated or replayed run, whose clocks never stop in a timed
/// world.
pub(super) fn clocks_in_vain_in_runs(instance: &Instance) -> Option<String> {
    if instance.timed() { missing_stopwatches(instance) } else { clocks_in_vain(instance) }
}

/// Names the horizon of a search, if a node or a property would act differently beyond it.
pub(super) fn beyond_horizon(instance: &Instance) -> Option<String> {
    instance.machine.depends_on_horizon().then(|| {
        format!(
            "times after horizon={} are not checked, and a node or a property would act \
             differently then",
            instance.settings().horizon
        )
    })
}

/// What a search lacks that has not ruled out a livelock.
pub(super) fn one_schedule() -> String {
    "quiescence was sought on one schedule from each state; another fair run may never reach it"
        .to_owned()
}

/// What seeds lack for each `eventually_always` property that they have tested.
pub(super) fn one_schedule_for_persistence(instance: &Instance) -> impl Iterator<Item = String> {
    instance.persistence().map(|(_, name)| {
        format!("\"{name}\" was tested on one fair schedule after each run; another may violate it")
    })
}

/// What seeds lack if a property is judged at quiescence.
pub(super) fn one_schedule_of_seeds(instance: &Instance) -> Option<String> {
    instance.properties.iter().any(|property| property.kind == Kind::Quiescent).then(|| {
        "quiescence was sought on one schedule after each run; another fair run may never reach it"
            .to_owned()
    })
}

/// Says so if seeds have judged the quiescent state with stopped clocks, and that may matter.
pub(super) fn after_the_last_event(instance: &Instance) -> Option<String> {
    let judges_rest = instance.properties.iter().any(|property| property.kind == Kind::Quiescent);
    (judges_rest && instance.machine.depends_on_horizon()).then(|| {
        "the quiescent state is checked with clocks that stop when a run ends, and a node or a \
         property may act differently later"
            .to_owned()
    })
}

/// Replays a few runs in the model checker's world if nodes read clocks that never advance. Only
/// that world detects whether a node's behaviour depends on its clock.
pub(super) fn look_at_clocks(instance: &Arc<Instance>, seeds: Range<u64>) {
    let is_open = instance.machine.clock_use() == ClockUse::Read;
    if is_open && !instance.timed() && instance.machine.keeps_states() {
        for seed in seeds.take(3) {
            let run = simulate::run_seed(instance, seed);
            // A log that is no path of the model ends early here.
            let _ = refine::refined_path(&run.world, &run.transitions());
        }
    }
}

/// Why a simulation without a violation is vacuous, if it is.
pub(super) fn vacuous(instance: &Instance, found: &Simulation) -> Option<String> {
    if let Some(reason) = instance.vacuous().or_else(|| clocks_in_vain_in_runs(instance)) {
        return Some(reason);
    }
    let runs = found.seeds.end - found.seeds.start;
    let without_property = || all_disabled(instance).or_else(|| only_conditional(instance));
    if let Some(reason) = skipped_by_all(found).or_else(without_property) {
        return Some(reason);
    }
    // A single seed is not expected to reach every mark or to have a fault.
    if runs == 1 {
        return None;
    }
    // Nodes that have not joined do so when the faults end.
    let budget = Budgets { joins: 0, ..instance.settings().faults };
    let has_named = instance.layers().possible_faults().next().is_some();
    let spared = (has_named || budget != Budgets::default()) && found.faulty == 0;
    let missing = instance.covers.iter().find(|mark| !found.marks.contains(*mark));
    missing
        .map(|mark| uncovered(mark))
        .or_else(|| spared.then(|| "faults happened in 0 runs".to_owned()))
}

/// What a pass of several seeds did not test, although it is not vacuous.
pub(super) fn little_happened(instance: &Instance, found: &Simulation) -> Vec<String> {
    let runs = found.seeds.end - found.seeds.start;
    let mut notes = Vec::new();
    if runs < 2 {
        return notes;
    }
    let is_silent = instance.settings().nodes > 1 && found.messages < runs;
    if is_silent || found.events < EVENTS_EXPECTED * runs {
        notes.push(format!(
            "little happened: {runs} runs had {} and delivered {} in all",
            counted(found.events, "event"),
            counted(found.messages, "message")
        ));
    }
    // Torn steps and lost saves count as crashes, and late nodes always join.
    let mut budgets = Budgets { torn: 0, lost_saves: 0, joins: 0, ..instance.settings().faults };
    let missing = Budget::ALL
        .into_iter()
        .filter(|budget| *budgets.of(*budget) > 0 && !found.faults.contains_key(budget.words()));
    let missing: Vec<_> = missing.map(Budget::words).collect();
    if found.faulty > 0 && !missing.is_empty() {
        notes.push(format!("no run had {}, although the budgets allow it", missing.join(" or ")));
    }
    notes
}
