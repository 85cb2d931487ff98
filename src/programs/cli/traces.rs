//! `seedbed replay`, `shrink` and `export` for the traces of `test`.

use std::path::Path;

use clap::ArgMatches;
use seedbed::cli::extension::{self, Explore, Export, Form, Shrink};
use seedbed::trace::svg::Scale;
use seedbed_support::interrupt::interrupted;
use seedbed_support::output::shrunk_path;
use serde_json::json;

use super::kinds::Kind;
use super::options::{Debugging, Permission, is_given};
use super::{output, parsed, signals};
use crate::harness::replay::{Replay, run_again};
use crate::harness::show::{Files, Selection, Text, explanation};
use crate::harness::shrink::{self, Budget};
use crate::harness::store::{Saved, write};
use crate::harness::test::Trace;
use crate::harness::verdict::NO_VERDICT;
use crate::{clusters, maelstrom};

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

/// Runs the built-in command `name` if its argument is a trace of `test`.
pub fn run(name: &str, matches: &ArgMatches) -> Option<Result<u8, String>> {
    let command = match name {
        "replay" => Command::Replay(parsed(matches), parsed(matches), parsed(matches)),
        "shrink" => Command::Shrink(parsed(matches), parsed(matches)),
        "export" => Command::Export(parsed(matches)),
        "explore" => Command::Explore(parsed(matches)),
        _ => return None,
    };
    let refusal = || {
        let (Command::Replay(_, permission, _) | Command::Shrink(_, permission)) = &command else {
            return None;
        };
        let path = command.path().display();
        let wants_core = matches!(command, Command::Replay(_, _, Debugging { core: Some(_) }));
        if (wants_core || permission.is_given())
            && let Err(error) = std::fs::metadata(command.path())
        {
            return Some(Err(format!("{path}: {error}")));
        }
        if wants_core {
            return Some(Err(format!(
                "`--core` needs the trace of a cluster, and `{path}` is none"
            )));
        }
        let message = format!("a command needs a trace of `test`, and `{path}` is none");
        permission.is_given().then_some(Err(message))
    };
    run_as::<clusters::Test>(&command, matches)
        .or_else(|| run_as::<maelstrom::Test>(&command, matches))
        .or_else(refusal)
}

/// Runs a command if its argument is a trace of the kind `T`.
fn run_as<T: Kind>(command: &Command, matches: &ArgMatches) -> Option<Result<u8, String>> {
    let (saved, noun) = (Saved::<T>::read(command.path())?, T::NOUN);
    let of_steps = match command {
        Command::Replay(..) if !T::HAS_STEPS => &["from", "to"][..],
        _ => &[],
    };
    if let Some(id) = OF_SCENARIOS.iter().chain(of_steps).find(|id| is_given(matches, id)) {
        let option = if *id == "max_states" { "max-transitions" } else { id };
        return Some(Err(format!("`--{option}` does not apply to the trace of a {noun}")));
    }
    signals::watch();
    Some(saved.and_then(|saved| match command {
        Command::Replay(options, permission, Debugging { core }) => {
            replay(&saved, options, permission, core.as_deref())
        }
        Command::Shrink(options, permission) => {
            let out = options.out.clone().unwrap_or_else(|| shrunk_path(command.path()));
            shrink(&saved, [command.path(), &out], options, permission)
        }
        Command::Export(options) => export(&saved, options),
        Command::Explore(_) => {
            Err(format!("the explorer can't open the trace of a {noun}: use `export --to html`"))
        }
    }))
}

/// The test that the words after `--` name, if there are any, and the programs of that test or
/// else of the saved one.
fn permitted<T: Kind>(
    saved: &Saved<T>,
    Permission { command, .. }: &Permission,
) -> Result<(Option<T>, T::Programs), String> {
    if !saved.test.is_deterministic() {
        return Err("the run was made in real time, so it can't be repeated".to_owned());
    }
    let named = (!command.is_empty()).then(|| T::with_command(saved, command)).transpose()?;
    seedbed_supervisor::availability()
        .map_err(|why| format!("no run can be repeated here: {why}"))?;
    let programs = named.as_ref().unwrap_or(&saved.test).find_programs()?;
    Ok((named, programs))
}

fn replay<T: Kind>(
    saved: &Saved<T>,
    options: &extension::Replay,
    permission: &Permission,
    core: Option<&str>,
) -> Result<u8, String> {
    let node = options.node.as_ref().map(|name| saved.test.node(&saved.trace, name)).transpose()?;
    let selection = Selection { full: options.full, node, from: options.from, to: options.to };
    let show = |test: &T, trace: &Trace<T>, notes: Vec<String>| {
        let forms = [(&options.html, Form::Html), (&options.svg, Form::Svg)];
        for (path, form) in forms.iter().filter_map(|(path, form)| Some((path.as_ref()?, *form))) {
            write(path, &test.export(trace, form, Scale::Step)?)?;
        }
        if options.json {
            let mut report = trace.verdict.json();
            report["notes"] = json!(notes);
            report["run"] = json!(trace.run);
            output::print_json(&report);
        } else {
            print(test, trace, notes, &selection);
        }
        Ok(())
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
    let (named, programs) = permitted(saved, permission)?;
    let test = named.as_ref().unwrap_or(&saved.test);
    let Replay { trace, mut notes, status } = Replay::of(saved, test, &programs)?;
    if let Some(request) = core {
        let words = test.core(&programs, &trace, request)?.map(|word| output::quoted_path(&word));
        notes.push(format!("to open the core file, run: {}", words.join(" ")));
    }
    show(test, &trace, notes).map(|()| status)
}

/// Prints one run: its verdict, some notes, the explanation of its violation, and its listing.
fn print<T: Kind>(test: &T, trace: &Trace<T>, notes: Vec<String>, selection: &Selection<T::Node>) {
    output::print_heading(&test.heading(trace), &trace.verdict);
    let details = [notes, explanation(test, trace)].concat();
    output::print_text(&Text { details, listing: test.listing(trace, selection) });
}

/// Shrinks the trace that was saved at `input`, and saves the result at `out`.
fn shrink<T: Kind>(
    saved: &Saved<T>,
    [input, out]: [&Path; 2],
    options: &Shrink,
    permission: &Permission,
) -> Result<u8, String> {
    if !permission.is_given() {
        let advice = saved.test.how_to_permit().join("\n");
        return Err(format!("shrinking runs the {}: {advice}", T::NOUN));
    }
    let (named, programs) = permitted(saved, permission)?;
    let test = named.as_ref().unwrap_or(&saved.test);
    let page = options.html.as_deref();
    output::may_save(Some(out), page, &[test.named_files(), vec![input.to_owned()]].concat())?;
    let mut trace = match saved.trace.processor.if_foreign() {
        None => run_again(test, &programs, &saved.trace)?,
        Some(_) => Replay::of(saved, test, &programs)?.trace,
    };
    let progress = output::shrinking_progress(options.json);
    let budget = Budget { steps: options.max_steps, jobs: options.jobs, progress: &progress };
    let shrinking = shrink::shrink(test, &programs, &mut trace, budget)
        .map_err(|why| format!("the run can't be shrunk, because {why}"))?;
    drop(progress);
    trace.add_stacks(test, &programs);
    let files = Files::save(test, &programs, &trace, out, page)?;
    if options.json {
        output::print_json(&json!({ "shrinking": shrinking, "files": files.json() }));
    } else {
        print(test, &trace, vec![shrinking.to_string()], &Selection::all(false));
        output::print_files(test, &files);
    }
    Ok(if interrupted() { NO_VERDICT } else { 0 })
}

fn export<T: Kind>(Saved { test, trace, .. }: &Saved<T>, options: &Export) -> Result<u8, String> {
    let text = test.export(trace, options.to, options.scale)?;
    match &options.out {
        Some(path) if options.to == Form::Svg => write(path, &(text + "\n"))?,
        Some(path) => write(path, &text)?,
        None => output::print_lines(&[text.trim_end().to_owned()]),
    }
    Ok(0)
}
