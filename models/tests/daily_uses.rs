//! For each of the five consistency models and on both runners: a fixed seed fails on the broken
//! variant, and its kept trace passes on the correct variant, and fails when the bug is back.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use seedbed::check::Search;
use seedbed::report::regressions::twin;
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, named};
use seedbed::testing::{Suite, TestOptions, Verdict};

use crate::common::temporary;

/// Each broken variant of the README, with a failing seed of each runner.
pub const FAILING_SEEDS: [(&str, [(Runner, u64); 2]); 5] = [
    ("dsm/relies-on-timer", [(Runner::Fast, 18), (Runner::Madsim, 12)]),
    ("pram/gives-up", [(Runner::Fast, 18), (Runner::Madsim, 22)]),
    ("eager-release/hasty", [(Runner::Fast, 4), (Runner::Madsim, 10)]),
    ("abd/hasty", [(Runner::Fast, 7), (Runner::Madsim, 0)]),
    ("sentinel/async", [(Runner::Fast, 33), (Runner::Madsim, 19)]),
];

fn in_folder(folder: &Path) -> TestOptions {
    let (corpus, failures) = (folder.join("kept"), folder.join("failures"));
    Suite { corpus, failures, ..Suite::default() }.into()
}

/// Runs a scenario in a new run of one and the same test. Returns the message if it does not hold.
fn failure_of(options: &TestOptions, scenario: &AnyScenario) -> Option<String> {
    let test = || {
        let report = options.simulate(scenario.clone());
        let panic = catch_unwind(AssertUnwindSafe(|| report.assert_holds())).err()?;
        Some(*panic.downcast::<String>().expect("it has a message"))
    };
    let thread = std::thread::Builder::new().name("it_holds".to_owned());
    std::thread::scope(|scope| thread.spawn_scoped(scope, test).expect("a thread").join())
        .expect("only the assertion panics")
}

#[test]
#[ignore = "slow"]
fn a_fixed_seed_fails_and_its_trace_tells_the_variants_apart() {
    assert_traces_tell_variants_apart(Runner::Fast);
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
#[cfg_attr(madsim, ignore = "slow")]
fn a_fixed_seed_fails_on_madsim_and_its_trace_tells_the_variants_apart() {
    assert_traces_tell_variants_apart(Runner::Madsim);
}

fn assert_traces_tell_variants_apart(runner: Runner) {
    let catalogue = models::scenarios();
    for (name, seeds) in FAILING_SEEDS {
        let broken = named(&catalogue, name).expect("it is a scenario");
        let property = broken.expect(&broken.small).violated().expect("it is broken");
        let correct = twin(&catalogue, broken, property).expect("it has a correct version");
        for (_, seed) in seeds.into_iter().filter(|(of_seed, _)| *of_seed == runner) {
            let folder = temporary();
            let options = in_folder(folder.path()).runner(runner).fixed_seeds([seed]);
            let failed = failure_of(&options, broken);
            let failed = failed.unwrap_or_else(|| panic!("{name} passes {seed} on {runner:?}"));
            assert!(
                failed.contains(&format!("seed {seed}")) && failed.contains("shrunk"),
                "{failed}"
            );
            let trace = failed.lines().find_map(|line| line.strip_prefix("  trace:   "));
            std::fs::create_dir(folder.path().join("kept")).expect("a folder");
            std::fs::copy(trace.expect("it was written"), folder.path().join("kept/bug.json"))
                .expect("it can be copied");
            assert_eq!(failure_of(&options, correct), None, "{name} on {runner:?}");

            // With a seed that passes, only the trace can show the bug.
            let empty = temporary();
            let passes = |seed: &u64| {
                let report = in_folder(empty.path()).fixed_seeds([*seed]).simulate(broken.clone());
                report.verdict == Verdict::Holds
            };
            let passing = (0..100).find(passes).expect("some seed passes");
            let back = failure_of(&in_folder(folder.path()).fixed_seeds([passing]), broken);
            assert!(back.is_some_and(|text| text.contains("regression trace ")), "{name}");
        }
    }
}

#[test]
fn a_test_can_choose_stateright_as_its_checker() {
    let (catalogue, folder) = (models::scenarios(), temporary());
    let broken = named(&catalogue, "lease-lock/unfenced").expect("it is a scenario");
    let own = in_folder(folder.path()).check(broken.clone());
    let theirs = in_folder(folder.path()).checker(Search::StaterightBfs).check(broken.clone());
    theirs.assert_expected();
    assert!(theirs.to_string().contains("with stateright-bfs"), "{theirs}");
    assert_eq!(theirs.steps.len(), own.steps.len());
}

#[test]
fn fixed_seeds_have_the_runs_of_a_range_and_none_is_no_pass() {
    let (catalogue, folder) = (models::scenarios(), temporary());
    let broken = named(&catalogue, "lease-lock/unfenced").expect("it is a scenario");
    let simulate = |options: TestOptions| options.simulate(broken.clone());
    let ranged = simulate(in_folder(folder.path()).seeds(0..6));
    let fixed = simulate(in_folder(folder.path()).fixed_seeds([4, 5, 8]));
    assert!(fixed.to_string().contains(": seed 5 ("), "{fixed}");
    assert!(!fixed.steps.is_empty() && fixed.steps == ranged.steps);
    let none = simulate(in_folder(folder.path()).fixed_seeds([]));
    assert!(matches!(none.verdict, Verdict::Vacuous(_)), "{none}");
}
