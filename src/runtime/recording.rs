//! Records a run on madsim as a path of the scenario's own world, with its clocks, pauses and
//! partitions.
//!
//! The runtime's log is a path of an asynchronous world, in which any timer may fire at any time. A
//! protocol that relies on clocks is wrong there even after its bug is fixed. So a trace that is
//! shrunk, kept or replayed against another variant needs the times of the run.
//!
//! The times are rounded down to whole units, which keeps their order and every inclusive bound.
//! The runtime still differs from the model, because its steps and deliveries are not atomic:
//!
//! - Each effect takes a few milliseconds, so an event may fall just beyond its bound. It then
//!   happens one unit earlier.
//! - A pause may interrupt a step. That step happens wholly before or wholly after the pause.
//! - A partition spares the messages that have reached their machines. It begins after their
//!   delivery, or else it is replaced by the losses that it has caused.
//! - A FIFO link holds its messages during a partition, whatever the scenario's `in_flight` is.
//!
//! A path is accepted only if it has the verdict of the run.

use std::sync::Arc;
use std::time::Duration;

use seedbed_traces::replay_recorded;
use seedbed_traces::substitute::{overdue, take_nearest};

use crate::protocol::NodeId;
use crate::world::refine::refined_path;
use crate::world::{
    Budget, Budgets, Draws, Evaluator, Finding, InFlight, Instance, Links, Transition,
    TransitionKind, World,
};

use super::hosted::judged;
use super::madsim::{ClusterRun, run_cluster};
use super::time::UNIT;
use super::timeline::{Event, InterruptedStep, TimedEvent};

/// A node that runs takes the messages that have reached its machine within this time.
const DELIVERY_TIME: Duration = Duration::from_millis(50);

/// One seed on madsim, as a path of a world.
pub struct RecordedRun {
    /// The scenario's own world. If no path of it has the verdict of the run, this is the
    /// asynchronous world of the runtime's log.
    pub world: Arc<Instance>,
    /// The steps of the run, beginning with the start.
    pub actions: Vec<Transition>,
    /// The violation that the run has, if any.
    pub violation: Option<Finding>,
}

/// Where a step goes that a pause has interrupted.
#[derive(Clone, Copy)]
enum Placement {
    /// After the pause, unless one of the step's effects happened before it.
    ByEffects,
    BeforePause,
    AfterPause,
}

/// How a path shows the partitions of a run.
#[derive(Clone, Copy, PartialEq)]
enum Partitions {
    AsPartitions,
    AsLosses,
}

/// An action, and the number of whole time units from the start of the run to it.
struct TimedAction {
    time: u32,
    action: Transition,
}

/// Runs one seed on madsim, and returns its path and its violation.
pub fn record(instance: &Arc<Instance>, seed: u64) -> RecordedRun {
    let cluster = run_cluster(instance, seed);
    let violation = judged(&cluster).finding;
    let in_own_world = |(partitions, placement)| {
        let actions = timed_actions(&cluster, &events(&cluster, partitions), placement);
        let world = own_world(&cluster.end.instance, &actions);
        followed(world, &cluster.log[0], &actions, violation.as_ref())
    };
    let placements = [Placement::ByEffects, Placement::BeforePause, Placement::AfterPause];
    let mut forms = vec![Partitions::AsPartitions];
    if cluster.timeline.iter().any(|it| matches!(it.event, Event::CutOff(_))) {
        forms.push(Partitions::AsLosses);
    }
    let mut attempts = forms.into_iter().flat_map(|form| placements.map(|it| (form, it)));
    let scale = instance.settings().scale;
    let recorded = attempts.find_map(in_own_world).map(|run| in_ticks(&run, scale).unwrap_or(run));
    recorded.unwrap_or(RecordedRun { world: cluster.world, actions: cluster.log, violation })
}

/// A path with one tick for each unit, in a world with `scale` ticks for each. A scenario may
/// derive its configuration from the scale, so a trace must have that of its run. `None` if the
/// path has another verdict there.
fn in_ticks(run: &RecordedRun, scale: u32) -> Option<RecordedRun> {
    let world = Arc::new(run.world.with_settings(run.world.settings().with(|it| it.scale = scale)));
    let scaled = |action: &Transition| match action.kind {
        TransitionKind::Tick(units) => Some(TransitionKind::Tick(units.checked_mul(scale)?).into()),
        _ => Some(action.clone()),
    };
    let actions: Vec<Transition> = run.actions.iter().map(scaled).collect::<Option<_>>()?;
    let found = replay_recorded(&world, &actions, run.violation.as_ref(), None).ok()?.violation;
    let [found, wanted] = [&found, &run.violation].map(|it| it.as_ref().map(|it| &it.property));
    (found == wanted).then(|| RecordedRun { world, actions, violation: run.violation.clone() })
}

/// The events of a run, with either its partitions or the losses that they have caused.
fn events(cluster: &ClusterRun, partitions: Partitions) -> Vec<TimedEvent> {
    let mut events = cluster.timeline.clone();
    events.retain(|it| match it.event {
        Event::CutOff(_) => partitions == Partitions::AsLosses,
        Event::Partition(_) | Event::Heal => partitions == Partitions::AsPartitions,
        _ => true,
    });
    let instance = &cluster.end.instance;
    if in_flight(instance) == InFlight::Delivered {
        return events;
    }
    for begin in (0..events.len()).rev() {
        let TimedEvent { at, event: Event::Partition(partition) } = events[begin] else { continue };
        let crosses = |later: &TimedEvent| {
            let Event::Logged(index) = later.event else { return false };
            let TransitionKind::Deliver(from, to, _) = cluster.log[index].kind else {
                return false;
            };
            partition.blocks(instance.nodes(), from, to)
        };
        let is_soon =
            |it: &&TimedEvent| it.at <= at + DELIVERY_TIME && !matches!(it.event, Event::Heal);
        let soon = events[begin..].iter().take_while(is_soon).count();
        if let Some(last) = events[begin..begin + soon].iter().rposition(crosses) {
            events[begin..=begin + last].rotate_left(1);
        }
    }
    events
}

/// What a partition does to the messages of the runtime.
fn in_flight(instance: &Instance) -> InFlight {
    let settings = instance.settings();
    let holds = settings.links == Links::Fifo && settings.faults.partitions > 0;
    if holds { InFlight::Held } else { settings.in_flight }
}

/// Some events of a run as actions.
fn timed_actions(
    cluster: &ClusterRun,
    events: &[TimedEvent],
    placement: Placement,
) -> Vec<TimedAction> {
    let is_deferred = |step: &InterruptedStep| match placement {
        Placement::ByEffects => !step.has_effects,
        Placement::BeforePause => false,
        Placement::AfterPause => true,
    };
    let deferred = |event: Event| match event {
        Event::Pause(node, Some(step)) if is_deferred(&step) => Some((node, step.index)),
        _ => None,
    };
    let all_deferred = Vec::from_iter(events.iter().filter_map(|it| deferred(it.event)));
    let mut awaiting_resume: Vec<(NodeId, usize)> = Vec::new();
    let mut actions = Vec::new();
    for TimedEvent { at, event } in events {
        let units = at.saturating_duration_since(cluster.born).as_millis() / UNIT.as_millis();
        let time = u32::try_from(units).unwrap_or(u32::MAX);
        let action = match *event {
            Event::Logged(index) if all_deferred.iter().any(|(_, it)| *it == index) => continue,
            Event::Logged(index) | Event::CutOff(index) => cluster.log[index].clone(),
            Event::Pause(node, _) => TransitionKind::Pause(node).into(),
            Event::Resume(node) => TransitionKind::Resume(node).into(),
            Event::Partition(partition) => TransitionKind::Partition(partition).into(),
            Event::Heal => TransitionKind::Heal.into(),
        };
        actions.push(TimedAction { time, action });
        awaiting_resume.extend(deferred(*event));
        if let Event::Resume(resumed) = *event {
            let steps = awaiting_resume.extract_if(.., |(node, _)| *node == resumed);
            let steps = steps.map(|(_, index)| cluster.log[index].clone());
            actions.extend(steps.map(|action| TimedAction { time, action }));
        }
    }
    actions
}

/// The scenario's world with one tick for each unit, and with budgets for these actions. The
/// runtime's clients are never eager.
fn own_world(instance: &Instance, actions: &[TimedAction]) -> Arc<Instance> {
    let spent = Budgets::spent(&Vec::from_iter(actions.iter().map(|it| it.action.clone())));
    let settings = instance.settings().with(|it| {
        it.scale = 1;
        it.in_flight = in_flight(instance);
        for budget in Budget::ALL {
            *it.faults.of(budget) = it.faults.get(budget).max(spent.get(budget));
        }
    });
    Arc::new(Instance { eager: false, ..instance.with_settings(settings) })
}

/// The path of a world that follows the actions, if it violates the same property as the run.
fn followed(
    instance: Arc<Instance>,
    start: &Transition,
    actions: &[TimedAction],
    wanted: Option<&Finding>,
) -> Option<RecordedRun> {
    let (world, start) = World::initial_with(&instance, &start.choices)?;
    let evaluator = Evaluator::new(&instance);
    let mut violation = evaluator.so_far(&world);
    let mut path = Follower { world, taken: vec![start], now: 0, taken_early: Vec::new() };
    let is_wanted = |found: &Option<Finding>| {
        found.as_ref().map(|it| &it.property) == wanted.map(|it| &it.property)
    };
    for action in actions {
        if violation.is_some() && (wanted.is_none() || is_wanted(&violation)) {
            break;
        }
        path.follow(action);
        violation = evaluator.so_far(&path.world);
    }
    let actions = refined_path(&instance, &path.taken).ok()?.path;
    if wanted.is_some() && !is_wanted(&violation) {
        // The violation is one of the quiescent state, or of a call that never returns.
        violation = replay_recorded(&instance, &actions, wanted, None).ok()?.violation;
    }
    is_wanted(&violation).then_some(RecordedRun { world: instance, actions, violation })
}

/// A path of the scenario's world that grows along a run.
struct Follower {
    world: World,
    taken: Vec<Transition>,
    /// The time of the world, in units.
    now: u32,
    /// The events that the model's bounds have forced before their turn in the run.
    taken_early: Vec<TransitionKind>,
}

impl Follower {
    /// Lets time pass, and takes an action. If the action is not possible, it takes the most
    /// similar one, or none.
    fn follow(&mut self, TimedAction { time, action }: &TimedAction) {
        if self.world.system.instance.timed() {
            self.advance_to(*time, action);
        }
        if let Some(early) = self.taken_early.iter().position(|kind| *kind == action.kind) {
            self.taken_early.remove(early);
            return;
        }
        let wanted = self.with_own_readings(action);
        let clients = self.world.system.instance.settings().clients;
        if let Some(successor) = take_nearest(&self.world, &wanted, clients) {
            self.world = successor.next;
            self.taken.push(successor.action);
        }
    }

    /// Lets time pass until `next` is due, and takes the events that are overdue on the way. If
    /// `next` is possible one unit early, an overdue event waits for its own turn instead.
    fn advance_to(&mut self, time: u32, next: &Transition) {
        /// A protocol may set off an endless chain of events that take no time.
        const OVERDUE_MAX: usize = 1_000;
        let mut overdue = 0;
        while self.now < time && overdue < OVERDUE_MAX {
            let ticks = self.world.ticks_possible().min(time - self.now);
            if ticks > 0 {
                self.take(TransitionKind::Tick(ticks).into());
                self.now += ticks;
                continue;
            }
            if time - self.now == 1 && !self.enabled_as(next.kind).is_empty() {
                return;
            }
            let Some(action) = self.first_overdue() else { return };
            self.taken_early.push(action.kind);
            self.take(action);
            overdue += 1;
        }
    }

    /// An enabled event that must happen before any more time passes.
    fn first_overdue(&self) -> Option<Transition> {
        let mut enabled = overdue(&self.world).into_iter().flat_map(|it| self.enabled_as(it));
        enabled.find(|action| !action.is_fault())
    }

    /// The enabled actions of an event, with their first choices.
    fn enabled_as(&self, kind: TransitionKind) -> Vec<Transition> {
        self.world.enabled_where(Draws::Near(&[]), |other| other == kind)
    }

    /// An action whose stopwatch readings are choices of this world. In the log such a choice is
    /// the remaining time of a timer. Here it counts from the least time that may remain.
    fn with_own_readings(&self, action: &Transition) -> Transition {
        let instance = &self.world.system.instance;
        if !instance.stopwatches || !instance.timed() || action.choices.is_empty() {
            return action.clone();
        }
        let timers = self.world.waiting.timers.iter().filter(|it| Some(it.node) == action.node());
        let offsets = Vec::from_iter(timers.map(|it| it.wait.lo.min(it.length)).chain([0]));
        let distance = |candidate: &Transition| {
            let of_choice = |(own, logged): (&u32, &u32)| {
                offsets.iter().map(|offset| (own + offset).abs_diff(*logged)).min()
            };
            candidate.choices.iter().zip(&action.choices).filter_map(of_choice).sum::<u32>()
        };
        let mut candidates = self.enabled_as(action.kind);
        candidates.retain(|it| (it.torn, &it.faults) == (action.torn, &action.faults));
        candidates.into_iter().min_by_key(distance).unwrap_or_else(|| action.clone())
    }

    fn take(&mut self, action: Transition) {
        self.world.execute(&action).expect("an enabled action can be done");
        self.taken.push(action);
    }
}
