//! The settings of a schedule by name: what each one means, and what it requires. `--set`, the help
//! texts and `docs/settings.md` follow from this table.

use std::fmt;

use crate::protocol::NodeId;
use crate::protocol::connections::BREAKS;
use crate::protocol::files::{CORRUPTIONS, FSYNC_FAILURES, FULL_DISKS, REPLACED_DISKS};
use crate::protocol::named_fault::BUDGET_MAX;
use crate::world::settings::{BadParam, Schedule, Text, parse_budget};
use crate::world::system::Instance;

/// The longest time that a schedule may state, in time units.
const UNITS_MAX: u32 = 1_000_000;

/// A setting of a schedule.
#[doc(hidden)]
pub struct ScheduleSetting {
    pub name: &'static str,
    pub sentence: &'static str,
    pub requires: Requirement,
    get: fn(&Schedule) -> Option<String>,
    set: fn(&mut Schedule, &str) -> Result<(), String>,
}

/// What a setting has no effect without.
#[doc(hidden)]
pub struct Requirement {
    pub text: &'static str,
    is_met: fn(&Instance) -> bool,
}

/// The setting with the name of a field.
macro_rules! setting {
    ($field:ident, $requires:expr, $sentence:literal) => {
        ScheduleSetting {
            name: stringify!($field),
            sentence: $sentence,
            requires: $requires,
            get: |schedule| schedule.$field.as_ref().map(Text::text),
            set: |schedule, text| Text::parse(text).map(|value| schedule.$field = Some(value)),
        }
    };
}

/// The budget of a named fault of files or connections.
macro_rules! budget {
    ($fault:ident, $requires:expr, $sentence:literal) => {
        ScheduleSetting {
            name: $fault.name,
            sentence: $sentence,
            requires: $requires,
            get: |schedule| schedule.budget($fault.name).as_ref().map(Text::text),
            set: |schedule, text| {
                parse_budget(text).map(|it| schedule.state_budget($fault.name, it))
            },
        }
    };
}

const NOTHING: Requirement = Requirement { text: "", is_met: |_| true };
const CALLS: Requirement = Requirement {
    text: "`clients` that are not eager",
    is_met: |instance| instance.params.clients > 0 && !instance.eager,
};
const CRASHES: Requirement =
    Requirement { text: "`crashes`", is_met: |instance| instance.params.faults.crashes > 0 };
const PAUSES: Requirement =
    Requirement { text: "`pauses`", is_met: |instance| instance.params.faults.pauses > 0 };
const HEALING: Requirement = Requirement {
    text: "`partitions` and `lasting=false`",
    is_met: |instance| instance.params.faults.partitions > 0 && !instance.params.lasting,
};
const NODE_FAULTS: Requirement =
    Requirement { text: "`crashes`, `pauses` or `jumps`", is_met: has_node_faults };
const LINK_FAULTS: Requirement =
    Requirement { text: "`losses`, `duplicates` or `partitions`", is_met: has_link_faults };
const PLANNED_FAULTS: Requirement = Requirement {
    text: "`crashes`, `pauses`, `partitions` or `jumps`",
    is_met: |instance| {
        let faults = &instance.params.faults;
        faults.crashes + faults.pauses + faults.partitions + faults.jumps > 0
    },
};
const FINAL_CALLS: Requirement = Requirement {
    text: "a final workload (`Scenario::final_calls`)",
    is_met: |instance| instance.machine.final_calls() > 0,
};
const BOUNDED_FINAL_PHASE: Requirement = Requirement {
    text: "a final phase, `clocks` and `delay`",
    is_met: |instance| instance.has_final_phase() && instance.can_delay_final_phase(),
};

const FILES: Requirement = Requirement {
    text: "files (`Scenario::files`)",
    is_met: |instance| instance.layers().files.is_some(),
};
const POWER_LOSSES: Requirement = Requirement {
    text: "files and `lost_saves`",
    is_met: |instance| (FILES.is_met)(instance) && instance.params.faults.lost_saves > 0,
};
const SECOND_NODE: Requirement =
    Requirement { text: "a second node", is_met: |instance| instance.params.nodes > 1 };
const CONNECTIONS: Requirement = Requirement {
    text: "connections (`connections=true` or `Scenario::sockets`)",
    is_met: Instance::has_connections,
};
const SOCKETS: Requirement = Requirement {
    text: "sockets (`Scenario::sockets`)",
    is_met: |instance| instance.layers().connections.is_some_and(|it| it.is_explicit),
};
const IDLE_ENDS: Requirement = Requirement {
    text: "sockets, or connections and `clocks`",
    is_met: |instance| (SOCKETS.is_met)(instance) || instance.has_connections() && instance.timed(),
};

const LIBRARY: Requirement = Requirement {
    text: "a library (`library::Adapter`)",
    is_met: |instance| instance.layers().is_library,
};

fn has_node_faults(instance: &Instance) -> bool {
    let faults = &instance.params.faults;
    faults.crashes + faults.pauses + faults.jumps > 0
        || instance.layers().possible_faults().any(|fault| fault != BREAKS)
}

fn has_link_faults(instance: &Instance) -> bool {
    let faults = &instance.params.faults;
    faults.losses + faults.duplicates + faults.partitions > 0
        || instance.layers().possible_faults().any(|fault| fault == BREAKS)
}

const TIMING: &[ScheduleSetting] = &[
    setting!(
        duration,
        NOTHING,
        "The length of a run's fault phase, in time units. Faults and calls are spread over it."
    ),
    setting!(
        call_interval,
        CALLS,
        "The time that a client waits before each call of the fault phase, such as `[5,20]`. In \
         a world with clocks, it binds every scheduler."
    ),
    setting!(
        fault_interval,
        PLANNED_FAULTS,
        "The time from one crash, pause, partition or clock jump to the next, until the budgets \
         are spent."
    ),
    setting!(partition_length, HEALING, "The length of a partition, such as `[100,500]`."),
    setting!(pause_length, PAUSES, "The length of a pause."),
    setting!(downtime, CRASHES, "The time from a crash to the restart."),
];

const TARGETS: &[ScheduleSetting] = &[
    setting!(
        faulty_nodes,
        NODE_FAULTS,
        "The only nodes that crash, pause or have clock jumps, such as `[n0,n2]`."
    ),
    setting!(spared_nodes, NODE_FAULTS, "Nodes that never crash, pause or have clock jumps."),
    setting!(
        crash_stop,
        CRASHES,
        "Nodes that never restart after a crash. A call at such a crashed node fails at once."
    ),
    setting!(
        faulty_links,
        LINK_FAULTS,
        "The only links that lose or duplicate messages, or that a partition cuts: `n0-n1` is both \
         directions, `n0->n1` one direction, and `n0-*` every link of a node."
    ),
    setting!(
        spared_links,
        LINK_FAULTS,
        "Links that never lose or duplicate a message, and that no partition cuts."
    ),
];

const FINAL_PHASE: &[ScheduleSetting] = &[
    setting!(
        final_phase,
        FINAL_CALLS,
        "Whether runs end with the scenario's final calls: `true` (the default) or `false`."
    ),
    setting!(
        final_delay,
        BOUNDED_FINAL_PHASE,
        "The time without a call or a fault after which the final phase begins, or 0 to begin at \
         quiescence."
    ),
];

const OF_FILES: &[ScheduleSetting] = &[
    setting!(
        write_order,
        POWER_LOSSES,
        "Which unsynced file operations survive a power loss: `any` subset (the default), or a \
         `prefix`."
    ),
    budget!(FSYNC_FAILURES, FILES, "The maximum number of failed `fsync` calls in a run."),
    budget!(FULL_DISKS, FILES, "The maximum number of writes in a run that find the disk full."),
    budget!(CORRUPTIONS, FILES, "The maximum number of durable records that a run corrupts."),
    budget!(REPLACED_DISKS, FILES, "The maximum number of restarts with an empty disk in a run."),
];

const OF_CONNECTIONS: &[ScheduleSetting] = &[
    setting!(
        connections,
        SECOND_NODE,
        "Whether messages travel over connections: `true` or `false`. Connections replace \
         reordering, `losses` and `duplicates`."
    ),
    budget!(BREAKS, CONNECTIONS, "The maximum number of connections that break in a run."),
    ScheduleSetting {
        name: "window",
        sentence: "How many messages in one direction of a connection may be unread, or 0 for any \
                   number.",
        requires: SOCKETS,
        get: |schedule| schedule.window.as_ref().map(Text::text),
        set: |schedule, text| {
            let messages = u32::parse(text).map_err(|_| "expected a number of messages")?;
            schedule.window = Some(messages);
            Ok(())
        },
    },
    setting!(
        keep_alive,
        IDLE_ENDS,
        "The time within which an end that writes nothing detects a broken connection, or 0 if it \
         may never do so."
    ),
];

const OF_LIBRARIES: &[ScheduleSetting] = &[setting!(
    identity,
    LIBRARY,
    "When two states of a library's node are the same: after the same `inputs`, with the same \
     `complete-view`, or with the same `refined-view`, which finds bugs but proves nothing."
)];

/// The settings in groups, each with its title.
pub(crate) const GROUPS: [(&str, &[ScheduleSetting]); 6] = [
    ("Files", OF_FILES),
    ("Connections", OF_CONNECTIONS),
    ("Libraries (`check` only)", OF_LIBRARIES),
    ("Targets of faults", TARGETS),
    ("Final phase", FINAL_PHASE),
    ("Timing (the scheduler `latency`)", TIMING),
];

#[doc(hidden)]
pub fn all() -> impl Iterator<Item = &'static ScheduleSetting> {
    [TIMING, TARGETS, FINAL_PHASE, OF_FILES, OF_CONNECTIONS, OF_LIBRARIES].into_iter().flatten()
}

/// Whether a text such as `breaks=1` is a setting of files or connections, or a named budget.
#[doc(hidden)]
pub fn is_of_layers(text: &str) -> bool {
    let mut others = TIMING.iter().chain(TARGETS).chain(FINAL_PHASE);
    !others.any(|setting| text.split('=').next() == Some(setting.name))
}

/// The setting that a text such as `duration=100` names, if it belongs to the schedule.
#[doc(hidden)]
pub fn named_by(text: &str) -> Option<&'static ScheduleSetting> {
    all().find(|setting| text.split('=').next() == Some(setting.name))
}

/// Whether a text such as `duration=100` states the timing of calls or faults.
#[doc(hidden)]
pub fn is_timing(text: &str) -> bool {
    TIMING.iter().any(|setting| text.split('=').next() == Some(setting.name))
}

impl Schedule {
    /// Sets one setting from the text `key=value`, as `--set` does.
    ///
    /// # Errors
    /// If a schedule has no such setting, or the value is malformed or out of range.
    pub fn set(&mut self, setting: &str) -> Result<(), BadParam> {
        let (key, value) =
            setting.split_once('=').ok_or_else(|| BadParam::Form(setting.to_owned()))?;
        let known = named_by(key).ok_or_else(|| {
            let hint = seedbed_support::spelling::hint(key, "settings", all().map(|it| it.name));
            BadParam::Unknown(key.to_owned(), hint)
        })?;
        let mut changed = self.clone();
        let result = (known.set)(&mut changed, value).and_then(|()| changed.validate(1));
        result.map_err(|reason| BadParam::Value {
            key: key.to_owned(),
            value: value.to_owned(),
            reason,
        })?;
        *self = changed;
        Ok(())
    }

    /// The stated settings, each as `key=value`.
    #[doc(hidden)]
    pub fn stated(&self) -> impl Iterator<Item = String> {
        let known =
            all().filter_map(|setting| Some(format!("{}={}", setting.name, (setting.get)(self)?)));
        let others = self.budgets().filter(|(name, _)| named_by(name).is_none());
        known.chain(others.map(|(name, budget)| format!("{name}={budget}")))
    }

    /// Takes over the settings that another schedule states.
    #[doc(hidden)]
    pub fn apply(&mut self, other: &Schedule) {
        for setting in all() {
            if let Some(value) = (setting.get)(other) {
                (setting.set)(self, &value).expect("the text of a value can be parsed");
            }
        }
        other.budgets().for_each(|(name, budget)| self.state_budget(name, budget));
    }

    /// Checks that each time is within its range, if a unit has `scale` ticks.
    pub(crate) fn validate(&self, scale: u32) -> Result<(), String> {
        let ranges = [
            ("duration", &self.duration.map(|units| units..=units)),
            ("final_delay", &self.final_delay.map(|units| units..=units)),
            ("keep_alive", &self.keep_alive.map(|units| units..=units)),
            ("call_interval", &self.call_interval),
            ("fault_interval", &self.fault_interval),
            ("partition_length", &self.partition_length),
            ("pause_length", &self.pause_length),
            ("downtime", &self.downtime),
        ];
        for (name, range) in ranges {
            let Some(range) = range else { continue };
            if range.is_empty() {
                return Err(format!("the minimum of {name} is greater than its maximum"));
            } else if *range.end() > UNITS_MAX {
                return Err(format!("{name} must be at most {UNITS_MAX}"));
            } else if u64::from(*range.end()) * u64::from(scale) > u64::from(u32::MAX / 4) {
                return Err(format!("{name} * scale is too large"));
            }
        }
        match self.budgets().find(|(_, budget)| *budget > BUDGET_MAX) {
            Some((name, _)) => Err(format!("{name} must be at most {BUDGET_MAX}")),
            None => Ok(()),
        }
    }
}

/// Writes each stated setting as `key=value`.
impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.stated()).join(" "))
    }
}

/// Checks the settings with these names, which somebody gives for this world.
///
/// # Errors
/// Which of them has no effect, or contradicts another setting.
#[doc(hidden)]
pub fn check_given(instance: &Instance, given: &[&str]) -> Result<(), String> {
    let schedule = instance.schedule();
    for setting in all().filter(|setting| given.contains(&setting.name)) {
        let is_off =
            matches!((setting.get)(schedule).as_deref(), None | Some("0" | "false" | "[]" | "any"));
        if !is_off && !(setting.requires.is_met)(instance) {
            return Err(format!(
                "{} has no effect without {}",
                setting.name, setting.requires.text
            ));
        }
        if let Some(conflict) = conflict(instance, setting.name) {
            return Err(format!("{}: {conflict}", setting.name));
        }
    }
    Ok(())
}

/// Checks the budgets and the settings of layers that a scenario or a trace states.
///
/// # Errors
/// Which of them belongs to a fault or a layer that the world does not have.
pub(crate) fn check_layers(instance: &Instance) -> Result<(), String> {
    let (schedule, layers) = (instance.schedule(), instance.layers());
    for (name, _) in schedule.budgets().filter(|(_, budget)| *budget > 0) {
        match named_by(name) {
            Some(_) => check_given(instance, &[name])?,
            None if layers.fault_index(name).is_some() => {}
            None => return Err(format!("the scenario has no fault `{name}`")),
        }
    }
    if schedule.write_order.is_some() && layers.files.is_none() {
        return Err(format!("write_order has no effect without {}", FILES.text));
    } else if schedule.keep_alive.is_some_and(|it| it > 0) && layers.connections.is_none() {
        return Err(format!("keep_alive has no effect without {}", CONNECTIONS.text));
    }
    check_given(instance, &["window", "identity"])
}

/// How a setting contradicts the others, if it does.
fn conflict(instance: &Instance, name: &str) -> Option<String> {
    let (params, schedule) = (&instance.params, instance.schedule());
    let mut faulty_nodes = NodeId::all(instance.nodes()).filter(|node| instance.may_fail(*node));
    let time = match name {
        "fault_interval" => &schedule.fault_interval,
        "partition_length" => &schedule.partition_length,
        "pause_length" => &schedule.pause_length,
        "downtime" => &schedule.downtime,
        _ => &None,
    };
    if let (Some(time), Some(duration @ 1..)) = (time, schedule.duration)
        && *time.start() > duration
    {
        return Some(format!("all faults end after duration={duration}"));
    }
    match name {
        "downtime" if faulty_nodes.clone().all(|node| schedule.is_crash_stop(node)) => {
            Some("no crashed node restarts".to_owned())
        }
        "faulty_nodes" | "spared_nodes" if has_node_faults(instance) => {
            faulty_nodes.next().is_none().then(|| "no node is left that may fail".to_owned())
        }
        "faulty_links" | "spared_links" if has_link_faults(instance) => {
            let may_fail = instance.all_links().any(|(from, to)| schedule.link_may_fail(from, to));
            (!may_fail).then(|| "no link is left that may fail".to_owned())
        }
        "connections" if schedule.connections == Some(false) && instance.has_connections() => {
            Some("the protocol uses sockets".to_owned())
        }
        "crash_stop" => {
            let node = schedule.crash_stop.iter().flatten().find(|it| !instance.may_fail(**it))?;
            Some(format!("{node} never crashes"))
        }
        "pause_length" if instance.timed() && params.pause > 0 => {
            let is_longer = *schedule.pause_length.as_ref()?.end() > params.pause;
            is_longer.then(|| format!("a pause lasts at most pause={}", params.pause))
        }
        "partition_length" => {
            let least = params.shortest_partition;
            let is_shorter = *schedule.partition_length.as_ref()?.start() < least;
            is_shorter.then(|| format!("a partition lasts at least shortest_partition={least}"))
        }
        _ => None,
    }
}
