//! Cluster files without an object, the assertions of nodes, and core files.

use std::process::Command;

use libtest_mimic::Trial;
use serde_json::json;

use crate::clusters::{report, with_file, with_script};
use crate::common::Folder;

pub fn all() -> Vec<Trial> {
    trials![
        clients_without_an_object_check_themselves,
        a_trace_of_a_hang_has_stacks_and_replays_equal_without_them,
        keys_of_histories_need_an_object,
        a_node_reports_assertions_in_json_lines,
        a_client_may_print_the_banner_of_the_python_sdk,
        an_assertion_that_is_never_flushed_is_read_or_gets_a_warning,
        a_server_gets_preemptions_if_the_file_asks_for_them,
        a_replay_writes_a_core_file,
    ]
}

const OK: &str = r#"echo '{"type": "ok"}'"#;

/// A cluster with the top-level `keys`, whose only node is a client that runs `script`.
fn with_client(keys: &str, script: &str) -> Folder {
    let client = "[[client]]\nnames = ['c1']\ncommand = 'sh {here}/client.sh'";
    let folder = with_file(&format!("{keys}\noptions.time-limit = 2\n{client}"));
    folder.write("client.sh", script);
    folder
}

fn clients_without_an_object_check_themselves() {
    let test = "test c.toml --seeds 0..2";
    let steps = |each: &str, last: &str| {
        with_client("", &format!("while read -r step; do n=$((n + 1)); {each}; done; {last}"))
    };
    steps(OK, "true").expect(test, 0, "no violation");
    steps(OK, "false").expect(test, 1, "clients exit with 0");
    steps(OK, "sleep 99").expect(test, 1, "has no further step, but does not exit");
    steps(&format!("test $n = 3 && sleep 99; {OK}"), "true").expect(test, 1, "steps end");
    steps(&format!("test $n = 3 && exit 0; {OK}"), "true").expect(test, 0, "c1 has exited");
    steps(&OK.replace("ok", "fail"), "true").expect(test, 3, "no step reports that it is ok");
    steps("exit 1", "true").expect(test, 2, "c1 is a client, and exits with status 1");

    let folder = steps(&format!("test $n = 3 && exit 1; {OK}"), "true");
    assert_eq!(report(&folder, "--seeds 0 --save bug.json", 1)["shrinking"]["after"]["calls"], 3);
    folder.expect("replay bug.json -- c.toml", 0, "c1 exits with status 1");
}

fn a_trace_of_a_hang_has_stacks_and_replays_equal_without_them() {
    let folder = with_client("", "read -r step; echo tired >&2; sleep 99; true");
    folder.expect("test c.toml --seeds 0 --save hang.json", 1, "(sh) waits for a child process");
    folder.expect("replay hang.json", 3, "(sleep) sleeps until ");

    let mut file = folder.json("hang.json");
    let run = file["trace"]["run"].as_object_mut().unwrap();
    assert_eq!(run.remove("stacks").unwrap()["threads"][0]["awaited"], "child");
    run["logs"][0].as_object_mut().unwrap().remove("after").unwrap();
    folder.write("older.json", &file.to_string());
    assert!(!folder.expect("replay older.json", 3, "c1 | tired").contains("the threads of"));
    let replay = folder.expect("replay older.json -- c.toml", 0, "the threads of c1");
    assert!(!replay.contains("differ"), "{replay}");
}

fn keys_of_histories_need_an_object() {
    for key in ["model = 'sequential'", "operations = ['read']"] {
        with_client(key, "").expect("test c.toml", 2, "needs an `object`");
    }
    with_client("object = 'kv'", "").expect("test c.toml", 2, "needs a `[[server]]`");
}

/// The command that reports a result of the assertion `it`, in two writes.
fn assertion(kind: &str, [hit, must_hit, condition]: [bool; 3]) -> String {
    let location = json!({ "file": "main.go", "begin_line": 7 });
    let line = json!({ "antithesis_assert": {
        "assert_type": kind, "message": "it", "id": "it", "location": location,
        "hit": hit, "must_hit": must_hit, "condition": condition, "details": { "count": 2 },
    }});
    let file = "$ANTITHESIS_SDK_LOCAL_OUTPUT";
    format!("printf %s '{line}' >>{file}; sleep 0.01; echo >>{file}")
}

fn a_node_reports_assertions_in_json_lines() {
    let run = |keys: &str, reports: &str, status, text: &str| {
        let other = r#"echo '{"antithesis_sdk": {}}' >$ANTITHESIS_SDK_LOCAL_OUTPUT"#;
        let script = format!("{other}; sleep 0.01; {reports}; while read -r step; do {OK}; done");
        with_client(keys, &script).expect("test c.toml --seeds 0", status, text)
    };
    let required = "required-assertions = ['it']";
    let never = "never reached, or never true";
    for kind in ["always", "sometimes", "reachability"] {
        let listed = assertion(kind, [false, true, false]);
        run("", &listed, 0, &format!("{never}: \"it\""));
        run(required, &listed, 3, never);
        let holds = format!("{listed}; {}", assertion(kind, [true; 3]));
        assert!(!run(required, &holds, 0, "tested: 1 assertion").contains(never));
    }
    run(required, &assertion("sometimes", [true, true, false]), 3, never);
    run(required, &assertion("reachability", [false; 3]), 0, "no violation");
    run("", &assertion("reachability", [true, false, false]), 1, "violates \"it\"");
    let fails = assertion("always", [true, true, false]);
    run("", &fails, 1, r#"at main.go:7, with the details {"count":2}"#);
    let truncates = ": >$ANTITHESIS_SDK_LOCAL_OUTPUT; sleep 0.01";
    run("", &format!("{truncates}; {fails}"), 1, "violates \"it\"");
    // tar creates its archive with `creat`.
    for truncates in [": >", "truncate --size=0 ", "tar --create --files-from=/dev/null --file="] {
        run("", &format!("{fails}; {truncates}$ANTITHESIS_SDK_LOCAL_OUTPUT"), 1, "violates \"it\"");
    }
    for removes in ["rm -f $ANTITHESIS_SDK_LOCAL_OUTPUT", "mv $ANTITHESIS_SDK_LOCAL_OUTPUT old"] {
        run("", &format!("{removes}; {fails}"), 1, "violates \"it\"");
    }
    run("", &format!("{fails}; cd /seedbed; : >assertions.jsonl"), 1, "violates \"it\"");
    run("", "echo nonsense >>$ANTITHESIS_SDK_LOCAL_OUTPUT", 3, "can't be read");
}

fn a_client_may_print_the_banner_of_the_python_sdk() {
    let banner = r#"echo "Assertion output will be sent to: \"$ANTITHESIS_SDK_LOCAL_OUTPUT\"""#;
    let run = |first: &str, status, text: &str| {
        let script = format!("{first}; echo; while read -r step; do {OK}; done");
        with_client("", &script).expect("test c.toml --seeds 0", status, text);
    };
    run(banner, 0, "no violation");
    run(&format!("{banner}; {}", assertion("always", [true, true, false])), 1, "violates \"it\"");
    run(&format!("{banner} and more"), 2, "that is no JSON object");
}

fn an_assertion_that_is_never_flushed_is_read_or_gets_a_warning() {
    let folder = with_script(". {here}/server.sh", "ready.log = 'up'");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/nodes/never_flushes.c");
    let built = Command::new("cc").args([source, "-o"]).arg(folder.path("server")).status();
    assert!(built.expect("Rust links with cc").success());
    let server = |condition: bool| {
        let line = json!({ "antithesis_assert": {
            "assert_type": "always", "message": "it",
            "hit": true, "must_hit": true, "condition": condition,
        }});
        format!("/seedbed/cluster/server '{line}'")
    };
    let run = |script: &str, status, text: &str| {
        folder.write("server.sh", script);
        folder.expect("test c.toml --seeds 0 --max-steps 0", status, text)
    };
    run(&server(false), 1, "violates \"it\"");
    assert!(!run(&server(true), 0, "1 assertion").contains("must flush"));
    let warning = "s2 must flush each assertion";
    run(&format!("{} buffered", server(false)), 0, warning);
    let spills = "yes {} | head -n 999 >a; dd if=a of=$ANTITHESIS_SDK_LOCAL_OUTPUT bs=9k";
    run(&format!("{spills}; echo up; sleep 999"), 0, warning);
    run(r"printf '{}\n{' >$ANTITHESIS_SDK_LOCAL_OUTPUT; echo up; sleep 999", 0, warning);
}

fn a_server_gets_preemptions_if_the_file_asks_for_them() {
    // The server s2 has two threads, which call s1.
    let threads = "echo up; exec {here}/self cluster-node recorder s1 1";
    let folder = with_script(threads, "ready.log = 'up'\nafter = ['s1']\non-exit = 'stay-down'");
    let preemptions = |options: &str| {
        let passed = report(&folder, &format!("--seeds 0..2 --repeat 2 {options}"), 0);
        passed["statistics"]["preemptions"].as_u64().unwrap()
    };
    assert_eq!(preemptions(""), 0);
    assert!(preemptions("--set preemptions=true") > 0);
}

fn a_replay_writes_a_core_file() {
    let folder = with_client("", &format!("read -r step; {OK}; read -r step; exit 1"));
    report(&folder, "--seeds 0 --save bug.json", 1);
    folder.expect("replay bug.json --core c1", 2, "`--core` runs the cluster");
    folder.expect("replay bug.json --core c1@soon -- c.toml", 2, "has no time");
    folder.expect("replay bug.json --core c1 -- c.toml", 0, "target/seedbed/c-c1.core");
    let core = std::fs::read(folder.path("target/seedbed/c-c1.core")).unwrap();
    assert!(core.starts_with(b"\x7fELF") && core.windows(9).any(|bytes| bytes == b"client.sh"));
}
