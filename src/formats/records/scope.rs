//! Decides which calls an `ok` of `--fields` is about.
//!
//! `ok=swapped` or `ok=result:swapped` says whether a `cas` succeeded. A put may have `false` or
//! its previous value in the same field. An unknown outcome of that put would hide stale reads.

use std::collections::BTreeMap;

use super::columns::{Cell, Column, Columns};
use super::roles::Role;
use crate::field_names::{
    ANSWERING, ATTEMPTS, OBSERVING, Purpose, says_failure, says_success, truth,
};

/// The functions whose records use a field in the same way.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Class {
    Reads,
    Writes,
    /// The updates whose result says whether they changed anything.
    Attempts,
}

impl Class {
    pub fn of(function: &str) -> Class {
        if OBSERVING.contains(&function) {
            Class::Reads
        } else if ATTEMPTS.contains(&function) || ANSWERING.contains(&function) {
            Class::Attempts
        } else {
            Class::Writes
        }
    }
}

/// A column whose role `ok` does not apply to a class of calls.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Exemption {
    pub column: usize,
    pub class: Class,
}

/// What the calls of one class have in a column.
#[derive(Clone, Copy, Default)]
struct Tally {
    has_values: bool,
    has_successes: bool,
    /// Whether some value is neither a flag nor a known status.
    has_data: bool,
}

/// For each column with an `ok` of `--fields`, the tally of each class.
#[derive(Default)]
pub(super) struct Scopes(BTreeMap<usize, [Tally; 3]>);

impl Scopes {
    /// Notes a cell of such a column, with the role that is `declared` for its value.
    pub fn take(&mut self, column: &Column, cell: &Cell, class: Class, declared: Option<Role>) {
        // The name of a field such as `status` says that it is about all calls.
        if matches!(column.purpose, None | Some(Purpose::Result)) {
            let tally = &mut self.0.entry(cell.column).or_default()[class as usize];
            tally.has_values = true;
            let flag = truth(&cell.value);
            let is_true = flag == Some(true) || says_success(&cell.value);
            tally.has_successes |=
                declared == Some(Role::Ok) || is_true && column.can_have(Role::Ok);
            tally.has_data |=
                declared.is_none() && flag.is_none() && !is_true && !says_failure(&cell.value);
        }
    }

    /// The exemptions that would change how the records are read.
    pub fn exemptions(&self, columns: &Columns<'_>) -> Vec<Exemption> {
        let mut all = Vec::new();
        for (&index, [reads, writes, attempts]) in &self.0 {
            let column = &columns.all[index];
            let is_result = column.purpose == Some(Purpose::Result);
            // A previous value may be 1 by chance.
            let has_previous_values = is_result && column.can_have(Role::Ok) && writes.has_data;
            // A field such as `swapped` is false even for reads if no call is an attempt.
            let is_for_attempts = (attempts.has_values
                || is_result && reads.has_values && !writes.has_successes)
                && !reads.has_successes
                && (!writes.has_successes || has_previous_values);
            if is_for_attempts && writes.has_values {
                all.push(Exemption { column: index, class: Class::Writes });
            }
            let is_for_updates = is_for_attempts || is_result && !reads.has_successes;
            if is_for_updates && column.has_statuses() && (reads.has_values || writes.has_successes)
            {
                all.push(Exemption { column: index, class: Class::Reads });
            }
        }
        all
    }
}

impl Exemption {
    pub fn note(self, columns: &Columns<'_>) -> String {
        let path = &columns.all[self.column].path;
        let calls = if self.class == Class::Reads { "reads" } else { "unconditional writes" };
        format!("`{path}` is not used as the `ok` of {calls}, because it is about other calls.")
    }
}
