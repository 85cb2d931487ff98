//! A copy of all that the unwinding of a stopped thread needs.

use crate::linux::arch::Registers;
use crate::linux::arch::frames::RED_ZONE;
use crate::linux::mappings::{Region, regions};
use crate::linux::tracee::Tracee;

/// The most bytes of a stack that are copied. The frames beyond them are lost.
const BYTES_MAX: u64 = 512 << 10;

/// The registers, the stack memory and the mapped code of a thread at one moment.
pub struct Snapshot {
    pub thread: u32,
    pub name: String,
    /// The thread's registers; `None` if the thread has been killed.
    pub(super) registers: Option<Registers>,
    /// The address of `memory`.
    start: u64,
    memory: Vec<u8>,
    /// The executable mappings of the thread's process.
    code: Vec<Region>,
    /// The address of the supervisor's vDSO.
    vdso: u64,
}

impl Snapshot {
    /// Copies the state of `tracee`, which has the number `thread`. This changes nothing in it.
    pub(in crate::linux) fn take(tracee: Tracee, thread: u32, vdso: u64) -> Self {
        let name = String::from_utf8_lossy(&tracee.read_proc("comm")).trim_end().to_owned();
        let (registers, mut regions) = (Registers::of(tracee).ok(), regions(tracee));
        let pointer = registers.map_or(0, |registers| registers.sp());
        let stack = regions.iter().map(|it| it.addresses.clone()).find(|it| it.contains(&pointer));
        let stack = stack.unwrap_or(pointer..pointer);
        // The rules of an epilogue still refer to the bytes below the stack pointer.
        let start = stack.start.max(pointer.saturating_sub(RED_ZONE));
        let length = (stack.end - start).min(BYTES_MAX);
        let memory = tracee.read(start, length as usize).unwrap_or_default();
        regions.retain(|region| region.access.contains('x'));
        Self { thread, name, registers, start, memory, code: regions, vdso }
    }

    /// The eight bytes of the stack at `address`.
    pub(super) fn word(&self, address: u64) -> Option<u64> {
        let rest = self.memory.get(address.checked_sub(self.start)? as usize..)?;
        rest.first_chunk().copied().map(u64::from_le_bytes)
    }

    fn code_at(&self, address: u64) -> Option<&Region> {
        self.code.iter().find(|region| region.addresses.contains(&address))
    }

    pub(super) fn is_code(&self, address: u64) -> bool {
        self.code_at(address).is_some()
    }

    pub(super) fn is_in_vdso(&self, address: u64) -> bool {
        self.code_at(address).is_some_and(|region| region.addresses.contains(&self.vdso))
    }

    pub(super) fn is_in_vdso_of_kernel(&self, address: u64) -> bool {
        self.code_at(address).is_some_and(|region| region.name == "[vdso]")
    }

    /// The paths of the executable and of the libraries.
    pub(super) fn files(&self) -> impl Iterator<Item = &str> {
        self.code.iter().map(|region| region.name.as_str()).filter(|name| name.starts_with('/'))
    }

    /// The path of the file from which the code at `address` comes, and the offset in that file.
    pub(super) fn position_in_file(&self, address: u64) -> Option<(&str, u64)> {
        let region = self.code_at(address).filter(|region| region.name.starts_with('/'))?;
        Some((&region.name, region.offset + (address - region.addresses.start)))
    }
}
