//! Lets a node take several inputs at once, so that their handlers overlap.
//!
//! An input is first only queued. The node runs when no further call follows at the same time,
//! unless a message or its own timer is due within the plan's window. Then it waits for that, too.
//! Later calls are not waited for: the plan in a trace lacks the calls that found no idle client.

use seedbed_supervisor::Switch;

use super::{Pending, Progress, Simulation};
use crate::harness::queue::Due;
use crate::harness::time::Time;
use crate::maelstrom::message::Address;
use crate::maelstrom::run::Event;

/// The number of queued inputs at which a node runs without waiting for more.
const INPUTS_MAX: usize = 16;
/// The number of upcoming events that are searched for another input of a node.
const LOOKAHEAD_MAX: usize = 64;

/// The inputs that are queued for a node, and for which it has not run yet.
#[derive(Clone, Copy)]
pub struct Backlog {
    /// When the node began to wait. The plan's window counts from this time.
    since: Time,
    /// The number of queued inputs.
    inputs: usize,
}

impl Simulation<'_> {
    /// Notes that the current step has queued an input for a node.
    pub(super) fn note_input(&mut self, node: usize) -> Progress {
        let backlog =
            self.nodes[node].backlog.get_or_insert(Backlog { since: self.now, inputs: 0 });
        backlog.inputs += 1;
        if backlog.inputs < INPUTS_MAX && self.window_of(node).is_some() {
            self.undecided = Some(node);
            return Ok(());
        }
        self.undecided = None;
        self.run_node(node, true)
    }

    fn window_of(&self, node: usize) -> Option<Time> {
        let is_possible = self.nodes[node].is_ready() && self.host.is_supervised();
        if !is_possible {
            return None;
        }
        self.plan.extra.interleaving.as_ref().map(|it| it.window)
    }

    /// Runs the node for which the current step has queued an input, or lets it wait for another.
    pub(super) fn decide_overlap(&mut self) -> Progress {
        match self.undecided.take() {
            Some(node) if !self.waits_for_input(node) => self.run_node(node, true),
            _ => Ok(()),
        }
    }

    /// Postpones running `node` until its next message or timer, if that is due within the plan's
    /// window. Returns whether the node waits.
    fn waits_for_input(&mut self, node: usize) -> bool {
        let Some(window) = self.window_of(node) else { return false };
        let backlog = self.nodes[node].backlog.unwrap_or(Backlog { since: self.now, inputs: 0 });
        let is_input = |(due, pending): &(&Due, &Pending)| match **pending {
            Pending::Arrival(id) => self.run.message(id).dest == Address::Node(node),
            // Otherwise it is the wake-up of an earlier postponement.
            Pending::Wake { node: woken } => {
                woken == node && Some(due.time) == self.nodes[node].timer
            }
            _ => false,
        };
        let soon = self.queue.iter().take_while(|(due, _)| due.time <= backlog.since + window);
        let soon = soon.filter(|(_, pending)| !matches!(pending, Pending::Planned { .. }));
        let Some(time) = soon.take(LOOKAHEAD_MAX).find(is_input).map(|(due, _)| due.time) else {
            return false;
        };
        // The message may be lost, so the node is woken right after its arrival.
        self.queue.cancel(self.nodes[node].wake);
        self.nodes[node].wake = Some(self.queue.schedule(time, Pending::Wake { node }));
        self.nodes[node].backlog = Some(backlog);
        true
    }

    pub(super) fn wake(&mut self, node: usize) -> Progress {
        self.decide_overlap()?;
        if self.is_paused(node) || self.is_cut_off(Address::Node(node)) {
            return Ok(());
        }
        if self.nodes[node].backlog.is_none() && self.waits_for_input(node) {
            return Ok(());
        }
        self.run_node(node, false)
    }

    /// Lets a node run. Its output goes into the current step if `is_in_current_step`, and
    /// otherwise into a new step, provided that the node does anything visible.
    fn run_node(&mut self, node: usize, is_in_current_step: bool) -> Progress {
        let has_inputs = self.nodes[node].backlog.take().is_some_and(|backlog| backlog.inputs > 0);
        self.work += 1;
        self.aimer.begin_step(self.now, true);
        let mut output = self.host.step(node, self.plan.nanoseconds(node, self.now));
        let strikes = self.aimer.take_strikes();
        let has_written = !output.stdout.is_empty() || !output.stderr.is_empty();
        // A runtime may interrupt an idle spin a hundred times a second.
        let only_spins = output.switches.iter().all(|it| matches!(it, Switch::Spins { .. }));
        let is_visible =
            has_written || !only_spins || output.failure.is_some() || !strikes.is_empty();
        if !is_visible && !is_in_current_step {
            output.switches.clear();
        }
        if is_visible && !is_in_current_step {
            let is_resumed = matches!(output.switches[..], [Switch::Resumed { .. }, ..]);
            let event = if has_inputs || is_resumed { Event::Running } else { Event::Timer };
            self.record(Some(Address::Node(node)), event);
        }
        self.take_output_and_strikes(node, output, strikes)
    }
}
