//! The rules of `docs/reference/disk.md`, each with all states that a power loss may leave.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use seedbed_supervisor::disk::Disk;

use super::interpreter::with_machine;

pub type Model = fn(&Path) -> io::Result<Disk>;

pub fn posix(folder: &Path) -> io::Result<Disk> {
    Ok(Disk::new(folder)?.with_mapped_pages().with_sector_writeback())
}

pub fn journaled(folder: &Path) -> io::Result<Disk> {
    posix(folder).map(Disk::with_journaled_names)
}

/// Asserts the listings that seeds draw after each script, which begins with `f=old`. A search
/// must try no others.
fn assert_states(model: Model, cases: &[(&str, &[&str])]) {
    with_machine(model, |machine| {
        for (script, expected) in cases {
            machine.reset(&[("f", b"old")]);
            machine.run(script);
            let (disk, mut signatures) = (&machine.disk, BTreeSet::new());
            let images = (0..2_000).map(|seed| disk.image(seed)).chain(disk.images_to_try(0));
            let distinct = images.filter(|image| signatures.insert(image.signature));
            let found = BTreeSet::from_iter(distinct.map(|image| machine.listing_of(&image)));
            assert_eq!(found, expected.iter().map(|it| it.to_string()).collect(), "{script}");
            disk.lose_power(0).unwrap();
        }
    });
}

#[test]
fn a_sector_holds_a_prefix_of_its_writes() {
    let cases: &[(&str, &[&str])] = &[
        ("pwrite f 2 a; pwrite f 0 b", &["f=old", "f=ola", "f=bla"]),
        ("write f new; write-dsync f a", &["f=aew"]),
    ];
    assert_states(posix, cases);
    assert_states(journaled, cases);
}

#[test]
fn sectors_and_lengths_reach_the_disk_in_any_order() {
    let cases: &[(&str, &[&str])] = &[
        ("write f o*600; fsync f; pwrite f 599 a; write f b", {
            &["f=o*600", "f=o*599a", "f=bo*599", "f=bo*598a"]
        }),
        ("append f a; write f b", &["f=old", "f=old0*1", "f=olda", "f=bld", "f=blda"]),
        ("ftruncate f 5; write f b", &["f=old", "f=old0*2", "f=bld", "f=bld0*2"]),
    ];
    assert_states(posix, cases);
    assert_states(journaled, cases);
}

#[test]
fn a_file_grows_to_the_end_of_a_write_or_of_a_page() {
    let states = ["f=old", "f=old0*4093", "f=old0*4998", "f=old0*4997a"];
    assert_states(journaled, &[("pwrite f 5000 a", &states)]);
}

#[test]
fn names_and_truncations_are_committed_in_their_order() {
    let cases: &[(&str, &[&str])] = &[
        ("link f g; unlink f", &["f=old", "f=old g=old", "g=old"]),
        ("create g; truncate f 0; unlink g", &["f=old", "f=old g=", "f= g=", "f="]),
        ("fallocate f 0 0 5; create g", &["f=old", "f=old0*2", "f=old0*2 g="]),
        ("ftruncate f 64000; fsync f; create g; fallocate f 3 0 64000", {
            &["f=old0*63997", "f=old0*63997 g=", "f=0*64000 g="]
        }),
        ("rename f g; append g a", &["f=old", "g=old", "g=old0*1", "g=olda"]),
    ];
    assert_states(journaled, cases);
}

#[test]
fn a_sync_commits_the_journal_up_to_the_last_change_of_its_file() {
    let cases: &[(&str, &[&str])] = &[
        ("mkdir e; create e/g; write e/g a; fdatasync e/g", &["e/ e/g=a f=old"]),
        ("create g; append f a; fdatasync f", &["f=olda g="]),
        ("truncate f 0; create g; fsync .", &["f= g="]),
        ("rename f g; fsync g", &["g=old"]),
        ("rename f g; fdatasync g", &["f=old", "g=old"]),
        ("link f g; fdatasync g", &["f=old", "f=old g=old"]),
        ("create g; write f a; fdatasync f", &["f=ald", "f=ald g="]),
        ("write f new; create g; fsync g", &["f=old g=", "f=new g="]),
    ];
    assert_states(journaled, cases);
}

#[test]
fn a_lost_truncation_changes_only_the_page_at_its_cut() {
    let cases: &[(&str, &[&str])] = &[
        ("create f; write f a", &["f=old", "f=", "f=0*1", "f=a"]),
        ("truncate f 1", &["f=old", "f=o0*2", "f=o"]),
    ];
    assert_states(journaled, cases);
}

#[test]
fn a_rename_makes_no_data_durable() {
    let cases: &[(&str, &[&str])] = &[
        ("create g; write g a; rename g f; fsync .", &["f=", "f=0*1", "f=a"]),
        ("create g; write g a; fsync g; rename g f", &["f=old g=a", "f=a"]),
    ];
    assert_states(journaled, cases);
}

#[test]
fn a_kill_cuts_a_write_at_the_end_of_a_page() {
    with_machine(journaled, |machine| {
        for (script, expected) in [
            ("append f a*9000", &["f=olda*4093", "f=olda*8189"][..]),
            ("append f a*4093", &[]),
            ("append f a*9000; fallocate f 3 0 8192", &[]),
            ("append f a*9000; create g; fsync g", &[]),
        ] {
            machine.reset(&[("f", b"old")]);
            machine.run(script);
            let images = machine.disk.images_of_cut_write();
            assert_eq!(Vec::from_iter(images.iter().map(|it| machine.listing_of(it))), expected);
            machine.disk.lose_power(0).unwrap();
        }
    });
}

#[test]
fn a_search_tries_a_header_without_the_body_that_has_extended_its_file() {
    with_machine(journaled, |machine| {
        machine.run("create f; append f a*8192; write f h");
        let images = machine.disk.images_to_try(0);
        assert!(images.iter().any(|it| machine.listing_of(it) == "f=ha*5110*7680"));
    });
}
