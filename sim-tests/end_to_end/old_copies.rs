//! Random protocols that send again and again, against a plain search that shares no code with the
//! testbed: it really keeps up to three copies of each message. What it finds violated must never
//! hold, and each counterexample must be a run.

use std::collections::HashMap;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::check::{CheckOptions, Verdict};
use seedbed::prelude::*;
use seedbed::scenario::AnyScenario;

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

/// What a node does in a state with an input.
#[derive(Clone, Debug, Default)]
struct Rule {
    next: u8,
    sends: Vec<(u8, u8)>,
    /// Arms the timer, or disarms it.
    arms: Option<bool>,
    answers: bool,
}

#[derive(Clone, Debug)]
struct Table {
    rules: Vec<Rule>,
    armed: [bool; NODES],
    crashes: u8,
}

impl Table {
    fn rule(&self, node: usize, state: u8, input: u8) -> &Rule {
        &self.rules[(node * usize::from(STATES) + usize::from(state)) * 4 + usize::from(input)]
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Party {
    state: u8,
    open: Option<CallId>,
}

impl Protocol for Party {
    types!(Config = Table, Msg = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.config.armed[ctx.me.index()] {
            ctx.arm((), 1);
        }
        Party { state: 0, open: None }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let input = match input {
            Recv(_, msg) => msg,
            Fired(()) => FIRED,
            Call(call, ()) => {
                self.open = Some(call);
                CALLED
            }
            Cancel(_) => return,
        };
        let rule = ctx.config.rule(ctx.me.index(), self.state, input).clone();
        self.state = rule.next;
        rule.sends.iter().for_each(|(to, msg)| ctx.send(NodeId(*to), *msg));
        match rule.arms {
            Some(true) => ctx.arm((), 1),
            Some(false) => ctx.disarm(()),
            None => {}
        }
        if let Some(call) = self.open.take_if(|_| rule.answers) {
            ctx.reply(call, ());
        }
    }
}

/// Node 0 sends message 0 again and again until it is called, and then perhaps message 1. The
/// others listen, and in some tables they answer.
fn random_table(rng: &mut ChaCha8Rng) -> Table {
    let mut below = |n: u8| (rng.next_u32() % u32::from(n)) as u8;
    let receivers =
        |which: u8| -> Vec<u8> { [vec![1], vec![2], vec![1, 2]][usize::from(which)].clone() };
    let (first, then) = (receivers(below(3)), receivers(below(3)));
    let (answers, is_told) = (below(3) == 0, below(4) > 0);
    let mut rules = Vec::new();
    for node in 0..NODES as u8 {
        for state in 0..STATES {
            for input in 0..=CALLED {
                let still = Rule { next: state, ..Rule::default() };
                let to_all = |to: &[u8], msg| to.iter().map(|to| (*to, msg)).collect();
                rules.push(match input {
                    FIRED if node == 0 => {
                        Rule { sends: to_all(&first, 0), arms: Some(true), ..still }
                    }
                    CALLED => {
                        let sends = if is_told { to_all(&then, 1) } else { Vec::new() };
                        Rule { next: 1, sends, arms: Some(false), answers: !answers }
                    }
                    _ if node == 0 => Rule { answers: below(2) == 0, ..still },
                    _ => {
                        // An answer that came with a change could be in flight any number of times.
                        let again = answers && below(3) == 0;
                        let sends = if again { vec![(0, below(MESSAGES))] } else { Vec::new() };
                        let next = if again { state } else { below(STATES) };
                        Rule { next, sends, arms: None, answers: false }
                    }
                });
            }
        }
    }
    Table { rules, armed: [true, false, false], crashes: u8::from(below(6) == 0) }
}

/// A world of the plain search.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Plain {
    states: [u8; NODES],
    armed: [bool; NODES],
    is_up: [bool; NODES],
    crashes: u8,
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

fn plain_search(table: &Table) -> Option<Graph> {
    let start = Plain {
        states: [0; NODES],
        armed: table.armed,
        is_up: [true; NODES],
        crashes: table.crashes,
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
            failures(table, &world, node, &mut after);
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
            let rule = table.rule(node, world.states[node], input);
            next.states[node] = rule.next;
            next.armed[node] = rule.arms.unwrap_or(next.armed[node]);
            next.is_open &= node != 0 || !rule.answers;
            let changes = next != *world;
            let mut is_full = false;
            for (to, msg) in &rule.sends {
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
fn failures(table: &Table, world: &Plain, node: usize, after: &mut Vec<(Plain, bool)>) {
    let mut next = world.clone();
    next.states[node] = 0;
    if !world.is_up[node] {
        (next.is_up[node], next.armed[node]) = (true, table.armed[node]);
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
    fn compare(&mut self, scenario: Scenario<Party>, is_violated: bool, what: &str) {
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
    let mut rng = ChaCha8Rng::seed_from_u64(43);
    let mut tally = Tally::default();
    for case in 0..CASES {
        let table = random_table(&mut rng);
        let Some(plain) = plain_search(&table) else { continue };
        let states = [0; NODES].map(|_| (rng.next_u32() % u32::from(STATES)) as u8);
        let world = Scenario::<Party>::with_config(table.clone()).named("parties").nodes(3);
        let world = world.clients(1).crashes(table.crashes.into()).workload(|_| (NodeId(0), ()));
        let differs = move |system: &System<Party>| {
            let now: Vec<u8> = system.nodes().map(|node| node.state).collect();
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
