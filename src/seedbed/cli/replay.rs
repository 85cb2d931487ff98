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
    /// Why a run without a violation has no verdict. Only `--fail-on-violation` asks for this.
    undecided: Option<String>,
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

fn of_seed(catalogue: &[AnyScenario], seed: u64, options: &Replay) -> Result<Run, UsageError> {
    let property = options.focus.property.as_deref();
    let scenario = focus::scenario(one(catalogue, &options.what)?, property)?;
    let runner = options.run.host.runner;
    let run = Seed::new(seed, options.run, &options.assignments.set);
    let (settings, description) = run.described(&scenario)?;
    if options.html.is_some() {
        export::html(options.html.as_deref(), &scenario, Some(&run.trace(&scenario)?))?;
    }
    let program = program();
    let set = repeated(&options.assignments.set) + &focus::repeated(property);
    let next = format!(
        "{program} simulate {}{set}{} --seeds {seed} --save failure.json; \
         {program} shrink failure.json",
        scenario.name,
        options.run.sampling.repeated() + &seed::repeated(runner)
    );
    let mut undecided = None;
    let mut unchecked = Vec::new();
    if options.fail_on_violation && description.violation.is_none() {
        undecided = run.undecided(&scenario)?;
    } else if runner == Runner::Fast
        && Goal::all(&scenario.instantiate(&settings)).any(Goal::is_condition)
    {
        let note =
            "liveness may be undecided: `simulate` reports how the run goes on after these steps";
        unchecked.push(note.to_owned());
    }
    Ok(Run {
        scenario,
        settings,
        description,
        recorded: None,
        too_little: None,
        undecided,
        unchecked,
        next,
    })
}

fn of_file(catalogue: &[AnyScenario], options: &Replay) -> Result<Run, UsageError> {
    let property = options.focus.property.as_deref();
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
    let kept = adapted.kept;
    let settings = adapted.instance.settings().clone();
    let unchecked = crate::run::unchecked_in_replay(&adapted.instance);
    let description = AnyScenario::describe_saved(adapted, &file)?;
    let mut too_little = None;
    let mut undecided = None;
    if description.violation.is_none() {
        if kept.is_little() {
            too_little = Some(kept);
        } else if options.fail_on_violation {
            undecided = scenario.suspicion_after(&file);
        }
    }
    // The replay must violate the property that the file records.
    let is_as_saved = options.against.is_none() && property.is_none();
    let recorded =
        if is_as_saved { Some(file.violation.clone().map(Violation::from)) } else { None };
    export::html(options.html.as_deref(), &scenario, Some(&file))?;
    let command = if file.is_long() { "shrink" } else { "explore" };
    let next = format!("{} {command} {}", program(), options.what);
    Ok(Run { scenario, settings, description, recorded, too_little, undecided, unchecked, next })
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
    let Run { scenario, settings, description, recorded, too_little, undecided, unchecked, next } =
        match options.run.seed {
            Some(seed) => of_seed(catalogue, seed, options)?,
            None => of_file(catalogue, options)?,
        };
    let Description { listing, trace, violation } = description;
    let within = if options.within.is_empty() {
        None
    } else {
        let file = Trace::read(Path::new(&options.what))?;
        let found = scenario.feasibility(&file, &bounds(&scenario, &settings, &options.within)?)?;
        Some(if options.json { found } else { scenario.shown_feasibility(&file, found) })
    };
    write_svg(&listing, options)?;
    if let (Some(call), Some(diagram)) = (&options.call, listing.diagram())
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
        if let Some(reason) = &undecided {
            report["undecided"] = json!(reason);
        }
        if !listing.also_violated().is_empty() {
            report["also_violated"] = json!(listing.also_violated());
        }
        verbatim!("{report}");
    } else {
        let selection = selection(&listing, &settings, options)?;
        let is_verbose = options.verbose || options.run.seed.is_none();
        let shown = in_headline(&settings, &options.assignments.set, is_verbose);
        say!("{}", headline((&scenario.name, &shown), &listing, violation.as_ref(), too_little));
        if let Some(reason) = &undecided {
            say!("  there is no verdict: {reason}");
        }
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
    if too_little.is_some() || undecided.is_some() {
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
    Ok(u8::from(if options.fail_on_violation { violation.is_some() } else { !agrees }))
}

/// Writes the diagram that `--svg` asks for.
fn write_svg(listing: &Listing, options: &Replay) -> Result<(), UsageError> {
    let (Some(path), Some(diagram)) = (&options.svg, listing.diagram()) else { return Ok(()) };
    let drawn = svg::draw_in_units(diagram, listing.names(), listing.times(), svg::Scale::Step);
    export::write(path, &drawn)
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
