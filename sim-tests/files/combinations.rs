//! Files together with clocks, connections, recipes, two kinds of server, and checkpoints.

use seedbed::check::scale::{Checkpoint, Scale};
use seedbed::check::{CheckOptions, Verdict};
use seedbed::client::{self, AnyValue, Connection, Either, Recipe, Unanswered};
use seedbed::connections::BREAKS;
use seedbed::files::{FSYNC_FAILURES, FULL_DISKS};
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::{Campaign, Scheduler};
use seedbed::world::Clocks;

use super::checked;
use super::script::Command::{self, *};
use super::script::{Script, Scripted};
use crate::toys::{N0, N1};

const DURABLE: &str = "what is acknowledged is durable";

/// Asserts that the checker and seeds find the violation in one scenario, and none in the other.
#[track_caller]
fn assert_only_second_is_violated<P: Protocol>(correct: Scenario<P>, broken: Scenario<P>) {
    let campaign = |seeds| Campaign::of_seeds(seeds).scheduler(Scheduler::Mix).jobs(1);
    correct.check().assert_holds();
    correct.campaign(campaign(0..200).refine()).assert_holds();
    broken.check().assert_violated(DURABLE);
    broken.campaign(campaign(0..10_000)).assert_violated(DURABLE);
}

fn with_log(calls: &[&[Command]]) -> Script {
    // The first boot may have ended before the name of the log was durable.
    Script { boot: vec![FsyncDir, ReadAll], ..Script::of_calls(calls) }.with_file("log", &[])
}

/// Whether a node's log has its one record, if the node is up.
fn has_record(system: &System<'_, Scripted>, node: NodeId) -> bool {
    system.state(node).is_none() || system.durable(node).cached("log") == Some(vec![Ok(1)])
}

/// Node 0 appends a record, and then performs these commands. Its message tells node 1 of it.
fn announces(after_append: &[Command]) -> Scenario<Scripted> {
    let script = with_log(&[&[&[Append("log", 1)], after_append].concat()]);
    let script = Script { on_message: vec![Create("told")], ..script };
    script.scenario().nodes(2).crashes(1).torn(1).power_losses(1).always(DURABLE, |system| {
        system.durable(N1).cached("told").is_none() || has_record(system, N0)
    })
}

#[test]
fn a_record_is_synced_before_it_is_announced_over_a_connection() {
    let connected = |commands| {
        announces(commands).fifo().schedule(|it| it.connections(true)).fault_budget(BREAKS, 1)
    };
    let (correct, broken) = ([Fsync("log"), Broadcast], [Broadcast, Fsync("log")]);
    assert_only_second_is_violated(connected(&correct), connected(&broken));
}

#[test]
fn a_record_is_synced_before_a_timer_announces_it() {
    let timed = |on_timer: &[Command]| {
        let scenario = announces(&[Arm(2)]).with(|script| script.on_timer = on_timer.to_vec());
        scenario.clocks(Clocks::Perfect).delay(0..=1)
    };
    assert_only_second_is_violated(timed(&[Fsync("log"), Broadcast]), timed(&[Broadcast]));
}

type Servers = Either<Scripted, Scripted>;

/// Writes at a server, and then reads there. Returns what it has read.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct WriteAndRead;

impl Recipe for WriteAndRead {
    type Service = Servers;
    type Op = NodeId;
    type Ret = Result<String, Unanswered>;

    async fn run(&mut self, server: NodeId, service: &Connection<'_, Servers>) -> Self::Ret {
        let request = if server == N0 { Either::Left } else { Either::Right };
        let report = |(Either::Left(report) | Either::Right(report))| report;
        service.at([server]).within(5).ask(request(0), |_| ()).await?;
        service.at([server]).within(5).ask(request(1), report).await
    }
}

#[test]
fn a_recipe_reads_what_each_kind_of_server_has_synced() {
    let synced = with_log(&[&[Overwrite("log", 0, 1), Fsync("log")], &[Read("log")]]);
    let unsynced = with_log(&[&[Overwrite("log", 0, 1)], &[Read("log")]]);
    let scenario = |server: NodeId, left: &Script, right: &Script| {
        client::scenario(WriteAndRead, (1, left.clone(), right.clone()))
            .servers(2)
            .files()
            .clients(1)
            .calls(1)
            .crashes(1)
            .torn(1)
            .power_losses(1)
            .schedule(|it| it.faulty_nodes([server]))
            .large(|world| world.calls(5).crashes(5).power_losses(5))
            .workload(move |client| (client.node(), AnyValue::new(server)))
            .monitor(DURABLE, (), |(), event| match event {
                Event::Ended(_, Outcome::Ok(ret)) => {
                    match ret.get::<Result<String, Unanswered>>() {
                        Ok(report) if report != "log=[1]" => Err(report.clone()),
                        _ => Ok(()),
                    }
                }
                _ => Ok(()),
            })
    };
    for (server, left, right) in [(N0, &unsynced, &synced), (N1, &synced, &unsynced)] {
        let broken = scenario(server, left, right);
        assert_only_second_is_violated(scenario(server, &synced, &synced), broken);
    }
}

/// The verdict, the counts and the trace of a search with a checkpoint.
fn checked_with(
    checkpoint: Result<Checkpoint, String>,
    scenario: &AnyScenario,
    depth_max: Option<usize>,
) -> (Verdict, usize, Vec<String>) {
    let scale = Scale::default().saved(checkpoint.expect("it can be opened"));
    let options = CheckOptions { depth_max, ..CheckOptions::default() };
    let report = scenario.check_with((&scenario.small, None), options, &scale).unwrap();
    assert_eq!(scale.failure(), None);
    (report.verdict, report.states, report.trace)
}

#[test]
#[ignore = "slow"]
fn a_checkpoint_gives_the_verdict_of_the_scenario_that_resumes_it() {
    let correct = || announces(&[Fsync("log"), Broadcast]).crashes(2);
    let scenarios: [AnyScenario; 4] = [
        correct().into(),
        correct().fault_budget(FSYNC_FAILURES, 1).into(),
        correct().fault_budget(FULL_DISKS, 1).into(),
        announces(&[Broadcast, Fsync("log")]).crashes(2).into(),
    ];
    for (number, resumed) in scenarios.iter().enumerate() {
        let plain = checked(resumed);
        assert_eq!(plain.verdict == Verdict::Holds, number == 0, "{plain}");
        let expected = (plain.verdict, plain.states, plain.trace);
        for first in &scenarios {
            for depth_max in [Some(3), None] {
                let folder = tempfile::tempdir().unwrap();
                checked_with(Checkpoint::create(folder.path(), "files", (0, 1)), first, depth_max);
                let checkpoint = Checkpoint::resume(folder.path(), "files", (0, 1));
                assert_eq!(checked_with(checkpoint, resumed, None), expected, "{depth_max:?}");
            }
        }
    }
}
