//! After `try_write_for` has timed out among readers, nobody can take the lock any more.
//!
//! parking_lot 0.12.3, fixed in 0.12.4: <https://github.com/Amanieu/parking_lot/issues/465>

fn round() {
    use std::{thread, time::Duration};

    const TIME: Duration = Duration::from_millis(1);
    let lock = parking_lot::RwLock::new(());
    thread::scope(|scope| {
        scope.spawn(|| {
            for _ in 0..3 {
                let _guard = lock.read();
                thread::sleep(TIME);
            }
        });
        scope.spawn(|| (0..3).for_each(|_| drop(lock.try_write_for(TIME))));
    });
    assert!(lock.try_write().is_some(), "the lock is taken, but by nobody");
}

tests!(threads);
