//! Leader election by majority vote, in numbered terms.
//!
//! This is Raft's election without the log: section 5.2 of <cite>Ongaro and Ousterhout, In Search
//! of an Understandable Consensus Algorithm (USENIX ATC 2014)</cite>,
//! <https://raft.github.io/raft.pdf>. A node that is asked for the leader and knows none starts an
//! election in a new term. Each node has one vote in each term, and persists it before responding.
//! A candidate that gets no majority in time either retransmits its request or starts the next
//! term.
//!
//! Guarantees, under message loss, duplication and reordering, and with any number of crashes:
//! **there is at most one leader in each term**. A leader is eventually elected only if there is a
//! single candidate (`one-candidate`). Several candidates may split the vote forever (Fischer,
//! Lynch and Paterson, *Impossibility of Distributed Consensus with One Faulty Process*, 1985,
//! <https://doi.org/10.1145/3149.214121>).
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::prelude::*;
use seedbed::scenario::{CALLS_RETURN, Clocks};
use seedbed::{Shown, holds, show};

use crate::consensus::voting::is_durable;
use crate::parts::recovery;

/// A term number. The first election is in term 1.
pub type Term = u32;

const IS_ELECTED: Marker<Term> = Marker::new("is elected");

#[derive(Debug, PartialEq)]
pub enum Bug {
    ForgetsVote,
    SaveAfterSend,
    /// A node votes for every candidate. This happened in Elasticsearch, when a node could reach
    /// two others that could not reach each other (issue 2488, 2012).
    VotesForAll,
    CountsNoVotes,
    /// A voter refuses a retransmitted request from the candidate that it has voted for.
    RefusesAgain,
}

/// The bugs in how the result of an election spreads.
#[derive(Debug, PartialEq)]
#[non_exhaustive]
pub enum AnnouncementBug {
    /// The winner does not announce itself.
    SilentWinner,
    /// A node accepts the delayed announcement of an earlier term.
    FollowsOldLeader,
}

settings! {
    #[derive(Clone, Copy, Default)]
    pub struct Config {
        /// The last term in which a node may start an election.
        pub terms: Term,
        /// How long a candidate waits before it retransmits; 0 if it starts a new term instead.
        pub patience: u32,
    }
    switches {
        forgets_vote = true => ForgetsVote, saves_late = true => SaveAfterSend,
        votes_for_all = true => VotesForAll, counts_no_votes = true => CountsNoVotes,
        refuses_again = true => RefusesAgain
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// RequestVote: the sender is a candidate in this term.
    RequestVote(Term),
    /// RequestVote response: the vote for this term is granted.
    #[doc(alias = "RequestVoteResponse")]
    Vote(Term),
    /// The sender announces that it is the leader of this term.
    Lead(Term),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// Election timeout: the candidate still knows no leader.
    #[doc(alias = "election timeout")]
    AskAgain,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct WhoLeads;

/// The persistent state of a node: Raft's `currentTerm` and `votedFor`.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Ballot {
    /// The latest term that the node knows.
    term: Term,
    /// The candidate for which the node has voted in `term`.
    vote: Option<NodeId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct TermElection {
    ballot: Ballot,
    /// The votes for this node, if it is a candidate.
    votes: BTreeSet<NodeId>,
    /// The leader of the term, if it is known.
    leader: Option<NodeId>,
    asked: BTreeSet<CallId>,
}

impl Protocol for TermElection {
    types!(Config = Config, Msg = Msg, Timer = Timer, Disk = Ballot, Op = WhoLeads, Ret = NodeId);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        TermElection { ballot: *ctx.disk(), ..TermElection::default() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, WhoLeads) => {
                self.asked.insert(call);
                match self.leader {
                    Some(leader) => self.follow(leader, ctx),
                    None => self.ask(ctx),
                }
            }
            Fired(Timer::AskAgain) => self.ask(ctx),
            Recv(from, Msg::RequestVote(term)) => {
                self.enter(term);
                let again = self.ballot.vote == Some(from) && !ctx.has(Bug::RefusesAgain);
                let free = self.ballot.vote.is_none() || ctx.has(Bug::VotesForAll);
                if term == self.ballot.term && (free || again) {
                    self.ballot.vote = Some(from);
                    self.vote(from, ctx);
                }
            }
            Recv(from, Msg::Vote(term)) if term == self.ballot.term && self.stands() => {
                self.votes.insert(from);
                if self.votes.len() > ctx.nodes().len() / 2 {
                    self.lead(ctx);
                }
            }
            Recv(from, Msg::Lead(term))
                if term >= self.ballot.term || ctx.has(AnnouncementBug::FollowsOldLeader) =>
            {
                self.enter(term);
                self.follow(from, ctx);
            }
            Cancel(call) => drop(self.asked.remove(&call)),
            _ => {}
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("server")
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::RequestVote(term) => show!(RequestVote { term }),
            Msg::Vote(term) => show!(VoteGranted { term }),
            Msg::Lead(term) => show!(NewLeader { term }),
        }
    }

    fn show_timer(Timer::AskAgain: &Timer) -> Shown {
        show!("election timeout")
    }

    fn show_disk(ballot: &Ballot) -> Shown {
        show!(Disk { current_term: ballot.term, voted_for: ballot.vote })
    }

    fn show_state(state: &Self) -> Shown {
        show!(Server {
            current_term: state.ballot.term,
            voted_for: state.ballot.vote,
            votes_granted: state.votes,
            leader: state.leader,
            open_calls: state.asked,
        })
    }
}

impl TermElection {
    fn stands(&self) -> bool {
        !self.votes.is_empty()
    }

    /// Requests votes: again in the current term if the node is a candidate, or else in a new term.
    fn ask(&mut self, ctx: &mut Context<Self>) {
        if !self.stands() || ctx.config.patience == 0 {
            if self.ballot.term == ctx.config.terms {
                return;
            }
            self.enter(self.ballot.term + 1);
            self.ballot.vote = Some(ctx.me);
            self.votes.insert(ctx.me);
            self.save(ctx);
            if ctx.has(Bug::CountsNoVotes) {
                return self.lead(ctx);
            }
        }
        ctx.broadcast(ctx.others(), Msg::RequestVote(self.ballot.term));
        let waits = ctx.config.patience;
        ctx.arm(Timer::AskAgain, if waits > 0 { waits..=waits } else { 5..=20 });
    }

    /// Enters a later term, in which the node has its vote again.
    fn enter(&mut self, term: Term) {
        if term > self.ballot.term {
            self.ballot = Ballot { term, vote: None };
            self.votes.clear();
            self.leader = None;
        }
    }

    /// Sends the vote, which must be on the disk by then.
    fn vote(&mut self, candidate: NodeId, ctx: &mut Context<Self>) {
        if !ctx.has(Bug::SaveAfterSend) {
            self.save(ctx);
        }
        ctx.send(candidate, Msg::Vote(self.ballot.term));
        if ctx.has(Bug::SaveAfterSend) {
            self.save(ctx);
        }
    }

    fn lead(&mut self, ctx: &mut Context<Self>) {
        ctx.mark(IS_ELECTED, self.ballot.term);
        if !ctx.has(AnnouncementBug::SilentWinner) {
            ctx.broadcast(ctx.others(), Msg::Lead(self.ballot.term));
        }
        self.follow(ctx.me, ctx);
    }

    fn save(&self, ctx: &mut Context<Self>) {
        if !ctx.has(Bug::ForgetsVote) && *ctx.disk() != self.ballot {
            ctx.save(self.ballot);
            ctx.sync();
        }
    }

    fn follow(&mut self, leader: NodeId, ctx: &mut Context<Self>) {
        self.leader = Some(leader);
        self.votes.clear();
        ctx.disarm(Timer::AskAgain);
        for call in std::mem::take(&mut self.asked) {
            ctx.reply(call, leader);
        }
    }
}

const ONE_LEADER: &str = "one leader in each term";
const ELECTED: &str = "calls return the leader of their node's term";
const LEARNS: &str = "without faults, all nodes learn the last leader";
const DURABLE: &str = "a saved vote is durable between steps";

/// The scenarios: several candidates with a crash, and one candidate with message loss. A client
/// asks its own node for the leader.
pub fn scenarios() -> Vec<Scenario<TermElection>> {
    let elections = Scenario::<TermElection>::with_config(Config {
        terms: 2,
        patience: 0,
        ..Config::correct()
    })
    .named("term-election/majority")
    .workload(|client| (client.node(), WhoLeads))
    .monitor(ONE_LEADER, BTreeMap::new(), |leaders, event| match event {
        Event::Marked(node, mark) if let Some(term) = mark.of(IS_ELECTED) => {
            match *leaders.entry(term).or_insert(*node) {
                first if first == *node => Ok(()),
                first => Err(format!("{first} and {node} are elected in term {term}")),
            }
        }
        _ => Ok(()),
    })
    .covers([IS_ELECTED.name])
    .when_deployed(|scenario| scenario.with(|config| config.terms = Term::MAX))
    .deployable();
    let majority = elections
        .variant("majority")
        .about("A node persists its vote before responding: one leader in each term.")
        .small(|world| world.clients(2).crashes(1).torn(1))
        .large(|world| world.nodes(5).clients(5).calls(4).losses(5).duplicates(5))
        .large(|world| world.crashes(4).torn(2))
        // The last term may have no winner.
        .may_block();
    let one = elections
        .variant("one-candidate")
        .needs("one client, whose node is the only candidate", |_, world| world.clients <= 1)
        .about("A single candidate retransmits until it has a majority, despite message loss.")
        .clocks(Clocks::Perfect)
        .small(|world| world.nodes(2).clients(1).losses(1).delay(0..=1))
        .large(|world| world.nodes(5).losses(10))
        .with(|config| (config.terms, config.patience) = (1, 3))
        .calls_return();
    let listed = vec![
        majority.clone(),
        majority
            .breaks(Bug::ForgetsVote, ONE_LEADER)
            .about("A node loses its vote in a crash, and votes twice in one term.")
            .shows_bug("Well-known mistake", "A vote is not persisted, and is given twice."),
        majority
            .breaks(Bug::SaveAfterSend, ONE_LEADER)
            .about("A node crashes after sending its vote but before persisting it."),
        majority
            .breaks(Bug::VotesForAll, ONE_LEADER)
            .about("A node votes for every candidate, so two leaders are elected."),
        majority
            .breaks(Bug::CountsNoVotes, ONE_LEADER)
            .about("A candidate becomes the leader as soon as it has voted for itself.")
            .shows_bug("RaftNode", "A node that votes for itself leads."),
        one.clone(),
        one.breaks(Bug::RefusesAgain, CALLS_RETURN)
            .about("A voter ignores retransmissions, so a lost vote stalls the election.")
            .shows_bug("ktoso/akka-raft#29", "A repeated request for a vote is refused."),
    ];
    [listed, all_faults(&elections), split_vote(&elections)].concat()
}

const NEW_TERM: &str = "a split vote ends in a new term";

/// Two nodes may both be candidates, so that neither gets the other's vote.
fn split_vote(elections: &Scenario<TermElection>) -> Vec<Scenario<TermElection>> {
    let is_open = |system: &System<'_, TermElection>| {
        let is_undecided = |node: &TermElection| node.leader.is_none() && node.ballot.term == 1;
        system.left == system.instance.params.faults && system.nodes().all(|it| is_undecided(&it))
    };
    let split = elections
        .variant("split-vote")
        .about("A candidate without a majority starts the next term.")
        .clocks(Clocks::Perfect)
        .small(|world| world.nodes(2).clients(2).delay(0..=0))
        .large(|world| world.nodes(4).clients(4).calls(2).delay(0..=1))
        .may_block()
        .leads_to(NEW_TERM, is_open, move |system| {
            holds!(!is_open(system), "all nodes are in term 1, and none knows a leader")
        });
    vec![
        split.clone(),
        split
            .variant("same-term")
            .with(|config| config.patience = 3)
            .violates(NEW_TERM)
            .about("Two candidates only retransmit, and never get each other's vote."),
    ]
}

/// Whether all nodes know the winner of the last term, if it has one, and have answered their
/// calls. This is required only until a fault occurs.
fn is_known(system: &System<'_, TermElection>) -> bool {
    let has_had_fault = system.left != system.instance.params.faults;
    let last = system.nodes().map(|node| node.ballot.term).max();
    let mut leaders = system.nodes().filter(|node| node.leader == Some(node.id));
    let winner = leaders.find(|node| Some(node.ballot.term) == last).map(|node| node.id);
    has_had_fault
        || system.nodes().all(|node| {
            let (id, leader, calls) = (node.id, node.leader, &node.asked);
            holds!(
                leader == winner,
                "the last term's leader is {winner:?}, but {id} has {leader:?}"
            ) && holds!(winner.is_none() || calls.is_empty(), "{id} has not answered {calls:?}")
        })
}

/// The scenario with every fault and with properties of the calls, and its variants.
fn all_faults(elections: &Scenario<TermElection>) -> Vec<Scenario<TermElection>> {
    let all = elections
        .variant("all-faults")
        .about("Under every fault, a call returns the node that was elected in its node's term.")
        .small(|world| world.clients(2).crashes(1).torn(1).power_losses(1))
        .large(|world| world.nodes(5).clients(3).calls(4).losses(3).duplicates(5).partitions(2))
        .large(|world| world.pauses(2).crashes(4).torn(2).power_losses(2).cancels(2))
        .may_block()
        .monitor_nodes(ELECTED, BTreeSet::new(), |elected, event, node| match (event, node) {
            (Event::Marked(winner, mark), _) if let Some(term) = mark.of(IS_ELECTED) => {
                elected.insert((term, *winner));
                Ok(())
            }
            (Event::Ended(call, Outcome::Ok(leader)), Some(node))
                if !elected.contains(&(node.ballot.term, *leader))
                    || node.leader != Some(*leader) =>
            {
                let (id, term) = (node.id, node.ballot.term);
                Err(format!(
                    "{call} returns {leader}, which is not the leader of {id}'s term {term}"
                ))
            }
            _ => Ok(()),
        })
        .always(DURABLE, is_durable)
        .leads_to(LEARNS, |system| !is_known(system), is_known);
    vec![
        all.clone(),
        all.breaks(AnnouncementBug::SilentWinner, LEARNS)
            .about("The winner announces nothing, so the other nodes know no leader."),
        all.breaks(AnnouncementBug::FollowsOldLeader, ELECTED)
            .about("A delayed announcement makes a call return the leader of an earlier term."),
        all.breaks(recovery::Bug::NoSyncAtBoot, DURABLE)
            .about("A restarted node relies on a vote that a power loss can still take back."),
    ]
}
