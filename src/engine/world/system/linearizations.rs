//! Linearizability as a monitor: all that a history means for its continuations.
//!
//! A *configuration* is one way to linearize a history so far: the state of the object, and the
//! pending calls that have taken effect, each with its response. An invocation lets a further call
//! take effect. A return keeps the configurations in which the call has taken effect with that
//! response, and a failure keeps those in which it has not. So two histories with the same pending
//! calls and the same configurations have the same linearizable continuations.

use std::any::Any;
use std::collections::HashSet;
use std::hash::{BuildHasherDefault, Hash, Hasher};
use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::protocol::CallId;
use crate::world::base::{Digest, digest_of};

/// The number of configurations is exponential in the pending calls. With more, there is no
/// monitor.
const CONFIGURATIONS_MAX: usize = 5_000;

/// A state, an operation or a response of a sequential object, without its type.
#[derive(Clone)]
pub struct ObjectValue {
    value: Arc<dyn Any + Send + Sync>,
    digest: u64,
    equals: fn(&ObjectValue, &ObjectValue) -> bool,
}

impl ObjectValue {
    /// Erases the type of a value.
    pub fn new<T: Eq + Hash + Send + Sync + 'static>(value: T) -> ObjectValue {
        ObjectValue {
            digest: digest_of(&value),
            value: Arc::new(value),
            equals: |one, other| one.value.downcast_ref::<T>() == other.value.downcast_ref::<T>(),
        }
    }

    /// The value.
    ///
    /// # Panics
    /// If it has another type.
    pub fn get<T: Any>(&self) -> &T {
        self.value.downcast_ref().expect("the value belongs to this object")
    }
}

impl PartialEq for ObjectValue {
    fn eq(&self, other: &Self) -> bool {
        self.digest == other.digest && (self.equals)(self, other)
    }
}

impl Eq for ObjectValue {}

impl Hash for ObjectValue {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.digest.hash(hasher);
    }
}

/// A call of a history, as its sequential object sees it.
pub struct ObjectCall {
    /// The call.
    pub call: CallId,
    /// The operation.
    pub op: ObjectValue,
    /// The response. Without one, a call that has returned may have had any.
    pub ret: Option<ObjectValue>,
    /// The epoch of the invocation.
    pub invoked: u32,
    /// The epoch of the return, unless the call is pending.
    pub returned: Option<u32>,
}

/// The transition function of an object. It takes a state and an operation, and returns the next
/// state and the response.
pub type Apply<'a> = &'a dyn Fn(&ObjectValue, &ObjectValue) -> (ObjectValue, ObjectValue);

#[derive(Clone, PartialEq, Eq, Hash)]
struct Configuration {
    state: ObjectValue,
    /// The pending calls that have taken effect, with their responses, sorted by call.
    responses: Vec<(CallId, ObjectValue)>,
}

/// The state of the monitor after a history.
#[derive(PartialEq, Eq)]
pub struct Linearizations {
    /// The pending calls with their operations, sorted by call.
    pending: Vec<(CallId, ObjectValue)>,
    configurations: HashSet<Configuration, BuildHasherDefault<Digest>>,
}

impl Hash for Linearizations {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.pending.hash(hasher);
        let digests = self.configurations.iter().map(digest_of);
        digests.fold(0, u64::wrapping_add).hash(hasher);
    }
}

impl Linearizations {
    /// Runs the monitor over a history. Returns `None` if there are too many configurations.
    pub fn of(calls: &[ObjectCall], initial: ObjectValue, apply: Apply<'_>) -> Option<Self> {
        let first = Configuration { state: initial, responses: Vec::new() };
        let mut monitor =
            Linearizations { pending: Vec::new(), configurations: HashSet::from_iter([first]) };
        let last_epoch = calls.iter().map(|it| it.returned.unwrap_or(it.invoked)).max();
        // Within an epoch, all invocations precede all returns.
        for epoch in 0..=last_epoch.unwrap_or(0) {
            let invoked = calls.iter().filter(|it| it.invoked == epoch);
            monitor.pending.extend(invoked.map(|it| (it.call, it.op.clone())));
            monitor.pending.compact_sort_by_key(|(call, _)| *call);
            monitor.take_effects(apply)?;
            for call in calls.iter().filter(|it| it.returned == Some(epoch)) {
                monitor.returns(call);
            }
        }
        Some(monitor)
    }

    /// Whether the history is linearizable.
    pub fn exist(&self) -> bool {
        !self.configurations.is_empty()
    }

    /// Adds the configurations in which further pending calls have taken effect.
    fn take_effects(&mut self, apply: Apply<'_>) -> Option<()> {
        let mut waiting = Vec::from_iter(self.configurations.iter().cloned());
        while let Some(before) = waiting.pop() {
            for (call, op) in &self.pending {
                let Err(index) = before.responses.binary_search_by_key(call, |it| it.0) else {
                    continue;
                };
                let (state, response) = apply(&before.state, op);
                let mut after = Configuration { state, responses: before.responses.clone() };
                after.responses.insert(index, (*call, response));
                if self.configurations.insert(after.clone()) {
                    waiting.push(after);
                }
            }
            if self.configurations.len() > CONFIGURATIONS_MAX {
                return None;
            }
        }
        Some(())
    }

    /// Keeps the configurations in which a call has taken effect with its response.
    fn returns(&mut self, returned: &ObjectCall) {
        self.pending.retain(|(call, _)| *call != returned.call);
        for mut configuration in std::mem::take(&mut self.configurations) {
            let mut calls = configuration.responses.iter();
            let Some(index) = calls.position(|(call, _)| *call == returned.call) else { continue };
            let (_, response) = configuration.responses.remove(index);
            if returned.ret.as_ref().is_none_or(|ret| *ret == response) {
                self.configurations.insert(configuration);
            }
        }
    }
}
