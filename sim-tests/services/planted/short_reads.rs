//! A server takes one `read` for one message, which TCP may deliver in pieces.

use seedbed_cluster::Cluster;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::SEEDS;

const MESSAGE_SIZE: usize = 30_000;

fn cluster(reads_all: bool) -> Cluster {
    Cluster::new()
        .servers(["sink"], 7000, async move |node| {
            let listener = TcpListener::bind(node.listen_address()).await.unwrap();
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut message = vec![0; MESSAGE_SIZE];
            loop {
                let read = match reads_all {
                    true => stream.read_exact(&mut message).await,
                    false => stream.read(&mut message).await,
                };
                let Ok(length @ 1..) = read else { return std::future::pending::<()>().await };
                assert_eq!(length, MESSAGE_SIZE, "a message is cut");
                stream.write_u8(0).await.unwrap();
            }
        })
        .clients(1, async |mut client| {
            let mut stream = TcpStream::connect("sink:7000").await.unwrap();
            while let Some(step) = client.next().await {
                stream.write_all(&[0; MESSAGE_SIZE]).await.unwrap();
                stream.read_u8().await.unwrap();
                step.ok();
            }
        })
}

#[test]
fn bug() {
    cluster(false).simulate(SEEDS).assert_panics("a message is cut");
}

#[test]
fn twin() {
    cluster(true).simulate(SEEDS).assert_holds();
}
