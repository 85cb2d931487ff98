//! Asynchronous I/O and `pwritev2` give the results of Linux, and follow the disk's model.

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;
use std::thread;
use std::time::Duration;

use nix::libc::*;
use rustix::event::{EventfdFlags, eventfd};
use seedbed_supervisor::Rules;
use seedbed_supervisor::point::CallKind;

use super::interpreter::with_machine_under;
use super::raw_calls::{
    Context, FSYNC, PREAD, PWRITE, PWRITEV, address, address_of_output, request, syscall, write,
};
use super::writeback::posix;
use super::{OLD, assert_outcomes};
use crate::common::{guest, lines};

/// Makes requests in the empty `folder`, and describes their results.
fn observations(folder: &Path) -> Vec<String> {
    let path = folder.join("f");
    fs::write(&path, "0123456789").unwrap();
    let file = File::options().read(true).write(true).open(&path).unwrap();
    let read_only = File::open(&path).unwrap();
    let context = Context::new().unwrap();
    let mut seen = Vec::new();
    let mut note = |name: &str, result: io::Result<i64>| {
        let contents = fs::read_to_string(&path).unwrap();
        seen.push(format!("{name}: {:?} {contents}", result.map_err(|it| it.raw_os_error())));
    };
    note("write", context.run(write(&file, 0, "ab", 1)));
    note("append", context.run(write(&file, RWF_APPEND | RWF_DSYNC, "cd", 0)));
    let parts = [address("e"), 1, address("fg"), 2];
    note("vector", context.run(request(PWRITEV, &file, 0, [address(&parts), 2, 4])));
    let mut bytes = [b'-'; 8];
    let buffer = address_of_output(&mut bytes);
    note("read", context.run(request(PREAD, &file, 0, [buffer, 8, 9])));
    assert_eq!(&bytes, b"9cd-----");
    note("sync", context.run(request(FSYNC, &file, 0, [0; 3])));
    note("read-only", context.run(write(&read_only, 0, "x", 0)));
    note("negative offset", context.run(write(&file, 0, "x", -1)));
    note("no such command", context.run(request(99, &file, 0, [0; 3])));
    note("no such flag", context.run(write(&file, 1 << 30, "x", 0)));
    note("bad buffer", context.run(request(PWRITE, &file, 0, [8, 1, 0])));
    note("timeout", context.results(1, 2).map(|all| all.len() as i64));

    let mut requests = [write(&file, 0, "h", 0), write(&read_only, 0, "x", 0)];
    note("batch", context.submit(&mut requests));
    note("too few", context.results(2, 2).map(|all| all.len() as i64));

    let counter = eventfd(0, EventfdFlags::CLOEXEC).unwrap();
    let mut notifying = write(&file, RWF_DSYNC, "i", 0);
    notifying[7] = 1 | i64::from(counter.as_raw_fd()) << 32;
    note("notifying", context.submit(&mut [notifying]));
    rustix::io::read(&counter, &mut bytes).unwrap();
    note("counter", Ok(i64::from_ne_bytes(bytes)));
    note("notified", context.results(1, 0).map(|all| all[0]));

    let waiter = thread::spawn(move || context.results(1, 60_000).map(|all| all[0]));
    thread::sleep(Duration::from_millis(1));
    context.submit(&mut [write(&file, RWF_DSYNC, "jk", 0)]).unwrap();
    note("other thread", waiter.join().unwrap());
    note("destroy", context.destroy());
    note("destroyed", context.run(write(&file, 0, "x", 0)));
    note("no room", syscall(SYS_io_setup, &[0, address_of_output(&mut 0_i64)]));

    let fd = file.as_raw_fd().into();
    for (offset, flags) in [(3, RWF_DSYNC), (-1, 0), (-1, 0), (0, RWF_APPEND), (0, 1 << 30)] {
        note("pwritev2", syscall(SYS_pwritev2, &[fd, address(&parts), 2, offset, 0, flags.into()]));
    }
    seen
}

#[test]
fn requests_have_the_results_of_linux() {
    let mut launch = guest(|| {
        let folder = tempfile::tempdir().unwrap();
        observations(folder.path()).iter().for_each(|line| println!("\n= {line}"));
    });
    launch.rules = Rules::V6;
    let simulated = lines(&launch);
    let simulated = Vec::from_iter(simulated.iter().filter_map(|line| line.strip_prefix("= ")));
    assert_eq!(simulated, observations(tempfile::tempdir().unwrap().path()));
}

#[test]
fn a_write_is_undone_unless_its_sync_has_been_reported() {
    const NEW: &str = "d/ f=new";
    let cases: &[(&str, &[&str])] = &[
        ("async write f new", &[OLD, NEW]),
        ("async write-dsync f new", &[NEW]),
        ("write f new; async fsync f", &[NEW]),
        ("write f new; async fsync-unread f; fsync d; fsync d", &[OLD, NEW]),
        ("async batch f n", &["d/ f=n*2d"]),
        ("pwritev2 f 1 0 n", &[OLD, "d/ f=ond"]),
        // The flags are `RWF_DSYNC`, then with `RWF_NOWAIT`, and last with `RWF_APPEND`.
        ("pwritev2 f 1 2 n", &["d/ f=ond"]),
        ("pwritev2 f current 10 n", &["d/ f=nld"]),
        ("pwritev2 f 0 18 er", &["d/ f=older"]),
    ];
    with_machine_under(Rules::V6, posix, |machine| assert_outcomes(machine, cases));
}

#[test]
fn each_write_and_each_sync_is_a_point_and_can_fail() {
    with_machine_under(Rules::V6, posix, |machine| {
        for stops in [false, true] {
            machine.points.stops.set(stops);
            machine.reset(&[("f", b"old")]);
            assert!(machine.run("async batch f n; async write-dsync f a") > 0);
            let points = "write f; write f; sync f; sync f; write f; sync f";
            assert_eq!(machine.points.seen.take().join("; "), points);
            assert_eq!(machine.listing(), "f=and");
        }
        machine.points.failing.set(Some(CallKind::Write));
        machine.run("failing async write f x");
        assert_eq!(machine.listing(), "f=and");
        machine.points.failing.set(Some(CallKind::Sync));
        machine.run("failing async write-dsync f y");
        assert_eq!(machine.listing(), "f=ynd");
    });
}
