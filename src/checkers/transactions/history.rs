//! Recorded transactions, with interned keys and values.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;
use std::ops::Range;
use std::path::PathBuf;

use seedbed_formats::files::InventedClients;
use seedbed_histories::edn::{Form, emit_str};
use seedbed_histories::history::Outcome;
use seedbed_support::interner::{Interner, Mix};

pub(super) type Map<K, V> = HashMap<K, V, BuildHasherDefault<Mix>>;

/// The data type of the keys in a transactional history.
#[doc(alias = "workload")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keys {
    /// Lists (`list-append`): a write appends its value, and a read returns the whole list.
    Lists,
    /// Registers (`rw-register`): a write replaces the value.
    Registers,
}

/// A step of a transaction, on a key.
#[derive(Clone, Debug)]
pub(super) enum Step {
    Write(u32, u32),
    /// A read of a key, with the place of the returned values in the history. A read of a register
    /// has one value, or none at first.
    Read(u32, Range<u32>),
    /// A read of a value that has several possible sources. It counts once one is chosen.
    AmbiguousRead(u32, u32),
}

impl Step {
    pub fn key(&self) -> u32 {
        let (Step::Write(key, _) | Step::Read(key, _) | Step::AmbiguousRead(key, _)) = self;
        *key
    }
}

#[derive(Clone, Debug)]
pub(super) struct Transaction {
    pub process: u32,
    pub session: u32,
    pub outcome: Outcome,
    pub steps: Range<u32>,
    /// How many transactions had ended when this one was invoked, if that is recorded.
    pub after: Option<u32>,
    pub line: Option<usize>,
    pub return_line: Option<usize>,
}

/// A history of transactions.
#[derive(Clone, Debug)]
pub struct History {
    pub(super) file: PathBuf,
    pub(super) kind: Keys,
    /// Whether the history's format has sessions and nothing else. Then every model respects them.
    pub(super) is_of_sessions: bool,
    /// Why the history's processes are not the real clients, if that is so.
    pub(super) invented_clients: Option<InventedClients>,
    /// In the order in which they ended.
    pub(super) transactions: Vec<Transaction>,
    pub(super) steps: Vec<Step>,
    pub(super) values: Vec<u32>,
    /// The name of each key, and the names that are no small numbers.
    pub(super) keys: Interner<u32>,
    names: Interner<String>,
    /// For each key its initial value, unless that is `nil`.
    pub(super) initial: Map<u32, u32>,
    /// Whether an initial value is read that is also written.
    pub(super) has_ambiguous_reads: bool,
    /// The values that further names stand for.
    pub(super) aliases: Vec<u32>,
}

/// The first name of an interned value. An integer from 0 to just below this bound is its own name.
const NAMED: u32 = 1 << 31;

/// Larger names are aliases.
const ALIASED: u32 = 3 << 30;

impl History {
    pub(super) fn new(file: PathBuf, kind: Keys) -> Self {
        let (transactions, steps, values) = Default::default();
        let (keys, names) = (Interner::new(0), Interner::new(0));
        History {
            file,
            kind,
            is_of_sessions: false,
            invented_clients: None,
            transactions,
            steps,
            values,
            keys,
            names,
            initial: Map::default(),
            has_ambiguous_reads: false,
            aliases: Vec::new(),
        }
    }

    #[inline]
    pub(super) fn name(&mut self, value: &Form) -> u32 {
        match value {
            Form::Integer(number) if (0..NAMED.into()).contains(number) => *number as u32,
            other => NAMED + self.names.id(emit_str(other)),
        }
    }

    /// A new name that is shown like a value, to tell the writes of that value apart.
    pub(super) fn alias(&mut self, value: u32) -> u32 {
        self.aliases.push(value);
        ALIASED + self.aliases.len() as u32 - 1
    }

    pub(super) fn key(&mut self, key: &Form) -> u32 {
        let name = self.name(key);
        self.keys.id(name)
    }

    pub(super) fn read(&mut self, key: u32, values: &[Form]) -> Step {
        let start = self.values.len() as u32;
        for value in values {
            let name = self.name(value);
            self.values.push(name);
        }
        Step::Read(key, start..self.values.len() as u32)
    }

    #[inline]
    pub(super) fn steps_of(&self, transaction: u32) -> &[Step] {
        let Range { start, end } = self.transactions[transaction as usize].steps;
        &self.steps[start as usize..end as usize]
    }

    #[inline]
    pub(super) fn values_at(&self, place: &Range<u32>) -> &[u32] {
        &self.values[place.start as usize..place.end as usize]
    }

    /// What a transaction writes to a key, in its order.
    pub(super) fn written(&self, transaction: u32, key: u32) -> impl Iterator<Item = u32> {
        self.steps_of(transaction).iter().filter_map(move |step| match step {
            Step::Write(to, value) if *to == key => Some(*value),
            _ => None,
        })
    }

    /// The transactions with an outcome.
    pub(super) fn with(&self, outcome: Outcome) -> impl Iterator<Item = u32> {
        (0..).zip(&self.transactions).filter(move |it| it.1.outcome == outcome).map(|it| it.0)
    }

    /// Whether the history says which transactions ended before which others began.
    pub(super) fn is_timed(&self) -> bool {
        self.transactions.iter().all(|it| it.after.is_some() || it.outcome == Outcome::Failed)
    }

    pub(super) fn word(&self, name: u32) -> String {
        let name = name.checked_sub(ALIASED).map_or(name, |index| self.aliases[index as usize]);
        let named = name.checked_sub(NAMED).map(|at| self.names.values[at as usize].clone());
        named.unwrap_or_else(|| name.to_string())
    }

    pub(super) fn key_word(&self, key: u32) -> String {
        self.word(self.keys.values[key as usize])
    }

    /// What a read returned. Of a long list only the ends are shown.
    pub(super) fn read_words(&self, key: u32, values: &[u32]) -> String {
        let words = |some: &[u32]| Vec::from_iter(some.iter().map(|it| self.word(*it))).join(" ");
        match (self.kind, values.len()) {
            (Keys::Registers, 0) => {
                self.initial.get(&key).map_or("nil".to_owned(), |value| self.word(*value))
            }
            (Keys::Registers, _) => words(values),
            (Keys::Lists, ..=12) => format!("[{}]", words(values)),
            (Keys::Lists, all) => {
                format!("[{} … {}]", words(&values[..3]), words(&values[all - 6..]))
            }
        }
    }

    /// A transaction, as Elle writes it.
    pub(super) fn words(&self, transaction: u32) -> String {
        format!("[{}]", self.step_words(transaction).join(" "))
    }

    /// Each step of a transaction, as Elle writes it.
    pub(super) fn step_words(&self, transaction: u32) -> Vec<String> {
        let write = if self.kind == Keys::Lists { "append" } else { "w" };
        let is_known = self.transactions[transaction as usize].outcome == Outcome::Ok;
        let step = |step: &Step| match step {
            Step::Write(key, value) => {
                format!("[:{write} {} {}]", self.key_word(*key), self.word(*value))
            }
            Step::Read(key, _) if !is_known => format!("[:r {} nil]", self.key_word(*key)),
            Step::Read(key, at) => {
                format!(
                    "[:r {} {}]",
                    self.key_word(*key),
                    self.read_words(*key, self.values_at(at))
                )
            }
            Step::AmbiguousRead(key, value) => {
                format!("[:r {} {}]", self.key_word(*key), self.word(*value))
            }
        };
        self.steps_of(transaction).iter().map(step).collect()
    }
}
