//! The two commands: `cargo seedbed test`, and `seedbed stress` for one command as one test.

use clap::{Arg, ArgMatches, Command};
use seedbed_programs::harness::text::excerpt;
use seedbed_support::parse::ENDLESS;
use seedbed_support::shards::seeds_of;

use crate::budget::TEST_TIME;
use crate::cargo::{self, Found};
use crate::case::{Case, Suite};
use crate::options::{CommandLine, Options};
use crate::{console, suite, traces};

/// The id of the argument of `stress` that has the test.
const COMMAND: &str = "command";
/// The number of seeds into which shards divide a range without an end.
const SHARDED_SEEDS: u64 = 1_000_000_000;

/// Adds its arguments to the command `stress`.
pub fn augment_stress(command: Command) -> Command {
    let help = "The test and its arguments. It passes if it exits with 0";
    let test = Arg::new(COMMAND).value_name("COMMAND").help(help);
    Options::augment(command.arg(test.num_args(1..).last(true).required(true)))
}

/// Gives the `options` the seeds of their shard.
fn take_shard(options: &mut Options) -> Result<(), String> {
    let Some((index, count)) = options.shared.shard.take() else { return Ok(()) };
    let mut all = options.shared.all_seeds();
    if all.end == ENDLESS {
        all.end = all.start.saturating_add(SHARDED_SEEDS);
    }
    if count as u64 > all.end - all.start {
        return Err(format!("{count} shards are too many for the seeds {all:?}"));
    }
    options.shared.budget = options.shared.budget_or(TEST_TIME);
    options.shared.seeds = Some(seeds_of(index, count, &all));
    options.has_seeds_of_shard = true;
    Ok(())
}

/// Runs `stress`, and returns the exit status. `words` is the whole command line.
pub fn stress(matches: &ArgMatches, words: &[String]) -> Result<u8, String> {
    let mut options = Options::of(matches);
    options.clear_junit();
    options.check()?;
    let command =
        Vec::from_iter(matches.get_many::<String>(COMMAND).into_iter().flatten().cloned());
    let mut case = Case::of_command(&command)?;
    case.regressions = options.shared.regressions.clone().unwrap_or(case.regressions);
    let given = options.replay.as_deref().map(traces::given).transpose()?;
    take_shard(&mut options)?;
    options.obey_test_threads(&case.invocation)?;
    let regressions = [case.regressions.clone()].into();
    let suite = Suite { regressions, cases: vec![case], ..Suite::default() };
    let first = words.iter().skip(1).take_while(|word| *word != "stress").count() + 2;
    suite::watch_signals();
    suite.run(given, &options, &CommandLine::split(words, first, Options::augment))
}

/// Builds and runs the tests of a workspace, and returns the exit status.
pub fn test(mut options: Options, line: &CommandLine) -> Result<u8, String> {
    let has = |option: &str| line.of_cargo.iter().any(|word| word == option);
    if has("--doc") {
        return Err("documentation tests are not simulated: run `cargo test --doc`".to_owned());
    }
    if !has("--no-run") && !line.rest.iter().any(|word| word == "--list") {
        options.clear_junit();
    }
    options.check()?;
    let given = options.replay.as_deref().map(traces::given).transpose()?;
    let artifacts = cargo::build(line)?;
    if has("--no-run") {
        return Ok(0);
    }
    suite::watch_signals();
    let Found { suite, selection, first } = cargo::find(&artifacts, line, &options)?;
    options.shared.jobs.jobs = options.shared.jobs.jobs.or(selection.test_threads);
    first.iter().try_for_each(|invocation| options.obey_test_threads(invocation))?;
    if selection.list {
        let tests = suite.cases.iter().filter(|case| !case.id.is_together);
        let names = tests.map(|case| excerpt(&case.id.to_string(), usize::MAX));
        console::print(&Vec::from_iter(names));
        return Ok(0);
    }
    suite.run(given, &options, line)
}
