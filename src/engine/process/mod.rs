//! Process services for long commands: progress on standard error, Ctrl-C that ends a search as
//! *incomplete*, a memory limit, and output files.

pub(crate) mod growth;
pub mod parallel;
#[doc(hidden)]
pub mod stack;

use std::collections::BTreeMap;
use std::io::{IsTerminal, Write, stderr};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use seedbed_support::memory_usage::{self, Usage};
use serde::{Deserialize, Serialize};

pub use crate::released::checking::within_budget;

static INTERRUPTED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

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
    use signal_hook::{consts::SIGINT, flag};
    // If no handler can be registered, Ctrl-C kills at once.
    let next_kills = Arc::new(AtomicBool::new(false));
    let _ = flag::register_conditional_shutdown(SIGINT, 130, Arc::clone(&next_kills));
    let _ = flag::register(SIGINT, INTERRUPTED.clone());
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

/// Whether Ctrl-C was pressed. Every loop that may take longer than a second asks this, and ends;
/// its result is then incomplete.
#[inline]
pub fn interrupted() -> bool {
    INTERRUPTED.load(Ordering::Relaxed)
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
    /// The memory budget, of so many bytes, is spent.
    #[error("it needs more than {0} bytes")]
    MemoryBudget(u64),
    /// Little is left of the memory that was free, which was so many MB.
    #[error("it needs more than two thirds of the {0} MB that were free")]
    FreeMemory(u64),
    /// Little is left of the address space, which has so many MB.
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

/// For each number of threads above 1, how long the searches of this process have run on so many.
static PARALLEL_TIME: Mutex<BTreeMap<usize, Duration>> = Mutex::new(BTreeMap::new());

pub(crate) fn note_parallel_time(threads: usize, time: Duration) {
    *PARALLEL_TIME.lock().expect("no thread panics with it").entry(threads).or_default() += time;
}

/// For each number of threads above 1, how long the searches of this process have run on so many.
/// The rest of their time is serial.
#[doc(hidden)]
pub fn parallel_time() -> BTreeMap<usize, Duration> {
    PARALLEL_TIME.lock().expect("no thread panics with it").clone()
}

/// The process's peak memory use in bytes; 0 if the system does not report it.
pub fn peak_bytes() -> u64 {
    memory_usage::peak_bytes()
}

/// A number for people: `371 k`, `1.2 M`.
fn short(number: f64) -> String {
    match number {
        0.0..1e4 => format!("{number:.0}"),
        1e4..1e6 => format!("{:.0} k", number / 1e3),
        _ => format!("{:.1} M", number / 1e6),
    }
}

/// Milliseconds between two updates.
const PAUSE: u64 = 100;

/// A progress line that updates itself, if standard error is a terminal.
#[derive(Debug)]
pub struct Progress {
    what: &'static str,
    total: Option<u64>,
    /// The time after which the work ends, if that is known.
    budget: Option<Duration>,
    shown: bool,
    begun: Instant,
    /// The time of the next update, in milliseconds since the start.
    next: AtomicU64,
}

impl Progress {
    /// Starts counting `what`, up to `total` if that is known.
    pub fn start(what: &'static str, total: Option<u64>, shown: bool) -> Self {
        let shown = shown && stderr().is_terminal();
        let (begun, next) = (Instant::now(), AtomicU64::new(PAUSE));
        Progress { what, total, budget: None, shown, begun, next }
    }

    /// Starts counting `what`, for a budget of time.
    #[doc(hidden)]
    pub fn timed(what: &'static str, budget: Duration, shown: bool) -> Self {
        let mut progress = Progress::start(what, None, shown);
        progress.budget = Some(budget);
        progress
    }

    /// One that shows nothing.
    pub fn hidden() -> Self {
        Progress::start("", None, false)
    }

    /// Updates the line.
    pub fn at(&self, count: u64) {
        self.update(|| count);
    }

    /// Updates the line, if it is time to. Only then is the count asked for.
    pub fn update(&self, count: impl FnOnce() -> u64) {
        if !self.shown {
            return;
        }
        let elapsed = self.begun.elapsed();
        let millis = elapsed.as_millis() as u64;
        if millis < self.next.load(Ordering::Relaxed) {
            return;
        }
        let count = count();
        self.next.store(millis + PAUSE, Ordering::Relaxed);
        let rate = count as f64 / elapsed.as_secs_f64();
        let seconds = elapsed.as_secs();
        let (done, speed) = (short(count as f64), short(rate));
        let line = match (self.total, self.budget) {
            (_, Some(budget)) => {
                let left = budget.saturating_sub(elapsed).as_secs_f64();
                format!("{done} {}, {speed} a second, {left:.0} s left", self.what)
            }
            (Some(total), None) => {
                let left = total.saturating_sub(count) as f64 / rate;
                let total = short(total as f64);
                format!("{done} of {total} {}, {speed} a second, {left:.0} s left", self.what)
            }
            (None, None) => format!("{done} {}, {speed} a second", self.what),
        };
        // Starts at the left margin, and clears the rest of the previous line.
        let _ = write!(stderr(), "\r{seconds} s: {line}\x1b[K");
    }

    /// Clears the line, before another one is printed.
    pub fn clear(&self) {
        if self.shown {
            let _ = write!(stderr(), "\r\x1b[K");
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.clear();
    }
}

/// Writes a file that a user named, and the folder for it. A regular file is replaced atomically;
/// links, pipes and devices stay what they are: see [`seedbed_support::files`].
///
/// # Errors
/// If the folder or the file can't be written.
pub fn replace_file(path: &Path, text: &str) -> std::io::Result<()> {
    if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) {
        let unmade = |error: std::io::Error| {
            let reason = format!("the folder {} can't be made: {error}", folder.display());
            std::io::Error::new(error.kind(), reason)
        };
        std::fs::create_dir_all(folder).map_err(unmade)?;
    }
    seedbed_support::files::write(path, &|file| file.write_all(text.as_bytes()))
}
