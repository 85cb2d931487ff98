//! Runs the candidates of the shrinking passes, and keeps the best trace and the budget.

use std::collections::BTreeSet;

use seedbed_support::in_order::in_order;
use seedbed_support::interrupt::interrupted;
use seedbed_support::progress::Progress;

use super::delta::{self, Attempt};
use crate::harness::test::{PlanOf, Test, Trace};

/// The resources that shrinking may use.
#[derive(Clone, Copy)]
pub struct Budget<'a> {
    /// The steps that all candidates together may take.
    pub steps: u64,
    /// The number of runs at a time.
    pub jobs: usize,
    /// The progress line, which shows the number of candidates that have run.
    pub progress: &'a Progress,
}

/// A further edit of a candidate, to try if the candidate itself passes.
pub struct Variant {
    /// What is added to the seed.
    pub seed_offset: u64,
    /// The number of skips that all preemptions get, unless they keep their own.
    pub skips: Option<u32>,
}

/// The state of shrinking one trace. Its methods are the building blocks of the passes.
pub struct Shrinker<'a, T: Test> {
    pub test: &'a T,
    programs: &'a T::Programs,
    /// The smallest trace so far.
    pub best: &'a mut Trace<T>,
    /// What is left of the budget.
    budget: Budget<'a>,
    /// The number of candidates that were run.
    pub tried: u64,
    /// The kinds of the lines that passing candidates have logged; `None` until one has passed.
    pub usual_log_lines: Option<BTreeSet<u64>>,
}

impl<'a, T: Test> Shrinker<'a, T> {
    pub fn new(
        test: &'a T,
        programs: &'a T::Programs,
        best: &'a mut Trace<T>,
        budget: Budget<'a>,
    ) -> Shrinker<'a, T> {
        Shrinker { test, programs, best, budget, tried: 0, usual_log_lines: None }
    }

    pub fn has_budget(&self) -> bool {
        self.budget.steps > 0 && !interrupted()
    }

    /// Tries the changes `0..count` of the best plan, each as it is and then in each variant.
    /// Accepts the first candidate that is better, and returns the number of its change.
    pub fn try_changes(
        &mut self,
        count: usize,
        variants: &[Variant],
        change: &(dyn Fn(&mut PlanOf<T>, usize) + Sync),
    ) -> Option<usize> {
        if count == 0 || !self.has_budget() {
            return None;
        }
        let Shrinker { test, programs, .. } = *self;
        let plan = self.best.plan.clone();
        let per_change = 1 + variants.len();
        let execute = |attempt: usize| {
            let number = attempt / per_change;
            let mut candidate = plan.with(|candidate| change(candidate, number));
            if candidate == plan || !test.is_valid(&candidate) {
                return None;
            }
            if let Some(index) = (attempt % per_change).checked_sub(1) {
                let Variant { seed_offset, skips } = variants[index];
                candidate.seed = candidate.seed.wrapping_add(seed_offset);
                for planned in &mut candidate.preemptions {
                    planned.preemption.skips = skips.unwrap_or(planned.preemption.skips);
                }
            }
            Some((number, Trace::record(test, programs, &candidate).ok()))
        };
        let mut accepted = None;
        in_order(self.budget.jobs, count * per_change, &Progress::hidden(), execute, |result| {
            if let Some((number, candidate)) = result
                && self.consider(candidate)
            {
                accepted = Some(number);
            }
            accepted.is_none() && self.has_budget()
        });
        accepted
    }

    /// Charges the run of a candidate to the budget, and returns whether the candidate has become
    /// the best trace. A run that could not be made or judged costs as much as the best trace's.
    fn consider(&mut self, candidate: Option<Trace<T>>) -> bool {
        self.tried += 1;
        self.budget.progress.at(self.tried);
        let work = candidate.as_ref().map_or(self.best.work, |trace| trace.work);
        self.budget.steps = self.budget.steps.saturating_sub(work);
        let Some(candidate) = candidate else { return false };
        if !candidate.has_failed() {
            let usual = self.usual_log_lines.get_or_insert_default();
            usual.extend(T::kinds_of_log_lines(&candidate.run));
        }
        if candidate.property() != self.best.property() || !T::is_better(&candidate, self.best) {
            return false;
        }
        *self.best = candidate;
        true
    }

    /// Leaves out ever smaller pieces of one list of the plan, from its end.
    pub fn leave_out<E>(&mut self, list: fn(&mut PlanOf<T>) -> &mut Vec<E>, variants: &[Variant]) {
        delta::leave_out(list(&mut self.best.plan).len(), &mut |count, piece| {
            let remove = |plan: &mut PlanOf<T>, number| drop(list(plan).drain(piece(number)));
            let removed = self.try_changes(count, variants, &remove);
            Attempt { removed, length: list(&mut self.best.plan).len() }
        });
    }
}
