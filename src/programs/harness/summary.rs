//! The result of a range of seeds, without any trace: its verdict, its first line, and its JSON.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use seedbed_support::plural::counted;
use seedbed_support::small::by_insertion;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::settings::Settings;
use super::test::{Test, Trace};
use super::time;
use super::totals::{Skipped, Statistics, Totals};
use super::verdict::{Skip, Verdict};

/// The SHA-256 of each file of a test's programs, by the path under which the test knows the file.
pub type Digests = BTreeMap<PathBuf, String>;

/// The SHA-256 of a file, if it can be read.
///
/// A trace, a report and a shard each ask for it, and a program may have several paths. Hashing a
/// large executable takes longer than a short run, so each version of a file is read only once.
#[cfg(feature = "cli")]
pub fn digest_of_file(path: &Path) -> Option<String> {
    use std::sync::{Mutex, PoisonError};
    use std::time::SystemTime;

    use sha2::{Digest, Sha256};

    /// A file's canonical path, size and time of modification.
    type Version = (PathBuf, u64, SystemTime);
    static KNOWN: Mutex<BTreeMap<Version, String>> = Mutex::new(BTreeMap::new());

    let mut file = std::fs::File::open(path).ok()?;
    let metadata = file.metadata().ok()?;
    let canonical = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let version = (canonical, metadata.len(), metadata.modified().ok()?);
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(digest) = known.get(&version) {
        return Some(digest.clone());
    }
    let mut digest = Sha256::new();
    std::io::copy(&mut file, &mut digest).ok()?;
    let digest = format!("{:x}", digest.finalize());
    known.insert(version, digest.clone());
    Some(digest)
}

/// No digest, since only the commands compare the files of two runs.
#[cfg(not(feature = "cli"))]
pub fn digest_of_file(_: &Path) -> Option<String> {
    None
}

/// How a kind of test counts its runs and reports the counts. The functions that take a summary
/// need no test, because `merge` has only the files of shards.
pub trait Summarize: Test {
    /// What a summary records of the system under test.
    type Subject: Serialize + DeserializeOwned;
    type Statistics: Statistics;

    /// Why a test is incomplete if two runs of one seed differ.
    const NONDETERMINISTIC: &str;

    fn subject(&self, programs: &Self::Programs) -> Self::Subject;

    /// The totals of one seed, whose run is `trace`.
    fn totals(&self, programs: &Self::Programs, trace: &Trace<Self>) -> Totals<Self::Statistics>;

    /// The digests of the executables and other files from which a trace was recorded.
    fn digests(&self, programs: &Self::Programs, trace: &Trace<Self>) -> Digests;

    /// The name with which the first line of a report, and the name of a trace's file, begin.
    fn name(summary: &Summary<Self>) -> String;

    /// The main settings, as the first line of a report lists them.
    fn settings_line(summary: &Summary<Self>) -> String;

    /// The verdict *vacuous* or *incomplete* if the runs together have not tested enough, although
    /// some of them hold.
    fn missing_evidence(summary: &Summary<Self>) -> Option<Verdict>;

    /// A caveat for the first line of a pass, as a clause, if this kind of test has one of its own.
    fn reservation(_: &Summary<Self>) -> Option<String> {
        None
    }

    /// The notes on how the test was started, which precede all other notes.
    fn warnings(_: &Summary<Self>) -> Vec<String> {
        Vec::new()
    }

    /// The notes on what the runs leave untested.
    fn notes(summary: &Summary<Self>) -> Vec<String>;

    /// The statistics as lines of text, for a report without a violation.
    fn statistics(summary: &Summary<Self>) -> Vec<String>;

    /// Adds this kind's own fields to a report in JSON. `statistics` must become an object.
    fn add_json(summary: &Summary<Self>, report: &mut Value);
}

/// What was tested, and the totals of its seeds.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Summary<T: Summarize> {
    #[serde(flatten)]
    pub subject: T::Subject,
    pub settings: Settings,
    #[serde(rename = "tally")]
    pub totals: Totals<T::Statistics>,
}

impl<T: Summarize> Summary<T> {
    /// The verdict on all seeds together.
    pub fn verdict(&self) -> Verdict {
        let first_skip = self.totals.skips.iter().min_by_key(|(_, skipped)| skipped.seed);
        match (&self.totals.ending, self.totals.evaluated, first_skip) {
            (Some(ending), ..) => ending.clone(),
            (None, 0, Some((kind, first))) => Verdict::vacuous(*kind, &first.reason),
            (None, 0, None) => Verdict::incomplete("no seed has run"),
            (None, ..) => T::missing_evidence(self).unwrap_or(Verdict::Holds),
        }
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
        let (mut report, totals) = (self.verdict().json(), &self.totals);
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

#[cfg(all(test, feature = "cli"))]
mod tests {
    use std::time::SystemTime;

    use super::digest_of_file;

    #[test]
    fn a_changed_file_gets_a_new_digest() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "old").unwrap();
        file.as_file().set_modified(SystemTime::UNIX_EPOCH).unwrap();
        let old = digest_of_file(file.path()).unwrap();
        assert_eq!(digest_of_file(file.path()), Some(old));
        std::fs::write(&file, "abc").unwrap();
        assert!(digest_of_file(file.path()).unwrap().starts_with("ba7816bf8f01cfea"));
    }
}
