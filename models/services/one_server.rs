//! A service with one server, which keeps the object on its disk.
//!
//! A client retransmits a request until it gets a response. Each request carries an id, and the
//! server applies it at most once, as in <cite>Birrell and Nelson, Implementing Remote Procedure
//! Calls (TOCS 1984)</cite>, <https://doi.org/10.1145/2080.357392>. The server persists the result
//! before it responds.
//!
//! Guarantees: the object is linearizable, and a call succeeds if one of its retransmissions and
//! the response arrive in time.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, cancels.

use std::fmt::Debug;
use std::hash::Hash;

use models_parts::{settings, switches};
use seedbed::judge::object::{Kv, Object};
use seedbed::prelude::*;
use seedbed::{Shown, show};

use crate::parts::recovery;

use super::sessions::{Sessions, SessionsOf};
use super::words::{self, Requester};
use super::{Node, SUCCEEDS, all_faults, append_or_get, appends, timely};

#[derive(Debug, PartialEq)]
pub enum Bug {
    ForgetsRequests,
    Unsynced,
}

settings! {
    #[derive(Clone, Copy)]
    pub struct Config<O> {
        pub object: O,
    }
    switches { forgets = true => ForgetsRequests, unsynced = true => Unsynced }
}

impl<O> Config<O> {
    pub fn new(object: O) -> Self {
        Config::of(object)
    }
}

const ANSWERS_AGAIN: Marker<Requester> = Marker::new("answers again");

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OneServer<O: Object>(SessionsOf<O>);

impl<O: Object + Eq + Hash> Protocol for OneServer<O> {
    types!(Config = Config<O>, Disk = Option<SessionsOf<O>>, Op = O::Op, Ret = O::Ret);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        let saved = ctx.disk().clone();
        OneServer(saved.unwrap_or_else(|| Sessions::new(ctx.config.object.init())))
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        let Call(id, op) = input else { return };
        let before = self.0.clone();
        let forgets = ctx.has(Bug::ForgetsRequests);
        // Nobody waits for the answer to an older request.
        let Some(ret) = self.0.apply(&ctx.config.object, id, &op, forgets) else { return };
        if self.0 == before {
            ctx.mark(ANSWERS_AGAIN, Requester(id.process));
        } else if ctx.has(Bug::Unsynced) {
            ctx.save(Some(self.0.clone()));
        } else {
            return recovery::persist_then(ctx, Some(self.0.clone()), |ctx| ctx.reply(id, ret));
        }
        ctx.reply(id, ret);
    }

    fn node_role(_: NodeId, _: &Config<O>) -> Option<&'static str> {
        Some("server")
    }

    fn show_disk(saved: &Self::Disk) -> Shown {
        saved.as_ref().map_or(show!("empty"), |saved| saved.add_fields(show!(Disk), words::request))
    }

    fn show_state(OneServer(sessions): &Self) -> Shown {
        sessions.add_fields(show!(Server), words::request)
    }
}

/// The scenarios: a map on one server.
pub fn scenarios() -> Vec<Scenario<Node<OneServer<Kv>>>> {
    let correct = appends::<OneServer<Kv>>(Config::new(Kv))
        .named("service/one-server")
        .about("A map on one server, which applies each request once.")
        .nodes(3)
        .large(|world| world.nodes(4).clients(3))
        .covers([ANSWERS_AGAIN.name])
        .deployable();
    let durable = correct
        .variant("durable")
        .about("The server crashes, but loses only unsynced writes that it never acknowledged.")
        .small(|world| world.losses(0).crashes(1).power_losses(1))
        .large(|world| world.crashes(3).power_losses(3))
        .workload(|client| {
            // The others make half as many calls: this is enough to see what the server lost.
            let is_over = client.id > 0 && 2 * u32::from(client.number) >= client.params.calls;
            (!is_over).then(|| append_or_get(client))
        });
    let timely = timely(correct.variant("retransmits"))
        .about("A client retransmits its request after each loss, so every call succeeds.")
        .small(|world| world.nodes(2).clients(1).losses(2));
    vec![
        correct.clone(),
        correct
            .breaks(Bug::ForgetsRequests, "linearizable")
            .about("Duplicated requests are applied again."),
        durable.clone(),
        durable
            .breaks(Bug::Unsynced, "linearizable")
            .about("The server responds before its write is durable, and loses it in a crash.")
            .shows_bug(
                "etcd-io/etcd#14370",
                "A single etcd acknowledges writes before they are durable.",
            ),
        correct
            .variant("one-server-all-faults")
            .about("A map on one server stays linearizable under all faults together.")
            .small(|world| world.nodes(2).clients(1).losses(0).crashes(2).torn(1).power_losses(1))
            .large(all_faults),
        timely.clone(),
        timely
            .variant("retransmits-once")
            .about("A client retransmits only once, so a second loss makes its call time out.")
            .configure(|config, _| config.resends = 1)
            .violates(SUCCEEDS),
    ]
}
