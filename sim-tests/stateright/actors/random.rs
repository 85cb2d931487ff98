//! Random systems of stateright's actors. The seed decides an actor's reactions, which use
//! everything that an actor can do. The oracle shares no data structures with the engine.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};

use stateright::actor::{
    Actor, ActorModel, ActorModelAction, ActorModelState, Command, Id, LossyNetwork, Network, Out,
    model_timeout,
};
use stateright::{Expectation, Model};

use seedbed::check::CheckOptions;
use seedbed::stateright::actors::{ActionOf, Actors};

/// An actor whose reactions depend on a seed.
#[derive(Clone, Debug)]
struct RandomActor(u64);

const ACTORS: usize = 2;

fn hash(of: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    of.hash(&mut hasher);
    hasher.finish()
}

impl RandomActor {
    fn react(&self, state: &mut Cow<u8>, event: impl Hash, out: &mut Out<Self>) {
        let mut dice = hash((self.0, **state, event));
        let mut roll = |sides: u64| {
            let face = dice % sides;
            dice /= sides;
            face as u8
        };
        if roll(3) > 0 {
            *state.to_mut() = roll(4);
        }
        for _ in 0..roll(3) {
            match roll(8) {
                0..=2 => out.send(Id::from(usize::from(roll(ACTORS as u64 + 1))), roll(2)),
                3 => out.set_timer(roll(2), model_timeout()),
                4 => out.cancel_timer(roll(2)),
                5 => out.choose_random("a", vec![roll(2), 1][..roll(3).into()].to_vec()),
                6 => out.choose_random("b", vec![2]),
                _ => out.save(roll(2)),
            }
        }
    }
}

impl Actor for RandomActor {
    type Msg = u8;
    type Timer = u8;
    type State = u8;
    type Storage = u8;
    type Random = u8;

    fn on_start(&self, me: Id, kept: &Option<u8>, out: &mut Out<Self>) -> u8 {
        let mut state = Cow::Owned(kept.unwrap_or(0));
        self.react(&mut state, ("start", me), out);
        let first = hash(self.0) as u8;
        out.set_timer(first % 2, model_timeout());
        state.into_owned()
    }

    fn on_msg(&self, _: Id, state: &mut Cow<u8>, from: Id, msg: u8, out: &mut Out<Self>) {
        self.react(state, ("msg", from, msg), out);
    }

    fn on_timeout(&self, _: Id, state: &mut Cow<u8>, timer: &u8, out: &mut Out<Self>) {
        self.react(state, ("timeout", timer), out);
    }

    fn on_random(&self, _: Id, state: &mut Cow<u8>, random: &u8, out: &mut Out<Self>) {
        self.react(state, ("random", random), out);
    }
}

type System = ActorModel<RandomActor, u64, u8>;
type State = ActorModelState<RandomActor, u8>;

/// The armed timers that an action arms anew or disarms, by what the actor says.
fn replaced(
    model: &System,
    before: &State,
    action: &ActionOf<RandomActor>,
) -> Vec<ActionOf<RandomActor>> {
    let (mut out, mut fired) = (Out::new(), None);
    let state = |me: Id| Cow::Borrowed(&*before.actor_states[usize::from(me)]);
    let actor = |me: Id| &model.actors[usize::from(me)];
    let me = match action {
        ActorModelAction::Deliver { src, dst, msg } => {
            actor(*dst).on_msg(*dst, &mut state(*dst), *src, *msg, &mut out);
            *dst
        }
        ActorModelAction::Timeout(me, timer) => {
            actor(*me).on_timeout(*me, &mut state(*me), timer, &mut out);
            fired = Some(*timer);
            *me
        }
        ActorModelAction::SelectRandom { actor: me, random, .. } => {
            actor(*me).on_random(*me, &mut state(*me), random, &mut out);
            *me
        }
        _ => return Vec::new(),
    };
    let named = out.iter().filter_map(|command| match command {
        Command::SetTimer(timer, _) | Command::CancelTimer(timer) => Some(*timer),
        _ => None,
    });
    let armed = &before.timers_set[usize::from(me)];
    let was_armed = |timer: &u8| Some(*timer) != fired && armed.iter().any(|armed| armed == timer);
    named.filter(was_armed).map(|timer| ActorModelAction::Timeout(me, timer)).collect()
}

fn in_flight(network: &Network<u8>) -> usize {
    match network {
        Network::Ordered(links) => links.values().map(|link| link.len()).sum(),
        other => other.len(),
    }
}

fn system(seed: u64) -> System {
    let network = match seed % 3 {
        0 => Network::new_unordered_duplicating([]),
        1 => Network::new_unordered_nonduplicating([]),
        _ => Network::new_ordered([]),
    };
    let lossy = (seed / 3).is_multiple_of(4);
    ActorModel::new(seed, 0)
        .actors((0..ACTORS as u64).map(|n| RandomActor(hash((seed, n)))))
        .init_network(network)
        .lossy_network(if lossy { LossyNetwork::Yes } else { LossyNetwork::No })
        .max_crashes((seed / 12 % 3) as usize)
        .record_msg_in(|seed, history, envelope| {
            let heard = hash((seed, history, envelope.dst, envelope.msg));
            (heard % 3 == 0).then_some((history + 1) % 3)
        })
        .record_msg_out(|seed, history, envelope| {
            let said = hash((seed, history, envelope.src, *envelope.msg));
            (said % 3 == 0).then_some((history * 2 + 1) % 3)
        })
        .within_boundary(|_, state| in_flight(&state.network) <= 2)
        .property(Expectation::Always, "whole", |model, state| {
            hash((model.cfg, &state.actor_states, in_flight(&state.network))) % 16 != 0
        })
        .property(Expectation::Always, "history", |model, state| {
            hash((model.cfg, state.history)) % 3 != 0
        })
        .property(Expectation::Sometimes, "some", |model, state| {
            hash(("some", model.cfg, &state.actor_states)) % 16 == 0
        })
        .property(Expectation::Eventually, "in the end", |model, state| {
            hash(("end", model.cfg, &state.actor_states)) % 2 == 0
        })
}

/// The graph of a model's whole states.
#[derive(Default)]
struct Graph {
    states: Vec<State>,
    depths: Vec<usize>,
    edges: Vec<Vec<(ActionOf<RandomActor>, usize)>>,
}

impl Graph {
    fn of(model: &System, is_in: impl Fn(&State) -> bool) -> Graph {
        let (mut graph, mut known) = (Graph::default(), HashMap::<u64, Vec<usize>>::new());
        let mut number = |graph: &mut Graph, state: State, depth: usize| {
            let same = known.entry(hash(&state)).or_default();
            if let Some(n) = same.iter().find(|n| graph.states[**n] == state) {
                return *n;
            }
            graph.states.push(state);
            graph.depths.push(depth);
            same.push(graph.states.len() - 1);
            graph.states.len() - 1
        };
        for start in model.init_states() {
            if Model::within_boundary(model, &start) && is_in(&start) {
                number(&mut graph, start, 1);
            }
        }
        while graph.edges.len() < graph.states.len() {
            let n = graph.edges.len();
            let mut edges = Vec::new();
            for (action, next) in model.next_steps(&graph.states[n]) {
                if Model::within_boundary(model, &next) {
                    let is_in = is_in(&next);
                    let depth = graph.depths[n] + 1;
                    let to = if is_in { number(&mut graph, next, depth) } else { usize::MAX };
                    edges.push((action, to));
                }
            }
            graph.edges.push(edges);
        }
        graph
    }

    /// The length of a shortest path to a goal state.
    fn nearest(&self, is_goal: impl Fn(&State) -> bool) -> Option<usize> {
        let goals = self.states.iter().zip(&self.depths).filter(|(state, _)| is_goal(state));
        goals.map(|(_, depth)| *depth).min()
    }

    /// Whether a finite path or a fair infinite one stays in this graph. It computes the greatest
    /// set of states from which, for each action, a path within the set leads to a state where the
    /// action is disabled or taken, or its timer replaced (Emerson and Lei, 1986).
    fn stays(&self, model: &System) -> bool {
        let is_fault = |action: &ActionOf<RandomActor>| {
            matches!(action, ActorModelAction::Drop(_) | ActorModelAction::Crash(_))
        };
        // A random choice is owed, but none of its values.
        let owed = |action: &ActionOf<RandomActor>| match action.clone() {
            ActorModelAction::SelectRandom { actor, key, .. } => {
                ActorModelAction::SelectRandom { actor, key, random: 0 }
            }
            action => action,
        };
        // What each step pays: its own action first, and then the timers that it replaces.
        let edges: Vec<Vec<_>> = self
            .edges
            .iter()
            .zip(&self.states)
            .map(|(edges, state)| {
                let real = edges.iter().filter(|(action, _)| !is_fault(action));
                let paid = |action| [vec![owed(action)], replaced(model, state, action)].concat();
                real.map(|(action, to)| (paid(action), *to)).collect()
            })
            .collect();
        let real = |n: usize| edges[n].iter();
        if (0..self.states.len()).any(|n| real(n).next().is_none()) {
            return true;
        }
        let actions: BTreeSet<_> =
            (0..self.states.len()).flat_map(|n| real(n).map(|(paid, _)| paid[0].clone())).collect();
        let mut set: BTreeSet<usize> = (0..self.states.len()).collect();
        loop {
            let before = set.len();
            for wanted in &actions {
                let goal = |n: usize| {
                    let can = real(n).any(|(paid, _)| paid[0] == *wanted);
                    let continues = |(paid, to): &(Vec<ActionOf<RandomActor>>, usize)| {
                        set.contains(to) && (!can || paid.contains(wanted))
                    };
                    real(n).any(continues)
                };
                let mut reach: BTreeSet<usize> = set.iter().copied().filter(|n| goal(*n)).collect();
                loop {
                    let more: Vec<usize> = set
                        .difference(&reach)
                        .copied()
                        .filter(|n| real(*n).any(|(_, to)| reach.contains(to)))
                        .collect();
                    if more.is_empty() {
                        break;
                    }
                    reach.extend(more);
                }
                set = reach;
            }
            if set.len() == before {
                return !set.is_empty();
            }
        }
    }
}

/// Larger systems take the oracle too long.
const LARGE: usize = 3_000;

fn cases(usual: usize) -> u64 {
    let times = std::env::var("SEEDBED_CASES").ok().and_then(|text| text.parse().ok());
    times.unwrap_or(1) * usual as u64
}

#[test]
#[ignore = "slow"]
fn random_systems_have_the_states_paths_and_verdicts_of_the_oracle() {
    compare_with_the_oracle(100);
}

#[test]
#[ignore = "full size"]
fn full_size_more_random_systems_agree_with_the_oracle() {
    compare_with_the_oracle(400);
}

fn compare_with_the_oracle(systems: usize) {
    let (mut violated, mut cyclic, mut ended, mut held) = (0, 0, 0, 0);
    for seed in 0..cases(systems) {
        let actors = Actors::new(system(seed)).reads_history("history");
        let model = actors.model();
        let (threads, states_max) = (1 + seed as usize % 2, Some(LARGE));
        let found = actors.check(CheckOptions { threads, states_max, ..CheckOptions::default() });
        let is_large = |reason: &String| reason.starts_with("the search stopped at");
        if found.incomplete.as_ref().is_some_and(is_large) || found.states == 0 {
            continue;
        }
        assert_eq!(found.incomplete, None, "{seed}");
        let graph = Graph::of(model, |_| true);
        let transitions = graph.edges.iter().map(Vec::len).sum::<usize>() + 1;
        let depth = graph.depths.iter().copied().max().unwrap();
        let counts = (found.states, found.transitions, found.depth);
        assert_eq!(counts, (graph.states.len(), transitions, depth), "{seed}");
        for property in &model.properties {
            let says = |state: &State| (property.condition)(model, state);
            let discovery = found.discoveries.get(property.name);
            discovery.inspect(|discovery| super::assert_discovery(model, property, discovery));
            let length = discovery.map(|discovery| discovery.actions.len() + 1);
            match property.expectation {
                Expectation::Always => assert_eq!(length, graph.nearest(|s| !says(s)), "{seed}"),
                Expectation::Sometimes => assert_eq!(length, graph.nearest(says), "{seed}"),
                Expectation::Eventually => {
                    let region = Graph::of(model, |state| !says(state));
                    assert_eq!(discovery.is_some(), region.stays(model), "{seed}");
                    match discovery {
                        None => held += 1,
                        Some(discovery) if discovery.cycle.is_empty() => ended += 1,
                        Some(_) => cyclic += 1,
                    }
                }
            }
            violated += usize::from(discovery.is_some());
        }
    }
    println!("violated {violated}, {ended} finite and {cyclic} cyclic paths, {held} hold");
    assert!(violated > systems / 2 && held > systems / 4);
    assert!(cyclic > systems / 80 && ended > systems / 8);
}
