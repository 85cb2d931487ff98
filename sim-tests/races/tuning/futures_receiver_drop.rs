//! A message that is sent while the receiver is dropped stays alive, so its reply never ends.
//!
//! futures-channel 0.3.12, fixed in 0.3.13: <https://github.com/rust-lang/futures-rs/pull/2304>

fn round() {
    let (sender, receiver) = futures_channel::mpsc::unbounded();
    let (reply_sender, reply) = futures_channel::oneshot::channel::<()>();
    let server = std::thread::spawn(move || drop(receiver));
    drop(sender.unbounded_send(reply_sender));
    assert!(crate::harness::block_on(reply).is_err());
    server.join().unwrap();
}

tests!(threads);
