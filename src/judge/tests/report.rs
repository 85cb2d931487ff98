//! Profiles, drawings and pages.

use std::path::Path;

use seedbed_judge::history::export::to_jepsen_edn;
use seedbed_judge::history::import::{Format, read};
use seedbed_judge::history::{Call, History, Mark, SystemEvent, Value};
use seedbed_judge::object::{Register, register};
use seedbed_judge::reason::Edge;
use seedbed_judge::report::outputs::{OutputError, Outputs};
use seedbed_judge::report::profile::Profile;
use seedbed_judge::report::{drawing, page};
use seedbed_judge::{Assumptions, Calls, Core, Verdict, model_named};

#[test]
fn a_profile_names_the_strongest_models_and_the_first_violated_ones() {
    let fails = |why: &str| {
        Verdict::Violated(Core { explanation: vec![why.to_owned()], ..Core::default() })
    };
    let found = [
        ("sequential", fails("a cycle")),
        ("causal", fails("another cycle")),
        ("pram", Verdict::holds("", "")),
        ("slow", Verdict::holds("", "")),
        ("cache", Verdict::holds("", "")),
        ("regular", Verdict::NotApplicable("times".to_owned())),
    ];
    let found = found.each_ref().map(|(model, verdict)| (*model, verdict));
    let profile = Profile::of(&found, vec!["k-atomicity: 2".to_owned()]);
    assert_eq!(profile.strongest, ["pram", "cache"]);
    let beyond: Vec<_> = profile.beyond.iter().map(|b| (&*b.model, &*b.why)).collect();
    assert_eq!(beyond, [("causal", "another cycle"), ("sequential", "it implies causal")]);
    let text = profile.to_string();
    assert!(text.starts_with("The strongest models that hold: pram, cache.\n"), "{text}");
    assert!(text.contains("Staleness: k-atomicity: 2.\n"), "{text}");
}

type Long = History<register::Op<Value>, register::Ret<Value>>;

fn write(outputs: &Outputs, from: &str, history: &Long) -> Result<(), OutputError> {
    let object = Register::<Value>::default();
    let calls = Calls::new(&object, history, Assumptions::default());
    let core = match model_named("linearizable").unwrap().judge(&calls, 1_000_000) {
        Verdict::Violated(core) => core,
        _ => Core::default(),
    };
    assert!(core.calls.is_empty() == core.cycle.is_empty(), "{core:?}");
    outputs.write(Path::new(from), &calls, "nothing", &core, &|mut out| {
        to_jepsen_edn::<Register<Value>>(history, &mut out)
    })
}

fn long(calls: u64) -> Long {
    use register::{Op, Ret};
    let calls = (0..calls).map(|n| {
        let value = Value::Number(n as i64 * 7_777_777);
        // Three clients overlap. One read near the end is stale.
        let (op, ret) = match n {
            n if n == calls - 9 => (Op::Read, Ret::Value(Value::Number(0))),
            _ => (Op::Write(value), Ret::Done),
        };
        Call::done((n % 3) as u32, op, Some(ret), 1_000_000 * n, 1_000_000 * n + 2_500_000)
    });
    History::new(calls.collect()).unwrap()
}

#[test]
fn drawings_and_pages_are_small() {
    let folder = tempfile::tempdir().unwrap();
    let (svg, html) = (folder.path().join("a.svg"), folder.path().join("a.html"));
    let outputs = Outputs { svg: Some(svg.clone()), html: Some(html.clone()), edn: None };
    for size in [20, 100_000, 130_000] {
        let history = long(size);
        write(&outputs, "a <b>", &history).unwrap();
        let text = std::fs::read_to_string(&svg).unwrap();
        assert!(text.len() < 20_000 && text.contains("marker-end") && text.ends_with("</svg>\n"));
        let text = std::fs::read_to_string(&html).unwrap();
        println!("{size} calls: a page of {} bytes", text.len());
        assert!(text.len() < 2_000_000 && text.contains("a &lt;b&gt;"), "{}", text.len());
        assert_eq!(text.contains("30000 more calls"), size == 130_000);
    }
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 2);
}

/// Long texts full of characters to be escaped, one process per call, a fault with a long name at
/// every time, and a core of all calls: the outputs stay small.
#[test]
#[ignore = "slow"]
fn the_worst_drawings_and_pages_are_small() {
    assert_worst_outputs_are_small(20_000);
}

#[test]
#[ignore = "nightly"]
fn nightly_the_worst_drawings_and_pages_of_more_calls_are_small() {
    assert_worst_outputs_are_small(100_000);
}

fn assert_worst_outputs_are_small(size: usize) {
    use register::{Op, Ret};
    let ugly = |n: u64| Value::Text(format!("{n}{}", "<&\\\"é".repeat(200)));
    let calls = |n: u64| {
        let (process, end) = ((n * 40_009) as u32, 1_000_000_000 + n * 7);
        Call::done(process, Op::Write(ugly(n)), Some(Ret::<Value>::Done), n * 9_001, end)
    };
    let calls: Vec<_> = (0..size as u64).map(calls).collect();
    let mark = |n: u64| Mark {
        time: n * 9_002,
        what: SystemEvent::Fault("<".repeat(10_000)),
        node: Some(1),
        line: None,
    };
    let history = History::new(calls)
        .unwrap()
        .with_failed_and_marks(Vec::new(), (0..500).map(mark).collect());
    let edge = |n: usize| Edge {
        before: Some(n),
        after: Some(n + 1),
        why: "<".repeat(100_000),
        cycle: true,
    };
    let (all, cycle) = ((0..size).collect(), (0..200).map(edge).collect());
    let core = Core { calls: all, cycle, ..Core::default() };
    let object = Register::<Value>::default();
    let calls = Calls::new(&object, &history, Assumptions::default());
    let svg = drawing::svg(&calls, &core, &"<".repeat(100_000));
    let page = page::html(&"<".repeat(1_000), &calls, &core, &"<".repeat(100_000));
    println!("a drawing of {} bytes, a page of {}", svg.len(), page.len());
    assert!(svg.len() < 200_000 && svg.contains("more calls are not drawn"), "{}", svg.len());
    assert!(page.len() < 2_000_000 && page.contains("more calls"), "{}", page.len());
}

#[test]
fn files_are_written_completely_or_not_at_all() {
    let folder = tempfile::tempdir().unwrap();
    let edn = Some(folder.path().join("nowhere").join("a.edn"));
    let outputs = Outputs { edn, ..Outputs::default() };
    let history = long(20);
    let error = write(&outputs, "a", &history).unwrap_err();
    assert!(error.to_string().contains("a.edn: can't be written"), "{error}");
    let file = folder.path().join("a.edn");
    let outputs = Outputs { edn: Some(file.clone()), ..Outputs::default() };
    write(&outputs, "a", &history).unwrap();
    let text = std::fs::read(&file).unwrap();
    let back = read::<Register<Value>>(text.as_slice(), Format::JepsenEdn).unwrap();
    assert_eq!(back.calls().len(), 20);
}
