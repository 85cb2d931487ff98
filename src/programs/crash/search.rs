//! Makes all distinct states of a crash test, from the mildest cause on, and orders their checks.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use seedbed_supervisor::disk::{Uncovered, digest_of_directory};
use seedbed_supervisor::local::times_in_directory;
use seedbed_support::digest::digest_of;
use seedbed_support::progress::Progress;

use super::failure::Cause;
use super::findings::Collector;
use super::report::Coverage;
use super::run::{Recording, uncopied};
use super::states::{Candidate, Position, RECOVERY_POINTS_MAX, Series};
use super::{Severity, recovery};
use crate::harness::one_shot::{Flow, GO_ON};
use crate::harness::scratch;

/// What tells states apart: a digest of their files, one of their promises, and the number of
/// earlier changes of attributes. Signatures omit attributes, and digests omit times.
type Key = (u64, u64, usize);

/// The states that have been made so far.
#[derive(Default)]
pub struct Search {
    /// The keys with the signatures of images, which are comparable only for runs with equal calls.
    signatures: BTreeSet<(Series, Key)>,
    /// The harshness of the mildest state with each key.
    mildest: BTreeMap<Key, (Cause, Severity, Severity)>,
    /// The keys of plain crashes, each with a digest of the times of its files.
    times: BTreeSet<(Key, u64)>,
    /// The distinct states of the plain series.
    plain: Vec<Position>,
    pub coverage: Coverage,
    /// The writes that no fault undoes.
    pub uncovered: BTreeSet<Uncovered>,
    /// The host's files that the runs with disk errors have changed.
    pub changed_on_host: BTreeSet<PathBuf>,
    /// Whether a run with a disk error has succeeded, but has left a process that may yet promise.
    pub leaves_process: bool,
    /// Whether a limit of the disk has kept a power loss from undoing some operation.
    pub has_overflowed: bool,
}

impl Search {
    /// Orders the checks of all series, until `collector` ends the search.
    pub fn run(&mut self, collector: &mut Collector<'_>) -> Result<(), String> {
        let states = collector.states;
        let shows_progress = collector.options.shows_progress;
        let test = states.workload.test;
        self.uncovered.extend(states.recording.uncovered.iter().cloned());
        let count = |what, total: usize| Progress::start(what, Some(total as u64), shows_progress);
        self.run_at_points(collector, Series::Plain, count("points", states.moments.len()))?;
        let injections = states.injections();
        let progress = count("disk errors", injections.len());
        for (done, injection) in (0..).zip(injections) {
            progress.at(done);
            let series = Series::DiskError(injection);
            let Some(run) = self.run_series(collector, series, None)? else { return Ok(()) };
            let has_struck = run.calls.iter().any(|call| call.disk_error.is_some());
            self.coverage.disk_errors += usize::from(has_struck);
            let mut limit = run.limit();
            if limit.is_none() && !has_struck {
                limit = Some("does not repeat the call that is to fail".to_owned());
            }
            self.coverage.add_limit("with a disk error the command", limit);
            self.leaves_process |= run.leaves_process && run.ending.is_success();
            self.changed_on_host.extend(run.changed_on_host);
            run.uncovered.into_iter().for_each(|way| way.add_to(&mut self.uncovered));
        }
        drop(progress);
        if test.recoveries > 0 && !collector.has_ended() {
            self.coverage.recovery_candidates = self.plain.len();
            let sample = recovery::sample(states, collector.tracer, self.plain.clone())?;
            let progress = count("recoveries", sample.len());
            for position in sample {
                progress.at(self.coverage.recoveries as u64);
                let series = Series::Recovery(position);
                let Some(run) = self.run_series(collector, series, None)? else { return Ok(()) };
                let crossings =
                    run.uncovered.iter().filter(|way| matches!(way, Uncovered::CrossesBorder(_)));
                crossings.for_each(|way| way.clone().add_to(&mut self.uncovered));
                self.coverage.recoveries += 1;
                self.coverage.add_limit("of the recovery the check", run.limit());
                self.coverage.recovery_points += run.calls.len();
                self.coverage.tried_recovery_points += run.calls.len().min(RECOVERY_POINTS_MAX);
            }
        }
        if test.harshest == Severity::PosixPowerLoss {
            let progress = count("points under `posix`", states.moments.len());
            self.run_at_points(collector, Series::Posix, progress)?;
        }
        Ok(())
    }

    /// Runs a series that has states at all points of the command.
    fn run_at_points(
        &mut self,
        collector: &mut Collector<'_>,
        series: Series,
        progress: Progress,
    ) -> Result<(), String> {
        let run = self.run_series(collector, series, Some(&progress))?;
        let loses_power = collector.states.workload.test.harshest != Severity::Crash;
        self.has_overflowed |= loses_power && run.is_some_and(|run| run.has_overflowed);
        Ok(())
    }

    /// Orders the checks of one series, and returns its run; `None` if the search has ended.
    /// `progress` counts its moments.
    fn run_series(
        &mut self,
        collector: &mut Collector<'_>,
        series: Series,
        progress: Option<&Progress>,
    ) -> Result<Option<Recording>, String> {
        if collector.has_ended() {
            return Ok(None);
        }
        let states = collector.states;
        let mut moments = BTreeSet::new();
        let run = states.visit(collector.tracer, series, &mut |candidate| {
            moments.insert(candidate.id.position.moment);
            progress.inspect(|progress| progress.at(moments.len() as u64));
            self.offer(collector, candidate)
        })?;
        Ok(if collector.has_ended() { None } else { Some(run) })
    }

    /// Orders the check of a state, unless an equal one with no harsher fault is known.
    fn offer(&mut self, collector: &mut Collector<'_>, candidate: &Candidate<'_>) -> Flow {
        let Candidate { id, moment, image, .. } = candidate;
        let attributes = moment.calls.iter().filter(|it| it.point.kind.changes_attribute()).count();
        let promises = digest_of(&moment.promises);
        let harshness = id.harshness();
        let calls = if id.series == Series::Posix { Series::Plain } else { id.series };
        // A write that changes no byte still changes a time, so each crash is written once.
        let is_crash = harshness.0 == Cause::Crash;
        if !self.signatures.insert((calls, (image.signature, promises, attributes))) && !is_crash {
            return GO_ON;
        }
        let state = collector.states.write(candidate)?;
        let key = (digest_of_directory(&state.root).map_err(uncopied)?, promises, attributes);
        let has_new_times =
            is_crash && self.times.insert((key, digest_of(&times_in_directory(&state.root))));
        if !has_new_times && self.mildest.get(&key).is_some_and(|mildest| *mildest <= harshness) {
            scratch::remove(&state.root);
            return GO_ON;
        }
        self.mildest.insert(key, harshness);
        if id.series == Series::Plain {
            self.plain.push(id.position);
        }
        collector.order(state)
    }
}
