//! Which regression traces belong to a cluster file, and which to a program.

use std::path::{Path, PathBuf};

use seedbed_support::corpus::default_corpus;

use crate::harness::regressions::{Incompatibility, Keep};
use crate::harness::settings::{Settings, name_of};
use crate::harness::test::Test;
use crate::{clusters, maelstrom};

/// Whose a regression trace is.
pub enum Owner {
    Own,
    /// Another test, which replays the trace itself.
    Other,
    /// The cluster file with this name, which no longer exists. It may have been renamed.
    Gone(String),
}

/// How a kind of test finds its regression traces. `recorded` is the test in such a trace.
pub trait Claim: Keep {
    /// The folder of the regression traces without `--regressions`.
    fn default_folder(&self) -> PathBuf {
        default_corpus()
    }

    /// Whose the trace is. If its folder `is_named` by `--regressions`, tests anywhere may use it.
    fn owner(&self, recorded: &Self, is_named: bool) -> Owner;

    /// Whether the `incompatibility` of an own trace is due to an edit, which no option mends.
    fn is_outdated(&self, _recorded: &Self, _misfit: &Incompatibility) -> bool {
        false
    }

    /// The settings that no plan has, but that a bug may need, as a user writes them.
    fn conditions(&self) -> Vec<String>;
}

fn common_conditions(settings: &Settings) -> Vec<String> {
    let mut all = vec![
        format!("--latency {}", settings.latency),
        format!("--latency-dist {}", name_of(&settings.latency_dist)),
    ];
    all.extend(
        (settings.availability > 0.0).then(|| format!("--availability {}", settings.availability)),
    );
    all
}

impl Claim for maelstrom::Test {
    /// A fix may change the command, so a trace belongs to every program with its workload.
    fn owner(&self, recorded: &Self, _: bool) -> Owner {
        if self.settings().workload == recorded.settings().workload {
            Owner::Own
        } else {
            Owner::Other
        }
    }

    fn conditions(&self) -> Vec<String> {
        let settings = self.settings();
        let mut all = common_conditions(settings);
        all.push(format!("--topology {}", name_of(&settings.topology)));
        all.push(format!("--consistency-models {}", settings.consistency_models.join(",")));
        all
    }
}

impl Claim for clusters::Test {
    /// It is beside the cluster file, so it does not depend on the working directory.
    fn default_folder(&self) -> PathBuf {
        let (folder, here) = (self.cluster.source.folder(), std::env::current_dir());
        folder.strip_prefix(here.unwrap_or_default()).unwrap_or(folder).join(default_corpus())
    }

    fn owner(&self, recorded: &Self, is_named: bool) -> Owner {
        let (own, stored) = (&self.cluster.source, &recorded.cluster.source.path);
        let name = stored.file_name().unwrap_or_default();
        // The default folder may have been copied or moved together with its cluster files.
        let beside = own.folder().join(name);
        let file: &Path = if is_named && stored.exists() { stored } else { &beside };
        match file.canonicalize() {
            _ if recorded.origin.is_some() => Owner::Other,
            Ok(file) if file == own.path => Owner::Own,
            Ok(_) => Owner::Other,
            Err(_) => Owner::Gone(name.display().to_string()),
        }
    }

    fn is_outdated(&self, recorded: &Self, incompatibility: &Incompatibility) -> bool {
        let (new, old) = (&self.cluster, &recorded.cluster);
        match incompatibility {
            Incompatibility::Nodes(_) | Incompatibility::CustomFault { .. } => true,
            Incompatibility::Calls => new.object != old.object,
            _ => false,
        }
    }

    fn conditions(&self) -> Vec<String> {
        let (cluster, mut all) = (&self.cluster, common_conditions(self.settings()));
        all.extend(cluster.model.iter().map(|model| format!("--set model={model}")));
        all.extend(cluster.has_preemptions.then(|| "--set preemptions=true".to_owned()));
        all.extend(cluster.has_one_file_system.then(|| "--set one-file-system=true".to_owned()));
        if self.settings().loses_writes() {
            all.push(format!("--set file-system={}", name_of(&cluster.file_system)));
        }
        all
    }
}
