//! One search: the loop over its levels, which finds the violations in each of them. It also
//! notices a short cycle of `views`.
//!
//! After the last level come the states that the `bound` has cut off, the `zeno` states, the
//! properties of `whole_runs`, and the `evidence` of a pass. The `conclusion` has the verdict and
//! the counterexample.

mod bound;
mod conclusion;
mod evidence;
mod pile_up;
mod states;
mod views;
mod whole_runs;
mod zeno;

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use seedbed_support::sorting::CompactSort;
use serde::{Deserialize, Serialize};

use crate::check::Stop;
use crate::process;
use crate::world::{Evaluator, World, undecided_histories};

use super::bfs::{Bfs, Counts, Found, omission};
use super::canonical::dead::{Dead, Proof};
use super::expand::copies::ResendFlags;
use super::expand::cycles;
use super::fallback::GivenUp;
use super::por::persistent::{Futures, Persistent};
use super::reduce::judges_rest;
use super::scale::link::Scale;
use super::scale::peers::{self, Peers};
use super::space::{Queues, Space};
use super::state::shared::Shared;
use super::subsumption::{self, LargerBudgets};
use super::worker::Worker;
use super::{CheckOptions, CheckOutcome, MissedGoal, SearchResult, Watch, passes};
use conclusion::{Conclusion, Levels};
use pile_up::Inboxes;
use views::Views;
use whole_runs::UNCHECKED;

pub use bound::CutOff;
pub use evidence::SearchEvidence;

/// The number of equal messages in a queue at which a search that watches FIFO links stops.
const COPIES_WATCHED: usize = 8;

/// A running search.
struct Search<'a> {
    shared: &'a Shared,
    bfs: Bfs,
    workers: Vec<Worker<'a>>,
    /// The other processes. All take the same way through the search, and decide together.
    peers: Peers<'a>,
    /// The counts of all of them, in the levels that count, and the number of these.
    counts: Counts,
    levels: usize,
    proof: Proof,
    /// What persistent sets rely on, and whether that has changed since the search last began.
    futures: Arc<Futures>,
    has_new_futures: bool,
    /// The marks and judged histories of the levels that count.
    marks: BTreeSet<&'static str>,
    histories: usize,
    /// Whether two of these histories were merged.
    has_merged: bool,
    /// What was seen of resends in the levels that count.
    resends: ResendFlags,
    /// The states and transitions that the explored ones represent, in the levels that count.
    represented: Counts,
    /// The initial states.
    starts: Vec<World>,
    inboxes: Inboxes,
    views: Vec<Views>,
    /// The order of the budgets, if subsumed states are skipped.
    larger_budgets: Option<LargerBudgets>,
    /// Whether every state was explored.
    exhausted: bool,
    cut_off: CutOff,
    /// A run beyond the stored states that misses a goal.
    missed_goal: Option<Box<MissedGoal>>,
    watch: Watch<'a>,
}

/// Searches every state of one space, unless a limit stops it. The trace is a path of that space.
/// A verdict about the world may need several searches: [`check`](super::check) runs them.
///
/// # Panics
/// If the options name one of stateright's searches.
pub fn search_space(space: &Space, options: CheckOptions) -> SearchResult {
    search_with(space, options, &Scale::default(), Watch::NONE)
}

/// Runs [`search_space`] with more than the memory of one process, or with a watch.
pub(super) fn search_with(
    space: &Space,
    options: CheckOptions,
    scale: &Scale,
    watch: Watch<'_>,
) -> SearchResult {
    assert_eq!(options.search, super::Search::Compact, "this search belongs to stateright");
    let begin = Instant::now();
    let mut given_up = GivenUp::default();
    // A violation that the next search is to show by a better trace, if it gets that far.
    let mut earlier = None;
    let found = loop {
        let mut shared = Shared::new(space, options);
        given_up.apply(&mut shared.reductions);
        if shared.reductions.may_merge_histories() && !given_up.merged_histories {
            shared.evaluator.merge_histories();
        }
        let (found, has_dropped) = search_once(&shared, options, scale, watch);
        if scale.all(shared.evaluator.must_stop_merging()).contains(&true) {
            given_up.merged_histories = true;
            continue;
        }
        let Some(found) = found else { break None };
        let reductions = &shared.reductions;
        if process::interrupted() || !given_up.grows(space, reductions, &found.verdict, has_dropped)
        {
            let found = SearchResult { verdict: given_up.verdict(found.verdict), ..found };
            break earlier.filter(|_| found.verdict.stop().is_some()).or(Some(found));
        }
        earlier = Some(found).filter(|found| ends_in_violation(found, space)).or(earlier);
    };
    // Fingerprints can't be traced back, so an exact search finds the violation again.
    let exact = CheckOptions { fingerprints: false, ..options };
    let found = found.unwrap_or_else(|| search_space(space, exact));
    SearchResult { seconds: begin.elapsed().as_secs_f64(), ..found }
}

/// Whether the interpreter confirms that the last state of a counterexample has its violation.
fn ends_in_violation(found: &SearchResult, space: &Space) -> bool {
    found.verdict.violation().is_some_and(|violation| {
        let end = space.last_state(&found.trace);
        end.and_then(|end| Evaluator::new(&space.instance).examine(&end)).as_ref()
            == Some(violation)
    })
}

/// The result of one search, or `None` for a violation by fingerprint; and whether it has dropped
/// dead messages.
fn search_once(
    shared: &Shared,
    options: CheckOptions,
    scale: &Scale,
    watch: Watch<'_>,
) -> (Option<SearchResult>, bool) {
    let mut search = Search::new(shared, options, scale, watch);
    let levels = search.run(options);
    // All processes must make the same further searches.
    if scale.all(shared.instance.depends_on_budgets()).contains(&true) {
        shared.instance.note_dependence_on_budgets();
    }
    let has_dropped = search.proof.has_dropped;
    if options.fingerprints && matches!(levels, Levels::Violating(_)) {
        return (None, has_dropped);
    }
    let depth = search.bfs.depth();
    // This comes first, because the conclusion may discard the states.
    let scanned = matches!(levels, Levels::AllSafe).then(|| search.evidence());
    let (levels, evidence) = match scanned.transpose() {
        Ok(evidence) => (levels, evidence),
        Err(stop) => (Levels::Stopped(stop.explained(&format!("{UNCHECKED}: "), "")), None),
    };
    let Conclusion { verdict, trace, cycle } = search.conclusion(levels, options);
    let counts = search.counts;
    let always_quiescent = verdict == CheckOutcome::Holds && search.excludes_livelock();
    let found = SearchResult {
        verdict,
        exhausted: search.exhausted,
        states: counts.states,
        transitions: counts.transitions,
        reduction: shared.reductions.result(
            search.represented.states,
            search.represented.transitions,
            has_dropped,
            search.has_merged,
        ),
        depth,
        histories: search.histories,
        has_standing: search.resends.has_repeatable,
        liveness: None,
        drops_resends: search.resends.drops_resends,
        always_quiescent,
        evidence: evidence.unwrap_or_default(),
        seconds: 0.0,
        marks: search.marks,
        trace,
        cycle,
        missed_goal: search.missed_goal,
        symbolic: None,
    };
    (Some(found), has_dropped)
}

/// Whether a search skips subsumed states. The graph for a livelock needs all successors.
fn subsumes(space: &Space, options: &CheckOptions, scale: &Scale) -> bool {
    space.instance.settings().subsumption == Some(true)
        && space.livelock.is_none()
        && scale.keeps_whole_states()
        && subsumption::obstacle(&space.instance, options).is_none()
}

/// What one process has found up to the end of a level. It sends the fields in this order.
#[derive(Clone, Serialize, Deserialize)]
struct LevelSummary {
    counts: Counts,
    /// The states and transitions that the explored ones represent.
    represented: Counts,
    resends: ResendFlags,
    /// How many histories were judged, and whether two of them were merged.
    histories: usize,
    has_merged: bool,
}

impl<'a> Search<'a> {
    fn new(shared: &'a Shared, options: CheckOptions, scale: &'a Scale, watch: Watch<'a>) -> Self {
        let starts: Vec<_> = shared.space.initial_states().map(|(world, _)| world).collect();
        let marks = starts.iter().flat_map(|world| world.waiting.marks.iter());
        Search {
            shared,
            bfs: Bfs::new(CheckOptions { progress: false, ..options }, []),
            workers: Worker::for_threads(shared, options.threads),
            peers: Peers::new(scale, shared),
            counts: Counts::default(),
            levels: 0,
            proof: Proof::default(),
            futures: Arc::default(),
            has_new_futures: false,
            marks: marks.map(|(_, mark)| mark.name).collect(),
            histories: 0,
            has_merged: false,
            resends: ResendFlags {
                has_repeatable: starts.iter().any(Space::has_standing),
                ..ResendFlags::default()
            },
            represented: Counts::default(),
            starts,
            inboxes: Inboxes::default(),
            views: Views::all(shared, scale),
            larger_budgets: subsumes(&shared.space, &options, scale).then(LargerBudgets::default),
            exhausted: false,
            cut_off: CutOff::default(),
            missed_goal: None,
            watch,
        }
    }

    /// What some process could not decide about a state.
    fn undecided_state(&self) -> Option<Stop> {
        self.peers
            .scale
            .all(self.shared.evaluator.doubt())
            .into_iter()
            .flatten()
            .min()
            .map(Stop::Undecided)
    }

    /// The reason to stop after the last level, or within it, in any process.
    fn cut_short(&mut self, found: &mut Found) -> Option<Stop> {
        let own = self.bfs.cut_short(&self.workers[0], found);
        let all = self.peers.scale.all((self.bfs.is_whole(), own, self.bfs.store.failure()));
        for why in all.iter().filter_map(|(.., failure)| failure.clone()) {
            self.peers.scale.fail(why);
        }
        let (is_whole, reason, _) =
            all.into_iter().min_by_key(|it| it.0).expect("this process is one");
        if !is_whole || self.peers.scale.failure().is_some() {
            self.bfs.cut();
            *found = Found::default();
        }
        reason.or_else(|| self.peers.scale.failure().cloned().map(Stop::Io))
    }

    /// Runs until there are no new states, a property is violated, or a limit stops the search.
    fn run(&mut self, options: CheckOptions) -> Levels {
        let (mut candidates, by_fingerprint) = (self.begin(options), options.fingerprints);
        loop {
            let before = self.counts.transitions;
            let mut found = self.expand_level();
            let stopped = self.cut_short(&mut found);
            if self.peers.scale.all(self.shared.evaluator.must_stop_merging()).contains(&true) {
                return Levels::Stopped(Stop::Superseded);
            }
            if self.bfs.is_whole() && (!self.proves_dead() || self.gives_up_subsumption(&options)) {
                candidates = self.begin(options);
                continue;
            }
            candidates.extend(found.here.into_iter().map(|(_, packed)| packed));
            let broken = self.broken(candidates);
            let broken = self.peers.union(broken);
            if self.bfs.is_whole() || !broken.is_empty() {
                self.commit_counts();
            }
            if !broken.is_empty() {
                return Levels::Violating(broken);
            }
            if let Some(reason) = stopped.or_else(|| self.undecided_state()) {
                return Levels::Stopped(reason);
            }
            let is_done = !self.peers.scale.all(self.bfs.is_done()).contains(&false);
            let mut is_endless = || {
                self.endless_queue()
                    .or_else(|| self.repeated_view())
                    .or_else(|| self.pile_up(by_fingerprint))
            };
            let queue = if is_done { None } else { is_endless() };
            let obstacle = || Some(Stop::Undecided(self.proof_only_obstacle(is_done)?.to_owned()));
            if let Some(reason) = queue.or_else(obstacle) {
                return Levels::Stopped(reason);
            } else if self.renews_futures(is_done) && is_done {
                candidates = self.begin(options);
                continue;
            } else if is_done {
                self.exhausted = !by_fingerprint && !self.resends.gives_up;
                return self.verdict_on_states(by_fingerprint);
            }
            let is_superseded =
                (self.watch.after_level)(self.counts.transitions.saturating_sub(before));
            if self.peers.scale.all(is_superseded).contains(&true) {
                return Levels::Stopped(Stop::Superseded);
            }
            self.bfs.next_level();
            candidates = found.ahead;
        }
    }

    /// Expands the last level.
    fn expand_level(&mut self) -> Found {
        let found = match &mut self.larger_budgets {
            None => self.peers.expand(&self.bfs, &mut self.workers),
            Some(larger) => {
                larger.update(self.shared);
                self.bfs.expand_only(&mut self.workers, |worker, packed_states, stored| {
                    worker.without_subsumed(packed_states, (stored, larger))
                })
            }
        };
        self.workers.iter_mut().for_each(Worker::release_replaced);
        found
    }

    /// Ends subsumption if the last level has shown an obstacle. Returns whether it has.
    fn gives_up_subsumption(&mut self, options: &CheckOptions) -> bool {
        let instance = &self.shared.instance;
        self.larger_budgets
            .take_if(|_| subsumption::obstacle(instance, options).is_some())
            .is_some()
    }

    /// Begins with the initial states, or begins again. Returns them in their packed form.
    fn begin(&mut self, options: CheckOptions) -> Vec<Vec<u8>> {
        self.has_new_futures = false;
        let drops_dead = self.shared.reductions.drops_dead;
        let dead = drops_dead.then(|| Dead::new(self.shared, self.proof.refuted.clone()));
        for worker in &mut self.workers {
            worker.represented = Counts::default();
            worker.next.canonicalizer.dead.clone_from(&dead);
        }
        let canonicalizer = &mut self.workers[0].next.canonicalizer;
        let starts: Vec<_> = self.starts.iter().map(|it| canonicalizer.of(it)).collect();
        self.proof.has_dropped =
            canonicalizer.dead.as_ref().is_some_and(|it| !it.claims.is_empty());
        let starts = self.peers.own(starts);
        let storage_mode = self.peers.scale.storage_mode(self.shared);
        self.bfs.begin(options, storage_mode, starts.iter().cloned());
        self.bfs.is_cancelled = self.watch.is_cancelled.cloned();
        self.commit_counts();
        starts
    }

    /// Why a space that watches FIFO links stops, if some process has met a reason.
    fn endless_queue(&mut self) -> Option<Stop> {
        let (shared, scale) = (self.shared, self.peers.scale);
        if shared.space.queues != Queues::Watched {
            return None;
        } else if scale.all(shared.has_endless_queue.load(Ordering::Relaxed)).contains(&true) {
            return Some(Stop::EndlessQueue);
        }
        (self.fullest_inboxes().0 >= COPIES_WATCHED).then_some(Stop::LongQueue)
    }

    /// Why the proof-only reduction proves nothing in this world, if the search has shown that.
    fn proof_only_obstacle(&self, is_done: bool) -> Option<&'static str> {
        let (shared, instance) = (self.shared, &self.shared.instance);
        shared.reductions.proof_only?;
        let needs_ends = if shared.reductions.persists() {
            judges_rest(instance)
        } else {
            instance.wants_answers()
        };
        if shared.sends_again() {
            Some("a node retransmits a message")
        } else {
            (is_done && needs_ends && self.may_cycle(false))
                .then_some("final states are checked, and some runs may never terminate")
        }
    }

    /// Tells the persistent sets of the local steps that are new, at the end or if they are many.
    /// Returns whether this search has relied on less than is known.
    fn renews_futures(&mut self, is_done: bool) -> bool {
        let observed = Vec::from_iter(self.workers.iter().map(|worker| &worker.steps.observed));
        if self.shared.reductions.persists()
            && let Some(futures) = self.futures.renewed(self.shared, &observed, is_done)
        {
            (self.futures, self.has_new_futures) = (Arc::new(futures), true);
            for worker in &mut self.workers {
                worker.persistent = Some(Persistent::new(&self.futures));
            }
        }
        self.has_new_futures
    }

    /// Whether all messages that were dropped so far are dead, by all local steps so far.
    fn proves_dead(&mut self) -> bool {
        for worker in &mut self.workers {
            for step in worker.steps.observed.moves.drain(..) {
                self.proof.add_step(self.shared, step);
            }
            for claim in
                worker.next.canonicalizer.dead.iter_mut().flat_map(|it| it.claims.drain(..))
            {
                self.proof.add_claim(self.shared, claim);
            }
        }
        let transitions = self.peers.scale.all(self.bfs.counts().transitions).into_iter().sum();
        let mut tables = Vec::from_iter(self.workers.iter_mut().map(Worker::tables));
        self.proof.holds(&mut tables, transitions)
    }

    /// Counts everything that was found so far.
    fn commit_counts(&mut self) {
        self.marks.extend(
            self.workers.iter().flat_map(|worker| worker.steps.observed.marks.iter().copied()),
        );
        let own = LevelSummary {
            counts: self.bfs.counts(),
            represented: peers::represented(&self.workers),
            resends: peers::resends(&self.workers),
            histories: self.shared.evaluator.histories(),
            has_merged: self.shared.evaluator.has_merged(),
        };
        let summaries = self.peers.scale.all(own);
        if self.peers.scale.failure().is_some() {
            return;
        }
        self.counts = Counts::default();
        let mut represented = Counts { states: 0, transitions: self.starts.len() };
        // An initial state may have had a repeatable message that no worker has seen.
        self.resends =
            ResendFlags { has_repeatable: self.resends.has_repeatable, ..ResendFlags::default() };
        for summary in &summaries {
            self.counts.states += summary.counts.states;
            self.counts.transitions += summary.counts.transitions;
            represented.states += summary.represented.states;
            represented.transitions += summary.represented.transitions;
            self.resends = self.resends | summary.resends;
        }
        // How far a level that is not whole has come depends on the threads.
        if self.bfs.is_whole() {
            self.represented = represented;
            self.histories = summaries.iter().map(|summary| summary.histories).max().unwrap_or(0);
            self.has_merged = summaries.iter().any(|summary| summary.has_merged);
        }
        self.levels = self.bfs.depth();
        self.shared.interner_mut().commit_counts();
    }

    /// The verdict after the last level, if no state violates a property.
    fn verdict_on_states(&self, by_fingerprint: bool) -> Levels {
        let undecided = self.peers.scale.all(self.shared.evaluator.undecided());
        let reason = match undecided.into_iter().max().unwrap_or(0) {
            0 if self.resends.gives_up => return Levels::Stopped(passes::too_many_repeatable()),
            0 if by_fingerprint => format!(
                "no explored state violates a property, but states may be missing, with a \
                 probability of at most {:.1e}{}",
                omission(self.bfs.counts().states),
                self.unjudged()
            ),
            0 => return Levels::AllSafe,
            n => undecided_histories(n),
        };
        Levels::Stopped(Stop::Undecided(reason))
    }

    /// What a search by fingerprint does not judge, because it needs whole runs.
    fn unjudged(&self) -> String {
        let liveness = self.shared.instance.liveness().map(|(_, name, _)| format!("\"{name}\""));
        let answers = self.may_get_stuck().then(|| "that every call can be answered".to_owned());
        let unjudged: Vec<String> = liveness.chain(answers).collect();
        if unjudged.is_empty() {
            return String::new();
        }
        format!("; a search by fingerprints can't check {}", unjudged.join(" and "))
    }

    /// The candidates that really violate a property.
    fn broken(&self, mut candidates: Vec<Vec<u8>>) -> HashSet<Vec<u8>> {
        candidates.compact_sort();
        candidates.dedup();
        let broken =
            candidates.into_iter().filter(|packed| self.shared.is_broken(packed)).collect();
        // If the declared symmetry does not hold, there may be no path to such a state.
        if self.shared.is_refuted() { HashSet::new() } else { broken }
    }

    /// Whether a call may stay open for ever although no state is a deadlock. That takes a cycle.
    fn may_get_stuck(&self) -> bool {
        self.shared.instance.wants_answers() && self.may_cycle(true)
    }

    /// Whether the steps of this search show that the nodes can't change for ever. Of the steps
    /// in other processes and in a checkpoint, a process learns only those that are cached.
    fn excludes_livelock(&self) -> bool {
        let shared = self.shared;
        let has_taken_all = self.peers.is_alone() && self.peers.scale.checkpoint.is_none();
        // With symmetry reduction, a transition may be a renamed step.
        let has_all_steps =
            shared.knows_local_steps() || has_taken_all && shared.reductions.renamings.is_empty();
        if !shared.needs_quiescence || !has_all_steps {
            return false;
        }
        let observed = || self.workers.iter().map(|worker| &worker.steps.observed);
        let has_changing_cycle = || {
            let (steps, interner) = (observed().flat_map(|it| it.steps.iter()), shared.interner());
            cycles::steps_in(steps, &interner, true).any(|step| step.changes_a_node(&interner))
        };
        !cycles::some_node_returns(observed().flat_map(|it| it.node_changes.iter()))
            || shared.knows_local_steps() && !has_changing_cycle()
    }

    /// Whether the local steps allow a cycle, with or without ticks.
    fn may_cycle(&self, time_passes: bool) -> bool {
        let steps = self.workers.iter().flat_map(|worker| worker.steps.observed.steps.iter());
        let interner = self.shared.interner();
        !self.shared.knows_local_steps()
            || cycles::steps_in(steps, &interner, time_passes).next().is_some()
    }
}
