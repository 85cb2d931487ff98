//! Mistakes that lose data on real disks. The checker and seeds find each, and its trace replays.

use seedbed::files::{FSYNC_FAILURES, FULL_DISKS, FileError, FileSystem, Files};
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;
use seedbed::simulate::{Campaign, Scheduler};
use seedbed::trace::shrink::ShrinkOptions;

use super::checked;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Mistake {
    None,
    /// The file has its name before it has its header.
    NamesEarly,
    /// A boot that finds a torn record exits.
    RefusesTornRecord,
    /// `truncate` is taken to reserve space.
    TrustsHole,
    /// The last record of a batch is taken to prove the first.
    TrustsEndOfBatch,
    /// What can be read after a failed `fsync` is taken to stay.
    TrustsReadBack,
    /// The marker of a clean shutdown is durable before the data.
    MarksEarly,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Store {
    acknowledged: usize,
}

fn durably(name: &str, ctx: &mut Context<Store>) -> Result<(), FileError> {
    ctx.create(name)?;
    ctx.append(name, 0)?;
    ctx.fsync(name)?;
    ctx.fsync_dir()
}

fn intact(ctx: &mut Context<Store>) -> usize {
    ctx.read("data").unwrap().iter().flatten().count()
}

impl Protocol for Store {
    types!(Config = Mistake, Disk = Files<u8>);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let mistake = *ctx.config;
        if !ctx.exists("data") {
            let name = if mistake == Mistake::NamesEarly { "data" } else { "new" };
            durably(name, ctx).and_then(|()| ctx.rename(name, "data")).unwrap();
        }
        ctx.fsync_dir().unwrap();
        let records = ctx.read("data").unwrap();
        assert!(records.first() == Some(&Ok(0)), "there is no header");
        if records.iter().any(Result::is_err) {
            assert!(!ctx.exists("clean"), "a record is torn after a clean shutdown");
            assert!(records.last() != Some(&Ok(2)), "a batch lacks its beginning");
            if mistake == Mistake::RefusesTornRecord {
                ctx.exit();
            }
        }
        if mistake == Mistake::MarksEarly {
            ctx.fsync("data").unwrap();
        }
        Store { acknowledged: 0 }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(call, ()) = input else { return };
        if *ctx.config == Mistake::TrustsHole {
            ctx.truncate("data", 2).unwrap();
            ctx.overwrite("data", 1, 1).expect("the space is reserved");
            return ctx.reply(call, ());
        }
        ctx.append("data", 1).unwrap();
        match *ctx.config {
            Mistake::TrustsEndOfBatch => _ = ctx.append("data", 2).and_then(|()| ctx.fsync("data")),
            Mistake::TrustsReadBack => {
                assert!(intact(ctx) > self.acknowledged, "an acknowledged record is gone");
                _ = ctx.fsync("data");
                self.acknowledged = intact(ctx);
            }
            Mistake::MarksEarly => {
                durably("clean", ctx).unwrap();
                ctx.exit();
            }
            _ => ctx.fsync("data").unwrap(),
        }
        ctx.reply(call, ());
    }
}

fn store(mistake: Mistake) -> Scenario<Store> {
    let world = Scenario::<Store>::with_config(mistake).named("store").files();
    world.nodes(1).clients(1).calls(1).workload(|_| (NodeId(0), ())).large(|world| world)
}

/// Asserts that the checker and seeds find a violation, and that the checker's report has a text.
#[track_caller]
fn assert_found<P: Protocol>(scenario: Scenario<P>, text: &str) {
    let report = Vec::from_iter(scenario.check().to_string().split_whitespace()).join(" ");
    assert!(report.contains(text), "{report}");
    let scenario = AnyScenario::from(scenario);
    let shortest = checked(&scenario).file().unwrap_or_else(|| panic!("{report}"));
    let campaign = Campaign::of_seeds(0..5_000).scheduler(Scheduler::Mix).refine().jobs(1);
    let seeds = scenario.campaign(&campaign).expect("it runs");
    assert!(seeds.unrefined.is_empty() && !seeds.violations.is_empty(), "{seeds}");
    let of_seed = seeds.violations[0].file(&scenario.name);
    let options = ShrinkOptions { steps_max: 500, states_max: 2_000 };
    let shrunk = scenario.shrink(&of_seed, options).expect("it can be shrunk");
    for file in [&shortest, &of_seed, &shrunk.smallest, shrunk.best()] {
        assert_eq!(scenario.replay(file).expect("it is a run").violation, shortest.violation);
    }
}

#[test]
fn a_store_without_a_mistake_holds() {
    let store = store(Mistake::None).crashes(2).torn(2).power_losses(2);
    store.check().assert_holds();
    let campaign = Campaign::of_seeds(0..100).scheduler(Scheduler::Mix).refine().jobs(1);
    store.campaign(campaign).assert_holds();
}

#[test]
fn a_crash_in_the_first_boot_leaves_a_file_without_a_header() {
    let store = store(Mistake::NamesEarly).crashes(1).torn(1);
    assert_found(store, "start; n0 boots, and crashes before append(data)");
}

#[test]
fn a_torn_record_keeps_a_node_from_starting() {
    let store = store(Mistake::RefusesTornRecord).crashes(1).torn(1).power_losses(1);
    assert_found(store, "n0 exits in every boot");
}

#[test]
fn a_write_into_a_hole_finds_the_disk_full() {
    assert_found(store(Mistake::TrustsHole).fault_budget(FULL_DISKS, 1), "with a full disk");
}

#[test]
fn a_failed_fsync_writes_only_the_end_of_a_batch() {
    let store = store(Mistake::TrustsEndOfBatch).fault_budget(FSYNC_FAILURES, 1).crashes(1);
    assert_found(store.power_losses(1), "fails: record 1 of data did not reach the disk");
}

#[test]
fn a_record_that_was_read_back_is_evicted() {
    let store = store(Mistake::TrustsReadBack).calls(2).fault_budget(FSYNC_FAILURES, 1);
    assert_found(store, "an acknowledged record is gone");
}

#[test]
fn the_power_fails_after_a_clean_shutdown() {
    assert_found(store(Mistake::MarksEarly).crashes(1).power_losses(1), "n0 loses power");
}

/// A node without files, whose boot exits if a function says so.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Exits;

type Boot = fn(&mut Context<Exits>) -> bool;

impl Protocol for Exits {
    types!(Config = Boot, Disk = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if (*ctx.config)(ctx) {
            ctx.exit();
        }
        Exits
    }

    fn step(&mut self, _: Input<Self>, _: &mut Context<Self>) {}
}

fn counts_boots(ctx: &mut Context<Exits>, period: u8) -> u8 {
    let boots = (*ctx.disk() + 1) % period;
    ctx.save(boots);
    boots
}

#[test]
fn a_node_must_not_exit_in_every_boot() {
    let cases: [(Boot, bool); 6] = [
        (|_| true, true),
        (|ctx| ctx.choose(2) < 2, true),
        (|ctx| counts_boots(ctx, 3) < 3, true),
        (|ctx| ctx.choose(2) == 0, false),
        (|ctx| counts_boots(ctx, 4) < 3, false),
        (|ctx| ctx.now() < 2, false),
    ];
    for (number, (boot, never_starts)) in cases.into_iter().enumerate() {
        let world = Scenario::<Exits>::with_config(boot).nodes(1).clients(0).large(|it| it);
        for report in [world.check().to_string(), world.simulate(0..3).to_string()] {
            assert_eq!(report.contains("exits in every boot"), never_starts, "{number}: {report}");
        }
    }
}

#[test]
fn a_node_that_exits_in_more_boots_than_are_tried_is_no_pass() {
    let boot: Boot = |ctx| counts_boots(ctx, 200) < 200;
    let world = Scenario::<Exits>::with_config(boot).nodes(1).clients(0).large(|it| it);
    let checked = world.check();
    assert!(checked.to_string().contains("incomplete"), "{checked}");
    for report in [checked.to_string(), world.simulate(0..3).to_string()] {
        assert!(report.contains("n0 exits in each of 1000 boots"), "{report}");
    }
}
