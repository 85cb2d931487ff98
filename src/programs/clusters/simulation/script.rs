//! The script of a test: a closure that runs once, and begins and ends faults by itself.

use std::collections::BTreeSet;

use seedbed_supervisor::network::Packet;
use seedbed_support::small::by_insertion;
use serde_json::json;

use super::backoff::BACKOFF_MAX;
use super::life::Transition;
use super::{POLL_INTERVAL, Pending, Progress, Simulation, Stop};
use crate::clusters::closures::{Action, Notice};
use crate::clusters::faults::Fault;
use crate::clusters::run::Event;
use crate::clusters::targets::{self, Link};
use crate::harness::time::{self, MILLISECOND, Time};
use crate::harness::verdict::Outcome;

/// The most time from an action until the script goes on.
const ACTION_TIME: Time = MILLISECOND;

impl Simulation<'_> {
    /// Schedules the start of the script's `node` for the beginning of the load.
    pub(super) fn schedule_script(&mut self, node: usize) {
        self.machines[node].life.change(Transition::Schedule);
        self.run.last_answer = if self.cluster.has_only_script() { Some(0) } else { None };
        self.schedule(self.run.origin, Pending::Start { node });
        self.schedule(self.deadline_of_script(0), Pending::ScriptTimeout { node });
    }

    /// The time by which the script must have returned, if all backoffs have ended at `calm`. It
    /// gets as long after the load as a step does.
    fn deadline_of_script(&self, calm: Time) -> Time {
        // A shrunk load must not make the script seem to hang.
        let load = self.plan.duration.max(time::from_seconds(self.test.settings.time_limit));
        let end = self.run.origin + load;
        calm.clamp(end, end + 2 * BACKOFF_MAX) + self.cluster.recovery + self.cluster.step_timeout
    }

    pub(super) fn is_script_running(&self) -> bool {
        self.cluster.script().is_some_and(|node| {
            let life = &self.machines[node].life;
            life.is_scheduled() && !life.has_left()
        })
    }

    /// Notes that `packet` arrives at `node`, if it is an answer to the script. A late answer shows
    /// nothing of the faults since its request.
    pub(super) fn note_answer(&mut self, node: usize, packet: &Packet) {
        if self.run.last_answer.is_some()
            && self.cluster.script() == Some(node)
            && self.is_script_running()
            && !packet.data().is_empty()
            && let Some(sender) = self.cluster.node_at(packet.from.ip())
        {
            let request = self.contacts.last_data([node, sender]).unwrap_or(self.now);
            self.run.last_answer = self.run.last_answer.max(Some(request));
        }
    }

    /// Ends the run if the script is late, even after the backoffs that long faults have caused.
    pub(super) fn check_script(&mut self, node: usize) -> Progress {
        if self.is_script_running() {
            let deadline = self.deadline_of_script(self.end_of_backoff().unwrap_or(0));
            if deadline <= self.now {
                return Err(self.hang(node, None));
            }
            self.schedule(deadline, Pending::ScriptTimeout { node });
        }
        Ok(())
    }

    /// Carries out an action of the script, and tells it so. A start waits until a server that the
    /// script has stopped has exited, so that the next request can't reach the old process.
    /// The server gets as long for that as it has for a start, and is then killed.
    pub(super) fn take_action(&mut self, action: Action, requested: Time) -> Progress {
        if !self.is_script_running() {
            return Ok(());
        }
        if let Action::Start(name) = &action
            && let node = self.target_named(name)?
            && self.has(&Fault::Stop(node))
            && self.machines[node].life.is_up()
        {
            let grace = self.cluster.nodes[node].server().map_or(0, |server| server.timeout);
            if self.now < requested + grace {
                self.schedule(self.now + POLL_INTERVAL, Pending::Script { action, requested });
                return self.end_scripted(&|it| *it == Fault::Pause(node));
            }
            self.run.unstopped.push(node);
            self.act(&Action::Crash(name.clone()))?;
        }
        self.act(&action)?;
        // The end of a wait is not confirmed, so that the script can react to its event at once.
        if !matches!(action, Action::EndWait(_)) {
            self.notify_script(&Notice::Done, self.now + ACTION_TIME);
        }
        Ok(())
    }

    fn act(&mut self, action: &Action) -> Progress {
        let fault = match action {
            Action::Partition(sides) => Fault::Partition(self.links_between(sides)?),
            Action::Crash(name) => {
                // The paused process takes no further step, and its successor is not paused.
                let node = self.target_named(name)?;
                self.end_scripted(&|it| *it == Fault::Pause(node))?;
                Fault::Crash(node)
            }
            Action::Pause(name) => Fault::Pause(self.target_named(name)?),
            Action::Stop(name) => match self.target_named(name)? {
                node if self.cluster.servers().contains(&node) => Fault::Stop(node),
                _ => return Err(refusal(format!("only a server can be stopped, and not {name}"))),
            },
            Action::Heal => return self.end_scripted(&|it| matches!(it, Fault::Partition(_))),
            Action::HealPartition(sides) => {
                let partition = Fault::Partition(self.links_between(sides)?);
                let [one, other] = sides.each_ref().map(|names| names.join(" "));
                return self.end_only(partition, &format!("no partition `{one} | {other}`"));
            }
            Action::Hold(names) => Fault::HoldData(by_insertion([self.link_named(names)?])),
            Action::Release(names @ [from, to]) => {
                let hold = Fault::HoldData(by_insertion([self.link_named(names)?]));
                return self.end_only(hold, &format!("no hold from {from} to {to}"));
            }
            Action::Wait { id, nodes, awaited, timeout } => {
                return self.begin_wait(*id, nodes, awaited, *timeout);
            }
            Action::EndWait(id) => {
                self.cancel_waits(&|own| own == *id);
                return Ok(());
            }
            Action::Outcome(name) => {
                self.run.outcomes.insert(name.clone());
                return Ok(());
            }
            Action::Start(name) => {
                let node = self.target_named(name)?;
                let outages = [Fault::Crash(node), Fault::Stop(node)];
                if self.has_scripted(&[Fault::Pause(node)]) && !self.has_scripted(&outages) {
                    return Err(refusal(format!("{name} is paused: call `resume`, not `start`")));
                }
                return self.end_scripted(&|it| outages.contains(it));
            }
            Action::Resume(name) => {
                let node = self.target_named(name)?;
                let outages = [Fault::Crash(node), Fault::Stop(node)];
                if self.has_scripted(&outages) && !self.has_scripted(&[Fault::Pause(node)]) {
                    return Err(refusal(format!("{name} is down: call `start`, not `resume`")));
                }
                return self.end_scripted(&|it| *it == Fault::Pause(node));
            }
        };
        if self.has_scripted(std::slice::from_ref(&fault)) {
            return Ok(());
        }
        let index = self.next_unplanned_index;
        self.next_unplanned_index += 1;
        self.scripted.push((index, fault.clone()));
        self.run.scripted.insert(self.positions + 1);
        self.begin_fault(index, fault)
    }

    /// Whether the script has begun one of these `faults`, and has not ended it.
    fn has_scripted(&self, faults: &[Fault]) -> bool {
        self.scripted.iter().any(|(_, present)| faults.contains(present))
    }

    pub(super) fn node_named(&self, name: &str) -> Result<usize, Stop> {
        let names = (0..self.cluster.clients().end).map(|node| self.cluster.name_of(node));
        targets::index_of(name, &Vec::from_iter(names)).map_err(refusal)
    }

    pub(super) fn link_named(&self, [from, to]: &[String; 2]) -> Result<Link, Stop> {
        if from == to {
            return Err(refusal(format!("a link needs two nodes, but both ends are {from}")));
        }
        Ok([self.node_named(from)?, self.node_named(to)?])
    }

    /// The node with this `name`, whose process the script wants to hit.
    fn target_named(&self, name: &str) -> Result<usize, Stop> {
        match self.node_named(name)? {
            node if Some(node) == self.cluster.script() => {
                Err(refusal("only a partition can hit the script itself".into()))
            }
            node if self.cluster.nodes[node].joins_at().is_some()
                && !self.machines[node].life.is_scheduled() =>
            {
                Err(refusal(format!("{name} has not joined yet")))
            }
            node => Ok(node),
        }
    }

    fn links_between(&self, [one, other]: &[Vec<String>; 2]) -> Result<BTreeSet<Link>, Stop> {
        if one.is_empty() || other.is_empty() || one.iter().any(|name| other.contains(name)) {
            return Err(refusal("a partition needs two sides with different nodes".into()));
        }
        let mut links = BTreeSet::new();
        for (from, to) in one.iter().flat_map(|from| other.iter().map(move |to| (from, to))) {
            let from = self.node_named(from)?;
            let to = self.node_named(to)?;
            links.extend([[from, to], [to, from]]);
        }
        Ok(links)
    }

    /// Ends this `fault` of the script. Fails if the script has none, which `absence` describes.
    fn end_only(&mut self, fault: Fault, absence: &str) -> Progress {
        if !self.has_scripted(std::slice::from_ref(&fault)) {
            return Err(refusal(format!("it has {absence} that it could end")));
        }
        self.end_scripted(&|it| *it == fault)
    }

    /// Ends those faults of the script for which `ends` holds.
    fn end_scripted(&mut self, ends: &dyn Fn(&Fault) -> bool) -> Progress {
        let ended = Vec::from_iter(self.scripted.extract_if(.., |(_, fault)| ends(fault)));
        ended.into_iter().try_for_each(|(index, _)| self.end_fault(index))
    }

    /// Notes that the script has returned, and ends the faults that it has left. Without another
    /// client, its return is the run's only call.
    pub(super) fn end_script(&mut self, node: usize) -> Progress {
        self.machines[node].life.change(Transition::Leave);
        self.recovery.postpone_to(self.now);
        self.record(Event::ScriptEnds);
        self.cancel_waits(&|_| true);
        self.end_scripted(&|_| true)?;
        if self.cluster.has_only_script() {
            self.invoke(node, 1, json!({ "f": "script", "final": true }));
            self.complete(self.run.calls.len() - 1, Outcome::Ok, json!({}));
            self.note_success(node, 0);
        }
        self.note_served_upgrades(node, 0);
        self.let_servers_settle();
        Ok(())
    }
}

pub(super) fn refusal(reason: String) -> Stop {
    Stop::Unusable(format!("`script`: {reason}"))
}
