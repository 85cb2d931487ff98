//! Concurrent calls of `and_compute_with` on one key lose an update.
//!
//! moka 0.12.13, fixed in 0.12.14: <https://github.com/moka-rs/moka/pull/574>

async fn round() {
    use moka::ops::compute::Op;

    let cache = moka::future::Cache::<u8, u8>::new(10);
    let writers = [0; 3].map(|_| {
        let cache = cache.clone();
        tokio::spawn(async move {
            let add = |old: Option<moka::Entry<u8, u8>>| {
                std::future::ready(Op::Put(old.map_or(0, |entry| entry.into_value()) + 1))
            };
            cache.entry(0).and_compute_with(add).await;
        })
    });
    for writer in writers {
        writer.await.unwrap();
    }
    assert_eq!(cache.get(&0).await, Some(3), "an update is lost");
}

tests!(tasks);
