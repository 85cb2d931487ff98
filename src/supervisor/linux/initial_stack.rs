//! The table that Linux puts on the stack of a new program.
//!
//! It has the number of arguments, the pointers to the arguments and a null, the pointers to the
//! environment and a null, and then the auxiliary vector: pairs of a key and a value.

use nix::{Result, libc};

use super::sys::PAGE;
use super::tracee::Tracee;

/// The keys of the auxiliary vector whose values are addresses.
const ADDRESS_KEYS: [u64; 8] = [
    libc::AT_PHDR,
    libc::AT_BASE,
    libc::AT_ENTRY,
    libc::AT_PLATFORM,
    libc::AT_BASE_PLATFORM,
    libc::AT_RANDOM,
    libc::AT_EXECFN,
    libc::AT_SYSINFO_EHDR,
];

/// A copy of the table at the stack pointer of a process that has not yet run.
pub(super) struct InitialStack {
    /// The address of the table.
    pub address: u64,
    /// The number of arguments, and the two arrays of pointers with their nulls.
    pointers: Vec<u64>,
    /// The auxiliary vector, with its last pair, whose key is `AT_NULL`.
    pub vector: Vec<[u64; 2]>,
}

impl InitialStack {
    pub fn read(tracee: Tracee, address: u64) -> Result<InitialStack> {
        let mut words = Vec::<u64>::new();
        loop {
            // No piece crosses the end of a page, after which the stack may end.
            let next = address + size_of_val(&words[..]) as u64;
            words.extend(tracee.read_values::<u64>(next, (PAGE - next as usize % PAGE) / 8)?);
            let mut nulls = (1..words.len()).filter(|index| words[*index] == 0);
            let Some(last_null) = nulls.nth(1) else { continue };
            let (pointers, rest) = words.split_at(last_null + 1);
            let pairs = rest.as_chunks().0;
            if let Some(last) = pairs.iter().position(|[key, _]| *key == libc::AT_NULL) {
                let (pointers, vector) = (pointers.to_vec(), pairs[..=last].to_vec());
                return Ok(InitialStack { address, pointers, vector });
            }
        }
    }

    pub fn write(&self, tracee: Tracee) -> Result<()> {
        tracee.write_value(self.address, &[&self.pointers, self.vector.as_flattened()].concat()[..])
    }

    pub fn address_of_vector(&self) -> u64 {
        self.address + size_of_val(&self.pointers[..]) as u64
    }

    /// The value for `key` in the auxiliary vector, or 0 if it has none.
    pub fn get(&self, key: u64) -> u64 {
        self.vector.iter().find(|pair| pair[0] == key).map_or(0, |pair| pair[1])
    }

    /// Replaces the value for `key` in the auxiliary vector, if it has one.
    pub fn set(&mut self, key: u64, value: u64) {
        self.vector.iter_mut().filter(|pair| pair[0] == key).for_each(|pair| pair[1] = value);
    }

    /// Replaces the table's own address and each address in it by the result of `moved`.
    pub fn relocate(&mut self, moved: impl Fn(u64) -> u64) {
        let pairs = self.vector.iter_mut().filter(|[key, _]| ADDRESS_KEYS.contains(key));
        let values = pairs.map(|[_, value]| value);
        for address in values.chain(&mut self.pointers[1..]).chain([&mut self.address]) {
            *address = moved(*address);
        }
    }
}
