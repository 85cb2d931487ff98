//! The events for which a script waits: lines of logs, published values, and data on links.

use std::time::Duration;

use seedbed_supervisor::network::Packet;
use serde_json::{Value, json};

use super::script::refusal;
use super::{Due, Pending, Progress, Simulation};
use crate::clusters::closures::{Awaited, Notice};
use crate::clusters::targets::Link;
use crate::harness::time::Time;

/// A wait that has not ended.
pub struct Wait {
    id: u64,
    nodes: Vec<usize>,
    awaited: Awaited,
    /// The scheduled timeout, unless the wait has no limit.
    timeout: Option<Due>,
}

impl Simulation<'_> {
    /// Queues a line for the script, which reads it by the time `deadline`.
    pub(super) fn notify_script(&mut self, notice: &Notice, deadline: Time) {
        let Some(script) = self.cluster.script() else { return };
        if let Some(process) = self.machines[script].life.process_mut() {
            process.queue(&json!(notice).to_string());
            self.wake_by(script, deadline);
        }
    }

    /// Begins the wait with this `id` for the `awaited` events of the nodes with these `names`.
    pub(super) fn begin_wait(
        &mut self,
        id: u64,
        names: &[String],
        awaited: &Awaited,
        timeout: Duration,
    ) -> Progress {
        let nodes: Vec<usize> =
            names.iter().map(|name| self.node_named(name)).collect::<Result<_, _>>()?;
        if nodes.is_empty() {
            return Err(refusal("a wait needs the name of a node".into()));
        }
        match awaited {
            Awaited::Line(_) => {}
            Awaited::Values => {
                for node in &nodes {
                    if let Some(value) = self.published.latest(*node).cloned() {
                        self.show_event(id, *node, value);
                    }
                }
            }
            Awaited::Data { to, .. } => {
                self.link_named(&[names[0].clone(), to.clone()])?;
            }
        }
        let end = Time::try_from(timeout.as_micros()).ok().and_then(|it| self.now.checked_add(it));
        let timeout = end.map(|end| self.schedule(end, Pending::WaitTimeout { id }));
        self.waits.push(Wait { id, nodes, awaited: awaited.clone(), timeout });
        Ok(())
    }

    /// Ends the waits whose ids `is_ended` selects, and does not tell the script.
    pub(super) fn cancel_waits(&mut self, is_ended: &dyn Fn(u64) -> bool) {
        for wait in self.waits.extract_if(.., |wait| is_ended(wait.id)) {
            self.queue.cancel(wait.timeout);
        }
    }

    pub(super) fn time_out_wait(&mut self, id: u64) {
        if let Some(index) = self.waits.iter().position(|wait| wait.id == id) {
            self.waits.remove(index);
            self.notify_script(&Notice::Timeout { id }, self.now);
        }
    }

    fn show_event(&mut self, id: u64, node: usize, value: Value) {
        let node = self.cluster.name_of(node).to_owned();
        self.notify_script(&Notice::Seen { id, node, value }, self.now);
    }

    /// Shows an event of `node` to each wait that it `fits`. That ends the wait, unless it is for
    /// values, among which the script chooses.
    fn end_waits(
        &mut self,
        node: usize,
        fits: &dyn Fn(&Awaited) -> bool,
        value: &dyn Fn() -> Value,
    ) {
        for wait in std::mem::take(&mut self.waits) {
            let is_seen = wait.nodes.contains(&node) && fits(&wait.awaited);
            if is_seen {
                self.show_event(wait.id, node, value());
            }
            if !is_seen || matches!(wait.awaited, Awaited::Values) {
                self.waits.push(wait);
            } else {
                self.queue.cancel(wait.timeout);
            }
        }
    }

    pub(super) fn show_line_to_waits(&mut self, node: usize, line: &str) {
        let fits = |it: &Awaited| matches!(it, Awaited::Line(text) if line.contains(text));
        self.end_waits(node, &fits, &|| json!(line));
    }

    pub(super) fn show_value_to_waits(&mut self, node: usize, value: &Value) {
        self.end_waits(node, &|it| matches!(it, Awaited::Values), &|| value.clone());
    }

    pub(super) fn show_data_to_waits(&mut self, [sender, receiver]: Link, packet: &Packet) {
        let data = packet.data();
        let cluster = self.cluster;
        let fits = |awaited: &Awaited| {
            let Awaited::Data { to, bytes } = awaited else { return false };
            to == cluster.name_of(receiver)
                && (0..data.len()).any(|start| data[start..].starts_with(bytes))
        };
        self.end_waits(sender, &fits, &|| json!(data));
    }
}
