//! What a loss of power does to the files of a program.

mod async_io;
mod interpreter;
mod model;
mod pages;
mod points;
mod raw_calls;
mod real;
mod writeback;

use std::collections::BTreeSet;
use std::fs;

use seedbed_supervisor::disk::{Disk, PowerLoss, Uncovered};

use crate::common::MS;
use interpreter::{Machine, with_machine};

/// Asserts, for each script of `cases`, the listings that a power loss after it may leave. Each
/// script runs in a directory with the file `f`, which has `old`, and the empty directory `d`.
fn assert_outcomes(machine: &mut Machine<'_>, cases: &[(&str, &[&str])]) {
    for (script, expected) in cases {
        let expected = BTreeSet::from_iter(expected.iter().map(|state| state.to_string()));
        let mut found = BTreeSet::new();
        for seed in 0..300 {
            machine.reset(&[("f", b"old"), ("d/", b"")]);
            machine.run(script);
            machine.disk.lose_power(seed).unwrap();
            found.insert(machine.listing());
            if seed >= 8 && found.is_superset(&expected) {
                break;
            }
        }
        assert_eq!(found, expected, "{script}");
    }
    assert_eq!(machine.disk.uncovered(), []);
}

const OLD: &str = "d/ f=old";

#[test]
fn each_way_to_change_a_file_is_undone_unless_it_is_synced() {
    const NEW: &str = "d/ f=new";
    let cases: &[(&str, &[&str])] = &[
        ("write f new", &[OLD, NEW]),
        ("writev f ne w", &[OLD, NEW]),
        ("pwrite f 1 n", &[OLD, "d/ f=ond"]),
        ("pwritev f 1 n e", &[OLD, "d/ f=one"]),
        ("append f er", &[OLD, "d/ f=old0*2", "d/ f=older"]),
        ("pwrite-append f 0 er", &[OLD, "d/ f=old0*2", "d/ f=older"]),
        ("copy f f 3", &[OLD, "d/ f=old0*3", "d/ f=oldold"]),
        ("create f", &[OLD, "d/ f="]),
        ("creat f", &[OLD, "d/ f="]),
        ("truncate f 1", &[OLD, "d/ f=o"]),
        ("truncate /proc/self/cwd/f 1", &[OLD, "d/ f=o"]),
        ("ftruncate f 5", &[OLD, "d/ f=old0*2"]),
        ("fallocate f 0 0 9", &[OLD, "d/ f=old0*6"]),
        ("fallocate f 3 1 1", &[OLD, "d/ f=o0*1d"]),
        ("write f new; fsync f", &[NEW]),
        ("write f new; fdatasync f", &[NEW]),
        ("write f new; sync", &[NEW]),
        ("write f new; syncfs d", &[NEW]),
        ("write f new; msync f", &[NEW]),
        ("write f new; sync_file_range f", &[OLD, NEW]),
        ("write f new; fsync .", &[OLD, NEW]),
        ("write f new; write-dsync f a", &["d/ f=ald", "d/ f=aew"]),
        ("truncate f 0; write-sync f a", &["d/ f=a"]),
        ("refused f", &[OLD]),
    ];
    with_machine(Disk::new, |machine| assert_outcomes(machine, cases));
}

#[test]
fn each_way_to_change_a_folder_is_undone_unless_it_is_synced() {
    let cases: &[(&str, &[&str])] = &[
        ("create g; write g a; fsync g", &[OLD, "d/ f=old g=a"]),
        ("create d/g; fsync .", &[OLD, "d/ d/g= f=old"]),
        ("cd d; create g; fsync .; cd ..", &["d/ d/g= f=old"]),
        ("unlink f", &[OLD, "d/"]),
        ("write f new; unlink f", &[OLD, "d/ f=new", "d/"]),
        ("rename f d/g", &[OLD, "d/ d/g=old"]),
        ("rename f d/g; fsync d", &["d/ d/g=old"]),
        ("exchange f d", &[OLD, "d=old f/"]),
        ("link f g; unlink f", &[OLD, "d/ f=old g=old", "d/ g=old", "d/"]),
        ("link f g; sync; unlink f; unlink g; mkfifo d/p; fsync d", {
            &["d/ d/p| f=old g=old", "d/ d/p| f=old", "d/ d/p| g=old", "d/ d/p|"]
        }),
        ("symlink g l; sync; create l", &["d/ f=old l->g", "d/ f=old g= l->g"]),
        ("symlink f l; sync; unlink l", &["d/ f=old l->f", OLD]),
        ("mkfifo p; sync; unlink p", &["d/ f=old p|", OLD]),
        ("mkdir e; create e/g; fsync e", &[OLD, "d/ e/ e/g= f=old"]),
        ("rename f d/f; sync; unlink d/f; rmdir d", &["d/ d/f=old", "d/", ""]),
        ("rename d e; create e/g; fsync e", &["d/ d/g= f=old", "e/ e/g= f=old"]),
        ("mkdir d/e; sync; rename d/e e; rename d e/d", &["d/ e/ f=old", "e/ e/d/ f=old"]),
        ("tmpfile a g; fsync .", &["d/ f=old g=", "d/ f=old g=0*1", "d/ f=old g=a"]),
    ];
    with_machine(Disk::new, |machine| assert_outcomes(machine, cases));
}

#[test]
fn with_journaled_names_a_sync_covers_the_name_and_a_prefix_is_kept() {
    let cases: &[(&str, &[&str])] = &[
        ("mkdir e; create e/g; write e/g a; fsync e/g", &["d/ e/ e/g=a f=old"]),
        ("append f a; append f b", &[OLD, "d/ f=olda", "d/ f=oldab"]),
        ("create g; write g a; rename g f", &[OLD, "d/ f=old g=", "d/ f=old g=a", "d/ f=a"]),
        ("create g; write g a; rename g f; fsync .", &["d/ f=a"]),
        ("write f new; create g; fsync g", &["d/ f=old g=", "d/ f=new g="]),
    ];
    let disk = |folder: &_| Disk::new(folder).map(Disk::with_journaled_names);
    with_machine(disk, |machine| assert_outcomes(machine, cases));
}

#[test]
fn a_write_is_torn_only_between_sectors() {
    let cases: &[(&str, &[&str])] = &[
        ("write f a*600; sync; pwrite f 500 b*20", {
            &["d/ f=a*600", "d/ f=a*500b*12a*88", "d/ f=a*512b*8a*80", "d/ f=a*500b*20a*80"]
        }),
        ("append f a*600", {
            let cut = "d/ f=olda*509";
            &[OLD, cut, "d/ f=olda*5090*91", "d/ f=old0*509a*91", "d/ f=old0*600", "d/ f=olda*600"]
        }),
    ];
    with_machine(Disk::new, |machine| assert_outcomes(machine, cases));
}

#[test]
fn a_sync_covers_only_what_was_written_before_it_began() {
    let cases: &[(&str, &[&str])] =
        &[("write f new; write-during-fsync f a", &["d/ f=new", "d/ f=aew"])];
    with_machine(Disk::new, |machine| assert_outcomes(machine, cases));
}

#[test]
fn syncs_take_time_also_without_power_loss() {
    with_machine(
        |_| Ok(Disk::without_power_loss()),
        |machine| {
            machine.reset(&[("f", b"old")]);
            for script in ["fsync f", "fsync .", "sync", "write-sync f a", "write-dsync f b"] {
                let time = machine.run(script);
                assert!((MS / 2..6 * MS).contains(&time), "{script}: {time}");
            }
            assert_eq!(machine.run("write f new; create g; map f"), 0);
            assert_eq!(machine.disk.lose_power(0).unwrap(), PowerLoss::default());
            assert_eq!(machine.disk.uncovered(), []);
        },
    );
}

#[test]
fn a_crash_keeps_the_page_cache_and_ends_no_sync() {
    with_machine(Disk::new, |machine| {
        machine.reset(&[("f", b"old")]);
        machine.begin("write f new; fsync f");
        machine.restart();
        machine.run("append f er");
        assert_eq!(machine.listing(), "f=newer");
        let PowerLoss { kept, dropped, torn, .. } = machine.disk.lose_power(0).unwrap();
        assert_eq!(kept + dropped + torn, 2);
        assert_eq!(machine.disk.lose_power(0).unwrap().to_string(), "nothing is unsynced");
    });
}

#[test]
fn what_is_not_covered_is_named() {
    with_machine(Disk::new, |machine| {
        machine.reset(&[("a", b"1"), ("b", b"2"), ("c", b"3")]);
        machine.run("msync a; map-private a; create /dev/null; create /dev/stderr; memfd");
        assert_eq!(machine.disk.uncovered(), []);
        machine.run("map a; mprotect b; create ../x; rename c ../y");
        let named = Vec::from_iter(machine.disk.uncovered().iter().map(Uncovered::to_string));
        let expected = [
            "writes to a through a shared mapping",
            "writes to b through a shared mapping",
            "writes to ../x outside the node's folder",
            "writes to ../y outside the node's folder",
        ];
        assert_eq!(named, expected);
        (0..20).for_each(|number| _ = machine.run(&format!("create ../{number}")));
        assert_eq!(machine.disk.uncovered()[10..], [Uncovered::More]);
    });
}

#[test]
fn shared_memory_outlasts_a_power_loss_and_so_is_named() {
    with_machine(Disk::new, |machine| {
        let folder = tempfile::tempdir_in("/dev/shm").unwrap();
        let file = folder.path().join("data");
        machine.run(&format!("create {}", file.display()));
        assert_eq!(machine.disk.uncovered(), [Uncovered::OutsideFolder(file)]);
    });
}

#[test]
fn the_oldest_operations_are_written_back() {
    with_machine(Disk::new, |machine| {
        let descriptors = || fs::read_dir("/proc/thread-self/fd").unwrap().count();
        let before = descriptors();
        (0..300).for_each(|number| _ = machine.run(&format!("create {number}")));
        assert!(descriptors() < before + 260);
        machine.run("log 0 4200");
        let PowerLoss { kept, dropped, torn, .. } = machine.disk.lose_power(0).unwrap();
        assert_eq!(kept + dropped + torn, 4096);
        assert_eq!(fs::read_dir(&machine.folder).unwrap().count(), 300);

        // Space that is only reserved does not count.
        machine.run("write 1 a; fallocate 1 0 0 70000000; truncate 1 1");
        let PowerLoss { kept, dropped, torn, .. } = machine.disk.lose_power(0).unwrap();
        assert_eq!(kept + dropped + torn, 3);
    });
}

#[test]
fn a_power_loss_is_told_in_words() {
    for (dropped, torn, kept, expected) in [
        (3, 1, 2, "3 unsynced operations are lost, 1 is torn and 2 are kept"),
        (1, 0, 1, "1 unsynced operation is lost and 1 is kept"),
        (0, 0, 2, "2 unsynced operations are kept"),
    ] {
        assert_eq!(PowerLoss { kept, dropped, torn, files: Vec::new() }.to_string(), expected);
    }
}

#[test]
fn a_power_loss_gives_the_age_of_each_lost_operation() {
    with_machine(Disk::new, |machine| {
        let mut words_at = |seconds: u64| {
            for seed in 0.. {
                machine.reset(&[("f", b"old"), ("d/", b"")]);
                // Each script begins a second after the one before.
                for script in ["write f new", "create d/g", "append f er"] {
                    machine.run(script);
                }
                machine.disk.set_time(machine.now + seconds * 1_000 * MS);
                let loss = machine.disk.lose_power(seed).unwrap();
                if loss.dropped == 3 {
                    return loss.to_string();
                }
            }
            unreachable!()
        };
        let lost = "3 unsynced operations are lost";
        assert_eq!(words_at(1), format!("{lost} (f, 3.000 s and 1.000 s old; d/g, 2.000 s old)"));
        let old = "(f, 36.000 s and 34.000 s old; d/g, 35.000 s old)";
        let note = "By default, Linux writes a change back within 35 s";
        assert_eq!(words_at(34), format!("{lost} {old}. {note}"));
    });
}
