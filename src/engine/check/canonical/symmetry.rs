//! Symmetry reduction: of all states that differ only by a renaming of nodes and clients, one is
//! kept.
//!
//! The representative of an orbit is the least image of a state under the scenario's renamings. All
//! states of an orbit have the same images, so each orbit has exactly one representative. (The
//! usual method, sorting nodes by their states, leaves ties. Then an orbit may have several
//! representatives, and their number depends on chance.) Images are compared by digests of their
//! values, so the choice depends neither on interned ids nor on threads.
//!
//! The number of renamings that lead to the least image gives the size of the orbit, by Lagrange's
//! theorem. So all states and transitions are counted without being explored. A property that does
//! not distinguish interchangeable nodes and clients holds in all states of an orbit or in none (Ip
//! and Dill, "Better Verification Through Symmetry", 1996).
//!
//! The scenario's claim of symmetry is checked, not trusted. Each local step of the interpreter is
//! repeated under every renaming ([`difference`]). Every transition of the search consists of such
//! steps, so the whole search is covered. Properties are also judged under every renaming
//! (`judge`). If a renamed state behaves differently, the search starts again without symmetry, and
//! its report says why. The path to quiescence delivers messages in the order of their senders, so
//! this can also happen to a symmetric protocol.
//!
//! Shortest paths stay shortest, and the trace is a path of the world itself: the first of the
//! shortest ones, as without the reduction. Liveness needs to know which node has a fairness
//! obligation, which orbits do not have. With liveness properties the search is therefore not
//! reduced.

use std::cmp::Ordering;
use std::sync::{Arc, OnceLock};

use seedbed_support::sorting::CompactSort;

use crate::check::Stop;
use crate::check::reduce::InjectedBug;
use crate::check::space::prompt;
use crate::check::state::concurrent::SharedArray;
use crate::check::state::ids::{Id, LocalId, MsgId, ValueId};
use crate::check::state::locals::LocalState;
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::{Order, SleepSet, StateVector};
use crate::protocol::NodeId;
use crate::world::{
    Component, InFlightMessage, Part, Renaming, Topic, Transition, Words, World, digest_of,
};

/// The image of a value under a renaming, ordered by its digest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Image<I = u32> {
    digest: u64,
    id: I,
}

impl<I: Id> Image<I> {
    /// The image with a raw word as its id, for a row that has both values and local states.
    fn untyped(self) -> Image {
        Image { digest: self.digest, id: self.id.word() }
    }
}

/// For each id, its image under each renaming, starting with the identity.
type Images<I> = SharedArray<OnceLock<Image<I>>>;

/// The images of what local states consist of.
#[derive(Clone)]
struct Pieces {
    /// For each node, the images of its values.
    values: Vec<Images<ValueId>>,
    flights: Images<MsgId>,
}

/// Computes the least images of states. The images of parts and local states are cached. A clone is
/// for another thread, and shares them.
#[derive(Clone)]
pub struct Orbits {
    /// The images of the common parts, and then those of the local states.
    parts: Vec<Images<u32>>,
    pieces: Pieces,
    /// The least image of the last state. It lacks the values of its nodes.
    pub representative: StateVector,
    tried: Vec<Image>,
    least: Vec<Image>,
}

impl Orbits {
    /// Starts with an empty cache; `None` if nothing is interchangeable.
    pub fn new(shared: &Shared) -> Option<Self> {
        let renamings = shared.reductions.renamings.len() + 1;
        let images = vec![Image { digest: 0, id: 0 }; shared.parts()];
        (renamings > 1).then(|| Orbits {
            parts: (0..shared.parts()).map(|_| Images::default()).collect(),
            pieces: Pieces {
                values: (0..shared.layout.nodes).map(|_| Images::default()).collect(),
                flights: Images::default(),
            },
            representative: shared.layout.vector(),
            tried: images.clone(),
            least: images,
        })
    }

    /// Finds the representative of a state. Returns the size of the orbit, and the index of the
    /// renaming that leads there.
    pub fn find(&mut self, tables: &mut Tables<'_>, state: &StateVector) -> (usize, usize) {
        let (mut equal, mut by) = (0, 0);
        let renamings = tables.shared.reductions.renamings.len() + 1;
        for n in 0..renamings {
            self.rename(tables, state, n);
            match if n == 0 { Ordering::Less } else { self.compare(tables.shared) } {
                Ordering::Less => (equal, by) = (1, n),
                Ordering::Equal => {
                    equal += 1;
                    continue;
                }
                Ordering::Greater => continue,
            }
            std::mem::swap(&mut self.tried, &mut self.least);
        }
        let StateVector { parts, locals } = &mut self.representative;
        let (common, nodes) = self.least.split_at(Part::FIXED);
        for (id, image) in parts.iter_mut().zip(common) {
            *id = Id::from_word(image.id);
        }
        for (id, image) in locals.iter_mut().zip(nodes) {
            *id = Id::from_word(image.id);
        }
        (renamings / equal, by)
    }

    fn compare(&self, shared: &Shared) -> Ordering {
        if shared.reductions.injected_bug != InjectedBug::RoughImage {
            return self.tried.cmp(&self.least);
        }
        let [tried, least] = [&self.tried, &self.least].map(|it| it.iter().map(|it| it.digest));
        tried.cmp(least).then(Ordering::Greater)
    }

    fn rename(&mut self, tables: &mut Tables<'_>, state: &StateVector, n: usize) {
        let (shared, by) = (tables.shared, tables.shared.renaming(n));
        let common = state.parts[..Part::FIXED].iter().map(|id| id.word());
        let slots = common.chain(state.locals.iter().map(|id| id.word()));
        for (part, id) in Part::all(shared.instance.nodes()).zip(slots) {
            let find = || match part {
                Part::Node(node) => {
                    image_of_local(tables, &mut self.pieces, node, Id::from_word(id), n).untyped()
                }
                _ => shared.image_of_part(part, Id::from_word(id), by).untyped(),
            };
            let image = self.parts[part.index()].memoize(shared.place_of_image(id, n), find);
            self.tried[by.map_or(part, |by| by.part(part)).index()] = image;
        }
    }
}

/// The image of a local state under the renaming with an index. `pieces` has the images of values
/// and messages.
#[cold]
fn image_of_local(
    tables: &mut Tables<'_>,
    pieces: &mut Pieces,
    node: NodeId,
    local: LocalId,
    n: usize,
) -> Image<LocalId> {
    let (shared, LocalState { value, inbox }) = (tables.shared, tables.local(node.index(), local));
    let by = shared.renaming(n);
    let find = || shared.image_of_part(Part::Node(node), value, by);
    let value = pieces.values[node.index()].memoize(shared.place_of_image(value, n), find);
    let flights = &mut pieces.flights;
    let image =
        |id| flights.memoize(shared.place_of_image(id, n), || shared.image_of_flight(id, by));
    let mut images = Vec::from_iter(inbox.iter().map(image));
    match shared.order {
        Order::ById => images.sort_unstable(),
        Order::AsInTheWorld => shared.put_in_order(&mut images),
    }
    let (digests, mut inbox): (Vec<u64>, Vec<MsgId>) =
        images.iter().map(|image| (image.digest, image.id)).unzip();
    if shared.order == Order::ById {
        inbox.sort_unstable();
    }
    let id = tables.intern_local(by.map_or(node, |by| by.node(node)).index(), value.id, &inbox);
    match shared.reductions.injected_bug {
        InjectedBug::RoughImage => Image { digest: value.digest, id },
        _ => Image { digest: digest_of(&(value.digest, digests)), id },
    }
}

impl Shared {
    /// A renaming by its index, from 1; `None` for 0, which is the identity.
    fn renaming(&self, n: usize) -> Option<&Renaming> {
        n.checked_sub(1).map(|n| &self.reductions.renamings[n])
    }

    /// Where [`Images`] has the image of an id under the renaming with an index.
    #[inline]
    fn place_of_image(&self, id: impl Id, n: usize) -> usize {
        id.word() as usize * (self.reductions.renamings.len() + 1) + n
    }

    /// A sleep set after a renaming: nodes first, then clients.
    pub fn sleep_set_under(&self, n: usize, sleep_set: SleepSet) -> SleepSet {
        let Some(by) = self.renaming(n).filter(|_| sleep_set != 0) else { return sleep_set };
        let nodes = usize::from(self.instance.nodes());
        let named = (0..SleepSet::BITS as usize).filter(|actor| sleep_set >> actor & 1 == 1);
        named.fold(0, |image, actor| match actor.checked_sub(nodes) {
            None => image | 1 << by.node(NodeId(actor as u8)).0,
            Some(client) => image | 1 << (nodes + by.client(client)),
        })
    }

    /// A part with the id of its value, and the same under every renaming.
    pub fn part_images(&self, part: Part, id: ValueId) -> impl Iterator<Item = (Part, ValueId)> {
        let image = move |by: &Renaming| (by.part(part), self.image_of_part(part, id, Some(by)).id);
        std::iter::once((part, id)).chain(self.reductions.renamings.iter().map(image))
    }

    /// A message, and the same under every renaming.
    pub fn flight_images(&self, id: MsgId) -> impl Iterator<Item = MsgId> {
        let image = move |by| self.image_of_flight(id, Some(by)).id;
        std::iter::once(id).chain(self.reductions.renamings.iter().map(image))
    }

    fn image_of_part(&self, part: Part, id: ValueId, by: Option<&Renaming>) -> Image<ValueId> {
        let machine = &*self.instance.machine;
        let mut interner = self.interner_mut();
        let content = Arc::clone(interner.parts[part.index()].value(id));
        let (part, image) = match by {
            Some(by) => (by.part(part), content.renamed(&self.instance, by)),
            None => match content.without_reason() {
                Some(found) => (part, found),
                None => return Image { digest: content.digest(machine), id },
            },
        };
        Image { digest: image.digest(machine), id: interner.parts[part.index()].intern(image) }
    }

    fn image_of_flight(&self, id: MsgId, by: Option<&Renaming>) -> Image<MsgId> {
        let machine = &*self.instance.machine;
        let digest = |flight: &InFlightMessage| {
            digest_of(&(flight.from, flight.to, machine.digest_of(flight.msg), flight.wait))
        };
        let mut interner = self.interner_mut();
        let flight = **interner.flights.value(id);
        match by.map(|by| flight.renamed(machine, by)) {
            None => Image { digest: digest(&flight), id },
            Some(image) => Image { digest: digest(&image), id: interner.flights.intern(image) },
        }
    }

    /// Sorts messages in the order in which a world keeps them. Those on one link keep their order.
    fn put_in_order(&self, flights: &mut [Image<MsgId>]) {
        let interner = self.interner();
        let value = |image: &Image<MsgId>| &**interner.flights.value(image.id);
        flights
            .compact_sort_by(|one, other| self.instance.order_of_flights(value(one), value(other)));
    }

    /// The image of a part and its value under every renaming.
    pub fn images<'a>(
        &'a self,
        part: Part,
        content: &'a Component,
    ) -> impl Iterator<Item = (Part, Component)> + 'a {
        let image = move |by: &Renaming| (by.part(part), content.renamed(&self.instance, by));
        self.reductions.renamings.iter().map(image)
    }

    /// Whether a state violates a property. If that differs between the images of a state, the
    /// search gives no verdict.
    pub fn is_broken(&self, packed: &[u8]) -> bool {
        let world = self.world_of(packed);
        let found = self.evaluator.examine(&world);
        for by in &self.reductions.renamings {
            let image = self.evaluator.examine(&world.renamed(by));
            if image.is_some() != found.is_some() {
                let property = image.or(found).map_or(String::new(), |broken| broken.property);
                self.refuse(by, &format!("\"{property}\" has a different result"));
                return false;
            }
        }
        found.is_some()
    }

    /// Whether the scenario's claim of symmetry was refuted.
    pub fn is_refuted(&self) -> bool {
        self.interner().refuted.is_some()
    }

    /// Notes that the scenario's claim of symmetry is wrong.
    pub fn refuse(&self, by: &Renaming, why: &str) {
        let mut interner = self.interner_mut();
        let reason = || Stop::NotSymmetric(format!("with {by}, {why}"));
        interner.refuted.get_or_insert_with(reason);
    }
}

/// Repeats the steps about a topic under every renaming, in a world with only the subject message
/// in flight. Describes the first difference.
pub fn difference<'a>(
    renamings: &'a [Renaming],
    world: &World,
    topic: Topic,
    steps: &[(Transition, World)],
) -> Option<(&'a Renaming, String)> {
    let instance = &world.system.instance;
    renamings.iter().find_map(|by| {
        let twin = world.renamed(by);
        let mut actions = Vec::new();
        twin.transitions_about(by.topic(topic), &mut actions);
        let outcomes = actions.iter().map(|action| {
            without_reason(prompt::after(&twin, action).expect("an enabled action can be done"))
        });
        let mut outcomes: Vec<World> = outcomes.collect();
        let lost = steps.iter().find(|(_, next)| {
            let image = without_reason(next.renamed(by));
            let place = outcomes.iter().position(|outcome| *outcome == image);
            if let Some(n) = place {
                outcomes.swap_remove(n);
            }
            place.is_none()
        });
        let shown = |action: &Transition| {
            let node = action.node().and_then(|node| world.system.state(node));
            node.map_or(String::new(), |state| {
                format!(" in the node state {}", instance.machine.words(state))
            })
        };
        let why = match (lost, outcomes.is_empty()) {
            (None, true) => return None,
            (Some((action, _)), _) => {
                format!(
                    "`{}` has a different outcome{}",
                    instance.stored_step(action),
                    shown(action)
                )
            }
            (None, false) => {
                format!("other actions are enabled: {}", instance.stored_steps(&actions).join("; "))
            }
        };
        Some((by, why))
    })
}

/// Removes the reason of a monitor's violation: it may mention nodes and clients, and does not
/// matter here.
fn without_reason(mut world: World) -> World {
    if let Some((_, words)) = &mut world.system.broken {
        words.clear();
    }
    world
}
