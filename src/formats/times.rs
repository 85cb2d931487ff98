//! Timestamps that disagree with the order of the lines.
//!
//! Each worker of a test reads the clock before it writes its line, so timestamps may run slightly
//! backwards. In that case, events are ordered by line. If timestamps run backwards by more than
//! the duration of a typical call, or if the lines show no concurrency at all, then the lines were
//! sorted or written later, and events are ordered by timestamp. If timestamps run backwards by
//! more than the duration of any call, the clock may have been set back, and neither order can be
//! trusted.

use std::collections::BTreeMap;

use super::event::{Event, Kind, Process};
use super::text::{Fault, faulty};

/// Compares the times of events with the order of their lines.
#[derive(Debug, Default)]
pub struct Times {
    latest: Option<u64>,
    /// When each process has invoked its last call.
    invoked: BTreeMap<u32, u64>,
    /// How long each call took.
    durations: Vec<u64>,
    /// The first line whose time measures nothing.
    first: Option<usize>,
    longest_step: StepBack,
    /// How many events are earlier than a line before them.
    late_lines: usize,
    /// Whether some event of a client has no time.
    has_gaps: bool,
    /// The client of the last line, and whether a line has stood within another client's call.
    last_client: Option<u32>,
    has_overlaps: bool,
}

/// An event that is earlier than a line before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct StepBack {
    length: u64,
    line: usize,
    /// The latest time on the lines before the event.
    latest: u64,
}

impl Times {
    /// Removes an event's timestamp if it is earlier than that of a previous event.
    pub fn take(&mut self, event: &mut Event) {
        let Process::Client(process) = event.process else {
            event.labels.time.take_if(|time| Some(*time) < self.latest);
            self.latest = self.latest.max(event.labels.time);
            return;
        };
        let last_client = self.last_client.replace(process);
        self.has_overlaps |= event.kind != Kind::Invoke && last_client != Some(process);
        let Some(time) = event.labels.time else {
            self.has_gaps = true;
            self.first = self.first.or(self.latest.and(Some(event.line)));
            return;
        };
        if event.kind == Kind::Invoke {
            self.invoked.insert(process, time);
        } else if let Some(invoked) = self.invoked.get(&process) {
            self.durations.push(time.saturating_sub(*invoked));
        }
        match self.latest {
            Some(latest) if time < latest => {
                self.first.get_or_insert(event.line);
                self.late_lines += 1;
                let step = StepBack { length: latest - time, line: event.line, latest };
                self.longest_step = self.longest_step.max(step);
                event.labels.time = None;
            }
            _ => self.latest = Some(time),
        }
    }

    /// The warning for a history whose events are ordered by line despite their timestamps.
    pub fn note(&self) -> Option<String> {
        let line = self.first?;
        Some(format!(
            "Warning: times run backwards or are missing, first on line {line}. Events are \
             ordered by line instead."
        ))
    }

    /// The warning that the events have to be read again in timestamp order, if they do.
    pub fn reason_to_sort(&self) -> Option<String> {
        let line = self.longest_step.line;
        let can_sort = !self.has_gaps && !self.has_jump();
        (can_sort && self.lines_are_out_of_order()).then(|| {
            format!(
                "Warning: the lines are not in the order of their times, as on line {line}. \
                 Events are ordered by time instead. If the times are from different clocks, \
                 give each event an `index`."
            )
        })
    }

    /// Checks that the order of the lines can be trusted.
    pub fn check(&self) -> Result<(), Fault> {
        let StepBack { length, line, latest } = self.longest_step;
        let why = if self.has_jump() {
            "no call takes that long"
        } else if self.lines_are_out_of_order() {
            "the lines are not in the order of their events"
        } else {
            return Ok(());
        };
        let reason = format!(
            "time runs backwards: {} comes after {latest}, and {why}. Sort the lines, or name one \
             file for each client",
            latest - length
        );
        Err(faulty(line, reason))
    }

    /// A clock of nanoseconds may be off by more than a very short call.
    fn is_within_skew(&self) -> bool {
        self.longest_step.length <= 1_000.min(self.longest_step.latest / 10)
    }

    fn has_jump(&self) -> bool {
        let length = self.longest_step.length;
        !self.is_within_skew() && self.durations.iter().all(|duration| *duration < length)
    }

    fn lines_are_out_of_order(&self) -> bool {
        if !self.has_overlaps {
            return self.late_lines > 1 || !self.is_within_skew();
        }
        let length = self.longest_step.length;
        let shorter = || self.durations.iter().filter(|duration| **duration < length).count();
        !self.is_within_skew() && 2 * shorter() >= self.durations.len()
    }
}

/// Sorts events, each with its file, by their times. Each client keeps its own order. At the same
/// time, calls of different clients overlap.
pub(super) fn sort(events: &mut [(usize, Event)]) {
    // A place is a time, and a rank among the events at that time.
    let mut last_of_client: BTreeMap<u32, (u64, u32)> = BTreeMap::new();
    let mut places = Vec::with_capacity(events.len());
    let mut time = 0;
    for (_, event) in &mut *events {
        time = event.labels.time.unwrap_or(time);
        let mut place = (time, u32::from(event.is_completion()));
        if let Process::Client(process) = event.process {
            if let Some((last_time, last_rank)) = last_of_client.get(&process) {
                place = place.max((*last_time, last_rank + 1));
            }
            last_of_client.insert(process, place);
            event.labels.time = Some(place.0);
        }
        places.push(place);
    }
    let mut places = places.into_iter();
    events.sort_by_cached_key(|_| places.next());
}
