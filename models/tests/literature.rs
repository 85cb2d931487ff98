//! Published state counts. They are constants, so no update changes them.

use models::scenarios;
use seedbed::check::{CheckOptions, Verdict};
use seedbed::scenario::named;

/// stateright's Paxos example, reproduced by two independent searches: clients, states, transitions
/// including the initial state, and depth with the initial state as 1. Three or more clients take
/// long without optimisation: `cargo bench` and `seedbed check` cover those.
const YARDSTICK: [(u32, usize, usize, usize); 2] = [(1, 265, 482, 14), (2, 16_668, 32_971, 21)];

#[test]
fn the_paxos_yardstick_has_its_published_counts() {
    let catalogue = scenarios();
    let yardstick =
        named(&catalogue, "paxos/yardstick").expect("the yardstick is in the catalogue");
    for (clients, states, transitions, depth) in YARDSTICK {
        let mut params = yardstick.small.clone();
        params.set(&format!("clients={clients}")).expect("a yardstick has clients");
        let report = yardstick.check(&params, CheckOptions::default()).expect("it is checkable");
        assert_eq!(report.verdict, Verdict::Holds);
        assert_eq!((report.states, report.transitions, report.depth), (states, transitions, depth));
    }
}

/// stateright's `examples/linearizable-register.rs` with 2 clients and 2 servers, commit ab8c8be.
#[test]
fn the_register_yardstick_has_its_published_count() {
    let catalogue = scenarios();
    let yardstick = named(&catalogue, "abd/yardstick").expect("it is in the catalogue");
    let report = yardstick.check(&yardstick.small, CheckOptions::default()).expect("it fits");
    assert_eq!((report.verdict, report.states), (Verdict::Holds, 544));
}
