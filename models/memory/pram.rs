//! Pipelined memory: every node has a complete copy, reads and writes it immediately, and sends its
//! writes to the others.
//!
//! <cite>Lipton and Sandberg, PRAM: A scalable shared memory (Princeton CS-TR-180-88, 1988)</cite>.
//! No call ever waits, so accesses are as fast as local memory, independent of the network.
//!
//! Guarantees, if links are FIFO: each process sees the writes of every other process in program
//! order. So for each process, one order of its own accesses and all writes explains its reads.
//! Nothing more is guaranteed. Two processes may see the writes of two others in different orders,
//! and if several processes write a variable, the copies may differ in the end. Delays, temporary
//! partitions and pauses are harmless. Losses, duplicates and crashes are not: a lost update leaves
//! a gap in its sender's order, and a duplicated one overwrites newer updates of other senders.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::scenario::Links;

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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Copied {
    data: Data,
    /// Whether this node wrote it. Used only for marks.
    here: bool,
}

/// A node with its copy of the memory. Missing variables are 0.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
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

const PIPELINED: &str = "pram";

/// Each node has a client. It alternately writes both variables and reads both. Writers go upwards
/// and readers downwards, and every second client starts with reads.
pub fn scenarios() -> Vec<Scenario<Pram>> {
    let fifo = Scenario::new()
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
        .consistent_as(PIPELINED, Kv, |op: &Op, ret| match (*op, ret) {
            (Op::Write(var, data), ret) => Some(variables::write(var, data, ret.is_some())),
            (Op::Read(var), Some(Ret::Value(data))) => Some(variables::read(var, Some(*data))),
            (Op::Read(_), _) => None,
        })
        .covers([READS_ANOTHERS.name, OVERWRITES.name])
        .deployable();
    vec![
        fifo.clone(),
        fifo.variant("unordered")
            .about("Links reorder: a later write is seen before an earlier one.")
            .links(Links::Unordered)
            .violates(PIPELINED)
            .without("FIFO links"),
    ]
}
