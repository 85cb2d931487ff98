//! Lenient replay: follows a trace in a world that can't take some of its steps.
//!
//! An enabled step is taken. If a step is not enabled, a similar one may be: the same message,
//! timer or call with other contents. (A ballot, a token or a call's number changes as soon as an
//! earlier step is left out.) If there is no similar step either, the step is dropped.

use std::sync::Arc;

use crate::world::{Evaluator, Finding, Instance, Transition};

use super::substitute::{self, take_nearest};

pub use super::released::replay::{
    LenientReplay, detour, lenient_replay, lenient_replay_words, nearest, start,
};
pub use super::substitute::client;

/// The result of a lenient replay.
#[derive(Clone, Debug)]
pub struct LenientRun {
    /// The steps that were taken, the start first.
    pub trace: Vec<Transition>,
    /// The violation, if there is one.
    pub violation: Option<Finding>,
}

/// Replays a trace leniently, to its end or to the first violation. The trace is of a world with
/// `clients` clients, and its values have the numbers that they have in this one.
pub fn replay_leniently(
    instance: &Arc<Instance>,
    wishes: &[Transition],
    clients: u32,
) -> LenientRun {
    let (mut world, start) =
        substitute::start(instance, wishes.first().map_or(&[], |start| &start.choices));
    let evaluator = Evaluator::new(instance);
    let mut trace = vec![start];
    let mut violation = evaluator.so_far(&world);
    for wish in wishes.iter().skip(1) {
        if violation.is_some() {
            break;
        }
        let Some(taken) = take_nearest(&world, wish, clients) else { continue };
        world = taken.next;
        trace.push(taken.action);
        violation = evaluator.so_far(&world);
    }
    let violation = violation.or_else(|| evaluator.at_rest(&world));
    LenientRun { trace, violation }
}
