//! When the search for the bug of a regression trace counts as exhaustive.

use seedbed::prelude::*;
use seedbed::report::regressions::TestEffect;
use seedbed::scenario::Clocks;
use seedbed::trace::Trace;

const QUIET: &str = "no bell rings";
const STOPS: &str = "each bell stops";

#[derive(Clone, Copy, Debug)]
struct Config {
    has_bug: bool,
    reads_clock: bool,
    /// The number of values of a choice that a call makes.
    values: u32,
}

const BROKEN: Config = Config { has_bug: true, reads_clock: false, values: 1 };
const FIXED: Config = Config { has_bug: false, ..BROKEN };

/// Whether the bell rings. A call at node 0 rings that of node 1, or else sends it another message.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Bell(bool);

impl Protocol for Bell {
    types!(Config = Config, Msg = bool, Op = u32);

    fn boot(_: &mut Context<Self>) -> Self {
        Bell(false)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, _) => {
                if ctx.config.reads_clock {
                    let _ = ctx.now();
                }
                if ctx.config.values > 1 {
                    ctx.choose(ctx.config.values);
                }
                ctx.send(NodeId(1), ctx.config.has_bug);
                ctx.reply(call, ());
            }
            Recv(_, rings) => self.0 = rings,
            _ => {}
        }
    }
}

fn bells(config: Config) -> Scenario<Bell> {
    Scenario::<Bell>::with_config(config).named("bell").clients(1).workload(|_| (NodeId(0), 7))
}

fn quiet(config: Config) -> Scenario<Bell> {
    bells(config).each_node(QUIET, |bell| !bell.0)
}

fn kept(broken: &Scenario<Bell>) -> Trace {
    Trace::read(&broken.check().file.expect("it has failed")).expect("it is a trace")
}

fn effect(scenario: Scenario<Bell>, trace: &Trace) -> TestEffect {
    TestEffect::of(&scenario.into(), trace)
}

#[test]
fn a_call_or_a_fault_must_still_happen_but_no_timer() {
    for (step, expected) in [
        ("n1's timer Renew fires", TestEffect::Passes),
        ("n1 crashes", TestEffect::Warns),
        ("lost: true from n0 to n1", TestEffect::Warns),
        ("n1 gets true from n0, injecting fsync_failures#0", TestEffect::Warns),
        ("connection 1 breaks at n1", TestEffect::Warns),
        ("p0#1 calls 7 at n0", TestEffect::Warns),
    ] {
        let mut trace = kept(&quiet(BROKEN));
        trace.trace.push(step.to_owned());
        assert_eq!(effect(quiet(FIXED), &trace), expected, "{step}");
    }
}

#[test]
fn a_call_must_keep_its_node_and_its_arguments() {
    let trace = kept(&quiet(BROKEN));
    for call in [(NodeId(2), 7), (NodeId(0), 8)] {
        assert_eq!(effect(quiet(FIXED).workload(move |_| call), &trace), TestEffect::Warns);
    }
    let choosing = |config| quiet(config).workload(|client| (NodeId(0), client.choose(9)));
    assert_eq!(effect(choosing(FIXED), &trace), TestEffect::Passes);
    assert_eq!(effect(choosing(BROKEN), &trace), TestEffect::Fails(QUIET.to_owned()));
}

#[test]
fn a_trace_gets_the_nodes_that_its_protocol_now_needs() {
    let trace = kept(&quiet(BROKEN).nodes(2));
    let moved = |config| quiet(config).nodes(4).workload(|_| (NodeId(3), 7));
    assert_eq!(effect(moved(BROKEN), &trace), TestEffect::Fails(QUIET.to_owned()));
    assert_eq!(effect(moved(FIXED), &trace), TestEffect::Warns);
}

#[test]
fn the_horizon_is_a_bound_if_a_clock_is_read() {
    let timed = |config| quiet(config).clocks(Clocks::Perfect).delay(0..=1).horizon(2);
    let trace = kept(&timed(BROKEN));
    assert_eq!(effect(timed(FIXED), &trace), TestEffect::Passes);
    assert_eq!(effect(timed(Config { reads_clock: true, ..FIXED }), &trace), TestEffect::Warns);
    let judged_by_time = timed(FIXED).always("early", |system| system.clock(NodeId(0)) < 100);
    assert_eq!(effect(judged_by_time, &trace), TestEffect::Warns);
}

/// Such a scenario can only be simulated, and no search may list its choices.
#[test]
fn a_choice_among_very_many_values_is_a_bound() {
    let mut trace = kept(&quiet(BROKEN));
    assert_eq!(effect(quiet(Config { values: 9, ..FIXED }), &trace), TestEffect::Passes);
    assert_eq!(effect(quiet(Config { values: 1 << 30, ..FIXED }), &trace), TestEffect::Warns);
    let broken = quiet(Config { values: 1 << 30, ..BROKEN });
    assert_eq!(effect(broken, &trace), TestEffect::Fails(QUIET.to_owned()));
    trace.settings.calls = 2;
    let choosing = |values| quiet(FIXED).workload(move |it| (NodeId(0), it.choose(values)));
    assert_eq!(effect(choosing(9), &trace), TestEffect::Passes);
    assert_eq!(effect(choosing(1 << 30), &trace), TestEffect::Warns);
    let in_a_branch = quiet(FIXED)
        .workload(|it| (NodeId(0), if it.choose(2) == 0 { 7 } else { it.choose(1 << 30) }));
    assert_eq!(effect(in_a_branch, &trace), TestEffect::Warns);
}

#[test]
fn a_declared_bound_that_cuts_off_a_state_is_reached() {
    let mut trace = kept(&quiet(BROKEN).crashes(1));
    trace.trace.push("n2 crashes".to_owned());
    assert_eq!(effect(quiet(FIXED).bound("none", |_| true), &trace), TestEffect::Passes);
    let bounded = quiet(FIXED).bound("n2 runs", |system| system.state(NodeId(2)).is_some());
    assert_eq!(effect(bounded, &trace), TestEffect::Warns);
}

/// The world of a shrunk trace may have too few calls for the progress of a correct protocol.
#[test]
fn a_lack_of_progress_counts_only_for_the_property_of_the_trace() {
    let rings = |system: &seedbed::scenario::System<'_, Bell>| system.nodes().any(|bell| bell.0);
    let mut trace = kept(&quiet(BROKEN));
    assert_eq!(effect(quiet(FIXED).eventually(STOPS, rings), &trace), TestEffect::Warns);
    trace.violation.as_mut().expect("it is a counterexample").property = STOPS.to_owned();
    let own = effect(quiet(FIXED).eventually(STOPS, rings), &trace);
    assert_eq!(own, TestEffect::Fails(STOPS.to_owned()));
}

#[test]
fn a_search_that_never_tests_the_property_is_no_evidence() {
    let rings = |system: &seedbed::scenario::System<'_, Bell>| system.nodes().any(|bell| bell.0);
    let stopping = |config| bells(config).leads_to(STOPS, rings, move |system| !rings(system));
    assert_eq!(effect(stopping(FIXED), &kept(&stopping(BROKEN))), TestEffect::Warns);
}
