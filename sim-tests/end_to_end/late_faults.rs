//! A seed may have a fault at any point of its run, also after the last reply.

use seedbed::prelude::*;
use seedbed::run::{Runner, SimulateReport};
use seedbed::scenario::AnyScenario;
use seedbed::simulate::{self, SimulateOptions};
use seedbed::world::{ActionKind, Budget, Clocks, Faults};

use super::simulated;
use crate::toys::{N0, N1, Toy, idle, quiet, toys};

/// How often node 0 sends a message, long after it has answered the only call.
const ROUNDS: u32 = 60;

/// Node 0 answers a call at once, and then sends node 1 the number of each round. In each round it
/// also arms timer 1, which a scenario may call rare.
fn rounds(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Call(call, _) => {
            ctx.reply(call, 0);
            ctx.arm(0, 5);
        }
        Fired(0) if toy.log.len() < ROUNDS as usize => {
            toy.log.push(0);
            ctx.send(N1, toy.log.len() as u8);
            ctx.arm(0, 5);
            ctx.arm(1, 1);
        }
        _ => {}
    }
}

fn with_one(budget: Budget) -> Scenario<Toy> {
    let mut faults = Faults { crashes: u32::from(budget == Budget::Torn), ..Faults::default() };
    *faults.of(budget) = 1;
    let timed = Params { clocks: Clocks::Perfect, delay: Some((1, 2)), jump: 1, ..quiet(2) };
    let params = Params { clients: 1, faults, ..timed };
    let scenario = toys(params, idle, rounds);
    if budget == Budget::RareTimers { scenario.rare(|timer| *timer == 1) } else { scenario }
}

#[test]
#[ignore = "slow"]
fn each_kind_of_fault_happens_in_each_part_of_a_run() {
    use Budget::*;
    for budget in [Losses, Duplicates, Partitions, Crashes, Torn, Pauses, Jumps, RareTimers] {
        let instance = with_one(budget).instance();
        let mut sixths = [0; 6];
        for seed in 0..1_000 {
            let trace = simulate::run(&instance, seed).trace();
            let is_it = |n: &usize| *Faults::spent(&trace[*n..=*n]).of(budget) > 0;
            let Some(fault) = (0..trace.len()).find(is_it) else { continue };
            let fires = |did: ActionKind| matches!(did, ActionKind::Fire(N0, _));
            let timers = if budget == RareTimers { 1 } else { 2 };
            let round = trace[..fault].iter().filter(|action| fires(action.did)).count() / timers;
            sixths[(round * 6 / ROUNDS as usize).min(5)] += 1;
        }
        assert!(sixths.iter().all(|runs| *runs >= 10), "{budget:?}: {sixths:?}");
    }
}

#[test]
fn a_slow_call_may_be_cancelled_late() {
    let slow = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Cancel(_) => toy.calls.clear(),
        Call(call, _) => {
            toy.calls.push(call);
            ctx.arm(0, 5);
        }
        _ if toy.calls.is_empty() => {}
        _ if toy.log.len() == ROUNDS as usize => ctx.reply(toy.calls.remove(0), 0),
        _ => {
            toy.log.push(0);
            ctx.arm(0, 5);
        }
    };
    let params = Params { clocks: Clocks::Perfect, clients: 1, ..quiet(1) }.cancels(1);
    let scenario = toys(params, idle, slow).each_node("cancels come early", |node| {
        !node.calls.is_empty() || !(40..50).contains(&node.log.len())
    });
    let report = simulated(&scenario.into(), 0..400);
    assert!(!report.violations.is_empty() && report.unrefined.is_empty(), "{report}");
}

fn on(runner: Runner, scenario: Scenario<Toy>, seeds: u64) -> SimulateReport {
    let scenario = AnyScenario::from(scenario);
    let options = SimulateOptions {
        seeds: 0..seeds,
        jobs: 1,
        until_failure: false,
        refine: 20,
        check_determinism: false,
        progress: false,
    };
    scenario.simulate(&scenario.small, runner, &options).expect("it can be simulated")
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn both_runners_crash_a_node_late_in_its_run() {
    let late = with_one(Budget::Crashes).monitor("no late crash", 0, |sent, event| match event {
        Event::Crashed(_) if *sent > ROUNDS / 2 => Err("it is late".to_owned()),
        _ => {
            *sent += u32::from(matches!(event, Event::Sent(..)));
            Ok(())
        }
    });
    for runner in [Runner::Fast, Runner::Madsim] {
        let report = on(runner, late.clone(), 100);
        assert!(report.violations.len() >= 5 && report.unrefined.is_empty(), "{report}");
    }
}

#[test]
fn the_report_says_how_the_faults_were_spread() {
    let report = on(Runner::Fast, with_one(Budget::Pauses), 300);
    let note = report.notes.iter().find_map(|it| it.strip_prefix("faults in each quarter"));
    let counts = note.expect("there is a note").split(|c: char| !c.is_ascii_digit());
    let counts: Vec<u64> = counts.flat_map(str::parse).collect();
    assert!(counts.len() == 5 && counts.iter().all(|count| *count > 10), "{report}");
    assert_eq!(counts[..4].iter().sum::<u64>(), report.faults["pauses"]);
    assert!(!report.to_string().contains("little happened"), "{report}");
}

#[test]
fn a_pass_in_which_little_happened_says_so() {
    let answers = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Call(call, _) = input {
            ctx.reply(call, 0);
        }
    };
    let params = Params { clients: 1, calls: 5, ..quiet(2) }.losses(1).pauses(1);
    let report = on(Runner::Fast, toys(params, idle, answers), 50).to_string();
    assert!(report.contains("little happened: 50 runs had"), "{report}");
    assert!(report.contains("no run had losses, although the budgets allow it"), "{report}");
}
