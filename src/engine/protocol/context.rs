//! The context of a step: the node's identity, disk, clock and timers, and the buffer for its
//! effects. A protocol has no other source of time or nondeterminism.

mod files;
mod layers;
mod repetition;
mod sockets;

use std::fmt;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use super::bugs::{self, Bug, Bugs};
use super::layers::{Circumstances, Layers};
use super::{CallId, Delay, Effect, Name, NodeId, Outcome, Protocol, Topology, notes};

pub use files::recover_files;

#[doc(hidden)]
pub use repetition::{Observed, Outputs, Surroundings};

/// The source of the values that [`Context::choose`] returns.
#[derive(Clone, Debug)]
pub enum Chance {
    /// Values are drawn from a seeded generator and recorded. The simulator and the runtime use
    /// this source.
    Drawn(Box<ChaCha8Rng>),
    /// Values are taken from a list, and are 0 after its end. The model checker and replay use this
    /// source.
    Listed(Vec<u32>),
}

impl Chance {
    /// A pseudo-random generator with the given seed.
    pub fn seeded(seed: u64) -> Chance {
        Chance::Drawn(Box::new(ChaCha8Rng::seed_from_u64(seed)))
    }
}

/// One nondeterministic choice that a step made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Choice {
    /// The chosen value, which is less than `of`.
    pub taken: u32,
    /// The number of alternatives.
    pub of: u32,
}

/// The source of a step's nondeterministic choices, and the record of the choices made.
#[derive(Clone, Debug)]
pub struct Chooser {
    /// The source of the values.
    pub chance: Chance,
    /// The choices made so far, in order.
    pub choices: Vec<Choice>,
}

impl Chooser {
    /// A chooser that has made no choice yet.
    pub fn new(chance: Chance) -> Self {
        Chooser { chance, choices: Vec::new() }
    }

    /// A chooser that returns the given values in order, and 0 after them.
    pub fn listed(values: Vec<u32>) -> Self {
        Chooser::new(Chance::Listed(values))
    }

    /// Chooses one of `n` values, 0 to `n - 1`.
    ///
    /// # Panics
    /// If `n` is 0, or a listed value is out of range.
    pub fn choose(&mut self, n: u32) -> u32 {
        assert!(n > 0, "there is nothing to choose from");
        let taken = match &mut self.chance {
            Chance::Drawn(rng) => {
                ((u64::from(rng.next_u32()) * u64::from(n)) >> 32).try_into().unwrap_or(n - 1)
            }
            Chance::Listed(list) => list.get(self.choices.len()).copied().unwrap_or(0),
        };
        assert!(taken < n, "a choice of {taken} where there are {n} values");
        self.choices.push(Choice { taken, of: n });
        taken
    }

    /// Chooses one of the options, and notes it for a counterexample.
    #[doc(hidden)]
    pub fn choose_from<T: fmt::Debug>(
        &mut self,
        what: &str,
        options: impl IntoIterator<Item = T, IntoIter: Clone>,
    ) -> T {
        let mut options = options.into_iter();
        let count = u32::try_from(options.clone().count()).expect("there are few options");
        let index = self.choose(count) as usize;
        let chosen = options.nth(index).expect("the options were counted");
        if notes::is_recording() {
            notes::choice(self.choices.len() - 1, format_args!("{what} = {chosen:?}"));
        }
        chosen
    }
}

impl Default for Chooser {
    fn default() -> Self {
        Chooser::listed(Vec::new())
    }
}

/// The possible results of [`Context::left`] for one timer, in time units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reading {
    /// The smallest possible result.
    pub lo: u32,
    /// The largest possible result.
    pub hi: u32,
    /// The actual result, if it is known, as in the simulator.
    pub shown: Option<u32>,
}

/// The effects of a step, and the clock and timers that the step can read. One buffer is reused for
/// many steps.
#[derive(Debug)]
pub struct StepBuffer<P: Protocol> {
    /// The effects, in order.
    pub effects: Vec<Effect<P>>,
    /// The armed timers, each with its possible remaining time.
    pub timers: Vec<(P::Timer, Reading)>,
    /// The node's clock, in time units.
    pub clock: u32,
}

impl<P: Protocol> StepBuffer<P> {
    /// A buffer without effects or armed timers, with the clock at 0.
    pub fn new() -> Self {
        StepBuffer { effects: Vec::new(), timers: Vec::new(), clock: 0 }
    }

    /// Creates the context for one step of the node `me`, in a system of `nodes` nodes. `disk` is
    /// the node's last save. The caller owns the chooser, so the choices of a step that panics are
    /// kept, too: they are part of the run.
    pub fn context<'a>(
        &'a mut self,
        (me, nodes): (NodeId, u8),
        config: &'a P::Config,
        disk: &'a P::Disk,
        chooser: &'a mut Chooser,
    ) -> Context<'a, P> {
        let reads_clock = AtomicBool::new(false);
        let (topology, bugs) = (Topology::Full, &bugs::NONE);
        Context {
            me,
            config,
            nodes,
            topology,
            disk,
            chooser,
            buffer: self,
            reads_clock,
            reads_stopwatch: false,
            bugs,
            retries: Retries::Exact,
            layers: Layers::NONE,
            circumstances: None,
        }
    }

    /// The last value that the current step has saved.
    fn saved(&self) -> Option<&P::Disk> {
        self.effects.iter().rev().find_map(|effect| match effect {
            Effect::Save(disk) => Some(disk),
            _ => None,
        })
    }
}

impl<P: Protocol> Default for StepBuffer<P> {
    fn default() -> Self {
        StepBuffer::new()
    }
}

/// How the clients of a service identify the requests that they retry. With exact identifiers each
/// retry makes a new state, so the model checker needs the other two modes.
#[doc(hidden)]
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize,
)]
#[non_exhaustive]
pub enum Retries {
    /// Each attempt has an identifier of its own.
    #[default]
    Exact,
    /// Each attempt has its own identifier, but a run ends at a limit once a call has abandoned
    /// many requests.
    Watched,
    /// The attempts of a call alternate between two identifiers. This mode is sound only in a
    /// search that retires the messages of an attempt when the client abandons it.
    Reused,
}

/// What the model checker needs to know about a client's request, or about a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Attempt<M> {
    /// The message with the identifier that all abandoned requests of its call share.
    pub retired: M,
    /// Whether the message is a request.
    pub is_request: bool,
    /// Whether its identifier is one of the two of [`Retries::Reused`].
    pub is_reused: bool,
    /// Whether the client still accepts a response with the message's identifier.
    pub is_awaited: bool,
}

impl<M> Attempt<M> {
    /// Describes a request or a response; the arguments are the fields.
    #[doc(hidden)]
    pub fn new(retired: M, is_request: bool, is_reused: bool, is_awaited: bool) -> Self {
        Attempt { retired, is_request, is_reused, is_awaited }
    }
}

/// A node's interface to its environment during one step: network, timers, disk, clock, random
/// choices and replies to clients.
///
/// Methods such as [`send`](Self::send) and [`save`](Self::save) do no I/O. They record an
/// [`Effect`], and the engine performs the effects in order after the step has returned.
#[doc(alias("effects", "outbox", "environment"))]
pub struct Context<'a, P: Protocol> {
    /// The identifier of the node that takes the step.
    pub me: NodeId,
    /// The protocol's configuration.
    pub config: &'a P::Config,
    nodes: u8,
    topology: Topology,
    disk: &'a P::Disk,
    chooser: &'a mut Chooser,
    buffer: &'a mut StepBuffer<P>,
    /// An atomic and not a `Cell`, because a context is `Sync` and `RefUnwindSafe`.
    reads_clock: AtomicBool,
    reads_stopwatch: bool,
    #[doc(hidden)]
    pub bugs: &'a Bugs,
    #[doc(hidden)]
    pub retries: Retries,
    layers: &'a Layers,
    circumstances: Option<&'a mut Circumstances>,
}

/// The projections from an outer protocol `P` to an embedded protocol `L`, for [`Context::within`].
#[doc(alias = "composition")]
pub struct Layer<P: Protocol, L: Protocol> {
    /// Selects the embedded protocol's configuration.
    pub config: fn(&P::Config) -> &L::Config,
    /// Selects the embedded protocol's part of the disk.
    pub disk: fn(&P::Disk) -> &L::Disk,
    /// Returns the embedded protocol's timer, or `None` for a timer that belongs to another part.
    pub timer: fn(&P::Timer) -> Option<&L::Timer>,
}

impl<'a, P: Protocol> Context<'a, P> {
    /// Sets the scenario's seeded bugs and its topology.
    #[doc(hidden)]
    pub fn with(self, bugs: &'a Bugs, topology: Topology) -> Self {
        Context { bugs, topology, ..self }
    }
}

impl<P: Protocol> Context<'_, P> {
    /// Whether the scenario enables a seeded bug: see
    /// `Scenario::breaks`.
    #[doc(alias = "seeded bug")]
    pub fn has(&self, bug: impl Bug) -> bool {
        self.bugs.has(&bug) || P::has_bug(self.config, &bug)
    }

    /// The identifiers of all nodes in ascending order, including this node and nodes that are down
    /// or have not joined yet.
    pub fn nodes(
        &self,
    ) -> impl DoubleEndedIterator<Item = NodeId> + ExactSizeIterator + Clone + use<P> {
        (0..self.nodes).map(NodeId)
    }

    /// The identifiers of all nodes except this one, in ascending order.
    #[doc(alias = "peers")]
    pub fn others(&self) -> impl DoubleEndedIterator<Item = NodeId> + Clone + use<P> {
        let me = self.me;
        self.nodes().filter(move |node| *node != me)
    }

    /// The other nodes to which this node has a link. These are all other nodes, unless the
    /// scenario sets a [`Topology`].
    #[doc(alias = "neighbors")]
    pub fn neighbours(&self) -> impl Iterator<Item = NodeId> + Clone + use<P> {
        self.topology.neighbours(self.nodes, self.me)
    }

    /// The value that this node saved last, including a save in the current step.
    ///
    /// After a crash, it is the last save that survived. Before the first save, it is
    /// `P::Disk::default()`.
    #[doc(alias = "stable storage")]
    pub fn disk(&self) -> &P::Disk {
        self.buffer.saved().unwrap_or(self.disk)
    }

    /// Replaces the contents of the node's disk.
    ///
    /// If the scenario has no `power_losses` budget, the write is durable at once. Otherwise it
    /// stays in the page cache until [`sync`](Self::sync), and a crash may lose it.
    #[doc(alias("persist", "write"))]
    pub fn save(&mut self, disk: P::Disk) {
        self.put(Effect::Save(disk));
    }

    /// Makes all earlier saves durable, like `fsync`.
    #[doc(alias("fsync", "flush"))]
    pub fn sync(&mut self) {
        self.put(Effect::Sync);
    }

    /// Sends a message to a node. A node may send to itself, and no network fault affects such a
    /// message.
    ///
    /// Sending to a node that does not exist, or to which there is no link, violates the built-in
    /// property *well-formed steps*.
    pub fn send(&mut self, to: NodeId, msg: P::Msg) {
        self.put(Effect::Send(to, msg));
    }

    /// Sends a copy of a message to each of the given nodes, in the given order.
    #[doc(alias = "multicast")]
    pub fn broadcast(&mut self, to: impl IntoIterator<Item = NodeId>, msg: P::Msg) {
        for node in to {
            self.send(node, msg.clone());
        }
    }

    /// Sets a timer, which later fires as [`Input::Fired`](super::Input::Fired).
    ///
    /// `delay` is a number of time units, or a range such as `10..=20` from which the engine
    /// chooses. Arming a timer that is already armed restarts it, and a crash cancels all timers.
    /// With asynchronous clocks, the default, the model checker may fire a timer at any time.
    #[doc(alias("set_timer", "timeout", "schedule"))]
    pub fn arm(&mut self, timer: P::Timer, delay: impl Into<Delay>) {
        self.put(Effect::Arm(timer, delay.into()));
    }

    /// Cancels a timer. Does nothing if the timer is not armed.
    #[doc(alias = "cancel_timer")]
    pub fn disarm(&mut self, timer: P::Timer) {
        self.put(Effect::Disarm(timer));
    }

    /// Sends one item of a streamed response. The call stays open.
    #[doc(alias = "stream")]
    pub fn item(&mut self, call: CallId, ret: P::Ret) {
        self.put(Effect::Item(call, ret));
    }

    /// Completes a call successfully, with a return value: [`Outcome::Ok`].
    ///
    /// Completing a call twice violates the built-in property *well-formed steps*.
    #[doc(alias = "respond")]
    pub fn reply(&mut self, call: CallId, ret: P::Ret) {
        self.put(Effect::Reply(call, Outcome::Ok(ret)));
    }

    /// Completes a call as failed: the operation did not take effect, and never will. See
    /// [`Outcome::Failed`].
    #[doc(alias = "definite failure")]
    pub fn fail(&mut self, call: CallId) {
        self.put(Effect::Reply(call, Outcome::Failed));
    }

    /// Completes a call with an indeterminate result: the operation may have taken effect, or may
    /// do so later. See [`Outcome::Unknown`].
    #[doc(alias = "indeterminate")]
    pub fn give_up(&mut self, call: CallId) {
        self.put(Effect::Reply(call, Outcome::Unknown));
    }

    /// Emits a [`Mark`](super::Mark): an event that monitors can observe, and that a scenario can
    /// require as a coverage point.
    ///
    /// `name` is a [`Marker`](super::Marker), or a string, in which case `subject` is a `u64`.
    #[doc(alias("coverage point", "probe"))]
    pub fn mark<N: Name>(&mut self, name: N, subject: N::Subject) {
        self.put(Effect::Mark(name.mark(subject)));
    }

    /// Makes a nondeterministic choice from `0..n`.
    ///
    /// The model checker explores every value, and the simulator draws one from its seed.
    ///
    /// # Panics
    /// If `n` is 0, or if a replayed trace has a value that is out of range.
    #[doc(alias("random", "nondeterministic choice"))]
    pub fn choose(&mut self, n: u32) -> u32 {
        self.chooser.choose(n)
    }

    /// Chooses one of the options, like [`choose`](Self::choose) with their number. A
    /// counterexample says what was chosen, as in "choosing peer = n2".
    ///
    /// # Panics
    /// If there is no option.
    pub fn choose_from<T: fmt::Debug>(
        &mut self,
        what: &str,
        options: impl IntoIterator<Item = T, IntoIter: Clone>,
    ) -> T {
        self.chooser.choose_from(what, options)
    }

    /// The remaining time of one of this node's timers, in whole time units, or `None` if the timer
    /// is not armed.
    ///
    /// If several values are possible, for example because timers drift, the result is a
    /// nondeterministic choice among them, as with [`choose`](Self::choose). The scenario must
    /// enable this method with `Scenario::stopwatches`. Otherwise the result is always `None`, and
    /// a pass is vacuous.
    ///
    /// The method reads the timers as they were when the step began.
    #[doc(alias = "remaining time")]
    pub fn left(&mut self, timer: &P::Timer) -> Option<u32> {
        self.reads_stopwatch = true;
        let reading = self.buffer.timers.iter().find(|(armed, _)| armed == timer)?.1;
        let of = reading.hi - reading.lo + 1;
        let taken = match reading.shown {
            Some(shown) => {
                let taken = shown.clamp(reading.lo, reading.hi) - reading.lo;
                self.chooser.choices.push(Choice { taken, of });
                taken
            }
            None => self.choose(of),
        };
        let left = reading.lo + taken;
        if notes::is_recording() {
            let (index, timer) = (self.chooser.choices.len() - 1, P::show_timer(timer));
            notes::choice(index, format_args!("time left on {timer} = {left}"));
        }
        Some(left)
    }

    /// Reads this node's clock, in time units since the start of the run.
    ///
    /// A node's clock has skew and jumps, but no drift: the setting `drift` applies only to timers.
    /// To model a slow clock, allow a few jumps. With asynchronous clocks, the default, time does
    /// not advance. `check` explores the times up to the scenario's `horizon`.
    #[doc(alias("clock", "time"))]
    pub fn now(&self) -> u32 {
        self.reads_clock.store(true, Relaxed);
        self.buffer.clock
    }

    /// Whether the step has read the clock.
    #[doc(hidden)]
    pub fn reads_clock(&self) -> bool {
        self.reads_clock.load(Relaxed)
    }

    /// Whether the step has called [`left`](Self::left).
    #[doc(hidden)]
    pub fn reads_stopwatch(&self) -> bool {
        self.reads_stopwatch
    }

    /// Appends an effect to the step. Use it to forward the effects of an embedded protocol: see
    /// [`within`](Self::within).
    pub fn put(&mut self, effect: Effect<P>) {
        self.buffer.effects.push(effect);
    }

    /// The effects that the step has recorded so far, in order.
    pub fn effects(&self) -> &[Effect<P>] {
        &self.buffer.effects
    }

    /// Runs a step of an embedded protocol, with this context's clock and source of choices.
    ///
    /// Returns the result of `step` and the embedded protocol's effects. The effects are not
    /// performed until the caller converts them and passes them to [`put`](Self::put).
    /// `seedbed::client::Either` is a short example.
    #[doc(alias = "composition")]
    pub fn within<L: Protocol, T>(
        &mut self,
        layer: &Layer<P, L>,
        step: impl FnOnce(&mut Context<'_, L>) -> T,
    ) -> (T, Vec<Effect<L>>) {
        let timers = self.buffer.timers.iter();
        let timers = timers.filter_map(|(t, left)| Some(((layer.timer)(t)?.clone(), *left)));
        let timers = timers.collect();
        let clock = self.buffer.clock;
        let disk = self.buffer.saved().unwrap_or(self.disk);
        let mut inner = StepBuffer { effects: Vec::new(), timers, clock };
        let (config, disk) = ((layer.config)(self.config), (layer.disk)(disk));
        let ctx = inner.context((self.me, self.nodes), config, disk, self.chooser);
        let ctx = ctx.with(self.bugs, self.topology);
        let mut ctx = ctx.within_layers(self.layers, self.circumstances.as_deref_mut());
        ctx.retries = self.retries;
        let result = step(&mut ctx);
        *self.reads_clock.get_mut() |= ctx.reads_clock();
        self.reads_stopwatch |= ctx.reads_stopwatch;
        (result, inner.effects)
    }
}

impl<P: Protocol> fmt::Debug for Context<'_, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}: {:?}", self.me, self.buffer.clock, self.effects())
    }
}
