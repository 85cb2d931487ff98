//! The text beside each row of a diagram: the step's sentence, and notes on what else it did.

use seedbed_support::markup::shortened;

use crate::diagram::{Call, Diagram, Fate, Kind, Message, TEXT_MAX};
use crate::world::NodeNames;

/// If a step loses more messages, its caption counts them. Their arrows have their texts.
const LOST_MAX: usize = 3;

/// A sentence or a note, with the class that gives it its colour.
pub(super) struct Phrase {
    pub(super) class: &'static str,
    pub(super) text: String,
}

/// The phrases of each row. The first is the step's sentence.
pub(super) fn captions(diagram: &Diagram, names: &NodeNames) -> Vec<Vec<Phrase>> {
    let sentences = diagram.rows.iter().map(|row| {
        let class = match row.kind {
            Kind::Fault => "fault",
            Kind::Start | Kind::Time => "soft",
            _ => "plain",
        };
        vec![Phrase { class, text: row.words.clone() }]
    });
    let mut captions = Vec::from_iter(sentences);
    let mut note = |row: usize, class, text| captions[row].push(Phrase { class, text });
    for call in &diagram.calls {
        // In an eager world, a call begins in the step that ends the one before it.
        if diagram.rows[call.from].kind != Kind::Call {
            note(call.from, "client", invocation(call, names));
        }
        if let Some((row, result)) = &call.end {
            note(*row, "client", format!("{} {}", call.name, response(result)));
        }
    }
    for (n, (row, lost)) in diagram.rows.iter().zip(losses(diagram)).enumerate() {
        if lost.len() > LOST_MAX {
            note(n, "fault", format!("lost: {} messages", lost.len()));
        } else {
            let texts = lost.iter().map(|message| format!("lost: {}", envelope(message, names)));
            texts.filter(|text| *text != row.words).for_each(|text| note(n, "fault", text));
        }
        row.marks.iter().for_each(|mark| note(n, "soft", format!("mark: {mark}")));
    }
    for phrase in captions.iter_mut().flatten() {
        phrase.text = shortened(&phrase.text, TEXT_MAX);
    }
    captions
}

/// The messages that are lost in each row.
fn losses(diagram: &Diagram) -> Vec<Vec<&Message>> {
    let mut lost = vec![Vec::new(); diagram.rows.len()];
    for message in &diagram.messages {
        if let Fate::Lost(row) = message.fate {
            lost[row].push(message);
        }
    }
    lost
}

/// A message with its sender and its receiver.
pub(super) fn envelope(message: &Message, names: &NodeNames) -> String {
    format!("{} from {} to {}", message.text, names.name(message.from), names.name(message.to))
}

/// The sentence for the beginning of a call.
pub(super) fn invocation(call: &Call, names: &NodeNames) -> String {
    format!("{} calls {} at {}", call.name, call.op, names.name(call.node))
}

/// The verb phrase for the end of a call.
pub(super) fn response(result: &str) -> String {
    match result {
        "failed" => "fails".to_owned(),
        "?" => "ends with an unknown outcome".to_owned(),
        result => format!("returns {result}"),
    }
}
