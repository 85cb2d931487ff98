//! Translates the ids of another process into those of this process.
//!
//! A process tells the digest of each value that it has given an id. The receiver has the same
//! value once it has taken the same steps, and finds it by that digest. So a handler that is not
//! pure, or a `Hash` that differs from process to process, leaves a digest that nobody knows. A
//! local state is sent as the ids of its node's value and of its messages.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;

use serde::{Deserialize, Serialize};

use crate::check::Stop;
use crate::check::state::ids::{Id, LocalId, MsgId, ValueId, id_at};
use crate::check::state::locals::{LocalState, LocalStates};
use crate::check::state::shared::Shared;
use crate::check::state::vector::{Order, StateVector};
use crate::world::{Component, Digest, Part, Words, digest_of};

/// The digests of values by their ids: a table for each part, and the last for messages.
type Digests = Vec<Vec<u64>>;

/// What a process has interned since it last sent a table delta.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct TableDelta {
    digests: Digests,
    /// For each node its local states, each after the number of its words.
    locals: Vec<Vec<u32>>,
}

const AMBIGUOUS: &str = "two different values have the same digest: processes identify values by \
                         their `Hash`, which must cover everything that `Eq` compares";

/// The values of this process.
pub struct Dictionary {
    pub digests: Digests,
    /// The parts that decide who owns a state.
    pub deciding: Vec<usize>,
    ids: Vec<HashMap<u64, u32, BuildHasherDefault<Digest>>>,
    /// Why ids can't be translated, if that has shown.
    pub nondeterminism: Option<Stop>,
}

/// The ids of one other process.
#[derive(Clone, Default)]
pub struct Foreign {
    digests: Digests,
    ids: Vec<Vec<Option<u32>>>,
    /// For each node its local states.
    locals: Vec<ForeignLocals>,
}

/// The local states of one node in another process.
#[derive(Clone, Default)]
struct ForeignLocals {
    /// The words of the local states, as in a [`TableDelta`].
    words: Vec<u32>,
    /// For each local state, where its words begin, and this process's ids once they are known.
    all: Vec<(usize, Option<OwnLocal>)>,
    /// A handle of the node's local states in this process.
    own: Option<LocalStates>,
}

/// Our ids of a local state of another process, and of its node's value.
#[derive(Clone, Copy)]
struct OwnLocal {
    local: LocalId,
    value: ValueId,
}

pub fn digest(shared: &Shared, content: &Component) -> u64 {
    let machine = &*shared.instance.machine;
    // Each process has its own representative of a class of histories.
    match content.calls().and_then(|(history, _)| shared.evaluator.digest_of_class(history)) {
        Some(class) => digest_of(&(content.without_history().identity(machine), class)),
        None => content.identity(machine),
    }
}

/// The process that owns a state whose parts have this sum of digests.
#[inline]
pub fn owner(sum: u64, processes: usize) -> usize {
    let mixed = (sum ^ sum >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    ((u128::from(mixed) * processes as u128) >> 64) as usize
}

/// What a part adds to that sum. Equal values of two nodes don't cancel out or change places.
#[inline]
pub fn share(part: usize, digest: u64) -> u64 {
    digest.rotate_left(7 * part as u32)
}

impl Dictionary {
    pub fn new(shared: &Shared, deciding: Vec<usize>) -> Dictionary {
        let tables = shared.parts() + 1;
        Dictionary {
            digests: vec![Vec::new(); tables],
            ids: vec![HashMap::default(); tables],
            deciding,
            nondeterminism: None,
        }
    }

    /// Adds the values that have got an id since.
    pub fn update(&mut self, shared: &Shared) {
        let (interner, machine) = (shared.interner(), &shared.instance.machine);
        for (table, (digests, ids)) in self.digests.iter_mut().zip(&mut self.ids).enumerate() {
            let known = digests.len();
            match interner.parts.get(table) {
                Some(part) => {
                    digests.extend(part.values()[known..].iter().map(|it| digest(shared, it)))
                }
                None => digests.extend(
                    interner.flights.values()[known..]
                        .iter()
                        .map(|it| digest_of(&(it.from, it.to, machine.digest_of(it.msg), it.wait))),
                ),
            }
            for (id, digest) in (0..).zip(&*digests).skip(known) {
                if ids.insert(*digest, id).is_some() {
                    self.nondeterminism = Some(Stop::InconsistentTraits(AMBIGUOUS.to_owned()));
                }
            }
        }
    }

    /// The entries of each table that were not sent yet. `sent` has the number of sent entries for
    /// each table, and is advanced past the returned ones.
    pub fn table_delta(&self, shared: &Shared, sent: &mut Vec<usize>) -> TableDelta {
        sent.resize(self.digests.len() + shared.layout.nodes, 0);
        let (values, locals) = sent.split_at_mut(self.digests.len());
        let digests = |(all, sent): (&Vec<u64>, &mut usize)| {
            all[std::mem::replace(sent, all.len())..].to_vec()
        };
        let locals = locals.iter_mut().enumerate().map(|(node, sent)| {
            let (all, mut words) = (shared.locals(node), Vec::new());
            for id in std::mem::replace(sent, all.count())..*sent {
                let LocalState { value, inbox } = all.get(id_at(id));
                words.extend([1 + inbox.len() as u32, value.word()]);
                words.extend(inbox.iter().map(Id::word));
            }
            words
        });
        TableDelta {
            digests: self.digests.iter().zip(values).map(digests).collect(),
            locals: locals.collect(),
        }
    }

    pub fn owner(&self, state: &StateVector, processes: usize) -> usize {
        let digest = |part: usize| self.digests[part][state.parts[part].index()];
        let shares = self.deciding.iter().map(|part| share(*part, digest(*part)));
        owner(shares.fold(0, u64::wrapping_add), processes)
    }

    /// Calls `each` with the states of another process, as they are here, as vectors and packed.
    pub fn translate(
        &mut self,
        shared: &Shared,
        from: &mut Foreign,
        mut packed_states: &[u8],
        mut each: impl FnMut(&Dictionary, &StateVector, &[u8]),
    ) {
        let (layout, mut state, mut scratch) =
            (&shared.layout, shared.layout.vector(), shared.layout.scratch());
        while !packed_states.is_empty() && self.nondeterminism.is_none() {
            packed_states = &packed_states[layout.read(packed_states, &mut state)..];
            match from.translate(self, shared, &mut state) {
                Some(()) => each(self, &state, layout.write(&state, &mut scratch)),
                None => self.nondeterminism = Some(Stop::DiffersBetweenProcesses),
            }
        }
    }
}

impl Foreign {
    pub fn learn(&mut self, table_delta: &TableDelta) {
        self.digests.resize(table_delta.digests.len(), Vec::new());
        self.ids.resize(table_delta.digests.len(), Vec::new());
        let tables = self.digests.iter_mut().zip(&mut self.ids);
        for ((digests, ids), table_delta) in tables.zip(&table_delta.digests) {
            digests.extend(table_delta);
            ids.resize(digests.len(), None);
        }
        self.locals.resize(table_delta.locals.len(), Default::default());
        for (ForeignLocals { words, all, .. }, new) in
            self.locals.iter_mut().zip(&table_delta.locals)
        {
            let mut begin = words.len();
            words.extend(new);
            while let Some(len) = words.get(begin) {
                all.push((begin, None));
                begin += 1 + *len as usize;
            }
        }
    }

    /// Gives a state our ids, unless it has a value that we don't know.
    #[inline]
    fn translate(
        &mut self,
        own: &Dictionary,
        shared: &Shared,
        state: &mut StateVector,
    ) -> Option<()> {
        for &part in &shared.layout.common {
            state.parts[part] = self.own_id(own, part, state.parts[part])?;
        }
        for (node, local) in state.locals.iter_mut().enumerate() {
            let known = self.locals.get(node)?.all.get(local.index())?.1;
            let ours = known.or_else(|| self.find_local(own, shared, node, *local))?;
            *local = ours.local;
            state.parts[Part::FIXED + node] = ours.value;
        }
        Some(())
    }

    #[cold]
    fn find_local(
        &mut self,
        own: &Dictionary,
        shared: &Shared,
        node: usize,
        local: LocalId,
    ) -> Option<OwnLocal> {
        let ForeignLocals { words, all, .. } = &self.locals[node];
        let (len, words) = words[all[local.index()].0..].split_first()?;
        let (value, inbox) = words.get(..*len as usize)?.split_first()?;
        let mut inbox = Vec::from_iter(inbox.iter().map(|id| MsgId::from_word(*id)));
        let value = self.own_id(own, Part::FIXED + node, ValueId::from_word(*value))?;
        for id in &mut inbox {
            *id = self.own_id(own, shared.parts(), *id)?;
        }
        // Our ids have another order than those of the other process.
        if shared.order == Order::ById {
            inbox.sort_unstable();
        }
        let locals = self.locals[node].own.get_or_insert_with(|| shared.locals(node).clone());
        let ours = locals.intern(value, &inbox);
        Some(*self.locals[node].all[local.index()].1.insert(OwnLocal { local: ours, value }))
    }

    #[inline(always)]
    fn own_id<I: Id>(&mut self, own: &Dictionary, table: usize, id: I) -> Option<I> {
        let id = id.word() as usize;
        self.ids.get(table)?.get(id)?.or_else(|| self.find(own, table, id)).map(I::from_word)
    }

    #[cold]
    fn find(&mut self, own: &Dictionary, table: usize, id: usize) -> Option<u32> {
        self.ids[table][id] = own.ids[table].get(&self.digests[table][id]).copied();
        self.ids[table][id]
    }
}
