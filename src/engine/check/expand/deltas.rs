//! Deltas: what a step does to a local state. The local state after a delta is computed once, and
//! then looked up.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::check::state::concurrent::{SharedArray, SharedMap};
use crate::check::state::ids::{DeltaId, Id, LocalId, MsgId, NodeSet, ValueId, id_at};
use crate::check::state::tables::{MANY_MESSAGES, Tables};
use crate::check::state::vector::Order;
use crate::world::PacketKind;

/// What a step does to one local state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Delta {
    /// The new value of the local state's node.
    pub value: Option<ValueId>,
    pub subject: Option<Subject>,
    /// The senders whose messages a partition drops, one bit each.
    pub cut: NodeSet,
    /// The messages that were sent to the node.
    pub sent: Vec<MsgId>,
}

/// A node whose local state a step changes, and how.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeDelta {
    pub node: u32,
    pub delta: DeltaId,
}

/// The message in the inbox that a step is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Subject {
    /// The oldest with this id is taken out.
    Arrives(MsgId),
    /// The newest message with this id is replaced by the given number of copies.
    Becomes(MsgId, usize),
}

/// The first deltas of one local state, with their results. They share a line of the processor's
/// cache, and one look at all of them needs no branch.
#[derive(Default)]
#[repr(align(64))]
struct First {
    /// For each entry, a byte with the lowest bits of its delta.
    tags: AtomicU64,
    /// An entry is 0, or has a delta in its low half, and the local state after it plus one in its
    /// high half. Entries are filled from the front.
    entries: [AtomicU64; 7],
}

/// The lowest bit of each byte of a word.
const EACH_BYTE: u64 = u64::MAX / 0xff;

impl First {
    /// The result of a delta if it is in the first entry with its tag, as nearly all are.
    #[inline(always)]
    fn guess(&self, delta: DeltaId) -> Option<LocalId> {
        let differences = self.tags.load(Ordering::Relaxed) ^ (u64::from(tag(delta)) * EACH_BYTE);
        // The lowest bit that is set here is in the first byte without a difference.
        let matches = differences.wrapping_sub(EACH_BYTE) & !differences & (EACH_BYTE << 7);
        result_in(self.entries.get(matches.trailing_zeros() as usize / 8)?, delta)
    }

    fn get(&self, delta: DeltaId) -> Option<LocalId> {
        self.entries.iter().find_map(|entry| result_in(entry, delta))
    }

    fn is_full(&self) -> bool {
        self.entries.last().is_some_and(|entry| entry.load(Ordering::Relaxed) != 0)
    }

    /// Adds the result of a delta. Returns whether there was room.
    fn add(&self, delta: DeltaId, after: LocalId) -> bool {
        let new = u64::from(after.word() + 1) << 32 | u64::from(delta.word());
        let fills = |entry: &AtomicU64| {
            entry.load(Ordering::Relaxed) == 0
                && entry.compare_exchange(0, new, Ordering::Release, Ordering::Relaxed).is_ok()
        };
        let Some(place) = self.entries.iter().position(fills) else { return false };
        self.tags.fetch_or(u64::from(tag(delta)) << (8 * place), Ordering::Relaxed);
        true
    }
}

#[inline(always)]
fn tag(delta: DeltaId) -> u8 {
    delta.word() as u8
}

/// The local state in an entry of [`First`], if the entry has this delta.
#[inline(always)]
fn result_in(entry: &AtomicU64, delta: DeltaId) -> Option<LocalId> {
    let entry = entry.load(Ordering::Acquire);
    let after = ((entry >> 32) as u32).checked_sub(1)?;
    (entry as u32 == delta.word()).then_some(LocalId::from_word(after))
}

/// A handle of the deltas by id, and of their results.
#[derive(Clone)]
pub struct Deltas {
    all: SharedMap<Delta>,
    /// The first deltas of each local state with their results, by node and local state.
    first: Vec<SharedArray<First>>,
    /// For each node the other results.
    later: Vec<SharedMap<(LocalId, DeltaId), LocalId>>,
    /// A scratch buffer.
    inbox: Vec<MsgId>,
}

impl Deltas {
    pub fn new(nodes: u8) -> Deltas {
        Deltas {
            all: SharedMap::default(),
            first: (0..nodes).map(|_| SharedArray::default()).collect(),
            later: (0..nodes).map(|_| SharedMap::default()).collect(),
            inbox: Vec::new(),
        }
    }

    pub fn refresh(&mut self) {
        self.all.refresh();
        self.later.iter_mut().for_each(SharedMap::refresh);
    }

    /// The id of a delta.
    pub fn intern(&mut self, delta: Delta) -> DeltaId {
        id_at(self.all.intern(delta, || ()))
    }

    /// The local state of a node after a delta.
    #[inline(always)]
    pub fn after(
        &mut self,
        tables: &mut Tables<'_>,
        node: usize,
        local: LocalId,
        delta: DeltaId,
    ) -> LocalId {
        match self.first[node].peek(local.index()).and_then(|first| first.guess(delta)) {
            Some(after) => after,
            None => self.after_other(tables, node, local, delta),
        }
    }

    #[inline(never)]
    fn after_other(
        &mut self,
        tables: &mut Tables<'_>,
        node: usize,
        local: LocalId,
        delta: DeltaId,
    ) -> LocalId {
        let first = self.first[node].fetch(local.index());
        if let Some(after) = first.get(delta) {
            return after;
        } else if first.is_full()
            && let Some(after) = self.later[node].get(&(local, delta))
        {
            return *after;
        }
        let after = self.apply(tables, node, local, delta);
        if !self.first[node].entry(local.index()).add(delta, after) {
            self.later[node].insert((local, delta), after);
        }
        after
    }

    /// The local state of a node after a delta, if that is asked only once.
    pub fn apply(
        &mut self,
        tables: &mut Tables<'_>,
        node: usize,
        local: LocalId,
        delta: DeltaId,
    ) -> LocalId {
        let (delta, inbox) = (self.all.key(delta.index()), &mut self.inbox);
        let (shared, id, local) = (tables.shared, local, tables.local(node, local));
        if local.inbox.len() > MANY_MESSAGES && shared.out_of_memory.get().is_some() {
            // The search stops, and nothing counts that it finds in this level.
            return id;
        }
        let value = delta.value.unwrap_or(local.value);
        inbox.clear();
        inbox.extend(local.inbox.iter());
        match delta.subject {
            Some(Subject::Arrives(id)) if tables.flight(id).lane.kind == PacketKind::Reset => {
                tables.remove_lane(inbox, id);
            }
            Some(Subject::Arrives(id)) => {
                inbox.remove(inbox.iter().position(|it| *it == id).expect("it is in flight"));
            }
            Some(Subject::Becomes(id, copies)) => {
                let n = inbox.iter().rposition(|it| *it == id).expect("it is in flight");
                inbox.splice(n..=n, std::iter::repeat_n(id, copies));
            }
            None => (),
        }
        if shared.order == Order::ById {
            inbox.extend(&delta.sent);
            inbox.sort_unstable();
        } else {
            for id in delta.sent.iter() {
                tables.send(inbox, *id);
            }
        }
        if delta.cut != 0 {
            inbox.retain(|id| delta.cut >> tables.flight(*id).value.from.0 & 1 == 0);
        }
        if shared.has_connections {
            tables.discard_undeliverable(node, value, inbox);
        }
        tables.intern_local(node, value, inbox)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;

    use super::*;

    /// Threads add more deltas than there is room for, and those of two threads have equal tags.
    #[test]
    fn the_first_deltas_are_unknown_or_right_while_threads_add_them() {
        const THREADS: u32 = 4;
        let deltas_of = |thread: u32| [0, 1, 2].map(|n| DeltaId::from_word(thread * 128 + n));
        let result_of = |delta: DeltaId| LocalId::from_word(3 * delta.word());
        let all_deltas = || (0..THREADS).flat_map(deltas_of);
        let states = Vec::from_iter((0..50_000).map(|_| First::default()));
        let barrier = Barrier::new(THREADS as usize);
        let add_and_read = |thread: u32| {
            barrier.wait();
            for first in &states {
                for delta in deltas_of(thread) {
                    let is_added = first.add(delta, result_of(delta));
                    assert_eq!(first.get(delta), is_added.then(|| result_of(delta)));
                    assert!(is_added || first.is_full());
                }
                for delta in all_deltas() {
                    assert!(first.guess(delta).is_none_or(|after| after == result_of(delta)));
                }
            }
        };
        std::thread::scope(|scope| {
            for thread in 0..THREADS {
                scope.spawn(move || add_and_read(thread));
            }
        });
        for first in &states {
            let known = Vec::from_iter(all_deltas().filter(|delta| first.get(*delta).is_some()));
            assert_eq!(known.len(), first.entries.len());
            // A delta that shares its tag with no other one is always guessed.
            let tags = Vec::from_iter(known.iter().map(|delta| tag(*delta)));
            for delta in known {
                let is_alone = tags.iter().filter(|it| **it == tag(delta)).count() == 1;
                assert!(!is_alone || first.guess(delta) == Some(result_of(delta)));
            }
        }
    }
}
