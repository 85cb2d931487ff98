//! The verdict that a test can read, and how the nodes of its later clusters learn it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::env;

use seedbed_programs::harness::verdict;
use serde::{Deserialize, Serialize};

/// The variable that gives a node the verdicts which its test has read, as JSON.
const VARIABLE: &str = "SEEDBED_VERDICTS";

/// Verdicts by the positions of their clusters in a test.
type Verdicts = BTreeMap<u32, Verdict>;

thread_local! {
    /// The verdicts that the running test has read.
    static READ: RefCell<Verdicts> = const { RefCell::new(Verdicts::new()) };
}

/// The verdict on all runs of a cluster. The text of its [`Report`](crate::Report) has the reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Verdict {
    /// No run violates a property, and the runs have tested enough.
    Holds,
    /// A run violates the [property](crate::property) with this name.
    Violated(String),
    /// No run violates a property, but the runs have not tested enough.
    Vacuous,
    /// A run has ended without a verdict, as at a limit of the supervisor.
    Incomplete,
}

/// Converts the `verdict` of the cluster at `position`, and notes that the test has read it.
pub(crate) fn read(position: u32, verdict: &verdict::Verdict) -> Verdict {
    let verdict = match verdict {
        verdict::Verdict::Holds => Verdict::Holds,
        verdict::Verdict::Violated(violation) => Verdict::Violated(violation.property.clone()),
        verdict::Verdict::Vacuous { .. } => Verdict::Vacuous,
        verdict::Verdict::Incomplete { .. } => Verdict::Incomplete,
    };
    READ.with_borrow_mut(|all| all.insert(position, verdict.clone()));
    verdict
}

/// Whether the running test has read the verdict of its cluster at `position`.
pub(crate) fn is_read(position: u32) -> bool {
    READ.with_borrow(|all| all.contains_key(&position))
}

/// The variable by which a node reads the same verdicts as its test has, if that has read any.
pub(crate) fn variable() -> Option<(String, String)> {
    let json = |all: &Verdicts| serde_json::to_string(all).expect("a verdict is plain data");
    READ.with_borrow(|all| (!all.is_empty()).then(|| (VARIABLE.to_owned(), json(all))))
}

/// In a node, the verdict that its test has read for the earlier cluster at `position`.
pub(crate) fn of_earlier(position: u32) -> Option<Verdict> {
    serde_json::from_str::<Verdicts>(&env::var(VARIABLE).ok()?).ok()?.remove(&position)
}
