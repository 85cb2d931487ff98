//! The options that both commands have, and how they are told from those of cargo.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Command};
use seedbed_programs::harness::text::shell_line;
use seedbed_support::parse::{
    ENDLESS, parse_duration, parse_open_seeds, parse_size, parse_threads,
};

use crate::case::Invocation;

/// The seeds of a test, unless an option says otherwise.
pub const SEEDS: Range<u64> = 0..100;
/// The time after which a test starts none of these default seeds any more.
pub const BUDGET: Duration = Duration::from_secs(10);
/// The options that a printed command repeats, because a run or its keeping depends on them.
const REPEATED: [&str; 4] = ["cpu-limit", "max-calls", "memory", "regressions"];

#[derive(Args, Clone)]
pub struct Options {
    /// The seeds of each test: a range such as 0..1000, or one seed. By default, up to 100 run for
    /// at most 10 seconds
    #[arg(long, value_name = "A..B", value_parser = parse_open_seeds, help_heading = "Seeds")]
    pub seeds: Option<Range<u64>>,
    /// Starts further seeds of each test for this long, such as 60s
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_duration)]
    #[arg(help_heading = "Seeds")]
    pub budget: Option<Duration>,
    /// Runs only part I of N, counted from 0: of cargo's tests, or of one command's seeds
    #[arg(long, value_name = "I/N", value_parser = Shard::parse, help_heading = "Seeds")]
    pub shard: Option<Shard>,
    /// The number of runs at a time. The default is RUST_TEST_THREADS, or the number of cores
    #[arg(long, value_name = "N", value_parser = parse_threads, help_heading = "Seeds")]
    pub test_threads: Option<usize>,
    /// Runs no test outside the simulation. Native runs are not isolated
    #[arg(long, help_heading = "Seeds")]
    pub no_native: bool,
    /// Repeats the failure in this trace, and runs nothing else
    #[arg(long, value_name = "TRACE", help_heading = "Failures")]
    #[arg(conflicts_with_all = ["seeds", "budget", "shard"])]
    pub replay: Option<PathBuf>,
    /// Opens the replayed failure in gdb
    #[arg(long, requires = "replay", help_heading = "Failures")]
    pub debug: bool,
    /// Keeps the failure of each flaky test as a regression trace, which later runs replay first
    #[arg(long, help_heading = "Failures")]
    pub keep: bool,
    /// The folder of the regression traces. The default is in reports/regressions
    #[arg(long, value_name = "FOLDER", help_heading = "Failures")]
    pub regressions: Option<PathBuf>,
    #[command(flatten)]
    pub limits: Limits,
    /// Prints one JSON object
    #[arg(long, help_heading = "Output")]
    pub json: bool,
    /// Writes the results as JUnit XML
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub junit: Option<PathBuf>,
}

/// What one simulated run may use.
#[derive(Args, Clone, Copy)]
#[command(next_help_heading = "Limits of one run")]
pub struct Limits {
    /// The system calls beyond which a test is too long for simulation
    #[arg(long, value_name = "N", default_value_t = 1_000_000)]
    pub max_calls: u64,
    /// The CPU time for which a test may compute without waiting
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = parse_duration)]
    pub cpu_limit: Duration,
    /// The memory that a test may use
    #[arg(long, value_name = "SIZE", default_value = "2G", value_parser = parse_size)]
    pub memory: u64,
}

/// One of several parts of a job.
#[derive(Clone, Copy)]
pub struct Shard {
    pub index: usize,
    pub count: usize,
}

impl Shard {
    fn parse(text: &str) -> Result<Shard, String> {
        match text
            .split_once('/')
            .map(|(index, count)| (index.parse::<u16>(), count.parse::<u16>()))
        {
            Some((Ok(index), Ok(count))) if index < count => {
                Ok(Shard { index: index.into(), count: count.into() })
            }
            _ => Err("shards are numbered from 0, so the four of a job are 0/4 to 3/4".to_owned()),
        }
    }
}

impl Options {
    pub fn seeds(&self) -> Range<u64> {
        self.seeds.clone().unwrap_or(if self.budget.is_some() { 0..ENDLESS } else { SEEDS })
    }

    /// The time after which a test starts no further seed.
    pub fn budget(&self) -> Option<Duration> {
        self.budget.or(self.seeds.is_none().then_some(BUDGET))
    }

    pub fn jobs(&self) -> usize {
        self.test_threads.unwrap_or(std::thread::available_parallelism().map_or(1, usize::from))
    }

    /// Takes the number of jobs from `RUST_TEST_THREADS` of `test`, unless an option has set it.
    pub fn obey_test_threads(&mut self, test: &Invocation) -> Result<(), String> {
        if self.test_threads.is_none()
            && let Some(value) = test.variable("RUST_TEST_THREADS")
        {
            let wrong = |reason| format!("RUST_TEST_THREADS={value}: {reason}");
            self.test_threads = Some(parse_threads(value).map_err(wrong)?);
        }
        Ok(())
    }

    /// Empties the JUnit file, so that CI finds no results of an earlier run after an error.
    pub fn clear_junit(&self) {
        if let Some(path) = self.junit.as_ref().filter(|path| path.is_file()) {
            // This keeps a log to which `/dev/stdout` leads.
            let _ = seedbed_support::files::write(path, &|_| Ok(()));
        }
    }

    /// Refuses, before any work, what could not be done.
    pub fn check(&self) -> Result<(), String> {
        if self.seeds().end == ENDLESS && self.budget.is_none() {
            return Err("a range of seeds without an end needs `--for`".to_owned());
        } else if let Some(folder) =
            self.regressions.as_ref().filter(|it| !it.is_dir() && !self.keep)
        {
            return Err(format!("`--regressions {}`: there is no such folder", folder.display()));
        } else if let Some(path) = self.junit.as_ref().filter(|path| !lacks_folder(path)) {
            seedbed_support::files::check(path)
                .map_err(|why| seedbed_support::output::unwritable(path, &why))?;
        }
        seedbed_supervisor::availability()
            .map_err(|why| format!("no test can be simulated here: {why}"))
    }
}

/// Whether the folder of `path` is yet to be made, as `target/seedbed` is in a new checkout.
fn lacks_folder(path: &Path) -> bool {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    folder.is_some_and(|folder| folder.try_exists().is_ok_and(|exists| !exists))
}

/// The words of a command line, by whom they are for.
#[derive(Default)]
pub struct CommandLine {
    /// The words up to the subcommand, and the options in `REPEATED`.
    start: Vec<String>,
    /// The [`Options`].
    pub own: Vec<String>,
    /// The other words before `--`.
    pub of_cargo: Vec<String>,
    /// The words from `--` on.
    pub rest: Vec<String>,
}

impl CommandLine {
    /// Divides `words`, of which the arguments begin at the index `first`.
    pub fn split(words: &[String], first: usize) -> CommandLine {
        let mut options = Options::augment_args(Command::new("any"));
        options.build();
        let mut line = CommandLine { start: words[..first].to_vec(), ..CommandLine::default() };
        let mut rest = &words[first..];
        while let Some(word) = rest.first().filter(|word| *word != "--") {
            let long = word.strip_prefix("--").and_then(|it| it.split('=').next());
            let long = if word == "-h" { "help" } else { long.unwrap_or_default() };
            let own = options.get_arguments().find(|option| option.get_long() == Some(long));
            let has_value =
                own.is_some_and(|it| it.get_action().takes_values()) && !word.contains('=');
            let taken;
            (taken, rest) = rest.split_at(rest.len().min(1 + usize::from(has_value)));
            let list = if own.is_some() { &mut line.own } else { &mut line.of_cargo };
            list.extend_from_slice(taken);
            line.start.extend(taken.iter().filter(|_| REPEATED.contains(&long)).cloned());
        }
        CommandLine { rest: rest.to_vec(), ..line }
    }

    /// The values of cargo's option `name`, and cargo's other words.
    pub fn cargo_option(&self, name: &str) -> (Vec<&str>, Vec<&str>) {
        let mut values = Vec::new();
        let mut others = Vec::new();
        let mut words = self.of_cargo.iter().map(String::as_str);
        while let Some(word) = words.next() {
            match word.split_once('=') {
                Some((option, value)) if option == name => values.push(value),
                _ if word == name => values.extend(words.next()),
                _ => others.push(word),
            }
        }
        (values, others)
    }

    /// The shell command for the same tests, with these `options` in the place of the user's.
    pub fn with(&self, options: &[&str]) -> String {
        let options = Vec::from_iter(options.iter().map(|word| word.to_string()));
        shell_line(&[&self.start[..], &self.of_cargo, &options, &self.rest].concat())
    }
}
