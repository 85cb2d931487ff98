//! The command line. Any crate can use it for its own scenarios with one call of [`main`].
//!
//! Exit status: 0 if the results are as expected; 1 if a verdict is another one; 2 for a usage
//! error or bad input; 3 if a budget ran out before there was a result.

#[macro_use]
mod print;

mod args;
mod check;
mod completions;
mod cover;
mod export;
mod judge;
mod merge;
mod models;
mod new;
mod parallel;
mod processes;
mod reduce;
mod replay;
mod run;
mod shards;
mod shrink;
mod simulate;
mod verdicts;

use std::fmt::Display;
use std::path::Path;
use std::process::ExitCode;

use clap::Parser;
use serde::Serialize;
use serde_json::json;

use crate::judge::spelling::closest;
use crate::process;
use crate::report::known_bugs::TestedBug;
use crate::report::regressions;
use crate::report::{self, Agreement};
use crate::scenario::{AnyScenario, catalogue, named};
use crate::trace::TraceFile;

use args::{Args, BatchArgs, Command};
use run::chosen;

/// A usage error or bad input. The command prints the message and exits with status 2.
#[derive(Debug)]
pub struct UsageError(String);

impl<E: std::error::Error> From<E> for UsageError {
    fn from(error: E) -> Self {
        UsageError(error.to_string())
    }
}

type Status = Result<u8, UsageError>;

/// Runs the command line of this process over a list of scenarios.
///
/// # Panics
/// If two of them have the same name.
pub fn main(scenarios: impl IntoIterator<Item: Into<AnyScenario>>) -> ExitCode {
    main_with_bugs(scenarios, &[])
}

/// The same for a project whose tests show more known bugs: `bugs` lists them beside those that
/// scenarios show.
///
/// # Panics
/// If two scenarios have the same name.
pub fn main_with_bugs(
    scenarios: impl IntoIterator<Item: Into<AnyScenario>>,
    tested: &[TestedBug],
) -> ExitCode {
    run_over(&catalogue(scenarios), tested)
}

fn run_over(catalogue: &[AnyScenario], tested: &[TestedBug]) -> ExitCode {
    let args = match Args::try_parse() {
        Ok(args) => args,
        // The user asked for help or the version.
        Err(info) if !info.use_stderr() => {
            print::written(info.print());
            return ExitCode::SUCCESS;
        }
        Err(wrong) => wrong.exit(),
    };
    match args.color {
        clap::ColorChoice::Auto => anstream::ColorChoice::Auto,
        clap::ColorChoice::Always => anstream::ColorChoice::AlwaysAnsi,
        clap::ColorChoice::Never => anstream::ColorChoice::Never,
    }
    .write_global();
    // Ctrl-C kills the other commands at once.
    if !matches!(args.command, Some(Command::Explore(_) | Command::Replay(_))) {
        process::watch_for_interrupts();
    }
    let named = &with_models(catalogue);
    let status = match args.command {
        None => verdicts::verdicts(catalogue),
        Some(Command::Run(options)) => run::run(catalogue, tested, &options),
        Some(Command::Bugs(options)) => run::bugs(catalogue, tested, options),
        Some(Command::Models(many)) => {
            chosen(catalogue, &many.globs).and_then(|it| models::models(&it, &many))
        }
        Some(Command::List { globs, json }) => list(catalogue, &globs, json),
        Some(Command::Check(options)) => check::check(named, &options),
        Some(Command::Simulate(options)) => simulate::simulate(named, &options),
        Some(Command::Merge(options)) => merge::merge((catalogue, named), tested, options),
        Some(Command::Explore(options)) => replay::explore(named, &options),
        Some(Command::Replay(options)) => replay::replay(named, &options),
        Some(Command::Export(options)) => export::export(named, &options),
        Some(Command::Shrink(options)) => shrink::shrink(named, &options),
        Some(Command::Cover(options)) => cover::cover(catalogue, &options),
        Some(Command::Reduce(options)) => reduce::reduce(catalogue, &options),
        Some(Command::Judge(options)) => as_far_as_known(judge::judge(&options)),
        Some(Command::New(options)) => new::new(&options),
        Some(Command::Completions { shell }) => {
            let program = program();
            let name = program.rsplit('/').next().unwrap_or_default();
            say!("{}", completions::script(shell, catalogue, name).trim_end());
            Ok(0)
        }
    };
    match status {
        Ok(status) => ExitCode::from(status),
        Err(UsageError(message)) => {
            warn!("seedbed: {message}");
            ExitCode::from(2)
        }
    }
}

/// The scenarios, and each `NAME@MODEL` of them. No pattern without an `@` matches these.
fn with_models(catalogue: &[AnyScenario]) -> Vec<AnyScenario> {
    let models = crate::judge::models();
    let judged = catalogue.iter().flat_map(|it| models.iter().filter_map(|model| it.under(model)));
    catalogue.iter().cloned().chain(judged).collect()
}

/// The error about a name that no scenario and no protocol has.
fn unknown(catalogue: &[AnyScenario], name: &str) -> UsageError {
    let names = catalogue.iter().map(|scenario| scenario.name.as_str());
    let protocols = names.clone().filter_map(|name| Some(name.split_once('/')?.0));
    let hint = match closest(name, names.chain(protocols)) {
        Some(meant) => format!("did you mean `{meant}`?"),
        None => "`seedbed list` shows all".to_owned(),
    };
    UsageError(format!("there is no scenario `{name}`; {hint}"))
}

fn one<'a>(catalogue: &'a [AnyScenario], name: &str) -> Result<&'a AnyScenario, UsageError> {
    match chosen(catalogue, &[name.to_owned()])?[..] {
        [scenario] => Ok(scenario),
        ref several => {
            let names = several.iter().map(|s| s.name.as_str()).collect::<Vec<_>>().join(", ");
            Err(UsageError(format!("`{name}` matches several scenarios; choose one of {names}")))
        }
    }
}

/// Prints reports as text or as one JSON object, which holds a list if there are several. Each has
/// the colour of its exit status.
fn print<R: Serialize + Display>(reports: &[R], json: bool, status: impl Fn(&R) -> u8) {
    match reports {
        [report] if json => say!("{}", json!(report)),
        _ if json => say!("{}", json!({ "reports": reports })),
        _ => {
            let report = |report: &R| print::coloured(&report.to_string(), status(report));
            reports.iter().for_each(|it| say!("{}", report(it)));
        }
    }
}

/// This program, as it was called: a user's crate has one of its own.
fn program() -> String {
    std::env::args().next().unwrap_or_else(|| "seedbed".to_owned())
}

/// Settings as they stand on the command line.
fn repeated(settings: &[String]) -> String {
    settings.iter().map(|setting| format!(" --set '{setting}'")).collect()
}

/// Writes a report as JSON and Markdown into the folder for reports, if there is one, and prints
/// one of the two.
fn publish(
    many: &BatchArgs,
    name: &str,
    report: &impl Serialize,
    markdown: &str,
) -> Result<(), UsageError> {
    if let Some(folder) = many.folder() {
        write(&folder, name, &[("json", &report::json(report)), ("md", markdown)])?;
    }
    if many.json {
        say!("{}", json!(report));
    } else {
        say!("{}", markdown.trim_end());
    }
    Ok(())
}

/// Writes a report in several formats, each with its file ending. Each file is replaced atomically.
fn write(out: &Path, name: &str, forms: &[(&str, &str)]) -> Result<(), UsageError> {
    for (ending, text) in forms {
        let path = out.join(name).with_extension(ending);
        process::replace_file(&path, text).map_err(|error| unwritable(&path, &error))?;
    }
    Ok(())
}

fn unwritable(path: &Path, error: &std::io::Error) -> UsageError {
    UsageError(format!("{} can't be written: {error}", path.display()))
}

/// Fails now rather than after minutes of work.
fn may_write(out: &Path) -> Result<(), UsageError> {
    let tried = std::fs::create_dir_all(out).and_then(|()| tempfile::NamedTempFile::new_in(out));
    tried.map(drop).map_err(|error| unwritable(out, &error))
}

/// What follows for the scenarios whose turn had not come.
const UNCHECKED: &str = "the others have no verdict";

/// Says how far a command got before Ctrl-C, and what follows from that. The exit status says that
/// there is no result.
fn interrupted(done: usize, all: usize, what: &str, missing: &str) -> Status {
    warn!("seedbed: interrupted after {done} of {all} {what}: {missing}");
    Ok(Agreement::Undecided.status())
}

/// After Ctrl-C, the judges have told what they knew by then. If that is nothing, it is no error.
fn as_far_as_known(status: Status) -> Status {
    if !process::interrupted() {
        return status;
    }
    warn!("seedbed: interrupted, so what was not judged by then is unknown");
    Ok(status.unwrap_or(Agreement::Undecided.status()))
}

fn worst(agreements: impl Iterator<Item = Agreement>) -> u8 {
    agreements.max().unwrap_or(Agreement::AsExpected).status()
}

fn list(catalogue: &[AnyScenario], globs: &[String], as_json: bool) -> Status {
    let scenarios = chosen(catalogue, globs)?;
    let expected = |scenario: &AnyScenario| scenario.expect(&scenario.small).to_string();
    let ill_formed = |scenario: &AnyScenario| scenario.instance(&scenario.small).ill_formed.clone();
    if as_json {
        let rows = scenarios.iter().map(|scenario| {
            let (protocol, variant) = scenario.name.split_once('/').unwrap_or((&scenario.name, ""));
            let mut row = json!({
                "scenario": scenario.name, "protocol": protocol, "variant": variant,
                "about": scenario.about, "checkable": scenario.checkable(), "small": scenario.small,
                "large": scenario.large, "expected": expected(scenario),
                "properties": scenario.properties(&scenario.small),
            });
            if let Some(reason) = ill_formed(scenario) {
                row["ill_formed"] = json!(reason);
            }
            row
        });
        say!("{}", json!({ "scenarios": rows.collect::<Vec<_>>() }));
        return Ok(0);
    }
    for scenario in scenarios {
        say!("{}: {}", scenario.name, scenario.about);
        say!("  expected: {}", expected(scenario));
        if let Some(reason) = ill_formed(scenario) {
            say!("  ill-formed: {reason}");
        }
        if scenario.checkable() {
            say!("  checked:   {}", scenario.small);
        }
        say!("  simulated: {}", scenario.large);
    }
    Ok(0)
}

/// Checks before the work that its result can be saved.
fn may_save(path: Option<&Path>, alone: bool) -> Result<(), UsageError> {
    let Some(path) = path else { return Ok(()) };
    if !alone {
        return Err(UsageError("`--save` needs a single scenario: name one variant".to_owned()));
    }
    crate::judge::files::check(path)
        .map_err(|error| UsageError(format!("{} can't be written: {error}", path.display())))
}

fn save(path: &Path, file: &TraceFile) -> Result<(), UsageError> {
    file.write(path)
        .map_err(|error| UsageError(format!("{} can't be written: {error}", path.display())))
}

/// The scenario of a trace file.
fn of_trace<'a>(
    catalogue: &'a [AnyScenario],
    file: &TraceFile,
) -> Result<&'a AnyScenario, UsageError> {
    let scenario = named(catalogue, &file.scenario);
    let scenario =
        scenario.ok_or_else(|| UsageError(regressions::renamed(catalogue, &file.scenario)))?;
    scenario.fitted(&file.params)?;
    Ok(scenario)
}

/// The same for a command that does not list the trace's steps: it says so if the scenario has
/// changed since the trace was saved.
fn of_saved_trace<'a>(
    catalogue: &'a [AnyScenario],
    file: &TraceFile,
) -> Result<&'a AnyScenario, UsageError> {
    let scenario = of_trace(catalogue, file)?;
    if let (_, Some(change)) = scenario.adapted(file)? {
        warn!("the trace was {change}");
    }
    Ok(scenario)
}
