//! A run of one seed.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use rand_chacha::ChaCha8Rng;

use crate::process;
use crate::protocol::named_fault::FaultId;
use crate::protocol::{Chance, Chooser, NodeId};
use crate::world::panics::catch;
use crate::world::{
    Budget, Digest, Evaluator, FINAL_CALLS, Finding, InFlight, Instance, Kind, Machine, Prospect,
    RunEvidence, Settings, Skip, Status, StepContext, System, Transition, TransitionKind,
};

use super::Statistics;
use super::faults::Plan;
use super::log::RunLog;
use super::queue::{Due, Entry, Queue};
use super::scheduler::Scheduler;
use super::spread::Spread;
use super::streams::Stream;

mod clients;
mod ending;
mod fault_phase;
mod final_phase;
mod goals;
mod injection;
mod named_faults;
mod second_run;
mod setup;
mod step;

pub use clients::outcomes;
pub use ending::GAVE_UP;
pub use ending::has_waited_enough;
pub use setup::{Calibration, Setup, window};

/// The result of simulating one seed.
#[derive(Debug)]
pub struct Run {
    /// The log: every event, and the ticks between them, with the numbers of the run's machine.
    #[doc(hidden)]
    pub log: RunLog,
    /// A digest of the tick, action and state of every event.
    pub digest: u64,
    /// The number of events, not counting ticks.
    pub events: u64,
    /// The number of messages that were delivered.
    pub messages: u64,
    /// The first violation, if there is one.
    pub violation: Option<crate::released::Violation>,
    /// The first violation with its cause. The engines read only this field, and not `violation`.
    #[doc(hidden)]
    pub finding: Option<Finding>,
    /// Why the run is undecided, if it is. This matters only if there is no violation.
    pub undecided: Option<String>,
    /// The properties that this run has skipped, each with the reason.
    #[doc(hidden)]
    pub skipped: Vec<(&'static str, Skip)>,
    /// The number of faults of each kind.
    pub faults: BTreeMap<&'static str, u64>,
    /// The marks (coverage points) that the run emitted.
    pub marks: BTreeSet<&'static str>,
    /// A digest of the outcomes of each client's calls.
    pub outcomes: u64,
    /// The seed, if a fault-free run of that seed is comparable with this run.
    pub seed: Option<u64>,
    /// The instance whose model the log refines. It holds only the values of this run.
    pub world: Arc<Instance>,
    /// How the run's events were ordered, and where its faults were planned.
    #[doc(hidden)]
    pub setup: Setup,
    /// Where in the run its faults happened.
    #[doc(hidden)]
    pub spread: Spread,
}

impl Run {
    fn before_start(instance: &Arc<Instance>, seed: u64, setup: Setup) -> Run {
        Run {
            log: RunLog::default(),
            digest: 0,
            events: 0,
            messages: 0,
            violation: None,
            finding: None,
            undecided: None,
            skipped: Vec::new(),
            faults: BTreeMap::new(),
            marks: BTreeSet::new(),
            outcomes: 0,
            seed: Some(seed),
            world: Arc::clone(instance),
            setup,
            spread: Spread::default(),
        }
    }

    /// Returns the actions of the run. Their ids belong to [`world`](Self::world).
    #[doc(hidden)]
    pub fn transitions(&self) -> Vec<Transition> {
        self.transitions_in(&self.world)
    }

    /// Returns the actions of the run, with the ids of another instance of the same protocol.
    #[doc(hidden)]
    pub fn transitions_in(&self, instance: &Instance) -> Vec<Transition> {
        let (from, to) = (&*self.world.machine, &*instance.machine);
        self.log.transitions().map(|action| action.moved(from, to)).collect()
    }

    /// Gives the run its final verdict. It is undecided if a limit of seedbed has ended it.
    #[doc(hidden)]
    pub fn close(&mut self) {
        if let Some(limit) = self.finding.as_ref().and_then(Finding::limit) {
            self.undecided = Some(limit.to_string());
            self.finding = None;
        }
        self.violation = self.finding.clone().map(Into::into);
    }

    /// Keeps the log only if there is a violation, and frees all other values. Otherwise many long
    /// runs would fill the memory.
    pub(super) fn forget(&mut self, instance: &Arc<Instance>) {
        if self.finding.is_none() {
            (self.log, self.world) = (RunLog::default(), Arc::clone(instance));
        } else {
            let world = self.world.without_values();
            (self.log, self.world) = (self.transitions_in(&world).into_iter().collect(), world);
        }
    }

    /// Returns whether some call ended differently than it would have without faults. If a fault
    /// happened, this method runs the seed again without faults.
    pub fn changed_by_faults(&self) -> bool {
        let without =
            |seed| Simulator::calm(&self.world, seed, self.setup).outcomes_without_faults();
        let seed = self.seed.filter(|_| !self.faults.is_empty());
        seed.is_some_and(|seed| without(seed) != self.outcomes)
    }
}

/// One run in `AUDITED` is audited: it is run twice and compared.
const AUDITED: u64 = 100;

/// The number of events of an audited run whose states are compared with each other.
const STATES_AUDITED: u32 = 200;

/// How many events may follow the last reply, or the start if there are no clients. The run ends
/// earlier if nothing is pending.
pub fn events_afterwards(instance: &Instance) -> u64 {
    200 + 40 * u64::from(instance.nodes())
}

/// How many events there may be until all clients are done. The limit applies once before the
/// faults end, and once more afterwards.
pub fn events_until_done(instance: &Instance) -> u64 {
    let Settings { clients, calls, nodes, .. } = instance.settings();
    events_afterwards(instance) + u64::from(clients * calls * nodes) * 40
}

/// How many more events a run may take if `in_flight` messages are in flight when the faults end.
/// Each may lead to an answer, and the answer to a step.
pub fn events_for(in_flight: u64) -> u64 {
    3 * in_flight
}

/// Whether the run of a seed is audited, whatever other seeds are run.
pub(super) fn is_audited(seed: u64) -> bool {
    seed.is_multiple_of(AUDITED)
}

/// All seeds below this one are in the sample.
#[doc(hidden)]
pub const SEEDS_IN_FULL: u64 = 100;

/// From `SEEDS_IN_FULL` on, one seed in `SAMPLED` is in the sample.
const SAMPLED: u64 = 10;

/// For how many seeds this one stands in the sample; 0 if it is not in the sample. Only the seeds
/// of the sample pay for what judges no run: statistics, and the audit of `Eq`, `Hash` and `Debug`.
pub(super) fn sample_weight(seed: u64) -> u64 {
    match seed {
        0..SEEDS_IN_FULL => 1,
        _ if seed.is_multiple_of(SAMPLED) => SAMPLED,
        _ => 0,
    }
}

/// Simulates one seed with the built-in simulator and its default scheduler.
#[doc(hidden)]
pub fn run_seed(instance: &Arc<Instance>, seed: u64) -> Run {
    run_scheduled(instance, seed, Scheduler::Latency)
}

/// Simulates one seed with the built-in simulator and the given scheduler.
#[doc(hidden)]
pub fn run_scheduled(instance: &Arc<Instance>, seed: u64, scheduler: Scheduler) -> Run {
    run_measured(instance, seed, scheduler, Statistics::Sampled)
}

/// Like [`run_scheduled`], but the run has a digest only if the statistics or the audit need one.
#[doc(hidden)]
pub fn run_measured(
    instance: &Arc<Instance>,
    seed: u64,
    scheduler: Scheduler,
    statistics: Statistics,
) -> Run {
    run_calibrated(instance, &Calibration::default(), seed, scheduler, statistics)
}

/// Like [`run_measured`], with a calibration that the seeds of this world share.
#[doc(hidden)]
pub fn run_calibrated(
    instance: &Arc<Instance>,
    calibration: &Calibration,
    seed: u64,
    scheduler: Scheduler,
    statistics: Statistics,
) -> Run {
    let calibrated_events = || calibration.events(instance);
    with_conditional(instance, &|instance| {
        let setup = Setup::draw(instance, seed, scheduler.of_seed(seed), &calibrated_events);
        let run = |setup| {
            let mut simulator = Simulator::new(instance, seed, setup, sample_weight(seed) > 0);
            if statistics == Statistics::Minimal && !is_audited(seed) {
                simulator.hashed = Hashed::Nothing;
            }
            simulator.run()
        };
        second_run::after(run(setup), seed, &run)
    })
}

/// Runs a seed in an instance, and again in that of each conditional property. The result is the
/// first run with a violation, or else the first run with what the others have left open.
#[doc(hidden)]
pub fn with_conditional(instance: &Arc<Instance>, run_in: &dyn Fn(&Arc<Instance>) -> Run) -> Run {
    let mut first = run_in(instance);
    for (conditional, exclusion) in instance.conditional() {
        if first.finding.is_some() {
            break;
        } else if let Some(what) = conditional.machine.lacks() {
            let reason = format!("{}the scenario needs {what}", exclusion.context());
            first.undecided.get_or_insert(reason);
            continue;
        }
        let run = run_in(conditional);
        if run.finding.is_some() {
            return run;
        }
        first.undecided = first.undecided.or(run.undecided);
        first.skipped.extend(run.skipped.into_iter().filter(|(name, _)| *name != FINAL_CALLS));
    }
    first
}

/// The number of created messages, timers and other events above which a bounded walk is abandoned.
const BOUNDED_EVENTS_MAX: u64 = 10_000;

/// A random walk that needs little memory, even if the protocol floods its links.
#[doc(hidden)]
pub fn bounded_walk(instance: &Arc<Instance>, seed: u64) -> Run {
    let mut setup = Setup::draw(instance, seed, Scheduler::Walk, &|| 0);
    setup.is_bounded = true;
    Simulator::new(instance, seed, setup, false).run()
}

/// What the digest of a run covers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Hashed {
    Nothing,
    /// The events, and the states of the nodes at the end.
    LastStates,
    /// The events, and the state of a node after each of its steps.
    EachState,
}

struct Simulator {
    instance: Arc<Instance>,
    machine: Box<dyn Machine>,
    system: System,
    queue: Queue,
    out: StepContext,
    plan: Plan,
    faults: ChaCha8Rng,
    processes: ChaCha8Rng,
    evaluator: Evaluator,
    evidence: RunEvidence,
    goals: Vec<goals::Followed>,
    digest: Digest,
    handled: u64,
    /// How many events happened since time last passed.
    at_once: u64,
    healed: bool,
    /// Whether nothing is pending any more.
    is_over: bool,
    /// What became of the calls that are open at the end.
    prospect: Prospect,
    keeps_log: bool,
    /// Whether this run only measures how long the seed's run is without faults.
    is_pilot: bool,
    /// The slots of the rare timers that did not fire when they were due.
    overdue: Vec<u32>,
    /// The slots of the fault timers that may fire, and the named faults that are due.
    fault_timers: Vec<u32>,
    due_faults: Vec<FaultId>,
    /// The tick of each client's last call.
    called_at: Vec<u64>,
    /// The number of events before each fault, and up to the last one that ended a call.
    fault_events: Vec<u64>,
    last_reply: Option<u64>,
    /// The ticks that a client waits before its next call.
    think_ticks: RangeInclusive<u64>,
    /// When the clients may call, during the fault phase of a second run.
    bursts: Option<second_run::Bursts>,
    /// Whether some links may be exempt from faults.
    targets_links: bool,
    hashed: Hashed,
    judges_state: bool,
    /// The action that is being performed, until it is in the log.
    doing: Option<TransitionKind>,
    /// Of how many events the states are still to be audited.
    audits: u32,
    run: Run,
}

impl Simulator {
    fn new(instance: &Arc<Instance>, seed: u64, setup: Setup, audits_values: bool) -> Self {
        let is_by_latency = setup.scheduler.follows_due_times();
        let source = setup.second_seed.unwrap_or(seed);
        let mut faults = Stream::Faults.of(source);
        let plan = setup.plan(instance, &mut faults);
        let bursts = setup.second_seed.map(|_| second_run::Bursts::draw(instance, &mut faults));
        let reads_state =
            |kind: Kind| !matches!(kind, Kind::History | Kind::Quiescent | Kind::Liveness(_));
        // The values of a run are freed with it.
        let instance =
            &if audits_values { instance.without_values() } else { instance.without_audit() };
        let machine = instance.machine.live(instance.nodes(), instance.tells_equals_apart());
        Simulator {
            instance: Arc::clone(instance),
            system: System::new(Arc::clone(instance), &*machine),
            machine,
            queue: setup.queue(instance, source),
            out: StepContext::new(Chooser::new(Chance::Drawn(Box::new(
                Stream::ProtocolChoices.of(source),
            )))),
            plan,
            faults,
            processes: Stream::Clients.of(source),
            evaluator: Evaluator::new(instance),
            evidence: RunEvidence::default(),
            goals: goals::Followed::all(instance, seed),
            digest: Digest::default(),
            handled: 0,
            at_once: 0,
            healed: false,
            is_over: false,
            prospect: Prospect::GoesOn,
            keeps_log: true,
            is_pilot: false,
            overdue: Vec::new(),
            fault_timers: Vec::new(),
            due_faults: Vec::new(),
            called_at: vec![0; instance.settings().clients as usize],
            fault_events: Vec::new(),
            last_reply: None,
            think_ticks: match is_by_latency || instance.settings().call_interval.is_some() {
                _ if bursts.is_some() => 0..=second_run::burst_ticks(instance),
                true => clients::stated_think_ticks(instance),
                false => clients::usual_think_ticks(instance),
            },
            bursts,
            targets_links: instance.settings().targets_links(),
            hashed: match is_by_latency || is_audited(seed) {
                true => Hashed::EachState,
                false => Hashed::LastStates,
            },
            judges_state: instance.properties.iter().any(|property| reads_state(property.kind)),
            doing: None,
            audits: if is_audited(seed) { STATES_AUDITED } else { 0 },
            run: Run::before_start(instance, seed, setup),
        }
    }

    /// A simulator without faults, which judges nothing.
    fn calm(instance: &Arc<Instance>, seed: u64, setup: Setup) -> Self {
        let mut calm = Simulator::new(instance, seed, setup, false);
        calm.plan = std::mem::take(&mut calm.plan).without_faults();
        (calm.keeps_log, calm.judges_state) = (false, false);
        calm.goals.clear();
        calm.system.forget_monitors();
        calm
    }

    /// The outcomes that the same seed has without faults.
    fn outcomes_without_faults(mut self) -> u64 {
        self.system.set_budget(Budget::RareTimers, 0);
        // If the user's code panics, the run ends there.
        let _ = catch(|| self.go());
        self.outcomes()
    }

    /// The number of events that the same seed has without faults. Rare timers fire all the same,
    /// because in some protocols nothing happens without them.
    fn events_without_faults(mut self) -> u64 {
        self.is_pilot = true;
        let _ = catch(|| self.go());
        self.run.events
    }

    fn run(mut self) -> Run {
        // To catch a panic once for a run is cheaper than to do so in each step.
        if let Err(panic) = catch(|| self.go()) {
            self.panicked(panic);
        }
        if self.is_abandoned() && self.run.finding.is_none() {
            self.run.undecided = Some(format!("it has more than {BOUNDED_EVENTS_MAX} events"));
            return self.run;
        }
        self.conclude()
    }

    /// The user's code panicked, and the run ends there: in the middle of an action, or when the
    /// state after it was judged.
    fn panicked(&mut self, panic: Finding) {
        if let Some(kind) = self.doing.take() {
            let event = (kind, self.system.torn().filter(|_| kind != TransitionKind::Start));
            self.run.log.record(event, &self.out, &*self.machine, Some(&mut self.digest));
            self.run.events += 1;
        }
        self.run.finding = Some(panic);
    }

    fn go(&mut self) {
        self.start();
        let most = events_until_done(&self.instance);
        self.inject_faults();
        self.queue.stop_choosing();
        self.outlast_partition();
        self.heal();
        let healed = self.queue.now;
        self.end_bursts();
        self.until_done(self.handled + most + events_for(self.queue.in_flight()));
        if self.is_abandoned() {
            return;
        }
        self.wait_for_calls(most, healed);
        self.final_phase();
        self.run_on(self.handled + events_afterwards(&self.instance));
    }

    /// Starts the world. Its first messages may be lost like any other, and faults may come before
    /// anything else happens.
    fn start(&mut self) {
        self.happen(TransitionKind::Start);
        self.evidence.note_nodes(&self.system);
        // A crash in a first boot is a choice of the start.
        if self.system.budgets().crashes < self.instance.budgets().crashes {
            self.count(Budget::Crashes.words());
            self.plan.tears.pop();
        }
        for node in NodeId::all(self.instance.nodes()) {
            if self.system.node(node).status == Status::Down {
                self.crashed(node);
            }
        }
        for client in 0..self.system.clients.len() {
            self.think(client);
        }
        self.network();
        self.faults_without_step();
    }

    /// Goes on after the last reply, until nothing is pending or the run has handled `most` events:
    /// replicas may still exchange messages, and a world without clients has only begun.
    fn run_on(&mut self, most: u64) {
        let goes_on = (self.keeps_log || self.is_pilot) && self.clients_done();
        while goes_on && self.run.finding.is_none() && self.handled < most && self.next() {}
    }

    /// Whether a bounded walk has created too many events.
    #[inline]
    fn is_abandoned(&self) -> bool {
        self.run.setup.is_bounded && self.queue.created() > BOUNDED_EVENTS_MAX
    }

    /// Takes the next event. Returns false if there is none, if the run is abandoned, or if the
    /// process is to end: then nobody gets to see the run.
    #[inline]
    fn next(&mut self) -> bool {
        if process::interrupted() || self.is_abandoned() {
            return false;
        }
        let Some((passed, entry)) = self.queue.next() else {
            self.is_over = true;
            return false;
        };
        self.is_over = false;
        self.at_once = if passed > 0 { 0 } else { self.at_once + 1 };
        self.handled += 1;
        self.pass(passed);
        if self.run.finding.is_none() {
            self.handle(entry);
        }
        true
    }

    /// Handles events until all clients are done and every planned fault has happened. A violation
    /// or the limit on the number of events also ends this.
    fn until_done(&mut self, most: u64) {
        while self.run.finding.is_none() && self.handled < most {
            let planned = !self.healed && !self.plan.by_step.is_empty();
            // A run without a log is asked only for the outcomes of its calls.
            let settling = self.healed && self.keeps_log && self.settles();
            if !planned && !settling && self.clients_done() || !self.next() {
                return;
            }
        }
    }

    fn settles(&self) -> bool {
        self.instance.properties.iter().any(|property| property.kind == Kind::Quiescent)
    }

    fn pass(&mut self, ticks: u64) {
        if ticks > 0 && self.instance.timed() {
            self.system.set_time(self.queue.now);
            if !self.keeps_log {
                return;
            }
            let ticks = u32::try_from(ticks).expect("validated times fit");
            self.run.log.pass(ticks);
            if self.judges_state && self.machine.judges_by_clock() {
                self.run.finding = self.evaluator.system(&*self.machine, &self.system);
            }
            if !self.goals.is_empty() {
                self.follow_goals_through_ticks();
            }
        }
    }

    /// Handles one event.
    fn handle(&mut self, entry: Entry) {
        match entry.what {
            Due::Message(slot) => self.message(slot, entry),
            Due::Timer(slot) => {
                let Some((node, timer)) = self.queue.timer(slot) else {
                    self.queue.take_timer(slot);
                    return;
                };
                if self.system.node(node).status != Status::Up {
                    return self.queue.park(entry);
                }
                if self.system.has_layers && self.machine.fault_timer(timer).is_some() {
                    return self.fault_timer_is_ready(slot);
                }
                if self.instance.has_rare && self.machine.is_rare(timer) {
                    return self.rare_timer(slot);
                }
                self.queue.take_timer(slot);
                if self.bursts.is_some() && !self.healed {
                    return self.fire_in_second_run(node, timer);
                }
                self.rare_step(node, TransitionKind::Fire(node, timer));
            }
            Due::Call(client) => self.call(client.into(), entry),
            Due::Cancel(client, number) => {
                let open = self.system.clients[usize::from(client)].open;
                if self.is_paused(open.map(|(_, node)| node)) {
                    return self.queue.park(entry);
                }
                self.cancel(client.into(), number);
            }
            Due::Heal => self.end_partition(),
            Due::Restart(node) => {
                if self.system.node(node).status == Status::Down {
                    self.boot(node, TransitionKind::Restart(node));
                }
            }
            Due::Resume(node) => {
                if self.system.node(node).status == Status::Paused {
                    self.resume(node);
                }
            }
            Due::Wake => self.faults_without_step(),
        }
    }

    /// Heals the partition, if there is one and it may end now.
    fn end_partition(&mut self) {
        if self.ends_partition() && self.queue.may_heal() {
            self.happen(TransitionKind::Heal);
            self.queue.unpark();
        }
    }

    fn resume(&mut self, node: NodeId) {
        self.happen(TransitionKind::Resume(node));
        self.queue.unpark();
    }

    fn is_paused(&self, node: Option<NodeId>) -> bool {
        node.is_some_and(|node| self.system.node(node).status == Status::Paused)
    }

    #[inline]
    fn message(&mut self, slot: u32, entry: Entry) {
        let Some(message) = self.queue.message(slot) else {
            self.queue.take_message(slot);
            return;
        };
        let (from, to) = (message.from, message.to);
        let held = self.instance.in_flight() == InFlight::Held && self.system.blocked(from, to);
        let status = self.system.nodes[to.index()].status;
        if held || matches!(status, Status::Absent | Status::Paused) {
            return self.queue.park(entry);
        }
        let message = self.queue.take_message(slot).expect("it was just seen");
        if self.system.has_layers && !self.arrives(&message) {
            return;
        }
        if status == Status::Down {
            return self.happen(TransitionKind::Deliver(from, to, message.msg));
        }
        self.run.messages += 1;
        self.step(to, TransitionKind::Deliver(from, to, message.msg));
    }

    fn boot(&mut self, node: NodeId, kind: TransitionKind) {
        self.rare_step(node, kind);
        self.evidence.note_nodes(&self.system);
        self.queue.unpark();
    }
}
