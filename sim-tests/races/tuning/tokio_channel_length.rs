//! The length of a channel underflows while its last sender is dropped.
//!
//! tokio 1.52.0, fixed in 1.52.3: <https://github.com/tokio-rs/tokio/pull/8062>

fn round() {
    let (sender, receiver) = tokio::sync::mpsc::channel::<u8>(4);
    let other = std::thread::spawn(move || drop(sender));
    for _ in 0..3 {
        assert!(receiver.len() <= 4, "the length underflows");
    }
    other.join().unwrap();
}

tests!(threads);
