//! Which links exist.

use seedbed::check::{CheckOptions, Search};
use seedbed::prelude::*;
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, Topology};
use seedbed::simulate::SimulateOptions;
use seedbed::trace::TraceFile;
use seedbed::world::verify::WELL_FORMED;

use crate::toys::{Toy, idle, listen, log_of, quiet, start, toys};

fn greets(toy: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    toy.log.extend(ctx.neighbours().map(|node| u32::from(node.0)));
}

#[test]
fn each_topology_has_its_links() {
    for (topology, links) in [
        (Topology::Full, "1234 0234 0134 0124 0123"),
        (Topology::Star, "1234 0 0 0 0"),
        (Topology::Line, "1 02 13 24 3"),
        (Topology::Ring, "14 02 13 24 03"),
        (Topology::Tree, "12 034 0 1 1"),
        (Topology::Grid, "13 024 1 04 13"),
    ] {
        let world = start(toys(quiet(5), greets, listen).topology(topology));
        let of = |node| log_of(&world, node).iter().map(u32::to_string).collect::<String>();
        assert_eq!([0, 1, 2, 3, 4].map(of).join(" "), links, "{topology:?}");
        assert_eq!(topology.is_tree(5), links.replace(' ', "").len() == 8, "{topology:?}");
    }
}

const ONE_SEED: SimulateOptions = SimulateOptions {
    seeds: 0..1,
    jobs: 1,
    until_failure: false,
    refine: 0,
    check_determinism: false,
    progress: false,
};

/// A call at node 0 sends a message to node 2.
fn far(topology: Topology) -> AnyScenario {
    let sends = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Call(call, _) = input {
            ctx.send(NodeId(2), 7);
            ctx.reply(call, 0);
        }
    };
    toys(Params::default().clients(1), idle, sends).topology(topology).into()
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn to_send_where_there_is_no_link_is_a_finding_of_every_engine() {
    for (topology, expected) in [(Topology::Line, Some(WELL_FORMED)), (Topology::Ring, None)] {
        let scenario = far(topology);
        let mut found = Vec::new();
        for search in [Search::Compact, Search::StaterightBfs] {
            let report = scenario.check(&scenario.small, CheckOptions { search, ..<_>::default() });
            found.push(report.expect("it fits").verdict.violation().cloned());
        }
        for runner in [Runner::Fast, Runner::Madsim] {
            let report = scenario.simulate(&scenario.small, runner, &ONE_SEED);
            found.push(report.expect("it fits").violations.pop().map(|it| it.violation));
        }
        for violation in found {
            assert_eq!(violation.as_ref().map(|it| &*it.property), expected, "{violation:?}");
            let reason = "n0 sends 7 to n2, and there is no such link";
            assert!(violation.is_none_or(|it| it.reason == reason));
        }
    }
}

/// So the files of other worlds are those that every release reads.
#[test]
fn a_trace_names_its_topology_unless_that_is_full() {
    let path = crate::root().join("models/tests/traces/abd-volatile.json");
    let mut file = TraceFile::read(&path).expect("it is of version 1");
    assert_eq!(file.params.topology, Topology::Full);
    assert!(!serde_json::to_string(&file).expect("it is data").contains("topology"));
    file.params.set("topology=grid").expect("it is a setting");
    let text = serde_json::to_string(&file).expect("it is data");
    assert_eq!(serde_json::from_str::<TraceFile>(&text).expect("it is a trace"), file);
}

#[test]
fn a_partition_must_cut_a_link_of_the_topology() {
    use seedbed::world::PartitionKind::{Isolate, Ring};

    let ring = |kinds: &[_]| {
        let params = quiet(4).topology(Topology::Ring).partitions(1);
        let beats = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(0, 1);
        toys(params.partition_kinds(kinds.to_vec()), beats, crate::toys::listen)
    };
    let refused = ring(&[Ring]).instance().fits().expect_err("neighbours hear each other");
    assert!(refused.to_string().contains("cuts a link of the topology \"ring\""), "{refused}");
    let report = ring(&[Ring, Isolate]).check().to_string();
    assert!(report.contains("partitions of the kinds [ring] cut no link"), "{report}");
    assert!(!ring(&[Isolate]).check().to_string().contains("cut no link"));
}
