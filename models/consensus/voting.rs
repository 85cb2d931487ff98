//! The properties that the Paxos protocols share.
//!
//! Two different values are chosen only after several coincidences, so few seeds violate agreement.
//! The invariants from which agreement follows are violated at the first wrong message. They are
//! those of Lamport's specification `Voting`,
//! <https://github.com/tlaplus/Examples/blob/master/specifications/Paxos/Voting.tla>.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug, Formatter};

use models_parts::is_majority;
use models_parts::words::map;
use seedbed::prelude::*;
use seedbed::{holds, show};

use super::synod::Ballot;
use super::words;

pub const SAFE: &str = "every vote is safe";
pub const DURABLE: &str = "promises and votes are durable";
pub const SUCCEEDS: &str = "every call succeeds";

/// The number of an instance of Paxos, such as a slot of a log.
type Instance = u32;

/// A value that is proposed in an instance of Paxos.
pub trait Proposed: PartialEq {
    /// How the reason of a violation calls this value in this instance.
    fn describe(&self, instance: Instance) -> String;
}

/// A monitor's record of the promises, proposals and votes that have been sent.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Voting<V> {
    /// The highest ballot that each acceptor has promised.
    promised: BTreeMap<NodeId, Ballot>,
    proposals: BTreeMap<(Instance, Ballot), V>,
    voters: BTreeMap<(Instance, Ballot), BTreeSet<NodeId>>,
}

/// Counterexamples list the changes of a monitor's state.
impl<V: Proposed> Debug for Voting<V> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let promises =
            self.promised.iter().map(|(node, ballot)| (node, words::show_ballot(*ballot)));
        let accepted_by = self.proposals.iter().map(|(&(instance, ballot), value)| {
            let proposal = show!("{} in {}", value.describe(instance), words::show_ballot(ballot));
            let voters = self.voters.get(&(instance, ballot));
            (proposal, voters.cloned().unwrap_or_default())
        });
        show!(Voting { promised: map(promises), accepted_by: map(accepted_by) }).fmt(f)
    }
}

impl<V> Default for Voting<V> {
    fn default() -> Self {
        Voting { promised: BTreeMap::new(), proposals: BTreeMap::new(), voters: BTreeMap::new() }
    }
}

impl<V: Proposed> Voting<V> {
    /// Records that an acceptor has started, or restarted with this promise on its disk.
    pub fn record_boot(&mut self, acceptor: NodeId, saved: Ballot) -> Result<(), String> {
        let promised = *self.promised.entry(acceptor).or_default();
        if saved < promised {
            let [promised, saved] = [promised, saved].map(words::show_ballot);
            return Err(format!(
                "{acceptor} promised ballot {promised}, but restarts with ballot {saved}"
            ));
        }
        Ok(())
    }

    /// Records a promise, which must not break an earlier one.
    pub fn record_promise(&mut self, acceptor: NodeId, ballot: Ballot) -> Result<(), String> {
        match self.promised.insert(acceptor, ballot) {
            Some(earlier) if earlier > ballot => {
                let [ballot, earlier] = [ballot, earlier].map(words::show_ballot);
                Err(format!("{acceptor} takes part in {ballot} after it promised {earlier}"))
            }
            _ => Ok(()),
        }
    }

    /// Records a proposal. It must be *safe*: no other value has been chosen, or can still be
    /// chosen, in a lower ballot.
    pub fn record_proposal(
        &mut self,
        instance: Instance,
        ballot: Ballot,
        value: V,
    ) -> Result<(), String> {
        let promises = self.promised.values().filter(|promised| **promised >= ballot).count();
        if !is_majority(promises, self.promised.len()) {
            let (value, ballot) = (value.describe(instance), words::show_ballot(ballot));
            return Err(format!("{value} is proposed before a majority promises ballot {ballot}"));
        }
        let earlier = self.proposals.range((instance, Ballot::default())..=(instance, ballot));
        for ((_, rival), other) in earlier.filter(|(_, other)| **other != value) {
            if *rival == ballot || self.is_choosable(instance, *rival) {
                let [value, other] = [&value, other].map(|value| value.describe(instance));
                let [ballot, rival] = [ballot, *rival].map(words::show_ballot);
                return Err(format!(
                    "{value} is proposed in ballot {ballot}, but ballot {rival} may choose {other}"
                ));
            }
        }
        self.proposals.insert((instance, ballot), value);
        Ok(())
    }

    /// Records a vote, which implies a promise.
    pub fn record_vote(
        &mut self,
        by: NodeId,
        instance: Instance,
        ballot: Ballot,
    ) -> Result<(), String> {
        self.voters.entry((instance, ballot)).or_default().insert(by);
        self.record_promise(by, ballot)
    }

    /// The value for which a majority has voted in one ballot. A ballot's proposer counts as a
    /// voter, because its own vote needs no message.
    pub fn chosen_value(&self, instance: Instance) -> Option<&V> {
        let from_instance = self.voters.range((instance, Ballot::default())..);
        let mut ballots = from_instance.take_while(|((other, _), _)| *other == instance);
        let (key, _) = ballots.find(|((_, ballot), voters)| {
            let votes = voters.len() + usize::from(!voters.contains(&ballot.proposer));
            is_majority(votes, self.promised.len())
        })?;
        self.proposals.get(key)
    }

    pub fn acceptors(&self) -> impl Iterator<Item = NodeId> {
        self.promised.keys().copied()
    }

    /// Whether a majority has voted in this ballot, or still may.
    fn is_choosable(&self, instance: Instance, ballot: Ballot) -> bool {
        let voters = self.voters.get(&(instance, ballot));
        let supporters = self.promised.iter().filter(|(acceptor, promised)| {
            **promised <= ballot || voters.is_some_and(|voters| voters.contains(acceptor))
        });
        is_majority(supporters.count(), self.promised.len())
    }
}

/// Whether no running node could lose a save in a power loss. Between two steps, its messages may
/// already depend on every save.
pub fn is_durable<P: Protocol>(system: &System<'_, P>) -> bool {
    system.nodes().all(|node| survives_power_loss(system, node.id, node.disk()))
}

/// Whether the state on which a node relies is the one that it would find after a power loss.
pub fn survives_power_loss<P: Protocol>(
    system: &System<'_, P>,
    node: NodeId,
    state: &P::Disk,
) -> bool {
    let durable = system.durable(node);
    holds!(
        state == durable,
        "{node} relies on {}, but only {} is synced",
        P::show_disk(state),
        P::show_disk(durable)
    )
}

/// The monitor of [`SUCCEEDS`].
pub fn succeeds<P: Protocol>((): &mut (), event: &Event<'_, P>) -> Result<(), String> {
    match event {
        Event::Ended(call, Outcome::Failed) => Err(format!("{call} fails")),
        Event::Ended(call, Outcome::Unknown) => Err(format!("{call} ends with an unknown outcome")),
        _ => Ok(()),
    }
}
