//! The settings of a deployment, and what it refuses.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use models_memory::abd;
use seedbed::prelude::*;
use seedbed::runtime::{Deployment, Place, serve};
use tempfile::tempdir;

use crate::probe::{self, Op, Probe};
use crate::{addresses, eventually, named, register, with_warnings};

#[track_caller]
fn assert_refused<P: Protocol>(deployment: Deployment<P>, reason: &str) {
    let error = deployment.start(NodeId(0), tempdir().unwrap().path()).unwrap_err().to_string();
    assert!(error.contains(reason), "{error}");
}

#[test]
fn nodes_find_each_other_by_host_names() {
    let names = addresses(2).into_iter().map(|it| it.replace("127.0.0.1", "localhost"));
    let deployment = Deployment::new(probe::scenario().0, names).timeout(Duration::from_mins(1));
    let folder = tempdir().unwrap();
    let nodes = [0, 1].map(|me| deployment.start(NodeId(me), folder.path()).unwrap());
    assert_eq!(nodes[0].call(Op::Echo(5)).wait(), Outcome::Ok(5));
}

/// Asserts that the node `receiver`, which has three addresses, gets no message of a node 0 that
/// has those with these `indices`, and warns once of the `symptom`.
fn assert_dropped(scenario: &Scenario<Probe>, indices: &[usize], receiver: u8, symptom: &str) {
    let all = addresses(4);
    let folder = tempdir().unwrap();
    let (deployment, warnings) = with_warnings(Deployment::new(scenario.clone(), &all[..3]));
    let _receiver = deployment.start(NodeId(receiver), folder.path()).unwrap();
    let confused = Deployment::new(scenario.clone(), indices.iter().map(|index| &all[*index]));
    let sender = confused.log(|_| {}).start(NodeId(0), folder.path()).unwrap();
    let is_answered = || {
        let call = sender.call_with_timeout(Op::Echo(1), Duration::from_millis(50));
        call.wait() == Outcome::Ok(1)
    };
    eventually(|| {
        assert!(!is_answered());
        !warnings.lock().unwrap().is_empty()
    });
    assert!(!is_answered());
    let warnings = warnings.lock().unwrap();
    assert!(matches!(&warnings[..], [only] if only.contains(symptom)), "{warnings:?}");
}

#[test]
fn a_node_drops_the_messages_of_a_peer_with_other_addresses_and_says_so() {
    let unordered = probe::scenario().0;
    let fifo = unordered.clone().losses(0).fifo();
    let connected = fifo.clone().schedule(|it| it.connections(true));
    assert_dropped(&unordered, &[3, 1, 2], 1, "n0 sends from 127.0.0.1:");
    for scenario in [fifo, unordered, connected] {
        assert_dropped(&scenario, &[0, 2, 1], 2, "n0 takes n2 of 3 nodes for n1 of 3");
        assert_dropped(&scenario, &[0, 1], 1, "n0 takes n1 of 3 nodes for n1 of 2");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_node_says_so_if_a_stream_comes_from_the_host_of_another_node() {
    let mut all = addresses(2);
    all[1] = all[1].replace("127.0.0.1", "127.0.0.2");
    let start = |addresses: [&String; 2]| {
        let deployment = Deployment::new(probe::scenario().0.fifo(), addresses);
        let (deployment, warnings) = with_warnings(deployment);
        let folder = tempdir().unwrap();
        (deployment.start(NodeId(0), folder.path()).unwrap(), warnings, folder)
    };
    let (_first, warnings, _folder) = start([&all[0], &all[1]]);
    let _second = start([&all[1], &all[0]]);
    eventually(|| !warnings.lock().unwrap().is_empty());
    let warning = &warnings.lock().unwrap()[0];
    assert!(warning.starts_with("n0 connects from 127.0.0.2, and not from 127.0.0.1"), "{warning}");
}

#[test]
fn the_unit_is_that_of_timers_and_of_the_clock() {
    let deployment = Deployment::new(probe::scenario().0, addresses(1));
    let folder = tempdir().unwrap();
    let start = |unit| deployment.clone().unit(unit).start(NodeId(0), folder.path()).unwrap();
    let slow = start(Duration::from_hours(1));
    let hour = slow.call_with_timeout(Op::Sleep(1), Duration::from_millis(100));
    assert!(!matches!(hour.wait(), Outcome::Ok(_)));
    drop(slow);
    let fast = start(Duration::from_millis(1));
    let outcome = fast.call_with_timeout(Op::Sleep(50), Duration::MAX).wait();
    assert!(matches!(outcome, Outcome::Ok(50..)), "{outcome:?}");
}

#[test]
fn invalid_settings_are_refused() {
    let at = |addresses: &[&str]| Deployment::new(probe::scenario().0, addresses);
    let own = &addresses(1)[0];
    assert_refused(at(&[]), "it has 0 addresses, but needs 1 to 64");
    assert_refused(at(&["127.0.0.1"]), "`127.0.0.1` of n0 is no known `host:port`");
    assert_refused(at(&[own, "localhost"]), "`localhost` of n1 is no `host:port`");
    assert_refused(at(&["127.0.0.1:0"]), "has the port 0");
    assert_refused(at(&[own, own]), "is also that of n0");
    assert_refused(at(&[own, "0.0.0.0:7"]), "names no host");
    assert_refused(at(&[own, "[::1]:7"]), "has another version of IP");
    assert_refused(at(&[own, "192.0.2.1:7"]), "which is on loopback");
    assert_refused(at(&[own]).unit(Duration::ZERO), "between a millisecond and an hour");
    assert_refused(at(&[own]).open_calls(0), "`open_calls` is 0");
    assert_refused(at(&[own]).process_ids(64).open_calls(64), "less than the 64 process ids");
    let error = at(&[own]).start(NodeId(1), tempdir().unwrap().path()).unwrap_err();
    assert_eq!(error.to_string(), "this node is n1, but the last address is that of n0");
    let plain = Scenario::<Probe>::with_config(Arc::default());
    assert_refused(Deployment::new(plain, [own]), "add `.deployable()`");
}

#[test]
fn what_only_makes_sense_in_a_small_world_is_refused() {
    let bounded = Deployment::new(register::scenario(), addresses(3));
    assert_refused(bounded.configure(|it| it.resends = Some(2)), "it needs `resends = None`");
    let single_writer = named(abd::scenarios(), "abd/single-writer");
    assert_refused(Deployment::new(single_writer, addresses(3)), "`single_writer = false`");
    let lossless = probe::scenario().0.losses(0);
    let lossless = lossless.needs("no losses", |_, world| world.faults.losses == 0);
    assert_refused(Deployment::new(lossless, addresses(2)), "it needs no losses. A deployment has");
    let model = probe::scenario().0.when_deployed(|it| it.never_deployed("it is a model"));
    assert_refused(Deployment::new(model, addresses(2)), "can't be deployed: it is a model");
    let fixed = probe::scenario().0.adapt(|scenario| scenario.nodes(3));
    assert_refused(Deployment::new(fixed, addresses(2)), "it has 3 nodes, but got 2 addresses");
    assert_refused(Deployment::new(crate::lock::scenario(), addresses(2)), "at least 3 nodes");
    let recipe = models_etcd::mutex::scenarios().remove(0);
    assert_refused(Deployment::new(recipe, addresses(3)), "ids for only one short run");
}

#[test]
fn a_node_warns_if_udp_loses_messages_and_no_world_of_its_scenario_does() {
    let warns = |scenario: Scenario<Probe>, nodes| {
        let (deployment, warnings) = with_warnings(Deployment::new(scenario, addresses(nodes)));
        deployment.start(NodeId(0), tempdir().unwrap().path()).unwrap().stop().unwrap();
        warnings.lock().unwrap().iter().any(|it| it.contains("UDP loses messages"))
    };
    let lossless = probe::scenario().0.losses(0);
    assert!(warns(lossless.clone(), 2));
    assert!(!warns(lossless.clone(), 1));
    assert!(!warns(lossless.clone().fifo(), 2));
    assert!(!warns(lossless.clone().when_deployed(Scenario::fifo), 2));
    assert!(!warns(lossless.clone().losses(1), 2));
    assert!(!warns(lossless.large(|world| world.losses(1)), 2));
}

#[test]
fn a_node_warns_of_a_restart_if_it_crashes_in_no_world_of_its_scenario() {
    let warns = |scenario: Scenario<Probe>, me| {
        let (deployment, warnings) = with_warnings(Deployment::new(scenario, addresses(2)));
        let folder = tempdir().unwrap();
        deployment.start(NodeId(me), folder.path()).unwrap().stop().unwrap();
        assert!(warnings.lock().unwrap().is_empty());
        deployment.start(NodeId(me), folder.path()).unwrap().stop().unwrap();
        warnings.lock().unwrap().iter().any(|it| it.contains("has restarted"))
    };
    let steady = probe::scenario().0.servers(1).steady_servers();
    assert!(warns(steady.clone(), 0));
    assert!(!warns(steady, 1));
    assert!(warns(probe::scenario().0.crashes(0), 1));
    assert!(!warns(probe::scenario().0.crashes(0).large(|world| world.crashes(1)), 1));
}

#[test]
fn a_folder_belongs_to_one_process_and_one_number_of_nodes() {
    let folder = tempdir().unwrap();
    let start =
        |addresses| Deployment::new(probe::scenario().0, addresses).start(NodeId(0), folder.path());
    let own = addresses(2);
    let node = start(own.clone()).unwrap();
    assert!(start(addresses(2)).unwrap_err().to_string().contains("already runs in this folder"));
    assert_refused(Deployment::new(probe::scenario().0, own), "n0 can't listen at 127.0.0.1:");
    node.stop().unwrap();
    assert!(start(addresses(3)).unwrap_err().to_string().contains("Membership is fixed"));
}

#[test]
fn calls_take_turns_if_the_scenario_gives_each_client_a_node() {
    let (scenario, shared) = probe::scenario();
    let scenario = scenario.needs("a node for each client", |_, it| it.clients <= it.nodes);
    let folder = tempdir().unwrap();
    let node = Deployment::new(scenario, addresses(1)).start(NodeId(0), folder.path()).unwrap();
    let _open = node.call_with_timeout(Op::Hang, Duration::MAX);
    shared.wait_for_calls(1);
    let second = node.call_with_timeout(Op::Return(1), Duration::from_millis(50));
    assert_eq!(second.wait(), Outcome::Failed);
}

#[test]
fn serve_warns_of_a_lossless_world_and_its_processes_are_not_used_again() {
    let (scenario, shared) = probe::scenario();
    let scenario = scenario.losses(0).nodes(2).clients(1).workload(|_| (NodeId(0), Op::Exit));
    let names = addresses(2);
    let peers = Vec::from_iter(names.iter().map(|name| name.parse().unwrap()));
    let folder = tempdir().unwrap();
    let place = Place { me: NodeId(0), peers: &peers, disk: folder.path(), seed: 0 };
    let lines = Arc::new(Mutex::new(Vec::new()));
    let told = Arc::clone(&lines);
    let tell = move |line: &str| told.lock().unwrap().push(line.to_owned());
    assert_eq!(serve(&scenario.instance(), place, tell).unwrap_err().to_string(), "n0 has exited");
    assert!(lines.lock().unwrap()[0].contains("may retransmit none"));

    let node = Deployment::new(scenario.clone(), names).start(NodeId(0), folder.path()).unwrap();
    shared.abandon(&node, Op::Hang);
    node.stop().unwrap();
    assert_ne!(shared.ids()[0], shared.ids()[1]);
    let error = serve(&scenario.instance(), place, |_| {}).unwrap_err();
    assert!(error.to_string().contains("a `Deployment` has used this folder"), "{error}");
}
