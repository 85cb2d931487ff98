//! The symbolic search: it keeps sets of states in a decision diagram, and closes them under the
//! steps by saturation (Ciardo, Lüttgen and Siminiceanu, 2001).
//!
//! A timed world is a few thousand combinations of nodes, multiplied by remaining times, messages
//! and histories. The diagram stores such a product as a sum.
//!
//! The states are those of the world, without any reduction but the merging of histories. Where it
//! matters how runs end, the search takes every delivery that the receiver ignores. The explicit
//! search takes one only if the receiver might react to it now or after the next step.
//!
//! The search judges the states with the same faults, calls and time together, when it has found
//! all of them. `breadth_first` finds violations of safety near the start if they have no end.
//!
//! Both searches learn their steps from one interpreter. After each proof, that interpreter audits
//! a sample of the diagram's states: they must violate nothing, and the diagram must have all their
//! successors. `sim-tests/both_searches.rs` compares the verdicts and the counts of the two
//! searches, on the included protocols and on random ones.

// Each module uses only those below it in this list:
//
//   evidence, whole_runs      the verdict: time, open calls, quiescence and liveness
//   bound                     the states that a declared bound cuts off
//   cycles, runs              fair cycles; paths and the audit, by the interpreter
//   reachable, breadth_first  all states; those near the start
//   conditions                the states that satisfy a condition
//   regions                   sets of states with any keys
//   predecessors, successors  the steps of whole sets, and saturation
//   keys, steps               what is learnt from the interpreter
//   transducers               ticks, partitions, faults of links and projections
//   recurrence                which steps may be in a cycle
//   labels, encoding, links   kinds of steps; a world as a key and a vector
//   limits, halt              when and why a search ends early
//   variables, diagram, cache

mod bound;
mod breadth_first;
mod cache;
mod conditions;
mod cycles;
mod diagram;
mod encoding;
mod evidence;
mod halt;
mod keys;
mod labels;
mod limits;
mod links;
mod predecessors;
mod reachable;
mod recurrence;
mod regions;
mod runs;
mod steps;
mod successors;
mod transducers;
mod variables;
mod whole_runs;

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use serde::Serialize;

use crate::process::{self, Progress, Shortage};
use crate::protocol::NodeId;
use crate::world::{Evaluator, HistoryForm, Instance, Kind};

use super::liveness::fair_sccs::Property;
use super::space::Space;
use super::state::ids::{CommonId, MsgId, SelectionId, TransducerId};
use super::state::interner::Table;
use super::{CheckOptions, CheckOutcome, SearchResult, Stop};
use breadth_first::BreadthFirst;
use cache::Cache;
use conditions::Condition;
use diagram::{Diagram, Set};
use encoding::Encoding;
use halt::{Halt, Obstacle};
use keys::{Facts, Keys};
use labels::Selection;
use predecessors::Followed;
use recurrence::Recurrence;
use regions::{Region, Regions};
use steps::Steps;
use successors::{Job, Span, Successors};
use transducers::Transducers;
use whole_runs::{Checked, Counterexample};

pub(super) use limits::{Allowance, WORK_PER_TRANSITION};

/// What only the report of a symbolic search has. Such a search knows no transitions and no depth,
/// and its counterexample need not be a shortest one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct SymbolicSummary {
    /// The properties that are proved. An incomplete search may have proved some.
    pub proved: Vec<&'static str>,
    /// Whether histories with the same linearizable continuations were merged. They are then
    /// counted once.
    pub merges_histories: bool,
}

/// The results of operations. They refer to vertices, which a collection of garbage renumbers.
#[derive(Default)]
struct Caches {
    images: Cache<(Set, TransducerId), Set>,
    preimages: Cache<(Set, Set, TransducerId), Set>,
    offers: Cache<(Set, NodeId), Span>,
    successors: Cache<(Set, Job, CommonId), Span>,
    inner_successors: Cache<(Set, CommonId), Set>,
    saturated: Cache<(Set, CommonId), Set>,
    sources: Cache<(Set, Set, Followed, CommonId), Set>,
    inner_sources: Cache<(Set, Set, SelectionId, CommonId), Set>,
    saturated_backwards: Cache<(Set, Set, SelectionId, CommonId), Set>,
    selected: Cache<(Set, Condition, CommonId), Set>,
    /// The lists of `offers`, and those of `successors`.
    offered: Vec<MsgId>,
    listed: Vec<Successors>,
}

/// A running search.
struct Symbolic<'a> {
    space: &'a Space,
    instance: Arc<Instance>,
    evaluator: Evaluator,
    encoding: Encoding,
    diagram: Diagram,
    caches: Caches,
    transducers: Transducers,
    steps: Steps,
    selections: Table<Selection, SelectionId>,
    keys: Keys,
    /// The facts about the key whose steps are taken.
    current: Rc<Facts>,
    regions: Regions,
    starts: Region,
    reached: Region,
    /// The reached states that are not expanded, because they lie beyond a declared bound.
    cut_off: Region,
    /// The search for violations near the start, while it goes on.
    breadth_first: Option<BreadthFirst>,
    /// The size of `reached`, and of what the current saturation has found.
    states: u64,
    states_in_progress: u64,
    is_exhausted: bool,
    /// What may be in a cycle, once all states are known.
    recurrence: Recurrence,
    /// The marks of the initial states, and those of the steps once the search for states ends.
    marks: BTreeSet<&'static str>,
    /// The indices of the properties that are proved.
    proved: Vec<usize>,
    /// Why the first liveness property that no run puts to the test means nothing.
    vacuous: Option<String>,
    options: CheckOptions,
    allowance: Allowance,
    is_cancelled: Option<&'a AtomicBool>,
    progress: Progress,
    /// Why the search must end. From then on, operations on sets have incomplete results.
    halt: Option<Halt>,
    /// The work at which the limits are looked at next.
    next_check: u64,
    /// The number of edges after the last collection of garbage.
    edges_kept: usize,
}

/// The result of a symbolic search.
pub(super) struct Attempt {
    pub found: SearchResult,
    /// What makes the world large, if the search has ended for lack of work or memory.
    pub cause_of_size: Option<String>,
}

/// Searches every state of one space, unless a limit stops it.
pub(super) fn search(
    space: &Space,
    options: CheckOptions,
    allowance: Allowance,
    is_cancelled: Option<&AtomicBool>,
) -> Attempt {
    let begin = Instant::now();
    if let Some(obstacle) = Obstacle::of(space) {
        let symbolic = Some(SymbolicSummary { proved: Vec::new(), merges_histories: false });
        let found = SearchResult { symbolic, ..SearchResult::refused(refusal(obstacle)) };
        return Attempt { found, cause_of_size: None };
    }
    let mut has_homes = space.instance.history == HistoryForm::None;
    let mut merges_histories = options.reduce.dead();
    loop {
        let mut search = Symbolic::new(space, options, has_homes);
        search.allowance = allowance;
        search.is_cancelled = is_cancelled;
        if merges_histories {
            search.evaluator.merge_histories();
        }
        let mut found = SearchResult::refused(Stop::Superseded);
        match search.decide(&mut found) {
            Err(Halt::ClientMoves) => has_homes = false,
            _ if search.evaluator.must_stop_merging() => merges_histories = false,
            result => {
                found.seconds = begin.elapsed().as_secs_f64();
                return search.attempt(found, result.err());
            }
        }
    }
}

fn refusal(obstacle: Obstacle) -> Stop {
    let reason = format!("the symbolic search leaves {obstacle} to the explicit one");
    match obstacle {
        Obstacle::Unconfirmed => Stop::Unconfirmed(reason),
        _ => Stop::Undecided(reason),
    }
}

impl<'a> Symbolic<'a> {
    fn new(space: &'a Space, options: CheckOptions, has_homes: bool) -> Self {
        let (first, _) = space.initial_states().next().expect("a world has a start");
        let mut regions = Regions::default();
        Symbolic {
            space,
            instance: Arc::clone(&space.instance),
            evaluator: space.evaluator(),
            encoding: Encoding::new(&first, has_homes),
            diagram: Diagram::new(limits::cache_max(options)),
            caches: Caches::default(),
            transducers: Transducers::new(),
            steps: Steps::new(),
            selections: Table::default(),
            keys: Keys::default(),
            current: Rc::default(),
            starts: regions.add(),
            reached: regions.add(),
            cut_off: regions.add(),
            regions,
            breadth_first: None,
            states: 0,
            states_in_progress: 0,
            is_exhausted: false,
            recurrence: Recurrence::default(),
            marks: BTreeSet::new(),
            proved: Vec::new(),
            vacuous: None,
            options,
            allowance: Allowance::UNLIMITED,
            is_cancelled: None,
            progress: Progress::start("states", None, options.progress),
            halt: None,
            next_check: 0,
            edges_kept: 0,
        }
    }

    /// Writes the verdict into `found`, with its counterexample or its evidence.
    fn decide(&mut self, found: &mut SearchResult) -> Result<(), Halt> {
        if let Some(Counterexample { violation, trace, cycle }) = self.first_violation(found)? {
            found.verdict = CheckOutcome::Violated(violation);
            found.trace = trace;
            found.cycle = cycle;
            return Ok(());
        }
        self.audit_ends()?;
        self.check_traits()?;
        found.always_quiescent = self.instance.needs_quiescence();
        found.verdict = match self.vacuous.take() {
            Some(reason) => CheckOutcome::Vacuous { reason },
            None => CheckOutcome::Holds,
        };
        Ok(())
    }

    fn check_traits(&self) -> Result<(), Halt> {
        let disagreement = self.instance.machine.disagreement();
        disagreement.map_or(Ok(()), |reason| Err(Halt::Stop(Stop::InconsistentTraits(reason))))
    }

    /// Judges all properties. Before it counts one as proved, it writes the evidence into `found`.
    fn first_violation(&mut self, found: &mut SearchResult) -> Checked {
        let explored = self.explore();
        self.breadth_first = None;
        // Steps that are learnt later may start in cut-off states, so their marks don't count.
        self.marks.extend(self.steps.marks());
        if let Some(violating) = explored? {
            return self.counterexample(&violating, &|_| None);
        }
        // The evidence for a property is a difference of counts, so these must be exact.
        if self.states == u64::MAX {
            return Err(Obstacle::ManyStates.into());
        }
        self.is_exhausted = true;
        let values = Vec::from_iter(self.encoding.nodes.iter().map(|it| it.values().len()));
        self.recurrence = Recurrence::of(self.steps.moves.iter().collect(), &values);
        let stuck = self.stuck_at_bound()?;
        if !stuck.is_empty() {
            return self.counterexample(&stuck, &|_| None);
        }
        if let Some(reason) = self.evaluator.undecided_histories().or(self.evaluator.doubt()) {
            return Err(Halt::Stop(Stop::Undecided(reason)));
        }
        self.audit_states()?;
        self.check_traits()?;
        found.evidence = self.evidence()?;
        self.note_proved(&|kind| !matches!(kind, Kind::Quiescent | Kind::Liveness(_)));
        for check in [Self::check_time, Self::check_answers, Self::check_quiescence] {
            if let Some(found) = check(self)? {
                return Ok(Some(found));
            }
        }
        self.note_proved(&|kind| kind == Kind::Quiescent);
        for property in Vec::from_iter(Property::all(&self.instance)) {
            if let Some(found) = self.check_liveness(property)? {
                return Ok(Some(found));
            }
            match self.vacuity(property)? {
                Some(reason) => _ = self.vacuous.get_or_insert(reason),
                None => self.proved.push(property.number),
            }
        }
        Ok(None)
    }

    fn note_proved(&mut self, is_proved: &dyn Fn(Kind) -> bool) {
        let properties = self.instance.properties.iter().enumerate();
        self.proved.extend(properties.filter(|(_, it)| is_proved(it.kind)).map(|(index, _)| index));
    }

    /// The names of the properties of which all parts are proved.
    fn proved_names(&self) -> Vec<&'static str> {
        let mut names = self.instance.property_names();
        for (index, property) in self.instance.properties.iter().enumerate() {
            if !self.proved.contains(&index) {
                names.retain(|name| *name != property.name);
            }
        }
        names
    }

    /// Completes a result with the counts, and with the reason for a halt.
    fn attempt(&mut self, mut found: SearchResult, halt: Option<Halt>) -> Attempt {
        let is_too_large = match &halt {
            Some(Halt::Stop(Stop::Shortage(it))) => *it != Shortage::Interrupted,
            Some(Halt::Allowance | Halt::Stop(Stop::MaxStates(_) | Stop::TablesFull)) => true,
            _ => false,
        };
        if process::interrupted() {
            process::note_orderly_end();
        }
        if let Some(halt) = halt {
            let reason = match halt {
                Halt::Obstacle(obstacle) => refusal(obstacle),
                Halt::Stop(stop) => stop,
                Halt::Allowance | Halt::ClientMoves | Halt::CannotMerge => Stop::Superseded,
            };
            if matches!(
                reason,
                Stop::NotPure(_) | Stop::InconsistentTraits(_) | Stop::Unconfirmed(_)
            ) {
                self.proved.clear();
            }
            found.verdict = CheckOutcome::Incomplete { reason };
        }
        found.exhausted = self.is_exhausted;
        found.states = usize::try_from(self.states).unwrap_or(usize::MAX);
        // An explicit search of an idle world has one level.
        found.depth = usize::from(self.is_exhausted && self.is_idle());
        found.histories = self.evaluator.histories();
        found.marks = self.marks.clone();
        let merges_histories = self.evaluator.has_merged();
        found.symbolic = Some(SymbolicSummary { proved: self.proved_names(), merges_histories });
        Attempt { found, cause_of_size: is_too_large.then(|| self.cause_of_size()) }
    }
}
