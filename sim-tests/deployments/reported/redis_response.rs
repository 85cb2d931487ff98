//! A command returns the response to an earlier one.
//!
//! <https://github.com/redis-rs/redis-rs/issues/1252>

use std::time::Duration;

use redis::{Connection, ConnectionLike, RedisResult};
use seedbed_cluster::{BlockingClient, Cluster};

const TIMEOUT: Duration = Duration::from_secs(5);

fn connect() -> RedisResult<Connection> {
    let connection = redis::Client::open("redis://redis")?.get_connection_with_timeout(TIMEOUT)?;
    connection.set_read_timeout(Some(TIMEOUT))?;
    Ok(connection)
}

/// Like a pool, this client keeps its connection for as long as that says it is open.
fn echo(client: BlockingClient) {
    let mut kept = None;
    for (number, step) in client.enumerate() {
        kept = kept.filter(Connection::is_open).or_else(|| connect().ok());
        let Some(connection) = &mut kept else { continue };
        if let Ok(response) = redis::cmd("ECHO").arg(number).query::<usize>(connection) {
            assert_eq!(response, number, "a command gets the response to another");
            step.ok();
        }
    }
}

pub fn cluster() -> Cluster {
    Cluster::new().server(crate::servers::redis()).blocking_clients(2, echo).faults(super::FAULTS)
}
