//! The violations that the nodes' own code shows: panics, assertions, and steps that never end.

use super::machines::Stdout;
use super::{Pending, Progress, Simulation, Stop};
use crate::clusters::assertions::{self, Assertion};
use crate::clusters::closures::Report;
use crate::clusters::faults::Fault;
use crate::clusters::properties::{NO_PANIC, STEPS_END};
use crate::clusters::run::Event;
use crate::harness::text::excerpt;
use crate::harness::time;
use crate::harness::verdict::Violation;

/// The most assertions that a run records.
const ASSERTIONS_MAX: usize = 100_000;

impl Simulation<'_> {
    /// Handles a line of the standard output of `node`, if that runs a closure and the line is no
    /// answer of a client. Returns whether the line is handled.
    pub(super) fn take_report(&mut self, node: usize, line: &str) -> Result<bool, Stop> {
        if self.machines[node].stdout == Stdout::Plain {
            return Ok(false);
        }
        match serde_json::from_str(line) {
            Ok(Report::Start) => self.machines[node].stdout = Stdout::Reports,
            Ok(Report::Panic(panic)) if self.may_give_up(node) => {
                self.give_up(node, panic.to_string());
            }
            Ok(Report::Panic(panic)) => {
                let stop = self.violation(NO_PANIC, node, &excerpt(&panic.to_string(), 2_000));
                self.record(Event::Panic { node, panic });
                return Err(stop);
            }
            Ok(Report::Publish(value)) => self.publish(node, value)?,
            Ok(Report::Script(action)) => {
                _ = self.schedule(self.now, Pending::Script { action, requested: self.now })
            }
            Ok(Report::Promise(_)) | Err(_) => {
                return Ok(self.machines[node].stdout == Stdout::Libtest);
            }
        }
        Ok(true)
    }

    /// Records the assertions that `node` has reported in its last step. Ends the run at a violated
    /// one.
    pub(super) fn take_assertions(&mut self, node: usize) -> Progress {
        let Some(output) = &mut self.machines[node].assertions else { return Ok(()) };
        let reported = output.take().map_err(|error| {
            let name = self.cluster.name_of(node);
            let path = assertions::PATH;
            Stop::Incomplete(format!("the assertions of {name} in {path} can't be read: {error}"))
        })?;
        for assertion in reported {
            if assertion.is_violated() {
                return Err(self.violated(node, assertion));
            } else if self.run.assertions.len() == ASSERTIONS_MAX {
                let reason = format!("the nodes have more than {ASSERTIONS_MAX} assertions");
                return Err(Stop::TooLarge(reason));
            } else if assertion.must_hit || assertion.is_tested() {
                *self.run.assertions.entry(assertion.message.clone()).or_default() |=
                    assertion.is_tested();
            }
        }
        Ok(())
    }

    /// The nodes whose assertions may still be in a buffer.
    pub(super) fn unflushed_nodes(&self) -> Vec<usize> {
        let is_unflushed = |node: &usize| {
            let machine = &self.machines[*node];
            machine.namespace.seems_to_buffer_reports()
                || machine.namespace.has_opened_report_file()
                    && machine.assertions.as_ref().is_some_and(assertions::Output::seems_buffered)
        };
        (0..self.machines.len()).filter(is_unflushed).collect()
    }

    /// The `Stop` for an assertion that `node` violates. Its message is the name of the property.
    fn violated(&mut self, node: usize, assertion: Assertion) -> Stop {
        let Assertion { message, location, details, .. } = assertion;
        let mut description = "violates the assertion".to_owned();
        description.extend(location.map(|location| format!(" at {location}")));
        if !details.is_null() && details.as_object().is_none_or(|fields| !fields.is_empty()) {
            description += &format!(", with the details {details}");
        }
        let stop = self.violation(&message, node, &excerpt(&description, 2_000));
        self.record(Event::AssertionFails { node, message });
        stop
    }

    /// Whether no thread of any node would ever run again: none is paused, and no timer, packet,
    /// start or call is pending.
    fn do_all_threads_wait(&self) -> bool {
        let only_checks = |pending: &Pending| {
            use Pending::{Deadline, EndOfLoad, ExitTimeout, FinalCallTimeout, ReadyTimeout};
            matches!(
                pending,
                Deadline
                    | EndOfLoad
                    | ExitTimeout { .. }
                    | FinalCallTimeout { .. }
                    | ReadyTimeout { .. }
            )
        };
        self.queue.iter().all(|(_, pending)| only_checks(pending))
            && !self.faults.iter().any(|(_, fault)| matches!(fault, Fault::Pause(_)))
    }

    /// The `Stop` for a self-checking `client` that hangs: in the call with the index `call`, or
    /// else in its last checks.
    pub(super) fn hang(&mut self, client: usize, call: Option<usize>) -> Stop {
        let name = self.cluster.name_of(client);
        let seconds = time::in_seconds(self.cluster.step_timeout);
        let what = match call.map(|call| &self.run.calls[call]) {
            Some(call) => {
                let operation = call.function();
                let begin = time::shown(call.invoked.time);
                format!("The `{operation}` that {name} begins at {begin} does not end")
            }
            None if self.cluster.script() == Some(client) => "The script does not return".into(),
            None => format!("{name} has no further step, but does not exit"),
        };
        if let Err(stop) = self.fail_if_unsupported(client, "hangs") {
            return stop;
        }
        self.run.failed_node = Some(client);
        let mut reason = if self.do_all_threads_wait() {
            format!(
                "{what}. All threads wait without a timeout, as after a deadlock or a lost wake-up."
            )
        } else {
            format!(
                "{what}, not even within {seconds} s after the recovery. Some thread can still \
                 wake up. If {name} only needs longer, raise the step timeout."
            )
        };
        for (_, fault) in &self.scripted {
            reason +=
                &format!(" The script has not ended \"{}\".", fault.description(self.cluster));
        }
        Stop::Violated(Violation::new(STEPS_END, reason, call))
    }
}
