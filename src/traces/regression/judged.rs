//! Whether a run without a violation has put a property to the test.

use std::sync::Arc;

use crate::adapted::is_violation_of;
use crate::world::panics::catch;
use crate::world::{
    AtQuiescence, Evaluator, Goal, Instance, Kind, Liveness, Transition, WELL_FORMED, World,
};
use crate::{BadTrace, followed};

/// Whether a run decides the property with this name: it is evaluated where the run ends, and no
/// longer waits for anything.
pub(super) fn is_judged(
    instance: &Arc<Instance>,
    actions: &[Transition],
    name: &str,
) -> Result<bool, BadTrace> {
    let (_, path) = followed(instance, actions)?;
    let worlds = Vec::from_iter(path.iter().map(|(world, _)| world));
    let properties = instance.properties.iter().enumerate();
    let mut named = properties.filter(|(_, it)| is_violation_of(name, it.name)).peekable();
    if named.peek().is_some() {
        return Ok(named.all(|(index, _)| catch(|| decides(&worlds, index)).unwrap_or(false)));
    }
    // The other built-in properties are about calls that must return.
    Ok(name == WELL_FORMED || !worlds[worlds.len() - 1].system.is_called())
}

/// Whether a run through these worlds decides the property with this index.
fn decides(worlds: &[&World], index: usize) -> bool {
    let last = worlds[worlds.len() - 1];
    let instance = &last.system.instance;
    let evaluator = Evaluator::new(instance);
    match instance.properties[index].kind {
        Kind::Events | Kind::System => true,
        Kind::EachNode | Kind::EachPair => last.system.skips(index).is_none(),
        Kind::History => {
            evaluator.history(instance.machine(), &last.system.history);
            evaluator.evaluations(index).evaluated > 0
        }
        Kind::Quiescent => evaluator.rest(last) == AtQuiescence::Holds,
        Kind::Liveness(Liveness::Eventually | Liveness::LeadsTo) => {
            let is_triggered = worlds.iter().any(|world| world.system.skips(index).is_none());
            let goal = Goal::all(instance).find(|goal| goal.index == index);
            let goal = goal.map(|goal| worlds.iter().copied().fold(goal, Goal::after));
            // A continuation is no evidence: it is not recorded, so an edit may have changed it.
            is_triggered && goal.is_some_and(|goal| !goal.is_open && !goal.is_persistence)
        }
        // No finite run shows that a mark comes again and again, or stays reachable.
        Kind::Liveness(Liveness::InfinitelyOften(_) | Liveness::AlwaysReachable(_)) => false,
    }
}
