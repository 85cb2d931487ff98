//! The values and the combinations of options that a test refuses.

use std::ops::RangeInclusive;

use seedbed_support::plural::counted;

use super::table::{self, Row};
use crate::harness::front_end::FrontEnd;
use crate::harness::points::Pattern;
use crate::harness::settings::{
    CLIENTS_MAX, NODES_MAX, Nemesis, SECONDS_MAX, Settings, Target, name_of,
};

/// The most calls of one run, on average.
const CALLS_MAX: f64 = 500_000.0;

/// Why a test refuses its settings.
pub enum InvalidSettings {
    /// The `value` of an option, or the product of the values of two, is outside its `range`.
    OutOfRange {
        options: Vec<&'static Row>,
        value: f64,
        range: RangeInclusive<f64>,
    },
    PartitionKindsWithoutPartitions,
    LongFaultsWithoutFaults,
    TargetsWithoutFaults,
    /// A cluster with so few `nodes` has none in this `target`.
    EmptyTarget {
        target: Target,
        nodes: usize,
    },
    /// A spared point is malformed, as this message says.
    SparedPoint(String),
    /// No consistency model has this `name`. The `hint` has similar ones.
    UnknownModel {
        name: String,
        hint: String,
    },
}

impl InvalidSettings {
    pub fn message(&self, front_end: FrontEnd) -> String {
        let name = |row: &Row| format!("`{}`", row.spelling(front_end));
        let no_effect = |row, what: &str| format!("{} has no effect without {what}", name(row));
        match self {
            InvalidSettings::OutOfRange { options, value, range } => {
                let what = Vec::from_iter(options.iter().map(|row| name(row))).join(" times ");
                format!("{what} must be from {} to {}, but is {value}", range.start(), range.end())
            }
            InvalidSettings::PartitionKindsWithoutPartitions => {
                no_effect(&table::PARTITION_KINDS, &Nemesis::Partition.request(front_end))
            }
            InvalidSettings::LongFaultsWithoutFaults => {
                no_effect(&table::LONG_FAULTS, "a fault that can last long")
            }
            InvalidSettings::TargetsWithoutFaults => {
                let crash = Nemesis::Crash.request(front_end);
                no_effect(&table::FAULT_TARGETS, &format!("{crash}, a power loss or a pause"))
            }
            InvalidSettings::EmptyTarget { target, nodes } => {
                let option = format!("--{} {}", table::FAULT_TARGETS.name, name_of(target));
                let request = front_end.spell(option, format!("Target::{target:?}"));
                format!("`{request}` hits no node: it needs more than {}", counted(*nodes, "node"))
            }
            InvalidSettings::SparedPoint(message) => message.clone(),
            InvalidSettings::UnknownModel { name, hint } => {
                format!("`--consistency-models` has no model `{name}`; {hint}")
            }
        }
    }
}

fn require(
    options: &[&'static Row],
    value: f64,
    range: RangeInclusive<f64>,
) -> Result<(), InvalidSettings> {
    if range.contains(&value) {
        return Ok(());
    }
    Err(InvalidSettings::OutOfRange { options: options.to_vec(), value, range })
}

impl Settings {
    /// Refuses values beyond their limits, and options without an effect.
    pub fn validate(&self) -> Result<(), InvalidSettings> {
        require(&[&table::NODE_COUNT], self.node_count as f64, 1.0..=NODES_MAX as f64)?;
        require(&[&table::CONCURRENCY], self.clients() as f64, 1.0..=CLIENTS_MAX as f64)?;
        require(&[&table::DURATION], self.time_limit, 0.001..=SECONDS_MAX)?;
        require(&[&table::RATE], self.rate, 0.0..=100_000.0)?;
        require(&[&table::RATE, &table::DURATION], self.rate * self.time_limit, 0.0..=CALLS_MAX)?;
        require(&[&table::FAULT_INTERVAL], self.nemesis_interval, 0.01..=SECONDS_MAX)?;
        require(&[&table::AVAILABILITY], self.availability, 0.0..=1.0)?;
        if !self.partition_kinds.is_empty() && !self.nemesis.contains(&Nemesis::Partition) {
            return Err(InvalidSettings::PartitionKindsWithoutPartitions);
        }
        if self.long_faults && !self.can_have_long_faults() {
            return Err(InvalidSettings::LongFaultsWithoutFaults);
        }
        if !self.nemesis_targets.is_empty() && !self.stops_nodes() {
            return Err(InvalidSettings::TargetsWithoutFaults);
        }
        let nodes = self.node_count;
        if let Some(&target) = self.nemesis_targets.iter().find(|it| it.size(nodes) == 0) {
            return Err(InvalidSettings::EmptyTarget { target, nodes });
        }
        // Only the command line gives settings these points.
        Pattern::parse_all(&self.spared_points, FrontEnd::COMMAND_LINE)
            .map_err(InvalidSettings::SparedPoint)?;
        #[cfg(feature = "judge")]
        self.validate_models()?;
        Ok(())
    }

    #[cfg(feature = "judge")]
    fn validate_models(&self) -> Result<(), InvalidSettings> {
        use seedbed_judge::transactions::{MODELS, model_named};
        use seedbed_support::spelling::hint;

        match self.consistency_models.iter().find(|name| model_named(name.trim()).is_none()) {
            Some(name) => {
                let hint = hint(name, "models", MODELS.map(|model| model.name));
                Err(InvalidSettings::UnknownModel { name: name.clone(), hint })
            }
            None => Ok(()),
        }
    }
}
