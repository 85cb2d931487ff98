//! Online linearizability checking of a register with unique values, while its history is still
//! growing, in amortized constant time per event.
//!
//! The *zone* of a value lies between two times: `first`, the earliest response of a call on the
//! value, and `last`, the latest invocation (Gibbons and Korach, "Testing Shared Memories", SIAM J.
//! Computing 1997). Zones are finalized in the order of their `first`, which is known as soon as
//! one call on the value has returned. A new zone needs to be compared only with the finalized zone
//! that reaches furthest: if two of them reached beyond the new zone's `first`, those two would
//! already have contradicted each other. A zone can be finalized when no later read can change it.
//! That is the case once another write began after the zone's `first`, and a call on that other
//! value ended before any pending read began. A later read of the value would return an overwritten
//! value.
//!
//! The checker stores the zones that are not final, a few per client, and a set of all values ever
//! written, which detects a value that is written twice. That set takes about one bit per value for
//! consecutive numbers, and at most 32 bytes per value.

use std::collections::VecDeque;

/// A violation of linearizability in a register, with the values involved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Violation {
    /// The value was read before its write began.
    NeverWritten(u64),
    /// The value was read after it had certainly been overwritten.
    Overwritten(u64),
    /// Each of the two values must come before the other.
    Conflicting(u64, u64),
}

/// An error that prevents a history from being checked online.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamError {
    /// The value is written a second time.
    WrittenTwice(u64),
    /// The process has no pending call, or already has one.
    UnexpectedEvent(u32),
}

/// The calls on one value.
#[derive(Clone, Copy, Debug)]
struct Zone {
    value: u64,
    first: u64,
    last: u64,
}

const NOT_YET: u64 = u64::MAX;

/// The pending call of a process.
#[derive(Clone, Copy, Debug)]
enum Open {
    Nothing,
    Reads(u64),
    Writes(u64),
}

/// An online linearizability checker for a register with unique values.
#[doc(alias("online", "monitor"))]
#[derive(Debug)]
pub struct Stream {
    now: u64,
    open: Vec<Open>,
    /// The index of each value's zone in the pool.
    names: Names,
    written: Written,
    pool: Vec<Zone>,
    free: Vec<u32>,
    /// Zones that are not final, ordered by their first return.
    waiting: VecDeque<u32>,
    /// The latest two writes on whose value a call had ended when the pending reads began: (begin,
    /// zone).
    latest: [(u64, u64); 2],
    /// How many waiting zones were considered for `latest`.
    considered: usize,
    /// How many zones may wait before `finalize` runs.
    max_waiting: usize,
    /// The finalized zone that reaches furthest.
    cover: Option<Zone>,
    violation: Option<Violation>,
}

impl Stream {
    /// Creates a checker for a register with the given initial value.
    pub fn new(initial: u64) -> Stream {
        let mut stream = Stream {
            now: 0,
            open: Vec::new(),
            names: Names::new(),
            written: Written::new(),
            pool: vec![Zone { value: initial, first: 0, last: 0 }],
            free: Vec::new(),
            waiting: VecDeque::from([0]),
            latest: [(0, initial); 2],
            considered: 0,
            max_waiting: 64,
            cover: None,
            violation: None,
        };
        stream.names.insert(initial, 0);
        stream.written.insert(initial);
        stream
    }

    /// Records that a process invokes a read.
    pub fn reads(&mut self, process: u32) -> Result<(), StreamError> {
        self.now += 1;
        let now = self.now;
        self.begins(process, Open::Reads(now))
    }

    /// Records that a process invokes a write.
    pub fn writes(&mut self, process: u32, value: u64) -> Result<(), StreamError> {
        self.now += 1;
        self.begins(process, Open::Writes(value))?;
        if !self.written.insert(value) {
            return Err(StreamError::WrittenTwice(value));
        }
        let zone = Zone { value, first: NOT_YET, last: self.now };
        let place = match self.free.pop() {
            Some(place) => {
                self.pool[place as usize] = zone;
                place
            }
            None => {
                self.pool.push(zone);
                self.pool.len() as u32 - 1
            }
        };
        self.names.insert(value, place);
        Ok(())
    }

    /// Records a response: a read has a value, and a write has none.
    pub fn returns(&mut self, process: u32, read: Option<u64>) -> Result<(), StreamError> {
        self.now += 1;
        let (value, began) = match (self.ends(process)?, read) {
            (Open::Reads(began), Some(value)) => (value, began),
            (Open::Writes(value), None) => (value, 0),
            _ => return Err(StreamError::UnexpectedEvent(process)),
        };
        match self.names.find(value) {
            // The zone was finalized before its write returned.
            None if read.is_none() => (),
            None if self.written.contains(value) => self.violates(Violation::Overwritten(value)),
            None => self.violates(Violation::NeverWritten(value)),
            Some(place) => {
                let zone = &mut self.pool[place as usize];
                zone.last = zone.last.max(began);
                if zone.first == NOT_YET {
                    zone.first = self.now;
                    self.waiting.push_back(place);
                }
            }
        }
        if self.waiting.len() > self.max_waiting {
            self.finalize();
            // Twice the current length, so that the cost per zone stays constant.
            self.max_waiting = 2 * self.waiting.len() + 64;
        }
        Ok(())
    }

    /// Records that the outcome of a process's call is unknown. The process makes no further call.
    pub fn gives_up(&mut self, process: u32) -> Result<(), StreamError> {
        self.ends(process).map(drop)
    }

    /// The first violation so far.
    pub fn violation(&self) -> Option<Violation> {
        self.violation
    }

    /// Ends the history. The error is the violation, if the history is not linearizable.
    pub fn finish(mut self) -> Result<(), Violation> {
        while let Some(place) = self.waiting.pop_front() {
            self.finalize_one(place);
        }
        self.violation.map_or(Ok(()), Err)
    }

    fn begins(&mut self, process: u32, call: Open) -> Result<(), StreamError> {
        let process_index = process as usize;
        if self.open.len() <= process_index {
            self.open.resize(process_index + 1, Open::Nothing);
        }
        match std::mem::replace(&mut self.open[process_index], call) {
            Open::Nothing => Ok(()),
            _ => Err(StreamError::UnexpectedEvent(process)),
        }
    }

    fn ends(&mut self, process: u32) -> Result<Open, StreamError> {
        let open = self.open.get_mut(process as usize);
        match open.map(|open| std::mem::replace(open, Open::Nothing)) {
            None | Some(Open::Nothing) => Err(StreamError::UnexpectedEvent(process)),
            Some(call) => Ok(call),
        }
    }

    fn violates(&mut self, violation: Violation) {
        self.violation.get_or_insert(violation);
    }

    /// Finalizes the zones that can't change any more.
    fn finalize(&mut self) {
        let began = |open: &Open| if let Open::Reads(began) = open { Some(*began) } else { None };
        let since = self.open.iter().filter_map(began).min().unwrap_or(self.now);
        while let Some(&place) = self.waiting.get(self.considered) {
            let zone = self.pool[place as usize];
            if zone.first >= since {
                break;
            }
            self.considered += 1;
            if zone.last > self.latest[0].0 {
                self.latest = [(zone.last, zone.value), self.latest[0]];
            } else if zone.last > self.latest[1].0 {
                self.latest[1] = (zone.last, zone.value);
            }
        }
        while let Some(&place) = self.waiting.front() {
            let zone = self.pool[place as usize];
            let overtaken = |(last, value): &(u64, u64)| *last > zone.first && *value != zone.value;
            if !self.latest.iter().any(overtaken) {
                break;
            }
            self.waiting.pop_front();
            self.considered = self.considered.saturating_sub(1);
            self.finalize_one(place);
        }
    }

    fn finalize_one(&mut self, place: u32) {
        let zone = self.pool[place as usize];
        self.names.remove(zone.value);
        self.free.push(place);
        let reach = self.cover.filter(|cover| zone.first < cover.last);
        if let Some(cover) = reach
            && cover.first < zone.last
        {
            self.violates(Violation::Conflicting(cover.value, zone.value));
        }
        self.cover = self.cover.filter(|cover| cover.last >= zone.last).or(Some(zone));
    }
}

/// Hashes a number. Collisions only cost time, since the caller compares the numbers.
fn spread(number: u64) -> usize {
    (number.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32) as usize
}

/// Maps the values of zones that are not final to their index, by open addressing.
#[derive(Debug)]
struct Names {
    entries: Vec<(u64, u32)>,
    used: usize,
}

const EMPTY: u32 = u32::MAX;

impl Names {
    fn new() -> Names {
        Names { entries: vec![(0, EMPTY); 256], used: 0 }
    }

    fn slot(&self, value: u64) -> usize {
        let mask = self.entries.len() - 1;
        let mut slot = spread(value) & mask;
        while self.entries[slot].1 != EMPTY && self.entries[slot].0 != value {
            slot = (slot + 1) & mask;
        }
        slot
    }

    fn find(&self, value: u64) -> Option<u32> {
        Some(self.entries[self.slot(value)].1).filter(|place| *place != EMPTY)
    }

    fn insert(&mut self, value: u64, place: u32) {
        let slot = self.slot(value);
        self.entries[slot] = (value, place);
        self.used += 1;
        if self.used * 2 > self.entries.len() {
            let larger = vec![(0, EMPTY); self.entries.len() * 2];
            for (value, place) in std::mem::replace(&mut self.entries, larger) {
                if place != EMPTY {
                    let slot = self.slot(value);
                    self.entries[slot] = (value, place);
                }
            }
        }
    }

    /// Removes a value, and moves back the entries that could not be found across the gap.
    fn remove(&mut self, value: u64) {
        let mask = self.entries.len() - 1;
        let mut hole = self.slot(value);
        let mut slot = (hole + 1) & mask;
        while self.entries[slot].1 != EMPTY {
            let home = spread(self.entries[slot].0) & mask;
            if slot.wrapping_sub(home) & mask >= slot.wrapping_sub(hole) & mask {
                self.entries[hole] = self.entries[slot];
                hole = slot;
            }
            slot = (slot + 1) & mask;
        }
        self.entries[hole].1 = EMPTY;
        self.used -= 1;
    }
}

/// The set of all values ever written, by open addressing. Each entry holds 64 neighbouring values,
/// since values are often consecutive numbers.
#[derive(Debug)]
struct Written {
    /// The common part of the neighbours, and a bit for each. An empty entry has no bits.
    entries: Vec<(u64, u64)>,
    used: usize,
}

impl Written {
    fn new() -> Written {
        Written { entries: vec![(0, 0); 256], used: 0 }
    }

    fn slot(&self, common: u64) -> usize {
        let mask = self.entries.len() - 1;
        let mut slot = spread(common) & mask;
        while self.entries[slot].1 != 0 && self.entries[slot].0 != common {
            slot = (slot + 1) & mask;
        }
        slot
    }

    fn contains(&self, value: u64) -> bool {
        self.entries[self.slot(value >> 6)].1 >> (value & 63) & 1 == 1
    }

    /// Adds a value. True if it is new.
    fn insert(&mut self, value: u64) -> bool {
        let (slot, bit) = (self.slot(value >> 6), 1 << (value & 63));
        let (_, bits) = self.entries[slot];
        self.entries[slot] = (value >> 6, bits | bit);
        self.used += usize::from(bits == 0);
        if self.used * 2 > self.entries.len() {
            let larger = vec![(0, 0); self.entries.len() * 2];
            for (common, bits) in std::mem::replace(&mut self.entries, larger) {
                if bits != 0 {
                    let slot = self.slot(common);
                    self.entries[slot] = (common, bits);
                }
            }
        }
        bits & bit == 0
    }
}
