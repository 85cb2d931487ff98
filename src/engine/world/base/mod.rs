//! Plain values that all of the interpreter uses: ids, intervals, partitions, digests, properties
//! and their violations.

mod copies;
mod digest;
mod finding;
mod ids;
mod interval;
mod limit;
pub mod panics;
mod partition;
mod property;
mod random;
mod renaming;

pub use copies::{keep_copies, with_answers};
pub(crate) use digest::DigestSet;
pub use digest::{Digest, DigestMap, digest_of};
pub use finding::{Cause, Finding, NO_DEADLOCK, NO_ORDER, WELL_FORMED, repeated, timelock};
pub use ids::{Disk, Monitors, Msg, Numbered, Op, Ret, Sort, State, Timer};
pub use interval::Interval;
pub use limit::Limit;
pub use partition::{Partition, PartitionKind};
pub use property::{CALLS_RETURN, Expect, Kind, Liveness, Property};
pub use random::Random;
pub use renaming::Renaming;
