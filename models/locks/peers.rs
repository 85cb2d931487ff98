//! The operations, scenarios and properties that the locks without a server share.
//!
//! Each node has at most one client, which alternates between acquire and release. None of these
//! locks tolerates a crash, and only the token ring tolerates message loss.
//!
//! Every client makes finitely many calls. So if no client is waiting at quiescence, none starves.

use serde::{Deserialize, Serialize};

use seedbed::prelude::*;
use seedbed::protocol::{Checkable, Subject};
use seedbed::{Shown, holds, show};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Returns when the client has entered the critical section.
    Acquire,
    Release,
}

/// A request's timestamp: its Lamport clock, with the node id to break ties.
#[doc(alias = "timestamp")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Stamp(pub u32, pub NodeId);

impl Subject for Stamp {
    fn number(self) -> u64 {
        u64::from(self.0) << 8 | self.1.number()
    }

    fn numbered(number: u64) -> Self {
        Stamp((number >> 8) as u32, NodeId::numbered(number))
    }

    fn show_number(number: u64) -> String {
        show_request(&Stamp::numbered(number)).to_string()
    }
}

/// How counterexamples show the request with this timestamp.
pub(super) fn show_request(Stamp(timestamp, node): &Stamp) -> Shown {
    show!(Request { timestamp, node })
}

/// How counterexamples show the result of an operation.
pub(super) fn show_result(op: &Op) -> Shown {
    match op {
        Op::Acquire => show!("enters the critical section"),
        Op::Release => show!("leaves the critical section"),
    }
}

/// A lock without a server. A call returns its own operation.
pub trait Lock: Checkable + Protocol<Op = Op, Ret = Op, Config: Default> {}

impl<P: Checkable + Protocol<Op = Op, Ret = Op, Config: Default>> Lock for P {}

pub const ENTERS: Marker<Stamp> = Marker::new("enters");
/// Marks that two requests contend, so that one of them must wait.
pub const CONTENDS: Marker<NodeId> = Marker::new("requests contend");

pub const ONE: &str = "one inside";
pub const GOES_ON: &str = "nobody waits for ever";
pub const IN_ORDER: &str = "requests are granted in the order of their stamps";
pub const CHEAP: &str = "no more messages than promised";

/// The base scenario, which checks mutual exclusion: three nodes, each of which enters once.
pub fn exclusive<P: Lock>() -> Scenario<P> {
    Scenario::<P>::new()
        .small(|world| world.clients(3).calls(2))
        .large(|world| world.nodes(7).clients(7).calls(8).pauses(2))
        .nodes_min(2)
        .needs("at most one client at each node", |_, world| world.clients <= world.nodes)
        .needs("an even number of calls, so that each client releases", |_, it| it.calls % 2 == 0)
        .workload(|it| (it.node(), if it.number % 2 == 0 { Op::Acquire } else { Op::Release }))
        .monitor(ONE, None, |inside, event| match event {
            Event::Ended(call, Outcome::Ok(Op::Acquire)) => match inside.replace(call.process) {
                Some(other) => {
                    Err(format!("{} and {other} are both in the critical section", call.process))
                }
                None => Ok(()),
            },
            Event::Called(_, _, Op::Release) => {
                *inside = None;
                Ok(())
            }
            _ => Ok(()),
        })
        .covers([CONTENDS.name])
        .unaffected(["pause", "reordering"], "it only delays calls, and changes no response")
}

/// The scenario for a lock that becomes quiescent. It adds two properties to [`exclusive`]: no
/// client starves, and each entry costs at most `messages` messages.
pub fn scenario<P: Lock>(messages: fn(&Params) -> u32) -> Scenario<P> {
    exclusive()
        .may_block()
        .in_the_end(GOES_ON, |system| {
            system.clients.iter().all(|client| {
                holds!(client.open.is_none(), "{} still waits for the lock", client.process)
            })
        })
        .monitor(CHEAP, 0, |_, _| Ok(()))
        .adapt(move |mut scenario| {
            // The bound depends on the world. A variant may be judged by another property alone.
            let Some(place) = scenario.properties.iter().position(|it| it.name() == CHEAP) else {
                return scenario;
            };
            scenario.properties.remove(place);
            let each = messages(&scenario.params);
            scenario.monitor(CHEAP, 0, move |left, event| spend(each, left, event))
        })
}

/// Checks the message budget. Each request adds `each` messages to `left`, and a send takes one.
fn spend<P: Lock>(each: u32, left: &mut u32, event: &Event<'_, P>) -> Result<(), String> {
    match event {
        Event::Called(_, _, Op::Acquire) => *left += each,
        Event::Sent(from, ..) => {
            let error = || format!("{from} exceeds the budget of {each} messages per request");
            *left = left.checked_sub(1).ok_or_else(error)?;
        }
        _ => {}
    }
    Ok(())
}

/// The monitor of [`IN_ORDER`]. Its state is the timestamp of the last granted request.
pub fn in_order<P: Lock>(last: &mut Option<Stamp>, event: &Event<'_, P>) -> Result<(), String> {
    let Event::Marked(_, mark) = event else { return Ok(()) };
    match mark.of(ENTERS).and_then(|stamp| Some((last.replace(stamp)?, stamp))) {
        Some((last, stamp)) if last > stamp => {
            Err(format!("{} is granted after {}", show_request(&stamp), show_request(&last)))
        }
        _ => Ok(()),
    }
}

/// A variant in which one message is lost.
pub fn lossy<P: Lock>(correct: &Scenario<P>) -> Scenario<P> {
    let lossy = correct.variant("lossy").losses(1).violates(GOES_ON);
    lossy.without("links that lose nothing").about("A message is lost, and a client waits forever.")
}

/// A variant in which one message is duplicated.
pub fn duplicated<P: Lock>(correct: &Scenario<P>, property: &'static str) -> Scenario<P> {
    let duplicated = correct.variant("duplicated").duplicates(1).violates(property);
    duplicated.without("links that duplicate nothing")
}
