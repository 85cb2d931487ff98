//! The properties that no single state shows, by fixpoints on the reachable states.
//!
//! Each check first finds the states that may violate its property. The interpreter then runs to
//! one of them, and confirms the violation.

use crate::check::expand::cycles::may_be_zeno;
use crate::check::liveness::fair_sccs::Property;
use crate::check::liveness::lasso::lost_mark;
use crate::check::space::prompt;
use crate::world::{
    Cause, Finding, Kind, Liveness, Transition, TransitionKind, World, unanswered_calls,
};

use super::Symbolic;
use super::conditions::Condition;
use super::cycles::{Constraint, FairRun, Sought};
use super::halt::{Halt, Obstacle};
use super::labels::{Selection, Wanted};
use super::regions::Region;
use super::runs::Run;

/// A run that violates a property.
pub struct Counterexample {
    pub violation: Finding,
    pub trace: Vec<Transition>,
    /// The number of steps before the cycle, if it is a lasso.
    pub cycle: Option<usize>,
}

/// The result of one check.
pub type Checked = Result<Option<Counterexample>, Halt>;

impl Symbolic<'_> {
    /// The counterexample that leads to one of some states, if there are any. `at_end` gives the
    /// violation of such a state, unless the evaluator finds one on the way.
    pub(super) fn counterexample(
        &mut self,
        states: &Region,
        at_end: &dyn Fn(&World) -> Option<Finding>,
    ) -> Checked {
        if states.is_empty() {
            return Ok(None);
        }
        let run = self.run_to(states)?;
        self.confirmed(run, at_end)
    }

    fn confirmed(&self, mut run: Run, at_end: &dyn Fn(&World) -> Option<Finding>) -> Checked {
        let mut worlds = run.worlds.iter().enumerate();
        let first = worlds.find_map(|(step, world)| Some((step, self.evaluator.examine(world)?)));
        let last = || Some((run.worlds.len() - 1, at_end(run.last())?));
        let (step, violation) = first.or_else(last).ok_or(Obstacle::Unconfirmed)?;
        run.actions.truncate(step + 1);
        Ok(Some(Counterexample { violation, trace: run.actions, cycle: None }))
    }

    /// The states of a region that reach neither a step of some kind nor a cut-off state, without
    /// a fault.
    fn unable_to_reach(&mut self, region: &Region, wanted: Wanted) -> Result<Region, Halt> {
        let goals = self.enabling(region, Selection::default().with(wanted))?;
        let cut_off = self.both(region, &self.cut_off.clone())?;
        let goals = self.either(&goals, &cut_off)?;
        let able = self.reaching(region, &goals, Selection::default())?;
        self.without(region, &able)
    }

    /// Checks that time can pass after each state.
    pub(super) fn check_time(&mut self) -> Checked {
        if !may_be_zeno(std::mem::take(&mut self.steps.urgent)) {
            return Ok(None);
        }
        let reached = self.reached.clone();
        let zeno = self.unable_to_reach(&reached, Wanted::Event(TransitionKind::Tick(1)))?;
        self.counterexample(&zeno, &|_| None)
    }

    /// Checks that some open call can end, or another one begin, after each state with an open
    /// call.
    pub(super) fn check_answers(&mut self) -> Checked {
        if !self.instance.wants_answers() {
            return Ok(None);
        }
        let reached = self.reached.clone();
        let open = self.satisfying(&reached, Condition::HasOpenCall)?;
        let stuck = self.unable_to_reach(&open, Wanted::ChangeOfClient)?;
        self.counterexample(&stuck, &|end| Some(unanswered_calls(end)))
    }

    /// Checks the properties of the quiescent state. They must hold wherever a fair run without
    /// further calls changes no node any more, and no such run may change nodes for ever.
    pub(super) fn check_quiescence(&mut self) -> Checked {
        let mut properties = self.instance.properties.iter();
        let Some(first) = properties.find(|it| it.kind == Kind::Quiescent).map(|it| it.name) else {
            return Ok(None);
        };
        if self.recurrence.has_hidden_change {
            return Err(Obstacle::HiddenChange.into());
        }
        let reached = self.reached.clone();
        let any_stem = &|this: &mut Self, region: &Region| this.run_to(region).map(Some);
        let ending = self.satisfying(&reached, Condition::HasNoCallAhead)?;
        let violating = self.satisfying(&ending, Condition::ViolatesAtEnd)?;
        let steps = Selection { keeps_nodes: true, ..Selection::default() };
        // In a cycle that changes no node, only the monitors could change the verdict.
        let has_monitors = self.instance.properties.iter().any(|it| it.kind == Kind::Events);
        let (region, constraint) = match has_monitors {
            true => (ending, Some(Constraint::Visit(violating))),
            false => (violating, None),
        };
        if let Some(found) = self.fair_run(region, &Sought { steps, constraint }, any_stem)? {
            // The fair rounds to quiescence take all choices in turn, and this cycle need not.
            let repeated = found.cycle.map_or(&[][..], |stem| &found.run.actions[stem + 1..]);
            let has_choices = repeated.iter().any(|action| !action.choices.is_empty());
            let confirmed = self.confirmed(found.run, &|_| None);
            return confirmed
                .map_err(|halt| if has_choices { Obstacle::FairChoices.into() } else { halt });
        }
        if !self.recurrence.has_change_of_node {
            return Ok(None);
        }
        let region = self.satisfying(&reached, Condition::HasNoFurtherCall)?;
        let constraint = Some(Constraint::Take(Wanted::ChangeOfNode));
        let found =
            self.fair_run(region, &Sought { steps: Selection::default(), constraint }, any_stem)?;
        found.map(|found| self.lasso(found, first, Cause::NeverQuiescent)).transpose()
    }

    pub(super) fn check_liveness(&mut self, property: Property) -> Checked {
        let reached = self.reached.clone();
        let open = self.satisfying(&reached, Condition::IsOpen(property.number))?;
        if let Liveness::AlwaysReachable(mark) = property.liveness {
            let lost = self.unable_to_reach(&reached, Wanted::Mark(mark))?;
            let lost = self.both(&lost, &open)?;
            return self.counterexample(&lost, &|_| Some(lost_mark(property.name, mark)));
        }
        let triggered = match property.liveness {
            Liveness::Eventually => self.starts.clone(),
            _ => self.satisfying(&open, Condition::Triggers(property.number))?,
        };
        let constraint = if property.is_persistence {
            Some(Constraint::Visit(triggered.clone()))
        } else {
            property.may_end().then_some(Constraint::Take(Wanted::NoTick))
        };
        let steps = Selection { without_mark: property.liveness.mark(), ..Selection::default() };
        let stem = &|this: &mut Self, region: &Region| {
            let owing = this.reaching(&open, region, Selection::all())?;
            let origins = this.both(&owing, &triggered)?;
            if origins.is_empty() {
                return Ok(None);
            }
            let mut run = this.run_to(&origins)?;
            this.continue_to(&mut run, &owing, region)?;
            Ok(Some(run))
        };
        let found = self.fair_run(open.clone(), &Sought { steps, constraint }, stem)?;
        found.map(|found| self.lasso(found, property.name, Cause::NoProgress)).transpose()
    }

    fn lasso(&self, found: FairRun, property: &str, cause: Cause) -> Result<Counterexample, Halt> {
        let FairRun { run, cycle } = found;
        let steps = run.actions.len() - 1;
        let stem = cycle.unwrap_or(steps);
        let (plain, plain_stem) = prompt::each_arrival(&self.instance, run.actions.clone(), cycle);
        let repeated = plain_stem.map_or(&[][..], |stem| &plain[stem + 1..]);
        let has_draws = self.instance.declares_random_choices() && cycle.is_some();
        if has_draws || !run.worlds[stem].is_fair_to_choices(repeated) {
            return Err(Obstacle::FairChoices.into());
        }
        let violation = Finding::new(property, cause, "").with_cycle(stem, steps - stem);
        Ok(Counterexample { violation, trace: run.actions, cycle })
    }

    /// Whether a run without faults can stay in a region for ever, and not only let time pass.
    pub(super) fn has_cycle(&mut self, region: Region) -> Result<bool, Halt> {
        let constraints = [Constraint::Take(Wanted::NoTick)];
        Ok(!self.trimmed(region, Selection::default(), &constraints)?.is_empty())
    }

    /// Why a liveness property that no run violates means nothing, if no run puts it to the test.
    pub(super) fn vacuity(&mut self, property: Property) -> Result<Option<String>, Halt> {
        let reached = self.reached.clone();
        let is_tested = match property.liveness {
            Liveness::LeadsTo => {
                !self.satisfying(&reached, Condition::Exercises(property.number))?.is_empty()
            }
            Liveness::InfinitelyOften(_) => self.has_cycle(reached)?,
            Liveness::Eventually | Liveness::AlwaysReachable(_) => true,
        };
        Ok((!is_tested).then(|| property.why_vacuous()))
    }
}
