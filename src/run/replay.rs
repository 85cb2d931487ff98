//! Replays a trace of a scenario: to describe it, to check it again, or to show it in another tool.

use std::borrow::Cow;
use std::sync::Arc;

use crate::scenario::AnyScenario;
use crate::simulate::{self, Scheduler};
use crate::trace::adapted::{Adapted, Change};
use crate::trace::ending::is_judged_at_rest;
use crate::trace::feasible::{self, Feasibility};
use crate::trace::lenient_replay::{LenientReplay, lenient_replay};
use crate::trace::listing::Listing;
use crate::trace::{self, BadTrace, Replayed, TraceFile, point_of_no_return, viewer};
use crate::world::{
    Action, ActionKind, Clocks, Instance, Params, PropertyChecker, Schedule, Violation, refine,
};

use super::{Unsupported, fine_grained};

/// A replayed run, with its steps and its violation.
#[derive(Clone, Debug)]
pub struct Description {
    /// The steps with their state changes, as `seedbed replay` lists them.
    pub listing: Listing,
    /// The steps as they are written in a trace file.
    pub trace: Vec<String>,
    /// The violation, if there is one.
    pub violation: Option<Violation>,
}

impl AnyScenario {
    /// The scenario against which a trace is replayed: it has the trace's schedule. A trace that
    /// was found with `--property` is checked against that property alone, unless this scenario
    /// already selects one.
    pub(crate) fn as_checked_for(&self, file: &TraceFile) -> Cow<'_, AnyScenario> {
        let name = file.only_property().filter(|_| self.property.is_none());
        let focused = name.and_then(|name| self.with_only_property(&name).ok());
        let mut scenario = focused.map_or(Cow::Borrowed(self), Cow::Owned);
        if let Ok(schedule) = file.schedule()
            && schedule != Schedule::default()
        {
            scenario.to_mut().schedule.apply(&schedule);
        }
        scenario
    }

    /// The world of which a trace is a path, with these parameters in place of the file's.
    pub(super) fn world_of(
        &self,
        file: &TraceFile,
        params: &Params,
    ) -> Result<Arc<Instance>, Unsupported> {
        let scenario = self.as_checked_for(file);
        let Some(own) = &file.hosted else { return self.searchable(scenario.instance(params)) };
        let Params { nodes, clients, calls, .. } = *params;
        let own = scenario.instance(&Params { nodes, clients, calls, ..own.clone() });
        // The runtime's clients are tasks of their own: none makes a call in the step that ended
        // its previous call.
        let world = Instance { params: params.clone(), eager: false, ..Instance::clone(&own) };
        self.searchable(Arc::new(world))
    }

    /// Adapts a saved trace to the current version of this scenario. Returns the adapted trace, and
    /// the change if one was needed.
    ///
    /// # Errors
    /// If the scenario can only be simulated, or has none of the steps any more, or the trace is of
    /// another protocol.
    pub fn adapted(&self, file: &TraceFile) -> Result<(TraceFile, Option<Change>), Unsupported> {
        self.read(file).map(|run| (run.file(file), run.change))
    }

    /// Replays a trace and describes it step by step, up to its violation. The violation is the
    /// file's own if the replay violates the same property.
    ///
    /// # Errors
    /// If the trace is of another protocol, or if nothing is violated and less than a third of its
    /// steps are left.
    pub fn replay(&self, file: &TraceFile) -> Result<Description, Unsupported> {
        let run = self.read(file)?;
        let is_little = run.kept.is_little();
        let described = Self::describe_saved(run, file)?;
        let says_nothing = is_little && described.violation.is_none();
        if says_nothing { Err(Unsupported::Outdated) } else { Ok(described) }
    }

    /// Describes the run that a saved trace has become, however little is left of it.
    pub(crate) fn describe_saved(
        run: Adapted,
        file: &TraceFile,
    ) -> Result<Description, Unsupported> {
        let trace = run.instance.trace(&run.actions);
        let (replayed, listing) = Self::explained(run, file)?;
        Ok(Description { listing, trace, violation: replayed.violation })
    }

    /// Renders a trace as one self-contained HTML page, which steps through its diagram and states.
    ///
    /// # Errors
    /// If the scenario can only be simulated, or the trace is not one of this scenario's.
    #[doc(alias = "trace viewer")]
    pub fn html(&self, file: &TraceFile) -> Result<String, Unsupported> {
        Ok(viewer::page(&self.viewer_data(file)?))
    }

    /// The data that the trace viewer shows for a trace.
    pub(crate) fn viewer_data(&self, file: &TraceFile) -> Result<serde_json::Value, Unsupported> {
        let (replayed, listing) = Self::explained(self.read(file)?, file)?;
        let heading =
            viewer::Heading { scenario: &self.name, about: self.about, origin: &file.from };
        Ok(viewer::data(&heading, &replayed, &listing))
    }

    /// Replays a saved trace up to its violation, and lists it.
    fn explained(run: Adapted, file: &TraceFile) -> Result<(Replayed, Listing), Unsupported> {
        let (instance, mut replayed) = (&run.instance, run.replay(file.violation.as_ref())?);
        let steps = replayed.path.len();
        let property_checker = PropertyChecker::new(instance);
        match at_rest_in_time(instance, file) {
            Some(violation) => replayed.violation = Some(violation.clone()),
            None => replayed.end_where_violated(&property_checker),
        }
        let violation = replayed.violation.as_ref();
        let most = point_of_no_return::STATES_MAX;
        let (diagram, no_return) =
            point_of_no_return::drawn(&replayed.path, violation, &property_checker, most);
        let listing = Listing::new(&replayed.path, violation, diagram, no_return, replayed.cycle);
        let listing = listing.of_saved(run.change, steps.saturating_sub(replayed.path.len()));
        Ok((replayed, listing))
    }

    /// Describes the run of one seed.
    pub fn describe(&self, params: &Params, seed: u64) -> Description {
        self.describe_in(&self.instance(&fine_grained(params)), seed, Scheduler::Latency)
    }

    /// Describes one seed of a world under a scheduler.
    pub(crate) fn describe_in(
        &self,
        instance: &Arc<Instance>,
        seed: u64,
        scheduler: Scheduler,
    ) -> Description {
        let recorded = self.record_in(instance, seed, scheduler);
        let replayed = recorded.and_then(|file| Ok((self.replay(&file)?, file)));
        if let Ok((run, file)) = replayed {
            return Description { violation: run.violation.or(file.violation), ..run };
        }
        // The states of this protocol can't be compared, so no world has its run.
        let run = simulate::run_with(instance, seed, scheduler);
        let actions = run.trace();
        let listing = Listing::of_actions(&run.world, &actions);
        Description { listing, trace: run.world.trace(&actions), violation: run.violation }
    }

    /// Tests whether a trace is feasible within the time bounds of these parameters, by solving for
    /// the times of its steps. The order of the steps is kept, and their recorded times are
    /// ignored.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's.
    pub fn feasible(&self, file: &TraceFile, bounds: &Params) -> Result<Feasibility, Unsupported> {
        let Adapted { instance, actions, .. } = self.read(file)?;
        let timeless = file.params.clone().untimed();
        let [loose, tight] = [&timeless, bounds].map(|params| self.world_of(file, params));
        let (loose, tight) = (loose?.sharing(&instance), tight?.sharing(&instance));
        Ok(feasible::feasible(&loose, &tight, &actions))
    }

    /// Tests whether a counterexample is feasible within the scenario's own bounds on drift and
    /// delay. `None` unless the clocks are asynchronous, the scenario has such bounds, and a timer
    /// fires in a trace without a cycle. `replay --within` runs this test with any bounds.
    pub fn in_time(&self, file: &TraceFile) -> Option<Feasibility> {
        let fires = |it: &Action| matches!(it.did, ActionKind::Fire(..) | ActionKind::FireRare(..));
        let has_bounds = file.params.drift > 0 || file.params.delay.is_some();
        let is_free = file.params.clocks == Clocks::Asynchronous;
        let applies = is_free && has_bounds && file.cycle.is_none();
        if !applies || !self.read(file).ok()?.actions.iter().any(fires) {
            return None;
        }
        let bounds = Params { clocks: Clocks::Bounded, ..file.params.clone() };
        self.feasible(file, &self.fitted(&bounds).ok()?).ok()
    }

    /// Replays a trace of another scenario of the same protocol leniently, in this scenario's world
    /// with these parameters.
    ///
    /// # Errors
    /// If the trace is not one of the other scenario's, or the protocols differ.
    pub fn lenient_replay(
        &self,
        (other, file): (&AnyScenario, &TraceFile),
        params: &Params,
    ) -> Result<LenientReplay, Unsupported> {
        if !self.is_kin(other) {
            return Err(Unsupported::OtherProtocol(self.name.clone(), other.name.clone()));
        }
        let theirs = other.read(file)?;
        let ours = self.world_of(file, params)?.sharing(&theirs.instance);
        Ok(lenient_replay(&ours, &theirs.actions, file.params.clients))
    }

    /// Replays the trace of a past violation, and returns it if it still violates a property. The
    /// trace is [adapted](AnyScenario::adapted) if the scenario has changed.
    ///
    /// # Errors
    /// As for [`replay`](AnyScenario::replay).
    pub fn violated_again(&self, file: &TraceFile) -> Result<Option<TraceFile>, Unsupported> {
        let run = self.read(file)?;
        let violation = run.replay(file.violation.as_ref())?.violation;
        if violation.is_none() && run.kept.is_little() {
            return Err(Unsupported::Outdated);
        }
        Ok(violation.map(|it| TraceFile { violation: Some(it), ..run.file(file) }))
    }

    /// Exports a trace's states in the Informal Trace Format. The trace of a liveness violation is
    /// exported as a lasso.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's.
    pub fn itf(&self, file: &TraceFile) -> Result<String, Unsupported> {
        let replayed = self.read(file)?.replay(file.violation.as_ref())?;
        let source = format!("seedbed, {}: {}", file.scenario, file.from);
        Ok(trace::itf::export_run(&replayed.path, replayed.repeats(), &source))
    }

    /// The explorer's path to the end of a trace. The explorer's unit of time is one tick.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's.
    pub fn locate(&self, file: &TraceFile) -> Result<String, Unsupported> {
        let located = self.locate_with_numbers(file)?;
        Ok(located.split('?').next().unwrap_or_default().to_owned())
    }

    /// The explorer's path to the end of a trace. The explorer takes a step for each tick. If its
    /// steps therefore differ from those of the trace, the path ends with a query that lists their
    /// numbers in the trace: `?numbers=0,1,1,2`.
    pub(crate) fn locate_with_numbers(&self, file: &TraceFile) -> Result<String, Unsupported> {
        let run = self.read(file)?;
        let instance = &run.instance;
        let mut replayed = run.replay(file.violation.as_ref())?;
        if at_rest_in_time(instance, file).is_none() {
            replayed.end_where_violated(&PropertyChecker::new(instance));
        }
        let log = replayed.actions();
        let small = Params { scale: 1, ..file.params.clone() };
        let instance = self.world_of(file, &small)?.sharing(&replayed.path[0].0.system.instance);
        let floored = refine::at_scale_one(&log, file.params.scale);
        let refined = refine::refine(&instance, &floored)
            .map_err(|refused| BadTrace::Disabled { step: refused.step, action: refused.action })?;
        let replayed = trace::replay_steps(&instance, &refined.path)?;
        let path = trace::explorer_path(&instance, &replayed);
        let numbers = numbers_in_log(&refined.path, &log);
        if refined.path == log && numbers.len() == log.len() {
            return Ok(path);
        }
        let numbers = Vec::from_iter(numbers.iter().map(usize::to_string));
        Ok(format!("{path}?numbers={}", numbers.join(",")))
    }

    /// Serves stateright's web explorer. `steps` is the explorer's path to a state, from
    /// [`locate`](AnyScenario::locate), or empty.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    #[cfg(feature = "stateright")]
    pub fn explore(
        &self,
        params: &Params,
        listener: std::net::TcpListener,
        steps: String,
    ) -> Result<(), Unsupported> {
        let instance = self.searchable(self.instance(params))?;
        Ok(crate::stateright::explore::explore_named(&self.name, &instance, listener, &steps)?)
    }
}

/// For each of the explorer's steps along `actions`, the number of that step in `log`. The two runs
/// differ only in their ticks.
fn numbers_in_log(actions: &[Action], log: &[Action]) -> Vec<usize> {
    let is_tick = |action: &Action| matches!(action.did, ActionKind::Tick(_));
    let mut events = (0..log.len()).filter(|number| !is_tick(&log[*number])).peekable();
    let mut numbers = Vec::new();
    for action in actions {
        let ActionKind::Tick(ticks) = action.did else {
            numbers.extend(events.next());
            continue;
        };
        // A listing gives consecutive ticks the number of the last one.
        let last_tick = events.peek().unwrap_or(&log.len()) - 1;
        numbers.extend((0..ticks).map(|_| last_tick));
    }
    numbers
}

/// The violation in a trace from the runtime, if it appears only at quiescence in a timed world.
/// Replaying the trace does not reproduce such a violation.
pub(super) fn at_rest_in_time<'a>(
    instance: &Instance,
    file: &'a TraceFile,
) -> Option<&'a Violation> {
    file.hosted.as_ref().filter(|own| own.clocks != Clocks::Asynchronous)?;
    file.violation.as_ref().filter(|violation| is_judged_at_rest(instance, violation))
}
