//! Turns records in any order into events in the order of their times.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::replace;

use super::interval::FINE;
use crate::history::edn::Form;
use crate::history::event::{Event, Kind, Labels, Process};
use crate::history::processes::Names;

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

/// The indices of the records, by their times.
pub(super) fn by_time(records: &[Record]) -> Vec<usize> {
    let mut order = Vec::from_iter(0..records.len());
    order.sort_by_cached_key(|index| (records[*index].invoked, records[*index].returned));
    order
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

/// Whether some client makes a call before its previous one has returned.
pub(super) fn overlap(records: &[Record], order: &[usize]) -> bool {
    let mut busy = BTreeMap::new();
    order.iter().map(|index| &records[*index]).any(|record| {
        busy.insert(record.process, record.end()).is_some_and(|until| until > record.invoked)
    })
}

/// Gives each call to a process that is idle.
pub(super) fn renumber(records: &mut [Record], order: &[usize]) {
    let mut busy: BTreeSet<(i128, u32)> = BTreeSet::new();
    for index in order {
        let record = &mut records[*index];
        let idle = busy.first().copied().filter(|(until, _)| *until < record.invoked);
        record.process = idle.map_or(busy.len() as u32, |(_, process)| process);
        idle.inspect(|idle| _ = busy.remove(idle));
        busy.insert((record.end(), record.process));
    }
}

/// The place of an event among all others.
struct Place {
    time: i128,
    /// The order of the events with the same time.
    rank: u32,
    is_end: bool,
    record: usize,
}

/// The events of all records, each with its file. They are made one by one, to save memory.
pub(super) fn events(
    mut records: Vec<Record>,
    order: &[usize],
    functions: Vec<String>,
) -> impl Iterator<Item = (usize, Event)> + use<> {
    let mut places = Vec::with_capacity(2 * records.len());
    let mut last_of_process = BTreeMap::new();
    for &index in order {
        let record = &records[index];
        // At the same time, a call comes before the returns of others and after its client's own.
        let last = last_of_process.entry(record.process).or_insert((i128::MIN, 0));
        let begins = (record.invoked, 0).max((last.0, last.1 + 1));
        *last = record.returned.map_or(begins, |time| (time, 1).max((begins.0, begins.1 + 1)));
        for ((time, rank), is_end) in [(begins, false), (*last, true)] {
            places.push(Place { time, rank, is_end, record: index });
        }
    }
    places.sort_by_key(|place| (place.time, place.rank));
    let is_whole = places.iter().all(|place| place.time % FINE == 0 && place.time >= 0);
    places.into_iter().map(move |place| {
        let record = &mut records[place.record];
        let (kind, key, value) = match (place.is_end, record.returned) {
            (false, _) => (Kind::Invoke, record.key.clone(), replace(&mut record.value, Form::Nil)),
            (true, Some(_)) => {
                (Kind::Ok, record.key.take(), replace(&mut record.result, Form::Nil))
            }
            (true, None) => (Kind::Info, record.key.take(), Form::Nil),
        };
        let time = is_whole.then_some((place.time / FINE) as u64);
        let event = Event {
            line: record.line,
            process: Process::Client(record.process),
            kind,
            function: functions[record.function].clone(),
            key,
            value,
            labels: Labels { time, ..Labels::default() },
        };
        (record.file, event)
    })
}
