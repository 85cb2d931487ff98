//! The formats that have sessions but no timestamps: the lines of Plume and AWDIT, and the JSON of
//! dbcop.

use std::io::{BufRead, BufReader};
use std::ops::Range;

use seedbed_formats::json_objects::not_parsed;
use seedbed_histories::edn::{self, Form};
use seedbed_histories::history::Outcome;
use seedbed_histories::text::{
    Fault, LineReader, faulty, is_comment, skip_leading_comments, unreadable,
};
use seedbed_support::small::SmallSet;
use seedbed_support::sorting::SortByInteger;
use serde::Deserialize;

use super::history::{History, Map, Step, Transaction};

/// The transactions of a format that has sessions, and no times.
#[derive(Default)]
pub(super) struct Sessions {
    transactions: Vec<Listed>,
    /// The steps of all transactions, in the order of the files.
    steps: Vec<ListedStep>,
    /// The number of each session.
    numbers: Map<i128, u32>,
    /// The keys and values that are not their own codes.
    large: Vec<Form>,
    codes: Map<i128, Code>,
}

struct Listed {
    session: u32,
    is_committed: bool,
    line: Option<usize>,
    /// The range of the transaction's steps, once the steps are grouped by transaction.
    steps: Range<usize>,
}

#[derive(Clone, Copy)]
struct ListedStep {
    transaction: u32,
    writes: bool,
    key: Code,
    value: Code,
}

/// A key or a value: a number below [`LARGE`], or `LARGE` plus an index into [`Sessions::large`].
type Code = u32;

const LARGE: Code = 1 << 31;

/// What dbcop writes as `null`.
const NO_VALUE: Code = Code::MAX;

/// The name of every aborted transaction in a line.
const ABORTED: i128 = -1;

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
    Read { variable: i128, version: Option<i128> },
    Write { variable: i128, version: i128 },
}

impl Sessions {
    pub fn lines(&mut self, text: impl BufRead) -> Result<(), Fault> {
        let (mut lines, mut places) = (LineReader::new(text), Map::default());
        // Most lines continue the transaction of the previous line, and need no look-up.
        let mut previous = None;
        let mut transaction = 0;
        while let Some((line, Line { writes, numbers })) = Line::next(&mut lines)? {
            let [key, value, session, name] = numbers;
            let next = self.transactions.len() as u32;
            if previous.replace((session, name)) != Some((session, name)) || name == ABORTED {
                let unused = u32::MAX - self.numbers.len() as u32;
                let number = u32::try_from(session).unwrap_or(unused);
                let session = *self.numbers.entry(session).or_insert(number);
                transaction = match name {
                    ABORTED => next,
                    _ => *places.entry((session, self.code(name))).or_insert(next),
                };
                if transaction == next {
                    let (is_committed, line) = (name != ABORTED, Some(line));
                    self.transactions.push(Listed { session, is_committed, line, steps: 0..0 });
                }
            }
            let (key, value) = (self.code(key), self.code(value));
            self.steps.push(ListedStep { transaction, writes, key, value });
        }
        Ok(())
    }

    #[inline]
    fn code(&mut self, number: i128) -> Code {
        if (0..LARGE.into()).contains(&number) {
            return number as Code;
        }
        *self.codes.entry(number).or_insert_with(|| {
            let long = |_| edn::parse(0, &number.to_string()).expect("an integer is valid EDN");
            self.large.push(i64::try_from(number).map_or_else(long, Form::Integer));
            LARGE + self.large.len() as Code - 1
        })
    }

    pub fn json(&mut self, text: impl BufRead, is_wrapped: bool) -> Result<(), Fault> {
        // The parser reads single bytes, which only a `BufReader` delivers quickly.
        let mut text = BufReader::new(text);
        let line = skip_leading_comments(&mut text).map_err(|error| unreadable(0, &error))?;
        let sessions = match is_wrapped {
            true => serde_json::from_reader(text).map(|all: Wrapped| all.data),
            false => serde_json::from_reader(text),
        };
        for session in sessions.map_err(|error| not_parsed(line, "list of sessions", &error))? {
            let mut number = self.numbers.len() as u32;
            while self.numbers.contains_key(&number.into()) {
                number += 1;
            }
            self.numbers.insert(number.into(), number);
            for JsonTransaction { events, committed: is_committed } in session {
                let transaction = self.transactions.len() as u32;
                for step in events {
                    let (writes, key, value) = match step {
                        JsonStep::Read { variable, version } => (false, variable, version),
                        JsonStep::Write { variable, version } => (true, variable, Some(version)),
                    };
                    let key = self.code(key);
                    let value = value.map_or(NO_VALUE, |value| self.code(value));
                    self.steps.push(ListedStep { transaction, writes, key, value });
                }
                let listed = Listed { session: number, is_committed, line: None, steps: 0..0 };
                self.transactions.push(listed);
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

    /// Puts the steps of each transaction together. The lines of transactions may alternate.
    fn group_steps(&mut self) {
        if !self.steps.is_sorted_by_key(|step| step.transaction) {
            self.steps.sort_by_integer(|step| u64::from(step.transaction));
        }
        let mut start = 0;
        for steps in self.steps.chunk_by(|one, next| one.transaction == next.transaction) {
            self.transactions[steps[0].transaction as usize].steps = start..start + steps.len();
            start += steps.len();
        }
    }

    /// The keys to which a committed transaction writes 0.
    fn keys_with_written_zero(&self) -> SmallSet<Code> {
        let zeros = self.steps.iter().filter(|step| step.writes && step.value == 0);
        let zeros = zeros.filter(|step| self.transactions[step.transaction as usize].is_committed);
        zeros.map(|step| step.key).collect()
    }

    /// Adds the transactions to a history, in sessions of their own.
    pub fn add_to(mut self, history: &mut History) {
        let zeros = self.keys_with_written_zero();
        self.group_steps();
        self.interleave();
        let first = history.transactions.len() as u32;
        let sessions_before = history.transactions.iter().map(|earlier| earlier.session).max();
        let first_session = sessions_before.map_or(0, |last| last.wrapping_add(1));
        // Value 0 is the initial one. But where `null` is that, a written 0 is like any other
        // value.
        let has_null = self.steps.iter().any(|step| step.value == NO_VALUE);
        let may_be_ambiguous = !has_null && (first > 0 || !zeros.is_empty());
        let earlier_keys = history.keys.values.len() as u32;
        let name = |history: &mut History, code: Code| match code.checked_sub(LARGE) {
            None => code,
            Some(index) => history.name(&self.large[index as usize]),
        };
        history.steps.reserve(self.steps.len());
        history.transactions.reserve(self.transactions.len());
        for Listed { session, is_committed, line, steps } in self.transactions {
            let start = history.steps.len() as u32;
            for step in &self.steps[steps] {
                let new_key = history.keys.values.len() as u32;
                let key = name(history, step.key);
                let key = history.keys.id(key);
                if !has_null && (key == new_key || key < earlier_keys) {
                    history.initial.insert(key, 0);
                }
                let is_initial = step.value == NO_VALUE
                    || step.value == 0 && !may_be_ambiguous && !zeros.contains(&step.key);
                let step = if step.writes {
                    Step::Write(key, name(history, step.value))
                } else {
                    let place = history.values.len() as u32;
                    let value = (!is_initial).then(|| name(history, step.value));
                    history.values.extend(value);
                    Step::Read(key, place..history.values.len() as u32)
                };
                history.steps.push(step);
            }
            let outcome = if is_committed { Outcome::Ok } else { Outcome::Failed };
            let (steps, process) = (start..history.steps.len() as u32, session);
            history.transactions.push(Transaction {
                process,
                session: session.wrapping_add(first_session),
                outcome,
                steps,
                after: None,
                line,
                return_line: None,
            });
        }
        if may_be_ambiguous {
            history.find_initial_reads(first);
        }
    }
}

/// A line `r(key,value,session,transaction)` or `w(key,value,session,transaction)`.
struct Line {
    writes: bool,
    numbers: [i128; 4],
}

impl Line {
    /// The next line that is neither blank nor a comment, with its number.
    fn next(lines: &mut LineReader<impl BufRead>) -> Result<Option<(usize, Line)>, Fault> {
        if let Some(plain) = lines.parse_next(Line::parse_plain)? {
            return Ok(Some(plain));
        }
        while let Some((number, text)) = lines.next_line()? {
            let text = text.trim();
            if let Some(line) = Line::parse(text) {
                return Ok(Some((number, line)));
            }
            if !text.is_empty() && !is_comment(text.as_bytes()) {
                let found = seedbed_support::markup::shortened(text, 60);
                let taken = "a line is r(key,value,session,transaction) or w(..), with numbers";
                return Err(faulty(number, format!("`{found}` is not valid: {taken}")));
            }
        }
        Ok(None)
    }

    fn parse(text: &str) -> Option<Line> {
        let (name, parts) = text.strip_suffix(')')?.split_once('(')?;
        let writes = match name.trim_end() {
            "r" | "R" => false,
            "w" | "W" => true,
            _ => return None,
        };
        let mut parts = parts.split(',').map(|number| number.trim().parse().ok());
        let numbers = [parts.next()??, parts.next()??, parts.next()??, parts.next()??];
        parts.next().is_none().then_some(Line { writes, numbers })
    }

    /// The first line of a text and its length, if it has no blanks, signs or very long numbers.
    /// This is several times as fast as [`Line::parse`].
    #[inline]
    fn parse_plain(text: &[u8]) -> Option<(Line, usize)> {
        let [name @ (b'r' | b'w'), b'(', ..] = text else { return None };
        let mut numbers = [0; 4];
        let mut at = 2;
        for (number, separator) in numbers.iter_mut().zip(b",,,)") {
            let (start, mut parsed) = (at, 0_u64);
            while let digit @ b'0'..=b'9' = text.get(at)? {
                parsed = parsed.wrapping_mul(10).wrapping_add((digit - b'0').into());
                at += 1;
            }
            if text[at] != *separator || !(1..=19).contains(&(at - start)) {
                return None;
            }
            *number = parsed.into();
            at += 1;
        }
        at += usize::from(text.get(at) == Some(&b'\r'));
        (text.get(at) == Some(&b'\n')).then_some((Line { writes: *name == b'w', numbers }, at + 1))
    }
}
