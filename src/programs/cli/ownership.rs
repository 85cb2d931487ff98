//! Which regression traces belong to a cluster file, and which to a program.

use std::path::{Path, PathBuf};

use seedbed_support::corpus::default_corpus;

use crate::harness::driver::Owner;
use crate::harness::settings::{Settings, name_of};
use crate::harness::test::Test;
use crate::{clusters, maelstrom};

/// How a test finds its regression traces.
pub struct Claim<T> {
    /// The folder of the regression traces without `--regressions`.
    pub default_folder: PathBuf,
    /// The subfolder of that folder in which new traces go.
    pub subfolder: &'static str,
    /// Takes a test, the one in a trace, and whether `--regressions` names a folder that tests
    /// anywhere may use. Returns whose the trace is; `None` if another test replays it.
    pub owner: fn(&T, &T, bool) -> Option<Owner>,
    /// The settings of a test that no plan has, but that a bug may need, as a user writes them.
    pub conditions: fn(&T) -> Vec<String>,
}

fn common_conditions(settings: &Settings) -> Vec<String> {
    let mut all = vec![
        format!("--latency {}", settings.latency),
        format!("--latency-dist {}", name_of(&settings.latency_dist)),
    ];
    if settings.availability > 0.0 {
        all.push(format!("--availability {}", settings.availability));
    }
    all
}

pub fn of_program() -> Claim<maelstrom::Test> {
    Claim {
        default_folder: default_corpus(),
        subfolder: maelstrom::SUBFOLDER,
        // A fix may change the command, so a trace belongs to every program with its workload.
        owner: |test, recorded, _| {
            let is_own = test.settings().workload == recorded.settings().workload;
            if is_own { Some(Owner::Own) } else { None }
        },
        conditions: |test| {
            let settings = test.settings();
            let mut all = common_conditions(settings);
            all.push(format!("--topology {}", name_of(&settings.topology)));
            all.push(format!("--consistency-models {}", settings.consistency_models.join(",")));
            all
        },
    }
}

/// The folder of a cluster is beside its file, so it does not depend on the working directory.
pub fn of_cluster(test: &clusters::Test) -> Claim<clusters::Test> {
    let folder = test.cluster.source.folder();
    let here = std::env::current_dir().unwrap_or_default();
    Claim {
        default_folder: folder.strip_prefix(here).unwrap_or(folder).join(default_corpus()),
        subfolder: clusters::SUBFOLDER,
        owner: owner_of_cluster,
        conditions: conditions_of_cluster,
    }
}

fn owner_of_cluster(
    test: &clusters::Test,
    recorded: &clusters::Test,
    is_named: bool,
) -> Option<Owner> {
    let own = &test.cluster.source;
    let stored = &recorded.cluster.source.path;
    let name = stored.file_name().unwrap_or_default();
    // The default folder may have been copied or moved together with its cluster files.
    let beside = own.folder().join(name);
    let file: &Path = if is_named && stored.exists() { stored } else { &beside };
    match file.canonicalize() {
        _ if recorded.origin.is_some() => None,
        Ok(file) if file == own.path => Some(Owner::Own),
        Ok(_) => None,
        Err(_) => Some(Owner::Gone(name.display().to_string())),
    }
}

fn conditions_of_cluster(test: &clusters::Test) -> Vec<String> {
    let cluster = &test.cluster;
    let mut all = common_conditions(test.settings());
    all.extend(cluster.model.iter().map(|model| format!("--set model={model}")));
    if cluster.has_preemptions {
        all.push("--set preemptions=true".to_owned());
    }
    if cluster.has_one_file_system {
        all.push("--set one-file-system=true".to_owned());
    }
    if test.settings().loses_writes() {
        all.push(format!("--set file-system={}", name_of(&cluster.file_system)));
    }
    all
}
