//! The notes on what a scenario's own declarations take away from a pass.

use std::sync::Arc;

use crate::check::SearchEvidence;
use crate::scenario::AnyScenario;
use crate::world::{CALLS_RETURN, Exclusion, Instance, System};

use super::checked_properties::quoted;

/// The note on a conditional property that has been checked.
pub(super) fn checked_until_fault(Exclusion { property, assumption, .. }: &Exclusion) -> String {
    format!(
        "\"{property}\" is checked only until an excluded fault happens: it assumes {assumption}; \
         `--property` checks it in all runs"
    )
}

/// The note for a conditional property whose excluded fault is among the first steps of all runs.
pub(super) fn unchecked_after_steps(Exclusion { property, assumption, .. }: &Exclusion) -> String {
    format!(
        "\"{property}\" is not checked beyond the given steps, which have an excluded fault: it \
         assumes {assumption}"
    )
}

/// A note for each conditional property of the world in which a trace is replayed, since the replay
/// does not check it.
#[cfg(feature = "cli")]
pub(crate) fn unchecked_in_replay(world: &Instance) -> Vec<String> {
    let note = |Exclusion { property, assumption, .. }: &Exclusion| {
        format!("\"{property}\" is not checked: it assumes {assumption}; `--property` checks it")
    };
    world.conditional().map(|(_, exclusion)| note(exclusion)).collect()
}

/// The note on a pass of a check, if a fair run may still leave a call open for ever.
pub(super) fn only_deadlocks(instance: &Instance, evidence: &SearchEvidence) -> Option<String> {
    let is_live = instance.liveness().any(|(_, name, _)| name == CALLS_RETURN);
    let may_livelock = !is_live && !evidence.has_no_cycle;
    (instance.wants_answers() && may_livelock && has_calls(instance)).then(|| {
        format!(
            "\"{CALLS_RETURN}\" rules out only deadlocks: `.calls_return()` also checks livelocks"
        )
    })
}

/// The note on a pass of seeds whose `properties` say that every call returns.
pub(super) fn livelocks_in_seeds(instance: &Instance, properties: &[&str]) -> Option<String> {
    (properties.contains(&CALLS_RETURN) && has_calls(instance)).then(|| {
        format!(
            "\"{CALLS_RETURN}\" misses a livelock that random runs escape: `check` finds it with \
             `.calls_return()`"
        )
    })
}

/// Whether a client may ever make a call. A scenario without a workload still has clients.
pub(super) fn has_calls(instance: &Instance) -> bool {
    let system = System::new(Arc::new(instance.clone()), instance.machine());
    let may_call = |client| system.next_node(client).is_some() || system.workload_chooses(client);
    instance.has_final_phase() || (0..system.clients.len()).any(may_call)
}

impl AnyScenario {
    /// A note on each property that a world has lost, and on each setting that weakens its pass.
    pub(super) fn caveats(&self, instance: &Instance) -> Vec<String> {
        let mut notes = Vec::new();
        let dropped = &instance.machine.annotations().dropped;
        if !dropped.is_empty() {
            notes.push(format!("not checked, since this variant drops it: {}", quoted(dropped)));
        }
        let elsewhere = self.properties_of_other_worlds(instance);
        if !elsewhere.is_empty() {
            notes.push(format!("checked only with other settings: {}", quoted(&elsewhere)));
        }
        notes.extend(weakening_settings(instance).map(str::to_owned));
        notes
    }

    /// The properties that `adapt` adds to one of the scenario's own worlds, and not to this one.
    fn properties_of_other_worlds(&self, instance: &Instance) -> Vec<&'static str> {
        if self.property.is_some() || self.model.is_some() || instance.expect.violated().is_some() {
            return Vec::new();
        }
        let mut known = instance.property_names();
        known.extend(instance.machine.properties_set_aside());
        known.extend(&instance.machine.annotations().dropped);
        let count = known.len();
        for settings in [self.small_settings(), self.large_settings()] {
            for name in self.property_names(&settings) {
                if !known.contains(&name) {
                    known.push(name);
                }
            }
        }
        known.split_off(count)
    }
}

fn weakening_settings(instance: &Instance) -> impl Iterator<Item = &'static str> {
    let settings = instance.settings();
    let faults = settings.faults;
    let is_conditional = instance.conditional().any(|(_, it)| it.property == CALLS_RETURN);
    let notes = [
        (
            settings.prompt,
            "prompt=true: a server's messages arrive at once, so no run delays or loses one",
        ),
        (instance.eager, "eager clients: no run has a gap between two calls of a client"),
        (
            !instance.calls_must_return() && settings.clients > 0 && !is_conditional,
            "calls may block, so a call that never returns is no violation",
        ),
        (
            instance.steady > 0 && faults.crashes | faults.pauses | faults.jumps > 0,
            "the servers are steady: only the other nodes crash, pause or have clock jumps",
        ),
        (
            instance.machine.final_calls() > 0 && !instance.has_final_phase(),
            "final_phase=false: no final call is made",
        ),
        (
            instance.machine.annotations().lacks_final_calls,
            "`final_calls` lists no call for any node, so there is no final phase",
        ),
    ];
    notes.into_iter().filter_map(|(applies, note)| applies.then_some(note))
}
