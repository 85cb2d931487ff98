//! One step of a node with the protocol's own values: from ids to values, and back. The model
//! checker and the simulator share this code.

use std::sync::atomic::Ordering::Relaxed;

use seedbed_engine::machines::{Interning, Step, Values, number_sent, sent_index};

use crate::protocol::{Circumstances, Effect, Input, Protocol, StepBuffer};
use crate::world::{self, Disk, Msg, Ret, Timer};

use super::Typed;

/// The effects of a step, and the messages of a simulated run that are not interned.
pub(super) struct Outbox<P: Protocol> {
    pub(super) buffer: StepBuffer<P>,
    pub(super) sent: Vec<P::Msg>,
    /// Whether equal results get one id. A library's may differ although they are equal.
    pub(super) interns_results: bool,
}

impl<P: Protocol> Outbox<P> {
    pub(super) fn new() -> Self {
        Outbox { buffer: StepBuffer::new(), sent: Vec::new(), interns_results: true }
    }

    /// Boots or steps a node, and leaves the effects in the buffer. Returns whether the step read
    /// its clock.
    #[inline]
    pub(super) fn step(
        &mut self,
        typed: &Typed<P>,
        node: &mut Option<P>,
        step: Step<'_>,
        ctx: &mut world::StepContext,
        circumstances: Option<&mut Circumstances>,
    ) -> bool {
        let (Typed { scenario, definition, nodes }, values) = (typed, step.values);
        let Outbox { buffer, sent, .. } = self;
        buffer.effects.clear();
        buffer.clock = ctx.clock;
        buffer.timers.clear();
        for (Timer(timer), left) in &ctx.timers {
            buffer.timers.push((values.timers.get::<P::Timer>(*timer).clone(), *left));
        }
        let disk = values.disks.get(ctx.disk.0);
        let ctx = buffer.context((step.me, *nodes), &scenario.config, disk, &mut ctx.chooser);
        let ctx = ctx.with(&scenario.declared.bugs, definition.settings.topology);
        let ctx = &mut ctx.within_layers(&definition.layers, circumstances);
        ctx.retries = step.retries;
        match input(values, sent, step.input) {
            Some(input) => {
                node.as_mut().expect("only a node that runs takes inputs").step(input, ctx)
            }
            None => {
                // The files suffer what happened while the node was down.
                if let Some(recover) = scenario.recover {
                    recover(ctx);
                }
                *node = Some(P::boot(ctx));
            }
        }
        if ctx.reads_stopwatch() && !scenario.declared.stopwatches {
            definition.annotations.lacks_stopwatches.store(true, Relaxed);
        }
        ctx.reads_clock()
    }

    /// Moves the effects from the buffer to a world's context, in numbers.
    #[inline]
    pub(super) fn take_effects(
        &mut self,
        values: &Values,
        interning: Interning,
        ctx: &mut world::StepContext,
    ) {
        let Outbox { buffer, sent, interns_results } = self;
        let ret = |ret: P::Ret| match *interns_results {
            true => Ret(values.rets.number(ret)),
            false => Ret(values.rets.fresh_number(Box::new(ret))),
        };
        let timer = |timer: P::Timer| Timer(values.timers.number(timer));
        for effect in buffer.effects.drain(..) {
            ctx.effects.push(match effect {
                Effect::Send(to, msg) if interning.msgs => {
                    world::StepEffect::Send(to, Msg(values.msgs.number(msg)))
                }
                Effect::Send(to, msg) => world::StepEffect::Send(to, Msg(number_sent(sent, msg))),
                Effect::Save(disk) if interning.disks => {
                    world::StepEffect::Save(Disk(values.disks.number(disk)))
                }
                Effect::Save(disk) => {
                    world::StepEffect::Save(Disk(values.disks.fresh_number(Box::new(disk))))
                }
                Effect::Sync => world::StepEffect::Sync,
                Effect::Arm(armed, delay) => world::StepEffect::Arm(timer(armed), delay),
                Effect::Disarm(armed) => world::StepEffect::Disarm(timer(armed)),
                Effect::Item(call, item) => world::StepEffect::Item(call, ret(item)),
                Effect::Reply(call, outcome) => world::StepEffect::Reply(call, outcome.map(ret)),
                Effect::Mark(mark) => mark.into(),
            });
        }
    }
}

/// An input with its values; `None` for a boot, which is no input to a protocol.
#[inline]
fn input<P: Protocol>(values: &Values, sent: &[P::Msg], input: world::Input) -> Option<Input<P>> {
    Some(match input {
        world::Input::Recv(from, Msg(number)) => {
            let msg = match sent_index(number) {
                Some(index) => &sent[index],
                None => values.msgs.get(number),
            };
            Input::Recv(from, msg.clone())
        }
        world::Input::Fired(timer) => Input::Fired(values.timers.get::<P::Timer>(timer.0).clone()),
        world::Input::Call(call, op) => Input::Call(call, values.ops.get::<P::Op>(op.0).clone()),
        world::Input::Cancel(call) => Input::Cancel(call),
        world::Input::Boot => return None,
    })
}
