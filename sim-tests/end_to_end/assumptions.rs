//! A property with assumptions is checked in each run until an excluded fault happens.

use seedbed::check::{CheckOptions, Search};
use seedbed::prelude::*;
use seedbed::protocol::NamedFault;
use seedbed::run::{Novelty, Report, Runner, SimulationReport};
use seedbed::scenario::Assumption::{self, *};
use seedbed::scenario::{AnyScenario, CALLS_RETURN, Links, Settings};
use seedbed::simulate::SimulateOptions;
use seedbed::trace::Trace;
use seedbed::trace::shrink::ShrinkOptions;

const CLAIM: &str = "the claim";
const ALWAYS: &str = "nothing else goes wrong";
const HICCUPS: NamedFault = NamedFault::new("hiccups", "a timer that fires");

/// Node 0 sends two messages to node 1 at its start, and answers a call after a round trip.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Echo {
    heard: Vec<u8>,
    has_hiccups: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Msg {
    Number(u8),
    Ping(CallId),
    Pong(CallId),
}

impl Protocol for Echo {
    // The configuration says whether node 1 ignores a ping.
    types!(Config = bool, Msg = Msg);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        if ctx.me == NodeId(0) {
            (0..2).for_each(|number| ctx.send(NodeId(1), Msg::Number(number)));
        }
        Echo::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => ctx.send(NodeId(1), Msg::Ping(call)),
            Recv(_, Msg::Number(number)) => self.heard.push(number),
            Recv(_, Msg::Ping(_)) if *ctx.config => {}
            Recv(from, Msg::Ping(call)) => ctx.send(from, Msg::Pong(call)),
            // A second reply would not be well-formed.
            Recv(_, Msg::Pong(_)) if !self.heard.is_empty() => {}
            Recv(_, Msg::Pong(call)) => {
                self.heard.push(0);
                ctx.reply(call, ());
            }
            Fired(()) => self.has_hiccups = true,
            Cancel(_) => {}
        }
    }
}

fn echo() -> Scenario<Echo> {
    let scenario = Scenario::<Echo>::new().named("echo/once").nodes(2).clients(1).fifo();
    let scenario = scenario.fault_timers(HICCUPS, |()| true).workload(|_| (NodeId(0), ()));
    scenario.large(|world| world)
}

/// A scenario with a claim, and with another property that always holds.
fn claiming(claim: impl Fn(&System<'_, Echo>) -> bool + Send + Sync + 'static) -> Scenario<Echo> {
    echo().may_block().always(CLAIM, claim).always(ALWAYS, |_| true)
}

fn has_heard_nothing(system: &System<'_, Echo>) -> bool {
    system.nodes().all(|node| node.heard.is_empty())
}

/// Whether no fault has happened, and no message was overtaken.
fn is_undisturbed(system: &System<'_, Echo>) -> bool {
    system.left == system.instance.params.faults
        && system.nodes().all(|node| !node.has_hiccups && node.heard != [1])
}

/// Each assumption with settings that have its fault.
const FAULTS: [(Assumption, &[&str]); 12] = [
    (NoReordering, &["links=unordered"]),
    (NoLoss, &["losses=1"]),
    (NoLoss, &["partitions=1", "in_flight=dropped"]),
    (NoRandomLoss, &["losses=1"]),
    (NoDroppingPartition, &["partitions=1", "in_flight=dropped"]),
    (NoDuplication, &["duplicates=1"]),
    (NoPartition, &["partitions=1"]),
    (NoPause, &["pauses=1"]),
    (NoCrash, &["crashes=1"]),
    (NoCrash, &["crashes=1", "torn=1"]),
    (NoCancel, &["cancels=1"]),
    (No(HICCUPS), &["hiccups=1"]),
];

fn world(scenario: &AnyScenario, settings: &[&str]) -> Result<Settings, String> {
    let settings = Vec::from_iter(settings.iter().map(|it| it.to_string()));
    scenario.settings_with(&scenario.small_settings(), &settings).map_err(|it| it.to_string())
}

fn check(scenario: impl Into<AnyScenario>, settings: &[&str]) -> Result<Report, String> {
    let scenario: AnyScenario = scenario.into();
    let world = world(&scenario, settings)?;
    scenario.model_check(&world, CheckOptions::default()).map_err(|it| it.to_string())
}

fn seeds(scenario: &AnyScenario, settings: &[&str]) -> SimulationReport {
    let options =
        SimulateOptions { refine: u64::MAX, until_failure: true, ..SimulateOptions::of(0..60) };
    let world = world(scenario, settings).expect("it is not refused");
    let report = scenario.run_seeds(&world, Runner::Fast, &options).expect("it fits");
    assert!(report.unrefined.is_empty(), "{report}");
    report
}

/// A trace violates its property when it is replayed, and also after shrinking.
#[track_caller]
fn assert_reproduces(scenario: &AnyScenario, trace: Trace) {
    let property = trace.violation.as_ref().map(|it| it.property.clone());
    let file = trace.into();
    let options = ShrinkOptions { steps_max: 1_000, states_max: 1_000 };
    let shrunk = scenario.shrink(&file, options).expect("it can be shrunk");
    for file in [&file, shrunk.best()] {
        let replayed = scenario.replay(file).expect("it is a run");
        assert_eq!(replayed.violation.map(|it| it.property), property, "{file:?}");
    }
}

/// The property that the model checker and the seeds find violated.
#[track_caller]
fn violated(scenario: impl Into<AnyScenario>, settings: &[&str]) -> Option<String> {
    let scenario: AnyScenario = scenario.into();
    let report = check(scenario.clone(), settings).expect("it is not refused");
    let property = report.verdict.violation().map(|violation| violation.property.clone());
    let seeds = seeds(&scenario, settings);
    let failure = seeds.violations.first();
    assert_eq!(failure.map(|it| &it.violation.property), property.as_ref(), "{report}\n{seeds}");
    let traces = [report.counterexample(), failure.map(|it| it.counterexample(&scenario.name))];
    traces.into_iter().flatten().for_each(|trace| assert_reproduces(&scenario, trace));
    property
}

#[test]
fn a_budget_hides_no_violation_without_the_fault() {
    for (assumption, settings) in FAULTS {
        let scenario = AnyScenario::from(claiming(has_heard_nothing).assumes(CLAIM, &[assumption]));
        assert_eq!(violated(scenario.clone(), settings).as_deref(), Some(CLAIM), "{assumption}");
        let world = world(&scenario, settings).expect("it is not refused");
        let options = CheckOptions { search: Search::StaterightBfs, ..CheckOptions::default() };
        let theirs = scenario.model_check(&world, options).expect("it fits");
        assert_eq!(theirs.verdict.word(), "violated", "{theirs}");
    }
}

#[test]
fn the_check_of_an_instance_finds_it_too() {
    let instance = |claim: fn(&System<'_, Echo>) -> bool| {
        claiming(claim).assumes(CLAIM, &[NoCrash]).crashes(1).instance()
    };
    let (broken, correct) = (instance(has_heard_nothing), instance(|_| true));
    for check in [seedbed::check::check, seedbed::stateright::check] {
        let found = check(&broken, CheckOptions::default());
        assert_eq!(found.verdict.violation().map(|it| &*it.property), Some(CLAIM));
        assert_eq!(broken.trace(&found.trace).last().unwrap(), "n1 gets Number(0) from n0");
        assert_eq!(check(&correct, CheckOptions::default()).verdict.word(), "holds");
    }
}

#[test]
fn the_search_by_novelty_finds_it_too() {
    let scenario = claiming(has_heard_nothing).assumes(CLAIM, &[NoCrash]).crashes(1);
    scenario.search_by_novelty(Novelty::of_transitions(1_000)).assert_violated(CLAIM);
}

#[test]
fn given_steps_are_checked_up_to_their_fault() {
    let guided = |steps: [&str; 2]| {
        let scenario = claiming(has_heard_nothing).assumes(CLAIM, &[NoCrash]).begins_with(steps);
        check(scenario, &["crashes=1"]).expect("it is not refused")
    };
    assert_eq!(guided(["n1 gets Number(0) from n0", "n0 crashes"]).verdict.word(), "violated");
    let unchecked = guided(["n0 crashes", "n1 gets Number(0) from n0"]);
    assert_eq!(unchecked.verdict.word(), "holds");
    assert!(unchecked.to_string().contains("is not checked beyond the given steps"), "{unchecked}");
}

#[test]
fn a_property_that_no_world_of_the_scenario_can_check_is_no_pass() {
    let unordered = claiming(|_| true)
        .assumes(CLAIM, &[NoReordering])
        .links(Links::Unordered)
        .needs("unordered links", |_, world| world.links == Links::Unordered);
    assert_eq!(check(unordered.clone(), &[]).unwrap().verdict.word(), "incomplete");
    assert_eq!(seeds(&unordered.into(), &[]).undecided.len(), 60);
}

#[test]
fn only_its_own_fault_ends_the_check_of_a_run() {
    let overlap = |one: Assumption, other: &[&str]| {
        FAULTS.iter().any(|(assumption, settings)| *assumption == one && *settings == other)
            || one == NoPartition && other.contains(&"partitions=1")
    };
    for (assumption, _) in FAULTS {
        for (_, settings) in FAULTS {
            let report = check(claiming(is_undisturbed).assumes(CLAIM, &[assumption]), settings);
            let word = if overlap(assumption, settings) { "holds" } else { "violated" };
            assert_eq!(report.unwrap().verdict.word(), word, "{assumption} with {settings:?}");
        }
    }
    let whole_crashes = claiming(is_undisturbed).assumes(CLAIM, &[NoTornStep]);
    assert_eq!(violated(whole_crashes, &["crashes=1", "torn=1"]).as_deref(), Some(CLAIM));
}

#[test]
fn no_seed_is_blamed_for_an_excluded_fault() {
    for (assumption, settings) in FAULTS {
        let strict = claiming(is_undisturbed);
        assert_eq!(violated(strict.clone(), settings).as_deref(), Some(CLAIM), "{assumption}");
        assert_eq!(violated(strict.assumes(CLAIM, &[assumption]), settings), None, "{assumption}");
    }
}

#[test]
fn every_kind_of_property_is_checked() {
    let has_heard_all = |system: &System<'_, Echo>| {
        system.state(NodeId(1)).is_some_and(|node| node.heard.len() >= 3)
    };
    let is_silent = |(): &mut (), event: &Event<'_, Echo>| match event {
        Event::Ended(..) => Err("a call has ended".to_owned()),
        _ => Ok(()),
    };
    let base = || echo().may_block();
    let kinds = [
        base().each_node(CLAIM, |node| node.heard.is_empty()),
        base().each_pair(CLAIM, |one, other| one.heard.len() <= other.heard.len() + 1),
        base().monitor(CLAIM, (), is_silent),
        base().in_the_end(CLAIM, has_heard_all),
        base().eventually_always(CLAIM, has_heard_all),
    ];
    for scenario in kinds {
        let scenario = scenario.assumes(CLAIM, &[NoLoss]);
        assert_eq!(violated(scenario, &["losses=1"]).as_deref(), Some(CLAIM));
    }
    let eventually = base().eventually(CLAIM, has_heard_all).assumes(CLAIM, &[NoLoss]);
    assert_eq!(check(eventually, &["losses=1"]).unwrap().verdict.word(), "violated");
}

#[test]
fn the_protocol_keeps_the_configuration_that_it_has_with_the_faults() {
    let scenario = echo()
        .always(ALWAYS, |_| true)
        .configure(|is_deaf, world| *is_deaf = world.faults.losses > 0)
        .assumes(CALLS_RETURN, &[NoLoss]);
    let report = check(scenario.clone(), &["losses=1"]).expect("it is not refused");
    assert_eq!(report.verdict.word(), "violated", "{report}");
    let replayed = AnyScenario::from(scenario).replay_trace(&report.counterexample().unwrap());
    assert!(replayed.expect("it is a run").violation.is_some());
}

#[test]
fn calls_may_block_only_after_the_excluded_fault() {
    let scenario = echo().always(ALWAYS, |_| true);
    let lossless = scenario.clone().assumes(CALLS_RETURN, &[NoLoss]);
    assert_eq!(violated(scenario, &["losses=1"]).as_deref(), Some(CALLS_RETURN));
    assert_eq!(violated(lossless.clone(), &["losses=1"]), None);
    let deaf = lossless.clone().with(|is_deaf| *is_deaf = true);
    assert_eq!(violated(deaf, &["losses=1"]).as_deref(), Some(CALLS_RETURN));
    for settings in [&["crashes=1"][..], &["crashes=1", "losses=1"]] {
        assert_eq!(check(lossless.clone(), settings).unwrap().verdict.word(), "violated");
    }
    let selected = AnyScenario::from(lossless).with_only_property(CALLS_RETURN).expect("it has it");
    assert_eq!(check(selected, &["losses=1"]).unwrap().verdict.word(), "violated");
}

#[test]
fn both_engines_say_how_far_they_have_checked() {
    let scenario = AnyScenario::from(claiming(is_undisturbed).assumes(CLAIM, &[NoLoss]));
    let note = format!(
        "\"{CLAIM}\" is checked only until an excluded fault happens: it assumes no lost \
         messages; `--property` checks it in all runs"
    );
    assert!(check(scenario.clone(), &["losses=1"]).unwrap().notes.contains(&note));
    assert!(seeds(&scenario, &["losses=1"]).notes.contains(&note));
    // This scenario never requires that calls return, whatever it assumes.
    let blocking = claiming(|_| true).assumes(CALLS_RETURN, &[NoLoss]);
    let report = check(blocking, &["losses=1"]).unwrap();
    assert!(!report.to_string().contains("--property"), "{report}");
}

#[test]
fn a_selected_property_and_an_expected_violation_are_checked_in_all_runs() {
    let lossy = claiming(is_undisturbed).assumes(CLAIM, &[NoLoss]).losses(1);
    let selected = AnyScenario::from(lossy.clone()).with_only_property(CLAIM).expect("it has it");
    for scenario in [selected, lossy.violates(CLAIM).into()] {
        assert_eq!(check(scenario, &[]).unwrap().verdict.word(), "violated");
    }
}

#[test]
fn a_trace_with_the_excluded_fault_is_no_violation() {
    let strict = claiming(is_undisturbed);
    let trace = check(strict.clone(), &["losses=1"]).unwrap().counterexample().unwrap();
    let replayed = AnyScenario::from(strict.assumes(CLAIM, &[NoLoss])).replay_trace(&trace);
    let replayed = replayed.expect("it is a run");
    assert_eq!((replayed.violation, replayed.trace), (None, trace.trace));
}

#[test]
fn a_pass_without_a_property_after_the_fault_is_vacuous() {
    let only_claim = echo().may_block().always(CLAIM, is_undisturbed).assumes(CLAIM, &[NoLoss]);
    for scenario in [only_claim, echo().assumes(CALLS_RETURN, &[NoLoss])] {
        let scenario = AnyScenario::from(scenario);
        assert_eq!(check(scenario.clone(), &[]).unwrap().verdict.word(), "holds");
        let verdict = check(scenario.clone(), &["losses=1"]).unwrap().verdict;
        let reason = verdict.reason().filter(|_| verdict.word() == "vacuous");
        assert!(
            reason.as_ref().is_some_and(|it| it.contains("no property is left")),
            "{verdict:?}"
        );
        assert_eq!(seeds(&scenario, &["losses=1"]).vacuous, reason);
    }
}

#[test]
fn a_conditional_property_that_is_never_tested_is_vacuous() {
    let scenario = claiming(|_| true).leads_to("recovers", |it| !is_undisturbed(it), |_| true);
    let report = check(scenario.assumes("recovers", &[NoLoss]), &["losses=1"]).unwrap();
    assert_eq!(report.verdict.word(), "vacuous", "{report}");
}

#[test]
fn a_misspelt_name_is_refused() {
    let refusal = check(claiming(|_| true).assumes("the clain", &[NoLoss]), &[]).err();
    assert!(refusal.as_ref().is_some_and(|it| it.contains("mean `the claim`")), "{refusal:?}");
    let adapted = echo().adapt(|scenario| scenario.always(CLAIM, |_| true));
    assert!(check(adapted.assumes(CLAIM, &[NoLoss]), &[]).is_ok());
}

#[test]
fn a_selected_property_that_a_world_does_not_check_is_refused() {
    let selected = AnyScenario::from(claiming(|_| true)).with_only_property(CALLS_RETURN);
    let refusal = check(selected.expect("it is built in"), &[]).err();
    assert!(refusal.as_ref().is_some_and(|it| it.contains("selected property")), "{refusal:?}");
}

#[test]
fn links_that_defer_messages_cannot_be_assumed_to_keep_their_order() {
    let scenario = claiming(|_| true).assumes(CLAIM, &[NoReordering]);
    let verdict = |settings: &[&str]| check(scenario.clone(), settings).expect("it fits").verdict;
    assert_eq!(verdict(&["links=unordered"]).word(), "holds");
    let deferring = verdict(&["links=unordered", "ignored=deferred"]);
    assert!(deferring.stop().is_some() && format!("{deferring:?}").contains("ignored=used-up"));
}

#[test]
fn an_incomplete_check_says_that_a_conditional_property_is_open_too() {
    let scenario = AnyScenario::from(claiming(|_| true).assumes(CLAIM, &[NoCrash]).crashes(1));
    let options = CheckOptions { states_max: Some(5), ..CheckOptions::default() };
    let report = scenario.model_check(&scenario.small_settings(), options).expect("it fits");
    assert!(report.notes.iter().any(|it| it.contains(CLAIM) && it.contains("incomplete")));
}
