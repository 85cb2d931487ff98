//! How counterexamples show SWIM.
//!
//! The messages are the paper's ping, ping-req and ack. Each piggybacks the sender's whole
//! membership list, but shows only the entries that differ from the initial one, which is "alive in
//! incarnation 0". A state shows the whole list.

use seedbed::protocol::NodeId;
use seedbed::{Shown, show};

use crate::parts::words::map;

use super::{Belief, Health, Msg, Swim, Timer};

pub fn message((msg, beliefs): &(Msg, Vec<Belief>)) -> Shown {
    let members = changed_entries(beliefs);
    match msg {
        Msg::Ping(origin) => show!(Ping { origin, members }),
        Msg::Ack(origin, target) => show!(Ack { origin, target, members }),
        Msg::PingFor(target) => show!(PingReq { target, members }),
    }
}

pub fn timer(timer: &Timer) -> Shown {
    match timer {
        Timer::Period => show!("protocol period timer"),
        Timer::Silence => show!("ack timeout"),
        Timer::Suspicion(suspect) => show!("suspicion timeout" { suspect }),
    }
}

pub fn state(state: &Swim) -> Shown {
    let members = map((0..).map(NodeId).zip(state.beliefs.iter().map(entry)));
    show!(Member { members, probe_target: state.target, has_ack: state.has_answered })
}

/// The entries of a membership list that differ from the initial one.
pub fn changed_entries(beliefs: &[Belief]) -> Shown {
    let changed = (0..).zip(beliefs).filter(|(_, belief)| **belief != (0, Health::Alive));
    let news = Vec::from_iter(changed.map(|(node, belief)| (NodeId(node), entry(belief))));
    if news.is_empty() { show!("all alive") } else { map(news) }
}

fn entry((incarnation, health): &Belief) -> Shown {
    match health {
        Health::Alive => show!(Alive { incarnation }),
        Health::Suspected(by) => show!(Suspect { incarnation, by }),
        Health::Confirmed => show!(ConfirmedSuspect { incarnation }),
        Health::Dead => show!(Dead { incarnation }),
    }
}
