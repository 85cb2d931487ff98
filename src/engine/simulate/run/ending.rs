//! How a run ends: whether the calls that are still open can return, and what only the end shows.

use std::hash::Hasher;

use crate::simulate::spread::Spread;
use crate::world::{
    AtQuiescence, CALLS_RETURN, Cause, Finding, Instance, Prospect, System, Time, Words,
    no_time_passed, timelock,
};

use super::{Hashed, Run, Simulator};

/// If fewer events than this happened since time last passed, it does not stand still.
const MANY_AT_ONCE: u64 = 50;

/// The number of events without a call that is made or returns after which a run ends. Whether an
/// open call would return is undecided then, unless the run has come back to an earlier state.
const EVENTS_WAITED: u64 = 100_000;

/// How long a run that may come back to an earlier state waits before it ends, as a multiple of
/// what most runs take. By chance it might go on otherwise.
const PATIENCE: u64 = 8;

/// The reason for an undecided history.
pub const GAVE_UP: &str = "a history checker gave up on the history";

/// Whether a run ends although some client is not done. `waited` is how long the run has waited, as
/// a multiple of what most runs take.
pub fn has_waited_enough(instance: &Instance, prospect: Prospect, waited: u64) -> bool {
    match prospect {
        Prospect::GoesOn => false,
        Prospect::Stuck => true,
        Prospect::Repeats => instance.may_block || waited > PATIENCE,
        Prospect::Unclear => instance.may_block,
    }
}

impl Simulator {
    /// Goes on as long as open calls may still return, looking every `events` events. It has waited
    /// since this tick.
    pub(super) fn wait_for_calls(&mut self, events: u64, mut since: u64) {
        let (mut waited, mut span, mut clients) = (0, events, self.system.clients.clone());
        while self.run.finding.is_none() && !self.clients_done() && self.time() == Time::Passes {
            // To look ahead takes long. If a call may block, it only matters for a slow one.
            if self.instance.may_block && !self.settles() && !self.queue.has_timer_since(since) {
                return;
            }
            self.prospect = self.look_ahead();
            if waited >= EVENTS_WAITED
                || has_waited_enough(&self.instance, self.prospect, waited / events)
            {
                return;
            }
            let begun = self.handled;
            since = self.queue.now;
            self.until_done(begun + span);
            if self.is_abandoned() {
                return;
            }
            (waited, span) = (waited + span, span * 2);
            if self.system.clients != clients {
                (waited, span, clients) = (0, events, self.system.clients.clone());
            }
        }
    }

    /// What becomes of the open calls.
    fn look_ahead(&self) -> Prospect {
        if self.is_over {
            Prospect::Stuck
        } else if self.instance.machine.keeps_states() {
            self.queue.world(&*self.machine, &self.system).prospect()
        } else {
            Prospect::Unclear
        }
    }

    /// Judges the properties that only the end of a run can show.
    pub(super) fn conclude(mut self) -> Run {
        if self.run.finding.is_none() {
            match self.time() {
                Time::Passes => {}
                Time::StandsStill => self.run.finding = Some(timelock()),
                Time::Undecided => self.run.undecided = Some(no_time_passed()),
            }
        }
        if self.run.finding.is_none() {
            self.run.finding = self.evaluator.history(&*self.machine, &self.system.history);
        }
        if self.evaluator.undecided() > 0 {
            self.run.undecided = Some(GAVE_UP.to_owned());
        }
        if self.run.finding.is_none() && self.keeps_log {
            self.judge_rest();
        }
        if self.run.finding.is_none() && !self.instance.may_block && !self.clients_done() {
            self.judge_calls();
        }
        self.run.skipped = self.evidence.skipped(&self.system, &|n| self.evaluator.evaluations(n));
        if self.keeps_log {
            self.judge_goals();
            self.search_for_missed_goals();
        }
        self.run.close();
        self.run.spread = Spread::of(&self.fault_events, self.last_reply, self.run.events);
        if self.hashed == Hashed::LastStates && self.run.finding.is_none() {
            for node in self.system.running() {
                self.digest.write_u64(self.machine.digest_of(node.state));
            }
        }
        self.run.digest = self.digest.finish();
        self.run.outcomes = self.outcomes();
        self.run
    }

    /// Whether no time can pass any more. That takes many events at one tick.
    pub(super) fn stands_still(&self) -> bool {
        self.at_once.is_multiple_of(MANY_AT_ONCE) && self.time() != Time::Passes
    }

    fn time(&self) -> Time {
        let may_stand = self.at_once >= MANY_AT_ONCE && self.instance.timed();
        if may_stand && self.instance.machine.keeps_states() {
            self.queue.world(&*self.machine, &self.system).time()
        } else {
            Time::Passes
        }
    }

    /// Every call must have returned by now.
    fn judge_calls(&mut self) {
        let waiting = waiting(&self.system);
        match self.prospect {
            Prospect::Stuck | Prospect::Repeats => {
                self.run.finding = Some(Finding::new(CALLS_RETURN, Cause::NoProgress, waiting));
            }
            Prospect::GoesOn | Prospect::Unclear => {
                let reason = format!("{waiting} after {EVENTS_WAITED} more events");
                self.run.undecided.get_or_insert(reason);
            }
        }
    }

    /// Runs the world to quiescence, as the checker does, and judges that state. After healing,
    /// the run has continued until its limit of events, and may still not be quiescent.
    fn judge_rest(&mut self) {
        if !self.settles() {
            return;
        }
        let rest = self.instance.machine.keeps_states().then(|| {
            let world = self.queue.world(&*self.machine, &self.system);
            self.evaluator.rest(&world)
        });
        match rest {
            Some(AtQuiescence::Holds) => {}
            Some(AtQuiescence::Breaks(violation)) => self.run.finding = Some(violation),
            Some(AtQuiescence::Unsettled(name)) => {
                self.run.undecided = Some(self.evaluator.why_unsettled(name));
            }
            // If no call may block, that is judged, too.
            Some(AtQuiescence::GoesOn) if !self.instance.may_block => {}
            // The final phase has not begun, and the run says why.
            Some(AtQuiescence::GoesOn) if self.run.undecided.is_some() => {}
            Some(AtQuiescence::GoesOn) => {
                let waiting = waiting(&self.system);
                let reason = format!("the run ended before its clients were done: {waiting}");
                self.run.undecided = Some(reason);
            }
            None => {
                let reason = "quiescence can't be detected, because node states can't be compared";
                self.run.undecided = Some(reason.to_owned());
            }
        }
    }
}

/// The clients that are not done, and what each waits for.
fn waiting(system: &System) -> String {
    let unfinished = (0..system.clients.len()).filter(|client| system.unfinished(*client));
    let reasons = unfinished.map(|n| match system.clients[n].open {
        Some((call, node)) => format!("{call} is open at {node}"),
        None => match system.next_node(n) {
            Some(node) => {
                let status = system.node(node).status;
                format!("client {n} is to call {node}, which is {status:?}")
            }
            None => format!("client {n} is not done"),
        },
    });
    reasons.collect::<Vec<_>>().join(", ")
}
