//! `seedbed crash`: crashes one command at each system call that changes or syncs a file, and
//! checks what is left.

use std::path::{Path, PathBuf};

use clap::{ArgMatches, Args};
use seedbed::cli::extension::warn;
use seedbed_support::digest::digest_of;
use seedbed_support::interrupt::interrupted;
use seedbed_support::output::FAILURES;
use serde_json::json;

use super::{output, parsed, signals};
use crate::clusters::file::FileSystem;
use crate::crash::{Command, Options, POINTS_MAX, RECOVERIES, Severity, Test};
use crate::harness::executable::refuse_foreign;
use crate::harness::limits::Limits;
use crate::harness::options::Jobs;
use crate::harness::options::table::{self, Values};
use crate::harness::text::{excerpt, quoted};
use crate::harness::verdict::NO_VERDICT;

/// The characters that give a line a meaning which only a shell knows.
const SHELL_CHARACTERS: &str = "|&;<>()$`*?[{~#\n";

#[derive(clap::Args)]
struct CrashOptions {
    /// The command that stores something, and its arguments. It prints a line for each promise,
    /// such as a write that is durable now
    #[arg(last = true, required_unless_present = "recheck")]
    command: Vec<String>,
    /// The shell command that checks what a fault has left. It reads the promises so far from
    /// standard input, and exits with 0 if they hold
    #[arg(long, value_name = "COMMAND")]
    check: String,
    /// A shell command that runs first, and whose files are durable
    #[arg(long, value_name = "COMMAND")]
    setup: Option<String>,
    /// The folder in which the commands run. They get a copy of it
    #[arg(long, value_name = "FOLDER", default_value = ".")]
    folder: PathBuf,
    /// What a power loss may undo. `posix` also tries all that `journaled` does
    #[arg(long, value_enum, value_name = "MODEL", default_value = "posix")]
    file_system: FileSystem,
    /// Puts `/tmp` on the file system of the folder. By default it is another one, so a rename
    /// between the two fails with `EXDEV`
    #[arg(long)]
    one_file_system: bool,
    /// Tries only crashes
    #[arg(long, conflicts_with = "file_system")]
    no_power_loss: bool,
    /// Makes no write or sync fail. By default, each of them fails in a run of its own
    #[arg(long)]
    no_disk_errors: bool,
    /// Makes writes and syncs fail even with `--no-power-loss`
    #[arg(long, conflicts_with = "no_disk_errors")]
    disk_errors: bool,
    /// Also crashes the check in N states, by default 25, and then runs it again
    #[arg(long, value_name = "N")]
    crash_recovery: Option<Option<usize>>,
    /// Stops at the first failure
    #[arg(long)]
    fail_fast: bool,
    /// Runs only the check, with backtraces, in the saved state of a failure
    #[arg(long, value_name = "FOLDER")]
    recheck: Option<PathBuf>,
    /// The maximum number of crash points to try. If the command has more, a sample is tried, and a
    /// pass is incomplete
    #[arg(long, value_name = "N", default_value_t = POINTS_MAX)]
    points: usize,
    /// The seed of the order of threads, of random bytes, and of some power losses
    #[arg(long, alias = "seeds", default_value_t = 0)]
    seed: u64,
    /// The folder in which a subfolder gets the page and the states of failures
    #[arg(long, value_name = "FOLDER", default_value = FAILURES)]
    out: PathBuf,
    #[command(flatten)]
    jobs: Jobs,
    /// Prints one JSON object. Each of its `failures` has the mildest `fault` that causes it:
    /// crash, power-loss, disk-error, recovery-crash or posix-power-loss
    #[arg(long)]
    json: bool,
    #[arg(skip)]
    limits: Limits,
}

/// Adds its options to the command `crash`.
pub fn augment(command: clap::Command) -> clap::Command {
    let cpu_help = "The CPU time for which the check may compute without waiting. The other \
                    commands get 12 times as much";
    let memory = table::MEMORY.argument().help("The memory that each command may use");
    CrashOptions::augment_args(command)
        .args([memory.long_help(None), table::CPU_LIMIT.argument().help(cpu_help)])
        .mut_arg("jobs", |it| {
            it.help("The number of checks at a time [default: one for each core]")
        })
}

/// The command for a `line` of the shell. A plain one gets no shell, which saves time in each
/// state.
fn shell_command(option: &str, line: &str) -> Result<Command, String> {
    let needs_shell = line.contains(|it| SHELL_CHARACTERS.contains(it));
    let plain = if needs_shell { None } else { shlex::split(line) };
    let words = match plain {
        Some(words) if words.is_empty() => return Err(format!("`--{option}` needs a command")),
        Some(words) if !words[0].contains('/') && which::which(&words[0]).is_ok() => words,
        _ => ["sh", "-c", line].map(str::to_owned).to_vec(),
    };
    Ok(Command { words, ..Command::default() })
}

impl CrashOptions {
    fn test(&self) -> Result<Test, String> {
        let unusable =
            |why: &dyn std::fmt::Display| format!("`--folder {}`: {why}", self.folder.display());
        let folder = self.folder.canonicalize().map_err(|error| unusable(&error))?;
        if !folder.is_dir() {
            return Err(unusable(&"it is a file"));
        } else if Path::new("/tmp").starts_with(&folder) {
            return Err(unusable(
                &"the commands need a folder of their own, other than / and /tmp",
            ));
        }
        if let Some(name) = self.command.first()
            && let Ok(program) = which::which_in(name, std::env::var_os("PATH"), &folder)
        {
            refuse_foreign(name, &program)?;
        }
        let variables = std::env::vars_os()
            .map(|(name, it)| name.into_string().ok().zip(it.into_string().ok()));
        Ok(Test {
            name: excerpt(&quoted(&self.command), 80),
            folder: Some(folder),
            setup: self.setup.as_deref().map(|line| shell_command("setup", line)).transpose()?,
            command: Command { words: self.command.clone(), ..Command::default() },
            check: shell_command("check", &self.check)?,
            environment: variables.flatten().collect(),
            has_closures: false,
            harshest: match self.file_system {
                _ if self.no_power_loss => Severity::Crash,
                FileSystem::Journaled => Severity::PowerLoss,
                FileSystem::Posix => Severity::PosixPowerLoss,
            },
            has_one_file_system: self.one_file_system,
            has_disk_errors: self.disk_errors || !(self.no_disk_errors || self.no_power_loss),
            recoveries: self.crash_recovery.map_or(0, |count| count.unwrap_or(RECOVERIES)),
            points_max: self.points,
            seed: self.seed,
            limits: self.limits,
        })
    }

    /// The shell command that runs the check again in the state that is saved in `state`.
    fn recheck_command(&self, state: &Path) -> String {
        let check = shlex::try_quote(&self.check).expect("no argument has a null character");
        let mut line =
            format!("{} crash --recheck {}", output::own_name(), output::quoted_path(state));
        if self.folder != Path::new(".") {
            line += &format!(" --folder {}", output::quoted_path(&self.folder));
        }
        if self.one_file_system {
            line += " --one-file-system";
        }
        if self.seed != 0 {
            line += &format!(" --seed {}", self.seed);
        }
        if self.limits.memory_max != Limits::default().memory_max {
            line += &format!(" --memory {}K", self.limits.memory_max >> 10);
        }
        if self.limits.cpu_max != Limits::default().cpu_max {
            line += &format!(" --cpu-limit {}s", self.limits.cpu_max.as_secs_f64());
        }
        format!("{line} --check {check}")
    }
}

/// Runs the check of `test` in the state that is saved in `state`, and returns the exit status.
fn recheck(test: Test, state: &Path, is_json: bool) -> Result<u8, String> {
    let recheck = test.recheck(state)?;
    let ending = &recheck.ending;
    if is_json {
        let verdict = if ending.is_success() { "holds" } else { "violated" };
        output::print_json(
            &json!({ "verdict": verdict, "ending": ending.clause(), "output": ending.log }),
        );
    } else {
        output::print_lines(&recheck.lines);
    }
    Ok((!ending.is_success()).into())
}

/// Runs a crash test, and returns the exit status.
pub fn run(matches: &ArgMatches) -> Result<u8, String> {
    let limits = Values::of(matches, table::LIMITS).limits.validated()?;
    let options = CrashOptions { limits, ..parsed(matches) };
    let test = options.test()?;
    let digest = digest_of(&(&options.command, &options.check, &options.setup)) as u32;
    let out = options.out.join(format!("crash-{digest:08x}"));
    let tell = |text: &str| warn(format_args!("seedbed: {text}"));
    signals::watch();
    if let Some(state) = &options.recheck {
        return recheck(test, state, options.json);
    }
    // The failures so far can be reported only when no check is running any more.
    seedbed_supervisor::local::cancel_steps_if(interrupted);
    let result = test.run(&Options {
        jobs: options.jobs.count(),
        out: &out,
        shows_progress: !options.json,
        warn: &tell,
        fails_fast: options.fail_fast,
        recheck: &|state| options.recheck_command(state),
    });
    if interrupted() && !result.as_ref().is_ok_and(|report| report.states > 0) {
        tell("interrupted, and ended without a result");
        return Ok(NO_VERDICT);
    }
    let report = result?;
    if options.json {
        output::print_json(&report.json());
    } else {
        output::print_heading(&report.heading(), &report.verdict);
        output::print_details(&report.notes());
        output::print_lines(&report.listing());
    }
    report.unwritten.map_or(Ok(report.verdict.status()), Err)
}
