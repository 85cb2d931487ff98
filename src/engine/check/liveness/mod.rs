//! Liveness: the properties of whole runs, which are checked after the last level.
//!
//! Both questions are about strongly connected components (SCCs): whether an open call can still be
//! answered (`answers`), and whether a fair run can avoid a goal for ever (`fair_sccs`, by the
//! rules of `fairness`). They are decided `on_the_fly`: a depth-first search computes successors
//! with the cached transitions, and needs neither the store's hash table nor any stored edge. So
//! the states may be on disk, or in other processes. It stops at `irreversible` steps, which no
//! cycle has, and so it visits few states from each root.
//!
//! The `graph` of all states is built only for a counterexample to a liveness property, for
//! livelocks, and for the property `always_reachable`. There `lasso` finds a shortest stem and a
//! cycle. The graph knows states by their `numbering`. Only the graph knows `fair_choices`, so
//! it is also built for a property that holds only with fair or random choices.
//!
//! A declared bound needs the graph, too. That tells which `cut_off` states owe a goal, and these
//! are `continued` in the interpreter.

pub(super) mod answers;
pub(super) mod continued;
pub(super) mod cut_off;
mod fair_choices;
pub(super) mod fair_sccs;
mod fairness;
pub(super) mod graph;
pub(super) mod irreversible;
pub(super) mod lasso;
mod numbering;
pub(super) mod on_the_fly;
