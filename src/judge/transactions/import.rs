//! The files of transactions: events as Elle takes them, in any format of events; the lines of
//! Plume and AWDIT; and the JSON of dbcop. `docs/transactions.md` describes them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;

use serde::Deserialize;

use super::history::{History, Keys, Map, Step, Transaction};
use crate::history::Outcome;
use crate::history::edn::{Form, emit_str};
use crate::history::event::{Event, Kind, Process};
use crate::history::files::{Files, ImportError};
use crate::history::import::{MOST_CALLS, refuse_call};
use crate::history::json_objects::not_parsed;
use crate::history::text::{Fault, LineReader, faulty, unreadable};
use crate::history::times::Times;

impl History {
    /// Reads a text in any format.
    pub fn parse(text: &str, kind: Keys) -> Result<History, ImportError> {
        History::of_files(&Files::of_text(text), kind, &mut Vec::new())
    }

    /// Reads files in any format, and notes what their user should know.
    pub(crate) fn of_files(
        files: &Files,
        kind: Keys,
        notes: &mut Vec<String>,
    ) -> Result<History, ImportError> {
        let mut history = History::new(files.error(faulty(0, "")).file, kind);
        let mut sessions = Sessions::default();
        for source in &files.sources {
            let mut text = source.text()?;
            let start = text.fill_buf().map_err(|error| source.error(unreadable(0, &error)))?;
            let read = match Layout::of(start) {
                Layout::Events => break,
                _ if kind == Keys::Lists => Err(faulty(
                    0,
                    "this format has registers: judge it with `--object rw-register`",
                )),
                Layout::Lines => sessions.lines(text),
                Layout::Json { is_wrapped } => sessions.json(text, is_wrapped),
            };
            read.map_err(|fault| source.error(fault))?;
            history.is_of_sessions = true;
        }
        if history.is_of_sessions {
            sessions.add_to(&mut history);
            notes.push(
                "Every model respects the order of sessions, as is usual for this format.".into(),
            );
        } else {
            let (open, times) = Default::default();
            let mut events = Events { history: &mut history, open, times, changed: None };
            notes.extend(files.events(&mut |event| events.take(event))?);
            notes.extend(events.times.note());
            notes.extend(events.changed.map(|line| {
                format!(
                    "Warning: a transaction ends with other writes than it was invoked with, first \
                     on line {line}. Its end counts."
                )
            }));
            events.finish().map_err(|fault| files.error(fault))?;
        }
        match history.transactions.is_empty() {
            true => {
                Err(files
                    .error(faulty(0, "there are no transactions, so there is nothing to judge")))
            }
            false => Ok(history),
        }
    }
}

enum Layout {
    Events,
    Lines,
    Json { is_wrapped: bool },
}

impl Layout {
    fn of(start: &[u8]) -> Layout {
        let start = start.iter().copied().filter(|byte| !byte.is_ascii_whitespace()).take(12);
        match &Vec::from_iter(start)[..] {
            [b'r' | b'w', b'(', ..] => Layout::Lines,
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
    /// For each process its invocation, and how many transactions had ended by then.
    open: Map<u32, (Event, u32)>,
    times: Times,
    /// The first line on which a transaction has done something else than was asked.
    changed: Option<usize>,
}

impl Events<'_> {
    fn take(&mut self, mut event: Event) -> Result<(), Fault> {
        self.times.take(&mut event);
        let Process::Client(process) = event.process else {
            return refuse_call(&event, || false).map_err(|why| faulty(event.line, why));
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
        let last = format!("its last one, of line {}, has not ended", open.line);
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
        // Any other end may say in its value what went wrong.
        let told = if outcome == Outcome::Ok { last } else { first };
        if self.changed.is_none() && !is_as_asked(&first.value, &told.value) {
            self.changed = Some(told.line);
        }
        let start = self.history.steps.len() as u32;
        self.steps(&told.value).map_err(|reason| faulty(told.line, reason))?;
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
            let found = crate::report::markup::shortened(&emit_str(found), 60);
            let taken =
                format!("a transaction is a list of [:r key value] and [:{write} key value]");
            let hint = if is_step { format!(". Is the object {other}?") } else { String::new() };
            format!("{found} does not fit: {taken}{hint}")
        };
        for step in &*value.items().ok_or_else(|| wrong(value))? {
            let parts = step.items().unwrap_or_default();
            let [Form::Keyword(name) | Form::String(name), key, value] = &*parts else {
                return Err(wrong(step));
            };
            let key = history.key(key);
            let step = match (name.trim_start_matches(':'), value, is_list) {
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

    /// The transactions that never ended have an unknown outcome.
    fn finish(mut self) -> Result<(), Fault> {
        let open = BTreeMap::from_iter(std::mem::take(&mut self.open));
        open.into_iter().try_for_each(|(process, begin)| self.end(process, Some(begin), None))?;
        self.times.check()
    }
}

/// Whether an end has the writes of its invocation, if that names them.
fn is_as_asked(asked: &Form, done: &Form) -> bool {
    fn writes(steps: &Form) -> impl Iterator<Item = (&Form, &Form)> {
        list(steps).iter().filter_map(|step| match list(step) {
            [Form::Keyword(name) | Form::String(name), key, value] => {
                (!name.trim_start_matches(':').starts_with('r')).then_some((key, value))
            }
            _ => None,
        })
    }
    fn list(form: &Form) -> &[Form] {
        if let Form::Vector(items) | Form::List(items) = form { items } else { &[] }
    }
    list(asked).is_empty()
        || writes(asked).any(|it| *it.1 == Form::Nil)
        || writes(asked).eq(writes(done))
}

/// The transactions of a format that has sessions, and no times.
#[derive(Default)]
struct Sessions {
    transactions: Vec<Listed>,
    numbers: Map<i64, u32>,
}

struct Listed {
    session: u32,
    is_committed: bool,
    line: Option<usize>,
    /// Whether it writes, the key, and the value.
    steps: Vec<(bool, i64, i64)>,
}

#[derive(Deserialize)]
struct Wrapped {
    data: Vec<Vec<JsonTransaction>>,
}

#[derive(Deserialize)]
struct JsonTransaction {
    events: Vec<JsonStep>,
    committed: bool,
}

#[derive(Deserialize)]
enum JsonStep {
    Read { variable: i64, version: Option<i64> },
    Write { variable: i64, version: i64 },
}

impl Sessions {
    fn lines(&mut self, text: impl BufRead) -> Result<(), Fault> {
        let (mut lines, mut places) = (LineReader::new(text), Map::default());
        while let Some((line, text)) = lines.next_line()? {
            let text = text.trim();
            if text.is_empty() {
                continue;
            }
            let Some((writes, [key, value, session, name])) = step_in(text) else {
                let found = crate::report::markup::shortened(text, 60);
                let taken = "a line is r(key,value,session,transaction) or w(..), with numbers";
                return Err(faulty(line, format!("`{found}` does not fit: {taken}")));
            };
            let (next, sessions) = (self.transactions.len(), self.numbers.len() as u32);
            let place =
                if name == -1 { next } else { *places.entry((session, name)).or_insert(next) };
            if place == next {
                let session = *self
                    .numbers
                    .entry(session)
                    .or_insert(u32::try_from(session).unwrap_or(u32::MAX - sessions));
                let (is_committed, line) = (name != -1, Some(line));
                self.transactions.push(Listed { session, is_committed, line, steps: Vec::new() });
            }
            self.transactions[place].steps.push((writes, key, value));
        }
        Ok(())
    }

    fn json(&mut self, text: impl BufRead, is_wrapped: bool) -> Result<(), Fault> {
        let sessions = match is_wrapped {
            true => serde_json::from_reader(text).map(|all: Wrapped| all.data),
            false => serde_json::from_reader(text),
        };
        for session in sessions.map_err(|error| not_parsed(1, "list of sessions", &error))? {
            let number = self.numbers.len() as u32;
            self.numbers.insert(number.into(), number);
            for JsonTransaction { events, committed: is_committed } in session {
                let steps = events.into_iter().map(|step| match step {
                    JsonStep::Read { variable, version } => {
                        (false, variable, version.unwrap_or(NO_VALUE))
                    }
                    JsonStep::Write { variable, version } => (true, variable, version),
                });
                self.transactions.push(Listed {
                    session: number,
                    is_committed,
                    line: None,
                    steps: steps.collect(),
                });
            }
        }
        Ok(())
    }

    /// Searches begin with the order of the transactions. So if one session stands after the other,
    /// they are dealt into each other.
    fn interleave(&mut self) {
        let runs = Vec::from_iter(
            self.transactions.chunk_by(|a, b| a.session == b.session).map(<[_]>::len),
        );
        if runs.len() <= self.numbers.len() {
            let mut places =
                runs.into_iter().flat_map(|all| (0..all).map(move |n| (n << 32) / all));
            self.transactions.sort_by_cached_key(|_| places.next());
        }
    }

    fn add_to(mut self, history: &mut History) {
        self.interleave();
        // Value 0 is the initial one, unless somebody writes it.
        let committed =
            self.transactions.iter().filter(|it| it.is_committed).flat_map(|it| &it.steps);
        let zeros = BTreeSet::from_iter(committed.filter(|it| it.0 && it.2 == 0).map(|it| it.1));
        for Listed { session, is_committed, line, steps } in self.transactions {
            let start = history.steps.len() as u32;
            for (writes, name, value) in steps {
                let key = history.key(&Form::Integer(name));
                let step = match writes {
                    true => Step::Write(key, history.name(&Form::Integer(value))),
                    false if value == NO_VALUE || value == 0 && !zeros.contains(&name) => {
                        history.read(key, &[])
                    }
                    false => history.read(key, &[Form::Integer(value)]),
                };
                history.steps.push(step);
            }
            let outcome = if is_committed { Outcome::Ok } else { Outcome::Failed };
            let (steps, process) = (start..history.steps.len() as u32, session);
            history.transactions.push(Transaction {
                process,
                session,
                outcome,
                steps,
                after: None,
                line,
                return_line: None,
            });
        }
    }
}

/// What dbcop writes as `null`.
const NO_VALUE: i64 = i64::MIN;

fn step_in(line: &str) -> Option<(bool, [i64; 4])> {
    let (name, numbers) = line.strip_suffix(')')?.split_once('(')?;
    let mut numbers = numbers.split(',').map(|number| number.trim().parse().ok());
    let all = [numbers.next()??, numbers.next()??, numbers.next()??, numbers.next()??];
    (["r", "w"].contains(&name) && numbers.next().is_none()).then_some((name == "w", all))
}
