//! The supervisor on Linux.
//!
//! A tracer thread runs the [`Kernel`] of each of its programs. It waits only for its own children,
//! and has its own table of file descriptors, so the programs of different tracers cannot affect
//! each other. Another thread enforces the limits of the current step, through a
//! [`WatchdogHandle`].

mod abi;
mod affinity;
mod arch;
mod behaviours;
mod breakpoints;
mod call_stops;
mod callers;
mod clock;
mod core_file;
mod coverage;
mod credentials;
mod descriptor_passing;
mod displaced;
mod file_cache;
mod go_functions;
mod initial_stack;
mod injection;
mod inputs;
mod kernel;
mod layout;
mod loader;
mod mappings;
mod patches;
mod seccomp;
mod shared;
mod shim;
mod sites;
mod source_coverage;
mod spin;
mod stacks;
mod symbols;
mod sys;
mod tracee;
mod tracer_error;
mod vdso_layout;
mod watchdog;
mod zygotes;

use std::cell::RefCell;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use nix::sys::personality::{self, Persona};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::Signal;

use crate::busy_loops::BusyLoops;
use crate::devices::Devices;
use crate::stack::{Stack, WaitingThread};
use crate::time::Time;
use crate::{Failure, Launch, Output, Preemption};
use affinity::Affinity;
pub(crate) use coverage::Coverage;
pub(crate) use inputs::{Inputs, Passes};
pub(crate) use kernel::page as syscall_page;
use kernel::{Kernel, Step};
use stacks::Snapshot;
use tracer_error::{TracerResult, checked_start};
use watchdog::Watchdog;
pub(crate) use watchdog::WatchdogHandle;
pub(crate) use zygotes::Zygotes;

/// The state of a tracer thread, which the programs that it supervises share.
#[derive(Clone)]
pub(crate) struct Tracer {
    /// The watchdog's handle, in which the tracer announces each step.
    watchdog_handle: WatchdogHandle,
    affinity: Rc<Affinity>,
    /// The busy loops of the current run, if its time slices may end in them.
    busy_loops: Rc<RefCell<Option<BusyLoops>>>,
    /// The last preempted threads of all programs, while their stacks are recorded.
    snapshots: Rc<RefCell<Option<Vec<Snapshot>>>>,
}

impl Tracer {
    /// Makes the calling thread a tracer. The thread must be new, since it loses all file
    /// descriptors except the standard streams.
    pub fn new(watchdog_handle: WatchdogHandle) -> io::Result<Self> {
        checked_start(|| Ok(sys::unshare_descriptors().of_tracer("close_range")?))?;
        // Each program takes a dozen descriptors or more, and the usual soft limit is 1,024.
        let (_, hard) = getrlimit(Resource::RLIMIT_NOFILE)?;
        let _ = setrlimit(Resource::RLIMIT_NOFILE, hard, hard);
        Ok(Self {
            watchdog_handle,
            affinity: Rc::new(Affinity::new()),
            busy_loops: Rc::default(),
            snapshots: Rc::default(),
        })
    }

    pub fn record_stacks(&self) {
        self.snapshots.replace(Some(Vec::new()));
    }

    pub fn take_stacks(&self) -> Vec<Stack> {
        stacks::of(&self.snapshots.take().unwrap_or_default())
    }

    pub fn spawn(&self, launch: &Launch, devices: Devices) -> io::Result<Supervisor> {
        let kernel = checked_start(|| Kernel::start(launch, devices, None))?;
        Ok(self.supervise(launch, kernel))
    }

    pub fn spawn_recorded(
        &self,
        launch: &Launch,
        devices: Devices,
        inputs: &Rc<Inputs>,
        zygotes: &mut Zygotes,
    ) -> io::Result<Supervisor> {
        Ok(self.supervise(launch, zygotes.start(launch, devices, inputs)?))
    }

    pub fn replace_busy_loops(&self, loops: Option<BusyLoops>) -> Option<BusyLoops> {
        self.busy_loops.replace(loops)
    }

    fn supervise(&self, launch: &Launch, kernel: Kernel) -> Supervisor {
        let watchdog = Arc::new(Watchdog::new(launch, kernel.shared_state()));
        Supervisor {
            tracer: self.clone(),
            kernel: Ok(kernel),
            watchdog,
            clock_offset: Time::ZERO,
            cpu_max: launch.cpu_max,
        }
    }
}

/// One supervised program, with its emulated kernel and its watchdog.
pub(crate) struct Supervisor {
    tracer: Tracer,
    /// The program's kernel, or the failure that has ended the program. Replacing the kernel kills
    /// the program's processes.
    kernel: Result<Kernel, Failure>,
    watchdog: Arc<Watchdog>,
    /// The clock skew of the next step: how far the wall clock is ahead of the simulated time.
    clock_offset: Time,
    /// The CPU time that the next step may take.
    cpu_max: Duration,
}

pub(crate) fn has_random_addresses() -> bool {
    // The personality belongs to the thread.
    let probe = std::thread::spawn(|| personality::set(Persona::ADDR_NO_RANDOMIZE).is_err());
    probe.join().unwrap_or(false)
}

/// Whether `name`, such as `SIGTERM`, is a signal.
pub(crate) fn is_signal(name: &str) -> bool {
    name.parse::<Signal>().is_ok()
}

pub(crate) fn waiting_threads(programs: &[Option<&Supervisor>]) -> Vec<(usize, WaitingThread)> {
    let programs = programs.iter().copied().enumerate();
    let kernels = programs.filter_map(|(index, it)| Some((index, it?.kernel.as_ref().ok()?)));
    Kernel::waiting_threads(&Vec::from_iter(kernels))
}

impl Supervisor {
    pub fn queue(&mut self, line: &str) {
        if let Ok(kernel) = &mut self.kernel {
            kernel.queue(line);
        }
    }

    pub fn end_input(&mut self) {
        if let Ok(kernel) = &mut self.kernel {
            kernel.end_input();
        }
    }

    pub fn write_core(&self, path: &Path) -> io::Result<PathBuf> {
        match &self.kernel {
            Ok(kernel) => kernel.write_core(path),
            Err(failure) => Err(io::Error::other(format!("the program {failure}"))),
        }
    }

    pub fn thread_visits(&self) -> Option<u64> {
        self.kernel.as_ref().ok().map(Kernel::thread_visits)
    }

    pub fn set_clock_offset(&mut self, offset: i64) {
        self.clock_offset = Time::from_nanos(offset);
    }

    pub fn set_cpu_max(&mut self, cpu_max: Duration) {
        self.cpu_max = cpu_max;
    }

    pub fn signal(&mut self, name: &str) {
        if let (Ok(kernel), Ok(signal)) = (&mut self.kernel, name.parse::<Signal>()) {
            kernel.queue_signal(signal as i32);
        }
    }

    pub fn lose_power(&mut self) {
        if let Ok(kernel) = &mut self.kernel {
            kernel.has_lost_power = true;
        }
    }

    pub fn preempt(&mut self, preemption: Preemption) {
        if let Ok(kernel) = &mut self.kernel {
            kernel.arm_preemption(preemption);
        }
    }

    pub fn preempt_later(&mut self, preemption: Preemption) {
        if let Ok(kernel) = &mut self.kernel {
            kernel.add_unarmed_preemption(preemption);
        }
    }

    pub fn step(&mut self, now: u64, coverage: Option<&mut Coverage>) -> Output {
        let kernel = match &mut self.kernel {
            Ok(kernel) => kernel,
            Err(failure) => return Output { failure: Some(failure.clone()), ..Output::default() },
        };
        let cpu = self.tracer.affinity.processor_of_step();
        let (now, clock_offset, cpu_max) =
            (Time::since_start(now), self.clock_offset, self.cpu_max);
        kernel.snapshots = self.tracer.snapshots.take();
        self.tracer.watchdog_handle.begin_step(&self.watchdog, cpu_max);
        let busy_loops = &mut self.tracer.busy_loops.borrow_mut();
        let mut output =
            kernel.step(Step { now, clock_offset, cpu, cpu_max, busy_loops }, coverage);
        self.tracer.watchdog_handle.end_step();
        self.tracer.snapshots.replace(kernel.snapshots.take());
        output.failure = self.watchdog.failure_of_step(&output);
        if let Some(failure) = &output.failure {
            busy_loops.iter_mut().for_each(|it| it.note_failure(failure));
            output.wake = None;
            self.kernel = Err(failure.clone());
        }
        output
    }
}
