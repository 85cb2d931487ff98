//! The methods of the builder that set the faults.

use std::time::Duration;

use seedbed_programs::clusters::file;
use seedbed_programs::harness::front_end::Setting;

use super::Cluster;
use crate::client::Object;
use crate::fault::{Fault, FileSystem, PartitionKind, Target};
use crate::program::strings;
use crate::tasks::{CustomFault, Leader};

/// The faults.
impl<O: Object> Cluster<O> {
    /// Adds kinds of fault. Each kind strikes about once in two seconds, and lasts up to two
    /// seconds, but some seeds have a [long fault](Self::long_faults). A clock skew lasts for the
    /// whole run.
    pub fn faults(self, faults: impl IntoIterator<Item = Fault>) -> Self {
        faults.into_iter().fold(self, |cluster, fault| match fault {
            Fault::Stop => cluster.custom_fault(CustomFault::signal("stop", "SIGTERM")),
            _ => cluster.with(|it| it.settings.nemesis.push(fault.nemesis())),
        })
    }

    /// Adds a fault of your own. All of these, and [`Fault::Stop`], come and go as one kind. The
    /// test is vacuous unless each takes effect in some run.
    pub fn custom_fault(self, fault: CustomFault) -> Self {
        self.with(|it| it.add_custom_fault(fault.0))
    }

    /// Says how the leader is found. Half of the partitions, pauses, stops, custom faults, and
    /// crashes and power losses at random times are then aimed at it.
    pub fn leader(self, leader: Leader) -> Self {
        self.with(|it| it.file.leader = Some(leader.0))
    }

    /// Sets the mean duration of a fault, and the mean time between two of one kind. The default is
    /// a second.
    pub fn fault_interval(self, interval: Duration) -> Self {
        self.with(|it| it.fault_interval = Some(interval))
    }

    /// Sets whether one seed in four has one fault of 10 seconds to 2 minutes, which prolongs its
    /// load. That is the default, unless the test sets [`fault_interval`](Self::fault_interval) or
    /// [`recovery`](Self::recovery), or has clients with their own history.
    pub fn long_faults(self, is_on: bool) -> Self {
        self.with(|it| it.long_faults = Some(is_on))
    }

    /// Sets how many servers a pause, a crash or a power loss hits together. By default, that is
    /// any number. The three kinds choose their servers independently, and may overlap.
    ///
    /// A [`Target::Minority`] counts all servers that are not spared, whatever they run. A pause
    /// and a crash that overlap can still disable a majority.
    pub fn fault_targets(self, targets: impl IntoIterator<Item = Target>) -> Self {
        let targets = targets.into_iter().map(Target::of_settings).collect();
        self.with(|it| it.settings.nemesis_targets = targets)
    }

    /// Sets the shapes of partitions. The default is all but `Bridge` and `OneWay`.
    pub fn partition_kinds(self, kinds: impl IntoIterator<Item = PartitionKind>) -> Self {
        let kinds = kinds.into_iter().map(PartitionKind::of_settings).collect();
        self.with(|it| it.settings.partition_kinds = kinds)
    }

    /// Lets only these nodes pause, crash, lose power or have a wrong clock. They may include
    /// clients. The default is all servers.
    pub fn faulty_nodes(self, names: impl IntoIterator<Item: Into<String>>) -> Self {
        self.with(|it| it.targets(Setting::FaultyNodes).extend(strings(names)))
    }

    /// Spares the server `name` all faults but those of the network.
    pub fn spare(self, name: impl Into<String>) -> Self {
        self.with(|it| it.targets(Setting::SparedNodes).push(name.into()))
    }

    /// Lets the network's faults hit only these links: `a-b` for both directions, or `a->b` for
    /// one. The default is all links.
    pub fn faulty_links(self, links: impl IntoIterator<Item: Into<String>>) -> Self {
        self.with(|it| it.targets(Setting::FaultyLinks).extend(strings(links)))
    }

    /// Spares a link the network's faults: `a-b` for both directions, or `a->b` for one.
    pub fn spare_link(self, link: impl Into<String>) -> Self {
        self.with(|it| it.targets(Setting::SparedLinks).push(link.into()))
    }

    /// Aims no fault at this crash point, so that a known bug does not fail the test. `point` is a
    /// [`CrashPoint`](crate::CrashPoint), or a point as a listing has it, such as `write log.4,
    /// after remove log.2`.
    pub fn spare_point(self, point: impl Into<String>) -> Self {
        self.with(|it| it.targets(Setting::SparedPoints).push(point.into()))
    }

    /// Lets up to so many `servers` crash or lose power for good, in two of three seeds. Each
    /// client must still be served after the recovery.
    pub fn may_stay_down(self, servers: u16) -> Self {
        self.with(|it| it.file.may_stay_down = Some(servers))
    }

    /// Never restarts the node `name` after a crash or a power loss. The cluster then need not
    /// serve its clients: to require that, use [`may_stay_down`](Self::may_stay_down).
    pub fn crash_stop(self, name: impl Into<String>) -> Self {
        self.with(|it| it.targets(Setting::CrashStop).push(name.into()))
    }

    /// Sets what a power loss may undo. The default is [`FileSystem::Journaled`].
    pub fn file_system(self, model: FileSystem) -> Self {
        let model = match model {
            FileSystem::Journaled => file::FileSystem::Journaled,
            FileSystem::Posix => file::FileSystem::Posix,
        };
        self.with(|it| it.file.file_system = model)
    }

    /// Lets a power loss undo all that POSIX allows.
    #[deprecated = "use `file_system(FileSystem::Posix)`"]
    pub fn posix_file_system(self) -> Self {
        self.file_system(FileSystem::Posix)
    }

    /// Puts each node's `/tmp` on the file system of its working folder. By default it is another
    /// one, with a journal of its own, and a rename or a hard link between the two fails with
    /// `EXDEV`.
    pub fn one_file_system(self) -> Self {
        self.with(|it| it.file.one_file_system = true)
    }

    /// Sets whether nodes see two processors, and threads are preempted, as they are by default.
    /// Without that, each node sees one processor, and clients get steps at the same instant less
    /// often. The test is then faster, and finds few races.
    pub fn preemptions(self, is_on: bool) -> Self {
        self.with(|it| it.file.preemptions = is_on)
    }

    /// Sets for how long a preempted thread may stand still while the clock goes on, as on an
    /// overloaded machine: from the default of 25 ms to a quarter of the step timeout. Without
    /// it, a thread may still be held for 0.4 s before a fault of its node.
    pub fn starvation(self, time: Duration) -> Self {
        self.with(|it| it.file.starvation = Some(time.as_secs_f64()))
    }

    /// Lets some [disk errors](Fault::DiskError) end without a restart. A server that has not
    /// exited must then serve its clients again by itself.
    pub fn survives_disk_errors(self) -> Self {
        self.with(|it| it.file.survives_disk_errors = true)
    }

    /// Makes the servers, or a single node, slow machines. Their sleeps and timeouts may end late,
    /// their threads and children may start late or stall, and their work may take time. The delays
    /// that come with one step take at most `time` together: from 1 ms to a quarter of the step
    /// timeout. A failure shrinks to the least delay that causes it.
    pub fn max_delay(self, time: Duration) -> Self {
        self.with(|it| it.file.max_delay = Some(time.as_secs_f64()))
    }
}
