//! The runtime on madsim: one simulated machine for each node, one for the network between them,
//! and a supervisor that injects the faults that the scenario's budgets allow.
//!
//! The plan of the faults is the simulator's. They happen while the clients make their calls, and
//! in many runs also afterwards. Then everything heals, and the clients get time to finish.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use madsim::runtime::{Handle, NodeHandle, Runtime};
use madsim::task::{self, JoinHandle};
use madsim::time::{Duration, Instant, sleep, timeout};
use rand_chacha::ChaCha8Rng;
use tokio::sync::Semaphore;
use tokio::sync::mpsc::{self, UnboundedReceiver};

use crate::process;
use crate::protocol::named_fault::FaultId;
use crate::protocol::{CallId, NodeId};
use crate::simulate::faults::{
    Plan, Planned, below, chance, down_ticks, jump, partition_ticks, patience_ticks, pause_ticks,
    pick, victim,
};
use crate::simulate::run::{
    events_afterwards, events_for, events_until_done, has_waited_enough, window,
};
use crate::simulate::streams::stream;
use crate::simulate::timers::TimerModel;
use crate::world::refine::refined_path;
use crate::world::{
    Budgets, Instance, Interval, Prospect, Settings, Timer, Transition, TransitionKind, World,
};

use super::client::{Client, ClientPort, Randomness};
use super::inbox::{Arrival, Inbox};
use super::link_faults::{Rates, fifo_faults};
use super::log::Log;
use super::network::{self, Network};
use super::node::{self, Copies, NodeContext};
use super::observer::Observer;
use super::peers::Peers;
use super::tables::Tables;
use super::time::{Clock, UNIT, duration};
use super::timeline::TimedEvent;
use super::transport::Transport;

/// The random streams of the supervisor: above those of all nodes.
const FAULTS: u64 = 1 << 60;
const SKEWS: u64 = FAULTS + 1;
const NETWORK: u64 = FAULTS + 2;
const TIMERS: u64 = FAULTS + 3;
const CLIENTS: u64 = FAULTS + 4;
const FIFO_LINKS: u64 = FAULTS << 1;
const WORKLOADS: u64 = FIFO_LINKS + 1;

/// The number of time units without an action, after the last timer is due, that ends a run.
const SILENCE: u32 = 100_000;

/// Replaces `SILENCE` if no message is in flight. A client's think time is shorter than this.
const IDLE: u32 = 10;

/// The number of actions without an invocation or a response that ends a run.
pub(super) const ACTIONS_WAITED: u64 = 20_000;

/// The result of one run on madsim.
pub(crate) struct ClusterRun {
    /// The actions of the nodes in the order in which they began, starting with the initial action.
    pub log: Vec<Transition>,
    /// The instance of the asynchronous model that the log must refine.
    pub world: Arc<Instance>,
    /// Whether every client finished.
    pub finished: bool,
    /// The numbers of messages and faults.
    pub counters: Counters,
    /// What the log does not tell of the end.
    pub(super) end: End,
    /// When the run began.
    pub(super) born: Instant,
    /// The times of the actions, and the pauses and partitions.
    pub(super) timeline: Vec<TimedEvent>,
}

/// The times at the end of a run.
pub(super) struct End {
    /// The scenario's own world, in which time may pass.
    pub(super) instance: Arc<Instance>,
    /// For how many units the clocks have run.
    pub(super) units: u32,
    /// For how many units each node's clock had run when its last step began.
    pub(super) clocks: Vec<u32>,
    /// The remaining ticks of each armed timer.
    pub(super) timers: BTreeMap<(NodeId, Timer), u32>,
    /// What becomes of the calls that are still open.
    pub(super) prospect: Prospect,
}

impl End {
    /// The last world of the log, where time passes if it does so in the scenario.
    pub(super) fn in_time(&self, world: World) -> World {
        if !self.instance.timed() {
            return world;
        }
        world.in_time(&self.instance, (self.units, &self.clocks), |node, timer| {
            let ticks = self.timers.get(&(node, timer)).copied().unwrap_or(0);
            let is_rare = self.instance.machine.is_rare(timer);
            Interval { lo: ticks, hi: if is_rare { Interval::FOREVER } else { ticks } }
        })
    }
}

/// The numbers of messages and faults of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Messages that nodes received, including those from themselves.
    pub deliveries: u64,
    /// The number of faults of each kind.
    pub faults: Budgets,
}

/// What ends a fault, or comes later for another reason.
#[derive(Clone, Copy)]
enum Later {
    Restart(NodeId),
    Resume(NodeId),
    Heal,
    GiveUp(NodeId, CallId),
}

/// Runs a scenario's nodes and clients on madsim from a seed, with fault injection, and returns the
/// log. It checks no properties: see [`hosted`](super::hosted()).
pub(crate) fn run_cluster(instance: &Arc<Instance>, seed: u64) -> ClusterRun {
    // Each run has its own table of values, which is dropped with it.
    let instance = instance.without_values();
    // Runs in a new thread: only there can madsim make the standard library's thread-local state
    // deterministic.
    let thread = crate::process::stack::builder().spawn(move || {
        let mut config = madsim::Config::default();
        // The machine of the network delays the messages.
        config.net.send_latency = Duration::from_micros(1)..Duration::from_micros(2);
        let runtime = Runtime::with_seed_and_config(seed, config);
        let handle = runtime.handle().clone();
        runtime.block_on(async { Cluster::new(instance, seed, handle).await.run().await })
    });
    let thread = thread.expect("a thread starts");
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Runs a node on its machine, until that is killed.
async fn run_node(context: NodeContext, peers: Arc<Peers>) -> std::io::Result<()> {
    let tables = Tables::new(Arc::clone(&context.instance.machine));
    // The log knows of each message that a machine has, so none may wait in its socket.
    let (inbox, arrivals) = Inbox::new(tables, Semaphore::MAX_PERMITS, Arc::new(|_| {}));
    let transport = Transport::datagrams(peers, Arc::clone(&inbox)).await?;
    node::run(context, transport, inbox, arrivals).await
}

/// All machines and their supervisor.
struct Cluster {
    instance: Arc<Instance>,
    seed: u64,
    handle: Handle,
    network: Arc<Network>,
    fifo_faults: Option<Copies>,
    router: NodeHandle,
    born: Instant,
    skews: Vec<u32>,
    timers: TimerModel,
    log: Arc<Log>,
    /// The actions, as they are logged.
    actions: UnboundedReceiver<TransitionKind>,
    ports: Vec<Arc<ClientPort>>,
    machines: Vec<Option<NodeHandle>>,
    rng: ChaCha8Rng,
    plan: Plan,
    /// How many actions have happened, including the start.
    happened: u64,
    later: BTreeMap<(Instant, usize), Later>,
    planned: usize,
    pauses: u32,
    partitions: u32,
    joins: u32,
}

impl Cluster {
    async fn new(instance: Arc<Instance>, seed: u64, handle: Handle) -> Self {
        let nodes = instance.settings().nodes as usize;
        let skewed = if instance.settings().skew > 0 { nodes } else { 0 };
        let mut rng = stream(seed, SKEWS);
        let skew = u64::from(instance.settings().skew) + 1;
        let skews: Vec<_> =
            (0..skewed).map(|_| u32::try_from(below(&mut rng, skew)).unwrap_or(0)).collect();
        let (tell, actions) = mpsc::unbounded_channel();
        let sink = Box::new(move |action: &Transition| {
            let _ = tell.send(action.kind);
        });
        let log = Arc::new(Log::new(&instance, skews.clone(), Some(sink)));
        let mut rng = stream(seed, FAULTS);
        let plan = Plan::draw(&mut rng, instance.settings(), window(&instance, seed));
        let plan = plan.with_named_faults(&mut rng, &instance);
        log.plan_releases(plan.releases.clone());
        let router = handle.create_node().name("network").ip(network::ADDRESS).build();
        let Plan { losses_in_1000, duplicates_in_1000, .. } = plan;
        let rates = Rates { losses_in_1000, duplicates_in_1000 };
        let (world, shared) = (Arc::clone(&instance), Arc::clone(&log));
        let network = router.spawn(Network::start(world, shared, rates, stream(seed, NETWORK)));
        Cluster {
            network: network.await.expect("it is not cancelled").expect("a machine has a network"),
            fifo_faults: fifo_faults(
                Arc::clone(&instance),
                Arc::clone(&log),
                rates,
                stream(seed, FIFO_LINKS),
            ),
            router,
            log,
            actions,
            ports: (0..nodes).map(|_| Arc::new(ClientPort::new())).collect(),
            machines: vec![None; nodes],
            born: Instant::now(),
            timers: TimerModel::draw(&mut stream(seed, TIMERS)),
            instance,
            seed,
            handle,
            skews,
            rng,
            plan,
            happened: 1,
            later: BTreeMap::new(),
            planned: 0,
            pauses: 0,
            partitions: 0,
            joins: 0,
        }
    }

    /// Starts the world, injects faults, heals them, and waits for the clients.
    async fn run(mut self) -> ClusterRun {
        let Settings { nodes, ref faults, .. } = *self.instance.settings();
        let first = nodes - faults.joins.min(nodes);
        for node in NodeId::all(u8::try_from(first).expect("parameters are validated")) {
            self.build(node);
        }
        // Waits until all first nodes are up: the world's start is one action without faults.
        for port in &self.ports[..first as usize] {
            port.opened().await;
        }
        self.kill_exiting_nodes().await;
        let tears = std::mem::take(&mut self.plan.tears);
        let tears = tears.into_iter().map(|step| (step, below(&mut self.rng, u64::MAX)));
        self.log.plan_tears(tears.collect());
        let clients_run = self.start_clients();
        let is_done = || clients_run.iter().all(JoinHandle::is_finished);
        let most = events_until_done(&self.instance);
        let any = below(&mut self.rng, first.into());
        self.planned_faults(NodeId(u8::try_from(any).expect("few nodes"))).await;
        if clients_run.is_empty() {
            // The faults end soon, but not before they can hit what the first boots have sent. On
            // madsim, each wait on the way to the network takes a millisecond.
            self.end_steps().await;
            sleep(Duration::from_millis(10)).await;
        }
        self.go_on(most, |cluster| cluster.plan.by_step.is_empty() && is_done()).await;
        self.fill_window().await;
        self.heal_all().await;
        let in_flight = self.network.in_flight() + self.log.waiting();
        self.go_on(most + events_for(in_flight), |_| is_done()).await;
        let prospect = self.wait_for_calls(most, &is_done).await;
        let finished = is_done();
        if finished {
            self.go_on(events_afterwards(&self.instance), |_| false).await;
        }
        clients_run.iter().for_each(JoinHandle::abort);
        self.end_steps().await;
        let run = self.report(finished, prospect);
        self.shut_down().await;
        run
    }

    /// Goes on with faults to the end of the run's window, if it has one, and after the last reply.
    async fn fill_window(&mut self) {
        let Some(window) = self.plan.window else { return };
        let end = window.events.max(self.happened + events_afterwards(&self.instance));
        loop {
            self.go_on(end.saturating_sub(self.happened), |_| false).await;
            // Nothing happens any more that could bring the run to the step of this fault.
            let Some((_, due)) = self.plan.by_step.pop() else { return };
            let any = below(&mut self.rng, self.instance.nodes().into());
            for fault in due {
                self.fault(fault, NodeId(u8::try_from(any).expect("few nodes"))).await;
            }
        }
    }

    /// Waits until no node is in a step. Then the log has everything that has happened.
    async fn end_steps(&mut self) {
        while NodeId::all(self.instance.nodes()).any(|node| self.log.is_in_step(node)) {
            self.kill_exiting_nodes().await;
            sleep(Duration::from_millis(1)).await;
        }
    }

    /// Goes on as long as open calls may still return, looking every `most` actions. Returns what
    /// becomes of them.
    async fn wait_for_calls(&mut self, most: u64, is_done: &impl Fn() -> bool) -> Prospect {
        let (mut waited, mut span, mut clients) = (0, most, Vec::new());
        while !is_done() {
            self.end_steps().await;
            let Some(world) = self.world() else { break };
            if world.system.clients != clients {
                (waited, span, clients) = (0, most, world.system.clients.clone());
            }
            // The log has no partitions: its world would deliver what the network withholds.
            let is_cut = self.instance.settings().lasting && self.partitions > 0;
            let prospect = if is_cut { Prospect::Unclear } else { world.prospect() };
            if waited >= ACTIONS_WAITED
                || has_waited_enough(&self.instance, prospect, waited / most)
            {
                return prospect;
            }
            self.go_on(span, |_| is_done()).await;
            (waited, span) = (waited + span, span * 2);
        }
        Prospect::GoesOn
    }

    /// The world as it is now; `None` if the log does not refine the model.
    fn world(&self) -> Option<World> {
        let (log, world) = self.log.so_far(&self.instance);
        let refined = refined_path(&world, &log).ok()?;
        Some(self.end_of_run(Prospect::GoesOn).in_time(refined.world))
    }

    /// Kills every machine, and waits until its tasks are gone. madsim's runtime refers to itself,
    /// so what is left in it is never freed.
    async fn shut_down(&self) {
        self.ports.iter().for_each(|port| port.close());
        for machine in self.machines.iter().flatten().chain([&self.router]) {
            self.handle.kill(machine.id());
        }
        sleep(Duration::from_millis(1)).await;
    }

    fn report(&self, finished: bool, prospect: Prospect) -> ClusterRun {
        let Cluster { pauses, partitions, joins, .. } = *self;
        let faults = Budgets { pauses, partitions, joins, ..self.log.spent() };
        let counters = Counters { deliveries: self.log.deliveries(), faults };
        let end = self.end_of_run(prospect);
        let (log, world) = self.log.close(&self.instance);
        let timeline = self.log.take_timeline();
        ClusterRun { log, world, finished, counters, end, born: self.born, timeline }
    }

    fn end_of_run(&self, prospect: Prospect) -> End {
        let (now, tick) = (Instant::now(), duration(&self.instance, 1));
        let left = |due: Instant| due.saturating_duration_since(now).as_micros();
        let ticks = |due| u32::try_from(left(due).div_ceil(tick.as_micros())).unwrap_or(u32::MAX);
        let timers = self.log.timers().into_iter().map(|(timer, due)| (timer, ticks(due)));
        End {
            instance: Arc::clone(&self.instance),
            units: self.clock().now(),
            clocks: self.log.clocks(),
            timers: timers.collect(),
            prospect,
        }
    }

    fn clock(&self) -> Clock {
        Clock::of(&self.instance, self.born, UNIT)
    }

    /// Builds a node's machine, which boots at once.
    fn build(&mut self, node: NodeId) {
        let addresses = network::peers_of(self.instance.nodes(), node);
        let peers = Peers::fixed(node, &addresses, Arc::new(|_| {}));
        let context = NodeContext {
            instance: Arc::clone(&self.instance),
            me: node,
            dir: PathBuf::from("/"),
            seed: self.seed,
            clock: self.clock(),
            skew: self.skews.get(node.index()).copied().unwrap_or(0),
            syncs_each_save: self.instance.settings().faults.lost_saves == 0,
            timers: Some(self.timers),
            fifo_faults: self.fifo_faults.clone(),
            log: Arc::clone(&self.log) as _,
            port: Arc::clone(&self.ports[node.index()]),
            deployment: None,
        };
        let boot = move || {
            let node = run_node(context.clone(), Arc::clone(&peers));
            async move { node.await.expect("a machine has a network and a disk") }
        };
        let ip = network::machine(node).ip();
        let machine = self.handle.create_node().name(node.to_string()).ip(ip);
        self.machines[node.index()] = Some(machine.init(boot).build());
    }

    fn start_clients(&self) -> Vec<JoinHandle<Option<NodeId>>> {
        let clients =
            u16::try_from(self.instance.settings().clients).expect("parameters are validated");
        let ports = self.ports.iter().cloned().map(Some).collect::<Vec<_>>();
        let run = |client: u16| {
            let randomness = Randomness {
                think_times: stream(self.seed, CLIENTS + u64::from(client)),
                choices: stream(self.seed, WORKLOADS + u64::from(client)),
            };
            let client = Client {
                id: client,
                clients,
                tables: Tables::new(Arc::clone(&self.instance.machine)),
                ports: ports.clone(),
                on_outcome: Arc::new(|_, _| {}),
                names: None,
                randomness: Some(randomness),
            };
            async move { client.run().await.expect("no names are kept") }
        };
        (0..clients).map(|client| task::spawn(run(client))).collect()
    }

    /// Lets the machines run, and injects the planned faults, until `is_over`. It also ends after
    /// `most` actions, or if nothing happens any more.
    async fn go_on(&mut self, most: u64, is_over: impl Fn(&Cluster) -> bool) {
        let most = self.happened + most;
        while self.happened < most && !is_over(self) && !process::interrupted() {
            let next = self.later.first_key_value().map(|((at, _), _)| *at);
            let left = next.map(|at| at.saturating_duration_since(Instant::now()));
            if left == Some(Duration::ZERO) {
                let (_, later) = self.later.pop_first().expect("it is the next");
                self.end_fault(later);
                continue;
            }
            let action = match left {
                Some(left) => timeout(left, self.actions.recv()).await.ok().flatten(),
                None => self.next_action().await,
            };
            match action {
                Some(kind) => self.after(kind).await,
                None if next.is_none() => return,
                None => {}
            }
        }
    }

    /// Waits for the next action; `None` if there will be none. Clocks run meanwhile, so it waits
    /// long only for a message or a timer.
    async fn next_action(&mut self) -> Option<TransitionKind> {
        if let Ok(action) = timeout(UNIT * IDLE, self.actions.recv()).await {
            return action;
        }
        let last_timer = self.log.timers().into_values().max();
        let timers = last_timer.map(|due| due.saturating_duration_since(Instant::now()));
        let units = if self.network.in_flight() > 0 { SILENCE } else { IDLE };
        timeout(timers.unwrap_or_default() + UNIT * units, self.actions.recv()).await.ok()?
    }

    /// Injects the faults that are planned after an action.
    async fn after(&mut self, kind: TransitionKind) {
        use TransitionKind::{Call, Deliver, Fire, FireRare, Join, Restart};
        self.happened += 1;
        self.kill_exiting_nodes().await;
        let node = match kind {
            Deliver(_, node, _) | Fire(node, _) | FireRare(node, _) => node,
            TransitionKind::FireFault(node, _) | TransitionKind::Break(node, _) => node,
            Call(_, node, _) | Restart(node) | Join(node) => node,
            _ => return,
        };
        if let Call(call, ..) = kind
            && self.log.spent().cancels < self.instance.settings().faults.cancels
            && chance(&mut self.rng, self.plan.cancels_in_1000)
        {
            let ticks = patience_ticks(&mut self.rng, &self.instance);
            self.plan_later(ticks, Later::GiveUp(node, call));
        }
        self.tear(node).await;
        self.planned_faults(node).await;
    }

    /// Injects the faults that are planned by now, after a step of this node.
    async fn planned_faults(&mut self, node: NodeId) {
        while let Some((_, due)) = self.plan.by_step.pop_if(|(step, _)| *step <= self.happened) {
            for fault in due {
                self.fault(fault, node).await;
            }
        }
    }

    fn plan_later(&mut self, ticks: u64, what: Later) {
        self.planned += 1;
        let at = Instant::now() + duration(&self.instance, ticks);
        self.later.insert((at, self.planned), what);
    }

    /// Injects a fault after a step of the node `last`, unless it is not possible now.
    async fn fault(&mut self, fault: Planned, last: NodeId) {
        let node = victim(&mut self.rng, &self.instance, last);
        match fault {
            Planned::Crash => self.crash(node).await,
            Planned::Pause if self.log.is_up(node) && !self.is_paused(node) => {
                self.pauses += 1;
                self.handle.pause(self.machine(node));
                self.log.paused(node);
                let ticks = pause_ticks(&mut self.rng, &self.instance);
                self.plan_later(ticks, Later::Resume(node));
            }
            Planned::Partition if !self.network.is_cut() => self.cut(),
            Planned::Jump if !self.log.is_absent(node) => {
                let by = jump(&mut self.rng, self.instance.settings());
                if by != 0 {
                    self.log.jump(node, by);
                }
            }
            Planned::Join => self.join(),
            Planned::Named(fault) => self.named_fault(fault),
            _ => {}
        }
    }

    /// Makes a named fault due, and offers it to one of its fault timers, if it has any.
    fn named_fault(&mut self, fault: FaultId) {
        self.log.plan_named_fault(fault);
        let instance = &self.instance;
        let is_its_timer = |(node, timer): &(NodeId, Timer)| {
            let timer = instance.machine.fault_timer(*timer);
            timer.and_then(|timer| instance.fault_of(*node, timer)) == Some(fault)
        };
        let timers = Vec::from_iter(self.log.timers().into_keys().filter(is_its_timer));
        if !timers.is_empty() {
            let (node, timer) = timers[pick(&mut self.rng, timers.len())];
            self.ports[node.index()].offer(Arrival::Fault(timer));
        }
    }

    /// Kills the nodes whose current steps end their processes.
    async fn kill_exiting_nodes(&mut self) {
        for node in NodeId::all(self.instance.nodes()) {
            if self.log.is_to_exit(node) {
                self.tear(node).await;
            }
        }
    }

    fn resume(&self, node: NodeId) {
        self.handle.resume(self.machine(node));
        self.log.resumed(node);
    }

    fn is_paused(&self, node: NodeId) -> bool {
        self.later.values().any(|later| matches!(later, Later::Resume(paused) if *paused == node))
    }

    fn cut(&mut self) {
        let kinds = self.instance.partitions();
        if kinds.is_empty() {
            return;
        }
        self.partitions += 1;
        self.network.cut(kinds[pick(&mut self.rng, kinds.len())]);
        let ticks = partition_ticks(&mut self.rng, &self.instance);
        if !self.instance.settings().lasting {
            self.plan_later(ticks, Later::Heal);
        }
    }

    /// Lets the next late node join.
    fn join(&mut self) {
        let absent = self.machines.iter().position(Option::is_none);
        if let Some(node) = absent {
            self.joins += 1;
            self.build(NodeId(u8::try_from(node).expect("parameters are validated")));
        }
    }

    /// Ends a fault whose time is over.
    fn end_fault(&mut self, what: Later) {
        match what {
            Later::Restart(node) => self.restart(node),
            Later::Resume(node) => self.resume(node),
            Later::Heal => self.network.heal(),
            Later::GiveUp(node, call) => self.ports[node.index()].offer(Arrival::GiveUp(call)),
        }
    }

    /// Kills a node in the middle of its step, if that is planned or the node exits.
    async fn tear(&mut self, node: NodeId) {
        if self.log.is_to_stop(node) {
            // The node stops before the effect that must not happen.
            while !self.log.stops_here(node) {
                self.resume(node);
                sleep(Duration::from_millis(1)).await;
            }
            self.kill(node);
        }
    }

    /// Kills a node between two steps.
    async fn crash(&mut self, node: NodeId) {
        while self.log.is_in_step(node) {
            if self.log.is_to_stop(node) {
                return self.tear(node).await;
            }
            self.resume(node);
            sleep(Duration::from_millis(1)).await;
        }
        self.kill(node);
    }

    fn kill(&mut self, node: NodeId) {
        if self.log.is_up(node) {
            self.ports[node.index()].close();
            self.handle.kill(self.machine(node));
            let in_1000 = self.plan.lost_saves_in_1000;
            let may_lose = self.log.spent().lost_saves < self.instance.settings().faults.lost_saves;
            self.log.killed(node, chance(&mut self.rng, in_1000) && may_lose);
            let ticks = down_ticks(&mut self.rng, &self.instance);
            self.plan_later(ticks, Later::Restart(node));
        }
    }

    /// Restarts a killed node.
    fn restart(&self, node: NodeId) {
        if !self.log.is_up(node) {
            // Kills it once more, since it may be booting just now, and only a kill frees its UDP
            // port.
            self.handle.kill(self.machine(node));
            self.log.killed(node, false);
            self.handle.restart(self.machine(node));
        }
    }

    /// Ends all faults. Late nodes join, because a client may wait for one of them.
    async fn heal_all(&mut self) {
        self.log.end_faults();
        for node in NodeId::all(self.instance.nodes()) {
            // It may have stopped in the middle of a step, to be killed there.
            self.tear(node).await;
        }
        self.plan.by_step.clear();
        self.plan.cancels_in_1000 = 0;
        if self.instance.settings().shortest_partition > 0 {
            self.go_on(u64::MAX / 2, |cluster| !cluster.network.is_cut()).await;
        }
        self.later.clear();
        if !self.instance.settings().lasting {
            self.network.heal();
        }
        self.network.calm();
        for node in NodeId::all(self.instance.nodes()) {
            if self.machines[node.index()].is_some() {
                self.resume(node);
                self.restart(node);
            } else {
                self.join();
            }
        }
    }

    fn machine(&self, node: NodeId) -> madsim::task::NodeId {
        self.machines[node.index()].as_ref().expect("the machine has been built").id()
    }
}
