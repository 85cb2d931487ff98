//! Shrinking: finds a smaller plan whose run violates the same property.
//!
//! Each kind of test has its own passes, which propose changes of the best plan so far. Candidates
//! run in parallel, but are accepted and paid for in their order. So the result does not depend on
//! the number of threads.

use std::fmt::{self, Display};

use seedbed_support::in_order::in_order;
use seedbed_support::interrupt::interrupted;
use seedbed_support::plural::counted;
use seedbed_support::progress::Progress;
use seedbed_support::small::SmallMap;
use serde::Serialize;

use super::delta::{self, Attempt};
use super::front_end::FrontEnd;
use super::plan::{Period, Plan};
use super::test::{Test, Trace};
use super::time::{self, MILLISECOND, Time};
use super::verdict::AVAILABILITY;

/// The shortest time to which shrinking reduces a gap between two calls or faults.
pub const GAP_MIN: Time = 10 * MILLISECOND;

/// How a kind of test makes its plans smaller.
pub trait Shrink: Test {
    /// The size of a trace, as a report on shrinking states it.
    fn size(trace: &Trace<Self>) -> Size;

    /// Whether a candidate that violates the same property is better than the best trace so far.
    fn is_better(candidate: &Trace<Self>, best: &Trace<Self>) -> bool;

    /// Runs the shrinking passes of this kind of test, and notes in the best trace's `from` that
    /// the trace is shrunk.
    fn run_passes(shrinker: &mut Shrinker<'_, Self>);
}

/// A quantity in which the size of a trace is measured. A report lists the measures in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Measure {
    Steps,
    Calls,
    Faults,
    Nodes,
    Clients,
    Preemptions,
    Microseconds,
}

/// The size of a trace, in the measures that its kind of test has.
pub type Size = SmallMap<Measure, usize>;

impl Measure {
    /// A number of this measure, as exactly as a report shows it. Times are tenths of a second.
    fn rounded(self, number: usize) -> usize {
        const TENTH: usize = 100 * MILLISECOND as usize;
        if self == Measure::Microseconds { (number + TENTH / 2) / TENTH } else { number }
    }

    /// A change of this measure in words, such as `12 calls to 2`.
    fn change(self, before: usize, after: usize) -> String {
        let noun = match self {
            Measure::Steps => "step",
            Measure::Calls => "call",
            Measure::Faults => "fault",
            Measure::Nodes => "node",
            Measure::Clients => "client",
            Measure::Preemptions => "preemption",
            Measure::Microseconds => {
                let [before, after] = [before, after].map(|it| time::in_seconds(it as Time));
                return format!("{before:.1} s to {after:.1}");
            }
        };
        format!("{} to {after}", counted(before, noun))
    }
}

/// What shrinking has achieved.
#[derive(Serialize)]
pub struct Shrinking {
    /// The size of the original trace.
    pub before: Size,
    /// The size of the shrunk trace.
    pub after: Size,
    /// The number of candidates that were run.
    pub tried: u64,
    /// Whether the budget ran out, or Ctrl-C was pressed.
    pub gave_up: bool,
    #[serde(skip)]
    front_end: FrontEnd,
}

/// The line of a report that sums up shrinking. A plan with fewer calls may have a longer run, and
/// the line says so.
impl Display for Shrinking {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mut shrunk, mut grown) = (Vec::new(), Vec::new());
        for (&measure, &before) in &self.before {
            let after = self.after.get(&measure).copied().unwrap_or(0);
            if measure.rounded(after) > measure.rounded(before) {
                grown.push(measure.change(before, after));
            } else if after > 0 || measure != Measure::Preemptions {
                shrunk.push(measure.change(before, after));
            }
        }
        write!(f, "shrunk from {}", shrunk.join(", "))?;
        if !grown.is_empty() {
            write!(f, ", but grown from {}", grown.join(", "))?;
        }
        let end = match self.front_end {
            _ if !self.gave_up => "",
            FrontEnd::CommandLine => ", and stopped early: `shrink` goes on from here",
            FrontEnd::Builder => ", and stopped early",
        };
        write!(f, "; tried {}{end}", counted(self.tried, "run"))
    }
}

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

/// Replaces a trace by the smallest one that is found within the budget.
///
/// # Errors
/// Why the trace can't be shrunk, as a clause.
pub fn shrink<T: Shrink>(
    test: &T,
    programs: &T::Programs,
    trace: &mut Trace<T>,
    budget: Budget<'_>,
) -> Result<Shrinking, &'static str> {
    why_unshrinkable(test, trace).map_or(Ok(()), Err)?;
    let before = T::size(trace);
    let mut shrinker = Shrinker { test, programs, best: trace, budget, tried: 0 };
    T::run_passes(&mut shrinker);
    let (tried, gave_up) = (shrinker.tried, !shrinker.has_budget());
    Ok(Shrinking {
        before,
        after: T::size(trace),
        tried,
        gave_up,
        front_end: test.settings().front_end,
    })
}

fn why_unshrinkable<T: Test>(test: &T, trace: &Trace<T>) -> Option<&'static str> {
    match trace.property() {
        None => Some("it violates no property"),
        Some(_) if !test.is_deterministic() => Some("it was made in real time"),
        Some(_) if !trace.is_repeatable(test) => Some("each attempt would run into the limit"),
        Some(AVAILABILITY) if test.settings().availability < 1.0 => {
            Some("a shorter run has another availability")
        }
        Some(_) => None,
    }
}

/// A further edit of a candidate, such as another seed, to try if the candidate itself passes.
pub type Variant<P> = Box<dyn Fn(&mut P) + Sync>;

/// The state of shrinking one trace. Its methods are the building blocks of the passes.
pub struct Shrinker<'a, T: Shrink> {
    pub test: &'a T,
    pub programs: &'a T::Programs,
    /// The smallest trace so far.
    pub best: &'a mut Trace<T>,
    /// What is left of the budget.
    budget: Budget<'a>,
    /// The number of candidates that were run.
    tried: u64,
}

impl<T: Shrink> Shrinker<'_, T> {
    fn has_budget(&self) -> bool {
        self.budget.steps > 0 && !interrupted()
    }

    /// Tries the changes `0..count` of the best plan, each as it is and then in each variant.
    /// Accepts the first candidate that is better, and returns the number of its change.
    pub fn try_changes(
        &mut self,
        count: usize,
        variants: &[Variant<T::Plan>],
        change: &(dyn Fn(&mut T::Plan, usize) + Sync),
    ) -> Option<usize> {
        let (test, programs, plan) = (self.test, self.programs, self.best.plan.clone());
        let per_change = 1 + variants.len();
        let execute = |attempt: usize| {
            let (number, mut candidate) = (attempt / per_change, plan.clone());
            change(&mut candidate, number);
            if candidate == plan || !test.is_valid(&candidate) {
                return None;
            }
            if let Some(variant) = (attempt % per_change).checked_sub(1) {
                variants[variant](&mut candidate);
            }
            Some((number, Trace::record(test, programs, &candidate).ok()))
        };
        let attempts = if self.has_budget() { count * per_change } else { 0 };
        let mut accepted = None;
        in_order(self.budget.jobs, attempts, &Progress::hidden(), execute, |result| {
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
        let better = candidate.filter(|trace| {
            trace.property() == self.best.property() && T::is_better(trace, self.best)
        });
        better.map(|trace| *self.best = trace).is_some()
    }

    /// Leaves out ever smaller pieces of one list of the plan, from its end.
    pub fn leave_out<E>(
        &mut self,
        list: fn(&mut T::Plan) -> &mut Vec<E>,
        variants: &[Variant<T::Plan>],
    ) {
        delta::leave_out(list(&mut self.best.plan).len(), &mut |count, piece| {
            let remove = |plan: &mut T::Plan, number| drop(list(plan).drain(piece(number)));
            let removed = self.try_changes(count, variants, &remove);
            Attempt { removed, length: list(&mut self.best.plan).len() }
        });
    }

    /// Shortens each gap in the plan that exceeds `longer_than`, from the last to the first. It
    /// tries to keep 0 quarters of a gap, then 1, and so on up to `quarters_max`.
    pub fn shorten_gaps(
        &mut self,
        longer_than: Time,
        quarters_max: usize,
        variants: &[Variant<T::Plan>],
    ) {
        for &[begin, end] in Vec::from_iter(self.best.plan.times()).array_windows().rev() {
            if end - begin > longer_than {
                self.try_changes(quarters_max + 1, variants, &|plan, quarters| {
                    let kept = (end - begin) * quarters as Time / 4;
                    plan.remove_time(&Period(begin + kept.max(GAP_MIN)..end));
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::harness::settings::Settings;
    use crate::harness::test::Execution;
    use crate::harness::verdict::{Stop, Verdict, Violation};

    impl Plan for Vec<Time> {
        fn seed(&self) -> u64 {
            0
        }

        fn times(&self) -> BTreeSet<Time> {
            self.iter().copied().collect()
        }

        fn remove_time(&mut self, period: &Period) {
            period.remove_from_events(self, |time| time);
        }
    }

    /// A test in which only a plan with all `CALLS` calls can be executed, at a cost of 10 steps.
    struct Fragile(Settings);

    const CALLS: Time = 64;

    impl Test for Fragile {
        type Plan = Vec<Time>;
        type Run = ();
        type Programs = ();

        fn settings(&self) -> &Settings {
            &self.0
        }

        fn find_programs(&self) -> Result<(), String> {
            Ok(())
        }

        fn plan(&self, (): &(), _: u64) -> Result<Vec<Time>, String> {
            Ok((0..CALLS).collect())
        }

        fn is_valid(&self, _: &Vec<Time>) -> bool {
            true
        }

        fn execute(&self, (): &(), plan: &Vec<Time>) -> Result<Execution<Self>, String> {
            let (plan, inputs, outside) = (plan.clone(), BTreeSet::new(), Default::default());
            let is_whole = plan.len() == CALLS as usize;
            let execution = Execution { plan, run: (), stop: None, inputs, outside, work: 10 };
            is_whole.then_some(execution).ok_or_else(|| "a call is missing".to_owned())
        }

        fn judge(&self, (): &(), _: Option<Stop>) -> Result<Verdict, String> {
            Ok(Verdict::Violated(Violation::new("any", String::new(), None)))
        }

        fn difference(&self, (): &(), (): &()) -> Option<Vec<String>> {
            None
        }
    }

    impl Shrink for Fragile {
        fn size(trace: &Trace<Self>) -> Size {
            Size::from([(Measure::Calls, trace.plan.len())])
        }

        fn is_better(_: &Trace<Self>, _: &Trace<Self>) -> bool {
            true
        }

        fn run_passes(shrinker: &mut Shrinker<'_, Self>) {
            shrinker.leave_out(|plan| plan, &[]);
        }
    }

    #[test]
    fn a_candidate_whose_run_fails_costs_as_much_as_the_best_run() {
        let test = Fragile(Settings::default());
        let mut trace = Trace::record(&test, &(), &test.plan(&(), 0).unwrap()).unwrap();
        let budget = Budget { steps: 30, jobs: 2, progress: &Progress::hidden() };
        let shrinking = shrink(&test, &(), &mut trace, budget).unwrap();
        assert_eq!((shrinking.tried, shrinking.gave_up), (3, true));
    }
}
