//! How a cluster's run is shown: as text, and as a page with timelines and logs.

use super::file::FileSystem;
use super::plan::Plan;
use super::run::Run;
use super::{Test, Trace, listing, page};
use crate::harness::aim::Aims;
use crate::harness::campaign::Campaign;
use crate::harness::settings::Nemesis;
use crate::harness::show::{Selection, Show, explanation};
use crate::harness::verdict::{Verdict, WITHIN_LIMITS};

impl Show for Test {
    /// The index of a node in the cluster.
    type Node = usize;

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

    fn call(&self, run: &Run, index: usize) -> String {
        listing::call(&self.cluster, &run.calls[index])
    }

    fn listing(&self, trace: &Trace, selection: &Selection<usize>) -> Vec<String> {
        listing::lines(&self.cluster, trace, selection)
    }

    /// Asks for the listing of `shown`, without introductory lines, if neither that run nor the
    /// whole test holds.
    fn introduction(campaign: &Campaign<Test>, shown: &Trace) -> Option<Vec<String>> {
        (shown.verdict != Verdict::Holds && campaign.summary.verdict() != Verdict::Holds)
            .then(Vec::new)
    }

    fn aims(plan: &mut Plan) -> &mut Aims {
        &mut plan.aims
    }

    fn advice(&self, trace: &Trace) -> Option<String> {
        if self.origin.is_some() {
            // The advice names options of the command line.
            return None;
        } else if trace.property() == Some(WITHIN_LIMITS) {
            return Some("`--memory` and `--cpu-limit` set the limits".to_owned());
        }
        let loses_power = trace.plan.kinds_of_faults().any(|kind| kind == Nemesis::PowerLoss);
        (loses_power && self.cluster.file_system == FileSystem::Posix).then(|| {
            let advice = "`--set file-system=journaled` tries one that behaves like ext4";
            format!("the file system keeps only what POSIX promises: {advice}")
        })
    }

    fn page(&self, trace: &Trace) -> String {
        page::html(&self.cluster, trace, &explanation(self, trace))
    }

    #[cfg_attr(not(feature = "judge"), expect(unused_variables))]
    fn history(&self, run: &Run) -> Option<String> {
        match self.cluster.object {
            #[cfg(feature = "judge")]
            Some(_) => Some(super::history::of(&self.cluster, run).text),
            _ => None,
        }
    }

    #[cfg(feature = "judge")]
    fn judges(&self) -> Option<crate::harness::judges::Judges<'_>> {
        super::history::judges(&self.cluster)
    }
}
