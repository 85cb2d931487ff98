//! Ctrl-C, SIGTERM and SIGHUP shut a command down gracefully, and leave no temporary folder.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use seedbed::cli::extension::warn;
use seedbed::process;
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::harness::scratch;
use crate::harness::verdict::NO_VERDICT;

/// The interval at which a thread polls for a signal. A signal handler may only set a flag.
const POLLING_INTERVAL: Duration = Duration::from_millis(20);

/// The time that runs get to end after an interrupt. It is less than `watch_for_interrupts` grants
/// the command, because that function exits without removing anything.
const GRACE: Duration = Duration::from_secs(1);

/// Starts to handle Ctrl-C, SIGTERM and SIGHUP. The other two act like the first Ctrl-C, and a
/// second one changes nothing, because `timeout` sends two.
pub fn watch() {
    process::watch_for_interrupts();
    let is_terminated = Arc::new(AtomicBool::new(false));
    // If no handler can be registered, SIGTERM kills at once.
    let _ = signal_hook::flag::register(SIGTERM, is_terminated.clone());
    #[cfg(unix)]
    if !seedbed_support::interrupt::ignores_hangups() {
        let _ = signal_hook::flag::register(signal_hook::consts::SIGHUP, is_terminated.clone());
    }
    thread::spawn(move || {
        while !process::interrupted() {
            if is_terminated.load(Ordering::Relaxed) {
                let _ = signal_hook::low_level::raise(SIGINT);
            }
            thread::sleep(POLLING_INTERVAL);
        }
        // A run notices the interrupt only between two steps, and a step may take seconds.
        thread::sleep(GRACE);
        scratch::abandon(|| {
            seedbed_supervisor::local::abandon_ipc_objects();
            warn(format_args!("seedbed: interrupted, and ended without a result"));
            std::process::exit(NO_VERDICT.into())
        });
    });
}
