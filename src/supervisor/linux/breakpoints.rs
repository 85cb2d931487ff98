//! The software breakpoints of one process. Each method takes any of its threads.

use std::collections::BTreeMap;

use nix::Result;

use super::arch::{self, BREAKPOINT, Instruction, LENGTH_MAX, SYSTEM_CALL};
use super::tracee::Tracee;

/// The bytes of code that a breakpoint replaces.
type Replaced = [u8; BREAKPOINT.len()];

/// The software breakpoints of one process.
#[derive(Default)]
pub(super) struct Breakpoints {
    /// For each address, the code without its breakpoint.
    replaced: BTreeMap<u64, Replaced>,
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
        let first = address.saturating_sub(BREAKPOINT.len() as u64 - 1);
        for (start, replaced) in self.replaced.range(first..address + length as u64) {
            for (at, byte) in (*start..).zip(replaced) {
                if let Some(shown) = bytes.get_mut(at.wrapping_sub(address) as usize) {
                    *shown = *byte;
                }
            }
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
        arch::is_breakable(address, &bytes).then(|| u64::from_le_bytes(bytes[1..].as_chunks().0[0]))
    }

    /// Whether the byte before `address` has the value of a prefix for atomic instructions.
    pub fn follows_lock_byte(&self, tracee: Tracee, address: u64) -> bool {
        self.read(tracee, address.wrapping_sub(1), 1).is_ok_and(|it| arch::is_lock_prefix(it[0]))
    }

    /// Sets a breakpoint at `address`, unless the eight bytes there differ from `code`.
    pub fn insert(&mut self, tracee: Tracee, address: u64, code: u64) {
        if !self.contains(address)
            && self.breakable_code(tracee, address) == Some(code)
            && tracee.write_code(address, &BREAKPOINT).is_ok()
        {
            self.replaced.insert(address, code.to_le_bytes().as_chunks().0[0]);
        }
    }

    pub fn remove(&mut self, tracee: Tracee, address: u64) {
        self.copies.remove(&address);
        // A library may have been unloaded since.
        if let Some(replaced) = self.replaced.remove(&address)
            && tracee.read_value(address) == Ok(BREAKPOINT)
        {
            let _ = tracee.write_code(address, &replaced);
        }
    }

    pub fn clear(&mut self, tracee: Tracee) {
        while let Some((&address, _)) = self.replaced.first_key_value() {
            self.remove(tracee, address);
        }
    }

    /// The [copy](arch::displaced_copy) with which a thread can pass the breakpoint at `address`.
    pub fn copy(&mut self, tracee: Tracee, address: u64) -> Option<&[u8]> {
        if !self.copies.contains_key(&address) {
            let code = self.read(tracee, address, LENGTH_MAX).ok()?;
            self.copies.insert(address, arch::displaced_copy(address, &code));
        }
        self.copies[&address].as_deref()
    }

    /// Executes the instruction at `address`, and keeps its breakpoint if it has one.
    ///
    /// Returns the wait status if the thread stops for another reason.
    pub fn step(&self, tracee: Tracee, address: u64) -> Result<Option<i32>> {
        let Some(replaced) = self.replaced.get(&address) else {
            return arch::step(tracee, address);
        };
        tracee.write_code(address, replaced)?;
        let other_stop = arch::step(tracee, address)?;
        // It fails if the process has ended.
        let _ = tracee.write_code(address, &BREAKPOINT);
        Ok(other_stop)
    }
}

/// Calls `execute` without a breakpoint at the system call that ends at `end`. A breakpoint
/// may have been set there while the thread was waiting in that call.
pub(super) fn suspended_at_call<T>(
    tracee: Tracee,
    end: u64,
    execute: impl FnOnce() -> Result<T>,
) -> Result<T> {
    let address = end - SYSTEM_CALL.len() as u64;
    if tracee.read_value::<Replaced>(address)? != BREAKPOINT {
        return execute();
    }
    tracee.write_code(address, &SYSTEM_CALL[..BREAKPOINT.len()])?;
    let result = execute()?;
    tracee.write_code(address, &BREAKPOINT).map(|()| result)
}
