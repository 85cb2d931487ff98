//! Livelocks in which a number grows, so that no state repeats.

use seedbed::check::CheckOptions;
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, CALLS_RETURN, Clocks};

use super::{assert_replays, assert_says, checked_up_to, searched};

const ONE_LEADER: &str = "one leader";
const SERVER: NodeId = NodeId(0);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Msg {
    Create,
    Created(u32),
    Delete(u32),
    List,
    Children(Vec<u32>),
    Watch(u32),
    NoNode,
    Deleted,
}

/// A candidate that finds its predecessor gone replaces its own znode.
#[derive(Debug, PartialEq)]
struct Resets;

/// A leader latch on ZooKeeper. Its timer is a reconnection.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Latch {
    next: u32,
    znodes: Vec<u32>,
    watches: Vec<(u32, NodeId)>,
    own: Option<u32>,
    leads: bool,
}

impl Latch {
    fn reset(&mut self, ctx: &mut Context<Self>) {
        self.leads = false;
        if let Some(own) = self.own.take() {
            ctx.send(SERVER, Msg::Delete(own));
            ctx.send(SERVER, Msg::Create);
        }
    }
}

impl Protocol for Latch {
    types!(Msg = Msg);

    fn boot(ctx: &mut Context<Self>) -> Self {
        if ctx.me != SERVER {
            ctx.send(SERVER, Msg::Create);
            ctx.arm((), 5);
        }
        Latch::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Recv(from, msg) = input else { return self.reset(ctx) };
        match msg {
            Msg::Create => {
                self.znodes.push(self.next);
                ctx.send(from, Msg::Created(self.next));
                self.next += 1;
            }
            Msg::Delete(znode) => {
                self.znodes.retain(|it| *it != znode);
                for (_, watcher) in self.watches.extract_if(.., |it| it.0 == znode) {
                    ctx.send(watcher, Msg::Deleted);
                }
            }
            Msg::List => ctx.send(from, Msg::Children(self.znodes.clone())),
            Msg::Watch(znode) if !self.znodes.contains(&znode) => ctx.send(from, Msg::NoNode),
            Msg::Watch(znode) if self.watches.contains(&(znode, from)) => {}
            Msg::Watch(znode) => self.watches.push((znode, from)),
            Msg::Created(znode) => {
                self.own = Some(znode);
                ctx.send(SERVER, Msg::List);
            }
            Msg::Children(all) => match all.iter().position(|it| Some(*it) == self.own) {
                Some(0) => self.leads = true,
                Some(place) => ctx.send(SERVER, Msg::Watch(all[place - 1])),
                None => {}
            },
            Msg::NoNode if ctx.has(Resets) => self.reset(ctx),
            Msg::NoNode | Msg::Deleted => ctx.broadcast(self.own.and(Some(SERVER)), Msg::List),
        }
    }
}

fn latch() -> Scenario<Latch> {
    let scenario = Scenario::<Latch>::new().fifo().rare(|_| true).rare_timers(1);
    scenario.eventually_always(ONE_LEADER, |it| it.nodes().filter(|node| node.leads).count() == 1)
}

fn with_view(latch: Scenario<Latch>) -> Scenario<Latch> {
    latch.liveness_view(|system| {
        Vec::from_iter(system.nodes().map(|node| (node.znodes.len(), node.leads)))
    })
}

#[test]
fn a_livelock_that_counts_is_shown_with_its_numbers() {
    let broken = latch().with_bug(Resets);
    for report in [checked_up_to(&broken, 1_000), broken.simulate(0..100)] {
        let phrases =
            ["is incomplete", "n0.next from", "`liveness_view`", "steps repeat", "NoNode"];
        assert_says(&report, &phrases);
    }
}

#[test]
fn with_a_view_it_is_a_violation_that_replays() {
    let broken = with_view(latch()).with_bug(Resets);
    for report in [checked_up_to(&broken, 1_000), broken.simulate(0..100)] {
        assert_says(&report, &["violates", "this assumes", "n0.next from", "repeat for ever"]);
        let trace = report.trace.expect("it is violated");
        let replay = |it| AnyScenario::from(it).replay(&trace).expect("it is a run").violation;
        assert_eq!(replay(broken.clone()).expect("it replays").property, ONE_LEADER);
        assert_eq!(replay(latch().with_bug(Resets)), None);
    }
}

#[test]
fn a_view_merges_no_states_of_a_proof() {
    let (plain, blind) = (latch(), latch().liveness_view(|_| ()));
    blind.check().assert_holds();
    blind.simulate(0..100).assert_holds();
    assert_eq!(blind.check().to_string(), plain.check().to_string());
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    Prepare,
    Promise,
    Accept,
    Accepted,
    Nack,
}

/// Paxos with one acceptor, and proposers that retry at once.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Duel {
    ballot: u32,
    call: Option<CallId>,
}

impl Protocol for Duel {
    types!(Msg = (Phase, u32));

    fn boot(_: &mut Context<Self>) -> Self {
        Duel::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        use Phase::*;
        match input {
            Call(call, ()) => {
                self.call = Some(call);
                ctx.send(SERVER, (Prepare, 1));
            }
            Recv(from, (Prepare, ballot)) if ballot > self.ballot => {
                self.ballot = ballot;
                ctx.send(from, (Promise, ballot));
            }
            Recv(from, (Accept, ballot)) if ballot == self.ballot => {
                ctx.send(from, (Accepted, ballot))
            }
            Recv(from, (Prepare | Accept, _)) => ctx.send(from, (Nack, self.ballot)),
            Recv(_, (Promise, ballot)) => ctx.send(SERVER, (Accept, ballot)),
            Recv(_, (Nack, ballot)) => ctx.send(SERVER, (Prepare, ballot + 1)),
            Recv(_, (Accepted, _)) => ctx.reply(self.call.take().expect("it was called"), ()),
            _ => {}
        }
    }
}

#[test]
fn duelling_proposers_violate_that_calls_return() {
    let untimed = Scenario::<Duel>::new().servers(1).workload(|it| (it.node(), ())).calls_return();
    for duel in [untimed.clone().clocks(Clocks::Perfect).delay(1..=2), untimed] {
        assert_says(&checked_up_to(&duel, 1_000), &["is incomplete", "n0.ballot from"]);
        let parity = duel.liveness_view(|it| it.state(SERVER).map(|acceptor| acceptor.ballot % 4));
        checked_up_to(&parity, 1_000).assert_violated(CALLS_RETURN);
    }
}

#[test]
fn a_livelock_that_needs_a_certain_schedule_is_found_beyond_a_bound() {
    let duel = Scenario::<Duel>::new().servers(1).workload(|it| (it.node(), ())).calls_return();
    let duel = duel.bound("ballots up to 3", |it| it.nodes().all(|node| node.ballot <= 3));
    assert_says(&searched(&duel, CheckOptions::default()), &["incomplete", "n0.ballot from"]);
    assert_replays(&duel.liveness_view(|_| ()), CALLS_RETURN);
}

#[test]
fn the_main_search_notices_views_that_repeat_under_a_certain_schedule() {
    let duel = Scenario::<Duel>::new().servers(1).workload(|it| (it.node(), ())).calls_return();
    let of_duel = assert_replays(&duel.liveness_view(|_| ()), CALLS_RETURN);
    let of_latch = assert_replays(&with_view(latch()).with_bug(Resets), ONE_LEADER);
    assert!(of_duel.transitions.max(of_latch.transitions) < 20_000, "{of_duel}\n{of_latch}");
}

/// Counts by a timer up to its configuration.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Counter(u32);

impl Protocol for Counter {
    types!(Config = u32);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        Counter(0)
    }

    fn step(&mut self, _: Input<Self>, ctx: &mut Context<Self>) {
        self.0 += 1;
        if self.0 < *ctx.config {
            ctx.arm((), 1);
        }
    }
}

#[test]
fn a_counter_that_reaches_its_goal_late_is_no_violation() {
    let counter = |goal| {
        let scenario = Scenario::<Counter>::with_config(goal).nodes(1);
        scenario.eventually("done", move |it| it.nodes().all(|node| node.0 == goal))
    };
    for soon in [100, 400, 900] {
        counter(soon).simulate(0..2).assert_holds();
    }
    let late = counter(3_000);
    late.check().assert_holds();
    for report in [checked_up_to(&late, 100), late.simulate(0..2)] {
        assert_says(&report, &["is incomplete", "1000 times while numbers grow: n0 from"]);
    }
    // This view tells the truth, since it has the counter.
    let exact = late.liveness_view(|it| it.state(SERVER).map(|node| node.0));
    assert_says(&exact.simulate(0..2), &["is incomplete"]);
}
