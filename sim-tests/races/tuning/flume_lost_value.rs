//! A value is sent and its sender dropped, but `recv_async` says that the channel is disconnected.
//!
//! flume 0.10.14, fixed in 0.11.0: <https://github.com/zesterer/flume/issues/120>

async fn round() {
    let request = |value: u8| {
        let (sender, receiver) = flume::bounded(1);
        tokio::spawn(async move { sender.send(value).unwrap() });
        receiver
    };
    let (first, second) = (request(1), request(2));
    let replies = futures_util::future::join(first.recv_async(), second.recv_async()).await;
    assert_eq!(replies, (Ok(1), Ok(2)), "a reply is lost");
}

tests!(tasks);
