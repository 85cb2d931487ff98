//! Conditional properties: those that assume the absence of a fault which the world has. Each gets
//! a search of its own, and a trace that violates it is replayed in that search's instance.

use std::sync::Arc;

use crate::check::{CheckOutcome, Stop};
use crate::process;
use crate::scenario::AnyScenario;
use crate::trace::adapted::Adapted;
use crate::trace::saved::with_start;
use crate::trace::{BadTrace, Trace, followed, replay_steps};
use crate::world::{Exclusion, Instance, Settings};

use super::Unsupported;
use super::caveats::checked_until_fault;
use super::check_report::{Report, agreement_of_check};
use super::vacuity::one_schedule;

/// Checks the runs of a scenario that begin with some steps, perhaps with a further limit on the
/// transitions.
type Check<'a> = &'a dyn Fn(&AnyScenario, &[String], Option<usize>) -> Result<Report, Unsupported>;

/// A conditional property gets a first search of so many transitions if the search of all runs may
/// use up the time.
const EARLY_TRANSITIONS: usize = 100_000;

impl AnyScenario {
    /// Checks the runs that begin with some steps by `check`, and then does so for each conditional
    /// property.
    pub(super) fn with_conditional(
        &self,
        (settings, steps): (&Settings, &[String]),
        check: Check<'_>,
    ) -> Result<Report, Unsupported> {
        let instance = self.instantiate(settings);
        let checked = |conditional, exclusion: &Exclusion, limit| {
            let scenario = self.until_excluded_fault(exclusion.property);
            steps_to_check(conditional, steps).map(|steps| check(&scenario, &steps, limit))
        };
        let mut early = instance.conditional().filter(|_| process::has_deadline());
        let early = early.find_map(|(conditional, exclusion)| {
            let found = checked(conditional, exclusion, Some(EARLY_TRANSITIONS))?.ok()?;
            found.verdict.violation().is_some().then_some((found, exclusion))
        });
        let mut report = check(self, steps, None)?;
        if let Some((found, exclusion)) = early.filter(|_| report.verdict.violation().is_none()) {
            let agreement = agreement_of_check(instance.expect, &found.verdict);
            return Ok(Report { agreement, ..merged(report, found, exclusion) });
        }
        for (conditional, exclusion) in instance.conditional() {
            let is_over = report.verdict.violation().is_some()
                || report.verdict.stop() == Some(&Stop::Superseded)
                || report.verdict.stop().is_some() && process::interrupted();
            if is_over {
                break;
            }
            match checked(conditional, exclusion, None) {
                None => report.notes.push(checked_until_fault(exclusion)),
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
