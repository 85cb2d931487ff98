//! The numbers that grow while a cycle repeats.

use std::fmt;

use seedbed_support::sorting::CompactSort;
use serde::Serialize;

use crate::protocol::NodeId;
use crate::world::state::World;
use crate::world::system::Words;
use crate::world::text::NodeNames;
use crate::world::text::value::{difference, parse};

use super::shapes::Shape;

/// The most numbers that a sentence names.
const NUMBERS_NAMED: usize = 6;

/// The longest value that a sentence quotes. A list that a view leaves out may grow very long.
const QUOTED_MAX: usize = 60;

/// A part of a state with a number that grows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct GrowingNumber {
    /// Where the value is, as in `n0.term`.
    pub place: String,
    /// The value before the first repetition.
    pub first: String,
    /// The value after the last repetition.
    pub last: String,
}

/// How often a cycle was repeated, and what has grown meanwhile.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Growth {
    /// The number of repetitions.
    pub repetitions: usize,
    /// The values with numbers that have grown in both halves of the repetitions.
    pub numbers: Vec<GrowingNumber>,
}

impl Growth {
    /// Compares the worlds before the first repetition, and after each one.
    pub(super) fn of(worlds: &[World]) -> Growth {
        let repetitions = worlds.len() - 1;
        let mut numbers = Vec::new();
        // Messages and timers mostly repeat the numbers of their nodes.
        for values in [values_of_nodes, pending_values] {
            let [first, middle, last] =
                [0, repetitions / 2, repetitions].map(|n| values(&worlds[n]));
            let halves = [grown(&first, &middle), grown(&middle, &last)];
            numbers = grown(&first, &last);
            numbers
                .retain(|it| halves.iter().all(|half| half.iter().any(|of| of.place == it.place)));
            if !numbers.is_empty() {
                break;
            }
        }
        let names = NodeNames::of(&*worlds[0].system.instance.machine);
        numbers.iter_mut().for_each(|it| it.place = names.substituted(&it.place));
        Growth { repetitions, numbers }
    }

    /// Says that a run with this growth is suspected of violating a property, and what to do.
    #[doc(hidden)]
    pub fn suspicion(&self, property: &str) -> String {
        format!(
            "\"{property}\" may be violated: a fair run without faults misses the goal, and \
             repeats a cycle {self}. If these numbers never end the cycle, leave them out of a \
             `liveness_view`; if they do, make them end it sooner"
        )
    }
}

impl fmt::Display for Growth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} times", self.repetitions)?;
        for (index, number) in self.numbers.iter().take(NUMBERS_NAMED).enumerate() {
            let GrowingNumber { place, first, last } = number;
            write!(f, "{} {place}", if index == 0 { " while numbers grow:" } else { "," })?;
            if last.len() <= QUOTED_MAX {
                write!(f, " from {first} to {last}")?;
            }
        }
        match self.numbers.len().saturating_sub(NUMBERS_NAMED) {
            0 => Ok(()),
            more => write!(f, " and {more} more"),
        }
    }
}

/// Whether a number in a message or a timer falls in both halves of the repetitions. No view can
/// show such a countdown, and it is bound to end.
pub(super) fn counts_down(worlds: &[World]) -> bool {
    let [first, middle, last] = [0, worlds.len() / 2, worlds.len() - 1].map(|n| {
        let values = pending_values(&worlds[n]).into_iter();
        let mut shapes = Vec::from_iter(values.map(|it| {
            let Shape { digest, numbers } = Shape::of(&it.text);
            (it.place, digest, numbers)
        }));
        // All three worlds have the same places and shapes, so this aligns their numbers.
        shapes.compact_sort();
        Vec::from_iter(shapes.into_iter().flat_map(|(.., numbers)| numbers))
    });
    let mut numbers = first.into_iter().zip(middle).zip(last);
    numbers.any(|((first, middle), last)| first > middle && middle > last)
}

/// The text of a value, and where it is.
struct Placed {
    place: String,
    text: String,
}

fn values_of_nodes(world: &World) -> Vec<Placed> {
    let (machine, mut values) = (world.system.instance.machine(), Vec::new());
    for (id, node) in (0..).map(NodeId).zip(&world.system.nodes) {
        let text = node.state.map(|state| machine.words(state)).unwrap_or_default();
        values.push(Placed { place: id.to_string(), text });
        values.push(Placed { place: format!("{id}'s disk"), text: machine.words(node.disk()) });
    }
    values
}

fn pending_values(world: &World) -> Vec<Placed> {
    let machine = world.system.instance.machine();
    let messages = world.arriving().map(|flight| Placed {
        place: format!("{}'s message to {}", flight.from, flight.to),
        text: machine.words(flight.msg),
    });
    let timers = world.waiting.timers.iter().map(|armed| Placed {
        place: format!("{}'s timer", armed.node),
        text: machine.words(armed.timer),
    });
    messages.chain(timers).collect()
}

/// The fields whose greatest number is greater in `later`.
fn grown(earlier: &[Placed], later: &[Placed]) -> Vec<GrowingNumber> {
    let greatest = |text: &str| Shape::of(text).numbers.into_iter().max();
    let has_grown = |it: &GrowingNumber| {
        greatest(&it.first).is_some() && greatest(&it.first) < greatest(&it.last)
    };
    let mut numbers = Vec::new();
    for (Placed { place, text }, later) in earlier.iter().zip(later) {
        let count = numbers.len();
        for (field, first, last) in difference(&parse(text), &parse(&later.text)) {
            let dot = if field.is_empty() || field.starts_with('[') { "" } else { "." };
            let number = GrowingNumber { place: format!("{place}{dot}{field}"), first, last };
            numbers.extend(Some(number).filter(has_grown));
        }
        // The numbers may be the keys of a map, which no two values have in common.
        let whole =
            GrowingNumber { place: place.clone(), first: text.clone(), last: later.text.clone() };
        numbers.extend((numbers.len() == count && has_grown(&whole)).then_some(whole));
    }
    numbers
}
