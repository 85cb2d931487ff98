//! Open calls, liveness and quiescence on random protocols with cycles. The checker decides these
//! with caches and without a graph. Here they are decided again by their definitions, on the graph
//! of whole worlds, with the interpreter alone.

use std::collections::{BTreeSet, HashMap, HashSet};

use seedbed::check::space::Space;
use seedbed::check::{CheckOptions, Checked, Verdict, check, check_with, search};
use seedbed::prelude::*;
use seedbed::world::verify::PropertyChecker;
use seedbed::world::{self, ActionKind, Part, World};

use super::scale::on;
use crate::random::Feature::*;
use crate::random::{Dice, Instruction, Machine, Mix, Role, Trigger, sum, table_of};
use crate::random_cases::is_needed;

/// Larger worlds are left out.
const WORLDS_MAX: usize = 400;

/// Timers that keep firing, and calls that wait for them.
const CYCLING: Mix = Mix {
    phases: 4,
    always: &[Timers, Busy, Resends, Cycles, Forks, LateAnswers],
    sometimes: &[(Symmetric, 50), (Clocks, 75), (Fifo, 40), (Faults, 60)],
    ..Mix::SMALL
};

/// Random protocols of which most reach quiescence.
const ENDING: Mix =
    Mix { clients: &[0, 1], always: &[Timers, Busy, Resends, Forks, Blocking], ..CYCLING };

/// Nodes without clients, to which the test gives clocks.
const RESTLESS: Mix =
    Mix { clients: &[0], sometimes: &[(Symmetric, 70), (Fifo, 40), (Faults, 40)], ..CYCLING };

struct Edge {
    to: usize,
    /// The action, unless it is a fault; and what it fulfils for fairness.
    action: Option<ActionKind>,
    discharged: Vec<ActionKind>,
}

/// All worlds of a space, in breadth-first order.
struct Graph {
    worlds: Vec<World>,
    depths: Vec<usize>,
    edges: Vec<Vec<Edge>>,
}

impl Graph {
    #[expect(clippy::mutable_key_type, reason = "the read set is no part of a world")]
    fn of(space: &Space) -> Option<Graph> {
        let (start, _) = space.starts().next()?;
        let mut numbers = HashMap::from([(start.clone(), 0)]);
        let mut graph = Graph { worlds: vec![start], depths: vec![0], edges: Vec::new() };
        while let Some(world) = graph.worlds.get(graph.edges.len()).cloned() {
            let (depth, mut edges) = (graph.depths[graph.edges.len()], Vec::new());
            for (action, next) in space.steps(&world) {
                let replaced = next.waiting.replaced.iter();
                let replaced = replaced.map(|(node, timer)| ActionKind::Fire(*node, *timer));
                let discharged = replaced.chain([action.did]).collect();
                let to = *numbers.entry(next.clone()).or_insert(graph.worlds.len());
                if to == graph.worlds.len() {
                    graph.worlds.push(next);
                    graph.depths.push(depth + 1);
                }
                edges.push(Edge {
                    to,
                    action: (!action.is_fault()).then_some(action.did),
                    discharged,
                });
            }
            graph.edges.push(edges);
            if graph.worlds.len() > WORLDS_MAX {
                return None;
            }
        }
        Some(graph)
    }

    /// The worlds that a world reaches by some of the edges, itself included.
    fn reached(&self, from: usize, follows: impl Fn(&Edge) -> bool) -> BTreeSet<usize> {
        let (mut reached, mut open) = (BTreeSet::from([from]), vec![from]);
        while let Some(world) = open.pop() {
            let next = self.edges[world].iter().filter(|edge| follows(edge)).map(|edge| edge.to);
            open.extend(next.filter(|next| reached.insert(*next)));
        }
        reached
    }

    /// The depth of the first world that passes a test.
    fn first(&self, test: impl Fn(usize) -> bool) -> Option<usize> {
        (0..self.worlds.len()).find(|world| test(*world)).map(|world| self.depths[world])
    }

    /// Whether a call is open, and no run without faults changes the calls.
    fn is_stuck(&self, world: usize) -> bool {
        let same_calls =
            |other: &usize| self.worlds[world].agrees(&self.worlds[*other], Part::Calls);
        self.worlds[world].system.is_called()
            && self.reached(world, |edge| edge.action.is_some()).iter().all(same_calls)
    }

    /// Whether a fair run stays among the `open` worlds, from one of the `triggers` on.
    fn has_fair_run(&self, triggers: &[bool], open: &[bool]) -> bool {
        self.has_fair_run_with(triggers, open, |_, _| true)
    }

    /// Whether a fair run stays among the `open` worlds, from one of the `triggers` on, and its
    /// cycle has two worlds that pass `test`.
    fn has_fair_run_with(
        &self,
        triggers: &[bool],
        open: &[bool],
        test: impl Fn(&World, &World) -> bool,
    ) -> bool {
        let all = 0..self.worlds.len();
        let reached = Vec::from_iter(all.clone().map(|it| self.reached(it, |edge| open[edge.to])));
        let enabled = |world: usize| -> HashSet<ActionKind> {
            self.edges[world].iter().filter_map(|edge| edge.action).collect()
        };
        let is_fair = |world: &usize| {
            let scc =
                Vec::from_iter(reached[*world].iter().filter(|it| reached[**it].contains(world)));
            let edges = scc.iter().flat_map(|member| &self.edges[**member]);
            let inner = Vec::from_iter(edges.filter(|edge| scc.contains(&&edge.to)));
            scc.iter().any(|member| test(&self.worlds[*world], &self.worlds[**member]))
                && enabled(*world).iter().all(|action| {
                    inner.iter().any(|edge| edge.discharged.contains(action))
                        || scc.iter().any(|member| !enabled(**member).contains(action))
                })
        };
        let roots = all.filter(|world| triggers[*world] && open[*world]);
        BTreeSet::from_iter(roots.flat_map(|root| reached[root].clone())).iter().any(is_fair)
    }
}

/// The graph of a scenario and the result of its search, unless either has no end.
fn both(scenario: &Scenario<Machine>) -> Option<(Graph, Checked)> {
    both_if(scenario, |_| true)
}

/// The graph of a scenario and the result of its search, unless either has no end or `is_wanted`
/// rejects the result.
fn both_if(
    scenario: &Scenario<Machine>,
    is_wanted: fn(&Checked) -> bool,
) -> Option<(Graph, Checked)> {
    let space = Space::new(&scenario.instance());
    // The search is the quicker way to learn that a world is too large.
    let states_max = Some(8 * WORLDS_MAX);
    let found = search(&space, CheckOptions { states_max, ..CheckOptions::full() });
    if let Verdict::Incomplete { reason } = &found.verdict {
        assert!(!reason.contains("not pure"), "{reason}");
        return None;
    }
    if found.states > WORLDS_MAX || !is_wanted(&found) {
        return None;
    }
    Some((Graph::of(&space)?, found))
}

/// The number of steps to the violation, if there is one.
fn steps(found: &Checked) -> Option<usize> {
    found.verdict.violation().map(|_| found.trace.len() - 1)
}

#[test]
#[ignore = "slow"]
fn the_first_call_that_can_not_be_answered_is_found() {
    let (mut dice, mut holds, mut in_cycles) = (Dice::new(1), 0, 0);
    for case in 0.. {
        if !is_needed(case, 100, holds > 20 && in_cycles > 20) {
            break;
        }
        let Some((graph, found)) = both(&CYCLING.world(&mut dice)) else { continue };
        let deadlock = graph.first(|world| graph.worlds[world].is_deadlock());
        let stuck = graph.first(|world| graph.is_stuck(world));
        assert_eq!(steps(&found), deadlock.or(stuck), "case {case}");
        holds += u32::from(stuck.is_none());
        in_cycles += u32::from(stuck.is_some() && deadlock.is_none());
    }
    assert!(holds > 20 && in_cycles > 20, "{holds} hold, {in_cycles} are stuck in a cycle");
}

#[test]
fn liveness_holds_unless_a_fair_run_avoids_the_goal() {
    let (mut dice, mut verdicts) = (Dice::new(2), HashMap::<_, u32>::new());
    for case in 0.. {
        if !is_needed(case, 100, verdicts.values().filter(|count| **count > 5).count() == 3) {
            break;
        }
        let (trigger, goal) = (dice.below(4), 3 + dice.below(4));
        let scenario = if case % 2 == 0 { CYCLING } else { ENDING }.world(&mut dice).may_block();
        let scenario = scenario.leads_to(
            "it gets there",
            move |it| sum(it) == trigger,
            move |it| sum(it) >= goal,
        );
        let Some((graph, found)) = both_if(&scenario, |it| !it.has_standing) else {
            continue;
        };
        let sums = graph.worlds.iter().map(|world| sum(&System::of(&world.system)));
        let (triggers, open): (Vec<_>, Vec<_>) =
            sums.map(|sum| (sum == trigger, sum < goal)).unzip();
        let expected = match graph.has_fair_run(&triggers, &open) {
            true => "violated",
            false if triggers.contains(&true) => "holds",
            false => "vacuous",
        };
        assert_eq!(found.verdict.word(), expected, "case {case}");
        *verdicts.entry(expected).or_insert(0) += 1;
    }
    assert!(verdicts.len() == 3 && verdicts.values().all(|count| *count > 5), "{verdicts:?}");
}

/// A world with a property of the end.
fn random_ending(dice: &mut Dice) -> Scenario<Machine> {
    let bad = 2 + dice.below(5);
    let scenario = if dice.one_in(2) { CYCLING } else { ENDING }.world(dice).may_block();
    scenario.in_the_end("it ends well", move |system| sum(system) != bad)
}

/// The depth of the first world that ends badly. Each one has a property checker of its own.
fn first_bad_ending(graph: &Graph) -> Option<usize> {
    graph.first(|world| {
        let world = &graph.worlds[world];
        PropertyChecker::new(&world.system.instance).at_rest(world).is_some()
    })
}

#[test]
#[ignore = "slow"]
fn shared_runs_to_quiescence_end_as_separate_ones_do() {
    let (mut dice, mut holds, mut later) = (Dice::new(3), 0, 0);
    for case in 0.. {
        if !is_needed(case, 150, holds > 20 && later > 20) {
            break;
        }
        let Some((graph, found)) = both(&random_ending(&mut dice)) else { continue };
        let first = first_bad_ending(&graph);
        assert_eq!(steps(&found), first, "case {case}");
        holds += u32::from(first.is_none());
        later += u32::from(first > Some(1));
    }
    assert!(holds > 20 && later > 20, "{holds} hold, {later} are violated after the first steps");
}

#[test]
#[ignore = "slow"]
fn a_livelock_is_found_exactly_if_a_fair_cycle_changes_a_node() {
    let (mut dice, mut verdicts) = (Dice::new(5), [0; 2]);
    for case in 0.. {
        if !is_needed(case, 150, verdicts.iter().all(|count| *count >= 3)) {
            break;
        }
        // With a wide range of delays, the schedule decides more.
        let scenario = RESTLESS.world(&mut dice).clocks(world::Clocks::Perfect).delay(0..=2);
        let scenario = scenario.in_the_end("it ends", |_| true);
        let is_open = |found: &Checked| found.verdict == Verdict::Holds && !found.has_standing;
        let Some((graph, _)) = both_if(&scenario, is_open) else { continue };
        let open = Vec::from_iter(graph.worlds.iter().map(|world| !world.system.may_call()));
        let states = |world: &World| Vec::from_iter(world.system.nodes.iter().map(|it| it.state));
        let expected = graph.has_fair_run_with(&open, &open, |a, b| states(a) != states(b));
        let found = check(&scenario.instance(), CheckOptions::default());
        assert_eq!(
            found.verdict.word(),
            if expected { "violated" } else { "holds" },
            "case {case}"
        );
        verdicts[usize::from(expected)] += 1;
    }
    assert!(verdicts.iter().all(|count| *count >= 3), "{verdicts:?}");
}

/// Here two runs reach the same world while different choices have their turn, and end differently.
#[test]
fn runs_to_quiescence_are_shared_only_with_the_same_next_choices() {
    use Instruction::*;
    use Trigger::{Boot, Message, Timer};
    let tell = |message| Tell(Role::Others, message);
    let mut table = table_of(
        0..2,
        &[
            (0, Boot, &[Arm(0, 1)]),
            (0, Message(0), &[tell(1)]),
            (0, Message(1), &[Fork(2, 1)]),
            (0, Timer(0), &[Enter(1), tell(1), Arm(0, 1)]),
            (1, Message(0), &[Enter(3), tell(1), Arm(0, 1)]),
            (1, Timer(0), &[Arm(0, 2)]),
            (2, Message(1), &[Fork(2, 3)]),
            (2, Timer(0), &[tell(0)]),
            (3, Timer(0), &[Enter(1), tell(0)]),
        ],
    );
    table.extend(table_of(1..2, &[(0, Boot, &[Arm(0, 2)])]));
    let world = Scenario::<Machine>::with_config(table).nodes(2).clients(0).crashes(1).may_block();
    let world = world.clocks(world::Clocks::Perfect).delay(1..=1).fifo();
    let scenario = world.in_the_end("it ends well", |system| sum(system) != 3);
    let (graph, found) = both(&scenario).expect("it is small");
    assert_eq!([steps(&found), first_bad_ending(&graph)], [Some(4); 2]);
}

#[test]
fn processes_decide_whole_runs_as_one_does() {
    let (mut dice, mut verdicts) = (Dice::new(4), BTreeSet::new());
    let options = CheckOptions { states_max: Some(3_000), ..CheckOptions::default() };
    let gist = |found: Checked| (found.verdict, found.trace.len(), found.cycle, found.states);
    for case in 0.. {
        if !is_needed(case, 30, verdicts.len() == 6) {
            break;
        }
        let scenario = CYCLING.world(&mut dice);
        let scenario = match case % 3 {
            0 => scenario,
            1 => scenario.calls_return(),
            _ => scenario.may_block().in_the_end("it ends well", |system| sum(system) != 4),
        };
        let alone = gist(check(&scenario.instance(), options));
        // Only a single process seeks a livelock, which is the only lasso of `in_the_end`.
        let is_livelock = case % 3 == 2 && alone.2.is_some();
        if !matches!(alone.0, Verdict::Incomplete { .. }) && !is_livelock {
            verdicts.insert((case % 3, alone.0.word()));
            let found =
                on(3, |it| gist(check_with(&scenario.instance(), options, &it.collapsed())));
            assert_eq!(found, vec![alone; 3], "case {case}");
        }
    }
    assert_eq!(verdicts.len(), 6, "{verdicts:?}");
}
