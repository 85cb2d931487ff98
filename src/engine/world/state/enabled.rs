//! The enabled actions of a state, in a fixed order.

use crate::protocol::{CallId, NodeId};
use crate::world::base::Partition;
use crate::world::settings::{Budgets, Links};
use crate::world::step::{Input, Lane, PacketKind, Transition, TransitionKind};
use crate::world::system::{Part, Status};

use super::eager::may_free_client;
use super::global_state::World;
use super::offers::{Draws, Listing, NodeStep};
use super::pending::{Armed, InFlightMessage, PendingState};
use super::probe::Probe;
use super::topic::Topic;

/// Whether a message has to wait for the one before it, in the order in which a world keeps them.
/// On FIFO links it always does. On other links it does only if the two are equal and the first may
/// arrive now.
pub fn goes_after(links: Links, same_link: bool, same_message: bool, ready: bool) -> bool {
    same_link && (links == Links::Fifo || (same_message && ready))
}

/// Whether the second of two different messages on a FIFO link has to wait for the first.
#[inline]
pub(crate) fn stays_behind([before, own]: [Lane; 2]) -> bool {
    before.number == own.number && own.kind != PacketKind::Reset
}

/// Whether a message is the newest of equal messages on its link. `later` has the messages after
/// it, in the order in which a world keeps them. Network faults affect the newest one.
pub fn is_newest<'a>(
    flight: &InFlightMessage,
    later: impl IntoIterator<Item = &'a InFlightMessage>,
) -> bool {
    let link = |flight: &InFlightMessage| (flight.from, flight.to);
    let mut on_link = later.into_iter().take_while(|other| link(other) == link(flight));
    !on_link.any(|newer| newer.msg == flight.msg)
}

impl PendingState {
    /// Whether the message at index `n` is due, and waits for no other on its link.
    pub(crate) fn may_leave_link(&self, n: usize) -> bool {
        let flight = &self.flights[n];
        let waits_for = |before: &InFlightMessage| {
            let same_link = (before.from, before.to) == (flight.from, flight.to);
            let same_message = before.msg == flight.msg;
            let lanes = || [before, flight].map(|it| self.instance.lane(it.msg));
            goes_after(self.instance.link_order(), same_link, same_message, before.wait.ready())
                && (same_message || stays_behind(lanes()))
        };
        !(n > 0 && waits_for(&self.flights[n - 1])) && flight.wait.ready()
    }
}

impl World {
    /// All enabled actions in a fixed order: steps, then the passing of time and the ends of
    /// faults, then faults, and last the deliveries without effect.
    pub fn enabled_transitions(&self) -> Vec<Transition> {
        let mut actions = self.enabled_with_effect();
        actions.extend(self.no_op_deliveries());
        actions
    }

    /// Whether [`World::enabled_transitions`] has an action. A tick may be of any length that can
    /// pass now.
    pub fn can_take(&self, action: &Transition) -> bool {
        match action.kind {
            TransitionKind::Tick(ticks) => ticks <= self.ticks_possible(),
            _ => self.is_enabled_with_effect(action) || self.is_no_op(action),
        }
    }

    /// The first part of [`World::enabled_transitions`]: all actions but the no-op deliveries.
    pub(crate) fn enabled_with_effect(&self) -> Vec<Transition> {
        let mut actions = Vec::new();
        self.list_all(&mut actions);
        actions
    }

    /// Lists what is enabled about all topics.
    pub(crate) fn list_all(&self, actions: &mut impl Listing) {
        let flights = self.waiting.flights.len();
        for n in 0..flights {
            self.list_about(Topic::Arrival(n), actions);
        }
        for topic in Topic::all(self.system.instance.nodes(), self.system.clients.len()) {
            // `Partition` is the first fault of `Topic::all`. Message faults come before it.
            if topic == Topic::Partition {
                for n in 0..flights {
                    self.list_about(Topic::Link(n), actions);
                }
            }
            self.list_about(topic, actions);
        }
    }

    /// The enabled actions about one topic, in a fixed order.
    pub fn transitions_about(&self, topic: Topic, actions: &mut Vec<Transition>) {
        self.list_about(topic, actions);
    }

    /// Lists what is enabled about one topic.
    pub(crate) fn list_about(&self, topic: Topic, actions: &mut impl Listing) {
        match topic {
            Topic::Arrival(n) => self.add_deliveries(n, actions),
            Topic::Timers(node) => self.add_firings(node, false, actions),
            Topic::Call(client) => self.add_calls(client, actions),
            Topic::Time if self.ticks_left() > 0 && self.ticks_allowed() > 0 => {
                actions.push(TransitionKind::Tick(1).into());
            }
            Topic::Time => {}
            Topic::Heal if self.may_heal() => actions.push(TransitionKind::Heal.into()),
            Topic::Heal => {}
            Topic::Resume(node) => {
                self.system.seen.note(Part::Node(node));
                let mut pauses = self.waiting.pauses.iter();
                if pauses.any(|(paused, wait)| *paused == node && wait.ready()) {
                    self.add_with_eager_calls(TransitionKind::Resume(node).into(), actions);
                }
            }
            Topic::Restart(node) => {
                if self.system.node(node).status == Status::Down
                    && !self.system.is_permanently_down(node)
                {
                    self.add_steps(node, TransitionKind::Restart(node), Input::Boot, actions);
                }
            }
            Topic::Link(n) => self.add_link_faults(n, actions),
            Topic::Partition => self.add_partitions(actions),
            Topic::Faults(node) => self.add_node_faults(node, actions),
            Topic::Cancel(client) => self.add_cancels(client, actions),
        }
    }

    /// Whether an action is enabled and is not a no-op delivery. An action of another
    /// configuration, with a node that this one does not have, is not enabled.
    pub fn is_enabled_with_effect(&self, action: &Transition) -> bool {
        self.offers_of(action).iter().any(|offer| self.is_action_of(offer, action))
    }

    /// The topics of an action. There are several if equal messages are in flight.
    pub(crate) fn topics_of(&self, kind: TransitionKind) -> impl Iterator<Item = Topic> {
        use TransitionKind::*;
        let is_subject = move |flight: &InFlightMessage| match kind {
            Deliver(from, to, msg) | Lose(from, to, msg) | Duplicate(from, to, msg) => {
                flight.what() == (from, to, msg)
            }
            _ => false,
        };
        let flights =
            self.waiting.flights.iter().enumerate().filter(move |(_, flight)| is_subject(flight));
        let messages = flights.map(move |(n, _)| match kind {
            Deliver(..) => Topic::Arrival(n),
            _ => Topic::Link(n),
        });
        let client =
            |call: CallId| (!self.system.clients.is_empty()).then(|| self.system.client_of(call));
        let other = match kind {
            Start | Deliver(..) | Lose(..) | Duplicate(..) => None,
            Tick(_) => Some(Topic::Time),
            Fire(node, _) => Some(Topic::Timers(node)),
            Call(call, ..) => client(call).map(Topic::Call),
            Cancel(call) => client(call).map(Topic::Cancel),
            Partition(_) => Some(Topic::Partition),
            Heal => Some(Topic::Heal),
            Restart(node) => Some(Topic::Restart(node)),
            Resume(node) => Some(Topic::Resume(node)),
            FireFault(node, _) | Break(node, _) => Some(Topic::Faults(node)),
            Crash(node, _) | Join(node) | Pause(node) | Jump(node, _) | FireRare(node, _) => {
                Some(Topic::Faults(node))
            }
        };
        messages.chain(other)
    }

    fn partition(&self) -> Option<Partition> {
        if self.system.instance.budgets().partitions > 0 {
            self.system.seen.note(Part::Partition);
        }
        self.system.partition
    }

    /// Whether there is a partition that may end now.
    pub(crate) fn may_heal(&self) -> bool {
        self.ends_partition() && self.waiting.links.heals == 0
    }

    /// Whether there is a partition that does not last for ever.
    pub(crate) fn ends_partition(&self) -> bool {
        self.partition().is_some() && !self.system.instance.settings().lasting
    }

    /// Whether an action is enabled that is not a fault.
    pub fn can_go_on(&self) -> bool {
        let topics = || {
            let all = Topic::all(self.system.instance.nodes(), self.system.clients.len());
            all.take_while(|topic| !topic.is_fault())
        };
        // These come last: a workload may have very many choices that all call a node that is down.
        let is_drawn =
            |topic: &Topic| matches!(topic, Topic::Call(n) if self.system.workload_chooses(*n));
        let mut ordered = topics().filter(|it| !is_drawn(it)).chain(topics().filter(is_drawn));
        if ordered.any(|topic| !self.offers_about(topic, Draws::First).is_empty()) {
            return true;
        }
        // A search may put repeatable messages into a FIFO queue. Such a state is never a deadlock:
        // the state without them is the one to check.
        let has_repeatable = self.waiting.flights.iter().any(|flight| flight.wait.stands());
        (has_repeatable && self.system.instance.has_fifo_queues())
            || self.deliverable().any(|flight| self.delivery_has_effect(flight))
    }

    /// Whether a call is open and only faults are enabled.
    pub fn is_deadlock(&self) -> bool {
        self.system.clients.iter().any(|client| client.open.is_some()) && !self.can_go_on()
    }

    /// Adds the deliveries of the message at index `n`, except the no-op deliveries.
    fn add_deliveries(&self, n: usize, actions: &mut impl Listing) {
        if !self.may_arrive(n) {
            return;
        }
        let InFlightMessage { from, to, msg, .. } = self.waiting.flights[n];
        let kind = TransitionKind::Deliver(from, to, msg);
        if self.system.node(to).status != Status::Down {
            self.add_steps(to, kind, Input::Recv(from, msg), actions);
        } else if !self.may_stay(from, to) {
            // The crashed receiver loses the message. If it may stay, that is a no-op delivery.
            actions.push(kind.into());
        }
    }

    /// Adds the firings of a node's timers that are due: of the rare timers, or of all others.
    fn add_firings(&self, node: NodeId, are_rare: bool, actions: &mut impl Listing) {
        let is_up = self.system.node(node).status == Status::Up;
        let fires = |node, timer| match are_rare {
            true => TransitionKind::of_rare_timer(self.system.instance.machine(), node, timer),
            false => TransitionKind::Fire(node, timer),
        };
        for Armed { timer, wait, .. } in self.waiting.timers_of(node) {
            if is_up
                && wait.ready()
                && self.system.instance.machine.is_rare(*timer) == are_rare
                && (!are_rare || self.system.may_fire_rare(node, *timer))
            {
                self.add_steps(node, fires(node, *timer), Input::Fired(*timer), actions);
            }
        }
    }

    /// Adds the cancellation of client `n`'s open call, if its patience is over.
    fn add_cancels(&self, n: usize, actions: &mut impl Listing) {
        let system = &self.system;
        if system.instance.budgets().cancels == 0 {
            return;
        }
        system.seen.note(Part::Calls);
        let (client, patience) = (&system.clients[n], self.waiting.patience[n]);
        let Some((call, node)) = client.open else { return };
        if !patience.is_some_and(|wait| wait.ready()) {
            return;
        }
        system.seen.note(Part::Left);
        if system.spendable().cancels > 0 && system.node(node).status == Status::Up {
            self.add_steps(node, TransitionKind::Cancel(call), Input::Cancel(call), actions);
        }
    }

    /// The messages that may arrive now, with equal ones listed once.
    pub(crate) fn deliverable(&self) -> impl Iterator<Item = &InFlightMessage> {
        let flights = &self.waiting.flights;
        (0..flights.len()).filter(|n| self.may_arrive(*n)).map(|n| &flights[n])
    }

    /// Whether the message at index `n` can be delivered now.
    pub(crate) fn may_arrive(&self, n: usize) -> bool {
        let flight = &self.waiting.flights[n];
        self.waiting.may_leave_link(n)
            && !self.system.node(flight.to).status.is_deaf()
            && !self.is_held(flight)
    }

    /// Adds the loss and the duplication of the message at index `n`, within the budgets.
    fn add_link_faults(&self, n: usize, actions: &mut impl Listing) {
        let (flights, system) = (&self.waiting.flights, &self.system);
        let budgets = &system.instance.settings().faults;
        if budgets.losses | budgets.duplicates == 0 {
            return;
        }
        let InFlightMessage { from, to, msg, wait } = flights[n];
        // Losing or duplicating a repeatable message changes nothing, and a message from a node to
        // itself does not cross the network.
        let later = flights[n + 1..].iter().filter(|later| !later.wait.stands());
        if from == to || wait.stands() || !is_newest(&flights[n], later) {
            return;
        }
        if !system.instance.settings().link_may_fail(from, to) {
            return;
        }
        system.seen.note(Part::Left);
        if system.spendable().losses > 0 {
            actions.push(TransitionKind::Lose(from, to, msg).into());
        }
        if system.spendable().duplicates > 0 {
            actions.push(TransitionKind::Duplicate(from, to, msg).into());
        }
    }

    /// Adds every partition that may begin now.
    fn add_partitions(&self, actions: &mut impl Listing) {
        let instance = &self.system.instance;
        if instance.budgets().partitions == 0 || self.partition().is_some() {
            return;
        }
        self.system.seen.note(Part::Left);
        if self.system.spendable().partitions > 0 {
            let mut partitions =
                Partition::all(&instance.settings().partition_kinds, instance.nodes());
            instance.retain_targeted(&mut partitions);
            actions.extend(partitions.into_iter().map(|cut| TransitionKind::Partition(cut).into()));
        }
    }

    /// Adds a node's crashes, pause, late join, clock jumps and rare timers, within the budgets.
    fn add_node_faults(&self, node: NodeId, actions: &mut impl Listing) {
        let (system, left) = (&self.system, &self.system.spendable());
        let Budgets { crashes, pauses, jumps, joins, rare_timers, .. } = system.instance.budgets();
        // Without these budgets, the list does not depend on the state, and no part is noted.
        if crashes | pauses | jumps | joins | rare_timers == 0 && !system.has_layers {
            return;
        }
        system.seen.note(Part::Left);
        let status = system.node(node).status;
        let may_fail = system.instance.may_fail(node);
        if may_fail && matches!(status, Status::Up | Status::Paused) && left.crashes > 0 {
            self.add_with_eager_calls(TransitionKind::Crash(node, false).into(), actions);
            if left.lost_saves > 0 && system.is_exposed_to_power_loss(node) {
                // A power loss is one action for each number of unsynced saves that survive it.
                for survivors in 0..=system.survivors_max(node, &[]) {
                    let loss = Transition { survivors, ..TransitionKind::Crash(node, true).into() };
                    self.add_with_eager_calls(loss, actions);
                }
            }
        }
        if may_fail && system.may_lose_power_while_down(node) {
            let loss =
                |survivors| Transition { survivors, ..TransitionKind::Crash(node, true).into() };
            actions.extend((0..=system.survivors_max(node, &[])).map(loss));
        }
        if may_fail && status == Status::Up && left.pauses > 0 {
            actions.push(TransitionKind::Pause(node).into());
        }
        if status == Status::Absent && left.joins > 0 {
            self.add_steps(node, TransitionKind::Join(node), Input::Boot, actions);
        }
        let jump = system.instance.settings().jump.cast_signed();
        if may_fail && left.jumps > 0 && jump > 0 && status != Status::Absent {
            let jumps = (-jump..=jump).filter(|by| *by != 0);
            actions.extend(jumps.map(|by| TransitionKind::Jump(node, by).into()));
        }
        if left.rare_timers > 0 || !system.named_left.is_empty() {
            self.add_firings(node, true, actions);
        }
    }

    /// Adds the step of a node for an event.
    fn add_steps(
        &self,
        node: NodeId,
        kind: TransitionKind,
        input: Input,
        actions: &mut impl Listing,
    ) {
        self.add_step(NodeStep::new(kind, node, input), actions);
    }

    /// Adds a step once for each list of choices, unless the list takes it as a whole.
    pub(crate) fn add_step(&self, step: NodeStep, actions: &mut impl Listing) {
        if actions.takes_step(&step) {
            return;
        }
        if self.system.has_layers && step.may_fail {
            for probe in self.probes_with_faults(step.node, step.input) {
                self.add_outcomes(&step, &probe, actions);
            }
        } else {
            for probe in self.probes(step.node, step.input) {
                self.add_outcomes(&step, &probe, actions);
            }
        }
    }

    /// Adds a step with the choices of a probe, unless it is a no-op delivery. If crashes may tear
    /// steps, also adds it for each prefix of its effects.
    pub(crate) fn add_outcomes(&self, step: &NodeStep, probe: &Probe, actions: &mut impl Listing) {
        let NodeStep { kind, node, .. } = *step;
        if let TransitionKind::Deliver(from, to, _) = kind
            && !probe.changes()
            && self.may_stay(from, to)
        {
            return;
        }
        let are_faults_possible = || step.may_fail && self.can_afford(step.input, &probe.faults);
        if !probe.faults.is_empty() && !are_faults_possible() {
            return;
        }
        let whole = || Transition {
            choices: [&step.drawn[..], &probe.taken].concat(),
            faults: probe.faults.clone(),
            ..kind.into()
        };
        if may_free_client(step.input, &probe.effects) {
            self.add_with_eager_calls(whole(), actions);
        } else {
            actions.push(whole());
        }
        if !step.may_fail {
            return;
        }
        for torn in self.system.crash_points(node, &probe.effects) {
            let performed = &probe.effects[..torn.kept.into()];
            let survivors_max =
                if torn.loses_saves { self.system.survivors_max(node, performed) } else { 0 };
            for survivors in 0..=survivors_max {
                let action = Transition { torn: Some(torn), survivors, ..whole() };
                self.add_with_eager_calls(action, actions);
            }
        }
    }
}
