//! `seedbed replay`, `shrink` and `export` for the traces of unchanged code.

use std::path::Path;

use clap::ArgMatches;
use seedbed::cli::extension::{self, Explore, Export, Shrink};
use seedbed::trace::svg::Scale;
use seedbed_support::interrupt::interrupted;
use seedbed_support::output::{FAILURES, shrunk_path};
use serde_json::json;

use super::options::{Debugging, Permission};
use super::output::Terminal;
use super::{output, parsed, signals};
use crate::harness::driver::{Driver, Error, KeptTrace, Note, Outcome, Paths, Request, Task};
use crate::harness::options::arguments::is_given;
use crate::harness::options::{Jobs, Options};
use crate::harness::show::{Form, Selection, Show, Text, explanation};
use crate::harness::store::{Saved, write};
use crate::harness::test::Trace;
use crate::harness::verdict::NO_VERDICT;

/// The ids of the options of `replay`, `shrink`, `export` and `explore` that apply only to
/// scenarios.
const OF_SCENARIOS: [&str; 7] =
    ["against", "call", "max_states", "property", "seed", "seeds", "within"];

/// A built-in command that takes a trace, with its options.
enum Command {
    Replay(Box<extension::Replay>, Permission, Debugging),
    Shrink(Shrink, Permission),
    Export(Export),
    Explore(Box<Explore>),
}

impl Command {
    /// The command of a whole command line, if that takes a trace.
    fn of(matches: &ArgMatches) -> Option<Command> {
        let (name, matches) = matches.subcommand()?;
        Some(match name {
            "replay" => Command::Replay(parsed(matches), parsed(matches), parsed(matches)),
            "shrink" => Command::Shrink(parsed(matches), parsed(matches)),
            "export" => Command::Export(parsed(matches)),
            "explore" => Command::Explore(parsed(matches)),
            _ => return None,
        })
    }

    /// The command's argument that may be the path of a trace. The path is empty unless the command
    /// has exactly one such argument.
    fn path(&self) -> &Path {
        match self {
            Command::Replay(options, ..) => options.what.as_ref(),
            Command::Shrink(options, _) if options.what.len() == 1 => options.what[0].as_ref(),
            Command::Shrink(..) => "".as_ref(),
            Command::Export(options) => &options.file,
            Command::Explore(options) => options.what.as_ref(),
        }
    }
}

/// The error for a command line with an option that needs a trace of unchanged code, if its
/// argument is none.
pub fn refusal(matches: &ArgMatches) -> Option<String> {
    let command = Command::of(matches)?;
    let (Command::Replay(_, permission, _) | Command::Shrink(_, permission)) = &command else {
        return None;
    };
    let path = command.path().display();
    let wants_core = matches!(command, Command::Replay(_, _, Debugging { core: Some(_) }));
    if !wants_core && !permission.is_given() {
        None
    } else if let Err(error) = std::fs::metadata(command.path()) {
        Some(format!("{path}: {error}"))
    } else if wants_core {
        Some(format!("`--core` needs the trace of a cluster, and `{path}` is none"))
    } else {
        Some(format!("a command needs a trace of unchanged code, and `{path}` is none"))
    }
}

/// Runs a command line whose command takes a trace, if that trace is of the kind `T`.
pub fn run<T: Show>(matches: &ArgMatches) -> Option<Result<u8, String>> {
    let command = Command::of(matches)?;
    let saved = Saved::<T>::read(command.path())?;
    let noun = T::NOUN;
    let of_steps = match command {
        Command::Replay(..) if !T::HAS_STEPS => &["from", "to"][..],
        _ => &[],
    };
    let (_, own) = matches.subcommand()?;
    if let Some(id) = OF_SCENARIOS.iter().chain(of_steps).find(|id| is_given(own, id)) {
        let option = if *id == "max_states" { "max-transitions" } else { id };
        return Some(Err(format!("`--{option}` does not apply to the trace of a {noun}")));
    }
    signals::watch();
    let given = saved.map(|saved| KeptTrace::own(command.path().to_owned(), saved));
    Some(given.and_then(|given| match &command {
        Command::Replay(options, permission, Debugging { core }) => {
            replay(&given, options, permission, core.as_deref())
        }
        Command::Shrink(options, permission) => shrink(given, options, permission),
        Command::Export(options) => export(&given.saved, options),
        Command::Explore(_) => {
            Err(format!("the explorer can't open the trace of a {noun}: use `export --to html`"))
        }
    }))
}

/// The test that the user allows to run: that of the words after `--`, or else the saved one.
fn permitted<T: Show>(saved: &Saved<T>, permission: &Permission) -> Result<T, String> {
    if !saved.test.is_deterministic() {
        return Err("the run was made in real time, so it can't be repeated".to_owned());
    }
    let command = if permission.confirm_command { None } else { Some(&permission.command[..]) };
    let test = T::with_command(saved, command)?;
    seedbed_supervisor::availability()
        .map_err(|why| format!("no run can be repeated here: {why}"))?;
    Ok(test)
}

/// Finds the programs of `test`, and does some `work` with its driver.
fn with_driver<T: Show, R>(
    test: &T,
    options: Options,
    work: &dyn Fn(&Driver<'_, T>) -> Result<R, Error>,
) -> Result<R, String> {
    let programs = &test.find_programs()?;
    let request =
        &Request { options, shrinking_steps: 0, regressions: "".into(), failures: FAILURES.into() };
    let driver = Driver { test, programs, request, observer: &Terminal(&request.options) };
    work(&driver).map_err(|error| error.message(test.front_end()))
}

fn replay<T: Show>(
    given: &KeptTrace<T>,
    options: &extension::Replay,
    permission: &Permission,
    core: Option<&str>,
) -> Result<u8, String> {
    let saved = &given.saved;
    let node = options.node.as_ref().map(|name| saved.test.node(&saved.trace, name)).transpose()?;
    let selection = Selection { full: options.full, node, from: options.from, to: options.to };
    let show = |test: &T, trace: &Trace<T>, notes: Vec<String>| {
        let forms =
            [(&options.html, Form::Html), (&options.svg, Form::Svg { is_scaled_by_time: false })];
        for (path, form) in forms.iter().filter_map(|(path, form)| Some((path.as_ref()?, *form))) {
            write(path, &test.export(trace, form)?)?;
        }
        if options.json {
            let mut report = trace.verdict.json();
            report["notes"] = json!(notes);
            report["run"] = json!(trace.run);
            output::print_json(&report);
        } else {
            print(test, trace, notes, &selection);
        }
        Ok::<(), String>(())
    };
    if !permission.is_given() {
        let mut notes = saved.test.how_to_permit();
        if core.is_some() {
            return Err(format!("`--core` runs the {}: {}", T::NOUN, notes.join("\n")));
        }
        notes[0].insert_str(
            0,
            &match saved.trace.processor.if_foreign() {
                None => "this is the recorded run. To repeat it, ".to_owned(),
                Some(other) => format!("this run was recorded on {other}. To try similar ones, "),
            },
        );
        return show(&saved.test, &saved.trace, notes).map(|()| NO_VERDICT);
    }
    let test = &permitted(saved, permission)?;
    with_driver(test, Options::default(), &|driver| {
        let mut outcome = driver.find(Task::Replay(given))?;
        driver.add_stacks(&mut outcome)?;
        let trace = outcome.trace.as_ref().expect("a replay has a run");
        let mut notes = outcome.all_notes();
        if let Some(request) = core {
            let words = test.write_core(driver.programs, trace, request, FAILURES.as_ref())?;
            let command = words.map(|word| output::quoted_path(&word)).join(" ");
            notes.push(Note::CoreFile(command).text::<T>());
        }
        show(test, trace, notes)?;
        let status = trace.verdict.status();
        if options.fail_on_violation || status == NO_VERDICT {
            return Ok(status);
        }
        Ok((trace.property() != saved.trace.property()).into())
    })
}

/// Prints one run: its verdict, some notes, the explanation of its violation, and its listing.
fn print<T: Show>(test: &T, trace: &Trace<T>, notes: Vec<String>, selection: &Selection<T::Node>) {
    output::print_heading(&test.heading(trace), &trace.verdict);
    let details = [notes, explanation(test, trace)].concat();
    output::print_text(&Text { details, listing: test.listing(trace, selection) });
}

/// Shrinks the `given` trace, and saves the result.
fn shrink<T: Show>(
    given: KeptTrace<T>,
    options: &Shrink,
    permission: &Permission,
) -> Result<u8, String> {
    if !permission.is_given() {
        let advice = given.saved.test.how_to_permit().join("\n");
        return Err(format!("shrinking runs the {}: {advice}", T::NOUN));
    }
    let out = options.out.clone().unwrap_or_else(|| shrunk_path(&given.path));
    let paths = Paths { trace: Some(&out), page: options.html.as_deref(), default_name: None };
    let jobs = Jobs { jobs: Some(options.jobs) };
    let max_steps = Some(options.max_steps);
    let shared = Options { max_steps, jobs, json: options.json, ..Options::default() };
    let test = &permitted(&given.saved, permission)?;
    let other_files = [test.named_files(), vec![given.path.clone()]].concat();
    output::may_save(paths.trace, paths.page, &other_files)?;
    let outcome = with_driver(test, shared, &|driver| {
        let mut outcome = driver.find(Task::Replay(&given))?;
        driver
            .shrink(&mut outcome)
            .map_err(|why| format!("the run can't be shrunk, because {why}"))?;
        driver.conclude(&mut outcome, paths)?;
        Ok(outcome)
    })?;
    let Outcome { trace: Some(trace), shrinking: Some(shrinking), files: Some(files), .. } =
        outcome
    else {
        unreachable!("the run has been shrunk and saved")
    };
    if options.json {
        output::print_json(&json!({ "shrinking": shrinking, "files": files.json() }));
    } else {
        print(test, &trace, vec![shrinking.line(test.front_end())], &Selection::all(false));
        output::print_files(test, &files);
    }
    Ok(if interrupted() { NO_VERDICT } else { 0 })
}

fn export<T: Show>(Saved { test, trace, .. }: &Saved<T>, options: &Export) -> Result<u8, String> {
    let form = match options.to {
        extension::Form::Html => Form::Html,
        extension::Form::Svg => Form::Svg { is_scaled_by_time: options.scale == Scale::Time },
        extension::Form::Text => Form::Text,
        extension::Form::Shiviz => Form::Shiviz,
        extension::Form::Itf => Form::Itf,
    };
    let text = test.export(trace, form)?;
    match &options.out {
        Some(path) if options.to == extension::Form::Svg => write(path, &(text + "\n"))?,
        Some(path) => write(path, &text)?,
        None => output::print_lines(&[text.trim_end().to_owned()]),
    }
    Ok(0)
}
