//! The memory of this process and of the machine, on every operating system.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{LazyLock, Mutex, PoisonError};

use sysinfo::{MemoryRefreshKind, Process, ProcessRefreshKind, ProcessesToUpdate, System};

/// The highest resident size that any measurement has seen.
static HIGHEST_RESIDENT: AtomicU64 = AtomicU64::new(0);

/// An amount of memory, in bytes.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Usage {
    /// The resident set: what is in RAM.
    pub resident: u64,
    /// The virtual address space, whether or not it is used.
    pub addresses: u64,
}

/// Measures the memory of this process. The result is zero on a system that does not report it.
pub fn of_this_process() -> Usage {
    let usage = with_this_process(|process| Usage {
        resident: process.memory(),
        addresses: process.virtual_memory(),
    });
    let usage = usage.unwrap_or_default();
    HIGHEST_RESIDENT.fetch_max(usage.resident, Ordering::Relaxed);
    usage
}

fn with_this_process<T>(read: impl FnOnce(&Process) -> T) -> Option<T> {
    static SYSTEM: LazyLock<Option<Mutex<System>>> =
        LazyLock::new(|| System::new().ok().map(Mutex::new));
    let pid = sysinfo::get_current_pid().ok()?;
    let mut system = SYSTEM.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner);
    let only_memory = ProcessRefreshKind::nothing().without_tasks().with_memory();
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, only_memory);
    system.process(pid).map(read)
}

/// The largest resident set of this process so far, in bytes. Linux records it exactly. Elsewhere
/// it is the largest that a measurement has seen.
pub fn peak_bytes() -> u64 {
    of_this_process();
    HIGHEST_RESIDENT.load(Ordering::Relaxed).max(high_water_mark().unwrap_or(0))
}

/// The peak that Linux has recorded, which `sysinfo` does not report.
fn high_water_mark() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kilobytes: u64 = line.split_whitespace().next()?.parse().ok()?;
    Some(kilobytes << 10)
}

/// The bytes of RAM that the machine, or the container of this process, can still provide. `None`
/// on a system that does not report them.
pub fn available_bytes() -> Option<u64> {
    let mut system = System::new().ok()?;
    system.refresh_memory_specifics(MemoryRefreshKind::nothing().with_ram());
    if system.total_memory() == 0 {
        return None;
    }
    let cgroups = [system.cgroup_limits(), with_this_process(Process::cgroup_limits).flatten()];
    // A cgroup's page cache is reclaimed when needed, so only its resident sets count as used.
    let left = cgroups.iter().flatten().map(|it| it.total_memory.saturating_sub(it.rss));
    left.chain([system.available_memory()]).min()
}
