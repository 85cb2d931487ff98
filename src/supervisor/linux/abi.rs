//! The structs of Linux's system calls, as they lie in a program's memory. `arch` has those whose
//! layouts depend on the processor.
//!
//! Pointers are addresses in that program. The fields have the names of Linux's headers, without
//! their prefixes, and all padding is explicit.

use nix::errno::Errno;

use crate::time::{SECOND, Time};

/// Declares structs that can be read from and written to a program's memory.
macro_rules! plain_structs {
    ($($declaration:item)*) => {
        $(
            #[repr(C)]
            #[derive(Clone, Copy, zerocopy::FromBytes, zerocopy::Immutable, zerocopy::IntoBytes)]
            $declaration
        )*
    };
}
pub(super) use plain_structs;

plain_structs! {
    /// A `timespec` or a `timeval`.
    pub(super) struct Timespec {
        pub seconds: i64,
        /// The nanoseconds of a `timespec`, or the microseconds of a `timeval`.
        pub fraction: i64,
    }

    /// An `itimerspec` or an `itimerval`.
    pub(super) struct Itimerspec {
        pub interval: Timespec,
        /// The time of the first expiration, or the time until then. Zero disarms the timer.
        pub value: Timespec,
    }

    /// The `timezone` that `gettimeofday` returns.
    pub(super) struct Timezone {
        pub minutes_west: i32,
        pub dst_time: i32,
    }

    /// The CPU times of `times`, in ticks of 10 ms.
    pub(super) struct Tms {
        pub utime: i64,
        pub stime: i64,
        pub cutime: i64,
        pub cstime: i64,
    }

    /// The `rusage` that `getrusage`, `wait4` and `waitid` return.
    pub(super) struct Rusage {
        pub utime: Timespec,
        pub stime: Timespec,
        /// The counts of memory, page faults, messages, signals and switches.
        pub counts: [i64; 14],
    }

    /// The statistics of the machine that `sysinfo` returns.
    pub(super) struct Sysinfo {
        pub uptime: i64,
        pub loads: [u64; 3],
        pub totalram: u64,
        pub freeram: u64,
        pub sharedram: u64,
        pub bufferram: u64,
        pub totalswap: u64,
        pub freeswap: u64,
        pub procs: u16,
        pub padding: [u16; 3],
        pub totalhigh: u64,
        pub freehigh: u64,
        pub mem_unit: u32,
        pub end_padding: u32,
    }

    /// The beginning of a `siginfo_t`, which has all fields that the supervisor sets.
    pub(super) struct SiginfoHead {
        pub signo: i32,
        pub errno: i32,
        pub code: i32,
        pub padding: i32,
        /// The id of the sending process, or of the timer.
        pub pid: i32,
        pub uid: u32,
        /// The value of a timer, or the status of a child.
        pub value: u64,
    }

    /// A whole `siginfo_t`, which describes a signal.
    pub(super) struct Siginfo {
        pub head: SiginfoHead,
        pub rest: [u64; 12],
    }

    /// The record that a read of a `signalfd` returns.
    pub(super) struct SignalfdSiginfo {
        pub signo: i32,
        pub errno: i32,
        pub code: i32,
        pub pid: i32,
        pub uid: u32,
        pub fd: i32,
        pub tid: u32,
        pub band: u32,
        pub overrun: u32,
        pub trapno: u32,
        pub status: i32,
        pub rest: [u32; 21],
    }

    /// The beginning of a `sigevent`, which says how a timer notifies its process.
    pub(super) struct Sigevent {
        pub value: u64,
        pub signo: i32,
        pub notify: i32,
        pub thread_id: i32,
        pub padding: i32,
    }

    /// An `iocb`: a request of asynchronous I/O.
    pub(super) struct Iocb {
        pub data: u64,
        pub key: u32,
        pub rw_flags: i32,
        pub lio_opcode: u16,
        pub reqprio: i16,
        pub fildes: i32,
        pub buf: u64,
        pub nbytes: u64,
        pub offset: i64,
        pub reserved2: u64,
        pub flags: u32,
        pub resfd: i32,
    }

    /// An `io_event`: the result of a request of asynchronous I/O.
    pub(super) struct IoEvent {
        pub data: u64,
        pub obj: u64,
        pub res: i64,
        pub res2: i64,
    }

    /// An `iovec`: the address and the length of one buffer of a vectored call.
    pub(super) struct Iovec {
        pub base: u64,
        pub len: u64,
    }

    /// The `msghdr` that `sendmsg` and `recvmsg` take.
    pub(super) struct Msghdr {
        pub name: u64,
        pub namelen: u32,
        pub padding: u32,
        pub iov: u64,
        pub iovlen: u64,
        pub control: u64,
        pub controllen: u64,
        pub flags: i32,
        pub end_padding: u32,
    }

    /// An `mmsghdr`: one message of `sendmmsg` or `recvmmsg`.
    pub(super) struct Mmsghdr {
        pub hdr: Msghdr,
        /// The number of bytes that were transferred.
        pub len: u32,
        pub padding: u32,
    }

    /// A `pollfd`: a descriptor, with the events that `poll` waits for and those that it has found.
    pub(super) struct Pollfd {
        pub fd: i32,
        pub events: i16,
        pub revents: i16,
    }

    /// A `sockaddr_in`: an IPv4 address and a port.
    pub(super) struct SockaddrIn {
        pub family: u16,
        /// The port, with its high byte first.
        pub port: [u8; 2],
        pub addr: [u8; 4],
        pub zero: [u8; 8],
    }

    /// A `sockaddr_in6`: an IPv6 address and a port.
    pub(super) struct SockaddrIn6 {
        pub family: u16,
        /// The port, with its high byte first.
        pub port: [u8; 2],
        pub flowinfo: u32,
        pub addr: [u8; 16],
        pub scope_id: u32,
    }

    /// A `sockaddr_nl`: the address of a netlink socket.
    pub(super) struct SockaddrNl {
        pub family: u16,
        pub padding: u16,
        /// The socket's port; 0 for the kernel.
        pub pid: u32,
        pub groups: u32,
    }

    /// A `nlmsghdr`, with which each netlink message begins.
    pub(super) struct Nlmsghdr {
        pub len: u32,
        pub kind: u16,
        pub flags: u16,
        pub seq: u32,
        pub pid: u32,
    }

    /// An `ifinfomsg`, which describes a network device.
    pub(super) struct Ifinfomsg {
        pub family: u8,
        pub padding: u8,
        pub kind: u16,
        pub index: i32,
        pub flags: u32,
        pub change: u32,
    }

    /// An `ifaddrmsg`, which describes an address of a network device.
    pub(super) struct Ifaddrmsg {
        pub family: u8,
        pub prefixlen: u8,
        pub flags: u8,
        pub scope: u8,
        pub index: i32,
    }

    /// An `rtmsg`, which describes a route.
    pub(super) struct Rtmsg {
        pub family: u8,
        pub dst_len: u8,
        pub src_len: u8,
        pub tos: u8,
        pub table: u8,
        pub protocol: u8,
        pub scope: u8,
        pub kind: u8,
        pub flags: u32,
    }

    /// An `ifreq`: the name of a network device, and the value that an `ioctl` reads.
    pub(super) struct Ifreq {
        pub name: [u8; 16],
        pub value: [u8; 24],
    }

    /// An `ifconf`: the buffer for a list of `ifreq`s.
    pub(super) struct Ifconf {
        pub len: i32,
        pub padding: u32,
        pub buf: u64,
    }

    /// A `cmsghdr`, with which each control message begins.
    pub(super) struct Cmsghdr {
        pub len: u64,
        pub level: i32,
        pub kind: i32,
    }

    /// The `tcp_info` of Linux 2.6, which later versions extend.
    pub(super) struct TcpInfo {
        pub state: u8,
        pub other_states: [u8; 7],
        pub rto: u32,
        pub ato: u32,
        pub snd_mss: u32,
        pub rcv_mss: u32,
        pub unacked: u32,
        pub counts_and_times: [u32; 8],
        pub pmtu: u32,
        pub rcv_ssthresh: u32,
        pub rtt: u32,
        pub rttvar: u32,
        pub snd_ssthresh: u32,
        pub snd_cwnd: u32,
        pub rest: [u32; 5],
    }

    /// The `timex` of `adjtimex`, which describes the state of a clock.
    pub(super) struct Timex {
        pub modes: u32,
        pub padding: u32,
        pub offset: i64,
        pub freq: i64,
        pub maxerror: i64,
        pub esterror: i64,
        pub status: i64,
        pub constant: i64,
        pub precision: i64,
        pub tolerance: i64,
        pub time: Timespec,
        pub tick: i64,
        pub rest: [i64; 14],
    }

    /// The `statx` of a file. A `statx_timestamp` has the layout of a `timespec`.
    pub(super) struct Statx {
        pub mask: u32,
        pub blksize: u32,
        pub attributes: u64,
        pub nlink: u32,
        pub uid: u32,
        pub gid: u32,
        pub mode: u16,
        pub padding: u16,
        pub ino: u64,
        pub size: u64,
        pub blocks: u64,
        pub attributes_mask: u64,
        pub atime: Timespec,
        pub btime: Timespec,
        pub ctime: Timespec,
        pub mtime: Timespec,
        pub rdev: [u32; 2],
        /// The major and the minor number of the file's device.
        pub dev: [u32; 2],
        pub mnt_id: u64,
        pub rest: [u64; 13],
    }

    /// The `statfs` of a file system.
    pub(super) struct Statfs {
        pub kind: i64,
        pub bsize: u64,
        pub blocks: u64,
        pub bfree: u64,
        pub bavail: u64,
        pub files: u64,
        pub ffree: u64,
        pub fsid: u64,
        pub namelen: u64,
        pub frsize: u64,
        pub rest: [u64; 5],
    }

    /// The `ipc_perm` with which the status of each object of System V's IPC begins.
    pub(super) struct IpcPerm {
        pub key: i32,
        pub ids_and_mode: [u32; 5],
        pub seq: u16,
        pub rest: [u16; 11],
    }

    /// The status of a segment of shared memory.
    pub(super) struct ShmidDs {
        pub perm: IpcPerm,
        pub segsz: u64,
        pub times: [i64; 3],
        /// The process that has created the segment, and the last one that has used it.
        pub pids: [i32; 2],
        pub rest: [u64; 3],
    }

    /// The status of a message queue.
    pub(super) struct MsqidDs {
        pub perm: IpcPerm,
        pub times: [i64; 3],
        pub sizes: [u64; 3],
        /// The last process that has sent, and the last one that has received.
        pub pids: [i32; 2],
        pub rest: [u64; 2],
    }

    /// A `sembuf`: one operation of `semop`.
    pub(super) struct Sembuf {
        pub num: u16,
        pub op: i16,
        pub flg: i16,
    }

    /// The head of a thread's list of the robust futexes that it holds.
    pub(super) struct RobustListHead {
        pub next: u64,
        /// The distance from an entry of the list to its futex.
        pub futex_offset: i64,
        /// The entry that the thread is adding or removing, or null.
        pub list_op_pending: u64,
    }

    /// The value of `SO_LINGER`.
    pub(super) struct Linger {
        pub onoff: i32,
        /// How many seconds `close` waits.
        pub linger: i32,
    }

    /// The kernel's `sigaction`.
    pub(super) struct Sigaction {
        pub handler: u64,
        pub flags: u64,
        pub restorer: u64,
        pub mask: u64,
    }

    /// An `rlimit64`: the soft and the hard limit on a resource.
    pub(super) struct Rlimit {
        pub cur: u64,
        pub max: u64,
    }

    /// A `prctl_mm_map`: the addresses that Linux keeps about a process.
    pub(super) struct PrctlMmMap {
        /// The start and the end of the code, and those of the data.
        pub code_and_data: [u64; 4],
        /// The start and the end of the memory that `brk` extends.
        pub heap: [u64; 2],
        pub start_stack: u64,
        /// The start and the end of the strings of the arguments, and those of the environment.
        pub arguments_and_environment: [u64; 4],
        pub auxv: u64,
        pub auxv_size: u32,
        /// The descriptor of a new executable, or -1.
        pub exe_fd: i32,
    }

    /// A program of classic BPF, for seccomp.
    pub(super) struct SockFprog {
        pub len: u16,
        pub padding: [u16; 3],
        pub filter: u64,
    }

    /// An instruction of classic BPF.
    pub(super) struct SockFilter {
        pub code: u16,
        pub jt: u8,
        pub jf: u8,
        pub k: u32,
    }
}

impl Timespec {
    /// Splits `time` into seconds and a fraction that counts `unit`s.
    pub fn of(time: Time, unit: Time) -> Timespec {
        Timespec { seconds: time / SECOND, fraction: time % SECOND / unit }
    }

    /// Converts this value, whose fraction counts `unit`s, to a time. Fails with `EINVAL` if a
    /// field is negative, or the fraction is a billion or more.
    pub fn time(self, unit: Time) -> nix::Result<Time> {
        if self.seconds < 0 || !(0..SECOND.nanos()).contains(&self.fraction) {
            return Err(Errno::EINVAL);
        }
        Ok(SECOND.times(self.seconds).saturating_add(unit.times(self.fraction)))
    }
}

/// Compares the size of each struct with that of its counterpart in the crate `libc`.
macro_rules! assert_sizes {
    ($($own:ident: $theirs:ident),*) => {
        $(const _: () = assert!(size_of::<$own>() == size_of::<nix::libc::$theirs>());)*
    };
}

assert_sizes! {
    Timespec: timespec, Itimerspec: itimerspec, Tms: tms, Rusage: rusage, Sysinfo: sysinfo,
    Siginfo: siginfo_t, SignalfdSiginfo: signalfd_siginfo, Iovec: iovec, Msghdr: msghdr,
    Pollfd: pollfd, SockaddrIn: sockaddr_in, Linger: linger, SockFprog: sock_fprog,
    SockFilter: sock_filter, SockaddrIn6: sockaddr_in6, SockaddrNl: sockaddr_nl,
    Nlmsghdr: nlmsghdr, Ifreq: ifreq, Ifconf: ifconf, Cmsghdr: cmsghdr, Timex: timex,
    Statfs: statfs, ShmidDs: shmid_ds, MsqidDs: msqid_ds, Sembuf: sembuf
}
