//! The table of threads, with indexes by which a switch costs the same among few threads or many.
//!
//! Most threads are simply runnable, or wait for nothing but a futex, a signal or a deadline. Such
//! a thread is *indexed*. A thread leaves the indexes whenever it is borrowed for a change, and
//! [`Threads::update_indexes`] enters it again. So each query combines an index with a look at the
//! few *unindexed* threads, and gives what a look at all threads would give.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use nix::libc::CLOCK_REALTIME;
use nix::unistd::Pid;
use seedbed_support::sorting::CompactSort;

use crate::linux::clock::Clock;
use crate::linux::kernel::thread::{Event, Id, Priority, Thread};
use crate::linux::vdso_layout::BRIEF_WAIT;
use crate::time::Time;

/// A thread that waits for a futex. The waiters of one futex are ordered by their arrival.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::linux::kernel) struct FutexWaiter {
    pub process: Id,
    pub address: u64,
    began: Time,
    pub thread: Id,
    bitset: u32,
}

impl FutexWaiter {
    fn of(thread: &Thread) -> Option<Self> {
        let (call, wait) = thread.waiting.as_ref()?;
        let Event::Futex { address, bitset } = wait.event else { return None };
        Some(Self {
            process: call.process,
            address,
            began: call.began,
            thread: call.thread,
            bitset,
        })
    }

    /// A value that precedes all waiters of the futex at `address` in `process`.
    fn before(process: Id, address: u64) -> Self {
        Self { process, address, began: Time::ZERO, thread: Id::MIN, bitset: 0 }
    }
}

/// Whether only its deadline or another thread's change of it can make `thread` ready or unready.
fn is_indexable(thread: &Thread, clock: &Clock) -> bool {
    if thread.priority != Priority::Normal || thread.spin.is_some() || thread.is_barred(clock.now())
    {
        return false;
    }
    let Some((call, wait)) = &thread.waiting else { return true };
    let is_passive = matches!(
        wait.event,
        Event::Sleep { .. } | Event::Futex { .. } | Event::Signals(_) | Event::Disk
    );
    // The scheduler looks for brief waits among the unindexed threads.
    let is_brief = |due: Time| due > clock.now() && due - call.began <= BRIEF_WAIT;
    is_passive && !thread.may_have_signal && !clock.due(wait.deadline).is_some_and(is_brief)
}

/// What the indexes say about the indexed threads.
#[derive(Default)]
struct Indexes {
    /// The threads that are ready, in ascending order.
    ready: Vec<Id>,
    /// The deadline of each thread that is not ready and has one.
    deadlines: BTreeMap<Id, Time>,
    /// The entries of `deadlines`, from the earliest on.
    by_deadline: BTreeSet<(Time, Id)>,
    futex_waiters: BTreeSet<FutexWaiter>,
    /// The threads that are in a burst of empty polls.
    polling: BTreeSet<Id>,
}

impl Indexes {
    fn add_ready(&mut self, id: Id) {
        self.ready.insert(self.ready.partition_point(|other| *other < id), id);
    }

    fn insert(&mut self, id: Id, thread: &Thread, clock: &Clock) {
        match thread.waiting.as_ref().map(|(_, wait)| clock.due(wait.deadline)) {
            None => self.add_ready(id),
            Some(None) => {}
            Some(Some(due)) => {
                self.deadlines.insert(id, due);
                self.by_deadline.insert((due, id));
            }
        }
        self.futex_waiters.extend(FutexWaiter::of(thread));
        if thread.polling.burst > 0 {
            self.polling.insert(id);
        }
    }

    fn remove(&mut self, id: Id, thread: &Thread) {
        if let Ok(position) = self.ready.binary_search(&id) {
            self.ready.remove(position);
        }
        if let Some(due) = self.deadlines.remove(&id) {
            self.by_deadline.remove(&(due, id));
        }
        if let Some(waiter) = FutexWaiter::of(thread) {
            self.futex_waiters.remove(&waiter);
        }
        self.polling.remove(&id);
    }

    /// Makes the threads ready whose deadlines have come at the time `now`.
    fn expire(&mut self, now: Time) {
        while let Some(&(due, id)) = self.by_deadline.first().filter(|(due, _)| *due <= now) {
            self.by_deadline.remove(&(due, id));
            self.deadlines.remove(&id);
            self.add_ready(id);
        }
    }
}

/// The threads of a program, by their virtual ids. It can be read as a map.
#[derive(Default)]
pub(in crate::linux::kernel) struct Threads {
    all: BTreeMap<Id, Thread>,
    by_real_id: BTreeMap<Pid, Id>,
    by_process: BTreeMap<Id, BTreeSet<Id>>,
    unindexed: BTreeSet<Id>,
    indexes: Indexes,
    /// The lead of the wall clock for which the deadlines in the indexes hold.
    wall_lead: Time,
    /// The number of threads that all iterations have visited.
    visits: Cell<u64>,
}

impl Deref for Threads {
    type Target = BTreeMap<Id, Thread>;

    fn deref(&self) -> &Self::Target {
        &self.all
    }
}

impl Threads {
    /// The number of threads that all iterations have visited, which measures their cost.
    pub fn visits(&self) -> u64 {
        self.visits.get()
    }

    fn count_visits(&self, count: usize) {
        self.visits.set(self.visits.get() + count as u64);
    }

    fn counted<T>(&self, threads: impl Iterator<Item = T>) -> impl Iterator<Item = T> {
        threads.inspect(|_| self.count_visits(1))
    }

    /// Like the map's method, but it counts its visits.
    pub fn iter(&self) -> impl Iterator<Item = (&Id, &Thread)> {
        self.counted(self.all.iter())
    }

    /// Like the map's method, but it counts its visits.
    pub fn values(&self) -> impl Iterator<Item = &Thread> {
        self.counted(self.all.values())
    }

    /// Adds a thread, whose `tracee` and `process` must never change.
    pub fn insert(&mut self, id: Id, thread: Thread) {
        self.remove(id);
        self.by_real_id.insert(thread.tracee.0, id);
        self.by_process.entry(thread.process).or_default().insert(id);
        self.unindexed.insert(id);
        self.all.insert(id, thread);
    }

    pub fn remove(&mut self, id: Id) {
        let Some(thread) = self.all.remove(&id) else { return };
        if !self.unindexed.remove(&id) {
            self.indexes.remove(id, &thread);
        }
        self.by_real_id.remove(&thread.tracee.0);
        let siblings = self.by_process.entry(thread.process).or_default();
        siblings.remove(&id);
        if siblings.is_empty() {
            self.by_process.remove(&thread.process);
        }
    }

    pub fn get_mut(&mut self, id: &Id) -> Option<&mut Thread> {
        let thread = self.all.get_mut(id)?;
        if self.unindexed.insert(*id) {
            self.indexes.remove(*id, thread);
        }
        Some(thread)
    }

    /// The thread with the real id `real`, if there is one.
    pub fn with_real_id(&self, real: Pid) -> Option<Id> {
        self.by_real_id.get(&real).copied()
    }

    pub fn of_process(&self, process: Id) -> impl Iterator<Item = (&Id, &Thread)> {
        let ids = self.by_process.get(&process).into_iter().flatten();
        self.counted(ids).map(|id| (id, &self.all[id]))
    }

    /// The processes that have a thread.
    pub fn processes(&self) -> impl Iterator<Item = &Id> {
        self.by_process.keys()
    }

    /// The unindexed threads, in ascending order. They include each thread that is barred, spins,
    /// has no normal priority, waits for an event or briefly, or may have a signal while it waits.
    pub fn unindexed(&self) -> impl Iterator<Item = (&Id, &Thread)> {
        self.counted(self.unindexed.iter()).map(|id| (id, &self.all[id]))
    }

    pub fn change_unindexed(&mut self, change: &mut dyn FnMut(&mut Thread)) {
        self.count_visits(self.unindexed.len());
        for id in &self.unindexed {
            self.all.get_mut(id).into_iter().for_each(&mut *change);
        }
    }

    /// Ends the burst of polls and the pause of each thread.
    pub fn end_pauses(&mut self) {
        for id in std::mem::take(&mut self.indexes.polling) {
            self.get_mut(&id);
        }
        self.change_unindexed(&mut |thread| {
            thread.polling.burst = 0;
            thread.polling.paused_until = Time::ZERO;
        });
    }

    /// Indexes the threads that can be, and notes which deadlines have come.
    pub fn update_indexes(&mut self, clock: &Clock) {
        let wall_lead = clock.read(CLOCK_REALTIME) - clock.now();
        if std::mem::replace(&mut self.wall_lead, wall_lead) != wall_lead {
            self.indexes = Indexes::default();
            self.unindexed.extend(self.all.keys());
        }
        self.count_visits(self.unindexed.len());
        self.unindexed.retain(|id| {
            let thread = &self.all[id];
            thread.assert_invariants();
            let is_indexed = is_indexable(thread, clock);
            if is_indexed {
                self.indexes.insert(*id, thread, clock);
            }
            !is_indexed
        });
        self.indexes.expire(clock.now());
    }

    /// The indexed threads that were ready at the last update, in ascending order.
    pub fn indexed_ready(&self) -> &[Id] {
        &self.indexes.ready
    }

    /// The earliest deadline of an indexed thread that was not ready at the last update.
    pub fn indexed_deadline(&self) -> Option<Time> {
        self.indexes.by_deadline.first().map(|(due, _)| *due)
    }

    fn unindexed_waiters(&self) -> impl Iterator<Item = FutexWaiter> {
        self.unindexed().filter_map(|(_, thread)| FutexWaiter::of(thread))
    }

    /// The threads of `process` that wait for any futex.
    pub fn futex_waiters_in(&self, process: Id) -> impl Iterator<Item = FutexWaiter> {
        let range = FutexWaiter::before(process, 0)..FutexWaiter::before(process + 1, 0);
        let unindexed = self.unindexed_waiters().filter(move |it| it.process == process);
        self.counted(self.indexes.futex_waiters.range(range)).copied().chain(unindexed)
    }

    /// The threads of other processes than `process` that wait for any futex.
    pub fn futex_waiters_outside(&self, process: Id) -> impl Iterator<Item = FutexWaiter> {
        let before = self.indexes.futex_waiters.range(..FutexWaiter::before(process, 0));
        let after = self.indexes.futex_waiters.range(FutexWaiter::before(process + 1, 0)..);
        let unindexed = self.unindexed_waiters().filter(move |it| it.process != process);
        self.counted(before.chain(after)).copied().chain(unindexed)
    }

    /// The first `count` threads that wait for one of the `bits` of the futex at `address`.
    pub fn futex_queue(&self, process: Id, address: u64, bits: u32, count: usize) -> Vec<Id> {
        let is_of_futex = |it: &FutexWaiter| (it.process, it.address) == (process, address);
        let has_bit = |it: &FutexWaiter| it.bitset & bits != 0;
        let indexed = self.indexes.futex_waiters.range(FutexWaiter::before(process, address)..);
        let indexed = self.counted(indexed).copied().take_while(is_of_futex);
        let indexed = indexed.filter(has_bit).take(count);
        let unindexed = self.unindexed_waiters().filter(is_of_futex).filter(has_bit);
        let mut waiters = Vec::from_iter(indexed.chain(unindexed));
        waiters.compact_sort();
        waiters.iter().take(count).map(|waiter| waiter.thread).collect()
    }
}
