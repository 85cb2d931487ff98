//! etcd's store replicated by Raft, as a service for etcd's recipes.
//!
//! This is the architecture of <cite>etcd</cite>. Every request is an entry of the log, and each
//! member applies it to its own store. A member serves a watch from that store, which may lag
//! behind. Only the leader tracks the time to live of leases, and it revokes them through the log.
//! The recipes that run over a single [server] run unchanged [`Over`] this service.
//!
//! Guarantees: each safety property that a recipe has over one server that never fails also holds
//! here, under leader changes and member crashes. The scenarios show this for the mutex, for
//! transactions and for a watch. After a lost message or a member's crash, a call may never return
//! unless its client resends. Reads that bypass the log, and lease renewals, are in
//! [`cluster`](super::cluster).
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

mod watch;
mod words;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_consensus::raft::{self, Raft, Reads, Timing, log::Command, properties::ELECTED};
use models_parts::{is_majority, worlds};
use seedbed::client::{self, AnyValue, Over, Recipe, StandsFor, clients, last};
use seedbed::judge::object::Object;
use seedbed::prelude::*;
use seedbed::protocol::{Effect, Layer, ProcessId};
use seedbed::scenario::Assumption::{NoCrash, NoLoss};
use seedbed::scenario::{Client, InFlight, PartitionKind};
use seedbed::{Shown, holds};

use super::api::{Error, LeaseId, Request, Response, grant};
use super::messages::Waiting;
use super::mutex::{self, HOLD_LIVE, Mutex, ONE_HOLDER, WAITS};
use super::server::{self, Question, Reply, Server, at_most_one};
use super::stm::{self, Bank, Isolation, SUM};
use super::store::Store;
use super::words::expiry_timer;

/// A node of a scenario: a member of the cluster, or a client that runs a recipe.
pub type Node = client::Node<Member>;

const EXPIRES: &str = "expires";
const SERVED: &str = "with a leader every Lock returns";

/// The leader revokes a lease under this process id plus the lease's id. No client has such an id.
const REVOKES: u16 = 0xff00;

/// The store, in which these leases are granted before the first call.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Granted(Vec<LeaseId>);

impl Object for Granted {
    type State = Store;
    type Op = Request;
    type Ret = Result<Response, Error>;
    type Held = ();

    fn init(&self) -> Store {
        let mut store = Store::new();
        self.0.iter().for_each(|lease| drop(store.apply(&grant(*lease))));
        store
    }

    fn apply(&self, store: &mut Store, request: &Request) -> Self::Ret {
        store.apply(request)
    }

    fn reads(&self, request: &Request) -> bool {
        request.reads()
    }
}

type Log = Raft<Granted>;

#[derive(Clone, Debug, Default)]
pub struct Config {
    pub raft: raft::Config<Granted>,
    /// The configuration that the recipes see.
    pub etcd: server::Config,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Timer {
    Raft(raft::Timer),
    Expire(LeaseId),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Member {
    log: Log,
    waiting: Waiting,
    /// As the leader: the leases whose expiry it tracks. A lease without keys does not expire.
    timed: BTreeSet<LeaseId>,
}

impl Protocol for Member {
    types!(
        Config = Config,
        Msg = <Log as Protocol>::Msg,
        Timer = Timer,
        Disk = <Log as Protocol>::Disk,
        Op = Question,
        Ret = Reply,
    );

    fn boot(ctx: &mut Context<Self>) -> Self {
        Member { log: in_log(ctx, Log::boot), waiting: Waiting::new(), timed: BTreeSet::new() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let for_log = match input {
            Call(id, Question::Do(request)) => Some(Call(id, request)),
            Call(id, question) => {
                question.enqueue(id, self.log.state(), &mut self.waiting);
                None
            }
            Fired(Timer::Expire(lease)) => {
                ctx.mark(EXPIRES, lease);
                let process = ProcessId(REVOKES + lease as u16);
                let id = CallId { process, number: self.store().revision() as u16 };
                Some(Call(id, Request::LeaseRevoke(lease)))
            }
            Fired(Timer::Raft(timer)) => Some(Fired(timer)),
            Recv(from, msg) => Some(Recv(from, msg)),
            Cancel(id) => Some(Cancel(id)),
        };
        if let Some(input) = for_log {
            in_log(ctx, |ctx| self.log.step(input, ctx));
        }
        self.keep_time(ctx);
        for (id, reply) in Question::answered(&mut self.waiting, self.log.state()) {
            ctx.reply(id, reply);
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("member")
    }

    fn show_msg(msg: &Self::Msg) -> Shown {
        words::abbreviated(&Log::show_msg(msg))
    }

    fn show_timer(timer: &Timer) -> Shown {
        match timer {
            Timer::Raft(timer) => Log::show_timer(timer),
            Timer::Expire(lease) => expiry_timer(*lease),
        }
    }

    fn show_op(question: &Question) -> Shown {
        Server::show_op(question)
    }

    fn show_ret(reply: &Reply) -> Shown {
        Server::show_ret(reply)
    }

    fn show_disk(disk: &Self::Disk) -> Shown {
        words::abbreviated(&Log::show_disk(disk))
    }

    fn show_state(member: &Self) -> Shown {
        words::show_state(member)
    }
}

impl StandsFor<Server> for Member {
    fn config(own: &Config) -> &server::Config {
        &own.etcd
    }
}

impl Member {
    pub fn store(&self) -> &Store {
        self.log.state()
    }

    /// Arms and disarms the expiry timers. A new leader gives each lease its full time to live.
    fn keep_time(&mut self, ctx: &mut Context<Self>) {
        for &lease in &ctx.config.raft.object.0 {
            if !self.log.leads() || self.store().keys_of(lease).next().is_none() {
                self.timed.take(&lease).inspect(|_| ctx.disarm(Timer::Expire(lease)));
            } else if self.timed.insert(lease) {
                ctx.arm(Timer::Expire(lease), 1..=100);
            }
        }
    }
}

/// Runs a step of Raft, and performs its effects.
fn in_log<T>(ctx: &mut Context<Member>, step: impl FnOnce(&mut Context<Log>) -> T) -> T {
    let layer = Layer::<Member, Log> {
        config: |config| &config.raft,
        disk: |disk| disk,
        timer: |timer| if let Timer::Raft(timer) = timer { Some(timer) } else { None },
    };
    let (result, effects) = ctx.within(&layer, step);
    for effect in effects {
        ctx.put(match effect {
            Effect::Save(disk) => Effect::Save(disk),
            Effect::Sync => Effect::Sync,
            Effect::Send(to, msg) => Effect::Send(to, msg),
            Effect::Arm(timer, delay) => Effect::Arm(Timer::Raft(timer), delay),
            Effect::Disarm(timer) => Effect::Disarm(Timer::Raft(timer)),
            Effect::Reply(id, _) if id.process.0 >= REVOKES => continue,
            Effect::Reply(id, outcome) => Effect::Reply(id, outcome.map(Reply::Done)),
            Effect::Item(id, ret) => Effect::Item(id, Reply::Done(ret)),
            Effect::Mark(mark) => Effect::Mark(mark),
        });
    }
    result
}

/// Clients of a cluster with one of etcd's recipes. Each node without a client is a member.
///
/// In a configuration without clocks, `rare_timers` bounds the total number of elections and lease
/// expiries, and a request waits until its member is the leader. With clocks, `rare_timers` counts
/// only the lease expiries.
pub fn scenario(recipe: impl Recipe<Service = Server>) -> Scenario<Node> {
    client::scenario(Over::<_, Member>::new(recipe), Config::default())
        .small(|world| world.nodes(4).clients(2).rare_timers(3))
        .large(|world| {
            let world = worlds::timed(world).delay(0..=1).nodes(6).clients(3).calls(3);
            worlds::crashing(world).losses(3).duplicates(3)
        })
        .adapt(|scenario| {
            let Params { nodes, clients, .. } = scenario.params;
            let members = nodes.saturating_sub(clients).max(1);
            let timing = Timing::of(&scenario.params, Reads::Logged);
            let scenario = scenario.servers(members).with(|config| {
                (config.servers, config.distinct) = (members as u8, true);
                config.resends = if timing.is_some() { 6 } else { 0 };
                let object = Granted((members..members + clients).map(LeaseId::from).collect());
                config.service.raft =
                    raft::Config { object, members: members as u8, timing, ..Default::default() };
            });
            scenario.rare(move |timer| match timer {
                client::Timer::Own(Timer::Raft(_)) => timing.is_none(),
                other => matches!(other, client::Timer::Own(_)),
            })
        })
        .may_block()
        .covers([ELECTED.name])
        .deployable()
}

pub fn scenarios() -> Vec<Scenario<Node>> {
    let mutex = scenario(Mutex::default())
        .named("etcd-over-raft/mutex")
        .about("Leaders change and leases expire: the corrected mutex has one live holder.")
        .small(|world| world.calls(1))
        .workload(lock_or_unlock)
        .always(ONE_HOLDER, has_one_holder)
        .covers([WAITS, EXPIRES]);
    let bank = scenario(Bank::new(Isolation::RepeatableReads))
        .named("etcd-over-raft/transactions")
        .about("Clients of different members transfer money, and the total is constant on each.")
        .small(|world| world.calls(2))
        .large(|world| world.calls(2))
        .workload(|client| {
            let op = match (usize::from(client.id), client.number) {
                (0, 0) => stm::Op::Open,
                (1, 1..) if client.params.clients == 2 => return None,
                (id, _) => stm::Op::Transfer(id % 3, (id + 1) % 3),
            };
            Some((client.node(), AnyValue::new(op)))
        })
        .always(SUM, |system| client::servers(system).all(|it| stm::has_sum(it.store())));
    let mut all = vec![
        mutex.clone(),
        mutex
            .breaks(raft::Bug::CountsNoVotes, ONE_HOLDER)
            .about("Two members lead in one term, and each grants the lock to its own client."),
        bank.clone(),
        bank.variant("read-committed")
            .with(|it| it.recipe::<Over<Bank, Member>>().0 = Bank::new(Isolation::ReadCommitted))
            .violates(SUM)
            .about(
                "A commit validates no reads, so even a single log does not prevent a lost update.",
            ),
        all_faults(&mutex),
        handed_over(),
        handed_over()
            .variant("lost-request")
            .losses(1)
            .large(|world| world.losses(1))
            .violates(SERVED)
            .without("reliable links")
            .about("A client without a clock does not retransmit, so its Lock never returns."),
        heartbeats(),
    ];
    all.extend(watch::scenarios());
    all
}

fn all_faults(mutex: &Scenario<Node>) -> Scenario<Node> {
    mutex
        .variant("all-faults")
        .about("Under all faults of five members, the corrected mutex has one live holder.")
        .small(|world| world.nodes(3).rare_timers(2))
        .large(|world| {
            let world = world.nodes(7).clients(2).calls(2).pauses(2).pause(20).cancels(1);
            world.partitions(2).partition_kinds(PartitionKind::ALL).in_flight(InFlight::Dropped)
        })
}

/// The clients of one member lock once and never unlock, so a Lock has to wait for an expiry.
fn handed_over() -> Scenario<Node> {
    scenario(Mutex::default())
        .named("etcd-over-raft/handed-over")
        .assumes(SERVED, &[NoLoss, NoCrash])
        .about("Without faults the holder's lease expires, and every Lock returns.")
        .needs("a single member: without clocks, no client leaves a follower", |_, it| {
            it.nodes <= it.clients + 1
        })
        .small(|world| world.nodes(3).calls(1))
        .rare_timers(1)
        // Heartbeats never become quiescent, so the large configuration has no clocks either.
        .large(|_| Params::default().nodes(5).clients(4).calls(1).rare_timers(1))
        // An expiry is no fault here: it must happen.
        .adapt(|scenario| {
            scenario.rare(|timer| matches!(timer, client::Timer::Own(Timer::Raft(_))))
        })
        .in_the_end(SERVED, |system| {
            let has_leader = client::servers(system).any(|member| member.log.leads());
            !has_leader || no_call_is_open(system)
        })
        .workload(lock_or_unlock)
        .always(ONE_HOLDER, has_one_holder)
        .covers([WAITS, EXPIRES])
}

/// As in `handed-over`, a Lock has to wait for an expiry. But here time passes, and the leader
/// keeps taking steps.
fn heartbeats() -> Scenario<Node> {
    let waits = |system: &System<'_, Node>| system.clients.iter().any(|it| it.open.is_some());
    scenario(Mutex::default())
        .named("etcd-over-raft/heartbeats")
        // A member that crashes forgets its requests and watches, and these clients resend nothing.
        .assumes(SERVED, &[NoLoss, NoCrash])
        .about("The leader's heartbeats do not postpone an expiry, so every Lock returns.")
        .small(|world| worlds::timed(world).nodes(3).calls(1))
        .rare_timers(0)
        .large(|_| worlds::timed(Params::default()).nodes(4).clients(3).calls(1))
        // An expiry must happen, and no client times out before it.
        .adapt(|scenario| scenario.rare(|_| false).with(|config| config.resends = 0))
        .workload(lock_or_unlock)
        // Both leases are timed from the same moment, which saves most states.
        .begins_with(["p0#0 calls Lock at n1", "p1#0 calls Lock at n2"])
        .leads_to(SERVED, waits, no_call_is_open)
        .always(ONE_HOLDER, has_one_holder)
        .covers([WAITS, EXPIRES])
}

fn no_call_is_open(system: &System<'_, Node>) -> bool {
    let mut open = system.clients.iter().filter_map(|client| client.open);
    open.all(|(call, client)| holds!(false, "the call {call} of {client} has not returned"))
}

fn lock_or_unlock(client: &Client<'_, Node>) -> (NodeId, AnyValue) {
    let op = match last::<Over<Mutex, Member>>(client) {
        Some((mutex::Op::Lock, Outcome::Ok(Ok(())))) => mutex::Op::Unlock,
        _ => mutex::Op::Lock,
    };
    (client.node(), AnyValue::new(op))
}

/// Among the clients that believe that they hold the lock, at most one has a session that no
/// majority of the logs revokes. The invariant reads the disks, because a member may be down, and a
/// restarted member has applied nothing to its store yet.
fn has_one_holder(system: &System<'_, Node>) -> bool {
    let members = system.config.service.raft.members;
    let is_revoked = |client: NodeId| {
        let revoke = Request::LeaseRevoke(client.0.into());
        let revokes = |member: &NodeId| {
            let mut entries = system.durable(*member).entries.iter();
            entries.any(|(_, command)| matches!(command, Command::Do(_, op) if *op == revoke))
        };
        is_majority(NodeId::all(members).filter(revokes).count(), members.into())
    };
    let holders = clients::<Over<Mutex, Member>>(system)
        .filter(|(client, mutex, open)| mutex.0.holds(*open) && !is_revoked(*client));
    at_most_one(holders.map(|(client, ..)| client), HOLD_LIVE)
}
