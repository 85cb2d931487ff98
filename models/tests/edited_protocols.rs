//! A law of regression traces: after an edit of a protocol's messages or timers, the trace of a bug
//! that is still there fails its test or warns. The trace of a bug that is fixed never fails.
//!
//! With `--nocapture`, the tests print how often each result occurs, and how long a replay takes.

mod spelling;
mod wrapper;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use seedbed::check::{CheckOptions, CheckOutcome};
use seedbed::report::known_bugs::correct_version;
use seedbed::report::regressions::TestEffect;
use seedbed::scenario::{AnyScenario, Expect};
use seedbed::testing::{Suite, TestOptions};
use seedbed::trace::Trace;
use seedbed::world::Instance;

use wrapper::Edit;

/// The limit of the check that decides whether an edited scenario has its bug.
const TRANSITIONS_MAX: usize = 1_000_000;

/// What has found a trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Finder {
    Check,
    Seeds,
}

/// What a trace does to the test of an edited or a fixed protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Case {
    BugFails,
    BugWarns,
    /// This breaks the law.
    BugPasses,
    /// The test fails, but with a run that also breaks the correct variant after this edit.
    EditIsBug,
    /// The test fails, but not with the trace's property.
    OtherPropertyFails,
    /// The edited protocol holds, or violates another property.
    BugIsGone,
    /// The check of the edited protocol has no verdict.
    UnknownWarns,
    /// Nor do the seeds of a test find the bug.
    UnknownPasses,
    FixPasses,
    FixNeedsAcceptance,
    /// This breaks the law.
    FixFails,
}

#[derive(Default)]
struct Results {
    /// The names of the variants, by the edit, the finder and the result. A fix is no edit.
    variants: BTreeMap<(Option<Edit>, Finder, Case), Vec<String>>,
    /// How long each replay with a fixed protocol has taken.
    times: Vec<Duration>,
}

impl Results {
    fn add(&mut self, key: (Option<Edit>, Finder, Case), variant: &AnyScenario) {
        self.variants.entry(key).or_default().push(variant.name.clone());
    }

    fn count(&self, case: Case) -> usize {
        self.variants.iter().filter(|(key, _)| key.2 == case).map(|(_, names)| names.len()).sum()
    }

    fn print(&mut self) {
        for ((edit, finder, case), names) in &self.variants {
            let edit = edit.map_or("fix".to_owned(), |edit| format!("{edit:?}"));
            println!("{:>5}  {edit} {finder:?} {case:?}", names.len());
        }
        self.times.sort();
        if let Some(longest) = self.times.last() {
            let median = self.times[self.times.len() / 2];
            println!(
                "a replay after the fix takes {median:.0?} at the median, {longest:.0?} at most"
            );
        }
    }
}

/// A variant as its author would test it: it is expected to hold. It may have an edit.
fn as_tested(variant: &AnyScenario, edit: Option<Edit>) -> AnyScenario {
    variant.with_edit(Arc::new(move |instance| {
        let machine = edit.map_or_else(|| Arc::clone(&instance.machine), |edit| edit.of(instance));
        Instance { machine, expect: Expect::Holds, ..instance.clone() }
    }))
}

/// The traces that a test of a broken variant would keep, if they violate its own property.
fn kept_traces(broken: &AnyScenario, edit: Option<Edit>, property: &str) -> Vec<(Finder, Trace)> {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let failures = folder.path().to_owned();
    let corpus = failures.join("empty");
    let options = TestOptions::from(Suite { failures, corpus, ..Suite::default() });
    let kept = |finder| {
        let report = match finder {
            Finder::Check => options.check(as_tested(broken, edit)),
            Finder::Seeds => options.simulate(as_tested(broken, edit)),
        };
        let trace = Trace::read(report.file.as_ref()?).expect("it was written");
        let is_own = trace.violation.as_ref().is_some_and(|it| it.property == property);
        is_own.then_some((finder, trace))
    };
    [Finder::Check, Finder::Seeds].into_iter().filter_map(kept).collect()
}

/// Whether the check of an edited variant finds its bug; `None` if it has no verdict.
fn has_bug(edited: &AnyScenario, property: &str) -> Option<bool> {
    let options = CheckOptions { states_max: Some(TRANSITIONS_MAX), ..CheckOptions::default() };
    let report = edited.without_guide().model_check(&edited.small_settings(), options);
    match report.expect("it is valid").verdict {
        CheckOutcome::Violated(found) => Some(found.property == property),
        CheckOutcome::Incomplete { .. } => None,
        _ => Some(false),
    }
}

/// A broken variant, and the correct one that has the same worlds.
#[derive(Clone, Copy)]
struct Variants<'a> {
    broken: &'a AnyScenario,
    fixed: Option<&'a AnyScenario>,
}

fn test_edit(
    variants: Variants<'_>,
    edit: Edit,
    traces: &[(Finder, Trace)],
    results: &mut Results,
) {
    let Variants { broken, fixed } = variants;
    let edited = as_tested(broken, Some(edit));
    let breaks_fix = |run: &Trace| {
        fixed.is_some_and(|it| matches!(as_tested(it, Some(edit)).reproduce(run), Ok(Some(_))))
    };
    let mut oracle = None;
    for (finder, trace) in traces {
        let property = &trace.violation.as_ref().expect("it is a counterexample").property;
        let (effect, run) = TestEffect::with_run(&edited, trace);
        let case = match run {
            Some(run) if breaks_fix(&run) => Case::EditIsBug,
            Some(_) if effect == TestEffect::Fails(property.clone()) => Case::BugFails,
            Some(_) => Case::OtherPropertyFails,
            None => {
                let is_silent = effect == TestEffect::Passes;
                let is_found_by_test = || {
                    kept_traces(broken, Some(edit), property)
                        .iter()
                        .any(|(_, run)| !breaks_fix(run))
                };
                match *oracle.get_or_insert_with(|| has_bug(&edited, property)) {
                    Some(true) if is_silent => Case::BugPasses,
                    None if is_silent && is_found_by_test() => Case::BugPasses,
                    Some(true) => Case::BugWarns,
                    Some(false) => Case::BugIsGone,
                    None if is_silent => Case::UnknownPasses,
                    None => Case::UnknownWarns,
                }
            }
        };
        results.add((Some(edit), *finder, case), broken);
    }
}

fn test_fix(fixed: &AnyScenario, traces: &[(Finder, Trace)], results: &mut Results) {
    for (finder, trace) in traces {
        let begin = Instant::now();
        let case = match TestEffect::of(fixed, trace) {
            TestEffect::Passes => Case::FixPasses,
            TestEffect::Warns => Case::FixNeedsAcceptance,
            _ => Case::FixFails,
        };
        results.times.push(begin.elapsed());
        results.add((None, *finder, case), fixed);
    }
}

/// Returns the percentage of the bugs that may remain whose traces fail with their property.
fn assert_law(is_chosen: impl Fn(&AnyScenario) -> bool) -> usize {
    let all = models::scenarios();
    let mut results = Results::default();
    for broken in all.iter().filter(|it| is_chosen(it) && it.checkable()) {
        let Some(property) = broken.expect(&broken.small).violated() else { continue };
        let traces = kept_traces(broken, None, property);
        // A variant with other settings, or with a guide, is not proved in the trace's world.
        let is_alike = |it: &&AnyScenario| {
            (&it.small, &it.large) == (&broken.small, &broken.large) && !it.is_guided()
        };
        let fixed = correct_version(&all, broken).filter(is_alike);
        if let Some(fixed) = fixed {
            test_fix(fixed, &traces, &mut results);
        }
        // The wrapper knows no connections, whose messages and timers the world reads itself.
        if broken.instance(&broken.small).layers().connections.is_none() {
            for edit in Edit::ALL {
                test_edit(Variants { broken, fixed }, edit, &traces, &mut results);
            }
        }
    }
    results.print();
    let mut unlawful = results.variants.clone();
    unlawful.retain(|(.., case), _| [Case::BugPasses, Case::FixFails].contains(case));
    assert!(unlawful.is_empty(), "{unlawful:#?}");
    assert!(results.count(Case::FixPasses) + results.count(Case::FixNeedsAcceptance) > 0);
    let failing = results.count(Case::BugFails);
    100 * failing / (failing + results.count(Case::BugWarns) + results.count(Case::UnknownWarns))
}

#[test]
fn the_traces_of_a_hasty_register_survive_each_edit() {
    assert_eq!(assert_law(|it| it.name == "abd/hasty"), 100);
}

#[test]
#[ignore = "nightly"]
fn nightly_each_trace_survives_each_edit_of_its_protocol() {
    assert!(assert_law(|_| true) >= 90);
}
