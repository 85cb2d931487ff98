//! Programs that the calling thread supervises itself, which saves two context switches a step.
//!
//! This is the interface for `seedbed-programs`, and it is not stable.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::mpsc;
use std::time::Duration;

use crate::busy_loops::BusyLoops;
pub use crate::cancellation::cancel_steps_if;
pub use crate::core_files::{CoreFile, CoreFiles, Moment};
pub use crate::devices::{Boot, Devices, TestSettings};
pub use crate::namespace::{
    Mount, Namespace, UNLISTED_PREFIX, abandon_ipc_objects, backdate_directory, times_in_directory,
};
pub use crate::output::{Denial, Denied, LineCounts};
pub use crate::outside::OutsideFiles;
use crate::platform::{self, Supervisor, WatchdogHandle};
pub use crate::preemption::{Sample, SyncPoint, crate_of};
pub use crate::resources::{Resource, Resources};
use crate::stack::{Stack, WaitingThread};
pub use crate::usage::Usage;
use crate::{Launch, Output, Preemption, Site};

/// Runs `work` on a new tracer thread, while the calling thread enforces the limits.
///
/// The new thread has a table of file descriptors of its own. So `work` must neither use a file
/// that is open already, other than the standard streams, nor return one.
pub fn with_tracer<T: Send>(work: impl FnOnce(&Tracer) -> T + Send) -> io::Result<T> {
    let watchdog_handle = WatchdogHandle::default();
    let (running, ended) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        let trace = || {
            let _running = running;
            platform::Tracer::new(watchdog_handle.clone()).map(|tracer| work(&Tracer(tracer)))
        };
        let thread =
            std::thread::Builder::new().name("tracer".into()).spawn_scoped(scope, trace)?;
        watchdog_handle.until_received(&ended);
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// Whether the host refuses to turn address randomisation off, as a container does by default.
pub fn has_random_addresses() -> bool {
    platform::has_random_addresses()
}

/// Whether `name`, such as `SIGTERM`, is a signal that can be sent to a program.
pub fn is_signal(name: &str) -> bool {
    platform::is_signal(name)
}

/// The threads of those `programs` that are running, each with the index of its program.
pub fn waiting_threads(programs: &[Option<&LocalProcess>]) -> Vec<(usize, WaitingThread)> {
    platform::waiting_threads(&Vec::from_iter(programs.iter().map(|it| it.map(|it| &it.0))))
}

/// A thread that can supervise programs.
pub struct Tracer(platform::Tracer);

impl Tracer {
    /// Begins to record the stack of each preemption that a step of any program reports. This does
    /// not change a run.
    pub fn record_stacks(&self) {
        self.0.record_stacks();
    }

    /// Ends the recording, and returns the stacks of the last 500 preemptions in their order. This
    /// reads the programs' executables and libraries.
    pub fn take_stacks(&self) -> Vec<Stack> {
        self.0.take_stacks()
    }

    /// Loads a program. It runs no instruction before the first step.
    pub fn spawn(&self, launch: &Launch) -> io::Result<LocalProcess> {
        self.spawn_with(launch, Devices::default())
    }

    /// Makes a run whose time slices can end in busy loops, of which some are `known`. If the run
    /// needs other loops, one of its programs fails, and `attempt` is called again with those.
    pub fn with_busy_loops<T>(&self, known: &[Site], attempt: impl Fn(Vec<Site>) -> T) -> T {
        self.with_computations(known, &[], attempt).0
    }

    /// Like `with_busy_loops`, but saves the attempts at the `computations`, which are loops that
    /// have only computed in a similar run, unless this run then reaches a limit. Also returns the
    /// further loops of that kind.
    pub fn with_computations<T>(
        &self,
        known: &[Site],
        computations: &[Site],
        attempt: impl Fn(Vec<Site>) -> T,
    ) -> (T, Vec<Site>) {
        let mut loops = BusyLoops::new(known.to_vec());
        loops.presumed = computations.to_vec();
        loop {
            let known = loops.known.clone();
            self.0.replace_busy_loops(Some(loops));
            let result = attempt(known);
            loops = self.0.replace_busy_loops(None).expect("each step returns the loops");
            if !loops.needs_another_attempt() {
                return (result, loops.computing);
            }
        }
    }

    /// Loads a program on a machine that has `devices`. The program runs no instruction before the
    /// first step.
    pub fn spawn_with(&self, launch: &Launch, devices: Devices) -> io::Result<LocalProcess> {
        self.0.spawn(launch, devices).map(LocalProcess)
    }

    /// Loads a program like `spawn_with`, gives it the standard input of `inputs`, and records what
    /// it reads. It may be a clone of one of the `zygotes`, and may add one. The run is the same,
    /// but the start that a clone leaves out counts towards no limit on CPU time.
    ///
    /// The machine must be new, and have its private files in the directory of `inputs`.
    pub fn spawn_recorded(
        &self,
        launch: &Launch,
        devices: Devices,
        inputs: &Inputs,
        zygotes: &mut Zygotes,
    ) -> io::Result<LocalProcess> {
        self.0.spawn_recorded(launch, devices, &inputs.0, &mut zygotes.0).map(LocalProcess)
    }
}

/// The files and the standard input with which one run starts, and what it has read of them.
pub struct Inputs(Rc<platform::Inputs>);

impl Inputs {
    /// The inputs of a run whose machine has the files that are in `directory` now, and which gets
    /// these `lines`.
    pub fn new(directory: &Path, lines: &[String]) -> io::Result<Inputs> {
        platform::Inputs::new(directory, lines).map(|inputs| Inputs(inputs.into()))
    }
}

/// Stopped copies of a program that has begun to run, from which later runs are cloned.
///
/// All these runs must have one tracer, and differ only in their [`Inputs`] and in the directory of
/// their machine. So they have the same seed, and the same first step.
#[derive(Default)]
pub struct Zygotes(platform::Zygotes);

impl Zygotes {
    /// The number of runs that have started as clones.
    pub fn clones(&self) -> usize {
        self.0.clones
    }
}

/// What some runs have read that have passed. They must differ only in their [`Inputs`].
#[derive(Default)]
pub struct Passes(platform::Passes);

impl Passes {
    /// Whether a run with `inputs` would read the same as one of these runs, and so pass too.
    pub fn contains(&self, inputs: &Inputs) -> bool {
        self.0.contains(&inputs.0)
    }

    /// Adds the finished run that had `inputs`, unless it may have read something that is not
    /// recorded, or has named a file of the host for a change.
    pub fn insert(&mut self, inputs: &Inputs) {
        self.0.insert(&inputs.0);
    }
}

/// A supervised program like a [`Process`](crate::Process), but bound to the thread of its
/// [`Tracer`].
pub struct LocalProcess(Supervisor);

impl LocalProcess {
    /// Queues a line for the program's stdin. The program gets all queued lines at once, in its
    /// next step.
    pub fn queue(&mut self, line: &str) {
        self.0.queue(line);
    }

    /// Closes the program's stdin, after the lines that are queued.
    pub fn end_input(&mut self) {
        self.0.end_input();
    }

    /// Writes a core file of the program's first process, and returns the path of its executable.
    pub fn write_core(&self, path: &Path) -> io::Result<PathBuf> {
        self.0.write_core(path)
    }

    /// How often the supervisor has visited a thread while it searched among the program's threads;
    /// `None` if the program has ended. Tests measure the scheduler's cost by this count, which may
    /// differ between two runs of a seed.
    pub fn thread_visits(&self) -> Option<u64> {
        self.0.thread_visits()
    }

    /// Moves the clock to `now` unless the clock is later, and runs the program until all its
    /// threads wait.
    pub fn step(&mut self, now: u64) -> Output {
        self.0.step(now, None)
    }

    /// Takes a step like `step`, and adds the instructions that the program executes to a
    /// [`Coverage`].
    ///
    /// If one step of a program has coverage, all its steps must have it.
    pub fn step_with_coverage(&mut self, now: u64, coverage: &mut Coverage) -> Output {
        self.0.step(now, Some(&mut coverage.0))
    }

    /// Sets by how many nanoseconds the wall clock is ahead of the simulated time, like
    /// [`Process::set_clock_offset`](crate::Process::set_clock_offset).
    pub fn set_clock_offset(&mut self, offset: i64) {
        self.0.set_clock_offset(offset);
    }

    /// Sets the CPU time that each of the following steps may take.
    pub fn set_cpu_max(&mut self, cpu_max: Duration) {
        self.0.set_cpu_max(cpu_max);
    }

    /// Sends the signal with this name, such as `SIGTERM`, to the program's first process at the
    /// beginning of its next step. Nothing is sent unless [`is_signal`] accepts the name.
    pub fn signal(&mut self, name: &str) {
        self.0.signal(name);
    }

    /// Ends the program as a power loss does, so that its mutexes in mapped files stay locked.
    pub fn lose_power(mut self) {
        self.0.lose_power();
    }

    /// Adds a pending preemption. It may replace older ones.
    pub fn preempt(&mut self, preemption: Preemption) {
        self.0.preempt(preemption);
    }

    /// Adds a pending preemption, whose passes count from the next new thread, process or `exec`,
    /// as those of a coverage do. This needs [`Rules::V5`](crate::Rules::V5).
    pub fn preempt_later(&mut self, preemption: Preemption) {
        self.0.preempt_later(preemption);
    }
}

/// The instructions that some processes of one program have executed.
#[derive(Clone)]
pub struct Coverage(platform::Coverage);

/// A coverage of up to 60,000 stops, which take about a second.
impl Default for Coverage {
    fn default() -> Coverage {
        Coverage::with_stops_max(60_000)
    }
}

impl Coverage {
    /// A coverage that finds no further code after `stops_max` stops. Each new branch takes a
    /// stop, and so does each observed pass of a preemption point.
    pub fn with_stops_max(stops_max: u32) -> Coverage {
        let mut coverage = platform::Coverage::default();
        coverage.stops_max = stops_max;
        Coverage(coverage)
    }

    /// Leaves out the program's first thread, which may only run a test harness.
    pub fn skip_first_thread(&mut self) {
        self.0.skips_first_thread = true;
    }

    /// Whether the coverage has used up its stops, so that it may lack code.
    pub fn is_exhausted(&self) -> bool {
        self.0.is_exhausted()
    }

    /// The number of stops so far.
    pub fn stops(&self) -> u32 {
        self.0.stops()
    }

    /// Begins a round, in which passes are counted anew. The first one ends the warm-up, during
    /// which steps add no instruction to the coverage.
    pub fn begin(&mut self) {
        self.0.begin_round();
    }

    /// Begins another warm-up, for the processes of a further run.
    pub fn pause(&mut self) {
        self.0.has_begun = false;
    }

    /// The points at which threads have synchronised or shared memory.
    pub fn sync_points(&self) -> Vec<SyncPoint> {
        self.0.sync_points()
    }

    /// The preemption points among the executed instructions, sorted by executable and address.
    /// There are none if one thread has done all the work.
    pub fn sites(&self) -> Vec<Site> {
        self.0.sites()
    }
}
