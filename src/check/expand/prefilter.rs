//! The prefilter finds *candidate violations*: states that may violate a property. Each property is
//! judged once for each distinct value of what it reads. The property checker then decides whether
//! a candidate really violates a property, and which, as it does for every engine.

use std::sync::Arc;

use crate::check::state::ids::{MsgId, PairKey, ValueId};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::process::growth::Announcing;
use crate::protocol::NodeId;
use crate::world::panics::caught;
use crate::world::{Content, DigestSet, Instance, Kind, Part, Renaming, World};

use super::pairs::Pairs;

/// The states that are known to violate nothing.
pub struct Prefilter {
    has_systems: bool,
    has_quiescent: bool,
    /// The pair keys of two nodes' values that violate nothing together, if there is such a
    /// property.
    pairs: Option<Pairs>,
    systems: DigestSet<Box<[ValueId]>>,
}

impl Prefilter {
    /// A prefilter without any results.
    pub fn new(instance: &Instance) -> Self {
        let has = |kind: Kind| instance.properties.iter().any(|property| property.kind == kind);
        Prefilter {
            has_systems: has(Kind::System),
            has_quiescent: has(Kind::Quiescent),
            pairs: has(Kind::EachPair).then(Pairs::default),
            systems: Announcing::default(),
        }
    }

    /// Whether the value of a part may violate a property by itself, under any renaming.
    pub fn flags_part(shared: &Shared, part: Part, content: &Content) -> bool {
        let mut images = shared.images(part, content);
        may_violate(shared, part, content)
            || images.any(|(part, it)| may_violate(shared, part, &it))
    }

    /// Whether it is known that the value of a node violates no property together with any of
    /// these, by their [pair keys](Tables::pair_key).
    #[inline(always)]
    pub fn is_known_safe(&self, pair_key: PairKey, others: &[PairKey]) -> bool {
        self.pairs.as_ref().is_none_or(|pairs| pairs.has_all(pair_key, others))
    }

    /// Whether a changed node may violate a property together with another. `before` is the pair
    /// key that it had.
    pub fn flags_pairs(
        &mut self,
        tables: &mut Tables<'_>,
        parts: &[ValueId],
        changed: usize,
        before: PairKey,
    ) -> bool {
        let (shared, Some(pairs)) = (tables.shared, &mut self.pairs) else { return false };
        let nodes = &parts[Part::FIXED..];
        let ours = tables.pair_key(changed, nodes[changed]);
        for (other, value) in nodes.iter().enumerate() {
            let theirs = if other == changed { before } else { tables.pair_key(other, *value) };
            if pairs.has(ours, theirs) {
                continue;
            } else if other != changed {
                let [one, two] = [changed.min(other), changed.max(other)].map(|node| {
                    let part = Part::Node(NodeId(node as u8));
                    (part, Arc::clone(tables.content(parts, part)))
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
    pub fn flags_system(&mut self, tables: &mut Tables<'_>, state: &StateVector) -> bool {
        (self.has_systems || self.has_quiescent) && self.flags_whole(tables, state)
    }

    fn flags_whole(&mut self, tables: &mut Tables<'_>, state: &StateVector) -> bool {
        let shared = tables.shared;
        let Shared { property_checker, instance, .. } = shared;
        let renamings = &shared.reductions.renamings;
        let world = |flights: &[MsgId]| shared.interner().world_of(&state.parts, flights);
        if self.has_systems && !self.systems.contains(&*state.parts) {
            let is_broken = |world: &World| {
                let broken = || property_checker.system(instance.machine(), &world.system);
                caught(|| broken().is_some()).unwrap_or(true)
            };
            if under_any_renaming(renamings, &world(&[]), is_broken) {
                return true;
            }
            self.systems.insert(state.parts.clone().into());
        }
        let is_broken = |world: &World| property_checker.at_rest(world).is_some();
        self.has_quiescent
            && under_any_renaming(renamings, &world(&tables.flights_of(state)), is_broken)
    }
}

/// Whether the value of a part may violate a property by itself.
fn may_violate(shared: &Shared, part: Part, content: &Content) -> bool {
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
    let running = |me, content| Content::node(content).and_then(|node| node.running(me));
    let (Some(ours), Some(theirs)) = (running(one, first), running(two, second)) else {
        return true;
    };
    shared.property_checker.are_fine_together(ours, theirs)
}

/// Whether a predicate holds for a world or one of its images.
fn under_any_renaming(
    renamings: &[Renaming],
    world: &World,
    is_so: impl Fn(&World) -> bool,
) -> bool {
    is_so(world) || renamings.iter().any(|by| is_so(&world.renamed(by)))
}
