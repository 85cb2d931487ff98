//! Digests and translations of steps, which depend on values and not on one machine's ids.

use std::hash::{Hash, Hasher};

use crate::world::base::digest_of;
use crate::world::step::{CrashPoint, Transition, TransitionKind};

use super::machine::{Machine, Model, Words};

impl TransitionKind {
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
        use TransitionKind::*;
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
            // The timer's digest tells these apart.
            FireRare(node, timer) | FireFault(node, timer) | Break(node, timer) => {
                (16, [node.0, 0], machine.digest_of(timer))
            }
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
    pub fn moved(self, from: &(impl Machine + ?Sized), to: &dyn Model) -> TransitionKind {
        use TransitionKind::*;
        match self {
            Deliver(a, b, msg) => Deliver(a, b, from.move_to(to, msg)),
            Lose(a, b, msg) => Lose(a, b, from.move_to(to, msg)),
            Duplicate(a, b, msg) => Duplicate(a, b, from.move_to(to, msg)),
            Fire(node, timer) => Fire(node, from.move_to(to, timer)),
            FireRare(node, timer) => FireRare(node, from.move_to(to, timer)),
            FireFault(node, timer) => FireFault(node, from.move_to(to, timer)),
            Break(node, timer) => Break(node, from.move_to(to, timer)),
            Call(call, node, op) => Call(call, node, from.move_to(to, op)),
            _ => self,
        }
    }
}

impl Transition {
    /// Feeds a hasher by value, so that the digest is the same for every machine.
    pub fn feed(&self, machine: &dyn Machine, hasher: &mut impl Hasher) {
        // Users have recorded the digests of seeds, so the details keep their released encoding.
        self.kind.feed((&self.released_choices(), self.torn), machine, hasher);
    }

    /// This action, translated to the ids of another machine.
    #[must_use]
    pub fn moved(&self, from: &(impl Machine + ?Sized), to: &dyn Model) -> Transition {
        Transition { kind: self.kind.moved(from, to), ..self.clone() }
    }
}
