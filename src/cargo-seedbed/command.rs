//! `seedbed stress`: one command as one test.

use std::path::Path;

use seedbed_programs::harness::executable::refuse_foreign;
use seedbed_programs::harness::text::quoted;
use seedbed_support::corpus::default_corpus;
use seedbed_support::output::FAILURES;
use seedbed_support::parse::ENDLESS;
use seedbed_support::shards::seeds_of;

use crate::case::{Case, Harness, Id, Invocation};
use crate::options::{CommandLine, Options, Shard};
use crate::suite::{self, Suite};
use crate::traces::Saved;

/// The subfolder of the regression traces that has those of commands.
const SUBFOLDER: &str = "commands";
/// The number of seeds into which shards divide a range without an end.
const SHARDED_SEEDS: u64 = 1_000_000_000;

#[derive(clap::Args)]
pub struct Stress {
    /// The test and its arguments. It passes if it exits with 0
    #[arg(last = true, required = true)]
    command: Vec<String>,
    #[command(flatten)]
    options: Options,
}

/// The `options` with the seeds of their shard.
fn of_shard(options: &Options) -> Result<Options, String> {
    let Some(Shard { index, count }) = options.shard else { return Ok(options.clone()) };
    let mut all = options.seeds();
    if all.end == ENDLESS {
        all.end = all.start.saturating_add(SHARDED_SEEDS);
    }
    if count as u64 > all.end - all.start {
        return Err(format!("{count} shards are too many for the seeds {all:?}"));
    }
    let (seeds, budget) = (Some(seeds_of(index, count, &all)), options.budget());
    Ok(Options { seeds, budget, shard: None, ..options.clone() })
}

/// Runs the command, and returns the exit status. `words` is the whole command line.
pub fn run(Stress { command, options }: &Stress, words: &[String]) -> Result<u8, String> {
    options.clear_junit();
    options.check()?;
    let invocation = Invocation::of(command)?;
    let program = which::which(&invocation.program)
        .map_err(|_| format!("{} is not found, or is not executable", quoted(&command[..1])))?;
    refuse_foreign(&quoted(&command[..1]), &program)?;
    let folder = invocation.folder.as_path();
    let checkout = folder.ancestors().find(|it| it.join(".git").exists());
    let case = Case {
        id: Id { binary: quoted(command), name: None },
        harness: Harness::Unknown,
        private_folders: checkout.into_iter().chain([folder]).map(Path::to_owned).collect(),
        build_folders: Vec::new(),
        regressions: options.regressions.clone().unwrap_or(default_corpus().join(SUBFOLDER)),
        failures: FAILURES.into(),
        invocation,
    };
    // The user may have changed the command since.
    let given = suite::given_trace(options)?.map(|saved| Saved { test: case.id.clone(), ..saved });
    let first = words.iter().skip(1).take_while(|word| *word != "stress").count() + 2;
    let suite = Suite {
        regressions: [case.regressions.clone()].into(),
        cases: vec![case],
        ..Suite::default()
    };
    let mut options = of_shard(options)?;
    options.obey_test_threads(&suite.cases[0].invocation)?;
    suite::watch_signals();
    suite.run(given, &options, &CommandLine::split(words, first))
}
