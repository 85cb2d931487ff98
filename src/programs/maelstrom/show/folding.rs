//! Tells a library's routine logging from what a program's author has logged.
//!
//! An entry is routine if it only says that a message of its step was received or sent. Each
//! language prints a message in its own way, and some on several lines, so only the words are
//! compared. One word that the step does not show keeps the whole entry.

use std::collections::BTreeSet;

use crate::maelstrom::interleaving::DELAY_MAX;
use crate::maelstrom::message::{Address, Message};
use crate::maelstrom::run::{Event, Run, Step};
use crate::maelstrom::workload::response::kind;

/// The verbs of which one precedes the message in a routine log entry.
const VERBS: [&str; 11] = [
    "got",
    "handling",
    "in",
    "out",
    "receive",
    "received",
    "receiving",
    "recv",
    "send",
    "sending",
    "sent",
];

/// The other words that may precede the message in a routine log entry, besides a timestamp,
/// addresses, and the path of a module.
const FILLERS: [&str; 8] = ["debug", "from", "info", "message", "msg", "node", "to", "trace"];

/// The words that a logged message may have besides those of its body: the fields of the envelope,
/// and the words that languages print for a constant or an elided value.
const NOTATION: [&str; 10] =
    ["array", "body", "dest", "id", "msg_id", "nil", "none", "null", "object", "src"];

/// The number of steps before and after a log entry in which its message is looked for. A node may
/// run some time after its inputs, and in real time each line is a step of its own. Under the
/// supervisor, the steps must also be within `DELAY_MAX` of the entry.
const NEIGHBOURS: usize = 64;

fn words(text: &str) -> impl Iterator<Item = String> {
    let words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    words.filter(|word| !word.is_empty()).map(str::to_lowercase)
}

/// The words of the messages that a listing shows for a step and for its node's nearby steps.
#[derive(Default)]
struct Shown {
    /// The words in the types of the messages.
    types: BTreeSet<String>,
    /// The words in the bodies of the messages.
    words: BTreeSet<String>,
    /// The words in the names of nodes and services.
    names: BTreeSet<String>,
}

impl Shown {
    fn around(run: &Run, index: usize) -> Shown {
        let mut shown = Shown::default();
        run.names.0.iter().for_each(|name| shown.names.extend(words(name)));
        let step = &run.steps[index];
        let end = run.steps.len().min(index + NEIGHBOURS + 1);
        for other in &run.steps[index.saturating_sub(NEIGHBOURS)..end] {
            let is_near = other.time.abs_diff(step.time) <= DELAY_MAX;
            if other.at == step.at && (is_near || step.event == Event::Output) {
                shown.add_step(run, other);
            }
        }
        shown
    }

    fn add_step(&mut self, run: &Run, step: &Step) {
        step.sent.iter().for_each(|message| self.add_message(message));
        match step.event {
            Event::Boot => self.add("init", "type init node_id node_ids 1"),
            Event::Topology => self.add("topology", "type topology 2"),
            Event::Call { call } | Event::LateRequest { call } => {
                let call = &run.calls[call];
                self.add(kind(&call.request), &format!("{} {}", call.request, call.msg_id));
            }
            Event::Deliver(id) => self.add_message(run.message(id)),
            _ => {}
        }
    }

    fn add_message(&mut self, message: &Message) {
        self.add(&message.fields().kind(), &message.body);
        self.names.extend(words(&format!("{} {}", message.src, message.dest)));
    }

    fn add(&mut self, kind: &str, body: &str) {
        self.types.extend(words(kind));
        self.words.extend(words(body));
    }

    fn is_name(&self, word: &str) -> bool {
        self.names.contains(word) || Address::try_from(word.to_owned()).is_ok()
    }

    /// Whether `text` has one of `keywords`, and otherwise only fillers, names, numbers and the
    /// paths of modules.
    fn only_says(&self, text: &str, keywords: &[&str]) -> bool {
        let mut has_keyword = false;
        for word in text.split_whitespace().filter(|part| !part.contains("::")).flat_map(words) {
            if keywords.contains(&word.as_str()) {
                has_keyword = true;
            } else if !word.starts_with(char::is_numeric)
                && !FILLERS.contains(&word.as_str())
                && !self.is_name(&word)
            {
                return false;
            }
        }
        has_keyword
    }

    /// Whether `text` spells one of the shown messages, in any notation.
    fn has(&self, text: &str) -> bool {
        let mut has_type = false;
        let mut is_id = false;
        for word in words(text) {
            // The number in the envelope is not recorded.
            let is_known = is_id && word.parse::<u64>().is_ok()
                || self.words.contains(&word)
                || NOTATION.contains(&word.as_str())
                || self.is_name(&word);
            if !is_known {
                return false;
            }
            has_type |= self.types.contains(&word);
            is_id = word == "id";
        }
        has_type
    }

    fn is_routine(&self, entry: &str) -> bool {
        match entry.split_once('{') {
            Some((prefix, message)) => self.only_says(prefix, &VERBS) && self.has(message),
            None => self.types.contains("init_ok") && self.only_says(entry, &["initialized"]),
        }
    }
}

/// The number of lines of the first log entry in `lines`. An entry goes on while a brace is open,
/// and its message may begin on the second line.
fn entry_length(lines: &[&str]) -> usize {
    let is_heading =
        !lines[0].contains('{') && lines.get(1).is_some_and(|next| next.starts_with('{'));
    let mut open = 0;
    for (index, line) in lines.iter().enumerate().skip(is_heading.into()) {
        open = (open + line.matches('{').count()).saturating_sub(line.matches('}').count());
        if open == 0 {
            return index + 1;
        }
    }
    lines.len()
}

/// The lines of a step's standard error that are no routine logging.
pub fn own_lines(run: &Run, index: usize) -> Vec<&str> {
    let lines = Vec::from_iter(run.steps[index].stderr.lines());
    if lines.is_empty() {
        return lines;
    }
    let shown = Shown::around(run, index);
    let mut own = Vec::new();
    let mut rest = &lines[..];
    while !rest.is_empty() {
        let entry;
        (entry, rest) = rest.split_at(entry_length(rest));
        if !shown.is_routine(&entry.join("\n")) {
            own.extend_from_slice(entry);
        }
    }
    own
}
