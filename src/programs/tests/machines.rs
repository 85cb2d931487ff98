//! The machine of a node is no kinder than a real one, and what it lacks is named.

use libtest_mimic::Trial;

use crate::clusters::{store, with_file, with_script};
use crate::common::Folder;
use crate::tasks::store_after;

pub fn all() -> Vec<Trial> {
    trials![
        the_monotonic_clock_starts_again_after_a_power_loss,
        a_large_write_arrives_in_pieces,
        each_node_has_its_own_tmp,
        no_descriptor_changes_a_file_in_the_hosts_tmp,
        a_node_sees_the_usual_modes_and_no_sorted_folder,
        a_file_that_a_power_loss_brings_back_has_its_metadata,
        other_writes_outside_the_folders_are_named,
        what_an_earlier_run_has_left_gives_no_violation,
        a_failure_names_the_last_denials_and_no_earlier_one,
        a_shared_page_counts_once,
        the_limit_on_computing_is_an_option,
        a_difference_between_runs_is_shown,
    ]
}

/// The whole seconds of each line `up SECONDS` that `server` has logged.
fn uptimes(printed: &str, server: &str) -> Vec<u64> {
    let prefix = format!("{server} | up ");
    let seconds = printed.lines().filter_map(|line| line.split_once(&prefix)?.1.split('.').next());
    seconds.map(|seconds| seconds.parse().unwrap()).collect()
}

fn the_monotonic_clock_starts_again_after_a_power_loss() {
    let folder = with_file(
        &store_after("{here}/self cluster-node uptime", "").replace("[\"s1\"]", "['s1', 's2']"),
    );
    let test = |fault: &str| {
        let options = format!("--seeds 0 --full --nemesis {fault} --set faulty-nodes=s1");
        folder.expect(&format!("test c.toml {options}"), 0, "no violation")
    };
    let crashes = test("crash");
    let kept = uptimes(&crashes, "s1");
    let other = uptimes(&crashes, "s2");
    assert!(kept.len() > 1 && kept.is_sorted() && kept[0].abs_diff(other[0]) > 9, "{crashes}");
    let reset = uptimes(&test("power-loss"), "s1");
    assert!(reset.len() > 1 && reset[1..].iter().all(|it| *it < reset[0]), "{reset:?}");
}

fn a_large_write_arrives_in_pieces() {
    let with_calls_of = |bytes: usize| {
        let text = store("kv").replace("{syncs}\"", "{syncs} reads-once\"");
        with_file(&text.replace("client s1", &format!("client s1 {bytes}")))
    };
    with_calls_of(1000).expect("test c.toml --seeds 0", 0, "no violation");
    with_calls_of(30_000).expect("test c.toml --seeds 0 --max-steps 0", 1, "half a call");
}

fn each_node_has_its_own_tmp() {
    let host = tempfile::tempdir_in("/tmp").unwrap();
    let shared = host.path().display();
    std::fs::write(host.path().join("given"), "by the host").unwrap();
    for name in ["a", "b"] {
        std::fs::create_dir(host.path().join(name)).unwrap();
    }
    #[cfg(unix)]
    std::os::unix::fs::symlink("a", host.path().join("link")).unwrap();
    let script = format!(
        "set -e; ln -s {shared}/b own; mkdir own/mine; cd {shared}; mkdir link/mine mine; \
         test -d a/mine -a -d b/mine; grep -q host given; echo {{name}} >given; cd"
    );
    let folder = with_file(&store_after(&script, "").replace("[\"s1\"]", "['s1', 's2']"));
    let printed = folder.expect("test c.toml --seeds 0..2", 0, "no violation");
    assert!(!printed.contains("outside"), "{printed}");
    assert_eq!(std::fs::read_to_string(host.path().join("given")).unwrap(), "by the host");
    assert!(["mine", "a/mine", "b/mine"].iter().all(|name| !host.path().join(name).exists()));
}

fn no_descriptor_changes_a_file_in_the_hosts_tmp() {
    let host = tempfile::NamedTempFile::new_in("/tmp").unwrap();
    let state = || host.path().metadata().map(|it| (it.permissions(), it.modified().ok())).unwrap();
    let before = state();
    let change = "{here}/self cluster-node change-attributes";
    let script = format!(
        "! {change} <{} && : >/tmp/own && {change} </tmp/own || exit",
        host.path().display()
    );
    with_file(&store_after(&script, "")).expect("test c.toml --seeds 0", 0, "no violation");
    assert_eq!(state(), before);
}

fn a_node_sees_the_usual_modes_and_no_sorted_folder() {
    let script = "set -e; test \"$(stat -c %a /dev/shm /etc/hosts /proc/meminfo | xargs)\" = \
                  '1777 644 644'; mkdir d; (cd d; touch $(seq 20)); test \"$(ls -U d)\" != \
                  \"$(seq 20)\"; cmp /etc/mtab /proc/mounts";
    let folder = with_file(&store_after(script, ""));
    let test = folder.command("test c.toml --seeds 0");
    let mut command = std::process::Command::new("sh");
    command
        .args(["-c", "umask 077; exec \"$@\"", "sh"])
        .arg(test.get_program())
        .args(test.get_args());
    command.envs(test.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let output = command.current_dir(folder.path("")).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// The server removes a file without a sync, and compares it with its old state if it is
/// back.
fn a_file_that_a_power_loss_brings_back_has_its_metadata() {
    let script = "set -e; state() ( stat -c '%i %u %y' d/f ); mkdir -p d; touch /dev/shm/x; \
                  if test -e d/f; then echo back; test \"$(state)\" = \"$(cat state)\"; \
                  else echo >d/f; chown 1 d/f || :; state >state; sync; fi; rm d/f";
    let folder = with_file(&store_after(script, ""));
    // The script itself does not survive a power loss between two of its commands.
    let options = "--nemesis power-loss --rate 100 --set spared-points=first-boot,recovery";
    let is_back = |seed| {
        let test = format!("test c.toml --seeds {seed} --full {options}");
        folder.expect(&test, 0, "no violation").contains("s1 | back")
    };
    assert!((0..10).any(is_back));
}

fn other_writes_outside_the_folders_are_named() {
    let folder = with_file(&store_after("echo >{here}/pid", ""));
    let printed = folder.expect("test c.toml --seeds 0", 0, "outside the nodes' folders");
    assert!(printed.contains("/pid"), "{printed}");
}

fn what_an_earlier_run_has_left_gives_no_violation() {
    // The store begins with the writes of the run before.
    let folder = with_file(&store_after("ln -s {here}/kept log", ""));
    let test = "test c.toml --seeds 0..9 --repeat 1 --jobs 1";
    folder.expect(test, 3, "/kept, which an earlier run has left");

    // The store is killed if the lock of the run before is there.
    let locks = "ln -s pid {here}/lock || (sleep 1; kill $$) &";
    let folder = with_file(&store_after(locks, ""));
    folder.expect(test, 3, "/lock, which an earlier run has left");

    let folder = Folder::new();
    let mark = folder.path("mark").display().to_string();
    let node = format!("exec {} node echo", folder.path("self").display());
    folder.write(
        "node.sh",
        &format!("grep -q . {mark} && {node} mumbles\necho x >{mark}\n{node} none"),
    );
    let test = "test -w echo --node-count 1 --time-limit 1 --seeds 0..2 --repeat 1 --jobs 1";
    folder.expect(&format!("{test} sh node.sh"), 3, "/mark, which an earlier run has left");
}

fn a_failure_names_the_last_denials_and_no_earlier_one() {
    let work = "for i in $(seq 300); do echo $i >>file; done; sleep 3";
    for end in ["exit 1", "sleep 1000"] {
        let script = format!("cat /proc/modules; {work}; cat /proc/zoneinfo; {end}");
        let output = with_file(&store_after(&script, "")).command("test c.toml").output().unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(printed.contains("hidden /proc/zoneinfo"), "{printed}");
        assert!(!printed.contains("hidden /proc/modules"), "{printed}");
    }
}

fn a_shared_page_counts_once() {
    // A shell's variable has 30 MB, which its subshells share unless they make their own.
    let fill = "x=$(printf %057d 0); for i in $(seq 19); do x=$x$x; done";
    let workers = |own: &str| {
        let start =
            format!("for i in 1 2 3 4 5 6 7 8; do ({own}; sleep 0.1; sleep 1000; :) & done");
        with_script(&format!("{fill}; {start}; echo up; sleep 1; wait"), "ready.log = 'up'")
    };
    let test = "test c.toml --seeds 0 --repeat 1 --max-steps 0 --memory 150M";
    workers("sleep 0.1").expect(test, 0, "no violation");
    workers("sleep 0.1; y=$x").expect(test, 1, "uses more than 157.28 MB");
}

fn the_limit_on_computing_is_an_option() {
    let endless = "echo up; sleep 0.5; while :; do :; done";
    let test = "test c.toml --seeds 0 --repeat 1 --max-steps 0 --cpu-limit 1s";
    let output = with_script(endless, "ready.log = 'up'").command(test).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert!(!output.status.success() && printed.contains("for more than 1 s"), "{printed}");
}

fn a_difference_between_runs_is_shown() {
    let script = "echo up; sleep 0.25; echo >>{here}/runs; \
                  {here}/self cluster-node send s1 init-$(wc -l <{here}/runs); sleep 1000";
    let printed = with_script(script, "ready.log = 'up'").expect("test c.toml --seeds 0", 3, "");
    for (sign, call) in [('-', "init-1"), ('+', "init-2")] {
        let mut lines = printed.lines().map(str::trim_start);
        let line = lines.find(|line| line.starts_with(&format!("{sign} at 0.2"))).expect(&printed);
        assert!(line.contains("s2:") && line.contains("sends s1:7000") && line.contains(call));
    }
}
