//! A counter in memcached, which clients increment with compare-and-swap.
//!
//! `gets` returns the version of an item, and `cas` stores a value only if that version is still
//! current (<cite>memcached's protocol</cite>). A client that loses this race retries. The first
//! count is stored with `add`.
//!
//! Guarantees, as long as the item is not lost: no two clients get the same count. A client
//! whose `cas` is retransmitted or duplicated may skip a count.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, cancels. Only
//! clients crash, because a crash of the server loses the item.

use std::ops::ControlFlow::{Break, Continue};

use seedbed::client::{AnyValue, Recipe};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoDroppingPartition, NoLoss};
use seedbed::scenario::CALLS_RETURN;
use seedbed::{Shown, show};

use crate::memory::shared_counter::{ALL_COUNT, counts_once};
use crate::parts::worlds;
use crate::services::persistent;

use super::client::{
    Link, Node, Ret, Service, cache, number, returned, rough, scenario, show_result,
};
use super::server::{Command, Reply};

#[derive(Debug, PartialEq)]
pub enum Bug {
    GetAndSet,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Raise;

const RETRIES: Marker<NodeId> = Marker::new("another client was faster");

impl Recipe for Raise {
    type Service = Service;
    type Op = Raise;
    type Ret = Ret;

    async fn run(&mut self, _: Raise, link: &Link<'_>) -> Ret {
        let is_blind = link.has(Bug::GetAndSet);
        link.repeat((), async |()| {
            let found =
                cache(link, "count", if is_blind { Command::Get } else { Command::Gets }).await?;
            let count = number(&found).unwrap_or(0) + 1;
            let store = match found {
                _ if is_blind => Command::Set(count.to_string(), 0),
                Reply::Version(_, version) => Command::Cas(count.to_string(), 0, version),
                _ => Command::Add(count.to_string(), 0),
            };
            if cache(link, "count", store).await? == Reply::Done {
                return Ok(Break(Some(count)));
            }
            link.mark(RETRIES, link.me);
            Ok(Continue(()))
        })
        .await
    }

    fn show_op(_: &Raise) -> Shown {
        show!(Increment)
    }

    fn show_ret(ret: &Ret) -> Shown {
        show_result(ret)
    }

    fn show_state(_: &Self) -> Shown {
        show!("stateless")
    }
}

pub fn scenarios() -> Vec<Scenario<Node>> {
    let cas = scenario(Raise, 1)
        .named("memcached/gets-and-cas")
        .adapt(worlds::only_clients_crash)
        .about("With `cas`, a count is stored only if it is unchanged since it was read.")
        .calls(2)
        .large(|world| world.clients(3).calls(4).pauses(2))
        .workload(|client| (client.node(), AnyValue::new(Raise)))
        .monitor(ALL_COUNT, Default::default(), |counts, event| {
            returned(event).map_or(Ok(()), |it| counts_once(counts, it))
        })
        .covers([RETRIES.name]);
    vec![
        cas.clone().assumes(CALLS_RETURN, &[NoLoss]),
        cas.breaks(Bug::GetAndSet, ALL_COUNT)
            .about("With `get` and `set`, two clients read the same count, and an update is lost."),
        cas.variant("counter-all-faults")
            .assumes(CALLS_RETURN, &[NoDroppingPartition])
            .about("No count is returned twice, whatever happens to the clients and the network.")
            .steady_servers()
            .calls(1)
            .duplicates(1)
            .large(rough)
            .adapt(persistent),
    ]
}
