//! The files of a workspace, which a machine sees as they are and changes only in private copies.

mod law;
mod mapping;
mod script;
mod tree;

use std::collections::BTreeSet;
use std::fs;
use std::mem::MaybeUninit;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use seedbed_supervisor::local::{Devices, Namespace, OutsideFiles, with_tracer};
use seedbed_supervisor::{Failure, Launch, Rules};
use syscalls::Sysno;

use crate::common::{guest, shell};
use crate::profile::refuse;
use tree::Scratch;

/// What a program has done on a machine with an overlay.
struct Run {
    stdout: Vec<String>,
    stderr: String,
    failure: Option<Failure>,
    /// The files outside the overlay that the supervisor names as changed.
    named: BTreeSet<PathBuf>,
    /// The files in the overlay that the program has left changed.
    changes: BTreeSet<PathBuf>,
}

/// Runs `launch` with an overlay over its working directory, and its private files in the new
/// directory `private`.
fn run_in_overlay(launch: &Launch, private: &Path) -> Run {
    fs::create_dir(private).unwrap();
    let run = with_tracer(|tracer| {
        let namespace = Namespace::new("localhost", Vec::new());
        let namespace = namespace.with_overlays(private, std::slice::from_ref(&launch.folder));
        let namespace = namespace.unwrap();
        let outside = OutsideFiles::new(private);
        let devices = Devices {
            namespace: Some(namespace.clone()),
            outside: Some(outside.clone()),
            ..Devices::default()
        };
        let mut process = tracer.spawn_with(launch, devices).unwrap();
        let mut outputs = vec![process.step(0)];
        while let Some(wake) = outputs.last().unwrap().wake {
            outputs.push(process.step(wake));
        }
        drop(process);
        Run {
            failure: outputs.last().unwrap().failure.clone(),
            stderr: outputs.iter().map(|output| output.stderr.as_str()).collect(),
            stdout: outputs.into_iter().flat_map(|output| output.stdout).collect(),
            named: outside.written(),
            changes: namespace.changes_in(&launch.folder),
        }
    });
    run.unwrap()
}

/// The files of a script's [`tree`], for one run.
struct Workspace {
    scratch: Scratch,
    path: PathBuf,
}

impl Workspace {
    fn new() -> Workspace {
        let scratch = Scratch::new_in("/var/tmp");
        Workspace { path: tree::create(&scratch.join("host")), scratch }
    }

    /// Runs `launch` in the workspace, which must stay as it is.
    fn run(&self, mut launch: Launch) -> Run {
        launch.folder.clone_from(&self.path);
        launch.rules = Rules::V6;
        let before = tree::snapshot(&self.path);
        let run = run_in_overlay(&launch, &self.scratch.join("private"));
        assert!(tree::snapshot(&self.path) == before, "{:?} changes a file", launch.arguments);
        run
    }

    /// Runs `launch`, which must exit with 0.
    fn pass(&self, launch: Launch) -> Run {
        let run = self.run(launch);
        assert_eq!(run.failure, Some(Failure::Exited(0)), "{:?} {}", run.stdout, run.stderr);
        run
    }

    /// The number of bytes that the private copy of the file `name` takes on the disk.
    fn size_of_copy(&self, name: &str) -> u64 {
        let within = self.path.strip_prefix("/").unwrap().join(name);
        self.scratch.join("private").join(within).metadata().unwrap().blocks() * 512
    }
}

#[test]
fn a_file_that_is_only_read_is_neither_copied_nor_changed() {
    let workspace = Workspace::new();
    fs::write(workspace.path.join("large"), "line\n".repeat(200_000)).unwrap();
    let run = workspace.pass(shell("grep -c line <large; flock large cat link >/dev/null; ls dir"));
    assert_eq!(run.stdout, ["200000", "a", "link", "sub"]);
    assert!(workspace.size_of_copy("large") < 100_000);
    assert_eq!(run.changes, BTreeSet::new());
}

#[test]
fn a_change_by_a_descriptor_counts_as_a_change() {
    let workspace = Workspace::new();
    let run = workspace.pass(guest(|| {
        let file = fs::File::open("c").unwrap();
        file.set_permissions(fs::Permissions::from_mode(0o600)).unwrap();
    }));
    assert_eq!(run.changes, [workspace.path.join("c")].into());
}

#[test]
fn a_change_by_a_hard_link_from_outside_is_refused() {
    let by_descriptor = guest(|| {
        let file = fs::File::open("../outside/twin").unwrap();
        file.set_permissions(fs::Permissions::from_mode(0o600)).unwrap();
    });
    let scripts = [
        "echo new >>../outside/twin",
        "truncate -s 0 ../outside/twin",
        "chmod 600 ../outside/twin",
        "ln ../outside/twin mine; echo new >mine",
        "exec 3<../outside/twin; echo new >/proc/self/fd/3",
        "mv ../outside/twin mine; echo new >mine",
        "mv ../outside mine; echo new >mine/twin",
    ];
    for launch in scripts.map(shell).into_iter().chain([by_descriptor]) {
        let workspace = Workspace::new();
        fs::hard_link(workspace.path.join("dir/a"), workspace.path.join("../outside/twin"))
            .unwrap();
        let arguments = launch.arguments.clone();
        let failure = workspace.run(launch).failure;
        assert!(
            matches!(&failure, Some(Failure::Unsupervised(it)) if it.contains("workspace/dir/a")),
            "{arguments:?}: {failure:?}"
        );
    }
    let workspace = Workspace::new();
    let run = workspace.pass(shell("cd ../outside; ln a twin; echo new >twin; cat a"));
    assert_eq!(run.stdout, ["new"]);
}

#[test]
fn a_file_that_is_moved_into_a_private_folder_is_put_back() {
    let workspace = Workspace::new();
    let script = "set -e; cd ../outside; mv a /tmp/backup; mv /tmp/backup ../workspace/dir; \
                  mv dir ../workspace/void; mv c ../workspace/c; echo new >c; \
                  echo staged >own; mv own ../workspace";
    let run = workspace.pass(shell(script));
    let outside = workspace.path.with_file_name("outside");
    let text = |name| fs::read_to_string(outside.join(name)).ok();
    assert_eq!(text("a").unwrap(), "the old text of ../outside/a");
    assert_eq!(text("dir/a").unwrap(), "the old text of ../outside/dir/a");
    assert_eq!(text("c").unwrap(), "new\n");
    assert_eq!(text("c.seedbed-backup-1").unwrap(), "the old text of ../outside/c");
    assert!(run.named.contains(&outside.join("c.seedbed-backup-1")));
    assert_eq!(text("own"), None);

    let workspace = Workspace::new();
    workspace.pass(shell("cd ../outside; mkdir own; mv a own; echo new >c; mv own c /tmp"));
    let text = |name| fs::read_to_string(workspace.path.with_file_name("outside").join(name));
    assert_eq!(text("own/a").unwrap(), "the old text of ../outside/a");
    assert_eq!(text("c").unwrap(), "new\n");
}

#[test]
fn a_program_runs_after_it_was_opened_moved_or_removed() {
    let workspace = Workspace::new();
    for name in ["opened", "moved", "removed", "dir/inner", "running"] {
        fs::copy("/bin/sh", workspace.path.join(name)).unwrap();
    }
    let script = "set -e; exec 3<opened 4<removed; ./opened -c 'echo 1'; \
                  mv moved new; ./new -c 'echo 2'; rm removed; /proc/self/fd/4 -c 'echo 3'; \
                  mv dir other; other/inner -c 'echo 4'; \
                  ./running -c 'chmod 700 /proc/$$/exe'; stat -c %a running";
    assert_eq!(workspace.pass(shell(script)).stdout, ["1", "2", "3", "4", "700"]);
    assert!(workspace.size_of_copy("opened") < 10_000);
}

#[test]
fn a_library_is_mapped_in_place() {
    let workspace = Workspace::new();
    let maps = fs::read_to_string("/proc/self/maps").unwrap();
    let library = maps.split_whitespace().find(|word| word.ends_with("/libc.so.6")).unwrap();
    fs::copy(library, workspace.path.join("libc.so.6")).unwrap();
    let run = workspace.pass(shell("LD_LIBRARY_PATH=$PWD grep -c $PWD/libc.so /proc/self/maps"));
    assert_ne!(run.stdout, ["0"]);
    assert!(workspace.size_of_copy("libc.so.6") < 10_000);
}

#[test]
fn a_file_below_an_unsearchable_directory_keeps_its_contents() {
    let script = "cd dir/sub; chmod 0 ..; echo ' and more' >>c; cat c";
    let run = Workspace::new().pass(shell(script));
    assert_eq!(run.stdout, ["the old text of dir/sub/c and more"]);
}

#[test]
fn runs_side_by_side_share_no_lock_inside_or_outside_the_workspace() {
    let workspace = Workspace::new();
    let run = |file: &str, index: usize| {
        let mut launch = shell(&format!("flock -n {file} sh -c 'ls; ls; ls; ls; ls'"));
        launch.folder.clone_from(&workspace.path);
        launch.rules = Rules::V6;
        run_in_overlay(&launch, &workspace.scratch.join(&format!("private-{index}"))).failure
    };
    for (first, file) in [(0, "c"), (3, "../outside/c")] {
        let failures = std::thread::scope(|scope| {
            let runs = [0, 1, 2].map(|index| scope.spawn(move || run(file, first + index)));
            runs.map(|run| run.join().unwrap())
        });
        assert_eq!(failures, [0; 3].map(|status| Some(Failure::Exited(status))), "{file}");
    }
}

#[test]
fn the_directory_above_a_workspace_stays_in_its_place() {
    let run = Workspace::new().run(shell("mv ../../3 ../../4"));
    assert_eq!(run.failure, Some(Failure::Exited(1)), "{}", run.stderr);
}

#[test]
fn a_long_listing_reads_its_directory_once_and_skips_what_is_removed() {
    const FILES: usize = 4_000;
    let mut launch = guest(|| {
        let mut listing = fs::read_dir("void").unwrap();
        listing.next().unwrap().unwrap();
        assert_eq!(listing.count(), FILES - 1);
        let mut listing = fs::read_dir("void").unwrap();
        listing.next().unwrap().unwrap();
        (0..FILES).step_by(20).for_each(|name| fs::remove_file(format!("void/{name}")).unwrap());
        // The C library has the first entries in its buffer already.
        let later = listing.skip(FILES / 2).map(|entry| entry.unwrap().path().exists());
        assert_eq!(BTreeSet::from_iter(later), [true].into());
    });
    let workspace = Workspace::new();
    let directory = workspace.path.join("void");
    for name in 0..FILES {
        fs::File::create(directory.join(name.to_string())).unwrap();
    }
    let watcher = inotify::init(CreateFlags::NONBLOCK).unwrap();
    inotify::add_watch(&watcher, &directory, WatchFlags::OPEN | WatchFlags::CLOSE).unwrap();
    launch.folder.clone_from(&workspace.path);
    launch.rules = Rules::V6;
    let run = run_in_overlay(&launch, &workspace.scratch.join("private"));
    assert_eq!(run.failure, Some(Failure::Exited(0)), "{}", run.stderr);
    let mut buffer = [MaybeUninit::uninit(); 4096];
    let mut reader = inotify::Reader::new(&watcher, &mut buffer);
    let mut listings = 0;
    while let Ok(event) = reader.next() {
        listings += usize::from(event.events().contains(ReadFlags::OPEN));
    }
    assert_eq!(listings, 2);
}

/// Asserts that the supervisor blames `TMPDIR` if its own system call `call` finds no room.
fn assert_blames_tmpdir(call: Sysno, launch: Launch) {
    let workspace = Workspace::new();
    let run = || {
        refuse(&[call], Errno::ENOSPC);
        workspace.run(launch).failure
    };
    let failure = std::thread::scope(|scope| scope.spawn(run).join().unwrap());
    assert!(
        matches!(&failure, Some(Failure::Unsupervised(it)) if it.contains("TMPDIR")),
        "{failure:?}"
    );
}

#[test]
fn a_copy_without_room_is_not_the_fault_of_the_program() {
    assert_blames_tmpdir(Sysno::copy_file_range, shell("echo more >>c"));
}

#[test]
fn a_write_without_room_is_not_the_fault_of_the_program() {
    // The supervisor makes the write of a `splice` itself.
    let launch = guest(|| {
        let (reader, writer) = nix::unistd::pipe().unwrap();
        nix::unistd::write(writer, b"text").unwrap();
        let file = fs::File::create("new").unwrap();
        let flags = nix::fcntl::SpliceFFlags::empty();
        nix::fcntl::splice(reader, None, file, Some(&mut 0), 4, flags).unwrap();
    });
    assert_blames_tmpdir(Sysno::pwrite64, launch);
}
