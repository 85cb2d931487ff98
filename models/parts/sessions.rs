//! Client sessions: an object applies each command once, even if the command arrives several times.
//!
//! A command carries the id of its call. A process has at most one pending call, so it is enough to
//! store each process's last command and its response. No process waits for the response to an
//! older command.

use std::collections::BTreeMap;
use std::fmt::Debug;

use serde::{Deserialize, Serialize};

use seedbed::Shown;
use seedbed::judge::object::Object;
use seedbed::protocol::{CallId, ProcessId};

use crate::words::map;

/// The object's state, with each process's last command and its response.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Sessions<State, Ret> {
    state: State,
    last: BTreeMap<ProcessId, (u16, Ret)>,
}

/// The sessions of an object.
pub type SessionsOf<O> = Sessions<<O as Object>::State, <O as Object>::Ret>;

impl<State, Ret: Clone> Sessions<State, Ret> {
    /// The initial state, without commands.
    pub fn new(state: State) -> Self {
        Sessions { state, last: BTreeMap::new() }
    }

    pub fn state(&self) -> &State {
        &self.state
    }

    /// Whether this call is the last command of its process that was applied.
    pub fn has_applied(&self, id: CallId) -> bool {
        self.last.get(&id.process).is_some_and(|(number, _)| *number == id.number)
    }

    /// The response to a read-only operation.
    pub fn read<O: Object<State = State, Ret = Ret>>(&self, object: &O, op: &O::Op) -> Ret
    where
        State: Clone,
    {
        object.apply(&mut self.state.clone(), op)
    }

    /// Applies a command unless it is a duplicate, and returns its original response. Returns
    /// `None` if the process has since made later calls. If `forgets` is true, which is an injected
    /// bug, a duplicate is applied again.
    pub fn apply<O: Object<State = State, Ret = Ret>>(
        &mut self,
        object: &O,
        id: CallId,
        op: &O::Op,
        forgets: bool,
    ) -> Option<Ret> {
        match self.last.get(&id.process) {
            Some((number, ret)) if *number == id.number && !forgets => Some(ret.clone()),
            Some((number, _)) if *number > id.number => None,
            _ => {
                let ret = object.apply(&mut self.state, op);
                self.last.insert(id.process, (id.number, ret.clone()));
                Some(ret)
            }
        }
    }
}

impl<State: Debug, Ret: Debug> Sessions<State, Ret> {
    /// Appends the object's state, and the response to each process's last command, to the fields
    /// that a counterexample shows.
    #[doc(hidden)]
    pub fn add_fields(&self, shown: Shown, show_call: fn(CallId) -> Shown) -> Shown {
        let responses = map(self.last.iter().map(|(&process, (number, ret))| {
            (show_call(CallId { process, number: *number }), ret)
        }));
        let shown = shown.field("state_machine", &self.state);
        shown.field_if(!self.last.is_empty(), "cached_responses", &responses)
    }
}
