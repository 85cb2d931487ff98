//! The *shape* of a value is its `Debug` text without the numbers in it. Shapes only suggest
//! cycles: each one is then repeated in the real world.

use std::collections::HashMap;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use crate::protocol::NodeId;
use crate::world::base::panics::{Author, by};
use crate::world::base::{Digest, Numbered, digest_of};
use crate::world::state::World;
use crate::world::step::TransitionKind;
use crate::world::system::{Instance, Words};

/// A text that is split into its numbers and a digest of the rest.
#[derive(Clone, Default)]
pub(super) struct Shape {
    pub digest: u64,
    pub numbers: Vec<u64>,
}

impl Shape {
    /// The name of a node, such as `n2`, has no number.
    pub fn of(text: &str) -> Shape {
        let (mut digest, mut numbers, mut is_node) = (Digest::default(), Vec::new(), false);
        for run in text.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()) {
            if run[0].is_ascii_digit() && !is_node {
                let digits = run.iter().map(|digit| u64::from(digit - b'0'));
                numbers.push(digits.fold(0, |all: u64, it| all.wrapping_mul(10).wrapping_add(it)));
            } else {
                digest.write(run);
                is_node = run.rsplit(|it| !it.is_ascii_alphabetic()).next() == Some(b"n");
            }
        }
        Shape { digest: digest.finish(), numbers }
    }
}

/// Two digests of a world. Both have its clients, its faults, and the shapes of what is pending.
#[derive(Clone, Copy)]
pub(super) struct Keys {
    /// This one adds the shapes of the nodes' states and disks.
    pub shape: u64,
    /// This one adds the scenario's view, if it has one.
    pub view: Option<u64>,
}

impl Keys {
    pub fn resembles(self, other: Keys) -> bool {
        self.shape == other.shape || self.view.is_some() && self.view == other.view
    }
}

/// The shapes of the values of one instance.
pub(crate) struct Shapes {
    pub instance: Arc<Instance>,
    /// By the sort and the id of a value.
    known: HashMap<(u8, u32), Shape>,
}

impl Shapes {
    pub fn new(instance: &Arc<Instance>) -> Shapes {
        Shapes { instance: Arc::clone(instance), known: HashMap::new() }
    }

    fn of<V: Numbered>(&mut self, value: V) -> &Shape {
        let text = || by(Author::Scenario, || self.instance.machine.words(value));
        self.known.entry((V::SORT as u8, value.number())).or_insert_with(|| Shape::of(&text()))
    }

    /// The shape of an event: its nodes, and the shape of its message or timer.
    pub(super) fn of_event(&mut self, event: TransitionKind) -> Shape {
        let (sender, node, shape) = match event {
            TransitionKind::Deliver(from, to, msg) => (Some(from), to, self.of(msg)),
            TransitionKind::Fire(node, timer) => (None, node, self.of(timer)),
            _ => return Shape { digest: digest_of(&event), numbers: Vec::new() },
        };
        Shape { digest: digest_of(&(sender, node, shape.digest)), ..shape.clone() }
    }

    pub(super) fn keys(&mut self, world: &World) -> Keys {
        let World { system, waiting } = world;
        // The order of pending events may depend on their numbers, so their digests are added.
        let mut pending = 0_u64;
        for flight in world.arriving() {
            let own = (flight.from, flight.to, self.of(flight.msg).digest, flight.wait);
            pending = pending.wrapping_add(digest_of(&own));
        }
        for armed in &waiting.timers {
            let own = (armed.node, self.of(armed.timer).digest, armed.wait);
            pending = pending.wrapping_add(digest_of(&own));
        }
        let mut digest = Digest::default();
        (pending, &waiting.pauses, &waiting.patience, waiting.links.heals).hash(&mut digest);
        (&system.clients, system.partition, system.budgets(), &system.named_left).hash(&mut digest);
        system.nodes.iter().for_each(|node| node.status.hash(&mut digest));
        let view = self.instance.machine.annotations().view.as_ref();
        let view = view.map(|view| digest.finish() ^ by(Author::Scenario, || view(system)));
        self.of_nodes(world).hash(&mut digest);
        Keys { shape: digest.finish(), view }
    }

    /// A digest of a node's status, and of the shapes of its timers and of the messages to it.
    pub fn of_pending_at(&mut self, world: &World, node: NodeId) -> u64 {
        let mut pending = digest_of(&world.system.node(node).status);
        for flight in world.waiting.flights.iter().filter(|it| it.to == node && !it.wait.stands()) {
            let own = (flight.from, self.of(flight.msg).digest, flight.wait);
            pending = pending.wrapping_add(digest_of(&own));
        }
        for armed in world.waiting.timers_of(node) {
            pending = pending.wrapping_add(digest_of(&(self.of(armed.timer).digest, armed.wait)));
        }
        pending
    }

    /// A digest of the shapes of the nodes' states and disks.
    pub fn of_nodes(&mut self, world: &World) -> u64 {
        let mut digest = Digest::default();
        for node in &world.system.nodes {
            node.state.map(|state| self.of(state).digest).hash(&mut digest);
            self.of(node.disk()).digest.hash(&mut digest);
        }
        digest.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::Shape;

    #[test]
    fn a_shape_has_the_names_of_nodes_but_no_numbers() {
        let voter = Shape::of("Voter { term: 2, vote: Some(n1), txn: txn7 }");
        assert_eq!(voter.numbers, [2, 7]);
        assert_eq!(voter.digest, Shape::of("Voter { term: 30, vote: Some(n1), txn: txn8 }").digest);
        assert_ne!(voter.digest, Shape::of("Voter { term: 2, vote: Some(n2), txn: txn7 }").digest);
    }
}
