//! Release consistency with processor consistent synchronisation, RCpc (Gharachorloo et al., ISCA
//! 1990, 3.1): like `release-sc`, but the synchronising accesses are only processor consistent.
//!
//! Two interpretations differ on the litmus test `MP-chain`, where one session passes on what it
//! acquired. By the operational one, the third session sees it. By views, where no session sees
//! another's acquires, it need not. This module uses views, for the reason given in `processor`.
//! Every processor consistent history is release consistent in this sense.

use super::definition::{Fast, Judge, Model, Need};
use super::{cache, processor, release_sc};
use crate::memory::{Memory, Views, labelled_views};

/// Release consistency with processor consistent synchronisation (RCpc).
pub const MODEL: Model = Model {
    name: "release-pc",
    about: "release consistency with processor consistent acquires and releases (RCpc)",
    implies: &["cache"],
    needs: &[Need::Labels],
    judge: Judge::of_views(views, "between processor and cache", decide),
};

fn views(memory: &Memory) -> Views {
    labelled_views(memory, release_sc::RULE, false)
}

fn decide(memory: &Memory, budget: u64) -> Fast {
    match (cache::decide(memory, budget), processor::decide(memory, budget)) {
        (Fast::Violated, _) => Fast::Violated,
        (_, Fast::Holds(_)) => Fast::Holds(None),
        _ => Fast::Open,
    }
}
