//! Waiting for named pipes and file locks.

use std::fs::File;
use std::process::Command;
use std::time::{Duration, Instant};

use rustix::fs::{FlockOperation, fcntl_lock};
use seedbed_supervisor::{Failure, Process};

use crate::common::{MS, check, guest, lines, shell};

/// Each script prints the second at which its wait ends.
#[test]
fn scripts_wait_for_named_pipes_and_locks() {
    for (script, expected) in [
        ("mkfifo p; (sleep 3; echo a >p) & cat p", "a 3"),
        ("mkfifo p; (sleep 3; cat p >read) & echo a >p; wait; cat read", "a 3"),
        ("mkfifo p; (sleep 3; : >p) & cat p; echo empty", "empty 3"),
        ("mkfifo p; (exec 3>p; sleep 3; echo late >&3) & cat p", "late 3"),
        ("mkfifo p; timeout 3 cat p; timeout 2 tee p; echo $?", "124 5"),
        ("echo piped | cat /dev/stdin", "piped 0"),
        ("flock f sleep 3 & sleep 1; flock f echo locked", "locked 3"),
        ("flock -s f sleep 3 & sleep 1; flock -s f echo shared", "shared 1"),
        ("flock f sleep 3 & sleep 1; flock -n f true; echo $?", "1 1"),
        ("flock f sleep 9 & sleep 1; flock -w 2 f true; echo $?", "1 3"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let mut launch = shell(&format!("{script}; echo $(($(date +%s) - 1700000000))"));
        launch.folder = folder.path().into();
        assert_eq!(lines(&launch).join(" "), expected, "{script}");
    }
}

#[test]
fn a_record_lock_is_granted_as_soon_as_its_holder_ends() {
    let mut launch = guest(|| {
        let file = File::create("lock").unwrap();
        let began = Instant::now();
        if std::env::var_os("HOLDER").is_some() {
            fcntl_lock(&file, FlockOperation::LockExclusive).unwrap();
            return std::thread::sleep(Duration::from_millis(2_020));
        }
        let mut command = Command::new(std::env::current_exe().unwrap());
        let mut holder = command.args(std::env::args().skip(1)).env("HOLDER", "1").spawn().unwrap();
        std::thread::sleep(Duration::from_secs(1));
        fcntl_lock(&file, FlockOperation::LockExclusive).unwrap();
        assert_eq!(began.elapsed().as_millis() / 10, 202);
        assert!(holder.wait().unwrap().success());
    });
    let folder = tempfile::tempdir().unwrap();
    launch.folder = folder.path().into();
    check(&launch);
}

#[test]
fn a_lock_of_another_program_is_tried_again() {
    let folder = tempfile::tempdir().unwrap();
    let [mut holder, mut waiter] = ["flock f cat", "flock f true"].map(|script| {
        let mut launch = shell(script);
        launch.folder = folder.path().into();
        Process::spawn(&launch).unwrap()
    });
    assert_eq!(holder.step(0, None).failure, None);
    let wake = waiter.step(0, None).wake.unwrap();
    assert_eq!(wake / MS, 50);
    drop(holder);
    assert_eq!(waiter.step(wake, None).failure, Some(Failure::Exited(0)));
}
