//! A run's log, in little memory: chance draws nothing in most actions, and no crash tears them.

use crate::world::{Action, ActionKind, CrashPoint};

/// Every event, and the ticks between them.
#[derive(Debug, Default)]
pub struct Log {
    happened: Vec<ActionKind>,
    /// All that chance drew, in order.
    drawn: Vec<u32>,
    /// The actions that have more than a happening, in order.
    more: Vec<More>,
}

/// What else an action has.
#[derive(Debug)]
struct More {
    /// Its place in the log.
    place: usize,
    /// How many values chance drew.
    choices: usize,
    torn: Option<CrashPoint>,
}

impl Log {
    /// Adds an action; returns what chance drew in it.
    #[inline(always)]
    pub fn add(
        &mut self,
        did: ActionKind,
        choices: impl Iterator<Item = u32>,
        torn: Option<CrashPoint>,
    ) -> &[u32] {
        let (place, before) = (self.happened.len(), self.drawn.len());
        self.happened.push(did);
        // One by one: nearly always there are none, and to reserve room for them takes longer.
        for choice in choices {
            self.drawn.push(choice);
        }
        let choices = self.drawn.len() - before;
        if choices > 0 || torn.is_some() {
            self.more.push(More { place, choices, torn });
        }
        &self.drawn[before..]
    }

    /// So many ticks pass.
    #[inline]
    pub fn pass(&mut self, ticks: u32) {
        match self.happened.last_mut() {
            Some(ActionKind::Tick(before)) => *before += ticks,
            _ => self.happened.push(ActionKind::Tick(ticks)),
        }
    }

    /// What happened, in order.
    pub fn actions(&self) -> impl Iterator<Item = Action> {
        let (mut more, mut drawn) = (self.more.iter().peekable(), &*self.drawn);
        self.happened.iter().enumerate().map(move |(place, did)| {
            let Some(more) = more.next_if(|more| more.place == place) else { return (*did).into() };
            let (choices, rest) = drawn.split_at(more.choices);
            drawn = rest;
            Action { did: *did, choices: choices.to_vec(), torn: more.torn }
        })
    }
}

impl FromIterator<Action> for Log {
    fn from_iter<I: IntoIterator<Item = Action>>(actions: I) -> Self {
        let mut log = Log::default();
        for Action { did, choices, torn } in actions {
            log.add(did, choices.into_iter(), torn);
        }
        log
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::NodeId;

    #[test]
    fn actions_come_out_as_they_went_in() {
        let torn = Some(CrashPoint { kept: 1, loses_saves: false });
        let restart = ActionKind::Restart(NodeId(1));
        let actions = [
            Action { did: ActionKind::Start, choices: vec![3, 0], torn: None },
            ActionKind::Heal.into(),
            Action { did: restart, choices: Vec::new(), torn },
            Action { did: restart, choices: vec![5], torn },
            restart.into(),
        ];
        let log: Log = actions.iter().cloned().collect();
        assert!(log.actions().eq(actions));
    }

    #[test]
    fn ticks_without_an_event_between_them_are_one_action() {
        let mut log = Log::default();
        log.pass(2);
        log.pass(3);
        log.add(ActionKind::Heal, std::iter::empty(), None);
        log.pass(1);
        let all = [ActionKind::Tick(5), ActionKind::Heal, ActionKind::Tick(1)];
        assert!(log.actions().eq(all.map(Action::from)));
    }
}
