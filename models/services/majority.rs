//! A register on a majority quorum of three replicas, written as a recipe (a client program).
//!
//! This is the multi-writer form of the ABD register: <cite>Attiya, Bar-Noy and Dolev, Sharing
//! Memory Robustly in Message-Passing Systems (JACM 1995)</cite>,
//! <https://doi.org/10.1145/200836.200869>. Unlike in `memory/abd.rs`, the replicas here only
//! respond to requests. The client sends each request to all three, and waits for two responses.
//!
//! Guarantees: the register is linearizable.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

use seedbed::client::{self, AnyValue, Connection, Recipe, Unanswered};
use seedbed::judge::object::Register;
use seedbed::prelude::*;
use seedbed::{Shown, holds, show};

use crate::memory::abd::{Op, Ret, Stamp, Stamped};
use crate::parts::{recovery, worlds};

use super::{Node, persistent, words};

#[derive(Debug, PartialEq)]
pub enum Bug {
    NoWriteBack,
}

/// A replica. It stores the newest value that it is sent, and returns that value on a query.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replica;

impl Protocol for Replica {
    types!(Disk = Stamped, Op = Option<Stamped>, Ret = Stamped);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        Replica
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(request, offered) = input else { return };
        if let Some(newer) = offered.filter(|it| it > ctx.disk()) {
            ctx.save(newer);
            ctx.sync();
        }
        ctx.reply(request, offered.unwrap_or(*ctx.disk()));
    }

    fn node_role(_: NodeId, (): &()) -> Option<&'static str> {
        Some("replica")
    }

    fn show_op(offered: &Option<Stamped>) -> Shown {
        offered.map_or(show!(Query), |offered| show_stamped("Store", offered))
    }

    fn show_ret(stamped: &Stamped) -> Shown {
        show_stamped("Ack", *stamped)
    }

    fn show_disk(stamped: &Stamped) -> Shown {
        show_stamped("Disk", *stamped)
    }
}

/// Shows a value and its timestamp as a struct with this name. The initial value has no writer.
fn show_stamped(name: &str, Stamped { stamp, data }: Stamped) -> Shown {
    let timestamp = match stamp == Stamp::default() {
        true => show!("0"),
        false => show!("{} by {}", stamp.number, ProcessId(stamp.writer as u16)),
    };
    Shown::from(name).field("value", &data).field("timestamp", &timestamp)
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Majority;

impl Recipe for Majority {
    type Service = Replica;
    type Op = Op;
    type Ret = Result<Ret, Unanswered>;

    async fn run(&mut self, op: Op, service: &Connection<'_, Replica>) -> Self::Ret {
        let newest = |all: Vec<(NodeId, Stamped)>| all[0].1.max(all[1].1);
        let found = service.at(NodeId::all(3)).gather(2, None, newest).await?;
        let stamp = Stamp { number: found.stamp.number + 1, writer: service.call.process.0.into() };
        let (value, ret) = match op {
            Op::Write(data) => (Stamped { stamp, data }, Ret::Done),
            Op::Read if service.has(Bug::NoWriteBack) => return Ok(Ret::Value(found.data)),
            Op::Read => (found, Ret::Value(found.data)),
        };
        service.at(NodeId::all(3)).gather(2, Some(value), |_| ret).await
    }

    fn is_unknown(ret: &Self::Ret) -> bool {
        ret.is_err()
    }

    fn show_ret(ret: &Self::Ret) -> Shown {
        words::response(ret)
    }

    fn show_state(_: &Self) -> Shown {
        show!("stateless")
    }
}

const DURABLE: &str = "completed writes are durable";

/// Whether two replicas would keep each client's last write, or a newer one, in a power loss.
fn writes_are_durable(system: &System<'_, Node<Replica>>) -> bool {
    let durable = || NodeId::all(3).map(|replica| system.durable(replica));
    (0..system.clients.len()).all(|client| {
        let Some((op, Outcome::Ok(_))) = system.last(client) else { return true };
        let Op::Write(data) = *op.get::<Op>() else { return true };
        // If no replica has the write, its timestamp is unknown. But the initial value is older,
        // and so are the client's earlier writes, whose data `Client::unique` has numbered. An
        // abandoned write may be newer, though, and after one the client has another process.
        let clients = system.instance.params.clients;
        let all_completed = usize::from(system.clients[client].process.0) == client;
        let is_earlier = |other| other < data && other % clients == data % clients;
        let is_older = |other| other == 0 || all_completed && is_earlier(other);
        let written = durable().find(|it| it.data == data);
        let keeps = |it: &&Stamped| written.map_or(!is_older(it.data), |written| *it >= written);
        holds!(
            durable().filter(keeps).count() >= 2,
            "Write({data}) has returned, but the replicas have synced only {:?}",
            Vec::from_iter(durable().map(Replica::show_disk))
        )
    })
}

/// The scenarios. The workload is that of `abd/single-writer`: one client writes, and the other
/// reads twice as often. There are always three replicas, and a further node without a client is
/// idle.
pub fn scenarios() -> Vec<Scenario<Node<Replica>>> {
    let register = client::scenario(Majority, ())
        .named("majority/two-phases")
        .about("In each of two phases, a client asks three replicas and waits for two.")
        .servers(3)
        .prompt()
        .calls(2)
        .large(|world| super::rough(world).clients(4).calls(6).pauses(2))
        .adapt(persistent)
        .workload(|client| {
            let writes = client.id % 3 == 0;
            let op = if writes { Op::Write(client.unique()) } else { Op::Read };
            (!writes || u32::from(client.number) < client.params.calls / 2)
                .then(|| (client.node(), AnyValue::new(op)))
        })
        .linearizable_as(Register::default(), |op, ret| {
            let ret = ret.and_then(|ret| ret.get::<Result<Ret, Unanswered>>().ok());
            Some((*op.get::<Op>(), ret))
        })
        .deployable();
    let all = worlds::linearizable_only_with_reads(register.clone(), |world| world.clients > 1)
        .variant("all-faults")
        .about("The register stays linearizable under all faults together.")
        .small(|world| worlds::timed(world).prompt(false).clients(1).duplicates(1))
        .small(|world| world.crashes(1).torn(1).power_losses(1))
        .large(|world| super::all_faults(world).delay(0..=2).pause(30))
        .always(DURABLE, writes_are_durable);
    vec![
        register.clone(),
        register
            .breaks(Bug::NoWriteBack, "linearizable")
            .about("Without the write-back, one read returns a new value and the next an old one."),
        all.clone(),
        all.breaks(recovery::Bug::NoSyncAtBoot, DURABLE)
            .about("A restarted replica acknowledges a value that is only in its page cache."),
    ]
}
