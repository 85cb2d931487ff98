//! Model checking: explores every interleaving of a small configuration.
//!
//! [`check()`] takes [`CheckOptions`] and returns a [`Checked`] with a [`Verdict`]. Most tests call
//! it through `Scenario::check`. `docs/designs/model-checking.md` is the manual.
//!
//! # The search
//!
//! The explicit search is breadth-first, one level at a time. Each level is the same set of states
//! in whatever order the states are found, so the counts, the verdict and the counterexample do not
//! depend on the number of threads. The counterexample is the first of the shortest ones, in the
//! order in which the world lists its actions.
//!
//! # State compression and caching
//!
//! Most transitions of a distributed system happen at one node. A node has few states, few messages
//! and few histories, but these combine into many global states. The checker therefore interns each
//! distinct component of a state, and each local state (a node with its inbox). A global state is a
//! short vector of ids, and is stored exactly, not as a hash.
//!
//! The interpreter executes a step only once for each state of its node. The result is cached
//! together with the components that the step read, and successors are assembled from the cached
//! results. All threads share one cache. On a sample of the states, an audit compares these
//! successors with those of the interpreter.
//!
//! The interner follows SPIN's COLLAPSE compression (Holzmann, 1997), and the cache follows
//! LTSmin's transition cache. The closest published work is Guerraoui and Yabandeh, "Model Checking
//! a Networked System Without the Network" (2011).
//!
//! # Reductions and large searches
//!
//! By default, the search drops *dead* messages, to which no receiver will ever react. Symmetry
//! reduction and partial-order reduction with sleep sets are optional. Persistent sets and quorum
//! steps are optional too, but they can only prove that no property is violated. See [`reduce`].
//!
//! A large world may go to a symbolic search instead: see [`Engine`].
//!
//! The [`scale`] module lets a search use the disk, checkpoints and several processes. The
//! `stateright` module runs the same worlds in stateright's checker, as a cross-check. Worlds that
//! are too large to exhaust are searched by novelty, on the same cached transitions.

// Each module uses only those below it in this list, and the options and results in this file:
//
//   novelty          the incomplete search for worlds that are too large to exhaust
//   passes, guided   choose the searches of a check
//   choice           whether a search is explicit or symbolic
//   symbolic         the search with a decision diagram
//   search           the level loop and the verdict of one search
//   scale, liveness  several processes and checkpoints; open calls, fair cycles and lassos
//   worker           expands one state
//   por              sleep sets, persistent sets and quorum steps
//   expand           cached transitions, and the successors that are assembled from them
//   bfs              parallel breadth-first search, also of stateright's actors
//   subsumption      skips the states that are also stored with larger fault budgets
//   canonical        dead messages and symmetry
//   store            the visited set
//   state            interned values, local states and packed states
//   threads          the division of work among threads
//   fallback         the reductions that a search gives up
//   space, reduce    what a search leaves out, and which reductions it applies
//   scc              strongly connected components
//   outcome          how a search ends, and why

#[doc(hidden)]
pub mod bfs;
mod canonical;
mod choice;
mod expand;
mod fallback;
#[doc(hidden)]
pub mod guided;
mod liveness;
#[doc(hidden)]
pub mod novelty;
mod outcome;
#[doc(hidden)]
pub mod passes;
mod por;
pub mod reduce;
pub mod scale;
#[doc(hidden)]
pub mod scc;
mod search;
#[doc(hidden)]
pub mod space;
#[doc(hidden)]
pub mod state;
mod store;
#[doc(hidden)]
pub mod subsumption;
mod symbolic;
mod threads;
mod worker;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use serde::{Deserialize, Serialize};

use crate::world::{Finding, Goal, Instance, Lasso, Transition, World};

use reduce::{InjectedBug, Reduce, ReductionSummary};

#[doc(hidden)]
pub use crate::released::checking::search;
pub use crate::released::checking::{Checked, Verdict, check, check_with};
pub use choice::Engine;
pub use outcome::{CheckOutcome, Stop};
#[doc(hidden)]
pub use search::{CutOff, SearchEvidence, search_space};
pub use symbolic::SymbolicSummary;

/// The model checker and the search order to use.
#[doc(alias = "engine")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
pub enum Search {
    /// seedbed's own model checker, breadth-first. Its counterexamples are shortest on any number
    /// of threads, unless a report says that a seed or the search by novelty has found one.
    #[default]
    Compact,
    /// stateright's breadth-first search. Counterexamples are shortest on one thread.
    StaterightBfs,
    /// stateright's depth-first search.
    StaterightDfs,
}

impl Search {
    /// Returns its name on the command line and in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Search::Compact => "compact",
            Search::StaterightBfs => "stateright-bfs",
            Search::StaterightDfs => "stateright-dfs",
        }
    }
}

/// The options of a model-checking run: engine, threads, limits and reductions.
#[derive(Clone, Copy, Debug)]
pub struct CheckOptions {
    /// The model checker and the search order.
    pub search: Search,
    /// The number of threads.
    pub threads: usize,
    /// The number of transitions after which the search stops, including those that lead to a known
    /// state.
    pub states_max: Option<usize>,
    /// The depth bound: the length of the longest path to explore, in states.
    pub depth_max: Option<usize>,
    /// The memory budget of the process, in bytes. The default is two thirds of the memory that is
    /// free on the machine or in its container.
    pub bytes_max: Option<u64>,
    /// Whether [`Search::Compact`] stores 64-bit fingerprints instead of states. A collision may
    /// hide states, so the verdict is never [`CheckOutcome::Holds`].
    #[doc(alias = "hash compaction")]
    pub fingerprints: bool,
    /// The state-space reductions of [`Search::Compact`].
    pub reduce: Reduce,
    /// A bug to inject into the reductions, for tests.
    #[doc(hidden)]
    pub injected_bug: InjectedBug,
    /// Whether to show progress on standard error.
    pub progress: bool,
}

impl Default for CheckOptions {
    fn default() -> Self {
        CheckOptions {
            search: Search::default(),
            threads: 1,
            states_max: None,
            depth_max: None,
            bytes_max: None,
            fingerprints: false,
            reduce: Reduce::default(),
            injected_bug: InjectedBug::None,
            progress: false,
        }
    }
}

impl CheckOptions {
    /// Returns the options of a search without any reduction, whose counts are comparable with
    /// those of other model checkers.
    pub fn full() -> Self {
        CheckOptions { reduce: Reduce::None, ..CheckOptions::default() }
    }

    /// Returns a description of the first option that [`check_with`] does not support, if any. Such
    /// an option needs all states in the memory of one process.
    pub fn refuses_scale(&self) -> Option<&'static str> {
        let refused = [
            (self.search != Search::Compact, "a stateright engine"),
            (self.fingerprints, "a search by fingerprints"),
            (self.reduce.symmetry(), "the reduction `symmetry`"),
            (self.reduce.order(), "the reduction `order`"),
            (self.reduce == Reduce::Persistent, "the reduction `persistent`"),
            (self.reduce == Reduce::Quorum, "the reduction `quorum`"),
        ];
        refused.into_iter().find_map(|(is_there, name)| is_there.then_some(name))
    }
}

/// The size of the second search that checks liveness, with a bounded number of copies of each
/// retransmitted message.
#[doc(alias = "bounded retransmissions")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct CountedCopies {
    /// The bound on the copies of each retransmitted message in flight: see
    /// [`Settings::resends`](field@crate::world::Settings::resends).
    pub resends: u32,
    /// The number of distinct states.
    pub states: usize,
    /// The number of transitions, plus the number of initial states.
    pub transitions: usize,
}

/// Model-checks an instance: explores every reachable state, unless a limit stops the search.
///
/// # Panics
/// If the options select one of stateright's searches. `seedbed::stateright::check` runs those.
#[doc(hidden)]
pub fn model_check(instance: &Arc<Instance>, options: CheckOptions) -> SearchResult {
    model_check_by(Engine::Explicit, instance, options)
}

/// [`model_check`] by the explicit search, the symbolic one, or whichever is faster.
#[doc(hidden)]
pub fn model_check_by(
    engine: Engine,
    instance: &Arc<Instance>,
    options: CheckOptions,
) -> SearchResult {
    model_check_watched(engine, instance, options, None, Watch::NONE)
}

/// Model-checks an instance with the disk, checkpoint or other processes that `scale` provides.
///
/// Each process of a distributed search calls this function, and all get the same result.
///
/// # Panics
/// If an option is [not supported](CheckOptions::refuses_scale).
#[doc(hidden)]
pub fn model_check_with(
    instance: &Arc<Instance>,
    options: CheckOptions,
    scale: &scale::Scale,
) -> SearchResult {
    model_check_watched(Engine::Explicit, instance, options, Some(scale), Watch::NONE)
}

/// How a caller ends the searches of a check early, with [`Stop::Superseded`].
#[derive(Clone, Copy)]
#[doc(hidden)]
pub struct Watch<'a> {
    /// Gets the transitions of each level, and returns whether the search ends there.
    pub after_level: &'a dyn Fn(usize) -> bool,
    /// A flag with which another thread ends the search within a level.
    pub is_cancelled: Option<&'a Arc<AtomicBool>>,
}

impl Watch<'_> {
    const NONE: Self = Watch { after_level: &|_| false, is_cancelled: None };
}

/// [`model_check_by`], or with a `scale` [`model_check_with`], for a caller that may end it early.
///
/// # Panics
/// As these do.
#[doc(hidden)]
pub fn model_check_watched(
    engine: Engine,
    instance: &Arc<Instance>,
    options: CheckOptions,
    scale: Option<&scale::Scale>,
    watch: Watch<'_>,
) -> SearchResult {
    // A checkpoint has the values of one instance, and a conditional property has its own.
    let scale = scale.filter(|it| it.checkpoint.is_none() || instance.exclusion().is_none());
    let Some(scale) = scale else {
        let search = |space: &space::Space, options| choice::search(engine, space, options, watch);
        let found = passes::decided(instance, options, search);
        return passes::livelock::decided(found, instance, options, &search);
    };
    assert_eq!(options.refuses_scale(), None, "this option needs an in-memory search");
    if scale.checkpoint.is_some() && instance.has_bound() {
        let reason = "a checkpoint can't tell whether the scenario's `bound` has changed: check \
                      without a checkpoint";
        return SearchResult::refused(Stop::Undecided(reason.to_owned()));
    }
    scale::resume::with_checkpoint(scale, instance, |instance| {
        passes::decided(instance, options, |space, options| {
            search::search_with(space, options, scale, watch)
        })
    })
}

/// The result of a model-checking run: the verdict, the counts and the counterexample.
#[derive(Debug)]
#[doc(hidden)]
pub struct SearchResult {
    /// The verdict.
    pub verdict: CheckOutcome,
    /// Whether every state was explored that is reachable within the declared bound. This can be
    /// true even if a liveness property is violated, or if the engine can't check liveness
    /// properties.
    #[doc(alias = "complete search")]
    pub exhausted: bool,
    /// The number of distinct states.
    pub states: usize,
    /// The number of transitions, plus the number of initial states.
    pub transitions: usize,
    /// The effect of the reductions, if any was requested or omitted something.
    pub reduction: Option<ReductionSummary>,
    /// The depth of the search: the number of states on the longest of the shortest paths. The
    /// initial state has depth 1.
    #[doc(alias = "diameter")]
    pub depth: usize,
    /// Whether some message is *repeatable*: its sender can retransmit it without changing state.
    /// The search delivers any number of copies of such a message, except while it checks liveness.
    #[doc(alias("repeatable", "retransmission"))]
    pub has_standing: bool,
    /// The size of the second search that checked liveness, if some message is repeatable.
    pub liveness: Option<CountedCopies>,
    /// Whether the liveness search dropped a retransmission because an equal message was in flight:
    /// see [`Settings::resends`](field@crate::world::Settings::resends).
    pub drops_resends: bool,
    /// What a search without a violation has tested.
    pub evidence: SearchEvidence,
    /// Whether every fair run is shown to become quiescent, and not only one from each state.
    pub always_quiescent: bool,
    /// The number of distinct histories that were checked.
    pub histories: usize,
    /// The wall-clock time of the check, in seconds.
    pub seconds: f64,
    /// The marks (coverage points) that some transition emitted.
    #[doc(alias = "coverage")]
    pub marks: BTreeSet<&'static str>,
    /// The counterexample: the path to the violation. It is empty if there is no violation.
    #[doc(alias = "counterexample")]
    pub trace: Vec<Transition>,
    /// The length of the stem, if the counterexample is a lasso: the number of steps before its
    /// cycle.
    #[doc(alias = "lasso")]
    pub cycle: Option<usize>,
    /// A run beyond the stored states that misses a goal. One search is then *incomplete*. The
    /// result of a whole check has the run only if it is a mere suspicion.
    pub missed_goal: Option<Box<MissedGoal>>,
    /// What only a symbolic search has, if this is its result.
    pub symbolic: Option<SymbolicSummary>,
}

/// A run of the world that misses the goal of a liveness property, or seems to. It need not be a
/// path of any search.
#[doc(hidden)]
pub struct MissedGoal {
    /// The property.
    pub goal: Goal,
    /// What the run violates, unless it is only a suspicion.
    pub violation: Option<Finding>,
    /// The start of the run.
    pub start: Transition,
    /// The world after the start.
    pub first: World,
    /// The steps from that world on.
    pub lasso: Lasso,
}

impl MissedGoal {
    /// The actions that lead to `first`: the start, or the given steps of a guided search.
    pub fn beginning(&self) -> Vec<Transition> {
        let given = self.first.system.instance.guide();
        if given.is_empty() { vec![self.start.clone()] } else { given }
    }
}

impl std::fmt::Debug for MissedGoal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MissedGoal").field("goal", &self.goal).finish_non_exhaustive()
    }
}

impl SearchResult {
    /// The result of a search that has not begun.
    fn refused(reason: Stop) -> SearchResult {
        SearchResult {
            verdict: CheckOutcome::Incomplete { reason },
            exhausted: false,
            states: 0,
            transitions: 0,
            reduction: None,
            depth: 0,
            has_standing: false,
            liveness: None,
            drops_resends: false,
            evidence: SearchEvidence::default(),
            always_quiescent: false,
            histories: 0,
            seconds: 0.0,
            marks: BTreeSet::new(),
            trace: Vec::new(),
            cycle: None,
            missed_goal: None,
            symbolic: None,
        }
    }

    /// Makes this result incomplete for `reason`. It keeps its counts, and loses its trace.
    fn undecided(self, reason: Stop) -> SearchResult {
        let verdict = CheckOutcome::Incomplete { reason };
        SearchResult { verdict, exhausted: false, trace: Vec::new(), cycle: None, ..self }
    }
}
