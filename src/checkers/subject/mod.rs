//! A history of calls on some object, with its types erased.
//!
//! Checkers, explainers and drawings don't depend on the object's types, so they are compiled only
//! once. They use a [`Subject`], in which calls have indices, and operations, responses, values and
//! states have ids. [`Typed`] implements that trait for every object. It is instantiated once per
//! object, so it contains only the code that needs the types.

#[doc(hidden)]
pub use seedbed_support::interner;
pub(crate) mod keyed;
mod keyed_states;
pub mod numbered;
mod state_sets;

use std::cmp::Ordering;
use std::fmt::{self, Display};
use std::sync::OnceLock;

use seedbed_histories::history::Call;
use seedbed_histories::object::{self, AbstractOp, Blur, Kind, Object, Shortcut, Visit};
use seedbed_support::interner::Interner;

use self::numbered::{INITIAL, NEVER, NumberedHistory, TimedOp, ranks};

/// The absence of a number.
pub const NONE: u32 = u32::MAX;

/// A call for display: its operation and its response in words.
pub type Shown = Call<String, String>;

/// A function that formats an operation on an object, and its response.
pub type Words<O> =
    fn(&O, &<O as Object>::Op, Option<&<O as Object>::Ret>) -> (String, Option<String>);

/// The lines of a call in its file.
pub struct Lines(pub Option<usize>, pub Option<usize>);

impl Display for Lines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.0, self.1) {
            (Some(from), Some(to)) if from != to => write!(f, " (lines {from} to {to})"),
            (Some(from), _) => write!(f, " (line {from})"),
            (None, _) => Ok(()),
        }
    }
}

/// The process, session and times of a call.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    /// The calling process.
    pub process: u32,
    /// The session of the call.
    pub session: u32,
    /// The time of the call's invocation.
    pub invoked: u64,
    /// The time of the call's return, if it returned.
    pub returned: Option<u64>,
}

/// A call, prepared for a search.
#[derive(Clone, Copy, Debug)]
pub struct NumberedCall {
    /// The operation.
    pub op: u32,
    /// The response, or [`NONE`] if any is legal.
    pub ret: u32,
    /// True if the call changed nothing, given its response.
    pub silent: bool,
    /// True if the operation never changes anything.
    pub reads: bool,
}

/// What an object declares about a call; see [`Object`].
#[derive(Clone, Debug)]
pub struct Contract {
    /// The value that the call is about.
    pub about: Option<String>,
    /// Whether the call enters or leaves a critical section.
    pub visit: Option<Visit>,
    /// Whether other calls may have caused this call's response.
    pub depends_on_others: bool,
}

/// A history of calls on an object. Calls are named by their index.
pub trait Subject: Sync {
    /// The number of calls.
    fn size(&self) -> usize;

    /// The process, session and times of a call.
    fn span(&self, place: usize) -> Span;

    /// A call without its operation.
    fn call(&self, place: usize) -> Call<(), ()>;

    /// A call for display.
    fn shown(&self, place: usize) -> Shown;

    /// All calls as abstract operations on numbered values.
    fn numbered(&self) -> &NumberedHistory;

    /// Describes the value with a given number.
    fn word(&self, value: u32) -> String;

    /// What the object declares about a call, with or without its response.
    fn contract(&self, place: usize, heard: bool) -> Contract;

    /// A call among these whose response no set of the others could have caused, if the object can
    /// tell; see [`Object::unexplained`].
    fn unexplained(&self, places: &[usize]) -> Option<usize>;

    /// The result of the object's own algorithm for these calls; see [`Object::shortcut`].
    fn shortcut(&self, _places: &[usize]) -> Option<Shortcut> {
        None
    }

    /// Prepares some calls for a search, together with the object's states.
    fn prepare(&self, places: &[usize]) -> (Vec<NumberedCall>, Box<dyn States + '_>);

    /// Replays calls on the object from its initial state. The error describes a wrong response.
    fn replay(&self) -> Box<dyn FnMut(usize) -> Result<(), String> + '_>;
}

/// The states of an object that a search has visited. The initial state has the number 0.
pub trait States {
    /// The next state and the response; [`NONE`] if no call of the search had that response.
    fn play(&mut self, state: u32, op: u32) -> (u32, u32);

    /// The next states of a nondeterministic operation with the response `ret`, or with any if that
    /// is [`NONE`]; see [`Object::next_states`].
    fn next_states(&mut self, _state: u32, _op: u32, _ret: u32) -> Option<Vec<u32>> {
        None
    }

    /// The operation that stands for `op` if its call may have had any response.
    fn with_any_response(&self, op: u32) -> u32 {
        op
    }

    /// Whether too many possible states have been taken for all states. A search that ignores some
    /// responses may then find an order where there is none.
    fn has_overflowed(&self) -> bool {
        false
    }

    /// Prepares for a search of these operations and responses; see [`Object::goal`]. Returns
    /// whether there is a goal.
    fn aim(&mut self, calls: &mut dyn Iterator<Item = (u32, u32)>) -> bool;

    /// Whether a state, which this operation led to, may be on the way to or from the goal.
    fn fits(&self, state: u32, op: u32) -> bool;

    /// Compares two states.
    fn compare(&self, one: u32, other: u32) -> Ordering;

    /// Describes a state.
    fn show(&self, state: u32) -> String;

    /// The approximate size in bytes.
    fn bytes(&self) -> usize;
}

/// An object and calls on it, as a [`Subject`].
#[derive(Debug)]
pub struct Typed<'a, O: Object> {
    object: &'a O,
    calls: &'a [Call<O::Op, O::Ret>],
    words: Words<O>,
    read: OnceLock<Read<O::Held>>,
    is_deterministic: OnceLock<bool>,
}

/// A numbered history and its values.
#[derive(Debug)]
struct Read<V> {
    history: NumberedHistory,
    values: Vec<V>,
    /// The number of the first value.
    first: u32,
    /// The rank of each value, if numbers follow the order of values.
    ranks: Option<Vec<u32>>,
}

impl<'a, O: Object> Typed<'a, O> {
    /// Combines an object with its calls, which are ordered by invocation. They are shown as Rust
    /// values.
    pub fn new(object: &'a O, calls: &'a [Call<O::Op, O::Ret>]) -> Self {
        let words: Words<O> =
            |_, op, ret| (format!("{op:?}"), ret.map(|returned| format!("{returned:?}")));
        Typed::worded(object, calls, words)
    }

    /// Combines an object with its calls, which are ordered by invocation, and formats them with
    /// `words`.
    pub fn worded(object: &'a O, calls: &'a [Call<O::Op, O::Ret>], words: Words<O>) -> Self {
        Typed { object, calls, words, read: OnceLock::new(), is_deterministic: OnceLock::new() }
    }

    fn among(&self, places: &[usize]) -> Vec<&'a Call<O::Op, O::Ret>> {
        places.iter().map(|place| &self.calls[*place]).collect()
    }

    /// Whether no call has several outcomes. Otherwise only the general searches apply.
    fn is_deterministic(&self) -> bool {
        *self.is_deterministic.get_or_init(|| {
            let initial = self.object.init();
            !self.calls.iter().any(|it| object::is_nondeterministic(self.object, &initial, &it.op))
        })
    }

    fn read(&self) -> Read<O::Held> {
        let is_deterministic = self.is_deterministic();
        let kind = if is_deterministic { self.object.kind() } else { Kind::Other };
        let initial = self.object.initial();
        let mut history = NumberedHistory::new(kind, self.calls.len());
        let mut values = Interner::new(if kind == Kind::Other { 0 } else { self.calls.len() });
        let first = if initial.is_some() { INITIAL } else { INITIAL + 1 };
        initial.map(|initial| values.id(initial));
        for call in self.calls {
            let op = if is_deterministic {
                self.object.abstract_op(&call.op, call.ret.as_ref())
            } else {
                AbstractOp::Other
            };
            let op = op.map(|value| first + values.id(value));
            let to = call.returned.map_or(NEVER, |returned| returned + 1);
            history.push(TimedOp { op, from: call.invoked + 1, to }, self.object.part(&call.op));
        }
        let values = values.values;
        history.values = first as usize + values.len();
        let ranks = (kind == Kind::PriorityQueue)
            .then(|| ranks(values.len(), &|one, other| values[one].cmp(&values[other])));
        if let Some(ranks) = &ranks {
            let rank = |value| first + ranks[(value - first) as usize];
            history.calls.iter_mut().for_each(|call| call.op = call.op.map(rank));
        }
        Read { history, values, first, ranks }
    }
}

impl<O: Object> Subject for Typed<'_, O> {
    fn size(&self) -> usize {
        self.calls.len()
    }

    fn span(&self, place: usize) -> Span {
        let Call { process, session, invoked, returned, .. } = self.calls[place];
        Span { process, session, invoked, returned }
    }

    fn call(&self, place: usize) -> Call<(), ()> {
        self.calls[place].with((), None)
    }

    fn shown(&self, place: usize) -> Shown {
        let call = &self.calls[place];
        let (op, ret) = (self.words)(self.object, &call.op, call.ret.as_ref());
        call.with(op, ret)
    }

    fn numbered(&self) -> &NumberedHistory {
        &self.read.get_or_init(|| self.read()).history
    }

    fn word(&self, value: u32) -> String {
        let Read { values, first, ranks, .. } = self.read.get_or_init(|| self.read());
        let number = value.checked_sub(*first);
        let place = number.and_then(|number| match ranks {
            Some(ranks) => ranks.iter().position(|rank| *rank == number),
            None => Some(number as usize),
        });
        place.map_or("nothing".to_owned(), |place| O::word(&values[place]))
    }

    fn contract(&self, place: usize, heard: bool) -> Contract {
        let Call { op, ret, .. } = &self.calls[place];
        let ret = ret.as_ref().filter(|_| heard);
        let (about, visit) = (self.object.about(op, ret), self.object.visit(op));
        Contract { about, visit, depends_on_others: self.object.depends_on_others(op, ret) }
    }

    fn unexplained(&self, places: &[usize]) -> Option<usize> {
        if !self.is_deterministic() {
            return None;
        }
        self.object.unexplained(&mut places.iter().map(|place| &self.calls[*place]))
    }

    fn shortcut(&self, places: &[usize]) -> Option<Shortcut> {
        if !self.is_deterministic() {
            return None;
        }
        self.object.shortcut(&self.among(places))
    }

    fn prepare(&self, places: &[usize]) -> (Vec<NumberedCall>, Box<dyn States + '_>) {
        let (mut ops, mut rets) = (Interner::new(0), Interner::new(0));
        let role = |place: &usize| {
            let Call { op, ret, .. } = &self.calls[*place];
            let reads = self.object.reads(op);
            let silent = ret.as_ref().map_or(reads, |ret| self.object.silent(op, ret));
            let ret = ret.as_ref().map_or(NONE, |ret| rets.id(ret));
            NumberedCall { op: ops.id(op), ret, silent, reads }
        };
        let mut roles = Vec::from_iter(places.iter().map(role));
        let mut states = Interner::new(0);
        states.id(self.object.init());
        let blur = self.object.blur(&self.among(places));
        let mut states: Box<dyn States> = Box::new(TypedStates {
            object: self.object,
            ops: ops.values,
            rets,
            states,
            goal: None,
            blur,
        });
        if !self.is_deterministic() {
            states = state_sets::determinised(&mut roles, states);
        }
        (roles, states)
    }

    fn replay(&self) -> Box<dyn FnMut(usize) -> Result<(), String> + '_> {
        // The possible states of independent parts would multiply, so each part has its own.
        let is_split = !self.is_deterministic()
            && (0..self.size()).all(|place| self.numbered().part_of(place).is_some());
        let mut parts = Vec::new();
        Box::new(move |place| {
            let part = if is_split { self.numbered().part_of(place).unwrap_or(0) } else { 0 };
            while parts.len() <= part as usize {
                parts.push(vec![self.object.init()]);
            }
            let states = &mut parts[part as usize];
            let Call { op, ret, .. } = &self.calls[place];
            match object::advance(self.object, states, op, ret.as_ref()) {
                _ if !states.is_empty() => Ok(()),
                Some(expected) => Err(format!("answers {ret:?}, which should be {expected:?}")),
                None => Err(format!("answers {ret:?}, which no state allows")),
            }
        })
    }
}

struct TypedStates<'a, O: Object> {
    object: &'a O,
    ops: Vec<&'a O::Op>,
    rets: Interner<&'a O::Ret>,
    states: Interner<O::State>,
    goal: Option<O::State>,
    blur: Option<Blur<'a, O::State>>,
}

impl<O: Object> States for TypedStates<'_, O> {
    fn play(&mut self, state: u32, op: u32) -> (u32, u32) {
        let mut after = self.states.values[state as usize].clone();
        let op = self.ops[op as usize];
        assert!(
            !object::is_nondeterministic(self.object, &after, op),
            "`next_states` must give `None` for an operation in all states or in none"
        );
        let ret = self.object.apply(&mut after, op);
        self.blur.iter().for_each(|blur| blur(&mut after));
        (self.states.id(after), self.rets.find(&&ret).unwrap_or(NONE))
    }

    fn next_states(&mut self, state: u32, op: u32, ret: u32) -> Option<Vec<u32>> {
        let before = &self.states.values[state as usize];
        let ret = self.rets.values.get(ret as usize).copied();
        let next = self.object.next_states(before, self.ops[op as usize], ret)?;
        assert!(
            ret.is_some() || !next.is_empty(),
            "without a response, `next_states` needs a state"
        );
        let mut ids = Vec::new();
        for state in next {
            ids.push(self.states.id(state));
        }
        Some(ids)
    }

    fn aim(&mut self, calls: &mut dyn Iterator<Item = (u32, u32)>) -> bool {
        let (ops, rets) = (&self.ops, &self.rets.values);
        let call = |(op, ret): (u32, u32)| (ops[op as usize], rets.get(ret as usize).copied());
        self.goal = self.object.goal(&mut calls.map(call));
        self.goal.is_some()
    }

    fn fits(&self, state: u32, op: u32) -> bool {
        let (state, op) = (&self.states.values[state as usize], self.ops[op as usize]);
        self.goal.as_ref().is_none_or(|goal| self.object.fits(goal, state, op))
    }

    fn compare(&self, one: u32, other: u32) -> Ordering {
        self.states.values[one as usize].cmp(&self.states.values[other as usize])
    }

    fn show(&self, state: u32) -> String {
        O::state_in_words(&self.states.values[state as usize])
    }

    fn bytes(&self) -> usize {
        self.states.bytes + O::OVERHEAD * self.states.values.len()
    }
}

/// A number with its noun: `1 call`, `2 calls`.
#[deprecated = "use `plural::counted_as`"]
pub fn counted(number: usize, one: &str, many: &str) -> String {
    seedbed_support::plural::counted_as(number, one, many)
}
