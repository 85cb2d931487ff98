//! Adapters between seedbed and the stateright model checker, in both directions.
//!
//! This package is internal to seedbed, and has no stable interface. Use `seedbed`, whose module
//! `stateright` re-exports and explains it.

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "they panic on a closed pipe")]

pub mod actors;
pub mod explore;
pub(crate) mod gate;
mod testers;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use seedbed_engine::{check, process, protocol, world};
use seedbed_pages::diagram::{Diagram, diagram_with_point};
use seedbed_pages::svg;
use seedbed_support::plural::{counted, counted_as};
use seedbed_traces::current_path;
use seedbed_traces::evidence::Evidence;
use stateright::{Checker, HasDiscoveries, Model, Path, Property as Expectation};

use crate::check::reduce::Reduce;
use crate::check::space::Space;
use crate::check::{
    CheckOptions, CheckOutcome, Checked, CutOff, Search, SearchEvidence, SearchResult, Stop, passes,
};
use crate::process::Progress;
use crate::protocol::NodeId;
use crate::world::{
    Action, Evaluations, Evaluator, Finding, Instance, Kind, Transition, Wording, World,
};

use gate::Gate;

/// Whether a property holds in a state. stateright takes only functions without captures, so there
/// is one for each place in the scenario's list, and it asks the model for the property there.
type Holds = fn(&WorldModel, &World) -> bool;

fn holds<const PLACE: usize>(model: &WorldModel, world: &World) -> bool {
    !model.evaluator.is_violated(world, PLACE)
}

macro_rules! for_each_place {
    ($($place:literal)*) => { [$(holds::<$place>),*] };
}

/// A function for each property of a scenario that the explorer shows by its name. It shows all
/// further properties as one.
const OWN_PROPERTIES: [Holds; 24] =
    for_each_place!(0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23);

/// How many states the explorer searches to explain one step.
const EXPLORED_MAX: usize = 5_000;

/// An instance of a scenario as a stateright [`Model`].
pub struct WorldModel {
    space: Space,
    evaluator: Arc<Evaluator>,
    marks: Mutex<BTreeSet<&'static str>>,
    /// For each property, its counts in the states so far.
    evaluations: Mutex<Vec<Evaluations>>,
    found: Mutex<Option<Finding>>,
    latch: bool,
    latched: AtomicBool,
    stop: Arc<AtomicBool>,
    /// Whether any state had a repeatable message, and whether a state was abandoned because it had
    /// too many.
    has_standing: AtomicBool,
    gives_up: AtomicBool,
    /// The number of states so far that lie beyond the declared bound.
    cut_off: AtomicUsize,
    /// Whether the search has stopped at a retransmission on a FIFO link.
    has_endless_queue: AtomicBool,
    audit: Audit,
    /// Whether the explorer gets the changes and the picture of each step from this model, and not
    /// from a proxy.
    describes_steps: bool,
    /// The most initial states from which the explorer searches.
    starts_max: usize,
    /// An initial state that the explorer lists after the first `starts_max` ones.
    further_start: Option<World>,
    /// Where the explorer's search waits while the user has stopped it.
    gate: Option<Arc<Gate>>,
}

/// A sample of the states that a search expanded, with their steps. They are taken again at the
/// end: a handler that is not pure may then do something else.
#[derive(Default)]
struct Audit {
    expanded: AtomicUsize,
    sample: Mutex<Vec<Expanded>>,
}

/// A state with its steps and the states after them.
type Expanded = (World, Vec<(Transition, World)>);

/// The number of first states that are all in the audit's sample.
const AUDITED_FIRST: usize = 500;
/// After the first `AUDITED_FIRST` states, one in `AUDITED` is in the audit's sample.
const AUDITED: usize = 1_009;

/// The maximum number of states in the sample.
const AUDITED_MAX: usize = 2_000;

impl Audit {
    /// Adds a state to the sample, if it is its turn.
    fn note(&self, space: &Space, world: &World) {
        let turn = self.expanded.fetch_add(1, Ordering::Relaxed);
        if turn >= AUDITED_FIRST && !turn.is_multiple_of(AUDITED) {
            return;
        }
        let mut sample = self.sample.lock().expect("nothing here panics");
        if sample.len() < AUDITED_MAX {
            sample.push((world.clone(), space.successors(world).collect()));
        }
    }

    /// The first difference when the steps of the sample are taken again.
    fn difference(&self, space: &Space) -> Option<Stop> {
        let sample = self.sample.lock().expect("nothing here panics");
        sample.iter().find_map(|(world, before)| {
            let again: Vec<_> = space.successors(world).collect();
            let (action, _) = before.iter().find(|step| !again.contains(step))?;
            let action = space.instance.stored_step(action);
            Some(Stop::NotPure(format!("`{action}` had a different outcome when repeated")))
        })
    }
}

impl WorldModel {
    /// The text by which stateright's explorer names a transition in the path of a discovery.
    fn debug_text(transition: &Transition) -> String {
        format!("{:?}", Action::from(transition.clone()))
    }

    /// Creates a model for a search. It keeps the first violation, and stops when `stop` is set.
    pub fn for_search(instance: &Arc<Instance>, stop: Arc<AtomicBool>) -> Self {
        let instance = &Instance::entered(instance);
        WorldModel {
            space: Space::new(instance),
            evaluator: Arc::new(Evaluator::new(instance)),
            marks: Mutex::default(),
            evaluations: Mutex::new(vec![Evaluations::default(); instance.properties.len()]),
            found: Mutex::default(),
            latch: true,
            latched: AtomicBool::new(false),
            stop,
            has_standing: AtomicBool::default(),
            gives_up: AtomicBool::default(),
            cut_off: AtomicUsize::default(),
            has_endless_queue: AtomicBool::default(),
            audit: Audit::default(),
            describes_steps: true,
            starts_max: usize::MAX,
            further_start: None,
            gate: None,
        }
    }

    /// Creates a model for the web explorer, which evaluates the properties in each state
    /// separately.
    pub fn for_explorer(instance: &Arc<Instance>) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        WorldModel { latch: false, ..WorldModel::for_search(instance, stop) }
    }

    /// The initial states that the explorer lists.
    fn starts_of_explorer(&self) -> impl Iterator<Item = World> {
        let first = World::initial_states(&self.space.instance).take(self.starts_max);
        let starts = first.map(|(world, _)| world).chain(self.further_start.clone());
        starts.map(|world| self.with_marks_taken(world))
    }

    /// The space-time diagram of a path.
    fn diagram(
        &self,
        path: &[(World, Option<Transition>)],
        violation: Option<&Finding>,
    ) -> Diagram {
        diagram_with_point(path, violation, &self.evaluator, EXPLORED_MAX).0
    }

    fn picture(&self, diagram: &Diagram) -> String {
        let wording = Wording::of_instance(&self.space.instance);
        svg::draw_in_units(diagram, &wording.names, wording.times, svg::Scale::Step)
    }

    fn violation(&self, path: &[(World, Option<Transition>)]) -> Option<Finding> {
        self.evaluator.examine(&path.last()?.0)
    }

    /// Whether a state passes the tests that belong to no declared property. It also fails them if
    /// a property panics there, or can't be judged.
    fn is_well_formed(&self, world: &World) -> bool {
        let properties = &self.space.instance.properties;
        let is_declared = |found: Finding| properties.iter().any(|it| it.name == found.property);
        self.evaluator.common(world).is_none()
            && self.evaluator.examine(world).is_none_or(is_declared)
    }

    /// Collects the marks that a world's last action emitted.
    fn with_marks_taken(&self, mut world: World) -> World {
        let marks = std::mem::take(&mut world.waiting.marks);
        if !marks.is_empty() {
            let mut seen = self.marks.lock().expect("nothing here panics");
            seen.extend(marks.iter().map(|(_, mark)| mark.name));
        }
        world
    }

    /// The counts of each property, after a search without a violation.
    fn evidence(&self) -> SearchEvidence {
        let (instance, in_states) = (&self.space.instance, self.evaluations.lock());
        let in_states = in_states.expect("nothing here panics");
        let properties = instance.evidence(&mut |n| match instance.properties[n].kind {
            Kind::History => self.evaluator.evaluations(n),
            _ => in_states[n].clone(),
        });
        let cut_off = CutOff { states: self.cut_off.load(Ordering::Relaxed), ..CutOff::default() };
        SearchEvidence { properties, cut_off, ..SearchEvidence::default() }
    }

    fn is_safe(&self, world: &World) -> bool {
        if self.latched.load(Ordering::Acquire) || self.stop.load(Ordering::Relaxed) {
            return true;
        }
        let Some(violation) = self.evaluator.examine(world) else {
            let mut evaluations = self.evaluations.lock().expect("nothing here panics");
            for (property, counts) in evaluations.iter_mut().enumerate() {
                counts.count(world.system.skips(property), 1);
            }
            if self.latch && world.system.is_cut_off() {
                self.cut_off.fetch_add(1, Ordering::Relaxed);
            }
            if self.latch && self.evaluator.doubt().is_some() {
                self.stop.store(true, Ordering::Relaxed);
            }
            return true;
        };
        let mut found = self.found.lock().expect("nothing here panics");
        if self.latch && found.is_some() {
            return true;
        }
        *found = Some(violation);
        self.latched.store(self.latch, Ordering::Release);
        false
    }
}

impl Model for WorldModel {
    type State = World;
    // Programs name this type, so the methods below convert at their borders.
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        if self.latch {
            self.space.initial_states().map(|(world, _)| self.with_marks_taken(world)).collect()
        } else {
            self.starts_of_explorer().collect()
        }
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        if self.stop.load(Ordering::Relaxed) {
            // States that still wait for their turn lead nowhere.
        } else if self.latch {
            if self.space.gives_up(world) {
                self.gives_up.store(true, Ordering::Relaxed);
            }
            if NodeId::all(self.space.instance.nodes()).any(|node| self.space.stops_at(world, node))
            {
                self.has_endless_queue.store(true, Ordering::Relaxed);
                self.stop.store(true, Ordering::Relaxed);
            }
            // `within_boundary` would neither count nor check a state beyond the bound.
            if !world.system.is_cut_off() {
                actions.extend(self.space.actions(world));
                self.audit.note(&self.space, world);
            }
        } else {
            // The explorer shows every action, and a search needs fewer.
            actions.extend(world.enabled_with_overtime().into_iter().map(Action::from));
        }
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let action = world.transition(&action);

        // The explorer shows every message.
        let next = if self.latch {
            self.space.next_state(world, &action)
        } else {
            world.next_state(&action)
        };
        let next = next.expect("an enabled action can be done");
        if Space::has_standing(&next) {
            self.has_standing.store(true, Ordering::Relaxed);
            if self.space.gives_up(&next) {
                self.gives_up.store(true, Ordering::Relaxed);
                return None;
            }
        }
        Some(self.with_marks_taken(next))
    }

    fn within_boundary(&self, _: &World) -> bool {
        // stateright's server replays paths with the other methods, so those must never block.
        if let Some(gate) = &self.gate {
            gate.pass();
        }
        !self.stop.load(Ordering::Relaxed)
    }

    /// A search stops at the first violation of any property. The explorer shows each property.
    fn properties(&self) -> Vec<Expectation<Self>> {
        if self.latch {
            return vec![Expectation::always("every property holds", WorldModel::is_safe)];
        }
        let all = &self.space.instance.properties;
        let own = all.iter().zip(OWN_PROPERTIES);
        let own = own.filter(|(property, _)| !matches!(property.kind, Kind::Liveness(_)));
        let own = own.map(|(property, holds)| Expectation::always(property.name, holds));
        let others: Holds = |model, world| {
            let places = OWN_PROPERTIES.len()..model.space.instance.properties.len();
            places.into_iter().all(|place| !model.evaluator.is_violated(world, place))
        };
        let others = (all.len() > OWN_PROPERTIES.len())
            .then(|| Expectation::always("all other properties", others));
        let common = Expectation::always("no deadlock, well-formed steps", Self::is_well_formed);
        own.chain(others).chain([common]).collect()
    }

    fn format_action(&self, action: &Action) -> String {
        let instance = &self.space.instance;
        Wording::of_instance(instance).action(&action.transition(&*instance.machine))
    }

    fn format_step(&self, world: &World, action: Action) -> Option<String> {
        let action = world.transition(&action);
        if !self.describes_steps {
            return None;
        }
        let next = world.next_state(&action).ok()?;
        let described = seedbed_pages::step::description(world, &action, &next);
        let path = [(world.clone(), Some(action)), (next, None)];
        Some(violation_text(&path, self.violation(&path).as_ref()) + &described)
    }

    fn as_svg(&self, path: Path<World, Action>) -> Option<String> {
        let path = self.describes_steps.then(|| current_path(&path.into_vec()))?;
        Some(self.picture(&self.diagram(&path, self.violation(&path).as_ref())))
    }
}

/// The violation of a path, and the values that the property compared, as a paragraph. It is empty
/// without a violation.
pub(crate) fn violation_text(
    path: &[(World, Option<Transition>)],
    violation: Option<&Finding>,
) -> String {
    let Some(violation) = violation else { return String::new() };
    let evidence = Evidence::of(path, violation);
    let mut text = format!("violates \"{}\": {}\n", violation.property, evidence.reason);
    for line in evidence.compared.iter().chain(&evidence.also_violated()) {
        text += &format!("  {line}\n");
    }
    text + "\n"
}

/// Model-checks an instance with the search that `options` selects: seedbed's own, or stateright's
/// breadth-first or depth-first search.
///
/// stateright identifies states by 64-bit fingerprints, and a collision would hide states. So its
/// pass is *holds* only if seedbed's own search, which stores whole states, counts as many.
/// stateright's testers judge linearizability and sequential consistency beside seedbed's judges.
pub fn check(instance: &Arc<Instance>, options: CheckOptions) -> Checked {
    Checked::by(instance, &|instance| model_check(instance, options))
}

/// Runs the search that `options` selects.
#[doc(hidden)]
pub fn model_check(instance: &Arc<Instance>, options: CheckOptions) -> SearchResult {
    if options.search == Search::Compact {
        return crate::check::model_check(instance, options);
    }
    passes::decided(instance, options, |space, options| {
        confirmed(space, search_once(space, options), options)
    })
}

/// What stateright finds by itself.
#[doc(hidden)]
pub fn search(instance: &Arc<Instance>, options: CheckOptions) -> SearchResult {
    passes::decided(instance, options, search_once)
}

/// One search with stateright.
fn search_once(space: &Space, options: CheckOptions) -> SearchResult {
    let begin = Instant::now();
    let stop = Arc::new(AtomicBool::new(false));
    let model = WorldModel::for_search(&space.instance, Arc::clone(&stop));
    let evaluator = Arc::new(space.evaluator().with_second_judge(testers::judge()));
    let mut builder = WorldModel { space: space.clone(), evaluator, ..model }
        .checker()
        .threads(options.threads)
        .finish_when(HasDiscoveries::AnyFailures);
    if let Some(states) = options.states_max {
        builder = builder.target_state_count(states);
    }
    if let Some(depth) = options.depth_max {
        builder = builder.target_max_depth(depth);
    }
    match options.search {
        Search::StaterightBfs => conclude(builder.spawn_bfs(), &stop, begin, options),
        Search::Compact | Search::StaterightDfs => {
            conclude(builder.spawn_dfs(), &stop, begin, options)
        }
    }
}

/// Confirms a pass of stateright with an exact search without reductions. That search also decides
/// whether a call may stay open for ever although some step is always enabled, which stateright
/// can't: its states don't know their predecessors.
fn confirmed(space: &Space, found: SearchResult, options: CheckOptions) -> SearchResult {
    if found.verdict != CheckOutcome::Holds {
        return found;
    }
    let exact = CheckOptions {
        search: Search::Compact,
        states_max: None,
        fingerprints: false,
        reduce: Reduce::None,
        ..options
    };
    let ours = crate::check::search_space(space, exact);
    let reason = match ours.verdict {
        CheckOutcome::Violated(ref violation) if violation.is_deadlock() => {
            return SearchResult { verdict: ours.verdict, trace: ours.trace, ..found };
        }
        CheckOutcome::Holds | CheckOutcome::Vacuous { .. } if ours.states == found.states => {
            let evidence =
                SearchEvidence { properties: found.evidence.properties, ..ours.evidence };
            return SearchResult { evidence, ..found };
        }
        CheckOutcome::Incomplete { reason } => reason,
        CheckOutcome::Violated(violation) => Stop::Undecided(format!(
            "stateright has missed states, perhaps by a collision of its 64-bit fingerprints: \
             `--engine compact` finds a violation of \"{}\"",
            violation.property
        )),
        _ => Stop::Undecided(format!(
            "stateright counts {}, and the exact search {}: perhaps two states have the same \
             64-bit fingerprint",
            counted(found.states, "state"),
            ours.states
        )),
    };
    SearchResult { verdict: CheckOutcome::Incomplete { reason }, exhausted: false, ..found }
}

fn conclude(
    checker: impl Checker<WorldModel>,
    stop: &AtomicBool,
    begin: Instant,
    options: CheckOptions,
) -> SearchResult {
    let interrupted = wait(&checker, stop, options);
    let checker = checker.join();
    let (states, transitions) = (checker.unique_state_count(), checker.state_count());
    let model = checker.model();
    let audit =
        || (!process::interrupted()).then(|| model.audit.difference(&model.space)).flatten();
    let doubt =
        model.space.instance.machine.disagreement().map(Stop::InconsistentTraits).or_else(audit);
    // stateright can't find the path to a state that it does not meet again.
    let is_doubtful = doubt.is_some();
    let found = model.found.lock().expect("no property checker panics").clone();
    let found = found.filter(|_| !is_doubtful);
    let trace = (!is_doubtful).then(|| checker.discoveries().into_values().next()).flatten();
    let cut_short = doubt.or(interrupted).or_else(|| cut_short(&checker, options));
    let exhausted = found.is_none() && cut_short.is_none();
    // A liveness property is no predicate of a state, and stateright's `eventually` is not sound.
    let unjudged = || model.space.instance.liveness().next().map(|(_, name, _)| name);
    let verdict = match (found, cut_short) {
        (Some(violation), _) => CheckOutcome::Violated(violation),
        (None, Some(reason)) => CheckOutcome::Incomplete { reason },
        (None, None) => match unjudged() {
            Some(name) => {
                let reason =
                    format!("only `--engine compact` can check the liveness of \"{name}\"");
                CheckOutcome::Incomplete { reason: Stop::Undecided(reason) }
            }
            None => CheckOutcome::Holds,
        },
    };
    let trace = trace.map_or(Vec::new(), |path| with_start(model, current_path(&path.into_vec())));
    SearchResult {
        verdict,
        exhausted,
        states,
        transitions,
        reduction: None,
        depth: checker.max_depth(),
        histories: model.evaluator.histories(),
        has_standing: model.has_standing.load(Ordering::Relaxed),
        liveness: None,
        drops_resends: false,
        always_quiescent: false,
        evidence: if exhausted { model.evidence() } else { SearchEvidence::default() },
        seconds: begin.elapsed().as_secs_f64(),
        marks: model.marks.lock().expect("nothing here panics").clone(),
        trace,
        cycle: None,
        missed_goal: None,
        symbolic: None,
    }
}

/// A path's actions, including the start of its world.
fn with_start(model: &WorldModel, path: Vec<(World, Option<Transition>)>) -> Vec<Transition> {
    let first = &path[0].0;
    let mut starts = model.space.initial_states();
    let start = starts.find(|(world, _)| world == first).map(|(_, action)| action);
    let start = start.expect("a path begins where a world starts");
    std::iter::once(start).chain(path.into_iter().filter_map(|(_, action)| action)).collect()
}

/// Waits for a search and shows its progress. If it is interrupted or uses too much memory, this
/// closes the model's boundary, so that the search finds no more states.
fn wait(
    checker: &impl Checker<WorldModel>,
    stop: &AtomicBool,
    options: CheckOptions,
) -> Option<Stop> {
    let progress = Progress::start("states", None, options.progress);
    let mut reason = None;
    let mut pause = Duration::from_micros(200);
    while !checker.is_done() {
        std::thread::sleep(pause);
        pause = (pause * 2).min(Duration::from_millis(50));
        progress.at(checker.unique_state_count() as u64);
        process::unoptimised::note_if_slow(&progress);
        if let Err(limit) = process::check_resources(options.bytes_max, 0) {
            reason.get_or_insert(limit.into());
        }
        if reason.is_some() {
            stop.store(true, Ordering::Relaxed);
        }
    }
    reason
}

/// The limit that stopped a search, if it was not interrupted.
fn cut_short(checker: &impl Checker<WorldModel>, options: CheckOptions) -> Option<Stop> {
    if checker.model().has_endless_queue.load(Ordering::Relaxed) {
        return Some(Stop::EndlessQueue);
    }
    // stateright stops after the first block of states that reaches its target. At the target the
    // count may or may not be complete, so the search counts as incomplete.
    if let Some(most) = options.states_max
        && checker.state_count() >= most
    {
        return Some(Stop::MaxStates(most));
    }
    // A state at the depth limit is neither judged nor expanded.
    if let Some(deepest) = options.depth_max
        && checker.max_depth() >= deepest
    {
        return Some(Stop::MaxDepth(deepest));
    }
    if checker.model().gives_up.load(Ordering::Relaxed) {
        return Some(passes::too_many_repeatable());
    }
    let evaluator = &checker.model().evaluator;
    let undecided = evaluator.undecided();
    let undecided = (undecided > 0).then(|| {
        let histories = counted_as(undecided, "history", "histories");
        format!("the history checkers could not decide {histories}")
    });
    evaluator.doubt().or(undecided).map(Stop::Undecided)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::prelude::*;

    /// A node that counts its calls.
    #[derive(Clone, Debug, PartialEq, Eq, Hash)]
    struct Counter(u8);

    impl Protocol for Counter {
        types!();

        fn boot(_: &mut Context<Self>) -> Self {
            Counter(0)
        }

        fn step(&mut self, input: Input<Self>, ctx: &mut Context<Self>) {
            if let Call(call, ()) = input {
                self.0 += 1;
                ctx.reply(call, ());
            }
        }
    }

    #[test]
    fn a_pass_that_lacks_a_state_is_incomplete() {
        let scenario = Scenario::<Counter>::new().workload(|_| (NodeId(0), ()));
        let space = Space::new(&scenario.instance());
        let options = CheckOptions { search: Search::StaterightBfs, ..CheckOptions::default() };
        let verdict = |missing: usize| {
            let found = search_once(&space, options);
            confirmed(&space, SearchResult { states: found.states - missing, ..found }, options)
                .verdict
        };
        assert_eq!(verdict(0), CheckOutcome::Holds);
        let CheckOutcome::Incomplete { reason } = verdict(1) else { panic!("a state is missing") };
        assert!(reason.to_string().contains("counts 3 states, and the exact search 4"), "{reason}");
    }
}
