//! The parameters of a world: its size, clocks and fault budgets. `--set` changes them.

use std::fmt;
use std::ops::RangeInclusive;

use seedbed_support::spelling::hint;
use serde::{Deserialize, Serialize};

use crate::protocol::Topology;
use crate::world::base::PartitionKind;

use super::faults::{Budget, Faults};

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

/// The settings of a scenario: its size, timing model, network and fault budgets.
///
/// Durations are in time units, and the scenario decides what a unit stands for. `--set` changes
/// these settings on the command line. `docs/settings.md` lists what each one requires.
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
        Params {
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
            resends: once(),
            ignored: Ignored::default(),
            faults: Faults::default(),
        }
    }
}

/// Passes each numeric setting to a macro: its description, its name (for the builder method and
/// for `--set`), its field, and for [`super::settings`] its topic and its prerequisites.
#[doc(hidden)]
#[macro_export]
macro_rules! for_each_number {
    ($then:ident) => {
        $then! {
            /// The number of nodes, including those that join late.
            nodes: nodes, Size [];
            /// The number of clients.
            clients: clients, Size [Workload];
            /// The number of calls that each client makes, unless its workload ends earlier.
            calls: calls, Size [Clients Workload];
            /// The number of ticks in a time unit. With more ticks, fewer events are simultaneous.
            scale: scale, Time [Clocks];
            /// The latest clock value that `check` explores, in time units. In a simulation, clocks
            /// never stop.
            horizon: horizon, Time [Clocks];
            /// The maximum difference between node clocks at the start, in time units.
            skew: skew, Time [Clocks Horizon];
            /// The maximum number of clock jumps in a run.
            jumps: faults.jumps, Time [Clocks Horizon Jump];
            /// The maximum size of a clock jump, in time units.
            jump: jump, Time [Jumps];
            /// The maximum number of lost messages in a run.
            losses: faults.losses, Links [Others];
            /// The maximum number of duplicated messages in a run.
            duplicates: faults.duplicates, Links [Others];
            /// The number of messages per link and time unit, or 0 for unlimited. Further messages
            /// are queued.
            bandwidth: bandwidth, Links [Clocks Delay];
            /// The maximum number of partitions in a run. There is at most one at a time.
            partitions: faults.partitions, Partitions [Others];
            /// The minimum duration of a partition, in time units.
            shortest_partition: shortest_partition, Partitions [Clocks Partitions Heals];
            /// The maximum number of crashes in a run.
            crashes: faults.crashes, Nodes [];
            /// The maximum number of crashes that happen in the middle of a step, after only some
            /// of its effects.
            torn: faults.torn, Nodes [Crashes];
            /// The maximum number of crashes that lose unsynced saves, as a power loss does.
            lost_saves: faults.lost_saves, Nodes [Crashes];
            /// The maximum number of pauses in a run.
            pauses: faults.pauses, Nodes [];
            /// The maximum duration of a pause, in time units, or 0 for unbounded.
            pause: pause, Nodes [Clocks Pauses];
            /// The number of nodes that join late.
            joins: faults.joins, Nodes [];
            /// The maximum number of times that rare timers fire in a run.
            rare_timers: faults.rare_timers, Nodes [Rare];
            /// The maximum number of calls that clients cancel in a run.
            cancels: faults.cancels, Calls [Clients Workload];
            /// The time that a client waits before it may cancel a call, in time units.
            patience: patience, Calls [Clocks Cancels];
            /// The maximum number of copies of a retransmitted message in flight while liveness is
            /// checked. On FIFO links, timers are blocked while there are more. Safety properties
            /// are checked for any number of copies.
            resends: resends, Searches [NoClocks];
        }
    };
}

macro_rules! number_setters {
    ($($(#[$doc:meta])* $name:ident: $($path:ident).+, $topic:ident [$($need:ident)*];)*) => {
        /// Builder methods for the numeric settings.
        impl Params {
            $(
                $(#[$doc])*
                #[must_use]
                // A scenario calls many of these in a row, and each would copy all settings.
                #[inline(never)]
                pub fn $name(mut self, $name: u32) -> Self {
                    self.$($path).+ = $name;
                    self
                }
            )*
        }
    };
}

for_each_number!(number_setters);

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

    /// Whether the clocks that nodes read advance.
    pub(crate) fn has_running_clocks(&self) -> bool {
        self.clocks != Clocks::Asynchronous && self.horizon > 0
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
}

/// The error for an invalid setting.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum BadParam {
    /// The text is not of the form `key=value`.
    #[error("`{0}` is not of the form key=value")]
    Form(String),
    /// There is no setting with this name. The second field suggests known names.
    #[error("there is no parameter `{0}`; {1}")]
    Unknown(String, String),
    /// The scenario fixes the value of this setting.
    #[error("`{key}={asked}` is not possible: the scenario sets it to {made}")]
    Decided {
        /// The name of the setting.
        key: String,
        /// The requested value.
        asked: String,
        /// The scenario's value.
        made: String,
    },
    /// The settings contradict each other or the scenario.
    #[error("invalid settings: {0}")]
    Together(String),
    /// The value is of the wrong kind or out of range.
    #[error("`{value}` is not a valid value for `{key}`: {reason}")]
    Value {
        /// The name of the setting.
        key: String,
        /// The given value.
        value: String,
        /// Why the value is invalid.
        reason: String,
    },
}

impl Params {
    /// Sets one setting from the text `key=value`, as `--set` does.
    ///
    /// The value is JSON or a bare word. `crashes=0` also sets `torn` and `lost_saves` to 0.
    ///
    /// # Errors
    /// If there is no such setting, or the value has the wrong type or is out of range.
    pub fn set(&mut self, setting: &str) -> Result<(), BadParam> {
        self.set_alone(setting)?;
        if self.faults.crashes == 0 && setting.starts_with("crashes=") {
            (self.faults.torn, self.faults.lost_saves) = (0, 0);
        }
        Ok(())
    }

    /// Sets one parameter, and leaves all others as they are.
    ///
    /// # Errors
    /// If there is no such parameter, or the value has the wrong type or is out of range.
    #[doc(hidden)]
    pub fn set_alone(&mut self, setting: &str) -> Result<(), BadParam> {
        let (key, value) =
            setting.split_once('=').ok_or_else(|| BadParam::Form(setting.to_owned()))?;
        let key = current_name(key);
        let bad = |reason: String| BadParam::Value {
            key: key.to_owned(),
            value: value.to_owned(),
            reason,
        };
        let mut table = self.table();
        let table = table.as_object_mut().expect("parameters are a table");
        if !table.contains_key(key) {
            let known = hint(key, "parameters", table.keys().map(String::as_str));
            return Err(BadParam::Unknown(key.to_owned(), known));
        }
        let before = table.insert(key.to_owned(), value_of(value));
        let changed: Params = serde_json::from_value(table.clone().into()).map_err(|error| {
            bad(match before {
                Some(serde_json::Value::Number(_)) => "expected a non-negative integer".to_owned(),
                _ if key == "delay" => "expected a range such as [1,3]".to_owned(),
                _ => error.to_string(),
            })
        })?;
        changed.validate().map_err(bad)?;
        *self = changed;
        Ok(())
    }

    /// Gives a parameter its default.
    pub(crate) fn turn_off(&mut self, key: &str) {
        let (mut own, default) = (self.table(), Params::default().table());
        own[key] = default[key].clone();
        *self = serde_json::from_value(own).expect("a default is valid");
    }

    /// Returns the value of one setting as JSON, or `None` if there is no such setting.
    pub fn get(&self, key: &str) -> Option<serde_json::Value> {
        self.table().get(key).cloned()
    }

    /// All of them, as JSON.
    #[doc(hidden)]
    pub fn table(&self) -> serde_json::Value {
        let mut table = serde_json::json!(self);
        table["topology"] = serde_json::json!(self.topology);
        table
    }

    /// Checks that each setting is within its range.
    ///
    /// # Errors
    /// A message that names the invalid setting.
    pub fn validate(&self) -> Result<(), String> {
        let at_most = |name: &str, number: u32, most: u32| {
            if number > most { Err(format!("{name} must be at most {most}")) } else { Ok(()) }
        };
        if self.nodes == 0 || self.scale == 0 || self.resends == 0 {
            return Err("nodes, scale and resends must be at least 1".to_owned());
        }
        if self.delay.is_some_and(|(shortest, longest)| shortest > longest) {
            return Err("the minimum delay is greater than the maximum".to_owned());
        }
        at_most("nodes", self.nodes, 64)?;
        at_most("clients", self.clients, 500)?;
        at_most("calls", self.calls, 10_000)?;
        at_most("scale", self.scale, 1_000_000)?;
        at_most("bandwidth", self.bandwidth, 10_000)?;
        for budget in Budget::ALL {
            at_most(budget.name(), *self.faults.clone().of(budget), 10_000)?;
        }
        if self.faults.joins >= self.nodes {
            return Err("joins must be less than nodes, because some node has to start the system"
                .to_owned());
        }
        // A client gets a new process after each crash or cancel, and processes are numbered.
        let lives = 1 + self.faults.crashes + self.faults.cancels;
        if self.clients * lives > u32::from(u16::MAX) {
            return Err("clients * (1 + crashes + cancels) must be at most 65535".to_owned());
        }
        for (name, time) in [
            ("drift", self.drift),
            ("delay", self.delay.map_or(0, |(_, longest)| longest)),
            ("pause", self.pause),
            ("patience", self.patience),
            ("skew", self.skew),
            ("jump", self.jump),
            ("horizon", self.horizon),
            ("shortest_partition", self.shortest_partition),
        ] {
            at_most(name, time, 1_000_000)?;
            if u64::from(time) * u64::from(self.scale) > u64::from(u32::MAX / 4) {
                return Err(format!("{name} * scale is too large"));
            }
        }
        Ok(())
    }
}

impl Params {
    /// Checks that nothing can come between a prompt server and its clients, and that no client
    /// crashes while it takes an answer. Those that are down or paused get their answers later.
    ///
    /// # Errors
    /// What can.
    pub(crate) fn validate_prompt(&self) -> Result<(), String> {
        use Budget::*;
        let budgets = [Losses, Duplicates, Partitions, Torn, Joins];
        let is_given = |budget: &Budget| *self.faults.clone().of(*budget) > 0;
        let obstacle = match budgets.into_iter().find(is_given) {
            Some(budget) => budget.name(),
            None if self.clocks != Clocks::Asynchronous => "clocks",
            // A search looks at one message at a time, and not at those before it on its link.
            None if self.links == Links::Fifo => "FIFO links",
            None if self.ignored == Ignored::Deferred => "deferred messages",
            None => return Ok(()),
        };
        let reason = format!("prompt=true can't be combined with {obstacle}: set prompt=false");
        if self.prompt { Err(reason) } else { Ok(()) }
    }
}

impl fmt::Display for Params {
    /// Writes the size, and each other setting that differs from its default, as `key=value`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (own, default) = (self.table(), Params::default().table());
        let own = own.as_object().expect("parameters are a table");
        let size = ["nodes", "clients", "calls"];
        let shown = size.into_iter().chain(
            own.keys().map(String::as_str).filter(|k| !size.contains(k) && own[*k] != default[*k]),
        );
        let words = shown.map(|key| format!("{key}={}", own[key].to_string().replace('"', "")));
        f.write_str(&words.collect::<Vec<_>>().join(" "))
    }
}

/// The name of a parameter today.
#[doc(hidden)]
pub fn current_name(key: &str) -> &str {
    // Its name until the end of 2026.
    if key == "cuts" { "partition_kinds" } else { key }
}

/// A setting's value: JSON, in which single words need no quotes, as in `[split,ring]`.
fn value_of(text: &str) -> serde_json::Value {
    let list = text.strip_prefix('[').and_then(|text| text.strip_suffix(']'));
    serde_json::from_str(text).unwrap_or_else(|_| match list {
        Some(list) => list.split(',').map(str::trim).map(value_of).collect(),
        None => text.into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_checked() {
        let mut params = Params::default();
        params.set("crashes=2").unwrap();
        params.set("clocks=perfect").unwrap();
        params.set("delay=[1,3]").unwrap();
        params.set("cuts=[\"split\"]").unwrap();
        let expected = "nodes=3 clients=2 calls=1 clocks=perfect crashes=2 delay=[1,3] \
                        partition_kinds=[split]";
        assert_eq!(params.to_string(), expected);
        let mut again = Params::default();
        expected.split(' ').for_each(|setting| again.set(setting).unwrap());
        assert_eq!(again, params);
        for silly in
            ["crashes", "crash=1", "crashes=-1", "nodes=0", "nodes=65", "delay=[3,1]", "joins=3"]
        {
            assert!(params.clone().set(silly).is_err(), "{silly} was taken");
        }
        let said = |silly| params.clone().set(silly).unwrap_err().to_string();
        assert!(said("nodes=x").ends_with("`nodes`: expected a non-negative integer"));
        assert!(said("delay=5").ends_with("`delay`: expected a range such as [1,3]"));
        assert!(said("clocks=fast").ends_with("one of `asynchronous`, `perfect`, `bounded`"));
    }

    #[test]
    fn without_crashes_there_are_no_special_ones() {
        let mut params = Params::default();
        for setting in ["crashes=1", "torn=1", "lost_saves=1", "crashes=0"] {
            params.set(setting).unwrap();
        }
        assert_eq!(params, Params::default());
    }
}
