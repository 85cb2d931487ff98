//! Histories: canonical epochs are compared with the definition; failed and unknown calls; the
//! forms of a history.

use std::collections::BTreeMap;
use std::sync::Arc;

use proptest::prelude::*;

use seedbed::protocol::{CallId, Context, Input, Outcome, ProcessId};
use seedbed::world::{ActionKind, HistoryForm, Instance, Params, Record, Timer, Words, World};

use crate::toys::{Toy, go, idle, quiet, started, toys, typed};

/// The outcome of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    Ok,
    Failed,
    Unknown,
}

/// One event: an idle client makes its next call, or its open call ends with this outcome.
type Event = (usize, End);

const CLIENTS: usize = 3;

/// A node that ends a client's call when the client's timer fires, with a random outcome.
fn instance(form: HistoryForm) -> Arc<Instance> {
    let ends = |toy: &mut Toy, input: Input<Toy>, ctx: &mut Context<Toy>| match input {
        Input::Call(call, _) => {
            toy.calls.push(call);
            ctx.arm(u8::try_from(usize::from(call.process.0) % CLIENTS).unwrap(), 1);
        }
        Input::Fired(client) => {
            let of = |call: &CallId| call.process.0 % CLIENTS as u16 == u16::from(client);
            let at = toy.calls.iter().position(of).unwrap();
            let call = toy.calls.remove(at);
            match ctx.choose(3) {
                0 => ctx.reply(call, 7),
                1 => ctx.fail(call),
                _ => ctx.give_up(call),
            }
        }
        _ => {}
    };
    let params = Params { clients: CLIENTS as u32, calls: 100, ..quiet(1) };
    let mut scenario = toys(params, idle, ends);
    scenario = scenario.history(form);
    scenario.instance()
}

fn play(form: HistoryForm, events: &[Event]) -> World {
    play_in(&instance(form), events)
}

fn play_in(instance: &Arc<Instance>, events: &[Event]) -> World {
    let mut world = started(instance);
    for (client, end) in events {
        let open = world.system.clients[*client].open.is_some();
        let timer = |timer: Timer| instance.machine.words(timer) == client.to_string();
        let action = world.enabled().into_iter().find(|action| match action.did {
            ActionKind::Call(call, ..) => !open && usize::from(call.process.0) % CLIENTS == *client,
            ActionKind::Fire(_, name) => open && timer(name) && action.choices == [*end as u32],
            _ => false,
        });
        world = world.after(&action.expect("a client makes a call or its call ends")).unwrap();
    }
    world
}

/// The records of two runs of one world.
fn records(form: HistoryForm, runs: [&[Event]; 2]) -> [Arc<Record>; 2] {
    let instance = instance(form);
    runs.map(|events| Arc::clone(&play_in(&instance, events).system.history))
}

/// The definition: for each call that has not failed, whether it returned, and how many calls of
/// each process had returned when it was made.
fn defined(events: &[Event]) -> BTreeMap<CallId, (bool, [usize; CLIENTS])> {
    let mut calls: BTreeMap<CallId, (bool, [usize; CLIENTS])> = BTreeMap::new();
    let mut processes: [ProcessId; CLIENTS] = std::array::from_fn(|n| ProcessId(n as u16));
    let (mut made, mut open) = ([0; CLIENTS], [None; CLIENTS]);
    let mut returned = [0; CLIENTS];
    for (client, end) in events {
        let Some(call) = open[*client].take() else {
            let call = CallId { process: processes[*client], number: made[*client] };
            made[*client] += 1;
            calls.insert(call, (false, returned));
            open[*client] = Some(call);
            continue;
        };
        match end {
            End::Ok => {
                calls.get_mut(&call).unwrap().0 = true;
                returned[*client] += 1;
            }
            End::Failed => drop(calls.remove(&call)),
            End::Unknown => processes[*client].0 += CLIENTS as u16,
        }
    }
    calls
}

fn event() -> impl Strategy<Value = Event> {
    let end = prop_oneof![3 => Just(End::Ok), 1 => Just(End::Failed), 1 => Just(End::Unknown)];
    (0..CLIENTS, end)
}

/// A list of events, and the same with some neighbours of different clients swapped.
fn two_orders() -> impl Strategy<Value = (Vec<Event>, Vec<Event>)> {
    (prop::collection::vec(event(), 1..14), prop::collection::vec(0..14usize, 0..6)).prop_map(
        |(events, swaps)| {
            let mut other = events.clone();
            for at in swaps {
                if at + 1 < other.len() && other[at].0 != other[at + 1].0 {
                    other.swap(at, at + 1);
                }
            }
            (events, other)
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 2_000,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    /// Two runs have equal records exactly if the definition can't tell them apart.
    #[test]
    fn real_time_records_are_canonical((one, other) in two_orders()) {
        let records = records(HistoryForm::RealTime, [&one, &other]);
        let equal = records[0] == records[1];
        prop_assert_eq!(equal, defined(&one) == defined(&other), "{:?}", records);
    }

    /// A call precedes another exactly if its epoch of return is below the other's of invocation.
    #[test]
    fn epochs_tell_which_call_precedes_which(events in prop::collection::vec(event(), 1..14)) {
        let world = play(HistoryForm::RealTime, &events);
        let defined = defined(&events);
        let entries: Vec<_> = world.system.history.entries().collect();
        prop_assert_eq!(entries.len(), defined.len());
        for entry in &entries {
            let (returned, before) = defined[&entry.call];
            prop_assert_eq!(entry.returned.is_some(), returned);
            let mut preceding = [0; CLIENTS];
            for other in &entries {
                let precedes = other.returned.is_some_and(|end| end < entry.invoked);
                preceding[usize::from(other.call.process.0) % CLIENTS] += usize::from(precedes);
            }
            prop_assert_eq!(preceding, before, "{:?}", entries);
        }
    }

    /// Program order keeps nothing about calls of different processes.
    #[test]
    fn program_order_forgets_real_time((one, other) in two_orders()) {
        let [one, other] = records(HistoryForm::ProgramOrder, [&one, &other]);
        prop_assert_eq!(one, other);
    }
}

/// The calls of a history, in words.
fn history_of(form: HistoryForm, events: &[Event]) -> Vec<String> {
    let world = play(form, events);
    world.system.history.words(&*world.system.instance.machine)
}

#[test]
fn failed_calls_leave_and_unknown_ones_stay_open() {
    use End::*;
    let events = [(0, Ok), (0, Failed), (1, Ok), (1, Ok), (0, Ok), (0, Unknown)];
    let expected = ["p0#1 1 at n0 -> ? [1, ..", "p1#0 0 at n0 -> 7 [0, 0]"];
    assert_eq!(history_of(HistoryForm::RealTime, &events), expected);
}

#[test]
fn epochs_advance_only_at_a_call_that_follows_a_return() {
    use End::*;
    let events = [(0, Ok), (1, Ok), (0, Ok), (1, Ok), (2, Ok), (0, Ok), (0, Ok), (2, Ok)];
    let expected = [
        "p0#0 0 at n0 -> 7 [0, 0]",
        "p0#1 1 at n0 -> 7 [1, 1]",
        "p1#0 0 at n0 -> 7 [0, 0]",
        "p2#0 0 at n0 -> 7 [1, 1]",
    ];
    assert_eq!(history_of(HistoryForm::RealTime, &events), expected);
}

#[test]
fn a_history_that_nobody_needs_is_not_kept() {
    assert_eq!(history_of(HistoryForm::None, &[(0, End::Ok), (0, End::Ok)]), Vec::<String>::new());
}

#[test]
fn after_an_unknown_outcome_a_client_continues_as_a_new_process() {
    let world = play(HistoryForm::None, &[(1, End::Ok), (1, End::Unknown)]);
    let client = &world.system.clients[1];
    assert_eq!((client.process, client.made), (ProcessId(4), 1));
    assert_eq!(typed(&world).last(1), Some((&0, Outcome::Unknown)));
    go(&world, &["p4#1 calls 1 at n0"]);
}
