//! What the numbers of another process mean here.
//!
//! A process tells the digest of each value that it has given a number. The receiver has the same
//! value once it has taken the same steps, and finds it by that digest. So a handler that is not
//! pure, or a `Hash` that differs from process to process, leaves a digest that nobody knows. A
//! site is told by the numbers of its contents and its messages.

use std::collections::HashMap;
use std::hash::BuildHasherDefault;

use serde::{Deserialize, Serialize};

use crate::check::state::locals::Sites;
use crate::check::state::shared::Shared;
use crate::check::state::vector::{Order, StateVector};
use crate::world::{Content, Digest, Part, Words, digest_of};

/// The digests of values by their numbers: a table for each part, and the last for messages.
type Digests = Vec<Vec<u64>>;

/// What a process has named since it last told of it.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct News {
    digests: Digests,
    /// For each node its sites, each after the number of its words.
    sites: Vec<Vec<u32>>,
}

const UNKNOWN: &str = "a handler is not pure, or a `Hash` differs between processes: a step had a \
                       different outcome in another process";

const AMBIGUOUS: &str = "two different values have the same digest: processes identify values by \
                         their `Hash`, which must cover everything that `Eq` compares";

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
    /// For each node its sites, and for each of them our names of it and of its contents.
    sites: Vec<(Sites, Vec<Option<[u32; 2]>>)>,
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

    /// What comes after the first so many of each table, which then counts as told.
    pub fn news(&self, shared: &Shared, told: &mut Vec<usize>) -> News {
        told.resize(self.digests.len() + shared.form.nodes, 0);
        let (values, sites) = told.split_at_mut(self.digests.len());
        let digests = |(all, told): (&Vec<u64>, &mut usize)| {
            all[std::mem::replace(told, all.len())..].to_vec()
        };
        let sites = sites.iter_mut().enumerate().map(|(node, told)| {
            let (all, mut words) = (&shared.sites(node).sites, Vec::new());
            for name in std::mem::replace(told, all.count())..all.count() {
                words.push(all.words(name).len() as u32);
                words.extend(all.words(name));
            }
            words
        });
        News {
            digests: self.digests.iter().zip(values).map(digests).collect(),
            sites: sites.collect(),
        }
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
        let (form, mut state, mut room) = (&shared.form, shared.form.vector(), shared.form.room());
        while !records.is_empty() && self.doubt.is_none() {
            records = &records[form.read(records, &mut state)..];
            match from.translate(self, shared, &mut state) {
                Some(()) => each(self, &state, form.write(&state, &mut room)),
                None => self.doubt = Some(UNKNOWN),
            }
        }
    }
}

impl Foreign {
    pub fn learn(&mut self, news: &News) {
        self.digests.resize(news.digests.len(), Vec::new());
        self.names.resize(news.digests.len(), Vec::new());
        let tables = self.digests.iter_mut().zip(&mut self.names);
        for ((digests, names), news) in tables.zip(&news.digests) {
            digests.extend(news);
            names.resize(digests.len(), None);
        }
        self.sites.resize(news.sites.len(), Default::default());
        for ((sites, names), words) in self.sites.iter_mut().zip(&news.sites) {
            let mut rest = &words[..];
            while let Some(site) =
                rest.split_off_first().and_then(|n| rest.split_off(..*n as usize))
            {
                sites.push(site);
            }
            names.resize(sites.count(), None);
        }
    }

    /// Gives a state our names, unless it has a value that we don't know.
    #[inline]
    fn translate(
        &mut self,
        own: &Dictionary,
        shared: &Shared,
        state: &mut StateVector,
    ) -> Option<()> {
        for &part in &shared.form.common {
            state.parts[part] = self.name(own, part, state.parts[part] as usize)?;
        }
        for (node, site) in state.sites.iter_mut().enumerate() {
            let known = *self.sites.get(node)?.1.get(*site as usize)?;
            [*site, state.parts[Part::FIXED + node]] =
                known.or_else(|| self.find_site(own, shared, node, *site))?;
        }
        Some(())
    }

    #[cold]
    fn find_site(
        &mut self,
        own: &Dictionary,
        shared: &Shared,
        node: usize,
        site: u32,
    ) -> Option<[u32; 2]> {
        let mut words = self.sites[node].0.words(site as usize).to_vec();
        for (n, word) in words.iter_mut().enumerate() {
            let table = if n == 0 { Part::FIXED + node } else { shared.parts() };
            *word = self.name(own, table, *word as usize)?;
        }
        if shared.order == Order::ByName {
            words[1..].sort_unstable();
        }
        let names = [shared.sites(node).name(&words), words[0]];
        Some(*self.sites[node].1[site as usize].insert(names))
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
