//! The behaviours in which the revisions of the [`Rules`] differ.
//!
//! Only [`Behaviours::of`] knows which revision has which behaviour. All other code asks for a
//! behaviour by its name.

use crate::Rules;

/// What the supervisor does under one revision of the rules. The latest one has every behaviour.
#[derive(Clone, Copy)]
pub(super) struct Behaviours {
    // Scheduling and time.
    /// A time slice lasts for a number of system calls, and does not end at random.
    pub slices_count_calls: bool,
    /// Successive readings of a clock take ever longer, up to 10 µs.
    pub clock_ticks_grow: bool,
    /// Some of a thread's consecutive brief sleeps last much longer.
    pub oversleeps: bool,
    /// A busily polling thread may poll more often between two pauses, the longer it is idle.
    pub poll_bursts_grow: bool,
    /// A time slice can end in a loop without a system call.
    pub ends_slices_in_busy_loops: bool,
    /// A spinning thread waits at the point of its cycle at which it holds the fewest locks.
    pub spins_wait_outside_locks: bool,
    /// A thread that keeps reaching a breakpoint with the same registers is probed for a spin.
    pub probes_spins_at_breakpoints: bool,

    // Preemptions.
    /// A step can get any number of preemptions, and reports all of them.
    pub has_unlimited_preemptions: bool,
    /// Each pending preemption at a point counts a pass, and not only the oldest one.
    pub preemptions_count_own_passes: bool,
    /// The clock ticks at each preemption.
    pub preemptions_take_time: bool,
    /// A thread that resumes at the breakpoint where it was preempted makes no new pass there.
    pub recognises_resumed_passes: bool,
    /// Breakpoints are set again after a `fork`, and in code that is loaded later.
    pub renews_breakpoints: bool,
    /// An instruction gets its breakpoint even if the byte before it looks like a lock prefix.
    pub breaks_after_lock_byte: bool,
    /// A thread passes a breakpoint by displaced stepping, and not by a single step.
    pub has_displaced_stepping: bool,

    // How calls and instructions reach the supervisor.
    /// A process maps the whole shared memory, with the shim that serves the commonest calls.
    pub has_shim: bool,
    /// The vDSO serves `gettimeofday` and `time`.
    pub vdso_has_time_of_day: bool,
    /// An `epoll_pwait` that does not wait needs no stop.
    pub skips_instant_polls: bool,
    /// Such a poll stops all the same if the program has no network interface.
    pub traps_polls_without_network: bool,
    /// The seccomp filter, whose bytes stay on the program's stack, has its short form.
    pub has_short_filter: bool,
    /// Instructions such as `rdrand` and `cpuid` are patched, so that they trap.
    pub patches_instructions: bool,

    // Processes and signals.
    /// Descriptors of processes (pidfds) work.
    pub has_pidfds: bool,
    /// `signalfd` works.
    pub has_signalfd: bool,
    /// The signal for the end of a parent follows the virtual parent, and not the tracer.
    pub has_death_signal: bool,
    /// `F_SETOWN` does nothing, so Linux sends no `SIGIO`.
    pub ignores_setown: bool,
    /// Rare calls such as `capget` and `ioprio_set`, and `SO_PEERCRED`, use virtual ids too.
    pub translates_rare_ids: bool,
    /// `getpriority` returns what `setpriority` has set.
    pub keeps_nice_value: bool,
    /// `adjtimex` can read the state of the clock.
    pub has_adjtimex: bool,
    /// The last line before an exit needs no line end.
    pub exit_ends_line: bool,
    /// A loop that retries a refused system call ends the program.
    pub detects_retry_loops: bool,
    /// A thread too many ends the program, which otherwise only gets `EAGAIN`.
    pub thread_limit_is_fatal: bool,

    // Files.
    /// `sendfile` and `splice` work.
    pub has_splice: bool,
    /// `io_setup` and the other calls of asynchronous I/O work, and so does `pwritev2`.
    pub has_async_io: bool,
    /// `pread64` and `preadv` stop the thread, so they are seeded and recorded like `read`.
    pub tracks_positioned_reads: bool,
    /// Changes of private files and of files outside the program's folder are noted.
    pub notes_file_changes: bool,
    /// A `syncfs` of a file in memory does not sync the disk.
    pub ignores_syncfs_in_memory: bool,
    /// A machine with further overlays holds only copies, so a file has one identity in a run.
    pub has_file_identity: bool,
    /// A directory is listed through the program's own open file, so no watch notices the tracer.
    pub lists_by_own_file: bool,
    /// The sorted entries of a directory are kept from one call of a listing to the next.
    pub keeps_listings: bool,
    /// Listing a removed directory fails even after its last entry.
    pub removal_fails_ended_listing: bool,

    // Sockets.
    /// A blocking send on a real stream socket returns only when all is sent.
    pub completes_blocking_sends: bool,
    /// Sockets of IPv6 and of netlink exist.
    pub has_ipv6_and_netlink: bool,
    /// The `ioctl`s about network devices describe the machine's devices.
    pub describes_network_devices: bool,
    /// `recvmsg` returns control messages, and an option that asks for another kind is refused.
    pub receives_control_messages: bool,
    /// `TCP_INFO` can be read.
    pub has_tcp_info: bool,
    /// A socket's proxy that can show no further arrival as an edge is relieved.
    pub relieves_proxies: bool,
    /// `sendmmsg` and `recvmmsg` work on virtual sockets.
    pub has_batches: bool,
    /// A datagram is sent with its control messages and the options of its socket.
    pub has_send_options: bool,
    /// Sockets have the buffers, the timeouts and the options of Linux.
    pub has_linux_socket_options: bool,
    /// A datagram with `MSG_MORE` is refused.
    pub refuses_corked_datagrams: bool,
    /// A datagram to a broadcast address is refused.
    pub refuses_broadcasts: bool,
    /// A datagram of IPv6 may be longer than one of IPv4.
    pub has_long_ipv6_datagrams: bool,
}

impl Behaviours {
    /// The behaviours of the revision `rules`.
    pub fn of(rules: Rules) -> Self {
        Self {
            slices_count_calls: rules >= Rules::V2,
            clock_ticks_grow: rules >= Rules::V2,
            oversleeps: rules >= Rules::V2,
            has_shim: rules >= Rules::V2,

            vdso_has_time_of_day: rules >= Rules::V3,
            skips_instant_polls: rules >= Rules::V3,
            has_signalfd: rules >= Rules::V3,
            exit_ends_line: rules >= Rules::V3,

            traps_polls_without_network: rules >= Rules::V4,
            has_short_filter: rules >= Rules::V4,
            patches_instructions: rules >= Rules::V4,
            has_pidfds: rules >= Rules::V4,
            has_death_signal: rules >= Rules::V4,
            ignores_setown: rules >= Rules::V4,
            translates_rare_ids: rules >= Rules::V4,
            keeps_nice_value: rules >= Rules::V4,
            has_adjtimex: rules >= Rules::V4,
            has_splice: rules >= Rules::V4,
            tracks_positioned_reads: rules >= Rules::V4,
            notes_file_changes: rules >= Rules::V4,
            ignores_syncfs_in_memory: rules >= Rules::V4,
            completes_blocking_sends: rules >= Rules::V4,
            has_ipv6_and_netlink: rules >= Rules::V4,
            describes_network_devices: rules >= Rules::V4,
            receives_control_messages: rules >= Rules::V4,
            has_tcp_info: rules >= Rules::V4,
            relieves_proxies: rules >= Rules::V4,

            poll_bursts_grow: rules >= Rules::V5,
            ends_slices_in_busy_loops: rules >= Rules::V5,
            spins_wait_outside_locks: rules >= Rules::V5,
            probes_spins_at_breakpoints: rules >= Rules::V5,
            has_unlimited_preemptions: rules >= Rules::V5,
            preemptions_count_own_passes: rules >= Rules::V5,
            preemptions_take_time: rules >= Rules::V5,
            recognises_resumed_passes: rules >= Rules::V5,
            renews_breakpoints: rules >= Rules::V5,
            breaks_after_lock_byte: rules >= Rules::V5,
            has_displaced_stepping: rules >= Rules::V5,
            detects_retry_loops: rules >= Rules::V5,
            has_batches: rules >= Rules::V5,
            has_send_options: rules >= Rules::V5,

            thread_limit_is_fatal: rules >= Rules::V6,
            has_async_io: rules >= Rules::V6,
            has_file_identity: rules >= Rules::V6,
            lists_by_own_file: rules >= Rules::V6,
            keeps_listings: rules >= Rules::V6,
            removal_fails_ended_listing: rules >= Rules::V6,
            has_linux_socket_options: rules >= Rules::V6,
            refuses_corked_datagrams: rules >= Rules::V6,
            refuses_broadcasts: rules >= Rules::V6,
            has_long_ipv6_datagrams: rules >= Rules::V6,
        }
    }
}
