//! A receiver that has been polled panics if it is dropped while the message is sent.
//!
//! oneshot 0.1.10, fixed in 0.1.11: <https://github.com/faern/oneshot/pull/60>

use std::pin::Pin;
use std::task::{Context, Waker};
use std::thread;

fn round() {
    let (sender, mut receiver) = oneshot::channel();
    assert!(Pin::new(&mut receiver).poll(&mut Context::from_waker(Waker::noop())).is_pending());
    thread::scope(|scope| {
        scope.spawn(move || drop(sender.send(1)));
        scope.spawn(move || drop(receiver));
    });
}

tests!(threads);
