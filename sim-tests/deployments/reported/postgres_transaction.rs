//! A cancelled request leaves its connection in a transaction.
//!
//! <https://github.com/rust-postgres/rust-postgres/issues/834>

use std::time::Duration;

use seedbed_cluster::Cluster;
use tokio::time::timeout;
use tokio_postgres::{Client, Error, SimpleQueryMessage};

use crate::servers::{connect_to_postgres, postgres};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// A connection that is silent for this long is replaced.
const SILENCE_MAX: Duration = Duration::from_secs(15);

async fn transact(database: &mut Client) -> Result<(), Error> {
    let transaction = database.transaction().await?;
    transaction.batch_execute("select 1").await?;
    transaction.commit().await
}

/// The two times are equal only in the first statement of a transaction.
async fn is_in_transaction(database: &Client) -> Result<bool, Error> {
    let query = "select 1 where transaction_timestamp() <> statement_timestamp()";
    let messages = database.simple_query(query).await?;
    Ok(messages.iter().any(|message| matches!(message, SimpleQueryMessage::Row(_))))
}

async fn request(mut client: seedbed_cluster::Client) {
    let mut kept = None;
    while let Some(step) = client.next().await {
        if kept.is_none() {
            kept = timeout(SILENCE_MAX, connect_to_postgres()).await.ok().and_then(Result::ok);
        }
        let Some(database) = &mut kept else { continue };
        let result = timeout(REQUEST_TIMEOUT, transact(database)).await;
        let Ok(Ok(is_open)) = timeout(SILENCE_MAX, is_in_transaction(database)).await else {
            kept = None;
            continue;
        };
        assert!(!is_open, "a transaction outlives its request");
        if let Ok(Ok(())) = result {
            step.ok();
        }
    }
}

/// Preempting the processes of PostgreSQL only costs time.
pub fn cluster() -> Cluster {
    Cluster::new().server(postgres()).clients(2, request).faults(super::FAULTS).preemptions(false)
}
