//! What the command line needs of each kind of test, besides the harness.

use std::path::PathBuf;

use clap::ArgMatches;
use seedbed::cli::extension::{Form, warn};
use seedbed::trace::svg::Scale;
use seedbed_support::output::FAILURES;

use super::cluster_settings;
use super::options::{TestOptions, is_given};
use super::ownership::Claim;
use crate::clusters::cluster::{Cluster, Source};
use crate::clusters::{self, overrides, page};
use crate::harness::points::SPARED_POINTS;
use crate::harness::settings::{Nemesis, name_of};
use crate::harness::shard::Divide;
use crate::harness::show::{Selection, Show};
use crate::harness::store::Store;
use crate::harness::test::Trace;
use crate::harness::text::quoted;
use crate::maelstrom::show::diagram;
use crate::maelstrom::{self, Mode};

/// A kind of test, as the commands know it.
pub trait Kind: Claim + Divide {
    /// The noun by which messages to the user call the system under test, such as `cluster`.
    const NOUN: &str;
    /// Whether a run has numbered steps, which `--from` and `--to` select.
    const HAS_STEPS: bool;

    /// The lines that list the commands of a saved trace, and say how a user allows them to run.
    fn how_to_permit(&self) -> Vec<String>;

    /// The files that the commands of the test name, unless they are on seedbed's own command line.
    fn named_files(&self) -> Vec<PathBuf> {
        Vec::new()
    }

    /// Repeats the run of `trace`, and writes the core file that `--core` asks for with `request`.
    /// Returns the words of the command that opens that file.
    fn core(&self, _: &Self::Programs, _: &Trace<Self>, _: &str) -> Result<[PathBuf; 3], String> {
        Err(format!("`--core` does not apply to the trace of a {}", Self::NOUN))
    }

    /// Renders a trace in one of the forms of `seedbed export`. `scale` applies to a space-time
    /// diagram.
    fn export(&self, trace: &Trace<Self>, form: Form, scale: Scale) -> Result<String, String>;
}

impl Kind for maelstrom::Test {
    const NOUN: &str = "program";
    const HAS_STEPS: bool = true;

    fn how_to_permit(&self) -> Vec<String> {
        let command = quoted(&self.command());
        vec![format!("add `-- COMMAND`, or `--confirm-command` for the one in the file: {command}")]
    }

    fn export(&self, trace: &Trace<Self>, form: Form, scale: Scale) -> Result<String, String> {
        let drawn = diagram::of(self, trace);
        match form {
            Form::Html => Ok(drawn.html()),
            Form::Svg => Ok(drawn.svg(scale)),
            Form::Text => Ok(drawn.text()),
            Form::Shiviz => Ok(drawn.shiviz()),
            Form::Itf => Err("ITF lists states, and a program shows none".to_owned()),
        }
    }
}

impl Kind for clusters::Test {
    const NOUN: &str = "cluster";
    const HAS_STEPS: bool = false;

    fn how_to_permit(&self) -> Vec<String> {
        let advice = "add `-- CLUSTER.toml`, or `--confirm-command` for the cluster in the trace, \
                      whose files and variables may also run code. Its commands are:";
        let line =
            |(node, command)| format!("  {}: {}", self.cluster.name_of(node), quoted(command));
        [advice.to_owned()].into_iter().chain(self.cluster.commands().map(line)).collect()
    }

    fn named_files(&self) -> Vec<PathBuf> {
        self.cluster.named_files()
    }

    fn core(
        &self,
        commands: &clusters::Commands,
        trace: &Trace<Self>,
        request: &str,
    ) -> Result<[PathBuf; 3], String> {
        self.write_core(commands, trace, request, FAILURES.as_ref())
    }

    fn export(&self, trace: &Trace<Self>, form: Form, _: Scale) -> Result<String, String> {
        match form {
            Form::Html => Ok(self.page(trace)),
            Form::Svg => Ok(page::svg(&self.cluster, trace)),
            Form::Text => Ok(self.listing(trace, &Selection::all(true)).join("\n") + "\n"),
            Form::Shiviz | Form::Itf => {
                Err("the trace of a cluster has no messages or states: use html, svg or text"
                    .into())
            }
        }
    }
}

/// The test of the program that a command line names.
pub fn program_test(
    options: &TestOptions,
    matches: &ArgMatches,
) -> Result<maelstrom::Test, String> {
    let mut settings = options.settings_with_nodes(is_given(matches, "node_count"));
    for setting in &options.set {
        settings.spared_points = match setting.split_once('=') {
            Some((key, list)) if key.replace('_', "-") == SPARED_POINTS => overrides::points(list),
            _ => {
                return Err(format!(
                    "`--set` needs a cluster file, whose name ends in .toml. A program has only \
                     `--set {SPARED_POINTS}=POINTS`"
                ));
            }
        };
    }
    let mode = mode(options)?;
    let mut test = maelstrom::Test::new(options.command(), settings, options.limits(), mode)?;
    test.is_fallback =
        mode == Mode::RealTime && !options.real_time && seedbed_supervisor::IS_SUPPORTED;
    Ok(test)
}

/// Decides whether a program runs under the supervisor or in real time. Fails if it must run in
/// real time, but a requested fault needs the supervisor.
fn mode(options: &TestOptions) -> Result<Mode, String> {
    if !options.real_time {
        let Err(reason) = seedbed_supervisor::availability() else {
            return Ok(Mode::Deterministic);
        };
        warn(format_args!("seedbed: the test runs in real time, without the supervisor: {reason}"));
    }
    let virtual_only = [
        Nemesis::Pause,
        Nemesis::ClockSkew,
        Nemesis::ClockJump,
        Nemesis::PowerLoss,
        Nemesis::DiskError,
    ];
    match options.settings.nemesis.iter().find(|kind| virtual_only.contains(kind)) {
        Some(kind) => Err(format!("`--faults {}` is not possible in real time", name_of(kind))),
        None => Ok(Mode::RealTime),
    }
}

/// The test of the cluster file that a command line names.
pub fn cluster_test(options: &TestOptions, matches: &ArgMatches) -> Result<clusters::Test, String> {
    let [path] = &options.command()[..] else {
        return Err("a cluster file takes no arguments: `--set` changes its parameters".into());
    };
    let source = Source::read(path.as_ref(), &options.set)?;
    let settings = cluster_settings::of(&source, matches)?;
    let limits = cluster_settings::limits(&source, matches, options.limits())?;
    clusters::Test::new(Cluster::new(source, &settings)?, settings, limits)
}
