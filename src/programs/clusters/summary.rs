//! The words and the JSON of a report on a cluster's seeds.

use std::cmp::Reverse;

use seedbed_support::plural::counted;
use seedbed_support::sorting::CompactSort;
use serde_json::{Value, json};

use super::Summary;
use super::statistics::{Incident, Occurrences, Statistics, unused_kinds};
use crate::harness::front_end::Setting;
use crate::harness::long_faults::LENGTHS;
use crate::harness::settings::{Nemesis, Settings, name_of};
use crate::harness::time;
use crate::harness::totals::Outcomes;
use crate::harness::verdict::Verdict;

/// The clause that says that `incident` has occurred at the node `name`.
fn clause(summary: &Summary, incident: Incident, name: &str) -> String {
    match incident {
        Incident::Exited => format!("{name} has exited"),
        Incident::Looping => format!("{name} ends in a crash loop"),
        Incident::UnansweredScript => "no server answers the script".to_owned(),
        Incident::Publishers => format!("{name} has published values"),
        Incident::Left => format!("{name} has exited early, or has failed"),
        Incident::Stopped => {
            let cause = summary.front_end.spell("for a `[[fault]]`", "on request");
            format!("{name} has stopped {cause}")
        }
        Incident::Unreached => {
            format!("no successful call has reached {name} after its last start")
        }
        Incident::Unstopped => format!("{name} has not exited after a signal to stop"),
        Incident::Unflushed => format!(
            "{name} must flush each assertion, or a false one goes unnoticed: it has left their \
             file empty, stopped within a line, or written many lines at once"
        ),
        Incident::UnableToWrite => format!("the last writes of {name} all fail"),
        Incident::FailedTasks => format!("a command of `{name}` has failed"),
        Incident::Upgraded => format!("{name} is upgraded"),
        Incident::StayedDown => format!("{name} stays down"),
    }
}

/// One note for each node at which one of these `incidents` has occurred.
fn notes_on(summary: &Summary, incidents: &[Incident]) -> Vec<String> {
    let mut notes = Vec::new();
    for &incident in incidents {
        for (name, Occurrences { runs, seed }) in summary.totals.statistics.incidents.of(incident) {
            let clause = clause(summary, incident, name);
            notes.push(format!("{clause} in {}, first for seed {seed}", counted(*runs, "run")));
        }
    }
    notes
}

pub fn settings_line(Summary { subject, settings, front_end, .. }: &Summary) -> String {
    let Settings { time_limit, rate, nemesis, .. } = settings;
    let mut words = subject.set.clone();
    words.push(format!("duration={time_limit} rate={rate}"));
    let faults = Vec::from_iter(nemesis.iter().map(|it| it.name(*front_end))).join(",");
    words.push(if faults.is_empty() { "no faults".into() } else { format!("faults={faults}") });
    words.join(" ")
}

pub fn warnings(summary: &Summary) -> Vec<String> {
    let totals = &summary.totals;
    let Statistics { runs_with_recovery, runs_with_latest_rules, .. } = totals.statistics;
    let mut warnings = Vec::new();
    if let old @ 1.. = totals.runs().saturating_sub(runs_with_recovery) {
        warnings.push(format!(
            "an earlier seedbed has made {}, and has not checked that the cluster recovers: run \
             those shards again",
            counted(old, "run")
        ));
    }
    // The runs without the check of the recovery are not named twice.
    if let stale @ 1.. = runs_with_recovery.saturating_sub(runs_with_latest_rules) {
        warnings.push(format!(
            "an earlier seedbed has made {} with `/tmp` on the file system of each node's folder, \
             and with milder rules for long faults, disk errors and upgrades: run those shards \
             again",
            counted(stale, "run")
        ));
    }
    if totals.statistics.is_coverage_partial && totals.ending.is_none() {
        let partial =
            "the coverage run has not followed all code, so only a part has preemption points";
        warnings.push(partial.to_owned());
    }
    warnings.extend(notes_on(summary, &[Incident::Looping, Incident::Left, Incident::Unflushed]));
    if totals.ending.is_none() {
        warnings.extend(notes_on(summary, &[Incident::Unstopped]));
    }
    warnings
}

pub fn notes(summary: &Summary) -> Vec<String> {
    use Incident::{Exited, FailedTasks, Stopped, UnableToWrite, UnansweredScript, Unreached};

    if summary.verdict().violation().is_some() {
        return Vec::new();
    }
    let totals = &summary.totals;
    let counts = &totals.statistics;
    let mut notes = Vec::from_iter(totals.notes_on_skips());
    if counts.unanswered > 0 {
        let calls = counted(counts.unanswered, "call");
        notes.push(format!("{calls} never ended: a client without timeouts makes no further call"));
    }
    let incidents = [Exited, Stopped, Unreached, UnableToWrite, UnansweredScript, FailedTasks];
    notes.extend(notes_on(summary, &incidents));
    let unused = Vec::from_iter(unused_kinds(totals).iter().map(|it| it.name(summary.front_end)));
    if !unused.is_empty() {
        let unused = unused.join(", ");
        notes.push(format!("the load has no {unused}: any two consecutive seeds have every kind"));
    }
    if summary.verdict() == Verdict::Holds
        && summary.settings.long_faults
        && counts.longest_fault < *LENGTHS.start()
    {
        let note = "no long fault is tested: only the seeds 2, 6, 10 and so on have one. It must \
                    have a duration and take effect, and a call must succeed after it";
        notes.push(note.to_owned());
    }
    if totals.has_tested(Nemesis::DiskError) && counts.errors_without_restart.is_none() {
        notes.push(format!(
            "each disk error has ended with a restart: `{}` also tests the recovery without one",
            summary.front_end.name(Setting::SurvivesDiskErrors)
        ));
    }
    let untested = counts.assertions.iter().filter(|(_, runs)| **runs == 0);
    let untested = Vec::from_iter(untested.map(|(message, _)| format!("\"{message}\"")));
    if !untested.is_empty() {
        notes.push(format!(
            "these assertions are never reached, or never true: {}",
            untested.join(", ")
        ));
    }
    let is_all_synced = totals.has_tested(Nemesis::PowerLoss) && counts.unsynced == 0;
    notes.extend(totals.notes_on_disks(is_all_synced));
    notes
}

/// The line that names the packages with most preemptions, if any package has had one.
fn preempted_packages(statistics: &Statistics) -> Option<String> {
    const SHOWN_MAX: usize = 8;
    let mut all = Vec::from_iter(&statistics.preempted_packages);
    all.compact_sort_by_key(|(_, count)| Reverse(**count));
    let shown = all.iter().take(SHOWN_MAX).map(|(package, count)| format!("{count} in {package}"));
    let mut parts = Vec::from_iter(shown);
    if all.len() > SHOWN_MAX {
        parts.push(format!("and {}", counted(all.len() - SHOWN_MAX, "further package")));
    }
    (!parts.is_empty()).then(|| format!("preemptions by package: {}", parts.join(", ")))
}

pub fn statistics(summary: &Summary) -> Vec<String> {
    let totals = &summary.totals;
    let Statistics { unsynced, undone, packets, aimed, scripted, preemptions, .. } =
        totals.statistics;
    let mut lines = Vec::new();
    for (name, Outcomes { ok, fail, info }) in &totals.calls {
        lines.push(format!("{name}: {ok} ok, {fail} fail, {info} info"));
    }
    let faults = totals.faults.iter().map(|(key, count)| {
        let kind = Nemesis::ALL.into_iter().find(|kind| name_of(kind) == *key);
        format!("{count} {}", kind.map_or(key.clone(), |it| it.name(summary.front_end)))
    });
    let mut faults = Vec::from_iter(faults);
    if aimed > 0 {
        faults.push(format!("{aimed} aimed at the leader"));
    }
    if let holds @ 1.. = totals.statistics.holds {
        faults.push(format!("{holds} with held messages"));
    }
    if let Some(errors) = totals.statistics.errors_without_restart {
        faults.push(format!("{} without a forced restart", counted(errors, "disk error")));
    }
    if scripted > 0 {
        faults.push(format!("{scripted} of the script"));
    }
    if !faults.is_empty() {
        lines.push(format!("faults: {}", faults.join(", ")));
    }
    for (name, runs) in &totals.statistics.outcomes {
        lines.push(format!("the script notes {name:?} in {}", counted(*runs, "run")));
    }
    if let longest @ 1.. = totals.statistics.longest_fault {
        let are_all_back = totals.statistics.runs_with_all_servers == totals.runs();
        let servers = if are_all_back { ", and every server comes back" } else { "" };
        lines.push(format!("the longest fault lasts {}{servers}", time::shown(longest)));
    }
    lines.extend(totals.statistics.longest_faults.line(summary.front_end));
    lines.extend(totals.points.line());
    let publishers = totals.statistics.incidents.of(Incident::Publishers);
    if !publishers.is_empty() {
        let names = Vec::from_iter(publishers.keys().cloned()).join(", ");
        lines.push(format!("the invariants have checked the values of {names}"));
    }
    lines.extend(notes_on(summary, &[Incident::Upgraded, Incident::StayedDown]));
    if unsynced > 0 {
        let unsynced = counted(unsynced, "unsynced operation");
        lines.push(format!("power losses undo {undone} of {unsynced}"));
    }
    if preemptions > 0 {
        lines.push(format!("threads are preempted {}", counted(preemptions, "time")));
        lines.extend(preempted_packages(&totals.statistics));
    }
    if let Some(delays) = totals.statistics.delays {
        lines.push(format!("a slow machine delays threads {}", counted(delays, "time")));
    }
    if let tested @ 1.. = totals.statistics.assertions.values().filter(|it| **it > 0).count() {
        lines.push(format!("tested: {}", counted(tested, "assertion")));
    }
    let seconds = time::in_seconds(totals.microseconds);
    let packets = counted(packets, "packet");
    lines.push(format!("{seconds:.0} simulated seconds, {packets}, digest {:016x}", totals.digest));
    lines
}

pub fn add_json(Summary { subject, totals, .. }: &Summary, report: &mut Value) {
    let incidents = &totals.statistics.incidents;
    report["cluster"] = json!(subject.name);
    report["set"] = json!(subject.set);
    report["digest"] = report["run_digest"].clone();
    report["statistics"] = json!({
        "faults": totals.faults,
        "unsynced_operations": totals.statistics.unsynced,
        "undone_operations": totals.statistics.undone,
        "aimed_at_leader": totals.statistics.aimed,
        "holds": totals.statistics.holds,
        "longest_fault_microseconds": totals.statistics.longest_fault,
        "longest_fault_microseconds_by_kind": totals.statistics.longest_faults,
        "runs_with_all_servers": totals.statistics.runs_with_all_servers,
        "exited": incidents.of(Incident::Exited),
        "left": incidents.of(Incident::Left),
        "stopped": incidents.of(Incident::Stopped),
        "stayed_down": incidents.of(Incident::StayedDown),
        "upgraded": incidents.of(Incident::Upgraded),
        "unreached": incidents.of(Incident::Unreached),
        "unstopped": incidents.of(Incident::Unstopped),
        "unflushed": incidents.of(Incident::Unflushed),
        "unable_to_write": incidents.of(Incident::UnableToWrite),
        "failed_commands": incidents.of(Incident::FailedTasks),
        "preemptions": totals.statistics.preemptions,
        "preemptions_by_package": totals.statistics.preempted_packages,
        "assertions": totals.statistics.assertions,
        "packets": totals.statistics.packets,
    });
}
