//! Dropping a `FuturesUnordered` with unfinished futures aborts the process.
//!
//! futures-util 0.3.18, fixed in 0.3.19: <https://github.com/rust-lang/futures-rs/issues/2529>

use futures_util::stream::{FuturesUnordered, StreamExt};

async fn round() {
    let requests = [1, 2, 3].map(|replica| tokio::spawn(async move { replica }));
    let mut replies = FuturesUnordered::from_iter(requests);
    assert!(replies.next().await.unwrap().is_ok(), "no replica replies");
}

tests!(tasks);
