//! stateright itself checks mutual exclusion, linearizability and the five consistency models:
//! `reports/stateright.md`.

use std::collections::{BTreeMap, BTreeSet};

use models::scenarios;
use seedbed::check::{CheckOptions, Search, Verdict};
use seedbed::judge::plural::counted;
use seedbed::report::known_bugs::correct_version;
use seedbed::run::CheckReport;
use seedbed::scenario::{AnyScenario, named};

use crate::common::{assert_current, read};
use crate::recorded::Recorded;
use crate::tables::{cells, rows};

const HEAD: &str = "# stateright's verdicts

stateright's breadth-first search exhausts each of these correct scenarios, and finds the violation
in its broken variant: `seedbed check NAME --engine stateright-bfs`. Its count of states equals that
of seedbed's exact search without reductions. For linearizability and sequential consistency,
stateright's own `LinearizabilityTester` or `SequentialConsistencyTester` has judged every history.
stateright checks no liveness property, so a scenario that also has one is marked *safety holds*.

The table has a scenario of each of the five consistency models, and the smallest scenario of each
protocol with one of these guarantees. `cargo test` runs all of these searches.

| guarantee | property | correct scenario | verdict | broken variant | verdict |
|---|---|---|---|---|---|
";

/// A broken variant of each of the five consistency models.
const MODELS: [(&str, &str); 5] = [
    ("DSM", "dsm/returns-first"),
    ("PRAM", "pram/unordered"),
    ("release consistency", "lazy-release/no-transitive-notices"),
    ("atomic register", "abd/hasty"),
    ("master-slave", "master-slave/degrades-paused"),
];

/// Settings that make a world much smaller, and in which its broken variant is still caught.
const SMALLER: [(&str, &str); 4] = [
    ("craq/clean-always", "crashes=0"),
    ("dsm/leaves-copies", "calls=1"),
    ("raft/reads-early", "nodes=2"),
    ("service/unsynced", "clients=1"),
];

/// The names under which protocols state mutual exclusion, or its form for leases.
const MUTUAL_EXCLUSION: [&str; 12] = [
    "a live writer is alone",
    "mutual exclusion",
    "no more live holders than permits",
    "one believer",
    "one client gets the lock",
    "one client holds the lock",
    "one holder",
    "one inside",
    "one live holder",
    "one live lease",
    "one writer or many readers",
    "only the newest grant is used",
];

/// The guarantee that a property states, if stateright must check it.
fn guarantee(property: &str) -> Option<&'static str> {
    match property {
        "linearizable" => Some("linearizability"),
        "sequential" => Some("sequential consistency"),
        _ => MUTUAL_EXCLUSION.contains(&property).then_some("mutual exclusion"),
    }
}

/// For each guarantee of each protocol, the broken variant whose correct version is smallest.
fn smallest_variants(catalogue: &[AnyScenario]) -> BTreeMap<(&'static str, &str), &AnyScenario> {
    let reductions = read("reports/reduction.md");
    let unreduced_states = |broken: &AnyScenario| {
        let correct = correct_version(catalogue, broken).expect("there is a correct version");
        let row = rows(&reductions, 0, &correct.name).first().map(|row| cells(row));
        let states = row.filter(|_| !correct.is_guided()).and_then(|row| row[2].parse().ok());
        states.unwrap_or(usize::MAX)
    };
    let mut smallest: BTreeMap<_, &AnyScenario> = BTreeMap::new();
    for broken in catalogue {
        if let Some(guarantee) = broken.expect(&broken.small).violated().and_then(guarantee) {
            let known = smallest.entry((guarantee, broken.protocol())).or_insert(broken);
            if unreduced_states(broken) < unreduced_states(known) {
                *known = broken;
            }
        }
    }
    smallest
}

fn check(scenario: &AnyScenario, settings: &[String], search: Search) -> CheckReport {
    let world = scenario.with_settings(&scenario.small, settings).expect("the settings fit");
    let options = CheckOptions { search, ..CheckOptions::full() };
    scenario.check(&world, options).expect("it can be checked")
}

/// The cell of a correct scenario, which stateright must exhaust.
fn proof(correct: &AnyScenario, settings: &[String]) -> String {
    let found = check(correct, settings, Search::StaterightBfs);
    let states = counted(found.states, "state");
    match &found.verdict {
        Verdict::Holds => format!("holds in {states}"),
        Verdict::Incomplete { reason } if found.exhausted && reason.contains("liveness") => {
            let exact = check(correct, settings, Search::Compact);
            assert_eq!(exact.states, found.states, "{correct:?}");
            format!("safety holds in {states}")
        }
        _ => panic!("{found}"),
    }
}

pub fn the_report_is_current(_: &[Recorded]) {
    let catalogue = scenarios();
    let smallest = smallest_variants(&catalogue);
    let claimed = catalogue.iter().flat_map(|scenario| {
        let guarantees = scenario.properties(&scenario.small).into_iter().filter_map(guarantee);
        guarantees.map(|guarantee| (guarantee, scenario.protocol()))
    });
    assert_eq!(BTreeSet::from_iter(claimed), smallest.keys().copied().collect());
    let models =
        MODELS.map(|(model, name)| (model, named(&catalogue, name).expect("it is listed")));
    let others = smallest.iter().map(|((guarantee, _), broken)| (*guarantee, *broken));
    let (mut text, mut proofs) = (HEAD.to_owned(), BTreeMap::new());
    for (guarantee, broken) in models.into_iter().chain(others) {
        let correct = correct_version(&catalogue, broken).expect("there is a correct version");
        assert!(!correct.is_guided(), "{correct:?}");
        let smaller = SMALLER.iter().filter(|(name, _)| *name == broken.name);
        let settings = Vec::from_iter(smaller.map(|(_, setting)| setting.to_string()));
        let with = String::from_iter(settings.iter().map(|setting| format!(" --set {setting}")));
        let title = format!("{}{with}", correct.name);
        let proof = proofs.entry(title.clone()).or_insert_with(|| proof(correct, &settings));
        let property = broken.expect(&broken.small).violated().expect("it is a broken variant");
        assert!(correct.properties(&correct.small).contains(&property), "{correct:?}");
        let found = check(broken, &settings, Search::StaterightBfs);
        assert_eq!(found.verdict.violation().map(|it| &*it.property), Some(property), "{found}");
        let name = format!("{}{with}", broken.name);
        let violation = format!("violated in {}", counted(found.trace.len() - 1, "step"));
        text += &format!(
            "| {guarantee} | {property} | `{title}` | {proof} | `{name}` | {violation} |\n"
        );
    }
    assert_current("reports/stateright.md", &text);
}
