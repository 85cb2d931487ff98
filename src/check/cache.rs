//! The transition cache: runs the interpreter only once for equal steps.
//!
//! A query is a topic and its subject, such as the message that arrives and the state of its
//! receiver. The interpreter notes which other parts of the world the step reads. The same query
//! with the same contents of these parts has the same result. The cache learns which parts matter:
//! if a result reads a part that earlier results of the same query did not read, those are
//! discarded and computed again.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;

use crate::world::{Digest, Part, Topic};

use super::cycles::LocalStep;
use super::vector::StateVector;

/// The contents of the parts that a result depends on, if there are at most [`FEW`].
type Key = (u64, u64);

const FEW: usize = 4;

/// One step, as a change of the state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The changed parts and their new contents.
    pub parts: Vec<(u8, u32)>,
    /// How many copies of the subject message stay in flight.
    pub copies: u8,
    /// The messages that were sent, in the world's order.
    pub sent: Vec<u32>,
    /// Other facts about the step.
    pub sort: Sort,
}

impl Change {
    /// The change as a local step from a state. `arrived` is the message that arrived, if any.
    pub fn local_step(&self, state: &StateVector, arrived: Option<u32>) -> LocalStep {
        let changes = self.parts.iter();
        let changes = changes.map(|(part, to)| (*part, state.parts[usize::from(*part)], *to));
        LocalStep { changes: changes.collect(), arrived, sent: self.sent.clone() }
    }
}

/// Facts about a step besides its changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sort {
    /// Whether a changed part may violate a property by itself.
    pub suspect: bool,
    /// The number of the step; 0 for a fault.
    pub number: u32,
    /// The marks of liveness properties that it emits, one bit for each property.
    pub marks: u16,
    /// The sleep set after it; empty in cached steps.
    pub asleep: u64,
}

/// A cached step, as consecutive words, since they are read together. The head has the number of
/// changed parts and of sent messages, the copies and the sort. Then come the changed parts with
/// their contents, and the sent messages.
#[derive(Clone, Copy, Debug)]
pub struct Step<'a> {
    /// See [`Change::copies`].
    pub copies: u8,
    /// See [`Change::sort`].
    pub sort: Sort,
    parts: &'a [[u32; 2]],
    /// The messages that were sent.
    pub sent: &'a [u32],
}

impl Step<'_> {
    /// The changed parts and their new contents.
    #[inline]
    pub fn parts(self) -> impl Iterator<Item = (usize, u32)> {
        self.parts.iter().map(|[part, name]| (*part as usize, *name))
    }
}

/// The words in the head.
const HEAD: usize = 4;

/// The steps of one result. A step is identified by the index of its first word.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Span {
    /// The first step.
    pub first: u32,
    /// The end of the last step's words.
    pub end: u32,
    /// The parts that the result depends on besides the subject, one bit each.
    pub reads: u64,
}

impl Span {
    /// Whether nothing is enabled.
    #[inline]
    pub fn is_empty(self) -> bool {
        self.first == self.end
    }
}

/// The steps about one topic in a state.
#[derive(Clone, Copy, Debug)]
pub struct Enabled {
    pub topic: Topic,
    pub span: Span,
    /// The part on which they always depend.
    pub base: Part,
}

/// The index of the results of a query; 0 if the query is new.
pub type Place = u32;

/// The index for queries whose only result is that nothing is enabled.
pub const NOTHING: Place = 1;

/// From here on, an index refers to a single step, which is the only result of the query.
const ALWAYS: Place = 1 << 31;

#[derive(Debug, Default)]
struct Answers {
    /// The parts that the results depend on.
    reads: Vec<u8>,
    /// The result that was asked for last. Neighbours in a level mostly have the same.
    last: (Key, Span),
    /// All results, if there are several.
    known: HashMap<Key, Span, BuildHasherDefault<Digest>>,
}

/// All results so far.
#[derive(Debug, Default)]
pub struct TransitionCache {
    steps: Vec<u32>,
    answers: Vec<Answers>,
    /// The results that depend on more than a few parts, by their contents and then the query.
    wide: HashMap<Vec<u32>, Span, BuildHasherDefault<Digest>>,
}

impl TransitionCache {
    /// A cached step.
    #[inline]
    pub fn step(&self, at: u32) -> Step<'_> {
        let words = &self.steps[at as usize..];
        let [sizes, known, number, copies] = words[..HEAD] else {
            unreachable!("a step has a head")
        };
        let (parts, sent) = (sizes as usize & 0xff, sizes as usize >> 8);
        let sort = Sort { suspect: known >> 16 != 0, number, marks: known as u16, asleep: 0 };
        let (parts, rest) = words[HEAD..].split_at(2 * parts);
        let (parts, copies) = (parts.as_chunks().0, copies as u8);
        Step { copies, sort, parts, sent: &rest[..sent] }
    }

    /// The next step of the same result.
    #[inline]
    pub fn after(&self, at: u32) -> u32 {
        let sizes = self.steps[at as usize];
        at + HEAD as u32 + 2 * (sizes & 0xff) + (sizes >> 8)
    }

    /// The steps of a result.
    pub fn steps(&self, span: Span) -> impl Iterator<Item = u32> {
        let first = Some(span.first).filter(|first| *first < span.end);
        std::iter::successors(first, move |at| {
            Some(self.after(*at)).filter(|next| *next < span.end)
        })
    }

    fn keep(&mut self, change: &Change) {
        let parts = u8::try_from(change.parts.len()).expect("a world has fewer parts");
        let Sort { suspect, number, marks, .. } = change.sort;
        let sizes = u32::from(parts) | (change.sent.len() as u32) << 8;
        let known = u32::from(marks) | u32::from(suspect) << 16;
        self.steps.extend([sizes, known, number, change.copies.into()]);
        self.steps.extend(change.parts.iter().flat_map(|(part, name)| [u32::from(*part), *name]));
        self.steps.extend(&change.sent);
    }

    /// Looks up the result of a query for a state, unless its index is [`NOTHING`].
    #[inline]
    pub fn recall(&mut self, place: Place, state: &StateVector) -> Option<Span> {
        if place >= ALWAYS {
            let first = place - ALWAYS;
            return Some(Span { first, end: self.after(first), reads: 0 });
        }
        let answers = &mut self.answers[(place as usize).checked_sub(2)?];
        if answers.reads.len() > FEW {
            return self.wide.get(&wide_key(place, &answers.reads, state)).copied();
        }
        let key = key_of(&answers.reads, state);
        if key != answers.last.0 {
            answers.last = (key, *answers.known.get(&key)?);
        }
        Some(answers.last.1)
    }

    /// Adds the result for a state: its steps, and the parts that it read besides the subject.
    /// Returns the new index of the query.
    pub fn learn(
        &mut self,
        place: Place,
        state: &StateVector,
        reads: &[u8],
        changes: &[Change],
    ) -> (Place, Span) {
        let first = self.steps.len() as u32;
        changes.iter().for_each(|change| self.keep(change));
        let span = Span { first, end: self.steps.len() as u32, reads: bits(reads) };
        if place == 0 && reads.is_empty() && span.first == span.end {
            return (NOTHING, span);
        }
        if place == 0 && reads.is_empty() && changes.len() == 1 && first < ALWAYS {
            return (ALWAYS + first, span);
        }
        let n = (place as usize).checked_sub(2).unwrap_or(self.answers.len());
        self.answers.resize_with(self.answers.len().max(n + 1), Answers::default);
        let (place, answers) = (n as u32 + 2, &mut self.answers[n]);
        let more = reads.iter().copied().filter(|part| !answers.reads.contains(part));
        let more: Vec<u8> = more.collect();
        answers.reads.extend(&more);
        if answers.reads.len() > FEW {
            self.wide.insert(wide_key(place, &answers.reads, state), span);
            return (place, span);
        }
        let before = std::mem::replace(&mut answers.last, (key_of(&answers.reads, state), span));
        if more.is_empty() && !answers.reads.is_empty() {
            answers.known.extend([before, answers.last]);
        } else {
            answers.known.clear();
        }
        (place, span)
    }
}

/// The indices of results by row and column. It is an array while that is small, and then a map.
/// Mostly nothing is enabled, so each position also has a bit for that: the bits fit into the
/// processor's cache, the indices do not.
#[derive(Clone, Debug, Default)]
pub struct CacheIndex {
    width: usize,
    dense: Vec<Place>,
    nothing: Vec<u64>,
    sparse: HashMap<(u32, u32), Place, BuildHasherDefault<Digest>>,
}

/// The maximum size of the array.
const DENSE: usize = 1 << 24;

impl CacheIndex {
    /// Whether it is known that nothing is enabled there.
    #[inline]
    pub fn is_nothing(&self, row: u32, column: u32) -> bool {
        let at = row as usize * self.width + column as usize;
        let known = (column as usize) < self.width && at < self.dense.len();
        known && self.nothing[at / 64] >> (at % 64) & 1 == 1
    }

    /// The index at this position; 0 if there is none.
    #[inline]
    pub fn get(&self, row: u32, column: u32) -> Place {
        let (row_at, at) = (row as usize * self.width, column as usize);
        if at < self.width && row_at + at < self.dense.len() {
            return self.dense[row_at + at];
        }
        if self.sparse.is_empty() {
            return 0;
        }
        self.sparse.get(&(row, column)).copied().unwrap_or(0)
    }

    /// Sets the index at this position.
    pub fn set(&mut self, row: u32, column: u32, place: Place) {
        let (row_at, at) = (row as usize, column as usize);
        if at >= self.width {
            self.widen((at + 1).next_power_of_two());
        }
        if at < self.width && (row_at + 1) * self.width <= DENSE {
            if self.dense.len() < (row_at + 1) * self.width {
                self.dense.resize((row_at + 1) * self.width, 0);
                self.nothing.resize(self.dense.len().div_ceil(64), 0);
            }
            let at = row_at * self.width + at;
            self.dense[at] = place;
            if place == NOTHING {
                self.nothing[at / 64] |= 1 << (at % 64);
            }
        } else {
            self.sparse.insert((row, column), place);
        }
    }

    fn widen(&mut self, width: usize) {
        let rows = self.dense.len().checked_div(self.width).unwrap_or(0);
        if (rows + 1) * width > DENSE {
            return;
        }
        let mut wider = vec![0; rows * width];
        for row in 0..rows {
            let old = &self.dense[row * self.width..(row + 1) * self.width];
            wider[row * width..row * width + self.width].copy_from_slice(old);
        }
        (self.width, self.dense) = (width, wider);
        self.nothing = vec![0; self.dense.len().div_ceil(64)];
        for at in (0..self.dense.len()).filter(|at| self.dense[*at] == NOTHING) {
            self.nothing[at / 64] |= 1 << (at % 64);
        }
    }
}

/// Parts as a set, one bit each. It is only used for worlds with few parts.
fn bits(parts: &[u8]) -> u64 {
    parts.iter().fold(0, |bits, part| bits | 1 << (part % 64))
}

#[inline]
fn key_of(reads: &[u8], state: &StateVector) -> Key {
    let names = reads.iter().map(|part| state.parts[usize::from(*part)]);
    names.fold((0, 0), |(one, other), name| (other, one << 32 | u64::from(name)))
}

fn wide_key(place: Place, reads: &[u8], state: &StateVector) -> Vec<u32> {
    reads.iter().map(|part| state.parts[usize::from(*part)]).chain([place]).collect()
}

/// What is known about a name, which is found out the first time.
#[inline]
pub fn recall<T: Copy>(known: &mut Vec<Option<T>>, name: u32, find: impl FnOnce() -> T) -> T {
    let name = name as usize;
    if name >= known.len() {
        known.resize(name + 1, None);
    }
    *known[name].get_or_insert_with(find)
}
