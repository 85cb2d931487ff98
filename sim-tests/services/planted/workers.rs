//! A race between two of tokio's workers.

use crate::SEEDS;
use crate::tickets::{Variant, cluster};

#[test]
fn bug() {
    cluster(Variant::Bug).simulate(SEEDS).assert_panics("given twice");
}

#[test]
fn bug_with_a_log() {
    cluster(Variant::BugWithLog).simulate(SEEDS).assert_panics("given twice");
}

#[test]
fn twin() {
    cluster(Variant::Twin).simulate(SEEDS).assert_holds();
}
