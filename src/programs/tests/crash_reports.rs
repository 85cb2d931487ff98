//! What the report of `seedbed crash` gives a user who has to mend the bug.

use std::process::{Command, Stdio};
use std::time::Duration;

use libtest_mimic::Trial;
use serde_json::Value;
use tempfile::TempDir;

use crate::crash::{crash, folder, report};

pub fn all() -> Vec<Trial> {
    trials![
        the_listing_and_the_page_say_which_call_is_lost,
        the_printed_command_checks_a_copy_of_the_saved_state_again,
        a_failure_is_printed_although_it_cannot_be_saved,
        a_search_can_stop_at_its_first_failure,
        an_interrupt_reports_the_failures_so_far,
        a_saved_state_keeps_its_absolute_links_wherever_it_is,
        the_check_starts_two_hours_after_the_command,
        a_listing_counts_omitted_calls_and_names_a_lone_disk_error,
    ]
}

/// A command with a failure at its second point, and with 800 points.
const MANY: &str = "sh -c 'for n in $(seq 400); do echo $n > config; echo $n; done'";

/// A script that computes for ever, within one step.
const SPIN: &str = "while :; do n=$((n + 1)); done";

fn the_listing_and_the_page_say_which_call_is_lost() {
    let folder = folder();
    let put = |page| format!("echo n | dd of=\"<db>\" bs=4096 seek={page} conv=notrunc");
    let command = format!("sh -ec '{}; {}; sync; echo saved'", put(2), put(0));
    let check = "! head -c 1 ?db? | grep -q n || tail -c +8193 ?db? | grep -q n";
    let options = format!("--setup 'truncate -s 16K \"<db>\"' --check '{check}'");
    folder.expect(&crash(&options, &command), 1, "lost:     1 write <db>, 2 bytes at 8192\n");
    let page = folder.read(report(&folder, (&options, &command), 1)["page"].as_str().unwrap());
    for row in
        ["lost</td><td>1 write &lt;db&gt;", "survived</td><td>2 write &lt;db&gt;, 2 bytes at 0"]
    {
        assert!(page.contains(row), "{row}: {page}");
    }
}

fn the_printed_command_checks_a_copy_of_the_saved_state_again() {
    let folder = folder();
    let check = "echo \"it's $RUST_BACKTRACE\"\nsh check || { rm config; false; }";
    let options = "--seed 3 --memory 500M --cpu-limit 2.5s --out 'my failures'";
    let options = format!("{options} --check {}", shlex::try_quote(check).unwrap());
    let printed = folder.expect(&crash(&options, "sh save files"), 1, "the promise is broken");
    let again = &printed[printed.find(" crash --recheck").unwrap()..];
    for _ in 0..2 {
        let output = folder.command(again).env_remove("RUST_BACKTRACE").output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.starts_with("it's 1\nthe promise is broken"), "{output:?}");
        assert_eq!(output.status.code(), Some(1));
    }
    folder.expect(&again.replace("sh check", "true"), 0, "failure-1: the check passes");
    folder.expect("crash --recheck work --check true", 2, "work is no saved state");
}

fn a_failure_is_printed_although_it_cannot_be_saved() {
    let options = "--out /dev/null/out --setup 'echo a > f' --check 'test -s f'";
    let arguments = crash(options, "sh -c 'echo b > f; echo ok'");
    let printed = folder().expect(&arguments, 2, "can't be written");
    assert!(printed.contains("1. after a crash, the check exits with status 1"), "{printed}");
    assert!(!printed.contains("view:") && !printed.contains("recheck:"), "{printed}");
}

fn a_search_can_stop_at_its_first_failure() {
    let [one, other] = [1, 3].map(|jobs| {
        report(&folder(), (&format!("--fail-fast -j {jobs} --check 'test -s config'"), MANY), 1)
    });
    assert!(one["states"] == 2 && one["early_end"] == "first-failure", "{one}");
    assert_eq!(one, other);
}

fn an_interrupt_reports_the_failures_so_far() {
    let folder = folder();
    let shared = TempDir::new_in("/var/tmp").unwrap();
    let sign = shared.path().join("sign");
    let check = format!("grep -qx 9 config && touch {} && {SPIN}; test -s config", sign.display());
    let mut command = folder.command(&crash(&format!("--json -j 1 --check '{check}'"), MANY));
    let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
    while !sign.exists() && child.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(10));
    }
    Command::new("sh").args(["-c", &format!("kill -INT {}", child.id())]).status().unwrap();
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let found: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(found["early_end"], "interrupt");
    let state = found["failures"][0]["folder"].as_str().unwrap();
    assert_eq!(folder.read(&format!("{state}/config")), "");
}

fn a_saved_state_keeps_its_absolute_links_wherever_it_is() {
    for (file, link) in [("$PWD/db", "link"), ("/tmp/db", "link"), ("$PWD/db", "/tmp/link")] {
        let folder = folder();
        let options = format!("--no-power-loss --check 'test ! -e {link} || test -s {link}'");
        let command = format!("sh -c 'ln -s {file} {link}; echo new > {file}; echo saved'");
        let found = report(&folder, (&options, &command), 1);
        let state = folder.path(found["failures"][0]["folder"].as_str().unwrap());
        std::fs::rename(state.parent().unwrap(), folder.path("moved")).unwrap();
        folder.expect(&crash(&format!("{options} --recheck moved/failure-1"), ""), 1, "status 1");
    }
}

fn the_check_starts_two_hours_after_the_command() {
    let options = "--no-power-loss --check '! read p || [ $(($(date +%s) - $(cat time))) = 7200 ]'";
    folder().expect(&crash(options, "sh -c 'date +%s > time; echo a'"), 0, "no failure");
}

fn a_listing_counts_omitted_calls_and_names_a_lone_disk_error() {
    let command = "sh -c 'for n in $(seq 9); do : > $n; done; echo a > db; echo a'";
    let options = "--no-power-loss --disk-errors --check '! read p || test -s db'";
    let printed = folder().expect(&crash(options, command), 1, "calls:    ... 3 earlier calls\n");
    assert!(printed.contains("fault:    only the disk error, and then the command exits"));
}
