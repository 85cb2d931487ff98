//! Symmetry reduction against full exploration, on random protocols of interchangeable nodes: the
//! verdict and trace are the same, and the orbits cover all states and transitions. False claims of
//! symmetry are detected, and so is a wrong canonical representative.

use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use seedbed::check::reduce::{InjectedBug, Reduce};
use seedbed::check::{CheckOptions, Checked, Verdict, check};
use seedbed::prelude::*;
use seedbed::scenario::{Interchange, Node, Property};
use seedbed::world::{Clocks, HistoryForm, Instance, Links, Params, PartitionKind, Renaming};

use crate::random_cases::times;

const STATES: usize = 3;
const MESSAGES: usize = 2;

/// A node's reaction to an input in a state: its next state, the messages it sends and to whom, and
/// whether it arms its timer and answers its call.
#[derive(Clone, Copy, Debug)]
struct Row {
    next: u8,
    back: Option<u8>,
    all: Option<u8>,
    friend: Option<u8>,
    arms: bool,
    answers: bool,
}

/// A protocol as a table, by state and input: messages, a timer, calls.
#[derive(Clone, Debug)]
struct Table {
    nodes: u8,
    rows: Vec<Vec<Row>>,
    /// Injected bug: node 0 reacts differently to a call.
    favours_node_0: bool,
}

/// A node that knows the last sender, and may send `fuel` more messages.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Clerk {
    me: NodeId,
    state: u8,
    friend: Option<NodeId>,
    fuel: u8,
    open: Option<CallId>,
}

impl Protocol for Clerk {
    types!(Config = Table, Msg = (u8, Option<NodeId>), Timer = u8, Disk = u8, Ret = Option<NodeId>);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let me = ctx.me;
        let fuel = *ctx.disk();
        Clerk { me, state: 0, friend: None, fuel: 2 - fuel.min(2), open: None }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let table = ctx.config;
        let (column, from) = match &input {
            Input::Recv(from, (msg, _)) => (usize::from(*msg), Some(*from)),
            Input::Fired(_) => (MESSAGES, None),
            Input::Call(..) => (MESSAGES + 1, None),
            Input::Cancel(_) => return self.open = None,
        };
        if let Input::Call(call, ()) = input {
            self.open = Some(call);
            if table.favours_node_0 && self.me == NodeId(0) {
                self.state = 2;
            }
        }
        if let Input::Recv(_, (_, Some(named))) = input {
            self.friend = Some(named);
        }
        let row = table.rows[usize::from(self.state)][column];
        self.state = row.next;
        let others = NodeId::all(table.nodes).filter(|node| *node != self.me);
        let sends = [
            (row.back, from.into_iter().collect()),
            (row.all, others.collect::<Vec<_>>()),
            (row.friend, self.friend.into_iter().collect()),
        ];
        for (msg, to) in sends {
            if let (Some(msg), Some(fuel)) = (msg, self.fuel.checked_sub(1)) {
                self.fuel = fuel;
                ctx.save(2 - fuel);
                ctx.broadcast(to, (msg, self.friend));
            }
        }
        self.friend = from.or(self.friend);
        if row.arms && self.fuel > 0 {
            ctx.arm(self.state, 1);
        }
        if let Some(call) = self.open.take_if(|_| row.answers) {
            ctx.reply(call, self.friend);
        }
    }
}

impl Interchange for Clerk {
    fn renamed(&self, by: &Renaming) -> Self {
        Clerk {
            me: by.node(self.me),
            friend: self.friend.map(|node| by.node(node)),
            open: self.open.map(|call| by.call(call)),
            ..self.clone()
        }
    }

    fn renamed_msg((msg, named): &Self::Msg, by: &Renaming) -> Self::Msg {
        (*msg, named.map(|node| by.node(node)))
    }

    fn renamed_ret(ret: &Option<NodeId>, by: &Renaming) -> Option<NodeId> {
        ret.map(|node| by.node(node))
    }
}

fn random_table(rng: &mut ChaCha8Rng, nodes: u8) -> Table {
    let mut row = || {
        let mut one_in = |n: u32| rng.next_u32().is_multiple_of(n);
        let (back, all, friend) = (one_in(2), one_in(4), one_in(3));
        let (arms, answers) = (one_in(4), one_in(2));
        let mut below = |n: usize| (rng.next_u32() as usize % n) as u8;
        Row {
            next: below(STATES),
            back: back.then(|| below(MESSAGES)),
            all: all.then(|| below(MESSAGES)),
            friend: friend.then(|| below(MESSAGES)),
            arms,
            answers,
        }
    };
    let rows = (0..STATES).map(|_| (0..MESSAGES + 2).map(|_| row()).collect()).collect();
    Table { nodes, rows, favours_node_0: false }
}

fn random_world(rng: &mut ChaCha8Rng, favours_node_0: bool) -> Scenario<Clerk> {
    let nodes = 2 + (rng.next_u32() % 2) as u8;
    let table = Table { favours_node_0, ..random_table(rng, nodes) };
    let clients = u32::from(nodes);
    let mut params = Params { nodes: clients, clients, calls: 1, ..Params::default() };
    params.partition_kinds =
        vec![PartitionKind::Split, PartitionKind::Isolate, PartitionKind::OneWay];
    let mut some = |budget: &mut u32| *budget = u32::from(rng.next_u32().is_multiple_of(4));
    some(&mut params.faults.losses);
    some(&mut params.faults.duplicates);
    some(&mut params.faults.crashes);
    some(&mut params.faults.pauses);
    some(&mut params.faults.partitions);
    let mut one_in = |n: u32| rng.next_u32().is_multiple_of(n);
    if one_in(4) {
        (params.clocks, params.delay) = (Clocks::Perfect, Some((0, 1)));
    }
    let links = if one_in(2) { Links::Fifo } else { Links::Unordered };
    let history = if one_in(2) { HistoryForm::RealTime } else { HistoryForm::None };
    let scenario = Scenario::<Clerk>::with_config(table)
        .params(params)
        .links(links)
        .history(history)
        .interchangeable(0..)
        .may_block()
        .workload(|client| (client.node(), ()));
    if !one_in(2) {
        return scenario;
    }
    scenario
        .each_pair("apart", |one, other| one.state + other.state < 4 || one.friend != other.friend)
}

fn found(instance: &Arc<Instance>, options: CheckOptions) -> Checked {
    check(instance, CheckOptions { states_max: Some(40_000), ..options })
}

fn full(instance: &Arc<Instance>) -> Checked {
    found(instance, CheckOptions::full())
}

fn reduced(instance: &Arc<Instance>, threads: usize, injected_bug: InjectedBug) -> Checked {
    let reduce = Reduce::Symmetry;
    found(instance, CheckOptions { reduce, threads, injected_bug, ..CheckOptions::full() })
}

fn whole(found: &Checked) -> (usize, usize) {
    let reduction = found.reduction.as_ref().expect("a reduction was requested");
    (reduction.states, reduction.transitions)
}

#[test]
fn orbits_cover_all_states() {
    let mut rng = ChaCha8Rng::seed_from_u64(5);
    let (mut compared, mut broken, mut met, mut all) = (0, 0, 0, 0);
    for case in 0..150 * times() {
        let instance = random_world(&mut rng, false).instance();
        let full = full(&instance);
        if let Verdict::Incomplete { .. } = full.verdict {
            continue;
        }
        compared += 1;
        let reduced = reduced(&instance, 1 + case as usize % 2, InjectedBug::None);
        assert_eq!(reduced.verdict, full.verdict, "case {case}");
        assert_eq!(reduced.trace, full.trace, "case {case}");
        let both = CheckOptions { reduce: Reduce::Both, threads: 2, ..CheckOptions::full() };
        let both = found(&instance, both);
        assert_eq!((&both.verdict, &both.trace), (&full.verdict, &full.trace), "case {case}, both");
        if full.verdict == Verdict::Holds {
            assert_eq!(whole(&reduced), (full.states, full.transitions), "case {case}");
            assert_eq!(whole(&both), whole(&reduced), "case {case}, both");
            assert_eq!((both.states, both.depth), (reduced.states, reduced.depth), "case {case}");
            assert_eq!(reduced.depth, full.depth, "case {case}");
            assert_eq!(reduced.marks, full.marks, "case {case}");
            (met, all) = (met + reduced.states, all + full.states);
        } else {
            broken += 1;
        }
    }
    let enough = compared >= 80 * times() && broken >= 5 * times();
    assert!(enough, "{compared} compared, {broken} broken");
    assert!(met * 3 < all * 2, "{met} of {all} states were met");
    println!("{compared} worlds, {broken} broken, {met} of {all} states met");
}

#[test]
fn a_wrong_representative_is_noticed() {
    let mut rng = ChaCha8Rng::seed_from_u64(5);
    let differs = (0..40).filter(|_| {
        let instance = random_world(&mut rng, false).instance();
        let (full, rough) = (full(&instance), reduced(&instance, 1, InjectedBug::RoughImage));
        full.verdict == Verdict::Holds && whole(&rough) != (full.states, full.transitions)
    });
    assert!(differs.count() > 5);
}

/// Why the search went without symmetry.
fn why(found: Checked) -> String {
    found.reduction.expect("one was requested").refused.concat()
}

#[test]
fn a_node_that_behaves_differently_is_named() {
    let mut rng = ChaCha8Rng::seed_from_u64(6);
    let named = (0..60).filter(|_| {
        let mut scenario = random_world(&mut rng, true);
        scenario.properties.clear();
        let reason = why(reduced(&scenario.instance(), 1, InjectedBug::None));
        reason.starts_with("symmetry: the declared symmetry does not hold")
            && reason.contains("calls () at n")
    });
    assert!(named.count() > 50);
}

#[test]
fn a_property_that_distinguishes_nodes_is_named() {
    let biased = |node: &Node<Clerk>| node.id != NodeId(1) || node.state != 2;
    let properties: [Property<Clerk>; 3] = [
        Property::each_node("biased", biased),
        Property::each_pair("biased", move |one, other| biased(one) || other.state == 1),
        Property::always("biased", move |system| system.nodes().all(|node| biased(&node))),
    ];
    for property in properties {
        let mut rng = ChaCha8Rng::seed_from_u64(7);
        let mut named = 0;
        for _ in 0..20 {
            let mut scenario = random_world(&mut rng, false);
            scenario.properties = vec![property.clone()];
            let instance = scenario.instance();
            let (full, found) = (full(&instance), reduced(&instance, 1, InjectedBug::None));
            assert_eq!(full.verdict, found.verdict);
            named += usize::from(why(found).contains("\"biased\" has a different result"));
        }
        assert!(named > 5, "{named}");
    }
}
