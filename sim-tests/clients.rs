//! Clients of a service that are written as `async fn`s: what they are told if an answer does not
//! come, and what becomes of a recipe that does not repeat itself.

pub(crate) mod retries;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::ops::ControlFlow::{Break, Continue};
use std::pin::pin;
use std::task::Poll;

use seedbed::client::{self, AnyValue, Connection, Recipe, Unanswered};
use seedbed::prelude::*;

/// A service that counts. It can count a request once, however often it is sent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Counter {
    count: u8,
    /// What it answered to each request that had a name.
    named: BTreeMap<u8, u8>,
}

impl Protocol for Counter {
    // The name of the request, if it has one.
    types!(Op = Option<u8>, Ret = u8);

    fn boot(_: &mut Context<Self>) -> Self {
        Counter::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(id, name) = input else { return };
        let before = name.and_then(|name| self.named.get(&name).copied());
        let answer = before.unwrap_or_else(|| {
            self.count += 1;
            self.count
        });
        self.named.extend(name.map(|name| (name, answer)));
        ctx.reply(id, answer);
    }
}

/// What a client does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Counts {
    /// The client asks once, and waits for the answer.
    Patiently,
    /// The client asks again if there is no answer in time. The request has a name if `named` is
    /// set.
    Again { named: bool },
    /// The client sleeps before it asks.
    Later,
}

impl Recipe for Counts {
    type Service = Counter;
    type Op = ();
    type Ret = Result<u8, Unanswered>;

    async fn run(&mut self, (): (), counter: &Connection<'_, Counter>) -> Self::Ret {
        match *self {
            Counts::Patiently => counter.ask(None, |count| count).await,
            Counts::Again { named } => {
                let name = named.then_some(counter.me.0);
                let turn = async |tries| match counter.ask_within(5, name, |count| count).await {
                    Err(Unanswered::TimedOut) if tries < 2 => Ok(Continue(tries + 1)),
                    result => result.map(Break),
                };
                counter.repeat(0, turn).await
            }
            Counts::Later => {
                counter.sleep(5).await?;
                counter.mark("wakes up", 0);
                counter.ask(None, |count| count).await
            }
        }
    }
}

/// A recipe runs again for each answer, but marks each moment once.
#[test]
fn a_mark_is_emitted_once() {
    let counted = counting(Counts::Later).covers(["wakes up"]);
    let once = counted.monitor("each client wakes up once", 0, |times, event| {
        *times += u8::from(matches!(event, Event::Marked(_, Mark { name: "wakes up", .. })));
        if *times > 2 { Err(format!("{times} times")) } else { Ok(()) }
    });
    once.check().assert_holds();
}

const ONCE: &str = "each call counts once";

fn counting(recipe: Counts) -> Scenario<client::Node<Counter>> {
    client::scenario(recipe, ())
        .named("counting")
        .clients(2)
        .calls(1)
        .workload(|client| (client.node(), AnyValue::new(())))
        .always(ONCE, |system| client::servers(system).all(|counter| counter.count <= 2))
}

#[test]
fn a_request_that_is_tried_again_may_be_done_twice() {
    counting(Counts::Patiently).check().assert_holds();
    counting(Counts::Later).check().assert_holds();
    let again = |named| counting(Counts::Again { named }).covers(["times out"]);
    again(false).check().assert_violated(ONCE);
    again(true).check().assert_holds();
    // The same with messages that are lost.
    again(false).losses(1).simulate(0..200).assert_violated(ONCE);
    again(true).losses(1).simulate(0..200).assert_holds();
}

#[test]
fn an_answer_that_is_lost_is_missed_for_ever() {
    let lossy = |recipe| counting(recipe).losses(1).calls_return().check();
    lossy(Counts::Patiently).assert_violated("every call returns");
    lossy(Counts::Again { named: true }).assert_holds();
}

/// A service that returns what it gets, so each answer shows which request it belongs to. If its
/// configuration says so, it recognizes a request that comes again, and returns the first answer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Echo(BTreeMap<ProcessId, (CallId, u16)>);

impl Protocol for Echo {
    types!(Config = bool, Op = u16, Ret = u16);

    fn boot(_: &mut Context<Self>) -> Self {
        Echo::default()
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(id, value) = input else { return };
        match self.0.get(&id.process) {
            Some((last, first)) if *last == id => ctx.reply(id, *first),
            Some((last, _)) if id < *last => {}
            _ => {
                if *ctx.config {
                    self.0.insert(id.process, (id, value));
                }
                ctx.reply(id, value);
            }
        }
    }
}

/// What a client asks an echo.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Asks {
    /// The numbers from 1 to the given one, one after the other.
    Count(u16),
    /// `CountFrom(call, last)` asks for the numbers from 1 to `last` in each call from the number
    /// `call` on, and only for 1 in earlier calls.
    CountFrom(u16, u16),
    /// The number of the client's process, with a short timeout.
    Impatiently,
    /// The number 1 for ever, with pauses.
    ForEver,
    /// Rows of two numbers. The third row fails in its first column.
    Rows,
}

/// Asks, and marks an answer to something else.
async fn ask(echo: &Connection<'_, Echo>, value: u16) -> Result<(), Unanswered> {
    let answer = echo.ask(value, |answer| answer).await?;
    check(echo, answer, value);
    Ok(())
}

fn check(echo: &Connection<'_, Echo>, answer: u16, value: u16) {
    if answer != value {
        echo.mark("gets another answer", answer.into());
    }
}

impl Recipe for Asks {
    type Service = Echo;
    type Op = ();
    type Ret = Result<(), Unanswered>;

    async fn run(&mut self, (): (), echo: &Connection<'_, Echo>) -> Self::Ret {
        match *self {
            Asks::CountFrom(call, _) if echo.call.number < call => ask(echo, 1).await,
            Asks::Count(last) | Asks::CountFrom(_, last) => {
                let turn = async |value| {
                    ask(echo, value).await?;
                    Ok(if value == last { Break(()) } else { Continue(value + 1) })
                };
                echo.repeat(1, turn).await
            }
            Asks::Impatiently => {
                let value = echo.call.process.0;
                let answer = echo.ask_within(5, value, |answer| answer).await?;
                check(echo, answer, value);
                Ok(())
            }
            Asks::ForEver => {
                let turn = async |()| {
                    ask(echo, 1).await?;
                    echo.sleep(5).await.map(Continue)
                };
                echo.repeat((), turn).await
            }
            Asks::Rows => {
                let column = async |value: u16| {
                    echo.mark("begins", value.into());
                    ask(echo, value).await.map_err(|_| value)?;
                    echo.mark("ends", value.into());
                    match value {
                        4 => Err(value),
                        _ if value % 2 == 1 => Ok(Break(value + 1)),
                        _ => Ok(Continue(value + 1)),
                    }
                };
                let row = async |first| echo.repeat(first, column).await.map(Continue);
                let failed: Result<(), u16> = echo.repeat(0, row).await;
                echo.mark("fails", failed.expect_err("it fails").into());
                Ok(())
            }
        }
    }
}

fn asking(recipe: Asks, recognizes: bool) -> Scenario<client::Node<Echo>> {
    client::scenario(recipe, recognizes)
        .clients(1)
        .calls(1)
        .large(|world| world)
        .workload(|client| (client.node(), AnyValue::new(())))
        .monitor("each answer is to its request", (), |(), event| match event {
            Event::Marked(_, Mark { name: "gets another answer", value }) => {
                Err(format!("{value} answers another one"))
            }
            _ => Ok(()),
        })
}

#[test]
fn no_answer_is_taken_for_that_to_another_request() {
    asking(Asks::Count(2), false).duplicates(1).check().assert_holds();
    asking(Asks::Impatiently, false).calls(2).check().assert_holds();
    asking(Asks::Impatiently, false).calls(3).delay(1..=4).drift(0).check().assert_holds();
    let faulty = asking(Asks::Count(2), false).calls(2).duplicates(1).cancels(1).crashes(1);
    faulty.may_block().check().assert_holds();
    // By default there are three nodes, and each client needs its own.
    asking(Asks::Impatiently, false).clients(3).check().assert_holds();
}

/// A service can recognize requests, also without faults and after many requests and calls.
#[test]
fn a_service_recognizes_what_comes_again() {
    let distinct = |last| asking(Asks::Count(last), true).with(|config| config.distinct = true);
    distinct(2).check().assert_holds();
    distinct(200).calls_return().simulate(0..2).assert_holds();
    let resent = |last| {
        let scenario =
            asking(Asks::Count(last), true).losses(1).with(|config| config.resends = 100);
        scenario.monitor("no request times out", (), |(), event| match event {
            Event::Marked(_, Mark { name: "times out", .. }) => Err("one does".to_owned()),
            _ => Ok(()),
        })
    };
    resent(100).simulate(0..10).assert_holds();
    resent(1).calls(1100).simulate(0..10).assert_holds();
}

/// Who asks and sleeps for ever comes back to the same states.
#[test]
fn a_loop_without_a_state_has_few_states() {
    let report = asking(Asks::ForEver, false).may_block().check();
    report.assert_holds();
    assert!(report.to_string().contains(" 4 states "), "{report}");
}

/// There are no two servers if only one of the two places says so.
#[test]
fn clients_are_distributed_over_all_servers() {
    let two = |scenario: Scenario<client::Node<Echo>>| {
        let scenario = scenario.clients(2).in_the_end("both serve", |system| {
            client::servers(system).filter(|server| !server.0.is_empty()).count() == 2
        });
        scenario.check().assert_holds();
    };
    two(asking(Asks::Count(1), true).servers(2));
    two(asking(Asks::Count(1), true).with(|config| config.servers = 2));
}

#[test]
fn a_call_at_a_server_is_a_finding() {
    let wrong = asking(Asks::Count(1), false).workload(|_| (NodeId(0), AnyValue::new(())));
    let report = wrong.check().to_string();
    assert!(report.contains("call a client's own node: server runs the service"), "{report}");
}

#[test]
fn loops_in_loops_do_everything_once() {
    let marks = ["begins", "ends"].into_iter();
    let mut expected: Vec<_> = (0..5).flat_map(|n| marks.clone().map(move |m| (m, n))).collect();
    expected.push(("fails", 4));
    let in_order = asking(Asks::Rows, false).covers(["fails"]).monitor(
        "each mark comes once",
        0_usize,
        move |next, event| {
            let Event::Marked(_, Mark { name, value }) = event else { return Ok(()) };
            let is_next = expected.get(*next) == Some(&(*name, *value));
            *next += 1;
            if is_next { Ok(()) } else { Err(format!("{name} {value} is number {next}")) }
        },
    );
    in_order.check().assert_holds();
    in_order.simulate(0..10).assert_holds();
}

thread_local! {
    /// How often a recipe has run: what a clock is to a real one.
    static RUNS: Cell<u8> = const { Cell::new(0) };
}

/// A recipe that does not repeat itself.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Impure {
    AsksSomethingElse,
    ReturnsEarly,
    WaitsForOthers,
    WaitsForTwo,
    IgnoresCancels,
}

impl Recipe for Impure {
    type Service = Counter;
    type Op = ();
    type Ret = ();

    async fn run(&mut self, (): (), counter: &Connection<'_, Counter>) {
        let runs = RUNS.replace(RUNS.get().wrapping_add(1));
        match self {
            Impure::AsksSomethingElse => _ = counter.ask(Some(runs), drop).await,
            Impure::ReturnsEarly if runs % 2 == 1 => {}
            Impure::ReturnsEarly => _ = counter.ask(None, drop).await,
            Impure::WaitsForOthers => std::future::pending().await,
            Impure::WaitsForTwo => {
                let (mut one, mut two) = (pin!(counter.ask(None, drop)), pin!(counter.sleep(5)));
                poll_fn(|context| {
                    let is_ready = one.as_mut().poll(context).is_ready();
                    if is_ready { Poll::Ready(()) } else { two.as_mut().poll(context).map(drop) }
                })
                .await;
            }
            Impure::IgnoresCancels => while counter.ask(None, drop).await.is_err() {},
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_recipe_that_does_not_repeat_itself_is_named() {
    for (recipe, reason) in [
        (Impure::AsksSomethingElse, "a recipe must do the same when it is told the same"),
        (Impure::ReturnsEarly, "a recipe must do the same when it is told the same"),
        (Impure::WaitsForOthers, "a recipe can only wait for its service"),
        (Impure::WaitsForTwo, "a recipe can only wait for one thing at a time"),
        (Impure::IgnoresCancels, "a recipe must return when its call is cancelled"),
    ] {
        RUNS.set(0);
        let scenario = client::scenario(recipe.clone(), ())
            .clients(1)
            .calls(1)
            .cancels(1)
            .workload(|client| (client.node(), AnyValue::new(())));
        // Seed 0 is run twice, which shows by itself that the two runs differ.
        let report = scenario.simulate(1..20).to_string();
        assert!(report.contains(reason), "{recipe:?}: {report}");
    }
}

/// Clients of three counters. One remembers the count that its background task got.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Several(Option<usize>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Task {
    /// Asks these servers twice, and returns how many answers it had.
    Gather(&'static [u8], usize),
    Spawn,
    Count,
    Stop,
    Joined,
}

impl Recipe for Several {
    type Service = Counter;
    type Op = Task;
    type Ret = Option<usize>;

    async fn run(&mut self, task: Task, counters: &Connection<'_, Counter>) -> Self::Ret {
        match task {
            Task::Gather(servers, enough) => {
                let ask = || {
                    counters.at(servers.iter().copied().map(NodeId)).gather(enough, None, |all| all)
                };
                let (_, second) = (ask().await, ask().await.ok()?);
                assert!(second.is_sorted_by(|a, b| a.0 < b.0), "each server counts once");
                assert!(second.iter().all(|it| it.1 > 1), "no answer is to the first request");
                return Some(second.len());
            }
            Task::Count => return counters.ask(None, usize::from).await.ok(),
            Task::Spawn => counters.spawn(Task::Count),
            Task::Stop => counters.stop_background(),
            Task::Joined => {}
        }
        self.0
    }

    fn join(&mut self, count: Self::Ret) {
        self.0 = count;
    }
}

fn several(tasks: &'static [Task]) -> Scenario<client::Node<Counter>> {
    client::scenario(Several::default(), ())
        .servers(3)
        .fifo()
        .small(|world| world.clients(1).calls(tasks.len() as u32))
        .workload(|it| (it.node(), AnyValue::new(tasks[usize::from(it.number)])))
}

#[test]
fn late_and_duplicated_answers_do_not_count() {
    for duplicates in [0, 1] {
        let two = several(&[Task::Gather(&[0, 1, 2], 2)]).duplicates(duplicates);
        let has_two = |system: &System<'_, client::Node<Counter>>| match system.last(0) {
            Some((_, Outcome::<&AnyValue>::Ok(answers))) => answers.is(&Some(2_usize)),
            _ => false,
        };
        two.in_the_end("two answers", has_two).check().assert_holds();
    }
}

#[test]
fn a_senseless_list_of_servers_is_named() {
    for (task, words) in [
        (&[Task::Gather(&[], 1)], "names no server"),
        (&[Task::Gather(&[1, 1], 1)], "names the server n1 twice"),
        (&[Task::Gather(&[1], 2)], "waits for 2 of [n1]"),
        (&[Task::Gather(&[3], 1)], "names n3, which is no server"),
    ] {
        let run = several(task).run([format!("p0#0 calls {:?} at n3", task[0])]).expect("it may");
        assert!(run.violation().is_some_and(|it| it.reason.contains(words)), "{words}");
    }
}

#[test]
fn a_background_task_is_joined_between_calls_unless_it_is_stopped() {
    let joined = |it: &System<'_, client::Node<Counter>>| {
        client::clients::<Several>(it).all(|(_, it, _)| it.0 == Some(1))
    };
    let beside = several(&[Task::Spawn, Task::Count, Task::Joined]);
    beside.in_the_end("it is joined", joined).check().assert_holds();
    let stopped = several(&[Task::Spawn, Task::Stop]).run([
        "p0#0 calls Spawn at n3",
        "p0#1 calls Stop at n3",
        "n0 gets Request(n3#0&: None) from n3",
        "n3 gets Response(n3#0&: 1) from n0",
    ]);
    assert!(!joined(&stopped.expect("these steps are possible").system()));
}
