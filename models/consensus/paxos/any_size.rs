//! The scenarios of Paxos with any number of servers: every kind of fault, and progress.
//!
//! Every scenario checks agreement and linearizability. `all-faults` also checks that proposals are
//! safe and promises durable. `answers` assumes bounded delays and enough retries, and checks that
//! every call is answered. `one-client` measures the cost of calls without faults.

use models_parts::{recovery, worlds};
use seedbed::judge::object::register::Ret;
use seedbed::prelude::*;
use seedbed::scenario::Assumption::{NoCancel, NoCrash, NoLoss, NoPartition, NoPause};
use seedbed::scenario::{CALLS_RETURN, InFlight, Node, PartitionKind};

use crate::synod::{self, Rules};
use crate::voting::{self, DURABLE, SAFE, Voting};

use super::{
    AGREEMENT, Bug, Config, Msg, Paxos, Proposal, REGISTER, agreement, words, write_then_read,
};

const ANSWERED: &str = "one write wins, and every call is answered";

pub fn scenarios() -> Vec<Scenario<Paxos>> {
    let (all_faults, answers) = (all_faults(), answers());
    vec![
        all_faults.clone(),
        all_faults
            .variant("wrong-proposal")
            .with_bug(Bug::IgnoresAccepted)
            .violates(SAFE)
            .about("A proposer keeps its own value, although another may have been chosen."),
        all_faults
            .breaks(recovery::Bug::NoSyncAtBoot, DURABLE)
            .about("An acceptor restarts with a promise that a power loss can still erase."),
        answers.clone(),
        answers
            .variant("silent-learners")
            .with(|config| config.rules.teaches = false)
            .violates(ANSWERED)
            .about("Servers that know the decision ignore a proposer that has missed it."),
        one_client(),
    ]
}

/// Each client has its own node, and the other nodes are servers.
fn base(name: &'static str) -> Scenario<Paxos> {
    Scenario::<Paxos>::with_config(Config::of(Rules::of(0), 0, 0))
        .named(name)
        .nodes(4)
        .adapt(|scenario| {
            let servers = scenario.params.nodes.saturating_sub(scenario.params.clients);
            scenario.servers(servers).with(|config| config.rules.servers = servers as u8)
        })
        .needs("two servers, and a node for each client", |_, it| it.nodes >= it.clients + 2)
        .workload(write_then_read)
        .each_pair(AGREEMENT, agreement)
        .linearizable(REGISTER)
        .when_deployed(super::without_retry_limit)
        .deployable()
}

/// Five servers in the large world. Retries multiply the states, so the two clients of the small
/// world make none.
fn all_faults() -> Scenario<Paxos> {
    base("paxos/all-faults")
        .about("Under every kind of fault, proposers propose only safe values.")
        .small(|world| world.calls(2).crashes(1).torn(1).power_losses(1))
        .large(|world| world.nodes(9).clients(4).calls(2).losses(60).duplicates(40).pauses(2))
        // Timeouts are often shorter than a ballot, so responses arrive after a retry.
        .large(|world| worlds::timed(world).delay(0..=4))
        .large(|world| world.partitions(2).partition_kinds(PartitionKind::ALL))
        .large(|world| world.in_flight(InFlight::Dropped).crashes(4).torn(2).cancels(2))
        .adapt(|scenario| match scenario.params.clients {
            ..=2 => scenario.may_block(),
            _ => scenario.with(|config| (config.retries, config.impatient) = (3, u8::MAX)),
        })
        .monitor_nodes(SAFE, Voting::default(), votes_are_safe)
        .always(DURABLE, voting::is_durable)
}

/// Delays are bounded, and clients retry often enough to outlast each loss and each slow ballot.
fn answers() -> Scenario<Paxos> {
    base("paxos/answers")
        .assumes(ANSWERED, &[NoCrash, NoCancel])
        .about("Despite lost messages, one write succeeds, the others fail, and reads return.")
        .small(|world| worlds::timed(world).calls(2).losses(1))
        .fifo()
        .large(|world| world.nodes(8).clients(3).calls(2).delay(0..=1).losses(6))
        .configure(|config, world| {
            let retries = 2 + world.faults.losses + 20 * world.longest_delay();
            (config.retries, config.impatient) = (retries.try_into().unwrap_or(u8::MAX), u8::MAX);
        })
        .monitor(ANSWERED, None, |winner, event| match event {
            Event::Ended(call, Outcome::Unknown) => Err(format!("{call} gets no answer")),
            // Each client's second call is a read.
            Event::Ended(call, Outcome::Failed) if call.number > 0 => Err(format!("{call} fails")),
            Event::Ended(call, Outcome::Ok(Ret::Done)) => match winner.replace(*call) {
                Some(first) => Err(format!("both {first} and {call} succeed")),
                None => Ok(()),
            },
            _ => Ok(()),
        })
}

/// Each message takes one time unit, so the decision reaches every server before the read.
fn one_client() -> Scenario<Paxos> {
    base("paxos/one-client")
        .assumes(CALLS_RETURN, &[NoLoss, NoPartition, NoPause, NoCrash, NoCancel])
        .about("Without faults or a rival, a write and a read return without a retry.")
        .needs("a single client, which meets no contention", |_, it| it.clients <= 1)
        .fifo()
        .small(|world| worlds::timed(world).delay(1..=1).nodes(3).clients(1).calls(2))
        .large(|world| world.nodes(6))
        .gives(&["linearizable"], REGISTER, |op, ret| Some((*op, ret.copied())))
        .costs("Read", (2, 2), "1 round trip to a server that knows the decision")
        .costs("Write", (22, 6), "5 (n - 1) messages among n servers, and 2 for the client")
}

/// The monitor of [`SAFE`], for the single instance.
fn votes_are_safe(
    voting: &mut Voting<Proposal>,
    event: &Event<'_, Paxos>,
    node: Option<&Node<'_, Paxos>>,
) -> Result<(), String> {
    use synod::Msg::{Accept, Accepted, Decided, Prepare, Prepared};
    match (event, node.map(Node::state)) {
        // A server that knows the decision needs no promise.
        (Event::Booted(node), Some(Paxos::Server(synod))) if synod.decision().is_none() => {
            voting.record_boot(*node, synod.acceptor.ballot)?;
        }
        (Event::Sent(from, _, Msg::Synod(msg)), _) => match msg {
            Prepare(ballot) | Prepared(ballot, _) => voting.record_promise(*from, *ballot)?,
            Accept(ballot, value) => {
                voting.record_proposal(0, *ballot, *value)?;
                voting.record_vote(*from, 0, *ballot)?;
            }
            Accepted(ballot) => voting.record_vote(*from, 0, *ballot)?,
            Decided(_, value) if voting.chosen_value(0) != Some(value) => {
                let value = words::proposal(value);
                return Err(format!("{from} decides {value}, which is not chosen"));
            }
            Decided(..) => {}
        },
        _ => {}
    }
    Ok(())
}
