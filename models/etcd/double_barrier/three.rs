//! Scenarios with a barrier for three clients, where a waiting client sees others come and go.
//!
//! Without faults, every call succeeds, and nobody leaves before all have called Leave. Under
//! faults, a client enters only if three keys existed at once during its call, and calls may block.
//! `surplus-client` shows that success assumes no more clients than the barrier admits.

use std::collections::BTreeMap;

use seedbed::client::{self, AnyValue, last};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::NoCancel;
use seedbed::scenario::CALLS_RETURN;

use crate::api::{KeyRange, Revision};
use crate::client::Node;
use crate::faults::{SUCCEEDS, all_faults, succeeds};

use super::{DoubleBarrier, GroupBug, Op, SUCCESS, WAITERS, barrier};

const COUNT: usize = 3;

const TOGETHER: &str = "nobody leaves before all have called Leave";
const ENOUGH_KEYS: &str = "who enters has waited with enough keys";

pub(super) fn scenarios() -> [Scenario<Node>; 5] {
    let (three, all_faults) = (three_clients(), under_all_faults());
    let leaves_early = three
        .breaks(GroupBug::LeavesEarly, TOGETHER)
        .about("Leave returns as soon as the client has deleted its own key.");
    let surplus = three
        .variant("surplus-client")
        .with(|config| config.recipe::<DoubleBarrier>().count = COUNT - 1)
        .may_block()
        .violates(SUCCEEDS)
        .about("A barrier for two refuses a third client.");
    let ignores_deletions = all_faults
        .breaks(GroupBug::IgnoresDeletions, ENOUGH_KEYS)
        .about("A waiting client counts another one whose session has expired.");
    [three, leaves_early, surplus, all_faults, ignores_deletions]
}

/// Clients enter and leave in turn. They retry a refused Enter, and stop after an error.
fn barrier_for_three() -> Scenario<Node> {
    barrier(COUNT).small(|world| world.nodes(4).clients(3)).workload(|client| {
        let op = match last::<DoubleBarrier>(client) {
            Some((_, Outcome::Ok(Err(_)))) => return None,
            Some((Op::Enter, Outcome::Ok(Ok(true)))) => Op::Leave,
            _ => Op::Enter,
        };
        Some((client.node(), AnyValue::new(op)))
    })
}

fn three_clients() -> Scenario<Node> {
    barrier_for_three()
        .variant("three-clients")
        .assumes(CALLS_RETURN, &[NoCancel])
        .about("Three clients enter and leave together, and every call succeeds.")
        .needs("three clients, which the barrier is for", |_, it| it.clients as usize == COUNT)
        .calls(2)
        .large(|world| world.calls(8))
        .property(succeeds::<DoubleBarrier, _>(true, &[]))
        .monitor(TOGETHER, BTreeMap::new(), |numbers, event| {
            match event {
                Event::Called(call, ..) => {
                    numbers.insert(call.process, call.number);
                }
                // Every second call of a client is a Leave, since it stops after an error.
                Event::Ended(call, Outcome::Ok(ret))
                    if call.number % 2 == 1 && ret.is(&SUCCESS) =>
                {
                    let leaving = numbers.values().filter(|number| **number >= call.number).count();
                    if leaving < COUNT {
                        return Err(format!(
                            "{call} returns after {leaving} of {COUNT} calls of Leave"
                        ));
                    }
                }
                _ => {}
            }
            Ok(())
        })
}

fn under_all_faults() -> Scenario<Node> {
    all_faults(&barrier_for_three())
        .about("Under all faults a client enters only if three keys have existed at once.")
        .small(|world| world.calls(1).rare_timers(1))
        .large(|world| world.nodes(5).clients(4).calls(8).cancels(1))
        // A client that has stopped is missing from the next group.
        .may_block()
        .monitor_nodes(ENOUGH_KEYS, BTreeMap::new(), |entering, event, node| {
            match (event, node.map(|node| node.state())) {
                (_, Some(client::Node::Server(server))) => {
                    let waiters = KeyRange::prefix(WAITERS);
                    if server.store().find(&waiters, Revision::MAX).count() >= COUNT {
                        entering.values_mut().for_each(|was_enough| *was_enough = true);
                    }
                }
                (Event::Called(call, _, op), _) if op.is(&Op::Enter) => {
                    entering.insert(*call, false);
                }
                (Event::Ended(call, Outcome::Ok(ret)), _) => {
                    let was_enough = entering.remove(call);
                    if was_enough == Some(false) && ret.is(&SUCCESS) {
                        return Err(format!(
                            "{call} enters, but {WAITERS:?} never had {COUNT} keys during it"
                        ));
                    }
                }
                _ => {}
            }
            Ok(())
        })
}
