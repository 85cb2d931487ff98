//! The runtime on real sockets: one node in this process, and the clients that call it.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use seedbed_support::plural::{counted, counted_as};

use crate::protocol::{Circumstances, NodeId, ProcessId};
use crate::world::{Caller, Instance, Links, Transition, Words};

use super::boots::Boot;
use super::client::{self, ClientPort};
use super::files::Directory;
use super::inbox::Tell;
use super::log::Log;
use super::names::ProcessNames;
use super::node::{self, NodeContext};
use super::platform::time::Instant;
use super::platform::{self, task};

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
/// ends. The node uses TCP if the scenario has [connections](crate::protocol::connections), or else
/// UDP.
///
/// `tell` receives a log line when a step begins, when a call ends, when a client is done, and when
/// another node sends messages of other types. A client stops if its next call goes to another
/// node, because clients can't reach other processes. When a node is restarted, its clients start
/// their workload again, with new process identifiers.
///
/// # Errors
/// If the address or the disk can't be used, if the disk was saved with other types, if the number
/// of addresses is wrong, or if the scenario is not deployable. A scenario with FIFO links needs
/// connections, because a node that has crashed no longer knows how many messages a link has
/// delivered. If the protocol [exits](crate::protocol::Context::exit), that is an error, too, and
/// the caller should end the process.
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
    if let Some(reason) = obstacle(instance) {
        return Err(io::Error::new(io::ErrorKind::Unsupported, reason));
    }
    let tell: Tell = Arc::new(tell);
    let tell_step = Arc::clone(&tell);
    let model = Arc::clone(&instance.machine);
    let sink = Box::new(move |action: &Transition| tell_step(&action.words(&*model)));
    let port = Arc::new(ClientPort::new());
    // Rare timers have a budget in tests only.
    let unlimited = instance.settings().with(|it| it.faults.rare_timers = u32::MAX);
    let mut context = NodeContext {
        instance: Arc::new(instance.with_settings(unlimited)),
        me: place.me,
        peers: place.peers.to_vec(),
        dir: place.disk.to_owned(),
        seed: place.seed,
        born: Instant::now(),
        skew: 0,
        timers: None,
        fifo_faults: None,
        log: Arc::new(Log::new(instance, Vec::new(), Some(sink))),
        port: Arc::clone(&port),
        tell: Arc::clone(&tell),
        deployment: Circumstances::deployed(),
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        make_folder(place.disk).await?;
        open_layers(&mut context).await?;
        start_clients(instance, place, &port, &tell).await?;
        node::run(context).await
    })
}

/// Why a scenario can't run on real sockets.
fn obstacle(instance: &Instance) -> Option<&'static str> {
    let layers = instance.layers();
    if layers.files.is_some() && layers.record_codec.is_none() {
        Some("the scenario has files: add `.deployable_on_files()` to it")
    } else if !instance.machine.is_deployable() {
        Some("the scenario is not deployable: add `.deployable()` to it")
    } else if instance.settings().links == Links::Fifo
        && instance.nodes() > 1
        && !instance.has_connections()
    {
        Some("the scenario needs FIFO links, but UDP may reorder datagrams: turn on `connections`")
    } else {
        None
    }
}

/// Opens a node's real files, and counts its boot, if its scenario needs that.
async fn open_layers(context: &mut NodeContext) -> io::Result<()> {
    let NodeContext { instance, me, dir, port, deployment, .. } = context;
    let layers = instance.layers();
    if let Some(codec) = layers.record_codec {
        let folder = dir.join(format!("{me}.files"));
        make_folder(&folder).await?;
        deployment.real_files = Some(Arc::new(Directory::open(&folder, codec)?));
    }
    if layers.connections.is_some() || layers.reports_power_loss {
        let boot = Boot::begin(dir, *me).await?;
        (deployment.incarnation, deployment.lost_power) = (boot.incarnation, boot.lost_power);
        let port = Arc::clone(port);
        // If this fails, the next boot only learns of the same power loss again.
        task::spawn(async move {
            port.opened().await;
            boot.complete().await
        });
    }
    Ok(())
}

/// Makes the folder of a disk, if it is not there yet.
async fn make_folder(folder: &Path) -> io::Result<()> {
    if folder.is_dir() {
        return Ok(());
    }
    std::fs::create_dir_all(folder)?;
    match folder.parent().filter(|parent| !parent.as_os_str().is_empty()) {
        Some(parent) => platform::sync_folder(parent).await,
        None => platform::sync_folder(Path::new(".")).await,
    }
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
async fn start_clients(
    instance: &Arc<Instance>,
    Place { me, disk, .. }: Place<'_>,
    port: &Arc<ClientPort>,
    tell: &Tell,
) -> io::Result<()> {
    let ports = NodeId::all(instance.nodes()).map(|node| (node == me).then(|| Arc::clone(port)));
    let ports = ports.collect::<Vec<_>>();
    let clients = u16::try_from(instance.settings().clients).expect("parameters are validated");
    let first = |client| {
        let process = ProcessId(client);
        instance.machine.next_call(&Caller { client, process, number: 0, last: None })
    };
    let here = (0..clients).filter(|client| first(*client).is_some_and(|(node, _)| node == me));
    let here: Vec<_> = here.collect();
    if here.is_empty() {
        return Ok(());
    }
    let unsaved = unsaved_names(disk, instance.settings().calls)?;
    let names = Arc::new(ProcessNames::open(disk, me, clients, unsaved).await?);
    for client in here {
        let (instance, ports, tell) = (Arc::clone(instance), ports.clone(), Arc::clone(tell));
        let names = (Some(Arc::clone(&names)), None);
        task::spawn(async move {
            let (tell_end, model) = (Arc::clone(&tell), Arc::clone(&instance.machine));
            let on_outcome = Arc::new(move |call, outcome| {
                tell_end(&format!("{call} ends: {}", model.outcome(&outcome)));
            });
            match client::run_named(instance, client, ports, on_outcome, names).await {
                Ok(None) => tell(&format!("client {client} is done")),
                Ok(Some(node)) => {
                    tell(&format!("client {client} stops here: its next call goes to {node}"))
                }
                Err(error) => {
                    tell(&format!("client {client} stops here: its id can't be saved: {error}"))
                }
            }
        });
    }
    Ok(())
}
