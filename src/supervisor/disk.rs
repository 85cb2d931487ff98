//! The disk of a machine, which outlives its processes.

/// The folder of a node, with what has not been synced.
#[derive(Clone)]
pub struct Disk;
