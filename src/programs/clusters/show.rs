//! How a cluster's run is shown: as text, and as a page with timelines and logs.

use std::path::{Path, PathBuf};

use seedbed_support::output::unwritable;
use serde_json::Value;

use super::file::FileSystem;
use super::host::Commands;
use super::run::Run;
use super::{Summary, Test, Trace, listing, page, simulation, summary, targets};
use crate::harness::options::values;
use crate::harness::settings::Nemesis;
use crate::harness::show::{Form, Selection, Show, explanation};
use crate::harness::text::quoted;
use crate::harness::time::{self, MILLISECOND};
use crate::harness::verdict::{Verdict, WITHIN_LIMITS};

impl Show for Test {
    /// The index of a node in the cluster.
    type Node = usize;

    const NOUN: &str = "cluster";
    const CAUSES_OF_DIFFERENCE: &str =
        "files outside the nodes' folders, and `rdrand` or `cpuid` in code that is not patched";
    const UNEXPLAINED_DIFFERENCE: &str =
        "a node is nondeterministic, or a library that it loads has changed";

    fn node(&self, _: &Trace, name: &str) -> Result<usize, String> {
        let index = self.cluster.nodes.iter().position(|node| node.name == name);
        index.ok_or_else(|| format!("the run has no {name}"))
    }

    fn heading(&self, Trace { verdict, from, run, .. }: &Trace) -> String {
        let name = self.cluster.source.name();
        format!("{name}: {} ({from}; digest {})", verdict.clause(""), run.digest)
    }

    fn core_calls(&self, trace: &Trace) -> Vec<String> {
        trace.core().iter().map(|it| listing::call(&self.cluster, &trace.run.calls[*it])).collect()
    }

    fn listing(&self, trace: &Trace, selection: &Selection<usize>) -> Vec<String> {
        listing::lines(&self.cluster, trace, selection)
    }

    /// Asks for the listing of `shown`, without introductory lines, if neither that run nor the
    /// whole test holds.
    fn introduction(summary: &Summary, shown: &Trace) -> Option<Vec<String>> {
        if shown.verdict == Verdict::Holds || summary.verdict() == Verdict::Holds {
            return None;
        }
        Some(Vec::new())
    }

    fn advice(&self, trace: &Trace) -> Option<String> {
        if self.origin.is_some() {
            // The advice names options of the command line.
            return None;
        } else if trace.property() == Some(WITHIN_LIMITS) {
            return Some("`--memory` and `--cpu-limit` set the limits".to_owned());
        }
        let loses_power = trace.plan.kinds_of_faults().any(|kind| kind == Nemesis::PowerLoss);
        if !loses_power || self.cluster.file_system != FileSystem::Posix {
            return None;
        }
        let advice = "`--set file-system=journaled` tries one that behaves like ext4";
        Some(format!("the file system keeps only what POSIX promises: {advice}"))
    }

    fn export(&self, trace: &Trace, form: Form) -> Result<String, String> {
        match form {
            Form::Html => Ok(page::html(&self.cluster, trace, &explanation(self, trace))),
            Form::Svg { .. } => Ok(page::svg(&self.cluster, trace)),
            Form::Text => Ok(self.listing(trace, &Selection::all(true)).join("\n") + "\n"),
            Form::Shiviz | Form::Itf => {
                Err("the trace of a cluster has no messages or states: use html, svg or text"
                    .into())
            }
        }
    }

    #[cfg_attr(not(feature = "judge"), expect(unused_variables))]
    fn history(&self, run: &Run) -> Option<String> {
        match self.cluster.object {
            #[cfg(feature = "judge")]
            Some(_) if !self.cluster.has_own_object() => {
                Some(super::history::of(&self.cluster, run).text)
            }
            _ => None,
        }
    }

    #[cfg(feature = "judge")]
    fn judges(&self) -> Option<crate::harness::judges::Judges<'_>> {
        super::history::judges(&self.cluster)
    }

    fn how_to_permit(&self) -> Vec<String> {
        let advice = "add `-- CLUSTER.toml`, or `--confirm-command` for the cluster in the trace, \
                      whose files and variables may also run code. Its commands are:";
        let line =
            |(node, command)| format!("  {}: {}", self.cluster.name_of(node), quoted(command));
        [advice.to_owned()].into_iter().chain(self.cluster.commands().map(line)).collect()
    }

    /// The `request` is `NODE` for the end of the run, or `NODE@SECONDS`.
    fn write_core(
        &self,
        commands: &Commands,
        trace: &Trace,
        request: &str,
        folder: &Path,
    ) -> Result<[PathBuf; 3], String> {
        let (name, seconds) =
            request.split_once('@').map_or((request, None), |(name, it)| (name, Some(it)));
        let names = Vec::from_iter(self.cluster.nodes.iter().map(|node| node.name.as_str()));
        let node = targets::index_of(name, &names)?;
        let time = match seconds.map(values::seconds) {
            // A listing rounds its times to milliseconds.
            Some(Ok(seconds @ 0.0..)) => {
                time::from_seconds(seconds).saturating_add(MILLISECOND / 2)
            }
            Some(_) => return Err(format!("`{request}` has no time, such as {name}@1.250")),
            // The process of a node that exits is gone after its last step.
            None if trace.run.ends_with_exit_of(node) => trace.run.end.saturating_sub(1),
            None => trace.run.end,
        };
        if time > trace.run.end + MILLISECOND {
            return Err(format!("the run ends at {}", time::shown(trace.run.end)));
        }
        let path = folder.join(format!("{}-{name}.core", self.cluster.source.name()));
        std::fs::create_dir_all(folder).map_err(|error| unwritable(folder, &error))?;
        let program = simulation::write_core(self, (commands, &trace.plan), (node, time), &path)?;
        Ok(["gdb".into(), program, path])
    }

    fn name(summary: &Summary) -> String {
        summary.subject.name.clone()
    }

    fn settings_line(summary: &Summary) -> String {
        summary::settings_line(summary)
    }

    fn warnings(summary: &Summary) -> Vec<String> {
        summary::warnings(summary)
    }

    fn notes(summary: &Summary) -> Vec<String> {
        summary::notes(summary)
    }

    fn statistics(summary: &Summary) -> Vec<String> {
        summary::statistics(summary)
    }

    fn add_json(summary: &Summary, report: &mut Value) {
        summary::add_json(summary, report);
    }
}
