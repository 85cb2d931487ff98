//! Worlds in which a protocol would mean nothing are refused by name.

use models::consensus::raft;
use models::etcd::mutex;
use models::locks::{maekawa, raymond, token_ring};
use seedbed::scenario::AnyScenario;

#[track_caller]
fn assert_refused(scenario: impl Into<AnyScenario>, settings: &[&str], words: &str) {
    let (scenario, settings) =
        (scenario.into(), Vec::from_iter(settings.iter().map(|it| it.to_string())));
    let world = scenario.with_settings(&scenario.small, &settings);
    let refusal = world.and_then(|world| scenario.fitted(&world)).expect_err("it is taken");
    assert!(refusal.to_string().contains(words), "{refusal}");
}

#[test]
fn senseless_quorums_links_and_members_are_refused() {
    let apart = maekawa::scenarios().remove(0).with(|offsets| *offsets = vec![0, 1]);
    assert_refused(apart, &["nodes=4"], "needs quorums that meet");
    assert_refused(raymond::scenarios().remove(0), &["topology=ring"], "without a cycle");
    assert_refused(token_ring::scenarios().remove(0), &["clients=1", "nodes=1"], "2 nodes");
    let joint = raft::variants::scenarios().into_iter().find(|it| it.name == "raft/joint");
    let joint = joint.expect("it is listed");
    assert_refused(joint.clone(), &["nodes=5"], "the nodes that its membership changes name");
    assert_refused(joint.with(|config| config.members = 0), &[], "needs at least one member");
}

/// Each client of a service is a node.
#[test]
fn more_nodes_than_have_names_are_refused() {
    for clients in ["clients=64", "clients=255", "clients=300"] {
        assert_refused(mutex::scenarios().remove(0), &[clients], "nodes must be at most 64");
    }
}

/// The projective planes of order 1 and 2 have 3 and 7 points, and 2 and 3 on a line.
#[test]
fn maekawas_quorums_meet() {
    assert_eq!([3, 7].map(|nodes| maekawa::offsets(nodes).len()), [2, 3]);
    for nodes in 1..=64 {
        let offsets = maekawa::offsets(nodes);
        let quorum = |node: u32| offsets.iter().map(move |it| (node + u32::from(*it)) % nodes);
        assert!((0..nodes).all(|node| quorum(node).any(|one| quorum(0).any(|other| one == other))));
    }
}
