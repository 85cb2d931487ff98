//! The file of a cluster's trace.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use seedbed_support::small::by_insertion;
use serde::{Deserialize, Serialize};

use super::cluster::{Cluster, Source};
use super::host::{self, Commands};
use super::revision::Revision;
use super::{Test, Trace};
use crate::harness::digests::Digests;
use crate::harness::failure_rate::FailureRate;
use crate::harness::incompatibility::Incompatibility;
use crate::harness::limits::Limits;
use crate::harness::local_paths::without_local_paths;
use crate::harness::settings::Settings;
use crate::harness::store::{self, Format, Saved, Store};

/// The `#[test]` in which a cluster of `seedbed-cluster` is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    pub package: String,
    /// The name of the test program.
    pub target: String,
    /// The path of the test's function.
    pub name: String,
    /// How many clusters the test simulates before this one.
    pub position: u32,
    /// For a regression trace, under how many other schedules it has failed when it was kept.
    #[serde(rename = "share", default, skip_serializing_if = "Option::is_none")]
    pub failure_rate: Option<FailureRate>,
}

/// The contents of a trace's file. The trace `T` is borrowed to be written.
#[derive(Serialize, Deserialize)]
pub struct File<T> {
    /// The version of the file's format.
    cluster_trace_version: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    test: Option<Origin>,
    /// For a regression trace without a `test`, under how many other schedules it has failed.
    #[serde(rename = "share", default, skip_serializing_if = "Option::is_none")]
    failure_rate: Option<FailureRate>,
    /// The cluster file, with its `--set` options.
    file: Source,
    settings: Settings,
    /// The resident bytes that a node may use.
    memory_max: u64,
    /// The CPU time that a node may take without waiting, unless that is the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cpu_max: Option<Duration>,
    /// The rules of the run. A file of version 1 has the first revision.
    #[serde(default)]
    revision: Revision,
    /// All environment variables of each node, by the node's name.
    environments: BTreeMap<String, BTreeMap<String, String>>,
    /// The SHA-256 of the executables, and of the files that were read from the cluster's folder.
    digests: Digests,
    trace: T,
}

impl Store for Test {
    const FORMAT: Format = Format { key: "cluster_trace_version", version: 3 };

    type File = File<Trace>;
    type Build = Digests;

    fn store(
        &self,
        _: &Commands,
        trace: &Trace,
        failure_rate: Option<FailureRate>,
    ) -> serde_json::Result<String> {
        let nodes = self.cluster.nodes.iter();
        let json = serde_json::to_string_pretty(&File {
            cluster_trace_version: Self::FORMAT.version,
            test: self.origin.clone().map(|origin| Origin { failure_rate, ..origin }),
            failure_rate: if self.origin.is_none() { failure_rate } else { None },
            file: self.cluster.source.clone(),
            settings: self.settings.clone(),
            memory_max: self.limits.memory_max,
            cpu_max: self.limits.stored_cpu_max(),
            revision: self.revision,
            environments: by_insertion(
                nodes.map(|node| (node.name.clone(), node.environment.clone())),
            ),
            digests: host::digests(&self.cluster, &trace.inputs),
            trace,
        })?;
        // A `#[test]` may have left the folder of its package.
        let here = if self.origin.is_none() { std::env::current_dir().ok() } else { None };
        Ok(without_local_paths(&json, here.as_deref().unwrap_or(self.cluster.source.folder())))
    }

    fn load(file: File<Trace>) -> Result<Saved<Test>, String> {
        let limits = Limits::stored(file.memory_max, file.cpu_max);
        let failure_rate =
            file.test.as_ref().map_or(file.failure_rate, |origin| origin.failure_rate);
        let File {
            file: source,
            test: origin,
            settings,
            revision,
            mut environments,
            digests,
            trace,
            ..
        } = file;
        let mut cluster = Cluster::new(source, &settings)?;
        for node in &mut cluster.nodes {
            node.environment.extend(environments.remove(&node.name).unwrap_or_default());
        }
        let Trace { plan, run, .. } = &trace;
        if !plan.is_valid(&cluster)
            || !run.is_valid(&cluster)
            || trace.core().iter().any(|call| *call >= run.calls.len())
            || run.calls.iter().any(|call| !call.request.is_object())
        {
            return Err("the trace is damaged: a node, call or time in it is out of range".into());
        }
        let test = Test { revision, origin, ..Test::new(cluster, settings, limits)? };
        Ok(Saved { test, build: digests, trace, failure_rate })
    }

    /// The path of the cluster's file, and its `--set` options.
    fn command(&self) -> Vec<String> {
        let source = &self.cluster.source;
        let here = std::env::current_dir().unwrap_or_default();
        let path = source.path.strip_prefix(here).unwrap_or(&source.path);
        let set = source.set.iter().flat_map(|setting| ["--set".to_owned(), setting.clone()]);
        [path.display().to_string()].into_iter().chain(set).collect()
    }

    /// The saved test with the cluster file and the `--set` options in `command`. The cluster takes
    /// no `--set` option from the trace, because a parameter may be part of a node's command.
    fn with_command(saved: &Saved<Test>, command: Option<&[String]>) -> Result<Test, String> {
        let Test { cluster: recorded, settings, limits, revision, origin, .. } = &saved.test;
        let Some(command) = command else {
            let mut cluster = Cluster::new(recorded.source.clone(), settings)?;
            for (node, old) in cluster.nodes.iter_mut().zip(&recorded.nodes) {
                node.environment.clone_from(&old.environment);
            }
            let test = Test::new(cluster, settings.clone(), *limits)?;
            return Ok(Test { revision: *revision, origin: origin.clone(), ..test });
        };
        let (path, options) = command.split_first().ok_or("the command is empty")?;
        let mut options = options.iter().map(String::as_str);
        let mut set = Vec::new();
        while let Some(word) = options.next() {
            let setting =
                if word == "--set" { options.next() } else { word.strip_prefix("--set=") };
            let wrong = "only a cluster file and `--set KEY=VALUE` may follow `--`";
            set.push(setting.ok_or(wrong)?.to_owned());
        }
        let cluster = Cluster::new(Source::read(path.as_ref(), &set)?, settings)?;
        let names =
            |cluster: &Cluster| Vec::from_iter(cluster.nodes.iter().map(|it| it.name.clone()));
        if names(&cluster) != names(recorded) || !saved.trace.plan.is_valid(&cluster) {
            let reason = format!("the trace needs the nodes {}", names(recorded).join(", "));
            return Err(cluster.error(reason));
        }
        Ok(Test { revision: *revision, ..Test::new(cluster, settings.clone(), *limits)? })
    }

    fn changes(&self, _: &Commands, repeated: &Trace, saved: &Saved<Test>) -> Vec<String> {
        let mut notes = Vec::new();
        for (path, digest) in host::digests(&self.cluster, &repeated.inputs) {
            if saved.build.get(&path) != Some(&digest) {
                notes.push(format!("{} has changed, or is new", path.display()));
            }
        }
        let new = &self.cluster.source;
        let old = &saved.test.cluster.source;
        if (&new.text, &new.set) != (&old.text, &old.set) {
            notes.push("the cluster has changed; it gets the same calls and faults".to_owned());
        }
        if repeated.run.publications().next().is_some() {
            notes.push("only a replay in the run's `#[test]` checks its invariants".to_owned());
        }
        notes
    }

    fn file_name(&self, trace: &Trace) -> String {
        let target = self.origin.as_ref().map(|origin| origin.target.as_str());
        store::file_name(&self.cluster.source.name(), target, trace)
    }

    fn named_files(&self) -> Vec<PathBuf> {
        self.cluster.named_files()
    }

    fn digests(&self, _: &Commands, trace: &Trace) -> Digests {
        host::digests(&self.cluster, &trace.inputs)
    }

    fn incompatibility(&self, saved: &Saved<Test>) -> Option<Incompatibility> {
        self.incompatibility_of(saved)
    }

    /// A `#[test]` has no options, so only an edit changes it.
    fn is_outdated(&self, saved: &Saved<Test>, cause: &Incompatibility) -> bool {
        self.origin.is_some()
            || match cause {
                Incompatibility::Nodes(_) | Incompatibility::CustomFault { .. } => true,
                Incompatibility::Calls => self.cluster.object != saved.test.cluster.object,
                _ => false,
            }
    }

    fn excluded_fault(&self, saved: &Saved<Test>) -> Option<Incompatibility> {
        self.excluded_fault_of(saved)
    }
}
