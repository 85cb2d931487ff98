//! The regression corpus: saved counterexamples, in readable files that tests replay.
//!
//! A broken variant must still violate the property that its trace records. Its *twin*, the correct
//! variant of the same protocol, replays the trace leniently and must violate nothing. The trace of
//! a scenario that is expected to hold records a past bug, which must not come back.

mod files;
mod replay;

#[cfg(feature = "cli")]
pub(crate) use files::portable;
pub use files::{FOLDER, file_name, files};
pub(crate) use files::{free_path, stem_with_digest};
#[doc(hidden)]
pub use replay::TestEffect;
pub(crate) use replay::{Gap, Outcome, replay, replay_past_bug};
pub(crate) use seedbed_libtest::package::default_corpus as default_folder;

use std::path::Path;

use seedbed_libtest::variables::is_strict;
use seedbed_libtest::warning::warn;
use seedbed_support::corpus::{RESTORE, is_of_program};
use seedbed_support::spelling::closest;

use crate::run::clockless::WITHOUT_CLOCKS;
use crate::run::{Agreement, Runner, Shrinking, ShrunkTrace, Unsupported};
use crate::scenario::{AnyScenario, named};
use crate::simulate::SimulateOptions;
use crate::trace::shrink::{ShrinkOptions, Size};
use crate::trace::{BadTrace, Trace, TraceFile};
use crate::world::Expect;

/// Finds the twin of a broken variant: a scenario of the same protocol for which the property
/// holds, preferably with the same small world. Among several, the nearest one before the variant
/// in the list is chosen, because a variant follows its correct version.
pub fn twin<'a>(
    catalogue: &'a [AnyScenario],
    scenario: &AnyScenario,
    property: &str,
) -> Option<&'a AnyScenario> {
    let holds = |other: &&AnyScenario| {
        let small = &other.small;
        other.is_kin(scenario)
            && other.checkable()
            && other.expect(small) == Expect::Holds
            && other.properties(small).contains(&property)
    };
    let place = catalogue.iter().position(|other| other.name == scenario.name);
    let (before, after) = catalogue.split_at(place.unwrap_or(0));
    let twins: Vec<_> = before.iter().rev().chain(after).filter(holds).collect();
    let same = twins.iter().find(|other| other.small == scenario.small);
    same.or(twins.first()).copied()
}

/// The error message for a trace whose scenario is not in the list. It suggests similar names,
/// because the scenario may have been renamed.
#[doc(hidden)]
pub fn renamed(catalogue: &[AnyScenario], name: &str) -> String {
    const MOST: usize = 8;
    let parts = |name: &str| {
        let (protocol, variant) = name.split_once('/').unwrap_or((name, ""));
        (protocol.to_owned(), variant.to_owned())
    };
    let (protocol, variant) = parts(name);
    let names = || catalogue.iter().map(|scenario| scenario.name.as_str());
    let of_protocol = names().filter(|other| parts(other).0 == protocol);
    let of_variant = names().filter(|other| !variant.is_empty() && parts(other).1 == variant);
    let protocols: Vec<String> = names().map(|other| parts(other).0).collect();
    let meant = closest(&protocol, protocols.iter().map(String::as_str));
    let of_meant = names().filter(|other| Some(parts(other).0.as_str()) == meant);
    let mut similar: Vec<&str> = closest(name, names()).into_iter().collect();
    for other in of_protocol.chain(of_meant).chain(of_variant) {
        if !similar.contains(&other) {
            similar.push(other);
        }
    }
    let all = similar.len();
    similar.truncate(MOST);
    let similar = similar.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    let similar = match all {
        0 => String::new(),
        1..=MOST => format!("; similar names are {similar}"),
        _ => format!("; similar names are {similar}, and {} more", all - MOST),
    };
    let hint = "if it was renamed, write its new name into the file";
    format!("there is no scenario `{name}`; {hint}{similar}")
}

/// A file of the corpus that fails its test.
#[derive(Debug, thiserror::Error)]
#[error("{file}: {reason}\n  {next}")]
pub struct Regressed {
    /// The path of the file.
    pub file: String,
    /// Why the test fails.
    pub reason: String,
    /// The suggested next step: a command, or what to do with the file.
    pub next: String,
}

/// Whether a file of the corpus belongs to programs, or to a protocol that the list lacks.
#[doc(hidden)]
pub fn is_of_others(catalogue: &[AnyScenario], path: &Path) -> bool {
    Trace::read(path)
        .map_or_else(|_| is_of_program(path), |file| !has_protocol_of(catalogue, &file))
}

/// Whether a list has a scenario of the protocol that a trace names.
pub(crate) fn has_protocol_of(catalogue: &[AnyScenario], file: &Trace) -> bool {
    catalogue.iter().any(|it| file.scenario.split('/').next() == Some(it.protocol()))
}

/// The failure for a file of the corpus that can't be read as a trace.
pub(crate) fn unreadable(path: &Path, error: &BadTrace) -> Regressed {
    let next = RESTORE.to_owned();
    Regressed { file: path.display().to_string(), reason: error.without_file(), next }
}

/// Replays one file of the corpus with its scenario and with the twin that it names. Returns the
/// scenario's name. Warns if the file might pass with its bug, too.
///
/// # Errors
/// If the file can't be read, the violation differs from the recorded one, or the twin violates a
/// property, too. With `SEEDBED_STRICT=1`, the warning is an error as well.
pub fn replay_file(catalogue: &[AnyScenario], path: &Path) -> Result<String, Regressed> {
    let name = path.display().to_string();
    let file = Trace::read(path).map_err(|error| unreadable(path, &error))?;
    let next = format!("replay: SEEDBED_REPLAY={name} cargo test");
    let bad = |reason: String| Regressed { file: name.clone(), reason, next: next.clone() };
    let known = |name: &str| named(catalogue, name).ok_or_else(|| bad(renamed(catalogue, name)));
    let scenario = known(&file.scenario)?;
    let is_broken = scenario.expected(&file.settings) != Expect::Holds;
    let twin = if is_broken { file.kept_by.as_deref().map(known).transpose()? } else { None };
    let replayed = replay(scenario, twin, &file).map_err(|stale| bad(stale.to_string()))?;
    if let Some(gap) = replayed.gap {
        let reason = gap.warning(path);
        let next = "to accept its replay, test its scenario with `TestOptions::test`";
        if is_strict() {
            return Err(Regressed { file: name, reason, next: next.to_owned() });
        }
        warn(&format!("{reason}\n  {next}"));
    }
    match replayed.outcome {
        Outcome::Fixed | Outcome::StillBroken(_) => Ok(file.scenario),
        Outcome::WithoutClocks => Err(bad(WITHOUT_CLOCKS.to_owned())),
        Outcome::Regression(Trace { scenario, violation, .. }) => {
            let role = if twin.is_some() { ", which should be correct," } else { "" };
            let violation = violation.expect("a regression has a violation");
            Err(bad(format!("{scenario}{role} violates {violation}")))
        }
    }
}

/// Replays every `*.json` of a folder and its subfolders, and returns the names of the scenarios.
/// The traces of programs and clusters are left to their own tests.
///
/// # Panics
/// If a file fails its test: this function is for tests.
pub fn test_folder(catalogue: &[AnyScenario], folder: &Path) -> Vec<String> {
    let own = files(folder).into_iter().filter(|path| !is_of_program(path));
    let replayed = own.map(|path| replay_file(catalogue, &path));
    let (names, failed): (Vec<_>, Vec<_>) = replayed.partition(Result::is_ok);
    let failed: Vec<_> =
        failed.into_iter().filter_map(Result::err).map(|e| e.to_string()).collect();
    assert!(failed.is_empty(), "{}", failed.join("\n"));
    names.into_iter().flatten().collect()
}

/// A broken variant's first failing seed, and its shrunk trace.
#[derive(Clone, Debug)]
pub struct Evidence {
    /// The variant.
    pub scenario: String,
    /// The property that the variant violates.
    pub property: &'static str,
    /// The first seed that violates `property`; `None` if no seed does, and the trace is the
    /// checker's.
    pub seed: Option<u64>,
    /// The result of shrinking.
    pub shrinking: Shrinking,
    /// A shortest run in the variant's small world.
    pub in_small: Option<TraceFile>,
}

impl Evidence {
    /// The trace for the corpus: the one with the fewest steps.
    pub fn best(&self) -> &TraceFile {
        let found = self.shrinking.best();
        let shorter = self.in_small.as_ref().filter(|file| file.trace.len() < found.trace.len());
        shorter.unwrap_or(found)
    }
}

/// Finds the first seed that violates the expected property, or else the checker's trace, and
/// shrinks it. `None` if the variant is expected to hold, or can only be simulated.
///
/// # Errors
/// If a trace can't be replayed.
#[doc(hidden)]
pub fn evidence(
    catalogue: &[AnyScenario],
    scenario: &AnyScenario,
    seeds_max: u64,
    options: ShrinkOptions,
) -> Result<Option<Evidence>, Unsupported> {
    Ok(counterexamples(catalogue, scenario, seeds_max, options)?.map(Evidence::from))
}

/// The current form of [`Evidence`].
pub(crate) struct Counterexamples {
    pub scenario: String,
    property: &'static str,
    seed: Option<u64>,
    pub shrinking: ShrunkTrace,
    in_small: Option<Trace>,
}

#[cfg(feature = "cli")]
impl Counterexamples {
    /// The shortest of the counterexamples.
    pub fn best(&self) -> &Trace {
        let shrunk = self.shrinking.best();
        self.in_small.as_ref().filter(|it| it.trace.len() < shrunk.trace.len()).unwrap_or(shrunk)
    }
}

impl From<Counterexamples> for Evidence {
    fn from(found: Counterexamples) -> Self {
        let Counterexamples { scenario, property, seed, shrinking, in_small } = found;
        let (shrinking, in_small) = (shrinking.into(), in_small.map(TraceFile::from));
        Evidence { scenario, property, seed, shrinking, in_small }
    }
}

pub(crate) fn counterexamples(
    catalogue: &[AnyScenario],
    scenario: &AnyScenario,
    seeds_max: u64,
    options: ShrinkOptions,
) -> Result<Option<Counterexamples>, Unsupported> {
    let Some(property) = scenario.expect(&scenario.small).violated() else { return Ok(None) };
    if !scenario.checkable() {
        return Ok(None);
    }
    let kept_by = twin(catalogue, scenario, property).map(|twin| twin.name.to_owned());
    let in_small = shortest_in_small(scenario, kept_by.clone())?;
    let failed = first_failure(scenario, property, seeds_max)?;
    let seed = failed.as_ref().map(|(seed, _)| *seed);
    // A finite run in which nothing has happened for long is no proof that nothing ever will.
    let small = scenario.instance(&scenario.small);
    let failed = failed.filter(|_| small.liveness().all(|(_, name, _)| name != property));
    let failed = failed.map(|(_, file)| file.with(|it| it.kept_by = kept_by));
    let Some(file) = failed.or_else(|| in_small.clone()) else { return Ok(None) };
    let shrinking = scenario.shrink_trace(&file, options)?;
    Ok(Some(Counterexamples {
        scenario: scenario.name.clone(),
        property,
        seed,
        shrinking,
        in_small,
    }))
}

/// The checker's trace of the variant's small world, if it violates the expected property.
fn shortest_in_small(
    scenario: &AnyScenario,
    kept_by: Option<String>,
) -> Result<Option<Trace>, Unsupported> {
    let checked =
        scenario.model_check(&scenario.small_settings(), crate::check::CheckOptions::default())?;
    let expected = checked.agreement == Agreement::AsExpected;
    Ok(checked
        .counterexample()
        .filter(|_| expected)
        .map(|trace| trace.with(|it| it.kept_by = kept_by)))
}

/// The first seed of the large world that violates a property, and its trace.
fn first_failure(
    scenario: &AnyScenario,
    property: &str,
    seeds_max: u64,
) -> Result<Option<(u64, Trace)>, Unsupported> {
    let mut next = 0;
    while next < seeds_max {
        let how = SimulateOptions {
            seeds: next..seeds_max,
            jobs: 1,
            until_failure: true,
            refine: 0,
            check_determinism: false,
            progress: false,
        };
        let mut report = scenario.run_seeds(&scenario.large_settings(), Runner::Fast, &how)?;
        let Some(failure) = report.violations.pop() else { return Ok(None) };
        next = failure.seed + 1;
        if failure.violation.property == property {
            let file = failure.counterexample(&scenario.name);
            return Ok(Some((failure.seed, file)));
        }
    }
    Ok(None)
}

impl Evidence {
    /// The variant's row of the Markdown table.
    fn line(&self) -> String {
        let Shrinking { before, after, shortest, .. } = &self.shrinking;
        let seed = self.seed.map_or("none".to_owned(), |seed| (seed + 1).to_string());
        let steps = |steps: Option<usize>| steps.map_or("-".to_owned(), |n| n.to_string());
        let shortest = shortest.as_ref().map(|file| file.trace.len() - 1);
        format!(
            "| `{}` | {} | {seed} | {} | {} | {} | {} |\n",
            self.scenario,
            self.property,
            in_words(before),
            in_words(after),
            steps(shortest),
            steps(self.in_small.as_ref().map(|file| file.trace.len() - 1)),
        )
    }
}

/// A size as `steps (faults, calls, nodes)`.
fn in_words(size: &Size) -> String {
    format!("{} ({}, {}, {})", size.steps, size.faults, size.calls, size.nodes)
}

/// The table of sizes before and after shrinking, in Markdown.
#[doc(hidden)]
pub fn table(lines: &[Evidence]) -> String {
    let head = "# Shrinking\n\n\
        Written by `seedbed shrink`. A size is given as steps (faults, calls, nodes); each unit of \
        time that\npasses is a step. *Seeds* is the number of seeds until the first failure. The \
        last two columns are\nthe lengths of the model checker's shortest counterexamples, with \
        the settings of the shrunk run and\nin the variant's small world. A - means that the \
        state space is too large.\n\n\
        | variant | violates | seeds | first failure | shrunk | shortest | in the small world |\n\
        |---|---|---|---|---|---|---|\n";
    lines.iter().fold(head.to_owned(), |text, line| text + &line.line())
}
