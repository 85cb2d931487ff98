//! Robust futexes, whose waiters learn that the owner has died.
//!
//! A lock holds the virtual id of its owner, and Linux would look for the real one. So the tracer
//! walks the list of a dying thread, as "The robust futex ABI" describes it:
//! <https://docs.kernel.org/locking/robust-futex-ABI.html>.

use nix::libc::{FUTEX_OWNER_DIED, FUTEX_TID_MASK, FUTEX_WAITERS};

use super::Kernel;
use super::futex::ANY_BIT;
use super::thread::Id;
use crate::linux::abi::RobustListHead;
use crate::linux::sys;
use crate::linux::tracee::Tracee;

/// The most entries that Linux follows in one list.
const ENTRIES_MAX: usize = 2048;

/// The addresses of the futexes in the robust list of `tracee`.
fn listed_futexes(tracee: Tracee) -> Vec<u64> {
    let start = sys::robust_list(tracee.0);
    let Ok(head) = tracee.read_value::<RobustListHead>(start) else { return Vec::new() };
    // The lowest bit of a pointer marks a futex with priority inheritance.
    let next = |entry: &u64| tracee.read_value::<u64>(*entry).ok().map(|next| next & !1);
    let entries = std::iter::successors(Some(head.next & !1), next);
    let entries = entries.take_while(|entry| *entry != start).take(ENTRIES_MAX);
    let pending = Some(head.list_op_pending & !1).filter(|entry| *entry != 0);
    entries.chain(pending).map(|entry| entry.wrapping_add_signed(head.futex_offset)).collect()
}

impl Kernel {
    pub(super) fn holds_robust_futexes(&self, process: Id) -> bool {
        self.tasks.threads_of(process).any(|(_, thread)| !listed_futexes(thread.tracee).is_empty())
    }

    /// Marks the robust futexes that `thread` holds, or without one all threads of `process`, as
    /// abandoned, and wakes their waiters. The threads must be about to end.
    pub(super) fn release_robust_futexes(&mut self, process: Id, thread: Option<Id>) {
        let dying = match thread {
            Some(id) => Vec::from_iter(self.tasks.threads.get_key_value(&id)),
            None => Vec::from_iter(self.tasks.threads_of(process)),
        };
        for (id, tracee) in Vec::from_iter(dying.into_iter().map(|(id, it)| (*id, it.tracee))) {
            for futex in listed_futexes(tracee) {
                let Ok(value) = tracee.read_value::<u32>(futex) else { continue };
                if value & FUTEX_TID_MASK == id.cast_unsigned() {
                    // These fail only if the program is being killed.
                    let _ = tracee.write_value(futex, &(value & FUTEX_WAITERS | FUTEX_OWNER_DIED));
                    let _ = self.futex_wake(process, futex, ANY_BIT, 1);
                    let _ = self.wake_other_processes(process);
                }
            }
        }
    }
}
