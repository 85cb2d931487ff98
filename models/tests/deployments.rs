//! A deployment of an included protocol lifts the limits of its small world, or is refused.

use std::net::UdpSocket;
use std::time::Duration;

use models::consensus::{raft, two_phase_commit};
use models::elections::{leader_lease, term_election};
use models::locks::{lock_row, lock_server};
use models::membership::gossip;
use models::memory::leased_release;
use models::replication::master_slave;
use seedbed::prelude::*;
use seedbed::runtime::Deployment;

use crate::common::temporary;

const UNIT: Duration = Duration::from_millis(5);

/// A deployment of the scenario with this name, and sockets that hold its addresses.
fn deployment<P: Protocol>(
    scenarios: Vec<Scenario<P>>,
    name: &str,
    nodes: usize,
) -> (Deployment<P>, Vec<UdpSocket>) {
    let scenario = scenarios.into_iter().find(|it| it.name == name).expect("it is included");
    let sockets = Vec::from_iter((0..nodes).map(|_| UdpSocket::bind("127.0.0.1:0").unwrap()));
    let addresses = sockets.iter().map(|socket| socket.local_addr().unwrap());
    (Deployment::new(scenario, addresses).unit(UNIT).log(|_| {}), sockets)
}

/// Runs two nodes beyond the end of their small world. Then repeats the calls `ops` at node 1 until
/// the last of them returns `ret`.
fn assert_goes_on<P: Protocol>(
    scenarios: Vec<Scenario<P>>,
    name: &str,
    ops: &[P::Op],
    ret: P::Ret,
) {
    let (deployment, sockets) = deployment(scenarios, name, 2);
    let folder = temporary();
    let mut nodes = Vec::new();
    for (me, socket) in (0..).zip(sockets) {
        drop(socket);
        nodes.push(deployment.start(NodeId(me), folder.path()).unwrap());
    }
    std::thread::sleep(UNIT * 50);
    let succeeds = (0..2000).any(|_| {
        std::thread::sleep(UNIT);
        let mut outcome = Outcome::Failed;
        for op in ops {
            outcome = nodes[1].call_with_timeout(op.clone(), UNIT * 20).wait();
        }
        outcome == Outcome::Ok(ret.clone())
    });
    assert!(succeeds, "{name} does not return {ret:?}");
}

#[track_caller]
fn assert_refused<P: Protocol>(scenarios: Vec<Scenario<P>>, name: &str, reason: &str) {
    let (deployment, _sockets) = deployment(scenarios, name, 4);
    let error = deployment.start(NodeId(0), temporary().path()).unwrap_err().to_string();
    assert!(error.contains(reason) && !error.contains("any number of crashes"), "{error}");
}

#[test]
fn a_deployed_leader_lease_has_no_last_write() {
    let ops = [leader_lease::Leads];
    assert_goes_on(leader_lease::scenarios(), "leader-lease/all-faults", &ops, true);
}

#[test]
fn a_deployed_lock_server_has_no_last_time() {
    let ops = [lock_server::Op::Acquire];
    assert_goes_on(lock_server::scenarios(), "lock-server/timer", &ops, true);
}

#[test]
fn deployed_gossip_has_no_last_time() {
    let without_wait = gossip::scenarios().into_iter().map(|scenario| {
        scenario.when_deployed(|it| it.with(|config| config.uncertainty = u32::MAX))
    });
    let ops = [gossip::Op::Write(0, 1)];
    assert_goes_on(without_wait.collect(), "gossip/push-pull", &ops, gossip::Ret::Written);
}

#[test]
fn a_deployed_lease_lasts_until_its_release() {
    use leased_release::{Op, Ret};
    let ops = [Op::Acquire, Op::Release(1)];
    assert_goes_on(leased_release::scenarios(), "lazy-release/leased", &ops, Ret::Released(1));
}

#[test]
fn a_deployed_candidate_has_no_last_term() {
    let (deployment, mut sockets) =
        deployment(term_election::scenarios(), "term-election/majority", 2);
    drop(sockets.remove(0));
    let folder = temporary();
    let candidate = deployment.start(NodeId(0), folder.path()).unwrap();
    let _call = candidate.call_with_timeout(term_election::WhoLeads, Duration::MAX);
    let silent_voter = &sockets[0];
    silent_voter.set_read_timeout(Some(Duration::from_mins(1))).unwrap();
    for term in 1..=5 {
        assert!(silent_voter.recv(&mut [0; 256]).is_ok(), "term {term} does not begin");
    }
}

#[test]
fn a_protocol_that_would_fail_silently_is_refused() {
    assert_refused(raft::variants::scenarios(), "raft/votes", "a `timing`");
    assert_refused(raft::variants::scenarios(), "raft/lease", "no lease reads");
    assert_refused(two_phase_commit::scenarios(), "two-phase-commit/no-faults", "one transaction");
    assert_refused(gossip::scenarios(), "gossip/commit-wait", "`uncertainty = u32::MAX`");
    assert_refused(lock_row::scenarios(), "lock-row/database-time", "begins at 0");
    assert_refused(master_slave::scenarios(), "master-slave/semi-sync", "`failovers = 0`");
    assert_refused(master_slave::timed::scenarios(), "master-slave/lossy", "`failovers = 0`");
}
