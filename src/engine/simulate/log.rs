//! A run's log, in little memory: most transitions have no choice and no fault within.

use crate::protocol::named_fault::FaultPoint;
use crate::world::{CrashPoint, Digest, Machine, StepContext, Transition, TransitionKind};

/// Every event, and the ticks between them.
#[derive(Debug, Default)]
pub struct RunLog {
    events: Vec<TransitionKind>,
    /// The choices of all transitions, in order.
    choices: Vec<u32>,
    /// The transitions that are more than their event, sorted by `index`.
    details: Vec<Details>,
}

/// What a transition has besides its event.
#[derive(Debug)]
struct Details {
    /// The transition's index in the log's `events`.
    index: usize,
    /// The number of the transition's choices.
    choices: usize,
    faults: Vec<FaultPoint>,
    torn: Option<CrashPoint>,
    survivors: u32,
}

impl RunLog {
    /// Adds the transition that has been taken in a context, and hashes it if there is a digest.
    #[inline(always)]
    pub(super) fn record(
        &mut self,
        (kind, torn): (TransitionKind, Option<CrashPoint>),
        ctx: &StepContext,
        machine: &dyn Machine,
        digest: Option<&mut Digest>,
    ) {
        if torn.is_none() && ctx.is_plain() {
            self.events.push(kind);
            if let Some(digest) = digest {
                kind.feed((&[], None), machine, digest);
            }
        } else if let Some(digest) = digest {
            // The digest goes by value, so that the usual case can keep it in registers.
            *digest = self.record_details(ctx.transition(kind, torn), machine, *digest);
        } else {
            self.push(ctx.transition(kind, torn));
        }
    }

    #[inline(never)]
    fn record_details(
        &mut self,
        taken: Transition,
        machine: &dyn Machine,
        mut digest: Digest,
    ) -> Digest {
        taken.feed(machine, &mut digest);
        self.push(taken);
        digest
    }

    fn push(&mut self, transition: Transition) {
        let index = self.events.len();
        self.events.push(transition.kind);
        if !transition.is_plain() {
            let Transition { choices, faults, torn, survivors, .. } = transition;
            self.details.push(Details { index, choices: choices.len(), faults, torn, survivors });
            self.choices.extend(choices);
        }
    }

    /// Records that `ticks` ticks pass.
    #[inline]
    pub fn pass(&mut self, ticks: u32) {
        match self.events.last_mut() {
            Some(TransitionKind::Tick(before)) => *before += ticks,
            _ => self.events.push(TransitionKind::Tick(ticks)),
        }
    }

    /// The number of transitions.
    pub(super) fn len(&self) -> usize {
        self.events.len()
    }

    /// What happened, in order.
    pub fn transitions(&self) -> impl Iterator<Item = Transition> {
        let (mut details, mut later) = (self.details.iter().peekable(), &*self.choices);
        self.events.iter().enumerate().map(move |(index, &kind)| {
            let Some(own) = details.next_if(|it| it.index == index) else { return kind.into() };
            let choices = later.split_off(..own.choices).expect("they were added").to_vec();
            let Details { torn, survivors, .. } = *own;
            Transition { kind, choices, faults: own.faults.clone(), torn, survivors }
        })
    }
}

impl FromIterator<Transition> for RunLog {
    fn from_iter<I: IntoIterator<Item = Transition>>(transitions: I) -> Self {
        let mut log = RunLog::default();
        transitions.into_iter().for_each(|transition| log.push(transition));
        log
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::NodeId;
    use crate::protocol::named_fault::FaultId;

    #[test]
    fn actions_come_out_as_they_went_in() {
        let torn = Some(CrashPoint { kept: 1, loses_saves: false });
        let restart = TransitionKind::Restart(NodeId(1));
        let faults = vec![FaultPoint { fault: FaultId(300), ordinal: 1 }];
        let actions = [
            Transition { choices: vec![3, 0], ..TransitionKind::Start.into() },
            TransitionKind::Heal.into(),
            Transition { torn, survivors: 2, ..restart.into() },
            Transition { kind: restart, choices: vec![5], faults, torn, survivors: 0 },
            restart.into(),
        ];
        let log: RunLog = actions.iter().cloned().collect();
        assert!(log.transitions().eq(actions));
    }

    #[test]
    fn ticks_without_an_event_between_them_are_one_action() {
        let mut log = RunLog::default();
        log.pass(2);
        log.pass(3);
        log.push(TransitionKind::Heal.into());
        log.pass(1);
        let all = [TransitionKind::Tick(5), TransitionKind::Heal, TransitionKind::Tick(1)];
        assert!(log.transitions().eq(all.map(Transition::from)));
    }
}
