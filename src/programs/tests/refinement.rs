//! The runs of programs are runs of the model checker's world, whose interpreter shares no code
//! with their event loop.
//!
//! A stand-in protocol sends in each step what the program has sent. The world then refuses a
//! message that is not in flight, and any step of a node that is down or paused.

use libtest_mimic::Trial;
use seedbed::prelude::*;
use seedbed::scenario::{Partition, Status};
use seedbed::world::{ActionKind, World};
use serde_json::Value;

use crate::common::{Folder, SMALL, test_of};

pub fn all() -> Vec<Trial> {
    trials![a_run_with_faults_is_a_run_of_the_world]
}

/// A message, by its step and its index in that step.
type MessageId = [u64; 2];

fn node(name: &Value) -> Option<NodeId> {
    name.as_str()?.strip_prefix('n')?.parse().ok().map(NodeId)
}

/// Sends the messages of the step that it is told as a choice. Its timer stands for all inputs
/// that don't come from nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct StandIn;

impl Protocol for StandIn {
    types!(Config = Vec<Value>, Msg = MessageId);

    fn boot(ctx: &mut Context<Self>) -> Self {
        ctx.arm((), 1);
        StandIn
    }

    fn step(&mut self, _: Input<Self>, ctx: &mut Context<Self>) {
        let step = ctx.choose(ctx.config.len() as u32);
        let sent = ctx.config[step as usize]["sent"].as_array().into_iter().flatten();
        for (index, message) in (0..).zip(sent) {
            node(&message["dest"]).inspect(|to| ctx.send(*to, [step.into(), index]));
        }
        ctx.arm((), 1);
    }
}

/// The action that a step is, if it changes the world; an error if there can be none.
fn action(world: &World, step: &Value) -> Result<Option<ActionKind>, &'static str> {
    let event = &step["event"];
    let target = |fault: &Value| fault["node"].as_u64().map(|node| NodeId(node as u8));
    let begins = &event["fault-begins"];
    let ends = &event["fault-ends"];
    let Some(at) = node(&step["at"]) else {
        let partition = serde_json::from_value::<Partition>(begins["partition"].clone());
        let kinds = [
            partition.ok().map(ActionKind::Partition),
            ends.get("partition").map(|_| ActionKind::Heal),
            target(&begins["crash"]).map(|node| ActionKind::Crash(node, false)),
            target(&ends["crash"]).map(ActionKind::Restart),
            target(&begins["pause"]).map(ActionKind::Pause),
            target(&ends["pause"]).map(ActionKind::Resume),
        ];
        return Ok(kinds.into_iter().flatten().next());
    };
    if world.system.node(at).status != Status::Up {
        let is_only_asked = event.get("call").is_some() && step.get("stderr").is_none();
        return if is_only_asked { Ok(None) } else { Err("the node does not run") };
    }
    let Some(message) = event.get("deliver") else {
        return Ok(Some(ActionKind::Fire(at, world.waiting.timers[0].timer)));
    };
    let id = ["step", "index"].map(|part| message[part].as_u64().unwrap());
    let system = System::<StandIn>::of(&world.system);
    let mut flights = world.waiting.flights.iter().filter(|flight| !world.is_held(flight));
    let flight = flights.find(|flight| flight.to == at && *system.msg(flight.msg) == id);
    let flight = flight.ok_or("the message can't arrive")?;
    Ok(Some(ActionKind::Deliver(flight.from, at, flight.msg)))
}

fn follow(steps: &[Value]) -> Result<(), String> {
    let scenario = Scenario::<StandIn>::with_config(steps.to_vec());
    let instance = scenario.partitions(99).crashes(99).pauses(99).instance();
    let (mut world, ..) = World::start(&instance, Vec::new());
    for (index, step) in (0..).zip(steps) {
        if let Some(did) = action(&world, step).map_err(|why| format!("{step}: {why}"))? {
            let action = seedbed::world::Action { choices: vec![index], ..did.into() };
            world.apply(&action).map_err(|why| format!("{step}: {why}"))?;
        }
    }
    Ok(())
}

fn a_run_with_faults_is_a_run_of_the_world() {
    let folder = Folder::new();
    for (seed, faults) in ["partition,loss", "crash", "pause", "partition,crash"].iter().enumerate()
    {
        let options =
            format!("{SMALL} --latency 50 --nemesis {faults} --seeds {seed} --save run.json");
        folder.expect(&test_of("g-set", &options, "none"), 0, "no violation");
        let mut steps = folder.json("run.json")["run"]["steps"].as_array().unwrap().clone();
        assert_eq!(follow(&steps), Ok(()));
        // If no fault ever ended, the later steps would be impossible.
        for step in steps.iter_mut().filter(|step| step["event"].get("fault-ends").is_some()) {
            step["event"] = Value::Null;
        }
        assert!(follow(&steps).is_err(), "{faults}");
    }
}
