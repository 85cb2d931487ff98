//! The software breakpoints of one process. Each method takes any of its threads.

use std::collections::BTreeMap;

use iced_x86::{Decoder, DecoderOptions};
use nix::Result;

use super::displaced;
use super::instruction::{Instruction, LENGTH_MAX};
use super::tracee::Tracee;

const INT3: u8 = 0xcc;
const LOCK_PREFIX: u8 = 0xf0;
const SYSCALL: [u8; 2] = [0x0f, 0x05];

/// The software breakpoints of one process.
#[derive(Default)]
pub(super) struct Breakpoints {
    /// For each address, the byte that `int3` replaces.
    replaced: BTreeMap<u64, u8>,
    /// The results of `copy` so far.
    copies: BTreeMap<u64, Option<Vec<u8>>>,
}

impl Breakpoints {
    pub fn contains(&self, address: u64) -> bool {
        self.replaced.contains_key(&address)
    }

    /// Reads `length` bytes at `address`, as they are without breakpoints.
    pub fn read(&self, tracee: Tracee, address: u64, length: usize) -> Result<Vec<u8>> {
        let mut bytes = tracee.read(address, length)?;
        for (at, byte) in self.replaced.range(address..address + length as u64) {
            bytes[(at - address) as usize] = *byte;
        }
        Ok(bytes)
    }

    /// The eight bytes at `address`, by which the instruction is recognised in another process.
    pub fn code(&self, tracee: Tracee, address: u64) -> Option<u64> {
        Some(u64::from_le_bytes(self.read(tracee, address, 8).ok()?.as_chunks().0[0]))
    }

    pub fn instruction(&self, tracee: Tracee, address: u64) -> Option<Instruction> {
        Some(Instruction::decode(address, &self.read(tracee, address, LENGTH_MAX).ok()?))
    }

    /// The [code](Self::code) at `address`, if the instruction there can have a breakpoint.
    pub fn breakable_code(&self, tracee: Tracee, address: u64) -> Option<u64> {
        let bytes = self.read(tracee, address.checked_sub(1)?, 9).ok()?;
        // glibc jumps over this prefix while there is one thread. With it, `int3` is illegal.
        let decoded =
            || Decoder::new(64, &[&bytes[..], &[0; 8]].concat(), DecoderOptions::NONE).decode();
        let may_be_locked =
            bytes[0] == LOCK_PREFIX && bytes[1] != LOCK_PREFIX && !decoded().is_invalid();
        (!may_be_locked).then(|| u64::from_le_bytes(bytes[1..].as_chunks().0[0]))
    }

    /// Whether the byte before `address` has the value of the prefix `lock`.
    pub fn follows_lock_byte(&self, tracee: Tracee, address: u64) -> bool {
        self.read(tracee, address.wrapping_sub(1), 1) == Ok(vec![LOCK_PREFIX])
    }

    /// Sets a breakpoint at `address`, unless the eight bytes there differ from `code`.
    pub fn insert(&mut self, tracee: Tracee, address: u64, code: u64) {
        if !self.contains(address)
            && self.breakable_code(tracee, address) == Some(code)
            && tracee.write_code(address, &[INT3]).is_ok()
        {
            self.replaced.insert(address, code.to_le_bytes()[0]);
        }
    }

    pub fn remove(&mut self, tracee: Tracee, address: u64) {
        self.copies.remove(&address);
        // A library may have been unloaded since.
        if let Some(byte) = self.replaced.remove(&address)
            && tracee.read(address, 1).is_ok_and(|present| present == [INT3])
        {
            let _ = tracee.write_code(address, &[byte]);
        }
    }

    pub fn clear(&mut self, tracee: Tracee) {
        while let Some((&address, _)) = self.replaced.first_key_value() {
            self.remove(tracee, address);
        }
    }

    /// The [copy](displaced::copy_of) with which a thread can pass the breakpoint at `address`.
    pub fn copy(&mut self, tracee: Tracee, address: u64) -> Option<&[u8]> {
        if !self.copies.contains_key(&address) {
            let code = self.read(tracee, address, LENGTH_MAX).ok()?;
            self.copies.insert(address, displaced::copy_of(address, &code));
        }
        self.copies[&address].as_deref()
    }

    /// Executes the instruction at `address`, and keeps its breakpoint if it has one.
    ///
    /// Returns the wait status if the thread stops for another reason.
    pub fn step(&self, tracee: Tracee, address: u64) -> Result<Option<i32>> {
        let Some(byte) = self.replaced.get(&address) else { return tracee.step() };
        tracee.write_code(address, &[*byte])?;
        let other_stop = tracee.step()?;
        // It fails if the process has ended.
        let _ = tracee.write_code(address, &[INT3]);
        Ok(other_stop)
    }
}

/// Calls `execute` without a breakpoint at the `syscall` instruction that ends at `end`. A
/// breakpoint may have been set there while the thread was waiting in that call.
pub(super) fn suspended_at_call<T>(
    tracee: Tracee,
    end: u64,
    execute: impl FnOnce() -> Result<T>,
) -> Result<T> {
    let address = end - SYSCALL.len() as u64;
    if tracee.read(address, 1)? != [INT3] {
        return execute();
    }
    tracee.write_code(address, &SYSCALL[..1])?;
    let result = execute()?;
    tracee.write_code(address, &[INT3]).map(|()| result)
}
