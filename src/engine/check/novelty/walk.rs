//! The steps of a random walk.
//!
//! A step is drawn by its class first, so that the many ways to crash do not outweigh the few
//! deliveries. Each walk has its own weights, as in swarm testing: a class of faults is either
//! frequent or all but absent, and some messages are slow.

use crate::check::bfs::Sink;
use crate::check::expand::cache::{Span, TransitionInfo};
use crate::check::worker::Worker;
use crate::protocol::NodeId;
use crate::world::{Component, Part, Random, Topic, digest_of};

use super::spending::budgets;

/// The classes of steps. Every step is in exactly one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Class {
    Delivery,
    SlowDelivery,
    Timer,
    Tick,
    /// The end of a partition or a pause, or a restart.
    Recovery,
    Call,
    /// A timer that has a budget.
    RareTimer,
    /// Any other step of a node that spends a budget, such as a torn one.
    FaultyStep,
    Crash,
    /// A pause, a late join or a jump of a clock.
    NodeFault,
    /// A lost or duplicated message, or a cancelled call.
    LinkFault,
    Partition,
}

const CLASSES: [Class; 12] = {
    use Class::*;
    [
        Delivery,
        SlowDelivery,
        Timer,
        Tick,
        Recovery,
        Call,
        RareTimer,
        FaultyStep,
        Crash,
        NodeFault,
        LinkFault,
        Partition,
    ]
};

/// The classes before this one spend no budget of faults.
const FIRST_FAULT: usize = Class::RareTimer as usize;

/// What a step spends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Spends {
    Nothing,
    Crash,
    Other,
}

impl Class {
    /// A weight for one walk.
    fn weight(self, random: &mut Random) -> u32 {
        let usual = match self {
            Class::Delivery => 4096,
            Class::Tick => 2048,
            Class::Timer | Class::Recovery => 512,
            Class::SlowDelivery => 16,
            Class::Call | Class::RareTimer => 256,
            _ if random.one_in(4) => 256,
            _ => return 1,
        };
        usual << random.below(5)
    }

    /// Whether a step about one of its topics belongs to it.
    fn has(self, topic: Topic, spends: Spends) -> bool {
        let is_rare_timer = matches!(topic, Topic::Timers(_)) && spends == Spends::Other;
        match self {
            Class::RareTimer => is_rare_timer,
            Class::FaultyStep => spends != Spends::Nothing && !is_rare_timer,
            Class::Crash => spends == Spends::Crash,
            Class::NodeFault => spends != Spends::Crash,
            Class::LinkFault | Class::Partition => true,
            _ => spends == Spends::Nothing,
        }
    }
}

/// Draws the steps of walks.
#[derive(Default)]
pub struct Walker {
    weights: [u32; CLASSES.len()],
    /// A message is slow if its digest with the salt is below the bound.
    salt: u32,
    slow_below: u64,
    /// Scratch buffers: the topics of a class, and the indexes of its steps about one of them.
    topics: Vec<Topic>,
    steps: Vec<usize>,
}

impl Walker {
    /// Draws the weights of the next walk. Up to half of its messages are slow.
    pub fn begin(&mut self, random: &mut Random) {
        self.weights = CLASSES.map(|class| class.weight(random));
        self.salt = random.word();
        self.slow_below = u64::MAX / 16 * random.below(9) as u64;
    }

    /// Takes one step of the state that the worker has entered, if it has any. Returns whether it
    /// has turned out to have no step without a fault.
    pub fn step(
        &mut self,
        worker: &mut Worker<'_>,
        random: &mut Random,
        sink: &mut impl Sink<TransitionInfo>,
    ) -> bool {
        let mut weights = self.weights;
        let (state, tables) = worker.expanded();
        if **tables.content(&state.parts, Part::Left) == Component::no_budgets() {
            weights[FIRST_FAULT..].fill(0);
        }
        while let Some(index) = random.weighted(&weights)
            && !self.step_in(CLASSES[index], worker, random, sink)
        {
            weights[index] = 0;
        }
        weights[..FIRST_FAULT].iter().all(|weight| *weight == 0)
    }

    /// Takes one step of `class`. Returns whether the class has any step.
    fn step_in(
        &mut self,
        class: Class,
        worker: &mut Worker<'_>,
        random: &mut Random,
        sink: &mut impl Sink<TransitionInfo>,
    ) -> bool {
        if class == Class::Tick {
            return worker.take_tick(sink);
        }
        self.list_topics(class, worker);
        while let Some(topic) = random.remove(&mut self.topics) {
            let span = worker.steps_about(topic);
            self.list_steps(class, topic, span, worker);
            if let Some(index) = random.remove(&mut self.steps) {
                worker.take_step(topic, (span, index), sink);
                return true;
            }
        }
        false
    }

    /// Fills `topics` with the topics about which `class` may have steps.
    fn list_topics(&mut self, class: Class, worker: &mut Worker<'_>) {
        let (state, tables) = worker.expanded();
        let settings = tables.shared.instance.settings();
        let (left, named_left) = budgets(tables, state.parts[Part::Left.index()]);
        let Walker { topics, salt, slow_below, .. } = self;
        let nodes = |topic: fn(NodeId) -> Topic| NodeId::all(state.locals.len() as u8).map(topic);
        let clients = 0..settings.clients as usize;
        let inboxes = state.locals.iter().enumerate().map(|(node, it)| tables.inbox(node, *it));
        let messages = inboxes.flat_map(|inbox| (0..inbox.len()).map(move |index| (inbox, index)));
        let ready = messages.clone().filter(|(inbox, index)| !tables.waits(*inbox, *index));
        let ready = ready.map(|(inbox, index)| inbox.at(index));
        topics.clear();
        match class {
            Class::Delivery | Class::SlowDelivery => topics.extend(ready.filter_map(|id| {
                let is_slow = digest_of(&(*salt, tables.flight(id).value.what())) < *slow_below;
                (is_slow == (class == Class::SlowDelivery)).then(|| Topic::Arrival(id.index()))
            })),
            Class::Timer | Class::RareTimer => topics.extend(nodes(Topic::Timers)),
            Class::Recovery => {
                topics.extend(nodes(Topic::Resume).chain(nodes(Topic::Restart)));
                topics.push(Topic::Heal);
            }
            Class::Call => topics.extend(clients.map(Topic::Call)),
            Class::FaultyStep if left.crashes > 0 || named_left > 0 => {
                topics.extend(ready.map(|id| Topic::Arrival(id.index())));
                topics.extend(clients.map(Topic::Call));
                topics.extend(
                    [Topic::Timers, Topic::Resume, Topic::Restart].into_iter().flat_map(nodes),
                );
            }
            Class::Crash | Class::NodeFault => topics.extend(nodes(Topic::Faults)),
            Class::LinkFault => {
                if left.losses + left.duplicates > 0 {
                    let newest = messages.filter(|(inbox, index)| tables.is_newest(*inbox, *index));
                    topics
                        .extend(newest.map(|(inbox, index)| Topic::Link(inbox.at(index).index())));
                }
                topics.extend(clients.filter(|_| left.cancels > 0).map(Topic::Cancel));
            }
            Class::Partition if left.partitions > 0 => topics.push(Topic::Partition),
            Class::FaultyStep | Class::Partition | Class::Tick => {}
        }
    }

    /// Fills `steps` with the indices of the steps about `topic` that belong to `class`.
    fn list_steps(&mut self, class: Class, topic: Topic, span: Span, worker: &mut Worker<'_>) {
        self.steps.clear();
        let before = worker.expanded().0.parts[Part::Left.index()];
        let tables = &mut worker.next.canonicalizer.tables;
        for (index, step) in worker.steps.cache.steps(span).enumerate() {
            let spends = match step.parts().find(|(part, _)| *part == Part::Left.index()) {
                None => Spends::Nothing,
                Some((_, after)) => {
                    let [before, after] = [before, after].map(|id| budgets(tables, id).0.crashes);
                    if after < before { Spends::Crash } else { Spends::Other }
                }
            };
            if class.has(topic, spends) {
                self.steps.push(index);
            }
        }
    }
}
