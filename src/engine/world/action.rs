//! The actions of a world. The simulator's logs, the checker's paths and trace files consist of
//! them.

use std::hash::{Hash, Hasher};

use crate::protocol::{CallId, NodeId};

use super::choices::{Choices, has_fault};
use super::{Machine, Model, Msg, Numbered, Op, Partition, Sort, Timer, Words, digest_of};

/// The point at which a crash interrupts a step (a *torn* step).
#[doc(alias = "torn step")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CrashPoint {
    /// The number of the step's effects that took place before the crash.
    pub kept: u16,
    /// Whether the crash also loses the unsynced saves.
    pub loses_saves: bool,
}

/// The event of an [`Action`], without its nondeterministic choices.
///
/// Messages, timers and operations are represented by ids.
/// [`Instance::words`](super::Instance::words) formats an action with their values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ActionKind {
    /// The run starts, and the initial nodes boot.
    Start,
    /// Time advances by the given number of ticks.
    Tick(u32),
    /// A message from the first node is delivered to the second.
    Deliver(NodeId, NodeId, Msg),
    /// A message from the first node to the second is lost.
    Lose(NodeId, NodeId, Msg),
    /// A message from the first node to the second is duplicated.
    Duplicate(NodeId, NodeId, Msg),
    /// A timer fires.
    Fire(NodeId, Timer),
    /// A rare timer fires. This is a fault with a budget.
    FireRare(NodeId, Timer),
    /// A process makes its next call.
    Call(CallId, NodeId, Op),
    /// A process cancels its call.
    Cancel(CallId),
    /// A partition begins.
    Partition(Partition),
    /// The partition heals.
    Heal,
    /// A node crashes between steps. The flag says whether it loses its unsynced saves.
    Crash(NodeId, bool),
    /// A node restarts.
    Restart(NodeId),
    /// A node that joins late boots for the first time.
    Join(NodeId),
    /// A node pauses, and processes no inputs until it resumes.
    Pause(NodeId),
    /// A paused node resumes.
    Resume(NodeId),
    /// A node's clock jumps by the given number of time units.
    Jump(NodeId, i32),
}

/// One transition of a world: an event, its nondeterministic choices, and the crash that interrupts
/// it, if any.
#[doc(alias = "transition")]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Action {
    /// The event.
    pub did: ActionKind,
    /// The values that `choose` returned, in order. If a crash loses only some of the unsynced
    /// saves, `u32::MAX` and the number of those that survive come after the step's own choices.
    /// Each named fault is such a pair, too, whose second entry is at least 2^31.
    pub choices: Vec<u32>,
    /// The crash that interrupted the step, if any.
    pub torn: Option<CrashPoint>,
}

impl From<ActionKind> for Action {
    fn from(did: ActionKind) -> Self {
        Action { did, choices: Vec::new(), torn: None }
    }
}

impl Action {
    /// Returns whether the action is a fault. Fairness never requires a fault to happen.
    pub fn is_fault(&self) -> bool {
        use ActionKind::*;
        let fault = matches!(
            self.did,
            Lose(..) | Duplicate(..) | Cancel(_) | Partition(_) | Crash(..) | Pause(_) | Jump(..)
        );
        fault || self.has_fault_within() || matches!(self.did, Join(_) | FireRare(..))
    }

    /// Whether a crash or a named fault happens in the middle of the step.
    pub(crate) fn has_fault_within(&self) -> bool {
        self.torn.is_some() || has_fault(&self.choices)
    }

    /// Returns the node whose state the action changes, if any.
    pub fn node(&self) -> Option<NodeId> {
        use ActionKind::*;
        match self.did {
            Deliver(_, node, _) | Call(_, node, _) => Some(node),
            Fire(node, _) | FireRare(node, _) => Some(node),
            Crash(node, _) | Restart(node) | Join(node) => Some(node),
            Pause(node) | Resume(node) | Jump(node, _) => Some(node),
            Start | Tick(_) | Lose(..) | Duplicate(..) | Cancel(_) | Partition(_) | Heal => None,
        }
    }
}

#[doc(hidden)]
impl ActionKind {
    /// This action as text.
    pub fn words(&self, machine: &(impl Machine + ?Sized)) -> String {
        self.sentence(&|sort, number| machine.show(sort, number))
    }

    /// This action as a sentence, given the text of each value.
    pub(super) fn sentence(&self, text: &dyn Fn(Sort, u32) -> String) -> String {
        use ActionKind::*;
        let message = |msg: &Msg| text(Sort::Msg, msg.number());
        match self {
            Start => "start".to_owned(),
            Tick(ticks) => format!("tick {ticks}"),
            Deliver(from, to, msg) => format!("{to} gets {} from {from}", message(msg)),
            Lose(from, to, msg) => format!("lost: {} from {from} to {to}", message(msg)),
            Duplicate(from, to, msg) => format!("duplicated: {} from {from} to {to}", message(msg)),
            Fire(node, timer) | FireRare(node, timer) => {
                format!("{node}'s timer {} fires", text(Sort::Timer, timer.number()))
            }
            Call(call, node, op) => {
                format!("{call} calls {} at {node}", text(Sort::Op, op.number()))
            }
            Cancel(call) => format!("{call} is cancelled"),
            Partition(partition) => format!("partition: {partition}"),
            Heal => "the partition heals".to_owned(),
            Crash(node, _) | Restart(node) | Join(node) | Pause(node) | Resume(node) => {
                format!("{node} {}", self.deed())
            }
            Jump(node, by) => format!("{node}'s clock jumps by {by:+}"),
        }
    }

    /// What happens to a node, without its name. The text is empty for other actions.
    pub fn deed(&self) -> &'static str {
        match self {
            ActionKind::Crash(_, false) => "crashes",
            ActionKind::Crash(_, true) => "crashes and loses its unsynced saves",
            ActionKind::Restart(_) => "restarts",
            ActionKind::Join(_) => "joins",
            ActionKind::Pause(_) => "pauses",
            ActionKind::Resume(_) => "resumes",
            _ => "",
        }
    }

    /// Hashes an action: this, its choices, and the crash in the middle of it. That is two words
    /// for most actions, because every event of a simulation is hashed.
    ///
    /// Always inlined: where a simulator delivers a message, it knows that this is the action.
    #[inline(always)]
    pub fn feed(
        self,
        (choices, torn): (&[u32], Option<CrashPoint>),
        machine: &dyn Machine,
        hasher: &mut impl Hasher,
    ) {
        use ActionKind::*;
        // Our own discriminants: the standard library does not guarantee that its own are stable.
        let (kind, [one, other], rest) = match self {
            Start => (0, [0; 2], 0),
            Tick(ticks) => (1, [0; 2], ticks.into()),
            Deliver(from, to, msg) => (2, [from.0, to.0], machine.digest_of(msg)),
            Lose(from, to, msg) => (3, [from.0, to.0], machine.digest_of(msg)),
            Duplicate(from, to, msg) => (4, [from.0, to.0], machine.digest_of(msg)),
            Fire(node, timer) => (5, [node.0, 0], machine.digest_of(timer)),
            Call(call, node, op) => (6, [node.0, 0], digest_of(&(call, machine.digest_of(op)))),
            Cancel(call) => (7, [0; 2], digest_of(&call)),
            Partition(partition) => (8, [0; 2], digest_of(&partition)),
            Heal => (9, [0; 2], 0),
            Crash(node, loses_saves) => (10, [node.0, loses_saves.into()], 0),
            Restart(node) => (11, [node.0, 0], 0),
            Join(node) => (12, [node.0, 0], 0),
            Pause(node) => (13, [node.0, 0], 0),
            Resume(node) => (14, [node.0, 0], 0),
            Jump(node, by) => (15, [node.0, 0], by.cast_unsigned().into()),
            FireRare(node, timer) => (16, [node.0, 0], machine.digest_of(timer)),
        };
        let has_more = !choices.is_empty() || torn.is_some();
        hasher.write_u64(u64::from_le_bytes([kind, one, other, has_more.into(), 0, 0, 0, 0]));
        hasher.write_u64(rest);
        if has_more {
            (choices, torn).hash(hasher);
        }
    }

    /// This action, translated to the ids of another machine.
    #[must_use]
    pub fn moved(self, from: &(impl Machine + ?Sized), to: &dyn Model) -> ActionKind {
        use ActionKind::*;
        match self {
            Deliver(a, b, msg) => Deliver(a, b, from.move_to(to, msg)),
            Lose(a, b, msg) => Lose(a, b, from.move_to(to, msg)),
            Duplicate(a, b, msg) => Duplicate(a, b, from.move_to(to, msg)),
            Fire(node, timer) => Fire(node, from.move_to(to, timer)),
            FireRare(node, timer) => FireRare(node, from.move_to(to, timer)),
            Call(call, node, op) => Call(call, node, from.move_to(to, op)),
            _ => self,
        }
    }
}

#[doc(hidden)]
impl Action {
    /// This action as text. Equal texts in one state mean equal actions, so trace files hold text.
    pub fn words(&self, machine: &(impl Machine + ?Sized)) -> String {
        let Choices { own, faults, survivors } = Choices::of(&self.choices);
        let mut words = self.did.words(machine);
        if !own.is_empty() {
            let numbers = Vec::from_iter(own.iter().map(u32::to_string));
            words += &format!(", choosing {}", numbers.join(" "));
        }
        for point in faults {
            let faults = &machine.layers().faults;
            let name = faults.get(usize::from(point.fault)).map_or("?", |(fault, _)| fault.name);
            words += &format!(", injecting {name}#{}", point.ordinal);
        }
        words + &self.crash_words(survivors)
    }

    /// The end of the action's sentence: the crash that interrupts it, and how many unsynced saves
    /// survive.
    pub(super) fn crash_words(&self, survivors: u32) -> String {
        let mut words = String::new();
        if let Some(torn) = self.torn {
            words += &format!(", and crashes after {} of its effects", torn.kept);
            if torn.loses_saves {
                words += " without its unsynced saves";
            }
        }
        if survivors > 0 {
            words += &format!(" except the first {survivors}");
        }
        words
    }

    /// Feeds a hasher by value, so that the digest is the same for every machine.
    pub fn feed(&self, machine: &dyn Machine, hasher: &mut impl Hasher) {
        self.did.feed((&self.choices, self.torn), machine, hasher);
    }

    /// This action, translated to the ids of another machine.
    #[must_use]
    pub fn moved(&self, from: &(impl Machine + ?Sized), to: &dyn Model) -> Action {
        Action { did: self.did.moved(from, to), ..self.clone() }
    }
}
