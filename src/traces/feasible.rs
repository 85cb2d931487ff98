//! Checks whether a trace is possible within bounds on time. The trace of an untimed world only
//! says in which order things happen. Bounds on clocks and delays say how far apart they are: a
//! message takes a least and a most time to arrive, and a timer to fire. Each bound limits the
//! difference of two times (Bellman, 1958). Either there are times that satisfy all bounds; then
//! the trace is written again with ticks between its steps. Or some bounds contradict each other (a
//! cycle of negative length); then they are named.
//!
//! Times are whole ticks: if there is a solution, there is one in whole numbers. If a node takes no
//! inputs or a partition holds a link, what is due there becomes due afterwards. So some bounds are
//! alternatives, which are tried in turn. A message that the trace does not deliver may arrive at a
//! time when it has no effect.

mod constraints;
mod solver;

use std::fmt;
use std::sync::Arc;

use seedbed_support::sorting::CompactSort;
use serde::{Deserialize, Serialize};

use crate::world::verify::Violation;
use crate::world::{Evaluator, Finding, Instance, System, Transition, TransitionKind, World};

use constraints::{Arrival, TimingConstraints};
use solver::search;

pub use super::released::analysis::feasible;

pub use solver::{Bound, solve};

/// The result of a search for times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Feasibility {
    /// The trace is possible, with these times.
    Possible(Timed),
    /// The trace is impossible: these bounds contradict each other.
    Impossible(Vec<String>),
    /// No times were found, but there may be some.
    Unknown(String),
}

/// A trace with its times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timed {
    /// The actions of the timed world, including ticks.
    pub trace: Vec<String>,
    /// How many ticks each message and each timer took.
    pub took: Vec<(String, i64)>,
    /// The violation in the timed world.
    pub violation: Violation,
}

impl fmt::Display for Feasibility {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Feasibility::Possible(timed) => {
                let took = timed.took.iter().filter(|(_, ticks)| *ticks > 0);
                let took = took.map(|(what, ticks)| format!("{what} takes {ticks}"));
                let took = took.collect::<Vec<_>>().join("; ");
                let took = if took.is_empty() { "nothing takes time".to_owned() } else { took };
                write!(f, "possible: {took}; violated: {}", timed.violation)
            }
            Feasibility::Impossible(why) => write!(f, "impossible: {}", why.join("; ")),
            Feasibility::Unknown(reason) => write!(f, "unknown: {reason}"),
        }
    }
}

/// The maximum number of alternatives that are tried.
const TRIES: usize = 4_096;

/// Looks for times at which a trace of `loose` is possible in `tight`, the same scenario with other
/// bounds. Ticks in the trace are ignored.
pub fn feasibility(
    loose: &Arc<Instance>,
    tight: &Arc<Instance>,
    trace: &[Transition],
) -> Feasibility {
    let is_tick = |action: &&Transition| matches!(action.kind, TransitionKind::Tick(_));
    let trace: Vec<Transition> = trace.iter().filter(|action| !is_tick(action)).cloned().collect();
    let mut constraints = TimingConstraints::new(tight, trace.len());
    let mut system = System::new(Arc::clone(loose), loose.machine());
    for (step, action) in trace.iter().enumerate() {
        constraints.step = step;
        if let Err(refused) = constraints.act(&mut system, action) {
            return Feasibility::Unknown(refused.to_string());
        }
    }
    let Some(worlds) = worlds(loose, &trace) else {
        return Feasibility::Unknown("the trace can't be replayed".to_owned());
    };
    let (times, arrivals) = constraints.finish(&worlds);
    let after = |step: usize| Bound { later: step - 1, earlier: step, most: 0, why: String::new() };
    let mut bounds: Vec<Bound> = (1..trace.len()).map(after).collect();
    let (mut picked, mut tries) = (Vec::new(), TRIES);
    match search(times, &mut bounds, &constraints.choices, &mut picked, &mut tries) {
        Err(_) if tries == 0 => {
            Feasibility::Unknown(format!("the search gave up after {TRIES} infeasible schedules"))
        }
        Err(why) => Feasibility::Impossible(why),
        Ok(at) => {
            let is_picked = |arrival: &&Arrival| picked[arrival.choice.0] == arrival.choice.1;
            let arrivals: Vec<_> = arrivals.iter().filter(is_picked).collect();
            let took = constraints.took.into_iter();
            let took = took.map(|(what, from, to)| (what, at[to] - at[from])).collect();
            match describe(tight, &trace, &at, &arrivals) {
                Ok((trace, violation)) => {
                    Feasibility::Possible(Timed { trace, took, violation: violation.into() })
                }
                Err(reason) => Feasibility::Unknown(reason),
            }
        }
    }
}

/// The untimed worlds of a trace.
fn worlds(loose: &Arc<Instance>, trace: &[Transition]) -> Option<Vec<World>> {
    let (start, rest) = trace.split_first()?;
    let mut worlds = vec![World::initial_with(loose, &start.choices)?.0];
    for action in rest {
        let next = worlds.last()?.next_state(action).ok()?;
        worlds.push(next);
    }
    Some(worlds)
}

/// Replays a trace with its times in the timed world. Returns its actions and its violation.
fn describe(
    tight: &Arc<Instance>,
    trace: &[Transition],
    at: &[i64],
    arrivals: &[&Arrival],
) -> Result<(Vec<String>, Finding), String> {
    let steps = trace.iter().enumerate().skip(1).map(|(n, action)| (n, 0, at[n], action));
    let mut events: Vec<_> = steps.collect();
    for arrival in arrivals {
        let time = at[arrival.time];
        let before = (0..=arrival.last).rev().find(|step| at[*step] <= time);
        events.push((before.unwrap_or(0), 1, time, &arrival.action));
    }
    events.compact_sort_by_key(|(step, arrival, time, _)| (*step, *arrival, *time));
    let (mut world, start) = World::initial_with(tight, &trace[0].choices)
        .ok_or("the timed world has no such initial state")?;
    let (evaluator, mut now) = (Evaluator::new(tight), 0);
    let mut words = vec![tight.stored_step(&start)];
    for (.., time, action) in events {
        let ticks = u32::try_from(time - now).map_err(|_| "time would run backwards".to_owned())?;
        if ticks > world.ticks_allowed() {
            return Err(format!("an event is overdue before `{}`", tight.stored_step(action)));
        }
        let ticks = ticks.min(world.ticks_left());
        if ticks > 0 {
            let tick = Transition::from(TransitionKind::Tick(ticks));
            world = world.next_state(&tick).map_err(|refused| refused.to_string())?;
            words.push(tight.stored_step(&tick));
        }
        if !world.can_take(action) {
            return Err(format!(
                "`{}` is not enabled in the timed world",
                tight.stored_step(action)
            ));
        }
        world = world.next_state(action).map_err(|refused| refused.to_string())?;
        words.push(tight.stored_step(action));
        now = time;
    }
    let violation = evaluator.examine(&world);
    violation
        .map(|violation| (words, violation))
        .ok_or("the timed run violates no property".to_owned())
}
