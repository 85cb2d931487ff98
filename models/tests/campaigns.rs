//! `--for`, the schedulers and the settings of a schedule, on the command line and the catalogue.

use std::path::Path;

use seedbed::run::Agreement;
use seedbed::scenario::Expect;
use seedbed::simulate::{Campaign, Scheduler, WorldSize};
use seedbed::trace::TraceFile;

use crate::common::{command, temporary};

/// Runs a command in a folder. Returns its exit status, and all that it printed.
fn run_in(folder: &Path, line: &str) -> (i32, String) {
    let args = Vec::from_iter(line.split(' '));
    let output = command(&args).current_dir(folder).output().expect("seedbed runs");
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.code().expect("it has exited"), printed)
}

#[track_caller]
fn assert_prints(folder: &Path, line: &str, status: i32, words: &[&str]) -> String {
    let (found, printed) = run_in(folder, line);
    assert_eq!(found, status, "{line}: {printed}");
    for words in words {
        assert!(printed.contains(words), "{line} does not say `{words}`: {printed}");
    }
    printed
}

/// Each scheduler meets each size of each correct scenario.
#[test]
#[ignore = "slow"]
fn no_scheduler_breaks_a_correct_protocol() {
    let campaign = Campaign::of_seeds(0..21).scheduler(Scheduler::Mix).size(WorldSize::Varied);
    for scenario in models::scenarios().iter().filter(|it| it.expect(&it.large) == Expect::Holds) {
        let report = scenario.campaign(&campaign.clone().jobs(1)).expect("the world fits");
        // So few seeds need not reach every mark.
        let passes = report.agreement == Agreement::AsExpected
            || report.agreement == Agreement::Undecided && report.undecided.is_empty();
        assert!(passes, "{report}");
    }
}

#[test]
fn a_failure_within_a_budget_is_shrunk_saved_and_repeatable() {
    let folder = &temporary();
    let said = ["1 of ", "as expected", "the shrunk run", "was shrunk from"];
    let printed = assert_prints(folder.path(), "simulate raft/reads-early --for 1h", 0, &said);
    let after = |words| printed.split_once(words).unwrap().1.split([':', '\n']).next().unwrap();
    let (seed, path) = (after("\n  seed "), after("and saved as "));
    let file = TraceFile::read(&folder.path().join(path)).expect("it is a trace");
    assert!(file.trace.len() < 25, "{:?}", file.trace);
    let violated = ["violates \"linearizable\""];
    assert_prints(folder.path(), &format!("replay {path}"), 0, &violated);
    let again = format!("replay raft/reads-early --seed {seed} --scheduler mix --size varied");
    assert_prints(folder.path(), &again, 0, &violated);
}

#[test]
#[ignore = "slow"]
fn a_pass_says_what_it_covered_and_how_to_go_on() {
    let folder = temporary();
    let said = ["schedulers: latency in", "the medium world in", "marks reached: a leader is"];
    let line = "simulate raft/logs --for 1h --seeds 7..300";
    assert_prints(folder.path(), line, 0, &said);
    assert_prints(folder.path(), line, 0, &["seeds 7..300", "--seeds 300.. --for 3600s"]);
    let said = ["campaign of seeds 0..", "1 of 1 campaign is as expected"];
    let line = "run lease-lock/unfenced --seeds 0..20 --cell-seeds 1 --for 1h";
    assert_prints(folder.path(), line, 0, &said);
}

#[test]
#[ignore = "slow"]
fn a_seed_has_the_same_bytes_with_one_job_and_two() {
    let folder = temporary();
    for scheduler in ["walk", "pct", "mix --size varied"] {
        let line = format!("simulate abd/volatile --seeds 0..1000 --scheduler {scheduler} --json");
        let run = |jobs| run_in(folder.path(), &format!("{line} --no-time --jobs {jobs}"));
        let [one, two] = [1, 2].map(run);
        assert_eq!(one, two);
        assert!(one.1.contains("\"property\":\"linearizable\""), "{one:?}");
    }
}

#[test]
fn a_trace_keeps_its_schedule() {
    let folder = &temporary();
    let aimed = "--set faulty_nodes=[n1,n2] --set downtime=[1,5]";
    let line =
        format!("simulate abd/volatile {aimed} --seeds 0..2000 --until-failure --save a.json");
    assert_prints(folder.path(), &line, 0, &[" (faulty_nodes=[n1,n2] downtime=[1,5])"]);
    assert_prints(folder.path(), "shrink a.json --max-steps 20000 --out b.json", 0, &[]);
    let file = TraceFile::read(&folder.path().join("b.json")).expect("it is a trace");
    assert!(file.from.contains("--set faulty_nodes=[n1,n2]"), "{}", file.from);
    assert!(!file.trace.contains(&"n0 crashes".to_owned()), "{:?}", file.trace);
    // A node that never restarts has nothing to forget.
    let gone = "check abd/volatile --set crash_stop=[n0,n1,n2]";
    assert!(!run_in(folder.path(), gone).1.contains("linearizable: "));
}

#[test]
#[ignore = "slow"]
fn a_search_without_time_or_memory_goes_on_by_novelty() {
    let folder = temporary();
    let large = "check raft/ignores-log --set rare_timers=9 --set nodes=6";
    let said = ["violated, as expected", "by novelty", "those of the breadth-first search"];
    // The default engine also tries random walks between its levels, and the speed of the machine
    // decides whether one of them is first. Beside stateright, only the search by novelty runs.
    let timed = format!("{large} --for 8s --save a.json");
    assert_prints(folder.path(), &timed, 0, &[said[0], said[2], "a shorter run may exist"]);
    assert_prints(folder.path(), "replay a.json", 0, &["violates"]);
    assert_prints(folder.path(), &format!("{large} --for 20s --engine stateright-bfs"), 0, &said);
    // The searches get about 30 MB. Before they begin, the process has 30 MB, or 53 under Wine.
    let memory = if cfg!(windows) { "85M" } else { "60M" };
    assert_prints(folder.path(), &format!("{large} --max-bytes {memory}"), 0, &said);
    let proved = assert_prints(folder.path(), "check paxos/single-decree --for 1h", 0, &["holds"]);
    assert!(!proved.contains("novelty"), "{proved}");
    let said = ["incomplete", "it needs more than", "found no violation"];
    assert_prints(folder.path(), "check paxos/single-decree --max-bytes 1", 3, &said);
    let shallow = "check abd/volatile --max-bytes 1 --max-depth 3";
    assert!(!assert_prints(folder.path(), shallow, 3, &["incomplete"]).contains("novelty"));
}

#[test]
fn the_command_after_a_find_by_novelty_repeats_it() {
    let folder = temporary();
    let line = "check raft/transfers-early --novelty --seed 3 --threads 2";
    let found = assert_prints(folder.path(), line, 0, &["violated, as expected"]);
    let (_, next) = found.rsplit_once(" check ").expect("it suggests a command");
    let (next, _) = next.split_once(';').expect("a replay follows");
    let again = assert_prints(folder.path(), &format!("check {next}"), 0, &[]);
    let steps = |text: &str| text.split_once("may exist").map(|(steps, _)| steps.to_owned());
    assert!(steps(&found).is_some() && steps(&found) == steps(&again), "{found}{again}");
    assert_prints(folder.path(), "check abd/volatile --novelty --max-depth 3", 2, &["--novelty"]);
}

#[test]
fn bad_budgets_and_schedules_are_refused_by_name() {
    let folder = temporary();
    for (line, words) in [
        ("simulate abd/crashes --for 60", "`60` has no unit"),
        ("simulate abd/crashes --seeds 5..", "needs `--for`"),
        ("simulate abd/crashes --for 1s --runner madsim", "leave out `--for`"),
        #[cfg(madsim)]
        ("simulate abd/crashes --set downtime=5 --runner madsim", "does not support downtime"),
        ("simulate abd/crashes --set downtime=5 --scheduler pct", "the scheduler `pct`"),
        ("simulate abd/crashes --set crash_stop=[n9]", "there is no node n9"),
        ("simulate abd/crashes --set final_phase=true", "without a final workload"),
        ("check abd/crashes --set duration=9", "duration has an effect only in a simulation"),
        ("simulate abd/crashes --set duration=9 --set downtime=10", "end after duration=9"),
        ("simulate abd/crashes --set duration=9 --set fault_interval=10", "end after duration=9"),
        (
            "simulate abd/crashes --set crash_stop=[n0] --set faulty_nodes=[n0] --set downtime=1",
            "no crashed node restarts",
        ),
        ("run abd/crashes --for 1s --seeds 5..", "`5..` has no end"),
        ("replay a.json --scheduler walk", "--seed"),
    ] {
        assert_prints(folder.path(), line, 2, &[words]);
    }
}

/// The scenarios of this test assume that a client does not idle until its lease expires, and say
/// so.
#[test]
fn a_walk_lets_a_client_idle_only_within_the_stated_interval() {
    let folder = temporary();
    for name in ["lock-row/alone", "lazy-release/uncontended"] {
        let line = format!("simulate {name} --scheduler walk");
        assert_prints(folder.path(), &line, 0, &["0 of 100 runs failed"]);
        let idling = format!("{line} --set call_interval=[0,5000] --until-failure");
        assert_prints(folder.path(), &idling, 1, &["which is not expected"]);
    }
}

/// A partition that cuts one link isolates no node.
#[test]
fn properties_know_which_links_a_partition_spares() {
    let folder = temporary();
    let line = "check sentinel/lasting --set faulty_links=[n0-n1]";
    let printed = run_in(folder.path(), line).1;
    assert!(printed.contains("faulty_links=[n0-n1]"), "{printed}");
    assert!(!printed.contains("no server that reaches a majority"), "{printed}");
}
