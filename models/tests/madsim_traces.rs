//! A failure on madsim is shrunk and replayed under its scenario's clocks: it keeps its violation,
//! and the correct variant survives it.

use std::path::Path;

use seedbed::report::regressions::{files, replay_file, twin};
use seedbed::run::{Runner, Unsupported};
use seedbed::scenario::{AnyScenario, Clocks, named};
use seedbed::trace::shrink::ShrinkOptions;
use seedbed::trace::{Trace, TraceFile};

use crate::common::{command, temporary, until_failure};

/// The limits of a test.
const SHRINKING: ShrinkOptions = ShrinkOptions { steps_max: 20_000, states_max: 100_000 };

/// What becomes of the first failure of a broken variant on madsim.
#[derive(Debug, PartialEq)]
enum Outcome {
    /// The trace has its clocks after shrinking, and the correct variant, if there is one, survives
    /// the trace.
    Kept,
    /// madsim can't run the scenario.
    Refused,
    NoSeedFails,
    WithoutClocks,
    /// The regression test of the shrunk trace fails, with this message.
    Fails(String),
}

fn outcome(catalogue: &[AnyScenario], broken: &AnyScenario, seeds: u64) -> Outcome {
    let settings = broken.large_settings();
    let found = match broken.run_seeds(&settings, Runner::Madsim, &until_failure(0..seeds)) {
        Err(Unsupported::NotDeployable(_) | Unsupported::OnlySimulated(_)) => None,
        Err(Unsupported::Params(_)) => None,
        found => Some(found.expect("this build has madsim")),
    };
    let Some(found) = found else { return Outcome::Refused };
    let Some(failure) = found.violations.first() else { return Outcome::NoSeedFails };
    let (whole, property) = (failure.counterexample(&broken.name), &failure.violation.property);
    if whole.settings.clocks != settings.clocks {
        return Outcome::WithoutClocks;
    }
    let shrunk = broken.shrink(&whole.into(), SHRINKING).expect("it violates a property");
    assert_eq!(shrunk.best().params.clocks, settings.clocks, "{}", broken.name);
    let kept_by = twin(catalogue, broken, property).map(|twin| twin.name.clone());
    let folder = temporary();
    let path = folder.path().join("kept.json");
    TraceFile { kept_by, ..shrunk.best().clone() }.write(&path).expect("it can be written");
    replay_file(catalogue, &path).map_or_else(|why| Outcome::Fails(why.reason), |_| Outcome::Kept)
}

#[test]
#[ignore = "nightly"]
fn nightly_the_failure_of_every_timed_variant_keeps_its_clocks() {
    let catalogue = models::scenarios();
    let is_timed_and_broken = |scenario: &&AnyScenario| {
        let large = &scenario.large;
        large.clocks != Clocks::Asynchronous && scenario.expect(large).violated().is_some()
    };
    let (mut kept, mut untested, mut wrong) = (0, Vec::new(), Vec::new());
    for broken in catalogue.iter().filter(is_timed_and_broken) {
        match outcome(&catalogue, broken, 200) {
            Outcome::Kept => kept += 1,
            it @ (Outcome::Refused | Outcome::NoSeedFails) => untested.push((&broken.name, it)),
            other => wrong.push((&broken.name, other)),
        }
    }
    println!("{kept} traces keep their clocks; these variants have none: {untested:?}");
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert!(kept > untested.len(), "only {kept} variants fail on madsim, and not {untested:?}");
}

/// The leases of this scenario depend on its setting `scale`.
#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_trace_has_the_configuration_of_its_run() {
    let folder = temporary();
    run(
        folder.path(),
        "simulate quorum-lock/counts-copies --runner madsim --seed 59 --save a.json",
    );
    let (status, said) = run(folder.path(), "replay a.json");
    assert!(status == Some(0) && said.contains("violates \"one believer\""), "{said}");
    assert!(!said.contains("adapted"), "{said}");
}

/// Runs a command in a folder, and returns its exit status and all that it prints.
fn run(folder: &Path, line: &str) -> (Option<i32>, String) {
    let words = Vec::from_iter(line.split(' '));
    let output = command(&words).current_dir(folder).output().expect("seedbed runs");
    (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into())
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_shrunk_run_keeps_the_pause_that_is_the_bug() {
    let folder = temporary();
    let run = |line| run(folder.path(), line);
    let (_, found) = run("simulate dsm/relies-on-timer --runner madsim --seed 12 --save d.json");
    assert!(found.contains(" replay dsm/relies-on-timer --runner madsim --seed 12"), "{found}");
    let (_, seed) = run("replay dsm/relies-on-timer --runner madsim --seed 12 --verbose");
    assert_eq!(seed.lines().next(), run("replay d.json").1.lines().next());
    assert!(seed.contains("violates \"linearizable\""), "{seed}");
    assert_eq!(run("shrink d.json --max-steps 50000").0, Some(0));
    let shrunk = Trace::read(&folder.path().join("d.min.json")).expect("it was written");
    assert!(shrunk.trace.iter().any(|step| step.contains("pause")), "{:#?}", shrunk.trace);
    for line in ["replay d.json", "replay d.min.json"] {
        let (_, said) = self::run(folder.path(), &format!("{line} --against dsm/leased-paused"));
        assert!(said.contains("no property is violated"), "{said}");
    }
}

/// Release 0.2.0 saved this run, and shrank it to one without a pause.
#[test]
fn a_trace_without_its_clocks_is_shown_but_not_shrunk_or_judged() {
    let folder = temporary();
    let old = include_str!("madsim_traces/without-clocks.json");
    std::fs::write(folder.path().join("old.json"), old).expect("it can be written");
    let run = |line| run(folder.path(), line);
    let (status, said) = run("replay old.json");
    assert!(status == Some(0) && said.contains("violates \"linearizable\""), "{said}");
    assert!(run("shrink old.json").1.contains("nothing was shrunk"));
    let (status, said) = run("replay old.json --against dsm/leased-paused");
    assert!(status == Some(2) && said.contains("without the clocks"), "{said}");

    let kept = old.replace("dsm/relies-on-timer", "dsm/leased-paused");
    std::fs::write(folder.path().join("old.json"), kept).expect("it can be written");
    let (corpus, failures) = (folder.path().to_owned(), folder.path().join("failures"));
    let suite = seedbed::testing::Suite { corpus, failures, ..Default::default() };
    let correct = named(&models::scenarios(), "dsm/leased-paused").expect("it is listed").clone();
    seedbed::testing::TestOptions::from(suite).fixed_seeds([12]).simulate(correct).assert_holds();
}

#[test]
fn a_scenario_is_not_mistaken_for_a_trace_file() {
    let (status, said) = run(temporary().path(), "replay abd/hasty");
    assert!(status == Some(2) && said.contains("`abd/hasty` is a scenario"), "{said}");
}

#[test]
#[ignore = "slow"]
fn a_saved_seed_replaces_no_other_trace() {
    let folder = temporary();
    let save = || run(folder.path(), "simulate lease-lock/unfenced --seed 5 --save");
    let corpus = folder.path().join("reports/regressions");
    let first = corpus.join("lease-lock-unfenced-seed-5.json");
    assert_eq!([save().0, save().0], [Some(0); 2]);
    assert_eq!(files(&corpus), std::slice::from_ref(&first));
    // After a change of the protocol, the seed has another run.
    let mut earlier = Trace::read(&first).expect("it was kept");
    earlier.trace.pop();
    earlier.write(&first).expect("it can be written");
    save();
    assert_eq!(Trace::read(&first).expect("it is there"), earlier);
    assert_eq!(files(&corpus).len(), 2);
}
