//! The scenarios of Dynamo.
//!
//! The scenarios check what a get sees, that an acknowledged put has W copies, and that replicas
//! converge. Variants show that R + W > N alone gives no linearizability, and that with sloppy
//! quorums a get may miss a completed put.

use models_parts::vector_clock::Clock;
use models_parts::worlds;
use seedbed::judge::object::{Register, register};
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{
    NoCancel, NoCrash, NoDroppingPartition, NoPartition, NoPause, NoTornStep,
};
use seedbed::scenario::{Client, HistoryForm, PartitionKind};

use super::properties::{
    Completed, counts_are_true, has_converged, has_no_hints, is_repaired, only_concurrent,
    puts_have_w_copies, results_have_w_copies, succeeds, syncs_periodically, union,
};
use super::{Bug, Cart, Config, Dynamo, Op, ReadRepair, Ret};
use super::{HANDS_OFF, NO_QUORUM, REPAIRS, SIBLINGS};

const SEES: &str = "a get sees every completed put";
const DURABLE: &str = "an acknowledged put has W copies";
const CONCURRENT: &str = "a get returns only concurrent versions";
const REPAIRED: &str = "what a get returns reaches all replicas";
const DELIVERED: &str = "hints are delivered";
const CONVERGE: &str = "replicas converge";
const SUCCEEDS: &str = "every call succeeds";
const RESULT_DURABLE: &str = "a get rests on W durable copies";
const PERIODIC: &str = "anti-entropy runs under load";

/// The scenarios, each followed by its variants.
pub fn scenarios() -> Vec<Scenario<Dynamo>> {
    vec![
        strict(),
        strict()
            .variant("sloppy-misses-put")
            .about("With sloppy quorums, a get misses a completed put although R + W > N.")
            .with(|config| config.sloppy = true)
            .violates(SEES),
        blocking_repair(),
        blocking_repair()
            .variant("not-linearizable")
            .about("Despite R + W > N and read repair, a get misses what an earlier get has seen.")
            .with(|config| config.read_repair = ReadRepair::Asynchronous)
            .violates("linearizable")
            .shows_bug(
                "Well-known mistake",
                "Quorums with R + W > N are taken to be linearizable.",
            ),
        siblings(),
        siblings()
            .breaks(Bug::PlainClocks, DURABLE)
            .about("A put supersedes a concurrent put that had the same coordinator."),
        siblings()
            .breaks(Bug::KeepsAncestors, CONCURRENT)
            .about("Without reconciliation, a get returns a version together with its ancestor."),
        read_repair(),
        read_repair()
            .variant("no-read-repair")
            .about("Without read repair, a replica that has missed a put stays stale.")
            .with(|config| config.read_repair = ReadRepair::Never)
            .violates(REPAIRED),
        hinted_handoff(),
        hinted_handoff()
            .breaks(Bug::DropsHint, DURABLE)
            .about("A stand-in deletes its hint too early, so a put has fewer than W copies."),
        hinted_handoff()
            .breaks(Bug::NoHandoff, DELIVERED)
            .about("A stand-in keeps its hint forever."),
        hinted_handoff()
            .variant("strict-unavailable")
            .about("With strict quorums, a call does not succeed if two replicas are silent.")
            .with(|config| config.sloppy = false)
            .violates(SUCCEEDS),
        all_faults(),
        all_faults()
            .variant("no-anti-entropy")
            .about("Without anti-entropy, a put whose coordinator crashes stays at one replica.")
            .with(|config| config.anti_entropy = false)
            .violates(CONVERGE),
        always_writeable(),
        write_back(),
        write_back()
            .variant("no-write-back")
            .about("With asynchronous read repair, a get returns a put that only one replica has.")
            .with(|config| config.read_repair = ReadRepair::Asynchronous)
            .violates(RESULT_DURABLE),
        steady_puts(),
        steady_puts()
            .breaks(Bug::RestartsTimers, PERIODIC)
            .about("Each put restarts the timer of anti-entropy, which never fires under load."),
    ]
}

/// Strict majority quorums with asynchronous read repair. (N, R, W) is the paper's (3, 2, 2) for up
/// to five nodes. In a larger world, all nodes but two are replicas.
fn base(name: &str) -> Scenario<Dynamo> {
    let config = Config {
        n: 3,
        r: 2,
        w: 2,
        sloppy: false,
        read_repair: ReadRepair::Asynchronous,
        anti_entropy: false,
        timeout: 0,
    };
    Scenario::<Dynamo>::with_config(config)
        .named(format!("dynamo/{name}"))
        .small(|world| worlds::timed(world).clients(1).calls(2))
        .nodes_min(3)
        .configure(|config, world| {
            config.n = world.nodes.saturating_sub(2).max(3) as usize;
            config.r = config.n / 2 + 1;
            config.w = config.n / 2 + 1;
            config.timeout = worlds::timeout(world);
        })
        .workload(shopper)
        .deployable()
}

/// A large world with every fault that the protocol tolerates.
fn faulty(world: Params) -> Params {
    worlds::crashing(worlds::rough(world)).clients(3).calls(6).cancels(2)
}

fn strict() -> Scenario<Dynamo> {
    base("strict")
        .about("With strict quorums and R + W > N, a get sees every put that completed before it.")
        .small(|world| worlds::cut(world).nodes(4).partition_kinds([PartitionKind::Split]))
        .large(|world| faulty(world).nodes(7))
        .monitor(SEES, Completed::default(), Completed::observe)
        .covers([NO_QUORUM.name, REPAIRS.name])
}

/// Client 0 puts, with half as many calls as the other clients, which only get. Its items increase,
/// so the highest item in the cart acts as the value of a register.
fn blocking_repair() -> Scenario<Dynamo> {
    let highest = |cart: &Cart| cart.last().copied().unwrap_or(0);
    base("blocking-repair")
        .about("With one writer, a get that writes its result back to W replicas is linearizable.")
        .with(|config| config.read_repair = ReadRepair::Blocking)
        .small(|world| world.clients(2))
        .large(|world| faulty(world).clients(4).calls(8))
        .workload(|client| match client.id {
            0 => (u32::from(client.number) < client.params.calls / 2).then(|| shopper(client)),
            _ => Some((coordinator(client), Op::Get)),
        })
        .linearizable_as(Register::default(), move |op, ret| match (op, ret) {
            (Op::Put { cart, .. }, _) => {
                Some((register::Op::Write(highest(cart)), ret.map(|_| register::Ret::Done)))
            }
            (Op::Get, Some(Ret::Found { carts, .. })) => {
                Some((register::Op::Read, Some(register::Ret::Value(highest(&union(carts))))))
            }
            (Op::Get, _) => None,
        })
}

/// Client 0 makes a single put. The other clients begin with a get, and each of their puts has the
/// coordinator of the get before it.
fn siblings() -> Scenario<Dynamo> {
    let scenario = base("siblings")
        .about("Concurrent puts become siblings, which the next put of a reader supersedes.")
        .small(|world| world.clients(2).calls(3))
        .large(faulty)
        .workload(|client| {
            let node = NodeId((usize::from(client.number / 2) % client.config.n) as u8);
            match (client.id, client.number) {
                (0, 1..) => None,
                (1.., 0) => Some((node, Op::Get)),
                _ => Some((node, shopper(client).1)),
            }
        })
        .fifo()
        .monitor(CONCURRENT, (), only_concurrent)
        .covers([SIBLINGS.name]);
    durable(scenario)
}

/// One lost message either makes a replica stale or disturbs its repair, but not both.
fn read_repair() -> Scenario<Dynamo> {
    base("read-repair")
        .needs("at most one loss, because nothing is sent again", |_, it| it.faults.losses <= 1)
        .assumes(REPAIRED, &[NoPartition, NoPause, NoCrash])
        .assumes(SUCCEEDS, &[NoPartition, NoPause, NoCrash, NoCancel])
        .about("A get updates the replica that has missed a put, and one loss fails no call.")
        .small(|world| world.losses(1))
        .large(|world| world.delay(0..=2).clients(3).calls(4))
        .history(HistoryForm::ProgramOrder)
        .in_the_end(REPAIRED, is_repaired)
        .monitor(SUCCEEDS, (), succeeds)
        .covers([REPAIRS.name])
}

/// There are as many stand-ins as lost messages, so each replica gets each put, or a hint for it.
fn hinted_handoff() -> Scenario<Dynamo> {
    let scenario = base("hinted-handoff")
        .assumes(CONVERGE, &[NoDroppingPartition, NoCrash])
        .assumes(SUCCEEDS, &[NoPartition, NoPause, NoCrash, NoCancel])
        .about("Stand-ins answer for silent replicas, and later deliver the puts that they missed.")
        .with(|config| config.sloppy = true)
        .small(|world| world.nodes(5).losses(2))
        .large(|world| world.delay(0..=2).clients(2).calls(4))
        .monitor(SUCCEEDS, (), succeeds)
        .in_the_end(DELIVERED, has_no_hints)
        .in_the_end(CONVERGE, has_converged)
        .covers([HANDS_OFF.name]);
    durable(scenario)
}

/// The first put of client 2 goes to the first stand-in, if there is one, which refuses it.
fn all_faults() -> Scenario<Dynamo> {
    let scenario = base("all-faults")
        .about("With all mechanisms together, no acknowledged put is lost, and replicas converge.")
        .with(|config| config.sloppy = true)
        .with(|config| config.anti_entropy = true)
        .small(|world| world.calls(1).crashes(1).torn(1).power_losses(1))
        .large(|world| faulty(world).nodes(7).calls(4))
        .workload(|client| match (client.id, client.number) {
            (2, 0) if client.config.n < client.params.nodes as usize => {
                (NodeId(client.config.n as u8), shopper(client).1)
            }
            _ => shopper(client),
        })
        .monitor(CONCURRENT, (), only_concurrent)
        .in_the_end(DELIVERED, has_no_hints)
        .in_the_end(CONVERGE, has_converged);
    durable(scenario)
}

fn always_writeable() -> Scenario<Dynamo> {
    base("always-writeable")
        .assumes(SUCCEEDS, &[NoTornStep])
        .about(
            "With R = W = 1, even an isolated replica serves calls, and replicas converge later.",
        )
        .with(|config| config.anti_entropy = true)
        .configure(|config, _| (config.r, config.w) = (1, 1))
        .small(|world| worlds::cut(world).calls(1))
        .large(|world| worlds::rough(world).clients(3).calls(4))
        .monitor(SUCCEEDS, (), succeeds)
        .in_the_end(CONVERGE, has_converged)
}

/// The large world has five replicas, so that answers also arrive between the first one and the
/// quorum, and during a write-back. Odd clients only get.
fn write_back() -> Scenario<Dynamo> {
    base("write-back")
        .about("With blocking read repair, W replicas have what a get returns, whoever writes.")
        .with(|config| config.read_repair = ReadRepair::Blocking)
        .small(|world| world.clients(2).calls(1))
        .large(|world| world.nodes(7).delay(0..=2).losses(4).clients(4).calls(3))
        .workload(|client| match client.id % 2 {
            0 => shopper(client),
            _ => (coordinator(client), Op::Get),
        })
        .history(HistoryForm::ProgramOrder)
        .always(RESULT_DURABLE, |system| results_have_w_copies(system) && counts_are_true(system))
}

/// One client puts at node 0 without a break, and each put supersedes the one before it.
fn steady_puts() -> Scenario<Dynamo> {
    base("steady-puts")
        .about("Anti-entropy runs periodically although one put follows another.")
        .with(|config| config.anti_entropy = true)
        .small(|world| world.delay(1..=1).calls(8))
        .large(|world| world.calls(16))
        .eager()
        .needs("one client, three nodes, no crashes and `delay=[1,1]`", |_, world| {
            let size = (world.clients, world.nodes, world.faults.crashes);
            size == (1, 3, 0) && world.delay == Some((1, 1))
        })
        .workload(|client| {
            let context = vec![u32::from(client.number)];
            (NodeId(0), Op::Put { context, cart: Cart::from([client.unique()]) })
        })
        .monitor(PERIODIC, 0, syncs_periodically)
}

/// Each client calls the replicas in turn. Two clients start at each replica.
fn coordinator(client: &Client<'_, Dynamo>) -> NodeId {
    NodeId((usize::from(client.id / 2 + client.number) % client.config.n) as u8)
}

/// A client starts with a put into an empty cart. Then it repeatedly gets the carts, merges them,
/// and puts the result with one more item.
fn shopper(client: &Client<'_, Dynamo>) -> (NodeId, Op) {
    let put = |context: Clock, mut cart: Cart| {
        cart.insert(client.unique());
        Op::Put { context, cart }
    };
    let op = match client.last {
        None => put(Clock::new(), Cart::new()),
        Some((_, Outcome::Ok(Ret::Found { carts, context }))) => put(context.clone(), union(carts)),
        Some(_) => Op::Get,
    };
    (coordinator(client), op)
}

/// Adds the invariant that no acknowledged put is lost.
fn durable(scenario: Scenario<Dynamo>) -> Scenario<Dynamo> {
    scenario.history(HistoryForm::ProgramOrder).always(DURABLE, puts_have_w_copies)
}
