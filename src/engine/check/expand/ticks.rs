//! The passing of time, cached. A tick changes each part and each message by itself, and each of
//! them may forbid it. So the interpreter is asked once for each, and not for each state.

use crate::check::canonical::dead::{Move, Spent};
use crate::check::state::concurrent::{SharedMap, SharedMemo};
use crate::check::state::ids::{LocalId, MsgId, StepNumber, ValueId};
use crate::check::state::shared::Shared;
use crate::check::state::tables::Tables;
use crate::check::state::vector::{Order, StateVector};
use crate::world::{InFlight, InFlightMessage, Part, TransitionKind};

/// A handle of what one tick does.
#[derive(Clone)]
pub struct Ticks {
    /// The number of this step.
    pub number: StepNumber,
    /// For each part and its value, the value after a tick; `None` if it allows none.
    parts: Vec<SharedMemo<ValueId, Option<ValueId>>>,
    /// Each message after a tick.
    flights: SharedMemo<MsgId, MsgId>,
    /// For each node and its local state, the local state after a tick.
    locals: Vec<SharedMemo<LocalId, LocalId>>,
    /// Whether the inbox of a local state allows a tick: for each node, under the first
    /// partition or if none holds messages; and otherwise by node, local state and partition.
    allows: Vec<SharedMemo<LocalId, bool>>,
    allows_in_partition: SharedMap<(usize, LocalId, ValueId), bool>,
    /// Whether an urgent message must arrive first, by the message, its receiver and the partition.
    urgent: SharedMap<(MsgId, ValueId, ValueId), bool>,
}

impl Ticks {
    /// Starts with an empty cache; `None` if no time passes in this world.
    pub fn new(shared: &Shared) -> Option<Ticks> {
        shared.instance.timed().then(|| Ticks {
            number: shared.interner_mut().number_of(TransitionKind::Tick(1)),
            parts: (0..shared.parts()).map(|_| SharedMemo::default()).collect(),
            flights: SharedMemo::default(),
            locals: (0..shared.layout.nodes).map(|_| SharedMemo::default()).collect(),
            allows: (0..shared.layout.nodes).map(|_| SharedMemo::default()).collect(),
            allows_in_partition: SharedMap::default(),
            urgent: SharedMap::default(),
        })
    }

    /// Writes the state after a tick into `next`. Returns whether a tick is enabled. `moves` gets
    /// the new steps that the proof about dead messages needs.
    pub fn pass(
        &mut self,
        tables: &mut Tables<'_>,
        state: &StateVector,
        next: &mut StateVector,
        moves: &mut Vec<Move>,
    ) -> bool {
        let parts = &state.parts;
        if !state.locals.iter().enumerate().all(|(node, it)| self.allows(tables, parts, node, *it))
        {
            return false;
        }
        for part in Part::all(tables.shared.instance.nodes()) {
            let known = &mut self.parts[part.index()];
            match known.memoize(parts[part.index()], || later(tables, parts, part, moves)) {
                Some(later) => next.parts[part.index()] = later,
                None => return false,
            }
        }
        // Local states come last: they contain the values of their nodes after the tick.
        for (node, local) in state.locals.iter().enumerate() {
            let value = next.parts[Part::FIXED + node];
            let later = || local_after_tick(tables, &mut self.flights, node, *local, value);
            next.locals[node] = self.locals[node].memoize(*local, later);
        }
        next != state
    }

    /// Whether no message in the inbox of a local state has to arrive before the next tick.
    #[inline]
    fn allows(
        &mut self,
        tables: &Tables<'_>,
        parts: &[ValueId],
        node: usize,
        local: LocalId,
    ) -> bool {
        let partition = parts[Part::Partition.index()];
        let mut arrives_first = |id: MsgId| {
            let flight = tables.flight(id);
            let must_arrive = || tables.world(parts, &[]).ticks_allowed_by(&flight.value) == 0;
            let key = (id, parts[flight.receiver()], partition);
            flight.value.wait.urgent() && *self.urgent.memoize(key, must_arrive)
        };
        let allows = || !tables.inbox(node, local).iter().any(&mut arrives_first);
        if partition == ValueId::FIRST || tables.shared.instance.in_flight() != InFlight::Held {
            self.allows[node].memoize(local, allows)
        } else {
            *self.allows_in_partition.memoize((node, local, partition), allows)
        }
    }
}

/// A local state after a tick, after which its node has this value.
#[cold]
fn local_after_tick(
    tables: &mut Tables<'_>,
    flights: &mut SharedMemo<MsgId, MsgId>,
    node: usize,
    local: LocalId,
    value: ValueId,
) -> LocalId {
    let mut inbox = tables.inbox(node, local).to_vec();
    for id in &mut inbox {
        let flight = tables.flight(*id).value;
        let later =
            || tables.intern_flight(InFlightMessage { wait: flight.wait.after(1), ..flight });
        *id = flights.memoize(*id, later);
    }
    if tables.shared.order == Order::ById {
        inbox.sort_unstable();
    }
    tables.intern_local(node, value, &inbox)
}

/// The value of a part after a tick, if it allows one.
#[cold]
fn later(
    tables: &Tables<'_>,
    parts: &[ValueId],
    part: Part,
    moves: &mut Vec<Move>,
) -> Option<ValueId> {
    let mut world = tables.world(parts, &[]);
    if matches!(part, Part::Node(node) if world.ticks_allowed_at(node) == 0) {
        return None;
    }
    world.execute(&TransitionKind::Tick(1).into()).expect("a tick is never refused");
    let to = tables.shared.interner_mut().intern_part(&world, part);
    if tables.shared.reductions.drops_dead && matches!(part, Part::Node(_)) {
        moves.push(Move { from: (part, parts[part.index()]), to, needs: Spent::NOTHING });
    }
    Some(to)
}
