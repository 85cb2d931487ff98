//! The steps of nodes, which are learnt from the interpreter when a reachable state first has them.
//!
//! The interpreter runs in a world with one real node, and at most one message. Its result is kept
//! under the common parts that it has read.
//!
//! A step is *inner* if it changes no common part, and reads none but those of its key's *context*:
//! the partition, the time, the monitors, and the budgets if a crash may tear a step. All keys with
//! one context share the results of their inner steps. Other steps are *outer*.
//!
//! A step of a prompt server changes several nodes. So it is a chain of outer steps: the server's,
//! and then one for each answer. The states within a chain are no states of the world.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use crate::check::expand::cycles::UrgentSteps;
use crate::check::space::prompt::takes_answer;
use crate::check::space::repeatable::may_repeat;
use crate::check::state::ids::{
    AboveId, AnswersId, ChangeId, CommonId, EditId, LabelId, MsgId, TransducerId, ValueId,
};
use crate::check::state::interner::Table;
use crate::protocol::NodeId;
use crate::world::{
    Cause, DigestMap, DigestSet, InFlightMessage, Part, Record, Seen, Topic, Transition,
    TransitionKind, World,
};

use super::Symbolic;
use super::encoding::{Common, callee};
use super::halt::{Halt, Obstacle};
use super::labels::Label;
use super::links::Change;
use super::recurrence::Move;
use super::transducers::Transducer;
use super::variables::Level;

/// The cost of one run of the interpreter, in visits of edges.
pub const WORK_OF_STEP: u64 = 100;

/// Which steps of a node are asked for.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Subject {
    /// Its timers, and the end of its pause or its crash.
    Own,
    /// Calls and cancellations.
    Clients,
    Fault,
    Arrival(MsgId),
    /// The first of some answers of a prompt server. They are in no link.
    Answers(AnswersId),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Query {
    pub node: NodeId,
    pub value: ValueId,
    pub subject: Subject,
}

/// The highest variable that an inner step touches. The key is above all variables.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Top {
    Key,
    Level(Level),
}

/// What an outer step does to its key.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct KeyChange {
    /// The new values, or `ValueId::NONE` for the parts that stay.
    pub parts: Common,
    pub edit: Option<EditId>,
}

impl KeyChange {
    pub const NONE: KeyChange = KeyChange { parts: [ValueId::NONE; Part::FIXED], edit: None };
}

/// What a step changes above a level, from the nearest variable on.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Above {
    Nothing,
    /// It sends messages. One that it receives from above is taken on the way down.
    Links {
        level: Level,
        change: ChangeId,
        further: AboveId,
    },
    Key {
        change: KeyChange,
        /// The answers with which the step goes on.
        answers: Option<AnswersId>,
    },
}

#[derive(Clone, Copy)]
pub struct Step {
    pub top: Top,
    /// The new value of its node.
    pub value: ValueId,
    pub above: AboveId,
    pub below: TransducerId,
    pub label: LabelId,
}

/// What is known about a query.
struct Answer {
    /// One bit for each common part that the interpreter has read for this query.
    reads: u8,
    /// The common parts with which it was last asked, and the steps there.
    common: CommonId,
    steps: Range<u32>,
}

pub struct Steps {
    pub all: Vec<Step>,
    latest: DigestMap<Query, Answer>,
    by_reads: DigestMap<(Query, Common), Range<u32>>,
    pub above: Table<Above, AboveId>,
    pub labels: Table<Label, LabelId>,
    pub answers: Table<Vec<InFlightMessage>, AnswersId>,
    /// The edits of histories. Each is known by the calls before it, and by what it makes of a
    /// history that has only the open calls. `samples` has one step that makes it.
    edits: Table<(ValueId, Arc<Record>), EditId>,
    pub samples: Vec<(World, Transition)>,
    /// The steps and ticks that are neither faults nor irreversible.
    pub moves: DigestSet<Move>,
    pub urgent: UrgentSteps,
}

impl Steps {
    pub fn new() -> Steps {
        let mut above = Table::default();
        assert_eq!(AboveId::NOTHING, above.intern(Above::Nothing));
        Steps {
            all: Vec::new(),
            latest: DigestMap::default(),
            by_reads: DigestMap::default(),
            above,
            labels: Table::default(),
            answers: Table::default(),
            edits: Table::default(),
            samples: Vec::new(),
            moves: DigestSet::default(),
            urgent: UrgentSteps::default(),
        }
    }

    pub fn marks(&self) -> BTreeSet<&'static str> {
        self.labels.values().iter().flat_map(|label| label.marks.iter().copied()).collect()
    }
}

/// The common parts with only those whose bits are set in `parts`.
pub fn only(common: &Common, parts: u8) -> Common {
    std::array::from_fn(|index| if parts >> index & 1 == 1 { common[index] } else { ValueId::NONE })
}

impl Symbolic<'_> {
    /// The places in [`Steps::all`] of the steps of a query, with the current key.
    #[inline]
    pub(super) fn steps_of(&mut self, query: Query) -> Range<usize> {
        let steps = match self.steps.latest.get(&query) {
            Some(it) if it.reads == 0 || it.common == self.current.common => it.steps.clone(),
            _ => self.answer(query),
        };
        steps.start as usize..steps.end as usize
    }

    #[inline(never)]
    fn answer(&mut self, query: Query) -> Range<u32> {
        let common = self.current.common;
        let parts = **self.encoding.commons.value(common);
        let mut reads = self.steps.latest.get(&query).map_or(0, |it| it.reads);
        let steps = if let Some(known) = self.steps.by_reads.get(&(query, only(&parts, reads))) {
            known.clone()
        } else {
            let start = self.steps.all.len() as u32;
            if self.halt.is_none() {
                self.halt = self.learn(query, &mut reads).err();
            }
            let steps = start..self.steps.all.len() as u32;
            if reads != 0 {
                self.steps.by_reads.insert((query, only(&parts, reads)), steps.clone());
            }
            steps
        };
        self.steps.latest.insert(query, Answer { reads, common, steps: steps.clone() });
        steps
    }

    /// Asks the interpreter for the steps of a query, and adds the parts that it reads to `reads`.
    fn learn(&mut self, query: Query, reads: &mut u8) -> Result<(), Halt> {
        let me = query.node;
        let mut world = self.world_of_query(query);
        self.diagram.work += WORK_OF_STEP;
        if let Subject::Answers(answers) = query.subject {
            return self.learn_answer(query, answers, world, reads);
        }
        if query.subject == Subject::Own && !self.instance.timed() && may_repeat(&world, me) {
            return Err(Obstacle::Retransmissions.into());
        }
        for topic in self.topics_of(query, &world) {
            world.system.seen = Seen::default();
            let mut actions = Vec::new();
            world.transitions_about(topic, &mut actions);
            if topic == Topic::Arrival(0) && self.space.takes_no_ops {
                actions.extend(world.no_op_delivery_at(0));
            }
            *reads |= self.common_reads(&world.system.seen);
            // A workload that chooses its node asks each of them whether it takes calls.
            if self.reads_other_node(&world.system.seen, me) {
                match topic {
                    Topic::Call(_) if self.encoding.homes.is_some() => {
                        return Err(Halt::ClientMoves);
                    }
                    Topic::Call(_) => world.system.seen.forget_nodes(),
                    _ => return Err(Obstacle::TwoNodes.into()),
                }
            }
            for action in actions.iter().filter(|it| it.node().is_none_or(|node| node == me)) {
                self.diagram.work += WORK_OF_STEP;
                let next = world.next_state(action).expect("an enabled action can be done");
                *reads |= self.common_reads(&next.system.seen);
                self.check_locality(&world, &next, me)?;
                self.note_move(query, (&world, action, &next));
                self.add_step(query, (&world, action), next);
            }
        }
        self.check_limits()
    }

    /// Learns what becomes of the first of some `answers`, by the rules of `space::prompt`.
    fn learn_answer(
        &mut self,
        query: Query,
        answers: AnswersId,
        mut world: World,
        reads: &mut u8,
    ) -> Result<(), Halt> {
        let answers = Arc::clone(self.steps.answers.value(answers));
        answers.iter().for_each(|answer| world.waiting.insert_flight(*answer));
        let (from, to, msg) = answers[0].what();
        let arrival = Transition::from(TransitionKind::Deliver(from, to, msg));
        let mut later = &answers[1..];
        let mut next = world.clone();
        // That part says whether the run has ended.
        *reads |= 1 << Part::Ghosts.index();
        if takes_answer(&world, to) {
            next.system.seen = Seen::default();
            let draws = !next.perform(&arrival).expect("the answer is in flight").is_empty();
            *reads |= self.common_reads(&next.system.seen);
            self.check_locality(&world, &next, to)?;
            if draws {
                // All these answers stay in flight, and arrive in steps of their own.
                next = world.clone();
                later = &[];
            } else {
                self.note_move(query, (&world, &arrival, &next));
            }
        }
        next.waiting.answers = later.iter().map(InFlightMessage::what).collect();
        self.add_step(query, (&world, &arrival), next);
        self.check_limits()
    }

    fn world_of_query(&self, Query { node, value, subject }: Query) -> World {
        let mut world = self.encoding.partial_world(self.current.common);
        self.encoding.load(&mut world, node, value);
        if let Subject::Arrival(message) = subject {
            world.waiting.flights.push(**self.encoding.links.messages.value(message));
        }
        world.system.record_only_open_calls();
        world
    }

    fn topics_of(&self, Query { node, subject, .. }: Query, world: &World) -> Vec<Topic> {
        match subject {
            Subject::Own => vec![Topic::Timers(node), Topic::Resume(node), Topic::Restart(node)],
            Subject::Fault => vec![Topic::Faults(node)],
            Subject::Arrival(_) => vec![Topic::Arrival(0)],
            Subject::Answers(_) => Vec::new(),
            Subject::Clients => {
                let mut topics = Vec::new();
                for (index, client) in world.system.clients.iter().enumerate() {
                    if client.chooses || callee(client) == Some(node) {
                        topics.extend([Topic::Call(index), Topic::Cancel(index)]);
                    }
                }
                topics
            }
        }
    }

    /// The bits of the common parts in a read set.
    fn common_reads(&self, seen: &Seen) -> u8 {
        let read = Part::all(0).filter(|part| self.encoding.is_common(*part) && seen.has(*part));
        read.fold(0, |bits, part| bits | 1 << part.index())
    }

    fn reads_other_node(&self, seen: &Seen, me: NodeId) -> bool {
        NodeId::all(self.instance.nodes()).any(|node| node != me && seen.has(Part::Node(node)))
    }

    /// Fails if a step of `me` has depended on a variable of another node.
    fn check_locality(&self, world: &World, next: &World, me: NodeId) -> Result<(), Halt> {
        if self.reads_other_node(&next.system.seen, me) {
            return Err(Obstacle::TwoNodes.into());
        }
        let is_unknown_call = |world: &World| world.system.cause == Cause::NoSuchCall;
        let answers_foreign_call = is_unknown_call(next) && !is_unknown_call(world);
        if self.encoding.homes.is_some() && answers_foreign_call || !self.encoding.keeps_homes(next)
        {
            return Err(Halt::ClientMoves);
        }
        Ok(())
    }

    /// Removes from a world the answers that arrive in the step which has led to it.
    fn take_answers(&mut self, next: &mut World) -> Option<AnswersId> {
        let flights = &mut next.waiting.flights;
        let take = |answer| {
            let index = flights.iter().position(|flight| flight.what() == answer);
            flights.remove(index.expect("an answer is in flight"))
        };
        let answers = Vec::from_iter(next.waiting.answers.drain(..).map(take));
        (!answers.is_empty()).then(|| self.steps.answers.intern(answers))
    }

    /// Whether a step of a node may lead across a declared bound. Saturation could not stop there.
    fn may_cross_bound(&self, node: NodeId, [from, to]: [ValueId; 2]) -> bool {
        let visible = |value| self.encoding.nodes[node.index()].value(value).without_pending();
        self.instance.has_bound() && visible(from) != visible(to)
    }

    /// Notes a step for the tests that rule out cycles.
    fn note_move(&mut self, query: Query, (world, action, next): (&World, &Transition, &World)) {
        let label = Label::of(world, action, next);
        if !label.is_fault && !label.is_irreversible {
            let sent = next.waiting.flights.iter();
            self.steps.moves.insert(Move {
                node: query.node,
                from: query.value,
                to: self.encoding.value_of(next, query.node),
                kind: action.kind,
                sent: sent.map(|it| TransitionKind::Deliver(it.from, it.to, it.msg)).collect(),
                changes_node: label.changes_node,
                changes_monitors: !world.agrees(next, Part::Ghosts),
            });
        }
        let urgent = world.made_urgent(action, next);
        if !urgent.is_empty() {
            self.steps.urgent.entry(action.kind).or_default().extend(urgent);
        }
    }

    fn add_step(&mut self, query: Query, (world, action): (&World, &Transition), mut next: World) {
        let me = query.node;
        let answers = self.take_answers(&mut next);
        let next = &next;
        let is_answer = matches!(query.subject, Subject::Answers(_));
        let value = self.encoding.value_of(next, me);
        let own_level = self.encoding.variables.of_node(me);
        let key_change = self.key_change(world, action, next);
        let is_outer = key_change != KeyChange::NONE
            || answers.is_some()
            || is_answer
            || self.may_cross_bound(me, [query.value, value])
            || self.common_reads(&next.system.seen) & !self.context_parts() != 0
            || query.subject == Subject::Fault
            || query.subject == Subject::Clients && self.encoding.homes.is_none();
        let mut above = AboveId::NOTHING;
        if is_outer {
            above = self.steps.above.intern(Above::Key { change: key_change, answers });
        }
        let mut top = own_level;
        for level in 0..own_level {
            let Some(Change { sent, .. }) = self.change_at(level, query, next) else { continue };
            top = top.min(level);
            if !sent.is_empty() {
                let change = self.encoding.links.changes.intern(Change { delivered: None, sent });
                above = self.steps.above.intern(Above::Links { level, change, further: above });
            }
        }
        let mut below = TransducerId::IDENTITY;
        for level in (own_level + 1..self.encoding.variables.count()).rev() {
            let Some(change) = self.change_at(level, query, next) else { continue };
            let change = self.encoding.links.changes.intern(change);
            below =
                self.transducers.table.intern(Transducer::Change { level, change, next: below });
        }
        let top = if is_outer { Top::Key } else { Top::Level(top) };
        let label = self.steps.labels.intern(Label::of(world, action, next).in_answer(is_answer));
        self.steps.all.push(Step { top, value, above, below, label });
    }

    /// What a step does to the links at a level, if it touches them.
    fn change_at(&self, level: Level, query: Query, next: &World) -> Option<Change> {
        let variables = &self.encoding.variables;
        let mut sent = next.waiting.flights.clone();
        sent.retain(|flight| variables.of_link(flight.from, flight.to) == level);
        let mut delivered = None;
        if let Subject::Arrival(message) = query.subject {
            let flight = self.encoding.links.messages.value(message);
            delivered = (variables.of_link(flight.from, flight.to) == level).then_some(message);
        }
        (delivered.is_some() || !sent.is_empty()).then_some(Change { delivered, sent })
    }

    /// What an action does to the current key.
    pub(super) fn key_change(
        &mut self,
        world: &World,
        action: &Transition,
        next: &World,
    ) -> KeyChange {
        let mut parts = [ValueId::NONE; Part::FIXED];
        for part in Part::all(0) {
            if self.encoding.is_common(part) && !world.agrees(next, part) {
                parts[part.index()] = self.encoding.part_of(next, part);
            }
        }
        if next.system.history == world.system.history {
            return KeyChange { parts, edit: None };
        }
        let calls = self.encoding.part_of(world, Part::Calls);
        let edit: EditId = self.steps.edits.intern((calls, Arc::clone(&next.system.history)));
        if edit.index() == self.steps.samples.len() {
            self.steps.samples.push((world.clone(), action.clone()));
        }
        KeyChange { parts, edit: Some(edit) }
    }
}
