//! A report and a trace carry all that a replay needs in fields, and nothing in their prose.

use seedbed::check::CheckOptions;
use seedbed::prelude::*;
use seedbed::run::Report;
use seedbed::scenario::{AnyScenario, Settings};
use seedbed::trace::{BadTrace, Trace, TraceFile};
use serde_json::{Value, json};

use crate::toys::{N1, Toy, idle, toys};

const BREAK: &str = "connection n0->n1#0 breaks at n0";

/// Node 0 tells node 1 once.
fn tell(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    toy.log = vec![1];
    if let Call(call, _) = input {
        ctx.send(N1, 1);
        ctx.reply(call, 0);
    }
}

fn told() -> AnyScenario {
    let told = toys(Params::default().nodes(2).clients(1), idle, tell).named("tell/once");
    told.in_the_end("both know or neither", |system| {
        system.nodes().filter(|node| node.log.is_empty()).count() != 1
    })
    .into()
}

fn with_a_break() -> Report {
    let assignments = ["connections=true", "breaks=1"].map(str::to_owned);
    let settings = told().settings_with(&told().small_settings(), &assignments).unwrap();
    told().model_check(&settings, CheckOptions::default()).unwrap()
}

fn saved() -> Value {
    json!(with_a_break().counterexample().expect("a break loses the message"))
}

fn read(text: &str) -> Result<Trace, BadTrace> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    Trace::read(file.path())
}

fn violates(trace: &Trace) -> bool {
    told().reproduce(trace).is_ok_and(|again| again.is_some())
}

#[test]
fn a_counterexample_replays_without_its_notes() {
    let mut report = with_a_break();
    report.notes.clear();
    let mut trace = report.counterexample().expect("a break loses the message");
    assert!(violates(&trace));
    (trace.settings, trace.from) =
        (told().small_settings(), "check --set connections=true --set breaks=1".to_owned());
    assert!(!violates(&trace), "the bug needs the settings, and `from` must not supply them");
}

#[test]
fn a_report_names_its_settings_in_its_first_line_and_in_json() {
    let report = with_a_break();
    let first_line = report.to_string().lines().next().unwrap().to_owned();
    assert!(first_line.ends_with("calls=1 links=fifo connections=true breaks=1)"), "{first_line}");
    let expected = json!({
        "nodes": 2, "clients": 1, "calls": 1, "links": "fifo", "connections": true, "breaks": 1
    });
    assert_eq!([&json!(report)["settings"], &saved()["settings"]], [&expected; 2]);
    assert_eq!(json!(report)["params"]["crashes"], 0);
}

#[test]
fn the_text_of_from_decides_nothing() {
    let mut file = saved();
    assert_eq!((&file["version"], &file["trace"][2]), (&json!(2), &json!(BREAK)));
    file["from"] = json!("simulate, seed 1 ----set x --set breaks=0 --property \"none\"");
    let trace = read(&format!("\u{feff}{file}\r\n")).unwrap();
    assert!(violates(&trace) && !trace.is_long() && trace.property.is_none());
    let released: TraceFile = serde_json::from_value(file).unwrap();
    assert!(told().violated_again(&released).unwrap().is_some());
}

#[test]
fn version_1_is_read_through_its_sentence() {
    let current = with_a_break().counterexample().unwrap();
    let mut old = TraceFile::from(current.clone());
    assert_eq!((old.version, &*old.from), (1, "check --set connections=true --set breaks=1"));
    assert_eq!(Trace::try_from(&old).unwrap(), current);
    old.trace[2] = "n0's timer Break(n0->n1#0) fires".to_owned();
    old.from = "simulate, seed 7 --set connections=true --set breaks=1 \
                --property \"a; --set b\"; shrunk from 9 steps"
        .to_owned();
    let trace = read(&json!(old).to_string()).unwrap();
    assert_eq!(
        (trace.seed, trace.shrunk, trace.property.as_deref()),
        (Some(7), true, Some("a; --set b"))
    );
    assert_eq!(TraceFile::from(trace.clone()), old);
    assert_eq!(told().reproduce(&trace).unwrap().unwrap().trace, current.trace);
    assert!(told().adapted(&old).unwrap().1.is_none(), "the old text is the same step");
}

#[test]
fn a_wrong_setting_in_a_file_is_named() {
    for (name, value, message) in [
        ("breaks", json!(-1), "`breaks`: expected a non-negative integer"),
        ("nodes", json!(65), "nodes must be at most 64"),
        ("conections", json!(true), "`connections`"),
        ("braeks", json!(1), "the scenario has no fault `braeks`"),
    ] {
        let mut file = saved();
        file["settings"][name] = value;
        let error = match read(&file.to_string()) {
            Ok(trace) => told().settings_with(&trace.settings, &[]).unwrap_err().to_string(),
            Err(error) => error.to_string(),
        };
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn every_kind_of_setting_survives_json() {
    let assignments = "clocks=bounded delay=[1,3] partition_kinds=[one-way,ring] topology=grid \
        call_interval=[2,5] faulty_nodes=[] spared_links=[n0-n1,n1->*] final_phase=false \
        write_order=prefix breaks=0 identity=refined-view";
    let mut settings = Settings::default();
    assignments.split(' ').for_each(|assignment| settings.set(assignment).unwrap());
    assert_eq!(settings.to_string(), format!("nodes=3 clients=2 calls=1 {assignments}"));
    assert_eq!(serde_json::from_value::<Settings>(json!(settings)).unwrap(), settings);
}

/// A file leaves out what has its default, so another default would change what old files mean.
#[test]
fn the_defaults_are_part_of_the_format() {
    let Value::Object(mut defaults) = json!(Params::default()) else { unreachable!() };
    defaults.retain(|_, value| ![json!(0), json!(false), Value::Null].contains(value));
    let expected = json!({
        "nodes": 3, "clients": 2, "calls": 1, "scale": 1, "resends": 1, "clocks": "asynchronous",
        "links": "unordered", "in_flight": "held", "ignored": "used-up",
        "partition_kinds": ["isolate"]
    });
    assert_eq!(Value::Object(defaults), expected);
}
