//! The synod protocol: one instance of Paxos, as a component of a node.
//!
//! The sources are Lamport's *The Part-Time Parliament* (1998), section 2,
//! <https://doi.org/10.1145/279227.279229>, and *Paxos Made Simple* (2001),
//! <https://lamport.azurewebsites.net/pubs/paxos-simple.pdf>. An instance consists of an acceptor,
//! whose state must survive crashes, and sometimes a proposer, whose state need not. At most one
//! value is ever decided, under any message delay, loss, duplication and reordering. This requires
//! that every server persists its acceptor before it sends the messages that `hear` and `propose`
//! return. Termination is not guaranteed: two proposers may preempt each other forever.
//!
//! The owner of an instance sends its messages, persists its acceptor, and decides when to propose
//! again. A single decree needs one instance, and a log needs one for each slot.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use seedbed::protocol::{NodeId, Value};

/// The parameters of all instances: the servers, and the injected bugs.
#[derive(Clone, Copy, Debug)]
pub struct Rules {
    /// The number of servers. They are the first nodes.
    pub servers: u8,
    /// Whether a server that knows the decision sends it to a proposer that does not.
    pub teaches: bool,
    /// Bug: a promise counts for the current ballot, even if it was given to an earlier one.
    pub stale_promise: bool,
    /// Bug: a proposer always proposes its own value, even if another was accepted.
    pub ignores_accepted: bool,
}

impl Rules {
    /// The rules without bugs, for this number of servers.
    pub fn of(servers: u8) -> Rules {
        Rules { servers, teaches: true, stale_promise: false, ignores_accepted: false }
    }

    pub fn quorum(&self) -> usize {
        usize::from(self.servers / 2) + 1
    }

    pub fn others(&self, me: NodeId) -> impl Iterator<Item = NodeId> + use<> {
        NodeId::all(self.servers).filter(move |server| *server != me)
    }
}

/// A ballot. It is unique to its proposer, and greater than every ballot that the proposer has
/// seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ballot {
    pub round: u16,
    pub proposer: NodeId,
}

impl Default for Ballot {
    fn default() -> Self {
        Ballot { round: 0, proposer: NodeId(0) }
    }
}

/// A value, and the ballot in which it was accepted.
pub type Vote<V> = (Ballot, V);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg<V> {
    /// Prepare (phase 1a): a proposer asks for promises.
    Prepare(Ballot),
    /// Promise (phase 1b): the acceptor will ignore lower ballots, and reports its last vote.
    #[doc(alias = "Promise")]
    Prepared(Ballot, Option<Vote<V>>),
    /// Accept (phase 2a): a proposer asks for votes.
    Accept(Ballot, V),
    /// Accepted (phase 2b): the acceptor has voted in this ballot.
    Accepted(Ballot),
    /// The decision, for the learners: a majority has voted for this value.
    Decided(Ballot, V),
}

/// The acceptor, whose state must survive a crash.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Acceptor<V> {
    /// The promised ballot. Lower ballots are ignored.
    pub ballot: Ballot,
    pub accepted: Option<Vote<V>>,
    /// Whether the last vote is known to be the decision.
    pub decided: bool,
}

impl<V> Default for Acceptor<V> {
    fn default() -> Self {
        Acceptor { ballot: Ballot::default(), accepted: None, decided: false }
    }
}

/// The proposer of a ballot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Proposer<V> {
    /// The proposed value: the proposer's own, unless it had to adopt an earlier one.
    pub value: V,
    pub(super) prepares: BTreeMap<NodeId, Option<Vote<V>>>,
    pub(super) accepts: BTreeSet<NodeId>,
}

/// One instance at one server.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Synod<V> {
    pub acceptor: Acceptor<V>,
    /// The proposer, while this server leads a ballot.
    pub proposer: Option<Proposer<V>>,
}

/// What a server must send in response to a message, after it has persisted its acceptor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reaction<V> {
    Silence,
    /// A reply to the sender.
    Back(Msg<V>),
    /// A message for all other servers: a quorum has promised, so phase 2 begins.
    All(Msg<V>),
    /// A message for all other servers: the value is chosen, and this server is the first to know.
    Chosen(Msg<V>),
}

/// Mapping of the values in a message, for symmetry reduction.
impl<V> Msg<V> {
    pub fn map(&self, to: &impl Fn(&V) -> V) -> Self {
        match self {
            Msg::Prepare(ballot) => Msg::Prepare(*ballot),
            Msg::Prepared(ballot, vote) => Msg::Prepared(*ballot, map_vote(vote.as_ref(), to)),
            Msg::Accept(ballot, value) => Msg::Accept(*ballot, to(value)),
            Msg::Accepted(ballot) => Msg::Accepted(*ballot),
            Msg::Decided(ballot, value) => Msg::Decided(*ballot, to(value)),
        }
    }
}

impl<V> Acceptor<V> {
    pub fn map(&self, to: &impl Fn(&V) -> V) -> Self {
        Acceptor { accepted: map_vote(self.accepted.as_ref(), to), ..*self }
    }
}

impl<V> Synod<V> {
    pub fn map(&self, to: &impl Fn(&V) -> V) -> Self {
        let vote =
            |(server, vote): (&NodeId, &Option<Vote<V>>)| (*server, map_vote(vote.as_ref(), to));
        let proposer = self.proposer.as_ref().map(|proposer| Proposer {
            value: to(&proposer.value),
            prepares: proposer.prepares.iter().map(vote).collect(),
            accepts: proposer.accepts.clone(),
        });
        Synod { acceptor: self.acceptor.map(to), proposer }
    }
}

fn map_vote<V>(vote: Option<&Vote<V>>, to: &impl Fn(&V) -> V) -> Option<Vote<V>> {
    vote.map(|(ballot, value)| (*ballot, to(value)))
}

impl<V: Value> Synod<V> {
    /// Restores an instance from its saved acceptor. There is no proposer.
    pub fn of(acceptor: Acceptor<V>) -> Self {
        Synod { acceptor, proposer: None }
    }

    /// The decision, if this server knows it.
    pub fn decision(&self) -> Option<&V> {
        self.acceptor.accepted.as_ref().filter(|_| self.acceptor.decided).map(|(_, value)| value)
    }

    /// Starts a new ballot of this server. Its own promise is saved before the ballot is sent, so
    /// no ballot is used twice.
    pub fn propose(&mut self, me: NodeId, value: V) -> Msg<V> {
        let ballot = Ballot { round: self.acceptor.ballot.round.strict_add(1), proposer: me };
        self.acceptor.ballot = ballot;
        let prepares = BTreeMap::from([(me, self.acceptor.accepted.clone())]);
        self.proposer = Some(Proposer { value, prepares, accepts: BTreeSet::new() });
        Msg::Prepare(ballot)
    }

    /// Handles a message from another server.
    pub fn hear(&mut self, rules: &Rules, me: NodeId, from: NodeId, msg: Msg<V>) -> Reaction<V> {
        if self.acceptor.decided {
            return self.teach(rules, &msg);
        }
        match msg {
            Msg::Prepare(ballot) if self.acceptor.ballot < ballot => {
                self.acceptor.ballot = ballot;
                Reaction::Back(Msg::Prepared(ballot, self.acceptor.accepted.clone()))
            }
            Msg::Prepared(ballot, vote) => self.prepared(rules, me, from, ballot, vote),
            Msg::Accept(ballot, value) if self.acceptor.ballot <= ballot => {
                self.acceptor.ballot = ballot;
                self.acceptor.accepted = Some((ballot, value));
                Reaction::Back(Msg::Accepted(ballot))
            }
            Msg::Accepted(ballot) => self.accepted(rules, from, ballot),
            Msg::Decided(ballot, value) => {
                let accepted = Some((ballot, value));
                self.acceptor = Acceptor { ballot, accepted, decided: true };
                Reaction::Silence
            }
            Msg::Prepare(_) | Msg::Accept(..) => Reaction::Silence,
        }
    }

    /// Counts a promise. A quorum opens phase 2. The latest vote among the promises may have been
    /// decided, so it replaces the proposer's own value.
    fn prepared(
        &mut self,
        rules: &Rules,
        me: NodeId,
        from: NodeId,
        ballot: Ballot,
        vote: Option<Vote<V>>,
    ) -> Reaction<V> {
        let present = self.acceptor.ballot;
        let current = ballot == present || rules.stale_promise;
        let Some(proposer) = self.proposer.as_mut().filter(|_| current) else {
            return Reaction::Silence;
        };
        let heard_before = proposer.prepares.insert(from, vote).is_some();
        if heard_before || proposer.prepares.len() != rules.quorum() {
            return Reaction::Silence;
        }
        let youngest = proposer.prepares.values().flatten().max_by_key(|(ballot, _)| *ballot);
        if let Some((_, value)) = youngest.filter(|_| !rules.ignores_accepted) {
            proposer.value = value.clone();
        }
        proposer.accepts.insert(me);
        let value = proposer.value.clone();
        self.acceptor.accepted = Some((present, value.clone()));
        Reaction::All(Msg::Accept(present, value))
    }

    fn accepted(&mut self, rules: &Rules, from: NodeId, ballot: Ballot) -> Reaction<V> {
        let current = ballot == self.acceptor.ballot;
        let Some(proposer) = self.proposer.as_mut().filter(|_| current) else {
            return Reaction::Silence;
        };
        let heard_before = !proposer.accepts.insert(from);
        if heard_before || proposer.accepts.len() != rules.quorum() {
            return Reaction::Silence;
        }
        let value = proposer.value.clone();
        self.acceptor = Acceptor { ballot, accepted: Some((ballot, value.clone())), decided: true };
        Reaction::Chosen(Msg::Decided(ballot, value))
    }

    /// Answers after the decision, which never changes. Only a proposer that does not know it needs
    /// an answer.
    fn teach(&self, rules: &Rules, msg: &Msg<V>) -> Reaction<V> {
        match (&self.acceptor.accepted, msg) {
            (Some((ballot, value)), Msg::Prepare(_)) if rules.teaches => {
                Reaction::Back(Msg::Decided(*ballot, value.clone()))
            }
            _ => Reaction::Silence,
        }
    }
}
