//! A search that would need more memory than there is ends as *incomplete*, and says what grows.
//!
//! A limit of memory applies to a whole process. So each test starts this program again, as the
//! command line over endless worlds.

mod endless;

use std::process::{Command, ExitCode};

use libtest_mimic::{Arguments, Completion, Trial};

/// With this variable, the program is the command line.
const IS_COMMAND_LINE: &str = "SEEDBED_ENDLESS_WORLDS";

macro_rules! trials {
    ($($test:ident),+ $(,)?) => {
        vec![$(Trial::ignorable_test(stringify!($test), || {
            // Only Linux enforces `ulimit -v`, and records the exact peak.
            if cfg!(not(target_os = "linux")) {
                return Ok(Completion::ignored_with("needs Linux"));
            }
            $test();
            Ok(Completion::Completed)
        })),+]
    };
}

fn main() -> ExitCode {
    if std::env::var_os(IS_COMMAND_LINE).is_some() {
        return endless::main();
    }
    let mut trials = trials![
        an_unbounded_counter_is_incomplete_and_its_field_is_named,
        a_short_counterexample_is_shown_although_the_world_floods_its_links,
        a_flood_on_the_way_to_quiescence_is_undecided,
        a_search_by_novelty_starts_again_within_its_memory_budget,
    ];
    let slow = trials![
        many_messages_and_timers_do_not_use_up_the_memory_at_once,
        messages_that_pile_up_on_the_way_to_quiescence_are_not_kept_for_each_round,
        a_search_keeps_its_memory_budget_within_a_tenth,
        nightly_a_search_keeps_larger_memory_budgets,
    ];
    trials.extend(slow.into_iter().map(|trial| trial.with_ignored_flag(true)));
    libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
}

/// What `check` prints about an endless world, and its exit status, with few addresses.
fn checked(scenario: &str) -> (String, Option<i32>) {
    limited(76_000, &["check", scenario])
}

/// What the program prints with an address space of `kilobytes` kilobytes, and its exit status.
fn limited(kilobytes: u32, arguments: &[&str]) -> (String, Option<i32>) {
    let output = Command::new("sh")
        .args(["-c", &format!("ulimit -v {kilobytes}; exec \"$0\" \"$@\"")])
        .arg(std::env::current_exe().expect("a test has a program"))
        .args(arguments)
        .env(IS_COMMAND_LINE, "1")
        .output()
        .expect("there is a shell");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (text, output.status.code())
}

fn an_unbounded_counter_is_incomplete_and_its_field_is_named() {
    let (text, status) = checked("count");
    assert_eq!(status, Some(3), "{text}");
    let limit = "  it needs more than two thirds of the 74 MB that `ulimit -v` allows; states ";
    assert!(text.contains(limit), "{text}");
    assert!(
        text.contains("n0 has the most states,") && text.contains("differ in count:"),
        "{text}"
    );
}

fn many_messages_and_timers_do_not_use_up_the_memory_at_once() {
    // The program and one level of the search must fit into the address space.
    let (text, status) = limited(80_000, &["check", "flood"]);
    assert_eq!(status, Some(3), "{text}");
    assert!(text.contains("up to 3000 messages are in flight from n1 to n1"), "{text}");
    let (text, status) = checked("arm");
    assert_eq!(status, Some(3), "{text}");
}

fn a_short_counterexample_is_shown_although_the_world_floods_its_links() {
    let folder = tempfile::tempdir().expect("there is a temporary folder");
    let file = folder.path().join("gossip.json");
    let file = file.to_str().expect("its name is text");
    assert_eq!(limited(100_000, &["check", "gossip", "--save", file]).1, Some(1));
    let (text, _) = limited(100_000, &["replay", file]);
    assert!(text.contains("   2  n1's timer 0 fires"), "{text}");
}

fn messages_that_pile_up_on_the_way_to_quiescence_are_not_kept_for_each_round() {
    let arguments = ["check", "pile", "--max-depth", "2", "--max-bytes", "55M", "--threads", "1"];
    let (text, _) = limited(4_000_000, &arguments);
    assert!(text.contains("the search stopped at depth 2"), "{text}");
}

fn a_flood_on_the_way_to_quiescence_is_undecided() {
    let (text, status) = limited(100_000, &["check", "rumours"]);
    assert!(status == Some(3) && text.contains("did not become quiescent"), "{text}");
}

fn a_search_keeps_its_memory_budget_within_a_tenth() {
    assert_budgets_are_kept([("count", 40), ("pairs", 30)]);
}

fn nightly_a_search_keeps_larger_memory_budgets() {
    assert_budgets_are_kept([("count", 55), ("pairs", 45)]);
}

fn assert_budgets_are_kept(budgets: [(&str, u32); 2]) {
    for (scenario, megabytes) in budgets {
        let budget = format!("{megabytes}M");
        let (json, _) = limited(4_000_000, &["check", scenario, "--json", "--max-bytes", &budget]);
        let report: serde_json::Value = serde_json::from_str(&json).expect("it prints JSON");
        let share = report["peak_bytes"].as_f64().expect("a number") / f64::from(megabytes << 20);
        assert!((0.5..1.1).contains(&share), "{scenario} used {share} of {budget}");
    }
}

fn a_search_by_novelty_starts_again_within_its_memory_budget() {
    // The code of this unoptimised program takes up to half of the budget.
    let line = "check count --novelty --json --threads 2 --max-states 600000 --max-bytes 48M";
    let (json, _) = limited(4_000_000, &Vec::from_iter(line.split(' ')));
    let report: serde_json::Value = serde_json::from_str(&json).expect("it prints JSON");
    assert_eq!(report["reason"], "the search stopped at 600000 transitions", "{json}");
    assert!(report["novelty"]["searches"].as_u64() > Some(2), "{json}");
    assert!(report["peak_bytes"].as_u64().is_some_and(|it| it < 52 << 20), "{json}");
}
