//! The script of a test, which begins and ends faults by itself, and waits for events.

mod inbox;
mod wait;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use seedbed_programs::clusters::closures::{Action, Awaited, Report};
use serde::de::DeserializeOwned;

use crate::node;
use crate::program::strings;
pub use wait::{Seen, Wait};

/// The handle by which a [script](crate::Cluster::script) begins and ends faults, and waits for
/// events.
///
/// Each method blocks its thread for up to a simulated millisecond, and has had its effect when it
/// returns. A script ends only its own faults, so a random one may still keep a node down. The test
/// fails if a name is unknown, if `start` is to end a pause, or if `resume` is to end a crash
/// or a stop.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Script;

impl Script {
    /// The host name of the script's own node.
    pub const NAME: &str = "script";

    fn act(self, action: Action) {
        // The lock keeps one thread from taking the confirmation of another's action.
        static TURN: Mutex<()> = Mutex::new(());
        let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        node::report(&Report::Script(action));
        inbox::receive(None);
    }

    /// Begins a wait for the first of the `awaited` events of `nodes` that meets a `condition`.
    fn wait<T: DeserializeOwned>(
        self,
        nodes: Vec<String>,
        awaited: Awaited,
        timeout: Duration,
        mut condition: impl FnMut(&T) -> bool + Send + 'static,
    ) -> Wait<T> {
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let id = NEXT_ID.fetch_add(1, Ordering::Relaxed);
        let is_for_values = matches!(awaited, Awaited::Values);
        self.act(Action::Wait { id, nodes, awaited, timeout });
        let accept = move |value: serde_json::Value| {
            let typed = T::deserialize(&value).unwrap_or_else(|error| {
                panic!("the script can't read the published value {value}: {error}")
            });
            let is_accepted = condition(&typed);
            if is_accepted && is_for_values {
                node::report(&Report::Script(Action::EndWait(id)));
            }
            is_accepted.then_some(typed)
        };
        Wait { id, accept: Box::new(accept) }
    }

    /// Drops all packets between the nodes of `one` side and those of the `other`, until
    /// [`heal`](Self::heal). A node on neither side reaches both. Partitions add up.
    pub fn partition(
        self,
        one: impl IntoIterator<Item: Into<String>>,
        other: impl IntoIterator<Item: Into<String>>,
    ) {
        self.act(Action::Partition([strings(one), strings(other)]));
    }

    /// Ends all partitions of the script. A stalled connection goes on when TCP next retransmits.
    pub fn heal(self) {
        self.act(Action::Heal);
    }

    /// Ends only the partition with these two sides. The test fails if the script has none.
    pub fn heal_partition(
        self,
        one: impl IntoIterator<Item: Into<String>>,
        other: impl IntoIterator<Item: Into<String>>,
    ) {
        self.act(Action::HealPartition([strings(one), strings(other)]));
    }

    /// Holds all data that the node `from` sends to the node `to`, until
    /// [`release`](Self::release). Connections can still be made, and data flows the other way.
    /// What is held outlives a crash of its sender.
    pub fn hold(self, from: &str, to: &str) {
        self.act(Action::Hold([from.into(), to.into()]));
    }

    /// Ends a [`hold`](Self::hold), and sends its data in order. A partition can then drop that
    /// data. The test fails if the script has no such hold.
    pub fn release(self, from: &str, to: &str) {
        self.act(Action::Release([from.into(), to.into()]));
    }

    /// Begins to wait until one of `nodes` logs a line with this `text`. Earlier lines don't count.
    pub fn wait_for_log(
        self,
        nodes: impl IntoIterator<Item: Into<String>>,
        text: &str,
        timeout: Duration,
    ) -> Wait<String> {
        self.wait(strings(nodes), Awaited::Line(text.into()), timeout, |_| true)
    }

    /// Begins to wait until one of `nodes` has [published](crate::Node::publish) a value that meets
    /// the `condition`. The present value of each node counts too.
    pub fn wait_for_value<T: DeserializeOwned>(
        self,
        nodes: impl IntoIterator<Item: Into<String>>,
        condition: impl FnMut(&T) -> bool + Send + 'static,
        timeout: Duration,
    ) -> Wait<T> {
        self.wait(strings(nodes), Awaited::Values, timeout, condition)
    }

    /// Begins to wait until the node `from` sends the node `to` a packet whose data has these
    /// `bytes`, and gives all that data. Empty `bytes` match any data.
    ///
    /// A packet also counts if it is retransmitted, held or lost. The `bytes` must be within one
    /// packet, as those of a small write are.
    pub fn wait_for_data(
        self,
        from: &str,
        to: &str,
        bytes: impl AsRef<[u8]>,
        timeout: Duration,
    ) -> Wait<Vec<u8>> {
        let awaited = Awaited::Data { to: to.into(), bytes: bytes.as_ref().into() };
        self.wait(vec![from.into()], awaited, timeout, |_| true)
    }

    /// Notes that this run has the outcome with this `name`, such as "the write is lost". The
    /// report [counts the runs](crate::Report::runs_with_outcome) with each outcome.
    pub fn note_outcome(self, name: &str) {
        self.act(Action::Outcome(name.into()));
    }

    /// Kills the process of the node `name`, which stays down until [`start`](Self::start). All
    /// that it has written survives. A crash ends a pause, so a paused node then needs only
    /// `start`.
    pub fn crash(self, name: &str) {
        self.act(Action::Crash(name.into()));
    }

    /// Sends the server `name` SIGTERM, and does not wait for its exit. It then stays down until
    /// [`start`](Self::start).
    pub fn stop(self, name: &str) {
        self.act(Action::Stop(name.into()));
    }

    /// Starts the node `name` after a crash or a stop. This blocks until a stopped server has
    /// exited, but not until the new process listens. A server that outlasts its
    /// [`ready_timeout`](crate::Server::ready_timeout) is killed, and the test warns of that.
    pub fn start(self, name: &str) {
        self.act(Action::Start(name.into()));
    }

    /// Lets the process of the node `name` stand still until [`resume`](Self::resume). Its machine
    /// still accepts connections and data.
    pub fn pause(self, name: &str) {
        self.act(Action::Pause(name.into()));
    }

    /// Ends the pause of the node `name`.
    pub fn resume(self, name: &str) {
        self.act(Action::Resume(name.into()));
    }
}
