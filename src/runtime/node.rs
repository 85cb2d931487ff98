//! One node. It boots from its disk and then handles one input after the other. All inputs come
//! through one inbox: messages, timers and calls. The effects of a step happen in order, each
//! complete before the next one begins. A kill may come between any two.

use std::collections::{BTreeMap, VecDeque};
use std::future::pending;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::SeedableRng;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

use crate::protocol::{CallId, Chance, Choice, Chooser, Circumstances, Delay, NodeId, Outcome};
use crate::simulate::faults::fault_points;
use crate::simulate::timers::TimerModel;
use crate::world::{
    self, Budget, Input, Instance, Links, Machine, Model, Msg, Numbered, PacketKind, Ret, Sort,
    State, StepContext, StepEffect, Timer, TransitionKind, Words,
};

use super::call_ids::CallIds;
use super::client::ClientPort;
use super::disk::Disk;
use super::inbox::{Answer, Arrival, Inbox, Message, Request};
use super::observer::Observer;
use super::platform::{allow_preemption, race};
use super::tables::Held;
use super::time::{Clock, between, duration};
use super::timers::Timers;
use super::transport::Transport;

/// An estimate of the bytes that an input adds to the tables, besides its messages and saves.
const BYTES_PER_INPUT: usize = 512;

/// A deployed node renews its tables when they have grown by this many bytes.
const TABLE_BYTES: usize = 128 << 10;

/// Draws how many copies of a message set out from one node to another.
pub(super) type Copies = Arc<dyn Fn(NodeId, NodeId, Msg) -> u32 + Send + Sync>;

/// A node's environment.
#[derive(Clone)]
pub(super) struct NodeContext {
    pub(super) instance: Arc<Instance>,
    pub(super) me: NodeId,
    /// The folder for the files of its disk.
    pub(super) dir: PathBuf,
    pub(super) seed: u64,
    pub(super) clock: Clock,
    /// How far ahead this node's clock was when the world started.
    pub(super) skew: u32,
    /// Whether the protocol assumes a disk without a cache.
    pub(super) syncs_each_save: bool,
    /// How long timers take in a test; otherwise any time within their bounds.
    pub(super) timers: Option<TimerModel>,
    /// The losses and duplicates of a test with FIFO links.
    pub(super) fifo_faults: Option<Copies>,
    pub(super) log: Arc<dyn Observer>,
    pub(super) port: Arc<ClientPort>,
    pub(super) deployment: Option<Deployed>,
}

/// What only a deployed node has.
#[derive(Clone)]
pub(super) struct Deployed {
    /// Its real files, and what it knows of its earlier boots.
    pub(super) circumstances: Circumstances,
    /// The identifiers of the calls of its handle, if it has one.
    pub(super) ids: Option<Arc<CallIds>>,
    /// Whether it tells a line for each step.
    pub(super) tells_steps: bool,
}

struct Node {
    context: NodeContext,
    /// The model with the tables to which all numbers here refer.
    model: Arc<dyn Model>,
    machine: Box<dyn Machine>,
    state: State,
    disk: Disk,
    transport: Transport,
    inbox: Arc<Inbox>,
    timers: Timers,
    callers: BTreeMap<CallId, UnboundedSender<Answer>>,
    /// Messages that have overtaken others on a FIFO link and wait for them.
    early: BTreeMap<(NodeId, u64), Held<Msg>>,
    /// The epoch of the datagrams that this node sends and accepts: see `call_ids`. It changes only
    /// between two steps.
    epoch: u64,
    out: StepContext,
    clock: ChaCha8Rng,
}

/// Runs a node until it is killed or stopped.
///
/// # Errors
/// If its disk can't be used, or if a deployed node exits.
pub(super) async fn run(
    context: NodeContext,
    transport: Transport,
    inbox: Arc<Inbox>,
    mut arrivals: UnboundedReceiver<Arrival>,
) -> io::Result<()> {
    if context.log.listens(context.me) {
        Disk::lose_last_save(&context.dir, &context.me.to_string()).await?;
    }
    let mut node = boot(context, transport, inbox).await?;
    let mut waiting_calls = VecDeque::new();
    while let Some(arrival) = next_input(&mut arrivals, &mut waiting_calls, &node.transport).await {
        if let Arrival::Stop(result) = arrival {
            return result;
        }
        node.handle(arrival).await?;
        if node.context.deployment.is_some() {
            node.collect_garbage();
        }
    }
    Ok(())
}

/// Waits for a node's next input. While the transport has no room, calls wait in their order, and
/// the other inputs pass them.
async fn next_input(
    arrivals: &mut UnboundedReceiver<Arrival>,
    waiting_calls: &mut VecDeque<Arrival>,
    transport: &Transport,
) -> Option<Arrival> {
    loop {
        let has_calls = !waiting_calls.is_empty();
        let room = async {
            if !has_calls {
                pending::<()>().await;
            }
            transport.room().await;
            None
        };
        match race(room, async { Some(arrivals.recv().await) }).await {
            None => return waiting_calls.pop_front(),
            Some(Some(call @ Arrival::Call(..))) => waiting_calls.push_back(call),
            Some(other) => return other,
        }
    }
}

/// What a node draws from a random stream.
enum Purpose {
    ProtocolChoices = 0,
    TimerDelays = 1,
}

/// A separate random stream for each node, each of its boots, and each purpose.
fn stream(context: &NodeContext, purpose: Purpose) -> ChaCha8Rng {
    let boot = u64::from(context.log.boots(context.me));
    let mut rng = ChaCha8Rng::seed_from_u64(context.seed);
    rng.set_stream(boot << 16 | u64::from(context.me.0) << 8 | purpose as u64);
    rng
}

async fn boot(context: NodeContext, transport: Transport, inbox: Arc<Inbox>) -> io::Result<Node> {
    let (disk, saved) = Disk::open(&context.dir, &context.me.to_string()).await?;
    let model = inbox.tables.current();
    let chance = stream(&context, Purpose::ProtocolChoices);
    let now = context.log.clock_at_boot(context.me, context.clock.now());
    let mut out = StepContext::new(Chooser::new(Chance::Drawn(Box::new(chance))));
    out.clock = context.log.shown(context.me, now + context.skew);
    out.disk = match saved {
        Some(saved) => saved.disk(&*model)?,
        None => world::Disk::EMPTY,
    };
    let mut node = Node {
        state: State::new(context.me.0.into()),
        machine: model.live(context.instance.nodes(), true),
        model,
        disk,
        transport,
        inbox,
        timers: Timers::default(),
        callers: BTreeMap::new(),
        early: BTreeMap::new(),
        epoch: 0,
        out,
        clock: stream(&context, Purpose::TimerDelays),
        context,
    };
    node.raise_epoch(0).await?;
    node.run_handler(Input::Boot, 0);
    let Node { context, machine, out, .. } = &node;
    let now = logged_time(&context.instance, &**machine, now);
    context.log.boot(context.me, now, out);
    node.perform().await?;
    node.context.port.open(node.inbox.arrivals.clone());
    Ok(node)
}

/// The time of a step for the log, if anything can depend on it. Properties may read clocks up to
/// the horizon.
fn logged_time(instance: &Instance, machine: &dyn Machine, now: u32) -> Option<u32> {
    (machine.has_read_clock() || now <= instance.settings().horizon).then_some(now)
}

impl Node {
    /// Handles one input.
    async fn handle(&mut self, arrival: Arrival) -> io::Result<()> {
        match arrival {
            Arrival::Message(message) => self.take_message(message).await,
            Arrival::Epoch(epoch) => self.raise_epoch(epoch).await,
            Arrival::Timer(serial) => match self.timers.with_serial(serial) {
                Some(timer) => self.fire(timer).await,
                None => Ok(()),
            },
            Arrival::Fault(timer) if self.timers.is_due(timer) => self.fire(timer).await,
            Arrival::Call(Request { call, generation, op, drawn, may_begin }, answers) => {
                if may_begin.is_some_and(|may_begin| !may_begin()) {
                    return Ok(());
                }
                let _ = answers.send(Answer::Accepted);
                self.callers.insert(call, answers);
                self.epoch = self.epoch.max(generation);
                let op = op.number_in(&self.model);
                let kind = TransitionKind::Call(call, self.context.me, op);
                self.step_with(kind, Input::Call(call, op), &drawn, generation).await
            }
            Arrival::GiveUp(call) => {
                if !self.allows(Budget::Cancels) || !self.callers.contains_key(&call) {
                    return Ok(());
                }
                self.step(TransitionKind::Cancel(call), Input::Cancel(call)).await?;
                self.end(call, Outcome::Unknown);
                Ok(())
            }
            Arrival::Fault(_) | Arrival::Stop(_) => Ok(()),
        }
    }

    /// Renews the tables if they are mostly garbage, and copies the values that are still needed.
    fn collect_garbage(&mut self) {
        let bytes = self.inbox.tables.grow(BYTES_PER_INPUT);
        if bytes < TABLE_BYTES + BYTES_PER_INPUT * self.timers.len() {
            return;
        }
        let new = self.inbox.tables.renew();
        let old = std::mem::replace(&mut self.model, Arc::clone(&new));
        self.timers.renumber(|timer| old.move_to(&*new, timer));
        self.out.disk = old.move_to(&*new, self.out.disk);
        let moved = self.machine.move_nodes(self.state, &*new);
        (self.machine, self.state) = moved.expect("the machine is a running system");
    }

    /// Makes this node's epoch at least `epoch`, and at least the one that it has saved.
    async fn raise_epoch(&mut self, epoch: u64) -> io::Result<()> {
        let ids = self.context.deployment.as_ref().and_then(|it| it.ids.as_ref());
        self.epoch = match ids {
            Some(ids) => ids.raise_epoch(epoch).await?,
            None => self.epoch.max(epoch),
        };
        Ok(())
    }

    /// Fires an expired timer, unless it is a fault that may not happen now.
    async fn fire(&mut self, timer: Timer) -> io::Result<()> {
        let NodeContext { instance, log, me, .. } = &self.context;
        let is_rare = self.machine.is_rare(timer);
        let may_fire = match self.machine.fault_timer(timer) {
            Some(timer) => instance.fault_of(*me, timer).is_some_and(|it| log.take_due_fault(it)),
            None => !is_rare || self.allows(Budget::RareTimers),
        };
        if !may_fire {
            return Ok(());
        }
        self.timers.remove(timer);
        log.set_timer(*me, timer, None);
        let fires = |node, timer| match is_rare {
            true => TransitionKind::of_rare_timer(&*self.machine, node, timer),
            false => TransitionKind::Fire(node, timer),
        };
        self.step(fires(*me, timer), Input::Fired(timer)).await
    }

    fn allows(&self, fault: Budget) -> bool {
        self.context.log.allows(fault, &self.context.instance.settings().faults)
    }

    /// Handles a message, unless it is stale or has to wait for others.
    async fn take_message(&mut self, message: Message) -> io::Result<()> {
        let Message { from, number, epoch, msg, .. } = message;
        let epoch = epoch.unwrap_or(self.epoch);
        if epoch > self.epoch {
            self.raise_epoch(epoch).await?;
        }
        if epoch < self.epoch {
            if from != self.context.me {
                self.transport.send_epoch(from, self.epoch).await;
            }
            return Ok(());
        }
        if self.context.instance.settings().links != Links::Fifo {
            return self.receive(from, &msg).await;
        }
        // A lost message blocks its link forever, like one that stays in flight in the world.
        self.early.insert((from, number), msg);
        loop {
            let next = self.context.log.next_arrival(from, self.context.me);
            let Some(msg) = self.early.remove(&(from, next)) else { return Ok(()) };
            self.receive(from, &msg).await?;
        }
    }

    async fn receive(&mut self, from: NodeId, msg: &Held<Msg>) -> io::Result<()> {
        let msg = msg.number_in(&self.model);
        let opens = self.machine.lane(msg).kind == PacketKind::Syn;
        if !opens && !self.machine.has_socket(Some(self.state), msg) {
            self.context.log.discarded(from, self.context.me, msg);
            return Ok(());
        }
        let kind = TransitionKind::Deliver(from, self.context.me, msg);
        self.step(kind, Input::Recv(from, msg)).await
    }

    async fn step(&mut self, kind: TransitionKind, input: Input) -> io::Result<()> {
        self.step_with(kind, input, &[], 0).await
    }

    /// Takes a step. A call has a `generation`, and the workload's choices `drawn`, which come
    /// before those of the handler in the log.
    async fn step_with(
        &mut self,
        kind: TransitionKind,
        input: Input,
        drawn: &[Choice],
        generation: u64,
    ) -> io::Result<()> {
        let Node { context, out, timers, .. } = self;
        let now = context.clock.now();
        out.clock = context.log.shown(context.me, now + context.skew);
        out.begin_transition();
        out.chooser.choices.extend(drawn);
        out.timers.clear();
        if context.instance.stopwatches {
            out.timers.extend(timers.readings(context.clock));
        }
        self.run_handler(input, generation);
        let Node { context, machine, out, model, inbox, .. } = self;
        if let Some(deployment) = &context.deployment {
            if now == u32::MAX && machine.has_read_clock() {
                let reason = "the clock has reached its last value: restart the node";
                return Err(io::Error::other(reason));
            }
            if deployment.tells_steps {
                (inbox.tell)(&out.transition(kind, None).words(&**model));
            }
        }
        let now = logged_time(&context.instance, &**machine, now);
        context.log.begin(context.me, kind, now, out);
        self.perform().await
    }

    /// Runs the protocol's handler, with the named faults that are due.
    fn run_handler(&mut self, input: Input, generation: u64) {
        let NodeContext { log, me, deployment, .. } = &self.context;
        let mut step = match deployment {
            Some(deployment) => deployment.circumstances.clone(),
            None if self.machine.layers().affect_steps() => Circumstances::default(),
            None => {
                self.state = self.machine.handle(*me, self.state, input, &mut self.out, None);
                return;
            }
        };
        let boots = log.boots(*me);
        step.generation = generation;
        step.incarnation = step.incarnation.wrapping_add(boots as u16);
        step.lost_power = input == Input::Boot && (step.lost_power || log.lost_power(*me));
        if boots > 0 {
            step.injected = fault_points(&mut self.clock, &log.due_faults());
        }
        self.state = self.machine.handle(*me, self.state, input, &mut self.out, Some(&mut step));
        for point in step.happened() {
            self.out.faults.push(point);
            log.take_due_fault(point.fault);
        }
    }

    /// Performs the effects of a step in order. Before each, other tasks may run, and a kill may
    /// strike.
    async fn perform(&mut self) -> io::Result<()> {
        let mut effects = std::mem::take(&mut self.out.effects).into_iter();
        while let Some(effect) = effects.next() {
            allow_preemption().await;
            if self.context.log.stops_here(self.context.me) {
                // The supervisor is about to kill this machine. At the start it waits for the port.
                if self.context.log.is_in_first_boot(self.context.me) {
                    self.context.port.open(self.inbox.arrivals.clone());
                }
                pending::<()>().await;
            }
            self.perform_one(effect, effects.as_slice()).await?;
            self.context.log.performed(self.context.me);
        }
        self.context.log.finished(self.context.me);
        Ok(())
    }

    /// Performs an effect. `later` has the remaining effects of its step.
    async fn perform_one(&mut self, effect: StepEffect, later: &[StepEffect]) -> io::Result<()> {
        let me = self.context.me;
        match effect {
            StepEffect::Save(disk) => self.save(disk).await?,
            StepEffect::Sync => {
                self.disk.sync().await?;
                self.context.log.synced(me);
            }
            // Nothing arrives without a link. The check of the log reports the ill-formed step.
            StepEffect::Send(to, _) if !self.context.instance.links(me, to) => {}
            StepEffect::Send(to, msg) => {
                for _ in 0..self.copies(to, msg, later) {
                    self.send(to, msg).await?;
                }
            }
            // On madsim, the node has stopped before its exit.
            StepEffect::Exit => return Err(io::Error::other(format!("{me} has exited"))),
            StepEffect::Remark(_) => unreachable!("only an explanation makes remarks"),
            StepEffect::Arm(timer, delay) => self.arm(timer, delay),
            StepEffect::Disarm(timer) => {
                if self.timers.disarm(timer) {
                    self.context.log.set_timer(me, timer, None);
                }
            }
            StepEffect::Reply(call, outcome) => self.end(call, outcome),
            // Histories and monitors read items and marks from the log.
            StepEffect::Item(..) | StepEffect::Mark(_) => {}
        }
        Ok(())
    }

    async fn save(&mut self, disk: world::Disk) -> io::Result<()> {
        self.out.disk = disk;
        let bytes = self.model.write(Sort::Disk, disk.0);
        self.inbox.tables.grow(bytes.len());
        self.disk.save(&self.model.disk_types(disk), &bytes).await?;
        if self.context.syncs_each_save {
            self.disk.sync().await?;
        } else if self.model.layers().files.is_some() {
            // Simulated files have a page cache of their own, within each save.
            self.disk.sync().await?;
            self.context.log.saved_files(self.context.me, disk);
        } else {
            self.context.log.saved(self.context.me, disk);
        }
        Ok(())
    }

    /// How many copies of a message are sent: one, unless a test injects a fault into a FIFO link.
    fn copies(&self, to: NodeId, msg: Msg, later: &[StepEffect]) -> u32 {
        let NodeContext { me, fifo_faults, .. } = &self.context;
        match fifo_faults {
            Some(copies) if to != *me && !later.contains(&StepEffect::Send(to, msg)) => {
                copies(*me, to, msg)
            }
            _ => 1,
        }
    }

    async fn send(&mut self, to: NodeId, msg: Msg) -> io::Result<()> {
        let NodeContext { instance, log, me, .. } = &self.context;
        assert!(to.0 < instance.nodes(), "{me} sends a message to {to}, which does not exist");
        let number = log.next_sent(*me, to);
        if to == *me {
            let message = Message::new(to, Held::new(&self.model, msg), None);
            self.inbox.put(Arrival::Message(message.with(number, self.epoch)));
            log.arrived(to, to, msg);
        } else {
            let bytes = self.transport.send(&*self.model, to, msg, number, self.epoch).await?;
            self.inbox.tables.grow(bytes);
        }
        log.sent(*me, to);
        Ok(())
    }

    /// Ends a call, if it is open.
    fn end(&mut self, call: CallId, outcome: Outcome<Ret>) {
        if let Some(answers) = self.callers.remove(&call) {
            let _ = answers.send(Answer::Ended(outcome.map(|ret| Held::new(&self.model, ret))));
        }
    }

    fn arm(&mut self, timer: Timer, delay: Delay) {
        let NodeContext { instance, clock, timers, log, me, .. } = &self.context;
        let length = match timers {
            Some(model) => duration(instance, model.ticks(instance, delay, &mut self.clock)),
            None => between(&mut self.clock, clock.unit * delay.lo, clock.unit * delay.hi),
        };
        let due = self.timers.arm(timer, length, delay.hi, &self.inbox);
        log.set_timer(*me, timer, Some(due));
    }
}
