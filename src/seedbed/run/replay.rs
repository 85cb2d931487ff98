//! Replays a trace of a scenario: to describe it, to check it again, or to show it in another tool.

use std::borrow::Cow;
use std::sync::Arc;

use seedbed_pages::viewer;
use seedbed_traces::regression::suspicion;
use seedbed_traces::{ReplayedRun, point_of_no_return};

use crate::scenario::AnyScenario;
use crate::simulate::{self, Scheduler};
use crate::trace::adapted::{self, Adapted};
use crate::trace::ending::is_judged_at_rest;
use crate::trace::feasible::{self, Feasibility};
use crate::trace::lenient_replay::{LenientRun, replay_leniently};
use crate::trace::listing::Listing;
use crate::trace::{self, Trace};
use crate::world::verify::Violation;
use crate::world::{Clocks, Evaluator, Finding, Instance, Settings, Transition};

use super::Unsupported;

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
    /// The scenario against which a trace is replayed. A trace that was found with `--property` is
    /// checked against that property alone, unless this scenario already selects one. So is one
    /// that violates a conditional property.
    pub(crate) fn as_checked_for(&self, file: &Trace) -> Cow<'_, AnyScenario> {
        let name = file.property.as_ref().filter(|_| self.property.is_none());
        let focused = name.and_then(|name| self.with_only_property(name).ok());
        focused
            .or_else(|| self.for_conditional_violation(file))
            .map_or(Cow::Borrowed(self), Cow::Owned)
    }

    /// A warning for each name in a trace that the scenario does not have, and that a replay
    /// ignores. Such a file is not refused, because the scenario may have had the name before.
    #[cfg(feature = "cli")]
    pub(crate) fn unknown_names(&self, file: &Trace) -> Vec<String> {
        use seedbed_support::spelling::hint;

        let settings = crate::world::SETTINGS.iter().map(|row| row.name);
        let known = Vec::from_iter(settings.chain(self.own_faults()));
        let unknown = file.settings.budgets().filter(|(name, _)| !known.contains(name));
        let mut warnings = Vec::from_iter(unknown.map(|(name, _)| {
            let hint = hint(name, "settings", known.iter().copied());
            format!("the trace's setting `{name}` is unknown, and has no effect; {hint}")
        }));
        if let Some(name) = &file.property
            && let Err(known) = self.with_only_property(name)
        {
            let hint = hint(name, "properties", known);
            warnings.push(format!(
                "the trace's property \"{name}\" is unknown, so all properties are checked; {hint}"
            ));
        }
        warnings
    }

    /// The world of which a trace is a path, with these settings in place of the file's.
    pub(super) fn world_of(
        &self,
        file: &Trace,
        settings: &Settings,
    ) -> Result<Arc<Instance>, Unsupported> {
        let scenario = self.as_checked_for(file);

        let Some(own) = &file.hosted else {
            return self.searchable(scenario.instantiate(settings));
        };
        let Settings { nodes, clients, calls, .. } = *settings;
        let own = scenario.instantiate(&own.with(|it| {
            it.nodes = nodes;
            it.clients = clients;
            it.calls = calls;
        }));
        // The runtime's clients are tasks of their own: none makes a call in the step that ended
        // its previous call.
        let asynchronous = settings.with(|it| it.overlay(own.settings()));
        let world = Instance { eager: false, ..own.with_settings(asynchronous) };
        self.searchable(Arc::new(world))
    }

    /// Replays a trace and describes it step by step, up to its violation. The violation is the
    /// file's own if the replay violates the same property.
    ///
    /// # Errors
    /// If the trace is of another protocol, or if nothing is violated and less than a third of its
    /// steps are left.
    pub fn replay_trace(&self, file: &Trace) -> Result<Description, Unsupported> {
        let run = self.read(file)?;
        let is_little = run.kept.is_little();
        let described = Self::describe_saved(run, file)?;
        let says_nothing = is_little && described.violation.is_none();
        if says_nothing { Err(Unsupported::Outdated) } else { Ok(described) }
    }

    /// Describes the run that a saved trace has become, however little is left of it.
    pub(crate) fn describe_saved(run: Adapted, file: &Trace) -> Result<Description, Unsupported> {
        let trace = run.instance.stored_steps(&run.actions);
        let (replayed, listing) = Self::explained(run, file)?;
        Ok(Description { listing, trace, violation: replayed.violation.map(Violation::from) })
    }

    /// Renders a trace as one self-contained HTML page, which steps through its diagram and states.
    ///
    /// # Errors
    /// If the scenario can only be simulated, or the trace is not one of this scenario's.
    pub(crate) fn viewer_page(&self, file: &Trace) -> Result<String, Unsupported> {
        Ok(viewer::page(&self.viewer_data(file)?))
    }

    /// The data that the trace viewer shows for a trace.
    pub(crate) fn viewer_data(&self, file: &Trace) -> Result<serde_json::Value, Unsupported> {
        let (replayed, listing) = Self::explained(self.read(file)?, file)?;
        let heading =
            viewer::Heading { scenario: &self.name, about: self.about, origin: &file.origin() };
        Ok(viewer::data(&heading, &replayed, &listing))
    }

    /// Replays a saved trace up to its violation, and lists it.
    fn explained(run: Adapted, file: &Trace) -> Result<(ReplayedRun, Listing), Unsupported> {
        let (instance, mut replayed) = (&run.instance, run.replay(file.violation.as_ref())?);
        let steps = replayed.path.len();
        let evaluator = Evaluator::new(instance);
        match at_rest_in_time(instance, file) {
            Some(violation) => replayed.violation = Some(violation.clone()),
            None => replayed.end_where_violated(&evaluator),
        }
        let violation = replayed.violation.as_ref();
        let most = point_of_no_return::STATES_MAX;
        let (diagram, no_return) =
            seedbed_pages::diagram::diagram_with_point(&replayed.path, violation, &evaluator, most);
        let listing =
            Listing::of_path(&replayed.path, violation, diagram, no_return, replayed.cycle);
        let listing = listing.with_boots(&replayed.path[0].0, &replayed.start);
        let listing = listing.of_saved(run.change, steps.saturating_sub(replayed.path.len()));
        Ok((replayed, listing))
    }

    /// Describes the trace of a seed that has just run. It keeps its violation, even if only the
    /// simulator can find that.
    pub(crate) fn describe_recorded(&self, file: &Trace) -> Result<Description, Unsupported> {
        let run = self.replay_trace(file)?;
        let violation = run.violation.or_else(|| file.violation.clone().map(Violation::from));
        Ok(Description { violation, ..run })
    }

    /// Describes one seed of a world under a scheduler.
    pub(crate) fn describe_in(
        &self,
        instance: &Arc<Instance>,
        seed: u64,
        scheduler: Scheduler,
    ) -> Description {
        let recorded = self.record_in(instance, seed, scheduler);
        if let Ok(described) = recorded.and_then(|file| self.describe_recorded(&file)) {
            return described;
        }
        // The states of this protocol can't be compared, so no world has its run.
        let run = simulate::run_scheduled(instance, seed, scheduler);
        let actions = run.transitions();
        let listing = Listing::of_transitions(&run.world, &actions);
        Description {
            listing,
            trace: run.world.stored_steps(&actions),
            violation: run.finding.map(Violation::from),
        }
    }

    /// Tests whether a trace is feasible within the time bounds of these settings, by solving for
    /// the times of its steps. The order of the steps is kept, and their recorded times are
    /// ignored.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's.
    pub(crate) fn feasibility(
        &self,
        file: &Trace,
        bounds: &Settings,
    ) -> Result<Feasibility, Unsupported> {
        let Adapted { instance, actions, .. } = self.read(file)?;
        let timeless = file.settings.clone().untimed();
        let [loose, tight] = [&timeless, bounds].map(|settings| self.world_of(file, settings));
        let (loose, tight) = (loose?.sharing(&instance), tight?.sharing(&instance));
        Ok(feasible::feasibility(&loose, &tight, &actions))
    }

    /// Tests whether a counterexample is feasible within the scenario's own bounds on drift and
    /// delay. `None` unless the clocks are asynchronous, the scenario has such bounds, and a timer
    /// fires in a trace without a cycle. `replay --within` runs this test with any bounds.
    pub(crate) fn feasibility_with_clocks(&self, file: &Trace) -> Option<Feasibility> {
        let fires = |it: &Transition| it.kind.timer().is_some();
        let has_bounds = file.settings.drift > 0 || file.settings.delay.is_some();
        let is_free = file.settings.clocks == Clocks::Asynchronous;
        let applies = is_free && has_bounds && file.cycle.is_none();
        if !applies || !self.read(file).ok()?.actions.iter().any(fires) {
            return None;
        }
        let bounds = file.settings.with(|it| it.clocks = Clocks::Bounded);
        self.feasibility(file, &self.effective_settings(&bounds).ok()?).ok()
    }

    /// Replays a trace of another scenario of the same protocol leniently, in this scenario's world
    /// with these settings.
    ///
    /// # Errors
    /// If the trace is not one of the other scenario's, or the protocols differ.
    pub(crate) fn replay_leniently(
        &self,
        (other, file): (&AnyScenario, &Trace),
        settings: &Settings,
    ) -> Result<LenientRun, Unsupported> {
        self.followed_leniently((other, file), settings).map(|(_, run)| run)
    }

    /// The run of [`replay_leniently`](Self::replay_leniently), as a trace of this scenario.
    pub(crate) fn lenient_trace(
        &self,
        (other, file): (&AnyScenario, &Trace),
        settings: &Settings,
    ) -> Result<Trace, Unsupported> {
        let (world, run) = self.followed_leniently((other, file), settings)?;
        Ok(file.clone().with(|it| {
            it.scenario = self.name.clone();
            it.settings = settings.clone();
            it.trace = world.stored_steps(&run.trace);
            it.violation = run.violation;
            it.kept_by = None;
            it.cycle = None;
        }))
    }

    fn followed_leniently(
        &self,
        (other, file): (&AnyScenario, &Trace),
        settings: &Settings,
    ) -> Result<(Arc<Instance>, LenientRun), Unsupported> {
        if !self.is_kin(other) {
            return Err(Unsupported::OtherProtocol(self.name.clone(), other.name.clone()));
        }
        let theirs = other.read(file)?;
        let ours = self.world_of(file, settings)?.sharing(&theirs.instance);
        let run = replay_leniently(&ours, &theirs.actions, file.settings.clients);
        Ok((ours, run))
    }

    /// Replays the trace of a past violation, and returns it if it still violates a property. The
    /// trace is [adapted](AnyScenario::adapted) if the scenario has changed.
    ///
    /// # Errors
    /// As for [`replay_trace`](AnyScenario::replay_trace).
    pub fn reproduce(&self, file: &Trace) -> Result<Option<Trace>, Unsupported> {
        let run = self.read(file)?;
        let violation = run.violation(file)?.cloned();
        if violation.is_none() && run.kept.is_little() {
            return Err(Unsupported::Outdated);
        }
        Ok(violation.map(|found| run.file(file).with(|it| it.violation = Some(found))))
    }

    /// Why the replay of a trace is no pass although it violates nothing, if it is none.
    pub(crate) fn suspicion_after(&self, file: &Trace) -> Option<String> {
        suspicion(&self.read(file).ok()?, file)
    }

    /// Whether this scenario has the property that a trace violates, in the trace's world.
    pub(crate) fn has_violated_property(&self, file: &Trace) -> bool {
        let world = self.world_of(file, &file.settings);
        world.is_ok_and(|world| adapted::has_violated_property(&world, file))
    }

    /// Exports a trace's states in the Informal Trace Format. The trace of a liveness violation is
    /// exported as a lasso.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's.
    pub(crate) fn export_itf(&self, file: &Trace) -> Result<String, Unsupported> {
        let replayed = self.read(file)?.replay(file.violation.as_ref())?;
        let mut source = format!("seedbed, {}: {}", file.scenario, file.origin());
        source.extend(file.settings.stated().iter().map(|setting| format!(" --set {setting}")));
        Ok(trace::itf::export_path(&replayed.path, replayed.repeats(), &source))
    }
}

/// The violation in a trace from the runtime, if it appears only at quiescence in a timed world.
/// Replaying the trace does not reproduce such a violation.
pub(super) fn at_rest_in_time<'a>(instance: &Instance, file: &'a Trace) -> Option<&'a Finding> {
    file.violation.as_ref().filter(|it| file.lacks_clocks() && is_judged_at_rest(instance, it))
}
