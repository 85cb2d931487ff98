//! The reads-from relation: matches each read with the write that it returned.
//!
//! If every key has unique values, there is only one matching, and every model except the
//! sequential, processor and release ones is decided in polynomial time. If values repeat, a model
//! holds if *some* matching satisfies it. Deciding that is NP-complete even for the weak models
//! ("How Hard is Weak-Memory Testing?", POPL 2024). So reads are matched one after the other, and a
//! partial matching that already violates the model is not extended. Unmatched reads are left out,
//! which never violates a model.

use std::collections::BTreeMap;

use seedbed_support::limit;
use seedbed_support::sorting::SortByInteger;

use super::{Memory, Source};

/// The writes of each key and value.
type Writers = BTreeMap<(usize, usize), Vec<usize>>;

/// The result of the search for a matching.
#[derive(Clone, Debug)]
pub enum MatchingResult<T> {
    /// This matching satisfies the model, with its proof.
    Holds(Memory, T),
    /// No matching satisfies the model. This is the largest one that was tried, without unmatched
    /// reads.
    Violated(Memory),
    /// Undecided, with the reason.
    Unknown(String),
}

/// The result of checking a model under one matching.
#[derive(Clone, Debug)]
pub enum CheckResult<T> {
    /// The matching satisfies the model.
    Holds(T),
    /// The matching violates the model.
    Violated,
    /// The budget ran out.
    Unknown(String),
}

impl Memory {
    /// Matches the reads that have only one possible source.
    pub(super) fn match_reads(&mut self) {
        let writers = self.writers();
        let source = |access: usize| {
            if !self.accesses[access].reads() {
                return Source::None;
            }
            match [0, 1].map(|choice| self.candidate(&writers, access, choice)) {
                [None, _] => Source::Nobody,
                [Some(only), None] => only,
                [Some(_), Some(_)] => Source::Unclear,
            }
        };
        self.sources = (0..self.accesses.len()).map(source).collect();
    }

    fn writers(&self) -> Writers {
        let mut writers = Writers::new();
        for write in self.writes() {
            let access = &self.accesses[write];
            writers.entry((access.key, access.value)).or_default().push(write);
        }
        writers
    }

    /// One of the possible sources of a read, which are numbered from 0.
    fn candidate(&self, writers: &Writers, read: usize, choice: usize) -> Option<Source> {
        let access = &self.accesses[read];
        let Some(place) = choice.checked_sub(usize::from(access.value == 0)) else {
            return Some(Source::Initial);
        };
        writers.get(&(access.key, access.value))?.get(place).copied().map(Source::Write)
    }

    /// Drops the writes of unknown outcome that no read may have returned.
    pub(super) fn without_lost_writes(self) -> Memory {
        let mut seen = vec![false; self.accesses.len()];
        let mut values = std::collections::BTreeSet::new();
        for read in self.reads() {
            match self.sources[read] {
                Source::Write(write) => seen[write] = true,
                Source::Unclear => {
                    values.insert((self.accesses[read].key, self.accesses[read].value));
                }
                _ => {}
            }
        }
        let lost = |access: usize| {
            let one = &self.accesses[access];
            let may_be_read = seen[access] || values.contains(&(one.key, one.value));
            one.returned.is_none() && !(one.writes() && may_be_read)
        };
        if !(0..self.accesses.len()).any(lost) {
            return self;
        }
        self.keep(|access| !lost(access)).0
    }
}

/// Searches for a matching that a check accepts. Each call of the check costs as many steps as the
/// memory has accesses.
pub fn find_matching<T>(
    memory: &Memory,
    budget: u64,
    mut judge: impl FnMut(&Memory) -> CheckResult<T>,
) -> MatchingResult<T> {
    let unclear: Vec<usize> =
        memory.reads().filter(|read| memory.sources[*read] == Source::Unclear).collect();
    if unclear.is_empty() {
        return match judge(memory) {
            CheckResult::Holds(found) => MatchingResult::Holds(memory.clone(), found),
            CheckResult::Violated => MatchingResult::Violated(memory.clone()),
            CheckResult::Unknown(why) => MatchingResult::Unknown(why),
        };
    }
    let writers = memory.writers();
    let mut matching = Matching { memory: memory.clone(), unclear, writers, left: budget };
    // The latest value is often the right one.
    if let Some(guess) = matching.freshest()
        && let CheckResult::Holds(found) = judge(&guess)
    {
        return MatchingResult::Holds(guess, found);
    }
    matching.search(&mut judge)
}

struct Matching {
    /// The accesses, with the reads matched so far.
    memory: Memory,
    unclear: Vec<usize>,
    writers: Writers,
    left: u64,
}

impl Matching {
    /// Matches every read with the write that was invoked last before the read returned.
    fn freshest(&self) -> Option<Memory> {
        let accesses = &self.memory.accesses;
        let mut by_invocation = self.writers.clone();
        for writes in by_invocation.values_mut() {
            writes.sort_by_integer(|write| accesses[*write].invoked);
        }
        let mut memory = self.memory.clone();
        for &read in &self.unclear {
            let returned = accesses[read].returned?;
            let writes = by_invocation.get(&(accesses[read].key, accesses[read].value))?;
            let begun = writes.partition_point(|write| accesses[*write].invoked <= returned);
            memory.sources[read] = match begun.checked_sub(1) {
                Some(last) => Source::Write(writes[last]),
                None => self.memory.candidate(&self.writers, read, 0)?,
            };
        }
        Some(memory.without_lost_writes())
    }

    /// The memory without the unmatched reads.
    fn so_far(&self) -> Memory {
        let matched = |access: usize| self.memory.sources[access] != Source::Unclear;
        self.memory.keep(matched).0.without_lost_writes()
    }

    /// A depth-first search. It keeps one number for each matched read, and no copy of the memory.
    fn search<T>(
        &mut self,
        judge: &mut impl FnMut(&Memory) -> CheckResult<T>,
    ) -> MatchingResult<T> {
        // For each matched read, which of its candidates it has.
        let mut choices: Vec<usize> = Vec::new();
        let mut refuted = None;
        let mut unknown = None;
        loop {
            let cost = self.memory.accesses.len() as u64;
            if self.left < cost || limit::is_over(None) {
                return MatchingResult::Unknown(
                    unknown.unwrap_or_else(|| self.progress(choices.len())),
                );
            }
            self.left -= cost;
            let memory = self.so_far();
            match judge(&memory) {
                CheckResult::Holds(found) if choices.len() == self.unclear.len() => {
                    return MatchingResult::Holds(memory, found);
                }
                CheckResult::Holds(_) => {
                    self.choose(&mut choices, 0);
                    continue;
                }
                CheckResult::Violated => refuted = refuted.or(Some(memory)),
                CheckResult::Unknown(why) => unknown = unknown.or(Some(why)),
            }
            if !self.backtrack(&mut choices) {
                return match unknown {
                    Some(why) => MatchingResult::Unknown(why),
                    None => MatchingResult::Violated(refuted.expect("a matching has failed")),
                };
            }
        }
    }

    /// Matches the next read with one of its candidates. False if it has no such candidate.
    fn choose(&mut self, choices: &mut Vec<usize>, choice: usize) -> bool {
        let read = self.unclear[choices.len()];
        let source = self.memory.candidate(&self.writers, read, choice);
        self.memory.sources[read] = source.unwrap_or(Source::Unclear);
        choices.extend(source.map(|_| choice));
        source.is_some()
    }

    /// Goes on to the next candidate of the last read that has one. False if none has.
    fn backtrack(&mut self, choices: &mut Vec<usize>) -> bool {
        while let Some(choice) = choices.pop() {
            if self.choose(choices, choice + 1) {
                return true;
            }
        }
        false
    }

    fn progress(&self, matched: usize) -> String {
        let all = self.unclear.len();
        format!(
            "the source of some reads is ambiguous, because their values were written more than \
             once; without {} of these reads ({all} in all), nothing contradicts the model",
            all + 1 - matched.max(1)
        )
    }
}
