//! Model-checks a library: by its inputs, or with merged states, an audit and refinement.

mod cross_check;
mod settled;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use seedbed_support::plural::{counted, counted_as};

use crate::check::{CheckOptions, CheckOutcome, Stop};
use crate::library::probe::{Mode, Probe, Repetitions};
use crate::process;
use crate::protocol::identity::{Audit, Identity, StateClasses};
use crate::scenario::AnyScenario;
use crate::trace::Trace;
use crate::world::panics::catch;
use crate::world::{
    BadParam, Cause, Finding, Instance, Settings, TransitionKind, Words, World, digest_of,
};

use super::Unsupported;
use super::check_report::{Report, agreement_of_check};

/// The number of transitions that a check with a budget first searches by inputs, which decides
/// small worlds and gives a shortest counterexample.
const FIRST_SEARCH: usize = 50_000;

/// The maximum number of transitions and steps of audits for which a check with a budget refines a
/// view after its first search.
const REFINEMENT: usize = 2_000_000;

/// The transitions that a search by inputs gets if it can't end, unless it has a budget of time, or
/// states its identity and a budget of states.
const ENDLESS_SEARCH: usize = 2_000_000;

/// The random paths from each class, in the audit of a complete view and in that of a refined one.
const WALKS_TO_PASS: usize = 20;
const WALKS_TO_REFINE: usize = 5;

/// How often the audit of a complete view repeats a cycle.
const CYCLES_TO_PASS: Repetitions = Repetitions { with_timer: 10_000, without_timer: 1_000 };
/// How often the audit of a refined view repeats a cycle. Refinement does so again for each new
/// state.
const CYCLES_TO_REFINE: Repetitions = Repetitions { with_timer: 100, without_timer: 100 };

/// The number of steps after which a run without faults is taken for endless, if a timer has fired
/// at least `FIRINGS_MIN` times.
const TRIAL_STEPS: usize = 400;
const FIRINGS_MIN: usize = 10;

/// How many searches look for both outcomes of a step. It may differ only now and then.
const DIAGNOSES: usize = 16;

const USUAL_CAUSES: &str = "The usual causes are the order of a `HashMap` or `HashSet`, the wall \
    clock (`Instant::now`, `SystemTime`), `thread_rng`, and static variables";

type Outcome = Result<Report, Unsupported>;

/// One search of a scenario.
type Search<'a> = &'a dyn Fn(&AnyScenario, CheckOptions) -> Outcome;

/// What a [`Search`] does besides searching all runs in memory.
#[derive(Clone, Copy)]
pub(super) struct SearchKind {
    /// Whether the search has checkpoints, a disk or several processes, which can't share merged
    /// states.
    pub is_scaled: bool,
    /// Whether the search covers only the runs with a given beginning.
    pub is_guided: bool,
}

/// An audit of a view, and how often it has at least repeated each cycle, if there is one.
struct ViewAudit {
    audit: Audit,
    repetitions: Option<usize>,
}

/// The searches of one check.
struct Check<'a> {
    scenario: &'a AnyScenario,
    /// The scenario's world with unmerged nodes.
    instance: Arc<Instance>,
    probe: &'a Probe,
    search: Search<'a>,
    is_scaled: bool,
    is_guided: bool,
    options: CheckOptions,
}

/// Checks a library with the identity that its scenario states.
pub(super) fn check(
    scenario: &AnyScenario,
    (settings, SearchKind { is_scaled, is_guided }): (&Settings, SearchKind),
    classes: &dyn StateClasses,
    search: Search<'_>,
    options: CheckOptions,
) -> Outcome {
    let instance = scenario.searchable(scenario.instantiate(settings))?;
    instance.validate()?;
    let identity = instance.settings().identity.or(is_scaled.then_some(Identity::Inputs));
    if is_scaled && identity != Some(Identity::Inputs) {
        return Err(refusal("checkpoints, disk and processes need `identity=inputs`"));
    }
    if let Some((_, name, _)) = instance.liveness().next()
        && identity.is_some_and(|identity| identity != Identity::Inputs)
    {
        return Err(refusal(&format!(
            "the liveness property \"{name}\" can't be judged on merged states, because no real \
             run could confirm a cycle of them: use `identity=inputs`"
        )));
    }
    let began = Instant::now();
    let probe = Probe::behind(classes);
    let check = Check { scenario, instance, probe, search, is_scaled, is_guided, options };
    let report = match identity {
        None if options.states_max.is_some() || process::has_deadline() => check.within_budget()?,
        Some(Identity::CompleteView) => check.by_complete_view()?,
        Some(Identity::RefinedView) => check.by_refined_view(options.states_max)?,
        // The identity by inputs is sound for every library.
        _ => check.by_inputs()?,
    };
    let is_refuted = nondeterminism(&report.verdict).is_some();
    let mut report = if is_refuted { report } else { check.cross_checked(report)? };
    report.seconds = began.elapsed().as_secs_f64();
    Ok(match nondeterminism(&report.verdict) {
        Some(reason) => {
            let reason = check.with_both_outcomes(reason);
            check.incomplete(report, reason.explained("", &format!(". {USUAL_CAUSES}")))
        }
        None => report,
    })
}

fn refusal(reason: &str) -> Unsupported {
    BadParam::Together(reason.to_owned()).into()
}

/// The difference between two executions of one step, if a search has found one.
fn nondeterminism(verdict: &CheckOutcome) -> Option<Stop> {
    match verdict {
        CheckOutcome::Violated(Finding { cause: Cause::Nondeterminism(difference), .. }) => {
            Some(Stop::NondeterministicLibrary(difference.clone()))
        }
        CheckOutcome::Incomplete { reason } if reason.cause().is_impurity() => Some(reason.clone()),
        _ => verdict.stop().filter(|it| matches!(it, Stop::NondeterministicLibrary(_))).cloned(),
    }
}

/// Why an audit has ended early, if it has.
fn stop_of(audit: &Audit) -> Option<Stop> {
    audit
        .nondeterminism
        .clone()
        .map(Stop::NondeterministicLibrary)
        .or(audit.shortage.map(Stop::from))
}

impl Check<'_> {
    /// Tries a short search by inputs, then a refined view, and then the whole search by inputs.
    fn within_budget(&self) -> Outcome {
        let budget = self.options.states_max.unwrap_or(usize::MAX);
        if budget <= FIRST_SEARCH {
            return self.by_inputs();
        }
        let short =
            CheckOptions { states_max: Some(FIRST_SEARCH), progress: false, ..self.options };
        let first = self.search_by_inputs(short)?;
        let is_cut_short =
            matches!(first.verdict, CheckOutcome::Incomplete { .. }) && !first.exhausted;
        if !is_cut_short || nondeterminism(&first.verdict).is_some() {
            return Ok(first);
        }
        let refined = self.by_refined_view(Some(REFINEMENT.min(budget / 2)))?;
        if refined.verdict.violation().is_some() { Ok(refined) } else { self.by_inputs() }
    }

    fn by_inputs(&self) -> Outcome {
        let Some(timer) = periodic_timer(&self.instance) else {
            return self.search_by_inputs(self.options);
        };
        let is_stated = self.instance.settings().identity.is_some();
        let states_max = match self.options.states_max {
            budget if process::has_deadline() => budget,
            Some(budget) if is_stated => Some(budget),
            budget => Some(budget.unwrap_or(usize::MAX).min(ENDLESS_SEARCH)),
        };
        let report = self.search_by_inputs(CheckOptions { states_max, ..self.options })?;
        let CheckOutcome::Incomplete { reason } = &report.verdict else { return Ok(report) };
        if report.exhausted || nondeterminism(&report.verdict).is_some() {
            return Ok(report);
        }
        let mut advice = format!(
            ". It can't end, because {timer} fires again and again, and each input makes a \
             new state: declare the timer with `.rare(..)`, and set the budget `rare_timers`"
        );
        for (_, name, _) in self.instance.liveness() {
            advice += &format!(". Until then the liveness property \"{name}\" can't be judged");
        }
        let reason = reason.clone().explained("", &advice);
        Ok(self.incomplete(report, reason))
    }

    fn by_complete_view(&self) -> Outcome {
        let mut report = self.merged_search(self.options.states_max)?;
        if self.is_final(&mut report) {
            return Ok(report);
        }
        let ViewAudit { audit, repetitions } = self.audit(WALKS_TO_PASS, CYCLES_TO_PASS);
        let reason = match (&audit.refutation, stop_of(&audit), &report.verdict) {
            (_, Some(why), _) => why.explained("the audit of the view has ended early: ", ""),
            (Some(refutation), ..) => {
                Stop::Undecided(format!("the view is not complete: {refutation}"))
            }
            (.., CheckOutcome::Violated(violation)) => unconfirmed(&violation.property),
            _ => {
                report.notes.push(format!(
                    "this assumes that the view is a node's whole state; {}",
                    passed(&audit)
                ));
                report.notes.extend(repetitions.map(|count| {
                    format!(
                        "the audit has repeated steps that lead back to the same view at least {}, \
                         and can miss a hidden counter that needs more",
                        counted(count, "time")
                    )
                }));
                return Ok(report);
            }
        };
        Ok(self.incomplete(report, reason))
    }

    /// Searches and audits until a violation is real, the audit passes, or the budget is spent.
    fn by_refined_view(&self, mut budget: Option<usize>) -> Outcome {
        let mut round: usize = 0;
        loop {
            round += 1;
            let mut report = self.merged_search(budget)?;
            if self.is_final(&mut report) {
                return Ok(report);
            }
            let spend = |work: usize, budget: Option<usize>| Some(budget?.saturating_sub(work));
            budget = spend(report.transitions, budget);
            let so_far =
                format!("a refined view shows no violation in {}: ", counted(round, "round"));
            if let CheckOutcome::Incomplete { reason } = &report.verdict {
                let reason = reason.clone().explained(&so_far, "");
                return Ok(self.incomplete(report, reason));
            }
            let audit = self.audit(WALKS_TO_REFINE, CYCLES_TO_REFINE).audit;
            budget = spend(audit.steps, budget);
            let why = match (&audit.refutation, stop_of(&audit), &report.verdict) {
                (_, Some(why), _) => why,
                (Some(_), ..) if budget == Some(0) => {
                    Stop::Undecided("its budget of states is spent".to_owned())
                }
                (Some(_), ..) => continue,
                (.., CheckOutcome::Violated(violation)) => unconfirmed(&violation.property),
                (.., CheckOutcome::Vacuous { reason }) => Stop::Undecided(reason.clone()),
                _ => Stop::Undecided(format!(
                    "{}, but only `identity=inputs` gives a proof",
                    passed(&audit)
                )),
            };
            let reason = why.explained(&so_far, "");
            return Ok(self.incomplete(report, reason));
        }
    }

    /// Tries short paths, and then the cycles, unless a short path refutes the view.
    fn audit(&self, walks: usize, cycles: Repetitions) -> ViewAudit {
        let short = self.probe.audit(walks, self.options.bytes_max);
        if short.refutation.is_some() || short.has_stopped() {
            return ViewAudit { audit: short, repetitions: None };
        }
        let (mut audit, repetitions) =
            self.probe.classes.audit_cycles(cycles, self.options.bytes_max);
        audit.paths += short.paths;
        audit.steps += short.steps;
        ViewAudit { audit, repetitions }
    }

    /// The checker's own audit only names a step that is not deterministic. A search of merged
    /// states takes each step twice, and shows both outcomes if they differ.
    fn with_both_outcomes(&self, reason: Stop) -> Stop {
        if matches!(reason, Stop::NondeterministicLibrary(_)) || self.is_scaled {
            return reason;
        }
        let mut searches = (0..DIAGNOSES).map(|_| self.merged_search(Some(FIRST_SEARCH)));
        searches
            .find_map(|_| self.probe.nondeterminism())
            .map_or(reason, Stop::NondeterministicLibrary)
    }

    /// The scenario whose nodes report to the probe.
    fn probed(&self, mode: Mode) -> AnyScenario {
        let mut scenario = self.scenario.clone();
        scenario.state_classes = Some(Arc::new(Probe { mode, ..self.probe.clone() }));
        scenario
    }

    fn search_by_inputs(&self, options: CheckOptions) -> Outcome {
        if self.is_scaled {
            return (self.search)(self.scenario, options);
        }
        self.probe.begin_search();
        (self.search)(&self.probed(Mode::Recording), options)
    }

    fn merged_search(&self, states_max: Option<usize>) -> Outcome {
        self.probe.begin_search();
        let merged = self.probed(Mode::Merging);
        let report =
            (self.search)(&merged, CheckOptions { threads: 1, states_max, ..self.options })?;
        Ok(match self.probe.nondeterminism() {
            Some(difference) => self.incomplete(report, Stop::NondeterministicLibrary(difference)),
            None => report,
        })
    }

    /// Whether a search of merged states has found nondeterminism, or a violation that unmerged
    /// nodes confirm. That gets a note.
    fn is_final(&self, report: &mut Report) -> bool {
        if nondeterminism(&report.verdict).is_some() {
            return true;
        }
        let Some(file) = report.counterexample() else { return false };
        let mut is_real = confirms(&self.instance, &file);
        if !is_real
            && let Some(longer) = settled::with_pending_inputs(&self.instance, &file)
            && confirms(&self.instance, &longer)
        {
            (is_real, report.trace) = (true, longer.trace);
        }
        if is_real {
            let note = "the search has merged states by their views, and unmerged nodes confirm \
                        this run; a shorter one may exist";
            report.notes.push(note.to_owned());
        }
        is_real
    }

    fn incomplete(&self, report: Report, reason: Stop) -> Report {
        let verdict = CheckOutcome::Incomplete { reason };
        let agreement = agreement_of_check(self.instance.expect, &verdict);
        let (trace, cycle, exhausted, missing_marks) = (Vec::new(), None, false, Vec::new());
        Report { verdict, agreement, trace, cycle, exhausted, missing_marks, ..report }
    }
}

/// Whether the steps of a trace violate its property in a world.
fn confirms(instance: &Arc<Instance>, file: &Trace) -> bool {
    let real = seedbed_traces::replay_trace(instance, file).ok().and_then(|run| run.violation);
    real.zip(file.violation.as_ref()).is_some_and(|(real, named)| real.property == named.property)
}

fn unconfirmed(property: &str) -> Stop {
    Stop::Unconfirmed(format!(
        "merged states violate \"{property}\", but unmerged nodes don't confirm that run"
    ))
}

fn passed(audit: &Audit) -> String {
    let classes = counted_as(audit.classes, "merged state", "merged states");
    format!("an audit of {} through {classes} found no difference", counted(audit.paths, "path"))
}

/// A timer that keeps firing in a random run without faults, in words.
fn periodic_timer(instance: &Arc<Instance>) -> Option<String> {
    let trial = || {
        let (mut world, _) = World::initial_states(instance).next()?;
        let mut firings = BTreeMap::new();
        for step in 0..TRIAL_STEPS as u64 {
            let mut actions = world.enabled_transitions();
            actions.retain(|action| !action.kind.is_fault() && action.torn.is_none());
            let index = digest_of(&step).checked_rem(actions.len() as u64)?;
            let action = &actions[index as usize];
            world.execute(action).ok()?;
            if let TransitionKind::Fire(node, timer) = action.kind {
                *firings.entry((node, timer)).or_insert(0) += 1;
            }
        }
        let ((node, timer), count) = firings.into_iter().max_by_key(|(_, count)| *count)?;
        (count >= FIRINGS_MIN).then(|| format!("{node}'s timer {}", instance.machine.words(timer)))
    };
    // The search reports a panic.
    catch(trial).ok().flatten()
}
