//! Local states. A *local state* is a node together with its *inbox*, the messages on their way to
//! it. What a node can do next depends on little else, and a world has far fewer local states than
//! states: the Paxos yardstick has 81,000 for 1.2 million. So a state has one id for each local
//! state, and nearly all work on messages is done once for a local state, not once for a state.

use std::sync::atomic::{AtomicU32, Ordering};

use super::concurrent::{Arena, Extent, SharedArray, SharedIndex};

use super::ids::{Id, LocalId, MsgId, ValueId, id_at};
use super::vector::hash_of_words;

/// The ids of the messages in the inbox of a stored local state.
#[derive(Clone, Copy)]
pub struct Inbox<'a>(&'a [AtomicU32]);

impl Inbox<'_> {
    #[inline]
    pub fn len(self) -> usize {
        self.0.len()
    }

    /// The message at a place.
    #[inline]
    pub fn at(self, place: usize) -> MsgId {
        MsgId::from_word(self.0[place].load(Ordering::Relaxed))
    }

    #[inline]
    pub fn iter(self) -> impl ExactSizeIterator<Item = MsgId> + Clone {
        self.0.iter().map(|id| MsgId::from_word(id.load(Ordering::Relaxed)))
    }

    pub fn contains(self, id: MsgId) -> bool {
        self.iter().any(|other| other == id)
    }

    pub fn to_vec(self) -> Vec<MsgId> {
        self.iter().collect()
    }

    /// The greatest number of equal messages.
    pub fn most_copies(self) -> usize {
        let mut ids = Vec::from_iter(self.iter().map(Id::word));
        ids.sort_unstable();
        ids.chunk_by(u32::eq).map(<[u32]>::len).max().unwrap_or(0)
    }
}

/// The id of a node's value, and its inbox.
#[derive(Clone, Copy)]
pub struct LocalState<'a> {
    pub value: ValueId,
    pub inbox: Inbox<'a>,
}

#[inline]
fn hash_of(value: ValueId, inbox: impl Iterator<Item = MsgId>) -> u64 {
    hash_of_words(std::iter::once(value.word()).chain(inbox.map(Id::word)))
}

/// A stored local state: its value, and the extent of its inbox. It is written before any thread
/// learns its id.
#[derive(Default)]
struct Entry {
    value: AtomicU32,
    begin: AtomicU32,
    len: AtomicU32,
}

/// The local states in the order of their ids.
#[derive(Clone, Default)]
struct Entries {
    entries: SharedArray<Entry>,
    inboxes: Arena<AtomicU32>,
}

impl Entries {
    #[inline(always)]
    fn entry(&self, id: LocalId) -> &Entry {
        self.entries.entry(id.index())
    }

    #[inline(always)]
    fn get(&self, id: LocalId) -> LocalState<'_> {
        let Entry { value, begin, len } = self.entry(id);
        let [value, begin, len] = [value, begin, len].map(|word| word.load(Ordering::Relaxed));
        let inbox = Inbox(self.inboxes.get(Extent { begin, len }));
        LocalState { value: ValueId::from_word(value), inbox }
    }

    fn store(&mut self, number: usize, value: ValueId, inbox: &[MsgId]) {
        let fill = |entry: &AtomicU32, id: &MsgId| entry.store(id.word(), Ordering::Relaxed);
        let extent = self.inboxes.push(inbox.iter(), fill);
        let entry = self.entries.fetch(number);
        entry.value.store(value.word(), Ordering::Relaxed);
        entry.begin.store(extent.begin, Ordering::Relaxed);
        entry.len.store(extent.len, Ordering::Relaxed);
    }
}

/// A handle of the local states of one node, each of which is stored once for all threads.
#[derive(Clone, Default)]
pub struct LocalStates {
    stored: Entries,
    index: SharedIndex,
}

impl LocalStates {
    /// Makes this handle faster for the local states that other threads have added.
    pub fn refresh(&mut self) {
        self.stored.entries.refresh();
        self.stored.inboxes.refresh();
    }

    /// Lets go of a hash table that another thread has replaced.
    pub fn release_replaced(&mut self) {
        self.index.refresh();
    }

    /// How many there are.
    pub fn count(&self) -> usize {
        self.index.count()
    }

    #[inline(always)]
    pub fn get(&self, id: LocalId) -> LocalState<'_> {
        self.stored.get(id)
    }

    /// The value of a local state's node. It costs less than the whole local state.
    #[inline(always)]
    pub fn value(&self, id: LocalId) -> ValueId {
        ValueId::from_word(self.stored.entry(id).value.load(Ordering::Relaxed))
    }

    /// The id of a local state. A new local state gets a new id.
    pub fn intern(&mut self, value: ValueId, inbox: &[MsgId]) -> LocalId {
        let LocalStates { stored, index } = self;
        let hash = hash_of(value, inbox.iter().copied());
        let is_it = |number| {
            let other = stored.get(id_at(number));
            other.value == value && other.inbox.iter().eq(inbox.iter().copied())
        };
        if let Some(number) = index.find(hash, is_it) {
            return id_at(number);
        }
        let hash_at = |number| {
            let local = stored.get(id_at(number));
            hash_of(local.value, local.inbox.iter())
        };
        id_at(index.find_or_reserve(hash, &is_it, &hash_at).unwrap_or_else(|vacancy| {
            stored.store(vacancy.number(), value, inbox);
            vacancy.publish()
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_that_intern_the_same_local_states_get_the_same_ids() {
        let all = LocalStates::default();
        let inbox = |n: usize| Vec::from_iter((0..n % 7).map(|place| id_at::<MsgId>(n + place)));
        let intern_all = |mut own: LocalStates| {
            Vec::from_iter((0..10_000).map(|n| own.intern(id_at(n / 7), &inbox(n))))
        };
        let [one, other] = std::thread::scope(|scope| {
            let threads = [(); 2].map(|()| scope.spawn(|| intern_all(all.clone())));
            threads.map(|thread| thread.join().expect("no thread panics"))
        });
        assert_eq!((&one, all.count()), (&other, 10_000));
        for (n, id) in one.into_iter().enumerate() {
            assert_eq!((all.value(id), all.get(id).inbox.to_vec()), (id_at(n / 7), inbox(n)));
        }
    }
}
