//! Conditional properties: those that assume the absence of a fault which the world has. Each gets
//! a search of its own, and a trace that violates it is replayed in that search's instance.

use std::sync::Arc;
use std::time::{Duration, Instant};

use seedbed_traces::saved::with_start;
use seedbed_traces::{followed, replay_steps};

use crate::check::{CheckOutcome, Stop};
use crate::process;
use crate::scenario::AnyScenario;
use crate::trace::adapted::Adapted;
use crate::trace::{BadTrace, Trace};
use crate::world::{Exclusion, Instance, Settings};

use super::Unsupported;
use super::caveats::{checked_until_fault, unchecked_after_steps};
use super::check_report::{Report, agreement_of_check};
use super::vacuity::one_schedule;

/// Checks the runs of a scenario that begin with some steps, perhaps with a further limit on the
/// transitions.
type Check<'a> = &'a dyn Fn(&AnyScenario, &[String], Option<usize>) -> Result<Report, Unsupported>;

/// If the search of all runs may use up the time, each conditional property is searched before it,
/// with these limits on the transitions in turn.
const EARLY_LIMITS: [usize; 3] = [1_000, 10_000, 100_000];

/// The early searches together get about `1 / EARLY_SHARE` of the time.
const EARLY_SHARE: u32 = 5;

impl AnyScenario {
    /// Checks the runs that begin with some steps by `check`, and then does so for each conditional
    /// property. `time` is the budget of all these searches.
    pub(super) fn with_conditional(
        &self,
        (settings, steps): (&Settings, &[String]),
        time: Option<Duration>,
        check: Check<'_>,
    ) -> Result<Report, Unsupported> {
        let instance = self.instantiate(settings);
        let checked = |conditional, exclusion: &Exclusion, limit| {
            let scenario = self.until_excluded_fault(exclusion.property);
            steps_to_check(conditional, steps).map(|steps| check(&scenario, &steps, limit))
        };
        let share = time.map(|it| it / EARLY_SHARE / instance.conditional().count().max(1) as u32);
        let mut early = Vec::new();
        for (conditional, exclusion) in instance.conditional() {
            let search = |limit| checked(conditional, exclusion, Some(limit))?.ok();
            early.push(share.and_then(|share| decided_early(share, &search)));
        }
        // After a violation, a short search may still find an unconditional one.
        let is_violated = |found: &Report| found.verdict.violation().is_some();
        let limit = early.iter().flatten().any(is_violated).then_some(EARLY_LIMITS[2]);
        let mut report = check(self, steps, limit)?;
        let mut conditionals = Vec::from_iter(instance.conditional().zip(early));
        conditionals.sort_by_key(|(_, early)| !early.as_ref().is_some_and(is_violated));
        for ((conditional, exclusion), early) in conditionals {
            let is_given_up = report.verdict.stop() == Some(&Stop::Superseded)
                || report.verdict.stop().is_some() && process::interrupted();
            if is_violated(&report) || is_given_up && early.is_none() {
                break;
            }
            match early.map(Ok).or_else(|| checked(conditional, exclusion, None)) {
                None => report.notes.push(unchecked_after_steps(exclusion)),
                Some(Ok(found)) => report = merged(report, found, exclusion),
                Some(Err(refusal)) => {
                    report.cut_short(Stop::Undecided(refusal.to_string()), exclusion)
                }
            }
            if report.verdict != CheckOutcome::Holds {
                report.agreement = agreement_of_check(instance.expect, &report.verdict);
            }
        }
        Ok(report)
    }

    /// The scenario that replays a trace, if that violates a conditional property and has none of
    /// the faults that the property excludes.
    pub(super) fn for_conditional_violation(&self, file: &Trace) -> Option<AnyScenario> {
        let violated = &file.violation.as_ref()?.property;
        if self.property.is_some() || !self.has_assumptions_for(violated) {
            return None;
        }
        let instance = self.searchable(self.instantiate(&file.settings)).ok()?;
        let (conditional, exclusion) =
            instance.conditional().find(|(_, it)| it.property == violated)?;
        let adapted = || {
            let run = Adapted::read(instance.clone(), file);
            run.instance.stored_steps(&run.actions)
        };
        (followed(conditional, &file.trace).is_ok() || followed(conditional, &adapted()).is_ok())
            .then(|| self.until_excluded_fault(exclusion.property))
    }
}

/// The report of a search with one of the [`EARLY_LIMITS`], if that has a verdict within about this
/// time.
fn decided_early(time: Duration, search: &dyn Fn(usize) -> Option<Report>) -> Option<Report> {
    let begin = Instant::now();
    for limit in EARLY_LIMITS {
        let found = search(limit)?;
        if found.verdict.stop().is_none() {
            return Some(found);
        } else if begin.elapsed() * 10 > time {
            // The next search may take ten times as long.
            break;
        }
    }
    None
}

/// The given steps after which a conditional property is checked. If one of them is an excluded
/// fault, only those before it count, and there is nothing to search unless they are a violation.
fn steps_to_check(conditional: &Arc<Instance>, steps: &[String]) -> Option<Vec<String>> {
    let written = with_start(steps);
    let before_fault = match followed(conditional, &written) {
        Err(BadTrace::Disabled { step, .. }) => &written[..step],
        Err(_) if !steps.is_empty() => return None,
        _ => return Some(steps.to_vec()),
    };
    replay_steps(conditional, before_fault).ok()?.violation?;
    Some(before_fault.iter().map(|step| step.0.clone()).collect())
}

/// The report on all runs, with what the search for a conditional property has found.
fn merged(mut all: Report, found: Report, exclusion: &Exclusion) -> Report {
    all.seconds += found.seconds;
    all.suspected_livelock = all.suspected_livelock.or_else(|| found.suspected_livelock.clone());
    match (&all.verdict, &found.verdict) {
        (_, CheckOutcome::Violated(_)) => {
            return Report { seconds: all.seconds, ..found }.of_conditional(exclusion);
        }
        (_, CheckOutcome::Incomplete { reason }) => all.cut_short(reason.clone(), exclusion),
        (CheckOutcome::Holds, CheckOutcome::Vacuous { reason }) => {
            all.verdict = CheckOutcome::Vacuous { reason: exclusion.context() + reason };
            (all.may_livelock, all.skipping_run) = (false, None);
        }
        _ => {
            if found.may_livelock && !all.may_livelock && all.verdict == CheckOutcome::Holds {
                all.may_livelock = true;
                all.notes.push(exclusion.context() + &one_schedule());
            }
            all.notes.push(checked_until_fault(exclusion));
        }
    }
    all
}

impl Report {
    /// This report of a violation, for the world as a whole.
    pub(super) fn of_conditional(mut self, exclusion: &Exclusion) -> Report {
        let Exclusion { property, assumption, .. } = exclusion;
        // The trace need not select the property that it violates: a replay finds its instance.
        let violated = self.verdict.violation().map(|violation| &violation.property);
        self.only_property.take_if(|selected| violated.is_some_and(|it| it == selected));
        self.notes.push(format!(
            "\"{property}\" assumes {assumption}, so the counts are those of the runs that meet \
             this"
        ));
        self
    }

    /// Makes this report incomplete because of a conditional property, or notes that if it already
    /// is.
    fn cut_short(&mut self, reason: Stop, exclusion: &Exclusion) {
        if self.verdict.stop().is_some() {
            self.notes.push(exclusion.context() + "the search is incomplete, too");
        } else {
            let reason = reason.explained(&exclusion.context(), "");
            self.verdict = CheckOutcome::Incomplete { reason };
            (self.exhausted, self.may_livelock, self.skipping_run) = (false, false, None);
        }
    }
}

// They build scenarios, so only `sim-tests/unit` can compile them.
#[cfg(feature = "unit-tests")]
#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;
    use crate::check::{CheckOptions, model_check};
    use crate::prelude::*;
    use crate::scenario::Assumption::NoCrash;

    const LOW: &str = "the count stays low";

    /// A node that counts its calls.
    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    struct Counter(u32);

    impl Protocol for Counter {
        types!();

        fn boot(_: &mut Context<Self>) -> Self {
            Counter(0)
        }

        fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
            if let Call(call, ()) = input {
                self.0 += 1;
                ctx.reply(call, ());
            }
        }
    }

    /// The report, and for each search whether it was conditional, and its limit.
    fn searches(
        (calls, count_max): (u32, u32),
        time: Option<Duration>,
    ) -> (Report, Vec<(bool, Option<usize>)>) {
        let scenario = Scenario::<Counter>::new().nodes(3).clients(3).calls(calls).crashes(1);
        let scenario = scenario
            .workload(|client| (client.node(), ()))
            .each_node(LOW, move |node| node.0 <= count_max)
            .each_node("any count", |_| true)
            .assumes(LOW, &[NoCrash]);
        let scenario = AnyScenario::from(scenario);
        let (settings, all) = (scenario.small_settings(), RefCell::new(Vec::new()));
        let check: Check<'_> = &|scenario, steps, states_max| {
            let is_conditional = scenario.instantiate(&settings).exclusion().is_some();
            all.borrow_mut().push((is_conditional, states_max));
            let options = CheckOptions { states_max, ..CheckOptions::default() };
            scenario.searched_by(&model_check, (&settings, steps), options)
        };
        let report = scenario.with_conditional((&settings, &[]), time, check).unwrap();
        (report, all.into_inner())
    }

    #[test]
    fn an_early_violation_leaves_the_search_of_all_runs_little_work() {
        let (report, all) = searches((2, 1), Some(Duration::MAX));
        assert_eq!(report.verdict.violation().map(|it| &*it.property), Some(LOW));
        assert_eq!(all, [(true, Some(1_000)), (false, Some(100_000))]);
        assert_eq!(report.trace, searches((2, 1), None).0.trace);
    }

    #[test]
    fn an_early_proof_is_not_repeated() {
        let (report, all) = searches((8, 8), Some(Duration::MAX));
        assert_eq!(report.verdict, CheckOutcome::Holds);
        assert_eq!(all, [(true, Some(1_000)), (true, Some(10_000)), (false, None)]);
    }

    #[test]
    fn early_searches_grow_only_while_they_have_time() {
        let (_, all) = searches((8, 8), Some(Duration::ZERO));
        assert_eq!(all, [(true, Some(1_000)), (false, None), (true, None)]);
        assert_eq!(searches((8, 8), None).1, [(false, None), (true, None)]);
    }
}
