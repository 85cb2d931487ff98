//! Searches small worlds with symmetry in full and with each reduction. Verdicts, traces and marks
//! are the same, and the reduced searches represent all states and transitions. The test of
//! `reports/reduction.md` compares the reductions on the rest of the catalogue.

use std::fmt::Debug;

use models::scenarios;
use seedbed::check::reduce::Reduce;
use seedbed::check::{CheckOptions, Verdict};
use seedbed::run::CheckReport;
use seedbed::scenario::named;

/// The results that no reduction may change.
fn gist(found: &CheckReport) -> impl PartialEq + Debug {
    (&found.verdict, &found.trace, found.exhausted.then_some(&found.marks))
}

#[test]
fn symmetry_saves_states_and_order_saves_transitions() {
    let catalogue = scenarios();
    for name in ["lease-lock/believed", "cas-paxos/one-proposer"] {
        let scenario = named(&catalogue, name).expect("it is listed");
        let check = |reduce| {
            let options = CheckOptions { reduce, ..Default::default() };
            scenario.check(&scenario.small, options).expect("it is checkable")
        };
        let full = check(Reduce::None);
        assert_eq!(full.verdict, Verdict::Holds);
        assert_eq!(gist(&check(Reduce::Dead)), gist(&full), "{name} by default");
        let [symmetry, order, both] = [Reduce::Symmetry, Reduce::Order, Reduce::Both].map(|by| {
            let found = check(by);
            assert_eq!(gist(&found), gist(&full), "{name} by {by:?}");
            let whole = found.reduction.as_ref().expect("a reduction was requested");
            let counts = (whole.states, whole.transitions);
            assert_eq!(counts, (full.states, full.transitions), "{name} by {by:?}");
            found
        });
        let sizes = [&order, &both].map(|found| (found.states, found.depth));
        let whole = [&full, &symmetry].map(|found| (found.states, found.depth));
        assert_eq!(sizes, whole, "order leaves out no state: {name}");
        assert!(symmetry.states < full.states && order.transitions < full.transitions, "{name}");
    }
}
