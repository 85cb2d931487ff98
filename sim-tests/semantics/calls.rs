//! Calls: how they are made and given up, eager calls, items, and deadlock.

use seedbed::protocol::{CallId, Context, Input, NodeId, Outcome, ProcessId};
use seedbed::world::verify::WELL_FORMED;
use seedbed::world::{Clocks, HistoryForm, Params, World};

use crate::toys::{
    N0, N1, Toy, can, go, idle, ignore, listen, log_of, quiet, start, toy, toys, typed, words,
};

fn clients(clients: u32, calls: u32) -> Params {
    Params { clients, calls, ..quiet(2) }
}

fn replies(toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>) {
    if let Input::Call(call, op) = input {
        toy.log.push(op.into());
        ctx.reply(call, op + 10);
    }
}

#[test]
fn a_process_makes_one_call_at_a_time_and_each_is_an_action() {
    let world = start(toys(clients(1, 2), idle, replies));
    assert_eq!(words(&world), ["p0#0 calls 0 at n0"]);
    assert_eq!(words(&go(&world, &["p0#0 calls 0 at n0"])), ["p0#1 calls 1 at n0"]);
    let open = go(&start(toys(clients(1, 2), idle, listen)), &["p0#0 calls 0 at n0"]);
    assert_eq!(words(&open), Vec::<String>::new());
}

#[test]
fn a_workload_sees_the_last_call_and_its_outcome() {
    let mut scenario = toys(clients(1, 2), idle, replies);
    scenario = scenario.workload(|client| match client.last {
        None => Some((N0, 3)),
        Some((3, Outcome::Ok(answer))) => Some((N1, *answer)),
        Some(_) => None,
    });
    let end = go(&start(scenario), &["p0#0 calls 3 at n0", "p0#1 calls 13 at n1"]);
    assert_eq!((log_of(&end, 1), words(&end).len()), (&[13][..], 0));
}

/// Both the checker and the simulator make eager calls after every action. Eager calls exist to
/// reproduce published state counts.
#[test]
fn eager_calls_are_made_in_the_step_in_which_the_last_returned() {
    let eager = toys(clients(2, 2), idle, replies).eager();
    let world = start(eager);
    assert_eq!(words(&world), Vec::<String>::new(), "the start made all of them");
    assert_eq!((log_of(&world, 0), log_of(&world, 1)), (&[0, 1][..], &[0, 1][..]));
}

fn impatient(clocks: Clocks) -> Params {
    let mut params = Params { patience: 2, clocks, ..clients(1, 2) };
    params.faults.cancels = 1;
    params
}

const CALL: &str = "p0#0 calls 0 at n0";
const CANCEL: &str = "p0#0 is cancelled";

#[test]
fn a_process_gives_up_only_when_its_patience_is_over() {
    let called = go(&start(toys(impatient(Clocks::Perfect), idle, listen)), &[CALL]);
    assert!(!can(&called, CANCEL) && !can(&go(&called, &["tick 1"]), CANCEL));
    let over = go(&called, &["tick 1", "tick 1"]);
    assert!(can(&over, CANCEL), "and it need not");
    assert!(!can(&over, "tick 1"), "more time changes nothing");
    let called = go(&start(toys(impatient(Clocks::Asynchronous), idle, listen)), &[CALL]);
    assert!(can(&called, CANCEL));
}

/// Only the node knows whether the operation has begun, so the cancellation is an input of the
/// node.
#[test]
fn a_call_that_is_given_up_ends_as_unknown() {
    let world = start(toys(impatient(Clocks::Asynchronous), idle, listen));
    let called = go(&world, &[CALL]);
    assert_eq!(toy(&called, N0).unwrap().calls.len(), 1);
    let gone = go(&called, &[CANCEL]);
    assert_eq!(toy(&gone, N0).unwrap().calls.len(), 0, "the node gets the cancellation");
    assert_eq!(typed(&gone).last(0), Some((&0, Outcome::Unknown)));
    let next = go(&gone, &["p1#1 calls 1 at n0"]);
    assert!(!can(&next, "p1#1 is cancelled"), "the budget is spent");
}

#[test]
fn a_call_that_is_given_up_may_be_answered_in_that_step() {
    let answers = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Cancel(call) => ctx.fail(call),
        _ => ctx.mark("heard", 0),
    };
    let world = start(toys(impatient(Clocks::Asynchronous), idle, answers));
    let failed = go(&world, &[CALL, CANCEL]);
    assert_eq!(typed(&failed).last(0), Some((&0, Outcome::Failed)));
    assert_eq!(words(&failed), ["p0#1 calls 1 at n0"], "the process goes on");
}

#[test]
fn a_call_is_given_up_only_while_its_node_is_up() {
    let mut params = impatient(Clocks::Asynchronous);
    params.faults.pauses = 1;
    let world = go(&start(toys(params, idle, listen)), &[CALL, "n0 pauses"]);
    assert!(!can(&world, CANCEL));
}

#[test]
fn long_answers_are_items_of_an_open_call() {
    let watches = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        let call = CallId { process: ProcessId(0), number: 0 };
        match input {
            Input::Call(..) => ctx.item(call, 1),
            Input::Fired(2) => ctx.reply(call, 3),
            // Other processes must not receive the item.
            _ => ctx.item(CallId { process: ProcessId(9), number: 0 }, 8),
        }
    };
    let boots = |_: &mut Toy, _: u8, ctx: &mut Context<Toy>| {
        ctx.arm(1, 1);
        ctx.arm(2, 1);
    };
    let mut scenario = toys(clients(1, 1), boots, watches);
    scenario = scenario.history(HistoryForm::ProgramOrder);
    let end = go(&start(scenario), &[CALL, "n0's timer 1 fires", "n0's timer 2 fires"]);
    let entry = typed(&end).history.entries().next().unwrap();
    assert_eq!((&entry.items[..], entry.ret), (&[&1][..], Some(&3)));
}

/// Ignoring a second reply would hide exactly the bugs that message duplication is meant to find.
#[test]
fn answering_a_call_twice_is_a_bug_of_the_protocol() {
    let twice = |_: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if let Input::Call(call, _) = input {
            ctx.reply(call, 1);
            ctx.reply(call, 1);
        }
    };
    let world = go(&start(toys(clients(1, 1), idle, twice)), &[CALL]);
    let (property, reason) = world.system.broken.expect("the second answer is one too many");
    assert_eq!(property, WELL_FORMED);
    assert_eq!(reason, "n0 answers p0#0, which was answered before");
}

fn deadlocked(world: &World) -> bool {
    world.is_deadlock()
}

/// Any periodic timer would mask such a deadlock, so a call that no fault-free run answers is one
/// too. The checker finds those calls by backward reachability after it has explored every state,
/// and only if the state graph may have a cycle: without cycles, every run terminates.
#[test]
fn a_world_is_deadlocked_when_a_call_is_open_and_only_faults_are_enabled() {
    let mut params = clients(1, 1);
    params.faults.crashes = 1;
    let world = start(toys(params.clone(), idle, ignore));
    assert!(!deadlocked(&world), "the call can be made");
    let called = go(&world, &[CALL]);
    assert!(deadlocked(&called), "a crash would end the call, but need not come");
    assert!(!deadlocked(&go(&called, &["n1 crashes"])), "a restart is possible");
    assert!(!deadlocked(&go(&start(toys(clients(1, 1), idle, replies)), &[CALL])));
    let timer = start(toys(clients(1, 1), |_, _, ctx| ctx.arm(1, 1), ignore));
    let waits = go(&timer, &[CALL]);
    assert!(!deadlocked(&waits));
    assert!(deadlocked(&go(&waits, &["n0's timer 1 fires", "n1's timer 1 fires"])));
}

#[test]
fn a_rare_timer_does_not_avert_a_deadlock() {
    let mut params = clients(1, 1);
    params.faults.rare_timers = 1;
    let rare = toys(params, |_, _, ctx| ctx.arm(1, 1), ignore).rare(|_| true);
    let waits = go(&start(rare), &[CALL]);
    assert!(can(&waits, "n0's timer 1 fires") && deadlocked(&waits));
}

#[test]
fn a_message_that_would_change_nothing_does_not_avert_a_deadlock() {
    let sends = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.send(NodeId(1 - toy.me.0), 1);
    assert!(deadlocked(&go(&start(toys(clients(1, 1), sends, ignore)), &[CALL])));
    assert!(!deadlocked(&go(&start(toys(clients(1, 1), sends, listen)), &[CALL])));
}

#[test]
fn a_message_that_changes_something_by_chance_averts_a_deadlock() {
    let sends = |toy: &mut Toy, _: u8, ctx: &mut Context<Toy>| ctx.send(NodeId(1 - toy.me.0), 1);
    let flips = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| {
        if matches!(input, Input::Recv(..)) && ctx.choose(2) == 1 {
            toy.log.push(1);
        }
    };
    let world = go(&start(toys(clients(1, 1), sends, flips)), &[CALL]);
    assert_eq!(words(&world)[0], "n1 gets 1 from n0, choosing 1");
    assert!(!deadlocked(&world));
}
