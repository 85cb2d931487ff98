//! A lock in a key-value store: the value of the lock's key identifies its holder.
//!
//! This is a common recipe for coordination services, and the single-instance lock of
//! <cite>Sanfilippo, Distributed Locks with Redis</cite>,
//! <https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/>. An acquire replaces
//! a missing value with a unique name, and a release does the opposite, both by compare-and-set. An
//! acquire that finds another name returns false, and the caller may try again. There is no lease,
//! so a holder that crashes keeps the lock.
//!
//! Guarantees, over any service that is a linearizable map: at most one client holds the lock. A
//! client may release even if its acquire failed, as a `finally` clause does. The recipe runs
//! unchanged over a single server, a log decided by Paxos, and Raft.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use models_locks::{EXPECTED, alone, network_faults};
use models_parts::{settings, switches};
use seedbed::client::{self, AnyValue, Connection, Node, Recipe, Unanswered};
use seedbed::judge::object::{Kv, kv};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoDroppingPartition};
use seedbed::scenario::{AnyScenario, CALLS_RETURN, any};
use seedbed::{Shown, holds, show};

use crate::consensus::raft::{self, Raft, Reads, Timing};
use crate::parts::worlds;
use crate::services::{
    MapService, OneServer, Replicated, one_server, persistent, replicated, rough,
};

const KEY: &str = "lock";
const FINDS_TAKEN: Marker<NodeId> = Marker::new("finds it taken");

/// Known mistakes of clients, which a variant can inject.
#[derive(Debug, PartialEq)]
pub enum Bug {
    CheckThenSet,
    BlindRelease,
}

/// A bug that leaves the lock safe, but keeps clients from acquiring it.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum ProgressBug {
    /// A release compares the value with a new name, and so never deletes the key.
    WrongName,
}

settings! {
    /// The lock, as one client sees it.
    #[derive(Clone, PartialEq, Eq, Hash)]
    pub struct KvLock<S> {
        /// The name that this client wrote last.
        name: String,
        holds: bool,
        service: PhantomData<S>,
    }
    switches { check_then_set = true => CheckThenSet, blind_release = true => BlindRelease }
}

/// The operations. Each returns whether the client now holds the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    Acquire,
    Release,
}

impl<S: MapService> Recipe for KvLock<S> {
    type Service = S;
    type Op = Op;
    type Ret = Result<bool, Unanswered>;
    switches!(Self);

    async fn run(&mut self, op: Op, map: &Connection<'_, S>) -> Self::Ret {
        // A client stops relying on the lock when it begins to release it, whatever the response.
        self.holds = false;
        if map.has(ProgressBug::WrongName) {
            self.name = map.call.to_string();
        }
        match op {
            Op::Acquire => self.holds = self.acquire(map).await?,
            Op::Release if map.has(Bug::BlindRelease) => map.ask(kv::Op::delete(KEY), drop).await?,
            Op::Release => map.ask(kv::Op::cas(KEY, Some(&self.name), None), drop).await?,
        }
        Ok(self.holds)
    }

    fn is_unknown(ret: &Self::Ret) -> bool {
        ret.is_err()
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        match ret {
            Ok(holds_lock) => show!(Result { holds_lock }),
            Err(error) => Shown::debug(error),
        }
    }

    fn show_state(lock: &Self) -> Shown {
        show!(Lock { own_value: lock.name, holds_lock: lock.holds })
    }
}

impl<S: MapService> KvLock<S> {
    async fn acquire(&mut self, map: &Connection<'_, S>) -> Result<bool, Unanswered> {
        self.name = map.call.to_string();
        if !map.has(Bug::CheckThenSet) {
            let take = kv::Op::cas(KEY, None, Some(&self.name));
            let takes = map.ask(take, |ret| ret == kv::Ret::Swapped(true)).await?;
            if !takes {
                map.mark(FINDS_TAKEN, map.me);
            }
            return Ok(takes);
        }
        let is_free = map.ask(kv::Op::get(KEY), |ret| ret == kv::Ret::Value(None)).await?;
        if is_free {
            map.ask(kv::Op::put(KEY, self.name.clone()), drop).await?;
        }
        Ok(is_free)
    }
}

const EXCLUSION: &str = "mutual exclusion";

/// The scenarios. The recipe is correct over every service; its bugs run over the smallest.
pub fn scenarios() -> Vec<AnyScenario> {
    let over_server = locks::<OneServer<Kv>>(one_server::Config::new(Kv))
        .named("kv-lock/over-server")
        .assumes(CALLS_RETURN, &[NoDroppingPartition])
        .about("The lock on one server; simulation adds crashes, loss and duplication.")
        .nodes(4)
        .clients(3)
        .calls(4)
        .large(|world| rough(world.nodes(6).clients(5).calls(20)))
        .deployable();
    let looks = over_server
        .breaks(Bug::CheckThenSet, EXCLUSION)
        .about("A client checks that the lock is free, and sets it in a separate step.");
    let blind = over_server
        .breaks(Bug::BlindRelease, EXCLUSION)
        .about("A client deletes the key unconditionally, and frees another client's lock.")
        .shows_bug(
            "Redis https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/",
            "A client releases a lock with DEL when it no longer holds it.",
        );
    let over_paxos = replicated::voting(locks::<Replicated<Kv>>(replicated::Config::new(Kv)))
        .named("kv-lock/over-paxos")
        .assumes(CALLS_RETURN, &[NoDroppingPartition])
        .about("The lock on a log decided by Paxos; simulation also crashes the servers.")
        .nodes(4)
        .large(|world| rough(world.nodes(6).clients(3).calls(6)))
        .deployable();
    [any([over_server, looks, blind]), any([over_paxos]), any([over_raft()]), any(more_on_server())]
        .concat()
}

/// A lone client, crashes, and every fault together, on one server.
fn more_on_server() -> [Scenario<Node<OneServer<Kv>>>; 4] {
    let base = locks::<OneServer<Kv>>(one_server::Config::new(Kv)).deployable();
    let script = |_| {
        let holds = |holds| Outcome::Ok(AnyValue::new(Ok::<bool, Unanswered>(holds)));
        vec![(AnyValue::new(Op::Acquire), holds(true)), (AnyValue::new(Op::Release), holds(false))]
    };
    let alone = alone(base.clone(), script)
        .named("kv-lock/alone")
        .assumes(CALLS_RETURN, &[NoDroppingPartition])
        .assumes(EXPECTED, &[NoDroppingPartition, NoCancel])
        .needs("no loss or crash: a client that retransmits may time out", |_, world| {
            world.faults.losses + world.faults.crashes == 0
        })
        .about("A lone client gets the lock, and gets it again after its release.")
        .small(|world| world.nodes(2).calls(4))
        .large(|world| world.calls(10))
        .covers([]);
    let wrong_name = alone
        .breaks(ProgressBug::WrongName, EXPECTED)
        .about("A release names the wrong holder, so the lock is never free again.");
    let all_faults = base
        .named("kv-lock/all-faults")
        .assumes(CALLS_RETURN, &[NoDroppingPartition])
        .about("At most one client holds the lock, under every fault of the network and the nodes.")
        .duplicates(1)
        .large(|world| network_faults(rough(world.nodes(4).clients(3).calls(10))))
        .large(|world| world.pauses(2).power_losses(2).cancels(2));
    let crashes = all_faults
        .variant("crashes")
        .about("The server crashes, even within a step, and still grants the lock only once.")
        .small(|world| world.calls(1).duplicates(0).crashes(1).torn(1));
    [alone, wrong_name, all_faults, crashes]
}

/// The lock over Raft. In the small world, each client's server must become leader in turn.
fn over_raft() -> Scenario<Node<Raft<Kv>>> {
    locks::<Raft<Kv>>(raft::Config { members: 3, ..Default::default() })
        .named("kv-lock/over-raft")
        .about("The lock on Raft; simulation adds crashes, loss and duplication.")
        .servers(3)
        .with(|config| config.servers = 3)
        .small(|world| world.nodes(5).rare_timers(2))
        .large(|world| rough(worlds::timed(world).delay(0..=1).rare_timers(0).calls(6)))
        .configure(|config, world| config.service.timing = Timing::of(world, Reads::Logged))
        .adapt(|scenario| match scenario.config.service.timing {
            None => scenario.rare(|timer| matches!(timer, client::Timer::Own(_))).may_block(),
            Some(_) => scenario,
        })
        .deployable()
}

/// Every client alternates between acquire and release, and releases even if its acquire failed.
fn locks<S: MapService>(service: S::Config) -> Scenario<Node<S>> {
    let lock = KvLock::correct();
    client::scenario(lock, service)
        .clients(2)
        .calls(2)
        .adapt(persistent)
        .workload(|client| {
            let acquires = client.number.is_multiple_of(2);
            (client.node(), AnyValue::new(if acquires { Op::Acquire } else { Op::Release }))
        })
        .always(EXCLUSION, |system| {
            // A client that is releasing the lock no longer relies on it.
            let mut inside = client::clients::<KvLock<S>>(system)
                .filter(|(_, lock, open)| lock.holds && open.is_none());
            let (Some((one, ..)), Some((other, ..))) = (inside.next(), inside.next()) else {
                return true;
            };
            holds!(false, "{one} and {other} both hold the lock")
        })
        .covers([FINDS_TAKEN.name])
}
