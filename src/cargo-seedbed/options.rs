//! The options that both commands have, and how they are told from those of cargo.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use seedbed_programs::harness::date::Date;
use seedbed_programs::harness::delays::DEFAULT_BOUND;
use seedbed_programs::harness::junit;
use seedbed_programs::harness::options;
use seedbed_programs::harness::options::table::{self, Values};
use seedbed_programs::harness::text::shell_line;
use seedbed_programs::harness::time::{MILLISECOND, SECOND, Time};
use seedbed_support::parse::{ENDLESS, parse_duration};
use serde::{Deserialize, Serialize};

use crate::case::Invocation;

/// The values that `--max-delay` may have.
const MAX_DELAYS: RangeInclusive<Time> = MILLISECOND..=10 * SECOND;
/// The options that a printed command repeats, because a run or its keeping depends on them.
const REPEATED: [&str; 4] = ["cpu-limit", "max-calls", "memory", "regressions"];

const TOGETHER: &str = "together";
const NO_TOGETHER: &str = "no-together";

const WHAT_VARIES: &str = "What seeds vary";
/// The headings of the help, each with the ids of its options.
const HEADINGS: [(&str, &[&str]); 5] = [
    ("Seeds", &["seeds", "budget", "shard", "jobs", "no_native"]),
    (WHAT_VARIES, &["max_delay", "date"]),
    ("Failures", &["replay", "debug", "keep", "regressions", "no_shrink", "max_steps"]),
    ("Limits of one run", &["max_calls", "cpu-limit", "memory"]),
    ("Output", &["verbose", "json", "junit"]),
];

/// The help of those shared options that these commands word in their own way.
const HELP: [(&str, &str); 9] = [
    (
        "seeds",
        "The seeds of each test: a range such as 0..1000, or one seed. By default, a test gets up \
         to 100, and all tests share one budget of time",
    ),
    ("budget", "Starts further seeds of each test for this long, such as 60s"),
    (
        "shard",
        "Runs only part I of N, counted from 0: of cargo's tests, or of one command's seeds. With \
         N alone, I comes from `JOB_COMPLETION_INDEX` or `SLURM_ARRAY_TASK_ID`",
    ),
    (
        "jobs",
        "The number of runs at a time. The default is RUST_TEST_THREADS, or the number of cores",
    ),
    (
        "keep",
        "Keeps the failure of each flaky test as a regression trace, which later runs replay first",
    ),
    ("regressions", "The folder of the regression traces. The default is in reports/regressions"),
    ("max_steps", "The maximum number of system calls of all runs that shrinking tries"),
    ("cpu-limit", "The CPU time for which a test may compute without waiting"),
    ("memory", "The memory that a test may use"),
];

#[derive(Args, Clone, Default)]
pub struct Options {
    #[command(flatten)]
    pub shared: options::Options,
    /// Runs no test outside the simulation. Native runs are not isolated
    #[arg(long)]
    pub no_native: bool,
    /// The time by which a slow machine may delay a run, from 1ms to 10s. A test that fails only
    /// under a longer delay passes [default: 25ms]
    #[arg(long, value_name = "TIME", value_parser = parse_max_delay, conflicts_with = "replay")]
    pub max_delay: Option<Time>,
    /// The date of the simulated clock, such as 2030-01-31 [default: 2023-11-14T22:13:20Z]
    #[arg(long, value_name = "DATE", value_parser = parse_date, conflicts_with = "replay")]
    pub date: Option<Date>,
    /// Whether the tests of each binary also run together, if the user has said so.
    #[arg(skip)]
    pub together: Option<bool>,
    /// Shows all output and all frames of a failure, even if an earlier one has the same cause
    #[arg(long)]
    pub verbose: bool,
    /// Repeats the failure in this trace, and runs nothing else
    #[arg(long, value_name = "TRACE", conflicts_with_all = ["seeds", "budget", "shard"])]
    pub replay: Option<PathBuf>,
    /// Opens the replayed failure in gdb
    #[arg(long, requires = "replay")]
    pub debug: bool,
    #[command(flatten)]
    pub limits: Limits,
    /// Whether the seeds are the part of one shard, and not those that the user has written.
    #[arg(skip)]
    pub has_seeds_of_shard: bool,
}

/// The user's settings for the draws of seeds.
#[derive(Clone, Copy)]
pub struct Variation {
    pub date: Date,
    /// The time that the delays and the preemptions of one run may take together.
    pub max_delay: Time,
}

impl Default for Variation {
    fn default() -> Variation {
        Options::default().variation()
    }
}

fn parse_max_delay(text: &str) -> Result<Time, String> {
    let time = parse_duration(text).ok().map(|duration| duration.as_micros() as Time);
    time.filter(|it| MAX_DELAYS.contains(it)).ok_or("it must be from 1ms to 10s".to_owned())
}

fn parse_date(text: &str) -> Result<Date, String> {
    Date::parse(text).map_err(|reason| format!("it {reason}"))
}

// What one simulated run may use.
#[derive(Args, Clone, Copy, Serialize, Deserialize)]
pub struct Limits {
    /// The system calls beyond which a test is too long for simulation
    #[arg(long, value_name = "N", default_value_t = Limits::default().max_calls)]
    pub max_calls: u64,
    #[arg(skip)]
    pub cpu_limit: Duration,
    #[arg(skip)]
    pub memory: u64,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { max_calls: 1_000_000, cpu_limit: Duration::from_secs(30), memory: 2 << 30 }
    }
}

impl Options {
    /// Adds these options to the command `stress`.
    pub fn augment(command: Command) -> Command {
        let mut command = Options::augment_args(command).args([
            table::CPU_LIMIT.argument().default_value("30s"),
            table::MEMORY.argument().default_value("2G"),
        ]);
        for (id, help) in HELP {
            command = command.mut_arg(id, |option| option.help(help).long_help(None));
        }
        let grouped =
            HEADINGS.iter().flat_map(|(title, ids)| ids.iter().map(move |id| (*title, *id)));
        for (place, (title, id)) in grouped.enumerate() {
            command = command.mut_arg(id, |option| option.help_heading(title).display_order(place));
        }
        command
    }

    /// Adds these options to `cargo seedbed test`, where `--jobs` is cargo's.
    pub fn augment_for_cargo(command: Command) -> Command {
        let renamed =
            |option: Arg| option.long("test-threads").short(None).alias(None).alias("threads");
        let flag =
            |name| Arg::new(name).long(name).action(ArgAction::SetTrue).help_heading(WHAT_VARIES);
        let together = flag(TOGETHER).help(
            "Also runs the tests of each binary together in one process, as `cargo test` does. \
             This is the default unless nextest is configured",
        );
        let no_together =
            flag(NO_TOGETHER).overrides_with(TOGETHER).help("Runs each test only by itself");
        Options::augment(command).mut_arg("jobs", renamed).args([together, no_together])
    }

    /// The options of a command line that clap has accepted.
    pub fn of(matches: &ArgMatches) -> Options {
        let mut options =
            Options::from_arg_matches(matches).expect("clap has checked the arguments");
        let limits = Values::of(matches, table::LIMITS).limits;
        options.limits.cpu_limit = limits.cpu_max;
        options.limits.memory = limits.memory_max;
        for (name, value) in [(TOGETHER, true), (NO_TOGETHER, false)] {
            if matches!(matches.try_get_one(name), Ok(Some(true))) {
                options.together = Some(value);
            }
        }
        options
    }

    pub fn date(&self) -> Date {
        self.date.unwrap_or_default()
    }

    /// What the seeds of each test may vary.
    pub fn variation(&self) -> Variation {
        Variation { date: self.date(), max_delay: self.max_delay.unwrap_or(DEFAULT_BOUND) }
    }

    /// Takes the number of jobs from `RUST_TEST_THREADS` of `test`, unless an option has set it.
    pub fn obey_test_threads(&mut self, test: &Invocation) -> Result<(), String> {
        if self.shared.jobs.jobs.is_none() {
            self.shared.jobs.jobs = test.test_threads()?;
        }
        Ok(())
    }

    /// Empties the JUnit file.
    pub fn clear_junit(&self) {
        self.shared.junit.as_deref().inspect(|path| junit::clear(path));
    }

    /// Refuses, before any work, what could not be done.
    pub fn check(&self) -> Result<(), String> {
        let shared = &self.shared;
        if shared.all_seeds().end == ENDLESS && shared.budget.is_none() {
            return Err("a range of seeds without an end needs `--for`".to_owned());
        } else if let Some(folder) = shared.regressions.as_ref().filter(|it| !it.is_dir())
            && !shared.keep
        {
            return Err(format!("`--regressions {}`: there is no such folder", folder.display()));
        }
        shared.junit.as_deref().map(junit::check).transpose()?;
        seedbed_supervisor::availability()
            .map_err(|why| format!("no test can be simulated here: {why}"))
    }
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

/// Whether the `word` of a command line is `option`. `long` is its name after two hyphens, if any.
fn is_named(option: &Arg, word: &str, long: &str) -> bool {
    let mut names = option.get_all_aliases().into_iter().flatten().chain(option.get_long());
    names.any(|name| name == long)
        || option.get_short().is_some_and(|short| word.starts_with(&format!("-{short}")))
}

impl CommandLine {
    /// Divides `words`, of which the arguments begin at the index `first`. `augment` adds the
    /// command's own options.
    pub fn split(words: &[String], first: usize, augment: fn(Command) -> Command) -> CommandLine {
        let mut options = augment(Command::new("any"));
        options.build();
        let mut line = CommandLine { start: words[..first].to_vec(), ..CommandLine::default() };
        let mut rest = &words[first..];
        while let Some(word) = rest.first().filter(|word| *word != "--") {
            let long = word.strip_prefix("--").and_then(|it| it.split('=').next());
            let long = long.unwrap_or_default();
            let own = options.get_arguments().find(|option| is_named(option, word, long));
            let has_value = own.is_some_and(|it| it.get_action().takes_values())
                && !word.contains('=')
                && (!long.is_empty() || word.len() == 2);
            let taken;
            (taken, rest) = rest.split_at(rest.len().min(1 + usize::from(has_value)));
            let list = if own.is_some() { &mut line.own } else { &mut line.of_cargo };
            list.extend_from_slice(taken);
            if REPEATED.contains(&long) {
                line.start.extend_from_slice(taken);
            }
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
