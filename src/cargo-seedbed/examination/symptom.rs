//! Whether two failures are the same: a replay and its trace, although the code may have been
//! edited, or the failures of two tests.

use std::collections::BTreeSet;
use std::fmt::{self, Display};

use seedbed_programs::harness::stacks::Stack;

use crate::case::Id;
use crate::kind::Trace;
use crate::simulation::run::{ENDS, Run};

/// The most bytes of a line of output that a note quotes.
const LINE_MAX: usize = 200;

/// A panic, as Rust's default hook prints it.
struct Panic<'a> {
    /// The file, the line and the column.
    location: &'a str,
    /// The first line of the message.
    message: &'a str,
    /// The further lines of the message, such as the values of `assert_eq!`, if they are indented.
    details: Vec<&'a str>,
}

impl Panic<'_> {
    fn first_in(stderr: &str) -> Option<Panic<'_>> {
        let mut lines = stderr.split_once(" panicked at ")?.1.lines();
        let location = lines.next()?.trim_end_matches(':');
        let message = lines.next().unwrap_or_default();
        let details = lines.take_while(|line| line.starts_with(' ')).collect();
        Some(Panic { location, message, details })
    }

    /// An edit moves a panic or rewords it, and another schedule gives it other numbers.
    fn resembles(&self, other: &Panic<'_>) -> bool {
        self.location == other.location || self.words() == other.words()
    }

    /// The message without its numbers.
    fn words(&self) -> String {
        self.message.replace(|letter: char| letter.is_ascii_digit(), "")
    }
}

/// The last lines in which a `recorded` output and that of its `replay` differ, if there are any.
fn last_difference(recorded: &str, replay: &str) -> Option<String> {
    let shown = |line: Option<&str>| match line {
        Some(line) if line.len() > LINE_MAX => {
            format!("{:?}...", &line[..line.floor_char_boundary(LINE_MAX)])
        }
        Some(line) => format!("{line:?}"),
        None => "no line".to_owned(),
    };
    let mut recorded = recorded.lines();
    let mut replay = replay.lines();
    loop {
        match (recorded.next_back(), replay.next_back()) {
            (None, None) => return None,
            (old, new) if old == new => {}
            (old, new) => {
                return Some(format!("it has {} where this run has {}", shown(old), shown(new)));
            }
        }
    }
}

/// What the failures of two tests must have in common, so that they are reported as one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cause {
    /// How the process has ended; `None` if it hangs.
    ending: Option<Vec<String>>,
    /// The places of the preemptions and delays, or else that of the panic, or else those of the
    /// hang.
    places: BTreeSet<String>,
    /// The message of the panic, if only its place is known. A helper may assert many things.
    message: Vec<String>,
}

impl Cause {
    /// What a report says of a failure that shares this cause with that of the test `first`.
    pub fn comparison_with(&self, first: &Id) -> String {
        if self.message.is_empty() {
            format!("it has the same cause as `{first}`")
        } else {
            format!("it has the same panic as `{first}`")
        }
    }
}

/// What tells one failure of a test from another.
pub struct Symptom<'a> {
    /// How the process has ended; `None` if it hangs.
    ending: Option<&'a [String]>,
    panic: Option<Panic<'a>>,
    run: &'a Run,
}

impl Symptom<'_> {
    pub fn of(failure: &Trace) -> Symptom<'_> {
        let violation = failure.verdict.violation().filter(|it| it.property != ENDS);
        Symptom {
            ending: violation.map(|violation| violation.reasons.as_slice()),
            panic: Panic::first_in(&failure.run.stderr.text),
            run: &failure.run,
        }
    }

    /// What two failures with one cause have in common; `None` if no place is known.
    pub fn cause(&self) -> Option<Cause> {
        let Run { stacks, preemptions, .. } = self.run;
        let of_preemptions = stacks.of_preemptions(preemptions.len()).flatten();
        let mut places = BTreeSet::from_iter(of_preemptions.filter_map(Stack::place));
        let mut message = Vec::new();
        if places.is_empty()
            && let Some(panic) = &self.panic
        {
            places.insert(panic.location.to_owned());
            message.push(panic.message.to_owned());
            message.extend(panic.details.iter().map(|line| line.to_string()));
        }
        if places.is_empty() && self.ending.is_none() {
            places.extend(stacks.places_of_threads());
        }
        let ending = self.ending.map(<[String]>::to_vec);
        if places.is_empty() { None } else { Some(Cause { ending, places, message }) }
    }

    pub fn resembles(&self, other: &Symptom<'_>) -> bool {
        self.ending == other.ending
            && match (&self.panic, &other.panic) {
                (Some(one), Some(other)) => one.resembles(other),
                (one, other) => one.is_none() && other.is_none(),
            }
    }

    /// How the output of `replay` differs from that of this recorded failure, if no panic tells
    /// them apart. Only the user can judge that: an edit or another schedule changes the output of
    /// one failure too.
    pub fn other_output(&self, replay: &Symptom<'_>) -> Option<String> {
        if self.panic.is_some() {
            return None;
        }
        last_difference(&self.run.stderr.text, &replay.run.stderr.text)
            .or_else(|| last_difference(&self.run.stdout.text, &replay.run.stdout.text))
    }
}

impl Display for Symptom<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.ending {
            Some(reasons) => f.write_str(&reasons.join(", "))?,
            None => f.write_str("it hangs")?,
        }
        match &self.panic {
            Some(Panic { location, message, .. }) => {
                write!(f, ", after a panic at {location}: {message}")
            }
            None => Ok(()),
        }
    }
}
