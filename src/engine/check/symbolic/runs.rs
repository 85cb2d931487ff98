//! Runs of the interpreter that follow the diagram: paths to a region, and the audit.

use crate::check::Stop;
use crate::check::space::prompt;
use crate::world::{Cause, Finding, Random, Transition, World};

use super::Symbolic;
use super::diagram::Set;
use super::halt::{Halt, Obstacle};
use super::labels::Selection;
use super::regions::Region;
use super::steps::WORK_OF_STEP;

/// The audit has this many states, and one more for each `STATES_PER_SAMPLE`, up to `SAMPLES_MAX`.
const SAMPLES_MIN: u64 = 100;
const STATES_PER_SAMPLE: u64 = 1_000;
const SAMPLES_MAX: u64 = 1_000;

/// A run: its actions with the start first, and the world after each.
pub struct Run {
    pub actions: Vec<Transition>,
    pub worlds: Vec<World>,
}

impl Run {
    pub fn last(&self) -> &World {
        self.worlds.last().expect("a run has a start")
    }

    pub fn push(&mut self, (action, world): (Transition, World)) {
        self.actions.push(action);
        self.worlds.push(world);
    }
}

fn not_repeated() -> Halt {
    Halt::Stop(Stop::NotPure("a step had a different outcome when repeated".to_owned()))
}

impl Symbolic<'_> {
    /// Each action of a state with the state after it, by the interpreter alone.
    pub(super) fn interpret(&mut self, world: &World) -> Vec<(Transition, World)> {
        let mut actions = world.enabled_with_effect();
        if self.space.takes_no_ops {
            actions.extend(world.no_op_deliveries());
        }
        self.diagram.work += WORK_OF_STEP * actions.len() as u64;
        let step = |action| {
            let mut next = prompt::after(world, &action).expect("an enabled action can be done");
            // The clocks stop at the horizon.
            next.system.overtime = 0;
            (action, next)
        };
        actions.into_iter().map(step).collect()
    }

    /// A run to one of the `goals`, which are reachable. It is a shortest one among the states that
    /// have been reached.
    pub(super) fn run_to(&mut self, goals: &Region) -> Result<Run, Halt> {
        let [reached, starts] = [&self.reached, &self.starts].map(Region::clone);
        let mut layers = self.layers(&starts, &reached, goals)?;
        let first = layers.pop().expect("the goals are a layer");
        let mut starts = self.space.initial_states();
        let (world, start) =
            starts.find(|it| self.contains(&first, &it.0)).ok_or_else(not_repeated)?;
        let mut run = Run { actions: vec![start], worlds: vec![world] };
        self.descend(&mut run, layers)?;
        Ok(run)
    }

    /// Continues a run to one of the `goals`, which it can reach within `region`.
    pub(super) fn continue_to(
        &mut self,
        run: &mut Run,
        region: &Region,
        goals: &Region,
    ) -> Result<(), Halt> {
        let last = self.regions.add();
        self.insert(&last, run.last());
        let mut layers = self.layers(&last, region, goals)?;
        layers.pop();
        self.descend(run, layers)
    }

    /// The states of a region by their distance from the `goals`, up to the first of the `origins`.
    fn layers(
        &mut self,
        origins: &Region,
        region: &Region,
        goals: &Region,
    ) -> Result<Vec<Region>, Halt> {
        let mut layers = Vec::new();
        let mut layer = goals.clone();
        let mut seen = goals.clone();
        while self.both(&layer, origins)?.is_empty() {
            let before = self.predecessors(region, &layer, Selection::all())?;
            let before = self.without(&before, &seen)?;
            if before.is_empty() {
                return Err(not_repeated());
            }
            seen = self.either(&seen, &before)?;
            layers.push(std::mem::replace(&mut layer, before));
        }
        layers.push(layer);
        Ok(layers)
    }

    /// Takes one step into each layer, from the last layer to the first.
    fn descend(&mut self, run: &mut Run, layers: Vec<Region>) -> Result<(), Halt> {
        for layer in layers.iter().rev() {
            let mut steps = self.interpret(run.last()).into_iter();
            run.push(steps.find(|(_, next)| self.contains(layer, next)).ok_or_else(not_repeated)?);
        }
        Ok(())
    }

    /// Draws states of a region that is not empty. Each key, and then each value, is equally
    /// likely.
    pub(super) fn samples(&self, region: &Region, count: u64) -> Vec<World> {
        let keys = region.keys();
        let mut random = Random::new(0);
        let sample = |_| {
            let key = keys[random.below(keys.len())];
            let mut set = region.get(key);
            let mut vector = Vec::new();
            while set != Set::UNIT {
                let edges = self.diagram.edges(set);
                let edge = edges[random.below(edges.len())];
                vector.push(edge.value);
                set = edge.rest;
            }
            self.encoding.world_of(self.keys.get(key), &vector)
        };
        (0..count).map(sample).collect()
    }

    /// The reached states that the interpreter audits.
    fn audited(&self) -> Vec<World> {
        let count = SAMPLES_MAX.min(SAMPLES_MIN + self.states / STATES_PER_SAMPLE);
        self.samples(&self.reached, count.min(self.states.saturating_mul(2)))
    }

    /// Tests on a sample that the reached states have all their successors, and violate no
    /// invariant.
    pub(super) fn audit_states(&mut self) -> Result<(), Halt> {
        let reached = self.reached.clone();
        for world in self.audited() {
            let is_cut_off = world.system.is_cut_off();
            let successors = if is_cut_off { Vec::new() } else { self.interpret(&world) };
            if is_cut_off != self.contains(&self.cut_off.clone(), &world)
                || successors.iter().any(|(_, next)| !self.contains(&reached, next))
            {
                return Err(not_repeated());
            }
            // Deadlocks and Zeno states are judged later.
            let is_of_state = |it: Finding| !it.is_deadlock() && it.cause != Cause::Timelock;
            if self.evaluator.so_far(&world).is_some_and(is_of_state) {
                return Err(Obstacle::Unconfirmed.into());
            }
            self.check_limits()?;
        }
        Ok(())
    }

    /// Tests on a sample that what follows the reached states violates nothing either.
    pub(super) fn audit_ends(&mut self) -> Result<(), Halt> {
        for world in self.audited() {
            if self.evaluator.examine(&world).is_some() {
                return Err(Obstacle::Unconfirmed.into());
            }
            self.check_limits()?;
        }
        Ok(())
    }

    /// Whether the explicit search would find no state but the initial ones.
    pub(super) fn is_idle(&mut self) -> bool {
        let starts = self.starts.clone();
        let space = self.space;
        space.initial_states().all(|(world, _)| {
            let mut actions = space.transitions(&world).into_iter();
            let stays = |action| {
                space.next_state(&world, &action).is_ok_and(|next| self.contains(&starts, &next))
            };
            world.system.is_cut_off() || actions.all(stays)
        })
    }
}
