//! How counterexamples show the state-based CRDTs.
//!
//! The data types and their operations have the names that Shapiro et al. give them. All four types
//! share one type of operations, so the name of an operation depends on the data type. A violated
//! law is shown as an equation, with the values of its terms.

use models_parts::words::by_node;
use seedbed::protocol::CallId;
use seedbed::{Shown, show};

use super::{Crdt, Item, Op};

pub fn payload(crdt: &Crdt) -> Shown {
    let tagged = |(element, tag): &(Item, CallId)| show!(Add { element, tag });
    match crdt {
        Crdt::Counter(up, down) => {
            show!(PNCounter { increments: by_node(up), decrements: by_node(down) })
        }
        Crdt::Set(added, gone) => show!(ORSet {
            added: Vec::from_iter(added.iter().map(tagged)),
            tombstones: Vec::from_iter(gone.iter().map(tagged)),
        }),
        Crdt::LastWriter(timestamp, writer, value) => {
            show!(LWWRegister { value, timestamp, writer })
        }
        Crdt::MultiValue(values) => {
            let versions =
                values.iter().map(|(value, it)| show!(Version { value, clock: by_node(it) }));
            show!(MVRegister { versions: Vec::from_iter(versions) })
        }
    }
}

pub fn operation(op: Op, crdt: &Crdt) -> Shown {
    match (crdt, op) {
        (Crdt::Counter(..), Op::Add(_)) => show!(Increment),
        (Crdt::Counter(..), Op::Remove(_)) => show!(Decrement),
        (Crdt::Set(..), _) => Shown::debug(&op),
        (_, Op::Add(value)) => show!("Assign({value})"),
        (_, Op::Remove(_)) => show!("Assign(0)"),
    }
}

/// The reason of a violation: an equation that is false, and a line for each of its terms.
pub fn law(equation: &str, terms: &[(&str, &Crdt)]) -> String {
    let lines = terms.iter().map(|(name, value)| format!("\n  {name} = {}", payload(value)));
    format!("{equation} is false for{}", lines.collect::<Vec<_>>().concat())
}
