//! The properties of the replicated register, and the worlds in which they are tested.

use std::collections::BTreeMap;

use seedbed::library::Adapter;
use seedbed::prelude::*;
use seedbed::scenario::{Client, InFlight, PartitionKind};

use super::config::Config;
use super::glue::register::{APPLIES, DIGEST_BITS, Op, REGISTER};
use super::glue::{LEADS, Raft};

pub type RaftScenario = Scenario<Adapter<Raft>>;

pub const ONE_LEADER: &str = "one leader in a term";
pub const LINEARIZABLE: &str = "linearizable";
const COMMITTED_STAYS: &str = "committed entries never change";

/// The crate panics if a node has lost what it has acknowledged, and a panic violates this
/// built-in property.
pub const NO_PANIC: &str = seedbed::world::verify::WELL_FORMED;

/// The cases without which a pass of seeds would mean little.
const COVERS: [&str; 6] = [
    "leads",
    "applies",
    "commits after a change of leader",
    "restarts with a log",
    "proposes again",
    "skips a duplicate",
];

/// Writes and reads in turn, at one node after another. No two writes have the same value.
fn next_call(client: &Client<Adapter<Raft>>) -> (NodeId, Op) {
    let turn = client.id + client.number;
    let write = Op::Write(client.id * 100 + client.number + 1);
    let node = NodeId((u32::from(turn) % client.params.nodes) as u8);
    (node, if turn.is_multiple_of(2) { write } else { Op::Read })
}

fn register() -> RaftScenario {
    RaftScenario::new()
        .named("raft-rs/register")
        .workload(next_call)
        .monitor(ONE_LEADER, BTreeMap::new(), |leaders, event| {
            if let Event::Marked(node, mark) = event
                && let Some(term) = mark.of(LEADS)
                && let Some(other) = leaders.insert(term, *node).filter(|other| other != node)
            {
                return Err(format!("{other} and {node} both lead in term {term}"));
            }
            Ok(())
        })
        .monitor(COMMITTED_STAYS, BTreeMap::new(), |committed, event| {
            if let Event::Marked(node, mark) = event
                && let Some(entry) = mark.of(APPLIES)
            {
                let index = entry >> DIGEST_BITS;
                if *committed.entry(index).or_insert(entry) != entry {
                    return Err(format!("{node} applies another entry at index {index}"));
                }
            }
            Ok(())
        })
        .linearizable(REGISTER)
}

/// Turns on pre-votes, quorum checks, reads by index, batching, and flow control.
fn with_features(config: &mut Config) {
    config.uses_read_index = true;
    config.pre_vote = true;
    config.saves_bandwidth = true;
}

/// A world for seeds, with every fault. All calls must return after the faults have ended.
pub fn simulated() -> RaftScenario {
    register()
        .clients(3)
        .calls(4)
        .partition_kinds([PartitionKind::Isolate, PartitionKind::OneWay])
        .losses(10)
        .duplicates(10)
        .partitions(2)
        .crashes(4)
        .torn(2)
        .power_losses(4)
        .pauses(1)
        .large(|world| world)
        .covers(COVERS)
}

pub fn simulated_with_pre_votes() -> RaftScenario {
    simulated().variant("pre-vote").with(|config| config.pre_vote = true)
}

pub fn simulated_with_features() -> RaftScenario {
    let covers = COVERS.into_iter().chain(["reads at a read index"]);
    simulated().variant("features").with(with_features).covers(covers)
}

/// A world for `check`, without faults. Timeouts have a budget, so a call may stay open.
pub fn bounded() -> RaftScenario {
    register()
        .variant("bounded")
        .with(|config| config.skips_idle_ticks = true)
        .nodes(2)
        .clients(1)
        .calls(2)
        .fifo()
        .rare(|()| true)
        .rare_timers(1)
        .may_block()
        .covers(["leads", "answers from the log"])
}

pub fn bounded_with_faults() -> RaftScenario {
    bounded().variant("faults").crashes(1).torn(1).power_losses(1).partitions(1)
}

pub fn bounded_with_features() -> RaftScenario {
    bounded_with_faults()
        .variant("faults-and-features")
        .with(with_features)
        .in_flight(InFlight::Dropped)
        .covers(["answers from the log", "reads at a read index", "restarts with a log"])
}
