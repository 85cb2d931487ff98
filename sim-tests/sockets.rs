//! The runtime on real sockets: processes on loopback that are killed and started again.

mod files;
mod process;
mod tcp;

use std::io::Read;
use std::net::UdpSocket;
use std::process::{Command, Stdio};

use crate::user_crate;

use process::Process;

/// What the calls returned, in the order in which the lines say so.
fn counts(lines: &[String]) -> Vec<u32> {
    let ends = lines.iter().filter_map(|line| line.split_once("ends: Ok("));
    ends.map(|(_, count)| count.trim_end_matches(')').parse().unwrap()).collect()
}

/// Ports of loopback that are free.
fn ports() -> [u16; 3] {
    let free = [(); 3].map(|()| UdpSocket::bind("127.0.0.1:0").expect("a port is free"));
    free.each_ref().map(|socket| socket.local_addr().unwrap().port())
}

#[test]
#[ignore = "slow"]
fn three_processes_answer_every_call_and_a_killed_one_comes_back() {
    let program = user_crate::programs().join("node");
    let (ports, disk) = (ports(), tempfile::tempdir().unwrap());
    let start = |me| Process::start(&program, me, disk.path(), &ports);
    let (counter, asker) = (start(0), start(1));
    let mut seen = counts(&counter.until("client 0 is done"));
    seen.extend(counts(&asker.until("client 1 is done")));
    drop(counter);
    // The third asks before the counter is back, which goes on from its disk and calls again.
    let late = start(2);
    late.until("timer");
    let counter = start(0);
    seen.extend(counts(&late.until("client 2 is done")));
    seen.extend(counts(&counter.until("client 0 is done")));
    seen.sort_unstable();
    assert_eq!(seen, (1..=20).collect::<Vec<_>>(), "each of 20 calls counts once");
}

/// The counter remembers each call by its name. So a node that starts again must not use the names
/// of its former life.
#[test]
#[ignore = "slow"]
fn a_node_that_starts_again_makes_new_calls() {
    let program = user_crate::programs().join("node");
    let (ports, disk) = (ports(), tempfile::tempdir().unwrap());
    let _counter = Process::start(&program, 0, disk.path(), &ports);
    let mut last = 0;
    for _ in 0..3 {
        let asker = Process::start(&program, 1, disk.path(), &ports);
        for count in counts(&asker.until("client 1 is done")) {
            assert!(count > last, "{count} comes after {last}");
            last = count;
        }
    }
    assert!(last >= 15, "only {last} of 15 calls count");
}

/// In another build, a count is an `i32`. Its bytes would be read as other numbers.
#[test]
#[ignore = "slow"]
fn a_build_with_other_types_is_told_apart() {
    let [node, signed] = ["node", "signed"].map(|name| user_crate::programs().join(name));
    let (ports, disk) = (ports(), tempfile::tempdir().unwrap());
    let counter = Process::start(&node, 0, disk.path(), &ports);
    counter.until("client 0 is done");
    let _asker = Process::start(&signed, 1, disk.path(), &ports);
    counter.until("n1 sends messages of other types, which are dropped: run the same build");
    drop(counter);
    let ports = ports.map(|port| port.to_string());
    let mut again = Command::new(signed);
    again.arg("0").arg(disk.path()).args(ports);
    // It would end with its standard input, which stays open until it has said why it ends.
    let again = again.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut again = again.spawn().expect("the example starts");
    let mut reason = String::new();
    let mut errors = again.stderr.take().expect("it is piped");
    errors.read_to_string(&mut reason).expect("it is text");
    assert_eq!(again.wait().expect("it ends").code(), Some(2), "{reason}");
    let told = "the types of the disk have changed: `after.value` changed from u32 to i32; \
                restore the old types, or start with an empty folder";
    assert!(reason.contains(told), "{reason}");
}

/// What a counter of the first release saved: ten calls, which were named `p0#0` to `p1#4`.
const FIRST_RELEASE: &[u8] = include_bytes!("../src/runtime/first_release.disk");

#[test]
#[ignore = "slow"]
fn a_disk_of_the_first_release_goes_on() {
    let program = user_crate::programs().join("node");
    let (ports, disk) = (ports(), tempfile::tempdir().unwrap());
    std::fs::write(disk.path().join("n0.even"), FIRST_RELEASE).unwrap();
    let start = |me| Process::start(&program, me, disk.path(), &ports);
    let (asker, counter) = (start(1), start(0));
    let mut seen = counts(&asker.until("client 1 is done"));
    seen.extend(counts(&counter.until("client 0 is done")));
    seen.sort_unstable();
    assert_eq!(seen, (11..=20).collect::<Vec<_>>(), "all of these calls are new");
}
