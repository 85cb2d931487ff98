//! Mutation testing of the included protocols: which one-line mistakes does no scenario notice?
//!
//! For each folder of `models`, the command builds one program with all mutants, and runs the
//! correct scenarios on each mutant. It fails if a mutant is neither killed nor explained.
//! `docs/internals/adding-protocols.md` describes its use.

mod campaign;
mod mutant;
mod program;
mod reasons;
mod rewrite;
mod sources;
mod store;
mod syntax;
mod trial;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use clap::Parser;

use campaign::Counts;
use mutant::Mutant;
use sources::Source;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// Finds the one-line mistakes in protocols that no correct scenario notices. Run it in the root of
/// the repository.
#[derive(Parser)]
#[command(name = "cargo mutate", bin_name = "cargo mutate")]
struct Arguments {
    /// The folders or files to mutate, such as `models/locks`; by default all.
    paths: Vec<PathBuf>,
    /// Tests only the mutants whose `file:line name` contains one of these texts.
    #[arg(long, value_name = "TEXT")]
    only: Vec<String>,
    /// Leaves out the mutants that were killed in the last run, even if the code has changed since.
    #[arg(long)]
    alive: bool,
    /// Also tests the explained mutants, to find reasons that are no longer needed.
    #[arg(long)]
    recheck: bool,
    /// Runs only the scenarios whose names begin with one of these texts.
    #[arg(long, value_name = "PREFIX", value_delimiter = ',')]
    scenarios: Vec<String>,
    /// Gives up on a mutant after about this many transitions and events.
    #[arg(long, value_name = "N")]
    max_steps: Option<usize>,
    /// The number of tests that run at the same time.
    #[arg(long, default_value_t = std::thread::available_parallelism().map_or(1, usize::from))]
    jobs: usize,
    /// Lists the mutants, and builds nothing.
    #[arg(long)]
    list: bool,
    /// Runs this `seedbed` command in the mutated program instead. The environment variable MUTANT
    /// selects a mutant by its number.
    #[arg(last = true)]
    command: Vec<String>,
}

impl Arguments {
    fn steps_max(&self) -> usize {
        self.max_steps.unwrap_or(usize::MAX)
    }

    fn selects_folder(&self, folder: &Path) -> bool {
        let is_related = |path: &PathBuf| path.starts_with(folder) || folder.starts_with(path);
        self.paths.is_empty() || self.paths.iter().any(is_related)
    }

    fn selects(&self, mutant: &Mutant) -> bool {
        let (file, label) = (Path::new(MODELS).join(&mutant.file), mutant.to_string());
        (self.paths.is_empty() || self.paths.iter().any(|path| file.starts_with(path)))
            && (self.only.is_empty() || self.only.iter().any(|text| label.contains(text)))
    }
}

const MODELS: &str = "models";

/// The folders of protocols. loom tests the primitives in `local`.
fn folders(sources: &[Source]) -> Vec<String> {
    let modules = sources.iter().filter(|source| source.path.ends_with("mod.rs"));
    let folders = modules.filter_map(|source| source.path.parent()?.to_str());
    folders.filter(|folder| *folder != "local").map(str::to_owned).collect()
}

fn main() -> ExitCode {
    run(&Arguments::parse()).unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::from(2)
    })
}

fn run(arguments: &Arguments) -> Result<ExitCode> {
    let models = Path::new(MODELS);
    for path in arguments.paths.iter().map(PathBuf::as_path).chain([models]) {
        if !path.starts_with(models) || !path.exists() {
            let path = path.display();
            return Err(format!(
                "{path} is not in `{MODELS}`, or this is not the repository's root"
            )
            .into());
        }
    }
    let sources = sources::read(models)?;
    let mut folders = folders(&sources);
    folders.retain(|folder| arguments.selects_folder(&models.join(folder)));
    if folders.is_empty() || folders.len() > 1 && !arguments.command.is_empty() {
        return Err("name a folder of protocols, such as `models/locks`".into());
    }
    let functions = sources::protocol_functions(&sources);
    let (mut rows, mut selected, mut has_stale) = (Vec::new(), 0, false);
    for folder in &folders {
        if arguments.list {
            let files = program::mutate(&sources, &functions, folder, &BTreeSet::new());
            let mutants = files.iter().flat_map(|file| &file.mutants);
            for mutant in mutants.filter(|mutant| arguments.selects(mutant)) {
                println!("{:>6} {mutant}", mutant.number);
            }
            continue;
        }
        let work = std::path::absolute("target/mutants")?.join(folder);
        let program = program::build(&sources, &functions, folder, &work)?;
        if !arguments.command.is_empty() {
            let status = Command::new(&program.executable).args(&arguments.command).status()?;
            return Ok(ExitCode::from(status.code().map_or(2, |code| code as u8)));
        }
        let explained = reasons::explained(models, &sources, folder)?;
        for key in reasons::stale(&explained, &program.mutants) {
            println!("stale     {key}\n    is no mutant; delete its line in the .mutants file");
            has_stale = true;
        }
        let chosen =
            Vec::from_iter(program.mutants.iter().filter(|mutant| arguments.selects(mutant)));
        selected += chosen.len();
        rows.push((
            folder.as_str(),
            campaign::run(arguments, &program, &chosen, &explained, &work)?,
        ));
    }
    if !arguments.list {
        if selected == 0 {
            return Err("no mutant is selected; `--list` shows them".into());
        }
        print_table(&rows);
    }
    let fails = has_stale || rows.iter().any(|(_, counts)| counts.unexplained > 0);
    Ok(if fails { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

fn print_table(rows: &[(&str, Counts)]) {
    let print = |name: &str, Counts { killed, explained, unexplained }| {
        let all = killed + explained + unexplained;
        println!("| {name} | {all} | {killed} | {explained} | {unexplained} |");
    };
    println!("\n| folder | mutants | killed | explained | unexplained |\n|---|--:|--:|--:|--:|");
    let mut total = Counts::default();
    for (folder, counts) in rows {
        print(folder, *counts);
        total.killed += counts.killed;
        total.explained += counts.explained;
        total.unexplained += counts.unexplained;
    }
    if rows.len() > 1 {
        print("all", total);
    }
}
