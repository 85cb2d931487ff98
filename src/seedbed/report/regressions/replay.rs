//! Replays one trace of the regression corpus with its scenario.

use std::path::Path;

use seedbed_traces::regression::{Doubt, Judgement, judge};

use crate::run::Unsupported;
use crate::scenario::AnyScenario;
use crate::trace::Trace;
use crate::world::{Finding, Settings};

/// What the replay of a regression trace has found.
pub(crate) struct Replay {
    pub outcome: Outcome,
    /// Whether steps of the trace had to change, because the protocol has.
    pub is_adapted: bool,
    pub gap: Option<Gap>,
}

/// Why a trace that passes might pass with its bug, too.
pub(crate) enum Gap {
    /// The scenario no longer has this property, which the trace violates.
    Property(String),
    /// Neither the replay nor the search shows that the bug is gone.
    Evidence(Box<Doubt>),
}

impl Gap {
    /// The warning for a trace with this gap, without a remedy.
    pub fn warning(&self, path: &Path) -> String {
        let reason = match self {
            Gap::Property(name) => format!("its scenario no longer has the property \"{name}\""),
            Gap::Evidence(doubt) => doubt.to_string(),
        };
        format!("{} may no longer detect its bug: {reason}", path.display())
    }
}

pub(crate) enum Outcome {
    /// The bug that the trace records has not come back.
    Fixed,
    /// A broken variant violates its property, as it should, in this run.
    StillBroken(Trace),
    /// A scenario that should hold violates a property in this run, which names that scenario.
    Regression(Trace),
    /// The trace violates a property, but perhaps only because it lacks its clocks.
    WithoutClocks,
}

/// Why a regression trace no longer tests what it was kept for.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Stale {
    #[error(transparent)]
    Unsupported(#[from] Unsupported),
    #[error("the file records {}, but the replay finds {}", named(.recorded), named(.found))]
    OtherViolation { recorded: Option<String>, found: Option<String> },
    #[error("{0} can't take a single step of it")]
    NoStep(String),
    #[error("its replay has no verdict: {0}")]
    Undecided(String),
}

/// A violated property, or the absence of one, for a message.
fn named(property: &Option<String>) -> String {
    property.as_ref().map_or("no violation".to_owned(), |name| format!("a violation of \"{name}\""))
}

/// Replays a trace with a scenario. If that is a broken variant, its `twin` follows the trace too.
pub(crate) fn replay(
    scenario: &AnyScenario,
    twin: Option<&AnyScenario>,
    file: &Trace,
) -> Result<Replay, Stale> {
    let property = |violation: &Option<Finding>| violation.as_ref().map(|it| it.property.clone());
    let (expected, recorded) =
        (scenario.expected(&file.settings).violated(), property(&file.violation));
    // A test also keeps the failure of a variant that violates another property than its own.
    let is_past_bug = expected.is_none() || file.test.is_some() && recorded.as_deref() != expected;
    if is_past_bug {
        return replay_past_bug(scenario, &scenario.with_current_bounds(file));
    }
    let described = scenario.replay_trace(file)?;
    let found = described.violation.map(|violation| violation.property);
    if found != recorded {
        return Err(Stale::OtherViolation { recorded, found });
    }
    let is_adapted = described.listing.change().is_some();
    if let Some(twin) = twin {
        let world = world_of_twin(scenario, twin, &file.settings);
        let followed = twin.lenient_trace((scenario, file), &world)?;
        if followed.violation.is_some() {
            return Ok(Replay { outcome: regression(twin, followed), is_adapted, gap: None });
        }
        // The first step is the start.
        if followed.trace.len() < 2 && file.trace.len() >= 2 {
            return Err(Stale::NoStep(twin.name.clone()));
        }
    }
    let outcome = if found.is_some() { Outcome::StillBroken(file.clone()) } else { Outcome::Fixed };
    Ok(Replay { outcome, is_adapted, gap: None })
}

/// Replays the trace of a bug that should be gone, and searches the runs with its calls and faults.
pub(crate) fn replay_past_bug(scenario: &AnyScenario, file: &Trace) -> Result<Replay, Stale> {
    let run = scenario.read_kept(file)?;
    let expected = scenario.expected(&file.settings).violated();
    let (outcome, gap) = match judge(&run, file, expected).map_err(Unsupported::from)? {
        Judgement::Violated(again) => (regression(scenario, *again), None),
        Judgement::Exhaustive | Judgement::RecordedRun | Judgement::AcceptedRun => {
            (Outcome::Fixed, None)
        }
        Judgement::Undecided(reason) => return Err(Stale::Undecided(reason)),
        Judgement::LacksProperty(name) => (Outcome::Fixed, Some(Gap::Property(name))),
        Judgement::Doubtful(doubt) => (Outcome::Fixed, Some(Gap::Evidence(doubt))),
    };
    Ok(Replay { outcome, is_adapted: run.change.is_some(), gap })
}

/// What a regression trace does to the test of a scenario that should hold.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TestEffect {
    /// The test fails with a violation of this property.
    Fails(String),
    /// The test fails, because nothing is left of the trace.
    IsStale,
    /// The test fails, because the replay seems to miss its goal for ever.
    IsUndecided,
    /// The test passes with a warning.
    Warns,
    /// The test passes without a warning.
    Passes,
}

impl TestEffect {
    /// Replays a trace as a test does, but prints and writes nothing.
    pub fn of(scenario: &AnyScenario, file: &Trace) -> TestEffect {
        TestEffect::with_run(scenario, file).0
    }

    /// Like [`of`](Self::of), but also returns the run that fails the test.
    pub fn with_run(scenario: &AnyScenario, file: &Trace) -> (TestEffect, Option<Trace>) {
        match replay(scenario, None, file) {
            Err(Stale::Undecided(_)) => (TestEffect::IsUndecided, None),
            Err(_) => (TestEffect::IsStale, None),
            Ok(Replay { outcome: Outcome::Regression(run), .. }) => {
                let violation = run.violation.as_ref().expect("a regression has a violation");
                (TestEffect::Fails(violation.property.clone()), Some(run))
            }
            Ok(Replay { outcome: Outcome::WithoutClocks, .. } | Replay { gap: Some(_), .. }) => {
                (TestEffect::Warns, None)
            }
            Ok(_) => (TestEffect::Passes, None),
        }
    }
}

/// The outcome of a run in which a scenario that should hold violates a property.
fn regression(scenario: &AnyScenario, run: Trace) -> Outcome {
    if scenario.fails_only_without_clocks(&run) {
        return Outcome::WithoutClocks;
    }
    Outcome::Regression(run.with(|it| it.scenario = scenario.name.clone()))
}

/// The world in which the twin follows a trace. It has the trace's size, and where the two
/// scenarios differ in their settings, the twin's own.
fn world_of_twin(scenario: &AnyScenario, twin: &AnyScenario, traced: &Settings) -> Settings {
    let mut world = traced.without_optional();
    if scenario.small != twin.small {
        world = twin.small_settings();
        (world.nodes, world.clients) = (traced.nodes, traced.clients);
        (world.calls, world.scale) = (traced.calls, traced.scale);
    }
    let [own, of_twin] = [scenario, twin].map(|it| it.instance(&it.small).settings().stated());
    if own == of_twin {
        world.overlay(traced);
    }
    world
}
