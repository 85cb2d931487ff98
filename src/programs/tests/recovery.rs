//! A cluster must serve its clients when its faults have ended.

use libtest_mimic::Trial;
use serde_json::{Value, json};

use crate::clusters::{OBJECTS, report, store, with_file, with_script};
use crate::common::Folder;
use crate::tasks::{ASKS_THE_STORE, store_after};

pub fn all() -> Vec<Trial> {
    trials![
        a_server_that_falls_silent_is_a_violation_for_each_object,
        a_server_that_only_serves_reads_is_a_violation,
        a_server_that_refuses_only_cas_or_dequeue_is_a_violation,
        a_slow_restart_is_no_violation_of_an_own_history,
        the_final_write_is_read_back,
        the_element_of_another_client_does_not_replace_a_final_add,
        a_number_may_be_read_back_as_text,
        a_cluster_that_does_not_recover_is_saved_and_shrunk,
        a_client_with_its_own_history_must_be_served,
        an_own_history_is_vacuous_if_no_server_answers_its_client,
        one_call_that_succeeds_hides_no_other_failure_of_an_own_history,
        an_own_history_must_read_each_key_in_a_transaction,
        the_cas_of_an_own_history_may_fail_but_not_hang,
        an_own_history_may_report_an_empty_queue_as_a_failure,
        the_final_write_waits_for_clients_with_their_own_history,
        every_written_key_is_read_again,
        final_calls_repeat_although_calls_were_left_out,
        a_failed_dequeue_is_no_sign_of_an_empty_queue,
        unserved_clients_do_not_excuse_each_other,
        a_client_that_is_never_served_is_no_violation,
        a_pass_names_the_clients_that_hang_or_cannot_write,
        a_pass_names_the_servers_that_it_says_little_about,
    ]
}

const SERVES_CALLS: &str = "the cluster serves calls when it has no fault";

/// A store of `object` that has the bug `bug`.
fn store_with(object: &str, bug: &str) -> String {
    store(object).replace("{syncs}\"", &format!("{{syncs}} {bug}\""))
}

fn a_server_that_falls_silent_is_a_violation_for_each_object() {
    for object in OBJECTS.split(' ') {
        let folder = with_file(&store_with(object, "hangs"));
        let failed = report(&folder, "--seeds 0 --repeat 1 --max-steps 0", 1);
        assert_eq!(failed["violation"]["property"], SERVES_CALLS, "{object}");
    }
    let folder = with_file(&store_with("kv", "hangs"));
    let allowed = report(&folder, "--seeds 0 --set may-stay-unavailable=true", 3);
    assert_eq!(allowed["verdict"], "vacuous");
}

fn a_server_that_only_serves_reads_is_a_violation() {
    for object in ["kv", "register", "set", "counter", "list-append", "rw-register"] {
        let folder = with_file(&store_with(object, "read-only"));
        let failed = report(&folder, "--seeds 0 --repeat 1 --max-steps 0", 1);
        assert_eq!(failed["violation"]["property"], SERVES_CALLS, "{object}");
    }
    for object in ["kv", "list-append"] {
        let folder = with_file(&store_with(object, "full"));
        folder.expect("test c.toml --seeds 0 --repeat 1 --max-steps 0", 1, SERVES_CALLS);
    }
    // One client that can write is enough, unless the file asks for more.
    let replica =
        "[[client]]\nnames = ['c0']\ncommand = './self cluster-node reader s1'\n[[client]]";
    let text = store("kv").replace("[[client]]", replica);
    let test = "test c.toml --max-steps 0 --seeds 0..2";
    with_file(&text).expect(test, 0, "the last writes of c0 all fail in 2 runs");
    with_file(&format!("each-takes-writes = true{text}")).expect(test, 1, SERVES_CALLS);
    for object in ["kv", "set", "counter", "list-append"] {
        let folder = with_file(&format!("each-takes-writes = true{}", store(object)));
        assert!(!folder.expect(test, 0, "no violation").contains("last writes"));
    }
    // c2 claims that its final writes have succeeded, and then reads those of c1.
    let script = r#"
        while read -r call; do
            case $1$call in
                c2*add*final* | c2*write*final*) echo '{"type": "ok"}' ;;
                *) echo "$call" | ${0%client}self cluster-node client s1 ;;
            esac
        done"#;
    for object in ["register", "counter"] {
        let text =
            store(object).replace("./self cluster-node client s1", "sh {here}/client {name}");
        let folder = with_file(&format!("each-takes-writes = true\nstep-timeout = 3{text}"));
        folder.write("client", script);
        folder.expect(&format!("{test} --rate 5 --repeat 1"), 1, "has lost that");
    }
}

fn a_server_that_refuses_only_cas_or_dequeue_is_a_violation() {
    for (object, operation) in [
        ("kv", "cas"),
        ("cas-register", "cas"),
        ("queue", "dequeue"),
        ("unordered-queue", "dequeue"),
    ] {
        let test = "test c.toml --seeds 0 --repeat 1 --max-steps 0";
        let printed = with_file(&store_with(object, "refuses")).expect(test, 1, SERVES_CALLS);
        assert!(object == "queue" || printed.contains(&format!("`{operation}`")), "{printed}");
    }
}

/// The client makes its final reads while the server is still starting, or also after that.
fn a_slow_restart_is_no_violation_of_an_own_history() {
    let ok = json!({ "type": "ok", "value": "1" });
    let write = (json!({ "f": "write", "key": "a", "value": "1" }), ok.clone());
    let served = vec![write, (json!({ "f": "read", "key": "a" }), ok)];
    let read = (json!({ "f": "read", "key": "a", "final": true }), json!({ "type": "fail" }));
    for (reads, status, text) in [(5, 3, "gives up before a slow restart"), (11, 1, SERVES_CALLS)] {
        let calls = [served.clone(), vec![read.clone(); reads]].concat();
        let folder = with_history("kv", "none", "", &calls);
        let slow = store_after("test -e log && sleep 7", "");
        let own = folder.read("c.toml");
        let (servers, _) = slow.split_once("[[client]]").unwrap();
        let (_, clients) = own.split_once("[[client]]").unwrap();
        folder.write("c.toml", &[servers, clients].join("[[client]]"));
        let test = "test c.toml --seeds 0 --max-steps 0 --nemesis crash --set spared-points=all";
        folder.expect(test, status, text);
    }
}

fn the_final_write_is_read_back() {
    for object in ["kv", "register", "set", "counter", "list-append", "rw-register"] {
        let folder = with_file(&store_with(object, "drops-last"));
        let test = "test c.toml --seeds 0 --repeat 1 --max-steps 0";
        assert!(folder.expect(test, 1, SERVES_CALLS).contains("no later read shows"), "{object}");
    }
}

/// The store of the slower client, c1, works. c2 claims that its final `add` has succeeded.
fn the_element_of_another_client_does_not_replace_a_final_add() {
    let script = r#"
        while read -r call; do
            case $1$call in
                c1*add*final*) echo "$call" | $0.real | (sleep 1; cat) ;;
                c2*add*final*) sleep 0.5; echo '{"type": "ok"}' ;;
                *) echo "$call" | $0.real ;;
            esac
        done"#;
    let client = "sh {here}/client {name}";
    let folder = with_file(&store("set").replace("./self cluster-node client s1", client));
    folder.write("client", &script.replace("$0.real", "${0%client}self cluster-node client s1"));
    folder.expect("test c.toml --seeds 0 --rate 5 --repeat 1 --max-steps 0", 1, "has lost that");
}

fn a_pass_names_the_clients_that_hang_or_cannot_write() {
    let first_start = "test -e started || (touch started; sleep 99); exec {here}/self";
    let client = format!("sh -c '{first_start} cluster-node client s1'");
    let stuck = format!("{}[[client]]\nnames = ['c3']\ncommand = \"{client}\"", store("kv"));
    with_file(&stuck).expect("test c.toml --seeds 0", 0, "1 call never ended");

    let write = |outcome| (json!({ "f": "write", "value": "1" }), json!({ "type": outcome }));
    let read = (json!({ "f": "read" }), json!({ "type": "ok", "value": "1" }));
    let calls = [vec![write("ok")], vec![write("fail"); 10], vec![read]].concat();
    let test = "test c.toml --seeds 0 --time-limit 5 --set may-stay-unavailable=true";
    with_history("register", "none", "", &calls).expect(test, 0, "last writes of own all fail");
}

fn a_number_may_be_read_back_as_text() {
    let quote = r#"sed -u -E "s/(.value.:)([0-9]+)/\1\"\2\"/""#;
    let client = format!("['sh', '-c', '{{here}}/self cluster-node client s1 | {quote}']");
    let text = store("counter").replace("\"./self cluster-node client s1\"", &client);
    report(&with_file(&text), "--seeds 0", 0);
}

fn a_cluster_that_does_not_recover_is_saved_and_shrunk() {
    let folder = with_file(&store_with("kv", "starts-late"));
    let test = "--seeds 0 --nemesis crash --repeat 1";
    let failed = report(&folder, &format!("{test} --save bug.json"), 1);
    assert_eq!(failed["violation"]["property"], SERVES_CALLS);
    assert_eq!(failed["shrinking"]["after"]["faults"], 1, "{failed}");
    folder.expect("replay bug.json --confirm-command", 0, SERVES_CALLS);
    // The store answers a minute after its restart.
    let patient = format!("test c.toml {test} --set recovery=70 --time-limit 1 --rate 100");
    assert_ne!(folder.command(&patient).output().unwrap().status.code(), Some(1));
}

fn a_client_with_its_own_history_must_be_served() {
    let own = "recorder s1 {number}\"\nown-history = true";
    let folder = with_file(&store_with("kv", "hangs").replace("client s1\"", own));
    let failed = report(&folder, "--seeds 0 --max-steps 0", 1);
    assert_eq!(failed["violation"]["property"], SERVES_CALLS);
}

fn an_own_history_is_vacuous_if_no_server_answers_its_client() {
    let ok = json!({ "type": "ok", "value": "1" });
    let write = (json!({ "f": "write", "key": "a", "value": "1" }), ok.clone());
    let read = (json!({ "f": "read", "key": "a", "final": true }), ok);
    let folder = with_history("kv", "none", "", &[write, read]);
    report(&folder, "--seeds 0", 0);
    folder.write("own.sh", &folder.read("own.sh").replace(ASKS_THE_STORE, ""));
    folder.expect("test c.toml --seeds 0", 3, "no server has answered a client");
}

/// A store of `object` with `bug`, the tables `clients`, and a client with its own history. That
/// prints each of `calls` with its completion, a second apart.
fn with_history(object: &str, bug: &str, clients: &str, calls: &[(Value, Value)]) -> Folder {
    let text = store_with(object, bug);
    let own = "[[client]]\nnames = ['own']\ncommand = 'sh {here}/own.sh'\nown-history = true";
    let folder =
        with_file(&format!("{}{own}\n{clients}", text.split_once("[[client]]").unwrap().0));
    let lines = calls.iter().cloned().map(|(mut call, mut end)| {
        call["type"] = "invoke".into();
        call["process"] = 0.into();
        end["process"] = 0.into();
        format!("echo '{call}'; sleep 0.01; echo '{end}'; sleep 1\n")
    });
    folder.write("own.sh", &(ASKS_THE_STORE.to_owned() + &lines.collect::<String>()));
    folder
}

fn one_call_that_succeeds_hides_no_other_failure_of_an_own_history() {
    let ok = json!({ "type": "ok", "value": "1" });
    let fail = json!({ "type": "fail" });
    let write =
        |key: &str, end: &Value| (json!({ "f": "write", "key": key, "value": "1" }), end.clone());
    let read =
        |key: &str, end: &Value| (json!({ "f": "read", "key": key, "final": true }), end.clone());
    for (more, status) in [
        (vec![read("a", &fail), read("a", &ok), read("b", &ok)], 0),
        (vec![write("a", &fail), read("a", &ok)], 0),
        (vec![read("a", &fail), read("b", &ok)], 1),
        (vec![write("a", &fail), write("a", &fail), write("a", &fail), read("a", &ok)], 1),
    ] {
        let calls = [vec![write("a", &ok), write("b", &ok)], more].concat();
        let found =
            report(&with_history("kv", "none", "", &calls), "--seeds 0 --max-steps 0", status);
        assert!(status == 0 || found["violation"]["property"] == SERVES_CALLS, "{found}");
    }
}

fn an_own_history_must_read_each_key_in_a_transaction() {
    let append = |key: u8| {
        let steps = json!([["append", key, 1]]);
        (json!({ "f": "txn", "value": steps }), json!({ "type": "ok", "value": steps }))
    };
    let read = |key: u8, outcome: &str| {
        let call = json!({ "f": "txn", "value": [["r", key, null]], "final": true });
        (call, json!({ "type": outcome, "value": [["r", key, [1]]] }))
    };
    for (outcome, status) in [("ok", 0), ("fail", 1)] {
        let calls = [append(1), append(2), read(1, outcome), read(2, "ok")];
        report(&with_history("list-append", "none", "", &calls), "--seeds 0 --max-steps 0", status);
    }
}

fn the_cas_of_an_own_history_may_fail_but_not_hang() {
    let ok = json!({ "type": "ok" });
    let write = (json!({ "f": "write", "key": "a", "value": "1" }), ok.clone());
    let cas = |old: &str, end: Value| (json!({ "f": "cas", "key": "a", "value": [old, "2"] }), end);
    let read = (json!({ "f": "read", "key": "a" }), json!({ "type": "ok", "value": "2" }));
    for (outcome, status) in [("fail", 0), ("info", 1)] {
        let later = vec![cas("3", json!({ "type": outcome })); 3];
        let calls = [vec![write.clone(), cas("1", ok.clone())], later, vec![read.clone()]].concat();
        report(&with_history("kv", "none", "", &calls), "--seeds 0 --max-steps 0", status);
    }
}

fn an_own_history_may_report_an_empty_queue_as_a_failure() {
    let ok = json!({ "type": "ok", "value": 1 });
    let fail = json!({ "type": "fail" });
    let enqueue = json!({ "f": "enqueue", "value": 1 });
    let dequeue = json!({ "f": "dequeue", "final": true });
    let calls = [(enqueue, ok.clone()), (dequeue.clone(), ok), (dequeue, fail)];
    report(&with_history("queue", "none", "", &calls), "--seeds 0", 0);
    let stuck = with_history("queue", "none", "", &[calls[0].clone(), calls[2].clone()]);
    stuck.expect("test c.toml --seeds 0 --max-steps 0", 1, SERVES_CALLS);
}

fn the_final_write_waits_for_clients_with_their_own_history() {
    let driven = "[[client]]\nnames = ['c1']\ncommand = './self cluster-node client s1'";
    let reads =
        vec![(json!({ "f": "read", "key": "other" }), json!({ "type": "ok", "value": null })); 5];
    report(&with_history("kv", "none", driven, &reads), "--seeds 0", 0);
    let failed =
        report(&with_history("kv", "read-only", driven, &reads), "--seeds 0 --max-steps 0", 1);
    assert_eq!(failed["violation"]["property"], SERVES_CALLS);
}

/// The load soon leaves a key, so only a final read can show that the key is lost.
fn every_written_key_is_read_again() {
    for object in ["kv", "cas-register", "list-append", "rw-register"] {
        let options = "--seeds 0 --key-count 1 --max-writes-per-key 2 --rate 100 --repeat 1";
        let options = format!("{options} --max-steps 0");
        report(&with_file(&store(object)), &options, 0);
        let failed = report(&with_file(&store_with(object, "forgets")), &options, 1);
        assert_ne!(failed["violation"]["property"], SERVES_CALLS, "{object}");
    }
}

fn final_calls_repeat_although_calls_were_left_out() {
    for object in ["queue", "set"] {
        let options = "--seeds 0..3 --nemesis power-loss --rate 400 --time-limit 1 --repeat 2";
        report(&with_file(&store(object)), options, 0);
    }
}

fn a_failed_dequeue_is_no_sign_of_an_empty_queue() {
    let with_limit = |calls: u32| {
        let client = format!("pessimist s1 {calls}");
        with_file(&store("queue").replace("client s1", &client))
    };
    report(&with_limit(u32::MAX), "--seeds 0", 0);
    let failed = report(&with_limit(1), "--seeds 0 --max-steps 0", 1);
    assert_eq!(failed["violation"]["property"], SERVES_CALLS);
}

/// Both clients have talked to a server that is gone, and neither can write any more.
fn unserved_clients_do_not_excuse_each_other() {
    let client =
        "sh -c '{here}/self cluster-node send s2 init; exec {here}/self cluster-node client s1'";
    let text = store_with("kv", "read-only").replace("./self cluster-node client s1", client);
    let gone = "names = ['s2']\ncommand = 'timeout 1 {here}/self cluster-node store kv yes'\n\
                ready.port = 7000\non-exit = 'stay-down'";
    let failed = report(&with_file(&format!("{text}[[server]]\n{gone}")), "--max-steps 0", 1);
    assert_eq!(failed["violation"]["property"], SERVES_CALLS);
}

fn a_client_that_is_never_served_is_no_violation() {
    let hidden = with_file(&store_with("kv", "loopback").replace("port = 7000", "log = 'listen'"));
    hidden.expect("test c.toml --seeds 0", 3, "s1 listens only on 127.0.0.1:7000");
    let refused = with_file(&store("kv").replace("client s1", "needs-raw-socket"));
    refused.expect("test c.toml --seeds 0", 3, "has refused c1 calls of `socket`");
}

fn a_pass_names_the_servers_that_it_says_little_about() {
    let passes = |folder: Folder, options: &str| {
        folder.expect(&format!("test c.toml --seeds 0 {options}"), 0, "no violation")
    };
    let gone = with_script("echo up; sleep 0.5", "ready.log = 'up'\non-exit = 'stay-down'");
    assert!(passes(gone, "").contains("s2 has exited in 1 run"));
    let printed = passes(with_script("echo up; sleep 1000", "ready.log = 'up'"), "--nemesis crash");
    assert!(printed.contains("has reached s2 after its last start"), "{printed}");
    assert!(!printed.contains("has reached s1") && !printed.contains("has exited"), "{printed}");
}
