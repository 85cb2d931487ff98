//! How counterexamples show the shared counter.
//!
//! The memory's messages and its state are shown as in the memory's own scenarios, and the counter
//! is its variable or page 0. A thread is named by its call. Its `step` is the one that it is
//! taking, or takes when its timer fires.

use models_parts::words::map;
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::{Data, Dsm, EagerRelease, LazyRelease, Machine, Memory, Msg, Op, Pram, Step};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Lock(thread) => show!(MutexRequest { thread }),
        Msg::Locked(thread) => show!(MutexGrant { thread }),
        Msg::Unlock => show!(MutexRelease),
        Msg::Ivy(msg) => Dsm::show_msg(msg),
        Msg::Pram(msg) => Pram::show_msg(msg),
        Msg::Lazy(msg) => LazyRelease::show_msg(msg),
        Msg::Eager(msg) => EagerRelease::show_msg(msg),
    }
}

pub(super) fn op(op: &Op) -> Shown {
    match op {
        Op::Raise => show!(Increment),
        Op::Look => show!(Read),
    }
}

pub(super) fn ret(count: Option<Data>) -> Shown {
    count.map_or_else(|| show!(Done), |count| show!(Incremented { count }))
}

pub(super) fn state(machine: &Machine) -> Shown {
    let memory = match &machine.memory {
        Memory::Ivy(memory) => Dsm::show_state(memory),
        Memory::Pram(memory) => Pram::show_state(memory),
        Memory::Lazy(memory) => LazyRelease::show_state(memory),
        Memory::Eager(memory) => EagerRelease::show_state(memory),
    };
    let threads = map((1..).zip(&machine.threads).map(|(position, (call, called, next))| {
        let thread = show!(Thread { op: op(called), step: step(*next) });
        (call, thread.field_if(position > 1, "queue_position", &position))
    }));
    let mutex_queue = machine.queue.iter().map(|(node, thread)| show!("{thread} at {node}"));
    show!(Node { dsm: memory, threads, mutex_queue: Vec::from_iter(mutex_queue) })
}

fn step(step: Step) -> Shown {
    match step {
        Step::Unlock(count) => show!(Unlock).optional("count", count),
        Step::Lock | Step::Read | Step::Write(_) => Shown::debug(&step),
    }
}
