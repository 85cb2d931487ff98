//! Times that disagree with the order of the lines.
//!
//! Each worker of a test reads the clock before it writes its line, so times may run backwards by a
//! little. Then the order of the lines counts. But if they run backwards by more than any call
//! takes, the lines are not in the order of their events, and a verdict would mean nothing.

use std::collections::BTreeMap;

use super::event::{Event, Kind, Process};
use super::text::{Fault, faulty};

#[derive(Debug, Default)]
pub struct Times {
    latest: Option<u64>,
    /// When each process has invoked its last call, and how long the longest call took.
    invoked: BTreeMap<u32, u64>,
    longest: u64,
    /// The first line whose time measures nothing.
    first: Option<usize>,
    /// The longest step back: its length, its line, and the time that it comes after.
    worst: (u64, usize, u64),
}

impl Times {
    /// Takes an event's time away if it is earlier than another.
    pub fn take(&mut self, event: &mut Event) {
        let Process::Client(process) = event.process else {
            event.labels.time.take_if(|time| Some(*time) < self.latest);
            self.latest = self.latest.max(event.labels.time);
            return;
        };
        let Some(time) = event.labels.time else {
            self.first = self.first.or(self.latest.and(Some(event.line)));
            return;
        };
        if event.kind == Kind::Invoke {
            self.invoked.insert(process, time);
        } else if let Some(invoked) = self.invoked.get(&process) {
            self.longest = self.longest.max(time.saturating_sub(*invoked));
        }
        match self.latest {
            Some(latest) if time < latest => {
                self.first.get_or_insert(event.line);
                self.worst = self.worst.max((latest - time, event.line, latest));
                event.labels.time = None;
            }
            _ => self.latest = Some(time),
        }
    }

    pub fn note(&self) -> Option<String> {
        let line = self.first?;
        Some(format!(
            "Warning: times run backwards or are missing, first on line {line}. The order of the \
             lines counts."
        ))
    }

    pub fn check(&self) -> Result<(), Fault> {
        let (step, line, latest) = self.worst;
        // A clock of nanoseconds may be off by more than a very short call.
        if step <= self.longest.max(1_000.min(latest / 10)) {
            return Ok(());
        }
        let reason = format!(
            "time runs backwards: {} comes after {latest}, and no call takes that long. Sort the \
             lines, or name one file for each client",
            latest - step
        );
        Err(faulty(line, reason))
    }
}
