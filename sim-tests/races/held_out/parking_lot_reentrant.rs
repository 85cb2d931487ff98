//! A reentrant mutex that two threads use panics, or stays locked.
//!
//! parking_lot 0.8.1 with lock_api 0.3.0, fixed in 0.9.0:
//! <https://github.com/Amanieu/parking_lot/commit/da16c2c>

use std::cell::Cell;
use std::thread;

fn round() {
    let mutex = parking_lot_reentrant::ReentrantMutex::new(Cell::new(0));
    let increment = || {
        let outer = mutex.lock();
        mutex.lock().set(outer.get() + 1);
    };
    thread::scope(|scope| {
        scope.spawn(increment);
        scope.spawn(increment);
    });
    assert_eq!(mutex.lock().get(), 2, "an update is lost");
}

tests!(threads);
