//! Which system calls are points, and what a step does that ends at one.

use seedbed_supervisor::Rules;
use seedbed_supervisor::disk::Disk;
use seedbed_supervisor::point::CallKind;

use super::interpreter::{with_machine, with_machine_under};

#[test]
fn each_call_that_changes_or_syncs_a_file_is_one_point() {
    let cases = [
        ("write f a; writev f a b; pwrite f 1 a; copy f f 3", "write f; write f; write f; write f"),
        ("create g; create g; creat f; truncate f 1", "create g; truncate f; truncate f"),
        ("ftruncate f 1; fallocate f 0 0 9", "truncate f; allocate f"),
        ("mkdir e; link f e/g; symlink f l; mkfifo p", "create e; create e/g; create l; create p"),
        ("cd d; rename ../f g; unlink g; cd ..; rmdir d", "rename f to d/g; remove d/g; remove d"),
        ("fsync f; fdatasync d; fsync .; msync f; sync", "sync f; sync d; sync .; sync f; sync"),
        ("write-dsync f a; tmpfile a g", "write f; sync f; create g"),
        ("sync_file_range f", "sync_file_range f"),
        ("create ../outside; create /dev/null; memfd; map f", ""),
    ];
    with_machine(Disk::new, |machine| {
        for stops in [false, true] {
            machine.points.stops.set(stops);
            for (script, expected) in cases {
                machine.reset(&[("f", b"old"), ("d/", b"")]);
                machine.run(script);
                assert_eq!(machine.points.seen.take().join("; "), expected, "{script}");
            }
        }
    });
}

#[test]
fn opening_and_reading_are_points_on_request_and_each_kind_can_fail() {
    with_machine_under(Rules::V6, super::writeback::posix, |machine| {
        machine.reset(&[("f", b"old"), ("d/", b"")]);
        machine.run("read f");
        assert_eq!(machine.points.seen.take(), [""; 0]);
        machine.points.has_reads.set(true);
        machine.restart();
        machine.run("read f; create g; fsync d; read /dev/zero");
        assert_eq!(machine.points.seen.take(), ["open f", "read f", "create g", "sync d"]);
        for (kind, script) in [
            (CallKind::Open, "failing create f"),
            (CallKind::Read, "failing read f"),
            (CallKind::Create, "failing mkdir e"),
            (CallKind::Rename, "failing rename g f"),
        ] {
            machine.points.failing.set(Some(kind));
            machine.run(script);
            assert_eq!(machine.listing(), "d/ f=old g=", "{script}");
        }
    });
}

#[test]
fn a_file_without_a_name_has_points_on_the_current_disk() {
    with_machine(super::writeback::posix, |machine| {
        machine.reset(&[]);
        machine.run("tmpfile a g; memfd");
        assert_eq!(machine.points.seen.take().join("; "), "write (unnamed); create g");
    });
}

#[test]
fn a_step_ends_before_its_call_and_an_image_names_what_it_lacks() {
    with_machine(super::writeback::posix, |machine| {
        machine.reset(&[("f", b"old")]);
        machine.run("create g");
        machine.points.stops.set(true);
        let output = machine.begin("rename g f");
        assert_eq!(output.point.unwrap().to_string(), "rename g to f");
        assert_eq!(machine.listing_of(&machine.disk.crash_image()), "f=old g=");
        let image = machine.disk.images_to_try(0).remove(0);
        assert_eq!(Vec::from_iter(image.lost.iter().map(ToString::to_string)), ["create g"]);
        assert_eq!(
            (machine.listing_of(&image), machine.listing()),
            ("f=old".into(), "f=old g=".into())
        );
    });
}

#[test]
fn a_full_disk_cuts_a_write_at_a_page_and_a_small_append_in_its_middle() {
    with_machine(super::writeback::posix, |machine| {
        machine.points.shortens.set(true);
        for (script, expected) in [
            ("writev f a*4000 a*200", "f=a*4096"),
            ("writev f a*16000 b*384", "f=a*8192"),
            ("pwritev f 3 ab cdef", "f=oldabc"),
            ("copy f f 3", "f=oldo"),
            ("writev f a b", "f=abd"),
            // This command goes on after each short write.
            ("append f abcd", "f=oldabcd"),
        ] {
            machine.reset(&[("f", b"old")]);
            machine.run(script);
            assert_eq!(machine.listing(), expected, "{script}");
            assert_eq!(machine.listing_of(&machine.disk.images_to_try(0)[0]), "f=old", "{script}");
            machine.disk.lose_power(0).unwrap();
        }
    });
}
