//! The model checker's global state: its initial states, its transitions, and the passing of time.

use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::protocol::{Choice, Chooser, NodeId};
use crate::world::base::panics::catch;
use crate::world::base::{Interval, Timer};
use crate::world::settings::InFlight;
use crate::world::step::{
    Refused, StepContext, StepEffect, Tearing, Transition, TransitionKind, next_choices,
};
use crate::world::system::{Instance, Machine, Part, Status, StepEnv, System};

use super::links::LinkTimes;
use super::pending::{Armed, InFlightMessage, PendingState};

/// A world as a value: states can be compared, hashed and copied.
#[derive(Clone, PartialEq, Eq, Hash)]
#[doc(alias = "global state")]
pub struct World {
    /// Nodes, disks, processes, budgets, history and monitors.
    pub system: System,
    /// What is pending.
    pub waiting: PendingState,
}

impl World {
    /// Starts a world with these choices. Also returns the start as an action, and for each choice
    /// the number of its values. The action may lack the last choices, if they are 0.
    pub fn initial(instance: &Arc<Instance>, choices: Vec<u32>) -> (World, Transition, Vec<u32>) {
        // With a prefix, the only initial state is the state after the prefix.
        let prefix = instance.guide();
        let Some((start, steps)) = prefix.split_first() else {
            return World::boot(instance, choices);
        };
        let (mut world, ..) = World::boot(instance, start.choices.clone());
        for step in steps {
            world.execute(step).expect("the prefix is a run");
        }
        (world, TransitionKind::Start.into(), Vec::new())
    }

    fn before_start(instance: &Arc<Instance>) -> World {
        let patience = vec![None; instance.settings().clients as usize];
        World {
            system: System::new(Arc::clone(instance), instance.machine()),
            waiting: PendingState::with(instance, Vec::new(), Vec::new(), patience, Vec::new()),
        }
    }

    /// The effects of each boot of a start, or none if one of them panics.
    pub(crate) fn effects_of_first_boots(
        instance: &Arc<Instance>,
        start: &Transition,
    ) -> Vec<Vec<StepEffect>> {
        // A prefix has a start of its own.
        let choices = instance.guide().first().unwrap_or(start).choices.clone();
        let World { mut system, mut waiting } = World::before_start(instance);
        let out = &mut StepContext::new(Chooser::listed(choices));
        let env = &mut StepEnv { machine: instance.machine(), out, pending: &mut waiting };
        catch(|| system.effects_of_first_boots(env)).unwrap_or_default()
    }

    /// Boots the nodes with these choices, and ignores the prefix. The result is as for
    /// [`World::initial`].
    fn boot(instance: &Arc<Instance>, choices: Vec<u32>) -> (World, Transition, Vec<u32>) {
        let mut world = World::before_start(instance);
        let out = &mut StepContext::new(Chooser::listed(choices));
        let pending = &mut world.waiting;
        let env = &mut StepEnv { machine: instance.machine(), out, pending };
        let mut omitted = Vec::new();
        if let Err(panic) = catch(|| world.system.start(Tearing::Not, &mut omitted, env)) {
            world.system.note_panic(panic);
        }
        world.discard_undeliverable();
        let arities = out.chooser.choices.iter().map(|choice| choice.of).chain(omitted).collect();
        let start = out.transition(TransitionKind::Start, None);
        if instance.has_final_phase() {
            world.approach_final_phase(&start);
        }
        (world, start, arities)
    }

    /// The start with these choices, found without trying the others; `None` if there is none.
    pub fn initial_with(instance: &Arc<Instance>, choices: &[u32]) -> Option<(World, Transition)> {
        let mut taken = Vec::with_capacity(choices.len());
        loop {
            let (world, action, arities) = World::initial(instance, taken.clone());
            if taken.len() == choices.len() {
                return (action.choices == choices).then_some((world, action));
            }
            // The number of values of a choice may depend on earlier choices, but not on later
            // ones.
            let next = choices[taken.len()];
            if next >= *arities.get(taken.len())? {
                return None;
            }
            taken.push(next);
        }
    }

    /// Every start of a world, with its action. The iterator is lazy, because with skewed clocks
    /// there may be very many.
    pub fn initial_states(
        instance: &Arc<Instance>,
    ) -> impl Iterator<Item = (World, Transition)> + use<> {
        let (instance, mut next) = (Arc::clone(instance), Some(Vec::new()));
        std::iter::from_fn(move || {
            let (world, action, arities) = World::initial(&instance, next.take()?);
            let mut taken = action.choices.clone();
            taken.resize(arities.len(), 0);
            next = next_choices(&taken, &arities);
            Some((world, action))
        })
    }

    /// How many ticks may pass before something urgent must happen: `Interval::FOREVER` if nothing
    /// ever becomes urgent.
    pub fn ticks_allowed(&self) -> u32 {
        let flights = self.waiting.flights.iter().map(|flight| self.ticks_allowed_by(flight));
        let nodes =
            NodeId::all(self.system.instance.nodes()).map(|node| self.ticks_allowed_at(node));
        flights.chain(nodes).min().unwrap_or(Interval::FOREVER)
    }

    /// How many ticks may pass before a message must arrive.
    pub(crate) fn ticks_allowed_by(&self, flight: &InFlightMessage) -> u32 {
        // A message to a node that takes none does not hold up time.
        let arrives = !self.system.node(flight.to).status.is_deaf();
        // Nor does one to a closed end, which its protocol never sees.
        let InFlightMessage { from, to, msg, .. } = *flight;
        let arrives =
            arrives && !(self.system.has_layers && self.system.goes_to_closed_end(from, to, msg));
        if arrives && !self.is_held(flight) { flight.wait.hi } else { Interval::FOREVER }
    }

    /// How many ticks may pass before a node's timer must fire, or its pause must end.
    pub(crate) fn ticks_allowed_at(&self, node: NodeId) -> u32 {
        let first = match self.system.node(node).status {
            Status::Up => self.waiting.timers_of(node).iter().map(|armed| armed.wait.hi).min(),
            _ => self.waiting.pause_of(node).map(|(_, wait)| wait.hi),
        };
        first.unwrap_or(Interval::FOREVER)
    }

    /// For how many ticks the passing of time still changes something.
    pub fn ticks_left(&self) -> u32 {
        if !self.system.instance.timed() {
            return 0;
        }
        let PendingState { flights, timers, pauses, patience, links, .. } = &self.waiting;
        let flights = flights.iter().map(|flight| flight.wait);
        let timers = timers.iter().map(|armed| armed.wait);
        let pauses = pauses.iter().map(|(_, wait)| *wait);
        let cancels = patience.iter().copied().flatten();
        let waits = flights.chain(timers).chain(pauses).chain(cancels);
        let longest = waits.map(Interval::life).max().unwrap_or(0);
        longest.max(links.life()).max(self.system.ticks_to_horizon())
    }

    /// Whether a partition holds a message.
    pub fn is_held(&self, flight: &InFlightMessage) -> bool {
        self.system.instance.in_flight() == InFlight::Held
            && self.system.blocked(flight.from, flight.to)
    }

    /// Performs an action in place. The caller has to know that it is enabled. An impossible action
    /// is refused, and the world must not be used after that.
    ///
    /// # Errors
    /// If there is no such message, timer, call or node.
    pub fn execute(&mut self, action: &Transition) -> Result<(), Refused> {
        self.perform(action).map(drop)
    }

    /// Performs an action as [`World::execute`] does. Returns the choices that the action made.
    pub(crate) fn perform(&mut self, action: &Transition) -> Result<Vec<Choice>, Refused> {
        if action.kind == TransitionKind::Start {
            return Err(Refused("the world has started".to_owned()));
        }
        let World { system, waiting } = self;
        let instance = Arc::clone(&system.instance);
        let out = &mut StepContext::replaying(action);
        // This is asked first, because the first final call must still end the countdown. Other
        // steps read the calls only if there is a countdown.
        let is_before_final_phase = instance.has_final_phase()
            && (matches!(action.kind, TransitionKind::Call(..))
                || instance.final_delay().is_some())
            && system.final_calls_made() == 0;
        waiting.marks.clear();
        waiting.replaced.clear();
        waiting.answers.clear();
        // Paying notes nothing, because the simulator pays in the same way and has no cache.
        if action.is_fault() {
            system.seen.note(Part::Left);
        }
        let tearing = action.torn.map_or(Tearing::Not, Tearing::At);
        let env = &mut StepEnv { machine: instance.machine(), out, pending: waiting };
        match catch(|| system.perform(action.kind, tearing, env)) {
            Ok(Ok(_crash_point)) => {}
            Ok(Err(refused)) => return Err(refused),
            // A panic of the user's code is a violation, so the transition has a successor.
            Err(panic) => system.note_panic(panic),
        }
        self.discard_undeliverable();
        if is_before_final_phase {
            self.approach_final_phase(action);
        }
        self.system.assert_invariants();
        self.waiting.assert_invariants();
        Ok(std::mem::take(&mut out.chooser.choices))
    }

    /// A copy of the world, to which the action is applied.
    ///
    /// # Errors
    /// See [`World::execute`].
    pub fn next_state(&self, action: &Transition) -> Result<World, Refused> {
        let mut next = self.clone();
        next.execute(action)?;
        Ok(next)
    }

    /// The world of `instance` with this system and these pending messages and timers, whose
    /// numbers come from another machine. The messages are in the order in which they were sent. No
    /// call is open, and no node is paused.
    pub fn of(
        (instance, machine): (&Arc<Instance>, &dyn Machine),
        system: &System,
        flights: Vec<InFlightMessage>,
        mut timers: Vec<Armed>,
        links: LinkTimes,
    ) -> World {
        timers.compact_sort_by_key(|armed| armed.node);
        let patience = vec![None; system.clients.len()];
        let waiting = PendingState::with(&system.instance, flights, timers, patience, Vec::new());
        let waiting = PendingState { links, ..waiting };
        let mut world = World { system: system.clone(), waiting }.moved(machine, instance);
        world.discard_undeliverable();
        world
    }

    /// Converts a state of the runtime, which is untimed, into a state of the timed `instance`.
    ///
    /// The runtime has run for `units` of time. It represents time as clock jumps: `clocks` has how
    /// far each node's clock had jumped at that node's last step. `wait` returns the remaining time
    /// of a timer.
    #[must_use]
    pub fn in_time(
        &self,
        instance: &Arc<Instance>,
        (units, clocks): (u32, &[u32]),
        wait: impl Fn(NodeId, Timer) -> Interval,
    ) -> World {
        let (mut world, instance) = (self.clone(), &Instance::entered(instance));
        for (node, clock) in world.system.nodes.iter_mut().zip(clocks) {
            node.offset -= clock.cast_signed();
        }
        for armed in &mut world.waiting.timers {
            armed.wait = wait(armed.node, armed.timer);
        }
        let longest = instance.delay_bounds().map(|(_, longest)| instance.ticks(longest));
        for flight in &mut world.waiting.flights {
            flight.wait = Interval { lo: 0, hi: longest.unwrap_or(Interval::FOREVER) };
        }
        world.system.instance = Arc::clone(instance);
        world.waiting.instance = Arc::clone(instance);
        world.system.set_time(u64::from(units) * u64::from(instance.scale()));
        world
    }
}

impl World {
    /// Updates what is pending after an action in a world whose final phase had not begun.
    ///
    /// The countdown to the final phase is kept as the patience of client 0, which has no open call
    /// at that time. Each fault restarts it.
    pub(crate) fn approach_final_phase(&mut self, action: &Transition) {
        let World { system, waiting } = self;
        if system.final_calls_made() > 0 {
            // As at quiescence, no old copies of repeatable messages are left.
            waiting.flights.retain(|flight| !flight.wait.stands());
            waiting.patience.fill(None);
        } else if let Some(ticks) = system.instance.final_delay()
            && system.clients.first().is_some_and(|client| client.open.is_none())
        {
            let countdown = &mut waiting.patience[0];
            if !system.awaits_final_phase() {
                *countdown = None;
            } else if countdown.is_none() || action.is_fault() {
                *countdown = Some(Interval { lo: ticks, hi: Interval::FOREVER });
            }
        }
    }
}
