//! Why each group of system calls is deterministic, or which limit it has.

/// A group of system calls that share a note in the manual. `SECTIONS` has the text of each note.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Note {
    // Emulated calls
    Virtual,
    Transfers,
    Batches,
    Futexes,
    CpuTimers,
    Tasks,
    Splices,
    ClockState,
    Signals,
    SignalFiles,
    EventFiles,
    TranslatedId,
    Usage,
    FixedValues,
    Priorities,
    Ignored,
    Syncs,
    AsyncIo,
    // Tracked calls
    Descriptors,
    PositionedReads,
    WritesWithFlags,
    Code,
    Images,
    Opening,
    Locks,
    // Refused calls
    Unsupported,
    Optional,
    NoNetwork,
    SettingClocks,
    Unknown,
    // Passed, deterministic
    Memory,
    OwnState,
    OwnDescriptors,
    Files,
    NoContext,
    NotInLinux,
    // Passed, with a limit
    Pipes,
    OwnSettings,
    UntrackedOpening,
    Metadata,
    RealPaths,
    Attributes,
    UntranslatedPaths,
    OwnRoot,
    Inherited,
    UnixSockets,
    Devices,
    SystemV,
    HostObjects,
    RealIds,
    ProcessDescriptors,
    Notifications,
    PageFaults,
    HostState,
    Administration,
}

/// The sections of the manual's page on system calls, each with its heading and the text of its
/// notes.
#[rustfmt::skip]
pub(super) const SECTIONS: [(&str, &[(Note, &str)]); 5] = [
    ("Emulated", &[
        (Note::Virtual,
            "Timeouts, clocks, process and thread ids, and random bytes are simulated."),
        (Note::Transfers,
            "The supervisor captures the standard streams, answers reads of the random devices \
             from the seed, and suspends a thread until its call would not block. `MSG_WAITALL` \
             on a Unix socket can still block, which makes the test *incomplete*. Without a \
             network interface, a send to an address fails with `EACCES`."),
        (Note::Batches,
            "The call works on the sockets of a network interface. On a Unix socket, it fails with \
             `ENOSYS`."),
        (Note::Futexes,
            "Futexes with priority inheritance fail with `ENOSYS`."),
        (Note::CpuTimers,
            "A timer or a sleep on a clock of CPU time never expires."),
        (Note::Tasks,
            "A program has at most 4,096 threads in all its processes."),
        (Note::Splices,
            "The supervisor copies the bytes. A device as the source, or a file with `O_SYNC` as \
             the destination, gives `EINVAL`."),
        (Note::ClockState,
            "The clock seems synchronised. A call that would change it fails with `EPERM`."),
        (Note::Signals,
            "Stop signals are dropped, and no signal reaches a process outside the program."),
        (Note::SignalFiles,
            "A child process can't use an inherited signalfd, and must create its own."),
        (Note::EventFiles,
            "The supervisor forgets closed timers, and lets Linux create the file."),
        (Note::TranslatedId,
            "The supervisor replaces the simulated id by the real one, and returns the host's \
             result."),
        (Note::Usage,
            "User time is the virtual time in which the program has not waited. All other counts \
             are 0."),
        (Note::FixedValues,
            "The results describe a fixed machine, and not the host."),
        (Note::Priorities,
            "All threads share one nice value, which has no effect."),
        (Note::Ignored,
            "The call returns 0, and has no effect."),
        (Note::Syncs,
            "Without a disk, the call returns 0 at once."),
        (Note::AsyncIo,
            "A request reads, writes or syncs a regular file, and any other fails with `EINVAL`. \
             Data is transferred within `io_submit`. A sync or a synchronous write takes time, and \
             is durable only once its event has been read. An [existing test](existing-tests.md) \
             gets `ENOSYS`."),
    ]),
    ("Run by Linux, and tracked", &[
        (Note::Descriptors,
            "The supervisor notes which descriptors are closed."),
        (Note::PositionedReads,
            "Reads of the random devices return bytes from the seed."),
        (Note::WritesWithFlags,
            "`RWF_NOWAIT` and `RWF_HIPRI` are ignored. The call fails with `ENOSYS` unless its \
             file is regular."),
        (Note::Code,
            "The supervisor makes `cpuid`, `rdrand` and `rdseed` trap in a mapped library, and \
             otherwise the call is like `munmap`."),
        (Note::Images,
            "The supervisor notes that the process's threads end. It gives a new image the \
             virtual clock, and seeds its `AT_RANDOM`."),
        (Note::Opening,
            "The supervisor waits for the other end of a named pipe. Files are real. Without a \
             namespace, so are `/proc` and `/sys`."),
        (Note::Locks,
            "The supervisor waits for a lock, but reports no deadlock with `EDEADLK`. A lock's \
             owner has its virtual id. `F_SETOWN` succeeds, but no `SIGIO` is sent. Linux runs \
             all other commands of `fcntl`."),
    ]),
    ("Refused", &[
        (Note::Unsupported,
            "The call fails with `ENOSYS`. A program that exits or falls silent soon after makes \
             the test *incomplete*, and so does one that \
             [keeps retrying](machine.md#refused-calls)."),
        (Note::Optional,
            "The call fails with `ENOSYS`. glibc tries it, and does without it."),
        (Note::NoNetwork,
            "Without a network interface, the call fails with `EACCES`."),
        (Note::SettingClocks,
            "The call fails with `EPERM`."),
        (Note::Unknown,
            "Any other call with a number below 512 is treated like those in the first row of \
             this table."),
    ]),
    ("Passed to Linux, and deterministic", &[
        (Note::Memory,
            "The call changes only the program's own mappings, whose addresses Linux does not \
             randomise. No power loss undoes what it does to a mapped file. Huge pages, `ENOMEM` \
             and `MADV_FREE` depend on the host's free memory."),
        (Note::OwnState,
            "The call reads or changes only the state of its own thread or process, or returns a \
             constant."),
        (Note::OwnDescriptors,
            "The call changes only the program's own descriptors or working directory, and one \
             thread runs at a time."),
        (Note::Files,
            "The result depends only on the files, and on what the host's file system supports. \
             Files repeat within the node's folder, unless the disk is full. A disk that can lose \
             power refuses `RENAME_WHITEOUT`, and the modes of `fallocate` that move data."),
        (Note::NoContext,
            "The call needs a context that Linux never gets to create, so it always fails."),
        (Note::NotInLinux,
            "Linux does not offer the call to programs on x86-64, so it always has the same \
             error or signal."),
    ]),
    ("Passed to Linux, with a limit", &[
        (Note::Pipes,
            "The buffers have the host's sizes. Linux makes pipes smaller once a user has very \
             many."),
        (Note::OwnSettings,
            "The call changes only its own process. It can restore neither the real `rdtsc` nor \
             random addresses, and a process only seems to become undumpable. A stricter filter \
             hides calls from the supervisor. Ignoring `SIGCHLD` reaps no child."),
        (Note::UntrackedOpening,
            "Waiting for a named pipe makes the test *incomplete*. A disk that can lose power \
             refuses an `openat2` that creates or truncates."),
        (Note::Metadata,
            "Attributes and holes are those of the real file system. Without a namespace, so are \
             times, inode numbers, the order in a directory and the free space."),
        (Note::RealPaths,
            "Without a namespace, the ids in `/proc` and the path of the node's folder are real."),
        (Note::Attributes,
            "No power loss undoes the change. Without a namespace, the current time of a file is \
             the host's."),
        (Note::UntranslatedPaths,
            "A namespace does not translate the path, and no power loss undoes a change. An \
             [existing test](existing-tests.md) gets `ENOSYS`."),
        (Note::OwnRoot,
            "The namespace's files, such as `/etc/hosts`, are not in the new root. The disk does \
             not follow an absolute symbolic link there, nor `/..`."),
        (Note::Inherited,
            "The user, the kernel's version and most limits are the host's. The soft limits start \
             at 1,024 open files, 8 MB of stack and no core file. In a \
             [container](../workflow/containers-and-macs.md), the supervisor takes part in some of \
             these calls."),
        (Note::UnixSockets,
            "Unix sockets are real. `SCM_CREDENTIALS` has a real process id, and `SO_TIMESTAMP` \
             the real time."),
        (Note::SystemV,
            "Without a namespace, the objects and their ids are the host's, and a call that \
             blocks takes real time."),
        (Note::Devices,
            "The result is that of the real device or file system."),
        (Note::HostObjects,
            "The objects and their ids are the host's, and other processes share them. A call \
             that blocks takes real time, and a long one makes the test *incomplete*."),
        (Note::RealIds,
            "Ids are not translated, so a virtual id finds no process, not even the caller. With \
             the id 0 or a real id, the call reads or changes the host's state."),
        (Note::ProcessDescriptors,
            "The call fails with `EBADF` for the descriptors that `pidfd_open` gives."),
        (Note::Notifications,
            "Events come from Linux, also those that other processes cause. A namespace does not \
             translate the path of `fanotify_mark`."),
        (Note::PageFaults,
            "A fault that the program handles itself blocks the only running thread, which makes \
             the test *incomplete*."),
        (Note::HostState,
            "The result depends on the host's processor, kernel or memory, and may differ from \
             run to run."),
        (Note::Administration,
            "The supervisor isolates nothing: with the privilege, the call changes the host, or \
             the caller's view of it."),
    ]),
];
