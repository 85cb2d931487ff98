//! `Pool::get` times out, although the pool could open a connection.
//!
//! <https://github.com/djc/bb8/issues/167>

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use bb8::Pool;
use futures_util::future::join_all;
use seedbed_cluster::{Client, Cluster};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// All requests of a step can time out in turn within the pool's own timeout of 30 seconds.
const TIMEOUT: Duration = Duration::from_secs(1);

static FAILED_CONNECTS: AtomicUsize = AtomicUsize::new(0);

struct Connection {
    stream: TcpStream,
    is_broken: bool,
}

struct Manager;

#[async_trait::async_trait]
impl bb8::ManageConnection for Manager {
    type Connection = Connection;
    type Error = io::Error;

    async fn connect(&self) -> io::Result<Connection> {
        let attempt = async { timeout(TIMEOUT, TcpStream::connect("redis:6379")).await? };
        let stream = attempt.await.inspect_err(|_| _ = FAILED_CONNECTS.fetch_add(1, SeqCst))?;
        Ok(Connection { stream, is_broken: false })
    }

    async fn is_valid(&self, _: &mut Connection) -> io::Result<()> {
        Ok(())
    }

    fn has_broken(&self, connection: &mut Connection) -> bool {
        connection.is_broken
    }
}

async fn ping(stream: &mut TcpStream) -> io::Result<usize> {
    stream.write_all(b"PING\r\n").await?;
    stream.read_exact(&mut [0; "+PONG\r\n".len()]).await
}

async fn is_served(pool: &Pool<Manager>) -> bool {
    let failed_before = FAILED_CONNECTS.load(SeqCst);
    let Ok(mut connection) = pool.get().await else {
        let has_failed = FAILED_CONNECTS.load(SeqCst) > failed_before;
        assert!(has_failed, "the pool times out without a failed connect: {:?}", pool.state());
        return false;
    };
    let response = timeout(TIMEOUT, ping(&mut connection.stream)).await;
    connection.is_broken = !matches!(response, Ok(Ok(_)));
    !connection.is_broken
}

async fn share_a_pool(mut client: Client) {
    let pool = Pool::builder().max_size(2).build_unchecked(Manager);
    while let Some(step) = client.next().await {
        if !join_all((0..4).map(|_| is_served(&pool))).await.contains(&false) {
            step.ok();
        }
    }
}

pub fn cluster() -> Cluster {
    Cluster::new().server(crate::servers::redis()).clients(1, share_a_pool).faults(super::FAULTS)
}
