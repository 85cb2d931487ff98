//! Turns records in any order into events in the order of their times.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::mem::replace;

use seedbed_support::sorting::{CompactSort, SortByInteger};

use super::interval::FINE;
use crate::edn::Form;
use crate::event::{Event, Kind, Labels, Process};
use crate::processes::Names;

/// One call.
pub(super) struct Record {
    pub file: usize,
    pub line: usize,
    pub process: u32,
    /// Whether `process` is not the client's number, but the index of its name.
    pub is_named: bool,
    /// The index of the function's name.
    pub function: usize,
    pub key: Option<Form>,
    pub value: Form,
    pub invoked: i128,
    /// The time of the return, if the outcome is known.
    pub returned: Option<i128>,
    pub result: Form,
}

impl Record {
    fn end(&self) -> i128 {
        self.returned.unwrap_or(self.invoked)
    }
}

/// Whether some call writes a value that passes a test. A `cas` writes the last of its values.
pub(super) fn is_written(records: &[Record], test: &dyn Fn(&Form) -> bool) -> bool {
    records.iter().any(|Record { value, .. }| {
        test(value) || matches!(value, Form::Vector(values) if values.last().is_some_and(test))
    })
}

/// Sorts records by the times of their calls, and then by those of their returns.
pub(super) fn sort(records: &mut [Record]) {
    records.sort_by_integer(|record| {
        let time = record.invoked.abs_diff(i128::MIN);
        ((time >> 64) as u64, time as u64)
    });
    for simultaneous in records.chunk_by_mut(|one, other| one.invoked == other.invoked) {
        simultaneous.compact_sort_by_key(|record| record.returned);
    }
}

/// The warning for several calls that all begin and end at one time.
pub(super) fn on_equal_times(records: &[Record]) -> Option<String> {
    let [Record { invoked: time, .. }, _, ..] = records else { return None };
    let warning = "Warning: all calls have the same time, so those of different clients count as \
                   concurrent. If the times are rounded or unset, record them with all digits.";
    let are_equal = records.iter().all(|record| record.invoked == *time && record.end() == *time);
    are_equal.then(|| warning.to_owned())
}

/// Gives numbers to the clients with these names.
pub(super) fn number_clients(records: &mut [Record], names: &BTreeMap<String, u32>) -> Names {
    let mut taken = BTreeSet::new();
    taken.extend(records.iter().filter(|record| !record.is_named).map(|record| record.process));
    let numbered = Names::numbered(names.keys().map(String::as_str).collect(), taken);
    let mut numbers = vec![0; names.len()];
    for (name, index) in names {
        numbers[*index as usize] = numbered.number(name).expect("every name has a number");
    }
    for record in records.iter_mut().filter(|record| record.is_named) {
        record.process = numbers[record.process as usize];
    }
    numbered
}

/// Whether some client makes a call before its previous one has returned. The records are sorted.
pub(super) fn overlap(records: &[Record]) -> bool {
    let mut busy = BTreeMap::new();
    records.iter().any(|record| {
        busy.insert(record.process, record.end()).is_some_and(|until| until > record.invoked)
    })
}

/// Gives each call to a process that is idle. The records are sorted.
pub(super) fn renumber(records: &mut [Record]) {
    let mut busy: BTreeSet<(i128, u32)> = BTreeSet::new();
    for record in records {
        let idle = busy.first().copied().filter(|(until, _)| *until < record.invoked);
        record.process = idle.map_or(busy.len() as u32, |(_, process)| process);
        idle.inspect(|idle| _ = busy.remove(idle));
        busy.insert((record.end(), record.process));
    }
}

/// The place of an event among all others.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    time: i128,
    /// The order of the events with the same time.
    rank: u32,
    /// The number of records that begin later.
    later_records: Reverse<usize>,
    is_end: bool,
    /// The index of the record among the open ones.
    slot: usize,
}

/// The fewest records whose memory is released at once.
const RELEASED_TOGETHER: usize = 1 << 14;

/// The events of all records, each with its file. The records shrink while the history grows, so
/// that the two never take their full memory together.
pub(super) struct Events {
    /// The records that have no places yet, the earliest last.
    waiting: Vec<Record>,
    /// The records with an event in `places`, except for those in the `free_slots`.
    open: Vec<Record>,
    free_slots: Vec<usize>,
    places: BinaryHeap<Reverse<Place>>,
    /// The time and the rank of each process's last event.
    last_of_process: BTreeMap<u32, (i128, u32)>,
    functions: Vec<String>,
    has_whole_times: bool,
}

impl Events {
    /// The records are sorted, and those of one process don't overlap.
    pub fn of(mut records: Vec<Record>, functions: Vec<String>) -> Events {
        let is_whole = |time: i128| time % FINE == 0 && time >= 0;
        let has_whole_times =
            records.iter().all(|record| is_whole(record.invoked) && is_whole(record.end()));
        records.reverse();
        Events {
            waiting: records,
            open: Vec::new(),
            free_slots: Vec::new(),
            places: BinaryHeap::new(),
            last_of_process: BTreeMap::new(),
            functions,
            has_whole_times,
        }
    }

    /// Gives places to the two events of a record.
    fn place(&mut self, record: Record) {
        // At the same time, a call comes before the returns of others and after its client's own.
        let last = self.last_of_process.entry(record.process).or_insert((i128::MIN, 0));
        let begins = (record.invoked, 0).max((last.0, last.1 + 1));
        *last = record.returned.map_or(begins, |time| (time, 1).max((begins.0, begins.1 + 1)));
        let slot = self.free_slots.pop().unwrap_or(self.open.len());
        let later_records = Reverse(self.waiting.len());
        for ((time, rank), is_end) in [(begins, false), (*last, true)] {
            self.places.push(Reverse(Place { time, rank, later_records, is_end, slot }));
        }
        match self.open.get_mut(slot) {
            Some(free) => *free = record,
            None => self.open.push(record),
        }
        // An allocator may copy what remains, so the steps grow with the length.
        let unused = self.waiting.capacity() - self.waiting.len();
        if unused > RELEASED_TOGETHER.max(self.waiting.len() / 8) {
            self.waiting.shrink_to_fit();
        }
    }
}

impl Iterator for Events {
    type Item = (usize, Event);

    fn next(&mut self) -> Option<(usize, Event)> {
        while let Some(record) = self.waiting.pop_if(|record| {
            self.places.peek().is_none_or(|Reverse(next)| record.invoked <= next.time)
        }) {
            self.place(record);
        }
        let Reverse(place) = self.places.pop()?;
        let record = &mut self.open[place.slot];
        let (kind, key, value) = match (place.is_end, record.returned) {
            (false, _) => (Kind::Invoke, record.key.clone(), replace(&mut record.value, Form::Nil)),
            (true, Some(_)) => {
                (Kind::Ok, record.key.take(), replace(&mut record.result, Form::Nil))
            }
            (true, None) => (Kind::Info, record.key.take(), Form::Nil),
        };
        if place.is_end {
            self.free_slots.push(place.slot);
        }
        let time = self.has_whole_times.then_some((place.time / FINE) as u64);
        let event = Event {
            line: record.line,
            process: Process::Client(record.process),
            kind,
            function: self.functions[record.function].clone(),
            key,
            value,
            labels: Labels { time, ..Labels::default() },
        };
        Some((record.file, event))
    }
}
