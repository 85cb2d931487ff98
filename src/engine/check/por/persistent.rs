//! Persistent sets (Godefroid, "Partial-Order Methods for the Verification of Concurrent Systems",
//! 1996): in some states the search takes only the steps of one node. It may, if nothing that the
//! others can do without this node makes a difference to it, and no property sees who goes first:
//!
//! 1. No fault is left, and no partition lasts.
//! 2. The node's steps read no other part that can still change, and emit no mark of a liveness
//!    property.
//! 3. Until it acts, nobody reads its state, calls it, or sends it a message that could arrive with
//!    an effect.
//! 4. Its state violates no property together with any state of another node.
//! 5. *The cycle proviso:* none of its steps that change or send something can be in a cycle. So
//!    each cycle has a state in which all steps are taken, and no node is put off for ever.
//!
//! Nobody declares what a node may do in the future. It is what follows its state by the local
//! steps that the search has cached. At first none is known, so the first search takes too few
//! steps. If it has observed a new one, it begins again, and only a search that observes nothing
//! new counts.
//!
//! **Nothing is missed.** Take a shortest run to a local step that the last search does not know.
//! Its earlier steps are known, so none of them interferes with a set that the search chose. Then
//! the search has a path with the same steps in another order, and perhaps more, and it knows that
//! step after all.

use std::collections::{HashMap, HashSet};
use std::hash::BuildHasherDefault;
use std::sync::Arc;

use crate::check::expand::cache::{Enabled, Step};
use crate::check::expand::cycles::{self, LocalStep, LocalSteps};
use crate::check::expand::observed::{Observed, Reach};
use crate::check::expand::prefilter::are_fine;
use crate::check::expand::transitions::Steps;
use crate::check::reduce::InjectedBug;
use crate::check::scc::components;
use crate::check::state::ids::{Id, LocalId, MsgId, PartSet, ValueId, id_at};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::StateVector;
use crate::protocol::NodeId;
use crate::world::{Digest, Fate, Kind, Links, Part, Property, Topic};

/// A set of ways to reach a node: first that each node is read, then each message by its id.
type Ways = Vec<u64>;

fn add(ways: &mut Ways, way: usize) {
    ways[way / 64] |= 1 << (way % 64);
}

/// What the parts of a world can do from their values on, by the local steps of earlier searches.
#[derive(Default)]
pub struct Futures {
    /// How many local steps and queries these are.
    known: usize,
    messages: usize,
    /// For each part and each of its values, the index in `ways`.
    places: Vec<Vec<usize>>,
    ways: Vec<Ways>,
    /// The steps that may be in a cycle.
    cyclic: LocalSteps,
}

impl Futures {
    /// The futures by all that was observed, if that is a quarter more than these know, or at the
    /// end of a search any more.
    pub fn renewed(
        &self,
        shared: &Shared,
        observed: &[&Observed],
        is_done: bool,
    ) -> Option<Futures> {
        let steps =
            observed.iter().flat_map(|it| it.steps.iter()).filter(|it| !it.only_takes_away());
        let steps: HashSet<&LocalStep> = steps.collect();
        let reaches: HashSet<&Reach> = observed.iter().flat_map(|it| &it.reaches).collect();
        if steps.len() + reaches.len() <= self.known + if is_done { 0 } else { self.known / 4 } {
            return None;
        }
        let interner = shared.interner();
        let mut futures = Futures {
            known: steps.len() + reaches.len(),
            messages: interner.flights.values().len(),
            cyclic: cycles::steps_in(steps.iter().copied(), &interner, false).cloned().collect(),
            ..Futures::default()
        };
        for (part, table) in interner.parts.iter().enumerate() {
            let mut next = vec![Vec::new(); table.values().len()];
            let changes = steps.iter().flat_map(|it| &it.changes);
            for (_, from, to) in changes.filter(|it| usize::from(it.0) == part) {
                next[from.index()].push(to.word());
            }
            let mut own = vec![Vec::new(); next.len()];
            for reach in reaches.iter().filter(|it| it.base.index() == part) {
                let sent = reach.sent.iter().map(|id| shared.layout.nodes + id.index());
                own[reach.value.index()].extend(reach.reads.iter().copied().chain(sent));
            }
            futures.add_part(shared, &next, &own);
        }
        Some(futures)
    }

    /// Adds a part, given the values that follow each of its values, and the ways of each.
    fn add_part(&mut self, shared: &Shared, next: &[Vec<u32>], own: &[Vec<usize>]) {
        let follows = shared.reductions.injected_bug != InjectedBug::SeesOneStepAhead;
        let (none, mut places) = (self.no_ways(shared), vec![usize::MAX; next.len()]);
        let edge = |from: u32, n: usize| next[from as usize].get(n).map(|to| Some(*to));
        // A component comes after all that follow it.
        components(next.len(), 0..next.len() as u32, edge, |members| {
            let mut ways = none.clone();
            for member in members.iter().map(|it| *it as usize) {
                for way in own[member].iter() {
                    add(&mut ways, *way);
                }
                let later =
                    next[member].iter().filter_map(|to| self.ways.get(places[*to as usize]));
                for later in later.filter(|_| follows) {
                    for (word, more) in ways.iter_mut().zip(later) {
                        *word |= more;
                    }
                }
            }
            for member in members.iter() {
                places[*member as usize] = self.ways.len();
            }
            self.ways.push(ways);
        });
        self.places.push(places);
    }

    fn no_ways(&self, shared: &Shared) -> Ways {
        vec![0; (shared.layout.nodes + self.messages).div_ceil(64)]
    }

    /// Whether a part can come to take one of these ways.
    fn may_take(&self, part: usize, value: ValueId, ways: &Ways) -> bool {
        let place = self.places.get(part).and_then(|places| places.get(value.index()));
        place.is_some_and(|it| self.ways[*it].iter().zip(ways).any(|(one, two)| one & two != 0))
    }
}

/// Chooses persistent sets. Each thread has its own.
#[derive(Default)]
pub struct Persistent {
    futures: Arc<Futures>,
    /// By a node and its local state: the ways that make a difference to it, if its steps may go
    /// first.
    locals: HashMap<(usize, LocalId), Option<Ways>, BuildHasherDefault<Digest>>,
    /// By a node and its value, whether that value violates nothing together with any others.
    harmless: HashMap<(usize, ValueId), bool, BuildHasherDefault<Digest>>,
}

impl Persistent {
    pub fn new(futures: &Arc<Futures>) -> Persistent {
        Persistent { futures: Arc::clone(futures), ..Persistent::default() }
    }

    /// The first node whose steps are a persistent set in a state. All its topics are listed.
    pub fn node(
        &mut self,
        tables: &mut Tables<'_>,
        steps: &Steps,
        state: &StateVector,
    ) -> Option<usize> {
        let lasting = tables.lasting(&state.parts)?;
        let Persistent { futures, locals, harmless } = self;
        (0..state.locals.len()).find(|&node| {
            let (part, local) = (Part::FIXED + node, state.locals[node]);
            let ways = locals.entry((node, local)).or_insert_with(|| {
                may_go_first(futures, tables, steps, state, node, lasting)
                    .then(|| what_matters(futures, tables, state, node))
            });
            let Some(ways) = ways else { return false };
            let mut others = state.parts.iter().enumerate().filter(|it| it.0 != part);
            let is_harmless = || is_harmless(futures, tables.shared, node, state.parts[part]);
            !others.any(|(other, value)| futures.may_take(other, *value, ways))
                && *harmless.entry((node, state.parts[part])).or_insert_with(is_harmless)
        })
    }
}

/// Whether a node has steps, and they keep the rules 2 and 5. `lasting` has the parts that can't
/// change any more.
fn may_go_first(
    futures: &Futures,
    tables: &Tables<'_>,
    steps: &Steps,
    state: &StateVector,
    node: usize,
    lasting: PartSet,
) -> bool {
    let bug = tables.shared.reductions.injected_bug;
    let own = || steps.enabled.iter().filter(|it| it.is_of(node));
    let is_invisible = |it: &Enabled, step: Step<'_>| {
        let arrived = if let Topic::Arrival(id) = it.topic { Some(id_at(id)) } else { None };
        let changes = step.parts().map(|(part, to)| (part as u8, state.parts[part], to)).collect();
        let local = LocalStep { changes, arrived, sent: step.sent().collect() };
        step.info.marks == 0 && (bug == InjectedBug::NoProviso || !futures.cyclic.contains(&local))
    };
    own().any(|it| !it.span.is_empty())
        && own().all(|it| it.span.reads & !lasting == 0 || bug == InjectedBug::ReadsNothingShared)
        && own().all(|it| steps.cache.steps(it.span).all(|step| is_invisible(it, step)))
}

/// The ways to reach a node that make a difference before it acts.
fn what_matters(
    futures: &Futures,
    tables: &mut Tables<'_>,
    state: &StateVector,
    node: usize,
) -> Ways {
    let (shared, mut ways) = (tables.shared, futures.no_ways(tables.shared));
    // A message that is ignored now may be consumed by a no-op delivery, and be missed where the
    // run ends.
    let instance = &shared.instance;
    let ends = |it: &Property| matches!(it.kind, Kind::Quiescent | Kind::Liveness(_));
    let takes_no_ops = (instance.wants_answers() || instance.properties.iter().any(ends))
        && shared.space.takes_no_ops
        && shared.reductions.injected_bug != InjectedBug::NoneUsedUp;
    let inbox = tables.inbox(node, state.locals[node]).to_vec();
    add(&mut ways, node);
    for id in (0..futures.messages).map(id_at::<MsgId>) {
        let flight = tables.flight(id).value;
        // What comes after a message that is there already makes no other step possible.
        let matters = match instance.settings().links {
            _ if flight.to.index() != node || inbox.contains(&id) => false,
            Links::Fifo => inbox.iter().all(|it| tables.flight(*it).value.from != flight.from),
            Links::Unordered => takes_no_ops || tables.fate(&state.parts, id) != Fate::InVain,
        };
        if matters {
            add(&mut ways, shared.layout.nodes + id.index());
        }
    }
    ways
}

/// Whether the value of a node keeps rule 4.
fn is_harmless(futures: &Futures, shared: &Shared, node: usize, value: ValueId) -> bool {
    if !shared.has_pairs() || shared.reductions.injected_bug == InjectedBug::NoPairSees {
        return true;
    }
    let interner = shared.interner();
    let of = |node: usize, id: usize| {
        (Part::Node(NodeId(node as u8)), &*interner.parts[Part::FIXED + node].values()[id])
    };
    let known = futures.places.iter().skip(Part::FIXED).enumerate().filter(|it| it.0 != node);
    let mut others = known.flat_map(|(other, all)| (0..all.len()).map(move |id| (other, id)));
    others.all(|(other, id)| are_fine(shared, [of(node, value.index()), of(other, id)]))
}
