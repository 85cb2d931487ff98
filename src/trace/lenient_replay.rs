//! Lenient replay: follows a trace in a world that can't take some of its steps.
//!
//! An enabled step is taken. If a step is not enabled, a similar one may be: the same message,
//! timer or call with other contents. (A ballot, a token or a call's number changes as soon as an
//! earlier step is left out.) If there is no similar step either, the step is dropped.

use std::sync::Arc;

use crate::world::{Action, Instance, PropertyChecker, Violation};

use super::TraceFile;
use super::adapted::Adapted;
use super::substitute::take_nearest;

pub use super::substitute::{client, detour, nearest, start};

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
pub fn lenient_replay(instance: &Arc<Instance>, wishes: &[Action], clients: u32) -> LenientReplay {
    let (mut world, start) = start(instance, wishes.first().map_or(&[], |start| &start.choices));
    let property_checker = PropertyChecker::new(instance);
    let mut trace = vec![start];
    let mut violation = property_checker.so_far(&world);
    for wish in wishes.iter().skip(1) {
        if violation.is_some() {
            break;
        }
        let Some(taken) = take_nearest(&world, wish, clients) else { continue };
        world = taken.next;
        trace.push(taken.action);
        violation = property_checker.so_far(&world);
    }
    let violation = violation.or_else(|| property_checker.at_rest(&world));
    LenientReplay { trace, violation }
}

/// Replays a trace of which only the words are known, since no world can take all its steps any
/// more: see [`adapted`](super::adapted). Words do not say of which protocol they are, and any
/// number of steps may be dropped. [`AnyScenario::replay`](crate::scenario::AnyScenario::replay)
/// refuses a trace of another protocol, or one of which too little is left.
pub fn lenient_replay_words(instance: &Arc<Instance>, trace: &[String]) -> LenientReplay {
    let file = TraceFile::new("", "", &instance.params, trace.to_vec());
    let actions = Adapted::read(Arc::clone(instance), &file).actions;
    lenient_replay(instance, &actions, instance.params.clients)
}
