//! The losses and duplicates of messages in a test on madsim.

use std::sync::{Arc, Mutex};

use rand_chacha::ChaCha8Rng;

use crate::protocol::NodeId;
use crate::simulate::faults::chance;
use crate::world::{Budget, Instance, Links, Msg};

use super::log::Log;
use super::node::Copies;
use super::observer::Observer;
use super::platform::lock;

/// A message, after its sender and its receiver.
type Sent = (NodeId, NodeId, Msg);

/// How often messages are lost and duplicated, while the budgets last.
#[derive(Clone, Copy, Default)]
pub(super) struct Rates {
    pub losses_in_1000: u32,
    pub duplicates_in_1000: u32,
}

impl Rates {
    /// Draws how many copies of a message set out, and logs the fault: none if it is lost, and two
    /// if it is duplicated.
    pub fn copies(self, instance: &Instance, log: &Log, sent: Sent, rng: &mut ChaCha8Rng) -> u32 {
        let (from, to, msg) = sent;
        let allows = |fault| log.allows(fault, &instance.settings().faults);
        if allows(Budget::Duplicates) && chance(rng, self.duplicates_in_1000) {
            log.duplicated(from, to, msg);
            2
        } else if allows(Budget::Losses) && chance(rng, self.losses_in_1000) {
            log.lost(from, to, msg, false);
            0
        } else {
            1
        }
    }
}

/// The faults of a scenario's FIFO links, if it has such links that are no connections.
///
/// These faults happen at the sender and not in the network, because the model loses or duplicates
/// only the newest of equal messages, and only the sender knows which that is. The numbers of a
/// link's messages then have no gaps either.
pub(super) fn fifo_faults(
    instance: Arc<Instance>,
    log: Arc<Log>,
    rates: Rates,
    rng: ChaCha8Rng,
) -> Option<Copies> {
    if instance.settings().links != Links::Fifo || instance.has_connections() {
        return None;
    }
    let rng = Mutex::new(rng);
    Some(Arc::new(move |from, to, msg| {
        rates.copies(&instance, &log, (from, to, msg), &mut lock(&rng))
    }))
}
