//! What is wrong with the calls that a judge cites, in the words of their workload.
//!
//! The judge decides whether a run violates a property. A finding only describes the violation, and
//! each one is tested on the requests and responses themselves.

mod calls;
mod counters;
mod logs;
mod registers;
mod sets;

use crate::harness::settings::Workload;
use crate::maelstrom::run::Run;

use calls::{Calls, Finding, value};

/// The findings about the calls with the indices `cited`, the gravest first. There are none for
/// transactions, which the judge explains.
pub fn of(workload: Workload, run: &Run, cited: &[usize]) -> Vec<Finding> {
    let calls = Calls { run, cited: cited.iter().map(|call| &run.calls[*call]).collect() };
    match workload {
        Workload::UniqueIds => Vec::from_iter(duplicate_id(&calls)),
        Workload::Broadcast => sets::findings(&calls, &sets::BROADCAST),
        Workload::GSet => sets::findings(&calls, &sets::G_SET),
        Workload::GCounter | Workload::PnCounter => counters::findings(&calls),
        Workload::LinKv => Vec::from_iter(registers::finding(&calls)),
        Workload::Kafka => logs::findings(&calls),
        Workload::Echo | Workload::TxnRwRegister | Workload::TxnListAppend => Vec::new(),
    }
}

fn duplicate_id(calls: &Calls<'_>) -> Option<Finding> {
    let [first, second] = calls.cited[..] else { return None };
    let id = value(calls.run.response(first)?.fields().text("id"));
    let first = calls.place(first);
    let second = calls.place(second);
    let sentence = format!("The id {id} is returned twice: by {first}, and by {second}.");
    Some(Finding::new("Two calls got the same id", sentence))
}
