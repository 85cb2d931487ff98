//! Exits and remarks in the released effect types, which can't get variants for them.
//!
//! A protocol that embeds another one forwards its effects in order. So until a step returns, each
//! of the two travels as a placeholder mark. A placeholder is known by the address of its name, so
//! no mark of a protocol is taken for one, whatever it is called.

use crate::protocol::{self, CallId, Delay, Mark, NodeId, Outcome, Protocol};
use crate::world::{Disk, Msg, Ret, StepEffect, Timer};

static EXIT: [u8; 6] = *b"(exit)";
static REMARK: [u8; 8] = *b"(remark)";

fn placeholder(name: &'static [u8], value: usize) -> Mark {
    Mark { name: str::from_utf8(name).expect("it is ASCII"), value: value as u64 }
}

impl<P: Protocol> protocol::Effect<P> {
    pub(crate) fn exit() -> Self {
        Self::Mark(placeholder(&EXIT, 0))
    }

    pub(crate) fn remark(index: usize) -> Self {
        Self::Mark(placeholder(&REMARK, index))
    }

    pub(crate) fn is_remark(&self) -> bool {
        matches!(self, Self::Mark(mark) if matches!((*mark).into(), StepEffect::Remark(_)))
    }
}

impl From<Mark> for StepEffect {
    #[inline]
    fn from(mark: Mark) -> Self {
        let is = |name: &[u8]| std::ptr::eq(mark.name.as_bytes(), name);
        if is(&EXIT) {
            StepEffect::Exit
        } else if is(&REMARK) {
            StepEffect::Remark(mark.value as usize)
        } else {
            StepEffect::Mark(mark)
        }
    }
}

/// One effect of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Writes the node's disk cache.
    Save(Disk),
    /// Makes every save so far durable.
    Sync,
    /// Sends a message.
    Send(NodeId, Msg),
    /// Arms a timer.
    Arm(Timer, Delay),
    /// Disarms a timer, if it is armed.
    Disarm(Timer),
    /// Returns one item of a call's long answer.
    Item(CallId, Ret),
    /// Ends a call.
    Reply(CallId, Outcome<Ret>),
    /// Emits a mark: it tells monitors and `sometimes` what the state does not show.
    Mark(Mark),
}

impl From<Effect> for StepEffect {
    #[inline]
    fn from(effect: Effect) -> Self {
        match effect {
            Effect::Save(disk) => Self::Save(disk),
            Effect::Sync => Self::Sync,
            Effect::Send(to, msg) => Self::Send(to, msg),
            Effect::Arm(timer, delay) => Self::Arm(timer, delay),
            Effect::Disarm(timer) => Self::Disarm(timer),
            Effect::Item(call, ret) => Self::Item(call, ret),
            Effect::Reply(call, outcome) => Self::Reply(call, outcome),
            Effect::Mark(mark) => mark.into(),
        }
    }
}

impl From<StepEffect> for Effect {
    #[inline]
    fn from(effect: StepEffect) -> Self {
        match effect {
            StepEffect::Save(disk) => Self::Save(disk),
            StepEffect::Sync => Self::Sync,
            StepEffect::Send(to, msg) => Self::Send(to, msg),
            StepEffect::Arm(timer, delay) => Self::Arm(timer, delay),
            StepEffect::Disarm(timer) => Self::Disarm(timer),
            StepEffect::Item(call, ret) => Self::Item(call, ret),
            StepEffect::Reply(call, outcome) => Self::Reply(call, outcome),
            StepEffect::Mark(mark) => Self::Mark(mark),
            StepEffect::Exit => Self::Mark(placeholder(&EXIT, 0)),
            StepEffect::Remark(index) => Self::Mark(placeholder(&REMARK, index)),
        }
    }
}
