//! The table of all settings. `--set`, the builder methods, JSON, the help texts,
//! `docs/reference/settings.md` and what is refused all follow from it.

use serde_json::Value;

use crate::protocol::connections::BREAKS;
use crate::protocol::files::{CORRUPTIONS, FSYNC_FAILURES, FULL_DISKS, REPLACED_DISKS};

use super::Settings;
use super::requirement::Requirement;
use super::values::{SettingField, SettingValue, value_text};

/// Passes all rows to a macro. A row has the setting's help and name, the place of its value, its
/// group, and its requirements. The place is a `field` of [`Settings`], a `number` field that also
/// gets builder methods, a field with the unit `time` or `messages`, or the budget of a `named`
/// fault.
#[doc(hidden)]
#[macro_export]
macro_rules! for_each_setting {
    ($then:ident) => {
        $then! {
            /// The number of nodes, including those that join late.
            nodes: number nodes, Size [];
            /// The number of clients.
            clients: number clients, Size [Workload];
            /// The number of calls that each client makes, unless its workload ends earlier.
            calls: number calls, Size [Clients Workload];

            /// The timing model. A timer fires at any time (`asynchronous`), exactly when it is due
            /// (`perfect`), or within `drift` of that time (`bounded`).
            clocks: field clocks, Time [];
            /// The maximum time by which a timer fires early or late, in time units.
            drift: field drift, Time [Drift];
            /// The minimum and maximum delay of a message, in time units, such as `[1,3]`.
            delay: field delay, Time [Clocks Others];
            /// The number of ticks in a time unit. With more ticks, fewer events are simultaneous.
            scale: number scale, Time [Clocks];
            /// The latest clock value that `check` explores, in time units. In a simulation, clocks
            /// never stop.
            horizon: number horizon, Time [Clocks];
            /// The maximum difference between node clocks at the start, in time units.
            skew: number skew, Time [Clocks Horizon];
            /// The maximum number of clock jumps in a run.
            jumps: number faults.jumps, Time [Clocks Horizon Jump];
            /// The maximum size of a clock jump, in time units.
            jump: number jump, Time [Jumps];

            /// The delivery order on each link: any order (`unordered`), or the order of sending
            /// (`fifo`).
            links: field links, Links [Others];
            /// The network topology: `full` (every pair of nodes has a link), `star`, `line`,
            /// `ring`, `tree` or `grid`.
            topology: field topology, Links [Others];
            /// The maximum number of lost messages in a run.
            losses: number faults.losses, Links [Others];
            /// The maximum number of duplicated messages in a run.
            duplicates: number faults.duplicates, Links [Others];
            /// The number of messages per link and time unit, or 0 for unlimited. Further messages
            /// are queued.
            bandwidth: number bandwidth, Links [Clocks Delay];

            /// The kinds of partition that may happen, such as
            /// `[split,isolate,one-way,bridge,ring]`.
            partition_kinds: field partition_kinds, Partitions [Partitions];
            /// What a partition does to messages in flight: they wait until it heals (`held`), are
            /// lost (`dropped`), or still arrive while later messages are lost (`delivered`).
            in_flight: field in_flight, Partitions [Partitions];
            /// Whether a partition is permanent and never heals: `true` or `false`.
            lasting: field lasting, Partitions [Partitions];
            /// The maximum number of partitions in a run. There is at most one at a time.
            partitions: number faults.partitions, Partitions [Others];
            /// The minimum duration of a partition, in time units.
            shortest_partition: number shortest_partition, Partitions [Clocks Partitions Heals];

            /// The maximum number of crashes in a run.
            crashes: number faults.crashes, Nodes [];
            /// The maximum number of crashes that happen in the middle of a step, after only some
            /// of its effects.
            torn: number faults.torn, Nodes [Crashes];
            /// The maximum number of crashes that are power losses, which lose unsynced saves.
            lost_saves: number faults.lost_saves, Nodes [Crashes];
            /// The maximum number of pauses in a run.
            pauses: number faults.pauses, Nodes [];
            /// The maximum duration of a pause, in time units, or 0 for unbounded.
            pause: number pause, Nodes [Clocks Pauses];
            /// The number of nodes that join late.
            joins: number faults.joins, Nodes [];
            /// The maximum number of times that rare timers fire in a run.
            rare_timers: number faults.rare_timers, Nodes [Rare];

            /// The maximum number of calls that clients cancel in a run.
            cancels: number faults.cancels, Calls [Clients Workload];
            /// The time that a client waits before it may cancel a call, in time units.
            patience: number patience, Calls [Clocks Cancels];

            /// Whether replies are synchronous: `true` or `false`. If so, a message from a server
            /// to a client is delivered in the step that sends it, which reduces the state space.
            prompt: field prompt, Searches [Servers];
            /// What happens to a message that its receiver ignores: it is consumed (`used-up`), or
            /// redelivered until the receiver reacts to it (`deferred`).
            ignored: field ignored, Searches [Unordered AnyDelay];
            /// The maximum number of copies of a retransmitted message in flight while liveness is
            /// checked. On FIFO links, timers are blocked while there are more. Safety properties
            /// are checked for any number of copies.
            resends: number resends, Searches [NoClocks];

            /// Which unsynced file operations survive a power loss: `any` subset (the default), or
            /// a `prefix`.
            write_order: field write_order, Files [PowerLosses];
            /// The maximum number of failed `fsync` calls in a run.
            fsync_failures: named FSYNC_FAILURES, Files [Files];
            /// The maximum number of writes in a run that find the disk full.
            full_disks: named FULL_DISKS, Files [Files];
            /// The maximum number of durable records that a run corrupts.
            corruptions: named CORRUPTIONS, Files [Files];
            /// The maximum number of restarts with an empty disk in a run.
            replaced_disks: named REPLACED_DISKS, Files [Files];

            /// Whether messages travel over connections: `true` or `false`. Connections replace
            /// reordering, `losses` and `duplicates`.
            connections: field connections, Connections [Others];
            /// The maximum number of connections that break in a run.
            breaks: named BREAKS, Connections [Connections];
            /// How many messages in one direction of a connection may be unread, or 0 for any
            /// number.
            window: messages window, Connections [Sockets];
            /// The time within which an end that writes nothing detects a broken connection, or 0
            /// if it may never do so.
            keep_alive: time keep_alive, Connections [IdleEnds];

            /// When two states of a library's node are the same: after the same `inputs`, with the
            /// same `complete-view`, or with the same `refined-view`, which finds bugs but proves
            /// nothing.
            identity: field identity, Libraries [Library];

            /// Whether a state is skipped if the search has it with larger fault budgets: `true` or
            /// `false` (the default). This pays in worlds with many faults.
            subsumption: field subsumption, Reductions [];

            /// The only nodes that crash, pause or have clock jumps, such as `[n0,n2]`.
            faulty_nodes: field faulty_nodes, Targets [NodeFaults];
            /// Nodes that never crash, pause or have clock jumps.
            spared_nodes: field spared_nodes, Targets [NodeFaults];
            /// Nodes that never restart after a crash. A call at such a crashed node fails at once.
            crash_stop: field crash_stop, Targets [Crashes];
            /// The only links that lose or duplicate messages, or that a partition cuts: `n0-n1` is
            /// both directions, `n0->n1` one direction, and `n0-*` every link of a node.
            faulty_links: field faulty_links, Targets [LinkFaults];
            /// Links that never lose or duplicate a message, and that no partition cuts.
            spared_links: field spared_links, Targets [LinkFaults];

            /// Whether runs end with the scenario's final calls: `true` (the default) or `false`.
            final_phase: field final_phase, FinalPhase [FinalCalls];
            /// The time without a call or a fault after which the final phase begins, or 0 to begin
            /// at quiescence.
            final_delay: time final_delay, FinalPhase [BoundedFinalPhase];

            /// The length of a run's fault phase, in time units. Faults and calls are spread over
            /// it.
            duration: time duration, Timing [];
            /// The time that a client waits before each call of the fault phase, such as `[5,20]`.
            /// In a world with clocks, it binds every scheduler.
            call_interval: field call_interval, Timing [WaitingClients];
            /// The time from one crash, pause, partition or clock jump to the next, until the
            /// budgets are spent.
            fault_interval: field fault_interval, Timing [PlannedFaults];
            /// The length of a partition, such as `[100,500]`.
            partition_length: field partition_length, Timing [Partitions Heals];
            /// The length of a pause.
            pause_length: field pause_length, Timing [Pauses];
            /// The time from a crash to the restart.
            downtime: field downtime, Timing [Crashes];
        }
    };
}

macro_rules! place {
    (named $fault:ident) => {
        Place::Budget($fault.name)
    };
    ($kind:ident $($path:ident).+) => {
        Place::Field {
            get: |settings| &settings.$($path).+,
            get_mut: |settings| &mut settings.$($path).+,
        }
    };
}

macro_rules! unit {
    (time) => {
        Some("a whole number of time units")
    };
    (messages) => {
        Some("a number of messages")
    };
    ($other:ident) => {
        None
    };
}

macro_rules! table {
    ($(
        $(#[doc = $help:literal])*
        $name:ident: $kind:ident $($path:ident).+, $group:ident [$($requirement:ident)*];
    )*) => {
        /// All settings, group by group. A scenario adds the budgets of its own named faults.
        pub static SETTINGS: &[SettingRow] = &[$(SettingRow {
            name: stringify!($name),
            help: concat!($($help),*).trim_ascii_start(),
            group: Group::$group,
            requirements: &[$(Requirement::$requirement),*],
            place: place!($kind $($path).+),
            unit: unit!($kind),
        }),*];
    };
}

for_each_setting!(table);

/// What a setting is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "their titles say it")]
pub enum Group {
    Size,
    Time,
    Links,
    Partitions,
    Nodes,
    Calls,
    Searches,
    Files,
    Connections,
    Libraries,
    Reductions,
    Targets,
    FinalPhase,
    Timing,
}

impl Group {
    pub(crate) fn title(self) -> &'static str {
        match self {
            Group::Size => "Size",
            Group::Time => "Time",
            Group::Links => "Messages",
            Group::Partitions => "Partitions",
            Group::Nodes => "Nodes",
            Group::Calls => "Calls",
            Group::Searches => "Model checking (`check` only)",
            Group::Files => "Files",
            Group::Connections => "Connections",
            Group::Libraries => "Libraries (`check` only)",
            Group::Reductions => "Reductions (`check` only)",
            Group::Targets => "Targets of faults",
            Group::FinalPhase => "Final phase",
            Group::Timing => "Timing (the schedulers `latency` and `calibrated`)",
        }
    }

    /// Whether its settings only say what a search leaves out, so that a simulation refuses them.
    pub fn is_for_searches(self) -> bool {
        matches!(self, Group::Searches | Group::Reductions)
    }

    /// Whether its settings may be left unstated, so that the scenario's own values apply.
    pub fn is_optional(self) -> bool {
        self >= Group::Files
    }
}

/// Where [`Settings`] keeps the value of a setting.
#[derive(Clone, Copy, Debug)]
enum Place {
    Field {
        get: fn(&Settings) -> &dyn SettingValue,
        get_mut: fn(&mut Settings) -> &mut dyn SettingField,
    },
    /// The value is the budget of the fault with this name.
    Budget(&'static str),
}

/// A row of the table.
#[derive(Debug)]
pub struct SettingRow {
    /// The name in files, such as `crashes`. `--set` also takes its [`shown_name`].
    pub name: &'static str,
    /// What the setting is, with its unit.
    pub help: &'static str,
    /// What the setting is about.
    pub group: Group,
    /// What the setting has no effect without.
    pub requirements: &'static [Requirement],
    place: Place,
    /// What is expected, for a user who writes `60s` or `4kB`.
    unit: Option<&'static str>,
}

impl SettingRow {
    /// The row of a name, or of an assignment such as `crashes=2`.
    pub fn named(text: &str) -> Option<&'static SettingRow> {
        let name = setting_name(text);
        SETTINGS.iter().find(|row| row.name == name)
    }

    /// Whether `names` has the setting's stored name, or its shown one.
    pub(crate) fn is_among(&self, names: &[&str]) -> bool {
        names.contains(&self.name) || names.contains(&shown_name(self.name))
    }

    /// The setting's value in `settings`, which is null if an optional setting is not stated.
    pub fn value(&self, settings: &Settings) -> Value {
        match self.place {
            Place::Field { get, .. } => get(settings).json(),
            Place::Budget(name) => settings.budget(name).json(),
        }
    }

    /// Parses a value and stores it. The error says what was expected.
    pub(super) fn assign(&self, settings: &mut Settings, text: &str) -> Result<(), String> {
        match self.place {
            Place::Field { get_mut, .. } => get_mut(settings)
                .assign(text)
                .map_err(|general| self.unit.map_or(general, |unit| format!("expected {unit}"))),
            Place::Budget(name) => {
                u32::parse(text).map(|budget| settings.state_budget(name, budget))
            }
        }
    }

    /// Copies the setting's value from `from` to `to`.
    pub(crate) fn copy(&self, from: &Settings, to: &mut Settings) {
        self.assign(to, &value_text(&self.value(from))).expect("the text of a value can be parsed");
    }

    /// Whether the setting has a value with which nothing happens, so that it requires nothing.
    pub(crate) fn is_off(&self, settings: &Settings) -> bool {
        match self.place {
            // The default number of clients is the only default that makes something happen.
            Place::Field { get, .. } => {
                get(settings).is_off()
                    || self.value(settings)
                        == self.value(&Settings { clients: 0, ..Settings::default() })
            }
            Place::Budget(name) => settings.budget(name).is_off(),
        }
    }
}

/// The name in an assignment such as `crashes=2`. A former name becomes the current one.
pub fn setting_name(assignment: &str) -> &str {
    match assignment.split('=').next().unwrap_or_default() {
        "cuts" => "partition_kinds",
        name => name,
    }
}

/// The name that help and messages have for the setting that files and the table call `name`.
pub fn shown_name(name: &str) -> &str {
    if name == "lost_saves" { "power_losses" } else { name }
}
