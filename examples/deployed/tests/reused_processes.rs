//! ABD's timestamps stay unique if a node uses a process again after a cancel or a crash, as a
//! deployed node does in a new generation.

use std::collections::BTreeMap;

use models_memory::abd::{self, Abd, Msg, Op};
use seedbed::prelude::*;
use seedbed::protocol::{Effect, Layer};

/// Which process ABD sees for a client's call.
#[derive(Clone, Copy, Debug)]
enum Processes {
    /// One for each client at each node.
    OwnedByNode,
    /// One for each client, at whichever node it calls.
    Shared,
    /// One for each node, even if calls overlap.
    OneForAllCalls,
}

/// A replica, and the real identifiers of its open calls.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Reusing(Abd, BTreeMap<CallId, CallId>);

const CLIENTS: u16 = 2;

const REPLICA: Layer<Reusing, Abd> =
    Layer { config: |(config, _)| config, disk: |disk| disk, timer: |timer| Some(timer) };

/// The identifier that ABD sees. Its number is unique, since the runtime drops stale replies.
fn reused(call: CallId, ctx: &Context<Reusing>) -> CallId {
    let client = call.process.0 % CLIENTS;
    let node = u16::from(ctx.me.0);
    let process = match ctx.config.1 {
        Processes::OwnedByNode => node * CLIENTS + client,
        Processes::Shared => client,
        Processes::OneForAllCalls => node,
    };
    CallId { process: ProcessId(process), number: call.number * CLIENTS + client }
}

impl Protocol for Reusing {
    types!(
        Config = (abd::Config, Processes),
        Msg = Msg,
        Timer = abd::Resend,
        Disk = abd::Stamped,
        Op = Op,
        Ret = abd::Ret,
    );

    fn boot(ctx: &mut Context<Self>) -> Self {
        let (replica, effects) = ctx.within(&REPLICA, Abd::boot);
        let mut node = Reusing(replica, BTreeMap::new());
        node.perform(effects, ctx);
        node
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let input = match input {
            Call(call, op) => {
                self.1.insert(reused(call, ctx), call);
                Call(reused(call, ctx), op)
            }
            Cancel(call) => {
                self.1.remove(&reused(call, ctx));
                Cancel(reused(call, ctx))
            }
            Recv(from, msg) => Recv(from, msg),
            Fired(timer) => Fired(timer),
        };
        let ((), effects) = ctx.within(&REPLICA, |ctx| self.0.step(input, ctx));
        self.perform(effects, ctx);
    }
}

impl Reusing {
    fn perform(&mut self, effects: Vec<Effect<Abd>>, ctx: &mut Context<Self>) {
        for effect in effects {
            match effect {
                Effect::Save(disk) => ctx.save(disk),
                Effect::Sync => ctx.sync(),
                Effect::Send(to, msg) => ctx.send(to, msg),
                Effect::Reply(call, outcome) => {
                    ctx.put(Effect::Reply(self.1.remove(&call).unwrap(), outcome));
                }
                // The scenario has no retransmissions.
                Effect::Arm(..) | Effect::Disarm(_) | Effect::Item(..) | Effect::Mark(_) => {}
            }
        }
    }
}

const UNIQUE: &str = "a timestamp has one value";

/// Client 0 writes twice at any node, and client 1 once at node 0.
fn scenario(processes: Processes) -> Scenario<Reusing> {
    let config = crate::register::scenario().config;
    let scenario = Scenario::with_config((config, processes)).clients(CLIENTS.into()).calls(2);
    let scenario = scenario.workload(|client| {
        if client.id + client.number >= 2 {
            return None;
        }
        let node = if client.id == 0 { client.choose(2) as u8 } else { 0 };
        Some((NodeId(node), Op::Write(client.unique())))
    });
    scenario.may_block().monitor(UNIQUE, BTreeMap::new(), |values, event| match event {
        Event::Sent(_, _, Msg::Record(_, new))
            if *values.entry(new.stamp).or_insert(new.data) != new.data =>
        {
            Err(format!("{:?} has two values", new.stamp))
        }
        _ => Ok(()),
    })
}

#[test]
#[ignore = "slow"]
fn a_node_may_use_its_own_processes_again_for_calls_that_do_not_overlap() {
    // With three nodes, a query can miss the record of a cancelled write.
    let cancelling = |processes| scenario(processes).nodes(3).cancels(1);
    let crashing = |processes| scenario(processes).nodes(2).crashes(1).torn(1).power_losses(1);
    cancelling(Processes::OwnedByNode).check().assert_holds();
    crashing(Processes::OwnedByNode).check().assert_holds();
    scenario(Processes::OwnedByNode).cancels(3).crashes(3).torn(2).simulate(0..500).assert_holds();
    cancelling(Processes::OneForAllCalls).check().assert_violated(UNIQUE);
    cancelling(Processes::Shared).check().assert_violated(UNIQUE);
    let unsynced =
        crashing(Processes::OwnedByNode).breaks(models_parts::recovery::Bug::NoSync, UNIQUE);
    unsynced.check().assert_violated(UNIQUE);
}
