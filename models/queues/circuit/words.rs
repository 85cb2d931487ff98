//! How counterexamples show remote execution.
//!
//! A channel is named by the call that spawned its function. The home has the receiving end, and
//! the worker has the sending end. An end is open while values remain: at the home those that have
//! not arrived, and at the worker those that are not acknowledged. None remain in a broken channel.

use seedbed::{Shown, show};

use crate::parts::words::map;

use super::{Channel, Circuit, Count, End, Msg, Op, Ret};

pub(super) fn message((channel, msg): &(Channel, Msg)) -> Shown {
    match msg {
        Msg::Spawn(Count(values)) => show!(Spawn { channel, values }),
        Msg::Value(value, is_last) => {
            show!(Value { channel, value }).field_if(*is_last, "is_last", is_last)
        }
        Msg::Got(value) => show!(Ack { channel, value }),
        Msg::WorkerLost => show!(LostInWorkerCrash { channel }),
        Msg::HomeLost => show!(LostInHomeCrash { channel }),
    }
}

pub(super) fn op(op: &Op) -> Shown {
    match op {
        Op::Spawn(node, Count(values)) => show!(Spawn { node, values }),
        Op::Select => show!(Select),
    }
}

pub(super) fn ret(ret: &Ret) -> Shown {
    match ret {
        Ret::Value(channel, value) => show!(Value { channel, value }),
        Ret::Closed(channel) => show!(Closed { channel }),
        Ret::Broken(channel) => show!(Broken { channel }),
        Ret::Idle => show!(NoOpenChannel),
        Ret::Spawned | Ret::NoSuchNode(_) => Shown::debug(ret),
    }
}

pub(super) fn state(node: &Circuit) -> Shown {
    let ends = |is_home| {
        let ends = node.ends.iter().filter(|it| it.is_home == is_home);
        map(ends.map(|it| (it.channel, end(it))))
    };
    show!(Node {
        receiving: ends(true),
        sending: ends(false),
        ready: Vec::from_iter(node.ready.iter().map(ret)),
        blocked_selects: node.selects,
    })
}

fn end(end: &End) -> Shown {
    let Count(values) = end.function;
    show!(Channel { peer: end.peer, values, remaining: values - end.got })
}
