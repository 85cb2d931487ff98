//! A state as a vector of ids, and as a *packed state*: the string of bytes that is stored.
//!
//! A packed state has the id of each node's local state, and then that of the value of each common
//! part that can change. An id takes two bytes, or four if it is large. Shorter packed states are
//! filled up to 16 bytes, so most have just as many, and are copied and compared at once. Packed
//! states are prefix-free: none is the beginning of another.
//!
//! The bytes are read as *halves*: little-endian numbers of 16 bits. A half below `0xc000` is a
//! small id. Any other is `0xc000` plus the upper 14 bits of a large id, and the next half has its
//! lower 16 bits. An id has only one encoding, so equal states have equal bytes.

use crate::world::{Instance, Part};

use super::ids::{Id, LocalId, ValueId};

/// The order of the messages in an inbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// By id: equal messages have equal ids.
    ById,
    /// The order in which the world keeps them.
    AsInTheWorld,
}

/// A state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StateVector {
    /// The value of each part. That of a node is also in its local state.
    pub parts: Vec<ValueId>,
    /// The local state of each node.
    pub locals: Vec<LocalId>,
}

#[cfg(test)]
impl StateVector {
    /// The state with these ids.
    pub fn of_words(parts: &[u32], locals: &[u32]) -> StateVector {
        StateVector {
            parts: parts.iter().copied().map(Id::from_word).collect(),
            locals: locals.iter().copied().map(Id::from_word).collect(),
        }
    }
}

/// A sleep set: a set of actors (nodes and clients), with one bit each.
pub type SleepSet = u64;

/// The ids from here on take four bytes.
const LARGE: u32 = 0xc000;

/// No packed state can tell more ids of one kind apart.
pub const IDS_MAX: usize = 1 << 30;

/// The bytes of the shortest packed states.
pub const SHORT: usize = 16;

/// What the packed states of a world consist of.
#[derive(Clone, Debug)]
pub struct Layout {
    /// The common parts that can change. The values of the others have the id 0.
    pub common: Vec<usize>,
    pub nodes: usize,
}

impl Layout {
    pub fn of(instance: &Instance) -> Layout {
        let faults = &instance.settings().faults;
        let changes = |part: &Part| match part {
            Part::Partition => faults.partitions > 0,
            Part::Left => instance.has_faults(),
            Part::Now => instance.timed(),
            _ => true,
        };
        let common = Part::all(0).filter(changes).map(Part::index).collect();
        Layout { common, nodes: instance.nodes().into() }
    }

    /// The place of a common part among the ids of a packed state. That of a local state is its
    /// node.
    #[inline]
    pub fn slot(&self, part: usize) -> usize {
        self.nodes + self.common.iter().take_while(|other| **other < part).count()
    }

    /// A vector to read into.
    pub fn vector(&self) -> StateVector {
        StateVector {
            parts: vec![ValueId::FIRST; Part::FIXED + self.nodes],
            locals: vec![LocalId::default(); self.nodes],
        }
    }

    /// A scratch buffer that holds any packed state.
    pub fn scratch(&self) -> Vec<u8> {
        vec![0; SHORT.max(4 * (self.nodes + self.common.len()))]
    }

    /// Packs a state into the beginning of a [scratch buffer](Layout::scratch).
    #[inline]
    pub fn write<'a>(&self, state: &StateVector, scratch: &'a mut [u8]) -> &'a [u8] {
        debug_assert_eq!(state.locals.len(), self.nodes);
        // The padding is part of the packed state, so it must not keep bytes of an earlier one.
        scratch[..SHORT].fill(0);
        let (halves, mut place) = (scratch.as_chunks_mut().0, 0);
        let mut put = |id: u32| {
            debug_assert!((id as usize) < IDS_MAX, "a large id has 30 bits");
            if id >= LARGE {
                halves[place] = high_half(id).to_le_bytes();
                place += 1;
            }
            halves[place] = (id as u16).to_le_bytes();
            place += 1;
        };
        for local in state.locals.iter() {
            put(local.word());
        }
        for part in self.common.iter() {
            put(state.parts[*part].word());
        }
        &scratch[..SHORT.max(2 * place)]
    }

    /// Packs a state.
    #[cfg(test)]
    pub fn pack(&self, state: &StateVector) -> Vec<u8> {
        self.write(state, &mut self.scratch()).to_vec()
    }

    /// Reads the common parts and the local states of the first state in `packed_states`. Returns
    /// where that state ends.
    #[inline(always)]
    pub fn read(&self, packed_states: &[u8], state: &mut StateVector) -> usize {
        let short = packed_states.as_chunks().0.first_chunk::<{ SHORT / 2 }>();
        let ids = short.expect("a packed state is whole").map(u16::from_le_bytes);
        if !are_small(&ids) || self.nodes + self.common.len() > ids.len() {
            return self.read_long(packed_states, state);
        }
        // All ids are small, so each half is one id, and the rest is padding.
        let (locals, common) = ids.split_at(self.nodes);
        for (local, id) in state.locals.iter_mut().zip(locals) {
            *local = Id::from_word((*id).into());
        }
        for (part, id) in self.common.iter().zip(common) {
            state.parts[*part] = Id::from_word((*id).into());
        }
        SHORT
    }

    fn read_long(&self, packed_states: &[u8], state: &mut StateVector) -> usize {
        let mut halves =
            packed_states.as_chunks().0.iter().map(|it| u32::from(u16::from_le_bytes(*it)));
        let all = halves.len();
        let mut pull = || match halves.next().expect("a packed state is whole") {
            high @ LARGE.. => {
                (high - LARGE) << 16 | halves.next().expect("a packed state is whole")
            }
            id => id,
        };
        for local in state.locals.iter_mut() {
            *local = Id::from_word(pull());
        }
        for part in self.common.iter() {
            state.parts[*part] = Id::from_word(pull());
        }
        SHORT.max(2 * (all - halves.len()))
    }

    /// The packed states in a string of them.
    pub fn each<'a>(&self, mut packed_states: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
        let mut state = self.vector();
        std::iter::from_fn(move || {
            let end = (!packed_states.is_empty()).then(|| self.read(packed_states, &mut state))?;
            packed_states.split_off(..end)
        })
    }
}

#[inline]
fn high_half(id: u32) -> u16 {
    (LARGE + (id >> 16)) as u16
}

/// A packed state in which single ids can be replaced.
#[derive(Clone, Copy)]
pub struct Patch {
    halves: [[u8; 2]; Patch::HALVES],
    length: u32,
    /// The large ids, one bit each.
    large: u32,
}

impl Patch {
    const HALVES: usize = 16;

    /// A copy of a packed state, unless it is too long.
    #[inline(always)]
    pub fn of(packed: &[u8]) -> Option<Patch> {
        let mut halves = [[0; 2]; Patch::HALVES];
        match <&[u8; SHORT]>::try_from(packed) {
            Ok(short) => halves.as_flattened_mut()[..SHORT].copy_from_slice(short),
            Err(_) => halves.as_flattened_mut().get_mut(..packed.len())?.copy_from_slice(packed),
        }
        let ids = halves.map(u16::from_le_bytes);
        let large = if are_small(&ids) { 0 } else { large_among(ids) };
        Some(Patch { halves, length: packed.len() as u32, large })
    }

    /// Replaces the id in a [slot](Layout::slot). Returns whether the new one takes as many bytes.
    #[inline(always)]
    pub fn replace(&mut self, slot: usize, id: impl Id) -> bool {
        debug_assert!(2 * slot < self.length as usize, "the packed state has this slot");
        let id = id.word();
        if self.large != 0 {
            return self.replace_among_large(slot, id);
        }
        // The remainder changes no slot. It only spares the check of bounds.
        self.halves[slot % Patch::HALVES] = (id as u16).to_le_bytes();
        id < LARGE
    }

    #[inline(never)]
    fn replace_among_large(&mut self, slot: usize, id: u32) -> bool {
        let is_large = self.large >> slot & 1 == 1;
        // Each large id up to this slot, itself included, moves its low half by one place.
        let place = slot + (self.large << (31 - slot)).count_ones() as usize;
        // For a small id, the next line overwrites this one.
        self.halves[place - usize::from(is_large)] = high_half(id).to_le_bytes();
        self.halves[place] = (id as u16).to_le_bytes();
        is_large == (id >= LARGE)
    }

    #[inline(always)]
    pub fn packed(&self) -> &[u8] {
        &self.halves.as_flattened()[..self.length as usize]
    }
}

#[inline(always)]
fn are_small(halves: &[u16]) -> bool {
    halves.iter().fold(true, |all, half| all & (*half < LARGE as u16))
}

#[inline(never)]
fn large_among(halves: [u16; Patch::HALVES]) -> u32 {
    // The low half of a large id may look like a high one.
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
    hash_of_words(numbers.iter().copied())
}

/// A hash of some words that are not in one slice.
#[inline]
pub fn hash_of_words(words: impl Iterator<Item = u32>) -> u64 {
    let add = |hash: u64, it: u32| (hash.rotate_left(23) ^ u64::from(it)).wrapping_mul(KEYS[1]);
    mix(words.fold(KEYS[0], add), KEYS[2])
}

/// A hash of a packed state.
#[inline(always)]
pub fn hash_of(packed: &[u8]) -> u64 {
    let Ok(short) = <[u8; SHORT]>::try_from(packed) else { return hash_of_any(packed) };
    let short = u128::from_le_bytes(short);
    mix(mix(short as u64 ^ KEYS[0], (short >> 64) as u64 ^ KEYS[1]), KEYS[2])
}

fn hash_of_any(packed: &[u8]) -> u64 {
    let add = |hash: u64, pair: &[u8]| match (pair.first_chunk(), pair.last_chunk()) {
        (Some(one), Some(two)) => {
            mix(u64::from_le_bytes(*one) ^ hash, u64::from_le_bytes(*two) ^ KEYS[1])
        }
        _ => mix(pair.iter().fold(0, |word, it| word << 8 | u64::from(*it)) ^ hash, KEYS[1]),
    };
    // The last bytes overlap those before them: a padded copy would cost more than the hash.
    let pairs = packed[..packed.len().saturating_sub(1)].as_chunks::<16>().0;
    let hash = KEYS[0].wrapping_mul(packed.len() as u64 + 1);
    let hash = pairs.iter().fold(hash, |hash, pair| add(hash, pair));
    let hash = add(hash, &packed[packed.len().saturating_sub(16)..]);
    mix(hash, KEYS[2])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packed_states_are_read_back_and_are_prefix_free() {
        let layout = Layout { common: vec![3, 4], nodes: 2 };
        let numbers = [0, 1, 127, 128, LARGE - 1, LARGE, 1 << 16, IDS_MAX as u32 - 1];
        let mut packed_states = Vec::new();
        for (part, local) in numbers.iter().flat_map(|one| numbers.map(|other| (*one, other))) {
            let state = StateVector::of_words(&[0, 0, 0, part, 7, 0, 0], &[9, local]);
            let (packed, mut again) = (layout.pack(&state), layout.vector());
            assert_eq!(layout.read(&packed, &mut again), packed.len());
            assert_eq!(again, state);
            packed_states.push(packed);
        }
        assert!(layout.each(&packed_states.concat()).eq(&packed_states));
        packed_states.sort();
        for pair in packed_states.windows(2) {
            assert!(!pair[1].starts_with(&pair[0]), "{pair:?}");
        }
    }

    #[test]
    fn a_patch_is_the_changed_packed_state_or_says_that_it_is_not() {
        let (layout, mut fitting) = (Layout { common: vec![1, 3], nodes: 3 }, 0);
        // The low half of the last one looks like a high half.
        let ids = [0, LARGE - 1, LARGE, 0x1_ffff];
        let state = |n: usize| {
            let [a, b, c, d, e] = [0, 2, 4, 6, 8].map(|shift| ids[n >> shift & 3]);
            StateVector::of_words(&[0, d, 0, e, 0, 0, 0, 0], &[a, b, c])
        };
        for (n, slot) in (0..1 << 10).flat_map(|n| (0..5).map(move |slot| (n, slot))) {
            for (new, id) in ids.into_iter().enumerate() {
                let mut patch = Patch::of(&layout.pack(&state(n))).expect("it is short");
                let after = layout.pack(&state(n & !(3 << (2 * slot)) | new << (2 * slot)));
                let fits = patch.replace(slot, id);
                assert_eq!(fits, (new < 2) == (n >> (2 * slot) & 3 < 2));
                assert!(!fits || patch.packed() == after, "{n} with {id} in {slot}");
                fitting += usize::from(fits);
            }
        }
        assert_eq!((fitting, [1, 3].map(|part| layout.slot(part))), (10_240, [3, 4]));
        assert!(Patch::of(&[0; 2 * Patch::HALVES + 2]).is_none());
    }
}
