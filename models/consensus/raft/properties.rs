//! Raft's properties, and the marks (coverage points) that show which cases a scenario reaches.
//!
//! The five safety properties are those of figure 3 in Ongaro and Ousterhout, *In Search of an
//! Understandable Consensus Algorithm*, <https://raft.github.io/raft.pdf>. Four are invariants over
//! pairs of running servers, so they add nothing to the state space. A monitor checks Leader
//! Append-Only. The term of a snapshot's last entry is compared too, because otherwise a lost entry
//! would look like a compacted one.

use std::collections::BTreeMap;

use seedbed::judge::object::Kv;
use seedbed::prelude::*;
use seedbed::scenario::{InFlight, Node};
use seedbed::{Shown, holds};

use crate::voting;
use crate::words::or_none;

use super::log::Term;
use super::orders::set;
pub use super::orders::{CHANGES, HANDS_OVER};
use super::{
    AppendEntries, ChangeMembers, Configuration, ConfigurationEntry, LogPosition, Order, Raft,
    RequestVote, Role, StartElection, TimeoutNow, TransferLeadership, words,
};

pub const ELECTED: Marker<Term> = Marker::new("a leader is elected");
pub const STEPS_DOWN: Marker<NodeId> = Marker::new("a leader steps down");
pub const OVERWRITES: Marker<NodeId> = Marker::new("an entry is overwritten");
pub const INSTALLS: Marker<NodeId> = Marker::new("a snapshot is installed");
pub const COMES_AGAIN: Marker<CallId> = Marker::new("a request is in the log twice");
pub const CONFIRMED: Marker<CallId> = Marker::new("a read is confirmed");
pub const BY_LEASE: Marker<CallId> = Marker::new("a read is answered by lease");

/// Election Safety: at most one leader is elected in a term.
#[doc(alias = "Election Safety")]
pub const ONE_LEADER: &str = "one leader in each term";
/// Leader Append-Only: a leader never overwrites or deletes entries of its log.
#[doc(alias = "Leader Append-Only")]
pub const APPEND_ONLY: &str = "a leader never overwrites its log";
/// Log Matching: two logs with the same term at an index are identical up to that index.
#[doc(alias = "Log Matching")]
pub const MATCHING: &str = "logs with the same entry are the same up to there";
/// Leader Completeness: a committed entry is in the log of every later leader.
#[doc(alias = "Leader Completeness")]
pub const COMPLETE: &str = "a leader has all that is committed";
/// State Machine Safety: no two servers apply different entries at the same index.
#[doc(alias = "State Machine Safety")]
pub const SAME: &str = "servers apply the same commands";
pub const ENDS: &str = "a joint change ends";
pub const STAYS: &str = "a leader stays in the end";
pub(super) const EXCLUSIVE: &str = "no leader is elected during a lease";
pub(super) const CONFIGURED: &str = "a snapshot keeps the configuration";
pub(super) const FEW_TERMS: &str = "only faults and commands begin new terms";
pub(super) const OBEYED: &str = "without faults, commands are carried out";
pub(super) const DURABLE: &str = "a server's log is durable between steps";
pub(super) const BACKED: &str = "a majority grants no vote during a lease";
pub(super) const STEPWISE: &str = "members change one committed step at a time";
pub(super) const MEMBERS_ONLY: &str = "only members start elections";
pub(super) const CAUGHT_UP: &str = "the target of a transfer has the whole log";
pub(super) const PACED: &str = "only a heartbeat is an empty AppendEntries";

type Server = Raft<Kv>;

impl Server {
    /// The first index up to `last` at which one of the logs has no entry, or the entries differ.
    fn first_difference(&self, other: &Self, last: usize) -> Option<usize> {
        let (one, other) = (&self.log, &other.log);
        let shorter = one.length().min(other.length());
        let differs = |&index: &usize| match (one.entry(index - 1), other.entry(index - 1)) {
            (Some(one), Some(other)) => one != other,
            _ => one.end(index).zip(other.end(index)).is_some_and(|(a, b)| a != b),
        };
        let first = one.start().length.max(other.start().length).max(1);
        (first..=last.min(shorter)).find(differs).or((shorter < last).then_some(shorter + 1))
    }

    /// Whether all commands have taken effect, if this server is the leader `me`.
    fn has_executed(&self, me: NodeId, orders: &[Order]) -> bool {
        let target = orders.iter().rev().find_map(|order| match order {
            ChangeMembers(_, new) => Some(Configuration(vec![set(new)])),
            _ => None,
        });
        // Only the leader of term 1 is ordered to transfer. A split vote may leave term 1 without
        // a leader, which a snapshot would hide, and a membership change may remove the leader.
        let may_lack_leader = self.log.entry(0).is_some_and(|(term, _)| *term > 1)
            || self.log.start().length > 0
            || target.is_some();
        let is_excused = may_lack_leader && self.current_term() > 1;
        let is_done = |order: &Order| match *order {
            ChangeMembers(..) => self.log.members(self.commit_index) == target.as_ref(),
            TransferLeadership(to) => me == NodeId(to) || is_excused,
            StartElection => self.current_term() > 1,
        };
        let is_member = target.iter().all(|members| members.all().any(|member| member == me));
        is_member && orders.iter().all(is_done)
    }
}

/// A server's configuration at an index of its log.
fn configuration(server: &Node<'_, Server>, index: usize) -> Configuration {
    let first = || Configuration(vec![NodeId::all(server.config.members).collect()]);
    server.log.members(index).cloned().unwrap_or_else(first)
}

/// Adds the five safety properties to a scenario.
pub fn safe(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario
        .each_pair(ONE_LEADER, election_safety)
        .monitor_nodes(APPEND_ONLY, (), |(), event, node| match (event, node) {
            (Event::Marked(_, mark), Some(node))
                if mark.of(OVERWRITES).is_some() && node.leads() =>
            {
                Err(format!("{} leads term {}, and cuts its log", node.id, node.current_term()))
            }
            _ => Ok(()),
        })
        .each_pair(MATCHING, log_matching)
        .each_pair(COMPLETE, leader_completeness)
        .each_pair(SAME, state_machine_safety)
}

fn election_safety(one: &Node<'_, Server>, other: &Node<'_, Server>) -> bool {
    let term = one.current_term();
    let are_rivals = one.leads() && other.leads() && other.current_term() == term;
    holds!(
        !are_rivals,
        "{} and {} both lead term {term}",
        one.id.min(other.id),
        one.id.max(other.id)
    )
}

fn log_matching(one: &Node<'_, Server>, other: &Node<'_, Server>) -> bool {
    let mut indices = one.log.start().length..=one.log.length();
    let common = indices.rfind(|index| one.log.end(*index) == other.log.end(*index));
    let Some(common) = common else { return true };
    let Some(index) = one.first_difference(other, common) else { return true };
    holds!(
        false,
        "two logs have the same term at index {common}, but {}",
        difference(one, other, index)
    )
}

fn leader_completeness(leader: &Node<'_, Server>, other: &Node<'_, Server>) -> bool {
    if !leader.leads() || leader.current_term() < other.current_term() {
        return true;
    }
    let Some(index) = leader.first_difference(other, other.commit_index) else { return true };
    holds!(
        false,
        "{} leads term {} and {} has commit_index {}, but {}",
        leader.id,
        leader.current_term(),
        other.id,
        other.commit_index,
        difference(leader, other, index)
    )
}

fn state_machine_safety(one: &Node<'_, Server>, other: &Node<'_, Server>) -> bool {
    let applied = one.commit_index.min(other.commit_index);
    let Some(index) = one.first_difference(other, applied) else { return true };
    holds!(
        false,
        "two servers have applied their logs up to index {applied}, but {}",
        difference(one, other, index)
    )
}

/// Says what two logs have at an index. The text is the same for both orders of the servers.
fn difference(one: &Node<'_, Server>, other: &Node<'_, Server>, index: usize) -> String {
    let has = |server: &Node<'_, Server>| {
        format!("{} has {}", server.id, words::entry_at(&server.log, index))
    };
    let (first, second) = if one.id < other.id { (one, other) } else { (other, one) };
    format!("at index {index} {} and {}", has(first), has(second))
}

/// The text of a server's configuration at an index of its log.
fn shown_configuration(server: &Node<'_, Server>, index: usize) -> Shown {
    words::configuration(&configuration(server, index))
}

/// Says which servers are leaders, and of which terms.
fn leadership(system: &System<'_, Server>) -> String {
    let leaders = system.nodes().filter(|server| server.leads());
    let leaders =
        leaders.map(|leader| format!("{} leads term {}", leader.id, leader.current_term()));
    match Vec::from_iter(leaders) {
        none if none.is_empty() => "no server is a leader".to_owned(),
        leaders => leaders.join(" and "),
    }
}

/// Adds the invariant that a leader whose whole log is committed is not in joint consensus.
pub fn ends_changes(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.each_node(ENDS, |server| {
        let committed = server.log.members(server.commit_index);
        let is_joint = committed.is_some_and(|configuration| configuration.0.len() > 1);
        holds!(
            !(server.leads() && server.commit_index == server.log.length() && is_joint),
            "{} leads and has committed its whole log, but its configuration is still {}",
            server.id,
            shown_configuration(server, server.commit_index)
        )
    })
}

/// Adds the liveness property that whenever no leader is connected to a majority, one eventually
/// is. A finite state space has finitely many terms, so the last such leader is stable.
pub fn live(scenario: Scenario<Server>) -> Scenario<Server> {
    let is_led = |system: &System<'_, Server>| {
        system.nodes().filter(|it| it.leads() && it.has_committed_in_term()).any(|leader| {
            let follows = |id: &NodeId| {
                let is_heard = !system.blocked(*id, leader.id);
                let role = system.state(*id).map(|it| &it.role);
                *id == leader.id || is_heard && role == Some(&Role::Follower(Some(leader.id)))
            };
            configuration(&leader, leader.commit_index).agree(follows)
        })
    };
    let is_led_again = move |system: &System<'_, Server>| {
        holds!(
            is_led(system),
            "no leader has committed in its term and hears a majority of followers; {}",
            leadership(system)
        )
    };
    scenario.leads_to(STAYS, move |system| !is_led(system), is_led_again)
}

/// Adds the invariant that no later leader exists while a leader may serve reads by its lease.
///
/// A property can't read timers. Until a server pauses, a leader steps down as soon as its lease
/// expires, so its role shows whether it has a lease. After a pause only linearizability is judged.
pub(super) fn exclusive_leases(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.always(EXCLUSIVE, |system| {
        let has_paused = system.left.pauses < system.instance.params.faults.pauses;
        let leaders = || system.nodes().filter(|server| server.leads());
        let latest = leaders().map(|leader| leader.current_term()).max();
        let mut holders = leaders().filter(|leader| leader.has_committed_in_term());
        let is_latest = |holder: Node<'_, Server>| {
            holds!(
                Some(holder.current_term()) == latest,
                "{}, but {} still has its lease",
                leadership(system),
                holder.id
            )
        };
        has_paused || holders.all(is_latest)
    })
}

/// Adds the invariant from which [`exclusive_leases`] follows: while a leader has a lease, a
/// majority refuses to vote or is down. It applies if the members don't change, and until a server
/// pauses.
pub(super) fn backed_leases(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.always(BACKED, |system| {
        let has_paused = system.left.pauses < system.instance.params.faults.pauses;
        let refuses = |id: &NodeId| system.state(*id).is_none_or(|server| server.heard_from_leader);
        let mut holders =
            system.nodes().filter(|server| server.leads() && server.has_committed_in_term());
        let is_backed = |holder: Node<'_, Server>| {
            let members = configuration(&holder, holder.commit_index);
            holds!(
                members.agree(refuses),
                "{} has a lease in term {}, but {:?} of its members {} would grant a vote",
                holder.id,
                holder.current_term(),
                Vec::from_iter(members.all().filter(|id| !refuses(id))),
                words::configuration(&members)
            )
        };
        has_paused || holders.all(is_backed)
    })
}

/// Adds the invariant that a leader appends a configuration only after it has committed the
/// previous one and an entry of its own term. The new configuration must add or remove one server,
/// or else enter or leave joint consensus, so that its quorums intersect the previous ones.
pub(super) fn stepwise_changes(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.each_node(STEPWISE, |server| {
        let uncommitted = server.log.after(server.commit_index).iter();
        let mut changes = uncommitted.filter_map(|(term, command)| match command {
            ConfigurationEntry(members) => Some((*term, members)),
            _ => None,
        });
        let Some((term, next)) = changes.next_back() else { return true };
        let is_step = match (&configuration(server, server.commit_index).0[..], &next.0[..]) {
            ([old], [new]) => old.symmetric_difference(new).count() <= 1,
            ([current], [old, _]) => current == old,
            ([_, new], [target]) => new == target,
            _ => false,
        };
        let is_own = server.leads() && term == server.current_term();
        holds!(
            !is_own || is_step && server.has_committed_in_term() && changes.next().is_none(),
            "{} leads term {term}, and changes the members from {} to {} while its commit_index \
             is {} and its log is {:?}",
            server.id,
            shown_configuration(server, server.commit_index),
            words::configuration(next),
            server.commit_index,
            words::indexed_entries(&server.log)
        )
    })
}

/// Adds the invariant that a candidate or pre-candidate is a member of its latest configuration or
/// of its committed one. Any other server could only disrupt the cluster.
pub(super) fn members_campaign(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.each_node(MEMBERS_ONLY, |server| {
        let is_member = |index| configuration(server, index).all().any(|id| id == server.id);
        let campaigns = matches!(server.role, Role::PreCandidate(_) | Role::Candidate(_));
        holds!(
            !campaigns || is_member(server.commit_index) || is_member(server.log.length()),
            "{} campaigns, but its committed configuration is {} and its latest one is {}",
            server.id,
            shown_configuration(server, server.commit_index),
            shown_configuration(server, server.log.length())
        )
    })
}

/// Adds the property that the target of a leadership transfer starts its election with a log that
/// is as up to date as the former leader's. Otherwise the voters might refuse it.
pub(super) fn caught_up_targets(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.monitor_nodes(CAUGHT_UP, LogPosition::default(), |required, event, node| {
        match (event, node) {
            (Event::Sent(_, _, (_, TimeoutNow)), Some(leader)) => *required = leader.log.last(),
            (Event::Sent(target, _, (_, RequestVote(end, true))), _) if *end < *required => {
                let [end, required] = [*end, *required].map(words::position);
                return Err(format!("the log of {target} ends at {end}, before {required}"));
            }
            _ => {}
        }
        Ok(())
    })
}

/// Adds the invariant that a snapshot has the same configuration as every log that contains the
/// snapshot's last entry.
pub(super) fn configured_snapshots(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.each_pair(CONFIGURED, |one, other| {
        let end = one.log.start();
        let [saved, logged] = [one, other].map(|server| server.log.members(end.length));
        holds!(
            other.log.end(end.length) != Some(end) || saved == logged,
            "at index {}, the snapshot of {} has the configuration {}, but the log of {} has {}",
            end.length,
            one.id,
            or_none(saved.map(words::configuration)),
            other.id,
            or_none(logged.map(words::configuration))
        )
    })
}

/// Adds the invariant that no power loss can take back what a running server has in its log.
pub(super) fn durable(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.always(DURABLE, |system| {
        system.nodes().all(|server| voting::survives_power_loss(system, server.id, &server.log))
    })
}

/// Adds the invariant that each operator command causes at most one election, and each fault at
/// most two. It applies only if messages take no time, because votes can be split otherwise. A
/// message that a partition holds back does take time.
pub(super) fn few_terms(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.always(FEW_TERMS, |system| {
        let world = &system.instance.params;
        let [budget, left] = [&world.faults, &system.left]
            .map(|faults| faults.losses + faults.partitions + faults.crashes + faults.pauses);
        let last = 1 + system.config.orders.len() as Term + 2 * (budget - left);
        let is_instant = world.delay == Some((0, 0))
            && world.drift == 0
            && (world.faults.partitions == 0 || world.in_flight == InFlight::Dropped);
        let is_justified = |server: Node<'_, Server>| {
            holds!(
                server.current_term() <= last,
                "{} is in term {}, but the faults and commands so far explain at most term {last}",
                server.id,
                server.current_term()
            )
        };
        !is_instant || system.nodes().all(is_justified)
    })
}

/// Adds the liveness property that, unless a fault occurs, some member eventually leads a cluster
/// in which every operator command has taken effect.
pub(super) fn obeyed(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.eventually(OBEYED, |system| {
        let has_had_fault = system.left != system.instance.params.faults;
        let mut leaders =
            system.nodes().filter(|server| server.leads() && server.has_committed_in_term());
        let orders = system.config.orders;
        holds!(
            has_had_fault || leaders.any(|leader| leader.has_executed(leader.id, orders)),
            "no leader has completed the operator commands {:?}; {}",
            Vec::from_iter(orders.iter().map(words::command)),
            leadership(system)
        )
    })
}

/// Adds the property that a leader sends an empty AppendEntries only as a new heartbeat. A follower
/// answers it by forwarding its open requests, so any other one could start an endless exchange.
/// It applies if there are no snapshots and consecutive heartbeats have different numbers.
pub(super) fn paced(scenario: Scenario<Server>) -> Scenario<Server> {
    scenario.monitor(PACED, BTreeMap::new(), |latest, event| {
        let Event::Sent(leader, to, (term, AppendEntries(_, entries, _, heartbeat))) = event else {
            return Ok(());
        };
        let previous = latest.insert((*leader, *to), (*term, *heartbeat));
        if entries.is_empty() && previous == Some((*term, *heartbeat)) {
            return Err(format!("{leader} sends {to} an empty AppendEntries between heartbeats"));
        }
        Ok(())
    })
}
