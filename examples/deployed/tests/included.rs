//! Included protocols on loopback.

use std::path::Path;
use std::time::Duration;

use models_consensus::paxos;
use models_memory::{abd, eager_release, pram, release};
use seedbed::prelude::*;
use seedbed::runtime::{Deployment, Handle};
use tempfile::tempdir;

use crate::{addresses, eventually, named, register};

/// Longer than the retransmissions of any small world take.
const LATE: Duration = Duration::from_millis(500);

fn deployment<P: Protocol>(scenario: Scenario<P>, nodes: usize) -> Deployment<P> {
    let deployment = Deployment::new(scenario, addresses(nodes)).unit(Duration::from_millis(1));
    deployment.timeout(Duration::from_mins(1))
}

fn start<P: Protocol, const N: usize>(
    deployment: &Deployment<P>,
    folder: &Path,
    nodes: [u8; N],
) -> [Handle<P>; N] {
    nodes.map(|me| deployment.start(NodeId(me), folder).unwrap())
}

#[test]
fn the_register_waits_for_late_peers_and_survives_the_end_of_all_nodes() {
    use abd::{Op, Ret};
    let deployment = deployment(register::scenario(), 3);
    let folder = tempdir().unwrap();
    let [first] = start(&deployment, folder.path(), [0]);
    let write = first.call(Op::Write(7));
    std::thread::sleep(LATE);
    let [second, third] = start(&deployment, folder.path(), [1, 2]);
    assert_eq!(write.wait(), Outcome::Ok(Ret::Done));
    assert_eq!(second.call(Op::Read).wait(), Outcome::Ok(Ret::Value(7)));
    drop(first);
    assert_eq!(second.call(Op::Write(8)).wait(), Outcome::Ok(Ret::Done));
    drop((second, third));
    let [first, _third] = start(&deployment, folder.path(), [0, 2]);
    assert_eq!(first.call(Op::Read).wait(), Outcome::Ok(Ret::Value(8)));
}

#[test]
fn a_client_of_paxos_retries_until_its_servers_start() {
    let deployment = deployment(paxos::scenarios().remove(0), 4);
    // Each retry begins a new ballot, so a decision must fit between two.
    let deployment = deployment.unit(Duration::from_millis(30));
    let folder = tempdir().unwrap();
    let [client] = start(&deployment, folder.path(), [3]);
    let write = client.call(seedbed::judge::object::register::Op::Write(1));
    std::thread::sleep(LATE);
    let _servers = start(&deployment, folder.path(), [0, 1, 2]);
    assert!(matches!(write.wait(), Outcome::Ok(_)));
}

/// Writes increasing values at one node, and reads them at a node that starts late.
fn pram_keeps_the_order<P: Protocol<Op = pram::Op, Ret = pram::Ret>>(
    scenario: Scenario<P>,
    last: u32,
) {
    use pram::{Op, Ret};
    let deployment = deployment(scenario, 2);
    let folder = tempdir().unwrap();
    let [writer] = start(&deployment, folder.path(), [0]);
    assert_eq!(writer.call(Op::Write(1, 9)).wait(), Outcome::Ok(Ret::Done));
    for value in 1..=last {
        assert_eq!(writer.call(Op::Write(0, value)).wait(), Outcome::Ok(Ret::Done));
    }
    let [reader] = start(&deployment, folder.path(), [1]);
    let mut seen = 0;
    eventually(|| {
        let Outcome::Ok(Ret::Value(value)) = reader.call(Op::Read(0)).wait() else { panic!() };
        assert!(value >= seen, "{value} follows {seen}");
        seen = value;
        value == last
    });
    assert_eq!(reader.call(Op::Read(1)).wait(), Outcome::Ok(Ret::Value(9)));
}

#[test]
fn pram_runs_over_fifo_links() {
    pram_keeps_the_order(named(pram::scenarios(), "pram/fifo"), 2000);
    pram_keeps_the_order(named(pram::all(), "pram/lossy"), 20);
}

#[test]
fn release_consistency_runs_over_fifo_links() {
    use release::{Op, Ret};
    let deployment = deployment(eager_release::scenarios().remove(0), 3);
    let folder = tempdir().unwrap();
    let nodes = start(&deployment, folder.path(), [0, 1, 2]);
    for (value, node) in (0..).zip(nodes.iter().cycle().take(6)) {
        let call = |op| node.call(op).wait();
        assert!(matches!(call(Op::Acquire(0)), Outcome::Ok(Ret::Acquired(_))));
        assert_eq!(call(Op::Read(0)), Outcome::Ok(Ret::Value(value)));
        assert_eq!(call(Op::Write(0, value + 1)), Outcome::Ok(Ret::Done));
        assert!(matches!(call(Op::Release(0)), Outcome::Ok(Ret::Released(_))));
    }
}
