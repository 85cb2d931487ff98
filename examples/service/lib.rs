//! A bank on axum, and its client. Nothing here knows of seedbed.
//!
//! The bug: the client repeats a request that gets no answer, and the bank can't tell that from a
//! new deposit. To fix it, set `DEDUPLICATES` to `true`.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::routing::post;
use tokio::fs::{self, File};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;
use tokio::sync::Mutex;

const DEDUPLICATES: bool = false;

/// The file with a line `ACCOUNT ID` for each deposit.
const LEDGER: &str = "ledger";

/// Runs the bank, which keeps its ledger in the working folder.
pub async fn serve(address: SocketAddr) -> io::Result<()> {
    let ledger = File::options().append(true).create(true).open(LEDGER).await?;
    let routes = Router::new().route("/{account}/{id}", post(handle));
    let listener = TcpListener::bind(address).await?;
    axum::serve(listener, routes.with_state(Arc::new(Mutex::new(ledger)))).await
}

async fn handle(
    State(ledger): State<Arc<Mutex<File>>>,
    Path((account, id)): Path<(String, u64)>,
) -> String {
    // axum cancels a handler whose client has gone, so a task of its own does the work.
    let task = tokio::spawn(async move { record(&mut *ledger.lock().await, &account, id).await });
    task.await.expect("the task ends").expect("the disk works").to_string()
}

/// Records the deposit `id` of one coin, and returns the balance of `account`.
async fn record(ledger: &mut File, account: &str, id: u64) -> io::Result<usize> {
    let (mut entries, entry) = (fs::read_to_string(LEDGER).await?, format!("{account} {id}"));
    if !(DEDUPLICATES && entries.lines().any(|line| line == entry)) {
        let line = format!("\n{entry}");
        ledger.write_all(line.as_bytes()).await?;
        entries += &line;
    }
    ledger.sync_data().await?;
    Ok(entries.lines().filter(|line| line.split(' ').next() == Some(account)).count())
}

/// A client of the bank.
pub struct Client {
    url: String,
    http: reqwest::Client,
}

impl Client {
    pub fn new(url: &str) -> Client {
        Client { url: url.to_owned(), http: reqwest::Client::new() }
    }

    /// Deposits one coin, in up to three attempts. Returns the new balance of `account`.
    pub async fn deposit(&self, account: &str, id: u64) -> Option<u64> {
        for _ in 0..3 {
            let request = self.http.post(format!("{}/{account}/{id}", self.url));
            if let Ok(response) = request.timeout(Duration::from_millis(300)).send().await {
                return response.text().await.ok()?.parse().ok();
            }
        }
        None
    }
}
