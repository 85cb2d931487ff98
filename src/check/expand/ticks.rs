//! The passing of time, cached. A tick changes each part and each message by itself, and each of
//! them may forbid it. So the interpreter is asked once for each, and not for each state.

use crate::check::state::ids::{LocalId, MsgId, StepNumber, ValueId};
use crate::check::state::memo::{Memo, memoize};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::{Order, StateVector};
use crate::process::growth::Announcing;
use crate::world::{ActionKind, DigestMap, InFlightMessage, Part};

/// Whether the inbox of a local state allows a tick, and the local state after one, once that was
/// needed.
type Later = (bool, Option<LocalId>);

/// What one tick does.
pub struct Ticks {
    /// The number of this step.
    pub number: StepNumber,
    /// For each part and its value, the value after a tick; `None` if it allows none.
    parts: Vec<Memo<ValueId, Option<ValueId>>>,
    /// Each message after a tick.
    flights: Memo<MsgId, MsgId>,
    /// By the node, its local state and the partition.
    locals: DigestMap<(u32, LocalId, ValueId), Later>,
    /// Whether an urgent message must arrive first, by the message, its receiver and the partition.
    urgent: DigestMap<(MsgId, ValueId, ValueId), bool>,
}

impl Ticks {
    /// Starts with an empty cache; `None` if no time passes in this world.
    pub fn new(shared: &Shared) -> Option<Ticks> {
        shared.instance.timed().then(|| Ticks {
            number: shared.interner_mut().number_of(ActionKind::Tick(1), &[]),
            parts: vec![Memo::default(); shared.parts()],
            flights: Memo::default(),
            locals: Announcing::default(),
            urgent: Announcing::default(),
        })
    }

    /// Writes the state after a tick into `next`. Returns whether a tick is enabled.
    pub fn pass(
        &mut self,
        tables: &mut Tables<'_>,
        state: &StateVector,
        next: &mut StateVector,
    ) -> bool {
        let (parts, mut is_known) = (&state.parts, true);
        let key = |node: usize| (node as u32, state.locals[node], parts[Part::Partition.index()]);
        for (node, local) in state.locals.iter().enumerate() {
            let (allows, later) = self.locals.get(&key(node)).copied().unwrap_or_else(|| {
                let mut inbox = tables.inbox(node, *local).iter();
                let allows = !inbox.any(|id| self.arrives_first(tables, parts, *id));
                *self.locals.entry(key(node)).or_insert((allows, None))
            });
            if !allows {
                return false;
            }
            (next.locals[node], is_known) =
                (later.unwrap_or_default(), is_known && later.is_some());
        }
        for part in Part::all(tables.shared.instance.nodes()) {
            let known = &mut self.parts[part.index()];
            match memoize(known, parts[part.index()], || later(tables, parts, part)) {
                Some(later) => next.parts[part.index()] = later,
                None => return false,
            }
        }
        // Local states come last: they contain the values of their nodes after the tick.
        if !is_known {
            for (node, local) in state.locals.iter().enumerate() {
                next.locals[node] =
                    self.local_after_tick(tables, node, *local, next.parts[Part::FIXED + node]);
                self.locals.insert(key(node), (true, Some(next.locals[node])));
            }
        }
        next != state
    }

    /// A local state after a tick, after which its node has this value.
    #[cold]
    fn local_after_tick(
        &mut self,
        tables: &mut Tables<'_>,
        node: usize,
        local: LocalId,
        value: ValueId,
    ) -> LocalId {
        let mut inbox = tables.inbox(node, local).to_vec();
        for id in &mut inbox {
            let flight = tables.flight(*id).value;
            let later =
                || tables.intern_flight(InFlightMessage { wait: flight.wait.after(1), ..flight });
            *id = memoize(&mut self.flights, *id, later);
        }
        if tables.shared.order == Order::ById {
            inbox.sort_unstable();
        }
        tables.intern_local(node, value, &inbox)
    }

    fn arrives_first(&mut self, tables: &Tables<'_>, parts: &[ValueId], id: MsgId) -> bool {
        let flight = tables.flight(id);
        let key = (id, parts[flight.receiver()], parts[Part::Partition.index()]);
        let must_arrive = || tables.world(parts, &[]).ticks_allowed_by(&flight.value) == 0;
        flight.value.wait.urgent() && *self.urgent.entry(key).or_insert_with(must_arrive)
    }
}

/// The value of a part after a tick, if it allows one.
#[cold]
fn later(tables: &Tables<'_>, parts: &[ValueId], part: Part) -> Option<ValueId> {
    let mut world = tables.world(parts, &[]);
    if matches!(part, Part::Node(node) if world.ticks_allowed_at(node) == 0) {
        return None;
    }
    world.apply(&ActionKind::Tick(1).into()).expect("a tick is never refused");
    Some(tables.shared.interner_mut().intern_part(&world, part))
}
