//! Pipelined memory: every node has a complete copy, reads and writes it immediately, and sends its
//! writes to the others.
//!
//! <cite>Lipton and Sandberg, PRAM: A scalable shared memory (Princeton CS-TR-180-88, 1988)</cite>.
//! No call ever waits, so accesses are as fast as local memory, independent of the network.
//!
//! Guarantees, if links are FIFO: each process sees the writes of every other process in program
//! order. So for each process, one order of its own accesses and all writes explains its reads.
//! Nothing more is guaranteed. Two processes may see the writes of two others in different orders,
//! and if several processes write a variable, the copies may differ in the end. A lost update would
//! leave a gap in its sender's order, and a duplicated one would overwrite newer updates. So where
//! the network does that, or nodes crash, it runs over [reliable] links. During a partition every
//! node goes on, with old values.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::scenario::{Client, Links};

use crate::parts::reliable::{self, Reliable, Runs};
use crate::parts::worlds;

use super::variables::{self, Data, Var};

/// The message: a write.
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
    /// Whether this node wrote it. Used only for marks.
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
}

/// A call in the form for the judges.
pub fn as_access(op: &Op, ret: Option<&Ret>) -> Option<variables::Called> {
    match (*op, ret) {
        (Op::Write(var, data), ret) => Some(variables::write(var, data, ret.is_some())),
        (Op::Read(var), Some(Ret::Value(data))) => Some(variables::read(var, Some(*data))),
        (Op::Read(_), _) => None,
    }
}

/// The next call of [`variables::mixed`], at the client's own node.
pub fn mixed<P: Protocol>(client: &Client<'_, P>) -> (NodeId, Op) {
    let (writes, var) = variables::mixed(client.id, client.number);
    (client.node(), if writes { Op::Write(var, client.unique()) } else { Op::Read(var) })
}

const PIPELINED: &str = "pram";

/// Each node has a client. It alternately writes both variables and reads both. Writers go upwards
/// and readers downwards, and every second client starts with reads.
fn lossless<N: Runs<Pram>>() -> Vec<Scenario<N>> {
    let fifo = N::scenario(())
        .named("pram/fifo")
        .about("Links are FIFO: each process's writes are seen in program order.")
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
            .about("Links reorder: a later write is seen before an earlier one.")
            .links(Links::Unordered)
            .violates(PIPELINED)
            .without("FIFO links"),
    ]
}

/// The scenarios that need no retransmission, with nodes of the plain protocol.
#[inline]
pub fn scenarios() -> Vec<Scenario<Pram>> {
    lossless().into_iter().map(Scenario::deployable).collect()
}

/// All scenarios: those, and the ones in which a partition or a pause decides.
pub fn all() -> Vec<Scenario<Reliable<Pram>>> {
    let mut all = lossless::<Reliable<Pram>>();
    let lossy = all[0]
        .variant("lossy")
        .about(
            "A partition drops updates, and nodes restart: each update is sent until it arrives.",
        )
        .small(|world| worlds::cut(world).nodes(2).clients(2).crashes(1).pause(2))
        .large(|world| worlds::crashing(worlds::rough(world)))
        .covers([reliable::SENDS_AGAIN.name, reliable::RECOVERS.name]);
    let paused = lossy
        .variant("paused")
        .about("An update comes twice to a node that was paused, and is applied once.")
        .small(|world| world.calls(3).crashes(0).pauses(1))
        .workload(|client| {
            let writes = client.number % 3 == client.id % 3;
            (client.node(), if writes { Op::Write(0, client.unique()) } else { Op::Read(0) })
        })
        .covers([reliable::COMES_TWICE.name]);
    all.extend([
        all[0]
            .variant("mixed")
            .about("All clients read and write: PRAM holds, and nothing stronger.")
            .small(|world| world.nodes(2).clients(2).calls(4).partitions(0))
            .large(|world| world.calls(20))
            .workload(mixed)
            .gives(&[PIPELINED], Kv, as_access)
            .costs("Read", (0, 0), "local (Lipton and Sandberg)")
            .costs("Write", (3, 0), "n - 1 messages, and no wait"),
        lossy.clone(),
        lossy
            .breaks(reliable::Bug::GivesUp, PIPELINED)
            .about("After a partition, a write is seen without the one before it."),
        paused.clone(),
        paused
            .breaks(reliable::Bug::Reconnects, PIPELINED)
            .about("A silent node gets an update anew, which overwrites a newer one."),
    ]);
    all.into_iter().map(Scenario::deployable).collect()
}
