//! `/tmp` is another file system than the working folder, unless a setting makes them one.

use libtest_mimic::Trial;

use crate::clusters::with_file;
use crate::common::{Folder, python};
use crate::crash::{crash, folder, report};
use crate::tasks::store_after;

pub fn all() -> Vec<Trial> {
    let mut trials = trials![
        the_manual_shows_what_is_printed,
        a_file_that_is_staged_in_tmp_is_lost,
        each_file_system_has_its_own_journal,
        a_failed_syncfs_concerns_only_its_file_system,
        a_node_has_a_separate_tmp_and_an_older_trace_keeps_its_rules,
        a_sync_in_the_tmp_of_a_node_commits_nothing_of_its_folder,
        a_merge_names_the_shards_without_a_separate_tmp,
    ];
    let with_python = trials![each_call_sees_the_border_of_tmp];
    trials.extend(with_python.into_iter().map(|trial| trial.with_ignored_flag(true)));
    trials
}

fn the_manual_shows_what_is_printed() {
    Folder::new().expect_as_on_page(include_str!("../../../docs/reference/crash-tests.md"));
}

fn a_file_that_is_staged_in_tmp_is_lost() {
    let folder = folder();
    let command = "sh -ec 't=$(mktemp); echo new > $t; sync $t; mv $t config; sync .; echo a'";
    let printed = folder.expect(&crash("--no-power-loss", command), 1, "remove config");
    assert!(!printed.contains("--one-file-system"), "{printed}");
    folder.expect(&crash("--one-file-system", command), 0, "no failure");

    // The check of a saved state needs the file systems of its test.
    let found = report(&folder, ("--one-file-system --no-power-loss", "sh save in-place"), 1);
    assert!(found.to_string().contains(" --one-file-system --check"), "{found}");
}

fn each_file_system_has_its_own_journal() {
    let folder = folder();
    let in_tmp = "--setup 'cp config check /tmp' --check 'cd /tmp; sh check'";
    let replace = "echo new > n; sync n; mv n config";
    for (store, script, status) in [
        ("", format!("{replace}; : > /tmp/other; sync /tmp/other"), 1),
        ("", format!("{replace}; sync -f /tmp"), 1),
        ("", format!("{replace}; : > /tmp/a; : > other; sync other"), 0),
        ("", format!("{replace}; : > /tmp/a; sync"), 0),
        (in_tmp, format!("(cd /tmp; {replace}); : > other; sync other"), 1),
        (in_tmp, format!("(cd /tmp; {replace}); sync -f ."), 1),
        (in_tmp, format!("cd /tmp; {replace}; : > other; sync other"), 0),
        (in_tmp, format!("(cd /tmp; {replace}); sync -f /tmp"), 0),
    ] {
        let options = format!("--file-system journaled --no-disk-errors --fail-fast {store}");
        let command = format!("sh -ec '{script}; echo a'");
        folder.expect(&crash(&options, &command), status, "");
        if status == 1 {
            folder.expect(&crash(&format!("{options} --one-file-system"), &command), 0, "");
        }
    }
    // Without any sync, a later name may reach its disk before an earlier one of the other.
    for (first, second) in [("a", "/tmp/seedbed-b"), ("/tmp/seedbed-b", "a")] {
        let check = format!("--check 'test -e {first} || ! test -e {second} && sh check'");
        let options = format!("--file-system journaled --no-disk-errors {check}");
        let command = format!("sh -ec ': > {first}; : > {second}; sh save right'");
        folder.expect(&crash(&options, &command), 1, &format!("lost:     1 create {first}"));
        folder.expect(&crash(&format!("{options} --one-file-system"), &command), 0, "");
    }
}

fn a_failed_syncfs_concerns_only_its_file_system() {
    let script = "echo a > /tmp/a; echo new > n; sync -f /tmp || :; sync -f .; mv n config; sync";
    let command = format!("sh -ec '{script}; echo a'");
    folder().expect(&crash("--file-system journaled", &command), 0, "no failure");
    // The error of a file in `/tmp` is for the next `syncfs` of `/tmp`.
    let script = "echo a > /tmp/a; sync /tmp/a || { sync -f . && ! sync -f /tmp || : > config; }";
    let command = format!("sh -ec '{script}; sh save right'");
    let options = "--file-system journaled --fail-fast";
    folder().expect(&crash(options, &command), 0, "no failure");
    folder().expect(&crash(&format!("{options} --one-file-system"), &command), 1, "damaged");
}

/// What Linux does where `/tmp` is a mount of its own.
const BORDER: &str = r#"
import errno, os
def error(call, *arguments, **options):
    try: call(*arguments, **options)
    except OSError as failure: return errno.errorcode[failure.errno]
tmp, here = os.open('/tmp', os.O_RDONLY), os.open('.', os.O_RDONLY)
a, b = (os.open(path, os.O_CREAT | os.O_RDWR) for path in ['/tmp/a', 'b'])
os.write(a, b'a'); os.mkdir('/tmp/d'); os.symlink('/tmp/d', 'into'); os.symlink('/tmp/a', 'link')
unnamed = os.open('/tmp', os.O_TMPFILE | os.O_RDWR)
for one, other in [('/tmp/a', 'c'), ('b', '/tmp/c'), ('b', 'into/c'), ('/tmp/a', '/dev/shm/c')]:
    assert error(os.rename, one, other) == error(os.link, one, other) == 'EXDEV', (one, other)
assert error(os.rename, '/tmp/d', 'd') == error(os.rename, '/tmp/missing', 'c') == 'EXDEV'
assert error(os.rename, 'a', 'c', src_dir_fd=tmp, dst_dir_fd=here) == 'EXDEV'
assert error(os.link, f'/proc/self/fd/{unnamed}', 'c', dst_dir_fd=here) == 'EXDEV'
assert error(os.link, 'link', 'c', dst_dir_fd=here, follow_symlinks=True) == 'EXDEV'
assert error(os.copy_file_range, a, b, 1, 0) == 'EXDEV'
assert error(os.link, '/tmp/missing', 'c') == error(os.rename, '/tmp/a', 'no/c') == 'ENOENT'
assert error(os.link, '/tmp/a', 'b') == 'EEXIST'
os.link(f'/proc/self/fd/{unnamed}', 'named', dst_dir_fd=tmp)
os.rename('/tmp/a', 'into/a'); os.rename('into/a', '/tmp/a'); os.rename('link', 'moved')
in_tmp = {os.stat(it).st_dev for it in ['/tmp', '/tmp/a', 'into', 'moved', a, tmp, unnamed]}
others = {os.stat(it).st_dev for it in ['/', '.', 'b', b, '/tmp/..']} | {os.lstat('into').st_dev}
assert len(in_tmp) == len(others) == 1 and in_tmp != others, (in_tmp, others)
assert os.statvfs('/tmp').f_fsid == os.fstatvfs(a).f_fsid != os.statvfs('.').f_fsid
assert all(' /tmp ' in open(it).read() for it in ['/proc/mounts', '/proc/self/mountinfo'])
"#;

fn each_call_sees_the_border_of_tmp() {
    let folder = folder();
    folder.write("work/border.py", BORDER);
    let statx = "test $(stat -c %d /tmp) != $(stat -c %d .)";
    let options = format!("--no-power-loss --setup '{} -S border.py && {statx}'", python());
    folder.expect(&crash(&options, "sh save right"), 0, "no failure");
}

fn a_node_has_a_separate_tmp_and_an_older_trace_keeps_its_rules() {
    let script = ": >/tmp/a; if ln /tmp/a a; then echo linked; else echo refused; fi";
    let folder = with_file(&store_after(script, ""));
    folder.expect("test c.toml --seeds 0 --full --set one-file-system=true", 0, "s1 | linked");
    folder.expect("test c.toml --seeds 0 --full --save run.json", 0, "s1 | refused");
    let mut trace = folder.json("run.json");
    // No release has written the last two revisions, which are read as the first.
    for revision in ["long-faults", "writeback", "time-slices"] {
        trace["revision"] = revision.into();
        folder.write("old.json", &trace.to_string());
        let replay = folder.command("replay old.json --full -- c.toml").output().unwrap();
        assert!(String::from_utf8_lossy(&replay.stdout).contains("s1 | linked"), "{replay:?}");
    }
}

/// At each start, the server creates a file in its folder, and then syncs a later one in `/tmp`.
fn a_sync_in_the_tmp_of_a_node_commits_nothing_of_its_folder() {
    let script = "mkdir -p d; for n in $(ls /tmp); do test -e d/$n || echo overtaken; done; \
                  n=$(ls /tmp | wc -l); for n in $n.a $n.b $n.c; do : >d/$n; : >/tmp/$n; done; \
                  sync -f /tmp";
    let folder = with_file(&format!("file-system = 'journaled'\n{}", store_after(script, "")));
    let is_overtaken = |setting: &str| {
        (0..4).rev().any(|seed| {
            // A store that syncs would soon commit the journal of its folder.
            let options = format!("--nemesis power-loss --rate 2 --set syncs=no {setting}");
            let test = format!("test c.toml --seeds {seed} --full --max-steps 0 {options}");
            let printed =
                String::from_utf8(folder.command(&test).output().unwrap().stdout).unwrap();
            assert!(printed.contains("s1 loses power"), "{printed}");
            printed.contains("s1 | overtaken")
        })
    };
    assert!(is_overtaken(""));
    assert!(!is_overtaken("--set one-file-system=true"));
}

fn a_merge_names_the_shards_without_a_separate_tmp() {
    let folder = with_file(&store_after("", ""));
    folder.expect("test c.toml --seeds 0 --shard 0/1", 0, "was saved");
    let warning = "has made 1 run with `/tmp` on the file system";
    let merged = folder.expect("merge shard-0-of-1.json", 0, "no violation");
    assert!(!merged.contains(warning), "{merged}");
    let older = folder.read("shard-0-of-1.json").replace("runs_with_tmp_setting", "unknown");
    folder.write("shard-0-of-1.json", &older);
    folder.expect("merge shard-0-of-1.json", 0, warning);
}
