//! Twins and diffs: a page that several nodes may write concurrently, as long as they write
//! different words.
//!
//! Before its first write, a node makes a *twin*, an unmodified copy of the page. Later it compares
//! the page with the twin. The words that differ are the *diff*, and only the diff is sent to other
//! nodes (Carter, Bennett and Zwaenepoel, *Implementation and Performance of Munin*, SOSP 1991,
//! <https://doi.org/10.1145/121133.121159>).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed::{Shown, show};

use super::words::map;

/// A diff: the new values of the changed words, by address.
pub type Diff = BTreeMap<u8, u32>;

/// The number of words in a page. Two are enough for false sharing.
pub const WORDS: u8 = 2;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Twinned {
    first: u8,
    words: [u32; WORDS as usize],
    twin: Option<[u32; WORDS as usize]>,
}

impl Twinned {
    /// Creates the page with this number, with all words set to 0.
    pub fn new(page: u8) -> Self {
        Twinned { first: page * WORDS, ..Twinned::default() }
    }

    pub fn read(&self, address: u8) -> u32 {
        self.words[usize::from(address - self.first)]
    }

    pub fn write(&mut self, address: u8, word: u32) {
        self.twin.get_or_insert(self.words);
        self.words[usize::from(address - self.first)] = word;
    }

    /// Whether the page has been written since its last diff.
    pub fn is_dirty(&self) -> bool {
        self.twin.is_some()
    }

    /// Whether another node's diff would overwrite a local change that is in no diff yet.
    pub fn conflicts_with(&self, diff: &Diff) -> bool {
        let mut words = (self.first..).zip(self.words).zip(self.twin.unwrap_or(self.words));
        words.any(|((address, new), old)| new != old && diff.contains_key(&address))
    }

    /// Applies another node's diff to the page and its twin, so that the next local diff omits it.
    pub fn apply(&mut self, diff: &Diff) {
        for copy in self.twin.iter_mut().chain([&mut self.words]) {
            for (address, word) in (self.first..).zip(copy) {
                *word = diff.get(&address).copied().unwrap_or(*word);
            }
        }
    }

    /// Discards the twin, and returns the words that have changed. If `whole` is true, which is an
    /// injected bug, it returns all words of a dirty page.
    pub fn diff(&mut self, whole: bool) -> Diff {
        let mut diff = Diff::new();
        if let Some(twin) = self.twin.take() {
            let words = (self.first..).zip(self.words).zip(twin);
            diff.extend(words.filter(|((_, new), old)| whole || new != old).map(|(word, _)| word));
        }
        diff
    }

    /// How counterexamples show the page, and its twin if it has one.
    #[doc(hidden)]
    pub fn show(&self) -> Shown {
        let by_address = |words| map((self.first..).map(show_address).zip(words));
        show!(Page { words: by_address(self.words) }).optional("twin", self.twin.map(by_address))
    }
}

/// How counterexamples show words by their addresses, each of which is the number of a variable.
#[doc(hidden)]
pub fn show_words(words: &Diff) -> Shown {
    map(words.iter().map(|(address, word)| (show_address(*address), word)))
}

fn show_address(address: u8) -> Shown {
    show!("var {address}")
}
