//! State-space reductions: which ones to apply, and their effect on a search.
//!
//! No reduction changes the verdict, and only subsumption may change the counterexample. A
//! reduction that would be unsound for a scenario is refused, and the search runs without it. With
//! a final phase, only symmetry is possible.
//! The searches of FIFO links with retransmissions use no reduction. With a declared bound, only
//! dead messages and symmetry are possible, and the search tests that the bound is symmetric.
//!
//! The arguments for soundness are in the source of the modules `canonical` and `por`, and of their
//! submodules. `seedbed reduce` tests them: it compares each scenario's reduced searches with its
//! full search, and fails if the verdict, the trace or the marks differ.
//!
//! # Dead messages and equal partitions
//!
//! A message is *dead* if its receiver ignores it now and in every later state. The search drops
//! each ignored message, and after each level it proves by induction that the message stays
//! ignored. If a step refutes that, the search starts again and keeps the message. So with few dead
//! messages, this reduction can be slower than none.
//!
//! - On FIFO links, every message has to be delivered in its turn, and none is dropped. Neither is
//!   one with an `in_the_end` property and `prompt=true` or a declared bound.
//! - With clocks, a run must deliver a dead message before its delay is over, and the search leaves
//!   out those steps. So it can only prove, and a second search that keeps dead messages finds any
//!   counterexample. They are kept at once with a `horizon`, a declared bound or a `liveness_view`,
//!   and if the scenario expects a violation.
//! - Monitors have already seen a dropped message being sent, and a message that causes a mark is
//!   not ignored.
//! - `always` and liveness properties can read the fault budgets, so with those, dead messages are
//!   kept while they can still be lost or duplicated.
//! - A second search that keeps dead messages finds the counterexample to a liveness or an
//!   `in_the_end` property. A scenario that expects such a counterexample keeps them at once.
//!
//! Among three nodes, each split cuts the same links as isolating one node. The search explores
//! such a partition once, and traces and properties see it as the first of the `partition_kinds`.
//! With symmetry reduction, it explores each of them.
//!
//! # Equivalent histories
//!
//! If linearizability is the only property that reads the history, then histories with the same
//! linearizable continuations are one, and a report counts them once. The search finds that out by
//! itself: it starts again with all histories if a condition reads one, if a response has items, or
//! if the translation of an operation for the object depends on its response. It also keeps all
//! histories with symmetry reduction, a declared bound or a `liveness_view`.
//!
//! # Symmetry
//!
//! The search stores the least image of a state under all permutations. So each orbit has exactly
//! one representative, and the sizes of the orbits add up to the states of the full search. The
//! report shows both numbers. The group may have at most 720 permutations.
//!
//! The reduction is refused with a liveness property, if a permutation changes the set of initial
//! states, and if the topology or the partitions depend on the order of ids: bridges, rings, and
//! splits of more than 16 nodes. With `in_the_end`, a symmetric protocol can fail the test of its
//! symmetry, because the path to quiescence delivers messages in the order of their senders.
//!
//! # Sleep sets
//!
//! Sleep sets save transitions, not states, and their bookkeeping costs time for each state. They
//! are refused with fingerprints, with more than 56 nodes and clients, and if a link has several
//! lanes or connections.
//!
//! # Persistent sets and quorum steps
//!
//! These two don't preserve shortest paths, so they are used only to prove that the properties
//! hold. If one ends without a proof, the default search gives the result. Both are refused with
//! clocks, with repeated retransmissions, and wherever sleep sets are.
//!
//! With persistent sets, the search takes only the steps of one node after the last fault, if no
//! other node or client can affect that node before it acts. They suit rings, trees and pipelines,
//! and save little where all nodes talk to each other. They are refused with `always`, and with
//! liveness properties other than `calls_return` and marks that must recur infinitely often. With
//! `in_the_end`, they are refused if there may be a cycle, and with `prompt=true`, lasting faults
//! or `ignored=deferred`.
//!
//! Quorum steps merge each delivery that sends nothing and changes only its receiver into the
//! receiver's next step that does more, unless a partition could still drop it. The intermediate
//! states are checked, but not stored. Quorum steps are refused with liveness properties, and if a
//! call may stay open in a cycle.
//!
//! # Subsumption
//!
//! With the setting `subsumption`, the search does not expand a state that it also has with larger
//! fault budgets. A counterexample keeps its length, but may be another one. Subsumption is refused
//! with liveness properties and a final phase, with sleep sets, persistent sets and quorum steps,
//! and unless all states are whole in one process. It is also refused if an `always` property uses
//! the untyped system, as `system.left` and `system.partition` do, or if a condition at quiescence
//! depends on the budgets. A search for livelocks has none, and neither has one that has had to
//! compress its states.

use std::collections::HashSet;
use std::sync::Arc;

use seedbed_support::plural::counted;
use serde::{Deserialize, Serialize};

use super::SearchResult;
use crate::world::{
    CALLS_RETURN, Instance, Kind, Links, Liveness, Partition, Property, Renaming, World,
};

pub use crate::released::checking::Reduction;

/// The most nodes and clients for sleep sets. Each of them, and each part of the world, has one
/// bit.
pub(super) const ACTORS_MAX: u32 = 56;

/// The state-space reductions to apply. A search skips a reduction that would be unsound for the
/// scenario, and [`ReductionSummary::refused`] says why.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
#[doc(alias = "state-space reduction")]
pub enum Reduce {
    /// No reduction: explore all states and all transitions.
    None,
    /// Symmetry reduction: explore one representative of states that differ only by a permutation
    /// of ids.
    Symmetry,
    /// Partial-order reduction with sleep sets: skip redundant orders of independent steps.
    #[doc(alias("partial-order reduction", "sleep sets"))]
    Order,
    /// Symmetry and partial-order reduction.
    Both,
    /// Drop dead messages, to which no receiver will ever react, and explore equivalent partitions
    /// and histories once.
    #[default]
    Dead,
    /// Symmetry, partial-order reduction and the removal of dead messages.
    All,
    /// `dead` with persistent sets: explore only the steps of one node if no other node can affect
    /// it.
    #[doc(alias = "stubborn sets")]
    Persistent,
    /// `dead` with quorum steps: a node that waits for a quorum receives enough replies in one
    /// transition.
    Quorum,
}

impl Reduce {
    /// Returns whether dead messages are dropped.
    pub fn dead(self) -> bool {
        matches!(self, Reduce::Dead | Reduce::All | Reduce::Persistent | Reduce::Quorum)
    }

    /// The name of its proof-only reduction, if it has one. Such a reduction can only prove that
    /// nothing is violated.
    fn proof_only(self) -> Option<&'static str> {
        match self {
            Reduce::Persistent => Some("persistent sets"),
            Reduce::Quorum => Some("quorum steps"),
            _ => None,
        }
    }

    /// Returns whether symmetry reduction is included.
    pub fn symmetry(self) -> bool {
        matches!(self, Reduce::Symmetry | Reduce::Both | Reduce::All)
    }

    /// Returns whether partial-order reduction with sleep sets is included.
    pub fn order(self) -> bool {
        matches!(self, Reduce::Order | Reduce::Both | Reduce::All)
    }
}

/// A bug in a reduction. Tests inject it to show that they would notice it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum InjectedBug {
    /// No bug.
    #[default]
    None,
    /// The representative of an orbit is not the least image, but the first image with the least
    /// parts, whatever is in flight.
    RoughImage,
    /// All steps of different nodes and clients are treated as independent.
    AllStepsCommute,
    /// Of two independent steps, each puts the other to sleep.
    BothOrders,
    /// A node stays in the sleep set although a message was sent to it.
    KeepsReceiversAsleep,
    /// Each message is dropped that its receiver ignores, whatever it does later.
    IgnoredIsDead,
    /// The proof that a message is dead leaves out crashes and pauses.
    NoFaultRevives,
    /// Dead messages are dropped although a property could see that they are lost.
    NobodyReadsBudgets,
    /// A counterexample that depends on all messages in flight is taken without the dead ones.
    TrustsTheEnd,
    /// A proof-only reduction is taken although a fault can still happen.
    NoFaultComes,
    /// A node goes first although its steps read the calls or the monitors.
    ReadsNothingShared,
    /// A node goes first although a later state of another node sends it a message.
    SeesOneStepAhead,
    /// A node goes first although a message could be consumed by a no-op delivery before it acts.
    NoneUsedUp,
    /// A node goes first although its state could violate a property with that of another node.
    NoPairSees,
    /// A node goes first although its steps may be in a cycle.
    NoProviso,
    /// The states after silent arrivals are not judged.
    NobodySeesSilence,
    /// Silent arrivals wait although they could lead to a deadlock.
    NoSilenceBlocks,
}

/// The reductions that a search makes: those that were requested and are sound in its world.
pub(super) struct Reductions {
    requested: Reduce,
    /// The renamings for symmetry reduction; empty without it.
    pub renamings: Vec<Renaming>,
    /// Whether partial-order reduction is on.
    pub sleeps: bool,
    /// [`Reduce::Persistent`] or [`Reduce::Quorum`], if one of them is on.
    pub proof_only: Option<Reduce>,
    pub drops_dead: bool,
    /// Whether a property may see that a dead message was lost or duplicated, by what is left of
    /// the budgets. Then it stays in flight as long as that can happen.
    pub shows_budgets: bool,
    /// Whether some partitions are equal, and explored once.
    pub merges_partitions: bool,
    pub injected_bug: InjectedBug,
    refused: Vec<Refusal>,
}

impl Reductions {
    pub fn new(
        instance: &Arc<Instance>,
        requested: Reduce,
        by_fingerprint: bool,
        injected_bug: InjectedBug,
    ) -> Self {
        let mut refused = Vec::new();
        let renamings = if requested.symmetry() { renamings(instance) } else { Ok(Vec::new()) };
        let renamings = renamings
            .map_err(|why| refused.push(Refusal::new(Reduce::Symmetry, &why)))
            .unwrap_or_default();
        let few = instance.settings().nodes + instance.settings().clients <= ACTORS_MAX;
        let sleeps = requested.order()
            && few
            && !by_fingerprint
            && !instance.has_final_phase()
            && !instance.has_bound()
            && !instance.layers().has_lanes;
        let needs = format!(
            "it needs exact states instead of fingerprints, and at most {ACTORS_MAX} nodes and \
             clients"
        );
        if requested.order() && instance.has_final_phase() {
            refused.push(Refusal::new(Reduce::Order, FINAL_PHASE_READS_ALL));
        } else if requested.order() && instance.has_bound() {
            refused.push(Refusal::new(Reduce::Order, HAS_BOUND));
        } else if requested.order() && instance.layers().has_lanes {
            refused.push(Refusal::new(Reduce::Order, HAS_LANES));
        } else if requested.order() && !sleeps {
            refused.push(Refusal::new(Reduce::Order, &needs));
        }
        let obstacle = keeps_dead(instance);
        if let Some(why) = obstacle.filter(|_| requested == Reduce::All) {
            refused.push(Refusal::new(Reduce::Dead, why));
        }
        let mut properties = instance.properties.iter().filter(|it| it.name != CALLS_RETURN);
        // If a condition at quiescence turns out to depend on the budgets, the search is repeated.
        let shows_budgets =
            properties.any(|it| matches!(it.kind, Kind::System | Kind::Liveness(_)));
        let mut reductions = Reductions {
            drops_dead: requested.dead() && obstacle.is_none(),
            shows_budgets: shows_budgets && injected_bug != InjectedBug::NobodyReadsBudgets,
            // Which of equal partitions is the first depends on the ids of the nodes.
            merges_partitions: requested.dead()
                && renamings.is_empty()
                && has_equal_partitions(instance),
            requested,
            renamings,
            sleeps,
            proof_only: requested.proof_only().map(|_| requested),
            injected_bug,
            refused,
        };
        if !few || by_fingerprint {
            reductions.give_up_proof_only(&needs);
        } else if let Some(why) = proof_only_obstacle(instance, reductions.persists()) {
            reductions.give_up_proof_only(why);
        }
        reductions
    }

    /// Whether equivalent histories may be merged. A renamed representative would be none.
    pub fn may_merge_histories(&self) -> bool {
        self.requested.dead() && self.renamings.is_empty()
    }

    pub fn persists(&self) -> bool {
        self.proof_only == Some(Reduce::Persistent)
    }

    /// Whether the topics of a state that have no steps matter, too.
    #[inline]
    pub fn lists_all(&self) -> bool {
        self.sleeps || self.proof_only.is_some()
    }

    /// Goes without the proof-only reduction.
    pub fn give_up_proof_only(&mut self, why: &str) {
        self.refused.extend(self.proof_only.take().map(|method| Refusal::new(method, why)));
    }

    /// Goes without symmetry reduction.
    pub fn give_up_symmetry(&mut self, why: &str) {
        self.renamings.clear();
        self.refused.push(Refusal::new(Reduce::Symmetry, why));
    }

    /// The summary of the reductions, if one was requested, or the default one has left something
    /// out. `states` and `transitions` count what the explored states represent.
    pub fn result(
        &self,
        states: usize,
        transitions: usize,
        has_dropped: bool,
        merges_histories: bool,
    ) -> Option<ReductionSummary> {
        let is_requested = !matches!(self.requested, Reduce::None | Reduce::Dead);
        let has_omitted = has_dropped || self.merges_partitions;
        (is_requested || has_omitted || merges_histories).then(|| ReductionSummary {
            merges_histories,
            reduce: self.requested,
            names: self.renamings.len() + 1,
            states,
            transitions,
            refused: self.refused.clone(),
        })
    }
}

const FINAL_PHASE_READS_ALL: &str = "the first final call depends on all nodes and messages";
const HAS_BOUND: &str = "a declared bound may cut off one order of two steps, and not the other";
const HAS_LANES: &str = "a link has several lanes or connections";

/// Why a world has no proof-only reduction: by persistent sets, or else by quorum steps.
fn proof_only_obstacle(instance: &Instance, persists: bool) -> Option<&'static str> {
    let settings = instance.settings();
    let sees_all = |it: &Property| match it.kind {
        Kind::System => true,
        Kind::Liveness(liveness) => {
            it.name != CALLS_RETURN && !matches!(liveness, Liveness::InfinitelyOften(_))
        }
        _ => false,
    };
    if instance.timed() {
        Some("in a timed world, each tick is a step of all nodes")
    } else if instance.has_final_phase() {
        Some(FINAL_PHASE_READS_ALL)
    } else if instance.has_bound() {
        Some(HAS_BOUND)
    } else if instance.layers().has_lanes {
        Some(HAS_LANES)
    } else if !persists {
        instance.liveness().next().map(|_| "liveness properties need fairness for each delivery")
    } else if instance.properties.iter().any(sees_all) {
        Some("a property reads the states of all nodes")
    } else if judges_rest(instance) && (settings.prompt || settings.lasting || !instance.uses_up())
    {
        Some("the steps that reach quiescence are not part of the search")
    } else {
        None
    }
}

/// Why dead messages stay in flight in a world, if they do.
fn keeps_dead(instance: &Instance) -> Option<&'static str> {
    let needs_runs = instance.has_bound()
        || instance.machine.annotations().view.is_some()
        || instance.expect.violated().is_some();
    if instance.timed() && instance.horizon() > 0 {
        Some("a node may ignore a message only until its clock shows a later time")
    } else if instance.timed() && needs_runs {
        Some("the runs of a timed world must deliver every message")
    } else if instance.has_final_phase() {
        Some(FINAL_PHASE_READS_ALL)
    } else if instance.settings().links == Links::Fifo {
        Some("on FIFO links, each message must arrive before the next")
    } else if instance.settings().prompt && judges_rest(instance) {
        Some("servers are not prompt in the steps that reach quiescence")
    } else if instance.has_bound() && judges_rest(instance) {
        Some("the steps that reach quiescence go beyond the declared bound")
    } else if instance.expect.violated().is_some_and(|it| needs_every_message(instance, it)) {
        Some("the expected counterexample needs every message")
    } else {
        None
    }
}

/// Whether only a search that keeps dead messages finds the right counterexample to a property. The
/// path to quiescence leads beyond the levels that are proven, and a cycle must repeat all that is
/// in flight. The search for a stuck call expands subsumed states, for which nothing is proven.
pub(super) fn needs_every_message(instance: &Instance, property: &str) -> bool {
    judges_rest(instance)
        || instance.liveness().any(|(_, name, _)| name == property)
        || property == CALLS_RETURN && instance.settings().subsumption == Some(true)
}

pub(super) fn judges_rest(instance: &Instance) -> bool {
    instance.properties.iter().any(|it| it.kind == Kind::Quiescent)
}

fn has_equal_partitions(instance: &Instance) -> bool {
    let (settings, nodes) = (instance.settings(), instance.nodes());
    settings.faults.partitions > 0 && {
        let all = Partition::all(&settings.partition_kinds, nodes);
        // No two splits are equal, and there may be very many.
        let mut others = all.iter().filter(|it| !matches!(it, Partition::Split(_)));
        others.any(|one| all.iter().any(|other| one != other && one.equals(*other, nodes)))
    }
}

/// The renamings of an instance, if its set of initial states is the same under each of them.
///
/// # Errors
/// Why symmetry reduction is not possible.
#[expect(clippy::mutable_key_type, reason = "the read set is no part of a world")]
fn renamings(instance: &Arc<Instance>) -> Result<Vec<Renaming>, String> {
    let renamings = instance.interchangeable()?;
    let starts: HashSet<World> = World::initial_states(instance).map(|(world, _)| world).collect();
    for by in renamings {
        if !starts.iter().all(|world| starts.contains(&world.renamed(by))) {
            return Err(format!("the set of initial states changes under the permutation {by}"));
        }
    }
    Ok(renamings.to_vec())
}

/// The effect of the reductions on a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ReductionSummary {
    /// The requested reductions.
    pub reduce: Reduce,
    /// The order of the symmetry group: the number of permutations, including the identity. It is 1
    /// without symmetry reduction.
    pub names: usize,
    /// The number of distinct states that the explored states represent. If dead messages are
    /// dropped, states are counted without them.
    pub states: usize,
    /// The number of transitions between the represented states, plus the number of initial states.
    pub transitions: usize,
    /// Whether histories with the same linearizable continuations were merged. They are then
    /// counted once.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub merges_histories: bool,
    /// For each requested reduction that was not applied, the reason.
    pub refused: Vec<Refusal>,
}

/// A requested reduction that a search has not applied. In JSON it is its text.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Refusal {
    /// The reduction, or [`Reduce::All`] if the search has applied none.
    pub method: Reduce,
    /// Why the reduction was not applied.
    pub reason: String,
}

impl Refusal {
    pub(crate) fn new(method: Reduce, reason: &str) -> Refusal {
        Refusal { method, reason: reason.to_owned() }
    }
}

impl std::fmt::Display for Refusal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let method = match self.method {
            Reduce::Dead => "dead messages",
            Reduce::Symmetry => "symmetry",
            Reduce::Order => "order",
            other => other.proof_only().unwrap_or("any method"),
        };
        write!(f, "{method}: {}", self.reason)
    }
}

impl Serialize for Refusal {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl ReductionSummary {
    /// The result of a search that supports no reduction, if one was requested.
    pub(super) fn unsupported(
        requested: Reduce,
        found: &SearchResult,
        why: &str,
    ) -> Option<ReductionSummary> {
        (!matches!(requested, Reduce::None | Reduce::Dead)).then(|| ReductionSummary {
            reduce: requested,
            names: 1,
            states: found.states,
            transitions: found.transitions,
            merges_histories: false,
            refused: vec![Refusal::new(Reduce::All, why)],
        })
    }

    fn refuses(&self, method: Reduce) -> bool {
        self.refused.iter().any(|refusal| refusal.method == method)
    }
}

impl std::fmt::Display for ReductionSummary {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let ReductionSummary { names, states, transitions, refused, .. } = self;
        for reason in refused {
            writeln!(f, "  not reduced by {reason}")?;
        }
        if self.reduce.dead() && !self.refuses(Reduce::All) {
            let dead = if self.refuses(Reduce::Dead) { "" } else { "dead messages and " };
            let histories = if self.merges_histories { " and histories" } else { "" };
            write!(
                f,
                "  {dead}equivalent partitions{histories} are omitted; `--reduce none` keeps them"
            )?;
            if refused.is_empty()
                && let Some(name) = self.reduce.proof_only()
            {
                write!(f, "\n  {name} omitted states that no property depends on")?;
            }
            if self.reduce != Reduce::All {
                return Ok(());
            }
            writeln!(f)?;
        }
        let states = counted(states, "state");
        write!(f, "  represents {states} and {}", counted(transitions, "transition"))?;
        if *names > 1 { write!(f, ", with {names} symmetries") } else { Ok(()) }
    }
}
