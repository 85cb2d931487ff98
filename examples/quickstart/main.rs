//! `cargo quickstart`: model-checks five consistency models and a lease lock, each in a correct and
//! a broken variant, and writes the lock's counterexample as a page.
//!
//! It builds only these protocols, and no command line. Its exit status is that of `seedbed check`.

use std::error::Error;
use std::io::Write;
use std::path::Path;
use std::process::ExitCode;

use models_locks::lease_lock;
use models_memory::{abd, eager_release, leased_page, pram};
use models_replication::sentinel;
use seedbed::check::CheckOptions;
use seedbed::run::{Agreement, Report};
use seedbed::scenario::{AnyScenario, any, named};

/// Each subject, with a correct scenario and a broken one.
const SUBJECTS: [(&str, [&str; 2]); 6] = [
    ("distributed shared memory (DSM)", ["dsm/leased-paused", "dsm/relies-on-timer"]),
    ("PRAM", ["pram/lossy", "pram/gives-up"]),
    ("release consistency", ["eager-release/lossy", "eager-release/hasty"]),
    ("atomic (linearizable) register", ["abd/lossy", "abd/hasty"]),
    ("master-slave replication", ["sentinel/semi-sync", "sentinel/async"]),
    ("lease lock", ["lease-lock/fenced", DRAWN]),
];

/// The scenario whose counterexample becomes a page.
const DRAWN: &str = "lease-lock/unfenced";

const PAGE: &str = "target/lease-lock-unfenced.html";

fn catalogue() -> Vec<AnyScenario> {
    [
        any(leased_page::scenarios()),
        any(pram::all()),
        any(eager_release::scenarios()),
        any(abd::scenarios()),
        any(sentinel::scenarios()),
        any(lease_lock::scenarios()),
    ]
    .concat()
}

/// A verdict in one line. A result that is not the expected one is shown in full.
fn summary(scenario: &AnyScenario, report: &Report) -> String {
    let expected = scenario.expect(&scenario.small);
    match report.agreement {
        Agreement::AsExpected if expected.violated().is_some() => {
            format!("{expected} in {} steps", report.trace.len() - 1)
        }
        Agreement::AsExpected => format!("{expected} in all {} states", report.states),
        _ => format!("is not as expected:\n{report}"),
    }
}

/// Prints the verdicts, writes the page, and returns the worst agreement with the expected results.
fn run(out: &mut dyn Write, page: &Path) -> Result<Agreement, Box<dyn Error>> {
    let catalogue = catalogue();
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let mut worst = Agreement::AsExpected;
    for (subject, names) in SUBJECTS {
        writeln!(out, "{subject}")?;
        for name in names {
            let scenario = named(&catalogue, name).ok_or(format!("there is no scenario {name}"))?;
            let options = CheckOptions { threads, ..CheckOptions::default() };
            let report = scenario.model_check(&scenario.small_settings(), options)?;
            writeln!(out, "  {name:<20} {}", summary(scenario, &report))?;
            worst = worst.max(report.agreement);
            if name == DRAWN {
                let trace =
                    report.counterexample().ok_or(format!("{name} has no counterexample"))?;
                write_page(page, &scenario.html(&trace.into())?)?;
            }
        }
    }
    writeln!(out, "\nOpen {} in a browser to see how {DRAWN} fails.", page.display())?;
    Ok(worst)
}

fn write_page(page: &Path, html: &str) -> Result<(), String> {
    let has_folder = page.parent().map_or(Ok(()), std::fs::create_dir_all);
    let written = has_folder.and_then(|()| std::fs::write(page, html));
    written.map_err(|error| format!("{} can't be written: {error}", page.display()))
}

fn main() -> ExitCode {
    match run(&mut std::io::stdout(), Path::new(PAGE)) {
        Ok(agreement) => ExitCode::from(agreement.status()),
        Err(error) => {
            eprintln!("quickstart: {error}");
            ExitCode::from(2)
        }
    }
}

#[test]
fn the_verdicts_are_as_expected_and_the_page_is_written() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let (mut out, page) = (Vec::new(), folder.path().join(PAGE));
    assert_eq!(run(&mut out, &page).expect("it runs"), Agreement::AsExpected);
    let out = String::from_utf8(out).expect("it is text");
    assert_eq!((out.matches(" holds in ").count(), out.matches(" violates ").count()), (6, 6));
    assert!(out.contains("violates \"writes land in grant order\" in 11 steps"), "{out}");
    let readme = include_str!("../../README.md");
    for (_, [_, broken]) in SUBJECTS {
        assert!(readme.contains(broken), "the README does not name {broken}");
    }
    let html = std::fs::read_to_string(&page).expect("the page is written");
    assert!(html.contains("writes land in grant order"));
}

#[test]
fn each_correct_scenario_fails_with_the_mistake_of_its_broken_variant() {
    let catalogue = catalogue();
    for (_, names) in SUBJECTS {
        let [correct, broken] = names.map(|name| named(&catalogue, name).expect("it is listed"));
        assert_eq!(correct.small, broken.small, "{names:?} differ in size");
        let property = broken.expect(&broken.small).violated().expect("it is broken");
        let planted = correct.with_bugs_of(broken).with_config_of(broken).expect("one protocol");
        let planted = planted.with_only_property(property).expect("both have the property");
        let report = planted.model_check(&correct.small_settings(), CheckOptions::default());
        let report = report.expect("it can be checked");
        assert_eq!(report.verdict.violation().map(|it| &*it.property), Some(property), "{report}");
    }
}
