//! The tests of one test binary.
//!
//! A binary that is asked for its tests runs the user's code: its constructors, or all its tests if
//! its harness ignores arguments. So it is asked under the supervisor.

use std::collections::BTreeSet;
use std::path::PathBuf;

use seedbed_programs::harness::verdict::Stop;

use crate::case::{Case, Harness};
use crate::native::ending::{Ending, RunLimit};
use crate::native::process;
use crate::native::snapshot::Snapshot;
use crate::options::Options;
use crate::paths::named;
use crate::simulation::machine::Machine;
use crate::simulation::plan;
use crate::simulation::run::ENDS;

/// The arguments with which libtest prints one line for each test, and nothing else.
const TERSE_LIST: [&str; 3] = ["--list", "--format", "terse"];
/// The fewest system calls that libtest may make for a list, whatever a test may make.
const CALLS_MIN: u64 = 1_000_000;

pub struct Test {
    pub name: String,
    pub is_ignored: bool,
}

/// The name of the test on a `line` of a list.
fn name_on(line: &str) -> Option<&str> {
    // libtest-mimic writes `bench`.
    [": test", ": benchmark", ": bench"].into_iter().find_map(|kind| line.strip_suffix(kind))
}

/// The list in `output`, around which the binary has printed the two parts of `noise`.
fn without_noise<'a>(output: &'a str, noise: &str) -> Option<&'a str> {
    let splits = (0..=noise.len()).rev().filter_map(|index| noise.split_at_checked(index));
    let mut lists =
        splits.filter_map(|(before, after)| output.strip_prefix(before)?.strip_suffix(after));
    lists.find(|list| {
        list.is_empty() || list.ends_with('\n') && list.lines().all(|it| name_on(it).is_some())
    })
}

/// The tests with the names in either list.
fn tests_of(listed: &[String], ignored: &[String]) -> Vec<Test> {
    let ignored = BTreeSet::from_iter(ignored);
    let all = BTreeSet::from_iter(listed.iter().chain(ignored.iter().copied()));
    all.into_iter()
        .map(|name| Test { name: name.clone(), is_ignored: ignored.contains(name) })
        .collect()
}

/// Asks one binary for its tests.
pub struct Lister<'a> {
    binary: &'a Case,
    options: &'a Options,
    /// The real files that the binary has changed meanwhile.
    written: BTreeSet<PathBuf>,
}

impl<'a> Lister<'a> {
    pub fn new(binary: &'a Case, options: &'a Options) -> Lister<'a> {
        Lister { binary, options, written: BTreeSet::new() }
    }

    /// All tests of the binary; `None` if it does not list them.
    pub fn tests(&mut self) -> Result<Option<Vec<Test>>, String> {
        let tests = match self.binary.harness {
            Harness::Libtest => self.tests_of_libtest(),
            Harness::Custom | Harness::Unknown => self.tests_of_custom_harness(),
        };
        tests.map_err(|reason| format!("{} can't list its tests: {reason}", self.binary.id))
    }

    pub fn note_on_writes(&self) -> Option<String> {
        let id = &self.binary.id;
        (!self.written.is_empty())
            .then(|| format!("{id} has changed {} to list its tests", named(&self.written)))
    }

    fn with_arguments(&self, arguments: &[&str]) -> Case {
        self.binary.with_arguments(arguments.iter().map(|word| word.to_string()).collect())
    }

    fn tests_of_libtest(&mut self) -> Result<Option<Vec<Test>>, String> {
        // No test has an empty name, so this shows what constructors and destructors print.
        let noise = self.output_of_libtest(&[&TERSE_LIST[..], &["--exact", ""]].concat())?;
        let mut names = |options: &[&str]| -> Result<Vec<String>, String> {
            let output = self.output_of_libtest(&[&TERSE_LIST, options].concat())?;
            // The record of a run ends a last line that the program has left unfinished.
            let list = without_noise(&output, &noise)
                .or_else(|| without_noise(&output, noise.strip_suffix('\n')?))
                .unwrap_or(&output);
            Ok(list.lines().filter_map(name_on).map(str::to_owned).collect())
        };
        let listed = names(&[])?;
        if listed.is_empty() {
            // The process may have exited before libtest, or may have another test runner.
            let is_empty = self.output_of_libtest(&["--list"])?.contains("0 tests, 0 benchmarks");
            return Ok(if is_empty { Some(Vec::new()) } else { None });
        }
        Ok(Some(tests_of(&listed, &names(&["--ignored"])?)))
    }

    /// The standard output of libtest. A binary that fails in the simulation is asked natively, if
    /// the user allows that, so that each of its tests gets a verdict.
    fn output_of_libtest(&mut self, arguments: &[&str]) -> Result<String, String> {
        let case = self.with_arguments(arguments);
        let mut limits = self.options.limits;
        limits.max_calls = limits.max_calls.max(CALLS_MIN);
        let mut record =
            Machine::new(&case, limits).run(&plan::baseline(&case, self.options.date()))?;
        self.written.append(&mut record.outside.written);
        let reason = match record.stop {
            None if !record.run.stdout.is_cut => return Ok(record.run.stdout.text),
            None => "its list is too long for simulation".to_owned(),
            Some(Stop::Violated(violation) | Stop::Silent(violation)) => {
                if violation.property == ENDS {
                    return Err(violation.reasons.join(", "));
                }
                violation.reasons.join(", ")
            }
            Some(Stop::Incomplete(reason) | Stop::TooLarge(reason) | Stop::Unusable(reason)) => {
                reason
            }
        };
        if self.options.no_native || record.run.is_given_up {
            return Err(format!("{reason}\n{}", record.run.stderr.text));
        }
        self.native_output(&case)
    }

    fn native_output(&mut self, case: &Case) -> Result<String, String> {
        let before = Snapshot::of(case);
        let result = process::run(case, false, RunLimit::LONGEST, &|| true);
        self.written.extend(Snapshot::of(case).changes_since(&before));
        let reason = match result.map_err(|error| error.to_string())? {
            (Ending::Exit(status), output) if status.success() => return Ok(output),
            (Ending::Exit(status), output) => format!("{status}\n{output}"),
            (Ending::Hang, _) => "it hangs".to_owned(),
            (Ending::Interrupt, _) => "it is interrupted".to_owned(),
        };
        let lines = [reason].into_iter().chain(self.note_on_writes());
        Err(Vec::from_iter(lines).join("\n"))
    }

    /// The names that a custom harness lists with these further `options`; `None` if it fails, or
    /// prints anything else.
    fn custom_names(&mut self, options: &[&str]) -> Result<Option<Vec<String>>, String> {
        let case = self.with_arguments(&[&TERSE_LIST, options].concat());
        let mut record = Machine::new(&case, self.options.limits)
            .run(&plan::baseline(&case, self.options.date()))?;
        self.written.append(&mut record.outside.written);
        if record.stop.is_some() || record.run.stdout.is_cut {
            return Ok(None);
        }
        Ok(record.run.stdout.text.lines().map(|line| name_on(line).map(str::to_owned)).collect())
    }

    fn tests_of_custom_harness(&mut self) -> Result<Option<Vec<Test>>, String> {
        let Some(listed) = self.custom_names(&[])? else { return Ok(None) };
        // A harness may list its ignored tests only with this option.
        let ignored = self.custom_names(&["--ignored"])?.unwrap_or_default();
        // Either all tests are ignored, or the harness overlooks the options that it doesn't know.
        if listed == ignored
            && (listed.is_empty() || self.custom_names(&["--no-such-option"])?.is_some())
        {
            return Ok(None);
        }
        Ok(Some(tests_of(&listed, &ignored)))
    }
}
