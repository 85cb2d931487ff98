//! The passes that remove or simplify steps, within one configuration.

use crate::world::{Evaluator, Transition, TransitionKind};

use super::{SHORT, Shrinker, caller};

impl Shrinker<'_> {
    /// Drops what comes after the violation.
    pub(super) fn truncate_at_violation(&mut self) {
        let whole = self.best.actions.clone();
        self.try_world(&self.instance.clone(), &whole, |_, _| true);
    }

    /// Leaves out steps of a kind: all of them, then halves, and so on, down to the given number of
    /// parts. It begins at the end, since late steps depend on early ones.
    pub(super) fn leave_out(&mut self, kind: fn(&Transition) -> bool, parts: usize) {
        let indices = |actions: &[Transition]| -> Vec<usize> {
            (1..actions.len()).filter(|n| kind(&actions[*n])).collect()
        };
        let mut chunk = indices(&self.best.actions).len();
        let least = chunk.div_ceil(parts);
        while chunk > 0 && chunk >= least {
            let mut end = indices(&self.best.actions).len();
            while end > 0 && self.has_budget() {
                let of_kind = indices(&self.best.actions);
                end = end.min(of_kind.len());
                let left_out = &of_kind[end.saturating_sub(chunk)..end];
                let numbered = self.best.actions.iter().enumerate();
                let kept = numbered.filter(|(n, _)| left_out.binary_search(n).is_err());
                let wanted: Vec<_> = kept.map(|(_, action)| action.clone()).collect();
                self.attempt(&wanted);
                end = end.saturating_sub(chunk);
            }
            chunk = if chunk == 1 { 0 } else { chunk.div_ceil(2) };
        }
    }

    /// Leaves out sequences of one client's calls, of every length and at every place. The client
    /// then makes its earlier calls where it made the later ones. Detours deliver the messages that
    /// these need.
    pub(super) fn leave_out_calls(&mut self) {
        let clients = self.best.settings.clients;
        if self.best.actions.len() > SHORT {
            return;
        }
        self.detours = true;
        for client in 0..clients {
            let calls = |run: &[Transition]| -> Vec<usize> {
                (0..run.len()).filter(|n| caller(&run[*n], clients) == Some(client)).collect()
            };
            for few in (1..=calls(&self.best.actions).len()).rev() {
                let mut from = 0;
                while let Some(row) = calls(&self.best.actions).get(from..from + few) {
                    let numbered = self.best.actions.iter().cloned().enumerate();
                    let kept = numbered.filter(|(n, _)| !row.contains(n));
                    let wanted: Vec<_> = kept.map(|(_, action)| action).collect();
                    from += usize::from(!self.attempt(&wanted));
                }
            }
        }
        self.detours = false;
    }

    /// Leaves out the ticks that change nothing but the clocks after the horizon.
    pub(super) fn leave_out_overtime(&mut self) {
        let mut wanted = self.best.actions.clone();
        for (action, before) in wanted.iter_mut().skip(1).zip(&self.states) {
            if let TransitionKind::Tick(ticks) = &mut action.kind {
                *ticks = before.ticks_left().min(*ticks);
            }
        }
        if wanted != self.best.actions {
            self.attempt(&wanted);
        }
    }

    /// Tries fewer ticks, the first value of each choice, and clock jumps by one.
    pub(super) fn lower_values(&mut self) {
        for n in 0..self.best.actions.len() {
            let Some(action) = self.best.actions.get(n).cloned() else { return };
            let smaller = match action.kind {
                TransitionKind::Tick(ticks) if ticks > 1 => {
                    vec![TransitionKind::Tick(1).into(), TransitionKind::Tick(ticks / 2).into()]
                }
                TransitionKind::Jump(node, by) if by.abs() > 1 => {
                    vec![TransitionKind::Jump(node, by.signum()).into()]
                }
                _ if action.choices.iter().any(|choice| *choice > 0)
                    || !action.faults.is_empty()
                    || action.survivors > 0 =>
                {
                    let choices = vec![0; action.choices.len()];
                    vec![Transition { choices, torn: action.torn, ..action.kind.into() }]
                }
                _ => Vec::new(),
            };
            for action in smaller {
                let mut wanted = self.best.actions.clone();
                wanted[n] = action;
                if self.attempt(&wanted) {
                    break;
                }
            }
        }
    }

    /// Gives each tick a step of its own, as in the checker's runs.
    pub(super) fn split_ticks(&mut self) {
        let apart = |action: &Transition| match action.kind {
            TransitionKind::Tick(ticks) => vec![TransitionKind::Tick(1).into(); ticks as usize],
            _ => vec![action.clone()],
        };
        let run: Vec<_> = self.best.actions.iter().flat_map(apart).collect();
        if self.best.settings.scale == 1 && run != self.best.actions {
            // This last replay needs no budget.
            self.steps_left = u64::MAX;
            self.search.worlds.work.grant(u64::MAX);
            self.evaluator = Evaluator::new(&self.instance);
            if let Some(candidate) = self.lenient_replay(&self.instance.clone(), &run, 0) {
                self.accept(candidate);
            }
        }
    }
}
