//! Registers that have a value before the first transaction.
//!
//! A read of that value observed the initial state, unless some transaction also writes the value.
//! Then the read is ambiguous.

use std::collections::BTreeSet;

use seedbed_histories::edn::{self, Form};
use seedbed_histories::history::Outcome;
use seedbed_support::small::SmallMap;

use super::history::{History, Step};

impl History {
    /// Gives all registers the same initial value, or each the one that a map has for its key. A
    /// register that has a value is never `nil`, unless `nil` stands for that value.
    #[doc(hidden)]
    pub fn begin_with(&mut self, initial: &Form, nil_is_initial: bool) {
        // In JSON the keys of a map are texts, so `"1"` names the key 1, and `"x"` the key `:x`.
        let named = |(key, value): (Form, Form)| (key.name(), value);
        let values = initial.entries().map(|all| SmallMap::from_iter(all.into_iter().map(named)));
        let mut without_nil = BTreeSet::new();
        for key in 0..self.keys.values.len() as u32 {
            let value = values.as_ref().map_or(Some(initial), |values| {
                let word = self.key_word(key);
                values.get(&edn::parse(0, &word).map_or(word, |key| key.name()))
            });
            if let Some(value) = value.filter(|value| **value != Form::Nil) {
                let value = self.name(value);
                if self.initial.insert(key, value) != Some(value) && !nil_is_initial {
                    without_nil.insert(key);
                }
            }
        }
        for place in 0..self.steps.len() {
            if let Step::Read(key, values) = &self.steps[place]
                && values.is_empty()
                && without_nil.contains(key)
            {
                self.steps[place] = self.read(*key, &[Form::Nil]);
            }
        }
        self.find_initial_reads(0);
    }

    /// Marks the reads of initial values, from one transaction on.
    pub(super) fn find_initial_reads(&mut self, first: u32) {
        let keys = 0..self.keys.values.len() as u32;
        let initial = Vec::from_iter(keys.map(|key| self.initial.get(&key).copied()));
        let mut is_written = vec![false; initial.len()];
        let possible = self.with(Outcome::Ok).chain(self.with(Outcome::Unknown));
        for step in possible.flat_map(|transaction| self.steps_of(transaction)) {
            if let Step::Write(key, value) = *step {
                is_written[key as usize] |= initial[key as usize] == Some(value);
            }
        }
        for transaction in &self.transactions[first as usize..] {
            for step in transaction.steps.clone().map(|step| step as usize) {
                if let Step::Read(key, ref place) = self.steps[step]
                    && let Some(value) = initial[key as usize]
                    && self.values_at(place) == [value]
                {
                    // What a transaction without a commit has read is ignored.
                    if is_written[key as usize] && transaction.outcome == Outcome::Ok {
                        self.steps[step] = Step::AmbiguousRead(key, value);
                        self.has_ambiguous_reads = true;
                    } else {
                        self.steps[step] = Step::Read(key, 0..0);
                    }
                }
            }
        }
    }
}
