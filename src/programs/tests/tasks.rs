//! The commands of a cluster file besides its nodes: setups, the step before the load, the search
//! for the leader, and the user's faults.

use libtest_mimic::Trial;

use crate::clusters::{report, store, with_file, with_script};
use crate::common::Folder;

pub fn all() -> Vec<Trial> {
    trials![
        a_setup_runs_once_and_each_run_starts_from_its_folder,
        a_step_runs_between_the_start_and_the_load,
        faults_are_aimed_at_the_leader,
        a_fault_may_be_a_command,
        a_replay_whose_fault_no_longer_happens_is_vacuous,
        an_undo_that_fails_hides_no_outage,
        the_recovery_waits_for_the_commands_of_faults,
        the_recovery_follows_a_late_undo,
        a_late_undo_hides_no_outage_of_an_own_history,
        a_client_that_gives_up_because_of_a_slow_fault_does_not_pass,
        a_removed_member_may_stop_until_it_is_added,
        a_fault_may_be_a_clean_stop,
        a_server_may_not_die_of_sighup,
    ]
}

/// A store whose server first runs `script`, and has the further keys `more`.
pub fn store_after(script: &str, more: &str) -> String {
    let server = "exec {here}/self cluster-node store kv {syncs}";
    let command = format!("['sh', '-c', '''{script}\n{server}''']\n{more}");
    store("kv").replace("\"./self cluster-node store kv {syncs}\"", &command)
}

fn a_setup_runs_once_and_each_run_starts_from_its_folder() {
    let setup = |script: &str| format!("setup = ['sh', '-c', '{script}']");
    let needs = "test $(cat data/name) = s1 && rm data/name || exit 1";
    let makes = setup("mkdir data; echo {name} >data/name; echo >>{here}/count");
    let folder = with_file(&store_after(needs, &makes));
    folder.expect("test c.toml --seeds 0..3 --repeat 2", 0, "no violation in 3 runs");
    assert_eq!(folder.read("count"), "\n");

    let folder = with_file(&store_after(needs, &setup("echo no space; exit 4")));
    let message = "the setup of s1 exits with status 4. Its log ends:\n  no space";
    folder.expect("test c.toml --seeds 0", 2, message);
    let folder = with_file(&store_after(needs, "setup = 'mkdir a && touch b'"));
    folder.expect("test c.toml", 2, "gets no shell");
}

fn a_step_runs_between_the_start_and_the_load() {
    let with_step = |command: &str| {
        let needs_step = store("kv").replace("{syncs}\"", "{syncs} needs-init\"");
        with_file(&format!("{needs_step}[before-load]\ncommand = '{command}'\ntimeout = 5"))
    };
    let passed = report(&with_step("./self cluster-node send s1 init"), "--seeds 0..2", 0);
    assert_eq!(passed["statistics"]["calls"]["write"]["info"], 0, "{passed}");
    with_step("true").expect("test c.toml --seeds 0", 3, "no call succeeds");
    with_step("false").expect("test c.toml --seeds 0", 2, "exits with status 1");
    with_step("true && false").expect("test c.toml", 2, "gets no shell");
    let hidden = store("kv").replace("{syncs}\"", "{syncs} loopback\"");
    let hidden = with_file(&format!("{hidden}[before-load]\ncommand = 'false'"));
    hidden.expect("test c.toml", 2, "s1 listens only on 127.0.0.1:7000");
    with_step("sleep 9").expect("test c.toml --seeds 0", 2, "does not exit within 5 s");
}

/// The servers that the random crashes of a run hit, in their order.
fn crashed(folder: &Folder) -> Vec<String> {
    let test = "test c.toml --seeds 0 --nemesis crash --time-limit 4 --repeat 1 --full \
                --set spared-points=all";
    let printed = folder.expect(test, 0, "no violation");
    let names =
        printed.lines().filter_map(|line| line.split(" crashes").next().filter(|it| *it != line));
    names.map(|line| line.rsplit(' ').next().unwrap().to_owned()).collect()
}

fn faults_are_aimed_at_the_leader() {
    let with_leader = |leader: &str| {
        let script =
            "test {name} = s3 && echo elected; exec {here}/self cluster-node store kv {syncs}";
        let servers = format!("names = ['s1', 's2', 's3']\ncommand = ['sh', '-c', '{script}']");
        let old = "names = [\"s1\"]\ncommand = \"./self cluster-node store kv {syncs}\"";
        with_file(&(store("kv").replace(old, &servers) + leader))
    };
    for (search, leader) in [
        ("log = 'elected'", "s3"),
        ("command = 'echo the leader is s2.'", "s2"),
        ("command = 'echo {s3.address}:7000'", "s3"),
    ] {
        let hit = crashed(&with_leader(&format!("[leader]\nshare = 1\n{search}")));
        assert!(hit.len() > 2 && hit.iter().all(|name| name == leader), "{search}: {hit:?}");
    }
    let unaimed = crashed(&with_leader(""));
    assert!(unaimed.iter().any(|name| *name != unaimed[0]), "{unaimed:?}");
    let unknown = with_leader("[leader]\nshare = 1\nlog = 'never written'");
    unknown.expect("test c.toml --seeds 0 --nemesis crash", 3, "leader");
}

/// A store with the fault `maintenance`.
fn with_fault(command: &str, undo: &str) -> Folder {
    let fault = format!("name = 'maintenance'\ncommand = '{command}'\nundo = '{undo}'");
    with_file(&format!("{}[[fault]]\n{fault}", store("kv")))
}

/// The command that makes `call` at the target of a fault.
fn send(call: &str) -> String {
    format!("{{here}}/self cluster-node send {{target}} {call}")
}

fn a_fault_may_be_a_command() {
    let passed = report(&with_fault(&send("init"), "true"), "--seeds 0..2", 0);
    assert!(passed["statistics"]["faults"]["command"].as_u64() > Some(0), "{passed}");
    for (command, undo) in [(&*send("clear"), "true"), ("true", &*send("clear"))] {
        let folder = with_fault(command, undo);
        let failed = report(&folder, "--seeds 0..5 --save bug.json", 1);
        assert_eq!(failed["shrinking"]["after"]["faults"], 1, "{failed}");
        folder.expect("replay bug.json --confirm-command", 0, "maintenance");
        report(&folder, "--seeds 0 --nemesis crash", 0);
    }
    let flaky = "sh -c \"test -e tried || ! touch tried\"";
    with_fault("true", flaky).expect(
        "test c.toml --seeds 0",
        0,
        "`maintenance` has failed in 1 run",
    );
    let stuck = with_fault(&send("hang"), "false");
    stuck.expect("test c.toml --seeds 0", 3, "the `undo` of `maintenance` never exits with 0");
    let idle = with_fault("true", "false");
    idle.expect("test c.toml --seeds 0", 3, "`maintenance` does not exit with 0 in time");
    with_fault(&send("hang"), "true").expect("test c.toml --max-steps 0 -j 1", 1, "serves calls");
    let never = report(&with_fault("false", "true"), "--seeds 0..2", 3);
    assert!(never["reason"].as_str().unwrap().contains("none exits with 0"), "{never}");
}

fn a_replay_whose_fault_no_longer_happens_is_vacuous() {
    let clear = send("clear");
    let folder = with_fault(&clear, "true");
    let buggy = folder.read("c.toml") + "\n[leader]\nshare = 1\ncommand = 'echo s1'";
    folder.write("c.toml", &buggy);
    report(&folder, "--seeds 0..5 --save bug.json --keep", 1);
    let replay = "replay bug.json --fail-on-violation -- c.toml";
    for (old, new, status, message) in [
        (&*clear, "true", 0, "no longer occurs"),
        (&*clear, "false", 3, "its fault `maintenance` no longer takes effect"),
        ("echo s1", "echo nobody", 3, "`[leader]` no longer finds the target of its fault"),
    ] {
        folder.write("c.toml", &buggy.replace(old, new));
        folder.expect(replay, status, message);
    }
    folder.expect("test c.toml --seeds 0", 3, "so it tests nothing");

    // This bug needs a command twice, and after the edit it works only once.
    let twice = format!("sh -c \"if test -e once; then {clear}; else touch once; fi\"");
    let folder = with_fault(&twice, "true");
    report(&folder, "--seeds 0..5 --save bug.json", 1);
    let buggy = folder.read("c.toml");
    for (new, warns) in [("true", false), ("false", true)] {
        folder.write("c.toml", &buggy.replace(&clear, new));
        let printed = folder.expect(replay, 0, "no longer occurs");
        assert_eq!(printed.contains("some of its faults take no effect"), warns, "{printed}");
    }
}

fn an_undo_that_fails_hides_no_outage() {
    let once = format!("sh -c \"test ! -e done && touch done && {}\"", send("init"));
    let test = "test c.toml --seeds 0 --max-steps 0";
    with_fault(&send("hang"), &once).expect(test, 1, "`maintenance` no longer exits with 0");
    let never = report(&with_fault(&send("hang"), "false"), "--seeds 0..2", 3);
    assert_eq!(never["verdict"], "incomplete", "{never}");
}

fn the_recovery_waits_for_the_commands_of_faults() {
    let slow = |call: &str| format!("sh -c \"sleep 45; {}\"", send(call));
    report(&with_fault(&slow("hang"), &send("init")), "--seeds 0", 0);
    report(&with_fault(&send("hang"), &slow("init")), "--seeds 0", 0);
    // A command may fail after its effect.
    let fails = format!("sh -c \"{}; false\"", send("hang"));
    let flaky = format!("sh -c \"if rm tried; then {}; else ! touch tried; fi\"", send("init"));
    with_fault(&fails, &flaky).expect("test c.toml --seeds 0", 3, "none exits with 0");
}

/// The `undo` succeeds at its 40th attempt, when the recovery has begun without it.
fn the_recovery_follows_a_late_undo() {
    let late = "sh -c \"echo >>tries; test $(wc -l <tries) -ge 40\"";
    let folder = with_fault("true", late);
    report(&folder, "--seeds 0 --set recovery=20 --nemesis-interval 100 --save run.json", 0);
    let run = &folder.json("run.json")["trace"]["run"];
    let mut events = run["events"].as_array().unwrap().iter();
    let final_phase = events.find(|it| it["event"] == "final-phase").unwrap();
    let recovered = run["last_undo"].as_u64().unwrap() + 20_000_000;
    assert_eq!(final_phase["moment"]["time"], recovered);
}

/// The first line of a script that prints a fixed history. Without it, the run would be vacuous.
pub const ASKS_THE_STORE: &str = "\"${0%/*}/self\" cluster-node send s1 read >/dev/null\n";

/// A cluster whose `client` has its own history, and whose `undo` succeeds at this `attempt`.
fn with_late_undo(attempt: usize, client: &str) -> Folder {
    let late = format!("sh -c \"echo >>tries; test $(wc -l <tries) -ge {attempt}\"");
    let own = "names = ['own']\ncommand = 'sh {here}/own.sh'\nown-history = true";
    let fault = format!("name = 'maintenance'\ncommand = 'true'\nundo = '{late}'");
    let store = store("kv");
    let (servers, _) = store.split_once("[[client]]").unwrap();
    let folder = with_file(&format!("{servers}[[client]]\n{own}\n[[fault]]\n{fault}"));
    folder.write("own.sh", &format!("{ASKS_THE_STORE}{client}"));
    folder
}

const TEST_OF_LATE_UNDO: &str =
    "test c.toml --seeds 0 --set recovery=20 --nemesis-interval 100 --max-steps 0";

/// The `undo` succeeds near the end of the recovery. Unless the recovery begins anew, the run ends
/// too early to show the outage.
fn a_late_undo_hides_no_outage_of_an_own_history() {
    let client = r#"outcome=ok
        while true; do
            echo '{"type": "invoke", "process": 0, "f": "write", "key": "a", "value": "1"}'
            sleep 0.01
            echo '{"type": "'$outcome'", "process": 0}'
            outcome=fail
            sleep 1
        done"#;
    with_late_undo(46, client).expect(TEST_OF_LATE_UNDO, 1, "serves calls");
}

/// A client that makes its final calls after the normal recovery, and exits.
fn punctual_client(outcome_of_final_write: &str) -> String {
    format!(
        r#"call() {{
            echo '{{"type": "invoke", "process": 0, "key": "a", '"$1}}"
            sleep 0.01
            echo '{{"type": "'$2'", "process": 0, "value": "1"}}'
        }}
        call '"f": "write", "value": "1"' ok
        sleep 25
        call '"f": "read", "final": true' ok
        call '"f": "write", "value": "1", "final": true' {outcome_of_final_write}"#
    )
}

fn a_client_that_gives_up_because_of_a_slow_fault_does_not_pass() {
    let failing = punctual_client("fail");
    let served = punctual_client("ok");
    let gives_up = "gives up before a slow restart or the commands of a fault";
    with_late_undo(15, &served).expect(TEST_OF_LATE_UNDO, 0, "no violation");
    with_late_undo(15, &failing).expect(TEST_OF_LATE_UNDO, 3, gives_up);

    let folder = with_late_undo(1, &failing);
    let prompt = folder.read("c.toml");
    let slow = prompt.replace("command = 'true'", "command = 'sleep 15'");
    folder.write("c.toml", &slow);
    folder.expect(TEST_OF_LATE_UNDO, 3, gives_up);

    folder.write("c.toml", &prompt);
    folder.expect(&format!("{TEST_OF_LATE_UNDO} --keep"), 1, "serves calls");
    folder.write("c.toml", &slow);
    folder.expect(TEST_OF_LATE_UNDO, 3, "tests nothing");
}

/// The server s2 exits for as long as s1 does not answer.
fn a_removed_member_may_stop_until_it_is_added() {
    let ask = |call: &str| format!("{{here}}/self cluster-node send s1 {call}");
    let member = format!("echo up; while {}; do sleep 0.1; done", ask("read"));
    let fault = format!(
        "ready.log = 'up'\nafter = ['s1']\n[faults]\nspared-nodes = ['s1']\n[[fault]]\n\
         name = 'leave'\ncommand = '{}'\nundo = 'sh -c \"sleep 4; {}\"'",
        ask("hang"),
        ask("init")
    );
    with_script(&member, &fault).expect("test c.toml --seeds 0", 0, "s2 has stopped for a");
}

fn a_fault_may_be_a_clean_stop() {
    let with_handler = |handler: &str| {
        let server = "{here}/self cluster-node store kv {syncs}";
        let script = format!("trap \"{handler}\" TERM; {server} & wait; exit 9");
        with_file(&(store_after(&script, "") + "[[fault]]\nname = 'stop'\nsignal = 'SIGTERM'"))
    };
    let printed = with_handler("exit 0").expect("test c.toml --seeds 0 --full", 0, "s1 restarts");
    assert!(!printed.contains("has exited"), "{printed}");
    with_handler("rm log; exit 0").expect(
        "test c.toml --seeds 0..5 --max-steps 0",
        1,
        "linearizable",
    );
    with_handler("sleep 99").expect("test c.toml --seeds 0", 0, "s1 has not exited after a signal");
    with_handler("exit 7").expect("test c.toml --seeds 0 --max-steps 0", 1, "exits with status 7");
}

fn a_server_may_not_die_of_sighup() {
    for (script, status, text) in
        [(":", 1, "nodes keep running"), ("trap \"\" HUP", 0, "no violation")]
    {
        let file = store_after(script, "") + "[[fault]]\nname = 'reload'\nsignal = 'SIGHUP'";
        with_file(&file).expect("test c.toml --seeds 0 --max-steps 0", status, text);
    }
}
