//! A sequentially consistent memory that is not atomic: writes are totally ordered, and reads are
//! local.
//!
//! These are the two algorithms of <cite>Attiya and Welch, Sequential consistency versus
//! linearizability (TOCS 12(2), 1994)</cite>, <https://doi.org/10.1145/176575.176576>. Node 0 is a
//! sequencer: it broadcasts all writes in a total order, and every other node applies them in that
//! order. With *fast reads*, a write blocks until its own node has applied it. With *fast writes*,
//! a write returns immediately, and the next read blocks instead. Reads and writes cannot both be
//! fast (Lipton and Sandberg, 1988).
//!
//! Guarantees, over lossless FIFO links: sequential consistency. A read may miss a write that has
//! returned at another node, so the memory is linearizable only if reads also go through the
//! sequencer.
//!
//! Tolerates: delays, partitions, pauses. A partition must hold messages back, and not drop them.
//! The sequencer has no copy of the memory, so clients must call the other nodes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use models_parts::twin;
use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::pram::{Op, Pram, Ret, as_access, mixed};
use super::variables::{Data, Var};

const SEQUENCER: NodeId = NodeId(0);

#[derive(Debug, PartialEq)]
pub enum Bug {
    BothFast,
}

/// The kind of call that returns without waiting for a message.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fast {
    Reads,
    Writes,
    Neither,
}

/// A call with its node. It is sent to the sequencer, which forwards it in the total order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Ordered(pub NodeId, pub CallId, pub Op);

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Sequenced {
    memory: BTreeMap<Var, Data>,
    /// The number of this node's fast writes that are not applied yet. `reads` wait for them.
    pending: u32,
    reads: Vec<(CallId, Var)>,
}

const APPLIES: Marker<NodeId> = Marker::new("another node's write is applied");
const WAITS: Marker<Var> = Marker::new("a read waits for a write");

impl Protocol for Sequenced {
    types!(Config = Fast, Msg = Ordered, Op = Op, Ret = Ret);

    fn boot(_: &mut Context<Self>) -> Self {
        Sequenced::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let fast = *ctx.config;
        match input {
            Call(call, Op::Read(var)) if fast != Fast::Neither => self.reads.push((call, var)),
            Call(call, op) => {
                ctx.send(SEQUENCER, Ordered(ctx.me, call, op));
                if fast == Fast::Writes {
                    self.pending += 1;
                    ctx.reply(call, Ret::Done);
                }
            }
            Recv(from, read @ Ordered(.., Op::Read(_))) if ctx.me == SEQUENCER => {
                ctx.send(from, read)
            }
            Recv(_, write) if ctx.me == SEQUENCER => ctx.broadcast(ctx.others(), write),
            Recv(_, Ordered(_, call, Op::Read(var))) => self.reads.push((call, var)),
            Recv(_, Ordered(node, call, Op::Write(var, data))) => {
                self.memory.insert(var, data);
                match fast {
                    _ if node != ctx.me => ctx.mark(APPLIES, node),
                    Fast::Writes => self.pending -= 1,
                    _ => ctx.reply(call, Ret::Done),
                }
            }
            Fired(()) | Cancel(_) => {}
        }
        if self.pending > 0 && !ctx.has(Bug::BothFast) {
            return self.reads.iter().for_each(|(_, var)| ctx.mark(WAITS, *var));
        }
        for (call, var) in self.reads.drain(..) {
            ctx.reply(call, Ret::Value(self.memory.get(&var).copied().unwrap_or(0)));
        }
    }

    fn node_role(node: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some(if node == SEQUENCER { "sequencer" } else { "replica" })
    }

    fn show_msg(Ordered(origin, call, op): &Ordered) -> Shown {
        Self::show_op(op).field("origin", origin).field("call", call)
    }

    fn show_op(op: &Op) -> Shown {
        Pram::show_op(op)
    }

    fn show_state(state: &Self) -> Shown {
        let reads = state.reads.iter().map(|(call, var)| show!(Read { var, call }));
        show!(Node {
            memory: twin::show_words(&state.memory),
            pending_writes: state.pending,
            blocked_reads: Vec::from_iter(reads),
        })
    }
}

const SEQUENTIAL: &str = "sequential";

pub fn scenarios() -> Vec<Scenario<Sequenced>> {
    let reads = Scenario::<Sequenced>::with_config(Fast::Reads)
        .named("sequencer/fast-reads")
        .about("Reads are local, and a write blocks until the sequencer has ordered it.")
        .servers(1)
        .fifo()
        .calls(4)
        .large(|world| world.nodes(4).clients(3).calls(12).partitions(2).pauses(2))
        .workload(mixed)
        .consistent_as(SEQUENTIAL, Kv, as_access)
        .covers([APPLIES.name])
        .deployable();
    let writes = reads
        .variant("fast-writes")
        .about("Writes return immediately, and a read waits for its own node's pending writes.")
        .with(|fast| *fast = Fast::Writes)
        .covers([WAITS.name]);
    let atomic = reads
        .variant("ordered-reads")
        .about("Reads also go through the sequencer, so the memory is atomic (linearizable).")
        .with(|fast| *fast = Fast::Neither)
        .calls(3)
        .linearizable_as(Kv, as_access);
    vec![
        reads
            .clone()
            .gives(&[SEQUENTIAL], Kv, as_access)
            .costs("Read", (0, 0), "no waiting (Attiya and Welch)")
            .costs("Write", (4, 2), "1 round trip"),
        writes.clone().gives(&[SEQUENTIAL], Kv, as_access).costs(
            "Write",
            (4, 0),
            "no waiting (Attiya and Welch)",
        ),
        writes
            .breaks(Bug::BothFast, SEQUENTIAL)
            .about("Neither reads nor writes block, so two clients each miss the other's write."),
        atomic.clone(),
        atomic
            .variant("not-atomic")
            .about(
                "A local read misses a completed write: sequentially consistent, but not atomic.",
            )
            .with(|fast| *fast = Fast::Reads)
            .violates("linearizable")
            .shows_bug(
                "Sequential is atomic https://doi.org/10.1145/176575.176576",
                "A sequentially consistent memory is not atomic: a read may miss a completed \
                 write.",
            ),
    ]
}
