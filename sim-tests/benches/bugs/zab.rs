//! Zab, the atomic broadcast of ZooKeeper, on three servers and with whole logs in messages.
//!
//! A server that leads a new epoch learns the newest history of a quorum (discovery), copies it to
//! the quorum (synchronization), and then takes one write at a time (broadcast). With three
//! servers, a quorum is the leader and one follower. Any server may start an epoch, so there is no
//! election.
//!
//! The bugs are those of apache/zookeeper#2028 (ZOOKEEPER-4643) and tarantool/tarantool#12278.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, InFlight, any};

const KEPT: &str = "a leader has what was committed, and nothing that failed";

/// A server has synchronized a quorum. The value is its epoch.
const LEADS: Marker<u8> = Marker::new("leads");
/// A leader commits a write. The value is `EPOCHS` times the written value, plus the epoch.
const COMMITS: Marker<u32> = Marker::new("commits");
/// A leader tells a client that the write of this value has failed.
const ROLLS_BACK: Marker<u32> = Marker::new("rolls back");

/// The number of different epochs.
const EPOCHS: u32 = 256;

const LEAD_TIMEOUT: RangeInclusive<u32> = 20..=60;
const WRITE_TIMEOUT: u32 = 10;

#[derive(Debug, PartialEq)]
enum Bug {
    /// A follower saves the new epoch before the new history (ZooKeeper).
    EpochFirst,
    /// A leader rolls back a write after a timeout, and a later leader commits it (Tarantool).
    RollsBack,
}

type Log = Vec<u32>;

#[derive(Clone, Debug)]
struct Config {
    /// No server starts a higher epoch.
    last_epoch: u8,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Disk {
    /// The highest epoch that this server has started or acknowledged.
    accepted_epoch: u8,
    /// The epoch whose leader has written `log`.
    current_epoch: u8,
    log: Log,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Msg {
    NewEpoch { epoch: u8 },
    AckEpoch { epoch: u8, current_epoch: u8, log: Log },
    History { epoch: u8, log: Log },
    Ack { epoch: u8, length: usize },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Timer {
    /// The server starts the next epoch.
    Lead,
    /// No follower has acknowledged the pending write.
    Write,
}

/// The volatile state of a server, which is its phase.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Server {
    Follows,
    Discovers,
    Syncs,
    Leads { pending: Option<CallId> },
}

impl Protocol for Server {
    types!(Config = Config, Msg = Msg, Timer = Timer, Disk = Disk, Op = u32);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.sync();
        ctx.arm(Timer::Lead, LEAD_TIMEOUT);
        Server::Follows
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Recv(from, msg) => self.receive(from, msg, ctx),
            Call(call, value) => self.write(call, value, ctx),
            Fired(Timer::Lead) => self.start_epoch(ctx),
            Fired(Timer::Write) if ctx.has(Bug::RollsBack) => self.roll_back(ctx),
            Fired(Timer::Write) => self.turn_to(Server::Follows, ctx),
            Cancel(_) => {}
        }
    }
}

impl Server {
    fn receive(&mut self, from: NodeId, msg: Msg, ctx: &mut Context<Self>) {
        let own = ctx.disk().clone();
        match msg {
            Msg::NewEpoch { epoch } if epoch > own.accepted_epoch => {
                self.turn_to(Server::Follows, ctx);
                store(ctx, |disk| disk.accepted_epoch = epoch);
                let Disk { current_epoch, log, .. } = own;
                ctx.send(from, Msg::AckEpoch { epoch, current_epoch, log });
                ctx.arm(Timer::Lead, LEAD_TIMEOUT);
            }
            Msg::AckEpoch { epoch, current_epoch, log }
                if epoch == own.accepted_epoch && *self == Server::Discovers =>
            {
                let is_newer = (current_epoch, log.len()) > (own.current_epoch, own.log.len());
                let log = if is_newer { log } else { own.log };
                store_history(epoch, &log, ctx);
                *self = Server::Syncs;
                ctx.broadcast(ctx.others(), Msg::History { epoch, log });
            }
            Msg::History { epoch, log }
                if epoch == own.accepted_epoch
                    && (own.current_epoch < epoch || log.len() > own.log.len()) =>
            {
                self.turn_to(Server::Follows, ctx);
                if ctx.has(Bug::EpochFirst) {
                    store(ctx, |disk| disk.current_epoch = epoch);
                }
                store_history(epoch, &log, ctx);
                ctx.send(from, Msg::Ack { epoch, length: log.len() });
            }
            Msg::Ack { epoch, length }
                if epoch == own.accepted_epoch && length == own.log.len() =>
            {
                self.acknowledged(ctx);
            }
            _ => {}
        }
    }

    fn start_epoch(&mut self, ctx: &mut Context<Self>) {
        if ctx.disk().accepted_epoch >= ctx.config.last_epoch {
            return;
        }
        let epoch = ctx.disk().accepted_epoch + 1;
        self.turn_to(Server::Discovers, ctx);
        store(ctx, |disk| disk.accepted_epoch = epoch);
        ctx.broadcast(ctx.others(), Msg::NewEpoch { epoch });
        ctx.arm(Timer::Lead, LEAD_TIMEOUT);
    }

    fn write(&mut self, call: CallId, value: u32, ctx: &mut Context<Self>) {
        if *self != (Server::Leads { pending: None }) {
            return ctx.fail(call);
        }
        *self = Server::Leads { pending: Some(call) };
        store(ctx, |disk| disk.log.push(value));
        let Disk { accepted_epoch: epoch, log, .. } = ctx.disk().clone();
        ctx.broadcast(ctx.others(), Msg::History { epoch, log });
        ctx.arm(Timer::Write, WRITE_TIMEOUT);
    }

    /// A follower has this server's whole log, so a quorum has it.
    fn acknowledged(&mut self, ctx: &mut Context<Self>) {
        let epoch = ctx.disk().accepted_epoch;
        match *self {
            Server::Syncs => {
                *self = Server::Leads { pending: None };
                ctx.mark(LEADS, epoch);
            }
            Server::Leads { pending: Some(call) } => {
                *self = Server::Leads { pending: None };
                ctx.disarm(Timer::Write);
                ctx.mark(COMMITS, pending_value(ctx) * EPOCHS + u32::from(epoch));
                ctx.reply(call, ());
            }
            _ => {}
        }
    }

    fn roll_back(&mut self, ctx: &mut Context<Self>) {
        let Server::Leads { pending: Some(call) } = std::mem::replace(self, Server::Follows) else {
            return;
        };
        let value = pending_value(ctx);
        store(ctx, |disk| _ = disk.log.pop());
        ctx.mark(ROLLS_BACK, value);
        ctx.fail(call);
    }

    /// Enters a phase. The outcome of a pending write is then unknown.
    fn turn_to(&mut self, phase: Server, ctx: &mut Context<Self>) {
        if let Server::Leads { pending: Some(call) } = std::mem::replace(self, phase) {
            ctx.disarm(Timer::Write);
            ctx.give_up(call);
        }
    }
}

fn pending_value(ctx: &Context<Server>) -> u32 {
    *ctx.disk().log.last().expect("a pending write is the last of its leader's log")
}

/// Changes the disk durably.
fn store(ctx: &mut Context<Server>, change: impl FnOnce(&mut Disk)) {
    let mut disk = ctx.disk().clone();
    change(&mut disk);
    ctx.save(disk);
    ctx.sync();
}

/// Saves a history and its epoch atomically.
fn store_history(epoch: u8, log: &Log, ctx: &mut Context<Server>) {
    store(ctx, |disk| {
        disk.current_epoch = epoch;
        disk.log.clone_from(log);
    });
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Commit {
    epoch: u32,
    value: u32,
}

/// The monitor's state: what the clients have been told about their writes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Outcomes {
    committed: BTreeSet<Commit>,
    failed: BTreeSet<u32>,
}

impl Outcomes {
    /// Observes a mark of the server that has `log`, which is `None` if the server has crashed.
    fn observe(&mut self, mark: &Mark, log: Option<&Log>) -> Result<(), String> {
        if let Some(commit) = mark.of(COMMITS) {
            self.committed.insert(Commit { epoch: commit % EPOCHS, value: commit / EPOCHS });
        }
        self.failed.extend(mark.of(ROLLS_BACK));
        let (Some(epoch), Some(log)) = (mark.of(LEADS), log) else { return Ok(()) };
        if self.failed.iter().any(|value| log.contains(value)) {
            return Err("it has a write that failed".into());
        }
        let mut earlier = self.committed.iter().filter(|commit| commit.epoch < epoch.into());
        if earlier.any(|commit| !log.contains(&commit.value)) {
            return Err("it lacks a write".into());
        }
        Ok(())
    }
}

/// The correct protocol and its two broken variants.
pub fn scenarios() -> Vec<AnyScenario> {
    let right = Scenario::<Server>::with_config(Config { last_epoch: 3 })
        .named("zab/right")
        .clients(1)
        .crashes(1)
        .torn(1)
        .power_losses(1)
        .partitions(1)
        .losses(1)
        .in_flight(InFlight::Dropped)
        .configure(|config, params| {
            if params.calls > 1 {
                config.last_epoch = 30;
            }
        })
        .workload(|client| (client.next_node(), client.unique()))
        .covers([COMMITS.name])
        .monitor_nodes(KEPT, Outcomes::default(), |outcomes, event, node| match event {
            Event::Marked(_, mark) => outcomes.observe(mark, node.map(|node| &node.disk().log)),
            _ => Ok(()),
        });
    any([right.breaks(Bug::EpochFirst, KEPT), right.breaks(Bug::RollsBack, KEPT), right])
}
