//! Runs the tasks of a cluster on their machines, one at a time on each.

use std::collections::BTreeSet;

use seedbed_supervisor::Failure;
use seedbed_support::small::SmallMap;

use super::life::Transition;
use super::{Due, Pending, Progress, Simulation};
use crate::clusters::faults::{Fault, LeaderFault};
use crate::clusters::run::Event;
use crate::clusters::tasks::TaskId;
use crate::harness::time::{self, SECOND, Time};

/// The time after which an `undo` that has failed runs again.
const UNDO_RETRY_DELAY: Time = SECOND;

/// Why a task runs.
#[derive(Clone, Copy)]
pub enum Purpose {
    /// The load begins when the task has exited.
    BeforeLoad,
    /// The task names the leader, at which the fault with the index `index` in the plan is aimed.
    FindLeader {
        index: usize,
        fault: LeaderFault,
    },
    /// The task begins the fault with the index `index` in the plan, whose event has the timestamp
    /// with this `position`, and which `undo` ends.
    BeginFault {
        index: usize,
        position: u64,
        undo: Option<TaskId>,
    },
    UndoFault {
        is_retry: bool,
    },
}

/// A task that runs, or waits for its machine.
pub struct Job {
    pub task: TaskId,
    purpose: Purpose,
    /// The scheduled event by which the task must have exited; `None` while it waits.
    timeout: Option<Due>,
    /// Whether the time of the fault that the task begins is over already.
    is_late: bool,
    /// The last line that the task has printed on its standard output.
    pub last_line: String,
}

impl Job {
    fn is_first_attempt(&self) -> bool {
        !matches!(self.purpose, Purpose::UndoFault { is_retry: true })
    }
}

/// The `undo` commands of the user's faults that are yet to succeed.
#[derive(Default)]
pub struct Undos {
    /// Each such `undo`, and whether it is surely needed. A command that has failed may still have
    /// had its effect, or else its `undo` may never succeed.
    owed: SmallMap<TaskId, bool>,
    /// The machines on which an `undo` has succeeded.
    proven: BTreeSet<usize>,
}

impl Undos {
    pub fn owe(&mut self, undo: TaskId, is_needed: bool) {
        *self.owed.entry(undo).or_default() |= is_needed;
    }

    /// Notes that `undo` has succeeded on `machine`.
    fn settle(&mut self, undo: TaskId, machine: usize) {
        self.owed.remove(&undo);
        self.proven.insert(machine);
    }

    fn is_owed(&self, undo: TaskId) -> bool {
        self.owed.contains_key(&undo)
    }

    /// The owed `undo` commands that are surely needed, and the others too if `are_all_counted`.
    pub fn owed(&self, are_all_counted: bool) -> impl Iterator<Item = TaskId> {
        let is_counted = move |(undo, is_needed): (&TaskId, &bool)| {
            (are_all_counted || *is_needed).then_some(*undo)
        };
        self.owed.iter().filter_map(is_counted)
    }

    /// Whether an `undo` has ever succeeded on `machine`, so that its command can't be plain wrong.
    pub fn has_worked_on(&self, machine: usize) -> bool {
        self.proven.contains(&machine)
    }
}

impl Simulation<'_> {
    /// Runs `task` as soon as its machine is free.
    pub(super) fn queue_task(&mut self, task: TaskId, purpose: Purpose) -> Progress {
        let node = self.cluster.tasks.all[task.0].node;
        let job = Job { task, purpose, timeout: None, is_late: false, last_line: String::new() };
        self.machines[node].jobs.push_back(job);
        self.start_next_task(node)
    }

    fn start_next_task(&mut self, node: usize) -> Progress {
        let job = self.machines[node].jobs.front_mut();
        let Some(job) = job.filter(|job| job.timeout.is_none()) else { return Ok(()) };
        let deadline = self.now + self.cluster.tasks.all[job.task.0].timeout;
        job.timeout = Some(self.queue.schedule(deadline, Pending::TaskTimeout { node }));
        self.machines[node].life.change(Transition::Schedule);
        self.start(node)
    }

    /// Ends the task of the machine `node`, which has exited with `exit`, or else has timed out.
    pub(super) fn end_task(&mut self, node: usize, exit: Option<&Failure>) -> Progress {
        self.kill(node);
        let Some(job) = self.machines[node].jobs.pop_front() else { return Ok(()) };
        self.queue.cancel(job.timeout);
        let seconds = time::in_seconds(self.cluster.tasks.all[job.task.0].timeout);
        let how = exit.map_or(format!("does not exit within {seconds} s"), Failure::to_string);
        match (exit, job.purpose) {
            (Some(Failure::Exited(0)), Purpose::BeforeLoad) => self.begin_load(),
            (Some(Failure::Exited(0)), Purpose::FindLeader { index, fault }) => {
                self.aim(index, fault, self.server_named_in(&job.last_line))?;
            }
            (Some(Failure::Exited(0)), Purpose::BeginFault { position, .. }) => {
                self.run.hits.insert(position);
            }
            (_, Purpose::UndoFault { .. }) if self.are_undos_given_up() => {}
            (Some(Failure::Exited(0)), Purpose::UndoFault { .. }) => self.note_undo(job.task, node),
            (_, Purpose::UndoFault { .. }) => {
                let how = format!("is to be undone, but that {how}");
                self.record(Event::Exit { node, how, is_requested: false });
                if self.undos.is_owed(job.task) {
                    self.schedule(
                        self.now + UNDO_RETRY_DELAY,
                        Pending::UndoRetry { task: job.task },
                    );
                }
            }
            (_, Purpose::BeforeLoad) => {
                self.fail_if_unsupported(node, &how)?;
                self.note_servers_on_loopback();
                let sentences = [vec![how], self.run.obstacles(self.cluster)].concat();
                return Err(self.unusable(node, &sentences.join(". ")));
            }
            _ => self.record(Event::Exit { node, how, is_requested: false }),
        }
        if let Purpose::BeginFault { index, undo, .. } = job.purpose {
            let has_succeeded = exit == Some(&Failure::Exited(0));
            undo.into_iter().for_each(|undo| self.undos.owe(undo, has_succeeded));
            if job.is_late {
                self.end_fault(index)?;
            }
        }
        self.start_next_task(node)
    }

    /// Notes that the `undo` `task` has succeeded on `machine`. Its server may be stopping once
    /// more, and gets its whole time to become ready.
    fn note_undo(&mut self, task: TaskId, machine: usize) {
        self.undos.settle(task, machine);
        self.run.last_undo = Some(self.now);
        self.restart_recovery();
        let mut faults = self.cluster.tasks.faults.iter();
        let target = faults.find_map(|fault| fault.undo.iter().position(|undo| *undo == task));
        let Some(target) = target else { return };
        let grace = self.cluster.nodes[target].server().map_or(0, |server| server.timeout);
        let until = &mut self.machines[target].may_stop_until;
        *until = (*until).max(Some(self.now + grace));
        if let timeout @ Some(_) = self.machines[target].ready_timeout.take() {
            self.queue.cancel(timeout);
            self.await_readiness(target);
        }
    }

    /// Notes that `server` has stopped for a fault of the user. So the command of each fault that
    /// is present there, or not undone yet, has had its effect, even if it has failed.
    pub(super) fn require_undos(&mut self, server: usize) {
        for (index, fault) in self.cluster.tasks.faults.iter().enumerate() {
            let is_present = self.has(&Fault::Command { index, node: server });
            if let Some(&undo) = fault.undo.get(server)
                && (is_present || self.undos.is_owed(undo))
            {
                self.undos.owe(undo, true);
            }
        }
    }

    /// Runs the `undo` `task` again, unless it has succeeded or been queued meanwhile, or is
    /// given up.
    pub(super) fn retry_undo(&mut self, task: TaskId) -> Progress {
        let jobs = &self.machines[self.cluster.tasks.all[task.0].node].jobs;
        let is_due = self.undos.is_owed(task) && !self.are_undos_given_up();
        if is_due && jobs.iter().all(|job| job.task != task) {
            self.queue_task(task, Purpose::UndoFault { is_retry: true })?;
        }
        Ok(())
    }

    /// Whether the fault with the index `kind` in the cluster file has a command that has not
    /// ended.
    pub(super) fn is_busy_with(&self, kind: usize) -> bool {
        let fault = &self.cluster.tasks.faults[kind];
        let task = fault.begin.iter().chain(&fault.undo).next();
        task.is_some_and(|task| {
            self.machines[self.cluster.tasks.all[task.0].node]
                .jobs
                .iter()
                .any(Job::is_first_attempt)
        })
    }

    /// Whether any fault of the user has a command that has not ended.
    pub(super) fn has_running_commands(&self) -> bool {
        (0..self.cluster.tasks.faults.len()).any(|kind| self.is_busy_with(kind))
    }

    /// Lets the fault with the index `index` in the plan end with its command, if that has not
    /// exited yet. Returns whether it has not.
    pub(super) fn defer_end_of_fault(&mut self, index: usize) -> bool {
        let mut jobs = self.machines.iter_mut().flat_map(|machine| &mut machine.jobs);
        let job = jobs.find(
            |job| matches!(job.purpose, Purpose::BeginFault { index: it, .. } if it == index),
        );
        job.map(|job| job.is_late = true).is_some()
    }

    /// Whether `server` surely needs the `undo` of a fault, which is yet to succeed.
    pub(super) fn awaits_undo(&self, server: usize) -> bool {
        let mut undos = self.cluster.tasks.faults.iter().filter_map(|fault| fault.undo.get(server));
        undos.any(|undo| self.undos.owed(false).any(|owed| owed == *undo))
    }

    /// The first server whose name or address is a word of `line`.
    fn server_named_in(&self, line: &str) -> Option<usize> {
        let mut words = line.split(|it: char| !it.is_ascii_alphanumeric() && !"-.".contains(it));
        words.find_map(|word| {
            let word = word.trim_end_matches('.');
            self.cluster.servers().find(|server| {
                let node = &self.cluster.nodes[*server];
                node.name.eq_ignore_ascii_case(word) || word.parse() == Ok(node.address)
            })
        })
    }
}
