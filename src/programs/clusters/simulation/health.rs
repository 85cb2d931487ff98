//! What follows the exit of a node, and the reasons with which a failed node ends a run.

use seedbed_supervisor::Failure;
use seedbed_supervisor::local::{Denial, Denied};

use super::life::Transition;
use super::machines::Stdout;
use super::{Pending, Phase, Progress, Simulation, Stop};
use crate::clusters::closures::BEFORE_CLOSURE;
use crate::clusters::cluster::{ClientKind, Role};
use crate::clusters::faults::Fault;
use crate::clusters::file::OnExit;
use crate::clusters::properties::{CHECKS_PASS, RECOVERS};
use crate::clusters::revision::Behaviours;
use crate::clusters::run::Event;
use crate::harness::front_end::FrontEnd;
use crate::harness::one_shot;
use crate::harness::options::table;
use crate::harness::time::{self, SECOND, Time};
use crate::harness::verdict::{STAYS_UP, Violation, WITHIN_LIMITS};

/// The end of the reason of a run that the supervisor may have spoilt.
const SUPERVISOR_LIMIT: &str = "That may be a limit of the supervisor";

/// The time after which a server with `on-exit = "restart"` is started again.
pub(super) const RESTART_DELAY: Time = SECOND;

/// Whether a server has exited as one does that is asked to stop: with 0, or by SIGINT, SIGKILL or
/// SIGTERM. A shell and the JVM then exit with 128 plus the number of the signal.
fn is_clean(exit: &Failure, behaviours: Behaviours) -> bool {
    match exit {
        Failure::Exited(0 | 130 | 137 | 143) | Failure::Killed(2 | 9 | 15) => true,
        // SIGHUP asks a server to reload.
        Failure::Exited(129) | Failure::Killed(1) => behaviours.sighup_is_clean,
        _ => false,
    }
}

/// The sentence that follows the `failure` of a server in its first start.
fn advice_on_start(failure: &Failure, front_end: FrontEnd) -> String {
    match failure {
        Failure::CpuLimit(_) | Failure::MemoryLimit(_) => {
            let [cpu, memory] = table::LIMITS.map(|row| row.spelling(front_end));
            format!(". `{cpu}` and `{memory}` set the limits")
        }
        Failure::Exited(0) => ". A server must stay in the foreground".to_owned(),
        _ => String::new(),
    }
}

impl Simulation<'_> {
    /// Whether `node` has ended with `failure` because a fault of the user has asked it to stop.
    pub(super) fn is_requested(&self, node: usize, failure: &Failure) -> bool {
        let may_stop =
            self.machines[node].may_stop_until >= Some(self.now) || self.has(&Fault::Stop(node));
        is_clean(failure, self.test.behaviours()) && (may_stop || self.awaits_undo(node))
    }

    pub(super) fn note_exit(&mut self, node: usize, failure: &Failure) -> Progress {
        let definition = &self.cluster.nodes[node];
        let how = failure.to_string();
        let is_own = !failure.is_supervisor_limit();
        let is_requested = self.is_requested(node, failure);
        // A signal may reach a server that has been paused since its start.
        if self.machines[node].stdout == Stdout::Libtest && is_own && !is_requested {
            return Err(self.unusable(node, &format!("{how} {BEFORE_CLOSURE}")));
        }
        match (&definition.role, failure) {
            (Role::Tasks, _) if is_own => return self.end_task(node, Some(failure)),
            (Role::Client(ClientKind::Script), Failure::Exited(0)) => return self.end_script(node),
            (Role::Client(ClientKind::SelfChecking), Failure::Exited(0)) => {
                self.note_exit_of_client(node);
                return Ok(());
            }
            _ => {}
        }
        self.record(Event::Exit { node, how: how.clone(), is_requested });
        if !is_own {
            return Err(self.incomplete(node, &how));
        } else if is_requested {
            self.note_stop(node);
            return Ok(());
        }
        let on_exit = match &definition.role {
            _ if failure.is_resource_limit() => OnExit::Fail,
            // A server may exit at its start because another one is not up yet.
            Role::Server(server) if server.on_exit == OnExit::Restart => OnExit::Restart,
            Role::Server(server) if self.is_exit_judged(node) => server.on_exit,
            Role::Client(ClientKind::OwnHistory) if *failure == Failure::Exited(0) => {
                OnExit::StayDown
            }
            _ => OnExit::Fail,
        };
        match on_exit {
            // The load can't begin without this server, or its join has failed.
            OnExit::StayDown
                if definition.server().is_some() && !self.machines[node].has_been_ready =>
            {
                let start = if self.machines[node].starts > 1 { "restarted" } else { "started" };
                return Err(self.violation(RECOVERS, node, &format!("has {start}, and {how}")));
            }
            OnExit::StayDown => {
                self.machines[node].life.change(Transition::Leave);
                self.kill(node);
            }
            OnExit::Restart => {
                let failures = &mut self.machines[node].failures;
                let latest = if *failure == Failure::Exited(0) { None } else { Some(self.now) };
                *failures = [failures[1], latest];
                self.await_readiness(node);
                self.schedule(self.now + RESTART_DELAY, Pending::Start { node });
            }
            OnExit::Fail => {
                self.fail_if_unsupported(node, &how)?;
                return Err(self.stop_for_exit(node, failure));
            }
        }
        Ok(())
    }

    /// Whether the server `node` has failed twice since the faults, and its latest process has
    /// neither served a call nor clearly outlived the one before.
    pub(super) fn is_in_crash_loop(&self, node: usize) -> bool {
        let machine = &self.machines[node];
        let [Some(earlier), Some(last)] = machine.failures else { return false };
        earlier >= self.run.end_of_faults().unwrap_or(0).max(self.run.origin)
            && self.now - last <= 2 * (last - earlier)
            && !machine.is_reached
    }

    /// Whether an exit of the server `node` is judged. Before its first readiness, the load and any
    /// fault, an exit means that the server can't be run.
    fn is_exit_judged(&self, node: usize) -> bool {
        self.machines[node].has_been_ready
            || self.aimer.has_struck()
            || self.phase != Phase::Startup
    }

    /// The `Stop` for the `failure` of a node that had to keep running.
    fn stop_for_exit(&mut self, node: usize, failure: &Failure) -> Stop {
        let definition = &self.cluster.nodes[node];
        let how = failure.to_string();
        let is_server = definition.server().is_some();
        let is_closure = self.machines[node].stdout == Stdout::Reports;
        let advice = advice_on_start(failure, self.cluster.front_end);
        if is_server && !self.is_exit_judged(node) {
            return self.unusable(node, &format!("never gets ready: it {how}{advice}"));
        }
        // A client that fails before its first answer is probably wrong itself.
        let is_judged = match definition.role {
            Role::Server(_) => true,
            Role::Client(ClientKind::SelfChecking | ClientKind::Script) => {
                is_closure || self.clients[&node].has_printed
            }
            Role::Client(ClientKind::Judged | ClientKind::OwnHistory) | Role::Tasks => false,
        };
        if !is_judged {
            self.unusable(node, &format!("is a client, and {how}"))
        } else if failure.is_resource_limit() {
            self.violation(WITHIN_LIMITS, node, &how)
        } else if !is_server {
            self.violation(CHECKS_PASS, node, &how)
        } else if is_closure && *failure == Failure::Exited(0) {
            self.violation(STAYS_UP, node, "returns from its closure, or exits")
        } else if self.machines[node].starts == 1 {
            self.violation(STAYS_UP, node, &(how + &advice))
        } else {
            self.violation(STAYS_UP, node, &how)
        }
    }

    /// Handles the exit of a server that a fault of the user has stopped. The server starts again
    /// when the fault ends, or soon if it has. It stays down if no `undo` has succeeded by the end.
    fn note_stop(&mut self, node: usize) {
        let timeout = self.machines[node].ready_timeout.take();
        self.queue.cancel(timeout);
        let is_present = self.is_kept_stopped(node);
        self.machines[node].may_stop_until = None;
        self.require_undos(node);
        if self.are_undos_given_up() && self.awaits_undo(node) {
            self.machines[node].life.change(Transition::Leave);
        } else if is_present {
            self.machines[node].life.change(Transition::Stop);
        } else {
            self.await_readiness(node);
            self.recovery.note_late_restart(self.now + RESTART_DELAY);
            self.schedule(self.now + RESTART_DELAY, Pending::Start { node });
        }
    }

    /// Whether a fault of the user is present at `node`, and so keeps it down once it has stopped.
    pub(super) fn is_kept_stopped(&self, node: usize) -> bool {
        let is_of_user = |fault: &Fault| matches!(fault, Fault::Command { .. } | Fault::Stop(_));
        self.faults.iter().any(|(_, fault)| is_of_user(fault) && fault.nodes().contains(&node))
    }

    /// What the supervisor has recently denied `node`. What it denied before the node last got
    /// ready, or printed an event, was harmless.
    fn recent_denials(&self, node: usize) -> impl Iterator<Item = &Denied> {
        let machine = &self.machines[node];
        let is_new = |denial: &&Denial| Some(denial.time) > machine.last_harmless_denial;
        machine.denials.iter().filter(is_new).map(|denial| &denial.what)
    }

    /// Ends the run as incomplete if the supervisor has just refused a system call of `node`, since
    /// that may be the cause of the failure in `description`.
    pub(super) fn fail_if_unsupported(&mut self, node: usize, description: &str) -> Progress {
        let is_recent = |call: &&'static str| {
            if self.test.behaviours().blames_only_recent_refusals {
                self.recent_denials(node).any(|it| *it == Denied::Call(call))
            } else {
                // Most servers try IPv6. One that has been ready does without it.
                *call != "socket" || !self.machines[node].has_been_ready
            }
        };
        let Some(call) = self.machines[node].unsupported_call.filter(is_recent) else {
            return Ok(());
        };
        let detail = match call {
            "socket" => " (there are TCP, UDP and Unix sockets, and netlink's list of devices)",
            "bind" => " (a Unix socket must be in the node's folder, or in /tmp)",
            _ => "",
        };
        let description = format!("{description}, after the unsupported call `{call}`{detail}");
        let others = self.recent_denials(node).filter(|denied| **denied != Denied::Call(call));
        let name = self.cluster.name_of(node);
        let others = one_shot::denials(others);
        self.run.failed_node = Some(node);
        Err(Stop::Incomplete(format!("{name} {description}. {others}{SUPERVISOR_LIMIT}")))
    }

    /// Ends a run whose calls were never served as incomplete, if a node keeps retrying a refused
    /// system call.
    pub(super) fn fail_if_retrying(&mut self) -> Progress {
        let mut machines = self.machines.iter().enumerate();
        match machines.find_map(|(node, machine)| Some((node, machine.retried_call?))) {
            Some((node, call)) => Err(self.incomplete(node, &Failure::RetryLoop(call).to_string())),
            None => Ok(()),
        }
    }

    fn incomplete(&mut self, node: usize, description: &str) -> Stop {
        self.run.failed_node = Some(node);
        Stop::Incomplete(format!(
            "{} {description}. {SUPERVISOR_LIMIT}",
            self.cluster.name_of(node)
        ))
    }

    /// The `Stop` for a violation of `property`, in which `node` does what `description` says.
    pub(super) fn violation(&mut self, property: &str, node: usize, description: &str) -> Stop {
        self.run.failed_node = Some(node);
        let name = self.cluster.name_of(node);
        let denials = one_shot::denials(self.recent_denials(node));
        let reason = format!("At {}, {name} {description}. {denials}", time::shown(self.now));
        let reason = reason.trim_end().to_owned();
        let is_irrevocable = property != RECOVERS;
        Stop::Violated(Violation { is_irrevocable, ..Violation::new(property, reason, None) })
    }

    /// The `Stop` for an error in the test's own setup, in which `node` does what `description`
    /// says. The message ends with the last lines of the node's log.
    pub(super) fn unusable(&mut self, node: usize, description: &str) -> Stop {
        self.flush_log(node);
        let log = Vec::from_iter(self.run.log_of(node).into_iter().map(|line| line.text.as_str()));
        let name = self.cluster.name_of(node);
        let denials = one_shot::denials(self.recent_denials(node));
        let seed = self.plan.seed;
        let log = one_shot::log_tail(&log);
        Stop::Unusable(format!("with seed {seed}, {name} {description}. {denials}{log}"))
    }
}
