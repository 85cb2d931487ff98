//! Whether a run can stay in a cycle although its choices are random.
//!
//! The scheduler picks each event, and chance picks its outcome: a Markov decision process. A run
//! that keeps to a cycle's own draws for ever has probability 0. So the cycle counts only if, after
//! each other draw, the scheduler can lead back to it with probability 1, without a fault and
//! without the goal. The cycle then lies in an *end component*, and a run repeats the whole cycle
//! infinitely often. That run is as fair as the cycle.
//!
//! This file decides that for one cycle, by the interpreter. `check::liveness` finds the end
//! components of the whole state graph, and shares no code with it.

use std::collections::{HashMap, VecDeque};

use crate::world::base::digest_of;
use crate::world::base::panics::catch;
use crate::world::settings::Ignored;
use crate::world::step::{Transition, TransitionKind};

use super::global_state::World;
use super::goal::Goal;
use super::offers::Draws;
use super::wide_choices::with_choices_up_to;

/// After how many transitions it is unknown whether a run comes back, unless a caller says more.
const TRANSITIONS_MAX: usize = 20_000;

/// The most outcomes of one step that are listed.
const OUTCOMES_MAX: u32 = 10_000;

/// Whether a run comes back to a cycle after other draws.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Comeback {
    /// The scheduler can always lead back, with probability 1.
    Certain,
    /// It can't if the step of the cycle with this index has this other outcome.
    Fails(usize, Transition),
    /// There are too many states to tell.
    Unknown,
}

/// The question whether a run can stay in a cycle.
#[derive(Clone, Copy)]
pub struct Chance<'a> {
    /// The goal that the run has to miss, if there is one.
    pub goal: Option<Goal>,
    /// Whether all choices count as random, and not only those that the scenario declares.
    pub draws_all: bool,
    /// Whether the scheduler may pick the value of a fair choice on its way back. That is more than
    /// fairness allows, so it only serves to confirm the lasso of a search. Otherwise the value is
    /// drawn, which is less.
    pub picks_fair_choices: bool,
    /// Removes from a world what its search has left out.
    pub reduced: &'a dyn Fn(World) -> World,
    /// The number of transitions after which the answer is unknown.
    pub transitions_max: usize,
}

impl Chance<'_> {
    /// The question for the declared random choices, in the world itself.
    pub fn of(goal: Option<Goal>) -> Chance<'static> {
        Chance {
            goal,
            draws_all: false,
            picks_fair_choices: false,
            reduced: &|world| world,
            transitions_max: TRANSITIONS_MAX,
        }
    }

    /// The answer for a cycle of states from the world `first`.
    pub fn comeback(self, first: &World, cycle: &[Transition]) -> Comeback {
        self.comeback_by(first, cycle, &mut |world| digest_of(world)).0
    }

    /// The answer if worlds of one `class` count as equal, and the transitions that it has taken.
    pub(crate) fn comeback_by(
        self,
        first: &World,
        cycle: &[Transition],
        class: &mut dyn FnMut(&World) -> u64,
    ) -> (Comeback, usize) {
        let has_draws = |step: &Transition| self.draws_in(first, step);
        if !cycle.iter().any(has_draws) {
            return (Comeback::Certain, 0);
        }
        let mut process = Process {
            chance: self,
            class,
            vertices: HashMap::new(),
            moves: vec![Vec::new()],
            unexpanded: VecDeque::new(),
            transitions: 0,
        };
        let found = catch(|| with_choices_up_to(OUTCOMES_MAX, || process.comeback(first, cycle)));
        (
            found.ok().and_then(Result::ok).flatten().unwrap_or(Comeback::Unknown),
            process.transitions,
        )
    }

    /// Whether a step of a run through this world draws a value.
    fn draws_in(&self, world: &World, step: &Transition) -> bool {
        let is_random = || world.system.instance.has_random_choices(step.kind);
        !step.choices.is_empty() && (self.draws_all || is_random())
    }
}

/// The number of a class of worlds.
type Vertex = usize;

/// The vertex of all worlds of the cycle.
const CYCLE: Vertex = 0;

/// Where each outcome of an event leads; `None` if it reaches the goal, or ends the run.
type Move = Vec<Option<Vertex>>;

/// The part of the decision process that is explored so far.
struct Process<'a, 'c> {
    chance: Chance<'a>,
    class: &'c mut dyn FnMut(&World) -> u64,
    vertices: HashMap<u64, Vertex>,
    /// The moves of each expanded vertex. The others have the next numbers.
    moves: Vec<Vec<Move>>,
    /// A world for each vertex that is not expanded yet.
    unexpanded: VecDeque<World>,
    transitions: usize,
}

impl Process<'_, '_> {
    /// `None` if the answer is unknown.
    fn comeback(&mut self, first: &World, cycle: &[Transition]) -> Option<Comeback> {
        let mut worlds = vec![(self.chance.reduced)(first.clone())];
        for step in cycle {
            worlds.push((self.chance.reduced)(worlds.last()?.next_state(step).ok()?));
        }
        for world in &worlds {
            self.vertices.insert((self.class)(world), CYCLE);
        }
        let mut others = Vec::new();
        for (index, (world, step)) in worlds.iter().zip(cycle).enumerate() {
            if self.chance.draws_in(world, step) {
                for other in steps(world, &|event| event == step.kind) {
                    others.push((index, self.target(world, &other), other));
                }
            }
        }
        loop {
            // The vertices that are not expanded may all lead back, or none of them.
            let [surely, possibly] = [false, true].map(|hopes| self.leading_back(hopes));
            let lost = |set: &[bool]| others.iter().find(|it| it.1.is_none_or(|to| !set[to]));
            if let Some((index, _, other)) = lost(&possibly) {
                return Some(Comeback::Fails(*index, other.clone()));
            } else if lost(&surely).is_none() {
                return Some(Comeback::Certain);
            }
            for _ in 0..self.moves.len() {
                (self.transitions < self.chance.transitions_max).then_some(())?;
                self.expand_next();
            }
        }
    }

    /// The vertex after a step.
    fn target(&mut self, world: &World, step: &Transition) -> Option<Vertex> {
        self.transitions += 1;
        let next = (self.chance.reduced)(world.next_state(step).ok()?);
        // A run that misses `eventually_always` in the cycle may reach that goal in between.
        let goal = self.chance.goal.filter(|goal| !goal.is_persistence);
        let is_reached = |goal| !Goal { is_open: true, now: None, ..goal }.after(&next).is_open;
        if next.system.broken.is_some() || goal.is_some_and(is_reached) {
            return None;
        }
        let new = self.moves.len() + self.unexpanded.len();
        let vertex = *self.vertices.entry((self.class)(&next)).or_insert(new);
        if vertex == new {
            self.unexpanded.push_back(next);
        }
        Some(vertex)
    }

    fn expand_next(&mut self) {
        let Some(world) = self.unexpanded.pop_front() else { return };
        // The vertex keeps its number while its successors get theirs.
        self.moves.push(Vec::new());
        let (instance, chance) = (&world.system.instance, self.chance);
        let is_drawn = |event| {
            chance.draws_all
                || instance.has_random_choices(event)
                || !chance.picks_fair_choices && instance.has_fair_choices(event)
        };
        let mut moves: Vec<(TransitionKind, Move)> = Vec::new();
        // No run returns to a state before a call.
        for step in steps(&world, &|event| !matches!(event, TransitionKind::Call(..))) {
            // A step that depends on the time need not lead back again later.
            let is_timeless = !world.system.may_depend_on_time() || !world.depends_on_time(&step);
            let target = self.target(&world, &step).filter(|_| is_timeless);
            match moves.iter_mut().find(|(event, _)| *event == step.kind && is_drawn(*event)) {
                Some((_, outcomes)) => outcomes.push(target),
                None => moves.push((step.kind, vec![target])),
            }
        }
        let vertex = self.moves.len() - 1;
        self.moves[vertex] = moves.into_iter().map(|(_, outcomes)| outcomes).collect();
    }

    /// For each vertex whether the scheduler reaches the cycle from there with probability 1. If
    /// it `hopes`, a vertex that is not expanded counts like the cycle.
    fn leading_back(&self, hopes: bool) -> Vec<bool> {
        let count = self.moves.len() + self.unexpanded.len();
        let mut sources: Vec<Vec<(Vertex, &Move)>> = vec![Vec::new(); count];
        for (from, moves) in self.moves.iter().enumerate() {
            for outcomes in moves {
                outcomes.iter().flatten().for_each(|to| sources[*to].push((from, outcomes)));
            }
        }
        // The greatest set of vertices that reach the cycle by moves which can't leave this set.
        let mut kept = vec![true; count];
        loop {
            let mut waiting = vec![CYCLE];
            waiting.extend((self.moves.len()..count).filter(|_| hopes));
            let mut reaching = vec![false; count];
            waiting.iter().for_each(|vertex| reaching[*vertex] = true);
            while let Some(vertex) = waiting.pop() {
                for (from, outcomes) in &sources[vertex] {
                    if !reaching[*from] && outcomes.iter().all(|it| it.is_some_and(|to| kept[to])) {
                        reaching[*from] = true;
                        waiting.push(*from);
                    }
                }
            }
            if reaching == kept {
                return kept;
            }
            kept = reaching;
        }
    }
}

/// The enabled steps without a fault whose events are wanted. A deferred message is never used up.
fn steps(world: &World, is_wanted: &dyn Fn(TransitionKind) -> bool) -> Vec<Transition> {
    let is_wanted = |event: TransitionKind| !event.is_fault() && is_wanted(event);
    let mut steps = match world.system.instance.settings().ignored {
        Ignored::Deferred => world.enabled_with_effect_where(Draws::First, is_wanted),
        Ignored::UsedUp => world.enabled_where(Draws::First, is_wanted),
    };
    steps.retain(|step| !step.is_fault());
    steps
}
