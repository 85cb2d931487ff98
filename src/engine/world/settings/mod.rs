//! The settings of a world. A new setting is a field of [`Settings`] and a row of `table`.

mod budgets;
mod by_name;
mod error;
mod help;
mod named_budgets;
mod network;
mod ranges;
mod requirement;
mod table;
mod targets;
mod values;

pub use budgets::{BUDGET_MAX, Budget, Budgets};
pub use error::BadParam;
pub use named_budgets::NamedBudgets;
pub use network::{Clocks, Ignored, InFlight, Links};
pub use requirement::Requirement;
pub use table::{Group, SETTINGS, SettingRow, setting_name, shown_name};
pub use targets::Link;

use std::ops::RangeInclusive;

use seedbed_support::sorting::CompactSort;

use crate::protocol::files::WriteOrder;
use crate::protocol::identity::Identity;
use crate::protocol::{NodeId, Topology};
use crate::world::base::PartitionKind;

pub use self::help::{settings_help as text, settings_markdown as markdown};
pub use crate::released::setting_table::*;

/// How long a simulated client waits before a call, unless `call_interval` is stated.
pub const USUAL_CALL_INTERVAL: RangeInclusive<u32> = 0..=4;

/// All settings of a world: its size, timing model, network, fault budgets and layers.
///
/// They have the names that `--set` knows, and `docs/reference/settings.md` describes each. As text
/// and as JSON, they are the size and each setting that differs from its default.
///
/// ```
/// use seedbed::scenario::Settings;
///
/// let mut settings = Settings::default();
/// settings.set("connections=true")?;
/// assert_eq!(settings.to_string(), "nodes=3 clients=2 calls=1 connections=true");
/// # Ok::<(), seedbed::world::BadParam>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the table of settings describes the fields")]
pub struct Settings {
    pub nodes: u32,
    pub clients: u32,
    pub calls: u32,
    pub scale: u32,
    pub clocks: Clocks,
    pub drift: u32,
    pub delay: Option<(u32, u32)>,
    pub pause: u32,
    pub patience: u32,
    pub skew: u32,
    pub jump: u32,
    pub horizon: u32,
    pub links: Links,
    pub topology: Topology,
    pub in_flight: InFlight,
    pub partition_kinds: Vec<PartitionKind>,
    pub lasting: bool,
    pub prompt: bool,
    pub shortest_partition: u32,
    pub bandwidth: u32,
    pub resends: u32,
    pub ignored: Ignored,
    #[doc(hidden)]
    pub faults: Budgets,
    // The optional settings. Where one is `None`, the scenario's own value applies.
    pub duration: Option<u32>,
    pub call_interval: Option<RangeInclusive<u32>>,
    pub fault_interval: Option<RangeInclusive<u32>>,
    pub partition_length: Option<RangeInclusive<u32>>,
    pub pause_length: Option<RangeInclusive<u32>>,
    pub downtime: Option<RangeInclusive<u32>>,
    pub faulty_nodes: Option<Vec<NodeId>>,
    pub spared_nodes: Option<Vec<NodeId>>,
    pub crash_stop: Option<Vec<NodeId>>,
    pub faulty_links: Option<Vec<Link>>,
    pub spared_links: Option<Vec<Link>>,
    pub final_phase: Option<bool>,
    pub final_delay: Option<u32>,
    pub write_order: Option<WriteOrder>,
    pub connections: Option<bool>,
    pub window: Option<u32>,
    pub keep_alive: Option<u32>,
    pub identity: Option<Identity>,
    pub subsumption: Option<bool>,
    /// The stated budgets of named faults. Each name is there once, and they are sorted, so that
    /// equal settings are equal values.
    pub(crate) named_budgets: Vec<(String, u32)>,
}

/// Trace files leave out a setting that has its default, so these values must never change.
impl Default for Settings {
    fn default() -> Self {
        Settings {
            nodes: 3,
            clients: 2,
            calls: 1,
            scale: 1,
            clocks: Clocks::Asynchronous,
            drift: 0,
            delay: None,
            pause: 0,
            patience: 0,
            skew: 0,
            jump: 0,
            horizon: 0,
            links: Links::Unordered,
            topology: Topology::Full,
            in_flight: InFlight::Held,
            partition_kinds: vec![PartitionKind::Isolate],
            lasting: false,
            prompt: false,
            shortest_partition: 0,
            bandwidth: 0,
            resends: 1,
            ignored: Ignored::default(),
            faults: Budgets::default(),
            duration: None,
            call_interval: None,
            fault_interval: None,
            partition_length: None,
            pause_length: None,
            downtime: None,
            faulty_nodes: None,
            spared_nodes: None,
            crash_stop: None,
            faulty_links: None,
            spared_links: None,
            final_phase: None,
            final_delay: None,
            write_order: None,
            connections: None,
            window: None,
            keep_alive: None,
            identity: None,
            subsumption: None,
            named_budgets: Vec::new(),
        }
    }
}

#[doc(hidden)]
impl Settings {
    /// A copy with some changes.
    #[must_use]
    pub fn with(&self, change: impl FnOnce(&mut Settings)) -> Settings {
        let mut changed = self.clone();
        change(&mut changed);
        changed
    }

    /// Returns these settings with asynchronous clocks, and without `horizon`, `shortest_partition`
    /// and `bandwidth`, which need time.
    #[must_use]
    pub fn untimed(self) -> Self {
        let clocks = Clocks::Asynchronous;
        Settings { clocks, horizon: 0, shortest_partition: 0, bandwidth: 0, ..self }
    }

    /// Returns the maximum delay of a message in time units, or 0 if delays are unbounded.
    pub fn longest_delay(&self) -> u32 {
        self.delay.map_or(0, |(_, longest)| longest)
    }

    /// Whether the network may lose a message between two running nodes.
    pub fn may_lose_messages(&self) -> bool {
        self.faults.losses > 0 || self.faults.partitions > 0 && self.in_flight != InFlight::Held
    }

    /// Whether the clocks that nodes read advance.
    pub(crate) fn has_running_clocks(&self) -> bool {
        self.clocks != Clocks::Asynchronous && self.horizon > 0
    }

    /// The budget of a named fault, if it is stated.
    pub fn budget(&self, name: &str) -> Option<u32> {
        self.budgets().find(|(other, _)| *other == name).map(|(_, budget)| budget)
    }

    /// The stated budgets of named faults.
    pub fn budgets(&self) -> impl Iterator<Item = (&str, u32)> {
        debug_assert!(self.named_budgets.is_sorted_by(|one, next| one.0 < next.0));
        self.named_budgets.iter().map(|(name, budget)| (name.as_str(), *budget))
    }

    pub fn state_budget(&mut self, name: &str, budget: u32) {
        self.named_budgets.retain(|(other, _)| other != name);
        self.named_budgets.push((name.to_owned(), budget));
        self.named_budgets.compact_sort();
    }

    /// Takes over the optional settings that `other` states.
    pub fn overlay(&mut self, other: &Settings) {
        for row in SETTINGS.iter().filter(|row| row.group.is_optional()) {
            if !row.value(other).is_null() {
                row.copy(other, self);
            }
        }
        other.budgets().for_each(|(name, budget)| self.state_budget(name, budget));
    }
}
