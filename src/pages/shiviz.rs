//! Export to ShiViz (Beschastnikh and others, "Debugging Distributed Systems", 2016): a log of
//! events with vector clocks.
//!
//! ShiViz takes the first line of a file as the expression that parses its events, and the second
//! as the one that separates several runs. Here there is one run, so the second line is empty. Who
//! pastes a log instead puts the first line into the field for the parser.

use std::collections::BTreeMap;

use crate::world::NodeNames;

use super::diagram::{Diagram, Fate, Kind, Message};

type Clock = BTreeMap<String, u64>;

/// The expression that parses an event. The clock comes first: a line like `returns {n0}` could be
/// taken for one.
const PARSER: &str = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)";

/// Writes a run as a log for ShiViz. The hosts are the clients, the nodes and, for events at no
/// node, the network.
pub fn export(diagram: &Diagram) -> String {
    export_named(diagram, &NodeNames::default())
}

/// Writes a run whose nodes have these names.
pub fn export_named(diagram: &Diagram, names: &NodeNames) -> String {
    // The name of a host ends at the first space.
    let host = |node: usize| names.name(node).replace(char::is_whitespace, "-");
    let mut log = Log { clocks: BTreeMap::new(), text: format!("{PARSER}\n\n") };
    // The clock with which each message was sent.
    let mut sent: Vec<Clock> = Vec::with_capacity(diagram.messages.len());
    for (n, row) in diagram.rows.iter().enumerate() {
        let mut sources: Vec<Clock> = Vec::new();
        let carried = diagram.messages.iter().zip(&sent);
        let carried =
            carried.filter(|(message, _)| ends(message, n) || is_copied(diagram, message, n));
        sources.extend(carried.map(|(_, clock)| clock.clone()));
        for call in diagram.calls.iter().filter(|call| call.from == n) {
            let words = format!("calls {} at {}", call.op, names.name(call.node));
            sources.push(log.event(&format!("p{}", call.client), &[], &words));
        }
        let clock = match (row.kind, row.node) {
            (Kind::Start | Kind::Time, _) => Clock::new(),
            (_, Some(node)) => log.event(&host(node), &sources, &row.words),
            (_, None) => log.event("network", &sources, &row.words),
        };
        for call in &diagram.calls {
            if let Some((_, result)) = call.end.as_ref().filter(|end| end.0 == n) {
                let host = format!("p{}", call.client);
                log.event(&host, std::slice::from_ref(&clock), &format!("returns {result}"));
            }
        }
        let mut starts: BTreeMap<usize, Clock> = BTreeMap::new();
        for message in diagram.messages[sent.len()..].iter().take_while(|it| it.sent == n) {
            sent.push(match row.kind {
                // Every node starts, and those that send then have an event for it.
                Kind::Start => {
                    let start = || log.event(&host(message.from), &[], "starts");
                    starts.entry(message.from).or_insert_with(start).clone()
                }
                _ => clock.clone(),
            });
        }
    }
    log.text
}

/// Whether a message arrives or is lost in a row.
fn ends(message: &Message, row: usize) -> bool {
    matches!(message.fate, Fate::Arrived(at) | Fate::Lost(at) if at == row)
}

/// Whether a row copies a message, which is then in flight.
fn is_copied(diagram: &Diagram, message: &Message, row: usize) -> bool {
    let is_of = |copy: &&Message| {
        (copy.from, copy.to, &copy.text) == (message.from, message.to, &message.text)
    };
    let is_in_flight = match message.fate {
        Fate::Arrived(at) | Fate::Lost(at) => at > row,
        Fate::InFlight => true,
    };
    let mut copies = diagram.messages.iter().filter(|copy| copy.copy && copy.sent == row);
    is_in_flight && copies.any(|copy| is_of(&copy))
}

struct Log {
    clocks: BTreeMap<String, Clock>,
    text: String,
}

impl Log {
    /// Logs an event that is caused by others, and returns its clock.
    fn event(&mut self, host: &str, sources: &[Clock], words: &str) -> Clock {
        let clock = self.clocks.entry(host.to_owned()).or_default();
        for (other, count) in sources.iter().flatten() {
            let known = clock.entry(other.clone()).or_default();
            *known = (*known).max(*count);
        }
        *clock.entry(host.to_owned()).or_default() += 1;
        let clock = clock.clone();
        let shown = serde_json::to_string(&clock).expect("a clock is plain data");
        // In an expression of JavaScript, a dot stands for anything but these.
        let words = words.replace(['\n', '\r', '\u{2028}', '\u{2029}'], " ");
        self.text += &format!("{host} {shown}\n{words}\n");
        clock
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagram::{Call, Message, Row};

    fn row(step: usize, words: &str, node: usize, kind: Kind) -> Row {
        let (words, label, marks) = (words.to_owned(), String::new(), Vec::new());
        let node = Some(node);
        Row { step, time: 0, words, label, torn: false, node, kind, marks, matters: true }
    }

    #[test]
    fn clocks_follow_calls_and_messages() {
        let call = Call {
            client: 0,
            name: "p0#0".to_owned(),
            node: 0,
            op: "Get".to_owned(),
            from: 1,
            end: Some((2, "7".to_owned())),
        };
        let (fate, text) = (Fate::Arrived(2), "Ask".to_owned());
        let message = Message { from: 0, to: 1, text, sent: 1, fate, copy: false };
        let diagram = Diagram {
            clients: 1,
            nodes: 2,
            rows: vec![
                Row { node: None, ..row(0, "start", 0, Kind::Start) },
                row(1, "p0#0 calls Get at n0", 0, Kind::Call),
                row(2, "n1 gets Ask from n0", 1, Kind::Arrival),
            ],
            messages: vec![message],
            calls: vec![call],
            ..Diagram::default()
        };
        let expected = "(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\n\
            p0 {\"p0\":1}\ncalls Get at n0\n\
            n0 {\"n0\":1,\"p0\":1}\np0#0 calls Get at n0\n\
            n1 {\"n0\":1,\"n1\":1,\"p0\":1}\nn1 gets Ask from n0\n\
            p0 {\"n0\":1,\"n1\":1,\"p0\":2}\nreturns 7\n";
        assert_eq!(export(&diagram), expected);
    }
}
