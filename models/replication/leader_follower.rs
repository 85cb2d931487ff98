//! Leader-follower replication: a leader orders the writes that followers forward, and followers
//! serve reads locally.
//!
//! This is the architecture of <cite>Hunt, Konar, Junqueira and Reed, ZooKeeper: Wait-free
//! Coordination for Internet-scale Systems (USENIX ATC 2010)</cite>,
//! <https://www.usenix.org/legacy/event/atc10/tech/full_papers/Hunt.pdf>, with node 0 as a fixed
//! leader. A follower retransmits a write until the write appears in its own copy of the log. The
//! leader appends each call once, persists its log, and sends the entry to all followers. Writes
//! enter at any follower, or at a single one, the *gate*, to which the others forward them.
//!
//! Guarantees: of any two logs one is a prefix of the other, and no write is logged twice. Each
//! response carries the length of the log. A client that passes this length with its next read gets
//! sequential consistency at any follower, and so reads its own writes.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

use serde::{Deserialize, Serialize};

use models_memory::variables::{self, Data, Var};
use models_parts::{recovery, worlds};
use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::scenario::{Links, Node};
use seedbed::{Shown, holds, show};

use super::words;

const LEADER: NodeId = NodeId(0);

#[derive(Debug, PartialEq)]
pub enum Bug {
    AppliesAgain,
    ReadsAtOnce,
    TakesGaps,
    Unsynced,
}

#[derive(Clone, Debug, Default)]
pub struct Config {
    pub gate: Option<NodeId>,
    /// The retransmission timeout of a follower.
    pub timeout: u32,
}

pub type Entry = (CallId, Var, Data);

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Msg {
    Forward(Entry),
    /// Requests the log from this position on.
    Fetch(usize),
    Entries(usize, Vec<Entry>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    Write(Var, Data),
    /// Reads a variable, once the follower's log has at least this length.
    Read(Var, usize),
}

/// A response: the value, and the length of the log.
pub type Ret = (Data, usize);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Member {
    log: Vec<Entry>,
    open: Vec<(CallId, Op)>,
}

const COMES_AGAIN: Marker<ProcessId> = Marker::new("a write comes again");
const LAGS: Marker<NodeId> = Marker::new("a read waits for its follower");
const RELAYS: Marker<NodeId> = Marker::new("the gate relays a write");
const RESTARTS: Marker<NodeId> = Marker::new("the leader restarts with its log");

impl Protocol for Member {
    types!(Config = Config, Msg = Msg, Disk = Vec<Entry>, Op = Op, Ret = Ret);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        if !ctx.disk().is_empty() {
            ctx.mark(RESTARTS, ctx.me);
        }
        Member { log: ctx.disk().clone(), open: Vec::new() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let (was_idle, length) = (self.open.is_empty(), self.log.len());
        match input {
            Call(call, op) => {
                self.open.push((call, op));
                forward(call, op, ctx);
            }
            Recv(from, Msg::Forward(entry)) if ctx.me != LEADER => {
                ctx.mark(RELAYS, from);
                ctx.send(LEADER, Msg::Forward(entry));
            }
            Recv(_, Msg::Forward(entry))
                if self.log.contains(&entry) && !ctx.has(Bug::AppliesAgain) =>
            {
                ctx.mark(COMES_AGAIN, entry.0.process);
            }
            Recv(_, Msg::Forward(entry)) => {
                self.log.push(entry);
                ctx.save(self.log.clone());
                if !ctx.has(Bug::Unsynced) {
                    ctx.sync();
                }
                ctx.broadcast(ctx.others(), Msg::Entries(length, vec![entry]));
            }
            Recv(from, Msg::Fetch(first)) if first < length => {
                ctx.send(from, Msg::Entries(first, self.log[first..].to_vec()));
            }
            Recv(_, Msg::Entries(first, entries)) if first <= length || ctx.has(Bug::TakesGaps) => {
                self.log.extend(entries.into_iter().skip(length.saturating_sub(first)));
            }
            Recv(_, Msg::Entries(..)) => ctx.send(LEADER, Msg::Fetch(length)),
            Fired(()) => {
                self.open.iter().for_each(|(call, op)| forward(*call, *op, ctx));
                ctx.send(LEADER, Msg::Fetch(length));
                ctx.arm((), ctx.config.timeout);
            }
            Cancel(call) => self.open.retain(|(open, _)| *open != call),
            Recv(_, Msg::Fetch(_)) => {}
        }
        self.open.retain(|(call, op)| !answers(&self.log, *call, *op, ctx));
        match (was_idle, self.open.is_empty()) {
            (true, false) => ctx.arm((), ctx.config.timeout),
            (false, true) => ctx.disarm(()),
            _ => {}
        }
    }

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(if node == LEADER { "leader" } else { "follower" })
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Forward(entry) => show!(Forward { entry: show_entry(entry) }),
            Msg::Fetch(before) => show!(Fetch { first_index: before + 1 }),
            Msg::Entries(before, entries) => {
                let entries = Vec::from_iter(entries.iter().map(show_entry));
                show!(Append { first_index: before + 1, entries })
            }
        }
    }

    fn show_timer((): &()) -> Shown {
        show!("retransmission timer")
    }

    fn show_op(op: &Op) -> Shown {
        match op {
            Op::Write(key, value) => show!(Write { key, value }),
            Op::Read(key, last_seen_index) => show!(Read { key, last_seen_index }),
        }
    }

    fn show_ret((value, last_index): &Ret) -> Shown {
        show!(Reply { value, last_index })
    }

    fn show_disk(log: &Vec<Entry>) -> Shown {
        show!(Disk { log: show_log(log) })
    }

    fn show_state(state: &Self) -> Shown {
        let open = state.open.iter().map(|(call, op)| Self::show_op(op).field("call", call));
        show!(Server { log: show_log(&state.log), open_calls: Vec::from_iter(open) })
    }
}

fn show_entry((call, key, value): &Entry) -> Shown {
    show!(Write { key, value, call })
}

fn show_log(log: &[Entry]) -> Shown {
    words::log(log.iter().map(show_entry))
}

fn forward(call: CallId, op: Op, ctx: &mut Context<Member>) {
    if let Op::Write(var, data) = op {
        let gate = ctx.config.gate.filter(|gate| *gate != ctx.me);
        ctx.send(gate.unwrap_or(LEADER), Msg::Forward((call, var, data)));
    }
}

/// Answers a call, if the log is long enough for it.
fn answers(log: &[Entry], call: CallId, op: Op, ctx: &mut Context<Member>) -> bool {
    let data = match op {
        Op::Write(..) => log.iter().find(|entry| entry.0 == call).map(|entry| entry.2),
        Op::Read(_, least) if least > log.len() && !ctx.has(Bug::ReadsAtOnce) => {
            ctx.mark(LAGS, ctx.me);
            None
        }
        Op::Read(var, _) => Some(log.iter().rfind(|it| it.1 == var).map_or(0, |entry| entry.2)),
    };
    data.inspect(|data| ctx.reply(call, (*data, log.len()))).is_some()
}

fn as_access(op: &Op, ret: Option<&Ret>) -> Option<variables::Called> {
    match *op {
        Op::Write(var, data) => Some(variables::write(var, data, ret.is_some())),
        Op::Read(var, _) => Some(variables::read(var, Some(ret?.0))),
    }
}

const PREFIXES: &str = "logs are prefixes";
const ONCE: &str = "each write once";
const OWN: &str = "read-your-writes";

fn logs_are_prefixes(one: &Node<'_, Member>, other: &Node<'_, Member>) -> bool {
    (1..).zip(one.log.iter().zip(&other.log)).all(|(index, (first, second))| {
        holds!(
            first == second,
            "{} has {} at index {index}, but {} has {}",
            one.id,
            show_entry(first),
            other.id,
            show_entry(second)
        )
    })
}

/// Each client goes from follower to follower. First it writes and reads the same variable.
fn any_follower() -> Scenario<Member> {
    Scenario::<Member>::new()
        .named("leader-follower/any-follower")
        .about("Writes enter at any follower, and a client reads its own writes at any other.")
        .servers(1)
        .fifo()
        .small(|world| worlds::cut(world).calls(2).pause(1))
        .large(|world| worlds::crashing(worlds::rough(world)).nodes(4).clients(3).calls(10))
        .configure(|config, world| config.timeout = worlds::timeout(world))
        .workload(|client| {
            let seen =
                if let Some((_, Outcome::Ok((_, length)))) = client.last { *length } else { 0 };
            let (writes, var) = variables::mixed(client.id, client.number);
            let var = if client.number < 2 { 0 } else { var };
            (
                client.next_node(),
                if writes { Op::Write(var, client.unique()) } else { Op::Read(var, seen) },
            )
        })
        .each_pair(PREFIXES, logs_are_prefixes)
        .each_node(ONCE, |node| {
            let is_new = node.log.split_last().is_none_or(|(last, rest)| !rest.contains(last));
            holds!(is_new, "{} has the log {:?}", node.id, show_log(&node.log))
        })
        .consistent_as(OWN, Kv, as_access)
        .consistent_as("sequential", Kv, as_access)
        .covers([COMES_AGAIN.name, LAGS.name])
        .deployable()
}

pub fn scenarios() -> Vec<Scenario<Member>> {
    let any = any_follower();
    let crashes = any
        .variant("crashes")
        .about("The leader restarts with its log, and a follower fetches it again.")
        .small(|world| world.partitions(0).crashes(1).power_losses(1))
        .covers([RESTARTS.name]);
    let twice = crashes
        .variant("crashes-twice")
        .about("The leader crashes before a sync, restarts, and then loses power.")
        .small(|world| world.crashes(2).torn(1));
    vec![
        any.clone()
            .gives(&["sequential"], Kv, as_access)
            .costs("Read", (0, 0), "local, once the follower has caught up")
            .costs("Write", (4, 2), "1 round trip, and 1 message for each follower"),
        any.breaks(Bug::AppliesAgain, ONCE).about("A retransmitted write is applied twice."),
        any.breaks(Bug::ReadsAtOnce, OWN)
            .about("A client reads at a follower that lacks the client's own write."),
        any.breaks(Bug::ReadsAtOnce, "sequential")
            .named("leader-follower/no-order")
            .about("Reads don't wait for the follower to catch up: no sequential consistency."),
        any.breaks(Bug::TakesGaps, PREFIXES)
            .about("After a partition, a follower appends the next entry and leaves a gap."),
        any.variant("one-gate")
            .about("All writes are forwarded through one follower.")
            .with(|config| config.gate = Some(NodeId(1)))
            .covers([RELAYS.name, COMES_AGAIN.name]),
        crashes.clone(),
        crashes
            .breaks(Bug::Unsynced, PREFIXES)
            .about("The leader replicates an unsynced entry, and loses it in a crash.")
            .may_block(),
        twice.clone(),
        twice
            .breaks(recovery::Bug::NoSyncAtBoot, PREFIXES)
            .about("The restarted leader sends an entry that is only in its page cache.")
            .may_block(),
        any.variant("all-faults")
            .about("Writes pass a gate, while links also reorder and clients cancel calls.")
            .with(|config| config.gate = Some(NodeId(2)))
            .small(|world| world.links(Links::Unordered).clients(1).cancels(1))
            .large(|world| world.nodes(5).cancels(3))
            .covers([RELAYS.name]),
        worlds::without_timeouts(&any, |_| true)
            .about("Without faults, every call returns although nothing is retransmitted.")
            .links(Links::Unordered),
    ]
}
