//! The state of one process, and the tracer's changes to it.

use std::collections::BTreeMap;

use nix::unistd::Pid;
use seedbed_support::small::SmallMap;
use zerocopy::FromZeros;

use super::descriptors::Descriptors;
use super::thread::Id;
use crate::linux::abi::{Sigaction, Siginfo, SiginfoHead};
use crate::linux::breakpoints::Breakpoints;
use crate::linux::callers::Unwinder;
use crate::linux::coverage;
use crate::time::Time;

/// The fields of a signal's `siginfo_t`, with virtual ids.
#[derive(Clone, Copy)]
pub(super) struct SignalInfo {
    pub number: i32,
    /// Why the signal was sent (`si_code`).
    pub code: i32,
    /// The id of the process or the timer that has sent the signal.
    pub sender: Id,
    /// The value of a timer, or the status of a child.
    pub value: u64,
}

impl SignalInfo {
    /// The `siginfo_t` that a handler of this signal gets.
    pub fn siginfo(self) -> Siginfo {
        let SignalInfo { number: signo, code, sender: pid, value } = self;
        let head = SiginfoHead { signo, code, pid, value, ..SiginfoHead::new_zeroed() };
        Siginfo { head, ..Siginfo::new_zeroed() }
    }
}

/// The emulated kernel's state of one running process.
pub(super) struct Process {
    /// The id by which Linux knows the process.
    pub real: Pid,
    pub descriptors: Descriptors,
    pub image: Image,
    pub parent: Id,
    /// The virtual id of the process group.
    pub group: Id,
    /// The virtual id of the session.
    pub session: Id,
    /// The reading of the monotonic clock at which the process was created.
    pub started: Time,
    /// The signal that the process gets when its parent ends, or 0.
    pub death_signal: i32,
    /// Whether the process adopts the orphans among its descendants.
    pub is_subreaper: bool,
    /// The sender and the code of each signal that was last sent to the process, by the signal's
    /// number.
    pub signals: SmallMap<i32, SignalInfo>,
}

/// The tracer's changes to a process since its last `exec`.
#[derive(Default)]
pub(super) struct Image {
    /// The address at which the process has the memory that it shares with the tracer.
    pub shared: u64,
    /// The bytes of address space that the tracer has reserved, for the sake of fixed addresses.
    pub reserved: u64,
    /// The bytes of a further reservation, by which the seed has moved the later mappings.
    pub gap: u64,
    /// Whether the process would be undumpable without the tracer.
    pub seems_undumpable: bool,
    /// The handler that the program has installed for `SIGSEGV`.
    pub segv_handler: Option<Sigaction>,
    /// Whether a `SIGSEGV` has been delivered to the process.
    pub has_had_segv: bool,
    /// The addresses at which the process has mapped the shim.
    pub shims: Vec<u64>,
    /// For each address after a system call that the shim could serve, the number of stops there.
    pub stops: BTreeMap<u64, u32>,
    pub breakpoints: Breakpoints,
    /// The address of the breakpoint at Rust's panics, if they get core files.
    pub panic_function: Option<u64>,
    pub unwinder: Unwinder,
    pub coverage: coverage::Progress,
}

impl Process {
    pub fn new(real: Pid, parent: Id, [group, session]: [Id; 2]) -> Self {
        let (descriptors, image) = (Descriptors::of(real), Image::default());
        let (started, death_signal, is_subreaper, signals) = Default::default();
        Self {
            real,
            descriptors,
            image,
            parent,
            group,
            session,
            started,
            death_signal,
            is_subreaper,
            signals,
        }
    }

    /// The state of this process for a copy of it, which has the id `real`.
    pub fn cloned_as(&self, real: Pid) -> Self {
        let Image { has_had_segv, ref stops, .. } = self.image;
        let (descriptors, signals) = (Descriptors::of(real), self.signals.clone());
        let mut clone = Self { real, descriptors, signals, image: Image::default(), ..*self };
        clone.set_image(Image { has_had_segv, stops: stops.clone(), ..self.image.forked() });
        clone
    }

    pub fn set_image(&mut self, image: Image) {
        self.descriptors.shared = image.shared;
        self.image = image;
    }
}

impl Image {
    /// The bytes of address space that the tracer has mapped, and that the program must not notice.
    pub fn hidden_bytes(&self) -> u64 {
        self.reserved + self.gap
    }

    /// The image of a child that `fork` creates.
    pub fn forked(&self) -> Image {
        let Image { shared, reserved, gap, seems_undumpable, segv_handler, .. } = *self;
        Image {
            shared,
            reserved,
            gap,
            seems_undumpable,
            segv_handler,
            shims: self.shims.clone(),
            ..Image::default()
        }
    }
}
