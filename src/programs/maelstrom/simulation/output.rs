//! What a node writes: its messages are checked, recorded and passed on.

use seedbed_supervisor::{Failure, Output};

use super::nodes::RequestId;
use super::self_sends::SELF_SENDS_MAX;
use super::{ANSWERS_ONCE, Pending, Progress, Simulation, WELL_FORMED, limit_of_supervisor};
use crate::harness::colours::without_colours;
use crate::harness::settings::Nemesis;
use crate::harness::text::excerpt;
use crate::harness::time::NANOSECONDS;
use crate::harness::verdict::{STAYS_UP, Stop, WITHIN_LIMITS};
use crate::maelstrom::message::{Address, Message};
use crate::maelstrom::run::MessageId;

/// The most messages that may be in flight at a time.
const IN_FLIGHT_MAX: usize = 100_000;
/// The size of a run's record at which the run ends as incomplete.
const RECORDED_MEGABYTES_MAX: usize = 500;

/// The bytes of standard error that are kept of a step which exceeds a resource limit.
const STDERR_OF_FLOOD: usize = 4_000;

/// The cost of a step that exceeds a resource limit, in ordinary steps. Such a step takes seconds.
const WORK_UP_TO_LIMIT: u64 = 50_000;

impl Simulation<'_> {
    /// Adds a node's output to the current step.
    pub(super) fn take_output(&mut self, node: usize, mut output: Output) -> Progress {
        self.queue.cancel(self.nodes[node].wake);
        let wake = output.wake.map(|due| due.div_ceil(NANOSECONDS).max(self.now + 1));
        self.nodes[node].timer = wake;
        self.nodes[node].wake = wake.map(|time| self.queue.schedule(time, Pending::Wake { node }));
        self.nodes[node].unsupported_call = output.unsupported_call;
        let is_over_limit = output.failure.as_ref().is_some_and(|why| why.is_resource_limit());
        if is_over_limit {
            self.work += WORK_UP_TO_LIMIT;
            output.stdout.clear();
            output.stderr.truncate(output.stderr.floor_char_boundary(STDERR_OF_FLOOD));
        }
        let step = self.current_step();
        self.recorded_bytes += output.stderr.len();
        let log = &mut self.run.steps[step].stderr;
        if self.behaviours.strips_colours {
            self.nodes[node].colours.append(&output.stderr, log);
        } else {
            *log += &output.stderr;
        }
        self.run.steps[step].switches.append(&mut output.switches);
        let first_sent = self.run.steps[step].sent.len();
        if output.failure.is_some() && self.behaviours.logs_last_words {
            self.take_last_words(&mut output);
        }
        for line in &output.stdout {
            let message = self.parse(line).map_err(|why| {
                let description =
                    format!("writes `{}`, but {}", excerpt(line, 200), excerpt(&why, 200));
                self.violation(WELL_FORMED, node, &description)
            })?;
            self.send(node, message)?;
        }
        if let Some(failure) = output.failure {
            return self.fail(node, &failure);
        }
        if self.in_flight > IN_FLIGHT_MAX {
            let description =
                format!("floods the network: over {IN_FLIGHT_MAX} messages are in flight");
            return Err(self.violation(WITHIN_LIMITS, node, &description));
        }
        if self.behaviours.limits_self_sends
            && self.self_sends.are_endless(&self.run, node, first_sent)
        {
            let description = format!(
                "sends to itself without end: over {SELF_SENDS_MAX} messages, each caused by \
                 another"
            );
            return Err(self.violation(WITHIN_LIMITS, node, &description));
        }
        if self.recorded_bytes > RECORDED_MEGABYTES_MAX << 20 {
            return Err(Stop::TooLarge(format!(
                "with the output of {} in step {}, the run exceeds {RECORDED_MEGABYTES_MAX} MB: \
                 log less, or lower `--rate` or `--duration`",
                self.run.names.of_node(node),
                step + 1
            )));
        }
        Ok(())
    }

    /// Treats the last line of a node that exits as standard error, unless it is a message. Such a
    /// line explains the exit.
    pub(super) fn take_last_words(&mut self, output: &mut Output) {
        let mut last_words = output.stdout.pop_if(|line| self.parse(line).is_err());
        if self.behaviours.strips_colours {
            last_words = last_words.as_deref().map(without_colours);
        }
        let step = self.current_step();
        self.run.steps[step].stderr.extend(last_words);
    }

    /// Ends the run, because the process of `node` has ended with `failure`.
    fn fail(&self, node: usize, failure: &Failure) -> Progress {
        let description = failure.to_string();
        if failure.is_supervisor_limit() {
            return Err(limit_of_supervisor(&self.in_current_step(node, &description)));
        }
        if failure.is_resource_limit() {
            return Err(self.violation(WITHIN_LIMITS, node, &description));
        }
        self.fail_if_unsupported(node, &self.in_current_step(node, &description))?;
        Err(self.violation(STAYS_UP, node, &description))
    }

    fn parse(&self, line: &str) -> Result<Message, String> {
        let message = Message::parse(line, &self.run.names)?;
        if matches!((message.src, message.dest), (Address::Service(_), Address::Service(_))) {
            return Err("services don't talk to each other".to_owned());
        }
        match [message.src, message.dest].into_iter().find(|address| !self.plan.has(*address)) {
            Some(unknown) => Err(format!("there is no {unknown}")),
            None => Ok(message),
        }
    }

    /// Sends a message in the current step. `node` has written the message, or for a service's
    /// response the request that it answers.
    pub(super) fn send(&mut self, node: usize, message: Message) -> Progress {
        let step = self.current_step();
        let id = MessageId { step, index: self.run.steps[step].sent.len() };
        let dest = message.dest;
        self.recorded_bytes += size_of::<Message>() + message.body.len();
        self.run.steps[step].sent.push(message);
        if let Address::Client(client) = dest {
            return self.answer(node, client, id);
        }
        let arrivals = self.network.arrivals(self.run.message(id), self.now, &self.faults);
        if arrivals.is_empty() {
            self.run.lost.insert(id);
            self.note_hit(Nemesis::Loss);
        } else if arrivals.len() > 1 {
            self.note_hit(Nemesis::Duplication);
        }
        for time in arrivals {
            self.in_flight += 1;
            self.queue.schedule(time, Pending::Arrival(id));
        }
        Ok(())
    }

    fn answer(&mut self, node: usize, client: usize, id: MessageId) -> Progress {
        // A client ignores what is no response, such as gossip that is sent back to its source.
        let Some(msg_id) = self.run.message(id).fields().get("in_reply_to") else { return Ok(()) };
        let is_first = self.nodes[node].answered.insert(RequestId { client, msg_id });
        if !is_first && !self.settings.nemesis.contains(&Nemesis::Duplication) {
            let description = format!("answers the request {msg_id} of c{client} a second time");
            return Err(self.violation(ANSWERS_ONCE, node, &description));
        }
        match client.checked_sub(self.clients.len()) {
            Some(started) => self.take_setup_response(started, id),
            None => self.take_response(node, RequestId { client, msg_id }, id),
        }
    }
}
