//! Carries a run of merged states with a final phase over to unmerged nodes.
//!
//! A final call waits for quiescence. Merged nodes are quiescent although inputs are pending that
//! leave their views unchanged. To unmerged nodes each input is a change, so they take those first.

use std::sync::Arc;

use seedbed_traces::saved::{Step, Successor};

use crate::trace::Trace;
use crate::world::panics::catch;
use crate::world::{Instance, Transition, TransitionKind, World};

/// The most steps that are added to a run. With a periodic timer no number is enough.
const ADDED_MAX: usize = 100;

/// The run of `file` with the steps that its final calls have to wait for, if `instance` has a
/// final phase.
pub(super) fn with_pending_inputs(instance: &Arc<Instance>, file: &Trace) -> Option<Trace> {
    if !instance.has_final_phase() || file.cycle.is_some() {
        return None;
    }
    let actions = catch(|| actions(instance, &file.trace)).ok()??;
    Some(file.clone().with(|it| it.trace = instance.stored_steps(&actions)))
}

fn actions(instance: &Arc<Instance>, steps: &[String]) -> Option<Vec<Transition>> {
    let (mut world, start) = steps.first()?.start(instance)?;
    let mut actions = vec![start];
    let mut rest = steps[1..].iter().peekable();
    while let Some(step) = rest.peek() {
        let wanted = match step.ticks() {
            Some(ticks) => Successor::of(&world, TransitionKind::Tick(ticks).into()),
            None => step.taken_in(&world),
        };
        let Successor { action, next } = match wanted {
            Some(successor) => {
                rest.next();
                successor
            }
            None if actions.len() < steps.len() + ADDED_MAX => towards_quiescence(&world)?,
            None => return None,
        };
        actions.push(action);
        world = next;
    }
    Some(actions)
}

/// The first delivery or firing that is enabled, or else a tick.
fn towards_quiescence(world: &World) -> Option<Successor> {
    use TransitionKind::{Deliver, Fire, Tick};
    let is_wanted =
        |it: &Transition| matches!(it.kind, Deliver(..) | Fire(..) | Tick(_)) && !it.is_fault();
    Successor::of(world, world.enabled_transitions().into_iter().find(is_wanted)?)
}
