//! What the numbers of another process mean here.
//!
//! A process tells the digest of each value that it has given a number. The receiver has the same
//! value once it has taken the same steps, and finds it by that digest. So a handler that is not
//! pure, or a `Hash` that differs from process to process, leaves a digest that nobody knows.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;

use crate::check::shared::Shared;
use crate::check::vector::{Order, StateVector};
use crate::world::{Content, Digest, Words, digest_of};

/// The digests of values by their numbers: a table for each part, and the last for messages.
pub type Digests = Vec<Vec<u64>>;

const UNKNOWN: &str = "a handler is not pure, or a `Hash` differs between processes: a step had \
                       another outcome in another process";

const AMBIGUOUS: &str = "two different values have the same digest: processes tell values by their \
                         `Hash`, which has to read all that `Eq` compares";

/// The values of this process.
pub struct Dictionary {
    pub digests: Digests,
    /// The parts that decide who owns a state.
    pub deciding: Vec<usize>,
    names: Vec<HashMap<u64, u32, BuildHasherDefault<Digest>>>,
    /// Why names can't be translated, if that has shown.
    pub doubt: Option<&'static str>,
}

/// The numbers of one other process.
#[derive(Clone, Default)]
pub struct Foreign {
    digests: Digests,
    names: Vec<Vec<Option<u32>>>,
}

pub fn digest(shared: &Shared, content: &Content) -> u64 {
    content.identity(&*shared.instance.machine)
}

/// The process that owns a state whose parts have this sum of digests.
#[inline]
pub fn owner(sum: u64, processes: usize) -> usize {
    let mixed = (sum ^ sum >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    ((u128::from(mixed) * processes as u128) >> 64) as usize
}

/// What a part adds to that sum. Equal contents of two nodes don't cancel out or change places.
#[inline]
pub fn share(part: usize, digest: u64) -> u64 {
    digest.rotate_left(7 * part as u32)
}

impl Dictionary {
    pub fn new(shared: &Shared, deciding: Vec<usize>) -> Dictionary {
        let tables = shared.parts() + 1;
        Dictionary {
            digests: vec![Vec::new(); tables],
            names: vec![HashMap::default(); tables],
            deciding,
            doubt: None,
        }
    }

    /// Adds the values that have got a number since.
    pub fn update(&mut self, shared: &Shared) {
        let (interner, machine) = (shared.interner(), &shared.instance.machine);
        for (table, (digests, names)) in self.digests.iter_mut().zip(&mut self.names).enumerate() {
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
            for (name, digest) in (0..).zip(&*digests).skip(known) {
                if names.insert(*digest, name).is_some() {
                    self.doubt = Some(AMBIGUOUS);
                }
            }
        }
    }

    /// The digests after the first so many of each table, which then count as told.
    pub fn news(&self, told: &mut Vec<usize>) -> Digests {
        told.resize(self.digests.len(), 0);
        let after = |(all, told): (&Vec<u64>, &mut usize)| {
            all[std::mem::replace(told, all.len())..].to_vec()
        };
        self.digests.iter().zip(told).map(after).collect()
    }

    pub fn owner(&self, state: &StateVector, processes: usize) -> usize {
        let digest = |part: usize| self.digests[part][state.parts[part] as usize];
        let shares = self.deciding.iter().map(|part| share(*part, digest(*part)));
        owner(shares.fold(0, u64::wrapping_add), processes)
    }

    /// Calls `each` with the states of another process, as they are here, and with their records.
    pub fn translate(
        &mut self,
        shared: &Shared,
        (from, mut records): (&mut Foreign, &[u8]),
        mut each: impl FnMut(&Dictionary, &StateVector, &[u8]),
    ) {
        let (mut state, mut record) = (StateVector::default(), Vec::new());
        while !records.is_empty() && self.doubt.is_none() {
            records = &records[state.read(shared.parts(), shared.order, records)..];
            let flights = state.flights.iter_mut().map(|name| (shared.parts(), name));
            for (table, name) in state.parts.iter_mut().enumerate().chain(flights) {
                let Some(own) = from.name(self, table, *name as usize) else {
                    self.doubt = Some(UNKNOWN);
                    return;
                };
                *name = own;
            }
            if shared.order == Order::ByName {
                state.flights.sort_unstable();
            }
            state.write(shared.order, &mut record);
            each(self, &state, &record);
        }
    }
}

impl Foreign {
    pub fn learn(&mut self, news: &Digests) {
        self.digests.resize(news.len(), Vec::new());
        self.names.resize(news.len(), Vec::new());
        for ((digests, names), news) in self.digests.iter_mut().zip(&mut self.names).zip(news) {
            digests.extend(news);
            names.resize(digests.len(), None);
        }
    }

    #[inline(always)]
    fn name(&mut self, own: &Dictionary, table: usize, name: usize) -> Option<u32> {
        self.names.get(table)?.get(name)?.or_else(|| self.find(own, table, name))
    }

    #[cold]
    fn find(&mut self, own: &Dictionary, table: usize, name: usize) -> Option<u32> {
        self.names[table][name] = own.names[table].get(&self.digests[table][name]).copied();
        self.names[table][name]
    }
}
