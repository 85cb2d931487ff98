//! The layout of `--help`: three examples first, and then the commands or options in groups.

use clap::builder::Resettable;
use clap::{Arg, Command};

use super::super::layout;

/// A heading, and the names of the commands or long options under it.
type Group = (&'static str, &'static [&'static str]);

/// The arguments of a command line, and what it does. `NAME` stands for a scenario.
type Example = (&'static str, &'static str);

/// The help of one of the main commands.
struct Page {
    command: &'static str,
    examples: [Example; 3],
    /// Options that no group has stay under the heading that they declare, or else under `Options`.
    groups: &'static [Group],
}

/// A command that no group has comes under [`OTHER_COMMANDS`].
const COMMANDS: [Group; 5] = [
    ("Find bugs in a protocol", &["list", "check", "simulate", "new"]),
    ("Examine a failure", &["replay", "shrink", "explore", "export"]),
    ("Test real systems", &["test", "stress", "crash", "judge", "workload"]),
    ("Report on many scenarios", &["run", "merge", "bugs", "models", "cover", "reduce"]),
    (OTHER_COMMANDS, &[]),
];

const OTHER_COMMANDS: &str = "Other commands";

const EXAMPLES: [Example; 3] = [
    ("list", "the protocols, and what each is"),
    ("check NAME", "model-check a small configuration"),
    ("simulate NAME", "run 100 seeds of a large one"),
];

const CONFIGURATION: Group = ("What to test", &["property", "set"]);

const PAGES: [Page; 10] = [
    Page {
        command: "list",
        examples: [
            ("list", "all protocols"),
            ("list NAME", "a scenario's properties and configurations"),
            ("list --verbose", "all scenarios"),
        ],
        groups: &[],
    },
    Page {
        command: "check",
        examples: [
            ("check NAME", "a proof, or a shortest counterexample"),
            ("check NAME --save bug.json", "save it for `replay` and `explore`"),
            ("check NAME --set calls=3 --for 1m", "a larger search, for a minute at most"),
        ],
        groups: &[
            ("What to test", &["property", "set", "from"]),
            ("Output", &["save", "html", "quiet", "json"]),
            ("Limits", &["for", "max-transitions", "max-depth", "max-bytes"]),
            ("The search", &["threads", "engine", "reduce", "fingerprints", "novelty", "seed"]),
        ],
    },
    Page {
        command: "simulate",
        examples: [
            ("simulate NAME", "the seeds 0..100"),
            ("simulate NAME --seeds 0..1000", "more seeds"),
            ("simulate NAME --for 1m", "until a run fails; then shrink and save it"),
        ],
        groups: &[
            ("Seeds", &["seed", "seeds", "for", "until-failure", "keep-going"]),
            CONFIGURATION,
            ("Output", &["save", "html", "no-time", "quiet", "verbose", "json"]),
            ("The runs", &["runner", "scheduler", "size", "refine", "check-determinism"]),
            ("Threads and machines", &["jobs", "shard", "out"]),
        ],
    },
    Page {
        command: "replay",
        examples: [
            ("replay NAME --seed 5", "the run of one seed"),
            ("replay bug.json --full", "a saved trace, with every step and change"),
            ("replay bug.json --html bug.html", "a page that steps through it"),
        ],
        groups: &[
            ("The run of a seed", &["seed", "runner", "scheduler", "size", "set"]),
            ("What to test", &["against", "property", "within"]),
            ("Steps to list", &["full", "node", "call", "from", "to"]),
            ("Output", &["html", "svg", "verbose", "json"]),
        ],
    },
    Page {
        command: "shrink",
        examples: [
            ("shrink bug.json", "write the smaller run to bug.min.json"),
            ("shrink bug.json --html bug.html", "also write it as a page"),
            ("shrink bug.json --max-transitions 0", "don't search for a shortest run"),
        ],
        groups: &[
            ("Output", &["out", "html", "json"]),
            ("Limits", &["seeds", "max-steps", "max-transitions", "jobs"]),
        ],
    },
    Page {
        command: "explore",
        examples: [
            ("explore NAME", "its shortest counterexample, if it has one"),
            ("explore NAME --seed 5", "the run of one seed"),
            ("explore bug.json", "a saved trace, at its last step"),
        ],
        groups: &[],
    },
    Page {
        command: "judge",
        examples: [
            ("judge calls.jsonl --object register", "is it linearizable?"),
            ("judge calls.jsonl --object kv --model all", "which models hold?"),
            ("judge history.edn --object list-append", "which isolation levels hold?"),
        ],
        groups: &[
            ("What to test", &["object", "model", "waive", "negative-balances"]),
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
        command: "test",
        examples: [
            ("test cluster.toml --save bug.json", "real servers and their clients"),
            ("test -w echo -- ./node", "a node that speaks Maelstrom's protocol"),
            ("test -w lin-kv --faults partition -- ./node", "with faults"),
        ],
        groups: &[],
    },
    Page {
        command: "crash",
        examples: [
            ("crash --check ./check -- ./work", "crashes and power losses at each system call"),
            ("crash --setup ./init --check ./check -- ./work", "from what `./init` has stored"),
            ("crash --file-system journaled --check ./check -- ./work", "only as on ext4"),
        ],
        groups: &[],
    },
    Page {
        command: "run",
        examples: [
            ("run", "all scenarios, with reports in reports/"),
            ("run NAME --out matrix", "one row of the guarantee matrix"),
            ("run NAME --json", "its results for a program"),
        ],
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
/// for them, so it serves only for the help.
pub fn arranged(command: Command, names: &Names<'_>) -> Command {
    let commands = grouped_commands(&command);
    let command = command.mut_subcommands(|it| {
        match PAGES.iter().find(|page| page.command == it.get_name()) {
            Some(page) => with_examples(with_groups(it, page.groups), &page.examples, "", names),
            None => it,
        }
        .hide(true)
    });
    let usage = format!("{} [OPTIONS] [COMMAND]", names.program);
    with_examples(command.override_usage(usage), &EXAMPLES, &commands, names)
}

fn heading(text: &str) -> String {
    format!("\x1b[1m\x1b[4m{text}:\x1b[0m")
}

/// The commands under their headings, each with its summary.
fn grouped_commands(command: &Command) -> String {
    let all = || command.get_subcommands().filter(|it| !it.is_hide_set());
    let column = 4 + all().map(|it| it.get_name().len()).max().unwrap_or(0);
    let is_grouped = |name: &str| COMMANDS.iter().any(|(_, names)| names.contains(&name));
    let mut text = String::new();
    for (title, names) in COMMANDS {
        let named = names.iter().filter_map(|name| command.find_subcommand(name));
        let others = all().filter(|it| title == OTHER_COMMANDS && !is_grouped(it.get_name()));
        text += &format!("{}\n", heading(title));
        for member in named.chain(others) {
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

/// Begins the help with the summary and the examples. `commands` follows the usage.
fn with_examples(
    command: Command,
    examples: &[Example],
    commands: &str,
    Names { program, scenario }: &Names<'_>,
) -> Command {
    let summary = command.get_about().map(ToString::to_string).unwrap_or_default();
    let long = command.get_long_about().map(ToString::to_string).unwrap_or_default();
    let details = long.split_once("\n\n").map(|(_, details)| details.to_owned());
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
    let command = command.about(Resettable::Reset).long_about(Resettable::Reset);
    details.into_iter().fold(command, Command::long_about).help_template(template)
}
