//! The methods of the builder that set what must hold.

use std::time::Duration;

use seedbed_programs::clusters::file::OnExit;

use super::Cluster;
use crate::client::Object;

/// What must hold.
impl<O: Object> Cluster<O> {
    /// Sets the consistency models that the history must satisfy, separated by commas, such as
    /// `sequential`. Only a cluster with a [`history`](Cluster::history) has any.
    #[cfg(feature = "history")]
    pub fn model(self, models: &str) -> Self {
        self.with(|it| it.file.model = Some(models.to_owned()))
    }

    /// Requires that an assertion of the Antithesis SDK with this `message` is reached and true in
    /// some run. Otherwise the test is vacuous. An assertion that is not required only gets a note,
    /// because a test program also lists the assertions of its other tests.
    pub fn require(self, message: impl Into<String>) -> Self {
        self.with(|it| it.file.required_assertions.push(message.into()))
    }

    /// Requires that this `share` of the steps of each run is ok, from the default of 0 to 1.
    pub fn availability(self, share: f64) -> Self {
        self.with(|it| it.settings.availability = share)
    }

    /// Sets the time from the end of the faults to the last steps. The default is 10 seconds. After
    /// a fault of 10 seconds or more, the default first waits out TCP's backoff.
    pub fn recovery(self, time: Duration) -> Self {
        self.with(|it| it.file.recovery = Some(time.as_secs_f64()))
    }

    /// Sets the time after the recovery in which a step must end, and in which one must be ok. The
    /// last checks of a client get as long again. The default is 30 seconds.
    pub fn step_timeout(self, time: Duration) -> Self {
        self.with(|it| it.file.step_timeout = Some(time.as_secs_f64()))
    }

    /// Says that each server takes writes, so that the final writes of each client must be served.
    /// By default one client is enough, since the others may talk to read-only replicas.
    #[cfg(feature = "history")]
    pub fn each_takes_writes(self) -> Self {
        self.with(|it| it.file.each_takes_writes = true)
    }

    /// Makes a run vacuous, and no violation, if no step of a client is ok after the recovery.
    pub fn may_stay_unavailable(self) -> Self {
        self.with(|it| it.file.may_stay_unavailable = true)
    }

    /// Lets servers catch panics on purpose. Only a panic that ends a server's closure is then a
    /// violation, and that of a task is not. In a cluster without servers, this is about its
    /// clients.
    pub fn may_catch_panics(self) -> Self {
        self.with(|it| it.may_catch_panics = true)
    }

    /// Lets servers return or exit. Such a server starts again after a second.
    pub fn restart_after_exit(self) -> Self {
        self.with(|it| it.on_exit = Some(OnExit::Restart))
    }

    /// Sets the CPU time for which a node may compute without waiting. The default is 5 seconds,
    /// and a node that is starting gets 12 times as much.
    pub fn cpu_limit(self, time: Duration) -> Self {
        self.with(|it| it.limits.cpu_max = time)
    }

    /// Sets the resident bytes that a node may have. The default is 1 GiB.
    pub fn memory_limit(self, bytes: u64) -> Self {
        self.with(|it| it.limits.memory_max = bytes)
    }
}
