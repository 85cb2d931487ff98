//! The limits of the searches that run at the same time, each on a thread of its own.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::check::Stop;
use crate::process::{self, Progress, Shortage};

/// The number of transitions after which a search checks time and memory again. It also checks them
/// after `LIMIT_CHECK_INTERVAL`.
const LIMIT_CHECK_TRANSITIONS: u64 = 256;
const LIMIT_CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// What the searches of one round share.
#[derive(Debug)]
pub struct Round<'a> {
    /// The transitions after which each search ends. It falls to the count at which one has
    /// finished, so the one that needs the fewest finishes, whichever thread is fastest.
    pub transitions_max: AtomicU64,
    /// The time at which all searches end.
    pub deadline: Option<Instant>,
    /// The memory budget of the process.
    pub bytes_max: Option<u64>,
    /// Whether the searches end when three quarters of `bytes_max` are used. The allocator keeps
    /// some of what they free, so a process that has reached its budget may stay there.
    pub keeps_reserve: bool,
    /// The first shortage that a search has met. It ends all of them.
    pub shortage: OnceLock<Shortage>,
    /// The transitions of all searches in all rounds, for the progress line.
    pub total: &'a AtomicU64,
    /// The progress line.
    pub progress: &'a Progress,
}

/// Counts the transitions of one search, and keeps it within the limits of its round.
pub(super) struct Meter<'a> {
    round: &'a Round<'a>,
    pub transitions: u64,
    /// The count and the time at the last check of the limits.
    checked: (u64, Instant),
}

impl<'a> Meter<'a> {
    pub fn new(round: &'a Round<'a>) -> Self {
        Meter { round, transitions: 0, checked: (0, Instant::now()) }
    }

    /// Counts a transition, or returns why the search must end. `bytes_ahead` gives the number of
    /// further bytes that the search needs soon.
    pub fn count(&mut self, bytes_ahead: impl FnOnce() -> u64) -> Result<(), Stop> {
        let most = self.round.transitions_max.load(Ordering::Relaxed);
        if self.transitions >= most {
            return Err(Stop::MaxStates(most as usize));
        }
        self.transitions += 1;
        let (uncounted, now) = (self.transitions - self.checked.0, Instant::now());
        if uncounted < LIMIT_CHECK_TRANSITIONS && now - self.checked.1 < LIMIT_CHECK_INTERVAL {
            return Ok(());
        }
        self.checked = (self.transitions, now);
        let round = self.round;
        round.progress.at(round.total.fetch_add(uncounted, Ordering::Relaxed));
        process::unoptimised::note_if_slow(round.progress);
        let reserve = if round.keeps_reserve { process::resident_bytes() / 3 } else { 0 };
        let is_late = round.deadline.is_some_and(|deadline| now >= deadline);
        let shortage = process::check_resources(round.bytes_max, bytes_ahead() + reserve).err();
        if let Some(shortage) = is_late.then_some(Shortage::Time).or(shortage) {
            round.shortage.get_or_init(|| shortage);
        }
        round.shortage.get().map_or(Ok(()), |shortage| Err(Stop::Shortage(*shortage)))
    }

    /// Tells the other searches how this one has ended: at a limit, or else with a result.
    pub fn finish(&self, stop: Option<&Stop>) {
        match stop {
            Some(Stop::Shortage(shortage)) => _ = self.round.shortage.get_or_init(|| *shortage),
            Some(Stop::MaxStates(_)) => {}
            _ => _ = self.round.transitions_max.fetch_min(self.transitions, Ordering::Relaxed),
        }
    }
}
