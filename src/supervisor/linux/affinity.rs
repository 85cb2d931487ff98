//! Keeps a tracer and its programs on one processor.
//!
//! Only one of them runs at a time, and waking another processor costs much more than a context
//! switch. This affects only speed, so errors are ignored.

use std::cell::Cell;
use std::time::{Duration, Instant};

use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;

const THIS_THREAD: Pid = Pid::from_raw(0);
/// So often the tracer stays free for a step, so that Linux can move it to an idle processor.
const BALANCE_INTERVAL: Duration = Duration::from_millis(50);

/// The processor to which a thread was last bound.
#[derive(Clone, Copy, Default)]
pub(super) struct Placement(Option<usize>);

impl Placement {
    pub fn move_to(&mut self, thread: Pid, cpu: usize) {
        if self.0.replace(cpu) != Some(cpu) {
            let mut set = CpuSet::new();
            let _ = set.set(cpu).and_then(|()| sched_setaffinity(thread, &set));
        }
    }
}

/// The placement of a tracer thread.
pub(super) struct Affinity {
    allowed: Option<CpuSet>,
    placement: Cell<Placement>,
    last_free: Cell<Instant>,
}

impl Affinity {
    pub fn new() -> Self {
        let allowed = sched_getaffinity(THIS_THREAD).ok();
        Self { allowed, placement: Cell::default(), last_free: Cell::new(Instant::now()) }
    }

    /// The tracer's processor, to which it is bound unless this is a step for balancing.
    pub fn processor_of_step(&self) -> usize {
        let cpu = sched_getcpu().unwrap_or(0);
        let mut placement = self.placement.take();
        if self.last_free.get().elapsed() > BALANCE_INTERVAL {
            self.last_free.set(Instant::now());
            let _ = self.allowed.map(|set| sched_setaffinity(THIS_THREAD, &set));
        } else {
            placement.move_to(THIS_THREAD, cpu);
            self.placement.set(placement);
        }
        cpu
    }
}
