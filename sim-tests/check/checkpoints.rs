//! A checkpoint is resumed only by the program that wrote it. All programs here are one executable
//! that builds different scenarios, so only the verification of steps and properties can tell them
//! apart.

use std::fs;
use std::path::Path;

use seedbed::check::CheckOptions;
use seedbed::check::scale::{Checkpoint, Scale};
use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::world::Params;
use serde_json::{Value, json};

use super::scale::{on, report};
use crate::clients::retries::retrying;
use crate::toys::{N0, Toy, idle, quiet, toys};

/// How far each node counts.
const LAST: u8 = 4;

/// The part of a program that differs from the original, in which every property holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    Nothing,
    /// The handler has another next state.
    State,
    /// The handler has one more choice, which leads to another state.
    Choice,
    /// The handler only emits a mark, which a monitor forbids.
    Mark,
    /// The handler reaches a state that the original reaches, too, but earlier.
    Shortcut,
    Panic,
    Workload,
    Monitor,
    EachNode,
    EachPair,
    Always,
    InTheEnd,
    Liveness,
    Crashes,
}

/// A change that shows only when node 0 has counted to `count`.
#[derive(Clone, Copy, Debug)]
struct Change {
    part: Part,
    count: u8,
}

const ORIGINAL: Change = Change { part: Part::Nothing, count: 0 };

impl Change {
    fn is(self, part: Part, count: u8) -> bool {
        self.part == part && self.count == count
    }
}

/// Each node counts its timer's ticks up to [`LAST`]. A call of `true` spoils the count.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Counter {
    count: u8,
    is_spoilt: bool,
}

impl Protocol for Counter {
    types!(Config = Change, Op = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        Counter { count: 0, is_spoilt: false }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Call(call, spoils) = input {
            self.is_spoilt |= spoils;
            return ctx.reply(call, ());
        }
        let change = if ctx.me == NodeId(0) { *ctx.config } else { ORIGINAL };
        assert!(!change.is(Part::Panic, self.count), "the handler has a bug");
        self.is_spoilt |= change.is(Part::State, self.count);
        self.is_spoilt |= change.is(Part::Choice, self.count) && ctx.choose(2) == 1;
        if change.is(Part::Mark, self.count) {
            ctx.mark("spoils", 0);
        }
        self.count = if change.is(Part::Shortcut, self.count) { LAST } else { self.count + 1 };
        ctx.mark("counts", self.count.into());
        if self.count < LAST {
            ctx.arm((), 1);
        }
    }
}

fn first_count(system: &System<'_, Counter>) -> u8 {
    system.state(NodeId(0)).map_or(0, |node| node.count)
}

fn counters(change: Change) -> AnyScenario {
    let Change { part, count } = change;
    let watch = move |_: &mut (), event: &Event<'_, Counter>| match event {
        Event::Marked(_, mark) if mark.name == "spoils" => Err("a node spoils".to_owned()),
        Event::Marked(_, mark) if change.is(Part::Monitor, mark.value as u8 - 1) => {
            Err("a node counts too far".to_owned())
        }
        _ => Ok(()),
    };
    Scenario::<Counter>::with_config(change)
        .named("counters/two")
        .nodes(2)
        .clients(1)
        .calls(LAST.into())
        .crashes((part == Part::Crashes).into())
        .workload(move |client| (NodeId(1), change.is(Part::Workload, client.number as u8)))
        .monitor("no mark spoils", (), watch)
        .each_node("no node is spoilt", |node| !node.is_spoilt)
        .each_node("each node", move |node| !change.is(Part::EachNode, node.count))
        .each_pair("each pair", move |one, other| {
            !change.is(Part::EachPair, one.count) || other.count != count
        })
        .always("always", move |system| !change.is(Part::Always, first_count(system)))
        .in_the_end("in the end", move |_| part != Part::InTheEnd)
        .eventually("eventually", move |it| part != Part::Liveness && first_count(it) == LAST)
        .into()
}

type Open = fn(&Path, &str, (usize, usize)) -> Result<Checkpoint, String>;

/// One run with a checkpoint.
struct Run<'a> {
    folder: &'a Path,
    open: Open,
    processes: usize,
    depth_max: Option<usize>,
}

/// The report of a run, and its note about a stale checkpoint, which is taken out of the report.
struct Found {
    report: Value,
    stale: Option<String>,
}

impl<'a> Run<'a> {
    fn create(folder: &'a Path, depth_max: Option<usize>) -> Self {
        Run { folder, open: Checkpoint::create, processes: 1, depth_max }
    }

    fn resume(folder: &'a Path) -> Self {
        Run { folder, open: Checkpoint::resume, processes: 1, depth_max: None }
    }

    fn check(&self, scenario: &AnyScenario) -> Found {
        let mut all = on(self.processes, |scale| {
            let checkpoint = (self.open)(self.folder, "a search", scale.place()).unwrap();
            check_from(checkpoint, scale, scenario, self.depth_max)
        });
        assert!(all.iter().all(|found| found.report == all[0].report));
        all.remove(0)
    }
}

fn check_from(
    checkpoint: Checkpoint,
    scale: Scale,
    scenario: &AnyScenario,
    depth_max: Option<usize>,
) -> Found {
    let scale = scale.saved(checkpoint);
    let options = CheckOptions { depth_max, ..CheckOptions::default() };
    let mut report = report(scenario, options, &scale);
    assert_eq!(scale.failure(), None);
    let stale = scale.stale();
    if let Some(note) = &stale {
        assert_eq!(report.as_object_mut().unwrap().remove("notes"), Some(json!([note])));
    }
    Found { report, stale }
}

fn plain(scenario: &AnyScenario) -> Value {
    report(scenario, CheckOptions::default(), &Scale::default())
}

fn files(folder: &Path) -> usize {
    fs::read_dir(folder).unwrap().count()
}

#[test]
#[ignore = "slow"]
fn a_changed_program_gets_its_own_verdict_from_a_checkpoint_of_any_depth() {
    use Part::*;
    let steps = [State, Choice, Mark, Shortcut, Panic, Workload, Monitor];
    let properties = [EachNode, EachPair, Always, InTheEnd, Liveness];
    assert_eq!(plain(&counters(ORIGINAL))["verdict"], "holds");
    for part in steps.into_iter().chain(properties).chain([Crashes]) {
        for count in [0, LAST - 2] {
            let changed = counters(Change { part, count });
            let expected = plain(&changed);
            let is_harmless = matches!(part, Shortcut | Crashes);
            assert_eq!(expected["verdict"] == "violated", !is_harmless, "{part:?}");
            for (n, depth_max) in (2..8).map(Some).chain([None]).enumerate() {
                let folder = tempfile::tempdir().unwrap();
                let folder = folder.path();
                let case = format!("{part:?} at {count}, from depth {depth_max:?}");
                let first = Run { processes: 1 + n / 2 % 2, ..Run::create(folder, depth_max) };
                first.check(&counters(ORIGINAL));
                let found = Run { processes: 1 + n % 3, ..Run::resume(folder) }.check(&changed);
                assert_eq!(found.report, expected, "{case}");
                // No level rests on a liveness property: it is judged after the last one.
                assert!(found.stale.is_some() || depth_max.is_some() || part == Liveness, "{case}");
                let again = Run::resume(folder).check(&changed);
                assert_eq!((again.report, again.stale), (expected.clone(), None), "{case}");
            }
        }
    }
}

#[test]
fn the_checkpoint_of_a_violation_does_not_blame_the_fixed_program() {
    for part in [Part::State, Part::Panic, Part::Monitor, Part::EachPair, Part::InTheEnd] {
        let folder = tempfile::tempdir().unwrap();
        Run::create(folder.path(), None).check(&counters(Change { part, count: 2 }));
        let found = Run::resume(folder.path()).check(&counters(ORIGINAL));
        assert_eq!(found.report, plain(&counters(ORIGINAL)), "{part:?}");
    }
}

#[test]
fn an_unchanged_program_expands_no_level_twice() {
    let (folder, scenario) = (tempfile::tempdir().unwrap(), counters(ORIGINAL));
    let folder = folder.path();
    let levels = || Checkpoint::resume(folder, "a search", (0, 1)).unwrap().size().0;
    Run::create(folder, Some(6)).check(&scenario);
    assert_eq!(levels(), 5);
    let found = Run::resume(folder).check(&scenario);
    assert_eq!((found.report, found.stale), (plain(&scenario), None));
    let second = fs::read(folder.join("run-1-process-0")).unwrap();
    assert!(String::from_utf8_lossy(&second).contains(r#""base":[{"run":0,"levels":5}]"#));
    assert_eq!(json!(levels()), plain(&scenario)["depth"]);
    // Each level that a run expands is written to a file of that run.
    assert_eq!(Run::resume(folder).check(&scenario).report, plain(&scenario));
    assert_eq!(files(folder), 2);
}

/// Two clients write 1, and then read it. `initial` is the first value of the sequential object.
fn writes_and_reads(initial: u64) -> AnyScenario {
    let step = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Call(call, op) = input {
            ctx.reply(call, op);
        }
    };
    toys(Params { clients: 2, calls: 2, ..quiet(1) }, idle, step)
        .workload(|client| (N0, client.number as u8))
        .linearizable_as(Register { initial }, |op, ret| match op {
            0 => Some((register::Op::Write(1), ret.map(|_| register::Ret::Done))),
            _ => Some((register::Op::Read, ret.map(|it| register::Ret::Value((*it).into())))),
        })
        .into()
}

#[test]
fn a_checkpoint_has_merged_histories_and_is_stale_for_another_object() {
    let folder = tempfile::tempdir().unwrap();
    Run::create(folder.path(), Some(4)).check(&writes_and_reads(0));
    let found = Run::resume(folder.path()).check(&writes_and_reads(0));
    let full = report(&writes_and_reads(0), CheckOptions::full(), &Scale::default());
    assert!(found.report["histories"].as_u64() < full["histories"].as_u64());
    assert_eq!((found.report, found.stale), (plain(&writes_and_reads(0)), None));
    let found = Run::resume(folder.path()).check(&writes_and_reads(1));
    assert!(found.stale.is_some_and(|note| note.contains("the sequential object has changed")));
    assert_eq!(found.report, plain(&writes_and_reads(1)));
}

/// Node 0 sends node 1 a message that it never notices, and counts.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Unnoticed(u8);

impl Protocol for Unnoticed {
    types!();

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me == NodeId(0) {
            ctx.send(NodeId(1), ());
            ctx.arm((), 1);
        }
        Unnoticed(0)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let (Fired(()), 0..5) = (input, self.0) {
            self.0 += 1;
            ctx.arm((), 1);
        }
    }
}

/// This violation is found twice: without the dead message, and then with it.
#[test]
fn each_search_of_a_check_resumes_its_own_levels() {
    let scenario = Scenario::<Unnoticed>::new().nodes(2).clients(0);
    let scenario = scenario.each_node("not three", |node| node.0 != 3);
    let scenario = AnyScenario::from(scenario.in_the_end("anything", |_| true));
    let depths = [Some(2), Some(3), Some(4), Some(5), None];
    for (first, second) in depths.into_iter().flat_map(|one| depths.map(|other| (one, other))) {
        let folder = tempfile::tempdir().unwrap();
        Run::create(folder.path(), first).check(&scenario);
        for depth_max in [second, None] {
            let found = Run { depth_max, ..Run::resume(folder.path()) }.check(&scenario);
            let options = CheckOptions { depth_max, ..CheckOptions::default() };
            let expected = report(&scenario, options, &Scale::default());
            assert_eq!((found.report, found.stale), (expected, None), "{first:?}, {second:?}");
        }
    }
}

#[test]
fn runs_that_open_one_folder_at_the_same_time_do_not_mix() {
    let scenario = counters(ORIGINAL);
    for depths in [[Some(6), Some(9)], [Some(9), Some(6)], [None, None]] {
        let folder = tempfile::tempdir().unwrap();
        let open = |place| Checkpoint::resume(folder.path(), "a search", place).unwrap();
        Run::create(folder.path(), Some(4)).check(&scenario);
        // Process 0 of the pair opens the folder before the single process writes, and process 1
        // afterwards.
        let early = std::sync::Mutex::new(Some(open((0, 2))));
        check_from(open((0, 1)), Scale::default(), &scenario, depths[0]);
        on(2, |scale| {
            let is_first = scale.place().0 == 0;
            let own = if is_first { early.lock().unwrap().take().unwrap() } else { open((1, 2)) };
            check_from(own, scale, &scenario, depths[1])
        });
        assert_eq!(files(folder.path()), 4);
        let found = Run::resume(folder.path()).check(&scenario);
        assert_eq!((found.report, found.stale), (plain(&scenario), None), "{depths:?}");
    }
}

#[test]
fn a_checkpoint_of_another_seedbed_is_stale() {
    let scenario = counters(ORIGINAL);
    type Edit = fn(&mut Value);
    let changes: [(Edit, &str); 4] = [
        (|header| header["program"]["executable"] = json!(1), "another build"),
        (|header| header["program"]["rules"] = json!(1_000), "revision 1000 of seedbed's"),
        (|header| header["format"] = json!(1_000), "format 1000"),
        (|header| *header = json!({ "format": 3, "search": "a search", "first": 0 }), "revision 0"),
    ];
    for (change, reason) in changes {
        let folder = tempfile::tempdir().unwrap();
        Run::create(folder.path(), Some(5)).check(&scenario);
        let path = folder.path().join("run-0-process-0");
        let bytes = fs::read(&path).unwrap();
        let (line, frames) = bytes.split_at(bytes.iter().position(|byte| *byte == b'\n').unwrap());
        let mut header: Value = serde_json::from_slice(line).unwrap();
        change(&mut header);
        fs::write(&path, [header.to_string().as_bytes(), frames].concat()).unwrap();
        let found = Run { processes: 2, ..Run::resume(folder.path()) }.check(&scenario);
        assert_eq!(found.report, plain(&scenario));
        assert!(
            found.stale.as_ref().is_some_and(|note| note.contains(reason)),
            "{:?}",
            found.stale
        );
        assert_eq!(Run::resume(folder.path()).check(&scenario).stale, None);
    }
}

/// Worlds with retries or with clocks are decided by several searches, one after the other.
#[test]
#[ignore = "slow"]
fn a_check_of_several_searches_is_resumed() {
    assert_resumed(&retrying(1, false).into());
    assert_resumed(&retrying(1, false).fifo().into());
    assert_resumed(&crate::end_to_end::horizon::with_distinct_stamps(3));
}

#[test]
#[ignore = "nightly"]
fn nightly_a_check_of_two_retried_requests_is_resumed() {
    assert_resumed(&retrying(2, false).into());
    assert_resumed(&retrying(2, false).fifo().into());
}

/// Asserts that a scenario holds, with the same report after a checkpoint early on or at the end.
fn assert_resumed(scenario: &AnyScenario) {
    let expected = plain(scenario);
    assert_eq!(expected["verdict"], "holds");
    for depth_max in [Some(4), None] {
        let folder = tempfile::tempdir().unwrap();
        Run::create(folder.path(), depth_max).check(scenario);
        let found = Run { processes: 2, ..Run::resume(folder.path()) }.check(scenario);
        assert_eq!((found.report, found.stale), (expected.clone(), None), "{depth_max:?}");
    }
}
