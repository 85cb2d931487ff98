//! Lets the seed of a test move addresses, which programs use as randomness.
//!
//! The executable and the libraries with which it starts stay in their places, because coverage and
//! preemption points know instructions by their addresses. The stack moves at `exec`. The heap and
//! all later mappings move when the C library calls `set_tid_address`, which it does just after the
//! dynamic linker has mapped the libraries.

use nix::Result;
use nix::libc::{self, MAP_ANONYMOUS, MAP_NORESERVE, MAP_PRIVATE, PROT_NONE, RLIM_INFINITY};
use nix::sys::resource::{Resource, getrlimit};
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use super::Kernel;
use super::thread::Syscall;
use crate::linux::injection::with_thread;
use crate::linux::sys::page_size;

/// The bound of the stack's offset, which is half of what a new stack has mapped.
const STACK_OFFSETS: u64 = 64 << 10;
const HEAP_OFFSETS: u64 = 32 << 20;
/// The bound of the offset of mappings. glibc aligns the heap of a thread to 64 MiB.
const MAPPING_OFFSETS: u64 = 64 << 30;

/// The bytes by which the parts of each process of a program move.
#[derive(Clone, Copy)]
pub(super) struct AddressOffsets {
    pub stack: u64,
    heap: u64,
    mappings: u64,
}

impl AddressOffsets {
    pub fn draw(seed: u64) -> Self {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        random.set_stream(2);
        let mut draw = |end: u64, alignment: u64| random.next_u64() % (end / alignment) * alignment;
        Self {
            stack: draw(STACK_OFFSETS, 16),
            heap: draw(HEAP_OFFSETS, page_size()),
            mappings: draw(MAPPING_OFFSETS, page_size()),
        }
    }
}

impl Kernel {
    /// Moves the heap and the later mappings of the process that makes `call`, unless they have
    /// been moved. They stay if the host limits the address space, since the gaps would use that
    /// up.
    pub(super) fn move_later_mappings(&mut self, call: &Syscall) -> Result<()> {
        let Some(offsets) = self.address_offsets else { return Ok(()) };
        let image = &mut self.process(call.process)?.image;
        if image.gap > 0 || getrlimit(Resource::RLIMIT_AS)?.0 != RLIM_INFINITY {
            return Ok(());
        }
        image.gap = with_thread(call.tracee, image.shared, |injector| {
            let end_of_heap = injector.call(libc::SYS_brk, &[0])?;
            injector.call(libc::SYS_brk, &[end_of_heap + offsets.heap])?;
            let flags = (MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE) as u64;
            let arguments = [0, offsets.mappings, PROT_NONE as u64, flags, u64::MAX, 0];
            // The program may have limited its own address space.
            Ok(injector.call(libc::SYS_mmap, &arguments).map_or(0, |_| offsets.mappings))
        })?;
        Ok(())
    }
}
