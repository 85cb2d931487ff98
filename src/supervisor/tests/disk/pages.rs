//! What is lost by pages: writes through a shared mapping, and those of a sync that fails.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use seedbed_supervisor::disk::{Disk, Uncovered};
use seedbed_supervisor::point::CallKind;

use super::interpreter::{Machine, with_machine};

/// The first contents of the file `f`, which has two pages.
const OLD: &str = "f=o*8192";

fn posix(folder: &Path) -> io::Result<Disk> {
    Disk::new(folder).map(Disk::with_mapped_pages)
}

fn journaled(folder: &Path) -> io::Result<Disk> {
    posix(folder).map(Disk::with_journaled_names)
}

/// Asserts, for each script of `cases`, the listings that `fault` may leave after it. The first
/// sync of a script fails if it has a command that is `failing`.
fn assert_outcomes(machine: &mut Machine<'_>, fault: fn(&Disk, u64), cases: &[(&str, &[&str])]) {
    for (script, expected) in cases {
        let outcome = |seed| {
            machine.reset(&[("f", &[b'o'; 8192])]);
            machine.points.failing.set(script.contains("failing").then_some(CallKind::Sync));
            machine.run(script);
            fault(&machine.disk, seed);
            let listing = machine.listing();
            machine.disk.lose_power(0).unwrap();
            listing
        };
        let expected = BTreeSet::from_iter(expected.iter().map(|state| state.to_string()));
        assert_eq!(BTreeSet::from_iter((0..80).map(outcome)), expected, "{script}");
    }
    assert_eq!(machine.disk.uncovered(), []);
}

fn power_loss(disk: &Disk, seed: u64) {
    disk.lose_power(seed).unwrap();
}

#[test]
fn writes_through_a_mapping_are_lost_by_pages_in_any_order_unless_they_are_synced() {
    const FIRST: &str = "f=o*4095ao*4096";
    const SECOND: &str = "f=o*4096ao*4095";
    const BOTH: &str = "f=o*4095a*2o*4095";
    let cases: &[(&str, &[&str])] = &[
        ("store f 4095 aa", &[OLD, FIRST, SECOND, BOTH]),
        ("store f 4095 aa; fsync f", &[BOTH]),
        ("store f 4095 aa; sync", &[BOTH]),
        ("store f 4095 aa; msync f 4096", &[SECOND, BOTH]),
        ("store f 4095 a; fsync f; store f 4096 a", &[FIRST, BOTH]),
        ("map f; pwrite f 4095 a; fsync f; store f 4095 o", &[FIRST, OLD]),
        ("store f 4095 aa; ftruncate f 4096; fsync f", &["f=o*4095a"]),
    ];
    with_machine(posix, |machine| assert_outcomes(machine, power_loss, cases));
    with_machine(journaled, |machine| assert_outcomes(machine, power_loss, cases));
}

#[test]
fn a_mapped_file_that_is_too_large_to_watch_is_named() {
    with_machine(posix, |machine| {
        machine.reset(&[("f", &vec![b'o'; 65 << 20])]);
        machine.run("store f 0 a");
        assert_eq!(machine.disk.uncovered(), [Uncovered::SharedMapping("f".into())]);
    });
}

#[test]
fn a_failed_sync_loses_pages_that_no_later_sync_writes_unless_they_are_written_again() {
    let any = [OLD, "f=o*4095ao*4096", "f=o*4096ao*4095", "f=o*4095a*2o*4095"];
    let cases: &[(&str, &[&str])] = &[
        ("pwrite f 4095 aa; failing fsync f", &any),
        ("pwrite f 4095 aa; failing fsync f; fsync f; sync", &any),
        ("store f 4095 aa; failing fsync f; fsync f", &any),
        ("pwrite f 4095 aa; failing fsync f; pwrite f 0 b; fsync f", {
            &["f=bo*4094ao*4096", "f=bo*4094a*2o*4095"]
        }),
        ("append f ab; failing fdatasync f", &["f=o*81920*2", "f=o*8192ab"]),
        ("append f a; failing fsync f; append f b; fsync f", &["f=o*8192ab"]),
        ("failing write-dsync f a", &[OLD, "f=ao*8191"]),
    ];
    let evict = |disk: &Disk, _| _ = disk.evict_lost_pages().unwrap();
    with_machine(posix, |machine| assert_outcomes(machine, evict, cases));
    with_machine(journaled, |machine| assert_outcomes(machine, power_loss, cases));
}

#[test]
fn the_page_cache_keeps_what_a_failed_sync_has_lost_and_a_failed_write_changes_nothing() {
    with_machine(posix, |machine| {
        for (kind, script, expected) in [
            (CallKind::Sync, "write f new; failing fsync f", "f=new"),
            (CallKind::Write, "failing write f new", "f=old"),
        ] {
            machine.reset(&[("f", b"old")]);
            machine.points.failing.set(Some(kind));
            machine.run(script);
            assert_eq!(machine.listing(), expected);
            machine.disk.lose_power(0).unwrap();
        }
    });
}
