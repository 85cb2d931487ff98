//! One node in this process, and the clients of the scenario's workload that call it.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use seedbed_support::plural::{counted, counted_as};

use crate::protocol::{NodeId, Outcome, ProcessId};
use crate::world::{Caller, Instance, Ret, Words};

use super::call_ids::CallIds;
use super::client::Client;
use super::inbox::Tell;
use super::names::ProcessNames;
use super::node::NodeContext;
use super::peers::Peers;
use super::platform::Task;
use super::tables::Held;
use super::time::Clock;
use super::{
    BoundNode, Setup, USUAL_UNIT, executor, make_folder, require_deployable, uses_datagrams,
};

/// The identity, peers and storage of the node that [`serve`] runs.
#[doc(alias = "node configuration")]
#[derive(Clone, Copy, Debug)]
pub struct Place<'a> {
    /// The identifier of this node.
    pub me: NodeId,
    /// The addresses of all nodes, including this one, indexed by node.
    pub peers: &'a [SocketAddr],
    /// The folder for the files of this node's disk. It is created if necessary.
    pub disk: &'a Path,
    /// The seed for the protocol's choices and for the durations of timers.
    pub seed: u64,
}

/// Runs one node, together with the clients whose first call goes to that node, until the process
/// ends. The node keeps the settings of the scenario's world. To make calls of your own, or to
/// configure the protocol for a real network, use a `Deployment`.
///
/// `tell` receives a log line when a step begins, when a call ends, when a client is done, and when
/// another node sends messages of other types. A client stops if its next call goes to another
/// node, because clients can't reach other processes. When a node is restarted, its clients start
/// their workload again, with new process identifiers.
///
/// # Errors
/// If the address or the disk can't be used, if the disk was saved with other types, if the number
/// of addresses is wrong, or if the scenario is not deployable. If the protocol
/// [exits](crate::protocol::Context::exit), that is an error, too, and the caller should end the
/// process.
#[doc(alias = "run a node")]
pub fn serve(
    instance: &Arc<Instance>,
    place: Place<'_>,
    tell: impl Fn(&str) + Send + Sync + 'static,
) -> io::Result<()> {
    let instance = &Instance::entered(instance);
    let nodes = instance.settings().nodes as usize;
    if place.peers.len() != nodes || place.me.index() >= nodes {
        let reason = format!(
            "the scenario has {}, but this node is {} and was given {}: give one address for each \
             node",
            counted(nodes, "node"),
            place.me,
            counted_as(place.peers.len(), "address", "addresses")
        );
        return Err(io::Error::new(io::ErrorKind::InvalidInput, reason));
    }
    require_deployable(instance)?;
    let tell: Tell = Arc::new(tell);
    if nodes > 1 && uses_datagrams(instance) && !instance.settings().may_lose_messages() {
        tell(
            "warning: the scenario's world loses no message, so its protocol may retransmit none. \
             A `Deployment` configures it for a real network",
        );
    }
    executor()?.block_on(async {
        let folder = &make_folder(place.disk).await?;
        let setup = Setup {
            instance,
            peers: Peers::fixed(place.me, place.peers, Arc::clone(&tell)),
            folder,
            seed: place.seed,
            clock: Clock::of(instance, Instant::now(), USUAL_UNIT),
            syncs_each_save: instance.settings().faults.lost_saves == 0,
            ids: None,
            tell,
            tells_steps: true,
        };
        let node = setup.bind().await?;
        start_clients(&node).await?;
        node.run().await
    })
}

/// How many generations of names the former lives of clients may have used, if none was kept. The
/// first format of disks comes without names, and a life then used at most one for each call.
fn unsaved_names(disk: &Path, calls: u32) -> io::Result<u16> {
    for file in std::fs::read_dir(disk)? {
        let path = file?.path();
        let is_disk = path.extension().is_some_and(|turn| turn == "even" || turn == "odd");
        if is_disk && std::fs::read(&path)?.first().is_some_and(|first| *first > 0) {
            return Ok(u16::try_from(calls).unwrap_or(u16::MAX));
        }
    }
    Ok(0)
}

/// Starts the clients whose first call goes to this node.
async fn start_clients(node: &BoundNode) -> io::Result<()> {
    let NodeContext { instance, me, dir, port, .. } = &node.context;
    let ports = NodeId::all(instance.nodes()).map(|node| (node == *me).then(|| Arc::clone(port)));
    let ports = ports.collect::<Vec<_>>();
    let clients = u16::try_from(instance.settings().clients).expect("parameters are validated");
    let first = |client| {
        let process = ProcessId(client);
        instance.machine.next_call(&Caller { client, process, number: 0, last: None })
    };
    let here = (0..clients).filter(|client| first(*client).is_some_and(|(node, _)| node == *me));
    let here: Vec<_> = here.collect();
    if here.is_empty() {
        return Ok(());
    }
    if CallIds::are_saved(dir, *me) {
        let reason = "a `Deployment` has used this folder, and the workload's clients could get \
                      the identifiers of its calls: give the scenario no clients";
        return Err(io::Error::new(io::ErrorKind::InvalidInput, reason));
    }
    let unsaved = unsaved_names(dir, instance.settings().calls)?;
    let names = Arc::new(ProcessNames::open(dir, *me, clients, unsaved).await?);
    for id in here {
        let tell = Arc::clone(&node.inbox.tell);
        let tell_end = Arc::clone(&tell);
        let client = Client {
            id,
            clients,
            tables: Arc::clone(&node.inbox.tables),
            ports: ports.clone(),
            on_outcome: Arc::new(move |call, outcome| {
                tell_end(&format!("{call} ends: {}", outcome_text(outcome)));
            }),
            names: Some(Arc::clone(&names)),
            randomness: None,
        };
        Task::spawn(async move {
            tell(&match client.run().await {
                Ok(None) => format!("client {id} is done"),
                Ok(Some(node)) => format!("client {id} stops here: its next call goes to {node}"),
                Err(error) => format!("client {id} stops here: its id can't be saved: {error}"),
            });
        });
    }
    Ok(())
}

fn outcome_text(outcome: &Outcome<Held<Ret>>) -> String {
    match outcome {
        Outcome::Ok(ret) => ret.model.outcome(&Outcome::Ok(ret.value)),
        Outcome::Failed => "Failed".to_owned(),
        Outcome::Unknown => "Unknown".to_owned(),
    }
}
