//! What each action does. The checker's world, the simulator and the search for times keep pending
//! events in different ways, each behind its [`EffectSink`].

use crate::protocol::{CallId, NodeId};
use crate::world::base::{Partition, Timer};
use crate::world::settings::InFlight;
use crate::world::step::{
    CrashPoint, EffectSink, Input, Refused, Tearing, TransitionKind, torn_step_costs,
};

use super::layers::refusal_of;
use super::machine::StepEnv;
use super::{Status, System};

impl System {
    /// Performs an action: removes the event that was pending, pays for a fault, and performs the
    /// step's effects. Returns the crash in the middle of the step, if there was one.
    ///
    /// # Errors
    /// If there is no such message, timer, call or node, or the budget is used up. The system must
    /// not be used after that.
    ///
    /// Always inlined: where a simulator delivers a message, it knows that this is the action.
    #[inline(always)]
    pub fn perform(
        &mut self,
        kind: TransitionKind,
        tearing: Tearing<'_>,
        env: &mut StepEnv<'_, impl EffectSink>,
    ) -> Result<Option<CrashPoint>, Refused> {
        use TransitionKind::*;
        self.pay_for(kind, &tearing, env)?;
        let mut torn = None;
        match kind {
            Start => self.start(tearing, &mut Vec::new(), env),
            Tick(ticks) => self.pass(ticks, env),
            Deliver(from, to, msg) => {
                // What arrives at a node that is down is lost: the crash has paid for it.
                let is_lost = self.node(to).status == Status::Down;
                if !is_lost {
                    self.takes_inputs(to)?;
                }
                env.pending.delivered(from, to, msg)?;
                if !is_lost {
                    torn = self.step(to, Input::Recv(from, msg), tearing, env);
                } else if let Some(reset) = refusal_of(env.machine, msg) {
                    env.pending.sent(to, from, reset);
                }
            }
            Lose(from, to, msg) => env.pending.lost(from, to, msg)?,
            Duplicate(from, to, msg) => env.pending.duplicated(from, to, msg)?,
            Fire(node, timer)
            | FireRare(node, timer)
            | FireFault(node, timer)
            | Break(node, timer) => {
                self.takes_inputs(node)?;
                env.pending.fired(node, timer)?;
                torn = self.step(node, Input::Fired(timer), tearing, env);
            }
            Call(call, node, op) => {
                if self.prepare_call(call, node, op, env)? {
                    torn = self.call(self.client_of(call), node, op, tearing, env);
                }
            }
            Cancel(call) => {
                let client = self.client_of(call);
                self.takes_inputs(self.open_at(client, call)?)?;
                env.pending.given_up(client, call);
                torn = self.cancel(client, tearing, env);
            }
            Partition(partition) => self.cut(partition, env),
            Heal => {
                env.pending.healed()?;
                self.partition = None;
            }
            Crash(node, loses_saves) => self.crash_between_steps(node, loses_saves, env),
            Restart(node) | Join(node) => torn = self.boot(node, tearing, env),
            Pause(node) => {
                self.node_mut(node).status = Status::Paused;
                env.pending.paused(node);
            }
            Resume(node) => {
                self.has_calls_to_check = true;
                self.node_mut(node).status = Status::Up;
                env.pending.resumed(node);
            }
            Jump(node, by) => self.node_mut(node).offset += by,
        }
        // Otherwise no client can make a call that it could not make before.
        if self.has_calls_to_check {
            self.judge_final_calls();
            self.make_eager_calls(env);
        }
        Ok(torn)
    }

    /// Pays for an action. A crash within it is paid for only if the step reaches the crash point.
    #[inline(always)]
    fn pay_for(
        &mut self,
        kind: TransitionKind,
        tearing: &Tearing<'_>,
        env: &mut StepEnv<'_, impl EffectSink>,
    ) -> Result<(), Refused> {
        if let Tearing::At(torn) = tearing {
            // This pays from a copy. It refuses the transition before its handler has run.
            self.budgets().pay(torn_step_costs(torn.loses_saves))?;
        }
        match kind {
            TransitionKind::FireFault(node, timer) | TransitionKind::Break(node, timer) => {
                self.pay_for_timer(node, timer, env)
            }
            _ => self.pay(kind.costs()),
        }
    }

    /// Pays for the named fault that a timer is.
    fn pay_for_timer(
        &mut self,
        node: NodeId,
        timer: Timer,
        env: &mut StepEnv<'_, impl EffectSink>,
    ) -> Result<(), Refused> {
        let never = || Refused(format!("this timer of {node} never fires"));
        let fault = env.machine.fault_timer(timer).and_then(|it| self.instance.fault_of(node, it));
        let fault = fault.ok_or_else(never)?;
        self.pay_named(fault)?;
        self.note_named_fault(node, fault, env);
        Ok(())
    }

    fn cut(&mut self, partition: Partition, env: &mut StepEnv<'_, impl EffectSink>) {
        self.partition = Some(partition);
        env.pending.partitioned();
        if self.instance.in_flight() == InFlight::Dropped {
            env.pending.cut_off(&|from, to| self.instance.cuts(partition, from, to));
        }
    }

    fn pass(&mut self, ticks: u32, env: &mut StepEnv<'_, impl EffectSink>) {
        self.set_time(self.time() + u64::from(ticks));
        env.pending.passed(ticks);
    }

    #[inline(always)]
    fn takes_inputs(&self, node: NodeId) -> Result<(), Refused> {
        let status = self.node(node).status;
        if status == Status::Up { Ok(()) } else { Err(refused_by(node, status)) }
    }

    fn open_at(&self, client: usize, call: CallId) -> Result<NodeId, Refused> {
        let open = self.clients[client].open.filter(|(open, _)| *open == call);
        open.map(|(_, node)| node).ok_or_else(|| Refused(format!("{call} is not open")))
    }
}

#[cold]
fn refused_by(node: NodeId, status: Status) -> Refused {
    Refused(format!("{node} is {status:?}"))
}
