//! Zygotes: stopped copies of a program that has begun to run, from which later runs are cloned.
//!
//! The *pure start* of a run is the part of its first step in which it only computes, reads, prints
//! and starts threads and processes. A zygote is made before one of these calls. A clone goes on
//! with that call, on a machine whose files give the same answers to all that the start has read.
//! This is AFL's deferred fork server, with rr's way of recreating threads.
//!
//! This file copies the emulated kernel. `forks` copies the processes, `threads` their threads and
//! `open_files` their descriptors. `machine_state` has what the start has left in its namespace.

mod forks;
mod machine_state;
mod open_files;
mod threads;

use std::cell::Cell;
use std::io;
use std::rc::Rc;

use rand_chacha::ChaCha8Rng;

use super::denials::Denials;
use super::files::{INPUT_CAPACITY, Streams};
use super::retries::Retries;
use super::scheduler::Scheduler;
use super::syscalls::Refusals;
use super::tasks::Zombie;
use super::thread::{Id, Syscall};
use super::{Children, Kernel};
use crate::Launch;
use crate::devices::Devices;
use crate::linux::inputs::{Inputs, Query, Record};
use crate::linux::tracer_error::{TracerError, checked_start};
use crate::usage::Usage;
use forks::SavedProcess;
use machine_state::MachineState;
use open_files::OpenFiles;

/// The error for a program that has something which a clone would lack.
fn unclonable() -> io::Error {
    io::ErrorKind::Unsupported.into()
}

fn require(is_clonable: bool) -> io::Result<()> {
    if is_clonable { Ok(()) } else { Err(unclonable()) }
}

/// A request to a run to leave a zygote.
pub struct ZygoteRequest {
    /// The number of the system call before which the zygote is made.
    pub call: u64,
    pub zygote: Cell<Option<Zygote>>,
}

/// The fields of a [`Kernel`] that a pure start changes, and that refer to nothing real.
#[derive(Clone)]
struct KernelState {
    stubs: Vec<Vec<u8>>,
    zombies: Vec<Zombie>,
    last_id: Id,
    entropy: ChaCha8Rng,
    scheduler: Scheduler,
    releases: u64,
    refusals: Refusals,
    denials: Denials,
    retries: Retries,
    usage: Usage,
}

impl KernelState {
    fn of(kernel: &Kernel) -> Self {
        Self {
            stubs: kernel.shim.stubs.clone(),
            zombies: kernel.tasks.zombies.clone(),
            last_id: kernel.tasks.last_id,
            entropy: kernel.entropy.clone(),
            scheduler: kernel.scheduler.clone(),
            releases: kernel.releases,
            refusals: kernel.refusals.clone(),
            denials: kernel.denials.clone(),
            retries: kernel.retries.clone(),
            usage: kernel.usage,
        }
    }

    fn restore(self, kernel: &mut Kernel) {
        kernel.shim.stubs = self.stubs;
        kernel.tasks.zombies = self.zombies;
        kernel.tasks.last_id = self.last_id;
        kernel.entropy = self.entropy;
        kernel.scheduler = self.scheduler;
        kernel.releases = self.releases;
        kernel.refusals = self.refusals;
        kernel.denials = self.denials;
        kernel.retries = self.retries;
        kernel.usage = self.usage;
    }
}

/// A stopped copy of a program. Dropping it kills its processes.
pub struct Zygote {
    record: Record,
    kernel: KernelState,
    /// The contents of the shared memory, which has the clock.
    shared: Vec<u8>,
    machine: MachineState,
    files: OpenFiles,
    processes: Vec<SavedProcess>,
    /// The system call with which a clone goes on.
    next_call: Syscall,
}

impl Zygote {
    fn of(kernel: &Kernel, inputs: &Inputs, next_call: &Syscall) -> io::Result<Self> {
        let Devices { disk, observer, has_jitter, outside, test, .. } = &kernel.devices;
        require(test.is_none())?;
        require(outside.as_ref().is_none_or(|outside| outside.watched_reads().is_empty()))?;
        require(
            disk.is_none() && observer.is_none() && !has_jitter && kernel.step.coverage.is_none(),
        )?;
        require(kernel.pending.is_empty() && kernel.step.switches.is_empty())?;
        require(inputs.is_starting() && !kernel.children.shared_state.is_over_cpu_limit())?;
        let (machine, shared) = (MachineState::of(kernel, inputs)?, kernel.shared.contents()?);
        let files = OpenFiles::of(kernel, inputs)?;
        let mut processes = Vec::new();
        for id in kernel.tasks.processes.keys() {
            processes.push(SavedProcess::of(kernel, *id, inputs)?);
        }
        let (record, kernel) = (inputs.record.borrow().clone(), KernelState::of(kernel));
        Ok(Self { record, kernel, shared, machine, files, processes, next_call: *next_call })
    }

    /// The number of the system call with which a clone goes on.
    pub fn call(&self) -> u64 {
        self.record.calls
    }

    /// Whether a run with `inputs` would get to where this zygote is.
    pub fn fits(&self, inputs: &Inputs) -> bool {
        self.record.last_common_call(inputs) == self.call()
    }

    /// Creates a clone for `inputs`, which this zygote must fit. If that fails, the machine is as
    /// it was before.
    pub fn spawn(
        &self,
        launch: &Launch,
        devices: Devices,
        inputs: &Rc<Inputs>,
    ) -> io::Result<Kernel> {
        let directory = &inputs.state.directory;
        let created = checked_start(|| {
            self.machine.create_files(directory)?;
            self.clone_processes(launch, devices, inputs)
        });
        let (mut kernel, files) = created.inspect_err(|_| self.machine.remove_files(directory))?;
        self.machine.restore(&kernel, &files);
        self.kernel.clone().restore(&mut kernel);
        for (stream, bytes) in &self.record.output {
            // The original has stayed within the limits with the same output.
            let _ = kernel.streams.capture.push(*stream, bytes);
        }
        if let Some(outside) = &kernel.devices.outside {
            self.record.files_read.iter().for_each(|file| outside.note_read(*file));
        }
        inputs.record.replace(self.record.clone());
        kernel.inputs = Some(Rc::clone(inputs));
        Ok(kernel)
    }

    fn clone_processes(
        &self,
        launch: &Launch,
        devices: Devices,
        inputs: &Inputs,
    ) -> io::Result<(Kernel, Vec<open_files::Replacement>)> {
        let (streams, ends) = Streams::new()?;
        let files = self.files.reopen(&inputs.state.directory, ends)?;
        let mut first = Some(self.processes[0].fork(None)?);
        let group = first.as_ref().expect("it has just been forked").tracee.0;
        let mut kernel = Kernel::new(launch, devices, Children::of(group), streams)?;
        // A start that has read any of its input has read all of it.
        if !self.record.has_read_input {
            inputs.state.input.iter().for_each(|line| kernel.streams.queue(line));
        }
        kernel.streams.is_input_complete = true;
        kernel.streams.feed();
        kernel.shared.write_code(0, &self.shared)?;
        for process in &self.processes {
            let fork = first.take().map_or_else(|| process.fork(Some(group)), Ok)?;
            kernel.children.shared_state.processes().insert(fork.tracee.0);
            process.restore(&mut kernel, &fork, &files)?;
        }
        let thread = kernel.thread(self.next_call.thread)?;
        thread.unhandled = Some(Syscall { tracee: thread.tracee, ..self.next_call });
        kernel.cloned_thread = Some(self.next_call.thread);
        Ok((kernel, files.finish()?))
    }
}

impl Kernel {
    /// Loads a program whose reads are recorded in `inputs`, and gives it all its standard input.
    pub fn start_recorded(
        launch: &Launch,
        devices: Devices,
        inputs: &Rc<Inputs>,
    ) -> io::Result<Self> {
        let mut kernel = Self::start(launch, devices, Some(Rc::clone(inputs)))?;
        let directory = kernel.private_files().map(|files| &files.directory);
        let sees_all_files =
            kernel.behaviours.tracks_positioned_reads && kernel.behaviours.notes_file_changes;
        if !sees_all_files || directory != Some(&inputs.state.directory) {
            inputs.set_incomplete();
        }
        inputs.state.input.iter().for_each(|line| kernel.queue(line));
        kernel.end_input();
        // Not every poll is trapped.
        inputs.note(Query::InputEvents(INPUT_CAPACITY));
        Ok(kernel)
    }

    /// Asks for a zygote before the system call with the number `call`.
    pub fn request_zygote(&mut self, call: u64) -> Rc<ZygoteRequest> {
        let request = ZygoteRequest { call, zygote: Cell::new(None) };
        Rc::clone(self.zygote_request.insert(request.into()))
    }

    /// Numbers `call`, which is about to be handled, and leaves a zygote if one is requested here.
    pub(super) fn count_call(&self, call: &Syscall) {
        let Some(inputs) = &self.inputs else { return };
        inputs.record.borrow_mut().calls += 1;
        let number = inputs.record.borrow().calls;
        if let Some(request) = self.zygote_request.as_ref().filter(|it| it.call == number)
            && !TracerError::is_recorded()
        {
            request.zygote.set(checked_start(|| Zygote::of(self, inputs, call)).ok());
        }
    }
}
