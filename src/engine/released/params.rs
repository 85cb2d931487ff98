//! [`Params`], the released form of the [`Settings`] that are not optional.

use std::fmt;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::for_each_setting;
use crate::protocol::Topology;
use crate::world::{
    BadParam, Budget, Budgets, Clocks, Faults, Ignored, InFlight, Links, PartitionKind, SETTINGS,
    Settings, setting_name,
};

/// The settings of a scenario: its size, timing model, network and fault budgets.
///
/// Durations are in time units, and the scenario decides what a unit stands for. `--set` changes
/// these settings on the command line. `docs/reference/settings.md` lists what each one requires.
#[doc(alias("settings", "configuration"))]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Params {
    /// The number of nodes, including those that join late.
    pub nodes: u32,
    /// The number of clients.
    pub clients: u32,
    /// The number of calls that each client makes.
    pub calls: u32,
    /// The number of ticks in a time unit.
    pub scale: u32,
    /// The timing model.
    pub clocks: Clocks,
    /// The maximum time by which a timer fires early or late, with [`Clocks::Bounded`].
    pub drift: u32,
    /// The minimum and maximum delay of a message, or `None` for unbounded delays.
    #[doc(alias = "latency")]
    pub delay: Option<(u32, u32)>,
    /// The maximum duration of a pause in a timed world, or 0 for unbounded pauses.
    pub pause: u32,
    /// The time that a client waits before it may cancel a call, in a timed world.
    #[doc(alias = "client timeout")]
    pub patience: u32,
    /// The maximum difference between node clocks at the start of a run.
    pub skew: u32,
    /// The maximum size of a jump of a node's clock.
    pub jump: u32,
    /// The latest clock value that the model checker explores.
    #[doc(alias = "time bound")]
    pub horizon: u32,
    /// The order in which a link delivers messages.
    #[serde(default)]
    pub links: Links,
    /// The network topology. It is serialized only if it is not [`Topology::Full`].
    #[serde(default, skip_serializing_if = "is_full")]
    pub topology: Topology,
    /// What a partition does to messages in flight.
    pub in_flight: InFlight,
    /// The kinds of partition that may happen.
    #[serde(alias = "cuts")]
    pub partition_kinds: Vec<PartitionKind>,
    /// Whether a partition is permanent and never heals.
    #[doc(alias = "permanent partition")]
    #[serde(default)]
    pub lasting: bool,
    /// Whether the model checker delivers a message from a server to a client in the step that
    /// sends the message.
    #[doc(alias = "synchronous replies")]
    #[serde(default)]
    pub prompt: bool,
    /// The minimum duration of a partition, in a timed world.
    #[serde(default)]
    pub shortest_partition: u32,
    /// The number of messages per link and time unit, or 0 for unlimited.
    #[serde(default)]
    pub bandwidth: u32,
    /// The maximum number of copies of a retransmitted message in flight while liveness is checked.
    /// Safety properties are checked for any number of copies.
    #[doc(alias = "retransmissions")]
    #[serde(default = "once")]
    pub resends: u32,
    /// What happens to a message whose receiver ignores it or is down.
    #[serde(default)]
    pub ignored: Ignored,
    /// The fault budgets.
    #[serde(flatten)]
    pub faults: Faults,
}

fn once() -> u32 {
    1
}

fn is_full(topology: &Topology) -> bool {
    *topology == Topology::Full
}

impl Default for Params {
    fn default() -> Self {
        Params::from(&Settings::default())
    }
}

impl From<&Params> for Settings {
    fn from(params: &Params) -> Self {
        Settings {
            nodes: params.nodes,
            clients: params.clients,
            calls: params.calls,
            scale: params.scale,
            clocks: params.clocks,
            drift: params.drift,
            delay: params.delay,
            pause: params.pause,
            patience: params.patience,
            skew: params.skew,
            jump: params.jump,
            horizon: params.horizon,
            links: params.links,
            topology: params.topology,
            in_flight: params.in_flight,
            partition_kinds: params.partition_kinds.clone(),
            lasting: params.lasting,
            prompt: params.prompt,
            shortest_partition: params.shortest_partition,
            bandwidth: params.bandwidth,
            resends: params.resends,
            ignored: params.ignored,
            faults: Budgets::from(&params.faults),
            ..Settings::default()
        }
    }
}

impl From<&Settings> for Params {
    fn from(settings: &Settings) -> Self {
        Params {
            nodes: settings.nodes,
            clients: settings.clients,
            calls: settings.calls,
            scale: settings.scale,
            clocks: settings.clocks,
            drift: settings.drift,
            delay: settings.delay,
            pause: settings.pause,
            patience: settings.patience,
            skew: settings.skew,
            jump: settings.jump,
            horizon: settings.horizon,
            links: settings.links,
            topology: settings.topology,
            in_flight: settings.in_flight,
            partition_kinds: settings.partition_kinds.clone(),
            lasting: settings.lasting,
            prompt: settings.prompt,
            shortest_partition: settings.shortest_partition,
            bandwidth: settings.bandwidth,
            resends: settings.resends,
            ignored: settings.ignored,
            faults: settings.faults.into(),
        }
    }
}

macro_rules! setter {
    ($(#[$doc:meta])* lost_saves: $($place:tt)*) => {
        setter! { $(#[$doc])* power_losses: $($place)* }

        /// The former name of [`power_losses`](Self::power_losses).
        #[deprecated = "it is now called `power_losses`"]
        #[must_use]
        pub fn lost_saves(self, lost_saves: u32) -> Self {
            self.power_losses(lost_saves)
        }
    };
    ($(#[$doc:meta])* $name:ident: number $($path:ident).+) => {
        $(#[$doc])*
        #[must_use]
        // A scenario calls many of these in a row, and each would copy all settings.
        #[inline(never)]
        pub fn $name(mut self, $name: u32) -> Self {
            self.$($path).+ = $name;
            self
        }
    };
    ($($other:tt)*) => {};
}

macro_rules! setters {
    ($($(#[$doc:meta])* $name:ident: $kind:ident $($path:ident).+, $group:ident $needs:tt;)*) => {
        /// Builder methods for the numeric settings.
        impl Params {
            $(setter! { $(#[$doc])* $name: $kind $($path).+ })*
        }
    };
}

for_each_setting!(setters);

impl Params {
    /// Sets the timing model. [`Clocks::Asynchronous`] also clears the settings that need time, as
    /// [`untimed`](Self::untimed) does.
    #[must_use]
    pub fn clocks(self, clocks: Clocks) -> Self {
        if clocks == Clocks::Asynchronous { self.untimed() } else { Params { clocks, ..self } }
    }

    /// Selects [`Clocks::Bounded`], with timers that fire at most `drift` units early or late.
    #[must_use]
    pub fn drift(self, drift: u32) -> Self {
        Params { clocks: Clocks::Bounded, drift, ..self }
    }

    /// Sets the minimum and maximum delay of a message, in time units.
    #[doc(alias = "latency")]
    #[must_use]
    pub fn delay(self, units: RangeInclusive<u32>) -> Self {
        Params { delay: Some((*units.start(), *units.end())), ..self }
    }

    /// Sets the order in which a link delivers messages.
    #[must_use]
    pub fn links(self, links: Links) -> Self {
        Params { links, ..self }
    }

    /// Sets the network topology.
    #[must_use]
    pub fn topology(self, topology: Topology) -> Self {
        Params { topology, ..self }
    }

    /// Sets what a partition does to messages in flight.
    #[must_use]
    pub fn in_flight(self, in_flight: InFlight) -> Self {
        Params { in_flight, ..self }
    }

    /// Returns the maximum delay of a message in time units, or 0 if delays are unbounded.
    pub fn longest_delay(&self) -> u32 {
        self.delay.map_or(0, |(_, longest)| longest)
    }

    /// Sets what happens to a message whose receiver ignores it or is down.
    #[must_use]
    pub fn ignored(self, ignored: Ignored) -> Self {
        Params { ignored, ..self }
    }

    /// Sets the kinds of partition that may happen.
    #[must_use]
    pub fn partition_kinds(self, kinds: impl IntoIterator<Item = PartitionKind>) -> Self {
        Params { partition_kinds: kinds.into_iter().collect(), ..self }
    }

    /// Sets whether a partition is permanent and never heals.
    #[must_use]
    pub fn lasting(self, lasting: bool) -> Self {
        Params { lasting, ..self }
    }

    /// Sets whether the model checker delivers a message from a server to a client in the step that
    /// sends the message.
    #[must_use]
    pub fn prompt(self, prompt: bool) -> Self {
        Params { prompt, ..self }
    }

    /// Returns these settings with asynchronous clocks, and without `horizon`, `shortest_partition`
    /// and `bandwidth`, which need time.
    #[doc(alias = "asynchronous")]
    #[must_use]
    pub fn untimed(self) -> Self {
        let clocks = Clocks::Asynchronous;
        Params { clocks, horizon: 0, shortest_partition: 0, bandwidth: 0, ..self }
    }

    /// Multiplies the number of calls and each fault budget except `joins` by ten.
    #[must_use]
    pub fn tenfold(mut self) -> Self {
        self.calls *= 10;
        for budget in Budget::ALL.into_iter().filter(|budget| *budget != Budget::Joins) {
            *self.faults.of(budget) *= 10;
        }
        self
    }

    /// Sets one setting from the text `key=value`, as `--set` does.
    ///
    /// The value is JSON or a bare word. `crashes=0` also sets `torn` and `power_losses` to 0.
    ///
    /// # Errors
    /// If there is no such setting, or the value has the wrong type or is out of range.
    #[inline]
    pub fn set(&mut self, setting: &str) -> Result<(), BadParam> {
        let mut settings = Settings::from(&*self);
        let own = SETTINGS.iter().filter(|row| !row.group.is_optional());
        settings.set_among(setting, own.map(|row| row.name).collect())?;
        *self = Params::from(&settings);
        if self.faults.crashes == 0 && setting_name(setting) == "crashes" {
            (self.faults.torn, self.faults.lost_saves) = (0, 0);
        }
        Ok(())
    }

    /// Returns the value of one setting as JSON, or `None` if there is no such setting.
    #[inline]
    pub fn get(&self, key: &str) -> Option<serde_json::Value> {
        let row = SETTINGS.iter().find(|row| row.is_among(&[key]) && !row.group.is_optional())?;
        Some(row.value(&self.into()))
    }

    /// Checks that each setting is within its range.
    ///
    /// # Errors
    /// A message that names the invalid setting.
    #[inline]
    pub fn validate(&self) -> Result<(), String> {
        Settings::from(self).validate()
    }
}

impl fmt::Display for Params {
    /// Writes the size, and each other setting that differs from its default, as `key=value`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Settings::from(self).fmt(f)
    }
}

#[doc(hidden)]
impl Settings {
    /// These settings without the optional ones.
    pub fn without_optional(&self) -> Settings {
        Settings::from(&Params::from(self))
    }

    /// Writes the keys of a report: `settings`, and the released `params`.
    pub fn serialize_with_params<S: serde::Serializer>(
        &self,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Keys<'a> {
            params: Params,
            settings: &'a Settings,
        }
        Keys { params: self.into(), settings: self }.serialize(serializer)
    }
}
