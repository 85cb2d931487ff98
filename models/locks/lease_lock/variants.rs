//! The scenarios and properties of the lease lock.
//!
//! Every scenario checks that one lease is live at a time, that no token is issued twice, that
//! writes land in grant order, and that the newest token is never refused. That only one client
//! believes it holds the lock also assumes a drift within the margin, and no pauses.

use std::collections::BTreeSet;

use seedbed::holds;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoLoss, NoReordering};
use seedbed::scenario::{CALLS_RETURN, Clocks};

use crate::{EXPECTED, FREE, alone, network_faults, wall_clock_faults, without_timers};

use super::{
    Bug, Config, ENDS, EXPIRES, LAPSES, LeaseLock, Msg, Op, ProgressBug, REFUSES, Ret, SERVER,
    TOO_LATE, Timer, Token, WAITS, WRITES,
};

const L1: &str = "one live lease";
const L2: &str = "no phantom acquire";
const L3: &str = "one believer";
const L4: &str = "writes land in grant order";
const ONCE: &str = "no token twice";
const ACCEPTED: &str = "the newest token is never refused";

/// The scenarios. With asynchronous clocks only fencing protects the store. With bounded drift and
/// no pauses, at most one client also believes that it holds the lock.
pub fn scenarios() -> Vec<Scenario<LeaseLock>> {
    let fenced = fenced();
    let believed = believed(&fenced);
    let mut scenarios = vec![
        fenced.clone(),
        fenced
            .breaks(Bug::Unfenced, L4)
            .about("The store ignores fencing tokens, and accepts a write under an expired lease.")
            .shows_bug("etcd-io/etcd#10811", "A lease expires while its holder is still writing."),
        fenced
            .breaks(Bug::SaveAfterSend, ONCE)
            .about("A grant is sent before its token is durable."),
        fenced.breaks(Bug::Forgetful, L1).about("A restarted server ignores the last lease."),
        fenced
            .variant("phantom")
            .about("A grant arrives after its lease has expired.")
            .monitor(L2, BTreeSet::new(), no_phantom)
            .violates(L2)
            .without("bounded delays"),
        believed.clone(),
        believed
            .variant("no-margin")
            .about("A client's lease is as long as the server's, with no margin for drift.")
            .with(|config| config.belief = config.lease)
            .violates(L3),
        believed
            .variant("believed-drift")
            .about("Clocks drift by more than the margin.")
            .drift(3)
            .violates(L3)
            .without("a drift within the margin"),
        believed
            .variant("believed-paused")
            .about("A client pauses until its lease has expired, and still believes it is valid.")
            .pauses(1)
            .large(|world| world.pauses(4))
            .violates(L3)
            .without("nodes that never pause")
            .shows_bug(
                "Kleppmann, 2016 \
 https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html",
                "A client pauses for longer than its lease.",
            ),
        believed
            .variant("thin-margin")
            .about("The margin is enough for exact timers, but not for their drift.")
            .with(|config| config.belief = config.lease - 1)
            .violates(L3),
    ];
    scenarios.extend(progress());
    scenarios.extend(timed());
    scenarios
}

/// The scenarios in which a write is late, or gets no response, only because of a fault.
fn timed() -> [Scenario<LeaseLock>; 4] {
    let paused = base()
        .named("lease-lock/paused")
        .about("Delays are bounded, and the store rejects the write of a holder that has paused.")
        .small(|world| world.nodes(4).calls(2).clocks(Clocks::Perfect).delay(0..=1))
        .small(|world| world.pauses(1).pause(4))
        .large(|world| network_faults(world).nodes(5).clients(3).calls(24).pauses(30).pause(20))
        .calls_return();
    let lossy = paused
        .variant("lossy")
        .about("A message is lost, and every call still returns.")
        .small(|world| world.pauses(0).losses(1));
    let paused = paused.covers([REFUSES]);
    [
        paused.clone(),
        paused
            .breaks(Bug::Unfenced, L4)
            .named("lease-lock/unfenced-paused")
            .about("Without fencing, a pause lets a write land after that of the next holder."),
        lossy.clone(),
        lossy
            .breaks(ProgressBug::NoTimeout, CALLS_RETURN)
            .about("A write has no timeout, so it never returns if a message is lost."),
    ]
}

/// The scenarios that show that clients can use the lock.
fn progress() -> Vec<Scenario<LeaseLock>> {
    let (alone, all_faults) = (lone_client(), all_faults());
    let answered = base()
        .named("lease-lock/answered")
        .assumes(CALLS_RETURN, &[NoLoss, NoCrash])
        .about("Without faults, every request is answered, so no call needs its timeout.")
        .rare(|timer| matches!(timer, Timer::Lapse(_)))
        .rare_timers(0)
        .small(|world| world.nodes(4).calls(2))
        .large(|world| world.nodes(5).clients(3).calls(12))
        .covers([REFUSES]);
    vec![
        alone.clone(),
        alone
            .breaks(ProgressBug::RefusesHolder, ACCEPTED)
            .about("The store refuses a second write with the newest token."),
        alone
            .breaks(ProgressBug::IgnoresRelease, EXPECTED)
            .about("The server ignores a release, and refuses the next request."),
        answered,
        all_faults.clone(),
        all_faults
            .breaks(ProgressBug::NeverExpires, FREE)
            .about("A restarted server waits forever for the end of the last lease."),
    ]
}

/// Clients that acquire, write and release, and the properties that hold in every world. A lease of
/// 6 and a belief of 3 leave a margin for a drift of 1.
fn base() -> Scenario<LeaseLock> {
    Scenario::with_config(Config { lease: 6, belief: 3, ..Config::correct() })
        .servers(2)
        .workload(|client| {
            let op = match client.last {
                Some((_, Outcome::Ok(Ret::Granted(token)))) => Op::Write(*token),
                Some((Op::Write(token), Outcome::Ok(_))) => Op::Release(*token),
                _ => Op::Acquire,
            };
            (client.node(), op)
        })
        .monitor(L1, BTreeSet::new(), one_live_lease)
        .monitor(L4, 0, |newest, event| match event {
            Event::Marked(_, mark) if let Some(token) = mark.of(WRITES) => {
                if token < *newest {
                    return Err(format!("a write of lease {token} lands after one of {newest}"));
                }
                *newest = token;
                Ok(())
            }
            _ => Ok(()),
        })
        .monitor(ONCE, BTreeSet::new(), |issued, event| match event {
            Event::Sent(_, _, Msg::Grant(_, token)) if !issued.insert(*token) => {
                Err(format!("token {token} is issued twice"))
            }
            _ => Ok(()),
        })
        .always(ACCEPTED, |system| {
            (0..system.clients.len()).all(|client| match system.last(client) {
                Some((Op::Write(token), Outcome::Ok(Ret::Refused))) => {
                    let newest = system.durable(SERVER);
                    holds!(token < newest, "token {token} is refused, but the newest is {newest}")
                }
                _ => true,
            })
        })
        .reuses_call_ids()
        .deployable()
}

/// Two clients and one crash. In the large world, three clients take the lock repeatedly.
fn fenced() -> Scenario<LeaseLock> {
    base()
        .named("lease-lock/fenced")
        .about("The store rejects stale tokens: writes land in grant order under any timing.")
        .alike(2..)
        .small(|world| world.nodes(4).calls(2).crashes(1).torn(1).power_losses(1))
        .large(|world| world.nodes(5).clients(3).calls(24).crashes(3).torn(2).power_losses(2))
        .large(|world| world.losses(2).duplicates(2).partitions(1).pauses(2).cancels(1))
        .covers([REFUSES, EXPIRES, WAITS, TOO_LATE, LAPSES])
}

/// One client, which also tries to write with the token of its previous lease, and after a release.
fn lone_client() -> Scenario<LeaseLock> {
    let script = |round| {
        let token = Token::from(round) + 1;
        vec![
            (Op::Acquire, Outcome::Ok(Ret::Granted(token))),
            (Op::Write(token), Outcome::Ok(Ret::Written)),
            (Op::Write(token - 1), Outcome::Failed),
            (Op::Write(token), Outcome::Ok(Ret::Written)),
            (Op::Release(token), Outcome::Ok(Ret::Released)),
            (Op::Write(token), Outcome::Failed),
        ]
    };
    alone(without_timers(base()), script)
        .named("lease-lock/alone")
        .assumes(EXPECTED, &[NoReordering, NoLoss, NoCrash, NoCancel])
        .assumes(CALLS_RETURN, &[NoLoss, NoCrash])
        .about("A lone client gets the lock, and can write until it releases the lock.")
        .calls(12)
        .large(|world| world.calls(30))
}

/// Every fault, with more drift than the margin covers. The small world has one crash.
fn all_faults() -> Scenario<LeaseLock> {
    base()
        .named("lease-lock/all-faults")
        .about("Under every fault, writes land in grant order, and the lock becomes free again.")
        .small(|world| world.nodes(4).calls(2).crashes(1))
        .large(|world| world.nodes(5).clients(3).calls(15).scale(10).drift(2).delay(0..=2))
        .large(|world| network_faults(world).pauses(2).pause(20).cancels(2))
        .large(|world| wall_clock_faults(world).crashes(3).torn(2).power_losses(2))
        .in_the_end(FREE, |system| {
            system.nodes().all(|node| match node.state() {
                LeaseLock::Server(server) => holds!(
                    server.held.is_none(),
                    "{}'s live lease is still {:?}",
                    node.id,
                    server.held
                ),
                LeaseLock::Store(_) => true,
                LeaseLock::Client(client) => holds!(
                    client.believed.is_empty(),
                    "{} still believes that it holds the leases {:?}",
                    node.id,
                    node.believed_tokens()
                ),
            })
        })
        .unaffected(["skew", "jump"], "the lock reads no clock")
}

/// The fenced scenario with a timer drift of at most 1 and without pauses. In the small world the
/// two clients only acquire, because ticks multiply the states.
fn believed(fenced: &Scenario<LeaseLock>) -> Scenario<LeaseLock> {
    fenced
        .variant("believed")
        .about("With bounded drift and no pauses, at most one client believes it has the lock.")
        .small(|world| world.calls(1).drift(1).delay(0..=1).pause(12).patience(2))
        .large(|world| world.scale(10).pauses(0))
        .monitor(L2, BTreeSet::new(), no_phantom)
        .each_pair(L3, |one, other| {
            holds!(
                one.beliefs() + other.beliefs() <= 1,
                "{} believes that it holds the leases {:?}, and {} the leases {:?}; a lease lasts \
                 {} at the server, and {} at a client",
                one.id,
                one.believed_tokens(),
                other.id,
                other.believed_tokens(),
                one.config.lease,
                one.config.belief
            )
        })
        .covers([EXPIRES, WAITS, TOO_LATE, LAPSES])
}

/// Tracks the leases that were granted and have not ended. A grant counts once it is sent, even if
/// the server loses its state in a crash.
fn keep_books(live: &mut BTreeSet<Token>, event: &Event<LeaseLock>) {
    match event {
        Event::Sent(_, _, Msg::Grant(_, token)) => drop(live.insert(*token)),
        Event::Marked(_, mark) if let Some(token) = mark.of(ENDS) => drop(live.remove(&token)),
        _ => {}
    }
}

fn one_live_lease(live: &mut BTreeSet<Token>, event: &Event<LeaseLock>) -> Result<(), String> {
    let before = live.first().copied();
    keep_books(live, event);
    match (event, before) {
        (Event::Sent(_, _, Msg::Grant(_, token)), Some(live)) => {
            Err(format!("lease {token} is granted while lease {live} is live"))
        }
        _ => Ok(()),
    }
}

fn no_phantom(live: &mut BTreeSet<Token>, event: &Event<LeaseLock>) -> Result<(), String> {
    keep_books(live, event);
    match event {
        Event::Ended(call, Outcome::Ok(Ret::Granted(token))) if !live.contains(token) => {
            Err(format!("{call} acquires lease {token}, which has ended"))
        }
        _ => Ok(()),
    }
}
