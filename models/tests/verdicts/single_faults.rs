//! Seeds with partitions alone, and with pauses alone, break the variants that the manual names.

use models::scenarios;
use seedbed::report::fault_matrix::Fault;
use seedbed::report::known_bugs::correct_version;
use seedbed::run::Runner;
use seedbed::scenario::{AnyScenario, Faults, Params, named};

use crate::common::{read, until_failure};
use crate::recorded::Recorded;
use crate::tables::cells;

/// The protocols of the five consistency models. Release consistency has two.
const PROTOCOLS: [&str; 6] =
    ["abd", "dsm", "master-slave", "pram", "eager-release", "lazy-release"];

fn fails(scenario: &AnyScenario, world: &Params, seeds: u64) -> bool {
    let runs = scenario.simulate(world, Runner::Fast, &until_failure(0..seeds));
    !runs.expect("it can be simulated").violations.is_empty()
}

pub fn partitions_and_pauses_break_the_named_variants(_: &[Recorded]) {
    let (page, catalogue) = (read("docs/catalogue/memory.md"), scenarios());
    let (_, table) = page.split_once("| protocol | broken by a partition |").expect("a table");
    for protocol in PROTOCOLS {
        let row = table.lines().find(|row| row.starts_with(&format!("| `{protocol}` |")));
        let row = cells(row.expect("the table has the protocol"));
        for (variant, by_partition) in [(row[1], true), (row[2], false)] {
            let name = format!("{protocol}/{}", variant.trim_matches('`'));
            let broken = named(&catalogue, &name).expect("it is listed");
            let calm = Fault::None.alone(&broken.large).expect("there is a world without faults");
            let world = if by_partition {
                let faults =
                    Faults { partitions: broken.large.faults.partitions, ..calm.faults.clone() };
                Params {
                    faults,
                    partition_kinds: broken.large.partition_kinds.clone(),
                    ..calm.clone()
                }
            } else {
                Fault::Pause.alone(&broken.large).expect("its large world has pauses")
            };
            let correct = correct_version(&catalogue, broken).expect("there is a correct version");
            assert!(fails(broken, &world, 1_000), "no seed breaks {name} in {world}");
            assert!(!fails(broken, &calm, 100), "{name} is broken without any fault");
            assert!(!fails(correct, &world, 100), "{correct:?} is broken in {world}");
        }
    }
}
