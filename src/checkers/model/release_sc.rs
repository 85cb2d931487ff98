//! Release consistency with sequentially consistent synchronisation, RCsc (Gharachorloo et al.,
//! ISCA 1990, 3.1): an access is performed after the acquires before it in its session, and before
//! the releases after it. The synchronising accesses are sequentially consistent.
//!
//! Unlike in `weak-ordering`, no access waits for a release, and an acquire waits for nothing. A
//! release is performed for all sessions: whatever comes after it in the order of synchronisation
//! sees it, even without an acquire of the same lock (the litmus test `NoCommonLock`).
//! `lazy-release` drops that guarantee. Like `weak-ordering`, the model is defined by views, and
//! agrees with the operational interpretation on every litmus test.

use super::definition::{Fast, Judge, Model, Need};
use super::{cache, lazy_release, sequential};
use crate::memory::{Memory, Rule, Views, labelled_views};

/// Release consistency with sequentially consistent synchronisation (RCsc).
pub const MODEL: Model = Model {
    name: "release-sc",
    about: "release consistency with sequentially consistent acquires and releases (RCsc)",
    implies: &["release-pc", "lazy-release"],
    needs: &[Need::Labels],
    judge: Judge::of_views(views, "between sequential and lazy-release and cache", decide),
};

/// Which accesses of a session to different keys keep their program order.
pub(super) const RULE: Rule =
    |one, next| one.acquires || next.releases || (one.syncs() && next.syncs());

fn views(memory: &Memory) -> Views {
    labelled_views(memory, RULE, true)
}

pub(super) fn decide(memory: &Memory, budget: u64) -> Fast {
    match lazy_release::necessary(memory, budget) && cache::decide(memory, budget) != Fast::Violated
    {
        true => sequential::suffices(memory, budget),
        false => Fast::Violated,
    }
}
