//! The operations of every engine on a scenario. Each returns a report.

use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use crate::check::{CheckOptions, Checked, Search, Verdict};
use crate::process::peak_bytes;
use crate::scenario::AnyScenario;
use crate::simulate::{self, Failure, Run, SimulateOptions, Simulated};
use crate::trace::adapted::{self, Change};
use crate::trace::ending::with_ending;
use crate::trace::feasible::{self, Feasibility};
use crate::trace::lenient_replay::{self, LenientReplay};
use crate::trace::listing::Listing;
use crate::trace::shrink::{self, ShrinkOptions, Shrunk, Size, Unshrinkable};
use crate::trace::{self, BadTrace, TraceFile, point_of_no_return};
use crate::world::refine::{self, NotRefined};
use crate::world::verify::{NO_DEADLOCK, PropertyChecker, Violation};
use crate::world::{
    BadParam, ClockUse, Clocks, Expect, Faults, Instance, Kind, Params, current_name, settings,
};

use super::coverage::{self, Visited};
use super::fault_matrix::{self, BrokenCell, Exhausted, Fault, FaultMatrixOptions, Sampled};
use super::{
    Agreement, CheckReport, FailedSeed, Log, SimulateReport, check_agrees, simulate_agrees,
};

/// What runs a seed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
pub enum Runner {
    /// The plain event loop.
    #[default]
    Fast,
    /// The asynchronous runtime on madsim; needs `--cfg madsim`.
    Madsim,
}

impl Runner {
    /// The name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Runner::Fast => "fast",
            Runner::Madsim => "madsim",
        }
    }
}

/// Why an engine can't process a scenario.
#[derive(Debug, thiserror::Error)]
pub enum Unsupported {
    /// Its states can't be compared.
    #[error(
        "{0} can only be simulated: its states belong to another library and can't be compared"
    )]
    OnlySimulated(String),
    /// The runtime needs madsim.
    #[error(
        "this program was built without madsim: build or install it again with \
         RUSTFLAGS='--cfg madsim', and with the feature `runtime`"
    )]
    NoMadsim,
    /// The runtime can't send its messages.
    #[error("{0} does not run on madsim: its messages can't be written as bytes (`deployable`)")]
    NotDeployable(String),
    /// Only a scenario with the same actions can replay a trace.
    #[error("{0} can't replay a trace of {1}: that is another protocol")]
    OtherProtocol(String, String),
    /// stateright's searches are not in this build.
    #[error("stateright's searches are not in this build: enable the feature `stateright`")]
    NoStateright,
    /// The trace can't be read or replayed.
    #[error(transparent)]
    Trace(#[from] BadTrace),
    /// The scenario has none of the trace's steps any more.
    #[error(
        "the scenario has changed so much that none of these steps happens any more, so this tests \
         nothing; delete it"
    )]
    Outdated,
    /// The parameters are not valid.
    #[error(transparent)]
    Params(#[from] BadParam),
    /// A log does not refine the checker's world.
    #[error(transparent)]
    Log(#[from] NotRefined),
    /// The trace can't be shrunk.
    #[error(transparent)]
    Shrink(#[from] Unshrinkable),
    /// The address is in use.
    #[cfg(feature = "stateright")]
    #[error(transparent)]
    Address(#[from] crate::stateright::explore::Unbindable),
}

/// The result of shrinking a trace.
#[derive(Clone, Debug)]
pub struct Shrinking {
    /// The trace's size before.
    pub before: Size,
    /// The smallest trace that was found.
    pub smallest: TraceFile,
    /// Its size.
    pub after: Size,
    /// A shortest trace with the same parameters, by the checker; `None` if the world is too large.
    pub shortest: Option<TraceFile>,
    /// How many candidates were tried.
    pub tried: u64,
    /// Whether the budget ran out before the trace was minimal.
    pub gave_up: bool,
}

impl Shrinking {
    /// Keeps a trace as it is. A run that violates a liveness property must be fair, and would not
    /// be without some of its steps. The checker's runs already have shortest stems, and its paths
    /// to calls that can't be answered are shortest.
    fn unchanged(file: &TraceFile, replayed: &trace::Replayed) -> Shrinking {
        let size = Size::of(&file.params, &replayed.actions());
        let smallest = file.clone();
        Shrinking { before: size, smallest, after: size, shortest: None, tried: 0, gave_up: false }
    }

    /// The best trace: the shortest one, if the checker found it.
    pub fn best(&self) -> &TraceFile {
        self.shortest.as_ref().unwrap_or(&self.smallest)
    }
}

/// The description of a run.
#[derive(Clone, Debug)]
pub struct Description {
    /// Its steps, and what each changed.
    pub listing: Listing,
    /// Its actions.
    pub trace: Vec<String>,
    /// The violation, if there is one.
    pub violation: Option<Violation>,
}

/// The operations of every engine on a scenario.
impl AnyScenario {
    /// The expected result for the world with these parameters.
    pub fn expect(&self, params: &Params) -> Expect {
        self.instance(params).expect
    }

    /// The parameters that the scenario uses for these. It may fix some of them itself.
    ///
    /// # Errors
    /// If they are not valid.
    pub fn fitted(&self, params: &Params) -> Result<Params, BadParam> {
        let instance = self.instance(params);
        instance.fits().map(|()| instance.params.clone())
    }

    /// Applies settings such as `clients=3` to the parameters. Refuses a setting that the scenario
    /// would override, or that means nothing beside the others.
    ///
    /// # Errors
    /// If a setting is refused, or the parameters are not valid.
    pub fn with_settings(&self, params: &Params, settings: &[String]) -> Result<Params, BadParam> {
        self.settled(params, settings).map(|(params, _)| params)
    }

    /// The same, and the settings of the scenario that mean nothing any more beside the new ones.
    /// They are left out.
    pub(crate) fn settled(
        &self,
        declared: &Params,
        settings: &[String],
    ) -> Result<(Params, Vec<String>), BadParam> {
        let mut params = declared.clone();
        settings.iter().try_for_each(|setting| params.set_alone(setting))?;
        let given = names(settings);
        let (before, now) = (self.instance(declared), self.instance(&params));
        settings::check_given(&now, &given).map_err(BadParam::Together)?;
        let left_out = settings::leave_out(&mut params, (&before, &now), &given);
        self.undecided(&params, &given)?;
        Ok((params, left_out))
    }

    /// Applies settings to the large world, for a simulation. Refuses those of searches alone.
    pub(crate) fn simulated_with(
        &self,
        settings: &[String],
    ) -> Result<(Params, Vec<String>), BadParam> {
        let (params, left_out) = self.settled(&self.large, settings)?;
        settings::check_simulated(&params, &names(settings)).map_err(BadParam::Together)?;
        Ok((params, left_out))
    }

    /// Applies bounds on time to the parameters of a trace. Some of them may bound nothing in it.
    #[cfg(feature = "cli")]
    pub(crate) fn bounded(&self, params: &Params, bounds: &[String]) -> Result<Params, BadParam> {
        let mut params = params.clone();
        bounds.iter().try_for_each(|bound| params.set_alone(bound))?;
        self.undecided(&params, &names(bounds)).map(|()| params)
    }

    /// Checks that the parameters are valid, and that the scenario does not decide these itself.
    fn undecided(&self, params: &Params, given: &[&str]) -> Result<(), BadParam> {
        let fitted = self.fitted(params)?;
        for key in given {
            let [asked, made] = [params, &fitted].map(|params| params.get(key));
            if asked != made {
                let [asked, made] =
                    [asked, made].map(|value| value.unwrap_or_default().to_string());
                return Err(BadParam::Decided { key: (*key).to_owned(), asked, made });
            }
        }
        Ok(())
    }

    /// The names of the world's properties.
    pub fn properties(&self, params: &Params) -> Vec<&'static str> {
        self.instance(params).property_names()
    }

    /// Refuses an instance whose states can't be compared.
    fn searchable(&self, instance: Arc<Instance>) -> Result<Arc<Instance>, Unsupported> {
        let only = || Unsupported::OnlySimulated(self.name.clone());
        if instance.machine.keeps_states() { Ok(instance) } else { Err(only()) }
    }

    /// The world of which a trace is a path, with these parameters in place of the file's.
    fn world_of(&self, file: &TraceFile, params: &Params) -> Result<Arc<Instance>, Unsupported> {
        let Some(own) = &file.hosted else { return self.searchable(self.instance(params)) };
        let Params { nodes, clients, calls, .. } = *params;
        let own = self.instance(&Params { nodes, clients, calls, ..own.clone() });
        // The runtime's clients are tasks of their own: none makes a call in the step that ended
        // its previous call.
        let world = Instance { params: params.clone(), eager: false, ..Instance::clone(&own) };
        self.searchable(Arc::new(world))
    }

    /// Checks the world with these parameters.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    pub fn check(
        &self,
        params: &Params,
        options: CheckOptions,
    ) -> Result<CheckReport, Unsupported> {
        let instance = self.searchable(self.instance(params))?;
        instance.fits()?;
        let found = exhaust(&instance, options)?;
        Ok(self.check_report(&instance, &options, found))
    }

    /// The report of a search.
    fn check_report(
        &self,
        instance: &Arc<Instance>,
        options: &CheckOptions,
        found: Checked,
    ) -> CheckReport {
        let is_own = instance.params == self.instance(&self.small).params;
        let missing: Vec<_> =
            instance.covers.iter().copied().filter(|mark| !found.marks.contains(mark)).collect();
        let holds = matches!(found.verdict, Verdict::Holds | Verdict::Vacuous { .. });
        let idle = found.depth == 1 && found.exhausted;
        let reason = instance
            .vacuous()
            .or_else(|| missing.first().map(|mark| uncovered(mark)))
            .or_else(|| idle.then(|| "no node and no client does anything".to_owned()))
            .filter(|_| instance.expect == Expect::Holds)
            .or_else(|| found.exhausted.then(|| clocks_in_vain(instance)).flatten());
        let verdict = match (found.verdict, reason) {
            (Verdict::Holds, Some(reason)) => Verdict::Vacuous { reason },
            (verdict, _) => verdict,
        };
        let notes = verdict.violation().and_then(|_| clocks_in_vain(instance));
        let notes = notes.into_iter().collect();
        let trace = with_ending(instance, instance.trace(&found.trace), verdict.violation());
        CheckReport {
            scenario: self.name.to_owned(),
            engine: match options.search {
                Search::Compact => "compact",
                Search::StaterightBfs => "stateright-bfs",
                Search::StaterightDfs => "stateright-dfs",
            },
            agreement: match check_agrees(instance.expect, &verdict) {
                Agreement::Otherwise if verdict == Verdict::Holds && !is_own => {
                    Agreement::Elsewhere
                }
                agreement => agreement,
            },
            verdict,
            exhausted: found.exhausted,
            states: found.states,
            transitions: found.transitions,
            reduction: found.reduction,
            depth: found.depth,
            histories: found.histories,
            has_standing: found.has_standing,
            liveness: found.liveness,
            drops_resends: found.drops_resends,
            marks: found.marks,
            missing_marks: if holds { missing } else { Vec::new() },
            params: instance.params.clone(),
            seconds: found.seconds,
            peak_bytes: peak_bytes(),
            trace,
            cycle: found.cycle,
            in_time: None,
            notes,
        }
    }

    /// Simulates seeds of the world with these parameters.
    ///
    /// # Errors
    /// If the runner is not in this build.
    pub fn simulate(
        &self,
        params: &Params,
        runner: Runner,
        options: &SimulateOptions,
    ) -> Result<SimulateReport, Unsupported> {
        let instance = self.instance(&fine_grained(params));
        // On madsim, nodes have clocks in every world.
        if runner == Runner::Fast {
            instance.fits()?;
        }
        // A log of the runtime must refine the model, so all of them are tested.
        let refines =
            SimulateOptions { refine: refined_of(options.refine, runner), ..options.clone() };
        let host = match runner {
            Runner::Fast => simulate::run,
            Runner::Madsim => runtime_host()?,
        };
        if runner == Runner::Madsim && !instance.machine.is_deployable() {
            return Err(Unsupported::NotDeployable(self.name.clone()));
        }
        if refines.refine > 0 {
            self.searchable(Arc::clone(&instance))?;
        }
        let found = simulate::simulate(&instance, &refines, host);
        look_at_clocks(&instance, found.seeds.clone());
        Ok(reported(&self.name, &instance, runner, found))
    }

    /// A saved trace as this scenario can take it now, and what had to change if the scenario has
    /// changed since.
    ///
    /// # Errors
    /// If the scenario can only be simulated, or has none of the steps any more.
    pub fn adapted(&self, file: &TraceFile) -> Result<(TraceFile, Option<Change>), Unsupported> {
        let (adapted, change) = adapted::adapted(&self.world_of(file, &file.params)?, file);
        match change {
            Some(change) if change.is_all => Err(Unsupported::Outdated),
            change => Ok((adapted, change)),
        }
    }

    /// Replays a trace and describes it step by step, up to its violation. The violation is the
    /// file's own if the replay violates the same property.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's.
    pub fn replay(&self, file: &TraceFile) -> Result<Description, Unsupported> {
        let (file, change) = self.adapted(file)?;
        let instance = self.world_of(&file, &file.params)?;
        let mut replayed = trace::replay_file(&instance, &file)?;
        let steps = replayed.path.len();
        let property_checker = PropertyChecker::new(&instance);
        match at_rest_in_time(&instance, &file) {
            Some(violation) => replayed.violation = Some(violation.clone()),
            None => replayed.end_where_violated(&property_checker),
        }
        let violation = replayed.violation.as_ref();
        let most = point_of_no_return::STATES_MAX;
        let (diagram, no_return) =
            point_of_no_return::drawn(&replayed.path, violation, &property_checker, most);
        let listing = Listing::new(&replayed.path, violation, diagram, no_return, replayed.cycle);
        let listing = listing.of_saved(change, steps.saturating_sub(replayed.path.len()));
        Ok(Description { listing, trace: file.trace, violation: replayed.violation })
    }

    /// Looks for times at which a trace is possible within the bounds of these parameters. The
    /// order of its steps stays; its own times are ignored.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's.
    pub fn feasible(&self, file: &TraceFile, bounds: &Params) -> Result<Feasibility, Unsupported> {
        let (file, _) = &self.adapted(file)?;
        let instance = self.world_of(file, &file.params)?;
        let actions = trace::replay(&instance, &file.trace)?.actions();
        let timeless = file.params.clone().untimed();
        let [loose, tight] = [&timeless, bounds].map(|params| self.world_of(file, params));
        let (loose, tight) = (loose?.sharing(&instance), tight?.sharing(&instance));
        Ok(feasible::feasible(&loose, &tight, &actions))
    }

    /// Whether a violation is possible with clocks within the scenario's drift. Only for worlds in
    /// which timers may fire at any time although the scenario says how long things take.
    /// `replay --within` asks this with any bounds.
    pub fn in_time(&self, file: &TraceFile) -> Option<Feasibility> {
        let fires = file.trace.iter().any(|step| step.contains("'s timer "));
        let has_bounds = file.params.drift > 0 || file.params.delay.is_some();
        let is_free = file.params.clocks == Clocks::Asynchronous;
        if !is_free || !has_bounds || !fires || file.cycle.is_some() {
            return None;
        }
        let bounds = Params { clocks: Clocks::Bounded, ..file.params.clone() };
        self.feasible(file, &self.fitted(&bounds).ok()?).ok()
    }

    /// Finds a smaller trace that violates the same property, and in small worlds a shortest one.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's, or violates no property.
    pub fn shrink(
        &self,
        file: &TraceFile,
        options: ShrinkOptions,
    ) -> Result<Shrinking, Unsupported> {
        let (file, _) = &self.adapted(file)?;
        let instance = self.world_of(file, &file.params)?;
        let build = |params: &Params| {
            self.world_of(file, params).expect("the scenario has a world with other parameters")
        };
        let replayed = trace::replay_file(&instance, file)?;
        let broken = replayed.violation.as_ref().map(|violation| violation.property.as_str());
        let (last, _) = replayed.path.last().expect("a path has a start");
        let is_stuck = broken == Some(NO_DEADLOCK) && !last.is_deadlock();
        let is_endless = is_stuck || at_rest_in_time(&instance, file).is_some();
        if is_endless || instance.liveness().any(|(_, name, _)| Some(name) == broken) {
            return Ok(Shrinking::unchanged(file, &replayed));
        }
        let nodes_min = self.small.nodes.min(file.params.nodes);
        let found = shrink::shrink(&instance, &build, &file.trace, nodes_min, options)?;
        let Shrunk { smallest, before, after, tried, gave_up } = found;
        let params = &smallest.params;
        let property = &smallest.violation.property;
        let shortest = shrink::shortest(&build(params).sharing(&instance), property, options);
        let saved = |run: shrink::Broken, how: &str| TraceFile {
            from: format!("{}; {how} from {} steps", file.from, before.steps),
            trace: with_ending(
                &build(&run.params),
                instance.trace(&run.actions),
                Some(&run.violation),
            ),
            violation: Some(run.violation),
            params: run.params,
            ..file.clone()
        };
        let shortest = shortest.map(|run| saved(run, "shortest, by the checker,"));
        let without_ending = smallest.actions.len();
        let smallest = saved(smallest, "shrunk");
        // The steps in which the world comes to rest count, too: they are in the file.
        let steps = after.steps + smallest.trace.len() - without_ending;
        let after = Size { steps, ..after };
        Ok(Shrinking { before, smallest, after, shortest, tried, gave_up })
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
        let (file, _) = &other.adapted(file)?;
        let theirs = other.world_of(file, &file.params)?;
        let trace = trace::replay(&theirs, &file.trace)?.actions();
        let ours = self.world_of(file, params)?.sharing(&theirs);
        Ok(lenient_replay::lenient_replay(&ours, &trace, file.params.clients))
    }

    /// What a trace of an old violation leads to now, if it still violates a property. The trace is
    /// [adapted](AnyScenario::adapted) if the scenario has changed.
    ///
    /// # Errors
    /// If the scenario can only be simulated, or has none of the steps any more.
    pub fn violated_again(&self, file: &TraceFile) -> Result<Option<TraceFile>, Unsupported> {
        let (file, _) = self.adapted(file)?;
        let replayed = trace::replay_file(&self.world_of(&file, &file.params)?, &file)?;
        let violation = replayed.violation;
        Ok(violation.map(|it| TraceFile { violation: Some(it), ..file }))
    }

    /// Whether another scenario has the same protocol.
    pub fn is_kin(&self, other: &AnyScenario) -> bool {
        self.protocol() == other.protocol() && self.has_type_of(other)
    }

    /// Whether another scenario's protocol has the same type. All recipes of one service have one.
    pub fn has_type_of(&self, other: &AnyScenario) -> bool {
        let of_type = |case: &AnyScenario| case.instance(&case.small).machine.as_any().type_id();
        of_type(self) == of_type(other)
    }

    /// The same violation in the world with these parameters, if the run is possible there, too.
    pub(crate) fn violated_in(&self, params: &Params, run: &BrokenCell) -> Option<BrokenCell> {
        let instance = self.searchable(self.instance(params)).ok()?;
        instance.fits().ok()?;
        let replayed = trace::replay_file(&instance, &run.file(&self.name)).ok()?;
        let violation = replayed.violation.filter(|found| found.property == run.property)?;
        let (reason, params) = (violation.reason, instance.params.clone());
        Some(BrokenCell { reason, params, ..run.clone() })
    }

    /// Describes how stateright's search of the world with these parameters differs from the report
    /// of ours, if it does. It has no cache of steps, and stores states in its own way.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    #[cfg(feature = "stateright")]
    pub fn second_opinion(
        &self,
        params: &Params,
        report: &CheckReport,
        options: CheckOptions,
    ) -> Result<Option<String>, Unsupported> {
        let instance = self.searchable(self.instance(params))?;
        let options = CheckOptions { search: Search::StaterightBfs, ..options };
        let found = crate::stateright::search(&instance, options);
        Ok(report.difference(&self.check_report(&instance, &options, found)))
    }

    /// Checks the small world with this kind of fault alone; `Not` if it can't be checked.
    pub fn exhaust(&self, fault: Fault, options: FaultMatrixOptions) -> Exhausted {
        match self.searchable(self.instance(&self.small)) {
            Ok(_) => {
                let worlds = (&self.small, &self.large);
                fault_matrix::exhaust(&|params| self.instance(params), worlds, fault, options)
            }
            Err(_) => Exhausted::Not,
        }
    }

    /// Simulates the large world with this kind of fault alone, up to the first seed that fails;
    /// `None` if the scenario has no budget for it.
    pub fn sample(&self, fault: Fault, options: FaultMatrixOptions) -> Option<Sampled> {
        self.sample_until(fault, options.seeds..=fault_matrix::longer(options.seeds))
    }

    /// The same with a number of seeds in this range. They end there as soon as the fault has
    /// changed an outcome.
    pub(crate) fn sample_until(&self, fault: Fault, seeds: RangeInclusive<u64>) -> Option<Sampled> {
        let build = |params: &Params| self.instance(params);
        let large = fine_grained(&self.large);
        let (mut sampled, failed) = fault_matrix::sample_until(&build, &large, fault, seeds)?;
        let nodes_min = self.small.nodes.min(large.nodes);
        sampled.broken = failed.and_then(|run| fault_matrix::evidence(&build, nodes_min, run));
        Some(sampled)
    }

    /// Counts how much of the world with these parameters its first seeds visit.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    pub fn visit(&self, params: &Params, seeds: u64) -> Result<Vec<Visited>, Unsupported> {
        let instance = self.searchable(self.instance(params))?;
        // In a timed world the simulator must use the checker's ticks.
        let params = if instance.timed() { params.clone() } else { fine_grained(params) };
        Ok(coverage::visited(&self.instance(&params), 0..seeds)?)
    }

    /// Exports a trace's states in the Informal Trace Format. If the trace violates a liveness
    /// property, it is endless.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's.
    pub fn itf(&self, file: &TraceFile) -> Result<String, Unsupported> {
        let (file, _) = &self.adapted(file)?;
        let replayed = trace::replay_file(&self.world_of(file, &file.params)?, file)?;
        let source = format!("seedbed, {}: {}", file.scenario, file.from);
        Ok(trace::itf::export_run(&replayed.path, replayed.repeats(), &source))
    }

    /// The run of one seed, as a trace of the checker's world.
    ///
    /// # Errors
    /// If the scenario can only be simulated.
    pub fn record(&self, params: &Params, seed: u64) -> Result<TraceFile, Unsupported> {
        let instance = self.searchable(self.instance(&fine_grained(params)))?;
        let run = simulate::run(&instance, seed);
        Ok(TraceFile {
            version: trace::VERSION,
            scenario: self.name.to_owned(),
            from: format!("simulate, seed {seed}"),
            trace: Log::new(Arc::clone(&run.world), run.trace()).trace(),
            violation: run.violation,
            kept_by: None,
            params: instance.params.clone(),
            hosted: None,
            cycle: None,
        })
    }

    /// Describes the run of one seed.
    pub fn describe(&self, params: &Params, seed: u64) -> Description {
        let replayed = self.record(params, seed).and_then(|file| Ok((self.replay(&file)?, file)));
        if let Ok((run, file)) = replayed {
            return Description { violation: run.violation.or(file.violation), ..run };
        }
        // The states of this protocol can't be compared, so no world has its run.
        let run = simulate::run(&self.instance(&fine_grained(params)), seed);
        let actions = run.trace();
        let listing = Listing::of_actions(&run.world, &actions);
        Description { listing, trace: run.world.trace(&actions), violation: run.violation }
    }

    /// The explorer's path to the end of a trace. The explorer's unit of time is one tick.
    ///
    /// # Errors
    /// If the trace is not one of this scenario's.
    pub fn locate(&self, file: &TraceFile) -> Result<String, Unsupported> {
        let (file, _) = &self.adapted(file)?;
        let instance = self.world_of(file, &file.params)?;
        let mut replayed = trace::replay_file(&instance, file)?;
        if at_rest_in_time(&instance, file).is_none() {
            replayed.end_where_violated(&PropertyChecker::new(&instance));
        }
        let log = replayed.actions();
        let small = Params { scale: 1, ..file.params.clone() };
        let instance = self.world_of(file, &small)?.sharing(&replayed.path[0].0.system.instance);
        let floored = refine::at_scale_one(&log, file.params.scale);
        let refined = refine::refine(&instance, &floored)
            .map_err(|refused| BadTrace::Disabled { step: refused.step, action: refused.action })?;
        let replayed = trace::replay(&instance, &instance.trace(&refined.path))?;
        Ok(trace::explorer_path(&instance, &replayed))
    }

    /// Serves the explorer. `steps` is the explorer's path to a state, from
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
        Ok(crate::stateright::explore::explore(&instance, listener, steps)?)
    }
}

/// The names of settings such as `clients=3`.
fn names(settings: &[String]) -> Vec<&str> {
    let names = settings.iter().filter_map(|setting| setting.split('=').next());
    names.map(current_name).collect()
}

/// Uses fine ticks, unless other ones were requested: this allows more orders of events.
fn fine_grained(params: &Params) -> Params {
    let scale = if params.scale == 1 { 100 } else { params.scale };
    Params { scale, ..params.clone() }
}

/// The violation of a file of the runtime, if it shows only at rest and where time passes. In the
/// trace it does not.
fn at_rest_in_time<'a>(instance: &Instance, file: &'a TraceFile) -> Option<&'a Violation> {
    file.hosted.as_ref().filter(|own| own.clocks != Clocks::Asynchronous)?;
    let violation = file.violation.as_ref()?;
    let mut properties = instance.properties.iter();
    let shows = properties.any(|it| it.kind == Kind::Quiescent && it.name == violation.property);
    shows.then_some(violation)
}

/// Why a pass means nothing if no run put out a mark.
fn uncovered(mark: &str) -> String {
    format!("no run covers \"{mark}\"")
}

/// What means nothing because of the clocks that nodes read, or don't read.
fn clocks_in_vain(instance: &Instance) -> Option<String> {
    let Params { skew, faults, .. } = &instance.params;
    let unread = |name: &str| format!("{name} means nothing: no node reads its clock");
    match instance.machine.clock_use() {
        ClockUse::Decides => {
            let lacks = if instance.timed() { "" } else { "`clocks=perfect` and " };
            Some(format!("nodes act by their clocks, which stand still without {lacks}`horizon`"))
        }
        ClockUse::Unread if instance.timed() => None,
        ClockUse::Unread if *skew > 0 => Some(unread("skew")),
        ClockUse::Unread if faults.jumps > 0 => Some(unread("jumps")),
        _ => None,
    }
}

/// Replays some runs, if nodes read clocks that stand still: only a search sees whether they act by
/// them.
fn look_at_clocks(instance: &Arc<Instance>, seeds: Range<u64>) {
    let is_open = instance.machine.clock_use() == ClockUse::Read;
    if is_open && !instance.params.has_running_clocks() && instance.machine.keeps_states() {
        for seed in seeds.take(3) {
            let run = simulate::run(instance, seed);
            // A log that is no path of the model ends early here.
            let _ = refine::refine(&run.world, &run.trace());
        }
    }
}

/// Why it means nothing that no run violates a property, if it does.
fn vacuous(instance: &Instance, found: &Simulated) -> Option<String> {
    if let Some(reason) = instance.vacuous().or_else(|| clocks_in_vain(instance)) {
        return Some(reason);
    }
    // Who asks for one seed asks for nothing that only some seeds show.
    if found.seeds.end - found.seeds.start == 1 {
        return None;
    }
    // Nodes that have not joined do so when the faults end.
    let budget = Faults { joins: 0, ..instance.params.faults.clone() };
    let spared = budget != Faults::default() && found.faulty == 0;
    let missing = instance.covers.iter().find(|mark| !found.marks.contains(*mark));
    missing
        .map(|mark| uncovered(mark))
        .or_else(|| spared.then(|| "faults happened in 0 runs".to_owned()))
}

/// The number of logs to test for refinement: all those of the runtime.
fn refined_of(asked: u64, runner: Runner) -> u64 {
    if runner == Runner::Madsim { u64::MAX } else { asked }
}

#[cfg(feature = "stateright")]
fn exhaust(instance: &Arc<Instance>, options: CheckOptions) -> Result<Checked, Unsupported> {
    Ok(crate::stateright::check(instance, options))
}

#[cfg(not(feature = "stateright"))]
fn exhaust(instance: &Arc<Instance>, options: CheckOptions) -> Result<Checked, Unsupported> {
    if options.search == Search::Compact {
        Ok(crate::check::check(instance, options))
    } else {
        Err(Unsupported::NoStateright)
    }
}

/// Runs one seed of an instance.
type Host = fn(&Arc<Instance>, u64) -> Run;

#[cfg(all(madsim, feature = "runtime"))]
fn runtime_host() -> Result<Host, Unsupported> {
    Ok(crate::runtime::hosted)
}

#[cfg(not(all(madsim, feature = "runtime")))]
fn runtime_host() -> Result<Host, Unsupported> {
    Err(Unsupported::NoMadsim)
}

fn reported(
    name: &str,
    instance: &Arc<Instance>,
    runner: Runner,
    found: Simulated,
) -> SimulateReport {
    let failed = |failure: Failure| FailedSeed {
        seed: failure.seed,
        params: failure.world.params.clone(),
        log: Log::new(failure.world, failure.trace),
        violation: failure.violation,
    };
    let (vacuous, not_shown, notes) = match found.failures[..] {
        [] => (vacuous(instance, &found), instance.expect.violated(), None),
        _ => (None, None, clocks_in_vain(instance)),
    };
    let mut report = SimulateReport {
        scenario: name.to_owned(),
        runner: runner.name(),
        seeds: format!("{}..{}", found.seeds.start, found.seeds.end),
        runs: found.seeds.end - found.seeds.start,
        events: found.events,
        messages: found.messages,
        violations: found.failures.into_iter().map(failed).collect(),
        undecided: found.undecided,
        liveness: instance.liveness().map(|(_, name, _)| name).collect(),
        refined: found.refined,
        unrefined: found.unrefined,
        digest: format!("{:016x}", found.digest),
        faulty: found.faulty,
        changed_by_faults: found.changed_by_faults,
        faults: found.faults,
        marks: found.marks,
        nondeterministic: found.nondeterministic,
        cut_short: found.cut_short,
        vacuous,
        not_shown,
        events_afterwards: simulate::events_afterwards(instance),
        notes: notes.into_iter().collect(),
        agreement: Agreement::AsExpected,
        params: instance.params.clone(),
        seconds: found.seconds,
    };
    report.agreement = simulate_agrees(instance.expect, &report);
    report
}
