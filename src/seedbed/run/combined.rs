//! Combines a breadth-first search with the search by novelty.
//!
//! These searches by novelty have a budget of time, unlike those of `portfolio`. The first levels
//! of a world don't tell whether it can be exhausted: they grow in waves. So the breadth-first
//! search goes on until a limit or a violation, and the search by novelty runs beside it or after.

use std::time::Duration;

use crate::check::{CheckOutcome, Stop};
use crate::process::{Shortage, peak_bytes};
use crate::scenario::AnyScenario;

use super::check_report::{Report, agreement_of_check};
use super::novelty::{Novelty, Start};

/// Without a budget of time, the search by novelty gets at least this long.
const FOLLOW_UP_MIN: Duration = Duration::from_secs(2);

impl AnyScenario {
    /// Runs a breadth-first search for a budget of time. If it needs more than a fifth of that, a
    /// search by novelty starts beside it. The first verdict ends both.
    #[cfg(feature = "cli")]
    pub(crate) fn beside_novelty(
        &self,
        breadth_first: impl FnOnce() -> Result<Report, super::Unsupported>,
        start: Start<'_>,
        (time, budget): (Duration, Novelty),
    ) -> Result<Report, super::Unsupported> {
        use std::sync::mpsc::{RecvTimeoutError, channel};

        use crate::process;

        // The searches end at the deadline of the process, and only one may draw the progress line.
        let budget = Novelty { time: None, progress: false, yields_memory: true, ..budget };
        let (is_running, first_search) = channel::<()>();
        let by_novelty = move || {
            if first_search.recv_timeout(time / 5) != Err(RecvTimeoutError::Timeout) {
                return None;
            }
            let found = self.search_by_novelty_from(start, budget).ok()?;
            if has_finding(&found.verdict) {
                process::stop_searches();
            }
            Some(found)
        };
        let both = || {
            std::thread::scope(|scope| {
                let spawn = || process::stack::builder().spawn_scoped(scope, by_novelty).ok();
                let beside = (process::threads_max() > 1).then(spawn).flatten();
                let report = breadth_first();
                drop(is_running);
                process::stop_searches();
                (report, beside.and_then(|it| it.join().expect("no search panics")))
            })
        };
        Ok(match process::within_time(time, both) {
            (report, Some(found)) => self.merged(report?, found),
            (report, None) => report?,
        })
    }

    /// If a breadth-first search has run out of memory, goes on by novelty. Without a time in its
    /// budget, that gets as long as the first search has taken. With one, it also goes on after a
    /// stop for messages that grow without bound.
    pub(crate) fn followed_by_novelty(
        &self,
        report: Report,
        steps: Option<&[String]>,
        budget: Novelty,
    ) -> Report {
        let goes_on = match report.verdict.stop() {
            Some(Stop::Shortage(it)) => !matches!(it, Shortage::Time | Shortage::Interrupted),
            Some(Stop::UnboundedMessages { .. }) => budget.time.is_some(),
            _ => false,
        };
        if !goes_on {
            return report;
        }
        let as_long = Duration::from_secs_f64(report.seconds).max(FOLLOW_UP_MIN);
        // Earlier searches by novelty have used the first seeds.
        let seed = budget.seed.wrapping_add(report.novelty.map_or(0, |it| it.searches));
        let budget = Novelty { time: budget.time.or(Some(as_long)), seed, ..budget };
        let start: Start<'_> = (&report.settings, steps.unwrap_or(&self.guide));
        let found = self.search_by_novelty_from(start, budget).expect("it was searched before");
        let seconds = report.seconds + found.seconds;
        Report { seconds, ..self.merged(report, found) }
    }

    /// The report of a breadth-first search, with what the search by novelty has found.
    pub(super) fn merged(&self, mut report: Report, found: Report) -> Report {
        report.peak_bytes = peak_bytes();
        let is_open = matches!(report.verdict, CheckOutcome::Incomplete { .. });
        if report.verdict.violation().is_some() || !is_open && !has_finding(&found.verdict) {
            return report;
        }
        report.novelty = found.novelty.map(|summary| summary.after(report.novelty));
        if !has_finding(&found.verdict) {
            if let Some(Stop::Shortage(memory)) = found.verdict.stop()
                && !matches!(memory, Shortage::Time)
            {
                report.notes.push(format!("the search by novelty has ended early: {memory}"));
            }
            return report;
        }
        let Report { verdict, settings, trace, cycle, only_property, .. } = found;
        let agreement = agreement_of_check(self.expected(&report.settings), &verdict);
        let search = if report.symbolic.is_some() { "symbolic" } else { "breadth-first" };
        let notes =
            vec![format!("the counts are those of the {search} search of {}", report.settings)];
        let (exhausted, evidence, missing_marks, skipping_run) = Default::default();
        Report {
            verdict,
            agreement,
            settings,
            trace,
            cycle,
            only_property,
            notes,
            exhausted,
            evidence,
            missing_marks,
            skipping_run,
            suspected_livelock: None,
            ..report
        }
    }
}

/// Whether a search by novelty has found a violation, or code that is not deterministic.
fn has_finding(verdict: &CheckOutcome) -> bool {
    !matches!(verdict.stop(), Some(Stop::Shortage(_) | Stop::MaxStates(_) | Stop::NoNewStates))
}
