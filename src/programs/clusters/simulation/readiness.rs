//! Whether servers get ready in time, and how a run ends if one does not.

use super::machines::Stdout;
use super::{Pending, Phase, Progress, Simulation};
use crate::clusters::properties::RECOVERS;
use crate::harness::time;

impl Simulation<'_> {
    /// Schedules the timeout by which a server must be ready, unless one is pending.
    pub(super) fn await_readiness(&mut self, node: usize) {
        if let Some(server) = self.cluster.nodes[node].server()
            && self.machines[node].ready_timeout.is_none()
        {
            // Faults may keep a restarted server from getting ready.
            let calm = match self.phase {
                Phase::Load => self.run.origin + self.plan.duration,
                _ => self.now.max(self.recovery.calm()),
            };
            let due = self.schedule(calm + server.timeout, Pending::ReadyTimeout { node });
            self.machines[node].ready_timeout = Some(due);
        }
    }

    /// What a server has yet to do to be ready, such as `listen at port 80`; `None` if it is ready.
    /// Only the server's first start must log the text of `ready`.
    fn missing_readiness(&self, node: usize) -> Option<String> {
        let server = self.cluster.nodes[node].server()?;
        let machine = &self.machines[node];
        let serves = |port: &u16| machine.interface.as_ref().is_some_and(|it| it.serves(*port));
        if let Some(port) = server.port
            && !serves(&port)
        {
            Some(format!("listen at port {port}"))
        } else if let Some(text) = &server.log
            && !machine.has_logged_readiness
        {
            Some(format!("log \"{text}\""))
        } else if server.port.is_none() && machine.stdout == Stdout::Libtest {
            Some("begin its closure".to_owned())
        } else {
            None
        }
    }

    pub(super) fn note_readiness(&mut self, node: usize) -> Progress {
        if self.machines[node].ready_timeout.is_some() && self.missing_readiness(node).is_none() {
            let timeout = self.machines[node].ready_timeout.take();
            self.queue.cancel(timeout);
            self.end_boot(node);
            if self.test.behaviours().awaits_restarts {
                let started = self.machines[node].started;
                self.recovery.note_readiness(started, self.run.end_of_faults(), self.now);
            }
            let is_first_time = !std::mem::replace(&mut self.machines[node].has_been_ready, true);
            if self.phase == Phase::Startup && is_first_time {
                self.start_next_servers()?;
            }
        }
        Ok(())
    }

    /// Notes each server that has its port, or else all its ports, only on a loopback address.
    pub(super) fn note_servers_on_loopback(&mut self) {
        if !self.test.behaviours().notes_obstacles {
            return;
        }
        for node in self.cluster.servers() {
            let port = self.cluster.nodes[node].server().and_then(|server| server.port);
            let interface = self.machines[node].interface.as_ref();
            let mut addresses = interface.map(|it| it.served_addresses()).unwrap_or_default();
            addresses.retain(|address| port.is_none_or(|port| port == address.port()));
            if addresses.iter().all(|address| address.ip().is_loopback()) {
                self.run.on_loopback.extend(addresses.first().map(|address| (node, *address)));
            }
        }
    }

    /// Ends the run, because the time is over in which the server `node` had to get ready. A server
    /// that awaits an `undo` gets more time, and need not get ready once the `undo` is given up.
    pub(super) fn check_readiness(&mut self, node: usize) -> Progress {
        if self.awaits_undo(node) {
            self.machines[node].ready_timeout = None;
            if !self.are_undos_given_up() {
                self.await_readiness(node);
            }
            return Ok(());
        }
        let timeout = self.cluster.nodes[node].server().map_or(0, |server| server.timeout);
        let calm = if self.is_script_running() { self.now } else { self.recovery.calm() };
        if self.now < calm + timeout {
            let due = self.schedule(calm + timeout, Pending::ReadyTimeout { node });
            self.machines[node].ready_timeout = Some(due);
            return Ok(());
        }
        // After a fault in its first boot, a server may no longer log the text of a fresh start.
        let machine = &mut self.machines[node];
        if self.aimer.has_struck()
            && machine.life.is_up()
            && machine.starts > 1
            && !std::mem::replace(&mut machine.has_logged_readiness, true)
        {
            self.note_readiness(node)?;
            if self.machines[node].ready_timeout.is_none() {
                return Ok(());
            }
        }
        let missing = self.missing_readiness(node).unwrap_or_else(|| "stay up".to_owned());
        let mut description = format!("does not {missing} within {} s", time::in_seconds(timeout));
        let interface = self.machines[node].interface.as_ref();
        let addresses = interface.map(|it| it.served_addresses()).unwrap_or_default();
        let port = self.cluster.nodes[node].server().and_then(|server| server.port);
        if let Some(other) = addresses.first()
            && port.is_some_and(|port| addresses.iter().all(|it| it.port() != port))
        {
            description += &format!(", but at port {}", other.port());
        }
        self.fail_if_unsupported(node, &description)?;
        Err(match self.phase {
            Phase::Startup if !self.aimer.has_struck() => {
                if let starts @ 2.. = self.machines[node].starts {
                    description += &format!(", in {starts} starts");
                }
                self.unusable(node, &format!("never gets ready: it {description}"))
            }
            _ if self.machines[node].starts == 1 => self.violation(RECOVERS, node, &description),
            _ => self.violation(RECOVERS, node, &format!("has restarted, and {description}")),
        })
    }
}
