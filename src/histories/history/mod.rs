//! A history of calls, and its recorder. `seedbed_judge::history` explains the terms.

mod clock;
pub mod label;

use seedbed_support::sorting::SortByInteger;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use serde::Serialize;
use thiserror::Error;

pub use crate::call::{Call, Outcome};
pub use crate::value::Value;
pub use clock::Clock;
pub use label::{Mark, Sync, SyncKind, SystemEvent};

/// A history: calls in order of invocation, where each process has one pending call at a time.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
pub struct History<Op, Ret> {
    calls: Vec<Call<Op, Ret>>,
    failed: Vec<Call<Op, Ret>>,
    marks: Vec<Mark>,
    clock: Option<Clock>,
}

/// An error that prevents calls or events from forming a history.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum HistoryError {
    /// This process returns without having a pending call.
    #[error("process {0} returns from a call, but it has no pending call")]
    ReturnWithoutCall(u32),
    /// This process invokes a call while its previous call is pending or has an unknown outcome.
    #[error("process {0} makes a call while its previous call, {1}, has not returned")]
    TwoOpenCalls(u32, String),
    /// The first of these times was recorded after the second, although it is earlier.
    #[error("time runs backwards: {0} comes after {1}")]
    TimeRunsBackwards(u64, u64),
    /// A call of this process returns before its invocation.
    #[error("a call of process {0} returns before it is invoked")]
    ReturnsTooEarly(u32),
    /// A call of this process has a response, but no return time.
    #[error("a call of process {0} has a response, but no return time")]
    AnswerWithoutReturn(u32),
}

/// Puts calls in the order of their invocations.
fn sort<Op, Ret>(calls: &mut [Call<Op, Ret>]) {
    calls.sort_by_integer(|call| call.invoked);
}

impl<Op, Ret> History<Op, Ret> {
    /// Builds a history from calls in any order.
    pub fn new(mut calls: Vec<Call<Op, Ret>>) -> Result<Self, HistoryError> {
        sort(&mut calls);
        // The index of each process's last call. A map of calls would be compiled for each object.
        let mut last: BTreeMap<u32, usize> = BTreeMap::new();
        for (index, call) in calls.iter().enumerate() {
            if call.returned.is_some_and(|returned| returned < call.invoked) {
                return Err(HistoryError::ReturnsTooEarly(call.process));
            }
            if call.returned.is_none() && call.ret.is_some() {
                return Err(HistoryError::AnswerWithoutReturn(call.process));
            }
            if let Some(before) = last.insert(call.process, index).map(|before| &calls[before])
                && !before.precedes(call)
            {
                return Err(HistoryError::TwoOpenCalls(call.process, before.place()));
            }
        }
        Ok(History { calls, failed: Vec::new(), marks: Vec::new(), clock: None })
    }

    /// A history of calls that a [`Recorder`] has seen in this order. There a process may go on
    /// after a call that it has given up.
    #[doc(hidden)]
    pub fn of_recorded(calls: Vec<Call<Op, Ret>>) -> Self {
        History { calls, failed: Vec::new(), marks: Vec::new(), clock: None }
    }

    /// Prepends calls that one additional process makes before all others. The times of the
    /// resulting history are only logical.
    pub fn after(mut self, first: Vec<(Op, Option<Ret>)>) -> Self {
        let later = 2 * first.len() as u64;
        let mut process = 0;
        for call in self.calls.iter_mut().chain(&mut self.failed) {
            call.invoked += later;
            call.returned = call.returned.map(|returned| returned + later);
            process = process.max(call.process.max(call.session).saturating_add(1));
        }
        self.marks.iter_mut().for_each(|mark| mark.time += later);
        let call = |(n, (op, ret)): (u64, _)| Call::done(process, op, ret, 2 * n, 2 * n + 1);
        self.calls.splice(..0, (0..).zip(first).map(call));
        History { clock: None, ..self }
    }

    /// Adds the failed calls and the system events, which the checkers of calls ignore. Both are
    /// sorted by time.
    pub fn with_failed_and_marks(mut self, failed: Vec<Call<Op, Ret>>, marks: Vec<Mark>) -> Self {
        (self.failed, self.marks) = (failed, marks);
        sort(&mut self.failed);
        self.marks.sort_by_integer(Mark::time);
        self
    }

    /// Adds the clock that timestamped the events.
    pub fn measured(mut self, clock: Clock) -> Self {
        self.clock = Some(clock);
        self
    }

    /// Adds the clock of a history of which this one is a part.
    #[doc(hidden)]
    pub fn measured_as_part(self, whole: &Clock) -> Self {
        let own = whole.restricted_to(self.moments());
        self.measured(own)
    }

    /// The calls and the failed calls, for an importer that completes their operations. It must
    /// not change their processes or times.
    #[doc(hidden)]
    pub fn calls_mut(&mut self) -> [&mut [Call<Op, Ret>]; 2] {
        [&mut self.calls, &mut self.failed]
    }

    /// The logical times of all events.
    fn moments(&self) -> impl Iterator<Item = u64> {
        let calls = self.calls.iter().chain(&self.failed);
        let of_calls = calls.flat_map(|call| [Some(call.invoked), call.returned]).flatten();
        of_calls.chain(self.marks.iter().map(|mark| mark.time))
    }

    /// The clock that timestamped the events, if there was one.
    pub fn clock(&self) -> Option<&Clock> {
        self.clock.as_ref()
    }

    /// The calls, ordered by invocation.
    pub fn calls(&self) -> &[Call<Op, Ret>] {
        &self.calls
    }

    /// The recorded calls that failed, and so did not take effect.
    pub fn failed(&self) -> &[Call<Op, Ret>] {
        &self.failed
    }

    /// The system events during the history.
    pub fn marks(&self) -> &[Mark] {
        &self.marks
    }
}

impl<Op, Ret> Call<Op, Ret> {
    fn place(&self) -> String {
        match self.line {
            Some(line) => format!("of line {line}"),
            None => format!("invoked at {}", self.invoked),
        }
    }
}

/// A builder of a [`History`] from events, in the order in which they are recorded.
///
/// Behind a lock, a recorder can record the calls of threads. Record each invocation before the
/// call starts, and each response after the call ends. The recorded interval then contains the real
/// one, so every violation that is found is real.
///
/// ```
/// use std::fs::File;
///
/// use seedbed_judge::history::{Recorder, export::to_json_lines};
/// use seedbed_judge::object::mutex::{Mutex, Op, Ret};
/// use seedbed_judge::{BUDGET, judge_file};
///
/// let lock = std::sync::Mutex::new(());
/// let recorder = std::sync::Mutex::new(Recorder::default());
/// std::thread::scope(|scope| {
///     for me in 0..3 {
///         let (lock, recorder) = (&lock, &recorder);
///         scope.spawn(move || {
///             let events = || recorder.lock().unwrap();
///             events().invoke(me, Op::Lock(me), None).unwrap();
///             let guard = lock.lock().unwrap();
///             events().returns(me, Some(Ret::Done), None).unwrap();
///             events().invoke(me, Op::Unlock(me), None).unwrap();
///             drop(guard);
///             events().returns(me, Some(Ret::Done), None).unwrap();
///         });
///     }
/// });
/// let history = recorder.into_inner().unwrap().finish()?;
/// let folder = tempfile::tempdir()?;
/// let file = folder.path().join("mutex.jsonl");
/// to_json_lines::<Mutex>(&history, &mut File::create(&file)?)?;
/// // What `seedbed judge mutex.jsonl --object mutex` does.
/// let judgement = judge_file(&file, "mutex", &["linearizable"], None, BUDGET)?;
/// assert_eq!(judgement.exit_status(), 0, "{judgement}");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
pub struct Recorder<Op, Ret> {
    calls: Vec<Call<Op, Ret>>,
    /// The failed calls, in the order in which they failed.
    failed: Vec<usize>,
    marks: Vec<Mark>,
    /// For each process its pending call.
    open: BTreeMap<u32, usize>,
    /// The pending calls that their processes no longer wait for.
    given_up: BTreeSet<usize>,
    now: u64,
    /// The last time that the clock showed.
    last_time: Option<u64>,
    /// Whether the clock was set for the next event.
    has_time: bool,
    /// The times of the events so far, if every event had one.
    clock: Option<Clock>,
}

impl<Op, Ret> Default for Recorder<Op, Ret> {
    fn default() -> Self {
        let (calls, failed, marks) = (Vec::new(), Vec::new(), Vec::new());
        let (open, clock) = (BTreeMap::new(), Some(Clock::default()));
        let (given_up, last_time) = (BTreeSet::new(), None);
        Recorder { calls, failed, marks, open, given_up, now: 0, last_time, has_time: false, clock }
    }
}

impl<Op, Ret> Recorder<Op, Ret> {
    /// Records an invocation.
    pub fn invoke(
        &mut self,
        process: u32,
        op: Op,
        line: Option<usize>,
    ) -> Result<&mut Call<Op, Ret>, HistoryError> {
        if let Some(open) = self.open.get(&process).filter(|open| !self.given_up.remove(open)) {
            return Err(HistoryError::TwoOpenCalls(process, self.calls[*open].place()));
        }
        let (invoked, index) = (self.tick(), self.calls.len());
        self.open.insert(process, index);
        self.calls.push(Call { line, ..Call::open(process, op, invoked) });
        Ok(&mut self.calls[index])
    }

    /// The pending call of a process.
    #[doc(alias = "pending")]
    pub fn open(&self, process: u32) -> Result<&Call<Op, Ret>, HistoryError> {
        let index = self.open.get(&process).ok_or(HistoryError::ReturnWithoutCall(process))?;
        Ok(&self.calls[*index])
    }

    /// The operation of a process's pending call, for an importer that completes it.
    #[doc(hidden)]
    pub fn open_operation(&mut self, process: u32) -> Option<&mut Op> {
        let index = self.open.get(&process)?;
        Some(&mut self.calls[*index].op)
    }

    /// Records that the pending call of a process returns, with its response if that is known.
    pub fn returns(
        &mut self,
        process: u32,
        ret: Option<Ret>,
        line: Option<usize>,
    ) -> Result<&mut Call<Op, Ret>, HistoryError> {
        let now = self.tick();
        let index = self.open.remove(&process).ok_or(HistoryError::ReturnWithoutCall(process))?;
        let call = &mut self.calls[index];
        (call.ret, call.returned, call.return_line) = (ret, Some(now), line);
        Ok(call)
    }

    /// Records that the pending call of a process failed, and so never takes effect.
    pub fn fails(&mut self, process: u32, line: Option<usize>) -> Result<(), HistoryError> {
        let now = self.tick();
        let index = self.open.remove(&process).ok_or(HistoryError::ReturnWithoutCall(process))?;
        (self.calls[index].returned, self.calls[index].return_line) = (Some(now), line);
        self.failed.push(index);
        Ok(())
    }

    /// Records that the outcome of a process's pending call is unknown, as after a timeout. The
    /// process may make further calls, and the abandoned call may still take effect after them.
    #[doc(alias("info", "timeout"))]
    pub fn gives_up(&mut self, process: u32) -> Result<(), HistoryError> {
        self.has_time = false;
        let index = self.open.get(&process).ok_or(HistoryError::ReturnWithoutCall(process))?;
        self.given_up.insert(*index);
        Ok(())
    }

    /// Records a system event.
    pub fn happens(&mut self, what: SystemEvent, node: Option<u32>, line: Option<usize>) {
        let time = self.tick();
        self.marks.push(Mark { time, what, node, line });
    }

    /// Ends the recording and returns the history. Pending calls stay pending.
    pub fn finish(mut self) -> Result<History<Op, Ret>, HistoryError> {
        self.failed.sort_unstable();
        let (mut failed, mut place) = (self.failed.into_iter().peekable(), 0);
        let fails = |_: &mut Call<Op, Ret>| {
            place += 1;
            failed.next_if_eq(&(place - 1)).is_some()
        };
        // In place, because the calls take most of a long history's memory.
        let failed = self.calls.extract_if(.., fails).collect();
        let history = History::of_recorded(self.calls).with_failed_and_marks(failed, self.marks);
        Ok(match self.clock {
            Some(clock) => history.measured(clock),
            None => history,
        })
    }

    /// Sets the timestamp of the next event. Timestamps must not decrease. Events with equal
    /// timestamps keep the order in which they are recorded.
    pub fn clock(&mut self, time: u64) -> Result<(), HistoryError> {
        let before = self.last_time.replace(time).unwrap_or(0);
        self.has_time = true;
        self.now = self.now.max(time.saturating_sub(1));
        match time < before {
            true => Err(HistoryError::TimeRunsBackwards(time, before)),
            false => Ok(()),
        }
    }

    /// The number of recorded calls.
    pub fn len(&self) -> usize {
        self.calls.len()
    }

    /// Whether no call was recorded.
    pub fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    fn tick(&mut self) -> u64 {
        self.now += 1;
        match (self.last_time, &mut self.clock) {
            (Some(time), Some(clock)) if std::mem::take(&mut self.has_time) => {
                clock.record(self.now, time);
            }
            _ => self.clock = None,
        }
        self.now
    }
}
