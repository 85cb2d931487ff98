//! Violations of properties, and the evaluation of properties in a state.

use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use seedbed_checkers::verdict::Verdict::{self, Violated};
use serde::{Deserialize, Serialize};

use crate::process::growth::Announcing;
use crate::protocol::NodeId;

use super::horizon::needs_later_horizon;
use super::panics::caught;
use super::second_judge::SecondJudge;
use super::settle::{Point, Restless};
use super::standstill::{STEPS_AT_ONCE, Time};
use super::{
    CALLS_RETURN, Client, DigestMap, HistoryForm, Instance, Kind, Liveness, Machine, NEVER_SETTLES,
    Property, Record, Running, System, World,
};

/// If a world still changes after this many fair rounds, it is undecided whether it ever stops.
#[doc(hidden)]
pub const ROUNDS_TO_SETTLE: usize = 10_000;

/// How many worlds are remembered because they reach quiescence without a violation.
const RESTING_MAX: usize = 50_000;

/// On a long path to quiescence, one world in so many is remembered.
const KEPT: usize = 16;

/// The property that a deadlock violates. A call that hangs has one name in every engine, so this
/// is [`CALLS_RETURN`].
#[doc(hidden)]
pub const NO_DEADLOCK: &str = CALLS_RETURN;

/// The reasons why a state violates [`CALLS_RETURN`].
const DEADLOCK: &str = "a call is open, and only faults are enabled";
const UNANSWERED: &str = "after the last step, no run without faults answers";

/// How the reason begins if a monitor finds a violation at quiescence.
const AT_THE_END: &str = "at the end of the run";

/// The reason why a world that changes for ever violates a property of the quiescent state.
const NEVER_QUIESCENT: &str = "the world never comes to rest";

/// How the reason begins if a history is not linearizable. The contradicting calls follow.
#[doc(hidden)]
pub const NO_ORDER: &str = "no order explains";

/// What earlier releases called [`CALLS_RETURN`] in `check`. Saved traces and tests still use it.
const FORMER_DEADLOCK: &str = "no deadlock";

/// The name of the built-in property that the code of a scenario and of its protocol is
/// well-formed.
///
/// The code must not panic, must send messages and calls only to nodes that exist, and must reply
/// to each call at most once. In a timed world, time must also be able to advance.
pub const WELL_FORMED: &str = "well-formed steps";

/// A violated property, and the reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[doc(alias = "counterexample")]
pub struct Violation {
    /// The name of the violated property.
    pub property: String,
    /// How the property is violated.
    pub reason: String,
}

impl Violation {
    /// Creates a violation of the named property.
    pub fn new(property: &str, reason: impl Into<String>) -> Self {
        Violation { property: property.to_owned(), reason: reason.into() }
    }

    /// The user's code panicked: [`caught`] gives the reason.
    #[doc(hidden)]
    pub fn panicked(reason: String) -> Self {
        Violation::new(WELL_FORMED, reason)
    }

    /// Whether a search has shown that no run without faults answers an open call. Other
    /// violations of [`CALLS_RETURN`] show one run in which a call does not return.
    #[doc(hidden)]
    pub fn is_unanswered(&self) -> bool {
        self.property == CALLS_RETURN && self.reason.starts_with(UNANSWERED)
    }

    /// Whether no run without faults ends an open call: see [`Violation::is_unanswered`], and
    /// [`World::is_deadlock`].
    #[doc(hidden)]
    pub fn is_deadlock(&self) -> bool {
        self.is_unanswered() || self.property == CALLS_RETURN && self.reason == DEADLOCK
    }
}

impl Instance {
    /// The index of a violated property. A monitor that is also asked at the end is two properties
    /// with one name, and the reason tells which of them is violated.
    #[doc(hidden)]
    pub fn index_of_violated(&self, violation: &Violation) -> Option<usize> {
        let is_at_end =
            violation.reason.starts_with(AT_THE_END) || violation.reason == NEVER_QUIESCENT;
        let named = self.properties.iter().enumerate().filter(|it| it.1.name == violation.property);
        let fitting = named.clone().find(|(_, it)| (it.kind == Kind::Quiescent) == is_at_end);
        fitting.or(named.clone().next()).map(|(index, _)| index)
    }

    /// The name that a property has today, for one from a saved trace or an assertion.
    #[doc(hidden)]
    pub fn current_property<'a>(&self, name: &'a str) -> &'a str {
        let is_own = self.properties.iter().any(|property| property.name == name);
        if name == FORMER_DEADLOCK && !is_own { CALLS_RETURN } else { name }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.property, self.reason)
    }
}

/// How a run violates a liveness property: after so many steps, the next ones come again and again.
#[doc(hidden)]
pub fn repeated(begin: usize, length: usize) -> String {
    match length {
        0 => "after the last step only faults are enabled".to_owned(),
        1 => format!("after step {begin} the next is repeated for ever"),
        _ => format!("after step {begin} the next {length} are repeated for ever"),
    }
}

/// The result of the properties that are judged in a quiescent state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AtRest {
    /// Every such property holds.
    Holds,
    /// One is violated.
    Breaks(Violation),
    /// The world still changed after the last round, so this property is undecided.
    Unsettled(&'static str),
    /// Some client goes on, so this is not the end, and nothing is judged.
    GoesOn,
}

/// Judges states, and each distinct history once.
pub struct PropertyChecker {
    instance: Arc<Instance>,
    /// What the whole system is judged by, after every step.
    of_system: Vec<(usize, &'static str)>,
    histories: Mutex<Announcing<HashMap<Arc<Record>, Option<Violation>>>>,
    /// Worlds that reach quiescence without a violation, and after how many rounds.
    resting: Mutex<DigestMap<World, usize>>,
    undecided: AtomicU64,
    /// What could not be decided about a state.
    doubts: Mutex<BTreeSet<String>>,
    /// Whether states at the horizon are left out, because their clocks may have stopped.
    skips_horizon: bool,
    second_judge: Option<SecondJudge>,
}

impl PropertyChecker {
    /// A checker without any histories.
    pub fn new(instance: &Arc<Instance>) -> Self {
        PropertyChecker {
            instance: Arc::clone(instance),
            of_system: of_kind(instance, Kind::System).collect(),
            histories: Mutex::default(),
            resting: Mutex::default(),
            undecided: AtomicU64::new(0),
            doubts: Mutex::default(),
            skips_horizon: false,
            second_judge: None,
        }
    }

    /// The same checker, which finds no violation in a state at the horizon if `skips_horizon`.
    pub(crate) fn skipping_horizon(self, skips_horizon: bool) -> Self {
        PropertyChecker { skips_horizon, ..self }
    }

    /// Makes a second judge confirm the verdicts on histories. A disagreement becomes a
    /// [doubt](Self::doubt).
    #[doc(hidden)]
    pub fn with_second_judge(self, judge: SecondJudge) -> Self {
        PropertyChecker { second_judge: Some(judge), ..self }
    }

    fn skips(&self, world: &World) -> bool {
        self.skips_horizon && world.system.ticks_to_horizon() == 0
    }

    /// What could not be decided about one of the states, because a bound was reached.
    pub fn doubt(&self) -> Option<String> {
        self.doubts.lock().expect("no thread panics with it").first().cloned()
    }

    fn note_doubt(&self, reason: String) {
        self.doubts.lock().expect("no thread panics with it").insert(reason);
    }

    /// How many histories the judges could not decide.
    pub fn undecided(&self) -> u64 {
        self.undecided.load(Ordering::Relaxed)
    }

    /// How many distinct histories were judged.
    pub fn histories(&self) -> usize {
        self.histories.lock().expect("no judge panics").len()
    }

    /// The first property that a monitor saw violated, or that the whole system violates.
    #[inline]
    pub fn system(&self, machine: &dyn Machine, system: &System) -> Option<Violation> {
        // So it is after nearly every step of a simulation.
        let has_nothing_to_ask = system.broken.is_none() && self.of_system.is_empty();
        if has_nothing_to_ask { None } else { self.broken_by_system(machine, system) }
    }

    fn broken_by_system(&self, machine: &dyn Machine, system: &System) -> Option<Violation> {
        if let Some((name, reason)) = &system.broken {
            return Some(Violation::new(name, reason.as_str()));
        }
        let broken = self.of_system.iter().find(|(n, _)| !machine.holds(*n, system));
        broken.map(|(_, name)| Violation::new(name, "it does not hold in the last state"))
    }

    /// The first property that a node violates, by itself or together with another.
    #[inline(always)]
    pub fn node(&self, machine: &dyn Machine, system: &System, me: NodeId) -> Option<Violation> {
        let (property, other) = machine.breaks(system.node(me).running(me)?, system)?;
        Some(self.broken_by(property, me, other))
    }

    #[cold]
    fn broken_by(&self, property: usize, me: NodeId, other: Option<NodeId>) -> Violation {
        let who =
            other.map_or(format!("{me} violates"), |other| format!("{me} and {other} violate"));
        Violation::new(self.instance.properties[property].name, format!("{who} it"))
    }

    /// Whether a node violates no property by itself.
    pub fn is_fine_alone(&self, node: Running) -> bool {
        caught(|| self.instance.machine.breaks_alone(node).is_none()).unwrap_or(false)
    }

    /// Whether two nodes violate no property together.
    pub fn are_fine_together(&self, one: Running, other: Running) -> bool {
        caught(|| self.instance.machine.breaks_together(one, other).is_none()).unwrap_or(false)
    }

    /// The first property that the history violates.
    pub fn history(&self, machine: &dyn Machine, history: &Arc<Record>) -> Option<Violation> {
        if of_kind(&self.instance, Kind::History).next().is_none()
            || history.form() == HistoryForm::None
        {
            return None;
        }
        let mut histories = self.histories.lock().expect("no judge panics");
        if let Some(known) = histories.get(history) {
            return known.clone();
        }
        let mut judges = of_kind(&self.instance, Kind::History);
        let judge = |property| match &self.second_judge {
            Some(second) => machine.judge_twice(property, history, second),
            None => machine.judge(property, history),
        };
        let judged = caught(|| {
            judges.find_map(|(n, name)| match judge(n) {
                Verdict::Holds(_) => None,
                Verdict::Violated(core) => Some(Violation::new(name, core.explanation.join(" "))),
                // A property that can't be judged does not hold. Nor is it the violation that a
                // broken variant expects, so it gets a name of its own.
                Verdict::NotApplicable(why) => {
                    Some(Violation::new(&format!("{name} can be judged"), why))
                }
                Verdict::Unknown(_) => {
                    self.undecided.fetch_add(1, Ordering::Relaxed);
                    None
                }
            })
        });
        if let Some(disagreement) = self.second_judge.as_ref().and_then(SecondJudge::disagreement) {
            self.note_doubt(disagreement.clone());
            return None;
        }
        let verdict = judged.unwrap_or_else(|reason| Some(Violation::panicked(reason)));
        histories.insert(Arc::clone(history), verdict.clone());
        verdict
    }

    /// The first property that a state violates, in the order of the scenario.
    pub fn examine(&self, world: &World) -> Option<Violation> {
        self.so_far(world).or_else(|| self.at_rest(world))
    }

    /// The first property that a state violates, whatever comes later.
    pub fn so_far(&self, world: &World) -> Option<Violation> {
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
            }
            broken
        };
        caught(judge).unwrap_or_else(|reason| Some(Violation::panicked(reason)))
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
        let holds = caught(|| match kind {
            Kind::EachNode | Kind::EachPair | Kind::System => machine.holds(property, system),
            Kind::Events => system.broken.as_ref().is_none_or(|(broken, _)| *broken != name),
            Kind::History => {
                let judge = || !matches!(machine.judge(property, &system.history), Violated(_));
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
    pub fn common(&self, world: &World) -> Option<Violation> {
        let ill_formed = world.system.broken.as_ref().filter(|(name, _)| *name == WELL_FORMED);
        let ill_formed = ill_formed.map(|(_, reason)| Violation::panicked(reason.to_string()));
        ill_formed.or_else(|| self.deadlock(world)).or_else(|| self.standstill(world))
    }

    fn standstill(&self, world: &World) -> Option<Violation> {
        (self.time(world) == Time::StandsStill).then(stands_still)
    }

    /// Whether time can pass from a state.
    pub fn time(&self, world: &World) -> Time {
        let time = if self.skips(world) { Time::Passes } else { world.time() };
        if time == Time::Undecided {
            self.note_doubt(no_time_passed());
        }
        time
    }

    fn deadlock(&self, world: &World) -> Option<Violation> {
        let stuck = !self.instance.may_block && world.is_deadlock();
        stuck.then(|| Violation::new(CALLS_RETURN, DEADLOCK))
    }

    /// Runs the world to quiescence, unless a client goes on, and judges that state.
    pub fn at_rest(&self, world: &World) -> Option<Violation> {
        if self.instance.has_final_phase() && self.doubt().is_none() && world.never_settles() {
            self.note_doubt(NEVER_SETTLES.to_owned());
        }
        match self.rest(world) {
            AtRest::Holds | AtRest::GoesOn => None,
            AtRest::Breaks(violation) => Some(violation),
            AtRest::Unsettled(name) => {
                self.note_doubt(self.why_unsettled(name));
                None
            }
        }
    }

    /// Why [`PropertyChecker::rest`] has left a property undecided.
    #[doc(hidden)]
    pub fn why_unsettled(&self, property: &str) -> String {
        let stopped_clocks = needs_later_horizon(property);
        let doubts = self.doubts.lock().expect("no thread panics with it");
        if doubts.contains(&stopped_clocks) { stopped_clocks } else { unsettled(property) }
    }

    /// Runs the world to quiescence, unless a client goes on, and judges that state. A world that
    /// changes for ever violates the first property.
    pub fn rest(&self, world: &World) -> AtRest {
        let Some((_, first)) = of_kind(&self.instance, Kind::Quiescent).next() else {
            return AtRest::Holds;
        };
        if self.goes_on(world) {
            return AtRest::GoesOn;
        }
        match self.rest_with_stopped_clocks(world, first) {
            AtRest::Breaks(_) if world.system.may_depend_on_time() => {
                self.rest_with_running_clocks(world, first)
            }
            result => result,
        }
    }

    /// Whether a world is not run to quiescence, because its run has yet to go on.
    pub(crate) fn goes_on(&self, world: &World) -> bool {
        let is_called = world.system.is_called() && self.instance.calls_must_return();
        let awaits_final_calls = world.system.has_final_calls_left() && !world.system.is_called();
        world.system.may_call() || is_called || awaits_final_calls || self.skips(world)
    }

    /// Lets the clocks stop later and later, until the violation is gone or does not depend on it.
    fn rest_with_running_clocks(&self, world: &World, first: &'static str) -> AtRest {
        let clients = &world.system.clients;
        let goes_on = |end: &World| end.system.clients != *clients;
        for attempt in world.attempts_to_settle(ROUNDS_TO_SETTLE, goes_on) {
            let result = self.judge_end(clients, attempt.end.as_ref().map_err(|why| *why), first);
            let AtRest::Breaks(violation) = &result else { return result };
            let is_judged_by_time = |end: &World| {
                let mut properties = of_kind(&self.instance, Kind::Quiescent);
                properties
                    .any(|(n, name)| name == violation.property && end.system.is_judged_by_time(n))
            };
            if !attempt.depends_on_stopped_clocks
                && !attempt.end.as_ref().is_ok_and(is_judged_by_time)
            {
                return result;
            }
        }
        self.note_doubt(needs_later_horizon(first));
        AtRest::Unsettled(first)
    }

    /// Judges the quiescent state with clocks that stop at the horizon, or now if that is later.
    fn rest_with_stopped_clocks(&self, world: &World, first: &'static str) -> AtRest {
        // Worlds with another overtime are equal, and may have another future.
        let may_remember = world.system.overtime == 0 || !world.system.may_depend_on_time();
        let clients = &world.system.clients;
        let (mut known, mut path) = (None, Vec::new());
        let ends = |Point { world, schedule, round, .. }: Point<'_>| {
            // Many worlds are the same once all nodes are up, and more of them after a round.
            let (is_long, is_kept) = (round >= KEPT, round <= 2 || round.is_multiple_of(KEPT));
            // The key is the world alone, so the scheduler must be in its initial state.
            if may_remember && schedule.is_as_new() && (is_kept || is_long) {
                let resting = self.resting.lock().expect("no thread panics with it");
                let more = resting.get(world).copied();
                known = more.filter(|more| round + more <= ROUNDS_TO_SETTLE);
                if known.is_none() && is_kept {
                    path.push((world.clone(), round));
                }
            }
            known.is_some() || world.system.clients != *clients
        };
        let (end, rounds) = match world.run_to_quiescence(ROUNDS_TO_SETTLE, ends) {
            Ok(end) => end,
            Err(why) => return self.judge_end(clients, Err(why), first),
        };
        if known.is_none() || end.system.clients != *clients {
            let result = self.judge_end(clients, Ok(&end), first);
            if result != AtRest::Holds {
                return result;
            }
        }
        let rounds = rounds + known.unwrap_or(0);
        let path = path.into_iter().map(|(world, round)| (world, rounds - round));
        let mut resting = self.resting.lock().expect("no thread panics with it");
        // A search has left the earlier ones behind.
        if resting.len() >= RESTING_MAX {
            resting.clear();
        }
        resting.extend(path);
        AtRest::Holds
    }

    /// Whether nothing is violated where the path to quiescence from a world with these clients has
    /// ended.
    pub(crate) fn is_fine_end(&self, clients: &[Client], end: &World) -> bool {
        matches!(self.judge_reached_end(clients, end), AtRest::Holds | AtRest::GoesOn)
    }

    /// Judges where the path to quiescence from a world with these clients has ended.
    fn judge_end(
        &self,
        clients: &[Client],
        end: Result<&World, Restless>,
        first: &'static str,
    ) -> AtRest {
        match end {
            Ok(end) => self.judge_reached_end(clients, end),
            Err(Restless::Undecided) => AtRest::Unsettled(first),
            Err(Restless::ForEver) => AtRest::Breaks(Violation::new(first, NEVER_QUIESCENT)),
        }
    }

    fn judge_reached_end(&self, clients: &[Client], end: &World) -> AtRest {
        if let Some((WELL_FORMED, reason)) = &end.system.broken {
            let reason = format!("on the way to the quiescent state, {reason}");
            return AtRest::Breaks(Violation::panicked(reason));
        }
        // It is judged after that call has returned.
        if end.system.clients != clients {
            return AtRest::GoesOn;
        }
        self.end(end).map_or(AtRest::Holds, AtRest::Breaks)
    }

    /// The first property that a quiescent state violates.
    fn end(&self, end: &World) -> Option<Violation> {
        let machine = &self.instance.machine;
        let mut wanted = of_kind(&self.instance, Kind::Quiescent);
        let violated = caught(|| wanted.find(|(n, _)| !machine.holds(*n, &end.system)));
        let reason = |property| match caught(|| machine.failure_at_end(property, &end.system)) {
            Ok(Some(reason)) => format!("{AT_THE_END}, {reason}"),
            _ => "it does not hold in the quiescent state".to_owned(),
        };
        match violated {
            Err(reason) => Some(Violation::panicked(reason)),
            Ok(violated) => violated.map(|(n, name)| Violation::new(name, reason(n))),
        }
    }
}

/// Why a property of the end is undecided.
#[doc(hidden)]
pub fn unsettled(property: &str) -> String {
    format!("{property}: the world did not become quiescent in {ROUNDS_TO_SETTLE} rounds")
}

/// Why it is undecided whether time stands still.
#[doc(hidden)]
pub fn no_time_passed() -> String {
    format!("time has not advanced after {STEPS_AT_ONCE} steps")
}

/// The violation in a world from which no run without faults answers any open call.
#[doc(hidden)]
pub fn unanswered(world: &World) -> Violation {
    let open = world.system.clients.iter().filter_map(|client| client.open);
    let open = open.map(|(call, _)| call.to_string()).collect::<Vec<_>>().join(" or ");
    let reason = format!("{UNANSWERED} {open}");
    Violation::new(CALLS_RETURN, reason)
}

/// The violation in a world in which time stands still.
#[doc(hidden)]
pub fn stands_still() -> Violation {
    Violation::new(WELL_FORMED, "no time passes any more: what is due at once never ends")
}

/// The properties of a kind, each with its place and name.
fn of_kind(instance: &Instance, kind: Kind) -> impl Iterator<Item = (usize, &'static str)> + '_ {
    let properties = instance.properties.iter().enumerate();
    properties.filter(move |(_, it)| it.kind == kind).map(|(n, property)| (n, property.name))
}
