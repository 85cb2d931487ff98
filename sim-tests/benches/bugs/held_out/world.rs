//! The world that the held-out protocols share, and other common parts.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use seedbed::prelude::*;
use seedbed::protocol::Checkable;
use seedbed::scenario::InFlight;

/// How long a node waits before it suspects another one.
pub const SUSPICION_TIMEOUT: RangeInclusive<u32> = 20..=60;
/// How long a node works on a call before it gives up.
pub const CALL_TIMEOUT: u32 = 30;

/// The property of [`with_log`].
pub const ONE_WRITE: &str = "each position of the log is acknowledged to one write";

#[derive(Clone, Debug)]
pub struct Config {
    /// The highest view, ballot or epoch that a node starts.
    pub last_epoch: u8,
}

/// Three nodes, two clients with one call each, three epochs, and one fault of each usual kind.
/// A world with more calls has 30 epochs.
pub fn generic<P: Checkable<Config = Config>>(name: &'static str) -> Scenario<P> {
    Scenario::<P>::with_config(Config { last_epoch: 3 })
        .named(name)
        .crashes(1)
        .torn(1)
        .power_losses(1)
        .partitions(1)
        .losses(1)
        .in_flight(InFlight::Dropped)
        .configure(|config, params| {
            if params.calls > 1 {
                config.last_epoch = 30;
            }
        })
}

/// Lets clients append unique values at any replica, which is a node below `replicas`. A call
/// returns the position of its value.
pub fn with_log<P: Protocol<Op = u32, Ret = usize>>(
    scenario: Scenario<P>,
    replicas: u32,
) -> Scenario<P> {
    let scenario =
        scenario.workload(move |client| (NodeId(client.choose(replicas) as u8), client.unique()));
    scenario.monitor(ONE_WRITE, BTreeMap::new(), |calls, event| {
        let Event::Ended(call, Outcome::Ok(position)) = event else { return Ok(()) };
        match calls.insert(*position, *call) {
            Some(earlier) => Err(format!("{earlier} and {call} both get position {position}")),
            None => Ok(()),
        }
    })
}

/// Changes the disk durably.
pub fn store<P: Protocol>(ctx: &mut Context<P>, change: impl FnOnce(&mut P::Disk)) {
    let mut disk = ctx.disk().clone();
    change(&mut disk);
    if disk != *ctx.disk() {
        ctx.save(disk);
        ctx.sync();
    }
}
