//! The builder of a cluster.

use std::marker::PhantomData;
use std::ops::Range;
use std::process::{ExitCode, Termination};
use std::time::Duration;

#[cfg(feature = "tokio")]
use crate::client::Client;
use crate::client::{BlockingClient, Object, Steps};
use crate::definition::{Definition, Group, Program};
use crate::fault::{Fault, Target};
use crate::node::{self, Node};
#[cfg(feature = "tokio")]
use crate::node::{Flavor, block_on};
use crate::report::Report;

/// Servers and their clients, with the faults that hit them. `O` is what the clients get from the
/// seed.
///
/// A closure may return what a `#[test]` may: nothing, or a `Result`.
#[must_use = "a cluster does nothing until it is simulated"]
pub struct Cluster<O = Steps> {
    definition: Definition,
    object: PhantomData<O>,
}

impl Default for Cluster {
    fn default() -> Cluster {
        Cluster::new()
    }
}

/// Takes the only step of a client, and runs `main` in it.
fn in_one_step<T: Termination>(node: Node, main: impl FnOnce() -> T) -> ExitCode {
    let mut client = BlockingClient::<Steps>::new(node);
    let step = client.next();
    let status = main().report();
    if let Some(step) = step.filter(|_| status == ExitCode::SUCCESS) {
        step.ok();
        client.for_each(drop);
    }
    status
}

impl Cluster {
    /// A cluster without nodes and without faults.
    pub fn new() -> Cluster {
        Cluster { definition: Definition::new(), object: PhantomData }
    }

    /// A cluster of one node that runs `main` once for each seed, on the runtime of
    /// `#[tokio::main]`. This repeats a flaky test under other orders of its threads.
    #[cfg(feature = "tokio")]
    pub fn single<T: Termination>(main: impl AsyncFnOnce() -> T + Send + 'static) -> Cluster {
        // The runtime starts before the step, so that the preemptions go to `main`.
        Cluster::of_one_node(|node| {
            let runtime =
                block_on(Flavor::MultiThread, async { tokio::runtime::Handle::current() });
            in_one_step(node, || runtime.block_on(main()))
        })
    }

    /// A cluster of one node that runs the plain closure `main` once for each seed. This repeats a
    /// flaky test under other orders of its threads.
    pub fn blocking_single<T: Termination>(main: impl FnOnce() -> T + Send + 'static) -> Cluster {
        Cluster::of_one_node(|node| in_one_step(node, main))
    }

    fn of_one_node(main: impl FnOnce(Node) -> ExitCode + Send + 'static) -> Cluster {
        let cluster = Cluster::new().rate(0.0).duration(Duration::from_millis(1));
        cluster
            .recovery(Duration::ZERO)
            .with(|it| it.add_clients(1, Program::Closure(Box::new(main))))
    }

    /// Gives the clients the calls of an object in place of steps, and checks their history. See
    /// [`objects`](crate::objects).
    ///
    /// # Panics
    /// If the cluster has a client already.
    #[cfg(feature = "history")]
    #[track_caller]
    pub fn history<O: Object>(self, _: O) -> Cluster<O> {
        let mut definition = self.definition;
        assert!(definition.clients().next().is_none(), "call `history` before `clients`");
        O::NAME.into_iter().for_each(|name| definition.set("object", name));
        O::OPERATIONS.into_iter().for_each(|names| definition.set("operations", names.to_vec()));
        Cluster { definition, object: PhantomData }
    }
}

/// The nodes.
impl<O: Object> Cluster<O> {
    fn with(mut self, change: impl FnOnce(&mut Definition)) -> Self {
        change(&mut self.definition);
        self
    }

    fn with_servers(self, names: Vec<String>, port: u16, program: Program) -> Self {
        self.with(|it| it.groups.push(Group { names, port: Some(port), program }))
    }

    /// Adds a server for each of the host `names`, which runs `main` on the runtime of
    /// `#[tokio::main]`. The server must listen at `port` on all interfaces, and must not return.
    #[cfg(feature = "tokio")]
    pub fn servers<T: Termination>(
        self,
        names: impl IntoIterator<Item: Into<String>>,
        port: u16,
        main: impl AsyncFnOnce(Node) -> T + Send + 'static,
    ) -> Self {
        self.blocking_servers(names, port, |node| block_on(Flavor::MultiThread, main(node)))
    }

    /// Adds a server for each of the host `names`, which runs the plain closure `main`. That may
    /// start any runtime. The server must listen at `port` on all interfaces, and must not return.
    pub fn blocking_servers<T: Termination>(
        self,
        names: impl IntoIterator<Item: Into<String>>,
        port: u16,
        main: impl FnOnce(Node) -> T + Send + 'static,
    ) -> Self {
        let program = Program::Closure(Box::new(|node| main(node).report()));
        self.with_servers(names.into_iter().map(Into::into).collect(), port, program)
    }

    /// Adds a server with the host name `name` that runs an outside command, such as
    /// `redis-server --protected-mode no`, and listens at `port`.
    ///
    /// The `line` is split into words, and gets no shell. It may have the placeholders of a cluster
    /// file, such as `{here}` for the folder of the package.
    pub fn command(self, name: impl Into<String>, port: u16, line: impl Into<String>) -> Self {
        self.with_servers(vec![name.into()], port, Program::Command(line.into()))
    }

    /// Adds `count` clients, which each run `main` on the runtime of `#[tokio::test]`. They start
    /// when all servers listen.
    #[cfg(feature = "tokio")]
    pub fn clients<T: Termination>(
        self,
        count: usize,
        main: impl AsyncFnOnce(Client<O>) -> T + Send + 'static,
    ) -> Self {
        let main = |node| block_on(Flavor::CurrentThread, main(Client::new(node))).report();
        self.with(|it| it.add_clients(count, Program::Closure(Box::new(main))))
    }

    /// Adds `count` clients, which each run the plain closure `main`. They start when all servers
    /// listen.
    pub fn blocking_clients<T: Termination>(
        self,
        count: usize,
        main: impl FnOnce(BlockingClient<O>) -> T + Send + 'static,
    ) -> Self {
        let main = |node| main(BlockingClient::new(node)).report();
        self.with(|it| it.add_clients(count, Program::Closure(Box::new(main))))
    }

    /// Adds `count` clients that run an outside command. Like a client of a cluster file, it reads
    /// each step or call as a line of JSON, and answers with one such as `{"type": "ok"}`.
    pub fn client_command(self, count: usize, line: impl Into<String>) -> Self {
        self.with(|it| it.add_clients(count, Program::Command(line.into())))
    }

    /// Sets an environment variable of all nodes.
    pub fn env(self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.with(|it| _ = it.environment.insert(name.into(), value.into()))
    }
}

/// The load and the faults.
impl<O: Object> Cluster<O> {
    /// Adds kinds of fault. Each kind comes and goes about once in two seconds.
    pub fn faults(self, faults: impl IntoIterator<Item = Fault>) -> Self {
        self.with(|it| it.settings.nemesis.extend(faults.into_iter().map(Fault::nemesis)))
    }

    /// Sets the mean duration of a fault, and the mean time between two of one kind. The default is
    /// a second.
    pub fn fault_interval(self, interval: Duration) -> Self {
        self.with(|it| it.settings.nemesis_interval = interval.as_secs_f64())
    }

    /// Sets how many servers a pause, a crash or a power loss hits together. By default, that is
    /// any number. The three kinds choose their servers independently, and may overlap.
    pub fn fault_targets(self, targets: impl IntoIterator<Item = Target>) -> Self {
        let targets = targets.into_iter().map(Target::of_settings).collect();
        self.with(|it| it.settings.nemesis_targets = targets)
    }

    /// Spares the server `name` all faults but those of the network.
    pub fn spare(self, name: impl Into<String>) -> Self {
        self.with(|it| it.spared.push(name.into()))
    }

    /// Aims no fault at this crash point, so that a known bug does not fail the test. `point` is
    /// `first-boot`, `recovery`, `all`, or a point as a listing has it, such as
    /// `write log.4, after remove log.2`.
    pub fn spare_point(self, point: impl Into<String>) -> Self {
        self.with(|it| it.spared_points.push(point.into()))
    }

    /// Lets a power loss undo all that POSIX allows. By default, it undoes what ext4 may: names
    /// keep their order, but data does not.
    pub fn posix_file_system(self) -> Self {
        self.with(|it| it.set("file-system", "posix"))
    }

    /// Sets the simulated time for which clients get steps, and faults happen. The default is 5
    /// seconds.
    pub fn duration(self, duration: Duration) -> Self {
        self.with(|it| it.settings.time_limit = duration.as_secs_f64())
    }

    /// Sets the steps per simulated second, of all clients together. The default is 10.
    pub fn rate(self, steps_per_second: f64) -> Self {
        self.with(|it| it.settings.rate = steps_per_second)
    }

    /// Sets the mean latency of a packet, in whole milliseconds. By default, each seed takes 0, 1
    /// or 10 ms. A packet takes 0.2 to 0.4 ms more than its latency.
    pub fn latency(self, mean: Duration) -> Self {
        let milliseconds = i64::try_from(mean.as_millis()).unwrap_or(i64::MAX);
        self.with(|it| it.set("latencies", vec![milliseconds]))
    }
}

/// What must hold.
impl<O: Object> Cluster<O> {
    /// Sets the consistency models that the history must satisfy, separated by commas, such as
    /// `sequential`. Only a cluster with a [`history`](Cluster::history) has any.
    #[cfg(feature = "history")]
    pub fn model(self, models: &str) -> Self {
        self.with(|it| it.set("model", models))
    }

    /// Requires that an assertion of the Antithesis SDK with this `message` is reached and true in
    /// some run. Otherwise the test is vacuous. An assertion that is not required only gets a note,
    /// because a test program also lists the assertions of its other tests.
    pub fn require(self, message: impl Into<String>) -> Self {
        self.with(|it| it.required_assertions.push(message.into()))
    }

    /// Sets the time from the end of the faults to the last steps. The default is 10 seconds.
    pub fn recovery(self, time: Duration) -> Self {
        self.with(|it| it.set_seconds("recovery", time))
    }

    /// Sets the time after the recovery in which a step must end, and in which one must be ok. The
    /// last checks of a client get as long again. The default is 30 seconds.
    pub fn step_timeout(self, time: Duration) -> Self {
        self.with(|it| it.set_seconds("step-timeout", time))
    }

    /// Sets for how long a preempted thread may stand still while the clock goes on, as on an
    /// overloaded machine: from the default of 25 ms to a quarter of the step timeout.
    pub fn starvation(self, time: Duration) -> Self {
        self.with(|it| it.set_seconds("starvation", time))
    }

    /// Makes a run vacuous, and no violation, if no step of a client is ok after the recovery.
    pub fn may_stay_unavailable(self) -> Self {
        self.with(|it| it.set("may-stay-unavailable", true))
    }

    /// Lets servers catch panics on purpose. Only a panic that ends a server's closure is then a
    /// violation, and that of a task is not. In a cluster without servers, this is about its
    /// clients.
    pub fn may_catch_panics(self) -> Self {
        self.with(|it| it.may_catch_panics = true)
    }

    /// Lets servers return or exit. Such a server starts again after a second.
    pub fn restart_after_exit(self) -> Self {
        self.with(|it| it.restarts_after_exit = true)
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

    /// Replays the regression traces of this test, and then runs the `seeds` up to the first that
    /// fails.
    ///
    /// # Panics
    /// If the cluster can't be run: for example, a server never listens, or this machine has no
    /// supervisor.
    #[track_caller]
    pub fn simulate(self, seeds: Range<u64>) -> Report {
        let position = node::next_position();
        match node::identity() {
            Some((name, own)) if own == position => self.definition.run_node(&name),
            Some(_) => Report::skipped(),
            None => Report::of(&self.definition, position, seeds),
        }
    }
}
