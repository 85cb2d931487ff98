//! Leader election by a lease record in a store: the leader renews it, and a standby takes over
//! when it expires.
//!
//! Kubernetes controllers elect a leader in this way; see <cite>client-go, package
//! `leaderelection`</cite>, <https://pkg.go.dev/k8s.io/client-go/tools/leaderelection>. Node 0 is
//! the store, with one versioned record, and all other nodes are candidates. The leader rewrites
//! the record periodically. A standby polls the record, and measures on its own timer how long it
//! has been unchanged, so the clocks of two nodes are never compared. Each write is a
//! compare-and-set on the version, so only one of two candidates succeeds.
//!
//! Guarantees, if timers are exact, delays are bounded and no node pauses: there is at most one
//! leader, under any partition (`renewed`) and any clock jump (`jumps`). A real machine meets none
//! of these assumptions, so client-go's documentation does not guarantee a single leader. A
//! leader's writes need a fencing token, as in `locks/lease_lock.rs`.
//!
//! Delays are unbounded on links that hold messages back during a partition, as TCP does. The
//! response to an old write may then arrive after the partition, when another candidate is the
//! leader. A leader therefore measures its lease from its request, and treats a late response as a
//! failure (`from-request`). Links that drop such messages, or deliver them at once, don't need
//! this rule.
//!
//! Tolerates: reordering, delays, loss, partitions, crashes, cancels, skew, jumps. Only candidates
//! may crash, because the store stands for a replicated service. Once the faults have ended, some
//! candidate takes the lease (`all-faults`).

mod words;

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches, worlds};
use seedbed::prelude::*;
use seedbed::world::{Clocks, InFlight, PartitionKind};
use seedbed::{Shown, holds};

/// The node with the record.
const STORE: NodeId = NodeId(0);

/// The version of the record: the number of writes so far.
pub type Version = u32;

const LEADS: Marker<Version> = Marker::new("leads");
const STEPS_DOWN: Marker<NodeId> = Marker::new("steps down");

#[derive(Debug, PartialEq)]
pub enum Bug {
    /// A standby measures the age of the record on its wall clock instead of a timer.
    OwnClock,
    /// A leader measures its lease from the response to its write instead of the request.
    FromAnswer,
}

/// The bugs that prevent a takeover.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum TakeoverBug {
    /// A standby tries only once to replace an expired record.
    WritesOnce,
}

settings! {
    #[derive(Clone, Default)]
    pub struct Config {
        /// `RetryPeriod`: the interval at which the leader renews the record and standbys read it.
        #[doc(alias = "RetryPeriod")]
        pub retry: u32,
        /// `RenewDeadline`: how long a leader leads after its last successful write.
        #[doc(alias = "RenewDeadline")]
        pub deadline: u32,
        /// `LeaseDuration`: how long the record must be unchanged before a standby takes over.
        #[doc(alias = "LeaseDuration")]
        pub lease: u32,
        /// The number of writes that the store accepts. After the last one, no node can become or
        /// stay leader.
        pub writes: u32,
        /// Whether links are reliable but may delay messages. A candidate then waits for each
        /// response before its next request, and ignores responses to old writes.
        pub reliable: bool,
        /// How long a leader keeps working after its deadline.
        pub stop: u32,
    }
    switches { own_clock = true => OwnClock, from_answer = true => FromAnswer }
}

/// The messages. Each response of the store carries the record's current version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    Read,
    Record(Version),
    /// Compare-and-set: replaces the record if it still has this version.
    Write(Version),
    Written(Version),
    Refused(Version),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    Retry,
    /// The record has not changed for the duration of a lease.
    Old,
    /// The renew deadline has passed since the leader's last successful write.
    Deadline,
    /// The renew deadline has passed since the last write request.
    Request,
    /// The leader's work has ended.
    Stopped,
    Return(CallId),
}

/// The operation that returns, after a delay, whether a node is the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Leads;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LeaderLease {
    Store(Version),
    Candidate(Candidate),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Candidate {
    leads: bool,
    /// The version of the record that it saw last.
    seen: Option<Version>,
    /// When the candidate first saw the version `seen`, by its own clock.
    since: u32,
    /// Whether the candidate waits for an answer before it sends the next request.
    waits: bool,
    /// The version that the candidate last asked to replace. It is set only with `reliable`.
    asked: Option<Version>,
}

impl Protocol for LeaderLease {
    types!(Config = Config, Msg = Msg, Timer = Timer, Op = Leads, Ret = bool);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me == STORE {
            return LeaderLease::Store(0);
        }
        ctx.arm(Timer::Retry, ctx.config.retry);
        LeaderLease::Candidate(Candidate::default())
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match (self, input) {
            (LeaderLease::Store(version), Recv(from, Msg::Read)) => {
                ctx.send(from, Msg::Record(*version));
            }
            (LeaderLease::Store(version), Recv(from, Msg::Write(replaced))) => {
                let succeeds = replaced == *version && *version < ctx.config.writes;
                *version += u32::from(succeeds);
                let answer = if succeeds { Msg::Written } else { Msg::Refused };
                ctx.send(from, answer(*version));
            }
            (LeaderLease::Store(_), _) => {}
            (LeaderLease::Candidate(candidate), input) => candidate.step(input, ctx),
        }
    }

    fn node_role(node: NodeId, _: &Config) -> Option<&'static str> {
        Some(if node == STORE { "store" } else { "candidate" })
    }

    fn show_msg(msg: &Msg) -> Shown {
        words::message(msg)
    }

    fn show_timer(timer: &Timer) -> Shown {
        words::timer(timer)
    }

    fn show_state(state: &Self) -> Shown {
        words::state(state)
    }
}

impl Candidate {
    fn step(&mut self, input: Input<LeaderLease>, ctx: &mut Context<LeaderLease>) {
        self.waits &= !matches!(input, Recv(..));
        match input {
            Fired(Timer::Retry) => {
                ctx.arm(Timer::Retry, ctx.config.retry);
                if self.leads && !self.waits {
                    self.write(ctx);
                } else if !self.waits {
                    self.waits = ctx.config.reliable;
                    ctx.send(STORE, Msg::Read);
                }
            }
            Recv(_, Msg::Record(version)) => {
                self.observe(version, ctx);
                let is_old = ctx.has(Bug::OwnClock) && ctx.now() >= self.since + ctx.config.lease;
                if !self.leads && (version == 0 || is_old) {
                    self.write(ctx);
                }
            }
            Recv(_, Msg::Refused(version)) => self.observe(version, ctx),
            Fired(Timer::Old) => {
                // If the write is lost, no new version appears that would arm this timer again.
                if !ctx.config.reliable && !ctx.has(TakeoverBug::WritesOnce) {
                    ctx.arm(Timer::Old, ctx.config.lease);
                }
                self.write(ctx);
            }
            Recv(_, Msg::Written(version)) => match self.time_left(version, ctx) {
                Some(time) => self.lead(version, time, ctx),
                None => self.observe(version, ctx),
            },
            Fired(Timer::Deadline) if ctx.config.stop > 0 => {
                ctx.arm(Timer::Stopped, ctx.config.stop)
            }
            Fired(Timer::Deadline | Timer::Stopped) => {
                ctx.mark(STEPS_DOWN, ctx.me);
                (self.leads, self.seen) = (false, None);
            }
            Call(call, Leads) => ctx.arm(Timer::Return(call), 5),
            Fired(Timer::Return(call)) => ctx.reply(call, self.leads),
            Cancel(call) => ctx.disarm(Timer::Return(call)),
            _ => {}
        }
    }

    /// Looks at the record. A leader that finds another's version has lost the lease.
    fn observe(&mut self, version: Version, ctx: &mut Context<LeaderLease>) {
        if self.seen != Some(version) {
            if std::mem::take(&mut self.leads) {
                ctx.disarm(Timer::Deadline);
                ctx.disarm(Timer::Stopped);
            }
            self.seen = Some(version);
            if ctx.has(Bug::OwnClock) {
                self.since = ctx.now();
            } else {
                ctx.arm(Timer::Old, ctx.config.lease);
            }
        }
    }

    /// Replaces the record that it saw, to lead or to go on.
    fn write(&mut self, ctx: &mut Context<LeaderLease>) {
        let Some(version) = self.seen else { return };
        self.waits = ctx.config.reliable;
        // The answer may be that to an earlier request.
        if ctx.config.reliable && self.asked < Some(version) {
            self.asked = Some(version);
            ctx.arm(Timer::Request, ctx.config.deadline);
        }
        ctx.send(STORE, Msg::Write(version));
    }

    /// How long the candidate may lead after its write of `version` succeeded; `None` if the answer
    /// is too late.
    fn time_left(&self, version: Version, ctx: &mut Context<LeaderLease>) -> Option<u32> {
        if !ctx.config.reliable || ctx.has(Bug::FromAnswer) {
            return Some(ctx.config.deadline);
        }
        self.asked.filter(|asked| asked + 1 == version)?;
        ctx.left(&Timer::Request)
    }

    fn lead(&mut self, version: Version, time: u32, ctx: &mut Context<LeaderLease>) {
        if !self.leads {
            ctx.mark(LEADS, version);
        }
        (self.leads, self.seen) = (true, Some(version));
        ctx.disarm(Timer::Old);
        ctx.disarm(Timer::Stopped);
        ctx.arm(Timer::Deadline, time);
    }
}

const ONE_LEADER: &str = "one leader";
const STAYS: &str = "without faults, the leader keeps its lease";
const RESUMES: &str = "the lease is taken again after faults";

/// The scenarios: two candidates under any partition, and two whose clocks jump.
pub fn scenarios() -> Vec<Scenario<LeaderLease>> {
    let renewed = renewed();
    let jumps = renewed
        .variant("jumps")
        .about("A timer measures the age of the record, so clock jumps are harmless.")
        .small(|world| world.partitions(0).jump(3).jumps(1).horizon(8))
        .large(|world| world.partitions(0).jump(10).jumps(3).horizon(100))
        .covers([LEADS.name]);
    let from_request = renewed
        .variant("from-request")
        .about("A partition delays responses, and a candidate ignores those that are too late.")
        .with(|config| config.reliable = true)
        .in_flight(InFlight::Held)
        .stopwatches();
    let all_faults = all_faults(&renewed);
    vec![
        renewed.clone(),
        renewed
            .variant("slow-stop")
            .with(|config| config.stop = 3)
            .violates(ONE_LEADER)
            .about("A leader that has lost its lease keeps running until its work is done.")
            .shows_bug("cilium/cilium#42920", "The old leader's work overlaps the new leader's."),
        jumps.clone(),
        jumps
            .breaks(Bug::OwnClock, ONE_LEADER)
            .about("A standby's clock jumps forward, so the record appears to have expired.")
            .shows_bug("kubernetes/kubernetes#125761", "A clock jump makes a standby lead."),
        from_request.clone(),
        from_request
            .breaks(Bug::FromAnswer, ONE_LEADER)
            .about("A response that a partition has delayed makes a second candidate the leader."),
        all_faults.clone(),
        all_faults
            .breaks(TakeoverBug::WritesOnce, RESUMES)
            .about("The only attempt to replace an expired record is lost, and no node leads."),
        all_faults
            .variant("slow-renewal")
            .configure(|config, _| config.retry = config.deadline + 1)
            .violates(STAYS)
            .about("The retry period exceeds the renew deadline, so a healthy leader steps down."),
        from_request
            .variant("calm")
            .about("Without faults, a leader that measures from its request keeps its lease.")
            .partitions(0)
            .large(|world| world.calls(2).partitions(0).delay(0..=0))
            .configure(|config, _| config.writes = 4)
            .always(STAYS, keeps_lease),
        overtaken(&from_request),
    ]
}

/// Node 1 repeats its first write, and the refusal overtakes the response to the original. A second
/// partition delays that response until the node has sent a write of the next version.
fn overtaken(from_request: &Scenario<LeaderLease>) -> Scenario<LeaderLease> {
    let first_write = [
        "tick 1",
        "n1's timer Retry fires",
        "n0 gets Read from n1",
        "n1 gets Record(0) from n0",
        "n0 gets Write(0) from n1",
        "partition: split n1,n2 from the others",
        "n2's timer Retry fires",
    ];
    let wait = ["tick 1", "n1's timer Retry fires", "n2's timer Retry fires"];
    let deadline = ["n1's timer Request fires"];
    let second_write = [
        "n1's timer Old fires",
        "the partition heals",
        "n0 gets Write(0) from n1",
        "n1 gets Refused(1) from n0",
        "partition: split n1 from the others",
    ];
    let read = ["n0 gets Read from n2", "n2 gets Record(1) from n0"];
    let expiry = [
        "n1's timer Old fires",
        "n2's timer Old fires",
        "n0 gets Write(1) from n2",
        "the partition heals",
    ];
    let overtaking = [&first_write[..], &wait, &wait, &deadline, &wait, &second_write].concat();
    let delay = [&read[..], &wait, &read, &wait, &read, &wait, &read, &expiry].concat();
    from_request
        .variant("overtaken")
        .about("The late response to an old write does not count as the response to a newer one.")
        .partitions(2)
        .large(|world| world.calls(6))
        .begins_with([overtaking, delay].concat())
}

/// One candidate and two lost messages. The large world has three candidates and every fault.
fn all_faults(renewed: &Scenario<LeaderLease>) -> Scenario<LeaderLease> {
    renewed
        .variant("all-faults")
        .about("There is at most one leader, and a candidate retries until it has the lease.")
        .steady_servers()
        .small(|world| world.nodes(2).partitions(0).losses(2))
        .large(|world| world.calls(6).losses(10).crashes(2).cancels(2))
        .large(|world| world.skew(5).jump(10).jumps(2))
        .unaffected(["skew", "jump"], "only timers measure the lease")
        .configure(|config, _| config.writes = config.writes.min(12))
        .always(STAYS, keeps_lease)
        .in_the_end(RESUMES, |system| {
            let (version, last) = (version(system), system.config.writes);
            holds!(version == last, "the record stays at version {version} of {last} possible ones")
        })
}

fn version(system: &System<'_, LeaderLease>) -> Version {
    match system.state(STORE) {
        Some(LeaderLease::Store(version)) => *version,
        _ => 0,
    }
}

/// Whether some node leads from the second write until the store accepts no more. This is required
/// only without faults and delays, because a leader steps down if it gets an outdated record.
fn keeps_lease(system: &System<'_, LeaderLease>) -> bool {
    let world = &system.instance.params;
    let is_calm = system.left == world.faults && world.delay == Some((0, 0));
    let is_renewed = (2..system.config.writes).contains(&version(system));
    holds!(
        !is_calm || !is_renewed || system.nodes().any(|node| leads(&node)),
        "no candidate leads at version {}; the retry period is {}, and the renew deadline {}",
        version(system),
        system.config.retry,
        system.config.deadline
    )
}

/// Two candidates, and one partition of any kind. The fourth node is a third candidate in the large
/// world: a ring needs four.
fn renewed() -> Scenario<LeaderLease> {
    Scenario::<LeaderLease>::new()
        .named("leader-lease/renewed")
        .about("A leader steps down before its record expires: one leader under any partition.")
        .servers(1)
        .adapt(worlds::only_clients_crash)
        .clocks(Clocks::Perfect)
        .in_flight(InFlight::Dropped)
        .partition_kinds(PartitionKind::ALL)
        .small(|world| world.nodes(3).clients(0).delay(0..=0).partitions(1))
        .large(|world| world.nodes(4).clients(1).calls(20).scale(10).delay(0..=1).partitions(3))
        .configure(|config, world| {
            let delay = world.longest_delay();
            config.retry = delay + 1;
            config.deadline = config.retry + 2 * delay + 1;
            config.lease = config.deadline + delay + 1;
            let few = if config.reliable { 2 } else { 4 };
            config.writes = if world.clients == 0 { few } else { 1_000 };
        })
        .workload(|client| (client.node(), Leads))
        .each_pair(ONE_LEADER, |one, other| {
            holds!(
                !(leads(one) && leads(other)),
                "{} and {} both lead; the renew deadline is {}, and the lease duration {}",
                one.id,
                other.id,
                one.config.deadline,
                one.config.lease
            )
        })
        .covers([LEADS.name, STEPS_DOWN.name])
        .when_deployed(|scenario| scenario.with(|config| config.writes = u32::MAX))
        .deployable()
}

fn leads(node: &LeaderLease) -> bool {
    matches!(node, LeaderLease::Candidate(Candidate { leads: true, .. }))
}
