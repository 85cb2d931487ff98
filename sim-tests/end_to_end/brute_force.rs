//! Random protocols on FIFO links and unsynced disks, against a search that shares no code with the
//! testbed. It keeps real queues of up to four messages, and the list of all unsynced saves.

use std::collections::{BTreeSet, HashSet, VecDeque};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::check::{CheckOptions, Verdict};
use seedbed::prelude::*;
use seedbed::run::CheckReport;
use seedbed::scenario::AnyScenario;

use super::simulated;

const STATES: u8 = 3;
const MESSAGES: u8 = 2;
const TIMERS: u8 = 2;
const QUEUE_MAX: usize = 4;
const WORLDS_MAX: usize = 40_000;

/// What a node does in a state with a message or a timer.
#[derive(Clone, Debug, Default)]
struct Rule {
    next: u8,
    saves: Vec<u8>,
    syncs: bool,
    sends: Option<u8>,
    /// Whether the timer that fired is armed again.
    repeats: bool,
}

/// A protocol of two nodes, and its faults. A node boots in the state that its disk holds.
#[derive(Clone, Debug)]
struct Table {
    rules: Vec<Rule>,
    losses: u32,
    crashes: u32,
    lost_saves: u32,
}

impl Table {
    fn rule(&self, node: usize, state: u8, input: u8) -> &Rule {
        let row = node * usize::from(STATES) + usize::from(state);
        &self.rules[row * usize::from(MESSAGES + TIMERS) + usize::from(input)]
    }

    /// With `retransmits`, timers send again and again. Otherwise nodes save, and crash.
    fn random(rng: &mut ChaCha8Rng, retransmits: bool) -> Table {
        let mut below = |n: u8| (rng.next_u32() % u32::from(n)) as u8;
        let mut rules = Vec::new();
        for (node, state) in (0..2).flat_map(|node| (0..STATES).map(move |state| (node, state))) {
            for input in 0..MESSAGES + TIMERS {
                let is_timer = input >= MESSAGES;
                let repeats = retransmits && is_timer && below(3) > 0;
                // Only node 1 answers, so no two nodes answer each other for ever.
                let sends = (is_timer || node == 1) && below(2) == 0;
                let stays = repeats || retransmits && sends && !is_timer || below(3) == 0;
                let saves = if retransmits { 0 } else { below(3) };
                rules.push(Rule {
                    next: if stays { state } else { below(STATES) },
                    saves: (0..saves).map(|_| below(STATES)).collect(),
                    syncs: !retransmits && below(4) == 0,
                    sends: sends.then(|| below(MESSAGES)),
                    repeats,
                });
            }
        }
        let crashes = if retransmits { 0 } else { 2 };
        Table { rules, losses: (below(3) == 0).into(), crashes, lost_saves: crashes / 2 }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Party {
    state: u8,
    /// The state in which it booted.
    first: u8,
}

impl Protocol for Party {
    types!(Config = Table, Msg = u8, Timer = u8, Disk = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        timers_of(ctx.me.index(), ctx.config).for_each(|timer| ctx.arm(timer, 1));
        Party { state: *ctx.disk(), first: *ctx.disk() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let input = match input {
            Recv(_, msg) => msg,
            Fired(timer) => MESSAGES + timer,
            _ => return,
        };
        let rule = ctx.config.rule(ctx.me.index(), self.state, input);
        self.state = rule.next;
        rule.saves.iter().for_each(|disk| ctx.save(*disk));
        if rule.syncs {
            ctx.sync();
        }
        if let Some(msg) = rule.sends {
            ctx.send(NodeId(1 - ctx.me.0), msg);
        }
        if rule.repeats {
            ctx.arm(input - MESSAGES, 1);
        }
    }
}

/// The timers that a node arms at its boot. Worlds with crashes have fewer, to stay small.
fn timers_of(node: usize, table: &Table) -> std::ops::Range<u8> {
    0..if table.crashes > 0 { 1 - node as u8 } else { TIMERS - node as u8 }
}

/// A node of the brute-force search.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct PlainNode {
    /// Its state and the state in which it booted, if it is up.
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
        let disk = own.unsynced.last().copied().unwrap_or(own.durable);
        own.running = Some((disk, disk));
        own.timers = timers_of(node, table).collect();
    }

    fn step(mut self, node: usize, input: u8, table: &Table) -> PlainWorld {
        let own = &mut self.nodes[node];
        let Some((state, _)) = &mut own.running else { return self };
        let rule = table.rule(node, *state, input);
        *state = rule.next;
        own.unsynced.extend(&rule.saves);
        if rule.syncs {
            own.durable = own.unsynced.drain(..).next_back().unwrap_or(own.durable);
        }
        if input >= MESSAGES && !rule.repeats {
            own.timers.remove(&(input - MESSAGES));
        }
        self.nodes[1 - node].inbox.extend(rule.sends);
        self
    }

    fn successors(&self, node: usize, table: &Table) -> Vec<PlainWorld> {
        let own = &self.nodes[node];
        let changed = |change: &dyn Fn(&mut PlainWorld)| {
            let mut next = self.clone();
            change(&mut next);
            next
        };
        let fired = own.timers.iter().map(|timer| self.clone().step(node, MESSAGES + timer, table));
        let mut all = Vec::from_iter(fired);
        if let Some(msg) = own.inbox.front() {
            all.push(
                changed(&|next| _ = next.nodes[node].inbox.pop_front()).step(node, *msg, table),
            );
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
fn brute_force(table: &Table) -> Option<BTreeSet<View>> {
    let Table { losses, crashes, lost_saves, .. } = *table;
    let mut start = PlainWorld { nodes: Default::default(), losses, crashes, lost_saves };
    (0..2).for_each(|node| start.boot(node, table));
    let (mut seen, mut waiting) = (HashSet::from([start.clone()]), vec![start]);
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

fn view(system: &System<'_, Party>) -> View {
    [0, 1].map(NodeId).map(|node| {
        (system.state(node).map(|party| (party.state, party.first)), *system.durable(node))
    })
}

/// The scenario whose property says that all views are allowed ones.
fn scenario(table: &Table, allows: impl Fn(&View) -> bool + Send + Sync + 'static) -> AnyScenario {
    let scenario = Scenario::<Party>::with_config(table.clone()).nodes(2).clients(0).fifo();
    let scenario =
        scenario.losses(table.losses).crashes(table.crashes).lost_saves(table.lost_saves);
    scenario.always("the view is allowed", move |system| allows(&view(system))).into()
}

fn checked(scenario: &AnyScenario) -> CheckReport {
    let options = CheckOptions { states_max: Some(300_000), ..CheckOptions::default() };
    scenario.check(&scenario.small, options).expect("it can be checked")
}

/// How the cases of a test came out.
#[derive(Debug, Default)]
struct Tally {
    /// The checker proved that there are no other views than those of the brute-force search.
    proved: usize,
    /// It needed more than one search for that.
    retransmitting: usize,
    /// It found a run to a view that needs longer queues.
    longer: usize,
}

/// The checker finds each sampled view, proves that there are no others, and no seed has another.
fn compare(retransmits: bool, cases: usize) -> Tally {
    let (mut rng, mut tally) = (ChaCha8Rng::seed_from_u64(58), Tally::default());
    for case in 0..cases {
        let table = Table::random(&mut rng, retransmits);
        let Some(views) = brute_force(&table) else { continue };
        for wanted in views.iter().copied().rev().step_by(views.len().div_ceil(6)) {
            let scenario = scenario(&table, move |view| *view != wanted);
            let report = checked(&scenario);
            let file = report.file().unwrap_or_else(|| panic!("case {case}, {wanted:?}: {report}"));
            assert_eq!(scenario.adapted(&file).expect("it is a run").1, None, "case {case}");
        }
        // What is durable after a power loss that loses nothing is no other behaviour.
        let running: BTreeSet<_> = views.iter().map(|view| view.map(|node| node.0)).collect();
        let scenario = scenario(&table, move |view| running.contains(&view.map(|node| node.0)));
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
fn retransmissions_on_fifo_links_agree_with_real_queues() {
    let tally = compare(true, 120);
    assert!(tally.retransmitting > 60 && tally.longer < 6, "{tally:?}");
}

#[test]
fn unsynced_saves_agree_with_a_list_of_all_of_them() {
    let tally = compare(false, 60);
    assert!(tally.proved > 40 && tally.longer == 0, "{tally:?}");
}
