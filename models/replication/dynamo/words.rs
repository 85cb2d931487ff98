//! How counterexamples show Dynamo.
//!
//! Messages are named after the paper's mechanisms: read repair, hinted handoff and anti-entropy. A
//! context is a vector clock, and is shown as a map from coordinators to their counters. A state
//! has the versions and the hints of its disk, and the requests that the node coordinates.

use models_parts::words::{by_node, map, set};
use seedbed::{Shown, show};

use super::{Dynamo, Hint, Msg, Op, Request, Ret, Store, Timer};

pub fn message(msg: &Msg) -> Shown {
    let (name, versions) = match msg {
        Msg::Read { .. } | Msg::WriteReply { .. } => return Shown::debug(msg),
        Msg::ReadReply { call, replica, versions } => {
            (show!(ReadReply { call, replica }), versions)
        }
        Msg::Write { call, replica, versions } => (show!(Write { call, replica }), versions),
        Msg::Repair { versions } => (show!(ReadRepair), versions),
        Msg::Handoff { versions } => (show!(HintedHandoff), versions),
        Msg::HandoffReply { versions } => (show!(HintedHandoffAck), versions),
        Msg::Sync { versions } => (show!(AntiEntropy), versions),
        Msg::SyncReply { versions } => (show!(AntiEntropyAck), versions),
    };
    name.field("versions", &versions.shown())
}

pub fn timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Request(call) => show!("request timeout" { call }),
        Timer::Handoff => show!("handoff timer"),
        Timer::AntiEntropy => show!("anti-entropy timer"),
    }
}

pub fn operation(op: &Op) -> Shown {
    match op {
        Op::Get => show!(Get),
        Op::Put { context, cart } => show!(Put { cart, context: by_node(context) }),
    }
}

pub fn result(ret: &Ret) -> Shown {
    match ret {
        Ret::Found { carts, context } => show!(Found { carts, context: by_node(context) }),
        Ret::Stored => show!(Stored),
    }
}

pub fn disk(store: &Store) -> Shown {
    show!(Disk { versions: store.versions.shown(), hints: hints(store) })
}

pub fn state(state: &Dynamo) -> Shown {
    let requests = state.requests.iter().map(|(call, it)| (call, coordinated(it)));
    show!(Node {
        versions: state.store.versions.shown(),
        hints: hints(&state.store),
        requests: map(requests),
        background_tasks: set(&Vec::from_iter(state.scheduled.iter().map(timer))),
    })
}

pub fn hints(store: &Store) -> Vec<Shown> {
    let show = |hint: &Hint| show!(Hint { replica: hint.replica, versions: hint.versions.shown() });
    store.hints.iter().map(show).collect()
}

/// A request. An answer that has the versions of the request itself does not repeat them.
fn coordinated(request: &Request) -> Shown {
    let answers = request.answers.iter().map(|(replica, versions)| {
        let is_current = *versions == request.versions;
        (replica, if is_current { show!("up to date") } else { Shown::debug(&versions.shown()) })
    });
    show!(Request {
        phase: request.phase,
        versions: request.versions.shown(),
        answers: map(answers),
        nodes_asked: request.asked,
    })
}
