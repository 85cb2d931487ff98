//! Liveness properties. The checker is compared with brute force on small random graphs and with
//! stateright's own `eventually`, and fairness is tested for each kind of step.

use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use stateright::{Checker, Model, Property as Expectation};

use models::scenarios;
use seedbed::check::{CheckOptions, Checked, Search, Verdict};
use seedbed::prelude::*;
use seedbed::protocol::Checkable;
use seedbed::scenario::named;
use seedbed::scenario::{Property, Scenario, System};
use seedbed::stateright::check;
use seedbed::trace::{self, liveness};
use seedbed::world::{Clocks, Instance, Params, PartitionKind};

use crate::toys::{N0, N1, Toy, idle, quiet, toys};

/// For each state, the next state by each label, and the labels that this step arms anew, one bit
/// each.
type Graph = Vec<[Option<(u8, u8)>; LABELS]>;

const LABELS: usize = 3;

/// A graph as a node. The node's state is a state of the graph. Its timers are the labels, so
/// fairness applies to each label, until a step arms it anew. Label 0 sets a mark. A call to the
/// node never returns.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Walker(u8);

/// Whether a label is enabled in a state.
fn enables(graph: &Graph, state: u8, label: u8) -> bool {
    graph[usize::from(state)][usize::from(label)].is_some()
}

impl Protocol for Walker {
    types!(Config = Graph, Timer = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let graph = ctx.config;
        let enabled = (0..LABELS as u8).filter(|label| enables(graph, 0, *label));
        enabled.for_each(|label| ctx.arm(label, 1));
        Walker(0)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let graph = ctx.config;
        let Input::Fired(label) = input else { return };
        let before = self.0;
        let edge = graph[usize::from(before)][usize::from(label)];
        let (to, anew) = edge.expect("only labels with an edge are armed");
        self.0 = to;
        if label == 0 {
            ctx.mark("zero", 0);
        }
        for other in 0..LABELS as u8 {
            let waits = other != label && enables(graph, before, other);
            match enables(graph, to, other) {
                true if !waits || anew >> other & 1 == 1 => ctx.arm(other, 1),
                false if waits => ctx.disarm(other),
                _ => {}
            }
        }
    }
}

fn walker(graph: &Graph, liveness: Property<Walker>) -> Scenario<Walker> {
    let params = Params { clients: 1, calls: 1, ..quiet(1) };
    // `always_reachable` needs an unfinished client: this one waits forever.
    let clients = u32::from(liveness.name() == "possible");
    Scenario::with_config(graph.clone())
        .params(params.clients(clients))
        .workload(|_| (NodeId(0), ()))
        .property(liveness)
        .may_block()
}

fn at(system: &System<'_, Walker>) -> u8 {
    system.state(N0).expect("it is up").0
}

fn checked<P: Checkable>(scenario: Scenario<P>) -> Checked {
    checked_on(&scenario.instance(), 1)
}

/// Checks a world. A lasso must also be a violation when it is replayed.
fn checked_on(instance: &Arc<Instance>, threads: usize) -> Checked {
    let found = check(instance, CheckOptions { threads, ..Default::default() });
    if let Verdict::Violated(violation) = &found.verdict {
        let words = instance.trace(&found.trace);
        let replayed = trace::replay(instance, &words).expect("it can be replayed");
        let liveness = instance.liveness().find(|(_, name, _)| *name == violation.property);
        let liveness = liveness.expect("no other property is violated");
        let shown = liveness::violation(&replayed.path, found.cycle, liveness);
        assert!(shown.is_some(), "{violation} {words:?} {:?}", found.cycle);
    }
    found
}

fn holds<P: Checkable>(scenario: Scenario<P>) -> bool {
    match checked(scenario).verdict {
        Verdict::Holds | Verdict::Vacuous { .. } => true,
        Verdict::Violated(_) => false,
        Verdict::Incomplete { reason } => panic!("{reason}"),
    }
}

/// The brute-force oracle. It tries every set of states that a run may visit infinitely often.
struct Oracle<'a> {
    graph: &'a Graph,
    /// Whether the run may take label 0 infinitely often.
    zero: bool,
}

impl Oracle<'_> {
    fn edges(&self, from: usize) -> impl Iterator<Item = (usize, usize)> + '_ {
        let edges = self.graph[from].iter().enumerate();
        edges.filter_map(|(label, to)| Some((label, usize::from((*to)?.0))))
    }

    /// Whether a step arms a label anew.
    fn replaces(&self, from: usize, taken: usize, label: usize) -> bool {
        self.graph[from][taken].is_some_and(|(_, anew)| anew >> label & 1 == 1)
    }

    /// The states that are reachable from `from` within a set.
    fn reach(&self, from: u32, within: u32, zero: bool) -> u32 {
        let mut reached = from & within;
        for _ in 0..self.graph.len() {
            for state in 0..self.graph.len() {
                if reached >> state & 1 == 1 {
                    let edges = self.edges(state).filter(|(label, _)| zero || *label > 0);
                    reached = edges.fold(reached, |reached, (_, to)| reached | 1 << to) & within;
                }
            }
        }
        reached
    }

    /// Whether a fair run may visit exactly these states infinitely often.
    fn may_stay(&self, set: u32) -> bool {
        let members: Vec<_> = (0..self.graph.len()).filter(|state| set >> state & 1 == 1).collect();
        let inside = |from: usize| {
            let edges = self.edges(from).filter(|(label, _)| self.zero || *label > 0);
            edges.filter(|(_, to)| set >> to & 1 == 1)
        };
        let ends = members.len() == 1 && self.edges(members[0]).next().is_none();
        let strong = members.iter().all(|state| self.reach(1 << state, set, self.zero) == set);
        let moves = members.iter().all(|state| inside(*state).next().is_some());
        let fair = (0..LABELS).all(|label| {
            let enabled = |state: &usize| self.graph[*state][label].is_some();
            let taken = |state: &usize| {
                let mut inside = inside(*state);
                inside.any(|(taken, _)| taken == label || self.replaces(*state, taken, label))
            };
            !members.iter().all(enabled) || members.iter().any(taken)
        });
        (ends && self.zero) || (strong && moves && fair)
    }

    /// Whether some fair run visits `from` and from then on never visits `to`.
    fn is_violated(&self, from: u32, to: u32) -> bool {
        let all = (1 << self.graph.len()) - 1;
        let begins = self.reach(1, all, true) & from & !to;
        let open = self.reach(begins, !to & all, true);
        (1..=all).any(|set| set & !open == 0 && self.may_stay(set))
    }

    /// Whether label 0 is reachable from every reachable state.
    fn always_reachable(&self) -> bool {
        let all = (1 << self.graph.len()) - 1;
        let reached = self.reach(1, all, true);
        (0..self.graph.len()).filter(|state| reached >> state & 1 == 1).all(|state| {
            let ahead = self.reach(1 << state, all, true);
            (0..self.graph.len())
                .any(|next| ahead >> next & 1 == 1 && self.graph[next][0].is_some())
        })
    }
}

fn random_graph(rng: &mut ChaCha8Rng) -> Graph {
    let states = 2 + rng.next_u32() % 5;
    let mut edge = || {
        let to = (rng.next_u32() % states) as u8;
        // Half of the steps arm nothing anew.
        let anew = (rng.next_u32() % 16) as u8;
        (rng.next_u32() % 5 < 2).then_some((to, if anew < 8 { anew } else { 0 }))
    };
    (0..states).map(|_| [edge(), edge(), edge()]).collect()
}

#[test]
#[ignore = "slow"]
fn liveness_on_random_graphs_agrees_with_brute_force() {
    let times = std::env::var("SEEDBED_CASES").ok().and_then(|n| n.parse().ok()).unwrap_or(1);
    let mut rng = ChaCha8Rng::seed_from_u64(4);
    let mut broken = [0; 4];
    for _ in 0..1_000 * times {
        let graph = random_graph(&mut rng);
        let (from, to) = (rng.next_u32() % 64, rng.next_u32() % 64);
        let is = |set: u32| move |system: &System<'_, Walker>| set >> at(system) & 1 == 1;
        let free = Oracle { graph: &graph, zero: true };
        let calm = Oracle { graph: &graph, zero: false };
        let cases = [
            (Property::leads_to("leads", is(from), is(to)), free.is_violated(from, to)),
            (Property::eventually("eventually", is(to)), free.is_violated(1, to)),
            (Property::infinitely_often("recurs", "zero"), calm.is_violated(u32::MAX, 0)),
            (Property::always_reachable("possible", "zero"), !free.always_reachable()),
        ];
        for (broken, (liveness, expected)) in broken.iter_mut().zip(cases) {
            let name = liveness.name();
            let kept = holds(walker(&graph, liveness));
            // Both must agree from the start on.
            assert_eq!(!kept, expected, "{name}: {graph:?} from {from:b} to {to:b}");
            *broken += usize::from(expected);
        }
    }
    for broken in broken {
        assert!((100 * times..900 * times).contains(&broken), "{broken} are violated");
    }
}

#[test]
fn eventually_always_on_random_graphs_agrees_with_brute_force() {
    let mut rng = ChaCha8Rng::seed_from_u64(5);
    let (cases, mut violated, mut only_persistence) = (1_000 * crate::random_cases::times(), 0, 0);
    for _ in 0..cases {
        let (graph, goal) = (random_graph(&mut rng), rng.next_u32() % 64);
        let (oracle, all) = (Oracle { graph: &graph, zero: true }, (1 << graph.len()) - 1);
        let reached = oracle.reach(1, all, true);
        let expected =
            (1..=all).any(|set| set & !reached == 0 && set & !goal != 0 && oracle.may_stay(set));
        let scenario = Scenario::<Walker>::with_config(graph.clone())
            .params(quiet(1))
            .eventually_always("stays", move |system| goal >> at(system) & 1 == 1);
        assert_eq!(!holds(scenario), expected, "{graph:?} with the goal {goal:b}");
        violated += u32::from(expected);
        only_persistence += u32::from(expected && !oracle.is_violated(!goal, goal));
    }
    assert!((cases / 10..cases * 9 / 10).contains(&violated), "{violated} are violated");
    assert!(only_persistence > cases / 50, "`leads_to` misses only {only_persistence}");
}

/// A `Graph` as a model for stateright, with a set of goal states.
struct Theirs(Graph, u32);

impl Model for Theirs {
    type State = u8;
    type Action = usize;

    fn init_states(&self) -> Vec<u8> {
        vec![0]
    }

    fn actions(&self, state: &u8, actions: &mut Vec<usize>) {
        let edges = self.0[usize::from(*state)];
        actions.extend((0..LABELS).filter(|label| edges[*label].is_some()));
    }

    fn next_state(&self, state: &u8, label: usize) -> Option<u8> {
        self.0[usize::from(*state)][label].map(|(to, _)| to)
    }

    fn properties(&self) -> Vec<Expectation<Self>> {
        vec![Expectation::eventually("goal", |model, state| model.1 >> state & 1 == 1)]
    }
}

#[test]
fn stateright_misses_violations_behind_cycles_and_joins() {
    let (no, to) = (None, |state: u8| Some((state, 0)));
    let cases = [
        ("an end", vec![[to(1), to(2), no], [no; 3], [no; 3]], 1 << 1, true),
        // The run may alternate between 0 and 1: label 1, which leads to 2, is enabled only in 0.
        ("a cycle", vec![[to(1), to(2), no], [to(0), no, no], [no; 3]], 1 << 2, false),
        // The path by 2 never visits 1, and both paths join in 3.
        (
            "a join",
            vec![[to(1), to(2), no], [to(3), no, no], [to(3), no, no], [no; 3]],
            1 << 1,
            false,
        ),
    ];
    for (what, graph, goal, theirs) in cases {
        let liveness = Property::eventually("goal", move |system: &System<'_, Walker>| {
            goal >> at(system) & 1 == 1
        });
        assert!(!holds(walker(&graph, liveness)), "{what}: the property is violated");
        let bfs = Theirs(graph.clone(), goal).checker().spawn_bfs().join();
        let dfs = Theirs(graph, goal).checker().spawn_dfs().join();
        // If one of these fails, stateright has become sound in this case.
        assert_eq!(bfs.discovery("goal").is_some(), theirs, "{what}, breadth first");
        assert!(bfs.is_done() && dfs.is_done());
        if what != "a join" {
            assert_eq!(dfs.discovery("goal").is_some(), theirs, "{what}, depth first");
        }
    }
}

/// Node 0 rearms its timer without end. Node 1 records the message that node 0 sends at its start.
fn goes_on(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Fired(_) => {
            if ctx.choose(2) == 1 {
                ctx.mark("draws 1", 0);
            }
            ctx.arm(1, 1);
        }
        Input::Recv(_, msg) => toy.log.push(msg.into()),
        _ => {}
    }
}

fn sends_and_starts(toy: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    if toy.me == N0 {
        ctx.send(N1, 7);
        ctx.arm(1, 1);
    }
}

fn with_liveness(params: Params, liveness: Property<Toy>) -> Scenario<Toy> {
    let mut scenario = toys(params, sends_and_starts, goes_on);
    scenario.properties = vec![liveness];
    scenario
}

fn heard() -> Property<Toy> {
    Property::eventually("heard", |system: &System<'_, Toy>| {
        system.state(N1).is_some_and(|toy| !toy.log.is_empty())
    })
}

#[test]
fn fairness_covers_every_step_but_faults() {
    let params = |set: fn(&mut Params)| {
        let mut params = quiet(2);
        set(&mut params);
        params
    };
    let is_up = |system: &System<'_, Toy>| system.state(N0).is_some();
    let crash = |params: &mut Params| params.faults.crashes = 1;
    let cases = [
        ("a message", with_liveness(quiet(2), heard()), true),
        ("a loss", with_liveness(params(|n| n.faults.losses = 1), heard()), false),
        (
            "the end of a partition",
            with_liveness(
                params(|n| {
                    (n.faults.partitions, n.partition_kinds) = (1, vec![PartitionKind::Isolate])
                }),
                heard(),
            ),
            true,
        ),
        ("the end of a pause", with_liveness(params(|n| n.faults.pauses = 1), heard()), true),
        (
            "a restart",
            with_liveness(
                params(crash),
                Property::leads_to("up", move |system| !is_up(system), is_up),
            ),
            true,
        ),
        (
            "a crash",
            with_liveness(
                params(crash),
                Property::eventually("down", move |system| !is_up(system)),
            ),
            false,
        ),
        ("a timer", with_liveness(quiet(2), Property::infinitely_often("fires", "draws 1")), false),
        (
            "time",
            with_liveness(
                params(|n| (n.clocks, n.delay) = (Clocks::Perfect, Some((1, 3)))),
                heard(),
            ),
            true,
        ),
    ];
    for (what, scenario, kept) in cases {
        assert_eq!(holds(scenario), kept, "{what}");
    }
    // A choice with a single value is always taken.
    let mut scenario = with_liveness(quiet(2), Property::infinitely_often("fires", "fires"));
    scenario.config.1 = |_, input, ctx| {
        if let Input::Fired(_) = input {
            ctx.mark("fires", 0);
            ctx.arm(1, 1);
        }
    };
    assert!(holds(scenario));
}

#[test]
fn a_call_without_a_reply_violates_that_calls_return() {
    let answers = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.arm(1, 1);
        }
        Input::Fired(_) => toy.calls.drain(..).for_each(|call| ctx.reply(call, 1)),
        _ => {}
    };
    let ponders = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.arm(1, 1);
        }
        Input::Fired(_) => ctx.arm(1, 1),
        _ => {}
    };
    for (step, kept) in [(answers as crate::toys::Step, true), (ponders, false)] {
        let mut scenario = toys(Params { clients: 1, calls: 2, ..quiet(1) }, idle, step);
        scenario.properties = vec![Property::calls_return()];
        let found = checked(scenario.may_block());
        assert_eq!(found.verdict == Verdict::Holds, kept, "{:?}", found.verdict);
        // The trace: the call, and then one step that repeats.
        let shape = (!kept).then_some((3, Some(1)));
        assert_eq!((!kept).then_some((found.trace.len(), found.cycle)), shape);
    }
}

#[test]
fn the_lasso_does_not_depend_on_the_number_of_threads() {
    let catalogue = scenarios();
    let scenario = named(&catalogue, "ring-election/answers-once").expect("it is there");
    let found = |threads| {
        let options = CheckOptions { threads, ..Default::default() };
        let report = scenario.check(&scenario.small, options).expect("it is checkable");
        (report.trace, report.cycle, report.verdict)
    };
    let one = found(1);
    assert!(one.1.is_some(), "it has a cycle");
    assert_eq!(found(2), one);
}

#[test]
fn a_graph_that_several_threads_build_has_the_same_lasso() {
    // Each node counts to 26, and then its timer fires for ever. One thread builds this graph in
    // several rounds.
    let count = |toy: &mut Toy, _, ctx: &mut Context<Toy>| {
        toy.log.extend((toy.log.len() < 26).then_some(0));
        ctx.arm(0, 1);
    };
    let scenario = toys(quiet(3), |_, _, ctx| ctx.arm(0, 1), count);
    let instance = scenario.eventually("it overflows", |_| false).instance();
    let [one, two, many] = [1, 2, 16].map(|threads| {
        let found = check(&instance, CheckOptions { threads, ..Default::default() });
        (found.states, found.cycle, instance.trace(&found.trace), found.verdict)
    });
    assert_eq!((one.0, one.1), (27 * 27 * 27, Some(3 * 26)));
    assert_eq!([&two, &many], [&one; 2]);
}

#[test]
fn where_liveness_is_not_checked_no_verdict_is_holds() {
    for options in [
        CheckOptions { search: Search::StaterightBfs, ..Default::default() },
        CheckOptions { search: Search::StaterightDfs, ..Default::default() },
        CheckOptions { fingerprints: true, ..Default::default() },
        CheckOptions { states_max: Some(2), ..Default::default() },
    ] {
        let found = check(&with_liveness(quiet(2), heard()).instance(), options);
        assert_eq!(found.verdict.word(), "incomplete", "{options:?}");
    }
}
