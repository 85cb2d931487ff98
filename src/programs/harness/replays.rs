//! What has become of each file in a folder of regression traces, as reports and shards have it.

use seedbed_support::plural::counted;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::processor::Processor;
use super::verdict::Verdict;

/// What has become of one file.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Replayed {
    /// It passes under so many `schedules`, with its own. Each warning continues its path.
    Passes { schedules: u32, warnings: Vec<String> },
    /// Its replay has this verdict, which is not *holds*.
    Fails(Verdict),
    /// It is not replayed, for this reason.
    Skipped(String),
    /// Another test replays it.
    OfOtherTest,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Entry {
    pub file: String,
    pub outcome: Replayed,
    /// The processor of the trace, if it was replayed on another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_on: Option<Processor>,
}

impl Entry {
    /// The verdict, if the replay has not passed.
    fn failure(&self) -> Option<&Verdict> {
        if let Replayed::Fails(verdict) = &self.outcome { Some(verdict) } else { None }
    }

    /// What a report says about the file, unless it passes without a warning.
    pub fn notes(&self) -> Vec<String> {
        let file = &self.file;
        match &self.outcome {
            Replayed::Passes { warnings, .. } => {
                warnings.iter().map(|warning| format!("{file} {warning}")).collect()
            }
            Replayed::Fails(verdict) => {
                let origin = self.kept_on.map(|it| format!(" from {it}")).unwrap_or_default();
                vec![format!("in the regression trace {file}{origin}, {}", verdict.clause(""))]
            }
            Replayed::Skipped(reason) => vec![format!("{file} is not replayed: {reason}")],
            Replayed::OfOtherTest => Vec::new(),
        }
    }

    fn json(&self) -> Value {
        let mut entry = match &self.outcome {
            Replayed::Passes { schedules, warnings } => {
                json!({ "verdict": "holds", "schedules": schedules, "warnings": warnings })
            }
            Replayed::Fails(verdict) => verdict.json(),
            Replayed::Skipped(reason) => json!({ "verdict": null, "reason": reason }),
            Replayed::OfOtherTest => json!({ "verdict": null, "reason": "it is another test's" }),
        };
        entry["file"] = json!(self.file);
        if let Some(processor) = self.kept_on {
            entry["kept_on"] = json!(processor);
        }
        entry
    }
}

/// The files of a folder, in the order of their names.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Replays(pub Vec<Entry>);

impl Replays {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The file that decides a test whose seeds have the verdict `of_seeds`, if any does.
    fn decisive(&self, of_seeds: &Verdict) -> Option<&Entry> {
        let violated = self.0.iter().find(|it| it.failure().and_then(Verdict::violation).is_some());
        violated.or(self.0.iter().find(|it| it.failure().is_some() && *of_seeds == Verdict::Holds))
    }

    /// The verdict of a test whose seeds have the verdict `of_seeds`.
    pub fn verdict(&self, of_seeds: &Verdict) -> Verdict {
        self.decisive(of_seeds).and_then(Entry::failure).unwrap_or(of_seeds).clone()
    }

    /// The first line of the report on the test `name`, if a file decides it.
    pub fn heading(&self, name: &str, of_seeds: &Verdict) -> Option<String> {
        self.decisive(of_seeds).map(|entry| format!("{name}: {}", entry.notes().concat()))
    }

    /// The first lines of the report on the test `name`, whose seeds have this `heading`.
    pub fn around(&self, name: &str, of_seeds: &Verdict, heading: String) -> Vec<String> {
        let mut lines = Vec::from_iter(self.heading(name, of_seeds));
        lines.push(heading);
        lines.extend(self.notes(of_seeds));
        lines
    }

    /// The notes on all files but that of the heading.
    pub fn notes(&self, of_seeds: &Verdict) -> Vec<String> {
        let decisive = self.decisive(of_seeds).map(|entry| &entry.file);
        let rest = self.0.iter().filter(|entry| Some(&entry.file) != decisive);
        let mut notes = Vec::from_iter(rest.flat_map(Entry::notes));
        let mut passed = 0_u64;
        let mut runs = 0;
        let mut foreign = 0_u64;
        for Entry { outcome, .. } in &self.0 {
            match outcome {
                Replayed::Passes { schedules, .. } => {
                    passed += 1;
                    runs += u64::from(*schedules);
                }
                Replayed::OfOtherTest => foreign += 1,
                Replayed::Fails(_) | Replayed::Skipped(_) => {}
            }
        }
        let traces = |count| counted(count, "regression trace");
        if passed > 0 {
            notes.push(format!("replayed: {}, without a violation in {runs} runs", traces(passed)));
        }
        if foreign > 0 {
            notes.push(format!("left to other tests: {}", traces(foreign)));
        }
        notes
    }

    /// Replaces the violation of the first file that has one, after its run has been shrunk.
    pub fn replace_violation(&mut self, verdict: &Verdict) {
        let is_violated = |it: &&mut Entry| it.failure().and_then(Verdict::violation).is_some();
        if let Some(entry) = self.0.iter_mut().find(is_violated) {
            entry.outcome = Replayed::Fails(verdict.clone());
        }
    }

    /// Adds the files to the `report` on seeds that have the verdict `of_seeds`, and gives it the
    /// verdict of the whole test.
    pub fn add_json(&self, of_seeds: &Verdict, report: &mut Value) {
        report["regressions"] = self.0.iter().map(Entry::json).collect();
        for (key, value) in self.verdict(of_seeds).json().as_object().into_iter().flatten() {
            report[key] = value.clone();
        }
    }
}
