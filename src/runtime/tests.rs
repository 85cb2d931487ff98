//! Tests of the runtime. They host a small protocol with every effect under many seeds. Every log
//! refines the model; a log that was tampered with does not.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use madsim::time::timeout;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use crate::prelude::*;
use crate::run::Runner;
use crate::scenario::AnyScenario;
use crate::simulate::SimulateOptions;
use crate::world::refine::refined_path;
use crate::world::{
    self, Budget, CrashPoint, Faults, InFlight, Instance, Params, PartitionKind, Sort, Transition,
    TransitionKind,
};

use super::client::ClientPort;
use super::disk::Disk;
use super::names::ProcessNames;
use super::platform::{File, SYNCED_FOLDERS};
use super::tables::Held;
use super::wire::{decode, encode};
use super::{ClusterRun, run_cluster};

/// Node 0 keeps a sum on its disk. Every node takes calls and repeatedly asks node 0.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Sum {
    Keeper(Kept),
    Asker { me: NodeId, boot: u32, asked: BTreeMap<CallId, (u32, u32)> },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Kept {
    sum: u32,
    /// The reply to each call, so that a repeated request counts once.
    answers: BTreeMap<CallId, u32>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Msg {
    Add(CallId, u32),
    Added(CallId, u32),
    Hello(u32),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Timer {
    Again(CallId),
    Hello,
}

/// Whether the keeper syncs its saves.
#[derive(Clone, Debug)]
struct Config {
    syncs: bool,
}

impl Default for Config {
    fn default() -> Self {
        Config { syncs: true }
    }
}

const KEEPER: NodeId = NodeId(0);
const TRIES: u32 = 6;

impl Protocol for Sum {
    types!(Config = Config, Msg = Msg, Timer = Timer, Disk = Kept, Op = u32, Ret = u32);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let me = ctx.me;
        let disk = ctx.disk().clone();
        if me == KEEPER {
            return Sum::Keeper(disk);
        }
        let boot = ctx.choose(4);
        ctx.arm(Timer::Hello, 1..=3);
        ctx.send(KEEPER, Msg::Hello(boot));
        ctx.send(me, Msg::Hello(boot));
        Sum::Asker { me, boot, asked: BTreeMap::new() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match self {
            Sum::Keeper(kept) => kept.take(input, ctx),
            Sum::Asker { me, boot, asked } => match input {
                Input::Call(call, op) => {
                    ctx.item(call, op);
                    asked.insert(call, (op, TRIES));
                    ctx.arm(Timer::Again(call), 3..=6);
                    ctx.send(KEEPER, Msg::Add(call, op));
                }
                Input::Recv(_, Msg::Added(call, sum)) if asked.remove(&call).is_some() => {
                    let left = ctx.left(&Timer::Again(call)).unwrap_or(0);
                    ctx.disarm(Timer::Again(call));
                    ctx.mark("units to spare", u64::from(left));
                    ctx.reply(call, sum);
                    ctx.send(*me, Msg::Hello(*boot));
                }
                Input::Fired(Timer::Again(call)) => {
                    let (op, tries) = asked.get_mut(&call).expect("it is asked");
                    *tries -= 1;
                    if *tries > 0 {
                        ctx.arm(Timer::Again(call), 3..=6);
                        ctx.send(KEEPER, Msg::Add(call, *op));
                    } else {
                        asked.remove(&call);
                        ctx.give_up(call);
                    }
                }
                Input::Cancel(call) if asked.remove(&call).is_some() => {
                    ctx.disarm(Timer::Again(call));
                }
                Input::Fired(Timer::Hello) => {
                    *boot = ctx.choose(3) + ctx.now();
                    ctx.send(KEEPER, Msg::Hello(*boot));
                    ctx.send(*me, Msg::Hello(*boot));
                }
                Input::Recv(..) | Input::Cancel(_) => {}
            },
        }
    }
}

impl Kept {
    fn take(&mut self, input: Input<Sum>, ctx: &mut Context<Sum>) {
        match input {
            Input::Recv(from, Msg::Add(call, more)) => {
                let sum = self.add(call, more, ctx);
                ctx.send(from, Msg::Added(call, sum));
            }
            Input::Call(call, more) => {
                let sum = self.add(call, more, ctx);
                ctx.reply(call, sum);
            }
            Input::Recv(..) | Input::Fired(_) | Input::Cancel(_) => {}
        }
    }

    fn add(&mut self, call: CallId, more: u32, ctx: &mut Context<Sum>) -> u32 {
        if let Some(sum) = self.answers.get(&call) {
            return *sum;
        }
        self.sum += more + ctx.choose(3);
        self.answers.insert(call, self.sum);
        ctx.save(self.clone());
        if ctx.config.syncs {
            ctx.sync();
        }
        self.sum
    }
}

fn instance(faults: Faults) -> Arc<Instance> {
    unshared(faults).instance()
}

fn params(faults: Faults) -> Params {
    let partition_kinds = vec![PartitionKind::Isolate, PartitionKind::OneWay, PartitionKind::Split];
    Params { clients: 3, calls: 6, partition_kinds, faults, ..Params::default() }
}

fn unshared(faults: Faults) -> Scenario<Sum> {
    Scenario::new()
        .params(params(faults))
        .workload(|client| (client.next_node(), u32::from(client.number) + 1))
        .deployable()
}

fn storm() -> Faults {
    Faults {
        losses: 5,
        duplicates: 3,
        partitions: 2,
        crashes: 4,
        torn: 4,
        lost_saves: 2,
        pauses: 3,
        cancels: 2,
        joins: 1,
        ..Faults::default()
    }
}

fn text(run: &ClusterRun) -> String {
    run.world.stored_steps(&run.log).join("\n")
}

#[test]
fn every_log_refines_the_model_despite_all_faults() {
    let instance = instance(storm());
    let (mut seeds, mut kept) = (BTreeMap::<&str, u32>::new(), BTreeMap::<u16, u32>::new());
    for seed in 0..300 {
        let run = run_cluster(&instance, seed);
        assert!(run.finished, "seed {seed}: the clients did not finish: {:?}", run.counters);
        if let Err(refusal) = refined_path(&run.world, &run.log) {
            panic!("seed {seed}: {refusal}\n{}", text(&run));
        }
        let (mut spent, mut budget) = (run.counters.faults, storm());
        for kind in Budget::ALL {
            assert!(spent.of(kind) <= budget.of(kind), "seed {seed}: too many {}", kind.words());
            *seeds.entry(kind.words()).or_default() += u32::from(*spent.of(kind) > 0);
        }
        for tear in run.log.iter().filter_map(|action| action.torn) {
            *kept.entry(tear.kept).or_default() += 1;
        }
    }
    println!("of 300 seeds: {seeds:?}, kept of torn steps: {kept:?}");
    for kind in Budget::ALL.into_iter().filter(|kind| *storm().of(*kind) > 0) {
        assert!(
            seeds[kind.words()] > 10,
            "only {} seeds have {}",
            seeds[kind.words()],
            kind.words()
        );
    }
    assert!(kept.len() >= 3, "torn after {kept:?} effects only");
}

#[test]
fn fifo_links_lose_and_duplicate_messages_as_the_model_does() {
    let instance = unshared(storm()).fifo().instance();
    let (mut losses, mut duplicates) = (0, 0);
    for seed in 0..40 {
        let run = run_cluster(&instance, seed);
        assert!(run.finished, "seed {seed}: a lost message has blocked its link");
        if let Err(refusal) = refined_path(&run.world, &run.log) {
            panic!("seed {seed}: {refusal}\n{}", text(&run));
        }
        losses += run.counters.faults.losses;
        duplicates += run.counters.faults.duplicates;
    }
    assert!(losses > 10 && duplicates > 10, "{losses} losses, and {duplicates} duplicates");
}

/// Whether a node receives the reply to one of its calls.
fn is_answer(run: &ClusterRun, action: &Transition) -> bool {
    run.world.stored_step(action).contains(" gets Added(")
}

/// A run whose log has everything that the test below tampers with.
fn eventful(instance: &Arc<Instance>) -> ClusterRun {
    let torn = |action: &Transition| action.torn.is_some();
    let crash = |action: &Transition| matches!(action.kind, TransitionKind::Crash(..));
    let mut runs = (0..100).map(|seed| run_cluster(instance, seed));
    let found = runs.find(|run| run.log.iter().any(torn) && run.log.iter().any(crash));
    found.expect("kills hit steps and the time between them")
}

#[test]
fn a_log_that_was_tampered_with_is_refused() {
    let instance = instance(Faults { crashes: 4, torn: 4, ..Faults::default() });
    let run = eventful(&instance);
    refined_path(&run.world, &run.log).unwrap();
    let refused = |what: &str, tamper: &dyn Fn(&mut Vec<Transition>)| {
        let mut log = run.log.clone();
        tamper(&mut log);
        assert_ne!(log, run.log);
        assert!(refined_path(&run.world, &log).is_err(), "{what} was accepted");
    };
    let call = CallId { process: crate::protocol::ProcessId(0), number: 0 };
    let model = &run.world.machine;
    let msg = model.read(Sort::Msg, &encode(&Msg::Add(call, 77))).expect("it is a message");
    let invented = TransitionKind::Deliver(NodeId(1), KEEPER, world::Msg(msg));
    refused("a message that nobody sent", &|log| log.push(invented.into()));
    let first = |log: &[Transition], wanted: &dyn Fn(&Transition) -> bool| {
        log.iter().position(wanted).expect("the run has one")
    };
    let added = |action: &Transition| is_answer(&run, action) && action.torn.is_none();
    refused("a message that arrives before it is sent", &|log| {
        let at = first(log, &added);
        let early = log.remove(at);
        log.insert(1, early);
    });
    refused("a step that is torn after all of its effects", &|log| {
        let at = first(log, &|action: &Transition| action.torn.is_some());
        log[at].torn = Some(CrashPoint { kept: 100, loses_saves: false });
    });
    refused("a restart without a crash", &|log| {
        let at =
            first(log, &|action: &Transition| matches!(action.kind, TransitionKind::Crash(..)));
        log.remove(at);
    });
    refused("a choice that is out of range", &|log| log[0].choices[0] = 4);
    refused("a call that is made twice", &|log| {
        let at = first(log, &|action: &Transition| matches!(action.kind, TransitionKind::Call(..)));
        log.insert(at, log[at].clone());
    });
    refused("one crash more than the budget", &|log| {
        for _ in run.counters.faults.crashes..=run.world.settings().faults.crashes {
            log.push(TransitionKind::Crash(KEEPER, false).into());
            log.push(TransitionKind::Restart(KEEPER).into());
        }
    });
}

#[test]
fn a_seed_always_gives_the_same_log() {
    let instance = instance(storm());
    for seed in 0..10 {
        let (run, again) = (run_cluster(&instance, seed), run_cluster(&instance, seed));
        assert_eq!(text(&run), text(&again), "seed {seed}");
        assert_eq!(run.counters, again.counters, "seed {seed}");
    }
    assert_ne!(text(&run_cluster(&instance, 1)), text(&run_cluster(&instance, 2)));
}

#[test]
fn the_released_log_refines_its_world() {
    let run = super::host(&instance(storm()), 1);
    assert!(run.log.iter().any(crate::world::Action::is_fault));
    assert!(crate::world::refine::refine(&run.world, &run.log).is_ok());
}

#[test]
fn nothing_of_a_run_is_left_in_memory() {
    let instance = instance(storm());
    for seed in 0..30 {
        let run = run_cluster(&instance, seed);
        // Nodes and clients share the machine, as did whatever madsim might still keep. The result
        // has it twice: in the log's world, and in the one where time passes.
        assert_eq!(Arc::strong_count(&run.end.instance.machine), 2, "seed {seed}");
        assert_eq!(Arc::strong_count(&run.world.machine), 1, "seed {seed}");
    }
}

#[test]
fn without_a_budget_no_step_is_torn() {
    let instance = instance(Faults { crashes: 4, ..Faults::default() });
    let mut crashes = 0;
    for seed in 0..50 {
        let run = run_cluster(&instance, seed);
        assert_eq!(run.counters.faults.torn, 0, "seed {seed}");
        crashes += run.counters.faults.crashes;
        refined_path(&run.world, &run.log)
            .unwrap_or_else(|refusal| panic!("seed {seed}: {refusal}"));
    }
    assert!(crashes > 50);
}

#[test]
fn clocks_and_stopwatches_become_jumps_and_choices() {
    let faults = Faults { crashes: 1, torn: 1, joins: 1, jumps: 2, ..Faults::default() };
    let scenario = unshared(faults).skew(1).jump(3).horizon(12).stopwatches();
    let instance = scenario.instance();
    let (mut jumps, mut planned, mut readings) = (0, 0, 0);
    for seed in 0..30 {
        let run = run_cluster(&instance, seed);
        refined_path(&run.world, &run.log)
            .unwrap_or_else(|refusal| panic!("seed {seed}: {refusal}"));
        let count =
            |wanted: &dyn Fn(&Transition) -> bool| run.log.iter().filter(|a| wanted(a)).count();
        jumps += count(&|action| matches!(action.kind, TransitionKind::Jump(..)));
        planned += run.counters.faults.jumps;
        readings += count(&|action| is_answer(&run, action) && action.choices != [0]);
    }
    assert!(jumps > 100 && readings > 100, "{jumps} jumps, {readings} readings");
    assert!(planned > 10, "only {planned} of the jumps are faults");
}

/// Clients add at the keeper alone, which does not sync its saves.
fn unsynced(lost_saves: u32) -> Arc<Instance> {
    let faults = Faults { crashes: 4, lost_saves, ..Faults::default() };
    let forgetful = Config { syncs: false };
    let scenario = Scenario::<Sum>::with_config(forgetful).params(params(faults));
    scenario.workload(|client| (KEEPER, u32::from(client.number) + 1)).deployable().instance()
}

#[test]
fn a_crash_loses_what_was_not_synced_if_the_budget_allows_it() {
    let lost = |budget: u32| {
        let instance = unsynced(budget);
        let runs = (0..60).map(|seed| run_cluster(&instance, seed));
        let runs = runs.inspect(|run| drop(refined_path(&run.world, &run.log).unwrap()));
        runs.map(|run| run.counters.faults.lost_saves).sum::<u32>()
    };
    assert_eq!(lost(0), 0);
    assert!(lost(2) > 10, "only {} crashes lose saves", lost(2));
}

#[test]
fn rare_timers_fire_until_the_faults_end() {
    let fired = |clients: u32| {
        let mut scenario = unshared(Faults { rare_timers: 5, ..Faults::default() });
        scenario = scenario.clients(clients).scale(100).rare(|timer| *timer == Timer::Hello);
        let instance = scenario.instance();
        (0..20).map(|seed| run_cluster(&instance, seed).counters.faults.rare_timers).sum::<u32>()
    };
    assert!(fired(3) > 20, "only {} fire while clients make calls", fired(3));
    // Without clients, the faults end early, and most of the timers are due later.
    assert!((1..20).contains(&fired(0)), "{} fire without clients", fired(0));
}

#[test]
fn time_passes_while_a_client_calls_a_node_that_is_gone() {
    let runtime = madsim::runtime::Runtime::with_seed_and_config(1, madsim::Config::default());
    runtime.block_on(async {
        let port = ClientPort::new();
        // The node has returned or panicked, and nobody has closed its port.
        port.open(mpsc::unbounded_channel().0);
        let call = CallId { process: crate::protocol::ProcessId(0), number: 0 };
        let op = Held::new(&Scenario::<Sum>::new().instance().machine, world::Op(0));
        let call = port.call(super::inbox::Request::of_client(call, op, Vec::new()));
        assert!(timeout(Duration::from_secs(1), call).await.is_err(), "nobody answers");
    });
}

#[test]
fn what_is_not_deployable_is_refused() {
    let scenario = Scenario::<Sum>::new().named("sum/plain");
    let options = SimulateOptions::of(0..1);
    let scenario = AnyScenario::from(scenario);
    let refused =
        scenario.run_seeds(&scenario.large_settings(), Runner::Madsim, &options).map(drop);
    let reason = refused.unwrap_err().to_string();
    assert!(reason.starts_with("sum/plain does not run on madsim"), "{reason}");
}

#[test]
fn a_partition_holds_or_drops_messages_as_the_scenario_says() {
    let dropped = |in_flight: InFlight| {
        let faults = Faults { partitions: 2, ..Faults::default() };
        let instance = unshared(faults).in_flight(in_flight).instance();
        let runs = (0..30).map(|seed| run_cluster(&instance, seed));
        let runs = runs.inspect(|run| drop(refined_path(&run.world, &run.log).unwrap()));
        let lost = |action: &&Transition| matches!(action.kind, TransitionKind::Lose(..));
        runs.map(|run| run.log.iter().filter(lost).count()).sum::<usize>()
    };
    assert_eq!(dropped(InFlight::Held), 0);
    assert!(dropped(InFlight::Dropped) > 30 && dropped(InFlight::Delivered) > 30);
}

/// Runs something on a machine of its own, which has a disk.
fn on_a_machine<T: Send + 'static>(run: impl Future<Output = T> + Send + 'static) -> T {
    let runtime = madsim::runtime::Runtime::with_seed_and_config(1, madsim::Config::default());
    let machine = runtime.create_node().build();
    runtime.block_on(machine.spawn(run)).expect("it does not panic")
}

async fn write(file: &str, bytes: &[u8]) {
    File::write(Path::new(file), bytes.to_vec()).await.expect("it can be written");
}

#[test]
fn a_disk_returns_its_last_save_and_syncs_the_folder_of_new_files() {
    on_a_machine(async {
        let dir = Path::new("/");
        let before = SYNCED_FOLDERS.get();
        let (mut disk, saved) = Disk::open(dir, "n0").await.unwrap();
        assert_eq!(saved, None);
        for (n, folders) in [(1, 1), (2, 2), (3, 2), (4, 2)] {
            disk.save("it: u8", &[n]).await.unwrap();
            disk.sync().await.unwrap();
            assert_eq!(SYNCED_FOLDERS.get() - before, folders, "after save {n}");
        }
        let saved = Disk::open(dir, "n0").await.unwrap().1.expect("there is a save");
        assert_eq!((saved.types.as_deref(), &saved.bytes[..]), (Some("it: u8"), &[4][..]));
        Disk::lose_last_save(dir, "n0").await.unwrap();
        assert_eq!(Disk::open(dir, "n0").await.unwrap().1.expect("the one before").bytes, [3]);
    });
}

/// What a node of the first release saved: a counter that has answered ten calls. Its disk has the
/// types of a `Kept`.
const FIRST_RELEASE: &[u8] = include_bytes!("first_release.disk");

#[test]
fn disks_are_read_as_what_was_saved() {
    let instance = instance(Faults::default());
    on_a_machine(async move {
        let (dir, model) = (Path::new("/"), &*instance.machine);
        write("/first.even", FIRST_RELEASE).await;
        let saved = Disk::open(dir, "first").await.unwrap().1.expect("it is intact");
        let kept: Kept = decode(&saved.bytes).expect("it is a value of this type");
        assert_eq!((kept.sum, kept.answers.len()), (10, 10));
        let disk = saved.disk(model).expect("it opens").0;
        assert_eq!((saved.types, model.write(Sort::Disk, disk)), (None, encode(&kept)));

        let types = "answers.key.thread: u16, sum: u32";
        let (mut disk, _) = Disk::open(dir, "other").await.unwrap();
        disk.save(types, &encode(&kept)).await.unwrap();
        let refused = |saved: Option<super::disk::Saved>| {
            saved.expect("it is intact").disk(model).unwrap_err().to_string()
        };
        let reason = refused(Disk::open(dir, "other").await.unwrap().1);
        assert!(
            reason.starts_with("/other.even: the types of the disk have changed: "),
            "{reason}"
        );
        assert!(reason.contains("`answers.key.thread` of type u16 was removed;"), "{reason}");
        disk.save("sum: i32", &encode(&kept)).await.unwrap();
        let reason = refused(Disk::open(dir, "other").await.unwrap().1);
        assert!(reason.contains("`sum` changed from i32 to u32;"), "{reason}");

        write("/later.odd", &[0, 3, 1]).await;
        let reason = Disk::open(dir, "later").await.err().expect("it is refused").to_string();
        assert!(reason.contains("written by a newer seedbed"), "{reason}");
        for turn in ["even", "odd"] {
            write(&format!("/broken.{turn}"), &[0, 2, 1]).await;
        }
        let reason = Disk::open(dir, "broken").await.err().expect("it is refused").to_string();
        assert!(reason.contains("both files of the disk are corrupt"), "{reason}");
    });
}

#[test]
fn no_client_gets_a_name_twice() {
    on_a_machine(async {
        let (clients, node) = (3, NodeId(1));
        let mut seen = std::collections::BTreeSet::new();
        for life in 0..4 {
            let names = ProcessNames::open(Path::new("/"), node, clients, 0).await.unwrap();
            for client in 0..clients {
                // In each life, client 2 loses the names of two processes.
                let lost = if client == 2 { 2 } else { 0 };
                for n in 0..=lost {
                    let process = names.first(client).0 + n * clients;
                    names.begin(crate::protocol::ProcessId(process)).await.unwrap();
                    assert!(seen.insert(process), "life {life}: p{process} was there before");
                    assert_eq!(process % clients, client);
                }
            }
        }
        let (mut disk, _) = Disk::open(Path::new("/"), "n1-clients").await.unwrap();
        disk.save("", &encode(&21_845_u16)).await.unwrap();
        let all = ProcessNames::open(Path::new("/"), node, clients, 0).await;
        assert!(
            all.err().expect("there are no more").to_string().contains("no process ids are left")
        );
    });
}
