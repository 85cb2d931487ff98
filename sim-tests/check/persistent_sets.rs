//! Persistent sets and quorum steps, on random protocols: they prove what the full search proves
//! and nothing else, and so does a plain search of the world's own relation. Each rule is needed.

use std::collections::HashSet;
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::check::reduce::{InjectedBug, Reduce};
use seedbed::check::{CheckOptions, Checked, Verdict, check};
use seedbed::prelude::*;
use seedbed::world::{Clocks, Ignored, InFlight, Instance, Links, World};

use crate::random_cases::times;

const STATES: u8 = 4;
const MESSAGES: u8 = 2;
const SHORTCUTS: [Reduce; 2] = [Reduce::Persistent, Reduce::Quorum];

/// A reaction to an input in a state.
#[derive(Clone, Debug)]
struct Rule {
    /// The states that it may choose.
    next: Vec<u8>,
    sends: Vec<(NodeId, u8)>,
    arms: bool,
    answers: bool,
}

/// A protocol, by node, state and input: messages, a timer, a call. `None` ignores the input.
type Table = Vec<Vec<Vec<Option<Rule>>>>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Relay {
    state: u8,
    open: Option<CallId>,
}

impl Protocol for Relay {
    types!(Config = Table, Msg = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        Relay { state: 0, open: None }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let column = match input {
            Recv(_, msg) => msg,
            Fired(()) => MESSAGES,
            Call(call, ()) | Cancel(call) => {
                self.open = Some(call);
                MESSAGES + 1
            }
        };
        let rules = &ctx.config[ctx.me.index()][usize::from(self.state)];
        let Some(rule) = &rules[usize::from(column)] else { return };
        self.state = rule.next[ctx.choose(rule.next.len() as u32) as usize];
        rule.sends.iter().for_each(|(to, msg)| ctx.send(*to, *msg));
        if rule.arms {
            ctx.arm((), 1);
        }
        self.open.take_if(|_| rule.answers).into_iter().for_each(|call| ctx.reply(call, ()));
    }
}

struct Dice(ChaCha8Rng);

impl Dice {
    fn below(&mut self, n: u8) -> u8 {
        (self.0.next_u32() % u32::from(n)) as u8
    }

    fn one_in(&mut self, n: u8) -> bool {
        self.below(n) == 0
    }

    /// Only a step to a higher state sends anything, unless it passes a message on. So few worlds
    /// are endless.
    fn rule(&mut self, (me, nodes): (u8, u8), state: u8, column: u8) -> Option<Rule> {
        let is_timer = column == MESSAGES;
        if self.one_in(3) && (!is_timer || me > 0) {
            return None;
        }
        let (is_last, mut next) = (state + 1 == STATES, Vec::new());
        for _ in 0..1 + u8::from(self.one_in(6)) {
            next.push((state + 1 + self.below(4) / 3).min(STATES - 1));
        }
        let count = if is_last { u8::from(!is_timer && self.one_in(8)) } else { self.below(5) / 2 };
        let mut send = || (NodeId((me + 1 + self.below(5) / 4) % nodes), self.below(MESSAGES));
        let sends = (0..count.max(u8::from(is_timer && state == 0))).map(|_| send()).collect();
        Some(Rule { next, sends, arms: self.one_in(8), answers: self.one_in(2) })
    }

    /// A world without properties.
    fn world(&mut self) -> Scenario<Relay> {
        let nodes = 2 + self.below(5) / 2;
        let mut rules = |me, state| {
            Vec::from_iter((0..MESSAGES + 2).map(|it| self.rule((me, nodes), state, it)))
        };
        let table =
            (0..nodes).map(|me| (0..STATES).map(|state| rules(me, state)).collect()).collect();
        let clients = u32::from(self.below(3));
        let mut params = Params { nodes: nodes.into(), clients, calls: 1, ..Params::default() };
        let it = &mut params.faults;
        for budget in [&mut it.losses, &mut it.duplicates, &mut it.partitions, &mut it.crashes] {
            *budget = u32::from(self.one_in(10));
        }
        (it.pauses, it.torn) = (self.one_in(20).into(), self.one_in(4).into());
        params.in_flight = [InFlight::Held, InFlight::Dropped][usize::from(self.below(2))];
        params.links = [Links::Unordered, Links::Fifo][usize::from(self.below(2))];
        params.ignored = [Ignored::UsedUp, Ignored::Deferred][usize::from(self.one_in(4))];
        if self.one_in(30) {
            (params.clocks, params.delay) = (Clocks::Perfect, Some((0, 1)));
        }
        let world = Scenario::<Relay>::with_config(table).params(params);
        world.workload(|client| (client.node(), ()))
    }

    /// A node with one of its states.
    fn spot(&mut self, nodes: u32) -> (NodeId, u8) {
        (NodeId(self.below(nodes as u8)), self.below(STATES))
    }

    /// A world with a property that few states violate.
    fn instance(&mut self) -> Arc<Instance> {
        let world = self.world();
        let spots = [(); 2].map(|()| self.spot(world.params.nodes));
        let is_fine = move |system: &System<Relay>| {
            !spots.iter().all(|spot| system.nodes().any(|it| (it.id, it.state) == *spot))
        };
        let quiet = world.clone().may_block();
        let scenario = match self.below(10) {
            0 | 1 => world,
            2 => world.calls_return(),
            3 => quiet.always("apart", is_fine),
            4 | 5 => quiet.in_the_end("ends apart", is_fine),
            6 => quiet.each_node("stays away", move |it| (it.id, it.state) != spots[0]),
            7 => quiet.monitor("n1 does not begin", None, |first, event| match event {
                Event::Sent(from, ..) if first.get_or_insert(*from).0 == 1 => Err("it does".into()),
                _ => Ok(()),
            }),
            _ => quiet.each_pair("apart", move |one, two| {
                [(one.id, one.state), (two.id, two.state)] != spots
            }),
        };
        scenario.instance()
    }
}

fn dice(seed: u64) -> Dice {
    Dice(ChaCha8Rng::seed_from_u64(seed))
}

fn found(instance: &Arc<Instance>, reduce: Reduce, injected_bug: InjectedBug) -> Checked {
    let states_max = Some(if reduce == Reduce::None { 5_000 } else { 50_000 });
    check(instance, CheckOptions { reduce, injected_bug, states_max, ..CheckOptions::default() })
}

/// The full search, if it ends.
fn full(instance: &Arc<Instance>) -> Option<Checked> {
    let found = found(instance, Reduce::None, InjectedBug::None);
    match &found.verdict {
        Verdict::Incomplete { reason } if reason.contains("not pure") => panic!("{reason}"),
        Verdict::Incomplete { .. } => None,
        _ => Some(found),
    }
}

fn gist(found: &Checked) -> impl PartialEq + std::fmt::Debug {
    (&found.verdict, &found.trace, found.cycle)
}

#[test]
fn verdicts_and_traces_are_those_of_the_full_search() {
    let (mut dice, mut violated, mut smaller) = (dice(45), 0, [0, 0]);
    for case in 0..500 * times() {
        let instance = dice.instance();
        let Some(full) = full(&instance) else { continue };
        let dead = found(&instance, Reduce::Dead, InjectedBug::None);
        for (by, smaller) in SHORTCUTS.into_iter().zip(&mut smaller) {
            let found = found(&instance, by, InjectedBug::None);
            assert_eq!(gist(&found), gist(&full), "case {case} by {by:?}");
            assert!(found.states <= full.states || !full.exhausted, "case {case} by {by:?}");
            *smaller += u32::from(found.states < dead.states);
        }
        violated += u32::from(full.verdict.violation().is_some());
    }
    assert!(violated > 100 && smaller.iter().all(|it| *it > 30), "{violated}, {smaller:?}");
}

/// The states that two nodes can have at once, by `enabled` and `after` alone.
fn plain_search(instance: &Arc<Instance>) -> Option<HashSet<[(NodeId, u8); 2]>> {
    let mut open: Vec<_> = World::starts(instance).map(|(world, _)| world).collect();
    let (mut seen, mut pairs) = (HashSet::<_>::from_iter(open.clone()), HashSet::new());
    while let Some(world) = open.pop() {
        let system = System::<Relay>::of(&world.system);
        let spots = || system.nodes().map(|it| (it.id, it.state));
        pairs.extend(spots().flat_map(|one| spots().map(move |two| [one, two])));
        let next = world.enabled().into_iter().map(|it| world.after(&it).expect("it is enabled"));
        open.extend(next.filter(|next| seen.insert(next.clone())));
        if seen.len() > 1_000 || world.waiting.flights.len() > 12 {
            return None;
        }
    }
    Some(pairs)
}

#[test]
fn two_nodes_meet_where_they_meet_in_a_plain_search() {
    let (mut dice, mut verdicts) = (dice(46), [0, 0]);
    for case in 0..100 * times() {
        let world = dice.world().may_block();
        let Some(plain) = plain_search(&world.instance()) else { continue };
        for spots in [(); 4].map(|()| [NodeId(0), NodeId(1)].map(|it| (it, dice.below(STATES)))) {
            let apart = world.clone().each_pair("apart", move |one, two| {
                [(one.id, one.state), (two.id, two.state)] != spots
            });
            for by in SHORTCUTS {
                let holds =
                    found(&apart.instance(), by, InjectedBug::None).verdict == Verdict::Holds;
                assert_eq!(holds, !plain.contains(&spots), "case {case} by {by:?}: {spots:?}");
                verdicts[usize::from(holds)] += 1;
            }
        }
    }
    assert!(verdicts.iter().all(|it| *it > 100), "{verdicts:?}");
}

/// Each bug comes with the seed of a world that shows it.
#[test]
fn each_rule_is_needed() {
    use InjectedBug::*;
    let persistent = [
        (NoFaultComes, 4_991),
        (ReadsNothingShared, 30),
        (SeesOneStepAhead, 933),
        (NoneUsedUp, 15_436),
        (NoPairSees, 2_264),
    ];
    let quorum = [(NobodySeesSilence, 58), (NoSilenceBlocks, 176)];
    for (by, bugs) in SHORTCUTS.into_iter().zip([&persistent[..], &quorum]) {
        bugs.iter().for_each(|(bug, seed)| assert_hides(&dice(*seed).instance(), by, *bug));
    }
}

fn assert_hides(instance: &Arc<Instance>, by: Reduce, bug: InjectedBug) {
    let full = full(instance).expect("it is small");
    assert!(full.verdict.violation().is_some(), "{bug:?}");
    assert_eq!(gist(&found(instance, by, InjectedBug::None)), gist(&full), "{bug:?}");
    assert_eq!(found(instance, by, bug).verdict, Verdict::Holds, "{bug:?} is not noticed");
}

/// The first node goes round in circles by itself, and the second breaks something.
#[test]
fn no_node_is_put_off_for_ever() {
    let mut table = vec![vec![vec![None; 4]; 4]; 2];
    let again = |next| rule(next, []).map(|rule| Rule { arms: true, ..rule });
    (table[0][0][2], table[0][1][2], table[1][0][2]) = (again(1), again(0), rule(3, []));
    let world = Scenario::<Relay>::with_config(table).nodes(2).clients(0);
    let world = world.each_node("low", |it| it.state < 3);
    assert_hides(&world.instance(), Reduce::Persistent, InjectedBug::NoProviso);
}

/// A node sends two messages. Its neighbour must have both or none, and a partition can drop one.
#[test]
fn a_partition_can_tell_what_has_arrived() {
    let mut table = vec![vec![vec![None; 4]; 4]; 2];
    table[0][0][2] = rule(1, [(1, 0), (1, 1)]);
    (table[1][0][2], table[1][1][0], table[1][2][1]) = (rule(1, []), rule(2, []), rule(3, []));
    let world = Scenario::<Relay>::with_config(table).nodes(2).clients(0).fifo().partitions(1);
    let world = world.in_flight(InFlight::Dropped).may_block();
    let has_half = |it: &System<Relay>| it.nodes().any(|it| (it.id.0, it.state) == (1, 2));
    let world = world.in_the_end("both or none", move |system| !has_half(system));
    assert_hides(&world.instance(), Reduce::Quorum, InjectedBug::NoFaultComes);
}

fn rule(next: u8, sends: impl IntoIterator<Item = (u8, u8)>) -> Option<Rule> {
    let sends = sends.into_iter().map(|(to, msg)| (NodeId(to), msg)).collect();
    Some(Rule { next: vec![next], sends, arms: false, answers: false })
}

fn states(table: Table, reduce: Reduce, threads: usize) -> usize {
    let nodes = table.len() as u32;
    let world = Scenario::<Relay>::with_config(table).nodes(nodes).clients(0).may_block();
    let world = world.each_node("low", |it| it.state < STATES);
    let found = check(&world.instance(), CheckOptions { reduce, threads, ..Default::default() });
    assert_eq!(found.verdict, Verdict::Holds);
    found.states
}

/// Each node of a ring sends the next one a message, and waits for its own before it does so again.
#[test]
fn a_ring_needs_one_run() {
    const NODES: u8 = 6;
    let node = |me: u8| {
        let (next, mut rules) = ([((me + 1) % NODES, 0)], vec![vec![None; 4]; 4]);
        (rules[0][2], rules[1][0], rules[2][0]) = (rule(1, next), rule(2, next), rule(3, []));
        rules
    };
    let states = |reduce, threads| states((0..NODES).map(node).collect(), reduce, threads);
    assert_eq!(states(Reduce::Dead, 1), 730);
    assert_eq!([1, 2].map(|threads| states(Reduce::Persistent, threads)), [1 + 3 * 6; 2]);
}

/// A node asks four others, and tells them once three have answered.
#[test]
fn a_majority_answers_at_once() {
    let mut table = vec![vec![vec![None; 4]; 4]; 5];
    let all = |msg| (1..5).map(move |to| (to, msg));
    table[0][0][2] = rule(1, all(0));
    (table[0][1][0], table[0][2][0]) = (rule(2, []), rule(3, all(1)));
    table[1..].iter_mut().for_each(|rules| rules[0][0] = rule(1, [(0, 0)]));
    let states = |reduce| states(table.clone(), reduce, 1);
    assert_eq!([Reduce::None, Reduce::Dead, Reduce::Quorum].map(states), [1_168, 960, 448]);
}
