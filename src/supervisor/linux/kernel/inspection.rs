//! Looks at stopped threads for a report, and changes nothing in them.

use super::Kernel;
use super::thread::{Event, Id, Thread};
use crate::linux::credentials;
use crate::linux::stacks::{self, Snapshot};
use crate::stack::{Awaited, WaitingThread};
use crate::time::Time;

/// The number of last preemptions whose stacks a tracer keeps.
const STACKS_MAX: usize = 500;

impl Kernel {
    fn snapshot(&self, id: Id) -> Snapshot {
        let thread = &self.tasks.threads[&id];
        let vdso =
            self.tasks.processes.get(&thread.process).map_or(0, |process| process.image.shared);
        Snapshot::take(thread.tracee, self.tasks.number_of(id), vdso)
    }

    /// Notes where the output is, and perhaps the stack of the stopped `thread`, which is given by
    /// its number. Call this once for each `Switch::Preempted` that the step reports.
    pub(super) fn inspect_preempted(&mut self, thread: u32) {
        self.streams.capture.mark();
        if let Some(mut snapshots) = self.snapshots.take() {
            if snapshots.len() == STACKS_MAX {
                snapshots.remove(0);
            }
            snapshots.push(self.snapshot(self.tasks.root + thread.cast_signed()));
            self.snapshots = Some(snapshots);
        }
    }

    fn awaited_by(&self, thread: &Thread) -> Awaited {
        let (call, wait) = match &thread.waiting {
            Some(waiting) => waiting,
            None if thread.held_by.is_some() => return Awaited::Child,
            None if thread.spin.is_some() => return Awaited::Memory,
            None => return Awaited::Processor,
        };
        match &wait.event {
            &Event::Futex { address, .. } => {
                let mut siblings =
                    self.tasks.threads.iter().filter(|it| it.1.process == thread.process);
                let joined = siblings.find(|(_, other)| other.exit_futex == address);
                joined.map_or(Awaited::Futex(address), |(id, _)| {
                    Awaited::Thread(self.tasks.number_of(*id))
                })
            }
            Event::Files(files) if !files.is_empty() => {
                Awaited::Descriptors(files.iter().map(|(descriptor, _)| *descriptor).collect())
            }
            Event::Socket(..) => Awaited::Descriptors(vec![call.arguments()[0] as i32]),
            Event::Sleep { .. } | Event::Files(_) => Awaited::Time,
            Event::Signals(_) => Awaited::Signal,
            Event::Child(_) => Awaited::Child,
            Event::Alone => Awaited::OtherThreads,
            Event::Disk | Event::Completions { .. } => Awaited::Disk,
            Event::Acknowledged(_) => Awaited::Acknowledgement,
            Event::Writer(_) | Event::Release { .. } => Awaited::Resource,
        }
    }

    pub fn thread_visits(&self) -> u64 {
        self.tasks.threads.visits()
    }

    /// The threads of all `kernels` between two steps, each with the index of its kernel.
    pub fn waiting_threads(kernels: &[(usize, &Kernel)]) -> Vec<(usize, WaitingThread)> {
        let (mut snapshots, mut threads) = (Vec::new(), Vec::new());
        for &(index, kernel) in kernels {
            for (id, thread) in kernel.tasks.threads.iter() {
                snapshots.push(kernel.snapshot(*id));
                threads.push((index, kernel, thread));
            }
        }
        credentials::restore();
        let all = threads.into_iter().zip(stacks::of(&snapshots));
        let described = all.map(|((index, kernel, thread), stack)| {
            let due = thread.waiting.as_ref().and_then(|(_, wait)| kernel.clock.due(wait.deadline));
            let (awaited, deadline) = (kernel.awaited_by(thread), due.map(Time::unsigned_nanos));
            (index, WaitingThread { awaited, deadline, stack })
        });
        described.collect()
    }
}
