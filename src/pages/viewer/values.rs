//! The table of the states and disks of a run. Equal parts are stored once, so a step adds only
//! what it changes, and the viewer finds changed fields by comparing indices.

use std::collections::HashMap;

use serde::Serialize;

use crate::world::value::Value;
use crate::world::{Numbered, Sort, Wording};

#[derive(Clone, PartialEq, Eq, Hash, Serialize)]
#[serde(untagged)]
pub(super) enum Entry {
    Leaf(String),
    Branch {
        open: String,
        close: &'static str,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        labels: Vec<String>,
        parts: Vec<usize>,
    },
}

pub(super) struct Values<'a> {
    wording: &'a Wording<'a>,
    pub(super) entries: Vec<Entry>,
    indices: HashMap<Entry, usize>,
    /// The indices of the states and disks that were added.
    known: HashMap<(Sort, u32), usize>,
}

impl<'a> Values<'a> {
    pub(super) fn new(wording: &'a Wording<'a>) -> Self {
        Values { wording, entries: Vec::new(), indices: HashMap::new(), known: HashMap::new() }
    }

    /// The index of a state or a disk.
    pub(super) fn index<V: Numbered>(&mut self, value: V) -> usize {
        let key = (V::SORT, value.number());
        if let Some(index) = self.known.get(&key) {
            return *index;
        }
        let index = self.add(&self.wording.tree(value));
        self.known.insert(key, index);
        index
    }

    fn add(&mut self, value: &Value) -> usize {
        let named = |text: &str| self.wording.names.substituted(text);
        let (open, close, labels, parts): (_, _, _, Vec<&Value>) = match value {
            Value::Word(word) => return self.intern(Entry::Leaf(named(word))),
            Value::Struct(name, fields) => {
                let (labels, parts) = fields.iter().map(|(name, it)| (name.clone(), it)).unzip();
                (format!("{} {{", named(name)), "}", labels, parts)
            }
            Value::Map(pairs) => {
                let (keys, parts) = pairs.iter().map(|(key, it)| (named(&key.text()), it)).unzip();
                ("{".to_owned(), "}", keys, parts)
            }
            Value::Tuple(name, parts) => (named(name) + "(", ")", vec![], Vec::from_iter(parts)),
            Value::List(parts) => ("[".to_owned(), "]", vec![], Vec::from_iter(parts)),
            Value::Set(parts) => ("{".to_owned(), "}", vec![], Vec::from_iter(parts)),
        };
        let parts = parts.into_iter().map(|part| self.add(part)).collect();
        self.intern(Entry::Branch { open, close, labels, parts })
    }

    fn intern(&mut self, entry: Entry) -> usize {
        *self.indices.entry(entry).or_insert_with_key(|entry| {
            self.entries.push(entry.clone());
            self.entries.len() - 1
        })
    }
}
