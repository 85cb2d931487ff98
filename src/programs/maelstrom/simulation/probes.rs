//! Tells a node that has stopped answering for good from one that has only left a request open.
//!
//! When the workload and all faults have ended, a node whose latest request of some type is
//! unanswered gets a few more requests of that type, the *probes*. Any response to a probe clears
//! the node, even an error or a response after the client's timeout. Types are told apart, because
//! a node whose writes hang may still answer reads.

use super::{KEEPS_ANSWERING, Pending, Progress, RECOVERY, Simulation};
use crate::harness::time::{self, Time};
use crate::harness::verdict::{Stop, Violation};
use crate::maelstrom::run::{Call, Event};
use crate::maelstrom::workload::response::kind;
use crate::maelstrom::workload::{self, Operation};

/// The number of rounds of probes that a silent node gets.
const ROUNDS: u64 = 3;

/// The number of mean latencies that a node gets to answer a round of probes, besides `RECOVERY`.
const LATENCIES: u64 = 20;

/// Whether two calls have the same type of request. Transactions that only read are a type of their
/// own.
fn have_same_type(one: &Call, other: &Call) -> bool {
    kind(&one.request) == kind(&other.request)
        && workload::writes(&one.request) == workload::writes(&other.request)
}

impl Simulation<'_> {
    pub(super) fn await_answer(&mut self, node: usize, call: usize) {
        let calls = &self.run.calls;
        let unanswered = &mut self.nodes[node].unanswered;
        if !unanswered.iter().any(|other| have_same_type(&calls[*other], &calls[call])) {
            unanswered.push(call);
        }
    }

    pub(super) fn note_answer(&mut self, node: usize, call: usize) {
        let calls = &self.run.calls;
        self.nodes[node].last_response = Some(self.current_step());
        self.nodes[node].unanswered.retain(|other| !have_same_type(&calls[*other], &calls[call]));
    }

    /// Whether some node has yet to show that it answers: it has an unanswered request, or it is
    /// not ready, as after a restart at the end of the load.
    pub(super) fn awaits_answers(&self) -> bool {
        // A cut silences the nodes on purpose.
        self.behaviours.probes_silent_nodes
            && self.plan.extra.cut.is_none()
            && self.nodes.iter().any(|node| !node.unanswered.is_empty() || !node.is_ready())
    }

    pub(super) fn probe(&mut self, round: u64) -> Progress {
        if round == 0 {
            self.record(None, Event::Probing);
        }
        let interval = RECOVERY + LATENCIES * self.settings.mean_latency();
        for node in 0..self.plan.extra.nodes {
            for call in self.nodes[node].unanswered.clone() {
                if round == ROUNDS {
                    return self.give_up_on(node, call, ROUNDS * interval);
                }
                let Call { client, ref request, .. } = self.run.calls[call];
                let number = call * ROUNDS as usize + round as usize;
                for probe in workload::probes(self.settings.workload, request, number) {
                    self.hand_over(client, Operation::Request(probe))?;
                }
            }
        }
        self.queue.schedule(self.now + interval, Pending::Probes { round: round + 1 });
        Ok(())
    }

    /// Ends the run, because `node` has answered no request of the type of `call` since that call
    /// was made. `waited` is the time for which the node was probed.
    fn give_up_on(&self, node: usize, call: usize, waited: Time) -> Progress {
        let Call { request, invoked, .. } = &self.run.calls[call];
        let requests = match kind(request) {
            _ if self.nodes[node].last_response < Some(*invoked) => "request".to_owned(),
            "txn" if workload::writes(request) => "`txn` that writes".to_owned(),
            "txn" => "`txn` that only reads".to_owned(),
            kind => format!("`{kind}`"),
        };
        let reason = format!(
            "{} answers no {requests} from step {} on, not even within {} s without faults",
            self.run.names.of_node(node),
            invoked + 1,
            time::in_seconds(waited)
        );
        self.fail_if_unsupported(node, &reason)?;
        Err(Stop::Silent(Violation::new(KEEPS_ANSWERING, reason, Some(call))))
    }
}
