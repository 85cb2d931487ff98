//! What a symbolic search has tested, and what makes a world large that it can't finish.

use std::sync::Arc;

use seedbed_support::plural::{counted, counted_as};

use crate::check::SearchEvidence;
use crate::check::state::ids::id_at;
use crate::protocol::NodeId;
use crate::world::{DigestSet, Evaluations, Kind, Skip, digest_of};

use super::Symbolic;
use super::conditions::Condition;
use super::halt::Halt;

/// From this factor on, the histories or the remaining times count as the cause of a world's size.
const FACTOR_MIN: usize = 10;

impl Symbolic<'_> {
    pub(super) fn evidence(&mut self) -> Result<SearchEvidence, Halt> {
        let reached = self.reached.clone();
        let instance = Arc::clone(&self.instance);
        let mut all = Vec::new();
        for (index, property) in instance.properties.iter().enumerate() {
            let skip = match property.kind {
                Kind::Quiescent => Some(Skip::ClientsGoOn),
                _ if property.needs_trigger() => Some(Skip::NotTriggered),
                _ if self.have_all_nodes_run() => None,
                kind => kind.skip_with(0),
            };
            let mut counts = Evaluations::default();
            if skip.is_some() {
                let skipping = self.satisfying(&reached, Condition::Skips(index))?;
                counts.count(skip, self.size(&skipping));
            }
            counts.count(None, self.states - counts.total());
            all.push(if property.kind == Kind::History {
                self.evaluator.evaluations(index)
            } else {
                counts
            });
        }
        let cut_off = self.count_cut_off()?;
        let has_no_cycle =
            instance.wants_answers() && !cut_off.has_open_call && !self.recurrence.has_step;
        let properties = instance.evidence(&mut |index| all[index].clone());
        Ok(SearchEvidence { properties, has_no_cycle, cut_off, ..SearchEvidence::default() })
    }

    /// Whether there are two nodes or more, and each runs in all its values.
    fn have_all_nodes_run(&self) -> bool {
        let values = self.encoding.nodes.iter().flat_map(|table| table.values());
        self.instance.nodes() > 1
            && values.filter_map(|value| value.place.node()).all(|node| node.state.is_some())
    }

    /// Names the largest factor of the states so far.
    pub(super) fn cause_of_size(&self) -> String {
        if self.is_exhausted {
            return "all states are known, but deadlocks, `in_the_end` and liveness need more work"
                .to_owned();
        }
        let keys = (0..self.keys.len()).map(|index| self.keys.get(id_at(index)).common);
        let histories_per_key = self.keys.len() / DigestSet::from_iter(keys).len().max(1);
        let mut most_times = (0, NodeId(0));
        let mut most_states = (0, NodeId(0));
        for (node, values) in NodeId::all(self.instance.nodes()).zip(&self.encoding.nodes) {
            let values = values.values();
            // Memory may be short, so this keeps no copies of the states.
            let digests = values.iter().map(|it| digest_of(&it.place.timeless()));
            let states = DigestSet::from_iter(digests).len();
            most_times = most_times.max((values.len() / states.max(1), node));
            most_states = most_states.max((states, node));
        }
        let (times, node) = most_times;
        if histories_per_key >= FACTOR_MIN.max(times) {
            let histories = counted_as(self.evaluator.histories(), "history", "histories");
            format!("{histories} make it large: fewer calls or clients would help")
        } else if times >= FACTOR_MIN {
            format!(
                "each state of {node} has about {times} combinations of remaining times: a coarser \
                 unit of time would help"
            )
        } else {
            let (states, node) = most_states;
            let lists = counted(self.encoding.links.values.values().len(), "list");
            format!(
                "{node} has {}, and the links have {lists} of messages",
                counted(states, "state")
            )
        }
    }
}
