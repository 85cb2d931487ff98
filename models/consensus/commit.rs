//! The scenarios and properties that the atomic commit protocols share.
//!
//! A client asks node 0 to begin one transaction. The other nodes are the participants, and each
//! votes nondeterministically. A participant that has voted yes is *in doubt* until it learns the
//! decision: it may neither commit nor abort unilaterally.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use models_parts::words::map;
use models_parts::worlds;
use seedbed::prelude::*;
use seedbed::protocol::Checkable;
use seedbed::scenario::Assumption::{NoCrash, NoLoss, NoPartition, NoPause};
use seedbed::scenario::{InFlight, Links};
use seedbed::{Shown, holds, show};

pub const COORDINATOR: NodeId = NodeId(0);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Phase {
    #[default]
    Working,
    Prepared,
    Committed,
    Aborted,
}

/// An atomic commit protocol. Its configuration is the timeout, and a call returns the decision.
pub trait Commit: Checkable + Protocol<Config = u32, Op = (), Ret = Phase> {
    fn phase(disk: &Self::Disk) -> Phase;
}

pub const COMMITS: Marker<NodeId> = Marker::new("commits");
const VOTES_NO: Marker<NodeId> = Marker::new("a participant votes no");

pub const AGREE: &str = "all decide the same";
pub const DECIDES: &str = "nobody who is connected stays in doubt";
pub(super) const VALID: &str = "the outcome follows the votes";
pub(super) const COMMITS_AT_ONCE: &str = "without faults, the votes alone decide";

/// The role of a node in counterexamples.
pub(super) fn role(node: NodeId) -> &'static str {
    if node == COORDINATOR { "coordinator" } else { "participant" }
}

/// Shows the message that announces a decision.
pub(super) fn show_decision(decision: Phase) -> Shown {
    match decision {
        Phase::Committed => show!(Commit),
        Phase::Aborted => show!(Abort),
        Phase::Working | Phase::Prepared => show!(Undecided { phase: decision }),
    }
}

/// Chooses whether a participant votes no. Most votes are yes, so that simulations reach a commit.
pub fn says_no<P: Protocol>(ctx: &mut Context<P>) -> bool {
    let says_no = ctx.choose_from("may vote no", [false, true])
        && ctx.choose_from("votes no", [true, false, false, false]);
    if says_no {
        ctx.mark(VOTES_NO, ctx.me);
    }
    says_no
}

/// The durable phase of each node.
fn phases<'a, P: Commit>(system: &'a System<'_, P>) -> impl Iterator<Item = (NodeId, Phase)> + 'a {
    NodeId::all(system.nodes.len() as u8).map(|node| (node, P::phase(system.durable(node))))
}

/// Whether a node that is not isolated is in doubt.
fn doubts<P: Commit>(system: &System<'_, P>) -> bool {
    let is_cut_off = |node| worlds::isolated(system) == Some(node);
    phases(system).any(|(node, phase)| phase == Phase::Prepared && !is_cut_off(node))
}

/// Says in which phase each node's disk is.
fn shown_phases<P: Commit>(system: &System<'_, P>) -> String {
    format!("the durable states are {}", map(phases(system)))
}

/// A monitor's record of the votes and the outcome.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Transaction {
    /// The participants that have voted no. A crash may erase such a vote before it is saved.
    refusers: BTreeSet<NodeId>,
    is_committed: bool,
    returned: Option<Phase>,
}

impl Transaction {
    /// The monitor of [`VALID`]: no node commits if a participant votes no, and the call returns
    /// whether the transaction commits.
    fn is_valid<P: Commit>(&mut self, event: &Event<'_, P>) -> Result<(), String> {
        match event {
            Event::Marked(node, mark) if mark.of(VOTES_NO).is_some() => {
                self.refusers.insert(*node);
            }
            Event::Marked(_, mark) if mark.of(COMMITS).is_some() => self.is_committed = true,
            Event::Crashed(node) => self.refusers.retain(|refuser| refuser != node),
            Event::Ended(_, Outcome::Ok(phase)) => self.returned = Some(*phase),
            _ => {}
        }
        let outcome = if self.is_committed { Phase::Committed } else { Phase::Aborted };
        match (self.refusers.first(), self.returned) {
            (Some(node), _) if self.is_committed => {
                Err(format!("the transaction commits, but {node} votes no"))
            }
            (_, Some(phase)) if phase != outcome => {
                Err(format!("the call returns {phase:?}, but the outcome is {outcome:?}"))
            }
            _ => Ok(()),
        }
    }
}

/// The base scenario: two participants, and bounded delays.
pub fn scenario<P: Commit>() -> Scenario<P> {
    agreement()
        .leads_to(DECIDES, doubts, |system| holds!(!doubts(system), "{}", shown_phases(system)))
}

/// The base scenario without its liveness property.
fn agreement<P: Commit>() -> Scenario<P> {
    Scenario::<P>::new()
        .small(|world| worlds::timed(world).clients(1))
        .large(|world| world.delay(0..=2))
        .fifo()
        .nodes_min(2)
        .needs("one client with one call", |_, world| world.clients == 1 && world.calls == 1)
        .configure(|timeout, world| *timeout = 2 * worlds::timeout(world))
        .workload(|_| (COORDINATOR, ()))
        .always(AGREE, |system| {
            let any = |wanted| phases(system).any(|(_, phase)| phase == wanted);
            holds!(!(any(Phase::Committed) && any(Phase::Aborted)), "{}", shown_phases(system))
        })
        .never_deployed("it models one transaction, whose participants vote at random")
        .covers([COMMITS.name])
}

/// Isolates one node permanently.
pub fn cut_off<P: Commit>(scenario: Scenario<P>) -> Scenario<P> {
    scenario.small(|world| worlds::cut(world).lasting(true).crashes(0).losses(0)).may_block()
}

/// Five nodes with every kind of fault in the large world. The faults end, so simulations can check
/// that no node stays in doubt.
pub(super) fn all_faults<P: Commit>() -> Scenario<P> {
    agreement()
        // Retransmissions would pile up without limit at a node that is cut off or paused.
        .small(|world| world.in_flight(InFlight::Dropped).pause(1))
        .large(|world| worlds::rough(world).links(Links::Unordered).nodes(5).drift(1))
        .large(|world| world.losses(20).pauses(6).crashes(4).torn(2).power_losses(2).cancels(1))
        .unaffected(["drift"], "the timeout allows for it")
        .unaffected(["reordering"], "the order of the votes does not change the decision")
        .in_the_end(DECIDES, |system| {
            // A participant that has forgotten its yes is not in doubt, but misses a commit.
            let commits = |(_, phase): (NodeId, Phase)| phase == Phase::Committed;
            let is_uniform = phases(system).skip(1).all(commits) || !phases(system).any(commits);
            holds!(!doubts(system) && is_uniform, "{}", shown_phases(system))
        })
        .monitor(VALID, Transaction::default(), Transaction::is_valid)
}

/// A world with delays but no faults. The transaction aborts only if a participant votes no, and no
/// node sends a message that `follows_timeout`.
pub(super) fn no_faults<P: Commit>(follows_timeout: fn(&P::Msg) -> bool) -> Scenario<P> {
    agreement()
        .small(|world| world.delay(0..=1))
        .large(|world| world.links(Links::Unordered).nodes(5))
        .unaffected(["reordering"], "the order of the votes does not change the decision")
        .monitor(VALID, Transaction::default(), Transaction::is_valid)
        .assumes(COMMITS_AT_ONCE, &[NoLoss, NoPartition, NoPause, NoCrash])
        .monitor(COMMITS_AT_ONCE, false, move |is_refused, event| match event {
            Event::Sent(node, _, msg) if follows_timeout(msg) => {
                Err(format!("{node} times out and sends {}, without any fault", P::show_msg(msg)))
            }
            Event::Marked(_, mark) => {
                *is_refused |= mark.of(VOTES_NO).is_some();
                Ok(())
            }
            Event::Ended(_, Outcome::Ok(Phase::Aborted)) if !*is_refused => {
                Err("the transaction aborts, but no participant has voted no".to_owned())
            }
            _ => Ok(()),
        })
}

/// A variant of [`no_faults`] whose timeout is shorter than a round trip.
pub(super) fn hasty<P: Commit>(no_faults: &Scenario<P>) -> Scenario<P> {
    no_faults
        .variant("hasty")
        .about("The timeout is shorter than a round trip, so it expires without any fault.")
        .configure(|timeout, _| *timeout = 1)
        .violates(COMMITS_AT_ONCE)
}
