//! The file of a program's trace.

use std::time::Duration;

use seedbed_supervisor::Rules;
use serde::{Deserialize, Serialize};

use super::host::Mode;
use super::plan::Plan;
use super::program::Program;
use super::revision::Revision;
use super::run::Run;
use super::workload::response::kind;
use super::{Test, Trace};
use crate::harness::failure_rate::FailureRate;
use crate::harness::limits::Limits;
use crate::harness::local_paths::without_local_paths;
use crate::harness::preemptions::{PlannedPreemption, PreemptionPoints};
use crate::harness::processor::Processor;
use crate::harness::settings::{RulesMarker, Settings};
use crate::harness::store::{Format, Saved, Store};
use crate::harness::verdict::{Outcome, Verdict};

/// The contents of a trace's file. The plan `P` and the run `R` are borrowed to be written.
///
/// Version 2 adds the boot times and names of nodes, and probes. Version 3 adds how threads
/// interleave, version 4 the supervisor's revision, and version 5 the model of the disk. A version
/// does not give the rules of the run: a shrunk trace has the latest version, and the rules of its
/// original.
#[derive(Serialize, Deserialize)]
pub struct File<P, R> {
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
    /// The number of the supervisor's [`Rules`]. Before version 4, it follows from the plan.
    supervisor_revision: Option<u8>,
    /// Whether the disks are those of [`Revision::Writeback`].
    #[serde(default)]
    has_writeback: bool,
    /// Where the run comes from, for a heading: its seed, and whether it was shrunk.
    from: String,
    #[serde(default, skip_serializing_if = "Processor::is_default")]
    processor: Processor,
    verdict: Verdict,
    settings: Settings,
    plan: P,
    run: R,
}

fn number_of(rules: Rules) -> u8 {
    match rules {
        Rules::V1 => 1,
        Rules::V2 => 2,
        Rules::V3 => 3,
        Rules::V4 => 4,
        Rules::V5 => 5,
        _ => 6,
    }
}

impl File<Plan, Run> {
    /// The revision under which the run was recorded. Each revision has added a field to the file,
    /// by which it is recognised. Fails if `supervisor_revision` contradicts the other fields.
    fn revision(&self) -> Result<Revision, String> {
        let revision = match self.settings.rules {
            _ if !self.plan.is_strict => Revision::First,
            RulesMarker::Lenient => Revision::Probes,
            RulesMarker::Current if self.plan.interleaving.is_none() => Revision::SelfSendLimit,
            RulesMarker::Current if self.supervisor_revision < Some(3) => Revision::Preemptions,
            RulesMarker::Current if self.supervisor_revision < Some(4) => Revision::SignalFiles,
            RulesMarker::Current if !self.has_writeback => Revision::OutsideWrites,
            RulesMarker::Current if self.supervisor_revision < Some(5) => Revision::Writeback,
            RulesMarker::Current if self.supervisor_revision < Some(6) => Revision::TimeSlices,
            RulesMarker::Current => Revision::ThreadLimit,
        };
        match self.supervisor_revision.filter(|it| *it != number_of(revision.supervisor())) {
            Some(other) => Err(format!("the trace is damaged: it can't be of revision {other}")),
            None => Ok(revision),
        }
    }
}

impl Store for Test {
    const FORMAT: Format = Format { key: "program_trace_version", version: 5 };

    type File = File<Plan, Run>;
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
            supervisor_revision: Some(number_of(self.revision.supervisor())),
            has_writeback: self.revision >= Revision::Writeback,
            from: trace.from.clone(),
            processor: trace.processor,
            verdict: trace.verdict.clone(),
            settings: self.settings.clone(),
            plan: &trace.plan,
            run: &trace.run,
        })?;
        Ok(without_local_paths(&json, &std::env::current_dir().unwrap_or_default()))
    }

    fn load(file: Self::File) -> Result<Saved<Test>, String> {
        let revision = file.revision()?;
        let limits = Limits::stored(file.memory_max, file.cpu_max);
        let File {
            command, digest, mode, from, verdict, settings, plan, run, failure_rate, ..
        } = file;
        let test = Test { revision, ..Test::new(command, settings, limits, mode)? };
        let trace = Trace { processor: file.processor, ..Trace::stored(from, verdict, plan, run) };
        let is_valid = trace.plan.is_valid()
            && trace.run.is_valid(&trace.plan)
            && trace.run.names == test.settings.node_names.first(trace.plan.nodes)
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

    fn with_command(saved: &Saved<Test>, command: &[String]) -> Result<Test, String> {
        Ok(Test { command: command.to_vec(), ..saved.test.clone() })
    }

    fn changes(&self, program: &Program, _: &Trace, saved: &Saved<Test>) -> Vec<String> {
        let note = "the program has changed; it gets the same calls and faults";
        Vec::from_iter((program.digest != saved.build).then(|| note.to_owned()))
    }

    fn preemptions(plan: &mut Self::Plan) -> &mut [PlannedPreemption] {
        &mut plan.preemptions
    }

    fn points_of<'a>(&self, program: &'a Program, _: usize) -> Option<&'a PreemptionPoints> {
        self.covered(program).ok()
    }

    fn are_calls_served(run: &Run) -> bool {
        run.calls.iter().all(|call| {
            call.outcome() == Outcome::Ok
                || call.outcome() == Outcome::Failed && kind(&call.request) == "cas"
        })
    }
}
