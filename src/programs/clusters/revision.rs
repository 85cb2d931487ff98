//! The revisions of the rules by which clusters are run and judged, and their behaviours.

use seedbed_supervisor::Rules;
use serde::{Deserialize, Serialize};

use crate::harness::aim::ErrorRules;

/// A revision of the rules by which clusters are run and judged. New runs have the latest revision,
/// and a stored trace keeps its own. Only [`Revision::behaviours`] compares revisions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Revision {
    /// The revision of seedbed 0.2.0, whose traces name none.
    #[default]
    First,
    /// The revision of seedbed 0.2.1.
    Recovery,
    /// The revision of seedbed 0.3.0. The aliases are revisions that no release has written.
    #[serde(alias = "writeback", alias = "time-slices")]
    LongFaults,
    /// The revision of seedbed 0.4.0.
    SeparateTmp,
}

/// How clusters are run and judged under one revision.
#[derive(Clone, Copy)]
pub struct Behaviours {
    /// The rules of the supervisor.
    pub supervisor: Rules,
    /// The revision under which the setups of the nodes run.
    pub revision_of_setups: Revision,

    // Machines and their network.
    /// Each machine has private files, and does not share the host's `/tmp`.
    pub has_private_files: bool,
    /// A node's `/tmp` is another file system than its folder, unless the cluster says otherwise.
    pub has_separate_tmp: bool,
    /// Each machine has its own uptime and boot id.
    pub has_own_boots: bool,
    /// Threads lag and syncs are slow at random.
    pub has_jitter: bool,
    /// A test with one round and no server has no such jitter.
    pub one_round_lacks_jitter: bool,
    /// The network cuts large TCP segments.
    pub cuts_segments: bool,
    /// A node has a file to which it can write assertions.
    pub has_assertions: bool,
    /// Logs have no colour codes.
    pub strips_colours: bool,

    // Disks.
    /// A power loss also undoes writes in `/tmp`.
    pub power_loss_covers_tmp: bool,
    /// A power loss also undoes writes through mappings.
    pub power_loss_covers_mappings: bool,
    /// A disk writes sectors back in any order.
    pub has_sector_writeback: bool,
    /// Which calls a disk error can hit, and how.
    pub disk_errors: ErrorRules,
    /// A disk does not report the files in memory as being outside the node's folder.
    pub disk_ignores_files_in_memory: bool,

    // The recovery and the final calls.
    /// A cluster that does not serve its clients after the faults violates a property.
    pub checks_recovery: bool,
    /// Any object gets rounds of final calls, in place of one final read that must succeed.
    pub has_final_rounds: bool,
    /// The final calls include a `cas` and a `dequeue`.
    pub has_final_cas_and_dequeue: bool,
    /// A long fault prolongs the default recovery, until each backoff has ended.
    pub awaits_backoff: bool,
    /// The recovery begins only when the restarted servers are ready.
    pub awaits_restarts: bool,
    /// A late `undo` restarts the recovery even in a test without a final phase.
    pub late_undo_restarts_recovery: bool,
    /// A run is vacuous if a client gives up because a fault's commands outlast the load.
    pub excuses_late_commands: bool,

    // Exits, and what a run records as evidence.
    /// A death by SIGHUP counts as a clean stop.
    pub sighup_is_clean: bool,
    /// A refused system call excuses a failure only if the refusal is recent.
    pub blames_only_recent_refusals: bool,
    /// A run records the refused system calls, and the servers that listen only on loopback.
    pub notes_obstacles: bool,
    /// A run records the servers that no client has reached or heard since their last start.
    pub notes_unreached_servers: bool,
    /// A run records the servers that are still stopping at its end.
    pub notes_unstopped_servers: bool,
    /// A run records the servers that are down or in a crash loop at its end.
    pub notes_down_servers: bool,
}

impl Revision {
    pub const LATEST: Revision = Revision::SeparateTmp;

    /// The behaviours of this revision.
    pub fn behaviours(self) -> Behaviours {
        Behaviours {
            supervisor: match self {
                Revision::First => Rules::V3,
                Revision::Recovery => Rules::V4,
                Revision::LongFaults => Rules::V5,
                Revision::SeparateTmp => Rules::V6,
            },
            disk_errors: ErrorRules {
                are_as_on_linux: self >= Revision::LongFaults,
                hit_names_and_reads: self >= Revision::SeparateTmp,
            },
            revision_of_setups: self.max(Revision::LongFaults),

            has_private_files: self >= Revision::Recovery,
            has_own_boots: self >= Revision::Recovery,
            has_jitter: self >= Revision::Recovery,
            cuts_segments: self >= Revision::Recovery,
            has_assertions: self >= Revision::Recovery,
            power_loss_covers_tmp: self >= Revision::Recovery,
            power_loss_covers_mappings: self >= Revision::Recovery,
            checks_recovery: self >= Revision::Recovery,
            has_final_rounds: self >= Revision::Recovery,
            blames_only_recent_refusals: self >= Revision::Recovery,
            notes_obstacles: self >= Revision::Recovery,
            notes_unreached_servers: self >= Revision::Recovery,
            notes_unstopped_servers: self >= Revision::Recovery,

            one_round_lacks_jitter: self >= Revision::LongFaults,
            strips_colours: self >= Revision::LongFaults,
            has_sector_writeback: self >= Revision::LongFaults,
            disk_ignores_files_in_memory: self >= Revision::LongFaults,
            has_final_cas_and_dequeue: self >= Revision::LongFaults,
            awaits_backoff: self >= Revision::LongFaults,
            awaits_restarts: self >= Revision::LongFaults,
            late_undo_restarts_recovery: self >= Revision::LongFaults,
            excuses_late_commands: self >= Revision::LongFaults,
            notes_down_servers: self >= Revision::LongFaults,
            sighup_is_clean: self < Revision::LongFaults,

            has_separate_tmp: self >= Revision::SeparateTmp,
        }
    }
}
