//! The examples of `docs/workflow/trace-viewer.md`.

use seedbed::check::CheckOptions;
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Expect, Node};
use seedbed::trace::TraceFile;
use seedbed::trace::listing::Selection;
use seedbed::{Shown, holds, holds_eq, show};
use serde_json::Value;

const PRIMARY: NodeId = NodeId(0);
const REPLICATES: Marker<NodeId> = Marker::new("replicates");

/// A register whose primary sends each write to one backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Replica {
    version: u32,
    value: u32,
}

impl Protocol for Replica {
    types!(Msg = (u32, u32), Op = u32);

    fn boot(_: &mut Context<Self>) -> Self {
        Replica::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, value) => {
                *self = Replica { version: self.version + 1, value };
                let backup = ctx.choose_from("backup", ctx.others());
                ctx.send(backup, (self.version, value));
                ctx.mark(REPLICATES, backup);
                ctx.arm((), 10);
                ctx.reply(call, ());
            }
            Recv(_, (version, value)) => *self = Replica { version, value },
            Fired(()) | Cancel(_) => {}
        }
    }

    fn node_role(node: NodeId, _: &()) -> Option<&'static str> {
        Some(if node == PRIMARY { "primary" } else { "backup" })
    }

    fn show_msg((version, value): &(u32, u32)) -> Shown {
        show!(Replicate { version, value })
    }

    fn show_timer((): &()) -> Shown {
        show!("replication timeout")
    }

    fn show_op(value: &u32) -> Shown {
        assert_ne!(*value, UNSHOWABLE);
        show!(Write { value })
    }
}

/// The value that `show_op` panics on.
const UNSHOWABLE: u32 = 13;

fn register() -> Scenario<Replica> {
    Scenario::<Replica>::new().clients(1).workload(|_| (PRIMARY, 7))
}

fn with_properties() -> Scenario<Replica> {
    register()
        .each_pair("no backup is ahead", |primary, backup| {
            holds!(
                primary.id != PRIMARY || backup.version <= primary.version,
                "{} has version {}, but the primary has {}",
                backup.id,
                backup.version,
                primary.version
            )
        })
        .in_the_end("replicas agree", |system| {
            let primary = system.state(PRIMARY).map(|primary| primary.value);
            system.nodes().all(|node| holds_eq!(Some(node.value), primary, "{}'s value", node.id))
        })
}

fn counterexample(scenario: &Scenario<Replica>) -> (AnyScenario, TraceFile) {
    let scenario = AnyScenario::from(scenario.clone());
    let report = scenario.check(&scenario.small, CheckOptions::default()).expect("it is checkable");
    let file = report.file().expect("a property is violated");
    (scenario, file)
}

fn listing(scenario: &Scenario<Replica>, selection: &Selection) -> String {
    let (scenario, file) = counterexample(scenario);
    scenario.replay(&file).expect("it replays").listing.text(selection)
}

fn reasons(scenario: &Scenario<Replica>) -> Vec<String> {
    let (scenario, file) = counterexample(scenario);
    scenario.replay(&file).expect("it replays").listing.reasons().to_vec()
}

const STORED: [&str; 3] =
    ["p0#0 calls 7 at n0, choosing 1", "n2 gets (1, 7) from n0", "n0's timer () fires"];
const SHOWN: [&str; 3] = [
    "p0#0 calls Write { value: 7 } at primary, choosing backup = backup 2",
    "backup 2 gets Replicate { version: 1, value: 7 } from primary",
    "primary's replication timeout fires",
];

#[test]
fn the_page_has_the_output_of_a_failing_test() {
    let output = with_properties().check().to_string();
    let page = std::fs::read_to_string(crate::root().join("docs/workflow/trace-viewer.md"));
    let page = page.expect("it can be read");
    let documented = page.split("```text\n").nth(1).and_then(|rest| rest.split("```").next());
    for line in documented.expect("the page has an output").lines() {
        assert!(output.lines().any(|printed| printed == line), "no `{line}` in\n{output}");
    }
}

#[test]
fn a_trace_stores_debug_output_and_a_listing_shows_the_words() {
    let scenario = register().each_node("stays empty", |it| it.id != NodeId(2) || it.value == 0);
    assert_eq!(counterexample(&scenario).1.trace, ["start", STORED[0], STORED[1]]);
    let text = listing(&scenario, &Selection { full: true, ..Selection::default() });
    for wanted in [SHOWN[0], SHOWN[1], "backup 2.value: 0 -> 7"] {
        assert!(text.contains(wanted), "no `{wanted}` in\n{text}");
    }
}

#[test]
fn directed_runs_and_guided_starts_take_both_spellings() {
    let mixed = [SHOWN[0], STORED[1], SHOWN[2]];
    for steps in [STORED, SHOWN, mixed] {
        let run = register().run(steps).expect("every step is enabled");
        assert_eq!(run.system().state(NodeId(2)), Some(&Replica { version: 1, value: 7 }));
        assert_eq!(run.possible(), [""; 0]);
        let (_, file) = counterexample(&with_properties().begins_with(steps));
        assert!(file.trace.iter().any(|step| step == STORED[0]), "{:?}", file.trace);
    }
}

#[test]
fn an_impossible_step_gets_alternatives_in_its_own_spelling() {
    let alternatives = |step| register().run([step]).expect_err("it is not enabled").possible;
    assert_eq!(alternatives(STORED[1])[1], STORED[0]);
    assert_eq!(alternatives(SHOWN[1])[1], SHOWN[0]);
}

#[test]
fn a_text_that_fits_two_steps_is_refused() {
    let alike = register().node_names(["twin 1", "twin", "twin"]).clients(0).crashes(1);
    let refused = alike.run(["twin 1 crashes"]).expect_err("it may be n0 or n1");
    assert_eq!(refused.possible, ["n0 crashes", "n1 crashes", "twin 2 crashes"]);
}

#[test]
fn a_scenario_overrides_the_names_of_the_protocol() {
    let scenario = register().node_names(["starter", "follower"]).crashes(1);
    scenario.run(["starter crashes", "starter restarts"]).expect("both are enabled");
    scenario.run(["follower 2 crashes"]).expect("it is enabled");
}

#[test]
fn a_violation_shows_the_values_of_the_failing_pair_alone() {
    let (scenario, _) = counterexample(&with_properties().crashes(1));
    let only = scenario.with_only_property("no backup is ahead").expect("it has that property");
    let report = only.check(&only.small, CheckOptions::default()).expect("it is checkable");
    let run = only.replay(&report.file().expect("it is violated")).expect("it replays");
    let messages = run.listing.reasons().iter().filter(|line| line.contains("has version"));
    assert_eq!(Vec::from_iter(messages), ["backup 1 has version 1, but the primary has 0"]);
}

#[test]
fn without_a_message_a_violation_shows_the_expression_or_the_states() {
    let is_old = |node: &Node<'_, Replica>| node.id == PRIMARY || node.version == 0;
    let reasons_of = |scenario: Scenario<Replica>| reasons(&scenario).join("\n");
    let plain = reasons_of(register().each_pair("old", move |one, _| is_old(one)));
    assert!(plain.contains("backup 1 is Replica { version: 1, value: 7 }"), "{plain}");
    assert!(plain.contains("primary is Replica { version: 1, value: 7 }"), "{plain}");
    assert!(!plain.contains("backup 2 is"), "{plain}");
    let condition = reasons_of(register().each_node("old", move |node| holds!(is_old(node))));
    assert!(condition.starts_with("`is_old(node)` is false"), "{condition}");
    let equality = reasons_of(register().each_node("zero", |node| holds_eq!(node.value, 0)));
    assert!(equality.starts_with("`node.value == 0` is false\n   left: 7\n  right: 0"));
}

#[test]
fn a_search_evaluates_no_message() {
    let never = || -> u32 { panic!("the message was evaluated") };
    let scenario = register().each_node("true", move |_| holds!(false, "{}", never()) | true);
    scenario.check().assert_holds();
    scenario.simulate(0..3).assert_holds();
}

fn no_message_is_sent(event: &Event<'_, Replica>) -> Result<(), String> {
    if let Event::Sent(from, ..) = event { Err(format!("{from} sends")) } else { Ok(()) }
}

#[test]
fn every_property_that_fails_is_named() {
    let scenario = with_properties()
        .each_node("zero", |node| holds!(node.value == 0, "{} has {}", node.id, node.value))
        .monitor("silent", (), |(), event| no_message_is_sent(event))
        .monitor("quiet", (), |(), event| no_message_is_sent(event))
        .each_node("backups stay empty", |node| node.id == PRIMARY || node.value == 0);
    let output = scenario.check().to_string();
    for wanted in [
        "violates \"silent\"",
        "\n  primary sends\n",
        "also violated: \"zero\": primary has 7\n",
        "also violated: \"quiet\": primary sends\n",
        "also violated: \"replicas agree\": once the run is quiescent, backup 2's value\n",
        "also violated, by another run of 2 steps: \"backups stay empty\"\n",
    ] {
        assert!(output.contains(wanted), "no `{wanted}` in\n{output}");
    }
    assert!(!output.contains("no backup is ahead"), "{output}");
}

#[test]
fn one_property_can_be_checked_even_if_a_variant_has_set_it_aside() {
    let variant = AnyScenario::from(with_properties().violates("replicas agree"));
    let other = variant.with_only_property("no backup is ahead").expect("its protocol has it");
    assert_eq!(other.properties(&other.small), ["no backup is ahead"]);
    assert_eq!(other.expect(&other.small), Expect::Holds);
    let own = variant.with_only_property("replicas agree").expect("it has it");
    assert_eq!(own.expect(&own.small), Expect::Violates("replicas agree"));
    let known = variant.with_only_property("agree").expect_err("there is no such property");
    assert_eq!(known, ["replicas agree", "no backup is ahead", "every call returns"]);
}

#[test]
fn a_show_function_that_panics_leaves_the_stored_text() {
    let scenario = with_properties().workload(|_| (PRIMARY, UNSHOWABLE));
    let text = listing(&scenario, &Selection::default());
    assert!(text.contains("p0#0 calls 13 at primary"), "{text}");
}

/// The data in the page of a trace.
fn data_of(page: &str) -> Value {
    let (_, rest) = page.split_once("id=\"data\">").expect("the page has data");
    serde_json::from_str(rest.split("</script>").next().unwrap_or_default()).expect("it is JSON")
}

#[test]
fn a_failing_test_writes_a_page_with_the_states_of_its_run() {
    let name = "</script><!-- \"n1\"";
    let report = with_properties().named("page").node_names(["primary", name]).check();
    let path = report.file.as_ref().expect("the trace is written").with_extension("html");
    let _ = std::fs::remove_file(&path);
    assert!(report.to_string().contains(&format!("\n  view:    {}", path.display())));
    let data = data_of(&std::fs::read_to_string(&path).expect("the page is written"));
    assert_eq!(data["nodes"][2]["name"], format!("{name} 2"));
    assert_eq!(data["steps"][1]["marks"][0], format!("replicates ({name} 1)"));
    assert_eq!(data["steps"][1]["updates"][0]["timers"][0]["text"], "replication timeout");
    assert_eq!(data["steps"][2]["causes"], serde_json::json!([1]));
    let value = |index: &Value| &data["values"][index.as_u64().expect("an index") as usize];
    let state = value(&data["steps"][2]["updates"][0]["state"]);
    assert_eq!((&state["labels"][1], value(&state["parts"][1])), (&"value".into(), &"7".into()));
    let statuses = |property: usize| data["properties"][property]["statuses"].to_string();
    assert_eq!(statuses(0), r#"[[0,"holds"]]"#);
    assert_eq!(statuses(1), r#"[[0,"pending"],[2,"violated"]]"#);
}
