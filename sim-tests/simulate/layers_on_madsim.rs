//! Files, connections and named faults on madsim: each log refines the model, and the bugs show.

use seedbed::connections::BREAKS;
use seedbed::files::{FSYNC_FAILURES, FULL_DISKS, POWER_LOSS};
use seedbed::prelude::*;
use seedbed::run::{Runner, SimulateReport};
use seedbed::scenario::AnyScenario;
use seedbed::simulate::SimulateOptions;

use models::clients::pipeline;
use models::storage::wal;

fn on_madsim(scenario: impl Into<AnyScenario>, seeds: u64) -> SimulateReport {
    let scenario: AnyScenario = scenario.into();
    let options = SimulateOptions {
        seeds: 0..seeds,
        jobs: 1,
        until_failure: false,
        refine: 0,
        check_determinism: false,
        progress: false,
    };
    let report = scenario.simulate(&scenario.large, Runner::Madsim, &options).expect("it runs");
    assert_eq!(report.unrefined, [], "{}", scenario.name);
    assert_eq!(report.refined, seeds);
    report
}

fn find<P: Protocol>(scenarios: Vec<Scenario<P>>, name: &str) -> Scenario<P> {
    let is_it = |it: &Scenario<P>| AnyScenario::from(it.clone()).name == name;
    scenarios.into_iter().find(is_it).expect("it is listed")
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn the_write_ahead_log_survives_the_faults_of_its_disk() {
    let store = |name| find(wal::scenarios(), name).schedule(|it| it.final_phase(false));
    let report = on_madsim(store("wal/correct"), 40);
    assert!(report.violations.is_empty(), "{report}");
    assert!(report.marks.contains(POWER_LOSS.name), "{report}");
    for fault in [FSYNC_FAILURES, FULL_DISKS] {
        assert!(report.faults.contains_key(fault.name), "{report}");
    }
    assert!(!on_madsim(store("wal/no-sync-before-rename"), 40).violations.is_empty());
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn the_pipelining_client_survives_broken_connections() {
    let client = |name| find(pipeline::scenarios(), name);
    let report = on_madsim(client("pipeline/correct"), 40);
    assert!(report.violations.is_empty() && report.faults.contains_key(BREAKS.name), "{report}");
    assert!(!on_madsim(client("pipeline/keeps-queue"), 40).violations.is_empty());
}

/// A node that exits in its first boot, and sends the others a message at each call and power loss.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Restless;

impl Protocol for Restless {
    types!(Disk = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.lost_power() {
            ctx.broadcast(ctx.others(), ());
        } else if !ctx.disk() {
            ctx.save(true);
            ctx.exit();
        }
        ctx.sync();
        Restless
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Call(call, ()) = input {
            ctx.broadcast(ctx.others(), ());
            ctx.reply(call, ());
        }
    }
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn exits_and_power_losses_work_together_with_plain_messages_over_connections() {
    let scenario = Scenario::<Restless>::new()
        .small(|world| world.nodes(3).clients(2).calls(3).crashes(2).torn(1).power_losses(2))
        .fifo()
        .schedule(|schedule| schedule.connections(true))
        .fault_budget(BREAKS, 1)
        .report_power_loss()
        .workload(|client| (client.node(), ()))
        .deployable();
    let report = on_madsim(scenario, 40);
    assert!(report.violations.is_empty(), "{report}");
    assert!(report.marks.contains(POWER_LOSS.name) && report.faults.contains_key(BREAKS.name));
}
