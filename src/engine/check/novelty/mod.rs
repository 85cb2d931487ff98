//! A search by novelty, for worlds that are too large to exhaust. It finds deep violations of
//! safety properties, and proves nothing.
//!
//! The search keeps every state that it reaches, and prefers those with a new feature. It divides
//! its transitions between two ways of going on from them:
//!
//! - It expands them, best first, as in Lipovetzky and Geffner, "Best-First Width Search" (2017).
//! - It takes short random walks from them, as in Ecoffet et al., "Go-Explore" (2019). These cross
//!   the stretches in which nothing is new.
//!
//! A search has its own caches and one thread, so it is a function of its seed. Every path of its
//! space is a run of the world, except where clocks have stopped at the horizon.

// Each module uses only those below it in this list:
//
//   archive   the states, and which of them is worked on next
//   features  the novelty of a state
//   walk      the steps of a random walk
//   replay    the run of the world that a path stands for
//   spending  the faults and calls that a state has spent
//   shapes    values without their numbers
//   round     the limits that concurrent searches share
//   random    choices by a seed

mod archive;
mod features;
mod replay;
mod round;
mod shapes;
mod spending;
mod walk;

use std::convert::Infallible;
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use crate::world::{Cause, Instance, Random};

use super::bfs::{Sink, Worker as _};
use super::expand::cache::TransitionInfo;
use super::space::Space;
use super::state::shared::Shared;
use super::state::vector::StateVector;
use super::worker::Worker;
use super::{CheckOptions, CheckOutcome, SearchEvidence, SearchResult, Stop};
use archive::{Archive, StateId};
use features::{Features, Kind, NewFeatures};
use replay::Counterexample;
use round::Meter;
use spending::Spending;
use walk::Walker;

pub use round::Round;

/// The number of steps without a new pair of shapes after which a walk ends. One walk in
/// `LONG_WALK_PERIOD` has the limit `LONG_WALK` instead.
const SHORT_WALK: usize = 6;
const LONG_WALK: usize = 64;
const LONG_WALK_PERIOD: usize = 64;

/// No walk has more steps.
const WALK_STEPS_MAX: usize = 200;

/// Why a search ends.
enum End {
    Violation(Counterexample),
    Stopped(Stop),
}

/// The state after a step, and what is new in it.
type Visit = (StateId, NewFeatures);

/// The successors of one state.
#[derive(Default)]
struct Successors {
    bytes: Vec<u8>,
    /// Where each is among the bytes.
    steps: Vec<(Range<usize>, TransitionInfo)>,
}

impl Sink<TransitionInfo> for Successors {
    fn take(&mut self, packed: &[u8], step: TransitionInfo) {
        self.steps.push((self.bytes.len()..self.bytes.len() + packed.len(), step));
        self.bytes.extend_from_slice(packed);
    }
}

/// A running search.
struct Search<'a> {
    shared: &'a Shared,
    worker: Worker<'a>,
    archive: Archive,
    features: Features,
    walker: Walker,
    random: Random,
    meter: Meter<'a>,
    successors: Successors,
    /// The last new state.
    state: StateVector,
    /// After how many transitions the last new pair of shapes has turned up.
    last_novel: u64,
}

/// Searches an instance until a property is violated, no state is left, or the round ends. Also
/// returns after how many transitions the last new pair of shapes has turned up.
///
/// No other search may have used the instance, because the numbers of its values order the steps.
pub fn search(instance: &Arc<Instance>, seed: u64, round: &Round<'_>) -> (SearchResult, u64) {
    let begin = Instant::now();
    let options = CheckOptions { bytes_max: round.bytes_max, ..CheckOptions::full() };
    let shared = &Shared::new(&Space::for_novelty(instance), options);
    let mut search = Search {
        shared,
        worker: Worker::new(shared),
        archive: Archive::default(),
        features: Features::default(),
        walker: Walker::default(),
        random: Random::new(seed),
        meter: Meter::new(round),
        successors: Successors::default(),
        state: shared.layout.vector(),
        last_novel: 0,
    };
    let (verdict, trace) = match search.run() {
        Err(End::Violation(found)) => (CheckOutcome::Violated(found.violation), found.run),
        Err(End::Stopped(reason)) => (CheckOutcome::Incomplete { reason }, Vec::new()),
    };
    search.meter.finish(verdict.stop());
    let result = SearchResult {
        verdict,
        exhausted: false,
        states: search.archive.len(),
        transitions: search.meter.transitions as usize,
        reduction: None,
        depth: search.archive.depth as usize,
        has_standing: false,
        liveness: None,
        drops_resends: false,
        evidence: SearchEvidence::default(),
        always_quiescent: false,
        histories: shared.evaluator.histories(),
        seconds: begin.elapsed().as_secs_f64(),
        marks: std::mem::take(&mut search.worker.steps.observed.marks),
        trace,
        cycle: None,
        missed_goal: None,
        symbolic: None,
    };
    (result, search.last_novel)
}

impl Search<'_> {
    /// Alternates between expansions and walks, so that each gets half of the transitions.
    fn run(&mut self) -> Result<Infallible, End> {
        let shared = self.shared;
        for (world, _) in shared.space.initial_states() {
            let packed = self.worker.next.canonicalizer.of(&world);
            self.visit(&packed, true, None)?;
        }
        let (mut expanded, mut walked) = (0, 0);
        loop {
            let before = self.meter.transitions;
            if expanded <= walked {
                let id = self.archive.pop(&mut self.random, &self.features);
                self.expand(id.ok_or(End::Stopped(Stop::NoNewStates))?)?;
                expanded += self.meter.transitions - before;
            } else {
                self.walk()?;
                // A walk without a step counts, too, or else nothing would be expanded again.
                walked += (self.meter.transitions - before).max(1);
            }
        }
    }

    /// Visits all successors of a state. Returns a random one, if there is any.
    fn expand(&mut self, id: StateId) -> Result<Option<Visit>, End> {
        self.worker.expand(self.archive.packed(id), &mut self.successors);
        let mut is_candidate = false;
        self.worker.flag_candidates(|_| is_candidate = true);
        if is_candidate {
            self.judge(id)?;
        }
        self.visit_successors(id)
    }

    /// Takes a random walk from a novel state. It goes on for as long as it finds new shapes.
    fn walk(&mut self) -> Result<(), End> {
        let start = self.archive.start_of_walk(&mut self.random, &self.features);
        let Some(mut id) = start else { return Ok(()) };
        self.walker.begin(&mut self.random);
        let length = if self.random.one_in(LONG_WALK_PERIOD) { LONG_WALK } else { SHORT_WALK };
        let mut steps_left = length;
        for _ in 0..WALK_STEPS_MAX {
            let Some((next, new)) = self.step(id)? else { break };
            id = next;
            let has_new_shapes = new[Kind::PairOfShapes as usize].is_some();
            steps_left = if has_new_shapes { length } else { steps_left - 1 };
            if steps_left == 0 {
                break;
            }
        }
        Ok(())
    }

    /// Takes one random step, if there is any.
    fn step(&mut self, id: StateId) -> Result<Option<Visit>, End> {
        if self.archive.is_end(id) {
            return Ok(None);
        } else if self.shared.space.needs_interpreter()
            || self.worker.cuts_off(self.archive.packed(id))
        {
            return self.expand(id);
        }
        self.worker.enter(self.archive.packed(id));
        let is_stuck = self.walker.step(&mut self.worker, &mut self.random, &mut self.successors);
        if is_stuck && self.worker.may_end_badly() {
            self.judge(id)?;
        }
        self.visit_successors(id)
    }

    /// Visits the states that the worker has handed over, in random order, and returns the last.
    fn visit_successors(&mut self, parent: StateId) -> Result<Option<Visit>, End> {
        if let Some(limit) = self.shared.out_of_memory.get() {
            return Err(End::Stopped(limit.clone()));
        }
        let (mut successors, mut last) = (std::mem::take(&mut self.successors), None);
        if self.archive.is_end(parent) {
            successors.steps.clear();
        }
        while let Some((bytes, step)) = self.random.remove(&mut successors.steps) {
            last = Some(self.visit(&successors.bytes[bytes], step.is_candidate, Some(parent))?);
        }
        successors.bytes.clear();
        self.successors = successors;
        Ok(last)
    }

    /// Stores, judges and queues a state, unless it is known. The worker is at its parent.
    fn visit(
        &mut self,
        packed: &[u8],
        is_candidate: bool,
        parent: Option<StateId>,
    ) -> Result<Visit, End> {
        self.meter.count(|| self.archive.bytes_ahead()).map_err(End::Stopped)?;
        let (id, is_new) = self.archive.intern(packed, parent);
        if !is_new {
            return Ok((id, NewFeatures::default()));
        }
        let next = &mut self.worker.next;
        let tables = &mut next.canonicalizer.tables;
        tables.unpack(packed, &mut self.state);
        if is_candidate || next.prefilter.flags_invariant(tables, &self.state.parts) {
            self.judge(id)?;
        }
        if self.archive.is_end(id) {
            return Ok((id, NewFeatures::default()));
        }
        let (before, tables) = self.worker.expanded();
        let spending = Spending::of(tables, &self.state.parts);
        let new = self.features.record(tables, parent.map(|_| before), &self.state, spending.cost);
        self.archive.push(id, new, spending);
        // Exact pairs are new for as long as some counter grows, so they say little.
        if new[Kind::PairOfShapes as usize].is_some() {
            self.last_novel = self.meter.transitions;
        }
        Ok((id, new))
    }

    /// Ends the search if a state violates a property, and the interpreter confirms its run. If
    /// the violation is not real, only the runs through this state end.
    #[cold]
    fn judge(&mut self, id: StateId) -> Result<(), End> {
        let shared = self.shared;
        let world = shared.world_of(self.archive.packed(id));
        // A run to quiescence that reaches its limit takes long, and most states would repeat it.
        let candidate = match shared.evaluator.doubt() {
            Some(_) => shared.evaluator.so_far(&world),
            None => shared.evaluator.examine(&world),
        };
        let Some(candidate) = candidate else { return Ok(()) };
        self.archive.end_at(id);
        if let Cause::Nondeterminism(difference) = candidate.cause {
            return Err(End::Stopped(Stop::NondeterministicLibrary(difference)));
        } else if candidate.limit().is_some() {
            return Ok(());
        }
        let path = self.archive.path_to(id);
        let Some(path) = replay::actions(&path, &mut self.worker.next.canonicalizer) else {
            let step = "the path to a violation had a different outcome when repeated";
            let reason = self.worker.disagreement().unwrap_or(Stop::NotPure(step.to_owned()));
            return Err(End::Stopped(reason));
        };
        let found = replay::confirmed(&shared.space, path);
        let found = found.filter(|found| found.violation.limit().is_none());
        found.map_or(Ok(()), |found| Err(End::Violation(found)))
    }
}
