//! The armed timers of a node. Each has a task that sleeps, and then tells the node's inbox.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::protocol::Reading;
use crate::world::Timer;

use super::inbox::{Arrival, Inbox};
use super::platform::{Task, sleep};
use super::time::Clock;

#[derive(Default)]
pub(super) struct Timers {
    armed: BTreeMap<Timer, Armed>,
    /// The armed timers by their serial numbers.
    by_serial: BTreeMap<u64, Timer>,
    last_serial: u64,
}

struct Armed {
    serial: u64,
    due: Instant,
    /// The longest delay that the protocol has allowed, in units.
    longest: u32,
    sleeper: Task,
}

impl Timers {
    /// Sets or restarts a timer, and returns when it is due.
    pub(super) fn arm(
        &mut self,
        timer: Timer,
        length: Duration,
        longest: u32,
        inbox: &Arc<Inbox>,
    ) -> Instant {
        self.last_serial += 1;
        let serial = self.last_serial;
        let inbox = Arc::clone(inbox);
        let sleeper = Task::spawn(async move {
            sleep(length).await;
            inbox.put(Arrival::Timer(serial));
        });
        let due = Instant::now() + length;
        self.disarm(timer);
        self.armed.insert(timer, Armed { serial, due, longest, sleeper });
        self.by_serial.insert(serial, timer);
        due
    }

    /// Cancels a timer, and returns whether it was armed.
    pub(super) fn disarm(&mut self, timer: Timer) -> bool {
        self.remove(timer).inspect(Task::abort).is_some()
    }

    /// Forgets a timer, and returns its task.
    pub(super) fn remove(&mut self, timer: Timer) -> Option<Task> {
        let armed = self.armed.remove(&timer)?;
        self.by_serial.remove(&armed.serial);
        Some(armed.sleeper)
    }

    /// The timer with this serial number, unless it has been cancelled or restarted.
    pub(super) fn with_serial(&self, serial: u64) -> Option<Timer> {
        self.by_serial.get(&serial).copied()
    }

    pub(super) fn is_due(&self, timer: Timer) -> bool {
        self.armed.get(&timer).is_some_and(|armed| armed.due <= Instant::now())
    }

    pub(super) fn len(&self) -> usize {
        self.armed.len()
    }

    /// The remaining time of each timer, in whole units.
    pub(super) fn readings(&self, clock: Clock) -> impl Iterator<Item = (Timer, Reading)> {
        self.armed.iter().map(move |(timer, armed)| {
            let left = clock.units(armed.due.saturating_duration_since(Instant::now()));
            (*timer, Reading { lo: 0, hi: armed.longest, shown: Some(left.min(armed.longest)) })
        })
    }

    /// Gives each timer its number in other tables.
    pub(super) fn renumber(&mut self, number: impl Fn(Timer) -> Timer) {
        for (timer, armed) in std::mem::take(&mut self.armed) {
            let timer = number(timer);
            self.by_serial.insert(armed.serial, timer);
            self.armed.insert(timer, armed);
        }
    }
}
