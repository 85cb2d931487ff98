//! The inputs of a run: the files and the standard input with which its machine starts, and the
//! parts of them that the program has read.
//!
//! A run is a function of what it reads. So each read is recorded as a [`Query`] about the initial
//! state, with a digest of its answer. In another state that gives the same answers, the program
//! would do the same. What it reads back after changing it follows from these answers, too.
//!
//! The host's files are taken to be constant.

mod passes;
mod record;
mod state;

pub(crate) use passes::Passes;
pub(crate) use record::Inputs;
pub(super) use record::Record;
pub(super) use state::{Query, WHOLE_FILE};

pub(super) use crate::disk::entries_below;
