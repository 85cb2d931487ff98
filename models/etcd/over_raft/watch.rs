//! A watch at a member whose store has not reached the watch's start revision.
//!
//! A client may have learned that revision from another member, or from this member before it
//! restarted. The watch must then skip the earlier events, which the member has yet to apply.
//!
//! Guarantees: the first event that a watch reports is the one at its start revision.

use seedbed::client::{AnyValue, Connection, Recipe};
use seedbed::prelude::*;
use seedbed::{Shown, show};

use crate::api::{KeyRange, Put, Request, Revision, Watch};
use crate::client::{Error, Etcd};
use crate::informer::Bug;
use crate::server::Server;
use crate::words;

use super::{Node, scenario};

const STARTS: &str = "a watch begins at its start revision";

/// A client of one key. Only puts change the store, so each revision has an event of that key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Observer;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Op {
    Put,
    /// Waits for the first event from this revision on.
    Watch(Revision),
}

impl Recipe for Observer {
    type Service = Server;
    type Op = Op;
    /// The revision of the event that a watch sees first.
    type Ret = Result<Option<Revision>, Error>;

    async fn run(&mut self, op: Op, server: &Connection<'_, Server>) -> Self::Ret {
        let etcd = Etcd::new(server);
        let Op::Watch(from) = op else {
            return etcd.request(Request::Put(Put::new("key", "")), |_| None).await;
        };
        let start_revision = if etcd.has(Bug::WatchesFromNow) { 0 } else { from };
        let watch = Watch { keys: KeyRange::one("key"), start_revision, ..Watch::default() };
        etcd.watch(watch, |seen| seen.events.first().map(|event| event.kv.mod_revision)).await
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Put => show!(Put),
            Op::Watch(start_revision) => show!(Watch { start_revision }),
        }
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        words::show_result(ret, |first| {
            first.map_or_else(words::done, |mod_revision| show!(Event { mod_revision }))
        })
    }
}

/// The first client watches once, from the revision of the second put. The other clients put.
pub(super) fn scenarios() -> [Scenario<Node>; 2] {
    const SECOND_PUT: Revision = 3;
    let correct = scenario(Observer)
        .named("etcd-over-raft/lagging-watch")
        .about("A member that lags behind the start of a watch reports no earlier event.")
        .small(|world| world.nodes(3).calls(2))
        .rare_timers(1)
        .large(|world| world.nodes(4).clients(2).calls(2).rare_timers(0))
        .workload(|client| {
            let op = match (client.id, client.number) {
                (0, 0) => Op::Watch(SECOND_PUT),
                (0, _) => return None,
                _ => Op::Put,
            };
            Some((client.node(), AnyValue::new(op)))
        })
        .monitor(STARTS, (), |(), event| {
            let Event::Ended(call, Outcome::Ok(ret)) = event else { return Ok(()) };
            match ret.get::<<Observer as Recipe>::Ret>() {
                Ok(Some(first)) if *first != SECOND_PUT => Err(format!(
                    "{call} watches from revision {SECOND_PUT}, and first sees {first}"
                )),
                _ => Ok(()),
            }
        });
    let from_now = correct
        .breaks(Bug::WatchesFromNow, STARTS)
        .about("A watch begins at the current revision of its member, and sees an earlier event.");
    [correct, from_now]
}
