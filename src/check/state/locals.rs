//! Sites. A *site* is a node together with its *inbox*, the messages on their way to it. What a
//! node can do next depends on little else, and a world has far fewer sites than states: the Paxos
//! yardstick has 81,000 for 1.2 million. So a state has one number for each site, and nearly all
//! work on messages is done once for a site, not once for a state.

use crate::process::bytes_to_double;
use crate::process::growth::Announcement;

use super::index::Index;
use super::vector::hash_of_numbers;

/// The name of a node's contents, and those of the messages in its inbox.
#[derive(Clone, Copy)]
pub struct Site<'a> {
    pub contents: u32,
    pub inbox: &'a [u32],
}

impl Site<'_> {
    /// Whether its inbox has some message at least so many times.
    pub fn has_copies(self, least: usize) -> bool {
        let copies = |name: &u32| self.inbox.iter().filter(|other| *other == name).count();
        self.inbox.len() >= least && self.inbox.iter().any(|name| copies(name) >= least)
    }
}

/// Sites in the order of their names. Each is a row of words: its contents, and then its inbox.
#[derive(Clone, Default)]
pub struct Sites {
    words: Vec<u32>,
    ends: Vec<usize>,
}

impl Sites {
    /// How many there are.
    #[inline]
    pub fn count(&self) -> usize {
        self.ends.len()
    }

    #[inline]
    pub fn words(&self, name: usize) -> &[u32] {
        &self.words[name.checked_sub(1).map_or(0, |before| self.ends[before])..self.ends[name]]
    }

    #[inline]
    pub fn get(&self, name: u32) -> Site<'_> {
        let words = self.words(name as usize);
        Site { contents: words[0], inbox: &words[1..] }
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
    pub fn catch_up(&mut self, with: &Sites) {
        self.words.extend_from_slice(&with.words[self.words.len()..]);
        self.ends.extend_from_slice(&with.ends[self.ends.len()..]);
    }
}

/// The sites of one node, each once.
#[derive(Default)]
pub struct SiteTable {
    pub sites: Sites,
    index: Index,
    /// The larger index, once the next sites need one.
    growth: Announcement,
}

impl SiteTable {
    /// The name of the site with these words. A new site gets a new name.
    #[inline]
    pub fn name(&mut self, words: &[u32]) -> u32 {
        let SiteTable { sites, index, growth } = self;
        index.reserve(1, 16, |name| hash_of_numbers(sites.words(name)));
        let is_it = |name| sites.words(name).iter().eq(words);
        let (name, is_new) = index.number(hash_of_numbers(words), is_it);
        if is_new {
            sites.push(words);
            // It then takes four slots for each site, and the old ones are freed first.
            let added = 3 * size_of::<u32>() * sites.count();
            growth.set(if index.bytes_ahead() > 0 { added } else { 0 });
        }
        name
    }
}
