//! The examples of `docs/catalogue/own-tests.md`.

use models::etcd::mutex;
use seedbed::prelude::*;
use seedbed::testing::TestOptions;

fn included<P: Protocol>(scenarios: Vec<Scenario<P>>, name: &str) -> Scenario<P> {
    let found = scenarios.into_iter().find(|scenario| scenario.name == name);
    found.expect("the scenario is included")
}

#[test]
fn a_guarded_write_survives_a_crash() {
    let scenario = included(mutex::scenarios(), "etcd-mutex/guarded-write").crashes(1);
    scenario.check().assert_holds();
    scenario.simulate(0..100).assert_holds();
}

#[test]
fn an_unguarded_write_can_be_stale() {
    let scenario = included(mutex::scenarios(), "etcd-mutex/unguarded-write").crashes(1);
    let options = TestOptions::new().fixed_seeds([14, 23]);
    options.simulate(scenario).assert_violated("no stale write");
}
