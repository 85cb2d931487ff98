//! The options of `test`, and those that it adds to `replay` and `shrink`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Command};
use seedbed::cli::extension::page;

use crate::harness::campaign::Seeds;
use crate::harness::options::{Options, table};
use crate::harness::settings::{Names, Settings};

/// The default of `--nodes`, which is Jepsen's. Maelstrom counts from 0 only with `--node-count`.
const DEFAULT_NODES: &str = "n1,n2,n3,n4,n5";

#[derive(clap::Args)]
pub struct TestOptions {
    /// A cluster file, such as cluster.toml. Or the program of a Maelstrom node, and its arguments:
    /// write `--` before the program if it has options
    ///
    /// Of your environment variables, a Maelstrom node inherits only `PATH`, `HOME`,
    /// `LD_LIBRARY_PATH`, `CLASSPATH`, `JAVA_HOME`, `GEM_HOME`, `GEM_PATH`, `RUBYLIB`, `NODE_PATH`,
    /// `PYTHONPATH`, `PYENV_VERSION` and `VIRTUAL_ENV`. It also gets `LANG=C.UTF-8`, `TZ=UTC` and
    /// `PYTHONDONTWRITEBYTECODE=1`. To give it another variable, write `-- env NAME=VALUE ./node`.
    ///
    /// Unless the test runs in real time, each node has its own `DENO_DIR`, which links to the
    /// modules that your Deno has downloaded. The diagnostics of .NET are then off, because a
    /// killed node would leave their pipes in `/tmp`.
    ///
    /// A node's working directory is a folder of its own, which is removed when the run ends. So
    /// seedbed makes an argument absolute if the whole argument is the path of an existing file.
    /// That covers `--config node.toml`, but not `--config=node.toml`, nor the relative paths
    /// inside a script. In a wrapper script, write `exec "$(dirname "$0")/node"` instead of
    /// `exec ./node`.
    #[arg(required_unless_present = "bin")]
    command: Vec<String>,
    /// The program of a node, as for Maelstrom. COMMAND then has only its arguments
    #[arg(long, value_name = "FILE", hide = true)]
    bin: Option<String>,
    #[command(flatten)]
    pub shared: Options,
    /// The names of the nodes, such as n1,n2,n3, or their number [default: n1 to n5]
    #[arg(long, value_name = "NAMES", conflicts_with = "node-count")]
    nodes: Option<String>,
    /// Runs this many seeds, from 0 on
    #[arg(long, value_name = "N", conflicts_with = "seeds", hide = true)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    test_count: Option<u64>,
    /// Goes on after a failure, and reports one failure for each property and crash point
    #[arg(long, conflicts_with_all = ["shard", "real_time"])]
    pub keep_going: bool,
    /// Stops at the first failure, which is the default
    #[arg(long, conflicts_with = "keep_going", hide = true)]
    fail_fast: bool,
    /// Runs each seed this many times, and compares the runs [default: the first seed, every 20th,
    /// and one that fails run twice]
    #[arg(long, value_name = "N", conflicts_with = "real_time")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    pub repeat: Option<u32>,
    /// Runs the program without the supervisor. Seeds then don't reproduce their runs
    #[arg(long, conflicts_with_all = ["keep", "regressions"])]
    pub real_time: bool,
    /// The file for the trace of the failure, or else of the first run whose check is skipped, or
    /// else of the last seed [default: a failure is saved in target/seedbed]
    #[arg(long, value_name = "FILE")]
    pub save: Option<PathBuf>,
    /// The file for the page of that trace [default: beside the trace]
    ///
    /// For a program's trace of more than 20,000 steps, only this option writes a page.
    #[arg(long, value_name = "FILE", value_parser = page)]
    pub html: Option<PathBuf>,
    /// Lists every step of that trace, with all messages and all of standard error
    ///
    /// Without this option, the listing of a Maelstrom program's long run has the last 100 events,
    /// every fault, and the calls that show the violation, or all calls if there are at most 20.
    ///
    /// An abridged listing also cuts long lines, and shows only the first few messages and log
    /// lines of an event. It leaves out log lines that only say that a message was received or
    /// sent, or that the node is initialized.
    #[arg(long, aliases = ["log-stderr", "log-net-send", "log-net-recv"], overrides_with = "full")]
    pub full: bool,
    /// For a cluster: changes a parameter of its file, a key of its `[faults]` as in
    /// spared_nodes=[n1], or a few other keys such as `recovery`. A program has only
    /// `spared-points`
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// The folder for the file of a shard
    #[arg(long, value_name = "FOLDER", requires = "shard")]
    pub out: Option<PathBuf>,
}

impl TestOptions {
    /// Adds these options to the command `test`, and all rows of the table.
    pub fn augment(command: Command) -> Command {
        let json = "Prints one JSON object; docs/reference/json.md describes its fields";
        TestOptions::augment_args(command)
            .args(table::all().map(|row| row.argument()))
            .mut_arg(table::NODE_COUNT.name, |it| it.hide(true))
            .mut_arg("shard", |it| it.conflicts_with("budget"))
            .mut_arg("json", |it| it.help(json))
    }

    /// The `settings` with the nodes of `--nodes`, whose default applies only without
    /// `--node-count`.
    pub fn with_nodes(&self, settings: Settings, has_node_count: bool) -> Settings {
        let nodes = self.nodes.as_deref().unwrap_or(DEFAULT_NODES);
        match nodes.parse() {
            _ if has_node_count => settings,
            Ok(node_count) => Settings { node_count, ..settings },
            Err(_) => {
                let names = Vec::from_iter(nodes.split(',').map(|name| name.trim().to_owned()));
                Settings { node_count: names.len(), node_names: Names(names), ..settings }
            }
        }
    }

    /// Whether the command is a cluster file.
    pub fn names_cluster(&self) -> bool {
        let is_toml = |word: &String| {
            Path::new(word).extension().is_some_and(|ending| ending.eq_ignore_ascii_case("toml"))
        };
        self.command().first().is_some_and(is_toml)
    }

    /// The cluster file, or the program with its arguments.
    pub fn command(&self) -> Vec<String> {
        // For Maelstrom, a name without a folder is a file in the current one.
        let is_local = |bin: &str| !bin.contains('/') && Path::new(bin).is_file();
        let bin =
            self.bin.iter().map(|bin| if is_local(bin) { format!("./{bin}") } else { bin.clone() });
        bin.chain(self.command.iter().cloned()).collect()
    }

    /// The seeds of the whole test. The default ones end earlier if they take longer than the load
    /// of one run, as in Maelstrom. A test in real time has only one by default.
    pub fn seeds(&self, settings: &Settings, is_deterministic: bool) -> Seeds {
        let mut options = self.shared.clone();
        options.seeds = options.seeds.or(self.test_count.map(|count| 0..count));
        let budget = options.budget_or(Duration::from_secs_f64(settings.time_limit));
        let is_single = !is_deterministic && options.seeds.is_none() && options.budget.is_none();
        let range = if is_single { 0..1 } else { options.all_seeds() };
        Seeds { range, budget, repeat: self.repeat, ..Seeds::default() }
    }
}

// A file may come from anyone, so the command in it never runs without one of these options.
#[derive(clap::Args)]
pub struct Permission {
    /// For a trace of unchanged code: the program to run and its arguments, the cluster file and
    /// its `--set` options, or `cargo test` and its arguments
    #[arg(last = true)]
    pub command: Vec<String>,
    /// For a trace of unchanged code: runs the command that the file names
    #[arg(long, conflicts_with = "command")]
    pub confirm_command: bool,
}

impl Permission {
    /// Whether the command line allows anything to run.
    pub fn is_given(&self) -> bool {
        self.confirm_command || !self.command.is_empty()
    }
}

// The options that `replay` has for the trace of a cluster.
#[derive(clap::Args)]
pub struct Debugging {
    /// For the trace of a cluster: writes a core file of this node for `gdb`, at the end of the run
    /// or at this time
    #[arg(long, value_name = "NODE[@SECONDS]")]
    pub core: Option<String>,
}
