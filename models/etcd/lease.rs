//! etcd's leases: how they are granted, renewed and revoked across leader changes.
//!
//! This models <cite>etcd's servers (`lessor.go`)</cite> and the sessions of its client. Node 0
//! abstracts Raft: it commits grants and revocations, and elects one leader per term, at any time
//! and for any reason. Nodes 1 and 2 are the servers. The leader tracks the time to live (TTL) of
//! each lease. It renews leases without consensus, and proposes to revoke those that expire. It
//! also checkpoints their remaining TTL for the next leader.
//!
//! All other nodes are clients. A session requests a lease, and renews it after each third of its
//! TTL. If no response arrives in time, the session is over. To end a session, a client revokes the
//! lease (`Close`) or just stops renewing it (`Orphan`).
//!
//! Guarantees, if no node crashes, and each message arrives at most once and in order:
//! - A session ends before its lease expires, under any partition (`deadline`) and any clock jump
//!   (`jumps`). For this guarantee, nodes must not pause.
//! - A renewed lease lasts for its TTL, even if a deposed leader is stuck (`fenced`).
//! - A lease that is not renewed expires, however often the leader changes (`checkpoints`). The
//!   time bound allows for no message delays, so this scenario does not suit madsim.
//! - Without faults, every renewal is answered, and `Close` ends the lease at once (`renewed`).
//!
//! Raft retransmits until a server has each committed entry, and a leader repeats the revocation of
//! an expired lease. So a world that loses messages spares the links between node 0 and the
//! servers, also from its partitions. A client does not repeat its revocation: if that is lost, the
//! lease lasts until it expires.
//!
//! Tolerates: delays, loss, partitions, skew, jumps.

mod scenarios;
mod words;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::prelude::*;
use seedbed::{Shown, show};

pub use scenarios::scenarios;

/// The node that abstracts consensus among the servers.
const RAFT: NodeId = NodeId(0);

/// The interval at which the leader checkpoints the remaining TTL of a lease.
const CHECKPOINT: u32 = 1;

/// The past and present bugs of etcd's leases.
#[derive(Debug, PartialEq)]
pub enum Bug {
    FromAnswer,
    Revoked,
    Unfenced,
    /// A new leader resets every lease to its full TTL. etcd does so unless checkpoints are
    /// enabled.
    Restarted,
    WallClock,
}

settings! {
    #[derive(Clone, Default)]
    pub struct Config {
        /// The time to live of a lease.
        pub ttl: u32,
        /// The number of times that a session renews its lease.
        pub renewals: u32,
        /// The number of elections after the first, for each call of a client.
        pub elections: u32,
        /// The minimum and the maximum duration of a term.
        pub reign: (u32, u32),
        /// The maximum delay until a server notices that it is no longer the leader.
        pub stuck: u32,
        /// The maximum lifetime of a lease after its last renewal request; 0 disables this check.
        pub bound: u32,
    }
    switches {
        from_answer = true => FromAnswer, wall_clock = true => WallClock,
        renews_revoked = true => Revoked, fenced = false => Unfenced, restarts = true => Restarted
    }
}

/// A lease is identified by the call that requested it.
pub type LeaseId = CallId;

const LEADS: Marker<u32> = Marker::new("leads");
const RENEWS: Marker<LeaseId> = Marker::new("renews");
/// The leader finds that a lease has no time left. Raft then revokes the lease.
const EXPIRES: Marker<LeaseId> = Marker::new("expires");
const REVOKES: Marker<LeaseId> = Marker::new("revokes");
const OUTLIVES: Marker<LeaseId> = Marker::new("outlives its bound");
/// A client revokes its lease.
const CLOSES: Marker<LeaseId> = Marker::new("closes");
/// The time to live has passed for a client.
const DONE: Marker<LeaseId> = Marker::new("done");

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// A client renews a lease. The number counts its requests, and request 0 creates the lease.
    KeepAlive(LeaseId, u32),
    /// To the leader: renew this client's lease.
    Renew(NodeId, LeaseId, u32),
    /// The lease is renewed.
    Alive(LeaseId, u32),
    /// A client revokes its lease.
    Revoke(LeaseId),
    /// The leader of this term proposes to revoke a lease that expired.
    Expired(u32, LeaseId),
    /// The leader of this term checkpoints the remaining TTL of a lease.
    Checkpoint(u32, LeaseId, Lease),
    /// The receiver leads in this term, and these are the leases.
    Lead(u32, BTreeMap<LeaseId, Lease>),
    Follow,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    Election,
    /// This lease should have expired by now. Only the property uses this timer.
    Bound(LeaseId),
    /// The leader checks whether this lease has expired.
    Lease(LeaseId),
    /// The server notices that it is no longer the leader.
    Demoted,
    KeepAlive,
    /// The time to live has passed since this request.
    Deadline(u32),
}

/// The operations: each holds a session, and ends it in one of two ways.
///
/// The call returns when the session is over, with the number of the last request that was
/// answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Op {
    /// Revokes the lease.
    Close,
    /// Only stops renewing the lease.
    Orphan,
}

/// A lease, as the servers know it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Lease {
    /// The number of the last renewal request.
    request: u32,
    /// The remaining TTL.
    left: u32,
    /// The expiry time on the leader's wall clock, if the leader uses that clock.
    until: Option<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum EtcdLease {
    /// The abstraction of consensus among the servers.
    Raft(Raft),
    Server(Server),
    Client(Option<Session>),
}

/// The current term, and the leases that were granted and not revoked.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Raft {
    term: u32,
    leases: BTreeMap<LeaseId, Lease>,
}

/// The term in which a server leads, if it does, and the leases that have not expired.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Server {
    leads: Option<u32>,
    leases: BTreeMap<LeaseId, Lease>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Session {
    lease: LeaseId,
    end: Op,
    /// The number of the last request.
    sent: u32,
    /// The last request that was answered. The session begins with the first answer.
    answered: Option<u32>,
}

impl Protocol for EtcdLease {
    types!(Config = Config, Msg = Msg, Timer = Timer, Op = Op, Ret = Option<u32>);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me == RAFT {
            let raft = Raft { term: 0, leases: BTreeMap::new() };
            raft.plan_election(ctx);
            EtcdLease::Raft(raft)
        } else if [leader(0), leader(1)].contains(&ctx.me) {
            let leads = (ctx.me == leader(0)).then_some(0);
            EtcdLease::Server(Server { leads, leases: BTreeMap::new() })
        } else {
            EtcdLease::Client(None)
        }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match self {
            EtcdLease::Raft(raft) => raft.step(input, ctx),
            EtcdLease::Server(server) => server.step(input, ctx),
            EtcdLease::Client(session) => Session::step(session, input, ctx),
        }
    }

    fn node_role(node: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some(match node {
            RAFT => "raft",
            NodeId(1 | 2) => "server",
            _ => "client",
        })
    }

    fn show_msg(msg: &Msg) -> Shown {
        words::show_message(msg)
    }

    fn show_timer(timer: &Timer) -> Shown {
        words::show_timer(timer)
    }

    fn show_op(op: &Op) -> Shown {
        words::show_operation(op)
    }

    fn show_ret(last_answered: &Option<u32>) -> Shown {
        show!(SessionDone { last_answered })
    }

    fn show_state(node: &Self) -> Shown {
        words::show_state(node)
    }
}

/// The two servers lead in turn.
fn leader(term: u32) -> NodeId {
    if term.is_multiple_of(2) { NodeId(1) } else { NodeId(2) }
}

impl Lease {
    /// A lease that has just been renewed. It expires strictly after the client's deadline.
    fn new(request: u32, config: &Config) -> Self {
        Lease { request, left: config.ttl + 1, until: None }
    }
}

impl Raft {
    fn step(&mut self, input: Input<EtcdLease>, ctx: &mut Context<EtcdLease>) {
        match input {
            Recv(client, Msg::KeepAlive(lease, request))
                if request == 0 || self.leases.contains_key(&lease) =>
            {
                self.leases.insert(lease, Lease::new(request, ctx.config));
                ctx.send(leader(self.term), Msg::Renew(client, lease, request));
                if ctx.config.bound > 0 {
                    ctx.arm(Timer::Bound(lease), ctx.config.bound);
                }
            }
            Recv(_, Msg::Revoke(lease)) => self.revoke(lease, ctx),
            Recv(_, Msg::Expired(term, lease)) if term == self.term || ctx.has(Bug::Unfenced) => {
                if self.leases.contains_key(&lease) {
                    ctx.mark(REVOKES, lease);
                }
                self.revoke(lease, ctx);
            }
            Recv(_, Msg::Checkpoint(term, id, saved)) if term == self.term => {
                // A checkpoint from before the last renewal would end the lease too early.
                if let Some(lease) = self.leases.get_mut(&id)
                    && lease.request == saved.request
                {
                    *lease = saved;
                }
            }
            Fired(Timer::Election) => {
                ctx.send(leader(self.term), Msg::Follow);
                self.term += 1;
                ctx.send(leader(self.term), Msg::Lead(self.term, self.leases.clone()));
                self.plan_election(ctx);
            }
            Fired(Timer::Bound(lease)) => ctx.mark(OUTLIVES, lease),
            _ => {}
        }
    }

    fn plan_election(&self, ctx: &mut Context<EtcdLease>) {
        if self.term < ctx.config.elections {
            let (shortest, longest) = ctx.config.reign;
            ctx.arm(Timer::Election, shortest..=longest);
        }
    }

    fn revoke(&mut self, lease: LeaseId, ctx: &mut Context<EtcdLease>) {
        self.leases.remove(&lease);
        ctx.disarm(Timer::Bound(lease));
    }
}

impl Server {
    fn step(&mut self, input: Input<EtcdLease>, ctx: &mut Context<EtcdLease>) {
        match (self.leads, input) {
            (_, Recv(_, Msg::Lead(term, leases))) => {
                self.resign(ctx);
                self.leads = Some(term);
                ctx.mark(LEADS, term);
                for (id, lease) in leases {
                    let anew = Lease::new(lease.request, ctx.config);
                    self.keep(id, if ctx.has(Bug::Restarted) { anew } else { lease }, ctx);
                }
            }
            (_, Recv(_, Msg::Follow)) => ctx.arm(Timer::Demoted, 0..=ctx.config.stuck),
            (_, Fired(Timer::Demoted)) => self.resign(ctx),
            // A lease that expired is being revoked: the client gets no answer.
            (Some(_), Recv(_, Msg::Renew(client, id, request)))
                if request == 0 || self.leases.contains_key(&id) || ctx.has(Bug::Revoked) =>
            {
                ctx.mark(RENEWS, id);
                self.keep(id, Lease::new(request, ctx.config), ctx);
                ctx.send(client, Msg::Alive(id, request));
            }
            (Some(term), Fired(Timer::Lease(id))) => {
                let Some(mut lease) = self.leases.remove(&id) else { return };
                lease.left = match lease.until {
                    Some(until) => until.saturating_sub(ctx.now()),
                    None => lease.left.saturating_sub(CHECKPOINT),
                };
                if lease.left == 0 {
                    ctx.mark(EXPIRES, id);
                    ctx.send(RAFT, Msg::Expired(term, id));
                } else {
                    ctx.send(RAFT, Msg::Checkpoint(term, id, lease));
                    self.keep(id, lease, ctx);
                }
            }
            _ => {}
        }
    }

    fn resign(&mut self, ctx: &mut Context<EtcdLease>) {
        self.leads = None;
        ctx.disarm(Timer::Demoted);
        for id in std::mem::take(&mut self.leases).into_keys() {
            ctx.disarm(Timer::Lease(id));
        }
    }

    /// Tracks a lease for its remaining TTL.
    fn keep(&mut self, id: LeaseId, lease: Lease, ctx: &mut Context<EtcdLease>) {
        let until = ctx.has(Bug::WallClock).then(|| ctx.now() + lease.left);
        self.leases.insert(id, Lease { until, ..lease });
        ctx.arm(Timer::Lease(id), CHECKPOINT);
    }
}

impl Session {
    fn step(session: &mut Option<Self>, input: Input<EtcdLease>, ctx: &mut Context<EtcdLease>) {
        match (session.as_mut(), input) {
            (None, Call(lease, end)) => {
                *session = Some(Session { lease, end, sent: 0, answered: None });
                ask(lease, 0, ctx);
            }
            (Some(open), Fired(Timer::KeepAlive)) if open.sent < ctx.config.renewals => {
                open.sent += 1;
                ask(open.lease, open.sent, ctx);
            }
            (Some(Session { lease, end: Op::Close, .. }), Fired(Timer::KeepAlive)) => {
                ctx.send(RAFT, Msg::Revoke(*lease));
                ctx.mark(CLOSES, *lease);
                Session::end(session, ctx);
            }
            (Some(open), Recv(_, Msg::Alive(lease, request))) if open.lease == lease => {
                for older in open.answered.unwrap_or(0)..request {
                    ctx.disarm(Timer::Deadline(older));
                }
                // The answers of two leaders may overtake each other.
                open.answered = open.answered.max(Some(request));
                if ctx.has(Bug::FromAnswer) {
                    ctx.arm(Timer::Deadline(request), ctx.config.ttl);
                }
            }
            (Some(open), Fired(Timer::Deadline(_))) => {
                ctx.mark(DONE, open.lease);
                Session::end(session, ctx);
            }
            _ => {}
        }
    }

    fn end(session: &mut Option<Self>, ctx: &mut Context<EtcdLease>) {
        let Some(Session { lease, sent, answered, .. }) = session.take() else { return };
        ctx.disarm(Timer::KeepAlive);
        for request in answered.unwrap_or(0)..=sent {
            ctx.disarm(Timer::Deadline(request));
        }
        ctx.reply(lease, answered);
    }
}

/// Requests or renews a lease. If there is a response, the TTL counts from this moment.
fn ask(lease: LeaseId, request: u32, ctx: &mut Context<EtcdLease>) {
    ctx.send(RAFT, Msg::KeepAlive(lease, request));
    ctx.arm(Timer::Deadline(request), ctx.config.ttl);
    ctx.arm(Timer::KeepAlive, ctx.config.ttl / 3);
}
