//! The methods of the builder that set the nodes and their machines.

use std::process::Termination;
use std::time::{Duration, SystemTime};

use seedbed_programs::clusters::file::Command;
use seedbed_programs::clusters::template::literal;
use seedbed_programs::harness::date::Date;

use super::Cluster;
#[cfg(feature = "tokio")]
use crate::client::Client;
use crate::client::{BlockingClient, Object};
use crate::groups::{ClientGroup, Server};
use crate::node::Node;
use crate::program::Program;

/// The nodes and their machines.
impl<O: Object> Cluster<O> {
    /// Adds a server for each of the host `names`, which runs `main` on the runtime of
    /// `#[tokio::main]`. The server must listen at `port` on all interfaces, and must not return.
    /// A worker that listens at no port has the port 0.
    #[cfg(feature = "tokio")]
    pub fn servers<T: Termination>(
        self,
        names: impl IntoIterator<Item: Into<String>>,
        port: u16,
        main: impl AsyncFnOnce(Node) -> T + Send + 'static,
    ) -> Self {
        self.server(Server::new(names, Program::new(main)).port(port))
    }

    /// Adds a server for each of the host `names`, which runs the plain closure `main`. That may
    /// start any runtime. The server must listen at `port` on all interfaces, and must not return.
    /// A worker that listens at no port has the port 0.
    pub fn blocking_servers<T: Termination>(
        self,
        names: impl IntoIterator<Item: Into<String>>,
        port: u16,
        main: impl FnOnce(Node) -> T + Send + 'static,
    ) -> Self {
        self.server(Server::new(names, Program::blocking(main)).port(port))
    }

    /// Adds a server with the host name `name` that runs an outside command, such as
    /// `redis-server --protected-mode no`, and listens at `port`.
    ///
    /// The `line` is split into words, and gets no shell. It may have the placeholders of a cluster
    /// file, such as `{here}` for the folder of the package.
    pub fn server_command(
        self,
        name: impl Into<String>,
        port: u16,
        line: impl Into<String>,
    ) -> Self {
        self.server(Server::new([name], Program::command(line)).port(port))
    }

    /// The former name of [`server_command`](Self::server_command).
    #[deprecated = "use `server_command`"]
    pub fn command(self, name: impl Into<String>, port: u16, line: impl Into<String>) -> Self {
        self.server_command(name, port, line)
    }

    /// Adds servers that need more than a port, such as a start order, a setup or files.
    pub fn server(self, server: Server) -> Self {
        self.with(|it| it.servers.push(server.group))
    }

    /// Adds `count` clients, which each run `main` on the runtime of `#[tokio::test]`. They start
    /// when all servers listen.
    #[cfg(feature = "tokio")]
    pub fn clients<T: Termination>(
        self,
        count: usize,
        main: impl AsyncFnOnce(Client<O>) -> T + Send + 'static,
    ) -> Self {
        let names = self.definition.client_names(count);
        self.client_group(ClientGroup::new(names, main))
    }

    /// Adds `count` clients, which each run the plain closure `main`. They start when all servers
    /// listen.
    pub fn blocking_clients<T: Termination>(
        self,
        count: usize,
        main: impl FnOnce(BlockingClient<O>) -> T + Send + 'static,
    ) -> Self {
        let names = self.definition.client_names(count);
        self.client_group(ClientGroup::blocking(names, main))
    }

    /// Adds `count` clients that run an outside command. Like a client of a cluster file, it reads
    /// each step or call as a line of JSON, and answers with one such as `{"type": "ok"}`.
    pub fn client_command(self, count: usize, line: impl Into<String>) -> Self {
        let names = self.definition.client_names(count);
        self.client_group(ClientGroup::command(names, line))
    }

    /// Adds clients that need their own names, files or variables.
    pub fn client_group(self, clients: ClientGroup<O>) -> Self {
        self.with(|it| it.clients.push(clients.group))
    }

    /// Sets a program such as a migration, which runs when the servers are ready and before the
    /// clients start. It has a machine of its own, and must succeed. No fault happens meanwhile.
    ///
    /// # Panics
    /// If the cluster has such a program already.
    #[track_caller]
    pub fn before_load(self, program: Program) -> Self {
        let earlier = self.definition.file.before_load.as_ref().map(|it| &it.command);
        assert!(
            earlier.is_none_or(|it| *it == Command::default()),
            "a cluster has only one `before_load`"
        );
        self.with(|it| {
            it.file.before_load.get_or_insert_default().command = program.command;
            it.before_load = program.main;
        })
    }

    /// Sets the time that the program [before the load](Self::before_load) may take. The default is
    /// a minute.
    pub fn before_load_timeout(self, time: Duration) -> Self {
        self.with(|it| {
            it.file.before_load.get_or_insert_default().timeout = Some(time.as_secs_f64())
        })
    }

    /// Sets an environment variable of all nodes.
    pub fn env(self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.with(|it| _ = it.file.environment.insert(name.into(), literal(&value.into()).into()))
    }

    /// Sets the date of the nodes' wall clocks when a run begins, in UTC, such as `2030-01-31` or
    /// `2030-01-31T12:00:00Z`. The default is `2023-11-14T22:13:20Z`.
    ///
    /// A [setup](crate::Server::setup) sees a clock two days before that date. Files that exist
    /// before a run show 2023-11-13 as their time of modification, even if the date is earlier.
    pub fn date(self, date: &str) -> Self {
        self.with(|it| it.file.date = Some(date.into()))
    }

    /// Sets the [`date`](Self::date) to `time`. With `SystemTime::now()`, a fresh certificate is
    /// valid, but a seed may have another run each time.
    pub fn date_at(self, time: SystemTime) -> Self {
        self.date(&Date::from(time).to_string())
    }
}
