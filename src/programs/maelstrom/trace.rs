//! The file of a program's trace.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::host::Mode;
use super::plan::Plan;
use super::program::Program;
use super::revision::{Markers, Revision};
use super::run::Run;
use super::stored_plan::StoredPlan;
use super::{Test, Trace};
use crate::harness::digests::Digests;
use crate::harness::failure_rate::FailureRate;
use crate::harness::incompatibility::Incompatibility;
use crate::harness::limits::Limits;
use crate::harness::local_paths::without_local_paths;
use crate::harness::processor::Processor;
use crate::harness::settings::{RulesMarker, Settings, name_of};
use crate::harness::store::{self, Format, Saved, Store};
use crate::harness::verdict::Verdict;

/// The contents of a trace's file. The run `R` is borrowed to be written.
///
/// Version 2 adds the boot times and names of nodes, and probes. Version 3 adds how threads
/// interleave, version 4 the supervisor's revision, and version 5 the model of the disk. Version 6
/// has the name of the revision in place of these two. A version does not give the rules of the
/// run: a shrunk trace has the latest version, and the rules of its original.
#[derive(Serialize, Deserialize)]
pub struct File<R> {
    /// The version of the file's format.
    program_trace_version: u32,
    /// For a regression trace, under how many other schedules it has failed when it was kept.
    #[serde(rename = "share", default, skip_serializing_if = "Option::is_none")]
    failure_rate: Option<FailureRate>,
    command: Vec<String>,
    /// The SHA-256 of the executable and its arguments.
    digest: String,
    /// The resident bytes that a node may use.
    memory_max: u64,
    /// The CPU time that a node may take without waiting, unless that is the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cpu_max: Option<Duration>,
    mode: Mode,
    /// The rules of the run. A file before version 6 has only [`Markers`].
    revision: Option<Revision>,
    /// One of the [`Markers`], in versions 4 and 5.
    #[serde(skip_serializing)]
    supervisor_revision: Option<u8>,
    /// One of the [`Markers`], in version 5.
    #[serde(default, skip_serializing)]
    has_writeback: bool,
    /// Where the run comes from, for a heading: its seed, and whether it was shrunk.
    from: String,
    #[serde(default, skip_serializing_if = "Processor::is_default")]
    processor: Processor,
    verdict: Verdict,
    settings: Settings,
    plan: StoredPlan,
    run: R,
}

impl File<Run> {
    /// The revision under which the run was recorded. Fails if the file's markers are damaged.
    fn revision(&self, plan: &Plan) -> Result<Revision, String> {
        if let Some(revision) = self.revision {
            return Ok(revision);
        }
        // Another schedule of a plan of the first revision is strict and has an interleaving, but
        // its settings still lack their marker.
        let is_rescheduled =
            self.settings.rules == RulesMarker::Lenient && plan.extra.interleaving.is_some();
        Revision::of_markers(Markers {
            is_first: !plan.extra.is_strict || is_rescheduled,
            supervisor_revision: self.supervisor_revision,
            has_writeback: self.has_writeback,
        })
    }
}

impl Store for Test {
    const FORMAT: Format = Format { key: "program_trace_version", version: 6 };

    type File = File<Run>;
    /// The digest of the program.
    type Build = String;

    fn store(
        &self,
        program: &Program,
        trace: &Trace,
        failure_rate: Option<FailureRate>,
    ) -> serde_json::Result<String> {
        let json = serde_json::to_string_pretty(&File {
            program_trace_version: Self::FORMAT.version,
            failure_rate,
            command: self.command.clone(),
            digest: program.digest.clone(),
            memory_max: self.limits.memory_max,
            cpu_max: self.limits.stored_cpu_max(),
            mode: self.mode,
            revision: Some(self.revision),
            supervisor_revision: None,
            has_writeback: false,
            from: trace.from.clone(),
            processor: trace.processor,
            verdict: trace.verdict.clone(),
            settings: self.settings.clone(),
            plan: trace.stored_plan(),
            run: &trace.run,
        })?;
        Ok(without_local_paths(&json, &std::env::current_dir().unwrap_or_default()))
    }

    fn load(file: Self::File) -> Result<Saved<Test>, String> {
        let plan = Plan::from(file.plan.clone());
        let revision = file.revision(&plan)?;
        let limits = Limits::stored(file.memory_max, file.cpu_max);
        let File { command, digest, mode, from, verdict, settings, run, failure_rate, .. } = file;
        let test = Test { revision, ..Test::new(command, settings, limits, mode)? };
        let trace = Trace { processor: file.processor, ..Trace::stored(from, verdict, plan, run) };
        let is_valid = trace.plan.is_valid()
            && trace.run.is_valid(&trace.plan)
            && trace.run.names == test.settings.node_names.first(trace.plan.extra.nodes)
            && trace.core().iter().all(|call| *call < trace.run.calls.len());
        let invalid = "the trace is damaged: a node, call, step or time in it is out of range";
        if is_valid {
            Ok(Saved { test, build: digest, trace, failure_rate })
        } else {
            Err(invalid.to_owned())
        }
    }

    fn command(&self) -> Vec<String> {
        self.command.clone()
    }

    fn with_command(saved: &Saved<Test>, command: Option<&[String]>) -> Result<Test, String> {
        Ok(Test { command: command.unwrap_or(&saved.test.command).to_vec(), ..saved.test.clone() })
    }

    fn changes(&self, program: &Program, _: &Trace, saved: &Saved<Test>) -> Vec<String> {
        if program.digest == saved.build {
            return Vec::new();
        }
        vec!["the program has changed; it gets the same calls and faults".to_owned()]
    }

    fn file_name(&self, trace: &Trace) -> String {
        store::file_name(&name_of(&self.settings.workload), None, trace)
    }

    fn digests(&self, program: &Program, _: &Trace) -> Digests {
        program.file_digests.clone()
    }

    fn incompatibility(&self, saved: &Saved<Test>) -> Option<Incompatibility> {
        self.incompatibility_of(saved)
    }

    fn excluded_fault(&self, saved: &Saved<Test>) -> Option<Incompatibility> {
        self.excluded_fault_of(saved)
    }
}
