//! Sequential objects: state machines with one transition function.
//!
//! One definition has three uses: as the specification that a history is checked against, as the
//! state of a server, and as the state machine that consensus replicates. So an object knows
//! nothing about processes, time or messages; Herlihy and Wing (TOPLAS 1990) call it the sequential
//! specification.
//!
//! An object may also declare its structure to the checkers, such as which parts are independent
//! and which calls are read-only. A wrong declaration makes verdicts wrong, so the tests check
//! every built-in object against its declarations.

pub mod abstract_op;
pub mod bank;
pub mod cas_register;
pub mod channel;
#[doc(hidden)]
pub mod checked_bank;
pub mod counter;
pub mod kv;
pub mod lock;
#[doc(hidden)]
pub mod log;
pub mod memcached;
pub mod mutex;
pub mod pool;
pub mod priority_queue;
pub mod queue;
#[doc(hidden)]
pub mod recorded_memcached;
pub mod register;
pub mod revisions;
pub mod rw_lock;
pub mod semaphore;
pub mod set;
pub mod stack;
#[doc(hidden)]
pub mod summing_counter;
pub mod unordered_queue;
pub mod whole_set;

pub use abstract_op::{AbstractOp, Kind};
pub use bank::Bank;
pub use cas_register::CasRegister;
pub use channel::Channel;
pub use counter::Counter;
pub use kv::Kv;
pub use lock::{Lock, Permits};
pub use memcached::Memcached;
pub use mutex::Mutex;
pub use priority_queue::PriorityQueue;
pub use queue::Queue;
pub use register::Register;
pub use revisions::RevisionKv;
pub use rw_lock::RwLock;
pub use semaphore::Semaphore;
pub use set::Set;
pub use stack::Stack;
pub use unordered_queue::UnorderedQueue;
pub use whole_set::WholeSet;

use std::fmt::Debug;
use std::hash::Hash;

use seedbed_support::sorting::CompactSort;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::call::Call;

/// The trait bounds that states, operations and responses must satisfy.
pub trait Value:
    Clone + Ord + Hash + Debug + Serialize + DeserializeOwned + Send + Sync + 'static
{
}

impl<T> Value for T where
    T: Clone + Ord + Hash + Debug + Serialize + DeserializeOwned + Send + Sync + 'static
{
}

/// The placeholder for the holder in calls that don't name one. Such a lock has no owner, so any
/// call may release it. Either all calls on a lock name a holder, or none does.
pub const ANYONE: u32 = u32::MAX;

/// An entry into or an exit from a critical section.
#[doc(alias = "critical section")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Visit {
    /// The holder that enters or exits; `None` for the calling process.
    pub who: Option<u32>,
    /// True for an entry, false for an exit.
    pub enters: bool,
}

/// The result of an object's own linearizability algorithm, which needs no search. Calls are
/// identified by their index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Shortcut {
    /// A candidate linearization, which the witness checker then verifies.
    Order(Vec<usize>),
    /// No linearization exists. These calls prove that, and the sentence explains why.
    Contradiction(Vec<usize>, String),
}

/// A state abstraction: a function that replaces a state by the representative of all states that
/// no call can distinguish from it.
#[doc(alias = "abstraction")]
pub type Blur<'a, State> = Box<dyn Fn(&mut State) + 'a>;

/// The events of some calls in their order: the call, and whether it returns.
#[doc(hidden)]
pub fn events<Op, Ret>(calls: &[&Call<Op, Ret>]) -> Vec<(usize, bool)> {
    let mut events = Vec::new();
    for (place, call) in calls.iter().enumerate() {
        events.push((call.invoked, false, place));
        events.extend(call.returned.map(|time| (time, true, place)));
    }
    events.sort_unstable();
    events.into_iter().map(|(_, returns, place)| (place, returns)).collect()
}

/// Whether the object gives `op` several outcomes, by [`Object::next_states`].
#[doc(hidden)]
pub fn is_nondeterministic<O: Object>(object: &O, initial: &O::State, op: &O::Op) -> bool {
    object.next_states(initial, op, None).is_some()
}

/// Refuses a `count` of possible states with which a check would take too long.
#[doc(hidden)]
pub fn assert_few_states(count: usize) {
    const STATES_MAX: usize = 100_000;
    assert!(
        count <= STATES_MAX,
        "the object may be in more than {STATES_MAX} states at once: give `next_states` fewer \
         choices, or let `part` name independent parts"
    );
}

/// Replaces the possible `states` of an object by those that may follow a call. None is left if its
/// response is illegal. Returns a response that [`Object::apply`] has given in place of `ret`.
#[doc(hidden)]
pub fn advance<O: Object>(
    object: &O,
    states: &mut Vec<O::State>,
    op: &O::Op,
    ret: Option<&O::Ret>,
) -> Option<O::Ret> {
    let mut other_response = None;
    for mut state in std::mem::take(states) {
        let successors = object.next_states(&state, op, ret).unwrap_or_else(|| {
            let response = object.apply(&mut state, op);
            if ret.is_none_or(|ret| *ret == response) {
                return vec![state];
            }
            other_response = Some(response);
            Vec::new()
        });
        states.extend(successors);
    }
    if states.len() > 1 {
        states.compact_sort();
        states.dedup();
        assert_few_states(states.len());
    }
    other_response
}

/// A sequential object: the specification that a concurrent history is checked against.
///
/// Only [`init`](Object::init), [`apply`](Object::apply) and [`reads`](Object::reads) are required.
/// The other methods declare structure that makes checking faster and counterexamples smaller.
#[doc(alias("sequential specification", "SequentialSpec"))]
pub trait Object: Clone + Debug + Send + Sync + 'static {
    /// The object's state.
    type State: Value;
    /// The type of operations.
    type Op: Value;
    /// The type of responses.
    type Ret: Value;
    /// The type of the values in the object's abstract operations.
    type Held: Value;
    /// The bytes that a state occupies in addition to its contents, such as the nodes of a tree.
    const OVERHEAD: usize = 0;

    /// The state before the first operation.
    fn init(&self) -> Self::State;

    /// Applies an operation: changes the state and returns the response.
    fn apply(&self, state: &mut Self::State, op: &Self::Op) -> Self::Ret;

    /// All states in which a nondeterministic operation may leave the object, if it gives the
    /// response `ret`. The list is empty if that response is illegal. Without a `ret`, it has the
    /// states of all responses, and at least one.
    ///
    /// The default, `None`, says that [`apply`](Object::apply) has the only outcome. An operation
    /// must give `None` either in all states or in none. Linearizability and sequential consistency
    /// obey this method. The other models are not applicable to a history with such an operation.
    /// A check panics if the object may be in more than 100,000 states at once.
    #[doc(alias("nondeterministic", "non-deterministic"))]
    fn next_states(
        &self,
        _state: &Self::State,
        _op: &Self::Op,
        _ret: Option<&Self::Ret>,
    ) -> Option<Vec<Self::State>> {
        None
    }

    /// Whether the operation is read-only. This may be true only if the operation changes no state.
    #[doc(alias = "read-only")]
    fn reads(&self, op: &Self::Op) -> bool;

    /// Whether an operation with this response leaves every state unchanged, as a read or a refused
    /// attempt does. It is always safe to return false.
    fn silent(&self, op: &Self::Op, _ret: &Self::Ret) -> bool {
        self.reads(op)
    }

    /// Whether some response of these calls could be wrong. The acknowledgement of a write can't.
    #[doc(hidden)]
    fn could_be_wrong(&self, calls: &[Call<Self::Op, Self::Ret>]) -> bool {
        calls.iter().any(|call| {
            let op = call.ret.as_ref().map(|ret| self.abstract_op(&call.op, Some(ret)));
            op.is_some_and(|op| !matches!(op, AbstractOp::Write(_) | AbstractOp::Put(_)))
        })
    }

    /// The independent part of the object that an operation touches, such as the key of a map. An
    /// object with parts names the part of every operation that touches only one. If any operation
    /// of a history names no part, the history is not partitioned.
    #[doc(alias("partition", "key"))]
    fn part(&self, _op: &Self::Op) -> Option<String> {
        None
    }

    /// The value that a call concerns, for shrinking counterexamples. Removing *all* calls that
    /// concern one value from a legal order must leave a legal order. Calls that concern no value
    /// must stay legal too, unless they [depend on others](Object::depends_on_others).
    fn about(&self, _op: &Self::Op, _ret: Option<&Self::Ret>) -> Option<String> {
        None
    }

    /// Whether an operation enters or exits a critical section if it succeeds, and for which
    /// holder.
    ///
    /// Suppose that no holder exits without having entered. Removing a holder's calls between two
    /// times at which it was outside, or from such a time to the end, must leave a legal order,
    /// except for calls that [depend on others](Object::depends_on_others).
    fn visit(&self, _op: &Self::Op) -> Option<Visit> {
        None
    }

    /// Whether another holder or value may have caused this response, as when a call is refused
    /// because the critical section is occupied or the object is full. If the response is unknown,
    /// whether it might be such a refusal.
    fn depends_on_others(&self, _op: &Self::Op, _ret: Option<&Self::Ret>) -> bool {
        false
    }

    /// The kind of each part of the object. The kind alone declares nothing:
    /// [`abstract_op`](Object::abstract_op) says which calls are operations of that kind.
    fn kind(&self) -> Kind {
        Kind::Other
    }

    /// The initial value of each part, if the object's kind is [`Kind::Memory`].
    fn initial(&self) -> Option<Self::Held> {
        None
    }

    /// The effect of a call on its part, if the call is an operation of the object's kind. If the
    /// response is unknown, the result must be the same operation [without its
    /// response](AbstractOp::without_response).
    fn abstract_op(&self, _op: &Self::Op, _ret: Option<&Self::Ret>) -> AbstractOp<Self::Held> {
        AbstractOp::Other
    }

    /// The index of a call whose response is illegal in every order of these calls, if one pass
    /// over them shows that. The calls touch one part of the object, and are ordered by invocation.
    /// Only an object whose operations are not all [abstract](Object::abstract_op) needs this
    /// method.
    fn unexplained(
        &self,
        _calls: &mut dyn Iterator<Item = &Call<Self::Op, Self::Ret>>,
    ) -> Option<usize> {
        None
    }

    /// Decides linearizability without a search, if the object has an algorithm for that. The calls
    /// touch one part of the object, and are ordered by invocation.
    fn shortcut(&self, _calls: &[&Call<Self::Op, Self::Ret>]) -> Option<Shortcut> {
        None
    }

    /// A state abstraction for a search over these calls. It merges states that the calls can't
    /// distinguish, either immediately or after further calls.
    fn blur<'a>(&self, _calls: &[&'a Call<Self::Op, Self::Ret>]) -> Option<Blur<'a, Self::State>> {
        None
    }

    /// A state that every legal order of these calls passes through: each earlier state leads to
    /// it, and each later state derives from it. `None` if no such state is known.
    fn goal(
        &self,
        _calls: &mut dyn Iterator<Item = (&Self::Op, Option<&Self::Ret>)>,
    ) -> Option<Self::State> {
        None
    }

    /// Whether a state that this operation produced may lie before or after the
    /// [goal](Object::goal). This may be false only if the state can lie on neither side.
    fn fits(&self, _goal: &Self::State, _state: &Self::State, _op: &Self::Op) -> bool {
        true
    }

    /// Formats a state for an explanation.
    fn state_in_words(state: &Self::State) -> String {
        format!("{state:?}")
    }

    /// Formats a value for an explanation.
    fn word(value: &Self::Held) -> String {
        format!("{value:?}")
    }
}
