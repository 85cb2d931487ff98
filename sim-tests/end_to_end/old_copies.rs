//! Random protocols that send again and again, against a plain search that shares no code with the
//! testbed: it really keeps up to three copies of each message. What it finds violated must never
//! hold, and each counterexample must be a run.

use std::collections::HashMap;

use seedbed::check::{CheckOptions, Verdict};
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;

use crate::random::Feature::*;
use crate::random::{Dice, Instruction, Machine, Mix, Table, Trigger};

const NODES: usize = 3;
const STATES: u8 = 3;
const MESSAGES: u8 = 2;
const COPIES: u8 = 3;

/// The inputs besides messages.
const FIRED: u8 = MESSAGES;
const CALLED: u8 = MESSAGES + 1;

/// The plain search leaves out worlds with more states.
const WORLDS_MAX: usize = 5_000;

const CASES: usize = 100;

const REQUESTS: Mix = Mix {
    nodes: &[NODES as u8],
    phases: STATES,
    messages: MESSAGES,
    always: &[Requests, Timers, Resends, Cycles, HomeCalls],
    ..Mix::SMALL
};

/// Node 0 sends a message again and again until it is called, and then perhaps another one. The
/// others listen, and in some phases they answer.
fn random_world(dice: &mut Dice) -> Scenario<Machine> {
    let resends = |world: &Scenario<Machine>| {
        let reaction = &world.config[&(NodeId(0), 0, Trigger::Timer(0))];
        matches!(reaction[0], Instruction::Send(..)) && reaction.contains(&Instruction::Arm(0, 1))
    };
    let world = std::iter::repeat_with(|| REQUESTS.world(dice)).find(resends);
    world.expect("it has no end").crashes(dice.one_in(6).into())
}

/// Only node 0 arms its timer at its boot.
const ARMED: [bool; NODES] = [true, false, false];

/// A world of the plain search.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Plain {
    states: [u8; NODES],
    armed: [bool; NODES],
    is_up: [bool; NODES],
    crashes: u32,
    has_called: bool,
    is_open: bool,
    copies: [[u8; MESSAGES as usize]; NODES],
}

/// All worlds, and those after each; a step that is no fault is marked.
struct Graph {
    worlds: Vec<Plain>,
    next: Vec<Vec<(usize, bool)>>,
    /// Whether a message was left out that came with a change, because there were three copies.
    is_cut: bool,
}

fn plain_search(table: &Table, crashes: u32) -> Option<Graph> {
    let start = Plain {
        states: [0; NODES],
        armed: ARMED,
        is_up: [true; NODES],
        crashes,
        has_called: false,
        is_open: false,
        copies: [[0; MESSAGES as usize]; NODES],
    };
    let mut known = HashMap::from([(start.clone(), 0)]);
    let mut graph = Graph { worlds: vec![start], next: Vec::new(), is_cut: false };
    while graph.next.len() < graph.worlds.len() {
        let world = graph.worlds[graph.next.len()].clone();
        let mut after = Vec::new();
        for node in 0..NODES {
            inputs(table, &world, node, &mut after, &mut graph.is_cut);
            failures(&world, node, &mut after);
        }
        let edges = after.into_iter().map(|(world, is_step)| {
            let place = known.entry(world).or_insert_with_key(|world| {
                graph.worlds.push(world.clone());
                graph.worlds.len() - 1
            });
            (*place, is_step)
        });
        let edges = edges.collect();
        graph.next.push(edges);
        if graph.worlds.len() > WORLDS_MAX {
            return None;
        }
    }
    Some(graph)
}

/// The worlds after each input of a node.
fn inputs(
    table: &Table,
    world: &Plain,
    node: usize,
    after: &mut Vec<(Plain, bool)>,
    is_cut: &mut bool,
) {
    for input in 0..=CALLED {
        let mut next = world.clone();
        match input {
            FIRED if world.armed[node] => next.armed[node] = false,
            CALLED if node == 0 && !world.has_called && world.is_up[0] => {
                (next.has_called, next.is_open) = (true, true);
            }
            FIRED | CALLED => continue,
            msg if world.copies[node][usize::from(msg)] > 0 => {
                next.copies[node][usize::from(msg)] -= 1;
            }
            _ => continue,
        }
        if world.is_up[node] {
            let trigger = match input {
                FIRED => Trigger::Timer(0),
                CALLED => Trigger::Call,
                msg => Trigger::Message(msg),
            };
            let mut sends = Vec::new();
            for instruction in &table[&(NodeId(node as u8), world.states[node], trigger)] {
                match *instruction {
                    Instruction::Enter(state) => next.states[node] = state,
                    Instruction::Arm(..) => next.armed[node] = true,
                    Instruction::Disarm(_) => next.armed[node] = false,
                    Instruction::Answer => next.is_open &= node != 0,
                    Instruction::Send(to, msg) => sends.push((to.0, msg)),
                    other => panic!("this search does not know {other:?}"),
                }
            }
            let changes = next != *world;
            let mut is_full = false;
            for (to, msg) in &sends {
                let copies = &mut next.copies[usize::from(*to)][usize::from(*msg)];
                is_full |= *copies == COPIES;
                *copies = COPIES.min(*copies + 1);
            }
            // A timer that would only send need not fire.
            if is_full && !changes {
                continue;
            }
            *is_cut |= is_full;
        }
        after.push((next, true));
    }
}

/// The worlds after a crash and after a restart.
fn failures(world: &Plain, node: usize, after: &mut Vec<(Plain, bool)>) {
    let mut next = world.clone();
    next.states[node] = 0;
    if !world.is_up[node] {
        (next.is_up[node], next.armed[node]) = (true, ARMED[node]);
        after.push((next, true));
    } else if world.crashes > 0 {
        (next.is_up[node], next.armed[node], next.crashes) = (false, false, 0);
        next.is_open &= node != 0;
        after.push((next, false));
    }
}

impl Graph {
    /// Whether each world leads to a step of some kind, by steps that are no faults.
    fn lead_to(&self, is_wanted: impl Fn(&Plain, &Plain) -> bool) -> Vec<bool> {
        let mut back = vec![Vec::new(); self.worlds.len()];
        let (mut leads, mut found) = (vec![false; self.worlds.len()], Vec::new());
        for (from, steps) in self.next.iter().enumerate() {
            for (to, _) in steps.iter().filter(|(_, is_step)| *is_step) {
                back[*to].push(from);
                if !leads[from] && is_wanted(&self.worlds[from], &self.worlds[*to]) {
                    leads[from] = true;
                    found.push(from);
                }
            }
        }
        while let Some(world) = found.pop() {
            for from in &back[world] {
                if !std::mem::replace(&mut leads[*from], true) {
                    found.push(*from);
                }
            }
        }
        leads
    }

    /// Whether these states are possible, and whether the nodes may stay in them for ever.
    fn shows(&self, states: [u8; NODES]) -> (bool, bool) {
        let changes =
            self.lead_to(|one, other| (one.states, one.is_up) != (other.states, other.is_up));
        let is_so =
            |n: &usize| self.worlds[*n].states == states && self.worlds[*n].is_up == [true; NODES];
        let mut found = (0..self.worlds.len()).filter(is_so).peekable();
        let is_possible = found.peek().is_some();
        let rests = |n: usize| {
            let world = &self.worlds[n];
            !changes[n] && world.has_called && !world.is_open
        };
        (is_possible, found.any(rests))
    }

    fn has_stuck_call(&self) -> bool {
        let calls = |world: &Plain| (world.has_called, world.is_open);
        let goes_on = self.lead_to(|one, other| calls(one) != calls(other));
        (0..goes_on.len()).any(|n| self.worlds[n].is_open && !goes_on[n])
    }
}

/// How many violations the plain search found, and how often the checker came to no verdict.
#[derive(Debug, Default)]
struct Tally {
    violated: usize,
    undecided: usize,
}

impl Tally {
    /// Compares what the plain search found with the checker.
    fn compare(&mut self, scenario: Scenario<Machine>, is_violated: bool, what: &str) {
        let options = CheckOptions { states_max: Some(10_000), ..CheckOptions::default() };
        let scenario: AnyScenario = scenario.into();
        let found = scenario.check(&scenario.small, options).expect("it can be checked");
        match &found.verdict {
            Verdict::Holds => assert!(!is_violated, "{what}: {found}"),
            Verdict::Violated(violation) => {
                let file = super::file(&scenario, violation, (&found.params, &found.trace));
                let replayed = scenario.replay(&file).expect("the counterexample is a run");
                let property = replayed.violation.map(|it| it.property);
                assert_eq!(property.as_ref(), Some(&violation.property), "{what}: {found}");
            }
            Verdict::Incomplete { reason } if reason.contains("not pure") => {
                panic!("{what}: {found}")
            }
            _ => self.undecided += 1,
        }
        self.violated += usize::from(is_violated);
    }
}

#[test]
fn what_needs_old_copies_never_holds() {
    let mut dice = Dice::new(43);
    let mut tally = Tally::default();
    for case in 0..CASES {
        let world = random_world(&mut dice);
        let Some(plain) = plain_search(&world.config, world.params.faults.crashes) else {
            continue;
        };
        let states = [0; NODES].map(|_| dice.below(STATES));
        let differs = move |system: &System<Machine>| {
            let now: Vec<u8> = system.nodes().map(|node| node.phase).collect();
            now != states
        };
        let (is_possible, rests) = plain.shows(states);
        let what = |kind: &str| format!("case {case}, {kind}, {states:?}");
        let always = world.clone().may_block().always("never so", differs);
        tally.compare(always, is_possible, &what("always"));
        if !plain.is_cut {
            let ends = world.clone().may_block().in_the_end("not so in the end", differs);
            tally.compare(ends, rests, &what("in the end"));
            tally.compare(world, plain.has_stuck_call(), &what("calls"));
        }
    }
    println!("{tally:?}");
    assert!(tally.violated > 10 && tally.undecided < CASES, "{tally:?}");
}
