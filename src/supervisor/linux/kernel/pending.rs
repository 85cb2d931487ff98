//! The preemptions that the caller has requested and that are yet to happen, and when each is due.

use crate::linux::behaviours::Behaviours;
use crate::linux::callers::Callers;
use crate::{DelayPoint, Preemption, Site, SiteKind};

/// The most pending preemptions without `has_unlimited_preemptions`.
const PENDING_MAX: usize = 8;
/// The most preemptions from before the last step that stay pending beside a new one.
const EARLIER_MAX: usize = 12;
/// The most passes by other callers after which a preemption stays pending. Each costs two stops.
const MISSES_MAX: u32 = 4_000;
/// The same limit for a preemption from before the last step, when a new one is added.
const EARLIER_MISSES_MAX: u32 = 16;

/// What a thread is about to do.
#[derive(Clone, Copy)]
pub(super) enum Occasion {
    Write,
    FutexWait,
    Delay(DelayPoint),
    /// The thread executes the instruction at `address`. If it `is_resumed` there, this pass has
    /// been counted already.
    Instruction {
        address: u64,
        is_resumed: bool,
    },
}

struct Pending {
    preemption: Preemption,
    /// How many more times threads pass the preemption point before one is stopped.
    skips_left: u32,
    /// How often threads have passed the instruction with other callers.
    misses: u32,
    /// The addresses of the instructions that stand for the preemption point in this program.
    addresses: Vec<u64>,
    /// Whether a step has begun since the preemption was added.
    is_earlier: bool,
}

impl Pending {
    fn awaits(&self, occasion: Occasion) -> bool {
        if let Some(own) = self.preemption.delay_point {
            return matches!(occasion, Occasion::Delay(point) if point == own);
        }
        match (occasion, &self.preemption.site) {
            (Occasion::Write, None) => !self.preemption.is_spurious_wake_up,
            (Occasion::FutexWait, None) => self.preemption.is_spurious_wake_up,
            // A thread can't step over a breakpoint at a system call.
            (Occasion::Instruction { address, is_resumed }, Some(site)) => {
                self.addresses.contains(&address)
                    && (!is_resumed || site.kind == SiteKind::SystemCall)
            }
            _ => false,
        }
    }

    fn callers(&self) -> &[String] {
        self.preemption.site.as_ref().map_or(&[], |site| &site.callers)
    }
}

/// The pending preemptions of one program, the oldest first.
pub(super) struct PendingPreemptions {
    behaviours: Behaviours,
    all: Vec<Pending>,
    /// The addresses of the preemptions that were withdrawn since `take_unused`.
    withdrawn: Vec<u64>,
    /// Whether the breakpoints are to be set again.
    has_new_code: bool,
    /// Whether a library has been mapped since the last observed system call.
    has_new_library: bool,
}

impl PendingPreemptions {
    pub fn new(behaviours: Behaviours) -> Self {
        Self {
            behaviours,
            all: Vec::new(),
            withdrawn: Vec::new(),
            has_new_code: false,
            has_new_library: false,
        }
    }

    /// Notes that code may lack its breakpoints: a `fork` has removed them, or the code was loaded
    /// after they were set. Without `renews_breakpoints`, they stay lost.
    pub fn note_new_code(&mut self) {
        self.has_new_code = self.behaviours.renews_breakpoints;
    }

    /// Notes that a library is about to be mapped. It gets its breakpoints at the next system call.
    pub fn note_library(&mut self) {
        self.has_new_library = !self.all.is_empty();
    }

    /// Notes that a thread makes an observed system call.
    pub fn note_call(&mut self) {
        if std::mem::take(&mut self.has_new_library) {
            self.note_new_code();
        }
    }

    pub fn has_new_code(&self) -> bool {
        self.has_new_code
    }

    /// Lets `set` set the breakpoints of each site again, and return their addresses.
    pub fn renew(&mut self, set: &mut dyn FnMut(&Site) -> Vec<u64>) {
        self.has_new_code = false;
        for Pending { preemption, addresses, .. } in &mut self.all {
            *addresses = preemption.site.as_ref().map(&mut *set).unwrap_or_default();
        }
    }

    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    pub fn awaits(&self, occasion: Occasion) -> bool {
        self.all.iter().any(|pending| pending.awaits(occasion))
    }

    pub fn is_at(&self, address: u64) -> bool {
        self.awaits(Occasion::Instruction { address, is_resumed: false })
    }

    /// Whether it depends on a thread's callers which preemptions count `occasion`.
    pub fn needs_callers(&self, occasion: Occasion) -> bool {
        self.all.iter().any(|pending| pending.awaits(occasion) && !pending.callers().is_empty())
    }

    pub fn begin_step(&mut self) {
        self.all.iter_mut().for_each(|pending| pending.is_earlier = true);
    }

    fn withdraw(&mut self, is_over: &mut dyn FnMut(&mut Pending) -> bool) {
        self.withdrawn.extend(self.all.extract_if(.., is_over).flat_map(|it| it.addresses));
    }

    /// Withdraws the preemptions that a new one replaces.
    pub fn make_room(&mut self) {
        self.withdraw(&mut |pending| pending.misses > EARLIER_MISSES_MAX);
        let excess = match self.behaviours.has_unlimited_preemptions {
            true => self.all.iter().filter(|it| it.is_earlier).count().saturating_sub(EARLIER_MAX),
            false => usize::from(self.all.len() == PENDING_MAX),
        };
        self.withdrawn.extend(self.all.drain(..excess).flat_map(|pending| pending.addresses));
    }

    pub fn add(&mut self, preemption: Preemption, addresses: Vec<u64>) {
        let skips_left = preemption.skips;
        self.all.push(Pending { preemption, skips_left, misses: 0, addresses, is_earlier: false });
    }

    /// Counts `occasion` for a thread with these `callers`. Withdraws the preemptions that are due,
    /// and returns the first of them. Without `preemptions_count_own_passes`, only the oldest one
    /// there counts it.
    pub fn count(&mut self, occasion: Occasion, callers: &Callers) -> Option<Preemption> {
        let counts_all = self.behaviours.preemptions_count_own_passes;
        let mut is_counted = false;
        let mut due = None;
        self.withdraw(&mut |pending| {
            if !pending.awaits(occasion) || std::mem::replace(&mut is_counted, !counts_all) {
                return false;
            }
            let wanted = pending.callers();
            if !callers.iter().take(wanted.len()).map(|name| &**name).eq(wanted) {
                pending.misses += 1;
                return pending.misses > MISSES_MAX;
            }
            let is_due = pending.skips_left == 0;
            pending.skips_left = pending.skips_left.saturating_sub(1);
            if is_due && due.is_none() {
                due = Some(pending.preemption.clone());
            }
            is_due
        });
        due
    }

    /// The addresses at which the last pending preemption was withdrawn since the last call.
    pub fn take_unused(&mut self) -> Vec<u64> {
        let mut addresses = std::mem::take(&mut self.withdrawn);
        addresses.retain(|address| !self.is_at(*address));
        addresses
    }
}
