//! An object that applies each command once, even if the command arrives several times.
//!
//! A command carries the identifier of its call. Since a process has one pending call at a time, it
//! is sufficient to store each process's last command with its response. No process waits for an
//! older one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed::judge::object::Object;
use seedbed::protocol::{CallId, ProcessId};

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

    /// Whether this is the last command of its process.
    pub fn has_applied(&self, id: CallId) -> bool {
        self.last.get(&id.process).is_some_and(|(number, _)| *number == id.number)
    }

    /// The response to an operation that changes nothing.
    pub fn read<O: Object<State = State, Ret = Ret>>(&self, object: &O, op: &O::Op) -> Ret
    where
        State: Clone,
    {
        object.apply(&mut self.state.clone(), op)
    }

    /// Applies a command unless it was applied before, and returns its first response. `None` if
    /// the process has made later calls. With the bug `forgets`, a command that comes again is
    /// applied again.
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
