//! Ctrl-C ends every long command: it says how far it got, and exits with the status for no result.
//! Each of these commands would run for minutes otherwise.

use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::thread::sleep;
use std::time::Duration;

use crate::common::{command, temporary};

/// A command that is killed if the test fails.
struct Running(Option<Child>);

impl Drop for Running {
    fn drop(&mut self) {
        if let Some(child) = &mut self.0 {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

impl Running {
    /// Starts `seedbed` with `args` in `folder`, and waits until it handles Ctrl-C.
    fn start(args: &[&str], folder: &Path) -> Running {
        let child = command(args)
            .current_dir(folder)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("seedbed runs");
        let status = format!("/proc/{}/status", child.id());
        let running = Running(Some(child));
        let is_ready = || {
            let status = std::fs::read_to_string(&status).expect("it still runs");
            let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
            let caught = u64::from_str_radix(caught.expect("Linux tells").trim(), 16);
            // SIGINT is signal 2.
            caught.expect("a set of bits") & 0b10 > 0
        };
        while !is_ready() {
            sleep(Duration::from_millis(5));
        }
        running
    }

    /// Sends Ctrl-C to the process.
    fn interrupt(&self) {
        let child = self.0.as_ref().expect("it was started");
        let sent = Command::new("kill").args(["-INT", &child.id().to_string()]).status();
        assert!(sent.expect("there is `kill`").success());
    }

    /// Waits until the process has ended, and returns its output.
    fn end(mut self) -> Output {
        let child = self.0.take().expect("it was started");
        child.wait_with_output().expect("it can be waited for")
    }
}

/// What a command says that takes too long to end in order, and is cut off.
const CUT_OFF: &str = "ended without a result";

/// The message of a command that was interrupted after a while. On a busy machine it may be cut
/// off, so it gets several chances to end in order.
fn interrupted(args: &[&str], folder: &Path) -> String {
    let mut text = interrupted_once(args, folder);
    for _ in 0..4 {
        if text.contains(CUT_OFF) {
            text = interrupted_once(args, folder);
        }
    }
    text
}

fn interrupted_once(args: &[&str], folder: &Path) -> String {
    let running = Running::start(args, folder);
    sleep(Duration::from_millis(300));
    running.interrupt();
    let output = running.end();
    let text = [&output.stdout[..], &output.stderr].concat();
    let text = String::from_utf8(text).expect("it prints text");
    assert_eq!(output.status.code(), Some(3), "{args:?}: {text}");
    assert!(text.contains("interrupted"), "{args:?} does not say why it ended: {text}");
    text
}

/// Writes of three values at the same time, and reads that may or may not be explained by them. To
/// find an order takes for ever.
fn hard_history() -> String {
    let line = |process: u32, kind: &str, call: &str, value: &str| {
        format!("{{:process {process}, :type :{kind}, :f :{call}, :value {value}}}\n")
    };
    let writes =
        |kind: &'static str| (0..26).map(move |n| line(n, kind, "write", &(n % 3).to_string()));
    let read =
        |n: u32| line(99, "invoke", "read", "nil") + &line(99, "ok", "read", &(n % 3).to_string());
    writes("invoke").chain((0..40).map(read)).chain(writes("ok")).collect()
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn ctrl_c_ends_the_judge_of_a_single_history() {
    let folder = temporary();
    std::fs::write(folder.path().join("hard.edn"), hard_history()).expect("it can be written");
    for timeout in ["0", "600"] {
        let limits = ["--timeout", timeout, "--budget", "1000000000000"];
        let args = [&["judge", "hard.edn", "--object", "register"][..], &limits].concat();
        let text = interrupted(&args, folder.path());
        assert!(text.contains("linearizable: unknown"), "{text}");
        assert!(text.contains("the models that were not checked yet are unknown"), "{text}");
    }
}

#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn ctrl_c_ends_every_long_command() {
    let folder = temporary();
    let large = ["--set", "calls=4", "--set", "clients=4"];
    let check = [&["check", "abd/multi-writer"][..], &large].concat();
    let stateright = [&check[..], &["--engine", "stateright-bfs"]].concat();
    let commands: [(&[&str], &str); 10] = [
        (&[], " scenarios: the others have no verdict"),
        (&["run"], " scenarios: no report was written"),
        (&["bugs"], " scenarios: no list was written"),
        (&["cover"], " scenarios: no report was written"),
        (&["reduce"], " scenarios: no report was written"),
        (&["shrink"], " scenarios: no trace was written"),
        (&check, "it was interrupted; states beyond depth "),
        (&stateright, "it was interrupted"),
        (
            &["simulate", "gossip/push-pull", "--seeds", "0..900000"],
            "incomplete: it was interrupted",
        ),
        (&["check", "*"], " scenarios: the others have no verdict"),
    ];
    for (args, says) in commands {
        let text = interrupted(args, folder.path());
        assert!(text.contains(says), "{args:?} does not say {says:?}: {text}");
        let left = std::fs::read_dir(folder.path().join("reports")).into_iter().flatten().count();
        assert_eq!(left, 0, "{args:?} left something behind");
    }
}

/// A second Ctrl-C does not wait for anything.
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_second_ctrl_c_kills() {
    let folder = temporary();
    // Nobody writes into this pipe, so the command can't end in order.
    let made = Command::new("mkfifo").arg("trace.json").current_dir(folder.path()).status();
    assert!(made.expect("there is `mkfifo`").success());
    let running = Running::start(&["shrink", "trace.json"], folder.path());
    for _ in 0..10 {
        sleep(Duration::from_millis(100));
        running.interrupt();
    }
    assert_eq!(running.end().status.code(), Some(130));
}

/// `timeout` sends its signal to the process, and again to its group.
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn two_signals_at_once_are_one_ctrl_c() {
    let folder = temporary();
    let args = ["check", "abd/multi-writer", "--set", "calls=4", "--set", "clients=4"];
    let has_report = || {
        let running = Running::start(&args, folder.path());
        sleep(Duration::from_millis(300));
        let id = running.0.as_ref().expect("it was started").id();
        let signals = format!("kill -INT {id}; sleep 0.002; kill -INT {id}");
        Command::new("sh").args(["-c", &signals]).status().expect("there is a shell");
        String::from_utf8_lossy(&running.end().stdout).contains("it was interrupted")
    };
    // A busy machine may delay the second signal until it counts as another Ctrl-C.
    assert!((0..5).any(|_| has_report()));
}

/// A process that is stopped stands for one that a busy machine does not run.
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
#[test]
fn a_search_gives_its_partial_report_although_it_is_not_run_for_a_while() {
    let folder = temporary();
    let args = ["check", "abd/multi-writer", "--set", "calls=4", "--set", "clients=4"];
    let running = Running::start(&args, folder.path());
    sleep(Duration::from_millis(300));
    let id = running.0.as_ref().expect("it was started").id();
    let signals = format!("kill -INT {id}; sleep 0.03; kill -STOP {id}; sleep 2; kill -CONT {id}");
    Command::new("sh").args(["-c", &signals]).status().expect("there is a shell");
    let text = String::from_utf8(running.end().stdout).expect("it prints text");
    assert!(text.contains("it was interrupted; states beyond depth "), "{text}");
}
