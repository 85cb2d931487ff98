//! Dead messages and equal partitions, on random protocols: the reduced search finds what the full
//! one does, and the same nodes as a plain search of the world's own relation. Each rule is needed.

use std::collections::{BTreeSet, HashSet};
use std::sync::{Arc, Mutex};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::check::reduce::{InjectedBug, Reduce};
use seedbed::check::{CheckOptions, Checked, Verdict, check};
use seedbed::prelude::*;
use seedbed::scenario::Interchange;
use seedbed::world::{Clocks, InFlight, Instance, PartitionKind, Renaming, World};

use crate::random_cases::times;

const STATES: u8 = 4;
const MESSAGES: u8 = 3;

/// A reaction to an input in a state. States only rise, so what is ignored often stays so.
#[derive(Clone, Debug)]
struct Rule {
    rises: u8,
    /// By chance it does nothing at all.
    perhaps: bool,
    tells: Option<u8>,
    saves: bool,
    answers: bool,
}

/// A protocol, by state and input: messages, a timer, a call. `None` ignores the input.
type Table = Vec<Option<Rule>>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Ratchet {
    state: u8,
    open: Option<CallId>,
}

impl Protocol for Ratchet {
    types!(Config = Table, Msg = u8, Disk = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        Ratchet { state: *ctx.disk(), open: None }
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
        let Some(rule) = &ctx.config[usize::from(self.state * (MESSAGES + 2) + column)] else {
            return;
        };
        if rule.perhaps && ctx.choose(2) == 1 {
            return;
        }
        let before = self.state;
        self.state = (before + rule.rises).min(STATES - 1);
        let is_heartbeat = column == MESSAGES && rule.rises == 0;
        if is_heartbeat {
            ctx.arm((), 1);
        }
        if let Some(msg) = rule.tells.filter(|_| is_heartbeat || self.state > before) {
            ctx.broadcast(ctx.others(), msg);
        }
        if rule.saves && self.state > before {
            ctx.save(self.state);
        }
        self.open.take_if(|_| rule.answers).into_iter().for_each(|call| ctx.reply(call, ()));
    }
}

impl Interchange for Ratchet {
    fn renamed(&self, _: &Renaming) -> Self {
        self.clone()
    }
}

fn below(rng: &mut ChaCha8Rng, n: u8) -> u8 {
    (rng.next_u32() % u32::from(n)) as u8
}

/// A world without properties.
fn random_world(rng: &mut ChaCha8Rng) -> Scenario<Ratchet> {
    let mut rule = |n: u8| {
        (n == MESSAGES || below(rng, 2) == 0).then(|| Rule {
            rises: [0, 1, 1, 1, 1, 2, 2][usize::from(below(rng, 7))],
            perhaps: below(rng, 8) == 0,
            tells: (below(rng, 5) > 0).then(|| below(rng, MESSAGES)),
            saves: below(rng, 2) == 0,
            answers: below(rng, 3) > 0,
        })
    };
    let table = (0..STATES * (MESSAGES + 2)).map(&mut rule).collect();
    let (nodes, clients) = (2 + u32::from(below(rng, 5) == 0), u32::from(below(rng, 2)));
    let mut params =
        Params { nodes, clients, calls: 1 + u32::from(below(rng, 2)), ..Params::default() };
    params.partition_kinds = vec![PartitionKind::Split, PartitionKind::Isolate];
    params.in_flight = [InFlight::Held, InFlight::Dropped][usize::from(below(rng, 2))];
    let it = &mut params.faults;
    for budget in
        [&mut it.losses, &mut it.duplicates, &mut it.partitions, &mut it.crashes, &mut it.pauses]
    {
        *budget = u32::from(below(rng, 4) == 0);
    }
    if below(rng, 10) == 0 {
        (params.clocks, params.delay) = (Clocks::Perfect, Some((0, 1)));
    }
    let world = Scenario::<Ratchet>::with_config(table).params(params).interchangeable(1..);
    world.workload(|_| (NodeId(0), ()))
}

/// A world with one kind of property.
pub fn random_instance(rng: &mut ChaCha8Rng) -> Arc<Instance> {
    let (world, bad) = (random_world(rng), 2 + below(rng, 5));
    let is_fine =
        move |system: &System<Ratchet>| system.nodes().map(|it| it.state).sum::<u8>() != bad;
    let scenario = match below(rng, 7) {
        0 => world,
        1 => world.calls_return(),
        2 => world.may_block().in_the_end("ends well", is_fine),
        3 => world.may_block().eventually("gets there", move |system| !is_fine(system)),
        4 => world.may_block().always("loses nothing", move |it| it.left.losses > 0 || is_fine(it)),
        _ => world.may_block().each_pair("apart", move |one, other| one.state + other.state != bad),
    };
    scenario.instance()
}

fn found(instance: &Arc<Instance>, reduce: Reduce, injected_bug: InjectedBug) -> Checked {
    let states_max = Some(15_000);
    check(instance, CheckOptions { reduce, injected_bug, states_max, ..CheckOptions::default() })
}

/// The full search, if it ends.
fn full(instance: &Arc<Instance>) -> Option<Checked> {
    Some(found(instance, Reduce::None, InjectedBug::None)).filter(|found| match &found.verdict {
        Verdict::Incomplete { reason } if reason.contains("not pure") => panic!("{reason}"),
        verdict => !matches!(verdict, Verdict::Incomplete { .. }),
    })
}

fn gist(found: &Checked) -> impl PartialEq + std::fmt::Debug {
    (&found.verdict, &found.trace, found.cycle)
}

#[test]
fn verdicts_and_traces_are_those_of_the_full_search() {
    let (mut rng, mut violated, mut smaller) = (ChaCha8Rng::seed_from_u64(45), 0, 0);
    for case in 0..500 * times() {
        let instance = random_instance(&mut rng);
        let Some(full) = full(&instance) else { continue };
        let [dead, all] =
            [Reduce::Dead, Reduce::All].map(|by| found(&instance, by, InjectedBug::None));
        assert_eq!(gist(&dead), gist(&full), "case {case}");
        assert_eq!(gist(&all), gist(&full), "case {case} with every reduction");
        assert!(dead.states <= full.states || !full.exhausted, "case {case}");
        violated += u32::from(full.verdict.violation().is_some());
        smaller += u32::from(dead.states < full.states);
    }
    assert!(violated > 100 && smaller > 100, "{violated} are violated, {smaller} are smaller");
}

/// In this world a call makes a message dead. So the call must not sleep after that is lost.
#[test]
fn sleep_sets_leave_out_no_state_in_which_a_dead_message_was_lost() {
    let mut rng = ChaCha8Rng::seed_from_u64(45);
    let instance = (0..=5_719).map(|_| random_instance(&mut rng)).last().expect("there is one");
    let found = [Reduce::None, Reduce::Dead, Reduce::All].map(|by| {
        let found = found(&instance, by, InjectedBug::None);
        assert_eq!(found.verdict, Verdict::Holds);
        found.states
    });
    assert_eq!(found, [227, 120, 120]);
}

/// The states of all nodes that can be reached, by `enabled` and `apply` alone.
#[expect(clippy::mutable_key_type, reason = "the read set is no part of a world")]
fn plain_search(instance: &Arc<Instance>) -> Option<BTreeSet<String>> {
    let mut open: Vec<_> = World::starts(instance).map(|(world, _)| world).collect();
    let mut seen: HashSet<_> = open.iter().cloned().collect();
    while let Some(world) = open.pop() {
        let next = world.enabled().into_iter().map(|it| world.after(&it).expect("it is enabled"));
        open.extend(next.filter(|next| seen.insert(next.clone())));
        if seen.len() > 2_000 || world.waiting.flights.len() > 12 {
            return None;
        }
    }
    Some(seen.iter().map(|world| states(&System::of(&world.system))).collect())
}

fn states(system: &System<Ratchet>) -> String {
    format!("{:?}", system.nodes().map(|node| (node.id, node.state())).collect::<Vec<_>>())
}

#[test]
fn the_nodes_reach_what_they_reach_in_a_plain_search() {
    let (mut rng, mut reduced) = (ChaCha8Rng::seed_from_u64(46), 0);
    for case in 0..200 * times() {
        let seen = Arc::new(Mutex::new(BTreeSet::new()));
        let noted = Arc::clone(&seen);
        let world = random_world(&mut rng).may_block().always("is noted", move |system| {
            noted.lock().expect("nothing panics").insert(states(system));
            true
        });
        let Some(plain) = plain_search(&world.instance()) else { continue };
        let found = check(&world.instance(), CheckOptions::default());
        assert_eq!(*seen.lock().expect("nothing panics"), plain, "case {case}");
        reduced += u32::from(found.reduction.is_some());
    }
    assert!(reduced > 40, "only {reduced} are reduced");
}

#[test]
fn each_rule_for_dead_messages_is_needed() {
    use InjectedBug::*;
    for bug in [IgnoredIsDead, NobodyReadsBudgets, TrustsTheEnd] {
        let mut rng = ChaCha8Rng::seed_from_u64(47);
        let is_noticed = (0..3_000).any(|_| {
            let instance = random_instance(&mut rng);
            // On a graph that lacks states, no cycle can be followed.
            let has_graph = instance.liveness().next().is_some() && bug != TrustsTheEnd;
            let Some(full) = full(&instance).filter(|_| !has_graph) else { return false };
            gist(&found(&instance, Reduce::Dead, bug)) != gist(&full)
        });
        assert!(is_noticed, "{bug:?} is not noticed");
    }
}

/// A node ignores the answer to its own message, until a crash makes it forget that it has asked.
#[test]
fn a_crash_revives_a_message() {
    let rule =
        |rises, tells| Some(Rule { rises, perhaps: false, tells, saves: false, answers: false });
    let mut table = vec![rule(2, Some(1)), rule(3, None), None, rule(1, Some(0))];
    table.resize(usize::from(STATES * (MESSAGES + 2)), None);
    let world = Scenario::<Ratchet>::with_config(table).nodes(2).clients(0).crashes(1);
    let instance = world.always("low", |it| it.nodes().all(|node| node.state < 3)).instance();
    let full = full(&instance).expect("it is small");
    assert_eq!(gist(&found(&instance, Reduce::Dead, InjectedBug::None)), gist(&full));
    assert_ne!(gist(&found(&instance, Reduce::Dead, InjectedBug::NoFaultRevives)), gist(&full));
}

#[test]
fn what_is_dropped_does_not_depend_on_threads() {
    let catalogue = models::scenarios();
    for name in ["abd/single-writer", "paxos/single-decree", "term-election/majority"] {
        let scenario = seedbed::scenario::named(&catalogue, name).expect("it is listed");
        let [one, four] = [1, 4].map(|threads| {
            let options = CheckOptions { threads, ..CheckOptions::default() };
            let found = check(&scenario.instance(&scenario.small), options);
            (found.reduction.expect("something is dropped"), found.depth)
        });
        assert_eq!(one, four, "{name}");
    }
}

#[test]
fn among_three_nodes_splits_and_isolated_nodes_are_explored_once() {
    use PartitionKind::{Isolate, Split};
    let states = |kinds: &[PartitionKind], reduce| {
        let silent = vec![None; usize::from(STATES * (MESSAGES + 2))];
        let mut world = Scenario::<Ratchet>::with_config(silent).nodes(3).clients(0).partitions(1);
        world.params.partition_kinds = kinds.to_vec();
        found(&world.instance(), reduce, InjectedBug::None).states
    };
    // Each of three timers has fired or not: before, during and after the partition.
    assert_eq!(states(&[Split, Isolate], Reduce::None), 8 * (1 + 6 + 1));
    assert_eq!(states(&[Split, Isolate], Reduce::Dead), 8 * (1 + 3 + 1));
}
