//! Tests of the model checker: shortest counterexamples, sound verdicts, and reductions that change
//! no result.

mod checkpoints;
mod dead_messages;
mod differential;
mod fallback;
mod guided;
mod liveness;
mod novelty;
mod persistent_sets;
mod portfolio;
mod reductions;
mod scale;
mod search;
mod sleep_sets;
mod spaces;
mod subsumption;
mod symbolic;
mod symmetry;
mod threads;
mod whole_runs;
