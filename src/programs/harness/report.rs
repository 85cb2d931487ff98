//! The words and the JSON of a report on a range of seeds, and on the outcome of a test.

use std::collections::BTreeMap;

use seedbed_support::interrupt::interrupted;
use seedbed_support::plural::counted;
use seedbed_support::small::by_insertion;
use serde_json::{Value, json};

use super::digests::Digests;
use super::driver::{Note, Outcome, Source};
use super::replays::Replays;
use super::show::{Files, Selection, Show, Text, explanation};
use super::test::Summary;
use super::time;
use super::totals::Skipped;
use super::verdict::{Skip, Verdict};

impl<T: Show> Summary<T> {
    /// The warnings and the notes on the seeds, which need no trace.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = T::warnings(self);
        if let Some(difference) = &self.totals.difference {
            notes.push(format!(
                "seed {} is nondeterministic. The usual causes are {}{}",
                self.totals.seeds.end.saturating_sub(1),
                T::CAUSES_OF_DIFFERENCE,
                self.front_end.spell(". `--repeat 1` skips this comparison", "")
            ));
            if seedbed_supervisor::local::has_random_addresses() {
                let note = "this container keeps address randomisation on, which the supervisor \
                            may not undo for all mappings: try `--security-opt seccomp=unconfined`";
                notes.push(note.to_owned());
            }
            notes.extend_from_slice(difference);
        }
        notes.extend(self.totals.note_on_outside_writes());
        notes.extend(self.totals.points.notes());
        if self.settings.loses_writes() {
            notes.extend(self.totals.note_on_stale_disks());
        }
        notes.extend(T::notes(self));
        notes
    }

    /// The first line of a report.
    pub fn heading(&self) -> String {
        let seeds = &self.totals.seeds;
        let all =
            self.totals.listed_seeds.as_ref().map_or(format!("{seeds:?}"), |it| format!("{it:?}"));
        let runs = format!("{} of the seeds {all}", counted(self.totals.runs(), "run"));
        let verdict = match self.verdict() {
            Verdict::Holds => format!("no violation in {runs}{}", self.reservations()),
            Verdict::Violated(violation) => {
                format!("seed {} violates \"{}\"", seeds.end.saturating_sub(1), violation.property)
            }
            // The judge's own reason says whether the check is vacuous or lacks data.
            Verdict::Vacuous { reason, kind: Skip::NotApplicable } => {
                format!("no verdict after {runs}: {reason}")
            }
            Verdict::Vacuous { reason, .. } => format!("vacuous after {runs}: {reason}"),
            Verdict::Incomplete { reason } => format!("incomplete after {runs}: {reason}"),
        };
        format!("{}: {verdict} ({})", T::name(self), T::settings_line(self))
    }

    /// The first lines of a report on these seeds, and on the `regressions` of their test.
    pub fn headings(&self, regressions: &Replays) -> Vec<String> {
        regressions.around(&T::name(self), &self.verdict(), self.heading())
    }

    /// The caveats that the first line of a pass adds, such as `, but the check is skipped in 2`.
    /// The text is empty if there are none.
    fn reservations(&self) -> String {
        let mut all = Vec::new();
        if let skipped @ 1.. = self.totals.skipped() {
            all.push(format!("the check is skipped in {skipped}"));
        }
        if !self.totals.uncovered.is_empty() {
            all.push("power loss does not cover all writes".to_owned());
        }
        all.extend(T::reservation(self));
        if all.is_empty() { String::new() } else { format!(", but {}", all.join(", and ")) }
    }

    /// The fields of a report in JSON that need no trace.
    pub fn json(&self, digests: &Digests) -> Value {
        let mut report = self.verdict().json();
        let totals = &self.totals;
        report["settings"] = json!(self.settings);
        report["seeds"] = json!(format!("{:?}", totals.seeds));
        report["runs"] = json!(totals.runs());
        report["evaluated"] = json!(totals.evaluated);
        report["skipped"] = json!(totals.skipped());
        let skips = totals.skips.iter().map(|(kind, Skipped { runs, seed, reason })| {
            json!({ "kind": kind, "reason": reason, "runs": runs, "seed": seed })
        });
        report["skips"] = skips.collect();
        report["uncovered"] = json!(totals.uncovered);
        report["outside_writes"] = json!(totals.outside_writes);
        // A path need not be Unicode, but a key of JSON must be.
        let digests = digests.iter().map(|(path, digest)| (path.to_string_lossy(), digest));
        report["program_digests"] = json!(by_insertion::<BTreeMap<_, _>, _>(digests));
        report["run_digest"] = json!(format!("{:016x}", totals.digest));
        T::add_json(self, &mut report);
        let statistics = &mut report["statistics"];
        statistics["calls"] = json!(totals.calls);
        statistics["tested_faults"] = json!(totals.faults);
        if !totals.points.is_empty() {
            statistics["points"] = json!(totals.points);
        }
        statistics["simulated_seconds"] = json!(time::in_seconds(totals.microseconds));
        report
    }
}

impl<T: Show> Outcome<T> {
    /// The first lines of a report: what decides the verdict, and then what has become of the seeds
    /// and of the regression traces.
    pub fn headings(&self, test: &T) -> Vec<String> {
        match (&self.source, &self.trace) {
            (Source::Given(_), Some(trace)) => vec![test.heading(trace)],
            (Source::Kept(_), Some(trace)) => {
                let heading = self.regressions.heading(&T::name(&self.summary), &trace.verdict);
                heading.into_iter().chain(self.regressions.notes(&trace.verdict)).collect()
            }
            (Source::Seed(_), Some(trace)) if self.is_rerun => self.regressions.around(
                &T::name(&self.summary),
                &trace.verdict,
                test.heading(trace),
            ),
            _ => self.summary.headings(&self.regressions),
        }
    }

    /// The warnings and the advice that follow the headings.
    pub fn all_notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if let Source::Seed(_) = self.source {
            notes = self.summary.notes();
        }
        notes.extend(self.notes.iter().map(Note::text::<T>));
        notes
    }

    /// The text of a report below its headings. With `full`, it lists the whole run, even after a
    /// pass.
    pub fn text(&self, test: &T, full: bool) -> Text {
        let mut text = Text { details: self.all_notes(), listing: Vec::new() };
        let Some(trace) = &self.trace else { return text };
        let mut is_listed = true;
        if trace.property().is_some() {
            text.details.extend(self.shrinking.iter().map(|it| it.line(test.front_end())));
            text.details.extend(explanation(test, trace));
        } else {
            text.details.extend(T::statistics(&self.summary));
            let introduction = T::introduction(&self.summary, trace);
            is_listed = full || introduction.is_some() && !interrupted();
            text.details.extend(introduction.into_iter().flatten());
        }
        if is_listed {
            text.listing = test.listing(trace, &Selection::all(full));
        }
        text
    }

    /// The digests of the programs that have made the run.
    pub fn digests(&self, test: &T, programs: &T::Programs) -> Digests {
        self.trace.as_ref().map(|trace| test.digests(programs, trace)).unwrap_or_default()
    }

    /// The report as one JSON object, without the regression traces.
    pub fn json(&self, test: &T, programs: &T::Programs) -> Value {
        let mut report = self.summary.json(&self.digests(test, programs));
        report["notes"] = json!(self.all_notes());
        report["shrinking"] = json!(self.shrinking);
        report["files"] = json!(self.files.as_ref().map(Files::json));
        report
    }
}
