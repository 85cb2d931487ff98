//! Continues stored states in the interpreter, to find a run that misses a goal while numbers grow.
//!
//! Each state goes on in fair rounds. A livelock may also need a certain order of steps, so other
//! schedules are searched from a sample of the states. A stored state may be an abstraction, so a
//! find counts only once it is made again at the end of a real run.

use crate::check::state::shared::Shared;
use crate::check::{MissedGoal, Stop};
use crate::world::panics::catch;
use crate::world::{
    Evaluator, Goal, Lasso, Outlook, Part, Recurrence, Transition, Words, World, digest_of,
};

/// For how many fair rounds the goal of `eventually_always` has to hold: after each state, and
/// after those of the sample.
const ROUNDS_TO_HOLD: usize = 8;
const ROUNDS_TO_HOLD_IN_SAMPLE: usize = 64;

/// The most searches of other schedules for one list of states.
pub const SAMPLE: usize = 24;

/// What the runs from some states show about a goal, unless all of them reach it.
pub enum Sighting {
    /// This run from the state with this index misses the goal, or seems to.
    Missed(usize, Lasso),
    /// What becomes of some run is not known, for this reason.
    Undecided(String),
}

/// A digest of a packed state that does not depend on the ids, and so not on the threads.
pub fn digest(shared: &Shared, packed: &[u8]) -> u64 {
    let (world, machine) = (shared.world_of(packed), &*shared.instance.machine);
    let parts = Part::all(shared.instance.nodes()).map(|it| world.component(it).identity(machine));
    let flights = world.waiting.flights.iter();
    let flights =
        flights.map(|it| digest_of(&(it.from, it.to, machine.digest_of(it.msg), it.wait)));
    digest_of(&Vec::from_iter(parts.chain(flights)))
}

/// What becomes of a goal that is owed in these states. The first run that misses it counts. Other
/// schedules are searched `searches` times.
pub fn first_sighting(
    shared: &Shared,
    goal: Goal,
    packed_states: &[&[u8]],
    searches: usize,
) -> Result<Option<Sighting>, Stop> {
    let world_at = |index: usize| {
        let mut world = shared.world_of(packed_states[index]);
        // No old copy of a repeatable message has to arrive.
        world.waiting.flights.retain(|flight| !flight.wait.stands());
        world
    };
    let states = States { count: packed_states.len(), world_at: &world_at };
    sighting_in(shared, Goal { is_open: true, ..goal }, states, searches)
}

/// A list of states whose worlds are made only when they are needed.
struct States<'a> {
    count: usize,
    world_at: &'a dyn Fn(usize) -> World,
}

fn sighting_in(
    shared: &Shared,
    goal: Goal,
    States { count, world_at }: States<'_>,
    searches: usize,
) -> Result<Option<Sighting>, Stop> {
    let sample =
        || (0..searches).map(|turn| turn * count / searches).filter(|index| *index < count);
    let mut longer = Vec::from_iter(sample().filter(|_| goal.is_persistence));
    longer.dedup();
    let each = (0..count).map(|index| (index, ROUNDS_TO_HOLD));
    let mut undecided = None;
    for (index, rounds) in each.chain(longer.into_iter().map(|it| (it, ROUNDS_TO_HOLD_IN_SAMPLE))) {
        shared.within_budget(0)?;
        match goal.outlook_in_search(&world_at(index), rounds) {
            Outlook::Reached | Outlook::HoldsSoFar => {}
            Outlook::Missed(lasso) => return Ok(Some(Sighting::Missed(index, lasso))),
            // Such a run has taken all its rounds, and most further ones would do the same.
            Outlook::Suspect(why) => return Ok(Some(Sighting::Undecided(why))),
            Outlook::Undecided(why) => undecided = undecided.or(Some(why.to_owned())),
        }
    }
    for (seed, index) in (0..).zip(sample()) {
        shared.within_budget(0)?;
        match goal.missed_in_schedules(&world_at(index), seed) {
            Ok(Some(lasso)) => return Ok(Some(Sighting::Missed(index, lasso))),
            Ok(None) => {}
            Err(panic) => return Ok(Some(Sighting::Undecided(panic.reason))),
        }
    }
    Ok(undecided.map(Sighting::Undecided))
}

/// The run of the world that follows a path of the search, and then misses a goal or seems to.
pub fn confirmed(
    shared: &Shared,
    goal: Goal,
    path: &[Transition],
) -> Result<Option<MissedGoal>, Stop> {
    let Some(Stem { start, first, steps, last, goals }) = Stem::of(shared, goal, path) else {
        return Ok(None);
    };
    let end = States { count: 1, world_at: &|_| last.clone() };
    let Some(Sighting::Missed(_, lasso)) = sighting_in(shared, goals.last, end, SAMPLE)? else {
        return Ok(None);
    };
    let mut lasso = goals.first.shortened(&first, lasso.after(&steps));
    let mut violation = lasso.is_violation().then(|| lasso.violation(goal.name));
    // A replay reports the first state of the run that violates a safety property.
    let (evaluator, mut world) = (Evaluator::new(&shared.instance), first.clone());
    let broken = lasso.actions.iter().enumerate().find_map(|(index, action)| {
        world.execute(action).expect("a lasso is a run");
        Some((index, evaluator.so_far(&world)?))
    });
    if let Some((index, finding)) = broken {
        lasso.actions.truncate(index + 1);
        lasso = Lasso { cycle: None, recurrence: Recurrence::Exact, ..lasso };
        violation = Some(finding);
    }
    Ok(Some(MissedGoal { goal, violation, start, first, lasso }))
}

/// The run of the world that a path of a search stands for.
struct Stem {
    start: Transition,
    first: World,
    steps: Vec<Transition>,
    last: World,
    goals: Goals,
}

/// A goal after the first state of a run, and after the last one.
struct Goals {
    first: Goal,
    last: Goal,
}

impl Stem {
    /// `None` if the path stands for no run, or that run does not owe the goal at its end.
    fn of(shared: &Shared, goal: Goal, path: &[Transition]) -> Option<Stem> {
        // The fair rounds are neither prompt, nor do they defer a message.
        if !goal.is_persistence && !shared.instance.checks_all_runs() || shared.space.retires {
            return None;
        }
        let mut steps = shared.space.concrete_run(path)?;
        let start = steps.remove(0);
        let (first, _) = World::initial_with(&shared.instance, &start.choices)?;
        let after_first = catch(|| goal.after(&first)).ok()?;
        let mut goals = Goals { first: after_first, last: after_first };
        let mut last = first.clone();
        for step in &steps {
            last.take(step).then_some(())?;
            goals.last = catch(|| goals.last.after(&last)).ok()?;
        }
        goals.last.is_open |= !goal.is_condition();
        let is_owed = goal.is_persistence || goals.last.is_open;
        is_owed.then_some(Stem { start, first, steps, last, goals })
    }
}
