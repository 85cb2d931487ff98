//! The part of Linux that is emulated for one program.
//!
//! This file has the state. `scheduler` picks threads, `run_loop` and `stops` run them, and
//! `preemptions` and `delays` carry out the pending ones. `tasks` has all threads and processes,
//! and `thread`, `process` and `descriptors` have the state of each one. `fast_calls` directs the
//! shim. `syscalls` has the table of all system calls, `points` finds those at which faults can
//! strike, and `guards` keeps the program within the tracer's reach. `reads` records the inputs of
//! a run, and `zygote` clones its start. The other modules handle one family of calls each.

mod address_offsets;
mod address_space;
mod async_io;
mod attribute_requests;
mod breakpoint_stops;
mod buffers;
mod busy_loops;
mod changes;
mod chroot;
mod clock_readings;
mod delays;
mod denials;
mod descriptors;
mod disk;
mod fast_calls;
mod files;
mod futex;
mod guards;
mod inspection;
mod ipc;
mod jitter;
mod locks;
mod machine;
mod namespace;
mod network;
mod path_requests;
mod pending;
mod points;
mod polls;
mod post_mortem;
mod preemptions;
mod process;
mod process_files;
mod processes;
mod reads;
mod real_proc;
mod retries;
mod robust_futexes;
mod run_loop;
mod scheduler;
mod segv_handler;
mod signal_files;
mod signals;
mod splice;
mod stops;
mod syscalls;
mod tasks;
mod test_threads;
mod thread;
mod timers;
mod user_ids;
mod zygote;

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::Child;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use nix::libc;
use nix::sys::ptrace::{self, Options};
use nix::unistd::Pid;
use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use super::behaviours::Behaviours;
use super::clock::Clock;
use super::coverage::Coverage;
use super::inputs::Inputs;
use super::shared::Shared;
use super::shim::Shim;
use super::stacks::Snapshot;
use super::tracee::Tracee;
use super::tracer_error::{TracerError, TracerResult};
use super::watchdog::SharedState;
use super::{credentials, loader, source_coverage, sys};
use crate::busy_loops::BusyLoops;
use crate::devices::Devices;
use crate::network::Interface;
use crate::point::Point;
use crate::time::Time;
use crate::usage::Usage;
use crate::{Failure, Launch, Output, Switch};
use address_offsets::AddressOffsets;
use async_io::AsyncIo;
use busy_loops::LoopHeads;
use clock_readings::ClockReadings;
use denials::Denials;
use files::Streams;
use jitter::Jitter;
use network::Sockets;
use pending::PendingPreemptions;
use process::{Image, Process};
use process_files::ProcessFile;
use retries::Retries;
use scheduler::Scheduler;
use signal_files::SignalFile;
use syscalls::Refusals;
pub(crate) use syscalls::page;
use tasks::Tasks;
use thread::{Id, Thread};
use timers::{Timer, TimerId};
pub(super) use zygote::{Zygote, ZygoteRequest};

/// The lowest virtual id of a thread. Virtual ids are above all real ones, so a call whose id is
/// not translated hits no other process.
const FIRST_ID: Id = 5_000_000;

/// The arguments of one step of a program.
pub(super) struct Step<'a> {
    /// The time to which the clock moves, unless it is later.
    pub now: Time,
    /// The clock skew: how far the program's wall clock is ahead of the simulated time.
    pub clock_offset: Time,
    /// The host's processor on which the program's threads run.
    pub cpu: usize,
    /// The CPU time that the step may take.
    pub cpu_max: Duration,
    pub busy_loops: &'a mut Option<BusyLoops>,
}

/// What the caller has sent to the program since the last step, apart from the text of lines.
#[derive(Default)]
struct Arrivals {
    /// Whether a line, the end of the input or a signal has arrived.
    has_input: bool,
    /// The signals for the first process.
    signals: Vec<i32>,
}

/// The state that lasts for one step.
#[derive(Default)]
struct CurrentStep {
    /// The host's processor on which threads run.
    cpu: usize,
    /// The CPU time that the step may take.
    cpu_max: Duration,
    /// The preemptions, resumptions and spins so far, for `Output::switches`.
    switches: Vec<Switch>,
    /// The caller's coverage, if the step has one.
    coverage: Option<Coverage>,
}

/// The emulated kernel of one program: its threads, processes, clock, timers and scheduler.
///
/// A [`Zygote`] must copy each field that a pure start can change.
pub(super) struct Kernel {
    children: Children,
    devices: Devices,
    /// The program's open Internet sockets, if it has a network interface.
    sockets: Option<Sockets>,
    /// The real path of the working directory in which the program was started.
    directory: PathBuf,
    /// The behaviours of the launch's revision of the rules.
    behaviours: Behaviours,
    /// The number of processors that the program sees.
    processors: u8,
    /// The nice value that the program has last set.
    nice: i32,
    shared: Rc<Shared>,
    clock: Clock,
    readings: ClockReadings,
    /// How far the seed moves addresses, if it does.
    address_offsets: Option<AddressOffsets>,
    shim: Shim,
    streams: Streams,
    /// The threads and processes. Its indexes keep a switch cheap among thousands of threads.
    tasks: Tasks,
    /// The program's timers, by their process and their id in it.
    timers: BTreeMap<(Id, TimerId), Timer>,
    async_io: AsyncIo,
    signal_files: Vec<SignalFile>,
    process_files: Vec<ProcessFile>,
    arrivals: Arrivals,
    /// The random generator for the random bytes that the program gets.
    entropy: ChaCha8Rng,
    scheduler: Scheduler,
    /// The delays of threads and syncs, if the machine has them.
    jitter: Option<Jitter>,
    step: CurrentStep,
    /// Whether the call that Linux is about to run may end all threads of the process.
    may_end_process: bool,
    /// A counter of the events that may have released a file lock, closed a socket or opened a
    /// named pipe.
    releases: u64,
    pending: PendingPreemptions,
    /// The loops in which a time slice can end.
    busy_loops: LoopHeads,
    /// The first thread that coverage has followed.
    first_covered: Option<Id>,
    refusals: Refusals,
    denials: Denials,
    retries: Retries,
    usage: Usage,
    /// The thread that runs, or has run last.
    current: Id,
    /// The thread and the point at which the observer has ended the last step, or ends this one.
    stopped: Option<(Id, Point)>,
    /// Whether the program ends by a power loss, at which Linux cleans nothing up.
    pub has_lost_power: bool,
    /// The tracer's snapshots of preempted threads, during a step in which it records them.
    pub snapshots: Option<Vec<Snapshot>>,
    failure: Option<Failure>,
    /// Whether any process of the program may have another root directory.
    has_called_chroot: bool,
    /// The run's inputs, if they are recorded.
    inputs: Option<Rc<Inputs>>,
    /// Where a crash test wants the process copied, so that later runs skip its start.
    zygote_request: Option<Rc<ZygoteRequest>>,
    /// In a clone that has not run yet, the thread that is in the middle of its time slice.
    cloned_thread: Option<Id>,
}

/// A guard that kills and reaps all processes of the program when it is dropped.
struct Children {
    /// The state that the tracer shares with the watchdog, which has the real ids of the processes.
    shared_state: Arc<SharedState>,
    /// The real process group of the program's processes, which none of them can leave.
    group: Pid,
}

impl Children {
    /// The guard of a program whose only process so far is `leader`, the leader of its group.
    fn of(leader: Pid) -> Self {
        let shared_state = Arc::new(SharedState::of_this_thread());
        shared_state.processes().insert(leader);
        Self { shared_state, group: leader }
    }
}

impl Drop for Children {
    fn drop(&mut self) {
        self.shared_state.kill();
        self.shared_state.processes().clear();
        while let Ok((child, status)) = sys::wait_in(self.group) {
            if libc::WIFSTOPPED(status) {
                let _ = sys::send_signal(child, None, libc::SIGKILL);
            }
        }
        credentials::restore();
    }
}

impl Drop for Kernel {
    /// Collects the source coverage. Releases the robust futexes of all threads, which a mapped
    /// file may keep for a later program.
    fn drop(&mut self) {
        self.note_hang();
        self.restore_moved_files();
        self.tasks
            .processes
            .values()
            .for_each(|process| source_coverage::collect(Tracee(process.real)));
        if self.has_lost_power {
            return;
        }
        for process in Vec::from_iter(self.tasks.processes.keys().copied()) {
            self.release_robust_futexes(process, None);
        }
    }
}

/// Starts the first process of a program, stopped before its first instruction.
fn spawn(launch: &Launch) -> io::Result<(Child, Children)> {
    let mut command = launch.command()?;
    source_coverage::discard_profile(&mut command);
    let child = sys::spawn_traced(command)?;
    let tracee = Tracee(Pid::from_raw(child.id() as i32));
    let children = Children::of(tracee.0);
    sys::wait_for(tracee.0)?;
    let options = Options::PTRACE_O_EXITKILL
        | Options::PTRACE_O_TRACESYSGOOD
        | Options::PTRACE_O_TRACESECCOMP
        | Options::PTRACE_O_TRACECLONE
        | Options::PTRACE_O_TRACEFORK
        | Options::PTRACE_O_TRACEEXEC;
    ptrace::setoptions(tracee.0, options).of_tracer("ptrace(PTRACE_SETOPTIONS)")?;
    Ok((child, children))
}

impl Kernel {
    /// Loads a program. The calling thread becomes its tracer.
    pub fn start(
        launch: &Launch,
        devices: Devices,
        inputs: Option<Rc<Inputs>>,
    ) -> io::Result<Self> {
        let (child, children) = spawn(launch)?;
        let tracee = Tracee(children.group);
        if let Some(test) = devices.test.filter(|test| test.further_tests > 0) {
            sys::multiply_open_files(tracee.0, 1 + test.further_tests as u64)?;
        }
        let reserved = loader::take_over(tracee)?;
        let behaviours = Behaviours::of(launch.rules);
        let private = devices.namespace.as_ref().and_then(|it| it.private.as_deref());
        if let Some(private) = private
            && private.follows_links
            && behaviours.has_file_identity
        {
            private.hold_only_copies(tracee, &launch.folder.canonicalize()?)?;
        }
        if inputs.is_some() {
            loader::install_marked_traps(tracee, syscalls::recorded::WATCHED.clone())?;
        }
        let is_moved = reserved > 0 || devices.test.is_some_and(|test| test.varies_addresses);
        let trapped = [syscalls::trapped(&behaviours, &devices), guards::trapped(is_moved)];
        loader::install_traps(tracee, trapped, &behaviours)?;
        let mut kernel = Self::new(launch, devices, children, Streams::of(child)?)?;
        let root = kernel.tasks.root;
        kernel.tasks.threads.insert(root, Thread::new(tracee, root));
        kernel.tasks.processes.insert(root, Process::new(tracee.0, root - 1, [root; 2]));
        kernel.inputs = inputs;
        kernel.prepare_image(root, reserved)?;
        Ok(kernel)
    }

    /// A kernel that has no process yet.
    fn new(
        launch: &Launch,
        devices: Devices,
        children: Children,
        streams: Streams,
    ) -> io::Result<Self> {
        let mut entropy = ChaCha8Rng::seed_from_u64(launch.seed);
        let root = FIRST_ID + (entropy.next_u32() % 500_000_000) as Id;
        let shared = Rc::new(Shared::new()?);
        let behaviours = Behaviours::of(launch.rules);
        let test = devices.test.unwrap_or_default();
        let mut scheduler = Scheduler::new(behaviours, entropy.next_u64());
        scheduler.preferred = test.harness_goes_first.then_some(root);
        scheduler.switch_odds = test.switch_odds;
        let kernel = Self {
            children,
            sockets: devices.interface.clone().map(Sockets::new).transpose()?,
            jitter: if devices.has_jitter { Some(Jitter::new(launch.seed)) } else { None },
            clock: Clock::new(Rc::clone(&shared), &behaviours, devices.boot)?,
            readings: ClockReadings::default(),
            address_offsets: test.varies_addresses.then(|| AddressOffsets::draw(launch.seed)),
            devices,
            directory: launch.folder.canonicalize()?,
            behaviours,
            processors: launch.processors.clamp(1, 64),
            nice: 0,
            shim: Shim::new(Rc::clone(&shared)),
            shared,
            streams,
            tasks: Tasks::new(root),
            timers: BTreeMap::new(),
            async_io: AsyncIo::default(),
            signal_files: Vec::new(),
            process_files: Vec::new(),
            arrivals: Arrivals::default(),
            scheduler,
            entropy,
            step: CurrentStep::default(),
            may_end_process: false,
            releases: 0,
            pending: PendingPreemptions::new(behaviours),
            busy_loops: LoopHeads::default(),
            first_covered: None,
            refusals: Refusals::default(),
            denials: Denials::default(),
            retries: Retries::default(),
            usage: Usage::default(),
            current: root,
            stopped: None,
            has_lost_power: false,
            snapshots: None,
            failure: None,
            has_called_chroot: false,
            inputs: None,
            zygote_request: None,
            cloned_thread: None,
        };
        kernel.children.shared_state.clock_path.get_or_init(|| kernel.shared.path());
        Ok(kernel)
    }

    pub fn shared_state(&self) -> Arc<SharedState> {
        Arc::clone(&self.children.shared_state)
    }

    pub fn queue(&mut self, line: &str) {
        self.streams.queue(line);
        self.arrivals.has_input = true;
    }

    pub fn end_input(&mut self) {
        self.streams.is_input_complete = true;
        self.arrivals.has_input = true;
    }

    pub fn queue_signal(&mut self, signal: i32) {
        self.arrivals.signals.push(signal);
        self.arrivals.has_input = true;
    }

    pub fn step(&mut self, step: Step<'_>, mut coverage: Option<&mut Coverage>) -> Output {
        self.step = CurrentStep {
            cpu: step.cpu,
            cpu_max: step.cpu_max,
            switches: Vec::new(),
            coverage: coverage.as_deref_mut().map(std::mem::take),
        };
        self.clock.set_offset(step.clock_offset);
        self.clock.advance_to(step.now);
        if self.cloned_thread.is_none() {
            self.streams.capture.reset_limits();
        }
        let has_pending_events =
            self.devices.interface.as_ref().is_some_and(Interface::has_pending_events);
        if std::mem::take(&mut self.arrivals.has_input) || has_pending_events {
            self.note_activity();
        }
        self.pending.begin_step();
        self.busy_loops.of_run = step.busy_loops.take();
        self.busy_loops.of_run.iter_mut().for_each(|loops| loops.steps += 1);
        let wake = self.attend(|it| it.send_queued_signals().and_then(|()| it.run_until_idle()));
        let wake = wake.unwrap_or_else(|error| {
            self.failure.get_or_insert(match error {
                // Nothing else takes a thread out of a ptrace stop.
                nix::Error::ESRCH => Failure::Killed(libc::SIGKILL),
                _ => Failure::Unsupervised(error.to_string()),
            });
            None
        });
        if self.failure.is_none() {
            self.tasks.assert_invariants();
        }
        *step.busy_loops = self.busy_loops.of_run.take();
        self.inputs.iter().for_each(|inputs| inputs.end_start());
        if let Some((borrowed, extended)) = coverage.zip(self.step.coverage.take()) {
            *borrowed = extended;
        }
        if self.behaviours.exit_ends_line && matches!(self.failure, Some(Failure::Exited(_))) {
            self.streams.capture.end_line();
        }
        let wake = wake.map(Time::unsigned_nanos);
        Output {
            wake,
            failure: self.failure.clone(),
            unsupported_call: self.refusals.last(),
            refused_calls: self.refusals.take(),
            switches: std::mem::take(&mut self.step.switches),
            denials: self.denials.recent(),
            usage: self.devices.calls_max.map(|_| self.usage).unwrap_or_default(),
            retried_call: self.retries.retried_call(),
            point: self.stopped.as_ref().map(|(_, point)| point.clone()),
            has_other_processes: self.tasks.processes.keys().any(|id| *id != self.tasks.root),
            ..self.streams.capture.take()
        }
    }

    /// Runs `work` on the program. An error of the tracer's own calls becomes the program's
    /// failure, in the place of any that has followed from it.
    fn attend<T>(&mut self, work: impl FnOnce(&mut Kernel) -> T) -> T {
        TracerError::take();
        let result = work(self);
        credentials::restore();
        if let Some(error) = TracerError::take() {
            self.failure = Some(Failure::Unsupervised(error.to_string()));
        }
        result
    }

    fn prepare_image(&mut self, process: Id, reserved: u64) -> nix::Result<()> {
        let tracee = Tracee(self.process(process)?.real);
        let mut random = [0; 16];
        self.entropy.fill_bytes(&mut random);
        let stack_offset = self.address_offsets.map_or(0, |offsets| offsets.stack);
        let (shared, shims) =
            loader::prepare_image(tracee, &self.shared, &self.behaviours, &random, stack_offset)
                .of_tracer("mapping the virtual clock")?;
        self.process(process)?.set_image(Image { shared, shims, reserved, ..Image::default() });
        self.devices.namespace.iter().for_each(|namespace| namespace.note_executable(tracee));
        self.record_image(tracee);
        self.watch_panics();
        Ok(())
    }

    /// The generator from which the running thread is about to take `length` random bytes.
    fn entropy(&mut self, length: usize) -> &mut ChaCha8Rng {
        if !self.is_harness_thread(self.current) {
            self.usage.random_bytes += length as u64;
        }
        &mut self.entropy
    }

    fn random_bytes(&mut self, length: usize) -> Vec<u8> {
        let mut bytes = vec![0; length];
        self.entropy(length).fill_bytes(&mut bytes);
        bytes
    }

    fn thread(&mut self, id: Id) -> nix::Result<&mut Thread> {
        self.tasks.threads.get_mut(&id).ok_or(nix::Error::ESRCH)
    }

    fn process(&mut self, id: Id) -> nix::Result<&mut Process> {
        self.tasks.processes.get_mut(&id).ok_or(nix::Error::ESRCH)
    }
}
