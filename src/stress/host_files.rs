//! Keeps simulated runs from seeing what a native run changes in the user's folders.
//!
//! A simulated run reads the host's files in place. So a test that edits a file and restores it must
//! not run natively while any other test is simulated.

use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

static FILES: RwLock<()> = RwLock::new(());

/// Waits until no native run writes the user's files. None does so while the guard lives.
pub fn read() -> RwLockReadGuard<'static, ()> {
    FILES.read().unwrap_or_else(PoisonError::into_inner)
}

/// Waits until no simulated run reads the user's files. None does so while the guard lives.
pub fn write() -> RwLockWriteGuard<'static, ()> {
    FILES.write().unwrap_or_else(PoisonError::into_inner)
}
