//! Selection of the cheapest complete algorithm for each part of an object.
//!
//! Each specialised algorithm decides whether it applies, and the first that applies returns a
//! certificate. The certificate is verified here, so a wrong one only costs time: the witness
//! checker replays an order, and the general search confirms that contradictory calls have no
//! order.
//!
//! If no specialised algorithm applies, one pass looks for a value that no call could have
//! produced. If there is no such value, or if a certificate is refuted, the general search decides.
//! For a long history of a register, the frontier algorithm decides instead.

use seedbed_histories::object::{AbstractOp, Kind, Shortcut};
use seedbed_support::small::SmallSet;

use super::certificate::Certificate;
use super::{contradiction, frontier, origins, pairing, priority_queue, queue, set, stack, zones};
use crate::search::{Constraint, Found, Limits, OutOfBudget, PreparedHistory};
use crate::subject::Subject;
use crate::subject::numbered::{PartHistory, TimedOp};
use crate::verdict::Core;
use crate::witness;

/// A specialised algorithm: its name, the kind of object that it handles, and its decision
/// function.
pub type Procedure = (&'static str, Kind, fn(&PartHistory<'_>) -> Option<Certificate>);

/// The specialised algorithms and their preconditions.
pub const PROCEDURES: [Procedure; 5] = [
    ("zones", Kind::Memory, zones::decide), // each value is written once
    ("presence", Kind::Set, set::decide),   // added once, removed once
    ("overtaking", Kind::Queue, queue::decide), // each value is put in once
    ("nesting", Kind::Stack, stack::decide), // each value is put in once
    ("gaps", Kind::PriorityQueue, priority_queue::decide), // each value is put in once
];

/// The name of the general search in verdicts. The search is complete, given enough budget.
pub const SEARCH: &str = "wing-gong-lowe";

/// The name, in verdicts, of an algorithm that the object itself provides.
pub const SHORTCUT: &str = "one pass";

/// The number of calls from which a history counts as long.
const LONG: usize = 500;

/// The steps for each call in which the general search finds an order if it need not turn back far.
const STRAIGHT: u64 = 12;

/// The steps for each call in which the general search looks for an order where calls of unknown
/// outcome take effect soon, or never.
const SOON: u64 = 5_000;

/// The steps that confirm a contradiction among a few calls, whatever the budget.
const FEW_STEPS: u64 = 2_000_000;

/// The decision about one part of an object.
#[derive(Debug)]
pub struct Decision {
    /// The name of the algorithm that decided.
    pub procedure: &'static str,
    /// The result.
    pub decided: Decided,
    /// The number of steps that the general search took.
    pub steps: u64,
    /// A specialised algorithm whose certificate was refuted. That is a bug, for which the general
    /// search has compensated.
    pub refuted: Option<&'static str>,
}

/// Whether the calls of one part are linearizable.
#[derive(Debug)]
pub enum Decided {
    /// The calls have this linearization, given as indices within the part.
    Order(Vec<usize>),
    /// The calls are not linearizable, and this is the counterexample.
    Core(Box<Core>),
    /// The search reached its limits.
    OutOfBudget(OutOfBudget),
}

/// Checks the calls of one part for linearizability.
pub fn decide(subject: &dyn Subject, part: &[usize], limits: Limits) -> Decision {
    if let Some(decided) = by_shortcut(subject, part) {
        return Decision { procedure: SHORTCUT, decided, steps: 0, refuted: None };
    }
    let history = subject.numbered();
    let known = PROCEDURES.iter().find(|(_, kind, _)| *kind == history.kind);
    let mut room = Vec::new();
    let judged = history.part(part, &mut room);
    let certificate = known.and_then(|(name, _, decide)| Some((*name, decide(&judged)?)));
    let certificate = certificate.or_else(|| {
        let suspects = origins::suspects(history.kind, &judged);
        let suspects = suspects.or_else(|| Some(vec![subject.unexplained(part)?]));
        Some((origins::NAME, Certificate::Contradiction(suspects?)))
    });
    let certificate = certificate.or_else(|| {
        let (name, _, decide) = known?;
        let (calls, values) = pairing::unique(&judged)?;
        let found = decide(&PartHistory { calls: &calls, values })?;
        matches!(found, Certificate::Order(_)).then_some((*name, found))
    });
    let (procedure, decided) = match certificate {
        None if part.len() >= LONG => return if_long(subject, part, &judged, limits),
        None => return by_search(subject, part, limits, None),
        Some((name, certificate)) => (name, confirmed(subject, part, certificate, limits)),
    };
    match decided {
        Some(decided) => Decision { procedure, decided, steps: 0, refuted: None },
        None => by_search(subject, part, limits, Some(procedure)),
    }
}

/// What the object itself sees. Its contradictions rest on its own argument.
fn by_shortcut(subject: &dyn Subject, part: &[usize]) -> Option<Decided> {
    match subject.shortcut(part)? {
        Shortcut::Order(order) => {
            witness::explains(subject, part, &order).is_ok().then_some(Decided::Order(order))
        }
        Shortcut::Contradiction(calls, why) => {
            let calls = SmallSet::from_iter(calls).into_iter().map(|call| part[call]).collect();
            Some(Decided::Core(Box::new(Core { calls, explanation: vec![why], ..Core::default() })))
        }
    }
}

/// Judges a long history. If all outcomes are known, the general search is the fastest way to an
/// order, so it has the first try. It also has the last word, if the others have none.
fn if_long(
    subject: &dyn Subject,
    part: &[usize],
    history: &PartHistory<'_>,
    limits: Limits,
) -> Decision {
    let is_register = subject.numbered().kind == Kind::Memory
        && history.calls.iter().all(|call| call.op != AbstractOp::Other);
    let prepared = || PreparedHistory::new(subject, part);
    let first = match (history.calls.iter().any(TimedOp::open), is_register) {
        (false, true) => {
            let steps = limits.steps.min(STRAIGHT * part.len() as u64);
            match prepared()
                .search(&vec![Constraint::Bound; part.len()], Limits { steps, ..limits })
            {
                (Found::Order(order), _) => Some((SEARCH, Certificate::Order(order))),
                _ => None,
            }
        }
        (true, false) => {
            let steps = limits.steps.min(SOON * part.len() as u64);
            prepared()
                .soon_or_never(Limits { steps, ..limits })
                .map(|it| (SEARCH, Certificate::Order(it)))
        }
        _ => None,
    };
    let second =
        || Some((frontier::NAME, is_register.then(|| frontier::decide(history, limits))??));
    let decision = first.or_else(second).and_then(|(procedure, certificate)| {
        let decided = confirmed(subject, part, certificate, limits)?;
        Some(Decision { procedure, decided, steps: 0, refuted: None })
    });
    decision.unwrap_or_else(|| by_search(subject, part, limits, None))
}

/// What a certificate says, unless it is refuted.
fn confirmed(
    subject: &dyn Subject,
    part: &[usize],
    certificate: Certificate,
    limits: Limits,
) -> Option<Decided> {
    match certificate {
        Certificate::Order(order) => {
            witness::explains(subject, part, &order).is_ok().then_some(Decided::Order(order))
        }
        Certificate::Contradiction(suspects) => {
            core_among(subject, part, suspects, limits).map(Decided::Core)
        }
    }
}

/// Confirms that a few suspect calls have no order, and returns their core.
fn core_among(
    subject: &dyn Subject,
    part: &[usize],
    mut suspects: Vec<usize>,
    limits: Limits,
) -> Option<Box<Core>> {
    suspects.sort_unstable();
    suspects.dedup();
    let few: Vec<usize> = suspects.into_iter().map(|call| part[call]).collect();
    let steps = limits.steps.max(FEW_STEPS);
    let (mut history, all) =
        (PreparedHistory::new(subject, &few), vec![Constraint::Bound; few.len()]);
    let (Found::Stuck(stuck), steps) = history.search(&all, Limits { steps, ..limits }) else {
        return None;
    };
    // The longer the history, the more a small core is worth.
    let steps = steps + if part.len() >= LONG { 2 * FEW_STEPS } else { 0 };
    let mut core =
        Box::new(contradiction::explain(&mut history, subject, stuck.call, steps, limits.until));
    // The states that these calls leave are not those of the object.
    if let Some(stuck) = core.stuck.as_mut().filter(|_| few.len() < part.len()) {
        stuck.states.clear();
    }
    Some(core)
}

/// Checks calls on any object for linearizability with the general search.
pub fn by_search(
    subject: &dyn Subject,
    part: &[usize],
    limits: Limits,
    refuted: Option<&'static str>,
) -> Decision {
    let mut history = PreparedHistory::new(subject, part);
    let (found, steps) = history.search(&vec![Constraint::Bound; part.len()], limits);
    let decided = match found {
        Found::Order(order) => Decided::Order(order),
        Found::OutOfBudget(unfinished) => Decided::OutOfBudget(unfinished),
        Found::Stuck(stuck) => {
            let until = limits.until;
            let core = contradiction::explain(&mut history, subject, stuck.call, steps, until);
            Decided::Core(Box::new(core))
        }
    };
    Decision { procedure: SEARCH, decided, steps, refuted }
}
