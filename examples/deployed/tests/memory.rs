//! The memory and the files of the register's processes do not grow with the number of writes.
#![cfg(target_os = "linux")]

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use deployed::NodeArguments;
use seedbed::prelude::*;

use crate::{addresses, eventually, register};

/// Tells a process of a test that it is a node: its number, its folder, and all addresses.
const NODE: &str = "DEPLOYED_TEST_NODE";

const WRITERS: u32 = 8;

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Process {
    /// The resident memory in kB, without the pages of the program's own file.
    fn kilobytes(&self) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.0.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).unwrap();
        line.trim().trim_end_matches(" kB").parse().unwrap()
    }
}

fn run_node(arguments: &str) {
    let words = Vec::from_iter(arguments.lines().map(str::to_owned));
    let [me, folder, addresses @ ..] = &words[..] else { panic!("arguments are missing") };
    let me = NodeId(me.parse().unwrap());
    let listen = addresses[me.index()].clone();
    let arguments =
        NodeArguments { me, folder: folder.clone(), listen, addresses: addresses.to_vec() };
    register::run(register::scenario(), arguments).unwrap();
}

/// Makes so many writes through one node, on several connections.
fn write(address: &str, writes: u32) {
    let write_share = || {
        eventually(|| TcpStream::connect(address).is_ok());
        let mut stream = BufReader::new(TcpStream::connect(address).unwrap());
        for value in 0..writes / WRITERS {
            stream.get_mut().write_all(format!("write {value}\n").as_bytes()).unwrap();
            let mut response = String::new();
            stream.read_line(&mut response).unwrap();
            assert_eq!(response, "ok\n");
        }
    };
    std::thread::scope(|scope| (0..WRITERS).for_each(|_| _ = scope.spawn(write_share)));
}

fn bytes_in(folder: &Path) -> u64 {
    folder.read_dir().unwrap().map(|file| file.unwrap().metadata().unwrap().len()).sum()
}

/// Asserts that no node has a fifth more memory after `writes` than after a tenth of them.
fn assert_bounded(writes: u32) {
    if let Ok(arguments) = std::env::var(NODE) {
        return run_node(&arguments);
    }
    let test = std::thread::current().name().expect("it has the test's name").to_owned();
    let addresses = addresses(3);
    // In memory, a sync takes no time.
    let folder = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
    let nodes = [0, 1, 2].map(|me| {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--exact", &test, "--ignored"]).stdout(Stdio::null());
        command.env(NODE, format!("{me}\n{}\n{}", folder.path().display(), addresses.join("\n")));
        // Huge pages would make the memory grow in steps of 2 MB.
        Process(command.env_remove("MALLOC_CONF").spawn().unwrap())
    });
    write(&addresses[0], writes / 10);
    let before = nodes.each_ref().map(Process::kilobytes);
    write(&addresses[0], writes - writes / 10);
    let after = nodes.each_ref().map(Process::kilobytes);
    println!("kB after {} writes: {before:?}; after {writes}: {after:?}", writes / 10);
    assert!(before.iter().zip(after).all(|(before, after)| after * 5 <= before * 6));
    assert!(bytes_in(folder.path()) <= 3 * 4 * 4096, "each node has four files of one block");
}

#[test]
#[ignore = "slow"]
fn a_node_does_not_grow_in_20_000_writes() {
    assert_bounded(20_000);
}

#[test]
#[ignore = "nightly"]
fn nightly_a_node_does_not_grow_in_100_000_writes() {
    assert_bounded(100_000);
}
