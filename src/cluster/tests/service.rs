//! A service on tokio that answers each connection with one line, and its client.

use std::time::Duration;

use seedbed_cluster::{Cluster, Node};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

pub const PORT: u16 = 7000;

/// A cluster with a short load of about 20 steps.
pub fn short() -> Cluster {
    let second = Duration::from_secs(1);
    Cluster::new().duration(2 * second).recovery(second).fault_interval(second / 2)
}

/// Reads a line from each connection, and writes the answer of `handle`, in a task of its own.
pub async fn serve(node: Node, handle: impl Fn(&str) -> String + Clone + Send + 'static) {
    let listener = TcpListener::bind(node.listen_address()).await.unwrap();
    loop {
        let (mut stream, handle) =
            (BufReader::new(listener.accept().await.unwrap().0), handle.clone());
        tokio::spawn(async move {
            let mut line = String::new();
            if let Ok(1..) = stream.read_line(&mut line).await {
                let _ = stream.write_all((handle(line.trim_end()) + "\n").as_bytes()).await;
            }
        });
    }
}

/// The answer of the server `s1` to `request`, if it comes within 300 ms.
pub async fn ask(request: &str) -> Option<String> {
    ask_at("s1", request).await
}

/// The answer of the server `host` to `request`, if it comes within 300 ms.
pub async fn ask_at(host: &str, request: &str) -> Option<String> {
    ask_within(host, request, 300).await
}

/// The answer of the server `host` to `request`, if it comes within so many `milliseconds`.
pub async fn ask_within(host: &str, request: &str, milliseconds: u64) -> Option<String> {
    let exchange = async {
        let mut stream = BufReader::new(TcpStream::connect((host, PORT)).await.ok()?);
        stream.write_all(format!("{request}\n").as_bytes()).await.ok()?;
        stream.lines().next_line().await.ok()?
    };
    tokio::time::timeout(Duration::from_millis(milliseconds), exchange).await.ok()?
}

/// Counts its requests in a file, and returns the new count. Without `syncs`, a power loss may undo
/// that.
pub fn count(syncs: bool) -> String {
    use std::io::Write;

    let mut file = std::fs::File::options().create(true).append(true).open("count").unwrap();
    file.write_all(b"x").unwrap();
    if syncs {
        file.sync_all().unwrap();
    }
    file.metadata().unwrap().len().to_string()
}
