//! An election candidate that campaigns in the background while it handles other commands.
//!
//! Sample programs for <cite>etcd's `concurrency.Election`</cite> start `go elect(..)`, and
//! continue to read commands. `Campaign` records its key before it waits, and `Proclaim` only
//! checks that this key exists. So a candidate that is still waiting can call `Proclaim`, and the
//! call succeeds.
//!
//! Guarantees: only the leader proclaims, provided that a client calls `Proclaim` only after its
//! campaign has returned. One of the candidates is eventually elected, and its `Proclaim` succeeds.
//!
//! Tolerates: reordering, delays, partitions, pauses. A partition only delays messages. No session
//! may expire, because a candidate does not check its key after waiting.

use std::collections::BTreeSet;

use seedbed::client::{self, AnyValue, Connection, Recipe};
use seedbed::prelude::*;
use seedbed::{Shown, holds, show};

use super::api::{CompareTarget, Revision};
use super::client::{Error, Etcd, Node, delete, is};
use super::faults::all_faults;
use super::server::{Config, Server, at_most_one, scenario};
use super::words;

const PREFIX: &str = "election/";

#[derive(Debug, PartialEq)]
pub enum Bug {
    ProclaimsEarly,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Puts the client's key, and spawns `Wait` in the background.
    Elect,
    Wait,
    Proclaim,
    Resign,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Candidate {
    created: Revision,
    leads: bool,
    has_proclaimed: bool,
}

const PROCLAIMS: Marker<NodeId> = Marker::new("proclaims");
const TOO_EARLY: Marker<NodeId> = Marker::new("is not elected yet");

impl Recipe for Candidate {
    type Service = Server;
    type Op = Op;
    /// Whether the client has proclaimed.
    type Ret = Result<bool, Error>;

    async fn run(&mut self, op: Op, server: &Connection<'_, Server>) -> Self::Ret {
        let etcd = Etcd::new(server);
        let key = etcd.key(PREFIX);
        match op {
            Op::Elect => {
                self.created = etcd.txn([], [etcd.put(&key)], [], |txn| txn.revision).await?;
                etcd.spawn(Op::Wait);
            }
            Op::Wait => etcd.wait_deletes(PREFIX, self.created - 1).await?,
            Op::Proclaim if !self.leads && !etcd.has(Bug::ProclaimsEarly) => {
                etcd.mark(TOO_EARLY, etcd.me)
            }
            Op::Proclaim => {
                let is_mine = is(&key, CompareTarget::Create(self.created));
                self.has_proclaimed =
                    etcd.txn([is_mine], [etcd.put(&key)], [], |txn| txn.succeeded).await?;
                etcd.mark(PROCLAIMS, etcd.me);
            }
            Op::Resign => {
                *self = Candidate::default();
                etcd.stop_background();
                etcd.request(delete(&key), drop).await?;
            }
        }
        Ok(self.has_proclaimed)
    }

    fn join(&mut self, waited: Self::Ret) {
        self.leads = waited.is_ok();
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        words::show_result(ret, |has_proclaimed| show!(Done { has_proclaimed }))
    }

    fn show_state(candidate: &Self) -> Shown {
        let Candidate { created, leads, has_proclaimed } = candidate;
        show!(Candidate { create_revision: created, campaign_has_returned: leads, has_proclaimed })
    }
}

const ONE: &str = "only the leader proclaims";
const ELECTED: &str = "in the end one candidate leads";
const ACCEPTED: &str = "a leader's Proclaim succeeds";

pub fn scenarios() -> Vec<Scenario<Node>> {
    let waits = scenario(Candidate::default(), Config::default())
        .named("etcd-background/elected-first")
        .about("A client proclaims only after its background campaign has returned.")
        .prompt()
        .calls(3)
        .large(|world| world.clients(3).calls(9).pauses(2))
        .workload(|it| {
            (
                it.node(),
                AnyValue::new([Op::Elect, Op::Proclaim, Op::Resign][usize::from(it.number % 3)]),
            )
        })
        .always(ONE, |system| {
            let clients = client::clients::<Candidate>(system);
            let proclaimed = clients.filter(|(_, it, open)| it.has_proclaimed && open.is_none());
            at_most_one(proclaimed.map(|(client, ..)| client), "have proclaimed, and not resigned")
        })
        .covers([PROCLAIMS.name, TOO_EARLY.name])
        .deployable();
    let mut all = vec![
        waits.clone(),
        waits
            .breaks(Bug::ProclaimsEarly, ONE)
            .about("Proclaim succeeds while the campaign is still waiting.")
            .shows_bug(
                "Election client",
                "With `go elect(..)`, a candidate proclaims before it leads.",
            ),
    ];
    all.extend(under_all_faults(&waits));
    all
}

/// Each client's last calls are `Elect` and `Proclaim`, so all eventually become candidates.
fn under_all_faults(waits: &Scenario<Node>) -> [Scenario<Node>; 3] {
    let correct = all_faults(waits)
        .about("Under all faults one candidate is elected, and its Proclaim succeeds.")
        .calls(2)
        .large(|world| world.calls(8))
        .needs("a last call that is no Resign", |_, world| !world.calls.is_multiple_of(3))
        .in_the_end(ELECTED, |system| {
            let clients = client::clients::<Candidate>(system);
            let leaders = clients.filter(|(_, candidate, _)| candidate.leads);
            let leaders = Vec::from_iter(leaders.map(|(client, ..)| client));
            holds!(leaders.len() == 1, "the candidates that believe that they lead are {leaders:?}")
        })
        .monitor_nodes(ACCEPTED, BTreeSet::new(), |proclaiming, event, node| {
            let candidate = node.and_then(|node| client::client::<Candidate>(node));
            let leads = candidate.is_some_and(|candidate| candidate.leads);
            match event {
                Event::Called(call, _, op) if leads && op.is(&Op::Proclaim) => {
                    proclaiming.insert(*call);
                }
                Event::Ended(call, Outcome::Ok(ret)) => {
                    let must_succeed = proclaiming.remove(call);
                    if must_succeed && !ret.is(&Ok::<_, Error>(true)) {
                        let ret = Candidate::show_ret(ret.get());
                        return Err(format!(
                            "{call} is an elected client's Proclaim, and returns {ret}"
                        ));
                    }
                }
                _ => {}
            }
            Ok(())
        });
    let expiring = |name, property| {
        correct.variant(name).rare_timers(1).violates(property).without("sessions that last")
    };
    let two_leaders = expiring("two-leaders", ELECTED)
        .about("A candidate whose session has expired believes that it leads, as does the next.");
    let expired = expiring("expired-leader", ACCEPTED)
        .about("The leader's session expires, and its Proclaim fails.");
    [correct, two_leaders, expired]
}
