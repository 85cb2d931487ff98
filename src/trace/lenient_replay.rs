//! Lenient replay: follows a trace in a world that can't take some of its steps.
//!
//! An enabled step is taken. If a step is not enabled, a similar one may be: the same message,
//! timer or call with other contents. (A ballot, a token or a call's number changes as soon as an
//! earlier step is left out.) If there is no similar step either, the step is dropped.

use std::sync::Arc;

use crate::world::verify::{PropertyChecker, Violation};
use crate::world::{Action, Instance, World};

use super::adapted::adapted;
pub use super::substitute::{client, detour, nearest, start};
use super::{TraceFile, VERSION, followed};

/// The result of a lenient replay.
#[derive(Clone, Debug)]
pub struct LenientReplay {
    /// The steps that were taken, the start first.
    pub trace: Vec<Action>,
    /// The violation, if there is one.
    pub violation: Option<Violation>,
}

/// Replays a trace leniently, to its end or to the first violation. The trace is of a world with
/// `clients` clients, and its values have the numbers that they have in this one.
pub fn lenient_replay(instance: &Arc<Instance>, trace: &[Action], clients: u32) -> LenientReplay {
    let begin = start(instance, trace.first().map_or(&[], |start| &start.choices));
    replay_with(begin, trace.iter().skip(1), |world, wish| nearest(world, wish, clients))
}

/// Replays a trace of which only the words are known, since no world can take all its steps any
/// more: see [`adapted`](super::adapted).
pub fn lenient_replay_words(instance: &Arc<Instance>, trace: &[String]) -> LenientReplay {
    let file = TraceFile {
        version: VERSION,
        scenario: String::new(),
        from: String::new(),
        violation: None,
        kept_by: None,
        params: instance.params.clone(),
        hosted: None,
        trace: trace.to_vec(),
        cycle: None,
    };
    let (adapted, _) = adapted(instance, &file);
    let (start, path) = followed(instance, &adapted.trace).expect("it was adapted to this world");
    let actions: Vec<_> = path.into_iter().filter_map(|(_, action)| action).collect();
    let actions = [&[start][..], &actions].concat();
    lenient_replay(instance, &actions, instance.params.clients)
}

fn replay_with<T>(
    (mut world, start): (World, Action),
    wishes: impl Iterator<Item = T>,
    pick: impl Fn(&World, T) -> Option<Action>,
) -> LenientReplay {
    let property_checker = PropertyChecker::new(&world.system.instance);
    let mut trace = vec![start];
    let mut violation = property_checker.so_far(&world);
    for wish in wishes {
        if violation.is_some() {
            break;
        }
        let Some(action) = pick(&world, wish) else { continue };
        world = world.after(&action).expect("an enabled action can be done");
        trace.push(action);
        violation = property_checker.so_far(&world);
    }
    let violation = violation.or_else(|| property_checker.at_rest(&world));
    LenientReplay { trace, violation }
}
