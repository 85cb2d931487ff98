//! Clusters: workloads, faults and their targets, verdicts, traces and shards.

use libtest_mimic::Trial;
use serde_json::{Value, json};

use crate::common::Folder;

pub fn all() -> Vec<Trial> {
    trials![
        each_workload_passes_a_durable_store_and_catches_one_that_does_not_sync,
        a_cache_is_linearizable_under_all_faults_unless_it_falls_back,
        faults_hit_only_their_targets,
        clients_may_print_their_own_history,
        a_server_that_exits_fails_unless_the_file_expects_it,
        a_server_must_get_ready_again,
        a_run_without_evidence_is_vacuous,
        a_fault_counts_only_if_a_call_could_show_its_effect,
        last_reads_are_not_taken_for_final_ones,
        a_trace_is_shrunk_and_runs_only_if_confirmed,
        a_digest_depends_on_neither_folder_nor_path_nor_threads,
        shards_add_up_to_the_whole_test,
    ]
}

/// The objects that have a workload.
pub const OBJECTS: &str = "kv register cas-register set counter queue unordered-queue mutex \
                           owned-mutex fenced-mutex unique-ids list-append rw-register";

/// One store and two clients. `{object}` is to be replaced.
pub const STORE: &str = r#"
object = "{object}"
recovery = 0.5
[options]
time-limit = 2
rate = 30
nemesis-interval = 0.4
[parameters]
syncs = "yes"
[[server]]
names = ["s1"]
command = "./self cluster-node store {object} {syncs}"
ready = { port = 7000 }
[[client]]
names = ["c1", "c2"]
command = "./self cluster-node client s1"
"#;

/// A store, and a cache before it. Each has a client beside it.
const CACHE: &str = r#"
object = "kv"
[options]
time-limit = 3
rate = 30
key-count = 1
nemesis-interval = 0.6
[parameters]
falls-back = "no"
[[server]]
names = ["the-store"]
command = "./self cluster-node store kv yes"
ready = { log = "listening" }
[[server]]
names = ["cache"]
after = ["the-store"]
command = "./self cluster-node cache {the-store.address} {falls-back}"
ready = { port = 7000 }
[[client]]
names = ["c1"]
beside = ["the-store"]
command = "./self cluster-node client the-store"
[[client]]
names = ["c2", "c3"]
beside = ["cache", "cache"]
command = "./self cluster-node client cache"
"#;

pub fn with_file(text: &str) -> Folder {
    let folder = Folder::new();
    folder.write("c.toml", text);
    folder
}

pub fn store(object: &str) -> String {
    STORE.replace("{object}", object)
}

pub fn report(folder: &Folder, options: &str, status: i32) -> Value {
    let printed = folder.expect(&format!("test c.toml --json {options}"), status, "");
    serde_json::from_str(&printed).unwrap()
}

fn each_workload_passes_a_durable_store_and_catches_one_that_does_not_sync() {
    for object in OBJECTS.split(' ') {
        let folder = with_file(&store(object));
        let test = "test c.toml --nemesis power-loss --repeat 1 --max-steps 0 --jobs 1";
        // A long outage leaves the outcome of a `release` unknown, which excuses a lost lock.
        let interval = if object.ends_with("mutex") { 0.1 } else { 0.5 };
        let test = format!("{test} --nemesis-interval {interval}");
        folder.expect(&format!("{test} --seeds 0..2"), 0, "no violation");
        let printed = folder.expect(&format!("{test} --seeds 0..30 --set syncs=no"), 1, "violates");
        assert!(
            printed.contains("<- violation") && printed.contains("s1 loses power"),
            "{printed}"
        );
    }
}

fn a_cache_is_linearizable_under_all_faults_unless_it_falls_back() {
    let folder = with_file(CACHE);
    let faults = "partition,loss,duplication,pause,crash,power-loss,clock-skew,clock-jump";
    let options = format!("--nemesis {faults} --nemesis-interval 1.5 --latency 1 --time-limit 6");
    let passed = report(&folder, &format!("{options} --seeds 0..4"), 0);
    assert_eq!(passed["statistics"]["faults"].as_object().unwrap().len(), 8, "{passed}");
    let broken = format!("{options} --seeds 0..9 --set falls-back=yes --max-steps 0");
    assert_eq!(report(&folder, &broken, 1)["violation"]["property"], "linearizable");
    // A crash keeps what is not synced.
    let unsynced = with_file(&store("kv"));
    unsynced.expect("test c.toml --nemesis crash --set syncs=no --seeds 0..3", 0, "no violation");
}

fn faults_hit_only_their_targets() {
    let folder = with_file(CACHE);
    let faults = |options: &str| {
        let test = format!("test c.toml --seeds 0 --repeat 1 --rate 10 --save t.json {options}");
        assert_ne!(folder.command(&test).output().unwrap().status.code(), Some(2), "{options}");
        let plan = folder.json("t.json")["trace"]["plan"]["faults"].take();
        let mut all =
            Vec::from_iter(plan.as_array().unwrap().iter().map(|it| it["fault"].to_string()));
        all.sort();
        all.dedup();
        (all.join(" "), plan)
    };
    assert_eq!(faults("--nemesis pause").0, r#"{"pause":0} {"pause":1}"#);
    assert_eq!(faults("--nemesis crash --set spared_nodes=[the-store]").0, r#"{"crash":1}"#);
    assert_eq!(faults("--nemesis crash --set faulty-nodes=c2").0, r#"{"crash":3}"#);
    let one_way = faults("--nemesis partition --set faulty_links=[cache->the-store]").0;
    assert_eq!(one_way, r#"{"partition":[[1,0]]}"#);
    let others = "[[0,3],[0,4],[1,2],[2,1],[2,3],[2,4],[3,0],[3,2],[4,0],[4,2]]";
    let spared = faults("--nemesis partition --set spared_links=[the-store-cache]").0;
    assert_eq!(spared, format!(r#"{{"partition":{others}}}"#));
    let (_, plan) = faults("--nemesis crash --set faulty_nodes=[cache] --set crash_stop=[cache]");
    assert!(plan[0]["end"].is_null() && !folder.read("t.json").contains("\"restart\""));
}

fn clients_may_print_their_own_history() {
    let folder = with_file(
        &store("kv").replace("client s1\"", "recorder s1 {number}\"\nown-history = true"),
    );
    let passed = report(&folder, "--nemesis power-loss --seeds 0..2", 0);
    let writes = &passed["statistics"]["calls"]["write"];
    let count = |outcome: &str| writes[outcome].as_u64().unwrap();
    assert_eq!(count("ok") + count("fail") + count("info"), 2 * 2 * 2 * 5);
    let failed = report(&folder, "--nemesis power-loss --seeds 0..9 --set syncs=no", 1);
    let after = &failed["shrinking"]["after"];
    assert_eq!([&after["clients"], &after["faults"]], [1, 1], "{failed}");
}

/// A store, and a second server that runs a script.
pub fn with_script(script: &str, more: &str) -> Folder {
    let server = format!("names = ['s2']\ncommand = ['sh', '-c', '{script}']\n{more}");
    with_file(&format!("{}[[server]]\n{server}", store("kv")))
}

fn a_server_that_exits_fails_unless_the_file_expects_it() {
    let script = "echo up; sleep 0.5; echo the last words; exit 7";
    let ready = "ready.log = 'up'";
    let test = "test c.toml --seeds 0 --full";
    let printed = with_script(script, ready).expect("test c.toml", 1, "nodes keep running");
    assert!(printed.contains("s2 exits with status 7") && printed.contains("s2 | the last words"));
    let restarted = with_script(script, &format!("{ready}\non-exit = 'restart'"));
    restarted.expect(test, 0, "s2 restarts");
    let gone = with_script(script, &format!("{ready}\non-exit = 'stay-down'"));
    assert!(!gone.expect(test, 0, "s2 exits").contains("s2 restarts"));
}

fn a_server_must_get_ready_again() {
    let script = "test -e log && sleep 1000; exec {here}/self cluster-node store kv yes";
    let folder = with_script(script, "ready = { port = 7000, timeout = 3 }");
    let reason = "s2 has restarted, and does not listen at port 7000 within 3 s";
    folder.expect("test c.toml --nemesis crash --set faulty_nodes=[s2] --max-steps 0", 1, reason);
    let script = "test -e started && exit 1; touch started; echo up; sleep 1";
    let folder = with_script(script, "ready = { log = 'up', timeout = 3 }\non-exit = 'restart'");
    folder.expect("test c.toml --max-steps 0", 1, "does not stay up within 3 s");
}

fn a_run_without_evidence_is_vacuous() {
    let with_client = |object: &str, script: &str| {
        let command = format!("['sh', '-c', '''while read call; do {script}; done''']");
        with_file(&store(object).replace("\"./self cluster-node client s1\"", &command))
    };
    let echo = |kind: &str| format!(r#"echo "{{\"type\":\"{kind}\",\"value\":null}}""#);
    let ok = echo("ok");
    let fail = echo("fail");
    let only = |pattern: &str| format!("case $call in *{pattern}*) {ok};; *) {fail};; esac");
    for (folder, options, kind) in [
        (with_client("kv", &fail), "", "no-request-succeeds"),
        (with_client("kv", &only("read")), "", "type-never-succeeds"),
        (with_client("kv", &only("write")), "", "not-applicable"),
        (with_client("set", &only("add")), "", "not-applicable"),
        (with_file(&store("kv")), "--nemesis partition", "fault-never-happens"),
    ] {
        let report = report(&folder, &format!("--seeds 0..2 {options}"), 3);
        assert_eq!([&report["verdict"], &report["kind"]], ["vacuous", kind], "{report}");
    }
    let folder = with_client("kv", &only("write"));
    for line in ["test c.toml --seeds 0 --save run.json", "replay run.json -- c.toml"] {
        let printed = folder.expect(line, 3, ": vacuous: no call returned a result");
        let headline = printed.lines().find(|line| line.contains("vacuous")).unwrap();
        assert_eq!(headline.matches("vacuous").count(), 1, "{printed}");
    }
    let lost = "[[client]]\nnames = ['c3']\ncommand = './self cluster-node client localhost'";
    let folder = with_file(&(store("set") + lost));
    folder.expect("test c.toml --seeds 0", 3, "the final read of c3 fails");
}

fn a_fault_counts_only_if_a_call_could_show_its_effect() {
    let strangers = with_script("echo up; sleep 1000", "ready.log = 'up'");
    strangers.expect("test c.toml --seeds 0 --nemesis partition", 3, "no partition is tested");

    let once = "sh -c 'test -e log && echo listening && sleep 1000; exec \"$@\"' sh {here}/self";
    let text = store("kv").replace(
        "\"./self cluster-node store kv {syncs}\"",
        &format!("'''{once} cluster-node store kv {{syncs}}'''"),
    );
    let zombie = with_file(&text.replace("port = 7000", "log = 'listening'"));
    let test =
        "test c.toml --seeds 0..3 --nemesis crash --nemesis-interval 2 --rate 100 --repeat 1";
    let allowed = format!("{test} --set may-stay-unavailable=true");
    zombie.expect(&allowed, 3, "no final read succeeds");
    zombie.expect(&format!("{test} --max-steps 0"), 1, "the cluster serves calls");
}

fn last_reads_are_not_taken_for_final_ones() {
    let with_client = |script: &str, more: &str| {
        let command = format!("['sh', '-c', '''{}''']\n{more}", script.replace('`', "\\\""));
        let text = store("set").replace("\"./self cluster-node client s1\"", &command);
        with_file(&text.replace("recovery", "model = 'eventual'\nrecovery").replace(", \"c2\"", ""))
    };
    let stale = "while read call; do case $call in *final*) echo \"{`type`:`info`}\";; \
                 *read*) echo \"{`type`:`ok`,`value`:[]}\";; \
                 *) echo \"{`type`:`ok`}\";; esac; done";
    let allowed = "test c.toml --seeds 0 --set may-stay-unavailable=true";
    with_client(stale, "").expect(allowed, 3, "no final read succeeds");
    with_client(stale, "").expect("test c.toml --max-steps 0", 1, "the cluster serves calls");

    let own = |pause: &str, end: &str| {
        let events = format!(
            "echo \"{{`type`:`invoke`,`f`:`add`,`value`:1}}\"; {pause}; echo \"{{`type`:`ok`}}\"; \
             echo \"{{`type`:`invoke`,`f`:`read`}}\"; printf \"{{`type`:`ok`,`value`:[]}}{end}"
        );
        with_client(&events, "own-history = true")
    };
    // The last line needs no line end.
    own("sleep 0.1", "\"").expect("test c.toml --max-steps 0", 1, "1 is lost");
    own("sleep 0.1", "\\n\"; sleep 1000").expect(
        "test c.toml --seeds 0",
        3,
        "does not exit in time",
    );
    own("true", "\"").expect("test c.toml", 2, "It must flush each line");
}

fn a_trace_is_shrunk_and_runs_only_if_confirmed() {
    // Each start of the cache leaves a mark outside its folder.
    let marked = "sh -c 'echo >{here}/mark; exec \"$@\"' sh {here}/self cluster-node cache";
    let text = CACHE.replace("\"./self cluster-node cache", &format!("'''{marked}"));
    let folder = with_file(&text.replace("{falls-back}\"", "{falls-back}'''"));
    let broken = "--nemesis partition,pause --set falls-back=yes --seeds 0..9 --save bug.json";
    let Value::Object(shrinking) = report(&folder, broken, 1)["shrinking"].take() else { panic!() };
    let after = &shrinking["after"];
    assert_eq!([&after["calls"], &after["faults"]], [2, 1], "{shrinking:?}");
    assert!(
        after["clients"].as_u64() < Some(3) && after["microseconds"].as_u64() < Some(2_000_000)
    );
    let trace = folder.json("bug.json");
    assert_eq!(trace["environments"]["cache"]["TZ"], "UTC");
    assert!(trace["digests"]["/seedbed/cluster/self"].is_string(), "{}", trace["digests"]);

    std::fs::remove_file(folder.path("mark")).unwrap();
    folder.expect("replay bug.json --node cache", 3, "cache | listening");
    folder.expect("shrink bug.json", 2, "--confirm-command");
    folder.expect("export bug.json --to svg", 0, "<rect class='core'");
    assert!(!folder.path("mark").exists());
    for permission in ["--confirm-command", "-- c.toml --set falls-back=yes"] {
        let printed = folder.expect(&format!("replay bug.json {permission}"), 0, "is violated");
        assert!(!printed.contains("differ") && !printed.contains("has changed"), "{printed}");
    }
    assert!(folder.path("mark").exists());
    folder.expect("test c.toml --seeds 0 --save c.toml", 2, "would overwrite the input c.toml");
    // The trace's parameters are not taken.
    folder.expect("replay bug.json -- c.toml", 1, "no longer occurs");
    folder.expect("replay bug.json --fail-on-violation -- c.toml", 0, "no property is violated");
    folder.expect("shrink bug.json --confirm-command", 0, "shrunk from 2 calls to 2");
    folder.expect("judge bug.history.jsonl --object kv", 1, "fits no order");
    let page = folder.read("bug.html");
    assert!(page.contains("<rect class='core'") && page.contains("listening &lt;b&gt;"));
    assert!(page.contains("<rect class='log'"));
    assert!(page.contains("<rect class='partition'") || page.contains("<rect class='pause'"));

    let mut damaged = trace.clone();
    damaged["trace"]["plan"]["calls"][0]["client"] = json!(0);
    folder.write("damaged.json", &damaged.to_string());
    folder.expect("replay damaged.json", 2, "the trace is damaged");
    damaged["settings"]["workload"] = json!("\u{1b}[31m");
    folder.write("damaged.json", &damaged.to_string());
    folder.expect("replay damaged.json", 2, "unknown variant `\\u{1b}[31m`");
    damaged = trace;
    damaged["digests"]["/seedbed/cluster/self"] = json!("0");
    folder.write("other.json", &damaged.to_string());
    folder.expect("replay other.json --confirm-command", 0, "/seedbed/cluster/self has changed");
}

fn a_digest_depends_on_neither_folder_nor_path_nor_threads() {
    let test = "test c.toml --json --seeds 0..2 --nemesis partition,power-loss";
    let digest = |folder: &Folder, more: &str, path: &str| {
        let output = folder.command(&format!("{test} {more}")).env("PATH", path).output().unwrap();
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(report["verdict"], "holds");
        report["digest"].clone()
    };
    let first = digest(&with_file(CACHE), "--jobs 1", "/usr/bin:/bin");
    let windows = with_file(&format!("\u{feff}{}", CACHE.replace('\n', "\r\n")));
    assert_eq!(first, digest(&windows, "--jobs 2 --repeat 3", "/a/longer/path:/bin"));
    assert_ne!(first, digest(&windows, "--latency 1", "/bin"));

    let script = "echo up; echo more >>{here}/outside; wc -l {here}/outside; sleep 1000";
    let unstable = with_script(script, "ready.log = 'up'");
    unstable.expect("test c.toml --seeds 0", 3, "seed 0 is nondeterministic");
}

fn shards_add_up_to_the_whole_test() {
    let folder = with_file(&store("kv"));
    for (options, status) in [("--seeds 0..3", 0), ("--seeds 0..4 --set syncs=no", 1)] {
        let options = format!("{options} --nemesis power-loss --repeat 1 --max-steps 0");
        let whole = report(&folder, &options, status);
        for shard in 0..2 {
            report(&folder, &format!("{options} --shard {shard}/2 --out parts"), 0);
        }
        let merge = "merge parts/shard-1-of-2.json parts/shard-0-of-2.json --json";
        let merged: Value = serde_json::from_str(&folder.expect(merge, status, "")).unwrap();
        for field in ["verdict", "seeds", "digest", "statistics", "violation"] {
            assert_eq!(merged[field], whole[field], "{field}");
        }
    }
    folder.expect("merge parts/shard-0-of-2.json", 2, "shard 1 of 2 is missing");
    report(&folder, "--seeds 0..2 --shard 0/2", 0);
    folder.expect("merge shard-0-of-2.json parts/shard-1-of-2.json", 2, "another test");
}
