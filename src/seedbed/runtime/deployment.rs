//! The settings with which a program starts a node.

use std::fmt::{self, Debug, Formatter};
use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::protocol::{NodeId, Protocol};
use crate::runtime::deployed::{NodeSettings, RunningNode, USUAL_UNIT};
use crate::scenario::{DeployedWorld, Scenario};

use super::Handle;

/// How long a call may take, unless the deployment or the call says otherwise.
const USUAL_TIMEOUT: Duration = Duration::from_secs(5);

/// How many calls may be open at a node, if the scenario allows several.
const USUAL_OPEN_CALLS: u16 = 64;

/// The settings that all nodes of a real system share. [`start`](Self::start) runs one of them.
///
/// The protocol gets its configuration as in the scenario's small world, but with the largest
/// budgets for crashes and lost messages. The scenario's workload and properties are not used.
///
/// ```no_run
/// # use seedbed::prelude::*;
/// use seedbed::runtime::Deployment;
///
/// # fn run<P: Protocol>(scenario: Scenario<P>, op: P::Op) -> std::io::Result<()> {
/// let deployment = Deployment::new(scenario, ["a:7000", "b:7000", "c:7000"]);
/// let node = deployment.start(NodeId(0), "data")?;
/// match node.call(op).wait() {
///     Outcome::Ok(result) => println!("{result:?}"),
///     Outcome::Failed => println!("the call has had no effect"),
///     Outcome::Unknown => println!("the call may have had an effect, or may still have one"),
/// }
/// node.stop()
/// # }
/// ```
#[doc(alias("cluster", "production"))]
#[must_use]
pub struct Deployment<P: Protocol> {
    scenario: Scenario<P>,
    options: Options,
}

#[derive(Clone)]
struct Options {
    addresses: Vec<String>,
    unit: Duration,
    timeout: Duration,
    open_calls: Option<u16>,
    process_ids: Option<u16>,
    log: Arc<dyn Fn(&str) + Send + Sync>,
}

impl<P: Protocol> Deployment<P> {
    /// A deployment of a [deployable](Scenario::deployable) scenario, with one node for each
    /// address. An address has the form `host:port`, with a host name or an IP address.
    ///
    /// A node listens at its own address, for which it may also get `0.0.0.0` as the host. It looks
    /// up the names of its peers every two seconds, so they need not exist yet.
    pub fn new(scenario: Scenario<P>, addresses: impl IntoIterator<Item: ToString>) -> Self {
        let options = Options {
            addresses: addresses.into_iter().map(|address| address.to_string()).collect(),
            unit: USUAL_UNIT,
            timeout: USUAL_TIMEOUT,
            open_calls: None,
            process_ids: None,
            log: Arc::new(|line| _ = writeln!(io::stderr(), "seedbed: {line}")),
        };
        Deployment { scenario, options }
    }

    /// Sets the length of the protocol's unit of time, from a millisecond to an hour. The default
    /// is 10 milliseconds.
    pub fn unit(mut self, unit: Duration) -> Self {
        self.options.unit = unit;
        self
    }

    /// Changes the protocol's configuration, after all changes of the scenario itself.
    pub fn configure(mut self, change: impl Fn(&mut P::Config) + Send + Sync + 'static) -> Self {
        self.scenario = self.scenario.when_deployed(move |scenario| scenario.with(&change));
        self
    }

    /// Sets how long a [call](Handle::call) may take. The default is 5 seconds.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.options.timeout = timeout;
        self
    }

    /// Sets how many calls the protocol may have open at a node. Further calls wait, in order.
    ///
    /// The default is 64, or one less than the [`process_ids`](Self::process_ids) if that is
    /// less. It is 1 if the scenario [needs](Scenario::needs) a node for each client, or otherwise
    /// can't have more clients than nodes.
    #[doc(alias = "concurrency")]
    pub fn open_calls(mut self, calls: u16) -> Self {
        self.options.open_calls = Some(calls);
        self
    }

    /// Gives each node only so many process identifiers, instead of its share of 60,000. With few
    /// of them, a short test shows whether the protocol can
    /// [use them again](Scenario::reuses_call_ids).
    pub fn process_ids(mut self, count: u16) -> Self {
        self.options.process_ids = Some(count);
        self
    }

    /// Sets the function that gets a node's warnings. By default they go to standard error. The
    /// node and [`start`](Self::start) wait for it, so it must not wait for a call or for a handle.
    pub fn log(mut self, log: impl Fn(&str) + Send + Sync + 'static) -> Self {
        self.options.log = Arc::new(log);
        self
    }

    /// Starts the node `me` on a thread of its own, and blocks until it has booted. It does not
    /// wait for other nodes. The node keeps its files in `folder`, which is created if necessary,
    /// and which several nodes may share.
    ///
    /// # Errors
    /// - If the scenario is not deployable, is [never deployed](Scenario::never_deployed), or
    ///   [needs](Scenario::needs) something that a deployment lacks, such as a lossless network.
    /// - If a setting is invalid, or the node can't listen at its address.
    /// - If the folder can't be used, if the node already runs there, or if its files are from a
    ///   protocol with other types or from a deployment with another number of nodes.
    pub fn start(&self, me: NodeId, folder: impl Into<PathBuf>) -> io::Result<Handle<P>> {
        let world = DeployedWorld::new(&self.scenario, self.options.addresses.len());
        let node = self.options.start(world, me, folder.into())?;
        Ok(Handle::new(node, self.options.timeout))
    }
}

impl Options {
    fn start(
        &self,
        world: Result<DeployedWorld, String>,
        me: NodeId,
        folder: PathBuf,
    ) -> io::Result<RunningNode> {
        let world = world.map_err(|reason| io::Error::new(ErrorKind::InvalidInput, reason))?;
        let mut usual_open_calls = if world.shares_nodes { USUAL_OPEN_CALLS } else { 1 };
        if let Some(count @ 2..) = self.process_ids {
            usual_open_calls = usual_open_calls.min(count - 1);
        }
        let settings = NodeSettings {
            me,
            addresses: self.addresses.clone(),
            folder,
            unit: self.unit,
            open_calls: self.open_calls.unwrap_or(usual_open_calls),
            process_ids: self.process_ids,
            reuses_call_ids: world.reuses_call_ids,
            has_tested_restarts: world.tests_restarts_of(me),
            syncs_each_save: world.syncs_each_save,
            log: Arc::clone(&self.log),
        };
        let node = RunningNode::start(world.instance, settings)?;
        if world.has_untested_losses {
            (self.log)(
                "UDP loses messages, but no world of the scenario does: check it with `losses`, or \
                 deploy it with `fifo`, which runs over TCP",
            );
        }
        Ok(node)
    }
}

/// A derived implementation would require `P: Clone`.
impl<P: Protocol> Clone for Deployment<P> {
    fn clone(&self) -> Self {
        Deployment { scenario: self.scenario.clone(), options: self.options.clone() }
    }
}

impl<P: Protocol> Debug for Deployment<P> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {:?}", self.scenario.name, self.options.addresses)
    }
}
