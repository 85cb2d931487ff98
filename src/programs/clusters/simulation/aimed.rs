//! Carries out the faults that are aimed at points.

use seedbed_supervisor::Failure;

use super::health::RESTART_DELAY;
use super::tasks::Purpose;
use super::{Pending, Phase, Progress, Simulation, Stop};
use crate::clusters::faults::Fault;
use crate::clusters::run::Event;
use crate::harness::aim::{BOOT_END, Effect, Strike};

impl Simulation<'_> {
    /// Goes on towards the load, now that all servers are ready. A run with aimed faults first
    /// gives them time to end their boot, in which no client may be running yet.
    pub(super) fn await_end_of_boot(&mut self) -> Progress {
        if self.plan.aims.is_off() {
            return self.end_first_boot();
        }
        self.end_of_boot = Some(self.schedule(self.now + BOOT_END, Pending::EndOfBoot));
        Ok(())
    }

    pub(super) fn end_first_boot(&mut self) -> Progress {
        self.end_of_boot = None;
        match self.cluster.tasks.before_load {
            Some(task) => self.queue_task(task, Purpose::BeforeLoad)?,
            None => self.begin_load(),
        }
        Ok(())
    }

    /// Whether a fault may strike `node` now. Before the load, a ready server is spared while the
    /// first start of another, or the command before the load, may rely on it.
    pub(super) fn may_strike(&self, node: usize) -> bool {
        let is_ready = |node: usize| self.machines[node].has_been_ready;
        let relies_on_others = |other: usize| {
            self.cluster.nodes[other].server().is_some_and(|server| !server.after.is_empty())
        };
        let mut unready =
            self.cluster.initial_servers().filter(|other| !is_ready(*other)).peekable();
        self.phase != Phase::Startup
            || !is_ready(node)
            || self.end_of_boot.is_some()
            || unready.peek().is_some() && !unready.any(relies_on_others)
    }

    /// Begins a fault that has struck `node` in its last step.
    pub(super) fn begin_aimed_fault(&mut self, node: usize, strike: Strike) -> Progress {
        let Strike { hit, others, end } = strike;
        let fault = match hit.effect {
            Effect::Crash => Fault::Crash,
            Effect::PowerLoss => Fault::PowerLoss,
            Effect::DiskError { has_no_restart: true, .. } => Fault::DiskErrorWithoutRestart,
            Effect::DiskError { .. } => Fault::DiskError,
        };
        if self.phase == Phase::Startup {
            self.machines[node].has_been_ready = false;
            self.machines[node].has_logged_readiness = false;
            self.queue.cancel(self.end_of_boot.take());
        }
        let first_event = self.run.events.len();
        for node in [node].into_iter().chain(others) {
            let index = self.next_unplanned_index;
            self.next_unplanned_index += 1;
            self.schedule(end, Pending::FaultEnds { index });
            self.begin_fault(index, fault(node))?;
        }
        self.run.events[first_event].hit = Some(Box::new(hit));
        Ok(())
    }

    fn has_disk_error(&self, node: usize) -> bool {
        self.has(&Fault::DiskError(node)) || self.has(&Fault::DiskErrorWithoutRestart(node))
    }

    /// Whether the process of `node` may exit or panic, because its disk has failed.
    pub(super) fn may_give_up(&self, node: usize) -> bool {
        self.has_disk_error(node) || self.machines[node].has_outlived_disk_error
    }

    /// Whether `node` has ended with `failure` because its disk has failed.
    pub(super) fn has_given_up(&self, node: usize, failure: &Failure) -> bool {
        let is_due_to_stop = !self.has_disk_error(node) && self.is_requested(node, failure);
        failure.is_deliberate() && self.may_give_up(node) && !is_due_to_stop
    }

    /// Kills a node that gives up after an error of its disk, as the clause `how` describes. The
    /// end of that fault restarts it. If the fault has ended already, the node restarts soon.
    pub(super) fn give_up(&mut self, node: usize, how: String) {
        self.kill(node);
        self.record(Event::Exit { node, how, is_requested: false });
        if !self.has_disk_error(node) {
            self.await_readiness(node);
            self.recovery.note_late_restart(self.now + RESTART_DELAY);
            self.schedule(self.now + RESTART_DELAY, Pending::Start { node });
        }
    }

    /// Makes the pages that the failed syncs of `node` have lost read as on the disk. The node must
    /// be down.
    pub(super) fn evict_lost_pages(&mut self, node: usize) -> Progress {
        let pages = self.machines[node].disk.evict_lost_pages().map_err(|why| {
            Stop::Unusable(format!("the files of a node can't be rewritten: {why}"))
        })?;
        if pages > 0 {
            self.record(Event::LostPages { node, pages });
        }
        Ok(())
    }

    /// Ends a disk error with a restart. Only that shows what a node has lost, and the node may
    /// need one to serve again.
    pub(super) fn end_disk_error(&mut self, node: usize) -> Progress {
        self.kill(node);
        self.evict_lost_pages(node)?;
        self.start(node)
    }
}
