//! Each way to skip a property is counted, and none is a silent pass, in any engine.

use std::collections::BTreeSet;

use seedbed::check::{CheckOptions, Search};
use seedbed::judge::object::register::{Op, Ret};
use seedbed::judge::object::{Counter, Register, counter};
use seedbed::prelude::*;
use seedbed::protocol::ProcessId;
use seedbed::run::{Agreement, Report, Runner, SimulationReport};
use seedbed::scenario::{AnyScenario, MicroOp, Property};
use seedbed::simulate::SimulateOptions;
use seedbed::world::{FINAL_CALLS, Skip};

use super::checked;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Service {
    Answers,
    Fails,
    FailsByChance,
    Blocks,
    /// The first write returns only after a read.
    WritesSlowly,
    /// A read may block.
    BlocksByChance,
    /// Nodes from this one on exit in their boot.
    ExitsFrom(u8),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Store;

impl Protocol for Store {
    types!(Config = Service, Op = Op<u8>, Ret = Ret<u8>);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if matches!(*ctx.config, Service::ExitsFrom(first) if ctx.me.0 >= first) {
            ctx.exit();
        }
        Store
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(call, op) = input else { return };
        let service = *ctx.config;
        match service {
            Service::Blocks => {}
            Service::WritesSlowly if op != Op::Read => {}
            Service::WritesSlowly => {
                ctx.reply(call, Ret::Value(0));
                ctx.reply(CallId { process: ProcessId(0), number: 0 }, Ret::Done);
            }
            Service::BlocksByChance if op == Op::Read && ctx.choose(2) == 0 => {}
            Service::Fails => ctx.fail(call),
            Service::FailsByChance if ctx.choose(2) == 0 => ctx.fail(call),
            _ if op == Op::Read => ctx.reply(call, Ret::Value(0)),
            _ => ctx.reply(call, Ret::Done),
        }
    }
}

fn store(service: Service) -> Scenario<Store> {
    let scenario = Scenario::<Store>::with_config(service).nodes(2).clients(1).may_block();
    scenario.workload(|_| (NodeId(0), Op::Read))
}

fn register(service: Service) -> Scenario<Store> {
    store(service).linearizable(Register::<u8>::default())
}

fn seeds(scenario: &AnyScenario) -> SimulationReport {
    let options = SimulateOptions::of(0..20);
    scenario.run_seeds(&scenario.small_settings(), Runner::Fast, &options).expect("it fits")
}

fn searched(scenario: &AnyScenario, search: Search) -> Report {
    let options = CheckOptions { search, ..CheckOptions::full() };
    scenario.model_check(&scenario.small_settings(), options).expect("it fits")
}

/// Asserts that the seeds and both model checkers give `reason` for a vacuous pass.
#[track_caller]
fn assert_vacuous_everywhere(scenario: Scenario<Store>, reason: &str) {
    let scenario = scenario.into();
    assert_vacuous(&scenario, reason);
    let report = seeds(&scenario);
    assert_eq!((report.vacuous.as_deref(), report.agreement), (Some(reason), Agreement::Undecided));
}

/// Asserts that both model checkers give `reason` for a vacuous pass.
#[track_caller]
fn assert_vacuous(scenario: &AnyScenario, reason: &str) {
    for search in [Search::Compact, Search::StaterightBfs] {
        let options = CheckOptions { search, ..CheckOptions::default() };
        let report = scenario.model_check(&scenario.small_settings(), options).expect("it fits");
        assert_eq!(report.verdict.word(), "vacuous", "{report}");
        assert_eq!(report.verdict.reason().as_deref(), Some(reason));
    }
}

#[test]
fn a_history_without_a_result_is_no_pass() {
    let reason = "\"linearizable\" is never evaluated, because no call returns a result";
    for service in [Service::Fails, Service::Blocks] {
        assert_vacuous_everywhere(register(service), reason);
    }
    let scenario = register(Service::Answers).into();
    assert_eq!(checked(&scenario).verdict.word(), "holds");
    assert_eq!(seeds(&scenario).skipped, []);
}

#[test]
fn the_first_line_counts_the_seeds_that_skip_a_property() {
    let scenario = register(Service::FailsByChance).into();
    assert_eq!(checked(&scenario).verdict.word(), "holds");
    let report = seeds(&scenario);
    let [skipped] = &report.skipped[..] else { panic!("{report}") };
    assert!(skipped.reason == Skip::NoResult && (1..20).contains(&skipped.runs), "{report}");
    let text = report.to_string();
    let counted = format!("{} skipped \"linearizable\", as expected", skipped.runs);
    assert!(text.lines().next().unwrap().contains(&counted), "{text}");
    assert!(text.contains(&format!("first in seed {}", skipped.first_seed)), "{text}");
}

#[test]
fn an_invariant_of_nodes_that_never_run_is_no_pass() {
    // The exit stands for a crash, after which these nodes never restart.
    let stopping = |first| {
        let scenario = store(Service::ExitsFrom(first)).crashes(1);
        scenario.schedule(|it| it.crash_stop([NodeId(0), NodeId(1)]))
    };
    let reason = "\"agree\" is never evaluated, because no two nodes are running";
    assert_vacuous_everywhere(stopping(1).each_pair("agree", |_, _| false), reason);
    let reason = "\"sane\" is never evaluated, because no node is running";
    assert_vacuous_everywhere(stopping(0).each_node("sane", |_| false), reason);
}

#[test]
fn a_property_that_the_settings_disable_is_named() {
    let note = "\"agree\" is not evaluated with nodes=1";
    let alone = store(Service::Answers).nodes(1).each_pair("agree", |_, _| false);
    assert_vacuous(&alone.clone().into(), note);
    assert_eq!(seeds(&alone.clone().into()).vacuous.as_deref(), Some(note));
    let with_another = alone.each_node("sane", |_| true).into();
    let report = checked(&with_another);
    assert!(report.verdict.word() == "holds" && report.notes[0] == note, "{report}");
    assert!(seeds(&with_another).notes.iter().any(|it| it == note));
}

#[test]
fn a_history_without_a_read_is_no_pass() {
    let reason = |name: &str| {
        format!(
            "\"{name}\" is never evaluated, because no call returns a result that could be wrong"
        )
    };
    let (object, reads) = (Register::<u8>::default(), store(Service::Answers));
    let writes = reads.clone().workload(|_| (NodeId(0), Op::Write(1)));
    assert_vacuous_everywhere(writes.clone().linearizable(object), &reason("linearizable"));
    assert_vacuous_everywhere(writes.consistent("pram", object), &reason("pram"));
    let left_out = reads.clone().linearizable_as(object, |_, _| None);
    assert_vacuous_everywhere(left_out, &reason("linearizable"));
    let transactions = |micro_op: MicroOp| {
        reads.clone().calls(1).isolation("serializable", move |_, _| vec![micro_op.clone()])
    };
    let write = MicroOp::Write { key: 0, value: 1 };
    assert_vacuous_everywhere(transactions(write), &reason("serializable"));
    let read = transactions(MicroOp::Read { key: 0, value: None });
    assert_eq!(checked(&read.into()).verdict.word(), "holds");
}

#[test]
fn a_counter_that_nobody_reads_is_no_pass() {
    let add = |_: &Op<u8>, ret: Option<&Ret<u8>>| Some((counter::Op::Add(1), ret.map(|_| None)));
    let reason =
        "\"linearizable\" is never evaluated, because no call returns a result that could be wrong";
    assert_vacuous_everywhere(store(Service::Answers).linearizable_as(Counter, add), reason);
}

#[test]
fn a_model_that_constrains_none_of_the_reads_is_no_pass() {
    let same = |op: &Op<u8>, ret: Option<&Ret<u8>>| Some((*op, ret.copied()));
    let unlabelled = Property::labelled("release-sc", Register::<u8>::default(), same, |_| None);
    let reason = "\"release-sc\" is never evaluated, because no synchronisation returns";
    assert_vacuous_everywhere(store(Service::Answers).property(unlabelled), reason);

    // Both calls are made at the start. The crash gives the search a step.
    let overlapping = store(Service::WritesSlowly)
        .clients(2)
        .calls(1)
        .eager()
        .crashes(1)
        .workload(|client| (NodeId(0), if client.id == 0 { Op::Write(1) } else { Op::Read }))
        .consistent_as("safe", Register::<u8>::default(), same);
    let reason =
        "\"safe\" is never evaluated, because every read is concurrent with a write to its key";
    assert_vacuous(&overlapping.into(), reason);
}

#[test]
fn both_model_checkers_count_the_same_evaluations() {
    let has_called = |system: &System<'_, Store>| system.clients[0].made > 0;
    let scenario = register(Service::FailsByChance)
        .calls(1)
        .crashes(1)
        .each_node("sane", |_| true)
        .each_pair("agree", |_, _| true)
        .always("true", |_| true)
        .in_the_end("ends", |_| true);
    let counts = |report: &Report| {
        let all = report.evidence.iter().map(|it| &it.counts);
        Vec::from_iter(all.map(|it| (it.evaluated, Vec::from_iter(it.skipped.clone()))))
    };
    let ours = searched(&scenario.clone().into(), Search::Compact);
    assert_eq!(ours.evidence, searched(&scenario.clone().into(), Search::StaterightBfs).evidence);
    // The call is not made, has failed or has returned; and no node has crashed, either node is
    // down, or one has restarted.
    let expected = [
        (1, vec![(Skip::NoResult, 1)]),
        (12, vec![]),
        (6, vec![(Skip::NoTwoNodesRun, 6)]),
        (12, vec![]),
        (8, vec![(Skip::ClientsGoOn, 4)]),
    ];
    assert_eq!(counts(&ours), expected, "{ours}");
    assert!(ours.to_string().contains("evaluated: \"agree\" in 6 of 12 states\n"), "{ours}");
    let triggered =
        searched(&scenario.leads_to("so", has_called, |_| true).into(), Search::Compact);
    assert_eq!(counts(&triggered)[5], (8, vec![(Skip::NotTriggered, 4)]), "{triggered}");
}

fn with_final_reads(service: Service) -> Scenario<Store> {
    store(service).calls(1).workload(|_| (NodeId(0), Op::Write(1))).final_calls(|_| [Op::Read])
}

#[test]
fn a_final_phase_without_a_result_is_no_pass() {
    for service in [Service::Fails, Service::Blocks] {
        let scenario = with_final_reads(service).final_calls_may_fail();
        assert_vacuous_everywhere(scenario, "no final call returns a result");
    }
    let answered = with_final_reads(Service::Answers).into();
    assert_eq!(searched(&answered, Search::Compact).skipping_run, None);
    assert_eq!(seeds(&answered).skipped, []);
}

#[test]
fn a_final_call_without_a_result_is_in_the_first_line_and_has_a_trace() {
    for service in [Service::FailsByChance, Service::BlocksByChance] {
        let scenario = with_final_reads(service).final_calls_may_fail().into();
        for search in [Search::Compact, Search::StaterightBfs] {
            let report = searched(&scenario, search);
            let text = report.to_string();
            let livelocks =
                if search == Search::Compact { "" } else { "; not checked for livelocks" };
            let verdict =
                format!(": holds, some runs skip \"final calls\", as expected{livelocks}");
            assert!(text.contains(&verdict), "{text}");
            let trace = report.skipping_trace().expect("it has a run");
            assert!(trace.trace.last().unwrap().contains("calls Read"), "{text}");
            assert_eq!(scenario.replay(&trace.into()).unwrap().violation, None);
        }
        let report = seeds(&scenario);
        assert_eq!(report.agreement, Agreement::AsExpected, "{report}");
        assert!(report.skipped.iter().all(|it| it.property == FINAL_CALLS), "{report}");
        let reasons = BTreeSet::from_iter(report.skipped.iter().map(|it| it.reason));
        assert_eq!(reasons, [Skip::NoFinalResult, Skip::MissingFinalResult].into(), "{report}");
    }
}

#[test]
fn seeds_say_that_they_seek_quiescence_on_one_schedule() {
    let says_so = |scenario: Scenario<Store>| {
        seeds(&scenario.into()).notes.iter().any(|note| note.contains("on one schedule"))
    };
    assert!(says_so(register(Service::Answers).in_the_end("ends", |_| true)));
    assert!(!says_so(register(Service::Answers)));
}
