//! The course of a crash test: its setup, its controls, the search of all states, and its report.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use seedbed_supervisor::disk::Uncovered;
use seedbed_supervisor::local::{Devices, backdate_directory};
use seedbed_support::output::FAILURES;
use seedbed_support::plural::counted;
use seedbed_support::small::SmallMap;

use super::checker::Checks;
use super::evidence::{Controls, advice_on_tmp};
use super::failure::Failure;
use super::findings::{self, Findings, Group};
use super::machine::{FOLDER, Machine, Role, SupervisorFailure, TMP, supervised};
use super::report::{EarlyEnd, Report, SHOWN_MAX};
use super::run::{Program, Recording, Workload, uncopied};
use super::search::Search;
use super::states::{State, States};
use super::{Options, Severity, Test, folder, saved};
use crate::harness::one_shot::GO_ON;
use crate::harness::scratch;
use crate::harness::verdict::{Verdict, Violation};

/// The name of the property of a crash test.
const PROPERTY: &str = "the check passes after each fault";

/// Runs the command without a fault, and writes what it leaves to the folder `end`. If the C
/// library holds back only the command's banner, it flushes each line from now on.
fn record(
    workload: &mut Workload<'_>,
    end: &Path,
    options: &Options<'_>,
) -> Result<Recording, String> {
    let points_max = workload.test.points_max;
    let recording = supervised(|tracer| {
        workload.run(tracer, (Program::Command(None), Severity::Crash), &mut |moment| {
            if moment.call.is_none() {
                moment.write(&moment.disk.crash_image(), end)?;
            } else if moment.calls.len() == points_max {
                let most = counted(points_max, "point");
                (options.warn)(&format!(
                    "the command has more than {most}, so only a sample can be tried"
                ));
            }
            GO_ON
        })
    })?;
    if let Some(excess) = &recording.excess {
        Err(format!("the command {excess}"))
    } else if !recording.ending.is_success() {
        let advice = advice_on_tmp(&recording.calls, "\n");
        Err(format!("without any fault, the command {}{advice}", recording.ending.explanation()))
    } else if recording.promises.has_banner()
        && let Some(flushed) = workload.run_line_buffered(&recording)?
        && flushed.ending.is_success()
        && recording.promises.buffer_only_their_banner(&flushed.promises)
    {
        workload.is_line_buffered = true;
        Ok(Recording { promises: flushed.promises, ..recording })
    } else {
        Ok(recording)
    }
}

/// Checks all states. If only a disk error makes the command change some file of the host, a search
/// without a failure is repeated, to see whether the check reads that file.
fn check_states(
    states: &States<'_>,
    checks: &Checks<'_>,
    options: &Options<'_>,
) -> Result<(Search, Findings), String> {
    let search_with = |checks: &Checks<'_>| {
        let mut search = Search::default();
        let findings = findings::check_all((states, checks), options, &mut |it| search.run(it));
        findings.map(|findings| (search, findings))
    };
    let (search, findings) = search_with(checks)?;
    let may_pass = findings.groups.is_empty() && findings.early_end.is_none();
    if may_pass && !search.changed_on_host.is_subset(checks.uncovered) {
        return search_with(&Checks {
            uncovered: &(checks.uncovered | &search.changed_on_host),
            ..*checks
        });
    }
    Ok((search, findings))
}

/// Takes the failures of `findings`, from the mildest cause on. The first ones are saved.
fn failures(
    findings: &mut Findings,
    states: &States<'_>,
    options: &Options<'_>,
    unwritten: &mut Option<String>,
) -> Result<Vec<Failure>, String> {
    let groups = std::mem::take(&mut findings.groups).into_values();
    let ranked = groups.map(|group| ((group.example.id.harshness(), group.example.id), group));
    let mut groups = Vec::from_iter(SmallMap::from_iter(ranked).into_values());
    if !groups.is_empty() {
        scratch::remove(options.out);
    }
    if findings.early_end != Some(EarlyEnd::Interrupt) {
        supervised(|tracer| {
            groups.iter_mut().take(SHOWN_MAX).for_each(|group| group.write(states, tracer));
            Ok(())
        })?;
    }
    let test = states.workload.test;
    let mut failures = Vec::new();
    for (number, Group { example, ending, is_written, states }) in (1..).zip(groups) {
        let is_saved = is_written && number <= SHOWN_MAX;
        let mut folder = None;
        if is_saved {
            let path = options.out.join(format!("failure-{number}"));
            match saved::save(test, &example, &path) {
                Ok(()) => folder = Some(path),
                Err(error) => {
                    unwritten.get_or_insert(error);
                }
            }
        }
        let State { id, promises, outage, recovery, .. } = example;
        failures.push(Failure {
            cause: id.harshness().0,
            outage,
            recovery,
            promises,
            ending: ending.clause(),
            output: ending.log,
            states,
            recheck: folder.as_deref().map(options.recheck),
            folder,
        });
    }
    Ok(failures)
}

/// Writes the page of `report`. A full disk must not cost the user the failures themselves.
fn with_written_page(mut report: Report) -> Report {
    if let Err(error) = report.page.iter().try_for_each(|path| report.write_page(path)) {
        report.unwritten.get_or_insert(error);
        report.page = None;
    }
    report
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
            .and_then(|()| scratch::set_mode(&root.join(TMP), 0o1777))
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
            let ending = machine.run((Role::Setup, &[]), Devices::default(), &mut |_| GO_ON)?;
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
            Ok(Report::new(self, Verdict::incomplete(format!("a command {failure}"))))
        })
    }

    fn search(
        &self,
        options: &Options<'_>,
        supervisor_failure: &SupervisorFailure,
    ) -> Result<Report, String> {
        let scratch = scratch::folder().map_err(uncopied)?;
        scratch::set_mode(scratch.path(), 0o711).map_err(uncopied)?;
        let prepared = scratch.path().join("prepared");
        let end = scratch.path().join("end");
        let of_user = self.folder.iter().map(|folder| folder.join(FAILURES));
        let own = [scratch.path().to_owned()].into_iter().chain(options.out.canonicalize());
        self.prepare(&prepared, &Vec::from_iter(of_user.chain(own)), options, supervisor_failure)?;
        let mut workload = Workload {
            test: self,
            supervisor_failure,
            scratch: scratch.path(),
            prepared: &prepared,
            roots: 0.into(),
            is_line_buffered: false,
        };
        let recording = &record(&mut workload, &end, options)?;
        let moments = recording.moments(self.points_max, self.seed);
        let states = &States { workload: &workload, recording, moments };
        let checks =
            &Checks { test: self, supervisor_failure, uncovered: &recording.changed_on_host };
        let controls = Controls { states, checks, end: &end };
        controls.require_pass()?;
        let (search, mut findings) = check_states(states, checks, options)?;
        let mut caveats = Vec::new();
        let mut unwritten = None;
        let failures = failures(&mut findings, states, options, &mut unwritten)?;
        let verdict = match failures.first() {
            Some(first) => {
                Verdict::Violated(Violation::irrevocable(PROPERTY, first.headline(), None))
            }
            None if findings.early_end.is_some() => Verdict::incomplete("interrupted"),
            None => controls.verdict(&findings.uncovered_reads, &search, &mut caveats)?,
        };
        let mut coverage = None;
        let mut uncovered = BTreeSet::new();
        // How far the runs have got before an early end depends on the number of jobs.
        if findings.early_end.is_none() {
            coverage = Some(search.coverage);
            uncovered = search.uncovered;
        }
        uncovered.extend(recording.uncovered.iter().cloned());
        // The limit may hide a milder cause. Without a failure, the verdict names it.
        if search.has_overflowed && coverage.is_some() && !failures.is_empty() {
            uncovered.insert(Uncovered::Overflow);
        }
        caveats.extend(coverage.iter().flat_map(|coverage| coverage.caveats(self)));
        let report = Report {
            points: recording.calls.len(),
            tried_points: states.moments.len() - 1,
            states: findings.states,
            promises: recording.promises.lines.len(),
            early_end: findings.early_end,
            coverage,
            caveats,
            uncovered: uncovered.into_iter().collect(),
            page: if failures.is_empty() { None } else { Some(options.out.join("report.html")) },
            failures,
            unwritten,
            ..Report::new(self, verdict)
        };
        Ok(with_written_page(report))
    }
}
