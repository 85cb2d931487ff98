//! Reads the events of all files of a history as one sequence. No file is ignored without a
//! warning.

use std::collections::BTreeSet;

use seedbed_support::plural::counted_as;

use super::{Files, ImportError, Layout, Sink, Source};
use crate::event::{Event, Kind, Process};
use crate::jepsen_log::Skipped;
use crate::operations::SkippedEvents;
use crate::processes::{Processes, suggests_client};
use crate::records::{self, Fields, Interpretation, Records};
use crate::text::{Fault, faulty};
use crate::times;
use crate::watch::Watch;

/// Events, each with the number of its file.
type Collected = Vec<(usize, Event)>;

const AS_ASKED: &str = "as `--skip` says";

impl Files {
    /// Passes every event to `sink`, in order. Returns notes and warnings for the user.
    pub fn events(&self, sink: Sink<'_>) -> Result<Vec<String>, ImportError> {
        let mut notes = Vec::new();
        if let Some(fields) = &self.fields {
            self.hand_over(&mut self.read_records(fields, &mut notes)?, sink)?;
        } else if self.sources.len() == 1 {
            self.read_events(&mut |_, event| sink(event), &mut notes)?;
        } else {
            self.hand_over(&mut self.collected(&mut notes)?.into_iter(), sink)?;
        }
        Ok(notes)
    }

    /// Passes every event to `sink`, in timestamp order. Returns notes and warnings for the user.
    pub fn events_by_time(&self, sink: Sink<'_>) -> Result<Vec<String>, ImportError> {
        let mut notes = Vec::new();
        let mut collected = self.collected(&mut notes)?;
        times::sort(&mut collected);
        self.hand_over(&mut collected.into_iter(), sink)?;
        Ok(notes)
    }

    /// Gives a number to each process that has a name and makes calls, for all later readings.
    pub fn number_clients(&self, is_call: &dyn Fn(&Event) -> bool) {
        let mut watch = Watch::new(self.parts, &self.operations);
        watch.processes = Processes::survey();
        let mut callers = BTreeSet::new();
        let mut invokers = BTreeSet::new();
        let sink: Sink<'_> = &mut |event| {
            if let Process::Client(process) = event.process
                && !callers.contains(&process)
                && !self.operations.skips(&event)
            {
                callers.extend((event.kind != Kind::Info && is_call(&event)).then_some(process));
                invokers.extend(suggests_client(&event, is_call).then_some(process));
            }
            Ok(())
        };
        for source in &self.sources {
            source.preview(self.format, &mut watch, sink);
        }
        *self.names() = watch.processes.into_names(&callers, &invokers);
    }

    /// Notes on the files of the folders, and the fields of wrappers, that are not read.
    pub fn notes_on_unread(&self) -> impl Iterator<Item = String> {
        let of_runs = self.of_runs.iter().map(|history| {
            format!("The folder is a run of Jepsen, so only {} is read.", history.display())
        });
        let mut of_wrappers = BTreeSet::new();
        for source in &self.sources {
            if let Layout::Wrapped(wrapper) = &source.layout {
                of_wrappers.insert(wrapper.note());
            }
        }
        of_runs.chain(self.note_on_hidden()).chain(of_wrappers)
    }

    /// The warning that hidden files are ignored, if there are any.
    fn note_on_hidden(&self) -> Option<String> {
        let first = self.hidden.first()?.display();
        let files = counted_as(self.hidden.len(), "hidden file is", "hidden files are");
        Some(format!(
            "Warning: {files} not read, such as {first}. If a hidden file is part of the \
             history, name it on the command line."
        ))
    }

    fn collected(&self, notes: &mut Vec<String>) -> Result<Collected, ImportError> {
        if let Some(fields) = &self.fields {
            return Ok(self.read_records(fields, notes)?.collect());
        }
        let mut collected = Vec::new();
        let mut keep = |file, event| {
            collected.push((file, event));
            Ok(())
        };
        self.read_events(&mut keep, notes)?;
        if self.sources.len() > 1 {
            notes.push(self.merge(&mut collected)?);
        }
        Ok(collected)
    }

    fn hand_over(
        &self,
        events: &mut dyn Iterator<Item = (usize, Event)>,
        sink: Sink<'_>,
    ) -> Result<(), ImportError> {
        let mut homes = BTreeSet::new();
        for (file, event) in events {
            if let (Process::Client(process), 2..) = (event.process, self.sources.len()) {
                homes.insert((process, file));
            }
            sink(event).map_err(|fault| self.sources[file].error(fault))?;
        }
        self.homes.get_or_init(|| homes);
        Ok(())
    }

    /// Whether the values may be pairs of a key and a value. Records are read as a whole, so the
    /// first of them decides whether that is worth it.
    pub(crate) fn may_have_pairs(&self) -> bool {
        let Some(fields) = &self.fields else { return true };
        self.sources.iter().any(|source| {
            match (source.calls(), source.table(self.format, fields)) {
                (Ok(mut text), Ok(table)) => records::begin_with_list(&mut text, table, fields),
                _ => false,
            }
        })
    }

    fn read_records(
        &self,
        fields: &Fields,
        notes: &mut Vec<String>,
    ) -> Result<impl Iterator<Item = (usize, Event)> + use<>, ImportError> {
        let read = |interpretation| {
            let mut records = Records::new(fields, &self.operations, interpretation, &self.advice);
            for (file, source) in self.sources.iter().enumerate() {
                let table = source.table(self.format, fields)?;
                records.read(&mut source.calls()?, table, file).map_err(|it| source.error(it))?;
            }
            Ok(records)
        };
        let mut records = read(Interpretation::default())?;
        if records.need_durations() {
            drop(records);
            records = read(Interpretation::with_durations())?;
        }
        if let Some(needed) = records.interpretation() {
            drop(records);
            records = read(needed)?;
        }
        records
            .resolve_omitted_values()
            .map_err(|(file, fault)| self.sources[file].error(fault))?;
        notes.extend(records.finish().map_err(|why| self.error(faulty(0, why)))?);
        self.note_unclear_status(records.unclear_status());
        let (clients, events) = records.into_events();
        *self.names() = clients.names;
        if clients.are_renumbered {
            notes.push("Calls of one client overlap, so the processes are renumbered.".to_owned());
        }
        clients.invented.into_iter().for_each(|invented| _ = self.invented.set(invented));
        Ok(events)
    }

    /// The state with which a reading of all events begins.
    fn watch(&self) -> Watch {
        let mut watch = Watch::new(self.parts, &self.operations);
        watch.processes = Processes::named(self.names().clone());
        if self.sources.len() > 1 {
            let names = self.sources.iter().map(|source| source.path.display().to_string());
            watch.other_fields.file_names = names.collect();
        }
        watch
    }

    /// Hands the events of one file after the other to `sink`, each with the number of its file.
    fn read_events(
        &self,
        sink: &mut dyn FnMut(usize, Event) -> Result<(), Fault>,
        notes: &mut Vec<String>,
    ) -> Result<(), ImportError> {
        if let Some(parts) = self.parts {
            notes.push(format!(
                "Timestamps are fractional, so times are reported in 1/{parts} of their unit."
            ));
        }
        let has_several = self.sources.len() > 1;
        let mut unwanted = SkippedEvents::default();
        let mut watch = self.watch();
        let mut skipped_lines = 0;
        for (file, source) in self.sources.iter().enumerate() {
            if has_several
                && !source.is_table_of_events()
                && source.table_if(self.format, &Fields::default(), false)?.is_some()
            {
                let reason = "this table has records, which can't be merged with files of events";
                return Err(source.error(faulty(0, reason)));
            }
            watch.begin_file();
            watch.other_fields.file = file;
            let mut has_events = false;
            let mut skipped = source.events(self.format, &mut watch, &mut |event| {
                has_events = true;
                if self.operations.skips(&event) {
                    unwanted.count(&event.function, 1);
                    return Ok(());
                }
                sink(file, event)
            })?;
            notes.append(&mut skipped.notes);
            if has_events {
                skipped_lines += skipped.lines;
                notes.extend(skipped.unfinished.map(|line| {
                    let file = source.path.display();
                    format!("Warning: line {line} of {file} has no line end, and may be cut off.")
                }));
            } else if !has_several
                && !self.is_part
                && skipped.lines > 0
                && source.is_named_as_table()
            {
                let reason = "CSV needs a header that names at least three fields, such as \
                              `client,op,value,result,start,end`, with commas, semicolons or tabs, \
                              and no `--format`";
                return Err(source.error(faulty(0, reason)));
            } else {
                notes.extend(without_events(source, &skipped)?);
            }
        }
        watch.other_fields.check_pending().map_err(|(file, it)| self.sources[file].error(it))?;
        notes.extend(unwanted.notes(AS_ASKED));
        notes.extend(watch.other_fields.notes());
        self.note_unclear_status(watch.other_fields.unclear_status.take());
        notes.extend(watch.processes.notes());
        watch.processes.invented().into_iter().for_each(|it| _ = self.invented.set(it));
        if skipped_lines > 0 {
            let lines = counted_as(
                skipped_lines,
                "line was skipped because it is not an event",
                "lines were skipped because they are not events",
            );
            notes.push(format!("{lines}."));
        }
        Ok(())
    }

    /// Orders the events of several files. At the same time, calls of different files overlap.
    fn merge(&self, events: &mut [(usize, Event)]) -> Result<String, ImportError> {
        let files = self.sources.len();
        if events.iter().all(|(_, event)| event.labels.time.is_none()) {
            return Ok(format!(
                "Warning: the {files} files have no timestamps, so their events are \
                 concatenated. If the files were written concurrently, use `--untimed`."
            ));
        }
        let mut places = Vec::with_capacity(events.len());
        let mut last = (usize::MAX, 0, false);
        for (file, event) in &*events {
            let reason = "the files are merged by timestamp, but this event has no `time`";
            let time = event.labels.time;
            let time = time.ok_or_else(|| self.sources[*file].error(faulty(event.line, reason)))?;
            // Each file keeps its own order.
            let place = (*file, time, event.is_completion());
            last = if last.0 == *file { last.max(place) } else { place };
            places.push((last.1, last.2));
        }
        let mut places = places.into_iter();
        events.sort_by_cached_key(|_| places.next());
        Ok(format!("{files} files are merged by timestamp. Line numbers are per file."))
    }
}

/// The warning for a file that has lines, but no events.
///
/// # Errors
/// If it seems to have calls.
fn without_events(source: &Source, skipped: &Skipped) -> Result<Option<String>, ImportError> {
    if let Some(line) = skipped.foreign_call {
        let reason = "this looks like a call, but the file is read as a log and has no events. \
                      Check its first line, `--format` and `--object`";
        return Err(source.error(faulty(line, reason)));
    }
    let file = source.path.display();
    let warning = || format!("Warning: {file} is ignored, because none of its lines is an event.");
    Ok((skipped.lines > 0).then(warning))
}
