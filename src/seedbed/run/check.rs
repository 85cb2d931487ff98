//! Model-checks a scenario.

use std::sync::Arc;
use std::time::Duration;

use seedbed_support::plural::counted;
use seedbed_traces::cycle::with_ignored_deliveries;
use seedbed_traces::saved::with_start;

use crate::check::guided::check_after;
use crate::check::reduce::Reduce;
use crate::check::scale::Scale;
use crate::check::subsumption;
use crate::check::{
    CheckOptions, CheckOutcome, Engine, Search, SearchEvidence, SearchResult, model_check_by,
    model_check_with,
};
use crate::process::peak_bytes;
use crate::protocol::NamedFault;
use crate::scenario::AnyScenario;
use crate::trace::ending::words_with_ending;
use crate::world::{Budget, Expect, Instance, Settings, Skip};

use super::agreement::Agreement;
use super::bound::{BoundSummary, cut_off_too_early};
use super::caveats::only_deadlocks;
use super::check_report::{Report, agreement_of_check};
use super::checked_properties::checked_properties;
use super::suspicion::SuspectedLivelock;
use super::vacuity::{
    all_disabled, always_skipped, beyond_horizon, clocks_in_vain, clocks_in_vain_in_runs, disabled,
    goal_at_the_start, idle_partitions, missing_faults, missing_stopwatches, one_schedule,
    only_conditional, reachable_without_calls, uncovered,
};
use super::{Unsupported, library};

/// One search of an instance.
type Checker<'a> = &'a dyn Fn(&Arc<Instance>, CheckOptions) -> SearchResult;

impl AnyScenario {
    /// Model-checks the scenario with these settings: explores every interleaving.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    pub fn model_check(
        &self,
        settings: &Settings,
        options: CheckOptions,
    ) -> Result<Report, Unsupported> {
        self.model_check_from(settings, &self.guide, options)
    }

    /// Model-checks only the runs that begin with `steps`, which are written as in a trace file.
    ///
    /// # Errors
    /// If the scenario can only be simulated, or a step is not possible.
    pub(crate) fn model_check_from(
        &self,
        settings: &Settings,
        steps: &[String],
        options: CheckOptions,
    ) -> Result<Report, Unsupported> {
        if self.engine == Engine::Symbolic && options.search == Search::Compact {
            let check = |it: &Arc<Instance>, options| model_check_by(Engine::Symbolic, it, options);
            return self.checked_by((&check, None), (settings, steps), self.own(options));
        }
        #[cfg(feature = "stateright")]
        let check = crate::stateright::model_check;
        #[cfg(not(feature = "stateright"))]
        let check = match options.search {
            Search::Compact => crate::check::model_check,
            _ => return Err(Unsupported::NoStateright),
        };
        self.checked_by((&check, None), (settings, steps), self.own(options))
    }

    /// Model-checks a state space that exceeds the memory of one process, with the processes,
    /// checkpoints or disk that `scale` provides. Runs begin with `steps`, or without them as the
    /// scenario directs.
    ///
    /// # Errors
    /// If the scenario can only be simulated, or a step is not possible.
    pub(crate) fn model_check_with(
        &self,
        (settings, steps): (&Settings, Option<&[String]>),
        options: CheckOptions,
        scale: &Scale,
    ) -> Result<Report, Unsupported> {
        let check = |instance: &Arc<Instance>, options| model_check_with(instance, options, scale);
        self.model_check_by(
            (&check, Some(scale)),
            (settings, steps.unwrap_or(&self.guide)),
            options,
        )
    }

    /// Model-checks the runs that begin with some steps, by an engine that may use a `Scale`.
    pub(super) fn model_check_by(
        &self,
        (check, scale): (Checker<'_>, Option<&Scale>),
        start: (&Settings, &[String]),
        options: CheckOptions,
    ) -> Result<Report, Unsupported> {
        let mut report = self.checked_by((check, scale), start, self.own(options))?;
        report.notes.extend(scale.into_iter().flat_map(Scale::stale));
        Ok(report)
    }

    /// The options with the scenario's own default reduction.
    fn own(&self, options: CheckOptions) -> CheckOptions {
        let is_full = self.in_full && options.reduce == Reduce::default();
        CheckOptions { reduce: if is_full { Reduce::None } else { options.reduce }, ..options }
    }

    /// `scale` has the engine's checkpoints, disk or processes.
    fn checked_by(
        &self,
        (check, scale): (Checker<'_>, Option<&Scale>),
        (settings, steps): (&Settings, &[String]),
        options: CheckOptions,
    ) -> Result<Report, Unsupported> {
        let one_search = |scenario: &AnyScenario, steps: &[String], limit| {
            let states_max = [options.states_max, limit].into_iter().flatten().min();
            let options = CheckOptions { states_max, ..options };
            let search = |scenario: &AnyScenario, options| {
                scenario.searched_by(check, (settings, steps), options)
            };
            let Some(classes) = (self.new_state_classes)() else {
                return search(scenario, options);
            };
            let (is_scaled, is_guided) = (scale.is_some(), !steps.is_empty());
            let kind = library::SearchKind { is_scaled, is_guided };
            library::check(scenario, (settings, kind), &*classes, &search, options)
        };
        // Processes make the same searches in the same order, so no clock may choose these.
        let is_alone = scale.is_none_or(|scale| scale.place().1 == 1);
        let time = crate::process::time_left().map(|it| if is_alone { it } else { Duration::MAX });
        let mut report = self.with_conditional((settings, steps), time, &one_search)?;
        if report.symbolic.is_some() && report.verdict.violation().is_some() {
            // Shrinking would leave out the given steps, too.
            if steps.is_empty() {
                report = self.shrunk(report);
            }
            let note = "the symbolic search found this violation; a shorter run may exist";
            report.notes.push(note.to_owned());
        }
        if !scale.is_none_or(Scale::keeps_whole_states) {
            report.note_refused_subsumption(Some(subsumption::NEEDS_WHOLE_STATES));
        }
        Ok(report)
    }

    /// One search of a new instance, for the runs that begin with `steps`.
    pub(super) fn searched_by(
        &self,
        check: Checker<'_>,
        (settings, steps): (&Settings, &[String]),
        options: CheckOptions,
    ) -> Result<Report, Unsupported> {
        let instance = self.searchable(self.instantiate(settings))?;
        instance.validate()?;
        if steps.is_empty() {
            let mut report = self.check_report(&instance, &options, check(&instance, options));
            report.note_refused_subsumption(subsumption::obstacle(&instance, &options));
            return Ok(report);
        }
        let (start, path) = seedbed_traces::followed(&instance, &with_start(steps))?;
        let (worlds, actions): (Vec<_>, Vec<_>) = path.into_iter().unzip();
        let run: Vec<_> = std::iter::once(start).chain(actions.into_iter().flatten()).collect();
        let found = check_after(&instance, &run, &worlds, |guided| check(guided, options));
        let mut report = self.check_report(&instance, &options, found);
        report.note_refused_subsumption(subsumption::obstacle(&instance, &options));
        let given = counted(run.len() - 1, "given step");
        report.notes.push(format!("the verdict covers only the runs that begin with the {given}"));
        if report.verdict == CheckOutcome::Holds
            && report.agreement == Agreement::Otherwise
            && steps != self.guide
        {
            report.agreement = Agreement::Elsewhere;
        }
        Ok(report)
    }

    /// The report of a search.
    fn check_report(
        &self,
        instance: &Arc<Instance>,
        options: &CheckOptions,
        found: SearchResult,
    ) -> Report {
        let mut found = with_whole_cycle(instance, found);
        let is_own = instance.settings() == self.instantiate(&self.small_settings()).settings();
        let missing: Vec<_> =
            instance.covers.iter().copied().filter(|mark| !found.marks.contains(mark)).collect();
        let holds = matches!(found.verdict, CheckOutcome::Holds | CheckOutcome::Vacuous { .. });
        let reason = holds.then(|| why_vacuous(instance, &found, &missing)).flatten();
        let verdict = match (found.verdict.clone(), reason) {
            (CheckOutcome::Holds, Some(reason)) => CheckOutcome::Vacuous { reason },
            (verdict, _) => verdict,
        };
        // An incomplete search proves nothing if its pass would be vacuous.
        let is_partial = found.symbolic.is_some() && found.exhausted && verdict.stop().is_some();
        if is_partial && why_vacuous(instance, &found, &missing).is_some() {
            found.symbolic.iter_mut().for_each(|summary| summary.proved.clear());
        }
        let bound = BoundSummary::of(instance, &found);
        let notes = notes(self, instance, &found, &verdict);
        let skips_final_calls = verdict == CheckOutcome::Holds
            && found.evidence.final_calls == Some(Skip::MissingFinalResult);
        let may_livelock = verdict == CheckOutcome::Holds && may_livelock(instance, &found);
        let skipping_run = skips_final_calls.then(|| steps_of(instance, &found.evidence));

        // A lasso has its ending.
        let unfinished = verdict.violation().filter(|_| found.cycle.is_none());
        let (trace, cycle) = words_with_ending(instance, &found.trace, unfinished);
        Report {
            scenario: self.name.to_owned(),
            engine: options.search,
            properties: checked_properties(instance),
            only_property: self.property,
            agreement: match agreement_of_check(instance.expect, &verdict) {
                Agreement::Otherwise if verdict == CheckOutcome::Holds && !is_own => {
                    Agreement::Elsewhere
                }
                agreement => agreement,
            },
            verdict,
            exhausted: found.exhausted,
            states: found.states,
            transitions: found.transitions,
            reduction: found.reduction,
            depth: found.depth,
            histories: found.histories,
            has_standing: found.has_standing,
            liveness: found.liveness,
            drops_resends: found.drops_resends,
            marks: found.marks,
            evidence: if holds { found.evidence.properties } else { Vec::new() },
            skipping_run,
            may_livelock,
            missing_marks: if holds { missing } else { Vec::new() },
            settings: instance.settings().clone(),
            seconds: found.seconds,
            peak_bytes: peak_bytes(),
            trace,
            cycle: found.cycle.or(cycle),
            in_time: None,
            novelty: None,
            walk_seed: None,
            symbolic: found.symbolic,
            suspected_livelock: found.missed_goal.as_deref().and_then(SuspectedLivelock::of),
            bound,
            notes,
        }
    }

    /// Names the faults of the large world for which a checked world has no budget.
    fn faults_of_seeds_only(&self, checked: &Instance) -> Option<String> {
        let (small, large) = (checked.settings().faults, self.large_settings().faults);
        let is_missing = |it: &Budget| *it != Budget::Joins && small.get(*it) == 0;
        let budgets = Budget::ALL.into_iter().filter(|it| is_missing(it) && large.get(*it) > 0);
        let mut missing = Vec::from_iter(budgets.map(Budget::words));
        let layers = checked.layers();
        if !layers.faults.is_empty() {
            let large = self.with_large_budgets().instantiate(&self.large_settings());
            let is_missing = |it: &NamedFault| !layers.possible_faults().any(|other| other == *it);
            missing.extend(large.layers().possible_faults().filter(is_missing).map(|it| it.name));
        }
        (!missing.is_empty()).then(|| format!("only `simulate` injects {}", missing.join(", ")))
    }

    /// Cross-checks a report against stateright's search with the same settings, and describes
    /// the difference if there is one. stateright is an independent oracle: it does not use the
    /// transition cache, and has its own state store.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    #[cfg(feature = "stateright")]
    pub(crate) fn cross_check(
        &self,
        settings: &Settings,
        report: &Report,
        options: CheckOptions,
    ) -> Result<Option<String>, Unsupported> {
        let options = CheckOptions { search: Search::StaterightBfs, ..options };
        let found =
            self.checked_by((&crate::stateright::search, None), (settings, &self.guide), options)?;
        Ok(report.difference(&found))
    }
}

/// A result whose lasso, if it has one, also has the deliveries that its nodes ignore.
fn with_whole_cycle(instance: &Arc<Instance>, found: SearchResult) -> SearchResult {
    let Some((violation, stem)) = found.verdict.violation().zip(found.cycle) else { return found };
    let Some(trace) = with_ignored_deliveries(instance, &found.trace, stem, violation) else {
        return found;
    };
    let violation = violation.clone().with_cycle(stem, trace.len() - 1 - stem);
    SearchResult { verdict: CheckOutcome::Violated(violation), trace, ..found }
}

/// Why a search without a violation is vacuous, if it is. `missing` has the marks that no run has.
fn why_vacuous(instance: &Arc<Instance>, found: &SearchResult, missing: &[&str]) -> Option<String> {
    let idle = found.depth == 1 && found.exhausted;
    instance
        .vacuous()
        .or_else(|| missing_stopwatches(instance))
        .or_else(|| cut_off_too_early(instance, found))
        .or_else(|| missing.first().map(|mark| uncovered(mark)))
        .or_else(|| idle.then(|| "no node and no client does anything".to_owned()))
        .or_else(|| always_skipped(&found.evidence))
        .or_else(|| all_disabled(instance))
        .or_else(|| only_conditional(instance))
        .or_else(|| goal_at_the_start(instance))
        .or_else(|| reachable_without_calls(instance))
        .filter(|_| instance.expect == Expect::Holds)
        .or_else(|| found.exhausted.then(|| clocks_in_vain(instance)).flatten())
}

/// Whether quiescence matters, and a search has not ruled out a livelock. One may lie beyond the
/// bound.
fn may_livelock(instance: &Instance, found: &SearchResult) -> bool {
    instance.needs_quiescence() && (!found.always_quiescent || found.evidence.cut_off.states > 0)
}

/// The notes of a report with this verdict.
fn notes(
    scenario: &AnyScenario,
    instance: &Instance,
    found: &SearchResult,
    verdict: &CheckOutcome,
) -> Vec<String> {
    let mut notes = Vec::from_iter(BoundSummary::of(instance, found).map(|it| it.to_string()));
    match verdict {
        CheckOutcome::Violated(_) => return Vec::from_iter(clocks_in_vain_in_runs(instance)),
        CheckOutcome::Holds => notes.extend(limits_of_pass(scenario, instance, found)),
        _ => {}
    }
    notes
}

/// The notes on what a pass does not cover.
fn limits_of_pass(
    scenario: &AnyScenario,
    instance: &Instance,
    found: &SearchResult,
) -> Vec<String> {
    let final_calls = found.evidence.final_calls.map(|skip| format!("in some runs {skip}"));
    [
        only_deadlocks(instance, &found.evidence),
        final_calls,
        beyond_horizon(instance),
        idle_partitions(instance),
    ]
    .into_iter()
    .flatten()
    .chain(missing_faults(instance, &found.marks))
    .chain(disabled(instance))
    .chain(scenario.caveats(instance))
    .chain(may_livelock(instance, found).then(one_schedule))
    .chain(scenario.faults_of_seeds_only(instance))
    .collect()
}

/// The steps of a run to a final call without a result. There are none if the path of an
/// abstraction is no run of the world.
fn steps_of(instance: &Arc<Instance>, evidence: &SearchEvidence) -> Vec<String> {
    let steps = instance.stored_steps(&evidence.skipping_run);
    if !steps.is_empty() && seedbed_traces::followed(instance, &steps).is_ok() {
        steps
    } else {
        Vec::new()
    }
}
