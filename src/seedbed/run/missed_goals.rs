//! The try of a check that seeks a run which misses the goal of a liveness property.

use std::sync::Arc;

use seedbed_traces::followed;
use seedbed_traces::saved::with_start;

use crate::scenario::AnyScenario;
use crate::trace::Trace;
use crate::world::panics::catch;
use crate::world::{Finding, Goal, Instance, Lasso, Recurrence, Transition, World};

use super::novelty::Start;
use super::suspicion::SuspectedLivelock;

/// The most initial states from which runs are tried.
const STARTS_MAX: usize = 64;

pub(super) enum MissedGoal {
    Violated(Box<Trace>),
    Suspected(SuspectedLivelock),
    /// The goal or the view has panicked, which has ended the search.
    Panicked(Finding),
}

/// How a try searches for a run that misses a goal.
#[derive(Clone, Copy)]
pub(super) enum Method {
    /// A random depth-first search of about this many transitions.
    DepthFirst(usize),
    ContinuedWalks,
}

/// The first actions of a run with its start, and the worlds after them.
type Beginning = (Vec<Transition>, Vec<World>);

/// The given steps, or else some starts.
fn beginnings(instance: &Arc<Instance>, steps: &[String]) -> Vec<Beginning> {
    if steps.is_empty() {
        let starts = World::initial_states(instance).take(STARTS_MAX);
        return starts.map(|(world, start)| (vec![start], vec![world])).collect();
    }
    let Ok((start, path)) = followed(instance, &with_start(steps)) else { return Vec::new() };
    let (worlds, actions): (Vec<_>, Vec<_>) = path.into_iter().unzip();
    vec![(std::iter::once(start).chain(actions.into_iter().flatten()).collect(), worlds)]
}

impl AnyScenario {
    /// Searches for a run that misses a goal.
    pub(super) fn missed_goal(
        &self,
        (settings, steps): Start<'_>,
        seed: u64,
        method: Method,
    ) -> Option<MissedGoal> {
        let whole = self.instantiate(settings);
        let instances = std::iter::once(&whole).chain(whole.conditional().map(|it| it.0));
        let mut goals =
            Vec::from_iter(instances.flat_map(|it| Goal::all(it).map(move |goal| (it, goal))));
        // A broken variant must show the violation that it declares.
        goals.retain(|(_, goal)| whole.expect.violated().is_none_or(|name| name == goal.name));
        let search = |starts: &[(World, Goal)]| match method {
            Method::DepthFirst(transitions) => {
                Goal::search(starts, seed, transitions / goals.len())
            }
            Method::ContinuedWalks => Goal::continue_walks(starts, seed),
        };
        let (mut suspected, mut panicked) = (None, None);
        for (instance, goal) in &goals {
            match self.missed(&beginnings(instance, steps), *goal, search) {
                found @ Some(MissedGoal::Violated(_)) => return found,
                found @ Some(MissedGoal::Panicked(_)) => panicked = panicked.or(found),
                found => suspected = suspected.or(found),
            }
        }
        suspected.or(panicked)
    }

    fn missed(
        &self,
        beginnings: &[Beginning],
        goal: Goal,
        search: impl Fn(&[(World, Goal)]) -> Option<(usize, Lasso)>,
    ) -> Option<MissedGoal> {
        let start = |(_, worlds): &Beginning| {
            Some((worlds.last()?.clone(), catch(|| worlds.iter().fold(goal, Goal::after)).ok()?))
        };
        let starts: Option<Vec<_>> = beginnings.iter().map(start).collect();
        let (index, lasso) = match catch(|| search(&starts?)) {
            Ok(found) => found?,
            Err(panic) => return Some(MissedGoal::Panicked(panic)),
        };
        let (given, worlds) = &beginnings[index];
        let (lasso, instance) = (lasso.after(&given[1..]), &worlds[0].system.instance);
        let trace = instance.stored_steps(&[&given[..1], &lasso.actions].concat());
        if let Recurrence::Shape(growth) = &lasso.recurrence {
            return Some(MissedGoal::Suspected(SuspectedLivelock {
                property: goal.name,
                growth: growth.clone(),
                trace,
                cycle: lasso.cycle?,
                lines: lasso.listed(goal, &worlds[0], 0),
            }));
        }
        let file = Trace::new(&self.name, "check", instance.settings(), trace).with(|it| {
            it.violation = Some(lasso.violation(goal.name));
            it.cycle = lasso.cycle;
            it.property = self.property.map(str::to_owned);
        });
        let confirmed = self.reproduce(&file).ok()??;
        (confirmed.violation.as_ref()?.property == goal.name)
            .then(|| MissedGoal::Violated(Box::new(confirmed)))
    }
}
