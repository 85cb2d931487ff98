//! Checks whether a run violates a liveness property: it must end or repeat a cycle, be fair, and
//! never satisfy the property. This check replays the run in the world and shares no code with the
//! search of the state graph that finds such runs.

use std::collections::HashSet;

use crate::check::space::{Resends, Space};
use crate::world::{
    Cause, Chance, Comeback, Finding, Goal, Kind, Liveness, Node, Transition, TransitionKind,
    World, repeated, unanswered_calls,
};

pub use super::released::analysis::{unanswered, violation};

/// A path of worlds and the actions between them.
type Path = [(World, Option<Transition>)];

/// The number of states after which the search for a reachable mark or for an answer to an open
/// call gives up.
const STATES_MAX: usize = 100_000;

/// The violation of a liveness property by a path that ends, or whose cycle begins after `cycle`
/// steps.
pub(crate) fn violated_by(
    path: &Path,
    cycle: Option<usize>,
    (property, name, liveness): (usize, &str, Liveness),
) -> Option<Finding> {
    let last = path.len().checked_sub(1)?;
    let begin = cycle.unwrap_or(last);
    let goal = Goal::all(&path[last].0.system.instance).find(|goal| goal.index == property);
    let recurs = |cycle: &Path| is_fair(cycle) && repeats(cycle) && is_probable(cycle, goal);
    if path[last].0.system.instance.is_persistence(property) {
        let is_false =
            |(world, _): &(World, _)| !world.system.instance.machine.holds(property, &world.system);
        let cycle = &path[begin..];
        let shown = cycle.iter().any(is_false) && recurs(cycle);
        return shown.then(|| Finding::new(name, Cause::NoProgress, repeated(begin, last - begin)));
    }
    let stays_open = match liveness {
        Liveness::InfinitelyOften(_) => true,
        // No state may satisfy the property after the last obligation, nor in the cycle.
        Liveness::Eventually | Liveness::LeadsTo => {
            let instance = &path[last].0.system.instance;
            path.iter().map(|it| &it.0).fold(goal?, Goal::after).is_open
                && path[begin..].iter().all(|it| !instance.machine.holds(property, &it.0.system))
        }
        Liveness::AlwaysReachable(mark) => {
            let lost = is_lost(&path[last].0, mark);
            return lost.then(|| {
                Finding::new(name, Cause::NoProgress, format!("\"{mark}\" is out of reach"))
            });
        }
    };
    let length = last - begin;
    if length == 0 && matches!(liveness, Liveness::InfinitelyOften(_)) {
        return None;
    }
    let unmarked = liveness.mark().is_none_or(|mark| !sets_mark(&path[begin..], mark));
    let shown = stays_open && unmarked && recurs(&path[begin..]);
    shown.then(|| Finding::new(name, Cause::NoProgress, repeated(begin, length)))
}

/// The violation of a property of the quiescent state by a lasso: its cycle is fair, changes a
/// node, and has no client with a call to make.
pub(crate) fn livelock(path: &Path, stem: usize, name: &str) -> Option<Finding> {
    let cycle = &path[stem..];
    let system = &cycle[0].0.system;
    let mut properties = system.instance.properties.iter();
    let is_of_quiescence = properties.any(|it| it.name == name && it.kind == Kind::Quiescent);
    let goes_on = system.may_call();
    let contents = |world: &World| Vec::from_iter(world.system.nodes.iter().map(Node::contents));
    let changes = cycle.iter().any(|(world, _)| contents(world) != contents(&cycle[0].0));
    let shown = is_of_quiescence && !goes_on && changes && is_fair(cycle) && repeats(cycle);
    let shown = shown && is_probable(cycle, None);
    shown.then(|| Finding::new(name, Cause::NeverQuiescent, "").with_cycle(stem, cycle.len() - 1))
}

/// Whether the steps of a cycle have the same results at later times.
fn repeats(cycle: &Path) -> bool {
    !cycle.iter().any(|(world, action)| action.as_ref().is_some_and(|it| world.depends_on_time(it)))
}

/// Whether a run can stay in a cycle with a probability above 0, and miss a goal meanwhile. The
/// cycle may be one of the world, or of a search that counts copies.
fn is_probable(cycle: &Path, goal: Option<Goal>) -> bool {
    let first = &cycle[0].0;
    if !first.system.instance.declares_random_choices() {
        return true;
    }
    let space = Space::with(&first.system.instance, Resends::Counted);
    let in_world = Chance { picks_fair_choices: true, ..Chance::of(goal) };
    let reduced = &|world| space.without_excess(world);
    let in_search = Chance { reduced, transitions_max: 10 * STATES_MAX, ..in_world };
    let steps = Vec::from_iter(cycle.iter().filter_map(|(_, action)| action.clone()));
    [in_search, in_world].iter().any(|chance| chance.comeback(first, &steps) == Comeback::Certain)
}

/// Takes from the worlds of a lasso the copies that its search did not count. They pile up in the
/// real run, which therefore never comes back to a state. A run that needs them stays as it is.
pub(super) fn count_copies(path: &mut Path) {
    let space = Space::with(&path[0].0.system.instance, Resends::Counted);
    let mut worlds = vec![path[0].0.clone()];
    for (n, action) in path.iter().filter_map(|(_, action)| action.as_ref()).enumerate() {
        let Ok(next) = worlds[n].next_state(action) else { return };
        worlds.push(space.without_excess(next));
    }
    path.iter_mut().zip(worlds).for_each(|((world, _), counted)| *world = counted);
}

/// Whether a path is a fair cycle, or a single world at which the run ends. It is fair if it takes
/// every action without a fault, or has a state in which that action is not enabled, or replaces
/// the timer that would fire. It must also take each outcome of its fair choices.
fn is_fair(cycle: &Path) -> bool {
    let (Some((first, _)), Some((last, _))) = (cycle.first(), cycle.last()) else { return false };
    let space = Space::with(&first.system.instance, Resends::Counted);
    let steps = |world: &World| -> HashSet<TransitionKind> {
        let owed = space.transitions(world).into_iter().chain(space.held_back(world));
        let faultless = owed.filter(|action| !action.is_fault());
        faultless.map(|action| action.kind).collect()
    };
    let mut owed = steps(first);
    for (world, action) in cycle {
        let enabled = steps(world);
        owed.retain(|step| enabled.contains(step));
        if let Some(action) = action.as_ref().filter(|action| !action.is_fault()) {
            let is_tick = matches!(action.kind, TransitionKind::Tick(_));
            owed.remove(if is_tick { &TransitionKind::Tick(1) } else { &action.kind });
            let next = world.next_state(action).expect("a path can be replayed");
            for (node, timer) in &next.waiting.replaced {
                owed.remove(&TransitionKind::Fire(*node, *timer));
            }
        }
    }
    let actions = Vec::from_iter(cycle.iter().filter_map(|(_, action)| action.clone()));
    first == last && owed.is_empty() && first.is_fair_to_choices(&actions)
}

fn sets_mark(path: &Path, wanted: &str) -> bool {
    let after =
        |(world, action): &(World, Option<Transition>)| world.next_state(action.as_ref()?).ok();
    let mut worlds = path.iter().filter_map(after);
    worlds.any(|world| world.waiting.marks.iter().any(|(_, mark)| mark.name == wanted))
}

/// Whether no path without faults leads from a world with an unfinished client to a mark. The
/// search is exhaustive; if there are too many states, the answer is no.
fn is_lost(world: &World, wanted: &str) -> bool {
    let unfinished = (0..world.system.clients.len()).any(|client| world.system.unfinished(client));
    let may_reach = |world: &World, action: &Transition, next: &World| {
        let is_marked = next.waiting.marks.iter().any(|(_, mark)| mark.name == wanted);
        is_marked || world.depends_on_stopped_clocks(action)
    };
    let space = Space::with(&world.system.instance, Resends::Counted);
    unfinished && space.proves(|space| space.never_leads_to(world, may_reach, STATES_MAX))
}

/// The violation if a call is open at the end of a path, and no run without faults answers it. The
/// search is exhaustive; if there are too many states, there is no violation.
pub(crate) fn unanswered_at_end(path: &Path) -> Option<Finding> {
    let (world, _) = path.last()?;
    Space::new(&world.system.instance)
        .proves(|space| space.is_stuck(world, STATES_MAX))
        .then(|| unanswered_calls(world))
}
