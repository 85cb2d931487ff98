//! Publication through memcached: one client writes, and the others poll for a key to exist.
//!
//! <cite>Kozyra, Mastering Concurrency in Go (2014), chapter 4</cite> suggests this pattern to
//! avoid races (<https://www.packtpub.com/application-development/mastering-concurrency-go>). The
//! writer stores a new version of the data, and then a key that announces it, possibly on another
//! server. A listener polls for that key until it exists, and then gets the data.
//!
//! Guarantees, with one writer and while no item is lost: a listener gets at least the announced
//! version.
//!
//! Tolerates: reordering, delays, partitions, pauses. A late copy of a `set` would bring back an
//! older version, so requests must be neither duplicated nor retransmitted.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{Break, Continue};

use seedbed::client::{AnyValue, Recipe, Unanswered};
use seedbed::prelude::*;
use seedbed::{Shown, show};

use super::client::{Link, Node, Ret, Service, cache, number, scenario, show_result};
use super::database::Data;
use super::server::{Command, Reply};

#[derive(Debug, PartialEq)]
pub enum Bug {
    AnnouncesFirst,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Publish(Data),
    Await(Data),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Listener;

const WAITS: Marker<Data> = Marker::new("a listener waits");

impl Recipe for Listener {
    type Service = Service;
    type Op = Op;
    type Ret = Ret;

    async fn run(&mut self, op: Op, link: &Link<'_>) -> Ret {
        let (Op::Publish(version) | Op::Await(version)) = op;
        let ready = &*format!("ready-{version}");
        if op == Op::Publish(version) {
            for key in if link.has(Bug::AnnouncesFirst) { [ready, "data"] } else { ["data", ready] }
            {
                cache(link, key, Command::Set(version.to_string(), 0)).await?;
            }
            return Ok(None);
        }
        link.repeat((), async |()| {
            if cache(link, ready, Command::Get).await? != Reply::NotFound {
                return Ok::<_, Unanswered>(Break(()));
            }
            link.mark(WAITS, version);
            link.sleep(10).await.map(Continue)
        })
        .await?;
        Ok(number(&cache(link, "data", Command::Get).await?).or(Some(0)))
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Publish(version) => show!(Publish { version }),
            Op::Await(version) => show!(Await { version }),
        }
    }

    fn show_ret(ret: &Ret) -> Shown {
        show_result(ret)
    }
}

const ANNOUNCED: &str = "what is announced is there";

/// `awaited` has the version that each open `Await` waits for.
fn gets_announced(
    awaited: &mut BTreeMap<CallId, Data>,
    event: &Event<'_, Node>,
) -> Result<(), String> {
    match event {
        Event::Called(call, _, op) if let Op::Await(version) = op.get::<Op>() => {
            awaited.insert(*call, *version);
            Ok(())
        }
        Event::Ended(call, outcome) => match (awaited.remove(call), outcome) {
            (Some(version), Outcome::Ok(ret)) => match ret.get::<Ret>() {
                Ok(None) => Err(format!("{call} gets no data")),
                Ok(Some(got)) if *got < version => {
                    Err(format!("{call} gets version {got}, although {version} was announced"))
                }
                _ => Ok(()),
            },
            _ => Ok(()),
        },
        _ => Ok(()),
    }
}

/// The n-th call of each client is about version n + 1.
fn with_writers(writers: u16) -> Scenario<Node> {
    scenario(Listener, 2)
        .named("memcached/one-writer")
        .small(|world| world.clients(3).calls(2))
        .large(|world| world.calls(4).pauses(2))
        .workload(move |it| {
            let op = if it.id < writers { Op::Publish } else { Op::Await };
            (it.node(), AnyValue::new(op(Data::from(it.number) + 1)))
        })
        .monitor(ANNOUNCED, BTreeMap::new(), gets_announced)
        .covers([WAITS.name])
}

pub fn scenarios() -> Vec<Scenario<Node>> {
    vec![
        with_writers(1).about("The data is stored before the key that announces it."),
        with_writers(1)
            .breaks(Bug::AnnouncesFirst, ANNOUNCED)
            .about("The announcement is stored first, so a listener reads stale data."),
        with_writers(2)
            .variant("two-writers")
            .violates(ANNOUNCED)
            .about("A second writer overwrites the data with an older version."),
        with_writers(1)
            .variant("listener-all-faults")
            .about("Listeners get what is announced, although nodes pause and are cut off.")
            .clients(2)
            .calls(1)
            .large(|world| world.clients(3).partitions(2)),
    ]
}
