//! How the calls of a handle end.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use seedbed::prelude::*;
use seedbed::runtime::{Deployment, Handle};
use tempfile::{TempDir, tempdir};

use crate::addresses;
use crate::probe::{self, Op, Probe, Shared};

fn start(open_calls: u16) -> (Handle<Probe>, Arc<Shared>, TempDir) {
    let (scenario, shared) = probe::scenario();
    let deployment = Deployment::new(scenario, addresses(1)).timeout(Duration::MAX);
    let folder = tempdir().unwrap();
    (deployment.open_calls(open_calls).start(NodeId(0), folder.path()).unwrap(), shared, folder)
}

#[test]
fn a_call_can_be_awaited_or_block_within_a_runtime_and_without_one() {
    assert_eq!(start(8).0.call(Op::Return(1)).wait(), Outcome::Ok(1));
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
        let (node, _, _folder) = start(8);
        let tasks = Vec::from_iter((0..500).map(|it| tokio::spawn(node.call(Op::Return(it)))));
        assert_eq!(node.call(Op::Return(7)).wait(), Outcome::Ok(7));
        for (number, task) in (0..).zip(tasks) {
            assert_eq!(task.await.unwrap(), Outcome::Ok(number));
        }
        node.stop().unwrap();
    });
}

#[test]
fn the_protocol_gets_calls_in_the_order_in_which_they_begin() {
    for open_calls in [2, 64] {
        let (node, shared, _folder) = start(open_calls);
        let ops = Vec::from_iter((0..500).map(Op::Return));
        let calls = Vec::from_iter(ops.iter().map(|op| node.call(op.clone())));
        assert!(calls.into_iter().all(|call| matches!(call.wait(), Outcome::Ok(_))));
        assert_eq!(*shared.ops.lock().unwrap(), ops);
    }
}

#[test]
fn a_timeout_is_unknown_unless_the_protocol_has_not_seen_the_call() {
    let (node, shared, _folder) = start(1);
    let open = node.call(Op::Hang);
    shared.wait_for_calls(1);
    let queued = node.call_with_timeout(Op::Return(1), Duration::from_millis(20));
    assert_eq!(queued.wait(), Outcome::Failed);
    drop(open);
    assert_eq!(node.call(Op::Return(2)).wait(), Outcome::Ok(2));
    assert_eq!(shared.ids().len(), 2, "the failed call has reached the protocol");
    // On a slow machine, the timeout may come before the protocol sees the call.
    let timed_out = |_: &u32| {
        node.call_with_timeout(Op::FailWhenCancelled, Duration::from_millis(50)).wait()
            != Outcome::Failed
    };
    assert!((0..100).any(|it| timed_out(&it)));
}

#[test]
fn a_blocking_call_times_out_while_a_step_blocks_its_node() {
    let (scenario, shared) = probe::scenario();
    let deployment = Deployment::new(scenario, addresses(2)).timeout(Duration::from_millis(200));
    let folder = tempdir().unwrap();
    let node = deployment.start(NodeId(1), folder.path()).unwrap();
    let _gate = shared.gate.lock().unwrap();
    assert!(!matches!(node.call(Op::Echo(1)).wait(), Outcome::Ok(_)));
}

#[test]
fn the_protocol_decides_the_outcome_of_a_cancelled_call() {
    let (node, shared, _folder) = start(2);
    let calls = [Op::Hang, Op::FailWhenCancelled, Op::Return(1)].map(|op| node.call(op));
    shared.wait_for_calls(2);
    calls.iter().rev().for_each(|call| call.cancel());
    assert_eq!(calls.map(|call| call.wait()), [Outcome::Unknown, Outcome::Failed, Outcome::Failed]);
    assert_eq!(shared.ids().len(), 2);
}

#[test]
fn a_node_that_stops_ends_its_calls_and_frees_its_address_and_folder() {
    let (scenario, shared) = probe::scenario();
    let deployment = Deployment::new(scenario, addresses(1)).open_calls(1).timeout(Duration::MAX);
    let folder = tempdir().unwrap();
    let node = deployment.start(NodeId(0), folder.path()).unwrap();
    let calls = [node.call(Op::Hang), node.call(Op::Return(1))];
    shared.wait_for_calls(1);
    node.clone().stop().unwrap();
    assert!(!node.is_running());
    assert_eq!(calls.map(|call| call.wait()), [Outcome::Unknown, Outcome::Failed]);
    assert_eq!(node.call(Op::Return(2)).wait(), Outcome::Failed);
    // Dropping a handle stops its node too.
    for number in 0..3 {
        let node = deployment.start(NodeId(0), folder.path()).unwrap();
        assert_eq!(node.call(Op::Return(number)).wait(), Outcome::Ok(number));
    }
}

#[test]
fn a_node_can_be_stopped_within_its_log() {
    let (scenario, shared) = probe::scenario();
    let handle = Arc::new(OnceLock::<Handle<Probe>>::new());
    let own_handle = Arc::clone(&handle);
    let deployment = Deployment::new(scenario, addresses(1)).process_ids(2).log(move |_| {
        assert!(own_handle.wait().join().is_err());
        own_handle.wait().stop().unwrap();
    });
    let folder = tempdir().unwrap();
    let node = handle.get_or_init(|| deployment.start(NodeId(0), folder.path()).unwrap());
    (0..2).for_each(|_| shared.abandon(node, Op::Hang));
    assert_eq!(node.call(Op::Return(1)).wait(), Outcome::Failed);
    crate::eventually(|| !node.is_running());
    node.join().unwrap();
}

#[test]
fn a_panic_or_an_exit_ends_the_node_with_an_error() {
    for (op, reason) in
        [(Op::Panic, "n0 has panicked: as it was told"), (Op::Exit, "n0 has exited")]
    {
        let (node, _, _folder) = start(8);
        assert_eq!(node.call(op).wait(), Outcome::Unknown);
        assert!(!node.is_running());
        assert_eq!(node.join().unwrap_err().to_string(), reason);
        assert_eq!(node.call(Op::Return(1)).wait(), Outcome::Failed);
        assert!(node.stop().is_err());
    }
}

#[test]
fn a_timer_survives_the_renewal_of_the_tables() {
    let (node, _, _folder) = start(8);
    let sleeping = [30, 40].map(|units| (units, node.call(Op::Sleep(units))));
    for number in 0..2000 {
        assert_eq!(node.call(Op::Return(number)).wait(), Outcome::Ok(number));
    }
    for (units, call) in sleeping {
        assert!(matches!(call.wait(), Outcome::Ok(clock) if clock >= units));
    }
}
