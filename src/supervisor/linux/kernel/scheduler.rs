//! The scheduler: which thread runs next, for how long, and when a thread that polls is paused.
//!
//! It makes no system call. `run_loop` tells it what the threads do, and carries out its decisions.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use super::tasks::Threads;
use super::thread::{Event, Id, Polling, Priority, Thread, Wait};
use crate::linux::behaviours::Behaviours;
use crate::linux::clock::Clock;
use crate::linux::shim::{FastPathBudget, Served};
use crate::linux::vdso_layout::BRIEF_WAIT;
use crate::time::{MICROSECOND, MILLISECOND, Time};

/// Without `slices_count_calls`, the next thread is drawn anew after one in `PREEMPTION_ODDS`
/// emulated calls.
const PREEMPTION_ODDS: u32 = 4;
/// The number of system calls after which a time slice ends, with `slices_count_calls`.
const SLICE_CALLS: u32 = 200;
/// How often the clock may jump within one step, to end a wait of at most `BRIEF_WAIT`. The next
/// such wait ends the step, so that a thread that keeps sleeping can't prolong it without end.
const BRIEF_WAITS_MAX: u32 = 16;
/// The longest preemption that can end within its step.
const BRIEF_PREEMPTION: Time = BRIEF_WAIT.times(2);
/// The number of empty polls without a wait beyond which a thread is taken to poll busily. A poll,
/// such as a yield, takes only microseconds, so without pauses very many would be needed before the
/// clock reached another thread's timer.
const EMPTY_POLLS_MAX: u64 = 1000;
/// The number of short sleeps in a row beyond which a thread is taken to poll busily.
const SHORT_SLEEPS_MAX: u32 = 100;
/// With `oversleeps`, one in `OVERSLEEP_ONE_IN` consecutive sleeps of at most `BRIEF_WAIT` lasts
/// `OVERSLEEP`. Go's monitor thread would sleep 60 times before it takes the processor from a
/// thread that has waited 10 ms for input.
const OVERSLEEP_ONE_IN: u32 = 12;
/// The length to which one in `OVERSLEEP_ONE_IN` very short sleeps is extended, unless there is
/// input or output.
const OVERSLEEP: Time = MILLISECOND.times(10);
/// The number of polls that a busily polling thread may make between two pauses.
const BURST_MAX: u64 = 4;
/// With `poll_bursts_grow`, that number doubles with each `BURST_DOUBLING` without input or output,
/// until the thread has made `BOUNDED_POLLS_MAX` polls. So a loop that merely yields in each of
/// many rounds ends within seconds, and is not taken for a hang. These polls take about 12
/// simulated seconds, and the thread then gets 80 in a second.
const BURST_DOUBLING: Time = MILLISECOND.times(1_000);
const BOUNDED_POLLS_MAX: u64 = 100_000;
const PAUSE_MIN: Time = MILLISECOND;
const PAUSE_MAX: Time = MILLISECOND.times(50);
/// The number of iterations of a busy loop in one time slice.
const SLICE_ITERATIONS: u32 = 16;
/// The number of such time slices in a row after which the loop is taken to compute. They have
/// 9,600 iterations, and their pauses take about 12 simulated seconds.
const LOOP_SLICES_MAX: u32 = 600;
/// After the nth of these time slices, the thread stands still for n times `LOOP_DELAY`, so that
/// the sleeps of other threads end.
const LOOP_DELAY: Time = MICROSECOND.times(100);
const LOOP_DELAY_MAX: Time = MILLISECOND.times(25);

/// What follows from one iteration of a busy loop.
#[derive(PartialEq)]
pub(super) enum Iteration {
    GoesOn,
    EndsSlice,
    /// The loop does not seem to wait for another thread, so its iterations need not be counted.
    Computes,
}

/// The state of a time slice, which lasts from the scheduler's choice of a thread until its next
/// choice.
#[derive(Clone, Default)]
struct TimeSlice {
    /// The number of system calls in the time slice, without those that take no virtual time.
    calls: u32,
    /// The time until which no other thread gets ready by itself.
    horizon: Time,
    /// Whether the time slice has ended with a poll, so that its thread may be waiting for any
    /// other.
    has_polled: bool,
}

/// The scheduler of one program.
#[derive(Clone)]
pub(super) struct Scheduler {
    behaviours: Behaviours,
    /// The random generator for the order of threads. The duration of a sync comes from it, too.
    pub random: ChaCha8Rng,
    slice: TimeSlice,
    /// How often the clock has jumped within this step, to end a sleep or a timeout of at most
    /// `BRIEF_WAIT`.
    brief_waits: u32,
    /// When the program last got input, or wrote to stdout or to a socket.
    last_activity: Time,
    /// The thread that is chosen whenever it is ready, unless the last time slice was used up or
    /// has ended with a poll.
    pub preferred: Option<Id>,
    /// If this is set, a time slice ends before one in so many system calls.
    pub switch_odds: Option<u32>,
}

/// Gives the normal priority to all `threads` that have another `priority`.
pub(super) fn reset_priority(threads: &mut Threads, priority: Priority) {
    threads.change_unindexed(&mut |thread| {
        if thread.priority == priority {
            thread.priority = Priority::Normal;
        }
    });
}

impl Scheduler {
    pub fn new(behaviours: Behaviours, seed: u64) -> Self {
        let random = ChaCha8Rng::seed_from_u64(seed);
        let slice = TimeSlice::default();
        Self {
            behaviours,
            random,
            slice,
            brief_waits: 0,
            last_activity: Time::ZERO,
            preferred: None,
            switch_odds: None,
        }
    }

    pub fn begin_step(&mut self, threads: &mut Threads) {
        self.brief_waits = 0;
        reset_priority(threads, Priority::Low);
    }

    /// Draws one of the `ready` threads, which are in ascending order, and begins its time slice.
    /// No other thread gets ready by itself before `horizon`.
    pub fn choose(&mut self, threads: &Threads, ready: &mut Vec<Id>, horizon: Time) -> Id {
        assert!(self.brief_waits <= BRIEF_WAITS_MAX, "the shim has exceeded its sleeps");
        let last =
            std::mem::replace(&mut self.slice, TimeSlice { horizon, ..TimeSlice::default() });
        let is_normal = |id: &Id| threads[id].priority == Priority::Normal;
        if !last.has_polled && last.calls < SLICE_CALLS && ready.iter().any(is_normal) {
            for (id, _) in threads.unindexed().filter(|(id, _)| !is_normal(id)) {
                if let Ok(position) = ready.binary_search(id) {
                    ready.remove(position);
                }
            }
            if let Some(preferred) = self.preferred.filter(|id| ready.contains(id)) {
                return preferred;
            }
        }
        match ready[..] {
            [only] => only,
            _ => ready[self.random.next_u32() as usize % ready.len()],
        }
    }

    /// Decides whether the clock jumps within this step, now that all `threads` wait.
    pub fn grants_brief_wait(&mut self, threads: &Threads, clock: &Clock) -> bool {
        let is_brief = |(_, thread): (&Id, &Thread)| match (thread.wake(clock), &thread.waiting) {
            (Some(wake), Some((call, _))) => wake - call.began <= BRIEF_WAIT,
            (Some(wake), None) if matches!(thread.priority, Priority::Preempted { .. }) => {
                wake - clock.now() <= BRIEF_PREEMPTION
            }
            _ => false,
        };
        let is_granted = self.brief_waits < BRIEF_WAITS_MAX && threads.unindexed().any(is_brief);
        self.brief_waits += u32::from(is_granted);
        is_granted
    }

    /// Notes that the program has had input or output, which ends the pauses of polling threads.
    pub fn note_activity(&mut self, threads: &mut Threads, now: Time) {
        self.last_activity = now;
        threads.end_pauses();
    }

    pub fn count_call(&mut self) {
        self.slice.calls += 1;
    }

    /// Whether the running thread's time slice goes on after an emulated call. A thread `is_alone`
    /// if the program has no other thread and no timer.
    pub fn keeps_slice(&mut self, is_alone: bool) -> bool {
        if self.behaviours.slices_count_calls {
            self.slice.calls < SLICE_CALLS
        } else {
            is_alone || !self.random.next_u32().is_multiple_of(PREEMPTION_ODDS)
        }
    }

    /// Whether the running thread's time slice ends before its next system call.
    pub fn draws_switch(&mut self) -> bool {
        self.switch_odds.is_some_and(|odds| self.random.next_u32().is_multiple_of(odds))
    }

    /// Counts an iteration of a busy loop, in which `thread` is at the time `now`.
    pub fn count_iteration(&mut self, thread: &mut Thread, now: Time) -> Iteration {
        thread.iterations += 1;
        match thread.iterations / SLICE_ITERATIONS {
            _ if !thread.iterations.is_multiple_of(SLICE_ITERATIONS) => Iteration::GoesOn,
            LOOP_SLICES_MAX.. => Iteration::Computes,
            slices => {
                self.slice.has_polled = true;
                thread.polling.paused_until =
                    now + LOOP_DELAY.times(slices.into()).min(LOOP_DELAY_MAX);
                Iteration::EndsSlice
            }
        }
    }

    fn end_of_pause(&self, now: Time) -> Time {
        now + (now - self.last_activity).clamp(PAUSE_MIN, PAUSE_MAX)
    }

    fn burst_max(&self, polling: &Polling, now: Time) -> u64 {
        if !self.behaviours.poll_bursts_grow || polling.empty_polls > BOUNDED_POLLS_MAX {
            return BURST_MAX;
        }
        let has_passed = |count: &i64| self.last_activity + BURST_DOUBLING.times(*count) <= now;
        BURST_MAX << (1..=8).take_while(has_passed).count()
    }

    pub fn count_empty_poll(&mut self, Thread { polling, .. }: &mut Thread, now: Time) {
        self.slice.has_polled = true;
        polling.empty_polls += 1;
        polling.burst += 1;
        if polling.empty_polls > EMPTY_POLLS_MAX && polling.burst >= self.burst_max(polling, now) {
            polling.burst = 0;
            polling.paused_until = self.end_of_pause(now);
        }
    }

    /// Notes that `thread` begins `wait`, which lasts longer if it is a sleep of a polling loop.
    pub fn count_wait(&self, thread: &mut Thread, wait: &Wait, clock: &Clock) {
        let length = clock.remaining(wait.deadline);
        let now = clock.now();
        let may_oversleep = self.behaviours.oversleeps && length <= BRIEF_WAIT;
        // A loop that only sleeps for a millisecond may be counting ticks, and is left alone.
        let short = if thread.polling.empty_polls > 0 { PAUSE_MIN } else { BRIEF_WAIT };
        let is_short_sleep = matches!(wait.event, Event::Sleep { .. }) && length <= short;
        let short_sleeps = if is_short_sleep { thread.polling.short_sleeps + 1 } else { 0 };
        let paused_until = match short_sleeps {
            0 => Time::ZERO,
            count if count > SHORT_SLEEPS_MAX => self.end_of_pause(now),
            count if may_oversleep && count.is_multiple_of(OVERSLEEP_ONE_IN) => now + OVERSLEEP,
            _ => Time::ZERO,
        };
        thread.polling = Polling { short_sleeps, paused_until, ..Polling::default() };
    }

    /// The calls and the sleeps that the shim may serve for the running `thread`. The budget has no
    /// streams and no waiters.
    pub fn fast_path_budget(&mut self, thread: &Thread) -> FastPathBudget {
        // The tracer decides about each sleep that may last longer than it is asked to.
        let slept = thread.polling.short_sleeps;
        let short_sleeps_left = SHORT_SLEEPS_MAX
            .saturating_sub(slept)
            .min(OVERSLEEP_ONE_IN - 1 - slept % OVERSLEEP_ONE_IN);
        FastPathBudget {
            calls: SLICE_CALLS.saturating_sub(self.slice.calls),
            streams: [false; 2],
            sleeps: (BRIEF_WAITS_MAX - self.brief_waits).min(short_sleeps_left),
            horizon: std::mem::take(&mut self.slice.horizon),
            waiters: Vec::new(),
        }
    }

    /// Counts what the shim has `served` for `thread`, which may have ended since.
    pub fn count_served(&mut self, thread: Option<&mut Thread>, served: &Served) {
        self.slice.calls += served.calls;
        self.brief_waits += served.sleeps;
        if let Some(thread) = thread.filter(|_| served.sleeps > 0) {
            let short_sleeps = thread.polling.short_sleeps + served.sleeps;
            thread.polling = Polling { short_sleeps, ..Polling::default() };
        }
    }
}
