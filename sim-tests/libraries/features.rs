//! Every engine and every feature of a context works on a node that can't be copied or compared.

use std::process::Command;
use std::rc::Rc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use stateright::{Checker, Model};

use seedbed::check::{CheckOptions, Search, Verdict};
use seedbed::connections::{BREAKS, ConnectionId, SocketEvent, Sockets};
use seedbed::files::{FSYNC_FAILURES, FileError, FileSystem, Files};
use seedbed::library::{Adapter, Context, Input, Library};
use seedbed::prelude::*;
use seedbed::report::regressions;
use seedbed::run::SimulateReport;
use seedbed::scenario::{AnyScenario, Topology};
use seedbed::simulate::{self, Campaign, Scheduler};
use seedbed::stateright::WorldModel;
use seedbed::trace::shrink::ShrinkOptions;
use seedbed::world::Clocks;

use super::toys::{
    BAD, IDENTITIES, IS_GOOD, Toys, checked_by, checked_with, does_nothing, packet, toys, violated,
    why_incomplete, with_identity,
};

const IDS_INCREASE: &str = "IDs increase";

#[derive(Debug, PartialEq)]
struct NoSave;

fn ids_increase<P: Protocol<Ret = u32>>(last: &mut u32, event: &Event<P>) -> Result<(), String> {
    let Event::Ended(_, Outcome::Ok(id)) = event else { return Ok(()) };
    let is_new = std::mem::replace(last, *id) < *id;
    if is_new { Ok(()) } else { Err(format!("{id} is used again")) }
}

/// Node 0 hands out IDs, saves the last one, and tells node 1 of it.
fn ids() -> Toys {
    let scenario = toys(
        |toy, ctx| toy.shown = *ctx.disk(),
        |toy, input, ctx| match input {
            Call(..) => {
                toy.shown += 1;
                if !ctx.has(NoSave) {
                    ctx.save(toy.shown);
                }
                ctx.send(NodeId(1), packet(toy.shown));
            }
            Recv(_, id) => toy.shown = toy.shown.max(id.0),
            _ => {}
        },
    );
    scenario.nodes(2).calls(2).crashes(1).monitor(IDS_INCREASE, 0, ids_increase)
}

fn forgetful_ids() -> AnyScenario {
    ids().breaks(NoSave, IDS_INCREASE).into()
}

fn simulated(scenario: &AnyScenario, scheduler: Scheduler) -> SimulateReport {
    let campaign = Campaign::of_seeds(0..20).scheduler(scheduler).refine().jobs(1);
    let report = scenario.campaign(&campaign).expect("it can be simulated");
    assert!(report.unrefined.is_empty() && report.nondeterministic.is_empty(), "{report}");
    report
}

/// Under each identity, and in a simulation, one scenario passes and the other one is violated.
#[track_caller]
fn assert_told_apart(correct: impl Into<AnyScenario>, broken: impl Into<AnyScenario>, by: &str) {
    let (correct, broken) = (correct.into(), broken.into());
    for (identity, verdict) in IDENTITIES.into_iter().zip(["holds", "holds", "incomplete"]) {
        let check = |scenario: &AnyScenario| {
            checked_with(&with_identity(scenario.clone(), identity), CheckOptions::default())
        };
        let (passed, failed) = (check(&correct), check(&broken));
        assert_eq!(passed.verdict.word(), verdict, "{passed}");
        assert_eq!(violated(&failed), Some(by), "{failed}");
    }
    let passed = simulated(&correct, Scheduler::Mix);
    assert!(passed.violations.is_empty() && passed.undecided.is_empty(), "{passed}");
    let failed = simulated(&broken, Scheduler::Mix);
    assert_eq!(failed.violations.first().map(|it| &*it.violation.property), Some(by), "{failed}");
}

#[test]
fn crashes_and_seeded_bugs_work() {
    assert_told_apart(ids(), forgetful_ids(), IDS_INCREASE);
}

#[test]
fn a_power_loss_loses_what_was_not_synced() {
    assert_told_apart(ids().torn(1), ids().power_losses(1), IDS_INCREASE);
}

#[test]
fn the_failure_of_every_scheduler_replays_and_shrinks() {
    let scenario = forgetful_ids();
    let options = ShrinkOptions { steps_max: 10_000, ..ShrinkOptions::default() };
    let shortest = checked_with(&scenario, CheckOptions::default()).trace.len();
    for scheduler in [Scheduler::Latency, Scheduler::Walk, Scheduler::Pct] {
        let report = simulated(&scenario, scheduler);
        let file = report.violations.first().expect("a seed fails").file(&scenario.name);
        let replayed = scenario.replay(&file).expect("it is a run");
        assert_eq!(replayed.violation, file.violation, "{scheduler}");
        let shrunk = scenario.shrink(&file, options).expect("it is a violation");
        assert_eq!(shrunk.best().trace.len(), shortest, "{scheduler}");
        assert!(shrunk.after.steps < shrunk.before.steps, "{scheduler}");
    }
}

#[test]
fn a_kept_trace_fails_until_the_bug_is_fixed() {
    let folder = tempfile::tempdir().expect("there is a temporary folder");
    let path = folder.path().join("kept.json");
    let unfixed = AnyScenario::from(ids().with_bug(NoSave));
    for identity in IDENTITIES {
        let found = checked_with(&with_identity(unfixed.clone(), identity), Default::default());
        let json = serde_json::to_string(&found.file().expect("it is violated")).expect("JSON");
        std::fs::write(&path, json).expect("the folder is writable");
        let regressed = regressions::replay_file(std::slice::from_ref(&unfixed), &path);
        assert!(regressed.unwrap_err().to_string().contains(IDS_INCREASE), "{identity}");
        assert_eq!(regressions::test_folder(&[ids().into()], folder.path()), ["toys"]);
    }
}

#[test]
fn the_page_of_a_trace_shows_the_messages_and_the_violation() {
    let scenario = forgetful_ids();
    let file = checked_with(&scenario, CheckOptions::default()).file().expect("it is violated");
    let page = scenario.html(&file).expect("it is a run");
    assert!(page.contains("Packet(1)") && page.contains("1 is used again"));
}

#[test]
fn stateright_and_the_model_of_the_explorer_find_the_same() {
    let by = |search| CheckOptions { search, ..CheckOptions::full() };
    for scenario in [ids().into(), forgetful_ids()] {
        let ours = checked_with(&scenario, by(Search::Compact));
        let theirs = checked_with(&scenario, by(Search::StaterightBfs));
        assert_eq!((&ours.verdict, ours.difference(&theirs)), (&theirs.verdict, None));
        let model = WorldModel::for_explorer(&scenario.instance(&scenario.small));
        let explored = model.checker().spawn_bfs().join();
        assert_eq!(explored.discovery(IDS_INCREASE).is_some(), violated(&ours).is_some());
    }
}

#[test]
fn a_replay_reads_the_time_of_each_earlier_step() {
    // The node is bad if its timers fire more than 4 units apart.
    let scenario = toys(
        |_, ctx| ctx.arm(0, 2),
        |toy, input, ctx| match input {
            Fired(0) => {
                toy.shown = ctx.now();
                ctx.arm(1, 3);
            }
            Fired(_) if ctx.now() - toy.shown > 4 => toy.shown = BAD,
            _ => {}
        },
    );
    let scenario = scenario.horizon(12);
    assert_told_apart(scenario.clone().clocks(Clocks::Perfect), scenario.drift(2), IS_GOOD);
}

#[test]
fn a_replay_reads_the_stopwatch_of_each_earlier_step() {
    let scenario = toys(
        |_, ctx| {
            ctx.arm(0, 2);
            ctx.arm(1, 5);
        },
        |toy, input, ctx| match input {
            Fired(0) => toy.shown = ctx.left(&1).unwrap_or(0),
            Fired(_) if toy.shown != 3 => toy.shown = BAD,
            _ => {}
        },
    );
    let scenario = scenario.stopwatches();
    assert_told_apart(scenario.clone().clocks(Clocks::Perfect), scenario.drift(1), IS_GOOD);
}

#[test]
fn a_replay_makes_the_choices_of_each_earlier_step() {
    let digits = toys(does_nothing, |toy, _, ctx| {
        toy.shown = toy.shown * 10 + ctx.choose_from("digit", [1, 5, 9]);
    });
    let report = checked_by(&digits.clone().calls(2), "inputs");
    assert_eq!((&report.verdict, report.states), (&Verdict::Holds, 1 + 3 + 9), "{report}");
    let report = checked_by(&digits.calls(3), "inputs");
    assert_eq!((violated(&report), report.trace.len()), (Some(IS_GOOD), 4), "{report}");
}

#[test]
fn a_replay_has_the_topology() {
    // The view is the length of the first path from node 0 that a flood has taken.
    let flood = toys(does_nothing, |toy, input, ctx| {
        if toy.shown == 0 {
            toy.shown = if let Recv(_, length) = input { length.0 + 1 } else { 1 };
            ctx.broadcast(ctx.neighbours(), packet(toy.shown));
        }
    });
    let flood = flood.nodes(3).each_node("paths are short", |node| *node.view() <= 2);
    let [star, line] = [Topology::Star, Topology::Line].map(|it| flood.clone().topology(it));
    assert_told_apart(star, line, "paths are short");
}

/// A server that hands out IDs over a connection, and keeps the last one in a file.
struct IdService {
    state: Rc<IdState>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct IdState {
    last_id: u32,
    connection: Option<ConnectionId>,
    call: Option<CallId>,
}

#[derive(Debug, PartialEq)]
struct NoDirectorySync;

const SERVER: NodeId = NodeId(0);

fn store(id: u32, ctx: &mut Context<IdService>) -> Result<(), FileError> {
    ctx.create("tmp")?;
    ctx.append("tmp", id)?;
    ctx.fsync("tmp")?;
    ctx.rename("tmp", "CURRENT")?;
    if ctx.has(NoDirectorySync) { Ok(()) } else { ctx.fsync_dir() }
}

impl Library for IdService {
    types!(Msg = SocketEvent<u32>, Disk = Files<u32>, Ret = u32);
    type View = IdState;

    fn boot(ctx: &mut Context<Self>) -> Self {
        let records = ctx.read("CURRENT").unwrap_or_default();
        let last_id = records.into_iter().flatten().next().unwrap_or(0);
        IdService { state: Rc::new(IdState { last_id, ..IdState::default() }) }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let state = Rc::make_mut(&mut self.state);
        match input {
            Call(call, ()) => {
                let connection = *state.connection.get_or_insert_with(|| ctx.connect(SERVER));
                ctx.write(connection, 0).expect("a closed connection is forgotten");
                state.call = Some(call);
            }
            Recv(SERVER, SocketEvent::Data(_, id)) => ctx.reply(state.call.take().unwrap(), id),
            Recv(SERVER, SocketEvent::Closed(_)) => {
                state.connection = None;
                state.call.take().into_iter().for_each(|call| ctx.give_up(call));
            }
            Recv(_, SocketEvent::Data(connection, _)) => {
                state.last_id += 1;
                match store(state.last_id, ctx) {
                    Ok(()) => _ = ctx.write(connection, state.last_id),
                    Err(_) => ctx.exit(),
                }
            }
            _ => {}
        }
    }

    fn view(&self) -> IdState {
        IdState::clone(&self.state)
    }
}

fn id_service() -> Scenario<Adapter<IdService>> {
    Scenario::<Adapter<IdService>>::new()
        .named("ids")
        .files()
        .sockets()
        .small(|world| world.nodes(2).clients(1).calls(3))
        .schedule(|schedule| schedule.keep_alive(30))
        .workload(|_| (NodeId(1), ()))
        .monitor(IDS_INCREASE, 0, ids_increase)
}

#[test]
fn files_and_sockets_work_under_a_power_loss() {
    let service = id_service().crashes(1).power_losses(1);
    assert_told_apart(service.clone(), service.breaks(NoDirectorySync, IDS_INCREASE), IDS_INCREASE);
}

#[test]
fn a_replay_has_the_named_faults_of_each_earlier_step() {
    let service = id_service().calls(2).fault_budget(FSYNC_FAILURES, 1).fault_budget(BREAKS, 1);
    for identity in ["inputs", "complete-view"] {
        let report = checked_with(&with_identity(service.clone(), identity), Default::default());
        assert_eq!(report.verdict, Verdict::Holds, "{report}");
    }
    let report = simulated(&service.into(), Scheduler::Mix);
    assert!(report.violations.is_empty() && report.faults.len() == 2, "{report}");
}

#[test]
fn a_simulation_never_replays() {
    static BOOTS: AtomicU64 = AtomicU64::new(0);
    static STEPS: AtomicU64 = AtomicU64::new(0);
    let scenario = toys(
        |_, _| _ = BOOTS.fetch_add(1, Relaxed),
        |_, input, ctx| {
            STEPS.fetch_add(1, Relaxed);
            if let Call(_, number) = input {
                ctx.broadcast(ctx.others(), packet(number));
            }
        },
    );
    let scenario = AnyScenario::from(scenario.nodes(3).calls(50));
    let instance = scenario.instance(&scenario.small);
    for scheduler in [Scheduler::Latency, Scheduler::Walk, Scheduler::Pct] {
        let run = simulate::run_with(&instance, 1, scheduler);
        assert_eq!((run.violation, run.messages), (None, 100), "{scheduler}");
        assert_eq!((BOOTS.swap(0, Relaxed), STEPS.swap(0, Relaxed)), (3, 150), "{scheduler}");
    }
}

#[test]
fn a_past_of_200_000_steps_overflows_no_stack() {
    let scenario = toys(does_nothing, |toy, _, _| toy.shown ^= 1).clients(4).calls(50_000);
    let scenario = AnyScenario::from(scenario);
    let simulate = move || {
        let run = simulate::run(&scenario.instance(&scenario.small), 1);
        (run.events, run.violation)
    };
    // The last node is dropped when its thread ends.
    let thread = std::thread::Builder::new().stack_size(512 << 10).spawn(simulate);
    let (events, violation) = thread.expect("it starts").join().expect("it does not panic");
    assert!(events >= 200_000 && violation.is_none(), "{events} events, {violation:?}");
}

/// Searches an endless world whose real nodes are large.
fn assert_keeps_memory_budget(identity: &str) {
    const BYTES_MAX: u64 = 64 << 20;
    let endless = toys(
        |toy, ctx| {
            toy.ballast = vec![1; 64 << 10];
            ctx.arm(0, 1);
        },
        |toy, _, ctx| {
            toy.shown = toy.shown.wrapping_mul(8).wrapping_add(2 * ctx.choose(4));
            ctx.arm(0, 1);
        },
    );
    let options = CheckOptions { bytes_max: Some(BYTES_MAX), ..CheckOptions::default() };
    let report = checked_with(&with_identity(endless.clients(0), identity), options);
    assert!(why_incomplete(&report).contains("it needs more than"), "{report}");
    assert!(report.peak_bytes < BYTES_MAX / 10 * 11, "{report}");
    assert!(report.states > 2_000, "so many real nodes would not fit: {report}");
}

/// The budget applies to a whole process, so the test starts itself again for each identity.
#[test]
#[ignore = "slow"]
fn a_search_keeps_its_memory_budget() {
    const IDENTITY: &str = "IDENTITY_OF_MEMORY_TEST";
    if let Ok(identity) = std::env::var(IDENTITY) {
        return assert_keeps_memory_budget(&identity);
    }
    let (_, module) = module_path!().split_once("::").expect("it begins with the crate");
    for identity in ["inputs", "complete-view"] {
        let output = Command::new(std::env::current_exe().expect("the tests are a program"))
            .args(["--exact", &format!("{module}::a_search_keeps_its_memory_budget")])
            .arg("--include-ignored")
            .env(IDENTITY, identity)
            .output()
            .expect("it starts");
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && printed.contains(" 1 passed"), "{printed}");
    }
}
