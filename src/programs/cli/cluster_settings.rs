//! The settings of a cluster's test: the options of the command line, and else those of its file.

use clap::{ArgMatches, Args, Command, FromArgMatches};
use seedbed::cli::extension::size;
use seedbed_support::spelling::hint;

use super::options::{cpu_limit, is_given};
use crate::clusters::cluster::Source;
use crate::clusters::file::{self, File};
use crate::clusters::options::{LIMITS, OPTIONS, with_current_names};
use crate::clusters::overrides;
use crate::harness::limits::Limits;
use crate::harness::settings::{Nemesis, Settings, stored_name};

/// The options of `test` that apply only to programs, each with the reason why a cluster refuses
/// it.
const OF_NODES: [(&str, &str); 8] = [
    ("workload", "the file has `object`"),
    ("consistency-models", "the file has `model`"),
    ("node-count", "the file lists the servers"),
    ("nodes", "the file lists the servers"),
    ("concurrency", "the file lists the clients"),
    ("topology", "the servers have their own configuration"),
    ("bin", "the file has the commands"),
    ("real-time", "its network exists only under the supervisor"),
];

/// The options that only refine `--faults`.
const OF_FAULTS: [&str; 2] = ["fault-targets", "partition-kinds"];

/// The settings of the command line `matches`, with the defaults of the file's `[options]`.
pub fn of(source: &Source, matches: &ArgMatches) -> Result<Settings, String> {
    let given = |option: &str| {
        let id = stored_name(option).replace('-', "_");
        let values = matches.get_raw(&id).filter(|_| is_given(matches, &id))?;
        Some(Vec::from_iter(values.map(|value| value.to_string_lossy())).join(","))
    };
    if let Some((option, reason)) = OF_NODES.iter().find(|(option, _)| given(option).is_some()) {
        return Err(format!("`--{option}` does not apply to a cluster: {reason}"));
    }
    let File { options: defaults, fault: commands, .. } =
        File::parse(&source.text).map_err(|reason| source.error(reason))?;
    let defaults = with_current_names(&defaults).map_err(|reason| source.error(reason))?;
    let keys = [&OPTIONS[..], &LIMITS].concat();
    if let Some(key) = defaults.keys().find(|key| !keys.contains(&key.as_str())) {
        let unknown = || format!("`[options]` has no key `{key}`; {}", hint(key, "keys", keys));
        return Err(source.error(overrides::misplaced(key, "[options]").unwrap_or_else(unknown)));
    }
    let arguments = OPTIONS.iter().filter_map(|option| {
        let value = given(option).or_else(|| defaults.get(*option).map(file::plain))?;
        (!value.is_empty()).then(|| format!("--{option}={value}"))
    });
    let parser = Settings::augment_args(Command::new("test").no_binary_name(true));
    let parsed =
        parser.try_get_matches_from(arguments).and_then(|it| Settings::from_arg_matches(&it));
    let mut settings = parsed.map_err(|error| {
        let text = error.to_string();
        let reason = text.split("\n\n").next().unwrap_or_default().trim_start_matches("error: ");
        source.error(format!("`[options]`: {reason}"))
    })?;
    let lacks_commands = !commands.is_empty() && !settings.nemesis.contains(&Nemesis::Command);
    if lacks_commands && given("faults").is_none() {
        settings.nemesis.push(Nemesis::Command);
    }
    // The file may refine a fault that the command line has left out.
    if given("faults").is_some() && OF_FAULTS.iter().all(|option| given(option).is_none()) {
        if !settings.stops_nodes() {
            settings.nemesis_targets.clear();
        }
        if !settings.nemesis.contains(&Nemesis::Partition) {
            settings.partition_kinds.clear();
        }
    }
    if given("faults").is_some() && given("long-faults").is_none() {
        settings.long_faults &= settings.can_have_long_faults();
    }
    Ok(settings)
}

/// The `limits` of the command line `matches`, with the defaults of the file's `[options]`.
pub fn limits(source: &Source, matches: &ArgMatches, limits: Limits) -> Result<Limits, String> {
    let defaults = File::parse(&source.text).map_err(|reason| source.error(reason))?.options;
    let [cpu, memory] = LIMITS.map(|key| {
        defaults.get(key).filter(|_| !is_given(matches, &key.replace('-', "_"))).map(file::plain)
    });
    let wrong = |reason| source.error(format!("a limit in `[options]`: {reason}"));
    Ok(Limits {
        cpu_max: cpu.map_or(Ok(limits.cpu_max), |text| cpu_limit(&text)).map_err(wrong)?,
        memory_max: memory.map_or(Ok(limits.memory_max), |text| size(&text)).map_err(wrong)?,
    })
}
