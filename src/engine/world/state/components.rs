//! A world as parts: everything except the messages in flight. An engine can store each distinct
//! part once.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use seedbed_support::sorting::CompactSort;

use crate::protocol::NodeId;
use crate::world::base::{Cause, Digest, Disk, Interval, Monitors, Partition, Renaming, Ret};
use crate::world::settings::{Budgets, NamedBudgets};
use crate::world::system::{Client, Instance, Model, Node, Part, Record, Shutdown, System, Words};

use super::global_state::World;
use super::links::Departure;
use super::mapping::Mapping;
use super::pending::{Armed, InFlightMessage, PendingState};

/// The contents of one part.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Component {
    /// The partition, and for how many ticks it lasts at least.
    Partition(Option<Partition>, u64),
    /// The budgets of faults.
    Left(Budgets, NamedBudgets),
    /// The time that node clocks show.
    Now(u32),
    /// The clients and the history.
    Calls(Calls),
    /// The monitors.
    Ghosts(Ghosts),
    /// A node, its timers and its pause, and when its messages set out.
    Node(Place),
}

/// The clients, when each may cancel its call, and the history.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Calls {
    /// The clients.
    pub clients: Vec<Client>,
    /// The history.
    pub history: Arc<Record>,
    patience: Vec<Option<Interval>>,
}

/// The monitors, the violation that one saw, and the forfeited budgets.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Ghosts {
    monitors: Monitors,
    broken: Option<(&'static str, String)>,
    cause: Cause,
    forfeited: Option<Arc<Budgets>>,
}

/// A node, its timers and its pause, and when its messages set out.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Place {
    pub(crate) node: Node,
    /// The node's unsynced saves that later ones have overwritten.
    overwritten: Vec<Disk>,
    timers: Vec<Armed>,
    pause: Option<(NodeId, Interval)>,
    departures: Vec<Departure>,
}

impl Place {
    pub(crate) fn timers(&self) -> &[Armed] {
        &self.timers
    }

    /// For how long the node stays paused, if it is.
    pub(crate) fn pause(&self) -> Option<Interval> {
        self.pause.map(|(_, wait)| wait)
    }
}

impl PendingState {
    pub(crate) fn pause_of(&self, node: NodeId) -> Option<(NodeId, Interval)> {
        self.pauses.iter().find(|(paused, _)| *paused == node).copied()
    }
}

impl World {
    /// The contents of a part of this world.
    pub fn component(&self, part: Part) -> Component {
        let World { system, waiting } = self;
        match part {
            Part::Partition => Component::Partition(system.partition, waiting.links.heals),
            Part::Left => Component::Left(system.budgets(), system.named_left.clone()),
            Part::Now => Component::Now(system.now),
            Part::Calls => Component::Calls(Calls {
                clients: system.clients.clone(),
                patience: waiting.patience.clone(),
                history: Arc::clone(&system.history),
            }),
            Part::Ghosts => {
                let (monitors, broken) = (system.monitors, system.broken.clone());
                let (cause, forfeited) = (system.cause.clone(), system.forfeited.clone());
                Component::Ghosts(Ghosts { monitors, broken, cause, forfeited })
            }
            Part::Node(me) => Component::Node(Place {
                node: system.nodes[me.index()],
                overwritten: system.overwritten_of(me).collect(),
                timers: waiting.timers_of(me).to_vec(),
                pause: waiting.pause_of(me),
                departures: waiting.links.departures_of(me).to_vec(),
            }),
        }
    }

    /// Replaces the contents of a part.
    pub(crate) fn set_component(&mut self, part: Part, content: &Component) {
        let World { system, waiting } = self;
        match content {
            Component::Partition(partition, heals) => {
                (system.partition, waiting.links.heals) = (*partition, *heals);
            }
            Component::Left(budgets, named) => {
                system.set_budgets(*budgets);
                system.named_left.clone_from(named);
            }
            Component::Now(now) => system.now = *now,
            Component::Calls(calls) => {
                system.clients.clone_from(&calls.clients);
                system.history = Arc::clone(&calls.history);
                waiting.patience.clone_from(&calls.patience);
            }
            Component::Ghosts(Ghosts { monitors, broken, cause, forfeited }) => {
                system.cause.clone_from(cause);
                system.forfeited.clone_from(forfeited);
                (system.monitors, system.broken) = (*monitors, broken.clone());
            }
            Component::Node(place) => {
                let Part::Node(me) = part else { unreachable!("only a node has these contents") };
                system.nodes[me.index()] = place.node;
                let overwritten = place.overwritten.iter().map(|disk| (me, *disk));
                replace_entries(&mut system.overwritten, me, |save| save.0, overwritten);
                let timers = place.timers.iter().copied();
                replace_entries(&mut waiting.timers, me, |armed| armed.node, timers);
                replace_entries(&mut waiting.pauses, me, |pause| pause.0, place.pause.into_iter());
                let departures = place.departures.iter().copied();
                replace_entries(&mut waiting.links.departures, me, |it| it.from, departures);
            }
        }
    }

    /// Whether a part has the same contents in both worlds.
    pub fn agrees(&self, other: &World, part: Part) -> bool {
        let (ours, theirs) = (&self.system, &other.system);
        let (waits, also) = (&self.waiting, &other.waiting);
        match part {
            Part::Partition => {
                ours.partition == theirs.partition && waits.links.heals == also.links.heals
            }
            Part::Left => {
                ours.budgets() == theirs.budgets() && ours.named_left == theirs.named_left
            }
            Part::Now => ours.now == theirs.now,
            Part::Calls => {
                ours.clients == theirs.clients
                    && waits.patience == also.patience
                    && (Arc::ptr_eq(&ours.history, &theirs.history)
                        || ours.history == theirs.history)
            }
            Part::Ghosts => {
                ours.monitors == theirs.monitors
                    && ours.broken == theirs.broken
                    && ours.cause == theirs.cause
                    && ours.forfeited == theirs.forfeited
            }
            Part::Node(me) => {
                ours.nodes[me.index()] == theirs.nodes[me.index()]
                    && ours.overwritten_of(me).eq(theirs.overwritten_of(me))
                    && waits.timers_of(me) == also.timers_of(me)
                    && waits.pause_of(me) == also.pause_of(me)
                    && waits.links.departures_of(me) == also.links.departures_of(me)
            }
        }
    }

    /// Assembles a world from the contents of its parts, by part number, and from the messages in
    /// flight, in the order in which a world keeps them.
    ///
    /// # Panics
    /// If the contents are not those of a world's parts.
    pub fn from_components<'a>(
        instance: &Arc<Instance>,
        mut contents: impl Iterator<Item = &'a Component>,
        flights: Vec<InFlightMessage>,
    ) -> World {
        let mut system = System::blank(Arc::clone(instance));
        system.nodes = vec![Node::ABSENT; instance.nodes().into()];
        let waiting = PendingState::with(instance, flights, Vec::new(), Vec::new(), Vec::new());
        let mut world = World { system, waiting };
        for part in Part::all(instance.nodes()) {
            world.set_component(part, contents.next().expect("a world has all its parts"));
        }
        world
    }
}

/// Replaces the entries of one node in a list that is sorted by node.
#[inline]
fn replace_entries<T>(
    list: &mut Vec<T>,
    node: NodeId,
    owner: impl Fn(&T) -> NodeId,
    entries: impl ExactSizeIterator<Item = T>,
) {
    // Most lists of most worlds are empty.
    if list.is_empty() && entries.len() == 0 {
        return;
    }
    let begin = list.iter().take_while(|entry| owner(entry) < node).count();
    let count = list[begin..].iter().take_while(|entry| owner(entry) == node).count();
    // Usually the number stays nearly the same, and then this is faster than `splice`.
    for _ in entries.len()..count {
        list.remove(begin);
    }
    for (n, entry) in entries.enumerate() {
        if n < count {
            list[begin + n] = entry;
        } else {
            list.insert(begin + n, entry);
        }
    }
}

impl Component {
    /// The budgets when all are spent.
    pub(crate) fn no_budgets() -> Component {
        Component::Left(Budgets::default(), NamedBudgets::default())
    }

    /// These contents after a renaming. The reason of a monitor's violation is removed, because it
    /// may contain names.
    ///
    /// # Panics
    /// If a partition depends on the order of names.
    #[must_use]
    pub fn renamed(&self, instance: &Instance, by: &Renaming) -> Component {
        let renamed = self.mapped(&Mapping::renaming(&*instance.machine, by), instance);
        renamed.without_reason().unwrap_or(renamed)
    }

    /// These contents after a mapping of names and numbers.
    pub(super) fn mapped(&self, by: &Mapping<'_>, instance: &Instance) -> Component {
        match self {
            Component::Partition(partition, heals) => {
                Component::Partition(partition.map(|partition| by.partition(partition)), *heals)
            }
            Component::Left(..) | Component::Now(_) => self.clone(),
            Component::Calls(calls) => Component::Calls(calls.mapped(by)),
            Component::Ghosts(ghosts) => {
                Component::Ghosts(Ghosts { monitors: by.value(ghosts.monitors), ..ghosts.clone() })
            }
            Component::Node(Place { node, overwritten, timers, pause, departures }) => {
                let mut timers: Vec<Armed> = timers.iter().map(|armed| by.armed(armed)).collect();
                timers.compact_sort_by(|a, b| {
                    instance.order_of_timers((a.node, a.timer), (b.node, b.timer))
                });
                let pause = pause.map(|(node, wait)| (by.node(node), wait));
                let mut departures: Vec<Departure> =
                    departures.iter().map(|it| by.departure(it)).collect();
                departures.compact_sort();
                let overwritten = overwritten.iter().map(|disk| by.value(*disk)).collect();
                Component::Node(Place {
                    node: node.mapped(by),
                    overwritten,
                    timers,
                    pause,
                    departures,
                })
            }
        }
    }

    /// These contents without any remaining times. Only the passing of time changes those without
    /// changing anything else.
    #[must_use]
    pub fn timeless(&self) -> Component {
        let mut content = self.clone();
        match &mut content {
            Component::Now(now) => *now = 0,
            Component::Calls(calls) => {
                calls.patience.iter_mut().flatten().for_each(|wait| *wait = Interval::ANY_TIME);
            }
            Component::Partition(_, heals) => *heals = 0,
            Component::Node(Place { timers, pause, departures, .. }) => {
                departures.clear();
                timers.iter_mut().for_each(|armed| armed.wait = Interval::ANY_TIME);
                pause.iter_mut().for_each(|(_, wait)| *wait = Interval::ANY_TIME);
            }
            Component::Left(..) | Component::Ghosts(_) => {}
        }
        content
    }

    /// These contents without what is pending: only what a [`System`] has, and a property can read.
    pub(crate) fn without_pending(&self) -> Component {
        let mut content = self.clone();
        match &mut content {
            Component::Calls(calls) => calls.patience.fill(None),
            Component::Partition(_, heals) => *heals = 0,
            Component::Node(place) => {
                (place.timers, place.pause, place.departures) = (Vec::new(), None, Vec::new());
            }
            Component::Left(..) | Component::Now(_) | Component::Ghosts(_) => {}
        }
        content
    }

    /// These contents with an empty history, if they have one.
    pub(crate) fn without_history(&self) -> Component {
        let mut content = self.clone();
        if let Component::Calls(calls) = &mut content {
            calls.history = Arc::new(Record::new(calls.history.form()));
        }
        content
    }

    /// The monitors without the reason of a violation; `None` for other parts.
    pub fn without_reason(&self) -> Option<Component> {
        let Component::Ghosts(ghosts) = self else { return None };
        let broken = ghosts.broken.as_ref().map(|(property, _)| (*property, String::new()));
        Some(Component::Ghosts(Ghosts { broken, ..ghosts.clone() }))
    }

    /// The monitors, if this component is `Component::Ghosts`.
    pub(crate) fn monitors(&self) -> Option<Monitors> {
        if let Component::Ghosts(ghosts) = self { Some(ghosts.monitors) } else { None }
    }

    /// The node, if this is one.
    pub fn node(&self) -> Option<&Node> {
        match self {
            Component::Node(place) => Some(&place.node),
            _ => None,
        }
    }

    /// The history, and whether a call is open, if these are the calls.
    pub fn calls(&self) -> Option<(&Arc<Record>, bool)> {
        match self {
            Component::Calls(calls) => {
                let open = calls.clients.iter().any(|client| client.open.is_some());
                Some((&calls.history, open))
            }
            _ => None,
        }
    }

    /// Whether this component is the calls, and the countdown to the final phase has ended.
    pub(crate) fn has_counted_down(&self) -> bool {
        matches!(self, Component::Calls(calls) if calls.patience[0].is_some_and(Interval::ready))
    }

    /// Whether a monitor saw a violation.
    pub fn is_broken(&self) -> bool {
        matches!(self, Component::Ghosts(ghosts) if ghosts.broken.is_some())
    }

    /// A digest of all that makes these contents what they are, which is the same in every process.
    pub(crate) fn identity(&self, machine: &dyn Model) -> u64 {
        // The digest of the calls leaves out what follows from the rest, given a pure workload.
        let Component::Calls(calls) = self else { return self.digest(machine) };
        let mut hasher = Digest::default();
        calls.feed(machine, &mut hasher);
        for Client { asked, next, .. } in &calls.clients {
            let next = next.map(|(node, op)| (node, machine.digest_of(op)));
            (asked.map(|op| machine.digest_of(op)), next).hash(&mut hasher);
        }
        calls.history.stage().hash(&mut hasher);
        hasher.finish()
    }

    /// A digest that depends on values, not on their numbers.
    pub fn digest(&self, machine: &dyn Model) -> u64 {
        let mut hasher = Digest::default();
        match self {
            Component::Partition(partition, 0) => partition.hash(&mut hasher),
            Component::Partition(partition, heals) => (partition, heals).hash(&mut hasher),
            Component::Left(budgets, named) => (budgets, named).hash(&mut hasher),
            Component::Now(now) => now.hash(&mut hasher),
            Component::Calls(calls) => calls.feed(machine, &mut hasher),
            Component::Ghosts(Ghosts { monitors, broken, cause, forfeited }) => {
                (machine.digest_of(*monitors), broken, cause).hash(&mut hasher);
                forfeited.iter().for_each(|budgets| budgets.hash(&mut hasher));
            }
            Component::Node(Place { node, overwritten, timers, pause, departures }) => {
                let Node { status, state, durable, unsynced, offset, shutdown, incarnation } = node;
                let state = state.map(|state| machine.digest_of(state));
                let unsynced = unsynced.map(|disk| machine.digest_of(disk));
                (status, state, machine.digest_of(*durable), unsynced, offset).hash(&mut hasher);
                // Checkpoints have the digests of worlds without layers.
                if *shutdown != Shutdown::Other || *incarnation > 0 {
                    (shutdown, incarnation).hash(&mut hasher);
                }
                overwritten.iter().for_each(|disk| machine.digest_of(*disk).hash(&mut hasher));
                for Armed { node, timer, wait, length } in timers {
                    (node, machine.digest_of(*timer), wait, length).hash(&mut hasher);
                }
                pause.hash(&mut hasher);
                departures.iter().for_each(|it| it.hash(&mut hasher));
            }
        }
        hasher.finish()
    }
}

impl Node {
    fn mapped(&self, by: &Mapping<'_>) -> Node {
        Node {
            state: self.state.map(|state| by.value(state)),
            durable: by.value(self.durable),
            unsynced: self.unsynced.map(|disk| by.value(disk)),
            ..*self
        }
    }
}

impl Client {
    fn mapped(&self, by: &Mapping<'_>) -> Client {
        Client {
            process: by.process(self.process),
            open: self.open.map(|(call, node)| (by.call(call), by.node(node))),
            last: self.last.map(|(op, end)| (by.value(op), end.map(|ret| by.value(ret)))),
            asked: self.asked.map(|op| by.value(op)),
            next: self.next.map(|(node, op)| (by.node(node), by.value(op))),
            ..*self
        }
    }
}

impl Calls {
    fn mapped(&self, by: &Mapping<'_>) -> Calls {
        let (mut clients, mut patience) = (self.clients.clone(), self.patience.clone());
        for (n, client) in self.clients.iter().enumerate() {
            clients[by.client(n)] = client.mapped(by);
            patience[by.client(n)] = self.patience[n];
        }
        Calls { clients, patience, history: Arc::new(self.history.mapped(by)) }
    }

    fn feed(&self, machine: &dyn Model, hasher: &mut Digest) {
        let digest = |ret: Ret| machine.digest_of(ret);
        for client in &self.clients {
            let Client { process, made, open, last, finals_made, lacks_final_results, .. } = client;
            let last = last.map(|(op, end)| (machine.digest_of(op), end.map(digest)));
            (process, made, open, last).hash(hasher);
            // Checkpoints have the digests of worlds without a final phase.
            if *finals_made > 0 {
                finals_made.hash(hasher);
            }
            if *lacks_final_results {
                lacks_final_results.hash(hasher);
            }
            if client.has_unknown_reply {
                "unknown".hash(hasher);
            }
        }
        self.patience.hash(hasher);
        for entry in self.history.entries() {
            let (op, ret) = (machine.digest_of(entry.op), entry.ret.map(digest));
            (entry.call, entry.node, op, ret, entry.invoked, entry.returned).hash(hasher);
            entry.items.iter().for_each(|item| digest(*item).hash(hasher));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_entries_of_a_node_are_replaced_by_fewer_or_more() {
        let entries = |node: u8, range: std::ops::Range<u8>| range.map(move |n| (NodeId(node), n));
        for (others, before, after) in (0..32).map(|n| (n / 16, n / 4 % 4, n % 4)) {
            let list = |own| {
                let all = [entries(0, 0..others), entries(1, own), entries(2, 0..others)];
                Vec::from_iter(all.into_iter().flatten())
            };
            let mut changed = list(0..before);
            replace_entries(&mut changed, NodeId(1), |entry| entry.0, entries(1, 5..5 + after));
            assert_eq!(changed, list(5..5 + after));
        }
    }
}
