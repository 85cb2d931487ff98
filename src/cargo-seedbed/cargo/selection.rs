//! The tests that libtest's options select.

use clap::Parser;
use seedbed_support::parse::parse_threads;

use super::listing::{Lister, Test};
use crate::case::{Case, Harness, Suite};
use crate::options::Options;

/// The options of libtest, which follow `--`. Those about its output have no effect.
#[derive(Parser)]
#[command(name = "cargo seedbed test --", no_binary_name = true, args_override_self = true)]
pub struct Selection {
    /// Runs only the tests whose names contain one of these texts
    pub filters: Vec<String>,
    /// Leaves out the tests whose names contain this text
    #[arg(long)]
    skip: Vec<String>,
    /// Makes filters match whole names
    #[arg(long)]
    exact: bool,
    /// Runs only the ignored tests
    #[arg(long, conflicts_with = "include_ignored")]
    ignored: bool,
    /// Runs the ignored tests too
    #[arg(long)]
    include_ignored: bool,
    /// Lists the tests, and runs none
    #[arg(long)]
    pub list: bool,
    /// The number of runs at a time
    #[arg(long, value_parser = parse_threads)]
    pub test_threads: Option<usize>,
    #[arg(long = "quiet", short = 'q', hide = true)]
    #[arg(aliases = ["nocapture", "no-capture", "show-output"])]
    _output: bool,
    #[arg(long = "test", hide = true)]
    _runs_tests: bool,
    #[arg(long = "color", alias = "format", hide = true)]
    _style: Option<String>,
}

/// The one `test` of `binary`.
fn case_of(binary: &Case, test: Test) -> Case {
    let mut words = vec!["--exact", &test.name, "--nocapture"];
    if binary.harness == Harness::Libtest {
        words.push("--test-threads=1");
    }
    if test.is_ignored {
        words.push("--ignored");
    }
    let mut case = binary.with_arguments(words.into_iter().map(str::to_owned).collect());
    case.id.name = Some(test.name);
    case
}

impl Selection {
    pub fn is_partial(&self) -> bool {
        !self.filters.is_empty() || !self.skip.is_empty() || self.ignored
    }

    fn has_match(&self, texts: &[String], name: &str) -> bool {
        texts.iter().any(|text| if self.exact { name == text } else { name.contains(text) })
    }

    fn matches(&self, name: &str) -> bool {
        (self.filters.is_empty() || self.has_match(&self.filters, name))
            && !self.has_match(&self.skip, name)
    }

    /// Adds the selected tests of `binary` to `suite`, and a case that runs them together. If its
    /// harness lists none, all of it is one test, which gets cargo's arguments, and which `--skip`
    /// knows by the name of its `target`.
    pub fn add(
        &self,
        binary: &Case,
        target: &str,
        options: &Options,
        suite: &mut Suite,
    ) -> Result<(), String> {
        let mut lister = Lister::new(binary, options);
        let tests = lister.tests()?;
        suite.notes.extend(lister.note_on_writes());
        let Some(tests) = tests else {
            let id = &binary.id;
            if self.has_match(&self.skip, target) {
                suite.notes.push(format!("left out: {id}, whose name matches `--skip`"));
                return Ok(());
            }
            let harness =
                if binary.harness == Harness::Custom { "custom harness" } else { "harness" };
            suite
                .notes
                .push(format!("{id} has a {harness} that lists no tests, so it is one test"));
            suite.cases.push(binary.clone());
            return Ok(());
        };
        let mut names = Vec::new();
        for test in tests.into_iter().filter(|test| self.matches(&test.name)) {
            if self.include_ignored || test.is_ignored == self.ignored {
                names.push(test.name.clone());
                suite.cases.push(case_of(binary, test));
            } else {
                suite.ignored += usize::from(test.is_ignored);
            }
        }
        if binary.harness == Harness::Libtest && names.len() > 1 {
            let threads_max = self.test_threads.or(binary.invocation.test_threads()?);
            suite.cases.push(binary.together(names, threads_max));
        }
        Ok(())
    }
}
