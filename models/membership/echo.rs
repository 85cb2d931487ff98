//! The echo algorithm: a broadcast that collects its acknowledgements, on any topology.
//!
//! The source is <cite>Chang, Echo Algorithms: Depth Parallel Operations on General Graphs (IEEE
//! TSE 1982)</cite>, <https://doi.org/10.1109/TSE.1982.235573>. Node 0 sends a wave to its
//! neighbours. A node's *parent* is the neighbour from which it first receives the wave, and the
//! node forwards the wave to all its other neighbours. Once it has heard from each of them, it
//! reports the size of its subtree to its parent. The links to the parents form a spanning tree.
//!
//! Guarantees, if no message is lost and no node crashes: every node is reached, and counted once.
//! If one link fails, the wave still reaches every node of a ring, but not of a tree. In both cases
//! node 0 waits forever.
//!
//! Tolerates: reordering, delays, duplication, partitions, pauses, cancels. A partition must heal,
//! and must hold its messages until then.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::scenario::{InFlight, PartitionKind, Topology};
use seedbed::{Shown, holds, show};

use crate::parts::words::map;

#[derive(Debug, PartialEq)]
pub enum Bug {
    AnswersEarly,
}

/// The messages. Each is sent as a pair `(call, message)`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// Explorer: the broadcast on its way out.
    #[doc(alias = "Explorer")]
    Wave,
    /// Echo: the number of nodes in the sender's subtree.
    Echo(usize),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Wave {
    parent: Option<NodeId>,
    awaited: BTreeSet<NodeId>,
    count: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Echo {
    waves: BTreeMap<CallId, Wave>,
}

const CROSSES: Marker<NodeId> = Marker::new("the wave comes by a second way");

impl Protocol for Echo {
    // A call returns the number of nodes that it has reached.
    types!(Msg = (CallId, Msg), Ret = usize);

    fn boot(_: &mut Context<Self>) -> Self {
        Echo::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let (call, from, msg) = match input {
            Call(call, ()) => (call, None, Msg::Wave),
            Recv(from, (call, msg)) => (call, Some(from), msg),
            Fired(()) | Cancel(_) => return,
        };
        let wave = match (self.waves.get_mut(&call), msg, from) {
            (None, Msg::Wave, parent) => {
                let awaited =
                    BTreeSet::from_iter(ctx.neighbours().filter(|it| Some(*it) != parent));
                ctx.broadcast(awaited.clone(), (call, Msg::Wave));
                let waits = parent.is_none() || !ctx.has(Bug::AnswersEarly);
                let awaited = if waits { awaited } else { BTreeSet::new() };
                self.waves.entry(call).or_insert(Wave { parent, awaited, count: 1 })
            }
            (Some(wave), _, Some(from)) if wave.awaited.contains(&from) => {
                match msg {
                    Msg::Wave => ctx.mark(CROSSES, from),
                    Msg::Echo(count) => wave.count += count,
                }
                wave.awaited.remove(&from);
                wave
            }
            _ => return,
        };
        match wave.parent {
            _ if !wave.awaited.is_empty() => {}
            Some(parent) => ctx.send(parent, (call, Msg::Echo(wave.count))),
            None => ctx.reply(call, wave.count),
        }
    }

    fn node_role(node: NodeId, _: &()) -> Option<&'static str> {
        Some(if node == NodeId(0) { "initiator" } else { "node" })
    }

    fn show_msg((call, msg): &(CallId, Msg)) -> Shown {
        match msg {
            Msg::Wave => show!(Explorer { call }),
            Msg::Echo(count) => show!(Echo { call, count }),
        }
    }

    fn show_op((): &()) -> Shown {
        show!(Broadcast)
    }

    fn show_ret(count: &usize) -> Shown {
        show!(Reached { count })
    }
}

const REACHES: &str = "the wave reaches everybody";
const COUNTS: &str = "each node is counted once";
const ENDS: &str = "the echo comes back";

fn base(name: &str, topology: Topology) -> Scenario<Echo> {
    Scenario::<Echo>::new()
        .named(format!("echo/{name}"))
        .topology(topology)
        .small(|world| world.nodes(6).clients(1))
        .large(|world| world.nodes(9).calls(4).pauses(2))
        .workload(|_| (NodeId(0), ()))
        .may_block()
        .in_the_end(REACHES, |system| {
            system
                .nodes()
                .all(|node| holds!(!node.waves.is_empty(), "{} gets no explorer", node.id))
        })
        .unaffected(["pause", "reordering"], "it only delays calls, and changes no response")
        .deployable()
}

fn whole(name: &str, topology: Topology) -> Scenario<Echo> {
    base(name, topology)
        .always(COUNTS, |system| match system.last(0) {
            Some((_, Outcome::Ok(count))) => {
                let nodes = system.nodes.len();
                holds!(*count == nodes, "the broadcast counts {count} of {nodes} nodes")
            }
            _ => true,
        })
        .in_the_end(ENDS, |system| {
            let has_ended = system.clients.iter().all(|it| it.open.is_none());
            holds!(has_ended, "a broadcast is open, and nodes wait for {:?}", awaited(system))
        })
}

/// For each node that still waits, the neighbours that it has not heard from.
fn awaited(system: &System<'_, Echo>) -> Shown {
    map(system.nodes().filter_map(|node| {
        let open = node.state().waves.values().find(|wave| !wave.awaited.is_empty());
        open.map(|wave| (node.id, &wave.awaited))
    }))
}

/// Cuts links permanently. On a ring, a bridge cuts only the link from the last node to the first.
fn cut(scenario: Scenario<Echo>) -> Scenario<Echo> {
    let lasting = scenario.partitions(1).lasting().in_flight(InFlight::Dropped);
    lasting.partition_kinds([PartitionKind::Bridge]).large(|world| world.calls(1))
}

pub fn scenarios() -> Vec<Scenario<Echo>> {
    let tree = whole("tree", Topology::Tree).about("Each node echoes for its whole subtree.");
    let grid = whole("grid", Topology::Grid)
        .about("Where two paths meet, each wave serves as the response to the other.")
        .covers([CROSSES.name]);
    let links = "links that last";
    vec![
        tree.clone(),
        tree.breaks(Bug::AnswersEarly, COUNTS).about("A node echoes before its subtree has."),
        cut(tree.variant("tree-lost-link"))
            .violates(REACHES)
            .without(links)
            .about("A failed link cuts a whole subtree off from the broadcast."),
        tree.variant("lost-node")
            .crashes(1)
            .violates(ENDS)
            .without("nodes that never crash")
            .about("A node crashes, and its parent waits forever."),
        grid,
        cut(base("ring-lost-link", Topology::Ring))
            .about("A link of a ring fails, and the wave goes around the other way."),
        cut(whole("ring-waits", Topology::Ring))
            .violates(ENDS)
            .without(links)
            .about("The two ends of a failed link wait for each other forever."),
        whole("all-faults", Topology::Grid)
            .about("Duplicates, pauses and partitions that heal change no count.")
            .small(|world| world.nodes(4).duplicates(1))
            .large(|world| world.duplicates(10).partitions(2).cancels(2))
            .unaffected(
                ["duplication", "split", "isolate", "one-way", "bridge", "ring"],
                "it only delays calls or repeats messages, and changes no response",
            ),
    ]
}
