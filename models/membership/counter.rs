//! A G-counter: a replicated grow-only counter that spreads by gossip.
//!
//! The source is <cite>Shapiro, Preguiça, Baquero and Zawirski, Conflict-free Replicated Data Types
//! (SSS 2011)</cite>, <https://hal.inria.fr/inria-00609399>. Every replica counts its own
//! increments, and stores the counts of all replicas. The counter's value is their sum.
//! Periodically, every replica asks a random peer for the increments that it lacks. Of two counts
//! for one replica the larger is newer, so merging takes the maximum, which is commutative,
//! associative and idempotent.
//!
//! Guarantees: once gossip is quiescent, every replica counts each increment exactly once. This
//! requires that an increment is on disk before it is acknowledged. An increment whose outcome is
//! unknown counts once or not at all. If the choice of a peer is fair, every run converges to that.
//!
//! Tolerates: reordering, delays, loss, duplication, partitions, pauses, crashes, torn steps, lost
//! saves, drift. An increment returns at once, so it can't be cancelled.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use models_parts::{settings, switches};
use seedbed::prelude::*;
use seedbed::scenario::{Clocks, HistoryForm, InFlight, PartitionKind};
use seedbed::{Shown, holds, show};

use crate::parts::recovery;
use crate::parts::words::map;

#[derive(Debug, PartialEq)]
pub enum Bug {
    Sums,
    /// A replica acknowledges increments that are not durable. After a crash, new increments reuse
    /// their numbers, and replicas that know the old ones ignore them. Riak lost data in this way
    /// (riak_kv issue 679).
    Unsynced,
}

settings! {
    #[derive(Clone, Default)]
    pub struct Config {
        /// The gossip interval: the time between two pulls of a replica.
        pub interval: u32,
    }
    switches { sums = true => Sums, unsynced = true => Unsynced }
}

/// How many increments each replica has made.
pub type Counts = BTreeMap<NodeId, u16>;

/// A range of one replica's increments, which are numbered from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Increments {
    /// The number of the last increment before the range.
    pub after: u16,
    /// The number of the last increment in the range.
    pub last: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Msg {
    /// A request for the increments that the sender lacks, with the sender's counts.
    Pull(Counts),
    /// The response: the missing increments, by replica.
    Push(BTreeMap<NodeId, Increments>),
}

/// The gossip timer: the replica pulls from a random peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Gossip;

/// The only operation, which adds one to the counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Increment;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Counter {
    counts: Counts,
}

const ARRIVE_AGAIN: Marker<u16> = Marker::new("increments arrive again");

impl Protocol for Counter {
    types!(Config = Config, Msg = Msg, Timer = Gossip, Disk = Counts, Op = Increment);
    switches!(Self::Config);

    fn boot(ctx: &mut Context<Self>) -> Self {
        recovery::sync_at_boot(ctx);
        ctx.arm(Gossip, ctx.config.interval);
        Counter { counts: ctx.disk().clone() }
    }

    fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
        match input {
            Call(call, Increment) => {
                *self.counts.entry(ctx.me).or_default() += 1;
                self.save(ctx);
                ctx.reply(call, ());
            }
            Fired(Gossip) => {
                ctx.arm(Gossip, ctx.config.interval);
                let peer = ctx.choose_from("peer", ctx.others());
                ctx.send(peer, Msg::Pull(self.counts.clone()));
            }
            Recv(from, Msg::Pull(theirs)) => {
                // The sender knows its own.
                let others = self.counts.iter().filter(|(replica, _)| **replica != from);
                let missing = others.filter_map(|(replica, last)| {
                    let after = theirs.get(replica).copied().unwrap_or_default();
                    (after < *last).then_some((*replica, Increments { after, last: *last }))
                });
                let missing: BTreeMap<_, _> = missing.collect();
                if !missing.is_empty() {
                    ctx.send(from, Msg::Push(missing));
                }
            }
            Recv(_, Msg::Push(missing)) => {
                for (replica, Increments { after, last }) in missing {
                    let count = self.counts.entry(replica).or_default();
                    if *count >= last {
                        ctx.mark(ARRIVE_AGAIN, last);
                    }
                    *count =
                        if ctx.has(Bug::Sums) { *count + last - after } else { last.max(*count) };
                }
                self.save(ctx);
            }
            Cancel(_) => {}
        }
    }

    fn node_role(_: NodeId, _: &Self::Config) -> Option<&'static str> {
        Some("replica")
    }

    fn show_msg(msg: &Msg) -> Shown {
        match msg {
            Msg::Pull(counts) => show!(Pull { counts }),
            Msg::Push(missing) => show!(Push { missing }),
        }
    }

    fn show_timer(Gossip: &Gossip) -> Shown {
        show!("gossip timer")
    }

    fn show_disk(counts: &Counts) -> Shown {
        show!(Disk { counts })
    }
}

impl Counter {
    fn value(&self) -> usize {
        self.counts.values().map(|count| usize::from(*count)).sum()
    }

    fn save(&self, ctx: &mut Context<Self>) {
        ctx.save(self.counts.clone());
        if !ctx.has(Bug::Unsynced) {
            ctx.sync();
        }
    }
}

const COUNTED_ONCE: &str = "every replica counts each increment once";

/// Whether all replicas have the same value, and it is the number of increments.
fn counted_once(system: &System<'_, Counter>) -> bool {
    let made = system.history.entries().count();
    let acknowledged = system.history.entries().filter(|call| call.ret.is_some()).count();
    let mut values = system.nodes().map(|replica| replica.value());
    let first = values.next().unwrap_or_default();
    holds!(
        (acknowledged..=made).contains(&first) && values.all(|value| value == first),
        "{acknowledged} of {made} increments are acknowledged, and the counter's values are {:?}",
        map(system.nodes().map(|replica| (replica.id, replica.value())))
    )
}

/// Three replicas, and clients that each increment at their own replica.
fn replicas() -> Scenario<Counter> {
    Scenario::<Counter>::new()
        .nodes_min(2)
        .clocks(Clocks::Perfect)
        .in_flight(InFlight::Dropped)
        .small(|world| world.delay(0..=0).duplicates(1).partitions(1))
        .large(|world| world.nodes(4).clients(3).calls(3).scale(10).delay(0..=2))
        .large(|world| {
            world.losses(5).duplicates(5).partitions(2).crashes(2).torn(1).power_losses(1)
        })
        .large(|world| world.partition_kinds(PartitionKind::ALL))
        // An answer arrives before the next question.
        .configure(|config, world| config.interval = 2 * world.longest_delay() + 1)
        .workload(|client| (client.node(), Increment))
        .history(HistoryForm::ProgramOrder)
        .covers([ARRIVE_AGAIN.name])
        .unaffected(
            ["loss", "bridge", "ring"],
            "an increment returns without waiting for other replicas",
        )
        .deployable()
}

/// The scenarios.
pub fn scenarios() -> Vec<Scenario<Counter>> {
    let maximum = replicas()
        .named("counter/maximum")
        .about("Merging takes the larger count, so each increment counts once.")
        .in_the_end(COUNTED_ONCE, counted_once);
    let converges = replicas()
        .named("counter/converges")
        .about("If the choice of a peer is fair, the replicas converge on every schedule.")
        .small(|world| world.partitions(0))
        .fair_choices(|input| matches!(input, Fired(Gossip)))
        .eventually_always(COUNTED_ONCE, counted_once);
    let crashes = maximum
        .variant("crashes")
        .about("A replica persists each increment before acknowledging it, and may crash.")
        .small(|world| world.duplicates(0).partitions(0).crashes(1).power_losses(1))
        .covers([]);
    let all_faults = crashes
        .variant("all-faults")
        .about("Under every kind of fault, each increment counts once.")
        .small(|world| world.nodes(2).clients(1).calls(2).crashes(2).torn(1).pause(1))
        .large(|world| world.pauses(2).pause(20).drift(1))
        .unaffected(
            ["pause", "drift"],
            "an increment returns without waiting for a timer or a peer",
        );
    vec![
        maximum.clone(),
        maximum
            .breaks(Bug::Sums, COUNTED_ONCE)
            .about("Replicas add the counts that they receive, so a duplicate counts twice.")
            .shows_bug(
                "Shapiro et al., 2011 https://hal.inria.fr/inria-00609399",
                "Counters that are merged by addition count duplicates.",
            ),
        crashes.clone(),
        crashes
            .breaks(Bug::Unsynced, COUNTED_ONCE)
            .about("A restarted replica reuses the numbers of increments that it has lost."),
        all_faults,
        converges.clone(),
        converges
            .breaks(Bug::Sums, COUNTED_ONCE)
            .named("counter/converges-to-more")
            .about("Replicas add the counts that they receive, and agree on a wrong value."),
    ]
}
