//! Weak ordering (Dubois, Scheurich and Briggs, ISCA 1986; Gharachorloo et al., ISCA 1990, 2.3):
//! synchronising accesses are sequentially consistent. Each of them is performed after all earlier
//! accesses of its session and before all later ones. Between two of them, a session's accesses to
//! different keys may be reordered.
//!
//! *Performed* is defined by views: each process sees all writes, all synchronising accesses and
//! its own accesses in one order. All processes agree on the order of synchronising accesses, and
//! on that of the writes to each key. This agrees with the operational interpretation on every
//! litmus test.

use super::definition::{Judge, Model, Need};
use super::release_sc::decide;
use crate::memory::{Memory, Rule, Views, labelled_views};

/// Weak ordering.
pub const MODEL: Model = Model {
    name: "weak-ordering",
    about: "synchronising accesses are sequentially consistent and act as full fences",
    implies: &["release-sc"],
    needs: &[Need::Labels],
    judge: Judge::of_views(views, "between sequential and lazy-release and cache", decide),
};

fn views(memory: &Memory) -> Views {
    let rule: Rule = |one, next| one.syncs() || next.syncs();
    labelled_views(memory, rule, true)
}
