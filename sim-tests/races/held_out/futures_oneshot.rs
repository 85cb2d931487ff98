//! A oneshot channel that is closed during a send panics, or accepts a value and loses it.
//!
//! futures 0.1.17, fixed in 0.1.18: <https://github.com/rust-lang/futures-rs/commit/c994fd6e>

use std::thread;

use futures::Future;

fn round() {
    let (sender, mut receiver) = futures::sync::oneshot::channel();
    let sent = thread::spawn(move || sender.send(1).is_ok());
    let received = thread::spawn(move || {
        receiver.close();
        receiver.wait().is_ok()
    });
    assert_eq!(sent.join().unwrap(), received.join().unwrap(), "an accepted value is lost");
}

tests!(threads);
