//! The simulated parts of a machine that outlive a program.

use crate::disk::Disk;

/// What a program is connected to. They need [`Rules::V2`](crate::Rules::V2).
#[derive(Clone, Default)]
pub struct Devices {
    /// Without one, `fsync` does nothing, and takes no time.
    pub disk: Option<Disk>,
}
