//! The report of a test: its seeds are run, and a failure is shrunk, explained and saved.

use std::path::Path;

use seedbed_support::interrupt::interrupted;
use seedbed_support::output::FAILURES;
use seedbed_support::progress::Progress;
use serde_json::{Value, json};

use super::campaign::{self, Campaign};
use super::front_end::FrontEnd;
use super::show::{Files, Selection, Show, Text, explanation};
use super::shrink::{Budget, Shrinking, shrink};
use super::summary::{Digests, Summary};
use super::verdict::Verdict;

/// The result of a test. After `of_seeds`, a caller may `shrink`, `add_stacks` and `save`.
pub struct Report<'a, T: Show> {
    test: &'a T,
    programs: &'a T::Programs,
    pub campaign: Campaign<T>,
    /// The warnings and the advice that the report prints below its first line.
    pub notes: Vec<String>,
    /// What shrinking has achieved, once the failure has been shrunk.
    pub shrinking: Option<Shrinking>,
    /// The plan that the failure had before it was shrunk.
    pub original: Option<T::Plan>,
    /// Where the shown trace was saved, once it has been.
    pub files: Option<Files>,
}

/// The warnings and the notes on a range of seeds, which need no trace.
pub fn notes_on<T: Show>(summary: &Summary<T>) -> Vec<String> {
    let mut notes = T::warnings(summary);
    if let Some(difference) = &summary.totals.difference {
        let advice = match summary.settings.front_end {
            FrontEnd::CommandLine => ". `--repeat 1` skips this comparison",
            FrontEnd::Builder => "",
        };
        notes.push(format!(
            "seed {} is nondeterministic. The usual causes are {}{advice}",
            summary.totals.seeds.end.saturating_sub(1),
            T::CAUSES_OF_DIFFERENCE
        ));
        if seedbed_supervisor::local::has_random_addresses() {
            let note = "this container keeps address randomisation on, which the supervisor may \
                        not undo for all mappings: try `--security-opt seccomp=unconfined`";
            notes.push(note.to_owned());
        }
        notes.extend_from_slice(difference);
    }
    notes.extend(summary.totals.note_on_outside_writes());
    notes.extend(summary.totals.points.notes());
    notes.extend(summary.totals.note_on_stale_disks().filter(|_| summary.settings.loses_writes()));
    notes.extend(T::notes(summary));
    notes
}

impl<'a, T: Show> Report<'a, T> {
    /// Runs the seeds of a test, up to the first that fails.
    pub fn of_seeds(
        test: &'a T,
        programs: &'a T::Programs,
        options: &campaign::Options,
        progress: &Progress,
    ) -> Result<Report<'a, T>, String> {
        let campaign = Campaign::run(test, programs, options, progress)?;
        let mut notes = notes_on(&campaign.summary);
        if let Some(runs @ 2..) = options.repeat
            && campaign.summary.totals.difference.is_none()
            && campaign.shown.as_ref().is_some_and(|trace| trace.is_repeatable(test))
        {
            notes.push(format!("each seed has given the same run {runs} times"));
        }
        Ok(Report { test, programs, campaign, notes, shrinking: None, original: None, files: None })
    }

    /// The verdict on all seeds together.
    pub fn verdict(&self) -> Verdict {
        self.campaign.summary.verdict()
    }

    /// Shrinks the failure, if there is a deterministic one and the budget has any steps.
    pub fn shrink(&mut self, budget: Budget<'_>) {
        let Some(trace) = &mut self.campaign.shown else { return };
        let is_repeated = self.campaign.summary.totals.difference.is_none();
        if trace.property().is_none() || !is_repeated || budget.steps == 0 {
            return;
        }
        let original = trace.plan.clone();
        match shrink(self.test, self.programs, trace, budget) {
            Ok(shrinking) => {
                self.shrinking = Some(shrinking);
                self.original = Some(original);
                // The times and lines in the reason must be those of the saved files.
                self.campaign.summary.totals.ending = Some(trace.verdict.clone());
                self.notes.extend(self.test.advice(trace));
            }
            Err(why) => self.notes.push(format!("the run is not shrunk, because {why}")),
        }
    }

    /// Adds stacks to the failure, if there is one. Shrinking would drop them.
    pub fn add_stacks(&mut self) {
        self.campaign.shown.iter_mut().for_each(|it| it.add_stacks(self.test, self.programs));
    }

    /// Saves the shown trace at `path` and its page at `page`. Without either, only a test that has
    /// not passed saves its trace, in the folder for failures, unless the run was too large.
    pub fn save(&mut self, path: Option<&Path>, page: Option<&Path>) -> Result<(), String> {
        let Campaign { summary, shown: Some(trace), shown_seed, .. } = &self.campaign else {
            return Ok(());
        };
        let has_no_verdict = self.verdict() != Verdict::Holds && !interrupted();
        let has_failed = trace.property().is_some() || has_no_verdict && !trace.is_too_large;
        if has_failed || path.is_some() || page.is_some() {
            let name = format!("{}-seed-{shown_seed}.json", T::name(summary));
            let default = Path::new(FAILURES).join(name);
            let path = path.unwrap_or(&default);
            self.files = Some(Files::save(self.test, self.programs, trace, path, page)?);
        }
        Ok(())
    }

    /// The text of the report below its first line. With `full`, the text lists the whole shown
    /// run, even after a pass.
    pub fn text(&self, full: bool) -> Text {
        let mut text = Text { details: self.notes.clone(), listing: Vec::new() };
        let Some(trace) = &self.campaign.shown else { return text };
        let mut is_listed = true;
        if trace.property().is_some() {
            text.details.extend(self.shrinking.iter().map(Shrinking::to_string));
            text.details.extend(explanation(self.test, trace));
        } else {
            text.details.extend(T::statistics(&self.campaign.summary));
            let introduction = T::introduction(&self.campaign, trace);
            is_listed = full || introduction.is_some() && !interrupted();
            text.details.extend(introduction.into_iter().flatten());
        }
        if is_listed {
            text.listing = self.test.listing(trace, &Selection::all(full));
        }
        text
    }

    /// The digests of the programs that have made the shown run.
    pub fn digests(&self) -> Digests {
        let shown = self.campaign.shown.as_ref();
        shown.map(|trace| self.test.digests(self.programs, trace)).unwrap_or_default()
    }

    /// The whole report as one JSON object.
    pub fn json(&self) -> Value {
        let mut report = self.campaign.summary.json(&self.digests());
        report["notes"] = json!(self.notes);
        report["shrinking"] = json!(self.shrinking);
        report["files"] = json!(self.files.as_ref().map(Files::json));
        report
    }
}
