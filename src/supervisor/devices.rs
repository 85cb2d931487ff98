//! The simulated parts of a machine that outlive a program.

use crate::disk::Disk;
use crate::namespace::Namespace;
use crate::network::Interface;

/// What a program is connected to. They need [`Rules::V2`](crate::Rules::V2) or later ones.
#[derive(Clone, Default)]
pub struct Devices {
    /// Without one, `fsync` does nothing, and takes no time.
    pub disk: Option<Disk>,
    /// Without one, the only sockets are those of `socketpair`.
    pub interface: Option<Interface>,
    /// Without one, the program sees the name and the paths of the host.
    pub namespace: Option<Namespace>,
}
