//! Files: the page cache, syncs, power losses, and the faults of disks.

use std::collections::BTreeSet;

use seedbed::files::{CORRUPTIONS, FSYNC_FAILURES, FULL_DISKS, REPLACED_DISKS, WriteOrder};
use seedbed::prelude::*;
use seedbed::world::{Action, ActionKind, World};

use crate::files::script::Command::{self, *};
use crate::files::script::{Script, Scripted};
use crate::toys::{N0, N1, go};

use Step::{Complete, Crash, PowerLoss, Torn};

/// A step of a run, with any choices and named faults. A restart follows each kind of crash.
#[derive(Clone, Copy)]
enum Step {
    /// The next call is performed completely.
    Complete,
    /// The process crashes in the middle of the next call.
    Torn,
    Crash,
    PowerLoss,
}

impl Step {
    fn matches(self, action: &Action) -> bool {
        match (self, action.did, action.torn) {
            (Complete, ActionKind::Call(..), None) => true,
            (Torn, ActionKind::Call(..), Some(torn)) => !torn.loses_saves,
            (Crash, ActionKind::Crash(_, false), _) => true,
            (PowerLoss, ActionKind::Crash(_, true), _) => true,
            _ => false,
        }
    }
}

/// The start in which all boots complete.
fn started(scenario: &Scenario<Scripted>) -> World {
    World::started(&scenario.instance(), &[]).expect("no boot makes a choice").0
}

fn successors(world: &World, is_wanted: impl Fn(&Action) -> bool) -> Vec<World> {
    let wanted = world.enabled().into_iter().filter(is_wanted);
    wanted.map(|action| world.after(&action).unwrap()).collect()
}

fn report(world: &World, node: NodeId) -> Option<&str> {
    Some(&System::<Scripted>::of(&world.system).state(node)?.report)
}

/// For each run with these steps, the node's report after each of them.
fn runs(scenario: &Scenario<Scripted>, steps: &[Step]) -> BTreeSet<Vec<String>> {
    let is_restart = |it: &Action| matches!(it.did, ActionKind::Restart(_)) && it.torn.is_none();
    let mut runs = vec![(started(scenario), Vec::new())];
    for step in steps {
        for (world, earlier) in std::mem::take(&mut runs) {
            for next in successors(&world, |action| step.matches(action)) {
                let is_up = report(&next, N0).is_some();
                for end in if is_up { vec![next] } else { successors(&next, is_restart) } {
                    let reports = [&earlier[..], &[report(&end, N0).unwrap().to_owned()]].concat();
                    runs.push((end, reports));
                }
            }
        }
    }
    runs.into_iter().map(|(_, reports)| reports).collect()
}

/// All reports that the node can have after these steps, in ascending order.
fn last_reports(scenario: &Scenario<Scripted>, steps: &[Step]) -> Vec<String> {
    let last = runs(scenario, steps).into_iter().filter_map(|mut reports| reports.pop());
    BTreeSet::from_iter(last).into_iter().collect()
}

/// All reports of these steps in each run, in ascending order.
fn all_reports(scenario: &Scenario<Scripted>, steps: &[Step]) -> Vec<String> {
    runs(scenario, steps).into_iter().map(|reports| reports.join(" | ")).collect()
}

/// A node that starts with the durable file `a=[1]`, and may crash.
fn calls(calls: &[&[Command]]) -> Scenario<Scripted> {
    Script::of_calls(calls).with_file("a", &[1]).scenario().crashes(2).torn(1).power_losses(2)
}

fn ordered(scenario: Scenario<Scripted>) -> Scenario<Scripted> {
    scenario.schedule(|it| it.write_order(WriteOrder::Prefix))
}

/// What a power loss can leave of `a=[1]` and these commands.
fn after_power_loss(commands: &[Command]) -> Vec<String> {
    last_reports(&calls(&[commands]), &[Complete, PowerLoss])
}

fn after_ordered_power_loss(commands: &[Command]) -> Vec<String> {
    last_reports(&ordered(calls(&[commands])), &[Complete, PowerLoss])
}

#[test]
fn reads_see_each_operation_at_once() {
    let cases: [(&[Command], &str); 7] = [
        (&[Create("b")], "a=[1] b=[]"),
        (&[Append("a", 2)], "a=[1 2]"),
        (&[Overwrite("a", 0, 2)], "a=[2]"),
        (&[Truncate("a", 0)], "a=[]"),
        (&[Truncate("a", 2)], "a=[1 ?]"),
        (&[Create("b"), Rename("a", "b")], "b=[1]"),
        (&[Remove("a")], ""),
    ];
    for (commands, files) in cases {
        assert_eq!(last_reports(&calls(&[commands, &[ReadAll]]), &[Complete; 2]), [files]);
    }
}

#[test]
fn each_node_has_its_own_directory() {
    let world = started(&calls(&[&[Create("b")]]).nodes(2));
    let crashed = go(&world, &["p0#0 calls 0 at n0", "n0 crashes", "n1 crashes"]);
    let back = go(&crashed, &["n0 restarts", "n1 restarts"]);
    assert_eq!([N0, N1].map(|node| report(&back, node)), [Some("a=[1] b=[]"), Some("a=[1]")]);
}

#[test]
fn a_torn_step_ends_between_any_two_operations() {
    let scenario = calls(&[&[Append("a", 2), Create("b"), Rename("a", "c")]]);
    let expected = ["a=[1 2]", "a=[1 2] b=[]", "a=[1]", "b=[] c=[1 2]"];
    assert_eq!(last_reports(&scenario, &[Torn]), expected);
}

#[test]
fn an_operation_that_changes_nothing_is_no_effect() {
    let idle = [Read("a"), Truncate("a", 1), Rename("a", "a"), Fsync("a"), FsyncDir, Remove("b")];
    let world = started(&calls(&[&idle]));
    let tears = Vec::from_iter(world.enabled().iter().filter_map(|it| Some(it.torn?.kept)));
    assert_eq!(tears, [0], "the reply is the only effect");
}

#[test]
fn a_crash_keeps_the_page_cache() {
    let scenario = calls(&[&[Append("a", 2)]]);
    assert_eq!(last_reports(&scenario, &[Complete, Crash]), ["a=[1 2]"]);
    let later = last_reports(&scenario, &[Complete, Crash, PowerLoss]);
    assert_eq!(later, ["a=[1 2]", "a=[1 ?]", "a=[1]"], "the record is still unsynced");
}

#[test]
fn fsync_makes_the_records_of_one_file_durable_but_not_its_name() {
    let commands = [Truncate("a", 0), Create("b"), Append("b", 2), Fsync("b")];
    assert_eq!(after_power_loss(&commands), ["a=[1]", "a=[1] b=[2]", "a=[]", "a=[] b=[2]"]);
    let truncated = after_power_loss(&[Truncate("a", 0), Rename("a", "b"), Fsync("b")]);
    assert_eq!(truncated, ["a=[]", "b=[]"]);
}

#[test]
fn fsync_dir_makes_names_durable_but_no_records() {
    let commands = [Create("b"), Append("b", 2), Rename("b", "c"), Remove("a"), FsyncDir];
    assert_eq!(after_power_loss(&commands), ["c=[2]", "c=[?]", "c=[]"]);
}

#[test]
fn in_prefix_order_a_sync_makes_all_earlier_operations_durable() {
    let of_file = [Create("b"), Append("b", 2), Remove("a"), Fsync("b")];
    assert_eq!(after_ordered_power_loss(&of_file), ["a=[1] b=[2]", "b=[2]"]);
    let of_directory = [Append("a", 2), Create("b"), Truncate("a", 0), FsyncDir];
    assert_eq!(after_ordered_power_loss(&of_directory), ["a=[1 2] b=[]", "a=[] b=[]"]);
}

#[test]
fn a_power_loss_keeps_loses_or_tears_each_write() {
    assert_eq!(after_power_loss(&[Overwrite("a", 0, 2)]), ["a=[1]", "a=[2]", "a=[?]"]);
    let in_order = after_power_loss(&[Append("a", 2), Truncate("a", 0)]);
    assert_eq!(in_order, ["a=[1 2]", "a=[1 ?]", "a=[1]", "a=[]"]);
}

#[test]
fn a_write_beyond_the_end_leaves_corrupt_records() {
    let sparse = calls(&[&[Overwrite("a", 2, 3), ReadAll]]);
    assert_eq!(last_reports(&sparse, &[Complete]), ["ok, a=[1 ? 3]"]);
    let files = after_power_loss(&[Append("a", 2), Append("a", 3)]);
    let with_third = Vec::from_iter(files.iter().filter(|it| it.contains('3')));
    assert_eq!(with_third, ["a=[1 2 3]", "a=[1 ? 3]"]);
}

#[test]
fn an_operation_belongs_to_its_file_and_not_to_a_name() {
    let renamed = after_power_loss(&[Rename("a", "b"), Rename("b", "c")]);
    assert_eq!(renamed, ["a=[1]", "b=[1]", "c=[1]"], "a file has one name");
    let replaced = after_power_loss(&[Create("b"), Rename("b", "a")]);
    assert_eq!(replaced, ["a=[1]", "a=[1] b=[]", "a=[]"]);
    let written = after_power_loss(&[Rename("a", "b"), Create("a"), Append("a", 2), Fsync("a")]);
    assert_eq!(written, ["a=[1]", "a=[2]", "a=[2] b=[1]", "b=[1]"], "each file has its records");
}

#[test]
fn a_removal_takes_a_name_only_from_its_own_file() {
    let script = Script::of_calls(&[&[Rename("a", "b"), Remove("b")]]);
    let script = script.with_file("a", &[1]).with_file("b", &[2]).with_file("c", &[]);
    let files = last_reports(&script.scenario().crashes(1).power_losses(1), &[Complete, PowerLoss]);
    assert_eq!(files, ["a=[1] b=[2] c=[]", "b=[1] c=[]", "c=[]"]);
}

#[test]
fn in_prefix_order_only_the_write_after_the_prefix_is_torn() {
    let files = after_ordered_power_loss(&[Append("a", 2), Create("b"), Append("b", 3)]);
    let expected =
        ["a=[1 2]", "a=[1 2] b=[3]", "a=[1 2] b=[?]", "a=[1 2] b=[]", "a=[1 ?]", "a=[1]"];
    assert_eq!(files, expected);
}

#[test]
fn a_failed_fsync_leaves_nothing_for_the_next_one() {
    // The new file lets the node lose power although all records are synced.
    let commands = [Append("a", 2), Fsync("a"), Fsync("a"), Read("a"), Create("b"), Remove("b")];
    let scenario = calls(&[&commands]).fault_budget(FSYNC_FAILURES, 2);
    let mut reports = all_reports(&scenario, &[Complete, PowerLoss]);
    reports.retain(|report| !report.contains("b="));
    let expected = [
        "ok, Io, ok, a=[1 2], ok, ok | a=[1 2]",
        "ok, Io, ok, a=[1 2], ok, ok | a=[1 ?]",
        "ok, Io, ok, a=[1 2], ok, ok | a=[1]",
        "ok, Io, ok, a=[1 ?], ok, ok | a=[1 ?]",
        "ok, Io, ok, a=[1 ?], ok, ok | a=[1]",
        "ok, Io, ok, a=[1], ok, ok | a=[1]",
        "ok, ok, ok, a=[1 2], ok, ok | a=[1 2]",
    ];
    assert_eq!(reports, expected);
}

#[test]
fn a_failed_fsync_writes_loses_or_tears_each_page() {
    let commands = [Overwrite("a", 0, 2), Append("a", 3), Fsync("a")];
    let scenario = calls(&[&commands]).fault_budget(FSYNC_FAILURES, 1);
    let any = ["1 3", "1 ?", "1", "2 ?", "2", "? 3", "? ?", "?"].map(|it| format!("a=[{it}]"));
    assert_eq!(last_reports(&scenario, &[Complete, PowerLoss]), any);
    let prefix = last_reports(&ordered(scenario), &[Complete, PowerLoss]);
    assert_eq!(prefix, ["a=[1]", "a=[2 ?]", "a=[2]", "a=[?]"]);
}

#[test]
fn what_a_failed_fsync_left_in_the_page_cache_may_be_evicted_at_any_read() {
    let script: [&[Command]; 3] = [&[Overwrite("a", 0, 2), Fsync("a")], &[Read("a")], &[Read("a")]];
    let scenario = calls(&script).fault_budget(FSYNC_FAILURES, 1);
    let expected = [
        "ok, Io | a=[1] | a=[1]",
        "ok, Io | a=[2] | a=[1]",
        "ok, Io | a=[2] | a=[2]",
        "ok, Io | a=[2] | a=[?]",
        "ok, Io | a=[?] | a=[?]",
        "ok, ok | a=[2] | a=[2]",
    ];
    assert_eq!(all_reports(&scenario, &[Complete; 3]), expected);
}

#[test]
fn a_dirty_page_is_not_evicted() {
    let commands = [Overwrite("a", 0, 2), Fsync("a"), Overwrite("a", 0, 3), Read("a")];
    let reports = last_reports(&calls(&[&commands]).fault_budget(FSYNC_FAILURES, 1), &[Complete]);
    assert_eq!(reports, ["ok, Io, ok, a=[3]", "ok, ok, ok, a=[3]"]);
}

#[test]
fn a_full_disk_fails_a_write_into_a_hole() {
    let commands = [Truncate("a", 2), Fsync("a"), Overwrite("a", 1, 2), Read("a")];
    let reports = last_reports(&calls(&[&commands]).fault_budget(FULL_DISKS, 1), &[Complete]);
    assert_eq!(reports, ["ok, ok, NoSpace, a=[1 ?]", "ok, ok, ok, a=[1 2]"]);
}

/// Traces of earlier releases count only the writes that extend a file.
#[test]
fn a_write_into_a_hole_shifts_no_full_disk_of_a_stored_trace() {
    let commands = [Truncate("a", 2), Overwrite("a", 1, 2), Append("a", 3)];
    let world = started(&calls(&[&commands]).fault_budget(FULL_DISKS, 1));
    for (ordinal, expected) in [(0, "ok, ok, NoSpace"), (10_000, "ok, NoSpace, ok")] {
        let step = format!("p0#0 calls 0 at n0, choosing 0, injecting full_disks#{ordinal}");
        assert_eq!(report(&go(&world, &[&step]), N0), Some(expected));
    }
}

#[test]
fn a_full_disk_fails_no_write_over_an_intact_record() {
    let commands = [Overwrite("a", 0, 2), Create("b"), Append("a", 3), Read("a")];
    let reports = last_reports(&calls(&[&commands]).fault_budget(FULL_DISKS, 2), &[Complete]);
    let expected = ["ok, ok, NoSpace, a=[2 ?]", "ok, ok, NoSpace, a=[2]", "ok, ok, ok, a=[2 3]"];
    assert_eq!(reports, expected);
}

#[test]
fn a_corrupted_record_stays_corrupt_until_it_is_written() {
    let script: [&[Command]; 2] = [&[Read("a"), Create("b"), Remove("b")], &[Overwrite("a", 0, 2)]];
    let scenario = calls(&script).fault_budget(CORRUPTIONS, 1);
    let mut reports = all_reports(&scenario, &[Complete, PowerLoss, Complete, Crash]);
    reports.retain(|report| report.starts_with("a=[?]") && !report.contains("b="));
    assert_eq!(reports, ["a=[?], ok, ok | a=[?] | ok | a=[2]"]);
}

#[test]
fn only_a_durable_record_without_an_unsynced_write_is_corrupted() {
    let commands = [Append("a", 2), Fsync("a"), Overwrite("a", 0, 1), Append("a", 3)];
    let scenario = calls(&[&commands, &[Read("a")]]).fault_budget(CORRUPTIONS, 2);
    assert_eq!(last_reports(&scenario, &[Complete; 2]), ["a=[1 2 3]", "a=[1 ? 3]"]);
}

#[test]
fn a_replaced_disk_has_no_files() {
    let script = Script::of_calls(&[&[Create("a"), Append("a", 1), Fsync("a"), FsyncDir]]);
    let scenario = script.scenario().crashes(1).fault_budget(REPLACED_DISKS, 1);
    assert_eq!(last_reports(&scenario, &[Complete, Crash]), ["", "a=[1]"]);
}

#[test]
fn a_missing_file_is_an_error_that_changes_nothing() {
    let commands = [
        Read("b"),
        Append("b", 2),
        Overwrite("b", 0, 2),
        Truncate("b", 0),
        Rename("b", "a"),
        Rename("b", "b"),
        Remove("b"),
        Fsync("b"),
    ];
    for command in commands {
        let scenario = calls(&[&[command, ReadAll]]);
        assert_eq!(last_reports(&scenario, &[Complete]), ["NotFound, a=[1]"], "{command:?}");
        assert!(runs(&scenario, &[Complete, PowerLoss]).is_empty(), "{command:?} is unsynced");
    }
}

#[test]
fn create_truncates_a_file_that_exists() {
    let reports = all_reports(&calls(&[&[Create("a"), ReadAll, FsyncDir]]), &[Complete, PowerLoss]);
    assert_eq!(reports, ["ok, a=[], ok | a=[1]", "ok, a=[], ok | a=[]"]);
}

#[test]
fn the_first_boot_of_each_node_may_be_torn_within_the_budgets() {
    let downs = |scenario: Scenario<Scripted>| {
        let instance = scenario.nodes(2).instance();
        let down = |(world, _)| [N0, N1].map(|node| report(&world, node).is_none());
        Vec::from_iter(BTreeSet::from_iter(World::starts(&instance).map(down)))
    };
    assert_eq!(downs(calls(&[]).torn(0)), [[false, false]]);
    assert_eq!(downs(calls(&[])), [[false, false], [false, true], [true, false]]);
    assert_eq!(downs(calls(&[]).torn(2)).len(), 4);
    let spared = calls(&[]).schedule(|it| it.faulty_nodes([N1]));
    assert_eq!(downs(spared), [[false, false], [false, true]]);
}

#[test]
fn a_node_that_is_down_may_lose_power_once_if_it_has_unsynced_operations() {
    let is_power_loss = |action: &Action| PowerLoss.matches(action);
    let losses = |scenario: Scenario<Scripted>| {
        successors(&go(&started(&scenario), &["p0#0 calls 0 at n0"]), is_power_loss)
    };
    let exits = || calls(&[&[Append("a", 2), Exit]]);
    let files = last_reports(&exits(), &[Complete]);
    assert_eq!(files, ["a=[1 2]"], "an exit keeps the page cache");
    let [lost] = &losses(exits())[..] else { panic!("there is one power loss") };
    assert!(successors(lost, is_power_loss).is_empty());
    let booted = successors(lost, |action| action.torn.is_none());
    let files = BTreeSet::from_iter(booted.iter().filter_map(|world| report(world, N0)));
    assert_eq!(files, ["a=[1 2]", "a=[1 ?]", "a=[1]"].into());
    assert!(losses(exits().power_losses(0)).is_empty());
    assert!(losses(calls(&[&[Append("a", 2), Fsync("a"), Exit]])).is_empty());
}
