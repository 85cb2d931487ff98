//! Import of transactional histories: Elle's events in any event format, the lines of Plume and
//! AWDIT, and the JSON of dbcop. `docs/histories/transactions.md` describes the formats.

use seedbed_formats::event::{Event, Kind, Process};
use seedbed_formats::files::{Files, ImportError, Source};
use seedbed_formats::import::{MOST_CALLS, Unnumbered};
use seedbed_formats::operations::SkippedEvents;
use seedbed_formats::times::Times;
use seedbed_histories::edn::{Form, emit_str};
use seedbed_histories::history::Outcome;
use seedbed_histories::text::{Fault, faulty, is_comment, unreadable};
use seedbed_support::small::SmallMap;

use super::history::{History, Keys, Map, Step, Transaction};
use super::sessions::Sessions;

impl History {
    /// Parses a history of transactions in any supported format.
    pub fn parse(text: &str, kind: Keys) -> Result<History, ImportError> {
        History::of_files(&Files::of_text(text), kind, &mut Vec::new())
    }

    /// Reads files in any format, and notes what their user should know.
    #[doc(hidden)]
    pub fn of_files(
        files: &Files,
        kind: Keys,
        notes: &mut Vec<String>,
    ) -> Result<History, ImportError> {
        let mut history = History::new(files.error(faulty(0, "")).file, kind);
        let (sessions, of_events) = read_sessions(files, kind)?;
        match sessions {
            None => history.read_events(files, notes)?,
            Some(sessions) if of_events.is_empty() => {
                history.is_of_sessions = true;
                sessions.add_to(&mut history);
                let note = "Every model respects session order, as is usual for this format.";
                notes.push(note.to_owned());
            }
            Some(sessions) => {
                history.read_events(&files.part(of_events)?, notes)?;
                history.is_of_sessions = history.transactions.is_empty();
                sessions.add_to(&mut history);
                if !history.is_of_sessions {
                    notes.push(MIXED_FORMATS.to_owned());
                }
            }
        }
        notes.extend(files.notes_on_unread());
        match history.transactions.is_empty() {
            true => {
                Err(files
                    .error(faulty(0, "there are no transactions, so there is nothing to judge")))
            }
            false => Ok(history),
        }
    }

    /// Fills an empty history with the transactions of files of events.
    fn read_events(&mut self, files: &Files, notes: &mut Vec<String>) -> Result<(), ImportError> {
        let unnumbered = Unnumbered::default();
        match self.read_numbered(files, &unnumbered, notes) {
            Err(_) if unnumbered.has_called() => {
                files.number_clients(&is_call);
                *self = History::new(self.file.clone(), self.kind);
                self.read_numbered(files, &unnumbered, notes)
            }
            done => done,
        }
    }

    /// Reads events whose clients all have numbers.
    fn read_numbered(
        &mut self,
        files: &Files,
        unnumbered: &Unnumbered,
        notes: &mut Vec<String>,
    ) -> Result<(), ImportError> {
        let mut events = Events::new(self, unnumbered);
        let mut of_files = files.events(&mut |event| events.take(event))?;
        if let Some(reason) = events.times.reason_to_sort() {
            *self = History::new(self.file.clone(), self.kind);
            events = Events::new(self, unnumbered);
            of_files = files.events_by_time(&mut |event| events.take(event))?;
            of_files.push(reason);
        }
        notes.extend(of_files);
        notes.extend(events.times.note());
        notes.extend(events.changed.map(|line| {
            format!(
                "Warning: a transaction completes with different writes than it was invoked \
                 with, first on line {line}. The writes of the completion are used."
            )
        }));
        let others = events.finish().map_err(|fault| files.error(fault))?;
        notes.extend(others.notes("which is no transaction"));
        self.invented_clients = files.invented_clients().cloned();
        Ok(())
    }
}

const MIXED_FORMATS: &str = "Warning: some files have events and others have only sessions. They \
    form one history without real-time order, in which only `causal` and the `strong-session` \
    models respect session order.";

/// Reads the files that have sessions, if there are any. Also returns the files of events.
fn read_sessions(
    files: &Files,
    kind: Keys,
) -> Result<(Option<Sessions>, Vec<Source>), ImportError> {
    let mut sessions: Option<Sessions> = None;
    let mut of_events = Vec::new();
    for source in files.sources.iter().filter(|source| !source.is_blank()) {
        let mut text = source.text()?;
        let start = text.fill_buf().map_err(|error| source.error(unreadable(0, &error)))?;
        let read = match Layout::of(start) {
            Layout::Events => {
                of_events.push(source);
                continue;
            }
            _ if kind == Keys::Lists => {
                Err(faulty(0, "this format has registers: judge it with `--object rw-register`"))
            }
            Layout::Lines => sessions.get_or_insert_default().lines(text),
            Layout::Json { is_wrapped } => sessions.get_or_insert_default().json(text, is_wrapped),
        };
        read.map_err(|fault| source.error(fault))?;
    }
    let of_events = of_events.into_iter().filter(|_| sessions.is_some()).cloned().collect();
    Ok((sessions, of_events))
}

/// The number of bytes at the beginning of a file that decide its layout.
const PREVIEW: usize = 1 << 16;

enum Layout {
    Events,
    Lines,
    Json { is_wrapped: bool },
}

impl Layout {
    fn of(start: &[u8]) -> Layout {
        let lines = start[..start.len().min(PREVIEW)].split(|byte| *byte == b'\n');
        let bytes = lines.filter(|line| !is_comment(line.trim_ascii_start())).flatten().copied();
        let start = Vec::from_iter(bytes.filter(|byte| !byte.is_ascii_whitespace()));
        let has = |text: &str| String::from_utf8_lossy(&start).contains(text);
        match &start[..] {
            [b'r' | b'w' | b'R' | b'W', b'(', ..] => Layout::Lines,
            [b'{', b'"', ..] if has("\"data\":[[") && has("\"events\":[") => {
                Layout::Json { is_wrapped: true }
            }
            [b'[', b'[', ..] => Layout::Json { is_wrapped: false },
            [b'{', name @ ..]
                if name.starts_with(b"\"params\"") || name.starts_with(b"\"data\":[") =>
            {
                Layout::Json { is_wrapped: true }
            }
            _ => Layout::Events,
        }
    }
}

/// Turns events into transactions.
struct Events<'a> {
    history: &'a mut History,
    unnumbered: &'a Unnumbered,
    /// For each process its invocation, and how many transactions had ended by then.
    open: Map<u32, (Event, u32)>,
    times: Times,
    /// The first line on which a transaction has done something else than was asked.
    changed: Option<usize>,
    /// The calls that are no transactions, such as those that create a table.
    others: SkippedEvents,
}

impl<'a> Events<'a> {
    fn new(history: &'a mut History, unnumbered: &'a Unnumbered) -> Self {
        let (open, times, changed, others) = Default::default();
        Events { history, unnumbered, open, times, changed, others }
    }

    fn take(&mut self, mut event: Event) -> Result<(), Fault> {
        self.times.take(&mut event);
        let Process::Client(process) = event.process else {
            return self
                .unnumbered
                .refuse_call(&event, is_call)
                .map_err(|why| faulty(event.line, why));
        };
        let ended = self.history.transactions.len();
        if ended == MOST_CALLS || self.history.values.len() > i32::MAX as usize {
            return Err(faulty(
                event.line,
                format!("the history has more than {MOST_CALLS} transactions, or 2^31 values"),
            ));
        }
        if event.kind != Kind::Invoke {
            let invocation = self.open.remove(&process);
            return self.end(process, invocation, Some(event));
        }
        let line = event.line;
        let Some((open, _)) = self.open.insert(process, (event, ended as u32)) else {
            return Ok(());
        };
        let last = format!("its previous transaction, of line {}, has not completed", open.line);
        Err(faulty(line, format!("process {process} begins a transaction while {last}")))
    }

    fn end(
        &mut self,
        process: u32,
        begin: Option<(Event, u32)>,
        end: Option<Event>,
    ) -> Result<(), Fault> {
        let outcome = match end.as_ref().map(|end| end.kind) {
            Some(Kind::Ok) => Outcome::Ok,
            Some(Kind::Fail) => Outcome::Failed,
            _ => Outcome::Unknown,
        };
        let (invocation, after) = begin.unzip();
        let (first, last) =
            (invocation.as_ref().or(end.as_ref()), end.as_ref().or(invocation.as_ref()));
        let (first, last) = first.zip(last).expect("a transaction has an event");
        if !is_call(first) && !is_call(last) {
            let events = invocation.iter().chain(&end).count();
            self.others.count(&first.function, events);
            return Ok(());
        }
        // Any other end may say in its value what went wrong, or stop before its last step.
        let counts = outcome == Outcome::Ok || has_further_writes(&first.value, &last.value);
        let is_bare = outcome == Outcome::Ok && last.value == Form::Nil;
        if is_bare && list(&first.value).iter().any(is_read) {
            let reason = "the transaction reads, but its `ok` has no value with the results";
            return Err(faulty(last.line, reason));
        }
        let told = if counts && !is_bare { last } else { first };
        if self.changed.is_none() && !is_as_asked(&first.value, &told.value) {
            self.changed = Some(told.line);
        }
        let start = self.history.steps.len() as u32;
        if outcome != Outcome::Failed || told.value != Form::Nil {
            self.steps(&told.value).map_err(|reason| faulty(told.line, reason))?;
        }
        self.history.transactions.push(Transaction {
            process,
            session: first.labels.session.unwrap_or(process),
            outcome,
            steps: start..self.history.steps.len() as u32,
            after,
            line: Some(first.line),
            return_line: after.and(end.as_ref()).map(|end| end.line),
        });
        Ok(())
    }

    fn steps(&mut self, value: &Form) -> Result<(), String> {
        let history = &mut *self.history;
        let is_list = history.kind == Keys::Lists;
        let wrong = |found: &Form| {
            let (write, other) =
                if is_list { ("append", "rw-register") } else { ("w", "list-append") };
            let is_step = found.items().is_some_and(|parts| parts.len() == 3);
            let found = seedbed_support::markup::shortened(&emit_str(found), 60);
            let taken =
                format!("a transaction is a list of [:r key value] and [:{write} key value]");
            let hint = if is_step { format!(". Is the object {other}?") } else { String::new() };
            format!("{found} is not valid: {taken}{hint}")
        };
        for step in &*value.items().ok_or_else(|| wrong(value))? {
            let (name, key, value) = parts(step).ok_or_else(|| wrong(step))?;
            let key = history.key(key);
            let step = match (name, value, is_list) {
                ("r" | "read", Form::Nil, _) => history.read(key, &[]),
                ("r" | "read", Form::Vector(all) | Form::List(all), true) => history.read(key, all),
                ("r" | "read", value, false) => history.read(key, std::slice::from_ref(value)),
                (_, Form::Nil, _) => return Err(wrong(step)),
                ("append" | "a", _, true) | ("w" | "write", _, false) => {
                    Step::Write(key, history.name(value))
                }
                _ => return Err(wrong(step)),
            };
            history.steps.push(step);
        }
        Ok(())
    }

    /// The transactions that never ended have an unknown outcome. Returns what was skipped.
    fn finish(mut self) -> Result<SkippedEvents, Fault> {
        let open = SmallMap::from_iter(std::mem::take(&mut self.open));
        open.into_iter().try_for_each(|(process, begin)| self.end(process, Some(begin), None))?;
        self.times.check().map(|()| self.others)
    }
}

fn list(form: &Form) -> &[Form] {
    if let Form::Vector(items) | Form::List(items) = form { items } else { &[] }
}

/// The name, the key and the value of a step. A read of nothing may leave out its value.
fn parts(step: &Form) -> Option<(&str, &Form, &Form)> {
    let (name, key, value) = match list(step) {
        [name, key] => (name, key, &Form::Nil),
        [name, key, value] => (name, key, value),
        _ => return None,
    };
    let (Form::Keyword(name) | Form::String(name)) = name else { return None };
    Some((name.strip_prefix(':').unwrap_or(name), key, value))
}

fn is_read(step: &Form) -> bool {
    matches!(parts(step), Some(("r" | "read", ..)))
}

/// Whether an event looks like a transaction, and not like a fault.
fn is_call(event: &Event) -> bool {
    matches!(event.function.as_str(), "read" | "txn")
        || list(&event.value).iter().any(is_read)
        || writes(&event.value).next().is_some()
}

/// The keys and values that some steps write.
fn writes(steps: &Form) -> impl Iterator<Item = (&Form, &Form)> {
    list(steps).iter().filter_map(|step| match parts(step)? {
        ("append" | "a" | "w" | "write", key, value) => Some((key, value)),
        _ => None,
    })
}

/// Whether an end has the writes of its invocation, if that names them.
fn is_as_asked(asked: &Form, done: &Form) -> bool {
    list(asked).is_empty()
        || writes(asked).any(|(_, value)| *value == Form::Nil)
        || writes(asked).eq(writes(done))
}

/// Whether an end names a write that its invocation does not.
fn has_further_writes(asked: &Form, done: &Form) -> bool {
    let is_further = |write| writes(asked).all(|other| other != write);
    !writes(asked).eq(writes(done))
        && writes(done).filter(|(_, value)| **value != Form::Nil).any(is_further)
}
