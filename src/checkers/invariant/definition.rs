//! The description of an object's own model.

use crate::verdict::{Vacuous, Verdict};

/// The verdict of a [`Check`], or why it had nothing to look at.
pub type Checked = Result<Verdict, Vacuous>;

/// A model that applies to one kind of object.
pub struct Invariant {
    /// The name of the model on the command line and in reports.
    pub name: &'static str,
    /// The object, as `--object` names it.
    pub object: &'static str,
    /// The model's guarantee, in one sentence.
    pub about: &'static str,
    /// The guarantee of `eventual` for this object.
    pub about_eventual: &'static str,
    /// The models that imply this one.
    pub implied_by: &'static [&'static str],
    /// Whether linearizability implies this object's `eventual`.
    pub is_eventual_implied: bool,
    /// Whether the checks need the real-time order.
    pub needs_timing: bool,
    /// Whether the object has a sequential specification, which the general models need.
    pub has_specification: bool,
}

/// One of the two checks of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// The object's own model.
    Invariant,
    /// `eventual`, which also constrains the final reads.
    Eventual,
}
