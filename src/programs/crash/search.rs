//! The course of a crash test: its setup, its controls, the search of all states, and its verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use seedbed_supervisor::disk::{LostOperation, copy_directory, digest_of_directory, set_modified};
use seedbed_supervisor::local::{Tracer, backdate_directory, times_in_directory};
use seedbed_support::digest::digest_of;
use seedbed_support::output::{FAILURES, unwritable};
use seedbed_support::plural::counted;
use seedbed_support::progress::Progress;

use super::findings::{self, Findings, Group, State};
use super::machine::{FOLDER, Machine, Role, SupervisorFailure, TMP, supervised};
use super::report::{Failure, Report, SHOWN_MAX};
use super::states::{Recording, StateId, Workload, uncopied};
use super::{Fault, Test, folder};
use crate::harness::one_shot::Ending;
use crate::harness::scratch;
use crate::harness::verdict::{Skip, Verdict, Violation};

/// The name of the property of a crash test.
const PROPERTY: &str = "the check passes after each fault";

/// The number of calls that a report lists before a fault.
const CALLS_BEFORE: usize = 8;

/// How a crash test is run.
pub struct Options<'a> {
    /// The number of checks at a time.
    pub jobs: usize,
    /// The folder in which the test's failures are saved. It is replaced if there are any.
    pub out: &'a Path,
    /// Whether a terminal gets a progress line.
    pub shows_progress: bool,
    /// Gets what the user should know before the search begins.
    pub warn: &'a (dyn Fn(&str) + Sync),
}

/// A test whose command has run once, and whose check passes without a fault.
struct Search<'a> {
    test: &'a Test,
    options: &'a Options<'a>,
    workload: Workload<'a>,
    recording: Recording,
    /// The indices of the moments that are tried.
    moments: BTreeSet<usize>,
    /// Whether a limit of the disk has kept a power loss from undoing some operation.
    has_overflowed: AtomicBool,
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

impl Search<'_> {
    /// Runs the check in the folder `root`, with the first `promises`, and removes that folder.
    /// Fails if the check ends at a limit of the supervisor, and so shows nothing.
    fn check(&self, tracer: &Tracer, root: &Path, promises: usize) -> Result<Ending, String> {
        let input = (Role::Check, &self.recording.promises[..promises]);
        let machine = Machine::new((self.test, self.workload.supervisor_failure), tracer, root);
        let ending = machine?.run(input, None, &mut |_| Ok(()));
        scratch::remove(root);
        let ending = ending?;
        match ending.failure.as_ref().is_some_and(|failure| failure.is_supervisor_limit()) {
            true => Err(format!("the check {}", ending.explanation())),
            false => Ok(ending),
        }
    }

    /// Runs the check with all promises in a copy of the folder `root`, after `damage` is done to
    /// the test's folder in it.
    fn check_in_copy(
        &self,
        root: &Path,
        damage: &(dyn Fn(&Path) + Sync),
    ) -> Result<Ending, String> {
        let copy = self.workload.scratch.join("control");
        copy_directory(root, &copy, &[]).map_err(uncopied)?;
        damage(&copy.join(FOLDER));
        supervised(|tracer| self.check(tracer, &copy, self.recording.promises.len()))
    }

    /// The faults for which the command runs, from the mildest on.
    fn faults_of_runs(&self) -> Vec<Fault> {
        let first = self.test.harshest.min(Fault::PowerLoss);
        [first].into_iter().chain(Some(self.test.harshest).filter(|it| *it != first)).collect()
    }

    /// Writes each distinct state, and passes it to `take` until that returns false.
    fn produce(&self, tracer: &Tracer, take: &mut dyn FnMut(State) -> bool) -> Result<(), String> {
        let total = self.faults_of_runs().len() * self.moments.len();
        let progress = Progress::start("points", Some(total as u64), self.options.shows_progress);
        let (mut signatures, mut digests, mut times) =
            (BTreeSet::new(), BTreeMap::new(), BTreeSet::new());
        let (mut visited, mut written, mut goes_on) = (BTreeSet::new(), 0, true);
        for fault in self.faults_of_runs() {
            let (workload, tried) = (&self.workload, (&self.recording, &self.moments));
            let run = workload.visit_states((tracer, fault), tried, &mut |id, image, moment| {
                visited.insert((fault, id.moment));
                progress.at(visited.len() as u64);
                let promises = moment.promises.len().min(self.recording.promises.len());
                // Signatures omit attributes, and digests omit times. So the states before and
                // after a change of an attribute count as different.
                let earlier = self.recording.calls[..id.moment].iter();
                let attributes = earlier.filter(|call| call.kind.changes_attribute()).count();
                // A write that changes no byte still changes a time, so each crash is written once.
                let is_crash = id.fault == Fault::Crash;
                let is_new = signatures.insert((image.signature, promises, attributes));
                if !goes_on || !(is_new || is_crash && fault == self.faults_of_runs()[0]) {
                    return Ok(());
                }
                written += 1;
                let root = self.workload.scratch.join(format!("state-{written}"));
                moment.write(image, &root)?;
                let key = (digest_of_directory(&root).map_err(uncopied)?, promises, attributes);
                let has_new_times =
                    is_crash && times.insert((key, digest_of(&times_in_directory(&root))));
                if !has_new_times && digests.get(&key).is_some_and(|mildest| *mildest <= id.fault) {
                    scratch::remove(&root);
                } else {
                    digests.insert(key, id.fault);
                    goes_on = take(State { id, root, promises, lost: image.lost.clone() });
                }
                Ok(())
            })?;
            self.has_overflowed.fetch_or(run.has_overflowed && fault != Fault::Crash, Relaxed);
            if !goes_on {
                break;
            }
        }
        Ok(())
    }

    /// Saves the folder and the promises of each failure's state in `states`.
    fn save(&self, states: &BTreeMap<StateId, PathBuf>) -> Result<(), String> {
        for fault in self.faults_of_runs() {
            let is_in_run = |id: &StateId| id.fault.max(self.faults_of_runs()[0]) == fault;
            if !states.keys().any(is_in_run) {
                continue;
            }
            let tried = (&self.recording, &self.moments);
            supervised(|tracer| {
                self.workload.visit_states((tracer, fault), tried, &mut |id, image, moment| {
                    let Some(path) = states.get(&id).filter(|_| is_in_run(&id)) else {
                        return Ok(());
                    };
                    let root = self.workload.scratch.join("saved");
                    moment.write(image, &root)?;
                    let promises =
                        String::from_iter(moment.promises.iter().flat_map(|it| [it, "\n"]));
                    let saved = copy_directory(&root.join(FOLDER), path, &[])
                        .and_then(|()| fs::write(path.with_extension("promises"), promises));
                    scratch::remove(&root);
                    saved.map_err(|error| unwritable(path, &error))
                })
            })?;
        }
        Ok(())
    }

    /// The failures of `findings`, from the mildest fault on. The first ones are saved.
    fn failures(&self, findings: Findings) -> Result<Vec<Failure>, String> {
        let groups = findings.groups.into_values().map(|group| (group.example.0.id, group));
        let (mut failures, mut saved) = (Vec::new(), BTreeMap::new());
        for (id, Group { example: (state, ending), states }) in BTreeMap::from_iter(groups) {
            let name = format!("failure-{}", failures.len() + 1);
            let folder = (failures.len() < SHOWN_MAX).then(|| self.options.out.join(name));
            saved.extend(folder.clone().map(|folder| (id, folder)));
            let (calls, promises) = (&self.recording.calls, &self.recording.promises);
            failures.push(Failure {
                fault: id.fault,
                point: id.moment + 1,
                call: calls.get(id.moment).cloned(),
                calls_before: calls[id.moment.saturating_sub(CALLS_BEFORE)..id.moment].to_vec(),
                lost: state.lost.iter().map(LostOperation::to_string).collect(),
                promises: state.promises,
                last_promise: promises[..state.promises].last().cloned(),
                ending: ending.clause(),
                output: ending.log,
                states,
                folder,
            });
        }
        if !saved.is_empty() {
            scratch::remove(self.options.out);
            self.save(&saved)?;
        }
        Ok(failures)
    }

    /// The verdict of a search that has found nothing, and the caveats of a pass. `end` has the
    /// files that the command leaves.
    fn verdict_without_failure(
        &self,
        end: &Path,
        caveats: &mut Vec<String>,
    ) -> Result<Verdict, String> {
        let Recording { calls, promises, .. } = &self.recording;
        let digest = |root: &Path| digest_of_directory(&root.join(FOLDER)).map_err(uncopied);
        let is_in_folder = |path: &&String| !path.starts_with('/');
        let paths = calls.iter().flat_map(|call| call.path.iter().chain(&call.to));
        let paths = BTreeSet::from_iter(paths.filter(is_in_folder));
        if paths.is_empty() && digest(end)? == digest(self.workload.prepared)? {
            return Ok(Verdict::vacuous(
                Skip::NoWriteSucceeds,
                "the command writes no file in its folder",
            ));
        } else if promises.is_empty() {
            let reason = "the command prints no promise: let it print a line whenever it has \
                          stored something";
            return Ok(Verdict::vacuous(Skip::NoRequestSucceeds, reason));
        }
        let garble_all = |folder: &Path| {
            let files = paths.iter().map(|path| folder.join(path));
            for file in files.filter(|it| it.symlink_metadata().is_ok_and(|it| it.is_file())) {
                let _ = garble(&file);
            }
        };
        if self.check_in_copy(self.workload.prepared, &|_| {})?.is_success() {
            if self.check_in_copy(end, &garble_all)?.is_success() {
                let reason = "the check can't fail: it passes if all that the command writes is \
                              lost, and if all is garbage";
                return Ok(Verdict::vacuous(Skip::NotApplicable, reason));
            }
            caveats.push("the check also passes if all that the command writes is lost".to_owned());
        }
        caveats.extend(self.recording.caveat());
        let is_sample = self.moments.len() <= calls.len();
        let sample = is_sample.then_some("only a sample of the points is tried");
        let overflow = self.has_overflowed.load(Relaxed).then_some(
            "a power loss can undo at most 4,096 operations, 64 MiB or 256 files, and the command \
             leaves more unsynced: let it do less",
        );
        let missing = self.recording.missing_evidence().or(overflow).or(sample);
        Ok(missing.map_or(Verdict::Holds, Verdict::incomplete))
    }
}

impl Test {
    /// Copies the user's folder to the machine's folder `root`, and runs the setup there.
    fn prepare(
        &self,
        root: &Path,
        omitted: &[PathBuf],
        options: &Options<'_>,
        supervisor_failure: &SupervisorFailure,
    ) -> Result<(), String> {
        [FOLDER, TMP]
            .iter()
            .try_for_each(|name| fs::create_dir_all(root.join(name)))
            .and_then(|()| scratch::set_mode(&root.join(FOLDER), 0o755))
            .map_err(uncopied)?;
        if let Some(folder) = &self.folder
            && folder::copy(folder, &root.join(FOLDER), omitted)?.is_large()
        {
            (options.warn)("each state needs a copy of the folder, which is large: see `--folder`");
        }
        backdate_directory(root).map_err(uncopied)?;
        if self.setup.is_none() {
            return Ok(());
        }
        let ending = supervised(|tracer| {
            let machine = Machine::new((self, supervisor_failure), tracer, root)?;
            let ending = machine.run((Role::Setup, &[]), None, &mut |_| Ok(()))?;
            machine.namespace.store_times(root).map(|()| ending).map_err(uncopied)
        })?;
        if ending.is_success() {
            Ok(())
        } else {
            Err(format!("the setup {}", ending.explanation()))
        }
    }

    /// Runs the test, and saves its failures. No process and no temporary file is left.
    ///
    /// # Errors
    /// If the test can't be run: for example, the command or the check fails without a fault.
    pub fn run(&self, options: &Options<'_>) -> Result<Report, String> {
        seedbed_supervisor::availability()
            .map_err(|why| format!("no command can be crashed here: {why}"))?;
        let supervisor_failure = SupervisorFailure::new();
        self.search(options, &supervisor_failure).or_else(|error| {
            let failure = supervisor_failure.get().ok_or(error)?;
            Ok(Report::incomplete(&self.name, self.harshest, format!("a command {failure}")))
        })
    }

    fn search(
        &self,
        options: &Options<'_>,
        supervisor_failure: &SupervisorFailure,
    ) -> Result<Report, String> {
        let scratch = scratch::folder().map_err(uncopied)?;
        scratch::set_mode(scratch.path(), 0o711).map_err(uncopied)?;
        let (prepared, end) = (scratch.path().join("prepared"), scratch.path().join("end"));
        let of_user = self.folder.iter().map(|folder| folder.join(FAILURES));
        let own = [scratch.path().to_owned()].into_iter().chain(options.out.canonicalize());
        self.prepare(&prepared, &Vec::from_iter(of_user.chain(own)), options, supervisor_failure)?;
        let workload = Workload {
            test: self,
            supervisor_failure,
            scratch: scratch.path(),
            prepared: &prepared,
        };
        let recording = supervised(|tracer| {
            workload.run(tracer, Fault::Crash, &mut |moment| match moment.call {
                Some(_) if moment.index == self.points_max => {
                    let most = counted(self.points_max, "point");
                    (options.warn)(&format!(
                        "the command has more than {most}, so only a sample can be tried"
                    ));
                    Ok(())
                }
                Some(_) => Ok(()),
                None => moment.write(&moment.crash_image(), &end),
            })
        })?;
        let moments = recording.moments(self.points_max, self.seed);
        let has_overflowed = AtomicBool::new(false);
        let search = Search { test: self, options, workload, recording, moments, has_overflowed };
        let unfaulted = search.check_in_copy(&end, &|_| {})?;
        if !unfaulted.is_success() {
            return Err(format!("without any fault, the check {}", unfaulted.explanation()));
        }
        let (points, tried_points) = (search.recording.calls.len(), search.moments.len() - 1);
        let findings = findings::check_all(
            options.jobs,
            &|tracer, take| search.produce(tracer, take),
            &|tracer, state| search.check(tracer, &state.root, state.promises),
        )?;
        let (states, is_cut_short, mut caveats) =
            (findings.states, findings.is_cut_short(), Vec::new());
        let failures = search.failures(findings)?;
        let verdict = match failures.first() {
            Some(first) => {
                Verdict::Violated(Violation::irrevocable(PROPERTY, first.headline(), None))
            }
            None => search.verdict_without_failure(&end, &mut caveats)?,
        };
        let Recording { promises, uncovered, .. } = search.recording;
        let report = Report {
            name: self.name.clone(),
            verdict,
            harshest: self.harshest,
            points,
            tried_points,
            states,
            promises: promises.len(),
            is_cut_short,
            caveats,
            uncovered,
            page: (!failures.is_empty()).then(|| options.out.join("report.html")),
            failures,
        };
        report.page.iter().try_for_each(|path| report.write_page(path))?;
        Ok(report)
    }
}
