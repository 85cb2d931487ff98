//! Prompt servers: in a search, what a server sends to a client arrives in the step that sends it.
//! So fewer interleavings are explored, and larger worlds can be.

use std::sync::Arc;

use crate::protocol::NodeId;
use crate::world::{Instance, Refused, Status, Transition, TransitionKind, World};

/// The world after an action. Where servers are prompt, their answers have arrived.
pub fn after(world: &World, action: &Transition) -> Result<World, Refused> {
    Ok(with_arrivals(world, action, usize::MAX)?.0)
}

/// Like [`after`], but it changes `copy`, which equals the world, instead of making another one.
pub(crate) fn take(world: &World, action: &Transition, copy: &mut World) -> Result<(), Refused> {
    if world.system.instance.settings().prompt {
        *copy = after(world, action)?;
        return Ok(());
    }
    copy.execute(action)
}

/// A trace of a search with each of these arrivals as a step, and the number of steps before
/// its cycle.
pub fn each_arrival(
    instance: &Arc<Instance>,
    trace: Vec<Transition>,
    cycle: Option<usize>,
) -> (Vec<Transition>, Option<usize>) {
    let start = trace.first().filter(|_| instance.settings().prompt);
    let start = start.and_then(|start| World::initial_with(instance, &start.choices));
    let Some((mut world, start)) = start else { return (trace, cycle) };
    let (mut all, mut begin) = (vec![start], cycle);
    for (step, action) in trace.into_iter().enumerate().skip(1) {
        let (next, arrivals) =
            with_arrivals(&world, &action, usize::MAX).expect("a trace can be replayed");
        all.push(action);
        all.extend(arrivals);
        world = next;
        if cycle == Some(step) {
            begin = Some(all.len() - 1);
        }
    }
    (all, begin)
}

/// Whether an answer reaches a client at once. One that takes no inputs gets the answer later, and
/// a run ends with a violation.
pub(crate) fn takes_answer(world: &World, client: NodeId) -> bool {
    // The client is read in any case, so that no cache takes this result for all clients.
    world.system.node(client).status == Status::Up && world.system.broken.is_none()
}

/// The world after `action`, and up to `most` of the arrivals that belong to the action.
fn with_arrivals(
    world: &World,
    action: &Transition,
    most: usize,
) -> Result<(World, Vec<Transition>), Refused> {
    let (mut next, mut arrivals) = (world.next_state(action)?, Vec::new());
    for (from, to, msg) in std::mem::take(&mut next.waiting.answers) {
        if !takes_answer(&next, to) || arrivals.len() == most {
            continue;
        }
        let marks = std::mem::take(&mut next.waiting.marks);
        let replaced = std::mem::take(&mut next.waiting.replaced);
        let arrival = TransitionKind::Deliver(from, to, msg).into();
        if !next.perform(&arrival)?.is_empty() {
            // The client draws something, so this arrival is a step of its own.
            let shorter = with_arrivals(world, action, arrivals.len())?;
            shorter.0.system.seen.add(&next.system.seen);
            return Ok(shorter);
        }
        // They belong to the whole step.
        next.waiting.marks.splice(..0, marks);
        next.waiting.replaced.splice(..0, replaced);
        arrivals.push(arrival);
    }
    Ok((next, arrivals))
}
