//! A real file system in an image file. A copy of that file is what a power loss would leave.

use std::fs::{self, File};
use std::process::Command;
use std::time::Duration;

use nix::sched::{CloneFlags, unshare};

use super::states::{State, state_of};
use crate::disk::interpreter::change_file;

pub struct FileSystem {
    /// The command that formats the file `disk`.
    pub mkfs: &'static str,
    pub megabytes: u64,
}

/// A script that has run on a real file system.
pub struct Experiment {
    /// The files in the page cache at first, and after each command.
    pub cached: Vec<State>,
    /// The files after a power loss at the end.
    pub left: State,
}

fn run(line: &str) {
    let words = Vec::from_iter(line.split(' '));
    let output = Command::new(words[0]).args(&words[1..]).output();
    let is_success = output.as_ref().is_ok_and(|it| it.status.success());
    assert!(is_success, "this test needs a loop device and `{line}`: {output:?}");
}

/// Runs each script on the files `first`.
pub fn experiments(system: &FileSystem, first: &State, scripts: &[Vec<String>]) -> Vec<Experiment> {
    let folder = tempfile::tempdir().unwrap();
    let run_all = || {
        // The thread gets a working directory and mounts of its own, which end with it.
        unshare(CloneFlags::CLONE_NEWNS).expect("this test needs root, to mount a loop device");
        std::env::set_current_dir(&folder).unwrap();
        run("mount --make-rprivate /");
        File::create("disk").unwrap().set_len(system.megabytes << 20).unwrap();
        run(system.mkfs);
        fs::create_dir("mount").unwrap();
        scripts.iter().map(|script| experiment(first, script)).collect()
    };
    std::thread::scope(|scope| scope.spawn(run_all).join().unwrap())
}

fn experiment(first: &State, script: &[String]) -> Experiment {
    run("mount -o loop disk mount");
    fs::create_dir("mount/files").unwrap();
    std::env::set_current_dir("mount/files").unwrap();
    first.iter().for_each(|(name, bytes)| fs::write(name, bytes).unwrap());
    change_file(&["syncfs", "."]).unwrap();
    let mut cached = vec![first.clone()];
    for command in script {
        change_file(&Vec::from_iter(command.split(' '))).unwrap();
        cached.push(state_of(".".as_ref()));
    }
    std::env::set_current_dir("../..").unwrap();
    copy_disk();
    fs::remove_dir_all("mount/files").unwrap();
    run("umount mount");
    run("mount -o loop copy mount");
    let left = state_of("mount/files".as_ref());
    run("umount mount");
    fs::remove_file("copy").unwrap();
    Experiment { cached, left }
}

/// Copies the image while nothing is written to it, so that the copy is that of one moment.
fn copy_disk() {
    let modified = || fs::metadata("disk").unwrap().modified().unwrap();
    loop {
        let before = modified();
        // The times of files may be this coarse.
        std::thread::sleep(Duration::from_millis(10));
        run("cp --sparse=always disk copy");
        if modified() == before {
            return;
        }
    }
}
