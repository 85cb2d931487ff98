//! The test that a command line names: that of a Maelstrom program, or of a cluster file.

use clap::ArgMatches;
use seedbed::cli::extension::warn;

use super::cluster_settings;
use super::options::TestOptions;
use crate::clusters::cluster::{Cluster, Source};
use crate::clusters::{self, overrides};
use crate::harness::options::arguments::is_given;
use crate::harness::options::table::{self, Values};
use crate::harness::points::SPARED_POINTS;
use crate::harness::settings::{Nemesis, Settings, name_of};
use crate::maelstrom::{self, Mode};

/// The test of the program that a command line names.
pub fn program_test(
    options: &TestOptions,
    matches: &ArgMatches,
) -> Result<maelstrom::Test, String> {
    let Values { settings, limits } = Values::of(matches, table::all());
    let mut settings = options.with_nodes(settings, is_given(matches, table::NODE_COUNT.name));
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
    let mode = mode(options, &settings)?;
    let mut test = maelstrom::Test::new(options.command(), settings, limits.validated()?, mode)?;
    test.is_fallback =
        mode == Mode::RealTime && !options.real_time && seedbed_supervisor::IS_SUPPORTED;
    Ok(test)
}

/// Decides whether a program runs under the supervisor or in real time. Fails if it must run in
/// real time, but a requested fault needs the supervisor.
fn mode(options: &TestOptions, settings: &Settings) -> Result<Mode, String> {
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
    match settings.nemesis.iter().find(|kind| virtual_only.contains(kind)) {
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
    let Values { settings, limits } = cluster_settings::of(&source, matches)?;
    clusters::Test::new(Cluster::new(source, &settings)?, settings, limits.validated()?)
}
