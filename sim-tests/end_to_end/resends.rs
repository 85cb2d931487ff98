//! Retries and heartbeats: what a node can send again and again without any other change may arrive
//! any number of times, also late. Other equal messages are counted.

use seedbed::check::reduce::Reduce;
use seedbed::check::space::{Resends, Space};
use seedbed::check::{CheckOptions, Search, Verdict, check};
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Interchange};
use seedbed::trace::TraceFile;
use seedbed::trace::shrink::ShrinkOptions;
use seedbed::world::Renaming;

use super::heartbeats::beats;
use super::{checked, checked_twice, simulated};
use crate::toys::{N0, N1, Step, Toy, idle, quiet, toys};

/// An election with heartbeats, as in Raft but without a log. There are two terms.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Member {
    term: u8,
    voted: Option<NodeId>,
    votes: Vec<NodeId>,
    leads: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Msg {
    RequestVote(u8),
    Vote(u8),
    Heartbeat(u8),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Timer {
    Election,
    Heartbeat,
}

impl Protocol for Member {
    types!(Config = u8, Msg = Msg, Timer = Timer, Disk = (u8, Option<NodeId>));

    fn boot(ctx: &mut Context<Self>) -> Self {
        let (term, voted) = *ctx.disk();
        if term < *ctx.config {
            ctx.arm(Timer::Election, 10..=20);
        }
        Member { term, voted, votes: Vec::new(), leads: false }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Fired(Timer::Election) => {
                (self.term, self.voted, self.votes) = (self.term + 1, Some(ctx.me), vec![ctx.me]);
                ctx.save((self.term, self.voted));
                ctx.broadcast(ctx.others(), Msg::RequestVote(self.term));
            }
            Fired(Timer::Heartbeat) => {
                ctx.broadcast(ctx.others(), Msg::Heartbeat(self.term));
                ctx.arm(Timer::Heartbeat, 3);
            }
            Recv(from, Msg::RequestVote(term)) => {
                self.follow(term, ctx);
                if term == self.term && self.voted.is_none_or(|it| it == from) {
                    self.voted = Some(from);
                    ctx.save((self.term, self.voted));
                    ctx.send(from, Msg::Vote(term));
                }
            }
            Recv(from, Msg::Vote(term)) if term == self.term && !self.leads => {
                self.votes.push(from);
                if self.votes.len() > 1 {
                    (self.leads, self.votes) = (true, Vec::new());
                    ctx.arm(Timer::Heartbeat, 3);
                }
            }
            Recv(_, Msg::Heartbeat(term)) => self.follow(term, ctx),
            Recv(..) | Call(..) | Cancel(_) => {}
        }
    }
}

impl Member {
    fn follow(&mut self, term: u8, ctx: &mut Context<Self>) {
        if term > self.term {
            ctx.disarm(Timer::Heartbeat);
            ctx.save((term, None));
            *self = Member { term, voted: None, votes: Vec::new(), leads: false };
        }
    }
}

fn members() -> Scenario<Member> {
    Scenario::<Member>::with_config(1)
        .nodes(3)
        .clients(0)
        .each_pair("one leader in each term", |one, other| {
            one.term != other.term || !one.leads || !other.leads
        })
}

#[test]
fn heartbeats_are_exhausted_with_a_crash_and_with_a_partition() {
    for scenario in [members(), members().crashes(1), members().partitions(1)] {
        let report = scenario.check();
        println!("{report}");
        report.assert_holds();
    }
}

impl Interchange for Member {
    fn renamed(&self, by: &Renaming) -> Self {
        let votes = self.votes.iter().map(|node| by.node(*node)).collect();
        Member { voted: self.voted.map(|node| by.node(node)), votes, ..self.clone() }
    }

    fn renamed_disk((term, voted): &Self::Disk, by: &Renaming) -> Self::Disk {
        (*term, voted.map(|node| by.node(node)))
    }
}

/// Reductions leave out no state, and save what they save elsewhere.
#[test]
fn reductions_keep_what_can_be_sent_again() {
    let instance = members().interchangeable(0..).instance();
    let found = |reduce| check(&instance, CheckOptions { reduce, ..CheckOptions::default() });
    let full = found(Reduce::None);
    for reduce in [Reduce::Symmetry, Reduce::Order, Reduce::Both] {
        let found = found(reduce);
        assert_eq!(found.verdict, full.verdict, "{reduce:?}");
        let reduction = found.reduction.expect("it was asked for");
        assert!(reduction.refused.is_empty(), "{reduction}");
        assert_eq!(reduction.states, full.states, "{reduce:?}");
        assert_eq!(found.states < full.states, reduce.symmetry(), "{reduce:?}");
    }
}

/// Node 0 counts how often node 1 has answered, up to 3.
fn asks_again(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Fired(_) => {
            ctx.send(N1, 1);
            ctx.arm(0, 1);
        }
        Input::Recv(N0, 1) => ctx.send(N0, 2),
        Input::Recv(..) if toy.log.len() < 3 => toy.log.push(0),
        _ => (),
    }
}

fn asks(_: &mut Toy, _: u8, ctx: &mut Context<Toy>) {
    if ctx.me == N0 {
        ctx.arm(0, 1);
    }
}

/// Any number of copies may arrive, whatever `resends` says, and both engines find the same worlds.
#[test]
fn every_search_has_any_number_of_copies() {
    let found = |resends, search| {
        let params = Params { resends, ..quiet(2) }.crashes(1);
        let scenario: AnyScenario = toys(params, asks, asks_again).into();
        let options = CheckOptions { search, ..CheckOptions::default() };
        let found = scenario.check(&scenario.small, options).expect("it can be checked");
        assert!(found.has_standing && found.exhausted, "{found}");
        (found.states, found.transitions, found.depth)
    };
    let first = found(1, Search::Compact);
    for (resends, search) in [(1, Search::StaterightBfs), (3, Search::Compact)] {
        assert_eq!(found(resends, search), first, "{resends}, {search:?}");
    }
}

/// A cycle must not live on old copies, so a second search counts them.
#[test]
fn liveness_is_judged_with_counted_copies() {
    let mut sizes = Vec::new();
    for resends in 1..=3 {
        let params = Params { resends, ..quiet(2) };
        let hears = |system: &System<Toy>| system.nodes().any(|toy| toy.log.len() == 3);
        let scenario = toys(params, asks, asks_again).eventually("it has three answers", hears);
        let found = checked(&scenario.clone().into());
        let liveness = found.liveness.expect("a second search judged it");
        assert!(found.verdict == Verdict::Holds && found.drops_resends, "{found}");
        assert_eq!(liveness.resends, resends);
        assert!(found.to_string().contains(&format!("resends={resends}; ")), "{found}");
        sizes.push(liveness.states);
        let has_four = |system: &System<Toy>| system.nodes().any(|toy| toy.log.len() == 4);
        assert_eq!(confirmed(scenario.eventually("it has four", has_four)), "it has four");
    }
    assert!(sizes[0] < sizes[1] && sizes[1] < sizes[2], "{sizes:?}");
}

/// The property that a scenario violates. The counterexample is a run: it refines the model without
/// any copy left out, and replay and shrinking confirm it.
#[track_caller]
fn confirmed(scenario: Scenario<Toy>) -> String {
    let scenario = scenario.into();
    let found = checked(&scenario);
    let violation = found.verdict.violation().unwrap_or_else(|| panic!("{found}"));
    let file = TraceFile {
        cycle: found.cycle,
        ..super::file(&scenario, violation, (&found.params, &found.trace))
    };
    let replayed = scenario.replay(&file).expect("it can be replayed");
    assert_eq!(replayed.violation.map(|it| it.property).as_ref(), Some(&violation.property));
    let shrunk = scenario.shrink(&file, ShrinkOptions::default()).expect("it can be shrunk");
    let shrunk = shrunk.best().violation.as_ref().map(|it| &it.property);
    assert_eq!(shrunk, Some(&violation.property));
    violation.property.clone()
}

/// A booking: node 0 asks for a seat until it has it, and then gives it back. Node 1 notes that, so
/// that it refuses the requests that come later.
fn books(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    const ASK: u8 = 1;
    const HAVE: u8 = 2;
    const RETURN: u8 = 3;
    match input {
        Input::Call(call, _) => toy.calls.push(call),
        Input::Recv(_, HAVE) => {
            for call in toy.calls.drain(..) {
                ctx.disarm(0);
                ctx.send(N1, RETURN);
                ctx.reply(call, 0);
            }
            return;
        }
        Input::Recv(_, RETURN) => return toy.log = vec![RETURN.into()],
        Input::Recv(from, _) => {
            if toy.log != [u32::from(RETURN)] {
                toy.log = vec![HAVE.into()];
                ctx.send(from, HAVE);
            }
            return;
        }
        _ => (),
    }
    ctx.send(N1, ASK);
    ctx.arm(0, 2);
}

/// A booking as in `books`, but node 1's note of the return refuses only one request. So it takes
/// two old requests to book a seat for ever.
fn books_with_one_note(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if matches!(input, Input::Recv(_, 1)) && toy.log == [3] {
        return toy.log.clear();
    }
    books(toy, input, ctx);
}

fn booking(step: Step) -> Scenario<Toy> {
    let params = Params { clients: 1, calls: 1, ..quiet(2) };
    let is_free = |system: &System<Toy>| system.nodes().all(|toy| toy.log != [2]);
    toys(params, idle, step).in_the_end("no seat stays booked", is_free)
}

#[test]
fn two_old_copies_are_found() {
    assert_eq!(checked_twice(booking(books)).verdict, Verdict::Holds);
    checked_twice(booking(books_with_one_note));
    assert_eq!(confirmed(booking(books_with_one_note)), "no seat stays booked");
    // A search that keeps one copy misses this.
    let counted = Space::with(&booking(books_with_one_note).instance(), Resends::Counted);
    assert_eq!(seedbed::check::search(&counted, CheckOptions::default()).verdict, Verdict::Holds);
}

/// Until it is called, node 0 tells both others the same, again and again.
fn tells_both(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Fired(timer) => {
            ctx.send(N1, 1);
            ctx.send(NodeId(2), 1);
            ctx.arm(timer, 1);
        }
        Input::Call(call, _) => {
            ctx.disarm(0);
            ctx.disarm(1);
            ctx.reply(call, 0);
        }
        Input::Recv(..) => toy.log = vec![1],
        Input::Cancel(_) => (),
    }
}

/// Until it is called, node 0 tells both others the same again and again, each by a timer of its
/// own.
fn tells_each(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Fired(timer) = input {
        ctx.send(NodeId(1 + timer), 1);
        return ctx.arm(timer, 1);
    }
    tells_both(toy, input, ctx);
}

/// If a copy of one message arrives, so does what was sent with it.
#[test]
#[ignore = "slow"]
fn what_is_sent_together_arrives_together() {
    let starts = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        if ctx.me == N0 {
            ctx.arm(0, 1);
            ctx.arm(1, 1);
        }
    };
    let telling = |step, losses| {
        let params = Params { clients: 1, calls: 1, ..quiet(3) };
        let agree = |system: &System<Toy>| {
            let heard = system.nodes().filter(|toy| toy.log == [1]).count();
            heard != 1
        };
        let scenario =
            toys(params, starts, step).workload(|client| (client.number == 0).then_some((N0, 0)));
        scenario.losses(losses).in_the_end("both have heard, or none", agree)
    };
    let found = checked_twice(telling(tells_both, 0));
    assert!(found.verdict == Verdict::Holds && found.has_standing, "{found}");
    checked_twice(telling(tells_both, 1));
    for broken in [telling(tells_each, 0), telling(tells_both, 1)] {
        assert_eq!(confirmed(broken), "both have heard, or none");
    }
}

/// What is sent again may be answered without end: each answer is another message.
#[test]
fn answers_without_end_are_given_up() {
    let counts = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Recv(_, msg) => ctx.send(NodeId((toy.me.0 + 1) % 3), msg.wrapping_add(1)),
        Input::Fired(_) => {
            ctx.send(N1, 0);
            ctx.arm(0, 1);
        }
        _ => (),
    };
    let found = checked_twice(toys(quiet(3), asks, counts).always("idle", |_| true));
    let Verdict::Incomplete { reason } = &found.verdict else { panic!("{found}") };
    assert!(reason.contains("too many repeatable messages"), "{reason}");
}

/// To duplicate or to lose what can be sent again means nothing.
#[test]
fn no_fault_affects_what_can_be_sent_again() {
    let sizes = [0, 1].map(|faults| {
        let beats = toys(quiet(2), asks, asks_again).duplicates(faults).losses(faults);
        let found = checked_twice(beats.always("idle", |_| true));
        assert!(found.verdict == Verdict::Holds && found.has_standing, "{found}");
        found.states
    });
    assert_eq!(sizes[0], sizes[1]);
}

/// Node 0 asks node 1 for each call, and asks again until it gets an answer.
fn asks_for_each(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    match input {
        Input::Recv(from, 1) => return ctx.send(from, 2),
        Input::Recv(..) if toy.calls.is_empty() => return,
        Input::Recv(..) => {
            ctx.disarm(0);
            return ctx.reply(toy.calls.remove(0), 0);
        }
        Input::Fired(1) => return ctx.arm(1, 1),
        Input::Call(call, _) => toy.calls.push(call),
        _ => (),
    }
    ctx.send(N1, 1);
    ctx.arm(0, 20);
}

/// The second request equals the first, which can be sent again. Both have to arrive.
#[test]
fn no_call_is_stuck_for_want_of_an_equal_request() {
    let started = |boot| {
        let params = Params { clients: 2, calls: 1, ..quiet(2) };
        toys(params, boot, asks_for_each).workload(|client| (N0, client.number as u8))
    };
    for boot in [idle, beats] {
        assert_eq!(checked_twice(started(boot)).verdict, Verdict::Holds);
    }
    assert!(simulated(&started(idle).into(), 0..200).violations.is_empty());
}
