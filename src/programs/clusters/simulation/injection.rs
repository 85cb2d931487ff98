//! What the beginning and the end of a fault do to a node.

use seedbed_support::digest::digest_of;

use super::life::{Life, Transition};
use super::tasks::Purpose;
use super::{Progress, Simulation, Stop};
use crate::clusters::faults::{Fault, LeaderFault};
use crate::clusters::host;
use crate::clusters::run::Event;
use crate::clusters::tasks::{Search, TaskId};
use crate::harness::time::{MILLISECOND, NANOSECONDS, Time};

impl Simulation<'_> {
    /// Begins the fault with the index `index` in the plan, or the search for its target.
    pub(super) fn begin_planned_fault(&mut self, index: usize) -> Progress {
        let search = self.cluster.tasks.leader.as_ref().map(|leader| &leader.search);
        match (self.plan.faults[index].fault.clone(), search) {
            (Fault::AtLeader(fault), Some(Search::Command(task))) => {
                self.queue_task(*task, Purpose::FindLeader { index, fault })
            }
            (Fault::AtLeader(fault), _) => self.aim(index, fault, self.logged_leader),
            (fault, _) => self.begin_fault(index, fault),
        }
    }

    /// Begins the aimed fault with the index `index` in the plan at `leader`. The fault is left out
    /// if there is no leader, if that is spared, or if the fault's time is over.
    pub(super) fn aim(
        &mut self,
        index: usize,
        fault: LeaderFault,
        leader: Option<usize>,
    ) -> Progress {
        let end = self.plan.faults[index].end.unwrap_or(self.plan.duration);
        if self.now >= self.run.origin + end {
            return Ok(());
        }
        let Some(node) = leader else { return Ok(()) };
        let Some(fault) = fault.at(node, self.cluster) else { return Ok(()) };
        if !fault.is_hold() {
            self.record(Event::Leader { node });
        }
        self.begin_fault(index, fault)
    }

    /// Begins a fault, unless it is one of the user whose last command is still running, or it
    /// needs the process of a server that is yet to join.
    pub(super) fn begin_fault(&mut self, index: usize, fault: Fault) -> Progress {
        let is_skipped = match fault {
            Fault::Command { index, .. } if self.is_busy_with(index) => true,
            Fault::Pause(node)
            | Fault::Crash(node)
            | Fault::PowerLoss(node)
            | Fault::Command { node, .. } => {
                self.cluster.nodes[node].joins_at().is_some()
                    && !self.machines[node].life.is_scheduled()
            }
            _ => false,
        };
        if is_skipped {
            return Ok(());
        }
        self.faults.push((index, fault.clone()));
        self.record(Event::FaultBegins(fault.clone()));
        match fault {
            Fault::Reset(links) => self.reset_connections(&links, &|_| true),
            Fault::Hold { .. } | Fault::HoldData(_) => self.begin_hold(index, fault),
            Fault::Crash(node) => self.kill(node),
            Fault::Stop(node) => self.send_signal(node, "SIGTERM"),
            Fault::PowerLoss(node) => self.lose_power(node)?,
            Fault::ClockSkew { node, .. } | Fault::ClockJump { node, .. } => self.set_clock(node),
            Fault::Command { index: kind, node } => self.begin_user_fault(index, kind, node)?,
            _ => {}
        }
        Ok(())
    }

    fn lose_power(&mut self, node: usize) -> Progress {
        self.machines[node].interface = None;
        self.machines[node].boot = None;
        self.machines[node].life.change(Transition::LosePower);
        self.kill(node);
        let seed = digest_of(&(self.plan.seed, node as u64, self.machines[node].starts));
        let machine = &self.machines[node];
        machine.disk.set_time(self.now * NANOSECONDS);
        let loss = host::clear_memory(&machine.folder)
            .and_then(|()| machine.namespace.lose_power(&machine.disk, seed))
            .map_err(|why| {
                Stop::Unusable(format!("the files of a node can't be rewritten: {why}"))
            })?;
        self.record(Event::DiskChanges { node, loss });
        Ok(())
    }

    /// Sends `node` the `signal` of the fault that has just begun, if the node has a process.
    fn send_signal(&mut self, node: usize, signal: &str) {
        let life = &mut self.machines[node].life;
        let Some(process) = life.process_mut() else { return };
        process.signal(signal);
        if ["SIGINT", "SIGQUIT", "SIGTERM"].contains(&signal) {
            life.change(Transition::AskToStop);
        }
        self.run.hits.insert(self.positions);
        self.wake_by(node, self.now);
    }

    /// Begins the fault with the index `index` in the plan, and `kind` in the cluster file, at the
    /// server `node`.
    fn begin_user_fault(&mut self, index: usize, kind: usize, node: usize) -> Progress {
        let fault = &self.cluster.tasks.faults[kind];
        let position = self.positions;
        self.machines[node].may_stop_until = Some(Time::MAX);
        fault.signal.iter().for_each(|signal| self.send_signal(node, signal));
        let undo = fault.undo.get(node).copied();
        let Some(task) = fault.begin.get(node) else {
            undo.into_iter().for_each(|undo| self.undos.owe(undo, true));
            return Ok(());
        };
        self.queue_task(*task, Purpose::BeginFault { index, position, undo })
    }

    /// Ends the fault with the index `index`, if it has begun. A fault of the user
    /// lasts at least until its command has exited.
    pub(super) fn end_fault(&mut self, index: usize) -> Progress {
        if self.defer_end_of_fault(index) {
            return Ok(());
        }
        // A fault at the leader is planned with an end, but may hit a server that never restarts.
        let planned = self.plan.faults.get(index).map(|planned| &planned.fault);
        let is_aimed = matches!(planned, Some(Fault::AtLeader(_)));
        let is_endless = |fault: &Fault| {
            let stops = |node: &usize| self.cluster.targets.crash_stop.contains(node);
            is_aimed && fault.kills() && fault.nodes().iter().any(stops)
        };
        let place = self.faults.iter().position(|(at, fault)| *at == index && !is_endless(fault));
        let Some((_, fault)) = place.map(|place| self.faults.remove(place)) else { return Ok(()) };
        self.record(Event::FaultEnds(fault.clone()));
        match fault {
            Fault::Crash(node) | Fault::PowerLoss(node) => self.start(node)?,
            Fault::DiskError(node) => self.end_disk_error(node)?,
            Fault::DiskErrorWithoutRestart(node) if self.machines[node].life.is_up() => {
                self.machines[node].has_outlived_disk_error = true;
            }
            Fault::DiskErrorWithoutRestart(node) => self.end_disk_error(node)?,
            Fault::Hold { .. } | Fault::HoldData(_) => self.end_hold(index),
            Fault::Pause(node) => self.wake_by(node, self.now),
            Fault::ClockSkew { node, .. } | Fault::ClockJump { node, .. } => self.set_clock(node),
            Fault::Command { index, node } => {
                self.end_user_fault(node, self.cluster.tasks.faults[index].undo.get(node))?
            }
            Fault::Stop(node) if !self.is_kept_stopped(node) => {
                let is_stopping = self.machines[node].life.is_up();
                self.end_user_fault(node, None)?;
                // The stop explains no exit of the process that follows a killed one.
                if !is_stopping {
                    self.machines[node].may_stop_until = None;
                }
                self.start(node)?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Ends a fault of the user at the server `node`. A server that has stopped is started again.
    /// One that has not gets as long for that as it has for a start.
    fn end_user_fault(&mut self, node: usize, undo: Option<&TaskId>) -> Progress {
        let grace = self.cluster.nodes[node].server().map_or(0, |server| server.timeout);
        let machine = &mut self.machines[node];
        machine.may_stop_until = Some(self.now + grace);
        if let Life::Stopped = machine.life {
            machine.life.change(Transition::Release);
            // A member that was removed may stop again until it has been added.
            if undo.is_none() {
                machine.may_stop_until = None;
            }
            self.start(node)?;
        }
        undo.map_or(Ok(()), |task| self.queue_task(*task, Purpose::UndoFault { is_retry: false }))
    }

    /// Sets a node's clock to the cluster's date, with its present skews and jumps. Also wakes the
    /// node, since a thread may wait for a time of the wall clock.
    pub(super) fn set_clock(&mut self, node: usize) {
        let offsets = self.faults.iter().map(|(_, fault)| match *fault {
            Fault::ClockSkew { node: hit, milliseconds }
            | Fault::ClockJump { node: hit, milliseconds }
                if hit == node =>
            {
                i64::from(milliseconds) * (MILLISECOND * NANOSECONDS).cast_signed()
            }
            _ => 0,
        });
        let offset = self.cluster.date.offset() + offsets.sum::<i64>();
        if let Some(process) = self.machines[node].life.process_mut() {
            process.set_clock_offset(offset);
        }
        self.wake_by(node, self.now);
    }
}
