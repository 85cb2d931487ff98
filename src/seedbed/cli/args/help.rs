//! The layout of `--help`: examples first, then where to read on, and then the commands or options
//! in groups.

use clap::builder::Resettable;
use clap::{Arg, Command};

use super::super::layout;

/// A heading, and the names of the commands or long options under it.
type Group = (&'static str, &'static [&'static str]);

/// The arguments of a command line, and what it does. `NAME` stands for a scenario.
type Example = (&'static str, &'static str);

/// The help of one command.
struct Page {
    command: &'static str,
    examples: &'static [Example],
    /// The related commands and pages of the manual. `-h` leaves this paragraph out.
    see: &'static str,
    /// Options that no group has stay under the heading that they declare, or else under `Options`.
    groups: &'static [Group],
}

/// A command that no group has comes under [`OTHER_COMMANDS`].
const COMMANDS: [Group; 7] = [
    ("Start from a template", &["new"]),
    ("Run your code unchanged", &["test", "stress", "crash"]),
    ("Check a design", &["list", "check", "simulate"]),
    ("Check a recorded history", &["judge", "workload"]),
    ("Examine a failure", &["replay", "shrink", "explore", "export"]),
    ("Report on many scenarios", REPORTING),
    (OTHER_COMMANDS, &[]),
];

const OTHER_COMMANDS: &str = "Other commands";

/// The commands that write the reports of a whole catalogue. `-h` leaves them out.
const REPORTING: &[&str] = &["run", "bugs", "models", "cover", "reduce"];

/// The examples of the installed command: one for each way to use it.
const EXAMPLES: [Example; 3] = [
    ("new bank --service", "a crate that tests an unchanged service"),
    ("check NAME", "model-check a protocol"),
    ("judge calls.jsonl --object kv", "is this history linearizable?"),
];

/// The examples of the command line of a user's crate, which can't run programs.
const EXAMPLES_OF_A_CRATE: [Example; 3] = [
    ("list", "the protocols, and what each is"),
    ("check NAME", "model-check a small configuration"),
    ("simulate NAME", "run 100 seeds of a large one"),
];

const SEE: &str = "Each command has a `--help` with examples. The manual is in seedbed's \
                   repository, and docs/README.md lists its pages.";

const CONFIGURATION: Group = ("What to test", &["property", "set"]);
const REPORTS: Group = ("Output", &["out", "json"]);
const THREADS: Group = ("Threads", &["jobs"]);

const PAGES: [Page; 20] = [
    Page {
        command: "new",
        examples: &[
            ("new bank --service", "a service, which its test runs unchanged"),
            ("new token", "a protocol, written as a state machine"),
            ("new host --library", "a host for a sans-IO library"),
        ],
        see: "In seedbed's manual, docs/start/choose.md says which guide fits your code.",
        groups: &[("Templates", &["service", "cluster", "library"])],
    },
    Page {
        command: "test",
        examples: &[
            ("test cluster.toml --save bug.json", "real servers and their clients"),
            ("test -w echo -- ./node", "a node that speaks Maelstrom's protocol"),
            ("test -w lin-kv --faults partition -- ./node", "with faults"),
        ],
        see: "The programs run unchanged under a supervisor, on Linux. `replay` repeats a saved \
              failure. To test a Rust service from a `#[test]`, use the crate seedbed-cluster. In \
              seedbed's manual, see docs/unchanged-code/real-servers.md for servers, \
              docs/unchanged-code/maelstrom.md for Maelstrom programs, and \
              docs/reference/faults.md for the faults.",
        groups: &[
            ("What to test", &["set", "availability"]),
            ("Seeds", &["seeds", "test-count", "for", "keep-going", "repeat"]),
            (
                "Faults",
                &["faults", "fault-interval", "long-faults", "fault-targets", "partition-kinds"],
            ),
            ("The network", &["latency", "latency-dist"]),
            (
                "Requests of clients",
                &["duration", "rate", "key-count", "max-txn-length", "max-writes-per-key"],
            ),
            (
                "Only for Maelstrom programs",
                &[
                    "workload",
                    "bin",
                    "nodes",
                    "node-count",
                    "concurrency",
                    "topology",
                    "consistency-models",
                    "real-time",
                ],
            ),
            ("Failures", &["keep", "regressions", "no-shrink", "max-steps"]),
            ("Output", &["save", "html", "full", "json", "junit"]),
            ("Limits of one node", &["memory", "cpu-limit"]),
            ("Threads and machines", &["jobs", "shard", "out"]),
        ],
    },
    Page {
        command: "stress",
        examples: &[
            ("stress -- ./pool.test", "up to 100 seeds"),
            ("stress --for 5m -- python3 -m pytest", "seeds for five minutes"),
            ("stress --keep -- ./pool.test", "keep a failure as a regression trace"),
        ],
        see: "The command runs unchanged under a supervisor, on Linux. For the tests of a Rust \
              workspace, use `cargo seedbed test`. In seedbed's manual, see \
              docs/unchanged-code/flaky-tests.md.",
        groups: &[],
    },
    Page {
        command: "crash",
        examples: &[
            ("crash --check ./check -- ./work", "crashes, power losses and disk errors"),
            ("crash --setup ./init --check ./check -- ./work", "from what `./init` has stored"),
            ("crash --file-system journaled --check ./check -- ./work", "only as on ext4"),
        ],
        see: "The command runs unchanged under a supervisor, on Linux. For servers with clients, \
              use `test`. To crash a closure in a `#[test]`, use `CrashTest` of the crate \
              seedbed-cluster. In seedbed's manual, see docs/unchanged-code/crash-safety.md.",
        groups: &[
            ("What to test", &["check", "setup", "folder"]),
            (
                "Faults",
                &[
                    "file-system",
                    "one-file-system",
                    "no-power-loss",
                    "no-disk-errors",
                    "disk-errors",
                    "crash-recovery",
                    "seed",
                ],
            ),
            ("Failures", &["fail-fast", "recheck"]),
            ("Output", &["out", "json"]),
            ("Limits", &["points", "memory", "cpu-limit", "jobs"]),
        ],
    },
    Page {
        command: "list",
        examples: &[
            ("list", "all protocols"),
            ("list NAME", "a scenario's properties and configurations"),
            ("list --verbose", "all scenarios"),
        ],
        see: "`check` and `simulate` take the names that this command prints. In seedbed's manual, \
              see docs/catalogue/known-protocols.md, and docs/reference/command-line.md for the \
              forms of names.",
        groups: &[("Output", &["verbose", "json"])],
    },
    Page {
        command: "check",
        examples: &[
            ("check NAME", "a proof, or a shortest counterexample"),
            ("check NAME --save bug.json", "save it for `replay` and `explore`"),
            ("check NAME --set calls=3 --for 1m", "a larger search, for a minute at most"),
        ],
        see: "`simulate` tests a configuration that is too large for this search, and `replay` \
              explains a saved counterexample. In seedbed's manual, see \
              docs/designs/model-checking.md, and docs/designs/large-searches.md for a search that \
              does not finish.",
        groups: &[
            ("What to test", &["property", "set", "from"]),
            ("Output", &["save", "html", "quiet", "json"]),
            ("Limits", &["for", "max-transitions", "max-depth", "memory"]),
            ("The search", &["jobs", "engine", "reduce", "fingerprints", "novelty", "seed"]),
        ],
    },
    Page {
        command: "simulate",
        examples: &[
            ("simulate NAME", "the seeds 0..100"),
            ("simulate NAME --seeds 0..1000", "more seeds"),
            ("simulate NAME --for 1m", "until a run fails; then shrink and save it"),
        ],
        see: "`replay` lists the run of a seed, and `check` explores every interleaving of a small \
              configuration. In seedbed's manual, see docs/designs/simulation.md.",
        groups: &[
            ("Seeds", &["seeds", "for", "fail-fast", "keep-going", "repeat"]),
            CONFIGURATION,
            ("Output", &["keep", "save", "html", "no-time", "quiet", "verbose", "json"]),
            ("The runs", &["runner", "scheduler", "size", "refine"]),
            ("Threads and machines", &["jobs", "shard", "out"]),
        ],
    },
    Page {
        command: "judge",
        examples: &[
            ("judge calls.jsonl --object register", "is it linearizable?"),
            ("judge calls.jsonl --object kv --model all", "which models hold?"),
            ("judge history.edn --object list-append", "which isolation levels hold?"),
        ],
        see: "`workload` prints operations with which you can record a history of a database. In \
              seedbed's manual, see docs/histories/first-history.md, and docs/histories/formats.md \
              for the files.",
        groups: &[
            ("What to test", &["object", "model", "key-by-key", "waive", "negative-balances"]),
            ("Output", &["full", "html", "svg", "edn", "json"]),
            ("Reading the file", &["format", "fields", "rename", "skip", "keys", "nil-reads"]),
            (
                "Assumptions",
                &["initial", "untimed", "guard", "sequential-keys", "linearizable-keys"],
            ),
            ("Limits", &["budget", "memory", "timeout"]),
        ],
    },
    Page {
        command: "workload",
        examples: &[
            ("workload list-append", "1,000 transactions"),
            ("workload bank --count 200 --seed 7", "200 transfers and reads"),
        ],
        see: "In seedbed's manual, docs/histories/databases.md shows how to record the history for \
              `judge`.",
        groups: &[
            (
                "The operations",
                &["count", "seed", "key-count", "max-writes-per-key", "max-txn-length"],
            ),
            ("Output", &["json"]),
        ],
    },
    Page {
        command: "replay",
        examples: &[
            ("replay NAME --seed 5", "the run of one seed"),
            ("replay bug.json --full", "a saved trace, with every step and change"),
            ("replay bug.json --html bug.html", "a page that steps through it"),
        ],
        see: "`shrink` makes a trace smaller, and `export` draws it. In seedbed's manual, see \
              docs/workflow/read-a-failure.md, and docs/workflow/trace-viewer.md for the notation \
              of a protocol's steps.",
        groups: &[
            ("The run of a seed", &["seed", "runner", "scheduler", "size", "set"]),
            ("What to test", &["against", "property", "within", "fail-on-violation"]),
            ("Steps to list", &["full", "node", "call", "from", "to"]),
            ("Output", &["html", "svg", "verbose", "json"]),
            ("Traces of `test`", &["confirm-command", "core"]),
        ],
    },
    Page {
        command: "shrink",
        examples: &[
            ("shrink bug.json", "write the smaller run to bug.min.json"),
            ("shrink bug.json --html bug.html", "also write it as a page"),
            ("shrink bug.json --max-transitions 0", "don't search for a shortest run"),
        ],
        see: "`replay` lists the smaller run. In seedbed's manual, see docs/designs/simulation.md.",
        groups: &[
            ("Output", &["out", "html", "json"]),
            ("Limits", &["seeds", "max-steps", "max-transitions", "jobs"]),
            ("Traces of `test`", &["confirm-command"]),
        ],
    },
    Page {
        command: "explore",
        examples: &[
            ("explore NAME", "its shortest counterexample, if it has one"),
            ("explore NAME --seed 5", "the run of one seed"),
            ("explore bug.json", "a saved trace, at its last step"),
        ],
        see: "In seedbed's manual, see docs/designs/stateright.md.",
        groups: &[
            ("What to open", &["set", "max-transitions"]),
            ("The run of a seed", &["seed", "no-shrink", "runner", "scheduler", "size"]),
            ("The server", &["address"]),
        ],
    },
    Page {
        command: "export",
        examples: &[
            ("export bug.json --to text", "a diagram for the terminal"),
            ("export bug.json --to svg --out bug.svg", "a diagram in a file"),
        ],
        see: "`replay` lists the steps of a trace. In seedbed's manual, \
              docs/workflow/trace-viewer.md explains the page and its diagram.",
        groups: &[("Output", &["to", "out", "scale"])],
    },
    Page {
        command: "run",
        examples: &[
            ("run", "all scenarios, with reports in reports/"),
            ("run NAME --out matrix", "one row of the guarantee matrix"),
            ("run NAME --json", "its results for a program"),
        ],
        see: "`check` and `simulate` each do one part of this, and print more details. In \
              seedbed's manual, docs/reference/command-line.md lists the reports.",
        groups: &[
            ("What to test", &["seeds", "for", "cell-seeds", "thorough"]),
            REPORTS,
            ("Threads and machines", &["jobs", "shard"]),
        ],
    },
    Page {
        command: "merge",
        examples: &[
            ("simulate NAME --shard 0/2", "on one machine"),
            ("simulate NAME --shard 1/2", "on another"),
            ("merge shard-0-of-2.json shard-1-of-2.json", "the report of all seeds"),
        ],
        see: "In seedbed's manual, see docs/workflow/ci.md.",
        groups: &[("Output", &["save", "out", "no-time", "quiet", "verbose", "json"]), THREADS],
    },
    Page {
        command: "bugs",
        examples: &[("bugs", "all known bugs; writes reports/bugs.md")],
        see: "`run` also writes this report. In seedbed's manual, docs/reference/command-line.md \
              lists the reports.",
        groups: &[("What to test", &["seeds"]), REPORTS, THREADS],
    },
    Page {
        command: "models",
        examples: &[("models", "all of these protocols; writes reports/models.md")],
        see: "`judge` checks the same models on a recorded history. In seedbed's manual, see \
              docs/histories/consistency-models.md.",
        groups: &[REPORTS, THREADS],
    },
    Page {
        command: "cover",
        examples: &[("cover NAME --seeds 0..100", "what 100 seeds visit")],
        see: "`simulate` runs such seeds, and `check` explores the whole state space. In seedbed's \
              manual, docs/reference/command-line.md lists the reports.",
        groups: &[("What to test", &["seeds"]), REPORTS, THREADS],
    },
    Page {
        command: "reduce",
        examples: &[("reduce NAME", "what each reduction saves for one scenario")],
        see: "`check --reduce` selects a reduction. In seedbed's manual, see \
              docs/designs/large-searches.md.",
        groups: &[REPORTS, THREADS],
    },
    Page {
        command: "completions",
        examples: &[("completions bash", "the script for bash")],
        see: "In seedbed's manual, docs/reference/command-line.md shows how to load the script.",
        groups: &[],
    },
];

/// What the examples call the program and a scenario.
pub struct Names<'a> {
    pub program: &'a str,
    /// The name of the scenario in the examples. It must need no quotes in a shell, and have no
    /// braces, which clap would take for tags.
    pub scenario: &'a str,
}

/// The command line as its help shows it. Its commands are hidden from clap, which has no groups
/// for them, so it serves only for the help. `is_long` is false for `-h`.
pub fn arranged(command: Command, names: &Names<'_>, is_long: bool) -> Command {
    let commands = grouped_commands(&command, is_long);
    // `--save` without a file is a former spelling, which the help does not show.
    let command = command.mut_subcommand("simulate", |it| it.mut_arg("save", |it| it.num_args(1)));
    let runs_programs = command.find_subcommand("test").is_some();
    let examples = if runs_programs { EXAMPLES } else { EXAMPLES_OF_A_CRATE };
    let command = command.mut_subcommands(|it| {
        match PAGES.iter().find(|page| page.command == it.get_name()) {
            Some(page) => {
                with_examples(with_groups(it, page.groups), page.examples, page.see, "", names)
            }
            None => it,
        }
        .hide(true)
    });
    let usage = format!("{} [OPTIONS] [COMMAND]", names.program);
    with_examples(command.override_usage(usage), &examples, SEE, &commands, names)
}

fn heading(text: &str) -> String {
    format!("\x1b[1m\x1b[4m{text}:\x1b[0m")
}

/// The commands under their headings, each with its summary.
fn grouped_commands(command: &Command, is_long: bool) -> String {
    let all = || command.get_subcommands().filter(|it| !it.is_hide_set());
    let column = 4 + all().map(|it| it.get_name().len()).max().unwrap_or(0);
    let is_grouped = |name: &str| COMMANDS.iter().any(|(_, names)| names.contains(&name));
    let mut text = String::new();
    for (title, names) in COMMANDS {
        let named = names.iter().filter_map(|name| command.find_subcommand(name));
        let others = all().filter(|it| title == OTHER_COMMANDS && !is_grouped(it.get_name()));
        let members: Vec<&Command> = named.chain(others).collect();
        if members.is_empty() || names == REPORTING && !is_long {
            continue;
        }
        text += &format!("{}\n", heading(title));
        for member in members {
            let label = format!("  \x1b[1m{}\x1b[0m", member.get_name());
            let about = member.get_about().map(ToString::to_string).unwrap_or_default();
            text += &(layout::labelled(&label, &about, column, layout::width()) + "\n");
        }
        text.push('\n');
    }
    text
}

/// Puts the options under their headings, in the order of the groups.
fn with_groups(mut command: Command, groups: &[Group]) -> Command {
    let grouped = groups.iter().flat_map(|(title, longs)| longs.iter().map(|long| (*title, *long)));
    let mut order = Vec::new();
    for (title, long) in grouped {
        let option = command.get_arguments().find(|it| it.get_long() == Some(long));
        order.extend(option.map(|it| (it.get_id().clone(), Some(title))));
    }
    let has_heading = |it: &&Arg| it.get_help_heading().is_some() && !it.is_positional();
    let declared = command.get_arguments().filter(has_heading).map(|it| it.get_id().clone());
    order.extend(declared.map(|id| (id, None)));
    // Headings appear in the order of their options, and `mut_arg` moves an option to the end.
    for (place, (id, title)) in order.into_iter().enumerate() {
        command = command.mut_arg(id, |option| match title {
            Some(title) => option.help_heading(title).display_order(place),
            None => option,
        });
    }
    command
}

/// Begins the help with the summary and the examples. `see` ends the description of `--help`, and
/// `commands` follows the usage.
fn with_examples(
    command: Command,
    examples: &[Example],
    see: &str,
    commands: &str,
    Names { program, scenario }: &Names<'_>,
) -> Command {
    let summary = command.get_about().map(ToString::to_string).unwrap_or_default();
    let long = command.get_long_about().map(ToString::to_string).unwrap_or_default();
    let details = match long.split_once("\n\n") {
        Some((_, details)) => format!("{details}\n\n{see}"),
        None => see.to_owned(),
    };
    let line =
        |(args, what): &Example| (format!("{program} {}", args.replace("NAME", scenario)), *what);
    let examples = Vec::from_iter(examples.iter().map(line));
    let start = format!(
        "{}\n\n{}\n{}",
        layout::paragraph(&summary, layout::width()),
        heading("Examples"),
        layout::commands(&examples, Some(layout::width()))
    );
    let template = format!(
        "{start}\n{{about-section}}\n{{usage-heading}} {{usage}}\n\n\
         {commands}{{all-args}}{{after-help}}"
    );
    command.about(Resettable::Reset).long_about(details).help_template(template)
}
