//! Tests that the quickstart shows what it says.

use seedbed::check::CheckOutcome;

use super::*;

#[test]
fn the_verdicts_are_as_expected_and_the_page_is_written() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let page = folder.path().join(PAGE);
    let mut out = Vec::new();
    assert_eq!(run(&mut out, &page).expect("it runs"), Agreement::AsExpected);
    let out = String::from_utf8(out).expect("it is text");
    assert_eq!((out.matches(" holds in ").count(), out.matches(" violates ").count()), (6, 7));
    let html = std::fs::read_to_string(&page).expect("the page is written");
    assert!(html.contains("writes land in grant order"));

    let readme = include_str!("../../README.md");
    let (_, shown) = readme.split_once("<!-- quickstart -->\n```text\n").expect("it has output");
    for line in shown.lines().take_while(|line| *line != "```").filter(|line| *line != "...") {
        assert!(out.lines().any(|printed| printed == line), "{line} is not in:\n{out}");
    }
    for subject in &SUBJECTS {
        assert!(readme.contains(subject.broken), "the README does not name {}", subject.broken);
    }
}

#[test]
fn a_seed_that_passes_is_not_as_expected() {
    let catalogue = catalogue();
    let correct = find(&catalogue, "abd/lossy").expect("it is listed");
    let agreement = repeat_seed(&mut Vec::new(), correct, SEED).expect("it runs");
    assert_eq!(agreement, Agreement::Otherwise);
}

#[test]
fn each_correct_scenario_fails_with_the_mistake_of_its_broken_variant() {
    let catalogue = catalogue();
    for subject in &SUBJECTS {
        let correct = find(&catalogue, subject.correct).expect("it is listed");
        let broken = find(&catalogue, subject.broken).expect("it is listed");
        assert_eq!(correct.small, broken.small, "the worlds of {} differ", subject.title);
        let property = broken.expect(&broken.small).violated().expect("it is broken");
        let planted = correct.with_bugs_of(broken).with_config_of(broken).expect("one protocol");
        let planted = planted.with_only_property(property).expect("both have the property");
        let settings = subject.settings(correct).expect("they are valid");
        let report = planted.model_check(&settings, CheckOptions::default());
        let report = report.expect("it can be checked");
        assert_eq!(report.verdict.violation().map(|it| &*it.property), Some(property), "{report}");
    }
}

#[test]
fn each_broken_variant_fails_with_only_its_fault_and_holds_without_it() {
    let catalogue = catalogue();
    for subject in &SUBJECTS {
        let broken = find(&catalogue, subject.broken).expect("it is listed");
        let verdict_with = |budget: u32| {
            let mut settings = subject.settings(broken).expect("they are valid");
            let own = format!("{}s={budget}", subject.fault);
            for assignment in ["crashes=0", "partitions=0", "pauses=0", &own] {
                settings.set(assignment).expect("the fault has a budget");
            }
            let report = broken.model_check(&settings, CheckOptions::default());
            report.expect("it can be checked").verdict
        };
        assert!(verdict_with(1).violation().is_some(), "{}", subject.broken);
        assert_eq!(verdict_with(0), CheckOutcome::Holds, "{}", subject.broken);
    }
}
