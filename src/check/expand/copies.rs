//! Limits the copies of repeatable messages in a state vector. The space says what a node sends
//! again (`space::repeatable`, `space::bounded`), and this caches its answers. The audit compares
//! the two.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;

use crate::check::space::bounded;
use crate::check::space::repeatable::REPEATABLE_MAX;
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{Digest, DigestMap, Part, keep_copies, with_answers};

/// The values of the parts that all nodes share.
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
    /// Whether any state had a repeatable message.
    pub has_repeatable: bool,
    /// Whether a state was given up because it has too many repeatable messages.
    pub gives_up: bool,
    /// Whether a message was not kept because an equal one was in flight.
    pub drops_resends: bool,
}

impl Copies {
    /// Whether a resend was not kept, a message was repeatable, and a state was given up.
    pub fn notes(&self) -> [bool; 3] {
        [self.drops_resends, self.has_repeatable, self.gives_up]
    }

    /// Flags the repeatable messages of a state, and removes the copies that are too many, or not
    /// kept. If no part has changed, the same messages are repeatable as before. Returns whether
    /// the search goes on there.
    pub fn keep(
        &mut self,
        tables: &mut Tables<'_>,
        state: &mut StateVector,
        has_changed: bool,
        is_kept: impl Fn(&Tables<'_>, u32) -> bool,
    ) -> bool {
        let mut flights = tables.flights_of(state);
        flights.retain(|id| is_kept(tables, *id));
        flights.sort_unstable();
        let goes_on = self.keep_among(tables, (&state.parts, &mut flights), has_changed);
        if goes_on {
            tables.set_flights(state, &flights);
        }
        goes_on
    }

    fn keep_among(
        &mut self,
        tables: &mut Tables<'_>,
        (parts, flights): (&[u32], &mut Vec<u32>),
        has_changed: bool,
    ) -> bool {
        let space = &tables.shared.space;
        if let Some(most) = space.counted.filter(|most| bounded::has_more(flights, *most)) {
            let (all, resends) = (flights.len(), self.all(tables, parts, Vec::new(), usize::MAX));
            keep_copies(flights, most, |id| resends.contains(id));
            self.drops_resends |= flights.len() < all;
        }
        let Some(repeatable) = space.repeatable else { return true };
        let mut flags: Vec<u32> = flights.extract_if(.., |id| tables.is_repeatable(*id)).collect();
        if has_changed {
            flags = self.all(tables, parts, flags, REPEATABLE_MAX);
        }
        if flags.len() > REPEATABLE_MAX {
            self.gives_up = true;
            return false;
        }
        if !flags.is_empty() {
            self.has_repeatable = true;
            let has_flag = |id: &u32| flags.iter().any(|flag| tables.are_copies(*flag, *id));
            keep_copies(flights, repeatable.other_copies, has_flag);
            flights.extend(flags);
            flights.sort_unstable();
        }
        true
    }

    /// These messages, what timers send again, and the answers to at most so many of them: answers
    /// to answers may have no end.
    fn all(
        &mut self,
        tables: &mut Tables<'_>,
        parts: &[u32],
        mut first: Vec<u32>,
        most: usize,
    ) -> Vec<u32> {
        for node in NodeId::all(tables.shared.instance.nodes()) {
            first.extend(self.sent_again(tables, parts, node, None));
        }
        let mut asked = 0;
        with_answers(first, |id| {
            asked += 1;
            let to = tables.flight(*id).value.to;
            if asked > most { Vec::new() } else { self.sent_again(tables, parts, to, Some(*id)) }
        })
    }

    /// What a node sends without any other change: when this message arrives, or else by its
    /// timers.
    pub fn sent_again(
        &mut self,
        tables: &mut Tables<'_>,
        parts: &[u32],
        node: NodeId,
        arrives: Option<u32>,
    ) -> Vec<u32> {
        let known =
            self.repeats.entry((node, parts[Part::Node(node).index()], arrives)).or_default();
        if let Some(sent) = known.sent.get(&known.key(parts)) {
            return sent.clone();
        }
        let (world, arrives) =
            (tables.world(parts, &[]), arrives.map(|it| &tables.flight(it).value));
        let sent = match tables.shared.space.repeatable {
            Some(repeatable) => repeatable.sent_again(&world, node, arrives),
            None => bounded::sent_again(&world, node, arrives),
        };
        let sent: Vec<u32> = sent.into_iter().map(|flight| tables.intern_flight(flight)).collect();
        let seen = &world.system.seen;
        let mut others = NodeId::all(tables.shared.instance.nodes()).filter(|it| *it != node);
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
