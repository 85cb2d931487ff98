//! The file of a trace. It names its test, and has the plan and the output of its run. It has no
//! variables, and its command runs only if the user confirms that.

use std::path::Path;

use seedbed_programs::harness::failure_rate::FailureRate;
use seedbed_programs::harness::local_paths::without_local_paths;
use seedbed_programs::harness::store::{self, Format, Saved, Store};
use seedbed_programs::harness::text::quoted;
use seedbed_support::digest::digest_of;
use serde::Deserialize;
use serde_json::json;

use super::{Test, Trace};
use crate::case::{Case, Id};
use crate::options::{Limits, Variation};
use crate::simulation::{Simulation, plan};
use crate::{cargo, native};

/// The most characters of a test's name in the name of a file.
const NAME_MAX: usize = 100;

/// The contents of a trace's file. Version 2 adds the command, the limits, and all that a plan has
/// besides its seed, its preemptions at instructions and its busy loops.
#[derive(Deserialize)]
pub struct File {
    test: Id,
    #[serde(default)]
    command: Vec<String>,
    #[serde(default)]
    limits: Limits,
    /// For a regression trace, under how many other schedules it has failed when it was kept.
    #[serde(rename = "share")]
    failure_rate: Option<FailureRate>,
    trace: Trace,
}

impl Store for Test {
    const FORMAT: Format = Format { key: "test_trace_version", version: 2 };

    type File = File;
    /// A test binary changes with each build, so a file has no digest of it.
    type Build = ();

    fn store(
        &self,
        simulation: &Simulation,
        trace: &Trace,
        failure_rate: Option<FailureRate>,
    ) -> serde_json::Result<String> {
        let file = json!({
            Self::FORMAT.key: Self::FORMAT.version, "test": self.id, "command": self.command,
            "limits": self.limits, "share": failure_rate, "trace": trace,
        });
        Ok(without_local_paths(&format!("{file:#}"), &simulation.case.invocation.folder))
    }

    fn load(
        File { test: id, command, limits, failure_rate, trace }: File,
    ) -> Result<Saved<Test>, String> {
        Ok(Saved { test: Test::saved(id, command, limits), build: (), trace, failure_rate })
    }

    fn file_name(&self, trace: &Trace) -> String {
        let title = self.id.to_string();
        let words = title.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
        let name = Vec::from_iter(words.filter(|word| !word.is_empty())).join("-");
        let digest = digest_of(&(&title, trace.identity(json!(trace.stored_plan()).to_string())));
        format!("{}-{:08x}.json", &name[..name.len().min(NAME_MAX)], digest as u32)
    }

    fn write(path: &Path, text: &str) -> Result<(), String> {
        // The new file must not seem to be the work of a native run.
        let _turn = native::turn();
        store::write(path, text)
    }

    fn command(&self) -> Vec<String> {
        self.command.clone()
    }

    /// A command that begins with `cargo test` builds the tests, of which that of the trace runs.
    fn with_command(saved: &Saved<Test>, command: Option<&[String]>) -> Result<Test, String> {
        let Test { id, limits, .. } = &saved.test;
        let command = command.unwrap_or(&saved.test.command);
        if command.is_empty() {
            return Err("the trace is too old to have its command: add `-- COMMAND`".to_owned());
        }
        // `seedbed stress` can run all of `cargo test` as one command.
        let is_of_cargo = command.starts_with(&cargo::COMMAND.map(str::to_owned));
        let mut case = if is_of_cargo && id.binary != quoted(&saved.test.command) {
            cargo::case_named(id, command, *limits)?
        } else {
            Case::of_command(command)?
        };
        if case.id.is_together {
            case = case.narrowed(plan::tests_of(&saved.trace.plan));
        }
        let variation = Variation { date: saved.trace.plan.extra.date, ..Variation::default() };
        Ok(Test::new(&case, *limits, variation))
    }
}
