//! A node on a thread of its own, which a program starts, calls and stops.

use std::fs::{File, TryLockError};
use std::io::{self, ErrorKind};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, OnceLock, mpsc as blocking_mpsc};
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

use seedbed_engine::machines::Erased;
use seedbed_support::panics::panic_message;
use tokio::sync::Semaphore;
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};

use crate::protocol::NodeId;
use crate::world::Instance;

use super::call_ids::{CallIds, processes_per_node};
use super::calls::{Dispatcher, OpenCall, Submitted};
use super::disk::at;
use super::fifo::FifoLinks;
use super::inbox::Arrival;
use super::peers::Peers;
use super::platform::{Task, race, random_number, sleep};
use super::time::Clock;
use super::{Setup, Transport, executor, make_folder, require_deployable, uses_datagrams};

/// How long a node that stops waits for its peers to acknowledge the messages of its FIFO links.
const LINGER: Duration = Duration::from_secs(1);

/// The shortest and the longest unit of time. Timers have a resolution of a millisecond.
const UNITS: std::ops::RangeInclusive<Duration> =
    Duration::from_millis(1)..=Duration::from_hours(1);

/// The settings of one node. `seedbed::runtime::Deployment` describes them.
#[derive(Clone)]
#[allow(missing_docs, reason = "the builder describes the fields")]
pub struct NodeSettings {
    pub me: NodeId,
    pub addresses: Vec<String>,
    pub folder: PathBuf,
    pub unit: Duration,
    pub open_calls: u16,
    pub process_ids: Option<u16>,
    pub reuses_call_ids: bool,
    pub has_tested_restarts: bool,
    pub syncs_each_save: bool,
    pub log: Arc<dyn Fn(&str) + Send + Sync>,
}

/// How a node has ended. An `io::Error` can't be cloned for each thread that asks.
type Ending = Result<(), (ErrorKind, String)>;

enum Command {
    Call(Submitted),
    Stop,
}

/// A node that has booted. It stops when this is dropped.
pub struct RunningNode {
    commands: UnboundedSender<Command>,
    /// Cleared when the node ends, before that ends its open calls.
    is_running: Arc<AtomicBool>,
    /// Set when the node has closed its socket and its files.
    ending: Arc<OnceLock<Ending>>,
    /// The node's thread, which calls the program's log, and can't wait for its own end.
    thread: ThreadId,
}

struct ClearedOnDrop(Arc<AtomicBool>);

impl Drop for ClearedOnDrop {
    fn drop(&mut self) {
        self.0.store(false, SeqCst);
    }
}

impl RunningNode {
    /// Starts a node of an instance that has one node for each address, and waits for its boot.
    ///
    /// # Errors
    /// If the settings are invalid, or the node can't use its address or its folder.
    pub fn start(instance: Arc<Instance>, settings: NodeSettings) -> io::Result<RunningNode> {
        require_deployable(&instance)?;
        settings.validate(&instance).map_err(|it| io::Error::new(ErrorKind::InvalidInput, it))?;
        let (commands, received) = mpsc::unbounded_channel();
        let (booted, has_booted) = blocking_mpsc::channel();
        let ending = Arc::new(OnceLock::new());
        let is_running = Arc::new(AtomicBool::new(true));
        let running = ClearedOnDrop(Arc::clone(&is_running));
        let own_ending = Arc::clone(&ending);
        let builder = crate::process::stack::builder().name(format!("seedbed {}", settings.me));
        let spawned = builder.spawn(move || {
            let run = || {
                let executor = executor()?;
                // This is dropped before the executor, whose tasks have the open calls.
                let _running = running;
                executor.block_on(run(&instance, &settings, received, booted))
            };
            let result = catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(|panic| {
                let text = panic_message(&*panic).unwrap_or_default();
                Err(io::Error::other(format!("{} has panicked: {text}", settings.me)))
            });
            let _ = own_ending.set(result.map_err(|error| (error.kind(), error.to_string())));
        })?;
        let node = RunningNode { commands, is_running, ending, thread: spawned.thread().id() };
        if has_booted.recv().is_err() {
            node.join()?;
        }
        Ok(node)
    }

    /// Begins a call with an operation of the protocol.
    pub fn call(&self, op: Box<dyn Erased>, timeout: Duration) -> Arc<OpenCall> {
        let call = Arc::new(OpenCall::new(Instant::now().checked_add(timeout)));
        let _ = self.commands.send(Command::Call(Submitted { op, call: call.clone() }));
        // A command that is sent while the channel closes may stay in it.
        if self.commands.is_closed() {
            call.cancel();
        }
        call
    }

    /// Whether the node takes calls.
    pub fn is_running(&self) -> bool {
        self.is_running.load(SeqCst) && !self.commands.is_closed()
    }

    /// Blocks until the node has ended.
    ///
    /// # Errors
    /// If it has ended by itself, or if this is its own thread.
    pub fn join(&self) -> io::Result<()> {
        if thread::current().id() == self.thread {
            return Err(io::Error::new(ErrorKind::Deadlock, "a node can't wait for its own end"));
        }
        self.ending.wait().clone().map_err(|(kind, reason)| io::Error::new(kind, reason))
    }

    /// Stops the node, and blocks until it has ended, unless this is its own thread.
    ///
    /// # Errors
    /// If it had ended by itself.
    pub fn stop(&self) -> io::Result<()> {
        let _ = self.commands.send(Command::Stop);
        if thread::current().id() == self.thread { Ok(()) } else { self.join() }
    }
}

impl Drop for RunningNode {
    fn drop(&mut self) {
        let _ = self.stop();
    }
}

impl NodeSettings {
    fn validate(&self, instance: &Instance) -> Result<(), String> {
        let NodeSettings { me, unit, open_calls, .. } = *self;
        let nodes = instance.nodes();
        let most = processes_per_node(nodes);
        let process_ids = self.process_ids.unwrap_or(most);
        if me.0 >= nodes {
            Err(format!("this node is {me}, but the last address is that of n{}", nodes - 1))
        } else if !UNITS.contains(&unit) {
            Err(format!("`unit` is {unit:?}, but must be between a millisecond and an hour"))
        } else if process_ids > most {
            Err(format!("`process_ids` is {process_ids}, but each node has at most {most}"))
        } else if open_calls == 0 || open_calls >= process_ids {
            Err(format!(
                "`open_calls` is {open_calls}, but must be at least 1, and less than the \
                 {process_ids} process ids of a node"
            ))
        } else {
            Ok(())
        }
    }
}

/// Runs a node until it ends. Tells `booted` when it takes calls.
async fn run(
    instance: &Arc<Instance>,
    settings: &NodeSettings,
    commands: UnboundedReceiver<Command>,
    booted: blocking_mpsc::Sender<()>,
) -> io::Result<()> {
    let NodeSettings { me, ref folder, unit, syncs_each_save, .. } = *settings;
    let peers = Peers::resolve(me, &settings.addresses, &settings.log).await?;
    let folder = &make_folder(folder).await?;
    let lock = lock_folder(folder, me)?;
    // The executor drops this task, and so the lock, when the node has ended.
    Task::spawn(async move {
        let _lock = lock;
        std::future::pending::<()>().await;
    });
    if !settings.has_tested_restarts && CallIds::are_saved(folder, me) {
        (settings.log)(&format!(
            "{me} has restarted, but no world of the scenario crashes it, so it may have lost \
             state that the protocol needs: check the scenario with `crashes`"
        ));
    }
    let nodes = instance.nodes();
    let capacity = settings.process_ids.unwrap_or(processes_per_node(nodes));
    // Only datagrams can be dropped when they are stale.
    let may_reuse = settings.reuses_call_ids && uses_datagrams(instance);
    let ids = Arc::new(CallIds::open(folder, me, nodes, capacity, may_reuse).await?);
    let setup = Setup {
        instance,
        peers,
        folder,
        seed: random_number(),
        clock: Clock { start: Some(Instant::now()), unit },
        syncs_each_save,
        ids: Some(Arc::clone(&ids)),
        tell: Arc::clone(&settings.log),
        tells_steps: false,
    };
    let node = setup.bind().await?;
    let links = match &node.transport {
        Transport::Fifo(links) => Some(Arc::clone(links)),
        Transport::Datagrams(_) | Transport::Streams(_) => None,
    };
    let dispatcher = Dispatcher {
        inbox: Arc::clone(&node.inbox),
        ids,
        turn: tokio::sync::Mutex::new(()),
        permits: Arc::new(Semaphore::new(settings.open_calls.into())),
        has_warned: AtomicBool::new(false),
    };
    let port = Arc::clone(&node.context.port);
    Task::spawn(async move {
        port.opened().await;
        let _ = booted.send(());
        dispatch(Arc::new(dispatcher), commands, links).await;
    });
    node.run().await
}

/// Starts a task for each call, until the program stops the node.
async fn dispatch(
    dispatcher: Arc<Dispatcher>,
    mut commands: UnboundedReceiver<Command>,
    links: Option<Arc<FifoLinks>>,
) {
    while let Some(Command::Call(call)) = commands.recv().await {
        Task::spawn(Arc::clone(&dispatcher).run(call));
    }
    drop(commands);
    dispatcher.permits.close();
    if let Some(links) = links {
        race(links.flush(), sleep(LINGER)).await;
    }
    dispatcher.inbox.put(Arrival::Stop(Ok(())));
}

/// Keeps other processes from running this node in the same folder, until the file is closed.
fn lock_folder(folder: &Path, me: NodeId) -> io::Result<File> {
    let path = folder.join(format!("{me}.lock"));
    let file = File::create(&path).map_err(|error| at(&path, &error))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => {
            let reason = format!("{me} already runs in this folder");
            Err(at(&path, &io::Error::new(ErrorKind::ResourceBusy, reason)))
        }
        // Not every file system has locks.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(file),
    }
}
