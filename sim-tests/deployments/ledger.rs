//! An application on PostgreSQL, with a migration: the example of
//! docs/unchanged-code/whole-deployment.md.
//!
//! The ledger records deposits. A client repeats a deposit until it is acknowledged, and only the
//! schema keeps it from being recorded twice.

use std::error::Error;
use std::io;
use std::time::Duration;

use seedbed_cluster::{Client, Cluster, Fault, Node, OnExit, Program, Server};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::servers::{connect_to_postgres, postgres};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// A database that loses power closes no connection, so each wait for it needs a timeout.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(5);

/// The application. It exits without its database, and relies on being restarted.
async fn serve(node: Node) -> Result<(), Box<dyn Error>> {
    let database = timeout(DATABASE_TIMEOUT, connect_to_postgres()).await??;
    let listener = TcpListener::bind(node.listen_address()).await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        let Ok(Ok(id)) = timeout(REQUEST_TIMEOUT, stream.read_i64()).await else { continue };
        let count = timeout(DATABASE_TIMEOUT, record(&database, id)).await??;
        _ = stream.write_i64(count).await;
    }
}

/// Records one deposit, and returns the number of all deposits.
async fn record(database: &tokio_postgres::Client, id: i64) -> Result<i64, tokio_postgres::Error> {
    database.execute("insert into deposits values ($1) on conflict do nothing", &[&id]).await?;
    let count = database.query_one("select count(*) from deposits", &[]).await?;
    Ok(count.get(0))
}

async fn deposit(id: i64) -> io::Result<i64> {
    let mut stream = TcpStream::connect("app:80").await?;
    stream.write_i64(id).await?;
    stream.read_i64().await
}

async fn make_deposits(mut client: Client) {
    let mut id = 1;
    while let Some(step) = client.next().await {
        let Ok(Ok(count)) = timeout(REQUEST_TIMEOUT, deposit(id)).await else { continue };
        assert!(count <= id, "a deposit counts twice");
        assert!(count >= id, "a deposit is lost");
        id += 1;
        step.ok();
    }
}

fn ledger(migration: &'static str) -> Cluster {
    let application = Server::new(["app"], Program::new(serve)).port(80);
    let migrate = async move |_| connect_to_postgres().await?.batch_execute(migration).await;
    Cluster::new()
        .server(postgres())
        .server(application.after(["db"]).on_exit(OnExit::Restart))
        .before_load(Program::new(migrate))
        .clients(1, make_deposits)
        .faults([Fault::Partition, Fault::PowerLoss])
        .preemptions(false)
}

#[test]
fn each_deposit_counts_once() {
    ledger("create table deposits (id bigint primary key)").simulate(0..20).assert_holds();
}

#[test]
fn a_table_without_a_key_counts_a_retry() {
    ledger("create table deposits (id bigint)").simulate(0..100).assert_panics("counts twice");
}

#[test]
fn an_unlogged_table_loses_deposits() {
    ledger("create unlogged table deposits (id bigint primary key)")
        .simulate(0..100)
        .assert_panics("is lost");
}
