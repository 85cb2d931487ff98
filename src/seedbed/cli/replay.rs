//! `seedbed replay`: lists what happened in a run.

use std::path::Path;

use seedbed_support::plural::counted;
use seedbed_traces::resemblance::Kept;
use serde_json::json;

use crate::run::clockless::WITHOUT_CLOCKS;
use crate::run::{Agreement, Description, Runner};
use crate::scenario::AnyScenario;
use crate::trace::listing::{Listing, Selection};
use crate::trace::{Trace, svg};
use crate::world::verify::Violation;
use crate::world::{Clocks, Goal, Settings};

use super::args::{Replay, node};
use super::print::coloured;
use super::seed::{self, Seed};
use super::{
    Status, UsageError, chosen, export, focus, in_headline, of_trace, one, program, repeated,
};

/// What is replayed: the world, the run, and the violation that a file records.
struct Run {
    scenario: AnyScenario,
    settings: Settings,
    description: Description,
    recorded: Option<Option<Violation>>,
    /// What is left of the trace, if that is too little for a run without a violation to be a pass.
    too_little: Option<Kept>,
    /// Notes on the properties that the replay does not decide.
    unchecked: Vec<String>,
    /// The command to suggest if the run violates a property.
    next: String,
}

/// Reads a trace file, or says what to do with the name of a scenario.
fn read(catalogue: &[AnyScenario], what: &str) -> Result<Trace, UsageError> {
    let path = Path::new(what);
    if !path.is_file() && chosen(catalogue, &[what.to_owned()]).is_ok() {
        let name = &one(catalogue, what)?.name;
        return Err(UsageError(format!(
            "`{name}` is a scenario, not a trace file: add `--seed N` to replay a seed, or use \
             `check {name}` for its shortest counterexample"
        )));
    }
    Ok(Trace::read(path)?)
}

fn run(catalogue: &[AnyScenario], options: &Replay) -> Result<Run, UsageError> {
    let property = options.property.as_deref();
    if let Some(seed) = options.seed {
        let scenario = focus::scenario(one(catalogue, &options.what)?, property)?;
        let Replay { runner, sampling, .. } = *options;
        let run = Seed { seed, runner, sampling, assignments: &options.set };
        let (settings, description) = run.described(&scenario)?;
        if options.html.is_some() {
            export::html(options.html.as_deref(), &scenario, Some(&run.trace(&scenario)?))?;
        }
        let (program, set) = (program(), repeated(&options.set) + &focus::repeated(property));
        let next = format!(
            "{program} simulate {}{set}{} --seeds {seed} --save failure.json; \
             {program} shrink failure.json",
            scenario.name,
            sampling.repeated() + &seed::repeated(runner)
        );
        let (recorded, too_little) = Default::default();
        let is_continued = runner == Runner::Fast
            && Goal::all(&scenario.instantiate(&settings)).any(Goal::is_condition);
        let note =
            "liveness may be undecided: `simulate` reports how the run goes on after these steps";
        let unchecked = Vec::from_iter(is_continued.then(|| note.to_owned()));
        return Ok(Run { scenario, settings, description, recorded, too_little, unchecked, next });
    }
    let file = read(catalogue, &options.what)?;
    let scenario = match &options.against {
        Some(other) => one(catalogue, other)?.clone(),
        None => of_trace(catalogue, &file)?,
    };
    let scenario = focus::scenario(&scenario, property)?;
    scenario.accepts_origin(catalogue, &file)?;
    scenario.as_checked_for(&file).effective_settings(&file.settings)?;
    if options.against.is_some() && scenario.fails_only_without_clocks(&file) {
        return Err(UsageError(format!("{} can't be judged: {WITHOUT_CLOCKS}", scenario.name)));
    }
    let adapted = scenario.read(&file)?;
    let (kept, settings) = (adapted.kept, adapted.instance.settings().clone());
    let unchecked = crate::run::unchecked_in_replay(&adapted.instance);
    let description = AnyScenario::describe_saved(adapted, &file)?;
    let too_little = (kept.is_little() && description.violation.is_none()).then_some(kept);
    // The replay must violate the property that the file records.
    let is_as_saved = options.against.is_none() && property.is_none();
    let recorded = is_as_saved.then(|| file.violation.clone().map(Violation::from));
    export::html(options.html.as_deref(), &scenario, Some(&file))?;
    let command = if file.is_long() { "shrink" } else { "explore" };
    let next = format!("{} {command} {}", program(), options.what);
    Ok(Run { scenario, settings, description, recorded, too_little, unchecked, next })
}

/// The settings that say how much time may pass between steps.
const BOUNDS: [&str; 6] =
    ["delay", "drift", "pause", "patience", "shortest_partition", "bandwidth"];

/// The parameters with these time bounds, against which an untimed trace is tested.
fn bounds(
    scenario: &AnyScenario,
    settings: &Settings,
    within: &[String],
) -> Result<Settings, UsageError> {
    if settings.clocks != Clocks::Asynchronous {
        return Err(UsageError(
            "`--within` needs a trace with `clocks=asynchronous`; this one is already timed"
                .to_owned(),
        ));
    }
    let keys = within.iter().filter_map(|setting| setting.split('=').next());
    if let Some(key) = keys.into_iter().find(|key| !BOUNDS.contains(key)) {
        let known = BOUNDS.join(", ");
        return Err(UsageError(format!("`{key}` is not a time bound; `--within` accepts {known}")));
    }
    let settings = settings.with(|it| it.clocks = Clocks::Bounded);
    Ok(scenario.bounded(&settings, within)?)
}

/// Lists a run, and says why it violates a property.
pub fn replay(catalogue: &[AnyScenario], options: &Replay) -> Status {
    let Run { scenario, settings, description, recorded, too_little, unchecked, next } =
        run(catalogue, options)?;
    let Description { listing, trace, violation } = description;
    let within = if options.within.is_empty() {
        None
    } else {
        let file = Trace::read(Path::new(&options.what))?;
        let found = scenario.feasibility(&file, &bounds(&scenario, &settings, &options.within)?)?;
        Some(if options.json { found } else { scenario.shown_feasibility(&file, found) })
    };
    let diagram = listing.diagram();
    if let (Some(path), Some(diagram)) = (&options.svg, diagram) {
        let drawn = svg::draw_in_units(diagram, listing.names(), listing.times(), svg::Scale::Step);
        export::write(path, &drawn)?;
    }
    if let (Some(call), Some(diagram)) = (&options.call, diagram)
        && diagram.past_of_call(call).is_none()
    {
        return Err(UsageError(format!("there is no call `{call}`; calls are named like p0#1")));
    }
    if options.json {
        let mut report =
            json!({ "scenario": scenario.name, "violation": violation, "trace": trace });
        report["settings"] = json!(settings);
        if let Some(within) = &within {
            report["within"] = json!(within);
        }
        if let Some(kept) = too_little {
            report["vacuous"] = json!(kept.to_string());
        }
        if !listing.also_violated().is_empty() {
            report["also_violated"] = json!(listing.also_violated());
        }
        verbatim!("{report}");
    } else {
        let selection = selection(&listing, &settings, options)?;
        let shown = in_headline(&settings, &options.set, options.verbose || options.seed.is_none());
        say!("{}", headline((&scenario.name, &shown), &listing, violation.as_ref(), too_little));
        if violation.is_none() {
            for note in unchecked {
                say!("  {note}");
            }
        }
        if let Some(within) = &within {
            say!("  within {}: {within}", options.within.join(" "));
        }
        list(&listing, &selection, violation.is_some())?;
    }
    if too_little.is_some() {
        return Ok(Agreement::Undecided.status());
    }
    let agrees =
        recorded.as_ref().is_none_or(|recorded| property(recorded) == property(&violation));
    if !options.json {
        match recorded.flatten() {
            Some(Violation { property, .. }) if !agrees => {
                say!("the file records a violation of \"{property}\", which no longer occurs");
                verbatim!("next: {} check {}", program(), scenario.name);
            }
            _ if violation.is_some() && options.against.is_none() => verbatim!("next: {next}"),
            _ => {}
        }
    }
    Ok(u8::from(!agrees))
}

/// The steps that the options select.
fn selection(
    listing: &Listing,
    settings: &Settings,
    options: &Replay,
) -> Result<Selection, UsageError> {
    let names = Vec::from_iter((0..settings.nodes as usize).map(|node| listing.names().name(node)));
    let find = |name: &String| {
        let found = names.iter().position(|known| known == name).or(node(name).ok());
        let known = names.join(", ");
        found.ok_or_else(|| UsageError(format!("there is no node `{name}`; the nodes are {known}")))
    };
    let Replay { full, call, from, to, .. } = options.clone();
    Ok(Selection { full, node: options.node.as_ref().map(find).transpose()?, call, from, to })
}

/// Prints the selected steps.
fn list(listing: &Listing, selection: &Selection, is_violated: bool) -> Result<(), UsageError> {
    if !listing.has(selection) {
        let steps = counted(listing.steps(), "step");
        let end = if is_violated { " up to its violation" } else { "" };
        return Err(UsageError(format!("there is no such step; the run has {steps}{end}")));
    }
    say!("{}", listing.text(selection).trim_end_matches('\n'));
    if !selection.full {
        say!("more: --full lists every step with its state changes, --html FILE writes a page");
    }
    Ok(())
}

/// The first lines of a replay: its verdict, and the reason.
fn headline(
    (name, settings): (&str, &str),
    listing: &Listing,
    violation: Option<&Violation>,
    too_little: Option<Kept>,
) -> String {
    let steps = counted(listing.steps(), "step");
    match (violation, too_little) {
        (Some(violation @ Violation { property, .. }), _) => {
            let said = format!("{name} violates \"{property}\" in {steps}{settings}");
            format!("{}\n  {}", coloured(&said, 1), listing.reason(violation))
        }
        (None, Some(kept)) => {
            let said = format!("{name}: the replay is vacuous{settings}");
            format!("{}\n  {kept}", coloured(&said, Agreement::Undecided.status()))
        }
        (None, None) => {
            let said = format!("{name}: no property is violated in {steps}{settings}");
            coloured(&said, 0)
        }
    }
}

fn property(violation: &Option<Violation>) -> Option<&str> {
    violation.as_ref().map(|violation| violation.property.as_str())
}
