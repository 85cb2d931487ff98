//! How counterexamples show the ABD register.
//!
//! The two phases have the names of Lynch and Shvartsman: a call first *queries* a majority, and
//! then *propagates* a value to a majority. A timestamp names its writer as a process, as the
//! identifiers of calls do. The timestamp of the initial value has no writer.

use models_parts::words::map;
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::{Abd, Goal, Msg, Phase, Stamp, Stamped};

pub(super) fn message(msg: &Msg) -> Shown {
    match msg {
        Msg::Query(call) => show!(Query { call }),
        Msg::Holds(call, held) => with_value(show!(QueryReply { call }), held),
        Msg::Record(call, stamped) => with_value(show!(Propagate { call }), stamped),
        Msg::Recorded(call) => show!(PropagateAck { call }),
    }
}

pub(super) fn disk(saved: &Stamped) -> Shown {
    with_value(show!(Disk), saved)
}

pub(super) fn state(node: &Abd) -> Shown {
    let calls = map(node.calls.iter().map(|(call, it)| (call, show_phase(it))));
    with_value(show!(Replica), &node.replica).field("calls", &calls)
}

fn show_phase(phase: &Phase) -> Shown {
    let goal = match &phase.goal {
        Goal::Query { op, highest } => with_value(show!(QueryPhase { op }), highest),
        Goal::Record { ret, stamped } => {
            with_value(show!(PropagationPhase { result: ret }), stamped)
        }
    };
    let retransmissions = phase.resends.filter(|left| *left > 0);
    goal.field("answered", &phase.heard).optional("retransmissions_left", retransmissions)
}

/// Appends a value and its timestamp.
fn with_value(shown: Shown, stamped: &Stamped) -> Shown {
    let Stamp { number, writer } = stamped.stamp;
    let writer = writer.checked_sub(1).map(|process| ProcessId(process as u16));
    let timestamp = show!(Timestamp { number }).optional("writer", writer);
    shown.field("value", &stamped.data).field("timestamp", &timestamp)
}
