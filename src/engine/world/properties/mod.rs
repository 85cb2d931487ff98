//! The evaluation of properties in a state. `at_quiescence` has those of the quiescent state.

mod at_quiescence;
mod evidence;
mod history_classes;

pub use at_quiescence::{AtQuiescence, unsettled};
pub use evidence::{Evaluations, PropertyEvidence, RunEvidence, Unit};

use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use seedbed_checkers::verdict::Verdict as HistoryVerdict;
use seedbed_support::plural::counted_as;
use seedbed_support::small::SmallMap;

use crate::process::growth::Announcing;
use crate::protocol::NodeId;
use crate::world::base::panics::catch;
use crate::world::base::{
    CALLS_RETURN, Cause, DigestMap, Finding, Kind, Liveness, Property, WELL_FORMED, timelock,
};
use crate::world::quiescence::{ROUNDS_TO_SETTLE, STEPS_AT_ONCE, Time};
use crate::world::state::World;
use crate::world::system::second_judge::SecondJudge;
use crate::world::system::{
    FINAL_CALLS, HistoryForm, Instance, Judged, Machine, Record, Running, Skip, System,
};

use history_classes::{Class, HistoryClasses, Summary};

/// What is known about a history.
#[derive(Clone, Default)]
struct Judgement {
    finding: Option<Finding>,
    /// The class of the history, if histories are merged.
    class: Option<Class>,
}

/// One thread judges a history, so that it is counted once. Only a thread that needs the same
/// history waits for that.
type HistoryResult = Arc<OnceLock<Judgement>>;

/// Judges states, and each distinct history once.
pub struct Evaluator {
    instance: Arc<Instance>,
    /// What the whole system is judged by, after every step.
    of_system: Vec<(usize, &'static str)>,
    /// The verdict on each distinct history.
    histories: Mutex<Announcing<HashMap<Arc<Record>, HistoryResult>>>,
    /// The classes of these histories, if they are merged. Only classes are counted then.
    classes: Option<HistoryClasses>,
    /// For each property of histories, by its index, the counts of those that it allows.
    evaluations: Mutex<SmallMap<usize, Evaluations>>,
    /// Worlds that reach quiescence without a violation, and after how many rounds.
    resting: Mutex<DigestMap<World, usize>>,
    undecided: AtomicU64,
    /// What could not be decided about a state. The set is ordered, so that the doubt which is
    /// reported does not depend on the threads.
    doubts: Mutex<BTreeSet<String>>,
    /// The doubt about a state from which ever more messages are in flight. It goes before the
    /// others, because later states are judged with less effort.
    flood: OnceLock<String>,
    /// Whether states at the horizon are left out, because their clocks may have stopped.
    skips_horizon: bool,
    second_judge: Option<SecondJudge>,
}

impl Evaluator {
    /// A checker without any histories.
    pub fn new(instance: &Arc<Instance>) -> Self {
        Evaluator {
            instance: Arc::clone(instance),
            of_system: of_kind(instance, Kind::System).collect(),
            histories: Mutex::default(),
            classes: None,
            evaluations: Mutex::default(),
            flood: OnceLock::new(),
            resting: Mutex::default(),
            undecided: AtomicU64::new(0),
            doubts: Mutex::default(),
            skips_horizon: false,
            second_judge: None,
        }
    }

    /// Returns this evaluator, which finds no violation in a state at the horizon if
    /// `skips_horizon`.
    pub(crate) fn skipping_horizon(self, skips_horizon: bool) -> Self {
        Evaluator { skips_horizon, ..self }
    }

    /// Makes a second judge confirm the verdicts on histories. A disagreement becomes a
    /// [doubt](Self::doubt).
    #[doc(hidden)]
    pub fn with_second_judge(self, judge: SecondJudge) -> Self {
        Evaluator { second_judge: Some(judge), ..self }
    }

    /// Merges the histories that have the same linearizable continuations, unless it is known that
    /// the scenario can tell them apart. The caller must watch for [`Self::must_stop_merging`].
    pub(crate) fn merge_histories(&mut self) {
        let instance = &self.instance;
        let empty = Record::new(instance.history);
        let has_monitor = |(property, _)| {
            catch(|| instance.machine.linearizations(property, &empty)).is_ok_and(|it| it.is_some())
        };
        // Nothing watches what bounds and views read.
        let may_merge = instance.history == HistoryForm::RealTime
            && !instance.reads_history()
            && !instance.has_bound()
            && instance.machine.annotations().view.is_none()
            && of_kind(instance, Kind::History).next().is_some()
            && of_kind(instance, Kind::History).all(has_monitor);
        self.classes = may_merge.then(HistoryClasses::default);
    }

    /// Whether histories are replaced by the representatives of their classes.
    pub(crate) fn merges_histories(&self) -> bool {
        self.classes.is_some()
    }

    /// Whether two of the histories so far have the same class.
    pub(crate) fn has_merged(&self) -> bool {
        self.histories() < self.histories.lock().expect("no judge panics").len()
    }

    /// Whether histories are merged, and it has turned out that they must not be.
    pub(crate) fn must_stop_merging(&self) -> bool {
        self.classes.as_ref().is_some_and(|classes| {
            classes.has_failed.load(Ordering::Relaxed) || self.instance.reads_history()
        })
    }

    /// Replaces the history of a system by the representative of its class, if it has a class.
    pub(crate) fn merge_history(&self, system: &mut System) {
        if let Some((classes, class)) = self.classes.as_ref().zip(self.class(&system.history)) {
            system.history = classes.representative(&system.clients, class, &system.history);
        }
    }

    /// A digest of the class of a history, if it has one. It is the same in every process.
    pub(crate) fn digest_of_class(&self, history: &Arc<Record>) -> Option<u64> {
        Some(self.class(history)?.digest)
    }

    fn class(&self, history: &Arc<Record>) -> Option<Class> {
        self.classes.as_ref()?;
        self.judgement(self.instance.machine(), history).class
    }

    fn skips(&self, world: &World) -> bool {
        self.skips_horizon && world.system.ticks_to_horizon() == 0
    }

    /// What could not be decided about one of the states, because a bound was reached.
    pub fn doubt(&self) -> Option<String> {
        let first = || self.doubts.lock().expect("no thread panics with it").first().cloned();
        self.flood.get().cloned().or_else(first)
    }

    fn note_doubt(&self, reason: String) {
        self.doubts.lock().expect("no thread panics with it").insert(reason);
    }

    /// How many histories the judges could not decide.
    pub fn undecided(&self) -> u64 {
        self.undecided.load(Ordering::Relaxed)
    }

    /// Says that the judges could not decide some histories, if that is so.
    pub(crate) fn undecided_histories(&self) -> Option<String> {
        (self.undecided() > 0).then(|| undecided_histories(self.undecided()))
    }

    /// How many distinct histories were judged, or how many classes if they are merged.
    pub fn histories(&self) -> usize {
        match &self.classes {
            Some(classes) => classes.count(),
            None => self.histories.lock().expect("no judge panics").len(),
        }
    }

    /// How many histories the property with the index `property` has evaluated, and how many it has
    /// skipped.
    pub fn evaluations(&self, property: usize) -> Evaluations {
        let all = self.evaluations.lock().expect("no thread panics with it");
        all.get(&property).cloned().unwrap_or_default()
    }

    /// The first property that a monitor saw violated, or that the whole system violates.
    #[inline]
    pub fn system(&self, machine: &dyn Machine, system: &System) -> Option<Finding> {
        // So it is after nearly every step of a simulation.
        let has_nothing_to_ask = system.broken.is_none() && self.of_system.is_empty();
        if has_nothing_to_ask { None } else { self.broken_by_system(machine, system) }
    }

    fn broken_by_system(&self, machine: &dyn Machine, system: &System) -> Option<Finding> {
        if system.broken.is_some() {
            return system.finding();
        }
        let broken = self.of_system.iter().find(|(n, _)| !machine.holds(*n, system));
        broken.map(|(_, name)| {
            Finding::new(name, Cause::Condition, "it does not hold in the last state")
        })
    }

    /// The first property that a node violates, by itself or together with another.
    #[inline(always)]
    pub fn node(&self, machine: &dyn Machine, system: &System, me: NodeId) -> Option<Finding> {
        let (property, other) = machine.breaks(system.node(me).running(me)?, system)?;
        Some(self.broken_by(property, me, other))
    }

    #[cold]
    fn broken_by(&self, property: usize, me: NodeId, other: Option<NodeId>) -> Finding {
        let who =
            other.map_or(format!("{me} violates"), |other| format!("{me} and {other} violate"));
        Finding::new(self.instance.properties[property].name, Cause::Condition, format!("{who} it"))
    }

    /// Whether a node violates no property by itself.
    pub fn is_fine_alone(&self, node: Running) -> bool {
        catch(|| self.instance.machine.breaks_alone(node).is_none()).unwrap_or(false)
    }

    /// Whether two nodes violate no property together.
    pub fn are_fine_together(&self, one: Running, other: Running) -> bool {
        catch(|| self.instance.machine.breaks_together(one, other).is_none()).unwrap_or(false)
    }

    /// The first property that the history violates.
    pub fn history(&self, machine: &dyn Machine, history: &Arc<Record>) -> Option<Finding> {
        if of_kind(&self.instance, Kind::History).next().is_none()
            || history.form() == HistoryForm::None
        {
            return None;
        }
        self.judgement(machine, history).finding
    }

    fn judgement(&self, machine: &dyn Machine, history: &Arc<Record>) -> Judgement {
        let mut histories = self.histories.lock().expect("no judge panics");
        let result = Arc::clone(histories.entry(Arc::clone(history)).or_default());
        drop(histories);
        result.get_or_init(|| self.judge_history(machine, history)).clone()
    }

    /// Judges a history, and counts it unless another one of its class was counted.
    fn judge_history(&self, machine: &dyn Machine, history: &Record) -> Judgement {
        let mut allowed = Vec::new();
        let finding = self.first_violated(machine, history, &mut allowed);
        let summaries = || catch(|| self.summaries(history, &allowed)).ok().flatten();
        let class = self.classes.as_ref().and_then(|classes| classes.intern(summaries()));
        if class.is_none_or(|(_, is_new)| is_new) {
            let mut all = self.evaluations.lock().expect("no thread panics with it");
            for (property, skip) in allowed {
                all.entry(property).or_default().count(skip, 1);
            }
        }
        Judgement { finding, class: class.map(|(class, _)| class) }
    }

    /// The summaries of a history, up to that of the first property which is not among `allowed`.
    /// There are none if a monitor contradicts its judge.
    fn summaries(
        &self,
        history: &Record,
        allowed: &[(usize, Option<Skip>)],
    ) -> Option<Vec<Summary>> {
        // An item of a response is progress of its call, which no monitor would record.
        if history.entries().any(|entry| !entry.items.is_empty()) {
            return None;
        }
        let mut summaries = Vec::new();
        for (property, _) in of_kind(&self.instance, Kind::History) {
            let monitor = self.instance.machine.linearizations(property, history)?;
            let skip = allowed.iter().find(|it| it.0 == property).map(|it| it.1);
            if monitor.exist() != skip.is_some() {
                return None;
            }
            summaries.push(Summary { monitor, skip: skip.flatten() });
            if skip.is_none() {
                break;
            }
        }
        Some(summaries)
    }

    /// The first property that a history violates. Adds those before it that hold to `allowed`,
    /// each with the reason for which it is skipped, if it is.
    fn first_violated(
        &self,
        machine: &dyn Machine,
        history: &Record,
        allowed: &mut Vec<(usize, Option<Skip>)>,
    ) -> Option<Finding> {
        let mut judges = of_kind(&self.instance, Kind::History);
        let mut judge = |property| {
            let Judged { verdict, skip } =
                machine.judged(property, history, self.second_judge.as_ref());
            if matches!(verdict, HistoryVerdict::Holds(_)) {
                let skip = if history.has_result() { skip } else { Some(Skip::NoResult) };
                allowed.push((property, skip));
            }
            verdict
        };
        let judged = catch(|| {
            judges.find_map(|(n, name)| match judge(n) {
                HistoryVerdict::Holds(_) => None,
                HistoryVerdict::Violated(core) => {
                    Some(Finding::new(name, Cause::Condition, core.explanation.join(" ")))
                }
                // A property that can't be judged does not hold. Nor is it the violation that a
                // broken variant expects, so it gets a name of its own.
                HistoryVerdict::NotApplicable(why) => {
                    Some(Finding::new(&format!("{name} can be judged"), Cause::Condition, why))
                }
                HistoryVerdict::Unknown(_) => {
                    self.undecided.fetch_add(1, Ordering::Relaxed);
                    None
                }
            })
        });
        if let Some(disagreement) = self.second_judge.as_ref().and_then(SecondJudge::disagreement) {
            self.note_doubt(disagreement.clone());
            return None;
        }
        judged.unwrap_or_else(Some)
    }

    /// The first property that a state violates, in the order of the scenario.
    pub fn examine(&self, world: &World) -> Option<Finding> {
        self.so_far(world).or_else(|| self.at_rest(world))
    }

    /// The first property that a state violates, whatever comes later.
    pub fn so_far(&self, world: &World) -> Option<Finding> {
        if self.skips(world) {
            return None;
        }
        let (machine, system) = (self.instance.machine(), &world.system);
        let judge = || {
            let mut nodes = NodeId::all(self.instance.nodes());
            let broken = self
                .system(machine, system)
                .or_else(|| nodes.find_map(|node| self.node(machine, system, node)))
                .or_else(|| self.history(machine, &system.history))
                .or_else(|| self.deadlock(world))
                .or_else(|| self.standstill(world));
            if broken.is_none() {
                self.ask_goals(machine, system);
                // No state violates a bound either, but its condition may panic, too.
                system.is_within_bounds();
            }
            broken
        };
        catch(judge).unwrap_or_else(Some)
    }

    /// Asks what liveness properties ask of this state. No single state violates one, but to ask
    /// may panic.
    fn ask_goals(&self, machine: &dyn Machine, system: &System) {
        for (n, _, liveness) in self.instance.liveness() {
            match liveness {
                Liveness::Eventually => drop(machine.holds(n, system)),
                Liveness::LeadsTo => {
                    machine.is_owed(n, system);
                    machine.holds(n, system);
                }
                Liveness::InfinitelyOften(_) | Liveness::AlwaysReachable(_) => {}
            }
        }
    }

    /// Whether a state violates this property, whatever else it violates. No single state violates
    /// a liveness property.
    pub fn is_violated(&self, world: &World, property: usize) -> bool {
        let (machine, system) = (self.instance.machine(), &world.system);
        let Property { name, kind } = self.instance.properties[property];
        let holds = catch(|| match kind {
            Kind::EachNode | Kind::EachPair | Kind::System => machine.holds(property, system),
            Kind::Events => system.broken.as_ref().is_none_or(|(broken, _)| *broken != name),
            Kind::History => {
                let judge = || {
                    !matches!(machine.judge(property, &system.history), HistoryVerdict::Violated(_))
                };
                self.history(machine, &system.history).is_none() || judge()
            }
            Kind::Quiescent => {
                let judge = |end: World| machine.holds(property, &end.system);
                self.at_rest(world).is_none() || world.settle(ROUNDS_TO_SETTLE).is_some_and(judge)
            }
            Kind::Liveness(_) => true,
        });
        holds == Ok(false)
    }

    /// The violation of what every scenario must do, whatever its own properties are.
    pub fn common(&self, world: &World) -> Option<Finding> {
        let is_built_in = |it: &Finding| matches!(&*it.property, WELL_FORMED | FINAL_CALLS);
        let by_step = world.system.finding().filter(is_built_in);
        by_step.or_else(|| self.deadlock(world)).or_else(|| self.standstill(world))
    }

    fn standstill(&self, world: &World) -> Option<Finding> {
        (self.time(world) == Time::StandsStill).then(timelock)
    }

    /// Whether time can pass from a state.
    pub fn time(&self, world: &World) -> Time {
        let time = if self.skips(world) { Time::Passes } else { world.time() };
        if time == Time::Undecided {
            self.note_doubt(no_time_passed());
        }
        time
    }

    fn deadlock(&self, world: &World) -> Option<Finding> {
        let stuck = !self.instance.may_block && world.is_deadlock();
        stuck.then(|| {
            Finding::new(
                CALLS_RETURN,
                Cause::Deadlock,
                "a call is open, and only faults are enabled",
            )
        })
    }
}

/// Why a search with this many undecided histories is incomplete.
pub(crate) fn undecided_histories(count: u64) -> String {
    format!("the history checkers could not decide {}", counted_as(count, "history", "histories"))
}

/// Why it is undecided whether time stands still.
#[doc(hidden)]
pub fn no_time_passed() -> String {
    format!("time has not advanced after {STEPS_AT_ONCE} steps")
}

/// The properties of a kind, each with its place and name.
fn of_kind(instance: &Instance, kind: Kind) -> impl Iterator<Item = (usize, &'static str)> + '_ {
    let properties = instance.properties.iter().enumerate();
    properties.filter(move |(_, it)| it.kind == kind).map(|(n, property)| (n, property.name))
}
