//! In a loop of `timeout` around `recv`, one timeout never fires.
//!
//! tokio 1.38.0, fixed in 1.38.1: <https://github.com/tokio-rs/tokio/issues/6682>

async fn round() {
    use std::time::Duration;

    let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel();
    let other = sender.clone();
    tokio::spawn(async move { other.send(()) });
    for _ in 0..4 {
        let _ = tokio::time::timeout(Duration::from_millis(1), receiver.recv()).await;
    }
    drop(sender);
}

tests!(tasks);
