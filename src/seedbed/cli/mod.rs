//! The `seedbed` command line. A crate gets it for its own scenarios by calling [`main`]. It then
//! has every command except `test`, `stress`, `crash` and `new --cluster`.
//!
//! The exit status is 0 if all results are as expected, 1 if a verdict is unexpected, 2 for a usage
//! error or invalid input, and 3 if there is no verdict, for example because a budget ran out.

#[macro_use]
mod print;

mod args;
mod bar;
mod campaign;
mod check;
mod collisions;
mod completions;
mod cover;
mod explore;
mod export;
#[doc(hidden)]
pub mod extension;
mod focus;
mod judge;
mod layout;
mod list;
mod long_values;
mod merge;
mod models;
mod names;
mod new;
mod processes;
mod reduce;
mod remedies;
mod replay;
mod run;
mod seed;
mod shards;
mod shrink;
mod simulate;
mod table;
mod verdicts;
mod workload;

use std::io::Write;
use std::path::Path;
use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches};
use seedbed_support::plural::counted;
use serde::Serialize;
use serde_json::json;

use crate::process;
use crate::report::document::Section;
use crate::report::known_bugs::TestedBug;
use crate::report::{self, regressions};
use crate::run::Agreement;
use crate::scenario::{AnyScenario, catalogue, named};
use crate::trace::Trace;
use crate::world::Settings;

use args::{Args, BatchArgs, Command, List, help};
use extension::Extension;
use names::{Problem, chosen};

/// A usage error or invalid input. The command prints the message and exits with status 2.
#[derive(Debug)]
pub struct UsageError(String);

impl<E: std::error::Error> From<E> for UsageError {
    fn from(error: E) -> Self {
        UsageError(error.to_string())
    }
}

type Status = Result<u8, UsageError>;

/// Parses the arguments of this process, and runs the requested command on a list of scenarios.
///
/// # Panics
/// If two scenarios have the same name.
pub fn main(scenarios: impl IntoIterator<Item: Into<AnyScenario>>) -> ExitCode {
    main_with_bugs(scenarios, &[])
}

/// Runs the command line like [`main`], with further known bugs that tests reproduce. The command
/// `bugs` lists them beside the bugs that scenarios reproduce.
///
/// # Panics
/// If two scenarios have the same name.
pub fn main_with_bugs(
    scenarios: impl IntoIterator<Item: Into<AnyScenario>>,
    tested: &[TestedBug],
) -> ExitCode {
    main_with_problems([("", catalogue(scenarios))], tested)
}

/// Runs the command line like [`main_with_bugs`], on scenarios that are grouped by the problem that
/// their protocols solve, such as `locks` or `consensus`. Overviews and `guarantees.md` have a
/// heading for each problem.
///
/// # Panics
/// If two scenarios have the same name.
pub fn main_with_problems<'a>(
    problems: impl IntoIterator<Item = (&'a str, Vec<AnyScenario>)>,
    tested: &[TestedBug],
) -> ExitCode {
    main_with_extension(problems, tested, Extension::default())
}

/// Runs the command line like [`main_with_problems`], with the commands of another package.
#[doc(hidden)]
pub fn main_with_extension<'a>(
    problems: impl IntoIterator<Item = (&'a str, Vec<AnyScenario>)>,
    tested: &[TestedBug],
    extension: Extension,
) -> ExitCode {
    let groups: Vec<_> = problems.into_iter().collect();
    let problems: Vec<_> =
        groups.iter().map(|(name, scenarios)| Problem { name, scenarios }).collect();
    let all = catalogue(problems.iter().flat_map(|problem| problem.scenarios).cloned());
    let run = || run_over(&all, &problems, tested, extension);
    if cfg!(windows) {
        // The main thread has a stack of only 1 MB there.
        let ended = std::thread::scope(|scope| process::stack::spawn(scope, run).join());
        return ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    }
    run()
}

/// The whole command line. Its help is wrapped to the width of the terminal.
fn command(extension: Extension) -> clap::Command {
    (extension.augment)(Args::command()).term_width(layout::width())
}

/// The help or the version that the arguments ask for. The examples of the help name a scenario
/// that has a counterexample to show, if there is one.
fn information(catalogue: &[AnyScenario], extension: Extension) -> Option<clap::Error> {
    let is_plain = |letter: char| letter.is_alphanumeric() || "/-_.".contains(letter);
    let plain = || catalogue.iter().filter(|it| it.name.chars().all(is_plain));
    let broken = plain().find(|it| it.checkable() && names::is_broken(it));
    let scenario = broken.or(plain().next()).map_or("SCENARIO", |it| &it.name);
    let names = help::Names { program: &names::program_name(), scenario };
    let is_long = std::env::args_os().any(|word| word == "--help" || word == "help");
    let parsed = help::arranged(command(extension), &names, is_long).try_get_matches();
    parsed.err().filter(|info| !info.use_stderr())
}

fn run_over(
    catalogue: &[AnyScenario],
    problems: &[Problem<'_>],
    tested: &[TestedBug],
    extension: Extension,
) -> ExitCode {
    let matches = match command(extension).try_get_matches() {
        Ok(matches) => matches,
        // The user asked for help or the version.
        Err(info) if !info.use_stderr() => {
            print::written(information(catalogue, extension).unwrap_or(info).print());
            return ExitCode::SUCCESS;
        }
        Err(wrong) if layout::error_width().is_none() => wrong.exit(),
        Err(wrong) => {
            let message = wrong.render().ansi().to_string();
            let message = layout::fitted(&message, layout::error_width());
            let _ = write!(anstream::stderr(), "{message}");
            return ExitCode::from(2);
        }
    };
    match matches.get_one("color").expect("it has a default") {
        clap::ColorChoice::Auto => anstream::ColorChoice::Auto,
        clap::ColorChoice::Always => anstream::ColorChoice::AlwaysAnsi,
        clap::ColorChoice::Never => anstream::ColorChoice::Never,
    }
    .write_global();
    let run = || match (extension.run)(&matches) {
        Some(status) => status.map_err(|error| names::explained(error, &matches, catalogue)),
        None => {
            let args = Args::from_arg_matches(&matches).unwrap_or_else(|wrong| wrong.exit());
            // Ctrl-C kills the other commands at once.
            if !matches!(
                args.command,
                Some(Command::Explore(_) | Command::Replay(_) | Command::Workload(_))
            ) {
                process::watch_for_interrupts();
            }
            dispatch(args, catalogue, problems, tested, extension)
        }
    };
    match collisions::check(&matches).map_err(UsageError).and_then(|()| run()) {
        Ok(status) => ExitCode::from(status),
        Err(UsageError(message)) => {
            warn!("seedbed: {message}");
            ExitCode::from(2)
        }
    }
}

/// Runs the command that the arguments name.
fn dispatch(
    args: Args,
    catalogue: &[AnyScenario],
    problems: &[Problem<'_>],
    tested: &[TestedBug],
    extension: Extension,
) -> Status {
    let named = &with_models(catalogue);
    if let (Some(command), Some(flag)) = (&args.command, args.overview.given_flag())
        && !(matches!(command, Command::List(_)) && flag == "--verbose")
    {
        return Err(UsageError(format!(
            "`{flag}` can't precede a command: write the options of a command after its name"
        )));
    }
    let described = |name| names::described(named, problems, extension.summary, name);
    if let Some(error) = args.names().iter().find_map(described) {
        return Err(error);
    }
    let mut sections = (extension.featured)();
    for problem in problems.iter().filter(|problem| !problem.name.is_empty()) {
        sections.push(Section::of(problem.name, problem.scenarios));
    }
    let extras = run::Extras { tested, sections: &sections };
    match args.command {
        None => verdicts::verdicts(catalogue, problems, extension, &args.overview),
        Some(Command::Run(options)) => run::run(catalogue, extras, &options),
        Some(Command::Bugs(options)) => run::bugs(catalogue, tested, options),
        Some(Command::Models(many)) => {
            chosen(catalogue, &many.globs).and_then(|it| models::models(&it, &many))
        }
        Some(Command::List(options)) => {
            let verbose = options.verbose || args.overview.verbose;
            list::list(catalogue, problems, extension.summary, &List { verbose, ..options })
        }
        Some(Command::Check(options)) => check::check(named, &options),
        Some(Command::Simulate(options)) => simulate::simulate(named, &options),
        Some(Command::Merge(options)) => merge::merge((catalogue, named), extras, options),
        Some(Command::Explore(options)) => explore::explore(named, &options),
        Some(Command::Replay(options)) => replay::replay(named, &options),
        Some(Command::Export(options)) => export::export(named, &options),
        Some(Command::Shrink(options)) => shrink::shrink(named, &options),
        Some(Command::Cover(options)) => cover::cover(catalogue, &options),
        Some(Command::Reduce(options)) => reduce::reduce(catalogue, &options),
        Some(Command::Judge(options)) => as_far_as_known(judge::judge(&options)),
        Some(Command::Workload(options)) => workload::workload(&options),
        Some(Command::New(options)) => new::new(&options),
        Some(Command::Completions { shell }) => {
            let script =
                completions::script(command(extension), shell, catalogue, &names::program_name());
            verbatim!("{}", script.trim_end());
            Ok(0)
        }
    }
}

/// The scenarios, followed by their `NAME@MODEL` forms, which only a pattern with `@` matches.
fn with_models(catalogue: &[AnyScenario]) -> Vec<AnyScenario> {
    let models = crate::judge::models();
    let judged = catalogue.iter().flat_map(|it| models.iter().filter_map(|model| it.under(model)));
    catalogue.iter().cloned().chain(judged).collect()
}

/// The only scenario that matches a name.
fn one<'a>(catalogue: &'a [AnyScenario], name: &str) -> Result<&'a AnyScenario, UsageError> {
    match chosen(catalogue, &[name.to_owned()])?[..] {
        [scenario] => Ok(scenario),
        ref several => {
            let names = several.iter().map(|s| s.name.as_str()).collect::<Vec<_>>().join(", ");
            Err(UsageError(format!("`{name}` matches several scenarios; choose one of {names}")))
        }
    }
}

/// Prints reports as one JSON object, which holds a list if there are several.
fn print_json<R: Serialize>(reports: &[R]) {
    match reports {
        [report] => verbatim!("{}", json!(report)),
        _ => verbatim!("{}", json!({ "reports": reports })),
    }
}

/// Prints the text of a report in the colour of its result, or only its first line.
fn print_report(text: &str, agreement: Agreement, is_quiet: bool) {
    let text = print::coloured(text, agreement.status());
    match text.lines().next() {
        Some(headline) if is_quiet => verbatim!("{headline}"),
        _ => say!("{text}"),
    }
}

/// The settings at the end of a seed's headline: all of them, or else those that the user has set.
fn in_headline(settings: &Settings, set: &[String], is_verbose: bool) -> String {
    let shown = if is_verbose { settings.to_string() } else { set.join(" ") };
    if shown.is_empty() { shown } else { format!(" ({shown})") }
}

/// The path by which this program was called. In a user's crate it is not `seedbed`.
fn program() -> String {
    std::env::args().next().unwrap_or_else(|| "seedbed".to_owned())
}

/// Settings as `--set` arguments, for a suggested command.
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
    if many.output.json {
        verbatim!("{}", json!(report));
    } else {
        verbatim!("{}", layout::markdown(markdown.trim_end(), layout::terminal_width()));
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
    UsageError(seedbed_support::output::unwritable(path, error))
}

/// Checks that a folder is writable, so that a command fails before minutes of work.
fn may_write(out: &Path) -> Result<(), UsageError> {
    let tried = std::fs::create_dir_all(out).and_then(|()| tempfile::NamedTempFile::new_in(out));
    tried.map(drop).map_err(|error| unwritable(out, &error))
}

/// The consequence of Ctrl-C for the scenarios that were not started.
const UNCHECKED: &str = "the others have no verdict";

/// Reports how far a command got before Ctrl-C, and returns the exit status for no verdict. `what`
/// is the unit of work, in the singular.
fn interrupted(done: usize, all: usize, what: &str, missing: &str) -> Status {
    warn!("seedbed: interrupted after {done} of {}: {missing}", counted(all, what));
    Ok(Agreement::Undecided.status())
}

/// After Ctrl-C, `judge` has printed the verdicts that it had by then. Having none is no error.
fn as_far_as_known(status: Status) -> Status {
    if !process::interrupted() {
        return status;
    }
    warn!("seedbed: interrupted, so the models that were not checked yet are unknown");
    Ok(status.unwrap_or(Agreement::Undecided.status()))
}

fn worst(agreements: impl Iterator<Item = Agreement>) -> u8 {
    agreements.max().unwrap_or(Agreement::AsExpected).status()
}

/// Checks, before the work, that an option such as `--save` can write its file.
fn may_save(option: &str, path: Option<&Path>, alone: bool) -> Result<(), UsageError> {
    let Some(path) = path else { return Ok(()) };
    if !alone {
        return Err(UsageError(format!("`{option}` needs a single scenario: name one variant")));
    }
    seedbed_support::files::check(path).map_err(|error| unwritable(path, &error))
}

fn save(path: &Path, file: &Trace) -> Result<(), UsageError> {
    file.write(path).map_err(|error| unwritable(path, &error))
}

/// The scenario of a trace file.
fn of_trace(catalogue: &[AnyScenario], file: &Trace) -> Result<AnyScenario, UsageError> {
    let scenario = named(catalogue, &file.scenario);
    let scenario = scenario.ok_or_else(|| {
        let of_package = file.test.as_ref().map(|owner| {
            format!(
                ". A test of the package `{}` has saved the trace, so you may need that package's \
                 command line: `cargo run --features cli -- ARGUMENTS`",
                owner.id.package
            )
        });
        let unknown = regressions::renamed(catalogue, &file.scenario);
        UsageError(unknown + &of_package.unwrap_or_default())
    })?;
    let focused = scenario.as_checked_for(file).into_owned();
    focused.effective_settings(&file.settings)?;
    for warning in scenario.unknown_names(file) {
        warn!("{warning}");
    }
    Ok(focused)
}

/// The scenario of a trace file, for a command that does not list the trace's steps. Warns if the
/// scenario has changed since the trace was saved.
fn of_saved_trace(catalogue: &[AnyScenario], file: &Trace) -> Result<AnyScenario, UsageError> {
    let scenario = of_trace(catalogue, file)?;
    if let Some(change) = scenario.read(file)?.change {
        warn!("the trace was {change}");
    }
    Ok(scenario)
}
