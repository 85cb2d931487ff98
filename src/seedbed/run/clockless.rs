//! Traces from madsim that lack the clocks of their scenario.
//!
//! Release 0.2.0 and earlier ones saved every run on madsim so. Such a trace is a path of a world
//! in which timers fire at any time, where a protocol that relies on clocks fails even if it is
//! correct. So its violation counts only if its steps are also possible with the clocks.

use crate::scenario::AnyScenario;
use crate::trace::Trace;
use crate::trace::feasible::Feasibility;
use crate::world::Evaluator;

/// Why a trace without its clocks is not shrunk, kept or judged, and what to do about it.
pub(crate) const WITHOUT_CLOCKS: &str = "the trace was saved from madsim without the clocks of its \
    scenario, and even a correct protocol may fail without them; find the failure again with \
    `check` or with another seed, and keep that trace instead";

impl AnyScenario {
    /// Whether a trace violates a property only in a world without clocks, as far as is known.
    pub(crate) fn fails_only_without_clocks(&self, file: &Trace) -> bool {
        let Some(own) = file.hosted.as_ref().filter(|_| file.lacks_clocks()) else { return false };
        let Ok(run) = self.read(file) else { return false };
        let Ok(mut replayed) = run.replay(file.violation.as_ref()) else { return false };
        if replayed.violation.is_none() {
            return false;
        }
        replayed.end_where_violated(&Evaluator::new(&run.instance));
        let steps = run.instance.stored_steps(&replayed.actions());
        let violating = file.clone().with(|it| {
            it.trace = steps;
            it.cycle = None;
        });
        let bounds = file.settings.with(|it| {
            (it.clocks, it.delay, it.drift) = (own.clocks, own.delay, own.drift);
            (it.horizon, it.bandwidth) = (own.horizon, own.bandwidth);
        });
        !matches!(self.feasibility(&violating, &bounds), Ok(Feasibility::Possible(_)))
    }
}
