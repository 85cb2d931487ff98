//! The command-line arguments: the commands here, and their options by subject.

mod batches;
mod explore;
pub mod help;
mod histories;
mod search;
mod seeds;
mod shared;
mod traces;
mod values;
mod workload;

use std::path::PathBuf;

use clap::{ColorChoice, Parser, Subcommand};

use crate::world::settings;

use super::layout;

pub use batches::{BatchArgs, Bugs, Cover, List, Overview, Run};
pub use explore::Explore;
pub use histories::Judge;
pub use search::{Check, ScaleArgs};
pub use seeds::{Merge, OneSeed, Sampling, Seeds, Simulate};
pub use shared::{Focus, Output, Page, SeedRange, Shard, Sharding, Threads, TimeLimit};
pub use traces::{Export, Form, Replay, Shrink};
pub use values::{cores, node, page, size, threads};
pub use workload::Workload;

/// Deterministic simulation testing and model checking for distributed protocols.
///
/// Without a command, model-checks and simulates every scenario, prints one line for each protocol,
/// and writes no file. A scenario is a variant of a protocol, correct or deliberately broken, with
/// its properties and two configurations: a small one for model checking, and a large one for
/// simulation.
#[derive(Debug, Parser)]
#[command(version, after_help = statuses())]
pub struct Args {
    /// When to use colours; by default on a terminal, unless `NO_COLOR` is set
    #[arg(long, global = true, value_enum, default_value_t, value_name = "WHEN")]
    pub color: ColorChoice,
    #[command(subcommand)]
    pub command: Option<Command>,
    #[command(flatten)]
    pub overview: Overview,
}

impl Args {
    /// The arguments that are names of scenarios, protocols or problems, and not of files.
    pub fn names(&self) -> &[String] {
        match &self.command {
            None => &self.overview.only,
            Some(Command::List(options)) => &options.globs,
            Some(Command::Check(options)) => &options.scenarios,
            Some(Command::Simulate(options)) => std::slice::from_ref(&options.job.scenario),
            Some(Command::Explore(Explore { what, .. }) | Command::Replay(Replay { what, .. }))
                if !std::path::Path::new(what).exists() =>
            {
                std::slice::from_ref(what)
            }
            Some(Command::Models(many) | Command::Reduce(many)) => &many.globs,
            Some(Command::Run(Run { many, .. }) | Command::Bugs(Bugs { many, .. })) => &many.globs,
            Some(Command::Cover(Cover { many, .. })) => &many.globs,
            Some(_) => &[],
        }
    }
}

/// The exit statuses, below the main help.
fn statuses() -> String {
    let statuses = [
        ("  0", "all results are as expected"),
        ("  1", "a verdict is not the expected one"),
        ("  2", "usage error or invalid input"),
        (
            "  3",
            "no verdict: a budget ran out, the pass is vacuous, Ctrl-C stopped the command, or a \
             history lacks what a model needs",
        ),
    ];
    let lines = statuses.map(|(status, text)| layout::labelled(status, text, 5, layout::width()));
    format!("Exit status:\n{}", lines.join("\n"))
}

/// The list of settings, below the help of the commands that take them.
fn settings() -> String {
    let text = settings::text(layout::width().max(SETTINGS_WIDTH_MIN));
    format!(
        "Settings for `--set KEY=VALUE`. A setting is refused if another one that it needs is \
         missing.\n{text}"
    )
}

/// The names of the settings leave no room for their descriptions in fewer columns.
const SETTINGS_WIDTH_MIN: usize = 40;

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Lists the protocols, or the scenarios that you name with their expected verdicts
    List(List),
    /// Model-checks scenarios: explores every interleaving of a small configuration
    #[command(after_long_help = settings())]
    Check(Check),
    /// Simulates a scenario's large configuration with fault injection, one run for each seed
    #[command(after_long_help = settings())]
    Simulate(Simulate),
    /// Replays a trace or a seed step by step, and explains its violation
    Replay(Replay),
    /// Shrinks a failing trace, or rebuilds the regression corpus from the broken variants.
    ///
    /// The shrinker removes steps, faults, calls, clients and nodes by delta debugging. It compares
    /// runs by faults, then calls, clients, nodes, steps and ticks. It also tries new seeds of
    /// smaller configurations. If the resulting configuration is small enough, the model checker
    /// searches it for a shortest run.
    ///
    /// A smaller run counts only if it shows the same bug. Its first violation is of the same
    /// property, and a panic is at the same place and begins with the same words. A run does not
    /// count if it fails only because its configuration is smaller, like a client that waits for a
    /// peer whose calls were removed.
    ///
    /// If the limits suffice, the result is locally minimal: no single step and no sequence of one
    /// client's calls can be removed, and no renaming of nodes and clients fits the run into a
    /// smaller configuration.
    Shrink(Shrink),
    /// Serves stateright's web explorer for a scenario or a trace.
    ///
    /// It opens at the last step of a scenario's shortest counterexample, of a seed's run, or of a
    /// trace. If it finds no counterexample, it opens at the start.
    ///
    /// On the page, "Path of Actions" has the steps so far: click one, or press the up and down
    /// keys, to select it. "Next Action Choices" has the steps that are enabled after it: click one
    /// to take it. "Diagram", "Step" and "State" show the path up to the selected step, what that
    /// step changed, and the state after it. If a scenario has several initial states, select
    /// "Pre-init" to choose another.
    ///
    /// Steps have the numbers and the words that `replay` gives them. The explorer takes one tick
    /// at a time, and lists consecutive ticks as one step. Times are in units, as in `replay`. If a
    /// trace has a finer `scale` than its run needs, the explorer rounds them down to whole units,
    /// and omits the ticks in which no unit ends.
    Explore(Explore),
    /// Draws a trace as a space-time diagram, or converts it for other tools
    Export(Export),
    /// Checks a recorded history for linearizability, weaker consistency models or isolation levels
    Judge(Judge),
    /// Prints random operations as JSON lines, to run on a database whose history `judge` checks.
    ///
    /// The object `list-append` has transactions such as `[["append",3,1],["r",5,null]]`, and
    /// `rw-register` such as `[["w",3,1],["r",5,null]]`. In the completion, record the result of
    /// each read in place of `null`.
    ///
    /// `set` has `add`, and at most about 100 times `read`, whose result is a list of all elements.
    /// `bank` has `transfer`, and `read`, whose result is a map from accounts to balances.
    Workload(Workload),
    /// Model-checks and simulates every scenario, also under each kind of fault alone, and writes
    /// reports
    Run(Run),
    /// Merges the shards of `simulate`, `run` or `test` into the report of a single command.
    ///
    /// It prints and writes what the single command would have, and has that command's exit status.
    /// It refuses overlaps, gaps, and shards of other commands or programs.
    ///
    /// A shard of `simulate` contains no traces, so `merge` runs the failing seeds again. A shard
    /// of `simulate` or `run` is stale if it follows another revision of seedbed's semantics:
    /// `merge` says so on standard error, and repeats its work. If the program no longer has one of
    /// its scenarios, `merge` reports the old results, but gives no verdict on them.
    ///
    /// The shards of a program or a cluster come from `seedbed test --shard I/N`. For those,
    /// `merge` runs nothing, and names the trace that a failing shard has saved.
    Merge(Merge),
    /// Lists the known bugs of real systems that scenarios reproduce, and how each is found
    Bugs(Bugs),
    /// Checks each shared-memory protocol against every consistency model, and counts its messages
    Models(BatchArgs),
    /// Measures how much of each state space the seeds visit, and how many seeds find each bug
    Cover(Cover),
    /// Measures what the state-space reductions save, and compares their results with a full search
    Reduce(BatchArgs),
    /// Creates a crate with an example and its test: a service, a protocol or a sans-IO library
    New(New),
    /// Prints a shell script that completes commands, scenarios, settings, objects and models
    Completions {
        /// The shell to complete for
        #[arg(value_enum)]
        shell: clap_complete::Shell,
    },
}

#[derive(Debug, clap::Args)]
#[doc(hidden)]
#[non_exhaustive]
pub struct New {
    /// The folder to create; the crate takes its name
    pub folder: PathBuf,
    /// Creates a crate that hosts an existing sans-IO library, instead of one with a protocol
    #[arg(long)]
    pub library: bool,
    /// Creates a crate with an axum service that has a bug, and a test that runs the service
    /// unchanged under faults
    #[arg(long, conflicts_with = "library")]
    pub service: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_are_consistent() {
        <Args as clap::CommandFactory>::command().debug_assert();
    }
}
