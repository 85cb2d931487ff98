//! Decides where in its start a program leaves a zygote, and which zygote a later run clones.
//!
//! The record of the last run shows up to which system call the next one will be the same. If no
//! zygote gets near that call, the next run leaves one there. So a zygote is made only for a start
//! that two runs have shared.

use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;

use super::arch::HAS_ZYGOTES;
use super::inputs::Inputs;
use super::kernel::{Kernel, Zygote, ZygoteRequest};
use super::tracer_error::checked_start;
use crate::Launch;
use crate::devices::Devices;

const ZYGOTES_MAX: usize = 4;
/// The fewest system calls that a new zygote must save over an existing one.
const SAVED_CALLS_MIN: u64 = 64;

/// The zygotes of one program, on one tracer.
#[derive(Default)]
pub(crate) struct Zygotes {
    /// The zygotes, of which the first has not fitted a run for the longest time.
    kept: Vec<Zygote>,
    last_inputs: Option<Rc<Inputs>>,
    last_request: Option<Rc<ZygoteRequest>>,
    /// The numbers of the calls before which no usable zygote could be made.
    failed: BTreeSet<u64>,
    /// The number of runs that have started as clones.
    pub clones: usize,
}

impl Zygotes {
    /// Starts a run with `inputs`: as a clone if that works, and otherwise by `exec`.
    pub(super) fn start(
        &mut self,
        launch: &Launch,
        devices: Devices,
        inputs: &Rc<Inputs>,
    ) -> io::Result<Kernel> {
        self.collect();
        let mut kernel = match self.clone_best(launch, &devices, inputs) {
            Some(clone) => clone,
            None => checked_start(|| Kernel::start_recorded(launch, devices, inputs))?,
        };
        let last = self.last_inputs.replace(Rc::clone(inputs));
        let common = last.map_or(0, |last| last.record.borrow().last_common_call(inputs));
        let earliest = match inputs.record.borrow().calls {
            0 => 1,
            saved => saved + SAVED_CALLS_MIN,
        };
        // What has prevented a zygote, such as an open socket, may not be there somewhat earlier.
        let mut candidates = (0..32).map(|power| common.saturating_sub((1 << power) - 1));
        let call =
            candidates.find(|it| HAS_ZYGOTES && *it >= earliest && !self.failed.contains(it));
        self.last_request = call.map(|call| kernel.request_zygote(call));
        Ok(kernel)
    }

    /// Takes the zygote that the last run was asked for.
    fn collect(&mut self) {
        let Some(request) = self.last_request.take() else { return };
        match request.zygote.take() {
            Some(zygote) => self.kept.push(zygote),
            None => _ = self.failed.insert(request.call),
        }
        if self.kept.len() > ZYGOTES_MAX {
            self.kept.remove(0);
        }
    }

    /// Clones the zygote that has got furthest of those that fit `inputs`.
    fn clone_best(
        &mut self,
        launch: &Launch,
        devices: &Devices,
        inputs: &Rc<Inputs>,
    ) -> Option<Kernel> {
        let fitting = Vec::from_iter(self.kept.extract_if(.., |it| it.fits(inputs)));
        let first = self.kept.len();
        self.kept.extend(fitting);
        let best = (first..self.kept.len()).max_by_key(|index| self.kept[*index].call())?;
        let clone = self.kept[best].spawn(launch, devices.clone(), inputs).ok();
        match clone {
            Some(_) => self.clones += 1,
            None => _ = self.failed.insert(self.kept.remove(best).call()),
        }
        clone
    }
}
