//! The prefilter finds *candidate violations*: states that may violate a property. Each property is
//! judged once for each distinct value of what it reads. The property checker then decides whether
//! a candidate really violates a property, and which, as it does for every engine.

use std::sync::Arc;

use crate::check::state::ids::{PairKey, ValueId};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::panics::catch;
use crate::world::{Component, Kind, Part, Renaming, World};

use super::conditions::ConditionCache;
use super::pairs::Pairs;
use super::quiescence::LazyQuiescence;

/// The states that are known to violate nothing.
pub struct Prefilter {
    /// The pair keys of two nodes' values that violate nothing together, if there is such a
    /// property.
    pairs: Option<Pairs>,
    /// Whether a system may violate a property, if there is a property of the system.
    systems: Option<ConditionCache<bool>>,
    /// The runs to quiescence, if there is a property of that state.
    quiescence: Option<LazyQuiescence>,
}

impl Prefilter {
    /// A prefilter without any results.
    pub fn new(shared: &Shared) -> Self {
        let has = |kind| shared.instance.properties.iter().any(|property| property.kind == kind);
        Prefilter {
            pairs: has(Kind::EachPair).then(Pairs::default),
            systems: has(Kind::System).then(|| ConditionCache::new(shared)),
            quiescence: has(Kind::Quiescent).then(|| LazyQuiescence::new(shared.instance.nodes())),
        }
    }

    /// Lets go of the tables that another thread has replaced.
    pub fn release_replaced(&mut self) {
        self.pairs.iter_mut().for_each(Pairs::release_replaced);
    }

    /// The prefilter of another thread, which shares all results.
    pub fn sibling(&self) -> Self {
        let (pairs, systems) = (self.pairs.clone(), self.systems.clone());
        Prefilter {
            pairs,
            systems,
            quiescence: self.quiescence.as_ref().map(LazyQuiescence::sibling),
        }
    }

    /// Makes the look-ups faster for what other threads have added.
    pub fn refresh(&mut self) {
        self.quiescence.iter_mut().for_each(LazyQuiescence::refresh);
    }

    /// Whether the value of a part may violate a property by itself, under any renaming.
    pub fn flags_part(shared: &Shared, part: Part, content: &Component) -> bool {
        let mut images = shared.images(part, content);
        may_violate(shared, part, content)
            || images.any(|(part, it)| may_violate(shared, part, &it))
    }

    /// Whether the node value with `pair_key` is known to violate no property together with any of
    /// `others`. Values are given by their [pair keys](Tables::pair_key).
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
                if !are_fine(shared, [(one.0, &one.1), (two.0, &two.1)])
                    || images
                        .any(|(one, two)| !are_fine(shared, [(one.0, &one.1), (two.0, &two.1)]))
                {
                    return true;
                }
            }
            pairs.add(ours, theirs);
            pairs.add(theirs, ours);
        }
        false
    }

    /// Whether a state may violate a property of the system, or one of the quiescent state.
    #[inline]
    pub fn flags_system(&mut self, tables: &mut Tables<'_>, state: &StateVector) -> bool {
        self.systems.is_some() && self.flags_invariant(tables, &state.parts)
            || self.quiescence.is_some() && self.flags_end(tables, state)
    }

    /// Whether a state may violate a property of the system.
    pub fn flags_invariant(&mut self, tables: &mut Tables<'_>, parts: &[ValueId]) -> bool {
        let (shared, Some(systems)) = (tables.shared, &mut self.systems) else { return false };
        let is_broken = |world: &World| {
            let broken = || shared.evaluator.system(shared.instance.machine(), &world.system);
            catch(|| broken().is_some()).unwrap_or(true)
        };
        let renamings = &shared.reductions.renamings;
        systems.get(tables, parts, |world| under_any_renaming(renamings, world, is_broken))
    }

    fn flags_end(&mut self, tables: &mut Tables<'_>, state: &StateVector) -> bool {
        let (shared, renamings) = (tables.shared, &tables.shared.reductions.renamings);
        // The way to quiescence goes by the names of nodes, so each image has its own.
        if let (Some(runs), true) = (&mut self.quiescence, shared.caches_rounds())
            && runs.get(tables, &state.parts).is_fine(tables, state)
        {
            return false;
        }
        let flights = tables.flights_of(state);
        let is_broken = |world: &World| shared.evaluator.at_rest(world).is_some();
        under_any_renaming(renamings, &tables.world(&state.parts, &flights), is_broken)
    }
}

/// Whether the value of a part may violate a property by itself.
fn may_violate(shared: &Shared, part: Part, content: &Component) -> bool {
    let Shared { evaluator, instance, .. } = shared;
    match (part, content.node(), content.calls()) {
        (Part::Node(me), Some(node), _) => {
            node.running(me).is_some_and(|node| !evaluator.is_fine_alone(node))
        }
        (_, _, Some((history, _))) => evaluator.history(instance.machine(), history).is_some(),
        _ => content.is_broken(),
    }
}

/// Whether two nodes violate no property together.
pub fn are_fine(shared: &Shared, nodes: [(Part, &Component); 2]) -> bool {
    let running = nodes.map(|(part, content)| match part {
        Part::Node(me) => content.node()?.running(me),
        _ => None,
    });
    let [Some(ours), Some(theirs)] = running else { return true };
    shared.evaluator.are_fine_together(ours, theirs)
}

/// Whether a predicate holds for a world or one of its images.
fn under_any_renaming(
    renamings: &[Renaming],
    world: &World,
    is_so: impl Fn(&World) -> bool,
) -> bool {
    is_so(world) || renamings.iter().any(|by| is_so(&world.renamed(by)))
}
