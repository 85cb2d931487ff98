//! What a node would do with an input. The world stays as it is.

use crate::protocol::{Chooser, NodeId};

use super::panics::caught;
use super::{Context, Effect, EffectSink, Input, State, World};

/// The result of a step that is not taken.
pub(crate) struct Probe {
    /// The values that were chosen.
    pub taken: Vec<u32>,
    pub effects: Vec<Effect>,
    /// Whether the node's state is another one. So it is after a boot, and after a panic.
    pub changes_state: bool,
}

impl Probe {
    /// Whether anything comes of the step.
    pub fn changes(&self) -> bool {
        self.changes_state || !self.effects.is_empty()
    }
}

impl World {
    /// The result of a step for each list of choices.
    pub(crate) fn probes(&self, me: NodeId, input: Input) -> impl Iterator<Item = Probe> + use<'_> {
        let mut next = Some(Vec::new());
        std::iter::from_fn(move || {
            let mut out = Context::new(Chooser::listed(next.take()?));
            let changes_state = self.probe(me, input, &mut out);
            let arities: Vec<u32> = out.chooser.choices.iter().map(|choice| choice.of).collect();
            let taken = out.taken();
            next = next_choices(&taken, &arities);
            Some(Probe { taken, effects: out.effects, changes_state })
        })
    }

    /// The result of a step with these choices. It ends with a panic at one that is out of range.
    pub(super) fn probe_with(&self, me: NodeId, input: Input, choices: Vec<u32>) -> Probe {
        let mut out = Context::new(Chooser::listed(choices));
        let changes_state = self.probe(me, input, &mut out);
        Probe { taken: out.taken(), effects: out.effects, changes_state }
    }

    /// Takes a step, and returns whether it changes the node's state.
    fn probe(&self, me: NodeId, input: Input, out: &mut Context) -> bool {
        let World { system, waiting } = self;
        if system.instance.stopwatches {
            waiting.show_timers(me, out);
            out.timers.retain(|(armed, _)| input != Input::Fired(*armed));
        }
        (out.clock, out.disk) = (system.clock(me), system.node(me).disk());
        // A node that boots has no state yet, and the machine ignores this one.
        let before = system.state(me).unwrap_or(State(u32::from(me.0)));
        let after = caught(|| system.instance.machine.step(me, before, input, out));
        input == Input::Boot || after != Ok(before)
    }
}

/// The list of choices after `taken` in lexicographic order; `None` after the last list.
///
/// `arities` has the number of values of each choice. The result ends at the choice that changed,
/// because later choices may depend on it. They then take their first value.
pub(super) fn next_choices(taken: &[u32], arities: &[u32]) -> Option<Vec<u32>> {
    let last = (0..taken.len()).rev().find(|n| taken[*n] + 1 < arities[*n])?;
    let mut next = taken[..=last].to_vec();
    next[last] += 1;
    Some(next)
}
