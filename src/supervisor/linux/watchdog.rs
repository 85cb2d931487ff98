//! Limits the CPU time of a step and the memory of a program, and interrupts possible spins.

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use nix::libc;
use nix::time::{ClockId, clock_getcpuclockid};
use nix::unistd::{Pid, gettid};
use seedbed_support::small::{SmallMap, SmallSet};

use super::clock::Snapshot;
use super::tracee::ProcFile;
use super::{credentials, sys};
use crate::cancellation::is_cancelled;
use crate::{Failure, Launch, Output, Switch};

/// The time between two checks of a long step.
const INTERVAL: Duration = Duration::from_millis(10);
/// The time between two checks while the program gets little CPU time, as on a busy host. A check
/// reads `/proc`, so at a fixed rate a run would cost more the longer it waits for a processor.
const INTERVAL_MAX: Duration = Duration::from_millis(80);
/// The interval at which the watchdog looks at the running thread, once the program has spun.
const SPIN_INTERVAL: Duration = Duration::from_micros(400);
/// The total real time of steps after which memory is checked at the end of a step.
const MEMORY_INTERVAL: Duration = Duration::from_millis(5);
/// The real time for which a count of shared pages is trusted. For a count, Linux walks the page
/// tables.
const EXACT_COUNT_INTERVAL: Duration = Duration::from_millis(100);
/// The least extra CPU time that a step gets, with preemption, once it has exceeded its CPU limit.
const EXTRA_CPU_MIN: Duration = Duration::from_millis(200);
/// The CPU time that a stop at a breakpoint may take without counting towards the limit.
const STOP_TIME: Duration = Duration::from_micros(100);
/// The most CPU time of one step that is discounted for its stops.
const DISCOUNT_MAX: Duration = Duration::from_secs(5);

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The handle through which another thread reaches the watchdog of the program that a tracer is
/// stepping. It is empty between steps.
#[derive(Clone, Debug, Default)]
pub(crate) struct WatchdogHandle(Arc<Mutex<Option<Arc<Watchdog>>>>);

impl WatchdogHandle {
    pub(super) fn begin_step(&self, watchdog: &Arc<Watchdog>, cpu_max: Duration) {
        *lock(&watchdog.step) = Step::new(cpu_max);
        *lock(&self.0) = Some(Arc::clone(watchdog));
    }

    pub(super) fn end_step(&self) {
        *lock(&self.0) = None;
    }

    /// Enforces the limits of the tracer's steps until `receiver` gets a value, and returns that;
    /// `None` if the sender is gone.
    pub fn until_received<T>(&self, receiver: &Receiver<T>) -> Option<T> {
        let mut checked = Instant::now();
        let (mut interval, mut check_interval) = (INTERVAL, INTERVAL);
        loop {
            match receiver.recv_timeout(interval) {
                Err(RecvTimeoutError::Timeout) => {}
                result => return result.ok(),
            }
            let Some(watchdog) = &*lock(&self.0) else { continue };
            if checked.elapsed() >= check_interval {
                checked = Instant::now();
                check_interval = watchdog.check(check_interval);
            }
            watchdog.shared_state.interrupt();
            interval = if watchdog.shared_state.has_spun.load(Relaxed) {
                SPIN_INTERVAL
            } else {
                check_interval
            };
        }
    }
}

/// A program's thread between its resumption and its next stop.
#[derive(Debug)]
struct Running {
    process: Pid,
    thread: Pid,
    /// Whether the thread was already running at the watchdog's last look.
    was_seen: bool,
    /// Whether the watchdog has sent the thread `SIGSTOP`.
    is_interrupted: bool,
}

/// The state of one program that its tracer shares with its watchdog. All ids are real ones.
#[derive(Debug)]
pub(super) struct SharedState {
    tracer: Pid,
    processes: Mutex<SmallSet<Pid>>,
    running: Mutex<Option<Running>>,
    /// The path at which the watchdog can read the program's virtual clock.
    pub clock_path: OnceLock<String>,
    /// Whether the step has exceeded its CPU limit, so that the watchdog preempts its threads.
    is_over_cpu_limit: AtomicBool,
    /// Whether the program had a second thread, other than one that waits for a child, when a
    /// thread was preempted for exceeding the CPU limit.
    is_contended: AtomicBool,
    /// Whether a thread of the program has ever been found to spin.
    has_spun: AtomicBool,
    /// Whether the running thread has long made no system call, while another one is ready.
    pub is_starving: AtomicBool,
    /// Whether the program has taken an eighth of its free memory, while the running thread ran.
    pub is_memory_filling: AtomicBool,
    /// The resident bytes at the first check since the last trapped system call.
    resident_at_call: Mutex<Option<u64>>,
    /// The number of stops since the last check whose CPU time is not the program's fault.
    discounted_stops: AtomicU32,
}

impl SharedState {
    pub fn of_this_thread() -> Self {
        let (processes, running, clock_path, is_over_cpu_limit, is_contended, has_spun) =
            Default::default();
        Self {
            tracer: gettid(),
            processes,
            running,
            clock_path,
            is_over_cpu_limit,
            is_contended,
            has_spun,
            is_starving: false.into(),
            is_memory_filling: false.into(),
            resident_at_call: Mutex::default(),
            discounted_stops: 0.into(),
        }
    }

    /// Notes that the running thread has made a trapped system call, or has lost the processor.
    pub fn end_computation(&self) {
        self.is_starving.store(false, Relaxed);
        self.is_memory_filling.store(false, Relaxed);
        *lock(&self.resident_at_call) = None;
    }

    pub fn discount_stop(&self) {
        self.discounted_stops.fetch_add(1, Relaxed);
    }

    pub fn is_over_cpu_limit(&self) -> bool {
        self.is_over_cpu_limit.load(Relaxed)
    }

    pub fn is_contended(&self) -> bool {
        self.is_contended.load(Relaxed)
    }

    pub fn set_contended(&self) {
        self.is_contended.store(true, Relaxed);
    }

    pub fn set_spun(&self) {
        self.has_spun.store(true, Relaxed);
    }

    /// Stops the running thread with `SIGSTOP`, if it has run since the watchdog's last look, or
    /// the step has exceeded its CPU limit.
    fn interrupt(&self) {
        let Some(running) = &mut *lock(&self.running) else { return };
        let is_due = std::mem::replace(&mut running.was_seen, true) || self.is_over_cpu_limit();
        if is_due && !running.is_interrupted && state_of(running.thread).as_deref() == Some("R") {
            let sent = sys::send_signal(running.process, Some(running.thread), libc::SIGSTOP);
            running.is_interrupted = sent.is_ok();
        }
    }

    pub fn processes(&self) -> MutexGuard<'_, SmallSet<Pid>> {
        lock(&self.processes)
    }

    pub fn begin_running(&self, process: Pid, thread: Pid) {
        let running = Running { process, thread, was_seen: false, is_interrupted: false };
        *lock(&self.running) = Some(running);
    }

    /// Notes that the running thread has stopped. Returns whether the watchdog has sent it
    /// `SIGSTOP`, for which it may not have stopped yet.
    pub fn end_running(&self) -> bool {
        lock(&self.running).take().is_some_and(|running| running.is_interrupted)
    }

    /// Releases the threads of killed processes. The tracer may be waiting for the first of them.
    fn release_zombies(&self) {
        let is_zombie = |thread: &Pid| state_of(*thread).as_deref() == Some("Z");
        for process in self.processes().iter().filter(|process| is_zombie(process)) {
            let tasks = std::fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten();
            let ids = tasks.filter_map(|task| task.ok()?.file_name().to_str()?.parse().ok());
            let others = ids.map(Pid::from_raw).filter(|thread| thread != process);
            others.filter(is_zombie).for_each(sys::release);
        }
    }

    pub fn kill(&self) {
        for process in self.processes().iter() {
            let _ = sys::send_signal(*process, None, libc::SIGKILL);
        }
    }

    fn cpu_times(&self) -> SmallMap<ClockId, Duration> {
        // This is how Linux numbers the CPU clock of a thread.
        let mut clocks = vec![ClockId::from_raw((!self.tracer.as_raw() << 3) | 6)];
        clocks.extend(self.processes().iter().flat_map(|process| clock_getcpuclockid(*process)));
        clocks.into_iter().filter_map(|clock| Some((clock, clock.now().ok()?.into()))).collect()
    }

    fn clock(&self) -> Option<Snapshot> {
        Snapshot::take(self.clock_path.get()?)
    }

    fn is_asleep(&self) -> bool {
        let running = lock(&self.running).as_ref().map(|running| running.thread);
        running.and_then(state_of).as_deref() == Some("S")
    }
}

/// The letter by which Linux says whether `thread` runs (`R`), sleeps (`S`) or has ended (`Z`).
fn state_of(thread: Pid) -> Option<String> {
    ProcFile::read(thread, "status").field("State").map(str::to_owned)
}

/// The watchdog's measurements of the current step.
#[derive(Debug)]
struct Step {
    began: Instant,
    /// The CPU time that the step may take.
    cpu_max: Duration,
    /// The CPU clocks of the tracer and the program's processes at the last check. Counting begins
    /// with the first check.
    cpu_times: Option<SmallMap<ClockId, Duration>>,
    /// The CPU time that the step has taken since its first check.
    computed: Duration,
    /// The further CPU time that has gone into stops.
    discounted: Duration,
    /// The real time for which the running thread has slept in Linux while no CPU time passed.
    blocked: Duration,
    /// The program's clock when the step had used an eighth of its CPU time.
    early_clock: Option<Snapshot>,
    /// The limit that the step has exceeded, for which the program is killed.
    exceeded: Option<Failure>,
}

impl Step {
    fn new(cpu_max: Duration) -> Self {
        let (cpu_times, computed, discounted, blocked, early_clock, exceeded) = Default::default();
        Self {
            began: Instant::now(),
            cpu_max,
            cpu_times,
            computed,
            discounted,
            blocked,
            early_clock,
            exceeded,
        }
    }
}

/// The enforcer of one program's limits on CPU time and memory.
#[derive(Debug)]
pub(super) struct Watchdog {
    /// The state that the watchdog shares with the program's tracer.
    shared_state: Arc<SharedState>,
    memory_max: u64,
    step: Mutex<Step>,
    /// The real time that steps have taken since memory was last sampled at the end of one.
    since_memory_check: Mutex<Duration>,
    /// When the pages that the program's processes share were last counted, and the bytes that the
    /// sum of their resident sets then had too many.
    last_exact_count: Mutex<Option<(Instant, u64)>>,
}

impl Watchdog {
    pub fn new(launch: &Launch, shared_state: Arc<SharedState>) -> Self {
        Self {
            shared_state,
            memory_max: launch.memory_max,
            step: Mutex::new(Step::new(launch.cpu_max)),
            since_memory_check: Mutex::default(),
            last_exact_count: Mutex::default(),
        }
    }

    /// Enforces the limits, one `interval` after the last check. Returns the next interval, in
    /// which the program should get about `INTERVAL` of CPU time.
    fn check(&self, interval: Duration) -> Duration {
        let mut step = lock(&self.step);
        if step.began.elapsed() < INTERVAL / 2 {
            return interval;
        }
        let computed_before = step.cpu_times.is_some().then_some(step.computed);
        if step.exceeded.is_none() {
            step.exceeded = self.exceeded_limit(&mut step, interval);
        }
        if step.exceeded.is_some() {
            self.shared_state.kill();
        }
        self.shared_state.release_zombies();
        match computed_before.map(|before| step.computed - before) {
            Some(computed) if computed < INTERVAL / 2 => (interval * 2).min(INTERVAL_MAX),
            Some(computed) if computed > INTERVAL => {
                interval.mul_f64(INTERVAL.div_duration_f64(computed)).max(INTERVAL)
            }
            _ => interval,
        }
    }

    fn exceeded_limit(&self, step: &mut Step, interval: Duration) -> Option<Failure> {
        if is_cancelled() {
            return Some(Failure::Unsupervised("the step is cancelled".to_owned()));
        }
        let times = self.shared_state.cpu_times();
        let discount = STOP_TIME * self.shared_state.discounted_stops.swap(0, Relaxed);
        if let Some(before) = &step.cpu_times {
            let earlier = |clock| before.get(clock).copied().unwrap_or_default();
            let spent = times.iter().map(|(clock, time)| time.saturating_sub(earlier(clock)));
            let spent: Duration = spent.sum();
            let discount = discount.min(spent).min(DISCOUNT_MAX - step.discounted);
            step.discounted += discount;
            step.computed += spent - discount;
            let is_blocked = *before == times && self.shared_state.is_asleep();
            step.blocked = if is_blocked { step.blocked + interval } else { Duration::ZERO };
        }
        step.cpu_times = Some(times);
        if step.computed > step.cpu_max / 8 {
            step.early_clock = step.early_clock.or_else(|| self.shared_state.clock());
        }
        if step.computed > step.cpu_max {
            if !self.shared_state.is_over_cpu_limit() && self.measures_speed(step) {
                return Some(Failure::FrozenClock(step.cpu_max));
            }
            self.shared_state.is_over_cpu_limit.store(true, Relaxed);
        }
        if step.computed > step.cpu_max + (step.cpu_max / 4).max(EXTRA_CPU_MIN) {
            Some(Failure::CpuLimit(step.cpu_max))
        } else if step.blocked > step.cpu_max {
            Some(Failure::Blocked)
        } else {
            self.check_memory()
        }
    }

    /// Whether the program seems to be in a loop that measures its own speed.
    ///
    /// A loop that doubles its work until the clock shows a difference still reads the clock late
    /// in the step, but rarely. An endless loop reads it all the time, or never.
    fn measures_speed(&self, step: &Step) -> bool {
        let snapshots = self.shared_state.clock().zip(step.early_clock);
        snapshots.is_some_and(|(late, early)| late.has_few_reads_since(early))
    }

    /// The failure of the current step, if the step has exceeded its CPU limit. The failure is a
    /// spin if `has_progressed` holds and the program has several threads.
    fn cpu_failure(&self, step: &Step, has_progressed: bool) -> Option<Failure> {
        let is_spin = has_progressed && self.shared_state.is_contended();
        let failure = if is_spin { Failure::Spinning } else { Failure::CpuLimit };
        self.shared_state.is_over_cpu_limit().then(|| failure(step.cpu_max))
    }

    /// The failure that ends the program, if the step that has just given `output` has one.
    pub fn failure_of_step(&self, output: &Output) -> Option<Failure> {
        let step = lock(&self.step);
        let has_spins = output.switches.iter().any(|it| matches!(it, Switch::Spins { .. }));
        match step.exceeded.as_ref().or(output.failure.as_ref()).cloned() {
            // The CPU time has gone into noticing the spins.
            Some(Failure::CpuLimit(_)) if has_spins => Some(Failure::Spinning(step.cpu_max)),
            // A thread that has written a request may spin until another one reads the response.
            Some(Failure::CpuLimit(_)) => self.cpu_failure(&step, !output.stdout.is_empty()),
            Some(limit) if limit.is_resource_limit() || limit.is_supervisor_limit() => Some(limit),
            other => self.cpu_failure(&step, true).or(other).or_else(|| self.sample_memory(&step)),
        }
    }

    fn sample_memory(&self, step: &Step) -> Option<Failure> {
        let mut since_check = lock(&self.since_memory_check);
        *since_check += step.began.elapsed();
        if *since_check <= MEMORY_INTERVAL {
            return None;
        }
        *since_check = Duration::ZERO;
        let failure = self.check_memory();
        credentials::restore();
        failure
    }

    fn check_memory(&self) -> Option<Failure> {
        let processes = self.shared_state.processes().clone();
        let statuses = Vec::from_iter(processes.iter().map(|it| ProcFile::read(*it, "status")));
        let bytes = |file: &ProcFile, name| 1024 * file.number(name, 10).unwrap_or(0);
        let mut resident: u64 = statuses.iter().map(|status| bytes(status, "VmRSS")).sum();
        if resident > self.memory_max && processes.len() > 1 {
            let mut last = lock(&self.last_exact_count);
            let recent = last.filter(|(time, _)| time.elapsed() < EXACT_COUNT_INTERVAL);
            if recent.is_some_and(|(_, excess)| resident.saturating_sub(excess) <= self.memory_max)
            {
                return None;
            }
            // A shared page counts once. The proportional size of files would also depend on what
            // other programs have mapped, so the files are those of the process that has the most.
            let files = statuses.iter().map(|status| bytes(status, "RssFile")).max().unwrap_or(0);
            let own = processes.iter().map(|process| {
                let read = || ProcFile::read(*process, "smaps_rollup");
                let is_barred = credentials::may_lose_access();
                let sizes =
                    if is_barred { credentials::as_owner_of(*process, read) } else { read() };
                bytes(&sizes, "Pss_Anon") + bytes(&sizes, "Pss_Shmem")
            });
            let exact = files + own.sum::<u64>();
            *last = Some((Instant::now(), resident.saturating_sub(exact)));
            resident = exact;
        }
        let state = &self.shared_state;
        let before = *lock(&state.resident_at_call).get_or_insert(resident);
        let is_filling =
            resident.saturating_sub(before) > self.memory_max.saturating_sub(before) / 8;
        state.is_memory_filling.store(is_filling, Relaxed);
        let is_starving = state.is_starving.load(Relaxed);
        let failure = if is_starving { Failure::Starvation } else { Failure::MemoryLimit };
        (resident > self.memory_max).then(|| failure(self.memory_max))
    }
}
