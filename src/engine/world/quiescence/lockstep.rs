//! The fair rounds take the values of each choice in turn. So two nodes may keep taking the same
//! ones, and repeat a cycle that random draws would leave.

use crate::world::state::{Chance, Comeback, World};

use super::ROUNDS_TO_SETTLE;

impl World {
    /// Whether the fair rounds from this world repeat a cycle that may have probability 0, by the
    /// scenario's random choices.
    pub(crate) fn may_repeat_by_chance(&self) -> bool {
        if !self.system.instance.declares_random_choices() {
            return false;
        }
        let mut attempts = self.attempts_to_settle(ROUNDS_TO_SETTLE, |_| false);
        let real = attempts.find(|attempt| !attempt.depends_on_stopped_clocks);
        let Some((path, stem)) = real.and_then(|it| Some((it.path, it.cycle?))) else {
            return false;
        };
        let (stem, cycle) = path.split_at(stem);
        let mut entry = self.clone();
        entry.waiting.flights.retain(|flight| !flight.wait.stands());
        entry.system.end_faults();
        stem.iter().any(|step| entry.execute(step).is_err())
            || Chance::of(None).comeback(&entry, cycle) != Comeback::Certain
    }
}
