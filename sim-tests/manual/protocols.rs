//! The examples of `docs/designs/protocols.md` and `docs/designs/scenarios.md`, with tests of what
//! those pages say.

use std::collections::{BTreeMap, BTreeSet};

use seedbed::prelude::*;

/// Nodes 0 and 1 are the servers. All other nodes are front ends, which clients call.
const SERVERS: u32 = 2;

#[derive(Clone, Debug)]
pub struct Config {
    /// How long a front end waits for a grant, in units of time.
    timeout: u32,
    /// How many requests a front end sends for one call before the call fails.
    max_attempts: u8,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Msg {
    Request { call: CallId },
    Grant { call: CallId, id: u32 },
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Timeout(CallId);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NextId;

#[derive(Debug, PartialEq)]
enum Bug {
    /// The server does not sync its counter.
    NoSync,
    /// The server sends the grant before it saves its counter.
    SendBeforeSave,
}

/// The volatile state of one node. A crash erases it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Ids {
    /// For each pending call of a front end, the number of requests sent so far.
    attempts: BTreeMap<CallId, u8>,
}

impl Protocol for Ids {
    // The disk holds the number of IDs that a server has granted.
    types!(Config = Config, Msg = Msg, Timer = Timeout, Disk = u32, Op = NextId, Ret = u32);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.sync();
        Ids { attempts: BTreeMap::new() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, NextId) => self.request(call, ctx),
            Recv(from, Msg::Request { call }) => grant(from, call, ctx),
            Recv(_, Msg::Grant { call, id }) => {
                // A late or duplicated grant must not end a call a second time.
                if self.attempts.remove(&call).is_some() {
                    ctx.disarm(Timeout(call));
                    ctx.reply(call, id);
                }
            }
            Fired(Timeout(call)) if self.attempts[&call] < ctx.config.max_attempts => {
                ctx.mark("retry", 0);
                self.request(call, ctx);
            }
            Fired(Timeout(call)) | Cancel(call) => {
                self.attempts.remove(&call);
                ctx.disarm(Timeout(call));
                ctx.fail(call);
            }
        }
    }
}

impl Ids {
    /// A front end sends a request to a random server, and arms the timeout.
    fn request(&mut self, call: CallId, ctx: &mut Context<Self>) {
        *self.attempts.entry(call).or_default() += 1;
        let server = NodeId(ctx.choose(SERVERS) as u8);
        ctx.send(server, Msg::Request { call });
        ctx.arm(Timeout(call), ctx.config.timeout);
    }
}

/// A server grants its next ID. Server 0 has the even IDs, and server 1 the odd ones.
fn grant(front_end: NodeId, call: CallId, ctx: &mut Context<Ids>) {
    let granted = *ctx.disk();
    let grant = Msg::Grant { call, id: granted * SERVERS + u32::from(ctx.me.0) };
    if ctx.has(Bug::SendBeforeSave) {
        ctx.send(front_end, grant.clone());
    }
    ctx.save(granted + 1);
    if !ctx.has(Bug::NoSync) {
        ctx.sync();
    }
    if !ctx.has(Bug::SendBeforeSave) {
        ctx.send(front_end, grant);
    }
}

const UNIQUE: &str = "IDs are unique";

fn correct() -> Scenario<Ids> {
    Scenario::<Ids>::with_config(Config { timeout: 5, max_attempts: 2 })
        .named("ids/correct")
        .about("Two servers grant unique IDs despite message loss and crashes.")
        .nodes(3)
        .servers(SERVERS)
        .clients(1)
        .calls(2)
        .losses(1)
        .crashes(1)
        .torn(1)
        .power_losses(1)
        .large(|world| world.tenfold().nodes(5).clients(3))
        .workload(|client| (client.node(), NextId))
        .covers(["retry"])
        .monitor(UNIQUE, BTreeSet::new(), |returned, event| match event {
            Event::Ended(_, Outcome::Ok(id)) if !returned.insert(*id) => {
                Err(format!("ID {id} is returned twice"))
            }
            _ => Ok(()),
        })
}

pub fn scenarios() -> Vec<Scenario<Ids>> {
    let correct = correct();
    let no_sync = correct
        .breaks(Bug::NoSync, UNIQUE)
        .about("A power loss rolls back the counter, so an ID is granted twice.");
    let send_before_save = correct
        .breaks(Bug::SendBeforeSave, UNIQUE)
        .about("A server crashes between the grant and the save, so an ID is granted twice.");
    vec![correct, no_sync, send_before_save]
}

#[test]
fn both_engines_find_both_bugs() {
    for scenario in scenarios() {
        scenario.check().assert_expected();
        scenario.simulate(0..1000).assert_expected();
    }
}

#[test]
fn each_bug_needs_its_kind_of_crash() {
    correct().with_bug(Bug::NoSync).power_losses(0).check().assert_holds();
    correct().with_bug(Bug::SendBeforeSave).torn(0).check().assert_holds();
}

#[test]
fn the_shortest_counterexample_has_eight_steps() {
    let steps = [
        "p0#0 calls NextId at n2, choosing 0",
        "n0 gets Request { call: p0#0 } from n2",
        "n2 gets Grant { call: p0#0, id: 0 } from n0",
        "p0#1 calls NextId at n2, choosing 0",
        "n0 crashes and loses its unsynced saves",
        "n0 restarts",
        "n0 gets Request { call: p0#1 } from n2",
        "n2 gets Grant { call: p0#1, id: 0 } from n0",
    ];
    let no_sync = correct().breaks(Bug::NoSync, UNIQUE);
    assert_eq!(no_sync.check().steps.len(), steps.len());
    let run = no_sync.run(steps).expect("every step is enabled");
    assert_eq!(run.violation().expect("the run is a counterexample").property, UNIQUE);
}

#[test]
fn the_first_failing_seed_is_reproducible() {
    let report = correct().breaks(Bug::NoSync, UNIQUE).simulate(0..1000);
    assert_eq!(report.trace.expect("a seed fails").from, "seed 6");
}

#[test]
fn a_directed_run_fires_the_timeout() {
    let run = correct()
        .run([
            "p0#0 calls NextId at n2, choosing 0",
            "n2's timer Timeout(p0#0) fires, choosing 1",
            "n1 gets Request { call: p0#0 } from n2",
        ])
        .expect("every step is enabled");
    assert_eq!(run.violation(), None);
    assert_eq!(*run.system().durable(NodeId(1)), 1);
}

#[test]
fn a_timeout_is_safe_only_within_bounds() {
    let timed = Scenario::<Ids>::with_config(Config { timeout: 5, max_attempts: 1 })
        .servers(SERVERS)
        .clocks(seedbed::scenario::Clocks::Perfect)
        .delay(1..=2)
        .workload(|client| (client.node(), NextId))
        .monitor("no call fails", (), |(), event| match event {
            Event::Ended(call, Outcome::Failed) => Err(format!("{call} timed out")),
            _ => Ok(()),
        });
    timed.check().assert_holds();
    timed.variant("drifting").drift(1).check().assert_violated("no call fails");
    timed.variant("asynchronous").asynchronous().check().assert_violated("no call fails");

    let adaptive = timed.variant("adaptive").drift(1).configure(|config, params| {
        config.timeout = 2 * params.longest_delay() + params.drift + 1;
    });
    adaptive.check().assert_holds();

    let hasty = timed.variant("hasty").with(|config| config.timeout = 3).violates("no call fails");
    hasty.check().assert_expected();
}

/// A node that holds a lease from its start. A call returns what the node reads of the time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Reader;

impl Protocol for Reader {
    types!(Ret = (Option<u32>, u32));

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 3);
        Reader
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        if let Call(call, ()) = input {
            let left = ctx.left(&());
            ctx.reply(call, (left, ctx.now()));
        }
    }
}

#[test]
fn stopwatches_and_clocks_need_their_settings() {
    let reader = Scenario::<Reader>::new().nodes(1).clients(1).workload(|_| (NodeId(0), ()));
    let timed = reader.clone().clocks(seedbed::scenario::Clocks::Perfect).horizon(4).stopwatches();
    let read = |scenario: &Scenario<Reader>, steps: &[&str]| {
        let run = scenario.run(steps).expect("every step is enabled");
        run.system().last(0).map(|(_, outcome)| outcome.map(|ret| *ret))
    };
    assert_eq!(read(&reader, &["p0#0 calls () at n0"]), Some(Outcome::Ok((None, 0))));
    let steps = ["tick 1", "p0#0 calls () at n0, choosing 0"];
    assert_eq!(read(&timed, &steps), Some(Outcome::Ok((Some(2), 1))));
}
