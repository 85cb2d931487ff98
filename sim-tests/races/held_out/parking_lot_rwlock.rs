//! Threads that read, write and upgrade a reader-writer lock deadlock.
//!
//! parking_lot 0.7.0, fixed in 0.7.1: <https://github.com/Amanieu/parking_lot/commit/5977113>

use std::thread;

use parking_lot07::{RwLock, RwLockUpgradableReadGuard};

fn round() {
    let lock = RwLock::new(0);
    let upgrade = || RwLockUpgradableReadGuard::upgrade(lock.upgradable_read());
    thread::scope(|scope| {
        scope.spawn(|| (0..3).for_each(|_| drop(lock.read())));
        scope.spawn(|| (0..3).for_each(|_| *lock.write() += 1));
        scope.spawn(|| (0..3).for_each(|_| *upgrade() += 1));
    });
    assert_eq!(lock.into_inner(), 6, "an update is lost");
}

tests!(threads);
