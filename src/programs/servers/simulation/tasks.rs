//! Runs the tasks of a cluster on their machines, one at a time on each.

use seedbed_supervisor::Failure;

use super::{Due, Pending, Progress, Simulation};
use crate::harness::time::{self, SECOND, Time};
use crate::servers::faults::Aimed;
use crate::servers::run::Event;
use crate::servers::tasks::TaskId;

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
        fault: Aimed,
    },
    /// The task begins the fault whose event has the timestamp with this `position`, and which
    /// `undo` ends.
    BeginFault {
        position: u64,
        undo: Option<TaskId>,
    },
    UndoFault,
}

/// A task that runs, or waits for its machine.
pub struct Job {
    pub task: TaskId,
    purpose: Purpose,
    /// The scheduled event by which the task must have exited; `None` while it waits.
    timeout: Option<Due>,
    /// The last line that the task has printed on its standard output.
    pub last_line: String,
}

impl Simulation<'_> {
    /// Runs `task` as soon as its machine is free.
    pub(super) fn queue_task(&mut self, task: TaskId, purpose: Purpose) -> Progress {
        let node = self.cluster.tasks.all[task.0].node;
        let job = Job { task, purpose, timeout: None, last_line: String::new() };
        self.machines[node].jobs.push_back(job);
        self.start_next_task(node)
    }

    fn start_next_task(&mut self, node: usize) -> Progress {
        let job = self.machines[node].jobs.front_mut();
        let Some(job) = job.filter(|job| job.timeout.is_none()) else { return Ok(()) };
        let deadline = self.now + self.cluster.tasks.all[job.task.0].timeout;
        job.timeout = Some(self.queue.schedule(deadline, Pending::TaskTimeout { node }));
        self.machines[node].is_scheduled = true;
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
            (Some(Failure::Exited(0)), Purpose::BeginFault { position, undo }) => {
                self.run.hits.insert(position);
                self.owed_undos.extend(undo);
            }
            (Some(Failure::Exited(0)), Purpose::UndoFault) => {
                self.owed_undos.remove(&job.task);
            }
            (_, Purpose::UndoFault) => {
                self.record(Event::Exit {
                    node,
                    how: format!("is to be undone, but that {how}"),
                    is_requested: false,
                });
                if self.owed_undos.contains(&job.task) {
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
        self.start_next_task(node)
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
