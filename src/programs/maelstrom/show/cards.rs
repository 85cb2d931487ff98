//! What the cards of a page show: the keys of a service, and the latest input and output of a
//! node, whose state nobody knows.

use std::collections::BTreeMap;

use crate::harness::text::excerpt;
use crate::maelstrom::message::Address;
use crate::maelstrom::run::{Event, Run, Step};
use crate::maelstrom::services::Services;
use crate::maelstrom::show::listing;
use crate::maelstrom::{Test, Trace};

/// A field of a card: its name and its text.
type Field = [String; 2];

/// The most characters in the name or the text of a card's field.
const LENGTH_MAX: usize = 1_000;

/// For each step, the fields that it sets at its node or service. `logged` has the lines of
/// standard error that each step shows.
pub fn fields(
    test: &Test,
    Trace { run, plan, .. }: &Trace,
    logged: &[Vec<&str>],
) -> Vec<Vec<Field>> {
    // A trace has no states. But the services' states follow from the seed and their requests.
    let mut services = Services::new(plan.seed, test.revision.behaviours());
    let mut shown = BTreeMap::new();
    let mut all = Vec::new();
    for (index, step) in run.steps.iter().enumerate() {
        let fields = match (step.at, step.event) {
            (Some(Address::Service(service)), Event::Deliver(id)) => {
                services.respond(service, run.message(id));
                let is_new = |[name, value]: &Field| {
                    shown.insert((service, name.clone()), value.clone()).as_ref() != Some(value)
                };
                Vec::from_iter(services.entry(service, run.message(id)).filter(is_new))
            }
            (Some(Address::Node(_)), _) => of_node(run, index, step, &logged[index]),
            _ => Vec::new(),
        };
        let short = |field: Field| field.map(|text| excerpt(&text, LENGTH_MAX));
        all.push(fields.into_iter().map(short).collect());
    }
    all
}

fn of_node(run: &Run, index: usize, step: &Step, logged: &[&str]) -> Vec<Field> {
    let received = match step.event {
        Event::Deliver(id) => {
            let message = run.message(id);
            Some(format!("from {}: {}", run.names.of(message.src), listing::body(&message.body)))
        }
        _ => None,
    };
    let sent = listing::sent(run, index);
    let last_sent = |to_client: bool| {
        let mut messages = step.sent.iter().zip(&sent);
        let last = messages.rfind(|(it, _)| matches!(it.dest, Address::Client(_)) == to_client);
        last.map(|(_, text)| text.clone())
    };
    let fields = [
        ("last received", received),
        ("last sent", last_sent(false)),
        ("last response", last_sent(true)),
        ("last stderr", logged.last().map(|line| (*line).to_owned())),
    ];
    fields.into_iter().filter_map(|(name, text)| Some([name.to_owned(), text?])).collect()
}
