//! The settings of files, connections and libraries, and the budgets of named faults.

use seedbed_support::sorting::CompactSort;

use crate::protocol::NodeId;
use crate::protocol::files::WriteOrder;
use crate::protocol::identity::Identity;
use crate::protocol::named_fault::{BUDGET_MAX, is_valid_name};

use super::params::BadParam;
use super::schedule::Schedule;

impl Schedule {
    /// Sets which unsynced file operations can survive a power loss.
    #[must_use]
    pub fn write_order(self, order: WriteOrder) -> Self {
        Schedule { write_order: Some(order), ..self }
    }

    /// Sends the messages of any protocol over [connections](crate::protocol::connections).
    ///
    /// Connections [break](crate::protocol::connections::BREAKS), and end with the processes at
    /// their ends.
    /// The scenario must have no `losses` and no `duplicates`, and its partitions must hold
    /// messages. `--set connections=true` changes these settings, too.
    #[doc(alias = "tcp")]
    #[must_use]
    pub fn connections(self, is_on: bool) -> Self {
        Schedule { connections: Some(is_on), ..self }
    }

    /// Sets how many messages in one direction of a connection may be unread, or 0 for any number.
    /// A further write fails with
    /// [`WouldBlock`](crate::protocol::connections::WriteError::WouldBlock).
    #[doc(alias("flow control", "backpressure"))]
    #[must_use]
    pub fn window(self, messages: u32) -> Self {
        Schedule { window: Some(messages), ..self }
    }

    /// Sets within how many time units an end that writes nothing detects a broken connection. With
    /// 0, the default, it may never do so.
    #[doc(alias = "half-open")]
    #[must_use]
    pub fn keep_alive(self, units: u32) -> Self {
        Schedule { keep_alive: Some(units), ..self }
    }

    /// Sets when `check` takes two states of a library's node for the same one.
    ///
    /// By default it compares inputs. If it has a budget of states or time, it first looks for a
    /// violation with a refined view.
    #[must_use]
    pub fn identity(self, identity: Identity) -> Self {
        Schedule { identity: Some(identity), ..self }
    }

    /// The budget of a named fault, if it is stated.
    #[doc(hidden)]
    pub fn budget(&self, name: &str) -> Option<u32> {
        self.budgets().find(|(other, _)| *other == name).map(|(_, budget)| budget)
    }

    /// The stated budgets of named faults.
    #[doc(hidden)]
    pub fn budgets(&self) -> impl Iterator<Item = (&str, u32)> {
        self.budgets.iter().map(|(name, budget)| (name.as_str(), *budget))
    }

    #[doc(hidden)]
    pub fn state_budget(&mut self, name: &str, budget: u32) {
        self.budgets.retain(|(other, _)| other != name);
        self.budgets.push((name.to_owned(), budget));
        self.budgets.compact_sort();
    }

    /// Sets the budget of a named fault from the text `name=value`. Whether there is such a fault
    /// depends on the scenario.
    ///
    /// # Errors
    /// If the name or the value is malformed, or the value is out of range.
    #[doc(hidden)]
    pub fn set_budget(&mut self, setting: &str) -> Result<(), BadParam> {
        let (name, value) = setting
            .split_once('=')
            .filter(|(name, _)| is_valid_name(name))
            .ok_or_else(|| BadParam::Form(setting.to_owned()))?;
        let budget = parse_budget(value).map_err(|reason| BadParam::Value {
            key: name.to_owned(),
            value: value.to_owned(),
            reason,
        })?;
        self.state_budget(name, budget);
        Ok(())
    }

    /// Whether a connection between two nodes may break: a link between them may fail.
    pub(crate) fn connection_may_fail(&self, one: NodeId, other: NodeId) -> bool {
        self.link_may_fail(one, other) || self.link_may_fail(other, one)
    }
}

pub(crate) fn parse_budget(text: &str) -> Result<u32, String> {
    let budget = text.trim().parse().ok().filter(|budget| *budget <= BUDGET_MAX);
    budget.ok_or_else(|| format!("expected an integer from 0 to {BUDGET_MAX}"))
}
