//! The progress line of a long command, on standard error.

use std::io::{IsTerminal, Write, stderr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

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

    /// A progress line that is never shown.
    pub fn hidden() -> Self {
        Progress::start("", None, false)
    }

    /// The time since the start.
    pub fn elapsed(&self) -> Duration {
        self.begun.elapsed()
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
