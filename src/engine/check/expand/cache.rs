//! The transition cache: runs the interpreter only once for equal steps.
//!
//! A query is a topic and its subject, such as the message that arrives and the state of its
//! receiver. The interpreter notes which other parts of the world the step reads. The same query
//! with the same values of these parts has the same result. The cache learns which parts matter: if
//! a result reads a part that earlier results of the same query did not read, those are discarded
//! and computed again.

use crate::check::state::ids::{
    DeltaId, GuardedId, Id, MsgId, NodeSet, PartSet, StepNumber, ValueId,
};
use crate::check::state::memo::{CacheSlot, NOTHING};
use crate::check::state::vector::SleepSet;
use crate::world::{DigestMap, Part, Topic};

use super::cycles::LocalStep;
use super::deltas::NodeDelta;

/// The values of the parts that a result depends on, if there are at most [`FEW`].
type Key = (u64, u64);

const FEW: usize = 4;

/// One step, as a change of the state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The changed parts and their new values.
    pub parts: Vec<(u8, ValueId)>,
    /// The nodes whose local states change, and the id of each one's delta.
    pub deltas: Vec<NodeDelta>,
    /// The messages that were sent, in the world's order.
    pub sent: Vec<MsgId>,
    /// Other facts about the step.
    pub info: TransitionInfo,
}

impl Change {
    /// The change as a local step from a state. `arrived` is the message that arrived, if any.
    pub fn local_step(&self, parts: &[ValueId], arrived: Option<MsgId>) -> LocalStep {
        let changes = self.parts.iter();
        let changes = changes.map(|(part, to)| (*part, parts[usize::from(*part)], *to));
        LocalStep { changes: changes.collect(), arrived, sent: self.sent.clone() }
    }
}

/// Facts about a step besides its changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TransitionInfo {
    /// Whether a changed part may violate a property by itself.
    pub is_candidate: bool,
    /// The number of the step.
    pub number: StepNumber,
    /// The marks of liveness properties that it emits, one bit for each property.
    pub marks: u16,
    /// The sleep set after it; empty in cached steps.
    pub asleep: SleepSet,
}

/// A cached step, as consecutive words, since they are read together:
///
/// 1. A word with the number of changed parts in its low 8 bits, and that of sent messages above.
/// 2. A word with the marks in its low 16 bits, and in bit 16 whether the step is a candidate.
/// 3. The number of the step.
/// 4. The number of deltas. These four words are the *head*.
/// 5. Two words for each changed part: its index and its new value.
/// 6. Two words for each delta: the node and the id of the delta.
/// 7. The id of each sent message.
#[derive(Clone, Copy, Debug)]
pub struct Step<'a> {
    deltas: &'a [[u32; 2]],
    /// See [`Change::info`].
    pub info: TransitionInfo,
    parts: &'a [[u32; 2]],
    sent: &'a [u32],
}

impl Step<'_> {
    /// The changed parts and their new values.
    #[inline]
    pub fn parts(self) -> impl Iterator<Item = (usize, ValueId)> {
        self.parts.iter().map(|[part, id]| (*part as usize, ValueId::from_word(*id)))
    }

    /// The nodes whose local states change, each with its delta.
    #[inline(always)]
    pub fn deltas(self) -> impl Iterator<Item = NodeDelta> {
        self.deltas
            .iter()
            .map(|&[node, delta]| NodeDelta { node, delta: DeltaId::from_word(delta) })
    }

    /// The messages that were sent.
    #[inline]
    pub fn sent(self) -> impl ExactSizeIterator<Item = MsgId> {
        self.sent.iter().map(|id| MsgId::from_word(*id))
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
    pub reads: PartSet,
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
    /// A message is given by its id, not by its position.
    pub topic: Topic,
    pub span: Span,
    /// The part on which they always depend.
    pub base: Part,
    /// Where the enabled sets have its only step as a simple transition, if they do.
    pub guarded: Option<GuardedId>,
}

impl Enabled {
    /// The nodes that its steps depend on, one bit each. Only for worlds with few parts.
    pub fn nodes(&self) -> NodeSet {
        (1 << self.base.index() | self.span.reads) >> Part::FIXED
    }

    /// Whether its steps depend on a node.
    pub fn reads(&self, node: usize) -> bool {
        self.nodes() >> node & 1 == 1
    }

    /// Whether its steps are those of a node, not of a client or the network.
    pub fn is_of(&self, node: usize) -> bool {
        self.base.index() == Part::FIXED + node
    }
}

/// From here on, a slot refers to a single step, which is the only result of the query: the
/// rest of the slot is the index of its first word. Below, 0 is a new query, 1 is [`NOTHING`], and
/// any other slot is the index of the query's [`Answers`] plus 2.
const ALWAYS: CacheSlot = 1 << 31;

#[derive(Debug, Default)]
struct Answers {
    /// The first [`FEW`] of `reads`, filled up with the last of them. They are next to `last`,
    /// because a look-up mostly needs only these two.
    few: [u8; FEW],
    /// The result that was asked for last. Neighbours in a level mostly have the same.
    last: (Key, Span),
    /// The parts that the results depend on.
    reads: Vec<u8>,
    /// All results, if there are several.
    known: DigestMap<Key, Span>,
}

/// All results so far.
#[derive(Debug, Default)]
pub struct TransitionCache {
    steps: Vec<u32>,
    answers: Vec<Answers>,
    /// The results that depend on more than a few parts, by their values and then the query.
    wide: DigestMap<Vec<u32>, Span>,
}

impl TransitionCache {
    /// The steps of a result.
    #[inline]
    pub fn steps(&self, span: Span) -> impl Iterator<Item = Step<'_>> {
        let mut words = &self.steps[span.first as usize..span.end as usize];
        std::iter::from_fn(move || {
            let (&[sizes, flags, number, deltas], rest) = words.split_first_chunk::<HEAD>()?;
            let info = TransitionInfo {
                is_candidate: flags >> 16 != 0,
                number: StepNumber::from_word(number),
                marks: flags as u16,
                asleep: 0,
            };
            let (parts, rest) = rest.split_at(2 * (sizes as usize & 0xff));
            let (deltas, rest) = rest.split_at(2 * deltas as usize);
            let sent;
            (sent, words) = rest.split_at(sizes as usize >> 8);
            Some(Step { deltas: deltas.as_chunks().0, info, parts: parts.as_chunks().0, sent })
        })
    }

    /// The only step of a query that reads no other part, if it is such a one.
    #[inline]
    pub fn only(&self, slot: CacheSlot) -> Option<Span> {
        let first = slot.checked_sub(ALWAYS)?;
        Some(Span { first, end: self.end(first), reads: 0 })
    }

    /// Where a step ends.
    #[inline]
    fn end(&self, at: u32) -> u32 {
        let (sizes, deltas) = (self.steps[at as usize], self.steps[at as usize + HEAD - 1]);
        at + HEAD as u32 + 2 * (deltas + (sizes & 0xff)) + (sizes >> 8)
    }

    fn keep(&mut self, change: &Change) {
        debug_assert!(change.sent.len() < 1 << 24, "the head has 24 bits for their number");
        debug_assert_eq!(change.info.asleep, 0, "a sleep set belongs to a state, not to a step");
        let first = self.steps.len();
        let parts = u8::try_from(change.parts.len()).expect("a world has fewer parts");
        let TransitionInfo { is_candidate, number, marks, .. } = change.info;
        let sizes = u32::from(parts) | (change.sent.len() as u32) << 8;
        let flags = u32::from(marks) | u32::from(is_candidate) << 16;
        self.steps.extend([sizes, flags, number.word(), change.deltas.len() as u32]);
        self.steps.extend(change.parts.iter().flat_map(|(part, id)| [u32::from(*part), id.word()]));
        self.steps.extend(change.deltas.iter().flat_map(|it| [it.node, it.delta.word()]));
        self.steps.extend(change.sent.iter().map(|id| id.word()));
        debug_assert_eq!(
            self.end(first as u32) as usize,
            self.steps.len(),
            "the head has the sizes"
        );
    }

    /// Looks up the result of a query for a state, unless its slot is [`NOTHING`].
    #[inline]
    pub fn look_up(&mut self, slot: CacheSlot, parts: &[ValueId]) -> Option<Span> {
        if let Some(span) = self.only(slot) {
            return Some(span);
        }
        let answers = &mut self.answers[(slot as usize).checked_sub(2)?];
        if answers.reads.len() > FEW {
            return self.wide.get(&wide_key(slot, &answers.reads, parts)).copied();
        }
        let key = key_of(answers.few, parts);
        if key != answers.last.0 && !answers.reads.is_empty() {
            answers.last = (key, *answers.known.get(&key)?);
        }
        Some(answers.last.1)
    }

    /// Adds the result for a state: its steps, and the parts that it read besides the subject.
    /// Returns the new slot of the query.
    pub fn insert(
        &mut self,
        slot: CacheSlot,
        parts: &[ValueId],
        reads: &[u8],
        changes: &[Change],
    ) -> (CacheSlot, Span) {
        let first = self.steps.len() as u32;
        for change in changes.iter() {
            self.keep(change);
        }
        let mut span = Span { first, end: self.steps.len() as u32, reads: bits(reads) };
        if slot == 0 && reads.is_empty() && span.first == span.end {
            return (NOTHING, span);
        }
        if slot == 0 && reads.is_empty() && changes.len() == 1 && first < ALWAYS {
            return (ALWAYS + first, span);
        }
        let n = (slot as usize).checked_sub(2).unwrap_or(self.answers.len());
        self.answers.resize_with(self.answers.len().max(n + 1), Answers::default);
        let (slot, answers) = (n as u32 + 2, &mut self.answers[n]);
        let more = reads.iter().copied().filter(|part| !answers.reads.contains(part));
        let more: Vec<u8> = more.collect();
        answers.reads.extend(&more);
        if let Some(last) = answers.reads.last() {
            answers.few = std::array::from_fn(|n| *answers.reads.get(n).unwrap_or(last));
        }
        // A step often reads a part without depending on it. Equal results share their words.
        let words = |span: Span| &self.steps[span.first as usize..span.end as usize];
        if words(answers.last.1) == words(span) {
            self.steps.truncate(first as usize);
            span = Span { reads: span.reads, ..answers.last.1 };
        }
        if answers.reads.len() > FEW {
            self.wide.insert(wide_key(slot, &answers.reads, parts), span);
            return (slot, span);
        }
        let before = std::mem::replace(&mut answers.last, (key_of(answers.few, parts), span));
        if more.is_empty() && !answers.reads.is_empty() {
            answers.known.extend([before, answers.last]);
        } else {
            // The old keys lack a part that matters, or there is only one result.
            answers.known.clear();
        }
        (slot, span)
    }
}

/// Parts as a set, one bit each. It is only used for worlds with few parts.
fn bits(parts: &[u8]) -> PartSet {
    parts.iter().fold(0, |bits, part| bits | 1 << (part % 64))
}

#[inline]
fn key_of(reads: [u8; FEW], parts: &[ValueId]) -> Key {
    let [a, b, c, d] = reads.map(|part| u64::from(parts[usize::from(part)].word()));
    (a << 32 | b, c << 32 | d)
}

fn wide_key(slot: CacheSlot, reads: &[u8], parts: &[ValueId]) -> Vec<u32> {
    reads.iter().map(|part| parts[usize::from(*part)].word()).chain([slot]).collect()
}
