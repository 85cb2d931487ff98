//! The script of a test, which begins and ends faults by itself.

use std::io::{self, BufRead};

use seedbed_programs::clusters::closures::{Action, Report};

use crate::node;
use crate::program::strings;

/// The handle by which a [script](crate::Cluster::script) begins and ends faults.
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
        let mut confirmations = io::stdin().lock();
        node::report(&Report::Script(action));
        confirmations.read_line(&mut String::new()).expect("the simulation confirms an action");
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
