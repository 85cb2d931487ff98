//! Limits the copies of repeatable messages in a state vector. The space says what a node sends
//! again (`space::repeatable`, `space::bounded`), and this caches its answers. The audit compares
//! the two.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;
use std::ops::BitOr;

use serde::{Deserialize, Serialize};

use crate::check::space::bounded;
use crate::check::space::repeatable::REPEATABLE_MAX;
use crate::check::state::ids::{MsgId, ValueId};
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{Digest, DigestMap, Part, keep_copies, with_answers};

/// The values of the parts that all nodes share.
type Common = [ValueId; Part::FIXED];

/// What is sent again, by the common parts that matter. They have one bit each in `reads`.
#[derive(Default)]
struct Repeated {
    reads: u8,
    sent: HashMap<Common, Vec<MsgId>, BuildHasherDefault<Digest>>,
}

impl Repeated {
    fn key(&self, parts: &[ValueId]) -> Common {
        std::array::from_fn(
            |part| if self.reads >> part & 1 == 1 { parts[part] } else { ValueId::FIRST },
        )
    }
}

/// Keeps the copies that the space keeps.
#[derive(Default)]
pub struct Copies {
    /// By the node, what it holds, and the message that arrives, if none of its timers sends it.
    repeats: DigestMap<(NodeId, ValueId, Option<MsgId>), Repeated>,
    pub flags: ResendFlags,
}

/// What a search has seen of resends. Packets and checkpoints have the fields in this order.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct ResendFlags {
    /// Whether a message was not kept because an equal one was in flight.
    pub drops_resends: bool,
    /// Whether any state had a repeatable message.
    pub has_repeatable: bool,
    /// Whether a state was given up because it has too many repeatable messages.
    pub gives_up: bool,
}

impl BitOr for ResendFlags {
    type Output = ResendFlags;

    fn bitor(self, other: ResendFlags) -> ResendFlags {
        ResendFlags {
            drops_resends: self.drops_resends | other.drops_resends,
            has_repeatable: self.has_repeatable | other.has_repeatable,
            gives_up: self.gives_up | other.gives_up,
        }
    }
}

impl Copies {
    /// Flags the repeatable messages of a state, and removes the copies that are too many, or not
    /// kept. If no part has changed, the same messages are repeatable as before. Returns whether
    /// the search goes on there.
    pub fn keep(
        &mut self,
        tables: &mut Tables<'_>,
        state: &mut StateVector,
        has_changed: bool,
        is_kept: impl Fn(&Tables<'_>, MsgId) -> bool,
    ) -> bool {
        let mut flights = tables.flights_of(state);
        flights.retain(|id| is_kept(tables, *id));
        flights.sort_unstable();
        let is_entered = self.keep_among(tables, &state.parts, &mut flights, has_changed);
        if is_entered {
            tables.set_flights(state, &flights);
        }
        is_entered
    }

    fn keep_among(
        &mut self,
        tables: &mut Tables<'_>,
        parts: &[ValueId],
        flights: &mut Vec<MsgId>,
        has_changed: bool,
    ) -> bool {
        let space = &tables.shared.space;
        if let Some(most) = space.counted.filter(|most| bounded::has_more(flights, *most)) {
            let (all, resends) = (flights.len(), self.all(tables, parts, Vec::new(), usize::MAX));
            keep_copies(flights, most, |id| resends.contains(id));
            self.flags.drops_resends |= flights.len() < all;
        }
        let Some(repeatable) = space.repeatable else { return true };
        let mut flags: Vec<MsgId> =
            flights.extract_if(.., |id| tables.is_repeatable(*id)).collect();
        if has_changed {
            flags = self.all(tables, parts, flags, REPEATABLE_MAX);
        }
        if flags.len() > REPEATABLE_MAX {
            self.flags.gives_up = true;
            return false;
        }
        if !flags.is_empty() {
            self.flags.has_repeatable = true;
            let has_flag = |id: &MsgId| flags.iter().any(|flag| tables.are_copies(*flag, *id));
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
        parts: &[ValueId],
        mut first: Vec<MsgId>,
        most: usize,
    ) -> Vec<MsgId> {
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
        parts: &[ValueId],
        node: NodeId,
        arrives: Option<MsgId>,
    ) -> Vec<MsgId> {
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
        let sent: Vec<MsgId> =
            sent.into_iter().map(|flight| tables.intern_flight(flight)).collect();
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
