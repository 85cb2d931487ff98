//! No two calls have the same identifier and generation.

use std::collections::BTreeSet;
use std::time::Duration;

use seedbed::prelude::*;
use seedbed::runtime::Deployment;
use tempfile::tempdir;

use crate::probe::{self, Id, Op};
use crate::{addresses, with_warnings};

fn are_distinct<T: Ord>(values: impl Iterator<Item = T> + Clone) -> bool {
    values.clone().count() == BTreeSet::from_iter(values).len()
}

fn processes(ids: &[Id]) -> impl Iterator<Item = (u64, ProcessId)> + Clone {
    ids.iter().map(|(generation, call)| (*generation, call.process))
}

#[test]
fn calls_that_overlap_or_follow_an_unknown_outcome_or_a_restart_have_other_processes() {
    let (scenario, shared) = probe::scenario();
    let deployment = Deployment::new(scenario, addresses(3)).timeout(Duration::MAX);
    let folder = tempdir().unwrap();
    for me in (0..3).cycle().take(9) {
        let node = deployment.start(NodeId(me), folder.path()).unwrap();
        shared.abandon(&node, Op::Hang);
        let before = shared.ids().len();
        let _open = [(); 20].map(|()| node.call(Op::Hang));
        shared.wait_for_calls(before + 20);
    }
    assert_eq!(shared.ids().len(), 9 * 21);
    assert!(are_distinct(processes(&shared.ids())));
    assert!(shared.ids().iter().all(|(generation, _)| *generation == 0));
}

#[test]
fn the_numbers_continue_after_an_unknown_outcome() {
    let (scenario, shared) = probe::scenario();
    let folder = tempdir().unwrap();
    let deployment = Deployment::new(scenario, addresses(1)).open_calls(1);
    let node = deployment.start(NodeId(0), folder.path()).unwrap();
    (0..3).for_each(|_| shared.abandon(&node, Op::Hang));
    assert_eq!(Vec::from_iter(shared.ids().iter().map(|(_, call)| call.number)), [0, 1, 2]);
}

#[test]
#[ignore = "slow"]
fn a_process_retires_after_its_last_number() {
    let (scenario, shared) = probe::scenario();
    let folder = tempdir().unwrap();
    let deployment = Deployment::new(scenario, addresses(1)).open_calls(1).timeout(Duration::MAX);
    let node = deployment.start(NodeId(0), folder.path()).unwrap();
    for number in 0..70_000 {
        assert_eq!(node.call(Op::Return(number)).wait(), Outcome::Ok(number));
    }
    assert!(are_distinct(shared.ids().iter()));
    assert_eq!(BTreeSet::from_iter(processes(&shared.ids())).len(), 2);
}

#[test]
fn without_the_declaration_calls_fail_when_the_processes_are_used_up() {
    let (scenario, shared) = probe::scenario();
    let deployment = Deployment::new(scenario, addresses(1)).open_calls(1).process_ids(3);
    let (deployment, warnings) = with_warnings(deployment);
    let folder = tempdir().unwrap();
    let node = deployment.start(NodeId(0), folder.path()).unwrap();
    (0..3).for_each(|_| shared.abandon(&node, Op::Hang));
    (0..2).for_each(|_| assert_eq!(node.call(Op::Return(1)).wait(), Outcome::Failed));
    let warnings = warnings.lock().unwrap();
    assert!(matches!(&warnings[..], [only] if only.contains("`reuses_call_ids`")), "{warnings:?}");
}

#[test]
fn overlapping_calls_take_turns_at_the_last_process() {
    let (scenario, shared) = probe::scenario();
    let deployment = Deployment::new(scenario, addresses(1)).process_ids(3);
    let folder = tempdir().unwrap();
    let node = deployment.timeout(Duration::MAX).start(NodeId(0), folder.path()).unwrap();
    (0..2).for_each(|_| shared.abandon(&node, Op::Hang));
    for call in [Op::Sleep(5), Op::Return(1)].map(|op| node.call(op)) {
        assert!(matches!(call.wait(), Outcome::Ok(_)));
    }
    let last = node.call(Op::Hang);
    shared.wait_for_calls(5);
    let waiting = node.call(Op::Return(1));
    last.cancel();
    assert_eq!(waiting.wait(), Outcome::Failed);
}

#[test]
fn processes_never_run_out_and_an_open_call_keeps_its_own() {
    let (scenario, shared) = probe::scenario();
    let deployment = Deployment::new(scenario.reuses_call_ids(), addresses(1));
    let deployment = deployment.open_calls(2).process_ids(4).timeout(Duration::MAX);
    let folder = tempdir().unwrap();
    for boot in 0..4 {
        let node = deployment.start(NodeId(0), folder.path()).unwrap();
        let _open = node.call(Op::Hang);
        shared.wait_for_calls(10 * boot + 1);
        (0..9).for_each(|_| shared.abandon(&node, Op::Hang));
        let ids = shared.ids();
        let [(_, open), later @ ..] = &ids[10 * boot..] else { panic!("there are calls") };
        assert!(later.iter().all(|(_, call)| call.process != open.process), "{ids:?}");
    }
    assert!(are_distinct(processes(&shared.ids())));
    assert!(!are_distinct(shared.ids().iter().map(|(_, call)| call)));
}

#[test]
fn the_reply_to_an_old_call_does_not_count_for_a_new_one_with_its_identifier() {
    let (scenario, shared) = probe::scenario();
    let deployment = Deployment::new(scenario.reuses_call_ids(), addresses(2));
    let deployment = deployment.open_calls(1).process_ids(2).timeout(Duration::from_mins(1));
    let folder = tempdir().unwrap();
    let start = |me| deployment.start(NodeId(me), folder.path()).unwrap();
    let nodes = [start(0), start(1)];
    let gate = shared.gate.lock().unwrap();
    shared.abandon(&nodes[0], Op::Echo(1));
    shared.abandon(&nodes[0], Op::Hang);
    let new = nodes[0].call(Op::Echo(2));
    shared.wait_for_calls(3);
    drop(gate);
    assert_eq!(new.wait(), Outcome::Ok(2));
    let ids = shared.ids();
    assert_eq!(ids[2], (1, ids[0].1));
}

#[test]
fn a_peer_that_has_missed_an_epoch_learns_it() {
    let (scenario, shared) = probe::scenario();
    let deployment = Deployment::new(scenario.reuses_call_ids(), addresses(2));
    let deployment = deployment.open_calls(1).process_ids(2).timeout(Duration::from_millis(200));
    let folder = tempdir().unwrap();
    let ahead = deployment.start(NodeId(1), folder.path()).unwrap();
    (0..9).for_each(|_| shared.abandon(&ahead, Op::Hang));
    let late = deployment.process_ids(10_000).start(NodeId(0), folder.path()).unwrap();
    assert_ne!(late.call(Op::Echo(1)).wait(), Outcome::Ok(1));
    crate::eventually(|| late.call(Op::Echo(2)).wait() == Outcome::Ok(2));
}
