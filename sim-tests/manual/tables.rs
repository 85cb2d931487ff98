//! The tables of the manual that no code generates agree with the code, and with their own heads.

use std::collections::BTreeSet;

use seedbed::scenario::{AnyScenario, Expect, named};

fn read(page: &str) -> String {
    std::fs::read_to_string(crate::root().join(page)).expect("it can be read")
}

/// The cells of each line of a page's tables, including their heads.
fn rows(page: &str) -> impl Iterator<Item = Vec<&str>> {
    let lines = page.lines().filter(|line| line.starts_with("| "));
    lines.map(|line| line.trim_matches('|').split('|').map(str::trim).collect())
}

/// The names between backticks.
fn names(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}

#[test]
fn each_election_has_a_row_with_broken_variants() {
    let (page, scenarios) = (read("docs/catalogue/elections.md"), models::elections::scenarios());
    let mut listed = BTreeSet::new();
    for row in rows(&page).skip(1) {
        let protocol = names(row[0]).next().expect("a row begins with its protocol");
        for variant in names(row[3]) {
            let name = format!("{protocol}/{variant}");
            let scenario = named(&scenarios, &name).unwrap_or_else(|| panic!("there is no {name}"));
            assert!(scenario.expect(&scenario.small) != Expect::Holds, "{name} is correct");
            listed.insert(protocol);
        }
    }
    assert_eq!(listed, scenarios.iter().map(AnyScenario::protocol).collect());
}

#[test]
fn each_topic_has_a_correct_and_a_broken_scenario() {
    let page = read("docs/catalogue/by-topic.md");
    let scenarios = models::scenarios();
    let holds = |cell: &str| {
        let name = cell.trim_matches('`');
        let scenario = named(&scenarios, name).unwrap_or_else(|| panic!("there is no {name}"));
        scenario.expect(&scenario.small) == Expect::Holds
    };
    let topics = Vec::from_iter(rows(&page).skip_while(|row| row[0] != "topic").skip(1));
    assert!(topics.len() > 30, "there are {} topics", topics.len());
    for row in topics {
        assert!(holds(row[2]) && !holds(row[3]), "{row:?}");
    }
}

#[test]
fn each_in_process_primitive_has_a_row() {
    // The primitives are built from these.
    let parts = ["guarded", "parking"];
    let (page, code) = (read("docs/catalogue/local.md"), read("models/local/mod.rs"));
    let listed = BTreeSet::from_iter(rows(&page).flat_map(|row| names(row[1])).chain(parts));
    let modules = code.lines().filter_map(|line| line.strip_prefix("pub mod ")?.strip_suffix(';'));
    assert_eq!(listed, modules.collect());
}

/// The number at the end of a text such as `walks, 10 s`.
fn seconds(text: &str) -> Option<f64> {
    text.strip_suffix(" s")?.rsplit(' ').next()?.parse().ok()
}

#[test]
fn no_deep_bug_counts_as_found_after_the_limit_of_its_column() {
    let page = read("reports/findings/finding-bugs.md");
    let section = page.split("\n#").find(|section| section.starts_with("# Deep bugs"));
    let mut rows = rows(section.expect("the page has this section"));
    let head = rows.next().expect("it has a table");
    let mut finds = 0;
    for row in rows.filter(|row| row[0].starts_with('`')) {
        for (cell, column) in row.iter().zip(&head).skip(1) {
            if !cell.starts_with("0 of ") {
                let [time, limit] = [cell, column].map(|text| seconds(text).expect("a time"));
                assert!(time <= limit, "{}: {cell}, under {column}", row[0]);
                finds += 1;
            }
        }
    }
    assert!(finds > 0);
}
