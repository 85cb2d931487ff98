//! The builder methods of a scenario.
//!
//! Each is compiled for every protocol that calls it, so it only erases the types of its arguments,
//! and changes `self` in place. A field that is moved out of `self`, as in `self.params =
//! self.params.drift(1)`, would add the code that drops each other field after a panic.

use std::any::Any;
use std::borrow::Cow;
use std::fmt::Debug;
use std::hash::Hash;
use std::ops::{RangeFrom, RangeInclusive};
use std::sync::Arc;

use seedbed_engine::for_each_setting;
use seedbed_engine::machines::{Attempts, Erased, Requirement, downcast};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::judge::object::Object;
use crate::protocol::{Bug, Checkable, NodeId, Protocol, Topology};
use crate::world::{FINAL_CALLS, Settings, WELL_FORMED};

use super::draft::{Declared, Draft, Fields};
use super::handlers::StateFunctions;
use super::{
    Assumption, Client, Clocks, Event, Expect, HistoryForm, Ignored, InFlight, Interchange,
    KnownBug, Links, Liveness, Monitor, NextCall, Node, Params, PartitionKind, Property, Scenario,
    Schedule, Symmetry, System,
};

/// Constructors, name and description.
impl<P: Protocol> Scenario<P> {
    /// Creates a scenario with the protocol's default configuration.
    ///
    /// Name the protocol explicitly, so that the compiler can infer the types of closures:
    /// `Scenario::<Token>::new()`.
    pub fn new() -> Self
    where
        P: Checkable,
        P::Config: Default,
    {
        Scenario::with_config(P::Config::default())
    }

    /// Creates a scenario with the given configuration of the protocol.
    pub fn with_config(config: P::Config) -> Self
    where
        P: Checkable,
    {
        let mut scenario = Scenario::only_simulated(config);
        scenario.states = Some(StateFunctions::OF_CHECKABLE);
        scenario.declare().hooks.erased_state = Some(|state| downcast::<P>(state));
        scenario
    }

    /// Creates a scenario that can be simulated, but not model-checked.
    ///
    /// Use it if the protocol's states can't be cloned and compared, and its steps can't be
    /// repeated either. Otherwise [`Library`](crate::library::Library) also gives model checking.
    pub fn only_simulated(config: P::Config) -> Self {
        Scenario {
            name: default_name(std::any::type_name::<P>()),
            about: "",
            config,
            params: Params::default(),
            properties: Vec::new(),
            covers: Vec::new(),
            expect: Expect::Holds,
            known_bugs: Vec::new(),
            missing_bugs: Vec::new(),
            unaffected: Vec::new(),
            set_aside: Vec::new(),
            workload: Arc::new(|_| None),
            states: None,
            recover: None,
            declared: Declared::new(P::state_classes),
        }
    }

    /// Sets the name by which the command line selects the scenario, for example `lock/fenced`.
    pub fn named(mut self, name: impl Into<Cow<'static, str>>) -> Self {
        self.name = name.into();
        self
    }

    /// Sets a one-sentence description of the variant and its result.
    pub fn about(mut self, about: &'static str) -> Self {
        self.about = about;
        self
    }

    /// Names the nodes in counterexamples, in the order of their identifiers. The last name also
    /// applies to all further nodes, and nodes with the same name are numbered. So with four nodes,
    /// `["server", "store", "client"]` gives `server`, `store`, `client 1` and `client 2`.
    ///
    /// The default is [`Protocol::node_role`]. Trace files store identifiers, not names.
    #[doc(alias = "roles")]
    pub fn node_names<S: Into<String>>(mut self, names: impl IntoIterator<Item = S>) -> Self {
        self.declare().node_names = names.into_iter().map(Into::into).collect();
        self
    }
}

/// The name of a bug's variant: `save-after-send` for `SaveAfterSend`.
fn kebab_case(bug: &dyn Debug) -> String {
    let mut name = String::new();
    for letter in format!("{bug:?}").chars() {
        if letter.is_uppercase() && !name.is_empty() {
            name.push('-');
        }
        name.extend(letter.to_lowercase());
    }
    name
}

/// The default name of a scenario: `token` for a type `Token`.
fn default_name(type_name: &str) -> Cow<'static, str> {
    let path = type_name.split('<').next().unwrap_or_default();
    path.rsplit("::").next().unwrap_or_default().to_lowercase().into()
}

/// Calls a builder method of [`Params`] in place.
#[inline(never)]
fn set<T>(params: &mut Params, setter: fn(Params, T) -> Params, value: T) {
    *params = setter(taken(params), value);
}

/// Takes the settings, and leaves the default ones.
#[inline(never)]
fn taken(params: &mut Params) -> Params {
    std::mem::take(params)
}

/// Turns the copy of a scenario into its variant with this name.
fn name_variant(copy: Fields<'_>, name: &str) {
    let protocol = copy.name.split('/').next().unwrap_or_default();
    *copy.name = format!("{protocol}/{name}").into();
    copy.known_bugs.clear();
    copy.missing_bugs.clear();
    Declared::edit(copy.declared).profile = None;
}

/// See [`Scenario::violates`].
fn expect_violation(scenario: &mut dyn Draft, property: &'static str) {
    let names: Vec<_> = scenario.outline().checked.iter().map(|it| it.name).collect();
    let Fields { name, covers, expect, .. } = scenario.fields();
    let is_known = matches!(property, WELL_FORMED | FINAL_CALLS) || names.contains(&property);
    assert!(is_known, "{name} has no property \"{property}\", only {names:?}");
    covers.clear();
    *expect = Expect::Violates(property);
    scenario.keep(&|name| name == property);
}

/// Gives the setter of a setting the field's term as a doc alias. `for_each_setting!` can't carry
/// aliases, because the command line's help is made of its attributes.
macro_rules! with_alias {
    (torn, $($setter:tt)*) => { #[doc(alias = "crash in the middle of a step")] $($setter)* };
    (power_losses, $($setter:tt)*) => { #[doc(alias = "lost write")] $($setter)* };
    (horizon, $($setter:tt)*) => { #[doc(alias = "time bound")] $($setter)* };
    (scale, $($setter:tt)*) => { #[doc(alias = "time resolution")] $($setter)* };
    (skew, $($setter:tt)*) => { #[doc(alias = "clock offset")] $($setter)* };
    (jumps, $($setter:tt)*) => { #[doc(alias = "clock jump")] $($setter)* };
    (losses, $($setter:tt)*) => { #[doc(alias = "message loss")] $($setter)* };
    (duplicates, $($setter:tt)*) => { #[doc(alias = "message duplication")] $($setter)* };
    (bandwidth, $($setter:tt)*) => { #[doc(alias = "link capacity")] $($setter)* };
    (partitions, $($setter:tt)*) => { #[doc(alias = "network partition")] $($setter)* };
    (crashes, $($setter:tt)*) => { #[doc(alias = "crash-recovery")] $($setter)* };
    (pauses, $($setter:tt)*) => { #[doc(alias = "process pause")] $($setter)* };
    (joins, $($setter:tt)*) => { #[doc(alias = "late join")] $($setter)* };
    (cancels, $($setter:tt)*) => { #[doc(alias = "cancellation")] $($setter)* };
    (patience, $($setter:tt)*) => { #[doc(alias = "client timeout")] $($setter)* };
    (resends, $($setter:tt)*) => { #[doc(alias = "retransmission bound")] $($setter)* };
    ($other:ident, $($setter:tt)*) => { $($setter)* };
}

macro_rules! number_setter {
    ($(#[$doc:meta])* lost_saves: $($place:tt)*) => {
        number_setter! { $(#[$doc])* power_losses: $($place)* }

        /// The former name of [`power_losses`](Self::power_losses).
        #[deprecated = "it is now called `power_losses`"]
        pub fn lost_saves(self, lost_saves: u32) -> Self {
            self.power_losses(lost_saves)
        }
    };
    ($(#[$doc:meta])* $name:ident: number $($path:ident).+) => {
        with_alias! {
            $name,
            $(#[$doc])*
            pub fn $name(mut self, $name: u32) -> Self {
                if const { matches!(stringify!($name).as_bytes(), b"rare_timers") } {
                    self.declare().counts_rare = true;
                }
                self.params.$($path).+ = $name;
                self
            }
        }
    };
    ($($other:tt)*) => {};
}

macro_rules! number_setters {
    ($($(#[$doc:meta])* $name:ident: $kind:ident $($path:ident).+, $group:ident $needs:tt;)*) => {
        /// Numeric settings: size, timing and fault budgets. The command line accepts the same
        /// names, as in `--set crashes=2`.
        impl<P: Protocol> Scenario<P> {
            $(number_setter! { $(#[$doc])* $name: $kind $($path).+ })*
        }
    };
}

for_each_setting!(number_setters);

/// Settings for clocks, links and partitions.
impl<P: Protocol> Scenario<P> {
    /// Replaces all settings of the small world.
    pub fn params(mut self, params: Params) -> Self {
        self.params = params;
        self
    }

    /// Selects bounded clocks: a timer fires at most `drift` time units early or late.
    #[doc(alias = "timer inaccuracy")]
    pub fn drift(mut self, drift: u32) -> Self {
        set(&mut self.params, Params::drift, drift);
        self
    }

    /// Selects the asynchronous model, which is the default: a pending message or timer may take
    /// any time.
    pub fn asynchronous(self) -> Self {
        self.clocks(Clocks::Asynchronous)
    }

    /// Selects the timing model: asynchronous, perfect or bounded clocks.
    #[doc(alias = "timing model")]
    pub fn clocks(mut self, clocks: Clocks) -> Self {
        set(&mut self.params, Params::clocks, clocks);
        self
    }

    /// Sets the inclusive bounds on the delay of a message, in time units.
    #[doc(alias = "latency")]
    pub fn delay(mut self, units: RangeInclusive<u32>) -> Self {
        set(&mut self.params, Params::delay, units);
        self
    }

    /// Sets what a partition does to the messages that are in flight on the links that it cuts.
    pub fn in_flight(mut self, in_flight: InFlight) -> Self {
        set(&mut self.params, Params::in_flight, in_flight);
        self
    }

    /// Sets what happens to a message that its receiver ignores: it is consumed, or delivered again
    /// later.
    #[doc(alias = "no-op delivery")]
    pub fn ignored(mut self, ignored: Ignored) -> Self {
        set(&mut self.params, Params::ignored, ignored);
        self
    }

    /// Sets the kinds of partition that may happen.
    pub fn partition_kinds(mut self, kinds: impl IntoIterator<Item = PartitionKind>) -> Self {
        set(&mut self.params, Params::partition_kinds, kinds);
        self
    }

    /// Makes partitions permanent: a partition never heals. Use it to test what a protocol
    /// guarantees during a partition.
    #[doc(alias = "permanent partition")]
    pub fn lasting(mut self) -> Self {
        set(&mut self.params, Params::lasting, true);
        self
    }

    /// Makes replies synchronous in `check`: a message from a server to a client arrives in the
    /// step that sends it.
    ///
    /// There are then fewer interleavings, so a larger configuration can be explored exhaustively.
    /// But no property is evaluated in a state in which such a message is in flight, so also try
    /// the scenario with `--set prompt=false`.
    #[doc(alias = "synchronous replies")]
    pub fn prompt(mut self) -> Self {
        set(&mut self.params, Params::prompt, true);
        self
    }

    /// Makes links FIFO: each link delivers its messages in the order in which they were sent.
    #[doc(alias = "channel ordering")]
    pub fn fifo(self) -> Self {
        self.links(Links::Fifo)
    }

    /// Sets whether links are FIFO or may reorder messages.
    pub fn links(mut self, links: Links) -> Self {
        set(&mut self.params, Params::links, links);
        self
    }

    /// Sets the network topology. A node finds its links with
    /// [`Context::neighbours`](crate::protocol::Context::neighbours).
    pub fn topology(mut self, topology: Topology) -> Self {
        set(&mut self.params, Params::topology, topology);
        self
    }

    /// Changes several settings of the small world, which `check` explores, in one closure. It is a
    /// shorthand for methods such as [`Scenario::nodes`].
    #[doc(alias = "model-checking configuration")]
    pub fn small(mut self, change: impl FnOnce(Params) -> Params) -> Self {
        self.params = change(taken(&mut self.params));
        self
    }

    /// Sets how the large world, which `simulate` runs, is derived from the small world of `check`.
    ///
    /// Without this method, the large world has ten times as many calls, and ten times each fault
    /// budget except `joins`. If the method is called several times, the changes apply in order.
    #[doc(alias = "simulation configuration")]
    pub fn large(mut self, change: impl Fn(Params) -> Params + Send + Sync + 'static) -> Self {
        self.declare().enlarge.push(Arc::new(change));
        self
    }
}

/// The workload, and the roles of nodes.
impl<P: Protocol> Scenario<P> {
    /// Sets the workload: a function that returns a client's next call, as the node to call and the
    /// operation.
    ///
    /// The function may also return an `Option`, which is `None` when the client is done. In any
    /// case a client stops after [`calls`](Self::calls) calls.
    #[doc(alias = "generator")]
    pub fn workload<C: NextCall<P::Op>>(
        mut self,
        next: impl Fn(&Client<'_, P>) -> C + Send + Sync + 'static,
    ) -> Self {
        self.workload = Arc::new(move |client| next(client).call());
        self
    }

    /// Adds a final phase to each run: when all clients are done, faults end, the system settles,
    /// and then the operations that `calls` returns for each node are called there, one at a time.
    ///
    /// The system has settled when it is quiescent, or after [`Schedule::final_delay`]. A call at a
    /// node is made by the first client whose home node that is, or else by client 0. Properties
    /// see the final calls like any other, after the mark [`FINAL_PHASE`](super::FINAL_PHASE).
    ///
    /// A run in which all final calls fail violates [`FINAL_CALLS`], unless a fault never ends or
    /// the scenario [allows it](Self::final_calls_may_fail). If a final call blocks or fails in a
    /// pass, `check` says so in its first line, and shows a shortest such run. The verdict is
    /// *vacuous* if no final call ever returns.
    #[doc(alias("final reads", "final generator"))]
    pub fn final_calls<C: IntoIterator<Item = P::Op>>(
        mut self,
        calls: impl Fn(NodeId) -> C + Send + Sync + 'static,
    ) -> Self {
        let erased = |op: P::Op| Box::new(op) as Box<dyn Erased>;
        self.declare().final_calls =
            Some(Arc::new(move |node| calls(node).into_iter().map(erased).collect()));
        self
    }

    /// Allows runs in which no [final call](Self::final_calls) returns a result, for example
    /// because a store refuses to open a corrupted file.
    pub fn final_calls_may_fail(mut self) -> Self {
        self.declare().final_calls_may_fail = true;
        self
    }

    /// Changes the [`Schedule`] of both worlds: the timing of calls and faults, the nodes and links
    /// that may fail, the beginning of the final phase, and the settings of files and connections.
    #[doc(alias = "nemesis")]
    pub fn schedule(mut self, change: impl FnOnce(Schedule) -> Schedule) -> Self {
        let declared = self.declare();
        declared.schedule = change(std::mem::take(&mut declared.schedule));
        if declared.has_connections() { self.fifo() } else { self }
    }

    /// Declares the first `servers` nodes to be servers. Only the other nodes are home nodes of
    /// clients.
    pub fn servers(mut self, servers: u32) -> Self {
        self.declare().servers = servers;
        self
    }

    /// The number of servers that were declared.
    pub(crate) fn server_count(&self) -> u32 {
        self.declared.servers
    }

    /// Exempts the servers from node faults: only the other nodes crash, pause or have clock jumps.
    /// A single server can then represent a fault-tolerant cluster.
    #[doc(alias = "reliable servers")]
    pub fn steady_servers(mut self) -> Self {
        self.declare().steady_servers = true;
        self
    }
}

/// Safety and liveness properties, consistency models and coverage points.
impl<P: Protocol> Scenario<P> {
    /// Adds a property. Most kinds of [`Property`] also have a method of their own, such as
    /// [`always`](Self::always).
    pub fn property(mut self, property: Property<P>) -> Self {
        Declared::note_added(&mut self.declared, property.name());
        self.properties.push(property);
        self
    }

    /// Adds an invariant: a condition that must hold in every reachable state.
    #[doc(alias("invariant", "safety"))]
    pub fn always(
        self,
        name: &'static str,
        holds: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.property(Property::always(name, holds))
    }

    /// Adds an invariant that must hold for every running node.
    ///
    /// It is cheaper than [`always`](Self::always), because the model checker evaluates it once for
    /// each distinct state of a node.
    #[doc(alias = "local invariant")]
    pub fn each_node(
        self,
        name: &'static str,
        holds: impl Fn(&Node<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.property(Property::each_node(name, holds))
    }

    /// Adds an invariant that must hold for every pair of distinct running nodes, in both orders.
    #[doc(alias = "pairwise invariant")]
    pub fn each_pair(
        self,
        name: &'static str,
        holds: impl Fn(&Node<'_, P>, &Node<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.property(Property::each_pair(name, holds))
    }

    /// Adds a monitor: a safety property over the sequence of [`Event`]s.
    ///
    /// `state` is the monitor's initial state. `next` updates the state for each event, and returns
    /// an error with the reason if the property is violated. The monitor's state is part of the
    /// global state, so keep it small.
    #[doc(alias("observer", "history variable"))]
    pub fn monitor<S: Clone + Eq + Hash + Debug + Send + Sync + 'static>(
        self,
        name: &'static str,
        state: S,
        next: impl Fn(&mut S, &Event<'_, P>) -> Result<(), String> + Send + Sync + 'static,
    ) -> Self {
        self.monitor_nodes(name, state, move |state, event, _| next(state, event))
    }

    /// Adds a [monitor](Self::monitor) that can also read the node at which each event happened.
    ///
    /// `next` gets that node in its state directly after the step, or `None` if the node has
    /// crashed. The node is, for example, the sender of a message, or the node that completes a
    /// call.
    pub fn monitor_nodes<S: Clone + Eq + Hash + Debug + Send + Sync + 'static>(
        self,
        name: &'static str,
        state: S,
        next: impl Fn(&mut S, &Event<'_, P>, Option<&Node<'_, P>>) -> Result<(), String>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        self.property(Property::monitor(name, state, next))
    }

    /// Adds a safety property over events, given as a type that implements [`Monitor`].
    #[doc(alias = "observer")]
    pub fn watched(self, name: &'static str, monitor: impl Monitor<P>) -> Self {
        self.property(Property::events(name, monitor))
    }

    /// Adds a condition that must hold at quiescence: faults have stopped, partitions have healed,
    /// nodes have recovered, and no state changes any more.
    ///
    /// A run that never becomes quiescent violates the property. So `check` also seeks a livelock:
    /// a weakly fair run in which the nodes change for ever although no client can go on, for
    /// example because each answer arrives just after its timeout. If a node can return to an
    /// earlier state, that takes a second search, of at most eight times the transitions of the
    /// first or 500,000, whichever is more. If that does not suffice, the check is *incomplete*.
    /// For nodes that are meant to change for ever, use
    /// [`eventually_always`](Self::eventually_always).
    ///
    /// If retransmissions or replies to replies make the messages in flight grow without bound,
    /// `check` ends as *incomplete*. It concludes this from a loop that can be repeated for ever
    /// with more copies of the same messages, or from 5,000 further messages on the way to
    /// quiescence. No such loop is sought on stateright, with fingerprints, or with the reductions
    /// `persistent` and `quorum`.
    #[doc(alias("at quiescence", "convergence"))]
    pub fn in_the_end(
        self,
        name: &'static str,
        holds: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.property(Property::quiescent(name, holds))
    }

    /// Adds a liveness property: every weakly fair run must reach a state in which `goal` holds.
    ///
    /// Only `check` can prove it. A seed violates it if its run ends without the goal, or can go on
    /// to a fair cycle without it. See also [`liveness_view`](Self::liveness_view).
    #[doc(alias = "liveness")]
    pub fn eventually(
        self,
        name: &'static str,
        goal: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.property(Property::eventually(name, goal))
    }

    /// Adds a persistence property, TLA+'s `<>[]`: in every weakly fair run, `goal` holds from some
    /// state on for ever.
    ///
    /// Unlike [`in_the_end`](Self::in_the_end), it needs no quiescence: nodes may go on sending
    /// heartbeats, or gossip round-robin. A pass is *vacuous* if the goal holds in every state.
    ///
    /// `simulate` continues each run on one fair schedule without faults. A cycle with a state in
    /// which the goal is false is a violation. If no state repeats within 256 rounds, the report
    /// says so, and the run is undecided unless the goal holds throughout their second half.
    ///
    /// The property belongs to this scenario and its variants. Copied from
    /// [`properties`](Self::properties) into another one, it only requires that `goal` recurs.
    #[doc(alias("persistence", "convergence", "stabilization"))]
    pub fn eventually_always(
        mut self,
        name: &'static str,
        goal: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        let goal = Arc::new(goal);
        self.declare().persistence.push(goal.clone());
        let negated = Arc::clone(&goal);
        let leads_to = Liveness::LeadsTo(Arc::new(move |system| !negated(system)), goal);
        self.property(Property::Liveness(name, leads_to))
    }

    /// Adds a leads-to property: in every weakly fair run, whenever `from` holds, `to` must hold in
    /// the same state or a later one.
    ///
    /// Only `check` can prove it. A seed violates it if its run ends without the goal, or can go on
    /// to a fair cycle without it. See also [`liveness_view`](Self::liveness_view).
    #[doc(alias = "response property")]
    pub fn leads_to(
        self,
        name: &'static str,
        from: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
        to: impl Fn(&System<'_, P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.property(Property::leads_to(name, from, to))
    }

    /// Adds the liveness property that every call returns in every weakly fair run.
    ///
    /// Only `check` proves liveness properties. Even without this method, `check` reports
    /// deadlocks, and `simulate` tests that calls return after the faults have ended, unless the
    /// scenario declares [`may_block`](Self::may_block).
    #[doc(alias("termination", "starvation freedom"))]
    pub fn calls_return(self) -> Self {
        self.property(Property::calls_return())
    }

    /// Requires every history to be linearizable with respect to a sequential object, whose
    /// operations are the protocol's operations.
    pub fn linearizable<O: Object<Op = P::Op, Ret = P::Ret>>(self, object: O) -> Self {
        self.linearizable_as(object, |op, ret| Some((op.clone(), ret.cloned())))
    }

    /// Requires every history to be linearizable with respect to a sequential object that has other
    /// types than the protocol.
    ///
    /// `call` converts an operation and its return value, if it has one, to those of the object.
    /// Calls for which it returns `None` are left out of the history.
    pub fn linearizable_as<O: Object>(
        self,
        object: O,
        call: impl Fn(&P::Op, Option<&P::Ret>) -> Option<(O::Op, Option<O::Ret>)>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        self.property(Property::linearizable(object, call))
    }

    /// Requires every history to satisfy a consistency model, for a sequential object whose
    /// operations are the protocol's operations.
    ///
    /// `model` is the name that the command line uses, for example `causal`.
    ///
    /// # Panics
    /// If there is no such model, or if it needs data that a scenario's histories do not record.
    pub fn consistent<O: Object<Op = P::Op, Ret = P::Ret>>(self, model: &str, object: O) -> Self {
        self.consistent_as(model, object, |op, ret| Some((op.clone(), ret.cloned())))
    }

    /// Requires every history to satisfy a consistency model, for a sequential object that has
    /// other types than the protocol.
    ///
    /// `call` converts an operation and its return value, if it has one, to those of the object.
    /// Calls for which it returns `None` are left out of the history.
    ///
    /// # Panics
    /// If there is no such model, or if it needs data that a scenario's histories do not record.
    pub fn consistent_as<O: Object>(
        self,
        model: &str,
        object: O,
        call: impl Fn(&P::Op, Option<&P::Ret>) -> Option<(O::Op, Option<O::Ret>)>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        self.property(Property::consistent(model, object, call))
    }

    /// Sets the coverage points: each of these marks must be emitted in some run.
    ///
    /// If one is never emitted, the result is *vacuous* instead of *holds*. The list replaces any
    /// earlier list.
    #[doc(alias("coverage point", "sometimes", "reachability"))]
    pub fn covers(mut self, marks: impl IntoIterator<Item = &'static str>) -> Self {
        self.covers = marks.into_iter().collect();
        self
    }
}

/// Variants: seeded bugs, expected violations and known bugs.
impl<P: Protocol> Scenario<P> {
    /// Returns a copy with another variant name. For example, `unfenced` turns `lock/fenced` into
    /// `lock/unfenced`.
    ///
    /// The copy inherits neither the known bugs nor the claims of [`gives`](Self::gives).
    pub fn variant(&self, name: &str) -> Self {
        let mut copy = self.clone();
        name_variant(copy.fields(), name);
        copy
    }

    /// Returns a variant with a seeded bug, which is expected to violate `property`.
    ///
    /// The variant is named after the bug: `Bug::SaveAfterSend` turns `lock/fenced` into
    /// `lock/save-after-send`. A step tests for the bug with
    /// [`ctx.has(Bug::SaveAfterSend)`](crate::protocol::Context::has).
    ///
    /// # Panics
    /// If the scenario has no such property.
    #[doc(alias = "mutant")]
    pub fn breaks(&self, bug: impl Bug, property: &'static str) -> Self {
        self.variant(&kebab_case(&bug)).with_bug(bug).violates(property)
    }

    /// Enables a seeded bug without changing the name or the expected result. Use it if several
    /// variants have the same bug, or if one variant has several bugs.
    pub fn with_bug(mut self, bug: impl Bug) -> Self {
        self.declare().bugs.add(bug);
        self
    }

    /// Records that this scenario reproduces a known bug of a real system, which `seen` describes.
    ///
    /// `seedbed bugs` lists the bug. The entry has a link if `name` is a GitHub reference such as
    /// `owner/repository#12`, or if a URL follows the name.
    #[doc(alias = "reproduced bug")]
    pub fn shows_bug(mut self, name: &'static str, seen: &'static str) -> Self {
        self.known_bugs.push(KnownBug { name, seen });
        self
    }

    /// Records a known bug of a real system that no scenario of this protocol reproduces yet.
    pub fn misses_bug(mut self, name: &'static str, seen: &'static str) -> Self {
        self.missing_bugs.push(KnownBug { name, seen });
        self
    }

    /// Declares that some kinds of fault change no call's outcome, and gives the reason.
    ///
    /// `faults` are names from the guarantee matrix. Without this declaration, a fault that changes
    /// no outcome counts as not exercised.
    pub fn unaffected(
        mut self,
        faults: impl IntoIterator<Item = &'static str>,
        why: &'static str,
    ) -> Self {
        self.unaffected.extend(faults.into_iter().map(|fault| (fault, why)));
        self
    }

    /// Changes the protocol's configuration, typically to define a variant.
    pub fn with(mut self, change: impl FnOnce(&mut P::Config)) -> Self {
        change(&mut self.config);
        self
    }

    /// Expects a violation of `property`, and removes all other properties and the coverage points.
    /// For a step that panics, the property is `"well-formed steps"`.
    ///
    /// # Panics
    /// If the scenario has no such property.
    #[doc(alias = "expected failure")]
    pub fn violates(mut self, property: &'static str) -> Self {
        expect_violation(&mut self, property);
        self
    }

    /// Attributes the expected violation to a broken assumption: the protocol is correct, but the
    /// scenario's settings do not satisfy `assumption`.
    ///
    /// # Panics
    /// If [`violates`](Self::violates) was not called before.
    #[doc(alias = "assumption")]
    pub fn without(mut self, assumption: &'static str) -> Self {
        let property = self.expect.violated().expect("call `violates` before `without`");
        self.expect = Expect::ViolatesWithout { property, assumption };
        self
    }
}

/// Advanced settings and symmetry.
impl<P: Protocol> Scenario<P> {
    /// Derives parts of the protocol's configuration from the settings, for example a timeout from
    /// the longest message delay.
    ///
    /// `set` is called whenever the settings are final: for the small world, for the large world,
    /// and after `--set` on the command line.
    #[doc(alias = "protocol configuration")]
    pub fn configure(
        mut self,
        set: impl Fn(&mut P::Config, &Params) + Send + Sync + 'static,
    ) -> Self {
        self.declare().adapt.push(Arc::new(move |mut draft| {
            let scenario = Self::of_draft(&mut *draft);
            set(&mut scenario.config, &scenario.params);
            draft
        }));
        self
    }

    /// Transforms the scenario once its settings are known. Use it for what
    /// [`configure`](Self::configure) can't change, such as the number of nodes.
    ///
    /// `change` is called for the small world, for the large world, and after `--set` on the
    /// command line.
    pub fn adapt(mut self, change: impl Fn(Self) -> Self + Send + Sync + 'static) -> Self {
        self.declare().adapt.push(Self::erased_change(change));
        self
    }

    /// Adds a precondition on the configuration and the settings. If `has` returns false, seedbed
    /// refuses to run the scenario, and says that the scenario needs `what`.
    #[doc(alias = "precondition")]
    pub fn needs(mut self, what: &'static str, has: fn(&P::Config, &Params) -> bool) -> Self {
        let is_met =
            move |config: &dyn Any, settings: &Settings| has(downcast(config), &settings.into());
        self.declare().hooks.requirements.push(Requirement { what, is_met: Arc::new(is_met) });
        self
    }

    /// Says that a property is claimed only without some kinds of fault. In a world that has one of
    /// them, as after `--set losses=1`, each run is checked for it until such a fault happens, and
    /// a pass says so. `--property` checks it in all runs, and so does a variant that expects its
    /// violation.
    ///
    /// `check` makes a further search for such a property, in which these faults never happen.
    /// `simulate` runs each seed once more, and leaves them out. Both use FIFO links for
    /// [`NoReordering`](Assumption::NoReordering).
    ///
    /// For [`CALLS_RETURN`](super::CALLS_RETURN), calls [may block](Self::may_block) after such a
    /// fault. A pass is *vacuous* if none of the scenario's properties is left then. A scenario is
    /// refused if it has no property with this name.
    #[doc(alias = "fault model")]
    pub fn assumes(mut self, property: &'static str, assumptions: &[Assumption]) -> Self {
        self.declare().assumptions.add(property, assumptions);
        self
    }

    /// Lets the model checker recognize the requests of clients, and their responses.
    pub(crate) fn attempts(mut self, attempt: Attempts) -> Self {
        self.declare().hooks.attempt = Some(attempt);
        self
    }

    /// Sets the minimum number of nodes that the protocol needs. A world with fewer nodes, as after
    /// `--set nodes=1`, is rejected.
    pub fn nodes_min(mut self, nodes_min: u32) -> Self {
        self.declare().nodes_min = nodes_min;
        self
    }

    /// Allows a call to stay open forever, as for a lock that is never released. A deadlock is then
    /// not a violation.
    #[doc(alias = "allow deadlock")]
    pub fn may_block(mut self) -> Self {
        self.declare().may_block = true;
        self
    }

    /// Allows steps to read the remaining time of their timers with
    /// [`Context::left`](crate::protocol::Context::left).
    #[doc(alias = "remaining time")]
    pub fn stopwatches(mut self) -> Self {
        self.declare().stopwatches = true;
        self
    }

    /// Declares some timers to be rare events, such as the expiry of a lease.
    ///
    /// Firing a rare timer counts as a fault: it need not happen, and it happens at most as often
    /// as the budget [`rare_timers`](Self::rare_timers) allows. The scenario must set that budget.
    #[doc(alias = "timer as a fault")]
    pub fn rare(mut self, is_rare: impl Fn(&P::Timer) -> bool + Send + Sync + 'static) -> Self {
        self.declare().hooks.is_rare = Some(Arc::new(move |timer| is_rare(downcast(timer))));
        self
    }

    /// Makes each client invoke its next call in the step in which its previous call returned.
    ///
    /// Eager calls hide the real-time order. Use them only to reproduce published state counts.
    pub fn eager(mut self) -> Self {
        self.declare().eager = true;
        self
    }

    /// Turns off the default reductions: `check` keeps dead messages and equivalent partitions, so
    /// that its state counts match those of other model checkers.
    #[doc(alias = "no reduction")]
    pub fn in_full(mut self) -> Self {
        self.declare().in_full = true;
        self
    }

    /// Restricts `check` to the runs that begin with the given steps, written as traces print them.
    ///
    /// A guided search reaches states that are too deep for a search from the initial state. The
    /// prefix does not apply to `simulate`.
    #[doc(alias("guided search", "prefix"))]
    pub fn begins_with<S: Into<String>>(mut self, steps: impl IntoIterator<Item = S>) -> Self {
        self.declare().guide = steps.into_iter().map(Into::into).collect();
        self
    }

    /// Declares that no search finds the bug of this variant without its
    /// [guide](Self::begins_with), not even one by novelty. The list of known bugs says so.
    pub fn needs_guide(mut self) -> Self {
        self.declare().needs_guide = true;
        self
    }

    /// Sets how much of the history is recorded.
    ///
    /// By default, only what the history properties need is recorded. Set the form explicitly if
    /// another kind of property reads the history.
    pub fn history(mut self, form: HistoryForm) -> Self {
        self.declare().history = Some(form);
        self
    }

    /// Declares the nodes in a range to be symmetric, each together with the clients whose home
    /// node it is. The protocol's [`Interchange`] implementation permutes the identifiers.
    ///
    /// Symmetry reduction (`--reduce symmetry`) uses this declaration. The model checker verifies
    /// the symmetry and does not assume it.
    #[doc(alias = "symmetry set")]
    pub fn interchangeable(self, nodes: RangeFrom<u8>) -> Self
    where
        P: Interchange,
    {
        self.interchangeable_by(move |node| nodes.contains(&node.0).then_some(0))
    }

    /// Declares the nodes in a range to be symmetric, for a protocol whose values are all
    /// serializable.
    ///
    /// Unlike [`interchangeable`](Self::interchangeable), it needs no [`Interchange`]
    /// implementation: serialization finds each [`NodeId`] and
    /// [`ProcessId`](crate::protocol::ProcessId) in a value by its type.
    #[doc(alias("symmetric", "symmetry"))]
    pub fn alike(mut self, nodes: RangeFrom<u8>) -> Self
    where
        P: Serialize + DeserializeOwned,
        P::Msg: Serialize + DeserializeOwned,
        P::Timer: Serialize + DeserializeOwned,
        P::Disk: Serialize + DeserializeOwned,
        P::Op: Serialize + DeserializeOwned,
        P::Ret: Serialize + DeserializeOwned,
    {
        let kinds = move |node: NodeId| nodes.contains(&node.0).then_some(0_u8);
        let generate = |generators| Symmetry::<P>::serialized(generators).map(Symmetry::erased);
        self.declare().symmetry = Some((Arc::new(kinds), generate));
        self
    }

    /// Declares several groups of symmetric nodes: nodes for which `kind` returns the same number
    /// are [interchangeable](Self::interchangeable). A node for which it returns `None` is in no
    /// group.
    pub fn interchangeable_by(
        mut self,
        kind: impl Fn(NodeId) -> Option<u8> + Send + Sync + 'static,
    ) -> Self
    where
        P: Interchange,
    {
        let generate = |generators| Symmetry::<P>::generated(generators).map(Symmetry::erased);
        self.declare().symmetry = Some((Arc::new(kind), generate));
        self
    }
}

impl<P: Checkable> Default for Scenario<P>
where
    P::Config: Default,
{
    fn default() -> Self {
        Scenario::new()
    }
}
