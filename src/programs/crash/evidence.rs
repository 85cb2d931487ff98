//! The controls of a crash test, and the verdict of a search that has found no failure.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use seedbed_supervisor::disk::{Uncovered, copy_directory, digest_of_directory, set_modified};
use seedbed_support::small::SmallSet;

use super::Severity;
use super::calls::Call;
use super::checker::{Checker, Checks};
use super::machine::{FOLDER, TMP, supervised};
use super::promises::Promises;
use super::run::{Program, Recording, uncopied};
use super::search::Search;
use super::states::States;
use crate::harness::one_shot::{Ending, GO_ON};
use crate::harness::points::without_numbers;
use crate::harness::verdict::{Skip, Verdict};

/// The checks of a test that need no fault.
pub struct Controls<'a> {
    pub states: &'a States<'a>,
    pub checks: &'a Checks<'a>,
    /// The machine's folder with the files that the command leaves.
    pub end: &'a Path,
}

/// Replaces the contents of `file` with garbage, and keeps its attributes.
fn garble(file: &Path) -> std::io::Result<()> {
    let metadata = file.metadata()?;
    #[cfg(unix)]
    fs::set_permissions(file, std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
    fs::write(file, [0xa5; 8192])?;
    set_modified(file, metadata.modified()?)?;
    fs::set_permissions(file, metadata.permissions())
}

/// The advice for a command with these `calls` that seems to keep its store under a random name in
/// `/tmp`, after a `separator`. The text is empty for any other command.
pub fn advice_on_tmp(calls: &[Call], separator: &str) -> String {
    let names = calls.iter().flat_map(Call::paths).filter_map(|path| path.strip_prefix("/tmp/"));
    let mut names = names.filter_map(|path| path.split('/').next());
    names.find(|name| without_numbers(name) != *name).map_or_else(String::new, |name| {
        format!(
            "{separator}The command uses /tmp/{name}. A name from `tempdir()` or `mktemp` is \
             another one in the setup, the command and the check, so give the store a relative path"
        )
    })
}

/// Why a test is incomplete, if its faults miss writes in this `way` because a file has crossed the
/// border of the folder.
fn crossing(way: &Uncovered) -> Option<String> {
    let Uncovered::CrossesBorder(path) = way else { return None };
    Some(format!(
        "{} is moved or linked into or out of the folder, so faults miss its data and earlier \
         writes: copy the file, or keep both paths in the folder",
        path.display()
    ))
}

impl Controls<'_> {
    /// Runs the check with all promises in a copy of the machine's folder `root`, in which the
    /// files `garbled` are garbage. Their paths are as in calls.
    fn check_in_copy(&self, root: &Path, garbled: &SmallSet<&String>) -> Result<Ending, String> {
        let copy = self.states.workload.new_root();
        copy_directory(root, &copy, &[]).map_err(uncopied)?;
        let files = garbled.iter().map(|path| match path.strip_prefix('/') {
            Some(in_tmp) => copy.join(in_tmp),
            None => copy.join(FOLDER).join(path),
        });
        for file in files.filter(|it| it.symlink_metadata().is_ok_and(|it| it.is_file())) {
            let _ = garble(&file);
        }
        let promises = &self.states.recording.promises.lines;
        Ok(supervised(|tracer| Checker::new(self.checks, tracer).check(&copy, promises))?.ending)
    }

    /// Fails unless the check passes without a fault. If it is to be crashed, it must pass twice.
    pub fn require_pass(&self) -> Result<(), String> {
        let States { workload, recording, .. } = self.states;
        let ending = self.check_in_copy(self.end, &SmallSet::new())?;
        if !ending.is_success() {
            let mut advice = advice_on_tmp(&recording.calls, "\n");
            if recording.uses_shared_memory {
                advice += "\nThe command leaves files in /dev/shm, which is empty for the check. \
                           Keep the store in the folder";
            }
            return Err(format!("without any fault, the check {}{advice}", ending.explanation()));
        } else if workload.test.recoveries == 0 {
            return Ok(());
        }
        let checked = workload.new_root();
        let program = Program::Recovery { state: self.end, promises: &recording.promises.lines };
        let run = supervised(|tracer| {
            workload.run(tracer, (program, Severity::Crash), &mut |moment| match moment.call {
                Some(_) => GO_ON,
                None => moment.write(&moment.disk.crash_image(), &checked).and(GO_ON),
            })
        })?;
        if let Some(excess) = run.excess {
            return Err(format!("the recovery can't be crashed, because the check {excess}"));
        }
        match self.check_in_copy(&checked, &SmallSet::new())? {
            ending if ending.is_success() => Ok(()),
            ending => Err(format!(
                "a crash in the recovery needs a check that can run again in what it leaves. \
                 Without any fault, its second run {}",
                ending.explanation()
            )),
        }
    }

    /// The vacuous verdict of a test that could not have failed, if this is one. Adds the caveat
    /// of a test that could hardly have failed.
    fn vacuity(&self, caveats: &mut Vec<String>) -> Result<Option<Verdict>, String> {
        let Recording { calls, promises, .. } = self.states.recording;
        let prepared = self.states.workload.prepared;
        let digests =
            |root: &Path| [FOLDER, TMP].map(|name| digest_of_directory(&root.join(name)).ok());
        let paths = SmallSet::from_iter(calls.iter().flat_map(Call::paths));
        if paths.is_empty() && digests(self.end) == digests(prepared) {
            let reason = "the command writes no file in its folder";
            return Ok(Some(Verdict::vacuous(Skip::NoWriteSucceeds, reason)));
        } else if promises.lines.is_empty() {
            let reason = "the command prints no promise: let it print a line whenever it has \
                          stored something";
            return Ok(Some(Verdict::vacuous(Skip::NoRequestSucceeds, reason)));
        }
        if self.check_in_copy(prepared, &SmallSet::new())?.is_success() {
            if self.check_in_copy(self.end, &paths)?.is_success() {
                let reason = format!(
                    "the check can't fail: it passes if all that the command writes is lost, and \
                     if all is garbage{}",
                    advice_on_tmp(calls, ". ")
                );
                return Ok(Some(Verdict::vacuous(Skip::NotApplicable, reason)));
            }
            caveats.push("the check also passes if all that the command writes is lost".to_owned());
        }
        Ok(None)
    }

    /// The verdict of a whole search that has found nothing, and the caveats of a pass.
    pub fn verdict(
        &self,
        uncovered_reads: &BTreeSet<PathBuf>,
        search: &Search,
        caveats: &mut Vec<String>,
    ) -> Result<Verdict, String> {
        if let Some(path) = uncovered_reads.first() {
            return Ok(Verdict::incomplete(format!(
                "the check reads {}, which the command changes outside the folder, where no fault \
                 covers it: keep that file in the folder",
                path.display()
            )));
        } else if let Some(reason) = search.uncovered.iter().find_map(crossing) {
            return Ok(Verdict::incomplete(reason));
        } else if let Some(verdict) = self.vacuity(caveats)? {
            return Ok(verdict);
        }
        let Recording { calls, promises, leaves_process, mapped, .. } = self.states.recording;
        // A closure's promises are never buffered.
        let printed = if self.checks.test.has_closures { None } else { Some(promises) };
        let flushed = self.states.workload.run_line_buffered(self.states.recording)?;
        let is_buffered = flushed.is_some_and(|flushed| !promises.come_as_in(&flushed.promises));
        caveats.extend(printed.and_then(Promises::caveat));
        let buffered = "a promise waits in a buffer until after a later point: flush each line, \
                        or start the command with `stdbuf -oL`";
        caveats.extend(mapped.first().map(|name| {
            format!("no crash is tried between two stores to a shared mapping, as of {name}")
        }));
        let overflow = "a power loss can undo at most 4,096 operations, 64 MiB or 256 files, and \
                        the command leaves more unsynced: let it do less";
        let orphan = "after a disk error, the command succeeds and leaves a process behind: wait \
                      for it, or end it";
        let is_sample = self.states.moments.len() <= calls.len();
        let missing = if let Some(reason) = printed.and_then(|it| it.missing_evidence(calls.len()))
        {
            reason
        } else if is_buffered {
            buffered
        } else if *leaves_process {
            "the command leaves a process behind: wait for it, or end it"
        } else if search.leaves_process {
            orphan
        } else if search.has_overflowed {
            overflow
        } else if is_sample {
            "only a sample of the points is tried"
        } else {
            return Ok(Verdict::Holds);
        };
        Ok(Verdict::incomplete(missing))
    }
}
