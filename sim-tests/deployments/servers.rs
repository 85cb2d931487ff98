//! The real servers of these tests, from Debian's packages.

use seedbed_cluster::{Program, Server};
use tokio_postgres::{Client, Error, NoTls};

const INITDB: &str =
    "/usr/lib/postgresql/15/bin/initdb -D data --username test --no-sync --wal-segsize 1";

/// A crash can leave the lock file empty, and PostgreSQL then refuses to start.
const START: &str = "rm -f data/postmaster.pid
exec /usr/lib/postgresql/15/bin/postgres -D data -h '*' -k '' --hba_file={folder}/hba.conf \
    --shared_buffers=1MB --recovery_init_sync_method=syncfs";

pub fn postgres() -> Server {
    Server::new(["db"], Program::command("sh unprivileged.sh sh start.sh"))
        .file("unprivileged.sh", include_str!("../../examples/servers/unprivileged.sh"))
        .file("start.sh", START)
        .file("hba.conf", "host all test all trust")
        .setup(Program::command(format!("sh unprivileged.sh {INITDB}")))
        .port(5432)
        .ready_log("ready to accept connections")
}

pub async fn connect_to_postgres() -> Result<Client, Error> {
    let (client, connection) =
        tokio_postgres::connect("host=db user=test dbname=postgres", NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

pub fn redis() -> Server {
    Server::new(["redis"], Program::command("redis-server --protected-mode no")).port(6379)
}

pub fn nats() -> Server {
    Server::new(["nats"], Program::command("nats-server")).port(4222).ready_log("Server is ready")
}
