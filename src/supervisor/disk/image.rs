//! Images: what a power loss would leave of a disk, while its programs go on.

use std::fmt::{self, Display};

use seedbed_support::small::SmallMap;

use super::outcome::CrashOutcome;
use super::report::Origin;
use crate::identity::Identity;

/// An operation that an image lacks, as a whole or in part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostOperation {
    /// What has made the operation.
    pub origin: Origin,
    /// Whether a part of the operation has reached the disk.
    pub is_torn: bool,
    /// Whether that part is only the new length of the file, which then has zeros there.
    pub leaves_zeros: bool,
}

impl Display for LostOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.origin, if self.is_torn { " (torn)" } else { "" })
    }
}

/// One outcome of a crash or of a power loss at the present moment of a disk.
#[derive(Default)]
pub struct Image {
    /// The operations that are lost or torn, from the oldest on.
    pub lost: Vec<LostOperation>,
    /// A number that is equal only for images with the same contents, within one run and its
    /// repetitions.
    pub signature: u64,
    /// The crash outcome of each operation that is not kept, by its serial number.
    #[cfg_attr(not(supervised), allow(dead_code))]
    pub(super) outcomes: SmallMap<u64, CrashOutcome>,
    /// The file and the offset of each page that the image lacks because its sync has failed.
    #[cfg_attr(not(supervised), allow(dead_code))]
    pub(super) evicted: Vec<(Identity, u64)>,
}
