//! Why a claim is not challenged: `models/unchallenged.list`.

use seedbed::report::fault_matrix::Fault;
use seedbed::scenario::{Clocks, InFlight, Params};

use super::claim::{Claim, ClaimedFault, Method};
use crate::common::read;
use crate::rows::Row;

const FILE: &str = "models/unchallenged.list";

const ONLY_DELAYS: &str = "The fault only delays steps, and this world has no clocks.";

/// Whether a fault only delays steps that may take any time anyway, so that no bug can need it.
pub fn only_delays(fault: ClaimedFault, world: &Params) -> bool {
    let holds_messages =
        fault.is_partition() && world.in_flight == InFlight::Held && !world.lasting;
    world.clocks == Clocks::Asynchronous
        && (holds_messages || fault == ClaimedFault::Column(Fault::Pause))
}

struct Reason {
    row: String,
    fault: String,
    text: String,
}

/// The reasons that no claim has taken yet, and the claims that lack one.
pub struct Reasons {
    unused: Vec<Reason>,
    missing: Vec<String>,
}

impl Reasons {
    /// Reads the lines `ROW: FAULT, FAULT -- REASON`.
    pub fn read() -> Reasons {
        let mut unused = Vec::new();
        for line in read(FILE).lines() {
            let parts =
                line.split_once(": ").and_then(|(row, rest)| Some((row, rest.split_once(" -- ")?)));
            let (row, (faults, text)) =
                parts.unwrap_or_else(|| panic!("{FILE}: `{line}` is not `ROW: FAULTS -- REASON`"));
            unused.extend(faults.split(", ").map(|fault| Reason {
                row: row.to_owned(),
                fault: fault.to_owned(),
                text: text.to_owned(),
            }));
        }
        Reasons { unused, missing: Vec::new() }
    }

    /// The reason for an unchallenged claim. The five models and the locks must have one.
    pub fn take(&mut self, row: &Row<'_>, claim: &Claim) -> Option<String> {
        let (correct, fault) = (&row.correct, claim.fault.name());
        let world = if claim.method == Method::Sampled { &correct.large } else { &correct.small };
        if only_delays(claim.fault, world) {
            return Some(ONLY_DELAYS.to_owned());
        }
        let index = self.unused.iter().position(|it| it.row == correct.name && it.fault == fault);
        if index.is_none() && row.is_core {
            self.missing.push(format!("{}: {fault}", correct.name));
        }
        Some(self.unused.remove(index?).text)
    }

    pub fn assert_all_fit(self) {
        let Reasons { unused, missing } = self;
        let unused = Vec::from_iter(unused.iter().map(|it| format!("{}: {}", it.row, it.fault)));
        assert!(missing.is_empty(), "add a bug, or a reason to {FILE}, for {missing:#?}");
        assert!(unused.is_empty(), "{FILE} needs no reason for {unused:#?}");
    }
}
