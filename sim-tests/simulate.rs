//! Tests of the simulator: a run depends only on its seed, and its log refines the model.

mod campaigns;
mod coverage;
mod determinism;
mod layers_on_madsim;
mod pilot_runs;
mod quiescence;
mod refinement;
pub mod second_runs;
mod timing;
