//! The log of a run on madsim: the actions of its nodes, as actions of the world.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use tokio::sync::Notify;
use tokio::sync::mpsc::UnboundedSender;

use crate::protocol::named_fault::FaultId;
use crate::protocol::{Choice, NodeId};
use crate::simulate::faults::Releases;
use crate::world::{
    Budget, Budgets, CrashPoint, Disk, Input, Instance, Model, Msg, PageCache, Partition,
    StepContext, StepEffect, Timer, Transition, TransitionKind, exit_index, refusal_of,
    resets_at_crash, resets_of_closes,
};

use super::observer::Observer;
use super::timeline::{Event, InterruptedStep, TimedEvent};

/// Called with each action when it begins.
pub(super) type Sink = Box<dyn Fn(&Transition) + Send + Sync>;

/// A reset that a node which is down sends: its sender and receiver, its number on the link, and
/// the packet.
pub(super) type Reset = (NodeId, NodeId, u64, Msg);

/// The log of all nodes. Steps are in the order in which they began.
pub(super) struct Log {
    entries: Mutex<Entries>,
    /// Notified when a node listens, and when a partition ends.
    changed: Notify,
    /// The number of steady servers: the first nodes, which never fail.
    steady: u32,
    sink: Option<Sink>,
    machine: Arc<dyn Model>,
}

struct Entries {
    actions: Vec<Transition>,
    /// The events so far.
    timeline: Vec<TimedEvent>,
    /// The choices of the start: the clocks' skews, and then those of each node's first boot.
    start: Vec<Vec<u32>>,
    /// From which action on the units of some budgets may be spent.
    releases: Releases,
    nodes: Vec<Progress>,
    spent: Budgets,
    /// How many steps have begun.
    steps: u64,
    /// How many of the steps were messages that arrived.
    deliveries: u64,
    /// The planned crashes in the middle of a step: the first step that each may hit, and a random
    /// number that chooses the effect. The earliest is last.
    tears: Vec<(u64, u64)>,
    /// The named faults that happen at their next opportunities.
    due_faults: Vec<FaultId>,
    /// Where the network takes the resets of nodes that are down.
    resets: Option<UnboundedSender<Reset>>,
    /// Whether the faults have ended.
    calm: bool,
    furthest_jump: u32,
    /// The number of messages sent on each link.
    sent: BTreeMap<(NodeId, NodeId), u64>,
    /// The number of messages that have arrived on each link.
    arrived: BTreeMap<(NodeId, NodeId), u64>,
}

/// A node's progress.
#[derive(Clone, Default)]
struct Progress {
    /// The number of the node's boots.
    boots: u32,
    /// Whether the node's machine takes datagrams. It begins to do so before the node boots.
    listens: bool,
    up: bool,
    is_paused: bool,
    /// The step that is being performed.
    step: Option<Step>,
    /// The effects of the node's last step that a crash could tear, if the node has connections.
    effects: Vec<StepEffect>,
    /// The messages that the node's machine has, but that the node has not handled yet.
    waiting: Vec<(NodeId, Msg)>,
    /// The node's saves, as the world sees them.
    page_cache: PageCache,
    /// The save that the node's files hold after a power loss, if that is an unsynced one in the
    /// world: the runtime syncs what it finds at a boot, and the world does not.
    synced_at_boot: Option<Disk>,
    /// Whether the node's last save is not synced.
    unsynced: bool,
    /// Whether the last crash has lost what was not synced.
    loses_saves: bool,
    /// Whether the node's simulated files have changes that are not synced.
    has_unsynced_files: bool,
    /// Whether the node's next boot learns of a power loss.
    lost_power: bool,
    /// The time on the node's clock when its last step began, in units since the start.
    clock: u32,
    /// By how much the node's clock has jumped.
    jumped: i32,
    /// When each of the node's timers is due.
    timers: BTreeMap<Timer, Instant>,
}

impl Progress {
    /// Falls back to the save that the node's files hold after a power loss. Returns how many of
    /// the world's unsynced saves survive that; `None` if the node loses nothing.
    fn lose_power(&mut self) -> Option<u32> {
        let cache = &mut self.page_cache;
        let in_files = self.synced_at_boot.unwrap_or(cache.durable);
        if in_files == cache.contents() {
            return None;
        }
        let kept = (1..).zip(&cache.overwritten).find(|(_, disk)| **disk == in_files);
        let survivors = kept.map_or(0, |(survivors, _)| survivors);
        cache.lose_power(survivors);
        Some(survivors)
    }
}

#[derive(Clone, Copy)]
struct Step {
    /// The index of the step in the log.
    place: usize,
    effects: usize,
    performed: usize,
    /// The number of effects after which a planned crash comes.
    tears_after: Option<usize>,
    /// The number of effects after which the node exits.
    exits_after: Option<usize>,
}

impl Step {
    fn new(place: usize, out: &StepContext) -> Step {
        let exits_after = exit_index(&out.effects);
        let effects = exits_after.map_or(out.effects.len(), |exit| exit + 1);
        Step { place, effects, performed: 0, tears_after: None, exits_after }
    }

    /// The number of effects after which the node's process ends.
    fn stops_after(self) -> Option<usize> {
        self.tears_after.or(self.exits_after)
    }
}

impl Entries {
    /// Records that an event happens now.
    fn note(&mut self, event: Event) {
        self.timeline.push(TimedEvent { at: Instant::now(), event });
    }

    /// Records that a node has taken a message from its inbox.
    fn take_message(&mut self, from: NodeId, to: NodeId, msg: Msg) {
        *self.arrived.entry((from, to)).or_default() += 1;
        let waiting = &mut self.nodes[to.index()].waiting;
        if let Some(place) = waiting.iter().position(|waits| *waits == (from, msg)) {
            waiting.remove(place);
        }
    }

    /// Sends a reset for a node that is down.
    fn send_reset(&mut self, from: NodeId, to: NodeId, reset: Msg) {
        let sent = self.sent.entry((from, to)).or_default();
        if let Some(network) = &self.resets {
            let _ = network.send((from, to, *sent, reset));
        }
        *sent += 1;
    }
}

impl Log {
    /// A log that begins with the start of the world. The first nodes are present from the
    /// beginning.
    pub(super) fn new(instance: &Instance, skews: Vec<u32>, sink: Option<Sink>) -> Self {
        let nodes = instance.settings().nodes as usize;
        let there = nodes - (instance.settings().faults.joins as usize).min(nodes);
        let mut start = vec![skews];
        start.resize(1 + there, Vec::new());
        Log {
            entries: Mutex::new(Entries {
                actions: vec![TransitionKind::Start.into()],
                timeline: Vec::new(),
                start,
                releases: Releases::default(),
                nodes: vec![Progress::default(); nodes],
                spent: Budgets::default(),
                steps: 0,
                deliveries: 0,
                tears: Vec::new(),
                due_faults: Vec::new(),
                resets: None,
                calm: false,
                furthest_jump: 0,
                sent: BTreeMap::new(),
                arrived: BTreeMap::new(),
            }),
            changed: Notify::new(),
            steady: instance.steady,
            sink,
            machine: Arc::clone(&instance.machine),
        }
    }

    /// The number of effects after which a planned crash comes in the step that begins now.
    fn tears_after(&self, entries: &mut Entries, node: NodeId, effects: usize) -> Option<usize> {
        let steps = entries.steps;
        if effects == 0 || u32::from(node.0) < self.steady {
            return None;
        }
        let (_, chosen) = entries.tears.pop_if(|(first, _)| *first <= steps)?;
        usize::try_from(chosen % effects as u64).ok()
    }

    fn push_lost_arrival(&self, entries: &mut Entries, from: NodeId, to: NodeId, msg: Msg) {
        *entries.arrived.entry((from, to)).or_default() += 1;
        let refusal = refusal_of(&*self.machine, msg);
        // The model discards the other packets of a connection without an action.
        if refusal.is_some() || self.machine.has_socket(None, msg) {
            self.push(entries, TransitionKind::Deliver(from, to, msg).into());
        }
        if let Some(reset) = refusal {
            entries.send_reset(to, from, reset);
        }
    }

    fn push(&self, entries: &mut Entries, action: Transition) {
        entries.note(Event::Logged(entries.actions.len()));
        self.push_without_event(entries, action);
    }

    /// Logs an action without adding it to the timeline.
    fn push_without_event(&self, entries: &mut Entries, action: Transition) {
        if let Some(sink) = &self.sink {
            sink(&action);
        }
        entries.actions.push(action);
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock().expect("nobody panics while holding the lock")
    }
}

impl Observer for Log {
    fn boots(&self, node: NodeId) -> u32 {
        self.entries().nodes[node.index()].boots
    }

    fn listens(&self, node: NodeId) -> bool {
        let progress = &mut self.entries().nodes[node.index()];
        progress.listens = true;
        self.changed.notify_waiters();
        std::mem::take(&mut progress.loses_saves)
    }

    fn clock_at_boot(&self, node: NodeId, elapsed: u32) -> u32 {
        if self.boots(node) == 0 { 0 } else { elapsed }
    }

    fn shown(&self, node: NodeId, units: u32) -> u32 {
        units.saturating_add_signed(self.entries().nodes[node.index()].jumped)
    }

    fn boot(&self, node: NodeId, clock: Option<u32>, out: &StepContext) {
        let mut entries = self.entries();
        let progress = &mut entries.nodes[node.index()];
        progress.boots += 1;
        progress.up = true;
        progress.synced_at_boot = progress.page_cache.latest;
        let again = progress.boots > 1;
        if !again && 1 + node.index() < entries.start.len() {
            entries.start[1 + node.index()] = taken(&out.chooser.choices);
            entries.nodes[node.index()].step = Some(Step::new(0, out));
            return;
        }
        let kind = if again { TransitionKind::Restart(node) } else { TransitionKind::Join(node) };
        drop(entries);
        self.begin(node, kind, clock, out);
    }

    fn begin(&self, node: NodeId, kind: TransitionKind, clock: Option<u32>, out: &StepContext) {
        let mut entries = self.entries();
        let passed = clock.map_or(0, |clock| clock - entries.nodes[node.index()].clock);
        if passed > 0 {
            entries.nodes[node.index()].clock += passed;
            entries.furthest_jump = entries.furthest_jump.max(passed);
            let jump = TransitionKind::Jump(node, passed.cast_signed());
            self.push_without_event(&mut entries, jump.into());
        }
        if let TransitionKind::Deliver(from, to, msg) = kind {
            entries.take_message(from, to, msg);
            entries.deliveries += 1;
        }
        entries.spent.cancels += u32::from(matches!(kind, TransitionKind::Cancel(_)));
        entries.spent.rare_timers += u32::from(matches!(kind, TransitionKind::FireRare(..)));
        entries.steps += 1;
        let step = Step::new(entries.actions.len(), out);
        let tears_after = self.tears_after(&mut entries, node, step.effects);
        entries.nodes[node.index()].step = Some(Step { tears_after, ..step });
        if self.machine.layers().connections.is_some() {
            entries.nodes[node.index()].effects.clone_from(&out.effects);
        }
        self.push(&mut entries, out.transition(kind, None));
    }

    fn discarded(&self, from: NodeId, to: NodeId, msg: Msg) {
        self.entries().take_message(from, to, msg);
    }

    fn lost_power(&self, node: NodeId) -> bool {
        self.entries().nodes[node.index()].lost_power
    }

    fn due_faults(&self) -> Vec<FaultId> {
        self.entries().due_faults.clone()
    }

    fn take_due_fault(&self, fault: FaultId) -> bool {
        let due = &mut self.entries().due_faults;
        due.iter().position(|other| *other == fault).map(|place| due.remove(place)).is_some()
    }

    fn performed(&self, node: NodeId) {
        let step = &mut self.entries().nodes[node.index()].step;
        step.as_mut().expect("effects belong to a step").performed += 1;
    }

    fn finished(&self, node: NodeId) {
        self.entries().nodes[node.index()].step = None;
    }

    fn stops_here(&self, node: NodeId) -> bool {
        let step = self.entries().nodes[node.index()].step;
        step.is_some_and(|step| step.stops_after() == Some(step.performed))
    }

    fn is_in_first_boot(&self, node: NodeId) -> bool {
        self.entries().nodes[node.index()].step.is_some_and(|step| step.place == 0)
    }

    fn saved_files(&self, node: NodeId, disk: Disk) {
        self.entries().nodes[node.index()].has_unsynced_files =
            self.machine.has_unsynced_files(disk);
    }

    fn saved(&self, node: NodeId, disk: Disk) {
        let progress = &mut self.entries().nodes[node.index()];
        progress.page_cache.save(disk);
        progress.unsynced = true;
    }

    fn synced(&self, node: NodeId) {
        let progress = &mut self.entries().nodes[node.index()];
        progress.page_cache.sync();
        progress.synced_at_boot = None;
        progress.unsynced = false;
    }

    fn set_timer(&self, node: NodeId, timer: Timer, due: Option<Instant>) {
        let timers = &mut self.entries().nodes[node.index()].timers;
        match due {
            Some(due) => drop(timers.insert(timer, due)),
            None => drop(timers.remove(&timer)),
        }
    }

    fn allows(&self, fault: Budget, budgets: &Budgets) -> bool {
        let mut entries = self.entries();
        let spent = *entries.spent.of(fault);
        let is_released = entries.releases.allow(fault, spent, entries.actions.len() as u64);
        !entries.calm && spent < budgets.get(fault) && is_released
    }

    fn sent(&self, from: NodeId, to: NodeId) {
        *self.entries().sent.entry((from, to)).or_default() += 1;
    }

    fn next_sent(&self, from: NodeId, to: NodeId) -> u64 {
        self.entries().sent.get(&(from, to)).copied().unwrap_or(0)
    }

    fn next_arrival(&self, from: NodeId, to: NodeId) -> u64 {
        self.entries().arrived.get(&(from, to)).copied().unwrap_or(0)
    }

    fn arrived(&self, from: NodeId, to: NodeId, msg: Msg) {
        let mut entries = self.entries();
        if entries.nodes[to.index()].listens {
            entries.nodes[to.index()].waiting.push((from, msg));
        } else {
            self.push_lost_arrival(&mut entries, from, to, msg);
        }
    }
}

/// The supervisor's part.
impl Log {
    /// Plans crashes in the middle of steps: the first step that each may hit, and a random number.
    /// The earliest is last.
    pub(super) fn plan_tears(&self, tears: Vec<(u64, u64)>) {
        self.entries().tears = tears;
    }

    /// Plans when the budgets of losses, duplicates, cancels and rare timers become available.
    pub(super) fn plan_releases(&self, releases: Releases) {
        self.entries().releases = releases;
    }

    /// Makes a named fault due.
    pub(super) fn plan_named_fault(&self, fault: FaultId) {
        self.entries().due_faults.push(fault);
    }

    /// Says where the resets of nodes that are down go.
    pub(super) fn send_resets_to(&self, network: UnboundedSender<Reset>) {
        self.entries().resets = Some(network);
    }

    /// Whether a node crashes or exits in the step that it is performing.
    pub(super) fn is_to_stop(&self, node: NodeId) -> bool {
        self.entries().nodes[node.index()].step.is_some_and(|step| step.stops_after().is_some())
    }

    /// Whether a node exits in the step that it is performing.
    pub(super) fn is_to_exit(&self, node: NodeId) -> bool {
        self.entries().nodes[node.index()].step.is_some_and(|step| step.exits_after.is_some())
    }

    /// Logs that a node was killed: a crash between two steps, a torn step, or an exit. What it has
    /// not handled is lost, and so is what it has not synced, if it `loses_power`. If the node was
    /// down, it was only about to boot.
    pub(super) fn killed(&self, node: NodeId, loses_power: bool) {
        let entries = &mut *self.entries();
        let progress = &mut entries.nodes[node.index()];
        progress.listens = false;
        progress.is_paused = false;
        let timers = std::mem::take(&mut progress.timers).into_keys();
        let waiting = std::mem::take(&mut progress.waiting);
        let effects = std::mem::take(&mut progress.effects);
        if std::mem::take(&mut progress.up) {
            let step = progress.step.take().filter(|step| step.performed < step.effects);
            if step.is_some_and(|step| step.tears_after.is_none() && step.exits_after.is_some()) {
                progress.lost_power = false;
            } else {
                self.push_crash(entries, node, step, loses_power);
            }
            let interrupted = step.and_then(|step| match entries.actions[step.place].kind {
                TransitionKind::Deliver(from, _, msg) => Some(Input::Recv(from, msg)),
                TransitionKind::Break(_, timer) => Some(Input::Fired(timer)),
                _ => None,
            });
            let performed = step.map_or(usize::MAX, |step| step.performed).min(effects.len());
            let mut resets = resets_of_closes(&*self.machine, &effects, performed);
            resets.extend(resets_at_crash(&*self.machine, timers, interrupted));
            for (peer, reset) in resets {
                entries.send_reset(node, peer, reset);
            }
        }
        for (from, msg) in waiting {
            self.push_lost_arrival(entries, from, node, msg);
        }
    }

    fn push_crash(&self, entries: &mut Entries, node: NodeId, torn: Option<Step>, is_power: bool) {
        let progress = &mut entries.nodes[node.index()];
        let is_unsynced = std::mem::take(&mut progress.unsynced);
        let survivors = if is_unsynced && is_power { progress.lose_power() } else { None };
        progress.loses_saves = survivors.is_some();
        let cache = &progress.page_cache;
        let is_synced = cache.latest.is_none() && cache.overwritten.is_empty();
        let is_noticed = progress.has_unsynced_files || self.machine.layers().reports_power_loss;
        let loses_saves = survivors.is_some() || is_power && is_synced && is_noticed;
        // A boot that has no effect yet leaves its power loss to the next one.
        let is_idle_boot = torn.is_some_and(|step| {
            step.performed == 0
                && matches!(entries.actions[step.place].kind, TransitionKind::Restart(_))
        });
        progress.lost_power = loses_saves || progress.lost_power && is_idle_boot;
        entries.spent.crashes += 1;
        entries.spent.lost_saves += u32::from(loses_saves);
        let survivors = survivors.unwrap_or(0);
        if let Some(Step { place, performed, .. }) = torn {
            entries.spent.torn += 1;
            let kept = u16::try_from(performed).expect("a step has few effects");
            let action = &mut entries.actions[place];
            action.torn = Some(CrashPoint { kept, loses_saves });
            action.survivors = survivors;
        } else {
            let kind = TransitionKind::Crash(node, loses_saves);
            self.push(entries, Transition { survivors, ..kind.into() });
        }
    }

    /// Logs that a node's clock jumps.
    pub(super) fn jump(&self, node: NodeId, by: i32) {
        let mut entries = self.entries();
        entries.nodes[node.index()].jumped += by;
        entries.spent.jumps += 1;
        entries.furthest_jump = entries.furthest_jump.max(by.unsigned_abs());
        self.push(&mut entries, TransitionKind::Jump(node, by).into());
    }

    /// Records that a node pauses.
    pub(super) fn paused(&self, node: NodeId) {
        let mut entries = self.entries();
        let progress = &mut entries.nodes[node.index()];
        progress.is_paused = true;
        // A first boot is part of the start, and can't be moved.
        let step = progress.step.filter(|step| step.place > 0 && step.performed < step.effects);
        let step =
            step.map(|it| InterruptedStep { index: it.place, has_effects: it.performed > 0 });
        entries.note(Event::Pause(node, step));
    }

    /// Records that a node runs again, if it was paused.
    pub(super) fn resumed(&self, node: NodeId) {
        let mut entries = self.entries();
        if std::mem::take(&mut entries.nodes[node.index()].is_paused) {
            entries.note(Event::Resume(node));
        }
    }

    /// Records that a partition begins or ends.
    pub(super) fn partitioned(&self, partition: Option<Partition>) {
        self.entries().note(partition.map_or(Event::Heal, Event::Partition));
    }

    /// Takes the events so far.
    pub(super) fn take_timeline(&self) -> Vec<TimedEvent> {
        std::mem::take(&mut self.entries().timeline)
    }

    /// Logs that the network loses a message, by itself or because of a partition.
    pub(super) fn lost(&self, from: NodeId, to: NodeId, msg: Msg, is_cut_off: bool) {
        let mut entries = self.entries();
        let loss = TransitionKind::Lose(from, to, msg).into();
        if is_cut_off {
            let index = entries.actions.len();
            entries.note(Event::CutOff(index));
            self.push_without_event(&mut entries, loss);
        } else {
            entries.spent.losses += 1;
            self.push(&mut entries, loss);
        }
    }

    /// Logs that the network duplicates a message.
    pub(super) fn duplicated(&self, from: NodeId, to: NodeId, msg: Msg) {
        let mut entries = self.entries();
        entries.spent.duplicates += 1;
        self.push(&mut entries, TransitionKind::Duplicate(from, to, msg).into());
    }

    /// From now on no step is torn, no call is given up, and no rare timer or named fault
    /// happens.
    pub(super) fn end_faults(&self) {
        let mut entries = self.entries();
        entries.calm = true;
        entries.tears.clear();
        entries.due_faults.clear();
    }

    /// Whether a node runs.
    pub(super) fn is_up(&self, node: NodeId) -> bool {
        self.entries().nodes[node.index()].up
    }

    /// Whether a step of a node is being performed.
    pub(super) fn is_in_step(&self, node: NodeId) -> bool {
        self.entries().nodes[node.index()].step.is_some()
    }

    /// Whether a node has not joined yet.
    pub(super) fn is_absent(&self, node: NodeId) -> bool {
        let progress = &self.entries().nodes[node.index()];
        progress.boots == 0 && !progress.listens
    }

    /// Notified when a node listens, and when a partition ends.
    pub(super) fn changed(&self) -> &Notify {
        &self.changed
    }

    /// The faults that have happened. Only planned jumps count.
    pub(super) fn spent(&self) -> Budgets {
        self.entries().spent
    }

    /// How many messages nodes have received.
    pub(super) fn deliveries(&self) -> u64 {
        self.entries().deliveries
    }

    /// How many messages machines have, but have not handled yet.
    pub(super) fn waiting(&self) -> u64 {
        self.entries().nodes.iter().map(|progress| progress.waiting.len() as u64).sum()
    }

    /// The time on each node's clock when its last step began, without planned jumps.
    pub(super) fn clocks(&self) -> Vec<u32> {
        self.entries().nodes.iter().map(|progress| progress.clock).collect()
    }

    /// When each node's timers are due.
    pub(super) fn timers(&self) -> BTreeMap<(NodeId, Timer), Instant> {
        let entries = self.entries();
        let all = NodeId::all(u8::try_from(entries.nodes.len()).expect("there are few nodes"));
        let timers = all.zip(&entries.nodes).flat_map(|(node, progress)| {
            progress.timers.iter().map(move |(timer, due)| ((node, *timer), *due))
        });
        timers.collect()
    }

    /// Returns the whole log, and the asynchronous world that it must refine.
    pub(super) fn close(&self, instance: &Instance) -> (Vec<Transition>, Arc<Instance>) {
        let whole = self.so_far(instance);
        self.entries().actions.clear();
        whole
    }

    /// Returns the log so far and the world that it must refine, without closing the log.
    pub(super) fn so_far(&self, instance: &Instance) -> (Vec<Transition>, Arc<Instance>) {
        let entries = self.entries();
        let mut log = entries.actions.clone();
        log[0].choices = entries.start.concat();
        let spent = Budgets::spent(&log);
        let world = asynchronous(instance, spent, entries.furthest_jump);
        (log, Arc::new(world))
    }
}

/// The scenario's asynchronous instance, where every wait may take any time, with budgets
/// for the faults that happened. A pause is only slowness there, and a partition loses messages.
/// Clients are tasks of their own, so none makes a call in the step that ended its previous call.
fn asynchronous(instance: &Instance, mut spent: Budgets, jump: u32) -> Instance {
    let mut faults = instance.settings().faults;
    for budget in Budget::ALL {
        let own = faults.of(budget);
        *own = (*own).max(*spent.of(budget));
    }
    let settings = instance.settings().clone().untimed().with(|it| {
        it.delay = None;
        it.scale = 1;
        it.jump = jump;
        it.faults = faults;
    });
    Instance { eager: false, ..instance.with_settings(settings) }
}

fn taken(choices: &[Choice]) -> Vec<u32> {
    choices.iter().map(|choice| choice.taken).collect()
}
