//! Local states. A *local state* is a node together with its *inbox*, the messages on their way to
//! it. What a node can do next depends on little else, and a world has far fewer local states than
//! states: the Paxos yardstick has 81,000 for 1.2 million. So a state has one id for each local
//! state, and nearly all work on messages is done once for a local state, not once for a state.

use crate::process::bytes_to_double;
use crate::process::growth::Announcement;

use super::index::Index;
use super::vector::hash_of_numbers;

/// The id of a node's value, and those of the messages in its inbox.
#[derive(Clone, Copy)]
pub struct LocalState<'a> {
    pub value: u32,
    pub inbox: &'a [u32],
}

impl LocalState<'_> {
    /// Whether its inbox has some message at least so many times.
    pub fn has_copies(self, least: usize) -> bool {
        let copies = |id: &u32| self.inbox.iter().filter(|other| *other == id).count();
        self.inbox.len() >= least && self.inbox.iter().any(|id| copies(id) >= least)
    }
}

/// Local states in the order of their ids. Each is a row of words: the value of its node, and then
/// its inbox.
#[derive(Clone, Default)]
pub struct LocalStates {
    words: Vec<u32>,
    ends: Vec<usize>,
}

impl LocalStates {
    /// How many there are.
    #[inline]
    pub fn count(&self) -> usize {
        self.ends.len()
    }

    #[inline]
    pub fn words(&self, id: usize) -> &[u32] {
        &self.words[id.checked_sub(1).map_or(0, |before| self.ends[before])..self.ends[id]]
    }

    #[inline]
    pub fn get(&self, id: u32) -> LocalState<'_> {
        let words = self.words(id as usize);
        LocalState { value: words[0], inbox: &words[1..] }
    }

    #[inline]
    pub fn push(&mut self, words: &[u32]) {
        self.words.extend_from_slice(words);
        self.ends.push(self.words.len());
    }

    /// The memory that the next growth needs, if that comes soon.
    pub fn bytes_ahead(&self) -> u64 {
        bytes_to_double::<u32>(self.words.len(), self.words.capacity())
    }

    /// Copies what is new in a list that begins with this one.
    pub fn catch_up(&mut self, with: &LocalStates) {
        self.words.extend_from_slice(&with.words[self.words.len()..]);
        self.ends.extend_from_slice(&with.ends[self.ends.len()..]);
    }
}

/// The local states of one node, each once.
#[derive(Default)]
pub struct LocalStateTable {
    pub locals: LocalStates,
    index: Index,
    /// The larger index, once the next local states need one.
    growth: Announcement,
}

impl LocalStateTable {
    /// The id of the local state with these words. A new local state gets a new id.
    #[inline]
    pub fn intern(&mut self, words: &[u32]) -> u32 {
        let LocalStateTable { locals, index, growth } = self;
        index.reserve(1, 16, |id| hash_of_numbers(locals.words(id)));
        let is_it = |id| locals.words(id).iter().eq(words);
        let (id, is_new) = index.number(hash_of_numbers(words), is_it);
        if is_new {
            locals.push(words);
            // It then takes four slots for each local state, and the old ones are freed first.
            let added = 3 * size_of::<u32>() * locals.count();
            growth.set(if index.bytes_ahead() > 0 { added } else { 0 });
        }
        id
    }
}
