//! The findings of `broadcast` and `g-set`: what a read has invented, and what is missing.

use std::collections::BTreeSet;

use seedbed_support::small::SmallSet;
use serde_json::Value;

use super::calls::{Calls, Finding, listed, precedes, value};
use crate::maelstrom::run::Call;

/// The fields and the words of a workload that adds elements to a set.
pub struct Set {
    /// The type of the request that adds an element.
    add: &'static str,
    /// The field of an adding request that has the element. It is also the workload's word for an
    /// element.
    noun: &'static str,
    /// The field of a read's response that has the set.
    read: &'static str,
    /// The past participle for adding an element, as in `which nobody had added`.
    participle: &'static str,
    /// The headline for a read of an element that nobody had added.
    invented: &'static str,
    /// The headline for an element that every final read lacks.
    lost: &'static str,
    /// The headline for an element that only some final reads lack.
    missed: &'static str,
}

pub const BROADCAST: Set = Set {
    add: "broadcast",
    noun: "message",
    read: "messages",
    participle: "broadcast",
    invented: "A read returned a message that nobody had broadcast",
    lost: "A broadcast message was lost",
    missed: "A broadcast message is missing from the final reads of some nodes",
};

pub const G_SET: Set = Set {
    add: "add",
    noun: "element",
    read: "value",
    participle: "added",
    invented: "A read returned an element that nobody had added",
    lost: "An add was lost",
    missed: "An added element is missing from the final reads of some nodes",
};

/// An element that one of the last reads of a run lacks.
struct Missing<'a> {
    /// The element as JSON text.
    element: String,
    /// An add or a read that had shown the element before.
    witness: &'a Call,
    /// The last reads that begin after `witness` has ended, and lack the element.
    lacking: Vec<&'a Call>,
}

impl Set {
    fn added(&self, call: &Call) -> Option<String> {
        call.request.get(self.noun).map(Value::to_string)
    }

    /// The elements that a read returns, as JSON texts.
    fn returned(&self, calls: &Calls<'_>, read: &Call) -> SmallSet<String> {
        let list = calls.result(read, self.read);
        list.as_array().into_iter().flatten().map(Value::to_string).collect()
    }
}

pub fn findings(calls: &Calls<'_>, set: &Set) -> Vec<Finding> {
    let invented = calls.cited.iter().find_map(|read| invented(calls, set, read));
    invented.into_iter().chain(missing(calls, set)).collect()
}

fn invented(calls: &Calls<'_>, set: &Set, read: &Call) -> Option<Finding> {
    let mut returned = set.returned(calls, read);
    for element in calls.visible_to(read).into_iter().filter_map(|call| set.added(call)) {
        returned.remove(&element);
    }
    let Set { noun, add, participle, .. } = set;
    let element = returned.first()?;
    let mut earlier = calls.run.calls.iter().take_while(|call| call.invoked <= read.last_step());
    let why = if earlier.any(|call| set.added(call).as_ref() == Some(element)) {
        format!("whose {add} had failed")
    } else {
        format!("which nobody had {participle}")
    };
    let place = calls.place(read);
    let element = value(element);
    let sentence = format!("A read at {place} returns the {noun} {element}, {why}.");
    Some(Finding::new(set.invented, sentence))
}

/// The elements that one of `reads` lacks, in the order of their adds.
fn all_missing<'a>(calls: &'a Calls<'_>, set: &Set, reads: &[&'a Call]) -> Vec<Missing<'a>> {
    let contents = Vec::from_iter(reads.iter().map(|read| set.returned(calls, read)));
    let mut missing = Vec::new();
    let mut known = BTreeSet::new();
    // An add of unknown outcome counts once a read has returned its element.
    let witnesses = calls.successful(set.add).into_iter().chain(calls.cited.iter().copied());
    for witness in witnesses.filter(|call| !calls.is_final(call)) {
        for element in set.added(witness).into_iter().chain(set.returned(calls, witness)) {
            let mut lacking = Vec::new();
            for (read, content) in reads.iter().zip(&contents) {
                if precedes(witness, read) && !content.contains(&element) {
                    lacking.push(*read);
                }
            }
            if !lacking.is_empty() && known.insert(element.clone()) {
                missing.push(Missing { element, witness, lacking });
            }
        }
    }
    missing
}

fn missing(calls: &Calls<'_>, set: &Set) -> Option<Finding> {
    let mut reads = calls.final_reads();
    if reads.is_empty() {
        reads.extend(calls.successful("read").last());
    }
    let all = all_missing(calls, set, &reads);
    let is_cited = |missing: &&Missing<'_>| calls.cited.contains(&missing.witness);
    let is_lost = |missing: &&Missing<'_>| missing.lacking.len() == reads.len();
    let mut cited = all.iter().filter(is_cited);
    let shown = cited.clone().find(is_lost).or(cited.next()).or(all.first())?;
    let Missing { element, witness, lacking } = shown;
    let verb = if set.added(witness).is_some() { "acknowledged" } else { "returned by a read" };
    let lack = match lacking[..] {
        [read] if !calls.is_final(read) => {
            format!("the last read, at {}, lacks", calls.place(read))
        }
        [read] => format!("the final read at {} lacks", calls.place(read)),
        _ if is_lost(&shown) => "every final read lacks".to_owned(),
        _ => {
            let nodes = listed(lacking.iter().map(|read| calls.node(read)).collect());
            format!("the final reads at {nodes} lack")
        }
    };
    let noun = set.noun;
    let place = calls.place(witness);
    let sentence = format!("The {noun} {} is {verb} at {place}, but {lack} it.", value(element));
    let mut finding = Finding::new(if is_lost(&shown) { set.lost } else { set.missed }, sentence);
    if all.len() > 1 {
        let elements = listed(all.iter().map(|missing| value(&missing.element)).collect());
        let count = all.len();
        finding.sentences.push(format!("{count} {noun}s are missing at some node: {elements}."));
    }
    Some(finding)
}
