//! Tests whether the traces of an untimed world are possible within bounds on time. The lease
//! lock's margins decide which ones are.

use models::scenarios;
use seedbed::check::CheckOptions;
use seedbed::protocol::Context;
use seedbed::scenario::named;
use seedbed::trace::feasible::{Feasibility, Timed, feasible};
use seedbed::trace::{TraceFile, VERSION, replay};
use seedbed::world::Params;

use crate::toys::{N0, N1, Toy, listen, quiet, toys};

/// A variant's shortest counterexample.
fn trace_of(variant: &str) -> TraceFile {
    let catalogue = scenarios();
    let scenario = named(&catalogue, variant).expect("it is in the catalogue");
    let params = scenario.small.clone();
    let report = scenario.check(&params, CheckOptions::default()).expect("it can be checked");
    TraceFile {
        version: VERSION,
        scenario: variant.to_owned(),
        from: report.verdict.violation().expect("it is violated").property.clone(),
        violation: None,
        kept_by: None,
        params,
        hosted: None,
        trace: report.trace,
        cycle: None,
    }
}

/// Looks for times within these bounds.
fn within(file: &TraceFile, settings: &[&str]) -> Feasibility {
    let catalogue = scenarios();
    let scenario = named(&catalogue, &file.scenario).expect("it is in the catalogue");
    let mut params = file.params.clone();
    for setting in ["clocks=bounded", "pause=12", "patience=2"].iter().chain(settings) {
        params.set(setting).expect("there is such a parameter");
    }
    let found = scenario.feasible(file, &params).expect("it is one of its traces");
    if let Feasibility::Possible(Timed { trace, violation, .. }) = &found {
        // The result must replay in the timed world.
        let timed = TraceFile { params, trace: trace.clone(), ..file.clone() };
        let replayed = scenario.replay(&timed).expect("it can be replayed");
        assert_eq!(replayed.violation.as_ref(), Some(violation));
        assert_eq!(file.from, violation.property);
    }
    found
}

fn took(found: &Feasibility) -> Vec<(&str, i64)> {
    let Feasibility::Possible(timed) = found else { panic!("{found}") };
    let waits = timed.took.iter().filter(|(_, ticks)| *ticks > 0);
    waits.map(|(what, ticks)| (what.as_str(), *ticks)).collect()
}

/// A client believes for 3 units that it holds a lease of 6. With a drift of 1, its timer always
/// ends before the lease. With a drift of 2, the server's timer may fire first.
#[test]
fn a_margin_prevents_the_violation_unless_the_drift_exceeds_it() {
    let file = trace_of("lease-lock/unfenced");
    let found = within(&file, &["drift=1", "delay=[0,9]"]);
    let why = [
        "n2's timer Lapse(p0#0) waits at most 4 from step 1 on, to step 11",
        "n0's timer Expire takes at least 5 from step 2 on",
    ];
    assert_eq!(found, Feasibility::Impossible(why.map(str::to_owned).to_vec()));
    let found = within(&file, &["drift=2", "delay=[0,9]"]);
    assert_eq!(took(&found), [("n0's timer Expire", 4)]);
    // With slower messages, there is not enough time left.
    let found = within(&file, &["drift=2", "delay=[1,9]"]);
    let Feasibility::Impossible(why) = found else { panic!("{found}") };
    assert!(why.iter().any(|why| why.contains("takes at least 1 from")), "{why:?}");
}

/// The same with finer ticks.
#[test]
fn times_have_the_requested_scale() {
    let file = trace_of("lease-lock/unfenced");
    let found = within(&file, &["drift=2", "delay=[0,9]", "scale=10"]);
    assert_eq!(took(&found), [("n0's timer Expire", 40)]);
}

/// A grant that arrives after its lease has ended must be slower than the lease, and the client
/// more patient.
#[test]
fn delays_and_timers_can_contradict_each_other() {
    let file = trace_of("lease-lock/phantom");
    let found = within(&file, &["drift=1", "delay=[0,1]"]);
    let Feasibility::Impossible(why) = found else { panic!("{found}") };
    assert!(why.iter().any(|why| why.starts_with("Grant(p0#0, 1) from n0 to n2 waits at most 1")));
    let found = within(&file, &["drift=2", "delay=[0,9]"]);
    assert_eq!(took(&found), [("n0's timer Expire", 4), ("Grant(p0#0, 1) from n0 to n2", 4)]);
}

/// Crashes take no time, so only messages do.
#[test]
fn crashes_need_no_time() {
    let file = trace_of("lease-lock/save-after-send");
    let found = within(&file, &["drift=1", "delay=[0,1]"]);
    assert_eq!(took(&found), []);
    let file = trace_of("lease-lock/forgetful");
    let found = within(&file, &["drift=1", "delay=[1,1]"]);
    assert_eq!(took(&found), [("Ask(p0#0) from n2 to n0", 1), ("Ask(p1#0) from n3 to n0", 1)]);
}

/// The trace of a timed world is tested with other bounds.
#[test]
fn a_timed_trace_can_be_tested_with_other_bounds() {
    let file = trace_of("lease-lock/no-margin");
    let found = within(&file, &["drift=1", "delay=[0,1]"]);
    assert!(!took(&found).is_empty());
    let found = within(&file, &["drift=0", "delay=[1,1]"]);
    assert!(matches!(found, Feasibility::Impossible(_)), "{found}");
    let file = trace_of("lease-lock/believed-drift");
    let found = within(&file, &["drift=1", "delay=[0,1]"]);
    assert!(matches!(found, Feasibility::Impossible(_)), "{found}");
    let file = trace_of("lease-lock/believed-paused");
    // A belief of 3 with a pause of 3 outlives a lease of 6.
    let found = within(&file, &["drift=0", "delay=[0,9]", "pause=3"]);
    assert!(!took(&found).is_empty());
    let found = within(&file, &["drift=0", "delay=[0,9]", "pause=2"]);
    assert!(matches!(found, Feasibility::Impossible(_)), "{found}");
}

/// Node 0 sends three messages at once, and starts a timer of one unit. Is this order of steps
/// possible within these bounds?
fn in_time(steps: &[&str], settings: &[&str]) -> Feasibility {
    let boots = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if toy.me == N0 {
            (1..4).for_each(|msg| ctx.send(N1, msg));
            ctx.arm(1, 1);
        }
    };
    let world = |params: &Params| {
        let scenario = toys(params.clone(), boots, listen);
        scenario.always("some node waits", |it| it.nodes().any(|n| n.log.is_empty())).instance()
    };
    let mut params = quiet(2).partitions(1);
    let loose = world(&params);
    let steps = ["start"].iter().chain(steps).map(|step| (*step).to_owned()).collect::<Vec<_>>();
    let actions = replay(&loose, &steps).expect("it is a trace").actions();
    for setting in ["clocks=perfect", "delay=[0,0]"].iter().chain(settings) {
        params.set(setting).expect("there is such a parameter");
    }
    feasible(&loose, &world(&params).sharing(&loose), &actions)
}

#[test]
fn messages_wait_for_their_turn() {
    let steps = ["n1 gets 1 from n0", "n1 gets 2 from n0", "n1 gets 3 from n0"];
    let steps = [&steps[..], &["n0's timer 1 fires"]].concat();
    assert_eq!(took(&in_time(&steps, &[])), [("n0's timer 1", 1)]);
    let found = in_time(&steps, &["bandwidth=2"]);
    assert_eq!(took(&found), [("3 from n0 to n1", 1), ("n0's timer 1", 1)]);
    let Feasibility::Impossible(why) = in_time(&steps, &["bandwidth=1"]) else { panic!() };
    assert!(why.iter().any(|why| why.contains("from n0 to n1 waits for bandwidth")), "{why:?}");
}

#[test]
fn a_partition_lasts_long_enough() {
    let steps = ["partition: isolate n0", "the partition heals", "n1 gets 1 from n0"];
    let steps = [&steps[..], &["n1 gets 2 from n0", "n1 gets 3 from n0", "n0's timer 1 fires"]];
    let steps = steps.concat();
    assert!(!took(&in_time(&steps, &["shortest_partition=1"])).is_empty());
    let found = in_time(&steps, &["shortest_partition=2"]);
    let Feasibility::Impossible(why) = found else { panic!("{found}") };
    assert!(why.iter().any(|why| why.contains("the partition lasts at least 2")), "{why:?}");
}
