//! Sleep sets against full exploration, on random protocols with faults: the states, depths,
//! verdict, trace and marks are the same, with fewer transitions. Each rule for sleep sets is shown
//! to be necessary.

use std::sync::Arc;

use seedbed::check::reduce::{InjectedBug, Reduce};
use seedbed::check::{CheckOptions, Checked, Verdict, check};
use seedbed::prelude::*;
use seedbed::scenario::{Monitor, Node};
use seedbed::world::Instance;

use crate::random::Feature::*;
use crate::random::{Dice, Machine, Mix, PHASE_MARKS, Table};
use crate::random_cases::{is_needed, times};

/// Nodes that may do anything, as long as they have fuel.
const COGS: Mix = Mix {
    nodes: &[2, 3],
    clients: &[0, 1, 2],
    calls: &[1, 2],
    always: &[Timers, Busy, Resends, Echoes, Cycles, Fuel, Forks, Disks, Marks, Blocking],
    sometimes: &[
        (History, 50),
        (Eager, 20),
        (Clocks, 25),
        (Fifo, 33),
        (Losses, 16),
        (Duplicates, 16),
        (Partitions, 16),
        (Crashes, 16),
        (Pauses, 16),
        (Cancels, 16),
    ],
    ..Mix::SMALL
};

/// Counts the marks of the last phase; the third violates the property.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Third(u8);

impl Monitor<Machine> for Third {
    fn observe(
        &mut self,
        _: &Table,
        event: &Event<'_, Machine>,
        _: Option<&Node<'_, Machine>>,
    ) -> Result<(), String> {
        if let Event::Marked(_, mark) = event
            && mark.name == PHASE_MARKS[2]
        {
            self.0 += 1;
        }
        if self.0 < 3 { Ok(()) } else { Err("a third mark".to_owned()) }
    }
}

fn random_world(dice: &mut Dice) -> Scenario<Machine> {
    let mut scenario = COGS.world(dice);
    if dice.one_in(2) {
        scenario = scenario.watched("no third mark", Third(0));
    }
    if dice.one_in(3) {
        scenario =
            scenario.each_pair("apart", |one, two| one.phase + two.phase < 4 || one.fuel > 0);
    }
    if dice.one_in(4) {
        scenario = scenario.calls_return();
    }
    scenario
}

fn found(
    instance: &Arc<Instance>,
    reduce: Reduce,
    injected_bug: InjectedBug,
    threads: usize,
) -> Checked {
    let states_max = Some(8_000);
    check(
        instance,
        CheckOptions { reduce, injected_bug, threads, states_max, ..CheckOptions::default() },
    )
}

/// The results that must not depend on the reduction. (At a violation, the limit may stop the
/// search earlier or later within the last level, so the counts may differ.)
fn gist(found: &Checked) -> impl PartialEq + std::fmt::Debug + use<> {
    let counts = (found.states, found.depth, found.histories, found.marks.clone());
    let counts = found.exhausted.then_some(counts);
    (found.verdict.clone(), counts, found.trace.clone(), found.cycle)
}

#[test]
#[ignore = "slow"]
fn states_depths_and_traces_are_those_of_full_exploration() {
    compare_with_full_exploration(60);
}

#[test]
#[ignore = "full size"]
fn full_size_more_states_depths_and_traces_are_those_of_full_exploration() {
    compare_with_full_exploration(150);
}

fn compare_with_full_exploration(cases: u32) {
    let mut dice = Dice::new(8);
    let (mut compared, mut broken, mut taken, mut all) = (0, 0, 0, 0);
    for case in 0.. {
        if !is_needed(case, cases, compared >= cases * times() && broken >= cases * 2 / 15) {
            break;
        }
        let instance = random_world(&mut dice).instance();
        let full = found(&instance, Reduce::None, InjectedBug::None, 1);
        if let Verdict::Incomplete { .. } = full.verdict {
            continue;
        }
        let lazy = found(&instance, Reduce::Order, InjectedBug::None, 1);
        assert_eq!(gist(&lazy), gist(&full), "case {case}");
        let whole = lazy.reduction.as_ref().map(|whole| (whole.states, whole.transitions));
        let (states, transitions) = whole.expect("a reduction was requested");
        if full.exhausted {
            assert_eq!((states, transitions), (full.states, full.transitions), "case {case}");
        }
        if case % 4 == 0 {
            let four = found(&instance, Reduce::Order, InjectedBug::None, 4);
            assert_eq!(gist(&four), gist(&full), "case {case} on four threads");
            assert_eq!(four.transitions, lazy.transitions, "case {case} on four threads");
        }
        compared += 1;
        broken += u32::from(full.verdict != Verdict::Holds);
        (taken, all) = (taken + lazy.transitions, all + full.transitions);
    }
    let enough = compared >= cases * times() && broken >= cases * 2 / 15;
    assert!(enough, "{compared} compared, {broken} broken");
    assert!(taken * 10 < all * 9, "{taken} of {all} transitions were taken");
    println!("{compared} worlds, {broken} broken, {taken} of {all} transitions taken");
}

/// Without a rule, the search misses states, or finds them too late.
#[test]
fn each_rule_for_sleep_sets_is_needed() {
    for injected_bug in
        [InjectedBug::AllStepsCommute, InjectedBug::BothOrders, InjectedBug::KeepsReceiversAsleep]
    {
        let mut dice = Dice::new(9);
        let differs = (0..120).position(|_| {
            let mut scenario = random_world(&mut dice);
            scenario.properties.clear();
            let instance = scenario.instance();
            let full = found(&instance, Reduce::None, InjectedBug::None, 1);
            let exhausted = full.exhausted;
            exhausted && gist(&found(&instance, Reduce::Order, injected_bug, 1)) != gist(&full)
        });
        let world = differs.unwrap_or_else(|| panic!("{injected_bug:?} is not noticed"));
        println!("{injected_bug:?} is noticed in world {world}");
    }
}
