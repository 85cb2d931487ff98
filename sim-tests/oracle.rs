//! Random protocols, each judged by seedbed and by a plain search that shares no code with it, not
//! even the interpreter. Each goal is as tight as that search allows, or one observation tighter.

mod case;
mod search;
mod semantics;

use std::collections::BTreeMap;

use seedbed::check::{CheckOptions, Search};
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Assumption};
use seedbed::simulate::Campaign;
use seedbed::testing::{Suite, TestOptions, Verdict};

use crate::random::Dice;
use crate::random_cases::times;
use case::{Case, Machine, Observation, observed};
use search::{Graph, Observations};

const GOAL: &str = "the goal";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Always,
    EventuallyAlways,
    Eventually,
    LeadsTo(Observation),
}

/// A property, and whether the plain search finds it violated.
#[derive(Clone, Debug)]
struct Claim {
    kind: Kind,
    goal: Observations,
    is_violated: bool,
}

impl Claim {
    /// The `turn` selects the kind, of which the first three are liveness properties.
    fn random(dice: &mut Dice, graph: &Graph, turn: u32) -> Claim {
        let trigger = dice.pick(&graph.observed);
        let kinds =
            [Kind::EventuallyAlways, Kind::Eventually, Kind::LeadsTo(trigger), Kind::Always];
        let kind = kinds[turn as usize % kinds.len()];
        let tight = match kind {
            Kind::Always => graph.observed.iter().copied().collect(),
            _ => graph.recurring(),
        };
        let mut goal = tight.clone();
        if dice.one_in(2) {
            goal.remove(dice.pick(&Vec::from_iter(&tight)));
        }
        Claim::judged(kind, goal, graph)
    }

    fn judged(kind: Kind, goal: Observations, graph: &Graph) -> Claim {
        let is_violated = match kind {
            Kind::Always => graph.observed.iter().any(|it| !goal.contains(it)),
            Kind::EventuallyAlways => !graph.recurring().is_subset(&goal),
            Kind::Eventually => graph.can_avoid(&goal, vec![0]),
            Kind::LeadsTo(trigger) => {
                let states = 0..graph.observed.len();
                graph.can_avoid(&goal, states.filter(|it| graph.observed[*it] == trigger).collect())
            }
        };
        Claim { kind, goal, is_violated }
    }

    fn about(&self, case: &Case) -> Scenario<Machine> {
        let (scenario, goal) = (case.scenario(), self.goal.clone());
        let holds = move |system: &System<'_, Machine>| goal.contains(&observed(system));
        match self.kind {
            Kind::Always => scenario.always(GOAL, holds),
            Kind::EventuallyAlways => scenario.eventually_always(GOAL, holds),
            Kind::Eventually => scenario.eventually(GOAL, holds),
            Kind::LeadsTo(trigger) => {
                scenario.leads_to(GOAL, move |it| observed(it) == trigger, holds)
            }
        }
    }
}

/// Draws cases until one is small, and passes a test.
fn small_case(
    dice: &mut Dice,
    chooses: bool,
    is_wanted: impl Fn(&Case, &Graph) -> bool,
) -> (Case, Graph) {
    let cases = std::iter::repeat_with(|| Case::random(dice, chooses)).take(10_000);
    let mut small = cases.filter_map(|case| Graph::of(&case).map(|graph| (case, graph)));
    small.find(|(case, graph)| is_wanted(case, graph)).expect("some case is wanted")
}

/// Compares a check, its replay and some seeds with a claim. Returns the verdict of the check.
#[track_caller]
fn assert_agrees(scenario: Scenario<Machine>, claim: &Claim, number: u32) -> &'static str {
    let about = format!("case {number}: {claim:?} of {:?}", scenario.config);
    let scenario = AnyScenario::from(scenario);
    let check = |threads| {
        let options = CheckOptions { threads, states_max: Some(50_000), ..CheckOptions::default() };
        scenario.model_check(&scenario.small_settings(), options).expect("it can be checked")
    };
    let (report, threaded) = (check(1), check(3));
    assert_eq!(report.verdict.violation().is_some(), claim.is_violated, "{report}\n{about}");
    assert_eq!((report.states, &report.trace), (threaded.states, &threaded.trace), "{about}");
    let seeds = scenario.run_campaign(&Campaign::of_seeds(0..6).jobs(1)).expect("it can be run");
    assert!(claim.is_violated || seeds.violations.is_empty(), "{seeds}\n{about}");
    let of_seed = seeds.violations.first().map(|it| it.counterexample(&scenario.name));
    for trace in report.counterexample().into_iter().chain(of_seed) {
        assert!(scenario.reproduce(&trace).expect("it is a run").is_some(), "{trace:?}\n{about}");
    }
    report.verdict.word()
}

/// Asserts that enough checks had either verdict, and that none was incomplete.
#[track_caller]
fn assert_decided(verdicts: impl Iterator<Item = &'static str>) {
    let mut counts = BTreeMap::<_, u32>::new();
    verdicts.for_each(|word| *counts.entry(word).or_default() += 1);
    println!("{counts:?}");
    assert!(counts["holds"] >= 5 && counts["violated"] >= 5 && !counts.contains_key("incomplete"));
}

#[test]
#[ignore = "slow"]
fn checks_and_seeds_agree_with_the_plain_search() {
    use Assumption::*;
    assert_decided((0..80 * times()).map(|number| {
        let dice = &mut Dice::new(number.into());
        let (case, whole) = small_case(dice, number % 3 == 0, |_, it| it.observed.len() > 10);
        let all =
            [NoCrash, NoLoss, NoRandomLoss, NoDuplication, NoPartition, NoPause, NoReordering];
        let assumptions = Vec::from_iter(all.into_iter().filter(|_| dice.one_in(6)));
        // FIFO queues may have more states.
        let restricted = Graph::of(&case.assuming(&assumptions)).map(|it| (it, assumptions));
        let (graph, assumptions) = restricted.unwrap_or((whole, Vec::new()));
        let claim = Claim::random(dice, &graph, number);
        let subsumes = case.budgets != case::Budgets::default() && dice.one_in(2);
        let scenario = claim.about(&case).assumes(GOAL, &assumptions).each_node("any", |_| true);
        assert_agrees(scenario.schedule(|it| it.subsumption(subsumes)), &claim, number)
    }));
}

#[test]
#[ignore = "slow"]
fn fair_choices_agree_with_the_plain_search() {
    let needs_fairness = |case: &Case, graph: &Graph| {
        let unfair = || Graph::of(&Case { has_fair_choices: false, ..case.clone() });
        case.has_fair_choices && unfair().is_some_and(|it| it.recurring() != graph.recurring())
    };
    assert_decided((0..30 * times()).map(|number| {
        let dice = &mut Dice::new(number.into());
        let (case, graph) = small_case(dice, true, needs_fairness);
        let claim = Claim::random(dice, &graph, number % 3);
        assert_agrees(claim.about(&case), &claim, number)
    }));
}

/// In each case, random choices exclude a run that fair ones allow.
#[test]
#[ignore = "slow"]
fn random_choices_agree_with_the_plain_search() {
    assert_decided((0..30 * times()).map(|number| {
        let dice = &mut Dice::new(number.into());
        let random = |case: &Case| Case {
            has_random_messages: number % 4 != 0,
            has_random_timers: number % 4 != 1,
            ..case.clone()
        };
        let needs_chance = |case: &Case, fair: &Graph| {
            let recurring = || Graph::of(&random(case)).map(|graph| graph.recurring());
            case.has_fair_choices && recurring() != Some(fair.recurring())
        };
        let case = random(&small_case(dice, true, needs_chance).0);
        let claim = Claim::random(dice, &Graph::of(&case).expect("it is small"), number % 3);
        assert_agrees(claim.about(&case), &claim, number)
    }));
}

/// A check finds each violation within a bound, and beyond it only real ones of liveness.
#[test]
#[ignore = "slow"]
fn bounded_checks_agree_with_the_plain_search_and_with_stateright() {
    let mut verdicts = BTreeMap::<_, u32>::new();
    for number in 0..80 * times() {
        let dice = &mut Dice::new(number.into());
        let (case, whole) = small_case(dice, number % 3 == 0, |_, it| it.observed.len() > 10);
        let case = Case { beyond_bound: Some(dice.pick(&whole.observed)), ..case };
        let bounded = Graph::of(&case).expect("it has fewer states");
        let real = Claim::random(dice, &whole, number);
        let within = Claim::judged(real.kind, real.goal.clone(), &bounded);
        let scenario = AnyScenario::from(real.about(&case));
        let check = |options| scenario.model_check(&scenario.small_settings(), options).unwrap();
        let report = check(CheckOptions::default());
        let about = format!("{report}\ncase {number}: {real:?} of {case:?}");
        let may_be_violated = within.is_violated || real.is_violated && real.kind != Kind::Always;
        match report.counterexample() {
            Some(trace) => {
                assert!(may_be_violated, "{about}");
                assert!(scenario.reproduce(&trace).expect("it is a run").is_some(), "{about}");
            }
            None => assert!(!within.is_violated, "{about}"),
        }
        let threaded = check(CheckOptions { threads: 3, ..CheckOptions::default() });
        assert_eq!((&report.bound, &report.trace), (&threaded.bound, &threaded.trace), "{about}");
        let second = check(CheckOptions { search: Search::StaterightBfs, ..CheckOptions::full() });
        let first = check(CheckOptions::full());
        if first.exhausted && second.exhausted {
            assert_eq!((first.states, first.bound), (second.states, second.bound), "{about}");
        }
        *verdicts.entry((report.verdict.word(), within.is_violated)).or_default() += 1;
    }
    println!("{verdicts:?}");
    let wanted = [("holds", false), ("violated", true), ("violated", false)];
    assert!(wanted.iter().all(|it| verdicts.get(it) >= Some(&2)));
}

/// The nodes count their steps, so no check ends, and the plain search ignores that count.
#[test]
#[ignore = "slow"]
fn the_tries_find_real_violations_of_protocols_that_count() {
    let options = TestOptions::from(Suite { states_max: 500, ..Suite::default() });
    let (mut violated, mut found) = (0, 0);
    // The last case has fair choices in two timers that differ only in their numbers.
    for number in (0..30 * times()).chain([456]) {
        let dice = &mut Dice::new(number.into());
        let (case, graph) = small_case(dice, number % 2 == 0, |_, graph| graph.never_ends());
        let claim = Claim::random(dice, &graph, number % 3);
        let scenario = claim.about(&Case { counts: true, ..case }).liveness_view(observed);
        let report = options.check(scenario.clone());
        let is_found = matches!(report.verdict, Verdict::Violated(_));
        let is_quiet = || !is_found && !report.to_string().contains("may be violated");
        assert!(claim.is_violated || is_quiet(), "case {number}: {report}\n{:?}", scenario.config);
        violated += u32::from(claim.is_violated);
        found += u32::from(is_found);
    }
    println!("the tries find {found} of {violated} violations");
    assert!(violated >= 5 && found * 10 >= violated * 8);
}
