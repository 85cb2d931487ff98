//! Saved traces: old bugs of correct protocols don't come back, and old files still open.

use std::collections::BTreeSet;

use models::scenarios;
use seedbed::report::regressions::{replay_file, test_folder};
use seedbed::scenario::named;
use seedbed::trace::TraceFile;

use crate::common::{root, temporary};

#[test]
fn bugs_of_correct_protocols_do_not_come_back() {
    let catalogue = scenarios();
    for name in test_folder(&catalogue, &root().join("reports/regressions")) {
        let scenario = named(&catalogue, &name).expect("it was replayed");
        let is_correct = scenario.expect(&scenario.small).violated().is_none();
        assert!(is_correct, "{name} is broken on purpose: delete its trace in reports/regressions");
    }
}

/// An earlier seedbed wrote these files. Never write them again.
#[test]
fn traces_of_version_1_are_replayed() {
    assert_eq!(test_folder(&scenarios(), &root().join("models/tests/traces")).len(), 5);
}

#[test]
fn a_folder_may_also_have_the_traces_of_programs() {
    let folder = temporary();
    for kind in ["cluster", "program", "test"] {
        let text = format!(r#"{{"{kind}_trace_version": 1}}"#);
        std::fs::write(folder.path().join(format!("{kind}.json")), text).expect("it is writable");
    }
    assert!(test_folder(&[], folder.path()).is_empty());
}

/// Every property can fail: some variant is expected to violate it.
#[test]
fn every_property_is_violated_by_a_variant() {
    let catalogue = scenarios();
    let (mut kept, mut broken) = (BTreeSet::new(), BTreeSet::new());
    for scenario in catalogue.iter() {
        let protocol = scenario.protocol();
        match scenario.expect(&scenario.small).violated() {
            Some(property) => drop(broken.insert((protocol, property))),
            None => {
                let properties = scenario.properties(&scenario.small);
                kept.extend(properties.into_iter().map(|property| (protocol, property)));
            }
        }
    }
    let only_kept: Vec<_> = kept.difference(&broken).copied().collect();
    assert!(only_kept.is_empty(), "no variant violates {only_kept:?}");
}

/// The test itself can fail: with a trace that violates nothing, and with an incorrect counterpart.
#[test]
fn a_file_with_wrong_results_is_refused() {
    let catalogue = scenarios();
    let folder = temporary();
    let path = folder.path().join("wrong.json");
    let refused = |file: TraceFile| {
        file.write(&path).expect("it can be written");
        replay_file(&catalogue, &path).expect_err("it was accepted").to_string()
    };
    let first = root().join("models/tests/traces/abd-volatile.json");
    let file = TraceFile::read(&first).expect("it can be read");
    assert_eq!(replay_file(&catalogue, &first).expect("the file is correct"), file.scenario);
    let correct =
        TraceFile { scenario: file.kept_by.clone().expect("a correct version"), ..file.clone() };
    correct.write(&path).expect("it can be written");
    assert!(
        replay_file(&catalogue, &path).is_ok(),
        "the trace does not violate the correct version"
    );
    let mut short = file.clone();
    short.trace.pop();
    assert!(refused(short).contains("the file records a violation of"));
    let wrong = TraceFile { kept_by: Some(file.scenario.clone()), ..file.clone() };
    assert!(refused(wrong).contains("which should be correct, violates"));
    let foreign = TraceFile { kept_by: Some("dsm/ivy".to_owned()), ..file.clone() };
    assert!(refused(foreign).contains("another protocol"));
    let other = TraceFile { scenario: "no/such".to_owned(), ..file };
    assert!(refused(other).contains("no scenario"));
}
