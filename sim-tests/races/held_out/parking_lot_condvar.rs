//! A wait for a condition variable panics if it is notified while it times out.
//!
//! parking_lot_core 0.2.3, fixed in 0.2.4: <https://github.com/Amanieu/parking_lot/commit/52231a8>

use std::thread;
use std::time::Duration;

use parking_lot04::{Condvar, Mutex};

fn round() {
    const TIME: Duration = Duration::from_millis(1);
    let (is_done, changed) = (Mutex::new(false), Condvar::new());
    thread::scope(|scope| {
        scope.spawn(|| {
            thread::sleep(TIME);
            *is_done.lock() = true;
            changed.notify_one();
        });
        let mut is_done = is_done.lock();
        while !*is_done {
            changed.wait_for(&mut is_done, TIME);
        }
    });
}

tests!(threads);
