//! ZooKeeper's double barrier: no client starts before all have entered, and none leaves before all
//! are done.
//!
//! This is a simpler barrier than that of <cite>Apache ZooKeeper, Recipes and Solutions</cite>,
//! <https://zookeeper.apache.org/doc/current/recipes.html>. In both, a client that enters creates a
//! znode and counts the children. They differ in the rest:
//!
//! - In the recipe, the last client creates a znode `ready`, and the others watch only that. Here
//!   all clients watch the children. A watch fires once, and for any change, so a client that wakes
//!   up must count again.
//! - In the recipe, a client leaves by deleting its znode, and waits until no znode is left, so a
//!   client that has crashed blocks no one. Here a client creates a second znode, and counts those,
//!   so that a slow client still finds the first ones.
//!
//! Guarantees, as long as no session ends and no connection is lost: no client passes before all
//! have arrived, and all clients pass.
//!
//! Tolerates: reordering, delays, partitions, pauses.

use std::ops::ControlFlow::{Break, Continue};

use seedbed::client::{AnyValue, Connection, Recipe, Unanswered};
use seedbed::prelude::*;
use seedbed::{Shown, holds, show};

use super::store::{GOES_ON, Node, Request, Store, scenario};

#[derive(Debug, PartialEq)]
pub enum Bug {
    NoRecount,
    MissedWatch,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Enter,
    Leave,
}

/// A barrier for this number of clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Barrier(pub usize);

const WOKEN: Marker<NodeId> = Marker::new("a client is woken");

impl Recipe for Barrier {
    type Service = Store;
    type Op = Op;
    /// The sequence number of the client's znode.
    type Ret = Result<u32, Unanswered>;

    async fn run(&mut self, _: Op, link: &Connection<'_, Store>) -> Self::Ret {
        let ask = |request| link.ask(((link.me, 0), request), |nodes| nodes);
        let mine = ask(Request::Create(link.call, false)).await?[0].number;
        link.repeat((), async |()| {
            let all = ask(Request::Children).await?;
            if all.iter().filter(|it| it.call.number == link.call.number).count() >= self.0 {
                return Ok(Break(mine));
            }
            let seen = if link.has(Bug::MissedWatch) { None } else { Some(all) };
            ask(Request::WatchChildren(seen)).await?;
            link.mark(WOKEN, link.me);
            Ok(if link.has(Bug::NoRecount) { Break(mine) } else { Continue(()) })
        })
        .await
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        ret.map_or_else(|_| Shown::debug(ret), |sequence| show!(Passed { sequence }))
    }

    fn show_state(Barrier(size): &Self) -> Shown {
        show!(DoubleBarrier { size })
    }
}

const ALL: &str = "nobody passes before all have arrived";

pub fn scenarios() -> Vec<Scenario<Node>> {
    let barrier = scenario(Barrier(0), 0)
        .named("zookeeper-barrier/double")
        .about("A client whose watch fires counts the znodes again.")
        .prompt()
        .small(|world| world.clients(3).calls(2))
        .large(|world| world.clients(4).pauses(2))
        .configure(|config, world| config.recipe::<Barrier>().0 = world.clients as usize)
        .workload(|it| {
            (it.node(), AnyValue::new(if it.number % 2 == 0 { Op::Enter } else { Op::Leave }))
        })
        .always(ALL, |system| {
            system.clients.iter().all(|first| {
                let passed = first.made - u16::from(first.open.is_some());
                system.clients.iter().all(|last| {
                    holds!(
                        last.made >= passed,
                        "{} has returned from {passed} of its calls, but {} has only made {}",
                        first.process,
                        last.process,
                        last.made
                    )
                })
            })
        })
        .covers([WOKEN.name]);
    vec![
        barrier.clone(),
        barrier
            .breaks(Bug::NoRecount, ALL)
            .about("A client passes as soon as its watch fires, although another is missing.")
            // In Curator, a session event or a spurious wake-up is what wakes the client too early.
            .shows_bug(
                "apache/curator#1290",
                "A client that is woken too early enters a double barrier without counting again.",
            ),
        barrier.breaks(Bug::MissedWatch, GOES_ON).about(
            "The last client arrives after another has counted but before it sets its watch.",
        ),
        barrier
            .variant("all-faults")
            .about("Clients pass the barrier twice, although they pause and are cut off.")
            .clients(2)
            .large(|world| world.calls(4).partitions(2)),
    ]
}
