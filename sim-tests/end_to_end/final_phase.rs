//! The final phase, on a replicated set: every engine reads at each node only after the system has
//! settled, and a shrunk trace still does.

use std::collections::BTreeSet;

use seedbed::check::Verdict;
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Clocks, FINAL_PHASE, Links};
use seedbed::simulate::{Campaign, Scheduler};
use seedbed::trace::shrink::ShrinkOptions;

use super::{checked, checked_twice};

const COMPLETE: &str = "a final read has every acknowledged element";

type Set = BTreeSet<u32>;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Gossip {
    /// An element is sent once.
    Once,
    /// The whole set is sent again and again.
    Periodic,
    /// A replica also counts its rounds, so it never becomes quiescent.
    Counted,
    /// Like `Counted`, and each message is echoed for ever, so the messages in flight grow slowly.
    Echoed,
    /// After the first round, the next one is always due at once, so time stands still.
    Zeno,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Op {
    Add(u32),
    Read,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Replica {
    set: Set,
    round: u8,
}

impl Protocol for Replica {
    types!(Config = Gossip, Msg = Set, Disk = Set, Op = Op, Ret = Set);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if *ctx.config != Gossip::Once {
            ctx.arm((), 2);
        }
        Replica { set: ctx.disk().clone(), round: 0 }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, op) => {
                if let Op::Add(element) = op {
                    self.set.insert(element);
                    ctx.save(self.set.clone());
                    ctx.broadcast(ctx.others(), Set::from([element]));
                }
                ctx.reply(call, self.set.clone());
            }
            Recv(from, set) if *ctx.config == Gossip::Echoed => ctx.send(from, set),
            Recv(_, set) if !set.is_subset(&self.set) => {
                self.set.extend(set);
                ctx.save(self.set.clone());
            }
            Fired(()) => {
                let counts = matches!(ctx.config, Gossip::Counted | Gossip::Echoed);
                self.round = (self.round + u8::from(counts)) % 3;
                if *ctx.config == Gossip::Zeno {
                    ctx.arm((), 0);
                } else {
                    ctx.broadcast(ctx.others(), self.set.clone());
                    ctx.arm((), 2);
                }
            }
            _ => {}
        }
    }
}

fn replicas(gossip: Gossip) -> Scenario<Replica> {
    Scenario::<Replica>::with_config(gossip)
        .nodes(2)
        .workload(|client| (client.node(), Op::Add(client.unique())))
        .final_calls(|_| [Op::Read])
        .monitor(COMPLETE, (Set::new(), false), |(acknowledged, is_final), event| {
            match event {
                Event::Marked(_, mark) => *is_final |= mark.of(FINAL_PHASE).is_some(),
                Event::Ended(_, Outcome::Ok(set)) if !*is_final => acknowledged.extend(set),
                Event::Ended(_, Outcome::Ok(set)) if !set.is_superset(acknowledged) => {
                    return Err(format!("{set:?} lacks some of {acknowledged:?}"));
                }
                _ => {}
            }
            Ok(())
        })
}

fn timed(gossip: Gossip) -> Scenario<Replica> {
    replicas(gossip).clients(1).clocks(Clocks::Perfect).delay(0..=1)
}

/// Sixty seeds of the large world under all schedulers, each tested to be a path of the model.
fn seeds(scenario: Scenario<Replica>) -> seedbed::run::SimulateReport {
    let campaign = Campaign::of_seeds(0..60).scheduler(Scheduler::Mix).refine().keep_going();
    let report = AnyScenario::from(scenario).campaign(&campaign).expect("the world fits");
    assert!(report.unrefined.is_empty(), "{report}");
    report
}

#[track_caller]
fn assert_holds(scenario: Scenario<Replica>) {
    let report = checked_twice(scenario.clone());
    assert_eq!(report.verdict, Verdict::Holds, "{report}");
    let report = seeds(scenario);
    assert!(report.violations.is_empty() && report.undecided.is_empty(), "{report}");
    assert!(report.marks.contains(FINAL_PHASE.name), "{report}");
}

#[test]
#[ignore = "slow"]
fn final_calls_wait_for_quiescence() {
    assert_holds(replicas(Gossip::Once).partitions(1).pauses(1));
    assert_holds(replicas(Gossip::Periodic).losses(1).crashes(1).torn(1));
    assert_holds(replicas(Gossip::Periodic).clients(1).links(Links::Fifo).losses(1));
    assert_holds(timed(Gossip::Periodic).losses(1).crashes(1));
}

#[test]
fn a_shrunk_trace_keeps_its_final_phase() {
    let lossy = replicas(Gossip::Once).losses(1).large(|world| world.nodes(3).calls(4).losses(3));
    let expected = [
        "start",
        "p0#0 calls Add(1) at n0",
        "lost: {1} from n0 to n1",
        "p0#1 calls Read at n0",
        "p0#2 calls Read at n1",
    ];
    assert_eq!(checked_twice(lossy.clone().clients(1)).trace, expected);
    let scenario = AnyScenario::from(lossy.clone());
    let failure = seeds(lossy).violations.remove(0).file(&scenario.name);
    let options = ShrinkOptions { steps_max: 20_000, states_max: 0 };
    let shrunk = scenario.shrink(&failure, options).expect("it can be shrunk");
    // Without the loss, a read that comes too early would violate the property in fewer steps.
    assert_eq!(shrunk.best().trace, expected);
}

#[test]
fn no_fault_happens_in_the_final_phase() {
    let scenario =
        replicas(Gossip::Periodic).crashes(1).monitor("calm", false, |is_final, event| {
            *is_final |= matches!(event, Event::Marked(..));
            match event {
                Event::Crashed(node) if *is_final => Err(format!("{node} crashes")),
                _ => Ok(()),
            }
        });
    assert_holds(scenario);
}

#[test]
fn a_stated_delay_replaces_quiescence() {
    let after = |units| timed(Gossip::Counted).losses(1).schedule(|it| it.final_delay(units));
    // A round takes 2 units and a message 1, and the loss of a round restarts the countdown.
    assert_holds(after(4));
    let hasty = checked_twice(after(1));
    assert_eq!(hasty.verdict.violation().map(|it| &*it.property), Some(COMPLETE), "{hasty}");
    assert!(hasty.file().is_some_and(|file| file.from == "check --set final_delay=1"));
}

#[test]
fn a_final_phase_that_never_begins_is_no_pass() {
    let restless = timed(Gossip::Counted);
    let report = checked(&restless.clone().into());
    assert!(report.to_string().contains("set `final_delay`"), "{report}");
    assert_eq!(report.verdict.word(), "incomplete");
    let report = AnyScenario::from(restless).campaign(&Campaign::of_seeds(0..1));
    let report = report.expect("the world fits");
    assert!(report.undecided[0].1.contains("does not become quiescent"), "{report}");
}

/// Each round adds two messages, and delivers all of them as often as there are messages.
#[test]
fn a_slow_flood_keeps_the_final_phase_from_beginning() {
    let scenario = AnyScenario::from(replicas(Gossip::Echoed).clients(1));
    let report = scenario.campaign(&Campaign::of_seeds(0..1)).expect("the world fits");
    assert!(report.undecided[0].1.contains("does not become quiescent"), "{report}");
}

#[test]
fn a_final_phase_needs_a_workload() {
    let refusal = |scenario: Scenario<Replica>| scenario.instance().fits().unwrap_err().to_string();
    let without = Scenario::<Replica>::with_config(Gossip::Once).final_calls(|_| [Op::Read]);
    assert!(refusal(without).ends_with("the final phase needs a workload that makes calls"));
    assert!(refusal(replicas(Gossip::Once).clients(0)).contains("needs `clients`"));
    let off = replicas(Gossip::Once).losses(1).schedule(|it| it.final_phase(false));
    assert_eq!(checked(&off.into()).verdict, Verdict::Holds);
}

/// To see that time stands still, the test for quiescence lists the enabled actions.
#[test]
fn the_wait_for_a_final_phase_ends_if_time_stands_still() {
    let report = checked(&timed(Gossip::Zeno).into());
    assert!(report.verdict.violation().is_some(), "{report}");
}
