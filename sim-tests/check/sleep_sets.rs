//! Sleep sets against full exploration, on random protocols with faults: the states, depths,
//! verdict, trace and marks are the same, with fewer transitions. Each rule for sleep sets is shown
//! to be necessary.

use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::check::reduce::{InjectedBug, Reduce};
use seedbed::check::{CheckOptions, Checked, Verdict, check};
use seedbed::prelude::*;
use seedbed::scenario::{Monitor, Node};
use seedbed::world::{Clocks, HistoryForm, InFlight, Instance, Links, Params, PartitionKind};

use crate::random_cases::times;

const STATES: u8 = 3;
const MESSAGES: u8 = 2;

/// A node's reaction to an input in a state.
#[derive(Clone, Debug)]
struct Row {
    /// The possible next states.
    next: Vec<u8>,
    sends: Vec<(NodeId, u8)>,
    arms: bool,
    saves: bool,
    marks: bool,
    answers: bool,
}

/// A protocol as a table, by node, state and input: messages, a timer, calls.
#[derive(Clone, Debug)]
struct Table(Vec<Vec<Vec<Row>>>);

/// A node that may send `fuel` more messages.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Cog {
    me: NodeId,
    state: u8,
    fuel: u8,
    open: Option<CallId>,
}

impl Protocol for Cog {
    types!(Config = Table, Msg = u8, Timer = u8, Disk = u8, Ret = u8);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let me = ctx.me;
        let spent = *ctx.disk();
        ctx.arm(0, 1);
        Cog { me, state: 0, fuel: 3 - spent.min(3), open: None }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Table(rows) = ctx.config;
        let column = match input {
            Input::Recv(_, msg) => msg,
            Input::Fired(_) => MESSAGES,
            Input::Call(call, ()) => {
                self.open = Some(call);
                MESSAGES + 1
            }
            Input::Cancel(_) => return self.open = None,
        };
        let row = &rows[self.me.index()][usize::from(self.state)][usize::from(column)];
        self.state = row.next[ctx.choose(row.next.len() as u32) as usize];
        for (to, msg) in &row.sends {
            let Some(fuel) = self.fuel.checked_sub(1) else { break };
            self.fuel = fuel;
            ctx.send(*to, *msg);
        }
        if row.saves {
            ctx.save(3 - self.fuel);
        }
        if row.arms && self.fuel > 0 {
            ctx.arm(self.state, 1);
        }
        if row.marks {
            ctx.mark(["one", "two", "three"][usize::from(self.state)], self.me.0.into());
        }
        if let Some(call) = self.open.take_if(|_| row.answers) {
            ctx.reply(call, self.state);
        }
    }
}

/// Counts the marks `three`; the third violates the property.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Third(u8);

impl Monitor<Cog> for Third {
    fn observe(
        &mut self,
        _: &Table,
        event: &Event<'_, Cog>,
        _: Option<&Node<'_, Cog>>,
    ) -> Result<(), String> {
        if let Event::Marked(_, mark) = event
            && mark.name == "three"
        {
            self.0 += 1;
        }
        if self.0 < 3 { Ok(()) } else { Err("a third mark".to_owned()) }
    }
}

fn random_table(rng: &mut ChaCha8Rng, nodes: u8) -> Table {
    let mut below = |n: u8| (rng.next_u32() % u32::from(n)) as u8;
    let mut row = || Row {
        next: (0..1 + below(5) / 4).map(|_| below(STATES)).collect(),
        sends: (0..below(3)).map(|_| (NodeId(below(nodes)), below(MESSAGES))).collect(),
        arms: below(4) == 0,
        saves: below(4) == 0,
        marks: below(4) == 0,
        answers: below(2) == 0,
    };
    let mut state = || (0..MESSAGES + 2).map(|_| row()).collect::<Vec<_>>();
    let mut node = || (0..STATES).map(|_| state()).collect::<Vec<_>>();
    Table((0..nodes).map(|_| node()).collect())
}

fn random_world(rng: &mut ChaCha8Rng) -> Scenario<Cog> {
    let nodes = 2 + (rng.next_u32() % 2) as u8;
    let table = random_table(rng, nodes);
    let clients = rng.next_u32() % 3;
    let mut params = Params { nodes: nodes.into(), clients, calls: 2, ..Params::default() };
    params.partition_kinds = vec![PartitionKind::Isolate, PartitionKind::OneWay];
    let mut some = |budget: &mut u32| *budget = u32::from(rng.next_u32().is_multiple_of(6));
    let faults = &mut params.faults;
    let network = [&mut faults.losses, &mut faults.duplicates, &mut faults.partitions];
    network.into_iter().for_each(&mut some);
    let nodes_faults = [&mut faults.crashes, &mut faults.torn, &mut faults.pauses];
    nodes_faults.into_iter().for_each(&mut some);
    some(&mut faults.cancels);
    let mut one_in = |n: u32| rng.next_u32().is_multiple_of(n);
    if one_in(4) {
        (params.clocks, params.delay) = (Clocks::Perfect, Some((0, 1)));
    }
    if one_in(3) {
        params.in_flight = InFlight::Dropped;
    }
    let links = if one_in(3) { Links::Fifo } else { Links::Unordered };
    let history = if one_in(2) { HistoryForm::RealTime } else { HistoryForm::None };
    let mut scenario = Scenario::<Cog>::with_config(table)
        .params(params)
        .links(links)
        .history(history)
        .may_block()
        .workload(|client| (client.next_node(), ()));
    if one_in(5) {
        scenario = scenario.eager();
    }
    if one_in(2) {
        scenario = scenario.watched("no third mark", Third(0));
    }
    if one_in(3) {
        scenario =
            scenario.each_pair("apart", |one, two| one.state + two.state < 4 || one.fuel > 0);
    }
    if one_in(4) {
        scenario = scenario.calls_return();
    }
    scenario
}

fn found(
    instance: &Arc<Instance>,
    reduce: Reduce,
    injected_bug: InjectedBug,
    threads: usize,
) -> Checked {
    let states_max = Some(40_000);
    check(
        instance,
        CheckOptions { reduce, injected_bug, threads, states_max, ..CheckOptions::default() },
    )
}

/// The results that must not depend on the reduction. (At a violation, the limit may stop the
/// search earlier or later within the last level, so the counts may differ.)
fn gist(found: &Checked) -> impl PartialEq + std::fmt::Debug + use<> {
    let counts = (found.states, found.depth, found.histories, found.marks.clone());
    let counts = found.exhausted.then_some(counts);
    (found.verdict.clone(), counts, found.trace.clone(), found.cycle)
}

#[test]
fn states_depths_and_traces_are_those_of_full_exploration() {
    let mut rng = ChaCha8Rng::seed_from_u64(8);
    let (mut compared, mut broken, mut taken, mut all) = (0, 0, 0, 0);
    for case in 0..250 * times() {
        let instance = random_world(&mut rng).instance();
        let full = found(&instance, Reduce::None, InjectedBug::None, 1);
        if let Verdict::Incomplete { .. } = full.verdict {
            continue;
        }
        let lazy = found(&instance, Reduce::Order, InjectedBug::None, 1);
        assert_eq!(gist(&lazy), gist(&full), "case {case}");
        let whole = lazy.reduction.as_ref().map(|whole| (whole.states, whole.transitions));
        let (states, transitions) = whole.expect("a reduction was requested");
        if full.exhausted {
            assert_eq!((states, transitions), (full.states, full.transitions), "case {case}");
        }
        if case % 4 == 0 {
            let four = found(&instance, Reduce::Order, InjectedBug::None, 4);
            assert_eq!(gist(&four), gist(&full), "case {case} on four threads");
            assert_eq!(four.transitions, lazy.transitions, "case {case} on four threads");
        }
        compared += 1;
        broken += u32::from(full.verdict != Verdict::Holds);
        (taken, all) = (taken + lazy.transitions, all + full.transitions);
    }
    let enough = compared >= 150 * times() && broken >= 20;
    assert!(enough, "{compared} compared, {broken} broken");
    assert!(taken * 10 < all * 9, "{taken} of {all} transitions were taken");
    println!("{compared} worlds, {broken} broken, {taken} of {all} transitions taken");
}

/// Without a rule, the search misses states, or finds them too late.
#[test]
fn each_rule_for_sleep_sets_is_needed() {
    for injected_bug in
        [InjectedBug::AllStepsCommute, InjectedBug::BothOrders, InjectedBug::KeepsReceiversAsleep]
    {
        let mut rng = ChaCha8Rng::seed_from_u64(9);
        let differs = (0..120).position(|_| {
            let mut scenario = random_world(&mut rng);
            scenario.properties.clear();
            let instance = scenario.instance();
            let full = found(&instance, Reduce::None, InjectedBug::None, 1);
            let exhausted = full.exhausted;
            exhausted && gist(&found(&instance, Reduce::Order, injected_bug, 1)) != gist(&full)
        });
        let world = differs.unwrap_or_else(|| panic!("{injected_bug:?} is not noticed"));
        println!("{injected_bug:?} is noticed in world {world}");
    }
}
