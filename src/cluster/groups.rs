//! The builders of servers and of clients that run the same program.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;
use std::net::Ipv4Addr;
use std::process::Termination;
use std::time::Duration;

use seedbed_programs::clusters::file::{self, Command, Ready};

#[cfg(feature = "tokio")]
use crate::client::Client;
use crate::client::{BlockingClient, Object, Steps};
#[cfg(feature = "tokio")]
use crate::node::{Flavor, block_on};
use crate::node::{Main, Stage};
use crate::program::{Program, strings};

/// Nodes that run the same programs.
#[derive(Default)]
pub(crate) struct Group {
    pub table: file::Group,
    pub closures: BTreeMap<Stage, Main>,
}

impl Group {
    fn new(names: Vec<String>, program: Program) -> Group {
        let mut group = Group::default();
        group.table.command = group.add(Stage::Main, program);
        group.table.names = names;
        group
    }

    /// Keeps the closure of `program` if it has one, and returns its command.
    fn add(&mut self, stage: Stage, program: Program) -> Command {
        self.closures.extend(program.main.map(|main| (stage, main)));
        program.command
    }
}

impl fmt::Debug for Group {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.table.names.fmt(f)
    }
}

/// Defines the methods that servers and clients share.
macro_rules! methods_of_nodes {
    () => {
        /// Sets a program such as `initdb` that prepares each node's folder. It runs once for the
        /// whole test, and reaches no other node. Each run starts from the files that it leaves.
        ///
        /// # Panics
        /// If these nodes have a setup already.
        #[track_caller]
        pub fn setup(mut self, program: Program) -> Self {
            assert!(self.group.table.setup.is_none(), "a node has only one `setup`");
            self.group.table.setup = Some(self.group.add(Stage::Setup, program));
            self
        }

        /// Puts a file into each node's folder, before its `setup`. The `path` and the `text` may
        /// have [placeholders](crate#placeholders).
        pub fn file(mut self, path: impl Into<String>, text: impl Into<String>) -> Self {
            self.group.table.files.insert(path.into(), text.into());
            self
        }

        /// Sets an environment variable of these nodes. The `value` may have
        /// [placeholders](crate#placeholders).
        pub fn env(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
            self.group.table.environment.insert(name.into(), value.into().into());
            self
        }

        /// Sets the address of each node. By default, addresses count from 10.0.0.1.
        pub fn addresses(mut self, addresses: impl IntoIterator<Item: Into<Ipv4Addr>>) -> Self {
            self.group.table.addresses = Some(addresses.into_iter().map(Into::into).collect());
            self
        }

        /// Names for each node an earlier one, on whose side it is in every partition. All servers
        /// are earlier than all clients.
        pub fn beside(mut self, names: impl IntoIterator<Item: Into<String>>) -> Self {
            self.group.table.beside = Some(strings(names));
            self
        }
    };
}

/// What follows if a server returns or exits by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OnExit {
    /// The run violates [`NODES_KEEP_RUNNING`](crate::property::NODES_KEEP_RUNNING).
    Fail,
    /// The server starts again after a second, even if it has never been ready.
    Restart,
    /// The server stays down.
    StayDown,
}

/// One or more servers that run the same program, for [`Cluster::server`](crate::Cluster::server).
///
/// A server without a [`port`](Server::port) and a [`ready_log`](Server::ready_log) is a worker,
/// which is ready as soon as it has started. Faults hit it like any other server.
#[derive(Debug)]
#[must_use = "a server does nothing until it is added to a cluster"]
pub struct Server {
    pub(crate) group: Group,
}

impl Server {
    /// A server for each of the host `names`. Its `program` must not return.
    pub fn new(names: impl IntoIterator<Item: Into<String>>, program: Program) -> Server {
        Server { group: Group::new(strings(names), program) }.port(0)
    }

    fn ready(&mut self) -> &mut Ready {
        self.group.table.ready.get_or_insert_default()
    }

    /// Sets the port at which a ready server listens, on all interfaces. 0 stands for none.
    pub fn port(mut self, port: u16) -> Self {
        self.ready().port = Some(port);
        self
    }

    /// Sets a `text` that a server must log before it is ready for the first time, on standard
    /// output or standard error. It may have [placeholders](crate#placeholders). A server that also
    /// has a [`port`](Server::port) must both log the text and listen.
    pub fn ready_log(mut self, text: impl Into<String>) -> Self {
        self.ready().log = Some(text.into());
        self
    }

    /// Sets the time in which a server must get ready. The default is 20 seconds.
    pub fn ready_timeout(mut self, time: Duration) -> Self {
        self.ready().timeout = Some(time.as_secs_f64());
        self
    }

    /// Adds earlier servers that must be ready before these first start. A restart waits for none.
    pub fn after(mut self, names: impl IntoIterator<Item: Into<String>>) -> Self {
        self.group.table.after.get_or_insert_default().extend(strings(names));
        self
    }

    /// Lets these servers first start at this `time` after the beginning of the load.
    ///
    /// They join while faults strike, so their [`ready_timeout`](Server::ready_timeout) counts from
    /// the end of the load. If shrinking cuts the load short before `time`, they join at its end.
    pub fn joins_at(mut self, time: Duration) -> Self {
        self.group.table.joins_at = Some(time.as_secs_f64());
        self
    }

    /// Sets the version with which a server restarts once the load has begun. It finds the files of
    /// the old one. The test is vacuous unless a fault restarts each such server in some run.
    pub fn upgrade(mut self, program: Program) -> Self {
        self.group.table.upgrade = Some(self.group.add(Stage::Upgrade, program));
        self
    }

    /// Sets what follows if a server returns or exits by itself. By default, that fails the test.
    pub fn on_exit(mut self, action: OnExit) -> Self {
        self.group.table.on_exit = Some(match action {
            OnExit::Fail => file::OnExit::Fail,
            OnExit::Restart => file::OnExit::Restart,
            OnExit::StayDown => file::OnExit::StayDown,
        });
        self
    }

    methods_of_nodes!();
}

/// Clients that run the same program, for [`Cluster::client_group`](crate::Cluster::client_group).
#[derive(Debug)]
#[must_use = "clients do nothing until they are added to a cluster"]
pub struct ClientGroup<O = Steps> {
    pub(crate) group: Group,
    object: PhantomData<fn() -> O>,
}

impl<O: Object> ClientGroup<O> {
    pub(crate) fn of(names: Vec<String>, program: Program) -> Self {
        ClientGroup { group: Group::new(names, program), object: PhantomData }
    }

    /// A client for each of the host `names`, which runs `main` on the runtime of `#[tokio::test]`.
    #[cfg(feature = "tokio")]
    pub fn new<T: Termination>(
        names: impl IntoIterator<Item: Into<String>>,
        main: impl AsyncFnOnce(Client<O>) -> T + Send + 'static,
    ) -> Self {
        let main = |node| block_on(Flavor::CurrentThread, main(Client::new(node)));
        ClientGroup::of(strings(names), Program::blocking(main))
    }

    /// A client for each of the host `names`, which runs the plain closure `main`.
    pub fn blocking<T: Termination>(
        names: impl IntoIterator<Item: Into<String>>,
        main: impl FnOnce(BlockingClient<O>) -> T + Send + 'static,
    ) -> Self {
        ClientGroup::of(strings(names), Program::blocking(|node| main(BlockingClient::new(node))))
    }

    /// A client for each of the host `names`, which runs an [outside command](Program::command).
    /// That reads each step or call as a line of JSON, and answers with one such as
    /// `{"type": "ok"}`.
    pub fn command(names: impl IntoIterator<Item: Into<String>>, line: impl Into<String>) -> Self {
        ClientGroup::of(strings(names), Program::command(line))
    }

    /// Like [`command`](Self::command), but each client chooses its own calls, and prints their
    /// invocations and responses as lines of JSON.
    #[cfg(feature = "history")]
    pub fn own_history(
        names: impl IntoIterator<Item: Into<String>>,
        line: impl Into<String>,
    ) -> Self {
        let mut clients = ClientGroup::command(names, line);
        clients.group.table.own_history = Some(true);
        clients
    }

    methods_of_nodes!();
}
