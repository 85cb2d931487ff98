//! A client that publishes often does not notice that its server is unreachable.
//!
//! <https://github.com/nats-io/nats.rs/issues/1593>

use std::time::{Duration, Instant};

use async_nats::ConnectOptions;
use async_nats::connection::State;
use futures_util::StreamExt;
use seedbed_cluster::{Client, Cluster};

const PING_INTERVAL: Duration = Duration::from_secs(2);
/// The library gives a connection up after three ping intervals of silence.
const SILENCE_MAX: Duration = PING_INTERVAL.saturating_mul(5);

/// Publishes once a second, to its own subscription. A step is ok when the next message arrives.
async fn publish(mut client: Client) -> Result<(), async_nats::Error> {
    let options = ConnectOptions::new().ping_interval(PING_INTERVAL).retry_on_initial_connect();
    let nats = options.connect("nats:4222").await?;
    let mut messages = nats.subscribe("ticks").await?;
    let mut ticks = tokio::time::interval(Duration::from_secs(1));
    let (mut silent_since, mut pending) = (Instant::now(), None);
    loop {
        tokio::select! {
            step = client.next() => match step {
                Some(step) => pending = Some(step),
                None => return Ok(()),
            },
            Some(_) = messages.next() => {
                silent_since = Instant::now();
                if let Some(step) = pending.take() {
                    step.ok();
                }
            }
            _ = ticks.tick() => match nats.connection_state() {
                State::Connected => nats.publish("ticks", "tick".into()).await?,
                _ => silent_since = Instant::now(),
            },
        }
        assert!(silent_since.elapsed() < SILENCE_MAX, "a silent server still counts as connected");
    }
}

pub fn cluster() -> Cluster {
    Cluster::new().server(crate::servers::nats()).clients(1, publish).faults(super::FAULTS)
}
