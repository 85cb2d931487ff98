//! The ABD algorithm: an atomic (linearizable) register, replicated with majority quorums.
//!
//! The single-writer version is from <cite>Attiya, Bar-Noy and Dolev, Sharing memory robustly in
//! message-passing systems (JACM 1995)</cite>, <https://doi.org/10.1145/200836.200869>, and the
//! multi-writer version from Lynch and Shvartsman, Robust emulation of shared memory using dynamic
//! quorum-acknowledged broadcasts (FTCS 1997),
//! <http://groups.csail.mit.edu/tds/papers/Lynch/FTCS97.pdf>. Every node is a replica, and stores
//! the value with the highest timestamp that it has seen. A node also coordinates its own calls in
//! two phases, each of which waits for a majority: it *queries* the highest timestamp, and then
//! *records* a value. A write records its own value with a higher timestamp. A read writes back the
//! value that it found, so that no later read finds an older one. A single writer knows its last
//! timestamp, and skips the query.
//!
//! Guarantees: histories are linearizable over asynchronous links that lose, duplicate and reorder
//! messages. They stay linearizable under crashes, torn steps and lost disk writes, because a
//! replica persists a value before it acknowledges it. Calls return if a majority is up and there
//! are more retransmissions than lost messages.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.
//!
//! A timestamp consists of a sequence number and the writing process. The node's id would not break
//! all ties, because two processes may write through one node concurrently. It takes two reads to
//! observe writes with equal timestamps, so only the large configuration can show them. The small
//! configuration shows that two writers do choose the same sequence number.
//!
//! A deployed node may use a process again after an unknown outcome: it persists its own record
//! before it sends any, so its next write has a higher number. Writes fail after number 2³² - 1.

mod words;
pub mod yardstick;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use models_parts::{is_majority, recovery, worlds};
use models_parts::{settings, switches};
use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::scenario::InFlight;
use seedbed::{Shown, show};

pub type Data = u32;
pub type Op = register::Op<Data>;
pub type Ret = register::Ret<Data>;

/// The bugs that a scenario can inject.
#[derive(Debug, PartialEq)]
pub enum Bug {
    NoWriteBack,
    Volatile,
    /// After a timeout, the replicas that have answered count as a quorum.
    Hasty,
    WaitsForAll,
}

const WRITES_BACK: Marker<Data> = Marker::new("a read writes back");
const COMES_BACK: Marker<Data> = Marker::new("comes back with a value");
const SAME_NUMBER: Marker<u32> = Marker::new("two writers take one number");

settings! {
    #[derive(Clone)]
    pub struct Config {
        /// The maximum number of retransmissions in a phase. `None` retransmits until a quorum
        /// answers.
        pub resends: Option<u32>,
        /// The retransmission timeout.
        pub wait: u32,
        /// Whether a single writer makes all writes, one at a time, and skips the query phase.
        pub single_writer: bool,
    }
    switches { writes_back = false => NoWriteBack, durable = false => Volatile }
}

/// A timestamp. It orders writes by number, and then by process.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[doc(alias = "timestamp")]
pub struct Stamp {
    /// One more than the highest number that the writer found.
    pub number: u32,
    /// The writing process, numbered from 1. The initial value has writer 0.
    pub writer: u32,
}

/// A value with its timestamp.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Stamped {
    pub stamp: Stamp,
    pub data: Data,
}

/// The messages. The call and the kind of message identify a phase, so an answer never counts for
/// another phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    Query(CallId),
    Holds(CallId, Stamped),
    Record(CallId, Stamped),
    Recorded(CallId),
}

/// The only timer of a call: it retransmits the current phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Resend(pub CallId);

/// The purpose of a phase.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Goal {
    /// Find the highest timestamp.
    Query { op: Op, highest: Stamped },
    /// Store a value at a majority, and then complete the call.
    Record { ret: Ret, stamped: Stamped },
}

/// The current phase of a call.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Phase {
    goal: Goal,
    /// The nodes that have answered, including the coordinator.
    heard: BTreeSet<NodeId>,
    /// The number of retransmissions that are left, if there is a limit.
    resends: Option<u32>,
}

/// A node: a replica, and the calls that it coordinates.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Abd {
    replica: Stamped,
    calls: BTreeMap<CallId, Phase>,
}

impl Protocol for Abd {
    types!(Config = Config, Msg = Msg, Timer = Resend, Disk = Stamped, Op = Op, Ret = Ret);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        let replica = *ctx.disk();
        if replica != Stamped::default() {
            ctx.mark(COMES_BACK, replica.data);
        }
        Abd { replica, calls: BTreeMap::new() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Op::Write(data)) if ctx.config.single_writer => {
                self.write(call, data, self.replica.stamp, ctx);
            }
            Call(call, op) => {
                let highest = self.replica;
                self.begin(call, Goal::Query { op, highest }, ctx);
            }
            Recv(from, Msg::Query(call)) => ctx.send(from, Msg::Holds(call, self.replica)),
            Recv(from, Msg::Record(call, stamped)) if ctx.has(recovery::Bug::SaveAfterSend) => {
                ctx.send(from, Msg::Recorded(call));
                self.hold(stamped, ctx);
            }
            Recv(from, Msg::Record(call, stamped)) => {
                self.hold(stamped, ctx);
                ctx.send(from, Msg::Recorded(call));
            }
            Recv(from, Msg::Holds(call, held)) => {
                if let Some(Phase { goal: Goal::Query { highest, .. }, heard, .. }) =
                    self.calls.get_mut(&call)
                {
                    *highest = held.max(*highest);
                    heard.insert(from);
                    self.finish(call, ctx);
                }
            }
            Recv(from, Msg::Recorded(call)) => {
                if let Some(Phase { goal: Goal::Record { .. }, heard, .. }) =
                    self.calls.get_mut(&call)
                {
                    heard.insert(from);
                    self.finish(call, ctx);
                }
            }
            Fired(Resend(call)) if ctx.has(Bug::Hasty) => self.end_phase(call, ctx),
            Fired(Resend(call)) => {
                if let Some(phase) = self.calls.get_mut(&call) {
                    phase.resends = phase.resends.map(|left| left - 1);
                    ctx.mark("sends again", call.number.into());
                    self.ask(call, ctx);
                }
            }
            Cancel(call) => {
                self.calls.remove(&call);
                ctx.disarm(Resend(call));
            }
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("replica")
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        words::message(msg)
    }

    fn show_timer(Resend(call): &Resend) -> Shown {
        show!("retransmission timer" { call })
    }

    fn show_disk(disk: &Self::Disk) -> Shown {
        words::disk(disk)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Abd {
    /// Starts a phase of a call. This node's own answer needs no message.
    fn begin(&mut self, call: CallId, goal: Goal, ctx: &mut Context<Self>) {
        if let Goal::Record { stamped, .. } = goal {
            self.hold(stamped, ctx);
        }
        let heard = BTreeSet::from([ctx.me]);
        self.calls.insert(call, Phase { goal, heard, resends: ctx.config.resends });
        self.ask(call, ctx);
        self.finish(call, ctx);
    }

    /// Sends a phase's message to the nodes that have not answered.
    fn ask(&self, call: CallId, ctx: &mut Context<Self>) {
        let phase = &self.calls[&call];
        let msg = match phase.goal {
            Goal::Query { .. } => Msg::Query(call),
            Goal::Record { stamped, .. } => Msg::Record(call, stamped),
        };
        ctx.broadcast(ctx.nodes().filter(|node| !phase.heard.contains(node)), msg);
        if phase.resends != Some(0) {
            ctx.arm(Resend(call), ctx.config.wait);
        }
    }

    /// Starts the next phase, or completes the call, once a majority has answered.
    fn finish(&mut self, call: CallId, ctx: &mut Context<Self>) {
        let (heard, all) = (self.calls[&call].heard.len(), ctx.nodes().len());
        if heard == all || is_majority(heard, all) && !ctx.has(Bug::WaitsForAll) {
            self.end_phase(call, ctx);
        }
    }

    fn end_phase(&mut self, call: CallId, ctx: &mut Context<Self>) {
        let Some(phase) = self.calls.remove(&call) else { return };
        if phase.resends != Some(0) {
            ctx.disarm(Resend(call));
        }
        match phase.goal {
            Goal::Record { ret, .. } => ctx.reply(call, ret),
            Goal::Query { op: Op::Write(data), highest } => {
                self.write(call, data, highest.stamp, ctx);
            }
            Goal::Query { op: Op::Read, highest } if !ctx.has(Bug::NoWriteBack) => {
                if highest > self.replica {
                    ctx.mark(WRITES_BACK, highest.data);
                }
                let ret = Ret::Value(highest.data);
                self.begin(call, Goal::Record { ret, stamped: highest }, ctx);
            }
            Goal::Query { op: Op::Read, highest } => ctx.reply(call, Ret::Value(highest.data)),
        }
    }

    /// Records a write with the next timestamp.
    fn write(&mut self, call: CallId, data: Data, last: Stamp, ctx: &mut Context<Self>) {
        let ProcessId(writer) = call.process;
        let Some(number) = last.number.checked_add(1) else { return ctx.fail(call) };
        let stamp = Stamp { number, writer: u32::from(writer) + 1 };
        let stamped = Stamped { stamp, data };
        self.begin(call, Goal::Record { ret: Ret::Done, stamped }, ctx);
    }

    /// Stores and saves a value if it is newer.
    fn hold(&mut self, stamped: Stamped, ctx: &mut Context<Self>) {
        let (old, new) = (self.replica.stamp, stamped.stamp);
        if old.number == new.number && old.writer != new.writer {
            ctx.mark(SAME_NUMBER, new.number);
        }
        if new > old {
            self.replica = stamped;
            if !ctx.has(Bug::Volatile) {
                recovery::persist(ctx, stamped);
            }
        }
    }
}

/// The small worlds without crashes are those of the classical counterexample, with one write and
/// two reads. With crashes there is only one read. With three replicas, a crash is more likely to
/// affect one whose answer was counted.
pub fn scenarios() -> Vec<Scenario<Abd>> {
    let single_writer = single_writer();
    let crashes = single_writer
        .variant("crashes")
        .about("A replica that crashes, even within a step, recovers every value it acknowledged.")
        .small(|world| world.calls(1).crashes(1).torn(1).power_losses(1))
        .large(|world| world.nodes(3))
        .covers([COMES_BACK.name, WRITES_BACK.name]);
    let lossy = single_writer
        .variant("lossy")
        .about("A partition drops messages: each phase is retransmitted until a majority answers.")
        .small(|world| worlds::cut(world).calls(1).pause(2))
        .large(worlds::rough)
        .configure(|config, world| config.wait = worlds::timeout(world))
        .covers(["sends again"]);
    let paused = lossy
        .variant("paused")
        .about("A coordinator pauses during a phase, and still waits for a majority.")
        .small(|world| world.partitions(0).delay(0..=1).pauses(1).pause(4));
    let lasting =
        worlds::lasting(lossy.variant("lasting"), |reached, all| is_majority(reached.len(), all))
            .about(
                "Under a permanent partition, the majority makes progress and the minority blocks.",
            );
    vec![
        single_writer
            .clone()
            .gives(&["linearizable"], Register::default(), |op, ret| Some((*op, ret.copied())))
            .costs("Read", (16, 4), "2 round trips to all replicas (Attiya, Bar-Noy and Dolev)")
            .costs("Write", (8, 2), "1 round trip to all replicas"),
        single_writer
            .variant("multi-writer")
            .about("Each writer queries a majority for the highest timestamp, and increments it.")
            .with(|config| config.single_writer = false)
            .covers([SAME_NUMBER.name, WRITES_BACK.name]),
        single_writer
            .breaks(Bug::NoWriteBack, "linearizable")
            .about("Without write-back, a read returns a new value and a later read an old one."),
        crashes.clone(),
        crashes
            .breaks(Bug::Volatile, "linearizable")
            .about("Replicas persist nothing, so a crash loses an acknowledged write."),
        lossy.clone(),
        lossy
            .breaks(Bug::Hasty, "linearizable")
            .about("After a timeout, a partitioned node completes its call without a majority."),
        paused.clone(),
        paused
            .breaks(Bug::Hasty, "linearizable")
            .named("abd/hasty-paused")
            .about("After a pause, the timeout fires first and the phase ends without a majority."),
        lasting.clone(),
        lasting
            .breaks(Bug::WaitsForAll, worlds::SERVED)
            .about("A phase waits for all replicas, so one partitioned node blocks the others."),
        all_faults(&lossy),
        single_replica(),
        lossy
            .variant("delayed")
            .about("Delays vary and a partition drops messages; each phase awaits a majority.")
            .delay(0..=1),
    ]
}

/// Several writers in the world of `lossy`, whose partitions drop messages.
fn all_faults(lossy: &Scenario<Abd>) -> Scenario<Abd> {
    lossy
        .variant("all-faults")
        .about("Several writers share five replicas under all faults together.")
        .with(|config| config.single_writer = false)
        .small(|world| world.nodes(2).calls(3).partitions(0))
        .large(|world| world.calls(4))
        .covers([SAME_NUMBER.name])
}

/// One replica, which no other one can stand in for when it loses a value.
fn single_replica() -> Scenario<Abd> {
    single_writer()
        .variant("single-replica")
        .about("One replica is a majority by itself, and returns only values that are durable.")
        .small(|world| world.nodes(1).crashes(2).torn(1).power_losses(1))
        .large(|world| world.nodes(1).losses(0).duplicates(0).partitions(0).pauses(0).cancels(0))
        .covers([COMES_BACK.name])
}

/// Client 0 writes at node 0, and makes half as many calls as the other clients, which read at each
/// node in turn. With multiple writers, the other clients alternate between writes and reads.
fn single_writer() -> Scenario<Abd> {
    Scenario::<Abd>::with_config(Config {
        resends: Some(0),
        wait: 4,
        single_writer: true,
        ..Config::correct()
    })
    .named("abd/single-writer")
    .about("A single writer timestamps its writes, and each read writes its value back.")
    .calls(2)
    .large(|world| world.nodes(5).clients(4).calls(6).losses(3).duplicates(3).partitions(2))
    .large(|world| world.crashes(3).torn(2).power_losses(2).pauses(1).cancels(1))
    .workload(|client| {
        let write = Op::Write(client.unique());
        let half = client.params.calls.div_ceil(2);
        let writes = !client.config.single_writer && client.number.is_multiple_of(2);
        match client.id {
            0 => (u32::from(client.number) < half).then_some((NodeId(0), write)),
            _ if writes => Some((client.next_node(), write)),
            _ => Some((client.next_node(), Op::Read)),
        }
    })
    .linearizable(Register::default())
    .covers([WRITES_BACK.name])
    .configure(|config, world| {
        // With three replicas, a majority tolerates one lost message without retransmission,
        // and one crash. While no majority is up, or a partition drops messages, every message may
        // be lost.
        let (losses, crashes) = (world.faults.losses, world.faults.crashes);
        let keeps_majority = 2 * crashes < world.nodes && world.in_flight == InFlight::Held;
        config.resends = keeps_majority.then_some((losses + crashes).saturating_sub(1));
    })
    .adapt(|scenario| {
        // If each client makes only one call, the readers stay at their nodes. Writers are not
        // symmetric, because their ids order the timestamps.
        let stay = scenario.config.single_writer && scenario.params.calls == 1;
        if stay { scenario.alike(1..) } else { scenario }
    })
    .when_deployed(|scenario| {
        scenario
            .needs("`resends = None`", |config, _| config.resends.is_none())
            .needs("`single_writer = false`, since any node may write", |it, _| !it.single_writer)
    })
    .reuses_call_ids()
    .deployable()
}
