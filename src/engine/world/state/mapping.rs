//! A mapping of names and ids: a renaming, or a move to another machine.

use crate::protocol::{CallId, NodeId, ProcessId};
use crate::world::base::{Numbered, Partition, Renaming, Sort};
use crate::world::system::{Entry, Machine, Model, Record};

use super::links::Departure;
use super::pending::{Armed, InFlightMessage};

/// Maps a world to other names, or to the numbers of another machine.
pub(super) struct Mapping<'a> {
    pub(super) by: Option<&'a Renaming>,
    number: Box<dyn Fn(Sort, u32) -> u32 + 'a>,
}

impl<'a> Mapping<'a> {
    /// Maps names.
    pub(super) fn renaming(machine: &'a dyn Model, by: &'a Renaming) -> Self {
        Mapping { by: Some(by), number: Box::new(|sort, n| machine.renamed(sort, n, by)) }
    }

    /// Maps numbers to another machine's, and keeps the names.
    pub(super) fn moving(from: &'a dyn Machine, to: &'a dyn Model) -> Self {
        Mapping { by: None, number: Box::new(|sort, n| from.moved(sort, n, to)) }
    }

    /// A value's new number.
    pub(super) fn value<V: Numbered>(&self, value: V) -> V {
        V::new((self.number)(V::SORT, value.number()))
    }

    /// A node's new name.
    pub(super) fn node(&self, node: NodeId) -> NodeId {
        self.by.map_or(node, |by| by.node(node))
    }

    /// Returns the image of a process id. The `k`-th process of a client maps to the `k`-th process
    /// of the image of that client.
    pub(super) fn process(&self, process: ProcessId) -> ProcessId {
        self.by.map_or(process, |by| by.process(process))
    }

    /// A client's new index.
    pub(super) fn client(&self, client: usize) -> usize {
        self.by.map_or(client, |by| by.client(client))
    }

    /// A call's new name.
    pub(super) fn call(&self, call: CallId) -> CallId {
        CallId { process: self.process(call.process), ..call }
    }

    /// A partition after the mapping.
    ///
    /// # Panics
    /// If it depends on the order of names.
    pub(super) fn partition(&self, partition: Partition) -> Partition {
        self.by.map_or(partition, |by| by.partition(partition).expect("the partition has an image"))
    }

    /// A message in flight.
    pub(super) fn flight(&self, flight: &InFlightMessage) -> InFlightMessage {
        let InFlightMessage { from, to, msg, wait } = *flight;
        InFlightMessage { from: self.node(from), to: self.node(to), msg: self.value(msg), wait }
    }

    /// An armed timer.
    pub(super) fn armed(&self, armed: &Armed) -> Armed {
        Armed { node: self.node(armed.node), timer: self.value(armed.timer), ..*armed }
    }

    /// A message that has set out, or will.
    pub(super) fn departure(&self, departure: &Departure) -> Departure {
        Departure { from: self.node(departure.from), to: self.node(departure.to), ..*departure }
    }
}

impl Record {
    /// The history after a mapping of names and numbers.
    pub(super) fn mapped(&self, by: &Mapping<'_>) -> Record {
        let entry = |entry: &Entry| Entry {
            call: by.call(entry.call),
            node: by.node(entry.node),
            op: by.value(entry.op),
            ret: entry.ret.map(|ret| by.value(ret)),
            items: entry.items.iter().map(|ret| by.value(*ret)).collect(),
            ..*entry
        };
        let calls = self.calls.iter().map(|(process, calls)| {
            (by.process(*process), calls.iter().map(entry).collect::<Vec<_>>())
        });
        Record { calls: calls.collect(), ..*self }
    }
}
