//! Tasks of `spawn_blocking` that wait for each other hang, because one of them never starts.
//!
//! tokio 1.52.0, fixed in 1.52.1: <https://github.com/tokio-rs/tokio/issues/8056>

fn round() {
    use tokio::task::spawn_blocking;

    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    runtime.block_on(async {
        spawn_blocking(|| ()).await.unwrap();
        let (sender, receiver) = std::sync::mpsc::sync_channel(0);
        let reader = spawn_blocking(move || receiver.recv().unwrap());
        let writer = spawn_blocking(move || sender.send(()).unwrap());
        reader.await.unwrap();
        writer.await.unwrap();
    });
}

tests!(threads);
