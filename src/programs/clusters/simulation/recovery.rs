//! The recovery, which lasts from the end of the load and of all faults to the final calls, and the
//! clients that are still not served after it.

use super::{POLL_INTERVAL, Pending, Phase, Progress, Simulation};
use crate::clusters::recovery::{self, Outage};
use crate::clusters::run::Event;
use crate::harness::time::{SECOND, Time};
use crate::harness::verdict::Stop;

/// The time after the recovery in which open calls may still end, and clients with their own
/// history must exit.
const LAST_CALLS: Time = 10 * SECOND;

/// The time after the load for which the recovery waits for an `undo` that fails.
const UNDO_WAIT: Time = 30 * SECOND;

/// The times that decide when the recovery of a run begins and ends.
pub struct Recovery {
    /// The time from the end of the load and of all faults to the final calls.
    duration: Time,
    /// The time from which the recovery and the timeouts of readiness count at the earliest.
    calm: Time,
    /// The last restart of a server that has stopped only after its fault had ended.
    late_restart: Option<Time>,
    /// When the last server that a fault has restarted has got ready.
    end_of_restarts: Time,
}

impl Recovery {
    pub fn new(duration: Time) -> Recovery {
        Recovery { duration, calm: 0, late_restart: None, end_of_restarts: 0 }
    }

    /// The time from which the recovery and the timeouts of readiness count at the earliest.
    pub fn calm(&self) -> Time {
        self.calm
    }

    /// Lets the recovery and the timeouts of readiness count from `time` at the earliest.
    pub fn postpone_to(&mut self, time: Time) {
        self.calm = self.calm.max(time);
    }

    /// Notes that a server restarts at `time`, having stopped only after its fault had ended.
    pub fn note_late_restart(&mut self, time: Time) {
        self.late_restart = Some(time);
    }

    /// Notes that a server whose process has `started` at that time gets ready `now`. Only a start
    /// that a fault explains counts, so a server that exits again and again gains no time.
    pub fn note_readiness(&mut self, started: Time, end_of_faults: Option<Time>, now: Time) {
        if end_of_faults.max(self.late_restart) >= Some(started) {
            self.end_of_restarts = now;
        }
    }
}

impl Simulation<'_> {
    /// Begins the recovery as soon as neither the script nor a command of a fault is running, and
    /// no `undo` is needed.
    pub(super) fn begin_recovery(&mut self) {
        let is_patient = self.now < self.undo_deadline();
        self.phase = Phase::Recovery;
        if self.is_script_running()
            || self.has_running_commands()
            || is_patient && self.undos.owed(false).next().is_some()
        {
            self.schedule(self.now + POLL_INTERVAL, Pending::EndOfLoad);
            return;
        }
        self.recovery.postpone_to(self.end_of_backoff().unwrap_or(0));
        self.schedule_end_of_recovery();
    }

    /// Begins the recovery of a test without a final phase anew, after a late `undo`. In other
    /// tests, [`Pending::FinalPhase`] postpones itself.
    pub(super) fn restart_recovery(&mut self) {
        if matches!(self.phase, Phase::Ending { .. })
            && !self.test.has_final_phase()
            && self.test.behaviours().late_undo_restarts_recovery
        {
            self.schedule_end_of_recovery();
        }
    }

    fn schedule_end_of_recovery(&mut self) {
        let recovered = self.now.max(self.recovery.calm) + self.recovery.duration;
        if self.test.has_final_phase() {
            self.schedule(recovered, Pending::FinalPhase);
        } else {
            self.end_by(recovered + LAST_CALLS);
        }
        // The servers may fail after the script's last action, although no client is left.
        if self.cluster.has_only_script() {
            self.final_calls.settled = self.final_calls.settled.max(recovered);
            self.schedule(recovered, Pending::Deadline);
        }
    }

    /// Ends the recovery and begins the final calls. An `undo` that has succeeded meanwhile begins
    /// the recovery anew.
    pub(super) fn end_recovery(&mut self) -> Progress {
        if let Some(recovered) = self.run.last_undo.map(|undo| undo + self.recovery.duration)
            && recovered > self.now
        {
            self.schedule(recovered, Pending::FinalPhase);
            return Ok(());
        }
        self.record(Event::FinalPhase);
        self.end_by(self.now + LAST_CALLS);
        self.begin_final_calls()
    }

    fn end_by(&mut self, deadline: Time) {
        self.phase = Phase::Ending { deadline };
        self.schedule(deadline, Pending::Deadline);
    }

    /// The time up to which an `undo` that fails is repeated in any case.
    fn undo_deadline(&self) -> Time {
        self.run.origin + self.plan.duration + UNDO_WAIT
    }

    /// Whether both the recovery and the wait for an `undo` are over.
    pub(super) fn are_undos_given_up(&self) -> bool {
        matches!(self.phase, Phase::Ending { deadline } if self.now + LAST_CALLS >= deadline)
            && self.now >= self.undo_deadline()
    }

    /// The clients that are not served at the end of the run, if that may be a violation. Fails if
    /// a refused system call may be the cause, or an `undo` that has never worked.
    pub(super) fn outages(&mut self) -> Result<Vec<Outage>, Stop> {
        let is_checked = self.test.behaviours().checks_recovery
            && !self.cluster.may_stay_unavailable
            && !self.plan.extra.is_cut
            && self.killed_nodes().len() <= self.cluster.may_stay_down;
        let is_excused = |client| self.is_excused(client);
        let actual = recovery::Start {
            end_of_faults: self.run.end_of_faults(),
            ready: self.recovery.end_of_restarts,
        };
        // A client with its own history knows neither of a slow restart, nor of a fault whose
        // `command` or `undo` outlasts the load.
        let mut assumed = recovery::Start { ready: 0, ..actual };
        if self.test.behaviours().excuses_late_commands {
            let end_of_load = self.run.origin + self.plan.duration;
            assumed.end_of_faults = actual.end_of_faults.map(|end| end.min(end_of_load));
        }
        let outages_from = |start| {
            if is_checked {
                recovery::outages(self.cluster, &self.run, start, &is_excused)
            } else {
                Vec::new()
            }
        };
        let outages = outages_from(actual);
        let assumed_outages = outages_from(assumed);
        let early = if outages.is_empty() { assumed_outages.first() } else { None };
        self.run.impatient = early.map(|outage| self.run.calls[outage.call].client);
        let mut machines = Vec::new();
        if !self.plan.extra.is_cut {
            let owed = self.undos.owed(!outages.is_empty());
            machines.extend(owed.map(|undo| self.cluster.tasks.all[undo.0].node));
        }
        self.run.not_undone = machines.first().copied();
        if let Some(machine) = machines.iter().find(|it| !self.undos.has_worked_on(**it))
            && !outages.is_empty()
        {
            return Err(Stop::Incomplete(format!(
                "the `undo` of `{}` never exits with 0, and the cluster does not serve its calls",
                self.cluster.name_of(*machine)
            )));
        }
        if outages.iter().any(|it| it.was_served) {
            for node in 0..self.machines.len() {
                self.fail_if_unsupported(node, "may be why calls are not served")?;
            }
        }
        if !outages.is_empty() && !self.run.calls.iter().any(|call| call.has_succeeded()) {
            self.fail_if_retrying()?;
        }
        Ok(outages)
    }
}
