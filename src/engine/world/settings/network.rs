//! The models of time and of the network among which the settings choose.

use serde::{Deserialize, Serialize};

/// The timing model: how accurately timers fire.
#[doc(alias("timing model", "synchrony"))]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Clocks {
    /// There is no time: a pending timer or message may happen at any point, or never.
    #[default]
    Asynchronous,
    /// A timer of duration `L` fires after exactly `L` units.
    #[doc(alias = "synchronous")]
    Perfect,
    /// A timer of duration `L` fires after `L - drift` to `L + drift` units.
    #[doc(alias = "bounded drift")]
    Bounded,
}

/// The order in which a link delivers messages.
#[doc(alias("channel", "reordering"))]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Links {
    /// A link may deliver its messages in any order.
    #[default]
    Unordered,
    /// A link delivers its messages in the order in which they were sent.
    Fifo,
}

/// What a partition does to the messages in flight on a blocked link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum InFlight {
    /// Messages in flight, and messages sent during the partition, are held until it heals.
    #[default]
    Held,
    /// Messages in flight, and messages sent during the partition, are lost.
    Dropped,
    /// Messages in flight are still delivered. Messages sent during the partition are lost.
    Delivered,
}

/// What happens to a message whose receiver ignores it or is down.
///
/// This applies only to model checking, on unordered links without delay bounds.
#[doc(alias = "no-op delivery")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ignored {
    /// The delivery consumes the message.
    #[doc(alias = "consumed")]
    #[default]
    UsedUp,
    /// The message is redelivered until its receiver reacts to it.
    #[doc(alias = "redelivered")]
    Deferred,
}
