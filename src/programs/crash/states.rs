//! The series of states that faults leave. Each series comes from one run, and can be repeated.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::path::PathBuf;

use seedbed_supervisor::disk::Image;
use seedbed_supervisor::local::Tracer;
use seedbed_supervisor::point::{CallKind, DiskError};
use seedbed_support::digest::digest_of;

use super::Severity;
use super::calls::{self, Injection};
use super::failure::{Cause, Outage};
use super::run::{Moment, Program, Recording, Workload};
use crate::harness::one_shot::{Flow, GO_ON};
use crate::harness::scratch;

/// The number of points after a disk error at which a crash interrupts its handling.
const POINTS_AFTER_ERROR: usize = 4;
/// The number of points at which a power loss does so too, after the first of similar errors.
const POINTS_AFTER_FIRST_ERROR: usize = 20;
/// The number of moments with new promises after a disk error at which the power is lost.
const PROMISES_AFTER_ERROR: usize = 2;
/// The most points at which one recovery is crashed.
pub const RECOVERY_POINTS_MAX: usize = 50;

/// The place of a state in its series.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub fault: Severity,
    /// The index of the state's moment.
    pub moment: usize,
    /// The position of the state's image among those of its moment and its fault.
    image: usize,
}

/// The states of one run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Series {
    /// Crashes of the command, and power losses under `journaled` if the test has any.
    Plain,
    /// The same after a disk error, at a few moments.
    DiskError(Injection),
    /// The same in a check that runs in this state of the plain series.
    Recovery(Position),
    /// Power losses under `posix`.
    Posix,
}

/// The identity of a state within a test.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct StateId {
    pub series: Series,
    pub position: Position,
}

impl StateId {
    /// How harsh the faults of the state are: their cause, and then the kind of each.
    pub fn harshness(self) -> (Cause, Severity, Severity) {
        let last = self.position.fault;
        match self.series {
            Series::Plain if last == Severity::Crash => (Cause::Crash, last, last),
            Series::Plain => (Cause::PowerLoss, last, last),
            Series::DiskError(_) => (Cause::DiskError, last, last),
            Series::Recovery(first) => (Cause::RecoveryCrash, last, first.fault),
            Series::Posix => (Cause::PosixPowerLoss, last, last),
        }
    }
}

/// A state that has not been written yet.
pub struct Candidate<'a> {
    pub id: StateId,
    pub moment: Moment<'a>,
    pub image: &'a Image,
    /// The fault that has ended the command, if the state is one of a recovery.
    first: Option<&'a Outage>,
}

/// A state that is ready to be checked.
#[derive(Clone)]
pub struct State {
    pub id: StateId,
    /// The folder with the state's files, as a machine has them.
    pub root: PathBuf,
    /// The promises that were made before the fault.
    pub promises: Vec<String>,
    pub outage: Outage,
    pub recovery: Option<Outage>,
}

impl State {
    /// The check as a program that can be crashed in this state.
    pub fn as_recovery(&self) -> Program<'_> {
        Program::Recovery { state: &self.root, promises: &self.promises }
    }
}

/// A function that gets the states of a series.
type Visit<'a> = &'a mut dyn FnMut(&Candidate<'_>) -> Flow;

/// A function that gets the images of one fault at one moment, and the number of the first.
type Offer<'a> = &'a mut dyn FnMut(Moment<'_>, Severity, usize, &[Image]) -> Flow;

/// The states of a test whose command has run once.
pub struct States<'a> {
    pub workload: &'a Workload<'a>,
    /// The run without a fault.
    pub recording: &'a Recording,
    /// The indices of the moments that are tried.
    pub moments: BTreeSet<usize>,
}

impl States<'_> {
    /// The harshest fault of all series but the one under `posix`.
    fn usual_fault(&self) -> Severity {
        self.workload.test.harshest.min(Severity::PowerLoss)
    }

    fn seed_at(&self, moment: &Moment<'_>) -> u64 {
        digest_of(&(self.workload.test.seed, moment.calls.len() as u64))
    }

    /// The disk errors of the test. Each write and sync gets `EIO`. A write also gets `ENOSPC` if
    /// it can be cut short, or is the first at its distinct point.
    pub fn injections(&self) -> Vec<Injection> {
        let calls = &self.recording.calls;
        let mut seen = BTreeSet::new();
        let mut all = Vec::new();
        for (index, (call, key)) in calls.iter().zip(calls::keys(calls)).enumerate() {
            let is_tried = self.workload.test.has_disk_errors && self.moments.contains(&index);
            if is_tried && call.point.can_fail_to_store() {
                let is_first = seen.insert(key);
                all.push(Injection { index, error: DiskError::Eio, is_first });
                if call.point.kind != CallKind::Sync && (is_first || call.short_length().is_some())
                {
                    all.push(Injection { index, error: DiskError::Enospc, is_first });
                }
            }
        }
        all
    }

    /// Makes the run of `series`, and calls `visit` with each of its states.
    pub fn visit(
        &self,
        tracer: &Tracer,
        series: Series,
        visit: Visit<'_>,
    ) -> Result<Recording, String> {
        let first = match series {
            Series::Recovery(position) => {
                Some(self.find(tracer, StateId { series: Series::Plain, position })?)
            }
            _ => None,
        };
        let offer: Offer<'_> = &mut |moment, fault, first_number, images| {
            for (number, image) in (first_number..).zip(images) {
                let position = Position { fault, moment: moment.calls.len(), image: number };
                let id = StateId { series, position };
                let first = first.as_ref().map(|it| &it.outage);
                if visit(&Candidate { id, moment, image, first })?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
            GO_ON
        };
        let fault =
            if series == Series::Posix { Severity::PosixPowerLoss } else { self.usual_fault() };
        if let Series::DiskError(injection) = series {
            self.after_error(tracer, injection, offer)
        } else if let Some(state) = &first {
            let run = (state.as_recovery(), fault);
            let whole = self.workload.run(tracer, run, &mut |_| GO_ON)?;
            let moments = whole.moments(RECOVERY_POINTS_MAX, self.workload.test.seed);
            let recording = self.at_moments(tracer, run, (None, &moments), offer);
            scratch::remove(&state.root);
            recording
        } else {
            let tried = (Some(self.recording), &self.moments);
            self.at_moments(tracer, (Program::Command(None), fault), tried, offer)
        }
    }

    /// Offers what a crash or `fault` leaves at each of the `moments` of a run. Fails if the run
    /// differs from the `expected` one.
    fn at_moments(
        &self,
        tracer: &Tracer,
        (program, fault): (Program<'_>, Severity),
        (expected, moments): (Option<&Recording>, &BTreeSet<usize>),
        offer: Offer<'_>,
    ) -> Result<Recording, String> {
        let mut latest = (0, 0);
        self.workload.run(tracer, (program, fault), &mut |moment| {
            let index = moment.calls.len();
            let disk = moment.disk;
            let now = (disk.operations(), moment.promises.len());
            let (earlier_operations, earlier_promises) = std::mem::replace(&mut latest, now);
            let expected = expected.map(|it| it.calls.get(index).map(|call| &call.point));
            if expected.is_some_and(|point| point != moment.call.map(|call| &call.point)) {
                return Err(format!(
                    "two runs of the command differ at point {}. The usual cause is a file outside \
                     the folder, which the first run has changed",
                    index + 1
                ));
            } else if !moments.contains(&index) {
                return GO_ON;
            }
            let mut flow = offer(moment, Severity::Crash, 0, &[disk.crash_image()])?;
            if flow.is_continue() && now.0 > earlier_operations {
                // A kill within the last call precedes the promises after that call.
                let within = Moment { promises: &moment.promises[..earlier_promises], ..moment };
                flow = offer(within, Severity::Crash, 1, &disk.images_of_cut_write())?;
            }
            latest.0 = disk.operations();
            if flow.is_continue() && fault != Severity::Crash {
                flow = offer(moment, fault, 0, &disk.images_to_try(self.seed_at(&moment)))?;
            }
            Ok(flow)
        })
    }

    /// Offers states of a run with a disk error: while the error is handled, after the next
    /// promises, and at the end.
    fn after_error(
        &self,
        tracer: &Tracer,
        injection: Injection,
        offer: Offer<'_>,
    ) -> Result<Recording, String> {
        let fault = self.usual_fault();
        let mut promises = 0;
        let mut points_after = 0;
        let mut promises_after = 0;
        self.workload.run(tracer, (Program::Command(Some(injection)), fault), &mut |moment| {
            let earlier_promises = std::mem::replace(&mut promises, moment.promises.len());
            if moment.calls.len() <= injection.index {
                return GO_ON;
            }
            let has_promised = promises > earlier_promises;
            points_after += 1;
            promises_after += usize::from(has_promised);
            let loses_power = moment.call.is_none()
                || has_promised && promises_after <= PROMISES_AFTER_ERROR
                || injection.is_first && points_after <= POINTS_AFTER_FIRST_ERROR;
            if !loses_power && points_after > POINTS_AFTER_ERROR {
                return GO_ON;
            }
            let flow = offer(moment, Severity::Crash, 0, &[moment.disk.crash_image()])?;
            if flow.is_break() || !loses_power || fault == Severity::Crash {
                return Ok(flow);
            }
            offer(moment, fault, 0, &moment.disk.few_images(self.seed_at(&moment)))
        })
    }

    /// Writes the files of a state to a new folder.
    pub fn write(&self, candidate: &Candidate<'_>) -> Result<State, String> {
        let Candidate { id, moment, image, first } = candidate;
        let root = self.workload.new_root();
        moment.write(image, &root)?;
        let last = Outage::new(id.position.fault, moment, image);
        let (outage, recovery) = match first {
            Some(first) => (Outage::clone(first), Some(last)),
            None => (last, None),
        };
        Ok(State { id: *id, root, promises: moment.promises.to_vec(), outage, recovery })
    }

    /// Repeats the run of the state `id`, and writes that state.
    pub fn find(&self, tracer: &Tracer, id: StateId) -> Result<State, String> {
        let mut found = None;
        self.visit(tracer, id.series, &mut |candidate| {
            if candidate.id != id {
                return GO_ON;
            }
            found = Some(self.write(candidate)?);
            Ok(ControlFlow::Break(()))
        })?;
        let differs = "two runs differ. The usual cause is a file outside the folder, which the \
                       first run has changed";
        found.ok_or_else(|| differs.to_owned())
    }
}
