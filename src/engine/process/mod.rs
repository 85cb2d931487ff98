//! Process services for long commands: progress on standard error, Ctrl-C that ends a search as
//! *incomplete*, a memory limit, and output files.

pub(crate) mod growth;
pub mod unoptimised;

pub mod parallel {
    //! Numbered work on several threads, whose results come in the order of the numbers.

    pub use seedbed_support::parallel::Pool;
}

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Mutex, MutexGuard};
use std::time::{Duration, Instant};

pub use seedbed_support::interrupt::interrupted;
use seedbed_support::memory_usage::{self, Usage};
pub use seedbed_support::output::replace_file;
pub use seedbed_support::progress::Progress;
#[doc(hidden)]
pub use seedbed_support::stack;
use serde::{Deserialize, Serialize};

pub use crate::released::checking::within_budget;

/// Whether a search has left the user's code after Ctrl-C.
static IS_ENDING: AtomicBool = AtomicBool::new(false);

/// How long a command may take to end in order after Ctrl-C.
#[cfg(feature = "cli")]
const GRACE: Duration = Duration::from_millis(1_500);

/// How much longer a command may take if its search has stopped, but has yet to free its states.
#[cfg(feature = "cli")]
const GRACE_OF_SEARCH: Duration = Duration::from_secs(60);

/// How often a thread looks for Ctrl-C. A signal handler may only set a flag.
#[cfg(feature = "cli")]
const POLLING_INTERVAL: Duration = Duration::from_millis(20);

/// The exit status of a command without a result.
#[cfg(feature = "cli")]
const NO_RESULT: i32 = 3;

/// Makes the first Ctrl-C end every long loop in order, and the second one kill the process. A loop
/// in the user's code knows nothing of this, so what has not ended after a while is cut off.
#[cfg(feature = "cli")]
pub fn watch_for_interrupts() {
    use std::io::{Write, stderr};
    use std::sync::Arc;

    use signal_hook::{consts::SIGINT, flag};

    // If no handler can be registered, Ctrl-C kills at once.
    let next_kills = Arc::new(AtomicBool::new(false));
    let _ = flag::register_conditional_shutdown(SIGINT, 130, Arc::clone(&next_kills));
    let _ = flag::register(SIGINT, seedbed_support::interrupt::flag());
    std::thread::spawn(move || {
        while !interrupted() {
            std::thread::sleep(POLLING_INTERVAL);
        }
        seedbed_support::limit::give_up();
        // Short sleeps leave out the time in which the machine has not run this process at all.
        for _ in 0..GRACE.as_millis() / POLLING_INTERVAL.as_millis() {
            std::thread::sleep(POLLING_INTERVAL);
            // Two signals at once are one Ctrl-C: `timeout` signals a process, and then its group.
            next_kills.store(true, Ordering::SeqCst);
        }
        if IS_ENDING.load(Ordering::Relaxed) {
            std::thread::sleep(GRACE_OF_SEARCH);
        }
        let _ = writeln!(stderr(), "seedbed: interrupted, and ended without a result");
        std::process::exit(NO_RESULT);
    });
}

/// Says that a search has stopped for Ctrl-C, so that the command gets time for its report.
pub(crate) fn note_orderly_end() {
    IS_ENDING.store(true, Ordering::Relaxed);
}

/// Why the process lets no search go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[non_exhaustive]
pub enum Shortage {
    /// Ctrl-C was pressed.
    #[error("it was interrupted")]
    Interrupted,
    /// The budget of time is spent.
    #[error("its budget of time is spent")]
    Time,
    /// The memory budget is spent. The field is the budget in bytes.
    #[error("it needs more than {0} bytes")]
    MemoryBudget(u64),
    /// Little is left of the memory that was free. The field is how many MB were free.
    #[error("it needs more than two thirds of the {0} MB that were free")]
    FreeMemory(u64),
    /// Little is left of the address space. The field is its size in MB.
    #[error("it needs more than two thirds of the {0} MB that `ulimit -v` allows")]
    AddressSpace(u64),
}

/// When the searches of this process must stop.
fn deadline() -> MutexGuard<'static, Option<Instant>> {
    static DEADLINE: Mutex<Option<Instant>> = Mutex::new(None);
    DEADLINE.lock().expect("no thread panics with it")
}

/// Whether searches have a budget of time.
#[doc(hidden)]
pub fn has_deadline() -> bool {
    deadline().is_some()
}

/// What is left of the budget of time, if searches have one.
#[doc(hidden)]
pub fn time_left() -> Option<Duration> {
    deadline().map(|deadline| deadline.saturating_duration_since(Instant::now()))
}

/// Runs a search with a budget of time. The budget applies to all searches of the process, as that
/// of memory does.
#[doc(hidden)]
pub fn within_time<T>(budget: Duration, search: impl FnOnce() -> T) -> T {
    *deadline() = Some(Instant::now() + budget);
    let result = search();
    *deadline() = None;
    result
}

/// Spends the rest of the budget of time, so that all searches stop.
#[doc(hidden)]
pub fn stop_searches() {
    *deadline() = Some(Instant::now());
}

/// Whether a search may continue: it was not interrupted, it has time left, and with the bytes that
/// it needs next, the process uses at most `bytes_max`. By default, it may use two thirds of what
/// was free when this was first asked.
///
/// # Errors
/// The reason why it must stop.
pub fn check_resources(bytes_max: Option<u64>, bytes_next: u64) -> Result<(), Shortage> {
    static FREE: LazyLock<Usage> = LazyLock::new(usable_memory);
    if interrupted() {
        return Err(Shortage::Interrupted);
    }
    if deadline().is_some_and(|deadline| Instant::now() >= deadline) {
        return Err(Shortage::Time);
    }
    let (used, free) = (used_memory(), &*FREE);
    let bytes_next = bytes_next + growth::announced();
    let [resident, addresses] = [used.resident, used.addresses].map(|used| used + bytes_next);
    match bytes_max {
        Some(most) if resident > most => Err(Shortage::MemoryBudget(most)),
        None if resident > free.resident / 3 * 2 => Err(Shortage::FreeMemory(free.resident >> 20)),
        _ if addresses > free.addresses / 3 * 2 => {
            Err(Shortage::AddressSpace(free.addresses >> 20))
        }
        _ => Ok(()),
    }
}

/// The memory in bytes that a table of `T` needs when it doubles its size, if it is almost full.
pub fn bytes_to_double<T>(used: usize, size: usize) -> u64 {
    if used / 7 * 8 < size { 0 } else { (2 * size * size_of::<T>()) as u64 }
}

/// The memory that the process uses. This is measured again after 10 ms.
fn used_memory() -> Usage {
    let mut last = last_measurement();
    match *last {
        Some((at, used)) if at.elapsed() < Duration::from_millis(10) => used,
        _ => last.insert((Instant::now(), memory_usage::of_this_process())).1,
    }
}

fn last_measurement() -> MutexGuard<'static, Option<(Instant, Usage)>> {
    static LAST: Mutex<Option<(Instant, Usage)>> = Mutex::new(None);
    LAST.lock().expect("no thread panics with it")
}

/// Returns freed memory to the system, and forgets the last measurement.
#[doc(hidden)]
pub fn measure_memory_anew() {
    seedbed_support::allocator::release_free_memory();
    *last_measurement() = None;
}

/// The resident memory of the process, in bytes.
pub(crate) fn resident_bytes() -> u64 {
    used_memory().resident
}

/// The memory that the process may use in all: the machine, its container and `ulimit -v` set
/// limits.
fn usable_memory() -> Usage {
    let mut usable = used_memory();
    usable.resident += memory_usage::available_bytes().unwrap_or(u64::MAX / 2);
    usable.addresses = address_space_limit().unwrap_or(u64::MAX);
    usable
}

/// How many threads may allocate within `ulimit -v`. glibc reserves 64 MB of addresses for each
/// further one, and if it can't, it maps a page for every allocation.
#[doc(hidden)]
pub fn threads_max() -> usize {
    const BYTES_PER_THREAD: u64 = 512 << 20;
    address_space_limit().map_or(usize::MAX, |limit| (limit / BYTES_PER_THREAD).max(1) as usize)
}

/// The limit of `ulimit -v`, in bytes.
#[cfg(target_os = "linux")]
fn address_space_limit() -> Option<u64> {
    rustix::process::getrlimit(rustix::process::Resource::As).current
}

/// Only Linux is known to enforce `ulimit -v`.
#[cfg(not(target_os = "linux"))]
fn address_space_limit() -> Option<u64> {
    None
}

/// How long the searches of this process have run on each number of threads above 1.
static PARALLEL_TIME: Mutex<BTreeMap<usize, Duration>> = Mutex::new(BTreeMap::new());

pub(crate) fn note_parallel_time(threads: usize, time: Duration) {
    *PARALLEL_TIME.lock().expect("no thread panics with it").entry(threads).or_default() += time;
}

/// How long the searches of this process have run on each number of threads above 1. The rest of
/// their time is serial.
#[doc(hidden)]
pub fn parallel_time() -> BTreeMap<usize, Duration> {
    PARALLEL_TIME.lock().expect("no thread panics with it").clone()
}

/// The process's peak memory use in bytes; 0 if the system does not report it.
pub fn peak_bytes() -> u64 {
    memory_usage::peak_bytes()
}
