//! `seedbed crash`: its verdicts, its report, and bad input.

use std::fs;
#[cfg(unix)]
use std::os::unix::fs::{MetadataExt, symlink};
#[cfg(windows)]
use std::os::windows::fs::symlink_file as symlink;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use libtest_mimic::Trial;
use serde_json::{Value, json};

use crate::common::{Folder, python};

pub fn all() -> Vec<Trial> {
    let mut trials = trials![
        the_guide_shows_what_is_printed,
        each_failure_has_the_mildest_fault_that_causes_it,
        a_failure_is_listed_once_and_saved_with_a_page,
        the_result_depends_on_neither_the_jobs_nor_the_folder,
        the_reuse_of_inode_numbers_changes_no_result,
        a_test_without_evidence_does_not_pass,
        a_pass_without_a_caveat_has_one_line,
        files_keep_their_times_from_the_setup_to_the_check,
        a_crash_falls_before_a_change_of_a_mode_or_a_time,
        only_a_sync_of_the_folders_file_system_counts,
        a_test_that_fails_without_a_fault_is_refused,
        a_check_that_hangs_is_a_failure,
        too_much_is_refused_or_sampled,
        a_kill_cuts_a_long_write_before_its_promise,
        a_limit_of_the_disk_makes_a_pass_incomplete,
        the_folder_is_never_changed_and_nothing_is_left,
        no_symbolic_link_leads_to_the_original_folder,
    ];
    let with_python = trials![a_crash_falls_before_a_change_of_an_owner_or_an_extended_attribute];
    trials.extend(with_python.into_iter().map(|trial| trial.with_ignored_flag(true)));
    trials
}

/// A script that replaces the file `config`. The argument chooses how.
const SAVE: &str = r#"
case $1 in
in-place) echo new > config ;;
unsynced) echo new > next && mv next config ;;
folder) echo new > next && mv next config && sync . ;;
files) echo new > next && sync next && mv next config && sync config ;;
right) echo new > next && sync next && mv next config && sync . ;;
esac && echo '<b>saved'
"#;

const CHECK: &str = r#"
read -r promise
read -r text < config
case $text in
new) ;;
old) [ -z "$promise" ] || { echo "the promise is broken in $$"; exit 1; } ;;
*) echo '<i>damaged'; exit 1 ;;
esac
"#;

/// A folder whose subfolder `work` has the scripts, and the file `config`.
pub fn folder() -> Folder {
    let folder = Folder::new();
    fs::create_dir(folder.path("work")).unwrap();
    for (name, text) in [("save", SAVE), ("check", CHECK), ("config", "old\n")] {
        folder.write(&format!("work/{name}"), text);
    }
    folder
}

pub fn crash(options: &str, command: &str) -> String {
    let check = if options.contains("--check") { "" } else { "--check 'sh check'" };
    format!("crash --folder work {check} {options} -- {command}")
}

pub fn report(folder: &Folder, (options, command): (&str, &str), status: i32) -> Value {
    let printed = folder.expect(&crash(&format!("--json {options}"), command), status, "");
    serde_json::from_str(&printed).unwrap()
}

fn the_guide_shows_what_is_printed() {
    Folder::new().expect_as_on_page(include_str!("../../../docs/unchanged-code/crash-safety.md"));
}

fn each_failure_has_the_mildest_fault_that_causes_it() {
    let folder = folder();
    for (way, options, expected) in [
        ("in-place", "", &["crash", "power-loss"][..]),
        ("unsynced", "", &["power-loss", "power-loss"]),
        ("folder", "", &["power-loss"]),
        ("files", "", &["posix-power-loss"]),
        ("right", "", &[]),
        ("unsynced", "--no-power-loss", &[]),
        ("files", "--file-system journaled", &[]),
    ] {
        let found =
            report(&folder, (options, &format!("sh save {way}")), (!expected.is_empty()).into());
        let faults = found["failures"].as_array().unwrap().iter().map(|it| &it["fault"]);
        assert_eq!(Vec::from_iter(faults), expected, "{way} {options}: {found}");
        assert_eq!(found["caveats"], json!([]));
    }
}

fn a_failure_is_listed_once_and_saved_with_a_page() {
    let folder = folder();
    let printed = folder.expect(&crash("", "sh save unsynced"), 1, "2 distinct failures");
    for text in [
        "1. only after a power loss, the check exits with status 1",
        "2. only after a power loss",
        "3 rename next to config",
        "lost:     2 write next, 4 bytes at 0",
        "promised: 1 line, up to: <b>saved",
        "check:    the promise is broken",
    ] {
        assert!(printed.contains(text), "{text}: {printed}");
    }
    let found = report(&folder, ("", "sh save unsynced"), 1);
    let saved = |index: usize, name: &str| {
        folder.read(&format!("{}{name}", found["failures"][index]["folder"].as_str().unwrap()))
    };
    assert_eq!([saved(1, "/config"), saved(1, ".promises")], ["old\n", "<b>saved\n"]);
    assert!(!saved(0, "/config").contains("new"));
    let page = folder.read(found["page"].as_str().unwrap());
    assert!(page.contains("&lt;i&gt;damaged") && !page.contains("<b>saved"), "{page}");
    folder.expect(&crash("", "sh save in-place"), 1, "fault:    a crash before 2 write config");
    folder.expect(&crash("", "sh save files"), 1, "1. only under `posix`, after a power loss");
}

fn the_result_depends_on_neither_the_jobs_nor_the_folder() {
    let command = "sh -c 'for way in right in-place unsynced; do sh save $way; done'";
    let one = report(&folder(), ("--jobs 1", command), 1);
    let other = report(&folder(), ("--jobs 3", command), 1);
    assert_eq!(one, other);
}

/// Linux gives the numbers of the command's removed files to copies, at unpredictable times.
fn the_reuse_of_inode_numbers_changes_no_result() {
    let command =
        "sh -c 'for n in $(seq 12); do : > a; sync .; rm a; sync .; sync .; done; sh save right'";
    let folder = folder();
    let states = || report(&folder, ("--no-power-loss", command), 0)["states"].as_u64().unwrap();
    let counts = [(); 4].map(|()| states());
    assert_eq!(counts, [counts[0]; 4]);
}

fn a_test_without_evidence_does_not_pass() {
    let folder = folder();
    let right = "sh save right";
    let early = "sh -ec 'echo new > n; sync n; printf saved; mv n config; sync .'";
    for (options, command, status, text) in [
        ("", "sh -c 'sh save right > /dev/null'", 3, "the command prints no promise"),
        ("--check true", "echo saved", 3, "writes no file in its folder"),
        ("--check true", "sh -c 'echo a > /tmp/a; echo saved'", 3, "the check can't fail"),
        ("--check true", right, 3, "the check can't fail"),
        ("--setup 'chmod +x config' --check 'test -x config'", "sh save in-place", 3, "can't fail"),
        ("--check 'grep -q -e old -e new config'", right, 0, "but the check also passes if all"),
        ("", "sh -c 'sh save right && echo again'", 3, "as if they were buffered"),
        ("", early, 1, "only after a disk error"),
        ("--no-disk-errors", early, 3, "whole line"),
        ("", "sh -c 'sh save right; (sleep 1; : > config) &'", 3, "leaves a process behind"),
        ("", "sh -c 'sh save right & wait'", 0, "no failure"),
    ] {
        folder.expect(&crash(options, command), status, text);
    }
}

fn a_pass_without_a_caveat_has_one_line() {
    let folder = folder();
    let printed = folder.expect(&crash("", "sh save right"), 0, "at 5 points");
    assert_eq!(printed.lines().count(), 1, "{printed}");
}

fn files_keep_their_times_from_the_setup_to_the_check() {
    let folder = folder();
    let newer = fs::File::create(folder.path("work/newer")).unwrap();
    newer.set_modified(SystemTime::now() + Duration::from_secs(60)).unwrap();
    // As with `make`, a file that is newer than its source counts as up to date.
    let check = "test newer -nt config && test source -nt newer && \
                 { test $(date -r old +%Y) = 2020 && ! read p || cmp source old; }";
    let options = "--setup 'echo 1 > source; echo 0 > old; touch -d 2020-06-01 old'";
    let options = format!("{options} --check '{check}'");
    let replace = "sh -ec 'cp source next; sync next; mv next old; sync .; echo made'";
    folder.expect(&crash(&options, replace), 0, "no failure");
    let touching = replace.replace("mv", "touch old; mv");
    folder.expect(&crash(&options, &touching), 1, "1. after a crash");
    folder.expect(
        &crash(&options, "sh -c 'cp source old; sync; echo made'"),
        1,
        "1. after a crash",
    );
}

/// Tests a command that makes a `change` to the new file, at a point with this `verb`. The check
/// is the command `holds`. Both commands get the file's name.
fn test_attribute(verb: &str, change: &str, holds: &str) {
    let folder = folder();
    let check = format!("{holds} config && grep -qx -e old -e new config");
    let options = format!("--no-power-loss --setup '{change} config' --check '{check}'");
    let late = format!("sh -c 'echo new > n; mv n config; {change} config; echo saved'");
    folder.expect(&crash(&options, &late), 1, &format!("before 4 {verb} config"));
    let early = format!("sh -c 'echo new > n; {change} n; mv n config; echo saved'");
    folder.expect(&crash(&options, &early), 0, "no failure");
}

fn a_crash_falls_before_a_change_of_a_mode_or_a_time() {
    test_attribute("chmod", "chmod +x", "test -x");
    test_attribute("touch", "touch -d 2001-01-01", "test save -nt");
    let unchanged = "sh -c 'chmod u+r config; chown $(id -u) config; sh save right'";
    folder().expect(&crash("", unchanged), 0, "at 5 points");
    // A power loss may keep the mode, and lose an earlier write.
    let check = "--check 'test ! -x config && ! read p || grep -qx new config'";
    let command = "sh -c 'echo new > config; chmod +x config; sync config; echo saved'";
    for seed in 0..4 {
        folder().expect(
            &crash(&format!("{check} --seed {seed}"), command),
            1,
            "after a power loss",
        );
    }
}

fn a_crash_falls_before_a_change_of_an_owner_or_an_extended_attribute() {
    let call = |function: &str, more: &str| {
        let code = format!("import os, sys; os.{function}(sys.argv[2], sys.argv[1]{more})");
        format!("{} -S -c \"{code}\" user.a", python())
    };
    test_attribute("setxattr", &call("setxattr", ", bytes(1)"), &call("getxattr", ""));
    #[cfg(unix)]
    match fs::metadata("/proc/self").unwrap().uid() {
        0 => test_attribute("chown", "chown 7", "! test -O"),
        _ => eprintln!("`chown` is not tested, because that needs root"),
    }
}

fn only_a_sync_of_the_folders_file_system_counts() {
    let folder = folder();
    for (path, status) in [(".", 0), ("/tmp", 1), ("/", 0), ("/dev/shm", 1), ("/proc", 1)] {
        let script = format!("echo new > n; sync -f {path}; mv n config; sync -f {path}; echo a");
        folder.expect(&crash("", &format!("sh -ec '{script}'")), status, "");
    }
}

fn a_test_that_fails_without_a_fault_is_refused() {
    let folder = folder();
    let right = "sh save right";
    for (options, command, text) in [
        (
            "--check 'echo wrong; false'",
            right,
            "the check exits with status 1. Its log ends:\n  wrong",
        ),
        ("--check missing", right, "without any fault, the check exits with status 127"),
        ("--check ''", right, "`--check` needs a command"),
        ("", "false", "without any fault, the command exits with status 1"),
        ("", "missing", "missing can't be started"),
        ("", "sleep infinity", "the command hangs"),
        ("--setup 'exit 4'", right, "the setup exits with status 4"),
        ("--check 'sleep 1000'", right, "without any fault, the check hangs"),
    ] {
        folder.expect(&crash(options, command), 2, text);
    }
    folder.expect("crash --folder missing --check true -- true", 2, "`--folder missing`");
    folder.expect("crash --folder work/save --check true -- true", 2, "it is a file");
    folder.expect("crash --folder /tmp --check true -- true", 2, "a folder of their own");
}

fn a_check_that_hangs_is_a_failure() {
    let folder = folder();
    let command = "sh -c 'for n in 1 2 3 4 5; do sh save in-place; done'";
    for (wait, text) in [("sleep 9", "the check hangs"), (":", "computes for more than 0.2 s")] {
        let options = format!("--cpu-limit 0.2s --check 'until [ -s config ]; do {wait}; done'");
        let printed = folder.expect(&crash(&options, command), 1, text);
        assert!(printed.contains("the search has ended early"), "{printed}");
    }
}

fn too_much_is_refused_or_sampled() {
    let folder = folder();
    let check = "--check '! grep -aqsvx \"[0-9]*\" log'";
    let many = "sh -c 'for n in $(seq 50); do echo $n >> log; done; echo a'";
    let sample = crash(&format!("{check} --no-power-loss --points 5"), many);
    let printed = folder.expect(&sample, 3, "more than 5 points, so only a sample");
    assert!(printed.contains("incomplete after 6 states at 5 of 51"), "{printed}");
    let too_many = "sh -c 'while [ $((n += 1)) -le 1000000 ]; do echo $n; done >> log; echo a'";
    folder.expect(&crash(check, too_many), 2, "more than 50000 points");
    let large = "sh -c 'yes | head -c 120000000 > large'";
    folder.expect(&crash(check, large), 2, "the command stores more than 100 MB");
    fs::write(folder.path("work/large"), vec![1; 101_000_000]).unwrap();
    folder.expect(&crash(check, "true"), 2, "has more than 100 MB");
}

fn a_kill_cuts_a_long_write_before_its_promise() {
    let command = "sh -c 'dd if=/dev/zero of=log bs=9000 count=1 status=none; echo saved'";
    for (excuse, status) in [("[ ! -s log ]", 1), ("! read -r promise", 0)] {
        let options = format!("--no-power-loss --check '{excuse} || [ $(wc -c < log) = 9000 ]'");
        let text = if status == 1 { "fault:    a crash during call 2" } else { "no failure" };
        folder().expect(&crash(&options, command), status, text);
    }
}

fn a_limit_of_the_disk_makes_a_pass_incomplete() {
    let large = "dd if=/dev/zero of=large bs=65M count=1 status=none; rm large";
    let command = format!("sh -ec 'echo new > next; sync next; mv next config; {large}; echo a'");
    folder().expect(&crash("", &command), 3, "64 MiB");
    let failing = command.replace("sync next; ", "");
    folder().expect(&crash("--no-disk-errors", &failing), 1, "no fault undoes the oldest unsynced");
}

fn the_folder_is_never_changed_and_nothing_is_left() {
    let folder = folder();
    let work = folder.path("work").canonicalize().unwrap();
    symlink(work.join("config"), work.join("link")).unwrap();
    let ways = format!("echo a > link; echo b > ../work/b; echo c > {}/c; rm save", work.display());
    let check = format!("--check 'rm check; [ $(pwd) = {} ] && grep -q a config'", work.display());
    folder.expect(&crash(&format!("{check} --out out"), &format!("sh -c '{ways}'")), 1, "");
    let names = |path: &str| {
        let entries = fs::read_dir(folder.path(path)).unwrap().map(|it| it.unwrap().file_name());
        Vec::from_iter(std::collections::BTreeSet::from_iter(entries))
    };
    assert_eq!(names("work"), ["check", "config", "link", "save"]);
    assert_eq!(names("."), ["out", "self", "work"]);
    assert_eq!(folder.read("work/config"), "old\n");
}

fn no_symbolic_link_leads_to_the_original_folder() {
    let folder = folder();
    let root = folder.path(".").canonicalize().unwrap();
    fs::create_dir(root.join("work/v1")).unwrap();
    for (link, target) in [
        ("alias", "work".into()),
        ("parent", ".".into()),
        ("file", "work/config".into()),
        ("dangling", "work/new".into()),
        ("twice", "dangling".into()),
        ("current", "work/current".into()),
        ("work/current", "v1".into()),
        ("work/up", root.clone()),
        ("work/around", "../work/config".into()),
        ("work/inner", root.join("alias/config")),
    ] {
        symlink::<PathBuf, _>(target, root.join(link)).unwrap();
    }
    let root = root.display();
    for (before, path) in [
        (String::new(), format!("{root}/alias/config")),
        (String::new(), format!("{root}/parent/work/config")),
        (String::new(), format!("{root}/file")),
        (String::new(), "inner".to_owned()),
        (format!("cd {root}/alias;"), "config".to_owned()),
        (format!("ln -s {root}/alias/config made;"), "made".to_owned()),
        (String::new(), "up/work/config".to_owned()),
        (String::new(), "around".to_owned()),
        (String::new(), format!("{root}/alias/../work/config")),
        (String::new(), format!("/proc/self/root{root}/work/config")),
        (format!("ln -s {root} /tmp/made;"), "/tmp/made/work/config".to_owned()),
        ("mkdir d; ln -s ../config d/l;".to_owned(), format!("{root}/alias/d/l")),
        (
            format!("echo a > {root}/twice; test -s new && test -L {root}/file &&"),
            "config".to_owned(),
        ),
    ] {
        let command = format!("sh -c '{before} echo new > {path} && echo saved'");
        folder.expect(&crash("--no-power-loss", &command), 1, " write config");
        assert_eq!(folder.read("work/config"), "old\n");
    }
    assert!(!folder.path("work/new").exists());
    for script in [
        // A slash makes a call follow the link, although the call otherwise would not.
        "touch -h -d 2001-01-01 ../alias/; test config -nt .",
        "mkdir v2; mkdir -p ../current/logs; ln -sfn v2 current; : > ../current/a; ls v2/a",
        "ln -s ../dangling new; cat new 2>&1 | grep -i levels",
    ] {
        let command =
            format!("sh -ec 'exec 3>&1 >&2; export LC_ALL=C; {script}; sh save right >&3'");
        folder.expect(&crash("--no-power-loss", &command), 0, "no failure");
    }

    // The command's streams are its own, even if those of seedbed are files in the folder.
    let check = "--check 'grep -qx new config || ! grep -q saved /dev/stdin'";
    let mut early = folder.command(&crash(check, "sh -c 'echo saved; sh save right'"));
    early.stdin(fs::File::open(folder.path("work/config")).unwrap());
    assert_eq!(early.output().unwrap().status.code(), Some(1));
}
