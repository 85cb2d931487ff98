//! Settings by their names: `--set`, the first line of a report, and JSON.

use std::fmt;

use seedbed_support::sorting::CompactSort;
use seedbed_support::spelling::hint;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};

use crate::protocol::named_fault::is_valid_name;

use super::Settings;
use super::error::BadParam;
use super::table::{Group, SETTINGS, SettingRow, setting_name, shown_name};
use super::values::{SettingValue, value_text};

impl Settings {
    /// Returns the value of one setting as JSON, or `None` if there is no such setting. An optional
    /// setting that is not stated is null.
    pub fn get(&self, name: &str) -> Option<Value> {
        let own_budget = || self.budget(name).map(Value::from);
        let by_shown_name = || Some(SETTINGS.iter().find(|row| row.is_among(&[name]))?.value(self));
        SettingRow::named(name)
            .map(|row| row.value(self))
            .or_else(own_budget)
            .or_else(by_shown_name)
    }

    /// Changes one setting by the text `name=value`. `AnyScenario::settings_with` also knows a
    /// scenario's own named faults, and refuses a setting that has no effect.
    ///
    /// # Errors
    /// If there is no such setting, or the value is malformed or out of range.
    pub fn set(&mut self, assignment: &str) -> Result<(), BadParam> {
        self.set_among(assignment, SETTINGS.iter().map(|row| row.name).collect())
    }

    /// Changes one of the `known` settings. A name that the table lacks is that of a named fault.
    #[doc(hidden)]
    pub fn set_among(&mut self, assignment: &str, mut known: Vec<&str>) -> Result<(), BadParam> {
        let (_, value) =
            assignment.split_once('=').ok_or_else(|| BadParam::Form(assignment.to_owned()))?;
        let given = setting_name(assignment);
        let mut name = given;
        // A scenario's own fault may have the shown name of a setting, and then keeps it.
        if !known.contains(&name) {
            name = known.iter().copied().find(|it| shown_name(it) == name).unwrap_or(name);
        }
        if !known.contains(&name) {
            known.iter_mut().for_each(|it| *it = shown_name(it));
            known.compact_sort();
            return Err(BadParam::Unknown(name.to_owned(), hint(name, "parameters", known)));
        }
        let refusal = |reason| bad_value(given, value, reason);
        let mut changed = self.clone();
        if let Some(row) = SettingRow::named(name) {
            row.assign(&mut changed, value).map_err(refusal)?;
        } else {
            u32::parse(value).map_err(refusal)?;
            changed.assign(name, value)?;
        }
        changed.validate().map_err(refusal)?;
        *self = changed;
        Ok(())
    }

    /// Stores a value without checking its range. A file is read before its scenario is known, so
    /// any other name with a number is taken for a named fault, which that scenario must have.
    #[doc(hidden)]
    pub fn assign(&mut self, name: &str, value: &str) -> Result<(), BadParam> {
        if let Some(row) = SettingRow::named(name) {
            return row.assign(self, value).map_err(|reason| bad_value(name, value, reason));
        }
        let Some(budget) = u32::parse(value).ok().filter(|_| is_valid_name(name)) else {
            let known = Vec::from_iter(SETTINGS.iter().map(|row| row.name));
            return Err(BadParam::Unknown(name.to_owned(), hint(name, "parameters", known)));
        };
        self.state_budget(name, budget);
        Ok(())
    }

    /// The size, and each other setting that differs from its default. The budgets of a scenario's
    /// own faults come last, and have no group.
    fn entries(&self) -> Vec<(&str, Option<Group>, Value)> {
        let default = Settings::default();
        let is_shown =
            |row: &&SettingRow| row.group == Group::Size || row.value(self) != row.value(&default);
        let mut rows = Vec::from_iter(SETTINGS.iter().filter(is_shown));
        // Users' snapshot tests have this order. Within a rank it is that of the table.
        rows.compact_sort_by_key(|row| match row.group {
            Group::Size => (0, ""),
            group if !group.is_optional() => (1, row.name),
            Group::Timing => (2, ""),
            Group::Targets | Group::FinalPhase => (3, ""),
            _ => (4, ""),
        });
        let own = self.budgets().filter(|(name, _)| SettingRow::named(name).is_none());
        let own = own.map(|(name, budget)| (name, None, budget.into()));
        rows.into_iter()
            .map(|row| (row.name, Some(row.group), row.value(self)))
            .chain(own)
            .collect()
    }

    /// The size and each setting that differs from its default as `name=value`, for the wanted
    /// groups.
    #[doc(hidden)]
    pub fn assignments(&self, is_wanted: fn(Option<Group>) -> bool) -> Vec<String> {
        let wanted = self.entries().into_iter().filter(|(_, group, _)| is_wanted(*group));
        wanted
            .map(|(name, _, value)| format!("{}={}", shown_name(name), value_text(&value)))
            .collect()
    }

    /// The text of these settings with their stored names, by which a checkpoint knows its world.
    #[doc(hidden)]
    pub fn stored_text(&self) -> String {
        let word = |(name, _, value)| format!("{name}={}", value_text(&value));
        Vec::from_iter(self.entries().into_iter().map(word)).join(" ")
    }

    /// The optional settings that are stated, each as `name=value`.
    #[doc(hidden)]
    pub fn stated(&self) -> Vec<String> {
        self.assignments(|group| group.is_none_or(Group::is_optional))
    }
}

fn bad_value(name: &str, value: &str, reason: String) -> BadParam {
    BadParam::Value { key: name.to_owned(), value: value.to_owned(), reason }
}

impl fmt::Display for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.assignments(|_| true).join(" "))
    }
}

impl Serialize for Settings {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.entries().into_iter().map(|(name, _, value)| (name, value)))
    }
}

impl<'de> Deserialize<'de> for Settings {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut settings = Settings::default();
        for (name, value) in Map::deserialize(deserializer)? {
            settings.assign(&name, &value_text(&value)).map_err(D::Error::custom)?;
        }
        Ok(settings)
    }
}
