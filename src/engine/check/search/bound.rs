//! After the last level: what the declared bound has cut off, and what follows from that.

use serde::{Deserialize, Serialize};

use crate::check::liveness::cut_off::Objection;
use crate::check::state::ids::ValueId;
use crate::check::state::memo::{Memo, memoize};
use crate::check::{CheckOutcome, Stop};
use crate::world::{Part, Time};

use super::Search;
use super::conclusion::{Conclusion, incomplete};

/// What the declared bound has cut off in a search.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[doc(hidden)]
pub struct CutOff {
    /// The number of states that were not expanded.
    pub states: usize,
    /// Whether one of these has an open call.
    pub has_open_call: bool,
    /// Whether a call has ended in any state of the search.
    pub has_ended_call: bool,
}

/// What the calls of a state show.
#[derive(Clone, Copy)]
struct Calls {
    is_open: bool,
    has_ended: bool,
}

impl Search<'_> {
    /// Goes through the states, if the scenario declares a bound.
    pub(super) fn count_cut_off(&mut self) -> Result<CutOff, Stop> {
        let (shared, mut sum) = (self.shared, CutOff::default());
        if !shared.instance.has_bound() {
            return Ok(sum);
        }
        let own = self.states().each(&|worker, share| {
            let (mut found, mut known) = (CutOff::default(), Memo::<ValueId, Calls>::default());
            share.each(|packed| {
                let is_cut_off = worker.cuts_off(packed);
                let (state, tables) = worker.expanded();
                let calls = memoize(&mut known, state.parts[Part::Calls.index()], || {
                    let system = tables.world(&state.parts, &[]).system;
                    Calls { is_open: system.is_called(), has_ended: system.has_ended_call() }
                });
                found.states += usize::from(is_cut_off);
                found.has_open_call |= is_cut_off && calls.is_open;
                found.has_ended_call |= calls.has_ended;
            })?;
            Ok(found)
        })?;
        for found in self.peers.scale.all(own).into_iter().flatten() {
            sum.states += found.states;
            sum.has_open_call |= found.has_open_call;
            sum.has_ended_call |= found.has_ended_call;
        }
        Ok(sum)
    }

    /// Whether time may never pass again after some cut-off state. The steps of such a Zeno state
    /// need not repeat within the bound.
    pub(super) fn may_cut_off_zeno_state(&mut self) -> bool {
        let shared = self.shared;
        let found = self.states().any(&|worker, share| {
            share.any(|packed, _| {
                Ok(worker.cuts_off(packed) && shared.world_of(packed).time() != Time::Passes)
            })
        });
        found.unwrap_or(true)
    }

    /// The conclusion from an objection to a pass within the bound. The check takes its verdict
    /// from a confirmed run, which is no path of this search.
    pub(super) fn objected(&mut self, objection: Objection) -> Conclusion {
        match objection {
            Objection::Missed(property, run) => {
                self.missed_goal = run;
                incomplete(Stop::Undecided(format!(
                    "a run that the bound cuts off goes on without the goal of \"{property}\""
                )))
            }
            Objection::Undecided(reason) => incomplete(Stop::Undecided(reason)),
            Objection::Vacuous(property) => {
                let reason = format!(
                    "the bound cuts off every run before the goal of \"{property}\": raise the \
                     bound"
                );
                Conclusion::without_path(CheckOutcome::Vacuous { reason })
            }
        }
    }
}
