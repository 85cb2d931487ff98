//! No-op deliveries only take a message away. So they matter only if a property asks where runs
//! end, and only at the last chance: where the receiver ignores the message by chance, or would
//! take notice of it after the next step.

use crate::world::{Fate, Part, Transition, World};

use super::prompt;

/// The deliveries of which nothing comes now, but something might by chance, or would after one of
/// these actions.
pub fn last_chances(world: &World, actions: &[Transition]) -> Vec<Transition> {
    let (mut no_ops, mut last) = (Vec::new(), Vec::new());
    for flight in world.deliverable().filter(|flight| !flight.wait.stands()) {
        match world.fate(flight) {
            Fate::InVain => no_ops.push(flight),
            Fate::ByChance => last.extend(world.no_op_delivery(flight)),
            Fate::Noticed | Fate::Waits => (),
        }
    }
    for action in actions {
        if no_ops.is_empty() {
            break;
        }
        let next = prompt::after(world, action).expect("an enabled action can be done");
        no_ops.retain(|flight| {
            let parts = [Part::Node(flight.to), Part::Now];
            let changed = parts.into_iter().any(|part| !world.agrees(&next, part));
            let noticed = changed && next.fate(flight) == Fate::Noticed;
            if noticed {
                last.extend(world.no_op_delivery(flight));
            }
            !noticed
        });
    }
    last
}
