//! Random protocols on FIFO links and unsynced disks, against a search that shares no code with the
//! testbed. It keeps real queues of up to four messages, and the list of all unsynced saves.

use std::collections::{BTreeSet, VecDeque};

use seedbed::check::{CheckOptions, Verdict};
use seedbed::prelude::*;
use seedbed::run::CheckReport;
use seedbed::scenario::AnyScenario;

use super::simulated;
use crate::hashing::StateSet;
use crate::random::Feature::*;
use crate::random::{Dice, Instruction, Machine, Mix, Table, Trigger};
use crate::random_cases::is_needed;

const QUEUE_MAX: usize = 4;
const WORLDS_MAX: usize = 4_000;

/// Timers send again and again.
const RETRANSMITTING: Mix = Mix {
    clients: &[0],
    timers: 2,
    always: &[Requests, Timers, Resends, Cycles, Fifo],
    sometimes: &[(Losses, 33)],
    ..Mix::SMALL
};

/// Nodes save, and have fewer timers, so that worlds with crashes stay small.
const SAVING: Mix = Mix {
    timers: 1,
    always: &[Requests, Timers, Disks, BootPhases, Cycles, Fifo],
    ..RETRANSMITTING
};

/// A node of the brute-force search.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct PlainNode {
    /// The node's state and the state in which it booted, if it is up.
    running: Option<(u8, u8)>,
    timers: BTreeSet<u8>,
    durable: u8,
    unsynced: Vec<u8>,
    inbox: VecDeque<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct PlainWorld {
    nodes: [PlainNode; 2],
    losses: u32,
    crashes: u32,
    lost_saves: u32,
}

/// What the property of a test can see: each node's state and first state, and its durable disk.
type View = [(Option<(u8, u8)>, u8); 2];

impl PlainWorld {
    fn boot(&mut self, node: usize, table: &Table) {
        let own = &mut self.nodes[node];
        own.running = Some((own.unsynced.last().copied().unwrap_or(own.durable), 0));
        self.react(node, Trigger::Boot, table);
    }

    fn react(&mut self, node: usize, trigger: Trigger, table: &Table) {
        use Instruction::*;
        let Some((mut phase, mut first)) = self.nodes[node].running else { return };
        for instruction in &table[&(NodeId(node as u8), phase, trigger)] {
            let own = &mut self.nodes[node];
            match *instruction {
                Enter(next) => phase = next,
                NoteBoot => first = phase,
                Save => own.unsynced.push(phase),
                Sync => own.durable = own.unsynced.drain(..).next_back().unwrap_or(own.durable),
                Arm(timer, _) => _ = own.timers.insert(timer),
                Send(to, message) => self.nodes[to.index()].inbox.push_back(message),
                // These worlds have no calls.
                Answer => {}
                other => panic!("this search does not know {other:?}"),
            }
        }
        self.nodes[node].running = Some((phase, first));
    }

    fn successors(&self, node: usize, table: &Table) -> Vec<PlainWorld> {
        let own = &self.nodes[node];
        let changed = |change: &dyn Fn(&mut PlainWorld)| {
            let mut next = self.clone();
            change(&mut next);
            next
        };
        let mut all = Vec::from_iter(own.timers.iter().map(|timer| {
            changed(&|next| {
                next.nodes[node].timers.remove(timer);
                next.react(node, Trigger::Timer(*timer), table);
            })
        }));
        if let Some(msg) = own.inbox.front() {
            all.push(changed(&|next| {
                next.nodes[node].inbox.pop_front();
                next.react(node, Trigger::Message(*msg), table);
            }));
        }
        for place in (0..own.inbox.len()).filter(|_| self.losses > 0) {
            all.push(changed(&|next| {
                next.nodes[node].inbox.remove(place);
                next.losses -= 1;
            }));
        }
        if own.running.is_none() {
            all.push(changed(&|next| next.boot(node, table)));
        } else if self.crashes > 0 {
            let mut down = self.clone();
            down.crashes -= 1;
            down.nodes[node].running = None;
            down.nodes[node].timers.clear();
            for kept in (0..own.unsynced.len()).filter(|_| self.lost_saves > 0) {
                // The testbed leaves out a power loss that changes nothing that the node reads.
                let durable = own.unsynced[..kept].last().copied().unwrap_or(own.durable);
                let mut next = down.clone();
                next.lost_saves -= 1;
                next.nodes[node].durable = durable;
                next.nodes[node].unsynced.clear();
                all.extend((Some(&durable) != own.unsynced.last()).then_some(next));
            }
            all.push(down);
        }
        all
    }
}

/// The views of all worlds with short queues; `None` if there are too many worlds.
fn brute_force(world: &Scenario<Machine>) -> Option<BTreeSet<View>> {
    let (table, faults) = (&world.config, &world.params.faults);
    let (losses, crashes, lost_saves) = (faults.losses, faults.crashes, faults.lost_saves);
    let mut start = PlainWorld { nodes: Default::default(), losses, crashes, lost_saves };
    (0..2).for_each(|node| start.boot(node, table));
    let (mut seen, mut waiting) = (StateSet::from_iter([start.clone()]), vec![start]);
    while let Some(world) = waiting.pop() {
        for next in (0..2).flat_map(|node| world.successors(node, table)) {
            let fits = next.nodes.iter().all(|node| node.inbox.len() <= QUEUE_MAX);
            if fits && seen.insert(next.clone()) {
                waiting.push(next);
            }
        }
        if seen.len() > WORLDS_MAX {
            return None;
        }
    }
    let view = |world: &PlainWorld| world.nodes.each_ref().map(|it| (it.running, it.durable));
    Some(seen.iter().map(view).collect())
}

fn view(system: &System<'_, Machine>) -> View {
    [0, 1]
        .map(NodeId)
        .map(|node| (system.state(node).map(|it| (it.phase, it.boot_phase)), *system.durable(node)))
}

/// The scenario whose property says that all views are allowed ones.
fn scenario(
    world: &Scenario<Machine>,
    allows: impl Fn(&View) -> bool + Send + Sync + 'static,
) -> AnyScenario {
    world.clone().always("the view is allowed", move |system| allows(&view(system))).into()
}

fn checked(scenario: &AnyScenario) -> CheckReport {
    let options = CheckOptions { states_max: Some(300_000), ..CheckOptions::default() };
    scenario.check(&scenario.small, options).expect("it can be checked")
}

/// How the cases of a test came out.
#[derive(Debug, Default)]
struct Tally {
    /// The cases in which the checker proved that there are no other views than those of the
    /// brute-force search.
    proved: usize,
    /// The proved cases in which the checker needed more than one search.
    retransmitting: usize,
    /// The cases in which the checker found a run to a view that needs longer queues.
    longer: usize,
}

/// The checker finds each sampled view, proves that there are no others, and no seed has another.
fn compare(mix: Mix, crashes: u32, has_enough: fn(&Tally) -> bool) -> Tally {
    let (mut dice, mut tally) = (Dice::new(58), Tally::default());
    for case in 0.. {
        if !is_needed(case, 60, has_enough(&tally)) {
            break;
        }
        let world = mix.world(&mut dice).crashes(crashes).power_losses(crashes / 2);
        let Some(views) = brute_force(&world) else { continue };
        for wanted in views.iter().copied().rev().step_by(views.len().div_ceil(6)) {
            let scenario = scenario(&world, move |view| *view != wanted);
            let report = checked(&scenario);
            let file = report.file().unwrap_or_else(|| panic!("case {case}, {wanted:?}: {report}"));
            assert_eq!(scenario.adapted(&file).expect("it is a run").1, None, "case {case}");
        }
        // What is durable after a power loss that loses nothing is no other behaviour.
        let running: BTreeSet<_> = views.iter().map(|view| view.map(|node| node.0)).collect();
        let scenario = scenario(&world, move |view| running.contains(&view.map(|node| node.0)));
        let report = checked(&scenario);
        if report.verdict == Verdict::Holds {
            let seeds = simulated(&scenario, 0..10);
            assert!(
                seeds.violations.is_empty() && seeds.unrefined.is_empty(),
                "case {case}: {seeds}"
            );
            tally.proved += 1;
            tally.retransmitting += usize::from(report.has_standing);
        } else if let Some(file) = report.file() {
            assert_eq!(scenario.adapted(&file).expect("it is a run").1, None, "case {case}");
            tally.longer += 1;
        } else {
            let is_idle = matches!(report.verdict, Verdict::Vacuous { .. }) && views.len() == 1;
            assert!(is_idle, "case {case}: {report}");
        }
    }
    tally
}

#[test]
#[ignore = "slow"]
fn retransmissions_on_fifo_links_agree_with_real_queues() {
    let tally = compare(RETRANSMITTING, 0, |it| it.retransmitting > 60);
    assert!(tally.retransmitting > 60 && tally.longer < 6, "{tally:?}");
}

#[test]
fn unsynced_saves_agree_with_a_list_of_all_of_them() {
    let tally = compare(SAVING, 2, |it| it.proved > 40);
    assert!(tally.proved > 40 && tally.longer == 0, "{tally:?}");
}
