//! A setting that means nothing beside the others is refused by name.

use std::collections::BTreeSet;

use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Topology};
use seedbed::testing::Verdict;
use seedbed::world::{Clocks, settings};

use crate::toys::{Toy, idle, listen, quiet, toys};

/// Settings with a value, and the other settings that they need in a world of one node.
const NEED_OTHERS: [(&str, &[&str]); 22] = [
    ("calls=2", &["clients=1"]),
    ("scale=10", &["clocks=perfect"]),
    ("drift=1", &["clocks=bounded"]),
    ("delay=[0,9]", &["clocks=perfect", "nodes=2"]),
    ("horizon=5", &["clocks=perfect"]),
    ("skew=1", &["clocks=perfect", "horizon=5"]),
    ("jumps=1", &["clocks=perfect", "horizon=5", "jump=2"]),
    ("jump=2", &["clocks=perfect", "horizon=5", "jumps=1"]),
    ("links=fifo", &["nodes=2"]),
    ("topology=ring", &["nodes=2"]),
    ("losses=1", &["nodes=2"]),
    ("duplicates=1", &["nodes=2"]),
    ("bandwidth=1", &["nodes=2", "clocks=perfect", "delay=[0,1]"]),
    ("partition_kinds=[split]", &["nodes=2", "partitions=1"]),
    ("in_flight=dropped", &["nodes=2", "partitions=1"]),
    ("lasting=true", &["nodes=2", "partitions=1"]),
    ("shortest_partition=2", &["nodes=2", "partitions=1", "clocks=perfect"]),
    ("torn=1", &["crashes=1"]),
    ("lost_saves=1", &["crashes=1"]),
    ("pause=3", &["clocks=perfect", "pauses=1"]),
    ("cancels=1", &["clients=1"]),
    ("patience=2", &["clocks=perfect", "clients=1", "cancels=1"]),
];

/// Settings that need something of the scenario.
const NEED_THE_SCENARIO: [&str; 3] = ["clients=3", "prompt=true", "rare_timers=1"];

/// Settings, and others beside which they mean nothing.
const NEED_NONE_OF: [(&str, &[&str]); 3] = [
    ("resends=2", &["clocks=perfect"]),
    ("ignored=deferred", &["links=fifo"]),
    ("ignored=deferred", &["clocks=perfect", "delay=[0,1]"]),
];

/// Settings that mean something in every world of two nodes.
const FREE: [&str; 6] =
    ["nodes=3", "clocks=perfect", "partitions=1", "crashes=1", "pauses=1", "joins=1"];

/// What is wrong with these settings, if anything is.
fn refusal(scenario: Scenario<Toy>, settings: &[&str]) -> Option<String> {
    let scenario = AnyScenario::from(scenario);
    let settings: Vec<_> = settings.iter().map(|setting| (*setting).to_owned()).collect();
    let refused = scenario.with_settings(&scenario.small, &settings);
    refused.err().map(|refused| refused.to_string())
}

#[track_caller]
fn is_vain(scenario: Scenario<Toy>, settings: &[&str]) {
    let refused = refusal(scenario, settings).unwrap_or_else(|| panic!("{settings:?} is taken"));
    let names = |setting: &&str| {
        let name = setting.split('=').next().expect("it has a name");
        let name = name.replace("lost_saves", "power_losses");
        refused.contains(&format!("{name} has no effect without "))
    };
    assert!(settings.iter().any(names), "{settings:?}: {refused}");
}

#[test]
fn a_setting_is_refused_without_what_it_needs() {
    let toys = |nodes: u32| toys(quiet(nodes), idle, listen);
    for (setting, needs) in NEED_OTHERS {
        let all = [needs, &[setting]].concat();
        assert_eq!(refusal(toys(1), &all), None, "{all:?}");
        for left_out in 0..needs.len() {
            let mut some = all.clone();
            some.remove(left_out);
            is_vain(toys(1), &some);
        }
    }
    for setting in NEED_THE_SCENARIO {
        is_vain(toys(2).workload(|_| None::<(NodeId, u8)>), &[setting]);
        let has_all = toys(2).servers(1).rare(|_| true).rare_timers(0);
        assert_eq!(refusal(has_all, &[setting]), None, "{setting}");
    }
    for (setting, others) in NEED_NONE_OF {
        assert_eq!(refusal(toys(2), &[setting]), None, "{setting}");
        is_vain(toys(2), &[others, &[setting]].concat());
    }
    for setting in FREE {
        assert_eq!(refusal(toys(2), &[setting]), None, "{setting}");
    }
}

/// The lists above have every setting, and so have the help texts.
#[test]
fn every_setting_is_listed() {
    let rows = NEED_OTHERS.iter().chain(&NEED_NONE_OF).map(|(setting, _)| *setting);
    let tested = rows.chain(NEED_THE_SCENARIO).chain(FREE);
    let tested: BTreeSet<_> = tested.filter_map(|setting| setting.split('=').next()).collect();
    let listed: BTreeSet<_> = settings::all().map(|setting| setting.name).collect();
    let params =
        serde_json::to_value(Params::default().topology(Topology::Ring)).expect("it is data");
    let known: BTreeSet<_> =
        params.as_object().expect("they are a table").keys().map(String::as_str).collect();
    assert_eq!((&tested, &listed), (&known, &known));
    assert_eq!(settings::all().count(), 33);
}

#[test]
fn power_losses_are_stored_as_lost_saves() {
    let params = Params::default().crashes(1).power_losses(1);
    #[expect(deprecated)]
    let former = Params::default().crashes(1).lost_saves(1);
    assert_eq!(params, former);
    for name in ["power_losses", "lost_saves"] {
        let mut settings = seedbed::scenario::Settings::from(&Params::default().crashes(1));
        settings.set(&format!("{name}=1")).expect("it is a setting");
        assert_eq!([settings.get(name), params.get(name)], [Some(1.into()), Some(1.into())]);
        assert!(settings.to_string().ends_with("crashes=1 power_losses=1"), "{settings}");
        assert_eq!(serde_json::json!(settings)["lost_saves"], 1);
        for value in ["many", "4000000000"] {
            let refusal = settings.set(&format!("{name}={value}")).expect_err(value).to_string();
            assert!(refusal.contains(&format!("value for `{name}`")), "{refusal}");
        }
        is_vain(toys(quiet(1), idle, listen), &[&format!("{name}=1")]);
    }
}

/// What is off needs nothing.
#[test]
fn a_setting_may_always_be_turned_off() {
    for (setting, _) in NEED_OTHERS {
        let name = setting.split('=').next().expect("it has a name");
        let off = Params::default().get(name).expect("it is a setting");
        assert_eq!(refusal(toys(quiet(1), idle, listen), &[&format!("{name}={off}")]), None);
    }
}

/// A scenario must not claim what can't happen. What bounds time or describes faults may stand
/// in it in advance.
#[test]
fn a_scenario_is_refused_for_what_can_not_happen() {
    let verdict = |params: Params| toys(params, idle, listen).clients(1).check().verdict;
    let calling = |change: fn(&mut Params)| {
        let mut params = quiet(2);
        change(&mut params);
        verdict(params)
    };
    for (name, found) in [
        ("horizon", calling(|params| params.horizon = 1)),
        ("bandwidth", calling(|params| params.bandwidth = 1)),
        ("shortest_partition", calling(|params| params.shortest_partition = 1)),
        ("torn", calling(|params| params.faults.torn = 1)),
        ("power_losses", calling(|params| params.faults.lost_saves = 1)),
        ("jumps", calling(|params| params.faults.jumps = 1)),
        ("drift", calling(|params| (params.drift, params.clocks) = (1, Clocks::Perfect))),
    ] {
        let Verdict::Incomplete(why) = found else { panic!("{name} is taken: {found:?}") };
        assert!(why.contains(&format!("{name} has no effect without ")), "{why}");
    }
    let in_advance = Params { drift: 1, delay: Some((0, 9)), pause: 3, patience: 2, ..quiet(2) };
    let found = verdict(in_advance);
    assert!(!matches!(found, Verdict::Incomplete(_)), "{found:?}");
}

/// Timers that are rare never fire, unless somebody says how often they may.
#[test]
fn rare_timers_need_a_budget() {
    let arms = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.arm(1, 1);
    let rare = || toys(quiet(1), arms, listen).rare(|_| true);
    let Verdict::Incomplete(why) = rare().check().verdict else { panic!("it is taken") };
    assert!(why.contains("`rare(..)` has no effect without `rare_timers`"), "{why}");
    let Verdict::Incomplete(why) = rare().simulate(0..3).verdict else { panic!("it is taken") };
    assert!(why.contains("rare_timers"), "{why}");
    for budgeted in [rare().rare_timers(0), rare().rare_timers(1)] {
        assert!(!matches!(budgeted.check().verdict, Verdict::Incomplete(_)));
    }
    // The large world has a budget.
    let late = rare().large(|world| world.rare_timers(1));
    assert!(!matches!(late.check().verdict, Verdict::Incomplete(_)));
}

/// Grants a lease, and refuses another one before the first has ended. Node 0 has the only clock.
fn leases(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Call(call, _) = input {
        let is_free = toy.log.last().is_none_or(|end| ctx.now() >= *end);
        if is_free {
            toy.log = vec![ctx.now() + 3];
            ctx.reply(call, 0);
        } else {
            ctx.fail(call);
        }
    }
}

/// A lease that ends at a time never ends where no time passes.
#[test]
fn nodes_that_act_by_clocks_need_clocks() {
    let leased = |params: Params| {
        let calling = Params { clients: 1, calls: 2, ..params };
        let scenario = toys(calling, idle, |toy, input, ctx| {
            leases(toy, input, ctx);
            ctx.arm(0, 1);
        });
        scenario.large(|small| small)
    };
    let timed = Params { clocks: Clocks::Perfect, ..quiet(1) };
    for (report, lacks) in [
        (leased(quiet(1)).check(), "without `clocks=perfect` and `horizon`"),
        (leased(quiet(1)).simulate(0..3), "without `clocks=perfect`"),
        (leased(timed.clone()).check(), "without `horizon`"),
    ] {
        let Verdict::Vacuous(why) = &report.verdict else { panic!("{report}") };
        assert!(why.starts_with("nodes act by their clocks") && why.contains(lacks), "{why}");
    }
    leased(timed.clone()).simulate(0..3).assert_holds();
    leased(Params { horizon: 9, ..timed }).check().assert_holds();
    // To note the time is no reason to ask for clocks.
    let notes = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        toy.log.push(ctx.now());
        if let Input::Call(call, _) = input {
            ctx.reply(call, 0);
        }
    };
    toys(Params { clients: 1, ..quiet(1) }, idle, notes).check().assert_holds();
}

/// Clocks that nobody reads may differ as they like.
#[test]
fn skew_needs_a_node_that_reads_its_clock() {
    let answers = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Call(call, _) = input {
            ctx.reply(call, 0);
        }
    };
    let skewed = toys(Params { clients: 1, skew: 1, ..quiet(1) }, idle, answers).check();
    let Verdict::Vacuous(why) = &skewed.verdict else { panic!("{skewed}") };
    assert_eq!(why, "skew means nothing: no node reads its clock");
}
