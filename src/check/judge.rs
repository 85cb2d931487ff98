//! Finds suspects: states that may violate a property. Each property is judged once for each
//! distinct value of what it reads. The property checker then decides whether a suspect violates a
//! property, and which, as it does for every engine.

use std::collections::HashSet;
use std::hash::BuildHasherDefault;
use std::sync::Arc;

use crate::protocol::NodeId;
use crate::world::panics::caught;
use crate::world::{Content, Digest, Instance, Kind, Part, Renaming, World};

use super::shared::Shared;
use super::vector::StateVector;

/// The states that are known to violate nothing.
pub struct Judge {
    nodes: usize,
    has_pairs: bool,
    has_systems: bool,
    has_quiescent: bool,
    /// For each two nodes, the pairs of states that violate nothing.
    pairs: Vec<Pairs>,
    systems: HashSet<Box<[u32]>, BuildHasherDefault<Digest>>,
}

/// A set of pairs of numbers. It is a bit matrix while that is small, and then a hash set.
#[derive(Clone, Debug, Default)]
struct Pairs {
    width: usize,
    dense: Vec<u64>,
    sparse: HashSet<(u32, u32)>,
}

/// The maximum size of the bit matrix, in words.
const DENSE: usize = 1 << 20;

impl Judge {
    /// A judge without any results.
    pub fn new(instance: &Instance) -> Self {
        let nodes = usize::from(instance.nodes());
        let has = |kind: Kind| instance.properties.iter().any(|property| property.kind == kind);
        Judge {
            nodes,
            has_pairs: has(Kind::EachPair),
            has_systems: has(Kind::System),
            has_quiescent: has(Kind::Quiescent),
            pairs: vec![Pairs::default(); nodes * nodes],
            systems: HashSet::default(),
        }
    }

    /// Whether the contents of a part may violate a property by themselves, under any renaming.
    pub fn suspects_part(shared: &Shared, part: Part, content: &Content) -> bool {
        let mut images = shared.images(part, content);
        suspects(shared, part, content) || images.any(|(part, it)| suspects(shared, part, &it))
    }

    /// Whether a changed node may violate a property together with another.
    #[inline]
    pub fn suspects_pairs(&mut self, state: &StateVector, changed: usize, shared: &Shared) -> bool {
        if !self.has_pairs {
            return false;
        }
        let name = |node: usize| state.parts[Part::FIXED + node];
        for other in (0..self.nodes).filter(|other| *other != changed) {
            let (one, two) = (changed.min(other), changed.max(other));
            let known = &mut self.pairs[one * self.nodes + two];
            if known.has(name(one), name(two)) {
                continue;
            }
            let part = |node: usize| Part::Node(NodeId(node as u8));
            let [first, second] = [one, two].map(|node| {
                Arc::clone(
                    &shared.interner().parts[Part::FIXED + node].values()[name(node) as usize],
                )
            });
            let pair = ((part(one), &*first), (part(two), &*second));
            let images = shared.images(pair.0.0, pair.0.1);
            let mut images = images.zip(shared.images(pair.1.0, pair.1.1));
            if !are_fine(shared, pair.0, pair.1)
                || images.any(|(one, two)| !are_fine(shared, (one.0, &one.1), (two.0, &two.1)))
            {
                return true;
            }
            known.add(name(one), name(two));
        }
        false
    }

    /// Whether a state may violate a property of the system, or one that is judged at rest.
    pub fn suspects_system(&mut self, state: &StateVector, shared: &Shared) -> bool {
        let Shared { property_checker, instance, .. } = shared;
        let renamings = &shared.reductions.renamings;
        let world = |flights: &[u32]| shared.interner().world_of(&state.parts, flights);
        if self.has_systems && !self.systems.contains(&*state.parts) {
            let is_broken = |world: &World| {
                let broken = || property_checker.system(instance.machine(), &world.system);
                caught(|| broken().is_some()).unwrap_or(true)
            };
            if under_any_name(renamings, &world(&[]), is_broken) {
                return true;
            }
            self.systems.insert(state.parts.clone().into());
        }
        let is_broken = |world: &World| property_checker.at_rest(world).is_some();
        self.has_quiescent && under_any_name(renamings, &world(&state.flights), is_broken)
    }
}

/// Whether the contents of a part may violate a property by themselves.
fn suspects(shared: &Shared, part: Part, content: &Content) -> bool {
    let Shared { property_checker, instance, .. } = shared;
    match (part, content.node(), content.calls()) {
        (Part::Node(me), Some(node), _) => {
            node.running(me).is_some_and(|node| !property_checker.is_fine_alone(node))
        }
        (_, _, Some((history, _))) => {
            property_checker.history(instance.machine(), history).is_some()
        }
        _ => content.is_broken(),
    }
}

/// Whether two nodes violate no property together.
fn are_fine(
    shared: &Shared,
    (one, first): (Part, &Content),
    (two, second): (Part, &Content),
) -> bool {
    let (Part::Node(one), Part::Node(two)) = (one, two) else { return true };
    let running = |id, content| Content::node(content).and_then(|node| node.running(id));
    let (Some(ours), Some(theirs)) = (running(one, first), running(two, second)) else {
        return true;
    };
    shared.property_checker.are_fine_together(ours, theirs)
}

/// Whether a predicate holds for a world or one of its images.
fn under_any_name(renamings: &[Renaming], world: &World, is_so: impl Fn(&World) -> bool) -> bool {
    is_so(world) || renamings.iter().any(|by| is_so(&world.renamed(by)))
}

impl Pairs {
    #[inline]
    fn has(&self, row: u32, column: u32) -> bool {
        let (at, bit) = (row as usize * self.width, column as usize);
        if bit / 64 < self.width && at + bit / 64 < self.dense.len() {
            return self.dense[at + bit / 64] >> (bit % 64) & 1 == 1;
        }
        !self.sparse.is_empty() && self.sparse.contains(&(row, column))
    }

    fn add(&mut self, row: u32, column: u32) {
        let (at, bit) = (row as usize, column as usize);
        if bit / 64 >= self.width {
            self.widen((bit / 64 + 1).next_power_of_two());
        }
        if bit / 64 < self.width && (at + 1) * self.width <= DENSE {
            if self.dense.len() < (at + 1) * self.width {
                self.dense.resize((at + 1) * self.width, 0);
            }
            self.dense[at * self.width + bit / 64] |= 1 << (bit % 64);
        } else {
            self.sparse.insert((row, column));
        }
    }

    fn widen(&mut self, width: usize) {
        let rows = self.dense.len().checked_div(self.width).unwrap_or(0);
        if (rows + 1) * width > DENSE {
            return;
        }
        let mut wider = vec![0; rows * width];
        for row in 0..rows {
            let old = &self.dense[row * self.width..(row + 1) * self.width];
            wider[row * width..row * width + self.width].copy_from_slice(old);
        }
        (self.width, self.dense) = (width, wider);
    }
}
