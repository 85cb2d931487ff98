//! Which steps a counterexample shows: those that its violation needs, and their file operations.

use models::scenarios;
use seedbed::trace::diagram::diagram;
use seedbed::trace::replay;

use crate::common::{read, seedbed, temporary};

/// The seeds that each variant runs in its small world.
const SEEDS: u64 = 8;

fn printed(args: &[&str]) -> String {
    let output = seedbed(args);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("it is text")
}

/// The tests of the recorded verdicts do the same for the shortest runs.
#[test]
fn a_violation_stays_without_the_grey_steps() {
    let mut with_grey = 0;
    for scenario in scenarios().iter().filter(|it| it.expect(&it.small).violated().is_some()) {
        let mut files = (0..SEEDS).filter_map(|seed| scenario.record(&scenario.small, seed).ok());
        let Some(file) = files.find(|file| file.violation.is_some()) else { continue };
        let instance = scenario.instance(&file.params);
        let whole = replay(&instance, &file.trace).expect("it was recorded");
        let rows = diagram(&whole.path, whole.violation.as_ref()).rows;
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
    for text in [&call, "producer gets ProduceResponse", "broker 2 crashes", "contributing steps"] {
        assert!(listed.contains(text), "no `{text}` in\n{listed}");
    }
}

/// Asserts that `replay --full` and the page have these rows in this order.
fn shows_rows(variant: &str, rows: &[(&str, &str)]) {
    let folder = temporary();
    let [trace, page] = ["a.json", "a.html"].map(|it| folder.path().join(it).display().to_string());
    printed(&["check", variant, "--save", &trace, "--html", &page]);
    let (listed, page) = (printed(&["replay", &trace, "--full"]), read(&page));
    let mut lines = listed.lines().map(str::trim);
    let mut objects = page.split('{');
    for (kind, text) in rows {
        assert!(lines.any(|line| line == *text), "no `{text}` in\n{listed}");
        let fields = [format!("\"kind\":\"{kind}\""), format!("\"text\":\"{text}\"")];
        assert!(objects.any(|it| fields.iter().all(|field| it.contains(field))), "{text}");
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
