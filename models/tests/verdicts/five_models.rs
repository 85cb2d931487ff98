//! Each of the five consistency models is proved under a partition and under a pause, with two
//! clients and delays that vary, and each of these proofs could have failed.

use models::scenarios;
use seedbed::scenario::{Faults, Params, named};

use crate::common::assert_part_current;
use crate::evidence::experiment::{Outcome, TRANSITIONS_MAX, check};
use crate::recorded::{Found, Recorded};

/// A correct scenario, and a broken variant whose bug it must catch.
#[derive(Clone, Copy)]
pub struct Proof {
    pub correct: &'static str,
    pub broken: &'static str,
}

pub struct Model {
    pub name: &'static str,
    /// The property that states the model. It takes a write and a read to violate it.
    pub property: &'static str,
    pub partition: Proof,
    pub pause: Proof,
}

pub const MODELS: [Model; 5] = [
    Model {
        name: "DSM",
        property: "linearizable",
        partition: Proof { correct: "dsm/delayed", broken: "dsm/returns-first" },
        pause: Proof { correct: "dsm/delayed-paused", broken: "dsm/relies-on-timer" },
    },
    Model {
        name: "PRAM",
        property: "pram",
        partition: Proof { correct: "pram/delayed", broken: "pram/gives-up" },
        pause: Proof { correct: "pram/paused", broken: "pram/reconnects" },
    },
    Model {
        name: "release consistency",
        property: "sequential without races",
        partition: Proof { correct: "eager-release/delayed", broken: "eager-release/hasty" },
        pause: Proof { correct: "eager-release/paused", broken: "eager-release/hasty-paused" },
    },
    Model {
        name: "atomic register",
        property: "linearizable",
        partition: Proof { correct: "abd/delayed", broken: "abd/hasty" },
        pause: Proof { correct: "abd/paused", broken: "abd/hasty-paused" },
    },
    Model {
        name: "master-slave",
        property: "linearizable",
        partition: Proof {
            correct: "master-slave/delayed",
            broken: "master-slave/degrades-cut-off",
        },
        pause: Proof {
            correct: "master-slave/delayed-paused",
            broken: "master-slave/degrades-paused",
        },
    },
];

impl Model {
    /// The two proofs, each with its fault alone.
    fn proofs(&self) -> [(Proof, Faults); 2] {
        [
            (self.partition, Faults { partitions: 1, ..Faults::default() }),
            (self.pause, Faults { pauses: 1, ..Faults::default() }),
        ]
    }
}

pub fn the_proofs_have_two_clients_and_varying_delays(all: &[Recorded]) {
    let mut table = "| model | under a partition | under a pause |\n|---|---|---|\n".to_owned();
    for model in MODELS {
        let cells = model.proofs().map(|(Proof { correct, .. }, fault)| {
            let recorded = all.iter().find(|it| it.scenario.name == correct);
            let Recorded { scenario, found, .. } = recorded.expect("it is listed");
            let Found::Holds { states } = found else { panic!("{correct} is not proved") };
            let world = scenario.fitted(&scenario.small).expect("it fits");
            assert!(world.clients >= 2 && !scenario.is_guided(), "{correct}");
            assert!(world.delay.is_some_and(|(least, most)| least < most), "{correct}");
            assert!(world.faults.partitions >= fault.partitions, "{correct}");
            assert!(world.faults.pauses >= fault.pauses, "{correct}");
            assert!(scenario.properties(&world).contains(&model.property), "{correct}");
            format!("`{correct}`, {states} states")
        });
        table += &format!("| {} | {} |\n", model.name, cells.join(" | "));
    }
    assert_part_current("docs/catalogue/memory.md", "proofs", &table);
}

pub fn each_proof_catches_a_bug_that_needs_its_fault(_: &[Recorded]) {
    let catalogue = scenarios();
    let find = |name| named(&catalogue, name).expect("it is listed");
    for model in MODELS {
        for (Proof { correct, broken }, faults) in model.proofs() {
            let planted = find(correct).with_bugs_of(find(broken));
            let planted = planted.with_only_property(model.property).expect("it has the property");
            let with = |faults| {
                check(&planted, &Params { faults, ..planted.small.clone() }, TRANSITIONS_MAX)
            };
            let violation = Outcome::Violates { property: model.property.to_owned() };
            assert_eq!(with(faults), violation, "{correct} with the bug of {broken}");
            assert!(with(Faults::default()).is_pass(), "{broken} needs no fault in {correct}");
        }
    }
}
