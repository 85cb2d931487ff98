//! Tests a goal on one fair run without faults, which goes on from a world until a state repeats.
//!
//! The rounds are those that lead to quiescence, but the nodes may change for ever. The clocks keep
//! running and the budgets stay as they are, so the actions are a run of the world itself.
//! Random choices are drawn here, because two nodes that take their values in turn stay in step.

use crate::protocol::NodeId;
use crate::world::base::{Random, digest_of};
use crate::world::state::{Chance, Comeback, Draws, Goal, World};
use crate::world::step::{Transition, TransitionKind};

use super::interpreter::{Interpreter, Point, Uncached};
use super::{NotQuiescent, Settling};

/// The number of fair rounds after which a run without a cycle ends.
const ROUNDS: usize = 256;

/// The number of actions after which a run ends sooner. A round waits for each timer, so with an
/// exponential backoff beside a heartbeat, each round is twice as long as the last one.
const ACTIONS_MAX: usize = 200_000;

/// The kind of state from which a run goes on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// The last state of a seed, whose clients are done.
    Seed,
    /// A state of a search. The clients make their remaining calls. A search has many states, so
    /// the run ends once the goal of `eventually_always` has held for this many rounds.
    Search { rounds_to_hold: usize },
}

/// What one fair run shows about a goal.
pub enum Continuation {
    /// The goal is reached. For `eventually_always`, it holds in all states of a cycle.
    Holds,
    /// The run has no cycle, and the goal of `eventually_always` holds throughout its second half.
    HoldsSoFar,
    /// The goal is missed in a cycle, or in the last state of a run that ends.
    Violated {
        /// The actions of the run.
        actions: Vec<Transition>,
        /// The number of actions before the cycle; `None` if the run ends.
        cycle: Option<usize>,
    },
    /// The run has no cycle, and the goal is false in its second half.
    Endless {
        /// The actions of the run.
        actions: Vec<Transition>,
        /// The number of actions before each round.
        rounds: Vec<usize>,
    },
    /// A step of the run violates this safety property, for this reason.
    Broken(&'static str, String),
    /// The messages in flight grow without a bound.
    Flooded,
    /// Nothing is known, for this reason.
    Undecided(&'static str),
}

/// Runs the protocol, and evaluates the goal after each action.
struct Watching {
    steps: Uncached,
    goal: Goal,
    actions: Vec<Transition>,
    /// The number of actions before the latest state in which the goal was false.
    last_false: Option<usize>,
    /// The source of the draws, if the scenario has random choices.
    random: Option<Random>,
}

impl Watching {
    /// Keeps one outcome of each event with random choices.
    fn draw(&mut self, world: &World, actions: &mut Vec<Transition>) {
        let Some(random) = &mut self.random else { return };
        let mut kept = Vec::new();
        for outcomes in actions.chunk_by(|one, other| one.kind == other.kind) {
            if outcomes.len() > 1 && world.system.instance.has_random_choices(outcomes[0].kind) {
                kept.push(outcomes[random.below(outcomes.len())].clone());
            } else {
                kept.extend_from_slice(outcomes);
            }
        }
        *actions = kept;
    }

    fn evaluate(&mut self, world: &World) {
        if self.has_reached_goal() {
            return;
        }
        self.goal = self.goal.after(world);
        if self.goal.is_open {
            self.last_false = Some(self.actions.len());
        }
    }

    /// Whether no later state matters.
    fn has_reached_goal(&self) -> bool {
        !self.goal.is_open && !self.goal.is_persistence
    }

    /// What a run shows that has ended without a cycle. Its `second_half` begins after this many
    /// actions.
    fn without_cycle(self, second_half: usize, rounds: Vec<usize>) -> Continuation {
        if self.has_reached_goal() {
            Continuation::Holds
        } else if self.goal.reads_clock {
            Continuation::Undecided("its goal reads a clock")
        } else if self.was_false_since(second_half) {
            Continuation::Endless { actions: self.actions, rounds }
        } else {
            Continuation::HoldsSoFar
        }
    }

    fn was_false_since(&self, actions: usize) -> bool {
        self.last_false.is_some_and(|last| last >= actions)
    }
}

impl Interpreter for Watching {
    fn deliveries(
        &mut self,
        world: &World,
        n: usize,
        actions: &mut Vec<Transition>,
    ) -> Option<Transition> {
        let no_op = self.steps.deliveries(world, n, actions);
        actions.retain(|action| !action.is_fault());
        self.draw(world, actions);
        no_op.or_else(|| actions.is_empty().then(|| world.no_op_delivery_at(n)).flatten())
    }

    fn firings(&mut self, world: &World, node: NodeId, actions: &mut Vec<Transition>) {
        self.steps.firings(world, node, actions);
        actions.retain(|action| !action.is_fault());
        self.draw(world, actions);
    }

    fn apply(&mut self, world: &mut World, action: &Transition) -> bool {
        let has_changed = self.steps.apply(world, action);
        self.actions.push(action.clone());
        self.evaluate(world);
        has_changed
    }

    fn knows_rest(&mut self, _: Point<'_>) -> bool {
        self.has_reached_goal() || self.actions.len() > ACTIONS_MAX
    }
}

impl Settling<Watching> {
    /// Makes the calls that are enabled, each with the first value of its choices.
    fn make_calls(&mut self) {
        let is_call = |event| matches!(event, TransitionKind::Call(..));
        while !self.interpreter.has_reached_goal()
            && self.world.system.broken.is_none()
            && (self.world.system.may_call() || self.world.system.has_final_calls_left())
            && let calls = self.world.enabled_where(Draws::First, is_call)
            && let Some(call) = calls.into_iter().find(|call| !call.is_fault())
        {
            self.act(call);
        }
    }
}

impl World {
    /// What one fair run from this world shows about a goal, which may panic.
    pub(crate) fn continuation(&self, goal: Goal, origin: Origin) -> Continuation {
        let (steps, actions) = Default::default();
        let random = self.system.instance.declares_random_choices().then(|| Random::new(0));
        let mut watching = Watching { steps, goal, actions, last_false: None, random };
        watching.evaluate(self);
        let mut run = Settling::new(self.clone(), watching);
        // With a path, the actions name all their choices.
        (run.path, run.overtime_max) = (Some(Vec::new()), None);
        run.end_ongoing_faults();
        // This run has few rounds, and need not become quiescent.
        run.steps_left = usize::MAX;
        let (mut snapshot, mut second_half) = (None::<(World, _, usize)>, 0);
        let mut rounds = Vec::new();
        for round in 0..ROUNDS {
            if let Origin::Search { rounds_to_hold } = origin {
                run.make_calls();
                let since = round.checked_sub(rounds_to_hold).map(|earlier| rounds[earlier]);
                if since.is_some_and(|since| !run.interpreter.was_false_since(since)) {
                    return Continuation::HoldsSoFar;
                }
            }
            let (system, actions) = (&run.world.system, &run.interpreter.actions);
            if run.interpreter.has_reached_goal() {
                return Continuation::Holds;
            } else if let Some((property, reason)) = &system.broken {
                return Continuation::Broken(property, reason.clone());
            } else if origin == Origin::Seed && (system.may_call() || system.has_final_calls_left())
            {
                return Continuation::Undecided("the clients are not done");
            } else if actions.len() > ACTIONS_MAX {
                second_half = actions.len() / 2;
                break;
            }
            rounds.push(actions.len());
            // Brent's cycle detection, as on the way to quiescence.
            if let Some((earlier, next_choice, stem)) = &snapshot
                && *earlier == run.world
                && *next_choice == run.scheduler.next_choice
                && earlier.is_timeless(&actions[*stem..], goal)
            {
                let cycle = &actions[*stem..];
                if !run.interpreter.was_false_since(*stem) {
                    if earlier.has_all_draws(cycle) {
                        return Continuation::Holds;
                    }
                } else if run.interpreter.goal.reads_clock {
                    break;
                } else if !earlier.is_fair_to_choices(cycle) {
                    return Continuation::Undecided("the rounds omit an outcome of a fair choice");
                } else if Chance::of(Some(goal)).comeback(earlier, cycle) == Comeback::Certain {
                    let cycle = (*stem < actions.len()).then_some(*stem);
                    return Continuation::Violated { actions: run.interpreter.actions, cycle };
                } else {
                    // The state has come again by chance, and further draws may reach the goal.
                    snapshot = None;
                }
            }
            if round == 0 || round.is_power_of_two() {
                second_half = actions.len();
                snapshot =
                    Some((run.world.clone(), run.scheduler.next_choice.clone(), second_half));
            }
            match run.fair_round(round) {
                Ok(_) => run.heal(),
                Err(_) if run.interpreter.has_reached_goal() => return Continuation::Holds,
                Err(NotQuiescent::Flooded) => return Continuation::Flooded,
                Err(_) => return Continuation::Undecided("time does not advance"),
            }
        }
        run.interpreter.without_cycle(second_half, rounds)
    }

    /// Whether a cycle from this world takes each outcome of its random choices.
    fn has_all_draws(&self, cycle: &[Transition]) -> bool {
        let instance = &self.system.instance;
        let class = &mut |event| instance.has_random_choices(event).then(|| digest_of(&event));
        !instance.declares_random_choices() || self.omitted_outcome(cycle, class).is_none()
    }

    /// Whether neither these actions from this world nor a goal would be different at a later time.
    pub(crate) fn is_timeless(&self, actions: &[Transition], goal: Goal) -> bool {
        let mut world = self.clone();
        if world.system.is_judged_by_time(goal.index) {
            return false;
        }
        !world.system.may_depend_on_time()
            || actions.iter().all(|action| {
                !world.depends_on_time(action)
                    && world.execute(action).is_ok()
                    && !world.system.is_judged_by_time(goal.index)
            })
    }
}
