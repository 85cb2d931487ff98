//! The settings of a cluster's test: the options of the command line, and else those of its file.

use clap::ArgMatches;

use crate::clusters::cluster::Source;
use crate::clusters::file::File;
use crate::clusters::options;
use crate::harness::options::arguments::is_given;
use crate::harness::options::table::{self, Row, Values};
use crate::harness::settings::Nemesis;

/// The options outside the table that only a program has, each with the reason why a cluster
/// refuses it.
const OF_PROGRAMS: [(&str, &str); 3] = [
    ("nodes", "the file lists the servers"),
    ("bin", "the file has the commands"),
    ("real_time", "its network exists only under the supervisor"),
];

/// The values of the command line `matches`, with the defaults of the file's `[options]`.
pub fn of(source: &Source, matches: &ArgMatches) -> Result<Values, String> {
    let of_table = table::all().filter_map(|row| Some((row.name, row.refusal?)));
    if let Some((id, reason)) = of_table.chain(OF_PROGRAMS).find(|(id, _)| is_given(matches, id)) {
        return Err(format!("`--{}` does not apply to a cluster: {reason}", id.replace('_', "-")));
    }
    let given = |row: &Row| is_given(matches, row.name);
    let file = File::parse(&source.text).map_err(|reason| source.error(reason))?;
    let mut values = options::read(&file.options, &given).map_err(|reason| source.error(reason))?;
    for row in table::of_clusters().filter(|row| given(row)) {
        row.read(matches, &mut values);
    }
    let settings = &mut values.settings;
    if !given(&table::FAULTS) {
        if !file.fault.is_empty() && !settings.nemesis.contains(&Nemesis::Command) {
            settings.nemesis.push(Nemesis::Command);
        }
        return Ok(values);
    }
    // The file may refine a fault that the command line has left out.
    if !given(&table::FAULT_TARGETS) && !given(&table::PARTITION_KINDS) {
        if !settings.stops_nodes() {
            settings.nemesis_targets.clear();
        }
        if !settings.nemesis.contains(&Nemesis::Partition) {
            settings.partition_kinds.clear();
        }
    }
    if !given(&table::LONG_FAULTS) {
        settings.long_faults &= settings.can_have_long_faults();
    }
    Ok(values)
}
