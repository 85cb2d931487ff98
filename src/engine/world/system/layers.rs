//! Steps and crashes in a scenario with layers: named faults, power losses and resets.

use crate::protocol::files::POWER_LOSS;
use crate::protocol::named_fault::FaultId;
use crate::protocol::{Circumstances, Mark, Name, NodeId, notes};
use crate::world::base::{Msg, State, Timer};
use crate::world::settings::Budgets;
use crate::world::step::{EffectSink, Event, Input, Lane, PacketKind, StepEffect};

use super::instance::Instance;
use super::machine::{Machine, StepEnv};
use super::read_set::Part;
use super::{Shutdown, System};

/// The index of the effect that ends the node's process, if a step has one.
#[doc(hidden)]
pub fn exit_index(effects: &[StepEffect]) -> Option<usize> {
    effects.iter().position(|effect| *effect == StepEffect::Exit)
}

/// Takes the remarks out of a step's effects, and notes their places.
pub(crate) fn take_remarks(effects: &mut Vec<StepEffect>) {
    if !notes::is_recording() {
        return;
    }
    // Remarks after an exit get no place.
    effects.truncate(exit_index(effects).map_or(effects.len(), |exit| exit + 1));
    let mut kept = 0;
    effects.retain(|effect| {
        if let StepEffect::Remark(index) = effect {
            notes::place_remark(*index, kept);
            return false;
        }
        kept += 1;
        true
    });
}

impl System {
    /// What a node's next step learns from this state.
    pub(crate) fn circumstances(&self, me: NodeId, input: Input) -> Circumstances {
        if input != Input::Boot {
            return Circumstances::default();
        }
        let node = self.node(me);
        Circumstances {
            lost_power: node.shutdown == Shutdown::PowerLoss,
            incarnation: node.incarnation,
            ..Circumstances::default()
        }
    }

    /// Runs a handler with the named faults of its action, and pays for them.
    #[inline(never)]
    pub(super) fn step_in_layers(
        &mut self,
        me: NodeId,
        state: State,
        input: Input,
        env: &mut StepEnv<'_, impl EffectSink>,
    ) -> State {
        let mut circumstances = self.circumstances(me, input);
        // The faults belong to the transition's first handler, and not to the eager calls after it.
        circumstances.injected = std::mem::take(&mut env.out.injected);
        // The log of a step that panics needs its faults, too.
        let step = || env.machine.handle(me, state, input, env.out, Some(&mut circumstances));
        let after = std::panic::catch_unwind(std::panic::AssertUnwindSafe(step));
        for point in circumstances.happened() {
            env.out.faults.push(point);
            self.pay_named(point.fault).expect("the action's faults are within the budgets");
            self.note_named_fault(me, point.fault, env);
        }
        after.unwrap_or_else(|payload| std::panic::resume_unwind(payload))
    }

    /// Emits the mark of a named fault.
    pub(crate) fn note_named_fault(
        &mut self,
        me: NodeId,
        fault: FaultId,
        env: &mut StepEnv<'_, impl EffectSink>,
    ) {
        let name = self.instance.layers().fault(fault).name;
        self.emit(me, Mark { name, value: 0 }, env);
    }

    /// Does what the layers add to a crash, before the node's timers are cancelled. `interrupted`
    /// is the input that the node was handling, and `closed_ends` break, too.
    #[inline(never)]
    pub(super) fn crash_in_layers(
        &mut self,
        me: NodeId,
        loses_power: bool,
        interrupted: Option<Input>,
        mut closed_ends: Vec<(NodeId, Msg)>,
        env: &mut StepEnv<'_, impl EffectSink>,
    ) {
        if loses_power {
            self.note_power_loss(me, env);
        }
        self.drop_useless_budgets();
        if !self.instance.has_connections() {
            return;
        }
        let node = self.node_mut(me);
        node.incarnation = node.incarnation.wrapping_add(1);
        // Each open socket has a timer, which was armed in order with the other effects.
        env.pending.read_timers(me, env.out);
        let timers = env.out.timers.drain(..).map(|(timer, _)| timer);
        let resets = resets_at_crash(env.machine, timers, interrupted);
        // A torn step may not have got to its close.
        closed_ends.retain(|reset| !resets.contains(reset));
        for (peer, reset) in resets.into_iter().chain(closed_ends) {
            env.pending.sent(me, peer, reset);
        }
    }

    /// The connections that a running node has closed, as in [`Machine::closed_ends`].
    pub(super) fn closed_ends(&self, me: NodeId) -> Vec<(NodeId, Msg)> {
        let state = self.state(me).filter(|_| self.has_layers && self.instance.has_sockets());
        state.map_or(Vec::new(), |state| self.instance.machine.closed_ends(me, state))
    }

    /// Whether the receiver of a message has closed its connection.
    #[inline(never)]
    pub(crate) fn goes_to_closed_end(&self, from: NodeId, to: NodeId, msg: Msg) -> bool {
        let lane = |msg| self.instance.lane(msg).number;
        self.closed_ends(to)
            .into_iter()
            .any(|(peer, reset)| (peer, lane(reset)) == (from, lane(msg)))
    }

    /// Leaves a power loss to the node's next boot and emits its mark, if the layers need to know.
    pub(super) fn note_power_loss(&mut self, me: NodeId, env: &mut StepEnv<'_, impl EffectSink>) {
        let layers = self.instance.layers();
        if layers.files.is_some() || layers.reports_power_loss {
            self.node_mut(me).shutdown = Shutdown::PowerLoss;
            self.emit(me, POWER_LOSS.mark(()), env);
        }
    }

    /// Clears the budgets `torn` and `lost_saves` in a world with files, once no crash is left.
    /// They are of no use then, and would only tell equal states apart, unless a property sees
    /// them.
    pub(super) fn drop_useless_budgets(&mut self) {
        self.seen.note(Part::Left);
        if self.instance.layers().files.is_some()
            && self.budgets().crashes == 0
            && !self.instance.shows_budgets()
        {
            self.set_budgets(Budgets { torn: 0, lost_saves: 0, ..self.budgets() });
        }
    }

    /// Emits a mark, for monitors and as a coverage point.
    #[inline]
    pub(super) fn emit(&mut self, me: NodeId, mark: Mark, env: &mut StepEnv<'_, impl EffectSink>) {
        self.note_event(Event::Marked(me, mark));
        env.pending.marked(me, mark);
    }
}

impl Instance {
    /// The lane of a message. Without lanes, all messages have the same one.
    #[inline]
    #[doc(hidden)]
    pub fn lane(&self, msg: Msg) -> Lane {
        self.machine.lane(msg)
    }

    #[doc(hidden)]
    pub fn has_connections(&self) -> bool {
        self.layers().connections.is_some()
    }

    /// Whether the protocol opens and closes connections itself.
    pub(crate) fn has_sockets(&self) -> bool {
        self.layers().connections.is_some_and(|connections| connections.is_explicit)
    }
}

/// The reset with which a node that is down answers a message, if that opens a connection.
#[doc(hidden)]
pub fn refusal_of(machine: &dyn Machine, msg: Msg) -> Option<Msg> {
    machine.refusal(msg).filter(|_| machine.lane(msg).kind == PacketKind::Syn)
}

/// The resets of the closes with unread data among the `performed` effects of a torn step. They are
/// the step's last effects, but belong to their closes.
#[doc(hidden)]
pub fn resets_of_closes(
    machine: &dyn Machine,
    effects: &[StepEffect],
    performed: usize,
) -> Vec<(NodeId, Msg)> {
    let packet = |effect: &StepEffect, kind: PacketKind| match *effect {
        StepEffect::Send(to, msg) if machine.lane(msg).kind == kind => Some((to, msg)),
        _ => None,
    };
    let lane = |(peer, msg): (NodeId, Msg)| (peer, machine.lane(msg).number);
    // A close is its FIN and one more effect. A crash between the two resets the open socket.
    let closes = effects[..performed.saturating_sub(1)].iter();
    let closed = Vec::from_iter(closes.filter_map(|it| packet(it, PacketKind::Fin)).map(lane));
    let resets = effects[performed..].iter().filter_map(|it| packet(it, PacketKind::Reset));
    resets.filter(|reset| closed.contains(&lane(*reset))).collect()
}

/// The resets that a crash sends, each with its receiver. `timers` are the node's armed timers, and
/// `interrupted` is the input that it was handling.
#[doc(hidden)]
pub fn resets_at_crash(
    machine: &dyn Machine,
    timers: impl Iterator<Item = Timer>,
    interrupted: Option<Input>,
) -> Vec<(NodeId, Msg)> {
    let reset_of_timer = |timer| machine.fault_timer(timer)?.reset;
    let mut resets = Vec::from_iter(timers.filter_map(reset_of_timer));
    // The interrupted input may belong to a connection that has no entry among the timers: a SYN
    // has not armed it yet, and a break has consumed it.
    let unarmed = match interrupted {
        Some(Input::Recv(from, msg)) => refusal_of(machine, msg).map(|reset| (from, reset)),
        Some(Input::Fired(timer)) => reset_of_timer(timer),
        _ => None,
    };
    let lane = |(peer, reset): &(NodeId, Msg)| (*peer, machine.lane(*reset).number);
    resets.extend(unarmed.filter(|new| resets.iter().all(|reset| lane(reset) != lane(new))));
    resets
}
