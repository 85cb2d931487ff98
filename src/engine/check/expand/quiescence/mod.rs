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
//! In an *idle* round, which has changed no state yet, two such runs may still end at different
//! times, because they have seen different no-ops. So these points are shared only if no state ever
//! changes after them. Then it does not matter when a run ends, and no result depends on which
//! state was first.
//!
//! If a run ends with a violation or not at all, the property checker repeats it, and decides.

mod read_sets;
mod steps;

use crate::check::state::ids::ValueId;
use crate::check::state::keys::{Key, KeyTable};
use crate::check::state::memo::{Memo, memoize};
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{
    Client, Component, DigestMap, Interpreter, Part, Point, Scheduler, Settling, Transition, World,
};

use steps::CachedSteps;

/// The size of the shared results at which all are discarded before the next run. A breadth-first
/// search has left most of them behind. A single run adds at most as much again.
const RESULT_BYTES_MAX: u64 = 1 << 22;

/// The number of rounds for which a quiescent world runs on, to show that it repeats itself.
const ROUNDS_TO_REPEAT: usize = 64;

/// The margin below the limit of rounds. A run that enters it is left to the property checker,
/// because a shared result may be off by the rounds that it takes to notice a fixed point.
const ROUNDS_SPARED: usize = 16;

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
    /// For points of runs, after how many more rounds they were quiescent without a violation.
    results: KeyTable<Option<u16>>,
    key: Key,
    /// Whether a run is looked up before its first round.
    shares_beginnings: bool,
    /// Whether a step of the current run has changed a node.
    has_changed: bool,
    /// The clients at the beginning of the current run.
    clients: Vec<Client>,
    /// The points of the current run, by their number in `results`, each with its round: those
    /// that are not idle, and the idle ones after the last of these.
    points: Vec<(usize, usize)>,
    idle_points: Vec<(usize, usize)>,
    /// The remaining rounds of the current run, once it has merged with an earlier one.
    remaining: Option<usize>,
}

impl Quiescence {
    /// Starts with empty caches. `world` is any world of the search.
    pub fn new(world: World) -> Quiescence {
        let steps = CachedSteps::new(&world);
        let ids = Part::all(world.system.instance.nodes()).map(|_| Memo::default()).collect();
        let runs = SharingRuns {
            steps,
            results: KeyTable::default(),
            key: Key::default(),
            // Only faults make several states recover to the same world.
            shares_beginnings: world.system.instance.has_faults(),
            has_changed: false,
            clients: Vec::new(),
            points: Vec::new(),
            idle_points: Vec::new(),
            remaining: None,
        };
        let settling = Settling::new(world, runs);
        let (has_calls_ahead, with_forfeited, clients) = Default::default();
        Quiescence {
            settling,
            ids,
            has_calls_ahead,
            with_forfeited,
            clients,
            is_before_final_call: false,
        }
    }

    /// Starts with empty caches, for the runs that a final call waits for.
    pub fn before_final_call(world: World) -> Quiescence {
        let mut rounds = Quiescence { is_before_final_call: true, ..Quiescence::new(world) };
        // A run without any step would not show whether a node changes.
        rounds.settling.interpreter.shares_beginnings = false;
        rounds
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
        keep(results, points, rounds);
        // If the run has merged at an idle point, it is known that nothing changes any more.
        if !idle_points.is_empty()
            && (remaining.is_some() || self.settling.never_changes(ROUNDS_TO_REPEAT))
        {
            let SharingRuns { results, idle_points, .. } = &mut self.settling.interpreter;
            keep(results, idle_points, rounds);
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

/// Notes at each point of a run how many of its rounds remain.
fn keep(results: &mut KeyTable<Option<u16>>, points: &[(usize, usize)], rounds: usize) {
    for &(number, round) in points {
        *results.value_mut(number) = Some((rounds - round) as u16);
    }
}

impl SharingRuns {
    /// Begins a run from this world.
    fn begin(&mut self, world: &World) {
        if self.results.bytes_used() >= RESULT_BYTES_MAX {
            self.results.clear();
        }
        self.clients.clone_from(&world.system.clients);
        self.points.clear();
        self.idle_points.clear();
        (self.remaining, self.has_changed) = (None, false);
    }

    /// Whether an earlier run has gone on from the point with the last key. If not, this run will
    /// tell.
    fn look_up(&mut self, round: usize, is_idle: bool) -> bool {
        let number = if self.results.bytes_used() < 2 * RESULT_BYTES_MAX {
            Some(self.results.intern(self.key.bytes(), || None))
        } else {
            self.results.find(self.key.bytes())
        };
        let Some(number) = number else { return false };
        self.remaining = self.results.value(number).map(usize::from);
        if self.remaining.is_none() {
            let points = if is_idle { &mut self.idle_points } else { &mut self.points };
            points.push((number, round));
        }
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
