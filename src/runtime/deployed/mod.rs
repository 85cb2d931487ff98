//! A node on a real machine: its sockets, its files, and the calls that a program makes there.
//!
//! The public items are for `seedbed::runtime::Deployment`, which gives them the protocol's types.

mod boots;
mod calls;
mod files;
mod running;
pub(super) mod serve;

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;

use crate::protocol::Circumstances;
use crate::world::{Instance, Links};

use super::call_ids::{self, CallIds};
use super::client::{self, ClientPort};
use super::fifo::{self, FifoLinks};
use super::inbox::{self, Arrival, Inbox, Tell};
use super::node::{self, Deployed, NodeContext};
use super::observer::Unobserved;
use super::peers::{self, Peers};
use super::platform::{self, Task};
use super::tables::{self, Tables};
use super::tcp::Streams;
use super::time::{self, Clock};
use super::transport::Transport;
use super::{disk, names, wire};

use boots::Boot;
pub use calls::OpenCall;
use files::Directory;
pub use running::{NodeSettings, RunningNode};

/// The length of a unit of time, unless a deployment sets another.
pub const USUAL_UNIT: Duration = Duration::from_millis(10);

/// How many messages of other nodes may wait in a node's inbox.
const INBOX_MESSAGES: usize = 256;

/// What a node on a real machine is made from.
struct Setup<'a> {
    instance: &'a Arc<Instance>,
    peers: Arc<Peers>,
    folder: &'a Path,
    seed: u64,
    clock: Clock,
    syncs_each_save: bool,
    ids: Option<Arc<CallIds>>,
    tell: Tell,
    tells_steps: bool,
}

/// A node that has its socket and its files, and has not booted yet.
struct BoundNode {
    context: NodeContext,
    transport: Transport,
    inbox: Arc<Inbox>,
    arrivals: UnboundedReceiver<Arrival>,
}

impl Setup<'_> {
    /// Binds the node's address, and opens its files in a folder that exists.
    async fn bind(self) -> io::Result<BoundNode> {
        let Setup { instance, peers, folder, ids, tell, tells_steps, .. } = self;
        let me = peers.me;
        let address = peers.own();
        let tables = Tables::new(instance.machine.without_audit());
        let (inbox, arrivals) = Inbox::new(tables, INBOX_MESSAGES, tell);
        let transport = bind(instance, peers, Arc::clone(&inbox)).await.map_err(|error| {
            io::Error::new(error.kind(), format!("{me} can't listen at {address}: {error}"))
        })?;
        let port = Arc::new(ClientPort::new());
        let circumstances = open_layers(instance, me, folder, &port).await?;
        let context = NodeContext {
            instance: Arc::clone(instance),
            me,
            dir: folder.to_owned(),
            seed: self.seed,
            clock: self.clock,
            skew: 0,
            syncs_each_save: self.syncs_each_save,
            timers: None,
            fifo_faults: None,
            log: Arc::new(Unobserved),
            port,
            deployment: Some(Deployed { circumstances, ids, tells_steps }),
        };
        Ok(BoundNode { context, transport, inbox, arrivals })
    }
}

impl BoundNode {
    async fn run(self) -> io::Result<()> {
        node::run(self.context, self.transport, self.inbox, self.arrivals).await
    }
}

/// Whether a scenario's messages travel as datagrams.
fn uses_datagrams(instance: &Instance) -> bool {
    !instance.has_connections() && instance.settings().links != Links::Fifo
}

async fn bind(instance: &Instance, peers: Arc<Peers>, inbox: Arc<Inbox>) -> io::Result<Transport> {
    if uses_datagrams(instance) {
        Transport::datagrams(peers, inbox).await
    } else if instance.has_connections() {
        Streams::listen(peers, inbox).map(Transport::Streams)
    } else {
        let may_lose = instance.settings().may_lose_messages();
        FifoLinks::listen(peers, inbox, may_lose).map(Transport::Fifo)
    }
}

/// Refuses a scenario whose values can't be serialized.
fn require_deployable(instance: &Instance) -> io::Result<()> {
    let layers = instance.layers();
    let reason = if layers.files.is_some() && layers.record_codec.is_none() {
        "the scenario has files: add `.deployable_on_files()` to it"
    } else if !instance.machine.is_deployable() {
        "the scenario is not deployable: add `.deployable()` to it"
    } else {
        return Ok(());
    };
    Err(io::Error::new(ErrorKind::Unsupported, reason))
}

/// Opens a node's real files, and counts its boot, if its scenario needs that.
async fn open_layers(
    instance: &Instance,
    me: crate::protocol::NodeId,
    folder: &Path,
    port: &Arc<ClientPort>,
) -> io::Result<Circumstances> {
    let mut circumstances = Circumstances::deployed();
    let layers = instance.layers();
    if let Some(codec) = layers.record_codec {
        let files = folder.join(format!("{me}.files"));
        make_folder(&files).await?;
        circumstances.real_files = Some(Arc::new(Directory::open(&files, codec)?));
    }
    if layers.connections.is_some() || layers.reports_power_loss {
        let boot = Boot::begin(folder, me).await?;
        circumstances.incarnation = boot.incarnation;
        circumstances.lost_power = boot.lost_power;
        let port = Arc::clone(port);
        Task::spawn(async move {
            port.opened().await;
            // If this fails, the next boot only learns of the same power loss again.
            let _ = boot.complete().await;
        });
    }
    Ok(circumstances)
}

/// Makes a folder and its parents, and makes their names durable. An earlier process may have made
/// them, and crashed before it has synced them. Returns the absolute path, because the program may
/// change its working directory while the node runs.
async fn make_folder(folder: &Path) -> io::Result<PathBuf> {
    let in_folder = |error: io::Error| {
        io::Error::new(error.kind(), format!("the folder `{}`: {error}", folder.display()))
    };
    let absolute = std::path::absolute(folder).map_err(in_folder)?;
    std::fs::create_dir_all(&absolute).map_err(in_folder)?;
    for parent in absolute.ancestors().skip(1) {
        match platform::sync_folder(parent).await {
            // This process has created nothing in a folder that it can't open or sync.
            Err(error) if is_foreign(error.kind()) => break,
            result => result.map_err(in_folder)?,
        }
    }
    Ok(absolute)
}

fn is_foreign(error: ErrorKind) -> bool {
    use ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem, Unsupported};
    matches!(error, InvalidInput | PermissionDenied | ReadOnlyFilesystem | Unsupported)
}

/// The executor of a node's tasks.
fn executor() -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread().enable_io().enable_time().build()
}
