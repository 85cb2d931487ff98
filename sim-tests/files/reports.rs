//! What reports say about files and their faults, and which settings are refused.

use seedbed::files::{CORRUPTIONS, FSYNC_FAILURES, FULL_DISKS, REPLACED_DISKS};
use seedbed::prelude::*;
use seedbed::protocol::NamedFault;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::Campaign;
use seedbed::trace::listing::Selection;
use seedbed::trace::shrink::ShrinkOptions;

use super::checked;
use super::current::{self, Bug, HAS_MANIFEST};
use super::script::Command::{self, *};
use super::script::{Script, Scripted};
use crate::toys::{idle, listen, quiet, toys};

/// Asserts that a test's failure, both listings and the page have these sentences, and no choices.
#[track_caller]
fn assert_told<P: Protocol>(scenario: Scenario<P>, sentences: &[&str]) {
    let failure = scenario.check().to_string();
    let scenario = AnyScenario::from(scenario);
    let file = checked(&scenario).file().unwrap_or_else(|| panic!("{failure}"));
    let listing = scenario.replay(&file).expect("it is a run").listing;
    let [short, full] =
        [false, true].map(|full| listing.text(&Selection { full, ..Selection::default() }));
    let page = scenario.html(&file).expect("it is a run");
    for text in [failure, short, full, page] {
        // A listing wraps long lines.
        let words = Vec::from_iter(text.split_whitespace()).join(" ");
        for sentence in sentences {
            assert!(words.contains(sentence), "`{sentence}` is missing in {text}");
        }
        assert!(!words.contains(", choosing ") && !words.contains(", injecting "), "{text}");
    }
}

/// A node with the durable file `log=[1]` and one call.
fn call(commands: &[Command]) -> Scenario<Scripted> {
    Script::of_calls(&[commands]).with_file("log", &[1]).scenario()
}

fn never(scenario: Scenario<Scripted>, report: &'static str) -> Scenario<Scripted> {
    scenario.each_node("the report is another one", move |node| node.report != report)
}

#[test]
fn a_listing_says_which_operation_a_power_loss_has_lost() {
    let broken = current::synced().breaks(Bug::NoSyncAfterRename, HAS_MANIFEST);
    let sentences = [
        "p0#0 calls () at n0, and loses power after remove(MANIFEST-1)",
        "n0 lost power: the rename of tmp to CURRENT did not reach the disk",
    ];
    assert_told(broken, &sentences);
    let cases: [(&[Command], &str, &str); 5] = [
        (&[Append("log", 2)], "log=[1 ?]", "record 1 of log is torn"),
        (
            &[Create("b"), Remove("log")],
            "b=[] log=[1]",
            "the removal of log did not reach the disk",
        ),
        (&[Create("b"), Truncate("log", 0)], "log=[]", "the creation of b did not reach the disk"),
        (
            &[Truncate("log", 0), Create("b")],
            "b=[] log=[1]",
            "the truncation of log to 0 did not reach the disk",
        ),
        (
            &[Overwrite("log", 0, 2), Append("log", 3)],
            "log=[1 3]",
            "record 0 of log did not reach the disk",
        ),
    ];
    for (commands, files, loss) in cases {
        let scenario = never(call(commands).crashes(1).power_losses(1), files);
        assert_told(scenario, &["n0 loses power", &format!("n0 lost power: {loss}")]);
    }
}

#[test]
fn a_listing_names_the_operation_before_which_a_step_is_torn() {
    let scenario = call(&[Append("log", 2), Fsync("log")]).crashes(1).torn(1).power_losses(1);
    assert_told(never(scenario, "log=[1 ?]"), &["and loses power before fsync(log)"]);
    let scenario = call(&[Create("tmp"), Rename("tmp", "log")]).crashes(1).torn(1);
    assert_told(never(scenario, "log=[1] tmp=[]"), &["and crashes before rename(tmp, log)"]);
}

#[test]
fn a_listing_says_what_each_named_fault_has_done() {
    let commands = [Append("log", 2), Fsync("log"), Read("log")];
    let cases = [
        (
            FSYNC_FAILURES,
            "ok, Io, log=[1]",
            "n0's fsync of log fails: the page cache has the old data again",
        ),
        (
            FULL_DISKS,
            "NoSpace, ok, log=[1 ?]",
            "n0's disk is full: only a part of record 1 of log is written",
        ),
        (CORRUPTIONS, "ok, ok, log=[? 2]", "n0's disk has corrupted record 0 of log"),
    ];
    for (fault, report, sentence) in cases {
        assert_told(never(call(&commands).fault_budget(fault, 1), report), &[sentence]);
    }
    let evicted = never(call(&commands).fault_budget(FSYNC_FAILURES, 1), "ok, Io, log=[1 ?]");
    assert_told(evicted, &["until it is evicted; n0's page cache has evicted record 1 of log"]);
    let script = Script::of_calls(&[&[Create("log"), Exit], &[Read("log")]]);
    let replaced = never(script.scenario().fault_budget(REPLACED_DISKS, 1), "NotFound");
    assert_told(replaced, &["n0 exits", "n0 has a new, empty disk"]);
}

#[test]
fn a_listing_tells_a_power_loss_from_a_failed_fsync_before_it() {
    let commands = [Overwrite("log", 0, 2), Fsync("log"), Overwrite("log", 1, 3)];
    let scenario = call(&commands).crashes(1).power_losses(1).fault_budget(FSYNC_FAILURES, 1);
    let scenario = scenario.monitor_nodes("a boot finds the cache", None, |cached, event, node| {
        match (event, node) {
            (Event::Ended(..), Some(node)) => *cached = node.disk().cached("log"),
            (Event::Booted(_), Some(node))
                if node.report == "log=[1 3]" && *cached == Some(vec![Ok(2), Ok(3)]) =>
            {
                return Err("record 0 is old".to_owned());
            }
            _ => {}
        }
        Ok(())
    });
    let sentences = [
        "n0's fsync of log fails: the data stays in the page cache, and no later fsync writes it",
        "n0 lost power: log lacks what a failed fsync did not write",
    ];
    assert_told(scenario, &sentences);
}

/// Finds a violation with seeds, and replays it before and after shrinking.
#[track_caller]
fn assert_explained(scenario: Scenario<Scripted>) {
    let scenario = AnyScenario::from(scenario);
    let seeds = scenario.campaign(&Campaign::of_seeds(0..3_000).jobs(1)).expect("it runs");
    let file = seeds.violations.first().unwrap_or_else(|| panic!("{seeds}")).file(&scenario.name);
    let options = ShrinkOptions { steps_max: 500, states_max: 2_000 };
    let shrunk = scenario.shrink(&file, options).expect("it can be shrunk");
    for file in [&file, shrunk.best()] {
        assert!(scenario.replay(file).expect("it is a run").violation.is_some(), "{file:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_power_loss_with_too_many_outcomes_to_list_is_explained() {
    let scenario = call(&[Append("log", 1); 25]).crashes(1).power_losses(1);
    assert_explained(scenario.each_node("the log has no gap", |node| !node.report.contains("? 1")));
}

#[test]
#[ignore = "slow"]
fn a_step_with_too_many_sets_of_faults_to_list_is_explained() {
    let scenario = call(&[Append("log", 1), Fsync("log")].repeat(20));
    let faulty = scenario.fault_budget(FSYNC_FAILURES, 10).fault_budget(FULL_DISKS, 10);
    assert_explained(faulty.each_node("no fsync fails", |node| !node.report.contains("Io")));
}

const NO_POWER_LOSS: &str = "no run had a power loss";

/// The notes of the checker and of seeds on a scenario that holds.
fn notes(scenario: Scenario<Scripted>) -> [String; 2] {
    let scenario = AnyScenario::from(never(scenario, "no report"));
    let seeds = scenario.campaign(&Campaign::of_seeds(0..100).jobs(1)).expect("it runs");
    [checked(&scenario).notes.join("\n"), seeds.notes.join("\n")]
}

#[test]
fn a_pass_without_a_power_loss_says_so() {
    let synced = || call(&[Append("log", 2), Fsync("log")]).crashes(1);
    let cases = [
        (synced(), "set `crashes` and `power_losses`"),
        (synced().power_losses(1), "set `torn` for one in the middle of a step"),
    ];
    for (scenario, advice) in cases {
        for notes in notes(scenario) {
            let is_note = |line: &str| line.starts_with(NO_POWER_LOSS) && line.ends_with(advice);
            assert!(notes.lines().any(is_note), "{notes}");
        }
    }
    for notes in notes(synced().power_losses(1).torn(1)) {
        assert!(!notes.contains(NO_POWER_LOSS), "{notes}");
    }
    let printed = current::synced().power_losses(0).with_bug(Bug::NoSyncAfterRename).check();
    assert!(printed.to_string().contains(NO_POWER_LOSS), "{printed}");
}

#[test]
fn a_pass_names_a_fault_that_has_a_budget_and_never_happened() {
    let scenario = call(&[Append("log", 2)]).fault_budget(FULL_DISKS, 1);
    for notes in notes(scenario.fault_budget(FSYNC_FAILURES, 1)) {
        let note = "no run had a failed fsync, although the budget `fsync_failures` allows it";
        assert!(notes.contains(note) && !notes.contains("a full disk"), "{notes}");
    }
}

/// The scenario after `--set` with these settings, or why they are refused.
fn set(scenario: &AnyScenario, settings: &str) -> Result<AnyScenario, String> {
    let settings = Vec::from_iter(settings.split(' ').map(str::to_owned));
    let mut scheduled = scenario.with_schedule(&settings).map_err(|it| it.to_string())?;
    let small = scheduled.with_settings(&scheduled.small, &settings);
    scheduled.small = small.map_err(|it| it.to_string())?;
    Ok(scheduled)
}

#[track_caller]
fn assert_refused(scenario: &AnyScenario, settings: &str, words: &str) {
    let refusal = set(scenario, settings).err().unwrap_or_else(|| panic!("{settings} is accepted"));
    assert!(refusal.contains(words), "{settings}: {refusal}");
}

#[test]
fn set_reaches_the_budgets_and_a_trace_keeps_them() {
    let scenario = never(call(&[Append("log", 2), Fsync("log")]), "ok, Io").into();
    assert!(checked(&scenario).file().is_none());
    let file = checked(&set(&scenario, "fsync_failures=300").unwrap()).file().expect("it fails");
    assert_eq!(scenario.replay(&file).expect("it is a run").violation, file.violation);
    let broken = current::synced().breaks(Bug::NoSyncAfterRename, HAS_MANIFEST).into();
    let ordered = checked(&set(&broken, "write_order=prefix").unwrap());
    assert!(ordered.exhausted && ordered.file().is_none(), "{ordered}");
}

#[test]
fn the_settings_of_files_are_refused_in_a_world_without_files() {
    let plain = toys(quiet(1).crashes(1).power_losses(1), idle, listen);
    for fault in [FSYNC_FAILURES, FULL_DISKS, CORRUPTIONS, REPLACED_DISKS] {
        let refusal = format!("{} has no effect without files", fault.name);
        assert_refused(&plain.clone().into(), &format!("{}=1", fault.name), &refusal);
        let declared = plain.clone().fault_budget(fault, 1).check().to_string();
        assert!(declared.contains(&refusal), "{declared}");
    }
    assert_refused(&plain.into(), "write_order=prefix", "write_order has no effect without files");
}

#[test]
fn a_bad_budget_is_refused_by_name() {
    const OVERFLOWS: NamedFault = NamedFault::new("overflows", "an overflow");
    let scenario = call(&[]).fault_budget(OVERFLOWS, 1).into();
    for (settings, words) in [
        ("full_disks=10001", "full_disks"),
        ("full_disks=10001", "at most 10000"),
        ("overflows=10001", "overflows"),
        ("corruptions=-1", "corruptions"),
        ("evictions=1", "evictions"),
        ("overflow=1", "overflows"),
        ("fsync_failure=1", "fsync_failures"),
        ("breaks=1", "breaks has no effect without connections"),
        ("write_order=prefix", "write_order has no effect without files and `power_losses`"),
        ("write_order=sorted", "expected `any` or `prefix`"),
    ] {
        assert_refused(&scenario, settings, words);
    }
    assert_refused(&call(&[]).into(), "overflows=1", "overflows");
    let declared = call(&[]).fault_budget(OVERFLOWS, 10001).check().to_string();
    assert!(declared.contains("overflows must be at most 10000"), "{declared}");
}

#[test]
fn a_mistake_in_the_use_of_files_is_named() {
    for name in ["", ".", "..", "sub/log"] {
        let report = call(&[Create(name)]).check().to_string();
        assert!(report.contains("is not the name of a file in the node's directory"), "{report}");
    }
    let undeclared = Scenario::<Scripted>::with_config(Script::default()).nodes(1).clients(0);
    let report = undeclared.check().to_string();
    assert!(report.contains("file operations need `.files()` in the scenario"), "{report}");
}
