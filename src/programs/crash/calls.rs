//! The calls at the points of a run, and the disk error that fails one of them.

use std::cell::{Ref, RefCell};
use std::fmt::{self, Display};

use seedbed_supervisor::point::{CallKind, Decision, DiskError, Extent, Observer, Point};
use seedbed_support::plural::counted;
use serde::Serialize;

use crate::harness::points::{Context, CrashPoint, Stage};

/// What a disk error has done to a call.
#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    Fails(DiskError),
    /// The write has stored only so many bytes.
    ShortWrite(u64),
}

/// The system call at a point.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub struct Call {
    /// The position of the call among those of its run, from 1.
    pub number: usize,
    #[serde(flatten)]
    pub point: Point,
    #[serde(flatten)]
    pub extent: Option<Extent>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_error: Option<Outcome>,
}

/// The call in words, such as `2 write db, 16 bytes at 4096`.
impl Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.number, self.point)?;
        match self.extent.map(|extent| (extent.offset, counted(extent.length, "byte"))) {
            Some((Some(offset), bytes)) => write!(f, ", {bytes} at {offset}")?,
            Some((None, bytes)) => write!(f, " to {bytes}")?,
            None => {}
        }
        match self.disk_error {
            Some(Outcome::Fails(error)) => write!(f, " (fails with {error})"),
            Some(Outcome::ShortWrite(length)) => write!(f, " (short write: returns {length})"),
            None if self.point.kind == CallKind::SyncFileRange => {
                f.write_str(" (makes nothing durable)")
            }
            None => Ok(()),
        }
    }
}

impl Call {
    /// The bytes that this call stores if the disk fills up within it, if that can happen.
    pub fn short_length(&self) -> Option<u64> {
        self.extent?.short_length
    }

    /// The paths that the call names.
    pub fn paths(&self) -> impl Iterator<Item = &String> {
        self.point.path.iter().chain(&self.point.to)
    }
}

/// The key of the point of each of a run's `calls`. Calls with one key are alike.
pub fn keys(calls: &[Call]) -> Vec<CrashPoint> {
    let mut context = Context::default();
    calls.iter().map(|call| context.point_of(Stage::Running, &call.point).key()).collect()
}

/// A disk error that is planned for one call of a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Injection {
    /// The number of earlier calls.
    pub index: usize,
    /// With `ENOSPC`, a write is cut short if it can be, and the next one to its file fails.
    pub error: DiskError,
    /// Whether no earlier call is like this one.
    pub is_first: bool,
}

/// The observer that records the calls on files, and ends a step before each that does not fail.
#[derive(Default)]
pub struct CallLog {
    calls: RefCell<Vec<Call>>,
    injection: Option<Injection>,
    /// The write that was cut short, until its retry has failed.
    short_write: RefCell<Option<Point>>,
}

impl CallLog {
    pub fn new(injection: Option<Injection>) -> CallLog {
        CallLog { injection, ..CallLog::default() }
    }

    pub fn calls(&self) -> Ref<'_, Vec<Call>> {
        self.calls.borrow()
    }

    fn outcome_of(&self, call: &Call) -> Option<Outcome> {
        let Injection { index, error, .. } = self.injection?;
        if !call.point.can_fail_to_store() {
            return None;
        }
        let mut short_write = self.short_write.borrow_mut();
        match call.short_length() {
            _ if call.number != index + 1 => {
                short_write.take_if(|write| *write == call.point).and(Some(Outcome::Fails(error)))
            }
            Some(length) if error == DiskError::Enospc => {
                *short_write = Some(call.point.clone());
                Some(Outcome::ShortWrite(length))
            }
            _ => Some(Outcome::Fails(error)),
        }
    }
}

impl Observer for CallLog {
    fn decide(&self, point: &Point, extent: &dyn Fn() -> Option<Extent>) -> Decision {
        if point.kind == CallKind::Send {
            return Decision::Proceed;
        }
        let number = self.calls().len() + 1;
        let call = Call { number, point: point.clone(), extent: extent(), disk_error: None };
        let disk_error = self.outcome_of(&call);
        self.calls.borrow_mut().push(Call { disk_error, ..call });
        match disk_error {
            Some(Outcome::Fails(error)) => Decision::Fail(error),
            Some(Outcome::ShortWrite(length)) => Decision::Shorten(length),
            None => Decision::Stop,
        }
    }
}
