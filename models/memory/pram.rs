//! PRAM (pipelined RAM) consistency: every node reads and writes a complete local copy, and
//! broadcasts its writes.
//!
//! The model is from <cite>Lipton and Sandberg, PRAM: A scalable shared memory (Princeton
//! CS-TR-180-88, 1988)</cite>, <https://www.cs.princeton.edu/research/techreps/TR-180-88>. No call
//! ever blocks, so accesses are as fast as local memory, independent of the network.
//!
//! Guarantees, if links are FIFO: each process sees the writes of every other process in program
//! order. So for each process, one order of its own accesses and all writes explains its reads.
//! Nothing more is guaranteed. Two processes may see the writes of two other processes in different
//! orders, and if several processes write a variable, the copies may diverge permanently.
//!
//! A lost update would leave a gap in its sender's order, and a duplicated update would overwrite
//! newer ones. Therefore, if the network can lose or duplicate messages, or nodes can crash, the
//! protocol runs over [reliable] links. During a partition every node stays available, and may
//! return stale values. Every update arrives eventually, so the copies of a variable with a single
//! writer converge.
//!
//! Tolerates: delays, loss, duplication, partitions, pauses, crashes, torn steps, lost saves.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use models_parts::reliable::{self, Reliable, Runs};
use models_parts::{recovery, twin, worlds};
use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::scenario::{Client, Links};
use seedbed::{Shown, holds, show};

use super::variables::{self, Data, Var};

/// The only message: a write, which its node broadcasts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Update(pub Var, pub Data);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    Read(Var),
    Write(Var, Data),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret {
    Value(Data),
    /// The write is complete on this node.
    Done,
}

/// The copy of a variable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Copied {
    data: Data,
    /// Whether this node wrote `data`. Used only for marks.
    here: bool,
}

/// A node with its copy of the memory. Missing variables are 0.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Pram {
    memory: BTreeMap<Var, Copied>,
}

const READS_ANOTHERS: Marker<Var> = Marker::new("reads what another wrote");
const OVERWRITES: Marker<Var> = Marker::new("an update replaces the node's own write");

impl Protocol for Pram {
    types!(Msg = Update, Op = Op, Ret = Ret);

    fn boot(_: &mut Context<Self>) -> Self {
        Pram { memory: BTreeMap::new() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Read(var)) => {
                let copied = self.memory.get(&var);
                if copied.is_some_and(|copied| !copied.here) {
                    ctx.mark(READS_ANOTHERS, var);
                }
                ctx.reply(call, Ret::Value(copied.map_or(0, |copied| copied.data)));
            }
            Call(call, Op::Write(var, data)) => {
                self.memory.insert(var, Copied { data, here: true });
                ctx.broadcast(ctx.others(), Update(var, data));
                ctx.reply(call, Ret::Done);
            }
            Recv(_, Update(var, data)) => {
                let old = self.memory.insert(var, Copied { data, here: false });
                if old.is_some_and(|old| old.here) {
                    ctx.mark(OVERWRITES, var);
                }
            }
            _ => {}
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("replica")
    }

    fn show_msg(Update(var, value): &Update) -> Shown {
        show!(Update { var, value })
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Read(var) => show!(Read { var }),
            Op::Write(var, value) => show!(Write { var, value }),
        }
    }

    fn show_state(state: &Self) -> Shown {
        show!(Replica { memory: twin::show_words(&state.values()) })
    }
}

impl Pram {
    fn values(&self) -> BTreeMap<Var, Data> {
        self.memory.iter().map(|(var, copied)| (*var, copied.data)).collect()
    }
}

/// Converts a call to an operation for the consistency checkers.
pub fn as_access(op: &Op, ret: Option<&Ret>) -> Option<variables::Called> {
    match (*op, ret) {
        (Op::Write(var, data), ret) => Some(variables::write(var, data, ret.is_some())),
        (Op::Read(var), Some(Ret::Value(data))) => Some(variables::read(var, Some(*data))),
        (Op::Read(var), Some(Ret::Done)) => Some(variables::read_without_value(var)),
        (Op::Read(_), None) => None,
    }
}

/// The next call of [`variables::mixed`], at the client's own node.
pub fn mixed<P: Protocol>(client: &Client<'_, P>) -> (NodeId, Op) {
    let (writes, var) = variables::mixed(client.id, client.number);
    (client.node(), if writes { Op::Write(var, client.unique()) } else { Op::Read(var) })
}

const PIPELINED: &str = "pram";
const AGREE: &str = "replicas agree";

/// Each node has a client that alternately writes both variables and reads both. Writes go in
/// ascending order and reads in descending order, and every second client starts with reads.
fn lossless<N: Runs<Pram>>() -> Vec<Scenario<N>> {
    let fifo = N::scenario(())
        .named("pram/fifo")
        .about("Over FIFO links, each process's writes are seen in program order.")
        .small(|world| world.clients(3).calls(2).partitions(1))
        .large(|world| world.nodes(4).clients(4).calls(12).partitions(3).pauses(3))
        .fifo()
        .workload(|client| {
            let first = (client.number % 2) as Var;
            let writes = (client.id + client.number / 2).is_multiple_of(2);
            let op = if writes { Op::Write(first, client.unique()) } else { Op::Read(1 - first) };
            (client.node(), op)
        })
        .consistent_as(PIPELINED, Kv, as_access)
        .covers([READS_ANOTHERS.name, OVERWRITES.name]);
    vec![
        fifo.clone(),
        fifo.variant("unordered")
            .about("Links reorder messages, so a later write is seen before an earlier one.")
            .links(Links::Unordered)
            .violates(PIPELINED)
            .without("FIFO links"),
    ]
}

/// The scenarios that need no retransmission. Their nodes run the protocol without [`Reliable`].
#[inline]
pub fn scenarios() -> Vec<Scenario<Pram>> {
    lossless().into_iter().map(Scenario::deployable).collect()
}

/// Each client writes its own two variables in ascending order, and then twice reads those of the
/// previous client in descending order. With a single writer, the reads reveal a missing update.
fn own_variables(client: &Client<'_, Reliable<Pram>>) -> (NodeId, Op) {
    let clients = client.params.clients as u16;
    let previous = (client.id + clients - 1) % clients;
    let place = client.number % 2;
    let op = if (client.id + client.number / 2).is_multiple_of(3) {
        Op::Write((2 * client.id + place) as Var, client.unique())
    } else {
        Op::Read((2 * previous + 1 - place) as Var)
    };
    (client.node(), op)
}

/// Whether all nodes have the same values.
fn agree(system: &System<'_, Reliable<Pram>>) -> bool {
    let mut memories = system.nodes().map(|node| (node.id, node.state().values()));
    let Some((first, expected)) = memories.next() else { return true };
    memories.all(|(other, memory)| {
        holds!(
            memory == expected,
            "{first} has {:?}, but {other} has {:?}",
            twin::show_words(&expected),
            twin::show_words(&memory)
        )
    })
}

/// A crash of each kind, and the mistakes of recovery that they expose.
fn crashes(lossy: &Scenario<Reliable<Pram>>) -> [Scenario<Reliable<Pram>>; 4] {
    let crashes = lossy
        .variant("crashes")
        .about("A node persists each step before it sends, so no kind of crash loses an update.")
        .small(|world| world.partitions(0).torn(1).power_losses(1));
    [
        crashes.clone(),
        crashes
            .breaks(recovery::Bug::NoSave, AGREE)
            .about("A node saves nothing, so a crash erases writes that the other nodes have."),
        crashes
            .breaks(recovery::Bug::NoSync, AGREE)
            .about("A node does not sync, so a power loss erases writes that the others have."),
        crashes
            .breaks(recovery::Bug::SaveAfterSend, AGREE)
            .about("A node sends an update, and crashes before it has saved its own copy."),
    ]
}

/// All scenarios, including those in which a partition or a pause affects the outcome.
pub fn all() -> Vec<Scenario<Reliable<Pram>>> {
    let mut all = lossless::<Reliable<Pram>>();
    let faulty = all[0]
        .variant("lossy")
        .about(
            "Partitions drop updates and nodes crash; each update is retransmitted until it \
             arrives.",
        )
        .small(|world| worlds::cut(world).nodes(2).clients(2).crashes(1).pause(2))
        .large(|world| worlds::crashing(worlds::rough(world)))
        .covers([reliable::SENDS_AGAIN.name, reliable::RECOVERS.name]);
    let lossy = faulty
        .clone()
        .large(|world| world.calls(18))
        .workload(own_variables)
        .in_the_end(AGREE, agree);
    let paused = faulty
        .variant("paused")
        .about("A paused node receives a retransmitted update twice, and applies it once.")
        .small(|world| world.calls(3).crashes(0).delay(0..=1).pauses(1).pause(4))
        .workload(|client| {
            let writes = client.number % 3 == client.id % 3;
            (client.node(), if writes { Op::Write(0, client.unique()) } else { Op::Read(0) })
        })
        .covers([reliable::COMES_TWICE.name]);
    all.extend([
        all[0]
            .variant("mixed")
            .about(
                "All clients read and write: PRAM consistency holds, and no stronger model does.",
            )
            .small(|world| world.nodes(2).clients(2).calls(4).partitions(0))
            .large(|world| world.calls(20))
            .workload(mixed)
            .gives(&[PIPELINED], Kv, as_access)
            .costs("Read", (0, 0), "local (Lipton and Sandberg)")
            .costs("Write", (3, 0), "n - 1 messages, without waiting"),
        lossy.clone(),
        lossy.breaks(reliable::Bug::GivesUp, PIPELINED).about(
            "A sender gives up during a partition, so a write is seen without its predecessor.",
        ),
        paused.clone(),
        paused.breaks(reliable::Bug::Reconnects, PIPELINED).about(
            "A sender reconnects to a paused node, and a duplicate overwrites a newer write.",
        ),
        lossy
            .breaks(reliable::Bug::GivesUp, AGREE)
            .named("pram/stays-stale")
            .about("A sender gives up on the last write of a variable, so a copy stays stale."),
        worlds::without_timeouts(&lossy, |_| true)
            .about("Without faults, every update arrives although nothing is retransmitted."),
        lossy
            .variant("delayed")
            .about("Delays vary and a partition drops updates, while both clients write and read.")
            .small(|world| world.calls(6).crashes(0).delay(0..=1))
            .covers([reliable::SENDS_AGAIN.name]),
        paused
            .breaks(reliable::ReceiverBug::NoDeduplication, PIPELINED)
            .about("A node applies the copy of an update, which overwrites its own newer write."),
    ]);
    all.extend(crashes(&lossy));
    all.into_iter().map(Scenario::deployable).collect()
}
