//! The configurations that a search has visited. They are stored and compared completely, so no
//! verdict depends on a hash.
//!
//! Let two configurations differ only in the pending calls with an unknown outcome. The
//! configuration with more such calls subsumes the other, because these calls need not be taken. So
//! a configuration counts as seen if one with at least the same pending calls was seen.

use seedbed_support::interner::mix;
use seedbed_support::memory_limit;

/// A set of configurations, each with a fixed number of words.
#[derive(Debug)]
pub struct Seen {
    /// The number of words that have to be equal. They are the *prefix*.
    same: usize,
    /// The number of words. Those after the prefix are sets of calls that need not be taken.
    width: usize,
    /// All configurations. Each is followed by the number of the next one with the same prefix.
    words: Vec<u64>,
    /// A hash table with open addressing. 0 is empty; n stands for configuration n - 1, the first
    /// with its prefix.
    table: Vec<u32>,
    beginnings: usize,
    /// How often a new configuration was compared with a known one that has its prefix.
    pub comparisons: u64,
}

impl Seen {
    /// An empty set.
    pub fn new(same: usize, width: usize) -> Self {
        Seen { same, width, words: Vec::new(), table: vec![0; 64], beginnings: 0, comparisons: 0 }
    }

    /// The first word of each configuration.
    pub fn first_words(&self) -> impl Iterator<Item = u64> + '_ {
        self.words.chunks_exact(self.width + 1).map(|words| words[0])
    }

    /// The approximate size in bytes.
    pub fn bytes(&self) -> usize {
        8 * self.words.capacity() + 4 * self.table.len()
    }

    fn start(&self, entry: u32) -> usize {
        (entry as usize - 1) * (self.width + 1)
    }

    /// The table index of a prefix, or the index where it would be inserted.
    fn place(&self, words: &[u64]) -> usize {
        let mask = self.table.len() - 1;
        let mut place = words.iter().fold(0, |hash, word| mix(hash, *word)) as usize & mask;
        loop {
            let entry = self.table[place];
            if entry == 0 {
                return place;
            }
            let start = self.start(entry);
            if words.iter().zip(&self.words[start..]).all(|(word, known)| word == known) {
                return place;
            }
            place = (place + 1) & mask;
        }
    }

    /// Inserts a configuration. True unless it counts as seen.
    pub fn insert(&mut self, words: &[u64]) -> bool {
        let place = self.place(&words[..self.same]);
        let first = self.table[place];
        let mut entry = first;
        while entry != 0 {
            self.comparisons += 1;
            let start = self.start(entry);
            let known = &mut self.words[start..=start + self.width];
            let pairs = || words[self.same..].iter().zip(&known[self.same..]);
            if pairs().all(|(new, known)| new & !known == 0) {
                return false;
            }
            if pairs().all(|(new, known)| known & !new == 0) {
                known[self.same..self.width].copy_from_slice(&words[self.same..]);
                return true;
            }
            entry = known[self.width] as u32;
        }
        self.words.extend_from_slice(words);
        self.words.push(u64::from(first));
        self.table[place] = (self.words.len() / (self.width + 1)) as u32;
        self.beginnings += usize::from(first == 0);
        if memory_limit::doubles(self.beginnings, &self.table) {
            self.grow();
        }
        true
    }

    fn grow(&mut self) {
        let larger = vec![0; self.table.len() * 2];
        for entry in std::mem::replace(&mut self.table, larger) {
            if entry != 0 {
                let start = self.start(entry);
                let place = self.place(&self.words[start..start + self.same]);
                self.table[place] = entry;
            }
        }
    }
}
