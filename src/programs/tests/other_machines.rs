//! Tests in a container, and traces that travel to another machine.

use std::fs;
use std::os::unix::fs::DirBuilderExt;
use std::process::Command;
use std::thread;

use libtest_mimic::Trial;
use nix::errno::Errno;
use serde_json::json;
use syscalls::Sysno;

use crate::clusters::STORE;
use crate::common::{Folder, test_of};
use crate::profile::{Engine, confine, refuse};

pub fn all() -> Vec<Trial> {
    trials![
        a_cluster_has_the_same_trace_in_a_container,
        an_unasked_run_in_real_time_is_no_pass,
        a_failure_of_the_supervisor_makes_each_kind_of_test_incomplete,
        a_race_replays_with_another_version_of_a_file_without_symbols,
        a_trace_names_neither_checkout_nor_home,
        a_program_may_change_its_root,
        another_user_reaches_its_private_files_or_the_test_is_incomplete,
    ]
}

/// Runs `work` on a thread of its own, to which it may add restrictions.
fn on_new_thread<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    thread::scope(|scope| scope.spawn(work).join().unwrap())
}

fn with_store() -> Folder {
    let folder = Folder::new();
    folder.write("store.toml", &STORE.replace("{object}", "kv"));
    folder
}

fn a_cluster_has_the_same_trace_in_a_container() {
    let trace = |engine: Option<Engine>| {
        engine.into_iter().for_each(confine);
        let folder = with_store();
        let test = "test store.toml --nemesis power-loss --seeds 0 --repeat 1 --save run.json";
        folder.expect(test, 0, "no violation");
        folder.read("run.json")
    };
    let outside = trace(None);
    for engine in [Engine::Docker, Engine::Docker20, Engine::Podman] {
        assert!(on_new_thread(|| trace(Some(engine))) == outside, "{engine:?}");
    }
}

fn an_unasked_run_in_real_time_is_no_pass() {
    on_new_thread(|| {
        refuse(&[Sysno::ptrace], Errno::EPERM);
        let folder = Folder::new();
        let test = |options: &str| {
            test_of("echo", &format!("--node-count 1 --time-limit 0.3 --rate 50 {options}"), "none")
        };
        let report = folder.expect(&test(""), 3, "ptrace fails");
        assert!(report.contains("incomplete") && report.contains("`--real-time`"), "{report}");
        folder.expect(&test("--real-time"), 0, "no violation");
        folder.expect(&test("--seeds 0..1 --shard 0/1"), 0, "the shard was saved");
        folder.expect("merge shard-0-of-1.json", 3, "`--real-time`");
    });
}

/// Under Docker, the supervisor needs a free descriptor in the program.
fn a_failure_of_the_supervisor_makes_each_kind_of_test_incomplete() {
    on_new_thread(|| {
        confine(Engine::Docker);
        let folder = Folder::new();
        folder.write("full.sh", "exec sh -c 'ulimit -n 3; read line; exit 1'");
        folder.write("full.toml", "[[client]]\nnames = ['c1']\ncommand = 'sh {here}/full.sh'");
        let client = "[[client]]\nnames = ['c1', 'c2']\ncommand = 'true'";
        folder.write("setup.toml", &format!("{client}\nsetup = 'sh {{here}}/full.sh'"));
        let store = "sh -c 'echo a >file; echo stored'";
        let check = "'[ -e file ] || ! read _ || sh full.sh'";
        for test in [
            "test -w echo --seeds 0 -- sh full.sh",
            "test full.toml --seeds 0",
            "test setup.toml --seeds 0..3",
            "crash --check true -- sh full.sh",
            // Only the run that is to show that this check can fail gets to the script.
            &format!("crash --no-power-loss --check {check} -- {store}"),
        ] {
            assert!(folder.expect(test, 3, "cannot be supervised").contains("incomplete"));
        }
    });
}

fn a_race_replays_with_another_version_of_a_file_without_symbols() {
    let folder = Folder::new();
    let test = "test -w unique-ids --node-count 1 --concurrency 10 --rate 500 --time-limit 2";
    let test = format!("{test} --seeds 0..300 --repeat 1 --save race.json -- ./self racy-node");
    folder.expect(&test, 1, " is preempted for ");
    let mut trace = folder.json("race.json");
    let site = &mut trace["plan"]["preemptions"][0]["site"];
    site["address"] = json!(8);
    site["offset"] = json!(8);
    site["function"] = json!(null);
    folder.write("race.json", &trace.to_string());
    folder.expect("replay race.json -- ./self racy-node", 0, "at similar instructions");
    folder.expect("replay race.json -- ./self racy-node --lock", 1, "no longer occurs");
}

fn a_trace_names_neither_checkout_nor_home() {
    let laptop = with_store();
    let runner = with_store();
    let elsewhere = Folder::new();
    std::os::unix::fs::symlink(laptop.path(""), elsewhere.path("link")).unwrap();
    let program = std::env::current_exe().unwrap();
    let checkout = elsewhere.path("link/self");
    let home = program.parent().unwrap().to_str().unwrap();
    let checkout = checkout.parent().unwrap().to_str().unwrap();
    let of_program =
        format!("-w echo --node-count 1 --time-limit 1 -- '{checkout}/self' node echo none");
    for (name, test) in [("cluster.json", "store.toml"), ("program.json", &of_program)] {
        let mut test = laptop.command(&format!("test --seeds 0 --repeat 1 --save {name} {test}"));
        assert!(test.env("HOME", home).env("PWD", checkout).output().unwrap().status.success());
        let trace = laptop.read(name);
        assert!(!trace.contains(checkout) && !trace.contains(home), "{trace}");
        assert!(!trace.contains(laptop.path("").to_str().unwrap()), "{trace}");
        runner.write(name, &trace);
    }
    drop(laptop);
    runner.expect("replay program.json --confirm-command", 0, "no property is violated");
    let replay = format!("replay '{}' --confirm-command", runner.path("cluster.json").display());
    elsewhere.expect(&replay, 0, "no property is violated");
}

/// Whether the tests may change their user and their root directory.
fn is_root() -> bool {
    nix::unistd::geteuid().is_root()
}

/// Without root, Linux refuses the change, and so must the supervisor.
fn a_program_may_change_its_root() {
    let folder = Folder::new();
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/nodes/confines_itself.c");
    let built = Command::new("cc").args([source, "-o"]).arg(folder.path("store")).status();
    assert!(built.expect("Rust links with cc").success());
    let crash = |option: &str| {
        format!(
            "crash --setup 'mkdir -p jail/tmp; echo old >jail/tmp/config' \
             --check 'read text <jail/tmp/config; [ $text = new ] || ! read promise' \
             -- ./store '{}' {option}",
            folder.path("jail").display()
        )
    };
    if is_root() {
        assert!(!folder.expect(&crash("sync"), 0, "no failure").contains("outside"));
        folder.expect(&crash(""), 1, "power loss");
    } else {
        folder.expect(&crash(""), 2, "exits with status 77");
    }
}

/// Without root, the program stays the owner of all folders, and so passes with both.
fn another_user_reaches_its_private_files_or_the_test_is_incomplete() {
    let folder = Folder::new();
    let elsewhere = Folder::new();
    let user = if is_root() { "setpriv --reuid=65534 --regid=65534 --clear-groups" } else { "" };
    folder.write(
        "store.sh",
        &format!("{user} mktemp >&2 && {user} touch /dev/shm/a && : >file && echo stored"),
    );
    let closed = elsewhere.path("closed");
    fs::DirBuilder::new().mode(0o700).create(&closed).unwrap();
    let crash = "umask 077; ./self crash --no-power-loss --check '[ -e file ] || ! read _' \
                 -- sh store.sh";
    for (tmp, status) in [("/tmp".into(), 0), (closed, if is_root() { 3 } else { 0 })] {
        let mut shell = Command::new("sh");
        shell.args(["-c", crash]).current_dir(folder.path(""));
        let output = shell.env("SEEDBED_AS_COMMAND", "1").env("TMPDIR", tmp).output().unwrap();
        assert_eq!(output.status.code(), Some(status), "{output:?}");
        assert_eq!(String::from_utf8_lossy(&output.stdout).contains("`TMPDIR`"), status == 3);
    }
}
