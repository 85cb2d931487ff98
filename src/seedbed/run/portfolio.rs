//! A long breadth-first search that also tries seeds and the search by novelty, which reach deep
//! bugs sooner, and a search for runs that miss a goal, which needs no finite state space.
//!
//! The budgets of the tries are counted in transitions, and `try_schedule` says when they run.
//! There is no last try if time or memory has run out. `seedbed check`, `Scenario::check` and
//! `TestOptions` make tries, but other commands, such as `explore`, don't. If `ulimit -v` is below
//! 1 GB, a try leaves out its seeds.

use std::sync::Arc;
use std::time::Instant;

use crate::check::scale::Scale;
use crate::check::{CheckOptions, CheckOutcome, Engine, Search, Stop, Watch, model_check_watched};
use crate::process;
use crate::scenario::AnyScenario;
use crate::simulate::{self, Campaign, Effort, Scheduler};
use crate::trace::Trace;
use crate::world::{CALLS_RETURN, Finding, Ignored, Instance};

use super::Unsupported;
use super::check_report::Report;
use super::missed_goals::{Method, MissedGoal};
use super::novelty::{Novelty, Start};
use super::novelty_summary::NoveltySummary;
use super::runner::Runner;
use super::suspicion::SuspectedLivelock;
use super::try_schedule;

/// How many transitions of a breadth-first search take as long as one of the search by novelty, or
/// as one event of a seed. Both are rounded up.
const NOVELTY_COST: u64 = 20;
const EVENT_COST: u64 = 10;

/// Seeds get `1 / SEEDS_SHARE` of the work of a try.
const SEEDS_SHARE: u64 = 4;

/// The maximum number of seeds that run between two checks of the time and of Ctrl-C.
const BATCH_MAX: u64 = 256;

/// Before a search gives up, the last try gets `LAST_FACTOR` times the search's work, up to
/// `LAST_WORK_MAX`.
const LAST_FACTOR: u64 = 10;
const LAST_WORK_MAX: u64 = 50_000_000;

/// The least work of the last try, unless the user has limited the transitions.
const LAST_WORK_MIN: u64 = 200_000;

/// The search for a missed goal gets one transition for this much work of a try, but at least
/// `GOAL_TRANSITIONS_MIN`.
const WORK_PER_GOAL_TRANSITION: u64 = 400;
const GOAL_TRANSITIONS_MIN: u64 = 5_000;

/// An undecided seed counts as this many events, since it has spent the limit of a long wait.
const UNDECIDED_EVENTS: u64 = 10_000;

/// A violation that a try has found, or a step with two outcomes.
enum Find {
    ByNovelty(Box<Report>),
    /// The run of a seed, or one that misses a goal.
    Run(Box<Trace>),
}

/// The tries of one check. Work is counted in transitions of the breadth-first search.
struct Tries<'a> {
    scenario: &'a AnyScenario,
    start: Start<'a>,
    bytes_max: Option<u64>,
    next_seed: u64,
    /// The searches by novelty so far. Their number is the seed of the next one.
    novelty: Option<NoveltySummary>,
    find: Option<Find>,
    suspected_livelock: Option<SuspectedLivelock>,
    /// The first panic that has ended a search for a missed goal.
    panic: Option<Finding>,
}

impl AnyScenario {
    /// Model-checks the runs that begin with some steps, like [`model_check`](Self::model_check).
    /// If that takes long, a try may find a counterexample that is not a shortest one.
    ///
    /// # Errors
    /// If the scenario can only be simulated, or a step is not possible.
    pub(crate) fn model_check_with_tries(
        &self,
        start: Start<'_>,
        options: CheckOptions,
        scale: Option<&Scale>,
    ) -> Result<Report, Unsupported> {
        // stateright is a second opinion, which must not show what seedbed has found.
        // A symbolic search alone has no levels between which a try could run.
        if options.search != Search::Compact || self.engine == Engine::Symbolic {
            return self.model_check_from(start.0, start.1, options);
        }
        let search = |watch: Watch<'_>| {
            let engine = |instance: &Arc<Instance>, options| {
                model_check_watched(self.engine, instance, options, scale, watch)
            };
            self.model_check_by((&engine, scale), start, options)
        };
        let mut tries = Tries::new(self, start, options);
        let make_try = &mut |work| tries.make(work);
        // A search with processes or files can't be repeated, and one with a deadline may not end.
        let can_repeat = scale.is_none() && process::time_left().is_none();
        let begin = Instant::now();
        let (report, searched) =
            if (2..process::threads_max()).contains(&options.threads) && can_repeat {
                try_schedule::beside_levels(&search, make_try)
            } else {
                try_schedule::between_levels(&search, make_try)
            };
        Ok(tries.conclude(Report { seconds: begin.elapsed().as_secs_f64(), ..report? }, searched))
    }

    /// The report of a breadth-first search, with the violation in the run of a try.
    fn with_run(&self, report: Report, run: Trace) -> Report {
        let selecting = run.property.as_ref().and_then(|name| self.with_only_property(name).ok());
        let only_property = selecting.and_then(|scenario| scenario.property);
        let Trace { violation, seed, settings, trace, cycle, .. } = run;
        let verdict = CheckOutcome::Violated(violation.expect("the run has failed"));
        let found = self.shrunk(Report {
            verdict,
            settings,
            trace,
            cycle,
            only_property,
            ..report.clone()
        });
        let mut report = self.merged(report, found);
        report.walk_seed = seed;
        let finder =
            seed.map_or("a random search".to_owned(), |it| format!("a random walk with seed {it}"));
        report.notes.push(format!("{finder} found this violation; a shorter run may exist"));
        report
    }
}

impl<'a> Tries<'a> {
    fn new(scenario: &'a AnyScenario, start: Start<'a>, options: CheckOptions) -> Self {
        Tries {
            scenario,
            start,
            bytes_max: options.bytes_max,
            next_seed: 0,
            novelty: None,
            find: None,
            suspected_livelock: None,
            panic: None,
        }
    }

    /// Makes one try with this much work, and returns whether it has found a violation.
    fn make(&mut self, work: u64) -> bool {
        self.spend(work);
        self.seek_missed_goal(work, depth_first(work));
        self.find.is_some()
    }

    /// The report of the check, after a last try if the search has ended without a verdict.
    fn conclude(mut self, mut report: Report, searched: u64) -> Report {
        let Some(stop) = report.verdict.stop() else { return report };
        // The transitions of the level at which a limit has stopped the search are not counted.
        let limit = if let Stop::MaxStates(limit) = stop { *limit } else { 0 };
        let searched = searched.max(report.transitions.max(limit) as u64);
        if is_nondeterminism(stop) {
            return report;
        } else if self.find.is_none() && has_given_up(stop) {
            let begin = Instant::now();
            let work = match stop {
                Stop::MaxStates(_) => searched.saturating_mul(LAST_FACTOR).min(LAST_WORK_MAX),
                // What the search could not decide may take long in each run of a try, too.
                Stop::Undecided(_) => LAST_WORK_MIN,
                _ => searched.saturating_mul(LAST_FACTOR).clamp(LAST_WORK_MIN, LAST_WORK_MAX),
            };
            // After all states, only a further search for liveness can have given up.
            if !report.exhausted {
                self.spend(work);
            }
            self.seek_missed_goal(work, depth_first(work));
            if self.suspected_livelock.is_none() {
                self.seek_missed_goal(work, Method::ContinuedWalks);
            }
            report.seconds += begin.elapsed().as_secs_f64();
        }
        if let (Some(panic), None) = (&self.panic, &self.find) {
            report.notes.push(format!("in a search for livelocks, {}", panic.reason));
        }
        match self.find {
            Some(Find::ByNovelty(found)) => {
                self.scenario.merged(Report { novelty: self.novelty, ..report }, *found)
            }
            Some(Find::Run(run)) => self.scenario.with_run(report, *run),
            None => Report {
                novelty: self.novelty,
                suspected_livelock: report.suspected_livelock.take().or(self.suspected_livelock),
                ..report
            },
        }
    }

    /// Spends this much work on seeds and on the search by novelty.
    fn spend(&mut self, work: u64) {
        let world = self.scenario.instantiate(self.start.0);
        // Seeds run on a further thread, for which a low `ulimit -v` leaves no addresses.
        let has_seeds = self.can_simulate(&world) && process::threads_max() > 1;
        let for_seeds = if has_seeds { work / SEEDS_SHARE } else { 0 };
        // A seed runs once more for each conditional property.
        let runs_of_seed = 1 + world.conditional().count() as u64;
        self.find = self
            .by_seeds(&world, for_seeds.div_ceil(EVENT_COST * runs_of_seed))
            .or_else(|| self.by_novelty(((work - for_seeds) / NOVELTY_COST).max(1)));
    }

    /// Searches for a run that misses the goal of a liveness property, unless a try has succeeded.
    fn seek_missed_goal(&mut self, work: u64, method: Method) {
        // Each try has another amount of work, and so another seed.
        let search = || self.scenario.missed_goal(self.start, work, method);
        match self.find.is_none().then(search).flatten() {
            Some(MissedGoal::Violated(run)) => self.find = Some(Find::Run(run)),
            Some(MissedGoal::Suspected(run)) => {
                let runs = self.suspected_livelock.take().into_iter().chain([run]);
                self.suspected_livelock = runs.min_by_key(|run| run.trace.len());
            }
            Some(MissedGoal::Panicked(panic)) => self.panic = self.panic.take().or(Some(panic)),
            None => {}
        }
    }

    /// Whether each simulated run is one that the search covers. The simulator follows no guide,
    /// knows neither prompt servers nor deferred messages, stops no clock at the horizon, and keeps
    /// to no bound.
    fn can_simulate(&self, world: &Instance) -> bool {
        let settings = world.settings();
        self.start.1.is_empty()
            && !settings.prompt
            && settings.ignored != Ignored::Deferred
            && settings.horizon == 0
            && !world.has_bound()
    }

    /// Takes random walks of about `events_max` events in all.
    fn by_seeds(&mut self, world: &Arc<Instance>, events_max: u64) -> Option<Find> {
        let (mut events, mut runs) = (0, 0);
        while events < events_max && process::check_resources(self.bytes_max, 0).is_ok() {
            // The runs so far tell how many more fit, but a few runs tell little.
            let fitting = runs * (events_max - events) / events.max(1);
            let batch = fitting.clamp(1, BATCH_MAX.min(4 * runs + 1));
            let seeds = Campaign::of_seeds(self.next_seed..self.next_seed + batch).jobs(1).options;
            let walk = |seed| simulate::run_scheduled(world, seed, Scheduler::Walk);
            let (found, _) = simulate::simulate_seeds(world, &seeds, Effort::default(), walk);
            let found = self.scenario.report_of(world, Runner::Fast, found);
            let failure = found.violations.first();
            self.next_seed = failure.map_or(self.next_seed + batch, |it| it.seed + 1);
            runs += batch;
            events += batch.max(found.events + found.events_afterwards);
            events += UNDECIDED_EVENTS * found.undecided.len() as u64;
            if let Some(failure) = failure.filter(|it| self.is_conclusive(&it.violation)) {
                let run = failure.counterexample(&self.scenario.name);
                let again = self.scenario.reproduce(&run).ok().flatten();
                let is_same = |it: &Finding| it.property == failure.violation.property;
                let confirmed = again.filter(|it| it.violation.as_ref().is_some_and(is_same));
                return confirmed.map(|run| Find::Run(Box::new(run)));
            }
        }
        None
    }

    /// Whether the search would count a seed's violation, too. A finite run does not show that a
    /// call can never return.
    fn is_conclusive(&self, violation: &Finding) -> bool {
        violation.property != CALLS_RETURN && self.is_wanted(violation)
    }

    /// A broken variant may violate several properties, and must show the one that it declares.
    fn is_wanted(&self, violation: &Finding) -> bool {
        let expected = self.scenario.expected(self.start.0).violated();
        expected.is_none_or(|property| property == violation.property)
    }

    fn by_novelty(&mut self, transitions: u64) -> Option<Find> {
        let seed = self.novelty.map_or(0, |summary| summary.searches);
        let budget = Novelty::of_transitions(transitions).seed(seed);
        let budget = Novelty { bytes_max: self.bytes_max, yields_memory: true, ..budget };
        let found = self.scenario.search_by_novelty_from(self.start, budget).ok()?;
        let is_wanted = found.verdict.violation().is_some_and(|it| self.is_wanted(it));
        if is_wanted || found.verdict.stop().is_some_and(is_nondeterminism) {
            return Some(Find::ByNovelty(Box::new(found)));
        }
        let summary = found.novelty.map(|it| NoveltySummary { has_violation: false, ..it });
        self.novelty = summary.map(|summary| summary.after(self.novelty));
        None
    }
}

fn depth_first(work: u64) -> Method {
    Method::DepthFirst(GOAL_TRANSITIONS_MIN.max(work / WORK_PER_GOAL_TRANSITION) as usize)
}

/// Whether a search has left states out that a try may reach. A shortage of memory is followed by a
/// search by novelty with a budget of time instead, and the other shortages end all searches.
fn has_given_up(stop: &Stop) -> bool {
    !matches!(stop, Stop::Shortage(_) | Stop::Io(_))
}

/// Whether the user's code is such that no search can be trusted.
fn is_nondeterminism(stop: &Stop) -> bool {
    stop.is_impurity()
        || matches!(stop, Stop::NondeterministicLibrary(_) | Stop::InconsistentTraits(_))
}
