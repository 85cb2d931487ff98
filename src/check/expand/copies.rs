//! Copies of what is sent again and again, by their names. The space says what a node sends again
//! (`space::standing`, `space::counted`), and this caches its answers. The audit compares the two.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;

use crate::check::space::bounded;
use crate::check::space::repeatable::STANDING_MAX;
use crate::check::state::tables::Names;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{Digest, DigestMap, Part, keep_copies, with_answers};

/// The contents of the parts that all nodes share.
type Common = [u32; Part::FIXED];

/// What is sent again, by the common parts that matter. They have one bit each in `reads`.
#[derive(Default)]
struct Repeated {
    reads: u8,
    sent: HashMap<Common, Vec<u32>, BuildHasherDefault<Digest>>,
}

impl Repeated {
    fn key(&self, parts: &[u32]) -> Common {
        std::array::from_fn(|part| parts[part] * u32::from(self.reads >> part & 1))
    }
}

/// Keeps the copies that the space keeps.
#[derive(Default)]
pub struct Copies {
    /// By the node, what it holds, and the message that arrives, if none of its timers sends it.
    repeats: DigestMap<(NodeId, u32, Option<u32>), Repeated>,
    /// Whether a message stood in any state.
    pub has_stood: bool,
    /// Whether a state was given up because too much stands there.
    pub gives_up: bool,
    /// Whether a message was not kept because an equal one was in flight.
    pub drops_resends: bool,
}

impl Copies {
    /// Whether a resend was not kept, a message stood, and a state was given up.
    pub fn notes(&self) -> [bool; 3] {
        [self.drops_resends, self.has_stood, self.gives_up]
    }

    /// Marks what stands in a state, and removes the copies that are too many, or not kept. If no
    /// part has changed, that stands which stood before. Returns whether the search goes on there.
    pub fn keep(
        &mut self,
        names: &mut Names<'_>,
        state: &mut StateVector,
        has_changed: bool,
        is_kept: impl Fn(&Names<'_>, u32) -> bool,
    ) -> bool {
        let mut flights = names.flights_of(state);
        flights.retain(|name| is_kept(names, *name));
        flights.sort_unstable();
        let goes_on = self.keep_among(names, (&state.parts, &mut flights), has_changed);
        if goes_on {
            names.set_flights(state, &flights);
        }
        goes_on
    }

    fn keep_among(
        &mut self,
        names: &mut Names<'_>,
        (parts, flights): (&[u32], &mut Vec<u32>),
        has_changed: bool,
    ) -> bool {
        let space = &names.shared.space;
        if let Some(most) = space.counted.filter(|most| bounded::has_more(flights, *most)) {
            let (all, resends) = (flights.len(), self.all(names, parts, Vec::new(), usize::MAX));
            keep_copies(flights, most, |name| resends.contains(name));
            self.drops_resends |= flights.len() < all;
        }
        let Some(standing) = space.standing else { return true };
        let mut marks: Vec<u32> = flights.extract_if(.., |name| names.stands(*name)).collect();
        if has_changed {
            marks = self.all(names, parts, marks, STANDING_MAX);
        }
        if marks.len() > STANDING_MAX {
            self.gives_up = true;
            return false;
        }
        if !marks.is_empty() {
            self.has_stood = true;
            let has_mark = |name: &u32| marks.iter().any(|mark| names.are_copies(*mark, *name));
            keep_copies(flights, standing.other_copies, has_mark);
            flights.extend(marks);
            flights.sort_unstable();
        }
        true
    }

    /// These messages, what timers send again, and the answers to at most so many of them: answers
    /// to answers may have no end.
    fn all(
        &mut self,
        names: &mut Names<'_>,
        parts: &[u32],
        mut first: Vec<u32>,
        most: usize,
    ) -> Vec<u32> {
        for node in NodeId::all(names.shared.instance.nodes()) {
            first.extend(self.sent_again(names, parts, node, None));
        }
        let mut asked = 0;
        with_answers(first, |name| {
            asked += 1;
            let to = names.flight(*name).value.to;
            if asked > most { Vec::new() } else { self.sent_again(names, parts, to, Some(*name)) }
        })
    }

    /// What a node sends without any other change: when this message arrives, or else by its
    /// timers.
    pub fn sent_again(
        &mut self,
        names: &mut Names<'_>,
        parts: &[u32],
        node: NodeId,
        arrives: Option<u32>,
    ) -> Vec<u32> {
        let known =
            self.repeats.entry((node, parts[Part::Node(node).index()], arrives)).or_default();
        if let Some(sent) = known.sent.get(&known.key(parts)) {
            return sent.clone();
        }
        let (world, arrives) = (names.world(parts, &[]), arrives.map(|it| &names.flight(it).value));
        let sent = match names.shared.space.standing {
            Some(standing) => standing.sent_again(&world, node, arrives),
            None => bounded::sent_again(&world, node, arrives),
        };
        let sent: Vec<u32> = sent.into_iter().map(|flight| names.name(flight)).collect();
        let seen = &world.system.seen;
        let mut others = NodeId::all(names.shared.instance.nodes()).filter(|it| *it != node);
        if !others.any(|other| seen.has(Part::Node(other))) {
            let read = Part::all(0).filter(|part| seen.has(*part));
            let reads = read.fold(known.reads, |reads, part| reads | 1 << part.index());
            if reads != std::mem::replace(&mut known.reads, reads) {
                known.sent.clear();
            }
            known.sent.insert(known.key(parts), sent.clone());
        }
        sent
    }
}
