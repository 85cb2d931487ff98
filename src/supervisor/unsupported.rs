//! The supervisor on platforms where it cannot run.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::mpsc::Receiver;

use crate::busy_loops::BusyLoops;
use crate::devices::Devices;
use crate::preemption::SyncPoint;
use crate::stack::{Stack, WaitingThread};
use crate::{Launch, Output, Preemption, Site};

/// A stand-in for the watchdog's handle, which checks no limit.
#[derive(Clone, Debug, Default)]
pub(crate) struct WatchdogHandle(());

impl WatchdogHandle {
    pub fn until_received<T>(&self, receiver: &Receiver<T>) -> Option<T> {
        receiver.recv().ok()
    }
}

/// A stand-in for a tracer thread. It has no values, since `Tracer::new` always fails.
pub(crate) enum Tracer {}

impl Tracer {
    pub fn new(_: WatchdogHandle) -> io::Result<Self> {
        let need = "the supervisor needs Linux on x86-64 or arm64";
        let remedy = match cfg!(target_os = "macos") {
            true => {
                ". Use a container, as \"On a Mac\" in seedbed's \
                 docs/workflow/containers-and-macs.md shows"
            }
            false => "",
        };
        Err(io::Error::new(io::ErrorKind::Unsupported, format!("{need}{remedy}")))
    }

    pub fn record_stacks(&self) {}

    pub fn take_stacks(&self) -> Vec<Stack> {
        match *self {}
    }

    pub fn spawn_recorded(
        &self,
        _: &Launch,
        _: Devices,
        _: &Rc<Inputs>,
        _: &mut Zygotes,
    ) -> io::Result<Supervisor> {
        match *self {}
    }

    pub fn replace_busy_loops(&self, _: Option<BusyLoops>) -> Option<BusyLoops> {
        match *self {}
    }

    pub fn spawn(&self, _: &Launch, _: Devices) -> io::Result<Supervisor> {
        match *self {}
    }
}

/// A stand-in for a supervised program. It has no values.
pub(crate) enum Supervisor {}

impl Supervisor {
    pub fn queue(&mut self, _line: &str) {}

    pub fn end_input(&mut self) {}

    pub fn write_core(&self, _: &Path) -> io::Result<PathBuf> {
        match *self {}
    }

    pub fn thread_visits(&self) -> Option<u64> {
        match *self {}
    }

    pub fn set_clock_offset(&mut self, _offset: i64) {}

    pub fn set_cpu_max(&mut self, _: std::time::Duration) {}

    pub fn signal(&mut self, _name: &str) {}

    pub fn lose_power(&mut self) {}

    pub fn preempt(&mut self, _: Preemption) {}

    pub fn preempt_later(&mut self, _: Preemption) {}

    pub fn step(&mut self, _now: u64, _: Option<&mut Coverage>) -> Output {
        match *self {}
    }
}

/// A stand-in for a program's coverage, which stays empty.
#[derive(Clone, Default)]
pub(crate) struct Coverage {
    pub has_begun: bool,
    pub skips_first_thread: bool,
    pub stops_max: u32,
}

impl Coverage {
    pub fn is_exhausted(&self) -> bool {
        self.stops_max == 0
    }

    pub fn stops(&self) -> u32 {
        0
    }

    pub fn begin_round(&mut self) {}

    pub fn sync_points(&self) -> Vec<SyncPoint> {
        Vec::new()
    }

    pub fn sites(&self) -> Vec<Site> {
        Vec::new()
    }
}

/// A stand-in for the inputs of a run. It has no values, since `Inputs::new` always fails.
pub(crate) enum Inputs {}

impl Inputs {
    pub fn new(_: &Path, _: &[String]) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// A stand-in for the runs that have passed, of which there are none.
#[derive(Default)]
pub(crate) struct Passes(());

impl Passes {
    pub fn contains(&self, _: &Inputs) -> bool {
        false
    }

    pub fn insert(&mut self, _: &Inputs) {}
}

/// A stand-in for a program's zygotes, of which there are none.
#[derive(Default)]
pub(crate) struct Zygotes {
    pub clones: usize,
}

/// Accepts every name of a signal, since none is ever sent.
pub(crate) fn is_signal(_name: &str) -> bool {
    true
}

pub(crate) fn waiting_threads(_: &[Option<&Supervisor>]) -> Vec<(usize, WaitingThread)> {
    Vec::new()
}

pub(crate) fn has_random_addresses() -> bool {
    false
}
