//! A state as a vector of numbers, and its record: the string of bytes that is stored.
//!
//! The record has the name of each node's site, and then that of the contents of each common part
//! that can change. A name takes two bytes, or four if it is large. Shorter records are filled up
//! to 16 bytes, so most have just as many, and are copied and compared at once. Records are
//! prefix-free: none is the beginning of another.

use crate::world::{Faults, Instance, Part};

/// The order of the messages in an inbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// By number: equal messages have equal numbers.
    ByName,
    /// The order in which the world keeps them.
    AsInTheWorld,
}

/// A state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StateVector {
    /// The contents of each part. Those of a node are also in its site.
    pub parts: Vec<u32>,
    /// The site of each node.
    pub sites: Vec<u32>,
}

/// A sleep set: a set of actors (nodes and clients), with one bit each.
pub type SleepSet = u64;

/// The names from here on take four bytes.
const LARGE: u32 = 0xc000;

/// No record can tell more names of one kind apart.
pub const NAMES_MAX: usize = 1 << 30;

/// The bytes of the shortest records.
pub const SHORT: usize = 16;

/// What the records of a world consist of.
#[derive(Clone, Debug)]
pub struct Form {
    /// The common parts that can change. The contents of the others have the name 0.
    pub common: Vec<usize>,
    pub nodes: usize,
}

impl Form {
    pub fn of(instance: &Instance) -> Form {
        let faults = &instance.params.faults;
        let changes = |part: &Part| match part {
            Part::Partition => faults.partitions > 0,
            Part::Left => *faults != Faults::default(),
            Part::Now => instance.timed(),
            _ => true,
        };
        let common = Part::all(0).filter(changes).map(Part::index).collect();
        Form { common, nodes: instance.nodes().into() }
    }

    /// The place of a common part among the names of a record. That of a site is its node.
    #[inline]
    pub fn slot(&self, part: usize) -> usize {
        self.nodes + self.common.iter().take_while(|other| **other < part).count()
    }

    /// A vector to read into.
    pub fn vector(&self) -> StateVector {
        StateVector { parts: vec![0; Part::FIXED + self.nodes], sites: vec![0; self.nodes] }
    }

    /// Room for any record.
    pub fn room(&self) -> Vec<u8> {
        vec![0; SHORT.max(4 * (self.nodes + self.common.len()))]
    }

    /// Writes the record of a state at the beginning of its [room](Form::room).
    #[inline]
    pub fn write<'a>(&self, state: &StateVector, room: &'a mut [u8]) -> &'a [u8] {
        room[..SHORT].fill(0);
        let (halves, mut place) = (room.as_chunks_mut().0, 0);
        let mut put = |name: u32| {
            if name >= LARGE {
                halves[place] = high_half(name).to_le_bytes();
                place += 1;
            }
            halves[place] = (name as u16).to_le_bytes();
            place += 1;
        };
        state.sites.iter().for_each(|site| put(*site));
        self.common.iter().for_each(|part| put(state.parts[*part]));
        &room[..SHORT.max(2 * place)]
    }

    /// The record of a state.
    #[cfg(test)]
    pub fn record(&self, state: &StateVector) -> Vec<u8> {
        self.write(state, &mut self.room()).to_vec()
    }

    /// Reads the common parts and the sites of the first state in `records`. Returns where its
    /// record ends.
    #[inline(always)]
    pub fn read(&self, records: &[u8], state: &mut StateVector) -> usize {
        let short = records.as_chunks().0.first_chunk::<{ SHORT / 2 }>();
        let names = short.expect("a record is whole").map(u16::from_le_bytes);
        if !are_small(&names) || self.nodes + self.common.len() > names.len() {
            return self.read_long(records, state);
        }
        let (sites, common) = names.split_at(self.nodes);
        state.sites.iter_mut().zip(sites).for_each(|(site, name)| *site = (*name).into());
        self.common.iter().zip(common).for_each(|(part, name)| state.parts[*part] = (*name).into());
        SHORT
    }

    fn read_long(&self, records: &[u8], state: &mut StateVector) -> usize {
        let mut halves = records.as_chunks().0.iter().map(|it| u32::from(u16::from_le_bytes(*it)));
        let all = halves.len();
        let mut pull = || match halves.next().expect("a record is whole") {
            high @ LARGE.. => (high - LARGE) << 16 | halves.next().expect("a record is whole"),
            name => name,
        };
        state.sites.iter_mut().for_each(|site| *site = pull());
        self.common.iter().for_each(|part| state.parts[*part] = pull());
        SHORT.max(2 * (all - halves.len()))
    }

    /// The records in a string of them.
    pub fn each<'a>(&self, mut records: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
        let mut state = self.vector();
        std::iter::from_fn(move || {
            let end = (!records.is_empty()).then(|| self.read(records, &mut state))?;
            records.split_off(..end)
        })
    }
}

#[inline]
fn high_half(name: u32) -> u16 {
    (LARGE + (name >> 16)) as u16
}

/// A record in which single names can be replaced.
#[derive(Clone, Copy)]
pub struct Draft {
    halves: [[u8; 2]; Draft::HALVES],
    length: u32,
    /// The large names, one bit each.
    large: u32,
}

impl Draft {
    const HALVES: usize = 16;

    /// A copy of a record, unless it is too long.
    #[inline(always)]
    pub fn of(record: &[u8]) -> Option<Draft> {
        let mut halves = [[0; 2]; Draft::HALVES];
        match <&[u8; SHORT]>::try_from(record) {
            Ok(short) => halves.as_flattened_mut()[..SHORT].copy_from_slice(short),
            Err(_) => halves.as_flattened_mut().get_mut(..record.len())?.copy_from_slice(record),
        }
        let names = halves.map(u16::from_le_bytes);
        let large = if are_small(&names) { 0 } else { large_among(names) };
        Some(Draft { halves, length: record.len() as u32, large })
    }

    /// Replaces the name in a [slot](Form::slot). Returns whether the new one takes as many bytes.
    #[inline(always)]
    pub fn replace(&mut self, slot: usize, name: u32) -> bool {
        if self.large != 0 {
            return self.replace_among_large(slot, name);
        }
        self.halves[slot % Draft::HALVES] = (name as u16).to_le_bytes();
        name < LARGE
    }

    #[inline(never)]
    fn replace_among_large(&mut self, slot: usize, name: u32) -> bool {
        let is_large = self.large >> slot & 1 == 1;
        let place = slot + (self.large << (31 - slot)).count_ones() as usize;
        self.halves[place - usize::from(is_large)] = high_half(name).to_le_bytes();
        self.halves[place] = (name as u16).to_le_bytes();
        is_large == (name >= LARGE)
    }

    #[inline(always)]
    pub fn record(&self) -> &[u8] {
        &self.halves.as_flattened()[..self.length as usize]
    }
}

#[inline(always)]
fn are_small(halves: &[u16]) -> bool {
    halves.iter().fold(true, |all, half| all & (*half < LARGE as u16))
}

#[inline(never)]
fn large_among(halves: [u16; Draft::HALVES]) -> u32 {
    // The low half of a large name may look like a high one.
    let (mut large, mut slot, mut is_low) = (0, 0, false);
    for half in halves {
        is_low = !is_low & (half >= LARGE as u16);
        large |= u32::from(is_low) << slot;
        slot += u32::from(!is_low);
    }
    large
}

const KEYS: [u64; 3] = [0x9e37_79b9_7f4a_7c15, 0xd1b5_4a32_d192_ed03, 0x8cb9_2ba7_2f3d_8dd7];

#[inline]
fn mix(a: u64, b: u64) -> u64 {
    let product = u128::from(a) * u128::from(b);
    (product >> 64) as u64 ^ product as u64
}

/// A hash of some numbers.
#[inline]
pub fn hash_of_numbers(numbers: &[u32]) -> u64 {
    let add = |hash: u64, it: &u32| (hash.rotate_left(23) ^ u64::from(*it)).wrapping_mul(KEYS[1]);
    mix(numbers.iter().fold(KEYS[0], add), KEYS[2])
}

/// A hash of a record.
#[inline(always)]
pub fn hash_of(record: &[u8]) -> u64 {
    let Ok(short) = <[u8; SHORT]>::try_from(record) else { return hash_of_any(record) };
    let short = u128::from_le_bytes(short);
    mix(mix(short as u64 ^ KEYS[0], (short >> 64) as u64 ^ KEYS[1]), KEYS[2])
}

fn hash_of_any(record: &[u8]) -> u64 {
    let add = |hash: u64, pair: &[u8]| match (pair.first_chunk(), pair.last_chunk()) {
        (Some(one), Some(two)) => {
            mix(u64::from_le_bytes(*one) ^ hash, u64::from_le_bytes(*two) ^ KEYS[1])
        }
        _ => mix(pair.iter().fold(0, |word, it| word << 8 | u64::from(*it)) ^ hash, KEYS[1]),
    };
    // The last bytes overlap those before them: a padded copy would cost more than the hash.
    let pairs = record[..record.len().saturating_sub(1)].as_chunks::<16>().0;
    let hash = KEYS[0].wrapping_mul(record.len() as u64 + 1);
    let hash = pairs.iter().fold(hash, |hash, pair| add(hash, pair));
    let hash = add(hash, &record[record.len().saturating_sub(16)..]);
    mix(hash, KEYS[2])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_read_back_and_are_prefix_free() {
        let form = Form { common: vec![3, 4], nodes: 2 };
        let numbers = [0, 1, 127, 128, LARGE - 1, LARGE, 1 << 16, NAMES_MAX as u32 - 1];
        let mut records = Vec::new();
        for (part, site) in numbers.iter().flat_map(|one| numbers.map(|other| (*one, other))) {
            let state = StateVector { parts: vec![0, 0, 0, part, 7, 0, 0], sites: vec![9, site] };
            let (record, mut again) = (form.record(&state), form.vector());
            assert_eq!(form.read(&record, &mut again), record.len());
            assert_eq!(again, state);
            records.push(record);
        }
        assert!(form.each(&records.concat()).eq(&records));
        records.sort();
        for pair in records.windows(2) {
            assert!(!pair[1].starts_with(&pair[0]), "{pair:?}");
        }
    }

    #[test]
    fn a_draft_is_the_record_of_the_changed_state_or_says_that_it_is_not() {
        let (form, mut fitting) = (Form { common: vec![1, 3], nodes: 3 }, 0);
        // The low half of the last one looks like a high half.
        let names = [0, LARGE - 1, LARGE, 0x1_ffff];
        let state = |n: usize| {
            let [a, b, c, d, e] = [0, 2, 4, 6, 8].map(|shift| names[n >> shift & 3]);
            StateVector { parts: vec![0, d, 0, e, 0, 0, 0, 0], sites: vec![a, b, c] }
        };
        for (n, slot) in (0..1 << 10).flat_map(|n| (0..5).map(move |slot| (n, slot))) {
            for (new, name) in names.into_iter().enumerate() {
                let mut draft = Draft::of(&form.record(&state(n))).expect("it is short");
                let after = form.record(&state(n & !(3 << (2 * slot)) | new << (2 * slot)));
                let fits = draft.replace(slot, name);
                assert_eq!(fits, (new < 2) == (n >> (2 * slot) & 3 < 2));
                assert!(!fits || draft.record() == after, "{n} with {name} in {slot}");
                fitting += usize::from(fits);
            }
        }
        assert_eq!((fitting, [1, 3].map(|part| form.slot(part))), (10_240, [3, 4]));
        assert!(Draft::of(&[0; 2 * Draft::HALVES + 2]).is_none());
    }
}
