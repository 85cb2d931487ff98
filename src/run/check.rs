//! Model-checks a scenario.

use std::sync::Arc;

use seedbed_support::plural::counted;

use crate::check::guided::check_after;
use crate::check::reduce::Reduce;
use crate::check::scale::Scale;
use crate::check::{CheckOptions, Checked, Search, Verdict, check_with};
use crate::process::peak_bytes;
use crate::scenario::AnyScenario;
use crate::trace;
use crate::trace::ending::words_with_ending;
use crate::trace::saved::with_start;
use crate::world::old_schedule::is_timing;
use crate::world::{Expect, Instance, Params};

use super::agreement::Agreement;
use super::check_report::{CheckReport, check_agrees, schedule_note};
use super::vacuity::{
    beyond_horizon, clocks_in_vain, clocks_in_vain_in_runs, idle_partitions, missing_faults,
    uncovered,
};
use super::{Unsupported, library};

/// One search of an instance.
type Engine<'a> = &'a dyn Fn(&Arc<Instance>, CheckOptions) -> Checked;

impl AnyScenario {
    /// Model-checks the scenario with these parameters: explores every interleaving.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    pub fn check(
        &self,
        params: &Params,
        options: CheckOptions,
    ) -> Result<CheckReport, Unsupported> {
        self.check_from(params, &self.guide, options)
    }

    /// Model-checks only the runs that begin with `steps`, which are written as in a trace file.
    ///
    /// # Errors
    /// If the scenario can only be simulated, or a step is not possible.
    pub fn check_from(
        &self,
        params: &Params,
        steps: &[String],
        options: CheckOptions,
    ) -> Result<CheckReport, Unsupported> {
        #[cfg(feature = "stateright")]
        let check = crate::stateright::check;
        #[cfg(not(feature = "stateright"))]
        let check = match options.search {
            Search::Compact => crate::check::check,
            _ => return Err(Unsupported::NoStateright),
        };
        self.checked_by((&check, false), (params, steps), self.own(options))
    }

    /// Model-checks a state space that exceeds the memory of one process, with the processes,
    /// checkpoints or disk that `scale` provides. Runs begin with `steps`, or without them as the
    /// scenario directs.
    ///
    /// # Errors
    /// If the scenario can only be simulated, or a step is not possible.
    pub fn check_with(
        &self,
        (params, steps): (&Params, Option<&[String]>),
        options: CheckOptions,
        scale: &Scale,
    ) -> Result<CheckReport, Unsupported> {
        let check = |instance: &Arc<Instance>, options| check_with(instance, options, scale);
        let steps = steps.unwrap_or(&self.guide);
        let mut report = self.checked_by((&check, true), (params, steps), self.own(options))?;
        report.notes.extend(scale.stale());
        Ok(report)
    }

    /// The options with the scenario's own default reduction.
    fn own(&self, options: CheckOptions) -> CheckOptions {
        let is_full = self.in_full && options.reduce == Reduce::default();
        CheckOptions { reduce: if is_full { Reduce::None } else { options.reduce }, ..options }
    }

    /// `is_scaled` says whether the engine has checkpoints, a disk or several processes.
    fn checked_by(
        &self,
        (check, is_scaled): (Engine<'_>, bool),
        (params, steps): (&Params, &[String]),
        options: CheckOptions,
    ) -> Result<CheckReport, Unsupported> {
        let search =
            |scenario: &AnyScenario, options| scenario.searched_by(check, (params, steps), options);
        match (self.new_state_classes)() {
            Some(classes) => library::check(self, (params, is_scaled), classes, &search, options),
            None => search(self, options),
        }
    }

    fn searched_by(
        &self,
        check: Engine<'_>,
        (params, steps): (&Params, &[String]),
        options: CheckOptions,
    ) -> Result<CheckReport, Unsupported> {
        let instance = self.searchable(self.instance(params))?;
        instance.fits()?;
        if steps.is_empty() {
            return Ok(self.check_report(&instance, &options, check(&instance, options)));
        }
        let (start, path) = trace::followed(&instance, &with_start(steps))?;
        let (worlds, actions): (Vec<_>, Vec<_>) = path.into_iter().unzip();
        let run: Vec<_> = std::iter::once(start).chain(actions.into_iter().flatten()).collect();
        let found = check_after(&instance, &run, &worlds, |guided| check(guided, options));
        let mut report = self.check_report(&instance, &options, found);
        let given = counted(run.len() - 1, "given step");
        report.notes.push(format!("the verdict covers only the runs that begin with the {given}"));
        if report.verdict == Verdict::Holds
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
        found: Checked,
    ) -> CheckReport {
        let is_own = instance.params == self.instance(&self.small).params;
        let missing: Vec<_> =
            instance.covers.iter().copied().filter(|mark| !found.marks.contains(mark)).collect();
        let holds = matches!(found.verdict, Verdict::Holds | Verdict::Vacuous { .. });
        let idle = found.depth == 1 && found.exhausted;
        let reason = instance
            .vacuous()
            .or_else(|| missing.first().map(|mark| uncovered(mark)))
            .or_else(|| idle.then(|| "no node and no client does anything".to_owned()))
            .filter(|_| instance.expect == Expect::Holds)
            .or_else(|| found.exhausted.then(|| clocks_in_vain(instance)).flatten());
        let verdict = match (found.verdict, reason) {
            (Verdict::Holds, Some(reason)) => Verdict::Vacuous { reason },
            (verdict, _) => verdict,
        };
        let mut notes = match verdict {
            Verdict::Violated(_) => Vec::from_iter(clocks_in_vain_in_runs(instance)),
            Verdict::Holds => [beyond_horizon(instance), idle_partitions(instance)]
                .into_iter()
                .flatten()
                .chain(missing_faults(instance, &found.marks))
                .collect(),
            Verdict::Incomplete { .. } | Verdict::Vacuous { .. } => Vec::new(),
        };
        notes.extend(schedule_note(instance.schedule().stated().filter(|it| !is_timing(it))));
        let (trace, cycle) = words_with_ending(instance, &found.trace, verdict.violation());
        CheckReport {
            scenario: self.name.to_owned(),
            engine: match options.search {
                Search::Compact => "compact",
                Search::StaterightBfs => "stateright-bfs",
                Search::StaterightDfs => "stateright-dfs",
            },
            agreement: match check_agrees(instance.expect, &verdict) {
                Agreement::Otherwise if verdict == Verdict::Holds && !is_own => {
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
            missing_marks: if holds { missing } else { Vec::new() },
            params: instance.params.clone(),
            seconds: found.seconds,
            peak_bytes: peak_bytes(),
            trace,
            cycle: found.cycle.or(cycle),
            in_time: None,
            notes,
        }
    }

    /// Cross-checks a report against stateright's search with the same parameters, and describes
    /// the difference if there is one. stateright is an independent oracle: it does not use the
    /// transition cache, and has its own state store.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    #[cfg(feature = "stateright")]
    pub fn second_opinion(
        &self,
        params: &Params,
        report: &CheckReport,
        options: CheckOptions,
    ) -> Result<Option<String>, Unsupported> {
        let options = CheckOptions { search: Search::StaterightBfs, ..options };
        let found =
            self.checked_by((&crate::stateright::search, false), (params, &self.guide), options)?;
        Ok(report.difference(&found))
    }
}
