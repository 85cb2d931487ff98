//! A receiver of a broadcast channel panics if it is dropped while the channel overflows.
//!
//! tokio 0.3.7, fixed in 1.1.0: <https://github.com/tokio-rs/tokio/pull/3434>

use std::thread;

fn round() {
    let (sender, _staying) = crate::broadcast::channel(4);
    let mut leaving = sender.subscribe();
    thread::scope(|scope| {
        scope.spawn(|| (0..10).for_each(|value| assert!(sender.send(value).is_ok())));
        scope.spawn(move || leaving.try_recv());
    });
}

tests!(threads);
