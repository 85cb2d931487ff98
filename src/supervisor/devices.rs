//! The simulated parts of a machine that outlive a program.

use std::rc::Rc;

use crate::core_files::CoreFiles;
use crate::disk::Disk;
use crate::namespace::Namespace;
use crate::network::Interface;
use crate::outside::OutsideFiles;
use crate::point::Observer;

/// The simulated devices that a program is connected to. They need the revision
/// [`Rules::V2`](crate::Rules::V2) or a later one.
#[derive(Clone, Default)]
pub struct Devices {
    /// The machine's disk. Without one, `fsync` does nothing, and returns at once.
    pub disk: Option<Disk>,
    /// The machine's network interface. Without one, the only sockets are those of `socketpair`.
    pub interface: Option<Interface>,
    /// The machine's host name and mounts. Without a namespace, the program sees the name and the
    /// paths of the host.
    pub namespace: Option<Namespace>,
    /// The machine's latest boot.
    pub boot: Boot,
    /// Whether some syncs are slow, and now and then one thread falls behind the others.
    pub has_jitter: bool,
    /// The record of the files that the program shares with other runs. It needs
    /// [`Rules::V4`](crate::Rules::V4).
    pub outside: Option<OutsideFiles>,
    /// What decides at the program's points. It needs a `disk`, or else `outside`.
    pub observer: Option<Rc<dyn Observer>>,
    /// The most system calls that the program may make, as [`Usage`](crate::local::Usage) counts.
    pub calls_max: Option<u64>,
    /// Where the moments at which the program fails get core files.
    pub core_files: Option<CoreFiles>,
}

/// A boot of a machine, from which its monotonic clocks count.
#[derive(Clone, Copy)]
pub struct Boot {
    /// The time of the boot, in nanoseconds since the run began. It is negative for a machine that
    /// was up before the run.
    pub time: i64,
    /// The random number that `/proc` shows as the id of the boot.
    pub id: u128,
}

/// A boot 1,000 seconds before the run.
impl Default for Boot {
    fn default() -> Self {
        Self { time: -1_000_000_000_000, id: 0 }
    }
}
