//! Cluster files and programs that are wrong: each gets its cause, and leaves nothing behind.

use libtest_mimic::Trial;

use crate::clusters::{store, with_file};
use crate::common::Folder;

pub fn all() -> Vec<Trial> {
    trials![
        a_wrong_file_is_refused,
        wrong_options_are_refused,
        a_wrong_program_ends_the_test,
        each_time_may_have_a_unit
    ]
}

const SERVER: &str = "\"./self cluster-node store kv {syncs}\"";
const CLIENT: &str = "\"./self cluster-node client s1\"";

/// Runs the test of a store in whose file a text is replaced.
#[track_caller]
fn expect_with(old: &str, new: &str, status: i32, message: &str) {
    let text = store("kv");
    assert!(text.contains(old));
    let folder = with_file(&text.replacen(old, new, 1));
    folder.expect("test c.toml --seeds 0", status, message);
    assert_nothing_is_left(&folder);
}

fn each_time_may_have_a_unit() {
    let run_with = |[recovery, timeout, latency]: [&str; 3]| {
        let keys = format!("step-timeout = {timeout}\nlatencies = [{latency}]\n");
        let step = format!("[before-load]\ncommand = 'sleep 1'\ntimeout = {timeout}");
        let folder = with_file(&(keys + &store("kv") + &step));
        let test = format!("test c.toml --seeds 0 --fail-fast --full --set recovery={recovery}");
        let printed = folder.expect(&test, 0, "no violation");
        Vec::from_iter(printed.lines().filter(|it| it.contains(" s  ")).map(str::to_owned))
    };
    let listing = run_with(["0.5", "60", "2"]);
    assert!(!listing.is_empty());
    assert_eq!(run_with(["500ms", "'1m'", "'2ms'"]), listing);
    let wrong = with_file(&format!("\nstep-timeout = 'long'\n{}", store("kv")));
    wrong.expect("test c.toml", 2, "line 2: `long` is not a duration");
}

fn assert_nothing_is_left(folder: &Folder) {
    let root = folder.path("").canonicalize().unwrap();
    let names = std::fs::read_dir(&root).unwrap().map(|entry| entry.unwrap().file_name());
    assert!(!names.into_iter().any(|name| name.to_string_lossy().starts_with("seedbed-")));
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let mut folders = processes.filter_map(|process| process.path().join("cwd").read_link().ok());
    assert!(!folders.any(|working| working.starts_with(&root)));
}

fn a_wrong_file_is_refused() {
    let second = "[[server]]\nnames = ['s2']\ncommand = 'true'\nready.port = 1";
    for (old, new, message) in [
        ("recovery", "recover", "c.toml: line 3: unknown field `recover`"),
        ("ready =", "redy =", "line 13: unknown field `redy`"),
        ("rate =", "rates =", "`[options]` has no key `rates`; did you mean `rate`?"),
        ("rate = 30", "nemesis = ['flood']", "`[options]`: invalid value 'flood'"),
        ("rate = 30", "rate = -1", "`--rate` must be from 0"),
        ("[options]", "[faults]\nspared = []\n[options]", "`[faults]` has no key `spared`"),
        ("[options]", "[faults]\nspared-links = ['s1-c3']\n[options]", "there is no node `c3`"),
        ("[options]", "[options", "line 4"),
        ("rate = 30", "memory = 'much'", "for `memory`: a size is"),
        ("rate = 30", "cpu-limit = '1ms'", "the least limit is 0.1s"),
        ("recovery", "date = 2100-01-01\nrecovery", "to 2099, but is 2100-01-01"),
        ("recovery", "may-stay-down = 1\nrecovery", "has no effect without `--faults crash`"),
        ("[[client]]", "joins-at = 3\n[[client]]", "`joins-at` must be within the `--duration`"),
        ("[[client]]", "upgrade = 'no-such'\n[[client]]", "s1: there is no program no-such"),
        ("[[client]]", "[[client]]\njoins-at = 1", "are only for servers"),
        ("[options]", "[[options]]", "line 4: write `[options]`, not `[[options]]`"),
        ("[[client]]", "[fault]\nname = 'a'\n[[client]]", "write `[[fault]]`, not `[fault]`"),
        ("\"kv\"", "\"stack\"", "there is no workload for `stack`"),
        ("recovery", "model = 'linearisable'\nrecovery", "did you mean `linearizable`?"),
        ("recovery", "operations = ['read']\nrecovery", "`operations` lacks `write`"),
        ("ready = { port = 7000 }", "", "s1: a server needs `ready"),
        ("port = 7000", "port = 7001", "at port 7001 within 20 s, but at port 7000"),
        ("{ port = 7000 }", "7000", "a table such as { port = 6379 }"),
        ("[\"c1\", \"c2\"]", "['c1', 's1']", "two nodes have the name `s1`"),
        ("[\"c1\", \"c2\"]", "['../c']", "`../c` is no name for a host"),
        (
            "[[client]]",
            &format!("{second}\naddresses = ['10.0.0.1']\n[[client]]"),
            "s1 and s2 both",
        ),
        ("[[client]]", "after = ['s1']\n[[client]]", "which is no server above this one"),
        ("[[client]]", "files.'../x' = ''\n[[client]]", "is not within the node's folder"),
        ("[[client]]", "[[client]]\nbeside = ['s1']", "`beside` needs one item for each of c1, c2"),
        ("{syncs}", "{sync}", "there is no placeholder `{sync}`"),
        ("{syncs}", "{{syncs}} ${syncs}", "the parameter `syncs` is not used"),
        (CLIENT, "'no-such-client'", "c1: there is no program no-such-client"),
        (CLIENT, "'self'", "write ./self"),
        (CLIENT, "'./c.toml'", "is not executable"),
        (CLIENT, "\"sh -c 'x\"", "a quote in the command never ends"),
    ] {
        expect_with(old, new, 2, message);
    }
}

fn wrong_options_are_refused() {
    let folder = with_file(&store("kv"));
    for (options, message) in [
        ("missing.toml", "missing.toml can't be read"),
        ("c.toml more", "takes no arguments"),
        ("c.toml --set sync=no", "did you mean `syncs`?"),
        ("c.toml -w echo", "`--workload` does not apply to a cluster"),
        ("c.toml --real-time", "`--real-time` does not apply to a cluster"),
        ("c.toml --nemesis pause --set spared_nodes=[s1]", "hits no node"),
        ("c.toml --nemesis pause --nemesis-targets minority", "hits no node"),
        ("c.toml --set crash_stop=[s1]", "`crash-stop` has no effect"),
        ("--set a=b ./self", "`--set` needs a cluster file"),
    ] {
        folder.expect(&format!("test {options}"), 2, message);
    }
}

fn a_wrong_program_ends_the_test() {
    let shell = |script: &str| format!("['sh', '-c', '''{script}''', '{{syncs}}']");
    let stuck = "s1 never gets ready: it does not listen at port 7000 within 20 s. Its log ends:";
    for (old, script, status, message) in [
        (
            SERVER,
            "echo waiting; sleep 1000 & sleep 1000",
            2,
            format!("{stuck}\n  waiting").as_str(),
        ),
        (
            SERVER,
            "echo bad option >&2; exit 1",
            2,
            "exits with status 1. Its log ends:\n  bad option",
        ),
        (SERVER, "exec {here}/self cluster-node unix {here}/s", 3, "must be in the node's folder"),
        (
            SERVER,
            "exec {here}/self cluster-node raw-socket",
            3,
            "after the unsupported call `socket`",
        ),
        (SERVER, "mkdir -p a/b; chmod 0 a/b; chmod 500 a; exit 1", 2, "exits with status 1"),
        (SERVER, "sleep 1000 &", 2, "must stay in the foreground"),
        (CLIENT, "cat >/dev/null", 2, "c1 prints no event"),
        (CLIENT, "echo no module >&2; exit 1", 2, "is a client, and exits with status 1"),
        (CLIENT, "read call; echo Hello; cat", 2, "prints `Hello`, but that is no JSON object"),
        (CLIENT, r#"echo "{\"type\":\"ok\"}"; cat"#, 2, "no call is open"),
        (CLIENT, r#"while read c; do echo "{\"type\":\"ok\"}"; done"#, 2, "needs a `value`"),
        (CLIENT, "cat", 2, "its `type` must be"),
        (CLIENT, r#"while read c; do echo "{\"type\":\"ok\",\"value\":[]}"; done"#, 2, "be judged"),
    ] {
        expect_with(old, &shell(script), status, message);
    }
}
