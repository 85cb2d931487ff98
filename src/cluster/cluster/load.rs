//! The methods of the builder that set the load and the network.

use std::time::Duration;

use super::Cluster;
use crate::client::Object;
use crate::fault::LatencyDistribution;

/// The load and the network.
impl<O: Object> Cluster<O> {
    /// Sets the simulated time for which clients get steps, and faults happen. The default is 5
    /// seconds.
    pub fn duration(self, duration: Duration) -> Self {
        self.with(|it| it.settings.time_limit = duration.as_secs_f64())
    }

    /// Sets the steps per simulated second, of all clients together. The default is 10.
    pub fn rate(self, steps_per_second: f64) -> Self {
        self.with(|it| it.settings.rate = steps_per_second)
    }

    /// Sets the mean latency of a packet, in whole milliseconds. By default, each seed takes 0, 1
    /// or 10 ms. A packet takes 0.2 to 0.4 ms more than its latency.
    #[track_caller]
    pub fn latency(self, mean: Duration) -> Self {
        self.latencies([mean])
    }

    /// Sets several mean [latencies](Self::latency), of which each seed takes one.
    ///
    /// # Panics
    /// If a latency exceeds 65 seconds.
    #[track_caller]
    pub fn latencies(self, means: impl IntoIterator<Item = Duration>) -> Self {
        let means = means.into_iter().map(|mean| u16::try_from(mean.as_millis()).ok());
        let means = means.collect::<Option<_>>().expect("a latency must be at most 65 seconds");
        self.with(|it| it.file.latencies = means)
    }

    /// Sets the distribution of latencies. The default is exponential.
    pub fn latency_distribution(self, kind: LatencyDistribution) -> Self {
        self.with(|it| it.settings.latency_dist = kind.of_settings())
    }

    /// Gives clients that are outside commands the calls of the object with this `name`, such as
    /// `list-append`, and checks their history. Closures need [`history`](Cluster::history).
    #[cfg(feature = "history")]
    pub fn object(self, name: impl Into<String>) -> Self {
        self.with(|it| {
            it.file.object = Some(name.into());
            it.has_untyped_calls = true;
        })
    }

    /// Sets the operations of the object that clients get. You may leave out `cas`, and the `read`
    /// of a set or a counter.
    #[cfg(feature = "history")]
    pub fn operations(self, names: impl IntoIterator<Item: Into<String>>) -> Self {
        self.with(|it| it.file.operations = Some(crate::program::strings(names)))
    }

    /// Sets the number of keys that the calls of a history use at a time. The default is 3.
    #[cfg(feature = "history")]
    pub fn key_count(self, count: std::num::NonZeroU16) -> Self {
        self.with(|it| it.settings.key_count = count)
    }

    /// Sets the number of writes after which a new key replaces a key. The default is 16.
    #[cfg(feature = "history")]
    pub fn max_writes_per_key(self, count: std::num::NonZeroU16) -> Self {
        self.with(|it| it.settings.max_writes_per_key = count)
    }

    /// Sets the most reads and writes in a transaction. The default is 4.
    #[cfg(feature = "history")]
    pub fn max_txn_length(self, count: std::num::NonZeroU16) -> Self {
        self.with(|it| it.settings.max_txn_length = count)
    }
}
