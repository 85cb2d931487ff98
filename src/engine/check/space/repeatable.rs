//! Repeatable messages: a node can send them again without any other change, as it does with a
//! retry, a heartbeat, or the answer to one. From then on, a search may deliver them any number of
//! times, also after their sender has moved on or crashed.
//!
//! So a state of the search means many worlds: those with its messages in flight, and with any
//! number of copies of each repeatable message. In the state such a message is a *flag*: a message
//! in flight that is never consumed. A copy that was sent together with a change, such as the first
//! request of a call, is kept beside the flag. It has to arrive, and arrives before the flag is
//! used.
//!
//! **Every state is a real one.** If a run of the search delivers a repeatable message `k` times,
//! then a concrete run sends it `k` times at the moment when it became repeatable. That changes
//! nothing else. `concretize` makes this concrete run of each counterexample.
//!
//! **Every end is found.** The smallest of the worlds that a state means has no copy of a
//! repeatable message, so this one is judged where runs end. To find calls that nobody answers, a
//! search has a step of its own: the old copies are discarded, and only what can still be sent
//! stays repeatable.
//!
//! One step may send several messages. If an old copy of one of them arrives, the others are in
//! flight, too. A search first takes no notice of this: it may find ends that no concrete run has,
//! but it misses none. If the concrete run of a counterexample does not confirm it, a second search
//! decides (`Resends::StandTogether`). There, what was sent together is repeatable as one *batch*,
//! and another step of the search's own puts a batch in flight once more.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use seedbed_support::small::SmallSet;
use seedbed_support::sorting::CompactSort;

use crate::protocol::NodeId;
use crate::world::{
    InFlightMessage, Input, Instance, Interval, Kind, Part, Refused, Status, StepEffect, Topic,
    Transition, TransitionKind, World, keep_copies,
};

use super::prompt;

/// Messages that were sent together, in the order of the world.
pub type Batch = Vec<InFlightMessage>;

/// A step that only a search takes, because of repeatable messages.
///
/// A trace is a list of actions, so such a step is written as a tick: messages are repeatable only
/// without clocks, where no other ticks exist.
#[derive(Clone, Copy)]
pub enum SearchStep {
    /// The old copies of repeatable messages are discarded.
    DiscardOldCopies,
    /// The batch with this number, from 1, is put in flight once more.
    RepeatBatch(u32),
}

impl SearchStep {
    /// The step that an action encodes, in a space with repeatable messages.
    pub fn decode(kind: TransitionKind) -> Option<SearchStep> {
        match kind {
            TransitionKind::Tick(0) => Some(SearchStep::DiscardOldCopies),
            TransitionKind::Tick(number) => Some(SearchStep::RepeatBatch(number)),
            _ => None,
        }
    }

    /// The step as an action of a trace.
    pub fn encode(self) -> TransitionKind {
        match self {
            SearchStep::DiscardOldCopies => TransitionKind::Tick(0),
            SearchStep::RepeatBatch(number) => {
                debug_assert!(number > 0, "batches are numbered from 1");
                TransitionKind::Tick(number)
            }
        }
    }
}

/// How many other copies of a repeatable message are kept if it matters where runs end. If a
/// concrete run has more, fewer of them arrive in the search, so it misses no end.
const OTHER_COPIES: usize = 2;

/// The most repeatable messages or batches in a state. A search does not enter a state with more,
/// nor one with a larger batch, or with more copies of one of its messages.
pub const REPEATABLE_MAX: usize = 300;
const BATCH_MAX: usize = 6;
const COPIES_MAX: usize = 4;

/// A repeatable batch, and the step that sent it.
pub struct Origin {
    pub batch: Batch,
    pub sent: SentBy,
}

/// How a batch became repeatable.
pub enum SentBy {
    /// The batch was repeatable before.
    Before,
    /// A timer sent the batch.
    Timer(Transition),
    /// A message of an earlier batch in the list arrived.
    Arrival(usize, Transition),
}

/// The rule for repeatable messages.
#[derive(Clone, Copy)]
pub struct Repeatable {
    /// Whether messages are repeatable in batches.
    pub together: bool,
    /// How many other copies of one are kept. Those that were sent together with a change have to
    /// arrive before a run ends. Where only states are judged, they don't matter.
    pub other_copies: usize,
    /// Whether a message also counts as repeatable once many copies of it are in flight, whoever
    /// sent them. Then a loop of several steps has finitely many states, too, but not every state
    /// is a real one.
    pub widens: bool,
}

// A `Space`'s `Debug` output includes this and identifies a checkpoint, so the labels must stay.
impl fmt::Debug for Repeatable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Repeatable { together, other_copies, widens } = self;
        f.debug_struct("Standing")
            .field("together", together)
            .field("other_copies", other_copies)
            .field("widens", widens)
            .finish()
    }
}

impl Repeatable {
    pub fn new(instance: &Instance, together: bool) -> Repeatable {
        let ends = |kind: Kind| matches!(kind, Kind::Quiescent | Kind::Liveness(_));
        let judges_ends =
            instance.wants_answers() || instance.properties.iter().any(|it| ends(it.kind));
        let kept = if judges_ends { OTHER_COPIES } else { 0 };
        Repeatable {
            together,
            other_copies: if together { usize::MAX } else { kept },
            widens: false,
        }
    }

    /// The world after an action, as a search with repeatable messages keeps it.
    pub fn successor(self, world: &World, action: &Transition) -> Result<World, Refused> {
        let instance = &world.system.instance;
        let mut next = match SearchStep::decode(action.kind) {
            Some(SearchStep::DiscardOldCopies) => {
                let none = || Refused("there are no old copies".to_owned());
                return self.without_old_copies(world).ok_or_else(none);
            }
            Some(SearchStep::RepeatBatch(number)) => {
                let mut next = world.clone();
                next.waiting.flights.extend(batch(world, number));
                let order = |one: &_, other: &_| instance.order_of_flights(one, other);
                next.waiting.flights.compact_sort_by(order);
                return Ok(next);
            }
            None => prompt::after(world, action)?,
        };
        let mut parts = Part::all(instance.nodes());
        if may_be_repeated(world, action) && parts.all(|part| world.agrees(&next, part)) {
            // What it sends is flagged as repeatable already.
            next.waiting.flights.clone_from(&world.waiting.flights);
        }
        self.flag(&mut next);
        Ok(next)
    }

    /// Flags what is repeatable from now on, and removes other copies of it that don't matter.
    pub fn flag(self, world: &mut World) {
        let instance = Arc::clone(&world.system.instance);
        let mut before = batches(world);
        if self.widens {
            let many = world.waiting.flights.chunk_by(|one, next| one == next);
            for copies in many.filter(|copies| copies.len() > OTHER_COPIES) {
                if !before.iter().any(|batch| batch.contains(&copies[0])) {
                    before.push(vec![copies[0]]);
                }
            }
        }
        if before.is_empty() && !NodeId::all(instance.nodes()).any(|it| may_repeat(world, it)) {
            return;
        }
        let mut all: Vec<Batch> =
            self.all_repeatable(world, before).into_iter().map(|it| it.batch).collect();
        all.compact_sort_by(|one, other| order_of_batches(&instance, one, other));
        let flights = &mut world.waiting.flights;
        flights.retain(|flight| !flight.wait.stands());
        let is_repeatable =
            |flight: &InFlightMessage| all.iter().any(|batch| batch.contains(flight));
        keep_copies(flights, self.other_copies, is_repeatable);
        for (number, batch) in (1..).zip(&all) {
            let alone = batch.len() == 1;
            let wait = if alone { Interval::STANDING } else { Interval::batch(number) };
            flights.extend(batch.iter().map(|flight| InFlightMessage { wait, ..*flight }));
        }
        flights.compact_sort_by(|one, other| instance.order_of_flights(one, other));
    }

    /// What is repeatable from now on if these batches were repeatable before. Each batch comes
    /// after the one to which it is the answer.
    pub fn all_repeatable(self, world: &World, before: Vec<Batch>) -> Vec<Origin> {
        let instance = &world.system.instance;
        let together = self.together;
        let from_before = |batch| Origin { batch, sent: SentBy::Before };
        let mut all: Vec<Origin> = before.into_iter().map(from_before).collect();
        let add = |all: &mut Vec<Origin>, mut sent: Batch, by: &dyn Fn() -> SentBy| {
            sent.compact_sort_by(|one, other| instance.order_of_flights(one, other));
            let apart = |sent: Batch| sent.into_iter().map(|it| vec![it]).collect();
            let batches: Vec<Batch> = if together { vec![sent] } else { apart(sent) };
            for batch in batches {
                let is_new = !batch.is_empty() && all.iter().all(|it| it.batch != batch);
                if is_new && all.len() <= REPEATABLE_MAX {
                    all.push(Origin { batch, sent: by() });
                }
            }
        };
        for node in NodeId::all(instance.nodes()) {
            for (action, sent) in repeatable_steps(world, Topic::Timers(node), None, together) {
                add(&mut all, sent, &|| SentBy::Timer(action.clone()));
            }
        }
        let mut n = 0;
        while n < all.len() {
            let batch = all[n].batch.clone();
            let distinct = (0..batch.len()).filter(|m| *m == 0 || batch[*m - 1] != batch[*m]);
            for m in distinct.filter(|_| batch.len() <= BATCH_MAX) {
                for (action, answers) in
                    repeatable_steps(world, Topic::Arrival(0), Some(batch[m]), together)
                {
                    let left = [&batch[..m], &batch[m + 1..], &answers].concat();
                    add(&mut all, left, &|| SentBy::Arrival(n, action.clone()));
                }
            }
            n += 1;
        }
        all
    }

    /// The flags of what a node sends without any other change: when a copy of this repeatable
    /// message arrives, or else by its timers.
    pub fn sent_again(
        self,
        world: &World,
        node: NodeId,
        flag: Option<&InFlightMessage>,
    ) -> Vec<InFlightMessage> {
        let topic = if flag.is_some() { Topic::Arrival(0) } else { Topic::Timers(node) };
        let steps = repeatable_steps(world, topic, flag.map(copy_of), self.together);
        steps.into_iter().flat_map(|(_, sent)| sent).map(flag_of).collect()
    }

    /// The steps that only a search takes, because of repeatable messages.
    pub fn own_steps(self, world: &World) -> Vec<Transition> {
        if !has_flags(world) {
            return Vec::new();
        }
        let lacks = |flag: &&InFlightMessage| {
            flag.wait != Interval::STANDING
                && flag.wait.stands()
                && !world.waiting.flights.contains(&copy_of(flag))
        };
        let batches = world.waiting.flights.iter().filter(lacks).map(|flag| flag.wait.hi);
        let batches = batches.collect::<SmallSet<u32>>().into_iter();
        let discard = self.without_old_copies(world).map(|_| SearchStep::DiscardOldCopies);
        let steps = batches.map(SearchStep::RepeatBatch).chain(discard);
        steps.map(|step| Transition::from(step.encode())).collect()
    }

    /// The world in which the old copies of repeatable messages are discarded, if that is another
    /// one. Only where a call is open does it matter.
    fn without_old_copies(self, world: &World) -> Option<World> {
        if !world.system.instance.wants_answers() || !has_flags(world) || !world.system.is_called()
        {
            return None;
        }
        let mut next = world.clone();
        next.waiting.flights.retain(|flight| !flight.wait.stands());
        self.flag(&mut next);
        (next.waiting.flights != world.waiting.flights).then_some(next)
    }

    /// Whether more messages can be sent again than a search looks at, or more of what is sent
    /// together is in flight.
    pub fn has_too_many(self, world: &World) -> bool {
        if !has_flags(world) {
            return false;
        }
        let (flights, batches) = (&world.waiting.flights, batches(world));
        let is_copy = |n: usize| {
            let is_repeatable = || batches.iter().any(|batch| batch.contains(&flights[n]));
            flights[n - COPIES_MAX] == flights[n] && is_repeatable()
        };
        batches.len() > REPEATABLE_MAX
            || batches.iter().any(|batch| batch.len() > BATCH_MAX)
            || self.together && (COPIES_MAX..flights.len()).any(is_copy)
    }
}

/// The steps about a topic that change nothing but what is in flight, each with the messages
/// that are in flight after it. At first there is at most the message that arrives. An arrival
/// that is ignored counts only `with_ignored`.
pub fn repeatable_steps(
    world: &World,
    topic: Topic,
    arrives: Option<InFlightMessage>,
    with_ignored: bool,
) -> Vec<(Transition, Batch)> {
    let instance = &world.system.instance;
    let mut bare = world.clone();
    bare.keep_only(arrives);
    let mut actions = Vec::new();
    bare.transitions_about(topic, &mut actions);
    if with_ignored && arrives.is_some() {
        actions.extend(bare.no_op_delivery_at(0));
    }
    let after = |action: Transition| {
        let next = prompt::after(&bare, &action).expect("an enabled action can be done");
        world.system.seen.add(&next.system.seen);
        let mut parts = Part::all(instance.nodes());
        parts.all(|part| bare.agrees(&next, part)).then_some((action, next.waiting.flights))
    };
    let actions = actions.into_iter().filter(|action| !action.has_fault_within());
    let found = actions.filter_map(after).collect();
    world.system.seen.add(&bare.system.seen);
    found
}

/// Whether a node's timers may send something again and again without any other change. It is a
/// quick answer: a *yes* may be wrong, because a monitor may take notice.
pub fn may_repeat(world: &World, node: NodeId) -> bool {
    let repeats = |timer| {
        let sends = |effect: &StepEffect| matches!(effect, StepEffect::Send(..));
        let arms =
            |effect: &StepEffect| matches!(effect, StepEffect::Arm(armed, _) if *armed == timer);
        let mut same = world.probes(node, Input::Fired(timer)).filter(|it| !it.changes_state);
        same.any(|it| it.effects.iter().any(sends) && it.effects.iter().any(arms))
    };
    let mut timers = world.waiting.timers_of(node).iter().map(|armed| armed.timer);
    world.system.node(node).status == Status::Up
        && timers.any(|timer| !world.waiting.is_rare(timer) && repeats(timer))
}

/// Whether an action needs nothing that it consumes.
fn may_be_repeated(world: &World, action: &Transition) -> bool {
    match action.kind {
        TransitionKind::Fire(..) => true,
        TransitionKind::Deliver(from, to, msg) => {
            let mut copies = world.waiting.flights.iter();
            let first = copies.find(|flight| flight.what() == (from, to, msg));
            first.is_some_and(|flight| flight.wait.stands())
        }
        _ => false,
    }
}

/// Whether a message is flagged as repeatable.
pub fn has_flags(world: &World) -> bool {
    world.waiting.flights.iter().any(|flight| flight.wait.stands())
}

/// The repeatable batches.
pub fn batches(world: &World) -> Vec<Batch> {
    let flags = world.waiting.flights.iter().filter(|flight| flight.wait.stands());
    let (mut alone, mut together) = (Vec::new(), BTreeMap::<u32, Batch>::new());
    for flag in flags {
        if flag.wait == Interval::STANDING {
            alone.push(vec![copy_of(flag)]);
        } else {
            together.entry(flag.wait.hi).or_default().push(copy_of(flag));
        }
    }
    alone.into_iter().chain(together.into_values()).collect()
}

/// The messages of a batch, by its number.
pub fn batch(world: &World, number: u32) -> Batch {
    let flags = world.waiting.flights.iter();
    flags.filter(|flag| flag.wait == Interval::batch(number)).map(copy_of).collect()
}

fn order_of_batches(
    instance: &Instance,
    one: &[InFlightMessage],
    other: &[InFlightMessage],
) -> Ordering {
    let pairs = one.iter().zip(other);
    let mut differences = pairs.map(|(one, other)| instance.order_of_flights(one, other));
    let first = differences.find(|order| order.is_ne());
    first.unwrap_or_else(|| one.len().cmp(&other.len()))
}

/// The flag of a repeatable message.
fn flag_of(flight: InFlightMessage) -> InFlightMessage {
    InFlightMessage { wait: Interval::STANDING, ..flight }
}

/// A copy of a repeatable message.
fn copy_of(flag: &InFlightMessage) -> InFlightMessage {
    InFlightMessage { wait: Interval::ANY_TIME, ..*flag }
}
