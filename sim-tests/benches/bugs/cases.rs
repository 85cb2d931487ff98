//! The bugs of the benchmark, each in a world that was not made for it.

use std::collections::BTreeMap;

use seedbed::report::known_bugs::correct_version;
use seedbed::run::Agreement;
use seedbed::scenario::{AnyScenario, CALLS_RETURN, Expect, Faults, Params};
use seedbed::simulate::{Campaign, Scheduler};

/// The faults that are added to a large world, if it has none of the kind and tolerates them.
const FAULTS: [(&str, u32); 7] = [
    ("losses", 6),
    ("duplicates", 6),
    ("partitions", 2),
    ("pauses", 2),
    ("crashes", 2),
    ("torn", 1),
    ("lost_saves", 1),
];

/// The seeds that the correct protocol must pass with one more kind of fault, and with all of them.
const SEEDS_FOR_EACH: u64 = 60;
const SEEDS_FOR_ALL: u64 = 600;

/// A bug, and the protocol without it. Both have the same worlds.
pub struct Case {
    pub broken: AnyScenario,
    pub correct: AnyScenario,
}

/// The cases of some scenarios, and how many broken variants are none, for each reason.
#[derive(Default)]
pub struct Cases {
    pub cases: Vec<Case>,
    pub left_out: BTreeMap<&'static str, Vec<String>>,
}

impl Cases {
    /// The broken variants of a catalogue that `is_wanted` selects by name.
    pub fn of(catalogue: &[AnyScenario], is_wanted: impl Fn(&str) -> bool) -> Cases {
        let (mut found, mut worlds) = (Cases::default(), BTreeMap::new());
        for broken in catalogue.iter().filter(|scenario| is_wanted(&scenario.name)) {
            let Expect::Violates(property) = broken.expect(&broken.small) else { continue };
            match case(catalogue, broken, property, &mut worlds) {
                Ok(case) => found.cases.push(case),
                Err(reason) => found.left_out.entry(reason).or_default().push(broken.name.clone()),
            }
        }
        found
    }
}

/// `worlds` has the result of [`with_every_fault`] for each correct protocol so far.
fn case(
    catalogue: &[AnyScenario],
    broken: &AnyScenario,
    property: &str,
    worlds: &mut BTreeMap<String, Option<AnyScenario>>,
) -> Result<Case, &'static str> {
    let instance = broken.instance(&broken.small);
    if property == CALLS_RETURN || instance.liveness().any(|(_, name, _)| name == property) {
        return Err("they violate a liveness property");
    }
    let correct = correct_version(catalogue, broken).ok_or("they have no correct version")?;
    let correct = worlds.entry(correct.name.clone()).or_insert_with(|| with_every_fault(correct));
    let correct = correct.clone().ok_or("the correct protocol does not pass")?;
    let mut moved = broken.clone();
    (moved.small, moved.large) = (correct.small.clone(), correct.large.clone());
    if !has_settings_of(&moved.large, &broken.small) || moved.fitted(&moved.large).is_err() {
        return Err("they need faults or settings that the correct protocol's world lacks");
    }
    Ok(Case { broken: moved, correct })
}

/// Whether a world has every kind of fault that another one has, and no stronger guarantees. Rare
/// timers do not count: a small world may use their budget to bound ordinary timeouts.
fn has_settings_of(world: &Params, other: &Params) -> bool {
    let kinds = |faults: &Faults| serde_json::to_value(faults).expect("they are numbers");
    let (ours, theirs) = (kinds(&world.faults), kinds(&other.faults));
    let budgets = theirs.as_object().expect("they have names").iter();
    let mut budgets = budgets.filter(|(kind, _)| *kind != "rare_timers");
    let is_looser =
        |key| world.get(key) == other.get(key) || world.get(key) == Params::default().get(key);
    budgets.all(|(kind, budget)| *budget == 0 || ours[kind] != 0)
        && is_looser("links")
        && (is_looser("clocks") || world.drift > 0)
}

/// A correct scenario whose large world has every kind of fault that it tolerates; `None` if it
/// does not even pass its own.
fn with_every_fault(correct: &AnyScenario) -> Option<AnyScenario> {
    let mut steps = vec![correct.clone()];
    for (kind, budget) in FAULTS {
        let mut next = steps.last().expect("it is not empty").clone();
        if next.large.get(kind).is_some_and(|own| own == 0)
            && let Ok(large) = next.with_settings(&next.large, &[format!("{kind}={budget}")])
        {
            next.large = large;
            steps.extend(passes(&next, SEEDS_FOR_EACH).then_some(next));
        }
    }
    // A rare failure shows only now. The faults that were added last go first.
    steps.into_iter().rev().find(|scenario| passes(scenario, SEEDS_FOR_ALL))
}

fn passes(scenario: &AnyScenario, seeds: u64) -> bool {
    let report = scenario.campaign(&Campaign::of_seeds(0..seeds).scheduler(Scheduler::Mix));
    report.is_ok_and(|report| report.agreement == Agreement::AsExpected)
}
