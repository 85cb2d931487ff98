//! Quiescence: faults stop, everything heals, and fair rounds run until they change nothing. With
//! periodic gossip there is always a message in flight. So quiescence means a fixed point of the
//! nodes' states: messages don't count if the same messages have already arrived without changing
//! anything.
//!
//! Every step is one that this world may take, with its timing: a timer fires when it is due. Only
//! the clocks stop at some time, because a node that records the time would change for ever. So a
//! violation in the quiescent state is a real one if no step depends on the stopped clocks.

mod continuation;
mod fair_round;
mod final_phase;
mod interpreter;
mod lockstep;
mod open_calls;
mod scheduler;
mod search_budget;
mod timelock;

pub(crate) use continuation::{Continuation, Origin};
pub(crate) use final_phase::{FinalCallDue, MissingFinalCalls};
pub(crate) use interpreter::{Interpreter, Point, Uncached};
pub use open_calls::{Prospect, unanswered_calls};
pub(crate) use scheduler::Scheduler;
pub use search_budget::{Effort, Work};
pub use timelock::{STEPS_AT_ONCE, Time};

use std::collections::{BTreeMap, BTreeSet};

use crate::protocol::NodeId;
use crate::world::base::{Interval, Msg, Timer, WELL_FORMED, digest_of};
use crate::world::state::{InFlightMessage, PendingState, World};
use crate::world::step::{Input, Transition, TransitionKind};
use crate::world::system::{Instance, Status};

use fair_round::{RoundEnd, Scratch};
use scheduler::ChoosingInput;

/// The number of fair rounds after which it is undecided whether a world that still changes ever
/// reaches quiescence.
#[doc(hidden)]
#[doc(alias = "quiescence")]
pub const ROUNDS_TO_SETTLE: usize = 10_000;

/// The limit of rounds for a library. Its nodes are rebuilt from all their inputs, so the work is
/// quadratic in their steps.
const LIBRARY_ROUNDS_TO_SETTLE: usize = 500;

/// The limit of steps for each node of a library on the way to quiescence. The limit of rounds is
/// not enough, because a round can have many steps.
const LIBRARY_STEPS_TO_SETTLE: usize = 2_000;

/// If the number of messages in flight grows by more than this, quiescence is undecided.
pub(crate) const EXTRA_MESSAGES_MAX: usize = 5_000;

/// Growth by no more than this is no sign of a flood.
pub(crate) const EXTRA_MESSAGES_USUAL: usize = 64;

/// If the chains of replies look at more messages in flight than this, quiescence is undecided,
/// too. Their work is quadratic, so a slow flood would take hours to reach the other limit.
const MESSAGES_SCANNED_MAX: usize = 20_000_000;

/// The number of rounds in a row with ever more messages after which a world is unlikely to repeat
/// itself.
const GROWING_ROUNDS_MAX: usize = 3;

/// The first round of cycle detection. Most worlds are quiescent before it, and need no copy.
const FIRST_SNAPSHOT_ROUND: usize = 8;

/// For how many more units the clocks run in each attempt to do without stopped clocks.
const OVERTIMES: [u32; 6] = [0, 16, 64, 256, 1_024, 4_096];

/// One attempt to bring a world to quiescence.
#[doc(hidden)]
pub struct Attempt {
    /// The quiescent state, or the first one after a round in which a call has ended.
    pub end: Result<World, Restless>,
    /// The actions that were taken.
    pub path: Vec<Transition>,
    /// The number of actions before those that repeat for ever, if some do.
    pub cycle: Option<usize>,
    /// Whether an action would have had another result if the clocks had not stopped.
    pub depends_on_stopped_clocks: bool,
}

/// Why a world does not reach quiescence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(alias = "quiescence")]
pub enum Restless {
    /// The world returns to an earlier state, so it changes for ever; or it is a Zeno state, in
    /// which time can never pass.
    ForEver,
    /// The world still changes after the last round, and has not repeated a state.
    Undecided,
}

/// [`Restless`] with one more reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NotQuiescent {
    ForEver,
    Undecided,
    /// Ever more messages are in flight.
    Flooded,
}

impl From<NotQuiescent> for Restless {
    fn from(why: NotQuiescent) -> Restless {
        if why == NotQuiescent::ForEver { Restless::ForEver } else { Restless::Undecided }
    }
}

/// A timer: its node and its name.
type NodeTimer = (NodeId, Timer);

/// A message with its link: sender, receiver and contents.
type Message = (NodeId, NodeId, Msg);

/// The messages that arrived and the timers that fired since a node's state last changed.
#[derive(Clone, Default, PartialEq, Eq)]
struct NoOps {
    arrived: BTreeSet<Message>,
    fired: BTreeSet<NodeTimer>,
    /// How often each message arrived whose receiver makes a choice. Such a message counts as
    /// `arrived` only after each value of the choice was tried.
    deliveries: BTreeMap<Message, usize>,
    /// For each timer whose choices are taken round-robin, the indices that were not yet tried.
    untried_firings: BTreeMap<NodeTimer, BTreeSet<usize>>,
}

/// Everything on which the following rounds depend, at the beginning of a round.
struct Snapshot {
    world: World,
    no_ops: NoOps,
    next_choice: BTreeMap<ChoosingInput, usize>,
    /// The length of the path at that time, if the path is recorded.
    path_len: Option<usize>,
}

/// A world that is being brought to quiescence, and the interpreter that takes its steps.
pub(crate) struct Settling<I> {
    pub world: World,
    pub interpreter: I,
    scheduler: Scheduler,
    /// The timers that had an obligation at the beginning of the current round.
    armed: Vec<NodeTimer>,
    /// The timers of `armed` that were rearmed or disarmed before they could fire.
    postponed: Vec<NodeTimer>,
    no_ops: NoOps,
    /// Whether the current round may still show a fixed point: it has changed no node's state, the
    /// clocks have stopped, and no partition has yet to heal. Only then are its no-ops recorded.
    is_idle: bool,
    /// Whether the current round has delivered a message with a choice that is still untried.
    has_untried_choice: bool,
    scratch: Scratch,
    /// The actions so far, if they are recorded.
    path: Option<Vec<Transition>>,
    /// The length of the lasso's stem, if the path ends in a cycle.
    cycle: Option<usize>,
    /// The number of messages in flight at the beginning.
    first_in_flight: usize,
    /// With more further ones than this, it is undecided whether quiescence is reached.
    pub extra_messages_max: usize,
    /// At how many more messages in flight the chains of replies may look.
    scans_left: usize,
    /// How many more deliveries and firings may happen.
    steps_left: usize,
    /// The overtime at which the clocks stop, if they do.
    overtime_max: Option<u64>,
    /// Whether an action of `path` would have had another result at a later time.
    depends_on_stopped_clocks: bool,
}

impl Instance {
    /// After how many fair rounds it is undecided whether a world becomes quiescent.
    pub(crate) fn rounds_to_settle(&self) -> usize {
        if self.layers().is_library { LIBRARY_ROUNDS_TO_SETTLE } else { ROUNDS_TO_SETTLE }
    }

    /// After how many deliveries and firings it is undecided whether a world becomes quiescent.
    pub(crate) fn steps_to_settle(&self) -> Option<usize> {
        self.layers().is_library.then(|| LIBRARY_STEPS_TO_SETTLE * usize::from(self.nodes()))
    }
}

impl World {
    /// Runs a copy of this world to quiescence, without new calls, and returns the quiescent state;
    /// `None` if that is not reached within `rounds` fair rounds.
    ///
    /// In a fair round, every message that was in flight at its beginning arrives, and every timer
    /// that was armed fires when due, once for each of its choices. A world is quiescent when all
    /// clocks are at their horizon, and everything in flight or armed has already arrived or fired
    /// since a node's state last changed. Then nothing that is still pending can change a state. A
    /// timer that is always rearmed never fires, so a world is also quiescent if it repeats itself,
    /// with all its remaining times, and no state has changed meanwhile.
    #[doc(alias = "quiescence")]
    pub fn settle(&self, rounds: usize) -> Option<World> {
        self.settle_until(rounds, |_| false)
    }

    /// Runs a copy of this world to quiescence like [`World::settle`], but returns the world after
    /// the first fair round if that world `is_known`. By then, thousands of worlds have converged
    /// to a few.
    #[doc(alias = "quiescence")]
    pub fn settle_until(
        &self,
        rounds: usize,
        mut is_known: impl FnMut(&World) -> bool,
    ) -> Option<World> {
        let ends = |world: &World, round: usize| round == 1 && is_known(world);
        self.come_to_rest(rounds, ends).ok().map(|(end, _)| end)
    }

    /// The quiescent state with the actions that lead there, with clocks that don't stop.
    pub fn path_to_quiescence(&self, rounds: usize) -> Option<(World, Vec<Transition>)> {
        let mut attempts = self.attempts_to_settle(rounds, |_| false);
        let attempt = attempts.find(|attempt| !attempt.depends_on_stopped_clocks)?;
        Some((attempt.end.ok()?, attempt.path))
    }

    /// Attempts to reach quiescence, or a world for which `ends` returns true, within `rounds` fair
    /// rounds. In each attempt the clocks stop later than in the one before.
    #[doc(hidden)]
    #[doc(alias = "quiescence")]
    pub fn attempts_to_settle(
        &self,
        rounds: usize,
        ends: impl Fn(&World) -> bool,
    ) -> impl Iterator<Item = Attempt> {
        OVERTIMES.into_iter().map(move |units| {
            let mut settling = Settling::new(self.clone(), Uncached::default());
            settling.path = Some(Vec::new());
            let ticks = u64::from(units) * u64::from(self.system.instance.settings().scale);
            settling.overtime_max = Some(self.system.overtime + ticks);
            let settled = settling.settle(rounds, |at| ends(at.world));
            let Settling { world, path, cycle, depends_on_stopped_clocks, .. } = settling;
            let path = path.unwrap_or_default();
            let end = settled.map(|_| world).map_err(Restless::from);
            Attempt { end, path, cycle, depends_on_stopped_clocks }
        })
    }

    /// Runs a copy of this world to quiescence, without new calls, or until `ends` returns true.
    /// Returns that world and the number of rounds. `ends` is called when all faults have ended,
    /// and after each round that has changed the state of a node, with the number of rounds so far.
    ///
    /// # Errors
    /// If the world does not reach quiescence within `rounds` rounds.
    #[doc(alias = "quiescence")]
    pub fn come_to_rest(
        &self,
        rounds: usize,
        mut ends: impl FnMut(&World, usize) -> bool,
    ) -> Result<(World, usize), Restless> {
        Ok(self.run_to_quiescence(rounds, EXTRA_MESSAGES_MAX, |at| ends(at.world, at.round))?)
    }

    /// Like [`World::come_to_rest`], but `ends` also sees the state of the scheduler.
    pub(crate) fn run_to_quiescence(
        &self,
        rounds: usize,
        extra_messages_max: usize,
        ends: impl FnMut(Point<'_>) -> bool,
    ) -> Result<(World, usize), NotQuiescent> {
        let mut settling = Settling::new(self.clone(), Uncached::default());
        settling.extra_messages_max = extra_messages_max;
        let rounds = settling.settle(rounds, ends)?;
        Ok((settling.world, rounds))
    }

    /// Whether each message in flight has already arrived without changing anything.
    fn has_only_no_op_messages(&self, no_ops: &NoOps) -> bool {
        self.arriving().all(|flight| {
            no_ops.arrived.contains(&(flight.from, flight.to, flight.msg))
                || (flight.wait.ready() && !self.delivery_has_effect(flight))
        })
    }

    /// The messages that will arrive. Those to a node that never joins wait for ever, and so do
    /// those that a lasting partition holds.
    pub(crate) fn arriving(&self) -> impl Iterator<Item = &InFlightMessage> {
        let flights = self.waiting.flights.iter();
        let arrives = |flight: &&InFlightMessage| {
            self.system.node(flight.to).status == Status::Up && !self.is_held(flight)
        };
        flights.filter(arrives)
    }
}

impl<I: Interpreter> Settling<I> {
    pub fn new(world: World, interpreter: I) -> Self {
        Settling {
            interpreter,
            scheduler: Scheduler::default(),
            armed: Vec::new(),
            postponed: Vec::new(),
            no_ops: NoOps::default(),
            is_idle: false,
            has_untried_choice: false,
            scratch: Scratch::default(),
            path: None,
            cycle: None,
            first_in_flight: 0,
            extra_messages_max: EXTRA_MESSAGES_MAX,
            scans_left: 0,
            steps_left: 0,
            overtime_max: Some(world.system.overtime),
            depends_on_stopped_clocks: false,
            world,
        }
    }

    /// How many ticks must pass until the nodes' clocks stop, or else until the horizon.
    fn clock_ticks(&self) -> u32 {
        let system = &self.world.system;
        if !system.instance.timed() {
            return 0;
        }
        let overtime = self.overtime_max.map_or(0, |most| most - system.overtime);
        let overtime = u32::try_from(overtime).unwrap_or(u32::MAX);
        system.ticks_to_horizon().saturating_add(overtime)
    }

    /// Ends all faults and runs fair rounds until the world is quiescent, `ends` says so, or the
    /// interpreter [knows the rest](Interpreter::knows_rest). Returns how many rounds that took.
    pub fn settle(
        &mut self,
        rounds: usize,
        mut ends: impl FnMut(Point<'_>) -> bool,
    ) -> Result<usize, NotQuiescent> {
        self.recover();
        if self.interpreter.knows_run(&self.world) {
            return Ok(0);
        }
        let mut snapshot: Option<Snapshot> = None;
        // The digests of the worlds after the rounds since a state last changed.
        let mut unchanged = BTreeSet::new();
        for round in 0..rounds.min(self.world.system.instance.rounds_to_settle()) {
            let point =
                Point { world: &self.world, scheduler: &self.scheduler, round, is_idle: false };
            if self.no_ops.is_empty() && ends(point) {
                return Ok(round);
            }
            // Brent's cycle detection: each round is compared with the last snapshot, and a
            // snapshot is taken at each power of two.
            if let Some(earlier) = &snapshot
                && earlier.world == self.world
                && earlier.no_ops == self.no_ops
                && earlier.next_choice == self.scheduler.next_choice
            {
                self.cycle = earlier.path_len;
                return Err(NotQuiescent::ForEver);
            }
            if round >= FIRST_SNAPSHOT_ROUND && round.is_power_of_two() {
                snapshot = Some(Snapshot {
                    world: self.world.clone(),
                    no_ops: self.no_ops.clone(),
                    next_choice: self.scheduler.next_choice.clone(),
                    path_len: self.path.as_ref().map(Vec::len),
                });
            }
            // A step that is not well-formed ends the run.
            if self.world.system.broken.as_ref().is_some_and(|(name, _)| *name == WELL_FORMED) {
                return Ok(round);
            }
            // While clocks run or a partition has yet to heal, a no-op may have an effect later.
            self.is_idle = self.clock_ticks() == 0 && !self.world.ends_partition();
            if self.fair_round(round)? == RoundEnd::RestIsKnown {
                return Ok(round);
            }
            if !self.is_idle {
                self.no_ops = NoOps::default();
                unchanged.clear();
                self.heal();
                continue;
            }
            let fired = self.armed.iter().filter(|timer| !self.postponed.contains(timer));
            self.no_ops.fired.extend(fired);
            // A timer that is always rearmed never fires. Then the world repeats itself instead.
            if self.is_fixed_point() || !unchanged.insert(self.digest()) {
                return Ok(round + 1);
            }
        }
        Err(self.why_undecided())
    }

    /// Whether everything that is pending has already happened without changing anything. A message
    /// that is no longer in flight may be sent again, and then be handled with another choice.
    /// Likewise, a timer may be armed again.
    fn is_fixed_point(&self) -> bool {
        !self.has_untried_choice
            && self.no_ops.untried_firings.values().all(BTreeSet::is_empty)
            && self.world.waiting.armed().all(|(timer, _)| self.no_ops.fired.contains(&timer))
            && self.world.has_only_no_op_messages(&self.no_ops)
    }

    /// Goes on after [`Settling::settle`] has found a quiescent world. Returns whether the world
    /// repeats itself within `rounds` rounds without a change of state, or the interpreter knows
    /// so.
    pub fn never_changes(&mut self, rounds: usize) -> bool {
        let mut digests = BTreeSet::new();
        let (mut in_flight, mut growing_rounds) = (self.world.waiting.flights.len(), 0);
        for _ in 0..rounds {
            let before = std::mem::replace(&mut in_flight, self.world.waiting.flights.len());
            growing_rounds = if in_flight > before { growing_rounds + 1 } else { 0 };
            if !self.is_idle || growing_rounds == GROWING_ROUNDS_MAX {
                return false;
            } else if !digests.insert(self.digest()) {
                return true;
            }
            match self.fair_round(0) {
                Ok(RoundEnd::Complete) => {}
                Ok(RoundEnd::RestIsKnown) => return self.is_idle,
                Err(_) => return false,
            }
        }
        false
    }

    /// The digest of what decides the nodes' further steps. It omits monitors, and messages that
    /// will never arrive: both may grow for ever.
    fn digest(&self) -> u64 {
        let World { system, waiting } = &self.world;
        let arriving = Vec::from_iter(self.world.arriving());
        let departures = Vec::from_iter(waiting.links.departures.iter());
        let pending = (arriving, departures, &waiting.timers, &self.scheduler.next_choice);
        digest_of(&(&system.nodes, &system.clients, pending))
    }

    /// Begins a run, and ends all faults: forfeits the budgets, heals the partition if it may end
    /// now, and restarts or resumes every node that can.
    fn recover(&mut self) {
        self.scheduler.reset();
        self.no_ops = NoOps::default();
        // At the end of a run, no old copies of repeatable messages are left.
        self.world.waiting.flights.retain(|flight| !flight.wait.stands());
        self.world.system.end_faults();
        self.end_ongoing_faults();
    }

    /// The part of [`Settling::recover`] that consists of actions of the world.
    fn end_ongoing_faults(&mut self) {
        let in_flight = self.world.waiting.flights.len();
        self.first_in_flight = in_flight;
        // What is in flight already may be one FIFO queue, and have replies.
        self.scans_left = MESSAGES_SCANNED_MAX + 4 * in_flight * in_flight;
        self.steps_left = self.world.system.instance.steps_to_settle().unwrap_or(usize::MAX);
        self.heal();
        for node in NodeId::all(self.world.system.instance.nodes()) {
            match self.world.system.node(node).status {
                Status::Down => self.restart(node),
                Status::Paused => self.act(TransitionKind::Resume(node).into()),
                Status::Up | Status::Absent => {}
            }
        }
    }

    /// Restarts a node that is down, with the first value of each choice.
    fn restart(&mut self, node: NodeId) {
        if self.world.system.is_permanently_down(node) {
            return;
        }
        let mut restart = Transition::from(TransitionKind::Restart(node));
        // Only a path has to name the choices.
        if self.path.is_some() {
            restart.choices = self.world.probe(node, Input::Boot, Vec::new(), &[]).taken;
        }
        self.act(restart);
        // A node that exits in each boot is not quiescent.
        self.is_idle = false;
    }

    fn heal(&mut self) {
        if self.world.may_heal() {
            self.act(TransitionKind::Heal.into());
        }
    }

    /// Performs an enabled action.
    #[inline]
    fn act(&mut self, mut action: Transition) {
        // An earlier packet may have opened the socket about which this one makes a choice.
        if let TransitionKind::Deliver(from, to, msg) = action.kind
            && self.path.is_some()
            && self.world.system.has_layers
            && self.world.system.node(to).status == Status::Up
        {
            let choices = std::mem::take(&mut action.choices);
            action.choices = self.world.probe(to, Input::Recv(from, msg), choices, &[]).taken;
        }
        let have_stopped = || self.overtime_max.is_some() && self.clock_ticks() == 0;
        if self.path.is_some() && !self.depends_on_stopped_clocks && have_stopped() {
            self.depends_on_stopped_clocks = self.world.depends_on_time(&action);
        }
        if self.interpreter.apply(&mut self.world, &action) {
            self.is_idle = false;
        }
        if let Some(most) = self.overtime_max {
            self.world.system.overtime = self.world.system.overtime.min(most);
        }
        if let Some(path) = &mut self.path {
            path.push(action);
        }
    }
}

impl NoOps {
    /// Records the delivery of a message that its receiver can handle in `choices` ways. Returns
    /// whether all of them have been tried.
    fn record_delivery(&mut self, message: Message, choices: usize) -> bool {
        if choices > 1 {
            let deliveries = self.deliveries.entry(message).or_default();
            *deliveries += 1;
            if *deliveries < choices {
                return false;
            }
        }
        self.arrived.insert(message);
        true
    }

    fn is_empty(&self) -> bool {
        *self == NoOps::default()
    }
}

impl PendingState {
    /// The armed timers that have to fire, and how long they wait.
    pub(crate) fn armed(&self) -> impl Iterator<Item = (NodeTimer, Interval)> {
        let timers = self.timers.iter().filter(|armed| !self.is_rare(armed.timer));
        timers.map(|armed| ((armed.node, armed.timer), armed.wait))
    }

    /// The remaining time of a timer, if it is armed.
    fn wait(&self, timer: &NodeTimer) -> Option<Interval> {
        let mut timers = self.timers.iter();
        timers.find(|armed| (armed.node, armed.timer) == *timer).map(|armed| armed.wait)
    }
}

// They build scenarios, so only `sim-tests/unit` can compile them.
#[cfg(feature = "unit-tests")]
#[cfg(test)]
mod tests {
    use super::super::{Clocks, Params};
    use super::*;
    use crate::protocol::{CallId, Context, Input, Protocol};
    use crate::scenario::{Scenario, System};
    use crate::types;

    /// A node that counts to `Config` by a timer and sends its count to the other node.
    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    struct Counter {
        me: NodeId,
        count: u8,
        heard: u8,
    }

    impl Protocol for Counter {
        types!(Config = u8, Msg = u8);

        fn boot(ctx: &mut Context<Self>) -> Self {
            let me = ctx.me;
            ctx.arm((), 3);
            Counter { me, count: 0, heard: 0 }
        }

        fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
            let most = ctx.config;
            match input {
                Input::Recv(_, count) => self.heard = self.heard.max(count),
                Input::Fired(()) => {
                    ctx.arm((), 3);
                    self.count = (self.count + 1).min(*most);
                    ctx.send(NodeId(1 - self.me.0), self.count);
                }
                Input::Call(call, ()) => ctx.reply(call, ()),
                Input::Cancel(CallId { .. }) => {}
            }
        }
    }

    fn rest_of(most: u8, clocks: Clocks) -> Option<Vec<(u8, u8)>> {
        let delay = Some((1, 2));
        let params = Params { nodes: 2, clients: 0, clocks, delay, ..Params::default() };
        let instance = Scenario::<Counter>::with_config(most).params(params).instance();
        let mut world = World::initial_states(&instance).next().unwrap().0;
        world.system.left.crashes = 1;
        world.execute(&TransitionKind::Crash(NodeId(1), false).into()).unwrap();
        let rest = world.settle(20)?;
        let system = System::<Counter>::of(&rest.system);
        Some(system.nodes().map(|node| (node.count, node.heard)).collect())
    }

    #[test]
    fn a_world_is_quiescent_when_its_nodes_are_and_not_its_messages() {
        for clocks in [Clocks::Asynchronous, Clocks::Perfect] {
            assert_eq!(rest_of(5, clocks), Some(vec![(5, 5), (5, 5)]), "{clocks:?}");
            assert_eq!(rest_of(200, clocks), None, "{clocks:?}");
        }
    }
}
