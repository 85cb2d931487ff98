//! Tests of `seedbed crash` whose faults miss the store or its promises, and so must not pass.

use std::fs;

use libtest_mimic::Trial;
use tempfile::TempDir;

use crate::crash::{crash, folder, report};

pub fn all() -> Vec<Trial> {
    trials![
        a_check_that_reads_outside_the_folder_is_incomplete,
        a_store_in_tmp_is_tested_and_saved,
        a_store_in_tmp_that_cannot_be_tested_gets_a_remedy,
        promises_that_are_partly_buffered_are_noticed,
        a_file_that_crosses_the_border_of_the_folder_is_incomplete,
        a_check_that_depends_on_a_name_outside_the_folder_is_incomplete,
        a_single_promise_in_the_buffer_of_glibc_is_noticed,
        a_process_that_outlives_a_disk_error_is_named,
        a_store_in_shared_memory_gets_a_remedy,
    ]
}

fn a_check_that_reads_outside_the_folder_is_incomplete() {
    // Each command has its own `/tmp`, but shares `/var/tmp`.
    let folder = folder();
    let home = TempDir::new_in("/var/tmp").unwrap();
    let file = home.path().join("file");
    for (change, check, status) in [
        ("echo a > $f", "grep -q a $f", 3),
        ("echo a > $f.new; mv $f.new $f", "read line < $f", 3),
        (": > $f", "test -e $f", 3),
        ("echo a > $f; : > $f", "cat <> $f", 3),
        ("echo a > $f; rm $f", "cat <> $f", 3),
        (": > $f", ": <> $f", 0),
        (": > $f", "ls ${f%/*} | grep file", 3),
        ("rm -f $f", "test ! -e $f", 3),
        ("echo a >> $f", "echo b >> $f", 0),
        ("cat $f >&2", "cat $f", 0),
    ] {
        fs::write(&file, "old\n").unwrap();
        // A run with a disk error may rewrite the file meanwhile, so its contents must not count.
        let options = format!("--check 'f={}; {check}; sh check'", file.display());
        let command = format!("sh -c 'f={}; {change}; sh save right'", file.display());
        let text = if status == 3 { "/file, which the command changes" } else { "no failure" };
        folder.expect(&crash(&options, &command), status, text);
    }
}

fn a_store_in_tmp_is_tested_and_saved() {
    let folder = folder();
    let setup = "--setup 'mkdir /tmp/seedbed-store; cp * /tmp/seedbed-store'";
    let options = format!("{setup} --check 'cd /tmp/seedbed-store; sh check'");
    let command = |way: &str| format!("sh -c 'cd /tmp/seedbed-store; sh save {way}'");
    assert_eq!(report(&folder, (&options, &command("right")), 0)["caveats"], serde_json::json!([]));
    let found = report(&folder, (&options, &command("in-place")), 1);
    let state = found["failures"][0]["folder"].as_str().unwrap();
    assert_eq!(folder.read(&format!("{state}.tmp/seedbed-store/config")), "");
    folder.expect(&crash(&format!("{options} --recheck {state}"), ""), 1, "<i>damaged");
}

fn a_store_in_tmp_that_cannot_be_tested_gets_a_remedy() {
    let folder = folder();
    let of_host = TempDir::new_in("/tmp").unwrap();
    let random = "sh -c 'cd $(mktemp -d) && echo new > config && echo saved'";
    for (check, status) in [("cat config", 2), ("test ! -e config || test -s config", 3)] {
        let options = format!("--check 'cd $(mktemp -d); {check}'");
        folder.expect(&crash(&options, random), status, "give the store a relative path");
    }
    // The check would find the host's file in the place of the removed one.
    fs::write(of_host.path().join("config"), "old\n").unwrap();
    let store = of_host.path().display();
    let check = format!("--no-power-loss --check 'grep -x -e old -e new {store}/config'");
    let command = format!("sh -c 'cd {store}; echo new > n; rm config; mv n config; echo saved'");
    folder.expect(&crash(&check, &command), 3, "keep that file in the folder");
}

fn promises_that_are_partly_buffered_are_noticed() {
    let folder = folder();
    folder.write("work/add", "for n in $1; do echo $n >> log; printf \"$2\" $n $n; done");
    let check = "--no-power-loss --check 'while read n; do grep -qx $n log || exit; done'";
    for (script, status, text) in [
        (r#"sh add 1 "%s%.0s\n"; sh add "2 3 4" "%s%.0s\n" | sort"#, 3, "come late and at once"),
        (r#"for n in 1 2; do sh add "1 2" "%-2047s%.0s\n" | sort; done"#, 3, "late and at once"),
        (r#"for n in 1 2; do sh add "1 2" "%s%.0s\n" | sort; done"#, 3, "each line by itself"),
        (r#"for n in 1 2; do sh add "1 2" "%s\n%s\n" | sort; done"#, 0, "4 promises come at once"),
        (r#"sh add "1 2" "%s%.0s\n" | sort; sh add "3 4 5 6 7" "%s%.0s\n""#, 0, "2 promises come"),
        (r#"sh add "2 3 4" "%s%.0s\n" | sort; : > clean"#, 3, "come late and at once"),
        (r#"sh add 1 "%s%.0s\n"; sync log; sh add 2 "%s\n%s\n""#, 0, "at 4 points (only"),
        (r#": > log; sh add 1 "%s%.0s\n"; sh add "2 3" "%s\n%s\n""#, 0, "at 4 points (only"),
    ] {
        folder.expect(&crash(check, &format!("sh -c '{script}'")), status, text);
    }
}

fn a_file_that_crosses_the_border_of_the_folder_is_incomplete() {
    let folder = folder();
    let home = TempDir::new_in("/var/tmp").unwrap();
    for (script, status) in [
        ("echo new > $out/n; mv $out/n config", 3),
        ("echo new > $out/n; ln $out/n n; mv n config", 3),
        ("echo new > /dev/shm/n; mv /dev/shm/n config", 3),
        ("echo new > n; : > x; mv x $out/x; mv n config", 3),
        (": > n; ln n /dev/shm/n; echo new > /dev/shm/n; sync; mv n config", 3),
        ("echo new > /tmp/n; ln /tmp/n n; sync n .; mv /tmp/n config", 0),
    ] {
        let command =
            format!("sh -ec 'out=$0; {script}; sync .; echo a' {}", home.path().display());
        // A rename needs the copy of the folder on the same file system.
        let mut test = folder.command(&crash("--no-disk-errors --one-file-system", &command));
        let output = test.env("TMPDIR", home.path()).output().unwrap();
        assert_eq!(output.status.code(), Some(status), "{script}: {output:?}");
        let has_remedy = String::from_utf8_lossy(&output.stdout).contains("keep both paths in");
        assert_eq!(has_remedy, status == 3, "{output:?}");
    }
}

fn a_check_that_depends_on_a_name_outside_the_folder_is_incomplete() {
    let directory = "rm -rf $f; mkdir $f.0; echo a > $f.0/a; mv $f.0 $f";
    for (options, change, check) in [
        ("", directory, "cat $f/a"),
        ("", directory, "cat <> $f/a"),
        ("", "ln -sfn new $f", "readlink $f"),
        ("", "ln -sfn /etc $f", "test -e $f/passwd"),
        ("", "ln -sfn $PWD/config $f", "cat $f"),
        ("", "mkdir -p $f", "(cd $f)"),
        ("--disk-errors", "echo a > a || echo a > $f", "cat $f || :"),
    ] {
        let home = TempDir::new_in("/var/tmp").unwrap();
        let start = format!("f={}/file", home.path().display());
        let options = format!("--no-power-loss {options} --check '{start}; {check}; sh check'");
        let command = format!("sh -c '{start}; {change}; sh save unsynced'");
        folder().expect(&crash(&options, &command), 3, "which the command changes outside");
    }
}

fn a_single_promise_in_the_buffer_of_glibc_is_noticed() {
    let folder = folder();
    folder.write("work/input", "new\n");
    let options = "--no-power-loss --check '! read -r promise || grep -q new db'";
    for (script, status, text) in [
        ("-e p -e 'w db'", 3, "a promise waits in a buffer"),
        ("-u -e p -e 'w db'", 1, "after a crash"),
        ("-u -e 'w db' -e p", 0, "no failure"),
    ] {
        folder.expect(&crash(options, &format!("sed -n {script} input")), status, text);
    }
    let with_later_point = r#"sh -c "sed -n -e p -e 'w db' input; rm input""#;
    folder.expect(&crash(options, with_later_point), 3, "a promise waits in a buffer");
    for (first, file, status, text) in
        [(":", "db", 1, "after a crash"), ("echo new > db", "copy", 0, "no failure")]
    {
        let flushed = "for n in 1 2 3; do echo new >> db; echo new; done";
        let as_banner = format!(r#"sh -c "{first}; sed -n -e p -e 'w {file}' input; {flushed}""#);
        folder.expect(&crash(options, &as_banner), status, text);
    }
}

fn a_process_that_outlives_a_disk_error_is_named() {
    for (exit, status) in [(0, 3), (1, 0)] {
        let command = format!("sh -c 'sh save right || {{ (sleep 1; echo a) & exit {exit}; }}'");
        folder().expect(&crash("", &command), status, "leaves a process behind");
    }
}

fn a_store_in_shared_memory_gets_a_remedy() {
    let test = crash("--check 'cat /dev/shm/db'", "sh -c 'echo a > /dev/shm/db; echo a'");
    folder().expect(&test, 2, "/dev/shm, which is empty for the check");
}
