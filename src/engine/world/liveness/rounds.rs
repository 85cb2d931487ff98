//! A livelock whose waits grow, as those of a backoff do. Its steps can't be repeated one by one,
//! since ever more time passes between them. But the nodes have the same shapes in each fair round.

use crate::world::state::World;
use crate::world::step::Transition;

use super::growth::Growth;
use super::lasso::{Lasso, Recurrence};
use super::shapes::Shapes;

/// The number of first rounds in which the nodes may still have other shapes.
const ROUNDS_SKIPPED: usize = 2;

/// A run from a world as a lasso whose cycle is one fair round, if only numbers change in the nodes
/// and some grow. `rounds` has the number of actions before each round.
pub(super) fn suspicion(first: &World, actions: &[Transition], rounds: &[usize]) -> Option<Lasso> {
    let repeated @ &[stem, end, ..] = rounds.get(ROUNDS_SKIPPED..)? else { return None };
    let (mut world, mut worlds) = (first.clone(), Vec::new());
    for (index, action) in actions.iter().enumerate() {
        worlds.extend(repeated.binary_search(&index).is_ok().then(|| world.clone()));
        world.execute(action).ok()?;
    }
    let mut shapes = Shapes::new(&first.system.instance);
    let shape = shapes.of_nodes(worlds.first()?);
    let growth = Growth::of(&worlds);
    let counts = !growth.numbers.is_empty() && worlds.iter().all(|it| shapes.of_nodes(it) == shape);
    counts.then(|| Lasso {
        actions: actions[..end].to_vec(),
        cycle: Some(stem),
        recurrence: Recurrence::Shape(growth),
    })
}
