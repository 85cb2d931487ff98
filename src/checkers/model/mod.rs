//! Consistency models, from linearizability to the session guarantees and release consistency.
//!
//! [`models`] lists all of them, and [`model_named`] finds one by name.
//! `docs/histories/consistency-models.md` describes each model.
//!
//! Each model has one source file, which cites its definition, lists the models that it implies and
//! the data that it needs, and builds its *views* of a history. The views define the model. A
//! faster algorithm with the same result handles long histories.
//!
//! A view says which accesses a session observes, and which order it must respect. Most of the
//! weaker models take O(n k) steps for n calls and k sessions, and keep a vector clock for each
//! access. If the clocks would exceed 64 MB or the memory limit, linearizability is checked first,
//! because it implies these models. From 512 sessions on, sessions that don't overlap are joined,
//! which needs unique values. A model that holds for the joined sessions also holds for the
//! original ones, and a violation is confirmed on those.
//!
//! If calls of one session overlap, or if fences order them, real time does not include program
//! order, and the implications that rely on that are not used.

mod cache;
mod causal;
mod causal_convergence;
mod definition;
mod entry;
mod eventual;
mod guarantee;
mod implied;
mod lazy_release;
mod linearizability;
mod monotonic_reads;
mod monotonic_writes;
mod pram;
mod prefix;
mod processor;
mod read_your_writes;
mod regular;
mod release_pc;
mod release_sc;
mod safe;
mod sequential;
mod slow;
mod weak_causal;
mod weak_ordering;
mod writes_follow_reads;

use crate::calls::Calls;
use crate::verdict::{Vacuous, Verdict};

pub use definition::{EFFORT, Fast, FastProcedure, Judge, MemoryModel, Model, Need};

/// All models in the order of reports, the strongest first. To add a model, add a line here and a
/// file beside this one.
static MODELS: [&Model; 22] = [
    &linearizability::MODEL,
    &regular::MODEL,
    &safe::MODEL,
    &sequential::MODEL,
    &processor::MODEL,
    &causal::MODEL,
    &causal_convergence::MODEL,
    &weak_causal::MODEL,
    &pram::MODEL,
    &cache::MODEL,
    &slow::MODEL,
    &prefix::MODEL,
    &read_your_writes::MODEL,
    &monotonic_reads::MODEL,
    &monotonic_writes::MODEL,
    &writes_follow_reads::MODEL,
    &eventual::MODEL,
    &weak_ordering::MODEL,
    &release_sc::MODEL,
    &release_pc::MODEL,
    &lazy_release::MODEL,
    &entry::MODEL,
];

/// All consistency models, the strongest first.
pub fn models() -> &'static [&'static Model] {
    &MODELS
}

/// Finds a model by its name.
pub fn model_named(name: &str) -> Option<&'static Model> {
    models().iter().copied().find(|model| model.name == name)
}

/// The models whose cost does not grow with the number of sessions.
const LINEAR: [&str; 3] = ["cache", "read-your-writes", "monotonic-reads"];

/// The models that constrain each key separately. All others relate a session's calls on different
/// keys. `eventual` does so only in that causality must be acyclic.
const LOCAL: [&str; 7] =
    ["linearizable", "regular", "safe", "cache", "slow", "read-your-writes", "monotonic-reads"];

impl Model {
    /// Whether the model is *local*: a history satisfies it if the calls on each key do.
    #[doc(alias = "compositional")]
    pub fn is_local(&self) -> bool {
        LOCAL.contains(&self.name)
    }

    /// Checks a history against the model, within a step budget.
    #[doc(alias = "check")]
    pub fn judge(&self, calls: &Calls<'_>, budget: u64) -> Verdict {
        if let Some(obstacle) = self.obstacle(calls) {
            return Verdict::NotApplicable(obstacle);
        }
        match &self.judge {
            Judge::Object(judge) => judge(calls, budget),
            Judge::Memory(weak) => {
                let memory = calls.memory().expect("there is no obstacle");
                let names = calls.names();
                let may_join = self.needs.is_empty() && !LINEAR.contains(&self.name);
                implied::by_linearizability(self, calls, budget)
                    .or_else(|| may_join.then(|| weak.by_joined_sessions(memory, names, budget))?)
                    .unwrap_or_else(|| weak.judge_named(memory, names, budget))
            }
        }
    }

    /// Why the model constrains none of the reads, if that is so. [`Model::judge`] lets it hold
    /// then, because a scenario is also judged on the beginnings of its histories.
    #[doc(hidden)]
    pub fn vacuity(&self, calls: &Calls<'_>) -> Option<Vacuous> {
        let Judge::Memory(weak) = &self.judge else { return None };
        let memory = calls.memory().ok()?;
        if self.keys_with_final_reads(calls).is_some_and(|keys| !keys.contains(&true)) {
            return Some(Vacuous::NoFinalRead);
        }
        let ignored = weak.ignores?(memory);
        memory.reads().all(|read| ignored[read]).then_some(Vacuous::NoUndisturbedRead)
    }

    /// For each key whether it has a final read, if the model constrains only those.
    #[doc(hidden)]
    pub fn keys_with_final_reads(&self, calls: &Calls<'_>) -> Option<Vec<bool>> {
        let memory = self.needs.contains(&Need::Quiescence).then(|| calls.memory())?.ok()?;
        Some(eventual::keys_with_late_reads(memory))
    }

    /// All models that this model implies, directly or transitively.
    pub fn implied(&self) -> Vec<&'static Model> {
        let mut found: Vec<&'static Model> = Vec::new();
        let mut open: Vec<&str> = self.implies.to_vec();
        while let Some(name) = open.pop() {
            let Some(model) = model_named(name) else { continue };
            if !found.iter().any(|known| known.name == name) {
                found.push(model);
                open.extend(model.implies);
            }
        }
        found
    }
}
