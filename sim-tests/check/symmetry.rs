//! Symmetry reduction against full exploration, on random protocols of interchangeable nodes: the
//! verdict and trace are the same, and the orbits cover all states and transitions. False claims of
//! symmetry are detected, and so is a wrong canonical representative.

use std::sync::Arc;

use seedbed::check::reduce::{InjectedBug, Reduce};
use seedbed::check::{CheckOptions, Checked, Verdict, check};
use seedbed::prelude::*;
use seedbed::scenario::{Node, Property};
use seedbed::world::Instance;

use crate::random::Feature::*;
use crate::random::{Dice, Instruction, Machine, Mix, Trigger};
use crate::random_cases::{is_needed, times};

/// Two nodes that remember each other, each with a client.
const PAIRS: Mix = Mix {
    clients: &[2],
    always: &[Symmetric, Names, HomeCalls, Timers, Resends, Echoes, Cycles, Fuel, Disks, Blocking],
    sometimes: &[
        (History, 50),
        (Clocks, 25),
        (Fifo, 50),
        (Losses, 25),
        (Duplicates, 25),
        (Partitions, 25),
        (Crashes, 25),
        (Pauses, 25),
    ],
    ..Mix::SMALL
};

const TRIPLES: Mix = Mix { nodes: &[3], clients: &[3], ..PAIRS };

fn random_world(dice: &mut Dice) -> Scenario<Machine> {
    let scenario = dice.pick(&[PAIRS, TRIPLES]).world(dice).interchangeable(0..);
    if !dice.one_in(2) {
        return scenario;
    }
    scenario
        .each_pair("apart", |one, other| one.phase + other.phase < 4 || one.friend != other.friend)
}

fn found(instance: &Arc<Instance>, options: CheckOptions) -> Checked {
    check(instance, CheckOptions { states_max: Some(15_000), ..options })
}

fn full(instance: &Arc<Instance>) -> Checked {
    found(instance, CheckOptions::full())
}

fn reduced(instance: &Arc<Instance>, threads: usize, injected_bug: InjectedBug) -> Checked {
    let reduce = Reduce::Symmetry;
    found(instance, CheckOptions { reduce, threads, injected_bug, ..CheckOptions::full() })
}

fn whole(found: &Checked) -> (usize, usize) {
    let reduction = found.reduction.as_ref().expect("a reduction was requested");
    (reduction.states, reduction.transitions)
}

#[test]
#[ignore = "slow"]
fn orbits_cover_all_states() {
    let mut dice = Dice::new(5);
    let (mut compared, mut broken, mut met, mut all) = (0, 0, 0, 0);
    for case in 0.. {
        if !is_needed(case, 80, compared >= 80 * times() && broken >= 5 * times()) {
            break;
        }
        let instance = random_world(&mut dice).instance();
        let full = full(&instance);
        if let Verdict::Incomplete { .. } = full.verdict {
            continue;
        }
        compared += 1;
        let reduced = reduced(&instance, 1 + case as usize % 2, InjectedBug::None);
        assert_eq!(reduced.verdict, full.verdict, "case {case}");
        assert_eq!(reduced.trace, full.trace, "case {case}");
        let both = CheckOptions { reduce: Reduce::Both, threads: 2, ..CheckOptions::full() };
        let both = found(&instance, both);
        assert_eq!((&both.verdict, &both.trace), (&full.verdict, &full.trace), "case {case}, both");
        if full.verdict == Verdict::Holds {
            assert_eq!(whole(&reduced), (full.states, full.transitions), "case {case}");
            assert_eq!(whole(&both), whole(&reduced), "case {case}, both");
            assert_eq!((both.states, both.depth), (reduced.states, reduced.depth), "case {case}");
            assert_eq!(reduced.depth, full.depth, "case {case}");
            assert_eq!(reduced.marks, full.marks, "case {case}");
            (met, all) = (met + reduced.states, all + full.states);
        } else {
            broken += 1;
        }
    }
    let enough = compared >= 80 * times() && broken >= 5 * times();
    assert!(enough, "{compared} compared, {broken} broken");
    assert!(met * 3 < all * 2, "{met} of {all} states were met");
    println!("{compared} worlds, {broken} broken, {met} of {all} states met");
}

#[test]
#[ignore = "slow"]
fn a_wrong_representative_is_noticed() {
    let mut dice = Dice::new(5);
    let differs = (0..40).filter(|_| {
        let instance = random_world(&mut dice).instance();
        let (full, rough) = (full(&instance), reduced(&instance, 1, InjectedBug::RoughImage));
        full.verdict == Verdict::Holds && whole(&rough) != (full.states, full.transitions)
    });
    assert!(differs.count() > 5);
}

/// Why the search went without symmetry.
fn why(found: Checked) -> String {
    found.reduction.expect("one was requested").refused.concat()
}

#[test]
fn a_node_that_behaves_differently_is_named() {
    let mut dice = Dice::new(6);
    let named = (0..60).filter(|_| {
        let mut scenario = random_world(&mut dice);
        // Node 0 alone remembers that it was called.
        for ((node, phase, trigger), reaction) in &mut scenario.config {
            if (*node, *trigger) == (NodeId(0), Trigger::Call) {
                let changed = [Instruction::Enter(1), Instruction::NoteBoot];
                reaction.splice(0..0, changed.into_iter().chain([Instruction::Enter(*phase)]));
            }
        }
        scenario.properties.clear();
        let reason = why(reduced(&scenario.instance(), 1, InjectedBug::None));
        reason.starts_with("symmetry: the declared symmetry does not hold")
            && reason.contains("calls Work at n")
    });
    assert!(named.count() > 50);
}

#[test]
#[ignore = "slow"]
fn a_property_that_distinguishes_nodes_is_named() {
    let biased = |node: &Node<Machine>| node.id != NodeId(1) || node.phase != 2;
    let properties: [Property<Machine>; 3] = [
        Property::each_node("biased", biased),
        Property::each_pair("biased", move |one, other| biased(one) || other.phase == 1),
        Property::always("biased", move |system| system.nodes().all(|node| biased(&node))),
    ];
    for property in properties {
        let mut dice = Dice::new(7);
        let mut named = 0;
        for _ in 0..20 {
            let mut scenario = random_world(&mut dice);
            scenario.properties = vec![property.clone()];
            let instance = scenario.instance();
            let (full, found) = (full(&instance), reduced(&instance, 1, InjectedBug::None));
            assert_eq!(full.verdict, found.verdict);
            named += usize::from(why(found).contains("\"biased\" has a different result"));
        }
        assert!(named > 5, "{named}");
    }
}
