//! Anti-entropy gossip for a replicated map with last-writer-wins.
//!
//! This is the push-pull algorithm in section 1.3 of <cite>Demers et al., Epidemic Algorithms for
//! Replicated Database Maintenance (PODC 1987)</cite>, <https://doi.org/10.1145/41840.41841>. A
//! write takes a timestamp from its node's clock, and changes only that replica. Periodically,
//! every replica chooses a random peer, pushes its entries, and pulls the peer's newer ones. Of two
//! entries, the one with the later timestamp wins, and the replica id breaks ties. Merging is
//! therefore commutative, associative and idempotent. Under any message loss, duplication,
//! reordering and temporary partition, the **replicas agree** once gossip is quiescent.
//!
//! Convergence does not determine *which* write wins. The property **a later write wins** says that
//! a write supersedes every write that returned before its invocation, and it depends on the
//! clocks. A write therefore returns only after every clock has passed its timestamp, assuming that
//! clocks differ by at most `Config::uncertainty`. This is the commit wait in section 4.2 of
//! Corbett et al., *Spanner: Google's Globally-Distributed Database* (OSDI 2012),
//! <https://research.google.com/archive/spanner-osdi2012.pdf>.
//!
//! A deletion is a write that leaves a tombstone, which Demers et al. call a death certificate.
//! This model keeps tombstones forever.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels, skew, drift, jumps. `Config::uncertainty` must cover the last three.

mod reads;
mod words;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::prelude::*;
use seedbed::scenario::PartitionKind::{Isolate, OneWay, Split};
use seedbed::scenario::{Client, Clocks, HistoryForm, InFlight};
use seedbed::{Shown, holds};

use crate::parts::recovery;

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// Of two writes with the same timestamp, a replica keeps its own.
    NoTieBreak,
    /// Rumour mongering without anti-entropy: a replica pushes only once after each change.
    Rumors,
    /// A deleted key leaves no tombstone.
    NoTombstones,
}

settings! {
    #[derive(Clone)]
    pub struct Config {
        /// The time between two pushes of a replica.
        pub interval: u32,
        /// The assumed bound on clock skew, or `u32::MAX` if there is none. A write then returns at
        /// once, and a later write need not win.
        pub uncertainty: u32,
        /// The time after which the clock may have stopped. Timestamps are meaningless from then
        /// on, so nodes refuse writes.
        pub end: u32,
    }
    switches {
        breaks_ties = false => NoTieBreak, anti_entropy = false => Rumors,
        tombstones = false => NoTombstones
    }
}

pub type Key = u8;

/// The value of a tombstone: the key is deleted. No client writes it.
const DELETED: u16 = 0;

/// The `Config::uncertainty` of clocks that are not synchronised.
const UNBOUNDED: u32 = u32::MAX;

/// The timestamp of an entry. The later one wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Stamp {
    /// The time on the replica's clock.
    pub time: u32,
    /// The replica at which the entry was written.
    pub replica: NodeId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Entry {
    pub stamp: Stamp,
    pub value: u16,
}

/// The contents of a replica.
pub type Database = BTreeMap<Key, Entry>;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// All entries of the sender.
    Push(Database),
    /// The response to a push: the sender's entries that are newer.
    Pull(Database),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// The replica pushes to a peer.
    Gossip,
    /// The commit wait has ended: every clock has passed the timestamp of this write.
    Commit(CallId),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    Write(Key, u16),
    /// Reads the local value.
    Read(Key),
    Delete(Key),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Ret {
    /// The write or the deletion is complete.
    Written,
    Value(Option<u16>),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Gossip {
    database: Database,
    has_news: bool,
}

const CHANGES: Marker<NodeId> = Marker::new("gossip changed a replica");
const BREAKS_TIE: Marker<u16> = Marker::new("a tie was broken");

impl Protocol for Gossip {
    types!(Config = Config, Msg = Msg, Timer = Timer, Disk = Database, Op = Op, Ret = Ret);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        ctx.arm(Timer::Gossip, ctx.config.interval);
        let database = ctx.disk().clone();
        Gossip { has_news: !database.is_empty(), database }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Read(key)) => {
                let value = self.database.get(&key).map(|entry| entry.value);
                ctx.reply(call, Ret::Value(value.filter(|value| *value != DELETED)));
            }
            Call(call, _) if ctx.now() >= ctx.config.end => ctx.fail(call),
            Call(call, Op::Write(key, value)) => self.write(call, (key, value), ctx),
            Call(call, Op::Delete(key)) => self.write(call, (key, DELETED), ctx),
            Fired(Timer::Commit(call)) => ctx.reply(call, Ret::Written),
            Cancel(call) => ctx.disarm(Timer::Commit(call)),
            Fired(Timer::Gossip) => {
                ctx.arm(Timer::Gossip, ctx.config.interval);
                let news = std::mem::take(&mut self.has_news);
                if news || !ctx.has(Bug::Rumors) {
                    let peer = ctx.choose_from("peer", ctx.others());
                    ctx.send(peer, Msg::Push(self.database.clone()));
                }
            }
            Recv(from, Msg::Push(theirs)) => {
                let ours = newer(&self.database, &theirs, ctx);
                self.merge(&theirs, ctx);
                if !ours.is_empty() {
                    ctx.send(from, Msg::Pull(ours));
                }
            }
            Recv(_, Msg::Pull(theirs)) => self.merge(&theirs, ctx),
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("replica")
    }

    fn show_msg(msg: &Msg) -> Shown {
        words::message(msg)
    }

    fn show_timer(timer: &Timer) -> Shown {
        words::timer(timer)
    }

    fn show_op(op: &Op) -> Shown {
        words::operation(op)
    }

    fn show_disk(disk: &Database) -> Shown {
        words::disk(disk)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Gossip {
    /// Stores a new entry. The call returns when every clock has passed its timestamp.
    fn write(&mut self, call: CallId, (key, value): (Key, u16), ctx: &mut Context<Self>) {
        let stamp = self.stamp(key, ctx);
        self.keep(BTreeMap::from([(key, Entry { stamp, value })]), ctx);
        match ctx.config.uncertainty {
            UNBOUNDED => ctx.reply(call, Ret::Written),
            skew => ctx.arm(Timer::Commit(call), stamp.time - ctx.now() + skew + 1),
        }
    }

    /// The timestamp of a new entry: the clock's time, but later than the overwritten entry.
    fn stamp(&self, key: Key, ctx: &Context<Self>) -> Stamp {
        let after = self.database.get(&key).map_or(0, |entry| entry.stamp.time + 1);
        Stamp { time: ctx.now().max(after), replica: ctx.me }
    }

    fn merge(&mut self, theirs: &Database, ctx: &mut Context<Self>) {
        let ties = theirs.iter().filter_map(|(key, entry)| Some((entry, self.database.get(key)?)));
        for (entry, own) in ties {
            if entry.stamp.time == own.stamp.time && entry.stamp.replica != own.stamp.replica {
                ctx.mark(BREAKS_TIE, entry.value.max(own.value));
            }
        }
        let news = newer(theirs, &self.database, ctx);
        if !news.is_empty() {
            ctx.mark(CHANGES, ctx.me);
            self.keep(news, ctx);
        }
    }

    /// Stores entries. They are saved before they are sent to other replicas.
    fn keep(&mut self, news: Database, ctx: &mut Context<Self>) {
        self.database.extend(news);
        if ctx.has(Bug::NoTombstones) {
            self.database.retain(|_, entry| entry.value != DELETED);
        }
        self.has_news = true;
        ctx.save(self.database.clone());
        ctx.sync();
    }
}

/// The entries of one replica that replace those of another.
fn newer(ours: &Database, theirs: &Database, ctx: &Context<Gossip>) -> Database {
    let wins = |entry: Stamp, over: Stamp| {
        if ctx.has(Bug::NoTieBreak) { entry.time > over.time } else { entry > over }
    };
    let newer = ours
        .iter()
        .filter(|(key, it)| theirs.get(key).is_none_or(|over| wins(it.stamp, over.stamp)));
    newer.map(|(key, entry)| (*key, *entry)).collect()
}

/// Whether all replicas have the same contents.
fn replicas_agree(system: &System<'_, Gossip>) -> bool {
    let mut replicas = system.nodes();
    let Some(first) = replicas.next() else { return true };
    replicas.all(|other| {
        holds!(
            other.database == first.database,
            "{} has {:?}, but {} has {:?}",
            first.id,
            words::entries(&first.database),
            other.id,
            words::entries(&other.database)
        )
    })
}

/// Whether every entry that a replica holds is the latest write: no other write of its key was
/// invoked after it had returned. A deletion writes a tombstone.
fn a_later_write_wins(system: &System<'_, Gossip>) -> bool {
    let writes = || {
        system.history.entries().filter_map(|call| match *call.op {
            Op::Write(key, value) => Some(((key, value), call)),
            Op::Delete(key) => Some(((key, DELETED), call)),
            Op::Read(_) => None,
        })
    };
    let is_latest = |key: Key, returned: Option<u32>| {
        writes()
            .filter(|(name, call)| name.0 == key && call.returned.is_some())
            .all(|(_, later)| returned.is_none_or(|returned| returned >= later.invoked))
    };
    system.nodes().all(|replica| {
        replica.database.iter().all(|(key, entry)| {
            let mut sources = writes().filter(|(name, _)| *name == (*key, entry.value));
            holds!(
                sources.any(|(_, call)| is_latest(*key, call.returned)),
                "{} has {} for key {key}, but no write of that value is among the latest writes \
                 and deletions of the key",
                replica.id,
                words::entry(entry)
            )
        })
    })
}

const AGREE: &str = "replicas agree";
const LATER_WINS: &str = "a later write wins";

pub fn scenarios() -> Vec<Scenario<Gossip>> {
    let push_pull = push_pull();
    let skewed =
        push_pull.variant("skewed").small(|world| world.losses(0).duplicates(0).skew(1).horizon(3));
    let tombstones = tombstones(&push_pull);
    let mut scenarios = vec![
        push_pull.clone(),
        push_pull
            .breaks(Bug::NoTieBreak, AGREE)
            .about("Of two writes with equal timestamps, each replica keeps its own.")
            .shows_bug(
                "Well-known mistake",
                "Last-writer-wins diverges when two writes have the same timestamp.",
            ),
        push_pull
            .breaks(Bug::Rumors, AGREE)
            .about("Without anti-entropy, a rumour dies out before it reaches every replica.")
            .shows_bug(DEMERS, "A rumour dies out before it reaches every replica."),
        skewed
            .clone()
            .violates(LATER_WINS)
            .about("Clock skew exceeds the assumed bound, so an earlier write wins.")
            .shows_bug(
                "Kingsbury, 2013 https://aphyr.com/posts/299-the-trouble-with-timestamps",
                "A clock that is behind loses the later write.",
            ),
        skewed
            .variant("commit-wait")
            .about("Clocks are skewed, and each write waits out the skew before it returns.")
            .configure(|config, world| config.uncertainty = world.skew + jumps(world)),
        tombstones.clone(),
        tombstones
            .breaks(Bug::NoTombstones, LATER_WINS)
            .about("A deleted key comes back from a replica that still has it.")
            .shows_bug(DEMERS, "A key that was deleted without a tombstone comes back."),
    ];
    scenarios.extend(reads::scenarios(&push_pull));
    scenarios
}

const DEMERS: &str = "Demers et al., 1987 https://doi.org/10.1145/41840.41841";

/// How far the clocks of a world jump altogether.
fn jumps(world: &Params) -> u32 {
    world.jump * world.faults.jumps
}

/// Clients alternate between writes and reads, and go from replica to replica.
fn push_pull() -> Scenario<Gossip> {
    Scenario::<Gossip>::with_config(Config {
        interval: 2,
        uncertainty: 0,
        end: 0,
        ..Config::correct()
    })
    .named("gossip/push-pull")
    .about("The last writer wins, and replicas agree once gossip is quiescent.")
    .nodes_min(2)
    .clocks(Clocks::Perfect)
    .in_flight(InFlight::Dropped)
    .small(|world| world.delay(0..=0).horizon(2).losses(1).duplicates(1))
    .large(|world| world.nodes(5).clients(4).calls(12).scale(100).delay(0..=3).horizon(200))
    .large(|world| world.losses(10).duplicates(10).partitions(3).crashes(2).torn(1))
    .large(|world| world.partition_kinds([Split, Isolate, OneWay]))
    .configure(|config, world| config.end = world.horizon.saturating_sub(jumps(world)))
    .workload(|client| (client.next_node(), write_or(Op::Read, client)))
    .in_the_end(AGREE, replicas_agree)
    .in_the_end(LATER_WINS, a_later_write_wins)
    .history(HistoryForm::RealTime)
    .covers([CHANGES.name, BREAKS_TIE.name])
    .when_deployed(|scenario| {
        let what = "`uncertainty = u32::MAX`, since the clocks may differ by any amount";
        let scenario = scenario.needs(what, |config, _| config.uncertainty == UNBOUNDED);
        scenario.with(|config| config.end = u32::MAX)
    })
    .deployable()
}

/// Every second call of a client writes a key.
fn write_or(other: fn(Key) -> Op, client: &Client<'_, Gossip>) -> Op {
    let key = Key::from(client.number % 4 / 2 == 1);
    match client.number % 2 {
        0 => Op::Write(key, 100 * (client.id + 1) + client.number),
        _ => other(key),
    }
}

/// Clients alternately write a key and delete it. Each stays at its replica, which has the key.
fn tombstones(push_pull: &Scenario<Gossip>) -> Scenario<Gossip> {
    push_pull
        .variant("tombstones")
        .about("A deleted key leaves a tombstone, which replaces older entries.")
        .small(|world| world.calls(2).horizon(3).losses(0).duplicates(0))
        .workload(|client| {
            // One deletion is enough for two writes.
            let is_over = client.id % 2 == 1 && 2 * u32::from(client.number) >= client.params.calls;
            (!is_over).then(|| (client.node(), write_or(Op::Delete, client)))
        })
        .unaffected(
            ["loss", "duplication", "split", "isolate", "one-way", "bridge", "ring"],
            "clients only write, and a write returns without waiting for other replicas",
        )
}
