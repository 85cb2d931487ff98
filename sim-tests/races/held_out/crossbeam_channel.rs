//! An unbounded channel whose receiver is dropped during sends frees memory twice.
//!
//! crossbeam-channel 0.5.14, fixed in 0.5.15:
//! <https://rustsec.org/advisories/RUSTSEC-2025-0024.html>

use std::thread;

/// The allocator of the C library detects the double free, and aborts the process.
fn round() {
    let (sender, receiver) = crossbeam_channel::unbounded();
    thread::scope(|scope| {
        scope.spawn(|| sender.send(1));
        scope.spawn(|| sender.send(2));
        scope.spawn(move || drop(receiver));
    });
}

tests!(threads);
