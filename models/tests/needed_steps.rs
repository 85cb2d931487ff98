//! What a counterexample shows: the steps that its violation needs, the effects of the boots, file
//! operations, and a heading in words.

use std::collections::BTreeSet;

use models::scenarios;
use seedbed::judge::{models, transactions};
use seedbed::scenario::AnyScenario;
use seedbed::trace::diagram::{Kind, diagram};
use seedbed::trace::external::ExternalRun;
use seedbed::trace::listing::{Listing, Selection};
use seedbed::trace::{Replayed, TraceFile, replay};
use seedbed::world::Params;
use seedbed::world::verify::Violation;

use crate::common::{read, seedbed, temporary};

/// The seeds that each variant runs in its small world.
const SEEDS: u64 = 8;

fn printed(args: &[&str]) -> String {
    let output = seedbed(args);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("it is text")
}

fn failing_run(scenario: &AnyScenario, world: &Params, seeds: u64) -> Option<TraceFile> {
    let mut files = (0..seeds).filter_map(|seed| scenario.record(world, seed).ok());
    files.find(|file| file.violation.is_some())
}

/// Asserts that a listing has each step that may be needed, or else says that it is an excerpt, and
/// has the faults and the steps that its reasons name. Returns whether it is one.
fn lists_what_is_needed(name: &str, run: &Replayed) -> bool {
    let drawn = diagram(&run.path, run.violation.as_ref());
    let listing = Listing::new(&run.path, run.violation.as_ref(), drawn.clone(), None, None);
    let text = listing.text(&Selection::default());
    let numbers = text.lines().filter_map(|line| line.get(..6)?.trim().parse().ok());
    let listed: BTreeSet<usize> = numbers.collect();
    let is_excerpt = text.contains("  an excerpt of ");
    let steps = drawn.rows.iter().filter(|row| !matches!(row.kind, Kind::Start | Kind::Time));
    let needed = Vec::from_iter(steps.filter(|row| row.matters));
    assert!(!is_excerpt || needed.len() >= 100, "{name}: {text}");
    let reasons = listing.reasons().join("\n");
    let named = reasons.split("step ").skip(1);
    let named = named.filter_map(|rest| rest.split([',', '\n']).next()?.parse().ok());
    let named: BTreeSet<usize> = named.collect();
    for row in needed {
        let is_fault = matches!(row.kind, Kind::Fault | Kind::Recovery);
        let must_stay = !is_excerpt || is_fault || named.contains(&row.step);
        assert!(!must_stay || listed.contains(&row.step), "{name}: no step {}: {text}", row.step);
    }
    is_excerpt
}

#[test]
fn an_excerpt_keeps_the_faults_and_the_steps_that_it_names() {
    let all = scenarios();
    let is_excerpt = |scenario: &AnyScenario, file: TraceFile| {
        let run = replay(&scenario.instance(&file.params), &file.trace).expect("it was recorded");
        run.violation.is_some() && lists_what_is_needed(&scenario.name, &run)
    };
    // An instance has the small world's budgets of named faults, so it can't replay the others.
    let is_plain = |it: &&AnyScenario| it.named_faults().is_empty();
    let broken = all.iter().filter(|it| it.expect(&it.large).violated().is_some());
    for scenario in broken.step_by(8).filter(is_plain) {
        if let Some(file) = failing_run(scenario, &scenario.large, 2) {
            is_excerpt(scenario, file);
        }
    }
    let lock = all.iter().find(|it| it.name == "lease-lock/unfenced").expect("it is included");
    assert!(is_excerpt(lock, lock.record(&lock.large, 30).expect("it can be simulated")));
}

/// The tests of the recorded verdicts do the same for the shortest runs.
#[test]
#[ignore = "slow"]
fn a_violation_stays_without_the_steps_that_are_grey_or_left_out() {
    let mut with_grey = 0;
    for scenario in scenarios().iter().filter(|it| it.expect(&it.small).violated().is_some()) {
        let Some(file) = failing_run(scenario, &scenario.small, SEEDS) else { continue };
        let instance = scenario.instance(&file.params);
        let whole = replay(&instance, &file.trace).expect("it was recorded");
        let rows = diagram(&whole.path, whole.violation.as_ref()).rows;
        if whole.violation.is_some() {
            lists_what_is_needed(&scenario.name, &whole);
        }
        let mut steps = file.trace.clone();
        for row in rows.iter().rev().filter(|row| !row.matters) {
            steps.remove(row.step);
        }
        if steps != file.trace {
            with_grey += 1;
            let rest = replay(&instance, &steps).unwrap_or_else(|it| panic!("{scenario:?}: {it}"));
            let [was, is] = [whole, rest].map(|run| run.violation.map(|it| it.property));
            assert_eq!(was, is, "{scenario:?}");
        }
    }
    assert!(with_grey >= 20, "only {with_grey} runs have a grey step");
}

#[test]
fn a_long_listing_has_the_call_that_the_reason_cites_and_the_crash() {
    let listed = printed(&["replay", "kafka/truncates-to-high-watermark", "--seed", "24"]);
    let cited = listed.split("the value ").nth(1).and_then(|rest| rest.split(' ').next());
    let call = format!("calls Write({})", cited.expect("the reason cites a value"));
    for text in [&call, "producer gets ProduceResponse", "broker 2 crashes"] {
        assert!(listed.contains(text), "no `{text}` in\n{listed}");
    }
}

#[test]
fn a_run_to_quiescence_has_the_last_step_that_changes_only_a_disk() {
    let (property, unordered) = ("the database gets the last write", "links=unordered");
    let check = ["check", "look-aside/write-behind", "--set", unordered, "--property", property];
    let small = ["--set", "clients=1", "--set", "calls=2"];
    let output = crate::common::seedbed(&[&check[..], &small].concat());
    let listed = String::from_utf8_lossy(&output.stdout);
    assert!(listed.contains("database gets background request Write(1)"), "{listed}");
}

/// Asserts that `replay --full` and the page have these rows in this order.
fn shows_rows(variant: &str, rows: &[(&str, &str)]) {
    let folder = temporary();
    let [trace, page] = ["a.json", "a.html"].map(|it| folder.path().join(it).display().to_string());
    printed(&["check", variant, "--save", &trace, "--html", &page]);
    let (listed, page) = (printed(&["replay", &trace, "--full"]), read(&page));
    let mut lines = listed.lines().map(str::trim);
    let mut rest = page.as_str();
    for (kind, text) in rows {
        assert!(lines.any(|line| line == *text), "no `{text}` in\n{listed}");
        let row = serde_json::json!({ "text": text, "kind": kind }).to_string();
        rest = rest.split_once(&row).unwrap_or_else(|| panic!("the page lacks {row}")).1;
    }
}

#[test]
fn the_start_has_the_file_operations_of_each_boot() {
    let rows = [
        ("done", "store: rename(CURRENT.tmp, CURRENT)"),
        ("crash", "store: the power fails here"),
        ("not-reached", "store: not reached: fsync_dir()"),
    ];
    shows_rows("wal/no-sync-before-rename", &rows);
}

#[test]
fn a_failed_file_operation_differs_from_its_repetition() {
    let rows = [
        ("failed", "fsync(checkpoint-2) fails: input/output error"),
        ("done", "fsync(checkpoint-2)"),
        ("crash", "the power fails here"),
    ];
    shows_rows("wal/retries-fsync", &rows);
}

#[test]
fn the_start_has_the_other_effects_of_each_boot() {
    let rows = [
        ("done", "server 1: mark: leads (1)"),
        ("done", "server 1: arms heartbeat timer"),
        ("done", "server 2: arms election timeout"),
    ];
    shows_rows("sentinel/async", &rows);
    shows_rows("bully/obeys-lower", &[("done", "node 1: sends Election to node 2, node 3")]);
    let saved = "server 1: saves Disk { has_run_before: true }, and syncs";
    shows_rows("quorum-lock/wall-clock", &[("done", saved)]);
}

#[test]
fn the_start_has_file_operations_also_where_no_step_is_torn() {
    let args = ["replay", "wal/correct", "--seed", "0", "--set", "torn=0", "--full", "--to", "0"];
    let listed = printed(&args);
    assert!(listed.contains("store: rename(CURRENT.tmp, CURRENT)"), "{listed}");
}

#[test]
fn a_heading_says_in_words_what_a_model_forbids() {
    let folder = temporary();
    let path = folder.path().join("a.html").display().to_string();
    for (variant, headline) in [
        ("abd/no-write-back", "\"No order of the calls respects real time"),
        ("counter-lock/no-lease", "\"A call never returns"),
        ("etcd-stm/unseen-deletion", "\"No serial order of the transactions"),
        ("lease-lock/unfenced", "null"),
    ] {
        printed(&["check", variant, "--html", &path]);
        assert!(read(&path).contains(&format!("\"headline\":{headline}")), "{variant}");
    }
}

#[test]
fn every_model_and_every_level_has_a_heading() {
    let scenario = &scenarios()[0];
    let file = scenario.record(&scenario.small, 0).expect("it can be simulated");
    let start = replay(&scenario.instance(&file.params), &file.trace[..1]).expect("it starts");
    let mut run = ExternalRun::default();
    (run.diagram, run.remarks) = (diagram(&start.path, None), vec![Vec::new()]);
    let names = models().iter().map(|model| model.name);
    for name in names.chain(transactions::MODELS.map(|level| level.name)) {
        run.violation = Some(Violation::new(name, ""));
        assert!(run.html().contains("\"headline\":\""), "{name}");
    }
}
