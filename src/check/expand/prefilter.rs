//! Finds suspects: states that may violate a property. Each property is judged once for each
//! distinct value of what it reads. The property checker then decides whether a suspect violates a
//! property, and which, as it does for every engine.

use std::sync::Arc;

use crate::check::state::shared::Shared;
use crate::check::state::tables::Names;
use crate::check::state::vector::StateVector;
use crate::process::growth::Announcing;
use crate::protocol::NodeId;
use crate::world::panics::caught;
use crate::world::{Content, DigestSet, Instance, Kind, Part, Renaming, World};

use super::pairs::Pairs;

/// The states that are known to violate nothing.
pub struct Judge {
    has_systems: bool,
    has_quiescent: bool,
    /// The ids of two nodes' contents that violate nothing together, if there is such a property.
    pairs: Option<Pairs>,
    systems: DigestSet<Box<[u32]>>,
}

impl Judge {
    /// A judge without any results.
    pub fn new(instance: &Instance) -> Self {
        let has = |kind: Kind| instance.properties.iter().any(|property| property.kind == kind);
        Judge {
            has_systems: has(Kind::System),
            has_quiescent: has(Kind::Quiescent),
            pairs: has(Kind::EachPair).then(Pairs::default),
            systems: Announcing::default(),
        }
    }

    /// Whether the contents of a part may violate a property by themselves, under any renaming.
    pub fn suspects_part(shared: &Shared, part: Part, content: &Content) -> bool {
        let mut images = shared.images(part, content);
        suspects(shared, part, content) || images.any(|(part, it)| suspects(shared, part, &it))
    }

    /// Whether it is known that the contents of a node violate no property together with any of
    /// these, by their [ids](Names::id).
    #[inline(always)]
    pub fn trusts(&self, id: u32, others: &[u32]) -> bool {
        self.pairs.as_ref().is_none_or(|pairs| pairs.has_all(id, others))
    }

    /// Whether a changed node may violate a property together with another. `before` is the id that
    /// it had.
    pub fn suspects_pairs(
        &mut self,
        names: &mut Names<'_>,
        parts: &[u32],
        (changed, before): (usize, u32),
    ) -> bool {
        let (shared, Some(pairs)) = (names.shared, &mut self.pairs) else { return false };
        let nodes = &parts[Part::FIXED..];
        let ours = names.id(changed, nodes[changed]);
        for (other, contents) in nodes.iter().enumerate() {
            let theirs = if other == changed { before } else { names.id(other, *contents) };
            if pairs.has(ours, theirs) {
                continue;
            } else if other != changed {
                let [one, two] = [changed.min(other), changed.max(other)].map(|node| {
                    let part = Part::Node(NodeId(node as u8));
                    (part, Arc::clone(names.content(parts, part)))
                });
                let mut images = shared.images(one.0, &one.1).zip(shared.images(two.0, &two.1));
                if !are_fine(shared, (one.0, &one.1), (two.0, &two.1))
                    || images.any(|(one, two)| !are_fine(shared, (one.0, &one.1), (two.0, &two.1)))
                {
                    return true;
                }
            }
            pairs.add(ours, theirs);
            pairs.add(theirs, ours);
        }
        false
    }

    /// Whether a state may violate a property of the system, or one that is judged at rest.
    #[inline]
    pub fn suspects_system(&mut self, names: &mut Names<'_>, state: &StateVector) -> bool {
        (self.has_systems || self.has_quiescent) && self.suspects_whole(names, state)
    }

    fn suspects_whole(&mut self, names: &mut Names<'_>, state: &StateVector) -> bool {
        let shared = names.shared;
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
        self.has_quiescent && under_any_name(renamings, &world(&names.flights_of(state)), is_broken)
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
pub fn are_fine(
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
