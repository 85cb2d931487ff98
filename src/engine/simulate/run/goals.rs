//! The liveness properties in a run: which goals are open at its end, and what becomes of them.

use crate::world::refine::refined_path;
use crate::world::{CALLS_RETURN, Goal, Instance, Lasso, Outlook, Recurrence, Skip, World};

use super::{SEEDS_IN_FULL, Simulator, is_audited};

/// How many faults have happened, and when the last call has ended.
type Disturbances = (usize, Option<u64>);

/// A goal that is evaluated in each state of a run.
pub(super) struct Followed {
    goal: Goal,
    /// The length of the log at the first state with an open goal after the latest disturbance.
    open_at: Option<(usize, Disturbances)>,
}

/// Whether a seed also searches other schedules than its own. That takes longer than most runs,
/// so only the first seeds and the audited ones do. The search starts after the run's last fault
/// and last reply, and treats all choices as fair.
fn searches(instance: &Instance, seed: Option<u64>) -> bool {
    seed.is_some_and(|seed| seed < SEEDS_IN_FULL || is_audited(seed))
        && instance.has_searchable_schedules()
}

impl Followed {
    /// The goals for which the last state of a run does not tell enough.
    pub fn all(instance: &Instance, seed: u64) -> Vec<Followed> {
        let needs_past = |goal: &Goal| match goal.is_persistence {
            true => searches(instance, Some(seed)),
            false => goal.is_condition() && goal.name != CALLS_RETURN,
        };
        Goal::all(instance)
            .filter(needs_past)
            .map(|goal| Followed { goal, open_at: None })
            .collect()
    }
}

impl Simulator {
    fn disturbances(&self) -> Disturbances {
        (self.fault_events.len(), self.last_reply)
    }

    /// Evaluates the goals in the current state.
    #[inline(never)]
    pub(super) fn follow_goals(&mut self) {
        let disturbances = self.disturbances();
        for Followed { goal, open_at } in &mut self.goals {
            goal.observe(&*self.machine, &self.system);
            if goal.is_open
                && !goal.reads_clock
                && open_at.is_none_or(|(_, before)| before != disturbances)
            {
                *open_at = Some((self.run.log.len(), disturbances));
            }
        }
    }

    /// Evaluates the goals after time has passed, if that has changed the state.
    #[inline(never)]
    pub(super) fn follow_goals_through_ticks(&mut self) {
        for Followed { goal, .. } in &mut self.goals {
            if goal.now != Some(self.system.now) {
                goal.observe(&*self.machine, &self.system);
            }
        }
    }

    /// Tests each goal on a fair run that goes on from the last state.
    pub(super) fn judge_goals(&mut self) {
        for mut goal in Vec::from_iter(Goal::all(&self.instance).filter(|it| it.is_condition())) {
            match self.goals.iter().find(|it| it.goal.index == goal.index) {
                Some(followed) => goal = followed.goal,
                None => goal.is_open = self.system.is_called(),
            }
            let is_tested = goal.is_persistence || goal.is_open && self.instance.checks_all_runs();
            if is_tested && self.run.finding.is_none() {
                self.judge_goal(goal);
            }
        }
    }

    fn judge_goal(&mut self, goal: Goal) {
        let can_follow = goal.can_follow(&self.instance);
        let last = can_follow.then(|| self.queue.world(&*self.machine, &self.system));
        let why = match last.map(|last| (goal.outlook(&last), last)) {
            Some((Outlook::Reached, _)) => return,
            Some((Outlook::HoldsSoFar, _)) => {
                return self.run.skipped.push((goal.name, Skip::NoCycle));
            }
            Some((Outlook::Missed(lasso), last)) => {
                return self.note_missed(goal, &lasso, &last, None);
            }
            Some((Outlook::Suspect(why), _)) => return self.note_undecided(goal, &why),
            Some((Outlook::Undecided(why), _)) => why,
            None if !goal.reads_clock && self.is_over && !goal.is_persistence => {
                let end = Lasso { actions: Vec::new(), cycle: None, recurrence: Recurrence::Exact };
                return self.run.finding = Some(end.violation(goal.name));
            }
            None => "node states can't be compared",
        };
        if goal.is_persistence {
            self.note_undecided(goal, why);
        } else if !self.run.skipped.contains(&(goal.name, Skip::OpenGoal)) {
            self.run.skipped.push((goal.name, Skip::OpenGoal));
        }
    }

    fn note_undecided(&mut self, goal: Goal, why: &str) {
        self.run.undecided.get_or_insert_with(|| format!("\"{}\" is undecided: {why}", goal.name));
    }

    /// Searches other schedules from the first state with an open goal after the last fault and
    /// the last reply. A run that has a violation from there ends in that state.
    pub(super) fn search_for_missed_goals(&mut self) {
        let disturbances = self.disturbances();
        for Followed { goal, open_at } in std::mem::take(&mut self.goals) {
            let Some((length, _)) = open_at.filter(|(_, then)| *then == disturbances) else {
                continue;
            };
            if self.run.finding.is_some()
                || self.run.undecided.is_some()
                || !searches(&self.instance, self.run.seed)
            {
                return;
            }
            let before = self.run.log.transitions().take(length);
            let before =
                Vec::from_iter(before.map(|it| it.moved(&*self.machine, &*self.instance.machine)));
            let Ok(refined) = refined_path(&self.instance, &before) else { continue };
            let open = Goal { is_open: true, reads_clock: false, ..goal };
            let missed = open.missed_near(&refined.world).unwrap_or_else(|panic| {
                // `check` reports a panic of a goal, but may never evaluate the view.
                if self.instance.machine.annotations().view.is_some() {
                    let why = format!("in a search for livelocks, {}", panic.reason);
                    self.note_undecided(goal, &why);
                }
                None
            });
            if let Some(lasso) = missed {
                self.note_missed(goal, &lasso, &refined.world, Some(refined.path.len() - 1));
                if lasso.is_violation() {
                    self.run.log = self.run.log.transitions().take(length).collect();
                }
            }
        }
    }

    /// Notes a run from the world after a `step` of this run, or else after all of them.
    fn note_missed(&mut self, goal: Goal, lasso: &Lasso, first: &World, step: Option<usize>) {
        let Recurrence::Shape(growth) = &lasso.recurrence else {
            return self.run.finding = Some(lasso.violation(goal.name));
        };
        let place = step.map_or("the last step".to_owned(), |step| format!("step {step}"));
        let mut lines = vec![growth.suspicion(goal.name), format!("after {place} of this seed:")];
        lines.extend(lasso.listed(goal, first, step.unwrap_or(0)));
        self.run.undecided = Some(lines.join("\n    "));
    }
}
