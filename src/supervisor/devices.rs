//! The simulated parts of a machine that outlive a program.

use std::rc::Rc;

use crate::core_files::CoreFiles;
use crate::disk::Disk;
use crate::namespace::Namespace;
use crate::network::Interface;
use crate::outside::OutsideFiles;
use crate::point::Observer;
use crate::resources::Resources;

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
    /// How the machine runs an existing test, if it does. The machine then also observes the first
    /// readings of its clocks.
    pub test: Option<TestSettings>,
    /// The record of what the tests of a harness use, if one is wanted.
    pub resources: Option<Resources>,
}

/// What differs between the runs of an existing test, besides its seed and its preemptions.
#[derive(Clone, Copy, Default)]
pub struct TestSettings {
    /// Whether the first thread only starts tests and waits for them. No delay hits that thread.
    pub has_harness_thread: bool,
    /// Whether the seed moves the stack, the heap and all mappings that follow a program's start.
    pub varies_addresses: bool,
    /// The number of the reading of the wall clock, from 0, whose time is to be recorded.
    pub marked_reading: Option<u32>,
    /// The number of the reading of any clock, from 0, whose value the next reading repeats if it
    /// follows within a few instructions.
    pub repeated_reading: Option<u32>,
    /// Whether the harness starts all tests that it can before any of them runs, so that the seed
    /// decides their order.
    pub harness_goes_first: bool,
    /// If this is set, the next thread is drawn anew before one in so many system calls.
    pub switch_odds: Option<u32>,
    /// The number of further tests that run at a time. The limit of open files grows for each.
    pub further_tests: usize,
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
