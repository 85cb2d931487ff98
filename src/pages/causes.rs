//! The causal past of a violation: the steps of a diagram on which it depends.
//!
//! It begins with the last step, with what decides the violation, and with every fault. It follows
//! messages, calls and the order at each node.

use std::collections::HashMap;

use super::diagram::{Call, Diagram, Fate, Kind, Message};

/// How many of the last changes of a monitor decide what it says.
const LAST_TOLD: usize = 2;

impl Diagram {
    /// The steps outside the causal past of the violation and of the `cited` steps. If `of_states`,
    /// the violation lies in the states of nodes.
    pub(super) fn steps_outside_past(&self, cited: &[usize], of_states: bool) -> Vec<usize> {
        let last = self.rows.len() - 1;
        let mut wanted = vec![last];
        wanted.extend((0..=last).filter(|row| self.is_fault(*row)));
        wanted.extend(self.decisive());
        wanted.extend(self.rows_of(cited));
        // If no single node decides it, their states do so together.
        if of_states && self.deciding.is_empty() {
            wanted.extend((0..self.nodes).filter_map(|node| self.last_row_of(node)));
        }
        let outside = self.rows.iter().zip(self.past(wanted)).filter(|(_, is_past)| !is_past);
        let outside = outside.filter(|(row, _)| !matches!(row.kind, Kind::Start | Kind::Time));
        outside.map(|(row, _)| row.step).collect()
    }

    /// The rows of some steps, and those that made the calls which end there.
    pub(super) fn rows_of(&self, steps: &[usize]) -> Vec<usize> {
        let row = |step: &usize| self.rows.partition_point(|row| row.step < *step);
        let mut rows = Vec::from_iter(steps.iter().map(row));
        let ends_there = |call: &&Call| call.end.as_ref().is_some_and(|end| rows.contains(&end.0));
        let calls = Vec::from_iter(self.calls.iter().filter(ends_there).map(|call| call.from));
        rows.extend(calls);
        rows
    }

    /// The rows with what decides the violation: states, contradictory calls, changes of a monitor.
    pub(super) fn decisive(&self) -> Vec<usize> {
        let states = self.deciding.iter().map(|(_, row)| *row);
        let calls = self.contradicting.iter().map(|call| &self.calls[*call]);
        let calls = calls.flat_map(|call| [Some(call.from), call.end.as_ref().map(|end| end.0)]);
        let monitored = self.monitored.iter().map(|(row, _)| *row);
        states.chain(calls.flatten()).chain(monitored).collect()
    }

    /// Whether a row is a fault, or the end of one.
    pub(super) fn is_fault(&self, row: usize) -> bool {
        matches!(self.rows[row].kind, Kind::Fault | Kind::Recovery)
    }

    fn last_row_of(&self, node: usize) -> Option<usize> {
        self.rows.iter().rposition(|row| row.node == Some(node))
    }

    /// In how many steps each row leads to what decides the violation, or to a `cited` row; `None`
    /// if it does not.
    pub(super) fn distances(&self, cited: &[usize]) -> Vec<Option<usize>> {
        let last = self.rows.len() - 1;
        let told = self.monitored.len().saturating_sub(LAST_TOLD);
        let told: Vec<usize> = self.monitored[..told].iter().map(|(row, _)| *row).collect();
        let links = Links::new(self);
        let mut distances = vec![None; self.rows.len()];
        let mut next = self.decisive();
        next.retain(|row| !told.contains(row));
        next.push(last);
        next.extend(cited);
        for distance in 0.. {
            // Several rows may lead here at this distance: it counts once.
            next.retain(|row| {
                let is_new = distances[*row].is_none();
                distances[*row].get_or_insert(distance);
                is_new
            });
            if next.is_empty() {
                break;
            }
            next = next.into_iter().flat_map(|row| links.causes(row)).collect();
            if distance == 0 {
                next.extend(&told);
            }
        }
        distances
    }

    /// The causal past of some rows: whether each row is in it.
    fn past(&self, mut of: Vec<usize>) -> Vec<bool> {
        let links = Links::new(self);
        let mut past = vec![false; self.rows.len()];
        while let Some(row) = of.pop() {
            if !std::mem::replace(&mut past[row], true) {
                of.extend(links.causes(row));
            }
        }
        past
    }

    /// The rows on which the result of a call depends, from the call on: whether each row is one.
    /// `None` if there is no such call.
    pub fn past_of_call(&self, name: &str) -> Option<Vec<bool>> {
        let call = self.calls.iter().find(|call| call.name == name)?;
        let end = call.end.as_ref().map_or(self.rows.len() - 1, |end| end.0);
        let mut past = self.past(vec![end]);
        past[..call.from].fill(false);
        Some(past)
    }

    /// The rows on which a row depends directly.
    pub fn causes(&self, row: usize) -> Vec<usize> {
        Links::new(self).causes(row)
    }

    /// For each row, the rows on which it depends directly.
    pub(super) fn all_causes(&self) -> Vec<Vec<usize>> {
        let links = Links::new(self);
        (0..self.rows.len()).map(|row| links.causes(row)).collect()
    }

    /// Whether a message is in the causal past of the violation: both its rows are.
    pub fn carries(&self, message: &Message) -> bool {
        let matters = |row: usize| self.rows[row].matters;
        match message.fate {
            Fate::Arrived(row) | Fate::Lost(row) => matters(row) && matters(message.sent),
            Fate::InFlight => matters(message.sent),
        }
    }
}

/// What leads to what in a diagram. A run may have many thousand rows and messages, so each row
/// finds its own.
struct Links<'a> {
    diagram: &'a Diagram,
    /// For each row, the one before it at the same node.
    before: Vec<Option<usize>>,
    /// For each row, those from which the messages come that end there.
    ended: Vec<Vec<usize>>,
    /// For each row, the copies that it makes of messages.
    copies: Vec<Vec<&'a Message>>,
    /// The rows that send a message, by its nodes and its text.
    sent: HashMap<(usize, usize, &'a str), Vec<usize>>,
}

impl<'a> Links<'a> {
    fn new(diagram: &'a Diagram) -> Self {
        let mut last = vec![None; diagram.nodes];
        let before = diagram.rows.iter().enumerate();
        let before =
            before.map(|(row, at)| at.node.and_then(|node| last[node].replace(row))).collect();
        let rows = diagram.rows.len();
        let (mut ended, mut copies) = (vec![Vec::new(); rows], vec![Vec::new(); rows]);
        let mut sent: HashMap<_, Vec<_>> = HashMap::new();
        for message in &diagram.messages {
            if let Fate::Arrived(end) | Fate::Lost(end) = message.fate
                && message.sent < end
            {
                ended[end].push(message.sent);
            }
            if message.copy {
                copies[message.sent].push(message);
            }
            sent.entry(named(message)).or_default().push(message.sent);
        }
        Links { diagram, before, ended, copies, sent }
    }

    /// The rows on which a row depends directly.
    fn causes(&self, row: usize) -> Vec<usize> {
        let Diagram { calls, partitions, rows, .. } = self.diagram;
        let mut causes: Vec<usize> = self.before[row].into_iter().collect();
        causes.extend(&self.ended[row]);
        let originals = self.copies[row].iter().flat_map(|copy| &self.sent[&named(copy)]);
        causes.extend(originals.filter(|sent| **sent < row));
        for call in calls.iter().filter(|call| call.from == row) {
            let ends = calls.iter().filter(|other| other.client == call.client);
            let ends = ends.filter_map(|other| other.end.as_ref().map(|end| end.0));
            causes.extend(ends.filter(|end| *end < row).max());
        }
        // A cancel is a step of no node, and ends a call at one.
        let ended = |call: &&Call| call.end.as_ref().is_some_and(|end| end.0 == row);
        for call in calls.iter().filter(ended).filter(|call| call.from < row) {
            causes.extend(rows[..row].iter().rposition(|other| other.node == Some(call.node)));
        }
        causes.extend(partitions.iter().filter(|cut| cut.1 == row).map(|cut| cut.0));
        causes
    }
}

/// What a message and its copies have in common.
fn named(message: &Message) -> (usize, usize, &str) {
    (message.from, message.to, &message.text)
}
