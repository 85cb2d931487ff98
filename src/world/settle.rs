//! Quiescence: faults stop, everything heals, and fair rounds run until they change nothing. With
//! periodic gossip there is always a message in flight. So quiescence means a fixed point of the
//! nodes' states: messages don't count if the same messages have already arrived without changing
//! anything.
//!
//! Every step is one that this world may take, with its timing: a timer fires when it is due. Only
//! the clocks stop at some time, because a node that records the time would change for ever. So a
//! violation in the quiescent state is a real one if no step depends on the stopped clocks.

mod fair_round;

use std::collections::{BTreeMap, BTreeSet};

use crate::protocol::NodeId;

use super::action::{Action, ActionKind};

use super::verify::WELL_FORMED;
use super::{
    Disk, Faults, InFlightMessage, Interval, Msg, PendingState, State, Status, World, digest_of,
};

/// A world that floods its links with so many more messages is not followed any further.
const FLOOD: usize = 5_000;

/// From this round on, worlds are compared with earlier ones.
const COMPARED: usize = 8;

/// For how many more units the clocks run in each attempt to do without stopped clocks.
const OVERTIMES: [u32; 6] = [0, 16, 64, 256, 1_024, 4_096];

/// One attempt to bring a world to quiescence.
pub(crate) struct Attempt {
    /// The quiescent state, or the first one after a round in which a call has ended.
    pub end: Result<World, Restless>,
    /// The actions that were taken.
    pub path: Vec<Action>,
    /// The number of actions before those that repeat for ever, if some do.
    pub cycle: Option<usize>,
    /// Whether an action would have had another result if the clocks had not stopped.
    pub depends_on_stopped_clocks: bool,
}

/// Why a world does not come to rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restless {
    /// It comes back to an earlier state, so it changes for ever; or time stands still in it.
    ForEver,
    /// It still changes after the last round, and has not repeated a state.
    Undecided,
}

/// A timer: its node and its name.
type Timer = (NodeId, super::Timer);

/// A message: who sent it, whom it is for, and what it says.
type Message = (NodeId, NodeId, Msg);

/// The messages that arrived and the timers that fired since a node's state last changed.
#[derive(Clone, PartialEq, Eq)]
struct Ineffective {
    arrived: BTreeSet<Message>,
    fired: BTreeSet<Timer>,
    /// How often a message arrived whose receiver has not drawn all of its choices yet.
    drawn: BTreeMap<Message, usize>,
}

/// A world on its way to quiescence.
struct Settling {
    world: World,
    /// The timers that were rearmed or disarmed in the current round before they could fire.
    postponed: BTreeSet<Timer>,
    /// Whether time passes only if nothing happens that can wait.
    hurries: bool,
    /// What the receiver of a message draws next, if it has a choice.
    draws: BTreeMap<Message, usize>,
    /// The nodes' states and disks before the last action.
    before: Vec<(Option<State>, Disk)>,
    /// The actions so far, if somebody wants to know them.
    path: Option<Vec<Action>>,
    /// The number of those actions before the ones that repeat for ever, if some do.
    cycle: Option<usize>,
    /// With more messages in flight than this, it is undecided whether the world comes to rest.
    flights_max: usize,
    /// The overtime at which the clocks stop.
    overtime_max: u64,
    /// Whether an action of `path` would have had another result at a later time.
    depends_on_stopped_clocks: bool,
}

impl World {
    /// The quiescent state of this world, without new calls; `None` if it is not reached within
    /// this many rounds.
    ///
    /// In a fair round, every message that was in flight at its beginning arrives, and every timer
    /// that was armed fires when due, once for each of its choices. A world is quiescent when all
    /// clocks are at their horizon, and everything in flight or armed has already arrived or fired
    /// since a node's state last changed. Then nothing that is still pending can change a state. A
    /// timer that is always rearmed never fires, so a world is also quiescent if it repeats itself,
    /// with all its remaining times, and no state has changed meanwhile.
    pub fn settle(&self, rounds: usize) -> Option<World> {
        self.settle_until(rounds, |_| false)
    }

    /// The same, but ends at the world after the first fair round if that `is_known`. Thousands of
    /// worlds have become the same few by then.
    pub fn settle_until(
        &self,
        rounds: usize,
        mut is_known: impl FnMut(&World) -> bool,
    ) -> Option<World> {
        let ends = |world: &World, round: usize| round == 1 && is_known(world);
        self.come_to_rest(rounds, ends).ok().map(|(end, _)| end)
    }

    /// The quiescent state with the actions that lead there, with clocks that don't stop.
    pub fn settled(&self, rounds: usize) -> Option<(World, Vec<Action>)> {
        let mut attempts = self.attempts_to_settle(rounds, |_| false);
        let real = attempts.find(|attempt| !attempt.depends_on_stopped_clocks)?;
        Some((real.end.ok()?, real.path))
    }

    /// Attempts to reach the quiescent state, or a world at which `ends` says so. In each attempt
    /// the clocks stop later than in the one before.
    pub(crate) fn attempts_to_settle(
        &self,
        rounds: usize,
        ends: impl Fn(&World) -> bool,
    ) -> impl Iterator<Item = Attempt> {
        OVERTIMES.into_iter().map(move |units| {
            let mut settling = Settling::of(self, Some(Vec::new()));
            settling.overtime_max +=
                u64::from(units) * u64::from(self.system.instance.params.scale);
            let settled = settling.settle(rounds, |world, _| ends(world));
            let Settling { world, path, cycle, depends_on_stopped_clocks, .. } = settling;
            let path = path.unwrap_or_default();
            Attempt { end: settled.map(|_| world), path, cycle, depends_on_stopped_clocks }
        })
    }

    /// The quiescent state of this world, without new calls; or the world at which `ends` says so.
    /// It is asked when all faults have ended, and after each round that has changed the state of a
    /// node, with the number of rounds so far. Also returns that number.
    ///
    /// # Errors
    /// Why the world does not come to rest within this many rounds.
    pub fn come_to_rest(
        &self,
        rounds: usize,
        ends: impl FnMut(&World, usize) -> bool,
    ) -> Result<(World, usize), Restless> {
        let mut settling = Settling::of(self, None);
        let rounds = settling.settle(rounds, ends)?;
        Ok((settling.world, rounds))
    }

    /// Whether each message in flight has already arrived without changing anything.
    fn has_only_old_messages(&self, ineffective: &Ineffective) -> bool {
        self.arriving().all(|flight| {
            ineffective.arrived.contains(&(flight.from, flight.to, flight.msg))
                || flight.wait.ready() && !self.changes(flight)
        })
    }

    fn armed_timers(&self) -> BTreeSet<Timer> {
        self.waiting.armed().map(|(timer, _)| timer).collect()
    }

    /// The messages that will arrive. Those to a node that never joins wait for ever, and so do
    /// those that a lasting partition holds.
    fn arriving(&self) -> impl Iterator<Item = &InFlightMessage> {
        let flights = self.waiting.flights.iter();
        let arrives = |flight: &&InFlightMessage| {
            self.system.node(flight.to).status == Status::Up && !self.is_held(flight)
        };
        flights.filter(arrives)
    }
}

impl Settling {
    fn of(world: &World, path: Option<Vec<Action>>) -> Self {
        let mut world = world.clone();
        // Where a run ends, no old copies of what stands are left.
        world.waiting.flights.retain(|flight| !flight.wait.stands());
        Settling {
            postponed: BTreeSet::new(),
            hurries: false,
            draws: BTreeMap::new(),
            before: Vec::new(),
            path,
            cycle: None,
            flights_max: world.waiting.flights.len() + FLOOD,
            overtime_max: world.system.overtime,
            depends_on_stopped_clocks: false,
            world,
        }
    }

    /// How many ticks the nodes' clocks still run.
    fn clock_ticks(&self) -> u32 {
        let system = &self.world.system;
        if !system.instance.timed() {
            return 0;
        }
        let overtime = u32::try_from(self.overtime_max - system.overtime).unwrap_or(u32::MAX);
        system.ticks_to_horizon().saturating_add(overtime)
    }

    /// Ends all faults and runs fair rounds until the world is quiescent, or `ends` says so.
    /// Returns how many rounds that took.
    fn settle(
        &mut self,
        rounds: usize,
        mut ends: impl FnMut(&World, usize) -> bool,
    ) -> Result<usize, Restless> {
        self.recover();
        let mut ineffective = Ineffective::nothing();
        let (mut earlier, mut steps_to_earlier) = (None, None);
        // The digests of the worlds after the rounds since a state last changed.
        let mut unchanged = BTreeSet::new();
        for round in 0..rounds {
            if ineffective.is_nothing() && ends(&self.world, round) {
                return Ok(round);
            }
            // What follows depends on nothing else.
            let is_again = |(world, so_far, draws): &(World, Ineffective, _)| {
                *world == self.world && *so_far == ineffective && *draws == self.draws
            };
            if earlier.as_ref().is_some_and(is_again) {
                self.cycle = steps_to_earlier;
                return Err(Restless::ForEver);
            }
            if round >= COMPARED && round.is_power_of_two() {
                steps_to_earlier = self.path.as_ref().map(Vec::len);
                earlier = Some((self.world.clone(), ineffective.clone(), self.draws.clone()));
            }
            let armed = self.world.armed_timers();
            let goes_on = self.clock_ticks() > 0 || self.world.ends_partition();
            // A step that is not well-formed ends the run.
            if self.world.system.broken.as_ref().is_some_and(|(name, _)| *name == WELL_FORMED) {
                return Ok(round);
            }
            if self.fair_round(&mut ineffective)? || goes_on {
                ineffective = Ineffective::nothing();
                unchanged.clear();
                self.heal();
                continue;
            }
            ineffective.fired.extend(armed.difference(&self.postponed));
            let is_all_ineffective = self.world.armed_timers().is_subset(&ineffective.fired)
                && self.world.has_only_old_messages(&ineffective);
            if is_all_ineffective || !unchanged.insert(self.digest()) {
                return Ok(round + 1);
            }
        }
        Err(Restless::Undecided)
    }

    /// The digest of what decides the nodes' further steps. It omits monitors, and messages that
    /// will never arrive: both may grow for ever.
    fn digest(&self) -> u64 {
        let World { system, waiting } = &self.world;
        let arriving = Vec::from_iter(self.world.arriving());
        let departures = Vec::from_iter(waiting.links.departures.iter());
        let pending = (arriving, departures, &waiting.timers, &self.draws);
        digest_of(&(&system.nodes, &system.clients, pending))
    }

    /// Ends all faults: empties the budgets, heals the partition if it may end now, and restarts or
    /// resumes every node that has joined.
    fn recover(&mut self) {
        self.world.system.left = Faults::default();
        self.heal();
        for node in NodeId::all(self.world.system.instance.nodes()) {
            match self.world.system.node(node).status {
                Status::Down => self.act(ActionKind::Restart(node).into()),
                Status::Paused => self.act(ActionKind::Resume(node).into()),
                Status::Up | Status::Absent => false,
            };
        }
    }

    fn heal(&mut self) {
        if self.world.may_heal() {
            self.act(ActionKind::Heal.into());
        }
    }

    /// Performs an enabled action. Returns whether it changed a node's state or disk.
    fn act(&mut self, action: Action) -> bool {
        if self.path.is_some() && !self.depends_on_stopped_clocks && self.clock_ticks() == 0 {
            self.depends_on_stopped_clocks = self.world.depends_on_time(&action);
        }
        let Settling { world, before, path, overtime_max, .. } = self;
        before.clear();
        before.extend(world.system.nodes.iter().map(|node| (node.state, node.disk())));
        world.apply(&action).expect("only what is enabled is done");
        world.system.overtime = world.system.overtime.min(*overtime_max);
        if let Some(path) = path {
            path.push(action);
        }
        before.iter().zip(&world.system.nodes).any(|(old, node)| *old != (node.state, node.disk()))
    }
}

impl Ineffective {
    fn nothing() -> Self {
        Ineffective { arrived: BTreeSet::new(), fired: BTreeSet::new(), drawn: BTreeMap::new() }
    }

    /// A message arrives whose receiver has so many choices.
    fn arrives(&mut self, message: Message, choices: usize) {
        if choices > 1 {
            let drawn = self.drawn.entry(message).or_default();
            *drawn += 1;
            if *drawn < choices {
                return;
            }
        }
        self.arrived.insert(message);
    }

    fn is_nothing(&self) -> bool {
        *self == Ineffective::nothing()
    }
}

impl PendingState {
    /// The armed timers that have to fire, and how long they wait.
    pub(super) fn armed(&self) -> impl Iterator<Item = (Timer, Interval)> {
        let timers = self.timers.iter().filter(|armed| !self.is_rare(armed.timer));
        timers.map(|armed| ((armed.node, armed.timer), armed.wait))
    }

    /// The remaining time of a timer, if it is armed.
    fn wait(&self, timer: &Timer) -> Option<Interval> {
        let mut timers = self.timers.iter();
        timers.find(|armed| (armed.node, armed.timer) == *timer).map(|armed| armed.wait)
    }
}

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
        let mut world = World::starts(&instance).next().unwrap().0;
        world.system.left.crashes = 1;
        world.apply(&ActionKind::Crash(NodeId(1), false).into()).unwrap();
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
