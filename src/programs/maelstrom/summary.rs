//! The summary of a program's seeds: what is counted, and what a pass leaves untested.

use std::hash::{Hash, Hasher};

use seedbed_supervisor::disk::PowerLoss;
use seedbed_support::digest::Digest;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::host::Mode;
use super::program::Program;
use super::statistics::{self, Statistics};
use super::workload::response::kind;
use super::{Summary, Test, Trace};
use crate::harness::aim::NO_DISK_ERROR;
use crate::harness::nemesis::needs_more_nodes;
use crate::harness::settings::{Nemesis, name_of};
use crate::harness::totals::Totals;
use crate::harness::verdict::{Skip, Verdict};

/// The program that a summary is about.
#[derive(Serialize, Deserialize)]
pub struct Subject {
    command: Vec<String>,
    /// The SHA-256 of the executable and its arguments.
    digest: String,
    mode: Mode,
    /// Whether the test ran in real time unasked, on a platform where the supervisor should work.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_fallback: bool,
}

/// A digest of the seed, and of all that the nodes have written in each step.
fn digest_of_run(Trace { plan, run, .. }: &Trace) -> u64 {
    let mut digest = Digest::default();
    plan.seed.hash(&mut digest);
    for step in &run.steps {
        (step.time, step.at, &step.sent, &step.stderr).hash(&mut digest);
    }
    digest.finish()
}

pub fn subject(test: &Test, program: &Program) -> Subject {
    Subject {
        command: test.command.clone(),
        digest: program.digest.clone(),
        mode: test.mode,
        is_fallback: test.is_fallback,
    }
}

pub fn totals(test: &Test, program: &Program, trace: &Trace) -> Totals<Statistics> {
    let Trace { plan, run, verdict, .. } = trace;
    let mut totals = Totals {
        uncovered: run.uncovered.clone(),
        microseconds: run.steps.last().map_or(0, |step| step.time),
        digest: digest_of_run(trace),
        statistics: Statistics::of(test.settings.workload, run),
        ..Totals::of_verdict(plan.seed, verdict)
    };
    if let Ok(Some(points)) = test.preemption_points(program, plan.seed) {
        totals.statistics.preemption_points = points.count();
    }
    if *verdict == Verdict::Holds {
        totals.statistics.longest_faults = statistics::longest_faults(run);
        totals.statistics.longest_fault = totals.statistics.longest_faults.of_any_kind();
    }
    for call in run.workload_calls() {
        totals.count_call(kind(&call.request), call.outcome());
    }
    totals.count_points(&run.points.0);
    run.hits.iter().for_each(|kind| totals.count_fault(*kind));
    totals
}

pub fn missing_evidence(Summary { subject, settings, totals, .. }: &Summary) -> Option<Verdict> {
    if subject.is_fallback {
        return Some(Verdict::incomplete(
            "the supervisor can't start here, and a run in real time misses most races. \
             `--real-time` accepts such a run",
        ));
    }
    if let Some((kind, _)) = totals.calls.iter().find(|(_, outcomes)| outcomes.ok == 0) {
        return Some(Verdict::vacuous(Skip::TypeNeverSucceeds, format!("no `{kind}` succeeds")));
    }
    let has_no_partition =
        settings.nemesis.contains(&Nemesis::Partition) && totals.statistics.partitions == 0;
    let lacks_disk_errors =
        settings.nemesis.contains(&Nemesis::DiskError) && !totals.has_tested(Nemesis::DiskError);
    let reason = match settings.nemesis.iter().find(|kind| needs_more_nodes(settings, **kind)) {
        Some(kind) => format!("no {} happens, because it needs more nodes", name_of(kind)),
        None if has_no_partition => "no partition happens before the runs end".to_owned(),
        None if lacks_disk_errors => NO_DISK_ERROR.to_owned(),
        None => return None,
    };
    Some(Verdict::vacuous(Skip::FaultNeverHappens, reason))
}

/// Names the requested network faults that have hit no message. A program may rightly send
/// nothing, as for `unique-ids`, so such a fault does not make its test vacuous.
pub fn reservation(Summary { settings, totals, .. }: &Summary) -> Option<String> {
    let is_untested = |kind: &Nemesis| {
        kind.is_of_network() && settings.nemesis.contains(kind) && !totals.has_tested(*kind)
    };
    let kinds = Vec::from_iter(Nemesis::ALL.into_iter().filter(is_untested).map(|it| name_of(&it)));
    (!kinds.is_empty()).then(|| format!("no {} hits a message", kinds.join(" or ")))
}

pub fn warnings(Summary { subject, .. }: &Summary) -> Vec<String> {
    let mut notes = Vec::new();
    if subject.mode == Mode::RealTime {
        notes.push("the test ran in real time, so seeds don't reproduce their runs".to_owned());
    }
    // Web pages turn `--` into a dash, and people copy that.
    if let Some(word) = subject.command.iter().find(|word| word.starts_with(['–', '—'])) {
        notes.push(format!("`{word}` went to the program: an option begins with two hyphens"));
    }
    notes
}

pub fn notes(summary: &Summary) -> Vec<String> {
    let Summary { settings, totals, .. } = summary;
    let mut notes = Vec::new();
    if summary.verdict() == Verdict::Holds {
        notes.extend(notes_on_threads(summary));
        let is_all_synced = settings.nemesis.contains(&Nemesis::PowerLoss)
            && totals.statistics.power_losses.operations == PowerLoss::default();
        notes.extend(totals.notes_on_disks(is_all_synced));
    }
    notes.extend(totals.notes_on_skips());
    notes
}

pub fn add_json(Summary { subject, totals, .. }: &Summary, report: &mut Value) {
    report["command"] = json!(subject.command);
    report["digest"] = json!(subject.digest);
    report["mode"] = json!(subject.mode);
    report["statistics"] = statistics::json(totals);
}

/// What a pass does not show about the threads of a node.
fn notes_on_threads(Summary { settings, totals, .. }: &Summary) -> Vec<String> {
    let mut notes = Vec::new();
    if totals.statistics.preemptions > 0 && settings.clients() <= settings.node_count {
        let advice = "`--concurrency 2n` finds races between them";
        notes.push(format!("no node has two clients, so no two requests overlap at one: {advice}"));
    }
    if totals.statistics.has_spins {
        let advice = "`--full` shows where it begins";
        notes.push(format!("a thread spins on memory, and may never stop: {advice}"));
    }
    notes
}
