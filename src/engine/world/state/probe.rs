//! What a node would do with an input. The world stays as it is.

use crate::protocol::named_fault::FaultPoint;
use crate::protocol::{Chooser, NodeId};
use crate::world::base::State;
use crate::world::base::panics::catch;
use crate::world::step::{EffectSink, Input, StepContext, StepEffect};
use crate::world::system::Part;

use super::global_state::World;
use super::wide_choices::next_within_bound;

/// The result of a step that is not taken.
pub(crate) struct Probe {
    /// The values that were chosen, and the number of values of each choice.
    pub taken: Vec<u32>,
    arities: Vec<u32>,
    /// The opportunities for named faults, and the faults that have happened.
    pub points: Vec<FaultPoint>,
    pub faults: Vec<FaultPoint>,
    pub effects: Vec<StepEffect>,
    /// Whether the node's state is another one. So it is after a boot, and after a panic.
    pub changes_state: bool,
}

impl Probe {
    /// Whether anything comes of the step, or could with a named fault.
    pub fn changes(&self) -> bool {
        self.changes_state || !self.effects.is_empty() || !self.points.is_empty()
    }
}

impl World {
    /// The result of a step without named faults, for each list of choices.
    pub(crate) fn probes(&self, me: NodeId, input: Input) -> impl Iterator<Item = Probe> + use<'_> {
        self.probes_under(me, input, &[])
    }

    /// The result of a step of `me` on `input`, for each list of choices. The named `faults` happen
    /// if the step gets to them.
    pub(crate) fn probes_under<'a>(
        &'a self,
        me: NodeId,
        input: Input,
        faults: &'a [FaultPoint],
    ) -> impl Iterator<Item = Probe> + use<'a> {
        let mut next = Some(Vec::new());
        std::iter::from_fn(move || {
            let probe = self.probe(me, input, next.take()?, faults);
            next = next_within_bound(&probe.taken, &probe.arities);
            Some(probe)
        })
    }

    /// The result of a step with these choices and faults. It ends with a panic at a choice that is
    /// out of range.
    pub(crate) fn probe(
        &self,
        me: NodeId,
        input: Input,
        choices: Vec<u32>,
        faults: &[FaultPoint],
    ) -> Probe {
        let World { system, waiting } = self;
        let mut out = StepContext::new(Chooser::listed(choices));
        if system.instance.stopwatches {
            waiting.read_timers(me, &mut out);
            // The real step disarms a timer before its handler runs.
            out.timers.retain(|(armed, _)| input != Input::Fired(*armed));
        }
        (out.clock, out.disk) = (system.clock(me), system.node(me).disk());
        // A node that boots has no state yet, and the machine ignores this one.
        let before = system.state(me).unwrap_or(State(u32::from(me.0)));
        let mut circumstances = system.circumstances(me, input);
        circumstances.injected = faults.to_vec();
        let machine = &system.instance.machine;
        let layered = system.has_layers.then_some(&mut circumstances);
        let after = catch(|| machine.handle(me, before, input, &mut out, layered));
        Probe {
            taken: out.taken(),
            arities: out.chooser.choices.iter().map(|choice| choice.of).collect(),
            faults: circumstances.happened().collect(),
            points: circumstances.points,
            effects: out.effects,
            changes_state: input == Input::Boot || after != Ok(before),
        }
    }
}

impl World {
    /// The results of a step for each list of choices, and for each set of named faults that the
    /// budgets allow. Those without a fault come first.
    pub(crate) fn probes_with_faults(&self, me: NodeId, input: Input) -> Vec<Probe> {
        let (mut probes, mut sets) = (Vec::new(), vec![Vec::<FaultPoint>::new()]);
        // A fault may change which opportunities come after it, so the sets can't be listed in
        // advance. Each set is extended by one later opportunity that its own run has had.
        let mut next = 0;
        while let Some(faults) = sets.get(next).cloned() {
            next += 1;
            let first_extension = sets.len();
            // With other choices, a step may not get to all faults of the set.
            for probe in self.probes_under(me, input, &faults).filter(|it| it.faults == faults) {
                let last = probe.points.iter().rposition(|point| faults.contains(point));
                for point in &probe.points[last.map_or(0, |last| last + 1)..] {
                    let more = [&faults[..], &[*point]].concat();
                    if self.can_afford(input, &more) && !sets[first_extension..].contains(&more) {
                        sets.push(more);
                    }
                }
                probes.push(probe);
            }
        }
        probes
    }

    /// Whether the budgets suffice for the named faults of a step, and for a fault timer.
    pub(crate) fn can_afford(&self, input: Input, faults: &[FaultPoint]) -> bool {
        if faults.is_empty() {
            return true;
        }
        let timer = match input {
            Input::Fired(timer) => self.system.instance.machine.fault_timer(timer),
            _ => None,
        };
        let faults = faults.iter().map(|point| point.fault);
        self.system.seen.note(Part::Left);
        !faults.clone().any(|fault| self.system.instance.excludes(fault))
            && self.system.named_left.after(faults.chain(timer.and_then(|it| it.fault))).is_some()
    }
}
