//! The revisions of the rules by which programs are run and judged.

use seedbed_supervisor::Rules;

/// A revision of the rules by which programs are run and judged. New runs have the latest revision,
/// and a stored trace keeps its own.
///
/// Each revision has all that the earlier ones have added.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Revision {
    /// All nodes boot at time 0, see one processor, and take one input at a time.
    First,
    /// Silent nodes are probed, and a response must have no unknown field.
    Probes,
    /// `lww-kv` ignores `create_if_not_exists`, and a node may not send to itself without end.
    SelfSendLimit,
    /// Inputs overlap, and threads are preempted, under the supervisor's [`Rules::V2`].
    Preemptions,
    /// The supervisor has [`Rules::V3`], so `signalfd` works.
    SignalFiles,
    /// The supervisor has [`Rules::V4`], and notes what nodes write outside their folders. A power
    /// loss also undoes writes through mappings.
    OutsideWrites,
    /// A disk writes sectors back in any order, and cuts a write short when it fills up.
    Writeback,
    /// Each preemption counts its own passes, and a time slice can end in a busy loop. Logs have no
    /// colour codes.
    TimeSlices,
    /// The supervisor has [`Rules::V6`], so a run in which a node has too many threads is
    /// incomplete.
    ThreadLimit,
}

impl Revision {
    pub const LATEST: Revision = Revision::ThreadLimit;

    /// The supervisor's rules in this revision.
    pub fn supervisor(self) -> Rules {
        match self {
            Revision::First | Revision::Probes | Revision::SelfSendLimit => Rules::V1,
            Revision::Preemptions => Rules::V2,
            Revision::SignalFiles => Rules::V3,
            Revision::OutsideWrites | Revision::Writeback => Rules::V4,
            Revision::TimeSlices => Rules::V5,
            Revision::ThreadLimit => Rules::V6,
        }
    }
}
