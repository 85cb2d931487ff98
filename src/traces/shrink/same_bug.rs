//! Whether a smaller run shows the same bug as the original one.
//!
//! To violate the same property is not enough. All panics violate one property. And a smaller
//! configuration may fail for a reason of its own: a client whose only call acquires a lock never
//! releases it, and a barrier for three clients blocks two. So a run must also keep these traits:
//!
//! - It is the same kind of violation: a panic at the same place, for example.
//! - If a call of the original still hangs when the clients make more calls, so does one of its.
//! - If the original hangs or needs a fault, and its configuration does not fail in a *plain* run,
//!   neither does the smaller configuration. A plain run has no fault, and its clients run one
//!   after another.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::substitute::{self, take_nearest};
use crate::world::{
    CALLS_RETURN, Cause, Draws, Evaluator, Finding, Instance, Kind, Settings, Topic, Transition,
    WELL_FORMED, World,
};

use super::worlds::Worlds;

/// How many more calls each client makes, to see whether these end a call that hangs.
const MORE_CALLS: u32 = 24;

/// The maximum number of calls for which a run of a candidate's world is continued.
const TURNS_MAX: usize = 64;

/// The number of fair rounds without a reply after which the next client has its turn.
const PATIENCE: usize = 16;

/// Which client makes the next call.
#[derive(Clone, Copy)]
enum Order {
    /// The clients take turns.
    RoundRobin,
    /// The first client that can make a call. So a client calls only if those before it are done or
    /// blocked.
    Sequential,
}

/// The traits of the original run.
pub(super) struct Bug<'a> {
    worlds: &'a Worlds<'a>,
    pub(super) property: String,
    kind: Option<Cause>,
    /// Whether a call hangs even if the clients make more calls.
    hangs_for_good: bool,
    /// Whether shrinking in the original configuration has left a fault.
    pub(super) needs_fault: Cell<bool>,
    /// For each configuration that was asked about, whether its plain run violates the property.
    plain_runs: RefCell<BTreeMap<Shape, bool>>,
}

/// The size of a configuration.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Shape {
    nodes: u32,
    clients: u32,
    calls: u32,
}

impl Shape {
    fn of(settings: &Settings) -> Shape {
        Shape { nodes: settings.nodes, clients: settings.clients, calls: settings.calls }
    }
}

impl<'a> Bug<'a> {
    /// The bug of a run of the original world.
    pub(super) fn of(worlds: &'a Worlds<'a>, run: &[Transition], violation: &Finding) -> Bug<'a> {
        let mut bug = Bug {
            worlds,
            property: violation.property.clone(),
            kind: kind(&worlds.original, violation),
            hangs_for_good: false,
            needs_fault: Cell::new(false),
            plain_runs: RefCell::default(),
        };
        if bug.property == CALLS_RETURN {
            // In doubt, more is demanded of a smaller run.
            bug.hangs_for_good = bug.outlasts_more_calls(worlds.original.settings(), run)
                == Some(true)
                || worlds.work.is_exceeded();
        }
        bug
    }

    /// Whether a run to quiescence can show the bug. It costs many steps.
    pub(super) fn may_show_at_rest(&self) -> bool {
        self.property == WELL_FORMED || is_of_quiescence(&self.worlds.original, &self.property)
    }

    /// Whether a violation is of the same property and the same kind.
    pub(super) fn is_like(&self, violation: &Finding) -> bool {
        violation.property == self.property && kind(&self.worlds.original, violation) == self.kind
    }

    /// Whether a run with [such a violation](Self::is_like) has the other traits, too. It is false
    /// if the budget was exceeded, now or when the run was found.
    pub(super) fn is_shown_by(&self, instance: &Arc<Instance>, run: &[Transition]) -> bool {
        let is_relieved = || self.outlasts_more_calls(instance.settings(), run) == Some(false);
        let is_other = self.has_bug_of_its_own(instance) || self.hangs_for_good && is_relieved();
        !is_other && !self.worlds.work.is_exceeded()
    }

    /// Whether a configuration fails in a plain run, although the bug needs more than that.
    fn has_bug_of_its_own(&self, instance: &Arc<Instance>) -> bool {
        let original = &self.worlds.original;
        // The place of a panic says enough.
        let may_differ =
            self.property == CALLS_RETURN || self.needs_fault.get() && self.property != WELL_FORMED;
        may_differ
            && Shape::of(instance.settings()) != Shape::of(original.settings())
            && self.fails_in_plain_run(instance)
            && !self.fails_in_plain_run(original)
    }

    fn fails_in_plain_run(&self, instance: &Arc<Instance>) -> bool {
        let shape = Shape::of(instance.settings());
        if let Some(known) = self.plain_runs.borrow().get(&shape) {
            return *known;
        }
        let evaluator = Evaluator::new(instance);
        let (start, _) = substitute::start(instance, &[]);
        // There are many candidates, but the one run of the original may take its time.
        let is_original = shape == Shape::of(self.worlds.original.settings());
        let all_calls = (shape.clients * shape.calls) as usize;
        let turns = TURNS_MAX + if is_original { all_calls } else { 0 };
        let end =
            continued(start, Order::Sequential, turns, |world| evaluator.so_far(world).is_some());
        let violation = evaluator.examine(&end).or_else(|| end.calls_that_hang());
        let fails = violation.is_some_and(|violation| violation.property == self.property);
        if !self.worlds.work.is_exceeded() {
            self.plain_runs.borrow_mut().insert(shape, fails);
        }
        fails
    }

    /// Whether a call that is open at the end of a run hangs even if the clients go on. `None` if
    /// the scenario has no world with more calls.
    fn outlasts_more_calls(&self, settings: &Settings, run: &[Transition]) -> Option<bool> {
        // A workload may also end at the horizon.
        let horizon = settings.horizon.max(self.worlds.original.settings().horizon);
        let longer = settings.with(|it| {
            it.calls = settings.calls + MORE_CALLS;
            it.horizon = horizon;
        });
        let instance = self.worlds.with(&longer)?;
        let (mut world, _) = substitute::start(&instance, &run.first()?.choices);
        for wish in &run[1..] {
            if let Some(taken) = take_nearest(&world, wish, settings.clients) {
                world = taken.next;
            }
        }
        let hanging = Vec::from_iter(world.system.clients.iter().filter_map(|it| it.open));
        let is_over = |world: &World| {
            let mut open = world.system.clients.iter().filter_map(|client| client.open);
            !open.any(|call| hanging.contains(&call))
        };
        Some(!is_over(&continued(world, Order::RoundRobin, TURNS_MAX, is_over)))
    }
}

fn is_of_quiescence(instance: &Instance, property: &str) -> bool {
    instance.properties.iter().any(|it| it.name == property && it.kind == Kind::Quiescent)
}

/// What tells violations of one property apart, without the values of a particular run.
fn kind(instance: &Instance, violation: &Finding) -> Option<Cause> {
    // A call that hangs is one bug, whether a deadlock or a single run shows it.
    let has_kinds =
        violation.property == WELL_FORMED || is_of_quiescence(instance, &violation.property);
    has_kinds.then(|| match &violation.cause {
        Cause::Nondeterminism(_) => Cause::Nondeterminism(String::new()),
        cause => cause.clone(),
    })
}

/// Continues a run without faults for `turns` turns, until `is_over`, or until no client goes on.
/// Before each call, messages arrive and timers fire.
fn continued(
    mut world: World,
    order: Order,
    turns: usize,
    is_over: impl Fn(&World) -> bool,
) -> World {
    let is_ill_formed = |world: &World| matches!(world.system.broken, Some((WELL_FORMED, _)));
    let clients = world.system.clients.len();
    for turn in 0..turns {
        if is_ill_formed(&world) || is_over(&world) {
            break;
        }
        let before = world.system.clients.clone();
        let has_waited = |later: &World, round: usize| {
            let may_go_on = !later.system.is_called() || later.system.clients != before;
            round >= PATIENCE || round > 0 && may_go_on
        };
        if let Ok((later, _)) = world.come_to_rest(2 * PATIENCE, has_waited) {
            world = later;
        }
        if is_ill_formed(&world) || is_over(&world) {
            break;
        }
        let first = match order {
            Order::RoundRobin => turn,
            Order::Sequential => 0,
        };
        match (0..clients).find_map(|n| next_call(&world, (first + n) % clients)) {
            Some(call) => world.execute(&call).expect("an enabled action can be done"),
            None if world.system.clients == before => break,
            None => {}
        }
    }
    world
}

/// A client's next call, with the first choices that are possible.
fn next_call(world: &World, client: usize) -> Option<Transition> {
    let offers = world.offers_about(Topic::Call(client), Draws::First);
    world.actions_near(offers.first()?, &[], &[]).into_iter().next()
}
