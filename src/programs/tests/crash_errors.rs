//! `seedbed crash` with disk errors, and with crashes in the recovery.

use libtest_mimic::Trial;
use serde_json::json;

use crate::common::{Folder, python};
use crate::crash::{crash, folder, report};

pub fn all() -> Vec<Trial> {
    let mut trials = trials![
        each_ignored_error_is_found_and_named,
        a_power_loss_interrupts_the_handling_of_an_error,
        a_failed_sync_needs_its_write_again,
        a_short_write_leaves_half_a_record,
        a_command_may_abort_hang_or_flood_after_a_disk_error,
        a_crash_in_the_recovery_needs_its_switch,
        a_recovery_that_is_not_tested_is_named,
        errors_and_recoveries_do_not_depend_on_the_jobs,
        a_failed_syncfs_loses_the_data_of_all_files,
    ];
    let with_python = trials![
        a_file_without_a_name_gets_errors,
        each_open_description_gets_the_error_of_a_sync_once,
        a_copy_is_one_write_with_its_length,
    ];
    trials.extend(with_python.into_iter().map(|trial| trial.with_ignored_flag(true)));
    trials
}

fn each_ignored_error_is_found_and_named() {
    let folder = folder();
    let steps = ["echo new > n", "sync n", "mv n config", "sync .", "echo a"];
    for (ignored, cause, error) in [
        (0, "a disk error,", "2 write n, 4 bytes at 0 (fails with EIO)"),
        (1, "a disk error and a power loss", "3 sync n (fails with EIO)"),
        (3, "a disk error and a power loss", "5 sync . (fails with EIO)"),
    ] {
        let mut steps = steps.map(str::to_owned);
        steps[ignored] += " || :";
        let command = format!("sh -ec '{}'", steps.join("; "));
        let printed = folder.expect(&crash("", &command), 1, &format!("1. only after {cause}"));
        assert!(printed.contains(&format!("error:    {error}")), "{printed}");
        folder.expect(&crash("--no-disk-errors", &command), 0, "(crashes and power losses;");
        folder.expect(&crash("--no-power-loss", &command), 0, "(only crashes;");
        folder.expect(&crash("--no-power-loss --disk-errors", &command), (ignored == 0).into(), "");
    }
    let careful = format!("sh -ec '{}'", steps.join("; "));
    folder.expect(&crash("--points 5", &careful), 0, "4 disk errors");
    // No program can notice an error of `sync`.
    folder.expect(&crash("", &careful.replace("sync .", "sync")), 0, "3 disk errors");
}

fn a_power_loss_interrupts_the_handling_of_an_error() {
    let command = |retry: &str| format!("sh -c 'sh save right || {{ echo new > m; {retry}; }}'");
    let text = "1. only after a disk error and a power loss";
    folder().expect(&crash("", &command("mv m config; sync config")), 1, text);
    folder().expect(&crash("", &command("sync m; mv m config")), 0, "no failure");
}

fn a_failed_sync_needs_its_write_again() {
    let retrying = |retry: &str| {
        format!("sh -ec 'echo new > n; sync n || {{ {retry}; }}; mv n config; sync .; echo a'")
    };
    let found = report(&folder(), ("", &retrying("sync n")), 1);
    let failure = &found["failures"][0];
    assert_eq!(failure["fault"], "disk-error");
    assert_eq!(failure["failed_calls"][0]["number"], 3);
    let write = json!({ "number": 2, "kind": "write", "path": "n", "offset": 0, "length": 4 });
    assert_eq!(failure["lost_calls"], json!([{ "call": write, "is_torn": false }]));
    folder().expect(&crash("", &retrying("echo new 1<> n; sync n")), 0, "no failure");
}

fn a_short_write_leaves_half_a_record() {
    let options =
        "--setup 'echo one > log' --check 'while read p; do grep -qx $p log || exit; done'";
    let appending = |repair: &str| {
        let append = format!("if echo $n >> log; then sync log; echo $n; else {repair}; fi");
        crash(options, &format!("sh -ec 'for n in two six; do {append}; done'"))
    };
    let printed = folder().expect(&appending(":"), 1, "1. only after a disk error,");
    for text in ["4 bytes at 4 (short write: returns 2)", "2 bytes at 6 (fails with ENOSPC)"] {
        assert!(printed.contains(text), "{printed}");
    }
    folder().expect(&appending("truncate -s /4 log"), 0, "no failure");
}

fn a_command_may_abort_hang_or_flood_after_a_disk_error() {
    for (reaction, text) in [
        ("kill -ABRT $$", "4 disk errors"),
        ("sleep infinity", "but in 4 runs with a disk error the command hangs"),
        (
            "tail -f ---disable-inotify -n 0 check",
            "4 runs with a disk error the command waits 2000",
        ),
        (
            "sh save right; for n in 1 2; do seq 60000; sleep 1; done",
            "in 4 runs with a disk error the command prints more than 100000 promises",
        ),
    ] {
        let command = format!("sh -c 'sh save right || {{ {reaction}; }}'");
        folder().expect(&crash("", &command), 0, text);
    }
    let looping = crash("--cpu-limit 0.1s", "sh -c 'sh save right || while :; do :; done'");
    folder().expect(&looping, 0, "in 4 runs with a disk error the command computes for more than");
}

/// A store with a redo log. The argument chooses how its recovery applies that log.
const RECOVER: &str = r#"
if [ -e redo ]; then
    read -r text < redo
    case $1 in
    early) rm redo; echo "$text" > config; sync config ;;
    unsynced) echo "$text" > config; rm redo ;;
    right) echo "$text" > config; sync config; rm redo ;;
    esac
fi
. ./check
"#;

/// The command line that tests the recovery `way`, with many states that need none.
fn recovery(folder: &Folder, way: &str, options: &str) -> String {
    folder.write("work/recover", RECOVER);
    let other = "for n in 1 2 3 4; do echo $n >> other; done";
    let command = format!("sh -ec '{other}; echo new > n; sync n; mv n redo; sync .; echo saved'");
    crash(&format!("{options} --file-system journaled --check 'sh recover {way}'"), &command)
}

fn a_crash_in_the_recovery_needs_its_switch() {
    let folder = folder();
    let without = "none in the recovery without `--crash-recovery`";
    folder.expect(&recovery(&folder, "early", ""), 0, without);
    for (way, status, texts) in [
        ("early", 1, ["1. only after a crash in the recovery", "recovery: 1 remove redo"]),
        ("unsynced", 1, ["1. only after a power loss in the recovery", "lost:     2 write config"]),
        ("right", 0, ["the recovery is crashed in 2 of", "at 8 of 8 points"]),
    ] {
        let test = recovery(&folder, way, "--crash-recovery 2 --points 10");
        let printed = folder.expect(&test, status, texts[0]);
        assert!(printed.contains(texts[1]) && !printed.contains(without), "{printed}");
    }
}

fn a_recovery_that_is_not_tested_is_named() {
    let folder = folder();
    let right = "sh save right";
    folder.expect(&crash("--crash-recovery", right), 0, "but no recovery is crashed");
    let once = "--check 'mkdir new && sh check'";
    folder.expect(&crash(once, right), 0, "no failure");
    folder.expect(&crash(&format!("{once} --crash-recovery"), right), 2, "its second run exits");
}

fn errors_and_recoveries_do_not_depend_on_the_jobs() {
    let folder = folder();
    let [one, other] = [1, 3].map(|jobs| {
        let options = format!("--crash-recovery --json --jobs {jobs}");
        folder.expect(&recovery(&folder, "early", &options), 1, "recovery-crash")
    });
    assert_eq!(one, other);
}

fn a_failed_syncfs_loses_the_data_of_all_files() {
    for (syncs, status) in [
        ("sync -f .", 0),
        ("sync -f . || sync -f .", 1),
        ("sync -f . || sync n", 0),
        ("sync n || sync -f .", 0),
    ] {
        let script = format!("echo a > a; echo new > n; {syncs}; mv n config; sync; echo a");
        let text = if status == 1 { "5 sync (filesystem) (fails with EIO)" } else { "no failure" };
        let command = format!("sh -ec '{script}'");
        folder().expect(&crash("--file-system journaled", &command), status, text);
    }
}

/// Tests a line of Python that writes the file `n`, which then replaces `config`.
fn test_python(line: &str, status: i32, text: &str) {
    let start = "from posix import *\ndef ignore(call, *arguments):\n try: call(*arguments)\n \
                 except OSError: pass\nnew = b'new\\n'";
    let folder = folder();
    folder.write(
        "work/store.py",
        &format!("{start}\n{line}\nrename('n', 'config'); sync(); print(1)"),
    );
    let command = format!("{} -S store.py", python());
    folder.expect(&crash("--file-system journaled", &command), status, text);
}

fn a_file_without_a_name_gets_errors() {
    for (calls, status, text) in [
        ("ignore(write, f, new); fsync(f)", 1, "1 write (unnamed), 4 bytes at 0 (fails"),
        ("write(f, new); ignore(fsync, f)", 1, "2 sync (unnamed) (fails"),
        ("write(f, new); fsync(f)", 0, "no failure"),
    ] {
        let link = "link(f'/proc/self/fd/{f}', 'n', src_dir_fd=f); fsync(f)";
        test_python(&format!("f = open('.', O_TMPFILE | O_RDWR); {calls}; {link}"), status, text);
    }
}

fn each_open_description_gets_the_error_of_a_sync_once() {
    let start = "f = open('n', O_CREAT | O_RDWR); other = open('n', 0); same = dup(f)";
    for (retry, status) in [
        ("fsync(other)", 0),
        ("fsync(same)", 1),
        ("ignore(fsync, other); fsync(other)", 1),
        ("close(other); fsync(open('n', 0))", 1),
    ] {
        let text = if status == 1 { "only after a disk error" } else { "no failure" };
        test_python(&format!("{start}; write(f, new); ignore(fsync, f); {retry}"), status, text);
    }
}

fn a_copy_is_one_write_with_its_length() {
    let start = "a, f = (open(name, O_CREAT | O_RDWR) for name in 'an'); pwrite(a, new, 0)";
    for copy in ["copy_file_range(a, f, 99)", "sendfile(f, a, None, 99)"] {
        let calls = "4 write n, 4 bytes at 0\n             5 rename";
        test_python(&format!("{start}; {copy}; {copy}"), 1, calls);
    }
}
