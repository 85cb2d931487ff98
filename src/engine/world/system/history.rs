//! The history of a world: its calls and their outcomes. It has the coarsest form that the
//! scenario's properties allow, because every difference in it multiplies the states.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::protocol::{CallId, NodeId, Outcome, ProcessId};
use crate::world::base::{Op, Ret};

thread_local! {
    /// Whether this thread has read a history within [`Record::watch_reads`].
    static IS_READ: Cell<bool> = const { Cell::new(false) };
}

/// How much of the order of calls a history records.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum HistoryForm {
    /// No history is recorded, because no property needs one.
    #[default]
    None,
    /// The history records the order of each process's own calls.
    #[doc(alias = "session order")]
    ProgramOrder,
    /// The history also records the real-time order: which calls returned before others were
    /// invoked.
    RealTime,
}

/// One call in a history.
///
/// Times are epochs. The epoch advances only at a call that follows a return, so one call precedes
/// another exactly if its `returned` is below the other's `invoked`, and equal orders of intervals
/// have equal epochs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The call.
    pub call: CallId,
    /// The node that was called.
    pub node: NodeId,
    /// The operation.
    pub op: Op,
    /// The return value; `None` for open calls and unknown outcomes.
    pub ret: Option<Ret>,
    /// The items of its long answer.
    pub items: Vec<Ret>,
    /// The epoch of its invocation; 0 in program order.
    pub invoked: u32,
    /// The epoch of its return; `None` as long as the call may still take effect.
    pub returned: Option<u32>,
}

/// A history: each process's calls in program order. Failed calls are removed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Record {
    pub(crate) form: HistoryForm,
    /// The current epoch. One call precedes another exactly if it returns in an earlier epoch than
    /// the other is invoked in. It stays 0 unless the form is [`HistoryForm::RealTime`].
    pub(crate) epoch: u32,
    /// Whether a call has returned in this epoch, so that the next invocation begins a new one.
    pub(crate) returned: bool,
    /// No list is empty, and only the last call of a process may lack its return.
    pub(crate) calls: BTreeMap<ProcessId, Vec<Entry>>,
}

impl Record {
    /// An empty history.
    pub fn new(form: HistoryForm) -> Self {
        Record { form, epoch: 0, returned: false, calls: BTreeMap::new() }
    }

    /// The form of this history.
    pub fn form(&self) -> HistoryForm {
        self.form
    }

    /// A value to hash: what the history keeps beside its entries, and for each process the number
    /// of items in each of its entries.
    pub(crate) fn stage(&self) -> impl std::hash::Hash {
        let entries = self
            .calls
            .iter()
            .map(|(process, all)| (*process, Vec::from_iter(all.iter().map(|it| it.items.len()))));
        (self.epoch, self.returned, Vec::from_iter(entries))
    }

    /// All calls, by process and then in program order.
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        Record::note_read();
        self.unwatched_entries()
    }

    /// The [entries](Self::entries), for code that knows that a search may replace a history by
    /// another one with the same linearizable continuations.
    #[doc(hidden)]
    pub fn unwatched_entries(&self) -> impl Iterator<Item = &Entry> {
        self.calls.values().flatten()
    }

    /// Notes that the entries of a history are read.
    #[doc(hidden)]
    pub fn note_read() {
        IS_READ.set(true);
    }

    /// Runs the user's code, and also returns whether it has read the entries of a history.
    pub(crate) fn watch_reads<T>(run: impl FnOnce() -> T) -> (T, bool) {
        IS_READ.set(false);
        let result = run();
        (result, IS_READ.get())
    }

    /// Whether some call has returned a result, or an item of one.
    pub(crate) fn has_result(&self) -> bool {
        self.entries().any(|entry| entry.ret.is_some() || !entry.items.is_empty())
    }

    pub(crate) fn called(&mut self, call: CallId, node: NodeId, op: Op) {
        if self.form == HistoryForm::None {
            return;
        }
        if self.form == HistoryForm::RealTime && self.returned {
            self.epoch += 1;
            self.returned = false;
        }
        let entry = Entry {
            call,
            node,
            op,
            ret: None,
            items: Vec::new(),
            invoked: self.epoch,
            returned: None,
        };
        let own = self.calls.entry(call.process).or_default();
        debug_assert!(own.last().is_none_or(|last| last.returned.is_some()));
        own.push(entry);
    }

    pub(crate) fn item(&mut self, call: CallId, ret: Ret) {
        if let Some(entry) = self.open(call) {
            entry.items.push(ret);
        }
    }

    pub(crate) fn ended(&mut self, call: CallId, outcome: &Outcome<Ret>) {
        let epoch = self.epoch;
        let Some(entry) = self.open(call) else { return };
        match outcome {
            Outcome::Ok(ret) => {
                entry.ret = Some(*ret);
                entry.returned = Some(epoch);
                self.returned = self.form == HistoryForm::RealTime;
            }
            // The call may still take effect, so it stays pending for ever.
            Outcome::Unknown => {}
            // The call has had no effect, so the history equals one in which it was never made.
            Outcome::Failed => {
                let calls = self.calls.get_mut(&call.process).expect("the call was just found");
                calls.pop();
                if calls.is_empty() {
                    self.calls.remove(&call.process);
                }
                self.renumber();
            }
        }
    }

    fn open(&mut self, call: CallId) -> Option<&mut Entry> {
        self.calls.get_mut(&call.process)?.last_mut().filter(|entry| entry.call == call)
    }

    /// Renumbers the epochs after a call was removed. Within an epoch all invocations precede all
    /// returns. So the order of events is known, and a replay gives the canonical numbers.
    fn renumber(&mut self) {
        if self.form != HistoryForm::RealTime {
            return;
        }
        let mut invoked_in = vec![false; self.epoch as usize + 1];
        let mut returned_in = invoked_in.clone();
        for entry in self.calls.values().flatten() {
            invoked_in[entry.invoked as usize] = true;
            if let Some(epoch) = entry.returned {
                returned_in[epoch as usize] = true;
            }
        }
        let (mut epoch, mut returned) = (0, false);
        let mut anew = Vec::with_capacity(invoked_in.len());
        for (invokes, returns) in invoked_in.into_iter().zip(returned_in) {
            if invokes && returned {
                epoch += 1;
                returned = false;
            }
            anew.push(epoch);
            returned |= returns;
        }
        for entry in self.calls.values_mut().flatten() {
            entry.invoked = anew[entry.invoked as usize];
            entry.returned = entry.returned.map(|old| anew[old as usize]);
        }
        (self.epoch, self.returned) = (epoch, returned);
    }
}
