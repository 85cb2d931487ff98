//! The ranges of the settings, and the combinations that no scenario can have.

use super::Settings;
use super::budgets::{BUDGET_MAX, Budget};
use super::network::{Clocks, Ignored, Links};
use super::table::shown_name;

/// The longest time that a setting may state, in time units.
const UNITS_MAX: u32 = 1_000_000;

#[doc(hidden)]
impl Settings {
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
            at_most(shown_name(budget.name()), self.faults.get(budget), BUDGET_MAX)?;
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
            at_most(name, time, UNITS_MAX)?;
            if u64::from(time) * u64::from(self.scale) > u64::from(u32::MAX / 4) {
                return Err(format!("{name} * scale is too large"));
            }
        }
        self.validate_optional()
    }

    /// Checks that each optional setting is within its range.
    fn validate_optional(&self) -> Result<(), String> {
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
            } else if u64::from(*range.end()) * u64::from(self.scale) > u64::from(u32::MAX / 4) {
                return Err(format!("{name} * scale is too large"));
            }
        }
        match self.budgets().find(|(_, budget)| *budget > BUDGET_MAX) {
            Some((name, _)) => Err(format!("{name} must be at most {BUDGET_MAX}")),
            None => Ok(()),
        }
    }

    /// Checks that nothing can come between a prompt server and its clients, and that no client
    /// crashes while it takes an answer. Those that are down or paused get their answers later.
    ///
    /// # Errors
    /// What can.
    pub(crate) fn validate_prompt(&self) -> Result<(), String> {
        use Budget::*;
        let budgets = [Losses, Duplicates, Partitions, Torn, Joins];
        let is_given = |budget: &Budget| self.faults.get(*budget) > 0;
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
