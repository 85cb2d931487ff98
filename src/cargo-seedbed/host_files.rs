//! Keeps simulated runs from seeing what a native run changes in the user's folders.
//!
//! A simulated run reads the host's files in place. So a test that edits a file and restores it
//! must not run natively while any other test is simulated.

use std::sync::{Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::{Duration, Instant};

static FILES: RwLock<()> = RwLock::new(());
static PAUSES: Mutex<Pauses> = Mutex::new(Pauses { ended: Duration::ZERO, current: None });

/// The times in which no simulated run could go on.
struct Pauses {
    /// The length of all pauses that have ended.
    ended: Duration,
    /// The start of the current pause.
    current: Option<Instant>,
}

/// While this lives, all simulated runs wait.
pub struct Writing {
    _files: RwLockWriteGuard<'static, ()>,
}

impl Drop for Writing {
    fn drop(&mut self) {
        let mut pauses = pauses();
        let length = pauses.current.take().map(|begin| begin.elapsed());
        pauses.ended += length.unwrap_or_default();
    }
}

fn pauses() -> MutexGuard<'static, Pauses> {
    PAUSES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The time of a clock that stands still while simulated runs have to wait. Budgets use this clock,
/// so that one test's native runs cost the other tests no seeds.
pub fn now() -> Instant {
    let pauses = pauses();
    pauses.current.unwrap_or_else(Instant::now) - pauses.ended
}

/// Waits until no native run writes the user's files. None does so while the guard lives.
pub fn read() -> RwLockReadGuard<'static, ()> {
    FILES.read().unwrap_or_else(PoisonError::into_inner)
}

/// Waits until no simulated run reads the user's files. None does so while the guard lives.
pub fn write() -> Writing {
    let _files = FILES.write().unwrap_or_else(PoisonError::into_inner);
    pauses().current = Some(Instant::now());
    Writing { _files }
}
