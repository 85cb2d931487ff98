//! Chain replication: writes flow from the head to the tail, and the tail serves reads.
//!
//! The source is <cite>van Renesse and Schneider, Chain Replication for Supporting High Throughput
//! and Availability (OSDI 2004)</cite>, <https://www.cs.cornell.edu/home/rvr/papers/OSDI04.pdf>.
//! Node 0 is the master that manages the configuration, and the other nodes form the chain. A write
//! is committed when it reaches the tail. Acknowledgements flow back to the head, and each replica
//! keeps its unacknowledged writes. If a replica's successor is removed, the replica resends those
//! writes to its new successor.
//!
//! In the paper the tail answers a write. Here the head answers it when the acknowledgement
//! arrives, because a client is connected only to the node that it calls. The implementation of
//! [CRAQ](super::craq) does the same. A write therefore takes twice as many message delays along
//! the chain, and its outcome is unknown if the head crashes.
//!
//! Guarantees, over reliable FIFO links: the register is linearizable as long as one replica is
//! left. Replicas are *fail-stop*, so only a replica that has crashed is removed. Here a crashed
//! replica reports its own failure when it restarts, and never rejoins. During a partition writes
//! therefore wait, and no replica decides by itself that another has failed.
//!
//! Tolerates: delays, duplication, partitions, pauses, crashes, torn steps, lost saves, cancels.
//! Node 0 never fails.

use serde::{Deserialize, Serialize};

use models_memory::abd::{Data, Op, Ret};
use models_parts::words::map;
use models_parts::{recovery, worlds};
use seedbed::judge::object::Register;
use seedbed::prelude::*;
use seedbed::scenario::{Client, PartitionKind, Property};
use seedbed::{Shown, holds, show};

const KEEPER: NodeId = NodeId(0);

/// The sequence number of a write, starting at 1.
pub type Version = usize;

#[derive(Debug, PartialEq)]
pub enum Bug {
    DirtyRead,
    NoResend,
    SelfConfigured,
    CollectedVersion,
    CleanAlways,
}

/// Bugs in the repair of a chain.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum RepairBug {
    /// A replica that becomes the tail does not start to serve reads.
    FixedTail,
}

#[derive(Clone, Debug, Default)]
pub struct Config {
    /// Whether every replica serves reads (apportioned queries): see `craq.rs`.
    pub is_apportioned: bool,
    /// How long a replica waits for an acknowledgement.
    pub timeout: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Write(Version, Data),
    Ack(Version),
    Failed,
    Removed(NodeId),
    /// CRAQ's version query: asks the tail for the last committed version.
    Query(CallId),
    Committed(CallId, Version),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Replica {
    chain: Vec<NodeId>,
    /// The last version that is known to be committed, and its value.
    clean: (Version, Data),
    /// The later, uncommitted versions. The head also stores their calls.
    dirty: Vec<(Data, Option<CallId>)>,
    reads: Vec<CallId>,
}

pub const RESENDS: Marker<NodeId> = Marker::new("a new successor gets what is not acknowledged");
pub const ASKS: Marker<NodeId> = Marker::new("a read asks the tail");
pub const OVERTAKEN: Marker<NodeId> = Marker::new("the tail names a version that is collected");
const COMMITS: Marker<NodeId> = Marker::new("a write is committed");

impl Protocol for Replica {
    // The disk says that the node has run before.
    types!(Config = Config, Msg = Msg, Disk = bool, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        if *ctx.disk() {
            ctx.send(KEEPER, Msg::Failed);
            return Replica::default();
        }
        ctx.save(true);
        ctx.sync();
        Replica { chain: ctx.nodes().skip(1).collect(), ..Replica::default() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let tail = match ctx.has(RepairBug::FixedTail) {
            true => ctx.nodes().last(),
            false => self.chain.last().copied(),
        };
        let is_tail = tail == Some(ctx.me);
        match input {
            Recv(from, Msg::Failed) => {
                ctx.broadcast(ctx.others().filter(|it| *it != from), Msg::Removed(from))
            }
            Call(call, _) if self.chain.is_empty() => ctx.fail(call),
            Call(call, Op::Write(data)) if self.chain[0] == ctx.me => {
                self.append((data, Some(call)), ctx)
            }
            Call(call, Op::Read) if ctx.has(Bug::DirtyRead) => {
                ctx.reply(call, Ret::Value(self.dirty.last().map_or(self.clean.1, |it| it.0)));
            }
            Call(call, Op::Read) if is_tail || ctx.config.is_apportioned => self.read(call, ctx),
            Call(call, _) => ctx.fail(call),
            Recv(_, Msg::Removed(node)) => self.remove(node, ctx),
            Recv(from, _) if !self.chain.contains(&from) => {}
            Recv(from, Msg::Write(version, _)) if version <= self.clean.0 => {
                ctx.send(from, Msg::Ack(version))
            }
            Recv(_, Msg::Write(version, data)) if version == self.newest() + 1 => {
                self.append((data, None), ctx)
            }
            Recv(_, Msg::Ack(version)) => self.commit(version, ctx),
            Recv(from, Msg::Query(call)) => {
                // The sender has learned from node 0 that all later replicas have failed.
                while let Some(next) = self.successor(ctx) {
                    self.remove(next, ctx);
                }
                ctx.send(from, Msg::Committed(call, self.clean.0));
            }
            Recv(_, Msg::Committed(call, version)) if self.reads.contains(&call) => {
                self.reads.retain(|other| *other != call);
                if version < self.clean.0 {
                    ctx.mark(OVERTAKEN, ctx.me);
                    if ctx.has(Bug::CollectedVersion) {
                        return ctx.give_up(call);
                    }
                }
                self.commit(version, ctx);
                ctx.reply(call, Ret::Value(self.clean.1));
            }
            Fired(())
                if !self.dirty.is_empty()
                    && let Some(next) = self.successor(ctx) =>
            {
                self.remove(next, ctx)
            }
            _ => {}
        }
    }

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(if node == KEEPER { "master" } else { "replica" })
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Write(version, value) => show!(Update { version, value }),
            Msg::Ack(version) => show!(Ack { version }),
            Msg::Failed => show!(Failed),
            Msg::Removed(failed) => show!(RemoveFromChain { failed }),
            Msg::Query(call) => show!(VersionQuery { call }),
            Msg::Committed(call, committed) => show!(VersionReply { call, committed }),
        }
    }

    fn show_timer((): &()) -> Shown {
        show!("ack timeout")
    }

    fn show_disk(has_booted: &bool) -> Shown {
        show!(Disk { has_booted })
    }

    fn show_state(state: &Self) -> Shown {
        show!(Replica {
            chain: state.chain,
            clean_version: state.clean.0,
            clean_value: state.clean.1,
            dirty_versions: show_dirty(state),
            waiting_reads: state.reads,
        })
    }
}

/// A replica's uncommitted writes, by their versions.
fn show_dirty(replica: &Replica) -> Shown {
    let writes = replica.dirty.iter();
    let shown = writes.map(|(value, call)| show!(Write { value }).optional("call", *call));
    map((replica.clean.0 + 1..).zip(shown))
}

impl Replica {
    fn newest(&self) -> Version {
        self.clean.0 + self.dirty.len()
    }

    fn successor(&self, ctx: &Context<Self>) -> Option<NodeId> {
        self.chain.iter().copied().find(|node| *node > ctx.me)
    }

    fn read(&mut self, call: CallId, ctx: &mut Context<Self>) {
        if self.dirty.is_empty() || ctx.has(Bug::CleanAlways) {
            return ctx.reply(call, Ret::Value(self.clean.1));
        }
        ctx.mark(ASKS, ctx.me);
        self.reads.push(call);
        ctx.broadcast(self.chain.last().copied(), Msg::Query(call));
    }

    fn append(&mut self, write: (Data, Option<CallId>), ctx: &mut Context<Self>) {
        self.dirty.push(write);
        self.pass_on(self.dirty.len() - 1, ctx);
    }

    /// Sends the dirty versions from this place on. The tail commits them.
    fn pass_on(&mut self, first: usize, ctx: &mut Context<Self>) {
        let Some(next) = self.successor(ctx) else { return self.commit(self.newest(), ctx) };
        for (version, (data, _)) in (self.clean.0 + 1..).zip(&self.dirty).skip(first) {
            ctx.send(next, Msg::Write(version, *data));
        }
        if ctx.has(Bug::SelfConfigured) {
            ctx.arm((), ctx.config.timeout);
        }
    }

    /// Marks a version as clean, and discards the earlier ones.
    fn commit(&mut self, version: Version, ctx: &mut Context<Self>) {
        let version = version.min(self.newest());
        if version <= self.clean.0 {
            return;
        }
        ctx.mark(COMMITS, ctx.me);
        for (data, call) in self.dirty.drain(..version - self.clean.0) {
            self.clean = (version, data);
            call.into_iter().for_each(|call| ctx.reply(call, Ret::Done));
        }
        self.acknowledge(ctx);
    }

    fn acknowledge(&self, ctx: &mut Context<Self>) {
        let before = self.chain.iter().copied().rfind(|node| *node < ctx.me);
        ctx.broadcast(before.filter(|_| self.clean.0 > 0), Msg::Ack(self.clean.0));
    }

    fn remove(&mut self, node: NodeId, ctx: &mut Context<Self>) {
        let was_next = self.successor(ctx) == Some(node);
        self.chain.retain(|other| *other != node);
        if node < ctx.me {
            return self.acknowledge(ctx);
        }
        if was_next
            && !self.dirty.is_empty()
            && (self.successor(ctx).is_none() || !ctx.has(Bug::NoResend))
        {
            ctx.mark(RESENDS, ctx.me);
            self.pass_on(0, ctx);
        }
        std::mem::take(&mut self.reads).into_iter().for_each(|call| self.read(call, ctx));
    }
}

const ARRIVES: &str = "every write reaches the tail";
pub(super) const ACCEPTS: &str = "replicas accept the calls of their roles";

/// Whether the chain has lost no more replicas than may crash, and none has an uncommitted write.
fn writes_have_arrived(system: &System<'_, Replica>) -> bool {
    let params = &system.instance.params;
    let replicas = || system.nodes().filter(|it| it.chain.contains(&it.id));
    let (left, all, crashes) = (replicas().count() as u32, params.nodes - 1, params.faults.crashes);
    holds!(left + crashes >= all, "{left} of {all} replicas are left, but only {crashes} may crash")
        && replicas().all(|it| {
            holds!(
                it.dirty.is_empty(),
                "{} still has the dirty versions {:?}",
                it.id,
                show_dirty(&it)
            )
        })
}

/// Requires that the head refuses no write, and the tail no read. If `all_read` is true, no replica
/// of the chain may refuse a read.
pub(super) fn accepts_calls(all_read: bool) -> Property<Replica> {
    // A refusal is the first event after its call, so the monitor remembers only the last event.
    Property::<Replica>::monitor(ACCEPTS, false, move |must_accept, event, node| {
        let was_obliged = std::mem::take(must_accept);
        match (event, node) {
            (Event::Called(_, _, op), Some(node)) => {
                *must_accept = match op {
                    Op::Write(_) => node.chain.first() == Some(&node.id),
                    Op::Read if all_read => node.chain.contains(&node.id),
                    Op::Read => node.chain.last() == Some(&node.id),
                };
                Ok(())
            }
            (Event::Ended(call, Outcome::Failed), Some(node)) if was_obliged => {
                Err(format!("{} refuses {call}, although its chain is {:?}", node.id, node.chain))
            }
            _ => Ok(()),
        }
    })
}

/// Even clients write, and look for the head. Odd ones read at each replica in turn, from the
/// `first` on.
pub(super) fn call(client: &Client<'_, Replica>, first: u16) -> (NodeId, Op) {
    let replica = |n: u16| NodeId(1 + (u32::from(n) % (client.params.nodes - 1)) as u8);
    match client.last {
        _ if client.id % 2 == 1 => (replica(first + client.id / 2 + client.number), Op::Read),
        None | Some((_, Outcome::Ok(_))) => (replica(0), Op::Write(client.unique())),
        _ => (replica(client.number), Op::Write(client.unique())),
    }
}

pub(super) fn base(is_apportioned: bool) -> Scenario<Replica> {
    Scenario::<Replica>::with_config(Config { is_apportioned, timeout: 0 })
        .servers(1)
        .steady_servers()
        .fifo()
        .small(|world| world.nodes(4).calls(2).crashes(1))
        .large(|world| world.nodes(5).clients(4).calls(12).crashes(2).partitions(2).pauses(2))
        .configure(|config, world| config.timeout = world.nodes * worlds::timeout(world))
        .workload(|client| call(client, 1))
        .linearizable(Register::default())
        .never_deployed("a restarted replica never rejoins the chain")
        .deployable()
}

pub(super) fn atomic(scenario: &Scenario<Replica>) -> Scenario<Replica> {
    scenario
        .clone()
        .gives(&["linearizable"], Register::default(), |op, ret| Some((*op, ret.copied())))
        .costs("Read", (0, 0), "local, unless a write is in flight")
        .costs("Write", (6, 6), "along the chain, and back to the head, which answers")
}

/// A chain of five replicas with every fault together. The small world has two replicas.
pub(super) fn all_faults(name: &'static str, is_apportioned: bool) -> Scenario<Replica> {
    base(is_apportioned)
        .named(name)
        .about("The register stays linearizable while all replicas but one crash.")
        .small(|world| world.nodes(3).calls(1).torn(1).power_losses(1).cancels(1))
        .large(|world| world.nodes(6).crashes(4).torn(2).power_losses(2).duplicates(4).cancels(2))
        .large(|world| world.partition_kinds(PartitionKind::ALL))
        .property(accepts_calls(is_apportioned))
}

pub fn scenarios() -> Vec<Scenario<Replica>> {
    let chain = base(false)
        .named("chain/fail-stop")
        .about("Any replica may crash, and the chain is repaired around it.")
        .in_the_end(ARRIVES, writes_have_arrived)
        .property(accepts_calls(false))
        .covers([RESENDS.name]);
    let cut = base(false)
        .named("chain/partitioned")
        .about("During a partition writes wait, and reads at the tail stay linearizable.")
        .small(|world| worlds::timed(world).crashes(0).partitions(1))
        .large(|world| world.delay(0..=1).crashes(0))
        .covers([COMMITS.name]);
    vec![
        atomic(&chain),
        chain
            .breaks(Bug::DirtyRead, "linearizable")
            .about("A replica serves a value that has not reached the tail.")
            .shows_bug(
                "Well-known mistake",
                "A read upstream of the tail sees an uncommitted write.",
            ),
        chain
            .breaks(Bug::NoResend, ARRIVES)
            .may_block()
            .about("A middle replica crashes, and a write that it held is never resent.")
            .shows_bug("Well-known mistake", "Writes in flight are not resent after a failure."),
        cut.clone(),
        cut.breaks(Bug::SelfConfigured, "linearizable")
            .about("A replica removes a silent successor by itself, so the chain has two tails.")
            .shows_bug(
                "Well-known mistake",
                "Without an external configuration master, a partition splits the chain.",
            ),
        chain
            .breaks(RepairBug::FixedTail, ACCEPTS)
            .about("The tail crashes, and its predecessor does not take over the reads."),
        all_faults("chain/all-faults", false)
            .in_the_end(ARRIVES, writes_have_arrived)
            .unaffected(["ring"], "a ring keeps the links between neighbours in the chain"),
    ]
}
