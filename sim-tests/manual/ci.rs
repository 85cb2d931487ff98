//! The examples of `docs/workflow/ci.md`.

use seedbed::check::Search;
use seedbed::run::Runner;
use seedbed::testing::{Suite, TestOptions};

use super::simulation::token;

#[test]
fn a_test_names_its_seeds() {
    TestOptions::new().fixed_seeds([1, 1684]).simulate(token()).assert_violated("one token");
    token().simulate_seeds([1, 1684]).assert_violated("one token");
}

#[cfg_attr(not(madsim), ignore = "needs madsim")]
#[test]
fn a_test_chooses_its_runner_and_its_checker() {
    let options = TestOptions::new().runner(Runner::Madsim).checker(Search::StaterightBfs);
    options.check(token()).assert_violated("one token");
    options.clone().seeds(0..100).simulate(token().deployable()).assert_violated("one token");
    options.fixed_seeds([1]).test([token().deployable().violates("one token")]);
}

#[test]
fn a_test_raises_its_limit() {
    let suite = Suite { states_max: 20_000_000, ..Suite::default() };
    TestOptions::from(suite).test([token().violates("one token")]);
}
