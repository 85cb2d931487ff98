//! Random choices in a cycle whose numbers grow. No state comes again there, so a run has come
//! back if it has a view of the cycle, or without one a shape.

use crate::world::base::digest_of;
use crate::world::base::panics::catch;
use crate::world::state::{Chance, Comeback, Goal, World};
use crate::world::step::{Input, Transition, TransitionKind};
use crate::world::text::Wording;

use super::shapes::Shapes;

/// Whether a run comes back to a cycle of states, views or shapes after other draws, and how many
/// transitions it took to find that out.
pub(super) fn comeback(
    chance: Chance<'_>,
    shapes: &mut Shapes,
    first: &World,
    cycle: &[Transition],
) -> (Comeback, usize) {
    let Ok(last) = cycle.iter().try_fold(first.clone(), |world, step| world.next_state(step))
    else {
        return (Comeback::Unknown, cycle.len());
    };
    if last == *first {
        return chance.comeback_by(first, cycle, &mut |world| digest_of(world));
    }
    let repeats_view = shapes.keys(first).view == shapes.keys(&last).view;
    chance.comeback_by(first, cycle, &mut |world| {
        let keys = shapes.keys(world);
        let key = keys.view.filter(|_| repeats_view).unwrap_or(keys.shape);
        key.wrapping_add(ignored_messages(shapes, world))
    })
}

/// A digest of the messages that their receivers would ignore now. Only its numbers tell an
/// outdated message from a current one, and the keys of a world leave those out.
fn ignored_messages(shapes: &mut Shapes, world: &World) -> u64 {
    let mut digest = 0_u64;
    for flight in world.arriving() {
        let (from, to, msg) = flight.what();
        if !world.probes(to, Input::Recv(from, msg)).any(|probe| probe.changes()) {
            let shape = shapes.of_event(TransitionKind::Deliver(from, to, msg)).digest;
            digest = digest.wrapping_add(digest_of(&(shape, flight.wait)));
        }
    }
    digest
}

/// Says how a cycle from the world `first` depends on its choices, if it has some and that is
/// known. The cycle misses `goal`, and comes after `earlier` steps.
pub fn remark_on_draws(
    goal: Option<Goal>,
    first: &World,
    cycle: &[Transition],
    earlier: usize,
) -> Option<String> {
    let instance = &first.system.instance;
    let is_random = |step: &Transition| instance.has_random_choices(step.kind);
    if cycle.iter().all(|step| step.choices.is_empty()) {
        return None;
    }
    let chance = Chance { draws_all: true, ..Chance::of(goal) };
    let (found, _) = catch(|| comeback(chance, &mut Shapes::new(instance), first, cycle)).ok()?;
    let (index, other) = match found {
        Comeback::Certain if cycle.iter().any(|it| !it.choices.is_empty() && is_random(it)) => {
            return Some("whatever is drawn, a run can come back to this cycle".to_owned());
        }
        Comeback::Fails(index, other) if !is_random(&other) => (index, other),
        _ => return None,
    };
    let before =
        cycle[..index].iter().try_fold(first.clone(), |it, step| it.next_state(step).ok())?;
    Some(format!(
        "the cycle needs the same draws for ever: if step {} is `{}` instead, a run may never \
         come back; if the choices are random, the cycle has probability 0: declare them with \
         `.random_choices(..)`",
        earlier + index + 1,
        Wording::of(first).step(&before, &other).sentence
    ))
}
