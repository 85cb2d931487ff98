//! The builder of a cluster.

mod faults;
mod load;
mod nodes;
mod properties;
mod scripts;

use std::fmt;
use std::marker::PhantomData;
use std::ops::Range;
use std::process::{ExitCode, Termination};
use std::time::Duration;

#[cfg(feature = "history")]
use seedbed_programs::clusters::own_object::{OwnObject, SequentialObject};

use crate::client::{BlockingClient, Object, Steps};
use crate::definition::Definition;
use crate::groups::ClientGroup;
use crate::node::{self, Node};
#[cfg(feature = "tokio")]
use crate::node::{Flavor, block_on};
#[cfg(feature = "history")]
use crate::objects::{Choices, Own};
use crate::program::Program;
use crate::report::Report;
use crate::simulation::Seeds;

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

/// The cluster as a cluster file, in which closures have no command.
impl<O> fmt::Debug for Cluster<O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.definition.whole_file().text())
    }
}

/// Takes the only step of a client, and runs `main` in it.
fn in_one_step<T: Termination>(node: Node, main: impl FnOnce() -> T) -> ExitCode {
    let mut client = BlockingClient::<Steps>::new(node);
    let step = client.next();
    let status = main().report();
    if let Some(step) = step
        && status == ExitCode::SUCCESS
    {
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
    /// flaky test under other orders of its threads. Use a few hundred seeds.
    pub fn blocking_single<T: Termination>(main: impl FnOnce() -> T + Send + 'static) -> Cluster {
        Cluster::of_one_node(|node| in_one_step(node, main))
    }

    fn of_one_node(main: impl FnOnce(Node) -> ExitCode + Send + 'static) -> Cluster {
        let cluster = Cluster::new().rate(0.0).duration(Duration::from_millis(1));
        let client = ClientGroup::of(cluster.definition.client_names(1), Program::blocking(main));
        cluster.recovery(Duration::ZERO).client_group(client)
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
        assert!(
            definition.clients_with_steps().next().is_none(),
            "call `history` before `clients`"
        );
        definition.file.object = O::NAME.map(Into::into);
        let operations = O::OPERATIONS.map(|all| all.iter().map(|it| it.to_string()).collect());
        definition.file.operations = definition.file.operations.or(operations);
        Cluster { definition, object: PhantomData }
    }

    /// Like [`history`](Self::history), for a sequential `object` of your own. That implements
    /// `seedbed_judge::object::Object`, so a scenario can use it too. `generate` draws each
    /// operation from its [`Choices`], and must keep no state.
    ///
    /// A client gets each operation with the [`Reply`](crate::Reply) for its response. After the
    /// recovery, each client repeats the last 32 distinct read-only operations of the load. Then,
    /// for each kind of update, one client must get a response to a new one, and reads again.
    ///
    /// # Panics
    /// If the cluster has a client already.
    #[cfg(feature = "history")]
    #[doc(alias("reference model", "custom object", "oracle"))]
    #[track_caller]
    pub fn history_of<O: SequentialObject>(
        self,
        object: O,
        generate: impl Fn(&mut Choices) -> O::Op + Send + Sync + 'static,
    ) -> Cluster<Own<O>> {
        let own_object = Some(OwnObject::new(object, generate));
        self.with(|it| it.own_object = own_object).history(Own(PhantomData))
    }
}

/// Running the cluster.
impl<O: Object> Cluster<O> {
    fn with(mut self, change: impl FnOnce(&mut Definition)) -> Self {
        change(&mut self.definition);
        self
    }

    /// Replays the regression traces of this test, and then runs the `seeds` up to the first that
    /// fails.
    ///
    /// # Panics
    /// If the cluster can't be run: for example, a server never listens, or this machine has no
    /// supervisor.
    #[track_caller]
    pub fn simulate(self, seeds: Range<u64>) -> Report {
        self.run(Seeds::Range(seeds))
    }

    /// Like [`simulate`](Self::simulate), but no variable replaces these `seeds`, such as
    /// `[5, 1684]`. Any edit of the code may give a seed another run, so keep a failure as a trace.
    /// The test is still vacuous unless these seeds test each kind of fault that they use. With
    /// several servers, an odd seed may use only some kinds.
    #[doc(alias("fixed seed", "pin a seed"))]
    #[track_caller]
    pub fn simulate_seeds(self, seeds: impl IntoIterator<Item = u64>) -> Report {
        self.run(Seeds::Fixed(seeds.into_iter().collect()))
    }

    /// Like [`simulate`](Self::simulate), but runs the seeds from 0 on for a `budget` of real time.
    /// `SEEDBED_FOR` overrides that.
    #[track_caller]
    pub fn simulate_for(self, budget: Duration) -> Report {
        self.run(Seeds::Lasting(budget))
    }

    #[track_caller]
    fn run(self, seeds: Seeds) -> Report {
        let position = node::next_position();
        match node::identity() {
            Some((name, own)) if own == position => self.definition.run_node(&name),
            Some(_) => Report::skipped(position),
            None => Report::of(&self.definition, position, seeds),
        }
    }
}
