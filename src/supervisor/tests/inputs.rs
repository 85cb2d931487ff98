//! The record of what a run reads: which states count as the same, and which don't.

use std::fs::{self, File};
use std::io::{IoSliceMut, Read, Seek, SeekFrom};
use std::net::Ipv4Addr;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::process::Command;

use seedbed_supervisor::local::{
    Devices, Inputs, Mount, Namespace, OutsideFiles, Passes, Tracer, Zygotes, with_tracer,
};
use seedbed_supervisor::network::Interface;
use seedbed_supervisor::{Failure, Launch, Output, Rules};
use tempfile::TempDir;

use crate::common::{guest, shell};
use crate::runners::PYTHON;

const FILES: &str = "mkdir d; printf abcdefgh > a; printf abcdefgh > d/b; ln -s d/b link; \
                     printf '#!/bin/true\\n' > tool; chmod +x tool; echo 1 > unread";

pub fn python(lines: &[&str]) -> Launch {
    let mut launch = Launch::new(PYTHON, "/");
    launch.arguments = vec!["-c".into(), lines.join("\n")];
    launch
}

/// The files and the standard input with which a machine starts.
pub struct State {
    _directory: TempDir,
    root: PathBuf,
    lines: Vec<String>,
    pub outside: OutsideFiles,
}

impl State {
    /// The usual files, after the script `change`. What it prints is the standard input. All files
    /// have the same time, except the one that it names in the variable `newer`.
    pub fn new(change: &str) -> State {
        let directory = TempDir::new().unwrap();
        let root = directory.path().canonicalize().unwrap();
        let script = format!(
            "mkdir node tmp; cd node; {FILES}\n{change}\nfind .. -exec touch -hd @9 {{}} +; \
             [ -z \"$newer\" ] || touch -d @10 $newer"
        );
        let output = Command::new("sh").args(["-ec", &script]).current_dir(&root).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let lines = String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect();
        State { _directory: directory, outside: OutsideFiles::new(&root), root, lines }
    }

    pub fn inputs(&self) -> Inputs {
        Inputs::new(&self.root, &self.lines).unwrap()
    }

    /// The steps of a program in this state, which may be `recorded`.
    pub fn run(
        &self,
        tracer: &Tracer,
        launch: &Launch,
        recorded: Option<(&Inputs, &mut Zygotes)>,
    ) -> Vec<Output> {
        let mut launch = launch.clone();
        (launch.folder, launch.rules) = (self.root.join("node"), Rules::V5);
        let namespace = Namespace::new("localhost", vec![Mount::new("/node", &launch.folder)]);
        let namespace = namespace.with_private_files(&self.root).unwrap();
        let devices = Devices {
            namespace: Some(namespace.with_stored_times(&[launch.folder.clone()])),
            interface: Some(Interface::new(Ipv4Addr::new(10, 0, 0, 1), 0)),
            outside: Some(self.outside.clone()),
            ..Devices::default()
        };
        let mut process = if let Some((inputs, zygotes)) = recorded {
            tracer.spawn_recorded(&launch, devices, inputs, zygotes).unwrap()
        } else {
            let mut process = tracer.spawn_with(&launch, devices).unwrap();
            self.lines.iter().for_each(|line| process.queue(line));
            process.end_input();
            process
        };
        let mut outputs = vec![process.step(0)];
        while let Some(wake) = outputs.last().unwrap().wake {
            outputs.push(process.step(wake));
        }
        assert_eq!(outputs.last().unwrap().failure, Some(Failure::Exited(0)), "{outputs:?}");
        outputs
    }
}

/// Asserts that a run in the usual state stands for the `same` changes of it, and for none of the
/// `different` ones. That must hold for the record of a clone, too.
fn assert_reads(launch: &Launch, same: &[&str], different: &[&str]) {
    let test = |tracer: &Tracer| {
        let (mut zygotes, mut all) = (Zygotes::default(), <[Passes; 3]>::default());
        for passes in &mut all {
            let state = State::new("");
            let inputs = state.inputs();
            state.run(tracer, launch, Some((&inputs, &mut zygotes)));
            passes.insert(&inputs);
        }
        for change in same.iter().chain(different) {
            let inputs = State::new(change).inputs();
            let found = all.each_ref().map(|passes| passes.contains(&inputs));
            assert_eq!(found, [same.contains(change); 3], "{:?}: {change}", launch.arguments);
        }
    };
    with_tracer(test).unwrap();
}

const UNREAD: &str = "echo 2 > unread; newer=unread";
const FIRST_BYTE: &str = "printf Xbcdefgh > a";
const LAST_BYTE: &str = "printf abcdefgX > a";

#[test]
fn a_run_depends_on_all_names_sizes_modes_and_input() {
    let names = ["mv a c", ": > d/new", ": > ../tmp/new", "ln -sf ./a link", "ln -f a d/b"];
    let others = ["echo >> a", "chmod 600 a", "chmod 700 d", "echo promise"];
    assert_reads(&shell(":"), &[UNREAD, FIRST_BYTE], &[&names[..], &others].concat());
}

#[test]
fn a_run_depends_on_the_times_that_it_has_been_shown() {
    assert_reads(&shell("test -s a -a -d d"), &[UNREAD, FIRST_BYTE], &["newer=a", "newer=d"]);
    assert_reads(&shell("test -s link"), &["newer=a"], &["newer=d/b"]);
}

#[test]
fn a_run_depends_on_the_bytes_that_it_reads_under_any_name() {
    for script in ["head -c 7 a", "mv a d/c; head -c 7 d/c", "head -c 7 /dev/fd/3 3< a"] {
        assert_reads(&shell(script), &[LAST_BYTE], &[FIRST_BYTE]);
    }
    assert_reads(&shell("cat a > copy"), &[UNREAD], &[LAST_BYTE]);
    assert_reads(&shell("./tool"), &[UNREAD], &["echo '#!/bin/echo' > tool"]);
}

#[test]
fn positioned_and_vectored_reads_are_recorded() {
    let launch = guest(|| {
        let mut file = File::open("a").unwrap();
        file.read_exact_at(&mut [0], 2).unwrap();
        file.seek(SeekFrom::End(-2)).unwrap();
        let count = file.read_vectored(&mut [IoSliceMut::new(&mut [0]), IoSliceMut::new(&mut [0])]);
        assert_eq!(count.unwrap(), 2);
    });
    assert_reads(&launch, &["printf XXcXXXgh > a"], &["printf abXdefgh > a", LAST_BYTE]);
}

#[test]
#[ignore = "needs cpython"]
fn a_mapping_counts_as_a_read_of_its_whole_file() {
    let launch = python(&[
        "import mmap, os",
        "mmap.mmap(os.open('a', os.O_RDONLY), 1, mmap.MAP_PRIVATE, mmap.PROT_READ)",
        "mmap.mmap(os.open('d/b', os.O_RDONLY), 1, mmap.MAP_SHARED, mmap.PROT_READ)",
    ]);
    assert_reads(&launch, &[UNREAD], &[LAST_BYTE, "printf abcdefgX > d/b"]);
}

#[test]
fn only_bytes_that_are_really_overwritten_do_not_count() {
    assert_reads(&shell("printf Y 1<> a; head a"), &[FIRST_BYTE], &["printf aXcdefgh > a"]);
    for script in ["printf Y >> a; head a", "printf Y 1< a; head a", "head a; printf Y 1<> a"] {
        assert_reads(&shell(script), &[UNREAD], &[FIRST_BYTE]);
    }
}

#[test]
fn a_run_that_looks_for_holes_stands_for_no_other() {
    let launch = guest(|| {
        nix::unistd::lseek(File::open("a").unwrap(), 0, nix::unistd::Whence::SeekHole).unwrap();
    });
    assert_reads(&launch, &[], &[""]);
}

#[test]
fn a_run_that_writes_to_the_host_stands_for_no_other() {
    let host = TempDir::new_in("/var/tmp").unwrap();
    let log = host.path().join("log");
    assert_reads(&shell(&format!("echo >> {}", log.display())), &[], &[""]);
    assert_eq!(fs::read(log).unwrap(), b"\n\n\n");
}
