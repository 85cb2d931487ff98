//! stateright itself checks mutual exclusion, linearizability and the five consistency models:
//! `reports/stateright.md`.

use std::collections::{BTreeMap, BTreeSet};

use models::scenarios;
use seedbed::check::{CheckOptions, Search, Verdict};
use seedbed::judge::plural::counted;
use seedbed::report::known_bugs::correct_version;
use seedbed::run::CheckReport;
use seedbed::scenario::{AnyScenario, named};

use crate::common::{assert_current, read, updates};
use crate::five_models::{self, Proof};
use crate::recorded::Recorded;
use crate::tables::{cells, rows};

const HEAD: &str = "# stateright's verdicts

stateright's breadth-first search exhausts each of these correct scenarios, and finds the violation
in its broken variant: `seedbed check NAME --engine stateright-bfs`. Its count of states equals that
of seedbed's exact search without reductions. For linearizability and sequential consistency,
stateright's own `LinearizabilityTester` or `SequentialConsistencyTester` has judged every history.
stateright checks no liveness property, so a scenario that also has one is marked *safety holds*.

The table has a scenario of each of the five consistency models, and the smallest scenario of each
protocol with one of these guarantees. The nightly tests run all of these searches.
`.ci/run` runs those of the five models and those of up to 15,000 states. It repeats the others
with the exact search.

| guarantee | property | correct scenario | verdict | broken variant | verdict |
|---|---|---|---|---|---|
";

const DELAYS_HEAD: &str = "
## The five models with pauses and varying delays

Each of these proofs has at least two clients, a write, a read, a pause, and delays that vary.
stateright also finds the violation when the same scenario is given a bug. The nightly tests run
these searches.

| model | property | correct scenario | verdict | with the bug of | verdict |
|---|---|---|---|---|---|
";

const FILE: &str = "reports/stateright.md";

/// In `.ci/run`, stateright searches the five models, and the other worlds of up to this size.
const FEW_STATES: usize = 15_000;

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

/// The cell that the report has for a correct scenario, and the number of states in it.
fn recorded_proof<'a>(report: &'a str, title: &str) -> Option<(&'a str, usize)> {
    let (_, rest) = report.split_once(&format!("| `{title}` | "))?;
    let (cell, _) = rest.split_once(" | ")?;
    Some((cell, cell.split(' ').find_map(|word| word.parse().ok())?))
}

/// A recorded cell, with the number of states of the exact search.
fn recounted(correct: &AnyScenario, settings: &[String], (cell, states): (&str, usize)) -> String {
    let found = check(correct, settings, Search::Compact);
    assert_eq!(found.verdict, Verdict::Holds, "{found}");
    cell.replace(&states.to_string(), &found.states.to_string())
}

pub fn the_report_is_current(_: &[Recorded]) {
    assert_report_is_current(if updates() { usize::MAX } else { FEW_STATES });
}

pub fn stateright_makes_all_searches(_: &[Recorded]) {
    assert_report_is_current(usize::MAX);
}

/// Checks that the report is current. For a proof with more than `states_max` states, the exact
/// search stands in for stateright, except in the five models.
fn assert_report_is_current(states_max: usize) {
    let report = read(FILE);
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
    for (row, (guarantee, broken)) in models.into_iter().chain(others).enumerate() {
        let correct = correct_version(&catalogue, broken).expect("there is a correct version");
        assert!(!correct.is_guided(), "{correct:?}");
        let smaller = SMALLER.iter().filter(|(name, _)| *name == broken.name);
        let settings = Vec::from_iter(smaller.map(|(_, setting)| setting.to_string()));
        let with = String::from_iter(settings.iter().map(|setting| format!(" --set {setting}")));
        let title = format!("{}{with}", correct.name);
        let large = recorded_proof(&report, &title)
            .filter(|(_, states)| row >= MODELS.len() && *states > states_max);
        let proof = proofs.entry(title.clone()).or_insert_with(|| match large {
            Some(recorded) => recounted(correct, &settings, recorded),
            None => proof(correct, &settings),
        });
        let property = broken.expect(&broken.small).violated().expect("it is a broken variant");
        assert!(correct.properties(&correct.small).contains(&property), "{correct:?}");
        let search = if large.is_some() { Search::Compact } else { Search::StaterightBfs };
        let found = check(broken, &settings, search);
        assert_eq!(found.verdict.violation().map(|it| &*it.property), Some(property), "{found}");
        let name = format!("{}{with}", broken.name);
        let violation = format!("violated in {}", counted(found.trace.len() - 1, "step"));
        text += &format!(
            "| {guarantee} | {property} | `{title}` | {proof} | `{name}` | {violation} |\n"
        );
    }
    assert_current(FILE, &(text + &with_varying_delays(&report, states_max)));
}

/// The second table. A row whose proof has more than `states_max` states stays as it is recorded.
fn with_varying_delays(report: &str, states_max: usize) -> String {
    let (catalogue, mut text) = (scenarios(), DELAYS_HEAD.to_owned());
    let find = |name| named(&catalogue, name).expect("it is listed");
    for model in five_models::MODELS {
        let Proof { correct, broken } = model.pause;
        let begin = format!("| {} | {} | `{correct}` |", model.name, model.property);
        let is_large = |row: &&str| {
            recorded_proof(row, correct).is_some_and(|(_, states)| states > states_max)
        };
        if let Some(row) = report.lines().rfind(|row| row.starts_with(&begin)).filter(is_large) {
            text += &format!("{row}\n");
            continue;
        }
        let found = check(&find(correct).with_bugs_of(find(broken)), &[], Search::StaterightBfs);
        let violated = found.verdict.violation().map(|it| &*it.property);
        assert_eq!(violated, Some(model.property), "{found}");
        let (proof, steps) = (proof(find(correct), &[]), counted(found.trace.len() - 1, "step"));
        text += &format!("{begin} {proof} | `{broken}` | violated in {steps} |\n");
    }
    text
}
