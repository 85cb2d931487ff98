//! Brings the states of a search to quiescence, for the properties of `in_the_end` and for the
//! final phase.
//!
//! The fair rounds are those of `world::quiescence`, as in every engine. Two things make them fast:
//!
//! - Their steps come from a cache (`steps`), so the protocol runs once for each distinct one.
//! - Runs share their results. The runs from most states soon merge, for example as soon as the
//!   messages in flight have arrived. After each iteration of a round, the world and the state of
//!   the scheduler are looked up. If an earlier run has gone on from there to a quiescent state in
//!   which all properties hold, this run would take the same steps, so it stops. The world is also
//!   looked up before the first round: many states differ only in their budgets, or in a pause.
//!   Once a condition depends on the budgets, runs with different budgets share nothing.
//!
//! All threads of a search share both caches.
//!
//! In an *idle* round, which has changed no state yet, two such runs may still end at different
//! times, because they have seen different no-ops. So these points are shared only if no state ever
//! changes after them. Then it does not matter when a run ends, and no result depends on which
//! state was first.
//!
//! If a run ends with a violation or not at all, the property checker repeats it, and decides.

mod read_sets;
mod results;
mod steps;

use crate::check::state::ids::ValueId;
use crate::check::state::keys::Key;
use crate::check::state::memo::{Memo, memoize};
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{
    Client, Component, DigestMap, Interpreter, Part, Point, Scheduler, Settling, Transition, World,
};

use results::{Results, Slot};
use steps::CachedSteps;

/// The most points of one run that get its result.
const POINTS_MAX: usize = 1 << 16;

/// The number of rounds for which a quiescent world runs on, to show that it repeats itself.
const ROUNDS_TO_REPEAT: usize = 64;

/// The margin below the limit of rounds. A run that enters it is left to the property checker,
/// because a shared result may be off by the rounds that it takes to notice a fixed point.
const ROUNDS_SPARED: usize = 16;

/// A thread's [`Quiescence`], which is made from the first state that needs it.
pub struct LazyQuiescence {
    caches: Option<(CachedSteps, Results)>,
    started: Option<Box<Quiescence>>,
    is_before_final_call: bool,
}

impl LazyQuiescence {
    /// Has empty caches, for the runs that are judged.
    pub fn new(nodes: u8) -> LazyQuiescence {
        let caches = Some((CachedSteps::new(nodes), Results::default()));
        LazyQuiescence { caches, started: None, is_before_final_call: false }
    }

    /// Has empty caches, for the runs that a final call waits for.
    pub fn before_final_call(nodes: u8) -> LazyQuiescence {
        LazyQuiescence { is_before_final_call: true, ..LazyQuiescence::new(nodes) }
    }

    /// The one of another thread, with the same caches. It must be made before the first run.
    pub fn sibling(&self) -> LazyQuiescence {
        let caches = self.caches.clone().expect("no run has begun");
        LazyQuiescence { caches: Some(caches), started: None, ..*self }
    }

    /// Makes the look-ups faster for what other threads have added.
    pub fn refresh(&mut self) {
        self.started.iter_mut().for_each(|it| it.settling.interpreter.steps.refresh());
    }

    /// `parts` are those of any state of the search.
    pub fn get(&mut self, tables: &mut Tables<'_>, parts: &[ValueId]) -> &mut Quiescence {
        self.started.get_or_insert_with(|| {
            let caches = self.caches.take().expect("no run has begun");
            Box::new(Quiescence::new(tables.world(parts, &[]), caches, self.is_before_final_call))
        })
    }
}

/// Decides for one thread which states reach quiescence without a violation.
pub struct Quiescence {
    settling: Settling<SharingRuns>,
    /// For each part, the cache's id of each value of the search.
    ids: Vec<Memo<ValueId, ValueId>>,
    /// By the id of the calls, whether a client goes on, if they alone tell that.
    has_calls_ahead: Memo<ValueId, bool>,
    /// By the search's ids of the monitors and the budgets, the cache's id of the monitors with
    /// these budgets as the forfeited ones.
    with_forfeited: DigestMap<[ValueId; 2], ValueId>,
    /// A copy of [`SharingRuns::clients`], to read while the run has borrowed those.
    clients: Vec<Client>,
    /// Whether its runs only have to become quiescent, for a final call, and are not judged.
    is_before_final_call: bool,
}

/// Where a run is, besides its world.
#[derive(Hash)]
enum Stage<'a> {
    /// The faults have ended, and no round has begun.
    Recovered,
    InRound {
        scheduler: &'a Scheduler,
        is_idle: bool,
    },
}

/// The cached steps, and the results of earlier runs.
struct SharingRuns {
    steps: CachedSteps,
    results: Results,
    key: Key,
    /// Whether a run is looked up before its first round.
    shares_beginnings: bool,
    /// Whether a step of the current run has changed a node.
    has_changed: bool,
    /// The clients at the beginning of the current run.
    clients: Vec<Client>,
    /// The points of the current run, by their slot in `results`, each with its round: those
    /// that are not idle, and the idle ones after the last of these.
    points: Vec<(Slot, usize)>,
    idle_points: Vec<(Slot, usize)>,
    /// The remaining rounds of the current run, once it has merged with an earlier one.
    remaining: Option<usize>,
}

impl Quiescence {
    fn new(
        world: World,
        (steps, results): (CachedSteps, Results),
        is_before_final_call: bool,
    ) -> Quiescence {
        let ids = Part::all(world.system.instance.nodes()).map(|_| Memo::default()).collect();
        let runs = SharingRuns {
            steps,
            results,
            key: Key::default(),
            // Only faults make several states recover to the same world. Before a final call, a
            // run without any step would not show whether a node changes.
            shares_beginnings: world.system.instance.has_faults() && !is_before_final_call,
            has_changed: false,
            clients: Vec::new(),
            points: Vec::new(),
            idle_points: Vec::new(),
            remaining: None,
        };
        let settling = Settling::new(world, runs);
        let (has_calls_ahead, with_forfeited, clients) = Default::default();
        Quiescence { settling, ids, has_calls_ahead, with_forfeited, clients, is_before_final_call }
    }

    /// Whether a state is known to become quiescent, or to end a call on its way there.
    pub fn settles(&mut self, tables: &mut Tables<'_>, state: &StateVector) -> bool {
        self.load_parts(tables, &state.parts);
        self.run(tables, state)
    }

    /// Whether the last run has changed a node or a client, as far as it was followed.
    pub fn has_changed(&self) -> bool {
        let Settling { world, interpreter: runs, .. } = &self.settling;
        runs.has_changed || world.system.clients != runs.clients
    }

    /// Whether a state is known to violate no property of the end.
    pub fn is_fine(&mut self, tables: &mut Tables<'_>, state: &StateVector) -> bool {
        let checker = &tables.shared.evaluator;
        let calls = state.parts[Part::Calls.index()];
        if self.has_calls_ahead.get(calls) == Some(true) {
            return true;
        }
        self.load_parts(tables, &state.parts);
        if tables.shared.instance.calls_tell_what_is_ahead() {
            let system = &self.settling.world.system;
            memoize(&mut self.has_calls_ahead, calls, || system.has_calls_ahead());
        }
        if checker.goes_on(&self.settling.world) {
            true
        } else if tables.shared.instance.depends_on_budgets() {
            self.load_forfeited(tables, &state.parts);
            self.run(tables, state)
        } else {
            self.run(tables, state) && !tables.shared.instance.depends_on_budgets()
        }
    }

    /// Lets the conditions see the budgets of a state whose parts are loaded.
    fn load_forfeited(&mut self, tables: &mut Tables<'_>, parts: &[ValueId]) {
        let Settling { world, interpreter: SharingRuns { steps, .. }, .. } = &mut self.settling;
        let key = [Part::Ghosts, Part::Left].map(|part| parts[part.index()]);
        let id = *self.with_forfeited.entry(key).or_insert_with(|| {
            let mut calm = tables.world(parts, &[]);
            calm.system.end_faults();
            steps.intern(Part::Ghosts, calm.component(Part::Ghosts))
        });
        steps.load(world, Part::Ghosts, id);
    }

    /// Runs the rounds from a state whose parts are loaded. Returns whether they end well.
    fn run(&mut self, tables: &mut Tables<'_>, state: &StateVector) -> bool {
        let checker = &tables.shared.evaluator;
        let Settling { world, interpreter: runs, .. } = &mut self.settling;
        world.waiting.flights.clear();
        for (node, local) in state.locals.iter().enumerate() {
            for n in 0..tables.local(node, *local).inbox.len() {
                world.waiting.insert_flight(tables.flight(tables.inbox(node, *local).at(n)).value);
            }
        }
        runs.begin(world);
        // Once a call has ended, nothing is judged. The run then stops after its current round.
        self.clients.clone_from(&world.system.clients);
        let call_ended = |at: Point<'_>| at.world.system.clients != self.clients;
        self.settling.extra_messages_max = checker.extra_messages_max();
        let rounds_max = tables.shared.instance.rounds_to_settle() - ROUNDS_SPARED;
        let settled = self.settling.settle(rounds_max, call_ended);
        let Settling { world, interpreter: runs, .. } = &mut self.settling;
        let Ok(rounds) = settled else { return false };
        let rounds = rounds + runs.remaining.unwrap_or(0);
        let is_judged = !self.is_before_final_call && runs.remaining.is_none();
        let is_fine =
            rounds <= rounds_max && (!is_judged || checker.is_fine_end(&runs.clients, world));
        if is_fine {
            self.share(rounds);
        }
        is_fine
    }

    /// Keeps the result of a run that was quiescent after `rounds` rounds, without a violation.
    fn share(&mut self, rounds: usize) {
        let SharingRuns { results, points, idle_points, remaining, .. } =
            &mut self.settling.interpreter;
        results.keep(points, rounds);
        // If the run has merged at an idle point, it is known that nothing changes any more.
        if !idle_points.is_empty()
            && (remaining.is_some() || self.settling.never_changes(ROUNDS_TO_REPEAT))
        {
            let SharingRuns { results, idle_points, .. } = &mut self.settling.interpreter;
            results.keep(idle_points, rounds);
        }
    }

    /// Gives the world the parts of a state, but no budgets of faults.
    fn load_parts(&mut self, tables: &mut Tables<'_>, parts: &[ValueId]) {
        let Settling { world, interpreter: SharingRuns { steps, .. }, .. } = &mut self.settling;
        for (part, ids) in Part::all(tables.shared.instance.nodes()).zip(&mut self.ids) {
            let id = memoize(ids, parts[part.index()], || match part {
                Part::Left => steps.intern(part, Component::no_budgets()),
                Part::Calls if self.is_before_final_call => {
                    let calls = tables.world(parts, &[]).without_final_calls().component(part);
                    steps.intern(part, calls)
                }
                _ => steps.intern(part, Component::clone(tables.content(parts, part))),
            });
            steps.load(world, part, id);
        }
    }
}

impl SharingRuns {
    /// Begins a run from this world.
    fn begin(&mut self, world: &World) {
        self.clients.clone_from(&world.system.clients);
        self.points.clear();
        self.idle_points.clear();
        (self.remaining, self.has_changed) = (None, false);
    }

    /// Whether an earlier run has gone on from the point with the last key. If not, this run will
    /// tell.
    fn look_up(&mut self, round: usize, is_idle: bool) -> bool {
        let found = self.results.look_up(self.key.bytes());
        let points = if is_idle { &mut self.idle_points } else { &mut self.points };
        if let (Err(slot), true) = (found, points.len() < POINTS_MAX) {
            points.push((slot, round));
        }
        self.remaining = found.ok();
        self.remaining.is_some()
    }
}

impl Interpreter for SharingRuns {
    #[inline]
    fn deliveries(
        &mut self,
        world: &World,
        n: usize,
        actions: &mut Vec<Transition>,
    ) -> Option<Transition> {
        self.steps.deliveries(world, n, actions)
    }

    #[inline]
    fn firings(&mut self, world: &World, node: NodeId, actions: &mut Vec<Transition>) {
        self.steps.firings(world, node, actions);
    }

    #[inline]
    fn apply(&mut self, world: &mut World, action: &Transition) -> bool {
        let changes_node = self.steps.apply(world, action);
        self.has_changed |= changes_node;
        changes_node
    }

    fn knows_run(&mut self, world: &World) -> bool {
        if !self.shares_beginnings || world.system.clients != self.clients {
            return false;
        }
        self.key.begin((self.steps.parts(), &world.waiting.flights, Stage::Recovered));
        self.look_up(0, false)
    }

    fn knows_rest(&mut self, point: Point<'_>) -> bool {
        let Point { world, scheduler, round, is_idle } = point;
        // After a call has ended, this run judges nothing, but one that begins here does.
        let has_ended_call = world.system.clients != self.clients;
        if !is_idle || has_ended_call {
            self.idle_points.clear();
        }
        if has_ended_call {
            return false;
        }
        let stage = Stage::InRound { scheduler, is_idle };
        self.key.begin((self.steps.parts(), &world.waiting.flights, stage));
        self.look_up(round, is_idle)
    }
}
