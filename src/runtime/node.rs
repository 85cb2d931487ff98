//! One node. It boots from its disk and then handles one input after the other. All inputs come
//! through one inbox: messages, timers and calls. The effects of a step happen in order, each
//! complete before the next one begins. A kill may come between any two.

use std::collections::BTreeMap;
use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::SeedableRng;
use tokio::sync::mpsc::{self, UnboundedSender};

use crate::protocol::{
    CallId, Chance, Choice, Chooser, Circumstances, Delay, NodeId, Outcome, Reading,
};
use crate::simulate::faults::fault_points;
use crate::simulate::timers::TimerModel;
use crate::world::{
    self, Budget, Input, Instance, Links, Machine, Msg, Numbered, PacketKind, Ret, Sort, State,
    StepContext, StepEffect, Timer, TransitionKind,
};

use super::client::ClientPort;
use super::disk::Disk;
use super::inbox::{Answer, Arrival, Inbox, Request, Tell};
use super::link_faults::FifoFaults;
use super::log::Log;
use super::platform::task::{self, JoinHandle, yield_now};
use super::platform::time::{self, Instant};
use super::time::{UNIT, between, duration};
use super::transport::Transport;

/// A node's environment.
pub(super) struct NodeContext {
    pub(super) instance: Arc<Instance>,
    pub(super) me: NodeId,
    /// The addresses of all nodes, including this one.
    pub(super) peers: Vec<SocketAddr>,
    /// The folder for the files of its disk.
    pub(super) dir: PathBuf,
    pub(super) seed: u64,
    /// When the world started, and how far ahead this node's clock was then.
    pub(super) born: Instant,
    pub(super) skew: u32,
    /// How long timers take in a test; otherwise any time within their bounds.
    pub(super) timers: Option<TimerModel>,
    /// The losses and duplicates of a test with FIFO links.
    pub(super) fifo_faults: Option<Arc<FifoFaults>>,
    pub(super) log: Arc<Log>,
    pub(super) port: Arc<ClientPort>,
    pub(super) tell: Tell,
    /// What only a deployed node has and knows: its real files, and its earlier boots.
    pub(super) deployment: Circumstances,
}

/// A timer that is running.
struct Armed {
    generation: u64,
    due: Instant,
    longest: u32,
    sleeper: JoinHandle<()>,
}

struct Node {
    context: NodeContext,
    machine: Box<dyn Machine>,
    state: State,
    disk: Disk,
    transport: Transport,
    inbox: UnboundedSender<Arrival>,
    timers: BTreeMap<Timer, Armed>,
    generation: u64,
    callers: BTreeMap<CallId, UnboundedSender<Answer>>,
    /// Messages that have overtaken others on a FIFO link and wait for them.
    early: BTreeMap<(NodeId, u64), Msg>,
    out: StepContext,
    clock: ChaCha8Rng,
}

/// Runs a node until it is killed.
///
/// # Errors
/// If its address or its disk can't be used, or if a deployed node exits.
pub(super) async fn run(context: NodeContext) -> io::Result<()> {
    let (inbox, mut arrivals) = mpsc::unbounded_channel();
    let (machine, tell) = (Arc::clone(&context.instance.machine), Arc::clone(&context.tell));
    let receiver = Inbox::new(machine, inbox.clone(), tell);
    let transport = Transport::bind(context.me, &context.peers, receiver).await?;
    if context.log.listens(context.me) {
        Disk::lose_last_save(&context.dir, &context.me.to_string()).await?;
    }
    let (disk, saved) = Disk::open(&context.dir, &context.me.to_string()).await?;
    let saved = match saved {
        Some(saved) => saved.disk(&*context.instance.machine)?,
        None => world::Disk::EMPTY,
    };
    let mut node = boot(context, disk, saved, transport, inbox).await?;
    while let Some(arrival) = arrivals.recv().await {
        node.handle(arrival).await?;
    }
    Ok(())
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

async fn boot(
    context: NodeContext,
    disk: Disk,
    saved: world::Disk,
    transport: Transport,
    inbox: UnboundedSender<Arrival>,
) -> io::Result<Node> {
    let chance = stream(&context, Purpose::ProtocolChoices);
    let clock = stream(&context, Purpose::TimerDelays);
    let now = context.log.clock_at_boot(context.me, elapsed(&context.instance, context.born));
    let mut out = StepContext::new(Chooser::new(Chance::Drawn(Box::new(chance))));
    out.clock = context.log.shown(context.me, now + context.skew);
    let machine = context.instance.machine.live(context.instance.nodes(), true);
    out.disk = saved;
    let mut node = Node {
        state: State::new(context.me.0.into()),
        context,
        machine,
        disk,
        transport,
        inbox: inbox.clone(),
        timers: BTreeMap::new(),
        generation: 0,
        callers: BTreeMap::new(),
        early: BTreeMap::new(),
        out,
        clock,
    };
    node.run_handler(Input::Boot);
    let Node { context, machine, out, .. } = &node;
    let now = logged_time(&context.instance, &**machine, now);
    context.log.boot(context.me, now, out);
    node.perform().await?;
    node.context.port.open(inbox);
    Ok(node)
}

/// The units of time since the world started; 0 in a scenario without clocks.
pub(super) fn elapsed(instance: &Instance, born: Instant) -> u32 {
    if !instance.timed() && instance.settings().horizon == 0 {
        return 0;
    }
    u32::try_from(born.elapsed().as_millis() / UNIT.as_millis()).unwrap_or(u32::MAX)
}

/// The time of a step for the log, if anything can depend on it. Properties may read clocks up to
/// the horizon.
fn logged_time(instance: &Instance, machine: &dyn Machine, now: u32) -> Option<u32> {
    (machine.has_read_clock() || now <= instance.settings().horizon).then_some(now)
}

impl Node {
    /// Handles one input.
    async fn handle(&mut self, arrival: Arrival) -> io::Result<()> {
        let me = self.context.me;
        match arrival {
            Arrival::Message(from, number, msg)
                if self.context.instance.settings().links == Links::Fifo =>
            {
                self.early.insert((from, number), msg);
                self.receive_in_order(from).await
            }
            Arrival::Message(from, _, msg) => self.receive(from, msg).await,
            Arrival::Timer(timer, generation) => {
                if self.timers.get(&timer).is_none_or(|armed| armed.generation != generation) {
                    return Ok(());
                }
                self.fire(timer).await
            }
            Arrival::Fault(timer) => {
                let is_ready = self.timers.get(&timer).is_some_and(|it| it.due <= Instant::now());
                if is_ready { self.fire(timer).await } else { Ok(()) }
            }
            #[cfg(not(madsim))]
            Arrival::Packet(from, packet) => self.receive(from, packet).await,
            Arrival::Call(Request { call, op, drawn }, answers) => {
                let _ = answers.send(Answer::Accepted);
                self.callers.insert(call, answers);
                self.step_after(&drawn, TransitionKind::Call(call, me, op), Input::Call(call, op))
                    .await
            }
            Arrival::GiveUp(call) => {
                if !self.allows(Budget::Cancels) || !self.callers.contains_key(&call) {
                    return Ok(());
                }
                self.step(TransitionKind::Cancel(call), Input::Cancel(call)).await?;
                self.end(call, Outcome::Unknown);
                Ok(())
            }
        }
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
        self.timers.remove(&timer);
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

    /// Handles the messages of a FIFO link, up to the first gap. A lost message blocks the link
    /// forever, like one that stays in flight in the world.
    async fn receive_in_order(&mut self, from: NodeId) -> io::Result<()> {
        loop {
            let next = self.context.log.next_arrival(from, self.context.me);
            let Some(msg) = self.early.remove(&(from, next)) else { return Ok(()) };
            self.receive(from, msg).await?;
        }
    }

    async fn receive(&mut self, from: NodeId, msg: Msg) -> io::Result<()> {
        let opens = self.machine.lane(msg).kind == PacketKind::Syn;
        if !opens && !self.machine.has_socket(Some(self.state), msg) {
            self.context.log.discarded(from, self.context.me, msg);
            return Ok(());
        }
        let kind = TransitionKind::Deliver(from, self.context.me, msg);
        self.step(kind, Input::Recv(from, msg)).await
    }

    async fn step(&mut self, kind: TransitionKind, input: Input) -> io::Result<()> {
        self.step_after(&[], kind, input).await
    }

    /// Takes a step. In the log, the workload's choices `drawn` come before those of the handler.
    async fn step_after(
        &mut self,
        drawn: &[Choice],
        kind: TransitionKind,
        input: Input,
    ) -> io::Result<()> {
        let now = elapsed(&self.context.instance, self.context.born);
        let Node { context, out, timers, .. } = self;
        out.clock = context.log.shown(context.me, now + context.skew);
        out.begin_transition();
        out.chooser.choices.extend(drawn);
        out.timers.clear();
        if context.instance.stopwatches {
            out.timers.extend(timers.iter().map(|(timer, armed)| (*timer, armed.reading())));
        }
        self.run_handler(input);
        let Node { context, machine, out, .. } = self;
        let now = logged_time(&context.instance, &**machine, now);
        context.log.begin(context.me, kind, now, out);
        self.perform().await
    }

    /// Runs the protocol's handler, with the named faults that are due.
    fn run_handler(&mut self, input: Input) {
        let NodeContext { log, me, deployment, .. } = &self.context;
        if !self.machine.layers().affect_steps() {
            self.state = self.machine.handle(*me, self.state, input, &mut self.out, None);
            return;
        }
        let (mut step, boots) = (deployment.clone(), log.boots(*me));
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
            yield_now().await;
            if self.context.log.stops_here(self.context.me) {
                if cfg!(not(madsim)) {
                    return Err(io::Error::other(format!("{} has exited", self.context.me)));
                }
                // The supervisor is about to kill this machine. At the start it waits for the port.
                if self.context.log.is_in_first_boot(self.context.me) {
                    self.context.port.open(self.inbox.clone());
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
        match effect {
            StepEffect::Save(disk) => {
                self.out.disk = disk;
                let model = &self.context.instance.machine;
                let (types, bytes) = (model.disk_types(disk), model.write(Sort::Disk, disk.0));
                self.disk.save(&types, &bytes).await?;
                // If the scenario has no lost saves, it assumes a disk without a cache.
                if self.context.instance.settings().faults.lost_saves == 0 {
                    self.disk.sync().await?;
                } else if model.layers().files.is_some() {
                    // Simulated files have a page cache of their own, within each save.
                    self.disk.sync().await?;
                    self.context.log.saved_files(self.context.me, disk);
                } else {
                    self.context.log.saved(self.context.me, disk);
                }
            }
            StepEffect::Sync => {
                self.disk.sync().await?;
                self.context.log.synced(self.context.me);
            }
            // Nothing arrives without a link. The check of the log reports the ill-formed step.
            StepEffect::Send(to, _) if !self.context.instance.links(self.context.me, to) => {}
            StepEffect::Send(to, msg) => {
                for _ in 0..self.copies(to, msg, later) {
                    self.send(to, msg).await;
                }
            }
            StepEffect::Exit => unreachable!("the node has stopped before its exit"),
            StepEffect::Remark(_) => unreachable!("only an explanation makes remarks"),
            StepEffect::Arm(timer, delay) => self.arm(timer, delay),
            StepEffect::Disarm(timer) => {
                if let Some(armed) = self.timers.remove(&timer) {
                    armed.sleeper.abort();
                    self.context.log.set_timer(self.context.me, timer, None);
                }
            }
            StepEffect::Reply(call, outcome) => self.end(call, outcome),
            // Histories and monitors read items and marks from the log.
            StepEffect::Item(..) | StepEffect::Mark(_) => {}
        }
        Ok(())
    }

    /// How many copies of a message are sent: one, unless a test injects a fault into a FIFO link.
    fn copies(&self, to: NodeId, msg: Msg, later: &[StepEffect]) -> u32 {
        let NodeContext { instance, log, me, fifo_faults, .. } = &self.context;
        match fifo_faults {
            Some(faults) if to != *me && !later.contains(&StepEffect::Send(to, msg)) => {
                faults.copies(instance, log, (*me, to, msg))
            }
            _ => 1,
        }
    }

    async fn send(&mut self, to: NodeId, msg: Msg) {
        let NodeContext { instance, log, me, .. } = &self.context;
        let number = log.next_sent(*me, to);
        if to == *me {
            let _ = self.inbox.send(Arrival::Message(to, number, msg));
            log.arrived(to, to, msg);
        } else {
            self.transport.send(&*instance.machine, to, number, msg).await;
        }
        log.sent(*me, to);
    }

    /// Ends a call, if it is open.
    fn end(&mut self, call: CallId, outcome: Outcome<Ret>) {
        if let Some(answers) = self.callers.remove(&call) {
            let _ = answers.send(Answer::Ended(outcome));
        }
    }

    fn arm(&mut self, timer: Timer, delay: Delay) {
        self.generation += 1;
        let (generation, inbox, name) = (self.generation, self.inbox.clone(), timer);
        let instance = &self.context.instance;
        let length = match &self.context.timers {
            Some(model) => duration(instance, model.ticks(instance, delay, &mut self.clock)),
            None => between(&mut self.clock, UNIT * delay.lo, UNIT * delay.hi),
        };
        let sleeper = task::spawn(async move {
            time::sleep(length).await;
            let _ = inbox.send(Arrival::Timer(name, generation));
        });
        let due = Instant::now() + length;
        self.context.log.set_timer(self.context.me, timer, Some(due));
        let armed = Armed { generation, due, longest: delay.hi, sleeper };
        if let Some(replaced) = self.timers.insert(timer, armed) {
            replaced.sleeper.abort();
        }
    }
}

impl Armed {
    /// The timer's remaining time in whole units.
    fn reading(&self) -> Reading {
        let left = self.due.saturating_duration_since(Instant::now());
        let left = u32::try_from(left.as_millis() / UNIT.as_millis()).unwrap_or(u32::MAX);
        Reading { lo: 0, hi: self.longest, shown: Some(left.min(self.longest)) }
    }
}
