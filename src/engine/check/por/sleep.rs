//! Partial-order reduction with sleep sets: independent steps are not taken in every order.
//!
//! In each state, a *sleep set* has the steps that need not be taken, because an equivalent path
//! takes them earlier. Sleep sets are Godefroid's ("Using Partial Orders to Improve Automatic
//! Verification Methods", 1990). Which steps commute follows from the transition cache: it knows
//! the parts of the world that each local step read and changed, and what it sent to whom.
//!
//! **It preserves every state**, and each state's depth. So it also preserves every verdict,
//! shortest path and mark, and liveness properties are judged on the whole graph. Only transitions
//! are saved.
//!
//! The argument: an *actor* is a node or a client, and has a number. Take a state, and among the
//! shortest paths to it the one whose sequence of actors comes first. Suppose that one of its steps
//! were in the sleep set where the path takes it. Then this step could be taken before an earlier
//! step of an actor with a higher number, and the rest of the path would still follow. That gives
//! an equally short path that comes before the first one, which is a contradiction. If several
//! paths of equal length lead to a state, its sleep set is the intersection of theirs, and shorter
//! paths come first.
//!
//! Either all steps of an actor sleep or none. The passing of time, partitions and link faults
//! never sleep. With symmetry reduction the argument is the same: the actors are those of the
//! representative from which a step is taken, and are renamed together with its successor.

use crate::check::expand::cache::{Enabled, Step, TransitionCache};
use crate::check::reduce::{ACTORS_MAX, InjectedBug};
use crate::check::state::ids::{MsgId, PartSet, id_at};
use crate::check::state::vector::{Order, SleepSet};
use crate::world::{Part, Topic};

/// One topic's steps in a state. They are deferred until all topics are known.
#[derive(Clone, Copy, Debug)]
pub struct Deferred {
    pub enabled: Enabled,
    /// The actor that takes these steps: a node's or a client's number, or a higher one.
    pub actor: u32,
    /// The parts that the steps depend on.
    reads: PartSet,
    /// The receiver of the message, if the topic is about one.
    inbox: Option<u8>,
}

/// What is known about the state that is being expanded.
pub struct Sleep {
    injected_bug: InjectedBug,
    order: Order,
    nodes: u32,
    actors: u32,
    asked: Vec<Deferred>,
    /// For each actor, the parts that its steps read and those that they write.
    reads: Vec<PartSet>,
    writes: Vec<PartSet>,
}

impl Sleep {
    /// For a world with this many nodes and clients.
    pub fn new(nodes: u32, clients: u32, order: Order, injected_bug: InjectedBug) -> Self {
        let actors = nodes + clients;
        let none = vec![0; actors as usize];
        Sleep {
            injected_bug,
            order,
            nodes,
            actors,
            asked: Vec::new(),
            reads: none.clone(),
            writes: none,
        }
    }

    /// Starts with a new state. A node's steps depend at least on the node, and a client's on the
    /// calls. `receiver` gives that of a message.
    pub fn begin(
        &mut self,
        cache: &TransitionCache,
        all: &[Enabled],
        receiver: impl Fn(MsgId) -> u8,
    ) {
        self.asked.clear();
        self.reads.fill(1 << Part::Calls.index());
        for (node, reads) in self.reads.iter_mut().take(self.nodes as usize).enumerate() {
            *reads = 1 << (Part::FIXED + node);
        }
        self.writes.fill(0);
        for &enabled in all {
            let Enabled { topic, span, base, .. } = enabled;
            let inbox = match topic {
                Topic::Arrival(n) | Topic::Link(n) => Some(receiver(id_at(n))),
                _ => None,
            };
            // The read set is that of this result alone: what the cache has seen in other states
            // differs from thread to thread.
            let (actor, reads) = (self.actor_of(topic, inbox), 1 << base.index() | span.reads);
            if let Some(all) = self.reads.get_mut(actor as usize) {
                *all |= reads;
                let steps = cache.steps(span);
                self.writes[actor as usize] |= steps.fold(0, |writes, step| writes | changed(step));
            }
            self.asked.push(Deferred { enabled, actor, reads, inbox });
        }
    }

    /// The actor of a topic's steps. Nodes come before clients, and faults are last.
    fn actor_of(&self, topic: Topic, inbox: Option<u8>) -> u32 {
        match topic {
            Topic::Timers(node) | Topic::Resume(node) => node.0.into(),
            Topic::Restart(node) | Topic::Faults(node) => node.0.into(),
            Topic::Call(client) | Topic::Cancel(client) => self.nodes + client as u32,
            Topic::Arrival(_) => inbox.expect("an arrival has a receiver").into(),
            Topic::Link(_) | Topic::Time | Topic::Heal | Topic::Partition => self.actors,
        }
    }

    /// The topics, and whether this sleep set contains the steps of each.
    pub fn topics(&self, asleep: SleepSet) -> impl Iterator<Item = (&Deferred, bool)> {
        self.asked.iter().map(move |it| (it, it.actor < self.actors && asleep >> it.actor & 1 == 1))
    }

    /// The sleep set after a step. It has the actors that slept before and those that come before
    /// the step's own. An actor is removed if its steps depend on this step, or if the step sends
    /// it a message.
    pub fn after(
        &self,
        asleep: SleepSet,
        asked: &Deferred,
        step: Step<'_>,
        inbox: impl Fn(MsgId) -> u8,
    ) -> SleepSet {
        let apart = match asked.enabled.topic {
            Topic::Time | Topic::Heal | Topic::Partition => return 0,
            // Which of several equal messages is the newest depends on what is sent.
            Topic::Link(_) => self.order == Order::AsInTheWorld,
            _ => false,
        };
        if apart {
            return 0;
        }
        let before = match self.injected_bug {
            InjectedBug::BothOrders => !(1 << asked.actor.min(ACTORS_MAX)),
            _ => (1 << asked.actor) - 1,
        };
        let heard = step.sent().map(inbox).chain(asked.inbox);
        let heard = match self.injected_bug {
            InjectedBug::KeepsReceiversAsleep => 0,
            _ => heard.fold(0, |heard: SleepSet, node| heard | 1 << node),
        };
        let writes = changed(step);
        let all = (1 << self.actors) - 1;
        let mut left = (asleep | before) & !heard & !(1 << asked.actor) & all;
        let mut after = 0;
        while left != 0 {
            let actor = left.trailing_zeros() as usize;
            left &= left - 1;
            let touched = self.reads[actor] | self.writes[actor];
            let commutes = touched & writes == 0 && self.writes[actor] & asked.reads == 0;
            after |= SleepSet::from(commutes || self.injected_bug == InjectedBug::AllStepsCommute)
                << actor;
        }
        after
    }
}

/// The parts that a step changes, one bit each.
fn changed(step: Step<'_>) -> PartSet {
    step.parts().fold(0, |parts, (part, _)| parts | 1 << part)
}
