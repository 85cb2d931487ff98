//! A fair run that never becomes quiescent violates `in_the_end`, although a faster schedule does.

use seedbed::check::{CheckOptions, Search, Stop};
use seedbed::prelude::*;
use seedbed::scenario::{AnyScenario, Clocks, Links};
use seedbed::trace::shrink::ShrinkOptions;

use super::checked;

const ALL_HAVE: &str = "all nodes have it";
const ONE_SCHEDULE: &str = "quiescence was sought on one schedule";

/// Node 1 fetches from node 0. It tries again after `Config` units, and accepts only the answer to
/// its last attempt.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Fetcher {
    attempt: bool,
    has: bool,
}

impl Fetcher {
    fn fetch(&mut self, ctx: &mut Context<Self>) {
        self.attempt = !self.attempt;
        ctx.send(NodeId(0), self.attempt);
        ctx.arm((), *ctx.config);
    }
}

impl Protocol for Fetcher {
    types!(Config = u32, Msg = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let mut node = Fetcher { attempt: false, has: ctx.me == NodeId(0) };
        if !node.has {
            node.fetch(ctx);
        }
        node
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => ctx.reply(call, ()),
            Fired(()) => self.fetch(ctx),
            Recv(from, attempt) if ctx.me == NodeId(0) => ctx.send(from, attempt),
            Recv(_, attempt) if attempt == self.attempt => {
                self.has = true;
                ctx.disarm(());
            }
            _ => {}
        }
    }
}

/// A round trip takes 2 to 4 units.
fn fetching(timeout: u32) -> Scenario<Fetcher> {
    Scenario::<Fetcher>::with_config(timeout).nodes(2).clocks(Clocks::Perfect).delay(1..=2)
}

fn converging(timeout: u32) -> Scenario<Fetcher> {
    fetching(timeout).clients(0).in_the_end(ALL_HAVE, |system| system.nodes().all(|node| node.has))
}

#[test]
fn a_fair_run_that_never_becomes_quiescent_is_a_violation() {
    for scenario in [converging(3), converging(3).links(Links::Fifo), converging(3).losses(1)] {
        let scenario = AnyScenario::from(scenario);
        let report = checked(&scenario);
        let violation = report.verdict.violation().unwrap_or_else(|| panic!("{report}"));
        assert!(violation.property == ALL_HAVE && report.cycle.is_some(), "{report}");
        assert!(violation.reason.starts_with("a fair run never becomes quiescent"), "{report}");
        let mut file = report.file().unwrap();
        assert_eq!(scenario.replay(&file).unwrap().violation.as_ref(), Some(violation));
        let shrunk = scenario.shrink(&file, ShrinkOptions::default()).unwrap();
        assert_eq!(shrunk.best().trace, file.trace);
        file.trace.pop();
        assert_eq!(scenario.replay(&file).unwrap().violation, None, "this is no cycle");
    }
}

#[test]
fn a_pass_says_whether_it_has_tried_only_one_schedule() {
    // With the loss, node 1 may return to an earlier state, so only the second search decides.
    for scenario in [converging(5), converging(5).losses(2)] {
        let report = checked(&scenario.into());
        assert_eq!(report.verdict.word(), "holds", "{report}");
        assert!(!report.to_string().contains(ONE_SCHEDULE), "{report}");
    }
    let scenario = AnyScenario::from(converging(3));
    let options = CheckOptions { search: Search::StaterightBfs, ..CheckOptions::default() };
    let report = scenario.check(&scenario.small, options).unwrap();
    assert!(report.to_string().contains(ONE_SCHEDULE), "{report}");
    let report = scenario.model_check(&scenario.small_settings(), options).unwrap().to_string();
    assert!(
        report.lines().next().unwrap().contains("holds, as expected; not checked for livelocks"),
        "{report}"
    );
}

#[test]
fn a_livelock_keeps_the_final_phase_from_beginning() {
    let verdict = |timeout| {
        let scenario = fetching(timeout).clients(1).workload(|_| (NodeId(0), ()));
        checked(&scenario.final_calls(|_| [()]).into()).verdict.word()
    };
    assert_eq!([verdict(3), verdict(5)], ["incomplete", "holds"]);
}

/// A node that changes for ever once it has had its second call.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Blinker(bool);

impl Protocol for Blinker {
    types!();

    fn boot(_: &mut Context<Self>) -> Self {
        Blinker(false)
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Call(call, ()) = input {
            ctx.reply(call, ());
        }
        if !matches!(input, Call(CallId { number: 0, .. }, ())) {
            self.0 = !self.0;
            ctx.arm((), 1);
        }
    }
}

#[test]
fn nothing_waits_for_quiescence_after_the_last_final_call() {
    let scenario = Scenario::<Blinker>::new().nodes(1).clients(1).workload(|_| (NodeId(0), ()));
    let report = checked(&scenario.final_calls(|_| [()]).into());
    assert_eq!(report.verdict.word(), "holds", "{report}");
    assert!(matches!(&report.notes[..], [note] if note.contains("only deadlocks")), "{report}");
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Message {
    Steal,
    Job,
    Ping,
    Pong,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Timer {
    Work,
    Idle,
    Heartbeat,
}

/// Nodes 0 and 1 steal a job from each other: at once if `Config` says so, or else after a while.
/// The heartbeats of all nodes change nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Thief {
    has_job: bool,
    is_done: bool,
}

impl Thief {
    fn set_job(&mut self, has_job: bool, ctx: &mut Context<Self>) {
        self.has_job = has_job;
        match (has_job, *ctx.config) {
            (true, _) => ctx.arm(Timer::Work, 3),
            (false, true) => ctx.send(NodeId(1 - ctx.me.0), Message::Steal),
            (false, false) => ctx.arm(Timer::Idle, 5),
        }
    }
}

impl Protocol for Thief {
    types!(Msg = Message, Timer = Timer, Config = bool);

    fn boot(ctx: &mut Context<Self>) -> Self {
        let mut thief = Thief::default();
        if ctx.me.0 < 2 {
            thief.set_job(ctx.me == NodeId(0), ctx);
        }
        ctx.arm(Timer::Heartbeat, 10);
        thief
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Recv(other, Message::Steal) if self.has_job => {
                ctx.disarm(Timer::Work);
                ctx.send(other, Message::Job);
                self.set_job(false, ctx);
            }
            Recv(_, Message::Job) => self.set_job(true, ctx),
            Recv(from, Message::Ping) => ctx.send(from, Message::Pong),
            Fired(Timer::Work) => *self = Thief { has_job: false, is_done: true },
            Fired(Timer::Idle) => ctx.send(NodeId(1 - ctx.me.0), Message::Steal),
            Fired(Timer::Heartbeat) => {
                ctx.broadcast(ctx.others(), Message::Ping);
                ctx.arm(Timer::Heartbeat, 10);
            }
            _ => {}
        }
    }
}

const DONE: &str = "the job is done";

fn thieves(nodes: u32, at_once: bool) -> AnyScenario {
    let scenario = Scenario::<Thief>::with_config(at_once).nodes(nodes);
    scenario.in_the_end(DONE, |system| system.nodes().any(|node| node.is_done)).into()
}

#[test]
#[ignore = "slow"]
fn a_search_for_a_livelock_that_is_cut_short_is_incomplete() {
    assert_eq!(checked(&thieves(3, false)).verdict.word(), "violated");
    // A high limit on the first search does not raise that of the second.
    let scenario = thieves(5, false);
    let options = CheckOptions { states_max: Some(50_000_000), ..CheckOptions::default() };
    let report = scenario.model_check(&scenario.small_settings(), options).unwrap();
    assert_eq!(report.verdict.stop(), Some(&Stop::MaxStates(500_000)), "{report}");
    assert!(report.to_string().contains("a fair run may never become quiescent"), "{report}");
}

#[test]
fn a_loop_within_a_cycle_is_shown_once() {
    let scenario = thieves(2, true);
    let report = checked(&scenario);
    assert!(report.cycle.is_some() && report.trace.len() <= 31, "{report}");
    let replayed = scenario.replay(&report.file().unwrap()).unwrap().violation;
    assert_eq!(replayed.map(|it| it.property).as_deref(), Some(DONE));
}

/// Asks the other node for a lock. If both ask at once, both back off and ask again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Duelist {
    asks: bool,
    call: Option<CallId>,
}

impl Protocol for Duelist {
    // A request is `None`, and its answer says whether it is granted.
    types!(Msg = Option<bool>);

    fn boot(_: &mut Context<Self>) -> Self {
        Duelist::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, ()) => {
                self.call = Some(call);
                ctx.arm((), 5);
            }
            Fired(()) => {
                self.asks = true;
                ctx.send(NodeId(1 - ctx.me.0), None);
            }
            Recv(from, None) => ctx.send(from, Some(!self.asks)),
            Recv(_, Some(is_granted)) => {
                self.asks = false;
                match self.call.take_if(|_| is_granted) {
                    Some(call) => ctx.reply(call, ()),
                    None => ctx.arm((), 5),
                }
            }
            Cancel(_) => {}
        }
    }
}

#[test]
fn a_duel_of_open_calls_is_a_livelock_whether_or_not_they_may_block() {
    let duel = Scenario::<Duelist>::new().nodes(2).workload(|client| (client.node(), ()));
    let duel = duel.in_the_end(DONE, |_| true);
    for scenario in [duel.clone(), duel.may_block()].map(AnyScenario::from) {
        let report = checked(&scenario);
        let violation = report.verdict.violation().unwrap_or_else(|| panic!("{report}"));
        assert!(violation.property == DONE && report.cycle.is_some(), "{report}");
        let replayed = scenario.replay(&report.file().unwrap()).unwrap().violation;
        assert_eq!(replayed.as_ref(), Some(violation));
    }
}
