//! The write-ahead log of the catalogue, on real files.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use crate::user_crate;

use super::ports;
use super::process::{Process, ended_calls, last_number};

/// The number of keys, which the store first reads, and then writes in turn.
const KEYS: usize = 4;

/// More values than one process writes.
const VALUES: usize = 100_000;

fn start(mut command: Command, incarnation: usize, disk: &Path) -> Process {
    Process::of(command.arg("wal"), (incarnation + 1) * VALUES, disk, &ports()[..1])
}

/// Runs the store until it has read all keys and ended one to six writes, and kills it a little
/// later. Returns what it has read, and updates the last acknowledged value of each key.
fn run(incarnation: usize, disk: &Path, acknowledged: &mut [u32; KEYS]) -> [u32; KEYS] {
    let mut rng = ChaCha8Rng::seed_from_u64(incarnation as u64);
    let store = start(Command::new(user_crate::programs().join("deployed")), incarnation, disk);
    let calls = KEYS + 1 + rng.next_u32() as usize % 6;
    let mut lines = Vec::from_iter((0..calls).flat_map(|_| store.until(" ends: ")));
    std::thread::sleep(Duration::from_micros(rng.next_u64() % 3_000));
    lines.extend(store.kill());
    let mut read = [0; KEYS];
    for (number, (call, outcome)) in ended_calls(&lines).into_iter().enumerate() {
        assert!(outcome.starts_with("Ok"), "{call} ends with {outcome}");
        match number {
            ..KEYS => read[number] = last_number(outcome).unwrap_or(0),
            _ => acknowledged[number % KEYS] = ((incarnation + 1) * VALUES + number) as u32,
        }
    }
    read
}

fn has_lost(read: [u32; KEYS], acknowledged: [u32; KEYS]) -> bool {
    read.iter().zip(acknowledged).any(|(read, acknowledged)| *read < acknowledged)
}

#[test]
#[ignore = "slow"]
fn a_hundred_kills_lose_no_acknowledged_update() {
    let (disk, mut acknowledged) = (tempfile::tempdir().unwrap(), [0; KEYS]);
    for incarnation in 0..=100 {
        let before = acknowledged;
        let read = run(incarnation, disk.path(), &mut acknowledged);
        assert!(!has_lost(read, before), "after kill {incarnation}: {read:?} < {before:?}");
    }
    assert!(acknowledged.iter().all(|value| *value as usize > 90 * VALUES), "{acknowledged:?}");

    // Without its manifest the store begins anew, and this test notices that.
    std::fs::remove_file(disk.path().join("n0.files/CURRENT")).unwrap();
    let before = acknowledged;
    assert!(has_lost(run(101, disk.path(), &mut acknowledged), before));
}

/// How many acknowledgements in a trace of system calls follow a write to a log, and how many of
/// them come before that write's `fsync`.
fn acknowledgements<'a>(calls: impl Iterator<Item = &'a str>) -> (usize, usize) {
    let log_of = |call: &'a str| Some(call.split_once("/log-")?.1.split_once('>')?.0);
    let (mut is_written, mut unsynced) = (false, Vec::new());
    let (mut all, mut early) = (0, 0);
    for call in calls {
        match log_of(call) {
            Some(log) if call.starts_with("write(") => {
                is_written = true;
                unsynced.push(log);
            }
            Some(log) if call.starts_with("fsync(") && call.ends_with("= 0") => {
                unsynced.retain(|other| *other != log);
            }
            _ if call.contains(" ends: Ok") && std::mem::take(&mut is_written) => {
                all += 1;
                early += usize::from(!unsynced.is_empty());
            }
            _ => {}
        }
    }
    (all, early)
}

/// A kill keeps the page cache, so only the system calls show that an update is durable.
#[test]
#[ignore = "needs strace"]
fn each_acknowledgement_follows_an_fsync() {
    let folder = tempfile::tempdir().unwrap();
    let (file, mut strace) = (folder.path().join("trace"), Command::new("strace"));
    strace.args(["-y", "-e", "trace=write,fsync", "-o"]).arg(&file);
    strace.arg(user_crate::programs().join("deployed"));
    let store = start(strace, 0, &folder.path().join("disk"));
    (0..KEYS + 50).for_each(|_| drop(store.until(" ends: Ok")));
    store.finish();
    let trace = std::fs::read_to_string(file).unwrap();
    let (all, early) = acknowledgements(trace.lines());
    assert!(all >= 50 && early == 0, "{early} of {all} acknowledgements are early");
    let without_fsync = trace.lines().filter(|call| !call.starts_with("fsync("));
    assert_eq!(acknowledgements(without_fsync), (all, all));
}
