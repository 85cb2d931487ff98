//! The revisions of the rules by which programs are run and judged, and their behaviours.

use seedbed_supervisor::Rules;
use serde::{Deserialize, Serialize};

use crate::harness::aim::ErrorRules;

/// A revision of the rules by which programs are run and judged. New runs have the latest revision,
/// and a stored trace keeps its own. Only [`Revision::behaviours`] compares revisions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Revision {
    /// The revision of seedbed 0.1.2.
    First,
    /// The revision of seedbed 0.2.0.
    Preemptions,
    /// The revision of seedbed 0.2.1.
    OutsideWrites,
    /// The revision of seedbed 0.3.0.
    TimeSlices,
    /// The revision of seedbed 0.4.0.
    ThreadLimit,
}

/// How programs are run and judged under one revision.
#[derive(Clone, Copy)]
pub struct Behaviours {
    /// The rules of the supervisor.
    pub supervisor: Rules,
    /// A node that has not answered is probed after the load.
    pub probes_silent_nodes: bool,
    /// A response must have no unknown field.
    pub refuses_unknown_fields: bool,
    /// `lww-kv` ignores `create_if_not_exists`, as that of Maelstrom does.
    pub lww_kv_ignores_create: bool,
    /// A node may not send to itself without end.
    pub limits_self_sends: bool,
    /// The last line of a node that fails goes to its log, unless the line is a message.
    pub logs_last_words: bool,
    /// Logs have no colour codes.
    pub strips_colours: bool,
    /// A power loss also undoes writes through mappings.
    pub power_loss_covers_mappings: bool,
    /// A disk writes sectors back in any order.
    pub has_sector_writeback: bool,
    /// Which calls a disk error can hit, and how.
    pub disk_errors: ErrorRules,
}

/// The fields by which a trace's file before version 6 shows its revision.
pub struct Markers {
    /// Whether the plan and the settings are those of the first revision.
    pub is_first: bool,
    /// The number of the supervisor's [`Rules`], which files have since version 4.
    pub supervisor_revision: Option<u8>,
    /// Whether the disks write sectors back in any order.
    pub has_writeback: bool,
}

impl Revision {
    pub const LATEST: Revision = Revision::ThreadLimit;

    /// The revision of a file that names none. A file from between two releases gets the revision
    /// of the later one. Fails if no such file has this `supervisor_revision`.
    pub fn of_markers(markers: Markers) -> Result<Revision, String> {
        match markers.supervisor_revision {
            None | Some(1) if markers.is_first => Ok(Revision::First),
            Some(number) if markers.is_first || !(1..=6).contains(&number) => {
                Err(format!("the trace is damaged: it can't be of revision {number}"))
            }
            None | Some(1 | 2) => Ok(Revision::Preemptions),
            Some(3 | 4) if !markers.has_writeback => Ok(Revision::OutsideWrites),
            Some(3..=5) => Ok(Revision::TimeSlices),
            Some(_) => Ok(Revision::ThreadLimit),
        }
    }

    /// The behaviours of this revision.
    pub fn behaviours(self) -> Behaviours {
        Behaviours {
            supervisor: match self {
                Revision::First => Rules::V1,
                Revision::Preemptions => Rules::V2,
                Revision::OutsideWrites => Rules::V4,
                Revision::TimeSlices => Rules::V5,
                Revision::ThreadLimit => Rules::V6,
            },
            disk_errors: ErrorRules {
                are_as_on_linux: self >= Revision::TimeSlices,
                hit_names_and_reads: self >= Revision::ThreadLimit,
            },

            probes_silent_nodes: self >= Revision::Preemptions,
            refuses_unknown_fields: self >= Revision::Preemptions,
            lww_kv_ignores_create: self >= Revision::Preemptions,
            limits_self_sends: self >= Revision::Preemptions,

            logs_last_words: self >= Revision::OutsideWrites,
            power_loss_covers_mappings: self >= Revision::OutsideWrites,

            strips_colours: self >= Revision::TimeSlices,
            has_sector_writeback: self >= Revision::TimeSlices,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markers_give_the_revision_of_their_release_or_of_the_next() {
        for (is_first, supervisor_revision, has_writeback, expected) in [
            (true, None, false, Some(Revision::First)),
            (true, Some(1), false, Some(Revision::First)),
            (true, Some(4), false, None),
            (false, None, false, Some(Revision::Preemptions)),
            (false, Some(1), false, Some(Revision::Preemptions)),
            (false, Some(2), false, Some(Revision::Preemptions)),
            (false, Some(3), false, Some(Revision::OutsideWrites)),
            (false, Some(4), false, Some(Revision::OutsideWrites)),
            (false, Some(4), true, Some(Revision::TimeSlices)),
            (false, Some(5), true, Some(Revision::TimeSlices)),
            (false, Some(6), true, Some(Revision::ThreadLimit)),
            (false, Some(7), true, None),
        ] {
            let markers = Markers { is_first, supervisor_revision, has_writeback };
            assert_eq!(Revision::of_markers(markers).ok(), expected, "{supervisor_revision:?}");
        }
    }
}
