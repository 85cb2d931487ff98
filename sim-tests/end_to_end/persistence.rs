//! `eventually_always` states convergence for nodes that never become quiescent.

use seedbed::check::{CheckOptions, Stop};
use seedbed::prelude::*;
use seedbed::run::{Agreement, Report, Runner, SimulationReport};
use seedbed::scenario::{AnyScenario, Clocks};
use seedbed::simulate::SimulateOptions;
use seedbed::trace::shrink::ShrinkOptions;
use seedbed::world::Skip;

const AGREE: &str = "replicas agree";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Flaw {
    None,
    /// A replica forgets its value after each turn of its peers.
    Forgets,
    /// Node 0 pushes only to the first of its peers.
    PushesOnce,
}

#[derive(Clone, Copy, Debug)]
struct Config {
    flaw: Flaw,
    /// Whether the turns are counted without end, so that no state repeats.
    counts: bool,
}

/// Node 0 has a value, and pushes it to the other nodes round-robin.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Replica {
    has_value: bool,
    turn: u32,
}

impl Protocol for Replica {
    types!(Config = Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 2);
        Replica { has_value: ctx.me == NodeId(0), turn: 0 }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Config { flaw, counts } = *ctx.config;
        match input {
            Fired(()) => {
                ctx.arm((), 2);
                if ctx.me != NodeId(0) {
                    self.has_value &= flaw != Flaw::Forgets || self.turn % 4 != 3;
                } else if flaw != Flaw::PushesOnce || self.turn == 0 {
                    ctx.send(NodeId(1 + (self.turn % 2) as u8), ());
                }
                self.turn = match self.turn {
                    3 if flaw == Flaw::PushesOnce => 2,
                    3 if !counts => 0,
                    turn => turn + 1,
                };
            }
            Recv(..) => self.has_value = true,
            _ => {}
        }
    }
}

fn agree(system: &System<'_, Replica>) -> bool {
    system.nodes().all(|node| node.has_value)
}

fn replicas(flaw: Flaw, counts: bool) -> Scenario<Replica> {
    let scenario = Scenario::<Replica>::with_config(Config { flaw, counts }).named("replicas");
    scenario.clients(0).clocks(Clocks::Perfect).delay(0..=1).losses(1)
}

fn converging(flaw: Flaw, counts: bool) -> AnyScenario {
    replicas(flaw, counts).eventually_always(AGREE, agree).into()
}

fn checked(scenario: &AnyScenario) -> Report {
    scenario.model_check(&scenario.small_settings(), CheckOptions::default()).expect("it fits")
}

fn seeds(scenario: &AnyScenario) -> SimulationReport {
    let options = SimulateOptions::of(0..20);
    scenario.run_seeds(&scenario.large_settings(), Runner::Fast, &options).expect("it fits")
}

#[test]
fn it_holds_where_nothing_becomes_quiescent() {
    let scenario = converging(Flaw::None, false);
    assert_eq!(checked(&scenario).verdict.word(), "holds");
    let report = seeds(&scenario);
    assert!(report.agreement == Agreement::AsExpected && report.skipped.is_empty(), "{report}");
    assert!(report.properties == [AGREE] && report.liveness.is_empty(), "{report}");
    assert!(report.notes.iter().any(|it| it.contains("on one fair schedule")), "{report}");
    let quiescent = replicas(Flaw::None, false).in_the_end(AGREE, agree).into();
    assert_eq!(checked(&quiescent).verdict.word(), "violated");
}

#[test]
fn a_goal_that_keeps_coming_back_is_not_enough() {
    let recurring = replicas(Flaw::Forgets, false).leads_to(AGREE, |it| !agree(it), agree);
    assert_eq!(checked(&recurring.into()).verdict.word(), "holds");
    assert_eq!(checked(&converging(Flaw::Forgets, false)).verdict.word(), "violated");
}

#[test]
fn another_property_may_have_the_same_name() {
    let flapping = replicas(Flaw::Forgets, false).eventually_always(AGREE, agree);
    assert_eq!(checked(&flapping.always(AGREE, |_| true).into()).verdict.word(), "violated");
    let recurring = replicas(Flaw::None, false).leads_to(AGREE, |_| true, agree);
    assert_eq!(checked(&recurring.eventually_always(AGREE, agree).into()).verdict.word(), "holds");
}

#[test]
fn each_counterexample_replays_and_a_seed_shrinks_to_a_lasso() {
    for flaw in [Flaw::Forgets, Flaw::PushesOnce] {
        let scenario = converging(flaw, false);
        let (search, seeds) = (checked(&scenario), seeds(&scenario));
        let failure = seeds.violations.first().unwrap_or_else(|| panic!("{seeds}"));
        let long = failure.counterexample(&scenario.name);
        let shrunk = scenario.shrink(&long.clone().into(), ShrinkOptions::default());
        let shrunk = shrunk.expect("it can be shrunk").smallest;
        assert!(shrunk.cycle.is_some() && shrunk.trace.len() < long.trace.len() / 2, "{shrunk:?}");
        for file in [search.counterexample().expect("it is violated").into(), long.into(), shrunk] {
            let replayed = scenario.replay(&file).expect("it is a run");
            assert_eq!(
                replayed.violation.map(|it| it.property).as_deref(),
                Some(AGREE),
                "{file:?}"
            );
        }
    }
}

#[test]
fn seeds_say_what_they_could_not_decide() {
    let endless = seeds(&converging(Flaw::None, true));
    let [skipped] = &endless.skipped[..] else { panic!("{endless}") };
    assert_eq!((skipped.reason, skipped.runs), (Skip::NoCycle, 20));
    assert_eq!(endless.agreement, Agreement::AsExpected);
    let flapping = seeds(&converging(Flaw::Forgets, true));
    assert_eq!((flapping.agreement, flapping.undecided.len()), (Agreement::Undecided, 20));
    assert!(flapping.undecided[0].1.contains("n0.turn from"), "{flapping}");
}

#[test]
fn a_goal_that_is_never_false_is_vacuous() {
    let report = checked(&replicas(Flaw::None, false).eventually_always(AGREE, |_| true).into());
    assert_eq!(report.verdict.word(), "vacuous");
    assert!(report.to_string().contains("use `always`"), "{report}");
}

#[test]
fn gossip_without_a_bound_on_delays_ends_the_search_and_names_that_bound() {
    let config = Config { flaw: Flaw::None, counts: false };
    let unbounded = Scenario::<Replica>::with_config(config).clients(0);
    let scenario = AnyScenario::from(unbounded.eventually_always(AGREE, agree));
    let options = CheckOptions { states_max: Some(3_000_000), ..CheckOptions::default() };
    let report = scenario.model_check(&scenario.small_settings(), options).expect("it fits");
    assert!(matches!(report.verdict.stop(), Some(Stop::UnboundedMessages { .. })), "{report}");
    assert!(report.to_string().contains("`clocks` and `delay`"), "{report}");
}
