//! Plain values that all of the interpreter uses: ids, intervals, partitions, digests, properties
//! and their violations.

mod copies;
mod digest;
mod ids;
mod interval;
mod limit;
pub mod panics;
mod partition;
mod property;
mod renaming;
mod violation;

pub use copies::{keep_copies, with_answers};
pub(crate) use digest::DigestSet;
pub use digest::{Digest, DigestMap, digest_of};
pub use ids::{Disk, Monitors, Msg, Numbered, Op, Ret, Sort, State, Timer};
pub use interval::Interval;
pub(crate) use limit::{KEEPS_IDENTIFIERS, LIMIT};
pub use limit::{MANY_RETRIES, reach_limit};
pub use partition::{Partition, PartitionKind};
pub use property::{CALLS_RETURN, Expect, Kind, Liveness, Property};
pub use renaming::Renaming;
pub(crate) use violation::{AT_THE_END, DEADLOCK, NEVER_QUIESCENT, UNANSWERED};
pub use violation::{NO_DEADLOCK, NO_ORDER, Violation, WELL_FORMED, repeated, stands_still};
