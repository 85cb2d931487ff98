//! What programs and clusters have in common, and the harness without the command line.

use libtest_mimic::Trial;
use seedbed_programs::clusters;
use seedbed_programs::clusters::cluster::{Cluster, Source};
use seedbed_programs::harness::campaign::Seeds;
use seedbed_programs::harness::driver::{Driver, KeptTrace, Paths, Request, Task};
use seedbed_programs::harness::limits::Limits;
use seedbed_programs::harness::options::{Jobs, Options};
use seedbed_programs::harness::settings::{Nemesis, Settings};
use seedbed_programs::harness::size::Measure;
use seedbed_programs::harness::store::Saved;
use seedbed_programs::harness::test::Test;
use seedbed_programs::harness::verdict::Verdict;
use serde_json::Value;

use crate::clusters::{store, with_file};
use crate::common::{Folder, SMALL, test_of};

pub fn all() -> Vec<Trial> {
    trials![
        a_cluster_is_tested_and_replayed_without_the_command_line,
        the_first_line_names_a_fault_that_hits_no_message,
        the_shards_of_a_program_add_up_to_the_whole_test,
        shards_of_the_first_version_are_merged,
        a_new_run_has_signalfd_and_a_stored_trace_keeps_its_rules,
        both_kinds_have_the_same_keys_in_json,
        the_json_has_the_violation_of_the_saved_run,
        a_longer_run_is_not_called_shrunk,
        the_verdict_on_a_cluster_names_its_anomaly,
        an_incomplete_run_of_a_program_is_saved,
    ]
}

fn report(folder: &Folder, line: &str, status: i32) -> Value {
    serde_json::from_str(&folder.expect(line, status, "")).unwrap()
}

fn a_cluster_is_tested_and_replayed_without_the_command_line() {
    let folder = with_file(&store("kv"));
    let nemesis = vec![Nemesis::PowerLoss];
    let default = Settings::default();
    let settings =
        Settings { time_limit: 2.0, rate: 30.0, nemesis, nemesis_interval: 0.4, ..default };
    let test_with = |setting: &str| {
        let source = Source::read(&folder.path("c.toml"), &[setting.to_owned()]).unwrap();
        let cluster = Cluster::new(source, &settings).unwrap();
        clusters::Test::new(cluster, settings.clone(), Limits::default()).unwrap()
    };
    let request = &Request {
        options: Options::default(),
        shrinking_steps: 100_000,
        regressions: folder.path("kept"),
        failures: folder.path("failures"),
    };
    let observer = &Jobs { jobs: Some(1) };
    let broken = &test_with("syncs=no");
    let driver =
        Driver { test: broken, programs: &broken.find_programs().unwrap(), request, observer };
    let seeds = Seeds { range: 0..9, repeat: Some(1), ..Seeds::default() };
    let mut outcome = driver.find(Task::Test(&[], &seeds)).ok().unwrap();
    assert_eq!(outcome.verdict().violation().unwrap().property, "linearizable");
    assert!(driver.conclude(&mut outcome, Paths::default()).is_ok());
    assert_eq!(outcome.shrinking.as_ref().unwrap().after[&Measure::Faults], 1);
    assert!(outcome.text(broken, false).listing.iter().any(|line| line.contains("s1 loses power")));

    let path = outcome.files.unwrap().trace;
    let given = KeptTrace::own(path.clone(), Saved::read(&path).unwrap().unwrap());
    let again = driver.find(Task::Replay(&given)).ok().unwrap();
    assert_eq!(again.failure().unwrap().property(), Some("linearizable"));
    assert_eq!(again.all_notes(), [""; 0]);
    let fixed = &test_with("syncs=yes");
    let driver =
        Driver { test: fixed, programs: &fixed.find_programs().unwrap(), request, observer };
    assert_eq!(driver.find(Task::Replay(&given)).ok().unwrap().verdict(), Verdict::Holds);
}

fn the_first_line_names_a_fault_that_hits_no_message() {
    let folder = Folder::new();
    let options = format!("{SMALL} --seeds 0..3 --repeat 1 --nemesis partition,loss,duplication");
    let silent = ", but no partition or loss or duplication hits a message (";
    folder.expect(&test_of("unique-ids", &options, "none"), 0, silent);
    let printed = folder.expect(&test_of("g-set", &options, "none"), 0, "of the seeds 0..3 (");
    assert!(!printed.contains("hits a message"), "{printed}");
    let tested = |workload| {
        let line = test_of(workload, &format!("{options},pause,clock-skew --json"), "none");
        let faults = report(&folder, &line, 0)["statistics"]["tested_faults"].take();
        Vec::from_iter(faults.as_object().unwrap().keys().cloned()).join(" ")
    };
    assert_eq!(tested("unique-ids"), "clock-skew pause");
    assert_eq!(tested("g-set"), "clock-skew duplication loss partition pause");
}

fn the_shards_of_a_program_add_up_to_the_whole_test() {
    let folder = Folder::new();
    let options =
        format!("{SMALL} --seeds 0..5 --nemesis partition --repeat 1 --max-steps 9000 --json");
    let merge = "merge shard-1-of-2.json shard-0-of-2.json";
    for (bug, status) in [("none", 0), ("sends-once", 1)] {
        let whole = report(&folder, &test_of("broadcast", &options, bug), status);
        for shard in 0..2 {
            report(&folder, &test_of("broadcast", &format!("{options} --shard {shard}/2"), bug), 0);
        }
        let merged = report(&folder, &format!("{merge} --json"), status);
        for key in ["verdict", "seeds", "statistics", "violation", "run_digest", "program_digests"]
        {
            assert!(merged[key] == whole[key], "{key}: {merged} differs from {whole}");
        }
    }
    folder.expect(merge, 1, "broadcast-seed-");
    folder.expect("merge shard-1-of-2.json", 2, "shard 0 of 2 is missing");
    let shard = folder.read("shard-0-of-2.json");
    folder.write("shard-0-of-2.json", &shard.replace("\"node_count\":3", "\"node_count\":200"));
    folder.expect(merge, 2, "shard-0-of-2.json is damaged: `--node-count`");
    report(&folder, &test_of("broadcast", &format!("{options} --shard 0/2"), "none"), 0);
    folder.expect(merge, 2, "comes from another test");
    folder.write("shard-0-of-2.json", include_str!("stored/shard-0-of-2.json"));
    folder.expect(merge, 2, "shard-1-of-2.json is no shard of this kind of test");
}

fn shards_of_the_first_version_are_merged() {
    let folder = Folder::new();
    folder.write("0.json", include_str!("stored/shard-0-of-2.json"));
    folder.write("1.json", include_str!("stored/shard-1-of-2.json"));
    assert_eq!(folder.expect("merge 0.json 1.json", 0, ""), include_str!("stored/merged.txt"));
}

fn a_new_run_has_signalfd_and_a_stored_trace_keeps_its_rules() {
    let folder = Folder::new();
    let options = "--node-count 1 --time-limit 1 --seeds 0 --save new.json";
    folder.expect(&test_of("echo", options, "none"), 0, "no violation");
    let replay = |file: &str| format!("replay {file} -- ./self node echo needs-signalfd");
    folder.expect(&replay("new.json"), 0, "no property is violated");

    let mut trace = folder.json("new.json");
    assert_eq!(trace.as_object_mut().unwrap().remove("revision").unwrap(), "thread-limit");
    trace["program_trace_version"] = 5.into();
    trace["supervisor_revision"] = 5.into();
    trace["has_writeback"] = true.into();
    folder.write("fifth.json", &trace.to_string());
    folder.expect("shrink fifth.json --out small.json -- ./self node echo mumbles", 0, "shrunk");
    assert_eq!(folder.json("small.json")["revision"], "time-slices");

    trace.as_object_mut().unwrap().remove("supervisor_revision");
    trace["program_trace_version"] = 3.into();
    folder.write("old.json", &trace.to_string());
    folder.expect(&replay("old.json"), 3, "unsupported system call `signalfd4`");
    folder.expect("shrink old.json --out small.json -- ./self node echo mumbles", 0, "shrunk");
    assert_eq!(folder.json("small.json")["revision"], "preemptions");
    folder.expect(&replay("small.json"), 3, "unsupported system call `signalfd4`");

    trace["supervisor_revision"] = 9.into();
    folder.write("damaged.json", &trace.to_string());
    folder.expect("replay damaged.json", 2, "it can't be of revision 9");
}

fn both_kinds_have_the_same_keys_in_json() {
    let folder = with_file(&store("kv"));
    let of_program = |seed| {
        let options = format!("--node-count 1 --time-limit 3 --rate 20 --seeds {seed} --json");
        report(&folder, &test_of("lin-kv", &options, "none"), 0)
    };
    let program = of_program(0);
    let cluster = report(&folder, "test c.toml --seeds 0 --json", 0);
    let executable = &program["program_digests"]["./self"];
    assert_eq!(executable.as_str().map(str::len), Some(64), "{program}");
    assert_eq!(*executable, cluster["program_digests"]["/seedbed/cluster/self"]);
    assert_eq!(cluster["run_digest"], cluster["digest"]);
    assert_eq!(program["run_digest"], of_program(0)["run_digest"]);
    assert_ne!(program["run_digest"], of_program(1)["run_digest"]);
    let old = &program["statistics"]["requests"]["cas"];
    let new = &program["statistics"]["calls"]["cas"];
    assert_eq!(
        [&old["ok"], &old["failed"], &old["unknown"]],
        [&new["ok"], &new["fail"], &new["info"]]
    );
    assert!(new["fail"].as_u64() > Some(0) && cluster["statistics"]["calls"]["cas"]["ok"].is_u64());
}

fn the_json_has_the_violation_of_the_saved_run() {
    let folder = with_file(&store("kv"));
    let options = "--save bug.json --json";
    for line in [
        format!("test c.toml --nemesis power-loss --set syncs=no --seeds 0..9 {options}"),
        test_of("broadcast", &format!("{SMALL} --nemesis partition {options}"), "sends-once"),
    ] {
        let found = report(&folder, &line, 1);
        assert_ne!(found["shrinking"]["before"], found["shrinking"]["after"]);
        assert_eq!(found["violation"], report(&folder, "replay bug.json --json", 3)["violation"]);
    }
}

/// The first call of the seed is a `read`. Without any call, the node exits at the final read.
fn a_longer_run_is_not_called_shrunk() {
    let line = test_of("g-counter", "--node-count 1 --time-limit 2 --seeds 0", "exits-at-read");
    let folder = Folder::new();
    let printed = folder.expect(&line, 1, ", but grown from 2 steps to 3; tried");
    assert!(!printed.contains("shrunk from 2 steps"), "{printed}");
    let heading = "in 3 steps (seed 0; with a shrunk plan)";
    folder.expect("replay target/seedbed/g-counter-seed-0.json", 3, heading);
}

fn the_verdict_on_a_cluster_names_its_anomaly() {
    let folder = with_file(&store("list-append"));
    let options = "--nemesis power-loss --set syncs=no --seeds 0..30 --max-steps 0 --repeat 1";
    folder.expect(&format!("test c.toml {options} --save bug.json"), 1, "violates");
    let violation = &folder.json("bug.json")["trace"]["verdict"]["violated"];
    assert!(violation["anomaly"].is_string(), "{violation}");
}

fn an_incomplete_run_of_a_program_is_saved() {
    let folder = Folder::new();
    let line = test_of("echo", "--node-count 1 --seeds 0", "must-listen");
    folder.expect(&line, 3, "trace:   target/seedbed/echo-seed-0.json");
    folder.expect("replay target/seedbed/echo-seed-0.json", 3, "the run is incomplete");
}
