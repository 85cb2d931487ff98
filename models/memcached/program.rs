//! A sample program that sets the key `data` to 30 in a pool of four memcached servers, and reads
//! it back.
//!
//! The program is from <cite>Kozyra, Mastering Concurrency in Go (2014), chapter 4</cite>
//! (<https://www.packtpub.com/application-development/mastering-concurrency-go>), which says that
//! all servers share mirrored memory. They don't: each key is on one server, and only clients with
//! the same server list agree on which.
//!
//! Guarantees: as long as no item is lost, clients with the same list see a linearizable register.
//! An item may expire, be evicted, or be lost in a crash, so the program must handle a miss by
//! falling back to a value of its own.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, cancels. This
//! holds for the program. The register is not linearizable if a `set` is retransmitted or
//! duplicated, because memcached executes each copy.

use seedbed::client::{AnyValue, Recipe, Unanswered};
use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCrash, NoDroppingPartition, NoDuplication, NoLoss};
use seedbed::scenario::CALLS_RETURN;
use seedbed::{Shown, show};

use crate::services::persistent;

use super::client::{
    Link, Node, Ret, Service, cache_at, number, returned, rough, scenario, server_of, show_result,
};
use super::database::Data;
use super::server::{Command, EVICTS, EXPIRES};

const KEY: &str = "data";
const VALUE: Data = 30;

#[derive(Debug, PartialEq)]
pub enum Bug {
    OtherList,
    Mirrored,
    /// The error of a miss is ignored, and the empty item is used.
    DropsError,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Set(Data),
    Get,
    /// Sets the value with this expiry, and gets it.
    Both(i64),
    /// Sets another key on the same server.
    Crowd,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Program;

const HITS: Marker<NodeId> = Marker::new("the item is there");
const MISSES: Marker<NodeId> = Marker::new("the item is not there");

impl Recipe for Program {
    type Service = Service;
    type Op = Op;
    type Ret = Ret;

    async fn run(&mut self, op: Op, link: &Link<'_>) -> Ret {
        let server = match op {
            Op::Get if link.has(Bug::Mirrored) => NodeId(0),
            Op::Get if link.has(Bug::OtherList) => server_of(KEY, link.config.0 - 1),
            _ => server_of(KEY, link.config.0),
        };
        let set = |key, data: Data, expiry| {
            cache_at(link, (server, None), key, Command::Set(data.to_string(), expiry))
        };
        match op {
            Op::Set(data) => return set(KEY, data, 0).await.map(|_| None),
            Op::Crowd => return set("other", 0, 0).await.map(|_| None),
            Op::Both(expiry) => _ = set(KEY, VALUE, expiry).await?,
            Op::Get => {}
        }
        let found = number(&cache_at(link, (server, None), KEY, Command::Get).await?);
        link.mark(if found.is_some() { HITS } else { MISSES }, server);
        Ok(found.or(Some(if op == Op::Get || link.has(Bug::DropsError) { 0 } else { VALUE })))
    }

    fn is_unknown(ret: &Ret) -> bool {
        matches!(ret, Err(Unanswered::TimedOut | Unanswered::Cancelled))
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Both(exptime) => show!(SetAndGet { value: VALUE, exptime }),
            Op::Crowd => show!(SetOtherKey),
            Op::Set(_) | Op::Get => Shown::debug(op),
        }
    }

    fn show_ret(ret: &Ret) -> Shown {
        show_result(ret)
    }
}

const GOES_ON: &str = "the program goes on with 30";
const BOOK: &str = "memcached sample";

/// The first client runs the program with this expiry, and the second client repeats `second`.
fn volatile(name: &str, expiry: i64, second: Op) -> Scenario<Node> {
    scenario(Program, 4)
        .named(format!("memcached/{name}"))
        .with(|config| config.service.1.capacity = 1)
        .large(|world| world.calls(4))
        .adapt(persistent)
        .assumes(CALLS_RETURN, &[NoDroppingPartition])
        .workload(move |it| {
            (it.node(), AnyValue::new(if it.id == 0 { Op::Both(expiry) } else { second }))
        })
        .monitor(GOES_ON, (), |(), event| match returned(event) {
            None | Some(VALUE) => Ok(()),
            Some(other) => Err(format!("it goes on with {other} instead of {VALUE}")),
        })
}

pub fn scenarios() -> Vec<Scenario<Node>> {
    let shared = scenario(Program, 4)
        .named("memcached/same-list")
        .assumes(CALLS_RETURN, &[NoLoss, NoCrash])
        .assumes("linearizable", &[NoDuplication, NoCrash])
        .about("Clients with the same server list map a key to the same one of four servers.")
        .calls(2)
        .large(|world| world.clients(4).calls(6).pauses(2))
        .workload(|it| {
            (
                it.node(),
                AnyValue::new(if it.id % 2 == 0 {
                    Op::Set(VALUE - 1 + it.unique())
                } else {
                    Op::Get
                }),
            )
        })
        .linearizable_as(Register::default(), |op, ret| match op.get::<Op>() {
            Op::Set(data) => Some((register::Op::Write(*data), ret.map(|_| register::Ret::Done))),
            _ => Some((register::Op::Read, Some(register::Ret::Value(ret?.get::<Ret>().ok()??)))),
        })
        .covers([HITS.name, MISSES.name]);
    let crashes =
        |name| volatile(name, 0, Op::Both(0)).clients(1).crashes(1).large(|world| world.crashes(4));
    let drops = |it: Scenario<Node>| it.with_bug(Bug::DropsError).violates(GOES_ON);
    vec![
        shared.clone(),
        shared
            .breaks(Bug::OtherList, "linearizable")
            .about("A reader lists three of the four servers, and misses the key."),
        shared
            .breaks(Bug::Mirrored, "linearizable")
            .about("A reader assumes that the servers are mirrors, asks the wrong one, and misses.")
            .shows_bug(BOOK, "The servers are treated as mirrors, but each key is on only one."),
        volatile("volatile", 5, Op::Crowd)
            .about("The item expires or is evicted, and the program handles the miss.")
            .covers([EXPIRES.name, EVICTS.name, MISSES.name]),
        drops(volatile("expired", 5, Op::Both(5)))
            .about("The item expires, and the program ignores the miss and uses an empty item.")
            .shows_bug(BOOK, "The error of `Get` is ignored, so a miss is used as an item."),
        drops(volatile("evicted", 0, Op::Crowd))
            .about("An item without an expiry is evicted, and the program ignores the miss."),
        crashes("crashes")
            .about("A crash empties the server, and the program handles the miss.")
            .covers([MISSES.name]),
        drops(crashes("emptied"))
            .about("A crash loses the item between set and get, and the miss is ignored."),
        volatile("room-for-two", 0, Op::Crowd)
            .assumes(GOES_ON, &[NoCrash])
            .about("An item without an expiry stays as long as the server has room for it.")
            .with(|config| config.service.1.capacity = 2)
            .calls(2)
            .workload(|it| {
                // A set with an unknown outcome may have stored nothing.
                let is_stored = matches!(it.last, Some((_, Outcome::Ok(_))));
                let own = if is_stored { Op::Get } else { Op::Both(0) };
                (it.node(), AnyValue::new(if it.id == 0 { own } else { Op::Crowd }))
            }),
        volatile("program-all-faults", 5, Op::Crowd)
            .duplicates(1)
            .about("The program handles every miss, whatever happens to servers and the network.")
            .large(rough)
            .covers([HITS.name, MISSES.name]),
    ]
}
