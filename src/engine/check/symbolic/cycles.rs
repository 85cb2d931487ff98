//! Whether a fair run can stay in a region for ever, by the rules of `liveness::fairness`.
//!
//! This is the fixpoint of Emerson and Lei: it removes the states that can't fulfil some constraint
//! within the region, until none is left to remove. A world has many obligations, and few of them
//! matter. So the interpreter tries to walk a fair cycle in what is left, and where it fails, it
//! names the next constraint.

use std::collections::VecDeque;

use crate::world::{DigestMap, Transition, TransitionKind, World};

use super::Symbolic;
use super::halt::{Halt, Obstacle};
use super::labels::{Label, Selection, Wanted};
use super::regions::Region;
use super::runs::Run;

/// The most states that the interpreter visits for one constraint, and the most rounds of one walk.
const VISITS_MAX: usize = 20_000;
const ROUNDS_MAX: usize = 1_000;

/// A fairness constraint: what a run must do again and again.
#[derive(Clone)]
pub enum Constraint {
    /// It discharges this obligation, or visits a state that lacks it.
    Obligation(TransitionKind),
    Take(Wanted),
    Visit(Region),
}

/// The runs that are sought.
pub struct Sought {
    /// The steps of which their cycles consist.
    pub steps: Selection,
    /// What they must do besides being fair. A run that ends takes no step again.
    pub constraint: Option<Constraint>,
}

/// A run that ends, or repeats its last steps for ever.
pub struct FairRun {
    pub run: Run,
    /// The number of steps before the cycle; `None` if the run ends.
    pub cycle: Option<usize>,
}

/// Returns a run to a region, unless no such run counts.
pub type Stem<'s, 'a> = &'s dyn Fn(&mut Symbolic<'a>, &Region) -> Result<Option<Run>, Halt>;

impl<'a> Symbolic<'a> {
    /// A fair run that begins with a `stem`, and then stays in a region.
    pub(super) fn fair_run(
        &mut self,
        mut region: Region,
        sought: &Sought,
        stem: Stem<'_, 'a>,
    ) -> Result<Option<FairRun>, Halt> {
        let tick = self.instance.timed().then_some(Constraint::Obligation(TransitionKind::Tick(1)));
        let usual = Vec::from_iter(sought.constraint.iter().cloned().chain(tick));
        loop {
            region = self.trimmed(region, sought.steps, &usual)?;
            if region.is_empty() {
                return Ok(None);
            }
            // A stem costs much more than a walk, so a walk from any state comes first.
            let worlds = self.samples(&region, 1);
            let mut run = Run { actions: vec![TransitionKind::Start.into()], worlds };
            let mut walked = self.walk(&mut run, &region, sought)?;
            if walked.is_ok() {
                let Some(real) = stem(self, &region)? else { return Ok(None) };
                run = real;
                walked = self.walk(&mut run, &region, sought)?;
            }
            let constraint = match walked {
                Ok(cycle) => return Ok(Some(FairRun { run, cycle })),
                Err(constraint) => constraint,
            };
            let smaller = self.fulfilling(&region, sought.steps, &constraint)?;
            if smaller == region {
                return Err(Obstacle::Unconfirmed.into());
            }
            region = smaller;
        }
    }

    /// The states of a region from which a run can end or go on for ever, and fulfil some
    /// constraints.
    pub(super) fn trimmed(
        &mut self,
        mut region: Region,
        steps: Selection,
        constraints: &[Constraint],
    ) -> Result<Region, Halt> {
        loop {
            let before = region.clone();
            let staying =
                self.predecessors(&region, &region, Selection { is_for_cycles: true, ..steps })?;
            let others = self.without(&region, &staying)?;
            let leaving = self.enabling(&others, Selection::default())?;
            region = self.without(&region, &leaving)?;
            for constraint in constraints {
                region = self.fulfilling(&region, steps, constraint)?;
            }
            if region == before || region.is_empty() {
                return Ok(region);
            }
        }
    }

    /// The states of a region that can fulfil a constraint once without leaving it.
    fn fulfilling(
        &mut self,
        region: &Region,
        steps: Selection,
        constraint: &Constraint,
    ) -> Result<Region, Halt> {
        let steps = Selection { is_for_cycles: true, ..steps };
        let goals = match constraint {
            Constraint::Obligation(action) => {
                let obliged =
                    self.enabling(region, Selection::default().with(Wanted::Event(*action)))?;
                let discharging =
                    self.predecessors(&obliged, region, steps.with(Wanted::Discharge(*action)))?;
                let failing = self.without(&obliged, &discharging)?;
                self.without(region, &failing)?
            }
            Constraint::Take(wanted) => self.predecessors(region, region, steps.with(*wanted))?,
            Constraint::Visit(states) => self.both(region, states)?,
        };
        self.reaching(region, &goals, steps)
    }

    /// Continues a run within a region, in rounds that each fulfil all constraints, until a round
    /// begins in the state of an earlier one. Returns the number of steps before that cycle, or the
    /// constraint that the run can't fulfil.
    fn walk(
        &mut self,
        run: &mut Run,
        region: &Region,
        sought: &Sought,
    ) -> Result<Result<Option<usize>, Constraint>, Halt> {
        let mut beginnings = Vec::new();
        while beginnings.len() < ROUNDS_MAX {
            let now = run.worlds.len() - 1;
            if let Some(stem) =
                beginnings.iter().find(|it: &&usize| run.worlds[**it] == *run.last())
            {
                return Ok(Ok((*stem < now).then_some(*stem)));
            }
            beginnings.push(now);
            let mut obligations = Vec::new();
            for (action, _) in self.interpret(run.last()) {
                if !action.is_fault() && !obligations.contains(&action.kind) {
                    obligations.push(action.kind);
                }
            }
            for constraint in
                obligations.into_iter().map(Constraint::Obligation).chain(sought.constraint.clone())
            {
                if !self.fulfil(run, region, sought.steps, &constraint)? {
                    return Ok(Err(constraint));
                }
            }
        }
        Err(Obstacle::Unconfirmed.into())
    }

    /// Continues a run by the fewest steps that fulfil a constraint. Returns whether it has found
    /// any.
    fn fulfil(
        &mut self,
        run: &mut Run,
        region: &Region,
        steps: Selection,
        constraint: &Constraint,
    ) -> Result<bool, Halt> {
        let mut parents = DigestMap::<World, Option<(World, Transition)>>::default();
        parents.insert(run.last().clone(), None);
        let mut waiting = VecDeque::from([run.last().clone()]);
        while let Some(mut world) = waiting.pop_front().filter(|_| parents.len() < VISITS_MAX) {
            self.check_limits()?;
            let mut successors = self.interpret(&world);
            successors.retain(|(action, _)| !action.is_fault());
            let (is_fulfilled, wanted) = match constraint {
                Constraint::Obligation(kind) => {
                    let is_enabled = successors.iter().any(|(action, _)| action.kind == *kind);
                    (!is_enabled, Some(Wanted::Discharge(*kind)))
                }
                Constraint::Take(wanted) => (false, Some(*wanted)),
                Constraint::Visit(states) => (self.contains(states, &world), None),
            };
            let mut last = None;
            for (action, next) in successors.into_iter().filter(|_| !is_fulfilled) {
                let label = Label::of(&world, &action, &next);
                if !steps.has(&label) || !self.contains(region, &next) {
                    continue;
                }
                if wanted.is_some_and(|wanted| steps.with(wanted).has(&label)) {
                    last = Some((action, next));
                    break;
                }
                if !parents.contains_key(&next) {
                    parents.insert(next.clone(), Some((world.clone(), action)));
                    waiting.push_back(next);
                }
            }
            if is_fulfilled || last.is_some() {
                let mut path = Vec::from_iter(last);
                while let Some((parent, action)) = parents[&world].clone() {
                    path.push((action, std::mem::replace(&mut world, parent)));
                }
                path.into_iter().rev().for_each(|step| run.push(step));
                return Ok(true);
            }
        }
        Ok(false)
    }
}
