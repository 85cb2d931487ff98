//! The scenarios and properties of etcd's leases.
//!
//! Every scenario checks that a session lasts only as long as its lease, and that a lease that the
//! current leader has renewed is not revoked early. Some also check that abandoned leases end.
//! Links are FIFO. That renewals are answered and closed leases end early assumes no message loss.

use std::collections::BTreeSet;

use models_parts::worlds;
use seedbed::holds;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoLoss, NoPartition};
use seedbed::scenario::{Clocks, InFlight, Link, PartitionKind};

use super::{
    Bug, CHECKPOINT, CLOSES, Config, DONE, EXPIRES, EtcdLease, LEADS, LeaseId, OUTLIVES, Op, RAFT,
    RENEWS, REVOKES, leader,
};

const BELIEF: &str = "a session lasts only as long as its lease";
const KEPT: &str = "a renewed lease lasts for its time to live";
const ENDS: &str = "a lease that nobody renews ends in time";
const ANSWERED: &str = "every renewal is answered";
const CLOSED: &str = "a closed lease does not wait for its expiry";

/// The scenarios: late responses, a stuck leader, frequent elections, and clock jumps.
pub fn scenarios() -> Vec<Scenario<EtcdLease>> {
    let (deadline, fenced, checkpoints, jumps) = (deadline(), fenced(), checkpoints(), jumps());
    let renewed = renewed();
    let lossy = |name, property| {
        let lossy = renewed.variant(name).losses(1).large(|world| world.losses(20));
        lossy.violates(property).without("reliable links")
    };
    vec![
        deadline.clone(),
        deadline
            .breaks(Bug::FromAnswer, BELIEF)
            .about("A client counts the TTL from the response, and relies on a revoked lease.")
            .shows_bug(
                "etcd's lease https://pkg.go.dev/go.etcd.io/etcd/client/v3#Lease",
                "The deadline counts from the response, not from the request.",
            ),
        deadline
            .breaks(Bug::Revoked, KEPT)
            .about("The leader renews a lease whose revocation is already in flight.")
            .shows_bug("Well-known mistake", "A lease is renewed while it is being revoked."),
        fenced.clone(),
        fenced
            .breaks(Bug::Unfenced, KEPT)
            .about("A stuck, deposed leader revokes a lease that the new leader has renewed.")
            .shows_bug("etcd-io/etcd#15247", "A deposed leader revokes live leases."),
        checkpoints.clone(),
        checkpoints
            .breaks(Bug::Restarted, ENDS)
            .about("Each new leader resets the TTL, so an abandoned lease does not expire.")
            .shows_bug("etcd-io/etcd#9888", "A lease outlives every change of leader."),
        jumps.clone(),
        jumps
            .breaks(Bug::WallClock, BELIEF)
            .about("The leader's wall clock jumps forward, and a live session loses its lease.")
            .shows_bug("etcd-io/etcd#12291", "Leases expire by the wall clock."),
        all_faults(),
        renewed.clone(),
        lossy("lost-renewal", ANSWERED).about("A renewal is lost, and the session ends early."),
        lossy("lost-revocation", CLOSED)
            .about("The revocation is lost, so the closed lease lasts until it expires."),
    ]
}

/// The newest leader, and the leases that it has renewed and has not seen expire since.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Leadership {
    term: u32,
    leader: NodeId,
    renewed: BTreeSet<LeaseId>,
}

/// Spares the links of Raft in a world that loses messages. Other worlds may delay them by a
/// partition.
fn with_reliable_consensus(scenario: Scenario<EtcdLease>) -> Scenario<EtcdLease> {
    if !worlds::loses(&scenario.params.clone().crashes(0)) {
        return scenario;
    }
    let links = [leader(0), leader(1)].map(|server| Link::between(RAFT, server));
    scenario.schedule(|schedule| schedule.spared_links(links))
}

/// Sessions of one client. The last one is orphaned, the one before it is closed, and so on.
fn sessions() -> Scenario<EtcdLease> {
    let first_term = Leadership { term: 0, leader: leader(0), renewed: BTreeSet::new() };
    Scenario::<EtcdLease>::with_config(Config::correct())
        .never_deployed("each call models a whole session, of a few renewals")
        .nodes_min(4)
        .needs("a node for each client, besides the three servers", |_, it| {
            it.clients + 3 <= it.nodes
        })
        .servers(3)
        .fifo()
        .adapt(with_reliable_consensus)
        .small(|world| world.nodes(4).clients(1).clocks(Clocks::Perfect).delay(0..=0))
        .large(|world| world.nodes(5).clients(2).calls(4))
        .configure(|config, world| {
            config.ttl = 3 * world.longest_delay().max(1);
            config.elections *= world.calls;
        })
        .workload(|client| {
            let later = client.params.calls - 1 - u32::from(client.number);
            (client.node(), if later.is_multiple_of(2) { Op::Orphan } else { Op::Close })
        })
        .each_pair(BELIEF, |one, other| match (&**one, &**other) {
            (EtcdLease::Client(Some(session)), EtcdLease::Raft(raft)) => {
                holds!(
                    session.answered.is_none() || raft.leases.contains_key(&session.lease),
                    "{} still has its session, but its lease {} (TTL {}) is revoked",
                    one.id,
                    session.lease,
                    one.config.ttl
                )
            }
            _ => true,
        })
        .monitor(KEPT, first_term, |Leadership { term, leader, renewed }, event| {
            let Event::Marked(node, mark) = event else { return Ok(()) };
            if let Some(new) = mark.of(LEADS).filter(|new| new > term) {
                (*term, *leader) = (new, *node);
                renewed.clear();
            } else if let Some(lease) = mark.of(RENEWS).filter(|_| node == leader) {
                renewed.insert(lease);
            } else if let Some(lease) = mark.of(EXPIRES).filter(|_| node == leader) {
                renewed.remove(&lease);
            } else if let Some(lease) = mark.of(REVOKES).filter(|lease| renewed.contains(lease)) {
                return Err(format!(
                    "the lease {lease} is revoked, but {leader}, the leader of term {term}, has \
                     renewed it and has not seen it expire since"
                ));
            }
            Ok(())
        })
}

/// Any node may be isolated, and answers may be late.
fn deadline() -> Scenario<EtcdLease> {
    sessions()
        .named("etcd-lease/deadline")
        .about("A client counts the TTL from its request, so its session ends before its lease.")
        .with(|config| config.renewals = 2)
        .small(|world| world.delay(0..=1).partitions(1))
        .large(|world| world.delay(0..=2).partitions(2))
        .in_the_end(ENDS, has_no_leases)
        .covers([DONE.name, EXPIRES.name])
        .deployable()
}

/// The leader changes, and the old one notices it late.
fn fenced() -> Scenario<EtcdLease> {
    sessions()
        .named("etcd-lease/fenced")
        .about("Revocations are fenced by term: those of a deposed leader are rejected.")
        .with(|config| {
            config.renewals = 5;
            config.elections = 1;
            config.reign = (1, 3);
            config.stuck = 5;
        })
        .calls(2)
        .large(|world| world.delay(0..=1))
        .covers([LEADS.name, REVOKES.name, CLOSES.name])
        .deployable()
}

/// The leader changes repeatedly, and each term is shorter than the TTL.
fn checkpoints() -> Scenario<EtcdLease> {
    sessions()
        .named("etcd-lease/checkpoints")
        .assumes(ENDS, &[NoPartition])
        .about("A new leader takes the remaining TTL from a checkpoint, so the lease expires.")
        .with(|config| {
            config.renewals = 1;
            config.elections = 2;
            config.reign = (2, 3);
        })
        // A lease lasts for less than its TTL plus 2 units. Each election may lose the time
        // since the last checkpoint.
        .configure(|config, _| config.bound = config.ttl + 2 + config.elections * CHECKPOINT)
        .monitor(ENDS, (), |(), event| match event {
            Event::Marked(_, mark) if let Some(lease) = mark.of(OUTLIVES) => Err(format!(
                "the lease {lease} outlives its time to live by more than the elections explain"
            )),
            _ => Ok(()),
        })
        .covers([LEADS.name, REVOKES.name])
        .deployable()
}

/// Clocks jump.
fn jumps() -> Scenario<EtcdLease> {
    sessions()
        .named("etcd-lease/jumps")
        .about("A monotonic timer measures the TTL, so clock jumps have no effect.")
        .with(|config| config.renewals = 1)
        .small(|world| world.jump(3).jumps(1).horizon(8))
        .large(|world| world.jumps(10).horizon(1000))
        .covers([DONE.name, EXPIRES.name])
        .deployable()
}

/// The leader changes while the network and the clocks fail.
fn all_faults() -> Scenario<EtcdLease> {
    sessions()
        .named("etcd-lease/all-faults")
        .about("Under all faults and leader changes, a session ends before its lease.")
        .losses(1)
        .with(|config| {
            config.elections = 1;
            config.stuck = 2;
        })
        .configure(|config, world| {
            config.renewals = world.calls;
            config.reign = (1, 3 * world.calls);
        })
        .large(|world| {
            let world = world.delay(0..=1).losses(4).partitions(2).in_flight(InFlight::Dropped);
            world.partition_kinds(PartitionKind::ALL).skew(2).jump(3).jumps(2).horizon(1000)
        })
        .unaffected(["skew", "jump"], "monotonic timers measure the TTL")
        .deployable()
}

/// Nothing fails, and each answer arrives before the next renewal. In the large configuration, the
/// leader changes.
fn renewed() -> Scenario<EtcdLease> {
    sessions()
        .named("etcd-lease/renewed")
        .assumes(CLOSED, &[NoLoss, NoPartition])
        .assumes(ANSWERED, &[NoLoss, NoPartition])
        .about("Without faults every renewal is answered, and only an orphaned lease expires.")
        .configure(|config, world| {
            config.renewals = world.calls;
            config.elections = if world.calls < 3 { 0 } else { 3 };
            // An answer takes three messages.
            config.ttl = 3 * (3 * world.longest_delay() + 1);
            config.reign = (1, config.ttl);
            config.stuck = config.ttl;
        })
        .calls(2)
        .large(|world| world.delay(0..=1).calls(3))
        .monitor_nodes(ANSWERED, (), |(), event, node| match (event, node) {
            (Event::Ended(call, Outcome::Ok(answered)), Some(client))
                if *answered != Some(client.config.renewals) =>
            {
                let last = client.config.renewals;
                Err(format!("{call} ends with last_answered: {answered:?}, and not Some({last})"))
            }
            _ => Ok(()),
        })
        .monitor(CLOSED, BTreeSet::new(), |closed, event| {
            let Event::Marked(_, mark) = event else { return Ok(()) };
            closed.extend(mark.of(CLOSES));
            match mark.of(REVOKES).filter(|lease| closed.contains(lease)) {
                Some(lease) => Err(format!("the lease of {lease} expires after its Close")),
                None => Ok(()),
            }
        })
        .in_the_end(ENDS, has_no_leases)
        .deployable()
}

fn has_no_leases(system: &System<'_, EtcdLease>) -> bool {
    let Some(EtcdLease::Raft(raft)) = system.state(RAFT) else {
        return holds!(false, "{RAFT} is down");
    };
    holds!(raft.leases.is_empty(), "the leases {:?} still exist", raft.leases.keys())
}
