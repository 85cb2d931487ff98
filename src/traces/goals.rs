//! What a trace shows of the goals of its liveness properties, if it is no lasso of equal states.

use crate::world::panics::catch;
use crate::world::{Finding, Goal, Lasso, Transition, World};

/// A path of worlds and the actions between them.
type Path = [(World, Option<Transition>)];

/// The goals with this name after a run through these worlds.
fn goals_after(worlds: &[&World], name: &str) -> Vec<Goal> {
    let named = Goal::all(&worlds[0].system.instance).filter(|goal| goal.name == name);
    named.filter_map(|goal| catch(|| worlds.iter().copied().fold(goal, Goal::after)).ok()).collect()
}

fn split(path: &Path) -> (Vec<&World>, Vec<Transition>) {
    (path.iter().map(|it| &it.0).collect(), path.iter().filter_map(|it| it.1.clone()).collect())
}

/// The further steps with which a seed's run through these worlds violates a property.
pub(super) fn missed_after(worlds: &[&World], name: &str) -> Option<Lasso> {
    let last = worlds.last()?;
    goals_after(worlds, name).into_iter().find_map(|goal| goal.violated_after(last))
}

/// The further steps with which a seed's run along this path violates a property.
pub fn missed_after_path(path: &Path, name: &str) -> Option<Lasso> {
    missed_after(&split(path).0, name)
}

/// Why a seed's run along this path is undecided for a property, if it seems to miss the goal.
pub(super) fn suspicion_after_path(path: &Path, name: &str) -> Option<String> {
    let (last, _) = path.last()?;
    goals_after(&split(path).0, name).into_iter().find_map(|goal| goal.suspicion_after(last))
}

/// The violation of a property by a path whose steps after a `stem` are a cycle of views.
pub(super) fn missed_in_views(path: &Path, stem: usize, name: &str) -> Option<Finding> {
    let (worlds, steps) = split(path);
    let mut goals = goals_after(&worlds[..=stem], name).into_iter();
    Some(goals.find_map(|goal| goal.missed_in_views(worlds[stem], &steps[stem..]))?.violation(name))
}
