//! Saved traces of a protocol that has changed since: each command adapts them in the same way.

use std::fmt;

use seedbed::prelude::*;
use seedbed::report::regressions::replay_file;
use seedbed::run::Unsupported;
use seedbed::scenario::AnyScenario;
use seedbed::trace::listing::Selection;
use seedbed::trace::shrink::ShrinkOptions;
use seedbed::trace::{TraceFile, VERSION};
use seedbed::world::Params;
use seedbed::world::verify::Violation;

/// What has changed since the trace was saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Change {
    Nothing,
    RenamedMessage,
    RenamedTimer,
    RenamedCall,
    AnotherField,
    /// Node 1 is asked before it gets a message.
    Handshake,
}

/// A message, a timer or a call, whose words depend on what has changed.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Said(&'static str, Change);

impl fmt::Debug for Said {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match (self.0, self.1) {
            ("Write", Change::RenamedMessage) => "Store(1)",
            ("Write", Change::AnotherField) => "Write { value: 1, at: 3 }",
            ("Write", _) => "Write(1)",
            ("Retry", Change::RenamedTimer) => "Again",
            ("Put", Change::RenamedCall) => "Set",
            (name, _) => name,
        })
    }
}

/// Node 0 sends each call to node 1, and once more after a while. Node 1 counts.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Courier(u8);

impl Protocol for Courier {
    types!(Config = Change, Msg = Said, Timer = Said, Op = Said);

    fn boot(_: &mut Context<Self>) -> Self {
        Courier(0)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let change = *ctx.config;
        let first = if change == Change::Handshake { "Ask" } else { "Write" };
        match input {
            Call(call, _) => {
                ctx.send(NodeId(1), Said(first, change));
                ctx.arm(Said("Retry", change), 1);
                ctx.reply(call, ());
            }
            Fired(_) => ctx.send(NodeId(1), Said(first, change)),
            Recv(from, Said("Ask", _)) => ctx.send(from, Said("Ready", change)),
            Recv(from, Said("Ready", _)) => ctx.send(from, Said("Write", change)),
            Recv(..) => self.0 += 1,
            Cancel(_) => {}
        }
    }
}

fn courier(change: Change) -> AnyScenario {
    let scenario = Scenario::<Courier>::with_config(change).named("courier/hasty").params(params());
    let scenario = scenario.workload(move |_| (NodeId(0), Said("Put", change)));
    scenario.each_node("one copy", |courier| courier.0 < 2).violates("one copy").into()
}

fn params() -> Params {
    Params { nodes: 2, clients: 1, calls: 1, ..Params::default() }
}

/// The trace, as it was saved before the change.
fn saved(steps: &[&str]) -> TraceFile {
    TraceFile {
        version: VERSION,
        scenario: "courier/hasty".to_owned(),
        from: "a person".to_owned(),
        violation: Some(Violation::new("one copy", "n1 violates it")),
        kept_by: None,
        params: params(),
        hosted: None,
        trace: steps.iter().map(|step| (*step).to_owned()).collect(),
        cycle: None,
    }
}

const STEPS: [&str; 5] = [
    "start",
    "p0#0 calls Put at n0",
    "n0's timer Retry fires",
    "n1 gets Write(1) from n0",
    "n1 gets Write(1) from n0",
];

/// After each change, the trace still leads to the same mistake, and the list says from where on it
/// was adapted.
#[test]
fn a_saved_trace_survives_a_change() {
    let changes = [
        (Change::Nothing, None),
        (Change::RenamedCall, Some(1)),
        (Change::RenamedTimer, Some(2)),
        (Change::RenamedMessage, Some(3)),
        (Change::AnotherField, Some(3)),
        (Change::Handshake, Some(3)),
    ];
    for (change, from) in changes {
        let (scenario, file) = (courier(change), saved(&STEPS));
        let replayed = scenario.replay(&file).expect("it is adapted");
        let violated = replayed.violation.map(|violation| violation.property);
        assert_eq!(violated.as_deref(), Some("one copy"), "{change:?}: {:?}", replayed.trace);
        assert_eq!(replayed.listing.change().map(|it| it.step), from, "{change:?}");
        let told = replayed.listing.text(&Selection::default());
        assert_eq!(told.contains("adapted to this scenario"), from.is_some(), "{told}");
        assert!(scenario.violated_again(&file).expect("it is adapted").is_some(), "{change:?}");
        assert!(!scenario.locate(&file).expect("it is adapted").is_empty(), "{change:?}");
        // `shrink` writes it anew.
        let shrunk = scenario.shrink(&file, ShrinkOptions::default()).expect("it is adapted");
        let again = scenario.replay(shrunk.best()).expect("it was written anew");
        assert_eq!((again.listing.change(), again.violation.is_some()), (None, true), "{change:?}");
    }
}

/// A message that is not sent any more is left out, and that is said.
#[test]
fn steps_that_no_longer_happen_are_left_out() {
    let mut steps = STEPS.to_vec();
    steps.insert(2, "n1 gets Log(1) from n0");
    steps.insert(3, "n1's timer Flush fires");
    let replayed = courier(Change::Nothing).replay(&saved(&steps)).expect("it is adapted");
    assert!(replayed.violation.is_some(), "{:?}", replayed.trace);
    let change = replayed.listing.change().expect("steps are left out").clone();
    assert_eq!((change.step, change.is.as_deref(), change.left_out), (2, None, 2));
    let told = "adapted to this scenario from step 2 on: `n1 gets Log(1) from n0` does not happen \
        here, and 1 more step is left out";
    assert_eq!(change.to_string(), told);
    let none = ["start", "p0#0 asks n0", "n1 hears 7"];
    let refused = courier(Change::Nothing).replay(&saved(&none));
    assert!(matches!(refused, Err(Unsupported::Outdated)), "{refused:?}");
}

/// A scenario that was renamed can't be found, and the message lists similar names.
#[test]
fn a_renamed_scenario_is_named() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("kept.json");
    let file = TraceFile { scenario: "courier/hurried".to_owned(), ..saved(&STEPS) };
    file.write(&path).expect("it can be written");
    let refused = replay_file(&[courier(Change::Nothing)], &path).expect_err("it has another name");
    let told = "there is no scenario `courier/hurried`; if it was renamed, write its new name into \
        the file; similar names are `courier/hasty`";
    assert_eq!(refused.reason, told);
}

/// The name of the protocol has changed, too. Then the trace must still resemble the protocol.
#[test]
fn a_trace_with_the_name_of_another_protocol_must_resemble_this_one() {
    let renamed = |steps| TraceFile { scenario: "messenger/hasty".to_owned(), ..saved(steps) };
    for change in [Change::Nothing, Change::RenamedTimer, Change::AnotherField, Change::Handshake] {
        let replayed = courier(change).replay(&renamed(&STEPS)).expect("it is adapted");
        assert!(replayed.violation.is_some(), "{change:?}");
    }
    let other_calls = ["start", "p0#0 calls Lock at n0", "n1 gets Write(1) from n0"];
    let other_messages = ["start", "p0#0 calls Put at n0", "n1 gets Vote(1) from n0"];
    let violation = Some(Violation::new("one leader", "n1 violates it"));
    let other_property = TraceFile { violation, ..renamed(&STEPS[..4]) };
    let scenario = courier(Change::Nothing);
    for file in [renamed(&other_calls), renamed(&other_messages), other_property] {
        let refusals = [
            scenario.replay(&file).err(),
            scenario.adapted(&file).err(),
            scenario.violated_again(&file).err(),
            scenario.locate(&file).err(),
            scenario.itf(&file).err(),
            scenario.shrink(&file, ShrinkOptions::default()).err(),
        ];
        for refusal in refusals {
            assert!(matches!(refusal, Some(Unsupported::OtherProtocol(..))), "{refusal:?}");
        }
    }
}

/// Without a violation, the little that is left of a trace would look like a pass.
#[test]
fn a_trace_of_which_little_is_left_tests_nothing() {
    let scenario = courier(Change::Nothing);
    let gone = ["n1's timer Flush fires"; 9];
    let file = saved(&[&STEPS[..2], &gone].concat());
    assert!(matches!(scenario.replay(&file), Err(Unsupported::Outdated)));
    assert!(matches!(scenario.violated_again(&file), Err(Unsupported::Outdated)));
    let still_violating = saved(&[&STEPS[..2], &gone, &STEPS[2..]].concat());
    assert!(scenario.replay(&still_violating).expect("it is adapted").violation.is_some());
}
