//! The passing of time, cached. A tick changes each part and each message by itself, and each of
//! them may forbid it. So the interpreter is asked once for each, and not for each state.

use crate::check::state::memo::recall;
use crate::check::state::shared::Shared;
use crate::check::state::tables::Names;
use crate::check::state::vector::{Order, StateVector};
use crate::process::growth::Announcing;
use crate::world::{ActionKind, DigestMap, InFlightMessage, Part};

/// Whether the inbox of a site allows a tick, and the site after one, once that was needed.
type Later = (bool, Option<u32>);

/// What one tick does.
pub struct Ticks {
    /// The number of this step.
    pub number: u32,
    /// For each part and its contents, those after a tick; `None` if they allow none.
    parts: Vec<Vec<Option<Option<u32>>>>,
    /// Each message after a tick.
    flights: Vec<Option<u32>>,
    /// By the node, its site and the partition.
    sites: DigestMap<(u32, u32, u32), Later>,
    /// Whether an urgent message must arrive first, by the message, its receiver and the partition.
    urgent: DigestMap<(u32, u32, u32), bool>,
}

impl Ticks {
    /// Starts with an empty cache; `None` if no time passes in this world.
    pub fn new(shared: &Shared) -> Option<Ticks> {
        shared.instance.timed().then(|| Ticks {
            number: shared.interner_mut().number_of(ActionKind::Tick(1), &[]),
            parts: vec![Vec::new(); shared.parts()],
            flights: Vec::new(),
            sites: Announcing::default(),
            urgent: Announcing::default(),
        })
    }

    /// Writes the state after a tick into `next`. Returns whether a tick is enabled.
    pub fn pass(
        &mut self,
        names: &mut Names<'_>,
        state: &StateVector,
        next: &mut StateVector,
    ) -> bool {
        let (parts, mut is_known) = (&state.parts, true);
        let key = |node: usize| (node as u32, state.sites[node], parts[Part::Partition.index()]);
        for (node, site) in state.sites.iter().enumerate() {
            let (allows, later) = self.sites.get(&key(node)).copied().unwrap_or_else(|| {
                let mut inbox = names.inbox(node, *site).iter();
                let allows = !inbox.any(|name| self.arrives_first(names, parts, *name));
                *self.sites.entry(key(node)).or_insert((allows, None))
            });
            if !allows {
                return false;
            }
            (next.sites[node], is_known) = (later.unwrap_or(0), is_known && later.is_some());
        }
        for part in Part::all(names.shared.instance.nodes()) {
            let known = &mut self.parts[part.index()];
            match recall(known, parts[part.index()], || later(names, parts, part)) {
                Some(later) => next.parts[part.index()] = later,
                None => return false,
            }
        }
        for (node, site) in state.sites.iter().enumerate().filter(|_| !is_known) {
            next.sites[node] =
                self.site_later(names, (node, *site), next.parts[Part::FIXED + node]);
            self.sites.insert(key(node), (true, Some(next.sites[node])));
        }
        next != state
    }

    /// A site after a tick, after which its node has these contents.
    #[cold]
    fn site_later(
        &mut self,
        names: &mut Names<'_>,
        (node, site): (usize, u32),
        contents: u32,
    ) -> u32 {
        let mut inbox = names.inbox(node, site).to_vec();
        for name in &mut inbox {
            let flight = names.flight(*name).value;
            let later = || names.name(InFlightMessage { wait: flight.wait.after(1), ..flight });
            *name = recall(&mut self.flights, *name, later);
        }
        if names.shared.order == Order::ByName {
            inbox.sort_unstable();
        }
        names.name_site(node, contents, &inbox)
    }

    fn arrives_first(&mut self, names: &Names<'_>, parts: &[u32], name: u32) -> bool {
        let flight = names.flight(name);
        let key = (name, parts[flight.receiver()], parts[Part::Partition.index()]);
        let must_arrive = || names.world(parts, &[]).ticks_allowed_by(&flight.value) == 0;
        flight.value.wait.urgent() && *self.urgent.entry(key).or_insert_with(must_arrive)
    }
}

/// The contents of a part after a tick, if they allow one.
#[cold]
fn later(names: &Names<'_>, parts: &[u32], part: Part) -> Option<u32> {
    let mut world = names.world(parts, &[]);
    if matches!(part, Part::Node(node) if world.ticks_allowed_at(node) == 0) {
        return None;
    }
    world.apply(&ActionKind::Tick(1).into()).expect("a tick is never refused");
    Some(names.shared.interner_mut().name_of_part(&world, part))
}
